#!/usr/bin/python3
"""Stores a ring of a release in which each of two replicas has missed half of the rows, and no hints exist.

    tests/compat/generators/make_old_absence.py build/server/iliond NAME

writes ../stored/absences/NAME.tar.xz, for test_old_absence.py. The third node has recorded its gap in its holdings.
That of the second node is only in the notes of the first, which has coordinated the writes.
"""
import pathlib
import runpy
import sys
import tarfile
import time

if __name__ == '__main__':  # conftest.py puts the helpers on the path
    runpy.run_path(pathlib.Path(__file__).resolve().parents[1] / 'conftest.py')

import stored_absence
from stored_absence import KEYS, REPORTED
from stored_cluster import PARTS
from stored_data import anonymous
from stored_recovery import execute
from waiting import eventually


def notes(node):
    return ''.join(path.read_text() for path in pathlib.Path(node.dir).rglob('NOTES'))


def write_without(cluster, present, keys):
    first = cluster.nodes[0]
    cluster.wait_states({'UN': 2, 'DN': 1}, [first, present])
    time.sleep(1)  # the hint window
    session = cluster.connect()
    for k in keys:
        execute(session, f'INSERT INTO missed.t (k) VALUES ({k})', 'ONE')
    eventually(lambda: 'missed' in notes(first))


def miss_writes(cluster):
    first, second, third = cluster.nodes
    cluster.execute("""CREATE KEYSPACE missed WITH replication = {'class': 'NetworkTopologyStrategy', 'far': 2};
        CREATE TABLE missed.t (k int PRIMARY KEY)""")
    third.stop()
    write_without(cluster, second, KEYS[::2])
    second.stop()
    third.start()
    eventually(lambda: third.log_lines(REPORTED) and not notes(first))
    write_without(cluster, third, KEYS[1::2])
    cluster.disconnect()
    assert first.stop() == 0 and third.stop() == 0


def main(program, name):
    with stored_absence.ring() as cluster:
        for node in cluster.nodes:
            node.path = pathlib.Path(program).resolve()
        cluster.start()
        miss_writes(cluster)
        stored_absence.FOLDER.mkdir(exist_ok=True)
        with tarfile.open(stored_absence.FOLDER / f'{name}.tar.xz', 'w:xz', preset=9) as archive:
            for i, node in enumerate(cluster.nodes):
                for part in PARTS:
                    archive.add(f'{node.dir}/{part}', f'node{i}/{part}', filter=anonymous)


if __name__ == '__main__':
    main(*sys.argv[1:])
