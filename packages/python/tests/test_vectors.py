"""Test data of other projects (tests/vectors/merkle), with the verdicts that the Rust crates have to give, too."""

import base64
import json
import pathlib
import re
import unittest

from cryptography.hazmat.primitives.asymmetric.mldsa import MLDSA44PrivateKey
from jurat._checkpoint import Checkpoint, parse_checkpoint
from jurat._note import Note, parse_note, signers
from jurat._receipt import Receipt, read_receipt
from jurat._text import Failure, from_base64, from_utf8, parse_hash, sha256
from jurat._vkey import ML_DSA_COSIGNER, parse_vkey

VECTORS = pathlib.Path(__file__).parents[3] / "tests" / "vectors" / "merkle"


def read(name):
    return json.loads((VECTORS / name).read_text(encoding="utf-8"))


def signed_by(note, vkeys):
    keys = [parse_vkey(vkey) for vkey in vkeys]
    return [key.name for key in signers(parse_note(note), keys, lambda key: Failure("test", key.text))]


class Vectors(unittest.TestCase):
    """One test for each project that the data is from."""

    def test_inclusion_proofs(self):
        files = sorted((VECTORS / "inclusion").rglob("*.json"))
        accepted = 0
        for path in files:
            case = json.loads(path.read_text(encoding="utf-8"))
            leaf, root, *hashes = (parse_hash(text) for text in (case["leafHash"], case["root"], *(case["proof"] or [])))
            holds = None not in (leaf, root, *hashes) and Receipt(
                b"", case["leafIdx"], hashes, Note("", [], "")
            ).includes(leaf, Checkpoint("", case["treeSize"], root, None))
            self.assertEqual(holds, not case["wantErr"], path)
            accepted += holds
        self.assertEqual((len(files), accepted), (98, 6))

    def test_signed_notes(self):
        vectors = read("signed_note.json")
        for case in vectors["valid"] + vectors["dedup"]:
            self.assertEqual(signed_by(case["note"], case["vkeys"]), case["verified"])
        for case in vectors["invalid_signature"]:
            self.assertRaises(Failure, signed_by, case["note"], case["vkeys"])
        for data in vectors["malformed_b64"]:
            text = from_utf8(from_base64(data))
            if text is not None:
                self.assertRaises(Failure, parse_note, text)
        for vkey in vectors["bad_vkeys"]:
            self.assertIsNone(parse_vkey(vkey))

    def test_checkpoints(self):
        """Their roots are of any length, ours are of 32 bytes."""
        cases = read("checkpoint_parse.json")["cases"]
        for case in cases:
            text = case["input"]
            self.assertRaises(Failure, parse_checkpoint, text)
            strict = re.sub(
                r"^(YmFuYW5hcw==|dGhlIHZp\S*)", "47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=", text, flags=re.M
            )
            if case["wantErr"] or text.endswith("\n\n"):
                self.assertRaises(Failure, parse_checkpoint, strict)
            else:
                parse_checkpoint(strict)
        self.assertEqual(len(cases), 12)

    def test_signatures_of_logs_and_witnesses(self):
        vectors = read("cosignature.json")
        for case in vectors["cosignature_v1"] + vectors["log_signature"]:
            note, vkey = case["checkpoint"], case["vkey"]
            self.assertEqual(signed_by(note, [vkey]), [vkey.split("+")[0]])
            self.assertRaises(Failure, signed_by, note.replace("\n3", "\n4", 1), [vkey])
        for case in vectors["vkeys"]:
            is_good = not case["wantErr"] and case["key_id_matches_spec_formula"]
            self.assertEqual(parse_vkey(case["vkey"]) is not None, is_good, case["name"])

    def test_ml_dsa_cosignature(self):
        vector = read("ml_dsa_cosignature.json")
        key = MLDSA44PrivateKey.from_seed_bytes(bytes.fromhex(vector["seed_hex"])).public_key()
        typed = base64.b64encode(bytes([ML_DSA_COSIGNER]) + key.public_bytes_raw()).decode()
        vkey, note = f"{vector['name']}+{vector['key_id']}+{typed}", vector["checkpoint"]
        self.assertEqual(signed_by(note, [vkey]), [vector["name"]])
        self.assertRaises(Failure, signed_by, note.replace("\n1\n", "\n2\n"), [vkey])

    def test_proofs(self):
        """With a note in the place of theirs, which is none."""
        vectors, note = read("tlog_proof.json"), read("signed_note.json")["signing"]["signed_note"]
        with_note = lambda proof: (proof[: proof.index("\n\n") + 2] + note).encode()
        for case in vectors["marshal"]:
            receipt = read_receipt(with_note(case["want"]))
            hashes = [sha256(text.encode()) for text in case["hashes_sha256_of"]]
            expected = (case["index"], case.get("extra", "").encode(), hashes)
            self.assertEqual((receipt.index, receipt.extra, receipt.hashes), expected)
        for proof in vectors["reject"]:
            self.assertRaises(Failure, read_receipt, with_note(proof))


if __name__ == "__main__":
    unittest.main()
