"""One receipt, checked: everything between a file's content and the signatures of a log's members."""

import contextlib
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import Literal

from ._anchor import Anchor, Endorsement, requiring, rule_for, sole_operator
from ._checkpoint import Checkpoint, parse_checkpoint
from ._content import Path, digest
from ._ed25519 import holds
from ._file_name import binds
from ._frozen import replace
from ._identity import Pins, fingerprint_of
from ._json import value_or_text
from ._lookup import Entry, Search
from ._manifest import (
    MANIFEST_TYPE,
    MAX_MANIFEST_BYTES,
    Manifest,
    compare_folder,
    own_subjects,
    parse_manifest,
    unedited,
)
from ._memory import Signed, remember_receipt
from ._nature import nature_of
from ._receipt import Receipt, read_receipt
from ._statement import Attestation, parse_attestation, withdrawal_subject
from ._text import Failure, Unreadable, Unrelated
from ._theft import Dating
from ._verdict import Verdict, with_standing

# A digest is asked for late, so that a large file is not read for a broken receipt.
LazyDigest = Callable[[], str]


@dataclass(frozen=True)
class Reason:
    """One withdrawal of a statement."""

    index: int
    by: str
    reason: str | None


@dataclass(frozen=True, kw_only=True, eq=False)
class Claim:
    """A receipt with its verdict, whoever signed it."""

    verdict: Verdict
    unwanted: Failure | None = None
    """Set if the caller asked for another signer or type."""
    is_unrelated: bool = False
    """Whether it fails because it is about other content, is of another log, or lacks a witness."""
    is_private: bool = False
    """Whether its manifest may be private, so that the file's digest must not be sent."""

    @property
    def demanded(self) -> Verdict:
        """The verdict for a caller who refuses other signers and types."""
        return _refused(self.unwanted) if self.unwanted else self.verdict


@dataclass(frozen=True, kw_only=True, eq=False)
class Genuine(Claim):
    """A receipt that holds, and is about this file."""

    receipt: bytes
    envelope: bytes
    id: str
    index: int
    attestation: Attestation
    checkpoint: Checkpoint
    withdrawn: Literal["no", "yes", "by-suspect"] = "no"
    is_withdrawal_open: bool = False
    """Whether another node may prove that a clean key withdrew it."""
    dating: Dating | None = None
    """Set if a node has told the standing of its key."""
    withdrawals: tuple[Reason, ...] = ()
    """All that count, if it is no finding. The verdict has only the first."""
    are_keys_proven: bool = False
    """Whether the log proved the standing of every key on which its fate depends."""
    parts: tuple[str, ...] = ()
    """The digests of the files, if it is about a folder."""

    @property
    def type(self) -> str | None:
        return (self.verdict.manifest or self.verdict).predicate_type


def failed(failure: Failure, known: Claim | None = None) -> Claim:
    claim = Claim(verdict=_refused(failure), is_unrelated=isinstance(failure, Unrelated))
    return replace(claim, is_private=known.is_private) if known else claim


