"""Attesting, withdrawing and finding at a node, whose answers are checked against the caller's anchor."""

import datetime
import glob
import json
import os
import secrets
import warnings
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from types import EllipsisType
from typing import Literal

from ._anchor import Anchor, read_anchor, requiring, update_anchor
from ._claim import Checker, Genuine, failed
from ._content import Content, Digest, digest, name_of, read
from ._identity import Federation, Pins, fingerprint
from ._inquiry import Inquiry
from ._json import fields_of
from ._key import Key
from ._lookup import Listing, Lookup, Search, receipt_in
from ._manifest import MANIFEST_TYPE, MAX_MANIFEST_BYTES, parse_manifest
from ._nature import PLAIN_TYPE
from ._photo import Photo, Rendition, Subject, describe_photo, digests_of_photo, subject_of, subjects_in
from ._proof import Proven
from ._receipt import MAX_RECEIPT_BYTES, read_receipt
from ._redaction import Redacted
from ._secrets import contains_secret
from ._source import Source, unusable
from ._stamp import submit_and_pay
from ._statement import STATEMENT_TYPE, parse_attestation, signed_message, withdrawal_subject, write_envelope
from ._text import Failure
from ._verdict import Judgement, Verdict, judged
from ._verify import Evidence, Question, judge
from ._withdrawal import WITHDRAWAL_TYPE, may_withdraw

PAYLOAD_TYPE = "application/vnd.in-toto+json"
SALT_BYTES = 32

Status = Literal["stands", "withdrawn", "corrected", "unknown"]
STATUS_WARNINGS: dict[Status, str] = {
    "withdrawn": "was withdrawn, which is final; to vouch for the file again, give it another caption",
    "corrected": "was logged before, and you gave the file another caption since; to go back, use other words",
    "unknown": "is logged, but the node doesn't prove that it was neither withdrawn nor corrected",
}


@dataclass(frozen=True)
class Attested:
    """A receipt, for `save_receipt`, and the verdict on it. It is true only if the verdict is."""

    receipt: bytes
    verdict: Verdict
    status: Status | None = None
    """Set by `attest`: what has become of the statement. The log answers a repeated one with its first receipt."""
    manifest: bytes | None = field(default=None, repr=False)
    """Set if the statement is private. Keep it: the log can't restore it, and the receipt is useless without it."""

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
    caption: str | None = None,
    finding: str | None = None,
    private: bool = False,
    photo: Photo | None = None,
    renditions: Sequence[Rendition] = (),
) -> Attested:
    """Signs a statement and has it logged.

    - The file's `name` is public for ever. It is by default that in its path; `None` leaves it out.
    - `caption` has your words about the file, and a `finding` disputes it.
    - `private` logs only the digest of a salted manifest, which has the file's digest and name, and your words.
    - `photo` lets readers find the file from a copy, and up to 16 `renditions` share its receipt and its fate. Without
      these, a caption keeps the hash and renditions of the key's standing photo statement about the file.

    Raises `Failure` if the statement has a secret key in it, if it would publish a path that has a private manifest, or
    unless the node gives a valid receipt. Trying again is harmless, but with `private` it makes a new entry. Warns
    unless the result's `status` is `stands`.
    """
    checker = Checker(read_anchor(anchor), Pins([key.vkey]))
    words = _predicate_of(predicate or {}, caption, finding)
    if renditions and not photo:
        raise ValueError("renditions need a photo")
    if photo and private:
        raise ValueError("a photo's hash reveals its outlines, so it can't be private")
    if photo and "finding" in words:
        raise ValueError("a finding needs no photo: it reaches all sizes")

    sha256 = digest(file)
    has_names = name is not None
    name = name_of(file) if isinstance(name, EllipsisType) else name
    if private:
        salted = subject_of(sha256, name) | {"annotations": {"salt": secrets.token_hex(SALT_BYTES)}}
        manifest = _write_statement([salted], type, words)
        # A manifest that readers would refuse is not logged.
        parse_manifest(manifest)
        if "finding" in words:
            warnings.warn("the finding is private, so no reader will find it without its manifest", stacklevel=2)
        subject = digest(manifest)
        logged = _submit(sign(subject, None, key, MANIFEST_TYPE, {}), subject, Source(node), checker)
        # The salt makes the statement a new one.
        return replace(logged, manifest=manifest, status="stands")

    for content in (file, *(rendition.file for rendition in renditions)):
        _refuse_private(content)
    subjects = [subject_of(sha256, name)]
    if photo:
        subjects = describe_photo(subjects[0], photo, renditions, has_names)
    elif type == PLAIN_TYPE and words.keys() == {"caption"}:
        subjects = _latest_photo(sha256, key, node, checker.anchor) or subjects

    logged = _submit(_sign_subjects(subjects, key, type, words), sha256, Source(node), checker)
    status = _status_of(logged, sha256, key, node, requiring(checker.anchor, None))
    if status != "stands":
        warnings.warn(f"the statement in entry {logged.verdict.index} {STATUS_WARNINGS[status]}", stacklevel=2)
    return replace(logged, status=status)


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


