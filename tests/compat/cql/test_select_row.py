"""A SELECT of one row has a short path. It answers like the general one, which any LIMIT selects."""
import random
import struct

import pytest

import wire
from admin_client import nodetool

SCHEMA = """\
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}
CREATE TABLE ks.flat (k int PRIMARY KEY, v int, tags set<int>)
CREATE TABLE ks.wide (k int, j int, c int, d decimal, s int STATIC, v int, tags set<int>, PRIMARY KEY ((k, j), c, d)) \
WITH CLUSTERING ORDER BY (c DESC, d ASC)
"""
KEYS = {'flat': 'k = {k}', 'wide': 'k = {k} AND j = 1 AND c = {c} AND d = 1.50'}
WRITES = """\
UPDATE ks.{table} SET v = {n} WHERE {key}
UPDATE ks.{table} SET v = null WHERE {key}
UPDATE ks.{table} USING TTL 1000 SET tags = tags + {{{n}}} WHERE {key}
UPDATE ks.{table} SET tags = tags - {{{n}}} WHERE {key}
DELETE FROM ks.{table} WHERE {key}
INSERT INTO ks.flat (k) VALUES ({k})
INSERT INTO ks.wide (k, j, c, d, s) VALUES ({k}, 1, {c}, 1.5, {n})
DELETE FROM ks.wide WHERE k = {k} AND j = 1 AND c > {c}
DELETE FROM ks.wide WHERE k = {k} AND j = 1
""".splitlines()
HAS_MORE_PAGES = 2
SELECTED = {'flat': ['*', 'v', 'k', 'tags, v AS w, tags'], 'wide': ['*', 'v', 'd, c, j, tags', 'k']}


def answer(connection, text, page_size=5000):
    """With the warnings, in which only the statement's text may differ. A paging state has the limit, so it is left out."""
    connection.send(wire.frame(wire.QUERY, struct.pack('>I', len(text)) + text.encode() + struct.pack('>HBi', 1, 4, page_size)))
    _, flags, _, opcode, length = wire.HEADER.unpack(connection.receive(wire.HEADER.size))
    body = connection.receive(length)
    warned = flags & wire.WARNING
    warning, body = (body[4:].partition(b'SELECT')[0], wire.without_warnings(body)) if warned else (None, body)
    if opcode == wire.RESULT and body[7] & HAS_MORE_PAGES:
        body = body[:12] + body[16 + struct.unpack_from('>I', body, 12)[0]:]
    return opcode, warning, body


@pytest.mark.parametrize('seed', range(2))
def test_both_paths_agree(make_node, seed):
    node, draw, answers = make_node(config='tombstone_warn_threshold: 1\ntombstone_failure_threshold: 4\n'), random.Random(seed), []
    with wire.Connection(node) as connection:
        for statement in SCHEMA.splitlines():
            connection.ask(statement)
        for step in range(1, 400):
            table, numbers = draw.choice(list(KEYS)), {name: draw.randrange(4) for name in 'kcn'}
            key = KEYS[table].format(**numbers)
            connection.ask(draw.choice(WRITES).format(table=table, key=key, **numbers))
            if step % 100 == 0:
                assert nodetool(node, 'flush', 'ks').returncode == 0
            for where in key, key.replace('= 1', '= null'), KEYS[table].format(k=draw.randrange(5), c=draw.randrange(5)):
                text, page_size = f'SELECT {draw.choice(SELECTED[table])} FROM ks.{table} WHERE {where}', draw.choice([1, 2, 5000])
                answers.append(answer(connection, text, page_size))
                assert answers[-1] == answer(connection, text + ' LIMIT 100', page_size), text
    assert {(opcode, bool(warning)) for opcode, warning, _ in answers} >= {(wire.RESULT, False), (wire.RESULT, True),
                                                                           (wire.ERROR, False)}
