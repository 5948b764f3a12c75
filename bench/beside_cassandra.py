"""One node with a core for itself, and a ring of three whose nodes and clients share the cores, beside Apache Cassandra
from its Maven artifact (needs java and mvn)."""

import contextlib
import shutil
import statistics
from collections.abc import Iterator

from parts import COLD_JVM, Part, Plan, Row, tell
from servers import Ilion, new_ring, stopped
from side import KEYS, Call, Side, Sides, cassandra, compare, compare_all

SHARE = 0.8  # of Cassandra's own maximum
ALONE: dict[str, Call] = {
    "prepared INSERT, 1 in flight (baseline: Cassandra)": ("write",),
    "prepared SELECT, 1 in flight (baseline: Cassandra)": ("read",),
    "prepared INSERT, 32 in flight (baseline: Cassandra)": ("write", "-q", 32),
    "prepared SELECT, 32 in flight (baseline: Cassandra)": ("read", "-q", 32),
}
LATE = f"p99.9 at {100 * SHARE:.0f} % of Cassandra's maximum rate"
QUORUM = ("-l", "QUORUM")
RING: dict[str, Call] = {
    "ring of three, QUORUM INSERT (baseline: Cassandra)": ("write", *QUORUM),
    "ring of three, QUORUM SELECT (baseline: Cassandra)": ("read", *QUORUM),
    "ring of three, UPDATE IF EXISTS (baseline: Cassandra)": ("write", *QUORUM, "-i"),
}
MEMORY = "ring of three, memory after that (baseline: Cassandra)"


@contextlib.contextmanager
def ilion(nodes: int) -> Iterator[Side]:
    running = new_ring() if nodes > 1 else [Ilion(pinned=False).wait()]
    try:
        yield Side("Ilion", [n.process for n in running], "127.0.0.1", running[0].native)
    finally:
        for n in running:
            n.close()


@contextlib.contextmanager
def both(version: str, nodes: int) -> Iterator[Sides]:
    with ilion(nodes) as ours, cassandra(version, nodes) as theirs:
        ours.load()
        theirs.load()
        theirs.warm_up(("mixed", *QUORUM), *([("mixed", *QUORUM, "-i")] if nodes > 1 else []))
        yield ours, theirs


def late(sides: Sides, plan: Plan) -> Row:
    """The slowest of a thousand, counted from when each request was due."""
    with stopped(sides[0].processes):
        most = statistics.median(sides[1].ask("mixed", "-x", "-d", plan.seconds)["rate"] for _ in range(3))
    found = compare(sides, plan, "mixed", "-r", SHARE * most)
    ours, theirs = (statistics.median(turn[k]["p99.9"] / 1000 for turn in found) for k in (0, 1))
    tell(f"{LATE}, {SHARE * most:,.0f}/s: {ours:.2f} ms and {theirs:.2f} ms")
    low, ratio, high = statistics.quantiles(b["p99.9"] / a["p99.9"] for a, b in found)
    return (f"{LATE}, {SHARE * most:,.0f}/s", f"{ours:.2f} ms", f"{theirs:.2f} ms",
            f"1/{ratio:.0f} (1/{high:.0f} to 1/{low:.0f})", "1/20", ratio >= 20)


def memory(sides: Sides) -> Row:
    ours, theirs = (side.resident_mib() for side in sides)
    return MEMORY, f"{ours:,.0f} MiB", f"{theirs:,.0f} MiB", f"1/{theirs / ours:.0f}", "1/10", theirs / ours >= 10


def measure(plan: Plan) -> Iterator[Row]:
    if not shutil.which("java") or not shutil.which("mvn"):
        tell("skipped: what stands beside Cassandra, which needs java and mvn")
        return
    if plan.of((*ALONE, LATE)):
        with both(plan.version, 1) as (ours, theirs):
            sides = ours.pin(), theirs.pin()
            yield from compare_all(sides, plan, ALONE, "by_core", 5)
            if plan.of((LATE,)):
                yield late(sides, plan)
    if plan.of((*RING, MEMORY)):
        with both(plan.version, 3) as sides:
            yield from compare_all(sides, plan, RING, "rate", 5)
            if plan.of((MEMORY,)):
                yield memory(sides)


def method(plan: Plan) -> str:
    return (f"; Apache Cassandra {plan.version}, each node with a heap of 1 GiB. {plan.turns} turns of {plan.seconds:g} s "
            "for each of the two; medians of the figures, and of the turns' ratios. 50 connections, one request in flight "
            f"on each but where it says 32, {KEYS:,} keys, 100-byte values. A single node has core 0, and its rates are for "
            "each second that this core worked for it; the client has the other one. Nodes of a ring and its client "
            "share both cores.")


PART = Part("Beside Cassandra", (*ALONE, LATE, *RING, MEMORY), 5, 4, method, measure, COLD_JVM)
