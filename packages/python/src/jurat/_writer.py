"""Signing a statement and having it logged. The receipt is checked against the caller's anchor."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal

from ._account import Said
from ._claim import Checker
from ._correction import Notice
from ._frozen import replace
from ._inquiry import Inquiry
from ._key import Key
from ._photo import Subject, subject_of
from ._receipt import read_receipt
from ._secrets import contains_secret
from ._statement import (
    JSON,
    STATEMENT_TYPE,
    leaf_hash,
    parse_attestation,
    signed_message,
    withdrawal_subject,
    write_envelope,
)
from ._submission import Submission, submit
from ._text import Failure
from ._verdict import Verdict, judged
from ._vkey import parse_vkey
from ._writer_nodes import WriterNodes

PAYLOAD_TYPE = "application/vnd.in-toto+json"

Status = Literal["stands", "withdrawn", "corrected", "unknown"]


@dataclass(frozen=True)
class Attested:
    """A receipt, for `save_receipt`, and the verdict on it. It is true if no check of the receipt has failed."""

    receipt: bytes
    verdict: Verdict
    status: Status | None = None
    """Set by `attest`: what has become of a file's statement. The log answers a repeated one with its first receipt."""
    manifest: bytes | None = field(default=None, repr=False)
    """Set if the statement is private. Keep it: the log can't restore it, and the receipt is useless without it."""
    notices: tuple[Notice, ...] = ()
    """Set by `attest`: what the writer should know."""
    still_standing: tuple[Said, ...] | None = None
    """Set for a withdrawal: the statements by your federation's other keys that still vouch for the file or its sizes.

    Their signers or an admin can withdraw them. It stays `None` if the node doesn't prove them.
    """
    record: bytes | None = field(default=None, repr=False)
    """Set for an event: its line of JSON, which is the file that the receipt is about."""

    def __bool__(self) -> bool:
        return not self.verdict.failed


def sign(sha256: str, name: str | None, key: Key, predicate_type: str, predicate: Mapping[str, object]) -> Submission:
    return sign_statement(payload_of([subject_of(sha256, name)], key, predicate_type, predicate), key)


def sign_statement(payload: bytes, key: Key) -> Submission:
    submission = sign_payload(payload, key)
    # A statement that the log would refuse is not sent.
    submission.id = withdrawal_subject(parse_attestation(submission.envelope))
    return submission


def sign_payload(payload: bytes, key: Key) -> Submission:
    signature = key.sign(signed_message(PAYLOAD_TYPE, payload))
    attestor = parse_vkey(key.vkey)
    assert attestor
    leaf = leaf_hash(attestor, signature, PAYLOAD_TYPE, payload)
    return Submission(write_envelope(key.vkey, signature, PAYLOAD_TYPE, payload), leaf)


def payload_of(subjects: list[Subject], key: Key, predicate_type: str, predicate: Mapping[str, object]) -> bytes:
    return write_statement(subjects, predicate_type, {"attestor": key.vkey, **predicate})


def write_statement(subjects: list[Subject], predicate_type: str, predicate: Mapping[str, object]) -> bytes:
    statement = {"_type": STATEMENT_TYPE, "subject": subjects, "predicateType": predicate_type, "predicate": predicate}
    text = JSON.encode(statement)
    if contains_secret(text):
        raise Failure("attestation", "the statement has a secret key or token in it, so it was not sent")
    return text.encode()


def id_of(receipt: bytes) -> str:
    return withdrawal_subject(parse_attestation(read_receipt(receipt).extra))


def log_all(signed: Mapping[str, Submission], nodes: WriterNodes, checker: Checker) -> list[Attested]:
    """Submits statements by their subjects in one request, and raises the first failure."""
    submit(list(signed.values()), nodes)
    current = replace(checker, anchor=nodes.anchor)
    return [accept(each.confirmed().receipt, sha256, current) for sha256, each in signed.items()]


def accept(receipt: bytes, sha256: str, checker: Checker) -> Attested:
    claim = checker.file(lambda: sha256, None, receipt)
    verdict = judged(claim.demanded, Inquiry([claim], checker.pins, None).conclude().judgement)
    if verdict.failed:
        raise Failure(verdict.failed, f"the receipt can't be accepted: {verdict.reason}")
    return Attested(receipt, verdict)
