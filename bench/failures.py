"""Bursts beyond a ring's capacity: how much it still answers in time, and how soon it is back to normal.

The capacity is the rate of a closed loop. A burst sends a multiple of that in an open loop, and is followed by a tenth
of it. All requests are at QUORUM, and go to all nodes.
"""

import argparse
import contextlib
import itertools
import os
import statistics
import struct
import sys
from collections.abc import Callable, Iterator
from typing import NamedTuple

import report
from connection import Connection, bind, number
from open_loop import OpenLoop, Outcome
from parts import tell
from servers import Ilion, free_port

GOAL = 0.8
FACTORS = 2, 10
QUORUM, ALL = 4, 5
READ_TIMEOUT_S, WRITE_TIMEOUT_S = 5, 2
PARTITIONS, ROWS, VALUE_BYTES, TOMBSTONES, WRITE_BYTES = 16, 200, 10_000, 10_000, 20_000
CONNECTIONS_EACH, CAPACITY_IN_FLIGHT, CALM_SHARE, NORMAL_FACTOR = 2, 12, 0.1, 5
SMALL_NODE = {"request_memory_budget": "256MiB", "memtable_heap_space": "128MiB", "file_cache_size": "64MiB",
              "worker_threads": 2}


class Load(NamedTuple):
    name: str
    statement: str
    values: Callable[[int], bytes]  # of the nth request
    timeout_s: float


def of_partition(n: int) -> bytes:
    return bind(number(n % PARTITIONS))


def loads() -> list[Load]:
    value = os.urandom(WRITE_BYTES)
    return [
        Load("reads of 2 MB", "SELECT v FROM b.large WHERE k = ?", of_partition, READ_TIMEOUT_S),
        Load("reads of 10,000 tombstones", "SELECT v FROM b.queue WHERE k = ?", of_partition, READ_TIMEOUT_S),
        Load("writes of 20 KB", "INSERT INTO b.written (k, c, v) VALUES (?, 0, ?)", lambda n: bind(number(n % 10_000), value),
             WRITE_TIMEOUT_S),
    ]


def prepare(nodes: list[Ilion], statement: str, level: int) -> bytes:
    """Prepares it on every node, and returns what its executions begin with."""
    start = [Connection(node.address, node.native).prepare(statement) for node in nodes][0]
    return start[:-3] + struct.pack(">H", level) + start[-1:]


@contextlib.contextmanager
def filled_ring(size: int) -> Iterator[list[Ilion]]:
    ports = free_port(), free_port(), free_port()
    with contextlib.ExitStack() as ends:
        nodes = []
        for i in range(size):
            nodes.append(Ilion(f"127.0.0.{i + 1}", ports, pinned=False, more=SMALL_NODE).wait())
            ends.callback(nodes[-1].close)
        c = Connection(nodes[0].address, nodes[0].native)
        c.ask("CREATE KEYSPACE b WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
        for table in "large", "queue", "written":
            c.ask(f"CREATE TABLE b.{table} (k int, c int, v blob, PRIMARY KEY (k, c))")
        insert = prepare(nodes, "INSERT INTO b.large (k, c, v) VALUES (?, ?, ?)", ALL)
        delete = prepare(nodes, "DELETE FROM b.queue WHERE k = ? AND c = ?", ALL)
        c.execute_all(insert + bind(number(k), number(i), os.urandom(VALUE_BYTES)) for k in range(PARTITIONS) for i in range(ROWS))
        c.execute_all(delete + bind(number(k), number(i)) for k in range(PARTITIONS) for i in range(TOMBSTONES))
        yield nodes


@contextlib.contextmanager
def client_of(nodes: list[Ilion]) -> Iterator[OpenLoop]:
    with contextlib.closing(OpenLoop([node.address for node in nodes], nodes[0].native, CONNECTIONS_EACH)) as client:
        yield client


def rate_in_time(outcomes: list[Outcome], load: Load, from_s: float, to_s: float) -> float:
    return sum(o.has_result and o.latency_s <= load.timeout_s and from_s <= o.ended_s < to_s for o in outcomes) / (to_s - from_s)


def measure(nodes: list[Ilion], load: Load, factor: int, seconds: float) -> tuple[str, str, str, str, str, bool]:
    """The rate counts from one timeout after the start of the burst, when its queues are full."""
    start = prepare(nodes, load.statement, QUORUM)
    bodies = (start + load.values(n) for n in itertools.count())
    with client_of(nodes) as client:
        client.run_closed(CAPACITY_IN_FLIGHT, seconds / 2, bodies)
        capacity = rate_in_time(client.outcomes, load, seconds / 8, seconds / 2)
        normal_s = NORMAL_FACTOR * statistics.quantiles((o.latency_s for o in client.outcomes), n=100)[-1]
    with client_of(nodes) as client:
        client.run_at(factor * capacity, seconds, bodies)
        end_s = client.now_s()
        client.run_at(CALM_SHARE * capacity, 3 * load.timeout_s, bodies)
        client.drain(load.timeout_s)
        share = rate_in_time(client.outcomes, load, load.timeout_s, end_s) / capacity
        disturbed = [o.due_s for o in client.outcomes if o.due_s > end_s and (not o.has_result or o.latency_s > normal_s)]
        recovery_s = max(disturbed, default=end_s) - end_s
        unanswered = client.pending()
    recovery = f"{unanswered:,} unanswered" if unanswered else f"{recovery_s:.1f} s"
    name = f"{len(nodes)} nodes, {factor} times the capacity of {load.name}"
    tell(f"{name}: {share:.0%} of {capacity:,.0f}/s; {recovery}")
    return (name, f"{capacity:,.0f}/s", f"{100 * share:.0f} %", recovery, f"{100 * GOAL:.0f} %; {load.timeout_s} s",
            share >= GOAL and not unanswered and recovery_s <= load.timeout_s)


def main() -> int:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--nodes", type=int, nargs="+", default=[3, 5], help="the sizes of the rings")
    p.add_argument("--seconds", type=float, default=15, help="the length of a burst")
    p.add_argument("--row", default="", metavar="TEXT", help="only the loads whose name has this text")
    p.add_argument("--write", metavar="FILE", help="also put the table into this file")
    args = p.parse_args()
    if args.seconds <= READ_TIMEOUT_S:
        p.error(f"a burst must be longer than the read timeout of {READ_TIMEOUT_S} s")
    conditions = report.Conditions()
    rows = []
    for size in args.nodes:
        with filled_ring(size) as nodes:
            rows += [measure(nodes, load, factor, args.seconds) for load in loads() if args.row in load.name for factor in FACTORS]
    text = (f"Measured by `bench/run failures` {conditions.text()}. The nodes have two workers and a request budget of 256 MiB, "
            f"and share the machine with the client. The capacity is the rate with {CAPACITY_IN_FLIGHT} requests in flight. "
            f"A burst lasts {args.seconds:g} s. Latency is normal within {NORMAL_FACTOR} times the p99 at capacity.\n\n"
            + report.table(("burst", "capacity", "answered in time", "normal after", "goal"), rows))
    report.publish("Bursts", text, args.write)
    return 0 if rows and all(row[-1] for row in rows) else 1


if __name__ == "__main__":
    sys.exit(main())