@dataclass(frozen=True)
class Checker:
    """What a caller asks of every receipt."""

    anchor: Anchor
    pins: Pins = field(default_factory=Pins)
    type: str | None = None
    compared: dict[str, Manifest] = field(default_factory=dict)
    """The comparisons of a folder by their manifests' digests, so that another anchor doesn't read it again."""

    def file(self, sha256: LazyDigest, name: str | None, receipt: bytes) -> Claim:
        try:
            return self._with_type(self._check_receipt(sha256, name, receipt))
        except Failure as failure:
            return failed(failure)

    def logged(self, search: Search, entry: Entry, name: str | None = None, held: Genuine | None = None) -> Genuine:
        """Checks an entry of the log. The reader's witnesses vouch for it since they cosigned the whole log.

        `held` is the reader's claim for this entry. It stands in for the node's, if both have the same receipt.
        """
        claim = self._logged_by_council(search, entry, name, held)
        if requiring(self.anchor, None) is self.anchor:
            return claim
        dated_by = replace(claim.verdict.dated_by, witnesses=search.proven.dated_by.witnesses)
        return replace(claim, verdict=replace(claim.verdict, dated_by=dated_by))

    def _logged_by_council(self, search: Search, entry: Entry, name: str | None, held: Genuine | None) -> Genuine:
        """A node's receipt has the earliest time, but a node that damages it hides nothing."""
        # The reader's witnesses have cosigned the checkpoint that proves the entry, so a receipt needs none of its own.
        council = replace(self, anchor=requiring(self.anchor, None))
        with contextlib.suppress(Failure):
            sent = search.receipt(entry) if search.proof else None
            claim: Claim | None = held if held and held.receipt == sent else None
            if sent and claim is None:
                claim = council.file(lambda: search.sha256, name, sent)
            # A receipt from after the search's checkpoint couldn't be proven to be of its history.
            size = search.checkpoint.size
            if isinstance(claim, Genuine) and claim.index == entry.index and claim.checkpoint.size <= size:
                return claim
        receipt = entry.receipt or search.receipt_from_tiles(entry)
        return self._with_type(council._check_receipt(lambda: search.sha256, name, receipt))

    def listed(self, target: LazyDigest | Path, name: str | None, receipt: bytes, saved: bytes) -> Claim:
        """Checks a file, or the folder at a path. Parses a manifest only after its receipt was verified."""
        try:
            claim, data = self._check_manifest(saved, receipt)
        except Failure as failure:
            return replace(failed(failure), is_private=True)

        may_be_private = True
        try:
            # A finding endorses nothing, whatever its type.
            if claim.type != MANIFEST_TYPE or claim.verdict.finding:
                problem = "the manifest was attested only as a file, which does not endorse its contents"
                raise Unrelated("manifest", problem)
            manifest, subjects, predicate = parse_manifest(data)
            # From here on, a failure means that the manifest doesn't list the file, and so keeps no secret about it.
            may_be_private = False
            plain, finding = nature_of(manifest.predicate_type, predicate)
            verdict = replace(claim.verdict, manifest=manifest, plain=plain, finding=finding)
            claim = self._with_type(replace(claim, verdict=verdict, is_private=manifest.private))
            if not callable(target):
                claim = replace(claim, parts=tuple(each.sha256 for each in subjects if each.sha256))
                if manifest.sha256 not in self.compared:
                    self.compared[manifest.sha256] = compare_folder(manifest, subjects, target)
                return _with_differences(claim, self.compared[manifest.sha256])

            own = own_subjects(subjects, name) if name else []
            listed = (((each.sha256, each.name), None) for each in own or subjects)
            signed, renamed = _subject_for(listed, target(), name)
            return replace(claim, verdict=replace(verdict, renamed=renamed, manifest=replace(manifest, name=signed)))
        except Failure as failure:
            return replace(failed(failure), is_private=may_be_private)

    def with_pins(self, claim: Genuine) -> Genuine:
        """Applies the pins again, after the log has proven keys."""
        verdict = replace(claim.verdict, pinned=self.pins.trusts(claim.verdict.fingerprint, claim.index))
        unwanted = self.pins.refusal(claim.attestation.attestor, claim.index)
        return self._with_type(replace(claim, verdict=verdict, unwanted=unwanted))

    def _check_manifest(self, saved: bytes, receipt: bytes) -> tuple[Genuine, bytes]:
        if len(saved) > MAX_MANIFEST_BYTES:
            raise Unreadable("manifest", "a manifest has at most 256 MiB")
        try:
            return self._check_receipt(lambda: digest(saved), None, receipt), saved
        except Failure as failure:
            if failure.check != "subject":
                raise
        restored = unedited(saved)
        return self._check_receipt(lambda: digest(restored), None, receipt), restored

    def _check_receipt(self, sha256: LazyDigest, name: str | None, data: bytes) -> Genuine:
        """Makes the checks in the order of `jurat verify`."""
        receipt = read_receipt(data)
        checkpoint = parse_checkpoint(receipt.note.text, self.anchor.epoch is not None)
        # A checkpoint that contradicts the history fails first.
        rule_for(self.anchor, checkpoint)
        attestation = parse_attestation(receipt.extra)
        attestor = attestation.attestor
        statement = attestation.statement
        if not holds(attestation.signature, attestation.signed_message(), attestor.key):
            raise Failure("attestor-signature", f"the signature does not verify under the key of {attestor.text}")

        subjects = zip(statement.subjects, statement.name_hashes, strict=True)
        subject_name, renamed = _subject_for(subjects, sha256(), name)
        endorsement = check_inclusion(receipt, checkpoint, attestation.leaf_hash(), self.anchor)
        signer = fingerprint_of(attestor.key)
        plain, finding = nature_of(statement.predicate_type, statement.predicate)

        verdict = Verdict(
            receipt_valid=True,
            attestor=attestor.text,
            fingerprint=signer,
            pinned=self.pins.trusts(signer, receipt.index),
            plain=plain,
            finding=finding,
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
            dated_by=endorsement.entries_dated_by,
            cosignatures=endorsement.cosignatures,
            epoch=endorsement.epoch,
            network=self.anchor.network,
            sole_operator=sole_operator(self.anchor, checkpoint),
        )
        return Genuine(
            verdict=with_standing(verdict, self.pins.standing(signer)),
            unwanted=self.pins.refusal(attestor, receipt.index),
            receipt=data,
            envelope=receipt.extra,
            id=withdrawal_subject(attestation),
            index=receipt.index,
            attestation=attestation,
            checkpoint=checkpoint,
        )

    def _with_type(self, claim: Genuine) -> Genuine:
        if claim.unwanted or self.type in (None, claim.type):
            return claim
        problem = f"the attestation is of the type {claim.type}, not the one that you asked for"
        return replace(claim, unwanted=Failure("type", problem))


