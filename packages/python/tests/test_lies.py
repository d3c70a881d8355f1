"""The signed lies that all verifiers share. Each is refused or ignored, and its honest twin is believed."""

import base64
import dataclasses
import datetime
import hashlib
import http.server
import json
import pathlib
import re
import subprocess
import sys
import threading
import unittest
from unittest import mock

import jurat
from jurat._lookup import MAX_LISTED_ENTRIES, Listing, Lookup, Search
from jurat._source import Source
from jurat._text import Unreadable

TABLES = pathlib.Path(__file__).parents[2] / "receipts" / "lies"
ATTESTORS = "api/v1/federations/fed%3Apaper/attestors"
FEDERATION = {"id": "fed:paper", "status": "active"}
KEY = {"key": "ab" * 32, "standing": "in-use"}


@dataclasses.dataclass
class Telling:
    given: dict
    routes: dict
    expect: dict


def lies(table):
    """Returns the honest twin and the lie for each name, where this package has the check."""
    rows, pieces = json.loads((TABLES / f"{table}.json").read_bytes()).values()

    def text(number):
        match pieces[number]:
            case str(piece):
                return piece.encode()
            case list(parts):
                return b"".join(map(text, parts))
            case {"repeat": character, "times": times}:
                return character.encode() * times
            case piece:
                return base64.b64decode(piece["base64"])

    def telling(row):
        given = {name: text(number) for name, number in row["given"].items()}
        return Telling(given, {text(route).decode(): text(body) for route, body in row["routes"]}, row["expect"])

    own = (row for row in rows if "python" in (row["only"] or ["python"]))
    return {row["name"]: (telling(row["honest"]), telling(row["lie"])) for row in own}


def fits(found, expected):
    match expected:
        case {"says": wordings}:
            return any(wording in str(found) for wording in wordings)
        case {"any": values}:
            return found in values
        case dict():
            fields = found if isinstance(found, dict) else vars(found)
            return all(fits(fields.get(name), value) for name, value in expected.items())
    return found == expected


def anchor_of(given):
    if "witnesses" in given:
        return jurat.require_witnesses(given["anchor"], given["witnesses"])
    return jurat.read_anchor(given["anchor"])


def now_of(given):
    return datetime.datetime.fromtimestamp(int(given["now"]), datetime.timezone.utc)


def page_of_keys(**changes):
    return json.dumps({"federation": FEDERATION, "attestors": [KEY]} | changes).encode()


