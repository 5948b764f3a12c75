"""What a second core adds. The clients have to run on one of the two as well: they replay recorded frames, which costs
next to nothing, and the time that they take is not counted as the node's.

Two cores have caches and memory in common, so the same is measured of two nodes with a core each: a node whose workers never
wait for each other could do no better."""

import random
import statistics
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from connection import CONNECTIONS, Connection, Recording, bind, number
from parts import Part, Plan, Row, row, tell
from servers import DAEMON, KEYS, Ilion, Process, in_turns

GOAL = 1.9
IN_FLIGHT = 512  # on each connection, for each core
RECORDED = 200_000
VALUE = b"x" * 100
STATEMENTS: dict[str, tuple[str, Callable[[], bytes]]] = {
    "prepared INSERT": ("INSERT INTO cores.t (k, v) VALUES (?, ?)", lambda: bind(number(random.randrange(KEYS)), VALUE)),
    "prepared SELECT": ("SELECT v FROM cores.t WHERE k = ?", lambda: bind(number(random.randrange(KEYS)))),
}
NODE, NODES = "two cores (baseline: one core)", "two nodes with a core each (baseline: one)"
ROWS = [f"{statement}, {cores}" for cores in (NODE, NODES) for statement in STATEMENTS]


def on_core(core: int) -> tuple[str, ...]:
    return "taskset", "-c", str(core)


class Server:
    """A node that has one core, or both, with a worker for each."""

    def __init__(self, core: int | None = None) -> None:
        self.core, self.cores = core, 1 if core is not None else 2
        self.node = Ilion(pinned=False, command=(*(() if core is None else on_core(core)), DAEMON),
                          more={"worker_threads": self.cores}).wait()
        self.connection = Connection(self.node.address, self.node.native)
        self.connection.ask("CREATE KEYSPACE cores WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        self.connection.ask("CREATE TABLE cores.t (k int PRIMARY KEY, v text)")
        insert = self.connection.prepare("INSERT INTO cores.t (k, v) VALUES (?, ?)")
        Recording(insert + bind(number(k), VALUE) for k in range(KEYS)).play(self.node)
        self.costs_us: list[float] = []

    def record(self, statement: str) -> None:
        text, values = STATEMENTS[statement]
        begin = self.connection.prepare(text)
        self.recording = Recording(begin + values() for _ in range(RECORDED))

    def rate(self, seconds: float) -> float:
        """Answers a second of all the time of its cores that the client leaves, which runs on them."""
        found = self.recording.play(self.node, seconds, IN_FLIGHT * self.cores,
                                    () if self.core is None else on_core(self.core))
        self.costs_us.append(1e6 * found["cpu_s"] / found["answers"])
        return found["answers"] * self.cores / (self.cores * found["seconds"] - found["client_cpu_s"])


def rate_of(servers: list[Server], seconds: float) -> Callable[[], float]:
    """All at one time."""
    def measure() -> float:
        with ThreadPoolExecutor() as pool:
            return sum(rate.result() for rate in [pool.submit(server.rate, seconds) for server in servers])

    return measure


def compare(name: str, plan: Plan) -> Row:
    statement, _, what = name.partition(", ")
    two = [Server()] if what == NODE else [Server(0), Server(1)]
    one = [Server(0)]
    for server in two + one:
        server.record(statement)

    def side(servers: list[Server]) -> tuple[list[Process], Callable[[], float]]:
        return [server.node.process for server in servers], rate_of(servers, plan.seconds)

    found = in_turns(side(two), side(one), plan.turns)
    for server in two + one:
        tell(f"{server.cores} worker(s): {statistics.median(server.costs_us):.2f} µs of processor time for each request")
        server.node.close()
    return row(name, found, GOAL if what == NODE else 0)


def measure(plan: Plan) -> Iterator[Row]:
    for name in plan.of(ROWS):
        yield compare(name, plan)


def method(plan: Plan) -> str:
    return (f". {plan.turns} turns of {plan.seconds:g} s for each side; medians. A node has a worker for each of its cores, "
            "and the clients share these cores; their CPU time is excluded. Two nodes with a core each share "
            f"only the machine, so they show the upper bound. {CONNECTIONS} connections with {IN_FLIGHT} requests in "
            f"flight on each for each core, {KEYS:,} keys, 100-byte values.")


PART = Part("Two cores", ROWS, 10, 1, method, measure)
