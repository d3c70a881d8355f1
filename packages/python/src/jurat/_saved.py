"""Text files as people have them: saved on Windows, sent by mail, opened in an editor."""

import codecs
from collections.abc import Callable
from typing import TypeVar

from ._text import Failure, Unreadable

Parsed = TypeVar("Parsed")


class Undecodable(ValueError):
    """A file is not text in a known encoding."""


def restore_text(data: bytes) -> str:
    """A text file as a plain editor would have saved it. Raises `Undecodable`.

    That is with LF at the end of each line, no blanks before it, and no empty lines at the start and end.
    """
    text = _decode(data)
    lines = [line.rstrip(" \t\r") for line in text.split("\n" if "\n" in text else "\r")]
    restored = "\n".join(lines).strip("\n")
    return restored and f"{restored}\n"


def parse_saved(data: bytes, parse: Callable[[bytes], Parsed]) -> Parsed:
    """Parses a text file as it is and, if that fails, as it was before an editor, mail or Windows changed it."""
    try:
        return parse(data)
    except Failure as failure:
        try:
            return parse(restore_text(data).encode())
        except Undecodable as cause:
            raise Unreadable(failure.check, str(cause)) from None
        except Failure:
            raise failure from None


def _decode(data: bytes) -> str:
    """Only a byte-order mark makes a file UTF-16."""
    encoding = "UTF-16" if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "UTF-8"
    if data.startswith(codecs.BOM_UTF32_LE) or 0 in data[:2]:
        raise Undecodable("the file looks like UTF-16 without a byte-order mark, or UTF-32; save it as UTF-8")
    try:
        return data.decode(encoding).lstrip("\ufeff")
    except UnicodeError:
        raise Undecodable(f"the file is not valid {encoding}; save it as UTF-8") from None
