"""Follows the manual's procedures for ring changes, disk space and SSTables."""
import os
import re

import pytest

from operator_nodes import nodetool
from runbooks import Runbook
from secured import assert_protected, copy_configuration
from shops import ORDERS, a_secured_shop, a_shop, assert_shop_works, corrupt_orders, orders_file, orders_on, place_orders, stop

pytestmark = pytest.mark.rings


@pytest.mark.parametrize('removal', ['Remove a live node', 'Remove a dead node'])
def test_a_node_is_added_and_removed(removal):
    with a_secured_shop(spares=1) as ring:
        book, (*members, new) = Runbook('operate/topology', ring.nodes), ring.nodes
        copy_configuration(members[0], new)
        book.run('Add a node', on=new)
        assert_protected(new)
        book.run('Cleanup')
        if removal == 'Remove a dead node':
            stop(ring, new)
        book.run(removal, on=new if new.running else members[0])
        ring.wait_states({'UN': 3}, members)
        assert [orders_on(ring, node) for node in members] == [ORDERS] * 3
        new.stop()
        assert_shop_works(ring)


def test_managing_disk_space():
    with a_shop(1) as ring:
        book, node = Runbook('reference/disk-space', ring.nodes), ring.nodes[0]
        Runbook('operate/snapshots', ring.nodes).run('Take a snapshot', only='--ttl')
        before = live_bytes(book)
        with ring.cluster(node) as cluster:
            cluster.connect().execute('ALTER TABLE shop.orders DROP v')
        book.run('Get space back')
        assert live_bytes(book) < before
        book.assert_followed()


def live_bytes(book):
    book.run('What takes space')
    return int(re.search(r'\(live\): (\d+)', book.run('What takes space', only='tablestats'))[1])


def test_checking_sstables():
    with a_shop(1) as ring:
        book, node = Runbook('reference/corruption', ring.nodes), ring.nodes[0]
        ring.nodetool(node, 'flush')
        book.run('Look at a partition')
        corrupt_orders(ring, node)
        book.run('Find corruption')
        assert nodetool(node, 'verify').returncode == 2

        place_orders(ring, ORDERS)
        node.stop()
        os.truncate(orders_file(node), 1000)
        node.launch()
        assert node.process.wait(60) == 1
        book.run('If corruption prevents the start')
        book.assert_followed()
        assert orders_on(ring, node) == ORDERS
