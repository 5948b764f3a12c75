"""Vector search beside Apache Cassandra 5.0, which comes from Maven, and beside hnswlib alone, the limit of a server.

Each gets the same clustered vectors under cosine, and is asked for the 10 nearest of further vectors from the same
clusters. Everything is measured in CPU time of the server's process.
"""

import argparse
import contextlib
import functools
import itertools
import statistics
import struct
import sys
import time
from collections.abc import Callable, Sequence
from typing import NamedTuple

import hnswlib
import numpy as np
import numpy.typing as npt

import cassandra5
import report
from connection import Connection, bind, number
from parts import Row, row, tell
from servers import Ilion, Process, cpu_s, free_port, in_turns, settle, stopped

DIMENSION, K, QUERIES = 384, 10, 5000
CHECKED = 500  # queries whose exact answers are computed
SPREAD = 0.5  # of a cluster, where the centers have 1
IN_FLIGHT = 8
RECALL_GOAL, RATE_GOAL = 0.95, 3
WIDTHS = (10, 12, 15, 20, 25, 30, 40, 50, 60, 80, 100, 130, 160, 200, 250, 300, 400, 500, 700, 1000)
Vectors = npt.NDArray[np.float32]
Search = Callable[[int], Sequence[Sequence[int]]]  # the answers to the checked queries, at a LIMIT or ef


class Data:
    def __init__(self, rows: int, clusters: int) -> None:
        random = np.random.default_rng(1)
        centers = random.standard_normal((clusters, DIMENSION), np.float32)
        every = centers[random.integers(clusters, size=rows + QUERIES)]
        every += SPREAD * random.standard_normal(every.shape, np.float32)
        every /= np.linalg.norm(every, axis=1, keepdims=True)
        self.rows: Vectors = every[:rows]
        self.queries: Vectors = every[rows:]
        self.nearest = [set(np.argpartition(-np.einsum("ij,j", self.rows, q), K)[:K]) for q in self.queries[:CHECKED]]

    def recall(self, answers: Sequence[Sequence[int]]) -> float:
        return statistics.mean(len(exact.intersection(found[:K])) / K for exact, found in zip(self.nearest, answers))

    def least_width(self, name: str, search: Search, goal: float) -> tuple[int, float]:
        """The least LIMIT or ef whose recall reaches the goal, or else the greatest; and its recall."""
        for width in WIDTHS:
            recall = self.recall(search(width))
            tell(f"{name} at {width}: recall {recall:.3f}")
            if recall >= goal:
                break
        return width, recall


def encoded(vector: Vectors) -> bytes:
    return vector.astype(">f4").tobytes()


class Server:
    def __init__(self, name: str, host: str, port: int, process: Process, data: Data) -> None:
        self.name, self.process, self.data = name, process, data
        self.connection = Connection(host, port)
        for text in ("KEYSPACE bench WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
                     f"TABLE bench.vectors (k int PRIMARY KEY, v vector<float, {DIMENSION}>)",
                     "INDEX ON bench.vectors (v) USING 'sai' WITH OPTIONS = {'similarity_function': 'COSINE'}"):
            self.connection.ask("CREATE " + text)
        self.select = self.connection.prepare("SELECT k FROM bench.vectors ORDER BY v ANN OF ? LIMIT ?")
        self.queries = itertools.cycle([encoded(q) for q in data.queries])

    def build(self, finish: Callable[[], None]) -> float:
        """CPU seconds from the first INSERT until every SSTable has its graph and no compaction is left."""
        insert = self.connection.prepare("INSERT INTO bench.vectors (k, v) VALUES (?, ?)")
        before = cpu_s(self.process)
        for k, v in enumerate(self.data.rows):  # Cassandra fails writes when it has more of them in flight than cores
            self.connection.call(Connection.EXECUTE, insert + bind(number(k), encoded(v)))
        finish()
        used = cpu_s(self.process) - before
        tell(f"{self.name} was built in {used:.1f} CPU seconds")
        return used

    def search(self, limit: int) -> list[list[int]]:
        answers = (self.connection.call(Connection.EXECUTE, self.select + bind(encoded(q), number(limit)))
                   for q in self.data.queries[:CHECKED])
        return [[k for _, k in struct.iter_unpack(">ii", answer[16:])] for answer in answers]

    def rate(self, limit: int, seconds: float) -> float:
        """Queries for each CPU-second."""
        before, end, done = cpu_s(self.process), time.monotonic() + seconds, 0
        while time.monotonic() < end:
            self.connection.send([(Connection.EXECUTE, self.select + bind(q, number(limit)))
                                  for q in itertools.islice(self.queries, IN_FLIGHT)])
            for _ in range(IN_FLIGHT):
                self.connection.receive()
            done += IN_FLIGHT
        return done / (cpu_s(self.process) - before)


