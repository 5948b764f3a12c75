"""cassandra-cli against a running node: scripts, pipes and a terminal. What it prints is what the
shell of Cassandra 2.0 prints.

Environment: CASSANDRA_CLI names the program; else cassandra-cli in ILION_TOOLS.
"""
import re
import subprocess

import pytest

from conftest import CASSANDRA_CLI as PROGRAM
from cqlsh_sessions import Terminal
from waiting import eventually

pytestmark = pytest.mark.skipif(not PROGRAM.is_file(), reason='cassandra-cli is not built')
VERSION = re.compile(r'^[0-9a-f-]{36}\n', re.M)


@pytest.fixture
def home(tmp_path, monkeypatch):
    monkeypatch.setenv('HOME', str(tmp_path))
    # libedit never frees the names of functions added to it; for builds with a leak detector.
    (tmp_path / 'leaks').write_text('leak:wcsdup\n')
    monkeypatch.setenv('LSAN_OPTIONS', f'print_suppressions=0:suppressions={tmp_path}/leaks')
    return tmp_path


@pytest.fixture
def command(node, home):
    return [str(PROGRAM), '-h', '127.0.0.1', '-p', str(node.rpc_port)]


@pytest.fixture
def run(command, home):
    """Runs a file of statements; what it says without the line of the connection, times, and ids of
    schemas."""
    def run(text, *more, status=0, err=''):
        path = home / 'script'
        path.write_text(text)
        r = subprocess.run([*command, *more, '-f', str(path)], capture_output=True, text=True,
                           timeout=30)
        assert (r.returncode, r.stderr) == (status, err), r.stdout
        before, out = re.split('Connected to: "Compat" on 127.0.0.1/.*\n', r.stdout)
        out = before + out
        out = re.sub(r'timestamp=\d+', 'timestamp=T', out)
        return VERSION.sub('', re.sub('Elapsed time: .*\n', '', out))
    return run


names = iter(range(1000))


@pytest.fixture
def ks(run):
    name = f'cli_{next(names)}'
    run(f'create keyspace {name} with placement_strategy = SimpleStrategy '
        'and strategy_options = {replication_factor:1};')
    return name


# ---- keyspaces ----

@pytest.mark.parametrize('options', ['[{DC1:2,DC2:2}]', '[{DC1:2}, {DC2:2}]', '{DC1:2, DC2:2}',
                                     "{'DC1' : '2', 'DC2' : '2'}"])
def test_several_datacenters(run, options):
    name = f'cli_{next(names)}'
    out = run(f"""create keyspace {name}
        with placement_strategy = 'org.apache.cassandra.locator.NetworkTopologyStrategy'
        and strategy_options = {options};
        show schema {name};
        describe keyspace {name};""", err=''.join(
        f"WARNING: No node is in data center '{dc}', so its replicas are unavailable. "
        "The data centers of this cluster are: 'datacenter1'\n" for dc in ('DC1', 'DC2'))
        + 'Notice: CQL 3 tables are omitted; use cqlsh to describe them.\n' * 2)
    assert "with placement_strategy = 'NetworkTopologyStrategy'\n" \
        '  and strategy_options = {DC1 : 2, DC2 : 2}\n' in out
    assert '    Options: [DC1:2, DC2:2]\n' in out


def test_replication_factor(run):
    name = f'cli_{next(names)}'
    out = run(f'create keyspace {name} with replication_factor = 3; use {name}; describe;',
              err='Notice: CQL 3 tables are omitted; use cqlsh to describe them.\n')
    assert 'locator.SimpleStrategy\n' in out and 'Options: [replication_factor:3]\n' in out


def test_former_attributes(run, ks):
    run("""create column family Standard1
            with comparator = BytesType
            and keys_cached = 10000
            and memtable_operations = 0.29;""", '-k', ks,
        err='Notice: keys_cached no longer has any effect.\n'
            'Notice: memtable_operations no longer has any effect.\n')


# ---- rows ----

def test_rows(run, ks):
    out = run("""
        create column family Users with comparator = UTF8Type and key_validation_class = UTF8Type
            and default_validation_class = UTF8Type -- as most have it
            and column_metadata = [{column_name : state, validation_class : UTF8Type,
                                    index_type : KEYS},
                                   {column_name : age, validation_class : LongType}];
        /* one
           row; */ set Users[jsmith][state] = 'T\\'X';
        set users['jsmith']['age'] = 42 with ttl = 1000;
        get Users[jsmith]; get Users[jsmith][age]; get Users[jsmith][none];
        get Users where state = 'T\\'X' and age > 41;
        count Users[jsmith];
        del Users[jsmith][age];
        list Users limit 5 columns 5 reversed;
        truncate Users;
        list Users;""", '-k', ks)
    age, state = '=> (name=age, value=42, timestamp=T, ttl=1000)\n', \
        "=> (name=state, value=T'X, timestamp=T)\n"
    row = '-------------------\nRowKey: jsmith\n'
    assert out == (
        'Value inserted.\nValue inserted.\n' + age + state + 'Returned 2 results.\n' + age +
        'Value was not found\n' + row + age + state + '\n1 Row Returned.\n2 cells\ncell removed.\n' +
        row + state + '\n1 Row Returned.\nUsers truncated.\nUsing default limit of 100\n'
        'Using default cell limit of 100\n\n0 Row Returned.\n')


