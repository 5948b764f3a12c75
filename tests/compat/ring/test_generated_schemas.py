"""Random schemas stay the same through a join, serial changes, a restart, missed changes and a restore.

Environment: ILION_SCHEMA_SEEDS is the number of seeds, ILION_SCHEMA_SEED the first.
"""
import contextlib
import os
import random
import re

import pytest

from backup_clusters import BackupCluster, started
from conftest import ROOT
from random_schemas import CONFIG, accepted, await_agreement, describe, expansions, statements

pytestmark = pytest.mark.rings

FIRST = int(os.environ.get('ILION_SCHEMA_SEED', 1))
SEEDS = range(FIRST, FIRST + int(os.environ.get('ILION_SCHEMA_SEEDS', 1)))
KEYSPACES = [f'ks{i}' for i in range(4)]
OPTIONS = expansions('option') + expansions('capture')
KINDS = ['CREATE TYPE', 'CREATE FUNCTION', 'CREATE AGGREGATE', 'MATERIALIZED VIEW', ' INDEX ', 'MASKED WITH', ' CHECK ', 'frozen<u']
REPLICATION = "WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"


def draw(seed, phase, changes):
    return [text for keyspace in KEYSPACES for text in statements(f'{seed} {phase} {keyspace}', keyspace, changes)]


def set_options(node, seed, phase):
    """Gives every value of every option to a table of its own; in each phase to another one."""
    options = random.Random(f'{seed} {phase}').sample(OPTIONS, len(OPTIONS))
    form = 'CREATE TABLE options.t{} (k int PRIMARY KEY) WITH {}' if phase == 'alone' else 'ALTER TABLE options.t{} WITH {}'
    texts = [form.format(*numbered) for numbered in enumerate(options)]
    done = accepted(node, texts)
    assert done == texts or phase != 'alone'  # some options exclude each other
    return done


def without_column_ids(schema):
    """A column gets an id of its own if a node is slow to answer when it is added."""
    return [re.sub(r'extensions = \{.*\}', 'extensions = {}', text) for text in schema]


def assert_everywhere(ring, expected):
    await_agreement(ring)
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
        done = accepted(first, [f'CREATE KEYSPACE {name} {REPLICATION}' for name in [*KEYSPACES, 'options']])
        done += accepted(first, draw(seed, 'alone', 120)) + set_options(first, seed, 'alone')
        expected = describe(ring)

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
        assert accepted(first, draw(seed, 'missed', 60)) and set_options(first, seed, 'missed')
        expected = describe(ring)
        assert [kind for kind in KINDS if kind not in ''.join(expected)] == []
        second.start()
        assert_everywhere(ring, expected)

        ring.tool('backup', '--name', 'generated')
        accepted(lone.nodes[0], [f'DROP KEYSPACE {name}' for name in [*KEYSPACES, 'options']])
        lone.tool('restore', 'generated')
        assert describe(lone, how='') == describe(ring, how='')


def test_the_grammar_has_every_table_option():
    source = (ROOT / 'cql/schema/ddl_options.c').read_text()
    assert set(re.findall(r'\{"(\w+)", OPTION_(?!OBSOLETE)', source)) == {text.split()[0] for text in OPTIONS}
