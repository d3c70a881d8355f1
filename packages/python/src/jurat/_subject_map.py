"""Proofs from the subject map: exactly which entries of a log are about a digest."""

from collections.abc import Iterable
from dataclasses import dataclass
from itertools import pairwise
from typing import TypeVar

from ._checkpoint import Checkpoint, parse_checkpoint
from ._note import Note, parse_note
from ._reader import unsigned
from ._receipt import MAX_RECEIPT_BYTES
from ._saved import parse_saved
from ._text import Failure, Unreadable, from_utf8, parse_decimal, parse_hash, parse_hex_hash, sha256

ROOT_LINE = "jurat.subjects "
KEY_BITS = 256
Value = TypeVar("Value")


@dataclass(frozen=True)
class Entries:
    first: int
    count: int
    chain: bytes


@dataclass(frozen=True)
class End:
    """The node at which the search for a key ends. All keys below it begin with the first `bits` of `prefix`."""

    bits: int
    prefix: bytes
    hash: bytes
    entries: Entries | None = None


@dataclass(frozen=True)
class SubjectProof:
    sha256: str
    key: bytes
    end: End | None
    branchings: list[tuple[int, bytes]]
    note: Note
    checkpoint: Checkpoint

    @property
    def entries(self) -> Entries | None:
        return self.end.entries if self.end else None

    def check_path(self) -> None:
        """Checks that the proof leads to the map's root in its checkpoint, whose signatures are not checked."""
        lines = [line.removeprefix(ROOT_LINE) for line in self.checkpoint.extensions if line.startswith(ROOT_LINE)]
        if not lines:
            raise Failure("inclusion", "the checkpoint commits to no subject map")
        if self._root() != _required(parse_hash(lines[0]) if len(lines) == 1 else None):
            raise Failure("inclusion", "the proof does not lead to the map's root")

    def _root(self) -> bytes | None:
        if not self.end:
            return None if self.branchings else sha256()
        key = int.from_bytes(self.key, "big")
        below = KEY_BITS - (key ^ int.from_bytes(self.end.prefix, "big")).bit_length()
        if not self.entries and below >= self.end.bits:
            return None

        reached = self.end.hash
        for bit, sibling in self.branchings:
            if bit >= below:
                return None
            rest = KEY_BITS - bit
            sides = sibling + reached if key >> (rest - 1) & 1 else reached + sibling
            reached = sha256(bytes([0x11, bit]), unsigned(key >> rest << rest, 32), sides)
            below = bit
        return reached


def chain_of(indexes: Iterable[int], earlier: bytes = bytes(32)) -> bytes:
    """The hash by which the map commits to a subject's entries."""
    chain = earlier
    for index in indexes:
        chain = sha256(b"\x12", chain, unsigned(index, 8))
    return chain


def read_proof(data: bytes, needs_epoch: bool = False) -> SubjectProof:
    if len(data) > MAX_RECEIPT_BYTES:
        raise _malformed()
    return parse_saved(data, lambda saved: _parse_proof(saved, needs_epoch))


def _parse_proof(data: bytes, needs_epoch: bool) -> SubjectProof:
    head, _, rest = _required(from_utf8(data)).partition("\n\n")
    match [line.split(" ") for line in head.split("\n")]:
        case [["jurat/v1/subject-proof"], ["subject", subject], end, *lines] if all(len(line) == 2 for line in lines):
            key = sha256(b"\x13", _required(parse_hex_hash(subject)))
            branchings = [(_parse_bit(bit), _required(parse_hash(sibling))) for bit, sibling in lines]
            if any(lower <= upper for (lower, _), (upper, _) in pairwise(branchings)):
                raise _malformed()
            note = parse_note(rest)
            return SubjectProof(
                subject, key, _parse_end(end, key), branchings, note, parse_checkpoint(note.text, needs_epoch)
            )
    raise _malformed()


def _parse_end(words: list[str], key: bytes) -> End | None:
    match words:
        case ["absent"]:
            return None
        case ["absent", "inner", bit, written, left, right]:
            prefix = _required(parse_hex_hash(written))
            if int.from_bytes(prefix, "big") % 2 ** (KEY_BITS - _parse_bit(bit)):
                raise _malformed()
            sides = _required(parse_hash(left)) + _required(parse_hash(right))
            return End(_parse_bit(bit), prefix, sha256(bytes([0x11, _parse_bit(bit)]), prefix, sides))
        case ["absent", "leaf", written, first, count, chain]:
            leaf = _parse_leaf(_required(parse_hex_hash(written)), first, count, chain)
            return End(leaf.bits, leaf.prefix, leaf.hash)
        case ["present", first, count, chain]:
            return _parse_leaf(key, first, count, chain)
    raise _malformed()


def _parse_leaf(key: bytes, first: str, count: str, chain: str) -> End:
    entries = Entries(_required(parse_decimal(first)), _required(parse_decimal(count)), _required(parse_hash(chain)))
    leaf = sha256(b"\x10", key, unsigned(entries.first, 8), unsigned(entries.count, 8), entries.chain)
    return End(KEY_BITS, key, leaf, entries)


def _parse_bit(text: str) -> int:
    bit = _required(parse_decimal(text))
    if bit >= KEY_BITS:
        raise _malformed()
    return bit


def _required(value: Value | None) -> Value:
    if value is None:
        raise _malformed()
    return value


def _malformed() -> Unreadable:
    return Unreadable("receipt", "not a well-formed subject proof")
