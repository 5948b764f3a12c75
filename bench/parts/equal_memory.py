"""The storage engine alone beside RocksDB, with equal memory in all. RocksDB keeps its filters and indexes outside its
block cache, so Ilion's cache gets the sum of the three."""

import contextlib
import math
import pathlib
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import conda
import memory
import slow_disk
from beside_rocksdb import DISTINCT, ENTRY_BYTES
from parts import Row, row, tell
from servers import read_files
from storage import program

GOAL, BLOCK_CACHE_MIB, READ_AHEAD_KIB = 1.2, 8, 8
STORED = 0.6  # the share of an entry that remains after compression
LEAST_MIB = 48  # in which both programs run
CACHED_READS, DELAYED_READS = 500_000, 20_000  # at most
FIGURES = {"read": "random reads", "scan": "scan"}


class Figures(NamedTuple):
    operations: int
    per_second: float
    per_cpu_second: float
    own_mib: float  # the peak of the program's anonymous memory
    output: str


class Engine(NamedTuple):
    name: str
    directory: pathlib.Path
    entries: int
    cache_mib: int = BLOCK_CACHE_MIB

    def run(self, operation: str, reads: int = 0, limit: Sequence[str] = ()) -> Figures:
        arguments = "-m", self.cache_mib, "-r", min(reads, self.entries), self.entries, 1, self.directory, operation
        own_kib = 0
        with subprocess.Popen([*limit, program(self.name), *map(str, arguments)], stdout=subprocess.PIPE, text=True) as p:
            while p.poll() is None:
                if resident := re.search(r"RssAnon:\s+(\d+)", pathlib.Path(f"/proc/{p.pid}/status").read_text("ascii")):
                    own_kib = max(own_kib, int(resident[1]))
                time.sleep(0.05)
            output = p.communicate()[0]
        if p.returncode or not (found := re.search(r"ops_per_second (\d+) ops (\d+) cpu_s (\S+)", output)):
            sys.exit(f"bench: {self.name} ended with status {p.returncode} in {operation}")
        return Figures(int(found[2]), float(found[1]), int(found[2]) / max(float(found[3]), 0.01), own_kib / 1024, output)


def filled(parent: pathlib.Path, entries: int) -> tuple[Engine, Engine]:
    tell(f"writing {entries:,} entries to each engine")
    ours, theirs = (Engine(name, parent / name, entries) for name in ("ilion", "rocksdb"))
    ours.run("fill")
    theirs.run("fill")
    ours.run("read", 1000)  # the first start after the writes replays the commit log
    readers_bytes = int(theirs.run("read", 1000).output.partition("table_readers_bytes")[2])
    return ours._replace(cache_mib=BLOCK_CACHE_MIB + round(readers_bytes / 2**20)), theirs


def rows_of(name: str, turns: Sequence[Sequence[Figures]], per_cpu_second: bool) -> Iterator[Row]:
    if any(ours.operations != theirs.operations for ours, theirs in turns):
        sys.exit(f"bench: the engines have returned different numbers of entries in {name}")
    yield row(name, [(ours.per_second, theirs.per_second) for ours, theirs in turns], GOAL)
    if per_cpu_second:
        yield row("the same per CPU-second", [(ours.per_cpu_second, theirs.per_cpu_second) for ours, theirs in turns])
    ours_mib, theirs_mib = (statistics.median(figures.own_mib for figures in side) for side in zip(*turns))
    yield "memory of the process meanwhile", f"{ours_mib:.0f} MiB", f"{theirs_mib:.0f} MiB", "", "", True


def entries_of(megabytes: int) -> int:
    return int(megabytes * 10**6 / (ENTRY_BYTES * STORED * DISTINCT))


def limit_mib(megabytes: int) -> int:
    return max(LEAST_MIB, math.ceil(megabytes * 10**5 / 2**20))


def measure(megabytes: int, turns: int) -> Iterator[Row]:
    if not conda.install(conda.ROCKSDB):
        return
    with contextlib.ExitStack() as ends:
        disk = ends.enter_context(slow_disk.mounted((1000 + 8 * megabytes) * 10**6, READ_AHEAD_KIB))
        engines = filled(disk.root, entries_of(megabytes))
        tell(f"Ilion's cache has {engines[0].cache_mib} MiB")

        def cached(engine: Engine, operation: str) -> Figures:
            read_files([engine.directory])
            return engine.run(operation, CACHED_READS)

        def delayed(engine: Engine, operation: str) -> Figures:
            memory.forget(engine.directory)
            with memory.enforced(limit_mib(megabytes)) as limit:
                return engine.run(operation, DELAYED_READS, limit)

        for where, run in ("files in the page cache", cached), ("from the delayed disk", delayed):
            disk.restart_count(slow_disk.DELAY_MS if run is delayed else 0)
            for operation, what in FIGURES.items():
                found = [[run(engine, operation) for engine in engines] for _ in range(turns)]
                yield from rows_of(f"{what}, {where}", found, run is delayed)


def method(megabytes: int, turns: int) -> str:
    return (f"One thread, and {entries_of(megabytes):,} random writes of 16-byte keys and 100-byte values, with LZ4 and "
            f"bloom filters of 10 bits, or 12 for Ilion. RocksDB {conda.version(conda.ROCKSDB)} has a block cache of "
            f"{BLOCK_CACHE_MIB} MiB, and Ilion's cache also has the memory that RocksDB reports for its filters and indexes. "
            "Both engines load those before the clock starts. "
            f"On the delayed disk, each read takes {slow_disk.DELAY_MS} ms, `read_ahead_kb` is {READ_AHEAD_KIB}, and a control "
            f"group leaves {limit_mib(megabytes)} MiB for the process and its page cache, which is empty at first. Medians of "
            f"{turns} turns, each in a new process, with up to {CACHED_READS:,} reads, or {DELAYED_READS:,} from the disk.")
