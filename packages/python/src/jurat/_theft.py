"""Whether an entry of a stolen key is from before the theft, from after it, or neither is proven.

A receipt proves only that an entry existed by some time. A late one therefore says nothing about a theft, and a node
can always make one. The proof of "after" is a batch's own time, which honest members accept only near their clocks.
"""

import contextlib
import datetime
from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Literal, NamedTuple

from ._account import DatedBy
from ._anchor import requiring, rule_for, sequence_at_last_change, size_at_last_change
from ._checkpoint import BATCH, Checkpoint, parse_checkpoint
from ._identity import Standing, may_be_stolen
from ._json import object_in, text_of
from ._lookup import Search
from ._parts import receipt_path
from ._receipt import read_receipt
from ._text import Failure
from ._time import format_milliseconds, is_before
from ._verdict import Verdict

# Time by which honest members let a batch be dated ahead of their clocks.
SKEW_MS = 30_000
# Maximum number of earlier entries among which the start of a batch is sought.
MAX_BATCH = 4096


@dataclass(frozen=True)
class Dating:
    """What the log's batches say about a signature. Hiding evidence can only make it undecided."""

    status: Literal["clean", "void", "undecided"]
    is_open: bool = False
    """Whether it is undecided, and another node may prove more."""
    has_failed: bool = False
    """Whether it is undecided, and the node gave no receipt for it."""
    is_former: bool = False
    """Whether it is void by the times of an ended epoch."""


class _Stamp(NamedTuple):
    """The batch that made the log grow to a size."""

    size: int
    sequence: int
    earliest: str
    """No honest member accepted the batch before this time."""
    logged_by: str | None = None
    dated_by: DatedBy = DatedBy()

    def is_late(self, since: str) -> bool:
        # A date that can't be read is before no other, and must void nothing.
        return self.earliest == since or is_before(since, self.earliest)


def _stamp_of(checkpoint: Checkpoint) -> _Stamp | None:
    if checkpoint.batch_time is None:
        return None
    _, sequence, _ = checkpoint.extensions[0].removeprefix(BATCH).split(" ")
    return _Stamp(checkpoint.size, int(sequence), format_milliseconds(max(0, checkpoint.batch_time - SKEW_MS)))


def _without_skew(since: str) -> str:
    """The time that every batch dated `since` or later is proven to come after."""
    try:
        time = datetime.datetime.fromisoformat(since.replace("Z", "+00:00"))
    except ValueError:
        return since
    return format_milliseconds(max(0, round(time.timestamp() * 1000) - SKEW_MS))


def _dating_of(standing: Standing | None, time: str | None, *, is_late: bool, lacks_receipt: bool) -> Dating:
    """Dates a signature that existed by a time, and may be proven to come after the theft."""
    is_early = not may_be_stolen(standing, time)
    if is_early == is_late:
        return Dating("undecided", bool(standing and standing.stolen_since), lacks_receipt)
    if is_early:
        return Dating("clean")
    # A thief can name an early date with the key, and would so undo its owner's corrections and links.
    return Dating("undecided" if standing and standing.revoked_by == "itself" else "void")


