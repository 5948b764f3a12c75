"""Backups to a real MinIO. scripts/test-backup runs these tests."""
import collections
import contextlib
import itertools
import json
import os
import pathlib
import re
import ssl
import subprocess
import threading

import pytest

from admin_client import ask, nodetool, nodetool_command
from backup_clusters import CONTINUOUS, moment, started
from buckets import KEY_ID, SECRET, VARIABLES
from monitor_client import reasons
from token_service import token_service
from waiting import eventually

pytest_plugins = ['buckets']
pytestmark = pytest.mark.backups
KEYSPACE = "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"
BLOBS = f'{KEYSPACE}; CREATE TABLE ks.t (k int PRIMARY KEY, v blob)'


def on(destination, nodes=1, config='', **options):
    return started(nodes, destination, config, environment=VARIABLES, **options)


def add_blobs(cluster, mebibytes):
    rows = [(k, os.urandom(1 << 20)) for k in range(mebibytes)]
    cluster.execute(BLOBS)
    insert = cluster.session.prepare('INSERT INTO ks.t (k, v) VALUES (?, ?)')
    for row in rows:
        cluster.session.execute(insert, row)
    return dict(rows)


def blobs(cluster, table):
    return {k: cluster.execute(f'SELECT v FROM {table} WHERE k = {k}')[0][0] for k, in cluster.execute(f'SELECT k FROM {table}')}


def test_three_nodes_into_one_and_into_five(bucket, tmp_path):
    (tmp_path / 'key').write_text(os.urandom(32).hex())
    config = f'backup_key_file: {tmp_path}/key\n'
    with on(bucket.url, 3, config + CONTINUOUS, datacenter='east') as source:
        source.fill_shop()
        source.tool('backup', '--name', 'monday')
        monday = source.shop()
        source.execute('UPDATE shop.visits SET n = n + 100 WHERE page = 2; DELETE FROM shop.orders WHERE customer = 5')
        later, at = source.shop(), moment()
        source.execute('TRUNCATE shop.orders')
        source.uploaded_moment(0, 1, 2)
    for key in bucket.keys():
        assert key.startswith('some/path/')
        assert not re.search(b'Main|shop|Compat', bucket.minio.ask('GET', f'{bucket.name}/{key}')), key
    for nodes in 1, 5:
        with on(bucket.url, nodes, config, datacenter='west') as target:
            target.tool('restore', 'monday', node=nodes - 1)
            assert target.shop() == monday
            target.tool('restore', '--at', at, '--replace')
            assert target.shop() == later != monday
            for node in target.nodes:  # it has the rows of its ranges, and no others
                for page, _ in later['SELECT * FROM {}.visits']:
                    files = nodetool(node, 'getsstables', 'shop', 'visits', page).stdout
                    assert bool(files) == (node.host in target.tool('getendpoints', 'shop', 'visits', page).split())


def test_more_objects_than_one_listing_holds(bucket):
    with on(bucket.direct_url) as cluster:
        cluster.execute(f"{BLOBS} WITH compaction = {{'class': 'SizeTieredCompactionStrategy', 'enabled': false}}")
        for k in range(1100):
            cluster.execute(f'INSERT INTO ks.t (k) VALUES ({k})')
            assert ask(cluster.nodes[0], 'POST /api/v1/flush?keyspace=ks').status == 200
        cluster.tool('backup', '--name', 'many')
        cluster.tool('backup', '--name', 'same')
        assert cluster.backups()['same']['sstables'] == 1100 and cluster.backups()['same']['uploaded_bytes'] == 0
        cluster.tool('restore', 'same', '--table', 'ks.t', '--as', 'copy')
        assert cluster.execute('SELECT count(*) FROM ks.copy') == [(1100,)]
        cluster.execute('DROP KEYSPACE ks')
        cluster.tool('deletebackup', 'many')
        cluster.tool('verifybackup', 'same')
        cluster.tool('deletebackup', 'same', '--now')
        assert {key.split('/')[0] for key in bucket.keys()} == {'cluster'}


def test_a_multipart_file_through_503s_and_cut_connections(bucket):
    """Every request fails in each way before it succeeds."""
    faults = collections.defaultdict(lambda: itertools.cycle(['503', 'cut request', 'lose response', 'cut response', None]))
    with on(bucket.url) as cluster:
        rows = add_blobs(cluster, 40)
        cluster.tool('compact', 'ks')
        bucket.fault = lambda request: next(faults[request]) if '/data/' in request else None
        cluster.tool('backup', '--name', 'large')
        assert any('partNumber=3' in request for request in bucket.requests)
        faults.clear()
        cluster.tool('restore', 'large', '--table', 'ks.t', '--as', 'copy')
        assert any('bytes=' in request for request in bucket.requests)
        assert blobs(cluster, 'ks.copy') == rows

        faults.clear()
        bucket.fault = lambda request: None if '/data/' in request else next(faults[request.partition('?')[0]])
        assert 'is intact' in cluster.tool('verifybackup', 'large')


