"""The recording rules that derive the names of Cassandra's JMX exporter, and the metrics that exist for them."""
import json
import re
import signal

import pytest
import yaml

import wire
from admin_client import ask
from monitor_client import get, metrics
from real_prometheus import MONITORING, promtool, scraping
from rings import SOON_SURE, a_ring, nodetool
from waiting import eventually

RULES_FILE = MONITORING / 'prometheus-jmx-names.yml'
RULES = yaml.safe_load(RULES_FILE.read_text())['groups'][0]['rules']
TARGET = 'job="ilion",instance="db1"'
NODE = TARGET + ',cassandra_cluster="Shop",datacenter="east",rack="r1"'
NODE_INFO = 'ilion_node_info{cluster_name="Shop",datacenter="east",rack="r1",address="10.0.0.1",host_id="7"}'
ALL = 5  # the consistency level
UNAVAILABLE, WRITE_TIMEOUT, READ_TIMEOUT, READ_FAILURE = 0x1000, 0x1100, 0x1200, 0x1300
READ, RANGE, WRITE = 'SELECT * FROM shop.t WHERE k = 1', 'SELECT * FROM shop.t', 'UPDATE shop.t SET v = 1 WHERE k = 1'


def run(node, *statements):
    with wire.Connection(node) as c:
        for statement in statements:
            c.ask(statement)


def make_table(node, replicas):
    run(node, f"CREATE KEYSPACE shop WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {replicas}}}",
        'CREATE TABLE shop.t (k int PRIMARY KEY, v int)')


def error_at_all(node, statement):
    """The code of the error that a statement gets at the consistency level ALL."""
    with wire.Connection(node) as c:
        c.send(wire.query(statement, consistency=ALL))
        return c.error()[0]


# ---- the rules in promtool ----

def with_labels(series, labels):
    return f'{series[:-1]},{labels}}}' if '{' in series else f'{series}{{{labels}}}'


def check(tmp_path, series, expected):
    """series: the values of each minute, in promtool's notation. expected: for each query, its result after 5 minutes."""
    inputs = [{'series': name if 'job=' in name else with_labels(name, TARGET), 'values': values}
              for name, values in series.items()]
    queries = [{'expr': query, 'eval_time': '5m', 'exp_samples': [{'labels': k, 'value': v} for k, v in samples.items()]}
               for query, samples in expected.items()]
    (tmp_path / 'case.yml').write_text(json.dumps({'rule_files': [str(RULES_FILE)], 'tests': [
        {'interval': '1m', 'input_series': inputs, 'promql_expr_test': queries}]}))
    done = promtool('test', 'rules', tmp_path / 'case.yml')
    assert done.returncode == 0, done.stdout


def exactly(values):
    """The expectation that each selector finds one series, with only its own labels and those of the node."""
    return {selector: {with_labels(selector, NODE): value} for selector, value in values.items()}


def test_names_labels_and_values(tmp_path):
    check(tmp_path, {
        NODE_INFO: '1x5',
        'ilion_nodes_down': '2x5',
        'ilion_request_latency_seconds_count{operation="range"}': '0+10x5',
        'ilion_request_latency_seconds_count{operation="transaction"}': '0+1x5',
        'ilion_request_failures_total{operation="write",cause="timeout"}': '3x5',
        'ilion_request_failures_total{operation="write",cause="unavailable"}': '4x5',
        'ilion_request_failures_total{operation="cas_write",cause="replica_failure"}': '5x5',
        'ilion_internode_dropped_by_class_total{class="large"}': '6x5',
        'ilion_internode_dropped_by_class_total{class="small"}': '7x5',
        'ilion_key_cache_hits_total': '30x5',
        'ilion_key_cache_requests_total': '40x5',
        'ilion_table_live_bytes{keyspace="shop",table="a"}': '100x5',
        'ilion_table_live_bytes{keyspace="shop",table="b"}': '20x5',
        'process_cpu_seconds_total': '0+120x5',
        'ilion_machine_cpus': '8x5',
    }, exactly({
        'cassandra_down_endpoint_count': 2,
        'cassandra_clientrequest_latency_seconds_count{clientrequest="RangeSlice"}': 50,
        'cassandra_clientrequest_timeouts_count{clientrequest="Write"}': 3,
        'cassandra_clientrequest_unavailables_count{clientrequest="Write"}': 4,
        'cassandra_clientrequest_failures_count{clientrequest="CASWrite"}': 5,
        'cassandra_connection_largemessagedroppedtasks': 6,
        'cassandra_connection_smallmessagedroppedtasks': 7,
        'cassandra_cache_hitrate{cache="KeyCache"}': 0.75,
        'cassandra_keyspace_totaldiskspaceused{keyspace="shop"}': 120,
        'cassandra_table_livediskspaceused_count{keyspace="shop",table="b"}': 20,
        'jvm_process_cpu_load': 0.25,
    }) | {'sum(cassandra_clientrequest_latency_seconds_count)': {'{}': 50}})


