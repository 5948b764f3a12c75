"""The verdict on a cluster, and its history. The tests share a ring and run in order."""
import pathlib
import signal

import pytest

from admin_client import ask
from driver import connected, keyspace_of
from monitor_client import entry, get, reasons, relayed, repair
from rings import Ring
from waiting import eventually


def problems(node):
    """The machine's disk may really be full."""
    return set(reasons(node)) - {'disk_filling'}


def complete_history(node, query=''):
    return eventually(lambda: not (found := get(node, 'history?' + query))['missing'] and found)


def values(history, name):
    return [value for value in history['series'][name] if value is not None]


@pytest.fixture(scope='module')
def nodes():
    """The third is in a data center of its own."""
    ring = Ring(config='endpoint_snitch: GossipingPropertyFileSnitch\n')
    try:
        for node, dc in zip(ring.nodes, ('east', 'east', 'west')):
            pathlib.Path(node.dir, 'conf/cassandra-rackdc.properties').write_text(f'dc={dc}\nrack=r1\n')
        ring.start()
        yield ring.nodes
    finally:
        ring.remove()


@pytest.fixture(scope='module')
def session(nodes):
    with connected(nodes[0], max_schema_agreement_wait=2) as s:
        for name, factors in ('both', "'east': 2, 'west': 1"), ('west', "'west': 1"), ('east', "'east': 2"):
            s.execute(f"CREATE KEYSPACE {name} WITH replication = {{'class': 'NetworkTopologyStrategy', {factors}}}")
        s.execute('CREATE TABLE east.t (k int PRIMARY KEY)')
        for k in range(60):
            s.execute(f'INSERT INTO east.t (k) VALUES ({k})')
        yield s


def test_a_single_node(make_node):
    node = make_node()
    with connected(node) as session:
        keyspace_of(session, 'ks')
        eventually(lambda: entry(node, node)['contact'] == 'ok')
        assert problems(node) == set()
        session.execute("ALTER KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
    verdict = get(node, 'overview')['verdict']
    assert verdict['level'] == 'critical' and verdict['summary'].startswith('Keyspace ks has no quorum for 100 %')
    assert 'replication factor' in verdict['reasons'][0]['advice']


def test_a_healthy_ring(nodes, session):
    eventually(lambda: all(entry(nodes[0], node)['contact'] == 'ok' for node in nodes) and not problems(nodes[0]))
    third = entry(nodes[0], nodes[2])
    assert (third['datacenter'], third['state'], third['report']['mode']) == ('west', 'Normal', 'NORMAL')
    assert third['report']['ilion_version'] == get(nodes[2], 'version')['ilion_version']
    assert third['report']['figures']['disk_total_bytes'] > 0


def test_an_overdue_repair(nodes, session):
    for keyspace in 'west', 'east':  # the first has one replica, and so needs no repair
        session.execute(f'CREATE TABLE {keyspace}.old (k int PRIMARY KEY) WITH gc_grace_seconds = 1')
    eventually(lambda: sorted(reasons(nodes[2]).get('repair_overdue', {}).get('nodes', [])) == [n.host for n in nodes[:2]])
    assert entry(nodes[2], nodes[0])['report']['repair'] == {'overdue_tables': 1, 'keyspace': 'east', 'table': 'old'}
    session.execute('DROP TABLE east.old')
    assert repair(nodes[2], nodes[0], 'east') == 'completed'


def test_histories_are_merged(nodes, session):
    first, _, third = nodes
    eventually(lambda: values(complete_history(third), 'write_p99_us'))
    eventually(lambda: any(values(complete_history(third, 'datacenter=east'), 'writes_per_s')))
    one = complete_history(first, f'address={third.host}&seconds=604800&points=100')
    assert one['nodes'] == [third.host] and one['points'] <= 100 and one['points'] * one['step_s'] >= 604800
    assert {len(series) for series in one['series'].values()} == {one['points']}
    eventually(lambda: 2.5 < max(values(complete_history(first), 'disk_total_bytes'))
               / entry(first, first)['report']['figures']['disk_total_bytes'] < 3.5)


@pytest.mark.parametrize('query, status', [
    ('seconds=59', 400), ('seconds=604801', 400), ('points=1001', 400), ('points=x', 400), ('datacenter=north', 404),
    ('address=127.0.0.9', 404), ('address=127.0.0.1&datacenter=east', 400)])
def test_wrong_questions(nodes, query, status):
    assert ask(nodes[0], 'GET /api/v1/history?' + query).status == status


def test_a_node_falls_silent_and_returns(nodes, session):
    first, _, third = nodes
    before = eventually(lambda: (h := complete_history(first, f'address={third.host}')) and values(h, 'nodes_up') and h)
    third.signal(signal.SIGSTOP)
    silent = eventually(lambda: (e := entry(first, third))['contact'] in ('silent', 'down') and e)
    assert silent['report']['mode'] == 'NORMAL' and silent['age_ms'] > 0
    assert problems(first) & {'nodes_silent', 'nodes_down'}
    assert third.host in [m['address'] for m in get(first, 'history')['missing']]
    third.signal(signal.SIGCONT)
    assert third.stop() == 0
    eventually(lambda: reasons(first).get('nodes_down', {}).get('nodes') == [third.host])
    quorums = [(r['level'], r['text']) for r in get(first, 'overview')['verdict']['reasons'] if r['kind'] == 'no_quorum']
    assert quorums == [('critical', 'Keyspace west has no quorum for 100 % of the token ring.'),
                       ('warning', 'Keyspace both has no local quorum in data center west for 100 % of the token ring.')]
    third.start()
    eventually(lambda: not problems(first))
    after = complete_history(first, f'address={third.host}')
    shift = (after['start_ms'] - before['start_ms']) // 5000
    assert all(now is not None for then, now in zip(before['series']['nodes_up'][shift:], after['series']['nodes_up'])
               if then is not None)


def test_decommission_through_another_node(nodes, session):
    first, second, _ = nodes
    answer = relayed(first, second, 'POST decommission?force=true')
    assert answer.status == 200, answer.text
    assert get(second, 'netstats')['mode'] == 'DECOMMISSIONED'
    assert 'has left the ring; stop it' in ask(second, 'POST /api/v1/binary/enable').text  # it would refuse a restart
    eventually(lambda: len(get(first, 'overview')['nodes']) == 2)
    assert first.stop() == second.stop() == 0
