"""Automatic repair reads what has changed, and still finds what a replica has missed or lost."""
import pathlib


from table_files import tool
from hinted_rings import down, own_rows, up
from incremental_repairs import ROWS, bytes_read, repair_automatically, ring, write  # noqa: F401
from waiting import eventually
from cassandra import ConsistencyLevel as CL


def test_it_reads_what_has_changed(ring):  # noqa: F811
    full = bytes_read(ring, lambda: ring.nodetool(ring.nodes[0], 'repair', '--full', 'ks'))
    assert full > 2 * ROWS * 8000
    write(ring, range(0, ROWS, 100), CL.ALL)
    assert bytes_read(ring, lambda: repair_automatically(ring)) < full / 20

    third = ring.nodes[2]
    down(ring, third)
    write(ring, range(ROWS, ROWS + 10), CL.QUORUM, 'USING TIMESTAMP 1')
    up(ring, third)
    assert bytes_read(ring, lambda: repair_automatically(ring)) < full / 4
    eventually(lambda: repair_automatically(ring) or own_rows(ring, third, 'ks.t') == set(range(ROWS + 10)))


def test_repaired_rows_are_not_compared_in_full_again(ring):  # noqa: F811
    full = bytes_read(ring, lambda: ring.nodetool(ring.nodes[0], 'repair', '--full', 'ks'))
    third = ring.nodes[2]
    down(ring, third)
    write(ring, range(0, ROWS, 100), CL.QUORUM)
    up(ring, third)
    repair_automatically(ring)
    assert bytes_read(ring, lambda: repair_automatically(ring)) < full / 10


def test_a_replica_that_has_lost_its_files(ring):  # noqa: F811
    ring.nodetool(ring.nodes[0], 'repair', 'ks')
    third = ring.nodes[2]
    down(ring, third)
    directory, = pathlib.Path(third.dir).glob('data/ks/t-*')
    for path in directory.glob('*-Data.ldb'):
        path.unlink()
    tool('sstablescrub', directory)
    up(ring, third)
    assert not own_rows(ring, third, 'ks.t')
    eventually(lambda: repair_automatically(ring) or own_rows(ring, third, 'ks.t') == set(range(ROWS)))
