"""Statements that are refused whoever has signed them."""

import base64
import json
import unittest

import jurat
from jurat._statement import parse_attestation
from test_lies import lies


class Statements(unittest.TestCase):
    def test_a_malformed_statement_is_refused(self):
        honest, _ = next(iter(lies("receipts").values()))
        envelope = json.loads(base64.b64decode(honest.given["receipt"].splitlines()[1].split()[1]))

        def parse(change):
            statement = json.loads(base64.b64decode(envelope["payload"])) | change
            payload = base64.b64encode(json.dumps(statement).encode()).decode()
            return parse_attestation(json.dumps(envelope | {"payload": payload}, separators=(",", ":")).encode())

        parse({})
        for change, reason in (
            ({"predicate": {"text": "x" * 65535}}, "too long"),
            ({"predicateType": ""}, "not a URI"),
            ({"predicate": []}, "not an object"),
        ):
            self.assertRaisesRegex(jurat.Failure, reason, parse, change)
