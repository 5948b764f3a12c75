"""A client that keeps a number of prepared statements in flight, and checks every result."""

import dataclasses
import selectors
import struct
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple

from connection import Connection

ONE, QUORUM, ALL = 1, 4, 5
BATCH, UNLOGGED, PREPARED = 13, 1, 1
VALUES, SKIP_METADATA, PAGE_SIZE, PAGING_STATE, TIMESTAMP = 1, 2, 4, 8, 32
HAS_MORE_PAGES = 2
STALLED_S = 300  # without a request that succeeds


class Statement(NamedTuple):
    """Values are passed as the protocol has them: each one follows its length."""

    identifier: bytes  # with its length
    markers: int

    def execute(self, consistency: int, values: bytes, timestamp_us: int = 0) -> bytes:
        head = struct.pack(">HBH", consistency, VALUES | SKIP_METADATA | (TIMESTAMP if timestamp_us else 0), self.markers)
        return self.identifier + head + values + (timestamp_us.to_bytes(8, "big") if timestamp_us else b"")

    def in_batch(self, values: bytes) -> bytes:
        return bytes([PREPARED]) + self.identifier + self.markers.to_bytes(2, "big") + values


def prepare(connections: Sequence[Connection], text: str) -> Statement:
    """On each connection, because they may lead to different nodes."""
    identifier, = {c.prepare(text)[:-3] for c in connections}
    return Statement(identifier, text.count("?"))


def batch(statements: Sequence[bytes], timestamp_us: int) -> bytes:
    """An unlogged batch at ALL, for loading one partition."""
    return struct.pack(">BH", UNLOGGED, len(statements)) + b"".join(statements) + struct.pack(">HBq", ALL, TIMESTAMP, timestamp_us)


def rows_of(result: bytes) -> bytes:
    """The number of rows and their cells, of a result that has no metadata and no further page."""
    return result[12:]


def pages(connection: Connection, statement: Statement, values: bytes, page_rows: int) -> Iterator[tuple[int, bytes]]:
    """Reads at ONE, and yields the number of rows and the cells of each page."""
    state = b""
    while True:
        flags = VALUES | SKIP_METADATA | PAGE_SIZE | (PAGING_STATE if state else 0)
        result = connection.call(Connection.EXECUTE, statement.identifier + struct.pack(">HBH", ONE, flags, statement.markers)
                                 + values + page_rows.to_bytes(4, "big") + state)
        more = result[7] & HAS_MORE_PAGES
        state = result[12:16 + int.from_bytes(result[12:16], "big")] if more else b""
        rows = rows_of(result)[len(state):]
        yield int.from_bytes(rows[:4], "big"), rows[4:]
        if not more:
            return


class Request(NamedTuple):
    """It must be idempotent, because it is sent again after an error."""

    body: bytes
    accept: Callable[[bytes], bool] = lambda result: True  # called once, with the result; returns whether that is right
    opcode: int = Connection.EXECUTE


@dataclasses.dataclass
class Outcome:
    right: int = 0
    wrong: int = 0
    errors: int = 0
    last_error: bytes = b""


class Client:
    def __init__(self, connections: Sequence[Connection]) -> None:
        self.connections = connections
        self.selector = selectors.DefaultSelector()
        self.inputs = [b""] * len(connections)
        for i, connection in enumerate(connections):
            self.selector.register(connection.socket, selectors.EVENT_READ, i)

    def receive(self) -> Iterator[tuple[int, int, bytes]]:
        """Waits for answers, and yields the stream, the opcode and the body of each."""
        header = Connection.HEADER
        for key, _ in self.selector.select(1):
            if not (received := self.connections[key.data].socket.recv(1 << 17)):
                sys.exit("bench: a server closed the connection; it may have run out of memory")
            data, at = self.inputs[key.data] + received, 0
            while len(data) - at >= header.size:
                _, _, stream, opcode, size = header.unpack_from(data, at)
                if (end := at + header.size + size) > len(data):
                    break
                yield stream, opcode, data[at + header.size:end]
                at = end
            self.inputs[key.data] = data[at:]

    def send(self, requests: dict[int, Request]) -> None:
        """The keys are streams, each of which belongs to one connection."""
        outputs: dict[int, list[bytes]] = {}
        for stream, request in requests.items():
            frame = Connection.HEADER.pack(4, 0, stream, request.opcode, len(request.body)) + request.body
            outputs.setdefault(stream % len(self.connections), []).append(frame)
        for i, frames in outputs.items():
            self.connections[i].socket.sendall(b"".join(frames))

    def run(self, requests: Iterable[Request], in_flight: int) -> Outcome:
        """Sends all requests, and repeats each until it succeeds."""
        outcome, remaining, progress_s = Outcome(), iter(requests), time.monotonic()
        waiting = dict(zip(range(in_flight), remaining))
        self.send(waiting)
        while waiting:
            following = {}
            for stream, opcode, body in self.receive():
                if opcode == Connection.ERROR:
                    outcome.errors += 1
                    outcome.last_error = body
                    following[stream] = waiting[stream]
                    continue
                progress_s = time.monotonic()
                if waiting.pop(stream).accept(body):
                    outcome.right += 1
                else:
                    outcome.wrong += 1
                if request := next(remaining, None):
                    following[stream] = waiting[stream] = request
            if time.monotonic() - progress_s > STALLED_S:
                sys.exit(f"bench: no request has succeeded for {STALLED_S} s; the last error was {outcome.last_error!r}")
            self.send(following)
        return outcome
