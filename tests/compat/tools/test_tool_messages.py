"""Messages and options that an operator meets in the first days."""
import json
import os
import pathlib
import socket
import subprocess
import threading
import time

import pytest

import clients
from conftest import require_program
from test_hints import write
from test_joins import configure
from test_operator_mistakes import CL, execute
from test_ring import PATIENCE_S, SOON_SURE, Cluster, Ring, change_config
from test_seed_names import wait_log

KEYSPACE = "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"


def tool(name, *args, **options):
    environment = {k: v for k, v in os.environ.items() if not k.startswith('CQLSH_')} | {'HOME': '/nonexistent'}
    return subprocess.run([require_program().parents[1] / 'tools' / name, *map(str, args)], capture_output=True,
                          text=True, timeout=PATIENCE_S, env=environment, **options)


def nodetool(node, *args, **options):
    return tool('nodetool', '-h', node.host, '-p', node.admin_port, *args, **options)


def snapshots(node, tag):
    return list(pathlib.Path(node.dir, 'data').glob(f'*/*/snapshots/{tag}'))


@pytest.fixture
def ring():
    r = Ring(config=SOON_SURE + 'write_request_timeout: 500ms\ncounter_write_request_timeout: 500ms\n')
    yield r
    r.remove()


@pytest.fixture
def fresh():
    r = Ring(1)
    yield r.nodes[0]
    r.remove()


@pytest.fixture(scope='module')
def alone():
    """A node at 127.0.0.2 with one row in ks.t."""
    r = Ring(2)
    node = r.nodes[1]
    change_config(node, 'seeds: "127.0.0.1"', f'seeds: "{node.host}"')
    try:
        node.start()
        execute(r, node, KEYSPACE, 'CREATE TABLE ks.t (k int PRIMARY KEY, v int)', 'INSERT INTO ks.t (k, v) VALUES (1, 42)')
        yield node
    finally:
        r.remove()


def test_cleanup_takes_a_snapshot_only_for_a_node_that_did_not_stream(ring):
    first, streamed, unstreamed = ring.nodes
    first.start()
    execute(ring, first, KEYSPACE, 'CREATE TABLE ks.t (k int PRIMARY KEY, v int)')
    with ring.cluster(first) as cluster:
        write(cluster.connect(), range(100), CL.ONE, 'ks.t')
    streamed.start()
    ring.wait_states({'UN': 2}, [first, streamed])
    end = time.monotonic() + PATIENCE_S
    while nodetool(first, 'cleanup').returncode:  # until the change of the ring has ended here too
        assert time.monotonic() < end
    assert not snapshots(first, '*') and not first.log_lines('WARN', 'Cleanup of')

    configure(unstreamed, 'auto_bootstrap: false\n')
    unstreamed.start()
    unstreamed.restart()
    ring.wait_states({'UN': 3})
    ring.nodetool(first, 'cleanup', 'ks')
    assert len(snapshots(first, 'cleanup-*')) == len(first.log_lines('Cleanup of t ', unstreamed.host)) == 1

    execute(ring, first, KEYSPACE.replace('CREATE', 'ALTER').replace('1}', '2}'))
    ring.nodetool(unstreamed, 'rebuild')
    while ':true' in ''.join(x for x in ring.nodetool(first, 'gossipinfo').splitlines() if 'UNSTREAMED' in x):
        assert time.monotonic() < end + PATIENCE_S
    ring.nodetool(first, 'cleanup', 'ks')
    assert len(snapshots(first, 'cleanup-*')) == 1


def test_relative_paths_start_at_the_directory_of_nodetool(alone):
    assert nodetool(alone, 'snapshot', '-t', 'relative', 'ks').returncode == 0
    snapshot, = snapshots(alone, 'relative')
    assert '1 SSTables loaded' in nodetool(alone, 'import', 'ks', 't', 'relative', cwd=snapshot.parent).stdout
    table = snapshot.parents[1]
    done = nodetool(alone, 'compact', '--user-defined', *(p.name for p in table.glob('*-Data.ldb')), cwd=table)
    assert done.returncode == 0 and len(list(table.glob('*-Data.ldb'))) == 1, done


def test_snapshots_expire(alone):
    assert 'Expiration' not in nodetool(alone, 'listsnapshots').stdout
    for tag, options in ('kept', []), ('long', ['--ttl', '3d']), ('short', ['--ttl', '1s']):
        assert nodetool(alone, 'snapshot', '-t', tag, *options, 'ks').returncode == 0
    wait_log(alone, 'Removing the expired snapshot', '/short')
    assert 'Expiration time' in nodetool(alone, 'listsnapshots').stdout

    alone.stop()
    manifest = snapshots(alone, 'long')[0] / 'manifest.json'
    fields = json.loads(manifest.read_text())
    assert fields['expires_at'] > fields['created_at']
    manifest.write_text(json.dumps(fields | {'expires_at': fields['created_at']}))
    alone.start()
    end = time.monotonic() + PATIENCE_S
    while snapshots(alone, 'long*') or snapshots(alone, 'short*'):
        assert time.monotonic() < end
        time.sleep(0.05)
    assert snapshots(alone, 'kept')


@pytest.mark.parametrize('ttl', ['5', '0s', '-1h', 'soon', '1y', '', '99999999999999999999d', '2147483647d'])
def test_a_wrong_ttl(alone, ttl):
    done = nodetool(alone, 'snapshot', '-t', 'wrong', '--ttl', ttl, 'ks')
    assert done.returncode == 1 and 'Invalid ttl' in done.stderr and not snapshots(alone, 'wrong')


