"""Whether a statement simply vouches for a file, or disputes it."""

from typing import NamedTuple

from ._json import Object, parse_pairs

PLAIN_TYPE = "urn:jurat:attestation:v1"


class Nature(NamedTuple):
    plain: bool
    finding: bool


def nature_of(predicate_type: str, predicate: str | None, attestor: str) -> Nature:
    """Any other type or field than a caption may say that the file is false, so it is not plain."""
    pairs = parse_pairs(predicate or "{}")
    names = {pair[0] for pair in pairs if pair != ("attestor", attestor)} if isinstance(pairs, Object) else set()
    return Nature(predicate_type == PLAIN_TYPE and names <= {"caption"}, "finding" in names)
