#!/usr/bin/env python3
"""Writes the tables of signed lies. With `--check`, it only fails if one is stale."""

import pathlib
import sys

import histories
import nodes
import proofs
import receipts
import writers
from table import written

HERE = pathlib.Path(__file__).parent


def main() -> None:
    for module in (histories, receipts, proofs, nodes, writers):
        path = HERE / f"{module.__name__}.json"
        table = written(module.lies()).encode()
        if sys.argv[1:] != ["--check"]:
            path.write_bytes(table)
        elif path.read_bytes() != table:
            raise SystemExit(f"{path.name} is stale: run packages/receipts/lies/make.py")


if __name__ == "__main__":
    main()
