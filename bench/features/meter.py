"""Times one case in turns, until its figure has settled."""

import contextlib
import itertools
import math
import os
import pathlib
import re
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from features.client import Failed
from features.clusters import Cluster

Step = Callable[[int], object]  # does the operations of the step with this number, which never repeats
CLIENT_FACTOR = 4  # a turn also ends when the client has worked this many times as long as the servers should
TURN_WALL_S = 10
LONG_TURN_S = 5  # a turn with more CPU time is repeated only while the compilers are busy
IMPROVING, COMPILING = 0.92, 0.15  # of the best turn so far; of a turn's duration


class Case(NamedTuple):
    step: Step
    operations: float = 1  # of each step
    flushes: bool = False  # a turn includes the flush and the compactions that follow
    once: bool = False
    most_steps: float = math.inf  # of a turn
    refused: Callable[[], int] = lambda: 0  # the operations so far that do not count


class Pace(NamedTuple):
    turn_s: float  # of the servers' CPU time
    most_turns: int
    slow_us: float = math.inf  # an operation that costs more is timed for at least slow_s in all
    slow_s: float = 0


class Figure(NamedTuple):
    """Times and bytes are for one operation."""

    cpu_us: float = math.nan
    kernel_share: float = 0
    read_bytes: float = 0  # by system calls, from files and sockets
    written_bytes: float = 0
    peak_mib: float = 0  # the growth of resident memory
    settled: bool = True
    failure: str = ""


class Counts(NamedTuple):
    cpu_s: float
    wall_s: float
    compiling_s: float
    user_ticks: float
    kernel_ticks: float
    read_bytes: float
    written_bytes: float

    def since(self, before: "Counts") -> "Counts":
        return Counts(*(a - b for a, b in zip(self, before)))


def proc_files(cluster: Cluster, name: str) -> list[pathlib.Path]:
    return [pathlib.Path(f"/proc/{p.pid}/{name}") for p in cluster.processes()]


def proc_sum(cluster: Cluster, file: str, field: str) -> int:
    return sum(int(re.findall(rf"{field}:\s*(\d+)", path.read_text())[0]) for path in proc_files(cluster, file))


def counts(cluster: Cluster) -> Counts:
    stats = [path.read_text().rpartition(")")[2].split() for path in proc_files(cluster, "stat")]
    user, kernel = (sum(int(stat[field]) for stat in stats) for field in (11, 12))
    return Counts(cluster.cpu_s(), time.monotonic(), cluster.compiling_s(), user, kernel,
                  proc_sum(cluster, "io", "rchar"), proc_sum(cluster, "io", "wchar"))


def figure_of(used: Counts, operations: float) -> Figure:
    return Figure(1e6 * used.cpu_s / operations, used.kernel_ticks / max(used.user_ticks + used.kernel_ticks, 1),
                  used.read_bytes / operations, used.written_bytes / operations)


def run_turn(cluster: Cluster, case: Case, numbers: Iterator[int], seconds: float) -> tuple[Counts, float]:
    """What the servers used, and for how many operations."""
    before, refused, steps = counts(cluster), case.refused(), 0
    client_end_s, wall_end_s = time.process_time() + CLIENT_FACTOR * seconds, time.monotonic() + TURN_WALL_S
    while True:
        case.step(next(numbers))
        steps += 1
        if (case.once or steps >= case.most_steps or cluster.cpu_s() - before.cpu_s >= seconds
                or time.process_time() > client_end_s or time.monotonic() > wall_end_s):
            break
    if case.flushes:
        cluster.flush()
    if not (operations := steps * case.operations - (case.refused() - refused)):
        raise Failed("every request was refused")
    return counts(cluster).since(before), operations


def measure(cluster: Cluster, case: Case, pace: Pace) -> Figure:
    """The cheapest turn. The kernel's share is that of all turns, because it is sampled at clock ticks."""
    for path in proc_files(cluster, "clear_refs"):
        path.write_text("5")  # resets the peak
    resident_kib, begun = proc_sum(cluster, "status", "VmRSS"), counts(cluster)
    best, numbers = Figure(math.inf), itertools.count()
    for turn in itertools.count(1):
        used, operations = run_turn(cluster, case, numbers, pace.turn_s)
        figure, total = figure_of(used, operations), counts(cluster).since(begun)
        is_flat = case.once or used.cpu_s > LONG_TURN_S or figure.cpu_us > IMPROVING * best.cpu_us
        settled = is_flat and used.compiling_s < COMPILING * used.wall_s
        best = min(best, figure)
        needs_samples = best.cpu_us > pace.slow_us and total.cpu_s < pace.slow_s
        if case.once or (settled or turn >= pace.most_turns) and not needs_samples:
            break
    return best._replace(kernel_share=figure_of(total, 1).kernel_share, settled=settled,
                         peak_mib=max(proc_sum(cluster, "status", "VmHWM") - resident_kib, 0) / 1024)


@contextlib.contextmanager
def profiled(cluster: Cluster, output: pathlib.Path) -> Iterator[None]:
    """Runs `perf record` on the servers."""
    output.parent.mkdir(parents=True, exist_ok=True)
    (commands, to_perf), (from_perf, replies) = os.pipe(), os.pipe()
    pids = ",".join(str(p.pid) for p in cluster.processes())
    command = ["perf", "record", "-q", "-N", "-g", "-e", "cpu-clock", "-F", "2000", "-p", pids, "-o", str(output),
               "--delay=-1", f"--control=fd:{commands},{replies}"]
    with subprocess.Popen(command, pass_fds=(commands, replies)) as perf:
        os.close(commands)
        os.close(replies)
        try:
            os.write(to_perf, b"enable\n")
            if not os.read(from_perf, 16):
                raise Failed("perf record did not start")
            yield
        finally:
            perf.send_signal(signal.SIGINT)
            perf.wait()  # it leaves its file unfinished if the pipes close first
            os.close(to_perf)
            os.close(from_perf)
