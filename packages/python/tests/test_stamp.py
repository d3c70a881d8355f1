"""A stranger pays for the second half of the allowance."""

import os
import unittest

import jurat
from real_log import Log


@unittest.skipUnless(os.environ.keys() & {"JURAT_BIN", "JURAT_NO_SKIPPING"}, "JURAT_BIN names no program")
class Stamp(unittest.TestCase):
    def test_a_stranger_pays_a_fair_price_and_no_other(self):
        log = Log(self.addCleanup, "--writers limited --allowance strangers=1KiB")
        log.start()
        key = jurat.generate_key("ana")

        self.assertTrue(jurat.attest(b"free", key, log.url, log.anchor))
        with self.assertRaisesRegex(jurat.Failure, "402"):
            jurat.attest(b"paid", key, log.proxy("attestations", lambda _: b'{"price":64}'), log.anchor)
        self.assertTrue(jurat.attest(b"paid", key, log.url, log.anchor))
        with self.assertRaisesRegex(jurat.Failure, "429"):
            jurat.attest(b"one too many", key, log.url, log.anchor)
