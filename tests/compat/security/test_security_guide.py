"""The steps of docs/operate/security.md, run from the page itself."""
import json
import os
import pathlib
import subprocess

from audit_files import files_of
from conftest import Node, require_program
from manual_blocks import blocks


def test_from_nothing_to_everything_on():
    node = Node(require_program(), config=blocks('security.md', 'yaml')[0])
    tools = node.path.parents[1] / 'tools'
    node.environment['CASSANDRA_HOME'] = node.dir

    def shell(script):
        ports = (f'cqlsh() {{ {tools}/cqlsh "$1" "$2" {node.native_port} "${{@:3}}"; }}\n'
                 f'nodetool() {{ {tools}/nodetool -p {node.admin_port} "$@"; }}\n')
        return subprocess.run(['bash', '-ec', ports + script.replace('10.0.0.1', node.host)], capture_output=True,
                              text=True, cwd=f'{node.dir}/conf', stdin=subprocess.DEVNULL, timeout=120,
                              env=dict(os.environ, ADDRESS=node.host, HOME=node.dir))

    try:
        for script in blocks('tls.md', 'sh')[:2]:
            assert shell(script).returncode == 0
        node.start()
        done = shell(''.join(blocks('security.md', 'sh')))
        assert done.returncode == 0 and f'UN  {node.host}' in done.stdout, done
        trusting = 'export SSL_CERTFILE=ca.pem; '
        for refused in ('nodetool --ssl status', "nodetool --ssl -u monitor -pw 'a third secret' flush",
                        "nodetool -u monitor -pw 'a third secret' status",
                        "cqlsh --ssl $ADDRESS -u cassandra -p 'a first secret' -e 'LIST ROLES'",
                        "cqlsh --ssl $ADDRESS -u shop -p 'another secret' -e 'DROP KEYSPACE shop'"):
            assert shell(trusting + refused).returncode != 0, refused
        assert node.stop() == 0
        audit = ''.join(path.read_text() for path in files_of(node))  # the log rolls on the hour
        types = {json.loads(line)['type'] for line in audit.splitlines()}
        assert {'CREATE_ROLE', 'DROP_ROLE', 'LOGIN_ERROR', 'UNAUTHORIZED_ATTEMPT'} <= types
        log = pathlib.Path(node.output).read_text()
        assert ' secret' not in audit + log
        assert not [line for line in log.splitlines() if 'WARN' in line and 'no effect' in line]
    finally:
        node.remove()
