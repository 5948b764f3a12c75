#!/usr/bin/env python3
"""A node that is written to as fast as it can: its resident memory, second by second.

Every line: seconds, writes in that second, resident memory, memtables, commit log, flushes so far.
The last one compares the greatest resident memory with what is allowed: the memtables and the block
cache as configured, the idle node, and 20 % on top. Exits 1 when it was more.
"""

import argparse
import subprocess
import sys
import time
import urllib.request

import report
from servers import STRESS, Ilion, free_port

MIB = 1 << 20


def metrics(port):
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=30) as r:
        lines = r.read().decode().splitlines()
    return {name: float(value) for name, value in (x.rsplit(" ", 1) for x in lines if x and x[0] != "#")}


def watch(load, port):
    """Prints until the load ends; returns the greatest resident memory, in bytes."""
    most, before, start = 0, None, time.monotonic()
    while load.poll() is None:
        m = metrics(port)
        if before:
            print(f"{time.monotonic() - start:5.0f} s  "
                  f"{m['ilion_storage_writes_total'] - before['ilion_storage_writes_total']:9,.0f} writes  "
                  f"resident {m['process_resident_memory_bytes'] / MIB:6.1f} MiB  "
                  f"memtables {m['ilion_storage_memtable_bytes'] / MIB:6.1f}  "
                  f"log {m['ilion_storage_commitlog_bytes'] / MIB:6.1f}  "
                  f"flushes {m['ilion_storage_flushes_total']:.0f}", flush=True)
        before, most = m, max(most, m["process_resident_memory_bytes"])
        time.sleep(1)
    return most


def main():
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--seconds", type=int, default=600)
    p.add_argument("--memtables", type=int, default=128, help="memtable_heap_space, MiB")
    p.add_argument("--cache", type=int, default=32, help="file_cache_size, MiB")
    p.add_argument("--bytes", type=int, default=100, help="size of values")
    p.add_argument("--keys", type=int, default=5_000_000)
    p.add_argument("--connections", type=int, default=64)
    p.add_argument("--depth", type=int, default=32, help="requests in flight on each")
    p.add_argument("--workers", type=int, default=2)
    p.add_argument("--write", metavar="FILE", help="also put the result into this file")
    args = p.parse_args()
    conditions = report.Conditions()
    admin = free_port()
    node = Ilion(pinned=False, more={
        "admin_port": admin, "worker_threads": args.workers, "memtable_heap_space": f"{args.memtables}MiB",
        "file_cache_size": f"{args.cache}MiB"}).wait()
    idle = node.rss_kib() * 1024
    load = subprocess.Popen(
        [STRESS, "write", "-p", str(node.native), "-c", str(args.connections), "-q", str(args.depth), "-k", str(args.keys),
         "-v", str(args.bytes), "-d", str(args.seconds), "-Q"], stdout=subprocess.PIPE, text=True)
    most = watch(load, admin)
    said = dict(line.split() for line in load.stdout)
    node.close()
    allowed = 1.2 * (args.memtables + args.cache + idle / MIB)
    met = most / MIB <= allowed, load.returncode == 0
    text = (f"Measured by `bench/run overload` {conditions.text()}. {args.connections} connections with {args.depth} "
            f"requests in flight each write as fast as they can for {args.seconds} s. The goal allows {args.memtables} MiB "
            f"of memtables, {args.cache} of cache, {idle / MIB:.0f} of the idle node, and 20 %.\n\n"
            + report.table(("what", "measured", "goal"), [
                ("greatest resident memory", f"{most / MIB:.0f} MiB", f"{allowed:.0f} MiB", met[0]),
                ("requests that failed", said["failed"], "0", met[1])])
            + f"\n\n{int(said['ops_per_second']):,} writes a second; p50 {int(said['p50_us']) / 1000:.0f} ms, "
            f"p99 {int(said['p99_us']) / 1000:.0f} ms, longest {int(said['max_us']) / 1000:.0f} ms.")
    report.publish("Memory under overload", text, args.write)
    return 0 if all(met) else 1


if __name__ == "__main__":
    sys.exit(main())
