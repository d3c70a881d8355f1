"""The rules that give a file its account. They read no clock and send no request."""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import TypeVar

from ._account import Account, Author, Logged, Retraction, Said
from ._colleagues import holder_of
from ._identity import fingerprint
from ._known import Known, newest_first
from ._sizes import Link, sizes_of

T = TypeVar("T")


def last_word(chosen: Known, statements: Iterable[Known]) -> Known:
    """The statement that vouches as well as a chosen one, and has its author's current words."""
    if not chosen.is_plain or not chosen.stands:
        return chosen
    renamed = chosen.claim.verdict.renamed
    equals = (each for each in statements if each.author == chosen.author and each.claim.verdict.renamed == renamed)
    return next(iter(captioned(equals)), chosen)


def _rank_of(statement: Known) -> tuple[bool, bool]:
    """Orders statements by how well they vouch for a file, the best first."""
    return bool(statement.claim.verdict.renamed), not statement.is_plain


def _precedence_of(statement: Known) -> tuple[tuple[bool, bool], int]:
    return _rank_of(statement), statement.index


def voucher_among(standing: Sequence[Known]) -> Known:
    """The statement that a strict reader gets. `standing` has at least one."""
    return last_word(min(standing, key=_precedence_of), standing)


def best_by_author(standing: Sequence[Known]) -> list[Known]:
    """The best statement of each author."""
    authors = dict.fromkeys(each.author for each in standing)
    return [min((each for each in standing if each.author == author), key=_precedence_of) for author in authors]


def would_replace(one: Known, other: Known | None) -> bool:
    """Whether a statement would put other words in the place of its author's, if it stood."""
    present = other.said.caption if other else None
    if one.said.caption in (None, present):
        return False
    if not other or not present:
        return True
    return one.index > other.index if one.is_of_folder == other.is_of_folder else other.is_of_folder


def _swaps_of_author(undecided: Sequence[Known], standing: Sequence[Known]) -> Iterator[Known]:
    """The undecided statements by which another author may vouch first, and with other words."""
    leader = min(standing, key=_precedence_of)
    words = voucher_among(standing).said.caption

    def would_lead(one: Known) -> bool:
        return _precedence_of(one) < _precedence_of(leader)

    def group_of(one: Known) -> Hashable:
        return _rank_of(one), one.author

    for own in _groups((each for each in undecided if each.is_plain and each.author != leader.author), group_of):
        # One statement may put the author first, and another may have the words.
        if not any(map(would_lead, own)):
            continue
        current = next(iter(captioned(each for each in standing if group_of(each) == group_of(own[0]))), None)
        for one in own:
            if would_replace(one, current):
                if one.said.caption != words:
                    yield one
            elif would_lead(one) and (current.said.caption if current else None) != words:
                yield one


def pivotal_among(judged: Sequence[Known]) -> Known | None:
    """The last undecided statement that would change what a reader is told, if it stood.

    A node can make any statement of a stolen key undecided, so none may be passed over for that reason alone.
    """
    standing = [each for each in judged if each.stands]
    undecided = [each for each in judged if each.may_stand and not each.stands and not each.is_finding]
    if not standing or not undecided:
        return None
    voucher = voucher_among(standing)
    to_read = next((each for each in standing if not each.is_plain), None)
    authors = _groups(standing, lambda each: each.author)
    currents = {own[0].author: next(iter(captioned(own)), None) for own in authors}
    swaps = {each.index for each in _swaps_of_author(undecided, standing)}

    def is_pivotal(one: Known) -> bool:
        if one.index in swaps:
            return True
        if not one.is_plain:
            return not to_read or one.index < to_read.index
        # A strict reader passes over a statement that gives the file another name.
        may_vouch = one.author == voucher.author and (not one.claim.verdict.renamed or voucher.claim.verdict.renamed)
        return would_replace(one, currents.get(one.author)) or (may_vouch and would_replace(one, voucher))

    return next(filter(is_pivotal, newest_first(undecided)), None)


