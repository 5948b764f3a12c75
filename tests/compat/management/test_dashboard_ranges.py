"""Past time ranges in GET history and in the dashboard, on a node that had an incident last night."""
import datetime
import re
import time
import urllib.parse

import pytest

from admin_client import ask
from browser import region
from conftest import Node, require_program
from monitor_client import get
from stored_history import write_history
from waiting import eventually

pytest_plugins = ['browser']

MARKUP = '<img src=x onerror=alert(1)>'
HOUR = 3600
NOW = int(time.time()) // HOUR * HOUR
INCIDENT = NOW - 9 * HOUR  # it lasts for ten minutes
UPGRADE = NOW - 12 * HOUR  # from release 0.7.0
EVENTS = [(INCIDENT, 'setting_change', f'Setting {MARKUP} changed.'), (INCIDENT + 60, 'node_down', 'Node 10.0.0.2 is down.'),
          (INCIDENT + 600, 'node_up', 'Node 10.0.0.2 is up.'), (INCIDENT + HOUR, 'truncate', 'Table a.b was truncated.')]


def reading_at(time_s):
    newer = {'process_ms': 5000, 'process_cpu_us': 7500000, 'block_cache_requests': 8, 'block_cache_hits': 6}
    return {'reads': 4500 if INCIDENT <= time_s < INCIDENT + 600 else 50, **(newer if time_s >= UPGRADE else {})}


@pytest.fixture(scope='module')
def veteran():
    node = Node(require_program())
    try:
        write_history(node, NOW - 72 * HOUR, reading_at, EVENTS)
        yield node.start()
    finally:
        node.remove()


def iso(time_s):
    return datetime.datetime.fromtimestamp(time_s, datetime.timezone.utc).strftime('%Y-%m-%dT%H:%M:%SZ')


def between(from_s, to_s):
    return f'from={iso(from_s)}&to={iso(to_s)}'


def range_of(page):
    query = urllib.parse.parse_qs(page.url().partition('?')[2])
    return tuple(datetime.datetime.fromisoformat(query[name][0]).timestamp() for name in ('from', 'to'))


def await_graphs(page):
    page.locator('[data-graphs=shown]').waitFor()


def requests(page, path):
    return page.evaluate(f"performance.getEntriesByType('resource').filter(({{ name }}) => name.includes('/api/v1/{path}')).length")


def reloads_graphs(page):
    """Watches for longer than lies between two polls of the graphs, on a clock that makes every pause seem over."""
    page.evaluate('{ let ms = performance.now(); performance.now = () => (ms += 1e6); 0 }')
    page.evaluate('performance.clearResourceTimings()')
    eventually(lambda: requests(page, 'overview') >= 4)
    return requests(page, 'history') + requests(page, 'events') > 0


@pytest.mark.parametrize('age_s, span_s, step_s', [(600, 600, 5), (5 * HOUR, 600, 60), (30 * HOUR, 12 * HOUR, 60),
                                                   (60 * HOUR, HOUR, 600)])
