"""A pipelining CQL client that checks each answer against what its request expects."""

import socket
import ssl
import time
from collections.abc import Iterable, Sequence
from typing import NamedTuple

import lz4.block

import wire
from checked_client import HAS_MORE_PAGES, PAGE_SIZE, PAGING_STATE, PREPARED, SKIP_METADATA, TIMESTAMP, UNLOGGED, VALUES
from connection import Connection, Login
from features.data import Value, bigint, fields, int32, short, sized
from result_reader import Reader

ROWS, SCHEMA_CHANGE = 2, 5  # kinds of results
NO_METADATA = 4
COMPRESSED, TRACED = 1, 2  # flags of a frame
LOGGED, COUNTER = 0, 2
PAGE_ROWS, UNPAGED = 5000, -1
APPLIED = b"\1"


class Failed(Exception):
    """The server refused a request, or gave a wrong answer."""


class Expected(NamedTuple):
    rows: int | None = None  # None accepts any answer but an error
    first: bytes | None = None  # the first cell


ANY, DONE = Expected(), Expected(1, APPLIED)


class Request(NamedTuple):
    opcode: int
    body: bytes
    expected: Expected = ANY
    flags: int = 0


class Answer(NamedTuple):
    kind: int
    body: bytes
    rows: int = 0
    cells_at: int = 0
    paging_state: bytes = b""  # with its length

    def cells(self) -> list[bytes]:
        reader, found = Reader(self.body), []
        reader.at = self.cells_at
        while reader.at < len(self.body):
            found.append(reader.bytes())
        return found

    def check(self, expected: Expected) -> None:
        if expected.rows is not None and self.rows != expected.rows:
            raise Failed(f"{self.rows} rows instead of {expected.rows}")
        if expected.first is not None and not self.body.startswith(sized(expected.first), self.cells_at):
            raise Failed(f"the first cell is {self.cells()[0]!r:.60} instead of {expected.first!r:.60}")


def parse_result(body: bytes) -> Answer:
    if body[3] != ROWS:
        return Answer(body[3], body)
    at, state = 12, b""
    if body[7] & HAS_MORE_PAGES:
        state = body[at:at + 4 + int.from_bytes(body[at:at + 4], "big")]
        at += len(state)
    if not body[7] & NO_METADATA:
        reader = Reader(body)
        reader.take(4)
        reader.metadata()
        at = reader.at
    return Answer(ROWS, body, int.from_bytes(body[at:at + 4], "big"), at + 4, state)


