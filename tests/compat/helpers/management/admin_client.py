"""Clients of the management port."""
import base64
import collections
import http.client
import json
import os
import subprocess

from conftest import require_program

PASSWORDS = 'authenticator: PasswordAuthenticator\nauth_bcrypt_cost: 4\n'
PERMISSIONS = PASSWORDS + 'authorizer: CassandraAuthorizer\n'
ROOT_LOGIN = ('cassandra', 'cassandra')


class Answer(collections.namedtuple('Answer', 'status headers text')):
    @property
    def json(self):
        return json.loads(self.text)


def basic(role, password):
    return 'Basic ' + base64.b64encode(f'{role}:{password}'.encode()).decode()


def ask(node, request, login=None, headers=None, body=None, tls=None):
    """request: 'GET /path'. login: (role, password). tls: an SSLContext."""
    address = node.host, node.admin_port
    c = (http.client.HTTPSConnection(*address, timeout=300, context=tls) if tls
         else http.client.HTTPConnection(*address, timeout=300))
    try:
        c.request(*request.split(), body, {**({'Authorization': basic(*login)} if login else {}), **(headers or {})})
        r = c.getresponse()
        return Answer(r.status, r.headers, r.read().decode())
    finally:
        c.close()


def nodetool_command(node, *args):
    tool = require_program().parents[1] / 'tools' / 'nodetool'
    return [str(word) for word in (tool, '-h', node.host, '-p', node.admin_port, *args)]


def nodetool(node, *args, env=None, stdin='', prefix=()):
    return subprocess.run([*prefix, *nodetool_command(node, *args)], input=stdin, capture_output=True, text=True,
                          timeout=300, env={**os.environ, **(env or {})})
