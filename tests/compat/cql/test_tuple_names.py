"""Clients are told the names of tuples that Cassandra 5.0.9 tells them. Stored names stay those of earlier releases."""
import re

import pytest

import console_client
import wire
from clients import PATIENT
from conftest import Node, require_program
from waiting import eventually

from cassandra.cluster import Cluster

FUNCTIONS = 'user_defined_functions_enabled: true\n'
PAIR = 'frozen<tuple<int, bigint>>'
CLASSES = {
    'vector<tuple<text, list<text>>, 3>': 'VectorType(TupleType(UTF8Type,ListType(UTF8Type)) , 3)',
    'vector<frozen<tuple<frozen<set<int>>, tuple<map<int, int>>>>, 1>':
        'VectorType(TupleType(SetType(Int32Type),TupleType(MapType(Int32Type,Int32Type))) , 1)',
    'vector<tuple<vector<frozen<list<int>>, 2>>, 1>': 'VectorType(TupleType(VectorType(ListType(Int32Type) , 2)) , 1)',
    'vector<frozen<list<vector<frozen<set<int>>, 2>>>, 1>':
        'VectorType(FrozenType(ListType(VectorType(SetType(Int32Type) , 2))) , 1)',
    'vector<frozen<list<int>>, 2>': 'VectorType(FrozenType(ListType(Int32Type)) , 2)'}
SCHEMA = [f'CREATE TABLE ks.t (k int PRIMARY KEY, {", ".join(f"c{i} {t}" for i, t in enumerate(CLASSES))})',
          'CREATE FUNCTION ks.step(s tuple<int, bigint>, v int) CALLED ON NULL INPUT RETURNS tuple<int, bigint> '
          "LANGUAGE java AS 'return s;'",
          'CREATE AGGREGATE ks.total(int) SFUNC step STYPE tuple<int, bigint> INITCOND (1, 2)']
VALUE = "[('a', ['b']), ('c', []), ('d', ['e', 'f'])]"


def rows(node, *statements):
    return [console_client.run(node, s) for s in statements][-1].get('rows')


def told_classes(node):
    with wire.Connection(node) as c:
        bodies = [c.ask(f'SELECT c{i} FROM ks.t WHERE k = 0').decode('latin-1') for i in range(len(CLASSES))]
    return [re.search(r'VectorType.*\)', body)[0].replace('org.apache.cassandra.db.marshal.', '') for body in bodies]


def check_names(node):
    assert told_classes(node) == list(CLASSES.values())
    with Cluster([node.host], port=node.native_port, protocol_version=4, schema_metadata_enabled=False, **PATIENT) as cluster:
        session = cluster.connect()
        function, = session.execute("SELECT * FROM system_schema.functions WHERE keyspace_name = 'ks' AND "
                                    f"function_name = 'step' AND argument_types = ['{PAIR}', 'int']")
        assert tuple(function) == ('ks', 'step', [PAIR, 'int'], ['s', 'v'], 'return s;', True, 'java', PAIR)
        aggregate, = session.execute('SELECT * FROM system_schema.aggregates')
        assert tuple(aggregate) == ('ks', 'total', ['int'], None, '(1, 2)', PAIR, 'step', PAIR)


@pytest.fixture(scope='module')
def node():
    n = Node(require_program(), config=FUNCTIONS)
    try:
        console_client.create_keyspace(n.start(), 'ks')
        rows(n, *SCHEMA)
        yield n
    finally:
        n.remove()


def test_names_in_results_and_in_the_schema(node):
    check_names(node)


def test_a_driver_finds_the_function_that_an_event_names(node):
    with Cluster([node.host], port=node.native_port, protocol_version=4, schema_metadata_enabled=False, **PATIENT) as cluster:
        session = cluster.connect()
        console_client.create_keyspace(node, 'events')
        cluster.schema_metadata_enabled = True
        cluster.refresh_keyspace_metadata('events')
        session.execute(SCHEMA[1].replace('ks.', 'events.'))
        functions = cluster.metadata.keyspaces['events'].functions
        assert list(eventually(lambda: functions)) == [f'step({PAIR},int)']
        session.execute('DROP FUNCTION events.step')
        eventually(lambda: not functions)
