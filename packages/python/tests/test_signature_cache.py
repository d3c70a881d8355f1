"""Each distinct signature is verified once."""

import unittest
from unittest import mock

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from jurat import _ed25519
from jurat._signature_cache import MAX_RESULTS, cached


class Cache(unittest.TestCase):
    def test_a_signature_is_verified_once(self):
        secret = Ed25519PrivateKey.generate()
        key = secret.public_key().public_bytes_raw()
        with mock.patch.object(_ed25519, "Ed25519PublicKey", wraps=_ed25519.Ed25519PublicKey) as library:
            results = [_ed25519.holds(secret.sign(b"a"), message, key) for message in (b"a", b"b", b"a", b"b")]
        self.assertEqual(results, [True, False, True, False])
        self.assertEqual(library.from_public_bytes.call_count, 2)

    def test_a_result_holds_only_for_the_same_parts_and_not_for_ever(self):
        results = iter([True])
        check = cached(lambda *_: next(results, False))
        self.assertTrue(check(b"ab", b"c", b"d") and check(b"ab", b"c", b"d"))
        for parts in (b"xb c d", b"ab x d", b"ab c x", b"a bc d"):
            self.assertFalse(check(*parts.split()))
        for number in range(MAX_RESULTS):
            check(b"%d" % number, b"c", b"d")
        self.assertFalse(check(b"ab", b"c", b"d"))


if __name__ == "__main__":
    unittest.main()
