"""Masked columns: their definitions, and every route by which a role without UNMASK can ask for a value."""
import contextlib
import pathlib
import struct
from concurrent.futures import ThreadPoolExecutor
from uuid import UUID

import pytest

import console_client
import thrift_client
import wire
from admin_client import PERMISSIONS, ask
from conftest import Node, require_program
from masked_sessions import ENABLED, GRANTS, Sessions, create_roles, rows
from role_client import Refused, RoleClient
from waiting import eventually

from cassandra import FunctionFailure, InvalidRequest, Unauthorized  # noqa: E402
from cassandra.query import BatchStatement, SimpleStatement  # noqa: E402

CONFIG = PERMISSIONS + 'initial_superuser_password: a\nuser_defined_functions_enabled: true\n'
JAVA = 'CALLED ON NULL INPUT RETURNS text LANGUAGE java AS'
SCHEMA = [
    'CREATE TYPE address (street text)',
    f"CREATE FUNCTION same(a text) {JAVA} 'return a;'",
    '''CREATE TABLE t (k int, c int, s text STATIC MASKED WITH DEFAULT, v text MASKED WITH mask_inner(1, null),
       n int MASKED WITH mask_replace(7), m map<text, text> MASKED WITH mask_replace({'x': 'y'}),
       u frozen<address> MASKED WITH mask_null(), plain text, PRIMARY KEY (k, c))''',
    'CREATE INDEX ON t (v)',
    "CREATE TABLE keys (k text MASKED WITH DEFAULT, c text MASKED WITH DEFAULT, i int, PRIMARY KEY (k, c))",
    '''CREATE TABLE cf (key text PRIMARY KEY, v text MASKED WITH mask_inner(1, null), gone text MASKED WITH mask_null(),
       plain text) WITH COMPACT STORAGE''',
    'CREATE INDEX ON cf (v)',
    """INSERT INTO t (k, c, s, v, n, m, u, plain)
       VALUES (1, 1, 'secret', 'secret', 42, {'secret': 'secret'}, {street: 'secret'}, 'p')""",
    "INSERT INTO cf (key, v, gone, plain) VALUES ('a', 'secret', 'secret', 'p')",
    *(f"INSERT INTO keys (k, c, i) VALUES ('secret{i // 3}', 'secret{i}', {i})" for i in range(6)),
]
MASKED_ROW = (1, 1, '****', {'x': 'y'}, 7, 'p', None, 's*****')


@pytest.fixture(scope='module')
def db():
    node = Node(require_program(), config=CONFIG + ENABLED)
    sessions = Sessions(node)
    try:
        node.start()
        create_roles(sessions.cassandra)
        for statement in SCHEMA:
            sessions.cassandra.execute(statement)
        await_indexes(sessions.cassandra, 't_v_idx', 'cf_v_idx')
        yield sessions
    finally:
        sessions.close()
        node.remove()


def await_indexes(session, *names):
    eventually(lambda: {name for name, in rows(session, 'SELECT index_name FROM system."IndexInfo"')} >= set(names))


def definition(session, table):
    return rows(session, f'DESCRIBE TABLE {table}')[0][3]


# ---- definitions ----

def test_schema_shows_masks(db):
    text = definition(db.reader, 't')
    for line in ('s text static MASKED WITH system.mask_default(),', 'v text MASKED WITH system.mask_inner(1, null),',
                 "m map<text, text> MASKED WITH system.mask_replace({'x': 'y'}),", 'AND extensions = {}'):
        assert line in text
    assert 'key text PRIMARY KEY' in definition(db.reader, 'cf')
    assert rows(db.reader, "SELECT * FROM system_schema.column_masks WHERE keyspace_name = 'ks' AND table_name = 't' "
                           "AND column_name = 'v'") == [
        ('ks', 't', 'v', [False, True], ['int', 'int'], ['1', ''], 'system', 'mask_inner')]
    db.cassandra.execute(text.replace('ks.t ', 'ks.again '))
    assert definition(db.reader, 'again') == text.replace('ks.t ', 'ks.again ')


@pytest.mark.parametrize('change, message', [
    ('ALTER v MASKED WITH mask_hash()', r'mask_hash\(\) return type is blob. This is different to the type of the masked column v'),
    ('ALTER v MASKED WITH nope()', r'Unable to find masking function for v, no declared function matches the signature nope\(\)'),
    ('ALTER v MASKED WITH max()', 'Aggregate function max'),
    ('ALTER n MASKED WITH abs()', 'Not-masking function abs'),
    ('ALTER v MASKED WITH other.same()', "doesn't belong to the same keyspace"),
    ("ALTER n MASKED WITH mask_replace('x')", "Type error: 'x' cannot be passed as argument 1 of function system.mask_replace"),
    ('ALTER n MASKED WITH mask_inner(1, 1)', 'requires an argument of type'),
    ("ALTER v MASKED WITH mask_inner(1, 1, 'ab')", 'should be single-character'),
    ('ALTER v MASKED WITH mask_inner(1, 1, 1, 1, 1)', 'number of arguments'),
    ("ALTER v MASKED WITH mask_replace(same('x'))", 'cannot call user-defined functions'),
    ('ALTER v MASKED WITH mask_replace(?)', 'Bind variables are not allowed'),
    ('ALTER nope DROP MASKED', "Column with name 'nope' doesn't exist on table 't'"),
])
def test_invalid_masks(db, change, message):
    with pytest.raises(InvalidRequest, match=message):
        db.cassandra.execute(f'ALTER TABLE t {change}')


