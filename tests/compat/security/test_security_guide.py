"""The steps of docs/operate/security.md, run from the page itself. The runbooks' tests follow them with several nodes."""
import json
import pathlib

from audit_files import files_of
from conftest import Node, require_program
from secured import assert_protected, create_roles, nodetool, run_on, secure


def test_from_nothing_to_everything_on():
    node = Node(require_program())
    try:
        secure(node)
        create_roles(node.start(), 1)
        monitor = '-u', 'monitor', '-pw', 'a third secret'
        for login in (), monitor:
            assert f'UN  {node.host}' in nodetool(node, *login, 'status').stdout
        assert 'no EXECUTE permission' in nodetool(node, *monitor, 'flush').stderr
        assert 'TLS' in run_on(node, 'env', 'ILION_NODETOOL_SSL=false', 'nodetool', *monitor, 'status').stderr
        assert_protected(node)
        assert node.stop() == 0
        audit = ''.join(path.read_text() for path in files_of(node))  # the log rolls on the hour
        types = {json.loads(line)['type'] for line in audit.splitlines()}
        assert {'CREATE_ROLE', 'DROP_ROLE', 'LOGIN_ERROR', 'UNAUTHORIZED_ATTEMPT'} <= types
        log = pathlib.Path(node.output).read_text()
        assert ' secret' not in audit + log
        assert not [line for line in log.splitlines() if 'WARN' in line and 'no effect' in line]
    finally:
        node.remove()
