"""The tools that move many rows: COPY, sstableloader, repair and the join of a node."""

import os
import pathlib
import resource
import subprocess
import tempfile

from features.cases.schemas import SALES, narrow_table, sales_table
from features.client import Expected, Failed
from features.clusters import KEYSPACE, tool
from features.data import bigint, text
from features.meter import Figure
from features.session import Group, Session


def run_tool(s: Session, name: str, home: str, *command: str) -> None:
    """Times the servers, and as another case the program."""
    def run() -> None:
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        done = subprocess.run(command, capture_output=True, text=True, cwd=home, env=dict(os.environ, HOME=home))
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        if done.returncode:
            raise Failed(done.stderr.strip() or done.stdout.strip())
        kernel_s = after.ru_stime - before.ru_stime
        cpu_s = after.ru_utime - before.ru_utime + kernel_s
        if s.ilion and s.wants(itself := f"{name}, each row, in the program"):
            s.record(itself, Figure(1e6 * cpu_s / s.size, kernel_s / cpu_s))
        s.cluster.flush()

    s.once(f"{name}, each row", run, s.size)


def check_count(s: Session, t: str) -> None:
    s.client.ask(s.client.literal(f"SELECT count(*) FROM {t}", Expected(1, bigint(s.size))))


def bulk(s: Session, n: int) -> None:
    """COPY of our cqlsh, and sstableloader."""
    t, address, port = sales_table(s, n), s.cluster.addresses()[0], str(s.cluster.port)
    with tempfile.TemporaryDirectory(prefix="ilion-bench-") as home:
        copy = s.table(SALES)
        for direction, table in ("TO", t), ("FROM", copy):
            run_tool(s, f"COPY {direction}", home, tool("cqlsh"), address, port, "-e", f"COPY {table} {direction} 'rows.csv'")
        check_count(s, copy)
        if s.ilion:
            s.cluster.snapshot("bulk")
            files, = pathlib.Path(s.ilion.nodes[0].dir).glob(f"**/{t.replace('.', '/')}*/snapshots/bulk")
            loaded = s.table(SALES)
            run_tool(s, "sstableloader", home, tool("sstableloader"), "-d", address, "-p", port, "--target-keyspace", KEYSPACE,
                     "--target-table", loaded.partition(".")[2], str(files))
            check_count(s, loaded)


def repair(s: Session) -> None:
    s.cluster.nodetool("repair", "--full", KEYSPACE)


def membership(s: Session, n: int) -> None:
    """The join of a node, and on a ring its repair."""
    t = narrow_table(s, n)
    s.cluster.flush()
    if s.nodes > 1:
        s.once("full repair of equal replicas, each row", lambda: repair(s), n)
    if not (ilion := s.ilion):
        return
    if s.nodes > 1:
        ilion.nodetool("disablehandoff")
        ilion.nodes[-1].stop()
        s.fill(f"INSERT INTO {t} (k, v) VALUES (?, ?)", ((k, text(k + 1)) for k in range(0, n, 100)))
        ilion.nodes[-1].start().wait()
        ilion.await_ring()
        ilion.flush()
        s.once("full repair where 1 % differs, each row", lambda: repair(s), n)
    s.once("join of a node, each row", ilion.add_node, n)
    check_count(s, t)


GROUPS = [Group(bulk, (30_000, 300_000), "rows"), Group(membership, (30_000, 300_000), "rows")]
