"""Loads and exports that keep seconds of work in flight on slow links, and scans beside a frozen replica."""

import collections
import contextlib
import itertools
import os
import socket
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator, Sequence

from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile, Session
from cassandra.concurrent import execute_concurrent_with_args
from cassandra.policies import WhiteListRoundRobinPolicy

import cassandra5
from connection import Login
from impaired_ring import QUORUM, Ring, limited_links
from parts import tell
from servers import BUILD

ADMIN_PORT, PEER_MEGABITS, CLIENT_MEGABITS = 7299, 32, 200
SCANS, SCANNED_ROWS, COPIED_ROWS = 32, 10_000, 3000
SO_SNDBUFFORCE = 32
HEAD = "work", "errors", "time", "goal"

Row = tuple[str, str, str, str, bool]


@contextlib.contextmanager
def session_of(addresses: Sequence[str], login: Login | None = None) -> Iterator[Session]:
    """The driver has its default timeouts. It fails requests by itself while its socket is full, so that gets a large buffer."""
    profile = ExecutionProfile(WhiteListRoundRobinPolicy(addresses), consistency_level=QUORUM)
    with Cluster(addresses, cassandra5.PORT, execution_profiles={EXEC_PROFILE_DEFAULT: profile},
                 auth_provider=PlainTextAuthProvider(*login) if login else None,
                 sockopts=[(socket.SOL_SOCKET, SO_SNDBUFFORCE, 64 << 20)]) as cluster:
        yield cluster.connect("b")


def count_errors(session: Session, statement: str, values: Iterable[Sequence[object]], in_flight: int = 100) -> int:
    results = execute_concurrent_with_args(session, session.prepare(statement), values, in_flight, raise_on_first_error=False)
    errors = collections.Counter(type(result).__name__ for success, result in results if not success)
    if errors:
        tell(f"errors: {dict(errors)}")
    return errors.total()


def load(ring: Ring, table: str, rows: int, value_bytes: int, in_flight: int = 100) -> int:
    with session_of(ring.addresses) as session:
        session.execute(f"CREATE TABLE {table} (k int PRIMARY KEY, v blob)")
        values = zip(range(rows), itertools.repeat(os.urandom(value_bytes)))
        return count_errors(session, f"INSERT INTO {table} (k, v) VALUES (?, ?)", values, in_flight)


def run_tool(name: str, *arguments: object) -> int:
    """Returns 1 if it has failed."""
    return int(subprocess.run([os.path.join(BUILD, "tools", name), *map(str, arguments)], capture_output=True).returncode != 0)


def slow_load(ring: Ring, table: str, value_bytes: int, in_flight: int, megabits: int) -> int:
    with limited_links(ring, megabits):
        return load(ring, table, 3 * in_flight, value_bytes, in_flight)


def copy_out_and_in(ring: Ring) -> int:
    path, errors = ring.directory / "rows.csv", load(ring, "copied", COPIED_ROWS, 20_000)
    with limited_links(ring, PEER_MEGABITS):
        return errors + run_tool("cqlsh", ring.addresses[0], "-e",
                                 f"CONSISTENCY QUORUM; COPY b.copied TO '{path}'; COPY b.copied FROM '{path}'")


def load_sstables(ring: Ring) -> int:
    errors = load(ring, "loaded", COPIED_ROWS, 20_000) + run_tool("nodetool", "-p", ADMIN_PORT, "snapshot", "-t", "s", "b")
    files = next(ring.victim_home().glob("data/data/b/loaded-*/snapshots/s"))
    with limited_links(ring, PEER_MEGABITS):
        return errors + run_tool("sstableloader", "-d", ring.addresses[0], files)


def export_slowly(ring: Ring) -> int:
    errors = load(ring, "exported", 100, 2_000_000, 4)
    with limited_links(ring, CLIENT_MEGABITS, to_clients=True), session_of(ring.addresses[:1]) as session:
        return errors + count_errors(session, "SELECT v FROM exported WHERE k = ?", [(k,) for k in range(100)])


def scan_beside_frozen_replica(ring: Ring) -> int:
    errors = load(ring, "scanned", SCANNED_ROWS, 1000)
    with session_of(ring.addresses[:1]) as session, contextlib.ExitStack() as repairs:
        ring.freeze(repairs)
        errors += count_errors(session, "SELECT * FROM scanned", [()] * SCANS)
    return errors


WORKS: dict[str, Callable[[Ring], int]] = {
    "`execute_concurrent`, 100 rows of 400 KB in flight": lambda ring: slow_load(ring, "few", 400_000, 100, PEER_MEGABITS),
    "`execute_concurrent`, 4,000 rows of 200 bytes in flight": lambda ring: slow_load(ring, "many", 200, 4000, 1),
    "`COPY TO` and `COPY FROM`": copy_out_and_in,
    "`sstableloader`": load_sstables,
    f"`execute_concurrent`, 100 reads of 2 MB over {CLIENT_MEGABITS} Mbit/s": export_slowly,
    f"{SCANS} scans beside a frozen replica": scan_beside_frozen_replica}


def measure(ring: Ring, name: str, only: str) -> Iterator[Row]:
    for title, work in WORKS.items():
        if only in title:
            begun_s = time.monotonic()
            errors = work(ring)
            row = f"{name}, {title}", str(errors), f"{time.monotonic() - begun_s:.0f} s", "no error", not errors
            tell("; ".join(row[:3]))
            yield row


def describe(_: float) -> str:
    return (f"For the loads, the links to each node are limited to {PEER_MEGABITS} Mbit/s, and to 1 Mbit/s for the small rows. "
            "So the Python driver's rows in flight are 7 s of work. All requests are at QUORUM, with default timeouts. A time "
            "includes the work's preparation.")
