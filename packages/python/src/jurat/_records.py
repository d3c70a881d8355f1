"""A node's proofs about keys: the last record of standing about each, or that there is none."""

import functools
from collections.abc import Callable
from dataclasses import dataclass
from typing import TypeVar

from ._checkpoint import Checkpoint
from ._frozen import replace
from ._identity import Standing, Voucher
from ._json import fields_of, items_of, object_in, text_of
from ._parts import proof_path
from ._reader import Reader, prefixed
from ._receipt import is_included
from ._source import Source, unusable
from ._subject_map import chain_of, read_proof
from ._text import Failure, from_base64, parse_hex_hash, sha256, to_base64
from ._time import format_milliseconds, is_before

START, FEDERATION, KEY = b"\x00", b"\x01", b"\x02"
ROLES = dict(enumerate(("admin", "team", "attestor")))
STATUSES = dict(enumerate(("active", "suspended", "quarantined", "dissolved")))
# The record of a key that was never registered or revoked has none of its eight fields.
BLANK = bytes(8)
# An entry has its version, kind, subject and index before the record.
HEAD_BYTES = 42
# Maximum number of rotations that are followed to name a key's successor. No outcome depends on it.
MAX_ROTATIONS = 16
# Number of failures after which a node is asked for no more records. Strangers can bring thousands of keys.
MAX_FAILURES = 16
# Maximum number of a federation's earlier records that are read to find its end.
MAX_EARLIER = 16
# Number and maximum size of the responses that stay verified. Until the log grows, each call gets the same ones.
RECENT_RECORDS = 16
MAX_RECENT_BYTES = 64 * 1024
Value = TypeVar("Value")


@dataclass(frozen=True)
class _Last:
    index: int
    """-1 if there is no entry."""
    body: bytes | None = None
    are_fifth: bool = False
    earlier: bytes = b""
    """The chain over the entries before it."""
    before: tuple[object, ...] = ()
    """Those entries, unchecked and the latest first."""


class _KeyRecord:
    def __init__(self, body: bytes) -> None:
        reader = Reader(body, "registry")

        def optional(read: Callable[[], Value]) -> Value | None:
            return read() if reader.number(1) else None

        def u64() -> int:
            return reader.number(8)

        self.holder = optional(lambda: (reader.text(), ROLES.get(reader.number(1))))
        self.enrolled, self.ended, self.retired = optional(u64), optional(u64), optional(u64)
        self.replaced_by = optional(lambda: reader.take(32))
        self.revocation = optional(lambda: (u64(), u64()))
        # The dates of theft in the revocations by the key and by its federation; 0 for none.
        self._own, self._theirs = optional(u64), optional(u64)
        reader.end()

    def prevailing_claim(self, is_admitted: bool) -> tuple[str | None, int | None]:
        """The revoker whose word counts, and its date.

        A thief can't speak for an admitted federation. Otherwise the earlier date counts, and a retirement hides no
        theft.
        """
        own, theirs = self._own, self._theirs
        is_overruled = theirs and (is_admitted or not own or theirs < own)
        if own is not None and not is_overruled:
            return "itself", own
        return None if theirs is None else "federation", theirs


def _subject_of(topic: bytes) -> str:
    return (b"standing" + sha256(topic)[8:]).hex()


def subject_of_key(key: bytes) -> str:
    """The subject of a key's records."""
    return _subject_of(KEY + key)


def _read_federation(id: str, body: bytes) -> Voucher:
    reader = Reader(body, "registry")
    name = reader.text()
    status, seat, admission = reader.take(3)
    return Voucher(id=id, name=name, status=STATUSES.get(status, ""), on_council=seat == 1, admitted=admission == 1)


