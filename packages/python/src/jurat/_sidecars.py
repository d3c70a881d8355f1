"""What the receipts and manifests beside a file say about it. Only a path leads to them."""

import contextlib
import os
import re
from bisect import bisect_left
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from ._content import Content, own_path, read
from ._correction import Notice
from ._identity import public_key
from ._manifest import MAX_MANIFEST_BYTES, parse_manifest
from ._memory import Signed
from ._receipt import MAX_RECEIPT_BYTES, read_receipt
from ._statement import Attestation, parse_attestation, withdrawal_subject
from ._text import Failure

# What follows a file's name in that of its manifest.
MANIFEST_SUFFIX = r"(\.[0-9a-f]{8})?\.jurat\.json"
# What follows a file's name in that of its receipt, or of its manifest's receipt.
RECEIPT_SUFFIX = rf"({MANIFEST_SUFFIX})?(\.[0-9a-f]{{8}})?\.jurat"
USUAL_SUFFIXES = (".jurat", ".jurat.json", ".jurat.json.jurat")
# A manifest's salt lies within so many bytes, after the longest name and all patterns.
HEAD_BYTES = 256 << 10


class Sidecar(NamedTuple):
    """A receipt beside a file, with the path of its manifest if it has one."""

    place: str
    attestation: Attestation
    manifest: str | None
    signed: Signed


class Folders:
    """The names in folders, each of which is listed again only if it has changed. The files of a batch share a few."""

    def __init__(self) -> None:
        self._listings: dict[str, tuple[tuple[int, ...], list[str]]] = {}
        self._private: set[str] = set()

    def may_be_private(self, manifest: str) -> bool:
        """A private folder's manifest refuses each of its files, and is parsed only for the first."""
        if manifest not in self._private and _may_be_private(manifest):
            self._private.add(manifest)
        return manifest in self._private

    def suffixes_beside(self, path: str) -> list[str]:
        """What follows a file's name in those of its neighbours that may be its receipts and manifests."""
        folder, base = os.path.split(path)
        if not base:
            return []
        names = self._listing(folder or os.curdir)
        if names is None:
            return [suffix for suffix in USUAL_SUFFIXES if os.path.lexists(path + suffix)]
        # A slash is the character after a dot.
        return [name[len(base) :] for name in names[bisect_left(names, f"{base}.") : bisect_left(names, f"{base}/")]]

    def _listing(self, folder: str) -> list[str] | None:
        try:
            status = os.stat(folder)
            version = (status.st_dev, status.st_ino, status.st_mtime_ns)
            if folder not in self._listings or self._listings[folder][0] != version:
                self._listings[folder] = version, sorted(name for name in os.listdir(folder) if ".jurat" in name)
        except PermissionError:
            # A folder may let its files be opened without listing them.
            return None
        return self._listings[folder][1]


class Sidecars:
    def __init__(self, file: Content, folders: Folders | None = None) -> None:
        self._path = os.fspath(own_path(file) or "")
        self._folders = folders or Folders()
        self._suffixes = self._folders.suffixes_beside(self._path)

    def receipts(self) -> Iterator[Sidecar]:
        """Those that can be read."""
        for suffix in self._suffixes:
            place = self._path + suffix
            if (parts := re.fullmatch(RECEIPT_SUFFIX, suffix)) and os.path.isfile(place):
                with contextlib.suppress(Failure, OSError):
                    receipt = read_receipt(read(place, MAX_RECEIPT_BYTES))
                    manifest = parts[1] and self._path + parts[1]
                    yield Sidecar(place, parse_attestation(receipt.extra), manifest, Signed.parse(receipt.note.whole))

    def is_published(self, sha256: str) -> bool:
        """Whether a receipt shows that the log has the file's digest."""
        return any(sha256 in dict(each.attestation.statement.subjects) for each in self.receipts())

    def payloads_about(self, sha256: str, vkey: str) -> list[bytes]:
        """A key's statements about a content."""
        own = (each.attestation for each in self.receipts() if each.attestation.attestor.key == public_key(vkey))
        return [each.payload for each in own if sha256 in dict(each.statement.subjects)]

    def manifests_of(self, sha256: str, vkey: str) -> list[tuple[str, str]]:
        """The digests of a key's manifests that list a content, each with the subject of its statement's withdrawal."""
        own = (each for each in self.receipts() if each.manifest and each.attestation.attestor.key == public_key(vkey))
        listing = (each.attestation for each in own if sha256 in _digests_in(each))
        return [(digest, withdrawal_subject(each)) for each in listing if (digest := each.statement.subjects[0][0])]

    def manifests(self) -> list[str]:
        return [self._path + suffix for suffix in self._suffixes if re.fullmatch(MANIFEST_SUFFIX, suffix)]

    def refuse_private(self, advice: str) -> None:
        """Refuses to send the digest of a file that has a private manifest, or lies in a folder with one."""
        if not self._path:
            return
        path = Path(self._path)
        folder = path.parent.resolve()
        targets = [path.resolve(), *path.resolve().parents] if path.is_symlink() else []
        for sidecars in (self, *(Sidecars(each, self._folders) for each in (folder, *folder.parents, *targets))):
            for place in filter(self._folders.may_be_private, sidecars.manifests()):
                raise Failure("manifest", f"the file may be private, as {place} shows, so nothing was sent; {advice}")

    def changes(self, sha256: str, vkey: str, *, are_refused: bool) -> list[Notice]:
        """Compares a file with the receipts of the writer's key, since only they can accept a change, or else all."""
        listings = [(each, digests) for each in self.receipts() if (digests := _digests_in(each))]
        own = [(each, digests) for each, digests in listings if each.attestation.attestor.key == public_key(vkey)]
        counted = own or listings
        if not counted or any(sha256 in digests for _, digests in counted):
            return []
        message = f"the file has changed since {counted[0][0].place} was made"
        if are_refused:
            raise Failure("subject", f"{message}, so nothing was sent; restore it, or give accept_changes=True")
        return [Notice("changed", message)]


def _may_be_private(place: str) -> bool:
    """Only its author may read a private manifest, so one that can't be read counts too."""
    try:
        # The head saves parsing a large folder's manifest for each of its files.
        has_salt = b'"salt"' in read(place, HEAD_BYTES).replace(b"\0", b"")
        return has_salt and parse_manifest(read(place, MAX_MANIFEST_BYTES))[0].private
    except (Failure, OSError):
        return True


def _digests_in(sidecar: Sidecar) -> list[str | None]:
    if not sidecar.manifest:
        return [sha256 for sha256, _ in sidecar.attestation.statement.subjects]
    try:
        return [each.sha256 for each in parse_manifest(read(sidecar.manifest, MAX_MANIFEST_BYTES))[1]]
    except (Failure, OSError):
        return []
