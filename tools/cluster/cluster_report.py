"""What create prints about the new cluster."""
import itertools
import shlex
from collections.abc import Iterator

from cluster_env import INSTALLED, PROGRAM, ROOT, Failure
from cluster_layout import Node
from cluster_ring import Cluster
from cluster_security import SUPERUSER

# Prints the microseconds of five connects to each address. A bare Debian host has bash, but no Python.
CONNECT = '''for address in "${@:2}"; do
    for _ in 1 2 3 4 5; do
        start=${EPOCHREALTIME/[.,]/}
        : <"/dev/tcp/$address/$1" || exit
        echo -n "$((${EPOCHREALTIME/[.,]/} - start)) "
    done
    echo
done'''


def routes(nodes: list[Node]) -> Iterator[tuple[Node, Node, str]]:
    """Pairs of nodes to measure: within each data center, between its racks, and to the other data centers."""
    groups = [[node for node in nodes if node.datacenter == name] for name in dict.fromkeys(n.datacenter for n in nodes)]
    for i, (first, *rest) in enumerate(groups):
        if rest:
            yield first, rest[0], f'within {first.datacenter}'
        racks: dict[str, Node] = {}
        for node in first, *rest:
            racks.setdefault(node.rack, node)
        for a, b in itertools.combinations(racks.values(), 2):
            yield a, b, f'to rack {b.rack} from rack {a.rack} in {a.datacenter}'
        for other, *_ in groups[i + 1:]:
            yield first, other, f'to {other.datacenter} from {first.datacenter}'


def print_latencies(cluster: Cluster) -> None:
    print('\nThere and back:')
    for source, group in itertools.groupby(routes(cluster.layout.nodes), lambda route: route[0]):
        _, targets, labels = zip(*group)
        try:
            lines = cluster.run(source, ['timeout', '--verbose', '60', 'bash', '-c', CONNECT, 'bash',
                                         cluster.layout.port('storage_port'), *(node.address for node in targets)])
        except Failure as e:
            print(f'    not measured: {e}')
            continue
        for label, line in zip(labels, lines.splitlines()):
            print(f'    {min(map(int, line.split())) / 1000:7.2f} ms  {label}')


def print_backups(cluster: Cluster) -> None:
    settings = cluster.layout.settings
    if not settings.get('backup_destination'):
        return
    print(f'\nBackups go to {settings["backup_destination"]}, schedule: {settings.get("backup_schedule", "none")}')
    try:
        cluster.nodetool(cluster.layout.nodes[0], 'listbackups')
    except Failure as e:
        print(f'The destination cannot be read: {e}')


def print_how_to_connect(cluster: Cluster) -> None:
    name, layout, security = cluster.name, cluster.layout, cluster.security
    first, last = layout.nodes[0], layout.nodes[-1]
    native, admin = layout.port('native_transport_port'), layout.port('admin_port')
    ports = f'{native} or {layout.port("rpc_port")}'
    cqlsh = shlex.join(['cqlsh', *(['--cqlshrc', str(security.cqlshrc)] if layout.secure else []), first.address,
                        *([native] if native != '9042' else [])])
    login = ['--ssl-ca', str(security.ca), '-u', SUPERUSER, '-pwf', str(security.passwords)] if layout.secure else []
    nodetool = ['nodetool', *(['-p', admin] if admin != '7199' else []), *login]
    if layout.own_network:
        place = (layout.clients or layout.nodes)[0]
        commands = {f'{place.name} {cqlsh}': f'any node will do, on port {ports}',
                    place.name: 'a shell, for whatever you want to run',
                    f'{last.name} {shlex.join(nodetool)} info': 'on a node'}
        print(f'\nPrograms reach the nodes from inside their network, for example from {place.address}:')
        for command, purpose in commands.items():
            print(f'    {PROGRAM} exec {name} {command:{max(map(len, commands))}}  {purpose}')
    else:
        nodes = ', '.join(node.address for node in layout.nodes) if layout.datacenters else f'127.0.0.1 to {last.address}'
        print(f'\nClients connect to any node ({nodes}, port {ports}), for example')
        for command in cqlsh, shlex.join([*nodetool, '-h', first.address, 'status']):
            print(f'    {"" if INSTALLED else "bin/"}{command}')
    if layout.secure:
        print(f'The password of {SUPERUSER} is in {security.passwords}. Clients must trust {security.ca}.')
    elif layout.remote and not layout.has_own_logins:
        print('The cluster has no passwords. Anyone who reaches a node can read and change all data.')
    host = layout.admin_address(first)
    url = f'{"https" if layout.secure else "http"}://{f"[{host}]" if ":" in host else host}:{admin}/'
    print(f'Dashboard, on every node:            {url}{" (inside their network)" if layout.own_network else ""}')
    print(f'See what the others do without one:  {PROGRAM} stop {name} {len(layout.nodes)}')
    print(f'The end of it:                       {PROGRAM} destroy {name}')


def print_quick_build_note() -> None:
    options = ROOT / 'build/meson-private/cmd_line.txt'
    if not INSTALLED and options.is_file() and 'whole_program = false' in options.read_text():
        print('\nThese nodes are a quick build, which is slower than a release. Before you measure their speed, run '
              'scripts/build and restart them.')