def test_shells_find_the_node_on_this_machine(alone, tmp_path):
    rc = tmp_path / 'cqlshrc'
    rc.write_text(f'[connection]\nport = {alone.native_port}\n')
    assert '42' in tool('cqlsh', '--cqlshrc', rc, '-e', 'SELECT v FROM ks.t').stdout
    assert f'{alone.host}/{alone.rpc_port}' in tool('cassandra-cli', '-p', alone.rpc_port, input='').stdout


def test_comments_and_empty_values_in_cqlshrc(alone, tmp_path):
    rc = tmp_path / 'cqlshrc'
    rc.write_text(f'[connection]\nhostname = {alone.host}  # note\nport = {alone.native_port}\t; note\ntimeout =\n'
                  '[authentication]\nkeyspace =\n[ui]\ncolor = # off\n')
    assert '42' in tool('cqlsh', '--cqlshrc', rc, '-e', 'SELECT v FROM ks.t').stdout
    rc.write_text(f'[connection]\nhostname = “{alone.host}”\n')
    assert 'without quotes' in tool('cqlsh', '--cqlshrc', rc, '-e', '').stderr


def test_cassandra_cli_warns_of_unknown_data_centers(alone):
    def run(statement):
        return tool('cassandra-cli', '-h', alone.host, '-p', alone.rpc_port, input=statement).stderr

    said = run("create keyspace far with placement_strategy = 'NetworkTopologyStrategy' "
               'and strategy_options = [{DC1:3, datacenter1:1}];')
    assert said.count('WARNING') == 1 and "data center 'DC1'" in said and "are: 'datacenter1'" in said
    assert "'datacenter'" in run('update keyspace far with strategy_options = {datacenter:1};')
    assert 'WARNING' not in run('update keyspace far with strategy_options = {datacenter1:1};')


@pytest.mark.parametrize('old, new, reason', [("'Compat'", "'Other'", 'is of cluster "Other"'),
                                              ('Murmur3Partitioner', 'RandomPartitioner', "does not use this node's partitioner")])
def test_a_rejected_node_exits_with_the_reason(alone, old, new, reason):
    ring = Ring()
    node = ring.nodes[2]
    try:
        change_config(node, f'storage_port: {node.storage_port}', f'storage_port: {alone.storage_port}')
        change_config(node, 'seeds: "127.0.0.1"', f'seeds: "{alone.host},{node.host}"')
        change_config(node, old, new)
        node.properties.append('-Dcassandra.ring_delay_ms=3600000')
        if 'Other' in new:
            change_config(node, f',{node.host}"', '"')
        node.launch()
        assert node.process.wait(PATIENCE_S) == 1
        assert node.log_lines('iliond: ', alone.host, reason)
    finally:
        ring.remove()


def test_ring_commands_before_the_node_has_joined(fresh):
    fresh.properties.append('-Dcassandra.join_ring=false')
    fresh.launch()
    wait_log(fresh, 'Not joining ring')
    for command in ['removenode', '5a1c395e-b41f-11e5-9f22-ba0be0483c18'], ['removenode', 'force'], \
            ['assassinate', '127.0.0.9'], ['cleanup'], ['rebuild'], ['repair', 'system_auth']:
        assert 'Node in STARTING state' in nodetool(fresh, *command).stderr, command


@pytest.mark.parametrize('dies, message', [(True, 'may have stopped'), (False, 'is the port right?')])
def test_a_connection_that_closes_without_an_answer(dies, message):
    def serve():
        for last in [True] if dies else [False, True]:
            with server.accept()[0] as connection:
                connection.recv(65536)
                if last:
                    server.close()

    with socket.create_server(('127.0.0.1', 0)) as server:
        threading.Thread(target=serve, daemon=True).start()
        assert message in tool('nodetool', '-p', server.getsockname()[1], 'flush').stderr


def test_comments_and_curly_quotes_in_names_are_reported_and_kept(fresh):
    change_config(fresh, "'Compat'", '‘Compat’')
    configure(fresh, 'endpoint_snitch: GossipingPropertyFileSnitch\n')
    pathlib.Path(fresh.dir, 'conf', 'cassandra-rackdc.properties').write_text(
        'dc=EASTUS  # east\nrack=“r1”\nprefer_local=yes\n')
    fresh.start()
    for words in ('cassandra.yaml:1: cluster_name: the curly quotes', "properties:1: dc: '#' starts a comment only",
                  'properties:2: rack: the curly quotes', "prefer_local is 'yes'"):
        assert words in pathlib.Path(fresh.output).read_text()
    assert 'EASTUS  # east' in nodetool(fresh, 'status').stdout


def test_several_data_directories(fresh):
    data = f'    - {fresh.dir}/data\n'
    change_config(fresh, data, f'    - {fresh.dir}/data[2]\n' + data)
    fresh.start().stop()
    assert 'only the first of data_file_directories is used' in pathlib.Path(fresh.output).read_text()
    change_config(fresh, f'    - {fresh.dir}/data[2]\n' + data, data + f'    - {fresh.dir}/data[2]\n')
    fresh.launch()
    assert fresh.process.wait(PATIENCE_S) == 1 and 'data[2] holds SSTables' in fresh.log()


def test_sstable_names_are_not_used_again_on_a_new_disk(make_node):
    names = []
    for _ in range(2):
        node = make_node()
        node.stop()
        names.append({p.name for p in pathlib.Path(node.dir, 'data').glob('*/*/*-Data.ldb')})
    assert names[0] and not names[0] & names[1]


def test_clients_fall_back_to_the_highest_allowed_protocol_version(make_node):
    node = make_node(config='native_transport_max_negotiable_protocol_version: 4\n')
    with Cluster([node.host], port=node.native_port, **clients.PATIENT) as cluster:
        cluster.connect()
        assert cluster.protocol_version == 4
    assert 'Native protocol v4' in tool('cqlsh', node.host, node.native_port, '-e', 'SHOW VERSION').stdout
