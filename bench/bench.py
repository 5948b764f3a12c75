"""Measures what Ilion promises, each row beside a peer in the same run: machines are noisy, so only ratios of one run
count, and they are printed beside their goals."""

import argparse
import sys

import beside_cassandra
import beside_rocksdb
import cassandra_stress
import cores
import growth
import internode
import many
import node
import quorum
import report
import shapes
import thrift_calls
import transfers
import workers
from parts import Part, Plan

PARTS = {"node": node.PART, "cores": cores.PART, "growth": growth.PART, "cassandra": beside_cassandra.PART,
         "thrift": thrift_calls.PART, "rocksdb": beside_rocksdb.PART, "shapes": shapes.PART, "many": many.PART,
         "disk": beside_rocksdb.DISK, "workloads": beside_cassandra.WORKLOADS, "cassandra-ring": beside_cassandra.RING_PART,
         "cassandra-stress": cassandra_stress.PART, "cassandra-shapes": beside_cassandra.SHAPES_PART, "quorum": quorum.PART,
         "transfers": transfers.PART, "workers": workers.PART, "internode": internode.PART}


def arguments() -> argparse.Namespace:
    p = argparse.ArgumentParser(description=__doc__)
    p.add_argument("part", nargs="?", choices=(*PARTS, "all"), help="which table; without it, the headline table")
    p.add_argument("--row", metavar="TEXT", default="", help="only what has this in its name")
    p.add_argument("--turns", type=int, help="of each of the two")
    p.add_argument("--seconds", type=float, help="of a turn")
    p.add_argument("--version", default="5.0.9", help="of Cassandra")
    p.add_argument("--beside", nargs=2, metavar=("ADDRESS", "PID"), help="of a Cassandra 2.0 that runs already, for Thrift")
    p.add_argument("--write", metavar="FILE", help="also put the tables into their sections of this file")
    args = p.parse_args()
    if args.turns is not None and args.turns < 2:
        p.error("at least two turns")
    if args.write and args.row:
        p.error("a section is written whole, not by row")
    return args


def chosen(args: argparse.Namespace) -> list[tuple[Part, Plan]]:
    parts = list(PARTS.values()) if args.part == "all" or (args.row and not args.part) else [PARTS[args.part or "node"]]
    found = [(p, [n for n in p.names if args.row.lower() in n.lower()]) for p in parts]
    if not any(names for _, names in found):
        sys.exit(f"bench: none of these has {args.row!r} in it:\n" + "\n".join(n for p in parts for n in p.names))
    return [(p, Plan(names, args.turns or p.turns, args.seconds or p.seconds, args.version, args.beside))
            for p, names in found if names]


def run(name: str, part: Part, plan: Plan, file: str | None) -> bool:
    """Whether all goals are met."""
    conditions = report.Conditions()
    rows = list(part.measure(plan))
    if not rows:
        return True
    text = (f"Measured by `bench/run {name}` {conditions.text()}{part.method(plan)}\n\n"
            + report.table(("what", "Ilion", "baseline", "ratio", "goal"), rows))
    report.publish(part.title, text, file)
    return all(r[-1] for r in rows)


def main() -> int:
    args = arguments()
    names = {part.title: name for name, part in PARTS.items()}
    return 0 if all([run(names[part.title], part, plan, args.write) for part, plan in chosen(args)]) else 1


if __name__ == "__main__":
    sys.exit(main())
