"""Rings whose nodes have names, change their addresses, or lose their disks."""
import contextlib
import os
import re

from cassandra import ConsistencyLevel as CL
from cassandra.query import SimpleStatement

from hinted_rings import write
from nodetool_runs import get
from rings import PATIENCE_S, SOON_SURE, Ring, execute

ROWS = set(range(200))
QUICK_CHANGES = SOON_SURE + 'write_request_timeout: 500ms\ncounter_write_request_timeout: 500ms\n'


def rewrite_config(node, pattern, replacement):
    path = os.path.join(node.dir, 'conf', 'cassandra.yaml')
    with open(path) as file:
        text = file.read()
    with open(path, 'w') as file:
        file.write(re.sub(pattern, replacement, text))


def set_seeds(node, *seeds):
    rewrite_config(node, r'seeds: ".*"', f'seeds: "{",".join(seeds)}"')


def set_address(node, address):
    node.host = address
    rewrite_config(node, r'(?m)^(listen_address|rpc_address): .*$', rf'\1: {address}')


def make_rows(ring, node, keyspace='ks', factor=3, rows=ROWS):
    execute(ring, node,
            f"CREATE KEYSPACE {keyspace} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {factor}}}",
            f'CREATE TABLE {keyspace}.t (k int PRIMARY KEY, v int)')
    with ring.cluster(node) as cluster:
        write(cluster.connect(), rows, CL.ALL if factor == 1 else CL.QUORUM, f'{keyspace}.t')


def read_rows(ring, node, keyspace='ks', level=CL.QUORUM):
    with ring.cluster(node) as cluster:
        return {row.k for row in cluster.connect().execute(SimpleStatement(f'SELECT k FROM {keyspace}.t', consistency_level=level))}


def host_id(node):
    return get(node, 'info')['host_id']


def exit_message(node):
    assert node.process.wait(PATIENCE_S) == 1, node.log()
    return node.log_lines('iliond: ')[-1]


@contextlib.contextmanager
def ring_with_rows(started, spare=0, named=False):
    """All addresses are seeds, as a name that lists all pods would have it. Only the first node may found the ring."""
    ring = Ring(started + spare, QUICK_CHANGES)
    try:
        for i, node in enumerate(ring.nodes):
            set_seeds(node, *(n.host for n in ring.nodes))
            if i:
                node.properties.append('-Dcassandra.settings.may_found_cluster=false')
            if named:
                node.properties += [f'-Dcassandra.settings.node_name=db-{i}', '-Dcassandra.settings.auto_replace=true']
        for node in ring.nodes[:started]:
            node.start()
        ring.wait_states({'UN': started}, ring.nodes[:started])
        make_rows(ring, ring.nodes[0], factor=min(started, 3))
        yield ring
    finally:
        ring.remove()
