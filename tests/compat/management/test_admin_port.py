"""The management port as an HTTP server: bodies, static files, connections, TLS."""
import contextlib
import http.server
import itertools
import json
import pathlib
import re
import resource
import shutil
import socket
import ssl
import subprocess
import threading
import types

import pytest

from certificates import certificate
from admin_client import ask, nodetool
from conftest import ROOT
from waiting import eventually

JSON = {'Content-Type': 'application/json'}
VERSION = b'GET /api/v1/version HTTP/1.1\r\n\r\n'


def connect(node, source='127.0.0.1'):
    return socket.create_connection((node.host, node.admin_port), 30, (source, 0))


def statuses(node, data):
    """Of all responses until the node closes the connection."""
    with connect(node) as s:
        s.sendall(data)
        return [int(n) for n in re.findall(rb'(?m)^HTTP/1\.1 (\d+) ', s.makefile('rb').read())]


def test_reference_page_is_current():
    subprocess.run([ROOT / 'scripts/admin-reference', '--check'], check=True)


def test_health(make_node):
    node = make_node()
    eventually(lambda: 'Startup complete' in node.log())  # the Thrift port answers before it counts as open
    assert ask(node, 'GET /health').json == {'status': 'ok'}
    for action, status, reason in (('binary/disable', 200, ''), ('thrift/disable', 503, 'not listening'),
                                   ('binary/enable', 200, ''), ('drain', 503, 'drained')):
        assert ask(node, f'POST /api/v1/{action}').status == 200
        answer = ask(node, 'GET /health')
        assert answer.status == status and reason in answer.text, action


# ---- requests ----

def test_parameters_in_a_body(node):
    before = ask(node, 'GET /api/v1/timeout?type=truncate').json['ms']
    for ms in 12345, str(before):
        answer = ask(node, 'POST /api/v1/timeout/set?type=truncate', headers=JSON, body=json.dumps({'ms': ms}))
        assert answer.json['ms'] == int(ms)
    chunks = iter([b'{"table": ["system_auth.roles", ', b'"system_traces.events"], "extended": true}'])
    answer = ask(node, 'POST /api/v1/verify', headers=JSON, body=chunks)
    assert answer.status == 200, answer
    assert [t['table'] for t in answer.json['tables']] == ['roles', 'events']


@pytest.mark.parametrize('body, status', [
    ('{', 400), ('[]', 400), ('{"nosuch": 1}', 400), ('{"table": null}', 400), ('{"table": []}', 400),
    ('{"table": {}}', 400), ('{"table": "a\\u0000"}', 400), ('{"table": "a.b", "table": "c.d"}', 400),
    ('[' * 60000, 400), ('{"table": ' * 5000, 400), (b'{"table": "\xff"}', 400), ('{"keyspace": "[[[\\"["}', 404),
    (json.dumps({'keyspace': ['system'] * 65}), 400), (' ' * 65534 + '{}', 200), (' ' * 65535 + '{}', 413),
    ([b' ' * 40000] * 2, 413)], ids=lambda value: repr(value)[:30])
def test_bodies(node, body, status):
    answer = ask(node, 'POST /api/v1/flush', headers=JSON, body=iter(body) if isinstance(body, list) else body)
    assert answer.status == status and (status == 200 or answer.json['error']), answer


def test_only_json_bodies_of_posts(node):
    assert ask(node, 'POST /api/v1/flush', body='keyspace=system').status == 415
    assert ask(node, 'GET /api/v1/version', headers=JSON, body='{}').status == 413


@pytest.mark.parametrize('data, expected', [
    (VERSION * 2 + b'GET /x HTTP/1.0\r\n\r\n', [200, 200, 404]),
    (b'POST /api/v1/rowcache/clear HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: 2\r\n'
     b'Expect: 100-continue\r\n\r\n{}GET /health HTTP/1.0\r\n\r\n', [100, 200, 200]),
    (b'POST /x HTTP/1.1\r\nContent-Length: %d\r\n\r\n%s' % (len(VERSION), VERSION), [404]),
    (b'POST /api/v1/flush HTTP/1.1\r\nContent-Length: 0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n', [400]),
    (b'GET /health HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\nGET /health HTTP/1.0\r\n\r\n', [200, 200]),
    (b'GET /health HTTP/1.0\r\nA:\r\nB: \r\nOrigin: null\r\n\r\n', [403]),
    (b'GET /health HTTP/1.0\r\nA: \0x\r\n\r\n', [400]),
    (b'GET /health%00 HTTP/1.0\r\n\r\n', [404]),
    (b'GET /health HTTP/1.1\r\nA: ' + b'a' * 33000 + b'\r\n\r\n', [431]),
    (b'JRMI\0\2K', [400])], ids=lambda value: repr(value)[:40])
