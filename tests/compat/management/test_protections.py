"""diagnose reports members that differ in what protects them, and a node that refuses writes for any reason."""
import contextlib
import itertools
import re

import pytest

import wire
from admin_client import nodetool
from conftest import require_program
from monitor_client import configure, get, reasons
from rings import SOON_SURE, Ring, change_config
from small_disks import CrampedNode
from waiting import eventually

from cassandra.auth import PlainTextAuthProvider

PASSWORDS = 'authenticator: PasswordAuthenticator\n'


def differences(node, where='reasons'):
    return {re.search(r'their (\w+)', found['text'])[1]: found for found in get(node, 'diagnosis')[where]
            if found['kind'] == 'protection_differs'}


@pytest.fixture
def make_ring():
    with contextlib.ExitStack() as stack:
        def make(n):
            ring = Ring(n, SOON_SURE)
            stack.callback(ring.remove)
            return ring
        yield make


@pytest.mark.rings
def test_a_node_that_was_set_up_without_the_protections(make_ring, tmp_path):
    ring = make_ring(3)
    first, _, fresh = ring.nodes
    for node in ring.nodes[:2]:
        destination = f'file://{tmp_path}{"/" * (node is first)}'
        configure(node, f'{PASSWORDS}authorizer: CassandraAuthorizer\nbackup_destination: {destination}\n')
    ring.start()
    found = eventually(lambda: len(found := differences(first)) == 3 and '2 nodes' in found['logins']['evidence'] and found)
    assert {subject: reason['nodes'] for subject, reason in found.items()} == dict.fromkeys(
        ['logins', 'permissions', 'backups'], [fresh.host])
    assert found['logins']['evidence'] == f'authenticator is PasswordAuthenticator on 2 nodes, the default on node {fresh.host}.'
    assert found['backups']['evidence'] == \
        f'backup_destination is file://{tmp_path} on 2 nodes, the default on node {fresh.host}.'
    fresh.stop()
    fresh.start()  # a restart is no change
    eventually(lambda: differences(fresh).keys() == found.keys())
    told = nodetool(fresh, 'diagnose')
    assert told.returncode == 3 and 'WARNING (protection_differs): The nodes differ in their logins.' in told.stdout

    fresh.stop()
    configure(fresh, f'backup_destination: file://{tmp_path}\nbackup_retention: 30\n')
    fresh.start()  # a change of one subject excuses no other
    eventually(lambda: differences(first, 'notices').keys() == {'backups'})
    assert differences(first).keys() == {'logins', 'permissions'}

    assert 'roles_unreplicated' not in reasons(first)
    with ring.cluster(first, auth_provider=PlainTextAuthProvider('cassandra', 'cassandra')) as c:
        session = c.connect()
        session.execute("ALTER KEYSPACE system_auth WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        eventually(lambda: 'roles_unreplicated' in reasons(first))
        assert 'roles_unreplicated' not in reasons(fresh)
        session.execute("ALTER KEYSPACE system_auth WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
    eventually(lambda: 'roles_unreplicated' not in reasons(first))


@pytest.mark.rings
def test_masks_and_the_filters_of_the_audit_log_are_compared(make_ring):
    ring = make_ring(2)
    configure(ring.nodes[1], 'dynamic_data_masking_enabled: true\naudit_logging_options:\n  excluded_users: ann\n')
    ring.start()
    found = eventually(lambda: len(found := differences(ring.nodes[0])) == 2 and found)
    assert 'dynamic_data_masking_enabled' in found['permissions']['evidence']
    assert 'excluded_users' in found['audit']['evidence'] and 'ann' not in found['audit']['evidence']


@pytest.mark.rings
def test_a_rolling_change_is_a_notice(make_ring, tmp_path):
    ring = make_ring(2)
    ring.start()
    first, second = ring.nodes
    setting = f'backup_destination: file://{tmp_path}\n'
    configure(first, setting)
    for _ in range(2):  # the change is remembered
        first.stop()
        first.start()
        ring.wait_states({'UN': 2})
        eventually(lambda: differences(second, 'notices') and nodetool(second, 'diagnose').returncode == 0)
        assert 'NOTICE (protection_differs): The nodes differ in their backups.' in nodetool(second, 'diagnose').stdout
    first.stop()
    change_config(first, setting, '')
    first.start()
    ring.wait_states({'UN': 2})
    eventually(lambda: not (told := get(second, 'diagnosis'))['missing'] and not told['notices'] and not told['reasons'])


@pytest.mark.rings
def test_a_removed_authenticator_is_a_warning_at_once(make_ring):
    ring = make_ring(2)
    first, second = ring.nodes
    for node in ring.nodes:
        configure(node, PASSWORDS)
    ring.start()
    second.stop()
    change_config(second, PASSWORDS, '')
    second.start()
    eventually(lambda: differences(first).keys() == {'logins'})


def test_a_disk_without_inodes_is_reported():
    node = CrampedNode(require_program())
    with contextlib.ExitStack() as stack:
        stack.callback(node.remove)
        node.mount(stack, mib=512, inodes=500)
        node.start()
        stack.callback(node.kill)
        c = stack.enter_context(wire.Connection(node))
        c.ask("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        c.ask('CREATE TABLE ks.t (k int PRIMARY KEY, v text)')
        with pytest.raises(OSError):
            for i in itertools.count():
                (node.disk / f'other-{i}').touch()
        for k in range(1000):  # until the commit log needs another segment
            c.send(wire.query(f"INSERT INTO ks.t (k, v) VALUES ({k}, '{'x' * 500_000}')"))
            if c.answer()[0] == wire.ERROR:
                break
        assert 'df -i' in eventually(lambda: reasons(node).get('disk_filling'))['evidence']
        for path in node.disk.glob('other-*'):
            path.unlink()
        eventually(lambda: 'disk_filling' not in reasons(node))
