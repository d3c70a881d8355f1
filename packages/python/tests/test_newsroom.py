"""The README's examples at a real node, and what else a newsroom's service relies on."""

import contextlib
import hashlib
import io
import json
import os
import pathlib
import re
import socketserver
import ssl
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import jurat
from real_log import Log

PACKAGE = pathlib.Path(__file__).resolve().parents[1]
EXAMPLES = re.findall(r"^```python\n(.*?)^```$", (PACKAGE / "README.md").read_text("utf-8"), re.DOTALL | re.MULTILINE)
CAPTIONS = json.loads((PACKAGE.parent / "receipts/captions.json").read_bytes())

DESK = jurat.generate_key("paper.example/desk")
COLLEAGUE = jurat.generate_key("paper.example/colleague")


def spelt(pieces):
    return "".join(pieces).replace("BODY", "Ab0/" * 16)


@unittest.skipUnless(os.environ.keys() & {"JURAT_BIN", "JURAT_NO_SKIPPING"}, "JURAT_BIN names no program")
class Newsroom(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.log = Log(cls.addClassCleanup)
        cls.log.start()
        cls.log.write("desk.key", DESK.export())

    def attest(self, file, key=DESK, node=None, **options):
        return jurat.attest(file, key, node or self.log.url, self.log.anchor, **options)

    def ask(self, file, evidence, **options):
        options = {"attestors": [DESK.vkey], "node": self.log.url, **options}
        return jurat.trusted(file, evidence, self.log.anchor, **options)

    def refusal(self, file, evidence, **options):
        with self.assertRaises(jurat.NotTrusted) as caught:
            self.ask(file, evidence, **options)
        return caught.exception.kind, caught.exception.outcome

    def strictly(self, path, code=0):
        pins = f"--attestor {DESK.vkey} --council council.json"
        return self.log.run(f"verify {path} --strict {pins} --node {self.log.url}", code)

    def test_the_readmes_service_publishes_corrects_and_retracts_and_its_readers_follow(self):
        offline, online, code = EXAMPLES
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(self.log.folder)
        service = {}
        with mock.patch.dict(os.environ, JURAT_NODE=self.log.url):
            exec(code, service)

        def reader(example):
            given = {"network": service["council"].network, "desk_vkey": DESK.vkey, "node": self.log.url}
            with contextlib.redirect_stdout(io.StringIO()) as printed:
                exec(example, given)
            return printed.getvalue()

        self.log.write("report.pdf", b"a bridge")
        self.assertEqual(service["publish"]("report.pdf", "On Monday").name, "report.pdf.jurat")
        self.assertRegex(reader(offline), r"^On Monday 2\d{3}-")

        second = f"report.pdf.{DESK.vkey.split('+')[1]}.jurat"
        self.assertEqual(service["publish"]("report.pdf", "On Sunday").name, second)
        self.assertEqual(reader(online), "On Sunday\n")

        service["retract"]("report.pdf", "staged")
        with self.assertWarns(UserWarning), self.assertRaisesRegex(ValueError, "status is withdrawn"):
            service["publish"]("report.pdf", "On Sunday")
        self.assertRegex(reader(online), r"^Refused \(withdrawn\)")
        self.assertEqual(self.strictly("report.pdf", 1)["outcome"], "withdrawn")

    def test_trusted_returns_the_statement_that_stands_and_not_a_thiefs(self):
        laptop = jurat.generate_key("paper.example/laptop")
        self.log.write("laptop.key", laptop.export())
        admin = f"--as fed:lab --key log --node {self.log.url}"
        self.log.run(f"federation add-attestors {laptop.vkey} --key laptop.key {admin}")
        receipt = self.attest(b"stolen", laptop, caption="Troops fire").receipt
        self.log.run(f"federation revoke-key {laptop.vkey} --stolen-since 2025-01-01 {admin}")
        attestors = [DESK.vkey, laptop.vkey]
        self.assertEqual(self.refusal(b"stolen", receipt, attestors=attestors), ("outcome", "stolen"))

        self.attest(b"stolen", caption="A parade")
        statement = self.ask(b"stolen", receipt, attestors=attestors)
        self.assertEqual((statement.caption, statement.attestor), ("A parade", DESK.vkey))

    def test_a_theft_without_a_date_leaves_a_caption_undecided(self):
        phone = jurat.generate_key("paper.example/phone")
        self.log.write("phone.key", phone.export())
        receipt = self.attest(b"undated", phone, caption="Troops fire").receipt
        self.log.run(f"revoke --key phone.key --node {self.log.url}")
        attestors = [DESK.vkey, phone.vkey]
        self.assertEqual(self.refusal(b"undated", receipt, attestors=attestors), ("outcome", "stolen"))

        self.attest(b"undated", caption="A parade")
        with self.assertRaisesRegex(jurat.NotTrusted, "unchecked.*date the theft"):
            self.ask(b"undated", receipt, attestors=attestors)
        self.assertEqual(self.ask(b"undated", receipt).caption, "A parade")

    def test_trusted_refuses_another_name_a_remark_a_finding_and_any_key_without_pins(self):
        receipt = self.attest(b"app", name="app-1.tar").receipt
        self.assertEqual(self.refusal(self.log.write("app-2.tar", b"app"), receipt), ("renamed", "trusted"))
        self.assertEqual(self.refusal(b"app", receipt, attestors=None), ("outcome", "unknown-signer"))
        self.attest(b"app", finding="a back door")
        self.assertEqual(self.refusal(b"app", receipt), ("outcome", "disputed"))

        self.attest(b"reviewed", type="urn:example:review", predicate={"grade": "F"})
        self.assertEqual(self.refusal(b"reviewed", []), ("not-plain", "trusted"))
        self.assertEqual(self.ask(b"reviewed", [], type="urn:example:review").predicate["grade"], "F")

    def test_attesting_again_says_what_became_of_the_statement(self):
        def status_of(caption, **options):
            return self.attest(b"again", caption=caption, **options).status

        statuses = [status_of("first"), status_of("a colleague's", key=COLLEAGUE), status_of("first")]
        self.assertEqual(statuses, ["stands"] * 3)

        second = self.attest(b"again", caption="second")
        with self.assertWarnsRegex(UserWarning, "another caption since"):
            self.assertEqual(status_of("first"), "corrected")
        jurat.withdraw(second.receipt, "a mistake", DESK, self.log.url, self.log.anchor)
        with self.assertWarnsRegex(UserWarning, "was withdrawn"):
            self.assertEqual([status_of("first"), status_of("second")], ["stands", "withdrawn"])

        with self.assertWarnsRegex(UserWarning, "doesn't prove"):
            self.assertEqual(status_of("first", node=self.log.proxy("proof", lambda _: 404)), "unknown")
        failing = self.log.proxy("proof", lambda _: 500)
        self.assertRaisesRegex(jurat.Failure, "try again", status_of, "first", node=failing)

    def test_withdraw_all_takes_back_every_caption_and_nothing_else_or_says_that_it_cannot(self):
        def take_back(file, node=self.log.url):
            return jurat.withdraw_all(file, "staged", DESK, node, self.log.anchor)

        for options in ({"caption": "one"}, {"caption": "two"}, {"finding": "fake"}, {"key": COLLEAGUE}):
            self.attest(b"all", **options)
        hiding = self.log.proxy("subject=", lambda _: b"{}")
        self.assertRaisesRegex(jurat.Failure, "may still stand", take_back, b"all", hiding)
        self.assertRaisesRegex(jurat.Failure, "no plain statement", take_back, b"never attested")

        self.assertEqual([len(take_back(b"all")), len(take_back(b"all"))], [2, 0])
        found = jurat.find(b"all", self.log.url, self.log.anchor)
        self.assertEqual([each.verdict.failed for each in found.attestations], ["withdrawn", "withdrawn", None, None])

    def test_withdraw_all_spares_the_statement_to_keep(self):
        receipt = self.attest(b"kept", caption="one").receipt
        self.attest(b"kept", caption="two")
        jurat.withdraw_all(b"kept", "a mistake", DESK, self.log.url, self.log.anchor, keep=receipt)
        self.assertEqual(self.ask(b"kept", []).caption, "one")

    def test_a_private_statement_keeps_the_file_out_of_the_log_and_the_program_reads_it(self):
        memo = self.log.write("memo.txt", b"memo")
        attested = self.attest(memo, caption="A witness", private=True)
        self.assertEqual(self.ask(memo, attested.receipt, manifest=attested.manifest).caption, "A witness")
        self.assertTrue(jurat.find(memo, self.log.url, self.log.anchor).absent)
        self.assertEqual((attested.verdict.subject_name, attested.verdict.predicate), (None, {"attestor": DESK.vkey}))

        self.assertEqual(jurat.save_receipt(memo, attested).name, "memo.txt.jurat.json.jurat")
        further = jurat.save_receipt(memo, self.attest(memo, private=True))
        self.assertRegex(further.name, r"txt\.\w{8}\.jurat\.json\.jurat$")
        self.assertEqual((self.log.folder / "memo.txt.jurat.json").stat().st_mode & 0o77, 0)
        self.assertTrue(self.strictly("memo.txt")["manifest"]["private"])

        self.assertRaisesRegex(jurat.Failure, "may be private", self.attest, memo, caption="A witness")
        self.assertTrue(jurat.find(memo.read_bytes(), self.log.url, self.log.anchor).absent)
        self.assertTrue(self.attest(memo.read_bytes()))

    def test_nothing_is_sent_to_another_log_than_the_anchors(self):
        for name in ("lab", "other"):
            self.log.run(f"init {name} --name lab --origin log.example/{name}")
        self.log.run("council show lab/genesis.json --keep lab/history")
        for anchor in ("lab/history", "other/policy"):
            with self.assertRaisesRegex(jurat.Failure, "another log, so nothing was sent"):
                jurat.attest(b"astray", DESK, self.log.url, self.log.folder / anchor)
        self.assertTrue(jurat.attest(b"at home", DESK, self.log.url, self.log.folder / "log/policy"))
        self.assertTrue(jurat.find(b"astray", self.log.url, self.log.anchor).absent)

    def test_receipts_that_are_saved_at_once_get_the_names_that_the_program_gives_them(self):
        ours, theirs = (self.log.write(f"{folder}/race", b"race") for folder in ("ours", "theirs"))
        kept, _ = (self.log.write(f"{folder}/race.jurat", b"not a receipt") for folder in ("ours", "theirs"))
        results = [self.attest(ours, caption=caption) for caption in "abcd"]
        for caption in "abcd":
            self.log.run(f"attest theirs/race --caption {caption} --key desk.key --node {self.log.url}")

        jurat.save_receipt(ours, results[0])
        with ThreadPoolExecutor(8) as pool:
            paths = set(pool.map(lambda attested: jurat.save_receipt(ours, attested), results * 2))
        self.assertEqual(len(paths), len(results))
        self.assertCountEqual(os.listdir(ours.parent), os.listdir(theirs.parent))
        self.assertEqual(kept.read_bytes(), b"not a receipt")

    def test_a_receipt_whose_name_just_fits_is_saved_without_threads(self):
        file = self.log.write("n" * 249, b"long")
        urls = [self.log.url, self.log.url.replace("127.0.0.1", "localhost")]
        with mock.patch("threading.Thread.start", side_effect=RuntimeError("can't start new thread")) as start:
            jurat.save_receipt(file, self.attest(file))
            self.assertFalse(jurat.find(file, urls, self.log.anchor).absent)
        start.assert_called()
        self.assertTrue(self.strictly(file.name)["valid"])

    def test_a_refused_certificate_is_named_as_the_cause(self):
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(*(PACKAGE / "../../tests/vectors/tls" / name for name in ("valid.pem", "server.key")))
        with socketserver.TCPServer(("127.0.0.1", 0), socketserver.BaseRequestHandler) as server:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
            threading.Thread(target=server.serve_forever, daemon=True).start()
            found = jurat.find(b"file", f"https://127.0.0.1:{server.server_address[1]}", self.log.anchor)
            server.shutdown()
        self.assertRegex(found.reason, r"certificate is refused: \w")

    def test_the_package_refuses_the_same_secrets_as_the_program(self):
        for caption in (*map(spelt, CAPTIONS["secret"]), DESK.export().decode()):
            for options in ({"caption": caption}, {"caption": caption, "private": True}, {"name": caption}):
                with self.assertRaisesRegex(jurat.Failure, "secret key", msg=caption):
                    self.attest(b"leak", **options)
        for caption in map(spelt, CAPTIONS["harmless"]):
            self.assertTrue(self.attest(caption.encode(), caption=caption))
        self.assertTrue(jurat.find(b"leak", self.log.url, self.log.anchor).absent)

    def test_a_digest_and_a_file_object_stand_for_the_file(self):
        path = self.log.write("upload.jpg", b"an upload")
        index = self.attest(path).verdict.index
        saved = io.BytesIO(b"an upload")
        saved.read(3)
        reading, writing = os.pipe()
        os.write(writing, b"an upload")
        os.close(writing)

        with open(reading, "rb") as pipe, path.open("rb") as opened:
            for file in (jurat.Digest(hashlib.sha256(b"an upload").hexdigest()), saved, pipe):
                self.assertEqual(self.attest(file, name="upload.jpg").verdict.index, index)
            attested = self.attest(opened)
            self.assertEqual(self.ask(opened, io.BytesIO(attested.receipt)).verdict.index, index)
        self.assertEqual(saved.tell(), 3)

    def test_no_wish_is_dropped_in_silence(self):
        self.assertRaisesRegex(TypeError, "'rb'", self.attest, io.StringIO("text"))
        self.assertRaisesRegex(ValueError, "hex digits", jurat.Digest, "../checkpoint")
        self.assertRaisesRegex(ValueError, "empty", self.attest, b"wish", finding="")
        self.assertRaisesRegex(TypeError, "only one", self.attest, b"wish", caption="a", predicate={"caption": "b"})
