"""YCSB, a time series and a chat beside Cassandra 5.0, with more data than memory, on a delayed disk."""

import contextlib
import itertools
import os
import time
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import cassandra5
import limited_rings
import slow_disk
import values
from checked_client import ONE, QUORUM, Client, Outcome, Request, prepare
from connection import Connection
from limited_rings import Ring
from parts import Row, ratio_of, tell
from servers import CLIENT, SERVER, cpu_s, in_turns, pin, stopped
from workloads import Kind

CONNECTIONS, IN_FLIGHT, LOAD_IN_FLIGHT = 12, 96, 48
WARM_UP_ROUND_S, SCHEMA_S = 10, 3  # the second one lets a new table reach all nodes of a ring


class Settings(NamedTuple):
    daemon: str
    megabytes: int  # of values on each node
    values: str  # their kind
    mib: int  # of a node's memory
    least_cassandra_mib: int
    kinds: Sequence[Kind]
    turns: int
    seconds: float
    warm_up_s: float | None  # of each load; None means until Cassandra is warm
    rate_goal: float  # over Cassandra's
    size_goal: float | None = None

    @property
    def cassandra_mib(self) -> int:
        return max(self.mib, self.least_cassandra_mib)


class Turn(NamedTuple):
    right: int
    seconds: float
    cpu_s: float
    compilers_s: float
    collectors_s: float
    device_reads: int
    device_bytes: int

    @property
    def per_cpu_second(self) -> float:
        return self.right / self.cpu_s


