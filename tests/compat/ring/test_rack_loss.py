"""Eight nodes in a network of their own lose a rack under load; deployments_long.py has the whole of it."""
import pytest

from conftest import ROOT, require_program
from deployment import Deployment

pytest.importorskip('cassandra', reason='python3-cassandra is not installed')

SOON_SURE = {'JVM_EXTRA_OPTS': '-Dcassandra.fd_initial_value_ms=1100'}


@pytest.fixture
def eight(tmp_path):
    """As in the example, but sooner sure of a death."""
    require_program()
    example = (ROOT / 'examples/one-region.yaml').read_text()
    file = tmp_path / 'eight.yaml'
    file.write_text(''.join(line for line in example.splitlines(True) if 'load_balancer' not in line) +
                    'vnodes: 16\ncassandra.yaml: {phi_convict_threshold: 5}\n')
    deployment = Deployment('test-eight', file, SOON_SURE)
    yield deployment
    deployment.command('destroy')


def test_a_rack_is_lost(eight):
    """One of each three replicas, as racks are for: one node crashes, the other hangs."""
    eight.make_keyspace('ks', 'WESTUS')
    with eight.load('ks', 'QUORUM', '10.1.2.4', '10.1.2.8') as load:
        eight.command('kill', '10.1.2.6')
        eight.command('pause', '10.1.2.7')
        eight.wait_down(['10.1.2.4', '10.1.2.11'], '10.1.2.6', '10.1.2.7')
        load.may_fail(False)
        eight.command('start', '10.1.2.6')
        eight.command('resume', '10.1.2.7')
        eight.wait_down(['10.1.2.4', '10.1.2.6', '10.1.2.7'])
    eight.wait_equal('ks', load.check(), '10.1.2.6', '10.1.2.7')
