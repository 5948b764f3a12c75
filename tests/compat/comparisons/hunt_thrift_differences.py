#!/usr/bin/python3
"""Sends the same random Thrift calls, or CQL 2, to a node of ours and to a real Cassandra 2.0, and tells where
they differ.

    REAL=ADDRESS python3 tests/compat/comparisons/hunt_thrift_differences.py calls|cql2 SEED HOW_MANY

By hand, not in scripts/test. The real one must run already, with the ByteOrderedPartitioner, and listen on port
9160; ILIOND names our program. Column families are made once. Each round, and whatever follows a difference,
has new keys, greater than all before: so one difference does not beget others. What is known to differ is in
KNOWN below.
"""
import collections
import os
import pathlib
import re
import runpy
import sys
import types

if __name__ == '__main__':  # conftest.py puts the helpers on the path
    runpy.run_path(pathlib.Path(__file__).resolve().parents[1] / 'conftest.py')

from thrift.protocol.TBinaryProtocol import TBinaryProtocolAccelerated
from thrift.transport.TTransport import TTransportException

import conftest
import cql2_random
import thrift_random
from thrift_client import connect, generated

service, t = generated()
KEYSPACE = 'hunted'
ROUND = 100
# (pattern of "call | ours | real", why it is meant)
KNOWN = [
    (r'\| closed$', 'Cassandra itself fails'),
    (r'\| IRE A slice to be deleted cannot end inside a collection \|', 'that is not supported'),
    (r'\| TimedOutException$', 'a real one on a busy machine has timeouts'),
    (r"^execute_cql_query .*\| \('CqlResult.*\| IRE line ", 'words of the language may be names'),
    (r"^execute_cql_query .*SELECT (FIRST . )?REVERSED.* AND \w+ = .*\| \('CqlResult.*\| \('CqlResult",
     'by an index Cassandra takes the column of the condition for one that was asked for'),
    (r'^get_count .*\| IRE range finish', 'Cassandra times out over a slice the wrong way round'),
    (r"^execute_cql_query.*\| [^|]*\| .*\('Column', \[\('name', b['\"][^'\"]*['\"]\)\]\)",
     'tombstones make it name columns that are not there'),
    (r"'ttl', 5000.*\|", 'cas keeps the ttl of what it writes'),
]


def in_order(answer):
    """Maps by their keys; without rows that are but tombstones."""
    if isinstance(answer, dict):
        return [(k, in_order(answer[k])) for k in sorted(answer)]
    if isinstance(answer, list):
        return [in_order(a) for a in answer if not (isinstance(a, t.KeySlice) and not a.columns)]
    if hasattr(answer, '__dict__'):
        return type(answer).__name__, [(k, in_order(v)) for k, v in vars(answer).items() if v is not None]
    return answer


def plain(answer):
    """Without what clocks decide."""
    return re.sub(r"'timestamp', \d{10,}", "'timestamp', T", repr(in_order(answer)))


class Peer:
    """One of the two servers. Where it closes the connection, that is its answer."""

    def __init__(self, node):
        self.node = node
        self.client = connect(node, protocol=TBinaryProtocolAccelerated)

    def send(self, name, args):
        getattr(self.client, 'send_' + name)(*args)

    def take(self, name):
        try:
            return plain(getattr(self.client, 'recv_' + name)())
        except t.InvalidRequestException as e:
            return 'IRE ' + (e.why or '')
        except TTransportException:
            self.client = connect(self.node, KEYSPACE, protocol=TBinaryProtocolAccelerated)
            return 'closed'
        except Exception as e:  # whatever it is, the other one must say the same
            return type(e).__name__


def ask(peers, name, args):
    """Both work at it at the same time."""
    for p in peers:
        p.send(name, args)
    return [p.take(name) for p in peers]


def create(client):
    try:
        client.system_drop_keyspace(KEYSPACE)
    except t.InvalidRequestException:
        pass
    client.system_add_keyspace(t.KsDef(KEYSPACE, 'SimpleStrategy', {'replication_factor': '1'}, cf_defs=[]))
    client.set_keyspace(KEYSPACE)


class ThriftCalls(thrift_random.Calls):
    def create(self, client):
        for f in thrift_random.FAMILIES:
            if f.cql:
                client.execute_cql3_query(f.cql.encode(), t.Compression.NONE, t.ConsistencyLevel.ONE)
            else:
                client.system_add_column_family(t.CfDef(keyspace=KEYSPACE, name=f.name, **f.fields))


class Cql2(cql2_random.Statements):
    def create(self, client):
        for table in cql2_random.TABLES:
            for text in table.create():
                client.execute_cql_query(text.encode(), t.Compression.NONE)

    def next(self):
        return 'execute_cql_query', (super().next().encode(), t.Compression.NONE)


def hunt(peers, source, n):
    counts = collections.Counter()
    for p in peers:
        create(p.client)
        source.create(p.client)
    for i in range(n):
        if i % ROUND == 0:
            source.next_round()
        name, args = source.next()
        ours, real = ask(peers, name, args)
        same = ours == real or ours[:3] == real[:3] == 'IRE'
        both = f'{name} {args} | {ours} | {real}'
        why = None if same else next((w for p, w in KNOWN if re.search(p, both)), 'DIFFER ' + name)
        counts[why or ('both refuse' if ours[:3] == 'IRE' else 'same')] += 1
        if why:
            source.next_round()
        if why and why.startswith('DIFFER'):
            print(f'{i}: {name} {args}\n  ours {ours[:700]}\n  real {real[:700]}', flush=True)
    return counts


def main():
    kind, seed, n = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
    node = conftest.Node(conftest.require_program(), partitioner='ByteOrderedPartitioner').start()
    real = types.SimpleNamespace(host=os.environ['REAL'], rpc_port=9160)
    try:
        counts = hunt([Peer(node), Peer(real)], {'calls': ThriftCalls, 'cql2': Cql2}[kind](seed), n)
        print(*(f'{c:6} {what}' for what, c in counts.most_common()), sep='\n')
    finally:
        node.remove()


if __name__ == '__main__':
    main()
