"""The few amounts that decisions depend on, in seconds and bytes, typed once at the door."""

from __future__ import annotations

from msgspec import Struct


class Policy(Struct, frozen=True):
    """Every default is right for production; the configuration may change some of them."""

    unhealthy_member_ttl: float = 180.0
    """A voter that answers nobody for this long is replaced when a replacement waits."""
    learner_patience: float = 30.0
    """A learner whose applied index stands still this long (and never caught up) is removed."""
    learner_lag: int = 500
    """Entries behind the leader at which a learner may be promoted."""
    restart_patience: float = 60.0
    """A running etcd that takes no part for this long while others serve is restarted."""
    leaderless: float = 10.0
    """Ten election timeouts: below this, being without a leader is an ordinary election."""
    give_up_starts: int = 5
    """Starts in a row that fail before data is called not startable."""
    leader_agent_patience: float = 30.0
    """The leader's agent may be silent this long before leadership is moved to a live agent."""
    start_patience: float = 3.0
    """How long a cold start waits for every voter to answer."""
    stop_patience: float = 20.0
    """A stopping node waits this long for its turn, then stops."""
    ticket_patience: float = 5.0
    """Without an answer from the leader's agent for this long, go by what the peers report."""
    leave_patience: float = 60.0
    """A leaving node waits this long to be removed, then stops; after `eco leave`, a voter only if nobody stays."""
    alive_watch: float = 150.0
    """How long the `alive` counter must have been watched standing still before a number is claimed that no disk proves
    to be free, and before a person's word that a voter is lost counts. The agents of a cluster that serves beat in
    time, also behind a partition, as long as one of them reaches the store."""
    beat_watch: float = 35.0
    """Longer than a leader's agent that is well takes from beat to beat."""
    born_unasked: bool = True
    """Empty nodes beside an empty store begin a cluster; else a person has to ask for that."""
    recovery_waits: bool = True
    """Recovery waits for every voter that may live (`safest`); else it goes on without those of which nothing
    is known after `recovery_patience` (`available`), if they could not make a quorum."""
    recovery_patience: float = 300.0
    """How long an `available` recovery waits for the voters of which nothing is known."""
    gather_patience: float = 20.0
    """How long a recovery waits for a listed instance that does not report and is no voter: it may hold a
    learner's log."""
    final_patience: float = 60.0
    """How long the last node to stop may take for the final snapshot, once its etcd has stopped; 0: none is taken."""
    rewrite_share: float = 0.5
    """The part of a database that has to be free for it to be rewritten in a maintenance window; 0: none is."""
    rewrite_least: int = 256 << 20
    """Bytes that have to be free then."""
    slow_sync: float = 0.2
    """Seconds that syncs of the leader's log take when it should hand over to a member with a faster disk."""
    slow_patience: float = 5.0
    """For how long they have to."""
    upgrade_snapshot: float = 1800.0
    """How old the newest snapshot may be before another version of etcd is started."""

    @property
    def brief_watch(self) -> float:
        """How long the `alive` counter is watched where no more than a leader's next beat is awaited."""
        return min(self.beat_watch, self.alive_watch)

    @property
    def first_election(self) -> float:
        """How much longer than `start_patience` a cold start waits for the longest log to lead: five election timeouts,
        for its etcd's start and two elections of the longest kind."""
        return self.leaderless / 2
