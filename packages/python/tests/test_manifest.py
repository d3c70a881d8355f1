"""The manifests and patterns that the program is tested with."""

import contextlib
import json
import pathlib
import unittest

from jurat import Failure
from jurat._manifest import is_excluded, parse_manifest

CASES = json.loads((pathlib.Path(__file__).parents[3] / "tests/vectors/manifests/cases.json").read_bytes())
SUBJECT = {"name": "a", "digest": {"sha256": "ab" * 32}}


def manifest(subjects):
    statement = {"_type": "https://in-toto.io/Statement/v1", "subject": subjects, "predicateType": "urn:example"}
    return json.dumps(statement).encode()


def folder(name, exclude):
    return manifest([SUBJECT | {"name": name, "annotations": {"exclude": exclude}}])


def nested(depth):
    return manifest([SUBJECT])[:-1] + b',"predicate":' + b'{"a":' * (depth - 1) + b'"[{"' + b"}" * depth


class Vectors(unittest.TestCase):
    def test_manifests(self):
        for case in CASES["manifests"]:
            with self.subTest(case["name"]), contextlib.nullcontext() if case["valid"] else self.assertRaises(Failure):
                parse_manifest(case["text"].encode())

    def test_patterns(self):
        for case in CASES["patterns"]:
            self.assertEqual(is_excluded(case["path"], [case["pattern"]]), case["excluded"], case)


class Limits(unittest.TestCase):
    def test_a_manifest_is_accepted_at_each_limit_and_refused_above_it(self):
        for limit, make, reason in (
            (4096, lambda length: folder("a" * length, []), "a name is not a path"),
            (256, lambda count: folder("a", ["b"] * count), "at most 256 patterns"),
            (256, nested, "nested deeper than 256"),
            (255, lambda length: folder("a", ["b" * length]), "a pattern is not allowed"),
        ):
            parse_manifest(make(limit))
            self.assertRaisesRegex(Failure, reason, parse_manifest, make(limit + 1))

    def test_more_than_500_000_subjects_are_refused_before_any_is_read(self):
        """So many real subjects would take seconds to parse."""
        self.assertRaisesRegex(Failure, "an object is missing", parse_manifest, manifest([0] * 500_000))
        self.assertRaisesRegex(Failure, "1 to 500000 subjects", parse_manifest, manifest([0] * 500_001))
