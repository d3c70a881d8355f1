"""Requests to a node or a published copy, bounded in time, size and number. No error quotes the URL."""

import http.client
import ssl
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable, Collection
from dataclasses import dataclass

from ._json import object_in, text_of
from ._text import Unreadable, parse_decimal, to_base64

# A node waits up to 30 seconds for a receipt.
TIMEOUT_SECONDS = 45
# A bundle has up to 256 entries, each after its length.
MAX_ANSWER_BYTES = 256 * (2 + 65535)
# Bytes per second below which an answer is given up, once the patience is over.
LEAST_SPEED = 256
# Maximum size of a writer's kept responses. Further ones are requested again.
MAX_KEPT_BYTES = 8 * 1024 * 1024
MAX_ATTEMPTS = 5
MAX_PAUSE_SECONDS = 30
MAX_DETAIL_CHARACTERS = 500
BUSY = (429, 502, 503, 504)
# A bucket that can't be listed answers 403 for a missing file.
# A bundle with a withheld entry gets 451.
MISSING = (403, 404, 451)
# The statuses that a repeated request would get again: found, missing and withheld.
LASTING = (200, 404, 451)
LOOPBACK = ("localhost", "127.0.0.1", "::1")


def unusable(reason: str) -> Unreadable:
    """The log gave no usable answer, which says nothing about a file."""
    return Unreadable("registry", reason)


class Refusal(Unreadable):
    """A node has refused an entry."""


@dataclass(frozen=True)
class Answer:
    status: int
    retry_after: int
    body: bytes

    def success(self, refusals: Collection[int] = ()) -> bytes:
        if self.status == 200:
            return self.body
        detail = text_of(object_in(self.body).get("detail"))[:MAX_DETAIL_CHARACTERS]
        reason = f"the log answers {self.status}: {''.join(filter(str.isprintable, detail))}".removesuffix(": ")
        raise Refusal("registry", reason) if detail and self.status in refusals else unusable(reason)


class Responses:
    """The responses that a writer has got since it last logged an entry. A photo's sizes lead to the same look-ups."""

    def __init__(self) -> None:
        self._kept: dict[str, Answer] = {}
        self._bytes = 0

    def get(self, url: str, send: Callable[[], Answer], *, is_write: bool) -> Answer:
        """Returns a kept response, or else sends the request. After a write, any response may be outdated."""
        if is_write:
            self._kept.clear()
            self._bytes = 0
            return send()
        answer = self._kept.get(url) or send()
        size = len(url) + len(answer.body)
        if answer.status in LASTING and url not in self._kept and self._bytes + size <= MAX_KEPT_BYTES:
            self._kept[url] = answer
            self._bytes += size
        return answer


class Source:
    def __init__(self, url: str, patience: float | None = None, responses: Responses | None = None) -> None:
        """With `patience`, the source is given up once it fails, or is silent or busy for so many seconds."""
        self._url = url.removesuffix("/")
        self._patience = patience
        self._responses = responses
        self.is_given_up = False

    def file(self, path: str) -> bytes | None:
        answer = self.request(path, None)
        return None if answer.status in MISSING else answer.success()

    def json(self, path: str) -> dict[str, object]:
        return object_in(self.request(path, None).success())

    def request(self, path: str, body: bytes | None) -> Answer:
        if self._responses is None:
            return self._send(path, body)
        return self._responses.get(f"{self._url}/{path}", lambda: self._send(path, body), is_write=bool(body))

    def _send(self, path: str, body: bytes | None) -> Answer:
        """Any request can be repeated, because a log has each entry only once."""
        for attempt in range(1, MAX_ATTEMPTS + 1):
            answer = self._attempt(path, body)
            if answer.status not in BUSY or attempt == MAX_ATTEMPTS or answer.retry_after > MAX_PAUSE_SECONDS:
                break
            pause = max(attempt, answer.retry_after)
            if self._patience is not None and attempt * pause > self._patience:
                self.is_given_up = True
                break
            time.sleep(pause)
        return answer

    def _attempt(self, path: str, body: bytes | None) -> Answer:
        if not self.is_given_up:
            try:
                return _exchange(f"{self._url}/{path}", body, self._patience or TIMEOUT_SECONDS)
            except (OSError, ValueError, http.client.HTTPException) as error:
                self.is_given_up = self._patience is not None
                if isinstance(cause := getattr(error, "reason", None), ssl.SSLCertVerificationError):
                    # After a comma, the library names the host.
                    raise unusable(f"the log's certificate is refused: {cause.verify_message.split(',')[0]}") from None
        raise unusable("the log can't be reached; check its URL")


def is_proxied(address: str) -> bool:
    try:
        url = urllib.parse.urlsplit(address)
    except ValueError:
        return False
    has_proxy = url.hostname not in LOOPBACK and url.scheme in urllib.request.getproxies()
    return has_proxy and not urllib.request.proxy_bypass(url.netloc.rpartition("@")[2])


def _exchange(address: str, body: bytes | None, patience: float) -> Answer:
    url = urllib.parse.urlsplit(address)
    if url.scheme not in ("http", "https"):
        raise unusable("a log's URL begins with http:// or https://")
    user, _, host = url.netloc.rpartition("@")
    headers = {"content-type": "application/json"} if body else {}
    request = urllib.request.Request(url._replace(netloc=host).geturl(), body, headers)
    if user:
        request.add_unredirected_header("authorization", f"Basic {to_base64(urllib.parse.unquote_to_bytes(user))}")

    deadline = time.monotonic() + TIMEOUT_SECONDS
    proxies = urllib.request.ProxyHandler({} if url.hostname in LOOPBACK else None)
    try:
        response = urllib.request.build_opener(proxies).open(request, timeout=patience)
    except urllib.error.HTTPError as refusal:
        response = refusal

    data = bytearray()
    begun = time.monotonic()
    with response:
        while piece := response.read1(1 << 16):
            data += piece
            if len(data) > MAX_ANSWER_BYTES or time.monotonic() > deadline:
                raise unusable(f"the log's answer has more than {MAX_ANSWER_BYTES} bytes, or takes too long")
            if time.monotonic() - begun > patience + len(data) / LEAST_SPEED:
                raise TimeoutError
    return Answer(response.status, parse_decimal(response.headers.get("retry-after", "")) or 0, bytes(data))