def test_new_keywords_remain_names(db):
    db.cassandra.execute('CREATE TABLE masked (identity int PRIMARY KEY, masked int MASKED WITH DEFAULT, unmask int, cidrs int)')
    for statement in ('ALTER TABLE masked ALTER IF EXISTS nope MASKED WITH DEFAULT', 'ALTER TABLE masked DROP masked',
                      'CREATE ROLE unmask', 'GRANT unmask TO reader', 'REVOKE unmask FROM reader', 'LIST UNMASK OF unmask'):
        db.cassandra.execute(statement)


def test_like_copies_masks(db):
    db.cassandra.execute('CREATE TABLE alike LIKE t')
    assert definition(db.reader, 'alike') == definition(db.reader, 't').replace('ks.t ', 'ks.alike ')


def test_user_defined_mask(db):
    admin = db.cassandra
    admin.execute(f"CREATE FUNCTION tail(a text, n int) {JAVA} 'return a.substring(a.length() - n);'")
    admin.execute(f"CREATE FUNCTION tail(a text, n text) {JAVA} 'return \"\" + Integer.parseInt(a);'")
    admin.execute('CREATE TABLE f (k int PRIMARY KEY, v text MASKED WITH tail(2))')
    admin.execute("INSERT INTO f (k, v) VALUES (1, 'secret')")
    assert rows(db.reader, 'SELECT v FROM f') == [('et',)]
    assert 'v text MASKED WITH ks.tail(2)' in definition(admin, 'f')
    with pytest.raises(InvalidRequest, match="Function 'ks.tail' is still referenced by column masks in tables f"):
        admin.execute('DROP FUNCTION tail(text, int)')
    admin.execute("ALTER TABLE f ALTER v MASKED WITH tail('x')")
    admin.execute('DROP FUNCTION tail(text, int)')
    with pytest.raises(FunctionFailure, match='The mask of column v failed') as failure:
        db.reader.execute('SELECT v FROM f')
    assert 'secret' not in str(failure.value)


def test_masks_outlast_restart_and_setting(make_node):
    node = make_node(config=CONFIG + ENABLED)
    db = Sessions(node)
    try:
        create_roles(db.cassandra)
        db.cassandra.execute('CREATE TABLE t (k int MASKED WITH DEFAULT PRIMARY KEY, v int)')
        db.cassandra.execute('ALTER TABLE t DROP v')
        db.cassandra.execute('ALTER TABLE t ADD v int MASKED WITH mask_replace(3)')
        db.cassandra.execute('ALTER TABLE t RENAME k TO id')
        for k in 1, 2:
            db.cassandra.execute(f'INSERT INTO t (id, v) VALUES ({k}, 9)')
        state = db.reader.execute(SimpleStatement('SELECT * FROM t', fetch_size=1)).paging_state
        assert console_client.post(node, 'snapshot', keyspace='ks', tag='s').status == 200
        saved, = pathlib.Path(node.dir).glob('data/ks/*/snapshots/*/schema.cql')
        assert 'id int MASKED WITH system.mask_default() PRIMARY KEY' in saved.read_text()
        assert 'ADD v int MASKED WITH system.mask_replace(3);' in saved.read_text()
    finally:
        db.close()
    yaml = pathlib.Path(node.dir, 'conf', 'cassandra.yaml')
    yaml.write_text(yaml.read_text().replace(ENABLED, ''))
    db = Sessions(node.restart())
    try:
        assert list(db.reader.execute('SELECT * FROM t', paging_state=state)) == [(0, 3)]
        with pytest.raises(InvalidRequest, match='dynamic data masking is not enabled'):
            db.cassandra.execute('ALTER TABLE ks.t ALTER v MASKED WITH DEFAULT')
        db.cassandra.execute('ALTER TABLE ks.t ALTER v DROP MASKED')
        assert rows(db.reader, 'SELECT * FROM t') == [(0, 9)] * 2
    finally:
        db.close()


# ---- results ----

@pytest.mark.parametrize('selection, masked', [
    ('*', MASKED_ROW),
    ('JSON v, n', ('{"v": "s*****", "n": 7}',)),
    ('DISTINCT k, s', (1, '****')),
    ('same(v), to_json(v), text_as_blob(v), n + 1, cast(n AS text), [v]', ('s*****', '"s*****"', b's*****', 8, '7', ['s*****'])),
    ('max(v), sum(n), s', ('s*****', 7, '****')),
    ("m['secret'], m['x'], m['a'..'z'], u.street, map_keys(m)", (None, 'y', {'x': 'y'}, None, {'x'})),
])
def test_selectors_get_masked_values(db, selection, masked):
    statement = f'SELECT {selection} FROM t WHERE k = 1'
    assert rows(db.reader, statement) == rows(db.searcher, statement) == [masked]
    assert rows(db.trusted, statement) == rows(db.cassandra, statement) != [masked]


