"""The export path of docs/start/csv-migration.md loses nothing in silence."""
import pytest

import driver
from cqlsh_sessions import home, pytestmark, run  # noqa: F401

ROWS = {(1, '', None), (2, 'a', ''), (3, 'N/A', ' '), (4, '""', '-'), (5, '-', 'N/A'), (6, '\\', 'a,b')}
OMITTED = """/*
Warning: Table ks.old omitted because it has constructs not compatible with CQL (was created via legacy API).

CREATE TABLE ks.old (k int, PRIMARY KEY (k)) WITH COMPACT STORAGE;
*/
"""


@pytest.fixture(scope='module')
def session(node):
    with driver.connected(node) as connected:
        yield connected


def test_empty_texts_stay_apart_from_null(run, session):  # noqa: F811
    ks = run('DESCRIBE t').split()[2].partition('.')[0]
    for table in 'texts', 'copied':
        session.execute(f'CREATE TABLE {ks}.{table} (k int, a text, b ascii, PRIMARY KEY (k, a))')
    for row in ROWS:
        session.execute(f'INSERT INTO {ks}.texts (k, a, b) VALUES (%s, %s, %s)', row)
    for options in 'HEADER=true', 'HEADER=false', "NULL='N/A'", "NULL='-' AND ESCAPEFORMULAS=true", "DELIMITER='|'":
        run(f"TRUNCATE copied; COPY texts TO 'x.csv' WITH {options};\nCOPY copied FROM 'x.csv' WITH {options};")
        assert set(map(tuple, session.execute(f'SELECT k, a, b FROM {ks}.copied'))) == ROWS, options


def test_a_file_that_quotes_everything_keeps_its_nulls(run, tmp_path):  # noqa: F811
    (tmp_path / 'x.csv').write_text('1,"",""\n2,"two",""\n"","",""\n')
    out = run("COPY t (k, name, v) FROM 'x.csv';\nSELECT name, v FROM t WHERE k = 1;")
    assert '2 rows imported' in out and 'null | null' in out


def test_empty_numbers_are_reported(run):  # noqa: F811
    run("INSERT INTO t (k, v) VALUES (1, blobAsDouble(0x)); COPY t TO 'x.csv';")
    assert 'Warning: 1 empty values' in run.err


def test_a_table_that_is_only_a_comment_is_an_error(run):  # noqa: F811
    out = run(f'/* Warning: harmless */\n{OMITTED}SELECT * FROM t;', status=2)
    assert run.err.startswith('<stdin>:2:Table ks.old was not created') and '(0 rows)' in out


@pytest.mark.parametrize('columns, rows', [
    ('k int PRIMARY KEY, v text', '1,x'), ('k int PRIMARY KEY, n counter', '1,5'),
    ('k int, c int, PRIMARY KEY (k, c)', '1,2'), ('k int, c int, v text, PRIMARY KEY (k, c)', '1,2,x')])
def test_compact_tables_are_copied_without_their_hidden_columns(run, columns, rows):  # noqa: F811
    out = run(f'CREATE TABLE old ({columns}) WITH COMPACT STORAGE;\nCOPY old FROM STDIN;\n{rows}\n\\.\nCOPY old TO STDOUT;')
    assert out.splitlines()[-1] == rows
