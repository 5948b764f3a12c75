"""A node with default settings on the whole machine, with gigabytes of rows of 1 KB."""

import argparse
import contextlib
import pathlib
import statistics
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import report
from parts import Row, tell
from servers import DAEMON, Figures, Ilion, free_port, read_files, settle, stress

ROW_BYTES = 1000
VALUES = {"letters": "-u", "json": "-j"}
PHASES = {"load": ("write", "-s"), "overwrite": ("write",), "read": ("read",), "half reads": ("mixed",)}
RATE_GOAL, P99_GOAL_MS, START_GOAL_S = 1.5, 5, 15
OVERWRITES, MEAN_SPACE_GOAL, PEAK_SPACE_GOAL = 8, 1.8, 2.5
SAMPLE_S = 0.5


class Figure(NamedTuple):
    value: float
    text: str
    at_most: float | None = None  # its goal; None: it has none, or is a rate


Findings = dict[str, Figure]


class Node:
    """It has one core, and the client has the other."""

    def __init__(self, daemon: str, rows: int, values: str) -> None:
        self.rows, self.values, self.admin_port = rows, values, free_port()
        self.ilion = Ilion(more={"admin_port": self.admin_port}, command=(daemon,)).wait()
        self.data = pathlib.Path(self.ilion.dir, "data")

    def close(self) -> None:
        self.ilion.close()

    def ask(self, kind: str, *more: object) -> Figures:
        return stress(kind, self.ilion.native,
                      ["-k", self.rows, "-n", self.rows, "-v", ROW_BYTES, VALUES[self.values], "-c", 16, "-q", 8, *more])

    def size(self, directory: str) -> int:
        total = 0
        for path in (self.data / directory).rglob("*"):
            with contextlib.suppress(OSError):  # it was deleted meanwhile
                total += path.stat().st_size if path.is_file() and path.name != "SPARE" else 0
        return total

    def written_bytes(self) -> int:
        lines = pathlib.Path(f"/proc/{self.ilion.process.pid}/io").read_text(encoding="ascii").splitlines()
        return next(int(line.split()[1]) for line in lines if line.startswith("wchar"))

    def samples(self, directory: str, work: Callable[[], object]) -> Iterator[int]:
        """Yields the size of a directory now and then, until the work is done."""
        with ThreadPoolExecutor() as pool:
            running = pool.submit(work)
            while not running.done():
                yield self.size(directory)
                time.sleep(SAMPLE_S)
            running.result()


def start_after_kill_s(node: Node) -> float:
    """Kills the node when its commit log is about as large as it gets."""
    def overwrite() -> None:
        node.ask("write", "-x", "-n", node.rows // 50 + 1)

    largest = max(node.samples("commitlog", lambda: node.ask("write", "-x")))
    for _ in range(100):
        if node.size("commitlog") >= 0.9 * largest:
            break
        overwrite()
    tell(f"killing the node with {node.size('commitlog') >> 20} MiB in its commit log")
    node.ilion.process.kill()
    node.ilion.process.wait()
    begun = time.monotonic()
    node.ilion.start().wait()
    return time.monotonic() - begun


def rates(node: Node) -> Findings:
    found = {}
    for phase, call in PHASES.items():
        read_files([node.data / "data"])
        before_s = node.ilion.cpu_s()
        result = node.ask(*call)
        settle(node.admin_port)
        rate = node.rows / (node.ilion.cpu_s() - before_s)
        tell(f"{phase}: {rate:,.0f} per CPU-second, {result['ops_per_second']:,.0f} per second, "
             f"at most {result['max'] / 1000:.0f} ms; {node.size('data') / 1e6:,.0f} MB of files, "
             f"{node.ilion.rss_kib() >> 10} MiB of memory")
        found[f"{phase}, per CPU-second"] = Figure(rate, f"{rate:,.0f}")
    p99_ms = node.ask("mixed", "-x", "-w", "-r", int(result["ops_per_second"] / 2))["server_p99"] / 1000
    found["p99 of half reads, at half of the peak rate"] = Figure(p99_ms, f"{p99_ms:.1f} ms", P99_GOAL_MS)
    start_s = start_after_kill_s(node)
    found["start after a kill"] = Figure(start_s, f"{start_s:.1f} s", START_GOAL_S)
    return found


def overwrites(node: Node) -> Findings:
    node.ask("write", "-s")
    settle(node.admin_port)
    live, before = node.size("data"), node.written_bytes()
    sizes = list(node.samples("data", lambda: node.ask("write", "-x", "-n", OVERWRITES * node.rows)))
    settle(node.admin_port)
    mean, peak = statistics.mean(sizes) / live, max(sizes) / live
    written = (node.written_bytes() - before) / (OVERWRITES * node.rows * ROW_BYTES)
    return {"disk over live data, mean": Figure(mean, f"{mean:.2f}", MEAN_SPACE_GOAL),
            "disk over live data, peak": Figure(peak, f"{peak:.2f}", PEAK_SPACE_GOAL),
            "bytes written for each byte, with the commit log": Figure(written, f"{written:.2f}")}


PARTS = {"rates": rates, "overwrites": overwrites}


def measure(part: str, daemon: str, rows: int, values: str) -> Findings:
    tell(f"{part} with {values}: {daemon}")
    with contextlib.closing(Node(daemon, rows, values)) as node:
        return PARTS[part](node)


def row_of(name: str, ours: Figure, theirs: Figure | None) -> Row:
    beside = (theirs.text, f"{ours.value / theirs.value:.2f} x") if theirs else ("", "")
    if ours.at_most:
        return name, ours.text, *beside, f"at most {ours.at_most:g}", ours.value <= ours.at_most
    if theirs and name.endswith("per CPU-second"):
        return name, ours.text, *beside, f"{RATE_GOAL:g} x", ours.value >= RATE_GOAL * theirs.value
    return name, ours.text, *beside, "", True


def main() -> int:
    p = argparse.ArgumentParser(prog="bench/run ordinary", description=__doc__)
    p.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS))
    p.add_argument("--megabytes", type=int, default=3000, metavar="N", help="of live rows")
    p.add_argument("--values", nargs="+", choices=VALUES, default=list(VALUES))
    p.add_argument("--vs", metavar="ILIOND", type=pathlib.Path, help="another build; the goals for rates refer to 0.6.0")
    p.add_argument("--write", metavar="FILE", help="also put the table into its section of this file")
    args = p.parse_args()
    if args.megabytes < 1:
        p.error("at least one megabyte")
    conditions, n, rows = report.Conditions(), args.megabytes * 10**6 // ROW_BYTES, list[Row]()
    for part, values in ((part, values) for part in args.only for values in args.values):
        ours = measure(part, DAEMON, n, values)
        theirs = measure(part, str(args.vs.resolve()), n, values) if args.vs else {}
        rows += (row_of(f"{values}: {name}", figure, theirs.get(name)) for name, figure in ours.items())
    text = (f"Measured by `bench/run ordinary` {conditions.text()}. A node has default settings, one core and {n:,} rows of "
            f"{ROW_BYTES} bytes, which the kernel caches. Each phase has as many requests as there are rows, 128 at a time, "
            f"runs once, and counts until its compactions have ended. Sustained overwrites write each row {OVERWRITES} times "
            "on average.\n\n"
            + report.table(("what", "Ilion", "baseline", "ratio", "goal"), rows))
    report.publish("On an ordinary machine", text, args.write)
    return 0 if all(r[-1] for r in rows) else 1


if __name__ == "__main__":
    sys.exit(main())
