"""GPS positions in the metadata of photos. All formats embed EXIF and XMP data as it is, so none has to be parsed."""

import itertools
import re
from typing import Literal

from ._content import Content, Digest, digest
from ._text import quoted

# Number of bytes at a file's start that are searched.
MAX_SEARCHED_BYTES = 256 * 1024 * 1024
# Number of EXIF headers that are followed. A photo has one for each embedded picture.
MAX_HEADERS = 64
EXIF_HEADER = re.compile(rb"II\*\0|MM\0\*")
LATITUDE_FIELD = re.compile(rb"GPSLatitude", re.IGNORECASE)
# The texts of a PNG file in which editors keep EXIF or XMP data, compressed or in hex.
PACKED_PROFILE = re.compile(
    rb"Raw profile type (exif|APP1|xmp)|zTXtXML:com.adobe.xmp|iTXtXML:com.adobe.xmp\0[^\0]", re.IGNORECASE
)
GPS_DIRECTORY = 0x8825
LATITUDE, LONGITUDE = 2, 4


def digest_and_warning(file: Content, url: str | None) -> tuple[str, str | None]:
    """Hashes a photo's file. If it gets an address, the same pass looks for a position, since a stream can't rewind."""
    if url is None or isinstance(file, Digest):
        return digest(file), None
    start = bytearray()
    sha256 = digest(file, lambda piece: start.extend(piece[: MAX_SEARCHED_BYTES - len(start)]))
    finding = _finding_in(start)
    advice = "which anyone can read if you serve it there: keep this file off your server, or take it down"
    return sha256, finding and f"the file for {quoted(url)} {finding} a GPS position, {advice}"


def _finding_in(data: bytearray) -> str | None:
    headers = itertools.islice(EXIF_HEADER.finditer(data), MAX_HEADERS)
    if any(_has_position(memoryview(data)[each.start() :]) for each in headers) or LATITUDE_FIELD.search(data):
        return "has"
    return "has packed metadata that may have" if PACKED_PROFILE.search(data) else None


def _has_position(exif: memoryview) -> bool:
    """Cameras without a fix write a directory without coordinates, and phones hide a position with zeros."""
    order: Literal["little", "big"] = "little" if exif[0] == ord("I") else "big"

    def number(at: int, length: int) -> int:
        return int.from_bytes(exif[at : at + length], order)

    def value_of(directory: int | None, tag: int) -> int | None:
        if directory is None:
            return None
        fields = range(directory + 2, min(len(exif), directory + 2 + 12 * number(directory, 2)), 12)
        return next((number(at + 8, 4) for at in fields if number(at, 2) == tag), None)

    gps = value_of(number(4, 4), GPS_DIRECTORY)
    places = (value_of(gps, tag) for tag in (LATITUDE, LONGITUDE))
    fractions = (at for at in places if at is not None and at + 24 <= len(exif))
    return any(number(at + part, 4) for at in fractions for part in (0, 8, 16))
