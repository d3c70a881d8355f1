"""Reads and writes with the Python package for python.js, one line of JSON for each call."""

import dataclasses
import datetime
import json
import sys
import warnings
from collections.abc import Callable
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
    for call in (answer, find, sign, sign_hours_later, attest, retract, told, parts_of_pack, spoil_pack)
}

# The stories provoke the writers' warnings on purpose.
warnings.simplefilter("ignore", UserWarning)
for line in sys.stdin:
    call, arguments = json.loads(line)
    print(json.dumps(CALLS[call](**arguments), default=dataclasses.asdict), flush=True)
