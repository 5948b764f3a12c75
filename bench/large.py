"""Data that is larger than memory, on a disk whose reads take 1 ms. Needs root, FUSE and loop devices."""

import argparse
import functools
import math
import os
import signal
import sys
from collections.abc import Callable, Iterator
from typing import NamedTuple

import applications
import cold_reads
import equal_memory
import limited_rings
import report
import workloads
from parts import Row
from servers import DAEMON

PARTS = "cold", "rocksdb", "node", "ring"
RATE_GOAL, DATA_OVER_MEMORY, LEAST_MIB = 5, 10, 64


class Section(NamedTuple):
    title: str
    baseline: str
    measure: Callable[[], Iterator[Row]]
    method: Callable[[], str]


def arguments() -> argparse.Namespace:
    p = argparse.ArgumentParser(prog="bench/run large", description=__doc__)
    p.add_argument("--only", nargs="+", choices=PARTS, default=PARTS, metavar="PART",
                   help="cold: device reads of cold queries; rocksdb: the storage engine beside RocksDB; "
                        "node, ring: applications beside Cassandra 5.0, on one node and on three")
    p.add_argument("--megabytes", type=int, default=2680, metavar="N", help="of data on a node, which has a tenth as much memory")
    p.add_argument("--queries", nargs="+", choices=cold_reads.ROWS, default=list(cold_reads.ROWS), help="of cold")
    p.add_argument("--loads", nargs="+", choices=workloads.KINDS, default=list(workloads.KINDS), help="of node and ring")
    p.add_argument("--turns", type=int, default=5, metavar="N", help="of each side")
    p.add_argument("--seconds", type=float, default=10, metavar="S", help="of a turn beside Cassandra")
    p.add_argument("--warm-up", type=float, metavar="S", help="of each load; without it, until Cassandra's rate is flat")
    p.add_argument("--cassandra-memory", type=int, default=limited_rings.CASSANDRA_LEAST_MIB, metavar="MIB",
                   help="the least that a node of Cassandra gets")
    p.add_argument("--iliond", default=DAEMON, help="another build, for cold, node and ring")
    p.add_argument("--write", metavar="FILE", help="also put the tables into their sections of this file")
    args = p.parse_args()
    if args.turns < 2 or args.megabytes < 10:
        p.error("at least two turns and 10 megabytes")
    if os.geteuid():
        p.error("only root can mount the delayed disk")
    return args


def sections(args: argparse.Namespace) -> dict[str, Section]:
    cold = cold_reads.Settings(args.iliond, args.megabytes)
    mib = max(LEAST_MIB, math.ceil(args.megabytes * 10**6 / DATA_OVER_MEMORY / 2**20))
    loads = applications.Settings(args.iliond, args.megabytes, "random", mib, args.cassandra_memory,
                                  [workloads.KINDS[name] for name in args.loads], args.turns, args.seconds, args.warm_up, RATE_GOAL)

    def beside_cassandra(title: str, nodes: int) -> Section:
        return Section(title, "Cassandra", functools.partial(applications.measure, loads, nodes),
                       functools.partial(applications.method, loads, nodes))

    return {
        "cold": Section("Cold queries", "", lambda: (row for name in args.queries for row in cold_reads.ROWS[name](cold)),
                        lambda: cold_reads.method(cold)),
        "rocksdb": Section("Storage engine beside RocksDB, with equal memory", "RocksDB",
                           lambda: equal_memory.measure(args.megabytes, args.turns),
                           lambda: equal_memory.method(args.megabytes, args.turns)),
        "node": beside_cassandra("More data than memory, beside Cassandra", 1),
        "ring": beside_cassandra("More data than memory, beside a ring of Cassandra", 3)}


def run(name: str, section: Section, file: str | None) -> bool:
    """Returns whether all goals are met."""
    conditions = report.Conditions()
    if not (rows := list(section.measure())):
        return False
    table = (report.table(("what", "Ilion", section.baseline, "ratio", "goal"), rows) if section.baseline else
             report.table(("what", "Ilion", "goal"), [(*row[:2], *row[4:]) for row in rows]))
    report.publish(section.title, f"Measured by `bench/run large --only {name}` {conditions.text()}. {section.method()}\n\n{table}",
                   file)
    return all(row[-1] for row in rows)


def main() -> int:
    args = arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the disks are unmounted
    known = sections(args)
    return 0 if all([run(name, known[name], args.write) for name in args.only]) else 1


if __name__ == "__main__":
    sys.exit(main())
