"""A ring with one bad node, and a ring in a burst beyond its capacity, beside Cassandra 5.0. Needs root and 16 GiB."""

import argparse
import itertools
import sys
from collections.abc import Callable, Iterator
from typing import NamedTuple

import bad_node
import bulk_work
import bursts
import cassandra5
import clients
import real_cassandra
import report
import retries
from impaired_ring import Ring, Start, enter_namespaces, ring_of, start_cassandra, start_ilion


class Setup(NamedTuple):
    name: str
    start: Start
    size: int
    warm_s: float  # of each load
    connect: Callable[[Ring, bad_node.Case], bad_node.Client] = bad_node.PlainClient


SETUPS = {"3": Setup("3 nodes", start_ilion, 3, 2),
          "5": Setup("5 nodes", start_ilion, 5, 2),
          "driver": Setup("3 nodes and the Python driver", start_ilion, 3, 2, bad_node.DriverClient),
          "cassandra": Setup("3 nodes of Cassandra", start_cassandra, 3, 30)}


def measure_bad_node(setup: Setup, seconds: float, only: str) -> Iterator[bad_node.Row]:
    """A driver chooses its coordinators itself."""
    for group in bad_node.CASES, (bad_node.FULL,):
        cases = [c for c in group if only in c.name and (setup.connect is bad_node.PlainClient or not c.through_victim)]
        if cases:
            with ring_of(setup.start, setup.size, bad_node.VICTIM_SETTINGS, bad_node.FULL in cases) as ring:
                bad_node.fill(ring, 2 * setup.warm_s)
                yield from bad_node.measure(ring, setup.name, cases, setup.connect, seconds)


def measure_bursts(setup: Setup, seconds: float, only: str) -> Iterator[bursts.Row]:
    """The driver could not decode a burst's answers."""
    if setup.connect is bad_node.PlainClient and any(only in load.name for load in bursts.loads()):
        with ring_of(setup.start, setup.size, {}) as ring:
            yield from bursts.measure(ring, setup.name, seconds, setup.warm_s, only)


def measure_retries(setup: Setup, _: float, only: str) -> Iterator[retries.Row]:
    """Each case gets a new ring of three, because an overload may never end."""
    if setup.connect is bad_node.PlainClient and setup.size == 3:
        for mode, load in itertools.product(retries.MODES, retries.LOADS):
            if only in f"{mode.name}, writes of {load.name}":
                with ring_of(setup.start, setup.size, {}, of_all=mode.settings) as ring:
                    yield retries.measure(ring, setup.name, load, mode, setup.warm_s)


def measure_bulk_work(setup: Setup, _: float, only: str) -> Iterator[bulk_work.Row]:
    if setup is SETUPS["3"]:
        with ring_of(setup.start, setup.size, {"admin_port": bulk_work.ADMIN_PORT}) as ring:
            yield from bulk_work.measure(ring, setup.name, only)


PARTS = {"node": ("One bad node", measure_bad_node, bad_node), "bursts": ("Bursts", measure_bursts, bursts),
         "retries": ("Bursts from an application that retries", measure_retries, retries),
         "bulk": ("Loads and exports", measure_bulk_work, bulk_work)}


def main() -> int:
    p = argparse.ArgumentParser(description=__doc__)
    p.add_argument("--only", choices=PARTS, help="one of the tables")
    p.add_argument("--rings", choices=SETUPS, nargs="+", default=list(SETUPS))
    p.add_argument("--seconds", type=float, default=15, help="the length of an impairment or a burst")
    p.add_argument("--row", default="", metavar="TEXT", help="only the cases and loads whose name has this text")
    p.add_argument("--write", metavar="FILE", help="also put the tables into this file")
    args = p.parse_args()
    if args.seconds <= bursts.READ_TIMEOUT_S:
        p.error(f"--seconds must exceed the read timeout of {bursts.READ_TIMEOUT_S} s")
    if "cassandra" in args.rings:
        real_cassandra.jars(cassandra5.VERSION)
    if args.only in (None, "retries"):
        clients.java_program("Retrying")  # fetches the driver
    enter_namespaces()
    verdicts = []
    for title, measure, part in (PARTS[name] for name in PARTS if args.only in (None, name)):
        conditions, rows = report.Conditions(), []
        for ring in args.rings:
            found = list(measure(SETUPS[ring], args.seconds, args.row))
            rows += [(*row[:-2], "", False) for row in found] if ring == "cassandra" else found
            verdicts += [row[-1] or ring == "cassandra" for row in found]
        text = (f"Measured by `bench/run failures` {conditions.text()}. All nodes share the machine with the client. Ilion's "
                "have two workers and a request budget of 256 MiB. Cassandra's have a heap of 4 GiB, and only a brief warm-up, "
                f"so compare each row with its own baseline. {part.describe(args.seconds)}")
        if rows:
            report.publish(title, f"{text}\n\n{report.table(part.HEAD, rows)}", args.write)
    return 0 if verdicts and all(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main())
