"""The package in a pool of processes."""

import concurrent.futures
import http.server
import multiprocessing
import os
import pickle
import threading
import unittest

import jurat
from jurat._source import Source


def port_at(url):
    return Source(url).file("port")


class Echo(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.wfile.write(b"HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\n%5d" % self.client_address[1])


class Processes(unittest.TestCase):
    def test_a_failure_reaches_the_caller(self):
        with concurrent.futures.ProcessPoolExecutor(1) as pool:
            failure = pool.submit(jurat.read_anchor, b"no policy\n").exception()
        self.assertIsInstance(failure, jurat.Failure)
        self.assertEqual(failure.check, "policy")
        self.assertRegex(str(failure), "^line 1")

    def test_a_refusal_to_trust_can_be_pickled(self):
        with self.assertRaises(jurat.NotTrusted) as caught:
            jurat.trusted(b"a file", b"no receipt", b"no policy", attestors=[jurat.generate_key("desk").vkey])
        copy = pickle.loads(pickle.dumps(caught.exception))
        self.assertEqual((str(copy), vars(copy)), (str(caught.exception), vars(caught.exception)))

    @unittest.skipUnless(hasattr(os, "fork"), "only a fork inherits connections")
    def test_a_child_opens_its_own_connection(self):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Echo)
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        url = f"http://127.0.0.1:{server.server_port}"

        own = port_at(url)
        with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as pool:
            self.assertNotEqual(pool.submit(port_at, url).result(), own)
        self.assertEqual(port_at(url), own)
