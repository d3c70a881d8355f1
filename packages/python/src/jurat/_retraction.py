"""The statements that go with a file when it is withdrawn."""

from dataclasses import dataclass, field

from ._desk import Desk, Glimpse, Past
from ._family import Family
from ._known import Known, newest_first
from ._sizes import photos_among


@dataclass
class Retraction:
    family: Family
    ever: Family
    """The photo with the files that only a superseded statement links to it."""
    gap: str | None
    """Why a statement may be missing."""
    taken: list[Known] = field(default_factory=list)
    """The statements to withdraw, in their order."""
    others: list[Known] = field(default_factory=list)
    """The statements about other photos that share a size."""
    shared: set[str] = field(default_factory=set)
    undecided: list[int] = field(default_factory=list)
    """The indexes of the undecided statements that link further files."""


def retraction_of(sha256: str, glimpse: Glimpse, desk: Desk, reason: str, *, colleagues: bool) -> Retraction:
    """With `colleagues`, an admin retracts for the whole federation."""

    def is_open(statement: Known) -> bool:
        return statement.is_plain and statement.withdrawn == "no" and (colleagues or desk.is_own(statement))

    def is_of_this_call(statement: Known) -> bool:
        return statement.is_plain and desk.is_own(statement) and _reason_of(statement) == reason

    direct = list(filter(is_open, glimpse.found.statements))
    # An earlier attempt may have withdrawn the photo's statements, and failed to look up one of their sizes.
    links = direct or filter(is_of_this_call, glimpse.found.statements)
    own = Family(sha256, [each.digests for each in photos_among(links)])
    found = _of_federation(sha256, glimpse, desk) if colleagues else Retraction(own, own, glimpse.gap)
    family = found.family

    linked: list[Known] = []
    for size in sorted(family.sizes - {sha256}):
        seen = desk.glimpse_of(size)
        about = seen.found
        found.gap = found.gap or seen.gap
        if sharing := other_photos_in(about, family):
            found.others += sharing
            found.shared.add(size)
            # A statement about a shared size alone may be meant for either photo, so it stays too.
            linked += filter(family.owns, about.statements)
        else:
            linked += (each for each in about.statements if not family.is_other_photo(each))
    # The photo's statements go last. After a failure, they lead the next attempt to its other sizes.
    found.taken = [each for each in newest_first(linked)[::-1] if is_open(each) and sha256 not in each.digests] + direct
    found.others = newest_first(found.others)[::-1]
    return found


def other_photos_in(past: Past, family: Family) -> list[Known]:
    return [each for each in past.statements if each.is_plain and each.stands and family.is_other_photo(each)]


def _of_federation(sha256: str, glimpse: Glimpse, desk: Desk) -> Retraction:
    """Finds the files that share an original with a file."""
    links: list[list[str]] = []
    named: list[list[str]] = []
    read = list(glimpse.found.statements)
    gap = glimpse.gap
    for original in {each.digests[0] for each in _photos_in(glimpse.found)}:
        of_original = glimpse if original == sha256 else desk.glimpse_of(original)
        gap = gap or of_original.gap
        read += of_original.found.statements
        photos = [each for each in _photos_in(of_original.found) if each.digests[0] == original]
        current = [each.digests for each in photos if not any(_supersedes(later, each) for later in photos)]
        if any(sha256 in files for files in current):
            links += current
        named += (each.digests for each in photos)

    ever = Family(sha256, named)
    doubtful = photos_among(each for each in read if each.is_plain and each.may_stand and not each.stands)
    undecided = [each for each in doubtful if not ever.sizes.issuperset(each.digests)]
    if failed := next((each for each in undecided if each.claim.dating and each.claim.dating.has_failed), None):
        gap = gap or f"can't get the receipt that dates entry {failed.index}, which links further sizes"
    return Retraction(Family(sha256, links), ever, gap, undecided=[each.index for each in undecided])


def _photos_in(past: Past) -> list[Known]:
    """A thief's statement would link any file to the photo."""
    return photos_among(each for each in past.statements if each.is_plain and not each.is_stolen)


def _supersedes(later: Known, earlier: Known) -> bool:
    """Whether a signer has withdrawn one statement in favour of another. The first may have named a wrong file.

    Statements withdrawn for the same reason are parts of one retraction, which an admin must be able to finish.
    """
    return (
        later.index > earlier.index
        and later.claim.verdict.fingerprint == earlier.claim.verdict.fingerprint
        and earlier.withdrawn != "no"
        and _reason_of(later) != _reason_of(earlier)
    )


def _reason_of(statement: Known) -> str | None:
    withdrawal = statement.claim.verdict.withdrawal
    return withdrawal.reason if withdrawal else None
