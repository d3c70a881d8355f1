"""Files in the encodings that editors save them in."""

import json
import pathlib
import unittest

import jurat

RECEIPTS = pathlib.Path(__file__).parents[2] / "receipts"
SOURCES = json.loads((RECEIPTS / "sources.json").read_bytes())
SEALED = json.loads((RECEIPTS / "sealed-keys.json").read_bytes())
FILE, RECEIPT, POLICY = (SOURCES[kind]["example"] for kind in ("files", "receipts", "policies"))
KEY = jurat.generate_key("desk.example")


class Encodings(unittest.TestCase):
    def test_a_file_with_a_byte_order_mark_opens(self):
        for encoding in ("utf-8", "utf-16-le", "utf-16-be"):
            texts = (RECEIPT, POLICY, KEY.export().decode())
            receipt, policy, key = (f"\ufeff{text}".replace("\n", "\r\n").encode(encoding) for text in texts)
            self.assertIsNone(jurat.verify(FILE.encode(), receipt, policy).failed)
            self.assertEqual(jurat.read_key(key).vkey, KEY.vkey)

    def test_malformed_text_and_utf_16_without_a_mark_are_refused_with_the_cause(self):
        for save, cause in (
            (lambda text: text.encode("utf-16-le"), "UTF-16 without a byte-order mark"),
            (lambda text: text.encode("utf-16-be"), "UTF-16 without a byte-order mark"),
            (lambda text: f"{text}\ud800".encode("utf-16", "surrogatepass"), "not valid UTF-16"),
            (lambda text: text.encode() + b"\xe9", "not valid UTF-8"),
        ):
            verdict = jurat.verify(FILE.encode(), save(RECEIPT), POLICY.encode())
            self.assertEqual((verdict.checked, verdict.failed), (False, "receipt"))
            self.assertIn(cause, verdict.reason)
            self.assertRaisesRegex(jurat.Failure, cause, jurat.read_anchor, save(POLICY))
            self.assertRaisesRegex(ValueError, cause, jurat.read_key, save(KEY.export().decode()))

    def test_a_passphrase_is_normalised_and_a_key_that_was_sealed_with_another_spelling_opens_with_that(self):
        for name, line in SEALED.items():
            self.assertEqual(jurat.read_key(line.encode(), passphrase="cafe\u0301").name, name)
        self.assertEqual(jurat.read_key(KEY.export(passphrase="cafe\u0301"), passphrase="caf\u00e9").vkey, KEY.vkey)
