"""The same verdicts as `jurat verify`, on altered receipts and policies."""

import json
import os
import pathlib
import unittest

import jurat
from real_log import project

RECEIPTS = pathlib.Path(__file__).parents[2] / "receipts"


def read(path):
    return json.loads(pathlib.Path(path).read_text(encoding="utf-8"))


class Altered(unittest.TestCase):
    """What a case has is in `sources.json`; each character of a replacement is a byte."""

    sources = read(RECEIPTS / "sources.json")

    def content(self, kind, plural, case):
        data = self.sources[plural][case[kind]].encode()
        for at, length, replacement in case["edits"].get(kind, []):
            data = data[:at] + replacement.encode("latin-1") + data[at + length :]
        return data

    def judge(self, case):
        if "texts" not in case:
            kinds = (("file", "files"), ("receipt", "receipts"), ("policy", "policies"))
            return jurat.verify(*(self.content(kind, plural, case) for kind, plural in kinds), name=case.get("name"))
        texts = {kind: text.encode("latin-1") for kind, text in case["texts"].items()}
        if "proof" in texts:
            return jurat.verify_proof(texts["file"], texts["proof"], texts["council"])
        if "council" in texts:
            texts["policy"] = texts.pop("council")
        attestors = [case["attestor"]] if "attestor" in case else None
        return jurat.verify(**texts, name=case["name"], type=case.get("type"), attestors=attestors)

    def test_verdicts(self):
        differences = []
        # The sample counts beside fresh verdicts too, so that a change of the rules can't leave it stale unnoticed.
        fresh = read(os.environ["JURAT_CASES"]) if "JURAT_CASES" in os.environ else []
        for case in read(RECEIPTS / "cases.json") + fresh:
            verdict = self.judge(case)
            found = project(verdict, case["verdict"])
            if found != case["verdict"]:
                differences.append({**case, "found": found, "reason": verdict.reason})
        self.assertEqual(differences[:5], [], f"{len(differences)} verdicts differ")


if __name__ == "__main__":
    unittest.main()
