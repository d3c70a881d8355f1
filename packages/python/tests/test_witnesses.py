"""Outside witnesses on top of a history."""

import json
import os
import pathlib
import re
import time
import unittest

import jurat
from real_log import Log

SAMPLES = pathlib.Path(__file__).parents[2] / "receipts"
COUNCIL = json.loads((SAMPLES / "changed-council.json").read_bytes())
WITNESSED = json.loads((SAMPLES / "witnessed.json").read_bytes())


class Witnesses(unittest.TestCase):
    def test_a_policy_adds_its_witnesses_in_every_epoch_or_is_refused(self):
        history = jurat.read_anchor(json.dumps(COUNCIL["history"]).encode())
        first = json.dumps({**COUNCIL["history"], "epochs": []}).encode()
        for sample in WITNESSED["policies"]:
            with self.subTest(sample["name"]):
                policy = re.sub(r"\{\w+\}", lambda part: WITNESSED["parts"][part[0]], sample["text"]).encode()
                if sample["expected"] == "is refused":
                    self.assertRaisesRegex(jurat.Failure, "doesn't fit", jurat.require_witnesses, first, policy)
                    continue

                anchor = jurat.update_anchor(jurat.require_witnesses(first, policy), history)
                for file, line in WITNESSED["lines"].items():
                    receipt = COUNCIL["receipts"][file].encode()
                    plain = jurat.verify(file.encode(), receipt, history)
                    without = jurat.verify(file.encode(), receipt, anchor)
                    cosigned = jurat.verify(file.encode(), receipt + line.encode(), anchor)
                    self.assertEqual(without.failed, None if sample["expected"] == "adds nothing" else "quorum")
                    self.assertEqual(cosigned.receipt_valid, sample["expected"] != "is never met")
                    if cosigned.receipt_valid:
                        self.assertEqual(cosigned.no_later_than, plain.no_later_than)
                    self.assertEqual(plain.dated_by, jurat.DatedBy())
                    if sample["expected"] == "needs the witness":
                        self.assertEqual(cosigned.dated_by.witnesses, (jurat.WitnessDate(**WITNESSED["date"]),))
                        both = jurat.judge(
                            file.encode(), map(jurat.Evidence, (receipt, receipt + line.encode())), anchor
                        )
                        self.assertEqual((without.outcome, both.outcome), ("unchecked", cosigned.outcome))

    @unittest.skipUnless("JURAT_BIN" in os.environ or "JURAT_NO_SKIPPING" in os.environ, "JURAT_BIN names no program")
    def test_a_witnessed_log_of_one_member_proves_times_and_absence(self):
        log = Log(self.addCleanup)
        partner = Log(self.addCleanup)
        partner.url = partner.run("init ben --name ben --origin log.example/ben --writers open")["http"]
        partner.start("ben")

        own = (log.folder / "log/policy").read_text()
        partner.run("witness trust ben " + re.search(r"^log (\S+)", own, re.MULTILINE)[1])
        witness = f"witness outside {partner.run('witness keys ben')['vkey']} {partner.url}"
        policy = own.replace("quorum council", f"{witness}\ngroup both all council outside\nquorum both").encode()
        log.write("log/both.policy", policy)
        settings = (log.folder / "log/node.toml").read_bytes()
        log.write("log/node.toml", settings.replace(b"[http]\n", b'[http]\ncheckpoint_policy = "both.policy"\n'))
        log.start()

        anchor = jurat.require_witnesses(log.anchor, policy)
        attested = jurat.attest(b"deed", jurat.generate_key("desk.example"), log.url, anchor)
        self.assertEqual(attested.status, "stands")
        self.assertEqual(jurat.verify(b"deed", attested.receipt, anchor).failed, "quorum")
        while b"log.example/ben" not in log.ask("/checkpoint")[1]:
            time.sleep(0.05)

        found = jurat.find(b"deed", log.url, anchor)
        self.assertEqual(found.attestations[0].verdict.no_later_than, attested.verdict.no_later_than)
        dated_by = found.attestations[0].verdict.dated_by
        self.assertEqual(dated_by.operator, attested.verdict.cosigners[0])
        self.assertEqual([witness.name for witness in dated_by.witnesses], ["log.example/ben/ben"])
        self.assertEqual(found.dated_by, dated_by)
        proof = jurat.find(b"draft", log.url, anchor).proof
        self.assertTrue(jurat.verify_proof(b"draft", proof, anchor).absent)
        self.assertEqual(jurat.verify_proof(b"draft", proof, policy).failed, "policy")

        # The proofs in bulk come without the witness's line, and have to be joined with the checkpoint that has it.
        key, logged, names = jurat.generate_key("shop.example"), [], set()
        jurat.attest_many((jurat.AuditEvent(id, "login") for id in range(40)), key, log.url, anchor, logged.append)
        while int(log.ask("/checkpoint")[1].split(b"\n")[1]) < attested.verdict.log_size + 40:
            time.sleep(0.05)
        count = jurat.trusted_many(
            ((each.record, []) for each in logged),
            anchor,
            attestors=[key.vkey],
            node=log.url,
            each=lambda _, statement: names.add(statement.dated_by.witnesses[0].name),
        )
        self.assertEqual((count, names), (40, {"log.example/ben/ben"}))
