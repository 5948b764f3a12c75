"""NODETOOL_LAYOUT. long/nodetool_layout_long.py compares the layout of 5.0 with a real Cassandra; these tests check its
values, and that Ilion's own layout stays as it is."""
import contextlib
import functools
import http.server
import json
import re
import subprocess
import threading

import pytest
import yaml

import console_client
import nodetool_runs
from conftest import Node, require_program
from nodetool_runs import TOOL, nodetool, ok, pytestmark, refused, stats  # noqa: F401
from releases import PREVIOUS, with_release
from waiting import eventually

SCHEMA = """CREATE TABLE shop.orders (k int, c int, v text, PRIMARY KEY (k, c)) WITH gc_grace_seconds = 0
CREATE TABLE shop.leveled (k int PRIMARY KEY, v int) WITH compaction = {'class': 'LeveledCompactionStrategy'}
CREATE TABLE shop."true" (k int PRIMARY KEY, v int) WITH compaction = {'class': 'TimeWindowCompactionStrategy'}
CREATE TABLE shop."123" (k int PRIMARY KEY, v int)
CREATE INDEX ON shop.leveled (v) USING 'sai'
INSERT INTO shop.leveled (k, v) VALUES (1, 1)
INSERT INTO shop."true" (k, v) VALUES (1, 1) USING TIMESTAMP 1000000
INSERT INTO shop."true" (k, v) VALUES (2, 1) USING TIMESTAMP 7206000000""".splitlines()
# As in Datadog's check: the load has a unit that ends in B.
AGENT_LINE = r'(?m)^[UD][NLJM] +[\d.]+ +\d+(\.\d*)? [KMGT]?i?B +\d+ +([\d.]+%|\?) +[0-9a-f-]+ +\S'


@pytest.fixture(scope='module')
def node():
    n = Node(require_program())
    try:
        console_client.create_keyspace(n.start(), 'shop')
        for statement in SCHEMA + [f"INSERT INTO shop.orders (k, c, v) VALUES (1, {c}, '{'v' * 500}')" for c in range(3)]:
            console_client.run(n, statement)
        ok(n, 'flush')
        ok(n, 'compact', 'shop', 'orders')
        ok(n, 'snapshot', '-t', 'first', 'shop')
        for _ in range(2):
            console_client.run(n, 'SELECT * FROM shop.orders WHERE k = 1')
        yield n
    finally:
        n.remove()


def as_5(node, line):
    done = nodetool(node, *line.split(), env={'NODETOOL_LAYOUT': '5.0'})
    assert (done.returncode, done.stderr) == (0, ''), done
    return done.stdout


def labelled(text):
    return dict(re.findall(r'(?m)^\s*([^:\n]+?) *: (.*)$', text))


def test_the_variable(node):
    for value in '4.1', '5', '5.0 ', '\x1b[2J':
        done = nodetool(node, 'flush', env={'NODETOOL_LAYOUT': value})
        assert (done.returncode, done.stdout) == (1, '') and 'Set it to 5.0' in done.stderr and '\x1b' not in done.stderr
    assert 'Keyspace : shop' in nodetool(node, 'tablestats', env={'NODETOOL_LAYOUT': ''}).stdout


def test_the_old_names_are_aliases_only_in_5(node):
    for old, new in ('cfstats', 'tablestats'), ('cfhistograms', 'tablehistograms'):
        assert as_5(node, f'{old} shop.orders') == as_5(node, f'{new} shop.orders')
        assert ok(node, old, 'shop.orders') != ok(node, new, 'shop.orders')


def test_tablestats_has_the_tables_values(node):
    text, known = as_5(node, 'tablestats shop.orders'), stats(node, 'shop.orders')
    lines = labelled(text)
    assert text.startswith('Total number of tables: 1\n----------------\nKeyspace: shop\n')
    assert (lines['Write Count'], lines['Local write count']) == ('6', '3')  # of the keyspace, and of the table
    assert lines['Space used (live)'] == str(known['live_bytes']) and lines['Max SSTable size'] == f'{known["live_bytes"]}B'
    assert lines['Local read/write ratio'] == '0.66667' and re.fullmatch(r'1\.\d{3}KiB', lines['Bytes unrepaired'])
    assert lines['Average live cells per slice (last five minutes)'] == '3.0'
    assert lines['Maximum live cells per slice (last five minutes)'] == '3'
    assert int(lines['Off heap memory used (total)']) == known['bloom_memory_bytes'] + known['index_bytes'] > 0
    assert not {'Slow queries', 'Pending compactions', 'SAI local query timeouts', 'SSTables in each level'} & set(lines)
    assert not {'Old SSTable count', 'Pending flushes', 'Pending Flushes'} & set(labelled(ok(node, 'tablestats')))


