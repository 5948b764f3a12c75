"""Clusters that the security guide has set up, by its own blocks, for the tests of the runbooks.

A node's directory is also the home directory of its operator. Only the ports, the timeouts and the cost of bcrypt differ.
"""
import functools
import os
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor

from admin_client import ask
from backup_clusters import BackupCluster
from conftest import TOOLS
from joining import configure
from manual_blocks import blocks
from rings import Ring, copy_directories
from waiting import eventually

from cassandra import ConsistencyLevel as CL
from cassandra.auth import PlainTextAuthProvider
from cassandra.query import SimpleStatement

ADMIN, APPLICATION = ('admin', 'a long secret'), ('shop', 'another secret')
MAKE_CA, MAKE_CERTIFICATE = blocks('tls.md', 'sh')[:2]
SETTINGS = blocks('security.md', 'yaml')[0] + 'auth_bcrypt_cost: 4\n'
SET_UP_TOOLS, REPLACE_SUPERUSER, CREATE_ROLES = blocks('security.md', 'sh')
# A ring change waits for the configured write timeout. So that is short, and clients get a longer one after the start.
SHOP = 'cluster_name: Shop\nnum_tokens: 16\nwrite_request_timeout: 500ms\ncounter_write_request_timeout: 500ms\n'
NOTES = ['plain', 'two\nlines', 'a "quoted", it\'s\r\nacme,1,"forged"\n', 'ends with \\', '', ' é\t']


def note_of(key):
    return NOTES[key % len(NOTES)]


def operator_environment(node):
    """That of a shell on the node."""
    inherited = {k: v for k, v in os.environ.items() if not k.startswith(('CQLSH_', 'ILION_NODETOOL_', 'SSL_'))}
    return dict(inherited, PATH=f'{TOOLS}:{os.environ["PATH"]}', HOME=node.dir, ADDRESS=node.host,
                CQLSH_PORT=str(node.native_port), ILION_NODETOOL_PORT=str(node.admin_port))


def run_on(node, *command):
    return subprocess.run(command, cwd=f'{node.dir}/conf', env=operator_environment(node), text=True, capture_output=True,
                          stdin=subprocess.DEVNULL, timeout=300)


def nodetool(node, *args):
    return run_on(node, 'nodetool', *args)


def follow(node, block):
    done = run_on(node, 'bash', '-ec', block)
    assert done.returncode == 0, done


@functools.cache
def authority():
    """The directory of the CA, which lasts as long as the tests."""
    directory = tempfile.TemporaryDirectory(prefix='ilion-ca-')
    subprocess.run(['bash', '-ec', MAKE_CA], cwd=directory.name, check=True, capture_output=True)
    return directory


@functools.cache
def certificate_of(address, days):
    script = MAKE_CERTIFICATE.replace('10.0.0.1', address).replace('-days 365', f'-days {days}')
    subprocess.run(['bash', '-ec', script], cwd=authority().name, check=True, capture_output=True)
    return pathlib.Path(authority().name, 'node.pem').read_bytes()


@functools.cache
def trust():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False  # the driver gives no name
    context.load_verify_locations(f'{authority().name}/ca.pem')
    return context


def give_certificate(node, days=365):
    keystore = pathlib.Path(node.dir, 'conf/node.pem')
    keystore.touch(0o600)
    keystore.write_bytes(certificate_of(node.host, days))


def set_up_machine(node):
    """The guide's steps 1 and 3. The credentials file answers cqlsh's prompt."""
    node.environment['CASSANDRA_HOME'] = node.dir
    give_certificate(node)
    shutil.copy(f'{authority().name}/ca.pem', f'{node.dir}/conf')
    follow(node, SET_UP_TOOLS)
    credentials = pathlib.Path(node.dir, '.cassandra/credentials')
    credentials.touch(0o600)
    credentials.write_text('[plain_text_auth]\nusername = {}\npassword = {}\n'.format(*ADMIN))


def secure(node):
    """The guide's steps before the first start."""
    configure(node, SETTINGS)
    set_up_machine(node)


def copy_configuration(live, new):
    """As "Add a node" says: a live node's settings, with the new node's address, directories and certificate."""
    text = pathlib.Path(live.dir, 'conf/cassandra.yaml').read_text().replace(live.dir, new.dir)
    pathlib.Path(new.dir, 'conf/cassandra.yaml').write_text(re.sub(r'(?m)^(\w+_address): .*', rf'\1: {new.host}', text))
    set_up_machine(new)


def create_roles(node, members):
    """The guide's steps after the start. They create the keyspace shop too."""
    for block in REPLACE_SUPERUSER, CREATE_ROLES:
        follow(node, block.replace("'replication_factor': 3", f"'replication_factor': {members}"))
    eventually(lambda: 'No operation' in nodetool(node, 'operations').stdout)


def client_options(login=ADMIN):
    """The driver sends a large request in pieces, the last of which would wait 40 ms without TCP_NODELAY."""
    return {'auth_provider': PlainTextAuthProvider(*login), 'ssl_context': trust(), 'schema_metadata_enabled': False,
            'sockopts': [(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)]}


