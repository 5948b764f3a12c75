"""IN with no value and with one value."""
import cql_session
from cql_session import rows

session = cql_session.session


def test_an_empty_in_writes_no_static_column(session):
    session.execute('CREATE TABLE no_rows (k int, c int, s int STATIC, v int, PRIMARY KEY (k, c))')
    session.execute('INSERT INTO no_rows (k, c, s, v) VALUES (1, 1, 1, 1)')
    session.execute('UPDATE no_rows SET s = 2, v = 2 WHERE k IN (1, 2) AND c IN ()')
    session.execute(session.prepare('DELETE s, v FROM no_rows WHERE k = 1 AND c IN ?'), [[]])
    assert rows(session.execute('SELECT * FROM no_rows')) == [(1, 1, 1, 1)]


def test_in_with_one_value_is_an_equality(session):
    session.execute('CREATE TABLE in_one (k int, c int, d int, v int, PRIMARY KEY (k, c, d))')
    for c in range(3):
        assert not session.execute(f'UPDATE in_one SET v = 1 WHERE k IN (1) AND c IN ({c}) AND d = 0 IF v = 1').was_applied
        session.execute(f'INSERT INTO in_one (k, c, d) VALUES (1, {c}, 0)')
    assert session.execute('DELETE FROM in_one WHERE k IN (1) AND (c, d) IN ((1, 0)) IF EXISTS').was_applied
    ordered = session.prepare('SELECT c FROM in_one WHERE k IN (?) ORDER BY c DESC')
    ordered.fetch_size = 1
    assert rows(session.execute(ordered, [1])) == [(2,), (0,)]
