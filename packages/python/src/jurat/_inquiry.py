"""Gathers all statements about a file, from its receipts and from the log, and has the rules decide."""

import datetime
import functools
import itertools
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple

from ._batches import in_batches
from ._claim import Checker, Claim, Genuine
from ._colleagues import Colleagues
from ._evidence import LIMITS, Need, subjects
from ._frozen import replace
from ._identity import Pins, fingerprint_of
from ._json import fields_of, value_or_text
from ._known import Known
from ._last_word import account_of, best_by_author, last_word, pivotal_among, voucher_among
from ._lookup import Entry, Listing, Lookup, Search
from ._manifest import MANIFEST_TYPE
from ._nature import nature_of
from ._outcome import QUESTIONS, Doubt, Facts, Question, decide, deciding_among
from ._photo import digests_of_photo
from ._records import subject_of_key
from ._redaction import Redacted, signer_of
from ._sizes import Link, links_of, photos_among, sizes_of, with_loose_findings
from ._statement import Attestation, withdrawal_subject
from ._text import Failure
from ._time import is_before, is_stale
from ._verdict import Judgement
from ._withdrawal import Context, check_history, consult
from ._yank import with_yanks

# A digest is that of the file, of a file of the folder or photo, or of the manifest with this claim.
About = Literal["file", "part"] | Genuine


class _Deferred(NamedTuple):
    """An entry that a colleague may have signed. Strangers can log too much to keep the entries themselves."""

    search: Search
    place: int
    key: bytes
    file_name: str | None
    about: About
    held: Entry | None
    """An entry from the reader's receipt is kept, since the log may have erased it."""


@dataclass(frozen=True)
class Conclusion:
    judgement: Judgement
    voucher: Known | None
    """The statement that vouches best for a trusted file."""
    decisive: Claim | None
    claims: list[Claim]
    """The decisive claim, then theirs, then all others."""
    statements: list[Known]
    """Each statement whose receipt was checked, the oldest first."""
    far: list[Known]
    """The trusted photo statements about the file's originals that don't name the file."""
    has_gaps: bool
    """Whether the source's answer is incomplete, unproven or stale, even if that didn't decide the outcome."""
    undecided: int
    """The number of statements whose date or withdrawal another node may prove."""
    renamed: Known | None
    """A statement under another name, if too few authors vouch without it. One must not lend the name to the others."""


