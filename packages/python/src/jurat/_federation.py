"""The list of a federation's attestors, for a caller who wants to pin them."""

import contextlib
import urllib.parse
from concurrent.futures import as_completed
from functools import partial

from ._anchor import Anchor, read_anchor
from ._background import in_background
from ._identity import Federation, Standing, read_standing, read_voucher
from ._json import fields_of, items_of
from ._nodes import Nodes, Urls
from ._parts import COUNCIL_PATH
from ._source import Source, unusable
from ._text import Failure

MAX_PAGES = 1000


def fetch_federation(id: str, node: Urls) -> Federation:
    """Gets a federation's attestors, to pin them. The list is the node's word, so name only nodes that you trust."""
    if isinstance(node, str):
        return _list_at(Source(node), id)
    # The caller takes these nodes' word, so any of their histories will do for comparing their checkpoints.
    return Nodes(node, _first_history(list(node))).ask(lambda lookup: _list_at(lookup.source, id))


def _first_history(urls: list[str]) -> Anchor:
    for answer in as_completed([in_background(partial(Source(url).file, COUNCIL_PATH)) for url in urls]):
        with contextlib.suppress(Failure):
            return read_anchor(answer.result() or b"")
    raise unusable("no node shows its council's history; check the URLs")


def _list_at(source: Source, id: str) -> Federation:
    keys: list[Standing] = []
    for _ in range(MAX_PAGES):
        page = source.json(f"api/v1/federations/{urllib.parse.quote(id, safe='')}/attestors?skip={len(keys)}")
        federation = read_voucher(page.get("federation"))
        if federation.id != id:
            raise unusable("the node's answer is not about this federation")
        if federation.status != "active":
            raise unusable(f"{id} has ended, and a list can't say when: pin its id instead")
        date = {name: page[name] for name in ("time", "log_size") if name in page}
        keys += (read_standing(fields_of(key) | date) for key in items_of(page.get("attestors")))
        if "next" not in page:
            return Federation(id, tuple(keys))
    raise unusable(f"the federation's keys fill more than {MAX_PAGES} pages")
