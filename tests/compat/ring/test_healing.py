"""A corrupt SSTable heals from the other replicas, and no deleted row returns."""
import glob
import os
import subprocess
import time

import pytest

from hinted_rings import NO_HINTS, down, make, own_rows, up, write
from rings import LONG_TIMEOUT, Ring
from waiting import eventually

cassandra = pytest.importorskip('cassandra', reason='python3-cassandra is not installed')
from cassandra import ConsistencyLevel as CL  # noqa: E402
from cassandra.query import SimpleStatement  # noqa: E402

pytestmark = pytest.mark.rings

ROWS, DELETED = 600, 500


@pytest.fixture
def ring():
    r = Ring(config=NO_HINTS + 'auto_repair:\n  enabled: false\n')
    try:
        r.start()
        yield r
    finally:
        r.remove()


def failure_of(ring, node, *args):
    with pytest.raises(subprocess.CalledProcessError) as failure:
        ring.nodetool(node, *args)
    return failure.value.stderr


def files_of(node, folder=''):
    return sorted(glob.glob(os.path.join(node.dir, 'data', 'ks', 't-*', folder, '*-Data.ldb')))


def test_a_file_with_the_last_tombstones_heals(ring):
    first, second, third = ring.nodes
    with ring.cluster(first) as c:
        session = c.connect()
        make(session, 'ks', 3)
        session.execute('ALTER TABLE ks.t WITH gc_grace_seconds = 0')
        ring.nodetool(third, 'disableautocompaction', 'ks')
        write(session, range(ROWS), CL.ALL, 'ks.t')
        ring.nodetool(third, 'flush', 'ks')
        for k in range(DELETED):
            session.execute(SimpleStatement(f'DELETE FROM ks.t {LONG_TIMEOUT} WHERE k = {k}', consistency_level=CL.ALL))
    ring.nodetool(third, 'flush', 'ks')
    time.sleep(1.1)  # the tombstones become purgeable
    for node in first, second:
        ring.nodetool(node, 'compact', 'ks')
    path = files_of(third)[-1]
    with open(path, 'r+b') as f:
        f.seek(100)
        f.write(b'corrupt')

    down(ring, second)
    assert 'damaged' in failure_of(ring, third, 'verify', 'ks')
    assert f'the replica /{second.host} is down' in failure_of(ring, third, 'scrub', '-ns', 'ks')
    assert path in files_of(third)

    up(ring, second)
    eventually(lambda: third.log_lines('has repaired the ranges that it owed'))
    assert 'serves no reads' not in ring.nodetool(third, 'netstats')
    assert [os.path.basename(p) for p in files_of(third, 'damaged')] == [os.path.basename(path)]
    assert 'pre-heal-' in ring.nodetool(third, 'listsnapshots')
    ring.nodetool(third, 'verify', 'ks')
    ring.nodetool(third, 'repair', 'ks')
    for node in ring.nodes:
        assert own_rows(ring, node, 'ks.t') == set(range(DELETED, ROWS))
