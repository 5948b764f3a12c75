"""Definitions of keyspaces, tables and types: defaults, nesting and class names."""
import pytest
from cassandra import InvalidRequest
from cassandra.protocol import SyntaxException

import thrift_client
import cql_session
from cql_session import connect, rows

session = cql_session.session


def test_deep_types(session):
    """32 levels work; what would take too much to walk is refused, and the schema goes on."""
    deep = 'frozen<' + 'tuple<' * 32 + 'int' + '>' * 33
    session.execute(f'CREATE TABLE deep (k int PRIMARY KEY, v {deep})')
    session.execute('INSERT INTO deep (k, v) VALUES (1, ' + '(' * 32 + '7' + ')' * 32 + ')')
    value = session.execute('SELECT v FROM deep').one()[0]
    for _ in range(32):
        value, = value
    assert value == 7
    session.execute('CREATE TYPE level0 (a int)')
    with pytest.raises(InvalidRequest, match='nested more than'):
        for i in range(1, 100):
            session.execute(f'CREATE TYPE level{i} (a frozen<level{i - 1}>)')
    with pytest.raises(InvalidRequest, match='nested more than'):
        session.execute('ALTER TYPE level0 ADD b ' + 'frozen<list<' * 20 + 'int' + '>>' * 20)
    with pytest.raises(SyntaxException, match='nested too deeply'):
        session.execute('CREATE TABLE deeper (k int PRIMARY KEY, v ' + 'frozen<list<' * 60 + 'int' + '>>' * 60 + ')')
    session.execute('CREATE TABLE after_deep (k int PRIMARY KEY)')


def test_copies_left_open_are_the_default(make_node):
    """As many as default_keyspace_rf says; but SimpleStrategy over Thrift wants to be told, as ever."""
    node = make_node(config='default_keyspace_rf: 3\n')
    _, t = thrift_client.generated()
    cluster = connect(node)
    try:
        s = cluster.connect()
        for name in 'SimpleStrategy', 'NetworkTopologyStrategy':
            s.execute(f"CREATE KEYSPACE by_cql_{name} WITH replication = {{'class': '{name}'}}")
        with thrift_client.connected(node) as c:
            c.system_add_keyspace(t.KsDef('by_thrift', 'NetworkTopologyStrategy', {}, cf_defs=[]))
            with pytest.raises(t.InvalidRequestException, match='requires a replication_factor'):
                c.system_add_keyspace(t.KsDef('refused', 'SimpleStrategy', {}, cf_defs=[]))
        kept = dict(rows(s.execute('SELECT keyspace_name, replication FROM system_schema.keyspaces')))
    finally:
        cluster.shutdown()
    for name, factor in ('SimpleStrategy', 'replication_factor'), ('NetworkTopologyStrategy', 'datacenter1'):
        want = {'class': f'org.apache.cassandra.locator.{name}', factor: '3'}
        assert kept[f'by_cql_{name.lower()}'] == want
    assert kept['by_thrift'] == want


def test_cdc_is_null_unless_it_is_on(session):
    session.execute('CREATE TABLE captured (k int PRIMARY KEY)')
    seen = []
    for option in ("comment = ''", 'cdc = true', 'cdc = false'):
        session.execute(f'ALTER TABLE captured WITH {option}')
        seen += session.execute("SELECT cdc FROM system_schema.tables WHERE keyspace_name = 'more' AND table_name = 'captured'")
    assert seen == [(None,), (True,), (None,)]


def test_a_reversed_class_descends(session):
    session.execute("CREATE TABLE down (k int, c 'ReversedType(Int32Type)', PRIMARY KEY (k, c))")
    for c in 1, 2:
        session.execute(f'INSERT INTO down (k, c) VALUES (1, {c})')
    assert rows(session.execute('SELECT c, (varint) token(k) FROM down')) == [(c, -4069959284402364209) for c in (2, 1)]
