"""Counts what single queries read from the device when their table is cold. The counts do not depend on the machine."""

import contextlib
import itertools
import os
import pathlib
import random
import statistics
import struct
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple

import memory
import slow_disk
from checked_client import BATCH, ONE, Client, Request, Statement, batch, pages, prepare
from connection import Connection
from parts import Row, tell
from servers import BUILD, Ilion, free_port
from slow_disk import Reads

# The least setting with which the kernel passes a read on whole. With 0, it reads one page of 4 KiB at a time.
READ_AHEAD_KIB = 4
ROUNDS_DELAY_MS = 25  # so long that a busy machine starts all reads of a round before the first has ended
QUIET_S = 0.3  # without a read, after which a node has finished starting
CACHE_SHARE = 320  # the cache is 1/32 of the memory, which is a tenth of the data
LEAST_CACHE_KIB = 7 << 10  # index pages get 4 MiB with any setting
SAMPLES, KEY_SAMPLES, ABSENT_SAMPLES = 9, 50, 10_000
WAITING_SAMPLES = 200  # sampling ends once so many queries have read from the device
DAY_S, RUNS, ROW_BYTES = 86_400, 4, 1000
FILLER_KEY_BYTES, FILLER_BYTES, FILLER_STEP = 250, 1024, 24  # a row fills a block, and a page lists more blocks than a step
UNPAGED = 1_000_000
INT, READING = struct.Struct(">ii"), struct.Struct(">iqid")