def test_minio_refuses_a_flipped_bit_in_an_object_and_in_a_part(bucket):
    seen = set()

    def flip_once(request):
        is_new = request not in seen and not seen.add(request)
        if is_new and re.match(r'PUT |GET [^?]*$', request):
            return 'flip request' if request.startswith('PUT') else 'flip response'
    with on(bucket.url) as cluster:
        rows = add_blobs(cluster, 17)
        cluster.tool('compact', 'ks')
        bucket.fault = flip_once
        cluster.tool('backup', '--name', 'b')
        assert sum('partNumber=2' in request for request in bucket.requests) == 2
        cluster.tool('restore', 'b', '--table', 'ks.t', '--as', 'copy')
        assert blobs(cluster, 'ks.copy') == rows


def test_a_full_bucket(bucket):
    with on(bucket.url) as cluster:
        cluster.tool('backup', '--name', 'small')
        rows = add_blobs(cluster, 2)
        bucket.minio.set_quota(bucket.name, 1 << 20)
        assert 'Quota' in cluster.refusal('backup', '--name', 'large')
        assert list(cluster.backups()) == ['small'] and 'backup_failed' in reasons(cluster.nodes[0])
        bucket.minio.set_quota(bucket.name, 1 << 30)
        cluster.tool('backup', '--name', 'large')
        cluster.tool('restore', 'large', '--replace')
        assert blobs(cluster, 'ks.t') == rows


def test_a_damaged_object_and_a_wrong_key(bucket, tmp_path):
    key = tmp_path / 'key'
    key.write_text('a' * 64)
    with on(bucket.url, config=f'backup_key_file: {key}\n') as cluster:
        rows = add_blobs(cluster, 1)
        cluster.tool('backup', '--name', 'b')
        key.write_text('b' * 64)
        assert 'a key that is not in backup_key_file' in cluster.refusal('restore', 'b', '--replace')
        key.write_text('a' * 64)
        name, = (name for name in bucket.keys() if '/data/' in name)
        content = bytearray(bucket.minio.ask('GET', f'{bucket.name}/{name}'))
        content[-100] ^= 1
        (tmp_path / 'object').write_bytes(content)
        bucket.minio.ask('PUT', f'{bucket.name}/{name}', '-H', 'x-amz-content-sha256: UNSIGNED-PAYLOAD', '-T', tmp_path / 'object')
        for command in ('verifybackup', 'b'), ('restore', 'b', '--replace'):
            assert f'{name.removeprefix("some/path/")} is damaged' in cluster.refusal(*command)
        assert blobs(cluster, 'ks.t') == rows


def test_a_damaged_object_does_not_pass_for_its_new_upload(bucket, tmp_path):
    with on(bucket.url) as cluster:
        add_blobs(cluster, 20)
        cluster.tool('backup', '--name', 'b')
        name, = (name for name in bucket.keys() if '/data/' in name)
        content = bytearray(bucket.minio.ask('GET', f'{bucket.name}/{name}'))
        content[-100] ^= 1
        (tmp_path / 'object').write_bytes(content)
        bucket.minio.ask('PUT', f'{bucket.name}/{name}', '-H', 'x-amz-content-sha256: UNSIGNED-PAYLOAD', '-T', tmp_path / 'object')
        assert 'is damaged' in cluster.refusal('verifybackup', 'b')
        for answer in (404, b'<Error><Code>NoSuchUpload</Code></Error>'), (200, b' '):
            bucket.fault = lambda request: answer if re.match('POST .*uploadId', request) else None
            assert 'Cannot upload' in cluster.refusal('backup') and 'b is damaged' in cluster.tool('listbackups')
        bucket.fault = lambda request: None
        cluster.tool('backup')
        cluster.tool('verifybackup', 'b')


