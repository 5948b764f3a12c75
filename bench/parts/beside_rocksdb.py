"""The storage engine alone beside RocksDB, with the same cache and the same compression: with files that are
in the page cache, and with too little memory for that."""

import math
import pathlib
import tempfile
from collections.abc import Callable, Iterator, Sequence

import conda
import memory
from parts import Part, Plan, Row, row, tell
from storage import Setup, run_engine

ENTRY_BYTES = 116
DISTINCT = 1 - 1 / math.e  # of as many random writes as there are keys
FIGURES = {"fill": "random writes", "read": "random reads", "scan": "scan"}
TIMES = 1, 10
CACHE, MEMORY, LEVELED = "the cache", "the memory", "the memory, leveled"
CACHED = Setup(cache_mib=64)
MEMORY_MIB = 96
SCARCE = Setup(cache_mib=8, memtables_mib=16, reads=100_000)

Speeds = dict[str, float]


def names(of: str, times: int) -> dict[str, str]:
    return {f"storage alone, data of {times} x {of}, {what} (baseline: RocksDB)": figure for figure, what in FIGURES.items()}


def turn(entries: int, setup: Setup) -> tuple[Speeds, Speeds]:
    """Operations a second of both, into and out of new files."""
    found: tuple[Speeds, Speeds] = {}, {}
    with tempfile.TemporaryDirectory(prefix="ilion-bench-") as base:
        def directory(name: str) -> str:
            """Where memory is scarce, nothing of it is there at first."""
            if setup.command:
                memory.forget(pathlib.Path(base))
            return f"{base}/{name}"

        for figure in FIGURES:
            for engine, speeds in zip(("ilion", "rocksdb"), found):
                speeds.update(run_engine(engine, entries, 1, directory(engine), [figure], "lz4", setup)[0])
    tell("  ".join(f"{f}: {found[0][f]:,.0f}/s and {found[1][f]:,.0f}/s" for f in FIGURES))
    return found


def compare(plan: Plan, of: str, written_mib: float, setup: Setup, sizes: Sequence[int] = TIMES) -> Iterator[Row]:
    if not conda.install(conda.ROCKSDB):
        return
    for times in sizes:
        figures = names(of, times)
        entries = int(written_mib * times * 2**20 / ENTRY_BYTES)
        found = [turn(entries, setup) for _ in range(plan.turns) if plan.of(figures)]
        for name in plan.of(figures):
            yield row(name, [(a[figures[name]], b[figures[name]]) for a, b in found], 1.0)


def compare_scarce(plan: Plan) -> Iterator[Row]:
    with memory.limited(MEMORY_MIB) as command:
        if command:
            yield from compare(plan, MEMORY, MEMORY_MIB / DISTINCT, SCARCE._replace(command=command))
            yield from compare(plan, LEVELED, MEMORY_MIB / DISTINCT, SCARCE._replace(command=command, leveled=True), [1])
        else:
            tell("skipped: more data than memory, for no control group can be made here")


def method(setup: Setup, files: str) -> Callable[[Plan], str]:
    return lambda plan: (
        f". One thread, 16-byte keys, 100-byte values that compress to half, a block cache of {setup.cache_mib} MiB, "
        f"{setup.memtables_mib} MiB of memtables, LZ4, bloom filters of 10 bits (Ilion: 12), the log on, appended to "
        f"once for 16 writes and not synced; {files}. "
        f"Medians of {plan.turns} turns, each with new files. RocksDB {conda.version(conda.ROCKSDB)} is a release build.")


PART = Part("Storage engine and RocksDB", [n for times in TIMES for n in names(CACHE, times)], 5, 1,
            method(CACHED, "files are in the page cache"), lambda plan: compare(plan, CACHE, CACHED.cache_mib, CACHED))
DISK = Part("Storage engine and RocksDB, reading from disk",
            [*(n for times in TIMES for n in names(MEMORY, times)), *names(LEVELED, 1)], 5, 1,
            method(SCARCE, f"a control group leaves {MEMORY_MIB} MiB for all, the page cache included, which is empty at "
                   f"first. Data counts the distinct entries before compression; {SCARCE.reads:,} reads. RocksDB uses "
                   "leveled compaction; Ilion uses size-tiered compaction unless a row says leveled"), compare_scarce)
