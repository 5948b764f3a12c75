"""One node under a long mixed load, with a kill in the middle. The client checks every read, and at the end every row."""

import array
import contextlib
import os
import pathlib
import random
import statistics
import time
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import memory
import values
from checked_client import ONE, Client, Request, pages, prepare, rows_of
from connection import Connection
from parts import Row, tell
from servers import Ilion, rss_kib, size_of
from workloads import INT, result_of

MEMORY_MIB, RATE = 8192, 5000
CONNECTIONS, LOAD_IN_FLIGHT, TICK_S, PAGE_ROWS = 4, 256, 0.004, 5000
GROWTH_GOALS = {"memory": 1.1, "descriptors": 1.5, "p99": 2}  # the last quarter of the run over the second


class Documents:
    """Rows of one value, which begins with its version. A tick has at most one request for each row."""

    def __init__(self, rows: int, kind: str) -> None:
        self.pool, self.versions = values.pool_of(kind), array.array("i", bytes(4 * rows))
        self.random = random.Random(1)

    def connect(self, node: Ilion) -> None:
        self.connections = [Connection(node.address, node.native) for _ in range(CONNECTIONS)]
        self.connections[0].ask("CREATE KEYSPACE IF NOT EXISTS soak WITH replication = "
                                "{'class': 'SimpleStrategy', 'replication_factor': 1}")
        self.connections[0].ask("CREATE TABLE IF NOT EXISTS soak.t (k int PRIMARY KEY, v blob)")
        self.insert = prepare(self.connections, "INSERT INTO soak.t (k, v) VALUES (?, ?)")
        self.select = prepare(self.connections, "SELECT k, v FROM soak.t WHERE k = ?")
        self.client = Client(self.connections)

    def cells(self, row: int) -> bytes:
        version = self.versions[row]
        return (INT.pack(4, row) + INT.pack(values.VALUE_BYTES, version)
                + values.value_of(self.pool, values.VALUE_BYTES - 4, row, version))

    def write(self, row: int) -> Request:
        self.versions[row] += 1
        return Request(self.insert.execute(ONE, self.cells(row)))

    def read(self, row: int) -> Request:
        return Request(self.select.execute(ONE, INT.pack(4, row)), lambda result: rows_of(result) == result_of([self.cells(row)]))

    def tick(self, n: int) -> list[Request]:
        rows = self.random.sample(range(len(self.versions)), n)
        return [(self.read if i % 2 else self.write)(row) for i, row in enumerate(rows)]

    def count_wrong_rows(self) -> int:
        """Reads the whole table. A missing row counts too."""
        size, is_right = len(self.cells(0)), bytearray(len(self.versions))
        for _, page in pages(self.connections[0], prepare(self.connections, "SELECT k, v FROM soak.t"), b"", PAGE_ROWS):
            for at in range(0, len(page), size):
                row = INT.unpack_from(page, at)[1]
                is_right[row] = page[at:at + size] == self.cells(row)
        return is_right.count(0)


class Minute(NamedTuple):
    memory: float  # in MiB
    descriptors: int
    p99: float  # of the ticks, in milliseconds
    failed: int


def run_minute(node: Ilion, table: Documents) -> Minute:
    """A tick's latency counts from when it was due until its last answer."""
    begun, latencies, failed = time.monotonic(), [], 0
    for due in (begun + i * TICK_S for i in range(round(60 / TICK_S))):
        requests = table.tick(round(RATE * TICK_S))
        time.sleep(max(0, due - time.monotonic()))
        outcome = table.client.run(requests, len(requests))
        latencies.append(time.monotonic() - due)
        failed += outcome.errors + outcome.wrong
    return Minute(rss_kib(node.process) / 1024, len(os.listdir(f"/proc/{node.process.pid}/fd")),
                  1000 * statistics.quantiles(latencies, n=100)[-1], failed)


def growth_rows(minutes: Sequence[Minute]) -> Iterator[Row]:
    """Both quarters end a period that begins with empty caches."""
    quarter = len(minutes) // 4
    for (name, goal), unit in zip(GROWTH_GOALS.items(), (" MiB", "", " ms")):
        before, after = (statistics.median(getattr(m, name) for m in part)
                         for part in (minutes[quarter:2 * quarter], minutes[-quarter:]))
        yield (f"{name} in the last quarter, beside the second", f"{after:,.1f}{unit}", f"{before:,.1f}{unit}",
               f"{after / before:.2f} x", f"at most {goal:g} x", after <= goal * before)


def measure(daemon: str, rows: int, kind: str, duration_minutes: int) -> Iterator[Row]:
    table, minutes = Documents(rows, kind), list[Minute]()
    with memory.enforced(MEMORY_MIB) as limit, contextlib.closing(Ilion(pinned=False, command=(*limit, daemon)).wait()) as node:
        table.connect(node)
        tell(f"loading {rows:,} rows")
        failed = table.client.run(map(table.write, range(rows)), LOAD_IN_FLIGHT).errors
        for number in range(duration_minutes):
            if number == duration_minutes // 2:
                yield "start after the kill", f"{node.restart_after_kill_s():.1f} s", "", "", "", True
                table.connect(node)
            minutes.append(m := run_minute(node, table))
            tell(f"minute {number + 1}: {m.memory:,.0f} MiB, {m.descriptors} descriptors, p99 of {m.p99:.1f} ms, "
                 f"{m.failed} failed, {size_of(pathlib.Path(node.dir, 'data', 'data')) / 1e6:,.0f} MB of files")
        failed += sum(m.failed for m in minutes)
        tell("reading all rows")
        wrong = table.count_wrong_rows()
    yield from growth_rows(minutes)
    yield "failed or wrong requests; wrong or missing rows", f"{failed}; {wrong}", "", "", "none", not failed and not wrong
