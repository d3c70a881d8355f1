"""The checkpoints that a client has seen.

A node can't take it to an older state of the log, or to another history. Either may lack a withdrawal and still be
dated within the hour. A checkpoint stays until a log is proven to extend it. A larger receipt proves no such thing, so
there may be several.

Only the present council's word is added. The keys of an ended epoch could sign a huge tree, and so lock a client out.
"""

import copy
import datetime
import json
import threading
import time
from collections.abc import Iterable
from typing import NamedTuple

from ._anchor import Anchor, ends_before, read_anchor, remembers_later_epoch, requiring, rule_for, size_at_last_change
from ._checkpoint import Checkpoint, parse_checkpoint
from ._content import Content
from ._json import fields_of, items_of
from ._note import Note, parse_note
from ._source import Responses, unusable
from ._text import Failure
from ._tiles import Tiles
from ._time import is_stale

# Time that the nodes get if none shows as much as is known. A follower asks its sources every two seconds.
CATCHING_UP_SECONDS = 5.0
PAUSE_SECONDS = 0.25
MAX_CHECKPOINTS = 16


class Signed(NamedTuple):
    note: Note
    checkpoint: Checkpoint

    @staticmethod
    def parse(text: str) -> "Signed":
        note = parse_note(text)
        return Signed(note, parse_checkpoint(note.text))


