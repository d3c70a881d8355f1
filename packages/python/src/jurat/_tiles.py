"""A log's tree, read from its tiles (C2SP tlog-tiles) and checked against a checkpoint."""

from ._checkpoint import Checkpoint
from ._reader import Reader
from ._receipt import is_included
from ._source import Source, unusable
from ._text import sha256

WIDTH = 256
MISMATCH = "the log's tiles don't match its checkpoint"


def _left_size(size: int) -> int:
    """The size of the left subtree of a tree with at least two leaves."""
    return 1 << ((size - 1).bit_length() - 1)


class Tiles:
    def __init__(self, source: Source, checkpoint: Checkpoint) -> None:
        self._source = source
        self._size = checkpoint.size
        self._root = checkpoint.root
        # Each tile is fetched once, so the log can't change a hash between two uses.
        self._fetched: dict[tuple[int, int], bytes] = {}
        self._last_bundle: dict[int, list[bytes]] = {}
        # The siblings in the last proof, most of which the next entry of a list shares.
        self._siblings: dict[tuple[int, int], bytes] = {}

    def root_at(self, size: int) -> bytes:
        """The root that the tree had at an earlier size, above 0."""
        if size == self._size:
            return self._root
        if self._subtree(0, self._size, size) != self._root:
            raise unusable(MISMATCH)
        return self._subtree(0, size)

    def prove(self, index: int, entry: bytes) -> list[bytes]:
        """The inclusion proof of an entry."""
        siblings = {}
        start = 0
        end = self._size
        while end - start > 1:
            middle = start + _left_size(end - start)
            span = (middle, end) if index < middle else (start, middle)
            siblings[span] = self._siblings.get(span) or self._subtree(*span)
            start, end = (start, middle) if index < middle else (middle, end)
        self._siblings = siblings

        hashes = list(reversed(siblings.values()))
        if not is_included(sha256(b"\0", entry), index, self._size, self._root, hashes):
            raise unusable(MISMATCH)
        return hashes

    def entry(self, index: int) -> bytes:
        """An entry, unchecked."""
        number, place = divmod(index, WIDTH)
        if number not in self._last_bundle:
            reader = Reader(self._fetch("entries", number, self._size), "registry")
            self._last_bundle = {number: [reader.block(2) for _ in range(min(WIDTH, self._size - number * WIDTH))]}
        return self._last_bundle[number][place]

    def leaf(self, index: int) -> bytes:
        """An entry's leaf hash, unchecked."""
        return self._subtree(index, index + 1)

    def _subtree(self, start: int, end: int, cut: int = 0) -> bytes:
        """The hash of a range of leaves, made of stored hashes of which none spans `cut`."""
        span = end - start
        level = (span.bit_length() - 1) // 8
        if span != WIDTH**level or start < cut < end:
            middle = start + _left_size(span)
            return sha256(b"\1", self._subtree(start, middle, cut), self._subtree(middle, end, cut))

        number, place = divmod(start // span, WIDTH)
        if (level, number) not in self._fetched:
            self._fetched[level, number] = self._fetch(str(level), number, self._size // span)[: 32 * WIDTH]
        return Reader(self._fetched[level, number][32 * place :], "registry").take(32)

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
