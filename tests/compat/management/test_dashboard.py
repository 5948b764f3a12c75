"""The dashboard in Chromium, on a ring of three under load. The tests run in order and end with a smaller ring."""
import re
import signal

import pytest

from admin_client import ask
from browser import act, loaded_ring, region
from monitor_client import get
from waiting import eventually

pytest_plugins = ['browser']

MARKUP = '<img src=x onerror=alert(1)>'


@pytest.fixture(scope='module')
def ring():
    with loaded_ring() as r:
        yield r


def row(page, text):
    return page.getByRole('row').filter(hasText=text)


def table_figures(node, table='orders'):
    return get(node, f'tables?keyspace=shop&table={table}')['keyspaces'][0]['tables'][0]


def drawn_lines(page, title):
    return page.evaluate(f"""[...document.querySelectorAll('[aria-label="{title}"] path.line:not(.dots)')]
        .map((path) => path.getAttribute('d'))""")


def events_at(page, title, tone):
    """The text that a graph shows at a marker of this tone."""
    chart = region(page, title)
    chart.locator(f'.markers .{tone}').first().waitFor(state='attached')
    chart.scrollIntoViewIfNeeded()
    box = chart.locator(f'.markers .{tone}').first().boundingBox()
    page.mouse.move(box['x'] - 1, box['y'] + 20)
    return chart.locator('.nearby').textContent()


def test_overview(browser, ring):
    page = browser.open(ring.nodes[0])
    page.getByRole('heading', name='All is well: all 3 nodes are up').waitFor()
    region(page, 'Requests').getByText(re.compile(r'^Writes [1-9][\d.]*/s$')).waitFor()
    region(page, 'Read latency').getByText(re.compile(r'^p99 [\d.]+ (µs|ms|s)$')).waitFor()
    region(page, 'Storage capacity').getByText(re.compile(r'^Total [\d.]+ [GT]iB$')).waitFor()
    assert re.fullmatch(r'(M[\d., ]+)+', region(page, 'Requests').locator('path.line').first().getAttribute('d'))

    # Before the nodes started there is a gap, which the keyboard reaches too.
    plot = region(page, 'Cluster health').getByRole('img')
    plot.hover(position={'x': 2, 'y': 20})
    region(page, 'Requests').getByText('Writes –').waitFor()
    before = region(page, 'Requests').locator('small').innerText()
    plot.press('ArrowRight')
    assert region(page, 'Requests').locator('small').innerText() not in ('', before)

    page.getByLabel('Scope').selectOption('address=127.0.0.2')
    page.getByRole('button', name='1w').click()
    assert page.url().endswith('#/overview?address=127.0.0.2&range=1w')
    page.reload()
    region(page, 'Requests').locator('.times').getByText(re.compile(r'^[A-Z][a-z]{2} \d+$')).first().waitFor()
    requested = "performance.getEntriesByType('resource').map((entry) => entry.name).join()"
    eventually(lambda: 'history?seconds=604800&address=127.0.0.2' in page.evaluate(requested))


def test_investigate(browser, ring):
    page = browser.open(ring.nodes[0], 'investigate?range=5m')
    for node in ring.nodes:
        region(page, 'Resident memory').getByText(re.compile(rf'^{node.host} [\d.]+ [MG]iB$')).waitFor()
        region(page, 'Received').getByText(re.compile(rf'^{node.host} [\d.]+ [KMG]iB/s$')).waitFor()
    region(page, 'Writes').getByText(re.compile(r'^127.0.0.1 [1-9][\d.]*/s$')).waitFor()  # the only coordinator
    region(page, 'Writes').getByText('127.0.0.3 0/s').waitFor()
    region(page, 'Process CPU time').getByText(re.compile(r'^127.0.0.1 (?!0%)[\d.]+%$')).waitFor()
    region(page, 'Row cache hit rate').getByText('No lookups').waitFor()
    region(page, 'Size of all caches').getByText(re.compile(r'^127.0.0.1 [1-9][\d.]* [KM]?i?B$')).waitFor()

    page.getByLabel('Node', exact=True).selectOption('127.0.0.2')
    page.getByLabel('Topic').selectOption('Hints')
    page.reload()
    region(page, 'Hint backlog').locator('.legend > :not(.faint)').getByText('0 B').waitFor()
    assert region(page, 'Hint backlog').locator('g.faint').count() == 2
    assert page.getByRole('region').count() == 3


