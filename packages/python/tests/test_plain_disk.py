"""Saving a receipt on a file system without modes or hard links, such as exFAT."""

import os
import pathlib
import pickle
import subprocess
import sys
import unittest

import jurat
from real_log import Log

PLAIN_DISK = pathlib.Path(__file__).resolve().parents[3] / "tests/preload/plain_disk.rs"
SAVE = "import jurat, pickle, sys; jurat.save_receipt(sys.argv[1], pickle.load(sys.stdin.buffer))"


@unittest.skipUnless(os.environ.keys() & {"JURAT_BIN", "JURAT_NO_SKIPPING"}, "JURAT_BIN names no program")
@unittest.skipUnless(sys.platform == "linux", "the library is for Linux")
class PlainDisk(unittest.TestCase):
    def test_it_costs_no_receipt(self) -> None:
        log = Log(self.addCleanup)
        log.start()
        attested = jurat.attest(b"a photo", jurat.generate_key("paper.example/desk"), log.url, log.anchor)

        library = log.folder / "plain_disk.so"
        flags = ["--edition=2024", "--crate-type=cdylib", "-Cpanic=abort", "-Copt-level=2"]
        subprocess.run(["rustc", *flags, "-o", library, PLAIN_DISK], check=True)
        save = [sys.executable, "-c", SAVE, str(log.folder / "photo")]
        subprocess.run(save, input=pickle.dumps(attested), env={**os.environ, "LD_PRELOAD": str(library)}, check=True)

        self.assertEqual((log.folder / "photo.jurat").read_bytes(), attested.receipt)
        self.assertEqual(list(log.folder.glob(".jurat-*")), [])
