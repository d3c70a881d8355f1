"""Requests without a proxy, on connections that stay open.

urllib3 connects and decompresses, and `http.client` finds the end of a body. Their own way to send a request and parse
a header costs more CPU time than all the signatures of a verdict, so the usual case is handled here.
"""

import contextlib
import errno
import functools
import http.client
import os
import re
import ssl
import weakref
from collections.abc import Callable, Iterable, Iterator, Mapping

import urllib3
from urllib3.connection import HTTPConnection, HTTPSConnection
from urllib3.exceptions import ProtocolError, SSLError

PORTS = {"http": 80, "https": 443}
# Maximum number of idle connections that are kept to one server.
MAX_IDLE_CONNECTIONS = 16
MAX_SERVERS = 10
# The header of a final response that can have a body. Any other is left to `http.client`.
USUAL_HEADER = re.compile(rb"HTTP/1\.1 (?!204|304)([2-5]\d\d) [ -~]*\r\n((?:[\w-]+:[\t -~]*\r\n){1,99})\r\n")
LENGTH = re.compile("[0-9]{1,18}")
# A server may refuse a large body, and close the connection before all of it is sent.
CLOSED_EARLY = (errno.EPIPE, errno.ESHUTDOWN, errno.ECONNRESET, errno.EPROTOTYPE)


class Response:
    """A response whose header has arrived. The names in `headers` are in lower case."""

    def __init__(self, connection: HTTPConnection, server: "Server") -> None:
        assert connection.sock
        self._connection = connection
        self._server = server
        self._is_finished = False
        self._raw = raw = http.client.HTTPResponse(connection.sock)
        try:
            usual = _read_usual_header(raw)
            if not usual:
                raw.begin()
            self.status = raw.status
            self.headers = usual or _joined(raw.getheaders())
            self._read: Callable[[int], bytes] = raw.read1
            if not usual or "content-encoding" in usual:
                self._read = urllib3.HTTPResponse(raw, self.headers, self.status, preload_content=False).read1
        except BaseException:
            raw.close()
            raise

    def read1(self, limit: int) -> bytes:
        """The next piece of the decompressed body. It is empty at the end."""
        with _as_in_urllib3():
            piece = self._read(limit)
        if not piece and self._raw.length:
            raise ProtocolError("the response is cut short")
        self._is_finished = not piece
        return piece

    def close(self) -> None:
        self._raw.close()
        # The next request would take the rest of an unfinished response for its own.
        if self._is_finished and not self._raw.will_close:
            self._server.release(self._connection)
        else:
            self._connection.close()


class Server:
    """The connections to one server. Threads may share it."""

    def __init__(self, scheme: str, host: str, port: int | None) -> None:
        self._kind = HTTPSConnection if scheme == "https" else HTTPConnection
        self._address = host.strip("[]"), port or PORTS[scheme]
        # The zone of an IPv6 address means nothing to the server.
        name = re.sub("%.*]", "]", host).rstrip(".")
        self._authority = name if port in (None, 0, PORTS[scheme]) else f"{name}:{port}"
        self._idle: list[HTTPConnection] = []
        weakref.finalize(self, _close_all, self._idle)

    def send(self, target: str, headers: Mapping[str, str], body: bytes | None, timeout: float) -> Response:
        """The target is percent-encoded. The timeout applies to each wait."""
        lines = [f"{'POST' if body else 'GET'} {target} HTTP/1.1", f"host: {self._authority}"]
        lines += map(": ".join, headers.items())
        if body:
            lines.append(f"content-length: {len(body)}")
        request = "\r\n".join([*lines, "", ""]).encode("ascii") + (body or b"")

        with _as_in_urllib3():
            connection = self._idle_connection() or self._kind(*self._address, timeout=timeout)
            try:
                _write(connection, request, timeout)
                return Response(connection, self)
            except BaseException:
                connection.close()
                raise

    def release(self, connection: HTTPConnection) -> None:
        if len(self._idle) < MAX_IDLE_CONNECTIONS:
            self._idle.append(connection)
        else:
            connection.close()

    def _idle_connection(self) -> HTTPConnection | None:
        with contextlib.suppress(IndexError):
            while not (connection := self._idle.pop()).is_connected:
                connection.close()
            return connection
        return None


server_at = functools.lru_cache(maxsize=MAX_SERVERS)(Server)

if hasattr(os, "register_at_fork"):
    # Two processes that share a connection would read each other's responses.
    os.register_at_fork(after_in_child=server_at.cache_clear)


def _close_all(connections: list[HTTPConnection]) -> None:
    for connection in connections:
        connection.close()


def _write(connection: HTTPConnection, request: bytes, timeout: float) -> None:
    if not connection.sock:
        connection.connect()
    assert connection.sock
    connection.sock.settimeout(timeout)
    try:
        connection.sock.sendall(request)
    except OSError as error:
        if error.errno not in CLOSED_EARLY:
            raise


def _read_usual_header(raw: http.client.HTTPResponse) -> dict[str, str] | None:
    """Takes the place of `raw.begin()`, which uses the parser for email. If it returns `None`, it has read nothing."""
    header = USUAL_HEADER.match(raw.fp.peek())
    if not header:
        return None
    fields = _joined(line.split(":", 1) for line in header[2].decode().splitlines())
    length, coding = fields.get("content-length"), fields.get("transfer-encoding")
    if length is None and coding == "chunked":
        raw.length, raw.chunked, raw.chunk_left = None, True, None
    elif coding is None and length and LENGTH.fullmatch(length):
        raw.length, raw.chunked = int(length), False
    else:
        return None
    raw.status = int(header[1])
    raw.will_close = "close" in fields.get("connection", "").lower()
    raw.fp.read(header.end())
    return fields


def _joined(fields: Iterable[Iterable[str]]) -> dict[str, str]:
    """The values of a repeated name make up one list."""
    joined: dict[str, str] = {}
    for name, value in fields:
        name, value = name.lower(), value.strip()
        joined[name] = f"{joined[name]}, {value}" if name in joined else value
    return joined


@contextlib.contextmanager
def _as_in_urllib3() -> Iterator[None]:
    """Raises the errors of a request through a proxy. Only a `ProtocolError` is worth another attempt."""
    try:
        yield
    except TimeoutError:
        raise
    except ssl.SSLError as error:
        raise SSLError(error) from None
    except (http.client.HTTPException, OSError) as error:
        raise ProtocolError("the connection is broken") from error