def test_latencies_are_recent_and_of_all_tables(tmp_path):
    """Each minute, table a has 75 reads within 1 s, and b has 25 between 1 and 2 s. Long ago, a had very slow ones."""
    series = {NODE_INFO: '1x5'}
    for table, old, within_1, reads, seconds in ('a', 1000, 75, 75, 15), ('b', 0, 0, 25, 35):
        name = f'ilion_table_%s{{keyspace="shop",table="{table}"%s}}'
        series |= {name % ('reads_total', ''): f'{old}+{reads}x5',
                   name % ('latency_seconds_count', ',operation="read"'): f'{old}+{reads}x5',
                   name % ('latency_seconds_sum', ',operation="read"'): f'{old * 10}+{seconds}x5',
                   name % ('latency_seconds_bucket', ',operation="read",le="1"'): f'0+{within_1}x5',
                   name % ('latency_seconds_bucket', ',operation="read",le="2"'): f'0+{reads}x5',
                   name % ('latency_seconds_bucket', ',operation="read",le="+Inf"'): f'{old}+{reads}x5'}
    series['ilion_table_reads_total{keyspace="unused",table="t"}'] = '0x5'
    name = 'cassandra_keyspace_readlatency_seconds'
    milliseconds = {'0.50': 667, '0.75': 1000, '0.95': 1800, '0.98': 1920, '0.99': 1960, '0.999': 1996}
    check(tmp_path, series, exactly({
        name + '_count{keyspace="shop"}': 1500, name + '_sum{keyspace="shop"}': 10250,
        name + '_count{keyspace="unused"}': 0, name + '_sum{keyspace="unused"}': 0,
    }) | {
        f'round(1000 * {name}_average)': {f'{{{NODE},keyspace="shop"}}': 500},
        f'round(1000 * {name} >= 0)': {f'{{{NODE},keyspace="shop",quantile="{q}"}}': ms for q, ms in milliseconds.items()},
        f'count({name}{{keyspace="unused"}})': {'{}': len(milliseconds)},
        'cassandra_clientrequest_latency_seconds': {},
    })


@pytest.mark.parametrize('operation', ['read', 'write'])
def test_a_restart_gives_no_infinite_average(tmp_path, operation):
    name = f'ilion_table_latency_seconds_%s{{keyspace="shop",table="a",operation="{operation}"}}'
    check(tmp_path, {NODE_INFO: '1x5', name % 'count': '2x5', name % 'sum': '4 4 4 1 1 1'},
          {f'cassandra_keyspace_{operation}latency_seconds_average >= 0': {}})


def test_labels_of_the_scrape_configuration_stay(tmp_path):
    own = 'cassandra_cluster="mine",env="test"'
    check(tmp_path, {with_labels(NODE_INFO, own): '1x5', with_labels('ilion_nodes_up', own): '3x5'},
          {'cassandra_up_endpoint_count': {f'cassandra_up_endpoint_count{{{TARGET},{own},datacenter="east",rack="r1"}}': 3}})


def test_nothing_is_recorded_for_cassandra_or_for_a_node_that_is_gone(tmp_path):
    theirs = 'cassandra_table_readlatency_seconds_count{job="old",instance="db1",keyspace="shop",table="t"}'
    check(tmp_path, {NODE_INFO: '1 1 1 1 stale', 'process_cpu_seconds_total': '1 2 3 4 stale',
                     'ilion_table_latency_seconds_sum{keyspace="shop",table="t",operation="read"}': '1 2 3 4 stale',
                     'ilion_table_latency_seconds_count{keyspace="shop",table="t",operation="read"}': '1 2 3 4 stale',
                     theirs: '9x5', 'process_cpu_seconds_total{job="old",instance="db1"}': '0+1x5'},
          {'{__name__=~"(cassandra|jvm)_.*"}': {theirs: 9}})


# ---- one node ----

def test_a_real_node_has_what_each_rule_reads(make_node, tmp_path):
    node = make_node()
    make_table(node, 1)
    run(node, WRITE, READ)
    series = {name: f'{value:f}x5' for name, value in metrics(node).items() if 'keyspace="system' not in name}
    selectors = {found for rule in RULES for found in re.findall(r'\b(?:ilion|process)_\w+(?:\{[^}!]*\})?', rule['expr'])}
    check(tmp_path, series, {f'group({query})': {'{}': 1} for query in [*selectors, *(rule['expr'] for rule in RULES)]})


