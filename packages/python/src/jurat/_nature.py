"""Whether a statement simply vouches for a file, or disputes it."""

from typing import NamedTuple

from ._json import Object, parse_pairs
from ._vkey import parse_vkey

PLAIN_TYPE = "urn:jurat:attestation:v1"


class Nature(NamedTuple):
    plain: bool
    finding: bool


def _names_a_key(name: str, value: object) -> bool:
    """Anyone can log a copy under another name, so this need not be the name in the envelope."""
    return name == "attestor" and isinstance(value, str) and parse_vkey(value) is not None


def nature_of(predicate_type: str, predicate: str | None) -> Nature:
    """Any other type or field than a caption may say that the file is false, so it is not plain."""
    pairs = parse_pairs(predicate or "{}")
    names = {pair[0] for pair in pairs if not _names_a_key(*pair)} if isinstance(pairs, Object) else set()
    return Nature(predicate_type == PLAIN_TYPE and names <= {"caption"}, "finding" in names)
