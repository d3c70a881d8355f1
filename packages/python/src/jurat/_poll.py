"""The choice among the nodes of a log.

The first is asked for the evidence, and the others for their checkpoints, which tells them nothing about the question.
The largest checkpoint that the anchor accepts is the target. Dates don't choose it, since an old one can be cosigned
again.
"""

import contextlib
import queue
import time
from collections.abc import Sequence
from typing import NamedTuple

from ._anchor import Anchor, rule_for, size_at_last_change, update_anchor
from ._background import in_background
from ._checkpoint import parse_checkpoint
from ._evidence import Need, open_log
from ._note import parse_note
from ._parts import CERTIFIED_PATH, COUNCIL_PATH, WITNESSED_PATH
from ._source import Responses, Source
from ._text import Failure, from_utf8
from ._time import is_stale

# Time that the other nodes get once one has answered.
GRACE_SECONDS = 1.4
# Time without an answer after which the next node is asked.
PATIENCE_SECONDS = 2.0
# Time that a preferred node gets to reach the target. The members of a busy council are always a little apart.
MOMENT_SECONDS = 0.4
PAUSE_SECONDS = 0.05


class Head(NamedTuple):
    """A checkpoint that the anchor accepts. The better one is the greater."""

    size: int
    is_fresh: bool


class Offer(NamedTuple):
    """A node's unchecked account of its log."""

    url: str
    history: bytes | None = None
    checkpoint: bytes | None = None
    responses: Responses | None = None
    """They join those of the call only if the offer comes in time. A late one could be from before a write."""


class Poll:
    """Raises `Failure` only if two histories conflict."""

    def __init__(self, anchor: Anchor, responses: Responses, first: str, needs: Sequence[Need]) -> None:
        """Only the `first` node learns of the `needs`."""
        self.anchor = anchor
        self._responses = responses
        self._needs = {first: needs}
        self.target = Head(0, False)
        # Time that the first good answer took.
        self.latency = 0.0
        self.silent: list[str] = []
        self._offers: queue.SimpleQueue[Offer] = queue.SimpleQueue()
        self._checkpoints: dict[str, bytes | None] = {}
        self._heads: dict[str, Head] = {}
        self._has_other_log = False

    def choose(self, own: list[str], spares: list[str], *, compares_all: bool, known: int = 0) -> list[str]:
        """The nodes that work, in the order in which to ask them. Spares count if the others fail or are stale.

        A member that was cut off a minute ago still looks fresh, but may lack a withdrawal. `compares_all` notices.
        So does `known`, the size that the client knows from before.
        """
        self._ask(own, PATIENCE_SECONDS if spares else None)
        unasked = spares
        # If a node has another log, the anchor may be the mistake, and its members must get nothing.
        best = max(self._heads.values(), default=None)
        if spares and (not best.is_fresh or compares_all or best.size < known if best else not self._has_other_log):
            self._ask(spares, None)
            unasked = []
        if not self._heads:
            # The question itself says best what is wrong with these nodes.
            return own

        self.target = max(self._heads.values())
        preferred = next(url for url in own + spares if url in self._heads)
        deadline = time.monotonic() + MOMENT_SECONDS
        # A node certifies the checkpoint of a change just after it has learnt of that change.
        awaited = max(self.target, Head(size_at_last_change(self.anchor), is_fresh=False))
        while self._heads.get(preferred, awaited) < awaited and time.monotonic() < deadline:
            time.sleep(PAUSE_SECONDS)
            self._request(preferred)
            self._receive(deadline)

        if compares_all:
            self.silent = []
        working = [url for url in own + spares if url in self._heads]
        return sorted(working, key=lambda url: min(self._heads[url], self.target), reverse=True) + unasked

    def has_target(self, url: str) -> bool:
        return url in self._heads and self._heads[url] >= self.target

    def _ask(self, urls: Sequence[str], patience: float | None) -> None:
        """`patience` limits the wait for the first good answer, which a slow line may delay."""
        start = time.monotonic()
        self.silent += urls
        for url in urls:
            self._request(url)
        while not self._heads:
            if not self.silent or not self._receive(None if patience is None else start + patience):
                return

        # After a stale answer, the spares need the time of the line too.
        self.latency = max(self.latency, time.monotonic() - start)
        while self.silent and self._receive(start + self.latency + GRACE_SECONDS):
            pass

    def _request(self, url: str) -> None:
        def run() -> None:
            offer = Offer(url)
            try:
                with contextlib.suppress(Failure):
                    offer = _fetch(url, self.anchor, self._needs.get(url, ()), self._responses.keeps_all)
            finally:
                self._offers.put(offer)

        in_background(run)

    def _receive(self, deadline: float | None) -> bool:
        """Notes the next answer, and returns whether one came in time."""
        try:
            offer = self._offers.get(timeout=None if deadline is None else max(0, deadline - time.monotonic()))
        except queue.Empty:
            return False
        self.silent = [url for url in self.silent if url != offer.url]
        if offer.responses:
            self._responses.by_url.update(offer.responses.by_url)

        known = self.anchor
        extended = extend(known, offer.history)
        self.anchor = extended or known
        self._has_other_log |= extended is None
        self._checkpoints[offer.url] = offer.checkpoint if extended else None
        # One node's history can show that another's signers have left the council.
        for url in [offer.url] if self.anchor is known else self._checkpoints:
            self._heads.pop(url, None)
            if head := _head_of(self._checkpoints[url], self.anchor):
                self._heads[url] = head
        return True


def history_at(source: Source, anchor: Anchor) -> bytes | None:
    """If a node shows none, the known history still holds, and a verdict that needs a newer one says so."""
    try:
        return source.file(COUNCIL_PATH) if anchor.network else None
    except Failure:
        return None


def extend(anchor: Anchor, history: bytes | None) -> Anchor | None:
    """Returns `None` for a history that is malformed or of another network, and raises `Failure` if it conflicts."""
    try:
        return update_anchor(anchor, history) if history else anchor
    except Failure as failure:
        if failure.check == "history":
            raise
        return None


def _fetch(url: str, anchor: Anchor, needs: Sequence[Need], keeps_all: bool) -> Offer:
    responses = Responses(keeps_all=keeps_all)
    source = Source(url, None, responses)
    open_log(source, anchor, needs)
    checkpoint: bytes | None
    if parts := source.kept.parts:
        checkpoint, history = parts.note.encode(), history_at(source, anchor)
    else:
        offered = in_background(lambda: history_at(source, anchor))
        checkpoint = source.file(CERTIFIED_PATH)
        history = offered.result()
    with contextlib.suppress(Failure):
        # Only the other checkpoint has the cosignatures of outside witnesses, and a published copy may have no other.
        if not _head_of(checkpoint, extend(anchor, history) or anchor):
            checkpoint = source.file(WITNESSED_PATH)
    return Offer(url, history, checkpoint, responses)


def _head_of(data: bytes | None, anchor: Anchor) -> Head | None:
    try:
        note = parse_note(from_utf8(data or b"") or "")
        checkpoint = parse_checkpoint(note.text)
        # Nobody cosigns the checkpoint of an empty log.
        as_of = rule_for(anchor, checkpoint)(note).as_of if checkpoint.size else None
    except Failure:
        return None
    if all(log.name != checkpoint.origin for log in anchor._policy.logs):
        return None
    # After a change, a checkpoint without a date has none by present members.
    return Head(checkpoint.size, not is_stale(as_of, None) if as_of else not size_at_last_change(anchor))