class Records:
    """The records of a log at one certified checkpoint."""

    def __init__(self, source: Source, checkpoint: Checkpoint) -> None:
        self._source = source
        self._checkpoint = checkpoint
        self._known: dict[bytes, _Last | None] = {}
        self.failures = 0
        self._ends: dict[str, int | None] = {}

    @property
    def are_absent(self) -> bool:
        """Whether the log is proven to have no records, so that no other node can prove one either."""
        start = self._known.get(START)
        return start is not None and start.index == -1

    def standing(self, key: bytes, as_of: str | None) -> Standing | None:
        """A key's standing, if its federation and term are proven. `proven` says whether its revocation is too."""
        start = self._last(START)
        # Under the fifth rules, a log without records has accepted no operation.
        if not start or not (start.body or start.are_fifth) or not (record := self._key(key, start)):
            return None
        # A grace period belongs to the term, and no index ends it: the log itself refuses the key's entries afterwards.
        has_grace = record.revocation is not None and record.revocation[0] <= record.revocation[1]
        federation, retired = None, None if has_grace else record.retired
        if record.holder:
            last = self._last(FEDERATION + prefixed(record.holder[0]))
            if not last or not last.body:
                return None
            federation = _read_federation(record.holder[0], last.body)
            # The admins of a federation that has ended can't be relied on to retire a key or report it stolen.
            if federation.status != "active":
                if (end := self._end(federation.id, last)) is None:
                    return None
                retired = end if retired is None else min(retired, end)

        state, revoked_at, until = "in-use" if federation else "unknown", None, None
        if record.revocation:
            revoked_at, until = map(format_milliseconds, record.revocation)
            is_over = record.revocation[1] < (self._checkpoint.batch_time or 0) or is_before(until, as_of)
            state = "revoked" if is_over else "in-grace"
        revoker, since = record.prevailing_claim(federation is not None and federation.admitted)
        has_gap = start.body == b"\x01"
        return Standing(
            key=key.hex(),
            standing=state,
            federation=federation,
            role=record.holder[1] if record.holder else None,
            revoked_at=revoked_at,
            grace_until=until,
            revoked_by=revoker,
            stolen_since=format_milliseconds(since) if since else None,
            successor=self._successor(record.replaced_by, start),
            log_size=self._checkpoint.size,
            as_of=as_of,
            proven=bool(federation or revoked_at) or not has_gap,
            enrolled_index=record.enrolled,
            ended_index=record.ended,
            retired_index=retired,
        )

    def started_before(self, index: int) -> bool:
        start = self._last(START)
        return start is not None and start.index < index

    def _end(self, id: str, last: _Last) -> int | None:
        """The first of a federation's trailing records that are not active, if that is proven."""
        if id not in self._ends:
            try:
                self._ends[id] = self._find_end(id, last)
            except Failure:
                self._ends[id] = None
        return self._ends[id]

    def _find_end(self, id: str, later: _Last) -> int | None:
        topic = FEDERATION + prefixed(id)
        for item in later.before:
            record = _proven(item, topic, later.earlier, self._checkpoint)
            if not record.body:
                break
            if _read_federation(id, record.body).status == "active":
                return later.index
            later = record
        return None

    def _key(self, key: bytes, start: _Last) -> _KeyRecord | None:
        last = self._last(KEY + key)
        if not last:
            return None
        # Under earlier rules, anyone could attest a reserved subject.
        body = BLANK if last.index <= start.index else last.body
        return _KeyRecord(body) if body else None

    def _successor(self, key: bytes | None, start: _Last) -> str | None:
        for _ in range(MAX_ROTATIONS):
            if not key or not (later := self._key(key, start)):
                break
            if not later.revocation:
                return key.hex()
            key = later.replaced_by
        return None

    def _last(self, topic: bytes) -> _Last | None:
        if topic not in self._known and self.failures < MAX_FAILURES:
            try:
                self._known[topic] = self._ask(topic)
            except Failure:
                self._known[topic] = None
                self.failures += 1
        return self._known.get(topic)

    def _ask(self, topic: bytes) -> _Last:
        response = self._source.request(proof_path(_subject_of(topic), self._checkpoint.size), None).success()
        read = _recent_last_in if len(response) <= MAX_RECENT_BYTES else _last_in
        return read(response, topic, self._checkpoint)


def _last_in(response: bytes, topic: bytes, checkpoint: Checkpoint) -> _Last:
    answer = object_in(response)
    proof = read_proof(text_of(answer.get("proof")).encode())
    if proof.sha256 != _subject_of(topic):
        raise unusable("the proof is about another subject")
    replace(proof, checkpoint=checkpoint).check_path()

    if not proof.entries:
        hashed = from_base64(text_of(answer.get("registry"))) or b""
        is_certified = f"jurat.registry {to_base64(sha256(hashed))}" in checkpoint.extensions
        return _Last(-1, are_fifth=is_certified and hashed.startswith(b"jurat/v5/registry\n"))

    last = _proven(answer.get("last"), topic, proof.entries.chain, checkpoint)
    before = answer.get("before")
    return replace(last, before=tuple(before[:MAX_EARLIER])) if isinstance(before, list) else last


_recent_last_in = functools.lru_cache(maxsize=RECENT_RECORDS)(_last_in)


def _proven(item: object, topic: bytes, chain: bytes, checkpoint: Checkpoint) -> _Last:
    """An answer's entry, with whose index a chain must end. It has a body only if the checkpoint proves that."""
    last, entry = _read_last(item, topic, chain, checkpoint)
    hashes = [parse_hex_hash(each) or b"" for each in items_of(fields_of(item).get("hashes"))]
    is_proven = is_included(sha256(b"\x00", entry), last.index, checkpoint.size, checkpoint.root, hashes)
    return last if is_proven else _Last(last.index)


def _read_last(item: object, topic: bytes, chain: bytes, checkpoint: Checkpoint) -> tuple[_Last, bytes]:
    """An answer's entry, with whose index a chain must end. Its bytes are not proven yet."""
    last = fields_of(item)
    index, earlier = last.get("index"), parse_hex_hash(last.get("earlier"))
    if not isinstance(index, int) or not 0 <= index < checkpoint.size or not earlier:
        raise unusable("the proof names no last entry")
    if chain_of([index], earlier) != chain:
        raise unusable("the proof's entry is not the last one")

    entry = from_base64(text_of(last.get("entry"))) or b""
    is_record = entry.startswith(b"\x01\x07") and entry.startswith(topic, HEAD_BYTES)
    return _Last(index, entry[HEAD_BYTES + len(topic) :] if is_record else None, earlier=earlier), entry
