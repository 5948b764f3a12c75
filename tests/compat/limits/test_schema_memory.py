"""max_schema_memory, and other bounds on the memory that definitions take."""
import pathlib

import pytest

import thrift_client
import wire
from large_requests import Client, each, function, sized, table
from rings import Ring
from waiting import eventually

TOO_LARGE = 'max_schema_memory'


def checked_table(name, columns):
    """Each column has 2.6 MiB of compiled patterns."""
    checks = ' AND '.join(f"REGEXP() != '(?:ab){{{1500 + i}}}'" for i in range(64))
    return f'CREATE TABLE {name} (k int PRIMARY KEY, {each(columns, "c# text CHECK " + checks)})'


def run_all(client, *steps):
    for step in steps:
        assert client.run(step) is None, step


def restart_with(node, budget):
    node.stop()
    config = pathlib.Path(node.dir, 'conf/cassandra.yaml')
    config.write_text(f'{config.read_text().partition(TOO_LARGE)[0]}{TOO_LARGE}: {budget}\n')
    node.start()


def reconnect(client):
    client.connection = wire.Connection(client.node)
    client.connection.ask('USE ks')


def test_patterns_count(make_node):
    client = Client(make_node(config=f'{TOO_LARGE}: 8MiB\n'))
    assert TOO_LARGE in client.run(checked_table('huge', 200))
    run_all(client, checked_table('fits', 2))
    assert TOO_LARGE in client.run('CREATE TABLE again LIKE fits')
    run_all(client, 'DROP TABLE fits', checked_table('again', 2))


def test_a_schema_above_the_budget_opens_and_shrinks(make_node):
    client = Client(make_node(config=f'dynamic_data_masking_enabled: true\n{TOO_LARGE}: 16MiB\n'))
    run_all(client, checked_table('p', 2), 'CREATE TYPE u (a int, b text)', function('f', 'a int', 'int', 'return a;'),
            "CREATE TABLE m (k int PRIMARY KEY, a text MASKED WITH DEFAULT, b frozen<u>, c int, d int) "
            "WITH cdc = {'enabled': true}",
            'CREATE INDEX one ON m (c)', 'CREATE INDEX other ON m (d)',
            'CREATE MATERIALIZED VIEW v AS SELECT * FROM two WHERE k IS NOT NULL AND a IS NOT NULL AND b IS NOT NULL '
            'PRIMARY KEY (a, k, b)')
    restart_with(client.node, '64KiB')
    reconnect(client)
    assert 'does match' in client.run(f"INSERT INTO p (k, c0) VALUES (1, '{'ab' * 1563}')")
    for grows in ('ALTER TABLE p ADD more int', 'CREATE TYPE more (a int)', 'CREATE INDEX ON t (v)', table(1),
                  function('g', 'a int', 'int', 'return a;')):
        assert TOO_LARGE in client.run(grows)
    run_all(client, 'ALTER TABLE p WITH gc_grace_seconds = 5', 'ALTER TABLE p DROP c0', 'ALTER TABLE p ALTER c1 DROP CHECK',
            'ALTER KEYSPACE ks WITH durable_writes = false', 'ALTER TABLE m ALTER a DROP MASKED', 'ALTER TABLE m DROP b',
            'DROP INDEX one', 'ALTER TABLE m DROP (a, c)', "ALTER TABLE m WITH cdc = {'enabled': false}",
            'ALTER TYPE u RENAME a TO z', 'ALTER TABLE t RENAME c TO z', 'ALTER TABLE t DROP (l, m)',
            "ALTER TABLE two WITH comment = 'x'", "ALTER MATERIALIZED VIEW v WITH comment = 'x'",
            function('f', 'a int', 'int', 'return 1;').replace('CREATE', 'CREATE OR REPLACE'),
            'DROP MATERIALIZED VIEW v', 'DROP FUNCTION f', 'DROP TYPE u', 'DROP TABLE p', 'DROP KEYSPACE ks')


def test_a_full_schema_can_drop_a_column_of_a_large_type(make_node):
    client = Client(make_node(config=f'{TOO_LARGE}: 1MiB\n'))
    run_all(client, f'CREATE TYPE u ({each(2000, "f# int")})', 'ALTER TABLE t ADD u frozen<u>')
    refusals = (client.run(f'CREATE TABLE t{i} (k int PRIMARY KEY, {each(100, "c# int")})') for i in range(100))
    assert TOO_LARGE in next(filter(None, refusals))
    run_all(client, 'ALTER TABLE t DROP u')


def prepare(client, text):
    client.connection.send(wire.frame(wire.PREPARE, sized(text.encode())))
    opcode, _, body = client.connection.answer()
    assert opcode == wire.RESULT
    return wire.frame(wire.EXECUTE, body[4:22] + b'\0\1\0')


def test_prepared_statements_outlive_their_schemas(make_node):
    client = Client(make_node())
    run_all(client, table(1))
    plain = thrift_client.generated()[1].Compression.NONE
    prepared, ids = [], []
    with thrift_client.connected(client.node, 'ks') as thrift:
        for i in range(5):
            run_all(client, f"ALTER TABLE w WITH comment = '{i}'")
            text = f'SELECT c0 FROM w WHERE k = {i}'
            prepared.append(prepare(client, text))
            ids.append(thrift.prepare_cql3_query(text.encode(), plain).itemId)
        assert b'WHERE k = 0' in client.connection.ask('SELECT query_string FROM system.prepared_statements')
        run_all(client, *prepared[1:], 'ALTER TABLE w ADD more int')
        assert 'not found' in client.run(prepared[0])
        assert all(thrift.execute_prepared_cql3_query(one, [], 1).rows == [] for one in ids)


@pytest.mark.rings
def test_a_peer_takes_a_schema_above_its_budget():
    ring = Ring(2)
    with open(pathlib.Path(ring.nodes[1].dir, 'conf/cassandra.yaml'), 'a') as config:
        config.write(f'{TOO_LARGE}: 64KiB\n')
    try:
        ring.start()
        client = Client(ring.nodes[0])
        run_all(client, checked_table('pushed', 1))
        ring.nodes[1].stop()
        run_all(client, checked_table('missed', 1))
        client.node = ring.nodes[1].start()
        reconnect(client)
        for name in 'pushed', 'missed':
            eventually(lambda: 'does match' in client.run(f"INSERT INTO {name} (k, c0) VALUES (1, '{'ab' * 1500}')"))
        assert TOO_LARGE in client.run(table(1))
    finally:
        ring.remove()
