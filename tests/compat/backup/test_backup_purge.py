"""No deletion, retention or failed request destroys a good backup."""
import collections
import contextlib
import itertools
import threading
import time

import pytest

from admin_client import ask
from backup_clusters import flipped, objects, started
from buckets import VARIABLES
from mock_bucket import error, mock_bucket
from preloading import preloaded
from waiting import eventually

TABLE = '''CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
    CREATE TABLE ks.t (k int PRIMARY KEY)'''
KEEP_ONE = 'backup_retention: 1\nbackup_retention_includes_manual: true\n'
NO_GRACE = 'backup_purge_grace: 0s\n'


def succeeds(cluster, request):
    return ask(cluster.nodes[0], f'POST /api/v1/backups/{request}').json['state'] == 'succeeded'


def back_up(cluster, name, key):
    """A backup with one row, in an SSTable of its own."""
    cluster.execute(f'TRUNCATE ks.t; INSERT INTO ks.t (k) VALUES ({key})')
    return succeeds(cluster, f'create?name={name}')


def restored(cluster, name):
    assert succeeds(cluster, f'restore?name={name}&table=ks.t&as=copy&mode=replace')
    return cluster.rows('SELECT * FROM ks.copy')


def kinds(bucket):
    return {key.split('/')[0] for key in list(bucket.objects)}


@pytest.fixture
def make():
    """A node on a new bucket, with the backup `kept`."""
    def make_cluster(config=''):
        bucket = stack.enter_context(mock_bucket())
        cluster = stack.enter_context(started(1, bucket.url, 'auto_snapshot: false\n' + config, environment=VARIABLES))
        cluster.execute(TABLE)
        assert back_up(cluster, 'kept', 1)
        return cluster, bucket
    with contextlib.ExitStack() as stack:
        yield make_cluster


def test_a_deletion_can_be_undone_until_it_is_made_final(make):
    cluster, bucket = make(KEEP_ONE)
    assert back_up(cluster, 'next', 2) and list(cluster.backups()) == ['next']
    assert '--undo' in cluster.tool('deletebackup', 'next') and not cluster.backups()
    for name, key in ('kept', 1), ('next', 2):
        cluster.tool('deletebackup', name, '--undo')
        assert restored(cluster, name) == [(key,)]
    assert list(cluster.backups()) == ['kept', 'next'] and 'unused' not in kinds(bucket)
    assert 'exists' in cluster.refusal('deletebackup', 'kept', '--undo')
    cluster.tool('deletebackup', 'kept')
    cluster.tool('deletebackup', 'kept', '--now')
    refusal = cluster.refusal('deletebackup', 'kept', '--undo')
    assert 'The recovery of backup kept failed' in refusal and 'no deleted backup' in refusal
    cluster.tool('deletebackup', 'next', '--now')
    assert kinds(bucket) == {'cluster'}


def test_unused_objects_go_after_the_grace_period(make):
    cluster, bucket = make('backup_purge_grace: 1s\n')
    stored = {key for key in bucket.objects if not key.startswith('cluster/') and not key.endswith('/manifest')}
    cluster.tool('deletebackup', 'kept')
    assert stored <= set(bucket.objects)
    time.sleep(1.1)
    assert back_up(cluster, 'next', 2) and not stored & set(bucket.objects) and 'unused' not in kinds(bucket)


@pytest.mark.parametrize('hidden', ['backups/kept/manifest', 'backups/kept/1', 'backups/kept/'])
def test_an_incomplete_listing_deletes_nothing(make, hidden):
    cluster, bucket = make('backup_purge_grace: 1s\n')
    for key in 2, 3:
        bucket.lists = lambda key: not key.startswith(hidden)
        assert back_up(cluster, f'blind{key}', key)
        bucket.reset()
        time.sleep(1.1)
        assert back_up(cluster, f'seeing{key}', key)
    assert restored(cluster, 'kept') == [(1,)]


@pytest.mark.parametrize('hidden', ['backups/kept/manifest', 'backups/kept/1', 'backups/kept/'])
def test_each_listing_of_a_final_deletion_is_incomplete_in_turn(make, hidden):
    cluster, bucket = make()
    for blind in itertools.count(1):
        assert back_up(cluster, 'other', 2)
        listed = collections.Counter()
        bucket.lists = lambda key: not key.startswith(hidden) or listed.update([key]) or listed[key] != blind
        cluster.tool('deletebackup', 'other', '--now')
        bucket.reset()
        assert restored(cluster, 'kept') == [(1,)]
        if max(listed.values()) < blind:
            break


