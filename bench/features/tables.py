"""The tables of results, each with its worst row first."""

import math
from collections.abc import Mapping

import report
from features.meter import Figure
from features.session import Key
from features.twins import TWINS

Figures = Mapping[Key, Figure]
RATIO_GOAL, KERNEL_GOAL = 4, 2 / 3


def number(value: float) -> str:
    """With three digits or more."""
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def time_text(figure: Figure | None) -> str:
    if figure is None:
        return ""
    return f"failed: {figure.failure:.100}".replace("|", "/").replace("\n", " ") if figure.failure else number(figure.cpu_us)


def ratio(ours: Figure, theirs: Figure | None) -> float | None:
    return None if theirs is None or theirs.failure or ours.failure else theirs.cpu_us / ours.cpu_us


def ratio_text(value: float | None) -> str:
    return "" if value is None else f"{number(value)} x"


def features(ours: Figures, cassandra: Figures, other: Figures) -> tuple[str, bool]:
    """The table, and whether all goals are met. `other` has the figures of another build, if there is one."""
    def badness(key: Key) -> tuple[bool, float, float]:
        return (not ours[key].failure, ratio(ours[key], cassandra.get(key)) or math.inf,
                ratio(ours[key], other.get(key)) or math.inf)

    def row(key: Key) -> tuple[str | bool, ...]:
        figure, theirs = ours[key], cassandra.get(key)
        times = ratio(figure, theirs)
        met = not figure.failure and (times is None or times >= RATIO_GOAL or figure.kernel_share >= KERNEL_GOAL)
        beside = [time_text(other.get(key)), ratio_text(ratio(figure, other.get(key)))] if other else []
        return (key.name, key.size_text(), time_text(figure), time_text(theirs) + "†" * bool(theirs and not theirs.settled),
                ratio_text(times), *beside, f"{100 * figure.kernel_share:.0f} %", f"{figure.read_bytes:,.0f}",
                f"{figure.written_bytes:,.0f}", f"{figure.peak_mib:.0f}",
                f"{RATIO_GOAL} x" if times or figure.failure else "", met)

    rows = [row(key) for key in sorted(ours, key=badness)]
    head = ("what", "size", "Ilion, µs", "Cassandra, µs", "ratio", *["other build, µs", "ratio"] * bool(other), "kernel",
            "bytes read", "written", "peak MiB", "goal")
    return report.table(head, rows), all(r[-1] for r in rows)


def twins(ours: Figures) -> tuple[str, bool]:
    """The table of the twins that were both timed, and whether all goals are met."""
    by_case, ranked = {(key.name, key.size): figure for key, figure in ours.items()}, []
    for pair in TWINS:
        if (query := by_case.get(pair.query)) and (twin := by_case.get(pair.twin)):
            twin = twin._replace(cpu_us=twin.cpu_us * pair.scale)
            times = ratio(twin, query)
            excess = math.inf if times is None else times / pair.goal
            ranked.append((excess, (pair.title, time_text(query), time_text(twin), ratio_text(times),
                                    f"at most {pair.goal:g} x", excess <= 1)))
    rows = [row for _, row in sorted(ranked, reverse=True)]
    return report.table(("what", "query, µs", "twin, µs", "ratio", "goal"), rows) if rows else "", all(r[-1] for r in rows)
