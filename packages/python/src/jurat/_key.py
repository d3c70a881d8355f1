"""An attestor's key, and its file as `jurat keygen` writes it. No error quotes the file."""

import contextlib
import re
import secrets
import struct
import unicodedata

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.kdf.argon2 import Argon2id

from ._content import Content, read
from ._saved import restore_text
from ._text import from_base64, to_base64
from ._vkey import LOG, is_key_name, write_vkey

MAX_FILE_BYTES = 4096
# Version, memory, passes, salt and nonce.
HEADER = struct.Struct(">BII16s12s")
MEMORY_KIB = 64 * 1024
MAX_MEMORY_KIB = 1024 * 1024
PASSES = 3
MAX_PASSES = 16


class Key:
    """An attestor's key, from `generate_key` or `read_key`. `vkey` is its public part."""

    def __init__(self, name: str, secret: bytes) -> None:
        if not is_key_name(name):
            raise ValueError("a key's name has 1 to 255 bytes, without spaces or plus signs")
        self._secret = Ed25519PrivateKey.from_private_bytes(secret)
        self.name = name
        self.vkey = write_vkey(name, LOG, self._secret.public_key().public_bytes_raw())

    def __repr__(self) -> str:
        return f"<Key {self.vkey}>"

    def sign(self, message: bytes) -> bytes:
        return self._secret.sign(message)

    def export(self, *, passphrase: str | None = None) -> bytes:
        """Returns the content of a key file, sealed if there is a passphrase."""
        typed = to_base64(bytes([LOG]) + self._secret.private_bytes_raw())
        line = f"PRIVATE+KEY+{self.name}+{self.vkey.split('+')[1]}+{typed}\n".encode()
        if passphrase is None:
            return line
        if not passphrase:
            raise ValueError("the passphrase is empty")

        header = HEADER.pack(1, MEMORY_KIB, PASSES, secrets.token_bytes(16), secrets.token_bytes(12))
        cipher, nonce = _cipher(header, unicodedata.normalize("NFC", passphrase))
        sealed = header + cipher.encrypt(nonce, line, header + self.name.encode())
        return f"JURAT+SEALED+{self.name}+{to_base64(sealed)}\n".encode()


def generate_key(name: str) -> Key:
    """Creates a key. Raises `ValueError` for a name with spaces or plus signs."""
    return Key(name, secrets.token_bytes(32))


def read_key(file: Content, *, passphrase: str | None = None) -> Key:
    """Reads a key file. Raises `ValueError` if it is not one, or if its passphrase is wrong."""
    line = _key_line(read(file, MAX_FILE_BYTES))
    if sealed := re.fullmatch(r"JURAT\+SEALED\+([^+]+)\+(.+)", line):
        line = _key_line(_unseal(sealed[1], from_base64(sealed[2]) or b"", passphrase))

    plain = re.fullmatch(r"PRIVATE\+KEY\+([^+]+)\+[^+]+\+(.+)", line)
    typed = plain and from_base64(plain[2])
    if not plain or not typed or len(typed) != 33 or typed[0] != LOG:
        raise ValueError("not an attestor's key file")

    key = Key(plain[1], typed[1:])
    if _key_line(key.export()) != line:
        raise ValueError("the key file is damaged: its key id does not match")
    return key


def _key_line(file: bytes) -> str:
    """The only line that is not a comment, or nothing."""
    text = restore_text(file) if len(file) <= MAX_FILE_BYTES else ""
    lines = [line for line in text.split("\n") if line and not line.startswith("#")]
    return lines[0] if len(lines) == 1 else ""


def _unseal(name: str, sealed: bytes, passphrase: str | None) -> bytes:
    if not passphrase:
        raise ValueError("the key needs its passphrase")
    header = sealed[: HEADER.size]
    # Systems type an accent in different ways. Older keys were sealed with the passphrase as it was typed.
    for spelling in dict.fromkeys((unicodedata.normalize("NFC", passphrase), passphrase)):
        with contextlib.suppress(InvalidTag, ValueError, struct.error):
            cipher, nonce = _cipher(header, spelling)
            return cipher.decrypt(nonce, sealed[HEADER.size :], header + name.encode())
    raise ValueError("the passphrase is wrong, or the key file is damaged")


def _cipher(header: bytes, passphrase: str) -> tuple[ChaCha20Poly1305, bytes]:
    version, memory, passes, salt, nonce = HEADER.unpack(header)
    if version != 1 or memory > MAX_MEMORY_KIB or passes > MAX_PASSES:
        raise ValueError("the key file is damaged")
    key = Argon2id(salt=salt, length=32, iterations=passes, lanes=1, memory_cost=memory).derive(passphrase.encode())
    return ChaCha20Poly1305(key), nonce
