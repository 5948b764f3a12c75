"""Statistics by statement and the verdict in a ring of two releases."""
from admin_client import nodetool
from console_client import get
from load import Client
from monitor_client import eventually
from releases import with_release
from rings import Ring


@with_release('0.3.0')
def test_a_ring_of_two_releases_is_diagnosed_by_its_new_nodes(earlier):
    ring = Ring(config='tombstone_warn_threshold: 5\n')
    old, new, _ = ring.nodes
    old.path = earlier
    try:
        ring.start()
        with Client(old) as client:
            assert client.run(["CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}",
                               'CREATE TABLE ks.t (k text, c int, PRIMARY KEY (k, c))',
                               f"DELETE FROM ks.t WHERE k = 'queue' AND c IN {tuple(range(9))}"], 1) == 0
        for node in ring.nodes:
            with Client(node) as client:
                assert client.run(["SELECT * FROM ks.t WHERE k = 'queue'", 'SELECT * FROM ks.t'] * 10) == 0
        assert [s['total']['tombstones_scanned'] for s in get(new, 'statements')['statements']] == [90, 90]
        eventually(lambda: get(new, 'diagnosis')['missing'] == [old.host] and get(old, 'overview'))
        done = nodetool(new, 'diagnose')
        assert done.returncode == 3 and 'tombstone_reads' in done.stdout and f'came from: {old.host}' in done.stdout
        assert 'queue' not in str(get(old, 'overview'))
    finally:
        ring.remove()
