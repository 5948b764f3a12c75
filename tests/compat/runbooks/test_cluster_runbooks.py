"""Follows the runbooks for failing requests, a slow cluster and a stuck ring change, on secured clusters."""
import contextlib
import pathlib
import signal
import time

import pytest

from runbooks import INTRODUCTION, Runbook
from secured import SecuredBackupCluster, copy_configuration, get
from waiting import eventually

pytestmark = pytest.mark.rings

READ = '''cqlsh -e "CONSISTENCY QUORUM; SELECT total FROM shop.orders WHERE customer = 'acme' AND id = 4"'''


@contextlib.contextmanager
def shop(factor=None, spare_nodes=0):
    """Three running nodes, and some that are not started."""
    cluster = SecuredBackupCluster(3 + spare_nodes, None)
    try:
        cluster.start(3)
        cluster.create_orders(factor)
        yield cluster
    finally:
        cluster.disconnect()
        cluster.remove()


def test_requests_fail():
    with shop() as cluster:
        first, *others = cluster.nodes
        book = Runbook('runbooks/requests-fail', cluster.nodes)
        orders = cluster.rows(cluster.ORDERS)
        cluster.disconnect()
        for node in others:
            node.stop()
        cluster.wait_states({'UN': 1, 'DN': 2}, [first])
        errors = [book.execute(READ, first)[1] for _ in range(6)]
        book.shows(INTRODUCTION, errors[-1])
        book.run('1', until_shown=True)
        for node in others:
            book.run('2', on=node)
        book.run('3', until_shown=True)
        book.assert_followed()
        cluster.assert_shop_works(orders)


def test_the_cluster_is_slow():
    with shop() as cluster:
        first, _, last = cluster.nodes
        book = Runbook('runbooks/slow-cluster', cluster.nodes)
        cluster.tool('disableautocompaction', 'shop', 'orders')
        for i in range(14):
            cluster.execute(f"UPDATE shop.orders SET total = 1 WHERE customer = 'acme' AND id = {4 * i}")
            cluster.tool('flush', 'shop')
        cluster.execute('SELECT * FROM shop.orders WHERE total = 3 ALLOW FILTERING')
        orders = cluster.rows(cluster.ORDERS)

        def is_slow_query_logged():
            last.signal(signal.SIGSTOP)
            answer = cluster.session.execute_async("SELECT * FROM shop.orders WHERE customer = 'acme'")
            time.sleep(0.7)
            last.signal(signal.SIGCONT)
            answer.result()
            return first.log_lines('Slow query', 'WHERE customer = ?>')

        eventually(is_slow_query_logged)
        book.shows(INTRODUCTION, pathlib.Path(first.output).read_text())
        book.run('1', until_shown=True)
        for step in '234':
            book.run(step)
        for node in cluster.nodes:
            book.run('Block one partition', on=node, only='enable')
        for command in 'denylist add', 'cqlsh', 'denylist remove':
            book.run('Block one partition', only=command)
        book.run('5', until_shown=True)
        book.assert_followed()
        cluster.assert_shop_works(orders)


def stalls(node):
    return [reason for reason in get(node, 'diagnosis')['reasons'] if reason['kind'] == 'operation_stalled']


def ring_changes(node, subject):
    events = get(node, 'events')['events']
    return [event['text'] for event in events if event['kind'] == 'ring_change' and subject.host in event['text']]


def test_a_ring_change_is_stuck():
    """The fourth node waits for the third, which has one of two replicas of some rows."""
    with shop(factor=2, spare_nodes=1) as cluster:
        *_, absent, joining = cluster.nodes
        book = Runbook('runbooks/ring-change-stuck', cluster.nodes)
        orders = cluster.rows(cluster.ORDERS)
        cluster.disconnect()
        absent.stop()
        copy_configuration(cluster.nodes[0], joining)
        joining.launch()
        book.run(INTRODUCTION, until_shown=True)
        book.run('1', on=joining, until_shown=True)
        stalled = eventually(lambda: [r for r in stalls(cluster.nodes[0]) if f'/{absent.host}' in r['evidence']])
        assert [reason['nodes'] for reason in stalled] == [[joining.host]]
        eventually(lambda: 'operation_stalled' in [past['kind'] for past in get(cluster.nodes[0], 'events')['findings']])
        assert not ring_changes(cluster.nodes[0], joining)  # it waits without beginning one
        book.run('2', on=absent)
        cluster.wait_states({'UN': 4})
        changes = eventually(lambda: ring_changes(cluster.nodes[0], joining))
        assert changes.count(f'The ring change (/{joining.host} joins) began.') == 1
        book.run('3', until_shown=True)
        book.assert_followed()
        cluster.assert_shop_works(orders)
