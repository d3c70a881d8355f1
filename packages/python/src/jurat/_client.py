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

from ._account import Said
from ._anchor import Anchor, read_anchor, requiring
from ._claim import Checker, Genuine, failed
from ._content import Content, digest, name_of, read
from ._correction import (
    Notice,
    inherit,
    is_known_caption,
    not_checked,
    not_enrolled,
    pasts_of,
    refuse_unseen,
    retraction_in,
    unreached,
)
from ._desk import Desk, Past
from ._family import Family
from ._file_name import digest_of, is_renamed
from ._identity import Federation, Pins
from ._inquiry import Inquiry
from ._key import Key
from ._known import Known
from ._lookup import Listing, Lookup, receipt_in
from ._manifest import MANIFEST_TYPE, MAX_MANIFEST_BYTES, parse_manifest
from ._nature import PLAIN_TYPE
from ._nodes import Nodes, Urls
from ._photo import Photo, Rendition, Subject, describe_photo, subject_of
from ._proof import Proven, is_stale_absence
from ._receipt import MAX_RECEIPT_BYTES, read_receipt
from ._redaction import Redacted
from ._retraction import other_photos_in, retraction_of
from ._revision import Draft, Reviser, pasts_of_originals, without_other_photos, without_withdrawn_corrections
from ._secrets import contains_secret
from ._source import unusable
from ._stamp import submit_and_pay
from ._statement import STATEMENT_TYPE, parse_attestation, signed_message, withdrawal_subject, write_envelope
from ._text import Failure, quoted
from ._undecided import lasting_doubt, refuse_undecided, undecided_against
from ._verdict import Judgement, Verdict, judged
from ._verify import Question
from ._withdrawal import WITHDRAWAL_TYPE, may_withdraw
from ._writer_nodes import WriterNodes

PAYLOAD_TYPE = "application/vnd.in-toto+json"
SALT_BYTES = 32

