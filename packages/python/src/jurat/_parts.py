"""The parts of a node's evidence responses. Each is the unchecked body that a request for its path would get."""

import re
from collections import OrderedDict
from collections.abc import Iterator

# Size above which the oldest parts are dropped. They are requested again if they are needed.
MAX_PARTS_BYTES = 32 * 1024 * 1024
# The memory that a part takes beside its path and body.
OVERHEAD_BYTES = 256
# Maximum number of parts that are read from one response. An honest one has far fewer.
MAX_PARTS = 65536
HEAD = re.compile(rb"([0-9]{1,9}) ([ -~]{1,1024})\n")

COUNCIL_PATH = "api/v1/council"
CERTIFIED_PATH = "checkpoint?certified"
WITNESSED_PATH = "checkpoint"


def proof_path(sha256: str, size: int | None = None) -> str:
    """Without a size, the proof is at the latest checkpoint."""
    return f"api/v1/subjects/{sha256}/proof" + ("" if size is None else f"?size={size}")


def receipt_path(leaf: str) -> str:
    return f"api/v1/receipts/{leaf}"


def entry_path(index: int | str, size: int) -> str:
    """The name of the part that has an entry with its inclusion proof. No route has this path."""
    return f"entry/{index}?size={size}"


def parts_in(response: bytes) -> Iterator[tuple[str, bytes]]:
    """The path and the body of each part, up to the first that is malformed."""
    end = 0
    for _ in range(MAX_PARTS):
        head = HEAD.match(response, end)
        if not head or (end := head.end() + int(head[1])) > len(response):
            return
        yield head[2].decode(), response[head.end() : end]


class Parts:
    """All that a node has sent under one checkpoint."""

    def __init__(self, note: str, size: int) -> None:
        self.note = note
        self.size = size
        self._bodies: OrderedDict[str, bytes | None] = OrderedDict()
        self._bytes = 0

    def __contains__(self, path: str) -> bool:
        """Whether a part has come, or was asked for in vain."""
        return path in self._bodies

    def get(self, path: str) -> bytes | None:
        return self._bodies.get(path)

    def add(self, path: str, body: bytes | None) -> None:
        """`None` notes that a part was asked for. The first body stays, so the node can't change its word."""
        if self._bodies.get(path) is not None:
            return
        self._bytes += len(body or b"") + (0 if path in self._bodies else len(path) + OVERHEAD_BYTES)
        self._bodies[path] = body
        while self._bytes > MAX_PARTS_BYTES:
            path, body = self._bodies.popitem(last=False)
            self._bytes -= len(body or b"") + len(path) + OVERHEAD_BYTES
