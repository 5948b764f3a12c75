"""The cases of test_backup_machine_roles.py. Every node gets the mock's address in the variables of Amazon's SDKs."""
import contextlib
import json
import pathlib
import types

import pytest

from backup_clusters import started
from credential_services import AGENT, ROLES, SESSION, credential_services, issued
from mock_bucket import error, mock_bucket
from own_network import require_own_network

POD_TOKEN = 'pod.token-secret'
SECRETS = POD_TOKEN, SESSION, 'issued-secret', 'issued-token'
both_sources = pytest.mark.parametrize('source', ['instance-role', 'pod-identity'])


@pytest.fixture
def node_with(tmp_path):
    require_own_network()

    @contextlib.contextmanager
    def start(source, *answers, config='', **variables):
        file = tmp_path / 'token'
        file.write_text(POD_TOKEN)
        with mock_bucket() as bucket, credential_services() as service:
            service.answers = list(answers)
            variables |= {'AWS_EC2_METADATA_SERVICE_ENDPOINT': service.url + '/', 'AWS_CONTAINER_CREDENTIALS_RELATIVE_URI': ''}
            variables.setdefault('AWS_CONTAINER_CREDENTIALS_FULL_URI', service.url + AGENT)
            variables.setdefault('AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE', str(file))
            with started(1, bucket.url + (f'&credentials={source}' if source else ''), config, environment=variables) as cluster:
                def used(command='listbackups'):
                    """Returns the name of the credentials of the command's last request."""
                    cluster.tool(command)
                    headers = bucket.requests[-1].headers
                    name = headers['x-amz-security-token'].removeprefix('issued-token-')
                    assert f'Credential=id-{name}/' in headers['Authorization']
                    return name

                def refusal():
                    output = cluster.refusal('backup')
                    assert not [secret for secret in SECRETS if secret in output]
                    return output
                yield types.SimpleNamespace(cluster=cluster, bucket=bucket, service=service, file=file, used=used, refusal=refusal)
                log = pathlib.Path(cluster.nodes[0].output).read_text()
                assert not [secret for secret in SECRETS if secret in log]
    return start


def test_no_service_is_asked_unless_the_destination_selects_it(node_with):
    with node_with(None, issued('a')) as x:
        assert 'There are no credentials' in x.refusal()
        assert x.service.paths == []


@both_sources
def test_a_node_keeps_one_set_until_the_bucket_refuses_it(node_with, source):
    with node_with(source, issued('a'), AWS_ACCESS_KEY_ID='fixed', AWS_SECRET_ACCESS_KEY='fixed') as x:
        x.cluster.create_orders(factor=1)
        x.cluster.tool('backup', '--name', 'b')
        x.cluster.execute('DROP KEYSPACE shop')
        x.cluster.tool('restore', 'b')
        assert x.cluster.execute('SELECT count(*) FROM shop.orders') == [(1000,)]
        assert (x.used('backup'), x.service.fetches) == ('a', 1)
        assert {path == AGENT for path in x.service.paths} == {source == 'pod-identity'}
        x.service.answers = [(503, ''), (429, ''), issued('b')]
        x.bucket.fault = lambda request: error(400, 'ExpiredToken') if 'id-a' in request.headers['Authorization'] else None
        assert x.used() == 'b'


@both_sources
def test_credentials_are_renewed_before_they_expire(node_with, source):
    with node_with(source, issued('a', minutes=4), issued('b')) as x:
        assert x.used('backup') == 'b'
        assert 'id-a' in x.bucket.requests[0].headers['Authorization']


@pytest.mark.parametrize('minutes', [4, -10])
def test_a_service_without_newer_credentials_is_not_asked_for_each_request(node_with, minutes):
    with node_with('instance-role', issued('a', minutes)) as x:
        assert x.used('backup') == 'a'
        assert x.service.fetches < len(x.bucket.requests)


@pytest.mark.parametrize('minutes', [4, -10])
def test_credentials_outlast_a_failed_renewal(node_with, minutes):
    with node_with('instance-role', issued('a', minutes), (503, '')) as x:
        assert x.used('backup') == 'a'
        assert x.cluster.nodes[0].log().count('Cannot renew the credentials for the bucket') == 1


