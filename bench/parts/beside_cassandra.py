"""Ilion beside a warm Apache Cassandra from its Maven artifact (needs java and mvn): single requests on one node and on a
ring, YCSB's mixes on 20 million rows, a time series, counters, collections and large pages."""

import contextlib
import os
import shutil
import statistics
from collections.abc import Callable, Iterator, Sequence

from parts import Part, Plan, Row, ratio_of, tell
from servers import KEYS, stopped
from side import Call, Sides, cassandra, compare, compare_all, ilion, warm_up_all

SINGLE: dict[str, Call] = {
    "prepared SELECT, 1 in flight": ("read",),
    "prepared SELECT, 32 in flight": ("read", "-q", 32),
    "half reads, 1 in flight": ("mixed", "-m", 50),
    "half reads, 32 in flight": ("mixed", "-m", 50, "-q", 32),
    "prepared INSERT, 1 in flight": ("write",),
    "prepared INSERT, 32 in flight": ("write", "-q", 32),
}
QUORUM = ("-l", "QUORUM")
BATCH_KEYS = 2000
BATCHES = ("batch", "-k", BATCH_KEYS, "-v", 1024, "-m", 0)
RING: dict[str, Call] = {
    "QUORUM INSERT, 32 in flight": ("write", *QUORUM, "-q", 32),
    "QUORUM SELECT, 32 in flight": ("read", *QUORUM, "-q", 32),
    "QUORUM YCSB A, 50 % updates": ("mixed", *QUORUM, "-z", "-m", 50),
    "conditional batches, 10 statements with 1 KiB each": (*BATCHES, *QUORUM, "-i"),
}
PAGE_KEYS, PAGE_ROWS, ELEMENT_BYTES = 40, 5000, 10
SHAPES: dict[str, Call] = {
    "counter increments, 32 in flight": ("counter", "-m", 0, "-q", 32),
    "rows with five collections, half of them reads, 32 in flight": ("collections", "-v", ELEMENT_BYTES, "-q", 32),
    f"pages of {PAGE_ROWS:,} rows": ("series", "-k", PAGE_KEYS, "-R", PAGE_ROWS, "-m", 100),
}
MEMORY = "resident memory afterwards"
YCSB_ROWS, YCSB_GOAL, P99_GOAL = 20_000_000, 6, 0.2
WITH_PAUSES_APART = [("p99", "", 0), ("server_p99", ", without pauses of the machine", P99_GOAL)]
YCSB: dict[str, Call] = {
    "YCSB A, 50 % updates": ("mixed", "-z", "-m", 50),
    "YCSB B, 5 % updates": ("mixed", "-z", "-m", 95),
    "YCSB E, scans of 1 to 100 rows and 5 % inserts": ("scan", "-z", "-m", 95),
}
SERIES_KEYS, SERIES_ROWS, SERIES_GOAL = 1000, 2_000_000, 8
SERIES: dict[str, Call] = {"time series, 10 % reads of the latest 100 rows": ("series", "-k", SERIES_KEYS, "-m", 10)}


@contextlib.contextmanager
def loaded(plan: Plan, nodes: int = 1, keys: int = KEYS) -> Iterator[Sides]:
    with ilion(nodes) as ours, cassandra(plan.version, nodes) as theirs:
        sides = ours._replace(keys=keys), theirs._replace(keys=keys)
        for side, other in sides, sides[::-1]:
            with stopped(other.processes):
                side.load()
        yield sides[0].pin(), sides[1].pin()


def p99(sides: Sides, plan: Plan, name: str, call: Call) -> Iterator[Row]:
    """Both get half of Cassandra's top rate. Latency counts from when each request was due. A hypervisor's pauses of
    some milliseconds reach the p99 of any server, so the goal applies to the latency without them."""
    with stopped(sides[0].processes):
        rate = sides[1].run(plan.seconds, *call)["rate"] / 2
    watches = os.geteuid() == 0  # for pauses, which needs real-time priority
    turns = compare(sides, plan, *call, "-r", rate, *["-w"] * watches)
    for figure, what, goal in WITH_PAUSES_APART if watches else [("p99", "", P99_GOAL)]:
        found = [(ours[figure] / 1000, theirs[figure] / 1000) for ours, theirs in turns]
        ours_ms, theirs_ms = (statistics.median(column) for column in zip(*found))
        ratio, text = ratio_of(found)
        title = f"{name.partition(',')[0]}, p99 at {rate:,.0f}/s{what}"
        tell(f"{title}: {text}")
        yield (title, f"{ours_ms:.2f} ms", f"{theirs_ms:.2f} ms", text, f"at most {goal} x" if goal else "",
               not goal or ratio <= goal)


