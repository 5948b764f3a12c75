"""What a group of cases works with: an empty keyspace, ways to fill it, and ways to time requests."""

import contextlib
import itertools
import math
import pathlib
import re
import subprocess
import time
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from checked_client import ONE, QUORUM, UNLOGGED
from connection import READY_WAIT_S, Login
from features import meter
from features.client import ANY, PAGE_ROWS, SCHEMA_CHANGE, Client, Expected, Failed, Request, Transport
from features.clusters import KEYSPACE, Cluster, IlionCluster
from features.data import Value
from features.meter import Case, Figure, Pace
from parts import tell

Values = Callable[[int], Sequence[Value]]  # of the request with this number
DEPTH = 32  # requests in flight
SUPERUSER = Login("cassandra", "cassandra")
FAILURES = (Failed, OSError, subprocess.CalledProcessError)


class Key(NamedTuple):
    name: str
    size: int
    unit: str

    def size_text(self) -> str:
        return f"{self.size:,} {self.unit}" if self.unit else ""


class Choice(NamedTuple):
    """Which cases are timed, and how."""

    pattern: re.Pattern[str]
    pace: Callable[[Key], Pace]
    profiles: pathlib.Path | None = None


class Group(NamedTuple):
    """Cases that share their data. The function is called once for each size."""

    cases: Callable[["Session", int], None]
    sizes: Sequence[int] = (1,)
    unit: str = ""
    ilion_only: bool = False
    passwords: bool = False

    @property
    def name(self) -> str:
        return self.cases.__name__


def no_values(i: int) -> Sequence[Value]:
    return ()


def retry(attempt: Callable[[], object], seconds: float = READY_WAIT_S) -> None:
    end_s = time.monotonic() + seconds
    while True:
        try:
            attempt()
            return
        except Failed:
            if time.monotonic() > end_s:
                raise
            time.sleep(0.2)


