"""Ilion beside a warm Apache Cassandra, both driven by Cassandra's own cassandra-stress. That program is part of
Cassandra's distribution and of no registry: name it in $CASSANDRA_STRESS."""

import os
import re
import subprocess
from collections.abc import Iterator

from parts import Part, Plan, Row, row, tell
from servers import CLIENT, KEYS, Figures, in_turns, stopped
from side import Side, cassandra, ilion, warm_up

PROGRAM = os.environ.get("CASSANDRA_STRESS", "")
THREADS = 50
MIXED = "mixed, as many reads as writes"


def stress(side: Side, *words: str) -> Figures:
    before = side.cpu_s()
    said = subprocess.run([*(CLIENT if side.pinned else ()), PROGRAM, *words, "no-warmup", "-pop", f"seq=1..{KEYS}",
                           "-rate", f"threads={THREADS}", "-node", side.host, "-port", f"native={side.port}"],
                          check=True, stdout=subprocess.PIPE, text=True).stdout
    operations = int(re.findall(r"Total partitions\s*:\s*([\d,]+)", said)[0].replace(",", ""))
    return {"by_core": operations / (side.cpu_s() - before)}


def measure(plan: Plan) -> Iterator[Row]:
    if not PROGRAM:
        tell("skipped: cassandra-stress; set CASSANDRA_STRESS to the program in Cassandra's tools/bin")
        return

    def mixed(side: Side) -> Figures:
        return stress(side, "mixed", "ratio(write=1,read=1)", f"duration={plan.seconds:.0f}s")

    with ilion(1) as ours, cassandra(plan.version, 1) as theirs:
        for side, other in (ours, theirs), (theirs, ours):
            with stopped(other.processes):
                stress(side, "write", f"n={KEYS}")
        sides = ours.pin(), theirs.pin()
        warmed = warm_up(sides, mixed)
        found = in_turns((ours.processes, lambda: mixed(sides[0])), (theirs.processes, lambda: mixed(sides[1])), plan.turns)
        yield row(f"{MIXED} ({warmed})", [(a["by_core"], b["by_core"]) for a, b in found], digits=1)


PART = Part("Driven by cassandra-stress", (MIXED,), 3, 15, lambda plan: (
    f"; Cassandra {plan.version}. {plan.turns} turns of {plan.seconds:g} s; {THREADS} threads, the default table of five "
    f"columns, {KEYS:,} keys. Rates are per CPU-second of the server, which has one core."), measure)
