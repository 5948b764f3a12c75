"""Follows the runbooks for a node that is down, lost, full, corrupt or refused, on secured clusters."""
import contextlib
import itertools
import pathlib
import random
import re
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime

import pytest

from backup_clusters import CONTINUOUS
from conftest import ROOT, require_program
from driver import cluster_of
from joining import configure, lose_disk
from ring_changes import host_id
from rings import change_config
from runbooks import INTRODUCTION, Runbook
from secured import (APPLICATION, SecuredRing, assert_protected, client_options, copy_configuration, create_roles,
                     give_certificate, nodetool, note_of, run_on, secure)
from shops import (LOGS, ORDERS, a_secured_shop, assert_shop_works, back_up, corrupt_orders, logs_of, orders_on, place_orders, stop,
                   write_logs, write_orders)
from small_disks import CrampedNode
from table_files import damage
from waiting import eventually

from cassandra import ConsistencyLevel as CL

pytestmark = pytest.mark.rings

LATER = set(range(2000, 2100))


@pytest.fixture
def backups(tmp_path):
    return f'backup_destination: file://{tmp_path}\n'


def refusal(node):
    node.launch()
    assert node.process.wait(60) == 1
    return node.log_lines('iliond: ')[-1]


def test_a_node_is_down():
    with a_secured_shop() as ring:
        book, third = Runbook('runbooks/node-down', ring.nodes), ring.nodes[2]
        stop(ring, third)
        place_orders(ring, LATER)
        book.run(INTRODUCTION, until_shown=True)
        book.run('1')
        book.run('2', on=third)
        book.run('3', on=third)
        book.run('4', until_shown=True)
        book.run('5', until_shown=True)
        book.assert_followed()
        assert orders_on(ring, third) == ORDERS | LATER
        assert_shop_works(ring, ORDERS | LATER)


@pytest.mark.parametrize('at_own_address', [True, False])
def test_replace_a_node(at_own_address, backups):
    """The new node gets the writes from before and during the replacement, without a manual repair."""
    with a_secured_shop(spares=1, config=backups) as ring, ring.cluster(ring.nodes[0], APPLICATION) as cluster, \
            ThreadPoolExecutor(1) as pool:
        write_logs(ring)
        book, old = Runbook('runbooks/replace-node', ring.nodes, back_up(ring)), ring.nodes[2]
        new, session, written = old if at_own_address else ring.nodes[3], cluster.connect(), set(ORDERS)
        stop(ring, old)
        book.run('1')
        copy_configuration(ring.nodes[0], new)
        if at_own_address:
            book.run('On the same machine', on=new)
            book.shows(INTRODUCTION, refusal(new))
        replacing = pool.submit(book.run, '3', on=new)
        for key in itertools.takewhile(lambda _: not replacing.done(), itertools.count(len(ORDERS))):
            write_orders(session, [key])
            written.add(key)
        replacing.result()
        book.run('4', on=new)
        assert 'replace_address' not in pathlib.Path(new.dir, 'default').read_text()
        eventually(lambda: orders_on(ring, new) == written)
        ring.wait_states({'UN': 3}, [*ring.nodes[:2], new])
        assert logs_of(ring) < LOGS
        book.run('5', on=new)
        book.run('6', until_shown=True)
        book.assert_followed(except_steps=() if at_own_address else (INTRODUCTION, 'On the same machine'))
        assert logs_of(ring) == LOGS
        assert_shop_works(ring, written)


def last_point(ring):
    return ['1970-01-01T00:00:00Z', *re.findall(r'to (\S+) can be restored', ring.nodetool(ring.nodes[0], 'listbackups'))][-1]


