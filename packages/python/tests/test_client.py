"""Attesting, finding and withdrawing at a real node, and at one that lies."""

import json
import os
import shutil
import unittest
from unittest import mock

import jurat
from jurat._lookup import PAGE_ENTRIES
from jurat._receipt import read_receipt
from jurat._statement import parse_attestation, withdrawal_subject
from jurat._withdrawal import WITHDRAWAL_TYPE
from jurat._writer import sign
from real_log import Log, project

DESK = jurat.generate_key("paper.example/desk")
NAMESAKE = jurat.generate_key("paper.example/desk")


def steady(fields):
    """Leaves out what is worded differently, or changes with time."""
    varying = ("file", "path", "receipt", "reason", "as_of", "outcome_reason", "decisive")
    return {name: value for name, value in fields.items() if name not in varying}


@unittest.skipUnless(os.environ.keys() & {"JURAT_BIN", "JURAT_NO_SKIPPING"}, "JURAT_BIN names no program")
class Client(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.log = Log(self.addCleanup)
        shutil.copytree(self.log.folder / "log", self.log.folder / "copy")
        self.log.start()
        self.log.write("desk.key", DESK.export())
        self.photo = self.log.write("photo", b"a photo")
        self.receipt = self.log.write("photo.jurat", self.attest(self.photo, predicate={"note": "سلام"}))

    def attest(self, file, key=DESK, node=None, **options):
        return jurat.attest(file, key, node or self.log.url, self.log.anchor, **options).receipt

    def online(self, node=None):
        return jurat.verify(self.photo, self.receipt, self.log.anchor, node=node or self.log.url)

    def find(self, file, node=None, **options):
        return jurat.find(file, node or self.log.url, self.log.anchor, **options)

    def run_online(self, line):
        return self.log.run(f"{line} --node {self.log.url}")

    def assert_has(self, found, **expected):
        self.assertEqual(project(found, expected), expected, found)

    def assert_program_agrees(self, verdict, line):
        said = self.log.run(f"verify {line} --council council.json --node {self.log.url}", int(not verdict))
        self.assert_has(verdict, **json.loads(json.dumps(said), object_hook=steady))

    def test_the_program_has_the_same_verdict(self):
        self.assert_has(self.online(), receipt_valid=True, subject_name=None, withdrawal={"status": "not-withdrawn"})
        self.assert_program_agrees(self.online(), "photo")

    def test_a_withheld_entry_is_not_absent_and_its_neighbour_is_found(self):
        neighbour = self.log.write("neighbour", b"a neighbour")
        self.attest(neighbour)
        self.log.run("log withhold log 0 --reason order")
        redacted = [jurat.Redacted(index=0, reason="withheld: order")]
        self.assert_has(self.find(self.photo), checked=True, complete=False, absent=False, redacted=redacted)
        self.assert_has(self.find(neighbour), entries=1, complete=True)

    def test_a_reason_keeps_its_joiners_and_reverses_no_line(self):
        self.log.run("log withhold log 0 --reason می\u200cشود\u202e!")
        self.assertEqual([each.reason for each in self.find(self.photo).redacted], ["withheld: می\u200cشود !"])

    def test_erased_entries_are_proven_and_a_withdrawal_outlasts_its_statement(self):
        jurat.withdraw(self.receipt, "libel", DESK, self.log.url, self.log.anchor)
        self.log.run("log withhold log 1 --reason order")
        self.assert_has(self.online(), failed="withdrawal", withdrawal={"reason": "entry 1 is withheld: order"})

        self.log.run("log withhold log 1 --undo")
        (first,) = self.log.erase(0)
        for url in (self.log.url, self.log.proxy("api", lambda _: 404)):
            found = self.find(self.photo, url)
            self.assertEqual((bool(found), found.complete), (False, url == self.log.url))
            self.assert_has(*found.redacted, index=0, decision=first, reason=f"erased by decision {first}")
            self.assert_has(self.online(url), failed="withdrawn", withdrawal={"reason": "libel"}, erased_by=first)
        self.assert_program_agrees(self.online(), "photo")

        key = parse_attestation(read_receipt(self.receipt.read_bytes()).extra).attestor.key
        liar = self.log.proxy("redacted", lambda body: body.replace(key, bytes(32)))
        self.assert_has(self.find(self.photo, liar), checked=False)
        self.assertIsNone(self.online(liar).erased_by)

    def test_find_tells_a_namesake_apart_and_says_when_it_is_cut_short(self):
        self.attest(self.photo, NAMESAKE)
        found = self.find(self.photo, attestors=[DESK.vkey])
        self.assert_has(found, entries=2, complete=True, absent=False)
        self.assertEqual([each.verdict.failed for each in found.attestations], [None, "attestor"])
        for cut in (self.find(self.photo, limit=1), self.find(self.photo, self.log.proxy("subject=", lambda _: b"{}"))):
            self.assert_has(cut, entries=2, complete=False, absent=False)
        damaging = self.log.proxy("receipts", lambda body: body.replace(b"index 1", b"index 0"))
        mended = self.find(self.photo, damaging)
        self.assertEqual((mended.complete, [bool(each) for each in mended.attestations]), (True, [True, True]))

    def test_find_is_true_only_for_a_trusted_file(self):
        pinned = [DESK.vkey, NAMESAKE.vkey]
        jurat.attest(b"plain", DESK, self.log.url, self.log.anchor)
        self.assertTrue(self.find(b"plain", attestors=pinned))
        self.assertFalse(self.find(b"plain"))
        jurat.attest(b"plain", NAMESAKE, self.log.url, self.log.anchor, finding="staged")
        disputed = self.find(b"plain", attestors=pinned)
        self.assertEqual((bool(disputed), disputed.outcome), (False, "disputed"))

    def test_absence_needs_a_proof_about_that_file(self):
        nothing = self.find(b"never attested")
        self.assertFalse(nothing)
        self.assert_has(nothing, absent=True, complete=True)
        for lie in (json.dumps({"proof": nothing.proof.decode()}).encode(), b"null", b"[" * 9999, 500, bytes(20 << 20)):
            node = self.log.proxy("proof", lambda _, lie=lie: lie)
            self.assert_has(self.find(self.photo, node), checked=False, absent=None)

    def test_a_log_without_an_api_gives_receipts_but_no_proof_of_absence(self):
        self.attest(b"later")
        published = self.log.proxy("api", lambda _: 404)
        [found] = self.find(self.photo, published).attestations
        self.assert_has(found.verdict, checked=False, failed="withdrawal")
        self.assertTrue(jurat.verify(self.photo, found.receipt, self.log.anchor).receipt_valid)
        self.assert_has(self.find(b"never attested", published), checked=True, absent=None, complete=False)

    def test_a_node_cannot_hide_a_withdrawal(self):
        self.run_online("withdraw photo.jurat --reason mistaken --key desk.key")
        self.assert_has(self.online(), receipt_valid=False, failed="withdrawn", withdrawal={"reason": "mistaken"})
        self.assertFalse(self.find(self.photo))
        for lie in (
            ("subject=", lambda _: b"{}"),
            ("entries", lambda bundle: bundle.replace(b"withdrawal:v1", b"withdrawal:v2")),
            ("tile/0", lambda tile: tile[::-1]),
        ):
            self.assert_has(self.online(self.log.proxy(*lie)), receipt_valid=False, checked=False, failed="withdrawal")

    def test_strangers_can_neither_withdraw_nor_bury_a_withdrawal(self):
        with self.assertRaisesRegex(jurat.Failure, "only the signer"):
            jurat.withdraw(self.receipt, "no", NAMESAKE, self.log.url, self.log.anchor)
        subject = withdrawal_subject(parse_attestation(read_receipt(self.receipt.read_bytes()).extra))
        first, *flood = (
            sign(subject, None, NAMESAKE, WITHDRAWAL_TYPE, {"n": n}).envelope for n in range(PAGE_ENTRIES + 1)
        )
        self.log.ask("/api/v1/attestations?wait=receipt", first)
        self.assert_has(self.online(), receipt_valid=True, withdrawal={"status": "not-withdrawn", "ignored": 1})

        self.log.ask("/api/v1/attestations?wait=receipt", b"\n".join(flood))
        self.assert_has(self.online(), receipt_valid=True, withdrawal={"ignored": PAGE_ENTRIES + 1})
        with mock.patch("jurat._lookup.MAX_LISTED_ENTRIES", 10):
            self.assert_has(self.online(), checked=False, failed="withdrawal", outcome="unchecked", doubt="incomplete")
            jurat.withdraw(self.receipt, "mistaken", DESK, self.log.url, self.log.anchor)
            self.assert_has(self.online(), failed="withdrawn")

    def test_strangers_cannot_hide_a_colleagues_retraction_from_a_routine_run(self):
        colleague = jurat.generate_key("paper.example/night")
        self.log.write("night.key", colleague.export())
        self.run_online(
            f"federation add-attestors {DESK.vkey} {colleague.vkey} --key log --key desk.key --key night.key"
        )
        for n in range(3):
            self.attest(b"buried", NAMESAKE, predicate={"n": n})
        jurat.withdraw(self.attest(b"buried", colleague), "staged", colleague, self.log.url, self.log.anchor)
        with mock.patch("jurat._lookup.MAX_LISTED_ENTRIES", 2):
            self.assertRaisesRegex(jurat.Failure, "was withdrawn", self.attest, b"buried", routine=True)

    def test_a_federation_is_pinned_its_key_is_revoked_and_its_admin_withdraws(self):
        admin = jurat.generate_key("admin")
        self.log.write("admin.key", admin.export())
        self.run_online(f"federation register fed:paper --name Paper --admin {admin.vkey} --key admin.key")
        self.run_online(f"federation add-attestors {DESK.vkey} --as fed:paper --key desk.key --key admin.key")
        self.run_online("revoke --key desk.key --stolen-since 2020-01-01T00:00:00Z")
        self.assertRaisesRegex(jurat.Failure, "revoked", self.attest, b"too late")

        pins = [jurat.fetch_federation("fed:paper", self.log.url)]
        verdict = jurat.verify(self.photo, self.receipt, self.log.anchor, federations=pins)
        self.assert_has(verdict, pinned=True, attestor_key={"revoked_by": "itself", "signed_after_theft": True})
        self.assertFalse(jurat.verify(self.photo, self.attest(self.photo, NAMESAKE), self.log.anchor, federations=pins))

        jurat.withdraw(self.receipt, "stolen key", admin, self.log.url, self.log.anchor)
        self.assert_has(self.online(), failed="withdrawn", withdrawal={"federation": "fed:paper"})
        self.assert_program_agrees(self.online(), "photo")

        for denied in (b'"federation"', b'"revoked_by"', b'"stolen_since"'):
            node = self.log.proxy("registry", lambda body, denied=denied: body.replace(denied, b'"other"'))
            verdict = jurat.verify(self.photo, self.receipt, self.log.anchor, federations=pins, node=node)
            self.assert_has(
                verdict, receipt_valid=False, attestor_key={"revoked_by": "itself", "signed_after_theft": True}
            )

    def test_a_folder_is_compared_with_its_manifest_as_in_the_program(self):
        album = self.log.folder / "album"
        for name in ("a", "sub/e\u0301", "Thumbs.db", "cache/x"):
            self.log.write(f"album/{name}", name.encode())
        (album / "latest").symlink_to("a")
        self.run_online("attest --private album --exclude /cache --key desk.key")

        def check():
            manifest = f"{album}.jurat.json"
            return jurat.verify(album, f"{manifest}.jurat", self.log.anchor, manifest=manifest, node=self.log.url)

        self.assertTrue(check().receipt_valid)
        self.assert_program_agrees(check(), "album")
        (album / "a").replace(album / "latest")
        os.mkfifo(album / "pipe")
        self.assert_has(check(), failed="folder", manifest={"missing": ["a"], "added": ["pipe"], "changed": ["latest"]})
        self.assert_program_agrees(check(), "album")

    def test_attest_waits_for_a_busy_node_and_refuses_false_receipts_and_secrets(self):
        statuses = iter([429])
        other = self.attest(b"patience", node=self.log.proxy("wait", lambda body: next(statuses, body)))
        for lie in (
            lambda _: json.dumps({"receipt": other.decode()}).encode(),
            lambda body: body.replace(b"jurat.batch 0 ", b"jurat.batch 0 1"),
        ):
            with self.assertRaisesRegex(jurat.Failure, "receipt"):
                self.attest(b"patience", NAMESAKE, self.log.proxy("wait", lie))
        with self.assertRaisesRegex(jurat.Failure, "secret key"):
            self.attest(b"leak", predicate={"note": DESK.export().decode()})

    def test_sealed_keys_pass_between_the_program_and_the_package(self):
        self.log.write("passphrase", "ein Wört".encode())
        made = self.log.run("keygen --name sealed -o sealed.key --passphrase-file passphrase")
        self.assertRaisesRegex(ValueError, "wrong", jurat.read_key, self.log.folder / "sealed.key", passphrase="no")
        key = jurat.read_key(self.log.folder / "sealed.key", passphrase="ein Wört")
        self.assertEqual(key.vkey, made["vkey"])

        self.log.write("sealed.key", key.export(passphrase="ein Wört"))
        self.run_online("attest photo --key sealed.key --passphrase-file passphrase")

    def test_a_receipt_of_a_fork_fails_with_the_true_log(self):
        self.log.stop()
        self.log.start("copy")
        for file in (b"the same size", b"a larger size"):
            self.attest(file)
            self.assert_has(self.online(), receipt_valid=False, checked=True, failed="history")
