"""A node with many connections, with many tables, with much data."""

import os
import pathlib
import random
import resource
import shutil
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator

from connection import Connection, Recording, bind, number
from growth import AT_ONCE, MANY, NODETOOL, Filled, compare_costs, value
from parts import Part, Plan, Row, at_most, tell
from servers import KEYS, Ilion, Process, answerer, cpu_s, pin, stress

FEW, MANY_CONNECTIONS, CONNECTIONS_GOAL = 50, 10_000, 1.3
CONNECTIONS = f"a SELECT, {MANY_CONNECTIONS:,} connections (baseline: {FEW})"
CONNECTIONS_LIMIT = f"not Ilion: a server that only answers, {MANY_CONNECTIONS:,} connections (baseline: {FEW})"
TABLES = 1000
MANY_TABLES = f"a SELECT, {TABLES:,} tables (baseline: their rows in one)"
DATA_BYTES, FILE_ROWS = 100 * 10**9, 10_000_000
START = "a start with 100 GB"


def with_connections(process: Process, port: int, wire: str, n: int, seconds: float) -> Callable[[], float]:
    """A run of a single request shows what connecting costs."""
    def run(*amount: object) -> tuple[float, float]:
        before = cpu_s(process)
        found = stress("read", port, ["-P", wire, "-x", "-k", KEYS, "-c", n, *amount])
        time.sleep(0.5)  # the server closes the connections
        return cpu_s(process) - before, found["operations"]

    def cost_us() -> float:
        connecting_s, _ = run("-n", 1)
        used_s, operations = run("-d", seconds)
        return 1e6 * (used_s - connecting_s) / operations

    return cost_us


def many_connections(plan: Plan) -> Iterator[Row]:
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    node = Ilion().wait()
    node.stress("write", 1, 1, load=True)
    with answerer() as (idle, port):
        pin(idle)
        servers = {CONNECTIONS: (node.process, node.native, "native"), CONNECTIONS_LIMIT: (idle, port, "redis")}
        for name in plan.of(servers):
            many, few = (with_connections(*servers[name], n, plan.seconds) for n in (MANY_CONNECTIONS, FEW))
            yield compare_costs(name, many, few, plan, CONNECTIONS_GOAL if name == CONNECTIONS else 0)
    node.close()


