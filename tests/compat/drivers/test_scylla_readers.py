"""ScyllaDB's CDC libraries with their default settings. They stay 30 seconds behind, so they run side by side."""
import collections
import contextlib
import queue
import re

import pytest
from cassandra.query import SimpleStatement

import clients
from cdc_tool import following
from cassandra import ConsistencyLevel as CL
from rings import Ring

pytestmark = pytest.mark.drivers
SCHEMA = """
    CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 2}
    CREATE TYPE shop.box (width int, height int)
    CREATE TABLE shop.parcels (id int PRIMARY KEY, state text, size box) WITH cdc = {'enabled': true, 'preimage': true}"""
CHANGES = {
    "INSERT INTO shop.parcels (id, state, size) VALUES (#, 'paid', {width: 3})": ['2 id=# state=paid size=(3)'],
    'UPDATE shop.parcels SET size.width = null WHERE id = #': ['0 id=# state=null size=(3)', '1 id=# state=null size=(null)'],
    'DELETE FROM shop.parcels WHERE id = #': ['0 id=# state=paid size=null', '4 id=# state=null size=null']}
IDS = [str(n) for n in range(30)]
PROGRAMS = {'java': lambda: clients.scylla_cdc_java('Changes'),
            'go': lambda: [clients.go_program('changes', clients.SCYLLA_GOCQL, clients.SCYLLA_CDC_GO)]}


@pytest.fixture(scope='module')
def ring():
    r = Ring(2)
    yield r
    r.remove()


@pytest.fixture(scope='module')
def readers(ring):
    """For each library: the function that returns its next line, or the exception that skips its test."""
    found = {}
    for name, build in PROGRAMS.items():
        try:
            found[name] = build()
        except pytest.skip.Exception as skipped:
            found[name] = skipped
    ring.start()
    node = ring.nodes[0]
    with contextlib.ExitStack() as stack:
        session = stack.enter_context(ring.cluster(node)).connect()
        for statement in SCHEMA.strip().splitlines():
            session.execute(statement)
        for statement in CHANGES:
            for n in IDS:
                session.execute(SimpleStatement(statement.replace('#', n), consistency_level=CL.QUORUM))
        for name, command in found.items():
            if isinstance(command, list):
                _, found[name] = stack.enter_context(following([*command, node.host, str(node.native_port)]))
        yield found


def patiently(next_line):
    """The Go library chooses each window before it sleeps for 30 seconds, so it is a minute behind."""
    with contextlib.suppress(queue.Empty):
        return next_line()
    return next_line()


@pytest.mark.parametrize('library', PROGRAMS)
def test_a_new_cluster_is_read_without_a_scan_of_the_past(ring, readers, library):
    next_line = readers[library]
    if isinstance(next_line, pytest.skip.Exception):
        if library == 'java':
            pytest.fail(f'The Java library is required: {next_line}')
        raise next_line
    expected, by_id = [line for lines in CHANGES.values() for line in lines], collections.defaultdict(list)
    for _ in range(len(IDS) * len(expected)):
        line = patiently(next_line).rstrip()
        by_id[re.search(r'id=(\S+)', line)[1]].append(line)
    assert by_id == {n: [line.replace('#', n) for line in expected] for n in IDS}
    stats = ring.nodetool(ring.nodes[0], 'tablestats', 'shop.parcels_scylla_cdc_log')
    assert 0 < int(re.search(r'Local read count: (\d+)', stats)[1]) < 256 * 100  # a day has 2,880 windows
