"""Answers the questions of readers.js with the Python package, one line of JSON for each."""

import json
import sys
from typing import Any

import jurat


def answer(path: str, evidence: list[dict[str, str]], anchor: str, options: dict[str, Any]) -> dict[str, object]:
    held = [jurat.Evidence(**{name: text.encode() for name, text in each.items()}) for each in evidence]
    try:
        statement = jurat.trusted(path, held, anchor.encode(), **options)
    except jurat.NotTrusted as refusal:
        return {"outcome": refusal.outcome, "doubt": refusal.doubt, "isYes": False, "said": str(refusal)}

    verdict = statement.verdict
    return {
        "outcome": verdict.outcome,
        "doubt": verdict.doubt,
        "notAsked": verdict.not_asked,
        "isYes": True,
        "predicate": statement.predicate,
        "said": repr(verdict),
    }


for line in sys.stdin:
    print(json.dumps(answer(**json.loads(line))), flush=True)
