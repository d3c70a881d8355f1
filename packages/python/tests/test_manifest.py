"""The manifests and patterns that the program is tested with."""

import contextlib
import json
import pathlib
import unittest

from jurat import Failure
from jurat._manifest import is_excluded, parse_manifest

CASES = json.loads((pathlib.Path(__file__).parents[3] / "tests/vectors/manifests/cases.json").read_bytes())


class Vectors(unittest.TestCase):
    def test_manifests(self):
        for case in CASES["manifests"]:
            with self.subTest(case["name"]), contextlib.nullcontext() if case["valid"] else self.assertRaises(Failure):
                parse_manifest(case["text"].encode())

    def test_patterns(self):
        for case in CASES["patterns"]:
            self.assertEqual(is_excluded(case["path"], [case["pattern"]]), case["excluded"], case)
