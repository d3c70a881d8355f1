"""JSON from outside. No error quotes the text, which may be a secret in the wrong place."""

import itertools
import json
import math
import re
from typing import Any, NoReturn

from ._text import is_whole

# A string or a bracket. A string that never ends matches too; otherwise the search would take quadratic time.
TOKEN = re.compile(r'"[^"\\]*(?:\\.[^"\\]*)*"?|[\[\]{}]', re.DOTALL)
STEPS = {"[": 1, "{": 1, "]": -1, "}": -1}
SEPARATOR = re.compile(r"\s*[{,:]\s*")
Predicate = dict[str, Any] | str | None


class Object(list[tuple[str, object]]):
    """A JSON object as its pairs of names and values, which may have a name twice."""


def _refuse(constant: str) -> NoReturn:
    raise ValueError(constant)


# Numbers are skipped, because some are too long for Python.
PAIRS = json.JSONDecoder(object_pairs_hook=Object, parse_int=len, parse_float=len, parse_constant=_refuse)


def parse_pairs(text: str) -> object:
    """Parses the structure and the strings of a text. Raises `ValueError`."""
    try:
        return PAIRS.decode(text)
    except RecursionError:
        raise ValueError("nested too deeply") from None


def is_deeper(text: str, levels: int) -> bool:
    """Whether arrays and objects are nested more deeply. The text need not be JSON."""
    if text.count("[") + text.count("{") <= levels:
        return False
    steps = (STEPS.get(token[0], 0) for token in TOKEN.finditer(text))
    return any(depth > levels for depth in itertools.accumulate(steps))


def member_text(text: str, wanted: str) -> str | None:
    """The value of a member as it is written, in a valid JSON object that is not empty."""
    end = 0
    name = None
    while separator := SEPARATOR.match(text, end):
        value, end = PAIRS.raw_decode(text, separator.end())
        if ":" not in separator[0]:
            name = value
        elif name == wanted:
            return text[separator.end() : end]
    return None


def value_or_text(text: str | None) -> Predicate:
    """The value of a valid JSON object. One with half a character, or a number beyond a double, stays text."""
    if text is None or not all(is_whole(json.loads(token)) for token in TOKEN.findall(text) if "\\u" in token):
        return text
    try:
        return fields_of(VALUES.decode(text))
    except (ValueError, RecursionError):
        return text


def _finite(text: str) -> float:
    return float(text) if math.isfinite(float(text)) else _refuse("too large")


def _integer(text: str) -> int:
    _finite(text)
    return int(text)


def object_in(data: bytes) -> dict[str, object]:
    """The members of the JSON object in some bytes, without null ones. Anything else has none."""
    try:
        return fields_of(RESPONSES.decode(data.decode()))
    except (ValueError, RecursionError):
        return {}


def without_nulls(fields: dict[str, object]) -> dict[str, object]:
    return {name: value for name, value in fields.items() if value is not None}


VALUES = json.JSONDecoder(parse_int=_integer, parse_float=_finite)
RESPONSES = json.JSONDecoder(parse_int=_integer, object_hook=without_nulls)


def fields_of(value: object) -> dict[str, object]:
    return value if isinstance(value, dict) else {}


def items_of(value: object) -> list[object]:
    return value if type(value) is list else []


def text_of(value: object) -> str:
    return value if isinstance(value, str) and is_whole(value) else ""
