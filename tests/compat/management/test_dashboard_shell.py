"""The dashboard's login, polling and layout, and its own endpoints, on a single node."""
import re
import types

import pytest

from admin_client import PERMISSIONS, ROOT_LOGIN, ask
from browser import log_in
from callers import needs_root
from conftest import Node, require_program
from admin_roles import as_superuser, create_role
from waiting import eventually

pytest_plugins = ['browser']

MARKUP = '<img src=x onerror=alert(1)>'


@pytest.fixture(scope='module')
def locked():
    node = Node(require_program(), config=PERMISSIONS + 'admin_login: always\n')
    try:
        with as_superuser(node.start()) as session:
            create_role(session, 'app')
            session.execute(f"CREATE ROLE '{MARKUP}' WITH PASSWORD = 'pä:ß' AND LOGIN = true")
            session.execute(f"GRANT SELECT ON ALL MBEANS TO '{MARKUP}'")
            session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
            session.execute('CREATE TABLE ks.t (k int PRIMARY KEY, v blob, n int)')
            session.execute('CREATE INDEX by_n ON ks.t (n)')
            for k in range(50):
                session.execute('INSERT INTO ks.t (k, v) VALUES (%s, %s)', (k, bytes(1000000 if k == 7 else 5000)))
        yield node
    finally:
        node.remove()


def test_login(browser, locked):
    page = browser.open(locked, 'nodes/127.0.0.1')
    for role, password, message in ('app', 'b', 'incorrect'), ('app', 'a', 'no SELECT permission'), ('a:b', 'c', 'cannot log in'):
        log_in(page, role, password)
        page.getByRole('alert').getByText(message).waitFor()
    log_in(page, MARKUP, 'pä:ß')
    page.locator('header').getByText(MARKUP).waitFor()
    page.reload()
    page.getByRole('button', name='Stop').click()
    page.getByRole('dialog').getByText('no EXECUTE permission').waitFor()
    assert page.getByRole('dialog').getByRole('button').allInnerTexts() == ['Close']
    page.keyboard.press('Escape')

    page.getByRole('button', name='Log out').click()
    page.getByLabel('Password').waitFor()
    assert page.evaluate('sessionStorage.length') == 0
    log_in(page, *ROOT_LOGIN)
    page.getByRole('link', name='Needs attention').click()
    page.getByRole('heading', name='has the default password').waitFor()


def test_a_local_visitor_may_log_in(browser, make_node):
    page = browser.open(make_node(config=PERMISSIONS), 'nodes')
    page.getByRole('button', name='Log in').click()
    page.getByRole('button', name='Cancel').click()
    page.getByRole('link', name='Add node').waitFor()
    page.getByRole('button', name='Log in').click()
    log_in(page, *ROOT_LOGIN)
    page.getByRole('button', name='Log out').waitFor()


@needs_root
def test_a_visitor_who_may_only_look(browser):
    """In this user namespace, the node cannot tell its own user from the others."""
    node = Node(require_program())
    command = node.command()
    node.command = lambda: ['unshare', '--map-user=65534', *command]
    try:
        page = browser.open(node.start(), 'nodes/127.0.0.1')
        page.locator('header').getByText('View only').waitFor()
        page.getByRole('button', name='Stop').click()
        page.getByRole('dialog').getByText('admin_login: never').waitFor()
        page.keyboard.press('Escape')
        page.getByRole('link', name='Console').click()
        page.getByText('This node has no passwords').waitFor()
    finally:
        node.remove()


def test_an_answer_may_arrive_after_the_login_form_has_opened(browser, make_node):
    page = browser.open(make_node(config=PERMISSIONS), 'nodes')
    page.getByRole('link', name='Add node').waitFor()
    page.evaluate("""{
        const real = fetch, released = new Promise((resolve) => { window.release = resolve; });
        window.fetch = async (url, options) => {
            const response = await real(url, options), answer = await response.json();
            if (url.startsWith('/api/v1/events')) {
                window.isHeld = true;
                await released;
            }
            return { ok: response.ok, status: response.status, json: () => answer };
        };
    }""")
    page.getByRole('link', name='Overview').click()
    eventually(lambda: page.evaluate('window.isHeld'))
    page.getByRole('button', name='Log in').first().click()
    page.getByLabel('Password').waitFor()
    page.evaluate('window.release(), new Promise((resolve) => setTimeout(resolve))')
    browser.close_pages()  # fails if the page has thrown an exception


