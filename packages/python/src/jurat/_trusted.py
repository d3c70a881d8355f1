"""One yes or no for programs, as `jurat verify --strict` gives it."""

import datetime
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Literal

from ._anchor import Anchor
from ._content import Content
from ._identity import Federation, Pins
from ._json import Predicate, fields_of, text_of
from ._outcome import Doubt, Outcome
from ._verdict import Verdict, judged
from ._verify import Evidence, Question

MAX_QUOTED_CHARACTERS = 200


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


class NotTrusted(Exception):
    """The reason why `trusted` refuses a file.

    `kind` is `outcome` unless the outcome is `trusted`. Then the file is `renamed`, and may be an old release in the
    place of a new one; or the statement is `not-plain`, and may say that the file is false.
    """

    def __init__(
        self,
        message: str,
        kind: Literal["outcome", "renamed", "not-plain"] = "outcome",
        outcome: Outcome = "trusted",
        doubt: Doubt | None = None,
    ) -> None:
        super().__init__(message)
        self.kind = kind
        self.outcome = outcome
        self.doubt = doubt


def trusted(
    file: Content,
    evidence: Content | list[Evidence] | tuple[Evidence, ...],
    anchor: Content | Anchor,
    *,
    attestors: Sequence[str] | None = None,
    federations: Sequence[str | Federation] | None = None,
    type: str | None = None,
    network: str | None = None,
    name: str | None = None,
    manifest: Content | None = None,
    node: str | None = None,
    now: datetime.datetime | None = None,
) -> Statement:
    """Returns the standing statement by which a pinned key vouches for a file or folder, or raises `NotTrusted`.

    Given the same evidence, it says yes exactly when `jurat verify --strict` does; for a folder, give it the newest
    manifest. The statement may be another than the receipt's.
    `evidence` is one receipt, or a list, which may be empty if there is a `node`. See `verify` for the options.
    """
    question = Question(file, name, Pins(attestors, federations), type)
    conclusion = question.inquire(_list_of(evidence, manifest), anchor, network, node).conclude(now)
    judgement = conclusion.judgement
    if judgement.outcome != "trusted":
        message = f"{judgement.outcome}: {judgement.outcome_reason}"
        raise NotTrusted(message, "outcome", judgement.outcome, judgement.doubt)

    standing = [judged(claim.verdict, judgement) for claim in conclusion.standing]
    best = min(standing, key=lambda verdict: (verdict.renamed, not verdict.plain))
    statement = _statement_in(best)
    if best.renamed:
        raise NotTrusted(f"the file was signed under another name: {_quoted(statement.name)}", "renamed")
    if not best.plain and type is None:
        problem = "the statement says more than a caption, and you did not ask for its type"
        raise NotTrusted(f"{problem}, {_quoted(statement.predicate_type)}", "not-plain")
    return statement


def _list_of(evidence: Content | list[Evidence] | tuple[Evidence, ...], manifest: Content | None) -> Sequence[Evidence]:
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


def _quoted(text: str | None) -> str:
    """An error's message may be printed, so it has no control characters."""
    return "".join(each if each.isprintable() else " " for each in (text or "")[:MAX_QUOTED_CHARACTERS])
