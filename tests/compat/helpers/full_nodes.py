"""Seeded writes to a node on a small file system, with a model of those that it has acknowledged."""
import contextlib
import random
import shutil
import time

from conftest import require_program
from driver import cluster_of, keyspace_of
from monitor_client import metrics
from small_disks import CrampedNode

from cassandra.concurrent import execute_concurrent  # noqa: E402

ROW_BYTES = 4000
STRATEGIES = {
    'tiered': "{'class': 'SizeTieredCompactionStrategy'}",
    'leveled': "{'class': 'LeveledCompactionStrategy'}",
    'windows': "{'class': 'TimeWindowCompactionStrategy', 'compaction_window_unit': 'MINUTES', 'compaction_window_size': 1}",
    'unified': "{'class': 'UnifiedCompactionStrategy'}",
    'unified_leveled': "{'class': 'UnifiedCompactionStrategy', 'scaling_parameters': 'L10'}",
}


class Load:
    """A row is (table, k, c). Its value is made from a number, which is also its indexed column."""

    def __init__(self, node, seed):
        self.node, self.random, self.rows, self.statements, self.number = node, random.Random(seed), {}, {}, 0
        self.doubtful, self.tables, self.cluster = set(), [], None
        self.connect()
        keyspace_of(self.session, 'full_node')

    def connect(self):
        if self.cluster:
            self.cluster.shutdown()
        self.cluster = cluster_of(self.node, schema_metadata_enabled=False)
        self.session, self.statements = self.cluster.connect('full_node' if self.tables else None), {}

    def create(self, name, strategy='tiered'):
        self.session.execute(f'CREATE TABLE {name} (k int, c int, n int, v blob, PRIMARY KEY (k, c)) '
                             f'WITH compaction = {STRATEGIES[strategy]}')
        self.tables.append(name)

    def prepared(self, text):
        return self.statements.get(text) or self.statements.setdefault(text, self.session.prepare(text))

    def run(self, statements):
        return execute_concurrent(self.session, list(statements), concurrency=32, raise_on_first_error=False)

    def put(self, rows, ttl=0):
        """Returns the errors. Rows that expire are not in the model."""
        numbered = dict(zip(rows, range(self.number, self.number + len(rows))))
        self.number += len(rows)
        results = self.run((self.prepared(f'INSERT INTO {t} (k, c, n, v) VALUES (?, ?, ?, ?) USING TTL ?'),
                            (k, c, n, random.Random(n).randbytes(ROW_BYTES), ttl)) for (t, k, c), n in numbered.items())
        for (row, n), (succeeded, result) in zip(numbered.items(), results):
            if succeeded and not ttl:
                self.rows[row] = n
            elif not succeeded and 'no space left' not in str(result):
                self.doubtful.add(row)
        return [str(result) for succeeded, result in results if not succeeded]

    def delete(self, rows):
        """Every other one by a range."""
        results = self.run((self.prepared(f'DELETE FROM {t} WHERE k = ? AND ' + ('c = ?' if k % 2 else 'c >= ? AND c <= ?')),
                            (k, c) if k % 2 else (k, c, c)) for t, k, c in rows)
        assert all(succeeded for succeeded, _ in results), [result for _, result in results if isinstance(result, Exception)][0]
        for row in rows:
            del self.rows[row]

    def sample(self, n, tables=None):
        return self.random.sample([row for row in self.rows if not tables or row[0] in tables], n)

    def count(self, share):
        """The number of rows that take this share of the disk."""
        return int(shutil.disk_usage(self.node.disk).total * share / (ROW_BYTES + 70))

    def fill_up(self, table):
        """Writes new rows until one is refused, and returns the error. On a busy machine, writes can time out before
        the node has finished its search for garbage, which runs at a low priority."""
        timeouts = 0
        while True:
            errors = self.put([(table, self.number + i, -1) for i in range(100)])
            if refusals := [error for error in errors if 'cannot free space as fast' not in error]:
                return refusals[0]
            timeouts += bool(errors)
            assert timeouts < 10, errors[0]

    def await_space(self, table):
        end = time.monotonic() + 120
        while self.put([(table, self.number + i, -1) for i in range(100)]):
            assert time.monotonic() < end, self.node.log()[-3000:]
            time.sleep(0.2)

    def check(self):
        found = {}
        for table in self.tables:
            for k, c, n, v in self.session.execute(f'SELECT k, c, n, v FROM {table}'):
                assert v == random.Random(n).randbytes(ROW_BYTES)
                found[table, k, c] = n
        assert not {row for row, _ in found.items() ^ self.rows.items()} - self.doubtful

    def compacted_bytes(self):
        return metrics(self.node)['ilion_compaction_written_bytes_total']


@contextlib.contextmanager
def full_node(mib, seed=1, config=''):
    config += 'auto_snapshot: false\n' * ('auto_snapshot' not in config)
    with contextlib.ExitStack() as stack:
        node = CrampedNode(require_program(), config='materialized_views_enabled: true\n' + config)
        stack.callback(node.remove)
        node.mount(stack, mib)
        load = Load(node.start(), seed)
        stack.callback(lambda: load.cluster.shutdown())
        yield load
