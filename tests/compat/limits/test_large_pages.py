"""A page that ends early because of its size loses nothing."""
from cassandra.query import SimpleStatement

from driver import connected, keyspace_of

PARTITIONS, GROUPS, ROWS = 12, 3, 3


def test_group_by_keeps_the_open_group(make_node):
    """A page ends after 4 MiB of the selected values, which the first groups exceed."""
    with connected(make_node(config='max_request_memory: 32MiB\n')) as session:
        keyspace_of(session, 'pages')
        session.execute('CREATE TABLE t (k int, c int, d int, v blob, PRIMARY KEY (k, c, d))')
        insert = session.prepare('INSERT INTO t (k, c, d, v) VALUES (?, ?, ?, ?)')
        groups = [(k, c) for k in range(PARTITIONS) for c in range(GROUPS)]
        for k, c in groups:
            for d in range(ROWS):
                session.execute(insert, (k, c, d, bytes(250_000)))
        for where in '', f'WHERE k IN {tuple(range(PARTITIONS))}':
            text = f'SELECT k, c, count(*), v FROM t {where} GROUP BY k, c'
            result = session.execute(SimpleStatement(text, fetch_size=1000))
            assert result.has_more_pages
            assert sorted(row[:3] for row in result) == [(k, c, ROWS) for k, c in groups]


def test_index_read_keeps_the_static_value(make_node):
    """The second page starts with a read that ends after 4 MiB of rows that no longer match."""
    with connected(make_node()) as session:
        keyspace_of(session, 'pages')
        session.execute('CREATE TABLE t (k int, c int, s int STATIC, n int, v blob, PRIMARY KEY (k, c))')
        session.execute('CREATE INDEX ON t (n)')
        insert = session.prepare('INSERT INTO t (k, c, s, n, v) VALUES (0, ?, 7, 1, ?)')
        for c in range(42):
            session.execute(insert, (c, bytes(250_000)))
        session.execute(f'UPDATE t SET n = 2 WHERE k = 0 AND c IN {tuple(range(1, 41))}')
        rows = session.execute(SimpleStatement('SELECT c, s FROM t WHERE n = 1', fetch_size=1))
        assert [tuple(row) for row in rows] == [(0, 7), (41, 7)]
