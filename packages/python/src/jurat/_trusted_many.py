"""One yes or no for many files or events, in batches."""

import datetime
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import TypeVar

from ._anchor import Anchor, read_anchor
from ._batches import MAX_FAILED_ITEMS, bytes_in, in_batches, refuse_single
from ._claim import Claim, Genuine
from ._content import Content
from ._evidence import Need
from ._identity import Federation, Pins
from ._nodes import Nodes, Urls
from ._trusted import NotTrusted, Receipts, Statement, list_of, vouching_statement
from ._verify import Question

T = TypeVar("T", bound=Content)


@dataclass(frozen=True, kw_only=True)
class UntrustedFile:
    file: Content = field(repr=False)
    position: int
    """Its place in the input, from 0."""
    error: Exception
    """`NotTrusted`, or the reason why the file or its evidence can't be read."""


class NotAllTrusted(Exception):
    """The reason why `trusted_many` refuses."""

    trusted: int = 0
    """The number of files that are trusted."""
    untrusted: Sequence[UntrustedFile] = ()
    """All other files that the call has judged, in their order."""
    is_stopped: bool = False
    """Whether the call may have left later files unjudged."""


@dataclass(frozen=True)
class _Checked:
    """A file whose receipts are checked, and about which the log has not been asked."""

    question: Question
    claims: list[Claim]
    needs: list[Need]


def trusted_many(
    files: Iterable[tuple[T, Receipts]],
    anchor: Content | Anchor,
    *,
    each: Callable[[T, Statement], object] | None = None,
    attestors: Sequence[str] | None = None,
    federations: Sequence[str | Federation] | None = None,
    at_least: int = 1,
    type: str | None = None,
    network: str | None = None,
    node: Urls | None = None,
    now: datetime.datetime | None = None,
) -> int:
    """Like `trusted`, for pairs of a file and its evidence. Returns their number, or raises `NotAllTrusted`.

    An event's file is its record. `each` gets every trusted file with its statement. The call holds only one batch at a
    time, and goes on after a file that is not trusted. It stops if no node responds, or after 10 000 such files. An
    anchor that can't be used raises `Failure`.
    """
    refuse_single(files)
    pins = Pins(attestors, federations, at_least=at_least)
    known = read_anchor(anchor, network=network)
    nodes: Nodes | None = None
    trusted = 0
    untrusted: list[UntrustedFile] = []

    def checked() -> Iterator[tuple[T, _Checked | Exception]]:
        nonlocal known, nodes
        # Each file is read as it comes, since the input may close it before it yields the next.
        for pair in files:
            if not isinstance(pair, tuple | list) or len(pair) != 2:
                raise TypeError("each item is a pair of a file and its evidence, which is [] to ask only the log")
            # Each batch chooses among the nodes again, and learns of changes of the council.
            if node is not None and not nodes:
                nodes = Nodes(node, known)
                known = nodes.anchor
            file, evidence = pair
            try:
                question = Question(file, None, pins, type)
                claims = question.check(list_of(evidence, None), known)
                needs = question.needs(claims) if nodes else []
            except Exception as error:
                yield file, error
            else:
                yield file, _Checked(question, claims, needs)

    for batch in in_batches(checked(), lambda pair: _bytes_of(*pair)):
        if nodes:
            nodes.prefetch([need for _, one in batch if isinstance(one, _Checked) for need in one.needs])
        for file, one in batch:
            result = _statement_or_error(one, nodes, now) if isinstance(one, _Checked) else one
            if isinstance(result, Statement):
                trusted += 1
                if each:
                    each(file, result)
                continue
            # A traceback would keep its whole batch in memory.
            error = result.with_traceback(None)
            untrusted.append(UntrustedFile(file=file, position=trusted + len(untrusted), error=error))
            is_down = isinstance(error, NotTrusted) and error.outcome == "unchecked" and nodes and nodes.is_down
            if is_down or len(untrusted) == MAX_FAILED_ITEMS:
                raise _refusal(trusted, untrusted, is_stopped=True)
        nodes = None

    if untrusted:
        raise _refusal(trusted, untrusted, is_stopped=False)
    return trusted


def _bytes_of(file: Content, one: _Checked | Exception) -> int:
    claims = one.claims if isinstance(one, _Checked) else ()
    return bytes_in(file) + sum(
        len(each.receipt) + 64 * len(each.parts) for each in claims if isinstance(each, Genuine)
    )


def _statement_or_error(one: _Checked, nodes: Nodes | None, now: datetime.datetime | None) -> Statement | Exception:
    try:
        return vouching_statement(one.question.ask(one.claims, nodes), now)
    except NotTrusted as refusal:
        return refusal


def _refusal(trusted: int, untrusted: list[UntrustedFile], *, is_stopped: bool) -> NotAllTrusted:
    first = untrusted[0]
    rest = ", and the call has stopped" if is_stopped else ""
    counts = f"{len(untrusted)} of {trusted + len(untrusted)} files are not trusted{rest}"
    refusal = NotAllTrusted(f"{counts}; the first, at position {first.position}: {first.error}")
    refusal.trusted, refusal.untrusted, refusal.is_stopped = trusted, untrusted, is_stopped
    return refusal