Status = Literal["stands", "withdrawn", "corrected", "unknown"]
STATUS_WARNINGS: dict[Status, str] = {
    "withdrawn": "was withdrawn, which is final; to vouch for the file again, give it another caption",
    "corrected": (
        "was logged before, and the file got another caption since; to go back, withdraw that one or use other words"
    ),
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
    notices: tuple[Notice, ...] = ()
    """Set by `attest`: what the writer should know."""
    still_standing: tuple[Said, ...] | None = None
    """Set for a withdrawal: the statements by your federation's other keys that still vouch for the file or its sizes.

    Their signers or an admin can withdraw them. It stays `None` if the node doesn't prove them.
    """

    def __bool__(self) -> bool:
        return not self.verdict.failed


@dataclass(frozen=True, kw_only=True)
class Found(Proven, Judgement):
    """A file's attestations. It is true only if one of them is valid; `outcome` is the answer about the file."""

    proof: bytes | None = None
    """The proof, for `verify_proof` or `jurat verify --proof`. A published copy gives none."""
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
    node: Urls,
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
    routine: bool = False,
) -> Attested:
    """Signs a statement and has it logged.

    - The file's `name` is public for ever. It is by default that in its path; `None` leaves it out.
    - `caption` has your words about the file, and a `finding` disputes it.
    - `private` logs only the digest of a salted manifest, which has the file's digest and name, and your words.
    - `photo` lets readers find the file from a copy, and up to 16 `renditions` share its receipt and its fate. Without
      these, a caption inherits the hash, sizes and addresses that you or your colleagues gave the photo. With a
      `finding`, readers find the finding from a copy, and the statement vouches for nothing.
    - `routine` is for a run over many files. If all statements about the file by you and your colleagues were
      withdrawn, or if one is erased or withheld, it logs nothing and raises a `Failure` whose `check` is `withdrawn`.
      If a look-up fails, `check` is `registry`: try again. Findings and private statements are never skipped. A
      replaced or withdrawn caption never becomes current again, a colleague's correction is never replaced, and new
      sizes get the current caption. If a stolen key's statement may be such a correction, the file is skipped too.

    Raises `Failure` if the statement has a secret key in it, if it would publish a path that has a private manifest, or
    unless the node gives a valid receipt. Trying again is harmless, but with `private` it makes a new entry. Warns
    unless the result's `status` is `stands`, and of each of its `notices`.
    """
    checker = Checker(read_anchor(anchor), Pins([key.vkey]))
    words = _predicate_of(predicate or {}, caption, finding)
    if renditions and not photo:
        raise ValueError("renditions need a photo")
    if photo and private:
        raise ValueError("a photo's hash reveals its outlines, so it can't be private")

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
        logged = _submit(
            sign(subject, None, key, MANIFEST_TYPE, {}), subject, WriterNodes(node, checker.anchor), checker
        )
        # The salt makes the statement a new one.
        return replace(logged, manifest=manifest, status="stands")

    for content in (file, *(rendition.file for rendition in renditions)):
        _refuse_private(content)
    subjects = [subject_of(sha256, name)]
    if photo:
        subjects = describe_photo(subjects[0], photo, renditions, has_names)
    # Not even the digest is sent for a statement that has a secret in it.
    _write_statement(subjects, type, words)
    nodes = WriterNodes(node, checker.anchor, is_routine=routine)
    desk = Desk(key.vkey, nodes)
    vouches = "finding" not in words and type not in (MANIFEST_TYPE, WITHDRAWAL_TYPE)
    past = desk.past_of(sha256) if vouches else Past()

    notices: list[Notice] = []
    if type == PLAIN_TYPE and words.keys() == {"caption"}:
        notices += not_enrolled(past)
        if photo:
            notices += unreached(subjects, past, desk)
        else:
            subjects, of_sizes = inherit(subjects[0], past, desk)
            notices += of_sizes
        # A routine run corrects nothing with such a caption, so no size misses a correction.
        if routine and is_known_caption(words["caption"], past):
            notices = [notice for notice in notices if notice.kind != "sizes-left-out"]

    known = {sha256: past}
    of_files = without_other_photos(subjects, pasts_of(subjects, known, desk)) if vouches else []
    of_originals = pasts_of_originals(of_files, known, desk) if "caption" in words else []
    undecided: list[Known] = []
    if type == PLAIN_TYPE and words.keys() <= {"caption"}:
        if routine and not desk.has_logged(_payload_of(subjects, key, type, words), of_files):
            undecided = undecided_against(Draft(subjects, words), of_files, of_originals, desk)
        reviser = Reviser(
            desk=desk,
            pasts=without_withdrawn_corrections(words.get("caption"), of_files + of_originals, desk),
            is_routine=routine,
            has_names=has_names,
            payload_of=lambda draft: _payload_of(draft.subjects, key, type, draft.predicate),
        )
        given = subject_of(sha256, name)
        own = [each for each in subjects if digest_of(each) == sha256 and not is_renamed(given, [each])]
        (subjects, words), of_caption = reviser.revise(Draft(subjects, words), subjects if photo else own)
        notices += of_caption
        # A repeated statement may have further sizes.
        pasts_of(subjects, known, desk)

    pasts = list(known.values())
    retraction = retraction_in(pasts, desk)
    if retraction and routine:
        raise Failure("withdrawn", f"{retraction}, so it was skipped")
    if routine:
        refuse_unseen(pasts, [known.get(digest_of(subjects[0]), past), *of_originals], desk)
    refuse_undecided(undecided)
    notices = not_checked(pasts + of_originals) + notices
    for notice in notices:
        warnings.warn(notice.message, stacklevel=2)
    is_repeated = desk.has_logged(_payload_of(subjects, key, type, words), of_files)
    if is_repeated and (doubt := lasting_doubt(words.get("caption"), of_files[0], desk)):
        warnings.warn(doubt, stacklevel=2)

    logged = _submit(_sign_subjects(subjects, key, type, words), sha256, nodes, checker)
    status = _status_of(logged, sha256, desk)
    if status != "stands":
        warnings.warn(f"the statement in entry {logged.verdict.index} {STATUS_WARNINGS[status]}", stacklevel=2)
    if retraction and status != "withdrawn":
        notices.append(Notice("vouches-again", f"{retraction}, and this statement vouches for it again"))
        warnings.warn(notices[-1].message, stacklevel=2)
    return replace(logged, status=status, notices=tuple(notices))


def federation_of(vkey: str, node: Urls, anchor: Content | Anchor) -> str | None:
    """The id of the federation whose attestor a key is. Only its attestors correct each other's captions."""
    standing = Desk(vkey, Nodes(node, requiring(read_anchor(anchor), None))).standing()
    if not standing:
        raise unusable("the log doesn't say whose key this is")
    return standing.federation.id if standing.federation and standing.role == "attestor" else None


