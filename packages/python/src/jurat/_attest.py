"""Attesting a file, after a look at what its author has said about it before."""

import functools
import secrets
import warnings
from collections.abc import Mapping, Sequence
from dataclasses import replace
from types import EllipsisType

from ._anchor import Anchor, began_without_free_text, read_anchor
from ._claim import Checker
from ._content import Content, Digest, digest, name_of
from ._correction import (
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
from ._desk import Desk, Past
from ._file_name import digest_of, is_renamed, name_hash_in, with_hashed_name, with_image_name, without_name
from ._identity import Pins
from ._key import Key
from ._known import Known
from ._manifest import MANIFEST_TYPE, parse_manifest
from ._nature import PLAIN_TYPE
from ._nodes import Urls
from ._photo import Photo, Rendition, describe_photo, subject_of
from ._revision import Draft, Naming, Reviser, pasts_of_originals, without_other_photos, without_withdrawn_corrections
from ._sidecars import Sidecars
from ._source import Refusal
from ._text import Failure
from ._undecided import lasting_doubt, refuse_undecided, undecided_against
from ._withdrawal import WITHDRAWAL_TYPE
from ._writer import Attested, Status, id_of, payload_of, sign, sign_subjects, submit, write_statement
from ._writer_nodes import WriterNodes

SALT_BYTES = 32
# The title of the refusal by which a log takes only digests from a key.
NO_FREE_TEXT = "no free text"

STATUS_WARNINGS: dict[Status, str] = {
    "withdrawn": "was withdrawn; to vouch for the file again, give vouch_again=True",
    "corrected": (
        "was logged before, and the file got another caption since; to go back, withdraw that one or use other words"
    ),
    "unknown": "is logged, but the node doesn't prove that it was neither withdrawn nor corrected",
}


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
        manifest = write_statement([listed | {"annotations": {"salt": secrets.token_hex(SALT_BYTES)}}], type, words)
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
        logged = submit(sign(digest(manifest), None, key, MANIFEST_TYPE, {}), digest(manifest), nodes, checker)
        # The salt makes the statement a new one.
        return replace(logged, manifest=manifest, status="stands", notices=tuple(notices))

    subjects = describe_photo(named, photo, renditions, name is not None) if photo else [named]
    # Not even the digest is sent for a statement that has a secret in it.
    write_statement(subjects, type, words)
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
        payload_of=lambda draft: payload_of(draft.subjects, key, type, draft.predicate),
    )
    subjects = reviser.as_logged(Draft(subjects, words)).subjects

    undecided: list[Known] = []
    if type == PLAIN_TYPE and words.keys() <= {"caption"}:
        if routine and not desk.has_logged(payload_of(subjects, key, type, words), of_files):
            undecided = undecided_against(Draft(subjects, words), of_files, of_originals, desk)
        (subjects, words), of_caption = reviser.revise(Draft(subjects, words), wanted)
        notices += of_caption
        # A repeated statement may have further sizes.
        look_up(subjects)

    # A repeated statement changes nothing, and its status says what became of it.
    is_repeated = desk.has_logged(payload_of(subjects, key, type, words), of_files)
    pasts = list(known.values())
    if vouches and not vouch_again:
        if routine or not is_repeated:
            refuse_revival(pasts, [known.get(digest_of(subjects[0]), past), *of_originals], desk)
        if not is_repeated:
            refuse_gaps(pasts, sidecars.payloads_about(sha256, key.vkey), payload_of(subjects, key, type, words))
    refuse_undecided(undecided)
    notices = not_checked(pasts + of_originals) + notices
    for notice in notices:
        warnings.warn(notice.message, stacklevel=2)
    if is_repeated and (doubt := lasting_doubt(words.get("caption"), of_files[0], desk)):
        warnings.warn(doubt, stacklevel=2)

    try:
        logged = submit(sign_subjects(subjects, key, type, words), sha256, nodes, checker)
    except Refusal as refusal:
        if refusal.title != NO_FREE_TEXT or photo or words or not name_hash_in(subjects[0].get("annotations")):
            raise
        # A liar would get a statement that binds no name, and could log the refused one after the other is withdrawn.
        if not began_without_free_text(checker.anchor):
            raise
        logged = submit(sign(sha256, None, key, type, words), sha256, nodes, checker)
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


def _status_of(logged: Attested, sha256: str, desk: Desk) -> Status:
    """The log answers a repeated statement with its first receipt, whatever has happened since."""
    id = id_of(logged.receipt)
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
