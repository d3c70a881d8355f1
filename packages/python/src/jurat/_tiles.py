"""A log's tree, read from its tiles (C2SP tlog-tiles) and checked against a checkpoint."""

import contextlib
import functools
import hashlib
from typing import NamedTuple

from ._checkpoint import Checkpoint
from ._json import items_of, text_of
from ._parts import entry_path
from ._receipt import is_included
from ._source import Source, unusable
from ._text import Failure, sha256

WIDTH = 256
# Number of entries whose proofs stay verified. A verdict reads each several times.
RECENT_ENTRIES = 4
# Number of subtrees whose roots are kept. A log's right edge changes little from one call to the next.
RECENT_SUBTREES = 256
CUT_SHORT = "the data is cut short"
MISMATCH = "the log's tiles don't match its checkpoint"


def _left_size(size: int) -> int:
    """The size of the left subtree of a tree with at least two leaves."""
    return 1 << ((size - 1).bit_length() - 1)


def _entries_in(bundle: bytes, count: int) -> list[bytes]:
    entries = []
    end = 0
    for _ in range(count):
        start = end + 2
        end = start + int.from_bytes(bundle[end:start], "big")
        entries.append(bundle[start:end])
    if end > len(bundle):
        raise unusable(CUT_SHORT)
    return entries


@functools.lru_cache(maxsize=RECENT_SUBTREES)
def _root_of(hashes: bytes) -> bytes:
    """The root above a row of hashes, whose number is a power of two."""
    while len(hashes) > 32:
        hashes = b"".join([hashlib.sha256(b"\1" + hashes[at : at + 64]).digest() for at in range(0, len(hashes), 64)])
    return hashes


def is_prefix(old_size: int, old_root: bytes, size: int, root: bytes, proof: list[bytes]) -> bool:
    """Whether a consistency proof shows that a tree begins with a smaller, non-empty one: RFC 9162, section 2.1.4.2."""
    # It proves the inclusion of the old tree's last whole subtree, whose left siblings make up the rest of that tree.
    span = old_size & -old_size
    hashes = [old_root, *proof] if span == old_size else proof
    index, last = old_size // span - 1, (size - 1) // span
    if not hashes or not is_included(hashes[0], index, last + 1, root, hashes[1:]):
        return False

    levels = [level for level in range(index.bit_length()) if (index >> level) % 2 or index >> level < last >> level]
    left = [sibling for level, sibling in zip(levels, hashes[1:], strict=False) if (index >> level) % 2]
    return is_included(hashes[0], index, index + 1, old_root, left)


class Included(NamedTuple):
    entry: bytes
    hashes: list[bytes]


@functools.lru_cache(maxsize=RECENT_ENTRIES)
def _included_in(part: bytes, index: int, size: int, root: bytes) -> Included | None:
    """Reads a part that has the number of hashes in an entry's inclusion proof, those hashes, and the entry."""
    end = 1 + 32 * part[0]
    entry, hashes = part[end:], [part[at : at + 32] for at in range(1, end, 32)]
    is_proven = end <= len(part) and is_included(sha256(b"\0", entry), index, size, root, hashes)
    return Included(entry, hashes) if is_proven else None


