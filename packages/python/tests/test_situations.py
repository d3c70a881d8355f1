"""The table of situations that all verifiers share, and sources that tamper with its recorded answers."""

import base64
import datetime
import functools
import gzip
import hashlib
import http.server
import json
import pathlib
import tempfile
import threading
import types
import unittest
import urllib.parse

import jurat
from jurat._identity import fingerprint_of
from jurat._redaction import Redacted, signer_of
from jurat._text import Failure

TABLE = pathlib.Path(__file__).parents[2] / "situations"
SITUATIONS = json.loads((TABLE / "situations.json").read_bytes())
RECORDED = json.loads(gzip.decompress((TABLE / "recorded.json.gz").read_bytes()))


def answer_to(source, route):
    if source is None:
        return 404
    recorded = RECORDED["sources"][source]
    return recorded["answers"].get(route) or answer_to(recorded.get("base"), route)


class Recording(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        url = urllib.parse.urlsplit(self.path)
        _, source, path = url.path.split("/", 2)
        query = "&".join(pair for pair in url.query.split("&") if pair.startswith(("subject=", "after=")))
        route = f"/{path}?{query}".removesuffix("?")
        # Only the proofs at earlier sizes are recorded with theirs.
        if url.query.startswith("size=") and answer_to(source, f"{route}?{url.query}") != 404:
            route += f"?{url.query}"
        self.server.routes.add(route)

        answer = self.server.tampered.get(route) or answer_to(source, route)
        self.send_response_only(answer if isinstance(answer, int) else 200)
        self.end_headers()
        if not isinstance(answer, int):
            self.wfile.write(answer.encode() if isinstance(answer, str) else base64.b64decode(answer["base64"]))


def federation(id):
    keys = [key | {"federation": jurat.Voucher(**key["federation"])} for key in RECORDED["federations"][id]["keys"]]
    return jurat.Federation(id, [jurat.Standing(**key, as_of=None, log_size=None) for key in keys])


def named(words):
    return next(situation for situation in SITUATIONS if words in situation["name"])


def garbled(answer):
    return {"base64": answer["base64"].replace("b", "c")} if isinstance(answer, dict) else str(answer).replace("1", "2")


class Situations(unittest.TestCase):
    def setUp(self):
        self.server = http.server.HTTPServer(("127.0.0.1", 0), Recording)
        self.server.routes = set()
        self.server.tampered = {}
        threading.Thread(target=self.server.serve_forever, args=(0.05,)).start()
        self.addCleanup(self.server.server_close)
        self.addCleanup(self.server.shutdown)

    def write(self, files):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        folder = pathlib.Path(directory.name)
        for path, name in files.items():
            (folder / path).parent.mkdir(parents=True, exist_ok=True)
            (folder / path).write_bytes(RECORDED["files"][name].encode())
        return folder

    def calls_for(self, situation):
        """Yields a call of each function that can answer a situation."""
        folder = self.write(situation["files"])
        file = folder / situation.get("check", "photo.jpg")
        anchor = RECORDED["files"][situation.get("anchor", "council.json")].encode()
        source = situation.get("source")
        node = source and f"http://127.0.0.1:{self.server.server_port}/{source}"
        seconds = RECORDED["sources"][source or "node"]["time"] + situation.get("age", 60)
        options = {
            "attestors": [RECORDED["keys"][name] for name in situation.get("attestors", ())] or None,
            "federations": [id if source else federation(id) for id in situation.get("federations", ())] or None,
            **{name: situation[name] for name in ("type", "at_least") if name in situation},
            "now": datetime.datetime.fromtimestamp(seconds, datetime.timezone.utc),
        }

        receipts = sorted(folder.glob("*.jurat"))
        evidence = [jurat.Evidence(one, one.with_suffix("") if ".json" in one.name else None) for one in receipts]
        yield functools.partial(jurat.judge, file, evidence, anchor, node=node, **options)
        if len(evidence) == 1:
            yield functools.partial(jurat.verify, file, policy=anchor, node=node, **vars(evidence[0]), **options)
        if node and not evidence:
            yield functools.partial(jurat.find, file, node, anchor, limit=2, **options)

    def test_outcomes(self):
        for situation in (each for each in SITUATIONS if not each.get("paths")):
            for call in self.calls_for(situation):
                with self.subTest(situation["name"], function=call.func.__name__):
                    answer = call()
                    self.assertEqual((answer.outcome, answer.doubt), (situation["outcome"], situation.get("doubt")))
                    if "not_asked" in situation:
                        self.assertEqual(list(answer.not_asked), situation["not_asked"])
                    if not isinstance(answer, jurat.Found):
                        is_valid = situation["outcome"] == "trusted" and "not plain" not in situation["name"]
                        self.assertEqual((bool(answer), answer.valid), (is_valid, is_valid))

    def test_a_finding_keeps_its_place_in_a_list_that_is_cut_short(self):
        ruling, found = (call() for call in self.calls_for(named("110 statements")))
        self.assertEqual((ruling.strangers, ruling.decisive.predicate["finding"]), (110, "fabricated"))
        self.assertEqual([each.verdict.failed for each in found.attestations], ["attestor", None])

    def test_trusted_counts_a_yank_under_a_type_and_the_authors_who_have_signed_the_name(self):
        def ask(words, **more):
            call = next(self.calls_for(named(words)))
            return jurat.trusted(*call.args, **call.keywords | more)

        self.assertEqual(ask("a project and a rebuilder").attestor, RECORDED["keys"]["desk"])
        for words, message in (
            ("a yank by a colleague", "^withdrawn"),
            ("two keys of one federation", "2 trusted authors must vouch for it, and it has 1"),
            ("one has signed another name", "another name: other.jpg"),
        ):
            with self.assertRaisesRegex(jurat.NotTrusted, message):
                ask(words)
        with self.assertRaises(ValueError):
            ask("a project and a rebuilder", at_least=0)

    def test_a_copy_under_another_name_is_as_plain_as_the_statement(self):
        names = ("before-enrolment", "before-enrolment.copy.jurat", "council.json")
        self.assertTrue(jurat.verify(*(RECORDED["files"][name].encode() for name in names)).plain)

    def test_a_private_digest_is_not_sent_even_if_the_receipt_is_damaged(self):
        situation = named("a private file")
        for damage in ({}, {"photo.jpg.jurat.json.jurat": "cut.jurat"}):
            for call in self.calls_for(situation | {"files": situation["files"] | damage}):
                call()
        for call in self.calls_for(situation | {"files": {"photo.jpg": "memo", "photo.jpg.jurat": "private.jurat"}}):
            call()
        self.assertTrue(self.server.routes)
        self.assertNotIn(hashlib.sha256(RECORDED["files"]["memo"].encode()).hexdigest(), "".join(self.server.routes))

    def test_no_dropped_or_altered_answer_clears_a_file_or_makes_it_invalid(self):
        for words in (
            "later calls",
            "withdrawn by an admin",
            "signed after a theft",
            "a thief withdraws",
            "last word",
            "a colleague's finding is erased",
        ):
            call = next(self.calls_for(named(words)))
            self.server.routes.clear()
            self.server.tampered = {}
            call()
            for route in sorted(self.server.routes):
                for answer in (404, "{}", garbled(answer_to("node", route))):
                    self.server.tampered = {route: answer}
                    ruling = call()
                    self.assertNotIn(ruling.outcome, ("trusted", "unknown-signer", "invalid"), (words, route))
                    if ruling.doubt == "key-unproven":
                        self.assertIn(b"standing".hex(), route, words)

    def test_a_bundle_that_is_fetched_again_gives_an_erased_entry_no_other_signer(self):
        erased = Redacted(index=0, reason="erased", decision=1, fingerprint=fingerprint_of(b"a" * 32))
        self.assertEqual(signer_of(erased, types.SimpleNamespace(entry=lambda _: b"a" * 200)), b"a" * 32)
        with self.assertRaisesRegex(Failure, "changed the stand-in"):
            signer_of(erased, types.SimpleNamespace(entry=lambda _: b"b" * 200))