def lasting(seconds: float, requests: Iterator[Request]) -> Iterator[Request]:
    """Takes no request that it does not yield, because making one changes the workload's state."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        yield next(requests)


class Side:
    """A ring, with the table of one workload."""

    def __init__(self, ring: Ring, kind: Kind, settings: Settings) -> None:
        self.ring, self.outcomes = ring, list[Outcome]()
        nodes = len(ring.addresses)
        self.connections = [Connection(ring.addresses[i % nodes], ring.port) for i in range(CONNECTIONS)]
        chunks = f" AND compression = {{'class': 'LZ4Compressor', 'chunk_length_in_kb': {kind.chunk_kib}}}"
        for statement in ("DROP KEYSPACE IF EXISTS large",
                          f"CREATE KEYSPACE large WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {nodes}}}",
                          f"CREATE TABLE large.t {kind.definition}{chunks if ring.name == 'Cassandra' else ''}"):
            self.connections[0].ask(statement)
            time.sleep(SCHEMA_S if nodes > 1 else 0)
        self.workload = kind(settings.megabytes * 10**6, values.pool_of(settings.values), QUORUM if nodes > 1 else ONE,
                             lambda text: prepare(self.connections, text))
        self.client = Client(self.connections)

    def load(self) -> float:
        """Returns the megabytes that a node stores when its compactions have ended."""
        tell(f"loading {self.ring.name}")
        self.ring.disk.restart_count(0)
        outcome = self.client.run(self.workload.load(), LOAD_IN_FLIGHT)
        for settle in self.ring.settles:
            settle()
        self.ring.disk.restart_count()
        files = (f for f in self.ring.disk.root.rglob("data/large/t-*/*") if f.is_file())
        megabytes = sum(f.stat().st_size for f in files) / 10**6 / len(self.ring.addresses)
        tell(f"{self.ring.name} has loaded {megabytes:,.0f} MB into each node, with {outcome.errors} errors")
        return megabytes

    def times(self) -> list[float]:
        clocks = cpu_s, cassandra5.compilers_s, cassandra5.collectors_s
        return [time.monotonic(), *(sum(map(clock, self.ring.processes)) for clock in clocks)]

    def run(self, requests: Iterator[Request]) -> Turn:
        before = self.times()
        self.ring.disk.restart_count()
        outcome = self.client.run(requests, IN_FLIGHT)
        reads = self.ring.disk.restart_count()
        seconds, used_s, compilers_s, collectors_s = (b - a for a, b in zip(before, self.times()))
        self.outcomes.append(outcome)
        if outcome.errors or outcome.wrong:
            tell(f"{self.ring.name}: {outcome}")
        return Turn(outcome.right, seconds, used_s, compilers_s, collectors_s, reads.number, reads.size)

    def run_for(self, mix: str, seconds: float) -> Turn:
        return self.run(lasting(seconds, self.workload.requests(mix)))


def move(ring: Ring, cores: str) -> None:
    for process in ring.processes:
        pin(process, cores)


def warm_up(ours: Side, theirs: Side, mix: str, seconds: float | None) -> None:
    """Ilion gets as many requests as Cassandra needed, so that both have taken the same writes."""
    with stopped(ours.ring.processes):
        if seconds is None:
            cassandra5.warm_up("Cassandra", lambda: theirs.run_for(mix, WARM_UP_ROUND_S).per_cpu_second, theirs.ring.processes[0])
        else:
            theirs.run_for(mix, seconds)
    with stopped(theirs.ring.processes):
        ours.run(itertools.islice(ours.workload.requests(mix), sum(o.right + o.wrong for o in theirs.outcomes)))


@contextlib.contextmanager
def on_own_cores(rings: Sequence[Ring]) -> Iterator[None]:
    """The servers have one core, and the client and the disks the other."""
    allowed = os.sched_getaffinity(0)
    clients = [0, *(ring.disk.server.pid for ring in rings)]
    for ring in rings:
        move(ring, SERVER[-1])
    for pid in clients:
        os.sched_setaffinity(pid, [int(CLIENT[-1])])
    yield
    for pid in clients:
        os.sched_setaffinity(pid, allowed)
    for ring in rings:
        move(ring, ",".join(map(str, allowed)))


def total(turns: Sequence[Turn]) -> Turn:
    return Turn._make(map(sum, zip(*turns)))


def compare(ours: Side, theirs: Side, mix: str, settings: Settings) -> Iterator[Row]:
    """The goal applies to the totals, because a median of turns would leave out flushes and compactions."""
    sides = ours, theirs
    for side in sides:
        side.outcomes.clear()
    warm_up(ours, theirs, mix, settings.warm_up_s)
    with on_own_cores([side.ring for side in sides]):
        turns = in_turns((ours.ring.processes, lambda: ours.run_for(mix, settings.seconds)),
                         (theirs.ring.processes, lambda: theirs.run_for(mix, settings.seconds)), settings.turns)
    a, b = map(total, zip(*turns))
    ratio = a.per_cpu_second / b.per_cpu_second
    spread = ratio_of([(x.per_cpu_second, y.per_cpu_second) for x, y in turns], 1)[1]
    is_warm = b.compilers_s <= cassandra5.COMPILING * b.cpu_s
    failures = [(sum(o.errors for o in side.outcomes), sum(o.wrong for o in side.outcomes)) for side in sides]
    rows: list[Row] = [
        (f"{mix}, per CPU-second", f"{a.per_cpu_second:,.0f}/s", f"{b.per_cpu_second:,.0f}/s",
         f"{ratio:.1f} x; turns {spread}", f"{settings.rate_goal:g} x a warm Cassandra",
         is_warm and ratio >= settings.rate_goal),
        (f"{mix}, per second", f"{a.right / a.seconds:,.0f}/s", f"{b.right / b.seconds:,.0f}/s", "", "", True),
        (f"{mix}, device reads; KiB for a request", device_text(a), device_text(b), "", "", True),
        (f"{mix}, CPU time in the JVM's compilers; collectors", "",
         f"{100 * b.compilers_s / b.cpu_s:.1f} %; {100 * b.collectors_s / b.cpu_s:.1f} %", "",
         f"warm: compilers at most {100 * cassandra5.COMPILING:g} %", is_warm),
        (f"{mix}, errors; wrong results", "{}; {}".format(*failures[0]), "{}; {}".format(*failures[1]), "",
         "none", failures[0] == (0, 0) and not failures[1][1])]
    for found in rows:
        tell(" | ".join(found[:4]))
        yield found


def device_text(turn: Turn) -> str:
    return f"{turn.device_reads / turn.right:.2f}; {turn.device_bytes / 1024 / turn.right:.1f}"


def size_row(kind: Kind, ours_mb: float, theirs_mb: float, goal: float | None) -> Row:
    ratio = ours_mb / theirs_mb
    return (f"{' and '.join(kind.mixes)}, size after the load", f"{ours_mb:,.0f} MB", f"{theirs_mb:,.0f} MB", f"{ratio:.2f} x",
            f"at most {goal:g} x" if goal else "", not goal or ratio <= goal)


def measure(settings: Settings, nodes: int) -> Iterator[Row]:
    """Cassandra runs throughout, so that it stays warm."""
    disk_bytes = (4 * settings.megabytes + 12_000) * 10**6  # with room for Cassandra's commit log
    with limited_rings.cassandra(nodes, settings.cassandra_mib, disk_bytes) as cassandra:
        for kind in settings.kinds:
            theirs = Side(cassandra, kind, settings)
            theirs_mb = theirs.load()
            with limited_rings.ilion(nodes, settings.mib, disk_bytes, settings.daemon) as ilion:
                ours = Side(ilion, kind, settings)
                yield size_row(kind, ours.load(), theirs_mb, settings.size_goal)
                for mix in kind.mixes:
                    yield from compare(ours, theirs, mix, settings)


def method(settings: Settings, nodes: int) -> str:
    servers = ("One node has one core" if nodes == 1 else
               f"{nodes} nodes share one core, with a replication factor of {nodes}, at QUORUM; CPU time is that of all")
    cassandra = "the same" if settings.cassandra_mib == settings.mib else f"{settings.cassandra_mib:,} MiB"
    if settings.mib < settings.cassandra_mib == limited_rings.CASSANDRA_LEAST_MIB:
        cassandra += ", the least in which it was found to run"
    warmed = "until its rate is flat" if settings.warm_up_s is None else f"for {settings.warm_up_s:g} s"
    return (f"{servers}. Each node has {settings.megabytes:,} MB of {values.DESCRIPTIONS[settings.values]}. A control group "
            f"leaves Ilion {settings.mib:,} MiB, its page cache included, and Cassandra {cassandra}. The device delays each read "
            f"by {slow_disk.DELAY_MS} ms, and its `read_ahead_kb` is {limited_rings.READ_AHEAD_KIB}. Cassandra "
            f"{cassandra5.VERSION} has a heap of {limited_rings.heap_mib(settings.cassandra_mib):,} MiB, BTI, trie memtables, "
            "and compression chunks of 4 KiB for YCSB and 16 KiB otherwise. YCSB has Zipfian keys and ten fields of 100 bytes. "
            "The time series has 30 daily windows: 50 % inserts of 200 bytes, 40 % reads of the latest 10 rows, and 10 % "
            "slices of 100. The chat has Zipfian channels: 50 % posts of 200 bytes, edits and deletions, 40 % reads of the "
            "latest 50 messages, and 10 % of older ones. These two have one request at a time for each partition. "
            "YCSB and the chat use unified compaction. Cassandra is warmed on "
            f"each load {warmed}, and Ilion gets as many requests. Rates are the totals of {settings.turns} turns of "
            f"{settings.seconds:g} s, with {IN_FLIGHT} requests in flight on {CONNECTIONS} connections. The client checks "
            "every result, and can limit the rate per second.")
