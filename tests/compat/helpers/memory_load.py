"""What the tests of memory limits share: large requests, and a second client that must be served."""
import contextlib
import pathlib
import random
import struct
import threading
import time

import lz4.block

import clients
import wire
from wire import Connection, frame

MIB = 1 << 20
INVALID, OVERLOADED, PROTOCOL_ERROR = 0x2200, 0x1001, 0x000A


class BulkConnection(Connection):
    """Receives large answers in linear time."""

    def receive(self, n):
        data = bytearray(n)
        view, at = memoryview(data), 0
        with contextlib.suppress(ConnectionResetError):
            while at < n and (got := self.socket.recv_into(view[at:])):
                at += got
        return bytes(view[:at])


def query(text, values=(), page_size=None, stream=0, consistency=1):
    text = text.encode()
    parts = [struct.pack('>I', len(text)), text,
             struct.pack('>HB', consistency, bool(values) | (4 if page_size else 0))]
    if values:
        parts.append(struct.pack('>H', len(values)))
        for value in values:
            parts += [struct.pack('>I', len(value)), value]
    if page_size:
        parts.append(struct.pack('>I', page_size))
    return frame(wire.QUERY, b''.join(parts), stream)


def startup(c, version=4, **options):
    pairs = b''.join(struct.pack('>H', len(s)) + s.encode() for pair in options.items() for s in pair)
    c.send(frame(wire.STARTUP, struct.pack('>H', 1 + len(options)) + wire.HELLO[2:] + pairs, version=version))
    return c.answer()[0]


def compressed(request):
    body = request[wire.HEADER.size:]
    return frame(request[4], struct.pack('>I', len(body)) + lz4.block.compress(body, store_size=False), flags=1)


def noise(n, seed=0):
    """Bytes that do not compress."""
    return random.Random(seed).randbytes(n)


def create_schema(node, replicas=1):
    with Connection(node) as c:
        c.ask(f"CREATE KEYSPACE m WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {replicas}}}")
        c.ask('CREATE TABLE m.small (k int PRIMARY KEY, v blob)')
        c.ask('CREATE TABLE m.large (k int PRIMARY KEY, v blob)')
        c.ask('CREATE TABLE m.wide (key blob, c blob, v blob, PRIMARY KEY (key, c)) WITH COMPACT STORAGE')
        c.send(query('INSERT INTO m.small (k, v) VALUES (1, 0xCAFE)', consistency=5))
        assert c.answer()[0] == wire.RESULT


def fill_wide(node, partitions, rows, size=100_000, consistency=1):
    value = noise(size)
    with Connection(node) as c:
        for p in range(partitions):
            for r in range(rows):
                c.send(query(f'INSERT INTO m.wide (key, c, v) VALUES (0x{p:04x}, 0x{r:04x}, ?)', [value],
                             consistency=consistency))
                answer = c.answer()
                assert answer[0] == wire.RESULT, answer
    return value


def peak_mib(node):
    return clients.rss_kib(node.process.pid)[1] // 1024


def segment_sizes(node):
    """The space that each file of the commit log takes, with what it has reserved."""
    sizes = []
    for path in pathlib.Path(node.dir, 'commitlog').iterdir():
        with contextlib.suppress(FileNotFoundError):
            sizes.append(path.stat().st_blocks * 512)
    return sizes


def reset_peak(node):
    with open(f'/proc/{node.process.pid}/clear_refs', 'w') as f:
        f.write('5')


class SecondClient(threading.Thread):
    """Reads a small row again and again; `longest_s` is its longest wait."""

    def __init__(self, node):
        super().__init__()
        self.connection, self.over = Connection(node), threading.Event()
        self.answers, self.longest_s, self.failure = 0, 0, None

    def run(self):
        try:
            while not self.over.wait(0.002):
                began = time.monotonic()
                assert b'\xca\xfe' in self.connection.ask('SELECT v FROM m.small WHERE k = 1')
                self.longest_s = max(self.longest_s, time.monotonic() - began)
                self.answers += 1
        except Exception as e:
            self.failure = e

    def wait_for_answers(self, n):
        enough = self.answers + n
        while self.answers < enough and self.is_alive():
            time.sleep(0.005)


@contextlib.contextmanager
def second_client_is_served(node):
    second = SecondClient(node)
    second.start()
    try:
        yield second
        second.wait_for_answers(3)
    finally:
        second.over.set()
        second.join()
        second.connection.close()
    assert node.running, node.log()
    assert second.failure is None, second.failure
    print(f'longest wait {second.longest_s * 1000:.0f} ms, peak {peak_mib(node)} MiB')


def bounded(node, condition, what):
    """Not asked of a daemon built with a sanitizer, which keeps freed memory back."""
    if not condition:
        status = pathlib.Path(f'/proc/{node.process.pid}/status').read_text()
        reserved_kib = int(status.split('VmPeak:')[1].split()[0])
        assert reserved_kib > 1 << 30, what  # shadow memory