def test_a_failed_backup_can_be_deleted_from_a_full_destination(make):
    def stored():
        return {key for key in list(bucket.objects) if key.startswith(('data/', 'backups/'))}

    cluster, bucket = make()
    before = stored()
    bucket.fault = lambda request: (request.method == 'PUT' and any(key.startswith('data/') for key in stored() - before)
                                    and FAULTS['full'])
    assert not back_up(cluster, 'failed', 2) and stored() > before
    assert 'deletebackup failed --now' in cluster.refusal('backup')
    cluster.tool('deletebackup', 'failed', '--now')
    assert stored() == before


FAULTS = {'gateway': (404, {}, b'Not Found'), 'absent': error(404, 'NoSuchKey'), 'denied': error(403, 'InvalidObjectState'),
          'full': error(507, 'StorageFull')}


@pytest.mark.backups
@pytest.mark.parametrize('command', ['create?name=swept', 'delete?name=other', 'verify?name=kept',
                                     'restore?name=kept&table=ks.t&as=copy&mode=replace'])
@pytest.mark.parametrize('fault', FAULTS)
def test_each_request_fails_in_turn(make, fault, command):
    """Without a grace period, so that the first wrong conclusion shows."""
    cluster, bucket = make(NO_GRACE)
    for failing in itertools.count():
        assert back_up(cluster, 'other', 2)
        cluster.execute('TRUNCATE ks.t; INSERT INTO ks.t (k) VALUES (3)')
        numbers = itertools.count()
        bucket.fault = lambda request: next(numbers) == failing and FAULTS[fault]
        succeeded = succeeds(cluster, command)
        bucket.reset()
        listed = set(cluster.backups())
        assert 'kept' in listed and ('swept' in listed or not (succeeded and 'swept' in command))
        for name in listed:
            assert restored(cluster, name) == [({'kept': 1, 'other': 2, 'swept': 3}[name],)], (failing, name)
        assert all(succeeds(cluster, f'delete?name={name}') for name in listed - {'kept'})
        if next(numbers) <= failing:
            assert succeeded and failing > 3
            break


@pytest.mark.parametrize('fault', ['gateway', 'absent'])
@pytest.mark.parametrize('record', ['backups/kept/manifest', 'backups/kept/1'])
def test_a_listed_record_that_is_not_returned_stops_the_purge(make, fault, record):
    cluster, bucket = make(NO_GRACE)
    assert back_up(cluster, 'other', 2)
    bucket.fault = lambda request: request.key.startswith(record) and FAULTS[fault]
    assert 'remain until a later purge' in cluster.tool('deletebackup', 'other')
    bucket.reset()
    assert restored(cluster, 'kept') == [(1,)]


def test_a_full_destination_can_be_emptied(make):
    """After a restart, the node first tries to renew its record."""
    cluster, bucket = make()
    bucket.fault = lambda request: request.method == 'PUT' and FAULTS['full']
    cluster.restart(0)
    output = cluster.tool('deletebackup', 'kept')
    assert '--undo' not in output and 'cannot be undone' in output
    assert kinds(bucket) == {'cluster'}


def test_a_backup_fails_if_a_reused_object_is_archived(make):
    cluster, bucket = make()
    bucket.fault = lambda request: request.method == 'GET' and request.key.startswith('data/') and FAULTS['denied']
    assert 'InvalidObjectState' in cluster.refusal('backup')


def test_retention_keeps_the_backup_of_an_interrupted_restore(make):
    cluster, bucket = make(KEEP_ONE + NO_GRACE)
    waiting, ended = threading.Event(), threading.Event()
    bucket.fault = lambda request: request.key.startswith('data/') and (waiting.set(), ended.wait(60), None)[2]
    ask(cluster.nodes[0], 'POST /api/v1/backups/restore?name=kept&table=ks.t&as=copy&mode=replace&wait=false')
    assert waiting.wait(60)
    cluster.nodes[0].kill()
    ended.set()
    bucket.reset()
    cluster.restart(0)
    assert back_up(cluster, 'next', 2) and restored(cluster, 'kept') == [(1,)]
    assert back_up(cluster, 'last', 3) and list(cluster.backups()) == ['last']