def account_of(statements: Sequence[Known], links: Sequence[Link], is_asked: bool) -> Account:
    """`statements` has the oldest first."""
    judged = [each for each in statements if each.is_judged]
    vouching = [each for each in judged if not each.is_finding]
    of_colleagues = [each for each in statements if each.is_by_colleague and not each.is_finding]
    # The log knows a manifest only by its digest, and so can't list a later one that names the file.
    is_in_manifest = any(each.stands and each.claim.verdict.manifest for each in judged)
    return Account(
        corrections_asked=is_asked and not is_in_manifest,
        authors=tuple(_author_in(own, of_colleagues, links) for own in _groups(vouching, lambda each: each.author)),
        findings=_words_of(each for each in judged if each.is_finding and each.stands),
        doubtful_findings=_words_of(each for each in statements if each.is_doubtful),
    )


def _groups(items: Iterable[T], key_of: Callable[[T], Hashable]) -> list[list[T]]:
    """Groups keep the order of their first items."""
    by_key: dict[Hashable, list[T]] = {}
    for item in items:
        by_key.setdefault(key_of(item), []).append(item)
    return list(by_key.values())


def _words_of(statements: Iterable[Known]) -> tuple[Said, ...]:
    return tuple(each.said for each in newest_first(statements))


def captioned(own: Iterable[Known]) -> list[Known]:
    """One author's standing statements that have a caption, the current one first."""
    standing = newest_first(each for each in own if each.stands and each.said.caption)
    # The caption of a whole folder doesn't correct that of one file.
    of_file = [each for each in standing if not each.is_of_folder]
    return of_file or standing


def _author_in(own: list[Known], of_colleagues: list[Known], links: Sequence[Link]) -> Author:
    standing = captioned(own)
    captions = _words_of(standing)
    current = captions[0] if captions else None
    # A federation corrects only what its key said while it was enrolled.
    holder = holder_of(standing[0]) if standing else None
    corrections = [each for each in of_colleagues if each.author == holder]
    correction = next(iter(captioned(corrections)), None)
    return Author(
        federation=own[0].federation,
        trusted=own[0].is_theirs,
        first_logged=_first_logged(own),
        current=current,
        replaced_by=correction.said if correction and would_replace(correction, standing[0]) else None,
        replaced=tuple(each for each in captions if each.caption != captions[0].caption),
        withdrawals=_retractions_of(own),
        sizes=sizes_of(link for link in links if link.statement.author == own[0].author),
        doubtful_correction=_doubtful_correction(own + corrections, current),
    )


def _doubtful_correction(own: list[Known], current: Said | None) -> Said | None:
    stolen = newest_first(each for each in own if each.is_stolen and each.withdrawn == "no")
    last = next((each for each in stolen if each.said.caption), None)
    if not last or (current and (last.index < current.index or last.said.caption == current.caption)):
        return None
    # Its receipt may be the present council's, but only its own epoch says when its batch began.
    if last.claim.dating and last.claim.dating.is_former:
        return replace(last.said, dated_by=replace(last.said.dated_by, former_members=True))
    return last.said


def _first_logged(own: list[Known]) -> Logged | None:
    shown = (each.said for each in own if each.stands or each.withdrawn != "no")
    # Proven times are whole seconds in UTC, so their texts sort as they do.
    first = min(shown, key=lambda said: (said.no_later_than is None, said.no_later_than, said.index), default=None)
    return Logged(index=first.index, no_later_than=first.no_later_than, dated_by=first.dated_by) if first else None


def _retractions_of(own: list[Known]) -> tuple[Retraction, ...]:
    pairs = [(withdrawal, statement) for statement in own for withdrawal in statement.claim.withdrawals]
    pairs.sort(key=lambda pair: -pair[0].index)

    retractions = []
    for same in _groups(pairs, lambda pair: pair[0].reason):
        newest, _ = same[0]
        signers = tuple(vkeys[0] for vkeys in _groups((withdrawal.by for withdrawal, _ in same), fingerprint))
        statements = _words_of(statement for _, statement in same)
        retractions.append(Retraction(reason=newest.reason, index=newest.index, by=signers, statements=statements))
    return tuple(retractions)
