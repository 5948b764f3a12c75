"""A session of the Python driver that returns tuples and never retries."""
import threading

import pytest
from cassandra.cluster import Cluster, ExecutionProfile, EXEC_PROFILE_DEFAULT
from cassandra.policies import FallthroughRetryPolicy, RoundRobinPolicy
from cassandra.query import tuple_factory

import clients


def connect(node, version=4):
    profile = ExecutionProfile(load_balancing_policy=RoundRobinPolicy(),
                               retry_policy=FallthroughRetryPolicy(), row_factory=tuple_factory,
                               request_timeout=30)
    return Cluster([node.host], port=node.native_port, protocol_version=version,
                   execution_profiles={EXEC_PROFILE_DEFAULT: profile}, **clients.PATIENT)


@pytest.fixture
def session(node, request):
    """Uses the keyspace `more`. The tests of a file share it, but not the files that share a node."""
    cluster = connect(node)
    try:
        s = cluster.connect()
        if getattr(node, 'last_file', request.path) != request.path:
            s.execute('DROP KEYSPACE IF EXISTS more')
        node.last_file = request.path
        s.execute("CREATE KEYSPACE IF NOT EXISTS more WITH replication = "
                  "{'class': 'SimpleStrategy', 'replication_factor': 1}")
        s.set_keyspace('more')
        yield s
    finally:
        cluster.shutdown()


def rows(result):
    return [tuple(r) for r in result]


def in_threads(n, fn):
    failed = []

    def run(i):
        try:
            fn(i)
        except Exception as e:  # noqa: BLE001: told below
            failed.append(e)
    threads = [threading.Thread(target=run, args=(i,)) for i in range(n)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    assert not failed, failed
