"""Rows that change outside the commit log end the points in time of their table, and of no other."""
import datetime
import pathlib
import shutil

import pytest

from backup_clusters import CONTINUOUS, flipped, moment, objects, started

pytestmark = pytest.mark.backups
SCHEMA = '''CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
    CREATE TABLE ks.t (k int PRIMARY KEY); CREATE TABLE ks.other (k int PRIMARY KEY)'''
LOGINS = 'authenticator: PasswordAuthenticator\nauthorizer: CassandraAuthorizer\n'


def write(cluster, k):
    cluster.execute(f'INSERT INTO ks.t (k) VALUES ({k}); INSERT INTO ks.other (k) VALUES ({k})')


def restored(cluster, at, table):
    cluster.tool('restore', '--at', at, '--table', f'ks.{table}', '--as', 'again', '--replace')
    return [k for k, in cluster.rows('SELECT k FROM ks.again')]


def listed_end(cluster):
    cluster.uploaded_moment(0)
    end_ms = list(cluster.backups().values())[-1]['log_until_ms']
    return datetime.datetime.fromtimestamp(end_ms / 1000, datetime.timezone.utc).isoformat(timespec='milliseconds')


def put_back(node, pattern, replaces=True):
    """Replaces table directories by their snapshots, or adds the SSTables of those."""
    for directory in pathlib.Path(node.dir, 'data').glob(pattern):
        saved = pathlib.Path(node.dir, directory.name)
        (directory / 'snapshots/s').rename(saved)
        if replaces:
            shutil.rmtree(directory)
            saved.rename(directory)
        else:
            shutil.copy(*saved.glob('*-Data.ldb'), directory)


def replay_archive(node, archive, at):
    until = datetime.datetime.fromisoformat(at).strftime('%Y:%m:%d %H:%M:%S.%f')[:-3]
    with open(f'{node.dir}/conf/commitlog_archiving.properties', 'a') as file:
        file.write(f'restore_command=/bin/cp -f %from %to\nrestore_directories={archive}\nrestore_point_in_time={until}\n')


@pytest.mark.parametrize('change', ['directory', 'SSTable', 'archive', 'schema'])
def test_a_change_while_the_node_is_stopped(tmp_path, change):
    with started(1, tmp_path.as_uri(), CONTINUOUS) as cluster:
        node, archive = cluster.nodes[0], tmp_path / 'archive'
        if change == 'archive':
            archive.mkdir()
            pathlib.Path(node.dir, 'conf/commitlog_archiving.properties').write_text(
                f'archive_command=/bin/cp -f %path {archive}/%name\n')
            cluster.restart(0)
        cluster.execute(SCHEMA)
        write(cluster, 1)
        cluster.tool('snapshot', '-t', 's')
        early = moment()
        cluster.execute('TRUNCATE ks.t')
        cluster.tool('backup')
        write(cluster, 2)
        before = moment()
        assert node.stop() == 0
        if change == 'archive':
            replay_archive(node, archive, early)
        else:
            put_back(node, 'system_schema/*' if change == 'schema' else 'ks/t-*', replaces=change != 'SSTable')
        cluster.restart(0)
        assert change == 'schema' or (1,) in cluster.rows('SELECT k FROM ks.t')
        write(cluster, 3)
        after, end = moment(), listed_end(cluster)

        for options in ['--table', 'ks.t'], []:
            assert 'imported or restored into' in cluster.refusal('restore', '--at', after, '--replace', *options)
        assert before <= end < after and restored(cluster, end, 't') == [2]
        assert change == 'schema' or restored(cluster, after, 'other') == [1, 2, 3]
        cluster.tool('backup')
        assert restored(cluster, moment(), 't') == [k for k, in cluster.rows('SELECT k FROM ks.t')]


def test_a_copy_ends_only_its_own_points_in_time(tmp_path):
    with started(1, tmp_path.as_uri(), CONTINUOUS + LOGINS) as cluster:
        cluster.execute(SCHEMA)
        write(cluster, 1)
        cluster.tool('backup', '--name', 'b')
        cluster.restart(0)
        cluster.tool('restore', 'b', '--table', 'ks.t', '--as', 'copy')
        cluster.tool('restore', 'b', '--keyspace', 'ks', '--as', 'staging')
        cluster.execute('''CREATE ROLE reader; GRANT SELECT ON ks.copy TO reader; GRANT SELECT ON ks.t TO reader;
            CREATE TABLE ks.new (k int PRIMARY KEY); INSERT INTO ks.new (k) VALUES (1)''')
        write(cluster, 2)
        after, end = moment(), listed_end(cluster)
        assert end >= after and 'Later times' not in cluster.tool('listbackups')
        for options in ['--table', 'ks.copy'], ['--keyspace', 'staging']:
            assert 'imported or restored into' in cluster.refusal('restore', '--at', end, '--replace', *options)

        assert 'table ks.copy is left out' in cluster.tool('restore', '--at', end, '--keyspace', 'ks', '--replace')
        assert cluster.rows('SELECT k FROM ks.copy') == [(1,)]
        with started(1, tmp_path.as_uri(), LOGINS) as new:
            output = new.tool('restore', '--at', end)
            assert all(f'table {name} is left out' in output for name in ('ks.copy', 'staging.t', 'staging.other'))
            assert new.rows('SELECT k FROM ks.t') == [(1,), (2,)] and new.rows('SELECT k FROM ks.new') == [(1,)]
            assert new.rows("SELECT resource FROM system_auth.role_permissions WHERE role = 'reader'") == [('data/ks/t',)]


def test_a_refusal_says_that_later_times_can_be_restored(tmp_path):
    with started(1, tmp_path.as_uri(), CONTINUOUS) as cluster:
        cluster.execute(SCHEMA)
        cluster.tool('backup')
        cluster.uploaded_moment(0)
        cluster.uploaded_moment(0)
        cluster.execute("INSERT INTO ks.t (k) VALUES (1); ALTER TABLE ks.t WITH comment = 'a needle'")
        at = cluster.uploaded_moment(0)
        with flipped(*[path for path in objects(tmp_path, 'log/*/0*[0-9]') if b'a needle' in path.read_bytes()]):
            assert 'or a later one: after the next backup' in cluster.refusal('restore', '--at', at, '--replace')
            cluster.tool('backup')
            assert restored(cluster, moment(), 't') == [1]


def test_a_verification_reads_the_segments_of_a_log_without_a_status(tmp_path):
    with started(1, tmp_path.as_uri(), CONTINUOUS) as cluster:
        cluster.execute(SCHEMA)
        cluster.tool('backup', '--name', 'b')
        write(cluster, 1)
    objects(tmp_path, 'log/*/status')[0].unlink()
    segment = objects(tmp_path, 'log/*/0*[0-9]')[-1]
    with started(1, tmp_path.as_uri()) as other, flipped(segment):
        assert segment.name in other.refusal('verifybackup', 'b')
