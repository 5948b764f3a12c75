"""The dashboard's tests that wait for changes of the ring: scripts/test-long dashboard-long."""
import pathlib

import pytest
import yaml

from browser import act, loaded_ring, region
from conftest import free_ports, require_program
from monitor_client import get
from rings import RingNode

pytest_plugins = ['browser']


@pytest.fixture
def ring():
    with loaded_ring() as r:
        yield r


def test_add_and_decommission_a_node(browser, ring):
    first = ring.nodes[0]
    page = browser.open(first, 'nodes/add')
    page.getByLabel('IP address').fill('127.0.0.2')
    page.getByText('is already a node').waitFor()
    page.getByLabel('IP address').fill('127.0.0.4')
    page.getByLabel('Rack').fill("r'; reboot")
    page.getByText("ilion-cluster add Compat datacenter1 'r'\\''; reboot'", exact=True).waitFor()
    shown = page.locator('pre').filter(hasText='cluster_name').innerText()

    # The node runs with the shown configuration, and with the test's directories in place of the package's.
    new = RingNode(require_program(), 4, (first.rpc_port, first.native_port, first.storage_port, *free_ports(1)))
    ring.nodes.append(new)
    path = pathlib.Path(new.dir, 'conf', 'cassandra.yaml')
    directories = {key: value for key, value in yaml.safe_load(path.read_text()).items() if 'director' in key}
    path.write_text(f'{shown}\n{yaml.safe_dump(directories)}')
    new.properties.append('-Dcassandra.ring_delay_ms=10000')
    new.launch()
    region(page, 'Bootstrap').getByText('Joining').waitFor()
    region(page, 'Bootstrap').getByText('Joined').waitFor()
    act(page, 'Cleanup', {'Keyspace': 'shop'}, expected='completed on 4 nodes')

    page.getByRole('link', name=new.host).click()
    page.getByRole('button', name='Decommission').click()
    page.getByLabel('to confirm').fill('127.0.0.1')
    page.keyboard.press('Enter')
    page.getByText('That is not this node’s address').waitFor()
    page.keyboard.press('Escape')
    assert get(new, 'netstats')['mode'] == 'NORMAL'
    act(page, 'Decommission', {'to confirm': new.host})
    assert get(new, 'netstats')['mode'] == 'DECOMMISSIONED'
    page.getByText('The cluster has no node with this address').waitFor()
