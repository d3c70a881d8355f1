"""Manifests: in-toto Statements of any size that are kept beside their receipts, and describe files or a folder."""

import codecs
import fnmatch
import os
import re
import unicodedata
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from ._content import Path, digest
from ._json import Object, Predicate, is_deeper, items_of, member_text, parse_pairs, text_of, value_or_text
from ._statement import STATEMENT_TYPE
from ._text import Failure, has_control, parse_hex_hash

MANIFEST_TYPE = "urn:jurat:manifest:v1"
MAX_MANIFEST_BYTES = 256 * 1024 * 1024
MAX_SUBJECTS = 500_000
MAX_NESTING = 256
MAX_NAME_BYTES = 4096
MAX_PATTERNS = 256
MAX_PATTERN_BYTES = 255
MAX_SHOWN_PREDICATE_BYTES = 65536
REFUSED_NAME = re.compile(r"[\\\x00-\x1f\x7f-\x9f]|^[A-Za-z]:|(^|/)\.{0,2}(/|$)")


@dataclass(frozen=True, kw_only=True)
class Manifest:
    """What a manifest says, and how a folder differs from it."""

    sha256: str
    private: bool
    folder: bool
    subjects: int
    predicate_type: str
    predicate: Predicate
    """`None` if there is none, or if it has more than 64 KiB."""
    exclude: tuple[str, ...]
    name: str | None = None
    """The manifest's name for the file, if a single file was checked."""
    missing: tuple[str, ...] = ()
    added: tuple[str, ...] = ()
    changed: tuple[str, ...] = ()
    excluded: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Subject:
    name: str | None
    sha256: str | None
    symlink: str | None


def _invalid(problem: str) -> Failure:
    return Failure("manifest", f"the manifest is not valid: {problem}")


def _demand(condition: object, problem: str) -> None:
    if not condition:
        raise _invalid(problem)


def unedited(data: bytes) -> bytes:
    """Removes what editors add: a byte-order mark, and white space at the end."""
    return data.removeprefix(codecs.BOM_UTF8).rstrip(b" \t\n\f\r")


def parse_manifest(data: bytes) -> tuple[Manifest, list[Subject], str | None]:
    """Also returns the whole predicate, as it was signed."""
    try:
        text = unedited(data).decode()
        _demand(not is_deeper(text, MAX_NESTING), f"it is nested deeper than {MAX_NESTING} levels")
        statement = parse_pairs(text)
    except ValueError:
        raise _invalid("it is not JSON in UTF-8") from None
    kind, subject, predicate_type, predicate = _fields(statement, "_type", "subject", "predicateType", "predicate")
    _demand(kind == STATEMENT_TYPE, f"_type is not {STATEMENT_TYPE}")
    _demand(text_of(predicate_type) and not has_control(text_of(predicate_type)), "predicateType is not a URI")
    _demand(isinstance(predicate, Object | None), "predicate is not an object")

    items = items_of(subject)
    _demand(0 < len(items) <= MAX_SUBJECTS, f"it needs 1 to {MAX_SUBJECTS} subjects")
    subjects = [_parse_subject(item) for item in items]

    [annotations] = _fields(items[0], "annotations")
    exclude, salt = _fields(Object() if annotations is None else annotations, "exclude", "salt")
    if exclude is not None:
        _check_names([subject.name or "" for subject in subjects])
        subjects.sort(key=lambda subject: subject.name or "")

    written = None if predicate is None else member_text(text, "predicate")
    manifest = Manifest(
        sha256=digest(data),
        private=_string(salt) is not None,
        folder=exclude is not None,
        subjects=len(subjects),
        predicate_type=text_of(predicate_type),
        predicate=value_or_text(written) if written and len(written.encode()) <= MAX_SHOWN_PREDICATE_BYTES else None,
        exclude=() if exclude is None else _parse_patterns(exclude),
    )
    return manifest, subjects, written


def own_subjects(subjects: list[Subject], path: str) -> list[Subject]:
    """The subjects that share the most trailing parts with a path. Only these can vouch for the file there."""
    own: list[Subject] = []
    tail = ""
    for part in reversed(normal(path).split("/")):
        tail = f"/{part}{tail}"
        closer = [subject for subject in own or subjects if normal("/" + (subject.name or "")).endswith(tail)]
        if not closer:
            break
        own = closer
    return sorted(own, key=lambda subject: normal(subject.name or "").split("/")[::-1])


