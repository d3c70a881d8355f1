"""The route that brings a verdict's evidence at once: the requests that it saves, and lies in its parts."""

import contextlib
import functools
import hashlib
import io
import os
import threading
import time
import unittest
from unittest import mock

import jurat
from jurat.__main__ import main
from jurat._claim import check_inclusion
from jurat._evidence import LACKING_SECONDS, MAX_REQUESTS_UNDER_WAY
from jurat._lookup import Lookup, Search
from jurat._parts import MAX_PARTS_BYTES, Parts, parts_in
from jurat._source import Source
from jurat._statement import parse_attestation, withdrawal_subject
from jurat._withdrawal import WITHDRAWAL_TYPE
from jurat._writer import sign
from real_log import EVIDENCE, Log, response_of

DESK = jurat.generate_key("paper.example/desk")
NIGHT = jurat.generate_key("paper.example/night")
ADMIN = jurat.generate_key("paper.example/admin")
PLAIN = "urn:jurat:attestation:v1"
POST = "/api/v1/attestations"
# Time after which a test fails if the requests that it waits for are not under way together.
PATIENCE_SECONDS = 30

needs_node = unittest.skipUnless(os.environ.keys() & {"JURAT_BIN", "JURAT_NO_SKIPPING"}, "JURAT_BIN names no program")


def sha256(content):
    return hashlib.sha256(content).hexdigest()


class AtNode(unittest.TestCase):
    """The tests of a class share a log, and each has files of its own."""

    @classmethod
    def setUpClass(cls):
        cls.log = log = Log(cls.addClassCleanup)
        log.start()
        for name, key in ("desk", DESK), ("night", NIGHT), ("admin", ADMIN):
            log.write(f"{name}.key", key.export())
        admin = f"--key admin.key --node {log.url}"
        log.run(f"federation register fed:paper --name Paper --admin {ADMIN.vkey} {admin}")
        keys = f"{DESK.vkey} {NIGHT.vkey} --key desk.key --key night.key"
        log.run(f"federation add-attestors {keys} --as fed:paper {admin}")

    def setUp(self):
        self.paths = []
        self.node = self.watching(self.paths)

    def watching(self, paths, respond=None):
        return self.log.relay(lambda path, content: paths.append(path) or (respond or self.log.ask)(path, content))

    def routes(self):
        """The routes of the requests since the last call."""
        routes = [path.partition("?")[0] for path in self.paths]
        self.paths.clear()
        return routes

    def attest(self, file, key=DESK, node=None, **options):
        return jurat.attest(file, key, node or self.log.url, self.log.anchor, **options)

    def withdraw(self, receipt, key=DESK, node=None):
        return jurat.withdraw(receipt, "staged", key, node or self.log.url, self.log.anchor)

    def said(self, file, evidence, node=None, anchor=None, **options):
        """The current caption of a trusted file, or else the outcome."""
        options = options or {"attestors": [DESK.vkey]}
        try:
            return jurat.trusted(file, evidence, anchor or self.log.anchor, node=node or self.node, **options).caption
        except jurat.NotTrusted as refusal:
            return refusal.outcome

    def stories(self):
        """A plain, a corrected, a withdrawn and a disputed file, each with its first receipt and the truth."""
        files = {truth: f"{self.id()} {truth}".encode() for truth in ("first", "second", "withdrawn", "disputed")}
        receipts = {truth: self.attest(file, caption="first").receipt for truth, file in files.items()}
        self.attest(files["second"], caption="second")
        self.withdraw(receipts["withdrawn"], ADMIN)
        self.attest(files["disputed"], NIGHT, finding="staged")
        return [(files[truth], receipts[truth], truth) for truth in files]

    def submit(self, submissions):
        body = b"\n".join(each.envelope for each in submissions)
        self.assertEqual(self.log.ask(f"{POST}?wait=receipt", body)[0], 200)


