"""A writer publishes, revives and signs away nothing unless it is told to."""

import base64
import hashlib
import io
import json
import os
import pickle
import time
import unittest
import warnings
from unittest import mock

import jurat
from jurat._manifest import parse_manifest
from jurat._photo import subjects_in
from jurat._receipt import read_receipt
from jurat._statement import _entry, parse_attestation
from jurat._writer import sign
from real_log import Log

PHOTO = jurat.Photo("5a" * 32, 3000, 2000)


def subjects_of(attested):
    return subjects_in(parse_attestation(read_receipt(attested.receipt).extra))


class Download(io.BytesIO):
    """Knows its position and can't seek, like the body of a streamed response."""

    def seek(self, *_):
        raise io.UnsupportedOperation


def pipe_of(content):
    reader, writer = os.pipe()
    os.write(writer, content)
    os.close(writer)
    return open(reader, "rb")


@unittest.skipUnless(os.environ.get("JURAT_BIN") or os.environ.get("JURAT_NO_SKIPPING"), "JURAT_BIN names no program")
class Defaults(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.log = log = Log(cls.addClassCleanup)
        log.start()
        for name in ("desk", "night"):
            vkey = log.run(f"keygen --name {name} -o {name}.key")["vkey"]
            log.run(f"federation add-attestors {vkey} --as fed:lab --key log --key {name}.key --node {log.url}")
            setattr(cls, name, jurat.read_key(log.folder / f"{name}.key"))

    def setUp(self):
        warnings.simplefilter("ignore", UserWarning)

    def sign(self, file, key=None, **options):
        return jurat.attest(file, key or self.desk, self.log.url, self.log.anchor, **options)

    def retract(self, file, key=None):
        return jurat.withdraw_all(file, "staged", key or self.desk, self.log.url, self.log.anchor)

    def read(self, file, name):
        return jurat.trusted(file, [], self.log.anchor, node=self.log.url, federations=["fed:lab"], name=name)

    def refusal(self, check, call, *arguments, **options):
        with self.assertRaises(jurat.Failure) as caught:
            call(*arguments, **options)
        self.assertEqual(caught.exception.check, check, caught.exception)
        return caught.exception

    def test_the_log_gets_a_hash_of_the_name_by_which_a_reader_notices_another(self):
        [subject] = subjects_of(self.sign(self.log.write("cafe\u0301.txt", b"the content")))
        annotations = {"nameHash": "d1bea2ea5c90c085991a6f9116e4552a21cb8834dd7502e78a97d975460c2904"}
        digest = {"sha256": hashlib.sha256(b"the content").hexdigest()}
        self.assertEqual(subject, {"digest": digest, "annotations": annotations})
        self.assertIsNone(self.read(b"the content", "caf\u00e9.txt").name)
        self.assertRaisesRegex(jurat.NotTrusted, "another name", self.read, b"the content", "report.txt")

        renditions = [jurat.Rendition(self.log.write("small.jpg", b"small"))]
        self.assertNotIn("jpg", str(subjects_of(self.sign(b"large", name="a.jpg", photo=PHOTO, renditions=renditions))))

    def test_names_are_public_on_request_or_with_an_address_and_can_be_left_out_altogether(self):
        served = jurat.Photo(PHOTO.pdq, 3000, 2000, "https://images.example/a.jpg")
        self.assertEqual(subjects_of(self.sign(b"named", name="a.jpg", names=True))[0]["name"], "a.jpg")
        self.assertEqual(subjects_of(self.sign(b"served", name="a.jpg", photo=served))[0]["name"], "a.jpg")
        self.assertEqual(list(subjects_of(self.sign(b"bare", name="a.jpg", names=False))[0]), ["digest"])
        self.assertRaises(ValueError, self.sign, b"served", photo=served, names=False)

    def test_a_file_that_was_attested_with_its_name_or_without_any_is_not_logged_again(self):
        for form in ({}, {"caption": "A bridge"}, {"photo": PHOTO, "routine": True}, {"predicate": {"a": 1}}):
            for names in (True, False):
                file = f"{form} {names}".encode()
                first = self.sign(file, name="old.jpg", names=names, **form)
                self.assertEqual(self.sign(file, name="old.jpg", **form).verdict.index, first.verdict.index)

    def test_a_correction_covers_the_earlier_names_and_publishes_none(self):
        self.sign(b"moved", name="first.txt", names=True, caption="first")
        self.sign(b"moved", name="second.txt", caption="second")
        self.assertNotIn("txt", str(subjects_of(self.sign(b"moved", name="third.txt", caption="third"))))
        for name in ("first.txt", "second.txt"):
            self.assertEqual(self.read(b"moved", name).caption, "third")

    def test_a_log_without_free_text_gets_the_digest_alone(self):
        strict = Log(self.addCleanup, "--writers limited --free-text no")
        strict.start()
        attested = jurat.attest(b"plain", jurat.generate_key("stranger"), strict.url, strict.anchor, name="a.txt")
        self.assertEqual(list(subjects_of(attested)[0]), ["digest"])

    def test_a_nodes_word_that_it_takes_no_free_text_gets_no_second_statement(self):
        log = Log(self.addCleanup)
        log.start()
        log.run(f"proposal create --writers limited --free-text no --description spam --key log --node {log.url}")
        stranger = jurat.generate_key("stranger")
        with self.assertRaisesRegex(jurat.Failure, "no free text"):
            jurat.attest(b"plain", stranger, log.url, log.anchor, name="a.txt")
        jurat.attest(b"plain", stranger, log.url, log.anchor, name="a.txt", names=False)

    def test_a_node_that_shows_no_past_gets_no_new_statement_about_a_file_with_a_receipt(self):
        path = self.log.write("hidden", b"hidden")
        first = self.sign(path)
        jurat.save_receipt(path, first)
        self.retract(path)
        closed = self.log.proxy(("/proof", "subject=", "/tile"), lambda _: 403)
        self.refusal("registry", jurat.attest, path, self.desk, closed, self.log.anchor, caption="again")
        self.assertEqual(jurat.attest(path, self.desk, closed, self.log.anchor).verdict.index, first.verdict.index)

    def test_a_withdrawn_file_is_revived_only_on_request_even_by_a_private_statement(self):
        path = self.log.write("gone", b"gone")
        jurat.save_receipt(path, self.sign(path))
        self.retract(path)
        self.assertIn("vouch_again", str(self.refusal("withdrawn", self.sign, path, caption="again")))
        self.refusal("withdrawn", self.sign, path, private=True)
        again = self.sign(path, vouch_again=True)
        self.assertEqual(again.status, "stands")
        self.assertEqual(self.sign(path, routine=True).verdict.index, again.verdict.index)

    def test_a_private_statement_revives_no_colleagues_file_without_a_receipt_although_the_first_node_hides_it(self):
        def sign(nodes):
            return jurat.attest(b"recalled", self.desk, nodes, self.log.anchor, private=True)

        self.sign(b"recalled", self.night)
        self.retract(b"recalled", self.night)
        hiding = self.log.proxy("kind=withdrawn", lambda _: b'{"records": [], "log_size": 9999}')
        for nodes in self.log.url, [hiding, self.log.url]:
            self.refusal("withdrawn", sign, nodes)
        self.assertEqual(self.sign(b"recalled", private=True, vouch_again=True).notices, ())
        self.assertEqual(sign(self.log.proxy("kind=withdrawn", lambda _: 400)).notices[0].kind, "not-checked")

    def test_a_private_statement_needs_a_fresh_list_and_revives_no_file_whose_entry_is_erased(self):
        list(self.log.erase(self.sign(b"unlawful", self.night).verdict.index))
        with self.assertRaisesRegex(jurat.Failure, "erased"):
            self.sign(b"unlawful", private=True)
        self.sign(b"lawful", private=True)
        with mock.patch("jurat._gaps.is_stale", return_value=True), self.assertRaisesRegex(jurat.Failure, "stale"):
            self.sign(b"days later", private=True)

    def test_a_forged_list_of_withdrawn_statements_confirms_no_guess_about_a_private_file(self):
        def entry_by(key, signature=None):
            envelope = sign(hashlib.sha256(b"guessed").hexdigest(), None, key, "urn:plain", {}).envelope
            signed = parse_attestation(envelope)
            return _entry(signed.attestor, signature or signed.signature, signed.payload_type, signed.payload)

        forged = [entry_by(jurat.generate_key("desk")), entry_by(self.desk, bytes(64))]
        page = json.dumps({"records": [base64.b64encode(entry).decode() for entry in forged], "log_size": 9999})
        asked = []
        node = self.log.proxy("kind=withdrawn", lambda body: asked.append(body) or page.encode())
        self.assertEqual(jurat.attest(b"guessed", self.desk, node, self.log.anchor, private=True).status, "stands")
        self.assertEqual(len(asked), 1)

    def test_a_file_whose_manifest_is_withdrawn_is_revived_only_on_request(self):
        path = self.log.write("draft", b"draft")
        first = self.sign(path, private=True)
        jurat.save_receipt(path, first)
        jurat.withdraw(first.receipt, "staged", self.desk, self.log.url, self.log.anchor)
        self.refusal("withdrawn", self.sign, path, private=True)
        self.refusal("withdrawn", self.sign, path, public=True)
        jurat.save_receipt(path, self.sign(path, private=True, vouch_again=True))
        self.assertEqual(self.sign(path, private=True).status, "stands")

    def test_a_withdrawal_fails_while_a_colleague_keeps_the_file_trusted(self):
        self.sign(b"shared")
        index = self.sign(b"shared", self.night).verdict.index
        for logged in (1, 0):
            failure = pickle.loads(pickle.dumps(self.refusal("attestor", self.retract, b"shared")))
            self.assertIsInstance(failure, jurat.StillTrusted)
            self.assertEqual((len(failure.withdrawals), failure.still_standing[0].index), (logged, index))
        self.retract(b"shared", self.night)
        self.assertRaisesRegex(jurat.NotTrusted, "^withdrawn", self.read, b"shared", None)

    def test_only_the_option_finding_disputes_a_file_and_never_in_private(self):
        self.assertRaisesRegex(TypeError, "finding=", self.sign, b"scan", predicate={"finding": "none"})
        self.assertRaisesRegex(ValueError, "can't be private", self.sign, b"scan", finding="staged", private=True)

    def test_the_digest_of_a_file_with_a_private_manifest_is_sent_only_on_request(self):
        path = self.log.write("memo", b"memo")
        jurat.save_receipt(path, self.sign(path, private=True))
        with path.open("rb") as file:
            self.refusal("manifest", self.sign, file, caption="corrected")
        self.refusal("manifest", self.retract, path)
        self.refusal("manifest", jurat.find, path, self.log.url, self.log.anchor)
        self.assertTrue(jurat.find(path, self.log.url, self.log.anchor, public=True).absent)

        jurat.save_receipt(path, self.sign(path, public=True))
        self.assertEqual(len(self.retract(path)), 1)

    def test_the_digest_of_a_file_in_a_folder_with_a_private_manifest_is_sent_only_on_request(self):
        tip, listed = (self.log.write(f"{folder}/inner/tip", folder.encode()) for folder in ("private", "manifest"))
        for folder in ("private", "manifest"):
            self.log.run(f"attest {folder} --{folder} --key desk.key --node {self.log.url}")
        (self.log.folder / "to-folder").symlink_to(tip.parent)
        (self.log.folder / "to-file").symlink_to(tip)
        for path in (tip, self.log.folder / "to-folder/tip", self.log.folder / "to-file"):
            self.refusal("manifest", self.sign, path)
            self.refusal("manifest", self.retract, path)
            self.refusal("manifest", jurat.find, path, self.log.url, self.log.anchor)
        self.assertTrue(jurat.find(tip, self.log.url, self.log.anchor, public=True).absent)
        self.assertEqual([self.sign(tip, public=True).status, self.sign(listed).status], ["stands", "stands"])

    def test_a_file_is_compared_with_the_receipt_beside_it(self):
        path = self.log.write("ledger", b"whole")
        jurat.save_receipt(path, self.sign(path))
        path.write_bytes(b"")
        self.refusal("subject", self.sign, path, routine=True)
        self.refusal("subject", self.sign, path, refuse_changed=True)
        self.assertEqual([notice.kind for notice in self.sign(path).notices], ["changed"])
        jurat.save_receipt(path, self.sign(path, routine=True, accept_changes=True))
        self.assertEqual(self.sign(path, routine=True).notices, ())

    def test_a_stream_that_was_read_and_cannot_rewind_is_refused(self):
        for make, size in ((Download, 1), (Download, -1), (pipe_of, -1)):
            with make(b"upload") as used, make(b"upload") as fresh:
                used.read(size)
                self.assertRaisesRegex(ValueError, "read already", self.sign, used)
                self.assertEqual(subjects_of(self.sign(fresh)), subjects_of(self.sign(b"upload")))

    def many(self, items):
        return jurat.attest_many(items, self.desk, self.log.url, self.log.anchor, lambda _: None)

    def test_an_event_that_json_cannot_express_or_without_an_id_is_refused(self):
        for id, content in [(1, float("nan")), (1, {"roles": {"admin"}}), ("", {}), (None, {}), (1.5, {}), (True, {})]:
            self.assertRaises((TypeError, ValueError), jurat.AuditEvent, id, content)
        event = jurat.AuditEvent(1, {"text": "secret\u2028"})
        attested = self.sign(event)
        self.assertTrue(attested.record.startswith(b'{"id":"1","event":{"text":"secret\\u2028"},"salt":"'))
        self.assertIsNone(attested.status)
        self.assertNotIn("secret", repr([event, attested]))
        self.assertRaisesRegex(TypeError, "not a single file", self.many, "report.pdf")
        self.assertRaisesRegex(jurat.NotAllLogged, "not dict", self.many, [{"user": "ana"}])

    def test_an_event_keeps_its_record_when_it_is_read_back_as_json(self):
        given, read_back = {9: (1.0,), 10: None}, {"9": [1], "10": None}
        self.assertEqual(*(self.sign(jurat.AuditEvent("read back", each)).record for each in (given, read_back)))
        self.assertRaisesRegex(ValueError, "two members", jurat.AuditEvent, 1, {1: "one", "1": "other"})

    def test_a_private_folders_manifest_is_parsed_once_for_all_its_files(self):
        (self.log.folder / "vault").mkdir()
        paths = [self.log.write(f"vault/{name}", name.encode()) for name in ("one", "two", "three")]
        self.log.run(f"attest --manifest --private vault --key desk.key --node {self.log.url}")
        with mock.patch("jurat._sidecars.parse_manifest", wraps=parse_manifest) as parse:
            failure = self.refusal("manifest", self.many, paths)
        self.assertEqual((len(failure.unlogged), parse.call_count), (3, 1))

    def test_a_file_that_becomes_private_during_a_call_for_many_stays_private(self):
        early, late = (self.log.write(name, name.encode()) for name in ("early", "late"))

        def paths():
            yield early
            jurat.save_receipt(late, self.sign(late, private=True))
            yield late

        failure = self.refusal("manifest", self.many, paths())
        self.assertEqual((failure.logged, [each.item for each in failure.unlogged]), (1, [late]))

    def test_withholding_a_strangers_entry_stops_neither_a_new_file_nor_a_withdrawal_but_a_correction(self):
        index = self.sign(b"seized", jurat.generate_key("stranger")).verdict.index
        self.log.run(f"log withhold log {index} --reason order")
        while b"order" not in self.log.ask("/api/v1/redactions")[1]:
            time.sleep(0.05)

        self.sign(b"seized", caption="first")
        self.refusal("registry", self.sign, b"seized", caption="second")
        self.assertEqual(len(self.retract(b"seized")), 1)
