"""Adds, replaces and removes nodes. They start or leave together, so that the ring changes once."""
import contextlib
import dataclasses
import functools
import shlex
import time

import cluster_config
import cluster_file
import cluster_keyspaces
import cluster_settings
from cluster_env import PROGRAM, Failure, warn
from cluster_layout import DEFAULT_DATACENTER, DEFAULT_RACK, Node
from cluster_process import in_parallel, pause, took
from cluster_ring import Cluster, Member

SEEDS_PER_DATACENTER = 2


def progress(cluster: Cluster, activity: str, node: Node) -> str:
    try:
        streams = cluster.ask(node, 'GET netstats')['streams']
    except Failure:  # a new node has not opened its port yet
        return activity
    total, done = (sum(stream[key] for stream in streams) for key in ('total_bytes', 'bytes'))
    if not total:
        return f'{activity}, no stream is running'
    unit, size = ('KiB', 2**10) if total < 2**20 else ('MiB', 2**20)
    return f'{activity}, streamed {done / size:.1f} of {total / size:.1f} {unit} ({100 * done // total} %)'


def update_peers(cluster: Cluster) -> None:
    """Writes the seeds and the topology into the files of all nodes."""
    def update(node: Node) -> None:
        try:
            cluster.configure(node, cluster_config.seed_settings(cluster.layout, node),
                              cluster_config.topology_files(cluster.layout))
        except (Failure, OSError) as e:
            warn(f'{node.name} keeps its old list of seeds: {e}')
    in_parallel(cluster.layout.nodes, update)


def forget(cluster: Cluster, nodes: list[Node]) -> None:
    """Another node becomes a seed in the place of each, of the same data center if possible."""
    layout, seeds = cluster.layout, cluster.layout.seeds
    layout.nodes = cluster.others(*nodes)
    for node in nodes:
        if node.address in seeds:
            seeds.remove(node.address)
            candidates = [other for other in cluster.settled() if other.address not in seeds]
            seeds += [other.address for other in candidates if other.datacenter == node.datacenter or not seeds][:1]
        layout.replacing.pop(node.name, None)
        layout.earlier_yaml.pop(node.name, None)
        for entry in layout.progress.values():  # a later node may get its name
            entry['nodes'].pop(node.name, None)
    layout.joining = [node.name for node in layout.nodes if node.name in layout.joining]
    if layout.new_datacenter not in layout.populated_datacenters:
        layout.new_datacenter = ''
    update_peers(cluster)
    cluster.save()


def running_members(cluster: Cluster, nodes: list[Node], members: dict[str, Member]) -> list[Node]:
    """Those of a new data center, which may lack the roles, come last."""
    up = [node for node in nodes if node.address in members and members[node.address].state == 'UN']
    return sorted(up, key=lambda node: node.name in cluster.layout.joining) or [cluster.first_running(nodes)]


# ---- Joining ----

def join(cluster: Cluster, nodes: list[Node]) -> None:
    """Starts nodes that the layout has and the ring lacks. One that an earlier run has started is only awaited."""
    cluster.adopt_secret(cluster.others(*nodes))
    cluster.save()
    in_parallel(nodes, lambda node: None if cluster.has_process(node) else cluster.make_node(node))
    for node in nodes:
        print(f'{node.name} is joining on {node.address}, in data center {node.place[0]} and rack {node.place[1]}', flush=True)
    cluster.start_together(nodes, functools.partial(progress, cluster, 'joining'))


def name_places(cluster: Cluster, nodes: list[Node], pause_s: int) -> list[Node]:
    """Makes sure that the snitch can tell the places of these nodes. Returns them as the layout will have them."""
    layout = cluster.layout
    snitch = str(layout.settings.get('endpoint_snitch', 'GossipingPropertyFileSnitch')).rpartition('.')[2]
    if not snitch.endswith('PropertyFileSnitch') and nodes[0].place[0] not in layout.populated_datacenters:
        raise Failure(f'{snitch} names the data centers itself; a new one needs GossipingPropertyFileSnitch')
    if layout.nodes[0].datacenter:
        return nodes
    if all(node.place == (DEFAULT_DATACENTER, DEFAULT_RACK) for node in nodes):
        return [dataclasses.replace(node, datacenter='', rack='') for node in nodes]
    print('SimpleSnitch knows one data center and rack, so the nodes first change to GossipingPropertyFileSnitch', flush=True)
    named = [dataclasses.replace(node, datacenter=DEFAULT_DATACENTER, rack=DEFAULT_RACK) for node in layout.nodes]
    in_parallel(named, lambda node: cluster.write_conf(node, cluster_config.node_files(layout, node)))
    cluster_settings.change(cluster, {'endpoint_snitch': 'GossipingPropertyFileSnitch'}, pause_s)
    layout.nodes, layout.datacenters = named, [DEFAULT_DATACENTER]
    cluster.save()
    return nodes