def withdraw(receipt: Content, reason: str, key: Key, node: Urls, anchor: Content | Anchor) -> Attested:
    """Withdraws the statement in a receipt for good, with the key of its signer or of an admin of their federation."""
    nodes = WriterNodes(node, read_anchor(anchor))
    trusted = nodes.anchor
    data = read(receipt, MAX_RECEIPT_BYTES)
    attestation = parse_attestation(read_receipt(data).extra)
    if attestation.statement.predicate_type == WITHDRAWAL_TYPE:
        raise Failure("type", "a withdrawal is final")
    is_finding = _accept(data, attestation.statement.subjects[0][0] or "", Checker(trusted)).verdict.finding

    subject = withdrawal_subject(attestation)
    envelope = sign(subject, None, key, WITHDRAWAL_TYPE, {"reason": reason})
    signer = attestation.attestor.key
    own = parse_attestation(envelope).attestor.key
    if not nodes.ask(lambda lookup: may_withdraw(lookup.standing, own, signer, lookup.standing(signer))):
        raise Failure("attestor", "only the signer, or an admin of the signer's federation, can withdraw a statement")
    desk = Desk(key.vkey, nodes)
    withdrawal = _submit(envelope, subject, nodes, Checker(trusted, Pins([key.vkey])))
    files = [] if is_finding else [sha256 for sha256, _ in attestation.statement.subjects if sha256]
    return replace(withdrawal, still_standing=_still_standing(desk, files, [withdrawal]))


def withdraw_all(
    file: Content,
    reason: str,
    key: Key,
    node: Urls,
    anchor: Content | Anchor,
    *,
    keep: Content | None = None,
    colleagues: bool = False,
) -> list[Attested]:
    """Withdraws each plain statement by this key that the log lists about a file, but not that of the receipt `keep`.

    For a photo, that includes those about its other sizes, but no other photo that shares one: that gets a warning.
    With `colleagues`, an admin withdraws those of the whole federation. Returns the new withdrawals. Raises `Failure`
    if there never was such a statement, if the node doesn't prove its list, or if `colleagues` comes without an admin
    key.
    """
    checker = Checker(read_anchor(anchor), Pins([key.vkey]))
    spared = None if keep is None else _id_of(read(keep, MAX_RECEIPT_BYTES))
    sha256 = digest(file)
    nodes = WriterNodes(node, checker.anchor)
    desk = Desk(key.vkey, nodes)
    past = desk.past_of(sha256)
    if colleagues and past.conclusion and not (past.standing and past.standing.role == "admin"):
        refusal = "the log doesn't prove that this key is an admin's, so nothing was withdrawn"
        advice = "without colleagues=True, the call withdraws your own statements and names those that stay"
        raise Failure("attestor", f"{refusal}; {advice}")

    def is_meant(statement: Known) -> bool:
        return statement.is_plain and (colleagues or desk.is_own(statement))

    found = retraction_of(sha256, past, desk, colleagues=colleagues)
    taken = [each for each in found.taken if each.id != spared]
    withdrawals = [
        _submit(sign(each.id, None, key, WITHDRAWAL_TYPE, {"reason": reason}), each.id, nodes, checker)
        for each in taken
    ]

    if gap := found.gap:
        raise unusable(f"statements about the file may still stand: {gap}; try again, or ask another node")
    if not any(map(is_meant, past.statements)):
        advice = "withdraw a finding or a private statement by its receipt, and a colleague's with colleagues=True"
        raise Failure("subject", f"the log has no plain statement by this key about the file; {advice}")
    sizes = found.family.sizes.union(*(each.digests for each in taken))
    left = _still_standing(desk, sorted(sizes - found.shared), withdrawals)
    if left is not None:
        left += tuple(each.said for each in found.others if not desk.is_own(each) and each.said not in left)
    notes = [_of_other_photo(each, "a size") for each in found.others]
    for size in sorted(found.ever.sizes - found.family.sizes):
        notes += _of_former_size(size, desk.past_of(size), found.ever)
    for index in found.undecided:
        problem = f"entry {index} links further sizes to the photo, but a thief may have signed it"
        notes.append(f"{problem}, so they are left out; if they are yours, withdraw them by name")
    for note in notes:
        warnings.warn(note, stacklevel=2)
    return [replace(withdrawal, still_standing=left) for withdrawal in withdrawals]


def _of_other_photo(photo: Known, shared: str) -> str:
    sha256, name = photo.claim.attestation.statement.subjects[0]
    named = f"{quoted(name or 'no name')} (entry {photo.index})"
    advice = f"to withdraw it too, name sha256:{sha256}"
    return f"another photo stays, since it only shares {shared} with this one: {named}; {advice}"


def _of_former_size(sha256: str, past: Past, family: Family) -> list[str]:
    """A retraction spares such a file, since it may show another picture."""
    if others := other_photos_in(past, family):
        return [_of_other_photo(each, "a former size") for each in others]
    size = f"sha256:{sha256}, a former size of the photo"
    if any(each.stands for each in past.statements):
        return [f"a statement still vouches for {size}; to withdraw that too, name that digest"]
    return [f"can't tell whether a statement still vouches for {size}: {past.gap}"] if past.gap else []


