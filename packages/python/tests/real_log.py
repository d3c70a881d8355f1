"""A real node for the tests, and a proxy that lies on its behalf."""

import contextlib
import dataclasses
import http.client
import http.server
import json
import os
import pathlib
import re
import subprocess
import tempfile
import threading
import time

from jurat._evidence import _lacking
from jurat._parts import parts_in

EVIDENCE = "/api/v1/evidence"
# An entry's part stands in for these responses.
TILES = "/tile/0/000 /tile/entries/000 /tile/redacted/000"


def response_of(parts):
    return b"".join(b"%d %s\n%s" % (len(body), path.encode(), body) for path, body in parts)


class Server(http.server.ThreadingHTTPServer):
    # A client sends up to 16 requests at once.
    request_queue_size = 64


def project(found, expected):
    """The part of a verdict that an expectation is about, as JSON would have it."""
    if dataclasses.is_dataclass(found) and isinstance(expected, dict):
        return {name: project(getattr(found, name), value) for name, value in expected.items()}
    if isinstance(found, tuple) and isinstance(expected, list) and len(found) == len(expected):
        return list(map(project, found, expected))
    return list(found) if isinstance(found, tuple) else found


class Log:
    def __init__(self, add_cleanup, writers="--writers open"):
        directory = tempfile.TemporaryDirectory()
        add_cleanup(directory.cleanup)
        self.add_cleanup = add_cleanup
        self.folder = pathlib.Path(directory.name)
        self.url = self.run(f"init log --name lab --origin log.example/lab {writers}")["http"]

    def write(self, name, content):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch(mode=0o600)
        path.write_bytes(content)
        return path

    def run(self, line, code=0):
        """Runs the program, and returns the first object that it prints."""
        command = [os.environ["JURAT_BIN"], "--json", *line.split()]
        done = subprocess.run(command, cwd=self.folder, capture_output=True, check=False)
        assert done.returncode == code, done
        return json.loads(done.stdout.splitlines()[0])

    def ask(self, path, body=None):
        media_type = "application/x-ndjson" if b"\n" in (body or b"") else "application/json"
        with contextlib.closing(http.client.HTTPConnection(self.url.removeprefix("http://"))) as connection:
            connection.request("POST" if body else "GET", path, body, {"content-type": media_type})
            answer = connection.getresponse()
            return answer.status, answer.read()

    def start(self, directory="log", *options):
        command = [os.environ["JURAT_BIN"], "run", directory, *options]
        self.node = subprocess.Popen(command, cwd=self.folder, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.add_cleanup(self.stop)
        while self.node.poll() is None:
            with contextlib.suppress(ConnectionError):
                if self.ask("/readyz")[0] == 200:
                    break
            time.sleep(0.05)
        self.anchor = self.write("council.json", self.ask("/api/v1/council")[1])

    def erase(self, *indexes):
        """Forms a team that erases entries in turn, and yields the decisions."""
        admin = f"--as fed:lab --key log --node {self.url}"
        vkey = self.run("keygen --name board -o board.key")["vkey"]
        self.run(f"federation configure --min-teams 1 {admin}")
        self.run(f"federation add-team board --member {vkey} --key board.key {admin}")
        for index in indexes:
            proposal = self.run(f"proposal create --erase {index} --description x --team board --key board.key {admin}")
            decision = proposal["index"] + 1
            while f"decision {decision}".encode() not in self.ask("/api/v1/redactions")[1]:
                time.sleep(0.05)
            yield decision

    def change_key(self):
        """Hands the log over to a node with a new key, which stops again. Returns the history."""
        self.run(f"council replace next --member lab --name lab --from log --key log --council {self.url}")
        command = [os.environ["JURAT_BIN"], "run", "next"]
        with subprocess.Popen(command, cwd=self.folder, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as node:
            try:
                self.run("council sign next/lab.change log")
                self.run(f"council submit next/lab.change --node {self.url}")
                self.run(f"council show {self.url} --keep changed.json")
            finally:
                node.kill()
        return self.folder / "changed.json"

    def stop(self):
        self.node.kill()
        self.node.wait()

    def proxy(self, part, change):
        """The URL of a proxy that changes the answers to some paths: into another body, or into a status.

        It tells the same lies inside evidence. If it can't, it drops the part, and so gets the single request.
        """
        words = [part] if isinstance(part, str) else part

        def is_meant(path):
            return any(each in path for each in words)

        def changed_parts(response):
            for path, body in parts_in(response):
                if not (path.startswith("entry/") and is_meant(TILES)):
                    changed = change(body) if is_meant(f"/{path}") else body
                    if not isinstance(changed, int):
                        yield path, changed

        def respond(path, content):
            route = path.partition("?")[0]
            if route == EVIDENCE and not is_meant(route):
                # A node leaves out a history that the client has.
                status, body = self.ask(re.sub("&council=[0-9a-f]+", "", path))
                return status, response_of(changed_parts(body)) if status == 200 else body
            status, body = self.ask(path, content)
            changed = change(body) if is_meant(path) else body
            return (changed, b"") if isinstance(changed, int) else (status, changed)

        return self.relay(respond)

    def relay(self, respond):
        """The URL of a server that gets each status and body from a function of the request's path and content."""

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                status, body = respond(self.path, self.rfile.read(int(self.headers.get("content-length", 0))))
                self.send_response_only(status)
                self.end_headers()
                with contextlib.suppress(ConnectionError):
                    self.wfile.write(body)

            do_POST = do_GET

        server = Server(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        self.add_cleanup(server.server_close)
        self.add_cleanup(server.shutdown)
        url = f"http://127.0.0.1:{server.server_port}"
        # An earlier server on this port may have lacked the route.
        _lacking.pop(url, None)
        return url
