"""What many workers do to a node, as far as two cores can show it: how evenly its threads share the work, and what a
second worker costs."""

import pathlib
import statistics
import subprocess
from collections.abc import Iterator

from growth import NODETOOL
from parts import Part, Plan, Row, row, tell
from servers import KEYS, Process, free_port, in_turns
from side import Call, Side, ilion

WORKERS = 16
LOADS: dict[str, Call] = {"SELECT": ("read",), "INSERT": ("write",), "counter UPDATE": ("counter", "-m", 0),
                          "conditional UPDATE": ("write", "-i")}
CLIENTS = {"64 connections": (("-c", 64), 12), "one connection with 1,024 in flight": (("-c", 1, "-q", 1024), 6)}
CLUSTERS = {"one node": 1, "ring of three": 3}
SECOND_WORKER = "prepared SELECT from one SSTable, 32 in flight, per CPU-second: two workers (baseline: one)"


def balance_rows(cluster: str) -> dict[str, tuple[Call, int]]:
    return {f"balance, {cluster}, {load}, {clients}": ((*call, *options), goal)
            for load, call in LOADS.items() for clients, (options, goal) in CLIENTS.items()}


def thread_times_ns(process: Process) -> dict[str, int]:
    return {path.parent.name: int(path.read_text().split()[0])
            for path in pathlib.Path(f"/proc/{process.pid}/task").glob("*/schedstat")}


def balance(side: Side, seconds: float, call: Call) -> float:
    """A node's CPU time over that of its busiest thread. Of a ring, the worst of the nodes that have a real share of
    the work: a read needs only two."""
    before = [thread_times_ns(p) for p in side.processes]
    side.run(seconds, *call, "-l", "QUORUM")
    used = [[ns - then.get(thread, 0) for thread, ns in thread_times_ns(p).items()] for p, then in zip(side.processes, before)]
    return min(sum(threads) / max(threads) for threads in used if sum(threads) > sum(used[0]) / 10)


def measure_balance(cluster: str, plan: Plan) -> Iterator[Row]:
    rows = balance_rows(cluster)
    if not plan.of(rows):
        return
    with ilion(CLUSTERS[cluster], {"worker_threads": WORKERS}) as spread:
        side = spread._replace(host=spread.host.partition(",")[0])
        side.load()
        side.load("counter")
        for name in plan.of(rows):
            call, goal = rows[name]
            found = sorted(balance(side, plan.seconds, call) for _ in range(plan.turns))
            median = statistics.median(found)
            text = f"{median:.1f} ({found[0]:.1f} to {found[-1]:.1f})"
            tell(f"{name}: {text}")
            yield name, text, "", "", str(goal), median >= goal


def second_worker(plan: Plan) -> Row:
    ports = free_port(), free_port()
    with ilion(1, {"worker_threads": 2, "admin_port": ports[0]}) as two, ilion(1, {"admin_port": ports[1]}) as one:
        for side, port in zip((two, one), ports):
            side.load()
            subprocess.run([NODETOOL, "-p", str(port), "flush"], check=True)
            side.run(plan.seconds, "read", "-q", 32)
        return row(SECOND_WORKER, in_turns((two.processes, lambda: two.run(plan.seconds / 4, "read", "-q", 32)["by_core"]),
                                           (one.processes, lambda: one.run(plan.seconds / 4, "read", "-q", 32)["by_core"]),
                                           4 * plan.turns), 0.9)


def measure(plan: Plan) -> Iterator[Row]:
    for cluster in CLUSTERS:
        yield from measure_balance(cluster, plan)
    if plan.of([SECOND_WORKER]):
        yield second_worker(plan)


def method(plan: Plan) -> str:
    return (f". The balance is a node's CPU time over that of its busiest thread, with {WORKERS} workers; of a ring, that "
            f"of its worst node. It is the median and the span of {plan.turns} turns of {plan.seconds:g} s, at QUORUM "
            f"through one node, with {KEYS:,} keys and 100-byte values. Nodes and client share the cores.")


PART = Part("Many workers", (*(name for cluster in CLUSTERS for name in balance_rows(cluster)), SECOND_WORKER), 3, 2,
            method, measure)