class Settings(NamedTuple):
    daemon: str
    megabytes: int  # of the key-value table; the other tables and the cache are in proportion

    @property
    def cache_kib(self) -> int:
        return max(LEAST_CACHE_KIB, self.megabytes * 10**6 // CACHE_SHARE >> 10)

    @property
    def sensors(self) -> int:
        return max(4 * SAMPLES, self.megabytes // 3)


def integer(n: int) -> bytes:
    return INT.pack(4, n)


def blob(value: bytes) -> bytes:
    return len(value).to_bytes(4, "big") + value


class Cost(NamedTuple):
    device: Reads
    call_bytes: int  # that the node's system calls have read, from the device or from the page cache
    ms: float


class ColdNode:
    """A node on a delayed disk. It has a second table, `filler`, whose index pages exceed the node's cache."""

    def __init__(self, settings: Settings, disk: slow_disk.Disk, node: Ilion, admin_port: int) -> None:
        self.disk, self.node, self.admin_port = disk, node, admin_port
        self.cache_kib, self.filler_rows = settings.cache_kib, 6 * settings.cache_kib
        self.connection = Connection(node.address, node.native)
        self.connection.ask("CREATE KEYSPACE cold WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1} "
                            "AND durable_writes = false")
        self.connection.ask("CREATE TABLE cold.filler (k int, c blob, v blob, PRIMARY KEY (k, c)) WITH compression = "
                            "{'class': 'LZ4Compressor', 'chunk_length_in_kb': 4}")
        insert = self.prepare("INSERT INTO cold.filler (k, c, v) VALUES (0, ?, ?)")
        self.write(Request(insert.execute(ONE, self.filler_key(i) + blob(bytes(FILLER_BYTES))))
                   for i in range(self.filler_rows))

    @staticmethod
    def filler_key(i: int) -> bytes:
        """Long keys that differ only at their end make large index pages."""
        return blob(b"k" * FILLER_KEY_BYTES + i.to_bytes(4, "big"))

    def prepare(self, text: str) -> Statement:
        return prepare([self.connection], text)

    def write(self, requests: Iterable[Request]) -> None:
        """Writes and flushes."""
        Client([self.connection]).run(requests, 32)
        subprocess.run([os.path.join(BUILD, "tools/nodetool"), "-p", str(self.admin_port), "flush", "cold"], check=True)

    def files(self) -> list[pathlib.Path]:
        return list(pathlib.Path(self.node.dir).rglob("cold/t-*/*-Data.ldb"))

    def restart(self) -> None:
        """Returns once the node has read whatever it reads at its start."""
        self.node.stop()
        memory.forget(pathlib.Path(self.node.dir))
        self.node.start().wait()
        self.connection = Connection(self.node.address, self.node.native)
        while self.disk.restart_count(0).number:
            time.sleep(QUIET_S)

    def call_bytes(self) -> int:
        return int(pathlib.Path(f"/proc/{self.node.process.pid}/io").read_text(encoding="ascii").split()[1])

    def fill_cache(self, select: Statement) -> None:
        """Reads two rows by each index page of the filler, because a cache may prefer pages that are used again.
        The rows vary, or the cache of rows would answer."""
        before, first = self.call_bytes(), random.randrange(FILLER_STEP)
        self.connection.execute_all(select.execute(ONE, self.filler_key(i + k))
                                    for i in range(first, self.filler_rows, FILLER_STEP) for k in (0, 1))
        if (kib := self.call_bytes() - before >> 10) < self.cache_kib:
            sys.exit(f"bench: the table is not cold, because only {kib} KiB have passed through a cache of {self.cache_kib}")

    def costs(self, query: str, keys: Sequence[int], is_right: Callable[[int, int, bytes], bool],
              page_rows: int = UNPAGED, delay_ms: float = slow_disk.DELAY_MS) -> list[Cost]:
        """Runs the query for each key, each time on a cold table. is_right gets the key, the row count and the cells."""
        select, folder = self.prepare(query), self.files()[0].parent
        filler = self.prepare("SELECT k FROM cold.filler WHERE k = 0 AND c = ?")
        found: list[Cost] = []
        waiting = 0
        for key in itertools.takewhile(lambda _: waiting < WAITING_SAMPLES, keys):
            if not found or found[-1].device.number:  # otherwise the table is still cold
                self.fill_cache(filler)
                memory.forget(folder)
            self.disk.restart_count(delay_ms)
            before, begun = self.call_bytes(), time.monotonic()
            counts, cells = zip(*pages(self.connection, select, integer(key) * select.markers, page_rows))
            ms = 1000 * (time.monotonic() - begun)
            found.append(Cost(self.disk.restart_count(0), self.call_bytes() - before, ms))
            waiting += found[-1].device.number > 0
            if not is_right(key, sum(counts), b"".join(cells)):
                sys.exit(f"bench: wrong result of {query} for {key}")
        return found


@contextlib.contextmanager
def cold_node(settings: Settings, read_ahead_kib: int = READ_AHEAD_KIB) -> Iterator[ColdNode]:
    with slow_disk.mounted((2000 + 3 * settings.megabytes) * 10**6, read_ahead_kib) as disk:
        admin_port = free_port()
        node = Ilion(pinned=False, command=(settings.daemon,), parent=disk.root,
                     more={"admin_port": admin_port, "file_cache_size": f"{settings.cache_kib}KiB",
                           "memtable_heap_space": "2048MiB"})
        try:
            yield ColdNode(settings, disk, node.wait(), admin_port)
        finally:
            node.close()


def counted(name: str, value: float, detail: str, goal: float = 0) -> Row:
    tell(f"{name}: {value:.3g} ({detail})")
    return name, f"{value:.3g} ({detail})", "", "", f"at most {goal:g}" if goal else "", not goal or value <= goal


def mean_kib(costs: Sequence[Cost]) -> str:
    return f"{statistics.mean(c.device.size for c in costs) / 1024:,.0f} KiB"


def median_ms(costs: Sequence[Cost]) -> str:
    return f"{statistics.median(c.ms for c in costs):.1f} ms"


class Series(NamedTuple):
    """Sensors with a reading at even intervals, in one SSTable for each day."""

    sensors: int
    days: int
    daily_rows: int
    today_s: int

    def time_ms(self, row: int) -> int:
        return 1000 * (self.today_s - self.days * DAY_S + row * DAY_S // self.daily_rows)

    def cells(self, sensor: int, row: int) -> bytes:
        return READING.pack(8, self.time_ms(row), 8, (sensor + row) * 2654435761 % 4001 / 100)

    def has_latest(self, rows: int) -> Callable[[int, int, bytes], bool]:
        last = self.days * self.daily_rows - 1
        return lambda sensor, n, cells: n == rows and cells == b"".join(self.cells(sensor, last - i) for i in range(rows))

    def sample(self) -> list[int]:
        return random.Random(1).sample(range(self.sensors), SAMPLES)


@contextlib.contextmanager
def series_node(settings: Settings, days: int, daily_rows: int, deletions: bool = False) -> Iterator[tuple[ColdNode, Series]]:
    """With deletions, each day also has a sensor of its own that deletes a range of that day."""
    series = Series(settings.sensors, days, daily_rows, int(time.time()) // DAY_S * DAY_S)
    tell(f"loading {series.sensors * days * daily_rows:,} rows in {days} windows")
    with cold_node(settings) as node:
        node.connection.ask(
            "CREATE TABLE cold.t (k int, at timestamp, v double, PRIMARY KEY (k, at)) WITH CLUSTERING ORDER BY (at DESC) "
            f"AND default_time_to_live = {(days + 1) * DAY_S} AND compaction = {{'class': 'TimeWindowCompactionStrategy', "
            "'compaction_window_unit': 'DAYS', 'compaction_window_size': 1}")
        insert = node.prepare("INSERT INTO cold.t (k, at, v) VALUES (?, ?, ?)")
        delete = node.prepare("DELETE FROM cold.t WHERE k = ? AND at >= ? AND at < ?")

        def writes(day: int) -> Iterator[Request]:
            rows = range(day * daily_rows, (day + 1) * daily_rows)
            timestamp_us = 1000 * series.time_ms(rows[-1])
            for sensor in range(series.sensors):
                head = insert.in_batch(integer(sensor))
                yield Request(batch([head + series.cells(sensor, row) for row in rows], timestamp_us), opcode=BATCH)
            if deletions:
                bounds = struct.pack(">iqiq", 8, series.time_ms(rows[0]), 8, series.time_ms(rows[daily_rows // 2]))
                yield Request(delete.execute(ONE, integer(series.sensors + day) + bounds, timestamp_us))

        for day in range(days):
            node.write(writes(day))
        if (files := len(node.files())) != days:
            sys.exit(f"bench: {days} windows have {files} SSTables")
        node.restart()
        yield node, series


def latest_rows(settings: Settings) -> Iterator[Row]:
    for days, daily_rows in (30, 288), (365, 24):
        with series_node(settings, days, daily_rows, deletions=True) as (node, series):
            costs = node.costs("SELECT at, v FROM cold.t WHERE k = ? LIMIT 10", series.sample(), series.has_latest(10))
        yield counted(f"cold latest 10 rows, in {days} windows, with range deletions in other partitions: waits",
                      statistics.median(c.device.number for c in costs), f"{mean_kib(costs)}, {median_ms(costs)}", 2)


PARTITION = "SELECT at, v FROM cold.t WHERE k = ?"


def whole_partition(settings: Settings) -> Iterator[Row]:
    with series_node(settings, 30, 288) as (node, series):
        is_right = series.has_latest(series.days * series.daily_rows)
        timed = node.costs(PARTITION, series.sample(), is_right)
        costs = node.costs(PARTITION, series.sample(), is_right, delay_ms=ROUNDS_DELAY_MS)
    yield counted("cold partition in 30 windows: rounds of waiting", statistics.median(c.device.rounds for c in costs),
                  f"{statistics.median(c.device.number for c in costs)} reads, {mean_kib(costs)}, {median_ms(timed)}", 3)


def paged_partition(settings: Settings) -> Iterator[Row]:
    with series_node(settings, 60, 288) as (node, series):
        is_right = series.has_latest(series.days * series.daily_rows)
        paged, whole = (node.costs(PARTITION, series.sample(), is_right, rows) for rows in (100, UNPAGED))
    for where, size in ("system calls", lambda c: c.call_bytes), ("the device", lambda c: c.device.size):
        paged_kib, whole_kib = (statistics.mean(map(size, costs)) / 1024 for costs in (paged, whole))
        yield counted(f"a partition in 60 windows, in pages of 100: bytes over those of one page, at {where}",
                      paged_kib / whole_kib, f"{paged_kib:,.0f} and {whole_kib:,.0f} KiB", 2)


@contextlib.contextmanager
def key_value_node(settings: Settings, rows: int, read_ahead_kib: int = READ_AHEAD_KIB) -> Iterator[ColdNode]:
    """The keys count from 0, and are spread over four sorted runs."""
    tell(f"loading {rows:,} rows of {ROW_BYTES} bytes")
    with cold_node(settings, read_ahead_kib) as node:
        node.connection.ask("CREATE TABLE cold.t (k int PRIMARY KEY, v blob) "
                            "WITH compaction = {'class': 'SizeTieredCompactionStrategy', 'enabled': false}")
        insert = node.prepare("INSERT INTO cold.t (k, v) VALUES (?, ?)")
        for run in range(RUNS):
            node.write(Request(insert.execute(ONE, integer(k) + blob(random.randbytes(ROW_BYTES))))
                       for k in range(run, rows, RUNS))
        node.restart()
        yield node


def absent_row(settings: Settings) -> Iterator[Row]:
    rows, query = settings.megabytes * 10**6 // ROW_BYTES, "SELECT v FROM cold.t WHERE k = ?"
    with key_value_node(settings, rows) as node:
        present = node.costs(query, random.Random(1).sample(range(rows), KEY_SAMPLES), lambda key, n, cells: n == 1)
        absent = node.costs(query, range(rows, rows + ABSENT_SAMPLES), lambda key, n, cells: n == 0)
    for what, costs, goal in ("row by key", present, 0), ("absent row", absent, 0.05):
        yield counted(f"cold {what}, in {RUNS} sorted runs: waits", statistics.mean(c.device.number for c in costs),
                      f"mean of {len(costs):,} keys, {mean_kib(costs)}, {median_ms(costs)}", goal)


def scan(settings: Settings) -> Iterator[Row]:
    rows = max(20_000, settings.megabytes * 10**6 // ROW_BYTES // 25)
    for read_ahead_kib in READ_AHEAD_KIB, 0:
        with key_value_node(settings, rows, read_ahead_kib) as node:
            megabytes = sum(f.stat().st_size for f in node.files()) / 10**6
            cost, = node.costs("SELECT k, v FROM cold.t", [0], lambda key, n, cells: n == rows, page_rows=5000)
        yield counted(f"scan in pages of 5,000 rows, with read_ahead_kb of {read_ahead_kib}: device reads for each MB",
                      cost.device.number / megabytes,
                      f"{cost.device.size / 10**6:.0f} MB read of {megabytes:.0f}, {1000 * megabytes / cost.ms:.0f} MB/s", 5)


ROWS = {"latest": latest_rows, "absent": absent_row, "partition": whole_partition, "pages": paged_partition, "scan": scan}


def method(settings: Settings) -> str:
    return (f"A wait is a read that reaches the device, whether or not the node waits for it. The device delays each by "
            f"{slow_disk.DELAY_MS} ms, or by {ROUNDS_DELAY_MS} ms while rounds are counted. Its `read_ahead_kb` is "
            f"{READ_AHEAD_KIB} unless a row says otherwise. The node has one worker and a `file_cache_size` of "
            f"{settings.cache_kib:,} KiB. Before each query, reads of another table pass through that cache, and the "
            f"kernel drops the table's pages. Time series have {settings.sensors:,} sensors, and figures are medians of "
            f"{SAMPLES} of them. Reads by key have a table of {settings.megabytes:,} MB.")
