"""What a log knows about a valid receipt: whether it is of this history, and whether its statement was withdrawn."""

import contextlib
from collections.abc import Callable
from dataclasses import dataclass, field

from ._checkpoint import Checkpoint
from ._claim import Checker, Claim, Genuine, Reason, failed
from ._ed25519 import holds
from ._frozen import replace
from ._identity import Pins, Standing, is_suspect
from ._json import fields_of, value_or_text
from ._lookup import Entry, Keys, Listing, Lookup, Search, Snapshot
from ._redaction import redaction_about
from ._source import unusable
from ._statement import Attestation, withdrawal_subject
from ._text import Failure
from ._theft import Batches
from ._verdict import Withdrawal, with_standing
from ._vkey import Vkey

WITHDRAWAL_TYPE = "urn:jurat:withdrawal:v1"
# The reason for "unknown" if a published copy shows no withdrawal at all.
ONLY_A_COPY = "this copy of the log gives no proofs of absence; ask a node"


@dataclass(frozen=True)
class Context:
    """What all look-ups of one verdict share."""

    pins: Pins
    snapshot: Snapshot = field(default_factory=Snapshot)
    batches: Batches = field(default_factory=Batches)


def may_withdraw(
    role_of: Callable[[bytes], Standing | None], key: bytes, signer: bytes, standing: Standing | None
) -> bool | None:
    """Whether a key may withdraw the statements of a signer with this standing; `None` if the log doesn't say."""
    if key == signer:
        return True
    if not standing or not standing.federation:
        return False if standing else None
    other = role_of(key)
    if not other:
        return None
    return other.role == "admin" and other.federation is not None and other.federation.id == standing.federation.id


def consult(lookup: Lookup, claim: Genuine, first: int, context: Context, *, is_at_hand: bool) -> Claim:
    """`first` is the index at which the statement was first logged.

    A receipt that is not at hand was supplied by the source, and so can't refute the file.
    """
    known = claim
    try:
        search = context.snapshot.search(lookup, claim.id)
        check_history(search, claim.checkpoint)
        if claim.verdict.batch_time:
            context.batches.note(claim.checkpoint)
        verdict = replace(claim.verdict, erased_by=_erased_by(search, claim.index, claim.attestation))
        if verdict.sole_operator:
            verdict = replace(verdict, council_since=search.council_since())
        keys = Keys(search)
        standing = _credible(keys.standing(claim.attestation.attestor.key), verdict.attestor_key)
        verdict = with_standing(verdict, standing)
        dating = context.batches.seek(search, verdict.attestor_key, verdict.no_later_than, first)
        if is_at_hand and not claim.unwanted and lookup.passes is None and verdict.dated_by.former_members:
            verdict = context.batches.with_true_date(search, verdict, claim.index)
        known = replace(claim, verdict=verdict, dating=dating)
        was_enrolled = _was_enrolled(search, standing, first, context.pins)
        found = _find_withdrawal(keys, known, standing, was_enrolled, context.batches)
        return replace(found, are_keys_proven=keys.are_proven and standing is not None)
    except Failure as failure:
        if failure.check == "history" and is_at_hand:
            return failed(failure, claim)
        reason = f"can't tell whether the statement was withdrawn: {failure}"
        verdict = replace(known.verdict, withdrawal=Withdrawal(status="unknown", reason=str(failure)))
        return replace(
            known, verdict=replace(verdict, receipt_valid=False, checked=False, failed="withdrawal", reason=reason)
        )


def _was_enrolled(search: Search, standing: Standing | None, index: int, pins: Pins) -> bool:
    """Whether a key was in its federation before an entry.

    A key that is older than the records counts from the log's start only in a federation that the reader or the council
    knows.
    """
    if not standing or not standing.federation or standing.enrolled_index is None:
        return True
    if standing.enrolled_index > 0:
        return standing.enrolled_index < index
    is_known = standing.federation.admitted or standing.federation.id in pins.ids
    return is_known or search.lookup.records(search.checkpoint).started_before(index)


def _erased_by(search: Search, index: int | None, attestation: Attestation) -> int | None:
    """The proven decision that erased an entry. A source can conceal one, so a failure here changes no verdict."""
    digest = next((digest for digest, _ in attestation.statement.subjects if digest), None)
    if index is None or digest is None or search.checkpoint.batch_time is None:
        return None
    try:
        gap = redaction_about(digest, index, search.tiles.entry(index), search.tiles, search.checkpoint.size)
    except Failure:
        return None
    return gap.decision if gap else None


def _credible(said: Standing | None, pinned: Standing | None) -> Standing | None:
    """Drops a node's word on a key if it denies the federation or the revocation that the key was pinned with."""
    if not said or not pinned:
        return said
    denies_federation = pinned.federation and (not said.federation or said.federation.id != pinned.federation.id)
    denies_revocation = (pinned.revoked_by and not said.revoked_by) or (pinned.stolen_since and not said.stolen_since)
    return None if denies_federation or denies_revocation else said


