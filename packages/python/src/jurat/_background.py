"""Requests that are under way at the same time."""

import collections
import functools
import threading
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future
from typing import TypeVar

T = TypeVar("T")
Result = TypeVar("Result")


def in_background(work: Callable[[], T]) -> Future[T]:
    """Unlike a pool's thread, this one lets the program end while a node is silent."""
    future: Future[T] = Future()

    def run() -> None:
        try:
            future.set_result(work())
        except Exception as error:
            future.set_exception(error)

    try:
        threading.Thread(target=run, daemon=True).start()
    except RuntimeError:
        # The system allows no further thread, so the requests are sent in turn.
        run()
    return future


def in_parallel(work: Callable[[T], Result], items: Iterable[T], limit: int) -> Iterator[Result]:
    """Yields the results in the order of the items. At most `limit` are under way, or wait to be taken."""
    started: collections.deque[Future[Result]] = collections.deque()
    for item in items:
        if len(started) == limit:
            yield started.popleft().result()
        started.append(in_background(functools.partial(work, item)))
    while started:
        yield started.popleft().result()
