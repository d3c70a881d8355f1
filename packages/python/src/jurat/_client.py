"""Attesting, withdrawing and finding at a node, whose answers are checked against the caller's anchor."""

import datetime
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields, replace
from types import EllipsisType

from ._anchor import Anchor, read_anchor
from ._claim import Checker, Genuine, failed
from ._content import SECRET, Content, digest, name_of, read
from ._identity import Federation, Pins
from ._inquiry import Inquiry
from ._json import without_nulls
from ._key import Key
from ._lookup import Listing, Lookup, receipt_in
from ._nature import PLAIN_TYPE
from ._proof import Proven
from ._receipt import MAX_RECEIPT_BYTES, read_receipt
from ._redaction import Redacted
from ._source import Source
from ._stamp import submit_and_pay
from ._statement import STATEMENT_TYPE, parse_attestation, signed_message, withdrawal_subject, write_envelope
from ._text import Failure
from ._verdict import Judgement, Verdict, judged
from ._verify import Question
from ._withdrawal import WITHDRAWAL_TYPE, may_withdraw

PAYLOAD_TYPE = "application/vnd.in-toto+json"


@dataclass(frozen=True)
class Attested:
    """A receipt, to be saved as NAME.jurat, and the verdict on it. It is true only if the verdict is."""

    receipt: bytes
    verdict: Verdict

    def __bool__(self) -> bool:
        return self.verdict.valid


@dataclass(frozen=True, kw_only=True)
class Found(Proven, Judgement):
    """A file's attestations. It is true only if one of them is valid; `outcome` is the answer about the file."""

    proof: bytes | None = None
    """The proof, for `verify_proof` or `jurat verify --proof`. A published log gives none."""
    complete: bool = False
    """Whether `attestations` is proven to have all that the council has not erased."""
    attestations: tuple[Attested, ...] = ()
    """The oldest first. If `limit` cuts the list, strangers are left out before pinned keys."""
    redacted: tuple[Redacted, ...] = ()
    """The erased and withheld statements. Show them beside the others."""

    def __bool__(self) -> bool:
        return any(self.attestations)


def attest(
    file: Content,
    key: Key,
    node: str,
    anchor: Content | Anchor,
    *,
    name: str | EllipsisType | None = ...,
    type: str = PLAIN_TYPE,
    predicate: Mapping[str, object] | None = None,
) -> Attested:
    """Signs a statement and has it logged.

    The file's `name` is public for ever. It is by default that in its path; `None` leaves it out.
    Raises `Failure` unless the node gives a valid receipt. Trying again is harmless.
    """
    trusted = read_anchor(anchor)
    sha256 = digest(file)
    envelope = sign(sha256, name_of(file) if isinstance(name, EllipsisType) else name, key, type, predicate or {})
    return _submit(envelope, sha256, Source(node), Checker(trusted, Pins([key.vkey])))


def withdraw(receipt: Content, reason: str, key: Key, node: str, anchor: Content | Anchor) -> Attested:
    """Withdraws the statement in a receipt for good, with the key of its signer or of an admin of their federation."""
    lookup = Lookup(Source(node), read_anchor(anchor))
    trusted = lookup.anchor
    data = read(receipt, MAX_RECEIPT_BYTES)
    attestation = parse_attestation(read_receipt(data).extra)
    if attestation.statement.predicate_type == WITHDRAWAL_TYPE:
        raise Failure("type", "a withdrawal is final")
    _accept(data, attestation.statement.subjects[0][0] or "", Checker(trusted))

    subject = withdrawal_subject(attestation)
    envelope = sign(subject, None, key, WITHDRAWAL_TYPE, {"reason": reason})
    signer = attestation.attestor.key
    if not may_withdraw(lookup.standing, parse_attestation(envelope).attestor.key, signer, lookup.standing(signer)):
        raise Failure("attestor", "only the signer, or an admin of the signer's federation, can withdraw a statement")
    return _submit(envelope, subject, lookup.source, Checker(trusted, Pins([key.vkey])))


def find(
    file: Content,
    log: str,
    anchor: Content | Anchor,
    *,
    attestors: Sequence[str] | None = None,
    federations: Sequence[str | Federation] | None = None,
    type: str | None = None,
    limit: int = 100,
    now: datetime.datetime | None = None,
) -> Found:
    """Finds a file's attestations at a node or in a published log. It judges up to 10 000, and returns `limit`."""
    question = Question(file, None, Pins(attestors, federations), type)
    sha256 = question.sha256()
    inquiry = question.inquire([], anchor, None, log, limit=limit)
    conclusion = inquiry.conclude(now)
    judgement = conclusion.judgement

    shown = [claim for claim in conclusion.claims if isinstance(claim, Genuine)][:limit]
    shown.sort(key=lambda claim: claim.index)
    attestations = tuple(Attested(claim.receipt, judged(claim.demanded, judgement)) for claim in shown)
    found = Found(sha256=sha256, attestations=attestations, **vars(judgement))

    answer = inquiry.answer
    if not isinstance(answer, Listing):
        refusal = (failed(answer) if answer else inquiry.at_hand[0]).verdict
        return replace(found, checked=False, failed=refusal.failed, reason=refusal.reason)

    search = answer.search
    proven = {field.name: getattr(search.proven, field.name) for field in fields(Proven) if field.name != "as_of"}
    complete = answer.is_complete and len(shown) + len(answer.redacted) == search.proven.entries
    return replace(found, **proven, proof=search.proof, complete=complete, redacted=tuple(answer.redacted))


def sign(sha256: str, name: str | None, key: Key, predicate_type: str, predicate: Mapping[str, object]) -> bytes:
    statement = {
        "_type": STATEMENT_TYPE,
        "subject": [without_nulls({"name": name, "digest": {"sha256": sha256}})],
        "predicateType": predicate_type,
        "predicate": {"attestor": key.vkey, **predicate},
    }
    text = json.dumps(statement, separators=(",", ":"), ensure_ascii=False)
    if SECRET.search(text):
        raise Failure("attestation", "the statement has a secret key in it, and the log is public")

    payload = text.encode()
    envelope = write_envelope(key.vkey, key.sign(signed_message(PAYLOAD_TYPE, payload)), PAYLOAD_TYPE, payload)
    # A statement that the log would refuse is not sent.
    parse_attestation(envelope)
    return envelope


def _submit(envelope: bytes, sha256: str, source: Source, checker: Checker) -> Attested:
    receipt = receipt_in(submit_and_pay(source, envelope), envelope)
    try:
        return _accept(receipt, sha256, checker)
    except Failure as failure:
        if failure.check != "epoch":
            raise
    return _accept(receipt, sha256, replace(checker, anchor=Lookup(source, checker.anchor).anchor))


def _accept(receipt: bytes, sha256: str, checker: Checker) -> Attested:
    claim = checker.file(lambda: sha256, None, receipt)
    verdict = judged(claim.demanded, Inquiry([claim], checker.pins, None).conclude().judgement)
    if verdict.failed:
        raise Failure(verdict.failed, f"the receipt can't be accepted: {verdict.reason}")
    return Attested(receipt, verdict)
