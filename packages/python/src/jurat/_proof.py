"""The verdict on a subject proof."""

import datetime
from dataclasses import dataclass, field, replace

from ._account import DatedBy
from ._anchor import Anchor, read_anchor, rule_for
from ._content import Content, digest, read
from ._receipt import MAX_RECEIPT_BYTES
from ._subject_map import SubjectProof, read_proof
from ._text import Failure, Unreadable
from ._time import is_stale


@dataclass(frozen=True, kw_only=True)
class Proven:
    """What a subject proof shows. It covers files attested by their own digest, not files inside manifests."""

    sha256: str
    checked: bool = True
    failed: str | None = None
    reason: str | None = None
    first_index: int | None = None
    entries: int | None = None
    """Number of attestations of the file."""
    absent: bool | None = None
    """`True` if nobody attested the file; `None` if that is not proven either way."""
    stale: bool = False
    """`True` if the proof shows no entry, and `as_of` is `None` or over an hour ago. There may be one by now."""
    log_size: int | None = None
    as_of: str | None = None
    """Nothing is known about later entries."""
    dated_by: DatedBy = field(default_factory=DatedBy)
    """Those who vouch for `as_of`."""


@dataclass(frozen=True, kw_only=True)
class ProofVerdict(Proven):
    """What `jurat verify --proof --json` prints. It is true if the proof is valid, whatever that shows."""

    valid: bool
    origin: str | None = None
    batch_time: str | None = None
    cosigners: list[str] = field(default_factory=list)

    def __bool__(self) -> bool:
        return self.valid


def verify_proof(
    file: Content,
    proof: Content,
    anchor: Content | Anchor,
    *,
    network: str | None = None,
    now: datetime.datetime | None = None,
) -> ProofVerdict:
    """Checks a proof of what a log has about a file, offline. Its age is measured at `now`, by default the present."""
    sha256 = digest(file)
    try:
        trusted = read_anchor(anchor, network=network)
        parsed = read_proof(read(proof, MAX_RECEIPT_BYTES), trusted.epoch is not None)
        verdict = check_proof(sha256, parsed, trusted, is_saved=True)
        return replace(verdict, stale=is_stale_absence(verdict, now))
    except Failure as failure:
        checked = not isinstance(failure, Unreadable)
        return ProofVerdict(sha256=sha256, valid=False, checked=checked, failed=failure.check, reason=str(failure))


def is_stale_absence(proven: Proven, now: datetime.datetime | None) -> bool:
    return proven.entries == 0 and (proven.dated_by.former_members or is_stale(proven.as_of, now))


def check_proof(sha256: str, proof: SubjectProof, anchor: Anchor, *, is_saved: bool = False) -> ProofVerdict:
    """A saved proof claims nothing about today, so it keeps a date that only former members have given."""
    endorse = rule_for(anchor, proof.checkpoint)
    if proof.sha256 != sha256:
        raise Failure("subject", f"the proof is about another file, {proof.sha256}")
    proof.check_path()
    endorsement = endorse(proof.note)
    if not endorsement.is_agreed:
        raise Failure("policy", "under this policy, no quorum of members vouches for the subject map")

    verdict = ProofVerdict(
        sha256=sha256,
        valid=True,
        first_index=proof.entries.first if proof.entries else None,
        entries=proof.entries.count if proof.entries else 0,
        # Without this line, the log may have attestations that name the file by another digest.
        absent=False if proof.entries else "jurat.digests sha256" in proof.checkpoint.extensions or None,
        log_size=proof.checkpoint.size,
        as_of=endorsement.as_of,
        dated_by=endorsement.dated_by,
        origin=proof.checkpoint.origin,
        batch_time=endorsement.batch_time,
        cosigners=[cosignature.name for cosignature in endorsement.cosignatures],
    )
    if is_saved and endorsement.former_as_of:
        return replace(verdict, as_of=endorsement.former_as_of, dated_by=replace(verdict.dated_by, former_members=True))
    return verdict
