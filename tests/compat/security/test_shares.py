"""Shares divide the long work of real nodes, and the operator sees what each level uses."""
import contextlib
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from admin_client import PERMISSIONS, ROOT_LOGIN, ask
from browser import region
from rings import LONG_TIMEOUTS, Ring, change_config
from role_client import RoleClient
from waiting import eventually

pytest_plugins = ['browser']
pytestmark = pytest.mark.rings
ROWS, SCANS = 6000, 16
SCAN = 'SELECT k FROM ks.t WHERE v = 1 ALLOW FILTERING'
MARKUP = '<img src=x>"\\'
LEVELS = {'high': 1000, 'low': 50, 'least': 1}


def create_level(root, role, level, shares):
    name = '"' + level.replace('"', '""') + '"'
    root.create_login(role)
    root.execute(f'GRANT SELECT ON KEYSPACE ks TO {role}')
    root.execute(f'CREATE SERVICE LEVEL {name} WITH shares = {shares}')
    root.execute(f'ATTACH SERVICE LEVEL {name} TO {role}')
    return name


@pytest.fixture(scope='module')
def nodes():
    """The replica of all rows, and a node that owns a single token. The timeouts let a level slow a scan for long."""
    ring = Ring(2, PERMISSIONS + LONG_TIMEOUTS + 'initial_superuser_password: cassandra\nworker_threads: 1\n'
                'auto_bootstrap: false\nrange_request_timeout: 200s\nnative_transport_timeout: 200s\n')
    try:
        for token, node in enumerate(ring.nodes):
            change_config(node, 'num_tokens: 256', f'num_tokens: 1\ninitial_token: {token}')
            node.properties.append('-Dcassandra.ring_delay_ms=1000')
            node.start()
        with RoleClient(ring.nodes[0], *ROOT_LOGIN) as root:
            root.execute("ALTER KEYSPACE system_auth WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
            root.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
            root.execute('CREATE TABLE ks.t (k int, c int, v int, PRIMARY KEY (k, c))')
            for k in range(ROWS // 100):
                rows = ''.join(f'INSERT INTO ks.t (k, c, v) VALUES ({k}, {c}, 0);' for c in range(100))
                root.execute(f'BEGIN UNLOGGED BATCH {rows} APPLY BATCH')
            for name, shares in LEVELS.items():
                create_level(root, name, name, shares)
        for node in ring.nodes:
            eventually(lambda: RoleClient(node, 'least').close() or 'service_level="least"' in scrape(node))
        yield ring.nodes
    finally:
        ring.remove()


def scrape(node):
    return ask(node, 'GET /metrics').text


def figure(node, name, level, more=''):
    start = f'ilion_service_level_{name}{{service_level="{level}"{more}}} '
    return next(float(line[len(start):]) for line in scrape(node).splitlines() if line.startswith(start))


@contextlib.contextmanager
def scanning(node, role, n):
    """Runs n scans at a time. Yields a list that grows with each finished one. Fails if one has failed."""
    finished, stops = [], threading.Event()

    def scan(client):
        with client:
            while not stops.is_set():
                finished.append(client.execute(SCAN))

    with ThreadPoolExecutor(n) as pool:
        runs = [pool.submit(scan, client) for client in [RoleClient(node, role) for _ in range(n)]]
        try:
            yield finished
        finally:
            stops.set()
    for run in runs:
        run.result()


@pytest.mark.parametrize('high_through, low_through', [(0, 0), (1, 1), (0, 1)], ids=['replica', 'other', 'apart'])
def test_one_scan_with_more_shares_outruns_sixteen(nodes, high_through, low_through):
    """Without shares, the sixteen would finish 16 times as many. With them it is about a twentieth on an idle machine,
    and more on a busy one, where the single scan often waits for its client or for the other node."""
    slowed = figure(nodes[0], 'delay_seconds_total', 'low', ',cause="shares"')
    with RoleClient(nodes[high_through], 'high') as high, scanning(nodes[low_through], 'low', SCANS) as finished:
        eventually(lambda: len(finished) >= SCANS)
        before = len(finished)
        for _ in range(100):
            high.execute(SCAN)
        assert len(finished) - before < 300
    assert figure(nodes[0], 'delay_seconds_total', 'low', ',cause="shares"') > slowed


def test_a_lone_level_is_never_slowed(nodes):
    """Only the node's own work can come between, which is short."""
    def times():
        return [figure(nodes[0], 'long_work_seconds_total', 'least'),
                figure(nodes[0], 'delay_seconds_total', 'least', ',cause="shares"')]

    before = times()
    with scanning(nodes[1], 'least', 4) as finished:
        eventually(lambda: len(finished) >= 20)
    worked, slowed = (now - then for now, then in zip(times(), before))
    assert slowed < worked


@pytest.mark.parametrize('through', [0, 1], ids=['replica', 'other'])
def test_the_least_share_is_slowed_but_does_not_time_out(nodes, through):
    """By their share alone, these scans would take as long as 16,000 others."""
    def scan(_):
        with RoleClient(nodes[through], 'least') as least:
            least.execute(SCAN + ' USING TIMEOUT 6s')

    with scanning(nodes[0], 'high', 4) as finished, ThreadPoolExecutor(SCANS) as pool:
        eventually(lambda: finished)
        list(pool.map(scan, range(SCANS)))


def test_a_request_does_not_inherit_the_level_of_the_last_one(nodes):
    node = nodes[0]
    with RoleClient(node, 'low') as low, RoleClient(node, *ROOT_LOGIN) as root:
        before = [figure(node, 'requests_total', level) for level in ('low', '')]
        for _ in range(5):
            for client in low, root:
                client.execute('SELECT * FROM ks.t WHERE k = 1 AND c = 1')
    assert [figure(node, 'requests_total', level) - 5 for level in ('low', '')] == before


def test_a_node_without_clients_forgets_a_dropped_level(nodes):
    with RoleClient(nodes[0], *ROOT_LOGIN) as root:
        root.execute('CREATE SERVICE LEVEL brief')
        eventually(lambda: 'service_level="brief"' in scrape(nodes[1]))
        root.execute('DROP SERVICE LEVEL brief')
        eventually(lambda: 'service_level="brief"' not in scrape(nodes[1]))


def test_the_metrics_and_the_dashboard_show_a_level_until_it_is_dropped(nodes, browser):
    node, label = nodes[0], MARKUP.replace('\\', '\\\\').replace('"', '\\"')
    with RoleClient(node, *ROOT_LOGIN) as root:
        name = create_level(root, 'shown', MARKUP, 123)
        with RoleClient(node, 'shown') as client:
            for _ in range(3):
                client.execute(SCAN)
        assert (figure(node, 'shares', label), figure(node, 'requests_total', label)) == (123, 3)
        assert figure(node, 'request_seconds_total', label) >= figure(node, 'long_work_seconds_total', label) > 0

        page = browser.open(node, 'queries')
        row = region(page, 'By service level').getByRole('row').filter(hasText=MARKUP)
        eventually(lambda: row.getByRole('cell').allInnerTexts()[:3] == [MARKUP, '123', '3'])
        assert page.locator('main img').count() == 0

        root.execute(f'DROP SERVICE LEVEL {name}')
        assert 'img' not in scrape(node)
        row.waitFor(state='detached')