def test_a_majority_is_lost(backups):
    """Only the continuous backup has the lost rows, and the newest backup is from after the loss."""
    with a_secured_shop(config=backups + CONTINUOUS) as ring:
        book, (survivor, *lost) = Runbook('runbooks/majority-lost', ring.nodes, back_up(ring)), ring.nodes
        write_logs(ring)
        written_s = time.time()
        eventually(lambda: datetime.fromisoformat(last_point(ring)).timestamp() > written_s)
        lost_id = host_id(ring, lost[1])
        stop(ring, *lost)
        for node in lost:
            lose_disk(node)
        book.run(INTRODUCTION)
        refused = nodetool(survivor, '-u', 'monitor', '-pw', 'a third secret', 'status')
        assert refused.returncode == 1 and refused.stderr.splitlines()[0].endswith(
            "To get in without them, run nodetool on the node's own machine without a username or a certificate, "
            "as root or the node's user")
        book.shows(INTRODUCTION, nodetool(survivor, 'removenode', lost_id).stderr)
        assert '/runbooks/majority-lost.md' in nodetool(survivor, 'diagnose').stdout
        book.names['2027-01-04T09:41:07Z'] = last_point(ring)
        for step in '1234':
            book.run(step)
        book.run('5', on=lost[0])
        ring.wait_states({'UN': 2}, [survivor])
        place_orders(ring, LATER, CL.QUORUM)
        book.run('5', on=lost[1])
        ring.wait_states({'UN': 3})
        book.run('6')
        assert [orders_on(ring, node) for node in ring.nodes] == [ORDERS | LATER] * 3 and logs_of(ring) < LOGS
        ring.nodetool(survivor, 'backup')
        book.run('7')
        book.run('8')
        book.run('9', until_shown=True)
        book.assert_followed()
        assert logs_of(ring) == LOGS
        assert_shop_works(ring, ORDERS | LATER)


def test_a_stricter_admin_login_names_the_way_in():
    with contextlib.ExitStack() as stack:
        ring = SecuredRing(3)
        stack.callback(ring.remove)
        first = ring.install()[0]
        configure(first, 'admin_login: except_monitoring\n')
        first.start()
        assert 'requires a role name and a password' in nodetool(first, 'info').stderr
        refused = nodetool(first, '-u', 'admin', '-pw', 'a long secret', 'info')
        assert refused.returncode == 1 and 'restart the node with admin_login: remote, and run' in refused.stderr
        assert 'Unable to perform authentication' in refused.stderr and 'Check the role' not in refused.stderr
        change_config(first, 'except_monitoring', 'remote')
        ring.nodetool(first.restart(), 'info')


def test_a_certificate_expires():
    with a_secured_shop(1) as ring:
        book, node = Runbook('runbooks/certificate-expires', ring.nodes), ring.nodes[0]
        give_certificate(node, days=20)
        ring.nodetool(node, 'reloadssl')
        book.run(INTRODUCTION, until_shown=True)
        give_certificate(node)
        book.run('2')
        book.run('3', until_shown=True)
        book.assert_followed()
        assert_shop_works(ring)


def first_refusal(insert):
    """Writes can also time out while the node searches for garbage."""
    for _ in range(1000):
        try:
            insert()
        except Exception as error:
            if 'cannot free space as fast' not in str(error):
                return str(error)
    pytest.fail('the disk did not fill')


def test_a_disk_is_full():
    with contextlib.ExitStack() as stack:
        node = CrampedNode(require_program())
        stack.callback(node.remove)
        secure(node)
        node.mount(stack, 32)
        create_roles(node.start(), 1)
        for table in 'events', 'orders':
            run_on(node, 'cqlsh', '-e', f'CREATE TABLE shop.{table} (k int PRIMARY KEY, v blob, note text)').check_returncode()
        cluster = stack.enter_context(cluster_of(node, **client_options(APPLICATION)))
        session, written = cluster.connect('shop'), set()
        inserts = {table: session.prepare(f'INSERT INTO {table} (k, v, note) VALUES (?, ?, ?)') for table in ('events', 'orders')}

        def insert(table, key):
            session.execute(inserts[table], (key, random.Random(key).randbytes(50000), note_of(key)))
            written.add((table, key, note_of(key)))

        for key in range(250):
            insert('events', key)
        session.execute('TRUNCATE events')
        keys = itertools.count()

        def fill():
            return first_refusal(lambda: insert('orders', next(keys)))

        book = Runbook('runbooks/disk-full', [node])
        book.shows(INTRODUCTION, fill())
        # Merges resume after a refusal. If they free a little space, the node takes writes again.
        book.run('1', until_shown=True, before_each=fill)
        book.run('Snapshots')
        book.run('Garbage')
        book.run('3', until_shown=True)
        book.assert_followed()
        session = cluster.connect('shop')
        insert('orders', -1)
        assert {('orders', *row) for row in session.execute('SELECT k, note FROM orders')} >= {
            row for row in written if row[0] == 'orders'}
        assert_protected(node)


