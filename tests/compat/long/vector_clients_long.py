"""Unmodified drivers, cassio and LangChain use vectors. They come from Maven and PyPI, so this is in the suite `long`."""
import subprocess
import sys

import pytest

import clients
import console_client

PACKAGES = ['cassandra-driver==3.30.1', 'cassio==0.1.10', 'langchain-community==0.4.2']


@pytest.fixture(scope='module')
def run(node):
    console_client.create_keyspace(node, 'clients')

    def answer(command, stage):
        found = clients.run_program(command, node, node.native_port, stage)
        assert not [line for line in found.pop('warnings') if 'are experimental' not in line]
        return found
    return answer


@pytest.fixture(scope='module')
def python():
    home = clients.CACHE / 'python3' / '-'.join(PACKAGES)
    if not (home / 'done').is_file():
        subprocess.run([sys.executable, '-m', 'venv', '--without-pip', home], check=True)
        subprocess.run([sys.executable, '-m', 'pip', '--python', home / 'bin/python', 'install', '-q', *PACKAGES],
                       check=True, timeout=1200, stdin=subprocess.DEVNULL)
        (home / 'done').touch()
    return [home / 'bin/python', clients.PROGRAMS / 'vectors.py']


def test_java_driver(run):
    assert run(clients.java_program('Vectors'), '') == {'nearest': [0, 0.5], 'score': 1, 'dimension': 2}


def test_python_driver(run, python):
    row = {'k': [1, 2], 'e': [0.5, -1, 0], 'words': ['ä', 'b' * 200], 'days': ['2024-02-29'], 'l': [[1.5]], 'nested': [[1], [2]]}
    assert run(python, 'driver') == {'row': row, 'json': row, 'type': 'vector<float, 3>'}


def test_cassio(run, python):
    assert run(python, 'cassio') == {'all': [40, 50], 'partition': [50, 30], 'both': [90, 110], 'after deletion': [50, 30]}


def test_langchain(run, python):
    assert run(python, 'langchain') == {
        'all': [40, 45, 35], 'filter': [45, 35], 'two filters': [30, 60], 'diverse': [40, 50],
        'metadata': [0, 30, 60, 90, 120, 150], 'after deletion': [45, 35],
        'deleted by filter': 18, 'after filter': [50, 30], 'words': ['Red shoes'], 'after clear': []}