def memory(sides: Sides) -> Row:
    ours, theirs = (side.resident_mib() for side in sides)
    return MEMORY, f"{ours:,.0f} MiB", f"{theirs:,.0f} MiB", f"{ours / theirs:.3f} x", "", True


def measure_single(plan: Plan) -> Iterator[Row]:
    with loaded(plan) as sides:
        yield from compare_all(sides, plan, SINGLE, "by_core", 0)


def load_both(sides: Sides, *call: object) -> None:
    for side, other in sides, sides[::-1]:
        with stopped(other.processes):
            side.load(*call)


def measure_ring(plan: Plan) -> Iterator[Row]:
    with loaded(plan, nodes=3) as sides:
        load_both(sides, *BATCHES, "-n", BATCH_KEYS, "-q", 1)
        warm_up_all(sides, [RING[name] for name in plan.of(RING)])
        for name in plan.of(RING):
            yield from compare_all(sides, plan, {name: RING[name]}, "by_core", 0)
            yield from p99(sides, plan, name, RING[name])


def measure_shapes(plan: Plan) -> Iterator[Row]:
    with loaded(plan) as sides:
        load_both(sides, "counter")
        load_both(sides, "collections", "-v", ELEMENT_BYTES)
        load_both(sides, "series", "-k", PAGE_KEYS, "-n", PAGE_KEYS * PAGE_ROWS)
        warm_up_all(sides, [SHAPES[name] for name in plan.of(SHAPES)])
        yield from compare_all(sides, plan, SHAPES, "by_core", 0)


def measure_workloads(plan: Plan) -> Iterator[Row]:
    with loaded(plan, keys=YCSB_ROWS if plan.of(YCSB) else KEYS) as sides:
        for name in plan.of(YCSB):
            yield from compare_all(sides, plan, {name: YCSB[name]}, "by_core", YCSB_GOAL)
            yield from p99(sides, plan, name, YCSB[name])
        if plan.of(SERIES):
            load_both(sides, "series", "-k", SERIES_KEYS, "-n", SERIES_ROWS)
            yield from compare_all(sides, plan, SERIES, "by_core", SERIES_GOAL)
        yield memory(sides)


def part(title: str, names: Sequence[str], load: str, measure: Callable[[Plan], Iterator[Row]]) -> Part:
    def if_installed(plan: Plan) -> Iterator[Row]:
        if shutil.which("java") and shutil.which("mvn"):
            yield from measure(plan)
        else:
            tell(f"skipped: {title}, which needs java and mvn")

    return Part(title, names, 5, 6, lambda plan: (
        f"; Cassandra {plan.version}. {plan.turns} turns of {plan.seconds:g} s; 50 connections, 100-byte values. {load}"),
        if_installed)


PER_CPU_SECOND = "Rates are per CPU-second of the server, which has one core."
PART = part("Beside Cassandra", tuple(SINGLE), f"{KEYS:,} keys. {PER_CPU_SECOND}", measure_single)
RING_PART = part("A ring of three beside Cassandra", tuple(RING),
                 f"{KEYS:,} keys, and {BATCH_KEYS:,} partitions for batches; Paxos v2. The connections are spread over "
                 "three nodes, which share one core. Rates are per CPU-second of all three; p99 at half of Cassandra's "
                 "top rate.", measure_ring)
SHAPES_PART = part("Counters, collections and pages beside Cassandra", tuple(SHAPES),
                   f"{KEYS:,} keys; collections of five elements of {ELEMENT_BYTES} bytes; {PAGE_KEYS} partitions for "
                   f"pages. {PER_CPU_SECOND}", measure_shapes)
WORKLOADS = part("YCSB and time series beside Cassandra", (*YCSB, *SERIES),
                 f"YCSB: {YCSB_ROWS:,} rows of one column, Zipfian keys, compaction running, files in the page cache; p99 "
                 f"at half of Cassandra's top rate. Time series: {SERIES_KEYS:,} partitions that begin with "
                 f"{SERIES_ROWS:,} rows, a TTL and time-window compaction. {PER_CPU_SECOND}", measure_workloads)
