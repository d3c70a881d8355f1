"""Proofs about many digests in few requests.

The results are kept as the responses that single look-ups would get. Those look-ups check them as they check any
other, and request whatever is missing. So a node gains nothing by lying here, and a source needn't have the route.
"""

import contextlib
import json
from collections.abc import Collection, Iterator

from ._json import fields_of, items_of, object_in, text_of
from ._lookup import NO_SUBJECT, Lookup, Search, list_path, proof_path
from ._text import Failure

# The route's limit.
MAX_SUBJECTS = 64
# The route shares a node's queue with searches, so a few single proofs come sooner.
MIN_SUBJECTS = 32


def prefill(lookup: Lookup, digests: Collection[str], head: Search | None, *, is_for_writer: bool) -> None:
    """Gets proofs at the checkpoint of `head`, or else at the latest. They replace those of the last call."""
    if len(digests) < MIN_SUBJECTS:
        return
    with contextlib.suppress(Failure):
        lookup.source.prefill(())
        search = head or Search(lookup, NO_SUBJECT)
        if search.proof:
            lookup.source.prefill(_responses(search, list(digests), is_latest=not head, is_for_writer=is_for_writer))


def _responses(
    search: Search, digests: list[str], *, is_latest: bool, is_for_writer: bool
) -> Iterator[tuple[str, bytes]]:
    size = search.checkpoint.size
    if is_latest and search.is_witnessed:
        yield "checkpoint", search.note.encode()

    for start in range(0, len(digests), MAX_SUBJECTS):
        asked = digests[start : start + MAX_SUBJECTS]
        response = search.source.file(f"records/proofs?size={size}&subjects={','.join(asked)}")
        if response is None:
            return
        for sha256, item in zip(asked, items_of(object_in(response).get("subjects")), strict=False):
            proven = fields_of(fields_of(item).get("proven"))
            # The route has the checkpoint as it was first cosigned, which may be stale by now.
            path = text_of(proven.get("proof")).partition("\n\n")[0]
            body = json.dumps({"proof": f"{path}\n\n{search.note}"}).encode()
            yield proof_path(sha256, size), body
            if is_latest:
                yield proof_path(sha256), body
            # A writer needs the node's own list, which tells a pruned entry from an outage.
            indexes = items_of(fields_of(item).get("indexes"))
            if len(indexes) == 1 and not is_for_writer:
                yield list_path(sha256), json.dumps({"attestations": [{"index": indexes[0]}]}).encode()
