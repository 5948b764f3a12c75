"""A node and sessions for the tests of sstableloader."""
import contextlib

import pytest

import driver
from cassandra.murmur3 import murmur3
from cassandra.query import tuple_factory
from conftest import Node, require_program

VIEWS = 'materialized_views_enabled: true\n'


@contextlib.contextmanager
def started(**options):
    node = Node(require_program(), **options)
    try:
        yield node.start()
        assert node.running, node.log()
    finally:
        node.remove()


def connected(node):
    return driver.connected(node, row_factory=tuple_factory, schema_metadata_enabled=False)


@pytest.fixture(scope='module')
def node():
    with started(config=VIEWS) as target:
        yield target


@pytest.fixture(scope='module')
def connection(node):
    with connected(node) as session:
        yield session


@pytest.fixture
def session(connection):
    driver.keyspace_of(connection, 'shop')
    return connection


def column(name):
    return murmur3(name.encode()) & 0xFFFFFFFF
