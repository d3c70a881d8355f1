"""Events of an audit log. Each becomes a salted record, of which the log gets only the digest (docs/formats.md)."""

import hmac
import json
from decimal import Decimal

from ._key import Key
from ._statement import signed_message
from ._text import to_base64

# No log takes this payload type, so the signature under it is never published.
SALT_TYPE = "application/vnd.jurat.event-salt"
JSON = json.JSONEncoder(allow_nan=False)


class AuditEvent:
    """Bytes or a JSON value, with an id that you choose, such as the key of its row.

    The id tells a retry from a second event: the same id and content are logged only once by a key, however often you
    send them. Equal contents with different ids are different events.
    """

    __slots__ = ("_members", "id")

    def __init__(self, id: str | int, content: object) -> None:
        """Raises `TypeError` or `ValueError` for a content that JSON can't express."""
        if isinstance(id, bool) or not isinstance(id, str | int) or id == "":
            raise TypeError("an event's id is a whole number, or a string that is not empty")
        self.id = id
        if isinstance(content, bytes | bytearray | memoryview):
            written = f'"bytes":"{to_base64(bytes(content))}"'
        else:
            # An event that is read back from a database has strings for names, and must get the same record.
            written = f'"event":{_canonical(json.loads(JSON.encode(content), object_pairs_hook=_sorted_members))}'
        self._members = f'"id":{JSON.encode(str(id))},{written}'.encode()

    def __repr__(self) -> str:
        return f"<AuditEvent {self.id!r}>"


def _sorted_members(pairs: list[tuple[str, object]]) -> dict[str, object]:
    members = dict(sorted(pairs, key=lambda pair: pair[0].encode("utf-16-be", "surrogatepass")))
    if len(members) < len(pairs):
        raise ValueError("an event has two members whose names are the same in JSON")
    return members


def _canonical(value: object) -> str:
    """Writes what JavaScript would (RFC 8785), so that a retry from there logs nothing twice."""
    if isinstance(value, dict):
        members = (f"{JSON.encode(name)}:{_canonical(each)}" for name, each in value.items())
        return f"{{{','.join(members)}}}"
    if isinstance(value, list):
        return f"[{','.join(map(_canonical, value))}]"
    return _canonical_number(value) if isinstance(value, float) else JSON.encode(value)


def _canonical_number(number: float) -> str:
    if number == 0:
        return "0"
    if 1e-6 <= abs(number) < 1e21:
        return format(Decimal(repr(number)), "f").removesuffix(".0")
    digits, _, exponent = repr(number).partition("e")
    return f"{digits}e{int(exponent):+}"


def salt_secret_of(key: Key) -> bytes:
    """Salts come from the key, so a retry after a crash finds the same ones, and nobody has to store them first."""
    return key.sign(signed_message(SALT_TYPE, b""))


def record_of(event: AuditEvent, secret: bytes) -> bytes:
    salt = hmac.digest(secret, event._members, "sha256").hex()
    return b'{%b,"salt":"%b"}\n' % (event._members, salt.encode())
