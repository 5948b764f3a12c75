"""The tables of system_views about indexes, SSTables, the log, roles, peers and repairs."""
import pytest

import driver
from cassandra import ConsistencyLevel, Unauthorized
from cassandra.auth import PlainTextAuthProvider
from cassandra.query import SimpleStatement
from conftest import Node, require_program
from rings import Ring, nodetool
from waiting import eventually

SECRET = 'not-to-be-shown'
CONFIG = 'authenticator: PasswordAuthenticator\nauthorizer: CassandraAuthorizer\nadmin_login: never\n'
PROPERTIES = [f'-Dcassandra.settings.initial_superuser_password={SECRET}', f'-Dunknown.key={SECRET}',
              '-Dcassandra.ring_delay_ms=1234']


@pytest.fixture(scope='module')
def node():
    n = Node(require_program(), config=CONFIG, properties=PROPERTIES)
    try:
        yield n.start()
        assert n.stop() == 0, n.log()
    finally:
        n.remove()


def logged_in(node, role, password):
    return driver.connected(node, auth_provider=PlainTextAuthProvider(role, password), schema_metadata_enabled=False)


@pytest.fixture(scope='module')
def session(node):
    with logged_in(node, 'cassandra', SECRET) as s:
        driver.keyspace_of(s, 'ks')
        yield s


def rows(session, view):
    return list(session.execute(f'SELECT * FROM system_views.{view}'))


def test_sai(node, session):
    session.execute('CREATE TABLE s (k int PRIMARY KEY, t text, n int, old int)')
    session.execute("CREATE INDEX by_t ON s (t) USING 'sai' WITH OPTIONS = {'case_sensitive': 'false'}")
    session.execute("CREATE INDEX by_n ON s (n) USING 'sai'")
    session.execute('CREATE INDEX by_old ON s (old)')
    eventually(lambda: all(r.is_queryable for r in rows(session, 'sai_column_indexes')))
    assert [(r.index_name, r.table_name, r.column_name, r.analyzer, r.is_string, r.is_building)
            for r in rows(session, 'sai_column_indexes') if r.table_name == 's'] == [
        ('by_n', 's', 'n', 'NoOpAnalyzer', False, False), ('by_t', 's', 't', 'NonTokenizingAnalyzer', True, False)]
    for k in range(3):
        session.execute(f"INSERT INTO s (k, n) VALUES ({k}, {k})")
    nodetool(node, 'flush', 'ks')
    for view in 'sai_sstable_indexes', 'sai_sstable_index_segments':
        assert sum(r.cell_count for r in rows(session, f"{view} WHERE keyspace_name = 'ks' AND index_name = 'by_n'")) == 3


def test_sai_of_vectors(node, session):
    session.execute('CREATE TABLE e (k int PRIMARY KEY, v vector<float, 2>)')
    session.execute("CREATE INDEX by_v ON e (v) USING 'sai'")
    session.execute('BEGIN BATCH ' + ' '.join(f'INSERT INTO e (k, v) VALUES ({k}, [1, {k}])' for k in range(100)) + ' APPLY BATCH')
    nodetool(node, 'flush', 'ks')
    where = "WHERE keyspace_name = 'ks' AND index_name = 'by_v'"
    eventually(lambda: sum(r.cell_count for r in rows(session, f'sai_sstable_indexes {where}')) == 100)
    segments = rows(session, f'sai_sstable_index_segments {where}')
    tokens = [row[0] for row in session.execute('SELECT token(k) FROM e')]
    assert (min(int(s.start_token) for s in segments), max(int(s.end_token) for s in segments)) == (tokens[0], tokens[-1])
    assert rows(session, f'sai_column_indexes {where}')[0].is_queryable


