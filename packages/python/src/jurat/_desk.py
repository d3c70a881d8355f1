"""What a writer asks the log: the statements of its own key, and of the other keys of its federation.

Each of them can bring bad news: that it was withdrawn, or outlives a withdrawal. A colleague's words and sizes count
only if they were logged during that key's time in the federation.
"""

import functools
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import takewhile

from ._anchor import size_at_last_change
from ._claim import Claim
from ._evidence import Need, subjects
from ._frozen import replace
from ._gaps import (
    BEFORE_CHANGE,
    Hidden,
    gaps_in,
    has_pruned,
    is_seen_to_stand,
    offers_lookups,
    staleness_of,
)
from ._identity import Pins, Standing, is_in_term, public_key
from ._inquiry import Conclusion, Inquiry
from ._known import Known, newest_first
from ._last_word import captioned
from ._lookup import NO_SUBJECT, Listing, Lookup, Search
from ._nodes import Grade, Nodes
from ._records import subject_of_key
from ._source import unusable
from ._text import Failure

# Maximum number of strangers' statements that are read, to tell a key outside any federation whose file it is.
MAX_STRANGERS = 10
# Maximum number of statements that are read to find a colleague's, if the log doesn't prove whose a key is.
MAX_PRESUMED = 256


@dataclass(frozen=True)
class Past:
    """What the log has about one file."""

    statements: Sequence[Known] = ()
    """Those of the key and its colleagues, without findings, the oldest first."""
    conclusion: Conclusion | None = None
    standing: Standing | None = None
    """That of the key, if it was needed and is proven."""
    gap: str | None = None
    """Why a statement of the author may be missing."""
    hidden: Sequence[Hidden] = ()
    """The author's entries that are erased or withheld."""
    is_pruned: bool = False
    """Whether the node has pruned entries about the file, which may be anybody's."""
    entries: int | None = None
    """The number of entries about the file, if all that matter were read, with their fates."""
    log_size: int = 0
    presumed: Sequence[Known] = ()
    """The statements of keys that are colleagues only by the node's word.

    They can show that a file still stands, but their words and sizes are never signed.
    """
    withheld: int | None = None
    """A withheld entry that is a stranger's, by the node's word."""
    is_searched: bool = False
    """Whether the entries about the file were read to their end, even if nothing proves that there are no others."""


@dataclass(frozen=True)
class Glimpse:
    """The result of a look-up that may have failed. It is no ground for a new statement."""

    found: Past
    outage: str | None = None
    """A failure that a later attempt may not have."""
    is_down: bool = False
    """Whether a request has failed for another reason than that its route isn't served."""

    @property
    def gap(self) -> str | None:
        """Why a statement of the author may be missing."""
        return self.found.gap or self.outage


def needs_of_writer(vkey: str, digests: Iterable[str]) -> list[Need]:
    """The evidence with which a key's look-ups of some digests begin."""
    needs = subjects(digests)
    return needs and subjects([subject_of_key(public_key(vkey))]) + needs