def test_masked_keys(db):
    (token,), = rows(db.trusted, "SELECT token('****') FROM keys LIMIT 1")
    assert rows(db.reader, 'SELECT k, c, token(k), count(*) FROM keys GROUP BY k') == [('****', '****', token, 3)] * 2


@pytest.mark.parametrize('statement, columns', [
    ("SELECT v FROM t WHERE v = 'secret'", 'v'),
    ("SELECT v FROM t WHERE n > 41 AND m CONTAINS KEY 'secret' ALLOW FILTERING", 'm, n'),
    ("SELECT v FROM t WHERE v IN ('secret', 'other')", 'v'),
    ("SELECT v FROM t WHERE plain = 'none' OR (k = 1 AND n > 41) ALLOW FILTERING", 'n'),
    ("SELECT v FROM t WHERE n IS NOT NULL ALLOW FILTERING", 'n'),
    ("SELECT v, writetime(m['secret']) FROM t", 'm'),
    ("SELECT c FROM keys WHERE k = 'secret0' AND (c) > ('secret1')", 'k, c'),
    ("SELECT c FROM keys WHERE token(k) = token('secret0')", 'k'),
    ("UPDATE t SET plain = 'q' WHERE k = 1 AND c = 1 IF v = 'guess'", 'v'),
    ("BEGIN BATCH DELETE FROM t WHERE k = 1 AND c = 1 IF m['secret'] = 'guess' APPLY BATCH", 'm'),
    ("INSERT INTO keys (k, c) VALUES ('secret0', 'secret0') IF NOT EXISTS", 'k, c'),
])
def test_comparisons_need_select_masked(db, statement, columns):
    with pytest.raises(Unauthorized, match=r'User reader has no UNMASK nor SELECT_MASKED permission on table ks\.\w+, '
                                           rf'cannot query masked columns \[{columns}\]'):
        db.reader.execute(statement)
    clear = rows(db.trusted, statement)
    masked = rows(db.searcher, statement)
    assert len(masked) == len(clear) and 'secret' in str(clear) and 'secret' not in str(masked)


def test_nearest_neighbors_need_select_masked(db):
    db.cassandra.execute('CREATE TABLE points (k int PRIMARY KEY, e vector<float, 2> MASKED WITH mask_replace([1, 0]))')
    db.cassandra.execute("CREATE INDEX ON points (e) USING 'sai'")
    for k, e in enumerate(([1, 0], [0, 1])):
        db.cassandra.execute(f'INSERT INTO points (k, e) VALUES ({k}, {e})')
    await_indexes(db.cassandra, 'points_e_idx')
    nearest = 'SELECT k, similarity_cosine(e, [0, 1]) FROM points ORDER BY e ANN OF [0, 1] LIMIT 1'
    with pytest.raises(Unauthorized, match=r'masked columns \[e\]'):
        db.reader.execute(nearest)
    assert rows(db.trusted, nearest) == [(1, 1.0)]
    assert rows(db.searcher, nearest) == [(1, 0.5)]


def test_conditional_results(db):
    insert = 'INSERT INTO t (k, c) VALUES (1, 1) IF NOT EXISTS'
    batch = BatchStatement()
    batch.add(insert)
    batch.add("UPDATE t SET plain = 'q' WHERE k = 1 AND c = 2")
    for statement in insert, batch, f"BEGIN BATCH {insert}; UPDATE t SET plain = 'q' WHERE k = 1 AND c = 2 APPLY BATCH":
        assert rows(db.reader, statement) == [(False, *MASKED_ROW)]
        assert 'secret' in str(rows(db.trusted, statement))


def test_paging_state_hides_masked_keys(db):
    statement = SimpleStatement('SELECT i FROM keys', fetch_size=2)
    everything = rows(db.trusted, statement)
    assert rows(db.reader, statement) == everything and len(everything) == 6
    clear, sealed = (session.execute(statement).paging_state for session in (db.trusted, db.reader))
    assert b'secret' in clear and b'secret' not in sealed
    assert list(db.trusted.execute(statement, paging_state=sealed)) == everything[2:]
    for forged in clear, sealed[:-1] + bytes([sealed[-1] ^ 1]), sealed[:1] + bytes(8) + sealed[9:], sealed[:20]:
        with RoleClient(db.node, 'reader') as client, pytest.raises(Refused, match='Invalid value for the paging state'):
            text = b'SELECT i FROM ks.keys'  # a driver would close its connection after this error
            client.request(wire.QUERY, struct.pack(f'>I{len(text)}sHBII', len(text), text, 1, 0x0c, 2, len(forged)) + forged)


