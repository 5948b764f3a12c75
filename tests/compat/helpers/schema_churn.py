"""Creates, uses and drops every kind of schema object and role, as the test suite of an application does."""
import contextlib
import re
import struct

import admin_client
import clients
import role_client
import wire
from role_client import RoleClient
from waiting import eventually

WORKERS = 16
ADMIN = ('cassandra', 'cassandra')
# Snapshots of dropped tables are kept on purpose. The caches are small, so that a warm-up fills them.
CONFIG = role_client.CONFIG + f"""\
worker_threads: {WORKERS}
auto_snapshot: false
user_defined_functions_enabled: true
prepared_statements_cache_size: 256KiB
credentials_cache_max_entries: 16
"""
REPLICATION = "{'class': 'SimpleStrategy', 'replication_factor': 1}"
INDEXES = [
    'CREATE INDEX i{n} ON {table} (v)',
    "CREATE INDEX i{n} ON {table} (v) USING 'sai'",
    "CREATE CUSTOM INDEX i{n} ON {table} (v) USING 'org.apache.cassandra.index.sasi.SASIIndex'",
    "CREATE INDEX i{n} ON {table} (e) USING 'sai'",
]
RARELY = 25  # one cycle in so many also flushes, truncates and has a view, a type and an aggregate


class Churn(contextlib.ExitStack):
    """A connection to each worker of a node that was started with CONFIG."""

    def __init__(self, node):
        super().__init__()
        self.node, self.cycles = node, 0
        self.admin = self.enter_context(eventually(self.try_login))
        self.admin.execute(f"CREATE ROLE app WITH LOGIN = true AND SUPERUSER = true AND "
                           f"HASHED PASSWORD = '{role_client.CHEAP_HASH}'")
        self.workers = [self.enter_context(RoleClient(node, 'app')) for _ in range(WORKERS)]
        self.admin.execute(f'CREATE KEYSPACE kept WITH replication = {REPLICATION}')

    def try_login(self):
        with contextlib.suppress(role_client.Refused):
            return RoleClient(self.node, *ADMIN)

    def ask(self, request):
        answer = admin_client.ask(self.node, request, ('app', role_client.PASSWORD))
        assert answer.status == 200, answer
        return answer[2]

    def on_all_workers(self, opcode, body):
        for c in self.workers:
            c.send(wire.frame(opcode, body))
        for c in self.workers:
            answer = c.answer()
            assert answer[0] == wire.RESULT, answer

    def use_table(self, table):
        for text in (f'INSERT INTO {table} (k, v, e) VALUES (1, 2, [1, 2])', f'SELECT * FROM {table} WHERE k = 1'):
            self.on_all_workers(wire.EXECUTE, self.admin.prepare(text) + struct.pack('>HB', 1, 0))

    def create_table(self, table):
        self.admin.execute(f'CREATE TABLE {table} (k int PRIMARY KEY, v int, e vector<float, 2>)')

    def cycle_table(self):
        """A table that every worker writes and reads."""
        self.cycles += 1
        table = f'kept.t{self.cycles}'
        self.create_table(table)
        self.use_table(table)
        self.admin.execute(f'DROP TABLE {table}')

    def cycle_everything(self):
        """A keyspace, a table, an index, a function and a role. The table and the function are in turn in the new
        keyspace, and in one that stays."""
        self.cycles += 1
        n, run = self.cycles, self.admin.execute
        keyspace = f'k{n}' if n % 3 else 'kept'
        table, function = f'{keyspace}.t{n}', f'{keyspace}.f{n}'
        run(f'CREATE KEYSPACE k{n} WITH replication = {REPLICATION}')
        self.create_table(table)
        run(INDEXES[n % len(INDEXES)].format(n=n, table=table))
        run(f'CREATE FUNCTION {function} (a int, b int) CALLED ON NULL INPUT RETURNS int LANGUAGE java '
            f"AS 'return a + b + {n};'")
        self.admin.create_login(f'r{n}')
        run(f'GRANT SELECT ON {table} TO r{n}')
        run(f'GRANT EXECUTE ON FUNCTION {function}(int, int) TO r{n}')
        self.use_table(table)
        with RoleClient(self.node, f'r{n}') as user:
            user.execute_prepared(f'SELECT {function}(k, v) FROM {table}')
        if n % RARELY == 0:
            self.use_rare_features(keyspace, n)
        run(f'DROP ROLE r{n}')
        if keyspace == 'kept':
            for dropped in (f'INDEX kept.i{n}', f'TABLE {table}', f'FUNCTION {function}'):
                run(f'DROP {dropped}')
        run(f'DROP KEYSPACE k{n}')

    def use_rare_features(self, keyspace, n):
        run, table = self.admin.execute, f'{keyspace}.t{n}'
        run(f'CREATE TYPE {keyspace}.u{n} (a int)')
        run(f'CREATE AGGREGATE {keyspace}.a{n} (int) SFUNC f{n} STYPE int INITCOND 0')
        run(f'CREATE MATERIALIZED VIEW {keyspace}.m{n} AS SELECT k, v FROM {table} '
            'WHERE k IS NOT NULL AND v IS NOT NULL PRIMARY KEY (v, k)')
        run(f'TRUNCATE {table}')
        run(f'INSERT INTO {table} (k, v, e) VALUES (2, 3, [3, 4]) IF NOT EXISTS')
        self.ask(f'POST /api/v1/flush?keyspace={keyspace}')
        run(f'SELECT {keyspace}.a{n}(v) FROM {table}')
        for dropped in ('MATERIALIZED VIEW {}.m{}', 'AGGREGATE {}.a{}', 'TYPE {}.u{}'):
            run('DROP ' + dropped.format(keyspace, n))

    def flush(self):
        """Moves the tombstones of the system tables out of the memtables."""
        self.ask('POST /api/v1/flush')

    def resident_kib(self):
        return clients.rss_kib(self.node.process.pid)[0]

    def await_resident_kib(self, most):
        """The allocator returns memory to the system a moment after it is freed."""
        try:
            eventually(lambda: self.resident_kib() <= most)
        except AssertionError:
            raise AssertionError(f'{self.resident_kib()} KiB are resident, more than {most}') from None

    def tombstones_read(self, keyspace):
        """By all local reads of a keyspace since the start."""
        pattern = rf'^ilion_table_tombstones_per_read_sum{{keyspace="{keyspace}",\S+ (\S+)'
        return sum(map(float, re.findall(pattern, self.ask('GET /metrics'), re.M)))

    def count_tombstones(self, keyspace, cycle, times):
        """The tombstones of a keyspace that so many cycles read. They measure the work that grows with each drop."""
        before = self.tombstones_read(keyspace)
        for _ in range(times):
            cycle()
        return self.tombstones_read(keyspace) - before
