"""A backup restores into the disks that it came from, and a restore that cannot fit is refused."""
import contextlib
import hashlib
import os
import re

import pytest

from admin_client import ask
from backup_clusters import CONTINUOUS, BackupCluster, changed, objects
from cassandra import ConsistencyLevel as CL
from cassandra.concurrent import execute_concurrent_with_args
from cassandra.query import SimpleStatement
from rings import RingNode
from small_disks import CrampedNode
from waiting import eventually

pytestmark = pytest.mark.backups
MIB = 48
ROW_BYTES = 20000


class CrampedRingNode(CrampedNode, RingNode):
    pass


class CrampedCluster(BackupCluster):
    """Each node has a file system of its own. `expected` has a digest of each row of ks.t."""

    def __init__(self, stack, n, destination, config=''):
        super().__init__(n, destination.as_uri(), 'hinted_handoff_enabled: false\n' + config)
        stack.callback(self.remove)
        for node in self.nodes:
            node.__class__ = CrampedRingNode
            node.mount(stack, MIB)
        self.start()
        self.expected = {}

    def remove(self):
        self.disconnect()
        super().remove()

    def create(self, factor):
        self.execute(f"""CREATE KEYSPACE ks WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {factor}}};
            CREATE TABLE ks.t (k int PRIMARY KEY, v blob)""")

    def write(self, keys, consistency=CL.ALL):
        insert = self.session.prepare('INSERT INTO ks.t (k, v) VALUES (?, ?)')
        insert.consistency_level = consistency
        rows = [(k, os.urandom(ROW_BYTES)) for k in keys]
        execute_concurrent_with_args(self.session, insert, rows, concurrency=8)
        self.expected.update((k, hashlib.md5(v).digest()) for k, v in rows)

    def everywhere(self, *command):
        for i in range(len(self.nodes)):
            self.tool(*command, node=i)

    def share(self):
        """Of the fullest disk, that the SSTables of the table take."""
        def size(path):
            with contextlib.suppress(FileNotFoundError):
                return path.stat().st_size
            return 0
        return max(sum(map(size, node.disk.glob('data/ks/t-*/*-Data.ldb'))) for node in self.nodes) / (MIB << 20)

    def fill(self, share):
        while self.share() < share:
            rows = max(int((share - self.share()) * (MIB << 20) / ROW_BYTES), 20)
            self.write(range(len(self.expected), len(self.expected) + rows))
            self.everywhere('flush')

    def fill_and_upload(self, share):
        """In steps that shrink with the free space, because a node discards the segments that exceed it."""
        while self.share() < share:
            self.fill(min(self.share() + (0.9 - self.share()) / 6, share))
            self.uploaded_moment(*range(len(self.nodes)))

    def end_compactions(self):
        """A restore needs space for each SSTable of the backup that compaction has rewritten since."""
        self.everywhere('disableautocompaction', 'ks')
        eventually(lambda: not any(ask(node, 'GET /api/v1/compactionstats').json['active'] for node in self.nodes))

    def diverge(self):
        for i, node in enumerate(self.nodes):
            through = self.nodes[i - 1]
            self.disconnect()
            node.stop()
            self.wait_states({'UN': len(self.nodes) - 1, 'DN': 1}, [through])
            self.session = self.connect(node=through)
            self.write([i, -1 - i], CL.QUORUM)
            self.session.execute(SimpleStatement(f'DELETE FROM ks.t WHERE k = {10 + i}', consistency_level=CL.QUORUM))
            del self.expected[10 + i]
            node.start()
            self.wait_states({'UN': len(self.nodes)})
        self.disconnect()

    def drop(self):
        self.execute('DROP TABLE ks.t')
        self.everywhere('clearsnapshot', '--all')

    def check(self, consistency=CL.ALL):
        self.session = self.session or self.connect()
        rows = self.session.execute(SimpleStatement('SELECT k, v FROM ks.t', consistency_level=consistency, fetch_size=200))
        assert {k: hashlib.md5(v).digest() for k, v in rows} == self.expected

    def check_each_replica(self):
        """A read at ONE stays on its node, and repairs nothing."""
        for node in self.nodes:
            self.session = self.connect(node=node)
            self.check(CL.ONE)
        self.disconnect()

    def restore(self, *args):
        assert 'Warning' not in self.tool('restore', *args, '--dry-run')
        self.tool('restore', *args)

    def staged(self):
        return [path for node in self.nodes for path in node.disk.glob('data/.restore/files/*/*')]


@pytest.fixture
def stack():
    with contextlib.ExitStack() as stack:
        yield stack


