"""Proofs from the subject map: exactly which entries of a log are about a digest."""

import binascii
import hashlib
import operator
import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import TypeVar

from ._checkpoint import Checkpoint, parse_checkpoint
from ._note import Note, parse_note
from ._reader import unsigned
from ._receipt import MAX_RECEIPT_BYTES
from ._saved import parse_saved
from ._text import (
    BASE64_HASH,
    HEX_HASH,
    Failure,
    Unreadable,
    from_utf8,
    parse_decimal,
    parse_hash,
    parse_hex_hash,
    sha256,
)

ROOT_LINE = "jurat.subjects "
KEY_BITS = 256
# All before the checkpoint: the subject, the end of its path, and each branching's bit and sibling.
HEAD = re.compile(
    rf"jurat/v1/subject-proof\nsubject ({HEX_HASH.pattern})\n(.+|\Z)"
    rf"((?:\n(?:0|[1-9][0-9]?[0-9]?) {BASE64_HASH.pattern}){{0,{KEY_BITS}}})(?:\n\n|\Z)"
)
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
            prefix = (key >> rest << rest).to_bytes(32, "big")
            sides = sibling + reached if key >> (rest - 1) & 1 else reached + sibling
            reached = hashlib.sha256(b"\x11%c%b%b" % (bit, prefix, sides)).digest()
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
    text = _required(from_utf8(data))
    head = _required(HEAD.match(text))
    subject, end, lines = head.groups()
    key = sha256(b"\x13", bytes.fromhex(subject))
    words = lines.split()
    bits = list(map(int, words[::2]))
    if not all(map(operator.gt, [KEY_BITS, *bits], bits)):
        raise _malformed()
    branchings = list(zip(bits, map(binascii.a2b_base64, words[1::2]), strict=True))
    note = parse_note(text[head.end() :])
    return SubjectProof(
        subject, key, _parse_end(end.split(" "), key), branchings, note, parse_checkpoint(note.text, needs_epoch)
    )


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
