"""Cluster-wide operations: what excludes what, their list, and cancelling them."""
import concurrent.futures
import contextlib
import socket

import pytest

from admin_client import ask
from backup_clusters import BackupCluster, started
from monitor_client import get
from releases import PREVIOUS, with_release
from restart_runs import ended_run, post, start_run, starts
from waiting import eventually

pytest_plugins = ['browser']
pytestmark = pytest.mark.rings
DATA = '''CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
    CREATE TABLE ks.t (k int PRIMARY KEY);''' + ';'.join(f'INSERT INTO ks.t (k) VALUES ({k})' for k in range(30))


def operations(node):
    return {op['kind']: op for op in get(node, 'operations')['operations']}


def await_listed(node, kind, status=''):
    return eventually(lambda: (op := operations(node).get(kind)) and status in op['status'] and op)


def ended_job(cluster, node):
    return eventually(lambda: (job := cluster.status(node)['jobs'][0])['state'] != 'running' and job)


def await_first_turn(leader):
    start_run(leader, 'pause_s=3600')
    eventually(lambda: get(leader, 'cluster/restart')['nodes'][0]['state'] == 'done')


@pytest.fixture(scope='module')
def cluster(tmp_path_factory):
    with started(3, tmp_path_factory.mktemp('backups').as_uri()) as cluster:
        cluster.execute(DATA)
        cluster.disconnect()
        yield cluster


@pytest.mark.parametrize('command, remains', [
    (['backup', '--name', 'b'], 'the next purge deletes its files'), (['restore', 'b'], 'Nothing was changed')])
def test_no_node_restarts_during_a_job_until_it_is_cancelled(command, remains):
    with contextlib.ExitStack() as stack:
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor())
        silent = stack.enter_context(socket.create_server(('127.0.0.1', 0)))
        cluster = stack.enter_context(started(2, f's3://bucket?endpoint=http://127.0.0.1:{silent.getsockname()[1]}',
                                              environment={'AWS_ACCESS_KEY_ID': 'id', 'AWS_SECRET_ACCESS_KEY': 'secret'}))
        leader, other = cluster.nodes
        job = pool.submit(cluster.refusal, *command)
        stack.enter_context(silent.accept()[0])  # the job has claimed the nodes, and now hangs
        op = await_listed(other, command[0])
        assert op['leader'] == leader.host and op['title'].endswith('backup b')
        for path in 'restart', 'cluster/restart':
            refusal = post(other, path)
            assert refusal.status == 409 and f"The {op['title']} on node {leader.host} is in progress" in refusal.text
        if command[0] == 'restore':
            assert 'restore of backup b' in cluster.refusal('decommission', '--force', node=1)

        assert f"Cancelling the {op['title']}" in cluster.tool('operations', 'cancel', op['id'], node=1)
        assert 'it was cancelled' in job.result() and remains in job.result()
        eventually(lambda: cluster.tool('operations', node=1) == 'No operation is running\n')
        assert 'No running operation' in cluster.refusal('operations', 'cancel', op['id'])
        assert post(other, 'restart').status == 200
        eventually(lambda: starts(other) == 2)


def test_a_backup_waits_for_a_rolling_restart(cluster):
    first, second, third = cluster.nodes
    await_first_turn(first)
    assert post(second, 'backups/create?name=late&wait=false').status == 200
    await_listed(third, 'backup', f'Waiting for the rolling restart on node {first.host}')
    rolling = await_listed(second, 'rolling_restart')
    eventually(lambda: f"{rolling['id']} rolling restart {first.host} 33%" in ' '.join(cluster.tool('operations', node=2).split()))
    assert 'rolling restart' in cluster.refusal('decommission', '--force', node=2)
    assert 'Give no argument' in cluster.refusal('operations', 'cancel')

    assert 'The remaining nodes keep running' in cluster.tool('operations', 'cancel', rolling['id'], node=2)
    assert ended_run(first)['state'] == 'cancelled'
    assert ended_job(cluster, 1)['state'] == 'succeeded' and not cluster.backups()['late']['missing_nodes']


def test_a_waiting_node_joins_after_a_rolling_restart():
    """The restart does not wait for the joining node in turn."""
    cluster = BackupCluster(3, None)
    first, second, joining = cluster.nodes
    try:
        first.start()
        second.start()
        cluster.wait_states({'UN': 2}, [first, second])
        cluster.execute(DATA)
        cluster.disconnect()
        start_run(first, 'pause_s=20')
        eventually(lambda: get(first, 'cluster/restart')['nodes'][0]['state'] == 'done')
        joining.start()
        assert joining.log_lines('JOINING: waiting', 'rolling restart')
        assert ended_run(first)['state'] == 'completed'
        eventually(lambda: starts(first) == 2)
        cluster.wait_states({'UN': 3})
    finally:
        cluster.remove()


def test_the_dashboard_cancels_an_operation(browser, cluster):
    first, second, _ = cluster.nodes
    await_first_turn(first)
    page = browser.open(second, 'activity?view=operations')
    page.getByRole('row', name=f'rolling restart {first.host}').getByRole('button', name='Cancel').click()
    page.getByRole('dialog').getByRole('button', name='Cancel operation').click()
    page.getByText('The remaining nodes keep running').waitFor()
    page.getByText('No backup, restore, restart or ring change is running.').waitFor()
    assert ended_run(first)['state'] == 'cancelled'


@with_release(PREVIOUS)
def test_either_release_leads_jobs_and_restarts(earlier, tmp_path):
    cluster = BackupCluster(2, tmp_path.as_uri())
    old, new = cluster.nodes
    old.path = earlier
    try:
        cluster.start()
        cluster.execute(DATA)
        for leader in 0, 1:
            assert ask(cluster.nodes[leader], f'POST /api/v1/backups/create?name=b{leader}&wait=false').status == 200
        for leader in 0, 1:
            assert ended_job(cluster, leader)['state'] == 'succeeded'
            cluster.tool('restore', f'b{leader}', '--table', 'ks.t', '--as', f'copy{leader}', node=leader)
            assert cluster.execute(f'SELECT count(*) FROM ks.copy{leader}') == [(30,)]
        cluster.disconnect()
        for leader in new, old:
            start_run(leader, 'pause_s=0')
            assert ended_run(leader)['state'] == 'completed'
        eventually(lambda: [starts(old), starts(new)] == [3, 3])
    finally:
        cluster.disconnect()
        cluster.remove()
