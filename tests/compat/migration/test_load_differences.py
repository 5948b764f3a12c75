"""sstableloader and nodetool import with a table that differs from the source, and with rows that it cannot take.

Cassandra's files are written here, without checksums (docs/internals/formats.md); migration_long.py has real ones.
"""
import concurrent.futures
import itertools
import json
import os
import pathlib
import random
import shutil
import struct

import pytest

import driver
import loading
from admin_client import ask, nodetool
from loader_nodes import connected, connection, node, session  # noqa: F401: fixtures
from waiting import eventually

NO_DELETION = struct.pack('>iq', 2 ** 31 - 1, -2 ** 63)
MARSHAL = 'org.apache.cassandra.db.marshal.'
ADDR = 'CREATE TYPE addr (street text, city text)'


def number(n):
    return struct.pack('>i', n)


def short(data):
    return struct.pack('>H', len(data)) + data


def name(*parts, end=0):
    return b''.join(short(part) + bytes([end if i == len(parts) - 1 else 0]) for i, part in enumerate(parts))


def cell(parts, value, timestamp=10):
    return short(name(*parts)) + b'\0' + struct.pack('>qi', timestamp, len(value)) + value


def deleted_slice(first, last):
    return short(first) + b'\x10' + short(last) + struct.pack('>iq', 2 ** 31 - 9, 20)


def write_2_1(folder, partitions, schema=None):
    """partitions: the cells of each key."""
    folder.mkdir(exist_ok=True)
    (folder / 'shop-t-ka-1-Data.db').write_bytes(
        b''.join(short(key) + NO_DELETION + b''.join(cells) + b'\0\0' for key, cells in partitions.items()))
    if schema:
        (folder / 'schema.cql').write_text(schema)
    return folder


def vint(n):
    return bytes([n]) if n < 128 else struct.pack('>H', 0x8000 | n)


def sized(data):
    return vint(len(data)) + data


def write_3(folder, clustering, regulars, partitions):
    """The types are classes. partitions: the rows and markers of each key of type int."""
    def types(*classes):
        return b''.join(sized(text.replace('@', MARSHAL).encode()) for text in classes)
    header = (bytes(3) + types('@Int32Type') + vint(len(clustering)) + types(*clustering) + b'\0' + vint(len(regulars))
              + b''.join(types(*column) for column in regulars.items()))
    (folder / 'mc-1-big-Statistics.db').write_bytes(struct.pack('>iii', 1, 3, 12) + header)
    (folder / 'mc-1-big-Data.db').write_bytes(
        b''.join(short(number(key)) + NO_DELETION + b''.join(items) + b'\1' for key, items in partitions.items()))
    return '-k', 'shop', '-tb', 't', folder


def marker(kind, values):
    """Of a deletion that is newer than the rows of the tests. The values have 8 bytes."""
    prefix = (b'\0' if values else b'') + b''.join(struct.pack('>q', v) for v in values)
    return bytes([2, kind]) + struct.pack('>H', len(values)) + prefix + sized(b'\0\1\x7f')


def refused_rows(path):
    return {row['key']: row for row in map(json.loads, path.read_text().splitlines())}


def rows(session, columns='*'):  # noqa: F811
    return sorted(session.execute(f'SELECT {columns} FROM t'))


# ---- range deletions ----

@pytest.mark.parametrize('descending', [(False, True), (True, False)])
def test_ranges_of_date_type_cover_the_same_rows(node, session, tmp_path, descending):  # noqa: F811
    orders = ', '.join(f'{c} {"DESC" if down else "ASC"}' for c, down in zip('ab', descending))
    session.execute(f'CREATE TABLE t (k int, a timestamp, b timestamp, PRIMARY KEY (k, a, b)) WITH CLUSTERING ORDER BY ({orders})')
    keys, rng = list(itertools.product([-2, -1, 0, 1], repeat=2)), random.Random(1)

    def position(values, side):
        return [*((-1 if down else 1) * (v % 2 ** 64) for v, down in zip(values, descending)), side * 2 ** 65]

    partitions, kept = {}, []
    for k in range(100):
        bounds = [(rng.choice(keys)[:rng.randrange(3)], rng.choice([-1, 1])) for _ in range(2)]
        start, end = sorted(bounds, key=lambda bound: position(*bound))
        partitions[k] = [marker(1 if start[1] < 0 else 7, start[0]), marker(0 if end[1] < 0 else 6, end[0])]
        kept += [(k, *key) for key in keys if not position(*start) < position(key, 0) < position(*end)]
        session.execute('BEGIN UNLOGGED BATCH USING TIMESTAMP 1 %s APPLY BATCH' % ' '.join(
            f'INSERT INTO t (k, a, b) VALUES ({k}, {a}, {b});' for a, b in keys))
    classes = ['@ReversedType(@DateType)' if down else '@DateType' for down in descending]
    loading.must_run(node, *write_3(tmp_path, classes, {}, partitions))
    assert rows(session, 'k, toUnixTimestamp(a), toUnixTimestamp(b)') == sorted(kept)


