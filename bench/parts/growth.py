"""Whether a row costs more where there are ten times as many: in its table, in its partition, in a result. What counts is
the processor time of the node."""

import os
import random
import statistics
import subprocess
from collections.abc import Callable, Iterator
from typing import NamedTuple

from connection import Connection, Recording, bind, number
from parts import Part, Plan, Row, ratio_of, tell
from servers import BUILD, Ilion, free_port, in_turns

GOAL = 1.2
MANY, WIDE, FOUND = 100_000, 30_000, 1000  # rows at one time: in a table, in a partition, in a result
AT_ONCE = 200_000  # executions in a recording
NODETOOL = os.path.join(BUILD, "tools/nodetool")
TEXT = random.Random(1).randbytes(1 << 16).hex().encode()  # files compress it to half
# Nothing is flushed until we say so, and whether all files fit into the cache does not matter.
SETTINGS = {"memtable_heap_space": "4GiB", "commitlog_total_space": "16GiB", "file_cache_size": "0MiB"}


class Work(NamedTuple):
    statement: str
    values: Callable[[], tuple[bytes, ...]]  # of an execution
    rows: int = 1  # that each touches


def value() -> bytes:
    at = random.randrange(len(TEXT) - 100)
    return TEXT[at:at + 100]


def works(times: int) -> dict[str, Work]:
    """At one time, or at ten. Results begin anywhere: the same thousand rows would stay in the processor's cache."""
    many, wide, found = MANY * times, WIDE * times, FOUND * times
    return {
        "INSERT, ten times the rows in its table":
            Work(f"INSERT INTO growth.many{times} (k, v) VALUES (?, ?)",
                 lambda: (number(random.randrange(many)), value())),
        "INSERT, ten times the rows in its partition":
            Work(f"INSERT INTO growth.wide{times} (k, c, v) VALUES (?, ?, ?)",
                 lambda: (number(0), number(random.randrange(wide)), value())),
        "SELECT of a row, ten times the rows in its table":
            Work(f"SELECT v FROM growth.many{times} WHERE k = ?", lambda: (number(random.randrange(many)),)),
        "SELECT of a row, ten times the rows in its partition":
            Work(f"SELECT v FROM growth.wide{times} WHERE k = ? AND c = ?",
                 lambda: (number(0), number(random.randrange(wide)))),
        "SELECT out of a partition, ten times the rows in its result":
            Work(f"SELECT c, v FROM growth.wide10 WHERE k = ? AND c >= ? LIMIT {found}",
                 lambda: (number(0), number(random.randrange(10 * (WIDE - FOUND)))), found),
        "SELECT out of a table, ten times the rows in its result":
            Work(f"SELECT k, v FROM growth.many10 WHERE token(k) > ? LIMIT {found}",
                 lambda: (random.randrange(-1 << 63, 9 << 59).to_bytes(8, "big", signed=True),), found),
    }


def record(connection: Connection, statement: str, values: Iterator[tuple[bytes, ...]]) -> Recording:
    begin = connection.prepare(statement)
    return Recording(begin + bind(*v) for v in values)


class Filled:
    """A node with tables of both sizes."""

    def __init__(self, sizes: tuple[int, ...] = (1, 10)) -> None:
        self.admin = free_port()
        self.node = Ilion(more={**SETTINGS, "admin_port": self.admin}).wait()
        self.connection = Connection(self.node.address, self.node.native)
        self.connection.ask("CREATE KEYSPACE growth WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        for times in sizes:
            self.fill(f"many{times} (k int PRIMARY KEY, v text)", "k, v", MANY * times, lambda row: (number(row), value()))
            self.fill(f"wide{times} (k int, c int, v text, PRIMARY KEY (k, c))", "k, c, v", WIDE * times,
                      lambda row: (number(0), number(row), value()))

    def fill(self, table: str, columns: str, rows: int, of: Callable[[int], tuple[bytes, ...]]) -> None:
        self.connection.ask(f"CREATE TABLE growth.{table}")
        insert = f"INSERT INTO growth.{table.split()[0]} ({columns}) VALUES ({', '.join('?' * (columns.count(',') + 1))})"
        for first in range(0, rows, AT_ONCE):
            record(self.connection, insert, map(of, range(first, min(rows, first + AT_ONCE)))).play(self.node)

    def to_files(self) -> None:
        subprocess.run([NODETOOL, "-p", str(self.admin), "flush", "growth"], check=True)

    def cost_us(self, work: Work, seconds: float) -> Callable[[], float]:
        """What measures the processor time for each row."""
        recording = record(self.connection, work.statement, (work.values() for _ in range(AT_ONCE // work.rows)))

        def measure() -> float:
            found = recording.play(self.node, seconds, in_flight=512 if work.rows == 1 else 2)
            return 1e6 * found["cpu_s"] / (found["answers"] * work.rows)

        return measure


def compare_costs(name: str, cost: Callable[[], float], beside: Callable[[], float], plan: Plan, goal: float = 0) -> Row:
    found = in_turns(([], cost), ([], beside), plan.turns)
    costs = [statistics.median(turn[k] for turn in found) for k in (0, 1)]
    ratio, text = ratio_of(found)
    tell(f"{name}: {text}")
    return name, f"{costs[0]:.2f} µs", f"{costs[1]:.2f} µs", text, f"{goal} x" if goal else "", not goal or ratio <= goal


def compare(filled: Filled, name: str, where: str, plan: Plan) -> Row:
    ten, one = (filled.cost_us(works(times)[name], plan.seconds) for times in (10, 1))
    return compare_costs(f"{name}, {where}", ten, one, plan, GOAL)


def measure(plan: Plan) -> Iterator[Row]:
    names = plan.of(works(1))
    filled = Filled()
    tell("tables of both sizes are filled")
    for name in names:
        yield compare(filled, name, "in memory", plan)
    filled.to_files()
    for name in names:
        if name.startswith("SELECT"):
            yield compare(filled, name, "in files", plan)
    filled.node.close()


def method(plan: Plan) -> str:
    return (f". The node's CPU time for each row. The baseline has {MANY:,} rows in a table, {WIDE:,} in a "
            f"partition, {FOUND:,} in a result. {plan.turns} turns of {plan.seconds:g} s for each side; medians. Values "
            "of 100 bytes; many requests in flight; results begin at any row; no block cache.")


PART = Part("Ten times the rows", tuple(works(1)), 15, 0.4, method, measure)