def test_tablestats_of_other_tables(node):
    empty, windows, leveled = (labelled(as_5(node, f'tablestats shop.{name}')) for name in ('123', 'true', 'leveled'))
    assert (empty['Local read latency'], empty['SSTable Compression Ratio']) == ('NaN ms', '-1.00000')
    assert windows['SSTables Time Window'] == '1 DAYS, max duration: 2 hours 0 minutes 5 seconds'
    assert leveled['SSTables in each level'].startswith('[1, 0, ') and leveled['SAI queryable/total indexes'] == '1/1'
    assert sum(json.loads(leveled['SSTable bytes in each level'])) + int(leveled['SAI space used (bytes)']) == \
        int(leveled['Space used (live)'])


def test_droppable_tombstones(node):
    for statement in ('CREATE TABLE IF NOT EXISTS shop.gone (k int PRIMARY KEY) WITH gc_grace_seconds = 0 '
                      "AND compaction = {'class': 'SizeTieredCompactionStrategy', 'enabled': false}",
                      'DELETE FROM shop.gone WHERE k = 1'):
        console_client.run(node, statement)
    try:
        ok(node, 'flush', 'shop', 'gone')
        eventually(lambda: labelled(as_5(node, 'tablestats shop.gone'))['Droppable tombstone ratio'] == '1.00000')
    finally:
        console_client.run(node, 'DROP TABLE shop.gone')


def test_sorting(node):
    def order(options):
        return re.findall(r'Table: shop\.(\w+)', as_5(node, f'tablestats {options} shop'))
    assert order('-s table_name') == order('-s full_name') == ['123', 'leveled', 'orders', 'true']
    assert order('-s read_latency -t 1') == ['orders'] and order('-s twcs_max_duration -t 1') == ['true']
    assert list(json.loads(as_5(node, 'tablestats -F json -s writes -t 2 shop'))) == \
        ['total_number_of_tables', 'shop.orders', 'shop.true']
    assert 'argument for sort' in refused(node, 'tablestats', '-s', 'old_sstable_count')


def test_json_and_yaml_say_the_same(node):
    for line in 'tablestats -H -F {} shop.orders', 'datapaths -F {} shop', 'compactionhistory -F {}':
        eventually(lambda: json.loads(as_5(node, line.format('json'))) == yaml.safe_load(as_5(node, line.format('yaml'))))
    text = as_5(node, 'tablestats -F json shop.123')
    assert '\n        "average_live_cells_per_slice_last_five_minutes" : "NaN",\n' in text
    assert json.loads(text)['shop']['tables']['123']['sstables_in_each_level'] == []
    assert '_five_minutes: .NaN\n' in as_5(node, 'tablestats -F yaml shop.123')


def test_tablehistograms_swaps_values_with_their_titles(node):
    own, new = ok(node, 'tablehistograms', 'shop.orders').splitlines(), as_5(node, 'tablehistograms shop.orders').splitlines()
    assert re.split('  +', new[1])[1:4] == re.split('  +', own[1])[3:0:-1] == ['Read Latency', 'Write Latency', 'SSTables']
    assert new[3].split()[1:4] == own[3].split()[3:0:-1] and new[3].split()[3] == '1.00'


def test_tpstats_renames_the_pools(node):
    own, new = json.loads(ok(node, 'tpstats', '-F', 'json')), json.loads(as_5(node, 'tpstats -F json'))
    assert new['ThreadPools']['MemtableFlushWriter']['CompletedTasks'] >= own['ThreadPools']['FlushWriter']['CompletedTasks'] > 0
    assert 'FlushWriter' not in new['ThreadPools'] and 'MUTATION' not in new['DroppedMessage']
    assert re.search(r'(?m)^MUTATION_REQ +0 +0\.0 +0\.0 +0\.0 +0\.0$', as_5(node, 'tpstats'))


