"""The procedures of docs/operate/authentication.md, with the statements of the page, lock no role out."""
import subprocess

from conftest import TOOLS
from role_client import CONFIG, RoleClient
from test_logins import login
from test_ring import change_config
from test_security_guide import blocks


def statement(beginning):
    found, = (block for block in blocks('authentication.md', 'sql') if block.startswith(beginning))
    return found


def test_three_replicas_of_system_auth_on_one_node(make_node):
    node = make_node(config=CONFIG)
    with RoleClient(node, 'cassandra', 'cassandra') as client:
        client.execute(statement('ALTER KEYSPACE system_auth').replace('DC1', 'datacenter1'))
    node.restart()  # forgets the cached logins
    with RoleClient(node, 'cassandra', 'cassandra') as client:
        client.create_login('shop')
    assert login(node, 'shop', 'a') is None and login(node, 'shop', 'wrong')


def test_a_lost_password(make_node):
    node = make_node(config=CONFIG)
    with RoleClient(node, 'cassandra', 'cassandra') as client:
        client.create_login('admin')
    private = 'admin_address: 127.0.0.1\n'
    change_config(node, CONFIG, private)
    node.restart()
    subprocess.run([TOOLS / 'cqlsh', node.host, str(node.native_port)], input=statement('CONSISTENCY'), text=True,
                   check=True, timeout=120)
    change_config(node, private, CONFIG)
    node.restart()
    assert login(node, 'admin', 'changeme') is None and login(node, 'admin', 'a')
