"""Attestations: an in-toto Statement in a DSSE envelope, signed with Ed25519."""

import functools
import json
import re
import string
from dataclasses import dataclass

from ._file_name import name_hash_in
from ._json import Object, is_deeper, member_text, parse_pairs
from ._reader import Reader
from ._text import Failure, from_base64, from_utf8, has_control, is_whole, parse_hex_hash, sha256, to_base64
from ._vkey import LOG, Vkey, parse_vkey, write_vkey

MAX_ENVELOPE_BYTES = 128 * 1024
MAX_ENTRY_BYTES = 65535
MAX_NESTING = 64
# That of in-toto Statements, or of those with a certain predicate.
PAYLOAD_TYPES = re.compile(r"application/vnd\.in-toto(\..+)?\+json", re.DOTALL)
STATEMENT_TYPE = "https://in-toto.io/Statement/v1"
STATEMENT_MEMBERS = ("_type", "subject", "predicateType", "predicate", "attestor")


# A string as it is written: only quotation marks and backslashes are escaped.
ESCAPED = r'([^"\\]*(?:\\["\\][^"\\]*)*)'
JSON = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False)
ENVELOPE = re.compile(
    r'{"payload":"([^"\\]*)","payloadType":"%s","signatures":\[{"keyid":"%s","sig":"([^"\\]*)"}]}' % (ESCAPED, ESCAPED)
)
# A laxer parser ignores underscores and case, and takes the long s and the Kelvin sign for letters.
FOLDING = str.maketrans(f"{string.ascii_uppercase}\u017f\u212a", f"{string.ascii_lowercase}sk", "_")
# Number of envelopes that stay parsed. A verdict meets each in a receipt, in the log, and in the node's receipt.
RECENT_ENVELOPES = 16


@dataclass(frozen=True)
class Statement:
    """What an attestor says: digests of the subjects with their names, and whether it names the attestor."""

    subjects: list[tuple[str | None, str | None]]
    predicate_type: str
    is_named: bool
    predicate: str | None
    name_hashes: list[str | None]
    """That in each subject's annotations."""


@dataclass(frozen=True)
class Attestation:
    """A signed statement; the signature is not checked."""

    attestor: Vkey
    signature: bytes
    payload_type: str
    payload: bytes
    statement: Statement

    def signed_message(self) -> bytes:
        """DSSE's pre-authentication encoding."""
        return signed_message(self.payload_type, self.payload)

    def leaf_hash(self) -> bytes:
        """The hash of the attestation as a leaf of the log."""
        return leaf_hash(self.attestor, self.signature, self.payload_type, self.payload)


def signed_message(payload_type: str, payload: bytes) -> bytes:
    return f"DSSEv1 {len(payload_type.encode())} {payload_type} {len(payload)} ".encode() + payload


def write_envelope(vkey: str, signature: bytes, payload_type: str, payload: bytes) -> bytes:
    signed = f'{{"keyid":{JSON.encode(vkey)},"sig":"{to_base64(signature)}"}}'
    kind = JSON.encode(payload_type)
    return f'{{"payload":"{to_base64(payload)}","payloadType":{kind},"signatures":[{signed}]}}'.encode()


def envelope_of(entry: bytes) -> bytes | None:
    """The envelope of an entry of the log, unless it is of another kind."""
    fields = Reader(entry, "attestation")
    if fields.take(2) != b"\1\1":
        return None
    vkey = write_vkey(fields.text(), fields.number(1), fields.take(32))
    return write_envelope(vkey, fields.take(64), fields.text(), fields.rest())


def leaf_hash(attestor: Vkey, signature: bytes, payload_type: str, payload: bytes) -> bytes:
    return sha256(b"\0", _entry(attestor, signature, payload_type, payload))


def _entry(attestor: Vkey, signature: bytes, payload_type: str, payload: bytes) -> bytes:
    name, kind = attestor.name.encode(), payload_type.encode()
    key = bytes([LOG]) + attestor.key
    return bytes([1, 1, len(name)]) + name + key + signature + bytes([len(kind)]) + kind + payload


def withdrawal_subject(attestation: Attestation) -> str:
    """The key's name is left out, so that a copy under another name is withdrawn too."""
    return sha256(b"jurat/v1/withdrawal\n", attestation.attestor.key, sha256(attestation.signed_message())).hex()


