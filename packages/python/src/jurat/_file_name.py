"""How a subject binds its file's name: in plain text, or by a hash that keeps it out of the log (docs/formats.md)."""

import hashlib
import re
import unicodedata
from collections.abc import Iterable

from ._json import fields_of, text_of

Subject = dict[str, object]


def base_name(path: str) -> str:
    return unicodedata.normalize("NFC", path.rpartition("/")[2])


def _hash_of_whole_name(sha256: str, name: str) -> str:
    # Half a character, which a name from `os.listdir` may have, must not pass for any other.
    encoded = unicodedata.normalize("NFC", name).encode(errors="surrogatepass")
    return hashlib.sha256(b"jurat/v1/file-name\n" + bytes.fromhex(sha256) + encoded).hexdigest()


def hash_of_name(sha256: str, name: str) -> str:
    return _hash_of_whole_name(sha256, base_name(name))


def _image_in(name: str, sha256: str) -> str | None:
    """The name in `NAME@sha256:HEX`. It counts whole, since it has an image's registry and repository."""
    parts = re.fullmatch(r"(?s)(.+)@sha256:([0-9a-fA-F]{64})", name)
    return parts[1] if parts and parts[2].lower() == sha256 else None


def binds(signed: str | None, name_hash: str | None, sha256: str, name: str) -> bool:
    """Whether a subject with this digest binds the name of a file or an image, in plain text or by a hash."""
    return any(
        (name_hash if signed is None else hash_of(sha256, signed)) == hash_of(sha256, own)
        for hash_of, own in ((hash_of_name, name), (_hash_of_whole_name, _image_in(name, sha256)))
        if own is not None
    )


def with_image_name(subject: Subject, *, is_hashed: bool) -> Subject:
    """Binds the whole name of a subject that is named as an image."""
    sha256 = digest_of(subject)
    name = _image_in(text_of(subject.get("name")), sha256)
    if name is None:
        return subject
    if is_hashed:
        return without_name(subject) | {"annotations": {"nameHash": _hash_of_whole_name(sha256, name)}}
    return subject | {"name": name}


def name_hash_in(annotations: object) -> str | None:
    name_hash = fields_of(annotations).get("nameHash")
    return name_hash if isinstance(name_hash, str) else None


def digest_of(subject: Subject) -> str:
    return text_of(fields_of(subject["digest"]).get("sha256"))


def bound_name(subject: Subject) -> str | None:
    """The hash of the name that a subject binds in either form."""
    name = subject.get("name")
    return hash_of_name(digest_of(subject), name) if isinstance(name, str) else name_hash_in(subject.get("annotations"))


def without_name(subject: Subject) -> Subject:
    return _without("nameHash", {key: value for key, value in subject.items() if key != "name"})


def _without(annotation: str, subject: Subject) -> Subject:
    others = {key: value for key, value in fields_of(subject.get("annotations")).items() if key != annotation}
    rest = {key: value for key, value in subject.items() if key != "annotations"}
    return rest | {"annotations": others} if others else rest


def with_hashed_name(subject: Subject) -> Subject:
    name_hash = bound_name(subject)
    nameless = without_name(subject)
    if name_hash is None:
        return nameless
    return nameless | {"annotations": fields_of(nameless.get("annotations")) | {"nameHash": name_hash}}


def is_renamed(own: Subject, subjects: Iterable[Subject]) -> bool:
    """Whether some subjects bind a file only to other names than its own."""
    name = bound_name(own)
    signed = (bound_name(each) for each in subjects if digest_of(each) == digest_of(own))
    return name is not None and all(other not in (None, name) for other in signed)


def covers(signed: Subject, wanted: Subject) -> bool:
    """Whether a signed subject is a wanted one, in any revision. For a hash, it may have that name, or none."""
    signed, wanted = _without("revision", signed), _without("revision", wanted)
    name = name_hash_in(wanted.get("annotations"))
    if name is None:
        return signed == wanted
    return without_name(signed) == without_name(wanted) and bound_name(signed) in (None, name)