def test_prepared_statements_and_views_follow_changes(db):
    admin = db.cassandra
    admin.execute('CREATE TABLE b (k int PRIMARY KEY, v text)')
    view = 'AS SELECT * FROM b WHERE k IS NOT NULL AND v IS NOT NULL PRIMARY KEY (v, k)'
    admin.execute(f'CREATE MATERIALIZED VIEW before {view}')
    admin.execute("INSERT INTO b (k, v) VALUES (1, 'secret')")
    prepared = [db.trusted.prepare(f'SELECT v FROM {name}') for name in ('b', 'before')]

    def seen():
        return {value for statement in prepared for value, in eventually(lambda: rows(db.reader, statement))}

    assert seen() == {'secret'}
    admin.execute('ALTER TABLE b ALTER v MASKED WITH DEFAULT')
    admin.execute(f'CREATE MATERIALIZED VIEW after {view}')
    prepared.append(db.trusted.prepare('SELECT v FROM after'))
    assert seen() == {'****'} and rows(db.trusted, prepared[1]) == [('secret',)]
    assert b'secret' not in db.reader.execute(SimpleStatement('SELECT k FROM after', fetch_size=1)).paging_state
    with pytest.raises(Unauthorized):
        db.reader.execute("SELECT k FROM after WHERE v = 'secret'")
    admin.execute('GRANT UNMASK ON b TO reader')
    assert seen() == {'secret'}
    admin.execute('REVOKE ALL ON b FROM reader')
    assert seen() == {'****'}
    admin.execute('ALTER TABLE b ALTER v DROP MASKED')
    assert seen() == {'secret'}


def test_grants(db):
    def held(role, table):
        return [row[3] for row in rows(db.cassandra, f'LIST ALL ON {table} OF {role} NORECURSIVE')]

    earlier = ['ALTER', 'DROP', 'SELECT', 'MODIFY', 'AUTHORIZE']
    db.cassandra.execute("CREATE ROLE maker WITH LOGIN = true AND PASSWORD = 'a'")
    db.cassandra.execute('CREATE ROLE heir')
    db.cassandra.execute('GRANT CREATE ON KEYSPACE ks TO maker')
    db.maker.execute('CREATE TABLE made (k int PRIMARY KEY)')
    assert held('maker', 'made') == earlier + ['UNMASK', 'SELECT_MASKED']
    db.maker.execute('REVOKE UNMASK, SELECT_MASKED ON made FROM maker')
    db.maker.execute('GRANT ALL ON made TO heir')
    assert held('heir', 'made') == earlier
    with pytest.raises(Unauthorized, match='no UNMASK permission'):
        db.maker.execute('GRANT UNMASK ON made TO heir')


def test_traces_and_statements_of_others_have_no_values(db):
    for statement in "UPDATE ks.t SET v = 'secret' WHERE k = 1 AND c = 1", "UPDATE ks.T SET n = 'secret' WHERE k = 1 AND c = 1":
        try:
            db.trusted.execute(statement, trace=True)
        except InvalidRequest as error:
            assert 'secret' in str(error)
    db.trusted.prepare("SELECT n FROM t WHERE v = 'secret'")
    eventually(lambda: len(rows(db.cassandra, 'SELECT * FROM system_traces.sessions')) == 2)
    for table, kept in (('system_traces.sessions', 'SET v = ?'), ('system_traces.events', 'Parsing UPDATE ks.T SET n = ?'),
                        ('system.prepared_statements', 'WHERE v = ?')):
        text = str(rows(db.cassandra, f'SELECT * FROM {table}'))
        assert kept in text and 'secret' not in text


# ---- other ports ----

def test_management_port(db):
    for role in 'reader', 'trusted':
        db.cassandra.execute(f'GRANT SELECT ON ALL MBEANS TO {role}')
        db.cassandra.execute(f'GRANT SELECT ON ALL KEYSPACES TO {role}')
        assert ('secret' in str(console_client.run(db.node, 'SELECT * FROM ks.t', (role, 'a')))) == (role == 'trusted')
        for path in 'largepartitions?keyspace=ks&table=keys', 'rangekeysample', 'slowqueries/values', 'log':
            assert ask(db.node, f'GET /api/v1/{path}', (role, 'a')).status == (200 if role == 'trusted' else 403), path


