#!/usr/bin/python3
"""Stores a ring of a release whose first node has leftovers of every origin, and index files of every kind.

    tests/compat/generators/make_old_leftovers.py build/server/iliond NAME

writes ../stored/leftovers/NAME.tar.xz, for test_old_leftovers.py. Only the first node has the rows of the keyspaces
`unshared`, `orphaned` and `stray`, although the second owns some of them.
"""
import io
import pathlib
import runpy
import shutil
import sys
import tarfile

if __name__ == '__main__':  # conftest.py puts the helpers on the path
    runpy.run_path(pathlib.Path(__file__).resolve().parents[1] / 'conftest.py')

import stored_leftovers
from stored_cluster import PARTS
from stored_data import anonymous
from stored_leftovers import KEYS, STATES
from stored_recovery import execute
from waiting import eventually

CONFIG = 'auto_cleanup: false\nauto_replication_change: false\n'
SIMPLE = "{{'class': 'SimpleStrategy', 'replication_factor': {}}}".format
NEAR, FAR = (f"{{'class': 'NetworkTopologyStrategy', '{dc}': 1}}" for dc in ('near', 'far'))
INDEXED = f'''CREATE KEYSPACE indexed WITH replication = {NEAR};
CREATE TABLE indexed.t (k int PRIMARY KEY, legacy int, sai int, sasi text, place vector<float, 2>);
CREATE INDEX ON indexed.t (legacy);
CREATE INDEX ON indexed.t (sai) USING 'sai';
CREATE CUSTOM INDEX ON indexed.t (sasi) USING 'sasi';
CREATE INDEX ON indexed.t (place) USING 'sai'
'''


def create(cluster, keyspace, replication):
    cluster.execute(f'CREATE KEYSPACE {keyspace} WITH replication = {replication}; CREATE TABLE {keyspace}.t (k int PRIMARY KEY)')


def fill(cluster, keyspace):
    for k in KEYS:
        execute(cluster.session, f'INSERT INTO {keyspace}.t (k) VALUES ({k})', 'ONE')
    cluster.tool('flush', keyspace)


def fill_indexed(cluster):
    cluster.execute(INDEXED)
    for k in KEYS:
        cluster.execute(f"INSERT INTO indexed.t (k, legacy, sai, sasi, place) VALUES ({k}, {k % 10}, {k}, 'row {k}', [1, {k}])")
    cluster.tool('flush', 'indexed')
    eventually(lambda: len(stored_leftovers.index_files(cluster.nodes[0])) == 4)


def leave_rows(cluster):
    first, second = cluster.nodes
    first.start()
    fill_indexed(cluster)
    for keyspace, replication in ('copied', SIMPLE(1)), ('unshared', SIMPLE(2)), ('orphaned', NEAR):
        create(cluster, keyspace, replication)
    fill(cluster, 'copied')
    saved = pathlib.Path(first.dir, 'saved')
    saved.mkdir()
    for file in stored_leftovers.sstables(first, 'copied'):
        shutil.copy(file, saved)

    second.start()
    cluster.wait_states({'UN': 2})
    create(cluster, 'stray', SIMPLE(1))
    cluster.tool('import', '--no-tokens', 'stray', 't', saved)
    second.stop()
    cluster.wait_states({'UN': 1, 'DN': 1}, [first])
    for keyspace, replication in ('unshared', SIMPLE(1)), ('orphaned', FAR):
        fill(cluster, keyspace)
        cluster.execute(f'ALTER KEYSPACE {keyspace} WITH replication = {replication}')


def vint(stream):
    low, = stream.read(1)
    return low if low < 0x80 else low & 0x7f | vint(stream) << 7


def recorded_states(cluster):
    """The states of each keyspace's ranges on the first node, as bits; see "holdings" in docs/internals/formats.md."""
    (record,), = execute(cluster.session, "SELECT value FROM system.ilion_state WHERE key = 'holdings'", 'ONE')
    stream, states = io.BytesIO(record), {}
    for _ in range(12):
        vint(stream)
    while stream.tell() < len(record):
        keyspace = stream.read(vint(stream)).decode()
        stream.read(vint(stream))
        vint(stream)
        for _ in range(vint(stream)):
            state, part = stream.read(2)
            states[keyspace] = states.get(keyspace, 0) | state
            stream.read(16 if part >= 2 else 0)
            _, _, earlier_list = vint(stream), vint(stream), vint(stream)
            for _ in range(0 if earlier_list else vint(stream)):
                stream.read(vint(stream))
                stream.read(max(vint(stream) - 1, 0))
    return states


def main(program, name):
    with stored_leftovers.ring(CONFIG) as cluster:
        for node in cluster.nodes:
            node.path = pathlib.Path(program).resolve()
        leave_rows(cluster)
        eventually(lambda: all(recorded_states(cluster)[keyspace] & state for keyspace, state in STATES.items()),
                   lambda: recorded_states(cluster))
        cluster.disconnect()
        assert cluster.nodes[0].stop() == 0
        stored_leftovers.FOLDER.mkdir(exist_ok=True)
        with tarfile.open(stored_leftovers.FOLDER / f'{name}.tar.xz', 'w:xz', preset=9) as archive:
            for i, node in enumerate(cluster.nodes):
                for part in PARTS:
                    archive.add(f'{node.dir}/{part}', f'node{i}/{part}', filter=anonymous)


if __name__ == '__main__':
    main(*sys.argv[1:])
