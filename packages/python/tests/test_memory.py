"""A client never goes to a log that doesn't extend the one that it has seen, or that its receipts prove."""

import functools
import hashlib
import json
import os
import pathlib
import re
import shutil
import time
import types
import unittest

import jurat
from jurat._memory import compare_with_memory
from jurat._tiles import is_prefix
from real_log import EVIDENCE, Log

COUNCIL = json.loads((pathlib.Path(__file__).parents[2] / "receipts" / "changed-council.json").read_bytes())
STALE = "the log is stale.*accept_loss"
KEY = jurat.generate_key("desk.example")


def size_in(memory):
    checkpoint = json.loads(str(memory))["checkpoint"]
    return checkpoint and int(checkpoint.split("\n")[1])


def as_empty(body):
    return 404 if body.startswith(b"{") else re.sub(rb"\n\d+\n", b"\n0\n", body, count=1)


def halves(leaves):
    middle = 1 << (len(leaves) - 1).bit_length() - 1
    return leaves[:middle], leaves[middle:]


def root_of(leaves):
    return leaves[0] if len(leaves) == 1 else hashlib.sha256(b"\1" + b"".join(map(root_of, halves(leaves)))).digest()


def consistency_proof(old, leaves, *, is_whole=True):
    """RFC 9162, section 2.1.4.1."""
    if old == len(leaves):
        return [] if is_whole else [root_of(leaves)]
    left, right = halves(leaves)
    if old <= len(left):
        return [*consistency_proof(old, left, is_whole=is_whole), root_of(right)]
    return [*consistency_proof(old - len(left), right, is_whole=False), root_of(left)]


class Growth(unittest.TestCase):
    def test_a_consistency_proof_holds_only_for_its_two_roots(self):
        leaves = [bytes([number]) * 32 for number in range(20)]
        for size in range(2, 21):
            for old in range(1, size):
                proof = consistency_proof(old, leaves[:size])
                old_root, root = root_of(leaves[:old]), root_of(leaves[:size])
                self.assertTrue(is_prefix(old, old_root, size, root, proof))
                self.assertFalse(is_prefix(old, leaves[19], size, root, proof))
                self.assertFalse(is_prefix(old, old_root, size, leaves[19], proof))


class Epochs(unittest.TestCase):
    def test_only_the_present_councils_checkpoints_are_kept(self):
        memory = jurat.Memory()
        early = jurat.with_memory(json.dumps({**COUNCIL["history"], "epochs": []}).encode(), memory)
        whole = jurat.update_anchor(early, json.dumps(COUNCIL["history"]).encode())
        receipts = [(file.encode(), receipt.encode()) for file, receipt in COUNCIL["receipts"].items()]
        sizes = []
        for file, receipt in receipts:
            alone = jurat.Memory()
            size = jurat.verify(file, receipt, jurat.with_memory(whole, alone)).log_size
            self.assertEqual(size_in(alone), size if size >= whole._history.epochs[-1].size else None)
            sizes.append(jurat.verify(file, receipt, whole).log_size)
        # A shorter history can't judge the checkpoint, and so leaves it alone.
        for file, receipt in receipts:
            jurat.verify(file, receipt, early)
        self.assertEqual(size_in(memory), max(sizes))

    def test_a_fork_is_noticed_even_if_its_node_hides_a_change_of_the_council(self):
        notes = [receipt.split("\n\n", 1)[1] for receipt in COUNCIL["receipts"].values()]
        notes.sort(key=lambda note: int(note.split("\n")[1]))
        memory = jurat.Memory(json.dumps({"checkpoint": notes[0]}))
        early = jurat.with_memory(json.dumps({**COUNCIL["history"], "epochs": []}).encode(), memory)

        def compare(*, extends):
            tiles = types.SimpleNamespace(begins_with=lambda _: extends)
            return compare_with_memory(early, notes[-1], None, tiles, has_proof=False)

        self.assertIn("it has forked", compare(extends=False))
        self.assertIsNone(compare(extends=True))
        self.assertEqual(json.loads(str(memory))["checkpoint"], notes[0])