def test_another_site_can_link_but_not_act(browser, locked, make_node):
    """The page of one node stands for another site."""
    node = make_node()
    page = browser.open(types.SimpleNamespace(host='localhost', admin_port=locked.admin_port))
    page.evaluate(f"setTimeout(() => location.assign('http://{node.host}:{node.admin_port}/'), 0)")
    page.getByRole('heading', name='All is well').waitFor()
    headers = {'Origin': f'http://localhost:{locked.admin_port}', 'Content-Type': 'application/json'}
    assert ask(node, 'POST /api/v1/drain', None, headers, '{}').status == 403


def test_a_poll_has_one_run_at_a_time_and_none_while_hidden(browser, locked):
    runs = browser.open(locked).evaluate('''(async () => {
        const { poll } = await import('/web/api.js');
        const turns = async () => { for (let i = 0; i < 5; i++) await new Promise((resolve) => setTimeout(resolve)); };
        const hide = (value) => {
            Object.defineProperty(document, 'hidden', { value, configurable: true });
            document.dispatchEvent(new Event('visibilitychange'));
        };
        const life = new AbortController(), ends = [], seen = [];
        const again = poll(() => new Promise((resolve) => ends.push(resolve)), 0, life.signal);
        for (const step of [again, () => ends[0](), () => { hide(true); ends[1](); }, () => hide(false),
                            () => { life.abort(); ends[2](); }]) {
            step();
            await turns();
            seen.push(ends.length);
        }
        return seen;
    })()''')
    assert runs == [1, 2, 2, 3, 3]


def test_a_phone_needs_no_sideways_scrolling(browser, locked):
    page = browser.open(locked, viewport={'width': 360, 'height': 740}, colorScheme='dark')
    log_in(page, *ROOT_LOGIN)
    for path, text in (('overview', 'Nodes up'), ('nodes', '1 of 1 up'), ('nodes/127.0.0.1', 'Host ID'),
                       ('nodes/add?address=10.0.0.9', 'cluster_name'), ('keyspaces', 'factor 1'), ('investigate', 'Hint backlog'),
                       ('keyspaces/ks/t', 'by_n')):
        page.goto(re.sub('#.*', f'#/{path}', page.url()))
        page.getByText(text).waitFor()
        assert page.evaluate('document.documentElement.scrollWidth') == 360, path
    page.getByRole('button', name='Switch between light and dark').click()
    page.reload()
    page.getByText('by_n').waitFor()
    assert page.evaluate('getComputedStyle(document.body).colorScheme') == 'light'


def test_curl_gets_the_page(locked):
    assert '<title>Ilion dashboard' in ask(locked, 'GET /', None, {'Accept': '*/*'}).text
    assert ask(locked, 'GET /', None, {'Accept': 'application/json'}).status == 404


def test_a_partition_of_one_large_value_is_found(locked):
    request = 'GET /api/v1/largepartitions?keyspace=ks&table=t'
    assert ask(locked, 'POST /api/v1/flush?keyspace=ks', ROOT_LOGIN).status == 200
    [found] = ask(locked, request, ROOT_LOGIN).json['partitions']
    assert found['key'] == '7' and 800000 < found['bytes'] < 1300000


@pytest.mark.parametrize('call, status', [
    ('definition', 400), ('definition?keyspace=no', 404), ('definition?keyspace=ks&table=no', 404),
    ('definition?keyspace=system_views', 200), ('definition?keyspace=system_views&table=clients', 200),
    ('largepartitions?keyspace=ks', 400), ('largepartitions?keyspace=no&table=t', 404),
    ('largepartitions?keyspace=system_views&table=clients', 200)])
def test_parameters(locked, call, status):
    assert ask(locked, f'GET /api/v1/{call}', ROOT_LOGIN).status == status
