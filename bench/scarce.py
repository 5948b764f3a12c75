#!/usr/bin/env python3
"""A node whose memory is a tenth of its data, beside another build: a long load of new rows, then YCSB A and B."""

import argparse
import contextlib
import pathlib
import sys
from collections.abc import Iterator

import memory
import report
from parts import Plan, Row, row, tell
from servers import DAEMON, Ilion, free_port, settle, stopped
from side import Side, Sides, compare

ROW_BYTES, DATA_OVER_MEMORY = 125, 10
MIXES = {"YCSB A, 50 % updates": 50, "YCSB B, 5 % updates": 95}
WARM_UP_S, SHORT_ROWS = 15, 200_000


@contextlib.contextmanager
def limited_node(daemon: str, rows: int, mib: int, admin_port: int) -> Iterator[Side]:
    with memory.enforced(mib) as limit:
        node = Ilion(more={"admin_port": admin_port}, command=(*limit, daemon)).wait()
        try:
            yield Side(daemon, [node.process], node.address, node.native, pinned=True, keys=rows)
        finally:
            node.close()


def load(side: Side, admin_port: int) -> tuple[float, float]:
    """Returns the rows for each CPU-second of a short load, and of the whole one with its flushes and compactions."""
    tell(f"loading {side.keys:,} rows into {side.name}")
    short = side.ask("write", "-n", SHORT_ROWS, "-s", "-q", 32)["by_core"]
    before_s = side.cpu_s()
    if failed := side.ask("write", "-n", side.keys, "-s", "-q", 32)["failed"]:
        sys.exit(f"bench: {failed:.0f} writes failed")
    settle(admin_port)
    return short, side.keys / (side.cpu_s() - before_s)


def compare_loads(sides: Sides, admin_ports: list[int]) -> Iterator[Row]:
    rates = []
    for side, other, port in zip(sides, sides[::-1], admin_ports):
        with stopped(other.processes):
            rates.append(load(side, port))
    for rows, ours, theirs in zip((SHORT_ROWS, sides[0].keys), *rates):
        yield f"load of {rows:,} rows, 32 in flight", f"{ours:,.0f}/s", f"{theirs:,.0f}/s", f"{ours / theirs:.2f} x", "", True


def compare_mixes(sides: Sides, plan: Plan) -> Iterator[Row]:
    for name, reads in MIXES.items():
        call = "mixed", "-z", "-m", reads
        compare(sides, plan._replace(turns=1, seconds=WARM_UP_S), *call)
        found = compare(sides, plan, *call)
        for figure, unit in ("rate", "second"), ("by_core", "CPU-second"):
            yield row(f"{name}, per {unit}", [(ours[figure], theirs[figure]) for ours, theirs in found], 1.0)


def main() -> int:
    p = argparse.ArgumentParser(description=__doc__)
    p.add_argument("--vs", metavar="ILIOND", type=pathlib.Path, required=True, help="the other build")
    p.add_argument("--rows", type=int, default=27_000_000)
    p.add_argument("--write", metavar="FILE", help="also put the result into this file")
    args = p.parse_args()
    conditions, plan = report.Conditions(), Plan((), 9, 4, "", None)
    mib, ports = args.rows * ROW_BYTES // DATA_OVER_MEMORY >> 20, [free_port(), free_port()]
    with limited_node(DAEMON, args.rows, mib, ports[0]) as ours, \
            limited_node(str(args.vs.resolve()), args.rows, mib, ports[1]) as theirs:
        rows = [*compare_loads((ours, theirs), ports), *compare_mixes((ours, theirs), plan)]
    text = (f"Measured by `bench/run scarce` {conditions.text()}. Each node has one core and {mib} MiB, its page cache "
            f"included. Loads run once, and count per CPU-second. YCSB has Zipfian keys, and {plan.turns} turns of "
            f"{plan.seconds:g} s.\n\n" + report.table(("what", "Ilion", "baseline", "ratio", "goal"), rows))
    report.publish("Ten times as much data as memory", text, args.write)
    return 0 if all(r[-1] for r in rows) else 1


if __name__ == "__main__":
    sys.exit(main())
