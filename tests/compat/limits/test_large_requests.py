"""Requests in which one construct repeats or grows: right answers, linear memory, limits, and other clients served."""
import decimal
import random
import select
import struct

import pytest

import wire
from clients import rss_kib
from conftest import Node, require_program
from driver import connected
from large_requests import CASES, CONFIG, ROW, Client, bound, collection, each, function, integer, integers, update
import large_requests

from cassandra import InvalidRequest  # noqa: E402


def running(config):
    node = Node(require_program(), config=CONFIG + config)
    try:
        yield node.start()
        assert node.running, node.log()
    finally:
        node.remove()


@pytest.fixture(scope='module')
def single():
    yield from running('user_defined_functions_fail_timeout: 60s\nbatch_size_fail_threshold: 100MiB\n')


@pytest.fixture(scope='module')
def impatient():
    yield from running('user_defined_functions_warn_timeout: 1ms\nuser_defined_functions_fail_timeout: 300ms\n'
                       'max_request_memory: 64MiB\n')


@pytest.fixture
def client(single):
    made = Client(single, timeout_s=60)
    yield made
    made.close()


@pytest.fixture
def hurried(impatient):
    made = Client(impatient, timeout_s=60)
    yield made
    made.close()


@pytest.fixture(scope='module')
def session(single):
    with connected(single) as made:
        yield made


def run_all(client, steps):
    for step in steps:
        assert client.run(step) is None


def value(client, text):
    """The last four bytes of the answer, as an int."""
    return struct.unpack('>i', client.connection.ask(text)[-4:])[0]


def answers_meanwhile(client, step):
    """How often another client is answered before the step is, and the step's answer."""
    count = 0
    with wire.Connection(client.node) as other:
        client.connection.send(wire.query(step) if isinstance(step, str) else step)
        while not select.select([client.connection.socket], [], [], 0)[0]:
            other.send(wire.frame(wire.OPTIONS))
            assert other.answer()[0] == wire.SUPPORTED
            count += 1
    return count, client.connection.answer()


# ---- growth ----

@pytest.mark.parametrize('name, n', [
    ('l = l - [...]', 100_000), ('many m[i] = ...', 100_000), ('many CONTAINS', 30_000), ('many IF m[i] = ...', 30_000),
    ('many l[i] = ...', 30_000), ('many DELETE l[0]', 30_000), ('many l = l - [i]', 30_000), ('many v = v + 1', 30_000),
    ('many m[i] selectors', 30_000), ('batch on the static row', 20_000), ('overlapping range tombstones', 10_000),
    ('user type literal', 30_000), ('collections of a wide table', 10_000), ('legacy schema of a wide table', 10_000),
    ('dropped columns', 10_000), ('nested calls of overloads', 50), ('calls of a long body', 5_000),
    ('new HashSet(list)', 200_000), ('filling and emptying a map', 100_000), ('batch_mutate on one CQL row', 10_000),
    ('batch of list changes', 10_000), ('get_multi_slice of declared columns', 10_000), ('updated column_metadata', 10_000)])
def test_sizes_beyond_quadratic_work(client, name, n):
    """Quadratic work would take minutes here, or more memory than a request may have."""
    run_all(client, CASES[name][1](n))


def test_a_batch_on_one_row_takes_linear_memory(make_node):
    client = Client(make_node(config=CONFIG))
    before = rss_kib(client.node.process.pid)[1]
    run_all(client, CASES['batch on one row'][1](20_000))
    assert rss_kib(client.node.process.pid)[1] - before < 250 << 10
    assert client.connection.ask('SELECT s FROM t').endswith(collection([integer(i) for i in range(20_000)]))


@pytest.mark.parametrize('name, n', [
    ('list of sums', 5_000), ('set of decimals', 100_000), ('syntax error at the end', 200_000), ('bound set', 100_000),
    ('comments', 3_000_000), ('batch frame', 30_000),
    ('JSON array', 100_000), ('many CONTAINS', 30_000), ('batch of partitions', 30_000), ('new HashSet(list)', 200_000)])
def test_long_work_yields(client, name, n):
    *preparation, request = CASES[name][1](n)
    run_all(client, preparation)
    assert any(answers_meanwhile(client, request)[0] >= 5 for _ in range(5))  # a busy machine may starve this process


