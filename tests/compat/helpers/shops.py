"""The cluster of the manual's procedures: the table shop.orders, with three replicas."""
import contextlib
import pathlib
import re

from hinted_rings import OWN_READS, own_rows, write
from rings import LONG_TIMEOUT, Ring, change_config, execute
from secured import APPLICATION, SecuredRing, note_of
from table_files import damage

from cassandra import ConsistencyLevel as CL
from cassandra.query import SimpleStatement

ORDERS, LOGS = set(range(2000)), set(range(100))
# A ring change waits for one write timeout.
CONFIG = OWN_READS + 'hints_flush_period: 100ms\nwrite_request_timeout: 500ms\ncounter_write_request_timeout: 500ms\n'


def write_orders(session, keys, level=CL.QUORUM):
    """In batches, because the driver is slow with TLS."""
    keys = list(keys)
    for some in (keys[i:i + 50] for i in range(0, len(keys), 50)):
        inserts = ' '.join(f'INSERT INTO shop.orders (k, v, note) VALUES ({k}, {k}, %s)' for k in some)
        session.execute(SimpleStatement(f'BEGIN UNLOGGED BATCH {LONG_TIMEOUT} {inserts} APPLY BATCH', consistency_level=level),
                        [note_of(k) for k in some])


def place_orders(ring, keys, level=CL.QUORUM):
    if isinstance(ring, SecuredRing):
        with ring.cluster(ring.nodes[0], APPLICATION) as cluster:
            return write_orders(cluster.connect(), keys, level)
    with ring.cluster(ring.nodes[0]) as cluster:
        write(cluster.connect(), keys, level, 'shop.orders')


def assert_shop_works(ring, keys=ORDERS):
    ring.assert_application_works('SELECT k, v, note FROM shop.orders', [(k, k, note_of(k)) for k in keys],
                                  f'DELETE FROM shop.orders {LONG_TIMEOUT} WHERE k = -1')


def orders_on(ring, node):
    return own_rows(ring, node, 'shop.orders')


def write_logs(ring):
    """Each of these rows has one replica."""
    with ring.cluster(ring.nodes[0]) as cluster:
        session = cluster.connect()
        session.execute("CREATE KEYSPACE logs WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        session.execute('CREATE TABLE logs.lines (k int PRIMARY KEY, v int)')
        write(session, LOGS, CL.ONE, 'logs.lines')


def logs_of(ring):
    return own_rows(ring, ring.nodes[0], 'logs.lines')


def back_up(ring):
    """Returns the names for a Runbook."""
    return {'20270104-061831': re.search(r'Backup (\S+) is complete', ring.nodetool(ring.nodes[0], 'backup'))[1]}


def orders_file(node):
    """The oldest SSTable."""
    return min(pathlib.Path(node.dir).glob('data/shop/orders-*/*-Data.ldb'))


def corrupt_orders(ring, node):
    ring.nodetool(node, 'flush', 'shop')
    damage(orders_file(node))


def stop(ring, *nodes):
    """Returns when the running nodes know it."""
    for node in nodes:
        node.stop()
    running = [node for node in ring.nodes if node.running]
    ring.wait_states({'UN': len(running), 'DN': len(nodes)}, running)


@contextlib.contextmanager
def a_shop(members=3, config=''):
    ring = Ring(members, CONFIG + config)
    try:
        for node in ring.nodes:
            change_config(node, 'num_tokens: 256', 'num_tokens: 16')
        ring.start()
        execute(ring, ring.nodes[0],
                f"CREATE KEYSPACE shop WITH replication = {{'class': 'NetworkTopologyStrategy', 'datacenter1': {members}}}",
                'CREATE TABLE shop.orders (k int PRIMARY KEY, v int)')
        place_orders(ring, ORDERS, CL.ALL)
        yield ring
    finally:
        ring.remove()


@contextlib.contextmanager
def a_secured_shop(members=3, spares=0, config=''):
    """The spare nodes follow the members in `nodes`. They are fresh installations, and are not started."""
    ring = SecuredRing(members + spares, CONFIG + config)
    try:
        ring.start(members)
        execute(ring, ring.nodes[0], 'CREATE TABLE shop.orders (k int PRIMARY KEY, v int, note text)')
        place_orders(ring, ORDERS, CL.ALL)
        yield ring
    finally:
        ring.remove()
