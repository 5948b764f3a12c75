"""The credentials that a node gets for its web identity, with mocks of the bucket and of the token service."""
import contextlib
import datetime
import types

import pytest

from backup_clusters import started
from mock_bucket import error, mock_bucket
from token_service import token_service

pytestmark = pytest.mark.backups
OUTAGE, DENIED = (503, {}), (403, {'Code': 'AccessDenied'})


def issued(token, minutes):
    expiry = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(minutes=minutes)
    return 200, {'AccessKeyId': f'id-{token}', 'SecretAccessKey': 'secret', 'SessionToken': token,
                 'Expiration': expiry.strftime('%Y-%m-%dT%H:%M:%SZ')}


@contextlib.contextmanager
def with_identity(folder, *answers, nodes=1):
    file = folder / 'token'
    file.write_text('first')
    with mock_bucket() as bucket, token_service() as sts:
        sts.answers = list(answers)
        variables = {'AWS_WEB_IDENTITY_TOKEN_FILE': str(file), 'AWS_ROLE_ARN': 'arn:aws:iam::1:role/r',
                     'AWS_ENDPOINT_URL_STS': f'http://127.0.0.1:{sts.server_port}'}
        with started(nodes, bucket.url, environment=variables) as cluster:
            def backup():
                """Returns the session token of the last request."""
                cluster.tool('backup')
                return bucket.requests[-1].headers['x-amz-security-token']
            yield types.SimpleNamespace(cluster=cluster, bucket=bucket, sts=sts, file=file, backup=backup)


def test_each_node_makes_one_exchange(tmp_path):
    with with_identity(tmp_path, issued('a', 60), nodes=3) as x:
        x.cluster.fill_shop()
        x.cluster.tool('backup', '--name', 'b')
        x.sts.answers = [OUTAGE]
        x.backup()
        x.cluster.tool('restore', 'b', '--replace')
        assert len(x.sts.forms) == 3


def test_transient_refusals_are_retried(tmp_path):
    with with_identity(tmp_path, issued('a', 60)) as x:
        x.backup()
        for code in ('InvalidIdentityToken', 'ThrottlingException', 'RequestLimitExceeded', 'RequestTimeout'):
            x.sts.answers = [issued('expired', -1)]
            x.file.write_text(code)
            assert x.backup() == 'expired'
            x.sts.answers = [(400, {'Code': code}), issued(code, 60)]
            assert x.backup() == code


def test_credentials_are_renewed_before_they_expire(tmp_path):
    with with_identity(tmp_path, issued('a', 4)) as x:
        assert x.backup() == 'a'
        x.sts.answers = [issued('b', 60)]
        assert x.backup() == 'b'


@pytest.mark.parametrize('answer', [OUTAGE, DENIED, None], ids=['outage', 'denied', 'no token'])
def test_credentials_outlast_a_failed_renewal(tmp_path, answer):
    with with_identity(tmp_path, issued('a', 4)) as x:
        x.backup()
        if answer:
            x.sts.answers = [answer]
        else:
            x.file.unlink()
        assert x.backup() == 'a'
        assert x.cluster.nodes[0].log().count('Cannot renew the credentials for the bucket') == 1


def test_expired_credentials_do_not(tmp_path):
    with with_identity(tmp_path, issued('a', -1)) as x:
        x.backup()
        x.sts.answers = [DENIED]
        assert 'Cannot assume the role' in x.cluster.refusal('backup')


def test_credentials_that_the_bucket_refuses_are_replaced(tmp_path):
    with with_identity(tmp_path, issued('a', 60)) as x:
        x.backup()
        for old, refusal, answers in [('a', error(403, 'AccessDenied'), [issued('b', 60)]),
                                      ('b', error(400, 'ExpiredToken'), [OUTAGE, OUTAGE, issued('c', 60)])]:
            x.sts.answers = list(answers)
            x.bucket.fault = lambda request: refusal if request.headers['x-amz-security-token'] == old else None
            assert x.backup() == answers[-1][1]['SessionToken']


def test_the_advice_for_a_web_identity_in_a_profile(tmp_path):
    (tmp_path / 'config').write_text(f'[default]\nrole_arn = arn:aws:iam::1:role/r\nweb_identity_token_file = {tmp_path}/token\n')
    with mock_bucket() as bucket, started(1, bucket.url, environment={'AWS_CONFIG_FILE': str(tmp_path / 'config')}) as cluster:
        assert 'set AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN' in cluster.refusal('listbackups')
