"""A driver prepares a statement again after the node has forgotten it."""
import pytest

import cql_session
from cql_session import rows

session = cql_session.session


def test_a_statement_is_prepared_again_under_its_id_after_use(session):
    def listed():
        return [bytes(r[0]) for r in session.execute('SELECT prepared_id FROM system.prepared_statements')]

    session.execute('CREATE TABLE twice (k int PRIMARY KEY)')
    qualified = session.prepare('SELECT * FROM more.twice WHERE k = ?')
    bare = session.prepare('SELECT * FROM twice WHERE k = ?')
    session.execute('DROP TABLE twice')
    session.execute('CREATE TABLE twice (k int PRIMARY KEY)')
    session.execute('INSERT INTO twice (k) VALUES (1)')
    assert qualified.query_id not in listed()
    session.execute("CREATE KEYSPACE elsewhere WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
    session.execute('CREATE TABLE elsewhere.twice (k int PRIMARY KEY)')
    session.set_keyspace('elsewhere')
    assert rows(session.execute(qualified, [1])) == [(1,)]
    assert qualified.query_id in listed()
    with pytest.raises(Exception, match='ID mismatch|keyspace'):  # it would mean another table
        session.execute(bare, [1])
    assert bare.query_id not in listed()
