"""Statements that new users try get an error or a warning that says what to write instead."""
import pytest

from read_cost import cluster_with_keyspace


@pytest.fixture(scope='module')
def session():
    with cluster_with_keyspace(1) as cluster:
        cluster.execute('CREATE TABLE t (k int, c int, a int, v text, PRIMARY KEY (k, c)); CREATE INDEX ON t (a)')
        yield cluster.session


@pytest.mark.parametrize('statement, advice', [
    ('SELECT * FROM t WHERE a = 1 ORDER BY c', 'when the partition key is restricted'),
    (f"BEGIN BATCH INSERT INTO t (k, c) VALUES (1, 1) INSERT INTO t (k, c, v) VALUES (2, 1, '{'x' * 61440}') APPLY BATCH",
     r'Batch too large: it has 60\.\d+KiB, and batch_size_fail_threshold is 50'),
    ('SELECT * FROM t WHERE v = null ALLOW FILTERING', 'use IS NULL'),
    ('DELETE FROM t WHERE k = 1 AND c = 1 IF v IS NULL', '= null or != null'),
    ("CREATE INDEX ON t (v) USING 'sai' WITH OPTIONS = {'index_analyzer': 'German'}", '"snowballPorter".*"language": "german"'),
    ("CREATE INDEX ON t (v) USING 'sai' WITH OPTIONS = {'index_analyzer': 'elvish'}", 'It has standard, english'),
    ("CREATE INDEX ON t (v) WITH OPTIONS = {'index_analyzer': 'english'}", "Add USING 'sai'")], ids=lambda text: text[:30])
def test_errors(session, statement, advice):
    with pytest.raises(Exception, match=advice):
        session.execute(statement)


@pytest.mark.parametrize('more', ['', 'AND v IS NOT NULL'])
def test_a_view_warns_of_a_condition_without_effect(session, more):
    result = session.execute(f'CREATE MATERIALIZED VIEW v{len(more)} AS SELECT * FROM t '
                             f'WHERE k IS NOT NULL AND c IS NOT NULL AND a IS NOT NULL {more} PRIMARY KEY (a, k, c)')
    warnings = [text for text in result.response_future.warnings or [] if 'IS NOT NULL' in text]
    assert len(warnings) == bool(more) and all('in which v is null' in text for text in warnings)
