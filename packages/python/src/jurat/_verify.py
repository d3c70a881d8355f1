"""Checking a receipt offline: everything between a file and the signatures of a log's members."""

import datetime
import hashlib
import os
import pathlib
from collections.abc import Callable
from dataclasses import dataclass

from ._checkpoint import parse_checkpoint
from ._ed25519 import holds
from ._note import Note, signers
from ._policy import Policy, read_policy
from ._receipt import read_receipt
from ._statement import parse_attestation
from ._text import Failure, Unreadable
from ._vkey import Vkey

# The latest time that `jurat verify` writes as a date: the end of the year 9999, in the last of all time zones.
LAST_DATE = 253402207200
Content = bytes | str | os.PathLike[str]


@dataclass(frozen=True)
class Cosignature:
    """A witness that has cosigned, by its name in the policy."""

    name: str
    time: str | None
    """When the tree was the largest that it had seen, as it says (RFC 3339, UTC); `None` if it says nothing about that."""


@dataclass(frozen=True)
class Verdict:
    """What `jurat verify --json` prints, and more about a receipt that holds."""

    valid: bool
    """Whether the receipt holds for the file under the policy."""
    checked: bool = True
    """`False` where the receipt or the policy can't be read as one, so that nothing is known about the file."""
    failed: str | None = None
    """The first check that was not passed."""
    reason: str | None = None
    """Why, for people."""
    attestor: str | None = None
    """Name, key id and public key of the attestor: a vkey."""
    name_signed: bool | None = None
    """Whether the attestor's name is covered by the signature; the key always is."""
    index: int | None = None
    """The entry's position in the log."""
    log_size: int | None = None
    """How many entries the log had."""
    origin: str | None = None
    """The name of the log."""
    batch_time: str | None = None
    """The entry was ordered no later than this (RFC 3339, UTC); `None` where the policy proves no time."""
    cosignatures: tuple[Cosignature, ...] = ()
    """Who has cosigned, and when."""
    predicate_type: str | None = None
    """What kind of statement it is."""
    subject_name: str | None = None
    """What the statement calls the file."""

    @property
    def cosigners(self) -> list[str]:
        """Names of the policy's witnesses that have cosigned."""
        return [cosignature.name for cosignature in self.cosignatures]


def verify(file: Content, receipt: Content, policy: Content) -> Verdict:
    """Checks a file against its receipt, offline.

    Each argument is a path, or the content as bytes. Raises `OSError` where a path can't be read.
    """
    try:
        return _check(file, _read(receipt), read_policy(_read(policy)))
    except Failure as failure:
        checked = not isinstance(failure, Unreadable)
        return Verdict(valid=False, checked=checked, failed=failure.check, reason=str(failure))


def _check(file: Content, data: bytes, policy: Policy) -> Verdict:
    """The checks in the order in which `jurat verify` makes them."""
    receipt = read_receipt(data)
    checkpoint = parse_checkpoint(receipt.note.text)
    attestation = parse_attestation(receipt.extra)
    attestor, statement = attestation.attestor, attestation.statement
    if not holds(attestation.signature, attestation.signed_message(), attestor.key):
        raise Failure("attestor-signature", f"the signature does not verify under the key of {attestor.text}")
    digest = _digest(file)
    if digest not in statement.subjects:
        raise Failure("subject", f"the attestation is not about this file, whose SHA-256 digest is {digest}")
    if not receipt.includes(attestation.leaf_hash(), checkpoint):
        raise Failure("inclusion", "the entry is not in the checkpoint's tree")
    cosigned, has_time = _endorse(receipt.note, checkpoint.origin, policy)
    time = checkpoint.batch_time if has_time else None
    return Verdict(
        valid=True,
        attestor=attestor.text,
        name_signed=statement.is_named,
        index=receipt.index,
        log_size=checkpoint.size,
        origin=checkpoint.origin,
        batch_time=None if time is None else _rfc3339_millis(time),
        cosignatures=tuple(Cosignature(policy.witnesses[key], _rfc3339(time) if time else None) for key, time in cosigned.items()),
        predicate_type=statement.predicate_type,
        subject_name=statement.subjects[digest],
    )


def _endorse(note: Note, origin: str, policy: Policy) -> tuple[dict[Vkey, int], bool]:
    """Checks that the log and a quorum of the policy's witnesses have signed.

    Returns those witnesses with their times, and whether the checkpoint proves a time of its own.
    """
    if not any(log.name == origin for log in policy.logs):
        raise Failure("log-signature", f"the policy lists no log {origin}")
    logs = signers(note, policy.logs, _refusal("log-signature"))
    cosigned = signers(note, list(policy.witnesses), _refusal("quorum"))
    if not any(log.name == origin for log in logs):
        raise Failure("log-signature", f"no key that the policy lists for {origin} has signed the checkpoint")
    missing = policy.missing(cosigned)
    if missing:
        have = policy.counted(cosigned)
        raise Failure("quorum", f"{have} of the {have + missing} needed cosignatures")
    weakness = policy.weakness()
    if weakness:
        raise Failure("policy", weakness)
    return cosigned, policy.members_agree(origin, logs, cosigned)


def _refusal(check: str) -> Callable[[Vkey], Failure]:
    return lambda key: Failure(check, f"the signature in the name of {key.text} does not verify")


def _read(content: Content) -> bytes:
    return content if isinstance(content, bytes) else pathlib.Path(content).read_bytes()


def _digest(file: Content) -> str:
    if isinstance(file, bytes):
        return hashlib.sha256(file).hexdigest()
    hasher = hashlib.sha256()
    with open(file, "rb") as stream:
        while piece := stream.read(1 << 20):
            hasher.update(piece)
    return hasher.hexdigest()


def _rfc3339(seconds: int) -> str:
    if seconds > LAST_DATE:
        return f"{seconds} s"
    return datetime.datetime.fromtimestamp(seconds, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")


def _rfc3339_millis(millis: int) -> str:
    seconds, fraction = divmod(millis, 1000)
    return f"{millis} ms" if millis > LAST_DATE * 1000 else f"{_rfc3339(seconds)[:-1]}.{fraction:03}Z"