def test_thrift(db):
    _, t = thrift_client.generated()
    one, plain, parent = t.ConsistencyLevel.ONE, t.Compression.NONE, t.ColumnParent('cf')
    everything = t.SlicePredicate(slice_range=t.SliceRange(b'', b'', False, 100))
    guess = [t.IndexExpression(b'v', t.IndexOperator.EQ, b'secret')]
    update, serial = [t.Column(b'plain', b'q', 0)], t.ConsistencyLevel.SERIAL
    reads = [
        lambda c: c.get(b'a', t.ColumnPath('cf', column=b'v'), one),
        lambda c: c.get_slice(b'a', parent, everything, one),
        lambda c: c.multiget_slice([b'a'], parent, everything, one),
        lambda c: c.get_range_slices(parent, everything, t.KeyRange(b'', b''), one),
        lambda c: c.get_paged_slice('cf', t.KeyRange(b'', b''), b'', one),
        lambda c: c.get_multi_slice(t.MultiSliceRequest(b'a', parent, [t.ColumnSlice(b'', b'')])),
        lambda c: c.execute_cql_query(b"SELECT * FROM cf WHERE KEY = 'a'", plain),
        lambda c: c.execute_cql3_query(b'SELECT * FROM t', plain, one),
    ]
    comparisons = [
        lambda c: c.get_indexed_slices(parent, t.IndexClause(guess, b''), everything, one),
        lambda c: c.get_range_slices(parent, everything, t.KeyRange(b'', b'', row_filter=guess), one),
        lambda c: c.cas(b'a', 'cf', [t.Column(b'v', b'guess', 0)], update, serial, one),
        lambda c: c.execute_cql_query(b"SELECT * FROM cf WHERE v = 'secret'", plain),
    ]
    for role in GRANTS:
        with thrift_client.connected(db.node) as client:
            client.login(t.AuthenticationRequest({'username': role, 'password': 'a'}))
            client.set_keyspace('ks')
            for call in reads + comparisons * (role != 'reader'):
                text = repr(call(client))
                assert ('secret' in text, 's*****' in text) == (role == 'trusted', role != 'trusted'), text
            for call in comparisons * (role == 'reader'):
                with pytest.raises(t.InvalidRequestException, match='no UNMASK nor SELECT_MASKED'):
                    call(client)
            assert ('secret' in repr(client.cas(b'a', 'cf', [], update, serial, one))) == (role == 'trusted')
            for table in ('t', 'keys') * (role != 'trusted'):
                with pytest.raises(t.InvalidRequestException, match='cannot be masked over Thrift'):
                    client.get_range_slices(t.ColumnParent(table), everything, t.KeyRange(b'', b''), one)


def test_thrift_cannot_remove_masks(db):
    _, t = thrift_client.generated()
    with thrift_client.connected(db.node) as client:
        client.login(t.AuthenticationRequest({'username': 'cassandra', 'password': 'a'}))
        client.set_keyspace('ks')
        family, = (d for d in client.describe_keyspace('ks').cf_defs if d.name == 'cf')
        with pytest.raises(t.InvalidRequestException, match='has masked columns'):
            client.system_update_column_family(family)
    assert rows(db.reader, 'SELECT v FROM cf') == [('s*****',)]


def test_a_constraint_does_not_reveal_a_masked_sum(db):
    db.cassandra.execute('CREATE TABLE ks.sums (k int PRIMARY KEY, n int MASKED WITH DEFAULT CHECK n < 100) '
                         "WITH transactional_mode = 'full'")
    add = 'UPDATE sums SET n += 1 WHERE k = 1'
    for text in f'BEGIN TRANSACTION {add}; COMMIT TRANSACTION', f'{add} IF EXISTS', f'BEGIN BATCH {add} IF EXISTS; APPLY BATCH':
        with pytest.raises(Unauthorized):
            db.reader.execute(text)
        db.trusted.execute(text)


def test_transactions(db):
    def run(session, body):
        let = 'LET x = (SELECT v, same(v) AS w, plain FROM tx WHERE k = 1);'
        return rows(session, f'BEGIN TRANSACTION {let} {body} COMMIT TRANSACTION')

    db.cassandra.execute('CREATE TABLE ks.tx (k int PRIMARY KEY, v text MASKED WITH mask_inner(1, null), plain text) '
                         "WITH transactional_mode = 'full'")
    db.cassandra.execute("INSERT INTO ks.tx (k, v, plain) VALUES (1, 'secret', 'p')")
    assert run(db.reader, 'SELECT x.v, x.w, x.plain;') == [('s*****', 's*****', 'p')]
    assert run(db.reader, 'SELECT v FROM tx WHERE k = 1;') == rows(db.reader, 'SELECT v FROM tx WHERE k = 1') == [('s*****',)]
    assert run(db.trusted, 'SELECT x.v;') == [('secret',)]
    compare = "IF x.w = 'secret' THEN UPDATE tx SET plain = x.plain WHERE k = 2; END IF"
    copy = 'UPDATE tx SET plain = x.v WHERE k = 3;'
    for session, body in (db.reader, compare), (db.searcher, copy):
        with pytest.raises(Unauthorized):
            run(session, body)
    run(db.searcher, compare)
    run(db.trusted, copy)
    assert rows(db.reader, 'SELECT plain FROM tx WHERE k IN (2, 3)') == [('p',), ('secret',)]