def test_one_node(stack, tmp_path):
    """The snapshots of TRUNCATE and DROP have the backup's files, so these need no space again."""
    cluster = CrampedCluster(stack, 1, tmp_path)
    cluster.create(1)
    cluster.fill(0.8)
    cluster.end_compactions()
    cluster.tool('backup', '--name', 'b')
    cluster.restore('b', '--table', 'ks.t', '--merge')
    assert cluster.share() < 1, 'the table has two names of its files'
    for accident in 'DELETE FROM ks.t WHERE k IN (1, 2, 3)', 'TRUNCATE ks.t', 'DROP TABLE ks.t':
        cluster.execute(accident)
        cluster.restore('b', '--table', 'ks.t', '--replace')
        cluster.check()

    cluster.drop()
    cluster.execute('CREATE TABLE ks.t (k int PRIMARY KEY, v blob); INSERT INTO ks.t (k) VALUES (-1)')
    filler = cluster.nodes[0].disk / 'filler'
    filler.write_bytes(bytes(MIB << 18))
    for options in ['--dry-run'], []:
        refusal = cluster.refusal('restore', 'b', '--table', 'ks.t', '--replace', *options)
        assert re.search(r'node 127.0.0.1 needs about [\d.]+ MiB, and has [\d.]+ MiB above its reserve', refusal), refusal
        assert cluster.execute('SELECT k FROM ks.t') == [(-1,)] and not cluster.staged()
    filler.unlink()
    cluster.restore('b', '--table', 'ks.t', '--replace')
    cluster.check()


def test_replicas_that_differ(stack, tmp_path):
    """Each replica has missed two writes and a deletion."""
    cluster = CrampedCluster(stack, 3, tmp_path)
    cluster.create(3)
    cluster.fill(0.8)
    cluster.diverge()
    cluster.end_compactions()
    cluster.tool('backup', '--name', 'b')
    cluster.restore('b', '--table', 'ks.t', '--replace')
    cluster.check_each_replica()

    cluster.drop()
    with changed(objects(tmp_path, 'data/*/*')[0], b'damaged'):
        assert 'Other replicas cover' in cluster.tool('restore', 'b', '--table', 'ks.t')
    cluster.check_each_replica()


def test_a_lost_cluster_into_another_ring(stack, tmp_path):
    cluster = CrampedCluster(stack, 3, tmp_path)
    cluster.create(2)
    cluster.fill(0.8)
    cluster.tool('backup', '--name', 'b')
    cluster.remove()
    other = CrampedCluster(stack, 4, tmp_path)
    other.expected = cluster.expected
    other.restore('b')
    other.check()


def test_a_point_in_time(stack, tmp_path):
    """Only the download shows whether the logged writes fit."""
    cluster = CrampedCluster(stack, 2, tmp_path, CONTINUOUS + 'commitlog_segment_size: 1MiB\n')
    cluster.create(2)
    cluster.fill(0.3)
    cluster.tool('backup', '--name', 'b')
    cluster.fill_and_upload(0.78)
    command = '--at', cluster.uploaded_moment(0, 1), '--table', 'ks.t'
    cluster.drop()

    filler = cluster.nodes[1].disk / 'filler'
    filler.write_bytes(bytes(MIB << 18) + bytes(MIB << 17))
    assert 'They fit only if' in cluster.tool('restore', *command, '--dry-run')
    refusal = cluster.refusal('restore', *command)
    assert re.search(r'127.0.0.2: the data directory has only .* Nothing was changed', refusal), refusal
    eventually(lambda: not list(cluster.nodes[1].disk.glob('data/.restore/files')))
    filler.unlink()
    cluster.restore(*command)
    cluster.check_each_replica()


def test_a_view_needs_space_too(stack, tmp_path):
    """The three copies of the table would fit, but not with the views."""
    cluster = CrampedCluster(stack, 3, tmp_path)
    cluster.create(3)
    cluster.fill(0.19)  # before the views, whose updates would also pass through the batch log and fill the disks
    for name in 'one', 'two', 'three':
        cluster.execute(f'CREATE MATERIALIZED VIEW ks.{name} AS SELECT * FROM ks.t WHERE k IS NOT NULL PRIMARY KEY (k)')
    cluster.tool('backup', '--name', 'b')
    cluster.execute('DROP KEYSPACE ks')
    cluster.everywhere('clearsnapshot', '--all')
    cluster.restore('b')
    cluster.check()
    assert cluster.execute('SELECT count(*) FROM ks.three') == [(len(cluster.expected),)]
