"""COMMENT ON and SECURITY LABEL ON. The messages and rows are those of Cassandra 6.0."""
import pathlib
import re

import pytest

import cql_session
import driver
import thrift_client
from annotations_schema import ANNOTATIONS, SCHEMA, annotate, described
from backup_clusters import started
from random_schemas import await_agreement
from cqlsh_sessions import WIRES, home, terminal  # noqa: F401

from cassandra import InvalidRequest, Unauthorized
from cassandra.protocol import SyntaxException


def listed(session, view='schema_comments'):
    rows = session.execute(f"SELECT * FROM system_views.{view} WHERE keyspace_name = 'notes' ALLOW FILTERING")
    return sorted((row[0], *row[2:]) for row in rows)


@pytest.fixture
def session(node):
    with cql_session.connect(node) as cluster:
        cluster.schema_metadata_enabled = False
        s = cluster.connect()
        annotate(s)
        yield s


@pytest.fixture
def wire():
    return WIRES[0]


def test_they_are_shown_and_removed(session):
    assert described(session) == ANNOTATIONS
    assert listed(session) == [
        ('COLUMN', 't', 'V;', '', '', 'value'), ('COLUMN', 't', 'c', '', '', 'key'), ('FIELD', '', '', 'U', 'B b', 'field'),
        ('KEYSPACE', '', '', '', '', "it's; é"), ('TABLE', 't', '', '', '', 'table'), ('UDT', '', '', 'U', '', 'type')]
    assert listed(session, 'schema_security_labels') == [
        ('COLUMN', 't', 'v', '', '', 'personal'), ('FIELD', '', '', 'U', 'a', 'secret'),
        ('KEYSPACE', '', '', '', '', 'open'), ('TABLE', 't', '', '', '', 'internal')]
    for i, statement in enumerate(ANNOTATIONS):
        session.execute(statement.partition(' IS ')[0] + ' IS NULL')
        assert described(session) == ANNOTATIONS[i + 1:]
    assert listed(session) == []


def test_the_comment_of_a_table_is_its_option(session):
    assert session.execute("SELECT comment FROM system_schema.tables WHERE keyspace_name = 'notes'").one() == ('table',)
    long = 'x' * 200
    session.execute(f"ALTER TABLE t WITH comment = '{long}'")
    assert ('TABLE', 't', '', '', '', long) in listed(session)
    assert not any(line.startswith('COMMENT ON TABLE') for line in described(session))
    session.execute(f"COMMENT ON TABLE t IS '{long}'")  # as Cassandra 6.0 describes that table


@pytest.mark.parametrize('statement, error, message', [
    ("COMMENT ON KEYSPACE missing IS 'x'", InvalidRequest, "Keyspace 'missing' doesn't exist"),
    ("COMMENT ON TABLE missing IS 'x'", InvalidRequest, "Table 'notes.missing' doesn't exist"),
    ("COMMENT ON COLUMN t.missing IS 'x'", InvalidRequest, "Column 'missing' doesn't exist in table 'notes.t'"),
    ("COMMENT ON TYPE u IS 'x'", InvalidRequest, "Type 'notes.u' doesn't exist"),
    ("""COMMENT ON FIELD "U".b IS 'x'""", InvalidRequest, "Field 'b' doesn't exist in type 'notes.U'"),
    ("COMMENT ON TABLE t IS ''", InvalidRequest, 'Cannot set comment to empty string'),
    (f"COMMENT ON TABLE t IS '{'😀' * 65}'", InvalidRequest, 'comment length (130) exceeds maximum allowed length (128)'),
    (f"SECURITY LABEL ON TABLE t IS '{'x' * 49}'", InvalidRequest, 'label length (49) exceeds maximum allowed length (48)'),
    ("COMMENT ON TABLE t IS 'a\0b'", InvalidRequest, 'NUL characters'),
    ("COMMENT ON KEYSPACE system IS 'x'", Unauthorized, 'not user-modifiable'),
    ("COMMENT ON COLUMN system_views.clients.port IS 'x'", Unauthorized, 'not user-modifiable'),
    ("COMMENT ON COLUMN c IS 'x'", SyntaxException, "at input 'IS'"),
    ('COMMENT ON TABLE t IS ?', SyntaxException, "at input '?'"),
], ids=lambda value: value[:30] if isinstance(value, str) else '')
def test_refusals(session, statement, error, message):
    with pytest.raises(error, match=re.escape(message)):
        session.execute(statement)
    assert described(session) == ANNOTATIONS