class Responses(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        path = self.path[1:]
        routes = self.server.routes
        body = routes.get(re.sub(r"&limit=\d+", "", path), routes.get(path.partition("?")[0]))
        self.send_response_only(404 if body is None else 200)
        self.end_headers()
        self.wfile.write(body or b"")

    def do_POST(self):
        self.rfile.read(int(self.headers["content-length"]))
        self.do_GET()


class Lies(unittest.TestCase):
    def setUp(self):
        self.server = http.server.HTTPServer(("127.0.0.1", 0), Responses)
        self.node = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=(0.05,)).start()
        self.addCleanup(self.server.server_close)
        self.addCleanup(self.server.shutdown)

    def check(self, table, verifier):
        for name, twins in lies(table).items():
            for twin, telling in zip(("honest", "lie"), twins, strict=True):
                with self.subTest(name, twin=twin):
                    self.server.routes = telling.routes
                    try:
                        found = verifier(telling.given)
                    except jurat.Failure as failure:
                        checked = not isinstance(failure, Unreadable)
                        found = {"valid": False, "checked": checked, "failed": failure.check, "reason": str(failure)}
                    # Only the command moves receipts aside that a node disowns.
                    expected = {field: value for field, value in telling.expect.items() if field != "disowned"}
                    shown = {field: found.get(field) for field in (*expected, "reason", "outcome_reason")}
                    self.assertTrue(fits(found, expected), shown)

    def ask(self, given, federations=None):
        return jurat.judge(
            given["file"],
            [jurat.Evidence(given["receipt"])] if "receipt" in given else [],
            anchor_of(given),
            node=self.node,
            now=now_of(given),
            attestors=[given["attestor"].decode()],
            federations=federations or ([given["federation"].decode()] if "federation" in given else None),
        )

    def search(self, telling, target=0):
        self.server.routes = telling.routes
        lookup = Lookup(Source(self.node), anchor_of(telling.given), target)
        return Search(lookup, hashlib.sha256(telling.given["file"]).hexdigest())

    def count_keys(self, routes, urls=None):
        self.server.routes = routes
        return len(jurat.fetch_federation("fed:paper", urls or self.node).keys)

    def test_histories(self):
        def read(given):
            if "known" in given:
                return {"epoch": jurat.update_anchor(given["known"], given["history"]).epoch}
            return {"epoch": jurat.read_anchor(given["history"]).epoch}

        self.check("histories", read)

    def test_receipts(self):
        def verify(given):
            verdict = jurat.verify(given["file"], given["receipt"], anchor_of(given))
            return vars(verdict) | {"valid": verdict.receipt_valid, "cosigners": verdict.cosigners}

        self.check("receipts", verify)

    def test_proofs(self):
        def verify(given):
            return vars(jurat.verify_proof(given["file"], given["proof"], anchor_of(given), now=now_of(given)))

        self.check("proofs", verify)

    def test_nodes(self):
        def judge(given):
            ruling = self.ask(given)
            return (vars(ruling.decisive) if ruling.decisive is not None else {}) | vars(ruling)

        self.check("nodes", judge)

    def test_writers(self):
        def attest(given):
            key = jurat.read_key(given["key"])
            try:
                jurat.attest(given["file"], key, self.node, given["anchor"], finding=given["finding"].decode())
            except jurat.Failure as failure:
                return {"accepted": False, "reason": str(failure)}
            return {"accepted": True}

        self.check("writers", attest)

    def test_the_records_of_a_false_subject_map_are_not_kept_for_the_true_one(self):
        honest, lie = lies("nodes")["an old quorum's false map of the true tree"]
        file, receipt, anchor = (honest.given[name] for name in ("file", "receipt", "anchor"))
        key = base64.b64decode(jurat.verify(file, receipt, anchor).attestor.split("+", 2)[2])[1:]

        lookup = Lookup(Source(self.node), jurat.read_anchor(anchor))
        revokers = []
        for telling in (lie, honest):
            self.server.routes = telling.routes
            revokers.append(Search(lookup, hashlib.sha256(file).hexdigest()).proven_standing(key).revoked_by)
        self.assertEqual(revokers, [None, "federation"])

    def test_a_withdrawal_that_does_not_count_gives_no_reason(self):
        for name in ("a forged reason", "a stranger's reason", "a reason of another type"):
            reasons = []
            for telling in lies("nodes")[f"{name} after a true withdrawal"]:
                self.server.routes = telling.routes
                reasons.append([each.reason for each in self.ask(telling.given).account.authors[0].withdrawals])
            self.assertEqual(reasons, [["a second reason", None], [None]], name)

    def test_a_nodes_word_does_not_undo_the_theft_in_a_pinned_list(self):
        honest, unproven = lies("nodes")["no record of the start"]
        self.server.routes = honest.routes
        stolen = self.ask(honest.given).decisive.attestor_key
        word = {"key": stolen.key, "standing": "in-use", "role": "attestor", "federation": vars(stolen.federation)}
        theft = {"revoked_by": stolen.revoked_by, "stolen_since": stolen.stolen_since}
        rival = vars(stolen.federation) | {"id": "fed:rival"}
        for denial in ({}, {"revoked_by": None}, {"stolen_since": None}, {"federation": None}, {"federation": rival}):
            said = word | theft | denial
            self.server.routes = unproven.routes | {f"api/v1/registry/keys/{stolen.key}": json.dumps(said).encode()}
            ruling = self.ask(unproven.given, [jurat.Federation("fed:paper", [stolen])])
            key = ruling.decisive.attestor_key
            found = (ruling.outcome, key.revoked_by, key.federation)
            self.assertEqual(found, ("stolen", "federation", stolen.federation))

    def test_no_list_is_complete_below_the_size_that_another_node_has_shown(self):
        honest, _ = lies("nodes")["a source without proofs of absence"]
        listings = [Listing(self.search(honest, target)) for target in (1, 2)]
        self.assertEqual([(len(list(each)), each.is_complete) for each in listings], [(1, True), (1, False)])

    def test_a_reader_stops_at_the_limit_of_a_list(self):
        honest, _ = lies("nodes")["a source without proofs of absence"]
        for earlier, read in ((MAX_LISTED_ENTRIES - 1, 1), (MAX_LISTED_ENTRIES, 0)):
            listing = Listing(self.search(honest))
            listing.indexes = [0] * earlier
            self.assertEqual((len(list(listing)), listing.is_cut_short), (read, not read))

    def test_a_search_ends_even_if_a_node_always_has_another_page(self):
        honest, _ = lies("nodes")["a source without proofs of absence"]
        search = self.search(honest)
        pages = iter({"attestations": [], "next": page} for page in range(2000))
        with mock.patch.object(search.source, "json", lambda _: next(pages)):
            self.assertEqual(list(search.listed(mock.Mock(text="a key"))), [])
        self.assertEqual(next(pages)["next"], 1001)

    def test_a_copy_without_look_up_files_is_scanned_for_1024_bundles(self):
        _, copy = lies("nodes")["a source without proofs of absence"]
        search = self.search(copy)
        search.checkpoint = dataclasses.replace(search.checkpoint, size=1024 * 256)
        self.assertEqual(max(search.scanned()), 1024 * 256 - 1)
        search.checkpoint = dataclasses.replace(search.checkpoint, size=1024 * 256 + 1)
        self.assertRaisesRegex(jurat.Failure, "too large to search", max, search.scanned())

    def test_a_policy_is_neither_updated_nor_taken_for_an_update(self):
        receipts = lies("receipts")
        history, policy = (
            receipts[f"2 cosignatures of 4, under a {kind}"][0].given["anchor"] for kind in ("history", "policy")
        )
        self.assertRaisesRegex(jurat.Failure, "only a council's history", jurat.update_anchor, policy, history)
        self.assertRaisesRegex(jurat.Failure, "not the history of the network", jurat.update_anchor, history, policy)

    def test_required_witnesses_outlast_an_update_and_are_not_replaced_by_others(self):
        given = lies("receipts")["one required witness too few"][1].given
        longer = lies("histories")["a change for another epoch"][0].given["history"]
        updated = jurat.update_anchor(anchor_of(given), longer)
        self.assertEqual((updated.epoch, jurat.verify(given["file"], given["receipt"], updated).failed), (1, "quorum"))
        self.assertRaisesRegex(jurat.Failure, "one history", jurat.require_witnesses, updated, given["witnesses"])

    def test_an_answer_is_read_up_to_the_size_of_the_largest_bundle(self):
        limit = 256 * (2 + 65535)
        self.server.routes = {"full": bytes(limit), "over": bytes(limit + 1)}
        self.assertEqual(len(Source(self.node).file("full")), limit)
        self.assertRaisesRegex(jurat.Failure, "answer has more than", Source(self.node).file, "over")

    def test_a_list_of_keys_is_refused_for_another_federation_an_ended_one_or_a_malformed_standing(self):
        self.assertEqual(self.count_keys({ATTESTORS: page_of_keys()}), 1)
        for page, reason in (
            (page_of_keys(federation=FEDERATION | {"id": "fed:rival"}), "not about this federation"),
            (page_of_keys(federation=FEDERATION | {"status": "dissolved"}), "has ended"),
            (page_of_keys(attestors=[KEY | {"standing": "fine"}]), "not a key's standing"),
            (page_of_keys(attestors=[KEY | {"key": "ab"}]), "not a key's standing"),
        ):
            self.assertRaisesRegex(jurat.Failure, reason, self.count_keys, {ATTESTORS: page})

    def test_a_list_of_keys_has_at_most_1000_pages(self):
        def count(pages):
            def answer(path):
                return json.loads(page_of_keys() if path.endswith(f"?skip={pages - 1}") else page_of_keys(next=1))

            with mock.patch.object(Source, "json", side_effect=answer):
                return self.count_keys({})

        self.assertEqual(count(1000), 1000)
        self.assertRaisesRegex(jurat.Failure, "more than 1000 pages", count, 1001)

    def test_a_list_of_keys_is_taken_from_several_nodes_only_if_one_shows_a_history(self):
        honest, _ = lies("nodes")["an earlier record as the last"]

        def showing(history):
            routes = honest.routes | {ATTESTORS: page_of_keys(), "api/v1/council": history}
            return self.count_keys(routes, [f"{self.node}/empty", self.node])

        self.assertEqual(showing(honest.given["anchor"]), 1)
        self.assertRaisesRegex(jurat.Failure, "no node shows its council's history", showing, b"{}")

    def test_the_tables_are_what_their_generator_writes(self):
        subprocess.run([sys.executable, TABLES / "make.py", "--check"], check=True)
