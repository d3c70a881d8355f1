#!/usr/bin/env python3
"""Carries Jurat's HTTP requests over Reticulum. It needs the package `rns`."""

# One link to a destination carries all requests to it, since opening a link on a busy radio line often fails.
# Each request and its answer are one stream. docs/formats.md has the layout.

from __future__ import annotations

import argparse
import asyncio
import contextlib
import ipaddress
import itertools
import math
import os
import re
import struct
import sys
from asyncio import StreamReader, StreamWriter
from collections.abc import Awaitable, Callable
from pathlib import Path

import RNS

ASPECTS = ("jurat", "http")
HEADER = struct.Struct(">IB")
OPEN, DATA, CLOSE = range(3)

MAX_LINKS = 256
MAX_STREAMS = 64
MAX_STREAMS_OF_LINK = 24
MAX_REQUEST_BYTES = 5 << 20
# The bridge reads up to twice this much of an answer ahead, since a node hangs up on slow readers.
READ_AHEAD_BYTES = 2 << 20
# A slow line gets packets that Reticulum's timers allow for, whatever size its interface offers.
SLOW_ROUND_TRIP_SECONDS = 0.1
SLOW_PIECE_BYTES = 400
FAST_PIECE_BYTES = 8000
IDLE_SECONDS = 600
PATH_SECONDS = 20
LINK_ATTEMPTS = 3
POLL_SECONDS = 0.02

SOCKS_GREETING = b"\x05\x01\x00"
SOCKS_SUCCESS, SOCKS_FORBIDDEN, SOCKS_UNREACHABLE = 0, 2, 4

BROKEN = (OSError, EOFError, asyncio.TimeoutError, asyncio.LimitOverrunError)

Address = tuple[str, int]


class Piece(RNS.MessageBase):  # type: ignore[misc]
    """A message on a link's channel, which delivers it reliably and in order."""

    MSGTYPE = 0x4A01

    def __init__(self, raw: bytes = b"") -> None:
        self.raw = raw

    def pack(self) -> bytes:
        return self.raw

    def unpack(self, raw: bytes) -> None:
        self.raw = raw


class Stream:
    """One request and its answer."""

    def __init__(self, line: Line, number: int) -> None:
        self.line = line
        self.number = number
        self.incoming = StreamReader()
        self.unread = 0
        line.streams[number] = self

    def is_open(self) -> bool:
        return self.line.streams.get(self.number) is self

    def feed(self, data: bytes) -> None:
        self.unread += len(data)
        if self.unread > 2 * MAX_REQUEST_BYTES:
            self.end()
        else:
            self.incoming.feed_data(data)

    def end(self) -> None:
        if self.is_open():
            del self.line.streams[self.number]
            self.incoming.feed_eof()

    async def send_from(self, reader: StreamReader) -> None:
        while (data := await reader.read(self.line.piece_bytes)) and self.is_open():
            await self.line.send(self.number, DATA, data)

    async def deliver_to(self, writer: StreamWriter) -> None:
        while data := await self.incoming.read(FAST_PIECE_BYTES):
            self.unread -= len(data)
            writer.write(data)
            await writer.drain()

    async def close(self) -> None:
        self.end()
        with contextlib.suppress(*BROKEN):
            await self.line.send(self.number, CLOSE)


class Line:
    """The streams of one link. Reticulum calls back on its own threads, so all work moves to the event loop."""

    def __init__(self, link: RNS.Link, loop: asyncio.AbstractEventLoop, server: Server | None = None) -> None:
        self.link = link
        self.server = server
        self.streams: dict[int, Stream] = {}
        self.numbers = itertools.count()
        self.turn = asyncio.Lock()

        self.channel = link.get_channel()
        wanted = SLOW_PIECE_BYTES if link.rtt > SLOW_ROUND_TRIP_SECONDS else FAST_PIECE_BYTES
        self.piece_bytes: int = min(wanted, self.channel.mdu - HEADER.size)
        self.channel.register_message_type(Piece)
        self.channel.add_message_handler(lambda piece: loop.call_soon_threadsafe(self.receive, piece.raw))
        link.set_link_closed_callback(lambda _: loop.call_soon_threadsafe(self.end))

    def is_open(self) -> bool:
        return bool(self.link.status != RNS.Link.CLOSED)

    def end(self) -> None:
        for stream in list(self.streams.values()):
            stream.end()

    def receive(self, raw: bytes) -> None:
        if len(raw) < HEADER.size:
            return
        number, kind = HEADER.unpack_from(raw)
        stream = self.streams.get(number)
        if stream is None:
            if kind == OPEN and self.server:
                self.server.accept(Stream(self, number))
        elif kind == DATA:
            stream.feed(raw[HEADER.size :])
        else:
            stream.end()

    async def send(self, number: int, kind: int, data: bytes = b"") -> None:
        # The lock is fair, so a long answer doesn't hold up short ones.
        async with self.turn:
            while self.is_open():
                with contextlib.suppress(RNS.Channel.ChannelException):
                    self.channel.send(Piece(HEADER.pack(number, kind) + data))
                    return
                await asyncio.sleep(POLL_SECONDS)
        raise ConnectionError("the link is closed")