def test_super_columns_and_counters(run, ks):
    out = run("""
        create column family S with column_type = Super and comparator = LongType
            and subcomparator = UTF8Type and key_validation_class = Int32Type;
        set S[1][5][a] = utf8('x');
        set S[1][5][b] = long(7);
        get S[1];
        create column family C with default_validation_class = CounterColumnType
            and comparator = UTF8Type and key_validation_class = UTF8Type;
        incr C[k][hits] by 10;
        decr C[k][hits];
        get C[k][hits];""", '-k', ks)
    assert out == ('Value inserted.\nValue inserted.\n=> (super_column=5,\n'
                   '     (name=a, value=x, timestamp=T)\n     (name=b, value=7, timestamp=T))\n'
                   'Returned 1 results.\nValue incremented.\nValue decremented.\n'
                   '=> (counter=hits, value=9)\n')


def test_assumptions_last(run, ks, home):
    run('create column family B; set B[6b][6e] = 76; assume B keys as utf8; '
        'assume B comparator as ascii; exit;', '-k', ks)
    out = run('get B[k];', '-k', ks)
    assert out == (f'Column Family assumptions read from {home}/.cassandra/assumptions.json\n'
                   '=> (name=n, value=76, timestamp=T)\nReturned 1 results.\n')


def test_text_where_bytes_are_expected(run, ks):
    notice = "Notice: '{}' is not hexadecimal and is treated as text. Use `assume` to set its type.\n"
    out = run("create column family cf33; set cf33['a']['1'] = 1; get cf33[a];", '-k', ks,
              err=''.join(notice.format(c) for c in 'a11a'))
    assert out == 'Value inserted.\n=> (name=31, value=31, timestamp=T)\nReturned 1 results.\n'


def test_schema_makes_itself_again(run, ks):
    notice = 'Notice: CQL 3 tables are omitted; use cqlsh to describe them.\n'
    run("""create column family T with comparator = 'CompositeType(UTF8Type,Int32Type)'
        and comment = 'it\\'s' and gc_grace = 5 and read_repair_chance = 0.25
        and compaction_strategy = LeveledCompactionStrategy
        and compaction_strategy_options = {sstable_size_in_mb : 10};""", '-k', ks)
    schema = run('show schema;', '-k', ks, err=notice)
    assert "and comment = 'it\\'s'" in schema and 'and read_repair_chance = 0.25\n' in schema
    run(f'drop keyspace {ks};')
    run(schema)
    assert run('show schema;', '-k', ks, err=notice) == schema


def test_built_indexes(run, ks):
    run("""create column family T with comparator = UTF8Type and column_metadata =
        [{column_name : a, validation_class : UTF8Type, index_type : KEYS, index_name : by_a},
         {column_name : b, validation_class : UTF8Type}];""", '-k', ks)
    eventually(lambda: 'Built indexes: [T.by_a]\n' in run('describe T;', '-k', ks))


# ---- mistakes ----

def test_a_mistake_ends_a_file(run, ks):
    out = run('show cluster name;\n\nget Nothing[1];\nshow cluster name;', '-k', ks, status=4,
              err='Line 3 => Nothing not found in current keyspace.\n')
    assert out == 'Compat\n'


def test_a_file_cut_off(run, ks):
    run(f'show cluster name;\ndrop keyspace {ks}', status=4,
        err='Line 2 => The last statement does not end: `;` is missing.\n')
    run('show cluster name;', '-k', ks)


def test_a_pipe_goes_on_unless_it_is_a_batch(command):
    text = 'wrong;\nshow cluster name;\n'
    r = subprocess.run(command, input=text, capture_output=True, text=True, timeout=30)
    message = "Command not found: `wrong`. Type 'help;' or '?' for help.\n"
    assert (r.returncode, r.stderr) == (0, message)
    assert r.stdout.endswith('[default@unknown] wrong;\n[default@unknown] show cluster name;\nCompat\n')
    r = subprocess.run([*command, '-B'], input=text, capture_output=True, text=True, timeout=30)
    assert (r.returncode, r.stderr) == (4, message)


def test_options(command):
    def run(*more):
        return subprocess.run([*command, *more], input='', capture_output=True, text=True, timeout=30)
    assert run('-?').returncode == 0 and run('--help').stdout.startswith('Usage: ')
    assert 'Connected to' in run('--unframed').stdout
    assert run('-x').returncode == 1 and 'Unrecognized option' in run('-x').stderr
    assert run('-f', '/nowhere/at/all').stderr == '/nowhere/at/all (No such file or directory)\n'
    assert run('-u', 'me', '-pw', 'secret', '--debug', '--jmxport=7199', '-B').returncode == 0


# ---- at a terminal ----

def test_terminal(command, home, run, ks):
    run('create column family Things with key_validation_class = UTF8Type and comparator = UTF8Type '
        'and default_validation_class = UTF8Type;', '-k', ks)
    t = Terminal(command)
    t.expect('[default@unknown] ')
    t.type(f'use {ks};\n')
    t.expect(f'[default@{ks}] ')
    t.type('set Thi\t[a][b] =\n')
    t.expect('...')
    t.type('c;\n')
    t.expect('Value inserted.\n')
    t.type('half\n\x03')
    t.expect('^C\n')
    t.type('trun\tThings;\n')
    t.expect('Things truncated.\n')
    t.type('quit;\n')
    assert t.end() == 0
    assert 'Things' in (home / '.cassandra' / 'cli_history').read_text()
