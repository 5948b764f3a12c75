#!/usr/bin/env python3
"""What scripts/profile watches nodes do: the usual requests, some seconds of each, and what follows from them."""

import os
import pathlib
import re
import subprocess
import sys
import tempfile

import capture
import copies
import growth
import indexes
import moving
import repair
import shapes
import size
import storage
import vectors
from connection import Connection, Recording, bind
from durability import PERIODIC
from features import clusters
from features.cases import GROUPS
from features.meter import Pace
from features.session import Choice, Session
from parts import tell
from servers import BUILD, DAEMON, ROOT, Ilion, free_port, new_ring, settle

SECONDS = 2.0
ROWS = 100_000
SMALL_MEMTABLES: dict[str, object] = {"memtable_heap_space": "16MiB"}  # so that there are flushes and compactions


def usual_requests() -> None:
    for more in PERIODIC, SMALL_MEMTABLES:
        node = Ilion(more=more).wait()
        for wire in "native", "native5", "thrift":
            node.stress("write", 1, 1, wire, load=True)
            for depth in (1, 32) if wire == "native" else (1,):
                for kind in "read", "write":
                    node.stress(kind, depth, SECONDS, wire)
        for reads in 95, 50:
            node.stress("mixed", 32, SECONDS, more=("-m", reads))
        node.stress("write", 1, SECONDS, "thrift", more=("-b", 100, "-v", 20))
        node.stress("write", 1, SECONDS, more=("-i",))
        node.close()


def workloads() -> None:
    """YCSB's mixes and a time series, out of memtables, hot rows and SSTables."""
    node = Ilion(more=SMALL_MEMTABLES).wait()
    node.stress("write", 8, 1, load=True, more=("-u",))
    for kind, *more in ("read",), ("mixed", "-z"), ("scan", "-z", "-m", "95"), ("series", "-k", "1000", "-m", "10"):
        node.stress(kind, 4, 2 * SECONDS, more=("-u", *more))
    for kind in "counter", "collections":
        node.stress(kind, 32, SECONDS, more=("-u", "-v", 10, "-k", 20_000))
    node.stress("series", 8, 1, more=("-m", 0, "-k", 4, "-n", 20_000))
    node.stress("series", 1, SECONDS, more=("-m", 100, "-k", 4, "-R", 5000))
    node.close()


def one_busy_connection() -> None:
    """Its worker hands requests to the others, which read them from the cache of hot rows."""
    admin_port = free_port()
    node = Ilion(pinned=False, more={"worker_threads": 4, "admin_port": admin_port}).wait()
    node.stress("write", 1024, 1, load=True, more=("-c", 1))
    subprocess.run([growth.NODETOOL, "-p", str(admin_port), "flush"], check=True)
    for connections, depth in (1, 1024), (50, 32):
        node.stress("read", depth, SECONDS, more=("-c", connections))
    node.close()