def test_the_graph_of_a_large_cluster(browser, ring):
    legend, markers, events, images = browser.open(ring.nodes[0], 'nodes').evaluate('''(async () => {
        const [{ chart }, { groupEvents }] = await Promise.all([import('/web/chart.js'), import('/web/chart-events.js')]);
        const lines = Array.from({ length: 50 }, (_, i) => ({ series: i, label: `n${i}`, color: 'ok', faint: i !== 3 }));
        const c = chart({ title: 'T', lines, show: String, least: 1 }, (point) => c.setPoint(point));
        const history = { start_ms: 5000, step_s: 5, points: 3, series: lines.map((_, i) => [i, null, i]) };
        c.setHistory(history);
        const events = [0, 15000, 16000, 20000].map((ms) => ({ kind: 'request', text: `%s`, begin_ms: ms, count: 1 }));
        c.annotate(groupEvents(events, history));
        c.querySelector('.plot').dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowLeft' }));
        const texts = (selector) => [...c.querySelectorAll(selector)].map((element) => element.textContent);
        return ['.legend > span', '.markers i', 'li', 'img'].map(texts);
    })()''' % MARKUP)
    assert legend == ['n3 3', 'n49 49', 'n48 48', 'n47 47', 'n46 46', 'n45 45']
    assert len(markers) == 1 and [text.split(' ', 1)[1] for text in events] == [MARKUP, MARKUP] and not images


def test_nodes(browser, ring):
    page = browser.open(ring.nodes[0], 'nodes')
    for node in ring.nodes:
        row(page, node.host).getByText('Up', exact=True).waitFor()
    assert '100%' in row(page, '127.0.0.2').innerText()
    page.getByRole('group', name='Ring').getByText('.2', exact=True).click()
    region(page, 'Details').getByText(get(ring.nodes[1], 'info')['host_id']).waitFor()
    page.goBack()
    page.getByRole('link', name='Add node').waitFor()


def test_tables_with_markup(browser, ring):
    ring.session.execute(f'CREATE TABLE shop."Odd" (k text, c int, "{MARKUP}" text, PRIMARY KEY (k, c)) WITH comment = %s',
                         [f'</pre>{MARKUP}'])
    insert = ring.session.prepare(f'INSERT INTO shop."Odd" (k, c, "{MARKUP}") VALUES (?, ?, ?)')
    for key, rows in (MARKUP, 40), ('half', 20), *((f'small{i}', 1) for i in range(20)):
        for c in range(rows):
            ring.session.execute(insert, (key, c, 'v' * 30000))
    for node in ring.nodes:
        eventually(lambda: ask(node, 'POST /api/v1/flush?table=shop.Odd').status == 200)

    page = browser.open(ring.nodes[0], 'keyspaces')
    region(page, 'Replication').getByText('factor 3').waitFor()
    row(page, 'orders').getByText(re.compile(r'^[1-9][\d.]*/s$')).first().waitFor()
    page.getByLabel('Search tables').fill('ODD')
    assert region(page, 'Tables').getByRole('link').allInnerTexts() == ['Odd']
    page.getByRole('link', name='Odd').click()
    region(page, 'Definition').getByText(f"comment = '</pre>{MARKUP}'").waitFor()
    large = region(page, 'Large partitions').locator('code')
    large.first().waitFor()
    assert large.allInnerTexts()[:2] == [MARKUP, 'half']
    assert page.locator('main img').count() == 0

    page.goto(page.url().replace('Odd', 'orders'))
    region(page, 'Definition').getByText('CREATE TABLE shop.orders').waitFor()
    region(page, 'Local requests').getByText(re.compile(r'^[1-9][\d.]*k?/s$')).first().waitFor()
    region(page, 'Tombstones per read').getByText('Highest').waitFor()
    eventually(lambda: region(page, 'Hot partitions').locator('code').allInnerTexts()[:1] == ['busy'])

    page.goto(page.url().replace('orders', MARKUP))
    page.getByRole('alert').getByText(MARKUP).waitFor()


