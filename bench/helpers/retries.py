"""A burst of writes from an application that retries, on links whose capacity does not depend on the processors."""

import itertools
import json
import os
import subprocess
from collections.abc import Mapping, Sequence
from typing import NamedTuple

import cassandra5
import clients
from bursts import WRITE_TIMEOUT_S, client_of
from connection import bind, number
from impaired_ring import QUORUM, Ring, limited_links
from parts import tell

CALM_SHARE, BURST_FACTOR, CALM_S, BURST_S, AFTER_S = 0.55, 3, 8, 4, 45
CAPACITY_IN_FLIGHT, CAPACITY_S = 48, 5
HEAD = "burst", "capacity", "answered in time", "normal after", "goal"

Row = tuple[str, str, str, str, str, bool]


class Load(NamedTuple):
    name: str
    value_bytes: int
    megabits: int  # a second, from all peers to a node


class Mode(NamedTuple):
    name: str
    settings: Mapping[str, object]
    recovery_goal_s: int
    share_goal: float


LOADS = Load("200 bytes", 200, 1), Load("20 KB", 20_000, 32)
MODES = Mode("default settings", {}, 30, 0), Mode("`cql_start_time: QUEUE`", {"cql_start_time": "QUEUE"}, 10, 0.8)


def closed_rate(ring: Ring, load: Load, seconds: float) -> float:
    start, value = ring.prepare("INSERT INTO b.retried (k, v) VALUES (?, ?)", QUORUM), os.urandom(load.value_bytes)
    with client_of(ring) as client:
        client.run_closed(CAPACITY_IN_FLIGHT, seconds, (start + bind(number(n % 1000), value) for n in itertools.count()))
        return sum(o.has_result and o.ended_s > 1 for o in client.outcomes) / (seconds - 1)


def run_application(ring: Ring, load: Load, rates: Sequence[int]) -> list[list[int]]:
    """Returns the successful and the failed attempts of each second."""
    command = [*clients.java_program("Retrying"), ring.addresses[0], cassandra5.PORT, load.value_bytes, *rates]
    login = {"ROLE": ring.login.role, "PASSWORD": ring.login.password} if ring.login else {}
    done = subprocess.run(list(map(str, command)), check=True, capture_output=True, env={**os.environ, "ROLE": "", **login})
    seconds: list[list[int]] = json.loads(done.stdout)
    tell("successes in each second: " + " ".join(str(successes) for successes, _ in seconds))
    tell("failures in each second: " + " ".join(str(failures) for _, failures in seconds))
    return seconds


def seconds_to_recover(seconds: list[list[int]], least_rate: float) -> int:
    """The last second after the burst in which an attempt failed, or too few succeeded."""
    after = enumerate(seconds[CALM_S + BURST_S:], 1)
    return max((i for i, (successes, failures) in after if failures or successes < least_rate), default=0)


def measure(ring: Ring, name: str, load: Load, mode: Mode, warm_s: float) -> Row:
    """The share counts from the burst's second second until its attempts have timed out."""
    ring.connect().ask("CREATE TABLE b.retried (k int PRIMARY KEY, v blob)")
    with limited_links(ring, load.megabits):
        closed_rate(ring, load, warm_s)
        capacity = closed_rate(ring, load, CAPACITY_S)
        calm, burst = round(CALM_SHARE * capacity), round(BURST_FACTOR * capacity)
        seconds = run_application(ring, load, [calm] * CALM_S + [burst] * BURST_S + [calm] * AFTER_S)
    share = min(successes for successes, _ in seconds[CALM_S + 1:CALM_S + BURST_S + WRITE_TIMEOUT_S]) / capacity
    recovery_s = seconds_to_recover(seconds, 0.9 * calm)
    row = (f"{name}, {mode.name}, writes of {load.name}", f"{capacity:,.0f}/s", f"{100 * share:.0f} %",
           f"{recovery_s} s" if recovery_s < AFTER_S else f"more than {AFTER_S} s",
           f"{100 * mode.share_goal:.0f} %; " * bool(mode.share_goal) + f"{mode.recovery_goal_s} s",
           share >= mode.share_goal and recovery_s <= mode.recovery_goal_s)
    tell("; ".join(row[:4]))
    return row


def describe(_: float) -> str:
    links = " and ".join(f"{load.megabits} Mbit/s for writes of {load.name}" for load in LOADS)
    return (f"The links to each node are limited to {links}. An application with the Java driver and its defaults writes at "
            f"{CALM_SHARE:.0%} of the capacity, and at {BURST_FACTOR} times the capacity for {BURST_S} s. It tries each write "
            "four times. The share that is answered in time is that of the burst's worst second. "
            "Normal means that no attempt fails.")