class Inquiry:
    def __init__(self, claims: Sequence[Claim], pins: Pins, wanted_type: str | None, limit: int = 0) -> None:
        """`limit` is the number of strangers' statements to fetch."""
        self.at_hand = list(claims)
        # The log's answer about the file's own digest.
        self.answer: Listing | Failure | None = None

        self._pins = pins
        self._context = Context(pins)
        self._type = wanted_type
        self._limit = limit
        self._held = [claim for claim in claims if isinstance(claim, Genuine)]
        # The signers of all statements that may count.
        self._signers = {claim.verdict.fingerprint for claim in self._held}
        self._logged: list[Claim] = []
        # The first index of each statement. Anyone can log a copy later, under another name.
        self._firsts = {claim.id: claim.index for claim in sorted(self._held, key=lambda claim: -claim.index)}

        self._sha256: str | None = None
        # The originals of which the file is a size.
        self._originals: set[str] = set()
        # Their photo statements that don't name the file, by id. A stranger's is not fetched.
        self._far: dict[str, Known | None] = {}

        self._deferred: list[_Deferred] = []
        self._colleagues = Colleagues()

        self._erased: list[Redacted] = []
        self._doubts: set[Doubt] = set()
        self._times: list[str | None] = []
        # The first search, whose checkpoint all later ones share.
        self._head: Search | None = None
        self._is_asked = False
        # Whether the log was searched for statements about the file, or about the files of the folder.
        self._is_searched = False
        # Whether a private manifest has prevented that search.
        self._is_silenced = False
        self._conclusions: dict[datetime.datetime | None, Conclusion] = {}

    def ask(self, lookup: Lookup, sha256: str | None, name: str | None) -> None:
        """A folder has no digest."""
        self._is_asked = True
        self._sha256 = sha256
        lookup.prefetch(needs_of(self.at_hand, sha256, self._pins))

        is_private = _is_private(self.at_hand)
        if sha256 and not is_private:
            self.answer = self._read(lookup, sha256, name, "file")
            self._is_searched = True
        manifests = {claim.verdict.manifest.sha256: claim for claim in self._held if claim.verdict.manifest}
        for digest, claim in manifests.items():
            self._read(lookup, digest, None, claim)

        parts = set() if self._pins.is_empty else {part for claim in self._held for part in claim.parts}
        if is_private:
            self._is_silenced = bool(sha256 or parts)
        else:
            self._read_parts(lookup, parts)

        self.at_hand = [self._consult(lookup, claim, is_at_hand=True) for claim in self.at_hand]
        self._logged = [self._consult(lookup, claim, is_at_hand=False) for claim in self._logged]

        consulted = len(self._logged)
        if links := self._links(self._known()):
            self._originals = {link.statement.digests[0] for link in links} - {sha256}
            self._read_parts(lookup, self._originals)
            sizes = {size.sha256 for size in sizes_of(self._links(self._known()))}
            self._read_parts(lookup, sizes - self._originals - {sha256})
        if not lookup.is_for_writer:
            self._read_colleagues()
        self._logged[consulted:] = [
            self._consult(lookup, claim, is_at_hand=False) for claim in self._logged[consulted:]
        ]

    def _read_colleagues(self) -> None:
        """Adds the findings and captions of the trusted signers' colleagues, and finds their erased entries."""
        known = self._known()
        self._colleagues = Colleagues(known)
        fetched = (each.claim for each in known if not each.is_theirs and each.may_object)
        keys = [claim.attestation.attestor.key for claim in fetched] + [each.key for each in self._deferred]
        if not self._head or not self._colleagues.federations:
            return
        gaps = (gap for gap in self._erased_unread() if not self._pins.trusts(gap.fingerprint, gap.index))
        try:
            self._head.lookup.prefetch(subjects(map(subject_of_key, keys)), with_tiles=False)
            for key in keys:
                if not self._colleagues.identify(self._head, key):
                    self._doubts.add("key-unproven")
            theirs = [each for each in self._deferred if self._colleagues.has(fingerprint_of(each.key), each.place)]
            for batch in in_batches(theirs, lambda _: 0):
                entries = (entry for each in batch for entry in each.search.sent_entries([each.place]))
                self._head.lookup.prefetch([need for entry in entries for need in _needs_of_entry(entry)])
                for search, index, _, name, about, held in batch:
                    self._add(search, held or search.entry_at(index), name, about)
            # One entry of each signer is enough to learn its key.
            for gap in {each.fingerprint: each for each in gaps}.values():
                if not self._colleagues.identify(self._head, signer_of(gap, self._head.tiles)):
                    self._doubts.add("key-unproven")
        except Failure:
            self._doubts.add("incomplete")

    def _erased_unread(self) -> list[Redacted]:
        """The erased entries of which no receipt is at hand."""
        at_hand = {claim.index for claim in self._held}
        return [gap for gap in self._erased if gap.index not in at_hand]

    def _genuine(self) -> list[Genuine]:
        return [claim for claim in self.at_hand + self._logged if isinstance(claim, Genuine)]

    def _known(self) -> list[Known]:
        """Each statement once, by its earliest receipt, the oldest first."""
        known = (self._describe(claim, self._firsts[id]) for id, claim in _earliest(self._genuine()).items())
        ordered = sorted(known, key=lambda each: each.index)
        return ordered if self._type is None else with_yanks(ordered, has_pins=not self._pins.is_empty)

    def _far_statements(self) -> list[Known]:
        return [each for each in self._far.values() if each]

    def _near_among(self, known: list[Known]) -> list[Known]:
        """The trusted keys' statements about the file, of any type."""
        return [each for each in known if self._pins.trusts(each.claim.verdict.fingerprint, each.index)]

    def _links(self, known: list[Known], *, with_undecided: bool = True) -> list[Link]:
        """The photo statements that give the file its sizes, by default with those that only may."""
        return links_of(self._near_among(known), self._far_statements(), with_undecided=with_undecided)

    def _is_far(self, attestation: Attestation) -> bool:
        """Whether a new statement gives one of the file's originals other sizes."""
        digests = digests_of_photo(attestation) if self._originals else []
        is_of_original = bool(digests) and digests[0] in self._originals and self._sha256 not in digests
        return is_of_original and withdrawal_subject(attestation) not in self._far

    def _fetch_far(self, search: Search, entry: Entry) -> Known | None:
        self._identify(search, entry.attestation.attestor.key)
        if not self._matters(entry.attestation.attestor.key, entry.index):
            return None
        logged = Checker(search.lookup.anchor, self._pins).logged(search, entry)
        claim = consult(search.lookup, logged, entry.index, self._context, is_at_hand=False)
        return self._describe(claim, entry.index) if isinstance(claim, Genuine) else None

    def _consult(self, lookup: Lookup, claim: Claim, *, is_at_hand: bool) -> Claim:
        if not isinstance(claim, Genuine):
            return claim
        pinned = Checker(lookup.anchor, self._pins, self._type).with_pins(claim)
        return consult(lookup, pinned, self._firsts[claim.id], self._context, is_at_hand=is_at_hand)

    def _read_parts(self, lookup: Lookup, parts: set[str]) -> None:
        """Looks for findings against the files of a folder or a photo."""
        for batch in in_batches(sorted(parts), len):
            # Few of a folder's files have a finding, whose receipt would need tiles.
            lookup.prefetch(subjects(batch), with_tiles=False)
            for part in batch:
                self._is_searched = True
                # A source that fails would do so for each of thousands of files.
                answer = self._read(lookup, part, None, "part")
                if isinstance(answer, Failure) or not (answer.is_complete or answer.redacted):
                    return

    def _identify(self, search: Search, key: bytes) -> None:
        """Asks for a signer's federation, if the pins depend on it."""
        signer = fingerprint_of(key)
        self._signers.add(signer)
        if self._pins.asks_about(signer) and (standing := search.proven_standing(key)):
            self._pins.learn(standing)

    def _matters(self, key: bytes, index: int) -> bool:
        """Whether the fate of a statement can change the outcome."""
        if self._pins.is_empty:
            return any(claim.attestation.attestor.key == key for claim in self._held)
        return self._pins.trusts(fingerprint_of(key), index)

    def _read(self, lookup: Lookup, sha256: str, name: str | None, about: About) -> Listing | Failure:
        """Reads the list about a digest to its end. Statements that were proven before a failure still count."""
        try:
            search = self._context.snapshot.search(lookup, sha256)
            self._head = self._head or search
            self._times.append(search.proven.as_of)
            for claim in () if about == "part" else self._held:
                self._identify(search, claim.attestation.attestor.key)
            listing = Listing(search)
            held = None if lookup.is_for_writer else _only_entry_among(self._held, search)
            # Only a long list needs this, and it makes a cycle that keeps the inquiry in memory after its use.
            if (search.proven.entries or 0) > 1:
                search.look_ahead = functools.partial(self._look_ahead, search, about)
            for entry in listing.of(held) if held else listing:
                self._add(search, entry, name, about)
            for gap in listing.redacted:
                if gap.decision is not None and self._pins.asks_about(gap.fingerprint):
                    self._identify(search, signer_of(gap, search.tiles))
            # An answer from before a receipt would hide what was logged in between.
            for claim in self._held:
                check_history(search, claim.checkpoint)
        except Failure as failure:
            self._doubts.add("incomplete")
            return failure

        self._erased += (gap for gap in listing.redacted if gap.decision is not None)
        if not listing.is_complete_with({claim.index for claim in self._held}):
            self._doubts.add("incomplete")
        return listing

    def _look_ahead(self, search: Search, about: About, entries: Iterable[Entry]) -> None:
        """Prefetches what `_add` will ask about the statements on one page of a long list."""
        found = [
            (each.index, each.attestation.attestor.key, _needs_of_entry(each))
            for each in entries
            if about != "part" or _is_finding(each.attestation)
        ]
        keys = {key: None for _, key, _ in found if self._pins.asks_about(fingerprint_of(key))}
        search.lookup.prefetch(subjects(map(subject_of_key, keys)), with_tiles=False)
        for key in keys:
            self._identify(search, key)
        room = self._limit - len(self._logged)
        wanted = (needs for at, (index, key, needs) in enumerate(found) if at < room or self._matters(key, index))
        search.lookup.prefetch(list(itertools.chain.from_iterable(wanted)))

    def _add(self, search: Search, entry: Entry, name: str | None, about: About) -> None:
        if self._is_far(entry.attestation):
            self._far[withdrawal_subject(entry.attestation)] = self._fetch_far(search, entry)
            return

        statement = entry.attestation.statement
        is_plain, is_finding = nature_of(statement.predicate_type, statement.predicate)
        is_endorsement = statement.predicate_type == MANIFEST_TYPE and not is_finding
        endorsed = about if isinstance(about, Genuine) and is_endorsement else None
        # Attesting a manifest as an ordinary file doesn't endorse its contents, nor does a file vouch for its folder.
        if about != "file" and not endorsed and not is_finding:
            return

        id = withdrawal_subject(entry.attestation)
        self._firsts[id] = min(entry.index, self._firsts.get(id, entry.index))
        key = entry.attestation.attestor.key
        self._identify(search, key)
        is_first = self._firsts[id] == entry.index
        counts = self._matters(key, entry.index) or self._colleagues.has(fingerprint_of(key), entry.index)
        if (is_first and counts) or len(self._logged) < self._limit:
            known = next((held for held in self._held if (held.id, held.index) == (id, entry.index)), None)
            claim = Checker(search.lookup.anchor, self._pins, self._type).logged(search, entry, name, known)
            if not known or _is_earlier(claim, known):
                self._logged.append(_with_manifest(claim, endorsed) if endorsed else claim)
        elif is_first and (is_finding or endorsed or (is_plain and _has_caption(entry.attestation))):
            self._deferred.append(_Deferred(search, entry.index, key, name, about, entry if entry.receipt else None))

    def _describe(self, claim: Genuine, index: int) -> Known:
        verdict = claim.verdict
        is_wanted = verdict.finding or self._type in (None, claim.type)
        matters = self._matters(claim.attestation.attestor.key, index)
        is_colleague = not matters and self._colleagues.has(verdict.fingerprint, index)
        is_judged = is_wanted and (matters or (is_colleague and verdict.finding))
        dating = claim.dating or self._context.batches.date(verdict.attestor_key, verdict.no_later_than, index)
        known = Known(
            claim=claim,
            id=claim.id,
            index=index,
            is_judged=is_judged,
            is_theirs=is_judged and not self._pins.is_empty,
            is_of_other_type=matters and not is_wanted,
            is_finding=verdict.finding,
            is_plain=verdict.plain,
            is_stolen=dating.status != "clean",
            is_undecided=dating.status == "undecided",
            withdrawn=claim.withdrawn,
        )
        return replace(known, is_by_colleague=True) if is_colleague and known.may_object else known

    def _consulted(self, known: list[Known]) -> list[Known]:
        """Every statement that a rule may use or set aside because of what the log said about it.

        The doubts come from this list and not from what the rules keep, so that no failed look-up can drop a statement
        unnoticed.
        """

        def is_read(one: Known) -> bool:
            # A plain statement of any type may have been yanked.
            return one.is_judged or (one.is_plain and one.is_of_other_type)

        judged = [each for each in known if is_read(each) or each.is_by_colleague]
        of_other_types = (each for each in self._near_among(known) if not is_read(each))
        return judged + photos_among(of_other_types) + self._far_statements()

    def _note_doubts(self, claim: Genuine) -> None:
        """Notes what is unproven about a statement whose fate counts."""
        withdrawal = claim.verdict.withdrawal
        if withdrawal and withdrawal.status == "unknown":
            self._doubts.add("incomplete")
        elif withdrawal and withdrawal.status == "not-withdrawn":
            self._times.append(withdrawal.as_of)

        # Without a proof, a node could be hiding a theft or an admin's withdrawal.
        is_proven = claim.are_keys_proven if self._is_asked else self._pins.knows_term(claim.verdict.fingerprint)
        if not self._pins.is_empty and not is_proven:
            self._doubts.add("key-unproven")

    def _unknown(self) -> list[Facts]:
        """The strangers' statements whose receipts were not fetched."""
        fetched = {claim.id for claim in self._genuine() + self._held}
        return [Facts(id=id, index=index) for id, index in self._firsts.items() if id not in fetched]

    def _not_asked(self) -> tuple[Question, ...]:
        if not self._is_asked or not self._times:
            return QUESTIONS
        return () if self._is_searched else ("findings",)

    def conclude(self, now: datetime.datetime | None = None) -> Conclusion:
        """Call it after `ask`. The choice among nodes and the caller share the result."""
        if now not in self._conclusions:
            self._conclusions[now] = self._conclude(now)
        return self._conclusions[now]

    def _conclude(self, now: datetime.datetime | None) -> Conclusion:
        # Without a log to compare them with, the receipts at hand are its history.
        for held in () if self._is_asked else self._held:
            if held.verdict.batch_time:
                self._context.batches.note(held.checkpoint)
        described = self._known()
        links = self._links(described, with_undecided=False)
        known = with_loose_findings(described, links, self._links(described), self._sha256)
        judged = [each for each in known if each.is_judged]
        statements = [*known, *self._unknown()]
        consulted = [each.claim for each in (self._consulted(described) if self._is_asked else judged)]
        for claim in consulted:
            self._note_doubts(claim)
        signers = self._signers | {gap.fingerprint for gap in self._erased}
        if any(self._pins.is_open(signer, self._is_asked) for signer in signers):
            self._doubts.add("key-unproven")
        # Only the log proves that two keys have different owners.
        at_least = self._pins.at_least
        if at_least > 1 and not self._is_asked:
            self._doubts.add("key-unproven")
        # Anyone can leave a private manifest beside a file, and only its own signer vouches without a search.
        manifests = (each.claim.verdict.manifest for each in known if each.is_theirs and each.stands)
        if self._is_silenced and not self._pins.is_empty and not any(each and each.private for each in manifests):
            self._doubts.add("incomplete")
        # An earlier conclusion may have gone by another clock.
        self._doubts.discard("stale")
        if any(is_stale(time, now) for time in self._times):
            self._doubts.add("stale")

        # Beside a receipt that holds, those of earlier content or of another log say nothing against the file.
        holds = bool(self._held)
        flawed = [each for each in self.at_hand if not isinstance(each, Genuine) and not (holds and each.is_unrelated)]
        refuting = next((claim for claim in flawed if claim.verdict.checked), None)
        lacks_anchor = not holds and any(claim.verdict.failed == "policy" for claim in flawed)
        if flawed:
            self._doubts.add("no-evidence")

        erased = {
            gap.index
            for gap in self._erased_unread()
            if self._pins.trusts(gap.fingerprint, gap.index) or self._colleagues.has(gap.fingerprint, gap.index)
        }
        wants_type = self._type is not None
        deciding = deciding_among(known, wants_type)
        pivotal = pivotal_among(deciding)
        vouchers = best_by_author([each for each in deciding if each.stands and (wants_type or each.is_plain)])
        renamed = [each for each in vouchers if each.claim.verdict.renamed]
        decision = decide(
            statements,
            refuting is not None,
            erased,
            self._doubts,
            pivotal,
            wants_type=wants_type,
            authors=len(vouchers),
            at_least=at_least,
        )
        voucher = voucher_among([each for each in deciding if each.stands]) if decision.outcome == "trusted" else None
        chosen = decision.decisive
        leading = last_word(chosen, judged if chosen.is_judged else ()).claim if isinstance(chosen, Known) else None
        decisive = refuting or (flawed[0] if flawed and decision.doubt else leading)

        theirs = [each.claim for each in known if each.is_theirs or each.is_loose]
        judgement = Judgement(
            valid=voucher is not None and (voucher.is_plain or wants_type),
            outcome=decision.outcome,
            outcome_reason=decision.reason,
            doubt=decision.doubt,
            log_asked=self._is_asked,
            as_of=min((time or "" for time in self._times), default="") or None,
            not_asked=self._not_asked(),
            strangers=len(statements) - len(theirs),
            account=None if refuting or lacks_anchor else account_of(known, links, "findings" not in self._not_asked()),
        )
        ordered = dict.fromkeys(claim for claim in (decisive, *theirs, *self._genuine(), *flawed) if claim)
        # Without pins an unproven key is no doubt, but another node may still prove that it was stolen.
        may_have_records = self._is_asked and not self._context.snapshot.has_no_records
        lacks_keys = may_have_records and not all(claim.are_keys_proven for claim in consulted)
        has_gaps = lacks_keys or not self._doubts.isdisjoint(("incomplete", "key-unproven", "stale"))
        undecided = sum(each.is_withdrawal_open or bool(each.dating and each.dating.is_open) for each in consulted)
        return Conclusion(
            judgement,
            voucher,
            decisive,
            list(ordered),
            known,
            self._far_statements(),
            has_gaps,
            undecided,
            renamed[0] if renamed and len(vouchers) - len(renamed) < at_least else None,
        )


