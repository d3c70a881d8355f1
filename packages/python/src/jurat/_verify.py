"""The verdict on a file or folder: everything between its content and the signatures of a log's members."""

import os
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace

from ._anchor import Anchor, read_anchor, rule_for
from ._checkpoint import Checkpoint, parse_checkpoint
from ._content import Content, digest, name_of, read
from ._ed25519 import holds
from ._identity import Federation, Standing, fingerprint, identify
from ._json import value_or_text
from ._manifest import MANIFEST_TYPE, MAX_MANIFEST_BYTES, compare_folder, normal, parse_manifest, unedited
from ._receipt import MAX_RECEIPT_BYTES, read_receipt
from ._source import Source
from ._statement import Attestation, parse_attestation
from ._text import Failure, Unreadable
from ._verdict import Verdict, with_standing
from ._withdrawal import consult

Checked = tuple[Verdict, Attestation, Checkpoint]


def verify(
    file: Content,
    receipt: Content,
    policy: Content | Anchor,
    *,
    attestors: Sequence[str] | None = None,
    federations: Sequence[Federation] | None = None,
    type: str | None = None,
    network: str | None = None,
    name: str | None = None,
    manifest: Content | None = None,
    node: str | None = None,
) -> Verdict:
    """Checks a file against its receipt, under a policy or a council's history.

    Each of these is a path, or the content as bytes. Raises only `OSError` where a path can't be read, and
    `ValueError` for a malformed pin.

    - `attestors` and `federations` accept only these keys. An empty list accepts nobody.
    - `type` accepts only this predicate type, and `network` only the history with this id.
    - `name` is the file's present name, by default that in its path.
    - `manifest` lists the file, or describes the folder at the path `file`. The receipt is then the manifest's.
    - `node` has this node prove that the receipt is of its history, and that the statement was not withdrawn.
      Without it, nothing is sent anywhere.
    """
    data = read(receipt, MAX_RECEIPT_BYTES)
    name = name or name_of(file)
    try:
        demands = Demands(read_anchor(policy, network=network), attestors, federations, type, node)
        if manifest is None:
            return demands.judge(lambda: digest(file), name, data)
        return demands.judge_listed(file, name, data, read(manifest, MAX_MANIFEST_BYTES))
    except Failure as failure:
        return _refused(failure)


@dataclass(frozen=True)
class Demands:
    """What a caller asks of every receipt."""

    anchor: Anchor
    attestors: Sequence[str] | None = None
    federations: Sequence[Federation] | None = None
    type: str | None = None
    node: str | None = None

    def judge(self, sha256: Callable[[], str], name: str | None, receipt: bytes) -> Verdict:
        """The digest is asked for late, so that a large file is not read for a broken receipt."""
        try:
            checked = self._check_receipt(sha256, name, receipt)
            self._check_type(checked[0].predicate_type)
            return self._conclude(checked)
        except Failure as failure:
            return _refused(failure)

    def judge_listed(self, file: Content, name: str | None, receipt: bytes, saved: bytes) -> Verdict:
        """Parses a manifest only after its receipt was verified."""
        checked, data = self._check_manifest(saved, receipt)
        if checked[0].predicate_type != MANIFEST_TYPE:
            raise Failure("manifest", "the manifest was attested only as a file, which does not endorse its contents")
        manifest, subjects = parse_manifest(data)
        self._check_type(manifest.predicate_type)

        renamed = False
        if isinstance(file, str | os.PathLike) and os.path.isdir(file):
            manifest = compare_folder(manifest, subjects, file)
        else:
            listed = ((subject.sha256, subject.name) for subject in subjects)
            signed, renamed = _subject_for(listed, digest(file), name)
            manifest = replace(manifest, name=signed)

        if manifest.missing or manifest.added or manifest.changed:
            counts = f"{len(manifest.missing)} missing, {len(manifest.added)} added, {len(manifest.changed)} changed"
            reason = f"the folder differs from its manifest: {counts}"
            return Verdict(valid=False, failed="folder", reason=reason, manifest=manifest)
        return replace(self._conclude(checked), renamed=renamed, manifest=manifest)

    def _check_manifest(self, saved: bytes, receipt: bytes) -> tuple[Checked, bytes]:
        if len(saved) > MAX_MANIFEST_BYTES:
            raise Unreadable("manifest", "a manifest has at most 256 MiB")
        try:
            return self._check_receipt(lambda: digest(saved), None, receipt), saved
        except Failure as failure:
            if failure.check != "subject":
                raise
        restored = unedited(saved)
        return self._check_receipt(lambda: digest(restored), None, receipt), restored

    def _check_receipt(self, sha256: Callable[[], str], name: str | None, data: bytes) -> Checked:
        """Makes the checks in the order of `jurat verify`."""
        receipt = read_receipt(data)
        checkpoint = parse_checkpoint(receipt.note.text, self.anchor.epoch is not None)
        endorse = rule_for(self.anchor, checkpoint)
        attestation = parse_attestation(receipt.extra)
        attestor = attestation.attestor
        statement = attestation.statement
        if not holds(attestation.signature, attestation.signed_message(), attestor.key):
            raise Failure("attestor-signature", f"the signature does not verify under the key of {attestor.text}")

        subject_name, renamed = _subject_for(statement.subjects, sha256(), name)
        if not receipt.includes(attestation.leaf_hash(), checkpoint):
            raise Failure("inclusion", "the entry is not in the checkpoint's tree")
        endorsement = endorse(receipt.note)
        pin = identify(attestor, self.attestors, self.federations)

        verdict = Verdict(
            valid=True,
            attestor=attestor.text,
            fingerprint=fingerprint(attestor.text),
            pinned=pin is not None,
            name_signed=statement.is_named,
            predicate_type=statement.predicate_type,
            predicate=value_or_text(statement.predicate),
            subject_name=subject_name,
            renamed=renamed,
            index=receipt.index,
            log_size=checkpoint.size,
            origin=checkpoint.origin,
            batch_time=endorsement.batch_time,
            no_later_than=endorsement.no_later_than,
            cosignatures=endorsement.cosignatures,
            epoch=endorsement.epoch,
            network=self.anchor.network,
        )
        return with_standing(verdict, pin if isinstance(pin, Standing) else None), attestation, checkpoint

    def _check_type(self, signed: str | None) -> None:
        if self.type not in (None, signed):
            raise Failure("type", f"the attestation is of the type {signed}, not the one that you asked for")

    def _conclude(self, checked: Checked) -> Verdict:
        return checked[0] if self.node is None else consult(Source(self.node), self.anchor, *checked)


def _refused(failure: Failure) -> Verdict:
    return Verdict(valid=False, checked=not isinstance(failure, Unreadable), failed=failure.check, reason=str(failure))


def _subject_for(
    subjects: Iterable[tuple[str | None, str | None]], sha256: str, name: str | None
) -> tuple[str | None, bool]:
    """Returns the signed name of a file, its present one if possible, and whether it was renamed."""
    names = [signed for listed, signed in subjects if listed == sha256]
    if not names:
        raise Failure("subject", f"the attestation is not about this file, whose SHA-256 digest is {sha256}")
    for signed in names:
        if name is None or (signed is not None and _base_name(signed) == _base_name(name)):
            return signed, False
    return names[0], names[0] is not None


def _base_name(path: str) -> str:
    return normal(path.rpartition("/")[2])