def test_a_damaged_backup_displaces_no_exact_one(tmp_path):
    with started(1, tmp_path.as_uri(), KEEP_ONE.replace('1', '2') + NO_GRACE) as cluster:
        cluster.execute(TABLE)
        assert back_up(cluster, 'exact', 1)
        before = set(objects(tmp_path, 'data/*/*'))
        assert back_up(cluster, 'damaged', 2)
        path, = set(objects(tmp_path, 'data/*/*')) - before
        with flipped(path):
            cluster.refusal('verifybackup', 'damaged')
            assert back_up(cluster, 'last', 3)
        assert list(cluster.backups()) == ['exact', 'damaged', 'last']


def test_a_backup_that_lacks_more_displaces_none(tmp_path):
    with started(1, tmp_path.as_uri(), KEEP_ONE + 'disk_failure_policy: ignore\n') as cluster:
        cluster.execute(';'.join(TABLE.replace('ks', name) + f'; INSERT INTO {name}.t (k) VALUES (1)' for name in 'abc'))
        cluster.tool('flush')
        for keyspace, name, listed in ('a', 'one', ['one']), ('b', 'two', ['one', 'two']), (None, 'same', ['one', 'same']):
            for path in objects(cluster.nodes[0].dir, f'data/{keyspace}/t-*/*-Data.ldb'):
                with path.open('r+b') as file:
                    file.write(b'damaged')
            cluster.refusal('backup', '--name', name)
            assert list(cluster.backups()) == listed


def test_a_stale_list_of_a_node_does_not_shorten_the_grace_period(make):
    """As if the node had been down during the first --undo."""
    cluster, bucket = make('backup_purge_grace: 1s\n')
    cluster.tool('deletebackup', 'kept')
    stale = {key: content for key, content in bucket.objects.items() if key.startswith('unused/nodes/')}
    cluster.tool('deletebackup', 'kept', '--undo')
    bucket.objects.update(stale)
    time.sleep(1.1)
    cluster.tool('deletebackup', 'kept')
    cluster.tool('deletebackup', 'kept', '--undo')
    assert stale and restored(cluster, 'kept') == [(1,)]


def test_a_failed_purge_after_an_undo_does_not_shorten_the_grace_period(make):
    cluster, bucket = make('backup_purge_grace: 1s\n')
    cluster.tool('deletebackup', 'kept')
    bucket.fault = lambda request: request.method == 'GET' and request.key.startswith('unused/') and FAULTS['gateway']
    assert 'purge of other backups failed' in cluster.tool('deletebackup', 'kept', '--undo')
    bucket.reset()
    time.sleep(1.1)
    cluster.tool('deletebackup', 'kept')
    cluster.tool('deletebackup', 'kept', '--undo')


def test_an_unreadable_backup_is_deleted_only_with_now(tmp_path):
    key = tmp_path / 'key'
    key.write_text('1' * 64)
    key.chmod(0o600)
    with started(1, (tmp_path / 'backups').as_uri(), f'backup_key_file: {key}\n') as cluster:
        cluster.tool('backup', '--name', 'b')
        key.write_text('2' * 64)
        assert 'not in backup_key_file' in cluster.refusal('deletebackup', 'b', '--now')
        cluster.tool('backup', '--name', 'other', '--take-over')
        assert '--now' in cluster.refusal('deletebackup', 'b')
        key.write_text('2' * 64 + '\n' + '1' * 64)
        assert 'is intact' in cluster.tool('verifybackup', 'b')
        with flipped(tmp_path / 'backups/backups/b/manifest'):
            assert '--now' in cluster.refusal('deletebackup', 'b')
        key.write_text('2' * 64)
        cluster.tool('deletebackup', 'b', '--now')
        assert list(cluster.backups()) == ['other']


@contextlib.contextmanager
def with_clock(tmp_path, config):
    """A node, and a function that sets its clock ahead by some days."""
    shift = tmp_path / 'shift'
    environment = preloaded('shifted_clock.c', tmp_path) | {'CLOCK_SHIFT': str(shift)}
    with started(1, (tmp_path / 'backups').as_uri(), config, environment=environment) as cluster:
        yield cluster, lambda days: shift.write_bytes(bytes(days))


def test_a_clock_that_was_ahead_does_not_stop_the_schedule(tmp_path):
    with with_clock(tmp_path, 'backup_schedule: 1s\nbackup_retention: 2\n') as (cluster, set_ahead):
        def starts_s():
            return [backup['started_ms'] / 1000 for backup in cluster.backups().values()]
        set_ahead(30)
        eventually(lambda: sum(start > time.time() + 86400 for start in starts_s()) >= 2)
        set_ahead(0)
        back = time.time()
        eventually(lambda: sum(back < start < time.time() for start in starts_s()) == 2)
        assert cluster.status()['succeeded_ms'] < time.time() * 1000


