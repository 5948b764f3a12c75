"""Which nodes found a cluster, and what happens when separately founded rings meet."""
import pytest
from cassandra import ConsistencyLevel as CL
from cassandra.auth import PlainTextAuthProvider

from hinted_rings import own_rows, write
from identity import QUICK_CHANGES, host_id, make_rows, read_rows, set_seeds
from joining import lose_disk
from nodetool_runs import get
from rings import SOON_SURE, Ring, change_config, execute, wait_log
from waiting import eventually

ROWS = set(range(20))
NEVER = '-Dcassandra.settings.may_found_cluster=false'
pytestmark = pytest.mark.rings


@pytest.fixture
def ring():
    r = Ring(2, QUICK_CHANGES)
    yield r
    r.remove()


@pytest.mark.parametrize('streams', ['true', 'false'])
@pytest.mark.parametrize('seeds, reason', [('127.0.0.1', 'its own only seed'), ('127.0.0.1,127.0.0.2', 'no answer from')])
def test_a_seed_does_not_start_alone(ring, seeds, reason, streams):
    node = ring.nodes[0]
    change_config(node, 'seeds: "127.0.0.1"', f'seeds: "{seeds}"')
    node.properties += [NEVER, f'-Dcassandra.auto_bootstrap={streams}', '-Dcassandra.ring_delay_ms=3000']
    with pytest.raises(RuntimeError, match=reason):
        node.start()


def test_empty_seeds_that_may_found_no_cluster_name_the_setting(ring):
    for node in ring.nodes:
        set_seeds(node, *(n.host for n in ring.nodes))
        node.properties += [NEVER, '-Dcassandra.ring_delay_ms=3000']
    with pytest.raises(RuntimeError, match='set may_found_cluster: true'):
        ring.nodes[0].start()
    for node in ring.nodes:
        node.properties[-1] = '-Dcassandra.ring_delay_ms=15000'
        node.launch()
    for node in ring.nodes:
        eventually(lambda: node.log_lines('no member has answered', 'may_found_cluster: true'), node.log)


def test_a_seed_bootstraps_and_a_member_starts_alone(ring):
    first, second = ring.nodes
    first.start()
    execute(ring, first, "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}",
            'CREATE TABLE ks.t (k int PRIMARY KEY, v int)')
    with ring.cluster(first) as cluster:
        write(cluster.connect(), ROWS, CL.ONE, 'ks.t')
    change_config(second, 'seeds: "127.0.0.1"', 'seeds: "127.0.0.2,127.0.0.1"')
    second.properties.append(NEVER)
    second.start()
    assert second.log_lines('Bootstrap completed')
    first.stop()
    second.restart()
    assert own_rows(ring, second, 'ks.t') == ROWS


def test_a_seed_that_has_met_its_cluster_founds_none(ring):
    first, second = ring.nodes
    first.properties.append('-Dcassandra.settings.node_name=twin')
    first.start()
    set_seeds(second, second.host, first.host)
    second.properties += ['-Dcassandra.settings.node_name=twin', '-Dcassandra.ring_delay_ms=3000']
    with pytest.raises(RuntimeError, match='twin'):
        second.start()
    first.stop()
    with pytest.raises(RuntimeError, match='no answer from'):
        second.start()


def test_two_empty_nodes_take_no_members_place():
    ring = Ring(3, QUICK_CHANGES)
    try:
        ring.start()
        member, *wiped = ring.nodes
        ids = sorted(map(host_id, ring.nodes))
        for node in ring.nodes:
            node.stop()
            set_seeds(node, *(n.host for n in ring.nodes))
            node.properties += [NEVER, '-Dcassandra.ring_delay_ms=20000']
        for node in wiped:
            lose_disk(node)
            node.launch()
        for node in wiped:
            eventually(lambda: node.log_lines('JOINING: waiting'))
        member.start()
        for node in wiped:
            assert node.process.wait(60) and 'already exists' in node.log()
        assert all(str(its_id) in ring.nodetool(member, 'status') for its_id in ids)
    finally:
        ring.remove()


def test_empty_seeds_wait_for_the_first_one():
    """It is not enough that they answer each other."""
    ring = Ring(3, QUICK_CHANGES)
    first, *later = ring.nodes
    try:
        for node in ring.nodes:
            set_seeds(node, *(n.host for n in ring.nodes))
        for node in later:
            node.launch()
        for node in later:
            wait_log(node, 'Waiting for a member of the cluster', 'Start a member, or the first seed')
            assert not node.answers(node.native_port)
        first.start()
        eventually(lambda: all(node.answers(node.native_port) for node in later))
        ring.wait_states({'UN': 3})
    finally:
        ring.remove()