class Memory:
    """The checkpoints that one log must extend, for `with_memory`. Threads may share it.

    Nothing is stored for you: keep `str(memory)`, and give it as `saved` in the next run. An anchor that requires
    witnesses needs a memory of its own, since their checkpoint lags behind the council's.
    """

    def __init__(self, saved: str = "{}") -> None:
        fields = fields_of(json.loads(saved))
        notes, accepted = (*items_of(fields.get("earlier")), fields.get("checkpoint")), fields.get("loss_accepted")
        # The largest comes last. Threads read it without the lock, so it is replaced and never changed.
        self._seen = tuple(Signed.parse(note) for note in notes if isinstance(note, str))
        # The time up to which receipts may be of lost entries, in Unix milliseconds.
        self._loss_accepted = accepted if isinstance(accepted, int) else None
        self._lock = threading.Lock()

    def accept_loss(self) -> None:
        """Forgets the checkpoints, and stops counting earlier receipts.

        Call it only if the log's operator has told you that a restore has lost entries: their withdrawals are lost too.
        """
        with self._lock:
            # This computer's clock may be behind the log's.
            seen = (each.checkpoint.batch_time or 0 for each in self._seen)
            self._loss_accepted = max(time.time_ns() // 1_000_000, *seen, self._loss_accepted or 0)
            self._seen = ()

    def __str__(self) -> str:
        with self._lock:
            notes = [each.note.whole for each in self._seen]
            earlier = {"earlier": notes[:-1]} if notes[:-1] else {}
            loss = {} if self._loss_accepted is None else {"loss_accepted": self._loss_accepted}
            return json.dumps({"checkpoint": notes[-1] if notes else None, **earlier, **loss})


def with_memory(anchor: Content | Anchor, memory: Memory) -> Anchor:
    """Holds every source to the checkpoints in a memory, and adds to it those of nodes and receipts.

    If a log doesn't extend them, no file is trusted or vouched for on its word. A node that lags gets a few seconds to
    catch up.
    """
    anchor = copy.copy(read_anchor(anchor))
    anchor._memory = memory
    return anchor


def without_memory(anchor: Anchor) -> Anchor:
    if anchor._memory is not None:
        anchor = copy.copy(anchor)
        anchor._memory = None
    return anchor


def remembered_sizes(anchor: Anchor) -> list[int]:
    """The sizes of the checkpoints that a log will be compared with."""
    return [each.checkpoint.size for each in anchor._memory._seen] if anchor._memory else []


def _including(seen: Iterable[Signed], signed: Signed) -> tuple[Signed, ...]:
    # A later epoch outranks any size.
    ordered = sorted((*seen, signed), key=lambda each: (each.checkpoint.epoch or 0, each.checkpoint.size))
    # The first are the last that a node has shown and the client's own next receipt. The last cover the most entries.
    if len(ordered) > MAX_CHECKPOINTS:
        del ordered[MAX_CHECKPOINTS // 2]
    return tuple(ordered)


def _remember(anchor: Anchor, signed: Signed) -> None:
    """Adds a checkpoint if it is the largest so far."""
    memory = anchor._memory
    if memory is None:
        return
    with memory._lock:
        seen = list(memory._seen)
        if (seen and seen[-1].note.whole == signed.note.whole) or remembers_later_epoch(anchor):
            return
        while seen and not _is_by_council(anchor, seen[-1]):
            seen.pop()
        if (not seen or seen[-1].checkpoint.size < signed.checkpoint.size) and _is_present(anchor, signed):
            memory._seen = _including(seen, signed)


def remember_receipt(anchor: Anchor, receipt: Signed) -> None:
    if not _may_be_lost(anchor, receipt):
        _remember(anchor, receipt)


def compare_with_memory(anchor: Anchor, note: str, as_of: str | None, tiles: Tiles, *, has_proof: bool) -> str | None:
    """A reason unless a log extends each remembered checkpoint up to its size. Its own then takes their place."""
    memory = anchor._memory
    if memory is None or [each.note.whole for each in memory._seen] == [note]:
        return None
    shown = Signed.parse(note)
    # Such a log is stale in any case.
    if remembers_later_epoch(anchor):
        return None

    origin, size = shown.checkpoint.origin, shown.checkpoint.size
    covered = [each for each in memory._seen if each.checkpoint.size <= size and each.checkpoint.origin == origin]
    for kept in covered:
        known = f"an earlier checkpoint or receipt of size {kept.checkpoint.size}"
        try:
            if not tiles.begins_with(kept.checkpoint) and _is_by_council(anchor, kept):
                return _stale_message(f"it has forked, and doesn't extend {known}")
        except Failure as failure:
            if _is_by_council(anchor, kept):
                remember_receipt(anchor, shown)
                return _stale_message(f"it can't prove that it extends {known} ({failure})")

    # The comparison comes first, or a node could evade it by hiding a change of the council.
    if not _is_present(anchor, shown):
        return None
    # An idle log's last batch is older than the accepted loss too, but only an old copy has lost entries.
    is_live = has_proof and not (as_of and is_stale(as_of, None))
    if _may_be_lost(anchor, shown) and not is_live and _millis(as_of) <= (memory._loss_accepted or 0):
        return None
    with memory._lock:
        # Another thread may have added a checkpoint or accepted a loss meanwhile.
        others = [each for each in memory._seen if each not in covered]
        if len(others) < len(memory._seen):
            memory._seen = _including(others, shown)
            return None
    _remember(anchor, shown)
    return None


def _millis(as_of: str | None) -> float:
    return 1000 * datetime.datetime.fromisoformat(as_of.replace("Z", "+00:00")).timestamp() if as_of else 0


def _stale_message(problem: str) -> str:
    step = "If its operator confirms that a restore has lost entries, call accept_loss() on the anchor's Memory"
    return f"the log is stale: {problem}; try again, or ask another node. {step}"


def _remembered_size(anchor: Anchor) -> int:
    """The size that the log must have at least."""
    for kept in reversed(anchor._memory._seen if anchor._memory else ()):
        if _is_present(anchor, kept) or (not anchor._required and ends_before(anchor, kept.checkpoint)):
            return kept.checkpoint.size
    return 0


class Floor:
    """The size that a log must show during one call. The call's own entries withdraw nothing, and don't raise it."""

    def __init__(self, anchor: Anchor, receipts: Iterable[Signed], responses: Responses | None = None) -> None:
        """A writer gives the unchecked checkpoints of its `receipts`, and the `responses` that it has kept."""
        self._responses = responses
        self.size = _remembered_size(anchor)
        for each in receipts:
            if each.checkpoint.size > self.size and not _may_be_lost(anchor, each) and _is_present(anchor, each):
                self.size = each.checkpoint.size
                remember_receipt(anchor, each)
        # All nodes share one wait.
        self._deadline: float | None = None

    def pause(self, shown: int) -> None:
        """Pauses before another look at a log that is too short, or raises `Failure` if the time is used up."""
        self._deadline = self._deadline or time.monotonic() + CATCHING_UP_SECONDS
        if time.monotonic() >= self._deadline:
            raise self.failure(shown)
        time.sleep(PAUSE_SECONDS)
        if self._responses:
            self._responses.forget()

    def failure(self, shown: int) -> Failure:
        problem = f"it shows size {shown}, but an earlier checkpoint or receipt proves {self.size}"
        return unusable(_stale_message(problem))


def _is_by_council(anchor: Anchor, signed: Signed) -> bool:
    """A later change of the council contradicts a checkpoint that its predecessor has signed beyond it."""
    return _is_endorsed(requiring(anchor, None), signed)


def _is_present(anchor: Anchor, signed: Signed) -> bool:
    """Whether the present council has signed a checkpoint, with the required witnesses."""
    is_in_epoch = signed.checkpoint.size >= size_at_last_change(anchor) and not ends_before(anchor, signed.checkpoint)
    return is_in_epoch and _is_endorsed(anchor, signed)


def _is_endorsed(anchor: Anchor, signed: Signed) -> bool:
    try:
        rule_for(anchor, signed.checkpoint)(signed.note)
    except Failure:
        return False
    return True


def _may_be_lost(anchor: Anchor, receipt: Signed) -> bool:
    accepted = anchor._memory._loss_accepted if anchor._memory else None
    return accepted is not None and (receipt.checkpoint.batch_time or 0) <= accepted
