"""Events of an audit log. Each becomes a salted record, of which the log gets only the digest (docs/formats.md)."""

import hmac
import json

from ._key import Key
from ._statement import signed_message
from ._text import to_base64

# No log takes this payload type, so the signature under it is never published.
SALT_TYPE = "application/vnd.jurat.event-salt"
JSON = json.JSONEncoder(separators=(",", ":"), sort_keys=True, allow_nan=False)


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
            written = f'"event":{JSON.encode(content)}'
        self._members = f'"id":{JSON.encode(str(id))},{written}'.encode()

    def __repr__(self) -> str:
        return f"<AuditEvent {self.id!r}>"


def salt_secret_of(key: Key) -> bytes:
    """Salts come from the key, so a retry after a crash finds the same ones, and nobody has to store them first."""
    return key.sign(signed_message(SALT_TYPE, b""))


def record_of(event: AuditEvent, secret: bytes) -> bytes:
    salt = hmac.digest(secret, event._members, "sha256").hex()
    return b'{%b,"salt":"%b"}\n' % (event._members, salt.encode())