def withdraw_all(
    file: Content, reason: str, key: Key, node: str, anchor: Content | Anchor, *, keep: Content | None = None
) -> list[Attested]:
    """Withdraws each plain statement by this key that the log lists about a file, but not that of the receipt `keep`.

    For a photo, that includes those about its other sizes. Returns the new withdrawals. Raises `Failure` if there never
    was such a statement, or if the node doesn't prove its list.
    """
    checker = Checker(read_anchor(anchor), Pins([key.vkey]))
    spared = None if keep is None else _id_of(read(keep, MAX_RECEIPT_BYTES))
    sha256 = digest(file)
    first = _OwnStatements(sha256, key, node, checker.anchor)
    sizes = {size for claim in first.standing for size in digests_of_photo(claim.attestation)} - {sha256}
    others = [_OwnStatements(size, key, node, checker.anchor) for size in sorted(sizes)]

    # The photo's statements go last. After a failure, they lead the next attempt to its other sizes.
    direct = [claim.id for claim in first.standing]
    linked = [claim.id for other in others for claim in other.standing if claim.id not in direct]
    withdrawals = [
        _submit(sign(id, None, key, WITHDRAWAL_TYPE, {"reason": reason}), id, Source(node), checker)
        for id in dict.fromkeys(linked + direct)
        if id != spared
    ]

    for answer in (each.answer for each in (first, *others)):
        if not isinstance(answer, Listing) or not answer.is_complete:
            cause = answer if isinstance(answer, Failure) else "the node doesn't list them all"
            raise unusable(f"statements about the file may still stand: {cause}; try again, or ask another node")
    if not first.all:
        advice = "withdraw a finding or a private statement by its receipt"
        raise Failure("subject", f"the log has no plain statement by this key about the file; {advice}")
    return withdrawals


class _OwnStatements:
    """A key's plain statements about a digest, the oldest first."""

    def __init__(self, sha256: str, key: Key, node: str, anchor: Anchor) -> None:
        inquiry = Question(Digest(sha256), None, Pins([key.vkey]), None).inquire(
            [], requiring(anchor, None), None, node
        )
        claims = [claim for claim in inquiry.conclude().claims if isinstance(claim, Genuine)]
        own = [claim for claim in claims if claim.verdict.plain and claim.verdict.fingerprint == fingerprint(key.vkey)]

        self.all = sorted(own, key=lambda claim: claim.index)
        self.standing = [claim for claim in self.all if claim.verdict.failed != "withdrawn"]
        self.answer = inquiry.answer


def _latest_photo(sha256: str, key: Key, node: str, anchor: Anchor) -> list[Subject]:
    """The subjects of a key's latest standing photo statement about a file, for a new caption."""
    # Another log must not learn the digest.
    _check_log(Source(node), anchor)
    own = _OwnStatements(sha256, key, node, anchor)
    photos = [claim.attestation for claim in own.standing if digests_of_photo(claim.attestation)]
    if not photos and isinstance(own.answer, Listing) and own.answer.search.proof and not own.answer.is_complete:
        warnings.warn("the node's list has gaps, so the caption may miss a photo's other sizes", stacklevel=3)
    return subjects_in(photos[-1]) if photos else []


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

    # A finding about another size of a photo counts for the outcome, but is not in this file's list.
    genuine = [claim for claim in conclusion.claims if isinstance(claim, Genuine)]
    shown = [claim for claim in genuine if sha256 in dict(claim.attestation.statement.subjects)][:limit]
    shown.sort(key=lambda claim: claim.index)
    attestations = tuple(Attested(claim.receipt, judged(claim.demanded, judgement)) for claim in shown)
    found = Found(sha256=sha256, attestations=attestations, **vars(judgement))

    answer = inquiry.answer
    if not isinstance(answer, Listing):
        refusal = (failed(answer) if answer else inquiry.at_hand[0]).verdict
        return replace(found, checked=False, failed=refusal.failed, reason=refusal.reason)

    search = answer.search
    proven = {each.name: getattr(search.proven, each.name) for each in fields(Proven) if each.name != "as_of"}
    complete = answer.is_complete and len(shown) + len(answer.redacted) == search.proven.entries
    return replace(found, **proven, proof=search.proof, complete=complete, redacted=tuple(answer.redacted))


def sign(sha256: str, name: str | None, key: Key, predicate_type: str, predicate: Mapping[str, object]) -> bytes:
    return _sign_subjects([subject_of(sha256, name)], key, predicate_type, predicate)


