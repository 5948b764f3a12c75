"""The pytest plugin."""
import uuid
from collections.abc import Iterator

import pytest

from .node import TemporaryNode
from .ring import Ring


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption('--ilion-strict-cql', action='store_true', help='Ilion refuses the CQL that Cassandra 5.0 lacks')


def with_options(settings: dict[str, object], config: pytest.Config) -> dict[str, object]:
    return {**settings, 'strict_cql': True} if config.getoption('--ilion-strict-cql') else settings


@pytest.fixture(scope='session')
def ilion_settings() -> dict[str, object]:
    """Keys of cassandra.yaml for all nodes. Override this fixture in conftest.py."""
    return {}


@pytest.fixture(scope='session')
def ilion_node(pytestconfig: pytest.Config, ilion_settings: dict[str, object]) -> Iterator[TemporaryNode]:
    """One node for all tests. It has host, cql_port, thrift_port, admin_port, cql() and nodetool()."""
    with TemporaryNode(with_options(ilion_settings, pytestconfig)) as node:
        yield node


@pytest.fixture
def ilion_keyspace(ilion_node: TemporaryNode) -> Iterator[str]:
    """The name of a new, empty keyspace of ilion_node."""
    name = f'test_{uuid.uuid4().hex}'
    ilion_node.cql(f"CREATE KEYSPACE {name} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 1}}")
    yield name
    ilion_node.cql(f'DROP KEYSPACE IF EXISTS {name}')


@pytest.fixture
def ilion_ring(request: pytest.FixtureRequest, ilion_settings: dict[str, object]) -> Iterator[Ring]:
    """A new ring of three nodes, or of as many as an indirect parameter says. It has hosts, cql_port and nodes."""
    with Ring(getattr(request, 'param', 3), with_options(ilion_settings, request.config)) as ring:
        yield ring
