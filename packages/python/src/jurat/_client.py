"""Withdrawing and finding at a node, whose answers are checked against the caller's anchor."""

import contextlib
import datetime
import itertools
import warnings
from collections.abc import Callable, Sequence
from dataclasses import dataclass, fields

from ._account import Said
from ._anchor import Anchor, read_anchor, requiring
from ._claim import Checker, Genuine, failed
from ._content import Content, digest, read
from ._desk import Desk, Glimpse, is_vouched, needs_of_writer
from ._evidence import subjects
from ._family import Family
from ._frozen import replace
from ._identity import Federation, Pins, Standing, public_key
from ._key import Key
from ._known import Known
from ._lookup import NO_SUBJECT, Keys, Listing, Lookup, Search
from ._nodes import Nodes, Urls
from ._proof import Proven, is_stale_absence
from ._receipt import MAX_RECEIPT_BYTES, read_receipt
from ._records import subject_of_key
from ._redaction import Redacted
from ._retraction import other_photos_in, retraction_of
from ._sidecars import Sidecars
from ._source import unusable
from ._statement import parse_attestation, withdrawal_subject
from ._text import Failure, quoted
from ._verdict import Judgement, judged
from ._verify import Question
from ._withdrawal import WITHDRAWAL_TYPE, may_withdraw
from ._writer import Attested, accept, id_of, log_all, sign
from ._writer_nodes import WriterNodes


class StillTrusted(Failure):
    """Colleagues still vouch for a file after `withdraw_all`, so the federation's readers trust it."""

    withdrawals: Sequence[Attested] = ()
    """Those that the call has logged."""
    still_standing: Sequence[Said] = ()


@dataclass(frozen=True, kw_only=True)
class Found(Proven, Judgement):
    """A file's attestations. It is true only if the file is `valid`; `outcome` says why not."""

    proof: bytes | None = None
    """The proof, for `verify_proof` or `jurat verify --proof`. A published copy gives none."""
    complete: bool = False
    """Whether `attestations` is proven to have all that the council has not erased."""
    attestations: tuple[Attested, ...] = ()
    """The oldest first. If `limit` cuts the list, strangers are left out before pinned keys."""
    redacted: tuple[Redacted, ...] = ()
    """The erased and withheld statements. Show them beside the others."""

    def __bool__(self) -> bool:
        return self.valid


def federation_of(vkey: str, node: Urls, anchor: Content | Anchor) -> str | None:
    """The id of the federation whose attestor a key is. Only its attestors correct each other's captions."""
    standing = Desk(vkey, Nodes(node, requiring(read_anchor(anchor), None))).standing()
    if not standing:
        raise unusable("the log doesn't say whose key this is")
    return standing.federation.id if standing.federation and standing.role == "attestor" else None


def withdraw(receipt: Content, reason: str, key: Key, node: Urls, anchor: Content | Anchor) -> Attested:
    """Withdraws the statement in a receipt for good, with the key of its signer or of an admin of their federation."""
    known = read_anchor(anchor)
    data = read(receipt, MAX_RECEIPT_BYTES)
    attestation = parse_attestation(read_receipt(data).extra)
    if attestation.statement.predicate_type == WITHDRAWAL_TYPE:
        raise Failure("type", "a withdrawal is final")
    signer = attestation.attestor.key
    own = public_key(key.vkey)
    roles = [] if own == signer else subjects([NO_SUBJECT, subject_of_key(own), subject_of_key(signer)])
    nodes = WriterNodes(node, known, needs=roles)
    trusted = nodes.anchor
    is_finding = accept(data, attestation.statement.subjects[0][0] or "", Checker(trusted)).verdict.finding

    subject = withdrawal_subject(attestation)
    submission = sign(subject, None, key, WITHDRAWAL_TYPE, {"reason": reason})
    if own != signer and not nodes.ask(lambda lookup: _is_admin_of(lookup, own, signer)):
        raise Failure("attestor", "only the signer, or an admin of the signer's federation, can withdraw a statement")
    desk = Desk(key.vkey, nodes)
    [withdrawal] = log_all({subject: submission}, nodes, Checker(trusted, Pins([key.vkey])))
    files = [] if is_finding else [sha256 for sha256, _ in attestation.statement.subjects if sha256]
    left = desk.standing_by_colleagues(files, withdrawal.verdict.index or 0)
    _warn_of_colleagues(left.statements)
    if left.gap:
        warnings.warn(f"can't tell whether a colleague still vouches for the file: {left.gap}", stacklevel=2)
    return replace(withdrawal, still_standing=None if left.gap else tuple(each.said for each in left.statements))


