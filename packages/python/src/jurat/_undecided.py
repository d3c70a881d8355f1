"""The statements of a colleague's stolen key that may be older or later than the theft.

A writer can't ignore one, since a node could then hide a correction and have the old caption signed again. Nor can it
follow one, since a thief would then choose its words. So a routine run leaves a file alone if such a statement could
change what it signs.
"""

from collections.abc import Sequence

from ._desk import Desk, Past, is_vouched
from ._file_name import digest_of
from ._known import Known
from ._outcome import WAYS_OUT
from ._revision import Draft, without_withdrawn_corrections
from ._sizes import photos_among
from ._source import unusable
from ._text import Failure


def _undecided_in(past: Past, desk: Desk) -> list[Known]:
    return [each for each in past.statements if desk.counts(each) and each.may_stand and not each.stands]


def _overrules(one: Known, other: Known) -> bool:
    """Whether a statement has other words than another, and a better claim to the last word."""
    return one.said.caption != other.said.caption and (is_vouched(one), one.index) > (is_vouched(other), other.index)


def _undecided_captions(past: Past, desk: Desk) -> list[Known]:
    """The undecided statements that would have the last word, if they counted."""
    last = desk.last_word(past)
    return [each for each in _undecided_in(past, desk) if each.said.caption and (not last or _overrules(each, last))]


def _undecided_corrections(past: Past, desk: Desk) -> list[Known]:
    """The undecided statements that may be a colleague's correction which still holds.

    The key's own later copy of their words doesn't end that.
    """
    own = [each for each in past.statements if desk.is_own(each) and each.stands and each.said.caption]
    later = (each for each in _undecided_in(past, desk) if each is not past.statements[0])
    return [each for each in later if each.said.caption and not (own and _overrules(own[-1], each))]


def undecided_against(draft: Draft, of_files: Sequence[Past], of_originals: Sequence[Past], desk: Desk) -> list[Known]:
    """The undecided statements that could change what a routine run makes of a plain draft."""
    caption = draft.predicate.get("caption")
    pasts = without_withdrawn_corrections(caption, [*of_files, *of_originals], desk)
    if not isinstance(caption, str) or not caption.strip():
        # A new size of a photo gets the current caption.
        takes_caption = len(of_files) > 1 and any(not past.statements for past in of_files)
        return [each for past in pasts for each in _undecided_captions(past, desk)] if takes_caption else []

    against: list[Known] = []
    is_refused = desk.is_outdated(caption, pasts) or desk.correction_against(caption, pasts) is not None
    for past in pasts:
        if is_refused or any(each.said.caption == caption for each in past.statements):
            against += (each for each in _undecided_captions(past, desk) if is_refused or each.said.caption != caption)
        last = desk.last_word(past)
        if not is_refused and (not last or last.said.caption != caption):
            against += (each for each in _undecided_corrections(past, desk) if each.said.caption != caption)

    # A statement with further sizes may lead to a correction of theirs, and a new caption has to reach them.
    standing = (each for past in pasts for each in past.statements if desk.counts(each) and each.stands)
    known = {size for each in standing for size in each.digests} | set(map(digest_of, draft.subjects))
    links = photos_among(each for past in of_files for each in _undecided_in(past, desk) if each.is_plain)
    return against + [each for each in links if not known.issuperset(each.digests)]


def refuse_undecided(undecided: Sequence[Known]) -> None:
    """Stops a routine run whose statement depends on whether a thief made another one."""
    for each in undecided:
        if not (each.claim.dating and each.claim.dating.has_failed):
            problem = f"entry {each.index} may be a thief's or a correction by its signer"
            raise Failure("withdrawn", f"{problem}, so the file was skipped; {WAYS_OUT}")
    if undecided:
        problem = f"can't get the receipt that dates entry {undecided[0].index}, whose key was stolen"
        raise unusable(f"{problem}, so the file was skipped; try again")


def lasting_doubt(caption: object, past: Past, desk: Desk) -> str | None:
    """The warning for a repeated statement, if it has the current caption and an undecided one would replace that."""
    last = desk.last_word(past)
    undecided = _undecided_captions(past, desk) if last and last.said.caption == caption else []
    if not undecided:
        return None
    problem = f"entry {undecided[-1].index}, which may be a thief's, still leaves the caption in doubt"
    advice = "sign it with another clean key or in other words, or have an admin withdraw that entry"
    return f"your key has signed this before, so nothing new is logged, and {problem}; {advice}"
