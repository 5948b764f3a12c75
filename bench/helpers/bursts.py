"""Bursts beyond a ring's capacity: how much it still answers in time, and how soon it is back to normal.

The capacity is the rate of a closed loop. A burst sends a multiple of that in an open loop, and is followed by a tenth
of it. All requests are at QUORUM, and go to all nodes.
"""

import contextlib
import itertools
import os
import statistics
from collections.abc import Callable, Iterator
from typing import NamedTuple

import cassandra5
from connection import bind, number
from impaired_ring import ALL, QUORUM, Ring
from open_loop import OpenLoop, Outcome
from parts import tell

GOAL = 0.8
FACTORS = 2, 10
READ_TIMEOUT_S, WRITE_TIMEOUT_S = 5, 2
PARTITIONS, ROWS, VALUE_BYTES, TOMBSTONES, WRITE_BYTES = 16, 200, 10_000, 10_000, 20_000
CONNECTIONS_EACH, CAPACITY_IN_FLIGHT, CALM_SHARE, NORMAL_FACTOR = 2, 12, 0.1, 5
HEAD = "burst", "capacity", "answered in time", "normal after", "goal"

Row = tuple[str, str, str, str, str, bool]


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


def fill(ring: Ring) -> None:
    c = ring.connect()
    for table in "large", "queue", "written":
        c.ask(f"CREATE TABLE b.{table} (k int, c int, v blob, PRIMARY KEY (k, c))")
    insert = ring.prepare("INSERT INTO b.large (k, c, v) VALUES (?, ?, ?)", ALL)
    delete = ring.prepare("DELETE FROM b.queue WHERE k = ? AND c = ?", ALL)
    c.IN_FLIGHT = CAPACITY_IN_FLIGHT  # more would time out on cold JVMs
    c.execute_all(insert + bind(number(k), number(i), os.urandom(VALUE_BYTES)) for k in range(PARTITIONS) for i in range(ROWS))
    c.execute_all(delete + bind(number(k), number(i)) for k in range(PARTITIONS) for i in range(TOMBSTONES))


def client_of(ring: Ring) -> contextlib.closing[OpenLoop]:
    return contextlib.closing(OpenLoop(ring.addresses, cassandra5.PORT, CONNECTIONS_EACH, ring.login))


def rate_in_time(outcomes: list[Outcome], load: Load, from_s: float, to_s: float) -> float:
    return sum(o.has_result and o.latency_s <= load.timeout_s and from_s <= o.ended_s < to_s for o in outcomes) / (to_s - from_s)


def measure_burst(ring: Ring, load: Load, factor: int, seconds: float, warm_s: float) -> tuple[float, float, float | None]:
    """Returns the capacity, the share of it that was answered in time, and the seconds until the latency was normal, if
    it became that. The share counts from one timeout after the start of the burst, when its queues are full."""
    start = ring.prepare(load.statement, QUORUM)
    bodies = (start + load.values(n) for n in itertools.count())
    with client_of(ring) as client:
        client.run_closed(CAPACITY_IN_FLIGHT, warm_s + seconds / 2, bodies)
        capacity = rate_in_time(client.outcomes, load, warm_s, warm_s + seconds / 2)
        normal_s = NORMAL_FACTOR * statistics.quantiles((o.latency_s for o in client.outcomes if o.due_s > warm_s), n=100)[-1]
    with client_of(ring) as client:
        client.run_at(factor * capacity, seconds, bodies)
        end_s = client.now_s()
        client.run_at(CALM_SHARE * capacity, 2 * READ_TIMEOUT_S, bodies)
        client.drain(load.timeout_s)
        share = rate_in_time(client.outcomes, load, load.timeout_s, end_s) / capacity
        disturbed = [o.due_s for o in client.outcomes if o.due_s > end_s and (not o.has_result or o.latency_s > normal_s)]
        return capacity, share, None if client.pending() else max(disturbed, default=end_s) - end_s


def measure(ring: Ring, name: str, seconds: float, warm_s: float, only: str) -> Iterator[Row]:
    fill(ring)
    for load, factor in itertools.product((load for load in loads() if only in load.name), FACTORS):
        capacity, share, recovery_s = measure_burst(ring, load, factor, seconds, warm_s)
        row = (f"{name}, {factor} times the capacity of {load.name}", f"{capacity:,.0f}/s", f"{100 * share:.0f} %",
               "not all answered" if recovery_s is None else f"{recovery_s:.1f} s", f"{100 * GOAL:.0f} %; {load.timeout_s} s",
               share >= GOAL and recovery_s is not None and recovery_s <= load.timeout_s)
        tell("; ".join(row[:4]))
        yield row


def describe(seconds: float) -> str:
    return (f"The capacity is the rate with {CAPACITY_IN_FLIGHT} requests in flight. A burst lasts {seconds:g} s. "
            f"Latency is normal within {NORMAL_FACTOR} times the p99 at capacity.")