def _is_admin_of(lookup: Lookup, key: bytes, signer: bytes) -> bool | None:
    """The proofs that came as evidence save the requests for the node's word."""
    role_of: Callable[[bytes], Standing | None] = lookup.standing
    if lookup.source.kept.parts:
        with contextlib.suppress(Failure):
            role_of = Keys(Search(lookup, NO_SUBJECT)).role
    return may_withdraw(role_of, key, signer, role_of(signer))


def withdraw_all(
    file: Content,
    reason: str,
    key: Key,
    node: Urls,
    anchor: Content | Anchor,
    *,
    keep: Content | None = None,
    colleagues: bool = False,
    public: bool = False,
) -> list[Attested]:
    """Withdraws each plain statement by this key that the log lists about a file, but not that of the receipt `keep`.

    For a photo, that includes those about its other sizes, but no other photo that shares one: that gets a warning.
    With `colleagues`, an admin withdraws those of the whole federation. Returns the new withdrawals. Raises
    `StillTrusted` if the federation's readers still trust the file, and you keep nothing. Raises `Failure` if there
    never was such a statement, or if `colleagues` comes without an admin key. After a failed look-up, it withdraws what
    it has found, and raises a `Failure` whose `check` is `registry`: the same call then finishes the job. The digest of
    a path with a private manifest is sent only with `public`.
    """
    checker = Checker(read_anchor(anchor), Pins([key.vkey]))
    spared = None if keep is None else id_of(read(keep, MAX_RECEIPT_BYTES))
    sha256 = digest(file)
    if not public:
        _keep_private(file, sha256, "withdraw it by its receipt, or give public=True to send its digest")
    nodes = WriterNodes(node, checker.anchor, needs=needs_of_writer(key.vkey, [sha256]))
    desk = Desk(key.vkey, nodes)
    glimpse = desk.glimpse_of(sha256)
    past = glimpse.found
    if colleagues and past.conclusion and not (past.standing and past.standing.role == "admin"):
        if glimpse.outage and desk.offers_lookups:
            raise _unfinished(glimpse.outage)
        refusal = "the log doesn't prove that this key is an admin's, so nothing was withdrawn"
        advice = "without colleagues=True, the call withdraws your own statements and names those that stay"
        raise Failure("attestor", f"{refusal}; {advice}")

    def is_meant(statement: Known) -> bool:
        return statement.is_plain and (colleagues or desk.is_own(statement))

    found = retraction_of(sha256, glimpse, desk, reason, colleagues=colleagues)
    taken = [each for each in found.taken if each.id != spared]
    withdrawals: list[Attested] = []
    # The statements that name the file go last, in a request of their own. After a failure, they lead to the others.
    for _, some in itertools.groupby(taken, lambda each: sha256 in each.digests):
        signed = {each.id: sign(each.id, None, key, WITHDRAWAL_TYPE, {"reason": reason}) for each in some}
        withdrawals += log_all(signed, nodes, checker)

    if found.gap:
        raise _unfinished(found.gap)
    if not any(map(is_meant, past.statements)):
        advice = "withdraw a finding or a private statement by its receipt, and a colleague's with colleagues=True"
        raise Failure("subject", f"the log has no plain statement by this key about the file; {advice}")
    sizes = found.family.sizes.union(*(each.digests for each in taken))
    last = max((each.verdict.index or 0 for each in withdrawals), default=0)
    left = desk.standing_by_colleagues(sorted(sizes - found.shared), last)
    if left.gap:
        raise _unfinished(left.gap)
    still = tuple(each.said for each in left.statements)
    still += tuple(each.said for each in found.others if not desk.is_own(each) and each.said not in still)
    notes = [_of_other_photo(each, "a size") for each in found.others]
    for size in sorted(found.ever.sizes - found.family.sizes):
        notes += _of_former_size(size, desk.glimpse_of(size), found.ever)
    for index in found.undecided:
        problem = f"entry {index} links further sizes to the photo, but a thief may have signed it"
        notes.append(f"{problem}, so they are left out; if they are yours, withdraw them by name")
    for note in notes:
        warnings.warn(note, stacklevel=2)
    done = [replace(withdrawal, still_standing=still) for withdrawal in withdrawals]

    # Whoever keeps a statement wants the file to stay trusted.
    if keep is None and (vouching := [each.said for each in left.statements if each.is_plain and is_vouched(each)]):
        problem = f"your federation's readers still trust the file, because of {', '.join(map(_entry_of, vouching))}"
        advice = "repeat the call with each of those keys, or with an admin's and colleagues=True"
        failure = StillTrusted("attestor", f"{problem}; {advice}")
        failure.withdrawals, failure.still_standing = done, vouching
        raise failure
    _warn_of_colleagues(left.statements)
    return done