def test_sources_of_credentials(bucket, tmp_path):
    file, output = tmp_path / 'credentials', tmp_path / 'output'
    output.write_text(json.dumps({'Version': 1, 'AccessKeyId': KEY_ID, 'SecretAccessKey': SECRET,
                                  'Expiration': '2099-01-01T00:00:00Z'}))
    keys = f'aws_access_key_id = {KEY_ID}\naws_secret_access_key = {SECRET}\n'
    with started(1, bucket.url, f'backup_credentials_file: {file}\naudit_logging_options: {{enabled: true}}\n') as cluster:
        said = []
        for text, problem in [(f'[other]\naws_access_key_id = x\n[default]\n{keys}', None),
                              (f'[default]\ncredential_process = cat "{output}"\n', None),
                              (f'[default]\ncredential_process = cat {output}; cat {output} >&2; exit 3\n', 'status 3'),
                              (f'[default]\ncredential_process = echo {SECRET}\n', 'did not print a JSON object'),
                              (f'[other]\n{keys}', 'under [default]'),
                              (keys.replace(SECRET, SECRET + 'x'), 'SignatureDoesNotMatch')]:
            file.write_text(text)
            said.append(cluster.refusal('backup') if problem else cluster.tool('backup'))
            assert (problem or 'is complete') in said[-1]
        node = cluster.nodes[0]
        said += [ask(node, f'GET /api/v1/{path}').text for path in ('settings/details', 'backups/status', 'overview', 'log')]
        said += [str(cluster.rows('SELECT * FROM system_views.settings'))]
        for path in filter(pathlib.Path.is_file, pathlib.Path(node.dir).rglob('*')):
            with contextlib.suppress(FileNotFoundError):  # a running node renames and deletes files
                said.append(path.read_text(errors='replace'))
        assert not any(SECRET in text or KEY_ID in text for text in said)
    with started(1, bucket.url) as cluster:
        del bucket.requests[:]
        assert 'There are no credentials' in cluster.refusal('listbackups') and not bucket.requests
    with started(1, 's3://missing',
                 environment=VARIABLES | {'AWS_ENDPOINT_URL': f'http://127.0.0.1:{bucket.server_port}'}) as cluster:
        assert 'NoSuchBucket' in cluster.refusal('backup')


def test_a_web_identity(bucket, tmp_path):
    file, role = tmp_path / 'token', 'arn:aws:iam::1:role/a+b'
    keys = dict(zip(('AccessKeyId', 'SecretAccessKey', 'SessionToken'), bucket.minio.temporary_credentials().values()))
    with token_service() as sts:
        sts.answers = [(503, {}), (400, {'Code': 'Throttling'}), (200, keys | {'Expiration': '2099-01-01T00:00:00Z'})]
        variables = {'AWS_WEB_IDENTITY_TOKEN_FILE': str(file), 'AWS_ROLE_ARN': role,
                     'AWS_ENDPOINT_URL_STS': f'http://127.0.0.1:{sts.server_port}'}
        file.write_text('first.t0ken=\n')
        with started(1, bucket.url, environment=variables) as cluster:
            cluster.tool('backup', '--name', 'b')
            assert sts.forms[0] == {'Action': 'AssumeRoleWithWebIdentity', 'Version': '2011-06-15', 'RoleArn': role,
                                    'RoleSessionName': 'ilion', 'WebIdentityToken': 'first.t0ken='}
            file.write_text('renewed.t0ken')
            sts.answers = [(200, keys | {'Expiration': '2001-01-01T00:00:00Z'})]
            cluster.tool('verifybackup', 'b')
            assert [form['WebIdentityToken'] for form in sts.forms[-2:]] == ['renewed.t0ken'] * 2
            for answer, problem in [((403, {'Code': 'AccessDenied', 'Message': 'Not renewed.t0ken'}), 'answered 403 AccessDenied'),
                                    ((200, {}), 'without credentials'), ((200, keys | {'SessionToken': 'a\nb'}), 'not ASCII')]:
                sts.answers = [answer]
                refusal = cluster.refusal('listbackups')
                assert problem in refusal and 't0ken' not in refusal
            file.unlink()
            assert 'Cannot read the web identity token' in cluster.refusal('listbackups')


def test_tls_and_a_session_token(bucket, tmp_path):
    certificate = tmp_path / 'certificate.pem'
    subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-subj', '/CN=bucket', '-addext',
                    'subjectAltName=IP:127.0.0.1', '-keyout', tmp_path / 'key.pem', '-out', certificate], check=True)
    bucket.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    bucket.tls.load_cert_chain(certificate, tmp_path / 'key.pem')
    url = bucket.url.replace('http:', 'https:')
    with on(url) as cluster:
        assert 'certificate' in cluster.refusal('backup') and not bucket.requests
    with started(1, f'{url}&ca_file={certificate}', environment=bucket.minio.temporary_credentials()) as cluster:
        rows = add_blobs(cluster, 2)
        cluster.tool('backup', '--name', 'b')
        cluster.tool('restore', 'b', '--table', 'ks.t', '--as', 'copy')
        assert blobs(cluster, 'ks.copy') == rows


def test_the_commit_log_waits_for_the_bucket(bucket):
    with on(bucket.url, config=CONTINUOUS) as cluster:
        cluster.execute(BLOBS)
        cluster.tool('backup')
        bucket.minio.set_quota(bucket.name, 1)
        cluster.execute('INSERT INTO ks.t (k) VALUES (1)')
        eventually(lambda: 'backup_log_behind' in reasons(cluster.nodes[0]))
        at = moment()
        cluster.nodes[0].kill()
        bucket.minio.set_quota(bucket.name, 1 << 30)
        cluster.restart(0)
        cluster.tool('restore', '--at', at, '--replace')
        assert cluster.execute('SELECT k FROM ks.t') == [(1,)] and not cluster.status()['log_behind']