@unittest.skipUnless({"JURAT_BIN", "JURAT_NO_SKIPPING"} & os.environ.keys(), "JURAT_BIN names no program")
class Rollbacks(unittest.TestCase):
    def setUp(self):
        self.log = Log(self.addCleanup)
        self.log.start()

    def fill(self, count):
        self.log.write("desk.key", KEY.export())
        digests = " ".join(f"sha256:{number:a>64}" for number in range(count))
        self.log.run(f"attest {digests} --key desk.key --node {self.log.url}")

    def read(self, file, receipt, memory, node=None):
        anchor = jurat.with_memory(self.log.anchor, memory)
        return jurat.verify(file, receipt, anchor, node=node or self.log.url, attestors=[KEY.vkey])

    def test_a_log_that_has_lost_a_withdrawal_stays_stale_however_it_grows(self):
        log = self.log

        def sign(file):
            return jurat.attest(file, KEY, log.url, log.anchor).receipt

        receipt, early = sign(b"app"), sign(b"early")
        jurat.withdraw(early, "draft", KEY, log.url, log.anchor)
        log.stop()
        shutil.copytree(log.folder / "log", log.folder / "snapshot", ignore=shutil.ignore_patterns("socket"))
        log.start()
        author, reader = jurat.Memory(), jurat.Memory()
        jurat.withdraw(receipt, "back door", KEY, log.url, jurat.with_memory(log.anchor, author))
        self.assertEqual(self.read(b"app", receipt, reader).outcome, "withdrawn")
        lost = sign(b"lost")
        evidence = str(reader)
        log.stop()
        log.start("snapshot")

        # The fork has the same size at first. More of its receipts than fit don't push the withdrawal's out.
        for number in range(17):
            file = f"late {number}".encode()
            jurat.verify(file, sign(file), jurat.with_memory(log.anchor, author))
            if number < 2:
                verdict = self.read(b"app", receipt, reader)
                self.assertEqual(verdict.outcome, "unchecked")
                self.assertRegex(verdict.reason, "the log is stale: it has forked.*accept_loss")
        self.assertEqual(self.read(b"app", receipt, jurat.Memory(str(author))).outcome, "unchecked")
        self.assertEqual(self.read(b"early", early, reader).outcome, "withdrawn")
        self.assertEqual(self.read(b"lost", lost, jurat.Memory()).outcome, "invalid")
        anchor = jurat.with_memory(log.anchor, reader)
        self.assertRegex(jurat.find(b"unknown", log.url, anchor).reason, STALE)
        with self.assertRaisesRegex(jurat.Failure, STALE):
            jurat.attest(b"new", KEY, log.url, anchor)
        self.assertEqual(str(reader), evidence)

        reader.accept_loss()
        self.assertEqual(self.read(b"app", receipt, reader).outcome, "trusted")

    def test_a_log_that_has_pruned_the_remembered_size_proves_its_growth_otherwise(self):
        log = self.log
        memory = jurat.Memory()
        for file in b"a", b"b", b"c":
            jurat.attest(file, KEY, log.url, jurat.with_memory(log.anchor, memory))
        self.fill(256)
        receipt = jurat.attest(b"late", KEY, log.url, log.anchor).receipt
        log.stop()
        log.start("log", "--http-minimum-index", "256")

        for lie in (lambda _: 404), (lambda _: b'{"proof":[]}'):
            self.assertEqual(self.read(b"late", receipt, memory, log.proxy(["consistency"], lie)).outcome, "unchecked")
        self.assertEqual(self.read(b"late", receipt, memory).outcome, "trusted")
        self.assertNotIn("earlier", json.loads(str(memory)))

    def test_only_a_running_node_brings_back_a_checkpoint_from_before_an_accepted_loss(self):
        log = self.log
        receipt = jurat.attest(b"app", KEY, log.url, log.anchor).receipt
        memory = jurat.Memory()
        memory.accept_loss()
        self.read(b"app", receipt, memory, log.proxy(["/subjects/", "/attestations", "/registry"], lambda _: 404))
        self.assertIsNone(size_in(memory))
        self.read(b"app", receipt, memory)
        self.assertIsNotNone(size_in(memory))

    def test_a_rollback_revives_nothing_until_the_loss_is_accepted(self):
        log = self.log
        receipt = jurat.attest(b"app", KEY, log.url, log.anchor).receipt
        log.stop()
        shutil.copytree(log.folder / "log", log.folder / "snapshot", ignore=shutil.ignore_patterns("socket"))
        log.start()
        jurat.withdraw(receipt, "back door", KEY, log.url, log.anchor)
        lost = log.write("lost", b"lost")
        jurat.save_receipt(lost, jurat.attest(lost, KEY, log.url, log.anchor))

        def read(memory):
            anchor = jurat.with_memory(log.anchor, memory)
            return jurat.verify(b"app", receipt, anchor, node=log.url, attestors=[KEY.vkey])

        first = jurat.Memory()
        self.assertEqual(read(first).outcome, "withdrawn")
        log.stop()
        log.start("snapshot")
        # A node that was killed before it saved its first checkpoint is ready a moment before it serves one.
        while log.ask("/checkpoint")[0] != 200:
            time.sleep(0.05)

        memory = jurat.Memory(str(first))
        verdict = read(memory)
        self.assertEqual(verdict.outcome, "unchecked")
        self.assertRegex(repr(verdict), STALE)
        self.assertEqual(str(memory), str(first))
        with self.assertRaisesRegex(jurat.Failure, STALE):
            jurat.attest(lost, KEY, log.url, log.anchor, caption="again")

        memory.accept_loss()
        self.assertEqual(read(memory).outcome, "trusted")
        anchor = jurat.with_memory(log.anchor, jurat.Memory(str(memory)))
        self.assertEqual(jurat.attest(lost, KEY, log.url, anchor, caption="again").status, "stands")

    def test_a_node_that_poses_as_an_empty_log_gets_no_withdrawn_file_signed(self):
        log = self.log
        file = log.write("a", b"staged")
        attested = jurat.attest(file, KEY, log.url, log.anchor)
        jurat.save_receipt(file, attested)
        anchor = jurat.with_memory(log.anchor, jurat.Memory())
        jurat.withdraw(attested.receipt, "staged", KEY, log.url, anchor)

        empty = log.proxy(["checkpoint", hashlib.sha256(b"staged").hexdigest()], as_empty)
        for content, trusted in (file, log.anchor), (b"staged", anchor):
            with self.assertRaisesRegex(jurat.Failure, STALE):
                jurat.attest(content, KEY, empty, trusted, routine=True, caption="new")

    def test_a_log_that_has_changed_its_council_is_never_empty(self):
        log = self.log
        receipt = jurat.attest(b"staged", KEY, log.url, log.anchor).receipt
        jurat.withdraw(receipt, "staged", KEY, log.url, log.anchor)
        history = log.change_key()

        empty = log.proxy(["checkpoint", hashlib.sha256(b"staged").hexdigest()], as_empty)
        with self.assertRaisesRegex(jurat.Failure, "before a change"):
            jurat.attest(b"staged", KEY, empty, history, caption="new")

    def test_a_node_without_lookups_gets_no_file_revived_through_a_manifest(self):
        log = self.log
        closed = log.proxy(("/proof", "subject=", "/tile"), lambda _: 403)
        for name, was_private, is_private in ("a", False, True), ("b", True, True), ("c", True, False):
            file = log.write(name, name.encode())
            attested = jurat.attest(file, KEY, log.url, log.anchor, private=was_private)
            jurat.save_receipt(file, attested)
            jurat.withdraw(attested.receipt, "staged", KEY, log.url, log.anchor)
            with self.assertRaisesRegex(jurat.Failure, "what became of.*vouch_again"):
                jurat.attest(file, KEY, closed, log.anchor, private=is_private, public=not is_private)

    def test_a_pruned_log_gets_no_file_revived_through_a_manifest_and_takes_one_whose_manifest_stands(self):
        log = self.log
        kept, withdrawn = (log.write(name, name.encode()) for name in ("kept", "withdrawn"))
        for file in kept, withdrawn:
            attested = jurat.attest(file, KEY, log.url, log.anchor, private=True)
            jurat.save_receipt(file, attested)
        jurat.withdraw(attested.receipt, "staged", KEY, log.url, log.anchor)
        self.fill(256)
        log.stop()
        log.start("log", "--http-minimum-index", "256")

        for options in {"private": True}, {"public": True}:
            with self.assertRaisesRegex(jurat.Failure, "may be withdrawn.*vouch_again"):
                jurat.attest(withdrawn, KEY, log.url, log.anchor, **options)
            jurat.attest(kept, KEY, log.url, log.anchor, **options)

    def test_a_node_that_lags_gets_time_to_catch_up(self):
        log = self.log
        anchor = jurat.with_memory(log.anchor, jurat.Memory())
        jurat.attest(b"first", KEY, log.url, anchor)
        route = f"/api/v1/subjects/{hashlib.sha256(b'first').hexdigest()}/proof"
        old = {route: log.ask(route), EVIDENCE: log.ask(f"{EVIDENCE}?subjects={hashlib.sha256(b'first').hexdigest()}")}
        jurat.attest(b"late", KEY, log.url, anchor)

        def lagging(path, content, *, has_route):
            asked = path.partition("?")[0]
            if asked == EVIDENCE and not has_route:
                return 404, b""
            return old.pop(asked, None) or log.ask(path, content)

        for has_route, left in (True, [route]), (False, []):
            node = log.relay(functools.partial(lagging, has_route=has_route))
            self.assertEqual(jurat.attest(b"first", KEY, node, anchor, caption=f"{has_route}").status, "stands")
            self.assertEqual(list(old), left)