def needs_of(claims: Sequence[Claim], sha256: str | None, pins: Pins) -> list[Need]:
    """The evidence with which `Inquiry.ask` begins. A private file's digest is not named."""
    held = [claim for claim in claims if isinstance(claim, Genuine)]
    is_private = _is_private(claims)
    needs = subjects([sha256] if sha256 and not is_private else [])
    for claim in held:
        manifest = claim.verdict.manifest
        needs += subjects([manifest.sha256, claim.id] if manifest else [claim.id])
        needs += ("entries", str(claim.index)), ("trees", str(claim.checkpoint.size))
    # The files of a folder that don't fit into the first request follow in batches.
    parts = () if is_private or pins.is_empty else (part for claim in held for part in claim.parts)
    room = max(0, LIMITS["subjects"] - sum(field == "subjects" for field, _ in needs))
    return needs + subjects(itertools.islice(parts, room))


def _needs_of_entry(entry: Entry) -> list[Need]:
    """The evidence on which the fate of a logged statement depends."""
    statement = entry.attestation
    digests = withdrawal_subject(statement), subject_of_key(statement.attestor.key)
    return [*subjects(digests), ("receipts", statement.leaf_hash().hex())]


def _is_finding(attestation: Attestation) -> bool:
    return nature_of(attestation.statement.predicate_type, attestation.statement.predicate)[1]