def test_slices_of_thrift_across_1970(node, session, tmp_path):  # noqa: F811
    session.execute('CREATE TABLE t (k int, c timestamp, v int, PRIMARY KEY (k, c)) WITH COMPACT STORAGE')
    for c in -2, -1, 0, 1:
        session.execute(f'INSERT INTO t (k, c, v) VALUES (1, {c}, 0) USING TIMESTAMP 1')
    one, minus_two = struct.pack('>q', 1), struct.pack('>q', -2)
    loading.must_run(node, write_2_1(tmp_path, {number(1): [deleted_slice(one, minus_two)]}))
    assert rows(session, 'toUnixTimestamp(c)') == [(-1,), (0,)]
    done = loading.run(node, write_2_1(tmp_path, {number(1): [deleted_slice(one, b'')]}))
    assert done.returncode == 1 and 'WHERE k = 1 AND c = ' in done.stderr and 'unknown order' in done.stderr


def test_a_reversed_range_is_refused(node, session, tmp_path):  # noqa: F811
    session.execute('CREATE TABLE t (k int, c bigint, PRIMARY KEY (k, c))')
    done = loading.run(node, *write_3(tmp_path, ['@LongType'], {}, {1: [marker(1, [5]), marker(6, [3])]}))
    assert done.returncode == 1 and 'WHERE k = 1 AND c = 5: range deletion from here to k = 1 AND c = 3' in done.stderr


# ---- cells ----

def test_a_cell_named_after_a_key_column_keeps_its_row(node, session, tmp_path):  # noqa: F811
    session.execute('CREATE TABLE t (k int, c text, v int, PRIMARY KEY (k, c))')
    write_2_1(tmp_path, {number(1): [cell([b'a', b'k'], b'x')]})
    assert '1 cells are named after a key column' in loading.must_run(node, tmp_path)
    assert rows(session) == [(1, 'a', None)]


def test_refused_rows_are_named_and_the_others_loaded(node, session, tmp_path):  # noqa: F811
    session.execute('CREATE TABLE t (k text, c text, e set<text>, v text, PRIMARY KEY (k, c))')
    bad, fine = b'\xc0\x80', cell([b'z', b'v'], b'fine')
    write_2_1(tmp_path / 't', {
        b'a': [cell([b'1', b'e', b'x'], b''), cell([b'1', b'v'], b'\xed\xa0\xbd\xed\xb8\x80'), cell([b'2', b'e', bad], b''),
               cell([b'3', b'e', b'x'], b'of a map'), cell([b'4', b'v'], b'', -2 ** 63), fine,
               cell([bad, b''], b''), cell([bad, b'v'], b'')],
        bad: [fine], b'b': [fine]})
    done = loading.run(node, tmp_path / 't')
    assert done.returncode == 1 and "WHERE k = 'a' AND c = '1': a value does not fit column v text" in done.stderr
    assert '--refused-rows' in done.stderr and rows(session, 'k') == [('a',)]
    done = loading.run(node, '--refused-rows', tmp_path / 'out', tmp_path / 't')
    assert done.returncode == 1 and '6 rows were refused' in done.stderr
    assert rows(session, 'k, v') == [('a', 'fine'), ('b', 'fine')]
    refused = refused_rows(tmp_path / 'out')
    assert refused.keys() == {*(f"k = 'a' AND c = {c}" for c in ("'1'", "'2'", "'3'", "'4'", '0xc080')), "k = 0xc080 AND c = 'z'"}
    assert refused["k = 'a' AND c = '1'"]['cells'][2:] == [{'column': 'e', 'element': "'x'", 'value': '0x', 'writetime': 10},
                                                           {'column': 'v', 'value': '0xeda0bdedb880', 'writetime': 10}]


