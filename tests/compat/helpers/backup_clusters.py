"""Clusters with a backup_destination, and data whose restore can be compared."""
import contextlib
import datetime
import pathlib
import shutil
import time

from admin_client import ask, nodetool
from cassandra import ConsistencyLevel as CL
from cassandra.cluster import EXEC_PROFILE_DEFAULT
from rings import SOON_SURE, Ring, change_config
from waiting import eventually

from cassandra.auth import PlainTextAuthProvider  # noqa: E402

PATIENT = 'write_request_timeout: 20s\nread_request_timeout: 20s\nrange_request_timeout: 20s\n'
CONTINUOUS = 'backup_continuous: true\nbackup_continuous_interval: 500ms\n'
SHOP = '''
CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 3};
CREATE TYPE shop.address (street text, zip int);
CREATE TABLE shop.orders (customer int, id int, note text static, total int, "Odd ""name"" é" text,
    tags set<text>, home frozen<address>, PRIMARY KEY (customer, id)) WITH CLUSTERING ORDER BY (id DESC) AND comment = 'it''s';
CREATE INDEX ON shop.orders (total);
CREATE MATERIALIZED VIEW shop.by_total AS SELECT customer, id, total FROM shop.orders
    WHERE total IS NOT NULL AND customer IS NOT NULL AND id IS NOT NULL PRIMARY KEY (total, customer, id);
CREATE TABLE shop.visits (page int PRIMARY KEY, n counter)
'''


class BackupCluster(Ring):
    """Its session reads and writes at ALL, through the first node."""

    def __init__(self, n, destination, config='', datacenter=None, environment=None):
        snitch = 'endpoint_snitch: GossipingPropertyFileSnitch\n' if datacenter else ''
        setting = f'backup_destination: "{destination}"\n' if destination else ''
        super().__init__(n, SOON_SURE + PATIENT + setting + snitch + config)
        self.clients = contextlib.ExitStack()
        self.login = ('cassandra', 'cassandra') if 'PasswordAuthenticator' in config else None
        self.session = None
        for node in self.nodes:
            change_config(node, 'num_tokens: 256', 'num_tokens: 8')
            node.properties.append('-Dcassandra.ring_delay_ms=1000')
            node.environment = {k: v for k, v in node.environment.items() if not k.startswith('AWS_')}
            node.environment |= {'HOME': node.dir, **(environment or {})}
            if datacenter:
                pathlib.Path(node.dir, 'conf/cassandra-rackdc.properties').write_text(f'dc={datacenter}\nrack=r\n')

    def connect(self, login=None, node=None):
        login = login or self.login
        cluster = self.clients.enter_context(self.cluster(
            node or self.nodes[0], auth_provider=login and PlainTextAuthProvider(*login),
            schema_metadata_enabled=False, token_metadata_enabled=False))
        cluster.profile_manager.profiles[EXEC_PROFILE_DEFAULT].consistency_level = CL.ALL
        return cluster.connect()

    def execute(self, statements):
        """Statements that are separated by semicolons; the rows of the last."""
        self.session = self.session or self.connect()
        for statement in statements.split(';'):
            rows = [tuple(row) for row in self.session.execute(statement)]
        return rows

    def rows(self, query):
        return sorted(self.execute(query), key=repr)

    def tool(self, *args, node=0):
        """The output of a command that must succeed."""
        done = nodetool(self.nodes[node], *args)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def refusal(self, *args, node=0):
        """The output of a command that must fail."""
        done = nodetool(self.nodes[node], *args)
        assert done.returncode in (1, 2), done.stdout + done.stderr
        return done.stdout + done.stderr

    def backups(self, node=0):
        return {b['name']: b for b in ask(self.nodes[node], 'GET /api/v1/backups').json['backups']}

    def status(self, node=0):
        return ask(self.nodes[node], 'GET /api/v1/backups/status').json

    def uploaded_moment(self, *nodes):
        """The present, once these nodes have uploaded their commit logs up to it."""
        at, now_ms = moment(), time.time() * 1000
        eventually(lambda: all((self.status(i)['log_until_ms'] or 0) >= now_ms for i in nodes))
        return at

    def keyspaces(self):
        return [name for name, in self.rows('SELECT keyspace_name FROM system_schema.keyspaces') if not name.startswith('system')]

    def restart(self, *numbers):
        for i in numbers:
            self.nodes[i].stop()
        for i in numbers:
            self.nodes[i].start()
        self.wait_states({'UN': len(self.nodes)})
        self.disconnect()

    def disconnect(self):
        self.clients.close()
        self.session = None

    def create_orders(self, factor=3):
        """The table of the manual's examples: 250 orders for each of four customers."""
        self.execute(f"""CREATE KEYSPACE shop WITH replication = {{'class': 'NetworkTopologyStrategy', 'datacenter1': {factor}}};
            CREATE TABLE shop.orders (customer text, id int, total int, PRIMARY KEY (customer, id))""")
        for first, customer in enumerate(('acme', 'globex', 'initech', 'umbrella')):
            inserts = (f"INSERT INTO shop.orders (customer, id, total) VALUES ('{customer}', {i}, {3 * i})"
                       for i in range(first, 1000, 4))
            self.execute(f'BEGIN UNLOGGED BATCH USING TIMEOUT 20s {" ".join(inserts)} APPLY BATCH')

    def fill_shop(self):
        """With TTLs, every kind of deletion, counters, a dropped column and one that was added again."""
        self.execute(SHOP)
        for i in range(40):
            self.execute(f'INSERT INTO shop.orders (customer, id, note, total, "Odd ""name"" é", tags, home) VALUES '
                         f"({i % 10}, {i}, 'note', {i % 7}, 'odd', {{'a', 'b'}}, {{street: 'Main', zip: {i}}}) "
                         f'USING TTL {86400 * (i % 2)}; UPDATE shop.visits SET n = n + {i} WHERE page = {i % 5}')
        for node in range(len(self.nodes)):
            self.tool('flush', node=node)
        self.execute('''DELETE FROM shop.orders WHERE customer = 1; DELETE FROM shop.orders WHERE customer = 2 AND id > 15;
            DELETE FROM shop.orders WHERE customer = 3 AND id = 3; DELETE tags['a'] FROM shop.orders WHERE customer = 4 AND id = 4;
            UPDATE shop.visits SET n = n - 1 WHERE page = 0; DELETE FROM shop.visits WHERE page = 4;
            CREATE TABLE shop.changed (k int PRIMARY KEY, gone text, back int);
            INSERT INTO shop.changed (k, gone, back) VALUES (1, 'gone', 1);
            ALTER TABLE shop.changed DROP (gone, back); ALTER TABLE shop.changed ADD back int''')

    def shop(self, keyspace='shop'):
        """All that must be equal after a restore."""
        return {query: self.rows(query.format(keyspace)) for query in (
            'SELECT * FROM {}.orders', 'SELECT customer, id, writetime(total) FROM {}.orders', 'SELECT * FROM {}.visits',
            'SELECT * FROM {}.by_total', 'SELECT * FROM {}.changed', 'SELECT customer, id FROM {}.orders WHERE total = 3')} | {
            'expiring': [(*key, bool(ttl)) for *key, ttl in self.rows(f'SELECT customer, id, ttl(total) FROM {keyspace}.orders')]}


