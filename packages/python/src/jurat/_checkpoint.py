"""Checkpoints (C2SP tlog-checkpoint): a log's name, size and root, and what a council adds to them."""

import functools
from dataclasses import dataclass

from ._text import Failure, Unreadable, has_control, parse_decimal, parse_hash

MAX_EXTENSION_BYTES = 16 * 1024
# Number of checkpoints that stay parsed and verified. The receipts and proofs of one call share a few.
RECENT_CHECKPOINTS = 16
BATCH, REGISTRY = "jurat.batch ", "jurat.registry "


@dataclass(frozen=True)
class Checkpoint:
    """What a log says of itself; `batch_time` is in milliseconds, and `None` if the log is not a council's."""

    origin: str
    size: int
    root: bytes
    batch_time: int | None
    epoch: int | None = None
    extensions: tuple[str, ...] = ()


@functools.lru_cache(maxsize=RECENT_CHECKPOINTS)
def parse_checkpoint(text: str, needs_epoch: bool = False) -> Checkpoint:
    lines = text.split("\n")
    if len(lines) < 4 or lines.pop() != "":
        raise _malformed("a checkpoint has at least three lines: origin, size and root")
    origin, size, root, *extensions = lines
    if not 0 < len(origin.encode()) < 256 or has_control(origin):
        raise _malformed("the checkpoint's origin is not the name of a log")
    size, root = parse_decimal(size), parse_hash(root)
    if size is None or size >> 63:
        raise _malformed("the checkpoint's size is not a number of entries")
    if root is None:
        raise _malformed("the checkpoint's root is not 32 bytes in base64")
    if "" in extensions:
        raise _malformed("an extension line can't be empty")
    if sum(len(line.encode()) + 1 for line in extensions) > MAX_EXTENSION_BYTES:
        raise _malformed("the checkpoint's extension lines are too long")
    try:
        return Checkpoint(origin, size, root, *_parse_batch(extensions), tuple(extensions))
    except Unreadable as failure:
        # With a history, the program reads the batch stamp as part of the check of the epoch.
        raise (Failure("epoch", str(failure)) if needs_epoch else failure) from None


def _parse_batch(extensions: list[str]) -> tuple[int | None, int | None]:
    """The batch's time and epoch."""
    ours = [line for line in extensions if line.startswith((BATCH, REGISTRY))]
    if not ours:
        return None, None
    if len(ours) != 2 or not extensions[0].startswith(BATCH) or not extensions[1].startswith(REGISTRY):
        raise _malformed("the extension lines jurat.batch and jurat.registry come first, once each and in this order")
    numbers = [parse_decimal(number) for number in extensions[0].removeprefix(BATCH).split(" ")]
    if len(numbers) != 3 or None in numbers:
        raise _malformed("jurat.batch is followed by epoch, sequence and time in milliseconds")
    if parse_hash(extensions[1].removeprefix(REGISTRY)) is None:
        raise _malformed("jurat.registry is followed by 32 bytes in base64")
    return numbers[2], numbers[0]


def _malformed(reason: str) -> Unreadable:
    return Unreadable("receipt", reason)
