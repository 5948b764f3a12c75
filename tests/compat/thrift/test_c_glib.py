"""A client in C that the Thrift compiler made: another implementation of the protocol than ours."""
import subprocess

import pytest

from conftest import program
from thrift_client import connected, generated


def test_generated_client(node):
    client = program().parents[1] / 'tests' / 'compat' / 'c_glib_client'
    if not client.is_file():
        pytest.skip('libthrift-c-glib-dev was not there when this was built')
    t = generated()[1]
    with connected(node) as c:
        c.system_add_keyspace(t.KsDef(
            name='c_glib', strategy_class='SimpleStrategy',
            strategy_options={'replication_factor': '1'},
            cf_defs=[t.CfDef(keyspace='c_glib', name='Things')]))
    done = subprocess.run([client, node.host, str(node.rpc_port), 'c_glib'], capture_output=True,
                          text=True, timeout=60)
    assert (done.returncode, done.stderr) == (0, '')
    assert done.stdout.splitlines() == ['first = one', 'third is not there', '2 rows']