def _sign_subjects(subjects: list[Subject], key: Key, predicate_type: str, predicate: Mapping[str, object]) -> bytes:
    payload = _write_statement(subjects, predicate_type, {"attestor": key.vkey, **predicate})
    envelope = write_envelope(key.vkey, key.sign(signed_message(PAYLOAD_TYPE, payload)), PAYLOAD_TYPE, payload)
    # A statement that the log would refuse is not sent.
    parse_attestation(envelope)
    return envelope


def _write_statement(subjects: list[Subject], predicate_type: str, predicate: Mapping[str, object]) -> bytes:
    statement = {"_type": STATEMENT_TYPE, "subject": subjects, "predicateType": predicate_type, "predicate": predicate}
    text = json.dumps(statement, separators=(",", ":"), ensure_ascii=False)
    if contains_secret(text):
        raise Failure("attestation", "the statement has a secret key or token in it, so it was not sent")
    return text.encode()


def _predicate_of(predicate: Mapping[str, object], caption: str | None, finding: str | None) -> dict[str, object]:
    # A form sends an empty caption if there is none. But leaving out an empty finding would endorse the file.
    if finding == "":
        raise ValueError("the finding is empty")

    whole = dict(predicate)
    for name, text in (("caption", caption), ("finding", finding)):
        if text is None or text == "":
            continue
        if not isinstance(text, str):
            raise TypeError(f"a {name} is a string")
        if name in predicate:
            raise TypeError(f"the predicate has a {name} too; give only one")
        whole[name] = text
    return whole


def _refuse_private(file: Content) -> None:
    """Only a path shows that a file was attested privately: by a manifest that is named after it."""
    if not isinstance(file, str | os.PathLike):
        return
    base = glob.escape(os.fspath(file))
    for path in (*glob.glob(f"{base}.jurat.json"), *glob.glob(f"{base}.{'[0-9a-f]' * 8}.jurat.json")):
        try:
            is_private = parse_manifest(read(path, MAX_MANIFEST_BYTES))[0].private
        except (Failure, OSError):
            # Only its author may read a private manifest.
            is_private = True
        if is_private:
            advice = "to publish it, give its content in place of its path"
            raise Failure("manifest", f"the file may be private, as {path} shows, so nothing was sent; {advice}")


def _id_of(receipt: bytes) -> str:
    return withdrawal_subject(parse_attestation(read_receipt(receipt).extra))


def _status_of(logged: Attested, sha256: str, key: Key, node: str, anchor: Anchor) -> Status:
    """The log answers a repeated statement with its first receipt, whatever has happened since."""
    try:
        # Two proofs settle the usual case, a file's first statement.
        lookup = Lookup(Source(node), anchor)
        if Search(lookup, _id_of(logged.receipt)).proven.entries == 0 and Search(lookup, sha256).proven.entries == 1:
            return "stands"
    except Failure:
        return "unknown"

    verdict = logged.verdict
    ruling = judge(Digest(sha256), [Evidence(logged.receipt)], lookup.anchor, attestors=[key.vkey], node=node)
    own = next((each for each in ruling.verdicts if each.index == verdict.index), None)
    if own is not None and own.failed == "withdrawn":
        return "withdrawn"

    captions = (each for each in ruling.verdicts if each.valid and each.pinned and each.plain and _caption_of(each))
    latest = max((verdict, *captions), key=lambda each: each.index or 0)
    if verdict.plain and _caption_of(latest) != _caption_of(verdict):
        return "corrected"
    return "stands" if own is not None and own.valid and ruling.doubt != "incomplete" else "unknown"


def _caption_of(verdict: Verdict) -> object:
    return fields_of(verdict.predicate).get("caption")


def _check_log(source: Source, anchor: Anchor) -> None:
    """Refuses another log than the anchor's, where a statement would be public for ever and its receipt worthless."""
    refusal = "the node has another log, so nothing was sent"
    if anchor.network and (history := source.file("api/v1/council")):
        try:
            update_anchor(anchor, history)
        except Failure as failure:
            raise Failure("log-signature", f"{refusal}: {failure}") from None
    # An empty log may have no checkpoint.
    elif checkpoint := source.file("checkpoint"):
        origin = checkpoint.partition(b"\n")[0]
        if not any(log.name.encode() == origin for log in anchor._policy.logs):
            raise Failure("log-signature", f"{refusal}: the anchor doesn't list its origin")


def _submit(envelope: bytes, sha256: str, source: Source, checker: Checker) -> Attested:
    # A fresh receipt has no outside witnesses.
    checker = replace(checker, anchor=requiring(checker.anchor, None))
    _check_log(source, checker.anchor)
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
