"""The storage engine alone beside RocksDB and LevelDB, on the same entries, in one run.

16-byte keys, 100-byte values that compress to half, random writes with the log on (not synced), random
reads out of files in the page cache, a full scan; one thread and two. Only ratios of one run count.
"""

import argparse
import functools
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from typing import NamedTuple

import conda
import report
from servers import BUILD, ROOT

BATCH = 16  # writes that share an append to the log, as OPS_PER_TURN in storage_load.h
GOALS = {"fill": 1.0, "read": 0.8, "scan": 1.0}
READS = 1_000_000  # at most: more tell nothing new
TURNS = 3  # reads and scans take turns on what was filled: a slow minute of the machine meets all engines


class Setup(NamedTuple):
    """What all engines get alike."""

    cache_mib: int = 8
    memtables_mib: int = 64
    reads: int = READS
    command: Sequence[str] = ()  # that they run under
    leveled: bool = False  # ours compacts as RocksDB does


USUAL = Setup()


@functools.cache
def program(engine: str) -> str:
    """RocksDB's is compiled here, because the build does not depend on it."""
    path = os.path.join(BUILD, "bench", {"ilion": "storage_bench", "leveldb": "peer_bench"}.get(engine, "rocksdb_bench"))
    if engine == "rocksdb":
        prefix = conda.install(conda.ROCKSDB) or sys.exit(1)
        subprocess.run(["cc", "-O2", "-DROCKSDB", "-I.", f"-I{prefix}/include", "bench/programs/peer_bench.c",
                        "bench/programs/storage_load.c", "-o", path, "-Wl,--no-as-needed", "-ljemalloc", f"-L{prefix}/lib",
                        f"-Wl,--disable-new-dtags,-rpath,{prefix}/lib", "-lrocksdb", "-pthread"], check=True, cwd=ROOT)
    return path


def run_engine(engine, entries, threads, directory, operations, compression="lz4", setup=USUAL):
    """Operations per second and operations by name, and what Ilion's files held at the end."""
    out = subprocess.run([*setup.command, program(engine), "-c", compression, "-r", str(min(entries, setup.reads)),
                          "-m", str(setup.cache_mib), "-w", str(setup.memtables_mib), *["-l"] * setup.leveled,
                          str(entries), str(threads), directory, *operations], check=True, capture_output=True, text=True).stdout
    found = re.findall(r"(\w+) ops_per_second (\d+) ops (\d+)", out)
    files = re.findall(r"files (\d+) bytes (\d+) compacted_bytes (\d+) entry_bytes (\d+)", out)
    return {m[0]: float(m[1]) for m in found}, {m[0]: int(m[2]) for m in found}, [int(x) for x in files[-1]] if files else None


def one_round(entries, threads, base):
    results, turns = {}, {engine: {"read": [], "scan": []} for engine in ("ilion", "rocksdb", "leveldb")}
    directories = {engine: os.path.join(base, engine) for engine in turns}

    def run(engine, operations):
        speeds, _, files = run_engine(engine, entries, threads, directories[engine], operations)
        print(f"{threads} threads, {engine}: " + ", ".join(f"{k} {v:,.0f}/s" for k, v in speeds.items()),
              file=sys.stderr, flush=True)
        return speeds, files

    for engine, directory in directories.items():
        os.makedirs(directory)
        results[engine], files = run(engine, ["fill"])
        if files:
            results["amplification"] = 1 + files[2] / files[1] if files[1] else 1
    for _ in range(TURNS):
        for engine in turns:
            for name, speed in run(engine, ["read", "scan"])[0].items():
                turns[engine][name].append(speed)
    for engine, directory in directories.items():
        results[engine].update({name: statistics.median(speeds) for name, speeds in turns[engine].items()})
        shutil.rmtree(directory)
    return results


def table_bytes(directory):
    """Of all SSTables below it, whosever they are."""
    return sum(os.path.getsize(os.path.join(path, name)) for path, _, names in os.walk(directory)
               for name in names if name.endswith((".ldb", ".sst")))


def space_of(engine, entries, directory):
    """Entries and bytes of files that compactions left, without compression."""
    wanted = ["fill", "fill", "delete", "compact", "scan"] if engine == "ilion" else ["fill", "scan"]
    _, counts, files = run_engine(engine, entries, 1, directory, wanted, "none")
    return counts["scan"], table_bytes(directory), files


def space(entries, base):
    """What compaction leaves of a load full of overwrites and deletions, over the live entries as they are encoded;
    and bytes per entry, beside the others'."""
    per_entry, ratio = {}, 0
    for engine in ("ilion", "rocksdb", "leveldb"):
        directory = os.path.join(base, "space")
        os.makedirs(directory)
        live, held, files = space_of(engine, entries, directory)
        per_entry[engine] = held / live
        if files:
            ratio = held / (live * files[3])
        shutil.rmtree(directory)
    return ratio, per_entry


def main():
    p = argparse.ArgumentParser()
    p.add_argument("--entries", type=int, default=10_000_000)
    p.add_argument("--rounds", type=int, default=1)
    args = p.parse_args()
    conditions = report.Conditions()
    base = tempfile.mkdtemp(prefix="ilion-bench-")
    rows = []
    try:
        for threads in (1, 2):
            rounds = [one_round(args.entries, threads, base) for _ in range(args.rounds)]
            for name, goal in GOALS.items():
                if name == "scan" and threads > 1:
                    continue
                mine, rocks, level = (statistics.median(r[e][name] for r in rounds)
                                      for e in ("ilion", "rocksdb", "leveldb"))
                ratio = statistics.median(r["ilion"][name] / r["rocksdb"][name] for r in rounds)
                rows.append((f"{name}, {threads} thread{'s'[:threads - 1]}", f"{mine:,.0f}/s", f"{rocks:,.0f}/s",
                             f"{level:,.0f}/s", f"{ratio:.2f} x", f"{goal} x", ratio >= goal))
            amplification = statistics.median(r["amplification"] for r in rounds)
            rows.append((f"bytes written to SSTables per byte kept, {threads} thread{'s'[:threads - 1]}",
                         f"{amplification:.1f}", "", "", "", "", True))
        ratio, per_entry = space(min(args.entries, 2_000_000), base)
        rows.append(("files after overwrites, deletions and a major compaction, over the live entries as encoded; no "
                     "compression", f"{ratio:.2f} x", "", "", "", "1.1 x", ratio <= 1.1))
        rows.append(("bytes per entry, no compression",
                     *(f"{per_entry[e]:.0f}" for e in ("ilion", "rocksdb", "leveldb")), "", "", True))
    finally:
        shutil.rmtree(base)
    text = (f"# The storage engine alone\n\nMeasured by `bench/run storage` {conditions.text()}. "
            f"{args.rounds} round(s) of {args.entries:,} entries "
            "(16-byte key, 100-byte value that compresses to half). 64 MiB of memtables, 8 MiB of block cache, the "
            f"log on, appended to once for {BATCH} writes and not synced, "
            "bloom filters of 10 bits, or 12 for Ilion, blocks of 4 KiB with LZ4, or with Snappy for LevelDB. "
            f"Medians of {TURNS} turns of "
            f"{min(args.entries, READS):,} reads and a scan each, out of files in the page cache.\n\n"
            + report.table(("what", "Ilion", "RocksDB", "LevelDB", "ours / RocksDB", "goal"), rows) + "\n")
    print(text)
    return 0 if all(r[6] for r in rows) else 1


if __name__ == "__main__":
    sys.exit(main())
