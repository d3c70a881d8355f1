"""Photo statements: one photo in all its sizes, with the hash by which its copies are found (docs/formats.md)."""

import json
import re
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass
from types import EllipsisType

from ._content import Content, name_of
from ._file_name import Subject as Subject
from ._json import fields_of, items_of, text_of, without_nulls
from ._nature import nature_of
from ._statement import Attestation
from ._text import parse_hex_hash

MAX_RENDITIONS = 16
MAX_SIDE_PIXELS = 2**32 - 1


@dataclass(frozen=True)
class Photo:
    """A picture as it is shown, after its EXIF turn. This package decodes nothing, so you supply these values."""

    pdq: str
    """The PDQ hash, as 64 hex digits. It reveals the photo's outlines."""
    width: int
    height: int
    url: str | None = None
    """The address at which you serve these very bytes. It is public for ever."""


@dataclass(frozen=True)
class Rendition:
    """Another size or format of a photo. Nothing checks that it shows the same picture."""

    file: Content
    _: KW_ONLY
    name: str | EllipsisType | None = ...
    """By default that in its path, unless the photo's own name is left out."""
    url: str | None = None
    """The address from which readers fetch it, to compare it with their copy."""
    width: int | None = None
    height: int | None = None


def subject_of(sha256: str, name: str | None) -> Subject:
    return without_nulls({"name": name, "digest": {"sha256": sha256}})


def subjects_in(attestation: Attestation) -> list[Subject]:
    """The subjects of a statement with all their members."""
    try:
        statement = fields_of(json.loads(attestation.payload, parse_int=_number))
    except (ValueError, RecursionError):
        return []
    return [fields_of(subject) for subject in items_of(statement.get("subject"))]


def digests_of_photo(attestation: Attestation) -> list[str]:
    """The digests of a photo's files. Any other statement has none."""
    # Parsing is slow, and a name is written either out or with escapes.
    if b"pdq" not in attestation.payload and b"\\u00" not in attestation.payload:
        return []
    statement = attestation.statement
    digests = [sha256 for sha256, _ in statement.subjects if sha256]
    if len(digests) != len(statement.subjects) or len(digests) > 1 + MAX_RENDITIONS:
        return []

    notes = fields_of(next(iter(subjects_in(attestation)), {}).get("annotations"))
    has_hash = parse_hex_hash(text_of(notes.get("pdq")))
    has_size = _is_side(notes.get("width")) and _is_side(notes.get("height"))
    is_finding = nature_of(statement.predicate_type, statement.predicate).finding
    return digests if has_hash and has_size and not is_finding else []


def describe_photo(
    original: Subject, photo: Photo, renditions: Sequence[tuple[Rendition, str]], has_names: bool
) -> list[Subject]:
    """The subjects of a new photo statement. Each rendition comes with its digest."""
    if not parse_hex_hash(photo.pdq.lower()):
        raise ValueError("a photo's PDQ hash has 64 hex digits")
    if len(renditions) > MAX_RENDITIONS:
        raise ValueError(f"a photo has at most {MAX_RENDITIONS} renditions")

    annotations = {"pdq": photo.pdq.lower(), **_size(photo.width, photo.height)}
    subjects = [original | _address(photo.url) | {"annotations": annotations}]
    for each, sha256 in renditions:
        default = name_of(each.file) if has_names else None
        subject = subject_of(sha256, default if isinstance(each.name, EllipsisType) else each.name)
        subject |= _address(each.url)
        if each.width is not None or each.height is not None:
            subject["annotations"] = _size(each.width, each.height)
        subjects.append(subject)
    return subjects


def _number(text: str) -> float:
    """Python refuses whole numbers with thousands of digits."""
    return int(text) if len(text) < 100 else float(text)


def _is_side(value: object) -> bool:
    """JavaScript can't tell 640.0 from 640, and all verifiers must agree."""
    if isinstance(value, bool) or not isinstance(value, int | float):
        return False
    return 1 <= value <= MAX_SIDE_PIXELS and value % 1 == 0


def _size(width: int | None, height: int | None) -> Subject:
    if not _is_side(width) or not _is_side(height):
        raise ValueError("a picture's width and height are whole numbers above 0")
    return {"width": width, "height": height}


def _address(url: str | None) -> Subject:
    """The address is not quoted, because it may have a password."""
    if url is not None and not re.fullmatch(r"https?://[^\s/?#@]+(/\S*)?", url):
        raise ValueError("a file's address is an http or https URL without spaces or a password")
    return without_nulls({"downloadLocation": url})