def with_tables(filled: Filled, n: int, seconds: float) -> Callable[[], float]:
    tables = [f"t{i}_of_{n}" for i in range(n)]
    for table in tables:
        filled.fill(f"{table} (k int PRIMARY KEY, v text)", "k, v", MANY // n, lambda row: (number(row), value()))
    selects = [filled.connection.prepare(f"SELECT v FROM growth.{table} WHERE k = ?") for table in tables]
    recording = Recording(random.choice(selects) + bind(number(random.randrange(MANY // n))) for _ in range(AT_ONCE))

    def cost_us() -> float:
        found = recording.play(filled.node, seconds)
        return 1e6 * found["cpu_s"] / found["answers"]

    return cost_us


def many_tables(plan: Plan) -> Row:
    filled = Filled(sizes=())
    many, one = (with_tables(filled, n, plan.seconds) for n in (TABLES, 1))
    found = compare_costs(MANY_TABLES, many, one, plan)
    filled.node.close()
    return found


def with_one_file() -> tuple[Ilion, pathlib.Path]:
    """A stopped node with default settings, and the SSTable of its table."""
    filled = Filled(sizes=())
    filled.fill("much (k int PRIMARY KEY, v text) WITH compaction = {'class': 'SizeTieredCompactionStrategy', 'enabled': false}",
                "k, v", FILE_ROWS, lambda row: (number(row), value()))
    filled.to_files()
    subprocess.run([NODETOOL, "-p", str(filled.admin), "compact", "growth"], check=True, stdout=subprocess.DEVNULL)
    filled.node.stop()
    node = Ilion().wait()
    node.stop()
    shutil.rmtree(pathlib.Path(node.dir, "data"))
    shutil.move(pathlib.Path(filled.node.dir, "data"), node.dir)
    filled.node.close()
    file, = pathlib.Path(node.dir).rglob("growth/much-*/*-Data.ldb")
    return node, file


def restart(node: Ilion, folder: pathlib.Path, copies: int) -> None:
    """With one file under so many names. The start takes them for a restored snapshot, which it does not read whole."""
    node.stop()
    before = [*folder.glob("*-Data.ldb"), folder / "IN_USE"]
    for i in range(copies):
        os.link(before[0], folder / f"{10_000 + i}-Data.ldb")
    for file in before:
        file.unlink()
    node.start().wait()


def under_reads(node: Ilion, seconds: float) -> float:
    """The greatest resident memory since the start, in MiB, after random reads."""
    select = Connection(node.address, node.native).prepare("SELECT v FROM growth.much WHERE k = ?")
    Recording(select + bind(number(random.randrange(FILE_ROWS))) for _ in range(AT_ONCE)).play(node, seconds, in_flight=8)
    return int(pathlib.Path(f"/proc/{node.process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1024


def ten_times_the_rows(node: Ilion, folder: pathlib.Path, seconds: float) -> Row:
    settings = pathlib.Path(node.conf, "cassandra.yaml")
    defaults, found = settings.read_text(), []
    node.configure({"file_cache_size": "8MiB"})
    for copies in 1, 10:
        restart(node, folder, copies)
        found.append(under_reads(node, seconds))
    settings.write_text(defaults)
    return at_most(f"further memory for ten times {FILE_ROWS:,} rows under random reads, cache of 8 MiB",
                   found[1] - found[0], "MiB", 8, 1)


def start(node: Ilion) -> tuple[float, float, float]:
    """Seconds to the open port, milliseconds of the first read, MiB after it."""
    node.stop()
    begun = time.monotonic()
    node.start().wait()
    opened = time.monotonic()
    Connection(node.address, node.native).ask("SELECT v FROM growth.much WHERE k = 1")
    return opened - begun, 1000 * (time.monotonic() - opened), node.rss_kib() / 1024


def starts(plan: Plan) -> Iterator[Row]:
    tell(f"{FILE_ROWS:,} rows")
    node, file = with_one_file()
    copies = DATA_BYTES // file.stat().st_size + 1
    yield ten_times_the_rows(node, file.parent, 10 * plan.seconds)
    restart(node, file.parent, copies)
    found = [start(node) for _ in range(plan.turns)]
    yield at_most("greatest resident memory with 100 GB under random reads", under_reads(node, 20 * plan.seconds), "MiB", 300)
    node.close()
    kinds = ("to the open port", "s", 1), ("the first read", "ms", 0), ("resident memory", "MiB", 0)
    for (what, unit, goal), values in zip(kinds, zip(*found)):
        low, median, high = statistics.quantiles(values)
        yield (f"{START}, {what}", f"{median:,.2f} {unit} ({low:,.2f} to {high:,.2f})", "", "",
               f"{goal} {unit}" if goal else "", not goal or median <= goal)


def measure(plan: Plan) -> Iterator[Row]:
    if plan.of((CONNECTIONS, CONNECTIONS_LIMIT)):
        yield from many_connections(plan)
    if MANY_TABLES in plan.names:
        yield many_tables(plan)
    if START in plan.names:
        yield from starts(plan)


def method(plan: Plan) -> str:
    return (f". One core; medians of {plan.turns} turns. The node's CPU time in turns of {plan.seconds:g} s, connecting "
            f"excluded. The 100 GB are one file of {FILE_ROWS:,} rows of 100 bytes under many names: they come from the page "
            "cache; from a disk, the start would also read the end of each file. That node has the default settings.")


PART = Part("Many connections, many tables, much data", (CONNECTIONS, CONNECTIONS_LIMIT, MANY_TABLES, START), 5, 3, method, measure)
