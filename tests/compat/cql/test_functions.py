"""Functions and aggregates of the users' own, as drivers see them; tests/unit/cql/scripts/functions.txt has what they do."""

import pytest

from clients import rss_kib
from driver import connected, keyspace_of
from memory_load import bounded
from waiting import eventually

from cassandra import FunctionFailure, InvalidRequest  # noqa: E402
from cassandra.cluster import SimpleStatement  # noqa: E402
from cassandra.concurrent import execute_concurrent_with_args  # noqa: E402


def test_drivers_know_them(node):
    with connected(node) as session, connected(node) as other:
        keyspace_of(session, 'fn')
        eventually(lambda: 'fn' in other.cluster.metadata.keyspaces)
        theirs = other.cluster.metadata.keyspaces['fn']
        session.execute('CREATE FUNCTION fn.plus(a int, b map<text, frozen<list<int>>>) CALLED ON NULL INPUT RETURNS int '
                        "LANGUAGE java AS 'return a + b.size();'")
        session.execute('CREATE FUNCTION fn.sum_up(a int, b int) CALLED ON NULL INPUT RETURNS int LANGUAGE java AS '
                        "'return a + b;'")
        session.execute('CREATE AGGREGATE fn.total(int) SFUNC sum_up STYPE int INITCOND 0')
        eventually(lambda: 'total(int)' in theirs.aggregates)  # by the events
        plus = theirs.functions['plus(int,map<text, frozen<list<int>>>)']
        assert (plus.argument_names, plus.return_type, plus.language) == (['a', 'b'], 'int', 'java')
        session.execute('CREATE OR REPLACE FUNCTION fn.sum_up(b int, a int) CALLED ON NULL INPUT RETURNS int LANGUAGE java AS '
                        "'return a + b;'")
        eventually(lambda: theirs.functions['sum_up(int,int)'].argument_names == ['b', 'a'])
        session.execute('DROP AGGREGATE fn.total')
        session.execute('DROP FUNCTION fn.plus(int, map<text, frozen<list<int>>>)')
        eventually(lambda: not theirs.aggregates and len(theirs.functions) == 1)


def test_prepared_and_paged(node):
    with connected(node) as session:
        keyspace_of(session, 'fp')
        session.set_keyspace('fp')
        session.execute('CREATE TABLE t (k int, c int, PRIMARY KEY (k, c))')
        session.execute("CREATE FUNCTION mul(a int, b int) CALLED ON NULL INPUT RETURNS int LANGUAGE java AS 'return a * b;'")
        session.execute("CREATE FUNCTION sum_up(a int, b int) CALLED ON NULL INPUT RETURNS int LANGUAGE java AS 'return a + b;'")
        session.execute('CREATE AGGREGATE total(int) SFUNC sum_up STYPE int INITCOND 0')
        insert = session.prepare('INSERT INTO t (k, c) VALUES (?, mul(?, 2))')
        for i in range(200):
            session.execute(insert, (i % 3, i))
        doubled = session.execute(SimpleStatement('SELECT mul(c, 2) AS d FROM t', fetch_size=7))
        assert sorted(r.d for r in doubled) == [4 * i for i in range(200)]
        select = session.prepare('SELECT total(mul(c, ?)) AS t FROM t')
        assert session.execute(select, (3,)).one().t == 6 * sum(range(200))
        session.execute("CREATE OR REPLACE FUNCTION mul(a int, b int) CALLED ON NULL INPUT RETURNS int LANGUAGE java AS "
                        "'return a * b + 1;'")
        assert session.execute(select, (3,)).one().t == 6 * sum(range(200)) + 200
        session.execute("CREATE FUNCTION bad(a int) CALLED ON NULL INPUT RETURNS int LANGUAGE java AS 'return a / 0;'")
        with pytest.raises(FunctionFailure, match='/ by zero') as failure:
            session.execute('SELECT bad(c) FROM t')
        assert (failure.value.keyspace, failure.value.function) == (session.keyspace, 'bad')


def test_a_state_that_grows(node):
    """Rows of each kind, counted in a map: what a row takes does not add up."""
    with connected(node) as session:
        keyspace_of(session, 'fg')
        session.set_keyspace('fg')
        session.execute('CREATE TABLE t (k int PRIMARY KEY, kind text)')
        session.execute('CREATE FUNCTION count_kind(state map<text, int>, kind text) CALLED ON NULL INPUT RETURNS map<text, int> '
                        "LANGUAGE java AS 'Integer n = (Integer) state.get(kind); if (n == null) n = 1; else n++; "
                        "state.put(kind, n); return state;'")
        session.execute('CREATE AGGREGATE kinds(text) SFUNC count_kind STYPE map<text, int> INITCOND {}')
        insert = session.prepare('INSERT INTO t (k, kind) VALUES (?, ?)')
        execute_concurrent_with_args(session, insert, [(i, f'kind {i % 400}') for i in range(4000)])
        _, before = rss_kib(node.process.pid)
        assert session.execute('SELECT kinds(kind) AS n FROM t', timeout=60).one().n == {f'kind {i}': 10 for i in range(400)}
        bounded(node, rss_kib(node.process.pid)[1] < before + (64 << 10), 'the states are not freed')


