"""Reads of other shapes than one small row by its key, each beside that. What counts is the processor time of the node."""

import random
from collections.abc import Iterator

from connection import number
from growth import MANY, TEXT, WIDE, Filled, Work, compare_costs
from parts import Part, Plan, Row

COLUMNS = [f"c{i}" for i in range(1000)]
BROAD, LARGE = 1000, 32  # rows of that many columns; values of a MiB
HUNDRED = ", ".join("?" * 100)


def some(below: int, n: int = 1) -> tuple[bytes, ...]:
    return tuple(map(number, random.sample(range(below), n)))


PLAIN = Work("SELECT v FROM growth.many1 WHERE k = ?", lambda: some(MANY))
SHAPES = {
    "a row of 100 partitions named by IN":
        Work(f"SELECT v FROM growth.many1 WHERE k IN ({HUNDRED})", lambda: some(MANY, 100), 100),
    "a row of 100 named by IN in one partition":
        Work(f"SELECT v FROM growth.wide1 WHERE k = 0 AND c IN ({HUNDRED})", lambda: some(WIDE, 100), 100),
    "a row of 1,000 in descending order":
        Work("SELECT c, v FROM growth.wide1 WHERE k = 0 AND c < ? ORDER BY c DESC LIMIT 1000",
             lambda: (number(random.randrange(1000, WIDE)),), 1000),
    "a row that COUNT counts": Work("SELECT COUNT(*) FROM growth.wide1 WHERE k = ?", lambda: (number(0),), WIDE),
    "one column out of 1,000": Work("SELECT c500 FROM growth.broad WHERE k = ?", lambda: some(BROAD)),
    "a KiB of a value of a MiB": Work("SELECT v FROM growth.large WHERE k = ?", lambda: some(LARGE), 1024),
}
GOALS = {"one column out of 1,000": 2}


def fill(filled: Filled) -> None:
    filled.fill(f"broad (k int PRIMARY KEY, {' int, '.join(COLUMNS)} int)", ", ".join(["k", *COLUMNS]), BROAD,
                lambda row: (number(row),) * (1 + len(COLUMNS)))
    filled.fill("large (k int PRIMARY KEY, v blob)", "k, v", LARGE, lambda row: (number(row), TEXT * (2**20 // len(TEXT))))


def measure(plan: Plan) -> Iterator[Row]:
    filled = Filled(sizes=(1,))
    fill(filled)
    for where in "in memory", "in files":
        plain = filled.cost_us(PLAIN, plan.seconds)
        for name in plan.of(SHAPES):
            yield compare_costs(f"{name}, {where}", filled.cost_us(SHAPES[name], plan.seconds), plain, plan,
                                GOALS.get(name, 0))
        filled.to_files()
    filled.node.close()


def method(plan: Plan) -> str:
    return (". The node's CPU time. The baseline is a SELECT of one row of 100 bytes by its key. "
            f"{plan.turns} turns of {plan.seconds:g} s for each side; medians. Many requests in flight; no block cache.")


PART = Part("Cost of other reads", tuple(SHAPES), 5, 0.3, method, measure)