def test_a_past_range_has_the_finest_step(veteran, age_s, span_s, step_s):
    from_ms = 1000 * (NOW - age_s)
    history = get(veteran, f'history?from_ms={from_ms}&to_ms={from_ms + 1000 * span_s}&points=1000')
    assert (history['start_ms'], history['step_s']) == (from_ms, step_s)
    assert history['series']['reads_per_s'] == [10] * (span_s // step_s)


def test_samples_of_an_earlier_release_are_gaps_in_the_new_series(veteran):
    series = get(veteran, f'history?from_ms={1000 * (UPGRADE - 60)}&to_ms={1000 * (UPGRADE + 60)}')['series']
    assert [series[name] for name in ('reads_per_s', 'process_cpu_cores', 'block_cache_hit_rate')] == [
        [10, 10], [None, 1.5], [None, 0.75]]


def test_extreme_ranges(veteran):
    for query in ('from_ms=1', 'to_ms=1', 'from_ms=2&to_ms=2', 'from_ms=0&to_ms=604800001', 'from_ms=0&to_ms=1&seconds=60',
                  'from_ms=-1&to_ms=1', f'from_ms=0&to_ms={10**30}', 'from_ms=x&to_ms=1'):
        answer = ask(veteran, f'GET /api/v1/history?{query}')
        assert answer.status == 400 and '_ms' in answer.json['error'], query
    for from_ms, to_ms in (0, 1), (0, 604800000), (2**62 - 604800000, 2**62 - 1):
        history = get(veteran, f'history?from_ms={from_ms}&to_ms={to_ms}&points=10')
        assert not history['missing'] and history['points'] <= 10 and not any(history['series']['nodes_up'])


def test_zoom_share_and_go_back(browser, veteran):
    night = INCIDENT - 4 * HOUR, INCIDENT + 4 * HOUR
    page = browser.open(veteran, f'overview?{between(*night)}', timezoneId='Asia/Kolkata')
    page.getByText('a point for every 1 min').waitFor()
    page.getByText('An earlier release did not record the process CPU time').waitFor()
    chart = region(page, 'Process CPU time')
    chart.getByText('Of one core 150%').waitFor()
    chart.locator('.zone').getByText('UTC+5:30').waitFor()
    region(page, 'Block cache hit rate').getByText('Hits 75%').waitFor()

    # Close events share a flag, and the list has each of them.
    chart.locator('.flag').first().waitFor()
    assert chart.locator('.flag').allTextContents() == ['1Node down +2', '2Truncate']
    listed = page.getByRole('list', name='Events in this time range').locator('ul li').allInnerTexts()
    assert [text.split(':30:00 ')[-1] for text in listed[::3]] == [EVENTS[0][2], EVENTS[3][2]] and len(listed) == 4

    chart.scrollIntoViewIfNeeded()
    box, scrolled = chart.getByRole('img').boundingBox(), page.evaluate('scrollY')
    page.mouse.move(box['x'] + box['width'] * 9 / 16, box['y'] + 30)
    page.mouse.down()
    page.mouse.move(box['x'] + box['width'] * 7 / 16, box['y'] - 100, steps=2)  # backward, and out of the graph
    page.mouse.up()
    assert range_of(page) == pytest.approx((INCIDENT - HOUR / 2, INCIDENT + HOUR / 2), abs=180)
    await_graphs(page)
    assert scrolled and page.evaluate('scrollY')
    line = region(page, 'Requests').locator('path.line:not(.dots)').last().getAttribute('d')

    other = browser.open(veteran, page.url().partition('#/')[2], timezoneId='America/Phoenix')
    region(other, 'Requests').locator('.zone').getByText('UTC-7').waitFor()
    assert line and region(other, 'Requests').locator('path.line:not(.dots)').last().getAttribute('d') == line
    assert other.getByRole('button', name='Back', exact=True).count() == 0
    eventually(lambda: not reloads_graphs(other))

    page.goBack()
    chart.locator('.flag').getByText('Truncate').waitFor(state='attached')
    assert range_of(page) == night
    page.getByRole('button', name='Zoom to the events of flag 2').click()
    assert range_of(page) == (INCIDENT + HOUR - 120, INCIDENT + HOUR + 120)
    page.getByRole('button', name='Back', exact=True).click()
    eventually(lambda: range_of(page) == night)
    page.getByRole('button', name='5m', exact=True).click()
    assert page.url().endswith('#/overview?range=5m')
    await_graphs(page)
    eventually(lambda: reloads_graphs(page))


def test_the_keyboard_chooses_a_range(browser, veteran):
    page = browser.open(veteran, f'nodes/127.0.0.1?{between(INCIDENT, INCIDENT + HOUR)}', timezoneId='UTC')
    await_graphs(page)
    plot = region(page, 'Requests').getByRole('img')
    plot.press('Home')
    region(page, 'Requests').getByText('Reads 900/s').waitFor()
    for key in 'Shift+End', 'Escape', 'Enter', 'Home', 'ArrowRight', 'Shift+PageDown', 'Shift+ArrowRight', 'Enter':
        page.keyboard.press(key)
    assert range_of(page) == (INCIDENT + 60, INCIDENT + 540)
    for name, expected in ('Zoom out', (-180, 780)), ('Earlier', (-660, 300)), ('Later', (-180, 780)):
        page.getByRole('button', name=name).press('Enter')
        assert range_of(page) == tuple(INCIDENT + seconds for seconds in expected)

    page.getByTitle('Choose the beginning and the end').press('Enter')
    dialog = page.getByRole('dialog')
    dialog.getByLabel('From').fill(iso(UPGRADE - HOUR)[:16])
    dialog.getByLabel('To').fill(iso(UPGRADE - 2 * HOUR)[:16])
    page.keyboard.press('Enter')
    dialog.getByText('must end after it begins').waitFor()
    dialog.getByLabel('To').fill(iso(UPGRADE + HOUR)[:16])
    page.keyboard.press('Enter')
    page.getByRole('link', name='Compare with other nodes').press('Enter')
    page.getByText('the block cache hit rate have a gap for 127.0.0.1').waitFor()
    assert range_of(page) == (UPGRADE - HOUR, UPGRADE + HOUR)
    region(page, 'Process CPU time').getByText('127.0.0.1 150%').waitFor()


def test_a_bad_address_gets_a_message_and_asks_for_nothing(browser, veteran):
    page = browser.open(veteran, 'overview?range=2y')
    for query, message in (('range=2y', 'must be one of 5m, 15m'), (f'from={iso(NOW)}', 'has no "to"'),
                           (f'from={MARKUP}&to=1', MARKUP), (f'from={iso(NOW)[:-1]}&to={iso(NOW)}', 'a time with its zone'),
                           ('from=2026-02-30T00:00Z&to=2026-03-03T00:00Z', 'not "2026-02-30'),
                           (between(NOW, NOW - HOUR), 'must end after'), (between(NOW - 1, NOW), 'at least a minute'),
                           (between(NOW + 9 * HOUR, NOW + 10 * HOUR), 'in the future'), (between(0, HOUR), 'for 14 days'),
                           ('from=0001-01-01T00:00+01:00&to=9999-12-31T00:00Z', 'at most 7 d')):
        page.goto(re.sub('#.*', f'#/overview?{query}', page.url()))
        page.getByRole('alert').getByText(message).waitFor()
    assert requests(page, 'history') == requests(page, 'events') == page.getByRole('img', name='over time').count() == 0
    page.getByRole('button', name='1h').click()
    region(page, 'Requests').locator('.zone').waitFor()
    assert page.locator('main').getByRole('alert').count() == 0


def test_the_graphs_of_a_table(browser, veteran):
    page = browser.open(veteran, f'keyspaces/system/local?{between(INCIDENT, INCIDENT + HOUR)}')
    page.getByRole('alert').getByText("keep a table's figures for one hour").waitFor()
    page.getByRole('button', name='5m', exact=True).click()
    await_graphs(page)
    for key in 'Home', 'Shift+PageDown', 'Enter':
        region(page, 'Local requests').getByRole('img').press(key)
    page.getByText('a point for every 15 s').waitFor()
    from_s, to_s = range_of(page)
    assert to_s - from_s == 60


def test_the_axis_across_a_change_of_the_clocks(browser, veteran):
    labels, zone = browser.open(veteran, 'nodes', timezoneId='Europe/Berlin').evaluate('''(async () => {
        const { chart } = await import('/web/chart.js');
        const c = chart({ title: 'T', lines: [], show: String, least: 1 });
        c.setHistory({ start_ms: Date.parse('2026-10-24T10:00Z'), step_s: 3600, points: 29, series: {} });
        return ['.times span', '.zone'].map((selector) => [...c.querySelectorAll(selector)].map((e) => e.textContent));
    })()''')
    assert labels == ['12:00', '18:00', '00:00', '06:00', '12:00']
    assert zone == ['Oct 24 – Oct 25, UTC+2 – UTC+1']
