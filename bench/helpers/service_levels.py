"""Two roles with service levels on one cluster: their scans, and an application's burst beside a bulk loader."""

import contextlib
import itertools
import os
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import bulk_work
import retries
from connection import Connection, Login, bind, connect_when_ready, number
from impaired_ring import Ring, limited_links, ring_of, start_ilion
from open_loop import OpenLoop
from parts import tell
from servers import Ilion, free_port, pin

PASSWORD = "bench"
ROOT = Login("cassandra", PASSWORD)
SETTINGS: dict[str, object] = {"authenticator": "PasswordAuthenticator", "initial_superuser_password": PASSWORD}

HIGH_SHARES, LOW_SHARES, LOW_SCANS, SHARE_GOAL = 1000, 100, 16, 0.8
SCAN = "SELECT k FROM b.scanned WHERE v = ? ALLOW FILTERING"
SCAN_WARM_S, DRAIN_S = 1, 60
SCANS_HEAD = "coordinator", "one scan alone", "sixteen alone", "the one's share beside them", "failed scans", "goal"
ScansRow = tuple[str, str, str, str, str, str, bool]

LOAD = retries.LOADS[-1]
CALM_SHARE = 0.25  # of the capacity: two levels that fill a link get about half of it each
LOADER_IN_FLIGHT, RECOVERY_GOAL_S = 100, 10
BURST_HEAD = "writes", "capacity", "rows loaded", "the loader's errors", "application normal after", "goal"
BurstRow = tuple[str, str, str, str, str, str, bool]


def create_role(root: Connection, name: str, options: str) -> Login:
    """Creates a role with a level of the same name."""
    root.ask(f"CREATE ROLE {name} WITH LOGIN = true AND PASSWORD = '{PASSWORD}'")
    root.ask(f"CREATE SERVICE LEVEL {name} WITH {options}")
    root.ask(f"ATTACH SERVICE LEVEL {name} TO {name}")
    return Login(name, PASSWORD)


# ---- scans ----

class Scanner(NamedTuple):
    login: Login
    in_flight: int


@contextlib.contextmanager
def replica_and_coordinator() -> Iterator[tuple[Ilion, Ilion]]:
    """Two nodes with a core each. The second owns one token, so the first has all rows."""
    ports = free_port(), free_port(), free_port()
    with contextlib.ExitStack() as ends:
        nodes = []
        for i in range(2):
            settings: dict[str, object] = {**SETTINGS, "num_tokens": 1, "initial_token": i}
            nodes.append(ends.enter_context(contextlib.closing(Ilion(f"127.0.0.{i + 1}", ports, False, settings))))
            pin(nodes[-1].wait().process, str(i))
            connect_when_ready(nodes[-1].address, nodes[-1].native, ROOT)
        yield nodes[0], nodes[1]


def run_scans(node: Ilion, scanners: Sequence[Scanner], seconds: float) -> tuple[list[float], int]:
    """Returns each scanner's finished scans per second, and the number of all failed ones."""
    bodies = itertools.repeat(Connection(node.address, node.native, ROOT).prepare(SCAN) + bind(number(1)))
    with contextlib.ExitStack() as ends, ThreadPoolExecutor(len(scanners)) as pool:
        clients = [ends.enter_context(contextlib.closing(OpenLoop([node.address], node.native, s.in_flight, s.login)))
                   for s in scanners]

        def run(client: OpenLoop, scanner: Scanner) -> float:
            from_s = client.now_s() + SCAN_WARM_S
            client.run_closed(scanner.in_flight, SCAN_WARM_S + seconds, bodies)
            per_s = sum(o.has_result and o.ended_s > from_s for o in client.outcomes) / seconds
            client.drain(DRAIN_S)
            return per_s

        rates = list(pool.map(run, clients, scanners))
    return rates, sum(not o.has_result for c in clients for o in c.outcomes)