class Library(NamedTuple):
    build_s: float
    ef: int
    recall: float
    rate: float


def measure_library(data: Data, goal: float) -> Library:
    """With Cassandra's parameters: 16 connections, and a beam of 100 while building."""
    index = hnswlib.Index("ip", DIMENSION)
    index.init_index(len(data.rows), M=16, ef_construction=100)
    index.set_num_threads(1)
    before = time.process_time()
    index.add_items(data.rows)
    build_s = time.process_time() - before

    def search(ef: int) -> list[list[int]]:
        index.set_ef(ef)
        return list(index.knn_query(data.queries[:CHECKED], K)[0].tolist())

    ef, recall = data.least_width("hnswlib", search, goal)
    before = time.process_time()
    index.knn_query(data.queries, K)
    return Library(build_s, ef, recall, QUERIES / (time.process_time() - before))


def measure(data: Data, peer: cassandra5.Cassandra, args: argparse.Namespace, ends: contextlib.ExitStack) -> list[Row]:
    theirs = Server("Cassandra", peer.address, cassandra5.PORT, peer.process, data)
    their_build_s = theirs.build(peer.settle)
    their_limit, their_recall = data.least_width(theirs.name, theirs.search, RECALL_GOAL)
    their_rate = functools.partial(theirs.rate, their_limit)
    if not args.cold:
        cassandra5.warm_up("vector search", lambda: their_rate(10), peer.process)
    admin_port = free_port()
    node = ends.enter_context(contextlib.closing(Ilion(pinned=False, more={"admin_port": admin_port}))).wait()
    ours = Server("Ilion", node.address, node.native, node.process, data)
    with stopped([peer.process]):
        build_s = ours.build(lambda: settle(admin_port))
        plain_recall = data.recall(ours.search(K))
        limit, recall = data.least_width(ours.name, ours.search, their_recall)
        ours.rate(limit, args.seconds)
        library = measure_library(data, their_recall)
    rates = in_turns(([node.process], lambda: ours.rate(limit, args.seconds)),
                     ([peer.process], lambda: their_rate(args.seconds)), args.turns)
    return [
        ("recall at 10 with LIMIT 10 (beside: Cassandra)", f"{plain_recall:.3f}", f"{data.recall(theirs.search(K)):.3f}", "",
         f"{RECALL_GOAL}", plain_recall >= RECALL_GOAL),
        row(f"queries per CPU-second at recall {recall:.3f}, LIMIT {limit} (beside: Cassandra at {their_recall:.3f}, "
            f"LIMIT {their_limit})", rates, RATE_GOAL),
        row(f"the same (beside: hnswlib alone at {library.recall:.3f}, ef {library.ef})",
            [(rate, library.rate) for rate, _ in rates]),
        ("CPU time to load and build (beside: Cassandra)", f"{build_s:.0f} s", f"{their_build_s:.0f} s",
         f"{their_build_s / build_s:.2f} x", "1 x", build_s <= their_build_s),
        ("the same (beside: hnswlib alone)", f"{build_s:.0f} s", f"{library.build_s:.0f} s",
         f"{library.build_s / build_s:.2f} x", "", True)]


def main() -> int:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--rows", type=int, default=200_000)
    p.add_argument("--clusters", type=int, default=200)
    p.add_argument("--turns", type=int, default=8)
    p.add_argument("--seconds", type=float, default=3, help="of a turn")
    p.add_argument("--cold", action="store_true", help="do not warm Cassandra up: only to try the benchmark")
    p.add_argument("--write", metavar="FILE", help="also put the table into this file")
    args = p.parse_args()
    data = Data(args.rows, args.clusters)
    conditions = report.Conditions()
    with cassandra5.serving() as peer, contextlib.ExitStack() as ends:
        rows = measure(data, peer, args, ends)
    text = (f"Made by `bench/run vectors` {conditions.text()}; medians of {args.turns} turns. {args.rows:,} vectors of {DIMENSION} "
            f"dimensions in {args.clusters:,} Gaussian clusters, cosine, one node. Cassandra {cassandra5.VERSION} is "
            f"{'cold' if args.cold else 'warm'}. It gets the least LIMIT whose first 10 rows reach a recall of {RECALL_GOAL}; "
            "Ilion and hnswlib must reach Cassandra's recall. A build lasts from the first INSERT until all rows are flushed, "
            "compacted and indexed. hnswlib is Debian's build, without AVX; it has floats in memory and reads no rows.\n\n"
            + report.table(("what", "Ilion", "beside", "ratio", "goal"), rows))
    report.publish("Vector search", text, args.write)
    return 0 if all(r[-1] for r in rows) else 1


if __name__ == "__main__":
    sys.exit(main())
