"""internode_compression on real processes. The bytes are those that the kernel has counted."""
import contextlib
import pathlib
import re
import subprocess

import pytest

from handoffs import metric
from releases import PREVIOUS, with_release
from cassandra import ConsistencyLevel as CL
from cassandra.query import SimpleStatement
from rings import LONG_TIMEOUTS, SOON_SURE, Ring
from certificates import make_certificate

ROWS, TEXT = 40, 'the same words again ' * 1000
TOTAL = ROWS * len(TEXT)


@contextlib.contextmanager
def two_data_centers(setting, last_program=None):
    """The last of three nodes is in the other data center, and every node has every row."""
    ring = Ring(config=f'{SOON_SURE}{LONG_TIMEOUTS}endpoint_snitch: GossipingPropertyFileSnitch\n{setting}\n')
    try:
        for node, dc in zip(ring.nodes, ('near', 'near', 'far')):
            pathlib.Path(node.dir, 'conf/cassandra-rackdc.properties').write_text(f'dc={dc}\nrack=r\n')
        ring.nodes[2].path = last_program or ring.nodes[2].path
        ring.start()
        with ring.cluster(ring.nodes[0]) as cluster:
            session = cluster.connect()
            session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'near': 2, 'far': 1}")
            session.execute('CREATE TABLE ks.t (k int PRIMARY KEY, v text)')
        yield ring
    finally:
        ring.remove()


def bytes_received(node):
    """On the connections that its peers have made."""
    sockets = subprocess.run(['ss', '-Htin', 'src', f'{node.host}:{node.storage_port}'], check=True, capture_output=True, text=True)
    return sum(map(int, re.findall(r'bytes_received:(\d+)', sockets.stdout)))


def transfer_rows(ring, coordinator):
    """Writes and reads rows. Returns the bytes that each of the other nodes has received meanwhile."""
    others = [node for node in ring.nodes if node is not coordinator]
    before = [bytes_received(node) for node in others]
    with ring.cluster(coordinator) as cluster:
        session = cluster.connect()
        for k in range(ROWS):
            session.execute(SimpleStatement('INSERT INTO ks.t (k, v) VALUES (%s, %s)', consistency_level=CL.ALL), (k, TEXT))
        assert [row.v for row in session.execute(SimpleStatement('SELECT v FROM ks.t', consistency_level=CL.ALL))] == [TEXT] * ROWS
    return [bytes_received(node) - then for node, then in zip(others, before)]


def compressed_from_first(ring):
    return [received < TOTAL / 2 for received in transfer_rows(ring, ring.nodes[0])]


@pytest.mark.parametrize('setting, near, far', [('', False, True), ('internode_compression: all', True, True),
                                                ('internode_compression: none', False, False)], ids=['dc', 'all', 'none'])
def test_the_setting_chooses_the_connections(setting, near, far):
    with two_data_centers(setting) as ring:
        assert compressed_from_first(ring) == [near, far]
        plain, sent = (metric(ring.nodes[0], f'ilion_internode_compression_{side}_bytes_total') for side in ('input', 'output'))
        assert plain // TOTAL == near + far and sent <= plain / 2


def test_frames_are_compressed_before_they_are_encrypted(tmp_path):
    make_certificate(tmp_path, 'node')
    tls = f'internode_encryption: all, keystore: {tmp_path}/node.store, truststore: {tmp_path}/node.pem, require_client_auth: true'
    with two_data_centers(f'server_encryption_options: {{{tls}}}') as ring:
        assert compressed_from_first(ring) == [False, True]


@with_release(PREVIOUS)
def test_the_previous_release_gets_compressed_frames(earlier):
    with two_data_centers('internode_compression: all', earlier) as ring:
        assert compressed_from_first(ring) == [True, True]
