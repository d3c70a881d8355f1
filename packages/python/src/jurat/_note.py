"""Signed notes (C2SP signed-note), and the lines by which logs and witnesses sign checkpoints."""

import functools
import re
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.mldsa import MLDSA44PublicKey

from ._checkpoint import RECENT_CHECKPOINTS, parse_checkpoint
from ._ed25519 import holds
from ._signature_cache import cached
from ._text import Failure, Unreadable, from_base64, sha256
from ._vkey import COSIGNER, LOG, Vkey, is_key_name

MAX_NOTE_BYTES = 512 * 1024
MAX_TEXT_BYTES = 64 * 1024
MAX_LINE_BYTES = 8 * 1024
MAX_SIGNATURES = 100


@dataclass(frozen=True)
class Line:
    """Who claims to have signed, and the bytes to check."""

    name: str
    key_id: bytes
    data: bytes


@dataclass(frozen=True)
class Note:
    """A text and its signature lines, none of them checked."""

    text: str
    lines: tuple[Line, ...] = field(compare=False)
    whole: str


@functools.lru_cache(maxsize=RECENT_CHECKPOINTS)
def parse_note(note: str) -> Note:
    if len(note.encode()) > MAX_NOTE_BYTES:
        raise _malformed("the checkpoint's note is too long")
    text, separator, rest = note.rpartition("\n\n")
    if not separator:
        raise _malformed("the note has no empty line between text and signatures")
    text += "\n"
    *lines, last = rest.split("\n")
    if len(text.encode()) > MAX_TEXT_BYTES:
        raise _malformed("the note's text is too long")
    if re.search("[\x00-\x09\x0b-\x1f]", text):
        raise _malformed("the note has a control character; only LF may occur")
    if last != "":
        raise _malformed("the note's last line has no line feed; the receipt may be cut off")
    if not 0 < len(lines) <= MAX_SIGNATURES:
        raise _malformed(f"a note has 1 to {MAX_SIGNATURES} signatures")
    return Note(text, tuple(map(_parse_line, lines)), note)


def _parse_line(line: str) -> Line:
    name, separator, text = line.removeprefix("\u2014 ").partition(" ")
    data = from_base64(text) if line.startswith("\u2014 ") and separator else None
    if not data or len(data) < 5 or not is_key_name(name) or len(line.encode()) > MAX_LINE_BYTES:
        raise _malformed("a signature line is an em dash, a name and base64, with single spaces between")
    return Line(name, data[:4], data[4:])


def signers(
    note: Note, keys: Sequence[Vkey], refuse: Callable[[Vkey], Failure], outside: Collection[Vkey] = ()
) -> dict[Vkey, int]:
    """The listed keys that have signed a note, each once with its earliest time, which is 0 for logs.

    Lines by other keys are ignored; for one by a listed key that does not hold, `refuse` makes the error.
    The keys in `outside` may also have cosigned the plain checkpoint, without its extension lines.
    """
    plain = "\n".join(note.text.split("\n")[:3]) + "\n"
    known = [(key, key.key_id, note.text) for key in keys]
    known += [(key, _plain_id(key), plain) for key in outside if key.type == COSIGNER]
    signed: dict[Vkey, int] = {}
    for line in note.lines:
        # Names and ids can collide; the line holds if it does for one of the keys that it names.
        named = [(key, text) for key, key_id, text in known if (key.name, key_id) == (line.name, line.key_id)]
        signer = next((key for key, text in named if _line_holds(line.data, text, key)), None)
        if signer:
            time = 0 if signer.type == LOG else int.from_bytes(line.data[:8], "big")
            signed[signer] = min(time, signed.get(signer, time))
        elif named:
            raise refuse(named[-1][0])
    return signed


def _plain_id(vkey: Vkey) -> bytes:
    """The key id under which a note carries a cosignature of the plain checkpoint."""
    return sha256(vkey.name.encode(), b"\n\xffjurat/v1/plain-cosignature", vkey.key)[:4]


def _line_holds(data: bytes, text: str, vkey: Vkey) -> bool:
    if vkey.type == LOG:
        return holds(data, text.encode(), vkey.key)
    time, signature = int.from_bytes(data[:8], "big"), data[8:]
    if len(data) < 8 or time >> 63:
        return False
    if vkey.type == COSIGNER:
        return holds(signature, f"cosignature/v1\ntime {time}\n{text}".encode(), vkey.key)
    return _ml_dsa_holds(signature, _subtree_message(text, vkey.name, time), vkey.key)


@cached
def _ml_dsa_holds(signature: bytes, message: bytes, key: bytes) -> bool:
    try:
        MLDSA44PublicKey.from_public_bytes(key).verify(signature, message)
        return True
    except InvalidSignature:
        return False


def _subtree_message(text: str, cosigner: str, time: int) -> bytes:
    """What an ML-DSA cosigner signs: the whole tree, without the checkpoint's extension lines."""
    checkpoint = parse_checkpoint(text)
    named = [bytes([len(name.encode())]) + name.encode() for name in (cosigner, checkpoint.origin)]
    numbers = [number.to_bytes(8, "big") for number in (time, 0, checkpoint.size)]
    return b"".join((b"subtree/v1\n\0", named[0], numbers[0], named[1], *numbers[1:], checkpoint.root))


def _malformed(reason: str) -> Unreadable:
    return Unreadable("receipt", reason)
