"""Changes to a plain statement that its author's earlier ones call for.

A routine run never makes an outdated caption current, nor replaces a colleague's correction. A correction covers the
names that were signed before.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple

from ._correction import Notice
from ._desk import Desk, Past
from ._family import Family
from ._file_name import covers, digest_of, is_renamed, with_hashed_name
from ._frozen import replace
from ._json import fields_of, text_of
from ._known import Known
from ._photo import MAX_RENDITIONS, Subject, subject_of, subjects_in
from ._sizes import photos_among
from ._text import quoted

# Maximum number of bits, of 256, in which the hashes of related pictures differ.
RELATED_DISTANCE = 60

# How a statement has the names of its files.
Naming = Literal["plain", "hashed", "none"]


def without_other_photos(subjects: Sequence[Subject], pasts: Sequence[Past]) -> list[Past]:
    """Drops the photos that merely share a size with a new statement. Their captions are not about this one.

    An original that was exported again shows the same picture, and keeps its captions.
    """
    files = list(map(digest_of, subjects))
    earlier = [each.digests for each in photos_among(each for each in pasts[0].statements if each.may_stand)]
    family = Family(files[0], [files, *earlier])

    def stays(statement: Known) -> bool:
        if not family.is_other_photo(statement):
            return True
        return bool(photos_among([statement])) and _are_alike(subjects[0], subjects_in(statement.claim.attestation)[0])

    return [replace(past, statements=list(filter(stays, past.statements))) for past in pasts]


def _are_alike(*originals: Subject) -> bool:
    """Whether the hashes of two originals may be those of one picture."""
    one, other = (text_of(fields_of(each.get("annotations")).get("pdq")) for each in originals)
    return bool(one and other) and (int(one, 16) ^ int(other, 16)).bit_count() <= RELATED_DISTANCE


def pasts_of_originals(of_files: Sequence[Past], known: Mapping[str, Past], desk: Desk) -> list[Past]:
    """The pasts of some files' other originals. A size that was added after a correction never had the old caption."""
    standing = (each for past in of_files for each in past.statements if each.may_stand and desk.counts(each))
    originals = dict.fromkeys(each.digests[0] for each in photos_among(standing))
    return [desk.past_of(original) for original in originals if original not in known]


def without_withdrawn_corrections(caption: object, pasts: Sequence[Past], desk: Desk) -> list[Past]:
    """Drops the key's copies of corrections that were withdrawn, so that its own caption can return.

    A copy that has this very caption stays, since the writer has made those words its own.
    """
    copies = (each for past in pasts for each in desk.copies_of_withdrawn_corrections(past))
    void = {each.index for each in copies if caption and each.said.caption != caption}
    return [replace(past, statements=[each for each in past.statements if each.index not in void]) for past in pasts]


class Draft(NamedTuple):
    subjects: list[Subject]
    predicate: dict[str, object]


