"""What a file's past means for a new statement: the sizes that a caption inherits, and what its writer should know."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

from ._account import Size
from ._desk import Desk, Past
from ._file_name import bound_name, digest_of, is_renamed
from ._json import fields_of, text_of
from ._known import Known
from ._photo import MAX_RENDITIONS, Subject, subjects_in
from ._sizes import Link, photos_among, sizes_of
from ._source import unusable
from ._text import Failure, quoted
from ._withdrawal import ONLY_A_COPY

Kind = Literal[
    "colleagues-sizes",
    "sizes-left-out",
    "changed",
    "not-enrolled",
    "not-checked",
    "old-caption",
    "keeps-caption",
    "position",
]


@dataclass(frozen=True)
class Notice:
    """Something that a writer should know. It is also given as a warning.

    - `colleagues-sizes`: the caption inherits sizes that only a colleague had signed.
    - `sizes-left-out`: the photo has sizes that the caption doesn't reach.
    - `changed`: the file differs from the receipt beside it.
    - `old-caption`: the caption was replaced or withdrawn, and is current again.
    - `keeps-caption`: a routine run has left out a caption that is outdated or would replace a colleague's correction,
      or has added the current one.
    - `not-enrolled`: a federation vouches for the file, and your key is nobody's attestor, so it corrects nothing.
    - `not-checked`: the log serves no look-ups, or an entry about the file is hidden.
    - `position`: a file of the photo gets an address, and has or may have a GPS position.
    """

    kind: Kind
    message: str
    sizes: tuple[str, ...] = ()
    """The digests of the sizes that it is about."""


def pasts_of(subjects: Sequence[Subject], known: dict[str, Past], desk: Desk, *, vouch_again: bool) -> list[Past]:
    """The past of each file in a statement. It adds the new ones to those that are known."""
    sizes = dict.fromkeys(map(digest_of, subjects))
    for size in (size for size in sizes if size not in known):
        glimpse = desk.glimpse_of(size)
        try:
            known[size] = desk.whole(glimpse)
        except Failure:
            # Bad news counts even if the look-up has missed more.
            if not vouch_again:
                refuse_revival([*known.values(), glimpse.found], [], desk)
            raise
    return [known[size] for size in sizes]


def retraction_in(pasts: Sequence[Past], desk: Desk) -> str | None:
    """Says why a file of a new statement was withdrawn, if one is retracted."""
    past = next(filter(desk.is_retracted, pasts), Past())
    withdrawals = (withdrawal for each in past.statements for withdrawal in each.claim.withdrawals)
    newest = max(withdrawals, key=lambda withdrawal: withdrawal.index, default=None)
    if not newest:
        return None
    what = "the file" if past is pasts[0] else "another size of the photo"
    reason = f' as "{quoted(newest.reason)}"' if newest.reason else ""
    return f"{what} was withdrawn in entry {newest.index}{reason}"


def refuse_revival(pasts: Sequence[Past], of_originals: Sequence[Past], desk: Desk) -> None:
    """Stops a statement where its author has retracted a file, or where that may be hidden.

    Another photo's entry counts only for the originals, and for the writer's own file, whose past comes first.
    """
    if reason := retraction_in(pasts, desk) or _hidden_in(pasts, of_originals):
        advice = "to vouch for it again, give vouch_again=True"
        raise Failure("withdrawn", f"{reason}, so it was skipped; {advice}")


def refuse_withdrawn_manifests(manifests: Sequence[tuple[str, str]], desk: Desk) -> None:
    """Stops a statement if all manifests of its file are withdrawn, or may be."""
    pasts = []
    for sha256, id in manifests:
        past = desk.past_of(sha256)
        pasts.append(past)
        if desk.is_retracted(past):
            continue
        if not past.is_pruned:
            refuse_gap(past)
            return
        # Any node can pose as pruned. But the subject map outlasts pruning, and proves the absence of a withdrawal.
        if past.log_size and desk.entries_about(id, past.log_size - 1) == 0:
            return
    if pasts:
        refuse_revival(pasts, [], desk)


def _hidden_in(pasts: Sequence[Past], of_originals: Sequence[Past]) -> str | None:
    entries = [each.entry for past in (pasts[0], *of_originals) for each in past.hidden]
    entries += (each.entry for past in pasts for each in past.hidden if not each.only_shares_size)
    if entries:
        hidden = entries[0]
        fate = "withheld" if hidden.decision is None else "erased"
        what = "the file" if pasts[0].hidden else "another size of the photo"
        return f"{what} may be withdrawn, since entry {hidden.index} of your key or federation is {fate}"
    is_pruned = any(past.is_pruned for past in (*pasts, *of_originals))
    return "the file may be withdrawn, since the node has pruned earlier statements" if is_pruned else None


def refuse_gaps(pasts: Sequence[Past], held: Sequence[bytes], payload: bytes) -> None:
    """Stops a new statement about a file that was attested before, since a gap may hide its withdrawal or other sizes.

    Only the node's word says that a withheld entry is no colleague's. A new file has no past to lose. `held` has the
    key's statements in the receipts beside the file.
    """
    if payload in held:
        return
    for past in (each for each in pasts if each.statements or held):
        refuse_gap(past)


def refuse_gap(past: Past) -> None:
    """Stops a new statement if the past of something that was attested before has a gap."""
    fates = (each.claim.verdict.withdrawal for each in past.statements)
    doubts = (fate.reason for fate in fates if fate and fate.status == "unknown" and fate.reason != ONLY_A_COPY)
    withheld = None if past.withheld is None else f"entry {past.withheld} about the file is withheld"
    # A log without proofs is searched instead, which leaves only a notice.
    unread = None if past.is_searched else past.gap
    if cause := withheld or unread or next(doubts, None):
        problem = "the node doesn't show what became of the file's earlier statements, so it was skipped"
        raise unusable(f"{problem}: {cause}; ask another node, or give vouch_again=True")


def not_checked(pasts: Sequence[Past]) -> list[Notice]:
    fates = (each.claim.verdict.withdrawal for past in pasts for each in past.statements)
    gap = next((past.gap for past in pasts if past.gap), None)
    gap = gap or next((fate.reason for fate in fates if fate and fate.status == "unknown"), None)
    message = f"can't tell whether the file was withdrawn, or has other sizes: {gap}"
    return [Notice("not-checked", message)] if gap else []


def not_enrolled(past: Past) -> list[Notice]:
    if not past.conclusion or not past.standing or past.standing.role == "attestor":
        return []
    owners = (each.federation for each in past.conclusion.statements if each.stands and not each.is_finding)
    owner = next(filter(None, owners), None)
    message = f"your key is not enrolled as an attestor, so its words don't correct those of {owner}"
    return [Notice("not-enrolled", message)] if owner else []


def inherit(subject: Subject, past: Past, desk: Desk) -> tuple[list[Subject], list[Notice]]:
    """The subjects for a new caption: all sizes that still stand, or else the file alone."""
    photos = _photos_in(past)
    # A statement whose fate the log leaves open may have been withdrawn.
    standing = [each for each in photos if each.stands and desk.counts(each) and not each.claim.verdict.failed]
    near = [each for each in standing if digest_of(subject) in each.digests]
    if not near:
        return [subject], _left_out([subject], photos)

    # A run over an archive logs each size as a photo of its own.
    model = next((each for each in near if len(set(each.digests)) > 1), near[0])
    sources = [each for each in standing if _picture_of(each) == _picture_of(model)]
    offered = [subject for each in sources for subject in subjects_in(each.claim.attestation)]
    # Under the earlier names alone, the writer's own file would count as renamed.
    if is_renamed(subject, offered):
        offered.append(subject)
    subjects = _merge(offered, digest_of(subject))

    own = {digest for each in filter(desk.is_own, sources) for digest in each.digests}
    foreign = set(map(digest_of, subjects)) - own - {digest_of(subject)}
    borrowed = [size for size in sizes_of(map(Link, sources)) if size.sha256 in foreign]
    taken = _notice_of_sizes("colleagues-sizes", "the caption takes these sizes from a colleague", borrowed)
    return subjects, taken + _left_out(subjects, photos)


def unreached(subjects: Sequence[Subject], past: Past, desk: Desk) -> list[Notice]:
    """Names the standing sizes that a caption with sizes of its own doesn't reach."""
    return _left_out(subjects, [each for each in _photos_in(past) if each.stands and desk.counts(each)])