def test_sstables(node, session):
    session.execute('CREATE TABLE t (k int PRIMARY KEY)')
    where = "WHERE keyspace_name = 'ks' AND table_name = 't'"
    assert rows(session, f'max_sstable_size {where}')[0].mebibytes == 0
    for k in 1, 8:
        session.execute(f'INSERT INTO t (k) VALUES ({k}) USING TIMESTAMP {k}000000')
    nodetool(node, 'snapshot', '-t', 'tag', 'ks')
    assert rows(session, f'max_sstable_size {where}')[0].mebibytes == 1
    assert rows(session, f'max_sstable_duration {where}')[0].max_sstable_duration == 7000
    snapshot, = rows(session, "snapshots WHERE name = 'tag' AND keyspace_name = 'ks' AND table_name = 't'")
    assert snapshot.size_on_disk > snapshot.true_size and snapshot.created_at and not snapshot.expires_at


def test_logs_and_properties_have_no_secrets(session):
    properties = dict(rows(session, 'system_properties'))
    assert properties['cassandra.ring_delay_ms'] == '1234ms' and properties['cassandra.config'].endswith('cassandra.yaml')
    session.execute('CREATE TABLE b (k int PRIMARY KEY)')
    session.execute('BEGIN UNLOGGED BATCH ' + ' '.join(f'INSERT INTO b (k) VALUES ({k})' for k in range(11)) + ' APPLY BATCH')
    log = rows(session, 'system_logs')
    assert [r.level for r in log if r.message.startswith('Unlogged batch covering 11')] == ['WARN']
    assert SECRET not in repr((properties, log))


def test_cached_roles_and_permissions(node, session):
    session.execute("CREATE ROLE app WITH LOGIN = true AND PASSWORD = 'app'")
    session.execute('GRANT SELECT ON KEYSPACE ks TO app')
    assert ('app',) not in rows(session, 'credentials_cache_keys')
    with logged_in(node, 'app', 'app') as app:
        for view in 'system_logs', 'system_properties', 'snapshots', 'roles_cache_keys':
            with pytest.raises(Unauthorized):
                rows(app, view)
        assert ('app',) in rows(session, 'credentials_cache_keys') and ('app',) in rows(session, 'roles_cache_keys')
        assert ('app', 'data/ks') in rows(session, 'permissions_cache_keys')
    nodetool(node, 'invalidatenetworkpermissionscache')
    assert ('app',) not in rows(session, 'credentials_cache_keys')


def test_every_view_answers(session):
    names = session.execute("SELECT table_name FROM system_virtual_schema.tables WHERE keyspace_name = 'system_views'")
    assert 'ks' in {r.keyspace_name for r in rows(session, 'clients')}
    assert len([rows(session, name) for name, in list(names)]) == 48


def test_peers_and_repairs():
    ring = Ring(2)
    first, second = ring.nodes
    try:
        ring.start()
        with ring.cluster(first, schema_metadata_enabled=False) as cluster:
            session = cluster.connect()
            session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
            for table in 'a', 'b':
                session.execute(f'CREATE TABLE ks.{table} (k int PRIMARY KEY, v text)')
            before, = rows(session, 'internode_outbound')
            session.execute(SimpleStatement('INSERT INTO ks.a (k, v) VALUES (1, %s)', consistency_level=ConsistencyLevel.ALL),
                            ['x' * 50000])
            after, = rows(session, 'internode_outbound')
            assert after.address == second.host and after.sent_count > before.sent_count
            assert after.sent_bytes > before.sent_bytes + 50000 and after.successful_connection_attempts > 0
            eventually(lambda: rows(session, 'internode_inbound')[0].processed_count > 0)

            ring.nodetool(first, 'repair', 'ks')
            command, = rows(session, 'repairs')
            sessions, jobs = rows(session, 'repair_sessions'), rows(session, 'repair_jobs')
            assert {(r.repair_id, r.status, r.completed, len(r.participants)) for r in sessions + jobs} == {
                (command.id, 'success', True, 2)}
            assert sorted((j.session_id, j.table_name) for j in jobs) == sorted((s.id, t) for s in sessions for t in 'ab')
            participation, = rows(session, 'repair_participates')
            assert ({j.id for j in jobs} == {i for s in sessions for i in s.jobs} == set(participation.validations) ==
                    {v.id for v in rows(session, 'repair_validations')})
    finally:
        ring.remove()
