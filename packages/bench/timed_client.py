"""Times the Python package on PYTHONPATH for run.js: ROOT URL. Each line of input names a work."""

import json
import os
import sys
import time
import uuid
from collections.abc import Callable
from typing import Any

import jurat

root, node = sys.argv[1:]
assert jurat.__file__.startswith(root), "another copy of the package comes first"
key = jurat.read_key("desk.key")
anchor = jurat.read_anchor("council.json")


def files(count: int) -> list[bytes]:
    return [os.urandom(1000) for _ in range(count)]


def events(count: int) -> list[object]:
    common = {"action": "download", "path": "/reports/annual.pdf"}
    return [{"user": str(uuid.uuid4()), **common, "time": time.time_ns() // 10**6} for _ in range(count)]


def attest_each(contents: list[bytes], *, private: bool = False) -> list[tuple[bytes, jurat.Attested]]:
    return [(each, jurat.attest(each, key, node, anchor, private=private)) for each in contents]


def trust_each(logged: list[tuple[bytes, jurat.Attested]]) -> None:
    for file, each in logged:
        jurat.trusted(file, each.receipt, anchor, manifest=each.manifest, attestors=[key.vkey], node=node)


def attest_all(items: list[Any]) -> list[tuple[bytes, bytes]]:
    logged: list[tuple[bytes, bytes]] = []
    jurat.attest_many(items, key, node, anchor, lambda each: logged.append((each.record or b"", each.receipt)))
    return logged


def trust_all(logged: list[tuple[bytes, bytes]]) -> None:
    jurat.trusted_many(logged, anchor, attestors=[key.vkey], node=node)


def attest_privately(contents: list[object]) -> list[tuple[bytes, jurat.Attested]]:
    """Without events, a private file is the way to get a salt."""
    return attest_each([json.dumps(each).encode() for each in contents], private=True)


def attest_events(contents: list[object]) -> list[tuple[bytes, bytes]]:
    return attest_all([jurat.AuditEvent(str(uuid.uuid4()), each) for each in contents])


# Each has the preparation of its input, and the call to time.
Work = dict[str, tuple[Callable[[int, int], list[Any]], Callable[[list[Any]], object]]]
SINGLE: Work = {
    "attest": (lambda count, _: files(count), attest_each),
    "trusted": (lambda count, _: attest_each(files(count)), trust_each),
    "attest events": (lambda _, few: events(few), attest_privately),
    "trusted events": (lambda _, few: attest_privately(events(few)), trust_each),
    "attest files": (lambda _, few: files(few), attest_each),
}
BATCHED: Work = {
    "attest events": (lambda count, _: events(count), attest_events),
    "trusted events": (lambda count, _: attest_events(events(count)), trust_all),
    "attest files": (lambda count, _: files(count), attest_all),
}
WORK = SINGLE | BATCHED if hasattr(jurat, "attest_many") else SINGLE

for line in sys.stdin:
    work, count, few = json.loads(line)
    prepare, run = WORK[work]
    given = prepare(count, few)
    start = time.process_time()
    run(given)
    print((time.process_time() - start) * 1e6 / len(given), flush=True)