# ---- answers ----

def change_list(model, rng, fresh):
    """An assignment, which is applied to the model. A cell that one statement writes twice keeps the greater value."""
    kind, item = rng.randrange(4), rng.randrange(12)
    if kind == 0 and model:
        at = rng.randrange(len(model))
        model[at] = next(fresh)
        return f'l[{at}] = {model[at]}'
    if kind == 1 and model:
        at = rng.randrange(len(model))
        del model[at]
        return f'l[{at}] = null'
    if kind == 2:
        item = rng.choice(model + [item])
        model[:] = [v for v in model if v != item]
        return f'l = l - [{item}]'
    at_end = rng.random() < 0.5
    model.insert(len(model) if at_end else 0, item)
    return f'l = l + [{item}]' if at_end else f'l = [{item}] + l'


def test_list_operations_see_those_before_them(client):
    rng = random.Random(1)
    for _ in range(100):
        model, fresh = [rng.randrange(12) for _ in range(40)], iter(range(100, 1000))
        run_all(client, [update(f'l = {model}')])
        run_all(client, [update(', '.join(change_list(model, rng, fresh) for _ in range(30)))])
        assert client.connection.ask('SELECT l FROM t').endswith(collection([integer(v) for v in model]) if model else integer(-1))


@pytest.mark.parametrize('condition', ['', ' IF EXISTS'])
def test_statements_of_a_batch_see_the_list_as_it_was(client, condition):
    run_all(client, [update('l = [0, 1, 2, 3, 4, 5, 2]')])
    changes = ['l[0] = null, l[0] = 11', 'l = l - [2], l[2] = 13', 'l[4] = 14, l = l - [11, 14]', 'l[5] = 15', 'l = l - [13]']
    run_all(client, [f'BEGIN BATCH {"; ".join(update(change) + condition for change in changes)} APPLY BATCH'])
    assert client.connection.ask('SELECT l FROM t').endswith(collection([integer(v) for v in (11, 13, 15)]))


@pytest.mark.parametrize('pattern', ['m[#] = #', 'm CONTAINS #', 'm CONTAINS KEY #', 'l CONTAINS #', 'f CONTAINS #'])
def test_many_searches_in_one_collection(client, pattern):
    run_all(client, [large_requests.full(50)])
    for n, found in (50, 1), (51, 0):
        searches = ' AND '.join(pattern.replace('#', str(i)) for i in range(n))
        assert value(client, f'SELECT CAST(count(*) AS int) FROM t WHERE {searches} ALLOW FILTERING') == found
        run_all(client, [update('v = 0'), update('v = 1') + ' IF ' + searches])
        assert value(client, 'SELECT v FROM t') == found


def test_a_filter_with_a_long_in_list(client):
    run_all(client, [large_requests.rows(100)])
    wanted = ', '.join(map(str, [*range(300, -50, -3), 3, 3]))
    assert value(client, f'SELECT CAST(count(*) AS int) FROM t WHERE v IN ({wanted}) ALLOW FILTERING') == 34


def test_a_batch_merges_repeated_rows_and_ranges(client):
    writes = [f'UPDATE two USING TIMESTAMP {i} SET v = {i} WHERE k = 0 AND a = {i % 10} AND b = 0' for i in range(100)]
    deletions = [f'DELETE FROM two USING TIMESTAMP {i} WHERE k = 0 AND a >= {i % 7}' for i in range(50)]
    deletions.append('DELETE FROM two USING TIMESTAMP 95 WHERE k = 0 AND a > 2')
    run_all(client, [f'BEGIN BATCH {"; ".join(writes + deletions)} APPLY BATCH'])
    assert value(client, 'SELECT sum(v) FROM two') == 90 + 91 + 92 + 96 + 97 + 98 + 99


