"""The procedures of docs/operate/authentication.md, with the statements of the page, lock no role out."""
import itertools
import subprocess

import pytest
from cassandra import ConsistencyLevel
from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile

import wire
from clients import PATIENT
from conftest import TOOLS
from load import repeating
from monitor_client import configure
from operator_nodes import nodetool, three_nodes, tool  # noqa: F401: three_nodes is a fixture
from role_client import CONFIG, RoleClient
from logins import login
from rings import change_config
from manual_blocks import blocks
from waiting import eventually


def statement(beginning):
    found, = (block for block in blocks('authentication.md', 'sql') if block.startswith(beginning))
    return found


@pytest.mark.rings
def test_turning_passwords_on_under_load(three_nodes):  # noqa: F811
    """The numbers are those of the page's steps. The driver has its default policies."""
    first, *others = three_nodes.nodes
    keys, = (block for block in blocks('authentication.md', 'yaml') if 'CassandraAuthorizer' in block)
    with wire.Connection(first) as c:
        c.ask("CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
        c.ask('CREATE TABLE shop.orders (k int PRIMARY KEY)')

    def cqlsh(text, *options):
        return tool('cqlsh', first.host, first.native_port, *options, '-e', text)

    def restart(node):
        node.restart()
        three_nodes.wait_states({'UN': 3})
        eventually(lambda: 'shop' in nodetool(node, 'clientstats', '--all').stdout.split())

    profile = ExecutionProfile(consistency_level=ConsistencyLevel.QUORUM, request_timeout=60)
    with Cluster([first.host], port=first.native_port, execution_profiles={EXEC_PROFILE_DEFAULT: profile},
                 auth_provider=PlainTextAuthProvider('shop', 'another secret'), **PATIENT) as application:  # 1
        session, numbers = application.connect(wait_for_all_pools=True), itertools.count()
        insert = session.prepare('INSERT INTO shop.orders (k) VALUES (?)')
        with repeating(lambda: session.execute(insert, [next(numbers)]), 0.005):
            configure(first, keys)  # 2
            first.restart()
            eventually(lambda: first.log_lines("Failed login as 'shop'"))
            superuser = '-u', 'cassandra', '-p', 'cassandra'
            eventually(lambda: cqlsh('LIST ROLES', *superuser).returncode == 0)  # 3
            assert cqlsh(statement('CREATE ROLE shop WITH PASSWORD'), *superuser).returncode == 0
            restart(first)  # 4
            for node in others:  # 5
                configure(node, keys)
                restart(node)
            assert cqlsh("CREATE ROLE admin WITH PASSWORD = 'a' AND LOGIN = true AND SUPERUSER = true",  # 6
                         *superuser).returncode == 0
            assert cqlsh('DROP ROLE cassandra', '-u', 'admin', '-p', 'a').returncode == 0
        assert session.execute('SELECT count(*) FROM shop.orders').one()[0] == next(numbers) > 0
    assert all(login(node, 'shop', 'wrong') for node in three_nodes.nodes)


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