def test_maintenance(browser, ring):
    second = ring.nodes[1]
    page = browser.open(ring.nodes[0], 'nodes/127.0.0.2')
    for sstables in 1, 2:
        eventually(lambda: table_figures(second)['memtable_rows'])
        act(page, 'Flush', {'Keyspace': 'shop'})
        assert table_figures(second)['sstables'] >= sstables
    act(page, 'Compact', {'Keyspace': 'shop'})
    assert table_figures(second)['sstables'] == 1
    assert table_figures(ring.nodes[0])['sstables'] == 0
    act(page, 'Snapshot', {'Keyspace': 'shop', 'Snapshot name': 'monday'})
    assert {s['tag'] for s in get(second, 'snapshots')['snapshots']} == {'monday'}
    act(page, 'Snapshot', {'Keyspace': 'shop', 'Snapshot name': 'monday'}, expected=r'(?s)failed on 127.0.0.2.*monday')

    page = browser.open(ring.nodes[0], 'keyspaces/shop/orders')
    region(page, 'Summary').getByText('never').waitFor()
    act(page, 'Repair', expected='Repair shop.orders completed on 3 nodes')
    region(page, 'Summary').getByText(re.compile(r'\d+ (s|min) ago')).waitFor()


def test_a_node_hangs_dies_and_returns(browser, ring):
    third = ring.nodes[2]
    page, own = browser.open(ring.nodes[0], 'nodes'), browser.open(third)
    own.getByRole('heading', name='All is well').waitFor()
    row(page, third.host).getByText(re.compile(r'/s$')).first().waitFor()
    graphs = browser.open(ring.nodes[0], 'investigate?range=5m')
    eventually(lambda: sum(map(bool, drawn_lines(graphs, 'Resident memory'))) == 3)
    third.signal(signal.SIGSTOP)
    row(page, third.host).getByText(re.compile(r'figures from \d+ (s|min) ago')).waitFor()
    third.kill()
    own.getByRole('alert').getByText('does not answer').waitFor()
    page.getByRole('link', name=third.host, exact=True).click()
    page.getByText('sudo systemctl start ilion').waitFor()
    page.getByRole('link', name='Overview').click()
    region(page, 'Diagnosis').getByText('Node 127.0.0.3 is down').first().waitFor()
    region(page, 'Diagnosis').locator('a[href="/runbooks/node-down.md"]').getByText('Runbook').first().waitFor()
    page.getByText('Without the figures of 127.0.0.3').waitFor()
    region(graphs, 'Hint backlog').getByText(re.compile(r'^127.0.0.1 [1-9][\d.]* (Ki)?B$')).waitFor()
    region(graphs, 'Resident memory').getByText(f'{third.host} –').waitFor()
    assert all(drawn_lines(graphs, 'Resident memory'))  # the line of the node stays
    eventually(lambda: f'Node {third.host} is down.' in events_at(graphs, 'Hints stored', 'critical'))
    page.getByRole('link', name='Keyspaces').click()
    page.getByRole('link', name='orders').click()
    act(page, 'Repair', expected=r'(?s)failed on 2 of 2 nodes.*127.0.0.3')
    page.getByRole('link', name='Overview').click()
    third.start()
    page.getByRole('heading', name='All is well').waitFor()
    own.getByText('does not answer').waitFor(state='hidden')


def test_drain_stop_and_remove(browser, ring):
    third = ring.nodes[2]
    page = browser.open(ring.nodes[0], f'nodes/{third.host}')
    act(page, 'Drain', {'to confirm': third.host})
    page.getByText('sudo systemctl restart ilion').waitFor()
    act(page, 'Stop', {'to confirm': third.host})
    assert third.process.wait(60) == 0
    act(page, 'Remove', {'to confirm': third.host})
    assert [node['address'] for node in get(ring.nodes[0], 'status')['nodes']].count(third.host) == 0
