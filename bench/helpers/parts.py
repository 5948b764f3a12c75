"""What the parts of bench/run have in common: each measures rows of one table of the results, all of its own run."""

import statistics
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple

Row = tuple[str, str, str, str, str, bool]  # what, Ilion, beside, ratio, goal, whether it is met


class Plan(NamedTuple):
    """What of a part is wanted."""

    names: Sequence[str]  # of its rows
    turns: int
    seconds: float  # of a turn
    version: str  # of Cassandra
    beside: tuple[str, str] | None  # address and process of a Cassandra 2.0 that runs already

    def of(self, names: Iterable[str]) -> list[str]:
        return [n for n in names if n in self.names]


class Part(NamedTuple):
    title: str  # of its section
    names: Sequence[str]
    turns: int  # unless something else is said
    seconds: float
    method: Callable[[Plan], str]
    measure: Callable[[Plan], Iterator[Row]]


BEGUN = time.monotonic()


def tell(text: str) -> None:
    """How far it is."""
    print(f"{time.monotonic() - BEGUN:5.0f} s  {text}", file=sys.stderr, flush=True)


def ratio_of(found: Sequence[tuple[float, float]], digits: int = 2) -> tuple[float, str]:
    """The median of the turns' ratios; and as text, with the span of their middle half."""
    low, ratio, high = statistics.quantiles((a / b for a, b in found), n=4)
    return ratio, f"{ratio:.{digits}f} x ({low:.{digits}f} to {high:.{digits}f})"


def row(name: str, found: Sequence[tuple[float, float]], goal: float = 0, digits: int = 2) -> Row:
    """Of the rates of both, turn by turn: at least so many times what the other one does."""
    ours, theirs = (statistics.median(turn[k] for turn in found) for k in (0, 1))
    ratio, text = ratio_of(found, digits)
    tell(f"{name}: {text}")
    return name, f"{ours:,.0f}/s", f"{theirs:,.0f}/s", text, f"{goal:g} x" if goal else "", ratio >= goal


def at_most(name: str, value: float, unit: str, goal: float, digits: int = 0) -> Row:
    tell(f"{name}: {value:.{digits}f} {unit}")
    return name, f"{value:.{digits}f} {unit}", "", "", f"{goal:g} {unit}", value <= goal
