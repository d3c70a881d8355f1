"""Attesting, withdrawing and finding at a node, whose answers are checked against the caller's anchor."""

import datetime
import functools
import json
import secrets
import warnings
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from types import EllipsisType
from typing import Literal

from ._account import Said
from ._anchor import Anchor, began_without_free_text, read_anchor, requiring
from ._claim import Checker, Genuine, failed
from ._content import Content, Digest, digest, name_of, read
from ._correction import (
    Notice,
    inherit,
    is_known_caption,
    not_checked,
    not_enrolled,
    pasts_of,
    refuse_gap,
    refuse_gaps,
    refuse_revival,
    refuse_withdrawn_manifests,
    unreached,
)
from ._desk import Desk, Glimpse, Past, is_vouched
from ._family import Family
from ._file_name import digest_of, is_renamed, name_hash_in, with_hashed_name, with_image_name, without_name
from ._identity import Federation, Pins
from ._inquiry import Inquiry
from ._key import Key
from ._known import Known
from ._lookup import Listing, Lookup, receipt_in
from ._manifest import MANIFEST_TYPE, parse_manifest
from ._nature import PLAIN_TYPE
from ._nodes import Nodes, Urls
from ._photo import Photo, Rendition, Subject, describe_photo, subject_of
from ._proof import Proven, is_stale_absence
from ._receipt import MAX_RECEIPT_BYTES, read_receipt
from ._redaction import Redacted
from ._retraction import other_photos_in, retraction_of
from ._revision import Draft, Naming, Reviser, pasts_of_originals, without_other_photos, without_withdrawn_corrections
from ._secrets import contains_secret
from ._sidecars import Sidecars
from ._source import Refusal, unusable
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
# The title of the refusal by which a log takes only digests from a key.
NO_FREE_TEXT = "no free text"

Status = Literal["stands", "withdrawn", "corrected", "unknown"]
STATUS_WARNINGS: dict[Status, str] = {
    "withdrawn": "was withdrawn; to vouch for the file again, give vouch_again=True",
    "corrected": (
        "was logged before, and the file got another caption since; to go back, withdraw that one or use other words"
    ),
    "unknown": "is logged, but the node doesn't prove that it was neither withdrawn nor corrected",
}


@dataclass(frozen=True)
class Attested:
    """A receipt, for `save_receipt`, and the verdict on it. It is true if no check of the receipt has failed."""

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


class StillTrusted(Failure):
    """Colleagues still vouch for a file after `withdraw_all`, so the federation's readers trust it."""

    withdrawals: Sequence[Attested] = ()
    """Those that the call has logged."""
    still_standing: Sequence[Said] = ()


@dataclass(frozen=True, kw_only=True)
class Found(Proven, Judgement):
    """A file's attestations. It is true only if the file is `valid`; `outcome` says why not."""

    proof: bytes | None = None
    """The proof, for `verify_proof` or `jurat verify --proof`. A published copy gives none."""
    complete: bool = False
    """Whether `attestations` is proven to have all that the council has not erased."""
    attestations: tuple[Attested, ...] = ()
    """The oldest first. If `limit` cuts the list, strangers are left out before pinned keys."""
    redacted: tuple[Redacted, ...] = ()
    """The erased and withheld statements. Show them beside the others."""

    def __bool__(self) -> bool:
        return self.valid