@dataclass(frozen=True, kw_only=True)
class Reviser:
    desk: Desk
    pasts: Sequence[Past]
    """Those of the draft's files in their order, and then those of their originals."""
    is_routine: bool
    vouches_again: bool
    naming: Naming
    payload_of: Callable[[Draft], bytes]

    def as_logged(self, draft: Draft) -> Draft:
        """The key's newest statement that says the same as a draft, so that nothing new is logged, or the draft."""

        def says_the_same(statement: Known) -> bool:
            signed = subjects_in(statement.claim.attestation)
            is_alike = len(signed) == len(draft.subjects) and all(map(covers, signed, draft.subjects))
            return is_alike and statement.claim.attestation.payload == self.payload_of(Draft(signed, draft.predicate))

        statements = self.pasts[0].statements if self.pasts else []
        same = next(filter(says_the_same, filter(self.desk.is_own, reversed(statements))), None)
        if not same:
            return draft
        # Readers doubt a statement for a later entry that was erased.
        hidden = (each.entry for past in self.pasts[: len(draft.subjects)] for each in past.hidden)
        is_overtaken = any(each.decision is not None and each.index > same.index for each in hidden)
        if (same.withdrawn == "no" and not is_overtaken) or not self.vouches_again:
            return Draft(subjects_in(same.claim.attestation), draft.predicate)

        # A log takes the same bytes only once, so the new statement needs others.
        first, *others = draft.subjects
        annotations = fields_of(first.get("annotations")) | {"revision": statements[-1].index}
        return Draft([first | {"annotations": annotations}, *others], draft.predicate)

    def revise(self, draft: Draft, wanted: Sequence[Subject]) -> tuple[Draft, list[Notice]]:
        """The statement to log. `wanted` has the subjects that are not merely inherited."""
        if not self._statements() or self._is_logged(draft):
            return draft, []
        caption = draft.predicate.get("caption")
        is_outdated = self.desk.is_outdated(caption, self.pasts)
        current = self._current()
        lacks_caption = not caption and current and any(not past.statements for past in self.pasts)
        # The old caption may come back with other spacing or quotes, so its bytes don't tell it from a new one.
        correction = self.desk.correction_against(caption, self.pasts) if caption and not is_outdated else None

        if self.is_routine and (is_outdated or lacks_caption or correction):
            notice = Notice("keeps-caption", _kept_caption(current, correction))
            # A copy of the correction would outlive the correction's withdrawal, so none is signed without need.
            for each in reversed(self._statements()):
                if not self.desk.is_own(each) or (correction and not (each.stands and not each.claim.verdict.failed)):
                    continue
                words: dict[str, object] = {"caption": each.said.caption} if correction else draft.predicate
                earlier = Draft(subjects_in(each.claim.attestation), words)
                has_all = all(any(covers(signed, subject) for signed in earlier.subjects) for subject in wanted)
                if has_all and self._is_logged(earlier):
                    return earlier, [notice] if correction else []
            kept = Draft(draft.subjects, {"caption": current} if current else {})
            return self.as_logged(self._with_earlier_names(kept)), [notice]

        revised = self.as_logged(self._with_earlier_names(draft))
        if not is_outdated or self._is_logged(revised) or any(map(self.desk.is_retracted, self.pasts)):
            return revised, []
        replaced = f' in place of "{quoted(current)}"' if current else ""
        message = f"this caption was replaced or withdrawn, and becomes current again{replaced}"
        return revised, [Notice("old-caption", message)]

    def _statements(self) -> list[Known]:
        return [each for past in self.pasts for each in past.statements]

    def _is_logged(self, draft: Draft) -> bool:
        return self.desk.has_logged(self.payload_of(draft), self.pasts)

    def _current(self) -> str | None:
        """The first file's current caption that is proven to stand, and is outdated for none of the others."""
        last_words = map(self.desk.last_word, self.pasts)
        captions = (each.said.caption for each in last_words if each and not each.claim.verdict.failed)
        timely = (caption for caption in captions if not self.desk.is_outdated(caption, self.pasts))
        return next((caption for caption in timely if not self.desk.correction_against(caption, self.pasts)), None)

    def _with_earlier_names(self, draft: Draft) -> Draft:
        """Adds the names in the statements that a caption corrects, whose strict readers would keep the old words."""
        caption = draft.predicate.get("caption")
        if not caption or self.naming == "none":
            return draft
        subjects = list(draft.subjects)
        digests = set(map(digest_of, subjects))
        for each in self._statements():
            stands = each.stands and not each.claim.verdict.failed and self.desk.counts(each)
            if not stands or not each.is_plain or each.said.caption == caption:
                continue
            statement = each.claim.attestation.statement
            for (sha256, name), name_hash in zip(statement.subjects, statement.name_hashes, strict=True):
                if sha256 is None or sha256 not in digests:
                    continue
                subject = subject_of(sha256, name)
                if not name or self.naming == "hashed":
                    subject = with_hashed_name(subject | {"annotations": {"nameHash": name_hash}})
                if is_renamed(subject, subjects) and len(subjects) <= MAX_RENDITIONS:
                    subjects.append(subject)
        return Draft(subjects, draft.predicate)


def _kept_caption(current: str | None, correction: Known | None) -> str:
    kept = current and f'a routine run keeps the current caption, "{quoted(current)}"'
    if not correction:
        return kept or "this caption was replaced or withdrawn, so a routine run leaves it out"
    reason = f"it never replaces a correction by a colleague, here {quoted(correction.said.attestor.partition('+')[0])}"
    return f"{kept or 'a routine run leaves this caption out'}: {reason}"
