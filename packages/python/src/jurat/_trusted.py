"""One yes or no for programs, as `jurat verify --strict` gives it."""

import datetime
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Literal

from ._account import Account, DatedBy
from ._anchor import Anchor
from ._content import Content
from ._identity import Federation, Pins
from ._inquiry import Inquiry
from ._json import Predicate, fields_of, text_of
from ._nodes import Urls
from ._outcome import Doubt, Outcome
from ._text import Failure, quoted
from ._verdict import Verdict, judged
from ._verify import Evidence, Question

# One receipt, or any number with their manifests.
Receipts = Content | list[Evidence] | tuple[Evidence, ...]


@dataclass(frozen=True, kw_only=True)
class Statement:
    """A statement that vouches for a file."""

    attestor: str
    """The signer's vkey."""
    name: str | None
    """The name under which the file was signed."""
    caption: str | None
    predicate_type: str
    predicate: Predicate = field(hash=False)
    no_later_than: str | None
    """The statement existed by this time (RFC 3339, UTC); `None` where the cosignatures prove no time."""
    verdict: Verdict = field(repr=False)
    """The verdict on its receipt, which also says what the log was asked."""

    @property
    def dated_by(self) -> DatedBy:
        """Those who vouch for `no_later_than`."""
        return self.verdict.dated_by

    @property
    def account(self) -> Account:
        """What else became of the file: earlier words, withdrawals and other authors."""
        return self.verdict.account or Account()


class NotTrusted(Exception):
    """The reason why `trusted` refuses a file.

    `kind` is `outcome` unless the outcome is `trusted`. Then the file is `renamed`, and may be an old release in the
    place of a new one; or the statement is `not-plain`, and may say that the file is false.
    `account` has the reasons of withdrawals, and the words of findings.
    """

    def __init__(
        self,
        message: str,
        kind: Literal["outcome", "renamed", "not-plain"] = "outcome",
        outcome: Outcome = "trusted",
        doubt: Doubt | None = None,
        account: Account | None = None,
    ) -> None:
        super().__init__(message)
        self.kind = kind
        self.outcome = outcome
        self.doubt = doubt
        self.account = account


def trusted(
    file: Content,
    evidence: Receipts,
    anchor: Content | Anchor,
    *,
    attestors: Sequence[str] | None = None,
    federations: Sequence[str | Federation] | None = None,
    at_least: int = 1,
    type: str | None = None,
    network: str | None = None,
    name: str | None = None,
    manifest: Content | None = None,
    node: Urls | None = None,
    now: datetime.datetime | None = None,
) -> Statement:
    """Returns the standing statement by which a pinned key vouches for a file or folder, or raises `NotTrusted`.

    Given the same evidence, it says yes exactly when `jurat verify --strict` does; for a folder, give it the newest
    manifest. Of one author's equally good statements it returns the current one, which may not be the receipt's.
    `evidence` is one receipt, or a list, which may be empty if there is a `node`. See `verify` for the options.
    """
    question = Question(file, name, Pins(attestors, federations, at_least=at_least), type)
    return vouching_statement(question.inquire(list_of(evidence, manifest), anchor, network, node), now)


def vouching_statement(inquiry: Inquiry, now: datetime.datetime | None) -> Statement:
    conclusion = inquiry.conclude(now)
    judgement = conclusion.judgement
    if not conclusion.voucher:
        cause = f": {inquiry.answer}" if isinstance(inquiry.answer, Failure) else ""
        refuting = conclusion.decisive if judgement.outcome == "invalid" else None
        fault = refuting.verdict.reason if refuting else None
        message = f"{judgement.outcome}: {fault or f'{judgement.outcome_reason}{cause}'}"
        raise NotTrusted(message, "outcome", judgement.outcome, judgement.doubt, judgement.account)

    best = judged((conclusion.renamed or conclusion.voucher).claim.verdict, judgement)
    statement = _statement_in(best)
    if best.renamed:
        signed = "" if statement.name is None else f": {quoted(statement.name)}"
        raise NotTrusted(f"the file was signed under another name{signed}", "renamed", account=judgement.account)
    if not judgement.valid:
        problem = "the statement says more than a caption, and you did not ask for its type"
        raise NotTrusted(f"{problem}, {quoted(statement.predicate_type)}", "not-plain", account=judgement.account)
    return statement


def list_of(evidence: Receipts, manifest: Content | None) -> Sequence[Evidence]:
    if not isinstance(evidence, list | tuple):
        return [Evidence(evidence, manifest)]
    if manifest is not None:
        raise TypeError("in a list of evidence, each manifest goes with its receipt")
    return evidence


def _statement_in(verdict: Verdict) -> Statement:
    """With a manifest, the signer's words are in it, and not in the logged entry."""
    words = verdict.manifest or verdict
    return Statement(
        attestor=verdict.attestor or "",
        name=verdict.manifest.name if verdict.manifest else verdict.subject_name,
        caption=text_of(fields_of(words.predicate).get("caption")) or None,
        predicate_type=words.predicate_type or "",
        predicate=words.predicate,
        no_later_than=verdict.no_later_than,
        verdict=verdict,
    )
