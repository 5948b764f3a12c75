"""An alias, a short and a full class name spell one DynamicCompositeType name."""
import struct
import uuid

import pytest
from cassandra.cluster import Cluster

from clients import PATIENT
from thrift_client import connected, generated

_, t = generated()
ONE = t.ConsistencyLevel.ONE
KEYSPACE = 'dynamic_names'
DYNAMIC = 'DynamicCompositeType(n=>LongType,r=>LongType(reversed=true))'
CLASSES = [b'n', b'LongType', b'org.apache.cassandra.db.marshal.LongType']


def framed(value):
    return struct.pack('>H', len(value)) + value


def name(kind, number=1):
    head = b'\x80' + kind if len(kind) == 1 else framed(kind)
    return head + framed(struct.pack('>q', number)) + b'\0'


@pytest.fixture(scope='module')
def session(node):
    with Cluster([node.host], port=node.native_port, schema_metadata_enabled=False, **PATIENT) as cluster:
        s = cluster.connect()
        s.execute(f"CREATE KEYSPACE {KEYSPACE} WITH replication = "
                  "{'class': 'SimpleStrategy', 'replication_factor': 1}")
        s.set_keyspace(KEYSPACE)
        yield s
        s.execute(f'DROP KEYSPACE {KEYSPACE}')


@pytest.mark.parametrize('table, comparator, wrap', [
    ('plain', DYNAMIC, bytes),
    ('backward', f'ReversedType({DYNAMIC})', bytes),
    ('nested', f'CompositeType({DYNAMIC},UTF8Type)', lambda n: framed(n) + b'\0\0\1a\0')])
def test_thrift_columns(node, session, table, comparator, wrap):
    definition = t.CfDef(keyspace=KEYSPACE, name=table, comparator_type=comparator)
    parent = t.ColumnParent(table)
    everything = t.SlicePredicate(slice_range=t.SliceRange(b'', b'', False, 10))
    with connected(node) as client:
        client.set_keyspace(KEYSPACE)
        client.system_add_column_family(definition)
        for i, kind in enumerate(CLASSES):
            client.insert(b'k', parent, t.Column(wrap(name(kind)), kind, i), ONE)
        definition.comparator_type = comparator.replace('n=>', 'a=>AsciiType,n=>')
        client.system_update_column_family(definition)
        found = client.get_slice(b'k', parent, everything, ONE)
        assert [c.column.value for c in found] == [CLASSES[-1]]
        by_alias = t.ColumnPath(table, column=wrap(name(b'n')))
        assert client.get(b'k', by_alias, ONE).column.value == CLASSES[-1]
        client.remove(b'k', by_alias, 5, ONE)
        for i, kind in enumerate([b'n', b'r']):
            client.insert(b'k', parent, t.Column(wrap(name(kind, 2)), b'', 6 + i), ONE)
        found = client.get_slice(b'k', parent, everything, ONE)
        assert sorted(c.column.name for c in found) == [wrap(name(k, 2)) for k in (b'n', b'r')]


def rows_after_writes(session, table):
    for i, kind in enumerate(CLASSES):
        session.execute(f'INSERT INTO {table} (k, c, v) VALUES (1, 0x{name(kind).hex()}, {i})')
    return sorted(row.v for row in session.execute(f'SELECT v FROM {table}'))


def create(session, table, options=''):
    session.execute(
        f"CREATE TABLE {table} (k int, c '{DYNAMIC}', v int, PRIMARY KEY (k, c)) {options}")


def test_the_choice_survives_alter_and_describe(session):
    create(session, 'rows')
    session.execute('ALTER TABLE rows WITH extensions = {}')
    assert rows_after_writes(session, 'rows') == [2]
    described = session.execute('DESCRIBE TABLE rows WITH INTERNALS').one().create_statement
    session.execute('DROP TABLE rows')
    session.execute(described)
    assert rows_after_writes(session, 'rows') == [2]


def test_a_table_without_the_extension_keeps_its_keys(session):
    create(session, 'earlier', f'WITH ID = {uuid.uuid4()}')
    session.execute("ALTER TABLE earlier WITH extensions = {'dynamic_names': 'unified'}")
    assert rows_after_writes(session, 'earlier') == [0, 1, 2]