def check_history(search: Search, receipt: Checkpoint) -> None:
    log = search.checkpoint
    size = receipt.size
    if log.origin != receipt.origin:
        raise unusable(f"the log is {log.origin}, and the receipt is of {receipt.origin}")
    if log.size < size:
        raise unusable(f"the log ends at size {log.size}, before the receipt's {size}")
    if search.tiles.root_at(size) != receipt.root:
        raise Failure("history", f"the log has another root at size {size}: keep the receipt as evidence of a fork")


def _find_withdrawal(
    keys: Keys, claim: Genuine, standing: Standing | None, was_enrolled: bool, batches: Batches
) -> Genuine:
    search = keys.search
    signer = claim.attestation.attestor
    known = Withdrawal(status="not-withdrawn", as_of=search.proven.as_of, log_size=search.proven.log_size)
    listing = Listing(search)

    are_roles_known = True
    ignored = 0
    suspected = None
    is_open = False
    for entry in listing.with_those_of(signer):
        logged = entry.attestation
        if logged.statement.predicate_type != WITHDRAWAL_TYPE:
            continue
        key = logged.attestor.key
        counts = may_withdraw(keys.role, key, signer.key, standing)
        are_roles_known &= counts is not None
        if not counts or not holds(logged.signature, logged.signed_message(), key):
            ignored += 1
            continue

        federation = standing.federation if standing and key != signer.key else None
        withdrawn = _withdrawn(claim, entry, replace(known, federation=federation.id if federation else None))
        if not claim.verdict.finding:
            return replace(withdrawn, withdrawals=_all_reasons(search, entry, signer, standing))

        # A thief must not clear a finding, not even by enrolling the key and withdrawing as its admin.
        has_authority = key == signer.key or was_enrolled
        withdrawer = standing if key == signer.key else keys.standing(key)
        time = Checker(search.lookup.anchor).logged(search, entry).verdict.no_later_than
        dating = batches.seek(search, withdrawer, time, entry.index)
        if has_authority and withdrawer and dating.status == "clean" and not is_suspect(withdrawer, time, entry.index):
            return withdrawn
        is_open |= dating.is_open
        suspected = suspected or replace(withdrawn, withdrawn="by-suspect")
    if suspected:
        # The list may lack a later withdrawal that clears the finding.
        return replace(suspected, is_withdrawal_open=is_open or listing.lacks_indexes)

    # A council never erases a withdrawal, so only a withheld entry leaves the question open.
    if withheld := listing.withheld:
        raise unusable(f"entry {withheld.index} is {withheld.reason}")
    if not are_roles_known:
        raise unusable("the log doesn't say whose key signed a withdrawal")
    if not listing.is_complete:
        gap = "the list of withdrawals is incomplete" if listing.is_broken else ONLY_A_COPY
        raise unusable(search.setback or gap)
    return replace(claim, verdict=replace(claim.verdict, withdrawal=replace(known, ignored=ignored)))


def _reason_in(entry: Entry) -> Reason:
    given = fields_of(value_or_text(entry.attestation.statement.predicate)).get("reason")
    return Reason(entry.index, entry.attestation.attestor.text, given if isinstance(given, str) else None)


def _all_reasons(search: Search, first: Entry, signer: Vkey, standing: Standing | None) -> tuple[Reason, ...]:
    """The first withdrawal that counts, and the later ones.

    The first has settled the outcome, so a failure or an unproven key here raises no doubt.
    """
    if search.proven.entries == 1:
        return (_reason_in(first),)

    # Anyone can log a copy of an old withdrawal, which must not become the newest.
    reasons = {withdrawal_subject(first.attestation): _reason_in(first)}
    keys = Keys(search)
    with contextlib.suppress(Failure):
        for entry in Listing(search).with_those_of(signer):
            logged = entry.attestation
            if logged.statement.predicate_type != WITHDRAWAL_TYPE:
                continue
            counts = may_withdraw(keys.role, logged.attestor.key, signer.key, standing)
            if counts and holds(logged.signature, logged.signed_message(), logged.attestor.key):
                reasons.setdefault(withdrawal_subject(logged), _reason_in(entry))
    return tuple(reasons.values())


def _withdrawn(claim: Genuine, entry: Entry, known: Withdrawal) -> Genuine:
    withdrawal = replace(known, status="withdrawn", **vars(_reason_in(entry)))

    reason = f"the statement was withdrawn by {withdrawal.federation or 'its signer'} in entry {entry.index}"
    verdict = replace(claim.verdict, receipt_valid=False, failed="withdrawn", reason=reason, withdrawal=withdrawal)
    return replace(claim, verdict=verdict, withdrawn="yes")