@needs_node
class Requests(AtNode):
    def test_a_verdict_takes_one_request(self):
        remembering = jurat.with_memory(self.log.anchor, jurat.Memory())
        for file, receipt, truth in self.stories():
            for evidence in receipt, []:
                for options in {}, {"federations": ["fed:paper"]}, {"anchor": remembering}:
                    with self.subTest(truth, has_receipt=bool(evidence), options=options):
                        self.assertEqual((self.said(file, evidence, **options), self.routes()), (truth, [EVIDENCE]))
            self.submit([sign(sha256(os.urandom(8)), None, DESK, PLAIN, {}) for _ in range(300)])

    def test_a_receipt_from_the_node_is_checked_only_if_the_reader_has_another(self):
        first = self.attest(b"dated twice")
        # A cosignature counts whole seconds.
        time.sleep(1.1)
        self.attest(b"a later entry")
        search = Search(Lookup(Source(self.log.url), jurat.read_anchor(self.log.anchor)), sha256(b"dated twice"))
        later = search.receipt_from_tiles(search.entry_at(first.verdict.index))
        offline = jurat.verify(b"dated twice", later, self.log.anchor)
        self.assertGreater(offline.no_later_than, first.verdict.no_later_than)

        for receipt, checks in (first.receipt, 1), (later, 2):
            with mock.patch("jurat._claim.check_inclusion", wraps=check_inclusion) as check:
                found = jurat.trusted(b"dated twice", receipt, self.log.anchor, attestors=[DESK.vkey], node=self.node)
            self.assertEqual((found.no_later_than, check.call_count), (first.verdict.no_later_than, checks))

    def test_a_photo_takes_one_request(self):
        photo = jurat.Photo("5a" * 32, 3000, 2000)
        small = jurat.Rendition(b"a small size", width=600, height=400)
        receipt = self.attest(b"an original", photo=photo, renditions=[small], caption="A bridge").receipt
        self.assertEqual((self.said(b"a small size", receipt), self.routes()), ("A bridge", [EVIDENCE]))

    def test_the_other_nodes_are_polled_meanwhile_and_learn_no_digest(self):
        for file, receipt, truth in self.stories():
            together = threading.Barrier(5, timeout=PATIENCE_SECONDS)

            def respond(path, content, together=together):
                together.wait()
                return self.log.ask(path, content)

            first, *others = seen = [], [], []
            self.assertEqual(self.said(file, receipt, [self.watching(paths, respond) for paths in seen]), truth)
            self.assertEqual([path.partition("?")[0] for path in first], [EVIDENCE])
            self.assertEqual(list(map(sorted, others)), [["/api/v1/council", "/checkpoint?certified"]] * 2)

    def test_a_node_with_a_larger_checkpoint_gets_one_request_for_the_evidence(self):
        receipt = self.attest(b"overtaken").receipt
        frozen = self.log.relay(functools.cache(self.log.ask))
        self.assertIsNone(self.said(b"overtaken", receipt, frozen))
        self.withdraw(receipt)
        self.assertEqual(self.said(b"overtaken", receipt, [frozen, self.node]), "withdrawn")
        self.assertEqual(self.routes()[2:], [EVIDENCE])

    def test_the_command_takes_one_request_even_for_the_history(self):
        kept, bare, private = (self.log.write(name, name.encode()) for name in ("kept", "bare", "private"))
        jurat.save_receipt(kept, self.attest(kept))
        self.attest(bare)
        jurat.save_receipt(private, self.attest(private, private=True))
        by_url = ["--council", self.node, "--network", jurat.read_anchor(self.log.anchor).network]
        by_file = ["--council", str(self.log.anchor), "--node", self.node]
        for file, flags, routes in (
            (kept, by_url, [EVIDENCE]),
            (bare, [*by_url, "--online"], [EVIDENCE]),
            (kept, by_file, [EVIDENCE]),
            (private, by_file, [EVIDENCE]),
            (private, [*by_url, "--online"], ["/api/v1/council", EVIDENCE]),
        ):
            with contextlib.redirect_stdout(io.StringIO()):
                self.assertEqual(main(["verify", str(file), "--attestor", DESK.vkey, *flags]), 0)
            self.assertNotIn(sha256(b"private"), "".join(self.paths))
            self.assertEqual(self.routes(), routes)

    def test_no_request_names_a_private_file_or_one_whose_receipt_fails(self):
        attested = self.attest(b"a tip", node=self.node, private=True, caption="a tip")
        self.assertEqual(self.said(b"a tip", [jurat.Evidence(attested.receipt, attested.manifest)]), "a tip")
        self.assertEqual(self.said(b"a tip", attested.receipt), "invalid")
        self.assertIn(sha256(attested.manifest), "".join(self.paths))
        self.assertNotIn(sha256(b"a tip"), "".join(self.paths))

    def test_no_request_names_a_file_that_its_withdrawn_manifest_keeps_out_of_the_log(self):
        path = self.log.write("retracted", b"a retracted tip")
        attested = self.attest(path, private=True)
        jurat.save_receipt(path, attested)
        self.withdraw(attested.receipt)
        self.assertRaisesRegex(jurat.Failure, "was withdrawn", self.attest, path, node=self.node, public=True)
        self.assertNotIn(sha256(b"a retracted tip"), "".join(self.paths))

    def test_a_thousand_statements_take_three_round_trips(self):
        strangers = [jurat.generate_key("stranger") for _ in range(998)]
        for file, keys, options in (
            (b"often corrected", [DESK] * 998, {}),
            (b"often corrected by a colleague", [NIGHT] * 998, {"federations": ["fed:paper"]}),
            (b"often copied", strangers, {}),
            (b"often copied by anybody", strangers, {"federations": ["fed:paper"]}),
        ):
            receipt = self.attest(file, caption="first").receipt
            captions = [sign(sha256(file), None, key, PLAIN, {"caption": f"{at}"}) for at, key in enumerate(keys)]
            self.submit(captions)
            self.submit([sign(sha256(file), None, DESK, PLAIN, {"caption": "last"})])
            together = threading.Barrier(MAX_REQUESTS_UNDER_WAY, timeout=PATIENCE_SECONDS)
            turns = iter(range(MAX_REQUESTS_UNDER_WAY))

            def respond(path, content, together=together, turns=turns):
                if "size=" in path and next(turns, None) is not None:
                    together.wait()
                return self.log.ask(path, content)

            with self.subTest(file):
                self.assertEqual(self.said(file, receipt, self.watching(self.paths, respond), **options), "last")
                routes = self.routes()
                self.assertEqual(set(routes), {EVIDENCE})
                self.assertLessEqual(len(routes), 1 + 2 * MAX_REQUESTS_UNDER_WAY)

    def test_many_events_share_their_requests(self):
        logged = []
        events = (jurat.AuditEvent(f"{number}", {"user": "ana"}) for number in range(320))
        jurat.attest_many(events, DESK, self.log.url, self.log.anchor, logged.append)
        self.withdraw(logged[200].receipt)
        pairs = [(each.record, each.receipt) for each in logged]
        with self.assertRaises(jurat.NotAllTrusted) as caught:
            jurat.trusted_many(pairs, self.log.anchor, attestors=[DESK.vkey], node=self.node)
        self.assertEqual(
            [(each.position, each.error.outcome) for each in caught.exception.untrusted], [(200, "withdrawn")]
        )
        self.assertEqual(self.routes(), ["/api/v1/council"] + [EVIDENCE] * 10)

    def test_a_folder_is_asked_about_in_parts(self):
        for number in range(318):
            self.log.write(f"album/{number}", b"picture %d" % number)
        self.log.run(f"attest --manifest album --key desk.key --node {self.log.url}")
        album = self.log.folder / "album"
        evidence = [jurat.Evidence(f"{album}.jurat.json.jurat", f"{album}.jurat.json")]
        self.assertEqual((self.said(album, evidence), self.routes()), (None, [EVIDENCE] * 5))
        self.attest(b"picture 99", finding="staged")
        self.assertEqual(self.said(album, evidence), "disputed")

    def test_a_writer_takes_three_round_trips(self):
        def sent(**options):
            return self.attest(b"written", node=self.node, **options).status, self.routes()

        self.assertEqual(sent(caption="first"), ("stands", [EVIDENCE, POST, EVIDENCE]))
        self.assertEqual(sent(caption="second"), ("stands", [EVIDENCE, POST, EVIDENCE]))
        self.assertEqual(sent(finding="staged"), ("stands", ["/api/v1/council", POST, EVIDENCE]))
        self.assertEqual(sent(caption="second"), ("stands", [EVIDENCE, POST, EVIDENCE]))
        withdrawals = jurat.withdraw_all(b"written", "staged", DESK, self.node, self.log.anchor)
        self.assertEqual((len(withdrawals), self.routes()), (2, [EVIDENCE, POST, EVIDENCE]))
        for key, first in (DESK, "/api/v1/council"), (ADMIN, EVIDENCE):
            self.withdraw(self.attest(key.vkey.encode()).receipt, key, self.node)
            self.assertEqual(self.routes(), [first, POST, EVIDENCE])

    def test_many_files_are_attested_with_few_requests(self):
        statuses = []
        files = [b"scan %d" % number for number in range(100)]
        jurat.attest_many(files, DESK, self.node, self.log.anchor, lambda each: statuses.append(each.status))
        self.assertEqual((statuses, self.routes()), (["stands"] * 100, [EVIDENCE] * 2 + [POST] + [EVIDENCE] * 4))

    def test_a_source_without_the_route_is_asked_for_it_once_in_a_while(self):
        receipt = self.attest(b"at an old node", caption="old").receipt
        for refusal, asked in ((404, b""), [1, 0, 1]), ((200, b"<html>"), [1, 0, 1]), ((503, b""), [1, 1, 1]):

            def respond(path, content, refusal=refusal):
                return refusal if path.startswith(EVIDENCE) else self.log.ask(path, content)

            node = self.watching(self.paths, respond)
            counts = []
            for later in 0, 0, LACKING_SECONDS:
                clock = mock.Mock(monotonic=lambda later=later: time.monotonic() + later)
                with mock.patch("jurat._evidence.time", clock):
                    self.assertEqual(self.said(b"at an old node", receipt, node), "old")
                counts.append(self.routes().count(EVIDENCE))
            self.assertEqual(counts, asked, refusal)