def check_inclusion(receipt: Receipt, checkpoint: Checkpoint, leaf: bytes, anchor: Anchor) -> Endorsement:
    """Checks that a receipt leads from a leaf to its checkpoint, and that the log's members have signed that."""
    endorse = rule_for(anchor, checkpoint)
    if not receipt.includes(leaf, checkpoint):
        raise Failure("inclusion", "the entry is not in the checkpoint's tree")
    endorsement = endorse(receipt.note)
    remember_receipt(anchor, Signed(receipt.note, checkpoint))
    return endorsement


def _with_differences(claim: Claim, manifest: Manifest) -> Claim:
    if manifest.missing or manifest.added or manifest.changed:
        counts = f"{len(manifest.missing)} missing, {len(manifest.added)} added, {len(manifest.changed)} changed"
        claim = failed(Failure("folder", f"the folder differs from its manifest: {counts}"), claim)
    return replace(claim, verdict=replace(claim.verdict, manifest=manifest))


def _refused(failure: Failure) -> Verdict:
    return Verdict(
        receipt_valid=False, checked=not isinstance(failure, Unreadable), failed=failure.check, reason=str(failure)
    )


def _subject_for(
    subjects: Iterable[tuple[tuple[str | None, str | None], str | None]], sha256: str, name: str | None
) -> tuple[str | None, bool]:
    """Returns the signed name of a file, its present one if possible, and whether it was renamed.

    Each subject comes with the hash of a name in its annotations.
    """
    names = [(signed, name_hash) for (listed, signed), name_hash in subjects if listed == sha256]
    if not names:
        raise Unrelated("subject", f"the attestation is not about this file, whose SHA-256 digest is {sha256}")
    for signed, name_hash in names:
        if name is None or binds(signed, name_hash, sha256, name):
            return signed, False
    return names[0][0], names[0] != (None, None)
