"""The files of an author's withdrawn statements.

Nodes list them without being told a file, so a private one stays private.
"""

import collections
import weakref
from urllib.parse import urlencode

from ._correction import Notice, not_checked
from ._desk import Desk, Past
from ._ed25519 import holds
from ._gaps import NOT_SERVED
from ._json import object_in
from ._lookup import NO_SUBJECT, Lookup
from ._nodes import Nodes
from ._source import unusable
from ._statement import Attestation, envelope_of, parse_attestation
from ._text import Failure, from_base64

# Maximum number of records that a node sends at once.
PAGE_RECORDS = 1024
# A node of an earlier release doesn't know the filter.
NO_LIST = (400, *NOT_SERVED)

# Their signatures are not checked.
ByFile = dict[str | None, list[Attestation]]

# The lists that the files of one call share.
_lists_of_call: weakref.WeakKeyDictionary[Nodes, list[ByFile | None]] = weakref.WeakKeyDictionary()


def refuse_listed(sha256: str, desk: Desk) -> list[Notice]:
    """Stops a private statement if a withdrawal names a public one about its file.

    Asking whether that withdrawal counts would tell the node the file. Returns a notice if no node has a list.
    """
    if desk.nodes not in _lists_of_call:
        # Nothing proves a list complete, so all of them count.
        _lists_of_call[desk.nodes] = desk.nodes.gather(lambda lookup: _list_at(lookup, desk))
    lists = [each for each in _lists_of_call[desk.nodes] if each is not None]
    # A refusal for a forged statement would get a node the answer to its guess.
    statements = (statement for each in lists for statement in each.get(sha256, ()))
    if any(holds(each.signature, each.signed_message(), each.attestor.key) for each in statements):
        reason = "a withdrawal names a public statement about the file, so it was skipped"
        raise Failure("withdrawn", f"{reason}; to vouch for it anyway, give vouch_again=True")
    return [] if lists else not_checked([Past(gap="no node lists withdrawn statements")])


def _list_at(lookup: Lookup, desk: Desk) -> ByFile | None:
    search = desk.search(lookup, NO_SUBJECT)
    if not search:
        return {}
    if search.setback or search.checkpoint.size < lookup.target:
        raise unusable(search.setback or "the node is behind another")

    def federation_of(key: bytes) -> str | None:
        standing = search.proven_standing(key)
        return standing.federation.id if standing and standing.federation else None

    federation = federation_of(desk.key)
    author = {"key": desk.key.hex()} | ({"federation": federation} if federation else {})
    statements = _withdrawn_by(author, search.checkpoint.size, lookup)
    if statements is None:
        return None
    by_file: ByFile = collections.defaultdict(list)
    for statement in statements:
        key = statement.attestor.key
        if key == desk.key or (federation and federation_of(key) == federation):
            for sha256, _ in statement.statement.subjects:
                by_file[sha256].append(statement)
    if search.has_missed_records:
        raise unusable("the node has failed to prove whose a key is")
    return by_file


def _withdrawn_by(author: dict[str, str], size: int, lookup: Lookup) -> list[Attestation] | None:
    statements: list[Attestation] = []
    start = size - 1
    while start >= 0:
        query = {"order": "newest", "start": start, "count": PAGE_RECORDS, "kind": "withdrawn", **author}
        answer = lookup.source.request(f"records?{urlencode(query)}", None)
        if answer.status in NO_LIST:
            return None
        page = object_in(answer.success())
        records, newest, shown = page.get("records"), page.get("newest"), page.get("log_size")
        later = newest.get("next") if isinstance(newest, dict) else None
        later = later if isinstance(later, int) else -1
        is_current = isinstance(shown, int) and shown >= size
        if not isinstance(records, list) or not is_current or later >= start or len(statements) > size:
            raise unusable("the node's list of withdrawn statements is behind, or doesn't end")
        envelopes = (envelope_of(from_base64(str(record)) or b"") for record in records)
        statements += map(parse_attestation, filter(None, envelopes))
        start = later
    return statements
