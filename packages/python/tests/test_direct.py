"""Requests without a proxy, against a server that writes its responses byte for byte."""

import contextlib
import gzip
import http.client
import socket
import socketserver
import threading
import unittest
from unittest import mock

import jurat
from jurat._direct import MAX_IDLE_CONNECTIONS, Server, server_at
from jurat._http import _url_of, send
from jurat._source import Answer, Source
from urllib3.util import parse_url

PACKED = gzip.compress(b"body")
# Time after which a test fails instead of hanging.
PATIENCE_SECONDS = 30


def response(*fields, body=b"body", status="HTTP/1.1 200 OK"):
    return "\r\n".join((status, *fields, "", "")).encode() + body


def in_chunks(*chunks):
    return b"".join(b"%x\r\n%b\r\n" % (len(chunk), chunk) for chunk in (*chunks, b""))


PLAIN = response("content-length: 4")
USUAL = {
    "a length": PLAIN,
    "other spellings": response("Content-Length:\t4 ", "Vary: a", "Vary: b", status="HTTP/1.1 200 "),
    "chunks": response("Transfer-Encoding: chunked", body=in_chunks(b"bo", b"dy")),
    "gzip": response("content-encoding: gzip", f"content-length: {len(PACKED)}", body=PACKED),
    "gzip in chunks": response(
        "content-encoding: gzip", "transfer-encoding: chunked", body=in_chunks(PACKED[:5], PACKED[5:])
    ),
}
UNUSUAL = {
    "bare line feeds": PLAIN.replace(b"\r", b""),
    "an interim response": response(status="HTTP/1.1 100 Continue", body=PLAIN),
    "a folded field": response("server: a", " b", "content-length: 4"),
    "the same length twice": response("content-length: 4", "content-length: 4"),
    "a length beside chunks": response("content-length: 2", "transfer-encoding: chunked", body=in_chunks(b"body")),
    "a long header": response(f"cookie: {'a' * 20_000}", "content-length: 4"),
}
BROKEN = {
    "nothing": b"",
    "another protocol": b"SSH-2.0\r\n",
    "a short body": response("content-length: 5"),
    "a missing last chunk": response("transfer-encoding: chunked", body=b"4\r\nbody\r\n"),
    "two lengths": response("content-length: 4", "content-length: 2"),
    "false gzip": response("content-encoding: gzip", "content-length: 4"),
    "too many fields": response(*["a: b"] * 100, "content-length: 4"),
}