@functools.lru_cache(maxsize=RECENT_ENVELOPES)
def parse_attestation(data: bytes) -> Attestation:
    """Reads the envelope of a receipt, which has one spelling, and the statement in it."""
    text = from_utf8(data) if len(data) <= MAX_ENVELOPE_BYTES else None
    envelope = ENVELOPE.fullmatch(text or "")
    if not envelope:
        raise _refused("the receipt's attestation is not in its canonical form; the receipt was altered")
    payload, signature = from_base64(envelope[1]), from_base64(envelope[4])
    payload_type, key_id = (_unescaped(envelope[part]) for part in (2, 3))
    attestor = parse_vkey(key_id)
    if payload is None or signature is None or len(signature) != 64:
        raise _refused("the attestation's payload or signature is not base64")
    if attestor is None or attestor.type != LOG:
        raise _refused("the attestor's key is not a vkey")
    if not PAYLOAD_TYPES.fullmatch(payload_type) or len(payload_type.encode()) > 255 or has_control(payload_type):
        raise _refused("the payload type is not that of in-toto Statements")
    if len(_entry(attestor, signature, payload_type, payload)) > MAX_ENTRY_BYTES:
        raise _refused("the attestation is too long for the log")
    return Attestation(attestor, signature, payload_type, payload, _parse_statement(payload, attestor))


def _unescaped(text: str) -> str:
    return re.sub(r"\\(.)", r"\1", text) if "\\" in text else text


def _parse_statement(payload: bytes, attestor: Vkey) -> Statement:
    statement = _members(_parse_json(payload), STATEMENT_MEMBERS)
    if statement.get("_type") != STATEMENT_TYPE:
        raise _refused(f"_type is not {STATEMENT_TYPE}")
    subjects = statement.get("subject")
    if not isinstance(subjects, list) or isinstance(subjects, Object) or not subjects:
        raise _refused("a statement is about one artifact at least")
    predicate_type = _string(statement, "predicateType")
    if not predicate_type or has_control(predicate_type):
        raise _refused("predicateType is not a URI")
    if not isinstance(statement.get("predicate", Object()), Object):
        raise _refused("predicate is not an object")
    if statement.get("attestor", attestor.text) != attestor.text:
        raise _refused("the statement names another attestor")
    predicate = member_text(payload.decode(), "predicate")
    is_named = "attestor" in statement or _names(statement.get("predicate"), attestor, predicate or "")
    parsed = [_parse_subject(subject) for subject in subjects]
    return Statement(parsed, predicate_type, is_named, predicate, list(map(_name_hash_of, subjects)))


def _names(predicate: Object | None, attestor: Vkey, written: str) -> bool:
    """Whether a predicate names this attestor. What else it says under that name is its own business."""
    named = [value for name, value in predicate or () if name == "attestor"]
    is_plain = attestor.key_id.hex() in written and all(is_whole(name) for name, _ in predicate or ())
    return named == [attestor.text] and is_plain


def _parse_subject(subject: object) -> tuple[str | None, str | None]:
    """The SHA-256 digest and the name, as far as they are there."""
    members = _members(subject, ("name", "digest"))
    digests = _members(members.get("digest"), ())
    if not digests or not all(_string(digests, algorithm) for algorithm in digests):
        raise _refused("a subject has one digest at least, and none is empty")
    digest = digests.get("sha256")
    if digest is not None and not parse_hex_hash(digest):
        raise _refused("a sha256 is not 64 lower-case hex digits")
    return digest, _string(members, "name") if "name" in members else None


def _name_hash_of(subject: Object) -> str | None:
    annotations = dict(subject).get("annotations")
    return name_hash_in(dict(annotations)) if isinstance(annotations, Object) else None


def _parse_json(payload: bytes) -> object:
    text = from_utf8(payload)
    if is_deeper(text or "", MAX_NESTING):
        raise _refused("the statement is nested too deeply")
    try:
        return parse_pairs(text or "")
    except ValueError:
        raise _refused("the statement is not JSON in UTF-8") from None


def _members(value: object, known: tuple[str, ...]) -> dict[str, object]:
    """The members of an object: none twice, and none that a laxer parser would take for a known one."""
    if not isinstance(value, Object):
        raise _refused("an object is missing, or is something else")
    members = dict(value)
    if len(members) < len(value) or not all(map(is_whole, members)):
        raise _refused("an object has a member twice, or half a character in a name")
    others = {name.translate(FOLDING) for name in members if name not in known}
    if others and any(name.translate(FOLDING) in others for name in known):
        raise _refused("an object has a member that some parsers take for another")
    return members


def _string(members: dict[str, object], name: str) -> str:
    value = members.get(name)
    if not isinstance(value, str) or not is_whole(value):
        raise _refused(f"{name} is missing or not a string")
    return value


def _refused(reason: str) -> Failure:
    return Failure("attestation", reason)
