"""ilion-cluster operates and upgrades nodes of earlier releases: one at a time, or all at once."""
import json
import pathlib
import shutil
import subprocess
import tarfile
import types

import pytest

import stored_data
from conftest import CONFIG, ROOT, TOOLS
from deployment import Tool, check_created
from releases import PREVIOUS, REVISIONS, with_release

yaml = pytest.importorskip('yaml', reason='python3-yaml is not installed')


@pytest.fixture
def tool(tmp_path):
    tool = Tool(tmp_path)
    yield tool
    tool('destroy')


def running(tool):
    """The program of each node."""
    return [pathlib.Path('/proc', pid.strip(), 'exe').readlink() for pid in tool.files('ilion.pid')]


def use(tool, earlier):
    """Returns the link whose removal makes this build the tool's program again."""
    program, conf = tool.directory / 'libexec/ilion/iliond', tool.directory / 'share/ilion/conf'
    program.parent.mkdir(parents=True)
    program.symlink_to(earlier)  # bin/cassandra prefers it to the checkout's
    conf.unlink()
    conf.symlink_to(earlier.parents[2] / 'conf')
    return program


def create_with(tool, earlier):
    """Two nodes of that release. Returns what use() does."""
    program = use(tool, earlier)
    (tool.directory / 'cassandgo.yaml').write_text(
        json.dumps({'demo': [{'region': 'eu', 'nodes': 2}], 'cassandra.yaml': tool.ports}))
    tool('create')
    assert running(tool) == [earlier.resolve()] * 2
    tool.cql('127.1.0.1', """CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'eu': 2};
        CREATE TABLE shop.t (k text PRIMARY KEY); INSERT INTO shop.t (k) VALUES ('kept')""")
    assert 'keyspace shop (RF = 2, N = 1)' in tool('remove', '2', status=1)
    assert 'No node was changed' in tool('set', 'read_request_timeout=soon', status=1)
    assert tool('restart', '--pause', '0').count('is restarted and healthy') == 2
    return program


@with_release(PREVIOUS)
def test_restart_and_upgrade(tool, earlier):
    create_with(tool, earlier).unlink()
    assert 'node2 is upgraded and healthy' in tool('upgrade', '2')
    assert [path == earlier.resolve() for path in running(tool)] == [True, False]
    assert tool('restart', '--pause', '0').count('is restarted and healthy') == 2
    assert 'node1 is upgraded and healthy' in tool('upgrade', '1')
    assert earlier.resolve() not in running(tool) and tool('status').count('\nUN ') == 2


@pytest.mark.upgrade
def test_an_upgrade_waits_for_the_indexes(tool):
    """A node that is up to date stands for one at which an earlier run was interrupted."""
    def nodetool(*arguments):
        subprocess.run([TOOLS / 'nodetool', '-h', '127.1.0.1', '-p', str(tool.ports['admin_port']), *arguments], check=True)

    tool.describe(1, {'compaction_throughput': '1KiB/s'})
    tool('create')
    tool.cql('127.1.0.1', """CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'eu': 1};
        CREATE TABLE shop.t (k int PRIMARY KEY, v int, filler text)""")
    for k in range(25):
        tool.cql('127.1.0.1', f"INSERT INTO shop.t (k, v, filler) VALUES ({k}, {k}, '{100_000 * 'x'}')")
    nodetool('flush')
    tool.cql('127.1.0.1', 'CREATE INDEX ON shop.t (v)')
    with tool.launch('upgrade') as upgrade:
        try:
            assert any('node1 is building index shop.t_v_idx' in line for line in upgrade.stdout)
            assert upgrade.poll() is None
        finally:
            nodetool('setcompactionthroughput', '0')
        assert upgrade.wait() == 0
    assert 't_v_idx' in tool.cql('127.1.0.1', 'SELECT * FROM system."IndexInfo"')


