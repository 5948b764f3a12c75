"""Searches for words: their costs, and their rows on diverged replicas and in a ring of two releases."""
import random

import pytest

from backup_clusters import BackupCluster
from conftest import require_program
from read_cost import cluster_with_keyspace, local_reads, pages, write_all
from releases import PREVIOUS, with_release
from waiting import eventually

from cassandra import ConsistencyLevel  # noqa: E402
from cassandra.query import SimpleStatement  # noqa: E402

WORDS = 'disk', 'down', 'server', 'repair'
GERMAN = '{"tokenizer": {"name": "standard"}, "filters": [{"name": "snowballPorter", "args": {"language": "german"}}]}'


@pytest.fixture(scope='module')
def single():
    with cluster_with_keyspace(1, 'max_request_memory: 4MiB\nbatch_size_fail_threshold: 1MiB\n') as cluster:
        yield cluster


def create(cluster, table, analyzer='english'):
    cluster.execute(f"CREATE TABLE {table} (k int PRIMARY KEY, body text) WITH read_repair = 'NONE';"
                    f"CREATE INDEX ON {table} (body) USING 'sai' WITH OPTIONS = {{'index_analyzer': '{analyzer}'}}")


def keys(session, text, level=ConsistencyLevel.ONE, page=5000):
    return sorted(k for k, in session.execute(SimpleStatement(text, consistency_level=level, fetch_size=page)))


def test_only_the_rows_with_all_words_are_read(single):
    """Two SSTables overlap, and the memtable has rows too."""
    create(single, 'shared')
    for part in range(3):
        bodies = {k: ' '.join(w for w, n in zip(WORDS, (5, 7, 11)) if k % n == 0) for k in range(part, 1500, 3)}
        write_all(single, [f"INSERT INTO shared (k, body) VALUES ({k}, '{body}')" for k, body in bodies.items()])
        if part < 2:
            single.tool('flush')
    for where in "body : 'disk down server'", "(body : 'disk' AND body : 'down' AND body : 'server') OR body : 'absent'":
        before = local_reads(single, 'shared')
        assert keys(single.session, f'SELECT k FROM shared WHERE {where}') == [0, 385, 770, 1155]
        assert local_reads(single, 'shared') - before == 4


@pytest.mark.parametrize('table, analyzer', [('english', 'english'), ('german', GERMAN)], ids=['english', 'german'])
def test_an_or_of_words_needs_little_memory(single, table, analyzer):
    create(single, table, analyzer)
    filler = ' '.join(f'filler{i}' for i in range(100))
    write_all(single, [f"INSERT INTO {table} (k, body) VALUES ({k}, '{filler} word19')" for k in range(400)], 50)
    where = ' OR '.join(f"body : 'word{i}'" for i in range(20))
    assert len(list(pages(single, f'SELECT k FROM {table} WHERE {where}', 5000))[0]) == 400


def test_the_rows_are_those_of_the_merged_replicas():
    """Each of two replicas misses some overwrites and deletions, and nothing repairs them."""
    draw, model = random.Random(1), {}
    with cluster_with_keyspace(2, 'hinted_handoff_enabled: false\n') as cluster:
        def change(session, level):
            changes = {k: draw.sample(WORDS, draw.randrange(5)) for k in draw.sample(range(600), 300)}
            model.update(changes)
            batch = ' '.join(f"UPDATE ks.t SET body = '{' '.join(words)}' WHERE k = {k}" if words else
                             f'DELETE FROM ks.t WHERE k = {k}' for k, words in changes.items())
            session.execute(SimpleStatement(f'BEGIN UNLOGGED BATCH {batch} APPLY BATCH', consistency_level=level))

        create(cluster, 't')
        for _ in range(2):
            change(cluster.session, ConsistencyLevel.ALL)
            cluster.tool('flush')
        for alone, other in cluster.nodes, reversed(cluster.nodes):
            other.stop()
            change(cluster.connect(node=alone), ConsistencyLevel.ONE)
            other.start()
            cluster.wait_states({'UN': 2})
        session = cluster.connect()
        for page in 17, 5000, 5000:  # a repetition skips the entries that were found to be stale
            for wanted in WORDS, WORDS[:3], WORDS[:2], WORDS[1:3], WORDS[:1]:
                found = keys(session, f"SELECT k FROM ks.t WHERE body : '{' '.join(wanted)}'", ConsistencyLevel.ALL, page)
                assert found == sorted(k for k, words in model.items() if set(wanted) <= set(words)), (wanted, page)
        joined, apart = ' '.join(WORDS), "' AND body : '".join(WORDS)
        costs = []
        for words in joined, apart:
            before = local_reads(cluster, 't')
            found = keys(session, f"SELECT k FROM ks.t WHERE body : '{words}'", ConsistencyLevel.ALL)
            assert found == sorted(k for k, words in model.items() if len(words) == len(WORDS))
            costs.append(local_reads(cluster, 't') - before)
        assert costs[1] < 1.2 * costs[0]


@pytest.mark.rings
@with_release(PREVIOUS)
def test_no_row_is_missed_during_an_upgrade(earlier):
    texts = 'The server is down', 'The server is up', 'A customer\u2019s server', 'U\u0308bersicht'
    searches = {"body : 'down'": [0], "body : 'server down'": [0], "body : 'customer'": [2], "body : 'übersicht'": [3],
                "body : 'up' OR body : 'customers'": [1, 2], "body : 'down' AND n = 0": [0], "body LIKE 'dow%'": [0],
                "body : 'server'": [0, 1, 2], "body = 'The server is up'": [1]}
    ring = BackupCluster(2, None)

    def check(node, searches):
        session = ring.connect(node=node)
        for where, kinds in searches.items():
            for level, page in (ConsistencyLevel.ONE, 7), (ConsistencyLevel.ALL, 5000):
                for keyspace in 'one', 'two':
                    found = keys(session, f'SELECT k FROM {keyspace}.t WHERE {where}', level, page)
                    assert found == [k for k in range(40) if k % 4 in kinds], (node.address, keyspace, where)

    def reads_index(node):
        result = ring.connect(node=node).execute("SELECT k FROM two.t WHERE body : 'down' AND n = 0", trace=True)
        return any('t_body_idx' in event.description for event in result.get_query_trace().events)

    try:
        for node in ring.nodes:
            node.path = earlier
        ring.start()
        for factor, keyspace in enumerate(('one', 'two'), 1):
            ring.execute(f"CREATE KEYSPACE {keyspace} WITH replication = {{'class': 'SimpleStrategy', "
                         f"'replication_factor': {factor}}}; USE {keyspace}")
            create(ring, 't')
            ring.execute("ALTER TABLE t ADD n int; CREATE INDEX ON t (n) USING 'sai'")
            write_all(ring, [f"INSERT INTO t (k, body, n) VALUES ({k}, '{texts[k % 4]}', 0)" for k in range(40)])
        for number in 0, 1:
            ring.tool('flush', node=number)
        for number, node in enumerate(ring.nodes):
            node.path = require_program()
            ring.restart(number)
            check(node, searches)
            check(ring.nodes[1 - number], searches if number else dict(list(searches.items())[-2:]))
        for node in ring.nodes:
            eventually(lambda: reads_index(node))
            check(node, searches)
    finally:
        ring.disconnect()
        ring.remove()
