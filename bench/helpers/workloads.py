"""Applications for data that is larger than memory. Each knows what its table must hold, and checks every read."""

import abc
import functools
import itertools
import math
import random
import struct
import time
from collections.abc import Callable, Iterator, Mapping, Sequence

from checked_client import ALL, BATCH, Request, Statement, batch, rows_of
from values import value_of

INT, BIGINT = struct.Struct(">ii"), struct.Struct(">iq")
DAY_S = 86_400
UNIFIED = "{'class': 'UnifiedCompactionStrategy'}"

Prepare = Callable[[str], Statement]
Mix = Mapping[Callable[[], Request], float]  # the kinds of request, and their weights


def result_of(rows: Sequence[bytes]) -> bytes:
    return len(rows).to_bytes(4, "big") + b"".join(rows)


class Workload(abc.ABC):
    """The state of the table `large.t` on one server or ring."""

    definition: str  # what follows the table's name in CREATE TABLE
    chunk_kib: int  # the compression chunk that suits Cassandra
    mixes: Sequence[str]

    def __init__(self, pool: bytes, consistency: int) -> None:
        self.pool, self.consistency, self.random = pool, consistency, random.Random(1)
        self.clock_us = time.time_ns() // 1000

    @abc.abstractmethod
    def load(self) -> Iterator[Request]: ...

    @abc.abstractmethod
    def mix(self, name: str) -> Mix: ...

    def requests(self, name: str) -> Iterator[Request]:
        mix = self.mix(name)
        while True:
            for kind in self.random.choices(list(mix), list(mix.values()), k=256):
                yield kind()

    def timestamp_us(self) -> int:
        self.clock_us = max(self.clock_us + 1, time.time_ns() // 1000)
        return self.clock_us


class Zipfian:
    """Ranks below n with YCSB's exponent, by the inverse of the continuous distribution."""

    EXPONENT = 0.99

    def __init__(self, n: int, source: random.Random) -> None:
        self.n, self.source = n, source
        self.low = math.pow(0.5, 1 - self.EXPONENT)
        self.span = math.pow(n + 0.5, 1 - self.EXPONENT) - self.low

    def draw(self) -> int:
        x = math.pow(self.low + self.span * self.source.random(), 1 / (1 - self.EXPONENT))
        return min(self.n - 1, max(0, round(x) - 1))


class Ycsb(Workload):
    """Rows of ten fields. A read returns all of them, and an update replaces one. A field begins with its version, and
    must be no older than the latest update that was acknowledged before the read."""

    FIELDS, FIELD_BYTES = 10, 100
    NAMES = [f"field{i}" for i in range(FIELDS)]
    READS = {"YCSB A": 50, "YCSB B": 95}
    definition = f"(k text PRIMARY KEY, {', '.join(f'{n} blob' for n in NAMES)}) WITH compaction = {UNIFIED}"
    chunk_kib, mixes = 4, tuple(READS)

    def __init__(self, size: int, pool: bytes, consistency: int, prepare: Prepare) -> None:
        super().__init__(pool, consistency)
        self.rows = size // (self.FIELDS * self.FIELD_BYTES)
        self.keys, self.version = Zipfian(self.rows, self.random), 0
        self.acknowledged: dict[int, tuple[int, ...]] = {}  # the versions of the fields of updated rows
        self.original = (0,) * self.FIELDS
        self.insert = prepare(f"INSERT INTO large.t (k, {', '.join(self.NAMES)}) VALUES (?{', ?' * self.FIELDS})")
        self.updates = [prepare(f"UPDATE large.t SET {name} = ? WHERE k = ?") for name in self.NAMES]
        self.select = prepare(f"SELECT {', '.join(self.NAMES)} FROM large.t WHERE k = ?")
        self.versions = struct.Struct(">4x" + f"4xi{self.FIELD_BYTES - 4}x" * self.FIELDS)

    @staticmethod
    def key(row: int) -> bytes:
        return b"\0\0\0\x10user%012d" % row

    def field(self, row: int, field: int, version: int) -> bytes:
        return INT.pack(self.FIELD_BYTES, version) + value_of(self.pool, self.FIELD_BYTES - 4, row, field, version)

    def fields(self, row: int, versions: Sequence[int]) -> bytes:
        return b"".join([self.field(row, field, version) for field, version in enumerate(versions)])

    def load(self) -> Iterator[Request]:
        for row in range(self.rows):
            yield Request(self.insert.execute(ALL, self.key(row) + self.fields(row, self.original), self.timestamp_us()))

    def read(self) -> Request:
        row = self.keys.draw()
        oldest = self.acknowledged.get(row, self.original)

        def accept(result: bytes) -> bool:
            if len(found := rows_of(result)) != self.versions.size:
                return False
            versions = self.versions.unpack(found)
            return all(map(int.__ge__, versions, oldest)) and found == result_of([self.fields(row, versions)])

        return Request(self.select.execute(self.consistency, self.key(row)), accept)

    def update(self) -> Request:
        self.version += 1
        row, field, version = self.keys.draw(), self.random.randrange(self.FIELDS), self.version

        def accept(_: bytes) -> bool:
            versions = list(self.acknowledged.get(row, self.original))
            versions[field] = max(versions[field], version)
            self.acknowledged[row] = tuple(versions)
            return True

        values = self.field(row, field, version) + self.key(row)
        return Request(self.updates[field].execute(self.consistency, values, self.timestamp_us()), accept)

    def mix(self, name: str) -> Mix:
        return {self.read: self.READS[name], self.update: 100 - self.READS[name]}


class Partitioned(Workload):
    """A workload with one request at a time for each partition, so that every result is known in advance."""

    LEAST_PARTITIONS = 128  # more than there are requests in flight

    def __init__(self, pool: bytes, consistency: int, partitions: int) -> None:
        super().__init__(pool, consistency)
        self.partitions = max(self.LEAST_PARTITIONS, partitions)
        self.busy: set[int] = set()

    def draw(self) -> int:
        return self.random.randrange(self.partitions)

    def idle_partition(self) -> int:
        while (partition := self.draw()) in self.busy:
            pass
        return partition

    def request(self, statement: Statement, partition: int, values: bytes, rows: Sequence[bytes] | None = None) -> Request:
        """A read that must return these rows, or a write. The partition is the first marker, before the values."""
        def accept(result: bytes) -> bool:
            self.busy.remove(partition)
            return rows is None or rows_of(result) == result_of(rows)

        self.busy.add(partition)
        return Request(statement.execute(self.consistency, INT.pack(4, partition) + values, self.timestamp_us()), accept)


class TimeSeries(Partitioned):
    """Sensors with 30 days of readings, a TTL and daily windows."""

    DAYS, DAILY_ROWS, PAYLOAD_BYTES, LATEST, SLICE = 30, 48, 200, 10, 100
    definition = ("(k int, at timestamp, payload blob, PRIMARY KEY (k, at)) WITH CLUSTERING ORDER BY (at DESC) "
                  f"AND default_time_to_live = {(DAYS + 1) * DAY_S} AND compaction = {{'class': "
                  "'TimeWindowCompactionStrategy', 'compaction_window_unit': 'DAYS', 'compaction_window_size': 1}")
    chunk_kib, mixes = 16, ("time series",)

    def __init__(self, size: int, pool: bytes, consistency: int, prepare: Prepare) -> None:
        super().__init__(pool, consistency, size // (self.DAYS * self.DAILY_ROWS * self.PAYLOAD_BYTES))
        self.first_ms = 1000 * (int(time.time()) // DAY_S - self.DAYS) * DAY_S
        self.counts = [self.DAYS * self.DAILY_ROWS] * self.partitions
        self.insert = prepare("INSERT INTO large.t (k, at, payload) VALUES (?, ?, ?)")
        self.latest = prepare(f"SELECT at, payload FROM large.t WHERE k = ? LIMIT {self.LATEST}")
        self.slice = prepare("SELECT at, payload FROM large.t WHERE k = ? AND at >= ? AND at < ?")

    def time_ms(self, row: int) -> int:
        return self.first_ms + row * 1000 * DAY_S // self.DAILY_ROWS

    def cells(self, sensor: int, row: int) -> bytes:
        return struct.pack(">iqi", 8, self.time_ms(row), self.PAYLOAD_BYTES) + value_of(self.pool, self.PAYLOAD_BYTES, sensor, row)

    def load(self) -> Iterator[Request]:
        for first in range(0, self.DAYS * self.DAILY_ROWS, self.DAILY_ROWS):
            rows = range(first, first + self.DAILY_ROWS)
            for sensor in range(self.partitions):
                head = self.insert.in_batch(INT.pack(4, sensor))
                yield Request(batch([head + self.cells(sensor, row) for row in rows], 1000 * self.time_ms(rows[-1])),
                              opcode=BATCH)

    def append(self) -> Request:
        sensor = self.idle_partition()
        self.counts[sensor] += 1
        return self.request(self.insert, sensor, self.cells(sensor, self.counts[sensor] - 1))

    def read_latest(self) -> Request:
        sensor = self.idle_partition()
        return self.request(self.latest, sensor, b"",
                            [self.cells(sensor, self.counts[sensor] - 1 - i) for i in range(self.LATEST)])

    def read_slice(self) -> Request:
        sensor = self.idle_partition()
        end = self.random.randrange(self.SLICE, self.counts[sensor])
        bounds = BIGINT.pack(8, self.time_ms(end - self.SLICE)) + BIGINT.pack(8, self.time_ms(end))
        return self.request(self.slice, sensor, bounds, [self.cells(sensor, end - 1 - i) for i in range(self.SLICE)])

    def mix(self, name: str) -> Mix:
        return {self.append: 50, self.read_latest: 40, self.read_slice: 10}


class Chat(Partitioned):
    """Channels with messages that are edited and deleted. Now and then, a range deletion clears a channel."""

    SESSIONS, SESSION_ROWS, TEXT_BYTES, PAGE = 10, 40, 200, 50
    EDITS, DELETIONS, CLEARINGS = 0.05, 0.03, 0.0001  # for each message
    DELETED = -1  # instead of a version
    definition = ("(k int, id bigint, author int, body blob, PRIMARY KEY (k, id)) WITH CLUSTERING ORDER BY (id DESC) "
                  f"AND compaction = {UNIFIED}")
    chunk_kib, mixes = 16, ("chat",)

    def __init__(self, size: int, pool: bytes, consistency: int, prepare: Prepare) -> None:
        super().__init__(pool, consistency, size // (self.SESSIONS * self.SESSION_ROWS * self.TEXT_BYTES))
        self.channels = Zipfian(self.partitions, self.random)
        self.firsts, self.ends = [0] * self.partitions, [0] * self.partitions  # the ids that are not cleared
        self.versions: list[dict[int, int]] = [{} for _ in range(self.partitions)]  # of edited and deleted messages
        self.insert = prepare("INSERT INTO large.t (k, id, author, body) VALUES (?, ?, ?, ?)")
        self.update = prepare("INSERT INTO large.t (k, id, body) VALUES (?, ?, ?)")
        self.delete = prepare("DELETE FROM large.t WHERE k = ? AND id = ?")
        self.delete_before = prepare("DELETE FROM large.t WHERE k = ? AND id < ?")
        self.latest = prepare(f"SELECT id, author, body FROM large.t WHERE k = ? LIMIT {self.PAGE}")
        self.before = prepare(f"SELECT id, author, body FROM large.t WHERE k = ? AND id < ? LIMIT {self.PAGE}")

    def draw(self) -> int:
        return self.channels.draw()

    def body(self, channel: int, message: int) -> bytes:
        text = value_of(self.pool, self.TEXT_BYTES, channel, message, self.versions[channel].get(message, 0))
        return len(text).to_bytes(4, "big") + text

    def cells(self, channel: int, message: int) -> bytes:
        return struct.pack(">iqii", 8, message, 4, (channel + message) % 1000) + self.body(channel, message)

    def page(self, channel: int, end: int) -> list[int]:
        """The latest live messages before this id."""
        versions = self.versions[channel]
        live = (m for m in range(end - 1, self.firsts[channel] - 1, -1) if versions.get(m) != self.DELETED)
        return list(itertools.islice(live, self.PAGE))

    # Each of these four changes the channel's state, and returns the statement and the values that do the same.

    def post(self, channel: int) -> tuple[Statement, bytes]:
        self.ends[channel] += 1
        return self.insert, self.cells(channel, self.ends[channel] - 1)

    def edit(self, channel: int) -> tuple[Statement, bytes]:
        if not (recent := self.page(channel, self.ends[channel])):
            return self.post(channel)
        message = self.random.choice(recent)
        self.versions[channel][message] = self.versions[channel].get(message, 0) + 1
        return self.update, BIGINT.pack(8, message) + self.body(channel, message)

    def remove(self, channel: int) -> tuple[Statement, bytes]:
        if not (recent := self.page(channel, self.ends[channel])):
            return self.post(channel)
        message = self.random.choice(recent)
        self.versions[channel][message] = self.DELETED
        return self.delete, BIGINT.pack(8, message)

    def clear(self, channel: int) -> tuple[Statement, bytes]:
        self.firsts[channel], self.versions[channel] = self.ends[channel], {}
        return self.delete_before, BIGINT.pack(8, self.ends[channel])

    def changes(self) -> dict[Callable[[int], tuple[Statement, bytes]], float]:
        return {self.edit: self.EDITS, self.remove: self.DELETIONS, self.clear: self.CLEARINGS}

    def load(self) -> Iterator[Request]:
        for _ in range(self.SESSIONS):
            for channel in range(self.partitions):
                key = INT.pack(4, channel)
                posts = (self.post(channel) for _ in range(self.SESSION_ROWS))
                yield Request(batch([s.in_batch(key + values) for s, values in posts], self.timestamp_us()), opcode=BATCH)
                for change, share in self.changes().items():
                    for _ in range(int(share * self.SESSION_ROWS + self.random.random())):
                        statement, values = change(channel)
                        yield Request(statement.execute(ALL, key + values, self.timestamp_us()))

    def write(self, change: Callable[[int], tuple[Statement, bytes]]) -> Request:
        channel = self.idle_partition()
        statement, values = change(channel)
        return self.request(statement, channel, values)

    def read_latest(self) -> Request:
        channel = self.idle_partition()
        return self.request(self.latest, channel, b"", [self.cells(channel, m) for m in self.page(channel, self.ends[channel])])

    def read_history(self) -> Request:
        channel = self.idle_partition()
        end = self.random.randint(self.firsts[channel], self.ends[channel])
        return self.request(self.before, channel, BIGINT.pack(8, end), [self.cells(channel, m) for m in self.page(channel, end)])

    def mix(self, name: str) -> Mix:
        writes = {self.post: 1.0, **self.changes()}
        found: dict[Callable[[], Request], float] = {self.read_latest: 40, self.read_history: 10}
        for change, share in writes.items():
            found[functools.partial(self.write, change)] = 50 * share / sum(writes.values())
        return found


Kind = type[Ycsb] | type[TimeSeries] | type[Chat]
KINDS: Mapping[str, Kind] = {"ycsb": Ycsb, "series": TimeSeries, "chat": Chat}
