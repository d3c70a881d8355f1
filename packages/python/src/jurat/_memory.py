"""The largest checkpoint that a client has seen.

A node can't take it back to an older state of the log, which may lack a withdrawal and still be dated within the hour.
Only the present council's word is kept. The keys of an ended epoch could sign a huge tree, and so lock a client out.
"""

import copy
import json
import threading
import time
from collections.abc import Iterable
from typing import NamedTuple

from ._anchor import Anchor, ends_before, read_anchor, requiring, rule_for, size_at_last_change
from ._checkpoint import Checkpoint, parse_checkpoint
from ._content import Content
from ._json import fields_of
from ._note import Note, parse_note
from ._source import Responses, unusable
from ._text import Failure

# Time that the nodes get if none shows as much as is known. A follower asks its sources every two seconds.
CATCHING_UP_SECONDS = 5.0
PAUSE_SECONDS = 0.25


class Signed(NamedTuple):
    note: Note
    checkpoint: Checkpoint

    @staticmethod
    def parse(text: str) -> "Signed":
        note = parse_note(text)
        return Signed(note, parse_checkpoint(note.text))


class Memory:
    """The largest checkpoint that you have seen of one log, for `with_memory`. Threads may share it.

    Nothing is stored for you: keep `str(memory)`, and give it as `saved` in the next run. An anchor that requires
    witnesses needs a memory of its own, since their checkpoint lags behind the council's.
    """

    def __init__(self, saved: str = "{}") -> None:
        fields = fields_of(json.loads(saved))
        checkpoint, accepted = fields.get("checkpoint"), fields.get("loss_accepted")
        self._largest = Signed.parse(checkpoint) if isinstance(checkpoint, str) else None
        # The time up to which receipts may be of lost entries, in Unix milliseconds.
        self._loss_accepted = accepted if isinstance(accepted, int) else None
        self._lock = threading.Lock()

    def accept_loss(self) -> None:
        """Forgets the checkpoint, and stops counting earlier receipts.

        Call it only if the log's operator has told you that a restore has lost entries: their withdrawals are lost too.
        """
        with self._lock:
            # This computer's clock may be behind the log's.
            seen = self._largest.checkpoint.batch_time if self._largest else None
            self._loss_accepted = max(time.time_ns() // 1_000_000, seen or 0, self._loss_accepted or 0)
            self._largest = None

    def __str__(self) -> str:
        with self._lock:
            loss = {} if self._loss_accepted is None else {"loss_accepted": self._loss_accepted}
            return json.dumps({"checkpoint": self._largest.note.whole if self._largest else None, **loss})


def with_memory(anchor: Content | Anchor, memory: Memory) -> Anchor:
    """Holds every source to the largest checkpoint in a memory, and adds to it those of nodes and receipts.

    A node that shows fewer entries gets a few seconds to catch up. Then no file is trusted or vouched for on its word.
    """
    anchor = copy.copy(read_anchor(anchor))
    anchor._memory = memory
    return anchor


def remember(anchor: Anchor, note: str) -> None:
    """Keeps a node's checkpoint if it is the largest so far."""
    memory = anchor._memory
    if memory is None:
        return
    with memory._lock:
        kept = memory._largest
        if kept and (kept.note.whole == note or ends_before(anchor, kept.checkpoint)):
            return
        signed = Signed.parse(note)
        # A later change of the council contradicts a checkpoint that its predecessor has signed beyond it.
        if kept and kept.checkpoint.size >= signed.checkpoint.size and _is_endorsed(requiring(anchor, None), kept):
            return
        if _is_present(anchor, signed):
            memory._largest = signed


def remember_receipt(anchor: Anchor, receipt: Signed) -> None:
    if not _may_be_lost(anchor, receipt):
        remember(anchor, receipt.note.whole)


def _remembered_size(anchor: Anchor) -> int:
    """The size that the log must have at least."""
    kept = anchor._memory._largest if anchor._memory else None
    if kept and (_is_present(anchor, kept) or (not anchor._required and ends_before(anchor, kept.checkpoint))):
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
        problem = f"the log is stale: it shows size {shown}, but an earlier checkpoint or receipt proves {self.size}"
        step = "If its operator confirms that a restore has lost entries, call accept_loss() on the anchor's Memory"
        return unusable(f"{problem}; try again, or ask another node. {step}")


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
