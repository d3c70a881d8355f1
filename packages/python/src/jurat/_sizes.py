"""Which files are sizes of one photo. Links go through one original and one author, so they never chain."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from ._account import Size
from ._json import text_of
from ._known import Known, newest_first
from ._photo import digests_of_photo, subjects_in


@dataclass(frozen=True)
class Link:
    """A photo statement."""

    statement: Known
    is_firm: bool = False
    """Whether only standing statements are needed to reach it."""


def photos_among(statements: Iterable[Known]) -> list[Known]:
    """The newest first."""
    return newest_first(each for each in statements if digests_of_photo(each.claim.attestation))


def _family_of(photo: Known) -> tuple[str, str | None]:
    return photo.digests[0], photo.author


def links_of(near: Sequence[Known], far: Sequence[Known], *, with_undecided: bool) -> list[Link]:
    """The statements that give a file its sizes: the firm ones first, and then the newest.

    `near` has trusted statements about the file, and `far` those about its originals that don't name the file.
    An undecided statement gives the file no size, but may lead to a finding.
    """

    def is_usable(photo: Known) -> bool:
        return not photo.is_stolen or (with_undecided and photo.is_undecided)

    direct = [each for each in photos_among(near) if is_usable(each)]
    families = {_family_of(each) for each in direct}
    standing = {_family_of(each) for each in direct if each.stands}
    related = [each for each in photos_among(far) if is_usable(each) and _family_of(each) in families]
    links = [Link(each, each.stands and _family_of(each) in standing) for each in newest_first(direct + related)]
    return sorted(links, key=lambda link: not link.is_firm)


def sizes_of(links: Iterable[Link]) -> tuple[Size, ...]:
    """Each file as its first link describes it."""
    sizes: dict[str, Size] = {}
    for link in links:
        attestation = link.statement.claim.attestation
        for (sha256, name), subject in zip(attestation.statement.subjects, subjects_in(attestation), strict=True):
            address = text_of(subject.get("downloadLocation"))
            url = address if address.startswith(("http://", "https://")) else None
            if sha256 and sha256 not in sizes:
                sizes[sha256] = Size(sha256=sha256, name=name, url=url, stands=link.is_firm)
    return tuple(sizes.values())


def with_loose_findings(
    statements: Sequence[Known], links: Sequence[Link], possible: Sequence[Link], file: str | None
) -> list[Known]:
    """Sets apart the trusted findings that only a withdrawn or undecided statement links to the file with this digest.

    That statement may have named a wrong size, so they raise a doubt and dispute nothing. `possible` has the links with
    the undecided ones.
    """
    is_firm = {size.sha256: size.stands or size.sha256 == file for size in sizes_of(possible)}
    certain = {size.sha256 for size in sizes_of(links)}

    def set_apart(statement: Known) -> Known:
        ties = {is_firm[digest] for digest in statement.digests if digest in is_firm}
        if not (statement.is_theirs and statement.is_finding and ties == {False}):
            return statement
        loose = replace(statement, is_theirs=False, is_judged=False)
        if not certain.isdisjoint(statement.digests):
            return replace(loose, linked_by="withdrawn")
        return replace(loose, linked_by="undecided", link=_undecided_to(set(statement.digests), possible))

    return list(map(set_apart, statements))


def _undecided_to(digests: set[str], links: Sequence[Link]) -> int | None:
    """The index of an undecided link on the way to some sizes: the oldest that names one, or else the oldest."""
    photos = [link.statement for link in links]
    families = {_family_of(each) for each in photos if not digests.isdisjoint(each.digests)}
    undecided = (each for each in photos if each.is_stolen and _family_of(each) in families)
    first = min(undecided, key=lambda each: (digests.isdisjoint(each.digests), each.index), default=None)
    return first.index if first else None
