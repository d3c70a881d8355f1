"""One anchor through the changes of a real council, hostile inputs, and secrets in the wrong place."""

import base64
import dataclasses
import datetime
import json
import pathlib
import traceback
import unittest

import jurat
from jurat._anchor import rule_for
from jurat._checkpoint import parse_checkpoint
from jurat._identity import Standing
from jurat._json import TOKEN
from jurat._manifest import is_excluded
from jurat._receipt import read_receipt
from jurat._verdict import with_standing

COUNCIL = json.loads((pathlib.Path(__file__).parents[2] / "receipts" / "changed-council.json").read_bytes())
RENEWED = json.loads((pathlib.Path(__file__).parents[2] / "receipts" / "new-keys.json").read_bytes())
SOLO = json.loads((pathlib.Path(__file__).parents[2] / "receipts" / "solo-proof.json").read_bytes())


def until(epoch):
    return json.dumps({**COUNCIL["history"], "epochs": COUNCIL["history"]["epochs"][:epoch]}).encode()


def check(epoch, anchor, **options):
    file = f"epoch {epoch}\n"
    return jurat.verify(file.encode(), COUNCIL["receipts"][file].encode(), anchor, **options)


class Anchors(unittest.TestCase):
    def test_an_old_anchor_cannot_check_a_late_receipt_until_it_is_updated(self):
        old = jurat.read_anchor(until(0), network=COUNCIL["history"]["network"])
        verdict = check(3, old)
        self.assertEqual((bool(verdict), verdict.checked, verdict.failed), (False, False, "epoch"))

        updated = jurat.update_anchor(old, until(3))
        self.assertEqual([check(epoch, updated).epoch for epoch in range(4)], [0, 1, 2, 3])
        self.assertIs(jurat.update_anchor(updated, until(1)), updated)

    def test_a_proof_of_absence_is_stale_after_an_hour_and_one_of_an_entry_never_is(self):
        def after(file, minutes):
            given = (file.encode(), COUNCIL["proofs"][file].encode(), until(3))
            as_of = datetime.datetime.fromisoformat(jurat.verify_proof(*given).as_of.replace("Z", "+00:00"))
            return jurat.verify_proof(*given, now=as_of + datetime.timedelta(minutes=minutes)).stale

        self.assertEqual([after("epoch 4\n", 60), after("epoch 4\n", 61), after("epoch 3\n", 61)], [False, True, False])

    def test_a_proof_of_absence_from_before_a_solo_log_grew_has_no_date_and_is_stale(self):
        verdict = jurat.verify_proof(
            SOLO["file"].encode(), SOLO["proof"].encode(), json.dumps(SOLO["history"]).encode()
        )
        self.assertEqual((verdict.valid, verdict.absent, verdict.as_of, verdict.stale), (True, True, None, True))

    def test_a_conflicting_history_and_another_network_are_refused(self):
        with self.assertRaisesRegex(jurat.Failure, "conflict from epoch 1"):
            jurat.update_anchor(until(3), json.dumps(COUNCIL["conflicting"]).encode())
        self.assertEqual(check(0, until(3), network="0" * 64).failed, "policy")

    def test_the_first_anchor_follows_kept_names_and_rejoins_and_no_altered_step(self):
        def with_epochs(sample, epochs):
            return json.dumps({**sample["history"], "epochs": epochs}).encode()

        for sample in RENEWED.values():
            epochs = sample["history"]["epochs"]
            anchor = jurat.update_anchor(with_epochs(sample, []), with_epochs(sample, epochs))
            verdict = jurat.verify(sample["file"].encode(), sample["receipt"].encode(), anchor)
            self.assertEqual((verdict.receipt_valid, verdict.epoch), (True, len(epochs)))

            step = base64.b64decode(epochs[0]["step"])
            for at in range(0, len(step), 29):
                altered = base64.b64encode(step[:at] + bytes([step[at] ^ 1]) + step[at + 1 :]).decode()
                with self.assertRaises(jurat.Failure):
                    jurat.read_anchor(with_epochs(sample, [{**epochs[0], "step": altered}]))

    def test_a_receipt_from_before_a_solo_log_grew_names_its_one_operator(self):
        sample = RENEWED["a solo log's growth"]
        anchor = json.dumps(sample["history"]).encode()
        before, after = (
            jurat.verify(one["file"].encode(), one["receipt"].encode(), anchor) for one in (sample["early"], sample)
        )
        self.assertEqual((before.receipt_valid, before.sole_operator, before.council_since), (True, "lab", None))
        self.assertEqual((after.receipt_valid, after.sole_operator), (True, None))

        notes = (read_receipt(one["receipt"].encode()).note for one in (sample["early"], sample))
        times = [rule_for(jurat.read_anchor(anchor), parse_checkpoint(note.text))(note).as_of for note in notes]
        self.assertEqual([time is not None for time in times], [False, True])

    def test_an_empty_list_of_pins_accepts_nobody(self):
        self.assertEqual(check(0, until(0), attestors=[]).failed, "attestor")

    def test_verdicts_can_be_kept_in_sets(self):
        self.assertEqual(len({check(0, until(0)), check(0, until(1)), check(1, until(1))}), 2)


class Hostile(unittest.TestCase):
    def test_repetitive_inputs_near_the_size_limits_are_refused(self):
        """With quadratic time, these would run for many minutes."""
        for unit in (b" ", b"\n", b"\r", b"\xef\xbb\xbf", b"[", b'{"a":', b'\\"', b"a "):
            text = unit * (500_000 // len(unit)) + b"x\n"
            self.assertEqual(jurat.verify(b"", text * 2, until(0)).failed, "receipt")
            self.assertEqual(jurat.verify_proof(b"", text * 2, until(0)).failed, "receipt")
            self.assertEqual(check(0, text).failed, "policy")
        self.assertEqual(len(TOKEN.findall('"' + '\\"' * 500_000)), 1)
        self.assertFalse(is_excluded("a" * 255, ["*a" * 100 + "b"]))

    def test_a_manifest_above_256_mib_is_refused_before_its_receipt_is_read(self):
        verdicts = [jurat.verify(b"", b"no receipt", until(0), manifest=bytes(size)) for size in (2**28, 2**28 + 1)]
        self.assertEqual([verdict.failed for verdict in verdicts], ["receipt", "manifest"])

    def test_no_verdict_or_error_quotes_a_secret(self):
        key = jurat.generate_key("desk")
        line = key.export()
        for action in (
            lambda: (key, vars(key)),
            lambda: jurat.verify(b"", line, until(0)),
            lambda: [check(0, start + line) for start in (b"", b"quorum ", b"{")],
            lambda: check(0, until(0), attestors=[line.decode()]),
            lambda: jurat.read_key(line.replace(b"desk", b"other")),
            lambda: jurat.read_key(line.decode()),
            lambda: jurat.find(b"", line.decode(), until(0)),
        ):
            try:
                shown = repr(action())
            except (ValueError, OSError):
                shown = traceback.format_exc()
            self.assertNotIn(line.decode()[-30:-20], shown)


class Theft(unittest.TestCase):
    def test_the_batch_time_does_not_show_that_a_statement_is_older(self):
        blank = {field.name: None for field in dataclasses.fields(Standing)}
        standing = Standing(**{**blank, "stolen_since": "2999-01-01T00:00:00Z"})
        dated = check(0, until(0))
        verdicts = [with_standing(of, standing) for of in (dated, dataclasses.replace(dated, no_later_than=None))]
        self.assertEqual([verdict.attestor_key.signed_after_theft for verdict in verdicts], [False, True])
