"""Arguments that are a path, or the content itself."""

import hashlib
import os
import re
from typing import BinaryIO

Path = str | os.PathLike[str]
Content = bytes | Path

PIECE_BYTES = 1 << 20
# Jurat's keys; armoured keys; age's keys and keys in bare base64; tokens of GitHub, GitLab and PyPI.
SECRET = re.compile(
    r"(PRIVATE\+KEY|JURAT\+SEED|JURAT\+SEALED)\+[^\s+]{1,255}\+"
    r"|PRIVATE KEY( BLOCK)?-----"
    r"|(AGE-SECRET-KEY-|MC4CAQAwBQYDK2V|b3BlbnNzaC1rZXktdj|UFJJVkFURStLRVkr)[\w+/]{20}"
    r"|\b(ghp_|ghs_|github_pat_|glpat-|pypi-AgE)[\w-]{20}"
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


def path_of(file: Content) -> str | None:
    """A file's whole path, with `/` as in a manifest."""
    if isinstance(file, bytes | bytearray | memoryview):
        return None
    return os.fsencode(os.path.abspath(file)).decode(errors="replace").replace(os.sep, "/")


def _open(path: Path) -> BinaryIO:
    try:
        return open(path, "rb")
    except OSError:
        # The system's error quotes the path.
        if SECRET.search(str(path)):
            raise OSError("a secret key was given as a path; content has to be bytes") from None
        raise
