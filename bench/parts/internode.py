"""What internode_compression saves and costs, for rows like those of an application's event table."""

import functools
import json
import random
import re
import statistics
import struct
import subprocess
from collections.abc import Iterator

from connection import Connection, bind
from parts import Part, Plan, Row, ratio_of, tell
from servers import in_turns
from side import Side, ilion

TABLE = "CREATE TABLE app.events (user uuid, at timestamp, kind text, path text, agent text, details text, PRIMARY KEY (user, at))"
INSERT = "INSERT INTO app.events (user, at, kind, path, agent, details) VALUES (?, ?, ?, ?, ?, ?)"
KINDS = "page_view", "search", "add_to_cart", "remove_from_cart", "checkout", "login"
SYSTEMS = "Windows NT 10.0; Win64; x64", "Macintosh; Intel Mac OS X 14_5", "Linux; Android 14", "iPhone; CPU iPhone OS 17_5"
LOADS = {"one write in flight": (1, 3000), f"{Connection.IN_FLIGHT} writes in flight": (Connection.IN_FLIGHT, 20000)}
FIGURES = {"bytes between the nodes": "B", "CPU time of all nodes": "µs"}


def event(dice: random.Random) -> bytes:
    """Identifiers and numbers are random; only names and a few choices repeat."""
    details = {"session": dice.randbytes(16).hex(), "product": dice.randrange(10**7), "price": dice.randrange(50000) / 100,
               "currency": dice.choice(("EUR", "USD", "GBP")), "ip": ".".join(str(b) for b in dice.randbytes(4))}
    agent = f"Mozilla/5.0 ({dice.choice(SYSTEMS)}) Browser/{dice.randrange(110, 130)}.0.{dice.randrange(7000)}"
    texts = dice.choice(KINDS), f"/catalog/{dice.randrange(300)}/item/{dice.randrange(10**7)}", agent, json.dumps(details)
    return bind(dice.randbytes(16), struct.pack(">q", 1_750_000_000_000 + dice.randrange(10**7)), *map(str.encode, texts))


def bytes_between(ring: Side) -> int:
    """The payload of TCP in both directions of all connections to the storage port."""
    sockets = subprocess.run(["ss", "-Htin", "sport", "=", str(ring.nodes[0].storage)], check=True, capture_output=True, text=True)
    return sum(map(int, re.findall(r"bytes_(?:acked|received):(\d+)", sockets.stdout)))


def write(ring: Side, in_flight: int, rows: int) -> tuple[float, float]:
    """The FIGURES for each row."""
    c = Connection(ring.nodes[0].address, ring.port)
    c.ask("CREATE KEYSPACE IF NOT EXISTS app WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
    c.ask(TABLE.replace("TABLE", "TABLE IF NOT EXISTS"))
    start, dice = c.prepare(INSERT), random.Random()
    bodies = [start + event(dice) for _ in range(rows)]
    sent, cpu_s = bytes_between(ring), ring.cpu_s()
    if in_flight > 1:
        c.execute_all(iter(bodies))
    else:
        for body in bodies:
            c.call(c.EXECUTE, body)
    c.socket.close()
    return (bytes_between(ring) - sent) / rows, (ring.cpu_s() - cpu_s) * 1e6 / rows


def measure(plan: Plan) -> Iterator[Row]:
    with ilion(3, {"internode_compression": "all"}) as compressed, ilion(3, {"internode_compression": "none"}) as plain:
        for load, options in LOADS.items():
            ours, theirs = ((side.processes, functools.partial(write, side.pin(), *options)) for side in (compressed, plain))
            turns = in_turns(ours, theirs, plan.turns)
            for k, (figure, unit) in enumerate(FIGURES.items()):
                name, found = f"{figure}, {load}", [(a[k], b[k]) for a, b in turns]
                medians = [f"{statistics.median(side):.0f} {unit}" for side in zip(*found)]
                tell(f"{name}: {ratio_of(found)[1]}")
                if name in plan.names:
                    yield name, medians[0], medians[1], ratio_of(found)[1], "", True


def method(plan: Plan) -> str:
    return (f". {plan.turns} turns of INSERTs through one node of a ring of three on one core, with replication factor 3. "
            "The baseline has `internode_compression: none`. The figures are for one row, without the headers of TCP and IP.")


PART = Part("Compression between nodes", [f"{figure}, {load}" for load in LOADS for figure in FIGURES], 15, 0, method, measure)