def test_gossipinfo_info_and_compactionstats(node):
    states = dict(re.findall(r'(?m)^  (\w+):\d+:(.*)', as_5(node, 'gossipinfo')))
    assert states['RPC_READY'] == 'true' and states['STATUS_WITH_PORT'].startswith('NORMAL,')
    assert states['NATIVE_ADDRESS_AND_PORT'] == f'{node.host}:{node.native_port}' and 'RPC_READY' not in ok(node, 'gossipinfo')
    info = labelled(as_5(node, 'info'))
    assert info['Bootstrap state'] == 'COMPLETED' and info['Uncompressed load'] != '0 KiB' and 'Thrift active' not in info
    assert re.search(r'(?m)^compactions completed +[1-9]\d* *\ndata compacted +[1-9]', as_5(node, 'compactionstats'))


def test_a_new_node_has_a_load_that_agents_accept(make_node):
    node = make_node()
    assert ' bytes ' in ok(node, 'status') and re.search(AGENT_LINE, as_5(node, 'status'))


def test_timeouts_that_cannot_be_set(node):
    for kind in 'misc', 'internodeconnect':
        done = nodetool(node, 'settimeout', kind, '5000', env={'NODETOOL_LAYOUT': '5.0'})
        assert (done.returncode, done.stdout) == (0, '') and 'nothing has changed' in done.stderr
        assert nodetool(node, 'settimeout', kind, 'soon', env={'NODETOOL_LAYOUT': '5.0'}).returncode == 1
        refused(node, 'settimeout', kind, '5000')
    assert as_5(node, 'gettimeout internodeconnect') == 'Current timeout for type internodeconnect: 2000 ms\n'


# ---- with the previous release ----

READING = """status; -pp status shop; ring; -pp ring shop; info; info -T; describecluster; -pp describering shop; gossipinfo
netstats; gcstats; tpstats; tpstats -F json; tpstats -F yaml; proxyhistograms; tablehistograms; cfhistograms shop orders
cfhistograms -c shop orders; cfstats; cfstats -l; tablestats; tablestats -H -l shop; tablestats -i shop; tablestats -F json
tablestats -H -F yaml; tablestats -F xml; tablestats -s reads -t 3; tablestats -s table_name; tablestats -F json -s reads
compactionstats; compactionstats -V; compactionhistory; compactionhistory -F json; compactionhistory -F yaml; datapaths
datapaths -F json; datapaths -F yaml; listsnapshots; listsnapshots -e; listpendinghints; clientstats --by-protocol; version -v
getguardrailsconfig; getguardrailsconfig --expand; getautorepairconfig; gettraceprobability; gettimeout read; gettimeout misc
gettimeout internodeuser; settimeout misc 1; listcidrgroups; cidrfilteringstats; checktokenmetadata; repair_admin list -a
repair_admin summarize-repaired; profileload 10; refresh shop orders; removenode force"""


@contextlib.contextmanager
def frozen(node):
    """The port of a server that repeats the node's first answer to each request."""
    ask = functools.cache(functools.partial(nodetool_runs.ask, node))

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            status, _, text = ask(self.command, self.path)
            self.send_response_only(status)
            self.send_header('Content-Type', 'application/json')
            self.end_headers()
            self.wfile.write(text.encode())

        do_POST = do_GET

    with http.server.HTTPServer(('127.0.0.1', 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


@with_release(PREVIOUS)
def test_the_own_layout_is_that_of_the_previous_release(node, earlier):
    with frozen(node) as port:
        for line in re.split('; |\n', READING):
            old, new = (subprocess.run([tool, '-p', str(port), *line.split()], capture_output=True, text=True)
                        for tool in (earlier.parents[1] / 'tools/nodetool', TOOL))
            assert (new.returncode, new.stdout, new.stderr) == (old.returncode, old.stdout, old.stderr), line
            assert 'Failed to connect' not in new.stderr


@with_release(PREVIOUS)
def test_a_node_of_the_previous_release_in_the_layout_of_5(earlier):
    node = Node(earlier)
    try:
        node.start()
        for line in 'info; tablestats; tablestats -F yaml; compactionstats; gossipinfo; -pp describering system_auth'.split('; '):
            assert '(null)' not in as_5(node, line)
    finally:
        node.remove()
