"""What real releases of Cassandra wrote (make_cassandra_sstables.py) is loaded, and must read as it did there."""
import json
import os
import pathlib
import shutil
import subprocess
import tarfile
import time

import pytest

import driver
import thrift_client
import cassandra_answers
import loading
from admin_client import nodetool
from cassandra_answers import KEYSPACE
from conftest import TOOLS, Node, require_program
from cassandra import RequestExecutionException
from cassandra.query import tuple_factory

HERE = pathlib.Path(__file__).resolve().parent
ARCHIVES = {path.name.removesuffix('.tar.xz'): path for path in
            sorted(pathlib.Path(os.environ.get('CASSANDRA_ARCHIVES', HERE.parent / 'cassandra')).glob('*.tar.xz'))}


@pytest.fixture(scope='module')
def node():
    n = Node(require_program(), config='dynamic_data_masking_enabled: true\n')
    try:
        yield n.start()
        n.verify()
        assert n.stop() == 0, n.log()
    finally:
        n.remove()


@pytest.fixture(scope='module')
def session(node):
    with driver.connected(node, row_factory=tuple_factory, schema_metadata_enabled=False) as s:
        yield s


@pytest.fixture
def unpack(session, tmp_path):
    """unpack(release) gives the data directory and the answers, and leaves the node without the keyspace."""
    def do(release):
        session.execute(f'DROP KEYSPACE IF EXISTS {KEYSPACE}')
        with tarfile.open(ARCHIVES[release]) as archive:
            archive.extractall(tmp_path)
        return tmp_path / 'data', json.loads((tmp_path / 'answers.json').read_text())
    return do


def load(node, *arguments):
    command = [node.path.parents[1] / 'tools' / 'sstableloader', '-d', node.host, '-p', node.native_port, *arguments]
    return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=300,
                          stdin=subprocess.DEVNULL)


def must_load(node, *arguments):
    done = load(node, *arguments)
    assert done.returncode == 0, done.stdout + done.stderr


def rows_like(session, query, expected):
    """The rows, in which an expiry time that differs only by the duration of the query is the expected one."""
    rows, ttls, uncertain_s = cassandra_answers.rows(session, query)
    for row, wanted in zip(rows, expected):
        for i, is_ttl in enumerate(ttls):
            if is_ttl and row[i] and wanted[i] and 0 <= wanted[i] - row[i] <= uncertain_s:
                row[i] = wanted[i]
    return rows


def compare(node, session, answers):
    session.set_keyspace(KEYSPACE)
    deadline = time.monotonic() + 120
    for query, expected in answers['rows'].items():
        if query in answers['expiring'] and time.time() > answers['first_expiry']:
            continue
        follows = ' WHERE ' in query or query.endswith('viewed')  # indexes and views may still be being built
        while follows and time.monotonic() < deadline and not is_answered(session, query, expected):
            time.sleep(0.1)
        rows = rows_like(session, query, expected)
        for row, wanted in zip(rows, expected):
            assert row == wanted, f'{query[-30:]}: {[(i, a, b) for i, (a, b) in enumerate(zip(row, wanted)) if a != b]}'
        assert len(rows) == len(expected), query
    with thrift_client.connected(node, KEYSPACE) as client:
        for name, expected in answers['families'].items():
            assert cassandra_answers.family(client, name) == expected, name


def is_answered(session, query, expected):
    try:
        return rows_like(session, query, expected) == expected
    except RequestExecutionException:
        return False


@pytest.mark.parametrize('release', ARCHIVES)
def test_data_directory_with_its_schema_tables(node, session, unpack, release):
    data, answers = unpack(release)
    must_load(node, '--create-schema', data)
    compare(node, session, answers)


@pytest.mark.parametrize('release', [r for r in ('3.0-me', '3.11-me', '5.0-da') if r in ARCHIVES])
def test_snapshots_with_schema_cql_alone(node, session, unpack, release):
    data, answers = unpack(release)
    shutil.rmtree(data / 'system_schema')
    must_load(node, '--create-schema', '--snapshot', 'moving', data / KEYSPACE)
    compare(node, session, answers)


def test_masked_columns_load_where_masking_is_disabled(make_node, unpack):
    data, answers = unpack('5.0-da')
    other = make_node()
    done = load(other, '--create-schema', '--snapshot', 'moving', *data.glob(f'{KEYSPACE}/masked-*'))
    assert done.returncode == 0 and 'column name is not masked: ' in done.stdout, done
    with driver.connected(other, KEYSPACE, row_factory=tuple_factory, schema_metadata_enabled=False) as s:
        assert cassandra_answers.rows(s, 'SELECT JSON * FROM masked')[0] == answers['rows']['SELECT JSON * FROM masked']


def test_the_command_that_nodetool_import_prints(node, session, unpack, tmp_path):
    data, answers = unpack('5.0-da')
    snapshot, = data.glob(f'{KEYSPACE}/masked-*/snapshots/moving')
    must_load(node, '--create-schema', snapshot)
    session.execute(f'TRUNCATE {KEYSPACE}.masked')
    folder = shutil.copytree(snapshot, tmp_path / "it's $HOME *")
    command = nodetool(node, 'import', KEYSPACE, 'masked', folder).stderr.partition('cluster with: ')[2]
    subprocess.run(['sh', '-c', f'{TOOLS}/{command}'], check=True, timeout=300, env=loading.environment(node))
    session.set_keyspace(KEYSPACE)
    assert len(list(session.execute('SELECT * FROM masked'))) == len(answers['rows']['SELECT JSON * FROM masked'])


@pytest.mark.parametrize('release', ['2.0-jb', '4.1-nb'])
def test_loading_again_and_copies_change_nothing(node, session, unpack, release):
    data, answers = unpack(release)
    must_load(node, '--create-schema', data)
    must_load(node, data, *data.glob(f'{KEYSPACE}/*/snapshots/moving'))
    compare(node, session, answers)
