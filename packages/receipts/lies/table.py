"""The form of the tables. `packages/README.md` describes it."""

import base64
import json
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

Text = str | bytes

# A text is cut after lines, after escaped lines in JSON, and between objects. Cases share most of these pieces.
ENDS = re.compile(r"(?<=\n)|(?<=\\n)|(?<=\},)")
LONG_RUN = re.compile(r"(([^\n])\2{200,}|\n{200,})")


@dataclass(frozen=True)
class Telling:
    """The inputs of a verifier, and the fields that its result must have."""

    given: Mapping[str, Text]
    expect: Mapping[str, object]
    routes: Mapping[str, Text] = field(default_factory=dict)


@dataclass(frozen=True)
class Lie:
    """A lie beside its honest twin. If only some verifiers have the check, `only` names them."""

    name: str
    honest: Telling
    lie: Telling
    only: tuple[str, ...] = ()


RUST = ("rust",)
PACKAGES = ("js", "python")


def says(*wordings: str) -> dict[str, object]:
    """Expects a text with one of these wordings, since Rust and the packages each have their own."""
    return {"says": list(wordings)}


def any_of(*values: object) -> dict[str, object]:
    return {"any": list(values)}


class Pieces:
    """Numbers the pieces of texts, and stores each once."""

    def __init__(self) -> None:
        self.numbers: dict[str, int] = {}

    def add(self, piece: object) -> int:
        return self.numbers.setdefault(json.dumps(piece, separators=(",", ":")), len(self.numbers))

    def number(self, text: Text) -> int:
        if isinstance(text, bytes):
            chunks = (text[at : at + 256] for at in range(0, len(text), 256))
            return self.add([self.add({"base64": base64.b64encode(chunk).decode()}) for chunk in chunks])
        parts: list[int] = []
        start = 0
        for run in LONG_RUN.finditer(text):
            parts += map(self.add, filter(None, ENDS.split(text[start : run.start()])))
            parts.append(self.add({"repeat": text[run.start()], "times": run.end() - run.start()}))
            start = run.end()
        parts += map(self.add, filter(None, ENDS.split(text[start:])))
        return parts[0] if len(parts) == 1 else self.add(parts)


def written(lies: Iterable[Lie]) -> str:
    pieces = Pieces()

    def numbered(telling: Telling) -> dict[str, object]:
        given = {name: pieces.number(text) for name, text in telling.given.items()}
        routes = [[pieces.number(path), pieces.number(body)] for path, body in telling.routes.items()]
        return {"expect": telling.expect, "given": given, "routes": routes}

    rows: dict[str, str] = {}
    for lie in lies:
        if lie.name in rows or (lie.honest.given, lie.honest.routes) == (lie.lie.given, lie.lie.routes):
            raise ValueError(f"{lie.name}: the name is taken, or the twins are the same")
        row = {"name": lie.name, "only": lie.only, "honest": numbered(lie.honest), "lie": numbered(lie.lie)}
        rows[lie.name] = json.dumps(row, separators=(",", ":"))
    return '{"lies":[\n' + ",\n".join(rows.values()) + '\n],"pieces":[\n' + ",\n".join(pieces.numbers) + "\n]}\n"
