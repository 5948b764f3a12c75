"""Bound nulls and unset values, and letter case in timestamps, as Cassandra 5.0.9 takes them."""
import struct

import pytest

from cql_limits import UNSET, numbers
from hunt_server import Server

ONE = struct.pack('>i', 1)


@pytest.fixture(scope='module')
def server(node):
    s = Server((node.host, node.native_port), 'null_and_unset', role=None).create_keyspace()
    for text in ('CREATE TYPE pair (x int, y int)',
                 'CREATE TABLE t (k int, c int, v int, owner int, a set<int>, m map<int, int>, u pair, at timestamp, '
                 'PRIMARY KEY (k, c))',
                 'INSERT INTO t (k, c, v, a, m) VALUES (1, 1, 1, {1}, {1: 1, 2: 2})'):
        assert s.ask(text).kind == 'done'
    return s


@pytest.mark.parametrize('null', [None, b''])  # the Python driver writes None in a list as an empty value
@pytest.mark.parametrize('subject', ['owner', 'm[3]', 'u.x'])
def test_a_null_in_a_bound_list_matches_a_missing_value(server, subject, null):
    update = f'UPDATE t SET v = 1 WHERE k = 1 AND c = 1 IF {subject} IN ?'
    assert server.ask(update, [numbers(null, 7)]).rows == [[b'\1']]
    assert server.ask(update, [numbers(7)]).rows[0][0] == b'\0'


@pytest.mark.parametrize('text, value, error', [
    ('SELECT * FROM t WHERE k IN ?', UNSET, 'Invalid unset value for column k'),
    ('DELETE FROM t WHERE k = 1 AND c IN ?', UNSET, 'Invalid unset value for column c'),
    ('SELECT * FROM t WHERE k = 1 AND c IN ?', numbers(1, b''), 'Invalid null value in condition for column c'),
    ('BEGIN BATCH USING TIMESTAMP ? DELETE FROM t WHERE k = 2 APPLY BATCH', None, 'Invalid null value of timestamp'),
])
def test_refused(server, text, value, error):
    assert server.ask(text, [value]).text == error


def test_unset_values_that_name_nothing(server):
    assert server.ask('SELECT m[?..?] FROM t', [UNSET, ONE]).rows == server.ask('SELECT m[..1] FROM t').rows != []
    assert server.ask('SELECT k FROM t WHERE v IN (?, ?) ALLOW FILTERING', [UNSET, ONE]).rows == [[ONE]]
    assert server.ask('DELETE a[?] FROM t WHERE k = 1 AND c = 1', [UNSET]).kind == 'done'
    assert server.ask('UPDATE t SET u = {x: ?, y: 1} WHERE k = 1 AND c = 1', [UNSET]).kind == 'done'
    assert server.ask('SELECT a, u.y FROM t').rows == [[numbers(1), ONE]]


def test_a_lower_case_zone_follows_only_a_date(server):
    update = "UPDATE t SET at = '%s' WHERE k = 1 AND c = 1"
    assert server.ask(update % '1970-01-02z').kind == 'done'
    assert server.ask('SELECT at FROM t').rows == [[struct.pack('>q', 86400000)]]
    for text in '1970-01-02 z', '1970-01-02T00:00z', '1970-01-02t00:00Z':
        assert 'Unable to parse' in server.ask(update % text).text
