"""All that a writer learns about a file or an event without a request. Nothing that is refused here reaches a node."""

import secrets
from collections.abc import Sequence
from dataclasses import dataclass
from types import EllipsisType

from ._content import Content, Digest, digest, name_of
from ._correction import Notice
from ._event import AuditEvent, record_of
from ._file_name import with_hashed_name, with_image_name, without_name
from ._intent import Intent
from ._manifest import parse_manifest
from ._memory import Signed
from ._photo import Subject, describe_photo, subject_of
from ._position import digest_and_warning
from ._sidecars import Folders, Sidecars
from ._writer import write_statement

SALT_BYTES = 32

Item = Content | AuditEvent


@dataclass(frozen=True, kw_only=True)
class Candidate:
    sha256: str
    subjects: Sequence[Subject] = ()
    """Those of a file's statement. Its own comes first."""
    record: bytes | None = None
    manifest: bytes | None = None
    is_nameless: bool = False
    """Whether the caller has left the name out."""
    notices: Sequence[Notice] = ()
    is_published: bool = False
    """Whether a receipt beside the file shows that the log has its digest."""
    manifests: Sequence[tuple[str, str]] = ()
    """The key's manifests beside the file, if their withdrawal has to stop the statement."""
    payloads: Sequence[bytes] = ()
    """The key's statements in the receipts beside the file."""
    checkpoints: Sequence[Signed] = ()
    """Those of the receipts beside the file, which the log must reach."""


def candidate_of(item: Item, name: str | EllipsisType | None, intent: Intent, folders: Folders) -> Candidate:
    if not isinstance(item, AuditEvent):
        return _of_file(item, name, intent, folders)
    if intent.private or intent.photo or isinstance(name, str):
        raise ValueError("an event is salted already, and has no name or photo; a caption or predicate would be public")
    record = record_of(item, intent.salt_secret)
    sha256 = digest(record)
    return Candidate(sha256=sha256, record=record)


def _of_file(file: Content, name: str | EllipsisType | None, intent: Intent, folders: Folders) -> Candidate:
    vkey, naming = intent.key.vkey, intent.naming
    sha256, warning = digest_and_warning(file, intent.photo.url if intent.photo else None)
    named = subject_of(sha256, name_of(file) if isinstance(name, EllipsisType) else name)
    if isinstance(file, Digest):
        named = with_image_name(named, is_hashed=naming == "hashed" and not intent.private)
    sidecars = Sidecars(file, folders)
    if not intent.private and not intent.public:
        for each in (sidecars, *(Sidecars(rendition.file, folders) for rendition in intent.renditions)):
            each.refuse_private("give private=True, or public=True to publish it")
    notices = sidecars.changes(sha256, vkey, are_refused=intent.refuses_changes)

    sizes = [(each, *digest_and_warning(each.file, each.url)) for each in intent.renditions]
    notices += (Notice("position", text, (size,)) for _, size, text in [(None, sha256, warning), *sizes] if text)
    renditions = [(each, size) for each, size, _ in sizes]
    subjects = describe_photo(named, intent.photo, renditions, name is not None) if intent.photo else [named]
    manifest = None
    if intent.private:
        salted = (without_name(named) if naming == "none" else named) | {
            "annotations": {"salt": secrets.token_hex(SALT_BYTES)}
        }
        manifest = write_statement([salted], intent.type, intent.words)
        # A manifest that readers would refuse is not logged.
        parse_manifest(manifest)
    else:
        # Not even the digest is sent for a statement that has a secret in it.
        write_statement(subjects, intent.type, intent.words)
        if naming != "plain":
            subjects = list(map(with_hashed_name if naming == "hashed" else without_name, subjects))

    is_published = sidecars.is_published(sha256)
    skips_manifests = is_published or intent.vouch_again or "finding" in intent.words
    return Candidate(
        sha256=sha256,
        subjects=subjects,
        manifest=manifest,
        is_nameless=name is None,
        notices=notices,
        is_published=is_published,
        manifests=[] if skips_manifests else sidecars.manifests_of(sha256, vkey),
        payloads=sidecars.payloads_about(sha256, vkey),
        checkpoints=[] if intent.vouch_again else [each.signed for each in sidecars.receipts()],
    )