def test_long_decimals_are_ordered(client, session):
    rng = random.Random(2)
    for digits in 25, 700, 3000:
        n = rng.randrange(10**(digits - 1), 10**digits)
        numbers = [decimal.Decimal(f'{sign * (n * 10**zeros + off)}E{shift - zeros}')
                   for sign in (1, -1) for zeros in (0, 3, 1000) for off in (-1, 0, 1) for shift in (0, 1, -2000)]
        rng.shuffle(numbers)
        run_all(client, [update(f'ds = {{{", ".join(map(str, numbers))}}}')])
        assert list(session.execute('SELECT ds FROM ks.t').one().ds) == sorted(set(numbers))
        for i, d in enumerate(numbers):
            run_all(client, [f'INSERT INTO t (k, c, d) VALUES (0, {i}, {d})'])
        for d in numbers[:10]:
            count = value(client, f'SELECT CAST(count(*) AS int) FROM t WHERE d > {d} ALLOW FILTERING')
            assert count == sum(other > d for other in numbers)


def test_arithmetic_on_the_longest_operands(client, session):
    """GMP needs more stack for these than a request has."""
    rng = random.Random(3)
    x, y = -rng.getrandbits(8 * 32_000), rng.getrandbits(8 * 17_000)
    blobs = [f'blobAsVarint(0x{v.to_bytes(v.bit_length() // 8 + 1, "big", signed=True).hex()})' for v in (x, y)]
    for operator, result in ('*', x * y), ('/', -(-x // y)), ('%', -(-x % y)):
        run_all(client, [update(f'i = {blobs[0]} {operator} {blobs[1]}')])
        assert session.execute('SELECT i FROM ks.t').one().i == result


def test_tokens_across_the_pieces_of_a_long_statement(client):
    run_all(client, [update("v = 7, d = -125, x = 'it''s'")])
    for padding in range(4010, 4100):
        text = 'SELECT' + ' ' * padding + "v /* x */ FROM t WHERE d = -12.5e1 AND x = 'it''s' ALLOW FILTERING"
        assert value(client, text) == 7


# ---- limits ----

@pytest.mark.parametrize('steps, error', [
    (lambda: CASES['fields of a type'][1](32_768), 'limit of 32767 fields'),
    (lambda: CASES['columns of a table'][1](32_767), 'limit of 32767 columns'),
    (lambda: CASES['added columns'][1](32_766), 'limit of 32767 columns'),
    (lambda: CASES['key columns'][1](1025), 'limit of 1024 primary key columns'),
    (lambda: CASES['options map'][1](1025), 'limit of 1024 entries'),
    (lambda: [bound(update('i = ?'), b'\1' * 262_145)], 'limit of 262144 bytes'),
    (lambda: [bound(update('ds = ?'), collection([b'\1' * 262_145]))], 'limit of 262144 bytes'),
    (lambda: [bound(update('d = blobAsDecimal(?)'), b'\1' * 262_145)], 'limit of 262144 bytes'),
    (lambda: [update(each(101, 'l = l + [#], l[0] = #'))], 'limit of 100 alternations'),
    (lambda: [update('v = 1') + ' /*' * 100_000], "no viable alternative at input '/'"),
    (lambda: [update(f'i = 1 + {"7" * 65_537}')], 'unable to make int')])
def test_limits(client, steps, error):
    *preparation, request = steps()
    run_all(client, preparation)
    assert error in client.run(request)


@pytest.mark.parametrize('name, n', [('list literal', 1_000_000), ('batch of rows', 60_000), ('JSON array', 1_000_000)])
def test_analysis_stops_at_the_memory_limit(hurried, name, n):
    assert 'max_request_memory' in hurried.run(CASES[name][1](n)[-1])


# ---- functions ----

def long_text(doublings, of):
    return f'String s = "{of}"; for (int i = 0; i < {doublings}; i++) s = s + s; '


@pytest.mark.parametrize('body', [
    'while (true) a++;',
    'while (true) {' + ';' * 60_000 + '}',
    long_text(23, ' ') + 'while (true) s.trim();',
    long_text(22, 'a') + 'String t = s + ""; while (true) s.compareTo(t);',
    long_text(22, 'a') + 'while (true) s.lastIndexOf(s.substring(2000000) + "b");',
    'BigDecimal x = new BigDecimal("1e99999"), y = new BigDecimal("1e-2"); while (true) x.compareTo(y);',
    'List l = new ArrayList(); for (int i = 0; i < 20000; i++) l.add(-i); while (true) l.contains(1);',
    'while (true) try { while (true) a++; } catch (Exception e) { }'], ids=range(8))
def test_a_function_runs_until_its_timeout_and_yields(hurried, body):
    run_all(hurried, [function('f', 'a int', 'int', body)])
    count, (opcode, _, answer) = answers_meanwhile(hurried, update('v = f(1)'))
    assert opcode == wire.ERROR and b'ran longer than 300 ms (user_defined_functions_fail_timeout)' in answer
    assert count >= 3 or any(answers_meanwhile(hurried, update('v = f(1)'))[0] >= 3 for _ in range(5))


def test_the_calls_of_a_page_are_limited_together(hurried):
    run_all(hurried, [function('f', 'a int', 'int', 'for (int i = 0; i < 50000; i++) a++; return a;'), update('v = 1')])
    assert 'user_defined_functions_fail_timeout' in hurried.run(f'SELECT {each(10_000, "f(v)")} FROM t')


@pytest.fixture
def frugal():
    for node in running('user_defined_functions_fail_timeout: 60s\nmax_request_memory: 64MiB\n'):
        made = Client(node, timeout_s=60)
        yield made
        made.close()


def test_the_results_of_all_calls_count_against_the_request(frugal):
    run_all(frugal, [function('f', 'a int', 'text', long_text(22, 'a') + 'return s;'), update('v = 1')])
    assert frugal.run('SELECT f(v) FROM t') is None
    assert 'max_request_memory' in frugal.run(f'SELECT {each(100, "f(v)")} FROM t')
    run_all(frugal, [function('g', 'state text, a int', 'text', long_text(22, 'a') + 'return s;'),
                     'CREATE AGGREGATE agg(int) SFUNC g STYPE text'])
    assert 'max_request_memory' in frugal.run(f'SELECT {each(100, "agg(v)")} FROM t')


def test_a_slow_function_is_reported(hurried):
    run_all(hurried, [function('slow', 'l list<int>', 'int', 'return new HashSet(l).size();')])
    hurried.connection.send(bound(update('v = slow(?)'), integers(50_000)))
    header = wire.HEADER.unpack(hurried.connection.receive(wire.HEADER.size))
    warning = 'User defined function ks.slow ran longer than 1ms (user_defined_functions_warn_timeout)'
    assert header[1] & wire.WARNING and warning.encode() in hurried.connection.receive(header[4])


def test_sets_and_maps_of_functions_keep_their_order(client, session):
    """Against Python's dict, through growth, removal and reuse of the hash table."""
    run_all(client, [update('v = 1'), function('f', 'n int', 'text', '''
        Map<Integer, Integer> m = new LinkedHashMap<>(); Set<String> s = new LinkedHashSet<>(); int x = 1, hits = 0;
        for (int i = 0; i < n; i++) {
            x = x * 75 % 65537;
            int key = x / 8 % 200;
            if (x % 8 < (i / 1000 % 2 == 0 ? 6 : 1)) { m.put(key, i); s.add("k" + key); }
            else { m.remove(key); s.remove("k" + key); }
            if (m.containsKey(i % 200) && s.contains("k" + i % 200)) hits++;
        }
        return hits + " " + m.size() + " " + m + " " + s;''')])
    for n in 10, 1000, 2000, 4500:
        model, x, hits = {}, 1, 0
        for i in range(n):
            x = x * 75 % 65537
            if x % 8 < (6 if i // 1000 % 2 == 0 else 1):
                model[x // 8 % 200] = i
            else:
                model.pop(x // 8 % 200, None)
            hits += i % 200 in model
        entries, keys = ', '.join(f'{k}={v}' for k, v in model.items()), ', '.join(f'k{k}' for k in model)
        assert session.execute(f'SELECT ks.f({n}) AS r FROM ks.t').one().r == f'{hits} {len(model)} {{{entries}}} [{keys}]'


def test_nested_calls_that_match_no_overload_are_refused(client, session):
    run_all(client, [function('f', f'a {kind}', 'blob', 'return null;') for kind in ('int', 'bigint', 'text')])
    with pytest.raises(InvalidRequest, match='Ambiguous call'):
        session.execute(f'SELECT {"ks.f(" * 35}v{")" * 35} FROM ks.t {ROW}')