def vector_search() -> None:
    admin_port = free_port()
    node = Ilion(more={"admin_port": admin_port}).wait()
    server = vectors.Server("Ilion", node.address, node.native, node.process, vectors.Data(ROWS // 10, 20))
    server.build(lambda: settle(admin_port))
    server.rate(vectors.K, SECONDS)
    node.close()


def many_rows() -> None:
    """In a table, in a partition, in a result; in memory and in files."""
    filled = growth.Filled()
    shapes.fill(filled)
    for _ in range(2):
        for work in growth.works(1).values():
            filled.cost_us(work, SECONDS)()
        for work in shapes.SHAPES.values():
            filled.cost_us(work, SECONDS / 4)()
        filled.to_files()
    filled.node.close()


def small_rows() -> None:
    """Their blocks are stored by column, and decoded for each read."""
    admin_port = free_port()
    node = Ilion(more={"admin_port": admin_port, "file_cache_size": "0MiB"}).wait()
    connection = Connection(node.address, node.native)
    size.load(connection, "small", ROWS // 2)
    settle(admin_port)
    for table in size.CASES:
        scan = connection.prepare(f"SELECT * FROM small.{table} WHERE token(k) > ? LIMIT 20")
        Recording(scan + bind(size.bigint(i << 54)) for i in range(1024)).play(node, SECONDS / 4, in_flight=8)
    node.close()


def indexed_rows() -> None:
    """In several files, which do not fit into the cache; read by two workers."""
    with indexes.ilion(more={"worker_threads": 2, "file_cache_size": "64MiB"}) as (server, _):
        for version in range(indexes.VERSIONS):
            server.write(2 * ROWS, version)
        for load in indexes.loads_of_node(server).values():
            load(SECONDS / 4)


def ring() -> None:
    nodes = new_ring()
    quorum = ("-l", "QUORUM", "-f", "3")
    nodes[0].stress("write", 1, 1, load=True, more=quorum)
    nodes[0].stress("batch", 1, SECONDS, more=(*quorum, "-m", 0, "-k", 100))
    for kind, depth, more in (("read", 1, ""), ("read", 32, ""), ("write", 1, ""), ("write", 32, ""), ("write", 1, "-i"),
                              ("write", 32, "-i"), ("write", 1, "-i -k 1"), ("batch", 1, "-i -k 100 -m 0")):
        nodes[0].stress(kind, depth, 2 * SECONDS, more=(*quorum, "-x", *more.split()))
    for node in nodes:
        node.close()


def transactions() -> None:
    """On a disk with slow syncs, the queue for ten accounts can exceed the default timeouts."""
    nodes = new_ring({"cas_contention_timeout": "10s", "write_request_timeout": "10s"})
    quorum = ("-l", "QUORUM", "-f", "3", "-m", 0)
    nodes[0].stress("transfer", 1, 1, more=(*quorum, "-k", 1000, "-n", 1000, "-s"))
    for accounts in 1000, 10:
        nodes[0].stress("transfer", 1, 2 * SECONDS, more=(*quorum, "-x", "-k", accounts))
    for node in nodes:
        node.close()


def captured_changes() -> None:
    with capture.loaded(1, ROWS) as side:
        capture.write(side, capture.IMAGES, SECONDS / 2)
        capture.reading(side, "", SECONDS)


def equal_replicas() -> None:
    nodes = repair.new_ring()
    repair.load(nodes[0], "write", "-n", repair.KEYS, "-s", "-q", 32)
    repair.rows_per_second(nodes[0])
    for node in nodes:
        node.close()


def new_node() -> None:
    moving.bootstrap(ROWS)


def storage_alone() -> None:
    with tempfile.TemporaryDirectory() as folder:
        storage.run_engine("ilion", 20 * ROWS, 1, folder, ["fill", "read", "scan"])


def copied_tables() -> None:
    """By cqlsh."""
    node = Ilion().wait()
    shell = [os.path.join(BUILD, "tools/cqlsh")]
    with tempfile.TemporaryDirectory() as folder:
        copies.write_rows(pathlib.Path(folder, "in.csv"), ROWS)
        copies.make_table(shell, node)
        for way in "FROM 'in.csv'", "TO 'out.csv'":
            copies.copy(shell, node, f"COPY copies.t ({copies.COLUMNS}) {way}", ROWS, folder)
    node.close()


def every_feature() -> None:
    """Code that no part runs is optimized for size."""
    briefly = Choice(re.compile(""), lambda key: Pace(turn_s=SECONDS / 40, most_turns=1))
    for group in GROUPS:
        with clusters.ilion(1, group.passwords, DAEMON) as cluster:
            Session(cluster, group, group.sizes[0], briefly).run()


def rare_statements() -> None:
    """So that nothing counts as never used."""
    subprocess.run([sys.executable, os.path.join(ROOT, "tests/compat/cql/test_random_statements.py"), "1", "20000"], check=True,
                   env=dict(os.environ, ILIOND=DAEMON), stdout=subprocess.DEVNULL)


def main() -> None:
    for part in (usual_requests, workloads, one_busy_connection, vector_search, many_rows, small_rows, indexed_rows, ring,
                 transactions, captured_changes, equal_replicas, new_node, storage_alone, copied_tables, every_feature,
                 rare_statements):
        tell(part.__name__.replace("_", " "))
        part()


if __name__ == "__main__":
    main()
