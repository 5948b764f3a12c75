"""Each kind of file that a node stores is damaged, alone and in a ring. The operator does what the messages say."""
import contextlib
import fnmatch
import pathlib
import re
import shutil
import subprocess

import pytest
from cassandra import ConsistencyLevel as CL, InvalidRequest, ReadFailure

from conftest import TOOLS
from hinted_rings import OWN_READS, own_rows, wait_owed, write
from joining import configure
from restart_runs import post, starts
from rings import LONG_TIMEOUT, Ring, a_ring, change_config, execute
from waiting import eventually

CONFIG = OWN_READS + 'row_cache_size: 1MiB\nrow_cache_save_period: 1s\nhints_flush_period: 100ms\n'
FLUSHED, LOGGED = set(range(100)), set(range(100, 150))
IGNORE = 'disk_failure_policy: ignore\n'
# The files of a kind, and the rows that a single node may lose with them.
KINDS = {
    'segment': ('commitlog/CommitLog-*.log', LOGGED),
    'buffer': ('commitlog/Buffer-*.map', set()),
    'manifest': ('data/MANIFEST', set()),
    'table': ('data/ks/t-*/*-Data.ldb', FLUSHED),
    'index': ('data/ks/t-*/*-Terms.idx', set()),
    'view': ('data/ks/by_value-*/*-Data.ldb', set()),
    'graph': ('data/ks/t-*/*-Graph.vec', set()),
    'schema': ('data/system_schema/*/*-Data.ldb', LOGGED),
    'identity': ('data/system/ilion_state-*/*-Data.ldb', set()),
    'local table': ('data/system/[!i]*/*-Data.ldb', set()),
    'repair record': ('data/system/ilion_repair*/*-Data.ldb', set()),
    'shared table': ('data/system_[!s]*/*/*-Data.ldb', set()),
    'cache': ('saved_caches/*Cache.db', set()),
    'history': ('saved_caches/history/*', set()),
    'hints': ('*/hints/*', set()),
}
WITHOUT_DATA = 'conf/*', 'output', '*.log', 'data/SPARE', '*.tmp', '*/snapshots/*', '*/damaged/*', 'aside/*'
CASES = [(kind, place) for kind, (files, _) in KINDS.items() for place in ('start', 'end')
         if place == 'start' or files.endswith(('.ldb', '.idx'))]


def create_schema(ring):
    execute(ring, ring.nodes[0],
            f"CREATE KEYSPACE ks WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {len(ring.nodes)}}}",
            "CREATE TABLE ks.t (k int PRIMARY KEY, v int, e vector<float, 2>) WITH caching = {'rows_per_partition': 'ALL'}",
            'CREATE INDEX by_v ON ks.t (v)', "CREATE INDEX by_e ON ks.t (e) USING 'sai'",
            'CREATE MATERIALIZED VIEW ks.by_value AS SELECT * FROM ks.t WHERE v IS NOT NULL AND k IS NOT NULL '
            'PRIMARY KEY (v, k)')


def insert(ring, keys):
    with ring.cluster(ring.nodes[0]) as c:
        session = c.connect()
        write(session, keys, CL.ALL, 'ks.t')
        for k in keys:
            session.execute(f'UPDATE ks.t {LONG_TIMEOUT} SET e = [1, {k}] WHERE k = {k}')
        session.execute(f'UPDATE ks.t {LONG_TIMEOUT} SET v = 1 WHERE k = 1 IF v = 1')


def files_of(node, kind):
    with contextlib.suppress(FileNotFoundError):  # a running node deletes files
        return [path for path in pathlib.Path(node.dir).glob(KINDS[kind][0]) if path.stat().st_size]
    return []


def leave_files(ring, node, kind):
    """Kills the node when it has a file of each kind."""
    insert(ring, FLUSHED)
    ring.nodetool(node, 'repair', 'ks')
    ring.nodetool(node, 'flush')
    ring.nodetool(node, 'compact', 'ks')
    node.restart()
    ring.wait_states({'UN': len(ring.nodes)})
    insert(ring, LOGGED)
    execute(ring, node, 'SELECT * FROM ks.t WHERE k = 1')  # for the row cache
    if kind == 'hints':
        ring.nodes[1].stop()
        with ring.cluster(node) as c:
            write(c.connect(), FLUSHED, CL.ONE, 'ks.t')
        wait_owed(ring, node, True)
    eventually(lambda: files_of(node, kind))
    node.kill()
    if kind == 'hints':
        ring.nodes[1].start()


