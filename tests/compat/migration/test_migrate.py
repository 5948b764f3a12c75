"""ilion-migrate, with one Ilion node as the source and another as the target."""

import pytest

from migration_pairs import AUTH, REPLICATION, login, nodes, pair  # noqa: F401
import certificates


def test_cells_keep_their_times(pair):  # noqa: F811
    pair.source(
        'CREATE TYPE @.point (x int, y int)',
        'CREATE TABLE @."Odd" (k int, j text, c int, s text STATIC, a text, "B""b" int, m map<text, int>, u point,'
        ' f frozen<list<int>>, PRIMARY KEY ((k, j), c)) WITH CLUSTERING ORDER BY (c DESC)'
        ' AND default_time_to_live = 900000',
        '''INSERT INTO @."Odd" (k, j, c, a, m, u, f) VALUES (1, '', 1, '', {'x': 1}, {y: 2}, [1])'''
        ' USING TIMESTAMP -5 AND TTL 0',
        '''UPDATE @."Odd" USING TIMESTAMP 20 AND TTL 5000 SET "B""b" = blobAsInt(0x) WHERE k = 1 AND j = '' AND c = 1''',
        '''UPDATE @."Odd" USING TIMESTAMP 30 AND TTL 0 SET s = 'one' WHERE k IN (1, 2) AND j = '' ''',
        '''INSERT INTO @."Odd" (k, j, c) VALUES (1, '', 2)''',
        '''UPDATE @."Odd" USING TIMESTAMP 9 AND TTL 5000 SET u.x = 1 WHERE k = 1 AND j = '' AND c = 3''',
        'CREATE TABLE @.plain (k int PRIMARY KEY, v int) WITH COMPACT STORAGE',
        'CREATE TABLE @.dense (k int, c int, d int, v int, PRIMARY KEY (k, c, d)) WITH COMPACT STORAGE',
        'CREATE INDEX by_v ON @.plain (v)',
        'INSERT INTO @.plain (k, v) VALUES (1, 7)', 'INSERT INTO @.dense (k, c, v) VALUES (1, 2, 3)',
        'INSERT INTO @.dense (k, c, d, v) VALUES (1, 2, 4, 5)')
    output = pair.copy()
    assert 'the source does not reveal' not in output and '1 rows reveal no write time' in output
    query = ('SELECT k, c, s, writetime(s), a, writetime(a), ttl(a), writetime("B""b"), m, u.y, f, writetime(f),'
             ' writetime(m), writetime(u.y) FROM @."Odd"')
    assert pair.target(query) == pair.source(query) and len(pair.target(query)) == 4
    assert 4000 < pair.target('''SELECT ttl(u.x) FROM @."Odd" WHERE k = 1 AND j = '' AND c = 3''')[0][0] <= 5000
    assert 4000 < pair.target('''SELECT ttl("B""b") FROM @."Odd" WHERE k = 1 AND j = '' AND c = 1''')[0][0] <= 5000
    assert pair.target('SELECT * FROM @.dense') == [(1, 2, None, 3), (1, 2, 4, 5)]
    assert pair.target('DESCRIBE KEYSPACE @') == pair.source('DESCRIBE KEYSPACE @')
    assert 'No differences' in pair.run('verify')


def test_views_and_functions_follow(pair):  # noqa: F811
    pair.source('CREATE TABLE @.t (k int PRIMARY KEY, v int)', 'INSERT INTO @.t (k, v) VALUES (1, 2)',
                'CREATE MATERIALIZED VIEW @.by_v AS SELECT * FROM @.t WHERE k IS NOT NULL AND v IS NOT NULL'
                ' PRIMARY KEY (v, k)',
                "CREATE FUNCTION @.twice (n int) CALLED ON NULL INPUT RETURNS int LANGUAGE java AS 'return 2 * n;'")
    output = pair.run('check', status=1)
    assert 'accepts 4 of 4' in output and 'network_authorizer is CassandraNetworkAuthorizer' in output
    assert 'Problems: 1.' in output
    assert not [name for name, in pair.target('SELECT keyspace_name FROM system_schema.keyspaces')
                if name == pair.keyspace or 'check' in name]
    pair.copy()
    assert pair.target('SELECT @.twice(v) FROM @.t') == [(4,)]
    assert pair.target('DESCRIBE KEYSPACE @') == pair.source('DESCRIBE KEYSPACE @')


