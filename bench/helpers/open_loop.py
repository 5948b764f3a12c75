"""A client that sends requests when they are due, whatever the server answers. The kernel discards the answers' bodies,
so large results cost it next to nothing."""

import dataclasses
import itertools
import selectors
import socket
import time
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from connection import Connection, Login

HEADER = Connection.HEADER
STREAMS = 32768


class Outcome(NamedTuple):
    """Times count from the client's start."""

    due_s: float
    ended_s: float
    has_result: bool
    number: int  # of the request, in the order of sending

    @property
    def latency_s(self) -> float:
        return self.ended_s - self.due_s


@dataclasses.dataclass
class Link:
    socket: socket.socket
    unsent: bytearray = dataclasses.field(default_factory=bytearray)
    asked: dict[int, tuple[float, int]] = dataclasses.field(default_factory=dict)  # due time and number, by stream
    header: bytes = b""
    body_left: int = 0
    next_stream: int = 0


class OpenLoop:
    """A request that finds its connection without a free stream or with a full buffer fails at once, as in a driver."""

    UNSENT_MAX = 8 << 20

    def __init__(self, hosts: Sequence[str], port: int, connections_each: int, login: Login | None = None) -> None:
        self.connections = [Connection(host, port, login) for host in hosts for _ in range(connections_each)]
        self.links = [Link(c.socket) for c in self.connections]
        self.turns = itertools.cycle(self.links)
        self.selector = selectors.DefaultSelector()
        for link in self.links:
            link.socket.setblocking(False)
            self.selector.register(link.socket, selectors.EVENT_READ, link)
        self.discarded = bytearray(1 << 20)
        self.outcomes: list[Outcome] = []
        self.numbers = itertools.count()
        self.began = time.monotonic()

    def close(self) -> None:
        for c in self.connections:
            c.answers.close()
            c.socket.close()

    def now_s(self) -> float:
        return time.monotonic() - self.began

    def pending(self) -> int:
        return sum(len(link.asked) for link in self.links)

    def run_at(self, rate: float, seconds: float, bodies: Iterator[bytes]) -> None:
        start_s = self.now_s()
        for i in range(int(rate * seconds)):
            due_s = start_s + i / rate
            while (left_s := due_s - self.now_s()) > 0:
                self.poll(left_s)
            self.send(next(bodies), due_s)
            if i % len(self.links) == 0:
                self.poll(0)

    def run_closed(self, in_flight: int, seconds: float, bodies: Iterator[bytes]) -> None:
        end_s = self.now_s() + seconds
        while self.now_s() < end_s:
            for _ in range(in_flight - self.pending()):
                self.send(next(bodies), self.now_s())
            self.poll(end_s - self.now_s())

    def drain(self, seconds: float) -> None:
        """Requests that are still unanswered then count as failed. The client must not be used afterwards."""
        end_s = self.now_s() + seconds
        while self.pending() and self.now_s() < end_s:
            self.poll(end_s - self.now_s())
        self.outcomes += [Outcome(due_s, self.now_s(), False, n) for link in self.links for due_s, n in link.asked.values()]

    def send(self, body: bytes, due_s: float) -> None:
        link, number = next(self.turns), next(self.numbers)
        if link.next_stream in link.asked or len(link.unsent) > self.UNSENT_MAX:
            self.outcomes.append(Outcome(due_s, self.now_s(), False, number))
            return
        link.asked[link.next_stream] = due_s, number
        link.unsent += HEADER.pack(4, 0, link.next_stream, Connection.EXECUTE, len(body)) + body
        link.next_stream = (link.next_stream + 1) % STREAMS
        self.flush(link)

    def flush(self, link: Link) -> None:
        try:
            del link.unsent[:link.socket.send(link.unsent)]
        except BlockingIOError:
            pass
        self.selector.modify(link.socket, selectors.EVENT_READ | (selectors.EVENT_WRITE if link.unsent else 0), link)

    def poll(self, seconds: float) -> None:
        for key, events in self.selector.select(seconds):
            if events & selectors.EVENT_WRITE:
                self.flush(key.data)
            if events & selectors.EVENT_READ:
                self.receive(key.data)

    def receive(self, link: Link) -> None:
        try:
            while True:
                self.receive_answer(link)
        except BlockingIOError:
            pass

    def receive_answer(self, link: Link) -> None:
        """Goes on where it was interrupted by BlockingIOError."""
        while len(link.header) < HEADER.size:
            part = link.socket.recv(HEADER.size - len(link.header))
            if not part:
                raise ConnectionError("the server has closed a connection")
            link.header += part
            link.body_left = HEADER.unpack(link.header)[4] if len(link.header) == HEADER.size else 0
        while link.body_left:
            n = link.socket.recv_into(self.discarded, min(link.body_left, len(self.discarded)), socket.MSG_TRUNC)
            if not n:
                raise ConnectionError("the server has closed a connection")
            link.body_left -= n
        _, _, stream, opcode, _ = HEADER.unpack(link.header)
        link.header = b""
        due_s, number = link.asked.pop(stream)
        self.outcomes.append(Outcome(due_s, self.now_s(), opcode != Connection.ERROR, number))