def test_a_row_that_the_node_refuses_is_named(make_node, tmp_path):
    strict = make_node(config='column_value_size_fail_threshold: 1KiB\n')
    cells = {number(k): [cell([number(c), b'v'], bytes(2000 * (k == c == 1))) for c in range(3)] for k in range(3)}
    write_2_1(tmp_path / 't', cells, 'CREATE TABLE shop.t (k int, c int, v blob, PRIMARY KEY (k, c));')
    done = loading.run(strict, '--create-schema', '--refused-rows', tmp_path / 'out', tmp_path / 't')
    assert done.returncode == 1 and refused_rows(tmp_path / 'out').keys() == {'k = 1 AND c = 1'}
    with connected(strict) as other:
        assert other.execute('SELECT count(*) FROM shop.t').one() == (8,)


# ---- other schemas ----

SOURCE = f'{ADDR}; CREATE TABLE shop.t (a int, b int, v frozen<addr>, n int, PRIMARY KEY (a, b));'
HOME = struct.pack('>i1si1s', 1, b's', 1, b'c')
OTHERS = {  # the fields, the columns, and the complaint
    'fields': ('city text, street text', 'n int, PRIMARY KEY (a, b)',
               'frozen<addr (street text, city text)> in the file, but frozen<addr (city text, street text)>'),
    'keys': ('street text, city text', 'n int, PRIMARY KEY (b, a)', 'column a has another position in the primary key'),
    'type': ('street text, city text', 'n float, PRIMARY KEY (a, b)', 'column n is int in the file, but float'),
    'renamed': ('street text, town text', 'n int, PRIMARY KEY (a, b)', None),
}


@pytest.fixture(scope='module')
def own_files(node, connection, tmp_path_factory):  # noqa: F811
    """A snapshot with its schema.cql, and its files alone. Column n was dropped and added again."""
    driver.keyspace_of(connection, 'shop')
    for statement in *SOURCE.split(';')[:2], "INSERT INTO t (a, b, v, n) VALUES (1, 2, {street: 's', city: 'c'}, 3)":
        connection.execute(statement)
    assert nodetool(node, 'flush').returncode == 0
    connection.execute('ALTER TABLE t DROP n')
    connection.execute('ALTER TABLE t ADD n int')
    assert nodetool(node, 'snapshot', '-t', 'own', 'shop').returncode == 0
    taken, = pathlib.Path(node.dir).glob('**/shop/t-*/snapshots/own')
    root = tmp_path_factory.mktemp('own')
    return shutil.copytree(taken, root / 'whole'), shutil.copytree(taken, root / 'bare', ignore=shutil.ignore_patterns('*.cql'))


@pytest.mark.parametrize('other', OTHERS)
def test_every_route_compares_the_schemas(node, own_files, session, tmp_path, other):  # noqa: F811
    fields, columns, complaint = OTHERS[other]
    session.execute(f'CREATE TYPE addr ({fields})')
    session.execute(f'CREATE TABLE t (a int, b int, v frozen<addr>, {columns})')
    for statement in (own_files[0] / 'schema.cql').read_text().splitlines()[-2:] * (not complaint):
        session.execute(statement)
    old = write_2_1(tmp_path / 'old', {number(1): [cell([number(2), b'v'], HOME)]}, SOURCE)
    runs = [lambda folder=folder: loading.run(node, '-k', 'shop', '-tb', 't', folder) for folder in (old, *own_files)]
    runs += [lambda folder=folder: nodetool(node, 'import', 'shop', 't', folder) for folder in own_files]
    for run in runs:
        session.execute('TRUNCATE t')
        done = run()
        assert bool(done.returncode) == bool(complaint) and (complaint or '') in done.stdout + done.stderr
        assert rows(session, 'a, b, v.street') == ([] if complaint else [(1, 2, 's')])