def test_framing(node, data, expected):
    assert statuses(node, data) == expected


def test_odd_values_of_every_parameter(make_node):
    node = make_node()
    usual = {'keyspace': 'system_auth', 'table': 'roles', 'key': 'k', 'duration_ms': '1', 'type': 'truncate', 'ms': '9999',
             'start_token': '1', 'end_token': '2', 'number': '1', 'view': 'v', 'tag': 't', 'all': 'false'}
    odd = ['', '0', '-1', '1', 'true', 'nan', '9' * 30, str(-2 ** 63), '.', 'a.b.c', ',,', '%25s%25n', '%C3%A9' * 600,
           'a' * 5000, '127.0.0.1', 'system', 'system_views', 'system_views.clients', '0' * 8 + '-0000' * 3 + '-' + '0' * 12]
    for e in ask(node, 'GET /api/v1/reference').json['endpoints']:
        names = [p['name'] for p in e['parameters']]
        for name, value in itertools.product(names, odd):
            if e['path'].endswith('/cluster/restart') and value in ('', '0', '1'):
                continue  # a valid request would restart the node
            query = '&'.join(f'{k}={v}' for k, v in {**usual, name: value}.items() if k in names)
            answer = ask(node, f"{e['method']} {e['path']}?{query}")
            assert answer.status in (200, 400, 404, 409, 500), (e['path'], query[:200], answer)
        ask(node, 'POST /api/v1/binary/enable')  # binary/disable is among the endpoints
    assert ask(node, 'GET /health').status == 200 and node.stop() == 0


def test_names_do_not_become_paths(make_node):
    node = make_node()
    bait = pathlib.Path(node.dir, 'outside', 'table', 'snapshots', 'tag', 'file')
    bait.parent.mkdir(parents=True)
    bait.touch()
    assert ask(node, 'POST /api/v1/flush').status == 200
    for tag in '', '..', '../x', 'a/b', 'a' * 300, '%C3%A9' * 150:
        for action in 'snapshot', 'snapshot/clear':
            assert ask(node, f'POST /api/v1/{action}?tag={tag}').status == 400, (action, tag)
    for keyspace in '../outside', f'{node.dir}/outside', '', 'a' * 5000:
        assert ask(node, f'POST /api/v1/snapshot/clear?all=true&keyspace={keyspace}').status in (200, 400)
    for request in f'compact/files?file={bait}', 'load?table=system_traces.events&directory=' + 'a' * 5000:
        assert ask(node, f'POST /api/v1/{request}').status >= 400
    assert bait.exists() and ask(node, 'GET /health').status == 200


# ---- static files ----

def test_static_files(node):
    page = ask(node, 'GET /', headers={'Accept': 'text/html,*/*'})
    assert page.text == (ROOT / 'web/index.html').read_text()
    assert page.headers['Content-Type'] == 'text/html; charset=utf-8'
    assert "default-src 'self'" in page.headers['Content-Security-Policy']
    assert page.headers['X-Content-Type-Options'] == 'nosniff'
    for link in re.findall('href="(.*?)"', page.text):
        assert ask(node, f'GET {link}').status == 200, link
    for file in (ROOT / 'web').rglob('*.*'):
        assert ask(node, f'GET /web/{file.name}').text == file.read_text()
    assert ask(node, 'GET /web/index.css').headers['Content-Type'] == 'text/css; charset=utf-8'
    for path in '', '../conf/cassandra.yaml', '%2e%2e/output', '../web/index.html', 'index.html%00.css':
        assert ask(node, f'GET /web/{path}').status == 404, path


# ---- connections ----

@pytest.mark.parametrize('sent', [b'', b'GET /health HTTP/1.1\r\nA: ' + b'a' * 30000, VERSION, b'JRMI',
                                  b'POST /api/v1/flush HTTP/1.1\r\nContent-Length: 9\r\n\r\n{'],
                         ids=['silent', 'slow head', 'idle', 'garbage', 'slow body'])