def test_kept_and_switched_off(make_node):
    node = make_node()
    with connected(node) as session:
        keyspace_of(session, 'fk')
        session.execute("CREATE FUNCTION fk.one() CALLED ON NULL INPUT RETURNS int LANGUAGE java AS 'return 1;'")
    with open(f'{node.dir}/conf/cassandra.yaml', 'a') as conf:
        conf.write('\nuser_defined_functions_enabled: false\n')
    node.restart()
    with connected(node) as session:
        assert session.execute('SELECT fk.one() AS one FROM system.local').one().one == 1
        with pytest.raises(InvalidRequest, match='User-defined functions are disabled in cassandra.yaml'):
            session.execute("CREATE FUNCTION fk.two() CALLED ON NULL INPUT RETURNS int LANGUAGE java AS 'return 2;'")


def test_a_frozen_user_type_with_a_collection_fits_a_function(make_node):
    """The collection is frozen in the column's type, but not in the function's."""
    with connected(make_node(config='dynamic_data_masking_enabled: true\n')) as session:
        keyspace_of(session, 'fu')
        session.execute('CREATE TYPE address (city text, phones list<text>)')
        session.execute('CREATE TABLE t (k frozen<address> PRIMARY KEY, v frozen<address>, l frozen<list<int>>)')
        for kind in 'address', 'list<int>':
            session.execute(f"CREATE FUNCTION same(a {kind}) CALLED ON NULL INPUT RETURNS {kind} LANGUAGE java AS 'return a;'")
        session.execute("INSERT INTO t (k, v, l) VALUES (same({city: 'Oslo', phones: ['1']}), same({phones: ['2']}), same([3]))")
        row = session.execute("SELECT same(v), same(l) FROM t WHERE k = {city: 'Oslo', phones: ['1']}").one()
        assert tuple(row) == ((None, ['2']), [3])
        with pytest.raises(InvalidRequest, match='Type error'):
            session.execute('UPDATE t SET v = same([3]) WHERE k = {city: null}')
        session.execute('ALTER TABLE t ALTER v MASKED WITH same()')
        assert 'MASKED WITH fu.same()' in session.execute('DESCRIBE TABLE t').one().create_statement

        session.execute("CREATE FUNCTION same(a frozen<address>) CALLED ON NULL INPUT RETURNS address "
                        "LANGUAGE java AS 'return null;'")
        assert session.execute('SELECT same(v) FROM t').one()[0] is None
        session.execute('ALTER TABLE t ALTER v MASKED WITH same()')
        session.execute('DROP FUNCTION same(address)')


def test_each_group_has_its_own_collection(node):
    with connected(node) as session:
        keyspace_of(session, 'tallies')
        session.execute('CREATE TABLE tallies.t (k int, g int, c int, word text, PRIMARY KEY (k, g, c))')
        session.execute("CREATE FUNCTION tallies.tally(s map<text, int>, w text) CALLED ON NULL INPUT RETURNS map<text, int> "
                        "LANGUAGE java AS 's.put(w, s.getOrDefault(w, 0) + 1); return s;'")
        session.execute("CREATE FUNCTION tallies.shown(s map<text, int>) CALLED ON NULL INPUT RETURNS text "
                        "LANGUAGE java AS 'return s.toString();'")
        session.execute("CREATE AGGREGATE tallies.histogram(text) SFUNC tally STYPE map<text, int> FINALFUNC shown "
                        "INITCOND {'w0': 100}")
        groups = [[f'w{c * 7 % 90}' for c in range(n)] for n in (200, 1, 2, 150)]
        insert = session.prepare('INSERT INTO tallies.t (k, g, c, word) VALUES (0, ?, ?, ?)')
        execute_concurrent_with_args(session, insert, [(g, *x) for g, words in enumerate(groups) for x in enumerate(words)])
        expected = ['{' + ', '.join(f'{w}={words.count(w) + 100 * (w == "w0")}' for w in sorted(set(words))) + '}'
                    for words in groups]
        ask = 'SELECT tallies.histogram(word), tallies.histogram(word) FROM tallies.t WHERE k = 0 GROUP BY g'
        for size in 3, 5000:
            assert [tuple(row) for row in session.execute(SimpleStatement(ask, fetch_size=size))] == [(x, x) for x in expected]
        session.execute('DELETE word FROM tallies.t WHERE k = 0 AND g = 3 AND c = 77')
        with pytest.raises(FunctionFailure, match='NullPointerException'):
            session.execute(ask)
