"""Follows the procedures for backups, and the runbooks for a deletion, a failed backup and a lost cluster, on secured clusters."""
import contextlib
import re
import subprocess
import time

import pytest

from backup_clusters import CONTINUOUS, moment
from manual_blocks import blocks
from runbooks import INTRODUCTION, Runbook
from secured import SecuredBackupCluster
from waiting import eventually

pytestmark = pytest.mark.backups

ORDERS = 'SELECT * FROM shop.orders'
LATER_ORDER = "INSERT INTO shop.orders (customer, id, total) VALUES ('hooli', 1, 1)"
BEFORE_DELETION = '2027-01-04T06:20:10Z'


@contextlib.contextmanager
def empty_cluster(directory, config=CONTINUOUS, nodes=3, is_new=False):
    cluster = SecuredBackupCluster(nodes, directory.as_uri(), config)
    try:
        cluster.start(is_new=is_new)
        yield cluster
    finally:
        cluster.disconnect()
        cluster.remove()


@contextlib.contextmanager
def backed_up(directory, config=CONTINUOUS):
    """Some of its orders are newer than the backup."""
    with empty_cluster(directory, config) as cluster:
        cluster.create_orders()
        cluster.tool('backup', '--name', 'monday')
        cluster.execute("UPDATE shop.orders SET total = 7 WHERE customer = 'acme' AND id = 8")
        yield cluster


def test_the_procedures_for_backups(tmp_path):
    settings = blocks('backup-restore.md', 'yaml')[0].partition('\n')[2] + 'backup_continuous_interval: 500ms\n'
    subprocess.run(['bash', '-c', blocks('backup-restore.md', 'sh')[0]], cwd=tmp_path, check=True)
    with empty_cluster(tmp_path, f'{settings}backup_key_file: {tmp_path}/backup.key\n') as cluster:
        book = Runbook('operate/backup-restore', cluster.nodes)
        cluster.create_orders()
        saved = cluster.rows(ORDERS)
        book.run('Take a backup')
        book.run('Restore')
        assert cluster.rows('SELECT * FROM shop.orders_monday') == saved
        cluster.execute(LATER_ORDER)
        expected, book.names['2027-01-04T11:55:00Z'] = cluster.rows(ORDERS), moment()
        cluster.execute('TRUNCATE shop.orders')
        book.run('Point-in-time restore', only='listbackups', until_shown=True)
        book.run('Point-in-time restore', only='--at')
        assert cluster.rows(ORDERS) == expected
        book.run('Deleting')
        book.assert_followed()


def test_the_commands_for_snapshots(tmp_path):
    """storage/test_backup_recipes.py runs the page's scripts."""
    with empty_cluster(tmp_path, nodes=1) as cluster:
        cluster.create_orders()
        book = Runbook('operate/snapshots', cluster.nodes)
        book.run('Take a snapshot')
        book.assert_followed()
        assert 'before-upgrade' not in cluster.tool('listsnapshots')


def delete(cluster, statement):
    """Returns the runbook, and the orders that must be there in the end."""
    rows = cluster.rows(ORDERS)
    book = Runbook('runbooks/undo-deletion', cluster.nodes, {BEFORE_DELETION: moment()})
    cluster.execute(f'{statement}; {LATER_ORDER}')
    book.run(INTRODUCTION)
    return book, sorted(rows + [('hooli', 1, 1, None)], key=repr)


def test_undo_a_truncation_by_its_snapshot(tmp_path):
    with backed_up(tmp_path) as cluster:
        book, expected = delete(cluster, 'TRUNCATE shop.orders')
        book.run('1', until_shown=True)
        for node in cluster.nodes:
            book.run('2', on=node)
        book.run('5')
        book.assert_followed(except_steps=('3', '4'))
        cluster.assert_shop_works(expected)


@pytest.mark.parametrize('statement, commands', [
    ("DELETE FROM shop.orders WHERE customer = 'acme'", ('token(', 'COPY shop.orders_before', 'COPY shop.orders FROM')),
    ('TRUNCATE shop.orders', ('--merge',))], ids=['delete', 'truncate'])
def test_undo_a_deletion_by_a_backup(tmp_path, statement, commands):
    with backed_up(tmp_path) as cluster:
        book, expected = delete(cluster, statement)
        book.run('3')
        for command in commands:
            book.run('4', only=command)
        book.run('5')
        cluster.assert_shop_works(expected)


def test_a_backup_failed(tmp_path):
    mounted, away = tmp_path / 'shop', tmp_path / 'unmounted'
    mounted.mkdir()
    with backed_up(mounted) as cluster:
        book = Runbook('runbooks/backup-failed', cluster.nodes)
        orders = cluster.rows(ORDERS)
        mounted.rename(away)
        book.run('1')
        book.shows(INTRODUCTION, book.execute('nodetool diagnose', cluster.nodes[0])[1])
        away.rename(mounted)
        book.run('3')
        book.run('4', until_shown=True)
        book.assert_followed()
        cluster.assert_shop_works(orders)


def test_the_cluster_is_lost(tmp_path):
    settings = CONTINUOUS + 'backup_schedule: daily\nbackup_retention: 1\n'
    with backed_up(tmp_path, settings) as lost:
        expected = lost.rows(ORDERS)
        time.sleep(2)  # the periods are listed in whole seconds
        lost.uploaded_moment(0, 1, 2)
        for node in lost.nodes:
            node.kill()
        book = Runbook('runbooks/cluster-lost', lost.nodes)
        book.run(INTRODUCTION)
    with empty_cluster(tmp_path, settings, nodes=2, is_new=True) as cluster:
        book.nodes = cluster.nodes
        book.names['2027-01-04T09:41:07Z'] = re.findall(r'to (\S+) can be restored', book.run('2'))[-1]
        for step in '345':
            book.run(step)
        book.assert_followed()
        cluster.assert_shop_works(expected)

        cluster.execute(LATER_ORDER)
        eventually(lambda: not any(cluster.status(i)['log_behind'] for i in (0, 1)))
        cluster.tool('restore', '--at', moment(), '--table', 'shop.orders', '--as', 'again')
        assert cluster.rows('SELECT * FROM shop.again') == cluster.rows(ORDERS) and 'monday' in cluster.backups()