def test_waiting_connections_lock_no_caller_out(make_node, sent):
    node = make_node()
    descriptors = pathlib.Path(f'/proc/{node.process.pid}/fd')
    before = len(list(descriptors.iterdir()))
    with contextlib.ExitStack() as stack:
        other = stack.enter_context(connect(node, '127.0.0.2'))
        for _ in range(500):
            stack.enter_context(connect(node)).sendall(sent)
        assert nodetool(node, 'version').returncode == 0
        other.sendall(VERSION)
        assert other.recv(12) == b'HTTP/1.1 200'
        assert len(list(descriptors.iterdir())) < before + 200
        assert node.stop() == 0


def test_clients_that_take_all_descriptors_lock_no_caller_out(make_node):
    node = make_node()
    node.stop()
    command = node.command()
    node.command = lambda: ['prlimit', '--nofile=256', *command]
    node.start()
    assert resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE) == (256, 256)
    with contextlib.ExitStack() as stack:
        for _ in range(300):
            stack.enter_context(socket.create_connection((node.host, node.native_port)))
        assert nodetool(node, 'version').returncode == 0


def test_nodetool_escapes_control_characters(node):
    tag = 'a\x1b[2Jb'
    assert nodetool(node, 'snapshot', '-t', tag, 'system_auth').returncode == 0
    shown = [nodetool(node, 'listsnapshots').stdout, nodetool(node, 'flush', tag).stderr]
    assert nodetool(node, 'clearsnapshot', '-t', tag).returncode == 0
    assert all('a\\x1b[2Jb' in text for text in shown), shown


def test_nodetool_follows_no_redirect(node):
    class Redirect(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(307)
            self.send_header('Location', f'http://{node.host}:{node.admin_port}{self.path}')
            self.end_headers()

    with http.server.HTTPServer(('127.0.0.1', 0), Redirect) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        done = nodetool(types.SimpleNamespace(host='127.0.0.1', admin_port=server.server_port), 'version')
    assert done.returncode == 1 and 'does not answer as a management port' in done.stderr


# ---- TLS ----


def test_tls(make_node, tmp_path):
    first, second = certificate(tmp_path, 'first'), certificate(tmp_path, 'second')
    node = make_node(config='admin_encryption_options: '
                            f'{{enabled: true, keystore: {tmp_path}/first.p12, keystore_password: secret}}\n')
    tls = ssl.create_default_context(cafile=first)
    name = 'db1.example.org:7199'
    for scheme, status in ('https', 200), ('http', 403):
        headers = {'Host': name, 'Origin': f'{scheme}://{name}'}
        assert ask(node, 'POST /api/v1/flush', headers=headers, tls=tls).status == status
    assert ask(node, 'POST /api/v1/flush', headers=JSON, body=' ' * 60000 + '{}', tls=tls).status == 200
    assert '"secret"' not in ask(node, 'GET /api/v1/settings', tls=tls).text
    with contextlib.ExitStack() as stack:
        for _ in range(200):
            stack.enter_context(connect(node)).sendall(b'\x16\x03')
        assert nodetool(node, '--ssl', 'version', env={'SSL_CERTFILE': str(first)}).returncode == 0
    assert nodetool(node, '--ssl-no-verify', 'version').returncode == 0
    for args, advice in (([], 'requires TLS'), (['--ssl'], '--ssl-ca'), (['--ssl-ca', second], '--ssl-ca'),
                         (['--ssl-ca', first, '-h', 'localhost'], 'a name that the certificate lists'),
                         (['--ssl-ca', tmp_path / 'first.p12'], 'PEM')):
        done = nodetool(node, *args, 'version')
        assert done.returncode == 1 and advice in done.stderr, done
    shutil.copy(tmp_path / 'second.p12', tmp_path / 'first.p12')
    assert nodetool(node, '--ssl-ca', first, 'reloadssl').returncode == 0
    assert nodetool(node, '--ssl-ca', second, 'stopdaemon').returncode == 0
    assert node.process.wait(60) == 0


def test_optional_tls_with_the_keystore_of_clients(make_node, tmp_path):
    trusted = certificate(tmp_path, 'node')
    node = make_node(config='admin_encryption_options: {enabled: true, optional: true}\n'
                            f'client_encryption_options: {{keystore: {tmp_path}/node.p12, keystore_password: secret}}\n')
    assert nodetool(node, '--ssl-ca', trusted, 'version').returncode == 0
    assert nodetool(node, 'version').returncode == 0
