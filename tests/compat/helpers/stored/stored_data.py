"""What a stored node has, as text that a person can read: a line with a question, then its answers."""
import datetime
import decimal
import hashlib
import os
import re
import tarfile
import time

import driver
import thrift_client
from cassandra.policies import WhiteListRoundRobinPolicy
from cassandra.util import Date, Duration, OrderedMapSerializedKey, SortedSet, Time
from nodetool_runs import ok

# Each kind of node is stored by itself: one of a ring of three, which then starts without the others, and
# a lonely one.
PARTITIONERS = {'ring': 'Murmur3Partitioner', 'alone': 'ByteOrderedPartitioner'}
PARTS = 'data', 'commitlog', 'saved_caches'
CONFIG = """\
commitlog_segment_size: 1MiB
key_cache_size: 1MiB
row_cache_size: 1MiB
row_cache_save_period: 1h
phi_convict_threshold: 5
"""


def connect(node):
    """Through this node only: the others of its ring are away."""
    return driver.cluster_of(node, load_balancing=WhiteListRoundRobinPolicy([node.host]),
                             max_schema_agreement_wait=2)


def text_of(value):
    if isinstance(value, (OrderedMapSerializedKey, dict)):
        return '{' + ', '.join(f'{text_of(k)}: {text_of(v)}' for k, v in value.items()) + '}'
    if isinstance(value, SortedSet):
        return '{' + ', '.join(map(text_of, value)) + '}'
    if isinstance(value, (list, tuple)):
        return ('[{}]' if isinstance(value, list) else '({})').format(', '.join(map(text_of, value)))
    if isinstance(value, bytes):
        return '0x' + value.hex()
    if isinstance(value, str):
        repeated = re.fullmatch(r'(.{2,}?)\1{3,}', value, re.S)
        return f'{repeated[1]!r} * {len(value) // len(repeated[1])}' if repeated else repr(value)
    assert value is None or isinstance(value, (int, float, decimal.Decimal, datetime.datetime, Date, Time,
                                               Duration)) or type(value).__name__ == 'UUID', type(value)
    return 'null' if value is None else str(value)


def column_text(name, value):
    if name.startswith('ttl_') and value is not None:  # when it expires, as that does not change
        name, value = 'expires', datetime.datetime.utcfromtimestamp(round((time.time() + value) / 3600) * 3600)
    return f'{name}={text_of(value)}'


def cql_answer(session, question):
    for row in session.execute(question):
        yield ' | '.join(column_text(name, value) for name, value in row._asdict().items() if value is not None)


def digest_of(rows):
    """One line for rows that are too many to read, in any order."""
    lines = sorted(map(text_of, rows))
    return f'{len(lines)} rows with the SHA-256 {hashlib.sha256(repr(lines).encode()).hexdigest()}'


def thrift_answer(node, keyspace, family):
    """All rows of a column family, as Thrift clients see them."""
    _, t = thrift_client.generated()
    everything = t.SlicePredicate(slice_range=t.SliceRange(b'', b'', False, 1000))
    with thrift_client.connected(node, keyspace) as client:
        for row in client.get_range_slices(t.ColumnParent(family), everything, t.KeyRange(b'', b'', count=1000),
                                           t.ConsistencyLevel.ONE):
            yield f'{row.key!r}: ' + ', '.join(map(thrift_column, row.columns))


def thrift_column(c):
    if c.super_column or c.counter_super_column:
        s = c.super_column or c.counter_super_column
        return f'{s.name!r} ({", ".join(f"{i.name!r}={i.value!r}" for i in s.columns)})'
    one = c.column or c.counter_column
    return f'{one.name!r}={one.value!r}'


def answers(node, questions):
    """The whole text again."""
    lines = []
    with connect(node) as cluster:
        session = cluster.connect()
        for question in questions:
            kind, _, rest = question.partition(' ')
            if kind == 'thrift':
                found = thrift_answer(node, *rest.split())
            elif kind == 'digest':
                found = [digest_of(map(tuple, session.execute(rest)))]
            else:
                found = cql_answer(session, question)
            lines += [f'> {question}', *found, '']
    return '\n'.join(lines)


def questions_of(text):
    return [line[2:] for line in text.splitlines() if line.startswith('> ')]


def keys_of(node, keyspace, table):
    """Small numbers that only this node has."""
    return [k for k in range(30) if ok(node, 'getendpoints', keyspace, table, str(k)).split() == [node.host]]


def anonymous(member):
    member.uid = member.gid = 0
    member.uname = member.gname = ''
    return member


def pack(node, path):
    with tarfile.open(path, 'w:xz', preset=9) as archive:
        for part in PARTS:
            if os.path.exists(f'{node.dir}/{part}'):
                archive.add(f'{node.dir}/{part}', part, filter=anonymous)


def unpack(path, node):
    with tarfile.open(path) as archive:
        archive.extractall(node.dir)
