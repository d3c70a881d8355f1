"""Arguments that are a path, an open file, or the content itself."""

import contextlib
import hashlib
import io
import os
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import BinaryIO, Protocol

from ._secrets import contains_secret
from ._text import parse_hex_hash

PIECE_BYTES = 1 << 20
ADVICE = "give a new one, or the content itself"


@dataclass(frozen=True)
class Digest:
    """A file's SHA-256 digest in hex, to be given in place of the file."""

    sha256: str

    def __post_init__(self) -> None:
        if not parse_hex_hash(self.sha256):
            raise ValueError("a digest has 64 lower-case hex digits")


class Readable(Protocol):
    """A file object in binary mode. If it can seek, it is read from its start and keeps its position.

    One that can't must not have been read.
    """

    def read(self, size: int, /) -> bytes: ...


Path = str | os.PathLike[str]
Content = bytes | Path | Readable | Digest


def read(content: Content, limit: int) -> bytes:
    """Reads at most one byte more than the limit, which is enough to refuse the content."""
    if isinstance(content, bytes | bytearray | memoryview):
        return bytes(content[: limit + 1])
    if isinstance(content, Digest):
        raise TypeError("a digest can stand only for the attested file")
    data = bytearray()
    with _stream(content) as stream:
        while piece := _read_piece(stream, min(PIECE_BYTES, limit + 1 - len(data))):
            data += piece
    return bytes(data)


def digest(file: Content, observe: Callable[[bytes], object] = len) -> str:
    """`observe` gets each piece that is hashed."""
    if isinstance(file, bytes | bytearray | memoryview):
        observe(file)
        return hashlib.sha256(file).hexdigest()
    if isinstance(file, Digest):
        return file.sha256
    hasher = hashlib.sha256()
    with _stream(file) as stream:
        position = 0 if isinstance(file, str | os.PathLike) else _position_of(stream)
        if position:
            raise ValueError(f"the stream was read already, and can't rewind; {ADVICE}")
        is_empty = True
        while piece := _read_piece(stream, PIECE_BYTES):
            hasher.update(piece)
            observe(piece)
            is_empty = False
    if is_empty and position is None:
        raise ValueError(f"the stream is empty, so it may have been read already; {ADVICE}")
    return hasher.hexdigest()


def name_of(file: Content) -> str | None:
    path = own_path(file)
    return None if path is None else os.fsencode(os.path.basename(path)).decode(errors="replace")


def path_of(file: Content) -> str | None:
    """A file's whole path, with `/` as in a manifest."""
    path = own_path(file)
    return None if path is None else os.fsencode(os.path.abspath(path)).decode(errors="replace").replace(os.sep, "/")


def own_path(file: Content) -> Path | None:
    # The `name` of other file objects may be that of a form's field, or a random one.
    if type(file) is io.BufferedReader and isinstance(name := getattr(file, "name", None), str):
        return name if os.path.isfile(name) else None
    return file if isinstance(file, str | os.PathLike) else None


def _position_of(stream: Readable) -> int | None:
    """A pipe doesn't know its position."""
    with contextlib.suppress(OSError):
        return int(stream.tell()) if hasattr(stream, "tell") else None
    return None


def _read_piece(stream: Readable, size: int) -> bytes:
    piece = stream.read(size)
    if not isinstance(piece, bytes | bytearray):
        raise TypeError("a file object has to block and give bytes: open it with 'rb'")
    return piece


@contextlib.contextmanager
def _stream(file: Path | Readable) -> Iterator[Readable]:
    with contextlib.ExitStack() as stack:
        if isinstance(file, str | os.PathLike):
            file = stack.enter_context(_open(file))
        elif not hasattr(file, "read"):
            raise TypeError(f"a file is a path, bytes or a file object, not {type(file).__name__}")
        elif hasattr(file, "seek") and hasattr(file, "tell"):
            # An upload that was just saved is at its end, and would pass for an empty file. A pipe can't seek.
            with contextlib.suppress(OSError):
                position = file.tell()
                file.seek(0)
                stack.callback(file.seek, position)
        yield file


def _open(path: Path) -> BinaryIO:
    try:
        return open(path, "rb")
    except OSError:
        # The system's error quotes the path.
        if contains_secret(str(path)):
            raise OSError("a secret key was given as a path; content has to be bytes") from None
        raise
