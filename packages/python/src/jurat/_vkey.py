"""Named public keys as they are written everywhere (C2SP signed-note, "Verifier keys")."""

import functools
import re
from dataclasses import dataclass

from ._ed25519 import is_key
from ._text import from_base64, has_control, is_whole, sha256, to_base64

# What a key signs, the type byte of C2SP signed-note.
LOG, COSIGNER, ML_DSA_COSIGNER = 0x01, 0x04, 0x06
KEY_BYTES = {LOG: 32, COSIGNER: 32, ML_DSA_COSIGNER: 1312}
# The longest name, id and key need less.
MAX_VKEY_CHARACTERS = 2048
# Unicode's White_Space; `str.isspace` takes four control characters more.
WHITE_SPACE = re.compile("[\t-\r \x85\xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000]")


@dataclass(frozen=True)
class Vkey:
    """A key with its name; `key_id` finds its lines in a note."""

    text: str
    name: str
    key_id: bytes
    type: int
    key: bytes


def is_key_name(name: str) -> bool:
    """Whether a text can name a key: 1 to 255 bytes without white space, control character and `+`."""
    if "+" in name or WHITE_SPACE.search(name) or has_control(name) or not is_whole(name):
        return False
    return 0 < len(name.encode()) < 256


def write_vkey(name: str, key_type: int, key: bytes) -> str:
    typed = bytes([key_type]) + key
    key_id = sha256(name.encode(), b"\n", typed)[:4]
    return f"{name}+{key_id.hex()}+{to_base64(typed)}"


def parse_vkey(text: str) -> Vkey | None:
    return _parse_vkey(text) if len(text) <= MAX_VKEY_CHARACTERS else None


@functools.lru_cache(maxsize=1024)
def _parse_vkey(text: str) -> Vkey | None:
    name, _, rest = text.partition("+")
    key_id, _, typed = rest.partition("+")
    data = from_base64(typed)
    if not data or not is_key_name(name) or len(data) - 1 != KEY_BYTES.get(data[0]):
        return None
    if data[0] != ML_DSA_COSIGNER and not is_key(data[1:]):
        return None
    derived = sha256(name.encode(), b"\n", data)[:4]
    return Vkey(text, name, derived, data[0], data[1:]) if derived.hex() == key_id else None