def is_known_caption(caption: object, past: Past) -> bool:
    """Whether a photo has had a caption before."""
    return any(each.said.caption == caption for each in _photos_in(past))


def _photos_in(past: Past) -> list[Known]:
    """The author's plain photo statements about a file and its originals, the newest first."""
    far = past.conclusion.far if past.conclusion else []
    return photos_among(each for each in (*past.statements, *far) if each.is_plain)


def _picture_of(photo: Known) -> tuple[str, str]:
    """The original's digest and hash."""
    original = subjects_in(photo.claim.attestation)[0]
    return digest_of(original), text_of(fields_of(original["annotations"])["pdq"])


def _merge(offered: Sequence[Subject], kept: str) -> list[Subject]:
    """Each subject once, as many as fit. The last place is held for the digest `kept`."""
    merged: dict[tuple[str, object], Subject] = {}
    has_kept = False
    for subject in offered:
        has_kept |= digest_of(subject) == kept
        if len(merged) < MAX_RENDITIONS + has_kept:
            merged.setdefault((digest_of(subject), bound_name(subject)), subject)
    return list(merged.values())


def _left_out(subjects: Sequence[Subject], photos: Sequence[Known]) -> list[Notice]:
    reached = set(map(digest_of, subjects))
    sizes = [size for size in sizes_of(map(Link, photos)) if size.sha256 not in reached]
    return _notice_of_sizes("sizes-left-out", "the caption doesn't reach these sizes", sizes)


def _notice_of_sizes(kind: Kind, text: str, sizes: Sequence[Size]) -> list[Notice]:
    names = ", ".join(quoted(size.name or size.url or size.sha256) for size in sizes)
    return [Notice(kind, f"{text}: {names}", tuple(size.sha256 for size in sizes))] if sizes else []