def _unfinished(gap: str) -> Failure:
    return unusable(f"statements about the file may still stand: {gap}; try again, or ask another node")


def _of_other_photo(photo: Known, shared: str) -> str:
    sha256, name = photo.claim.attestation.statement.subjects[0]
    named = f"{quoted(name or 'no name')} (entry {photo.index})"
    advice = f"to withdraw it too, name sha256:{sha256}"
    return f"another photo stays, since it only shares {shared} with this one: {named}; {advice}"


def _of_former_size(sha256: str, glimpse: Glimpse, family: Family) -> list[str]:
    """A retraction spares such a file, since it may show another picture."""
    if others := other_photos_in(glimpse.found, family):
        return [_of_other_photo(each, "a former size") for each in others]
    size = f"sha256:{sha256}, a former size of the photo"
    if any(each.stands for each in glimpse.found.statements):
        return [f"a statement still vouches for {size}; to withdraw that too, name that digest"]
    return [f"can't tell whether a statement still vouches for {size}: {glimpse.gap}"] if glimpse.gap else []


def _entry_of(said: Said) -> str:
    return f"entry {said.index} by {quoted(said.attestor.partition('+')[0])}"


def _warn_of_colleagues(statements: Sequence[Known]) -> None:
    for each in statements:
        advice = "withdraw it with that key, or with an admin's and colleagues=True"
        warnings.warn(f"{_entry_of(each.said)} still vouches for the file; {advice}", stacklevel=3)


def find(
    file: Content,
    log: Urls,
    anchor: Content | Anchor,
    *,
    attestors: Sequence[str] | None = None,
    federations: Sequence[str | Federation] | None = None,
    type: str | None = None,
    limit: int = 100,
    now: datetime.datetime | None = None,
    public: bool = False,
) -> Found:
    """Finds a file's attestations at a node or in a published copy. It judges up to 10 000, and returns `limit`.

    It raises `Failure` instead of sending the digest of a path with a private manifest, unless that is `public`.
    """
    question = Question(file, None, Pins(attestors, federations), type)
    sha256 = question.sha256()
    if not public:
        _keep_private(file, sha256, "give public=True to send its digest")
    inquiry = question.inquire([], anchor, None, log, limit=limit)
    conclusion = inquiry.conclude(now)
    judgement = conclusion.judgement

    # A finding about another size of a photo counts for the outcome, but is not in this file's list.
    genuine = [claim for claim in conclusion.claims if isinstance(claim, Genuine)]
    shown = [claim for claim in genuine if sha256 in dict(claim.attestation.statement.subjects)][:limit]
    shown.sort(key=lambda claim: claim.index)
    attestations = tuple(Attested(claim.receipt, judged(claim.demanded, judgement)) for claim in shown)
    found = Found(sha256=sha256, attestations=attestations, **vars(judgement))

    answer = inquiry.answer
    if not isinstance(answer, Listing):
        refusal = (failed(answer) if answer else inquiry.at_hand[0]).verdict
        return replace(found, checked=False, failed=refusal.failed, reason=refusal.reason)

    search = answer.search
    proven = {each.name: getattr(search.proven, each.name) for each in fields(Proven) if each.name != "as_of"}
    proven["stale"] = is_stale_absence(search.proven, now)
    # A node that is behind another proves no absence.
    proven["absent"] = search.proven.absent and (answer.is_complete or None)
    complete = answer.is_complete and len(shown) + len(answer.redacted) == search.proven.entries
    return replace(found, **proven, proof=search.proof, complete=complete, redacted=tuple(answer.redacted))


def _keep_private(file: Content, sha256: str, advice: str) -> None:
    """Refuses to ask about a file with a private manifest, unless the log has its digest anyway."""
    sidecars = Sidecars(file)
    if not sidecars.is_published(sha256):
        sidecars.refuse_private(advice)
