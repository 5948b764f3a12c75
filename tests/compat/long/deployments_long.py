"""The deployments in examples/ lose nodes, racks and a region, under load. By name only: meson suite `long`."""
import pytest

from conftest import ROOT, require_program
from deployment import Deployment

pytest.importorskip('cassandra', reason='python3-cassandra is not installed')

WEST, EAST = ([f'10.{region}.2.{i}' for i in range(4, 12)] for region in (1, 2))


def deployed(name, example):
    require_program()
    try:
        deployment = Deployment(name, ROOT / 'examples' / example)
    except pytest.skip.Exception as reason:
        pytest.exit(str(reason), returncode=77)  # all of them, as meson counts what is skipped
    yield deployment
    deployment.command('destroy')


@pytest.fixture(scope='module')
def one_region():
    for deployment in deployed('test-one-region', 'one-region.yaml'):
        yield deployment


@pytest.fixture
def two_regions():
    yield from deployed('test-two-regions', 'two-regions.yaml')


@pytest.mark.parametrize('lose, regain', [('kill', 'start'), ('pause', 'resume'), ('cut', 'heal')])
def test_any_replica_may_be_lost(one_region, lose, regain):
    one_region.make_keyspace(lose, 'WESTUS')
    replicas = one_region.exec('node1', 'nodetool', 'getendpoints', lose, 't', '0').split()
    assert len(replicas) == 3
    with one_region.load(lose, 'QUORUM', *WEST[::4]) as load:
        for replica in replicas:
            load.may_fail(True)
            one_region.command(lose, replica)
            others = [address for address in WEST if address != replica]
            one_region.wait_down(others, replica)
            load.may_fail(False)
            one_region.command(regain, replica)
            one_region.wait_down(WEST)
    one_region.wait_equal(lose, load.check(), *WEST)


def test_all_nodes_restart_in_turn(one_region):
    one_region.make_keyspace('restarts', 'WESTUS')
    with one_region.load('restarts', 'QUORUM', *WEST[::4]) as load:
        load.may_fail(False)
        for node in WEST:
            one_region.command('stop', node)
            one_region.command('start', node)
            one_region.wait_down(WEST)
    one_region.wait_equal('restarts', load.check(), *WEST)


def test_the_balancer_leaves_out_who_is_down(one_region):
    one_region.command('kill', WEST[2])
    one_region.wait_down(WEST[:1], WEST[2])  # which takes longer than two probes
    answers = {one_region.exec('client', 'cqlsh', '10.1.2.101', '9160', '-e', 'SELECT broadcast_address FROM system.local')
               for _ in WEST}
    assert len(answers) == len(WEST) - 1
    one_region.command('start', WEST[2])
    one_region.wait_down(WEST)


def test_the_ring_grows_and_shrinks(one_region):
    one_region.make_keyspace('moving', 'WESTUS')
    with one_region.load('moving', 'QUORUM', *WEST[::4]) as load:
        load.may_fail(False)
        one_region.command('add', 'WESTUS', 'rack1')
        one_region.command('remove', '10.1.2.5')
        one_region.command('add', 'WESTUS', 'rack1')
        one_region.command('remove', '10.1.2.12')
    one_region.wait_equal('moving', load.check(), '10.1.2.4', *WEST[2:], '10.1.2.13')


def test_a_region_is_cut_off(two_regions):
    """Each goes on alone, and both have the same when the link is back; nobody repairs anything."""
    for region in 'west', 'east':
        two_regions.make_keyspace(region, 'WESTUS', 'EASTUS')
    with two_regions.load('west', 'LOCAL_QUORUM', *WEST[::4]) as west, \
            two_regions.load('east', 'LOCAL_QUORUM', *EAST[::4], client='client2') as east:
        two_regions.command('cut', 'EASTUS')
        two_regions.wait_down(WEST, *EAST)
        two_regions.wait_down(EAST, *WEST, client='client2')
        west.may_fail(False)
        east.may_fail(False)
        two_regions.command('heal', 'EASTUS')
        two_regions.wait_down(WEST + EAST)
    two_regions.wait_equal('west', west.check(), *EAST)
    two_regions.wait_equal('east', east.check(), *WEST)
