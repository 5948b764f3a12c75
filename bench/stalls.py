"""What a client feels of flushes and compactions: latencies at half load, quiet and busy, in one run.

The node has core 0, the client core 1. Half load is the rate of a mixed load at which the node uses half
of its core. Two nodes take it in turn: one with memtables so small that flushes and compactions follow one
another, one that flushes nothing any more. Open loop: latency counts from when a request was due. The host of a
virtual machine stops all of it now and then, for longer than any flush takes: ilion-stress -w notices,
and the server's latencies are without that.
"""

import argparse
import os
import re
import statistics
import subprocess
import sys
import time
import urllib.request

import report
from servers import ROOT, Ilion, free_port, stress

KEYS = 300_000
NODETOOL = os.path.join(ROOT, "bin/nodetool")
SMALL = 8  # MiB of memtables
COUNTERS = {"flushes": "ilion_storage_flushes_total", "compactions": "ilion_compactions_total"}
PERCENTILES = ("p50", "p99", "p99.9", "max")


def load(node, kind, more):
    return stress(kind, node.native, ["-k", KEYS, *more])


def metric(port, name):
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=30) as r:
        return float(re.search(rf"(?m)^{name} (\S+)$", r.read().decode())[1])


def new_node(memtables):
    admin = free_port()
    node = Ilion(more={"admin_port": admin, "memtable_heap_space": f"{memtables}MiB",
                       "commitlog_total_space": "1024MiB"}).wait()
    node.admin = admin
    load(node, "write", ["-n", KEYS, "-s"])
    subprocess.run([NODETOOL, "-p", str(admin), "flush"], check=True)
    return node


def measure(node, rate, seconds):
    """Latencies, and what the node did meanwhile."""
    before, began = node.cpu_s(), time.monotonic()
    counted = {name: metric(node.admin, counter) for name, counter in COUNTERS.items()}
    result = load(node, "mixed", ["-d", seconds, "-r", int(rate), "-x", "-w"])
    result["core"] = (node.cpu_s() - before) / (time.monotonic() - began)
    result.update({name: metric(node.admin, counter) - counted[name] for name, counter in COUNTERS.items()})
    return result


def medians(rounds):
    return {name: statistics.median(r[name] for r in rounds) for name in rounds[0]}


def figures(name, r):
    latencies = (f"{r['server_' + p] / 1000:.2f} ms" for p in PERCENTILES)
    return (name, f"{r['ops_per_second']:,.0f}/s", f"{r['core']:.0%}", *latencies, f"{r['max'] / 1000:.1f} ms",
            f"{r['longest_pause'] / 1000:.1f} ms", f"{r['flushes']:.0f}", f"{r['compactions']:.0f}")


def main():
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--rounds", type=int, default=5)
    p.add_argument("--seconds", type=int, default=15)
    p.add_argument("--write", metavar="FILE", help="also put the table into this file")
    args = p.parse_args()
    conditions = report.Conditions()
    flushing, still = new_node(SMALL), new_node(1024)
    rate = load(flushing, "mixed", ["-d", 5, "-x"])["ops_per_second"] / 4
    rounds = []
    for i in range(-2, args.rounds):
        busy = measure(flushing, rate, args.seconds if i >= 0 else 5)
        if i >= 0:
            rounds.append((busy, measure(still, rate, args.seconds)))
        rate *= 0.5 / busy["core"]  # what half a core does changes with the machine's mood
    flushing.close()
    still.close()
    busy, quiet = (medians(r) for r in zip(*rounds))
    ratio = statistics.median(b["server_p99"] / q["server_p99"] for b, q in rounds)
    longest = max(b["server_max"] for b, _ in rounds) / 1000
    each = ", ".join(f"{b['server_max'] / 1000:.1f}" for b, _ in rounds)
    text = (f"Measured by `bench/run stalls` {conditions.text()}. A mixed load that keeps half of the node's core busy; "
            f"latencies count from when a request was due; medians of {args.rounds} rounds of {args.seconds} s. "
            "Server on core 0, client "
            "on core 1. Pauses are those of the whole machine, which its host makes; the percentiles "
            "are without them, \"with pauses\" is the longest latency as it was.\n\n"
            + report.table(("memtables", "rate", "core", *PERCENTILES, "with pauses", "longest pause", "flushes",
                            "compactions", "goal"),
                           [(*figures("no flushes", quiet), "", True),
                            (*figures(f"{SMALL} MiB", busy), "p99 2 x, no stall over 5 ms", ratio <= 2 and longest <= 5)])
            + f"\n\np99 {ratio:.2f} x that without flushes; longest stall {longest:.1f} ms, in each round: {each} ms.")
    report.publish("Stalls by flushes and compactions", text, args.write)
    return 0 if ratio <= 2 and longest <= 5 else 1


if __name__ == "__main__":
    sys.exit(main())