@contextlib.contextmanager
def started(*args, **options):
    cluster = BackupCluster(*args, **options)
    try:
        cluster.start()
        yield cluster
        cluster.disconnect()
        for node in cluster.nodes:
            assert node.process.poll() in (None, 0, -9), node.log()
        assert not cluster.nodes[0].running or cluster.nodes[0].stop() == 0, cluster.nodes[0].log()
    finally:
        cluster.disconnect()
        cluster.remove()


@contextlib.contextmanager
def failing_load(cluster, keyspace, node=0):
    """A restore cannot load its tables on that node, because a file is in place of the keyspace's directory."""
    path = pathlib.Path(cluster.nodes[node].dir, 'data', keyspace)
    shutil.rmtree(path, ignore_errors=True)
    path.touch()
    try:
        yield
    finally:
        path.unlink()


def moment():
    """A point in time that separates earlier writes from later ones."""
    time.sleep(0.003)
    now = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec='milliseconds')
    time.sleep(0.003)
    return now


def objects(directory, pattern='*/*/*'):
    """Omits the temporary files of uploads in progress."""
    return sorted(path for path in pathlib.Path(directory).glob(pattern) if path.suffix != '.tmp' and path.is_file())


@contextlib.contextmanager
def changed(path, content):
    """The file has other content for a while; None: it is missing."""
    before = path.read_bytes()
    path.unlink()
    if content is not None:
        path.write_bytes(content)
    try:
        yield
    finally:
        path.write_bytes(before)


def flipped(path):
    content = bytearray(path.read_bytes())
    content[len(content) * 2 // 3] ^= 1
    return changed(path, content)