def attest(
    file: Content,
    key: Key,
    node: Urls,
    anchor: Content | Anchor,
    *,
    name: str | EllipsisType | None = ...,
    names: bool | None = None,
    type: str = PLAIN_TYPE,
    predicate: Mapping[str, object] | None = None,
    caption: str | None = None,
    finding: str | None = None,
    private: bool = False,
    public: bool = False,
    photo: Photo | None = None,
    renditions: Sequence[Rendition] = (),
    routine: bool = False,
    vouch_again: bool = False,
    accept_changes: bool = False,
    refuse_changed: bool = False,
) -> Attested:
    """Signs a statement and has it logged.

    - The log gets a hash of the file's `name`, which is by default that in its path. `names=True`, or a photo's
      address, publishes names instead. `names=False` leaves out the hashes too, since a name can be guessed from one.
    - `caption` has your words about the file, and a `finding` disputes it.
    - `private` logs only the digest of a salted manifest, which has the file's digest and name, and your words. A path
      with such a manifest beside it is published only with `public`.
    - `photo` lets readers find the file from a copy, and up to 16 `renditions` share its receipt and its fate. Without
      these, a caption inherits the hash, sizes and addresses that you or your colleagues gave the photo. With a
      `finding`, readers find the finding from a copy, and the statement vouches for nothing.
    - `vouch_again` signs a file although all statements about it by you and your colleagues were withdrawn, or one is
      erased or withheld. Without it, that raises a `Failure` whose `check` is `withdrawn`.
    - `routine` is for a run over many files. A replaced or withdrawn caption never becomes current again, a colleague's
      correction is never replaced, and new sizes get the current caption. If a stolen key's statement may be such a
      correction, `check` is `withdrawn` too.
    - A path that differs from the receipt beside it gets a notice. With `routine` or `refuse_changed` it is refused,
      and `check` is `subject`, unless you `accept_changes`.

    Raises `Failure` if the statement has a secret key in it, or unless the node gives a valid receipt. If a look-up
    fails, nothing is logged, and `check` is `registry`. Trying again is harmless, but with `private` it makes a new
    entry. Warns unless the result's `status` is `stands`, and of each of its `notices`.
    """
    checker = Checker(read_anchor(anchor), Pins([key.vkey]))
    words = _predicate_of(predicate or {}, caption, finding)
    naming = _naming_of(names, photo, renditions)
    if renditions and not photo:
        raise ValueError("renditions need a photo")
    if photo and private:
        raise ValueError("a photo's hash reveals its outlines, so it can't be private")
    if finding and private:
        raise ValueError("no reader would find a finding in a manifest, so it can't be private")

    sha256 = digest(file)
    named = subject_of(sha256, name_of(file) if isinstance(name, EllipsisType) else name)
    if isinstance(file, Digest):
        named = with_image_name(named, is_hashed=naming == "hashed" and not private)
    sidecars = Sidecars(file)
    if not private and not public:
        for each in (sidecars, *(Sidecars(rendition.file) for rendition in renditions)):
            each.refuse_private("give private=True, or public=True to publish it")
    notices = sidecars.changes(sha256, key.vkey, are_refused=(routine or refuse_changed) and not accept_changes)
    known: dict[str, Past] = {}
    is_published = sidecars.is_published(sha256)
    manifests = [] if is_published or vouch_again or finding else sidecars.manifests_of(sha256, key.vkey)
    receipts = [] if vouch_again else [each.signed for each in sidecars.receipts()]

    if private:
        listed = without_name(named) if naming == "none" else named
        manifest = _write_statement([listed | {"annotations": {"salt": secrets.token_hex(SALT_BYTES)}}], type, words)
        # A manifest that readers would refuse is not logged.
        parse_manifest(manifest)
        nodes = WriterNodes(node, checker.anchor, is_routine=routine, receipts=receipts)
        desk = Desk(key.vkey, nodes)
        refuse_withdrawn_manifests(manifests, desk)
        # The log has the digest of a file with a public receipt already.
        if is_published and not vouch_again:
            [past] = pasts_of([named], known, desk, vouch_again=False)
            refuse_revival([past], [], desk)
            refuse_gap(past)
        for notice in notices:
            warnings.warn(notice.message, stacklevel=2)
        logged = _submit(sign(digest(manifest), None, key, MANIFEST_TYPE, {}), digest(manifest), nodes, checker)
        # The salt makes the statement a new one.
        return replace(logged, manifest=manifest, status="stands", notices=tuple(notices))

    subjects = describe_photo(named, photo, renditions, name is not None) if photo else [named]
    # Not even the digest is sent for a statement that has a secret in it.
    _write_statement(subjects, type, words)
    if naming != "plain":
        subjects = list(map(with_hashed_name if naming == "hashed" else without_name, subjects))
    given = subjects[0]
    nodes = WriterNodes(node, checker.anchor, is_routine=routine, receipts=receipts)
    desk = Desk(key.vkey, nodes)
    refuse_withdrawn_manifests(manifests, desk)
    look_up = functools.partial(pasts_of, known=known, desk=desk, vouch_again=vouch_again)
    vouches = "finding" not in words and type not in (MANIFEST_TYPE, WITHDRAWAL_TYPE)
    [past] = look_up([given]) if vouches else [Past()]

    if type == PLAIN_TYPE and words.keys() == {"caption"}:
        notices += not_enrolled(past)
        if photo:
            notices += unreached(subjects, past, desk)
        else:
            subjects, of_sizes = inherit(given, past, desk)
            notices += of_sizes
        # A routine run corrects nothing with such a caption, so no size misses a correction.
        if routine and is_known_caption(words["caption"], past):
            notices = [notice for notice in notices if notice.kind != "sizes-left-out"]

    of_files = without_other_photos(subjects, look_up(subjects)) if vouches else []
    of_originals = pasts_of_originals(of_files, known, desk) if "caption" in words else []
    own = [each for each in subjects if digest_of(each) == sha256 and not is_renamed(given, [each])]
    wanted = subjects if photo else own
    reviser = Reviser(
        desk=desk,
        pasts=without_withdrawn_corrections(words.get("caption"), of_files + of_originals, desk),
        is_routine=routine,
        vouches_again=vouch_again,
        naming="none" if name is None else naming,
        payload_of=lambda draft: _payload_of(draft.subjects, key, type, draft.predicate),
    )
    subjects = reviser.as_logged(Draft(subjects, words)).subjects

    undecided: list[Known] = []
    if type == PLAIN_TYPE and words.keys() <= {"caption"}:
        if routine and not desk.has_logged(_payload_of(subjects, key, type, words), of_files):
            undecided = undecided_against(Draft(subjects, words), of_files, of_originals, desk)
        (subjects, words), of_caption = reviser.revise(Draft(subjects, words), wanted)
        notices += of_caption
        # A repeated statement may have further sizes.
        look_up(subjects)

    # A repeated statement changes nothing, and its status says what became of it.
    is_repeated = desk.has_logged(_payload_of(subjects, key, type, words), of_files)
    pasts = list(known.values())
    if vouches and not vouch_again:
        if routine or not is_repeated:
            refuse_revival(pasts, [known.get(digest_of(subjects[0]), past), *of_originals], desk)
        if not is_repeated:
            refuse_gaps(pasts, sidecars.payloads_about(sha256, key.vkey), _payload_of(subjects, key, type, words))
    refuse_undecided(undecided)
    notices = not_checked(pasts + of_originals) + notices
    for notice in notices:
        warnings.warn(notice.message, stacklevel=2)
    if is_repeated and (doubt := lasting_doubt(words.get("caption"), of_files[0], desk)):
        warnings.warn(doubt, stacklevel=2)

    try:
        logged = _submit(_sign_subjects(subjects, key, type, words), sha256, nodes, checker)
    except Refusal as refusal:
        if refusal.title != NO_FREE_TEXT or photo or words or not name_hash_in(subjects[0].get("annotations")):
            raise
        # A liar would get a statement that binds no name, and could log the refused one after the other is withdrawn.
        if not began_without_free_text(checker.anchor):
            raise
        logged = _submit(sign(sha256, None, key, type, words), sha256, nodes, checker)
    status = _status_of(logged, sha256, desk)
    if status != "stands":
        warnings.warn(f"the statement in entry {logged.verdict.index} {STATUS_WARNINGS[status]}", stacklevel=2)
    return replace(logged, status=status, notices=tuple(notices))


