"""Sending signed statements to a log, one or many at once, and checking their receipts."""

import itertools
from collections.abc import Sequence
from dataclasses import dataclass
from http import HTTPStatus

from ._batches import in_batches
from ._checkpoint import parse_checkpoint
from ._claim import check_inclusion
from ._json import fields_of, object_in, text_of
from ._lookup import Lookup
from ._receipt import Receipt, read_receipt
from ._source import BUSY, Answer, Refusal, failure_of, is_refusal, unusable
from ._stamp import post_and_pay
from ._text import Failure
from ._writer_nodes import WriterNodes

# With these statuses a node objects to the entry itself.
REFUSED = (400, 403, 409, 413, 422)
# With these, a smaller request may pass: it needs less proof of work, or fits a proxy's limit.
TOO_LARGE = (HTTPStatus.PAYMENT_REQUIRED, HTTPStatus.REQUEST_ENTITY_TOO_LARGE)
# The room that a receipt needs in a response for its proof, and for each member's signatures.
PROOF_BYTES = 3072
MEMBER_BYTES = 1024


@dataclass(frozen=True)
class Confirmation:
    """A receipt that holds."""

    receipt: bytes
    index: int
    no_later_than: str | None


@dataclass(eq=False)
class Submission:
    """A signed statement, and what has become of it."""

    envelope: bytes
    leaf: bytes
    id: str = ""
    """The subject of its withdrawal. It is empty for an event, whose status nobody asks for."""
    confirmation: Confirmation | None = None
    failure: Failure | None = None
    may_be_logged: bool = False
    """Whether a request with it has ended without a refusal."""

    def confirmed(self) -> Confirmation:
        if not self.confirmation:
            raise self.failure or unusable("no node has answered")
        return self.confirmation


def submit(submissions: Sequence[Submission], nodes: WriterNodes) -> None:
    """Gives each a confirmation or a failure. The next node gets only those that are left."""
    if not submissions:
        return
    room = PROOF_BYTES + MEMBER_BYTES * len(nodes.anchor._policy.witnesses)

    def submit_at(lookup: Lookup) -> None:
        failures: dict[Submission, Failure] = {}
        try:
            left = (each for each in submissions if not each.confirmation)
            for batch in in_batches(left, lambda each: room + 2 * len(each.envelope)):
                _send(batch, lookup, nodes, failures)
        finally:
            for each, failure in failures.items():
                # A refusal says more than an earlier node's outage.
                each.failure = failure if isinstance(failure, Refusal) else each.failure or failure
        if failures:
            # After a refusal, only some nodes are asked.
            raise min(failures.values(), key=lambda failure: isinstance(failure, Refusal))

    try:
        nodes.ask(submit_at)
    except Failure as failure:
        for each in submissions:
            each.failure = each.failure or failure


def is_about_entry(failure: Failure) -> bool:
    """Whether other entries may well be logged, unlike after an outage, a used-up quota or a false receipt."""
    return isinstance(failure, Refusal) or failure.status == HTTPStatus.UNAVAILABLE_FOR_LEGAL_REASONS


def _send(batch: list[Submission], lookup: Lookup, nodes: WriterNodes, failures: dict[Submission, Failure]) -> None:
    """Notes the entries' own failures, and raises those of the request."""
    source = lookup.source
    for attempt in itertools.count(1):
        lost = source.lost_writes
        try:
            answer = post_and_pay(source, [each.envelope for each in batch], [each.leaf for each in batch])
        finally:
            for each in batch if source.lost_writes > lost else ():
                each.may_be_logged = True
        if answer.status in TOO_LARGE and len(batch) > 1:
            for half in (batch[: len(batch) // 2], batch[len(batch) // 2 :]):
                _send(half, lookup, nodes, failures)
            return

        answer.success(REFUSED)
        for each, line in zip(batch, _lines_in(answer, len(batch)), strict=True):
            failures.pop(each, None)
            try:
                _confirm(each, object_in(line), answer.retry_after, lookup, nodes)
            except Failure as failure:
                failures[each] = failure
                each.may_be_logged |= not is_refusal(failure.status or 0)

        # A line can say that the node is busy, as a whole response can.
        batch = [each for each in batch if each in failures and failures[each].status in BUSY]
        if not batch or not source.waits_out(answer.retry_after, attempt):
            return


def _lines_in(answer: Answer, count: int) -> list[bytes]:
    """A missing line is an empty one, which has no receipt."""
    return [answer.body] if count == 1 else [*answer.body.split(b"\n", count), *[b""] * count][:count]


def _confirm(
    submission: Submission, line: dict[str, object], retry_after: int, lookup: Lookup, nodes: WriterNodes
) -> None:
    problem = fields_of(line.get("error"))
    if isinstance(status := problem.get("status"), int):
        raise failure_of(status, retry_after, problem, REFUSED)

    data = text_of(line.get("receipt")).encode()
    receipt = read_receipt(data)
    if receipt.extra != submission.envelope:
        raise unusable("the node sent another entry's receipt")
    lookup.check_leads_to_present(parse_checkpoint(receipt.note.text))
    try:
        no_later_than = _date_of(receipt, submission.leaf, nodes)
    except Failure as failure:
        if failure.check != "epoch":
            raise
        nodes.check_log(lookup.source)
        no_later_than = _date_of(receipt, submission.leaf, nodes)
    submission.confirmation = Confirmation(data, receipt.index, no_later_than)


def _date_of(receipt: Receipt, leaf: bytes, nodes: WriterNodes) -> str | None:
    try:
        checkpoint = parse_checkpoint(receipt.note.text, nodes.anchor.epoch is not None)
        return check_inclusion(receipt, checkpoint, leaf, nodes.anchor).no_later_than
    except Failure as failure:
        raise Failure(failure.check, f"the receipt can't be accepted: {failure}") from None
