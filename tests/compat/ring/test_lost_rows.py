"""The diagnosis reports rows that were lost with all their replicas."""
import re

import pytest

from admin_client import nodetool
from console_client import get
from ring_changes import host_id
from rings import execute
from shops import LOGS, a_shop, corrupt_orders, logs_of, stop, write_logs
from waiting import eventually

pytestmark = pytest.mark.rings


def lost(node):
    return [reason['keyspaces'][0] for reason in get(node, 'diagnosis')['reasons'] if reason['kind'] == 'rows_lost']


def test_a_loss_is_reported_until_an_earlier_backup_is_restored(tmp_path):
    with a_shop(config=f'backup_destination: file://{tmp_path}\n') as ring:
        first, second, third = ring.nodes
        write_logs(ring)
        execute(ring, first, "CREATE KEYSPACE bare WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        ring.nodetool(first, 'backup', '--name', 'before')
        removed = host_id(ring, third)
        stop(ring, third)
        assert 'incomplete' in (done := nodetool(first, 'backup', '--name', 'during')).stdout + done.stderr
        ring.nodetool(first, 'removenode', removed)
        assert logs_of(ring) < LOGS and lost(first) == lost(second) == ['logs']
        done = nodetool(second, 'diagnose')
        assert done.returncode == 3 and re.search(r'(?s)CRITICAL \(rows_lost\).*keyspace logs.*restore --merge', done.stdout)

        ring.nodetool(first, 'backup', '--name', 'after')
        ring.nodetool(first, 'restore', '--keyspace', 'logs', '--merge', 'after')
        assert lost(second) == ['logs']
        ring.nodetool(first, 'restore', '--keyspace', 'logs', '--merge', '--allow-missing', 'during')
        assert logs_of(ring) < LOGS and lost(first) == lost(second) == ['logs']
        ring.nodetool(first, 'restore', '--keyspace', 'logs', '--merge', 'before')
        assert logs_of(ring) == LOGS and lost(first) == lost(second) == []


def test_the_retention_keeps_the_backups_from_before_a_loss(tmp_path):
    config = f'backup_destination: file://{tmp_path}\nbackup_retention: 1\nbackup_retention_includes_manual: true\n'
    with a_shop(config=config) as ring:
        first, second, third = ring.nodes

        def kept_after(name, node):
            ring.nodetool(node, 'backup', '--name', name)
            return set(re.findall(r'(?m)^(b\d)\b', ring.nodetool(node, 'listbackups')))

        write_logs(ring)
        assert kept_after('b1', first) == {'b1'}
        removed = host_id(ring, third)
        stop(ring, third)
        ring.nodetool(first, 'removenode', removed)
        assert kept_after('b2', first) == {'b1', 'b2'}
        assert kept_after('b3', second) == {'b1', 'b3'}
        ring.nodetool(first, 'restore', '--keyspace', 'logs', '--merge', 'b1')
        assert logs_of(ring) == LOGS
        assert kept_after('b4', first) == {'b4'}


def test_the_scrub_of_an_only_replica_is_reported_until_the_loss_is_accepted():
    with a_shop(1) as ring:
        node = ring.nodes[0]
        ring.nodetool(node, 'scrub')
        assert lost(node) == []
        corrupt_orders(ring, node)
        ring.nodetool(node, 'scrub')
        node.restart()
        eventually(lambda: lost(node) == ['shop'])
        assert nodetool(node, 'diagnose', '--accept-loss', 'shpo').returncode != 0
        ring.nodetool(node, 'diagnose', '--accept-loss', 'system_auth')
        assert lost(node) == ['shop']
        ring.nodetool(node, 'diagnose', '--accept-loss', 'shop')
        node.restart()
        assert lost(node) == []
