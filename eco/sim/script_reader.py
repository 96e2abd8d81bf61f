"""Reading a scenario: every mistake at once, each with its line, what stands there and what may have been meant."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from difflib import get_close_matches
from typing import TYPE_CHECKING

from msgspec.structs import asdict, replace

from eco.config.amounts import Duration
from eco.config.kinds import Wrong
from eco.core.decision import Situation
from eco.errors import ConfigError, Problem
from eco.sim.faults import FAULTS
from eco.sim.script import (
    Begin,
    Do,
    Expect,
    Explains,
    Generation,
    Healthy,
    Lost,
    Resize,
    Script,
    Sentence,
    Settings,
    Shows,
    Strike,
    Vouch,
    Wait,
    names_of,
)
from eco.sim.script_words import NAMELESS, OPPOSITES, ORIGINS, Verb

if TYPE_CHECKING:
    from collections.abc import Iterable

    from eco.sim.script import Claim, What

WORD = re.compile(r'"[^"]*"?|[^\s,]+')
NAME = re.compile(r"[a-z][a-z0-9-]{0,30}")
ALL = "all"
CLAUSES = ("for", "within", "at", "dice")
RESERVED = frozenset((ALL, "and", "says", "healthy", "generation", "nothing", "some", *CLAUSES))
"""Words that name no machine."""
SPAN = Duration("s")
HEAD = "--- what the agents saw, decided and why (written by eco rehearse --update)"
FOOT = "--- end of the transcript"
TRANSCRIPT = re.compile(rf"^{re.escape(HEAD)}\s*?\n((?:(?!--- ).*\n)*){FOOT}\s*?$\n?", re.MULTILINE)
"""What stands between these two lines; all else in a file is the scenario."""
RECOVERIES = ("safest", "available")
OTHERS = ("begin healthy", "wait", "expect", "resize", "recover", "fault")
HEADS = ("machines", "seed", "with")
LAST_SEED = 1 << 62
MOST = 9
"""Machines in a group."""


def read(text: str) -> Script:
    """The scenario that is written here. Raises `ConfigError` with every problem."""
    return _Reader().read(text)


def _story(text: str) -> str:
    """What a file says, with empty lines in the place of its transcript."""
    return TRANSCRIPT.sub(lambda found: "\n" * found[0].count("\n"), text)


class _Trouble(Exception):
    """What stands there, and what to write."""

    def __init__(self, value: str, hint: str) -> None:
        super().__init__(value, hint)
        self.value, self.hint = value, hint


class _Words:
    """The words of a line, from the first to the last."""

    def __init__(self, line: str) -> None:
        found: list[str] = []
        for word in WORD.findall(line):
            if word.startswith("#"):
                break
            if word != "and":
                found.append(word)
        self._words = found

    def peek(self) -> str:
        """The next word, "" at the end."""
        return self._words[0] if self._words else ""

    def take(self, hint: str) -> str:
        """The next word, which has to be there."""
        if not self._words:
            raise _Trouble("", hint)
        return self._words.pop(0)

    def has(self, *phrase: str) -> bool:
        """Take these words, if they come next."""
        if tuple(self._words[: len(phrase)]) != phrase:
            return False
        del self._words[: len(phrase)]
        return True

    def until(self, stops: Iterable[str]) -> tuple[str, ...]:
        """All words before one of these."""
        taken = []
        while self._words and self._words[0] not in stops:
            taken.append(self._words.pop(0))
        return tuple(taken)

    def end(self) -> None:
        """Nothing more may come."""
        if self._words:
            raise _Trouble(" ".join(self._words), "the sentence ends before this")


@dataclass
class _Reader:
    """What is known of a file by the lines before. `there` are the machines, False for those that are gone."""

    there: dict[str, bool] = field(default_factory=dict)
    names: tuple[str, ...] = ()
    seed: int | None = None
    title: str = ""
    settings: Settings = field(default_factory=Settings)
    sentences: list[Sentence] = field(default_factory=list)
    problems: list[Problem] = field(default_factory=list)

    def read(self, text: str) -> Script:
        for number, line in enumerate(_story(text).splitlines(), 1):
            if line.startswith("#") and not self.title and not self.there:
                self.title = line.strip("# ")
            if line.rstrip() == HEAD:
                self.problems.append(Problem(f"line {number}", line, f"this transcript has no end; close it: {FOOT}"))
                break
            self._line(number, line)
            if self.problems and not self.names:
                break  # without machines all else is wrong, too
        if not self.names and not self.problems:
            self.problems.append(Problem("the file", "", "it names no machines; begin with: machines a, b, c"))
        if self.problems:
            raise ConfigError(tuple(self.problems))
        return Script(self.names, tuple(self.sentences), self.settings, self.seed, self.title)

    def _line(self, number: int, line: str) -> None:
        words = _Words(line)
        if not words.peek():
            return
        try:
            if words.peek() in HEADS:
                self._head(words)
            else:
                self._sentence(words, number)
            words.end()
        except _Trouble as trouble:
            self.problems.append(Problem(f"line {number}", trouble.value or line.strip(), trouble.hint))

    # ------------------------------------------------------------ what stands first

    def _head(self, words: _Words) -> None:
        if self.sentences:
            raise _Trouble(words.peek(), "this stands before everything that happens")
        if words.has("machines"):
            if self.names:
                raise _Trouble("machines", "they are named already; write: add d")
            self.names = tuple(self._new(name) for name in words.until(()))
            if not 0 < len(self.names) <= MOST:
                raise _Trouble("machines", f"name from 1 to {MOST} of them: machines a, b, c")
        elif words.has("seed"):
            self.seed = _number(words, 0, LAST_SEED)
        elif words.has("with"):
            self._setting(words)

    def _setting(self, words: _Words) -> None:
        known = [name.replace("_", "-") for name in Settings.__struct_fields__]
        key = _one_of(words.take(f"name a setting: {', '.join(known)}"), known)
        if key == "recovery":
            self.settings = replace(self.settings, recovery=_one_of(words.take("safest or available?"), RECOVERIES))
        else:
            self.settings = Settings(**{**asdict(self.settings), key.replace("-", "_"): _span(words)})

    # ------------------------------------------------------------ sentences

    def _sentence(self, words: _Words, number: int) -> None:
        if not self.names:
            raise _Trouble("", "say first who is there: machines a, b, c")
        at = _span(words) if words.has("at") else None
        what = self._what(words)
        self._follow(what)
        self.sentences.append(Sentence(what, at, number))

    def _what(self, words: _Words) -> What:
        if words.has("begin", "healthy"):
            return Begin()
        if words.has("wait"):
            return Wait(_span(words))
        if words.has("expect"):
            return self._expect(words)
        if words.has("resize"):
            words.has("to")
            return Resize(_number(words, 1, MOST))
        if words.has("recover"):
            return self._vouch(words)
        if words.has("fault"):
            return _strike(words)
        return self._do(words)

    def _do(self, words: _Words) -> Do:
        verbs = sorted(Verb, key=lambda verb: -len(verb.value))
        verb = next((verb for verb in verbs if words.has(*verb.value.split())), None)
        if verb is None:
            said = " ".join(words.until(()))
            raise _Trouble(said, _meant(said, [verb.value for verb in Verb] + list(OTHERS), "nothing is called so"))
        names: tuple[str, ...] = ()
        if verb is Verb.ADD:
            names = tuple(self._new(name) for name in words.until(CLAUSES))
        elif verb not in NAMELESS:
            names = self._names(words)
        if verb is Verb.LEAD and len(names) > 1:
            raise _Trouble(" ".join(names), "one of them leads")
        if verb not in NAMELESS and not names:
            raise _Trouble("", f"say whom: {verb.value} a")
        lasts = _span(words) if words.peek() == "for" and verb in OPPOSITES and words.has("for") else None
        if words.peek() == "for":
            raise _Trouble(f"{verb.value} … for", "this does not end by itself; leave out how long")
        return Do(verb, names, lasts)

    def _vouch(self, words: _Words) -> Vouch:
        lost = self._names(words, ("accepting",), there=False) if words.has("without") else ()
        accepts = words.has("accepting", "loss")
        if not lost and not accepts:
            raise _Trouble("", "write: recover without b, c · recover accepting loss")
        return Vouch(lost, accepts)

    def _expect(self, words: _Words) -> Expect:
        claim = self._claim(words)
        within = _span(words) if words.has("within") else None
        during = _span(words) if within is None and words.has("for") else None
        if during == 0:
            raise _Trouble("", "nothing is seen in no time: write a longer one, or `within 0s` for this instant")
        return Expect(claim, within, during)

    def _claim(self, words: _Words) -> Claim:
        if words.has("healthy"):
            names = self._names(words)
            if not names:
                raise _Trouble("", "say who: expect healthy a, b, c")
            return Healthy(names)
        if words.has("generation"):
            number = _number(words, 1, 1 << 30)
            origin = _one_of(words.take("name an origin"), ORIGINS) if words.has("from") else ""
            return Generation(number, ORIGINS.get(origin))
        if words.has("nothing", "lost"):
            return Lost(any=False)
        if words.has("some", "writes", "lost"):
            return Lost(any=True)
        return self._shows(words)

    def _shows(self, words: _Words) -> Claim:
        situations = [situation.value for situation in Situation]
        names = self._names(words, ("says", *situations), strict=False)
        if words.has("says"):
            text = words.take('write what it says in quotes: a says "b and c"')
            if len(names) != 1 or len(text) <= len('""') or not text.startswith('"') or not text.endswith('"'):
                raise _Trouble(text, 'one machine says one thing, in quotes: a says "b and c"')
            return Explains(names[0], text.strip('"'))
        if not names or words.peek() not in situations:
            said = words.peek() or (names[-1] if names else "")
            claims = [*situations, "healthy", "generation", "says", "nothing lost", "some writes lost"]
            raise _Trouble(
                said, _meant(said, claims, "expect healthy a, b · a, b SERVING · generation 2 · nothing lost")
            )
        return Shows(names, Situation(words.take("")))

    # ------------------------------------------------------------ machines

    def _names(
        self, words: _Words, stops: tuple[str, ...] = (), *, strict: bool = True, there: bool = True
    ) -> tuple[str, ...]:
        """Machines that are known; those that are `there`, unless it is about others."""
        present = tuple(name for name, is_there in self.there.items() if is_there)
        if words.has(ALL):
            return present
        said = words.until((*CLAUSES, *stops))
        known = present if there else tuple(self.there)
        for name in said:
            if name not in known:
                raise _Trouble(name, self._stranger(name, present, strict=strict))
        if len(set(said)) < len(said):
            raise _Trouble(" ".join(said), "name each machine once")
        return said

    def _stranger(self, name: str, present: tuple[str, ...], *, strict: bool) -> str:
        if name in self.there:
            return "it was terminated"
        situations = [] if strict else get_close_matches(name.upper(), [each.value for each in Situation], 1, 0.7)
        if situations:
            return f"did you mean {situations[0]}?"
        if name.isupper() and not strict:
            return f"there is no such situation; there are {', '.join(each.value for each in Situation)}"
        return f"there is no such machine; there are {', '.join(present)}"

    def _new(self, name: str) -> str:
        if not NAME.fullmatch(name) or name in RESERVED:
            raise _Trouble(name, "name machines by small letters, digits and dashes, and by no word of this language")
        if name in self.there:
            raise _Trouble(name, "there is, or was, one of this name")
        self.there[name] = True
        return name

    def _follow(self, what: What) -> None:
        """Who is there from here on."""
        if isinstance(what, Do) and what.verb is Verb.TERMINATE:
            self.there |= dict.fromkeys(names_of(what), False)


# ------------------------------------------------------------ words


def _strike(words: _Words) -> Strike:
    kind = _one_of(words.take(f"name a fault: {', '.join(FAULTS)}"), FAULTS)
    lasts = _span(words) if words.has("for") else 0.0
    dice = _number(words, 0, LAST_SEED) if words.has("dice") else 0
    return Strike(kind, lasts, dice)


def _span(words: _Words) -> float:
    text = words.take("say how long: 30s, 5m")
    try:
        return SPAN.read(text, "")
    except Wrong as wrong:
        raise _Trouble(text, wrong.problems[0].hint) from None


def _number(words: _Words, least: int, most: int) -> int:
    text = words.take("a number is missing")
    if not re.fullmatch("[0-9]{1,20}", text) or not least <= int(text) <= most:
        raise _Trouble(text, f"write a whole number from {least} to {most}")
    return int(text)


def _one_of(said: str, known: Iterable[str]) -> str:
    words = list(known)
    if said not in words:
        raise _Trouble(said, _meant(said, words, "there is no such word here"))
    return said


def _meant(said: str, known: list[str], otherwise: str) -> str:
    """A hint for a word that nobody knows."""
    words = said.split()
    tries = (said, " ".join(words[:2]), *words[:1])
    close = next((found[0] for each in tries if (found := get_close_matches(each, known, 1, 0.7))), None)
    close = close or next((found[0] for found in [get_close_matches(said.upper(), known, 1, 0.7)] if found), None)
    return f"did you mean {close}?" if close else f"{otherwise}; there are: {', '.join(known)}"
