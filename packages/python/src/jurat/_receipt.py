"""Receipts (C2SP tlog-proof): an attestation, its place in the log, and a checkpoint that covers it."""

import functools
from dataclasses import dataclass

from ._checkpoint import Checkpoint
from ._note import Note, parse_note
from ._saved import parse_saved
from ._text import Unreadable, from_base64, from_utf8, parse_decimal, parse_hash, sha256

MAX_RECEIPT_BYTES = 1024 * 1024
MAX_HASHES = 63
# Number of receipts that stay parsed. A call reads its receipt several times, and often gets it from the node again.
RECENT_RECEIPTS = 4
HEADER = "c2sp.org/tlog-proof@v1"


@dataclass(frozen=True)
class Receipt:
    """The parts of a receipt, well-formed but not checked."""

    extra: bytes
    index: int
    hashes: list[bytes]
    note: Note

    def includes(self, leaf: bytes, checkpoint: Checkpoint) -> bool:
        """Whether the hashes lead from a leaf to the checkpoint's root."""
        return is_included(leaf, self.index, checkpoint.size, checkpoint.root, self.hashes)


def is_included(leaf: bytes, index: int, size: int, root: bytes, hashes: list[bytes]) -> bool:
    """Whether the hashes lead from a leaf to the root of a tree of this size: RFC 9162, section 2.1.3.2."""
    position, last, reached = index, size - 1, leaf
    if position > last:
        return False
    for sibling in hashes:
        if last == 0:
            return False
        if position % 2 == 1 or position == last:
            reached = sha256(b"\1", sibling, reached)
            # A node at the cut-off edge has no sibling until it is a right child.
            while position % 2 == 0:
                position, last = position >> 1, last >> 1
        else:
            reached = sha256(b"\1", reached, sibling)
        position, last = position >> 1, last >> 1
    return last == 0 and reached == root


def read_receipt(data: bytes) -> Receipt:
    """Reads a receipt as people have it."""
    return parse_saved(data[: MAX_RECEIPT_BYTES + 1], _parse_receipt)


@functools.lru_cache(maxsize=RECENT_RECEIPTS)
def _parse_receipt(data: bytes) -> Receipt:
    text = from_utf8(data) if len(data) <= MAX_RECEIPT_BYTES else None
    if text is None or not text.startswith(f"{HEADER}\n"):
        raise _malformed(f"not a receipt: the first line is not {HEADER}")
    head, separator, rest = text.partition("\n\n")
    if not separator:
        raise _malformed("the receipt has no checkpoint")
    lines = head.split("\n")[1:]
    extra = from_base64(lines.pop(0).removeprefix("extra ")) if lines and lines[0].startswith("extra ") else b""
    if extra is None:
        raise _malformed("the receipt's extra data is not base64")
    index = parse_decimal(lines.pop(0).removeprefix("index ")) if lines and lines[0].startswith("index ") else None
    if index is None or index >= 2**63 - 1:
        raise _malformed("the receipt has no index of an entry")
    hashes = [parse_hash(line) for line in lines]
    if None in hashes or len(hashes) > MAX_HASHES:
        raise _malformed(f"a receipt's proof has at most {MAX_HASHES} hashes of 32 bytes in base64")
    return Receipt(extra, index, hashes, parse_note(rest))


def _malformed(reason: str) -> Unreadable:
    return Unreadable("receipt", reason)