def test_fields_of_a_header_count_unless_the_source_renamed_them(node, session, tmp_path):  # noqa: F811
    session.execute('CREATE TYPE addr (city text, street text)')
    session.execute('CREATE TABLE t (k int PRIMARY KEY, v frozen<addr>)')
    stored = f'@FrozenType(@UserType(shop,{b"addr".hex()},{b"street".hex()}:@UTF8Type,{b"city".hex()}:@UTF8Type))'
    arguments = write_3(tmp_path, [], {'v': stored}, {1: [b'\x24' + sized(b'\0\0\x08' + sized(HOME))]})
    assert 'addr (street text, city text)> in the file' in loading.run(node, *arguments).stderr
    (tmp_path / 'schema.cql').write_text(
        'CREATE TYPE shop.addr (city text, street text);'
        'CREATE TABLE shop.t (k int PRIMARY KEY, v frozen<addr>, e set<frozen<undefined>>);')
    loading.must_run(node, *arguments)
    assert rows(session, 'v.city') == [('s',)]
    session.execute('CREATE TABLE other (k int PRIMARY KEY)')
    assert 'has no column v' in loading.run(node, *arguments, '-tb', 'other').stderr


def test_the_drops_of_the_source_decide(node, own_files, session, tmp_path):  # noqa: F811
    for statement in SOURCE.split(';')[:2]:
        session.execute(statement)
    old = write_2_1(tmp_path, {number(7): [cell([number(b), b'n'], number(b), timestamp=b) for b in (4, 6)]},
                    SOURCE + 'ALTER TABLE shop.t DROP n USING TIMESTAMP 5; ALTER TABLE shop.t ADD n int;')
    assert 'would show the older values again' in nodetool(node, 'import', 'shop', 't', own_files[0]).stderr
    for folder in old, own_files[0]:
        loading.must_run(node, '-k', 'shop', '-tb', 't', folder)
    assert rows(session, 'a, b, n') == [(1, 2, None), (7, 6, 6)]
    for column, kind in ('n', 'int'), ('v', 'frozen<addr>'):
        session.execute(f'ALTER TABLE t DROP {column}')
        folder = old if column == 'n' else own_files[0]
        assert 'Note: 1 values were left out' in loading.must_run(node, '-k', 'shop', '-tb', 't', folder)
        session.execute(f'ALTER TABLE t ADD {column} {kind}')
        assert f'the target table dropped column {column}' in loading.run(node, '-k', 'shop', '-tb', 't', folder).stderr


# ---- the management port ----

def test_a_damaged_file_is_the_callers_mistake(node, session, tmp_path):  # noqa: F811
    session.execute('CREATE TABLE t (k int PRIMARY KEY)')
    for content in b'', b'no SSTable' * 100:
        (tmp_path / '1-Data.ldb').write_bytes(content)
        assert ask(node, f'POST /api/v1/load?keyspace=shop&table=t&directory={tmp_path}').status == 422
    assert 400 <= ask(node, f'POST /api/v1/load?keyspace=shop&table=t&directory={tmp_path}/1-Data.ldb').status < 500


def test_an_import_says_that_a_truncation_stopped_it(node, session, tmp_path):  # noqa: F811
    session.execute('CREATE TABLE t (k int PRIMARY KEY, v blob)')
    for k in range(3):
        session.execute('INSERT INTO t (k, v) VALUES (%s, %s)', (k, bytes(1 << 20)))
    assert nodetool(node, 'snapshot', '-t', 'large', 'shop').returncode == 0
    files, = pathlib.Path(node.dir).glob('**/shop/t-*/snapshots/large')
    for i in range(100):  # each takes seconds at this throughput
        os.link(next(files.glob('*.ldb')), tmp_path / f'{i + 1}-Data.ldb')
    assert nodetool(node, 'setcompactionthroughput', '1').returncode == 0
    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(nodetool, node, 'import', 'shop', 't', tmp_path)
        eventually(lambda: 'Verify' in nodetool(node, 'compactionstats').stdout)
        while not running.done():
            session.execute('TRUNCATE t')
    done = running.result()
    assert done.returncode and 'because the table was truncated or dropped. No file was loaded' in done.stdout + done.stderr
