"""An application that writes, deletes and reads at QUORUM, and records each request in a ledger.

    ledger.py run|audit LEDGER SETTINGS

SETTINGS is JSON with `host`, and optionally `user`, `password` and `authority`. `audit` prints the
keys whose acknowledged write or deletion is lost. Only a request whose connection broke, or that a
stopping node refused, goes to another node; an unavailable error or a timeout is a failure.
"""
import itertools
import json
import random
import ssl
import sys
import threading
import time

from cassandra import ConsistencyLevel
from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile
from cassandra.policies import ConstantReconnectionPolicy, FallthroughRetryPolicy, RoundRobinPolicy

CLIENTS, PAUSE_S = 3, 0.1
mode, path, settings = sys.argv[1], sys.argv[2], json.loads(sys.argv[3])
ledger = open(path, 'ab', buffering=0)


def record(**entry):
    ledger.write(json.dumps(entry).encode() + b'\n')


class NextNode(FallthroughRetryPolicy):
    def on_request_error(self, query, consistency, error, retry_num):
        record(at=time.time(), kind='resent', why=repr(error))
        return self.RETRY_NEXT_HOST, None


def connect():
    options = {}
    if 'user' in settings:
        options['auth_provider'] = PlainTextAuthProvider(settings['user'], settings['password'])
    if 'authority' in settings:
        options['ssl_context'] = ssl.create_default_context(cafile=settings['authority'])
        options['ssl_context'].check_hostname = False  # the driver knows the nodes by address
    profile = ExecutionProfile(RoundRobinPolicy(), NextNode(), ConsistencyLevel.QUORUM, request_timeout=20)
    return Cluster([settings['host']], protocol_version=4, execution_profiles={EXEC_PROFILE_DEFAULT: profile},
                   reconnection_policy=ConstantReconnectionPolicy(1, max_attempts=None), connect_timeout=5,
                   control_connection_timeout=10, **options).connect()


def client(session, keys):
    present, absent = [], []

    def request(kind, key, statement, rows=0):
        entry = {'at': time.time(), 'kind': kind, 'key': key}
        try:
            if len(list(session.execute(statement, [key]))) != rows:
                entry['wrong'] = True
        except Exception as error:
            entry['error'] = repr(error)
        record(**entry)
        time.sleep(PAUSE_S)
        return 'error' not in entry

    for key in keys:
        if request('write', key, 'INSERT INTO shop.ledger (key) VALUES (%s)'):
            present.append(key)
        if present and random.random() < 0.1:
            old = present.pop(random.randrange(len(present)))
            record(at=time.time(), kind='deleting', key=old)
            if request('delete', old, 'DELETE FROM shop.ledger WHERE key = %s'):
                absent.append(old)
        if known := random.choice([present, present, present[-20:], absent]):
            request('read', random.choice(known), 'SELECT key FROM shop.ledger WHERE key = %s', rows=known is not absent)


def audit(session):
    def entries():
        return [json.loads(line) for line in open(path) if line.endswith('\n')]

    def keys(entries, kind):
        return {entry['key'] for entry in entries if entry['kind'] == kind and 'error' not in entry}

    before = entries()
    stored = {row.key for row in session.execute('SELECT key FROM shop.ledger')}
    doomed = {entry['key'] for entry in entries() if entry['kind'] == 'deleting'}
    print(json.dumps(sorted(keys(before, 'write') - doomed - stored | keys(before, 'delete') & stored)))


session = connect()
if mode == 'audit':
    audit(session)
    session.cluster.shutdown()
else:
    threads = [threading.Thread(target=client, args=(session, itertools.count(time.time_ns() + i, CLIENTS)))
               for i in range(CLIENTS)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