class Tiles:
    def __init__(self, source: Source, checkpoint: Checkpoint) -> None:
        self._source = source
        self._size = checkpoint.size
        self._root = checkpoint.root
        # Each tile is fetched once, so the log can't change a hash between two uses.
        self._fetched: dict[tuple[int, int], bytes] = {}
        self._last_bundle: dict[int, list[bytes]] = {}
        # The hashes of whole subtrees by their ranges. Neighbouring entries and sizes share most of them.
        self._whole: dict[tuple[int, int], bytes] = {}
        self._roots = {checkpoint.size: checkpoint.root}

    def root_at(self, size: int) -> bytes:
        """The root that the tree had at an earlier size, above 0."""
        if size not in self._roots:
            if self._subtree(0, self._size, size) != self._root:
                raise unusable(MISMATCH)
            self._roots[size] = self._subtree(0, size)
        return self._roots[size]

    def begins_with(self, earlier: Checkpoint) -> bool:
        """Whether the tree extends an earlier one. Fails if the source proves neither that nor the opposite."""
        try:
            return earlier.size == 0 or self.root_at(earlier.size) == earlier.root
        except Failure:
            # A node that has pruned the tiles of an earlier size still gives a consistency proof.
            with contextlib.suppress(Failure, ValueError):
                answer = self._source.json(f"consistency-proof?old_size={earlier.size}&size={self._size}")
                proof = [bytes.fromhex(text_of(each)) for each in items_of(answer.get("proof"))]
                is_well_formed = all(len(each) == 32 for each in proof)
                if is_well_formed and is_prefix(earlier.size, earlier.root, self._size, self._root, proof):
                    return True
            raise

    def prove(self, index: int, entry: bytes) -> list[bytes]:
        """The inclusion proof of an entry."""
        if (sent := self.sent(index)) and sent.entry == entry:
            return sent.hashes
        hashes = []
        start = 0
        end = self._size
        while end - start > 1:
            middle = start + _left_size(end - start)
            hashes.append(self._subtree(middle, end) if index < middle else self._subtree(start, middle))
            start, end = (start, middle) if index < middle else (middle, end)

        hashes.reverse()
        if not is_included(sha256(b"\0", entry), index, self._size, self._root, hashes):
            raise unusable(MISMATCH)
        return hashes

    def entry(self, index: int) -> bytes:
        """An entry, unchecked."""
        if sent := self.sent(index):
            return sent.entry
        number, place = divmod(index, WIDTH)
        if number not in self._last_bundle:
            bundle = self._fetch("entries", number, self._size)
            self._last_bundle = {number: _entries_in(bundle, min(WIDTH, self._size - number * WIDTH))}
        return self._last_bundle[number][place]

    def leaf(self, index: int) -> bytes:
        """An entry's leaf hash, unchecked."""
        sent = self.sent(index)
        return sha256(b"\0", sent.entry) if sent else self._subtree(index, index + 1)

    def sent(self, index: int) -> Included | None:
        """An entry that came as evidence, if its proof holds. It needs no bundle and no tile."""
        parts = self._source.kept.parts
        part = parts.get(entry_path(index, self._size)) if parts and index >= 0 else None
        return _included_in(part, index, self._size, self._root) if part else None

    def _subtree(self, start: int, end: int, cut: int = 0) -> bytes:
        """The hash of a range of leaves, made of stored hashes of which none spans `cut`."""
        span = end - start
        if span.bit_count() > 1 or start < cut < end:
            middle = start + _left_size(span)
            return sha256(b"\1", self._subtree(start, middle, cut), self._subtree(middle, end, cut))
        if (start, end) not in self._whole:
            self._whole[start, end] = _root_of(self._stored(start, span))
        return self._whole[start, end]

    def _stored(self, start: int, span: int) -> bytes:
        """The highest row of stored hashes in a whole subtree. It lies in one tile."""
        level = (span.bit_length() - 1) // 8
        leaves = WIDTH**level
        number, place = divmod(start // leaves, WIDTH)
        if (level, number) not in self._fetched:
            self._fetched[level, number] = self._fetch(str(level), number, self._size // leaves)[: 32 * WIDTH]
        tile, end = self._fetched[level, number], 32 * (place + span // leaves)
        if end > len(tile):
            raise unusable(CUT_SHORT)
        return tile[32 * place : end]

    def _fetch(self, level: str, number: int, count: int) -> bytes:
        *groups, last = (group.zfill(3) for group in f"{number:,}".split(","))
        path = "/".join(("tile", level, *(f"x{group}" for group in groups), last))
        width = count - number * WIDTH

        # A partial tile may disappear once the full one exists.
        tile = (width < WIDTH and self._source.file(f"{path}.p/{width}")) or self._source.file(path)
        if not tile and level == "entries":
            return self._fetch("redacted", number, count)
        if not tile:
            raise unusable(f"the log has no {path.replace('redacted', 'entries')}")
        return tile