def _still_standing(desk: Desk, digests: Sequence[str], withdrawals: Sequence[Attested]) -> tuple[Said, ...] | None:
    """Returns the colleagues' statements that keep some files trusted after some withdrawals, and warns of each."""
    past = desk.standing_by_colleagues(digests, max((each.verdict.index or 0 for each in withdrawals), default=0))
    left = tuple(each.said for each in past.statements)
    for said in left:
        signer = quoted(said.attestor.partition("+")[0])
        advice = "withdraw it with that key, or with an admin's and colleagues=True"
        warnings.warn(f"entry {said.index} by {signer} still vouches for the file; {advice}", stacklevel=3)
    if past.gap:
        warnings.warn(f"can't tell whether a colleague still vouches for the file: {past.gap}", stacklevel=3)
    return None if past.gap else left


def find(
    file: Content,
    log: Urls,
    anchor: Content | Anchor,
    *,
    attestors: Sequence[str] | None = None,
    federations: Sequence[str | Federation] | None = None,
    type: str | None = None,
    limit: int = 100,
    now: datetime.datetime | None = None,
) -> Found:
    """Finds a file's attestations at a node or in a published copy. It judges up to 10 000, and returns `limit`."""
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
    proven["stale"] = is_stale_absence(search.proven, now)
    # A node that is behind another proves no absence.
    proven["absent"] = search.proven.absent and (answer.is_complete or None)
    complete = answer.is_complete and len(shown) + len(answer.redacted) == search.proven.entries
    return replace(found, **proven, proof=search.proof, complete=complete, redacted=tuple(answer.redacted))


def sign(sha256: str, name: str | None, key: Key, predicate_type: str, predicate: Mapping[str, object]) -> bytes:
    return _sign_subjects([subject_of(sha256, name)], key, predicate_type, predicate)


def _sign_subjects(subjects: list[Subject], key: Key, predicate_type: str, predicate: Mapping[str, object]) -> bytes:
    payload = _payload_of(subjects, key, predicate_type, predicate)
    envelope = write_envelope(key.vkey, key.sign(signed_message(PAYLOAD_TYPE, payload)), PAYLOAD_TYPE, payload)
    # A statement that the log would refuse is not sent.
    parse_attestation(envelope)
    return envelope


def _payload_of(subjects: list[Subject], key: Key, predicate_type: str, predicate: Mapping[str, object]) -> bytes:
    return _write_statement(subjects, predicate_type, {"attestor": key.vkey, **predicate})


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


def _status_of(logged: Attested, sha256: str, desk: Desk) -> Status:
    """The log answers a repeated statement with its first receipt, whatever has happened since."""
    id = _id_of(logged.receipt)
    try:
        # Two proofs settle the usual case, in which the statement is the file's newest entry.
        index = logged.verdict.index or 0
        earlier = desk.entries_before(sha256, id, index)
        if desk.entries_about(id, index) == 0 and desk.entries_about(sha256, index) == earlier + 1:
            return "stands"
    except Failure:
        return "unknown"

    held = Checker(desk.nodes.anchor).file(lambda: sha256, None, logged.receipt)
    past = desk.past_of(sha256, [held])
    conclusion = past.conclusion
    own = next((each for each in conclusion.statements if each.id == id), None) if conclusion else None
    if not conclusion or not own:
        return "unknown"
    if own.withdrawn != "no":
        return "withdrawn"

    current = desk.current(past)
    if own.is_plain and current and current.index > own.index and current.said.caption != own.said.caption:
        return "corrected"
    return "stands" if not own.claim.verdict.failed and conclusion.judgement.doubt != "incomplete" else "unknown"


def _submit(envelope: bytes, sha256: str, nodes: WriterNodes, checker: Checker) -> Attested:
    def submit(lookup: Lookup) -> Attested:
        receipt = receipt_in(submit_and_pay(lookup.source, envelope), envelope)
        lookup.check_leads_to_present(receipt)
        try:
            return _accept(receipt, sha256, replace(checker, anchor=nodes.anchor))
        except Failure as failure:
            if failure.check != "epoch":
                raise
        nodes.check_log(lookup.source)
        return _accept(receipt, sha256, replace(checker, anchor=nodes.anchor))

    return nodes.ask(submit)


def _accept(receipt: bytes, sha256: str, checker: Checker) -> Attested:
    claim = checker.file(lambda: sha256, None, receipt)
    verdict = judged(claim.demanded, Inquiry([claim], checker.pins, None).conclude().judgement)
    if verdict.failed:
        raise Failure(verdict.failed, f"the receipt can't be accepted: {verdict.reason}")
    return Attested(receipt, verdict)
