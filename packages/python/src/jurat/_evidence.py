"""The route that brings many responses in one, under one checkpoint.

The look-ups check those parts as they check any response, and request whatever is missing. So a node gains nothing by
lying here, and a source needn't have the route.
"""

import time
from collections.abc import Iterable, Iterator, Sequence
from typing import Literal

from ._anchor import Anchor, requires_witnesses
from ._background import in_parallel
from ._memory import Signed, remembered_sizes
from ._parts import CERTIFIED_PATH, COUNCIL_PATH, WITNESSED_PATH, Parts, entry_path, parts_in, proof_path, receipt_path
from ._source import OUTAGES, Answer, Source
from ._text import Failure, from_utf8

Field = Literal["subjects", "receipts", "entries", "trees"]
# A digest, the leaf hash of a receipt, the index of an entry, or an earlier size whose root will be computed.
Need = tuple[Field, str]

# The route's limits. Receipts count as subjects.
LIMITS = {"subjects": 64, "entries": 256, "trees": 32}
MAX_REQUESTS_UNDER_WAY = 16
# Time for which a source without the route isn't asked for it. It may be upgraded meanwhile.
LACKING_SECONDS = 300
MAX_LACKING_SOURCES = 256

# The sources without the route, each with the time at which it is tried again.
_lacking: dict[str, float] = {}


def subjects(digests: Iterable[str]) -> list[Need]:
    return [("subjects", each) for each in digests]


def fetch_evidence(source: Source, anchor: Anchor, needs: Sequence[Need], *, with_tiles: bool = True) -> None:
    """Gets the parts that were not asked for yet.

    The needs must name only what single requests would. Those requests also report any failure.
    """
    open_log(source, anchor, needs)
    parts = source.kept.parts
    if not parts or not parts.size:
        return
    missing = [need for need in dict.fromkeys(needs) if _path_of(need, parts.size) not in parts]
    if all(field == "trees" for field, _ in missing):
        return

    def request(group: list[Need]) -> Answer | None:
        # A node sends the tiles for its receipts only if it is asked for some tree.
        lacks_tree = with_tiles and all(field != "trees" for field, _ in group)
        return source.try_once(_query([*group, ("trees", str(parts.size))] if lacks_tree else group, size=parts.size))

    groups = list(_in_groups(missing))
    answers = in_parallel(request, groups, MAX_REQUESTS_UNDER_WAY) if len(groups) > 1 else map(request, groups)
    for group, answer in zip(groups, answers, strict=True):
        _keep(parts, group, parts_in(answer.body) if answer and answer.status == 200 else ())


def open_log(source: Source, anchor: Anchor | None, needs: Sequence[Need]) -> None:
    """Gets the latest checkpoint and the history, with as many needs as fit into one request, unless that is done."""
    kept = source.kept
    if not needs or kept.parts or kept.has_failed_to_open or _lacking.get(source.url, 0) > time.monotonic():
        return
    remembered: list[Need] = [("trees", str(size)) for size in remembered_sizes(anchor)] if anchor else []
    group = next(_in_groups(dict.fromkeys([*remembered, *needs])))
    is_witnessed = anchor is not None and requires_witnesses(anchor)
    council = anchor._digest if anchor and anchor.network else None
    answer = source.try_once(_query(group, council=council) + ("&witnessed" if is_witnessed else ""))
    bodies = list(parts_in(answer.body)) if answer and answer.status == 200 else []

    first = dict(reversed(bodies))
    note = from_utf8(first.get(WITNESSED_PATH if is_witnessed else CERTIFIED_PATH, b"")) or ""
    try:
        parts = Parts(note, Signed.parse(note).checkpoint.size)
    except Failure:
        kept.has_failed_to_open = True
        if answer and _lacks_route(answer, has_parts=bool(bodies)):
            if len(_lacking) >= MAX_LACKING_SOURCES:
                _lacking.clear()
            _lacking[source.url] = time.monotonic() + LACKING_SECONDS
        return
    _keep(parts, group, bodies)
    # Earlier responses may be older than this checkpoint.
    kept.forget()
    kept.parts = parts
    if anchor and COUNCIL_PATH not in first:
        # The node has the reader's own history, or none.
        kept.add(COUNCIL_PATH, Answer(404, 0, b""))


def _lacks_route(answer: Answer, *, has_parts: bool) -> bool:
    """Some hosts answer every path with a page. A node that has no checkpoint yet may send nothing."""
    return bool(answer.body) and not has_parts if answer.status == 200 else answer.status not in OUTAGES


def _keep(parts: Parts, asked: Iterable[Need], bodies: Iterable[tuple[str, bytes]]) -> None:
    for need in asked:
        parts.add(_path_of(need, parts.size), None)
    for path, body in bodies:
        parts.add(path, body)


def _path_of(need: Need, size: int) -> str:
    """The part that meets a need. A tree has several, so its name only notes that it was asked for."""
    match need:
        case "subjects", digest:
            return proof_path(digest, size)
        case "receipts", leaf:
            return receipt_path(leaf)
        case "entries", index:
            return entry_path(index, size)
    return f"tree/{need[1]}"


def _in_groups(needs: Iterable[Need]) -> Iterator[list[Need]]:
    """As many needs as fit into each request, in their order, so that those of one file mostly stay together."""
    group: list[Need] = []
    room = dict(LIMITS)
    for need in needs:
        limit = "subjects" if need[0] == "receipts" else need[0]
        if not room[limit]:
            yield group
            group, room = [], dict(LIMITS)
        group.append(need)
        room[limit] -= 1
    yield group


def _query(needs: Iterable[Need], **options: str | int | None) -> str:
    fields: dict[str, list[str]] = {}
    for field, value in needs:
        fields.setdefault(field, []).append(value)
    fields |= {name: [str(value)] for name, value in options.items() if value is not None}
    return "api/v1/evidence?" + "&".join(f"{name}={','.join(values)}" for name, values in fields.items())
