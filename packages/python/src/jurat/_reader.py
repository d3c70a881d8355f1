"""Binary layouts."""

from ._text import Unreadable, from_utf8


def unsigned(number: int, width: int) -> bytes:
    return number.to_bytes(width, "big")


def prefixed(text: str, width: int = 1) -> bytes:
    """A text after its length."""
    return unsigned(len(text.encode()), width) + text.encode()


class Reader:
    """A cursor over bytes. `check` is the check that fails if they don't have the layout."""

    def __init__(self, data: bytes, check: str = "policy") -> None:
        self.data = data
        self.check = check
        self.position = 0

    def take(self, length: int) -> bytes:
        if self.position + length > len(self.data):
            raise Unreadable(self.check, "the data is cut short")
        self.position += length
        return self.since(self.position - length)

    def number(self, width: int) -> int:
        return int.from_bytes(self.take(width), "big")

    def block(self, width: int) -> bytes:
        """Reads bytes that follow their length."""
        return self.take(self.number(width))

    def text(self) -> str:
        text = from_utf8(self.block(1))
        if text is None:
            raise Unreadable(self.check, "a text is not UTF-8")
        return text

    def since(self, position: int) -> bytes:
        return self.data[position : self.position]

    def rest(self) -> bytes:
        return self.take(len(self.data) - self.position)

    def end(self) -> None:
        if self.rest():
            raise Unreadable(self.check, "the data has bytes after its end")
