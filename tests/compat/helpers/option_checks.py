"""Reads a table's options, and the errors and warnings of their changes."""
import pytest

from cassandra import InvalidRequest


def stored(session, table, column):
    return session.execute(f'SELECT {column} FROM system_schema.tables WHERE keyspace_name = %s AND table_name = %s',
                           (session.keyspace, table)).one()[0]


def described(session, name):
    return [row.create_statement for row in session.execute(f'DESCRIBE {name}')]


def warnings(session, statement):
    return session.execute(statement).response_future.warnings or []


def refused(session, statement, error=InvalidRequest):
    with pytest.raises(error) as caught:
        session.execute(statement)
    return str(caught.value)
