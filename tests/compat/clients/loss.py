"""Writes and reads back, with a driver that tries the next host, until its input ends.

    loss.py KEYSPACE LEVEL ADDRESS...           the datacenter of the first address is the local one

The lines `strict` and `lenient` (at first) on its input tell whether requests may fail from now on.
Prints "ready", and at the end what it has seen as one JSON document: `done` requests, failures that
were `allowed` and those `unallowed`, `lost` values, and `rows` with the least and most that each may be now.

    loss.py compare KEYSPACE ADDRESS...

reads such rows from its input and prints how many are otherwise for each address, at level ONE.

For a secured cluster, $ILION_LOGIN is ROLE:PASSWORD and $SSL_CERTFILE names the CA.
"""
import json
import os
import random
import ssl
import sys
import threading
import time

from cassandra import ConsistencyLevel
from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import Cluster, EXEC_PROFILE_DEFAULT, ExecutionProfile
from cassandra.concurrent import execute_concurrent_with_args
from cassandra.policies import (ConstantReconnectionPolicy, ConstantSpeculativeExecutionPolicy, DCAwareRoundRobinPolicy,
                                RetryPolicy, TokenAwarePolicy, WhiteListRoundRobinPolicy)

WORKERS, KEYS = 4, 100  # keys of each
PAUSE_S = 0.02  # the processor is for the nodes


class NextHost(RetryPolicy):
    def decide(self, retry_num):
        return (self.RETRY_NEXT_HOST, None) if retry_num < 3 else (self.RETHROW, None)

    def on_read_timeout(self, query, consistency, required_responses, received_responses, data_retrieved, retry_num):
        return self.decide(retry_num)

    def on_write_timeout(self, query, consistency, write_type, required_responses, received_responses, retry_num):
        return self.decide(retry_num)

    def on_unavailable(self, query, consistency, required_replicas, alive_replicas, retry_num):
        return self.decide(retry_num)

    def on_request_error(self, query, consistency, error, retry_num):
        return self.decide(retry_num)


def security():
    if 'ILION_LOGIN' not in os.environ:
        return {}
    context = ssl.create_default_context(cafile=os.environ['SSL_CERTFILE'])
    context.check_hostname = False
    return {'auth_provider': PlainTextAuthProvider(*os.environ['ILION_LOGIN'].split(':')), 'ssl_context': context}


def connect(addresses, keyspace, policy, level):
    profile = ExecutionProfile(policy, NextHost(), ConsistencyLevel.name_to_value[level], request_timeout=20,
                               speculative_execution_policy=ConstantSpeculativeExecutionPolicy(0.5, 3))
    return Cluster(addresses, protocol_version=4, execution_profiles={EXEC_PROFILE_DEFAULT: profile},
                   reconnection_policy=ConstantReconnectionPolicy(0.5, None), connect_timeout=10,
                   control_connection_timeout=10, idle_heartbeat_interval=2, idle_heartbeat_timeout=2,
                   max_schema_agreement_wait=0, **security()).connect(keyspace)


def prepared(session, text):
    statement = session.prepare(text)
    statement.is_idempotent = True
    return statement


class Worker(threading.Thread):
    """Counts up the values of keys that only it writes. One that was not acknowledged may be there."""

    def __init__(self, session, first, said):
        super().__init__(daemon=True)
        self.session, self.said, self.chance = session, said, random.Random(first)
        self.write = prepared(session, 'INSERT INTO t (k, v) VALUES (?, ?)')
        self.read = prepared(session, 'SELECT v FROM t WHERE k = ?')
        self.rows = {first + i: 0 for i in range(KEYS)}
        self.tried = dict(self.rows)
        self.over = False

    def run(self):
        while not self.over:
            k = self.chance.choice(list(self.rows))
            strict = self.said['strict']
            try:
                time.sleep(PAUSE_S)
                self.step(k)
                self.said['done'] += 1
            except Exception as e:
                self.said['unallowed' if strict else 'allowed'].append(f'{type(e).__name__} {e}')

    def step(self, k):
        if self.chance.random() < 0.5:
            self.tried[k] += 1
            self.session.execute(self.write, (k, self.tried[k]))
            self.rows[k] = self.tried[k]
            return
        row = self.session.execute(self.read, (k,)).one()
        value = row.v if row else 0
        if not self.rows[k] <= value <= self.tried[k]:
            self.said['lost'].append(f'key {k} has {value}, not {self.rows[k]}')


def work(keyspace, level, *addresses):
    session = connect(addresses, keyspace, TokenAwarePolicy(DCAwareRoundRobinPolicy()), level)
    said = {'strict': False, 'done': 0, 'allowed': [], 'unallowed': [], 'lost': []}
    workers = [Worker(session, i * KEYS, said) for i in range(WORKERS)]
    for worker in workers:
        worker.start()
    print('ready', flush=True)
    for line in sys.stdin:
        said['strict'] = line == 'strict\n'
    for worker in workers:
        worker.over = True
    for worker in workers:
        worker.join()
    # A value whose write failed may have come through: what is there decides, once all nodes are back.
    rows = {k: (worker.rows[k], worker.tried[k]) for worker in workers for k in worker.rows if worker.tried[k]}
    print(json.dumps(said | {'rows': rows}))


def compare(keyspace, *addresses):
    rows = json.load(sys.stdin)
    different = {}
    for address in addresses:
        session = connect([address], keyspace, WhiteListRoundRobinPolicy([address]), 'ONE')
        found = execute_concurrent_with_args(session, prepared(session, 'SELECT v FROM t WHERE k = ?'),
                                             [(int(k),) for k in rows], raise_on_first_error=True)
        values = [result.one() for _, result in found]
        different[address] = sum(not value or not least <= value.v <= most
                                 for value, (least, most) in zip(values, rows.values()))
        session.cluster.shutdown()
    print(json.dumps(different))


if __name__ == '__main__':
    compare(*sys.argv[2:]) if sys.argv[1] == 'compare' else work(*sys.argv[1:])
