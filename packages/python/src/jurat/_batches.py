"""Long inputs in parts, so that a call holds only one part at a time."""

import os
from collections.abc import Callable, Iterable, Iterator
from typing import TypeVar

MAX_BATCH_ITEMS = 1000
# A batch ends with the item that crosses this size.
MAX_BATCH_BYTES = 8 * 1024 * 1024
# Number of failed items after which a call takes no further batch, since its error has to list them all.
MAX_FAILED_ITEMS = 10_000

T = TypeVar("T")


def in_batches(items: Iterable[T], bytes_of: Callable[[T], int]) -> Iterator[list[T]]:
    """If the input raises, the items before that are yielded first."""
    batch: list[T] = []
    size = 0
    try:
        for item in items:
            batch.append(item)
            size += bytes_of(item)
            if len(batch) == MAX_BATCH_ITEMS or size >= MAX_BATCH_BYTES:
                yield batch
                batch, size = [], 0
    except Exception:
        if batch:
            yield batch
        raise
    if batch:
        yield batch


def bytes_in(*contents: object) -> int:
    """The memory that arguments hold. A path or a stream holds next to none."""
    return sum(len(each) for each in contents if isinstance(each, bytes | bytearray | memoryview))


def refuse_single(items: object) -> None:
    """A path would pass for a list of paths of one letter, and an open file for a list of its lines."""
    if isinstance(items, str | bytes | bytearray | memoryview | os.PathLike) or hasattr(items, "read"):
        raise TypeError("give a list or an iterator of items, not a single file")
