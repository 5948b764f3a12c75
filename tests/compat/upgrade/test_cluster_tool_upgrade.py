"""ilion-cluster operates and upgrades nodes of earlier releases, whose management ports lack routes and fields."""
import json
import pathlib

import pytest

from deployment import Tool
from releases import REVISIONS, with_release

pytest.importorskip('yaml', reason='python3-yaml is not installed')


@pytest.fixture
def tool(tmp_path):
    tool = Tool(tmp_path)
    yield tool
    tool('destroy')


def running(tool):
    """The program of each node."""
    return [pathlib.Path('/proc', pid.strip(), 'exe').readlink() for pid in tool.files('ilion.pid')]


@with_release(*REVISIONS)
def test_restart_and_upgrade(tool, earlier, request):
    program, conf = tool.directory / 'libexec/ilion/iliond', tool.directory / 'share/ilion/conf'
    program.parent.mkdir(parents=True)
    program.symlink_to(earlier)  # bin/cassandra prefers it to the checkout's
    conf.unlink()
    conf.symlink_to(earlier.parents[2] / 'conf')
    (tool.directory / 'cassandgo.yaml').write_text(
        json.dumps({'demo': [{'region': 'eu', 'nodes': 2}], 'cassandra.yaml': tool.ports}))
    tool('create')
    assert running(tool) == [earlier.resolve()] * 2
    tool.cql('127.1.0.1', "CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'eu': 2}")
    release = request.node.callspec.id
    assert ('upgrade it first' if release == '0.1.0' else 'keyspace shop (RF = 2, N = 1)') in tool('remove', '2', status=1)
    refusal = 'cannot check settings' if release in ('0.1.0', '0.2.0', '0.3.0') else 'No node was changed'
    assert refusal in tool('set', 'read_request_timeout=soon', status=1)
    assert tool('restart', '--pause', '0').count('is restarted and healthy') == 2

    program.unlink()
    assert 'node2 is upgraded and healthy' in tool('upgrade', '2')
    assert [path == earlier.resolve() for path in running(tool)] == [True, False]
    assert tool('restart', '--pause', '0').count('is restarted and healthy') == 2
    assert 'node1 is upgraded and healthy' in tool('upgrade', '1')
    assert earlier.resolve() not in running(tool) and tool('status').count('\nUN ') == 2
