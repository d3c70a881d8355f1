"""The files of an author's withdrawn and erased statements.

Nodes list them without being told a file, so a private one stays private.
"""

import weakref
from dataclasses import dataclass, field
from urllib.parse import urlencode

from ._correction import Notice, not_checked
from ._desk import Desk, Past
from ._ed25519 import holds
from ._gaps import NOT_SERVED, staleness_of
from ._json import object_in
from ._lookup import NO_SUBJECT, Lookup
from ._nodes import Nodes
from ._redaction import ERASED, erased_keys, map_key_of, signer_in
from ._source import unusable
from ._statement import Attestation, envelope_of, parse_attestation
from ._text import Failure, from_base64

# Maximum number of records that a node sends at once.
PAGE_RECORDS = 1024
# A node of an earlier release doesn't know the filter.
NO_LIST = (400, *NOT_SERVED)


@dataclass
class _List:
    withdrawn: dict[str | None, list[Attestation]] = field(default_factory=dict)
    """The statements by file. Their signatures are not checked."""
    erased: set[bytes] = field(default_factory=set)
    """The keys in the subject map of the files whose entries were provably erased."""


# The lists that the files of one call share.
_lists_of_call: weakref.WeakKeyDictionary[Nodes, list[_List | None]] = weakref.WeakKeyDictionary()


def refuse_listed(sha256: str, desk: Desk) -> list[Notice]:
    """Stops a private statement if a public one about its file is erased, or a withdrawal names it.

    Asking whether that counts would tell the node the file. Returns a notice if no node has a list.
    """
    if desk.nodes not in _lists_of_call:
        # Nothing proves a list complete, so all of them count.
        _lists_of_call[desk.nodes] = desk.nodes.gather(lambda lookup: _list_at(lookup, desk))
    lists = [each for each in _lists_of_call[desk.nodes] if each is not None]
    # A refusal for a forged statement would get a node the answer to its guess.
    statements = (statement for each in lists for statement in each.withdrawn.get(sha256, ()))
    if any(holds(each.signature, each.signed_message(), each.attestor.key) for each in statements):
        raise _refusal("a withdrawal names a public statement about the file")
    if any(map_key_of(sha256) in each.erased for each in lists):
        raise _refusal("the file may be withdrawn, since an entry of your key or federation about it is erased")
    return [] if lists else not_checked([Past(gap="no node lists withdrawn statements")])


def _refusal(reason: str) -> Failure:
    return Failure("withdrawn", f"{reason}, so it was skipped; to vouch for it anyway, give vouch_again=True")


def _list_at(lookup: Lookup, desk: Desk) -> _List | None:
    found = _List()
    search = desk.search(lookup, NO_SUBJECT)
    if not search:
        return found
    size = search.checkpoint.size
    if search.setback or size < lookup.target:
        raise unusable(search.setback or "the node is behind another")
    if staleness := staleness_of(search, has_receipts=False):
        raise unusable(staleness)

    def federation_of(key: bytes) -> str | None:
        standing = search.proven_standing(key)
        return standing.federation.id if standing and standing.federation else None

    def is_authors(key: bytes) -> bool:
        return key == desk.key or (federation is not None and federation_of(key) == federation)

    federation = federation_of(desk.key)
    author = {"key": desk.key.hex()} | ({"federation": federation} if federation else {})
    withdrawn, redacted = (_records({"kind": kind, **author}, size, lookup) for kind in ("withdrawn", "redacted"))
    if withdrawn is None or redacted is None:
        return None
    for statement in map(parse_attestation, filter(None, map(envelope_of, withdrawn))):
        if is_authors(statement.attestor.key):
            for sha256, _ in statement.statement.subjects:
                found.withdrawn.setdefault(sha256, []).append(statement)
    # Each decision is proven, so that no request depends on the file.
    for item in redacted:
        if item.startswith(ERASED) and is_authors(signer_in(item)):
            found.erased.update(erased_keys(item, search.tiles, size))
    if search.has_missed_records:
        raise unusable("the node has failed to prove whose a key is")
    return found


def _records(filters: dict[str, str], size: int, lookup: Lookup) -> list[bytes] | None:
    entries: list[bytes] = []
    start = size - 1
    while start >= 0:
        query = {"order": "newest", "start": start, "count": PAGE_RECORDS, **filters}
        answer = lookup.source.request(f"records?{urlencode(query)}", None)
        if answer.status in NO_LIST:
            return None
        page = object_in(answer.success())
        records, newest, shown = page.get("records"), page.get("newest"), page.get("log_size")
        later = newest.get("next") if isinstance(newest, dict) else None
        later = later if isinstance(later, int) else -1
        is_current = isinstance(shown, int) and shown >= size
        if not isinstance(records, list) or not is_current or later >= start or len(entries) > size:
            raise unusable("the node's list of withdrawn statements is behind, or doesn't end")
        entries += (from_base64(str(record)) or b"" for record in records)
        start = later
    return entries