def test_a_clock_that_jumps_ahead_deletes_nothing(tmp_path):
    with with_clock(tmp_path, KEEP_ONE.replace('1', '7d')) as (cluster, set_ahead):
        for name in 'kept', 'deleted':
            cluster.tool('backup', '--name', name)
        cluster.tool('deletebackup', 'deleted')
        set_ahead(30)
        assert 'clock' in cluster.tool('backup', '--name', 'ahead')
        set_ahead(0)
        cluster.tool('deletebackup', 'deleted', '--undo')
        assert list(cluster.backups()) == ['kept', 'deleted', 'ahead']


def test_damage_is_listed(tmp_path):
    with started(1, tmp_path.as_uri(), '') as cluster:
        cluster.execute(TABLE)
        assert back_up(cluster, 'b', 1) and 'damaged' not in cluster.tool('listbackups')
        with flipped(objects(tmp_path, 'data/*/*')[0]):
            cluster.refusal('verifybackup', 'b')
            assert 'b is damaged' in cluster.tool('listbackups')


def test_a_backup_that_finds_no_room_purges(make):
    cluster, bucket = make('backup_purge_grace: 1s\n')
    cluster.tool('deletebackup', 'kept')
    time.sleep(1.1)
    stored = {key for key in bucket.objects if key.startswith('data/')}
    bucket.fault = lambda request: (request.method == 'PUT' and request.key.startswith('data/')
                                    and stored & set(bucket.objects) and FAULTS['full'])
    assert not back_up(cluster, 'next', 2) and back_up(cluster, 'next', 2)


def test_interrupted_uploads_are_aborted(make):
    cluster, bucket = make()
    host = next(key for key in bucket.objects if key.startswith('data/')).split('/')[1]
    bucket.uploads = {f'data/{host}/x', f'log/{host}/x', 'backups/x/y', 'foreign'}
    assert back_up(cluster, 'next', 2) and bucket.uploads == {'foreign'}


def test_a_resumed_download_names_the_version(make):
    cluster, bucket = make()
    bucket.breaks_off = True
    assert restored(cluster, 'kept') == [(1,)]
    resumed = [x.headers for x in bucket.requests if 'Range' in x.headers]
    assert resumed and all(headers['If-Match'] == '"1"' for headers in resumed)


def test_the_region_of_the_configuration_file(tmp_path):
    (tmp_path / 'config').write_text('[default]\nregion = eu-west-3\n')
    environment = VARIABLES | {'AWS_CONFIG_FILE': str(tmp_path / 'config')}
    with mock_bucket() as bucket, started(1, bucket.url, environment=environment) as c:
        c.tool('listbackups')
        assert all('/eu-west-3/' in request.headers['Authorization'] for request in bucket.requests)


@pytest.mark.parametrize('refusal', [error(403, 'QuotaExceeded'), error(403, 'StorageFull')], ids=['quota', 'full'])
def test_a_refused_download_verifies_nothing(make, refusal):
    cluster, bucket = make()
    key, = [key for key in bucket.objects if key.startswith('data/')]
    bucket.objects[key] = bucket.objects[key][::-1]
    cluster.refusal('verifybackup', 'kept')
    bucket.fault = lambda request: request.method == 'GET' and request.key == key and refusal
    assert 'answered 403' in cluster.refusal('verifybackup', 'kept')
    bucket.fault = lambda request: request.method == 'GET' and request.key.endswith('/manifest') and refusal
    cluster.refusal('deletebackup', 'kept')
    bucket.reset()
    assert not cluster.backups()['kept']['exact']


def test_throttling_is_not_a_full_destination(make):
    cluster, bucket = make()
    faults = [error(429, 'RequestQuotaExceeded')]
    bucket.fault = lambda request: request.method == 'PUT' and request.key.startswith('backups/') and faults and faults.pop()
    assert '--undo' in cluster.tool('deletebackup', 'kept') and not faults
    cluster.tool('deletebackup', 'kept', '--undo')
    assert restored(cluster, 'kept') == [(1,)]


def test_a_full_destination_loses_only_the_named_backup(make):
    cluster, bucket = make()
    before = {key for key in bucket.objects if key.startswith(('data/', 'backups/'))}
    assert back_up(cluster, 'next', 2)
    own = {key for key in bucket.objects if key.startswith(('data/', 'backups/'))} - before
    cluster.tool('deletebackup', 'kept')
    bucket.fault = lambda request: request.method == 'PUT' and FAULTS['full']
    output = cluster.tool('deletebackup', 'next')
    assert 'cannot be undone' in output and 'deleted earlier' in output and not own & set(bucket.objects)
    bucket.reset()
    cluster.tool('deletebackup', 'kept', '--undo')
    assert restored(cluster, 'kept') == [(1,)]