def discard_failed(cluster: Cluster, nodes: list[Node]) -> None:
    """A local node that did not start, and that the ring does not know, leaves nothing behind."""
    with contextlib.suppress(Failure):
        members = cluster.members(cluster.settled())
        failed = [node for node in nodes if not cluster.has_process(node) and node.address not in members]
        in_parallel(failed, cluster.erase)
        forget(cluster, failed)


def rebuild(cluster: Cluster, nodes: list[Node], source: str) -> None:
    steps = cluster.resume('rebuild')

    def rebuild_node(node: Node) -> str:
        started = time.monotonic()
        while cluster.ask(node, 'GET netstats')['rebuilding']:  # for an interrupted run
            pause(1)
        cluster.nodetool(node, 'rebuild', '--', source)
        steps.record(node)
        return f'{node.name} is rebuilt from {source} ({took(started)})'
    in_parallel([node for node in nodes if not steps.is_done(node)], rebuild_node,
                functools.partial(progress, cluster, 'rebuilding'))
    steps.finish()


def complete_datacenter(cluster: Cluster, nodes: list[Node], members: dict[str, Member]) -> str:
    """Returns what is left for the user to do."""
    layout, first = cluster.layout, cluster.settled()[0]
    source = members[first.address].datacenter
    fill = []
    if not cluster_keyspaces.moves_data(cluster):
        rebuild(cluster, nodes, source)
        # The rebuild reads only one data center, which may lack writes.
        fill = [f'{PROGRAM} ' + shlex.join(['nodetool', cluster.name, '--on', layout.new_datacenter, *command])
                for command in (['rebuild', source], ['repair'])]
    layout.seeds += [node.address for node in nodes[:SEEDS_PER_DATACENTER] if node.address not in layout.seeds]
    if not cluster_keyspaces.can_alter(cluster, first):
        rest = '\n    '.join([', and then run:', *fill]) if fill else f'.\n{cluster_keyspaces.await_replication(cluster)}'
        return ('The tool cannot log in to CQL, so it has altered no keyspace. '
                f'Give {", ".join(cluster_keyspaces.SYSTEM_REPLICAS)} and your own keyspaces replicas in {layout.new_datacenter} '
                f'with ALTER KEYSPACE{rest}')
    return cluster_keyspaces.advice_for_new(cluster, cluster_keyspaces.read(cluster, first),
                                            cluster_keyspaces.count(members.values()), layout.new_datacenter, fill)


def add(cluster: Cluster, nodes: list[Node], pause_s: int) -> None:
    """nodes: of one data center. Those of a new one bootstrap too, because SimpleStrategy gives them replicas at once."""
    layout = cluster.layout
    cluster_file.check_layout(dataclasses.replace(layout, nodes=[*cluster.others(*nodes), *nodes]))
    first = cluster.first_running(cluster.settled())
    cluster.refuse_departed()
    nodes = name_places(cluster, nodes, pause_s)
    if nodes[0].place[0] not in layout.populated_datacenters:
        cluster_keyspaces.warn_of_simple_strategy(cluster, first)
        layout.new_datacenter = nodes[0].datacenter
        layout.datacenters = list(dict.fromkeys([*layout.datacenters, layout.new_datacenter]))
    layout.nodes = [*cluster.others(*nodes), *nodes]
    layout.joining = sorted({*layout.joining, *(node.name for node in nodes)})
    try:
        join(cluster, nodes)
    except Failure:
        if not layout.remote:
            discard_failed(cluster, nodes)
        raise
    members = cluster.await_normal(nodes)
    cluster_keyspaces.adapt_system(cluster, running_members(cluster, layout.nodes, members),
                                   cluster_keyspaces.count(members.values()), {members[nodes[0].address].datacenter},
                                   convert=bool(layout.new_datacenter))
    advice = complete_datacenter(cluster, nodes, members) if layout.new_datacenter else ''
    update_peers(cluster)
    layout.joining = [node.name for node in cluster.others(*nodes) if node.name in layout.joining]
    layout.new_datacenter = ''
    cluster.save()
    if advice:
        print(advice)


