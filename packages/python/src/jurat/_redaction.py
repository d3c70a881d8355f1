"""Stand-ins for erased and withheld entries. A decision proves an erasure; a withholding is the source's word."""

from dataclasses import dataclass

from ._identity import fingerprint, fingerprint_of
from ._reader import Reader
from ._source import unusable
from ._text import from_utf8, quoted, sha256
from ._tiles import Tiles

DECISION = b"\x01\x06"
ERASED = b"\x01\x86"
WITHHELD = b"\x01\x87"
MAX_REASON_CHARACTERS = 500


@dataclass(frozen=True, kw_only=True)
class Redacted:
    """A statement that can't be read. It may have confirmed the file, or disputed it."""

    index: int
    reason: str
    """Either "erased by decision N", or "withheld: " and the source's words."""
    decision: int | None = None
    """Index of the council's proven decision to erase it; `None` if this source withholds it."""
    fingerprint: str | None = None
    """Its signer's fingerprint, if it is erased."""


def redaction_about(digest: str, index: int, item: bytes, tiles: Tiles, size: int) -> Redacted | None:
    """Reads an item of a council's bundle, if it stands in for an entry about this digest."""
    if not item.startswith((ERASED, WITHHELD)):
        return None
    reader = Reader(item[2:], "registry")
    signer, keys = _read_tombstone(reader, index)
    if map_key_of(digest) not in keys:
        return None
    if item.startswith(WITHHELD):
        return _withheld(index, from_utf8(reader.rest()) or "")

    decision = _prove_decision(reader, tiles, size)
    if decision >= size:
        return _withheld(index, f"the source names decision {decision}, which its checkpoint does not prove")
    reason = f"erased by decision {decision}"
    return Redacted(index=index, reason=reason, decision=decision, fingerprint=fingerprint(signer.hex()))


def erased_keys(item: bytes, tiles: Tiles, size: int) -> list[bytes]:
    """The keys in the subject map of an erased entry's files, if the decision is proven."""
    reader = Reader(item[2:], "registry")
    _, keys = _read_tombstone(reader, int.from_bytes(item[2:10], "big"))
    return keys if _prove_decision(reader, tiles, size) < size else []


def _prove_decision(reader: Reader, tiles: Tiles, size: int) -> int:
    """Reads the decision that follows a tombstone, and proves it unless it is past the checkpoint."""
    tombstone = reader.since(0)
    decision = reader.number(8)
    if decision < size:
        tiles.prove(decision, DECISION + reader.take(32) + tombstone)
    return decision


def is_other_photo(stand_in: bytes, index: int, original: str) -> bool:
    """Whether a stand-in has several files, but not this original."""
    _, keys = _read_tombstone(Reader(stand_in[2:], "registry"), index)
    return len(keys) > 1 and map_key_of(original) not in keys


def map_key_of(digest: str) -> bytes:
    """A file's key in the subject map."""
    return sha256(b"\x13", bytes.fromhex(digest))


def _withheld(index: int, text: str) -> Redacted:
    return Redacted(index=index, reason=f"withheld: {quoted(text, MAX_REASON_CHARACTERS)}")


def _read_tombstone(reader: Reader, index: int) -> tuple[bytes, list[bytes]]:
    """The entry's signer, and its keys in the subject map."""
    if reader.number(8) != index:
        raise unusable(f"the stand-in for entry {index} describes another entry")
    # A search needs neither the entry's kind, length and hashes, nor the digest of its vkey.
    reader.take(2 + 2 + 32 + 32)
    signer = reader.take(32)
    reader.take(32)

    count = reader.number(2)
    return signer, [reader.take(32) for _ in range(count)]


def signer_in(stand_in: bytes) -> bytes:
    """The signer's key in a stand-in, unchecked."""
    return stand_in[78:110]


def signer_of(erased: Redacted, tiles: Tiles) -> bytes:
    """The key that signed an erased entry. Its bundle may be fetched again, so the proven fingerprint checks it."""
    key = signer_in(tiles.entry(erased.index))
    if fingerprint_of(key) != erased.fingerprint:
        raise unusable(f"the node has changed the stand-in for entry {erased.index}")
    return key
