"""What the suite of stores asks of large objects and of the original's backups, for a store that has neither."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from eco.errors import RecordsOnly

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from eco.ports import Store


async def _parts(count: int) -> AsyncIterator[bytes]:
    for _ in range(count):
        yield b"x" * 65536


class SmallObjects:
    """To be inherited before the suite. What takes more than 1 MiB there is one refusal here, and the tests of
    what cannot be are not collected."""

    async def test_an_object_too_large_for_a_record_is_corrupt(self, store: Store) -> None:
        with pytest.raises(RecordsOnly, match="a ConfigMap holds 1 MiB"):
            await store.upload(_parts(17), lambda: "big")
        with pytest.raises(RecordsOnly):
            await store.upload(_parts(1), lambda: "k/snapshots/00000001/small.db.zst")
        assert await store.list("") == ()

    test_an_upload_is_not_seen_before_its_end = None
    test_an_abandoned_upload_leaves_nothing = None
    test_a_download_can_be_left_early = None
    test_a_big_object_passes_through_little_memory = None
    test_of_racing_uploads_one_wins = None
    test_a_killed_uploader_leaves_nothing = None
    test_backups_of_the_original_operator_are_listed_and_downloaded = None
    test_backups_of_the_original_operator_are_never_touched = None
    test_misnamed_backups_are_listed_too = None
