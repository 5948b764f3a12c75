"""What one client can do to the others.

flood   The p99 of their point reads beside it, over their p99 without it. The node has core 0 and no special setting;
        all clients share core 1. The other clients read random rows in an open loop, so latency counts from when a
        read was due. Each round measures them alone and then beside the one client.
shares  How service levels divide the work between one scan and sixteen. Each figure takes the time of all rounds.
burst   An interactive role's burst beside a bulk loader, and the time of all rounds after it. Needs root.
"""

import argparse
import math
import statistics
import subprocess
import sys
from collections.abc import Sequence
from typing import NamedTuple

import clients
import report
import service_levels
from connection import REPLAY, Connection, Recording, bind, number
from impaired_ring import enter_namespaces
from servers import CLIENT, Ilion, stress

GOAL = 3
PAGE_ROWS = 5000
PAGE_SIZE_FLAG = 4
START_S = 0.3  # until the one client is at full speed


class Table(NamedTuple):
    title: str
    text: str
    head: Sequence[str]
    rows: Sequence[Sequence[object]]  # each ends with whether it has met its goal


class Attack(NamedTuple):
    name: str
    statement: str
    values: list[bytes]  # of each execution, encoded
    in_flight: int


def attacks() -> list[Attack]:
    hot = [bind(b"hot")] * 1024
    tokens = [bind((i << 58).to_bytes(8, "big", signed=True)) for i in range(-32, 28)]
    return [
        Attack("reads of one partition", "SELECT value FROM stress.standard WHERE key = ?", hot, 1024),
        Attack("writes to one partition", "UPDATE stress.standard SET value = 0x00 WHERE key = ?", hot, 1024),
        Attack("full scans in pages", "SELECT * FROM stress.standard WHERE token(key) > ?", tokens, 4),
        Attack("full scans that filter", "SELECT key FROM stress.standard WHERE value = ? ALLOW FILTERING",
               [bind(b"absent")] * 4, 4),
    ]


def record(node: Ilion, attack: Attack) -> Recording:
    start = Connection(node.address, node.native).prepare(attack.statement)
    paged = start[:-1] + bytes([start[-1] | PAGE_SIZE_FLAG])
    return Recording(paged + values + number(PAGE_ROWS) for values in attack.values)


def p99_us(node: Ilion, args: argparse.Namespace) -> float:
    return stress("read", node.native, ["-k", args.rows, "-c", 16, "-r", args.rate, "-d", args.seconds, "-x", "-w"])["server_p99"]


def beside(node: Ilion, recording: Recording, in_flight: int, args: argparse.Namespace) -> tuple[float, float]:
    """The others' p99, and the one client's requests per second."""
    what = (recording.file.name, node.address, node.native, 1, in_flight, args.seconds + START_S)
    with subprocess.Popen([*CLIENT, REPLAY, *map(str, what)], stdout=subprocess.PIPE, text=True) as client:
        p99 = p99_us(node, args)
        said = {name: float(value) for name, value in map(str.split, client.communicate()[0].splitlines())}
    if client.returncode:
        sys.exit("bench: requests of the one client failed")
    return p99, said["answers"] / said["seconds"]


def measure(node: Ilion, attack: Attack, args: argparse.Namespace) -> tuple[str, str, str, str, str, str, bool]:
    recording = record(node, attack)
    rounds = [(p99_us(node, args), *beside(node, recording, attack.in_flight, args)) for _ in range(args.rounds)]
    alone, disturbed, rate = (statistics.median(column) for column in zip(*rounds))
    ratio = statistics.median(r[1] / r[0] for r in rounds)
    return (f"{attack.name}, {attack.in_flight:,} in flight", f"{rate:,.0f}/s", f"{alone / 1000:.2f} ms",
            f"{disturbed / 1000:.2f} ms", f"{ratio:.1f} x", f"{GOAL} x", ratio <= GOAL)


def flood(args: argparse.Namespace) -> Table:
    node = Ilion().wait()
    try:
        stress("write", node.native, ["-k", args.rows, "-n", args.rows, "-s", "-q", 16])
        Connection(node.address, node.native).ask("INSERT INTO stress.standard (key, value) VALUES ('hot', 0x00)")
        rows = [measure(node, attack, args) for attack in attacks()]
    finally:
        node.close()
    text = (f"Sixteen clients read {args.rate:,} random rows a "
            f"second of {args.rows:,}, from a node with one worker. One more client takes all that it can get, on one "
            f"connection. Medians of {args.rounds} rounds of {args.seconds:g} s, without the pauses of the whole machine.")
    return Table("Isolation of clients", text,
                 ("the one client", "its rate", "others' p99 alone", "beside it", "ratio", "goal"), rows)


def shares(args: argparse.Namespace) -> Table:
    seconds = args.rounds * args.seconds
    return Table("Shares of service levels", service_levels.describe_scans(args.scanned_rows, seconds),
                 service_levels.SCANS_HEAD, list(service_levels.measure_scans(args.scanned_rows, seconds)))


def burst(args: argparse.Namespace) -> Table:
    clients.java_program("Retrying")  # fetches the driver
    enter_namespaces()
    return Table("A burst beside a bulk load", service_levels.describe_burst(), service_levels.BURST_HEAD,
                 [service_levels.measure_burst(math.ceil(args.rounds * args.seconds))])


PARTS = {"flood": flood, "shares": shares, "burst": burst}


def main() -> int:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--only", choices=PARTS, help="one of the tables")
    p.add_argument("--rounds", type=int, default=5)
    p.add_argument("--seconds", type=float, default=5, help="of a round")
    p.add_argument("--rows", type=int, default=200_000)
    p.add_argument("--scanned-rows", type=int, default=10_000, help="of each scan in the table of shares")
    p.add_argument("--rate", type=int, default=10_000, help="point reads per second of the other clients")
    p.add_argument("--write", metavar="FILE", help="also put the tables into this file")
    args = p.parse_args()
    verdicts = []
    for name in [args.only] if args.only else PARTS:
        conditions = report.Conditions()
        table = PARTS[name](args)
        text = f"Measured by `bench/run isolation` {conditions.text()}. {table.text}"
        report.publish(table.title, f"{text}\n\n{report.table(table.head, table.rows)}", args.write)
        verdicts += [row[-1] for row in table.rows]
    return 0 if all(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main())
