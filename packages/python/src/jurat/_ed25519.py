"""Ed25519 under the one acceptance rule of the network: ZIP 215, with canonical points only and no key of small order.

Nothing in here is secret, so nothing has to take the same time for all inputs.
"""

import functools
import hashlib

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from ._signature_cache import cached

P = 2**255 - 19
ORDER = 2**252 + 27742317777372353535851937790883648493
D = -121665 * pow(121666, -1, P) % P
SQRT_M1 = pow(2, (P - 1) // 4, P)

# In extended coordinates (X, Y, Z, T) with T = XY / Z; RFC 8032, section 5.1.4.
Point = tuple[int, int, int, int]
NEUTRAL: Point = (0, 1, 1, 0)


def _add(p: Point, q: Point) -> Point:
    a = (p[1] - p[0]) * (q[1] - q[0]) % P
    b = (p[1] + p[0]) * (q[1] + q[0]) % P
    c = 2 * p[3] * q[3] * D % P
    d = 2 * p[2] * q[2] % P
    e, f, g, h = b - a, d - c, d + c, b + a
    return e * f % P, g * h % P, f * g % P, e * h % P


def _multiply(scalar: int, point: Point) -> Point:
    result = NEUTRAL
    while scalar:
        if scalar & 1:
            result = _add(result, point)
        point = _add(point, point)
        scalar >>= 1
    return result


def _is_small(point: Point) -> bool:
    x, y, z, _ = _multiply(8, point)
    return x % P == 0 and (y - z) % P == 0


def _decompress(data: bytes) -> Point | None:
    """The point of 32 bytes, if they are its only encoding."""
    y = int.from_bytes(data, "little")
    sign, y = y >> 255, y & (2**255 - 1)
    if y >= P:
        return None
    x2 = (y * y - 1) * pow(D * y * y + 1, -1, P) % P
    x = pow(x2, (P + 3) // 8, P)
    if x * x % P != x2:
        x = x * SQRT_M1 % P
    if x * x % P != x2 or (x == 0 and sign):
        return None
    if x & 1 != sign:
        x = P - x
    return x, y, 1, x * y % P


BASE = _decompress((4 * pow(5, -1, P) % P).to_bytes(32, "little"))


@functools.lru_cache(maxsize=1024)
def is_key(data: bytes) -> bool:
    """Whether 32 bytes are a key: a canonical encoding of a point that is not of small order.

    Whoever checks many receipts meets the same keys again, so the last ones are remembered.
    """
    point = _decompress(data)
    return point is not None and not _is_small(point)


@cached
def holds(signature: bytes, message: bytes, key: bytes) -> bool:
    """Whether a signature holds for a message under a key for which `is_key` is true."""
    try:
        # The library omits the cofactor, and compares R with a canonical encoding. So what passes here passes below.
        Ed25519PublicKey.from_public_bytes(key).verify(signature, message)
        return True
    except InvalidSignature:
        return _holds_with_cofactor(signature, message, key)


def _holds_with_cofactor(signature: bytes, message: bytes, key: bytes) -> bool:
    r = _decompress(signature[:32]) if len(signature) == 64 else None
    s = int.from_bytes(signature[32:], "little")
    if r is None or s >= ORDER:
        return False
    k = int.from_bytes(hashlib.sha512(signature[:32] + key + message).digest(), "little") % ORDER
    x, y, z, t = _decompress(key)
    difference = _add(_add(_multiply(s, BASE), _multiply(k, (-x, y, z, -t))), (-r[0], r[1], r[2], -r[3]))
    return _is_small(difference)