class Batches:
    """The batches that are proven to be in one log's history, with times on which its members agreed."""

    def __init__(self) -> None:
        self._stamps: dict[int, _Stamp] = {}
        # The batch in the node's receipt for each entry that was asked about.
        self._receipts: dict[int, _Stamp | None] = {}
        # For each date of a theft, the first index that is proven to come after it.
        self._bounds: dict[str, float] = {}
        # What each node has proven, if all are asked.
        self._by_node: list[tuple[Batches, Search]] = []

    def note(self, checkpoint: Checkpoint) -> _Stamp | None:
        """Takes a checkpoint that is known to be of the log's history, and whose extension lines are agreed."""
        stamp = _stamp_of(checkpoint)
        if stamp:
            self._stamps[stamp.sequence] = stamp
            for since in self._bounds:
                self._lower_bound(since, (stamp, self._stamps.get(stamp.sequence + 1, stamp)))
        return stamp

    def _lower_bound(self, since: str, stamps: Iterable[_Stamp]) -> None:
        """A batch has its last entry, and all that follow the batch before it."""
        bound = self._bounds.get(since, float("inf"))
        for stamp in stamps:
            previous = self._stamps.get(stamp.sequence - 1)
            if stamp.is_late(since):
                bound = min(bound, previous.size if previous else stamp.size - 1)
        self._bounds[since] = bound

    def _prove_late(self, index: int, since: str) -> bool:
        """Whether an entry's batch, or an earlier one, is proven to come after a theft."""
        if since not in self._bounds:
            self._lower_bound(since, self._stamps.values())
        return index >= self._bounds[since]

    def date(self, standing: Standing | None, time: str | None, index: int) -> Dating:
        """Dates a signature that existed by a time, and was first logged at an index, by the batches that are known."""
        since = standing.stolen_since if standing else None
        lacks_receipt = index in self._receipts and self._receipts[index] is None
        return _dating_of(
            standing, time, is_late=bool(since and self._prove_late(index, since)), lacks_receipt=lacks_receipt
        )

    def seek(self, search: Search, standing: Standing | None, time: str | None, index: int) -> Dating:
        """Dates a signature, and asks a node for the batches that this takes."""
        change = size_at_last_change(search.lookup.anchor)
        # The present council's date is final, whatever time former members give to an earlier batch.
        if not may_be_stolen(standing, time) and index >= change:
            return Dating("clean")
        if not standing or not standing.stolen_since:
            return self.date(standing, time, index)
        if change:
            return self._seek_at_every_node(search, standing, standing.stolen_since, time, index)
        if search.proof:
            with contextlib.suppress(Failure):
                self._fetch_around(search, index, standing.stolen_since)
        return self.date(standing, time, index)

    def _seek_at_every_node(
        self, search: Search, standing: Standing, since: str, time: str | None, index: int
    ) -> Dating:
        """Like `seek`, after a change of the council.

        Former members can sign a true tree with another time, so no node's word is final. One that is down contradicts
        nothing.
        """
        is_ended = index < size_at_last_change(search.lookup.anchor)
        times = [time]
        has_succeeded = False
        for batches, at_node in self._at_nodes(search):
            with contextlib.suppress(Failure):
                stamp = batches._fetch(at_node, index)
                if not stamp or stamp.size <= index:
                    continue
                times.append(stamp.logged_by)
                if stamp.is_late(since):
                    batches._fetch_around(at_node, index, since)
                    if not Batches._confirm_late([batches], search, index, since):
                        batches._fetch(at_node, size_at_last_change(search.lookup.anchor))
                elif is_ended:
                    # The start of its batch contradicts a false date from before the theft.
                    batches._fetch_around(at_node, index, _without_skew(since))
                has_succeeded = True
        if not has_succeeded:
            return Dating("undecided", is_open=True, has_failed=True)

        everywhere = [self, *(batches for batches, _ in self._by_node)]
        earliest = min(filter(None, times), default=None)
        if may_be_stolen(standing, earliest):
            is_allowed = all(each._allow_late(index, since) for each in everywhere)
            is_contradicted = not (is_allowed and Batches._confirm_late(everywhere, search, index, since))
        else:
            is_contradicted = is_ended and any(each._prove_late(index, _without_skew(since)) for each in everywhere)
        if is_contradicted:
            return Dating("undecided", is_open=True)
        is_late = any(each._prove_late(index, since) for each in everywhere)
        dating = _dating_of(standing, earliest, is_late=is_late, lacks_receipt=False)
        return replace(dating, is_former=is_ended and dating.status == "void")

    def _at_nodes(self, search: Search) -> "list[tuple[Batches, Search]]":
        """What each node has proven, beginning with the one that was searched."""
        if not self._by_node:
            self._by_node = [(Batches(), each) for each in (search, *map(search.at, search.lookup.others))]
        return self._by_node

    def _allow_late(self, index: int, since: str) -> bool:
        """Whether no batch that covers an entry denies that it came after a time."""
        return all(stamp.size <= index or stamp.is_late(since) for stamp in self._stamps.values())

    @staticmethod
    def _confirm_late(everywhere: "Iterable[Batches]", search: Search, index: int, since: str) -> bool:
        """Whether the present council's own batches prove an entry to come after a theft.

        For an entry of an ended epoch, they must prove that of the council's first entry, if it has one. So keys that
        were retired before a theft void nothing.
        """
        anchor = search.lookup.anchor
        change = _Stamp(size_at_last_change(anchor), sequence_at_last_change(anchor), format_milliseconds(0))
        if search.checkpoint.size <= change.size:
            return True
        later = (stamp for each in everywhere for stamp in each._stamps.values() if stamp.size > change.size)
        present = Batches()
        present._stamps = {stamp.sequence: stamp for stamp in (change, *later)}
        return present._prove_late(max(index, change.size), since)

    def with_true_date(self, search: Search, verdict: Verdict, index: int) -> Verdict:
        """Gives a receipt the node's date, if the node proves that its entry was ordered after the receipt's date.

        A later receipt alone proves nothing, since any node can make one.
        """
        time = verdict.no_later_than
        if not time or not search.proof:
            return verdict
        batches, at_node = self._at_nodes(search)[0]
        with contextlib.suppress(Failure):
            own = batches._fetch(at_node, index)
            batches._fetch_around(at_node, index, time)
            if own and own.logged_by and own.size > index and own.is_late(time) and batches._prove_late(index, time):
                dated_by = replace(own.dated_by, witnesses=verdict.dated_by.witnesses)
                return replace(verdict, no_later_than=own.logged_by, dated_by=dated_by)
        return verdict

    def _fetch_around(self, search: Search, index: int, since: str) -> None:
        """Gets an entry's batch, and bisects the earlier entries for the one before."""
        if self._prove_late(index, since):
            return
        own = self._fetch(search, index)
        if not own or not own.is_late(since):
            return

        low = max(0, index - MAX_BATCH)
        high = index
        # Most batches are small, so the entry just before comes first.
        at = index - 1
        while low < high and not self._prove_late(index, since):
            stamp = self._fetch(search, at)
            if stamp and stamp.size <= index:
                low = max(stamp.size, at + 1)
            else:
                high = at
            at = (low + high) // 2

    def _fetch(self, search: Search, index: int) -> _Stamp | None:
        """The batch in a node's receipt for any entry, if the node has one."""
        if index in self._receipts:
            return self._receipts[index]
        self._receipts[index] = None
        answer = search.source.file(receipt_path(search.tiles.leaf(index).hex()))
        if answer is None:
            return None

        note = read_receipt(text_of(object_in(answer).get("receipt")).encode()).note
        checkpoint = parse_checkpoint(note.text)
        head = search.checkpoint
        endorsed = rule_for(requiring(search.lookup.anchor, None), checkpoint)(note)
        is_covered = checkpoint.origin == head.origin and 0 < checkpoint.size <= head.size
        if endorsed.is_agreed and is_covered and search.tiles.root_at(checkpoint.size) == checkpoint.root:
            stamp = self.note(checkpoint)
            self._receipts[index] = stamp and stamp._replace(
                logged_by=endorsed.no_later_than, dated_by=endorsed.entries_dated_by
            )
        return self._receipts[index]