class Direct(unittest.TestCase):
    def serve(self, *responses, closes=False):
        """Returns the URL of a server that repeats its last response."""
        self.requests, self.connections = requests, connections = [], []

        class Handler(socketserver.StreamRequestHandler):
            def handle(self):
                connections.append(self.connection)
                with contextlib.suppress(ConnectionError):
                    while line := self.rfile.readline():
                        requests.append((line, http.client.parse_headers(self.rfile)))
                        self.wfile.write(responses[min(len(requests), len(responses)) - 1])
                        if closes:
                            return

        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler)
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.addCleanup(server_at.cache_clear)
        self.port = server.server_address[1]
        return f"http://127.0.0.1:{self.port}"

    def source(self, *responses, closes=False):
        return Source(self.serve(*responses, closes=closes), PATIENCE_SECONDS)

    def test_each_framing_gives_the_body_and_keeps_the_connection(self):
        for name, each in (USUAL | UNUSUAL).items():
            with self.subTest(name):
                source = self.source(each)
                self.assertEqual([source.file("a"), source.file("b"), len(self.connections)], [b"body", b"body", 1])

    def test_a_usual_header_needs_no_parser_for_email(self):
        with mock.patch.object(http.client.HTTPResponse, "begin", side_effect=AssertionError):
            for each in USUAL.values():
                self.assertEqual(self.source(each).file("a"), b"body")

    def test_a_body_may_end_with_its_connection(self):
        for each in response("server: a"), response(status="HTTP/1.0 200 OK"), response("content-length: +x"):
            self.assertEqual(self.source(each, closes=True).file("a"), b"body")

    def test_some_statuses_have_no_body_whatever_their_length(self):
        for status in 204, 304:
            source = self.source(response("content-length: 4", status=f"HTTP/1.1 {status} X", body=b""), closes=True)
            self.assertEqual(source.request("a", None), Answer(status, 0, b""))

    def test_a_broken_response_is_an_outage(self):
        for name, each in BROKEN.items():
            with self.subTest(name):
                source = self.source(each, closes=True)
                self.assertRaisesRegex(jurat.Failure, "can't be reached", source.file, "a")
                self.assertTrue(source.had_outage)

    def test_a_broken_connection_gets_a_second_attempt_and_silence_none(self):
        self.assertEqual(self.source(BROKEN["a short body"], PLAIN, closes=True).file("a"), b"body")
        with mock.patch("jurat._direct.Response", side_effect=TimeoutError) as wait:
            self.assertRaises(jurat.Failure, self.source(PLAIN).file, "a")
        self.assertEqual(wait.call_count, 1)

    def test_a_kept_connection_gets_the_timeout_of_its_next_request(self):
        url = self.serve(PLAIN)
        Source(url).file("a")
        with contextlib.closing(send(url, "b", None, 7)) as second:
            self.assertEqual((second._connection.sock.gettimeout(), len(self.connections)), (7, 1))

    def test_a_connection_ends_if_the_server_says_so(self):
        source = self.source(response("content-length: 4", "Connection: Close"))
        self.assertEqual([source.file("a"), source.file("b"), len(self.connections)], [b"body", b"body", 2])

    def test_the_rest_of_an_unread_response_is_not_taken_for_the_next(self):
        url = self.serve(response("content-length: 99", body=b""), PLAIN)
        send(url, "a", None, PATIENCE_SECONDS).close()
        self.assertEqual((Source(url).file("b"), len(self.connections)), (b"body", 2))

    def test_a_submission_is_not_lost_on_a_connection_that_has_ended_while_idle(self):
        source = self.source(PLAIN)
        source.file("a")
        self.connections[0].shutdown(socket.SHUT_RDWR)
        self.assertEqual((source.request("b", b"{}").body, source.lost_writes), (b"body", 0))

    def test_a_refusal_is_read_although_the_server_has_not_taken_the_body(self):
        source = self.source(response("content-length: 4", status="HTTP/1.1 413 Too Large"), closes=True)
        self.assertEqual((source.request("a", bytes(32 << 20)).status, source.lost_writes), (413, 0))

    def test_idle_connections_are_limited(self):
        server = Server("http", "127.0.0.1", None)
        connections = [mock.Mock() for _ in range(MAX_IDLE_CONNECTIONS + 1)]
        for each in connections:
            server.release(each)
        self.assertEqual([each for each in connections if each.close.called], connections[-1:])
        del server
        self.assertTrue(all(each.close.called for each in connections))

    def test_a_request_names_its_host_and_escapes_its_target(self):
        Source(f"{self.serve(PLAIN)}/a b").file("c\r\nd?e=f g")
        [(line, fields)] = self.requests
        self.assertEqual(line, b"GET /a%20b/c%0D%0Ad?e=f%20g HTTP/1.1\r\n")
        self.assertEqual(fields.get_all("host"), [f"127.0.0.1:{self.port}"])

    def test_the_host_field_has_no_default_port_zone_or_final_dot(self):
        for server, expected in (
            (Server("https", "log.example.", 443), "log.example"),
            (Server("http", "log.example", 443), "log.example:443"),
            (Server("http", "[::1%lo]", 8080), "[::1]:8080"),
        ):
            self.assertEqual(server._authority, expected)

    def test_a_url_is_the_one_that_urllib3_would_parse(self):
        paths = ("tile/0/000.p/7", "a?b=1,2&c", "a?", "../a", "a/./b", "a/..", "a b", "é", "a%2f?b=%", "a#b", "")
        for log in "HTTP://A:b@Log.Example:80", "http://x/é/../%41", "http://x/p?y", "http://x/p?", "http://x/p#y@z":
            for path in paths:
                self.assertEqual(_url_of(log, path), parse_url(f"{log}/{path}"))
        self.assertEqual(_url_of("http:/", "a/b"), parse_url("http://a/b"))
