#!/usr/bin/env python3
"""Queries by an index that find 100 rows, beside Apache Cassandra with the same ones, which comes from Maven; and what
a write to a table with two indexes costs a node."""

import argparse
import contextlib
import os
import pathlib
import random
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

import real_cassandra
import report
from connection import CONNECTIONS, Connection, Recording
from growth import NODETOOL
from parts import ratio_of, tell
from servers import Ilion, Process, free_port, stopped

EACH = 100  # rows of one value
WARM_UP = 2000  # queries until what runs on the JVM is compiled
TURNS, ROUNDS = 20, 5  # each round of writes has new nodes
QUERIES = 20  # one server's before the other one goes on
# Requests in flight on each connection, and the rows of a round.
DEPTHS = {1: 20_000, 32: 1_000_000, 512: 1_000_000}
TABLE_ID = "0b1d6e70-9c1f-4c7e-8a52-6f3c2a90de11"  # names a table's directory
SECOND_INDEX = "CREATE INDEX ON bench_indexes.indexed (w)"
SOURCE = pathlib.Path(__file__).parent / "programs" / "IndexedRows.java"


class Server:
    """One of the two, with the table `indexed`."""

    ROW = struct.Struct(">HiiiiiiI100s")

    def __init__(self, name: str, host: str, port: int, values: int, process: Process | None = None) -> None:
        self.name, self.connection, self.values, self.process = name, Connection(host, port), values, process
        self.make("DROP KEYSPACE IF EXISTS bench_indexes",
                  "CREATE KEYSPACE bench_indexes WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        self.make_table("indexed", f" WITH id = {TABLE_ID}")
        self.make("CREATE INDEX ON bench_indexes.indexed (v)")
        self.query = self.connection.prepare("SELECT k, x FROM bench_indexes.indexed WHERE v = ?")

    def make(self, *texts: str) -> None:
        for text in texts:
            self.connection.ask(text)

    def make_table(self, name: str, options: str = "") -> None:
        self.make(f"CREATE TABLE bench_indexes.{name} (k int PRIMARY KEY, v int, w int, x text){options}")

    def inserts(self, table: str, keys: range) -> Iterator[bytes]:
        insert = self.connection.prepare(f"INSERT INTO bench_indexes.{table} (k, v, w, x) VALUES (?, ?, ?, ?)")
        return (insert + self.ROW.pack(4, 4, k, 4, k % self.values, 4, k % 1000, 100, b"x" * 100) for k in keys)

    def write(self, table: str, keys: range) -> None:
        self.connection.execute_all(self.inserts(table, keys))

    def find(self, value: int) -> float:
        """Seconds for the rows of a value."""
        begun = time.monotonic()
        answer = self.connection.call(Connection.EXECUTE, self.query + struct.pack(">Hii", 1, 4, value))
        found, = struct.unpack_from(">i", answer, 12)
        assert found == EACH, f"{self.name} found {found} rows"
        return time.monotonic() - begun

    def wait(self) -> None:
        """Until the index is built."""
        while True:
            try:
                self.find(0)
                return
            except AssertionError:
                time.sleep(1)


class Written:
    """A node of its own for one of the two tables: its flushes and compactions are that table's."""

    def __init__(self, table: str, values: int) -> None:
        self.admin = free_port()
        self.node = Ilion(pinned=False, more={"worker_threads": os.cpu_count(), "admin_port": self.admin}).wait()
        self.table, self.server = table, Server("Ilion", "127.0.0.1", self.node.native, values)
        self.server.make_table("bare")
        self.server.make(SECOND_INDEX)
        self.begun_s = self.node.cpu_s()

    def write(self, keys: range, in_flight: int) -> None:
        Recording(self.server.inserts(self.table, keys)).play(self.node, in_flight=in_flight)

    def close(self) -> float:
        """The processor time that it took until all was in files, and it came to rest."""
        subprocess.run([NODETOOL, "-p", str(self.admin), "flush", "bench_indexes"], check=True)
        taken = 0.0
        while self.node.cpu_s() > taken + 0.002:
            taken = self.node.cpu_s()
            time.sleep(0.2)
        self.node.close()
        return taken - self.begun_s


def write_both(values: int, in_flight: int) -> tuple[float, float]:
    indexed, bare = Written("indexed", values), Written("bare", values)
    each = DEPTHS[in_flight] // TURNS
    for turn in range(TURNS):
        for table in indexed, bare:
            table.write(range(turn * each, (turn + 1) * each), in_flight)
    return indexed.close(), bare.close()


def cost_of_indexes(values: int, in_flight: int) -> tuple[str, str, str, bool]:
    name = f"processor time of a write with two indexes, over a bare one, {in_flight} in flight"
    ratio, text = ratio_of([write_both(values, in_flight) for _ in range(ROUNDS)])
    tell(f"{name}: {text}")
    return name, text, "2 x", ratio <= 2


@contextlib.contextmanager
def cassandra(address: str | None, rows: int) -> Iterator[Server]:
    """One that runs, which gets the rows as statements; or one from Maven that finds them as files."""
    if address:
        server = Server("Cassandra", address, real_cassandra.PORT, rows // EACH)
        server.write("indexed", range(rows))
        yield server
        return
    with tempfile.TemporaryDirectory(prefix="ilion-bench-") as data:
        files = pathlib.Path(data, "data", "bench_indexes", "indexed-" + TABLE_ID.replace("-", ""))
        files.mkdir(parents=True)
        real_cassandra.run_source(SOURCE, files, "bench_indexes.indexed", rows, rows // EACH)
        with real_cassandra.serving(data=files.parent.parent, options=()) as process:
            server = Server("Cassandra", real_cassandra.ADDRESS, real_cassandra.PORT, rows // EACH, process)
            server.wait()
            yield server


def compare(servers: list[Server], queries: int) -> list[float]:
    """Each one's median seconds of a query, in turns: who waits for its own is stopped, if it runs here."""
    times: list[list[float]] = [[] for _ in servers]
    for _ in range(0, queries, QUERIES):
        for server, found in zip(servers, times):
            with stopped([s.process for s in servers if s.process and s is not server]):
                found += [server.find(random.randrange(server.values)) for _ in range(QUERIES)]
    return [statistics.median(t) for t in times]


def main() -> int:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--rows", type=int, default=10_000_000)
    p.add_argument("--queries", type=int, default=1000)
    p.add_argument("--beside", metavar="ADDRESS", help="of a Cassandra that runs already, port 9042")
    p.add_argument("--write", metavar="FILE", help="also put the result into this file")
    args = p.parse_args()
    tell("writes with indexes and without")
    writes = [cost_of_indexes(args.rows // EACH, in_flight) for in_flight in DEPTHS]
    node = Ilion(pinned=False, more={"worker_threads": os.cpu_count()}).wait()
    try:
        own = Server("Ilion", "127.0.0.1", node.native, args.rows // EACH, node.process)
        own.make(SECOND_INDEX)
        tell(f"{args.rows:,} rows")
        own.write("indexed", range(args.rows))
        tell("the same rows in Cassandra, and its index")
        with cassandra(args.beside, args.rows) as other:
            tell(f"{WARM_UP:,} queries that do not count")
            compare([own, other], WARM_UP)
            tell(f"{ROUNDS} times {args.queries:,} that do")
            conditions = report.Conditions([s.process for s in (own, other) if s.process])
            found = [compare([own, other], args.queries) for _ in range(ROUNDS)]
            about = conditions.text()
    finally:
        node.close()
    ours, theirs = (statistics.median(times[k] for times in found) for k in (0, 1))
    _, faster = ratio_of([(b, a) for a, b in found], 1)
    tell(f"Cassandra {real_cassandra.VERSION} takes {theirs * 1000:.2f} ms, {faster}. Not for publication: "
         "its JVM is not warm and has a small heap.")
    text = (f"Measured by `bench/run indexes` {about}. {args.rows:,} rows, {EACH} of each value; a query takes "
            f"{ours * 1000:.2f} ms (median of {ROUNDS} rounds of {args.queries:,}, one at a time, in turns of {QUERIES}). "
            f"Writes: {CONNECTIONS} connections, a node for each table, flushes and compactions included; medians of "
            f"{ROUNDS} rounds of {TURNS} turns.\n\n"
            + report.table(("what", "measured", "goal"), writes))
    report.publish("Secondary indexes", text, args.write)
    return 0 if all(r[-1] for r in writes) else 1


if __name__ == "__main__":
    sys.exit(main())
