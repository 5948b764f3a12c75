"""Nodes, and tools that run without settings of the user, for tests of what an operator sees."""
import hashlib
import os
import pathlib
import subprocess

import pytest

from conftest import require_program
from rings import PATIENCE_S, Ring, a_ring, change_config, execute

KEYSPACE = "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"


def tool(name, *args, **options):
    environment = {k: v for k, v in os.environ.items() if not k.startswith('CQLSH_')} | {'HOME': '/nonexistent'}
    return subprocess.run([require_program().parents[1] / 'tools' / name, *map(str, args)], capture_output=True,
                          text=True, timeout=PATIENCE_S, env=environment, **options)


def nodetool(node, *args, **options):
    return tool('nodetool', '-h', node.host, '-p', node.admin_port, *args, **options)


def snapshots(node, tag):
    return list(pathlib.Path(node.dir, 'data').glob(f'*/*/snapshots/{tag}'))


@pytest.fixture
def fresh():
    r = Ring(1)
    yield r.nodes[0]
    r.remove()


@pytest.fixture
def three_nodes():
    with a_ring() as r:
        yield r


@pytest.fixture(scope='module')
def alone():
    """A node at 127.0.0.2 with one row in ks.t."""
    r = Ring(2)
    node = r.nodes[1]
    change_config(node, 'seeds: "127.0.0.1"', f'seeds: "{node.host}"')
    try:
        node.start()
        execute(r, node, KEYSPACE, 'CREATE TABLE ks.t (k int PRIMARY KEY, v int)', 'INSERT INTO ks.t (k, v) VALUES (1, 42)')
        yield node
    finally:
        r.remove()


def snapshot(node, *without):
    """Every path under the node's directory with what it holds."""
    found = {}
    for path in sorted(pathlib.Path(node.dir).rglob('*')):
        name = str(path.relative_to(node.dir))
        if name.startswith(('output', 'system.log', *without)):
            continue
        found[name] = hashlib.md5(path.read_bytes()).hexdigest() if path.is_file() else 'directory'
    return found


def yaml(node):
    return pathlib.Path(node.dir, 'conf', 'cassandra.yaml')


def change_yaml(node, old, new):
    text = yaml(node).read_text()
    assert old in text
    yaml(node).write_text(text.replace(old, new))
