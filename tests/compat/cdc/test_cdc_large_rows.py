"""Images of large rows on nodes with the request limits of 256 MiB of memory."""
import itertools

import pytest
from cassandra import ConsistencyLevel as CL, InvalidRequest
from cassandra.query import SimpleStatement

from cdc_tool import DELETE, INSERT, POST, PRE, UPDATE
from rings import SOON_SURE, Ring

pytestmark = pytest.mark.rings
CONFIG = SOON_SURE + 'request_memory_budget: 64MiB\n' + ''.join(f'{kind}_request_timeout: 30s\n' for kind in ('read', 'write'))
ROW, STEP = 'WHERE k = 1 AND c = 1', 50000


@pytest.fixture(scope='module')
def ring():
    r = Ring(2, CONFIG)
    try:
        r.start()
        yield r
    finally:
        r.remove()


class Table:
    """On one node or on both. Every node that has its row is asked."""

    def __init__(self, ring, session, factor):
        self.ring, self.session, self.name, self.seen = ring, session, f'rf{factor}.t', 0
        self.run(f"CREATE KEYSPACE IF NOT EXISTS rf{factor} WITH replication = "
                 f"{{'class': 'SimpleStrategy', 'replication_factor': {factor}}}")
        self.run('CREATE TABLE @ (k int, c int, v int, b blob, m map<int, int>, PRIMARY KEY (k, c))')
        self.run(f'UPDATE @ SET v = 0 {ROW}')
        self.run("ALTER TABLE @ WITH compaction = {'class': 'SizeTieredCompactionStrategy', 'enabled': false}")

    def run(self, text, *values):
        text = text.replace('@', self.name)
        statement = self.session.prepare(text).bind(values) if values else SimpleStatement(text)
        statement.consistency_level = CL.ALL
        return self.session.execute(statement)

    def grow(self, n, flushes=False):
        for first in range(0, n, STEP):
            self.run(f'UPDATE @ SET m = m + ? {ROW}', dict.fromkeys(range(first, first + STEP), 0))
            for node in self.ring.nodes if flushes else []:
                self.ring.nodetool(node, 'flush')

    def capture(self, options):
        self.run(f"ALTER TABLE @ WITH cdc = {{'enabled': true, {options}}}")

    def logged(self, text, *values):
        """The operation, v, and the number of elements of m, of each new row of the log. A write that takes
        more than two seconds is logged again, so equal rows with a later time are left out."""
        self.run(text, *values)
        rows = self.run('SELECT "cdc$time", "cdc$operation", v, collection_count(m) FROM @_scylla_cdc_log').all()
        new, self.seen = rows[self.seen:], len(rows)
        changes = [[(operation, v, n or 0) for _, operation, v, n in change]
                   for _, change in itertools.groupby(new, lambda row: row[0])]
        return [row for change, _ in itertools.groupby(changes) for row in change]


@pytest.fixture
def table(ring, request):
    """A table with the given replication factor, through a replica of its row."""
    with ring.cluster(ring.nodes[0]) as cluster:
        t = Table(ring, cluster.connect(), request.param)
        replica = ring.nodetool(ring.nodes[0], 'getendpoints', *t.name.split('.'), '1').split()[0]
    with ring.cluster(next(node for node in ring.nodes if node.host == replica)) as cluster:
        t.session = cluster.connect()
        yield t
        t.run('DROP TABLE @')


@pytest.mark.parametrize('table', [1, 2], indirect=True)
def test_a_map_of_200000_elements_has_its_images(table):
    n = 200000
    table.grow(n, flushes=True)
    table.capture("'preimage': true")
    assert table.logged(f'UPDATE @ SET v = 1 {ROW}') == [(PRE, 0, 0), (UPDATE, 1, 0)]
    assert table.logged(f'UPDATE @ SET v = 2 {ROW} IF v = 1') == [(PRE, 1, 0), (UPDATE, 2, 0)]
    table.capture("'preimage': true, 'postimage': true")
    assert table.logged(f'UPDATE @ SET m[-1] = 0 {ROW}') == [(PRE, None, n), (UPDATE, None, 1), (POST, 2, n + 1)]
    assert table.logged(f'DELETE FROM @ {ROW}') == [(PRE, 2, n + 1), (DELETE, None, 0)]


@pytest.mark.parametrize('table', [1], indirect=True)
def test_a_row_that_is_too_large_to_read_stays_writable(table):
    table.grow(900000)
    table.capture("'preimage': true")
    assert table.logged(f'UPDATE @ SET v = 1 {ROW}') == [(PRE, 0, 0), (UPDATE, 1, 0)]
    assert table.logged(f'DELETE FROM @ {ROW}') == [(PRE, None, 0), (DELETE, None, 0)]
    assert any(node.log_lines('Omitting the CDC images', 'max_request_memory') for node in table.ring.nodes)


@pytest.mark.parametrize('table', [1, 2], indirect=True)
def test_a_row_with_too_many_tombstones_stays_writable(table):
    table.run(f'UPDATE @ SET m = m - ? {ROW}', set(range(100001)))
    table.capture("'preimage': true")
    assert table.logged(f'DELETE FROM @ {ROW}') == [(PRE, None, 0), (DELETE, None, 0)]


@pytest.mark.parametrize('table', [2], indirect=True)
def test_only_the_images_of_one_stored_row_are_omitted(table):
    blob = bytes(5 << 20)  # two of them exceed max_mutation_size
    table.run(f'UPDATE @ SET b = ? {ROW}', blob)
    table.capture("'preimage': 'full', 'postimage': true")
    for refused, *values in (['INSERT INTO @ (k, c, b) VALUES (2, 1, ?)', blob],
                             ['UPDATE @ SET v = 1 WHERE k = 1 AND c IN (1, 2)']):
        with pytest.raises(InvalidRequest, match='too large'):
            table.run(refused, *values)
    assert table.logged('INSERT INTO @ (k, c, v) VALUES (1, 1, 1)') == [(PRE, None, 0), (INSERT, 1, 0)]
