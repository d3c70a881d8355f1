"""The spellings of bytes, hashes and numbers that the text formats share: one for each value."""

import binascii
import hashlib
import re

MAX_QUOTED_CHARACTERS = 200
# Persian, Indic scripts and emoji are spelt with these.
JOINERS = "\u200c\u200d"
# Unicode's category Cc, which never changes.
CONTROL = re.compile("[\x00-\x1f\x7f-\x9f]")
SURROGATE = re.compile("[\ud800-\udfff]")
HEX_HASH = re.compile("[0-9a-f]{64}")
# The last digit has two trailing bits, which are zero.
BASE64_HASH = re.compile("[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=")
DECIMAL = re.compile("0|[1-9][0-9]{0,19}")


class Failure(Exception):
    """A check that a receipt did not pass, by its name in `jurat verify --json`."""

    status: int | None = None
    """The status of the HTTP response that has caused it, if any."""
    title: str | None = None
    """That response's kind of problem, such as "allowance used up". A node's titles never change."""
    retry_after: int | None = None
    """The seconds after which that response says to try again."""

    def __init__(self, check: str, reason: str):
        super().__init__(reason)
        self.check = check

    def __reduce__(self) -> tuple[object, ...]:
        # The default would call the constructor with the reason alone.
        return type(self), (self.check, str(self)), vars(self)


class Unrelated(Failure):
    """The evidence may be genuine, but it is about other content, or of another log."""


class Unreadable(Failure):
    """The receipt or the policy can't be read as one, so that nothing is known about the file."""


class Unwitnessed(Unreadable, Unrelated):
    """A checkpoint may only lack an outside witness. It proves nothing, and accuses nobody."""


def unusable(reason: str) -> Unreadable:
    """The log gave no usable answer, which says nothing about a file."""
    return Unreadable("registry", reason)


def from_utf8(data: bytes) -> str | None:
    try:
        return data.decode("utf-8")
    except UnicodeDecodeError:
        return None


def from_base64(text: str) -> bytes | None:
    """Bytes of padded standard base64 with zero trailing bits."""
    try:
        data = binascii.a2b_base64(text)
    except ValueError:
        return None
    # The decoder skips foreign characters; what it has read has one spelling.
    return data if to_base64(data) == text else None


def to_base64(data: bytes) -> str:
    return binascii.b2a_base64(data, newline=False).decode()


def parse_hex_hash(text: object) -> bytes | None:
    return bytes.fromhex(text) if isinstance(text, str) and HEX_HASH.fullmatch(text) else None


def parse_hash(text: str) -> bytes | None:
    return binascii.a2b_base64(text) if BASE64_HASH.fullmatch(text) else None


def parse_decimal(text: str) -> int | None:
    """An unsigned decimal number of at most 64 bits, without leading zeros."""
    number = int(text) if DECIMAL.fullmatch(text) else None
    return number if number is not None and number < 1 << 64 else None


def has_control(text: str) -> bool:
    return CONTROL.search(text) is not None


def is_whole(text: str) -> bool:
    """Whether a text has no half of a surrogate pair, which JSON can write and UTF-8 can't."""
    return text.isascii() or not SURROGATE.search(text)


def sha256(*parts: bytes) -> bytes:
    return hashlib.sha256(b"".join(parts)).digest()


def quoted(text: str | None, limit: int = MAX_QUOTED_CHARACTERS) -> str:
    """A message may be printed, so it has no control characters."""
    return "".join(each if each.isprintable() or each in JOINERS else " " for each in (text or "")[:limit])
