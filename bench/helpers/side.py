"""Nodes beside a real Cassandra's: both are asked by ilion-stress, in turns."""

import contextlib
import os
import pathlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import NamedTuple, Self

import cassandra5
from parts import Plan, Row, row, tell
from servers import DAEMON, KEYS, Figures, Ilion, Process, cpu_s, in_turns, new_ring, pin, read_files, stopped, stress

LOADS = 3  # at most: some requests time out on a loaded machine
WARM_UP_S, OUR_ROUNDS = 10, 3  # of a round; Ilion's rounds

Call = tuple[object, ...]  # what ilion-stress is told


class Side(NamedTuple):
    """The nodes of one of the two."""

    name: str
    processes: Sequence[Process]
    host: str  # the addresses that the client connects to, separated by commas
    port: int
    wire: str = "native"
    pinned: bool = False  # the servers have core 0, and the client the other one
    keys: int = KEYS
    directories: Sequence[pathlib.Path] = ()  # that have the SSTables
    nodes: Sequence[Ilion] = ()  # of Ilion

    def ask(self, kind: object, *more: object) -> Figures:
        """What ilion-stress says, and what was answered in time: in each second, and in each second that a core worked
        for the server."""
        before = self.cpu_s()
        found = stress(str(kind), self.port, ["-H", self.host, "-P", self.wire, "-k", self.keys, "-u", *more], self.pinned,
                       lenient=True)
        good = max(found["operations"] - found["failed"], 1)
        return {**found, "rate": good / found["seconds"], "by_core": good / (self.cpu_s() - before)}

    def run(self, seconds: float, *call: object) -> Figures:
        read_files(self.directories)
        return self.ask(*call, "-x", "-d", seconds)

    def cpu_s(self) -> float:
        return sum(map(cpu_s, self.processes))

    def resident_mib(self) -> float:
        pages = sum(int(pathlib.Path(f"/proc/{p.pid}/statm").read_text(encoding="ascii").split()[1])
                    for p in self.processes)
        return pages * os.sysconf("SC_PAGE_SIZE") / 2**20

    def load(self, kind: object = "write", *more: object) -> None:
        """Writes each key once, unless `more` has another -n. It uses one node, because Cassandra's others learn of a new
        table only later."""
        first = self._replace(host=self.host.partition(",")[0])
        for _ in range(LOADS):
            found = first.ask(kind, "-f", len(self.processes), "-l", "ALL", "-n", self.keys, "-s", "-q", 8, "-m", 0, *more)
            failed = found["failed"]
            tell(f"{self.name} has taken {found['operations']:,.0f} writes, of which {failed:.0f} failed")
            if not failed:
                break

    def pin(self) -> Self:
        for p in self.processes:
            pin(p)
        return self._replace(pinned=True)

    @contextlib.contextmanager
    def on_all_cores(self) -> Iterator[Self]:
        """For the warm-up of a pinned ring, whose nodes would take three times as long as one."""
        if len(self.processes) == 1:
            yield self
            return
        for p in self.processes:
            pin(p, ",".join(map(str, os.sched_getaffinity(0))))
        yield self._replace(pinned=False)
        self.pin()


@contextlib.contextmanager
def cassandra(version: str, nodes: int, settings: str = "") -> Iterator[Side]:
    with cassandra5.ring(nodes, version=version, settings=settings) as running:
        yield Side("Cassandra", [c.process for c in running], ",".join(c.address for c in running), cassandra5.PORT,
                   directories=[c.home / "data" for c in running])


@contextlib.contextmanager
def ilion(nodes: int, settings: dict[str, object] | None = None, daemon: str = DAEMON) -> Iterator[Side]:
    running = new_ring(settings, daemon) if nodes > 1 else [Ilion(pinned=False, more=settings, command=(daemon,)).wait()]
    try:
        yield Side("Ilion", [n.process for n in running], ",".join(n.address for n in running), running[0].native,
                   directories=[pathlib.Path(n.dir, "data", "data") for n in running], nodes=running)
    finally:
        for n in running:
            n.close()


Sides = tuple[Side, Side]


def compare(sides: Sides, plan: Plan, *call: object) -> list[tuple[Figures, Figures]]:
    ours, theirs = ((side.processes, lambda side=side: side.run(plan.seconds, *call)) for side in sides)
    found = in_turns(ours, theirs, plan.turns)
    for k, side in enumerate(sides):
        if failed := sum(turn[k]["failed"] for turn in found):
            tell(f"{side.name}: {failed:.0f} requests failed, they do not count")
    return found


def warm_up(sides: Sides, load: Callable[[Side], Figures]) -> str:
    """Cassandra runs the load until it is warm, and Ilion for a few rounds, in which it ends the compactions
    of the load before. Returns how long Cassandra took, for a row's name."""
    ours, theirs = sides
    with stopped(ours.processes), theirs.on_all_cores() as warming:
        seconds = cassandra5.warm_up(theirs.name, lambda: load(warming)["by_core"], theirs.processes[0])
    with stopped(theirs.processes):
        for _ in range(OUR_ROUNDS):
            load(ours)
    return f"Cassandra warmed for {seconds / 60:.0f} min"


def warm_up_all(sides: Sides, calls: Sequence[Call]) -> None:
    """Cassandra spends its minimal warm-up on all the loads in turn, so that each needs little more afterwards."""
    ours, theirs = sides
    with stopped(ours.processes), theirs.on_all_cores() as warming:
        while (used_s := min(map(cpu_s, theirs.processes))) < cassandra5.WARM_CPU_S:
            rates = ", ".join(f"{warming.run(WARM_UP_S, *call)['by_core']:,.0f}" for call in calls)
            tell(f"warming {theirs.name}, {used_s:.0f} of {cassandra5.WARM_CPU_S} CPU-seconds: {rates} per CPU-second")


def compare_all(sides: Sides, plan: Plan, calls: Mapping[str, Call], figure: str, goal: float) -> Iterator[Row]:
    for name in plan.of(calls):
        warmed = warm_up(sides, lambda side: side.run(WARM_UP_S, *calls[name]))
        found = compare(sides, plan, *calls[name])
        yield row(f"{name} ({warmed})", [(turn[0][figure], turn[1][figure]) for turn in found], goal, 1)