@pytest.mark.parametrize('selector', ['mask_hash(v, v)', 'blob_as_int(text_as_blob(v))', 'number(v)', 'picky(v)'])
def test_errors_of_a_let_have_no_stored_value(db, selector):
    admin = db.cassandra
    for name, value in ('number', '"" + Integer.parseInt(a)'), ('picky', 'a.contains("*") ? a : "" + Long.parseLong(a)'):
        admin.execute(f"CREATE FUNCTION IF NOT EXISTS ks.{name}(a text) {JAVA} 'return {value};'")
    admin.execute('CREATE TABLE IF NOT EXISTS ks.lets (k int PRIMARY KEY, v text MASKED WITH DEFAULT, i int) '
                  "WITH transactional_mode = 'full'")
    admin.execute("INSERT INTO ks.lets (k, v) VALUES (1, 'secret')")

    def shows_secret(session, body):
        let = f'LET a = (SELECT {selector} AS x FROM lets WHERE k = 1);'
        try:
            answer = rows(session, f'BEGIN TRANSACTION {let} {body} COMMIT TRANSACTION')
        except (InvalidRequest, FunctionFailure, Unauthorized) as error:
            answer = error
        return 'secret' in str(answer) or b'secret'.hex() in str(answer)

    write = 'UPDATE lets SET i = 1 WHERE k = 2;'
    for body in 'SELECT a.x;', write, f'IF a IS NOT NULL THEN {write} END IF', f'IF a.x IS NOT NULL THEN {write} END IF':
        assert [shows_secret(session, body) for session in (db.reader, db.searcher, db.trusted)] == [False, False, True], body


def test_conditions_compare_stored_values_and_results_are_masked(db):
    db.cassandra.execute('CREATE TABLE ks.pairs (k int PRIMARY KEY, v text MASKED WITH DEFAULT, '
                         "m map<int, int> MASKED WITH mask_null(), i int) WITH transactional_mode = 'full'")
    db.cassandra.execute("INSERT INTO ks.pairs (k, v, m, i) VALUES (1, 'secret', {1: 2}, 0)")
    for i, (guess, applies) in enumerate([('****', False), ('secret', True)], 1):
        assert rows(db.searcher, f'''BEGIN TRANSACTION
            LET a = (SELECT * FROM pairs WHERE k = 1); LET b = (SELECT v FROM pairs WHERE k = 2);
            SELECT a.v, a.m[1], b.v;
            IF a.m[1] = 2 AND a.i = 0 AND b.v IS NULL AND a.v = '{guess}' THEN UPDATE pairs SET i = {i} WHERE k = 1; END IF
            COMMIT TRANSACTION''') == [('****', None, None)]
        assert rows(db.searcher, 'SELECT i FROM pairs') == [(i * applies,)]


def test_appending_does_not_uncover_a_value(db):
    db.cassandra.execute('CREATE TABLE ks.tails (k int PRIMARY KEY, o text MASKED WITH mask_outer(0, 6), '
                         "u text MASKED WITH same(), v text MASKED WITH mask_inner(1, 1)) WITH transactional_mode = 'full'")
    db.cassandra.execute("INSERT INTO ks.tails (k, o, v) VALUES (1, 'secret', 'secret')")
    for form in '{} IF EXISTS', 'BEGIN BATCH {} IF EXISTS; APPLY BATCH', 'BEGIN TRANSACTION {}; COMMIT TRANSACTION':
        for column in 'ou':
            with pytest.raises(Unauthorized, match='no UNMASK permission'):
                db.searcher.execute(form.format(f"UPDATE tails SET {column} += '123456' WHERE k = 1"))
    db.reader.execute("UPDATE tails SET v += '1' WHERE k = 1 IF EXISTS")
    db.trusted.execute("UPDATE tails SET o += '1' WHERE k = 1 IF EXISTS")
    assert rows(db.reader, 'SELECT o, v FROM tails') == [('s******', 's*****1')]


def test_replacing_a_mask_function_needs_alter_on_its_tables(db):
    admin = db.cassandra
    admin.execute(f"CREATE FUNCTION ks.hide(a text) {JAVA} 'return \"?\";'")
    admin.execute("CREATE ROLE author WITH LOGIN = true AND PASSWORD = 'a'")
    admin.execute('GRANT ALTER ON ALL FUNCTIONS IN KEYSPACE ks TO author')
    replace = f"CREATE OR REPLACE FUNCTION hide(a text) {JAVA} 'return a;'"
    db.author.execute(replace)
    admin.execute("CREATE TABLE ks.hidden (k int PRIMARY KEY, v text MASKED WITH hide()) WITH cdc = {'enabled': true}")
    with pytest.raises(Unauthorized, match='no ALTER permission on <table ks.hidden>'):
        db.author.execute(replace)
    admin.execute('GRANT ALTER ON ks.hidden TO author')
    db.author.execute(replace)


def test_a_column_named_like_the_text_of_another_is_masked(db):
    _, t = thrift_client.generated()
    with thrift_client.connected(db.node) as client:
        client.login(t.AuthenticationRequest({'username': 'cassandra', 'password': 'a'}))
        client.set_keyspace('ks')
        columns = [t.ColumnDef(name, 'UTF8Type') for name in (struct.pack('>i', 1234), b'1234')]
        client.system_add_column_family(t.CfDef('ks', 'twins', comparator_type='Int32Type', column_metadata=columns))
    db.cassandra.execute('ALTER TABLE ks.twins ALTER "825373492" MASKED WITH DEFAULT')
    db.cassandra.execute('''INSERT INTO ks.twins (key, "1234", "825373492") VALUES (0x01, 'plain', 'secret')''')
    assert rows(db.reader, 'SELECT "1234", "825373492" FROM twins') == [('plain', '****')]


