"""Schema changes, monitoring and upkeep."""

import contextlib
import time

from features import meter
from features.cases.schemas import NARROW
from features.cases.tools import repair
from features.client import Expected, Failed
from features.clusters import KEYSPACE, IlionCluster
from features.data import text
from features.meter import Case
from features.session import Group, Session

COLUMNS = f"k int, c int, {', '.join(f'v{c} text' for c in range(10))}, PRIMARY KEY (k, c)"
SCHEMA_TABLES = "keyspaces tables columns types functions aggregates triggers indexes views".split()
IDLE_S = 5


def read_schema(s: Session, tables: int) -> None:
    """As a driver does when it connects."""
    with contextlib.closing(s.connect()) as client:
        rows = {name: client.prepare(f"SELECT * FROM system_schema.{name}").read_pages() for name in SCHEMA_TABLES}
    if rows["tables"] < tables:
        raise Failed(f"the schema has {rows['tables']} of {tables} tables")


def monitoring(s: Session, ilion: IlionCluster) -> None:
    for path in "/metrics", "/api/v1/overview", "/api/v1/keyspaces", "/api/v1/tables", "/api/v1/diagnosis":
        s.measure(f"GET {path}", Case(lambda i: ilion.get(path), most_steps=20))
    if s.nodes == 1 and s.wants("start"):
        ilion.nodes[0].stop()
        ilion.nodes[0].start().wait()
        ilion.settle()
        s.record("start", meter.figure_of(meter.counts(ilion), 1))


def tables(s: Session, n: int) -> None:
    """Schema changes, flushes, monitoring and the start of a node with many tables."""
    made = [s.table(COLUMNS) for _ in range(n)]
    puts = [s.client.prepare(f"INSERT INTO {t} (k, c, v0) VALUES (?, 0, ?)") for t in made]
    s.send(put(0, b"x") for put in puts)
    s.once("flush, each table", s.cluster.flush, n)
    if s.nodes > 1 and s.wants(name := "full repair of one row, each table"):
        s.once(name, lambda: repair(s), n)

    def table_name(i: int) -> tuple[bytes]:
        return (made[i % n].partition(".")[2].encode(),)

    s.measure("a driver's schema queries", Case(lambda i: read_schema(s, n)))
    of_table = f"WHERE keyspace_name = '{KEYSPACE}' AND table_name = ?"
    s.reads("one table's columns in system_schema", f"SELECT * FROM system_schema.columns {of_table}", table_name, rows=12, depth=1)
    s.reads("system.local", "SELECT schema_version FROM system.local WHERE key = 'local'", depth=1)
    s.cluster.nodetool("refreshsizeestimates")
    estimates = s.client.prepare(f"SELECT * FROM system.size_estimates {of_table}")
    ranges = Expected(max(s.client.ask(estimates(*table_name(0))).rows, 1))
    s.asks("one table's size_estimates", lambda i: estimates(*table_name(i))._replace(expected=ranges), depth=1)
    s.measure("idle second", Case(lambda i: time.sleep(IDLE_S), IDLE_S, once=True))
    for command in "status", "tablestats":
        s.measure(f"nodetool {command}", Case(lambda i: s.cluster.nodetool(command), most_steps=3))
    s.measure("CREATE TABLE", Case(lambda i: s.table(COLUMNS), most_steps=10))
    s.asks("INSERT spread over all tables", lambda i: puts[i % n](i, text(i)))
    s.measure("ALTER TABLE", Case(lambda i: s.do(f"ALTER TABLE {made[i % n]} ADD x{i} int"), most_steps=10))
    if s.ilion:
        monitoring(s, s.ilion)


def upkeep(s: Session, n: int) -> None:
    """Snapshots, and TRUNCATE as between tests."""
    made = [s.table(NARROW) for _ in range(n)]
    puts = [s.client.prepare(f"INSERT INTO {t} (k, v) VALUES (?, ?)") for t in made]
    s.send(put(k, text(k)) for put in puts for k in range(100))
    s.cluster.flush()
    s.measure("snapshot, each table", Case(lambda i: s.cluster.snapshot(f"s{n}_{i}"), n, most_steps=10))

    def truncate(i: int) -> None:
        s.send(puts[i % n](k, text(k)) for k in range(10))
        s.do(f"TRUNCATE {made[i % n]}")

    s.measure("10 INSERTs, then TRUNCATE", Case(truncate, most_steps=20))


GROUPS = [Group(tables, (100, 1000), "tables"), Group(upkeep, (5, 50), "tables")]
