"""Text files as people have them: saved on Windows, sent by mail, opened in an editor."""

from collections.abc import Callable
from typing import TypeVar

from ._text import Failure

Parsed = TypeVar("Parsed")
UTF8_MARK = b"\xef\xbb\xbf"


def restore_text(data: bytes) -> bytes:
    """A text file as a plain editor would have saved it.

    That is in UTF-8 without a byte-order mark, with LF at the end of each line, no blanks before it, and no empty lines at
    the start and end.
    """
    decoded = _decode_utf16(data)
    text = data if decoded is None else decoded
    start = 0
    while text.startswith(UTF8_MARK, start):
        start += len(UTF8_MARK)
    text = text[start:]
    lines = [line.rstrip(b" \t\r") for line in text.split(b"\n" if b"\n" in text else b"\r")]
    restored = b"\n".join(lines).strip(b"\n")
    return restored + b"\n" if restored else restored


def parse_saved(data: bytes, parse: Callable[[bytes], Parsed]) -> Parsed:
    """Parses a text file as it is and, if that fails, as it was before an editor, mail or Windows changed it."""
    try:
        return parse(data)
    except Failure as failure:
        try:
            return parse(restore_text(data))
        except Failure:
            raise failure from None


def _decode_utf16(data: bytes) -> bytes | None:
    """The bytes in UTF-8, if they are UTF-16. Without a mark, an ASCII character at the start gives it away."""
    marks = {b"\xff\xfe": "utf-16-le", b"\xfe\xff": "utf-16-be"}
    encoding = marks.get(data[:2])
    if encoding is None and len(data) > 1 and (data[0] == 0) != (data[1] == 0):
        encoding = "utf-16-be" if data[0] == 0 else "utf-16-le"
    if encoding is None:
        return None
    try:
        return (data[2:] if data[:2] in marks else data).decode(encoding).encode()
    except UnicodeError:
        return None
