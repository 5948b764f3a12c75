"""A table and the commands for the tests of ring changes."""
import re
import subprocess

import pytest

from hinted_rings import write
from rings import NODETOOL, SOON_SURE

from cassandra import ConsistencyLevel as CL

ROWS = 3000
CONFIG = SOON_SURE + 'write_request_timeout: 1500ms\ncounter_write_request_timeout: 1500ms\n'


def make(session, factor):
    session.execute(f"CREATE KEYSPACE ks WITH replication = {{'class': 'SimpleStrategy', "
                    f"'replication_factor': {factor}}}")
    session.execute('CREATE TABLE ks.t (k int PRIMARY KEY, v int)')
    write(session, range(ROWS), CL.QUORUM, 'ks.t')


def begin(node, *args):
    """In the background."""
    return subprocess.Popen([NODETOOL, '-h', node.host, '-p', str(node.admin_port), *args],
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def refusal(ring, node, *args):
    with pytest.raises(subprocess.CalledProcessError) as refused:
        ring.nodetool(node, *args)
    return refused.value.stderr


def host_id(ring, node):
    return re.search(r'(?m)^ID +: (\S+)$', ring.nodetool(node, 'info'))[1]