def _fields(value: object, *known: str) -> list[object]:
    if not isinstance(value, Object):
        raise _invalid("an object is missing, or is something else")
    pairs = [pair for pair in value if _string(pair[0]) in known]
    fields = dict(pairs)
    _demand(len(fields) == len(pairs), "a field occurs twice")
    return [fields.get(name) for name in known]


def _string(value: object) -> str | None:
    if value is None:
        return None
    text = text_of(value)
    _demand(text == value, "a string is something else, or has half a character")
    return text


def _parse_subject(value: object) -> Subject:
    name, digests, _ = _fields(value, "name", "digest", "annotations")
    sha256, symlink = map(_string, _fields(digests, "sha256", "symlink"))
    has_one = (sha256 is None) != (symlink is None) and parse_hex_hash(sha256 or symlink)
    _demand(has_one, "a subject needs either sha256 or symlink, as 64 lower-case hex digits")
    return Subject(_string(name), sha256, symlink)


def _parse_patterns(value: object) -> tuple[str, ...]:
    patterns = tuple(map(text_of, items_of(value)))
    _demand(type(value) is list and len(patterns) <= MAX_PATTERNS, f"exclude lists at most {MAX_PATTERNS} patterns")
    for pattern in patterns:
        is_plain = len(pattern.encode()) <= MAX_PATTERN_BYTES and not re.search(r"[\[\]\\]|\*\*", pattern)
        _demand(is_plain and all(pattern.removeprefix("/").split("/")), "a pattern is not allowed")
    return patterns


def _check_names(names: list[str]) -> None:
    for name in names:
        is_plain = len(name.encode()) <= MAX_NAME_BYTES and not REFUSED_NAME.search(name)
        _demand(is_plain and name == normal(name), "a name is not a path inside the folder, in normal form C")
    _demand(len(set(map(str.lower, names))) == len(names), "two names differ at most in case")


def normal(name: str) -> str:
    return unicodedata.normalize("NFC", name)


def is_excluded(path: str, patterns: Sequence[str]) -> bool:
    segments = path.split("/")

    def excludes(pattern: str) -> bool:
        if "/" not in pattern:
            return any(fnmatch.fnmatchcase(segment, pattern) for segment in segments)
        wanted = pattern.removeprefix("/").split("/")
        return len(wanted) <= len(segments) and all(map(fnmatch.fnmatchcase, segments, wanted))

    return any(map(excludes, patterns))


def compare_folder(manifest: Manifest, subjects: list[Subject], folder: Path) -> Manifest:
    """Walks a folder and looks each path up, so no path from the manifest is ever opened."""
    _demand(manifest.folder, "it does not describe a whole folder")
    unseen = {subject.name or "": subject for subject in subjects}
    added = []
    changed = []
    excluded = []

    for path, entry in _walk(folder, manifest.exclude):
        if is_excluded(path, manifest.exclude):
            excluded.append(path)
        elif path not in unseen:
            added.append(path)
        elif not _is_unchanged(entry, unseen.pop(path)):
            changed.append(path)

    return replace(
        manifest,
        missing=tuple(sorted(unseen)),
        added=tuple(sorted(added)),
        changed=tuple(sorted(changed)),
        excluded=tuple(sorted(excluded)),
    )


def _walk(folder: Path, patterns: Sequence[str]) -> Iterator[tuple[str, os.DirEntry[str]]]:
    """Yields everything but the folders that it enters. It enters neither links nor excluded folders."""
    waiting = [("", folder)]
    while waiting:
        prefix, place = waiting.pop()
        for entry in list(os.scandir(place)):
            path = prefix + normal(entry.name)
            if entry.is_dir(follow_symlinks=False) and not is_excluded(path, patterns):
                waiting.append((f"{path}/", entry))
            else:
                yield path, entry


def _is_unchanged(entry: os.DirEntry[str], subject: Subject) -> bool:
    if entry.is_symlink():
        return digest(os.fsencode(normal(os.readlink(entry).replace(os.sep, "/")))) == subject.symlink
    return entry.is_file() and digest(entry) == subject.sha256