def get(node, path):
    return ask(node, f'GET /api/v1/{path}', tls=trust()).json


def assert_protected(node):
    """The node requires a login and TLS, and the application has no more than its grants."""
    for options, refusal in ((['--cqlshrc', '/dev/null', '--credentials', '/dev/null'], 'Connection error'),
                             (['-u', 'cassandra', '-p', 'a first secret'], 'are incorrect'),
                             (['-u', APPLICATION[0], '-p', APPLICATION[1]], 'no SELECT permission')):
        done = run_on(node, 'cqlsh', *options, '-e', 'SELECT * FROM system_auth.roles', node.host)
        assert done.returncode != 0 and refusal in done.stderr, done


class Secured:
    """For a Ring. Its clients use TLS, and log in as admin unless they are the application."""

    def install(self, members=None, is_new=False):
        """Returns the members, as the guide leaves them. A new cluster has no data, and gets only its first superuser."""
        nodes = self.nodes[:members]
        for node in self.nodes:
            node.properties.append('-Dcassandra.ring_delay_ms=1000')
            yaml = pathlib.Path(node.dir, 'conf/cassandra.yaml')
            yaml.write_text(re.sub(r'(?m)^(cluster_name|num_tokens|\w*write_request_timeout): .*\n', '', yaml.read_text()) + SHOP)
        for i, node in enumerate(nodes):
            secure(node)
            if not is_new:
                copy_directories(f'{stored_cluster(len(nodes)).name}/{i}', node.dir)
        return nodes

    def start(self, members=None, is_new=False):
        def start(node):
            self.nodetool(node.start(), 'settimeout', 'write', '20000')

        nodes = self.install(members, is_new)
        if is_new:
            start(nodes[0])  # the seed
        with ThreadPoolExecutor() as pool:
            list(pool.map(start, [node for node in nodes if not node.running]))
        self.wait_states({'UN': len(nodes)}, nodes)

    def nodetool(self, node, *args):
        done = nodetool(node, *args)
        assert done.returncode == 0, done
        return done.stdout

    def cluster(self, node=None, login=ADMIN, **options):
        return super().cluster(node, **client_options(login) | options)

    def assert_application_works(self, query, rows, write):
        """Through each running node, a new connection of the application reads these rows, and can write."""
        def check(node):
            with self.cluster(node, APPLICATION, token_metadata_enabled=False) as cluster:
                session = cluster.connect()
                assert set(session.execute(SimpleStatement(query, consistency_level=CL.QUORUM))) == set(rows)
                session.execute(SimpleStatement(write, consistency_level=CL.QUORUM))
            assert_protected(node)

        with ThreadPoolExecutor() as pool:
            assert list(pool.map(check, [node for node in self.nodes if node.running]))


class SecuredRing(Secured, Ring):
    pass


@functools.cache
def stored_cluster(members):
    """Follows the guide once, because that takes two ring changes. The directory has each node's files."""
    ring, directory = SecuredRing(members), tempfile.TemporaryDirectory(prefix='ilion-secured-')
    try:
        ring.start(is_new=True)
        create_roles(ring.nodes[0], members)
        for node in ring.nodes:
            eventually(lambda: 'No operation' in ring.nodetool(node, 'operations'))
        for i, node in enumerate(ring.nodes):
            assert node.stop() == 0, node.log()
            copy_directories(node.dir, f'{directory.name}/{i}')
        return directory
    finally:
        ring.remove()


class SecuredBackupCluster(Secured, BackupCluster):
    ORDERS = 'SELECT * FROM shop.orders'

    def connect(self, login=ADMIN, node=None):
        return super().connect(login, node)

    def tool(self, *args, node=0):
        return self.nodetool(self.nodes[node], *args)

    def backups(self, node=0):
        return {backup['name']: backup for backup in get(self.nodes[node], 'backups')['backups']}

    def status(self, node=0):
        return get(self.nodes[node], 'backups/status')

    def create_orders(self, factor=None):
        """The table of the manual's examples: 250 orders for each of four customers."""
        if factor:
            self.execute(f"ALTER KEYSPACE shop WITH replication = {{'class': 'NetworkTopologyStrategy', 'datacenter1': {factor}}}")
        self.execute('CREATE TABLE shop.orders (customer text, id int, total int, words text, PRIMARY KEY (customer, id))')
        for first, customer in enumerate(('acme', 'globex', 'initech', 'umbrella')):
            ids = range(first, 1000, 4)
            inserts = (f"INSERT INTO shop.orders (customer, id, total, words) VALUES ('{customer}', {i}, {3 * i}, %s)" for i in ids)
            self.session.execute(f'BEGIN UNLOGGED BATCH USING TIMEOUT 20s {" ".join(inserts)} APPLY BATCH',
                                 [note_of(i // 4) for i in ids])

    def assert_shop_works(self, rows):
        self.assert_application_works(self.ORDERS, rows, "DELETE FROM shop.orders USING TIMEOUT 20s WHERE customer = 'nobody'")
