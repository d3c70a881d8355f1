"""Arguments that are a path, or the content itself."""

import hashlib
import os
import re
from typing import BinaryIO

Path = str | os.PathLike[str]
Content = bytes | Path

PIECE_BYTES = 1 << 20
SECRET = re.compile(
    r"(PRIVATE\+KEY|JURAT\+SEED|JURAT\+SEALED)\+[^\s+]{1,255}\+|PRIVATE KEY( BLOCK)?-----|AGE-SECRET-KEY-1"
)


def read(content: Content, limit: int) -> bytes:
    """Reads at most one byte more than the limit, which is enough to refuse the content."""
    if isinstance(content, bytes | bytearray | memoryview):
        return bytes(content[: limit + 1])
    data = bytearray()
    with _open(content) as stream:
        while piece := stream.read(min(PIECE_BYTES, limit + 1 - len(data))):
            data += piece
    return bytes(data)


def digest(file: Content) -> str:
    if isinstance(file, bytes | bytearray | memoryview):
        return hashlib.sha256(file).hexdigest()
    hasher = hashlib.sha256()
    with _open(file) as stream:
        while piece := stream.read(PIECE_BYTES):
            hasher.update(piece)
    return hasher.hexdigest()


def name_of(file: Content) -> str | None:
    if isinstance(file, bytes | bytearray | memoryview):
        return None
    return os.fsencode(os.path.basename(file)).decode(errors="replace")


def _open(path: Path) -> BinaryIO:
    # The system's error would quote the path.
    if SECRET.search(str(path)):
        raise OSError("a secret key was given as a path; content has to be bytes")
    return open(path, "rb")
