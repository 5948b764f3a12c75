"""ilion-stress: the loads that the benchmarks rely on do what their names say."""
import collections
import json
import pathlib
import subprocess

import pytest
from conftest import ROOT, program
from driver import connected

STRESS = pathlib.Path(program() or ROOT / 'build/server/iliond').parent.parent / 'tools' / 'ilion-stress'


def stress(node, *words):
    return subprocess.run([STRESS, *map(str, words), '-H', node.host, '-p', str(node.native_port), '-c', '4', '-Q'],
                          capture_output=True, text=True, timeout=120)


@pytest.fixture
def session(node):
    with connected(node) as session:
        yield session
        session.execute('DROP KEYSPACE IF EXISTS stress')


def test_series_appends_expiring_rows_with_zipfian_keys(node, session):
    assert stress(node, 'series', '-m', 0, '-n', 10000, '-k', 100000, '-z', '-u').returncode == 0
    assert stress(node, 'series', '-m', 100, '-n', 100, '-k', 100000, '-z').returncode == 0
    rows = list(session.execute('SELECT key, value, ttl(value) AS left FROM stress.series'))
    assert len(rows) == 10000 and all(0 < r.left <= 1800 for r in rows)
    assert len({r.value for r in rows}) > 9000
    first, second = (n for _, n in collections.Counter(r.key for r in rows).most_common(2))
    assert 250 < first < 510 and 100 < second < 290  # 3.8 % and 1.9 %, within 6 standard deviations


@pytest.mark.parametrize('size', [16, 1000, 5000])
def test_json_values_are_documents_of_the_given_size(node, session, size):
    assert stress(node, 'write', '-s', '-n', 50, '-k', 50, '-j', '-v', size).returncode == 0
    values = [row.value for row in session.execute('SELECT value FROM stress.standard')]
    assert len(values) == 50 and all(len(value) == size and json.loads(value)['version'] == 1 for value in values)
    assert size == 16 or len(set(values)) > 40
    assert 'at least 16 bytes' in stress(node, 'write', '-j', '-v', 15).stderr


def test_scan_inserts_only_new_keys(node, session):
    assert stress(node, 'write', '-s', '-n', 200, '-k', 200).returncode == 0
    assert stress(node, 'scan', '-m', 100, '-n', 100, '-k', 200).returncode == 0
    assert stress(node, 'scan', '-m', 0, '-n', 100, '-k', 200).returncode == 0
    assert session.execute('SELECT count(*) FROM stress.standard').one()[0] == 300


def test_counters_collections_and_batches(node, session):
    for kind in 'counter', 'collections':
        assert stress(node, kind, '-m', 0, '-s', '-n', 30, '-k', 10, '-v', 3).returncode == 0
    assert [r.n for r in session.execute('SELECT n FROM stress.counters')] == [3] * 10
    rows = session.execute('SELECT s1, s2, l, m1, m2 FROM stress.collections')
    assert [[len(c) for c in row] for row in rows] == [[5] * 5] * 10
    assert stress(node, 'batch', '-m', 0, '-s', '-n', 2, '-k', 2, '-b', 3).returncode == 0
    assert stress(node, 'batch', '-m', 0, '-s', '-n', 4, '-k', 4, '-i').returncode == 0  # two of these exist
    assert [r.item for r in session.execute('SELECT item FROM stress.batches')] == [*range(10)] * 2
    for kind in 'counter', 'collections', 'batch':
        assert stress(node, kind, '-m', 100, '-n', 20, '-k', 10).returncode == 0


@pytest.mark.parametrize('words', [('scan', '-P', 'thrift'), ('series', '-i'), ('read', '-s', '-z'), ('counter', '-i'),
                                   ('batch', '-P', 'thrift'), ('read', '-R', 5)])
def test_options_that_cannot_apply_are_refused(node, words):
    assert stress(node, *words).returncode == 2


def test_scaling_measures_each_load_with_each_number_of_workers(tmp_path):
    done = subprocess.run([STRESS, *'scaling -W 3 -d 0.02 -k 1000'.split()], capture_output=True, text=True, timeout=120,
                          env={'TMPDIR': str(tmp_path)})
    assert done.returncode == 0, done
    rows = [line.split() for line in done.stdout.splitlines()[1:]]
    assert [row[:3] for row in rows] == [[workers, load, connections] for workers in '123'
                                         for load in ('read', 'write', 'counter', 'conditional') for connections in ('64', '1')]
    assert all(float(row[4]) > 0 and float(row[7]) >= 1 for row in rows) and {row[5] for row in rows[:8]} == {'1.00'}
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize('words', ['scaling -c 4', 'scaling -W 0', 'scaling read', 'read -W 2'])
def test_scaling_has_its_own_options(words):
    assert subprocess.run([STRESS, *words.split()], capture_output=True).returncode == 2