def _naming_of(names: bool | None, photo: Photo | None, renditions: Sequence[Rendition]) -> Naming:
    """A file's address shows its name anyway."""
    has_address = photo is not None and any(url is not None for url in (photo.url, *(each.url for each in renditions)))
    if names is False and has_address:
        raise ValueError("an address shows the file's name, so names can't be False")
    if names is False:
        return "none"
    return "plain" if names or has_address else "hashed"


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
    left = desk.standing_by_colleagues(files, withdrawal.verdict.index or 0)
    _warn_of_colleagues(left.statements)
    if left.gap:
        warnings.warn(f"can't tell whether a colleague still vouches for the file: {left.gap}", stacklevel=2)
    return replace(withdrawal, still_standing=None if left.gap else tuple(each.said for each in left.statements))


def withdraw_all(
    file: Content,
    reason: str,
    key: Key,
    node: Urls,
    anchor: Content | Anchor,
    *,
    keep: Content | None = None,
    colleagues: bool = False,
    public: bool = False,
) -> list[Attested]:
    """Withdraws each plain statement by this key that the log lists about a file, but not that of the receipt `keep`.

    For a photo, that includes those about its other sizes, but no other photo that shares one: that gets a warning.
    With `colleagues`, an admin withdraws those of the whole federation. Returns the new withdrawals. Raises
    `StillTrusted` if the federation's readers still trust the file, and you keep nothing. Raises `Failure` if there
    never was such a statement, or if `colleagues` comes without an admin key. After a failed look-up, it withdraws what
    it has found, and raises a `Failure` whose `check` is `registry`: the same call then finishes the job. The digest of
    a path with a private manifest is sent only with `public`.
    """
    checker = Checker(read_anchor(anchor), Pins([key.vkey]))
    spared = None if keep is None else _id_of(read(keep, MAX_RECEIPT_BYTES))
    sha256 = digest(file)
    if not public:
        _keep_private(file, sha256, "withdraw it by its receipt, or give public=True to send its digest")
    nodes = WriterNodes(node, checker.anchor)
    desk = Desk(key.vkey, nodes)
    glimpse = desk.glimpse_of(sha256)
    past = glimpse.found
    if colleagues and past.conclusion and not (past.standing and past.standing.role == "admin"):
        if glimpse.outage and desk.offers_lookups:
            raise _unfinished(glimpse.outage)
        refusal = "the log doesn't prove that this key is an admin's, so nothing was withdrawn"
        advice = "without colleagues=True, the call withdraws your own statements and names those that stay"
        raise Failure("attestor", f"{refusal}; {advice}")

    def is_meant(statement: Known) -> bool:
        return statement.is_plain and (colleagues or desk.is_own(statement))

    found = retraction_of(sha256, glimpse, desk, reason, colleagues=colleagues)
    taken = [each for each in found.taken if each.id != spared]
    withdrawals = [
        _submit(sign(each.id, None, key, WITHDRAWAL_TYPE, {"reason": reason}), each.id, nodes, checker)
        for each in taken
    ]

    if found.gap:
        raise _unfinished(found.gap)
    if not any(map(is_meant, past.statements)):
        advice = "withdraw a finding or a private statement by its receipt, and a colleague's with colleagues=True"
        raise Failure("subject", f"the log has no plain statement by this key about the file; {advice}")
    sizes = found.family.sizes.union(*(each.digests for each in taken))
    last = max((each.verdict.index or 0 for each in withdrawals), default=0)
    left = desk.standing_by_colleagues(sorted(sizes - found.shared), last)
    if left.gap:
        raise _unfinished(left.gap)
    still = tuple(each.said for each in left.statements)
    still += tuple(each.said for each in found.others if not desk.is_own(each) and each.said not in still)
    notes = [_of_other_photo(each, "a size") for each in found.others]
    for size in sorted(found.ever.sizes - found.family.sizes):
        notes += _of_former_size(size, desk.glimpse_of(size), found.ever)
    for index in found.undecided:
        problem = f"entry {index} links further sizes to the photo, but a thief may have signed it"
        notes.append(f"{problem}, so they are left out; if they are yours, withdraw them by name")
    for note in notes:
        warnings.warn(note, stacklevel=2)
    done = [replace(withdrawal, still_standing=still) for withdrawal in withdrawals]

    # Whoever keeps a statement wants the file to stay trusted.
    if keep is None and (vouching := [each.said for each in left.statements if each.is_plain and is_vouched(each)]):
        problem = f"your federation's readers still trust the file, because of {', '.join(map(_entry_of, vouching))}"
        advice = "repeat the call with each of those keys, or with an admin's and colleagues=True"
        failure = StillTrusted("attestor", f"{problem}; {advice}")
        failure.withdrawals, failure.still_standing = done, vouching
        raise failure
    _warn_of_colleagues(left.statements)
    return done


