"""The bad news that reaches a reader who trusts one key of a federation, and not the others.

A colleague is another attestor of the federation in which a trusted key was enrolled when it made a statement about the
file. A colleague's findings, corrections and erased entries count against that statement, and vouch for nothing.
"""

from collections.abc import Iterable

from ._identity import Standing, fingerprint_of, is_in_term
from ._known import Known
from ._lookup import Search


def _was_enrolled(standing: Standing | None, index: int) -> bool:
    return standing is not None and standing.enrolled_index is not None and is_in_term(standing, index)


def holder_of(statement: Known) -> str | None:
    """The federation in which the log proves a key to have been when it made a statement."""
    return statement.federation if _was_enrolled(statement.claim.verdict.attestor_key, statement.index) else None


class Colleagues:
    def __init__(self, statements: Iterable[Known] = ()) -> None:
        """`statements` has all that are known about the file."""
        # A thief or a node can get a statement withdrawn or undecided, which must not shed a finding.
        vouching = (each for each in statements if each.is_theirs and not each.is_finding and not each.is_void)
        self.federations = {holder for holder in map(holder_of, vouching) if holder}
        self._standings: dict[str | None, Standing] = {}

    def identify(self, search: Search, key: bytes) -> bool:
        """Asks whether a key ever was a colleague. Returns `False` if the log proves nothing."""
        standing = search.proven_standing(key)
        federation = standing.federation if standing and standing.role == "attestor" else None
        if standing and federation and federation.id in self.federations:
            self._standings[fingerprint_of(key)] = standing
        return standing is not None

    def has(self, signer: str | None, index: int) -> bool:
        """Whether a key was a colleague when it made an entry."""
        return _was_enrolled(self._standings.get(signer), index)
