"""Objects on their way to a bucket, back from it and between the nodes. scripts/test-backup runs these tests."""
import contextlib
import os
import pathlib
import socket
import threading
import types

import pytest

from admin_client import ask
from backup_clusters import CONTINUOUS, BackupCluster, moment, started
from buckets import VARIABLES, flip
from mock_bucket import error, mock_bucket
from monitor_client import configure
from waiting import eventually

pytestmark = pytest.mark.backups
TABLE = '''CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': %d};
    CREATE TABLE ks.t (k int PRIMARY KEY, v blob)'''
COPY = '--table', 'ks.t', '--as', 'copy', '--replace'
PART = r'backups/b/\d+-[-0-9a-f]+\.[-0-9a-f]{36}'


def fill(cluster, keys, size=40000):
    for k in keys:
        cluster.session.execute('INSERT INTO ks.t (k, v) VALUES (%s, %s)', (k, os.urandom(size)))
    return cluster.rows('SELECT * FROM ks.t')


@pytest.fixture(scope='module')
def shared():
    """Four nodes at factor 2, and their backup `b`. An SSTable has several chunks."""
    with mock_bucket() as bucket, started(4, bucket.url, CONTINUOUS, environment=VARIABLES) as cluster:
        cluster.execute(TABLE % 2)
        rows = fill(cluster, range(120))
        cluster.tool('backup', '--name', 'b')
        yield types.SimpleNamespace(bucket=bucket, cluster=cluster, rows=rows)


@pytest.fixture
def ring(shared):
    shared.bucket.reset()
    yield shared
    shared.bucket.reset()


def test_each_object_is_downloaded_once(ring):
    cluster, bucket = ring.cluster, ring.bucket
    assert 'would download 4 SSTables' in cluster.tool('restore', 'b', *COPY[:3], 'dry', '--dry-run')
    assert not bucket.downloads('data/.*')
    bucket.reset()
    cluster.tool('restore', 'b', *COPY, node=2)
    assert cluster.rows('SELECT * FROM ks.copy') == ring.rows
    assert list(bucket.downloads('data/.*').values()) == list(bucket.downloads(PART).values()) == [1] * 4
    assert bucket.downloads('.*/manifest').total() < 4

    later, at = fill(cluster, range(120, 160), 10), moment()
    cluster.execute('DELETE FROM ks.t WHERE k IN (%s)' % ','.join(map(str, range(120, 160))))
    bucket.reset()
    cluster.tool('restore', 'b', '--at', at, *COPY)
    assert cluster.rows('SELECT * FROM ks.copy') == later
    assert max(bucket.downloads(r'log/.*/\d.*').values()) == 2  # the leader reads them for schema changes


@pytest.mark.parametrize('at', [5, 8, 20, -1], ids=['flag', 'key id', 'salt', 'last chunk'])
def test_a_bit_that_flips_in_transit_is_sent_again(ring, at):
    cluster, bucket, seen = ring.cluster, ring.bucket, set()
    bucket.change = lambda x, content: content if x[:2] in seen or seen.add(x[:2]) else flip(content, at % len(content))
    cluster.tool('backup', '--name', 'flipped')
    seen.clear()
    assert 'damaged' not in cluster.tool('restore', 'flipped', *COPY)
    assert cluster.rows('SELECT * FROM ks.copy') == ring.rows
    bucket.reset()
    cluster.tool('verifybackup', 'flipped')
    cluster.tool('deletebackup', 'flipped', '--now')


@pytest.mark.parametrize('is_flipped', [False, True])
def test_a_staged_file_is_reused_if_it_is_intact(ring, is_flipped):
    """The first attempt gets only one object."""
    cluster, bucket = ring.cluster, ring.bucket
    first = min(key for key in list(bucket.objects) if key.startswith('data/'))
    bucket.fault = lambda x: x.key.startswith('data/') and x.key != first and error(404, 'NoSuchKey')
    assert 'no intact replica' in cluster.refusal('restore', 'b', *COPY)
    staged, *_ = (path for node in cluster.nodes for path in pathlib.Path(node.dir).glob('data/.restore/files/*/*-Data.ldb'))
    if is_flipped:
        staged.write_bytes(flip(staged.read_bytes()))
    bucket.reset()
    cluster.tool('restore', 'b', *COPY)
    assert bucket.downloads('data/.*')[first] == is_flipped and cluster.rows('SELECT * FROM ks.copy') == ring.rows
    cluster.tool('verifybackup', 'b')


def test_a_restore_needs_no_write(ring):
    cluster, bucket = ring.cluster, ring.bucket
    lost = min(key for key in list(bucket.objects) if key.startswith('data/'))
    bucket.fault = lambda x: error(403, 'AccessDenied') if x.method != 'GET' else x.key == lost and error(404, 'NoSuchKey')
    assert f'{lost} is missing' in cluster.tool('restore', 'b', *COPY)
    assert cluster.rows('SELECT * FROM ks.copy') == ring.rows
    assert f'{lost} is missing' in cluster.refusal('verifybackup', 'b')


