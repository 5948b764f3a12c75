#!/usr/bin/env python3
"""Bytes on disk for the same rows, beside Apache Cassandra from its Maven artifact (needs java and mvn)."""

import argparse
import pathlib
import random
import struct
import subprocess
import sys
from collections.abc import Callable

import cassandra5
import report
from connection import Connection, bind, number
from growth import NODETOOL
from parts import Row
from servers import Ilion, free_port

GOAL, SENSORS = 0.9, 100
COMPRESSORS = ("LZ4", "Zstd")
BEGIN_US = 1_790_000_000_000_000
Values = tuple[bytes, ...]  # of the columns, then the write timestamp


def bigint(n: int) -> bytes:
    return n.to_bytes(8, "big")


def written(draw: random.Random, i: int) -> bytes:
    """At 10,000 rows a second."""
    return bigint(BEGIN_US + 100 * i + draw.randrange(100))


def pair(draw: random.Random, i: int) -> Values:
    return number(i), draw.randbytes(4), written(draw, i)


def user(draw: random.Random, i: int) -> Values:
    return (draw.randbytes(6) + b"\x40" + draw.randbytes(9), b"user%d" % draw.randrange(10**6), number(draw.randrange(100)),
            struct.pack(">d", draw.randrange(10_000) / 100), written(draw, i))


def blob(draw: random.Random, i: int) -> Values:
    return number(i), draw.randbytes(100), written(draw, i)


def reading(draw: random.Random, i: int) -> Values:
    """Each sensor reports every 10 s. The write follows within 5 ms."""
    ms = BEGIN_US // 1000 + i // SENSORS * 10_000 + draw.randrange(50)
    return (number(i % SENSORS), bigint(ms), struct.pack(">d", round(draw.gauss(20, 3), 2)),
            bigint(1000 * ms + draw.randrange(5000)))


# The definition up to its last option, the columns, and the values of a row.
TABLES: dict[str, tuple[str, str, Callable[[random.Random, int], Values]]] = {
    "small rows: int key, int value": ("(k int PRIMARY KEY, v int) WITH", "k, v", pair),
    "small rows: uuid key, text, int and double":
        ("(k uuid PRIMARY KEY, name text, age int, score double) WITH", "k, name, age, score", user),
    "rows of 100 random bytes": ("(k int PRIMARY KEY, v blob) WITH", "k, v", blob),
    "time series: timestamp and double, with a TTL":
        ("(k int, t timestamp, v double, PRIMARY KEY (k, t)) WITH CLUSTERING ORDER BY (t DESC) AND "
         "default_time_to_live = 864000 AND", "k, t, v", reading),
}
CASES = {f"t{i}": case for i, case in enumerate((name, c) for c in COMPRESSORS for name in TABLES)}


def load(connection: Connection, keyspace: str, rows: int) -> None:
    connection.ask(f"CREATE KEYSPACE {keyspace} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 1}}")
    for table, (name, compressor) in CASES.items():
        definition, columns, values = TABLES[name]
        connection.ask(f"CREATE TABLE {keyspace}.{table} {definition} compression = {{'class': '{compressor}Compressor'}}")
        marks = ", ".join("?" for _ in columns.split(","))
        insert = connection.prepare(f"INSERT INTO {keyspace}.{table} ({columns}) VALUES ({marks}) USING TIMESTAMP ?")
        draw = random.Random(1)
        connection.execute_all(insert + bind(*values(draw, i)) for i in range(rows))


def sizes(keyspace: pathlib.Path) -> dict[str, int]:
    """Of all components of each table's SSTables."""
    return {table: sum(f.stat().st_size for f in keyspace.glob(f"{table}-*/*") if f.is_file()) for table in CASES}


def with_ilion(rows: int) -> dict[str, int]:
    admin = free_port()
    node = Ilion(pinned=False, more={"admin_port": admin}).wait()
    try:
        load(Connection(node.address, node.native), "size", rows)
        for command in "flush", "compact":
            subprocess.run([NODETOOL, "-p", str(admin), command, "size"], check=True, stdout=subprocess.DEVNULL)
        node.stop()
        return sizes(pathlib.Path(node.dir, "data", "data", "size"))
    finally:
        node.close()


def with_cassandra(rows: int) -> dict[str, int]:
    with cassandra5.serving() as c:
        load(Connection(c.address, cassandra5.PORT), "size", rows)
        c.nodetool("flush", "size")
        c.nodetool("compact", "size")
        c.settle()
        return sizes(c.home / "data" / "size")


def compare(ours: dict[str, int], theirs: dict[str, int], rows: int) -> list[Row]:
    def row(table: str) -> Row:
        name, compressor = CASES[table]
        ratio = ours[table] / theirs[table]
        return (f"{name}, {compressor}", f"{ours[table] / rows:.1f}", f"{theirs[table] / rows:.1f}", f"{ratio:.2f} x",
                "" if TABLES[name][2] is blob else f"at most {GOAL} x", ratio <= GOAL)

    return [row(table) for table in CASES]


def main() -> int:
    p = argparse.ArgumentParser(description=__doc__)
    p.add_argument("--rows", type=int, default=200_000, help="of each table")
    p.add_argument("--write", metavar="FILE", help="also put the table into this file")
    args = p.parse_args()
    rows = compare(with_ilion(args.rows), with_cassandra(args.rows), args.rows)
    text = (f"Measured by `bench/run size`. Ilion and Apache Cassandra {cassandra5.VERSION} get the same {args.rows:,} rows and "
            "write timestamps for each table, and compact them into one SSTable. All its components count. Table options "
            f"are the defaults, but for the compressor. The time series has {SENSORS} partitions.\n\n"
            + report.table(("bytes for each row", "Ilion", "Cassandra", "ratio", "goal"), rows))
    report.publish("Bytes on disk", text, args.write)
    return 0 if all(met or not goal for *_, goal, met in rows) else 1


if __name__ == "__main__":
    sys.exit(main())