def test_a_node_stops_while_the_bucket_hangs(bucket):
    hanging, ended = threading.Event(), threading.Event()
    with on(bucket.url) as cluster:
        bucket.fault = lambda request: (hanging.set(), ended.wait(), '503')[2]
        with subprocess.Popen(nodetool_command(cluster.nodes[0], 'backup'), stderr=subprocess.PIPE, text=True) as backup:
            try:
                eventually(lambda: cluster.status()['jobs'])  # the node also sends requests without a job
                hanging.wait()
                assert cluster.nodes[0].stop() == 0
            finally:
                ended.set()
            assert 'stopping' in backup.communicate()[1]


# ---- kills ----

def kill_at_request(proxy, pattern, node):
    """Returns an event that is set just before the kill, since a client can notice it before the process has ended."""
    killed, process = threading.Event(), node.process  # a late request must not kill the restarted node

    def fault(request):
        if re.search(pattern, request) and process.poll() is None:
            killed.set()
            process.kill()
            process.wait()
    proxy.fault = fault
    return killed


def run_with_kill(cluster, proxy, step, victim, *command):
    """step: a request to the bucket, or else the beginning of a line of the leader's log."""
    node, leader = cluster.nodes[victim], cluster.nodes[0]
    lines = len(leader.log_lines(step))
    killed = kill_at_request(proxy, step, node)
    with subprocess.Popen(nodetool_command(leader, *command), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as tool:
        while not killed.is_set() and len(leader.log_lines(step)) == lines:
            assert tool.poll() is None or len(leader.log_lines(step)) > lines or killed.is_set(), f'{step} was not reached'
        node.kill()
        proxy.fault = lambda request: None
        cluster.restart(victim)
        return tool.wait(60) == 0


@pytest.mark.parametrize('victim', [0, 2], ids=['leader', 'other'])
def test_a_kill_at_each_step_of_a_backup(bucket, victim):
    with on(bucket.url, 3, 'backup_retention: 2\nbackup_retention_includes_manual: true\nbackup_purge_grace: 0s\n') as cluster:
        cluster.fill_shop()
        expected = {}
        for i, step in enumerate(['GET .*backups%2F', r'PUT .*\.schema', r'PUT .*/backups/.*\.[0-9a-f-]{36}', 'PUT .*/data/',
                                  'PUT .*/manifest', 'DELETE .*/manifest', r'DELETE .*\.schema', 'DELETE .*/data/']):
            for name in f'before{i}', f'killed{i}':
                cluster.execute(f'UPDATE shop.visits SET n = n + 1 WHERE page = {i}')
                for node in range(3):
                    cluster.tool('compact', 'shop', 'visits', node=node)
                expected[name] = cluster.rows('SELECT * FROM shop.visits')
                if name.startswith('before'):
                    cluster.tool('backup', '--name', name, node=1)
            succeeded = run_with_kill(cluster, bucket, step, victim, 'backup', '--name', name)
            assert succeeded == bool(victim) and {f'before{i}', *[name] * succeeded} <= set(cluster.backups())
            for name in cluster.backups():
                cluster.tool('verifybackup', name)
                cluster.tool('restore', name, '--table', 'shop.visits', '--as', 'copy', '--replace')
                assert cluster.rows('SELECT * FROM shop.copy') == expected[name]
        for name in cluster.backups():
            cluster.tool('deletebackup', name)
        assert {key.removeprefix('some/path/').split('/')[0] for key in bucket.keys()} == {'cluster'}


@pytest.mark.parametrize('victim', [0, 2], ids=['leader', 'other'])
def test_a_kill_at_each_step_of_a_restore(bucket, victim):
    with on(bucket.url, 3) as cluster:
        cluster.fill_shop()
        cluster.tool('backup', '--name', 'b')
        expected = cluster.shop()
        for i, step in enumerate(['GET .*/manifest', 'GET .*/data/', 'Creating the tables', 'Imported', 'Building indexes']):
            command = 'restore', 'b', '--keyspace', 'shop', '--as', f'copy{i}'
            builds = len(cluster.nodes[0].log_lines('Building indexes'))
            if not run_with_kill(cluster, bucket, step, victim, *command):
                again = nodetool(cluster.nodes[1], *command)
                # After the last step has begun, the kill may come too late to leave anything to resume.
                is_late = cluster.nodes[0].log_lines('Building indexes')[builds:]
                assert again.returncode == 0 or (is_late and 'already have rows' in again.stdout + again.stderr), again
            assert cluster.shop(f'copy{i}') == expected
