"""Photos in several sizes at a real node: a caption, a finding and a withdrawal reach each size."""

import base64
import dataclasses
import hashlib
import json
import os
import pathlib
import unittest
import urllib.request
import warnings

import jurat
from real_log import Log

DESK = jurat.generate_key("paper.example/desk")
STRANGER = jurat.generate_key("paper.example/desk")
SAMPLES = pathlib.Path(__file__).parents[3] / "crates" / "photo" / "samples"
PHOTO = jurat.Photo("5a" * 32, 1200, 800)


@unittest.skipUnless(os.environ.keys() & {"JURAT_BIN", "JURAT_NO_SKIPPING"}, "JURAT_BIN names no program")
class Photos(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.log = Log(cls.addClassCleanup)
        cls.log.start()

    def attest(self, file: bytes, *sizes: bytes, key: jurat.Key = DESK, **options: str) -> jurat.Attested:
        renditions = [jurat.Rendition(size, width=600, height=400) for size in sizes]
        photo = PHOTO if sizes else None
        return jurat.attest(file, key, self.log.url, self.log.anchor, photo=photo, renditions=renditions, **options)

    def outcome(self, file: bytes) -> str:
        """The outcome, which the command must share."""
        outcome = jurat.judge(file, [], self.log.anchor, attestors=[DESK.vkey], node=self.log.url).outcome
        self.log.write("file", file)
        line = f"verify file --strict --attestor {DESK.vkey} --council council.json --node {self.log.url}"
        self.assertEqual(self.log.run(line, {"trusted": 0, "unchecked": 3}.get(outcome, 1))["outcome"], outcome)
        return outcome

    def test_a_file_with_a_gps_position_gets_a_warning_before_its_address_is_logged(self) -> None:
        key, url = jurat.generate_key("gps"), "https://images.example/harbour"
        served = dataclasses.replace(PHOTO, url=url)

        def positions(file, **options):
            with warnings.catch_warnings():
                warnings.simplefilter("ignore")
                notices = jurat.attest(file, key, self.log.url, self.log.anchor, **options).notices
            return [size for each in notices if each.kind == "position" for size in each.sizes]

        cases = json.loads((SAMPLES / "cases.json").read_text())["files"]
        for case in [*cases, {"name": "packed-position.png", "position": True}]:
            with self.subTest(case["name"]):
                path = SAMPLES / case["name"]
                expected = [hashlib.sha256(path.read_bytes()).hexdigest()] if case["position"] else []
                self.assertEqual(positions(path, photo=served), expected)
                sizes = [jurat.Rendition(path.read_bytes(), url=url)]
                self.assertEqual(positions(case["name"].encode(), photo=PHOTO, renditions=sizes), expected)
                self.assertEqual(positions(path, photo=PHOTO), [])

        unseen = (SAMPLES / "turned.jpg").read_bytes() + b"new"
        with warnings.catch_warnings(), self.assertRaisesRegex(UserWarning, "harbour has a GPS position"):
            warnings.simplefilter("error")
            jurat.attest(unseen, key, self.log.url, self.log.anchor, photo=served)
        self.assertEqual(jurat.find(unseen, self.log.url, self.log.anchor).entries, 0)

    def test_a_finding_reaches_all_sizes_in_one_step_through_a_standing_statement(self) -> None:
        first = self.attest(b"a", b"a small")
        self.attest(b"b", b"a small")
        self.attest(b"c")
        self.attest(b"a", b"c", key=STRANGER)
        self.attest(b"a", finding="staged")
        self.assertEqual([self.outcome(file) for file in (b"a small", b"b", b"c")], ["disputed", "trusted", "trusted"])
        self.assertTrue(jurat.find(b"a small", self.log.url, self.log.anchor, attestors=[DESK.vkey]).complete)

        jurat.withdraw(first.receipt, "wrong size", DESK, self.log.url, self.log.anchor)
        self.assertEqual(self.outcome(b"a small"), "unchecked")

    def test_a_caption_keeps_the_sizes_and_a_withdrawal_takes_them_all(self) -> None:
        self.attest(b"d small")
        self.attest(b"d", b"d small", caption="Monday")
        corrected = self.attest(b"d", caption="Tuesday")
        self.assertTrue(jurat.verify(b"d small", corrected.receipt, self.log.anchor).receipt_valid)

        self.assertEqual(len(jurat.withdraw_all(b"d", "staged", DESK, self.log.url, self.log.anchor)), 3)
        self.assertRaisesRegex(jurat.Failure, "vouch_again", self.attest, b"d", caption="Wednesday")
        with self.assertWarnsRegex(UserWarning, "doesn't reach these sizes"):
            self.attest(b"d", caption="Wednesday", vouch_again=True)
        self.assertEqual([self.outcome(file) for file in (b"d", b"d small")], ["trusted", "withdrawn"])

    def test_a_finding_with_a_hash_is_listed_apart_and_disputes_only_its_own_files(self) -> None:
        self.attest(b"genuine", b"genuine small")
        index = self.attest(b"fake", b"fake small", finding="generated").verdict.index
        outcomes = [self.outcome(file) for file in (b"genuine", b"fake", b"fake small")]
        self.assertEqual(outcomes, ["trusted", "disputed", "disputed"])

        key = base64.b64decode(DESK.vkey.split("+", 2)[2])[1:].hex()
        with urllib.request.urlopen(f"{self.log.url}/api/v1/photos/findings?key={key}") as answer:
            row = answer.read()
        self.assertEqual((row[:32].hex(), int.from_bytes(row[34:], "big")), (PHOTO.pdq, index))

    def test_a_photo_is_never_private_or_malformed(self) -> None:
        for options in (
            {"photo": PHOTO, "private": True},
            {"photo": PHOTO, "finding": "staged", "private": True},
            {"renditions": [jurat.Rendition(b"small")]},
            {"photo": jurat.Photo("5a", 1, 1)},
            {"photo": jurat.Photo(PHOTO.pdq, 0, 1)},
            {"photo": jurat.Photo(PHOTO.pdq, 1, 1, "https://me:secret@images.example/a.jpg")},
            {"photo": PHOTO, "renditions": [jurat.Rendition(b"small")] * 17},
        ):
            with self.assertRaises(ValueError):
                jurat.attest(b"e", DESK, self.log.url, self.log.anchor, **options)