def measure_scans(rows: int, seconds: float) -> Iterator[ScansRow]:
    """The rate of the sixteen alone shows that a lone level gets the whole node."""
    with replica_and_coordinator() as (replica, other):
        root = Connection(replica.address, replica.native, ROOT)
        one = Scanner(create_role(root, "application", f"shares = {HIGH_SHARES}"), 1)
        many = Scanner(create_role(root, "export", f"shares = {LOW_SHARES}"), LOW_SCANS)
        root.ask("CREATE KEYSPACE b WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        root.ask("CREATE TABLE b.scanned (k int PRIMARY KEY, v int)")
        insert = root.prepare("INSERT INTO b.scanned (k, v) VALUES (?, 0)")
        root.execute_all(insert + bind(number(k)) for k in range(rows))
        for name, node in ("the replica", replica), ("another node", other):
            runs = [run_scans(node, scanners, seconds) for scanners in ([one], [many], [one, many])]
            one_alone, many_alone, high, low = (rate for rates, _ in runs for rate in rates)
            share, failed = high / (high + low) if high else 0, sum(n for _, n in runs)
            row = (name, f"{one_alone:,.1f}/s", f"{many_alone:,.1f}/s", f"{100 * share:.0f} % of {high + low:,.1f}/s",
                   str(failed), f"{100 * SHARE_GOAL:.0f} %; none", share >= SHARE_GOAL and not failed)
            tell("; ".join(row[:5]))
            yield row


def describe_scans(rows: int, seconds: float) -> str:
    return (f"Each scan filters {rows:,} rows of one replica. One role runs one scan at a time with {HIGH_SHARES:,} shares, "
            f"and another runs {LOW_SCANS} with {LOW_SHARES}. Each node has one worker and one core. Each figure counts the "
            f"scans that end in {seconds:g} s.")


# ---- a burst beside a loader ----

def load_while(ring: Ring, login: Login, is_wanted: Callable[[], bool]) -> tuple[int, int]:
    """Loads rows with the Python driver. Returns their number, and that of its errors."""
    value, keys = os.urandom(LOAD.value_bytes), itertools.count()
    with bulk_work.session_of(ring.addresses, login) as session:
        rows = ((next(keys), value) for _ in iter(is_wanted, False))
        errors = bulk_work.count_errors(session, "INSERT INTO retried (k, v) VALUES (?, ?)", rows, LOADER_IN_FLIGHT)
    return next(keys), errors


def measure_burst(after_s: int) -> BurstRow:
    """Both roles write to one table at one consistency level, so only their service levels tell them apart."""
    with ring_of(start_ilion, 3, {}, of_all=SETTINGS, login=ROOT) as ring, ThreadPoolExecutor(1) as pool:
        root = ring.connect()
        root.ask("ALTER KEYSPACE system_auth WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
        application = create_role(root, "application", "workload_type = 'interactive'")
        loader = create_role(root, "loader", "workload_type = 'batch'")
        root.ask("CREATE TABLE b.retried (k int PRIMARY KEY, v blob)")
        with limited_links(ring, LOAD.megabits):
            capacity = retries.closed_rate(ring, LOAD, retries.CAPACITY_S)
            calm, burst = round(CALM_SHARE * capacity), round(retries.BURST_FACTOR * capacity)
            rates = [calm] * retries.CALM_S + [burst] * retries.BURST_S + [calm] * after_s
            running = pool.submit(retries.run_application, ring._replace(login=application), LOAD, rates)
            loaded, errors = load_while(ring, loader, lambda: not running.done())
    recovery_s = retries.seconds_to_recover(running.result(), calm / 2)  # the loader makes the latency vary
    return (LOAD.name, f"{capacity:,.0f}/s", f"{loaded:,}", str(errors),
            f"{recovery_s} s" if recovery_s < after_s else f"more than {after_s} s", f"no error; {RECOVERY_GOAL_S} s",
            not errors and recovery_s < after_s and recovery_s <= RECOVERY_GOAL_S)


def describe_burst() -> str:
    return (f"Three nodes, whose links are limited to {LOAD.megabits} Mbit/s. An interactive role writes with the Java driver "
            f"at {CALM_SHARE:.0%} of the capacity, and at {retries.BURST_FACTOR} times the capacity for {retries.BURST_S} s. "
            f"It tries each write four times. Meanwhile, a batch role keeps {LOADER_IN_FLIGHT} writes to the same table in "
            "flight with the Python driver. Normal means that no attempt fails.")