def test_the_provider_of_a_label_gets_a_warning(session):
    done = session.execute("SECURITY LABEL FOR checker ON TABLE t IS 'new'")
    assert "Provider 'checker' will not be loaded" in done.response_future.warnings[0]
    assert "SECURITY LABEL ON TABLE notes.t IS 'new';" in described(session)


def test_they_follow_renames_and_go_with_drops(session):
    for statement in ('ALTER KEYSPACE notes WITH durable_writes = false', 'ALTER TYPE "U" ADD z int',
                      'ALTER TYPE "U" RENAME a TO y', 'ALTER TABLE t RENAME c TO d', 'ALTER TABLE t DROP v',
                      'ALTER TABLE t ADD v int', "ALTER TABLE t WITH extensions = {} AND cdc = {'enabled': true}"):
        session.execute(statement)
    assert described(session) == [line.replace('.a IS', '.y IS').replace('.c IS', '.d IS') for line in ANNOTATIONS[:-1]]
    for statement in 'DROP TABLE t', 'DROP TYPE "U"', *SCHEMA:
        session.execute(statement)
    assert described(session) == ANNOTATIONS[:2]
    driver.keyspace_of(session, 'notes')
    assert described(session) == []


def test_views_and_logs_have_none(session):
    session.execute('CREATE MATERIALIZED VIEW w AS SELECT * FROM t WHERE k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (c, k)')
    session.execute("ALTER TABLE t WITH cdc = {'enabled': true}")
    session.execute("COMMENT ON COLUMN t.c IS 'key'")
    assert described(session) == ANNOTATIONS
    with pytest.raises(InvalidRequest, match="Cannot set comment on non-regular table 'notes.w'"):
        session.execute("COMMENT ON COLUMN w.v IS 'x'")
    with pytest.raises(InvalidRequest, match='it is a CDC log'):
        session.execute("COMMENT ON TABLE t_scylla_cdc_log IS 'x'")


def test_like_copies_them_on_request(session):
    own = [line.replace('notes.t', 'notes.copy') for line in described(session, 'TABLE t')]
    for clause, kinds in ('', ()), ('WITH COMMENTS', 'COMMENT'), ('WITH SECURITY LABELS AND INDEXES', 'SECURITY'):
        session.execute(f'CREATE TABLE copy LIKE t {clause}')
        assert described(session, 'TABLE copy') == [line for line in own if line.startswith(kinds)]
        assert ('TABLE', 'copy', '', '', '', 'table') in listed(session)
        session.execute('DROP TABLE copy')


def test_thrift_keeps_them(node, session):
    session.execute('CREATE TABLE family (key text PRIMARY KEY, a text) WITH COMPACT STORAGE')
    lines = ["SECURITY LABEL ON TABLE notes.family IS 'x';", "COMMENT ON COLUMN notes.family.a IS 'y';"]
    for line in lines:
        session.execute(line)
    with thrift_client.connected(node) as client:
        client.set_keyspace('notes')
        family, = client.describe_keyspace('notes').cf_defs
        family.gc_grace_seconds = 5
        client.system_update_column_family(family)
    assert described(session, 'TABLE family') == lines


