"""system.size_estimates and table_estimates: replication, and writes of clients."""
import pathlib
import random

import pytest
from cassandra import InvalidRequest, Unauthorized
from cassandra.query import BatchStatement, SimpleStatement

import cql_session
from cql_session import rows
from role_client import CONFIG, RoleClient
from rings import RING, Ring, change_config, nodetool

session = cql_session.session
INSERT = ('INSERT INTO system.size_estimates (keyspace_name, table_name, range_start, range_end, partitions_count) '
          "VALUES ('%s', '%s', '1', '2', %s)")


@pytest.mark.rings
def test_primary_ranges_follow_replication():
    replications = {'only_dc1': "'NetworkTopologyStrategy', 'dc1': 1", 'both': "'NetworkTopologyStrategy', 'dc1': 1, 'dc2': 1",
                    'zero_in_dc1': "'NetworkTopologyStrategy', 'dc1': 0, 'dc2': 1",
                    'simple': "'SimpleStrategy', 'replication_factor': 2"}
    ring, shares = Ring(2), {}
    try:
        for number, node in enumerate(ring.nodes, 1):
            change_config(node, 'num_tokens: 256', 'num_tokens: 8\nendpoint_snitch: GossipingPropertyFileSnitch')
            pathlib.Path(node.dir, 'conf', 'cassandra-rackdc.properties').write_text(f'dc=dc{number}\nrack=r\n')
        ring.start()
        for node in ring.nodes:
            with ring.cluster(node) as cluster:
                s = cluster.connect()
                for name, replication in replications.items():
                    s.execute(f"CREATE KEYSPACE IF NOT EXISTS {name} WITH replication = {{'class': {replication}}}")
                    s.execute(f'CREATE TABLE IF NOT EXISTS {name}.t (k int PRIMARY KEY)')
                    ask = f"SELECT range_start, range_end FROM system.%s WHERE keyspace_name = '{name}' AND table_name = 't'"
                    primary, local = (rows(s.execute(ask % 'table_estimates' + f" AND range_type = '{kind}'"))
                                      for kind in ('primary', 'local_primary'))
                    assert rows(s.execute(ask % 'size_estimates')) == primary
                    assert sum((int(end) - int(start)) % RING for start, end in local) == RING
                    shares.setdefault(name, []).append(sum((int(end) - int(start)) % RING for start, end in primary))
    finally:
        ring.remove()
    assert shares['only_dc1'] == [RING, 0] and shares['zero_in_dc1'] == [0, RING]
    assert shares['both'] == shares['simple'] and sum(shares['both']) == RING and all(shares['both'])


@pytest.fixture
def counts(node, session):
    """The values of partitions_count for a keyspace and table."""
    session.execute('CREATE TABLE IF NOT EXISTS estimated (k int PRIMARY KEY)')
    yield lambda keyspace, table, of='size_estimates': sorted(count for count, in session.execute(
        f"SELECT partitions_count FROM system.{of} WHERE keyspace_name = '{keyspace}' AND table_name = '{table}'"))
    nodetool(node, 'refreshsizeestimates')


def test_writes_last_until_a_refresh(node, session, counts):
    computed = counts('more', 'estimated')
    session.execute(INSERT % ('more', 'estimated', 7))
    assert computed and counts('more', 'estimated') == computed + [7]
    session.execute("UPDATE system.size_estimates SET partitions_count = 8 WHERE keyspace_name = 'more' AND "
                    "table_name = 'estimated' AND range_start = '1' AND range_end = '2'")
    assert counts('more', 'estimated') == computed + [8]
    session.execute("DELETE FROM system.size_estimates WHERE keyspace_name = 'more' AND table_name = 'estimated'")
    assert counts('more', 'estimated') == []

    batch, insert = BatchStatement(), session.prepare(INSERT % ('other', 't', '?'))
    batch.add(insert, [5])
    batch.add(INSERT % ('more', 'estimated', 6))
    session.execute(batch)
    assert (counts('other', 't'), counts('more', 'estimated')) == ([5], [6])
    session.execute("DELETE FROM system.size_estimates WHERE keyspace_name = 'other'")
    assert (counts('other', 't'), counts('more', 'estimated')) == ([], [6])

    session.execute("INSERT INTO system.table_estimates (keyspace_name, table_name, range_type, range_start, range_end, "
                    "partitions_count) VALUES ('more', 'estimated', 'primary', '1', '2', 9)")
    session.execute('TRUNCATE system.size_estimates')
    assert rows(session.execute('SELECT * FROM system.size_estimates')) == []
    assert counts('more', 'estimated', 'table_estimates') == computed * 2 + [9]
    nodetool(node, 'refreshsizeestimates')
    assert (counts('more', 'estimated'), counts('more', 'estimated', 'table_estimates')) == (computed, computed * 2)


def test_writes_that_are_refused(session, counts):
    insert = INSERT % ('other', 't', 1)
    for text, message in [(insert + ' IF NOT EXISTS', 'not supported by virtual tables'),
                          (f'BEGIN BATCH {insert}; INSERT INTO estimated (k) VALUES (1) APPLY BATCH', 'same batch'),
                          (f'BEGIN BATCH INSERT INTO estimated (k) VALUES (1); {insert} APPLY BATCH', 'same batch'),
                          (f'BEGIN TRANSACTION {insert}; COMMIT TRANSACTION', '(?i)transaction')]:
        with pytest.raises(InvalidRequest, match=message):
            session.execute(text)
    with pytest.raises(Unauthorized, match='not user-modifiable'):
        session.execute('DROP TABLE system.size_estimates')
    with pytest.raises(InvalidRequest, match='exceed 1 MiB'):
        for i in range(40):
            session.execute(INSERT % ('other', 't' * 30000, i))
    assert counts('other', 't') == [] and counts('other', 't' * 30000) == [i - 1]
    session.execute('TRUNCATE system.size_estimates')
    session.execute(INSERT % ('other', 't' * 30000, 1))