@pytest.mark.parametrize('command, stalled', [('create?name=stalled', ''), ('create?name=stalled', 'backups/stalled/'),
                                              ('restore?name=b&table=ks.t&as=stalled', 'data/'), ('verify?name=b', 'data/')])
def test_a_cancellation_ends_a_stalled_job(ring, command, stalled):
    """The bucket does not answer these requests until the next restore has ended."""
    cluster, waiting, ended = ring.cluster, threading.Event(), threading.Event()
    ring.bucket.fault = lambda x: x.key.startswith(stalled) and 'log' not in x.key and (waiting.set(), ended.wait(), None)[2]
    try:
        ask(cluster.nodes[1], f'POST /api/v1/backups/{command}&wait=false')
        assert waiting.wait(60)
        operation, = eventually(lambda: ask(cluster.nodes[0], 'GET /api/v1/operations').json['operations'])
        cluster.tool('operations', 'cancel', operation['id'])
        assert 'it was cancelled' in eventually(lambda: cluster.status(1)['jobs'][0]['error'])
        ring.bucket.reset()
        cluster.tool('restore', 'b', *COPY)
    finally:
        ended.set()


def test_a_conflict_is_retried(ring):
    seen = set()
    ring.bucket.fault = lambda x: x.method != 'GET' and x[:2] not in seen and (seen.add(x[:2]), error(409, 'OperationAborted'))[1]
    ring.cluster.tool('backup', '--name', 'conflict')
    ring.cluster.tool('deletebackup', 'conflict', '--now')
    assert not any('conflict' in key for key in list(ring.bucket.objects))


def test_redirects_and_a_bucket_in_the_host_name():
    with mock_bucket() as bucket, mock_bucket() as elsewhere:
        url = bucket.url.replace('127.0.0.1', 'localhost') + '&addressing=virtual'
        location = f'http://127.0.0.1:{elsewhere.server_port}/b'
        with started(1, url, environment=VARIABLES) as cluster:
            for answer in (error(301, 'PermanentRedirect', x_amz_bucket_region='eu-west-1'),
                           error(307, 'TemporaryRedirect', Location=location, x_amz_bucket_region='eu-west-1'),
                           error(400, 'AuthorizationHeaderMalformed', '<Region>eu-west-1</Region>')):
                bucket.fault = lambda x: '/eu-west-1/' not in x.headers['Authorization'] and answer
                cluster.tool('backup')
                bucket.fault = lambda x: answer
                assert 'eu-west-1' in cluster.refusal('listbackups') or answer[0] == 400
            bucket.fault = lambda x: error(307, 'TemporaryRedirect', Location=location, x_amz_bucket_region='a.example/')
            assert f'no redirect to another host ({location})' in cluster.refusal('listbackups')
        assert {x.headers['Host'] for x in bucket.requests} == {f'b.localhost:{bucket.server_port}'} and not elsewhere.requests


@contextlib.contextmanager
def relay(host, port, to, change):
    def copy(source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                sink.sendall(change(data))
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
        source.close()

    def accept():
        while listener.fileno() >= 0:
            with contextlib.suppress(OSError):
                client, _ = listener.accept()
                server = socket.create_connection((to, port))
                for ends in (client, server), (server, client):
                    threading.Thread(target=copy, args=ends, daemon=True).start()
    with socket.create_server((host, port)) as listener:
        listener.settimeout(0.1)
        threading.Thread(target=accept, daemon=True).start()
        yield


def test_a_bit_that_flips_between_nodes(tmp_path):
    """The first node downloads the only SSTable, and reaches the second through a relay."""
    marker, flips = os.urandom(16), []
    with started(1, tmp_path.as_uri()) as source:
        source.execute(TABLE % 1)
        source.session.execute('INSERT INTO ks.t (k, v) VALUES (1, %s)', (marker + os.urandom(1000),))
        source.tool('backup', '--name', 'b')
        rows = source.rows('SELECT * FROM ks.t')

    def change(data):
        return flip(data, data.index(marker)) if marker in data and not flips and not flips.append(1) else data
    cluster = BackupCluster(2, tmp_path.as_uri())
    second = cluster.nodes[1]
    configure(second, 'broadcast_address: 127.0.0.3\n')
    try:
        with relay('127.0.0.3', second.storage_port, second.host, change):
            cluster.start()
            cluster.execute(TABLE % 2)
            cluster.tool('restore', 'b')
            assert flips and cluster.rows('SELECT * FROM ks.t') == rows
            assert any(marker in path.read_bytes() for path in pathlib.Path(second.dir).glob('data/ks/*/*-Data.ldb'))
    finally:
        cluster.disconnect()
        cluster.remove()