def test_vectors_and_masks_follow(pair):  # noqa: F811
    pair.source('CREATE TABLE @.t (k vector<text, 1> PRIMARY KEY, e vector<float, 2>, s text MASKED WITH mask_inner(1, null))',
                "CREATE INDEX ON @.t (e) USING 'sai' WITH OPTIONS = {'similarity_function': 'euclidean'}",
                "INSERT INTO @.t (k, e, s) VALUES (['a'], [1, 0], 'secret')", "INSERT INTO @.t (k, e) VALUES (['b'], [9, 9])",
                "CREATE ROLE copier WITH LOGIN = true AND PASSWORD = 'cassandra'", 'GRANT SELECT ON KEYSPACE @ TO copier')
    assert 'grant UNMASK on it to copier' in pair.copy(user='copier', status=1)
    assert pair.target('SELECT s FROM @.t') == []
    pair.source('GRANT UNMASK ON KEYSPACE @ TO copier')
    pair.copy(user='copier')
    pair.source('DROP ROLE copier')
    assert pair.target('SELECT toJson(k), s FROM @.t ORDER BY e ANN OF [2, 2] LIMIT 1') == [('["a"]', 'secret')]
    assert pair.target('DESCRIBE KEYSPACE @') == pair.source('DESCRIBE KEYSPACE @')
    assert 'No differences' in pair.run('verify')


def test_repeating_adds_nothing(pair):  # noqa: F811
    pair.source('CREATE TABLE @.n (k int, c int, s counter STATIC, a counter, b counter, PRIMARY KEY (k, c))',
                'UPDATE @.n SET s = s + 5, a = a - 3 WHERE k = 1 AND c IN (1, 2, 3)',
                'UPDATE @.n SET b = b + 0 WHERE k = 2 AND c = 1',
                'CREATE TABLE @.l (k int PRIMARY KEY, v int, l list<int>)',
                'INSERT INTO @.l (k, v, l) VALUES (1, 1, [3, 1, 3]) USING TIMESTAMP 10')
    for _ in range(2):
        pair.copy()
        assert pair.target('SELECT * FROM @.n') == pair.source('SELECT * FROM @.n')
        assert pair.target('SELECT l FROM @.l') == [([3, 1, 3],)]
    for both in pair.source, pair.target:
        both('INSERT INTO @.l (k, v) VALUES (2, 1) USING TIMESTAMP 10')
    pair.source('UPDATE @.l SET l = [1] WHERE k = 2', 'UPDATE @.n SET a = a + 10 WHERE k = 3 AND c = 1')
    for both in pair.source, pair.target:
        both('UPDATE @.l SET l = l + [2] WHERE k = 2', 'UPDATE @.n SET a = a + 1 WHERE k = 3 AND c = 1')
    pair.copy()
    assert pair.target('SELECT l FROM @.l WHERE k = 2') == [([1, 2],)]
    assert pair.target('SELECT a FROM @.n WHERE k = 3') == [(11,)]
    pair.run('verify')


def test_newer_writes_on_the_target_win(pair):  # noqa: F811
    pair.source('CREATE TABLE @.t (k int PRIMARY KEY, v int)', 'INSERT INTO @.t (k) VALUES (1)',
                'INSERT INTO @.t (k, v) VALUES (2, 1)', 'INSERT INTO @.t (k, v) VALUES (3, 1)')
    pair.run('copy', '--no-roles', '--no-rows')
    pair.target('DELETE FROM @.t WHERE k IN (1, 2)', 'UPDATE @.t SET v = 2 WHERE k = 3')
    pair.copy()
    assert pair.target('SELECT * FROM @.t') == [(3, 2)]


def test_verify_names_the_keys(pair):  # noqa: F811
    pair.source('CREATE TABLE @.t (k text, c int, v int, PRIMARY KEY (k, c))', 'BEGIN UNLOGGED BATCH ' + ''.join(
        f"INSERT INTO @.t (k, c, v) VALUES ('k{n % 20}', {n}, 0) USING TIMESTAMP 10;" for n in range(200))
        + 'APPLY BATCH')
    assert 'copied 200 rows' in pair.copy()
    pair.target("DELETE FROM @.t WHERE k = 'k1' AND c = 21", "INSERT INTO @.t (k, c) VALUES ('\x1b', 1)",
                "UPDATE @.t SET v = 1 WHERE k = 'k2' AND c = 2", "UPDATE @.t SET v = 0 WHERE k = 'k3' AND c = 3",
                "UPDATE @.t USING TIMESTAMP 11 SET v = 0 WHERE k = 'k4' AND c = 4")
    pair.source("UPDATE @.t USING TIMESTAMP 11 AND TTL 9000 SET v = 0 WHERE k = 'k4' AND c = 4")
    assert {line.partition(' WHERE ')[2] for line in pair.run('verify', status=1).splitlines()} == {
        '', "k = 'k1' AND c = 21: missing on the target", r"k = '\x1b' AND c = 1: only on the target",
        "k = 'k2' AND c = 2: the value of v differs", "k = 'k3' AND c = 3: the write time of v differs",
        "k = 'k4' AND c = 4: the TTL of v differs"}
    assert '201 rows, 3 differ' in pair.run('verify', '--values-only', status=1)
    assert pair.run('verify', '--max-differences', '1', status=1).count(' WHERE ') == 1


