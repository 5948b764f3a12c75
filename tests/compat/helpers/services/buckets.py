"""A MinIO on loopback, and a proxy in front of it that injects faults.

A test module gets the fixture `bucket` by `pytest_plugins = ['buckets']`. PYTEST_DONT_REWRITE
"""
import contextlib
import hashlib
import http.client
import http.server
import json
import os
import re
import subprocess
import threading
import uuid

import pytest

import clients
from conftest import free_ports
from waiting import eventually

KEY_ID, SECRET = 'test-key-id', 'test/secret+4f1c9a'
VARIABLES = {'AWS_ACCESS_KEY_ID': KEY_ID, 'AWS_SECRET_ACCESS_KEY': SECRET}


def flip(content, at=None):
    at = len(content) * 2 // 3 if at is None else at
    return content[:at] + bytes([content[at] ^ 1]) + content[at + 1:]


class Minio:
    def __init__(self, port):
        self.port = port

    def curl(self, method, path, *more):
        return subprocess.run(['curl', '-sS', '--fail-with-body', '--noproxy', '*', '--aws-sigv4', 'aws:amz:us-east-1:s3', '-u',
                               f'{KEY_ID}:{SECRET}', '-X', method, *more, f'http://127.0.0.1:{self.port}/{path}'],
                              capture_output=True, timeout=300)

    def ask(self, *args):
        done = self.curl(*args)
        assert done.returncode == 0, done
        return done.stdout

    def keys(self, bucket):
        found = []
        while page := re.findall('<Key>(.*?)</Key>', self.ask(
                'GET', f'{bucket}?list-type=2&start-after={"".join(found[-1:]).replace("/", "%2F")}').decode()):
            found += page
        return found

    def temporary_credentials(self):
        xml = self.ask('POST', '', '--aws-sigv4', 'aws:amz:us-east-1:sts', '-d', 'Action=AssumeRole&Version=2011-06-15').decode()
        names = {'AWS_ACCESS_KEY_ID': 'AccessKeyId', 'AWS_SECRET_ACCESS_KEY': 'SecretAccessKey',
                 'AWS_SESSION_TOKEN': 'SessionToken'}
        return {variable: re.search(f'<{name}>(.*?)<', xml)[1] for variable, name in names.items()}

    def set_quota(self, bucket, size):
        body = json.dumps({'quota': size, 'size': size, 'quotatype': 'hard'})
        self.ask('PUT', f'minio/admin/v3/set-bucket-quota?bucket={bucket}', '-d', body,
                 '-H', f'x-amz-content-sha256: {hashlib.sha256(body.encode()).hexdigest()}')


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'

    def log_message(self, *_):
        pass

    def answer(self, status, headers, body, sent):
        self.send_response_only(status)
        for name, value in [*headers, ('Content-Length', len(body))]:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body[:sent])

    def forward(self):
        request, size = f'{self.command} {self.path}', int(self.headers.get('Content-Length', 0))
        self.server.requests.append(request + ' ' + self.headers.get('Range', ''))
        fault = self.server.fault(request)
        body = self.rfile.read(size // 2 if fault == 'cut request' else size)
        self.close_connection = bool(fault)
        if fault == '503':
            return self.answer(503, [], b'<Error><Code>SlowDown</Code></Error>', None)
        if isinstance(fault, tuple):
            return self.answer(fault[0], [], fault[1], None)
        if fault == 'cut request' or len(body) < size:
            return
        body = flip(body) if fault == 'flip request' else body
        with contextlib.closing(http.client.HTTPConnection('127.0.0.1', self.server.minio.port, timeout=300)) as minio:
            minio.request(self.command, self.path, body if 'Content-Length' in self.headers else None, dict(self.headers))
            response = minio.getresponse()
            content = response.read()
        content = flip(content) if fault == 'flip response' else content
        if fault != 'lose response':
            headers = [(name, value) for name, value in response.getheaders() if name.lower() == 'etag']
            self.answer(response.status, headers, content, len(content) // 2 if fault == 'cut response' else None)

    do_GET = do_PUT = do_POST = do_DELETE = forward


class Bucket(http.server.ThreadingHTTPServer):
    """A new bucket behind the proxy.
    fault(request) may return a status with a body, '503', 'lose response',
    or 'cut' or 'flip' followed by ' request' or ' response'."""
    tls = None  # an SSLContext

    def __init__(self, minio):
        super().__init__(('127.0.0.1', free_ports(1)[0]), Handler)
        self.minio, self.name, self.requests, self.fault = minio, uuid.uuid4().hex, [], lambda request: None
        self.url = f's3://{self.name}/some/path?endpoint=http://127.0.0.1:{self.server_port}&region=us-east-1'
        self.direct_url = f's3://{self.name}?endpoint=http://127.0.0.1:{minio.port}'
        minio.ask('PUT', self.name)

    def get_request(self):
        connection, address = super().get_request()
        return self.tls.wrap_socket(connection, server_side=True) if self.tls else connection, address

    def handle_error(self, *_):
        """Killed nodes reset their connections."""

    def keys(self):
        return self.minio.keys(self.name)


@pytest.fixture(scope='module')
def minio(tmp_path_factory):
    directory, server = tmp_path_factory.mktemp('minio'), Minio(free_ports(1)[0])
    environment = os.environ | {'MINIO_ROOT_USER': KEY_ID, 'MINIO_ROOT_PASSWORD': SECRET, 'MINIO_UPDATE': 'off',
                                'MINIO_BROWSER': 'off', 'HOME': str(directory)}
    command = [clients.conda_program('minio', 'minio-server'), 'server', '--quiet', '--address', f'127.0.0.1:{server.port}',
               directory / 'data']
    with subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL) as process:
        try:
            eventually(lambda: server.curl('GET', '').returncode == 0)
            yield server
        finally:
            process.kill()


@pytest.fixture
def bucket(minio):
    with Bucket(minio) as proxy:
        threading.Thread(target=proxy.serve_forever, args=(0.05,), daemon=True).start()
        yield proxy
        proxy.shutdown()