def test_faults_of_the_metadata_service(node_with):
    with node_with('instance-role', (403, '')) as x:
        for path, answer, message in [('/latest/api/token', (403, ''), 'answered 403. Check that the instance\'s metadata options'),
                                      ('/latest/api/token', (200, 'two words'), 'malformed answer'),
                                      (ROLES, (404, SESSION), 'answered 404. Check that the instance has a role'),
                                      (ROLES, (200, ''), 'empty or malformed answer')]:
            x.service.faults = {path: answer}
            assert message in x.refusal()
        x.service.faults = {}
        for text, message in [('{"Code": "AssumeRoleUnauthorizedAccess", "Message": "EC2 cannot assume it"}',
                               'without credentials (AssumeRoleUnauthorizedAccess: EC2 cannot assume it). Check'),
                              (issued('a')[1][:-9], 'without credentials'), ('[' * 10000, 'without credentials'),
                              (issued('a\r\nb')[1], 'not ASCII'), (' ' * 100000, 'more than 65536 bytes')]:
            x.service.answers = [(200, text)]
            assert message in x.refusal()
        assert x.bucket.requests == []


def test_a_silent_service_is_not_asked_for_minutes(node_with):
    """A hop limit of 1 drops the answer. Each attempt takes 5 s, and the backup waits for the node's check of its claim."""
    with node_with('instance-role', (403, '')) as x:
        x.service.faults = {'/latest/api/token': (None, '')}
        before = len(x.service.paths)
        assert 'hop limit of 2' in x.refusal()
        assert 2 <= len(x.service.paths) - before <= 7
        x.service.faults, x.service.answers = {}, [issued('a')]
        assert x.used('backup') == 'a'


def test_the_token_file_of_a_pod(node_with):
    with node_with('pod-identity', (400, f'invalid token {POD_TOKEN}')) as x:
        assert 'answered 400. Check the log of eks-pod-identity-agent' in x.refusal()
        for message, shown in ('no sts:TagSession', '400 (Denied: no sts:TagSession).'), (f'invalid {POD_TOKEN}', '400 (Denied).'):
            x.service.answers = [(400, json.dumps({'code': 'Denied', 'message': message}))]
            assert shown in x.refusal()
        for content, message in [('\n', 'is empty'), (f'{POD_TOKEN}\r\nHost: other', 'must be one line')]:
            x.file.write_text(content)
            assert message in x.refusal()
        x.file.unlink()
        assert "Cannot read the container's token" in x.refusal()
        x.file.write_text(POD_TOKEN, 'utf-16')
        assert f'{x.file}: line 1 is not UTF-8' in x.refusal()
        for encoding in 'utf-8', 'utf-8-sig':
            x.file.write_text(f'token-{encoding}\r\n', encoding)
            x.service.answers = [issued(encoding)]
            assert (x.used(), x.service.tokens[-1]) == (encoding, f'token-{encoding}')


@pytest.mark.parametrize('token', [POD_TOKEN, ''])
def test_a_task_role(node_with, token):
    with node_with('task-role', issued('a'), AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE='',
                   AWS_CONTAINER_AUTHORIZATION_TOKEN=token) as x:
        assert (x.used(), x.service.tokens) == ('a', [token or None])


@pytest.mark.parametrize('source, variables, message', [
    ('instance-role', {'AWS_EC2_METADATA_DISABLED': 'True'}, 'AWS_EC2_METADATA_DISABLED=true'),
    ('pod-identity', {'AWS_CONTAINER_CREDENTIALS_FULL_URI': ''}, 'Pod Identity association')])
def test_an_environment_that_rules_the_source_out(node_with, source, variables, message):
    with node_with(source, issued('a'), **variables) as x:
        assert message in x.refusal()
        assert x.service.paths == []


def test_a_file_of_credentials_conflicts_with_the_url(node_with):
    with pytest.raises(RuntimeError, match='backup_credentials_file.*backup_destination has credentials='):
        with node_with('instance-role', config='backup_credentials_file: /credentials\n'):
            pass