class Server:
    """Offers one node's HTTP interface as a destination."""

    def __init__(self, node: Address, identity: RNS.Identity) -> None:
        self.node = node
        self.loop = asyncio.get_running_loop()
        self.lines: list[Line] = []
        self.tasks: dict[asyncio.Task[None], Line] = {}
        self.destination = RNS.Destination(identity, RNS.Destination.IN, RNS.Destination.SINGLE, *ASPECTS)
        self.destination.set_link_established_callback(
            lambda link: self.loop.call_soon_threadsafe(self.admit, Line(link, self.loop, self))
        )
        self.destination.announce()

    def admit(self, line: Line) -> None:
        self.lines = [*filter(Line.is_open, self.lines), line]
        if len(self.lines) > MAX_LINKS:
            self.drop(max(self.lines, key=lambda line: float(line.link.no_data_for())))

    def accept(self, stream: Stream) -> None:
        task = asyncio.create_task(self.answer(stream))
        self.tasks[task] = stream.line
        task.add_done_callback(self.tasks.pop)

        # The link with most requests gives way, so that it can't keep others out.
        busy = list(filter(Line.is_open, self.tasks.values()))
        greediest = max(busy, key=busy.count, default=stream.line)
        if len(busy) > MAX_STREAMS or busy.count(greediest) > MAX_STREAMS_OF_LINK:
            self.drop(greediest)

    @staticmethod
    def drop(line: Line) -> None:
        say("too many links or requests: a link is closed")
        line.link.teardown()

    async def answer(self, stream: Stream) -> None:
        try:
            request = await whole_request(stream.incoming)
            reader, writer = await asyncio.open_connection(*self.node, limit=READ_AHEAD_BYTES)
            with contextlib.closing(writer):
                writer.write(request)
                await first_of(stream.send_from(reader), stream.incoming.read())
        except BROKEN as error:
            say(f"a request is dropped: {type(error).__name__}: {error}")
        finally:
            await stream.close()


async def whole_request(incoming: StreamReader) -> bytes:
    """Collects a request, since a node would not wait for one at the speed of radio."""
    head = await asyncio.wait_for(incoming.readuntil(b"\r\n\r\n"), IDLE_SECONDS)
    stated = re.search(rb"\r\ncontent-length: *(\d{1,18})\r", head, re.IGNORECASE)
    length = int(stated[1]) if stated else 0
    if length > MAX_REQUEST_BYTES:
        raise OSError(f"it has more than {MAX_REQUEST_BYTES} bytes")

    body = bytearray()
    while len(body) < length:
        body += await asyncio.wait_for(incoming.readexactly(min(length - len(body), FAST_PIECE_BYTES)), IDLE_SECONDS)
    return head[:-2] + b"Connection: close\r\n\r\n" + body