def start_alone(ring, node):
    """The node is the first seed, and no other seed answers."""
    set_seeds(node, node.host, *(n.host for n in ring.nodes if n is not node))
    node.start()
    assert ring.states(node) == [('UN', node.host)]


def has_finding(node, kind):
    return kind in {reason['kind'] for reason in get(node, 'overview')['verdict']['reasons']}


@pytest.mark.parametrize('only_seed', [False, True])
def test_an_empty_founder_bootstraps_into_its_cluster(ring, only_seed):
    first, second = ring.nodes
    first.start()
    make_rows(ring, first, factor=1, rows=ROWS)
    first.stop()
    set_seeds(first, first.host, second.host)
    set_seeds(second, second.host, *([] if only_seed else [first.host]))
    second.start()
    pid, mistaken_id = second.process.pid, host_id(second)
    first.start()
    wait_log(second, 'Bootstrap completed')
    ring.wait_states({'UN': 2})
    eventually(lambda: second.answers(second.native_port))
    assert second.log_lines('founded a cluster by mistake') and second.running and second.process.pid == pid
    assert mistaken_id not in ring.nodetool(first, 'status')
    assert read_rows(ring, second, level=CL.ONE) == ROWS


def test_rings_with_a_history_stay_apart(ring):
    first, second = ring.nodes
    start_alone(ring, first)
    make_rows(ring, first, factor=1, rows=ROWS)
    first.stop()
    start_alone(ring, second)
    make_rows(ring, second, factor=1, rows={0, 1000})
    first.start()
    for node, rows in (first, ROWS), (second, {0, 1000}):
        wait_log(node, 'separately founded ring', 'stay apart')
        eventually(lambda node=node: has_finding(node, 'other_ring'))
        assert ring.states(node) == [('UN', node.host)]
        assert read_rows(ring, node, level=CL.ONE) == rows
    second.properties.append('-Dcassandra.allow_ring_merge=true')
    second.restart()
    ring.wait_states({'UN': 2})


def test_seeds_that_start_together_form_one_ring():
    ring = Ring(4, SOON_SURE)
    try:
        for node in ring.nodes:
            set_seeds(node, *(n.host for n in ring.nodes))
            node.launch()
        eventually(lambda: all(node.answers(node.native_port) for node in ring.nodes))
        ring.wait_states({'UN': 4})
        assert not any(node.log_lines('by mistake') for node in ring.nodes)
    finally:
        ring.remove()


@pytest.mark.parametrize('changes_roles', [False, True])
def test_the_default_role_of_a_founder_does_not_return(changes_roles):
    """A changed role is a history too."""
    ring = Ring(2, QUICK_CHANGES + 'authenticator: PasswordAuthenticator\n')
    first, second = ring.nodes

    def run(node, user, statement):
        with ring.cluster(node, auth_provider=PlainTextAuthProvider(user, user)) as cluster:
            return list(cluster.connect().execute(statement))
    try:
        start_alone(ring, first)
        run(first, 'cassandra', "CREATE ROLE boss WITH SUPERUSER = true AND LOGIN = true AND PASSWORD = 'boss'")
        run(first, 'boss', 'DROP ROLE cassandra')
        first.stop()
        start_alone(ring, second)
        if changes_roles:
            run(second, 'cassandra', 'CREATE ROLE other')
            second.restart()
        first.start()
        if changes_roles:
            wait_log(second, 'stay apart')
        else:
            wait_log(second, 'Bootstrap completed')
            eventually(lambda: second.answers(second.native_port))
        assert [row.role for row in run(first, 'boss', 'SELECT role FROM system_auth.roles')] == ['boss']
    finally:
        ring.remove()


@pytest.mark.parametrize('streams', [True, False])
def test_a_late_seed_in_a_ring_with_only_roles(streams):
    ring = Ring(2, QUICK_CHANGES + 'authenticator: PasswordAuthenticator\n')
    first, second = ring.nodes
    names = {f'role{i}' for i in range(20)}
    login = PlainTextAuthProvider('cassandra', 'cassandra')
    try:
        start_alone(ring, first)
        with ring.cluster(first, auth_provider=login) as cluster:
            session = cluster.connect()
            for name in names:
                session.execute(f'CREATE ROLE {name}')
        set_seeds(second, first.host, second.host)
        second.properties.append(f'-Dcassandra.auto_bootstrap={str(streams).lower()}')
        second.start()
        assert ('UNSTREAMED' in str(get(second, 'gossipinfo'))) != streams
        if not streams:
            ring.nodetool(second, 'rebuild')
        with ring.cluster(second, auth_provider=login) as cluster:
            assert {row.role for row in cluster.connect().execute('SELECT role FROM system_auth.roles')} == names | {'cassandra'}
    finally:
        ring.remove()
