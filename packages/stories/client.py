"""Reads and writes with the Python package for python.js, one line of JSON for each call."""

import dataclasses
import datetime
import json
import sys
import warnings
from collections.abc import Callable, Iterator
from typing import Any
from unittest import mock

import jurat
from packs import parts_of_pack, spoil_pack


def answer(path: str, evidence: list[dict[str, str]], anchor: str, options: dict[str, Any]) -> dict[str, object]:
    held = [jurat.Evidence(**{name: text.encode() for name, text in each.items()}) for each in evidence]
    try:
        statement = jurat.trusted(path, held, anchor.encode(), **options)
    except jurat.NotTrusted as refusal:
        return {
            "outcome": refusal.outcome,
            "doubt": refusal.doubt,
            "isYes": False,
            "account": refusal.account,
            "said": str(refusal),
        }

    verdict = statement.verdict
    return {
        "outcome": verdict.outcome,
        "doubt": verdict.doubt,
        "notAsked": verdict.not_asked,
        "isYes": True,
        "account": statement.account,
        "returned": {"index": verdict.index, "caption": statement.caption, "no_later_than": statement.no_later_than},
        "said": repr(verdict),
    }


def find(path: str, node: str | list[str], anchor: str) -> dict[str, object]:
    found = jurat.find(path, node, anchor.encode())
    indexes = [each.verdict.index for each in found.attestations]
    return {"indexes": indexes, "isWhole": found.complete or bool(found.absent), "said": str(found.reason)}


def sign(path: str, key: str, node: str | list[str], anchor: str, options: dict[str, Any]) -> str:
    options["vouch_again"] = options.pop("vouchAgain", False)
    if "photo" in options:
        options["photo"] = jurat.Photo(**options["photo"])
        options["renditions"] = [jurat.Rendition(**each) for each in options["renditions"]]
    return jurat.attest(path, jurat.read_key(key), node, anchor.encode(), **options).receipt.decode()


def sign_hours_later(**arguments: Any) -> str:
    """Signs as if two hours had passed, of which a checkpoint stays fresh for one."""
    with mock.patch("jurat._time.STALE_AFTER", datetime.timedelta(hours=-1)):
        return sign(**arguments)


def attest(**arguments: Any) -> str | None:
    try:
        return sign(**arguments)
    except jurat.Failure as failure:
        if failure.check != "withdrawn":
            raise
    return None


def retract(
    path: str, key: str, node: str | list[str], anchor: str, reason: str, colleagues: bool = False
) -> list[dict[str, object]]:
    try:
        withdrawals = jurat.withdraw_all(
            path, reason, jurat.read_key(key), node, anchor.encode(), colleagues=colleagues
        )
    except jurat.StillTrusted as failure:
        withdrawals = list(failure.withdrawals)
    return [{"index": each.verdict.index, "still_standing": each.still_standing} for each in withdrawals]


def item_of(given: dict[str, Any]) -> Any:
    if "id" in given:
        return jurat.AuditEvent(given["id"], bytes.fromhex(given["hex"]) if "hex" in given else given["event"])
    return jurat.Digest(given["sha256"]) if "sha256" in given else given["path"]


def attest_many(
    items: list[dict[str, Any]], key: str, node: str | list[str], anchor: str, options: dict[str, Any]
) -> dict[str, object]:
    """Reports items by their places in the input. An item with the member `raises` makes the input fail."""
    places: dict[int, int] = {}
    kept: list[dict[str, object]] = []
    # The items stay alive, so that no id is used twice.
    taken: list[object] = []

    def take() -> Iterator[Any]:
        for given in items:
            if "raises" in given:
                raise RuntimeError(given["raises"])
            taken.append(item_of(given))
            places[id(taken[-1])] = len(taken) - 1
            yield taken[-1]

    def keep(logged: jurat.LoggedItem[Any]) -> None:
        if isinstance(logged.item, str):
            jurat.save_receipt(logged.item, logged)
        texts = {name: text.decode() for name in ("receipt", "record", "manifest") if (text := getattr(logged, name))}
        place = places[id(logged.item)]
        kept.append({"at": place, "taken": len(taken), "index": logged.index, "status": logged.status, **texts})

    options["vouch_again"] = options.pop("vouchAgain", False)
    options["accept_changes"] = options.pop("acceptChanges", False)
    try:
        return {
            "kept": kept,
            "count": jurat.attest_many(take(), jurat.read_key(key), node, anchor.encode(), keep, **options),
        }
    except RuntimeError as error:
        return {"kept": kept, "thrown": str(error)}
    except jurat.NotAllLogged as failure:
        unlogged = [
            {
                "at": places[id(each.item)],
                "check": getattr(each.error, "check", None),
                "mayBeLogged": each.may_be_logged,
                "manifest": each.manifest and each.manifest.decode(),
            }
            for each in failure.unlogged
        ]
        refusal = {"status": failure.status, "title": failure.title, "retryAfter": failure.retry_after}
        summary = {"logged": failure.logged, "isStopped": failure.is_stopped, "refusal": refusal}
        return {"kept": kept, "unlogged": unlogged, "taken": len(taken), "said": str(failure), **summary}


def trusted_many(files: list[Any], anchor: str, options: dict[str, Any]) -> dict[str, object]:
    """A file is its content, or a folder with its `path`."""

    def pair_of(file: str | dict[str, str], evidence: list[dict[str, str]]) -> tuple[str | bytes, list[jurat.Evidence]]:
        held = [jurat.Evidence(**{name: text.encode() for name, text in each.items()}) for each in evidence]
        return file.encode() if isinstance(file, str) else file["path"], held

    indexes: list[int | None] = []
    try:
        count = jurat.trusted_many(
            (pair_of(*pair) for pair in files),
            anchor.encode(),
            each=lambda _, statement: indexes.append(statement.verdict.index),
            **options,
        )
    except jurat.NotAllTrusted as refusal:
        untrusted = [[each.position, getattr(each.error, "outcome", None)] for each in refusal.untrusted]
        return {"indexes": indexes, "trusted": refusal.trusted, "untrusted": untrusted, "isStopped": refusal.is_stopped}
    return {"indexes": indexes, "count": count}


def told(call: str, **arguments: Any) -> dict[str, object]:
    """Makes another call, and returns its result with all that the writer is told."""
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        try:
            value = CALLS[call](**arguments)
        except jurat.Failure as failure:
            return {"result": "skipped" if failure.check == "withdrawn" else "failed", "said": str(failure)}
    return {"result": "done", "value": value, "said": "\n".join(str(each.message) for each in caught)}


CALLS: dict[str, Callable[..., object]] = {
    call.__name__: call
    for call in (
        answer,
        find,
        sign,
        sign_hours_later,
        attest,
        attest_many,
        trusted_many,
        retract,
        told,
        parts_of_pack,
        spoil_pack,
    )
}

# The stories provoke the writers' warnings on purpose.
warnings.simplefilter("ignore", UserWarning)
for line in sys.stdin:
    call, arguments = json.loads(line)
    print(json.dumps(CALLS[call](**arguments), default=dataclasses.asdict), flush=True)