def _is_private(claims: Sequence[Claim]) -> bool:
    # The receipt of a manifest, even of a public one, has only the manifest's digest.
    is_published = any(isinstance(claim, Genuine) and not claim.verdict.manifest for claim in claims)
    return not is_published and any(claim.is_private for claim in claims)


def _has_caption(attestation: Attestation) -> bool:
    predicate = value_or_text(attestation.statement.predicate)
    return isinstance(predicate, str) or "caption" in fields_of(predicate)


def _earliest(claims: list[Genuine]) -> dict[str, Genuine]:
    """Each statement once, by its earliest receipt."""
    earliest: dict[str, Genuine] = {}
    for claim in claims:
        if claim.id not in earliest or _is_earlier(claim, earliest[claim.id]):
            earliest[claim.id] = claim
    return earliest


def _only_entry_among(claims: Sequence[Genuine], search: Search) -> Entry | None:
    """A digest's entry from the reader's receipts, if the proof says that there is no other."""
    claim = next((each for each in claims if each.index == search.only_index), None)
    if not claim:
        return None
    try:
        check_history(search, claim.checkpoint)
    except Failure:
        # The log may have another entry at this index.
        return None
    return Entry(claim.index, claim.envelope, claim.attestation, [], claim.receipt)


def _is_earlier(one: Claim, other: Claim) -> bool:
    first, second = one.verdict.no_later_than, other.verdict.no_later_than
    return is_before(first, second) if second else first is not None


def _with_manifest(claim: Genuine, listing: Genuine) -> Genuine:
    """Applies a checked manifest to another receipt of it."""
    shared = {name: getattr(listing.verdict, name) for name in ("manifest", "renamed", "plain", "finding")}
    return replace(claim, verdict=replace(claim.verdict, **shared))