def test_system_logs_show_keys_only_to_roles_that_read_all_tables(make_node):
    node = make_node(config=CONFIG + 'partition_size_warn_threshold: 1B\n')
    with RoleClient(node, 'cassandra') as admin:
        admin.create_login('monitor')
        for statement in ("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
                          'CREATE TABLE ks.t (k text PRIMARY KEY)', "INSERT INTO ks.t (k) VALUES ('a: on sstable secret')",
                          'GRANT SELECT ON KEYSPACE system_views TO monitor'):
            admin.execute(statement)
        assert console_client.post(node, 'flush', ('cassandra', 'a'), keyspace='ks').status == 200
        with RoleClient(node, 'monitor') as monitor:
            shown = monitor.execute('SELECT message FROM system_views.system_logs')
            assert b'Partition ks.t:? on sstable /' in shown and b'secret' not in shown
            admin.execute('GRANT SELECT ON KEYSPACE ks TO monitor')
            assert b'secret' in monitor.execute('SELECT message FROM system_views.system_logs')


def test_keys_of_a_view_need_select_on_its_table(db):
    admin = db.cassandra
    admin.execute('CREATE TABLE ks.closed (k int PRIMARY KEY, v text)')
    admin.execute('CREATE MATERIALIZED VIEW ks.opened AS SELECT * FROM closed WHERE k IS NOT NULL AND v IS NOT NULL '
                  'PRIMARY KEY (v, k)')
    admin.execute("CREATE ROLE watcher WITH LOGIN = true AND PASSWORD = 'a'")
    admin.execute('GRANT SELECT ON ALL MBEANS TO watcher')
    for table, status in ('opened', 403), ('closed', 200):
        admin.execute(f'GRANT SELECT ON ks.{table} TO watcher')
        assert ask(db.node, 'GET /api/v1/largepartitions?keyspace=ks&table=opened', ('watcher', 'a')).status == status


def test_traces_omit_cql2_on_a_masked_table(db):
    _, t = thrift_client.generated()
    with thrift_client.connected(db.node) as client:
        client.login(t.AuthenticationRequest({'username': 'trusted', 'password': 'a'}))
        client.set_keyspace('ks')
        session = client.trace_next_query()
        client.execute_cql_query(b"UPDATE cf SET v = secret WHERE KEY = 'a'", t.Compression.NONE)
    trace = eventually(lambda: rows(db.cassandra, f'SELECT * FROM system_traces.sessions WHERE session_id = {UUID(bytes=session)}'))
    assert 'execute_cql_query' in str(trace) and 'secret' not in str(trace)


def test_samples_of_a_view_follow_the_grants_on_its_table(db):
    admin = db.cassandra
    admin.execute('CREATE TABLE ks.sampled (k int PRIMARY KEY, v text)')
    admin.execute('CREATE MATERIALIZED VIEW ks.by_value AS SELECT * FROM sampled WHERE k IS NOT NULL AND v IS NOT NULL '
                  'PRIMARY KEY (v, k)')
    admin.execute("CREATE ROLE sampler WITH LOGIN = true AND PASSWORD = 'a'")
    for on in 'ALL MBEANS', 'ks.sampled':
        admin.execute(f'GRANT SELECT ON {on} TO sampler')

    def sees_key(pool):
        sampling = pool.submit(console_client.post, db.node, 'samples', ('sampler', 'a'), keyspace='ks', table='by_value',
                               duration_ms=100)
        while not sampling.done():
            admin.execute("SELECT * FROM ks.by_value WHERE v = 'popular'")
        return 'popular' in sampling.result().text

    with ThreadPoolExecutor(1) as pool:
        eventually(lambda: sees_key(pool))


def test_prepared_transactions_follow_masks_and_grants(db):
    admin = db.cassandra
    for name in 'source', 'target':
        admin.execute(f"CREATE TABLE ks.{name} (k int PRIMARY KEY, v text) WITH transactional_mode = 'full'")
    admin.execute("INSERT INTO ks.source (k, v) VALUES (1, 'secret')")
    write = "UPDATE target SET v = 'x' WHERE k = 1;"
    read, copy, compare = (
        db.trusted.prepare(f'BEGIN TRANSACTION LET a = (SELECT v FROM source WHERE k = 1); {body} COMMIT TRANSACTION')
        for body in (f'SELECT a.v; {write}', 'UPDATE target SET v = a.v WHERE k = 1;', f"IF a.v > 'a' THEN {write} END IF"))

    def check(is_masked):
        assert rows(db.reader, read) == [('****' if is_masked else 'secret',)]
        assert rows(db.trusted, read) == [('secret',)]
        for statement in copy, compare:
            with pytest.raises(Unauthorized) if is_masked else contextlib.nullcontext():
                db.reader.execute(statement)

    for change, is_masked in (('ALTER TABLE ks.source ALTER v DROP MASKED', False),
                              ('ALTER TABLE ks.source ALTER v MASKED WITH DEFAULT', True),
                              ('GRANT UNMASK ON ks.source TO reader', False), ('REVOKE UNMASK ON ks.source FROM reader', True)):
        admin.execute(change)
        check(is_masked)