def test_writes_need_the_permission_to_modify_system_tables(make_node):
    node, insert = make_node(config=CONFIG), INSERT % ('other', 't', 1)
    with RoleClient(node, 'cassandra', 'cassandra') as admin:
        admin.create_login('writer')
        admin.execute('GRANT ALL ON ALL KEYSPACES TO writer')
        with RoleClient(node, 'writer') as writer:
            for text in (insert, f'BEGIN BATCH {insert} APPLY BATCH', 'TRUNCATE system.table_estimates',
                         "DELETE FROM system.size_estimates WHERE keyspace_name = 'other'"):
                assert 'no MODIFY permission' in writer.refusal(text)
                admin.execute(text)


def test_random_writes_act_as_on_a_stored_table(session, counts):
    """Four threads write to their own partitions, with few timestamps so that writes tie."""
    session.execute('CREATE TABLE model (keyspace_name text, table_name text, range_start text, range_end text, '
                    'mean_partition_size bigint, partitions_count bigint, '
                    'PRIMARY KEY (keyspace_name, table_name, range_start, range_end))')

    def run(number):
        rng = random.Random(number)
        for _ in range(60):
            key = f"keyspace_name IN ('a{number}', 'b{number}')"
            table, start, end = (rng.choice(["''", "'a'", 'blobAsText(0x00)']) for _ in range(3))
            row = f'{key} AND table_name = {table} AND range_start IN ({start}, {end}, {start}) AND range_end = {end}'
            using = f'USING TIMESTAMP {rng.choice([-2 ** 63 + 1, -1, 0, 1, 2, 3, 4])}'
            value = rng.choice(['null', '-1', '7', 'blobAsBigint(0x)'])
            writes = [f'UPDATE {{0}} {using} AND TTL {rng.choice([0, 9999])} SET partitions_count = {value} WHERE {row}',
                      f'INSERT INTO {{0}} (keyspace_name, table_name, range_start, range_end, mean_partition_size) '
                      f"VALUES ('a{number}', {table}, {start}, {end}, {value}) {using}"] * 3 + [
                f'DELETE FROM {{0}} {using} WHERE {row}', f'DELETE partitions_count FROM {{0}} {using} WHERE {row}',
                f'DELETE FROM {{0}} {using} WHERE {key} AND table_name > {table} AND table_name <= {start}',
                f'DELETE FROM {{0}} {using} WHERE {key} AND table_name = {table} AND (range_start, range_end) < ({start}, {end})']
            write = rng.choice([rng.choice(writes), f"BEGIN UNLOGGED BATCH {'; '.join(rng.sample(writes, 3))} APPLY BATCH"])
            read = (f"SELECT toJson(range_start), range_end, toJson(mean_partition_size), writetime(partitions_count) "
                    f"FROM {{0}} WHERE keyspace_name = 'a{number}' ORDER BY table_name {rng.choice(['ASC', 'DESC'])}")
            found = []
            for name in 'system.size_estimates', 'model':
                session.execute(write.format(name))
                found.append(rows(session.execute(SimpleStatement(read.format(name), fetch_size=5))))
            assert found[0] == found[1], write

    cql_session.in_threads(4, run)


def test_extreme_writes_leave_the_table_readable(session, counts):
    names = 'keyspace_name, table_name, range_start, range_end'
    insert = session.prepare(f'INSERT INTO system.size_estimates ({names}) VALUES (?, ?, ?, ?) USING TIMESTAMP ? AND TTL ?')
    for place in range(4):
        for odd in None, 'x' * 65536:
            with pytest.raises(InvalidRequest):
                session.execute(insert, ['other', 't', '1', '2'][:place] + [odd] + ['1'] * (3 - place) + [1, 0])
    for values in ['', 't', '1', '2', 1, 0], ['other', 't', '1', '2', -2 ** 63, 0], ['other', 't', '1', '2', 1, 2 ** 31 - 1]:
        with pytest.raises(InvalidRequest):
            session.execute(insert, values)
    session.execute(insert, ['x' * 65535, '\0' * 60000, '', '', 2 ** 63 - 1, 9999])
    session.execute("DELETE FROM system.size_estimates WHERE keyspace_name IN ()")
    assert ('x' * 65535, '\0' * 60000) in rows(session.execute('SELECT keyspace_name, table_name FROM system.size_estimates'))


@pytest.mark.parametrize('of', ['system.size_estimates', 'system.table_estimates'])
def test_tables_are_chosen_by_name(session, counts, of):
    for name in 'estimate', 'estimated_too':
        session.execute(f'CREATE TABLE IF NOT EXISTS {name} (k int PRIMARY KEY)')
    ask = f"SELECT table_name, range_start FROM {of} WHERE keyspace_name = 'more'"
    everything = rows(session.execute(ask))
    for condition, holds in [("= 'estimated'", lambda x: x == 'estimated'), ("> 'estimate'", lambda x: x > 'estimate'),
                             ("<= 'estimated'", lambda x: x <= 'estimated'),
                             ("IN ('a', 'estimate', 'estimated_too')", lambda x: x in ('estimate', 'estimated_too'))]:
        expected = [row for row in everything if holds(row[0])]
        assert rows(session.execute(f'{ask} AND table_name {condition}')) == expected != []
        assert rows(session.execute(f'{ask} AND table_name {condition} ORDER BY table_name DESC')) == expected[::-1]
