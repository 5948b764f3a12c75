"""The storage engine alone beside RocksDB's db_bench, with the same cache and the same compression."""

import pathlib
import shutil
import tempfile
from collections.abc import Iterator

from parts import Part, Plan, Row, row, tell
from storage import ours, rocksdb

CACHE_MIB = 64
ENTRY_BYTES = 116
FIGURES = {"fill": "random writes", "read": "random reads", "scan": "scan"}
SIZES = {f"storage alone, data of {times} x the cache": times for times in (1, 10)}
NAMES = {f"{size}, {what} (beside: RocksDB)": (size, figure) for size in SIZES for figure, what in FIGURES.items()}

Speeds = dict[str, float]


def turn(entries: int) -> tuple[Speeds, Speeds]:
    """Operations a second of both, into and out of new files."""
    operations = list(FIGURES)
    with tempfile.TemporaryDirectory(prefix="ilion-bench-") as base:
        a, b = (pathlib.Path(base, name) for name in ("ilion", "rocksdb"))
        a.mkdir()
        b.mkdir()
        found: tuple[Speeds, Speeds] = (ours("ilion", entries, 1, str(a), operations, cache=CACHE_MIB)[0],
                                        rocksdb(entries, 1, str(b), operations, "lz4", CACHE_MIB))
    tell("  ".join(f"{f}: {found[0][f]:,.0f}/s and {found[1][f]:,.0f}/s" for f in operations))
    return found


def measure(plan: Plan) -> Iterator[Row]:
    if not shutil.which("db_bench"):
        tell("skipped: the storage beside RocksDB, whose db_bench is not there")
        return
    for size, times in SIZES.items():
        names = [n for n in plan.of(NAMES) if NAMES[n][0] == size]
        if names:
            found = [turn((CACHE_MIB << 20) * times // ENTRY_BYTES) for _ in range(plan.turns)]
        for name in names:
            figure = NAMES[name][1]
            yield row(name, [(a[figure], b[figure]) for a, b in found], 1.0)


def method(plan: Plan) -> str:
    return (f". One thread, 16-byte keys, 100-byte values that compress to half, a block cache of {CACHE_MIB} MiB, 64 MiB of "
            "memtables, LZ4, bloom filters of 10 bits, the log on and not synced; files are in the page cache. Medians of "
            f"{plan.turns} turns, each with new files.")


PART = Part("Storage beside RocksDB", tuple(NAMES), 5, 1, method, measure)
