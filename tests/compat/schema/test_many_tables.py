"""Hundreds of tables in one node: each keeps its definition and its rows, whatever ends the node."""
import wire

TABLES = 300


def check(node):
    """Every table answers with its own row; what was changed is so, what was dropped is gone."""
    c = wire.Connection(node)
    for i in range(TABLES):
        if i % 10 == 9:
            c.send(wire.query(f'SELECT * FROM many.table_{i}'))
            assert c.error()[0] == 0x2200
            continue
        extra = ', more' if i % 10 == 8 else ''
        body = c.ask(f'SELECT name{extra} FROM many.table_{i} WHERE id = {i}')
        assert f'row of {i}.'.encode() in body
    return c


def test_many_tables(make_node):
    node = make_node()
    c = wire.Connection(node)
    c.ask("CREATE KEYSPACE many WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
    for i in range(TABLES):
        c.ask(f'CREATE TABLE many.table_{i} (id int PRIMARY KEY, name text)')
        c.ask(f"INSERT INTO many.table_{i} (id, name) VALUES ({i}, 'row of {i}.')")
    for i in range(9, TABLES, 10):
        c.ask(f'DROP TABLE many.table_{i}')
        c.ask(f'ALTER TABLE many.table_{i - 1} ADD more int')
    version = c.ask('SELECT schema_version FROM system.local')
    check(node)
    for end in node.kill, node.stop:
        end()
        node.start()
        c = check(node)
        assert c.ask('SELECT schema_version FROM system.local') == version