def flipped(body):
    middle = len(body) // 2
    return body[:middle] + bytes([body[middle] ^ 1]) + body[middle + 1 :]


@needs_node
class Lies(AtNode):
    def lying(self, change):
        """A node that changes only its evidence responses. `change` gets the parts, and gives a body or a status."""

        def respond(path, content):
            status, body = self.log.ask(path, content)
            changed = change(list(parts_in(body))) if path.startswith(EVIDENCE) else body
            return (changed, b"") if isinstance(changed, int) else (status, changed)

        return self.watching(self.paths, respond)

    def outcomes(self, file, receipt, change):
        """Yields each part's path, and what is said of a file if `change` gives the parts to send in its place."""
        honest, turn = [], [None]

        def lie(parts):
            honest[:] = honest or parts
            return response_of(each for part in parts for each in (change(*part) if part[0] == turn[0] else [part]))

        node = self.lying(lie)
        self.said(file, receipt, node)
        for turn[0], _ in honest:
            yield turn[0], self.said(file, receipt, node)

    def test_a_dropped_part_is_fetched_singly(self):
        for file, receipt, truth in self.stories():
            for path, said in self.outcomes(file, receipt, lambda *_: []):
                self.assertEqual(said, truth, path)

    def test_a_second_body_for_a_path_is_ignored(self):
        for file, receipt, truth in self.stories():
            for path, said in self.outcomes(file, receipt, lambda path, body: [(path, body), (path, b"{}")]):
                self.assertEqual(said, truth, path)

    def test_an_altered_part_gives_the_truth_or_no_verdict(self):
        stories = self.stories()
        for change in flipped, lambda _: b"{}":
            noticed = []
            for file, receipt, truth in stories:
                for path, said in self.outcomes(file, receipt, lambda path, body, to=change: [(path, to(body))]):
                    # An entry that fails its proof is read from its bundle.
                    self.assertIn(said, [truth] if path.startswith("entry/") else [truth, "unchecked"], path)
                    noticed += [path] if said != truth else []
            self.assertRegex(" ".join(noticed), "/proof")

    def test_a_writer_fails_over_whichever_part_is_false(self):
        self.attest(b"failed over", caption="first")
        current = self.attest(b"failed over", NIGHT, caption="second")
        paths, turn = [], [None]

        def lie(parts):
            paths[:] = paths or [path for path, _ in parts]
            return response_of((path, b"{}" if path == turn[0] else body) for path, body in parts)

        def repeat():
            with self.assertWarnsRegex(UserWarning, "another caption since"):
                return self.attest(b"failed over", node=nodes, caption="first").status

        nodes = [self.lying(lie), self.log.url]
        repeat()
        self.assertIn(f"entry/{current.verdict.index}", " ".join(paths))
        for turn[0] in paths:
            self.assertEqual(repeat(), "corrected", turn[0])

    def test_a_forged_checkpoint_or_history_is_not_believed(self):
        receipt = self.attest(b"redated").receipt

        def redate(parts):
            return response_of((path, body.replace(b"jurat.batch 0 ", b"jurat.batch 0 1")) for path, body in parts)

        self.assertEqual(self.said(b"redated", receipt, self.lying(redate)), "unchecked")
        other = Log(self.addCleanup)
        other.start()
        foreign = self.lying(lambda parts: response_of([*parts, ("api/v1/council", other.anchor.read_bytes())]))
        self.assertRaisesRegex(jurat.Failure, "another log", self.attest, b"misdirected", node=foreign)
        self.assertNotIn(POST, self.routes())

    def test_a_truncated_or_refused_response_changes_no_verdict(self):
        lies = [lambda parts, at=at: response_of(parts)[: at * len(response_of(parts)) // 8] for at in range(1, 8)]
        lies += [lambda _, status=status: status for status in (400, 404, 429, 500, 503)]
        lies += [lambda parts: response_of(parts) + b"999999999 tail\n", lambda _: b""]
        for file, receipt, truth in self.stories():
            self.assertEqual({self.said(file, receipt, self.lying(lie)) for lie in lies}, {truth})

    def test_a_forged_entry_is_not_believed(self):
        receipt = self.attest(b"forged", caption="first").receipt
        self.withdraw(receipt)

        def forge(path, body):
            return path, body.replace(b"withdrawal:v1", b"withdrawal:v2")

        def swap(parts):
            entries = [body for path, body in parts if path.startswith("entry/")]
            return response_of((path, entries.pop() if path.startswith("entry/") else body) for path, body in parts)

        for lie in lambda parts: response_of(forge(*part) for part in parts), swap:
            self.assertEqual(self.said(b"forged", receipt, self.lying(lie)), "withdrawn")
            self.assertTrue(any(route.startswith("/tile/entries") for route in self.routes()))

    def test_parts_from_before_a_withdrawal_prove_nothing_under_a_later_checkpoint(self):
        receipt = self.attest(b"replayed").receipt
        old = []
        self.assertIsNone(self.said(b"replayed", receipt, self.lying(lambda parts: old.extend(parts) or 503)))
        self.withdraw(receipt)
        proofs = {path.partition("?")[0]: body for path, body in old if "/proof" in path}
        liar = self.lying(
            lambda parts: response_of((path, proofs.get(path.partition("?")[0], body)) for path, body in parts)
        )
        self.assertEqual(self.said(b"replayed", receipt, liar), "unchecked")
        self.assertEqual(self.said(b"replayed", receipt, [liar, self.log.url]), "withdrawn")
        self.assertRaises(jurat.Failure, self.attest, b"replayed", node=liar, caption="again")

    def test_a_statement_that_was_withdrawn_unseen_or_in_advance_does_not_stand(self):
        old = []

        def lagging(path, content):
            if not old:
                old.append(self.log.ask(path, content))
            return old[0] if path.startswith(EVIDENCE) and len(self.paths) == 1 else self.log.ask(path, content)

        node = self.watching(self.paths, lagging)
        self.withdraw(self.attest(b"unseen", node=node).receipt)
        self.paths.clear()
        with self.assertWarnsRegex(UserWarning, "was withdrawn"):
            self.assertEqual(self.attest(b"unseen", node=node).status, "withdrawn")

        statement = sign(sha256(b"in advance"), None, DESK, PLAIN, {})
        subject = withdrawal_subject(parse_attestation(statement.envelope))
        self.submit([sign(subject, None, DESK, WITHDRAWAL_TYPE, {})])
        with self.assertWarnsRegex(UserWarning, "was withdrawn"):
            self.assertEqual(self.attest(b"in advance").status, "withdrawn")


class Store(unittest.TestCase):
    def test_the_oldest_parts_make_room(self):
        parts = Parts("", 1)
        for path in "abc":
            parts.add(path, bytes(MAX_PARTS_BYTES // 3))
        self.assertEqual([path in parts for path in "abc"], [False, True, True])
