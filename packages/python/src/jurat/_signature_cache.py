"""The results of recent signature checks. The receipts and proofs about one file share a few checkpoints."""

import functools
import threading
from collections import OrderedDict
from collections.abc import Callable

from ._text import sha256

# Maximum number of results that are kept for one algorithm. The least recently used goes first.
MAX_RESULTS = 4096

Check = Callable[[bytes, bytes, bytes], bool]


def cached(check: Check) -> Check:
    """Returns a check that verifies each distinct signature once. Unlike `lru_cache`, it keeps no message."""
    results: OrderedDict[bytes, bool] = OrderedDict()
    lock = threading.Lock()

    @functools.wraps(check)
    def once(signature: bytes, message: bytes, key: bytes) -> bool:
        # Each part is hashed alone, so that no byte can move from one to the next.
        digest = sha256(sha256(signature), sha256(message), sha256(key))
        with lock:
            if digest in results:
                results.move_to_end(digest)
                return results[digest]
        result = check(signature, message, key)
        with lock:
            results[digest] = result
            if len(results) > MAX_RESULTS:
                results.popitem(last=False)
        return result

    return once