def test_the_words_stay_names(session):
    words = ('comment comments security label labels for column field superusers attach detach restrict search service '
             'service_level service_levels level levels attached effective edge vertex deterministic monotonic reducefunc').split()
    for word in words:
        for statement in ('CREATE TYPE @ (@ int)', 'CREATE TABLE @ (k int PRIMARY KEY, @ int, list @)', 'CREATE INDEX @ ON @ (@)',
                          "COMMENT ON COLUMN @.@ IS 'x'", 'SELECT @ -1 FROM @ WHERE k = 1 AND @ = 1', 'DROP INDEX @',
                          'ALTER TABLE @ ALTER @ DROP MASKED', 'ALTER TABLE @ DROP @', 'DROP TABLE @'):
            session.execute(statement.replace('@', word))


def test_cqlsh_completes_them(session, terminal):  # noqa: F811
    t = terminal('--no-color', '-k', 'notes')
    t.expect('cqlsh:notes> ')
    session.execute('ALTER TABLE t ADD wherever int')
    t.type("comm\tcol\tnotes.t.wherev\tIS 'a;b';\nDESCRIBE TABLE t\n")
    t.expect("COMMENT ON COLUMN notes.t.wherever IS 'a;b';")
    t.type('HELP COMMENT ON\n')
    t.expect('FIELD type.field')


@pytest.mark.rings
def test_ring_restart_snapshot_and_restore(tmp_path):
    with started(2, tmp_path.as_uri(), 'max_comment_length: 200\n') as ring:
        first, second = ring.nodes
        session = ring.connect()
        annotate(session)
        assert described(ring.connect(node=second)) == ANNOTATIONS

        second.stop()  # it misses two changes that cancel out, and then makes one
        ring.wait_states({'UN': 1, 'DN': 1}, [first])
        session.execute(f"COMMENT ON KEYSPACE notes IS '{'x' * 200}'")
        session.execute(ANNOTATIONS[0])
        ring.restart(0, 1)
        ring.connect(node=second).execute("COMMENT ON KEYSPACE notes IS 'later'")
        expected = ["COMMENT ON KEYSPACE notes IS 'later';", *ANNOTATIONS[1:]]
        session = ring.connect()
        assert described(session) == described(ring.connect(node=second)) == expected

        ring.tool('snapshot', '-t', 'kept', 'notes')
        saved, = pathlib.Path(first.dir).glob('data/notes/t-*/snapshots/kept/schema.cql')
        assert saved.read_text().splitlines()[-8:] == ANNOTATIONS[2:]

        ring.tool('backup', '--name', 'all')
        session.execute("COMMENT ON TYPE notes.\"U\" IS 'changed'")
        ring.tool('restore', 'all', '--keyspace', 'notes', '--replace')
        assert described(session) == expected
        ring.tool('restore', 'all', '--keyspace', 'notes', '--as', 'other')
        assert described(session, 'KEYSPACE other') == [line.replace('notes', 'other') for line in expected]


@pytest.mark.rings
def test_a_later_comment_does_not_undo_a_drop_that_its_node_has_missed():
    with started(2, None) as ring:
        first, second = ring.nodes
        session = ring.connect()
        driver.keyspace_of(session, 'gone')
        annotate(session)
        second.stop()
        ring.wait_states({'UN': 1, 'DN': 1}, [first])
        for statement in 'DROP KEYSPACE gone', 'DROP TABLE t', 'DROP TYPE "U"':
            session.execute(statement)
        ring.disconnect()
        first.stop()
        second.start()
        session = ring.connect(node=second)
        for target in 'KEYSPACE gone', 'TYPE notes."U"', 'KEYSPACE notes':
            session.execute(f"COMMENT ON {target} IS 'later'")
        first.start()
        ring.wait_states({'UN': 2})
        await_agreement(ring)
        assert ring.keyspaces() == ['notes'] and ring.rows('SELECT * FROM system_schema.types') == []
        assert described(ring.session) == ["COMMENT ON KEYSPACE notes IS 'later';", ANNOTATIONS[1]]
