"""What a log knows about a valid receipt: whether it is of this history, and whether its statement was withdrawn."""

from dataclasses import replace

from ._anchor import Anchor
from ._checkpoint import Checkpoint
from ._ed25519 import holds
from ._identity import Standing, read_standing
from ._json import fields_of, object_in, value_or_text
from ._lookup import Entry, Search, first_withheld
from ._redaction import redaction_about
from ._source import Source, unusable
from ._statement import Attestation
from ._text import Failure, sha256
from ._verdict import Verdict, Withdrawal, with_standing
from ._vkey import Vkey

WITHDRAWAL_TYPE = "urn:jurat:withdrawal:v1"
MAX_CLAIMS = 1000


def withdrawal_subject(attestation: Attestation) -> str:
    """The key's name is left out, so that a copy under another name is withdrawn too."""
    return sha256(b"jurat/v1/withdrawal\n", attestation.attestor.key, sha256(attestation.signed_message())).hex()


def standing_of(source: Source, key: bytes) -> Standing | None:
    """A node's word on a key, if it has this route."""
    file = source.file(f"api/v1/registry/keys/{key.hex()}")
    return None if file is None else read_standing(object_in(file))


def may_withdraw(source: Source, key: bytes, signer: bytes, standing: Standing | None) -> bool | None:
    """Whether a key may withdraw the statements of a signer with this standing; `None` if the log doesn't say."""
    if key == signer:
        return True
    if not standing or not standing.federation:
        return False if standing else None
    other = standing_of(source, key)
    if not other:
        return None
    return other.role == "admin" and other.federation is not None and other.federation.id == standing.federation.id


def consult(source: Source, anchor: Anchor, verdict: Verdict, attestation: Attestation, receipt: Checkpoint) -> Verdict:
    try:
        search = Search(source, anchor, withdrawal_subject(attestation))
        _check_history(search, receipt)
        verdict = replace(verdict, erased_by=_erased_by(search, verdict.index, attestation))
        standing = _credible(standing_of(source, attestation.attestor.key), verdict.attestor_key)
        verdict = with_standing(verdict, standing)
        withdrawal = _find_withdrawal(search, attestation.attestor, standing)
    except Failure as failure:
        if failure.check == "history":
            raise
        reason = f"can't tell whether the statement was withdrawn: {failure}"
        withdrawal = Withdrawal(status="unknown", reason=str(failure))
        return replace(verdict, valid=False, checked=False, failed="withdrawal", reason=reason, withdrawal=withdrawal)

    withdrawal = replace(withdrawal, as_of=search.proven.as_of, log_size=search.proven.log_size)
    if withdrawal.status == "not-withdrawn":
        return replace(verdict, withdrawal=withdrawal)
    reason = f"the statement was withdrawn by {withdrawal.federation or 'its signer'} in entry {withdrawal.index}"
    return replace(verdict, valid=False, failed="withdrawn", reason=reason, withdrawal=withdrawal)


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


def _check_history(search: Search, receipt: Checkpoint) -> None:
    log = search.checkpoint
    size = receipt.size
    if log.origin != receipt.origin:
        raise unusable(f"the log is {log.origin}, and the receipt is of {receipt.origin}")
    if log.size < size:
        raise unusable(f"the log ends at size {log.size}, before the receipt's {size}")
    if search.tiles.root_at(size) != receipt.root:
        raise Failure("history", f"the log has another root at size {size}: keep the receipt as evidence of a fork")


def _find_withdrawal(search: Search, signer: Vkey, standing: Standing | None) -> Withdrawal:
    entries = search.entries(MAX_CLAIMS)
    # Strangers can fill the list, but that must not hide the signer's own withdrawal.
    own = search.entries(MAX_CLAIMS, signer) if len(entries) == MAX_CLAIMS else []
    # A council never erases a withdrawal.
    readable = [entry for entry in entries + own if isinstance(entry, Entry)]
    claims = [entry for entry in readable if entry.attestation.statement.predicate_type == WITHDRAWAL_TYPE]

    are_roles_known = True
    for entry in claims:
        key = entry.attestation.attestor.key
        counts = may_withdraw(search.source, key, signer.key, standing)
        are_roles_known &= counts is not None
        if counts and (withdrawal := _withdrawn(entry)):
            federation = standing.federation if standing and key != signer.key else None
            return replace(withdrawal, federation=federation.id if federation else None)

    if withheld := first_withheld(entries):
        raise unusable(f"entry {withheld.index} is {withheld.reason}")
    if not are_roles_known:
        raise unusable("the log doesn't say whose key signed a withdrawal")
    if not search.proof:
        raise unusable("this copy of the log gives no proofs of absence; ask a node")
    if not search.are_all(entries):
        raise unusable("the list of withdrawals is incomplete")
    return Withdrawal(status="not-withdrawn", ignored=len(claims))


def _withdrawn(entry: Entry) -> Withdrawal | None:
    """The effect of a rightful withdrawal, unless its signature is false."""
    claim = entry.attestation
    if not holds(claim.signature, claim.signed_message(), claim.attestor.key):
        return None

    given = fields_of(value_or_text(claim.statement.predicate)).get("reason")
    reason = given if isinstance(given, str) else None
    return Withdrawal(status="withdrawn", index=entry.index, by=claim.attestor.text, reason=reason)
