"""The sizes that a retraction for a whole federation covers."""

from ._desk import Desk, Past
from ._known import Known
from ._sizes import photos_among


def all_sizes_of(sha256: str, past: Past, desk: Desk) -> tuple[set[str], set[str], str | None]:
    """The files that share an original with a file, its former sizes, and the reason if some may be missing.

    Only a superseded statement links a former size to the file.
    """
    sizes: set[str] = set()
    named: set[str] = set()
    gap = past.gap
    for original in {each.digests[0] for each in _photos_in(past)}:
        of_original = past if original == sha256 else desk.past_of(original)
        gap = gap or of_original.gap
        family = [each for each in _photos_in(of_original) if each.digests[0] == original]
        links = [each for each in family if not any(_supersedes(later, each) for later in family)]
        linked = {size for each in links for size in each.digests}
        if sha256 in linked:
            sizes |= linked
        named |= {size for each in family for size in each.digests}
    return sizes, named - sizes - {sha256}, gap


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
