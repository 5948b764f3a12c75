"""Dropped objects cost a node neither memory nor time. long/dropped_objects_long.py drops 10,000 of each kind."""
import pathlib
import uuid

import pytest

from schema_churn import CONFIG, Churn


@pytest.fixture
def churn(make_node):
    with Churn(make_node(config=CONFIG)) as c:
        yield c


@pytest.mark.usefixtures('own_allocator')
def test_memory_returns_after_tables_are_dropped(churn):
    for _ in range(20):
        churn.cycle_table()
    before = churn.resident_kib()
    for _ in range(100):  # each takes 300 KiB while it exists
        churn.cycle_table()
    churn.await_resident_kib(before + 8 * 1024)


def test_a_schema_change_does_not_read_the_tombstones_of_earlier_drops(churn):
    first, _, last = (churn.count_tombstones('system_schema', churn.cycle_everything, 6) for _ in range(3))
    assert last <= 1.5 * first


def test_dropping_a_table_does_not_read_the_revoked_grants_of_others(churn):
    for _ in range(3):
        churn.cycle_everything()
    assert churn.count_tombstones('system_auth', churn.cycle_table, 3) == 0


def test_statements_of_a_dropped_table_leave_the_statistics(churn):
    listing = 'SELECT table_name FROM system_views.statement_stats'
    churn.create_table('kept.passing')
    churn.use_table('kept.passing')
    assert b'passing' in churn.admin.execute(listing)
    churn.admin.execute('DROP TABLE kept.passing')
    assert b'passing' not in churn.admin.execute(listing)


def test_a_keyspace_directory_goes_with_its_last_table(churn):
    directory = pathlib.Path(churn.node.dir, 'data', 'kept')
    for table in 'kept.a', 'kept.b':
        churn.create_table(table)
        churn.use_table(table)
    churn.flush()
    churn.admin.execute('DROP TABLE kept.a')
    assert directory.exists()
    churn.admin.execute('DROP KEYSPACE kept')
    assert not directory.exists()


def test_a_freed_table_returns_empty_with_its_id(churn):
    run = churn.admin.execute
    create = f'CREATE TABLE kept.t (k int PRIMARY KEY, v text) WITH ID = {uuid.uuid4()}'
    for value in 'first', 'second', 'third':
        run(create)
        assert run('SELECT count(*) FROM kept.t').endswith(bytes(8))
        run(f"INSERT INTO kept.t (k, v) VALUES (1, '{value}')")
        churn.flush()
        assert run('SELECT v FROM kept.t WHERE k = 1').endswith(value.encode())
        run('TRUNCATE kept.t' if value == 'second' else 'SELECT * FROM kept.t')
        run('DROP TABLE kept.t')