def test_a_new_mask_covers_earlier_rows_of_a_cdc_log(db):
    admin = db.cassandra
    admin.execute("CREATE TABLE ks.logged (k text PRIMARY KEY, v text, gone text MASKED WITH DEFAULT) WITH cdc = {'enabled': true}")
    admin.execute("INSERT INTO ks.logged (k, v, gone) VALUES ('secret', 'secret', 'secret')")
    for change in 'DROP gone', 'ADD gone text', 'ALTER v MASKED WITH DEFAULT', 'ALTER k MASKED WITH DEFAULT':
        admin.execute(f'ALTER TABLE ks.logged {change}')
    assert rows(db.reader, 'SELECT k, v, gone FROM logged_scylla_cdc_log') == [('****', '****', None)]


@pytest.mark.parametrize('protects', [True, False])
def test_protect_indirect_reads(make_node, protects):
    """Each route is closed by default, and open with `false`. A LET is masked in either case."""
    settings = 'partition_size_warn_threshold: 1B\n' + 'protect_indirect_reads: false\n' * (not protects)
    node = make_node(config=CONFIG + ENABLED + settings, partitioner='ByteOrderedPartitioner')
    with RoleClient(node, 'cassandra') as admin:
        admin.create_login('weak')
        for statement in (
                "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}", 'USE ks',
                f"CREATE FUNCTION hide(a text) {JAVA} 'return \"?\";'",
                "CREATE TABLE t (k int PRIMARY KEY, v text MASKED WITH hide()) WITH transactional_mode = 'full'",
                'CREATE TABLE cf (key text PRIMARY KEY, v text MASKED WITH DEFAULT) WITH COMPACT STORAGE',
                'CREATE TABLE closed (k text PRIMARY KEY, c int, e vector<float, 2>)', "CREATE INDEX ON closed (e) USING 'sai'",
                'CREATE MATERIALIZED VIEW opened AS SELECT k, c FROM closed WHERE k IS NOT NULL AND c IS NOT NULL '
                'PRIMARY KEY (k, c)',
                "INSERT INTO t (k, v) VALUES (1, 'secret')", "INSERT INTO closed (k, c, e) VALUES ('secret', 1, [1, 2])",
                *(f'GRANT {grant} TO weak' for grant in (
                    'SELECT, MODIFY ON t', 'SELECT ON opened', 'SELECT ON ALL MBEANS', 'SELECT ON KEYSPACE system_views',
                    'SELECT ON KEYSPACE system_traces', 'ALTER ON ALL FUNCTIONS'))):
            admin.execute(statement)
        assert console_client.post(node, 'flush', ('cassandra', 'a'), keyspace='ks').status == 200
        for table in 'sai_sstable_indexes', 'sai_sstable_index_segments':
            eventually(lambda: b'secret'.hex().encode() in admin.execute(f'SELECT * FROM system_views.{table}'))
    _, t = thrift_client.generated()
    with thrift_client.connected(node) as client:
        client.login(t.AuthenticationRequest({'username': 'cassandra', 'password': 'a'}))
        client.set_keyspace('ks')
        client.trace_next_query()
        client.execute_cql_query(b"UPDATE cf SET v = secret WHERE KEY = 'a'", t.Compression.NONE)
    with RoleClient(node, 'weak') as weak:
        with pytest.raises(Refused, match=r'Hash algorithm not found: \?$'):
            weak.execute('BEGIN TRANSACTION LET a = (SELECT mask_hash(v, v) AS x FROM ks.t WHERE k = 1); '
                         'SELECT a.x; COMMIT TRANSACTION')
        eventually(lambda: b'execute_cql_query' in weak.execute('SELECT * FROM system_traces.sessions'))
        is_open = {
            'append': not weak.refusal("UPDATE ks.t SET v += 'x' WHERE k = 1 IF EXISTS"),
            'replace': not weak.refusal(f"CREATE OR REPLACE FUNCTION ks.hide(a text) {JAVA} 'return a;'"),
            'view': ask(node, 'GET /api/v1/largepartitions?keyspace=ks&table=opened', ('weak', 'a')).status == 200,
            'log': b'secret' in weak.execute('SELECT * FROM system_views.system_logs'),
            'files': b'secret'.hex().encode() in weak.execute('SELECT * FROM system_views.sai_sstable_indexes'),
            'segments': b'secret'.hex().encode() in weak.execute('SELECT * FROM system_views.sai_sstable_index_segments'),
            'trace': b'secret' in weak.execute('SELECT * FROM system_traces.sessions'),
        }
    assert is_open == dict.fromkeys(is_open, not protects)
