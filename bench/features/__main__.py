"""The servers' CPU time for one operation of each feature, at a small and a large size, beside a warm Cassandra 5.0; and
the cost of queries over that of their cheap twins. It fails if a goal is missed, or a request is refused or answered wrongly."""

import argparse
import json
import pathlib
import re
import shutil
import signal
import sys
from collections.abc import Iterator, Sequence

import cassandra5
import report
from features import clusters, tables
from features.cases import GROUPS
from features.meter import Figure, Pace
from features.session import DEPTH, Choice, Group, Key, Session
from parts import tell
from servers import DAEMON

ILION_PACE, CASSANDRA_PACE = Pace(turn_s=0.1, most_turns=2), Pace(turn_s=0.5, most_turns=40)
KERNEL_SAMPLE_S = 1  # of CPU time, for a row whose goal may depend on the kernel's share
METHOD = (f"Figures are the CPU time of all servers for one operation, in the cheapest turn. One connection has up to {DEPTH} "
          "requests in flight, which are prepared unless they are called literal. Writes include their flush and compactions. "
          "Reads come from one cached SSTable, unless the name says otherwise. "
          f"Cassandra {cassandra5.VERSION} has BTI and trie memtables, and its compilers are not counted. Its turns repeat until "
          "the figure has settled; † marks one that had not. A row meets its goal with the ratio, or if the kernel has two "
          "thirds of Ilion's time. A row without Cassandra's figure has no goal. Bytes and memory are Ilion's.")


def arguments() -> argparse.Namespace:
    p = argparse.ArgumentParser(prog="bench/run features", description=__doc__)
    p.add_argument("--list", action="store_true", help="only print the groups")
    p.add_argument("groups", nargs="*", metavar="GROUP", help="without one, all")
    p.add_argument("--row", metavar="REGEX", default="", type=lambda text: re.compile(text, re.IGNORECASE),
                   help="only the cases whose names match")
    p.add_argument("--size", choices=("small", "large"), help="only this size")
    p.add_argument("--ring", action="store_true", help="three nodes at QUORUM, instead of one")
    p.add_argument("--alone", action="store_true", help="do not start Cassandra")
    p.add_argument("--keep", metavar="FILE", type=pathlib.Path,
                   help="add Cassandra's figures to this file; with --alone, take them from it")
    p.add_argument("--vs", metavar="ILIOND", help="also time another build")
    p.add_argument("--seconds", type=float, default=ILION_PACE.turn_s, help="of CPU time, for a turn of Ilion")
    p.add_argument("--turns", type=int, default=CASSANDRA_PACE.most_turns, help="of Cassandra, at most")
    p.add_argument("--profile", metavar="DIR", type=pathlib.Path, help="keep a `perf record` of Ilion for each case")
    p.add_argument("--write", metavar="FILE", help="also put the tables into their section of this file")
    args = p.parse_args()
    if args.list:
        print("\n".join(f"{g.name:17}{g.cases.__doc__}{' Ilion only.' * g.ilion_only}" for g in GROUPS))
        p.exit()
    if unknown := set(args.groups) - {g.name for g in GROUPS}:
        p.error(f"there is no group {min(unknown)}; --list prints the groups")
    if args.write and (args.groups or args.row.pattern or args.size):
        p.error("a section is written whole, not by group, row or size")
    if args.alone and args.keep and not args.keep.exists():
        p.error(f"{args.keep} does not exist; a run without --alone makes it")
    if args.profile and not shutil.which("perf"):
        p.error("--profile needs perf")
    if not args.alone and not (shutil.which("java") and shutil.which("mvn")):
        p.error("Cassandra needs java and mvn; install them, or use --alone")
    args.nodes = 3 if args.ring else 1
    return args


def with_sizes(groups: Sequence[Group], size: str | None) -> Iterator[tuple[Group, int]]:
    for number, group in enumerate(groups, 1):
        tell(f"group {number} of {len(groups)}: {group.name}")
        for chosen in {None: group.sizes, "small": group.sizes[:1], "large": group.sizes[-1:]}[size]:
            yield group, chosen


def time_cassandra(groups: Sequence[Group], args: argparse.Namespace) -> Iterator[dict[Key, Figure]]:
    """The groups share its processes, which keeps them warm."""
    choice = Choice(args.row, lambda key: CASSANDRA_PACE._replace(most_turns=args.turns))
    for passwords in False, True:
        if chosen := [g for g in groups if g.passwords == passwords and not g.ilion_only]:
            with clusters.cassandra(args.nodes, passwords) as cluster:
                for group, size in with_sizes(chosen, args.size):
                    yield Session(cluster, group, size, choice).run()


def cassandra_figures(groups: Sequence[Group], args: argparse.Namespace) -> dict[Key, Figure]:
    kept = json.loads(args.keep.read_text()) if args.keep and args.keep.exists() else {}
    figures = {Key(*key): Figure(*figure) for key, figure in kept.get(str(args.nodes), [])}
    for found in [] if args.alone else time_cassandra(groups, args):
        figures |= found
        if args.keep:
            args.keep.write_text(json.dumps(kept | {str(args.nodes): list(figures.items())}))
    return figures


def time_ilion(group: Group, size: int, daemon: str, nodes: int, choice: Choice) -> dict[Key, Figure]:
    with clusters.ilion(nodes, group.passwords, daemon) as cluster:
        return Session(cluster, group, size, choice).run()


def main() -> int:
    args, conditions = arguments(), report.Conditions()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the servers are stopped
    groups = [g for g in GROUPS if g.name in args.groups or not args.groups]
    cassandra = cassandra_figures(groups, args)

    def pace(key: Key) -> Pace:
        too_slow_us = cassandra.get(key, Figure()).cpu_us / tables.RATIO_GOAL
        return ILION_PACE._replace(turn_s=args.seconds, slow_us=too_slow_us, slow_s=KERNEL_SAMPLE_S)

    ours: dict[Key, Figure] = {}
    other: dict[Key, Figure] = {}
    for group, size in with_sizes(groups, args.size):
        ours |= time_ilion(group, size, DAEMON, args.nodes, Choice(args.row, pace, args.profile))
        if args.vs:
            other |= time_ilion(group, size, args.vs, args.nodes, Choice(args.row, pace))
    if not ours:
        sys.exit(f"bench: no case matches {args.row.pattern!r}")
    (features, are_fast), (twins, are_cheap) = tables.features(ours, cassandra, other), tables.twins(ours)
    earlier = " Cassandra's figures are from an earlier run." * bool(args.alone and cassandra)
    text = f"Measured by `bench/run features{' --ring' * args.ring}` {conditions.text()}. {METHOD}{earlier}\n\n{features}"
    if twins:
        text += f"\n\nWhat Ilion's queries cost over their cheap twins:\n\n{twins}"
    report.publish("Every feature" + " on a ring of three" * args.ring, text, args.write)
    return 0 if are_fast and are_cheap else 1


if __name__ == "__main__":
    sys.exit(main())