class Proxy:
    """A SOCKS5 proxy (RFC 1928) for names of the form HEX.rns."""

    def __init__(self, tor: Address | None) -> None:
        self.tor = tor
        self.lines: dict[bytes, asyncio.Task[Line | None]] = {}

    async def serve(self, reader: StreamReader, writer: StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(*BROKEN):
            request = await asyncio.wait_for(socks_request(reader, writer), IDLE_SECONDS)
            if named := re.fullmatch(rb"\x05\x01\x00\x03.([0-9a-f]{32})\.rns..", request, re.DOTALL):
                await self.carry(bytes.fromhex(named[1].decode()), reader, writer)
            elif self.tor:
                await pass_on(self.tor, request, reader, writer)
            else:
                writer.write(socks_reply(SOCKS_FORBIDDEN))

    async def carry(self, destination: bytes, reader: StreamReader, writer: StreamWriter) -> None:
        self.lines = {known: task for known, task in self.lines.items() if is_usable(task)}
        if destination not in self.lines:
            self.lines[destination] = asyncio.create_task(open_line(destination))
        line = await self.lines[destination]
        writer.write(socks_reply(SOCKS_SUCCESS if line else SOCKS_UNREACHABLE))
        if not line:
            return

        # The other end may still count streams that have ended here.
        while len(line.streams) >= MAX_STREAMS_OF_LINK // 2:
            await asyncio.sleep(POLL_SECONDS)
        stream = Stream(line, next(line.numbers))
        try:
            await line.send(stream.number, OPEN)
            await first_of(stream.send_from(reader), stream.deliver_to(writer))
        finally:
            await stream.close()


def is_usable(opening: asyncio.Task[Line | None]) -> bool:
    return not opening.done() or ((line := opening.result()) is not None and line.is_open())


async def open_line(address: bytes) -> Line | None:
    for attempt in range(LINK_ATTEMPTS):
        # A known path may be out of date.
        if attempt or not RNS.Transport.has_path(address):
            RNS.Transport.request_path(address)
        await until(lambda: RNS.Transport.has_path(address), PATH_SECONDS)
        identity = RNS.Identity.recall(address)
        if identity and (line := await link_to(identity)):
            return line
    say(f"rns:{address.hex()} can't be reached")
    return None


async def link_to(identity: RNS.Identity) -> Line | None:
    link = RNS.Link(RNS.Destination(identity, RNS.Destination.OUT, RNS.Destination.SINGLE, *ASPECTS))
    await until(lambda: link.status in (RNS.Link.ACTIVE, RNS.Link.CLOSED), IDLE_SECONDS)
    return Line(link, asyncio.get_running_loop()) if link.status == RNS.Link.ACTIVE else None


async def socks_request(reader: StreamReader, writer: StreamWriter) -> bytes:
    _, methods = await reader.readexactly(2)
    await reader.readexactly(methods)
    writer.write(b"\x05\x00")

    # The fifth byte is the length of a name, or the first byte of an IP address.
    head = await reader.readexactly(5)
    return head + await reader.readexactly({1: 3, 4: 15}.get(head[3], head[4]) + 2)


def socks_reply(code: int) -> bytes:
    return bytes([5, code, 0, 1]) + bytes(6)


async def pass_on(proxy: Address, request: bytes, reader: StreamReader, writer: StreamWriter) -> None:
    far_reader, far_writer = await asyncio.open_connection(*proxy)
    with contextlib.closing(far_writer):
        far_writer.write(SOCKS_GREETING)
        await far_reader.readexactly(2)
        far_writer.write(request)
        await first_of(copy(reader, far_writer), copy(far_reader, writer))


async def copy(reader: StreamReader, writer: StreamWriter) -> None:
    while data := await reader.read(FAST_PIECE_BYTES):
        writer.write(data)
        await writer.drain()


async def first_of(*jobs: Awaitable[object]) -> None:
    """Runs jobs until one of them ends or fails."""
    tasks = [asyncio.ensure_future(job) for job in jobs]
    await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


async def until(holds: Callable[[], bool], seconds: float) -> None:
    clock = asyncio.get_running_loop().time
    end = clock() + seconds
    while not holds() and clock() < end:
        await asyncio.sleep(POLL_SECONDS)


def say(text: str) -> None:
    print(f"jurat-rns: {text}", file=sys.stderr)


def read_identity(path: Path) -> RNS.Identity:
    if not path.exists():
        path.write_bytes(RNS.Identity().get_private_key())
    return RNS.Identity.from_bytes(path.read_bytes()) or sys.exit(f"jurat-rns: {path} is not a Reticulum identity")


def loopback_address(text: str) -> Address:
    host, _, port = text.rpartition(":")
    address = ipaddress.ip_address(host.strip("[]"))
    if not address.is_loopback or not 0 <= int(port) <= 0xFFFF:
        raise ValueError(text)
    return str(address), int(port)


async def wait_for_stamp(destination: RNS.Destination) -> None:
    """From version 1.6 on, Reticulum announces a destination only with a proof of work, which it then stores."""
    if getattr(RNS.Transport, "STAMP_DESTINATIONS", False) and destination.stamp is None:
        say("computing Reticulum's proof of work for this address; this is needed once, and can take minutes")
        await until(lambda: destination.stamp is not None, math.inf)


async def run(options: argparse.Namespace) -> None:
    RNS.Reticulum(str(options.config), loglevel=RNS.LOG_ERROR)
    if options.proxy:
        listener = await asyncio.start_server(Proxy(options.tor).serve, *options.proxy)
        print("proxy at {}:{}".format(*listener.sockets[0].getsockname()), flush=True)
    if options.serve:
        server = Server(options.serve, read_identity(options.identity or options.config / "jurat-identity"))
        await wait_for_stamp(server.destination)
        print(f"serving rns:{server.destination.hash.hex()}", flush=True)
    await asyncio.Event().wait()


def main() -> None:
    parser = argparse.ArgumentParser(prog="jurat-rns", description=__doc__)
    parser.add_argument("config", type=Path, help="Reticulum's directory, such as ~/.reticulum")
    for flag, purpose in [
        ("--serve", "offer the node that listens here, such as 127.0.0.1:8100"),
        ("--proxy", "listen here for commands and nodes, such as 127.0.0.1:9060"),
        ("--tor", "pass all other addresses to this SOCKS5 proxy instead of refusing them"),
    ]:
        parser.add_argument(flag, type=loopback_address, metavar="ADDRESS", help=purpose)
    parser.add_argument("--identity", type=Path, help="the served address's key [default: CONFIG/jurat-identity]")
    options = parser.parse_args()

    if not (options.serve or options.proxy):
        parser.error("give --serve, --proxy or both")
    # Reticulum would write a configuration that announces this machine on the local network.
    if not (options.config / "config").is_file():
        parser.error(f"there is no {options.config / 'config'}: write one that names your interfaces")

    os.umask(0o077)
    try:
        asyncio.run(run(options))
    except OSError as error:
        sys.exit(f"jurat-rns: {error}")


if __name__ == "__main__":
    main()
