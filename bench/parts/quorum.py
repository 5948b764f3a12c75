"""A ring of three at QUORUM: beside one node, under overload, with lightweight transactions, and while a node fails."""

import contextlib
import functools
import os
import statistics
import threading
import time
from collections.abc import Callable, Iterator

from parts import Part, Plan, Row, ratio_of, row, tell
from servers import KEYS, Figures, Ilion, in_turns, stopped
from side import Call, Side, ilion

QUORUM = ("-l", "QUORUM")
REQUESTS = {"INSERT": "write", "SELECT": "read"}
BESIDE_ONE = {f"{name}, 32 in flight, per CPU-second (baseline: one node, ONE)": kind for name, kind in REQUESTS.items()}
DEPTHS = 1, 4, 8, 32, 400  # requests in flight on each of 50 connections
OVERLOAD = {f"{name}, {50 * depth:,} in flight (baseline: the best load)": (kind, depth)
            for name, kind in REQUESTS.items() for depth in (32, 400)}
CONDITIONAL = {f"conditional UPDATE, {depth} in flight, per CPU-second (baseline: INSERT)": depth for depth in (32, 1)}
CONTENDED = "conditional UPDATE of one partition, through all nodes (baseline: many partitions)"
RATE, FAULT_S, BEFORE_S, AFTER_S = 5000, 3, 0.5, 2.5  # of the load that a failing node disturbs


def pause(node: Ilion) -> None:
    with stopped([node.process]):
        time.sleep(FAULT_S)


def kill(node: Ilion) -> None:
    node.process.kill()
    node.process.wait()


def restart(node: Ilion) -> None:
    node.stop()
    node.start().wait()


FAULTS = {f"p99 while a node is {name} (baseline: the quiet ring)": fault
          for name, fault in (("paused", pause), ("killed", kill), ("restarted", restart))}


def alternate(ring: Side, plan: Plan, ours: Call, theirs: Call) -> list[tuple[Figures, Figures]]:
    """Two loads on the same nodes."""
    return in_turns(([], lambda: ring.run(plan.seconds, *ours, *QUORUM)),
                    ([], lambda: ring.run(plan.seconds, *theirs, *QUORUM)), plan.turns)


def with_failures(name: str, found: list[tuple[Figures, Figures]]) -> str:
    return f"{name}; {sum(ours['failed'] for ours, _ in found):.0f} failed"


def beside_one(ring: Side, plan: Plan) -> Iterator[Row]:
    """Reads come first, so that both find the loaded rows in their memtables."""
    with ilion(1) as unpinned:
        one = unpinned.pin()
        one.load()
        for name in reversed(plan.of(BESIDE_ONE)):
            call = BESIDE_ONE[name], "-q", 32
            found = in_turns((ring.processes, functools.partial(ring.run, plan.seconds, *call, *QUORUM)),
                             (one.processes, functools.partial(one.run, plan.seconds, *call)), plan.turns)
            yield row(name, [(ours["by_core"], theirs["by_core"]) for ours, theirs in found])


def overload(ring: Side, plan: Plan) -> Iterator[Row]:
    """The best load is the one with the highest median rate."""
    @functools.cache
    def rates(kind: str) -> dict[int, tuple[float, ...]]:
        turns = [[ring.run(plan.seconds, kind, "-q", depth, *QUORUM)["rate"] for depth in DEPTHS] for _ in range(plan.turns)]
        return dict(zip(DEPTHS, zip(*turns)))

    for name in plan.of(OVERLOAD):
        kind, depth = OVERLOAD[name]
        yield row(name, list(zip(rates(kind)[depth], max(rates(kind).values(), key=statistics.median))))


def transactions(ring: Side, spread: Side, plan: Plan) -> Iterator[Row]:
    for name in plan.of(CONDITIONAL):
        plain = "write", "-q", CONDITIONAL[name]
        found = alternate(ring, plan, (*plain, "-i"), plain)
        yield row(name, [(ours["by_core"], theirs["by_core"]) for ours, theirs in found])
    if plan.of([CONTENDED]):
        found = alternate(spread, plan, ("write", "-i", "-k", 1), ("write", "-i"))
        yield row(with_failures(CONTENDED, found), [(ours["rate"], theirs["rate"]) for ours, theirs in found])


def disturbed(ring: Side, node: Ilion, fault: Callable[[Ilion], None] | None) -> Figures:
    """The node fails soon after the load has begun. Afterwards it is back, and has had its hints."""
    timer = threading.Timer(BEFORE_S, fault or (lambda _: None), [node])
    timer.start()
    found = ring.run(BEFORE_S + FAULT_S + AFTER_S, "mixed", "-q", 32, "-r", RATE, *QUORUM, *["-w"] * (os.geteuid() == 0))
    timer.join()
    if node.process.poll() is not None:
        node.start().wait()
        time.sleep(FAULT_S)
    return found


def faults(ring: Side, plan: Plan) -> Iterator[Row]:
    """Clients use the two nodes that stay up. A quiet turn precedes the turns of the faults."""
    names, victim = plan.of(FAULTS), ring.nodes[2]
    ring = ring._replace(processes=ring.processes[:2], host=ring.host.rpartition(",")[0])
    victim.pinned = True
    turns = [[disturbed(ring, victim, FAULTS.get(name)) for name in ("", *names)] for _ in range(plan.turns // 3 + 1) if names]
    for k, name in enumerate(names, 1):
        found = [(turn[k], turn[0]) for turn in turns]
        p99_ms = [(ours.get("server_p99", ours["p99"]) / 1000, quiet.get("server_p99", quiet["p99"]) / 1000)
                  for ours, quiet in found]
        ours_ms, quiet_ms = map(statistics.median, zip(*p99_ms))
        tell(f"{name}: {ratio_of(p99_ms)[1]}")
        yield with_failures(name, found), f"{ours_ms:.2f} ms", f"{quiet_ms:.2f} ms", ratio_of(p99_ms)[1], "", True


@contextlib.contextmanager
def loaded_ring() -> Iterator[Side]:
    with ilion(3) as ring:
        ring.load()
        yield ring.pin()


def measure(plan: Plan) -> Iterator[Row]:
    with loaded_ring() as spread:
        ring = spread._replace(host=spread.host.partition(",")[0])
        yield from beside_one(ring, plan)
        yield from overload(ring, plan)
        yield from transactions(ring, spread, plan)
    with loaded_ring() as spread:
        yield from faults(spread, plan)


def method(plan: Plan) -> str:
    return (f". Three nodes on core 0, the client on core 1; 50 connections to one node, 100-byte values, {KEYS:,} keys, "
            f"replication factor 3. {plan.turns} turns of {plan.seconds:g} s; CPU time is that of all nodes. A p99 is of "
            f"{plan.turns // 3 + 1} turns of {BEFORE_S + FAULT_S + AFTER_S:g} s with {RATE:,} requests a second, half of "
            f"them reads, through the two other nodes, without pauses of the whole machine. The node is paused for {FAULT_S} s.")


PART = Part("A ring of three at QUORUM", (*BESIDE_ONE, *OVERLOAD, *CONDITIONAL, CONTENDED, *FAULTS), 9, 1, method, measure)
