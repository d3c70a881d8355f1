"""Keys that follow from their labels, so that every run writes the same tables."""

import base64
import functools
import hashlib
import json
import pathlib
from dataclasses import dataclass

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.asymmetric.mldsa import MLDSA44PrivateKey

LOG, COSIGNER, ML_DSA = 1, 4, 6
# ML-DSA signs with fresh randomness, so each signature is made once and kept.
ML_DSA_SIGNATURES = pathlib.Path(__file__).parent / "ml-dsa.json"


def sha256(*parts: bytes) -> bytes:
    return hashlib.sha256(b"".join(parts)).digest()


def b64(data: bytes) -> str:
    return base64.b64encode(data).decode()


def compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"))


def number(value: int, width: int = 8) -> bytes:
    return value.to_bytes(width, "big")


def block(data: bytes | str, width: int = 1) -> bytes:
    """Returns the data after its length."""
    data = data.encode() if isinstance(data, str) else data
    return number(len(data), width) + data


@dataclass(frozen=True)
class Key:
    label: str

    @functools.cached_property
    def seed(self) -> bytes:
        return sha256(self.label.encode())

    @functools.cached_property
    def public(self) -> bytes:
        return Ed25519PrivateKey.from_private_bytes(self.seed).public_key().public_bytes_raw()

    def sign(self, message: bytes) -> bytes:
        return Ed25519PrivateKey.from_private_bytes(self.seed).sign(message)


class WeakKey(Key):
    """The neutral point of the curve. One signature fits every message, so anyone can sign for it."""

    @functools.cached_property
    def public(self) -> bytes:
        return b"\1" + bytes(31)

    def sign(self, message: bytes) -> bytes:
        return self.public + bytes(32)


class MlDsaKey(Key):
    @functools.cached_property
    def public(self) -> bytes:
        return MLDSA44PrivateKey.from_seed_bytes(self.seed).public_key().public_bytes_raw()

    def sign(self, message: bytes) -> bytes:
        kept = json.loads(ML_DSA_SIGNATURES.read_bytes())
        name = sha256(self.seed, message).hex()
        if name not in kept:
            kept[name] = b64(MLDSA44PrivateKey.from_seed_bytes(self.seed).sign(message))
            ML_DSA_SIGNATURES.write_text(json.dumps(kept, indent=1) + "\n")
        return base64.b64decode(kept[name])


@dataclass(frozen=True)
class Signer:
    """A key with its name and its type in signed notes."""

    name: str
    kind: int
    key: Key

    def id_for(self, kind: bytes) -> bytes:
        return sha256(self.name.encode(), b"\n", kind, self.key.public)[:4]

    @property
    def id(self) -> bytes:
        return self.id_for(bytes([self.kind]))

    @property
    def vkey(self) -> str:
        return f"{self.name}+{self.id.hex()}+{b64(bytes([self.kind]) + self.key.public)}"

    def line(self, signature: bytes, key_id: bytes | None = None) -> str:
        return f"\u2014 {self.name} {b64((key_id or self.id) + signature)}\n"

    def sign(self, text: str, time: int = 0) -> str:
        """Returns this key's line in the note of a checkpoint. A log's Ed25519 signature has no time."""
        if self.kind == LOG:
            return self.line(self.key.sign(text.encode()))
        message = f"cosignature/v1\ntime {time}\n{text}".encode()
        if self.kind == ML_DSA:
            origin, size, root = text.split("\n")[:3]
            tree = block(origin) + number(0) + number(int(size)) + base64.b64decode(root)
            message = b"subtree/v1\n\0" + block(self.name) + number(time) + tree
        return self.line(number(time) + self.key.sign(message))

    def sign_plain(self, text: str, time: int) -> str:
        """Cosigns a checkpoint without its extension lines."""
        plain = "".join(text.splitlines(keepends=True)[:3])
        signature = self.key.sign(f"cosignature/v1\ntime {time}\n{plain}".encode())
        return self.line(number(time) + signature, self.id_for(b"\xffjurat/v1/plain-cosignature"))
