"""CQL as the benchmarks speak it."""

import itertools
import os
import socket
import struct
import subprocess
import tempfile
import time
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple, Protocol

from servers import BUILD, Figures

REPLAY = os.path.join(BUILD, "bench/replay")
CONNECTIONS = 16  # the kernel deals them to the workers
READY_WAIT_S = 60


def number(n: int) -> bytes:
    """An int of CQL."""
    return n.to_bytes(4, "big")


def bind(*values: bytes) -> bytes:
    """What stands behind the beginning of an execution."""
    return len(values).to_bytes(2, "big") + b"".join(number(len(v)) + v for v in values)


class Login(NamedTuple):
    role: str
    password: str


class Connection:
    """Sends prepared statements and does not look at the rows: a driver would need longer for them than a server."""

    STARTUP, PREPARE, EXECUTE, QUERY, AUTH_RESPONSE, ERROR = 1, 9, 10, 7, 15, 0
    HEADER = struct.Struct(">BBHBI")
    IN_FLIGHT = 256

    def __init__(self, host: str, port: int, login: Login | None = None) -> None:
        self.socket = socket.create_connection((host, port), timeout=300)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.answers = self.socket.makefile("rb")
        self.call(self.STARTUP, struct.pack(">HH11sH5s", 1, 11, b"CQL_VERSION", 5, b"3.0.0"))
        if login:
            token = f"\0{login.role}\0{login.password}".encode()
            self.call(self.AUTH_RESPONSE, number(len(token)) + token)

    def send(self, frames: list[tuple[int, bytes]]) -> None:
        self.socket.sendall(b"".join(self.HEADER.pack(4, 0, 0, opcode, len(body)) + body for opcode, body in frames))

    def receive(self) -> bytes:
        _, _, _, kind, size = self.HEADER.unpack(self.answers.read(self.HEADER.size))
        body = self.answers.read(size)
        assert kind != self.ERROR, body
        return body

    def call(self, opcode: int, body: bytes) -> bytes:
        self.send([(opcode, body)])
        return self.receive()

    def ask(self, text: str) -> None:
        one = 1
        self.call(self.QUERY, struct.pack(">I", len(text)) + text.encode() + struct.pack(">HB", one, 0))

    def prepare(self, text: str) -> bytes:
        """What its executions begin with."""
        prepared = self.call(self.PREPARE, struct.pack(">I", len(text)) + text.encode())
        size, = struct.unpack_from(">H", prepared, 4)
        one, values, without_metadata = 1, 1, 2
        return prepared[4:6 + size] + struct.pack(">HB", one, values | without_metadata)

    def execute_all(self, bodies: Iterator[bytes]) -> None:
        """Some are always on their way."""
        before = 0
        while some := [(self.EXECUTE, b) for b in itertools.islice(bodies, self.IN_FLIGHT)]:
            self.send(some)
            for _ in range(before):
                self.receive()
            before = len(some)
        for _ in range(before):
            self.receive()


def connect_when_ready(address: str, port: int, login: Login | None) -> Connection:
    """A new cluster creates its first role some time after its start."""
    end_s = time.monotonic() + READY_WAIT_S
    while True:
        try:
            return Connection(address, port, login)
        except AssertionError:
            if time.monotonic() > end_s:
                raise
            time.sleep(0.2)


class Target(Protocol):
    """What a recording is sent to."""

    address: str
    native: int

    def cpu_s(self) -> float: ...


class Recording:
    """Executions of prepared statements, to be sent as often as one likes by a client that costs next to nothing."""

    def __init__(self, bodies: Iterable[bytes]) -> None:
        self.file = tempfile.NamedTemporaryFile(prefix="ilion-bench-")
        header = Connection.HEADER
        self.file.write(b"".join(header.pack(4, 0, k % 32768, Connection.EXECUTE, len(b)) + b for k, b in enumerate(bodies)))
        self.file.flush()

    def play(self, node: Target, seconds: float = 0, in_flight: int = 512, command: Sequence[str] = ()) -> Figures:
        """For so long, or once, with so many in flight on each connection: answers, seconds, client_cpu_s; and the
        processor time of the node."""
        before = node.cpu_s()
        what = (self.file.name, node.address, node.native, CONNECTIONS, in_flight, seconds)
        said = subprocess.run([*command, REPLAY, *map(str, what)], check=True, stdout=subprocess.PIPE, text=True).stdout
        return {**{name: float(value) for name, value in map(str.split, said.splitlines())}, "cpu_s": node.cpu_s() - before}