def _unfinished(gap: str) -> Failure:
    return unusable(f"statements about the file may still stand: {gap}; try again, or ask another node")


def _of_other_photo(photo: Known, shared: str) -> str:
    sha256, name = photo.claim.attestation.statement.subjects[0]
    named = f"{quoted(name or 'no name')} (entry {photo.index})"
    advice = f"to withdraw it too, name sha256:{sha256}"
    return f"another photo stays, since it only shares {shared} with this one: {named}; {advice}"


def _of_former_size(sha256: str, glimpse: Glimpse, family: Family) -> list[str]:
    """A retraction spares such a file, since it may show another picture."""
    if others := other_photos_in(glimpse.found, family):
        return [_of_other_photo(each, "a former size") for each in others]
    size = f"sha256:{sha256}, a former size of the photo"
    if any(each.stands for each in glimpse.found.statements):
        return [f"a statement still vouches for {size}; to withdraw that too, name that digest"]
    return [f"can't tell whether a statement still vouches for {size}: {glimpse.gap}"] if glimpse.gap else []


def _entry_of(said: Said) -> str:
    return f"entry {said.index} by {quoted(said.attestor.partition('+')[0])}"


def _warn_of_colleagues(statements: Sequence[Known]) -> None:
    for each in statements:
        advice = "withdraw it with that key, or with an admin's and colleagues=True"
        warnings.warn(f"{_entry_of(each.said)} still vouches for the file; {advice}", stacklevel=3)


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
    public: bool = False,
) -> Found:
    """Finds a file's attestations at a node or in a published copy. It judges up to 10 000, and returns `limit`.

    It raises `Failure` instead of sending the digest of a path with a private manifest, unless that is `public`.
    """
    question = Question(file, None, Pins(attestors, federations), type)
    sha256 = question.sha256()
    if not public:
        _keep_private(file, sha256, "give public=True to send its digest")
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
    if "finding" in predicate:
        raise TypeError("a predicate's member finding would dispute the file; rename it, or give finding=")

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


def _keep_private(file: Content, sha256: str, advice: str) -> None:
    """Refuses to ask about a file with a private manifest, unless the log has its digest anyway."""
    sidecars = Sidecars(file)
    if not sidecars.is_published(sha256):
        sidecars.refuse_private(advice)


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
    past = desk.glimpse_of(sha256, [held]).found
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