def test_an_ignored_deletion_fails_the_command(make):
    cluster, bucket = make()
    bucket.fault = lambda request: request.method == 'DELETE' and (204, {}, b'')
    assert 'still returns' in cluster.refusal('deletebackup', 'kept') and list(cluster.backups()) == ['kept']


def test_a_dropped_record_fails_the_command(make):
    cluster, bucket = make()
    for record, command in (('schema', ('backup', '--name', 'next')), ('manifest', ('backup', '--name', 'next')),
                            ('', ('deletebackup', 'kept'))):
        bucket.fault = lambda request: (request.method == 'PUT' and request.key.startswith('backups/')
                                        and record in request.key and (200, {}, b''))
        assert 'does not return it' in cluster.refusal(*command)
        assert list(cluster.backups()) == ['kept']


def test_an_incomplete_repeat_replaces_no_backup(tmp_path):
    with started(3, tmp_path.as_uri()) as cluster:
        for name, factor in ('few', 1), ('many', 3):
            cluster.execute(f"""CREATE KEYSPACE {name} WITH replication = {{'class': 'SimpleStrategy',
                'replication_factor': {factor}}}; CREATE TABLE {name}.t (k int PRIMARY KEY)""")
        cluster.nodes[2].stop()
        assert 'The rest is backed up' in cluster.refusal('backup', '--name', 'b')
        first = cluster.backups()['b']
        cluster.restart(2)
        cluster.nodes[1].stop()
        assert 'only a complete backup can replace' in cluster.refusal('backup', '--name', 'b')
        assert cluster.backups()['b'] == first
        cluster.restart(1)
        assert 'is complete' in cluster.tool('backup', '--name', 'b')


# ---- known damage ----

def exact(cluster):
    return [name for name, backup in cluster.backups().items() if backup['exact']]


def back_up_shared(cluster, bucket, *names):
    """Backups of one new SSTable. Returns its object."""
    before = set(bucket.objects)
    assert back_up(cluster, names[0], 2) and all(succeeds(cluster, f'create?name={name}') for name in names[1:])
    return next(key for key in set(bucket.objects) - before if key.startswith('data/'))


def corrupt(bucket, key):
    bucket.objects[key] = bucket.objects[key][:-1] + bytes([bucket.objects[key][-1] ^ 1])


def test_known_damage_includes_missing_sstables(make):
    cluster, bucket = make('backup_retention: 2\nbackup_retention_includes_manual: true\n')
    del bucket.objects[back_up_shared(cluster, bucket, 'bad')]
    assert back_up(cluster, 'next', 3) and exact(cluster) == ['kept', 'next']


@pytest.mark.parametrize('command', [['verifybackup', 'two'], ['restore', 'two', '--replace']], ids=['verify', 'restore'])
def test_known_damage_applies_to_all_backups_of_an_object(make, command):
    cluster, bucket = make()
    corrupt(bucket, back_up_shared(cluster, bucket, 'one', 'two'))
    cluster.refusal(*command)
    assert exact(cluster) == ['kept']
    assert succeeds(cluster, 'create?name=next') and exact(cluster) == ['kept', 'one', 'two', 'next']


def test_known_damage_includes_the_schema_of_a_restore(make):
    cluster, bucket = make()
    corrupt(bucket, next(key for key in bucket.objects if key.endswith('.schema')))
    cluster.refusal('restore', 'kept', '--replace')
    assert not exact(cluster)


@pytest.mark.parametrize('is_missing', [False, True], ids=['corrupt', 'missing'])
def test_known_damage_outlives_an_undone_deletion(make, is_missing):
    cluster, bucket = make()
    key = back_up_shared(cluster, bucket, 'bad')
    if is_missing:
        del bucket.objects[key]
    else:
        corrupt(bucket, key)
        cluster.refusal('verifybackup', 'bad')
    cluster.tool('deletebackup', 'bad')
    cluster.tool('deletebackup', 'bad', '--undo')
    assert list(cluster.backups()) == ['kept', 'bad'] and exact(cluster) == ['kept']
    cluster.tool('deletebackup', 'bad')
    assert back_up(cluster, 'bad', 3) and exact(cluster) == ['kept', 'bad']