def replace(cluster: Cluster, dead: Node, node: Node) -> None:
    layout = cluster.layout
    if dead.name not in layout.replacing:
        member = cluster.members(cluster.others(dead)).get(dead.address)
        if not member or member.state[0] == 'U':
            raise Failure(f'{dead.name} is {"up" if member else "not in the ring"}; only a dead member can be replaced')
        layout.replacing[dead.name] = dead.address
    layout.seeds = [node.address if seed == dead.address else seed for seed in layout.seeds]
    layout.nodes[layout.nodes.index(dead)] = node
    join(cluster, [node])
    del layout.replacing[node.name]
    update_peers(cluster)
    cluster.save()


# ---- Leaving ----

def await_decommission(cluster: Cluster, node: Node) -> None:
    """Waits for one that an interrupted run has begun. The other nodes see neither its first step nor its last."""
    while cluster.is_running(node) and cluster.mode(node) == 'LEAVING':
        pause(1)


def decommission(cluster: Cluster, nodes: list[Node], staying: list[Node], force: bool) -> None:
    def state_of(node: Node) -> str:
        member = cluster.members(staying).get(node.address)
        return member.state if member else ''

    def leave(node: Node) -> str:
        started = time.monotonic()
        await_decommission(cluster, node)
        while (state := state_of(node)) == 'UL':  # it has restarted, and the others have yet to cancel its change
            pause(1)
        if state and cluster.mode(node) != 'DECOMMISSIONED':
            try:
                cluster.nodetool(node, 'decommission', *(['--force'] if force else []))
            except Failure:
                if cluster.mode(node) not in ('LEAVING', 'DECOMMISSIONED'):
                    raise
                return leave(node)  # the request of the interrupted run came first
        return f'{node.name} has left the ring ({took(started)})'

    if nodes:
        print(f'decommissioning {", ".join(node.name for node in nodes)}', flush=True)
        in_parallel(nodes, leave, functools.partial(progress, cluster, 'leaving'))


def leave_ring(cluster: Cluster, nodes: list[Node], force: bool) -> None:
    members = {address: member for address, member in cluster.members(cluster.others(*nodes)).items() if member.state[1] != 'J'}
    staying = running_members(cluster, cluster.others(*nodes), members)
    leaving = [node for node in nodes if node.address in members]
    down = [node for node in leaving if members[node.address].state[0] != 'U']
    if down and not force:
        raise Failure(f'{down[0].name} is down. Start it, or if it is lost, replace it or remove it with --force')
    before = cluster_keyspaces.count(members.values())
    after = before - cluster_keyspaces.count(members[node.address] for node in leaving)
    affected = {members[node.address].datacenter if node in leaving else node.place[0] for node in nodes}
    if leaving and not force:
        cluster_keyspaces.check_remaining(cluster, cluster_keyspaces.read(cluster, staying[0]), before, after)
    for node in down:
        print(f'removing {node.name}, which is down', flush=True)
        cluster.nodetool(staying[0], 'removenode', members[node.address].host_id)
    if up := [node for node in leaving if node not in down]:
        # Logins need a quorum of system_auth in each data center, until its last node has left.
        cluster_keyspaces.adapt_system(cluster, staying, after | cluster_keyspaces.Counts(set(before)), affected)
        try:
            decommission(cluster, up, staying, force)
        except Failure:
            with contextlib.suppress(Failure):
                cluster_keyspaces.adapt_system(cluster, staying, cluster_keyspaces.count(cluster.members(staying).values()),
                                               affected)
            raise
    in_parallel([node for node in nodes if node not in leaving], functools.partial(await_decommission, cluster))
    cluster_keyspaces.adapt_system(cluster, staying, after, affected)


def remove(cluster: Cluster, nodes: list[Node], force: bool) -> None:
    if not cluster.others(*nodes):
        raise Failure(f'{nodes[0].name + " is the last node" if len(nodes) == 1 else "no node would remain"}; '
                      f'use {PROGRAM} destroy {cluster.name}', 2)
    members = cluster.members(cluster.others(*nodes))
    cluster.stop([node for node in nodes if node.address in members and members[node.address].state == 'UJ'])
    leave_ring(cluster, nodes, force)

    def erase(node: Node) -> None:
        try:
            cluster.erase(node)
        except Failure as e:
            if not force:
                raise Failure(f'{e}\n{node.name} has left the ring. Try again, or use --force to leave its files in place')
            warn(f'the files of {node.name} were not deleted: {e}')
    in_parallel(nodes, erase)
    forget(cluster, nodes)
    for node in nodes:
        print(f'{node.name} is gone')