def damage(node, kind, place):
    files = files_of(node, kind)
    assert files
    for path in files:
        content = bytearray(path.read_bytes())
        at = min(40, len(content) // 2) if place == 'start' else len(content) - 20
        content[at:at + 4] = bytes(byte ^ 255 for byte in content[at:at + 4])
        path.write_bytes(content)


class Operator:
    def __init__(self, ring, node):
        self.ring, self.node, self.dir = ring, node, pathlib.Path(node.dir)
        self.aside, self.afterwards = self.dir / 'aside', []
        shutil.rmtree(self.aside, ignore_errors=True)
        self.aside.mkdir()

    def move_aside(self, *paths):
        for path in paths:
            shutil.move(self.dir / path, self.aside)

    def nodetool(self, *words):
        return self.ring.nodetool(self.node, *words)

    def import_tables(self):
        create_schema(self.ring)
        self.nodetool('import', 'ks', 't', *self.aside.glob('data/ks/t-*'))

    def follow(self, message):
        if 'In a cluster, replace the node' in message and len(self.ring.nodes) > 1:
            self.move_aside('data', 'commitlog')
            self.node.properties.append(f'-Dcassandra.replace_address_first_boot={self.node.host}')
            self.afterwards.append(self.node.properties.pop)
        elif found := re.search(r'segment (\S+): .* move it away and restart', message):
            self.move_aside(found[1])
        elif 'copy only its SSTables' in message:
            self.move_aside('data')
            for path in self.aside.glob('data/*/*/*-Data.ldb'):
                target = self.dir / path.relative_to(self.aside)
                target.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(path, target)
        elif 'create the tables again, and load their old directories' in message:
            self.move_aside('data', 'commitlog')
            self.afterwards.append(self.import_tables)
        elif found := re.search(r'[Rr]un sstablescrub (/\S+)$', message):
            subprocess.run([TOOLS / 'sstablescrub', found[1]], check=True, capture_output=True)
        else:
            keyspace, = re.findall(r'disk_failure_policy: ignore, and run nodetool scrub (\w+)$', message)
            configure(self.node, IGNORE)
            self.afterwards += [lambda: self.nodetool('scrub', keyspace), lambda: change_config(self.node, IGNORE, '')]

    def start(self):
        for _ in range(10):
            with contextlib.suppress(RuntimeError):
                self.node.start()
                break
            assert not self.node.running, self.node.log()
            self.follow(self.node.log_lines('iliond: ')[-1])
        assert self.node.running, self.node.log()
        for step in self.afterwards:
            step()

    def is_sound(self):
        """Reads of a corrupt file advise a scrub, which waits while other replicas are not known to be up."""
        with contextlib.suppress(subprocess.CalledProcessError):
            self.nodetool('verify')
            return True
        with contextlib.suppress(subprocess.CalledProcessError):
            self.nodetool('scrub')
        return False


def recover(ring, node, kind, place):
    leave_files(ring, node, kind)
    for path in filter(pathlib.Path.is_file, pathlib.Path(node.dir).rglob('*')):
        patterns = *WITHOUT_DATA, *(files for files, _ in KINDS.values())
        assert not path.stat().st_size or any(fnmatch.fnmatch(str(path.relative_to(node.dir)), p) for p in patterns), path
    damage(node, kind, place)
    operator = Operator(ring, node)
    operator.start()
    eventually(operator.is_sound, node.log)
    ring.wait_states({'UN': len(ring.nodes)})


def answers_queries(ring, node):
    """An index may still be under construction."""
    with ring.cluster(node) as c, contextlib.suppress(ReadFailure, InvalidRequest):
        session = c.connect()
        session.execute(f'INSERT INTO ks.t (k, v, e) VALUES (7, 7, [1, 7]) IF NOT EXISTS {LONG_TIMEOUT}')
        return ([row.k for row in session.execute('SELECT k FROM ks.t WHERE v = 7')] == [7] and
                list(session.execute('SELECT k FROM ks.t ORDER BY e ANN OF [1, 7] LIMIT 1')))
    return False


@pytest.mark.rings
@pytest.mark.parametrize('kind, place', [case for case in CASES if case[0] not in ('hints', 'repair record')])
def test_on_a_single_node(kind, place):
    ring = Ring(1, CONFIG)
    node, = ring.nodes
    try:
        ring.start()
        create_schema(ring)
        recover(ring, node, kind, place)
        assert own_rows(ring, node, 'ks.t') >= (FLUSHED | LOGGED) - KINDS[kind][1]
        eventually(lambda: answers_queries(ring, node), node.log)
        node.restart()
    finally:
        ring.remove()


@pytest.fixture(scope='module')
def ring():
    r = Ring(3, CONFIG)
    try:
        r.start()
        create_schema(r)
        yield r
    finally:
        r.remove()


@pytest.mark.rings
@pytest.mark.parametrize('kind, place', CASES)
def test_in_a_ring(ring, kind, place):
    node = ring.nodes[2]
    execute(ring, ring.nodes[0], 'TRUNCATE ks.t')
    recover(ring, node, kind, place)
    eventually(lambda: 'serves no reads' not in ring.nodetool(node, 'netstats'))
    assert own_rows(ring, node, 'ks.t') == FLUSHED | LOGGED
    eventually(lambda: answers_queries(ring, node), node.log)


@pytest.mark.rings
def test_no_node_restarts_while_another_owes_rows():
    """All replicas have lost the same rows, and only the first gives them up."""
    with a_ring(CONFIG + 'auto_heal: false\n') as three:
        first, second, _ = three.nodes
        create_schema(three)
        insert(three, FLUSHED)
        for node in three.nodes:
            three.nodetool(node, 'flush')
            node.stop()
            damage(node, 'table', 'start')
            node.start()
            three.wait_states({'UN': 3})
        three.nodetool(first, 'scrub', '-s', 'ks', 't')
        for path in 'restart', 'cluster/restart':
            eventually(lambda path=path: f'Node {first.host} is fetching rows' in post(second, path).text)
        assert starts(second) == 2
