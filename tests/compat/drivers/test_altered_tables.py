"""Drivers choose their version of the protocol by themselves, page, send batches, and go on with a
prepared statement whose table has got another column."""
import json
import os
import subprocess

import pytest

import clients


def node_js():
    modules = clients.npm('cassandra-driver@4') / 'node_modules'
    return ['node', clients.PROGRAMS / 'altered.js'], {'NODE_PATH': str(modules)}


def python(node):
    import driver
    from cassandra.query import BatchStatement, BatchType
    with driver.connected(node, protocol_version=None) as s:
        driver.keyspace_of(s, 'altered')
        s.execute('CREATE TABLE t (k int PRIMARY KEY, v text)')
        insert = s.prepare('INSERT INTO t (k, v) VALUES (?, ?)')
        batch = BatchStatement(BatchType.UNLOGGED)
        for i in range(25):
            batch.add(insert, (i, 'v'))
        s.execute(batch)
        s.default_fetch_size = 10
        paged = len(list(s.execute('SELECT * FROM t')))
        one = s.prepare('SELECT * FROM t WHERE k = ?')
        before = s.execute(one, (1,)).one()._fields
        s.execute('ALTER TABLE t ADD w int')
        s.execute('UPDATE t SET w = 7 WHERE k = 1')
        after = s.execute(one, (1,)).one()
        version = s.execute('SELECT protocol_version FROM system_views.clients').one()[0]
        return {'paged': paged, 'before': list(before), 'after': list(after._fields), 'value': after.w,
                'version': version}


PROGRAMS = {
    'npm-cassandra-driver': (4, node_js),
    'gocql-2': (5, lambda: ([clients.go_program('altered', clients.GOCQL[2])], {})),
    'java-driver': (5, lambda: (clients.java_program('Altered'), {})),
    'python': (5, None),
}


@pytest.mark.parametrize('name', clients.cases(PROGRAMS))
def test_altered(name, make_node):
    version, program = PROGRAMS[name]
    command, env = program() if program else (None, {})
    node = make_node()
    if command:
        done = subprocess.run([*map(str, command), node.host, str(node.native_port)], capture_output=True, text=True,
                              timeout=60, env={**os.environ, **env})
        assert done.returncode == 0, done
        answer = json.loads(done.stdout)
    else:
        answer = python(node)
    assert answer == {'paged': 25, 'before': ['k', 'v'], 'after': ['k', 'v', 'w'], 'value': 7, 'version': version}
