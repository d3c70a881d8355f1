"""Attesting, withdrawing and finding at a node, whose answers are checked against the caller's anchor."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, fields
from types import EllipsisType

from ._anchor import Anchor, read_anchor
from ._content import SECRET, Content, digest, name_of, read
from ._identity import Federation
from ._json import without_nulls
from ._key import Key
from ._lookup import Entry, Search, receipt_in
from ._proof import Proven
from ._receipt import MAX_RECEIPT_BYTES, read_receipt
from ._redaction import Redacted
from ._source import Source
from ._stamp import submit_and_pay
from ._statement import STATEMENT_TYPE, parse_attestation, signed_message, write_envelope
from ._text import Failure
from ._verdict import Verdict
from ._verify import Demands
from ._withdrawal import WITHDRAWAL_TYPE, may_withdraw, standing_of, withdrawal_subject

PAYLOAD_TYPE = "application/vnd.in-toto+json"
# The results that a genuine receipt can have. With a damaged one, a node would hide a statement.
GENUINE = (None, "attestor", "type", "withdrawn", "withdrawal")


@dataclass(frozen=True)
class Attested:
    """A receipt, to be saved as NAME.jurat, and the verdict on it. It is true only if the verdict is."""

    receipt: bytes
    verdict: Verdict

    def __bool__(self) -> bool:
        return self.verdict.valid


@dataclass(frozen=True, kw_only=True)
class Found(Proven):
    """A file's attestations. It is true only if one of them is valid."""

    proof: bytes | None = None
    """The proof, for `verify_proof` or `jurat verify --proof`. A published log gives none."""
    complete: bool = False
    """Whether `attestations` is proven to have all that the council has not erased."""
    attestations: tuple[Attested, ...] = ()
    """The oldest first."""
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
    type: str = "urn:jurat:attestation:v1",
    predicate: Mapping[str, object] | None = None,
) -> Attested:
    """Signs a statement and has it logged.

    The file's `name` is public for ever. It is by default that in its path; `None` leaves it out.
    Raises `Failure` unless the node gives a valid receipt. Trying again is harmless.
    """
    trusted = read_anchor(anchor)
    sha256 = digest(file)
    envelope = sign(sha256, name_of(file) if isinstance(name, EllipsisType) else name, key, type, predicate or {})
    return _submit(envelope, sha256, Source(node), Demands(trusted, [key.vkey]))


def withdraw(receipt: Content, reason: str, key: Key, node: str, anchor: Content | Anchor) -> Attested:
    """Withdraws the statement in a receipt for good, with the key of its signer or of an admin of their federation."""
    trusted = read_anchor(anchor)
    data = read(receipt, MAX_RECEIPT_BYTES)
    attestation = parse_attestation(read_receipt(data).extra)
    if attestation.statement.predicate_type == WITHDRAWAL_TYPE:
        raise Failure("type", "a withdrawal is final")
    _accept(data, attestation.statement.subjects[0][0] or "", Demands(trusted))

    subject = withdrawal_subject(attestation)
    envelope = sign(subject, None, key, WITHDRAWAL_TYPE, {"reason": reason})
    source = Source(node)
    signer = attestation.attestor.key
    if not may_withdraw(source, parse_attestation(envelope).attestor.key, signer, standing_of(source, signer)):
        raise Failure("attestor", "only the signer, or an admin of the signer's federation, can withdraw a statement")
    return _submit(envelope, subject, source, Demands(trusted, [key.vkey]))


def find(
    file: Content,
    log: str,
    anchor: Content | Anchor,
    *,
    attestors: Sequence[str] | None = None,
    federations: Sequence[Federation] | None = None,
    type: str | None = None,
    limit: int = 100,
) -> Found:
    """Finds a file's attestations at a node or in a published log, and checks each as `verify` does with a node."""
    sha256 = digest(file)
    try:
        demands = Demands(read_anchor(anchor), attestors, federations, type, log)
        search = Search(Source(log), demands.anchor, sha256)
        entries = search.entries(limit)
        receipts = [search.receipt(entry) for entry in entries if isinstance(entry, Entry)]
    except Failure as failure:
        return Found(sha256=sha256, checked=False, failed=failure.check, reason=str(failure))

    found = tuple(Attested(receipt, demands.judge(lambda: sha256, name_of(file), receipt)) for receipt in receipts)
    proven = {field.name: getattr(search.proven, field.name) for field in fields(Proven)}
    complete = search.are_all(entries) and all(each.verdict.failed in GENUINE for each in found)
    redacted = tuple(entry for entry in entries if isinstance(entry, Redacted))
    return Found(**proven, proof=search.proof, complete=complete, attestations=found, redacted=redacted)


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


def _submit(envelope: bytes, sha256: str, source: Source, demands: Demands) -> Attested:
    return _accept(receipt_in(submit_and_pay(source, envelope), envelope), sha256, demands)


def _accept(receipt: bytes, sha256: str, demands: Demands) -> Attested:
    verdict = demands.judge(lambda: sha256, None, receipt)
    if verdict.failed:
        raise Failure(verdict.failed, f"the receipt can't be accepted: {verdict.reason}")
    return Attested(receipt, verdict)
