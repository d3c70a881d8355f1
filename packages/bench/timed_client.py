"""Times the Python package on PYTHONPATH for timed.js: ROOT URL. Each line of input names a work."""

import json
import os
import sys
import time
import uuid
from collections.abc import Callable
from pathlib import Path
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


def files_at(path: Path) -> list[Path]:
    return [file for file in path.iterdir() if file.suffix != ".jurat"] if path.is_dir() else [path]


def attest_path(path: Path) -> None:
    if path.is_dir():
        jurat.attest_many(files_at(path), key, node, anchor, lambda each: jurat.save_receipt(each.item, each))
    else:
        jurat.save_receipt(path, jurat.attest(path, key, node, anchor))


def trust_path(path: Path, url: str | None) -> None:
    if path.is_dir():
        jurat.trusted_many(((file, f"{file}.jurat") for file in files_at(path)), anchor, attestors=[key.vkey], node=url)
    else:
        jurat.trusted(path, f"{path}.jurat", anchor, attestors=[key.vkey], node=url)


def find_path(path: Path) -> None:
    found = jurat.find(path, node, anchor, limit=1000)
    assert found.complete, f"the list for {path} is incomplete"


def withdraw_path(path: Path) -> None:
    for file in files_at(path):
        jurat.withdraw_all(file, "staged", key, node, anchor)


# The preparation of the input, and the call to time.
Steps = tuple[Callable[..., list[Any]], Callable[[list[Any]], object]]
Work = dict[str, Steps]


def on_paths(call: Callable[[Path], None]) -> Steps:
    return lambda paths: list(map(Path, paths)), lambda paths: list(map(call, paths))


SINGLE: Work = {
    "attest paths": on_paths(attest_path),
    "verify offline paths": on_paths(lambda path: trust_path(path, None)),
    "verify paths": on_paths(lambda path: trust_path(path, node)),
    "find paths": on_paths(find_path),
    "withdraw paths": on_paths(withdraw_path),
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
    work, *arguments = json.loads(line)
    prepare, run = WORK[work]
    given = prepare(*arguments)
    start = time.process_time()
    run(given)
    print((time.process_time() - start) * 1e6 / len(given), flush=True)