def test_resumes_after_a_failure(pair, tmp_path):  # noqa: F811
    pair.source('CREATE TABLE @.a (k int PRIMARY KEY)', 'CREATE TABLE @.b (k int PRIMARY KEY, v int)',
                *(f'INSERT INTO @.b (k) VALUES ({k})' for k in range(20)))
    pair.target(f'CREATE KEYSPACE @ {REPLICATION}', 'CREATE TABLE @.b (k int PRIMARY KEY, v text)')
    assert 'column v is missing on the target, or has another type' in pair.copy(status=1)
    pair.target('DROP TABLE @.b', 'CREATE TABLE @.b (k int PRIMARY KEY, v int)')
    (table_id,), = pair.target("SELECT id FROM system_schema.tables WHERE keyspace_name = '@' AND table_name = 'b'")
    state = tmp_path / 'ilion-migrate.state'
    state.write_text(state.read_text() + f'{table_id} 32768\n{table_id} 65536')  # the last line is torn
    output = pair.copy()
    assert '.a: copied by an earlier run' in output and '.b: resuming at 50%' in output and not state.exists()
    assert pair.target('SELECT k FROM @.b') == pair.source('SELECT k FROM @.b WHERE token(k) > 0')


def test_roles(pair):  # noqa: F811
    pair.source('CREATE TABLE @.t (k int PRIMARY KEY)',
                "CREATE FUNCTION @.f (a int, b list<text>) CALLED ON NULL INPUT RETURNS int LANGUAGE java"
                " AS 'return a;'",
                "CREATE ROLE 'o''hara/x' WITH LOGIN = true AND PASSWORD = 'secret'", 'CREATE ROLE readers',
                "GRANT readers TO 'o''hara/x'", "GRANT ALTER ON ROLE 'o''hara/x' TO readers",
                'GRANT SELECT ON @.t TO readers', 'GRANT MODIFY ON ALL TABLES IN KEYSPACE @ TO readers',
                'GRANT EXECUTE ON FUNCTION @.f(int, list<text>) TO readers', 'GRANT CREATE ON ALL KEYSPACES TO readers')
    for _ in range(2):
        pair.run('copy')
    query = "LIST ALL PERMISSIONS OF 'o''hara/x'"
    assert pair.target(query) == pair.source(query) and len(pair.target(query)) == 5
    with login(pair.new, "o'hara/x", 'secret') as session:
        session.execute(f'SELECT * FROM {pair.keyspace}.t')


def test_mistakes_are_refused(pair, tmp_path):  # noqa: F811
    assert 'same node' in pair.run('verify', status=1, sides=(pair.old, pair.old))
    assert "no user keyspace or table 'nothing'" in pair.run('verify', status=1, names=['nothing'])
    assert '--target is required' in pair.run('copy', status=2, sides=[pair.old])
    assert 'does not apply to verify' in pair.run('verify', '--no-rows', status=2)
    assert 'must be a number' in pair.run('copy', '--rate', '0', status=2)
    assert 'not a progress file' in pair.run('copy', '--no-roles', '--state', 'password', status=1)
    (tmp_path / 'password').write_text('wrong\n')
    assert 'cannot connect to the source' in pair.run('check', status=1)


@pytest.mark.parametrize('partitioner', ['RandomPartitioner', 'ByteOrderedPartitioner'])
def test_ranges_cover_the_ring(pair, make_node, partitioner):  # noqa: F811
    sides = [make_node(config=AUTH, partitioner=partitioner) for _ in range(2)]
    with login(sides[0]) as session:
        session.execute(f'CREATE KEYSPACE ks {REPLICATION}')
        session.execute('CREATE TABLE ks.t (k blob PRIMARY KEY)')
        session.execute('BEGIN UNLOGGED BATCH ' + ''.join(
            f'INSERT INTO ks.t (k) VALUES (0x{k:04x});' for k in range(0, 65536, 1024)) + 'APPLY BATCH')
    assert 'copied 64 rows' in pair.copy(sides=sides, names=['ks'])
    assert 'compared 64 rows, 0 differ' in pair.run('verify', sides=sides, names=['ks'])
    assert 'same partitioner' in pair.run('verify', sides=(sides[0], pair.new), names=['ks'], status=1)


def test_over_tls(pair, make_node, tmp_path):  # noqa: F811
    for name in 'node', 'client':
        certificates.make_certificate(tmp_path, name)
    node = make_node(config=AUTH + certificates.for_clients(tmp_path, 'node.store', require_client_auth='true',
                                                            truststore=tmp_path / 'client.pem'))
    client = '--target-cert', 'client.pem', '--target-key', 'client.key'
    pair.source('CREATE TABLE @.t (k int PRIMARY KEY)', 'INSERT INTO @.t (k) VALUES (1)')
    assert 'cannot connect to the target' in pair.run('copy', '--target-ca', 'client.pem', *client, status=1,
                                                      sides=(pair.old, node))
    assert 'copied 1 rows' in pair.run('copy', '--no-roles', '--target-ca', 'node.pem', *client, sides=(pair.old, node))