@with_release(PREVIOUS)
def test_a_deleted_key_stops_no_node(tool, earlier):
    create_with(tool, earlier).unlink()
    for path in tool.home.glob('node*/conf/cassandra.yaml'):
        path.write_text(path.read_text() + 'max_sstable_format: 3\n')
    for options in [], ['--stop-all']:
        refusal = tool('upgrade', *options, status=1)
        assert "'max_sstable_format' no longer exists. Remove it" in refusal and 'ilion-cluster set demo KEY=' in refusal
        assert running(tool) == [earlier.resolve()] * 2 and tool('status').count('\nUN ') == 2
    tool('set', 'max_sstable_format=', '--pause', '0')
    tool('upgrade', '--pause', '0')
    assert earlier.resolve() not in running(tool)


@with_release(PREVIOUS)
def test_a_ring_on_a_network_needs_an_authenticator_and_grows_after_its_upgrade(tool, earlier):
    program = use(tool, earlier)
    (tool.directory / 'c.yaml').write_text('datacenters: {eu: {nodes: 2, first_address: 10.1.2.4}}\n'
                                           'cassandra.yaml: {authenticator: null, auth_bcrypt_cost: 4}')
    with tool.launch('create', '-f', 'c.yaml') as process:
        output = process.stdout.read()
    check_created(process.returncode, output)
    program.unlink()
    assert 'AllowAllAuthenticator' in tool('upgrade', status=1) and tool.starts() == [1, 1]
    tool('set', 'authenticator=PasswordAuthenticator', '--pause', '0')
    tool('upgrade', '--pause', '0')
    tool('add')
    assert tool('status').count('\nUN ') == 3 and all('\ncluster_secret: ' in text for text in tool.files('conf/cassandra.yaml'))


@with_release(PREVIOUS)
def test_skipping_a_release_needs_stop_all(tool, earlier):
    """The tool passes for that of the release after this one."""
    create_with(tool, earlier).unlink()
    major, minor, _ = PREVIOUS.split('.')
    tool.program.with_name('VERSION').write_text(f'{major}.{int(minor) + 2}.0\n')
    pids = tool.files('ilion.pid')
    refusal = tool('upgrade', status=1)
    assert f'node2 runs Ilion {PREVIOUS}' in refusal and 'ilion-cluster upgrade demo --stop-all' in refusal
    assert 'takes no NODE' in tool('upgrade', '1', '--stop-all', status=2)
    assert tool.files('ilion.pid') == pids and running(tool) == [earlier.resolve()] * 2
    assert 'All nodes are upgraded and healthy' in tool('upgrade', '--stop-all')
    assert earlier.resolve() not in running(tool) and tool('status').count('\nUN ') == 2
    assert 'kept' in tool.cql('127.1.0.2', 'CONSISTENCY ALL; SELECT * FROM shop.t')


@pytest.mark.upgrade
@pytest.mark.parametrize('release', REVISIONS)
def test_stop_all_with_the_stored_data(tool, release):
    stored, home = ROOT / 'tests/compat/stored' / f'{REVISIONS[release]}-alone', tool.home / 'node1'
    tool.describe(1)
    tool('create')
    tool('stop')
    for part in stored_data.PARTS:
        shutil.rmtree(home / part, ignore_errors=True)
    with tarfile.open(f'{stored}.tar.xz') as archive:
        archive.extractall(home)
    node = types.SimpleNamespace(host='127.1.0.1', native_port=tool.ports['native_transport_port'], rpc_port=tool.ports['rpc_port'],
                                 admin_port=tool.ports['admin_port'], dir=str(home))
    settings = yaml.safe_load((home / 'conf/cassandra.yaml').read_text())
    own = yaml.safe_load(CONFIG.format(dir=home, rpc_port=0, native_port=0, storage_port=0, partitioner='ByteOrderedPartitioner'))
    settings |= {key: own[key] for key in ('cluster_name', 'partitioner', 'num_tokens')}
    settings |= {'endpoint_snitch': 'SimpleSnitch', 'start_rpc': True}
    (home / 'conf/cassandra.yaml').write_text(yaml.safe_dump(settings | yaml.safe_load(stored_data.CONFIG)))
    assert 'All nodes are upgraded and healthy' in tool('upgrade', '--stop-all')
    text = stored.with_suffix('.txt').read_text()
    assert stored_data.answers(node, stored_data.questions_of(text)) == text
