"""Requests to a node or a published copy, bounded in time, size and number. No error quotes the URL."""

import contextlib
import math
import re
import ssl
import time
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass

import urllib3
from urllib3.exceptions import HTTPError, InvalidHeader, ProtocolError

from ._http import send
from ._json import object_in, text_of
from ._text import Failure, Unreadable, quoted
from ._text import unusable as unusable

# A node waits up to 30 seconds for a receipt.
TIMEOUT_SECONDS = 45
# A bundle has up to 256 entries, each after its length.
MAX_ANSWER_BYTES = 256 * (2 + 65535)
# Bytes per second below which an answer is given up, once the patience is over.
LEAST_SPEED = 256
# Maximum size of a writer's kept responses. Further ones are requested again.
MAX_KEPT_BYTES = 8 * 1024 * 1024
MAX_PREFILLED_BYTES = 32 * 1024 * 1024
MAX_ATTEMPTS = 5
MAX_PAUSE_SECONDS = 30
MAX_DETAIL_CHARACTERS = 500
BUSY = (408, 429, 502, 503, 504)
OUTAGES = (*BUSY, 500)
# A bucket that can't be listed answers 403 for a missing file.
# A bundle with a withheld entry gets 451.
MISSING = (403, 404, 451)
# The statuses that a repeated request would get again: found, missing and withheld.
LASTING = (200, 404, 451)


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
        raise failure_of(self.status, self.retry_after, object_in(self.body), refusals)


def is_refusal(status: int) -> bool:
    """Whether a status says that a submission was not logged. A withheld entry gets 451."""
    return 400 <= status < 500 and status != 451


def failure_of(status: int, retry_after: int, problem: dict[str, object], refusals: Collection[int]) -> Failure:
    """`refusals` has the statuses that are final."""
    detail = quoted(text_of(problem.get("detail")), MAX_DETAIL_CHARACTERS)
    kind = Refusal if detail and status in refusals else Unreadable
    failure = kind("registry", f"the log answers {status}: {detail}".removesuffix(": "))
    failure.status, failure.retry_after = status, retry_after or None
    failure.title = quoted(text_of(problem.get("title"))) or None
    return failure


class Responses:
    """The responses that need no request: those that came in bulk, and those that a writer has got since it last logged
    an entry. A photo's sizes lead to the same look-ups.
    """

    def __init__(self, *, keeps_all: bool) -> None:
        self._keeps_all = keeps_all
        self._kept: dict[str, Answer] = {}
        self._bytes = 0
        self._prefilled: dict[str, Answer] = {}

    def get(self, url: str, send: Callable[[], Answer], *, is_write: bool) -> Answer:
        """Returns a kept response, or else sends the request. After a write, any response may be outdated."""
        if is_write:
            self.forget()
            return send()
        if known := self._prefilled.get(url) or self._kept.get(url):
            return known
        answer = send()
        size = len(url) + len(answer.body)
        if self._keeps_all and answer.status in LASTING and self._bytes + size <= MAX_KEPT_BYTES:
            self._kept[url] = answer
            self._bytes += size
        return answer

    def prefill(self, bodies: Iterable[tuple[str, bytes]]) -> None:
        """Takes the bodies for some URLs in place of the last ones, as many as fit."""
        self._prefilled = {}
        size = 0
        for url, body in bodies:
            size += len(url) + len(body)
            if size > MAX_PREFILLED_BYTES:
                return
            self._prefilled[url] = Answer(200, 0, body)

    def forget(self) -> None:
        self._kept.clear()
        self._bytes = 0
        self._prefilled.clear()


class Source:
    def __init__(self, url: str, patience: float | None = None, responses: Responses | None = None) -> None:
        """With `patience`, the source is given up once it fails, or is silent or busy for so many seconds."""
        # A URL that was copied from a node's page has a fragment, which would swallow the paths.
        self._url = re.sub("#[^@]*$", "", url.strip()).removesuffix("/")
        self._patience = patience
        self._responses = responses
        self.is_given_up = False
        # Whether a request got no response, or one that asks to try again.
        self.had_outage = False
        # Number of submissions that may have been logged although no response says so.
        self.lost_writes = 0

    def file(self, path: str) -> bytes | None:
        answer = self.request(path, None)
        return None if answer.status in MISSING else answer.success()

    def json(self, path: str) -> dict[str, object]:
        return object_in(self.request(path, None).success())

    def request(self, path: str, body: bytes | None) -> Answer:
        if self._responses is None:
            return self._send(path, body)
        return self._responses.get(f"{self._url}/{path}", lambda: self._send(path, body), is_write=bool(body))

    def prefill(self, bodies: Iterable[tuple[str, bytes]]) -> None:
        """Answers the next requests for some paths with these bodies."""
        if self._responses:
            self._responses.prefill((f"{self._url}/{path}", body) for path, body in bodies)

    def waits_out(self, retry_after: int, attempt: int) -> bool:
        """Pauses after a node was busy, and returns whether to try again."""
        if attempt == MAX_ATTEMPTS or retry_after > MAX_PAUSE_SECONDS:
            return False
        pause = max(attempt, retry_after)
        if self._patience is not None and attempt * pause > self._patience:
            self.is_given_up = True
            return False
        time.sleep(pause)
        return True

    def _send(self, path: str, body: bytes | None) -> Answer:
        """Any request can be repeated, because a log has each entry only once."""
        for attempt in range(1, MAX_ATTEMPTS + 1):
            answer = self._attempt(path, body)
            if answer.status not in BUSY or not self.waits_out(answer.retry_after, attempt):
                break
        self.had_outage |= answer.status in OUTAGES
        return answer

    def _attempt(self, path: str, body: bytes | None) -> Answer:
        if not self.is_given_up:
            try:
                # A server may close an idle connection just as it is used again.
                with contextlib.suppress(ProtocolError):
                    return self._exchange(path, body)
                return self._exchange(path, body)
            except (HTTPError, OSError, ValueError) as error:
                self.had_outage = True
                self.is_given_up = self._patience is not None
                if isinstance(cause := next(iter(error.args), None), ssl.SSLCertVerificationError):
                    # After a comma, the library names the host.
                    raise unusable(f"the log's certificate is refused: {cause.verify_message.split(',')[0]}") from None
        raise unusable("the log can't be reached; check its URL, and any proxy")

    def _exchange(self, path: str, body: bytes | None) -> Answer:
        patience = self._patience or TIMEOUT_SECONDS
        deadline = time.monotonic() + TIMEOUT_SECONDS
        data = bytearray()
        # A submission counts as lost until a response says what became of it.
        self.lost_writes += bool(body)
        with contextlib.closing(send(f"{self._url}/{path}", body, patience)) as response:
            begun = time.monotonic()
            while piece := response.read1(1 << 16, decode_content=True):
                data += piece
                if len(data) > MAX_ANSWER_BYTES or time.monotonic() > deadline:
                    raise unusable(f"the log's answer has more than {MAX_ANSWER_BYTES} bytes, or takes too long")
                if time.monotonic() - begun > patience + len(data) / LEAST_SPEED:
                    raise TimeoutError
        self.lost_writes -= bool(body) and (response.status == 200 or is_refusal(response.status))
        return Answer(response.status, _retry_after(response), bytes(data))


def _retry_after(response: urllib3.BaseHTTPResponse) -> int:
    try:
        return math.ceil(urllib3.Retry().get_retry_after(response) or 0)
    except (InvalidHeader, OverflowError, ValueError):
        return 0