def now() -> bytes:
    return bigint(time.time_ns() // 1000)


class Transport(NamedTuple):
    version: int = 4
    compressed: bool = False  # with LZ4; only in version 4
    tls: ssl.SSLContext | None = None
    login: Login | None = None


class Client:
    def __init__(self, address: str, port: int, consistency: int, transport: Transport = Transport()) -> None:
        self.socket = socket.create_connection((address, port), timeout=300)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if transport.tls:
            self.socket = transport.tls.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.input = self.socket.makefile("rb", 1 << 18)
        self.version, self.consistency = transport.version, short(consistency)
        self.compresses = self.has_checksums = False
        self.unwrapped = b""
        options = [b"CQL_VERSION", b"3.0.0", *[b"COMPRESSION", b"lz4"] * transport.compressed]
        self.ask(Request(wire.STARTUP, short(len(options) // 2) + b"".join(short(len(o)) + o for o in options)))
        self.compresses, self.has_checksums = transport.compressed, transport.version == 5
        if login := transport.login:
            self.ask(Request(Connection.AUTH_RESPONSE, sized(f"\0{login.role}\0{login.password}".encode())))

    def close(self) -> None:
        self.input.close()
        self.socket.close()

    def frame(self, stream: int, request: Request) -> bytes:
        body, flags = request.body, request.flags
        if self.compresses:
            body, flags = int32(len(body)) + lz4.block.compress(body, store_size=False), flags | COMPRESSED
        frame: bytes = wire.frame(request.opcode, body, stream, self.version, flags)
        return frame

    def read(self, size: int) -> bytes:
        if self.has_checksums:
            while len(self.unwrapped) < size and (header := self.input.read(6)):
                self.unwrapped += self.input.read((int.from_bytes(header[:3], "little") & wire.PAYLOAD_MAX) + 4)[:-4]
            data, self.unwrapped = self.unwrapped[:size], self.unwrapped[size:]
        else:
            data = self.input.read(size)
        if len(data) < size:
            raise ConnectionError("the server closed the connection")
        return data

    def receive(self) -> tuple[int, Answer | Failed]:
        _, flags, stream, opcode, size = wire.HEADER.unpack(self.read(wire.HEADER.size))
        body = self.read(size)
        if flags & COMPRESSED:
            body = lz4.block.decompress(body[4:], uncompressed_size=int.from_bytes(body[:4], "big"))
        if flags & TRACED:
            body = body[16:]
        if flags & wire.WARNING:
            body = wire.without_warnings(body)
        if opcode == wire.ERROR:
            return stream, Failed(Reader(body[4:]).string())
        return stream, parse_result(body) if opcode == wire.RESULT else Answer(0, body)

    def attempt(self, requests: Sequence[Request]) -> list[Answer | Failed]:
        """Sends them at once. Returns the answers and the refusals, and raises Failed only for a wrong answer."""
        frames = b"".join([self.frame(stream, request) for stream, request in enumerate(requests)])
        self.socket.sendall(wire.checked(frames) if self.has_checksums else frames)
        outcomes = [self.receive() for _ in requests]
        for stream, outcome in outcomes:
            if isinstance(outcome, Answer):
                outcome.check(requests[stream].expected)
        return [outcome for _, outcome in outcomes]

    def ask_all(self, requests: Sequence[Request]) -> list[Answer]:
        answers = []
        for outcome in self.attempt(requests):
            if isinstance(outcome, Failed):
                raise outcome
            answers.append(outcome)
        return answers

    def ask(self, request: Request) -> Answer:
        return self.ask_all([request])[0]

    def options(self, flags: int) -> bytes:
        return self.consistency + (int32(flags) if self.version == 5 else bytes([flags]))

    def literal(self, query: str, expected: Expected = ANY) -> Request:
        body = sized(query.encode()) + self.options(PAGE_SIZE | TIMESTAMP) + int32(PAGE_ROWS) + now()
        return Request(wire.QUERY, body, expected)

    def prepare(self, query: str, expected: Expected = ANY, page_rows: int = PAGE_ROWS) -> "Prepared":
        body = self.ask(Request(wire.PREPARE, sized(query.encode()) + int32(0) * (self.version == 5))).body
        end = 6 + body[5]
        if self.version == 5:
            end += 2 + body[end + 1]  # the id of the result's metadata
        return Prepared(self, body[4:end], expected, page_rows)


class Prepared:
    """Calling it makes a request with these values."""

    FLAGS = VALUES | SKIP_METADATA | PAGE_SIZE | TIMESTAMP

    def __init__(self, client: Client, identifier: bytes, expected: Expected, page_rows: int) -> None:
        self.client, self.identifier, self.expected, self.page = client, identifier, expected, int32(page_rows)
        self.head = identifier + client.options(self.FLAGS)

    def __call__(self, *values: Value) -> Request:
        return Request(wire.EXECUTE, self.head + short(len(values)) + fields(values) + self.page + now(), self.expected)

    def batch(self, rows: Iterable[Sequence[Value]], kind: int = UNLOGGED) -> Request:
        statements = [bytes([PREPARED]) + self.identifier + short(len(row)) + fields(row) for row in rows]
        body = bytes([kind]) + short(len(statements)) + b"".join(statements) + self.client.options(TIMESTAMP) + now()
        return Request(wire.BATCH, body, self.expected)

    def read_pages(self, *values: Value) -> int:
        """Returns the number of rows, which is checked for all pages together."""
        answer = first = self.client.ask(self(*values)._replace(expected=ANY))
        rows = answer.rows
        head = self.identifier + self.client.options(self.FLAGS | PAGING_STATE) + short(len(values)) + fields(values) + self.page
        while answer.paging_state:
            answer = self.client.ask(Request(wire.EXECUTE, head + answer.paging_state + now()))
            rows += answer.rows
        first._replace(rows=rows).check(self.expected)
        return rows
