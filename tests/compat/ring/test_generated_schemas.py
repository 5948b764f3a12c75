"""Random schemas stay the same through a join, serial changes, a restart, missed changes and a restore.

Environment: ILION_SCHEMA_SEEDS is the number of seeds, ILION_SCHEMA_SEED the first.
"""
import contextlib
import os
import re

import pytest

import wire
from backup_clusters import BackupCluster, started
from monitor_client import eventually
from random_schemas import RULES, statements

pytestmark = pytest.mark.rings

FIRST = int(os.environ.get('ILION_SCHEMA_SEED', 1))
SEEDS = range(FIRST, FIRST + int(os.environ.get('ILION_SCHEMA_SEEDS', 1)))
KEYSPACES = [f'ks{i}' for i in range(4)]
CONFIG = 'dynamic_data_masking_enabled: true\nauto_snapshot: false\n'
REPLICATION = "WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"


def draw(seed, phase, changes):
    return [text for keyspace in KEYSPACES for text in statements(f'{seed} {phase} {keyspace}', keyspace, changes)]


def accepted(node, texts):
    """Runs the statements, and returns those that succeed."""
    def succeeds(text):
        connection.send(wire.query(text))
        return connection.answer()[0] == wire.RESULT
    with wire.Connection(node) as connection:
        return [text for text in texts if succeeds(text)]


def describe(cluster, node=0, how=' WITH INTERNALS'):
    with contextlib.closing(cluster.clients):
        session = cluster.connect(node=cluster.nodes[node])
        return [row.create_statement for row in session.execute('DESCRIBE SCHEMA' + how)]


def without_column_ids(schema):
    """A column gets an id of its own if a node is slow to answer when it is added."""
    return [re.sub(r'extensions = \{.*\}', 'extensions = {}', text) for text in schema]


def assert_everywhere(ring, expected):
    ring.wait_states({'UN': len(ring.nodes)})
    eventually(lambda: len(re.findall(r'(?m)^\s+[0-9a-f-]{36}: ', ring.tool('describecluster'))) == 1)
    for i, node in enumerate(ring.nodes):
        assert not node.log_lines('Concurrent schema changes conflict') + node.log_lines('invalid part of the schema')
        assert describe(ring, i) == expected


@pytest.mark.parametrize('seed', SEEDS)
def test_the_schema_stays_the_same(seed, tmp_path):
    ring = BackupCluster(2, tmp_path.as_uri(), CONFIG)
    first, second = ring.nodes
    with contextlib.ExitStack() as stack:
        stack.callback(ring.remove)
        lone = stack.enter_context(started(1, tmp_path.as_uri(), CONFIG))  # never merges a schema
        first.start()
        done = accepted(first, [f'CREATE KEYSPACE {name} {REPLICATION}' for name in KEYSPACES] + draw(seed, 'alone', 120))
        expected = describe(ring)
        assert len(expected) > 5 * len(KEYSPACES)

        second.start()
        assert_everywhere(ring, expected)

        done += accepted(second, draw(seed, 'serial', 40))
        assert accepted(lone.nodes[0], done) == done
        assert without_column_ids(describe(ring, how='')) == describe(lone, how='')
        expected = describe(ring)
        ring.restart(0, 1)
        assert_everywhere(ring, expected)

        second.stop()
        ring.wait_states({'UN': 1, 'DN': 1}, [first])
        assert accepted(first, draw(seed, 'missed', 60))
        expected = describe(ring)
        second.start()
        assert_everywhere(ring, expected)

        ring.tool('backup', '--name', 'generated')
        accepted(lone.nodes[0], [f'DROP KEYSPACE {name}' for name in KEYSPACES])
        lone.tool('restore', 'generated')
        assert describe(lone, how='') == describe(ring, how='')


def test_the_grammar_has_every_table_option(make_node):
    with wire.Connection(make_node()) as connection:
        connection.ask(f'CREATE KEYSPACE ks {REPLICATION}')
        connection.ask("CREATE TABLE ks.t (k int PRIMARY KEY) WITH transactional_mode = 'full'")
        shown = set(re.findall(r'(?:WITH|AND) (\w+) = ', connection.ask('DESCRIBE TABLE ks.t').decode(errors='replace')))
    assert 'comment' in shown and shown <= {text.split()[0] for text in RULES['option'] + RULES['capture']}