class Desk:
    def __init__(self, vkey: str, nodes: Nodes) -> None:
        self.nodes = nodes
        self._vkey = vkey
        self.key = public_key(vkey)
        # The last answer about each file.
        self._pasts: dict[str, Past] = {}

    def is_own(self, statement: Known) -> bool:
        return statement.claim.attestation.attestor.key == self.key

    def counts(self, statement: Known) -> bool:
        """Whether a statement's words and sizes count."""
        key = statement.claim.verdict.attestor_key
        return self.is_own(statement) or not key or is_in_term(key, statement.index)

    def has_logged(self, payload: bytes, pasts: Sequence[Past]) -> bool:
        """Whether the key has logged a statement before."""
        own = (each for past in pasts for each in past.statements if self.is_own(each))
        return any(each.claim.attestation.payload == payload for each in own)

    def is_retracted(self, past: Past) -> bool:
        """Whether the author has taken a file back.

        That holds for all of its statements, or for all that its federation's readers trust.
        """
        return all(
            self._are_taken_back(some) or self._are_taken_back(list(filter(is_vouched, some)))
            for some in (past.statements, [*past.statements, *past.presumed])
        )

    def _are_taken_back(self, statements: Sequence[Known]) -> bool:
        """As for readers, a provenance doesn't stand in for a withdrawn plain statement."""
        withdrawn = [each for each in statements if each.withdrawn != "no"]
        only_plain = any(each.is_plain for each in withdrawn)
        deciding = (each for each in statements if each.is_plain or not only_plain)
        return bool(withdrawn) and not any(each.stands and self.counts(each) for each in deciding)

    def current(self, past: Past) -> Known | None:
        """The statement with the author's current words."""
        return next(iter(captioned([each for each in past.statements if self.counts(each)])), None)

    def last_word(self, past: Past) -> Known | None:
        """The statement whose caption readers get. A federation's readers count only its attestors."""
        return self.current(Past(list(filter(is_vouched, past.statements)))) or self.current(past)

    def is_outdated(self, caption: object, pasts: Sequence[Past]) -> bool:
        """Whether the author has replaced or withdrawn a caption for any of some files."""
        for past in pasts:
            current = self.last_word(past)
            if not caption or (current and current.said.caption == caption):
                continue
            same = (each for each in past.statements if each.said.caption == caption)
            if any(each.withdrawn != "no" or (current and current.index > each.index) for each in same):
                return True
        return False

    def correction_against(self, caption: object, pasts: Sequence[Past]) -> Known | None:
        """A colleague's correction that a caption would replace, for any of some files."""
        corrections = map(self._colleagues_correction, pasts)
        return next((each for each in corrections if each and each.said.caption != caption), None)

    def _colleagues_correction(self, past: Past) -> Known | None:
        """The statement in which a colleague wrote the current caption, if it changed what was said before."""
        current = self.last_word(past)
        if not current:
            return None
        caption = current.said.caption
        # A routine run copies the current caption to new sizes, which doesn't make it that key's own.
        equals = [each for each in past.statements if self.counts(each) and is_vouched(each) == is_vouched(current)]
        *_, first = takewhile(lambda each: each.said.caption == caption, captioned(equals))
        is_correction = any(each.index < first.index and each.said.caption != caption for each in past.statements)
        return first if is_correction and not self.is_own(first) else None

    def copies_of_withdrawn_corrections(self, past: Past) -> Iterator[Known]:
        """The key's own statements that repeated a colleague's correction, which was then withdrawn.

        A routine run signs such a copy for a new size, and the colleague can't withdraw it.
        """
        standing = captioned([each for each in past.statements if self.counts(each)])
        for taken in past.statements:
            caption = taken.said.caption
            withdrawal = taken.claim.verdict.withdrawal
            is_correction = any(each.index < taken.index and each.said.caption != caption for each in standing)
            if is_correction and withdrawal and withdrawal.index and not self.is_own(taken):
                in_force = (each for each in standing if taken.index < each.index < withdrawal.index)
                yield from (each for each in in_force if self.is_own(each) and each.said.caption == caption)

    @functools.cached_property
    def offers_lookups(self) -> bool:
        """Whether any node serves look-ups, or would but for an outage."""
        return self.nodes.ask(offers_lookups, lambda offers: Grade(is_proven=offers))

    def prefetch(self, digests: Iterable[str]) -> None:
        self.nodes.prefetch(needs_of_writer(self._vkey, digests))

    def search(self, lookup: Lookup, sha256: str) -> Search | None:
        """Returns `None` for an empty log, which can prove nothing."""
        lookup.prefetch(needs_of_writer(self._vkey, [sha256]))
        try:
            return Search(lookup, sha256)
        except Failure:
            if (lookup.source.file("checkpoint") or b"").split(b"\n")[1:2] != [b"0"]:
                raise
        if lookup.floor and lookup.floor.size:
            raise lookup.floor.failure(0)
        if size_at_last_change(lookup.anchor):
            raise unusable(BEFORE_CHANGE)
        return None

    def entries_about(self, sha256: str, index: int) -> int | None:
        """The proven number of entries about a digest, or `None` if the node is behind another, or lacks an index."""

        def count(lookup: Lookup) -> int | None:
            search = Search(lookup, sha256)
            is_current = not search.setback and search.checkpoint.size >= max(index + 1, lookup.target)
            return search.proven.entries if is_current else None

        return self.nodes.ask(count)

    def entries_before(self, sha256: str, id: str, index: int) -> int:
        """The number of a file's entries that are known to precede a statement, and each copy of it."""
        past = self._pasts.get(sha256, Past())
        is_new = index >= past.log_size and all(each.id != id for each in past.statements)
        # A gap about another size leaves the statement's fate open too.
        are_whole = all(each.entries is not None for each in self._pasts.values())
        return (past.entries or 0) if is_new and are_whole else 0

    def standing(self) -> Standing | None:
        """The key's standing: proven, or else by the node's word."""
        return self.nodes.ask(self._standing_at)

    def _standing_at(self, lookup: Lookup) -> Standing | None:
        search = self.search(lookup, NO_SUBJECT)
        return (search.proven_standing(self.key) if search else None) or lookup.standing(self.key)

    def past_of(self, sha256: str) -> Past:
        """Raises `Failure` if the look-up fails. A log that serves none at all gives what it has, with a `gap`."""
        return self.whole(self.glimpse_of(sha256))

    def whole(self, glimpse: Glimpse) -> Past:
        if glimpse.outage and (glimpse.is_down or self.offers_lookups):
            problem = "can't look up whether the file was withdrawn or has other sizes"
            raise unusable(f"{problem}, so it was skipped: {glimpse.outage}; try again")
        return glimpse.found

    def glimpse_of(self, sha256: str, at_hand: Sequence[Claim] = ()) -> Glimpse:
        glimpse = self.nodes.ask(
            lambda lookup: self._glimpse_at(lookup, sha256, at_hand),
            lambda glimpse: Grade(
                is_proven=not glimpse.gap and glimpse.found.withheld is None,
                undecided=glimpse.found.conclusion.undecided if glimpse.found.conclusion else 0,
            ),
        )
        self._pasts[sha256] = glimpse.found
        return glimpse

    def _glimpse_at(self, lookup: Lookup, sha256: str, at_hand: Sequence[Claim]) -> Glimpse:
        try:
            glimpse = self._read_past(lookup, sha256, at_hand)
        except Failure as failure:
            glimpse = Glimpse(Past(gap=str(failure)), str(failure))
        return replace(glimpse, is_down=lookup.source.had_outage)

    def _read_past(self, lookup: Lookup, sha256: str, at_hand: Sequence[Claim]) -> Glimpse:
        # One proof settles the usual case, a file's first statement.
        search = self.search(lookup, sha256)
        if search and search.setback:
            raise unusable(search.setback)
        if (search.checkpoint.size if search else 0) < lookup.target:
            raise unusable("the node is behind another")
        staleness = staleness_of(search, has_receipts=bool(at_hand)) if search else None
        if not search or search.proven.entries == 0:
            if staleness:
                raise unusable(staleness)
            return Glimpse(Past(entries=0))
        standing = search.proven_standing(self.key)

        federations = [standing.federation.id] if standing and standing.federation else []
        pins = Pins([self.key.hex()], federations, all_keys=True)
        inquiry = Inquiry(at_hand, pins, None, 0 if federations else MAX_STRANGERS)
        lookup.passes = []
        inquiry.ask(lookup, sha256, None)
        conclusion = inquiry.conclude()
        statements = [each for each in conclusion.statements if each.is_theirs and not each.is_finding]

        gap = _gap_in(inquiry.answer)
        passes = list(lookup.passes)
        redacted = inquiry.answer.redacted if isinstance(inquiry.answer, Listing) else []
        may_skip = redacted or self.is_retracted(Past(statements))
        presumed = self._presumed_colleagues(lookup, sha256) if may_skip and not standing else []
        hidden, has_failed = gaps_in(sha256, statements, presumed, passes, self.key)
        outage = (gap or "a request has failed") if has_failed or search.has_missed_records else staleness
        past = Past(statements, conclusion, standing, gap, hidden, has_pruned(sha256, passes), presumed=presumed)
        past = replace(past, is_searched=isinstance(inquiry.answer, Listing), log_size=search.checkpoint.size)
        unread = {each.index for each in redacted if each.decision is None}
        if unread and not outage and not past.is_pruned and unread.isdisjoint(each.entry.index for each in hidden):
            return Glimpse(replace(past, gap=None, withheld=min(unread)))
        is_whole = not (gap or outage or hidden) and conclusion.judgement.doubt != "incomplete"
        if not is_whole or not isinstance(inquiry.answer, Listing):
            return Glimpse(past, outage)
        read = inquiry.answer.search
        return Glimpse(replace(past, entries=read.proven.entries, log_size=read.checkpoint.size))

    def _presumed_colleagues(self, lookup: Lookup, sha256: str) -> list[Known]:
        """The statements of the keys that a node calls colleagues."""
        try:
            federation = _federation_in(lookup.standing(self.key))
        except Failure:
            return []
        if not federation:
            return []
        inquiry = Inquiry((), Pins([self.key.hex()], []), None, MAX_PRESUMED)
        inquiry.ask(lookup, sha256, None)
        others = (each for each in inquiry.conclude().statements if not self.is_own(each) and not each.is_finding)
        # A withheld entry or a failed request may hide a withdrawal.
        settled = (each for each in others if each.withdrawn != "no" or is_seen_to_stand(each))
        return [each for each in settled if _federation_in(each.claim.verdict.attestor_key) == federation]

    def _stands_by_colleague(self, statement: Known) -> bool:
        return _may_vouch(statement) and not self.is_own(statement)

    def _stays_without_colleagues(self, sha256: str, index: int) -> bool:
        """Whether no colleague vouched for a file at the last look, and it has got no entry since, up to an index."""
        past = self._pasts.get(sha256, Past())
        if past.entries is None or any(map(self._stands_by_colleague, past.statements)):
            return False
        try:
            return past.entries == self.entries_about(sha256, index)
        except Failure:
            return False

    def standing_by_colleagues(self, digests: Iterable[str], index: int) -> Past:
        """The colleagues' statements that stand for any of some files, each once, after the withdrawal at an index."""
        files = dict.fromkeys(digests)
        self.prefetch(files)
        changed = (each for each in files if not self._stays_without_colleagues(each, index))
        glimpses = [self.glimpse_of(each) for each in changed]
        statements = (each for glimpse in glimpses for each in _still_vouching(glimpse.found.statements))
        left = newest_first(each for each in statements if not self.is_own(each))
        return Past(left[::-1], gap=next((glimpse.gap for glimpse in glimpses if glimpse.gap), None))


def _may_vouch(statement: Known) -> bool:
    # Another node may prove that an undecided statement is older than the theft of its key.
    dating = statement.claim.dating
    return statement.stands or (statement.may_stand and dating is not None and dating.is_open)


def _still_vouching(statements: Sequence[Known]) -> list[Known]:
    """As for readers, an author's provenance doesn't outlast their last plain statement about a file."""
    left = list(filter(_may_vouch, statements))
    if any(each.is_plain for each in left):
        return left
    gone = [each for each in statements if each.is_plain and each.withdrawn != "no"]
    # A federation's readers don't see the withdrawal of a statement that they never trusted.
    return [other for other in left if not any(is_vouched(each) or not is_vouched(other) for each in gone)]


def _federation_in(standing: Standing | None) -> str | None:
    return standing.federation.id if standing and standing.federation else None


def is_vouched(statement: Known) -> bool:
    """Whether an attestor logged a statement during their time in the federation."""
    key = statement.claim.verdict.attestor_key
    return key is not None and key.role == "attestor" and is_in_term(key, statement.index)


def _gap_in(answer: Listing | Failure | None) -> str | None:
    if isinstance(answer, Failure):
        return str(answer)
    return None if answer and answer.is_complete else "the node doesn't list them all"
