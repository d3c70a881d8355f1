"""Compares the public Rust items of two builds by their full signatures.

usage: rust_api.py OLD NEW

Both are folders with rustdoc's JSON for every crate, written by one toolchain. Each public
path makes promises, and NEW must keep every promise of OLD. Re-exports are followed across
crates and types are compared by name, so an item may move to another module or crate.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Json = Any
Promise = tuple[str, str]

# Traits that the compiler derives from private fields, and that stable programs can't name.
UNSTABLE = {"Freeze", "UnsafeUnpin", "StructuralPartialEq", "TrivialClone"}


class Crate:
    """The items of one crate, with access to the other crates of its build."""

    def __init__(self, file: Path, build: dict[str, Crate]) -> None:
        document = json.loads(file.read_text(encoding="utf-8"))
        self.items: dict[int, Json] = {int(key): item for key, item in document["index"].items()}
        self.paths: dict[int, Json] = {int(key): path for key, path in document["paths"].items()}
        self.root: int = document["root"]
        self.build = build

    def promises(self, number: int, path: str) -> Iterator[Promise]:
        """Yields the promises of an item that programs reach by this path."""
        if number not in self.items:
            yield from self.foreign(number, path)
            return

        item = self.items[number]
        [(kind, inner)] = item["inner"].items()
        if kind == "module":
            yield from self.children(inner["items"], path)
        elif kind == "use":
            yield from self.promises(inner["id"], path)
        elif kind in ("struct", "enum", "variant"):
            yield from self.data_type(item, inner, path)
        elif kind == "trait":
            required = sorted(self.items[n]["name"] for n in inner["items"] if self.is_required(n))
            shape = [inner["generics"], inner["bounds"], inner["is_dyn_compatible"]]
            yield path, f"trait {self.text(shape)} that requires {required}"
            yield from self.children(inner["items"], path)
        elif kind == "function":
            header = inner["header"]
            inputs = [of_type for _, of_type in inner["sig"]["inputs"]]
            shape = [inputs, inner["sig"]["output"], inner["generics"]]
            yield path, f"fn {self.text([*shape, header['is_async'], header['is_unsafe']])}"
            if header["is_const"]:
                yield path, "const"
        elif kind in ("constant", "assoc_const", "static"):
            yield path, f"{kind} {self.text(inner['type'])}"
        else:
            yield path, f"{kind} {self.text(inner)}"

    def children(self, numbers: list[int], path: str) -> Iterator[Promise]:
        """Yields the promises of the items in a module, a type or a trait."""
        for number in numbers:
            item = self.items[number]
            use = item["inner"].get("use", {})
            name = use.get("name", item["name"])
            yield from self.promises(number, path if use.get("is_glob") else f"{path}::{name}")

    def foreign(self, number: int, path: str) -> Iterator[Promise]:
        """Follows a re-export into the crate that defines the item."""
        wanted = self.paths.get(number, {"path": [""]})
        home = self.build.get(wanted["path"][0], self)
        for other, known in home.paths.items():
            if other in home.items and known == {**wanted, "crate_id": 0}:
                yield from home.promises(other, path)
                return
        yield path, f"re-export of {wanted['path'][-1]}"

    def data_type(self, item: Json, inner: Json, path: str) -> Iterator[Promise]:
        """Yields fields or variants, whether their list is complete, methods and traits."""
        layout = inner.get("kind", inner)
        if isinstance(layout, str):
            layout = {}
        layout = layout.get("plain") or layout.get("struct") or layout
        members = layout.get("variants") or layout.get("fields") or layout.get("tuple") or []
        public = [member for member in members if member is not None]

        yield path, f"type {self.text(inner.get('generics'))}"
        yield from self.children(public, path)
        has_hidden = layout.get("has_stripped_fields") or layout.get("has_stripped_variants")
        if public == members and not has_hidden and "non_exhaustive" not in item["attrs"]:
            yield path, f"has exactly {sorted(self.items[member]['name'] for member in public)}"

        for block in (self.items[number]["inner"]["impl"] for number in inner.get("impls", [])):
            trait = block["trait"]
            owner = block["for"].get("resolved_path", {}).get("id")
            if owner != item["id"] and owner in self.items:
                # The block only mentions this type, and counts for its owner.
                continue
            if trait is None:
                yield from self.children(block["items"], path)
                continue
            # A blanket implementation of the crate's own trait serves callers as a direct one does.
            is_foreign = block["blanket_impl"] and trait["id"] not in self.items
            if not (is_foreign or block["is_negative"] or trait["path"] in UNSTABLE):
                yield path, f"impl {self.text([trait, block['for']])}"

    def is_required(self, number: int) -> bool:
        """Returns true if each implementation of a trait must define this item."""
        [(kind, inner)] = self.items[number]["inner"].items()
        return not inner[{"function": "has_body", "assoc_const": "value"}.get(kind, "type")]

    def text(self, part: Json) -> str:
        """Writes a type without the numbers and module paths that differ between builds."""
        if isinstance(part, list):
            return f"({', '.join(map(self.text, part))})"
        if not isinstance(part, dict):
            return str(part)
        if "id" in part:
            name = self.paths.get(part["id"], {"path": part["path"].split("::")})["path"][-1]
            return f"{name}{self.text(part['args'] or '')}"
        return f"<{' '.join(f'{key} {self.text(value)}' for key, value in part.items() if value)}>"


def promises_of(folder: str) -> set[Promise]:
    """Returns the promises of all crates in a folder."""
    build: dict[str, Crate] = {}
    for file in Path(folder).glob("jurat*.json"):
        build[file.stem] = Crate(file, build)
    return {each for name, crate in build.items() for each in crate.promises(crate.root, name)}


def main() -> int:
    """Prints the broken promises, and returns the exit code."""
    old, new = map(promises_of, sys.argv[1:])
    for path, promise in sorted(old - new):
        print(f"broken: {path}: {promise}")
    print(f"{len(old & new)} of {len(old)} promises are kept")
    return 0 if old and old <= new else 1


if __name__ == "__main__":
    sys.exit(main())