def test_a_file_is_corrupt_and_heals():
    with a_secured_shop() as ring:
        book, (_, second, third) = Runbook('runbooks/corrupt-file', ring.nodes), ring.nodes
        stop(ring, second)
        corrupt_orders(ring, third)
        assert nodetool(third, 'verify').returncode == 2
        book.run(INTRODUCTION, until_shown=True)
        book.run('1', on=third, until_shown=True)
        book.run('2', on=second, only='systemctl')
        book.run('2', on=third, only='grep', until_shown=True)
        book.run('4', on=third, until_shown=True)
        book.assert_followed(except_steps=['3'])
        assert orders_on(ring, third) == ORDERS
        assert_shop_works(ring)


def test_a_file_without_another_replica_is_corrupt(backups):
    with a_secured_shop(1, config=backups) as ring:
        book, node = Runbook('runbooks/corrupt-file', ring.nodes, back_up(ring)), ring.nodes[0]
        corrupt_orders(ring, node)
        book.run('3')
        book.run('4', until_shown=True)
        assert_shop_works(ring)


def test_a_node_will_not_start():
    """It has two faults, and reports one after the other."""
    with a_secured_shop() as ring:
        book, node = Runbook('runbooks/node-will-not-start', ring.nodes), ring.nodes[2]
        node.kill()
        written = {path: len(path.read_bytes().rstrip(b'\0')) for path in pathlib.Path(node.dir).glob('commitlog/CommitLog-*')}
        segment = max(written, key=written.get)
        damage(segment, written[segment] / 2 / segment.stat().st_size)
        configure(node, 'concurent_reads: 32\n')

        refusal(node)
        book.run('1', on=node)
        change_config(node, 'concurent_reads', 'concurrent_reads')
        book.run('A wrong setting', on=node)
        book.shows('A corrupt commit log segment', refusal(node))
        book.names['CommitLog-1.log'] = segment.name
        book.run('A corrupt commit log segment', on=node)
        book.run('3', on=node)
        book.run('4', on=node, until_shown=True)
        book.assert_followed()
        eventually(lambda: node.log_lines('has repaired'), node.log)
        assert orders_on(ring, node) == ORDERS
        assert_shop_works(ring)


def test_typing_mistakes_have_their_rows():
    """No other row of the runbook's table matches their messages."""
    rows = re.findall(r'(?m)^\| (.*?`.*?) \| (.*?) \|', (ROOT / 'docs/runbooks/node-will-not-start.md').read_text())
    changed, wrong = 'A setting has changed since the first start.', "A setting's file or address is wrong."
    with a_secured_shop(1) as ring:
        node = ring.nodes[0]
        node.stop()
        pathlib.Path(node.dir, 'conf/cassandra-rackdc.properties').write_text('dc=other\nrack=rack1\n')
        for right, mistaken, cause in [
                ('num_tokens: 16', 'num_tokens: 61', changed), ('name: Shop', 'name: Shpo', changed),
                ('num_tokens: 16', 'num_tokens: 16\nendpoint_snitch: GossipingPropertyFileSnitch', changed),
                ('conf/node.pem', 'conf/nod.pem', wrong), ('listen_address: 127.0.0.1', 'listen_address: 192.0.2.1', wrong)]:
            change_config(node, right, mistaken)
            message = refusal(node)
            change_config(node, mistaken, right)
            assert [row[1] for row in rows if any(words in message for words in re.findall('`(.*?)`', row[0]))] == [cause], message
