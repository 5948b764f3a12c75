#!/usr/bin/python3
"""Stores a ring of a release in the middle of a recovery: owed ranges, repair marks, ring changes and events.

    tests/compat/generators/make_old_recovery.py build/server/iliond NAME

writes ../stored/recoveries/NAME.tar.xz and NAME.json, for test_old_recovery.py. The third node has replaced a dead
one while the second was down. Only the second has the later half of the rows, so the third owes its ranges.
"""
import json
import pathlib
import runpy
import shutil
import sys
import tarfile
import time

if __name__ == '__main__':  # conftest.py puts the helpers on the path
    runpy.run_path(pathlib.Path(__file__).resolve().parents[1] / 'conftest.py')

import stored_recovery
from monitor_client import get
from stored_data import anonymous
from stored_recovery import PARTS, ROWS
from waiting import eventually

SCHEMA = '''
CREATE KEYSPACE kept WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2};
CREATE TYPE kept.contact (email text);
CREATE TABLE kept.rows (k int PRIMARY KEY, tags frozen<set<int>>, contact frozen<contact>)
    WITH tombstone_gc = {'mode': 'repair'} AND auto_repair = {'priority': 5};
CREATE INDEX ON kept.rows (VALUES(tags)) USING 'sai';
COMMENT ON KEYSPACE kept IS 'A keyspace';
COMMENT ON COLUMN kept.rows.tags IS 'A column';
COMMENT ON FIELD kept.contact.email IS 'A field';
SECURITY LABEL ON TABLE kept.rows IS 'personal'
'''


def write(session, keys, level):
    for k in keys:
        stored_recovery.execute(session, f'INSERT INTO kept.rows (k, tags) VALUES ({k}, {{{k % 7}}})', level)


def repair(cluster):
    """Returns whether the repair was recorded. One that follows a change of replication at once may not be."""
    cluster.tool('repair', 'kept')
    table, = get(cluster.nodes[0], 'repaired?keyspace=kept')['tables']
    return all(part['repaired_ms'] for part in table['ranges'])


def replace_third_without_second(cluster):
    first, second, third = cluster.nodes
    first.stop()
    write(cluster.connect(node=second), range(ROWS // 2, ROWS), 'QUORUM')
    cluster.disconnect()
    second.kill()
    third.kill()
    for part in PARTS:
        shutil.rmtree(pathlib.Path(third.dir, part))
    first.start()
    cluster.wait_states({'UN': 1, 'DN': 2}, [first])
    third.properties.append(f'-Dcassandra.replace_address_first_boot={third.host}')
    third.start()
    cluster.wait_states({'UN': 2, 'DN': 1}, [first, third])
    assert get(third, 'netstats')['owed']


def fill(cluster):
    """Returns what the test expects."""
    first = cluster.nodes[0]
    cluster.execute(SCHEMA)
    write(cluster.session, range(ROWS // 2), 'ALL')
    cluster.execute("ALTER KEYSPACE kept WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
    eventually(lambda: repair(cluster))
    replace_third_without_second(cluster)
    eventually(lambda: stored_recovery.events(first, int(time.time() * 1000)))
    until_ms = int(time.time() * 1000)
    return {'until_ms': until_ms, 'events': stored_recovery.events(first, until_ms), 'records': stored_recovery.records(cluster)}


def main(program, name):
    with stored_recovery.ring() as cluster:
        for node in cluster.nodes:
            node.path = pathlib.Path(program).resolve()
        cluster.start()
        expected = fill(cluster)
        cluster.disconnect()
        cluster.nodes[0].stop()
        cluster.nodes[2].stop()
        stored_recovery.FOLDER.mkdir(exist_ok=True)
        with tarfile.open(stored_recovery.FOLDER / f'{name}.tar.xz', 'w:xz', preset=9) as archive:
            for i, node in enumerate(cluster.nodes):
                for part in PARTS:
                    archive.add(f'{node.dir}/{part}', f'node{i}/{part}', filter=anonymous)
    (stored_recovery.FOLDER / f'{name}.json').write_text(json.dumps(expected, indent=1) + '\n')


if __name__ == '__main__':
    main(*sys.argv[1:])
