"""Requests to a node or a published copy, bounded in time, size and number. No error quotes the URL."""

import collections
import contextlib
import math
import re
import ssl
import time
from collections.abc import Collection
from dataclasses import dataclass

import urllib3
from urllib3.exceptions import HTTPError, InvalidHeader, ProtocolError

from ._http import send
from ._json import object_in, text_of
from ._parts import Parts
from ._text import Failure, Unreadable, quoted
from ._text import unusable as unusable

# A node waits up to 30 seconds for a receipt.
TIMEOUT_SECONDS = 45
# A bundle has up to 256 entries, each after its length.
MAX_ANSWER_BYTES = 256 * (2 + 65535)
# Bytes per second below which an answer is given up, once the patience is over.
LEAST_SPEED = 256
# Maximum size of the responses that a writer keeps of one node. Further ones are requested again.
MAX_KEPT_BYTES = 8 * 1024 * 1024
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


class Kept:
    """The responses of one node that need no request."""

    def __init__(self) -> None:
        # Those that came as evidence, since the log was opened.
        self.parts: Parts | None = None
        self.has_failed_to_open = False
        self._answers: dict[str, Answer] = {}
        self._bytes = 0

    def get(self, path: str) -> Answer | None:
        body = self.parts.get(path) if self.parts else None
        return self._answers.get(path) if body is None else Answer(200, 0, body)

    def add(self, path: str, answer: Answer) -> None:
        size = len(path) + len(answer.body)
        if answer.status in LASTING and self._bytes + size <= MAX_KEPT_BYTES:
            self._answers[path] = answer
            self._bytes += size

    def forget(self) -> None:
        self.parts = None
        self._answers.clear()
        self._bytes = 0


class Responses:
    """The kept responses of one call, by the URLs of their nodes."""

    def __init__(self, *, keeps_all: bool = False) -> None:
        """A writer `keeps_all` until it logs an entry, since a photo's sizes lead to the same look-ups."""
        self.keeps_all = keeps_all
        self.by_url: dict[str, Kept] = collections.defaultdict(Kept)

    def forget(self) -> None:
        for kept in self.by_url.values():
            kept.forget()


class Source:
    def __init__(self, url: str, patience: float | None = None, responses: Responses | None = None) -> None:
        """With `patience`, the source is given up once it fails, or is silent or busy for so many seconds."""
        # A URL that was copied from a node's page has a fragment, which would swallow the paths.
        self.url = re.sub("#[^@]*$", "", url.strip()).removesuffix("/")
        self._patience = patience
        self._responses = responses or Responses()
        self.is_given_up = False
        # Whether a request got no response, or one that asks to try again.
        self.had_outage = False
        # Number of submissions that may have been logged although no response says so.
        self.lost_writes = 0

    @property
    def kept(self) -> Kept:
        return self._responses.by_url[self.url]

    def file(self, path: str) -> bytes | None:
        answer = self.request(path, None)
        return None if answer.status in MISSING else answer.success()

    def json(self, path: str) -> dict[str, object]:
        return object_in(self.request(path, None).success())

    def request(self, path: str, body: bytes | None) -> Answer:
        if body:
            # After a write, any response may be outdated.
            self._responses.forget()
            return self._send(path, body)
        answer = self.kept.get(path)
        if not answer:
            answer = self._send(path, None)
            if self._responses.keeps_all:
                self.kept.add(path, answer)
        return answer

    def try_once(self, path: str) -> Answer | None:
        """Sends a request that only saves others. Its failure is no outage, unless it ends the patience."""
        trial = Source(self.url, self._patience)
        with contextlib.suppress(Failure):
            return None if self.is_given_up else trial._attempt(path, None)
        if trial.is_given_up:
            self.is_given_up = self.had_outage = True
        return None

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
        with contextlib.closing(send(f"{self.url}/{path}", body, patience)) as response:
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
    if "retry-after" not in response.headers:
        return 0
    try:
        return math.ceil(urllib3.Retry().get_retry_after(response) or 0)
    except (InvalidHeader, OverflowError, ValueError):
        return 0