def test_failures_count_for_their_operation(make_node):
    def failures(statement):
        before = metrics(node)
        code = error_at_all(node, statement)
        return code, {tuple(name.split('"')[1::2]): n - before[name] for name, n in metrics(node).items()
                      if name.startswith('ilion_request_failures_total') and n != before[name]}

    node = make_node(config='tombstone_failure_threshold: 10\ntombstone_warn_threshold: 5\n')
    make_table(node, 3)
    run(node, 'CREATE TABLE shop.c (k int PRIMARY KEY, n counter)',
        "CREATE TABLE shop.x (k int PRIMARY KEY, v int) WITH transactional_mode = 'full'")
    for statement, operation in (
            (READ, 'read'), (RANGE, 'range'), (WRITE, 'write'), (WRITE + ' IF EXISTS', 'cas_write'),
            ('UPDATE shop.c SET n = n + 1 WHERE k = 1', 'write'), (f'BEGIN BATCH {WRITE}; {WRITE}0; APPLY BATCH', 'write'),
            ('UPDATE shop.x SET v = 1 WHERE k = 1', 'transaction')):
        assert failures(statement) == (UNAVAILABLE, {(operation, 'unavailable'): 1}), statement
    assert failures('SELECT * FROM shop.nothing')[1] == {}
    run(node, "ALTER KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
        'CREATE TABLE shop.graves (k int, c int, PRIMARY KEY (k, c))',
        f'DELETE FROM shop.graves WHERE k = 1 AND c IN {tuple(range(20))}')
    assert failures('SELECT * FROM shop.graves WHERE k = 1') == (READ_FAILURE, {('read', 'replica_failure'): 1})


# ---- a real Prometheus ----

@pytest.mark.rings
def test_prometheus_records_what_a_ring_does(tmp_path):
    def enable(config):
        return config.replace(f'# - {RULES_FILE.name}', f'- {RULES_FILE.name}')

    def recorded(name, node, more=''):
        selector = f'{name}{{job="ilion",cassandra_cluster="Compat",instance="{node.host}:{node.admin_port}",{more}}}'
        return [float(sample['value'][1]) for sample in api('query', query=selector)['result']]

    def becomes(expected, name, node, more=''):
        eventually(lambda: recorded(name, node, more) == [expected()], lambda: (name, expected(), recorded(name, node, more)))

    def has_latencies():
        run(first, READ)
        values = [n for q in ('0.50', '0.99') for n in recorded('cassandra_keyspace_readlatency_seconds', first,
                                                                f'{shop},quantile="{q}"')]
        return len(values) == 2 and 0 < values[0] < values[1]

    def is_as_in_netstats():
        """Gossip keeps changing the numbers, so any that netstats has shown will do."""
        seen.add((size, state, get(first, 'netstats')[f'{size}_messages'][state]))
        return seen & {(size, state, n) for n in recorded(f'cassandra_connection_{size}message{state}tasks', first)}

    shop, seen = 'keyspace="shop"', set()
    with a_ring(SOON_SURE + 'auto_repair: {enabled: false}\n') as ring, scraping(ring.nodes, tmp_path, enable) as api:
        first, second, last = ring.nodes
        make_table(first, 3)
        run(first, *(f'UPDATE shop.t SET v = 1 WHERE k = {k}' for k in range(100)))
        eventually(lambda: all(metrics(node)[f'ilion_table_writes_total{{{shop},table="t"}}'] == 100 for node in ring.nodes))
        nodetool(first, 'flush')
        sessions = nodetool(first, 'repair', 'shop').count('Repair session')
        assert sessions
        eventually(has_latencies)
        for node in ring.nodes:
            becomes(lambda: 100, 'cassandra_keyspace_writelatency_seconds_count', node, shop)
        becomes(lambda: int(re.search(r'Space used \(total\): (\d+)', nodetool(first, 'tablestats', 'shop.t'))[1]),
                'cassandra_keyspace_totaldiskspaceused', first, shop)
        for node, jobs in (first, sessions), (second, 0):
            for event in 'started', 'completed':
                becomes(lambda: jobs, f'cassandra_keyspace_repairjobs{event}_count', node, shop)

        for kind in 'read', 'write':
            ask(first, f'POST /api/v1/timeout/set?type={kind}&ms=100')
        last.signal(signal.SIGSTOP)
        errors = {'Read': [error_at_all(first, READ)], 'Write': [error_at_all(first, WRITE) for _ in range(2)]}
        last.kill()
        becomes(lambda: 1, 'cassandra_down_endpoint_count', first)
        errors['Write'] += [error_at_all(first, WRITE) for _ in range(3)]
        for scope, timeout in ('Read', READ_TIMEOUT), ('Write', WRITE_TIMEOUT):
            for name, code in ('timeouts', timeout), ('unavailables', UNAVAILABLE):
                becomes(lambda: errors[scope].count(code), f'cassandra_clientrequest_{name}_count', first,
                        f'clientrequest="{scope}"')
        for size in 'large', 'small', 'gossip':
            for state in 'pending', 'dropped':
                eventually(is_as_in_netstats, lambda: (size, state))
        eventually(lambda: not recorded('cassandra_up_endpoint_count', last))
        assert {rule['health'] for group in api('rules')['groups'] for rule in group['rules']} == {'ok'}
