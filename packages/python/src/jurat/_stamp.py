"""The hashcash that a node asks of strangers once half of their daily allowance is used."""

import hashlib
from collections.abc import Callable, Sequence
from http import HTTPStatus

from ._json import object_in
from ._source import Answer, Source

# The highest price of the largest entry, in zero bits. A node that asks for more is not paid.
MAX_PRICE = 19
CODE_BYTES = 20

# Operations 0 to 9 of tapehash change a byte.
ARITHMETIC: tuple[Callable[[int], int], ...] = (
    lambda byte: byte,
    lambda byte: byte + 1,
    lambda byte: byte - 1,
    lambda byte: byte >> 1,
    lambda byte: byte << 1,
    lambda byte: ~byte,
    lambda byte: byte << 1,
    lambda byte: byte * byte,
    lambda byte: byte >> 1,
    lambda byte: byte << 4 | byte >> 4,
)
# The others hash the tape from that byte on.
HASHES: tuple[Callable[[bytearray], bytes], ...] = (
    lambda tape: hashlib.sha256(tape).digest(),
    lambda tape: hashlib.md5(tape, usedforsecurity=False).digest(),
    lambda tape: hashlib.shake_128(tape).digest(tape[0] + 1),
    lambda tape: hashlib.sha3_256(tape).digest(),
    lambda tape: hashlib.sha3_512(tape).digest(),
    lambda tape: hashlib.blake2s(tape).digest(),
)


def tapehash(preimage: bytes) -> bytes:
    """tapehash1 with its default size of code."""
    tape = bytearray(hashlib.blake2b(preimage).digest())
    for code in hashlib.shake_256(preimage).digest(CODE_BYTES):
        operation, first = divmod(code, 16)
        for at in range(first, len(tape), 16):
            if operation < len(ARITHMETIC):
                tape[at] = ARITHMETIC[operation](tape[at]) % 256
            else:
                digest = HASHES[operation - len(ARITHMETIC)](tape[at:] + tape[:at])
                tape[at] = digest[tape[at] % len(digest)]
    return hashlib.sha256(tape).digest()


def post_and_pay(source: Source, envelopes: Sequence[bytes], leaves: Sequence[bytes]) -> Answer:
    """Submits envelopes, and repeats that with a stamp for as long as the node raises its price."""
    path = "api/v1/attestations?wait=receipt"
    body = b"\n".join(envelopes)
    answer = source.request(path, body)
    paid = 0
    while answer.status == HTTPStatus.PAYMENT_REQUIRED:
        price = object_in(answer.body).get("price")
        if not isinstance(price, int) or not paid < price <= MAX_PRICE:
            break
        answer = source.request(f"{path}&stamp={_find_nonce(leaves, price)}", body)
        paid = price
    return answer


def _find_nonce(leaves: Sequence[bytes], price: int) -> int:
    request = hashlib.sha256(b"jurat/v1/write-stamp\n" + b"".join(leaves)).digest()
    nonce = 0
    while int.from_bytes(tapehash(request + nonce.to_bytes(8, "big")), "big") >> (256 - price):
        nonce += 1
    return nonce
