"""INSERT JSON, SELECT JSON, toJson and fromJson."""
import json

import pytest
from cassandra import InvalidRequest

import cql_session
from cql_session import rows

session = cql_session.session


def test_json(session):
    session.execute('CREATE TABLE js (k int PRIMARY KEY, a text, m map<text, frozen<list<int>>>)')
    insert = session.prepare('INSERT INTO js JSON ?')
    value = {'k': 1, 'a': 'h\u00e9 "x"\n', 'm': {'p': [1, 2], 'q': []}}
    session.execute(insert, (json.dumps(value),))
    for text in ('SELECT JSON k, a, m FROM js', 'SELECT JSON * FROM js WHERE k = 1'):
        assert json.loads(session.execute(text).one()[0]) == value
    session.execute(session.prepare('INSERT INTO js JSON ? DEFAULT UNSET'), ('{"k": 1, "m": null}',))
    assert rows(session.execute('SELECT k, a, m FROM js')) == [(1, value['a'], None)]
    session.execute(insert, ('{"k": 1}',))
    assert rows(session.execute('SELECT k, a, toJson(a) FROM js')) == [(1, None, 'null')]
    with pytest.raises(InvalidRequest, match='Error decoding JSON value for k'):
        session.execute(insert, ('{"k": "x"}',))


def test_far_times_in_json_read_back(session):
    session.execute('CREATE TABLE far (k int PRIMARY KEY, t timestamp)')
    for ms, text in ((1700000000000000, '+55840-11-08 22:13:20.000Z'), (2**63 - 1, '+292278994-08-17 07:12:55.807Z'),
                     (-2**63, str(-2**63))):
        session.execute(f'INSERT INTO far (k, t) VALUES (1, {ms})')
        assert rows(session.execute('SELECT toJson(t), cast(t AS text) FROM far WHERE k = 1')) == [
            (f'"{text}"', text.replace(' ', 'T'))]
        session.execute(f"""INSERT INTO far (k, t) VALUES (2, fromJson('"{text}"'))""")
        assert rows(session.execute('SELECT toUnixTimestamp(t) FROM far WHERE k = 2')) == [(ms,)]