class Session:
    def __init__(self, cluster: Cluster, group: Group, size: int, choice: Choice) -> None:
        self.cluster, self.group, self.size, self.choice = cluster, group, size, choice
        self.ilion = cluster if isinstance(cluster, IlionCluster) else None
        self.nodes = len(cluster.addresses())
        self.found: dict[Key, Figure] = {}
        self.numbers = itertools.count()
        self.clients: list[Client] = []  # one for each node

    @property
    def client(self) -> Client:
        return self.clients[0]

    def run(self) -> dict[Key, Figure]:
        transport = Transport(login=SUPERUSER if self.group.passwords else None)
        try:
            for node in range(self.nodes):
                retry(lambda: self.clients.append(self.connect(transport, node)))  # the first role comes after the start
            self.do(f"DROP KEYSPACE IF EXISTS {KEYSPACE}",
                    f"CREATE KEYSPACE {KEYSPACE} WITH replication = "
                    f"{{'class': 'SimpleStrategy', 'replication_factor': {self.nodes}}}")
            self.group.cases(self, self.size)
        except FAILURES as e:
            self.record(f"the data of the group {self.group.name}", Figure(failure=str(e)))
        for client in self.clients:
            client.close()
        return self.found

    def connect(self, transport: Transport = Transport(), node: int = 0) -> Client:
        return Client(self.cluster.addresses()[node], self.cluster.port, QUORUM if self.nodes > 1 else ONE, transport)

    # ---- making data ----

    def do(self, *queries: str) -> None:
        for query in queries:
            if self.client.ask(self.client.literal(query)).kind == SCHEMA_CHANGE and self.nodes > 1:
                retry(self.check_schema_agreement)

    def check_schema_agreement(self) -> None:
        if len({c.ask(c.literal("SELECT schema_version FROM system.local")).cells()[0] for c in self.clients}) > 1:
            raise Failed("the nodes disagree on the schema")

    def table(self, columns: str, options: str = "") -> str:
        name = f"{KEYSPACE}.t{next(self.numbers)}"
        self.do(f"CREATE TABLE {name} ({columns}) {options and 'WITH ' + options}")
        return name

    def send(self, requests: Iterable[Request], depth: int = DEPTH) -> None:
        remaining = iter(requests)
        while some := list(itertools.islice(remaining, depth)):
            self.client.ask_all(some)

    def fill(self, query: str, rows: Iterable[Sequence[Value]], batch_rows: int = 1, kind: int = UNLOGGED) -> None:
        statement, remaining = self.client.prepare(query), iter(rows)
        if batch_rows == 1:
            self.send(statement(*row) for row in remaining)
        else:
            batches = iter(lambda: list(itertools.islice(remaining, batch_rows)), [])
            self.send((statement.batch(batch, kind) for batch in batches), 4)

    def store(self, query: str, rows: Iterable[Sequence[Value]], batch_rows: int = 1) -> None:
        """Like fill, but into an SSTable."""
        self.fill(query, rows, batch_rows)
        self.cluster.flush()

    # ---- timing ----

    def key(self, name: str) -> Key:
        return Key(name, self.size, self.group.unit)

    def wants(self, name: str) -> bool:
        return bool(self.choice.pattern.search(name))

    def record(self, name: str, figure: Figure) -> None:
        self.found[key := self.key(name)] = figure
        outcome = f"FAILED: {figure.failure}" if figure.failure else f"{figure.cpu_us:,.2f} µs"
        tell(f"{self.cluster.name}, {self.group.name} {key.size_text()}: {name}: {outcome}")

    def measure(self, name: str, case: Case) -> None:
        if not self.wants(name):
            return
        try:
            with contextlib.ExitStack() as ends:
                if self.choice.profiles:
                    file = re.sub(r"\W+", "-", f"{name} {self.size}") + ".data"
                    ends.enter_context(meter.profiled(self.cluster, self.choice.profiles / file))
                self.record(name, meter.measure(self.cluster, case, self.choice.pace(self.key(name))))
        except Failed as e:
            self.record(name, Figure(failure=str(e)))

    def once(self, name: str, work: Callable[[], object], operations: int = 1) -> None:
        """Does work that later cases depend on, and times it if that is wanted."""
        if self.wants(name):
            self.measure(name, Case(lambda i: work(), operations, once=True))
        else:
            work()

    def asks(self, name: str, *stages: Callable[[int], Request], depth: int = DEPTH, per: int = 1, flushes: bool = False,
             most: float = math.inf, client: Client | None = None) -> None:
        """An operation is one request of each stage, in their order. The figure is for one of its `per` parts. A turn has
        at most `most` operations."""
        def step(i: int) -> None:
            for stage in stages:
                (client or self.client).ask_all([stage(k) for k in range(i * depth, (i + 1) * depth)])

        self.measure(name, Case(step, depth * per, flushes, most_steps=most / depth))

    def reads(self, name: str, query: str, values: Values = no_values, rows: int = 1, first: bytes | None = None,
              depth: int = DEPTH, per: int = 1) -> None:
        statement = self.client.prepare(query, Expected(rows, first))
        self.asks(name, lambda i: statement(*values(i)), depth=depth, per=per)

    def writes(self, name: str, query: str, values: Values, expected: Expected = ANY, depth: int = DEPTH) -> None:
        statement = self.client.prepare(query, expected)
        self.asks(name, lambda i: statement(*values(i)), depth=depth, flushes=True)

    def contends(self, name: str, request: Callable[[int], Request], depth: int) -> None:
        """Writes of which some may time out. Those cost CPU time, but are not counted as operations."""
        refusals: list[Failed] = []

        def step(i: int) -> None:
            outcomes = self.client.attempt([request(i * depth + k) for k in range(depth)])
            refusals.extend(outcome for outcome in outcomes if isinstance(outcome, Failed))

        self.measure(name, Case(step, depth, flushes=True, refused=lambda: len(refusals)))

    def scans(self, name: str, query: str, rows: int, per: int = 1, first: bytes | None = None, page_rows: int = PAGE_ROWS) -> None:
        """An operation reads all pages."""
        statement = self.client.prepare(query, Expected(rows, first), page_rows)
        self.measure(name, Case(lambda i: statement.read_pages(), per))
