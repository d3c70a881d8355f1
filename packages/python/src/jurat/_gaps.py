"""The parts of an author's statements that a writer can't see, and their causes.

An entry of the author that is erased or withheld, or anybody's that is pruned, may hide a withdrawal. After a failure,
a later attempt may see more.
"""

import contextlib
from collections.abc import Sequence
from typing import NamedTuple

from ._anchor import remembers_later_epoch, size_at_last_change
from ._known import Known
from ._lookup import NO_SUBJECT, Keys, Listing, Lookup, Search
from ._redaction import Redacted, is_other_photo, signer_in
from ._sizes import photos_among
from ._text import Failure
from ._tiles import WIDTH
from ._time import is_stale
from ._withdrawal import ONLY_A_COPY

BEFORE_CHANGE = "the node's checkpoint is from before a change of the council"
# Statuses with which a server says that it doesn't serve a route at all.
NOT_SERVED = (401, 403, 404, 405, 410, 501)
# Every look-up needs these routes.
ROUTES = (f"api/v1/subjects/{NO_SUBJECT}/proof", f"api/v1/attestations?subject={NO_SUBJECT}&limit=1")


class Hidden(NamedTuple):
    entry: Redacted
    only_shares_size: bool
    """A size that stands in another photo is trusted anyway."""


def offers_lookups(lookup: Lookup) -> bool:
    """Whether a node serves look-ups, or would but for an outage."""
    for route in ROUTES:
        with contextlib.suppress(Failure):
            if lookup.source.request(route, None).status in NOT_SERVED:
                return False
    return True


def gaps_in(
    sha256: str, statements: Sequence[Known], presumed: Sequence[Known], passes: Sequence[Listing], key: bytes
) -> tuple[list[Hidden], bool]:
    """The hidden entries of a key's author, and whether an inquiry with these passes over lists has failed."""
    fates = ((each.id, each.claim.verdict.withdrawal) for each in statements)
    photos = photos_among(each for each in (*statements, *presumed) if each.is_plain and is_seen_to_stand(each))
    hidden = []
    has_failed = any(each.search.has_missed_records for each in passes)
    for subject in (sha256, *(id for id, fate in fates if fate and fate.status == "unknown")):
        is_file = subject == sha256
        about = [each for each in passes if each.search.sha256 == subject]
        has_failed |= not about or any(_is_faulty(each, may_be_pruned=is_file) for each in about)
        for each in about:
            for entry in each.redacted:
                item = each.search.tiles.entry(entry.index)
                # A council never erases a withdrawal.
                if (is_file or entry.decision is None) and _is_by_author(signer_in(item), each, key):
                    is_shared = any(is_other_photo(item, entry.index, photo.digests[0]) for photo in photos)
                    hidden.append(Hidden(entry, is_shared))
    return hidden, has_failed


def has_pruned(sha256: str, passes: Sequence[Listing]) -> bool:
    """Whether the node has pruned entries about a file."""
    about = (each for each in passes if each.search.sha256 == sha256)
    return any(each.lacks_indexes and not _is_faulty(each, may_be_pruned=True) for each in about)


def staleness_of(search: Search, *, has_receipts: bool) -> str | None:
    """A reason if a checkpoint is so old that the node may be holding back a withdrawal or a correction."""
    if remembers_later_epoch(search.lookup.anchor):
        return "the node hides a change of the council that an earlier checkpoint proves"
    change = size_at_last_change(search.lookup.anchor)
    if search.checkpoint.size < change:
        return BEFORE_CHANGE
    time = search.proven.as_of
    # Earlier releases log nothing after most changes, so the next entry may have to be that of a new file.
    if not time and search.checkpoint.size == change and (has_receipts or search.proven.entries != 0):
        return "too few present members have dated the node's checkpoint since the council changed"
    if not time or not is_stale(time, None):
        return None
    return f"the node's checkpoint of {time} is stale, or this computer's clock is wrong"


def is_seen_to_stand(statement: Known) -> bool:
    """Whether a statement stands, by a proof or by a whole search of a log that gives none."""
    verdict = statement.claim.verdict
    is_unopposed = verdict.withdrawal is not None and verdict.withdrawal.reason == ONLY_A_COPY
    return statement.stands and (not verdict.failed or is_unopposed)


def _is_faulty(listing: Listing, *, may_be_pruned: bool) -> bool:
    """Whether a pass has missed entries for another reason than pruning.

    A withdrawal is later than its statement, so no node has pruned the one and kept the other.
    """
    # A missing proof is an outage unless the node gives none at all, which `offers_lookups` tells.
    if not listing.is_finished or listing.search.lookup.has_garbled_list or listing.search.chain is None:
        return True
    first = listing.search.proven.first_index or 0
    # A node prunes whole bundles, and the pass has read the first entry from any that it still serves.
    is_in_full_bundle = first // WIDTH < listing.search.checkpoint.size // WIDTH
    is_pruned = may_be_pruned and is_in_full_bundle and listing.indexes[:1] != [first]
    return listing.lacks_indexes and not is_pruned


def _is_by_author(signer: bytes, listing: Listing, key: bytes) -> bool:
    """A decision proves the signer of an erased entry. That of a withheld one is the node's word."""
    if signer == key:
        return True
    keys = Keys(listing.search)
    own = keys.role(key)
    if not own or not own.federation:
        return False
    other = keys.role(signer)
    return other is not None and other.federation is not None and other.federation.id == own.federation.id
