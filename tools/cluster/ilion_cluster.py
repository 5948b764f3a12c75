#!/usr/bin/python3 -B
"""Usage: ilion-cluster COMMAND NAME [ARGUMENT...] [OPTION...]

Creates and operates Ilion clusters, on this machine or on hosts that it reaches by ssh.

Commands:
  create NAME                     three nodes on 127.0.0.1, 127.0.0.2, ..., or what -f or --hosts describes
  status NAME                     print nodetool status
  start NAME [NODE...]            start some nodes, or all
  stop NAME [NODE...]             stop some nodes, or all
  add NAME [DATACENTER [RACK]]    add a node, which streams its data from the others
  remove NAME NODE...             decommission nodes and delete their data
  replace NAME NODE               rebuild a lost node from the other replicas
  upgrade NAME [NODE...]          upgrade and restart one node at a time; stops at the first failure
  destroy NAME                    stop all nodes and delete their data; asks first for a cluster on hosts

Commands for a cluster on this machine:
  kill NAME NODE...               crash nodes
  pause NAME NODE...              freeze nodes, like a machine that hangs
  resume NAME NODE...             let paused nodes continue
  exec NAME HOST [COMMAND...]     run a command or a shell on a node or client, in the cluster's own network
  cut NAME NODE|DATACENTER...     disconnect nodes or data centers, in the cluster's own network
  heal NAME NODE|DATACENTER...    connect them again

Options:
  -f, --file FILE                 create: a cluster file of Ilion or CassAndGo (default: ./cassandgo.yaml, if it exists)
  --nodes N                       create: the number of nodes on this machine
  --vnodes N                      create: the number of tokens of each node (default: 256)
  --hosts HOST,...                create: the machines, as ssh names them
  --secure                        create: set up passwords, and TLS with a certificate authority of the cluster's own
  --backup-destination URL        create: where backups go, a directory or s3://BUCKET/PATH?endpoint=URL&region=NAME
  --backup-schedule WHEN          create: hourly, daily, weekly, an interval such as 6h, or a crontab line
  --backup-retention N|AGE        create: keep so many backups, or those up to an age such as 30d (default: all)
  --backup-continuous             create: upload the commit logs too, for nodetool restore --at
  --backup-credentials FILE       create: the bucket's credentials, for all nodes (default: from the AWS_* variables)
  --backup-key FILE               create: the key that encrypts the backups, for all nodes
  --package PATH                  create, upgrade: the hosts' Debian package or archive, or its directory (default: dist)
  --pause SECONDS                 upgrade: the time between two nodes, in which clients reconnect (default: 10)
  --host HOST                     add, replace: the machine for the new node
  --address ADDRESS               add, replace: the new node's address, if it is not the one that ssh connects to
  --force                         remove: also a node that is down, or one that a keyspace needs as a replica
  --yes                           destroy: do not ask
  -h, --help                      print this help
  --version                       print the version

NODE is a node's number, name, address or host.
"""
import dataclasses
import getopt
import importlib.util
import ipaddress
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable
from typing import NoReturn

import cluster_backup
import cluster_file
import cluster_report
from cluster_env import INSTALLED, PROGRAM, ROOT, VERSION_FILE, Failure, clusters_directory
from cluster_layout import Layout, Node, on_loopback
from cluster_nodes import LocalCluster
from cluster_packages import KINDS, Kind, find_package
from cluster_ring import Cluster
from cluster_ssh import RemoteCluster

Options = dict[str, str]
Command = Callable[[Cluster, list[str], Options], None]
CASSANDGO_FILE = 'cassandgo.yaml'
ANY = sys.maxsize


def usage(problem: str = '') -> NoReturn:
    print(f'{PROGRAM}: {problem}; see {PROGRAM} --help' if problem else help_text(), file=sys.stderr)
    sys.exit(2)


def help_text() -> str:
    return (__doc__ or '').strip().replace('ilion-cluster', PROGRAM)


def need_programs() -> None:
    """A checkout builds them."""
    if INSTALLED:
        if not (ROOT / 'bin/cassandra').exists():
            raise Failure('a cluster on this machine needs the package ilion')
        return
    subprocess.run([ROOT / 'scripts/setup', '--build'], check=True)
    if not (ROOT / 'build/server/iliond').exists():
        print('Building Ilion; the first time takes a minute or two.', flush=True)
    done = subprocess.run([ROOT / 'scripts/build', '--quiet', 'programs'], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True)
    if done.returncode:
        raise Failure(f'it does not build\n{done.stdout}')


def need(package: str, there: object) -> None:
    """Only what a file asks for: most clusters need no load balancer. A checkout installs it."""
    if not there and INSTALLED:
        raise Failure(f'this cluster needs the package {package}')
    if not there:
        subprocess.run([ROOT / 'scripts/setup', '--build', '--cluster'], check=True)


def number(options: Options, option: str, default: int, least: int, most: int) -> int:
    text = options.get(option, str(default))
    if not re.fullmatch('[0-9]{1,4}', text) or not least <= int(text) <= most:
        raise Failure(f'{option} is a number from {least} to {most}')
    return int(text)


def machine(option: str, text: str) -> str:
    if problem := cluster_file.machine_problem(text.strip()):
        raise Failure(f'{option} {problem}')
    return text.strip()


def package(options: Options, kinds: tuple[Kind, ...] = KINDS) -> pathlib.Path:
    return find_package(pathlib.Path(options.get('--package') or ('dist' if INSTALLED else ROOT / 'dist')), kinds)


def refuse_here(options: Options, *names: str) -> None:
    for name in names:
        if name in options:
            raise Failure(f'{name} is for a cluster on hosts; this one is on this machine')


def read_file(name: str, options: Options, machines: list[cluster_file.Machine]) -> Layout | None:
    """The file after -f, or CassAndGo's default file if it has this cluster."""
    path = pathlib.Path(options.get('--file', CASSANDGO_FILE))
    if '--file' not in options and ('--nodes' in options or not path.exists()):
        return None
    need('python3-yaml', importlib.util.find_spec('yaml'))
    try:
        layout = cluster_file.read(path, name, machines)
    except cluster_file.NoSuchCluster as e:
        if '--file' in options:
            raise
        print(f'{e}; the file is not used', flush=True)
        return None
    for note in dict.fromkeys(layout.notes):
        print(f'{path}: {note}', flush=True)
    return layout


def plan(name: str, options: Options) -> Layout:
    if '--nodes' in options and options.keys() & {'--file', '--hosts'}:
        usage('--nodes cannot be combined with -f or --hosts')
    machines = [(machine('--hosts', text), '') for text in options['--hosts'].split(',')] if '--hosts' in options else []
    layout = read_file(name, options, machines) or (
        cluster_file.on_machines(machines) if machines else on_loopback(number(options, '--nodes', 3, 1, 99)))
    cluster_file.check_layout(layout)
    layout.vnodes = number(options, '--vnodes', layout.vnodes, 1, 1536)
    layout.secure |= '--secure' in options
    cluster_backup.plan(layout, options)
    if layout.secure and (keys := layout.settings.keys() & {'authenticator', 'initial_superuser_password'}):
        raise Failure(f'a secured cluster sets {min(keys)} itself; remove it from the file')
    return layout


def create(home: pathlib.Path, options: Options) -> None:
    earlier = open_cluster(home).layout if home.exists() else Layout()
    if home.exists() and not earlier.creating:
        raise Failure(f"the cluster '{home.name}' is there already ({PROGRAM} destroy {home.name})")
    if home.name.startswith('-'):
        raise Failure("a cluster's name cannot begin with -")
    layout = plan(home.name, options)
    if earlier.creating and not layout.remote:
        raise Failure(f'the first attempt was on hosts; run {PROGRAM} destroy {home.name} first')
    cluster: Cluster
    if layout.remote:
        need('python3-yaml', importlib.util.find_spec('yaml'))
        cluster = RemoteCluster(home, layout)
        cluster.create(package(options), earlier)
    else:
        refuse_here(options, '--package')
        need('iproute2', shutil.which('ip') or not layout.own_network)
        need('haproxy', shutil.which('haproxy') or not layout.balancers)
        need_programs()
        cluster = LocalCluster(home, layout)
        cluster.create()
    if layout.datacenters:
        cluster_report.print_latencies(cluster)
    print(cluster.status(), end='')
    cluster_report.print_backups(cluster)
    cluster_report.print_how_to_connect(cluster)


def open_cluster(home: pathlib.Path) -> Cluster:
    if not home.is_dir():
        raise Failure(f"there is no cluster '{home.name}' ({PROGRAM} create {home.name})")
    file = home / 'cluster.json'  # clusters of the first release lack it
    layout = Layout.load(file) if file.exists() else on_loopback(len(list(home.glob('node*'))))
    return RemoteCluster(home, layout) if layout.remote else LocalCluster(home, layout)


def local(cluster: Cluster) -> LocalCluster:
    if not isinstance(cluster, LocalCluster):
        raise Failure(f"this command is for a cluster on this machine; '{cluster.name}' is on hosts")
    return cluster


def start(cluster: Cluster, names: list[str], options: Options) -> None:
    cluster.start(cluster.nodes(names) or cluster.layout.nodes)


def stop(cluster: Cluster, names: list[str], options: Options) -> None:
    cluster.stop(cluster.nodes(names) or cluster.layout.nodes)


def status(cluster: Cluster, names: list[str], options: Options) -> None:
    print(cluster.status(), end='')


def on_host(cluster: RemoteCluster, node: Node, options: Options) -> Node:
    """The node on the host that the options name, after that host has passed the checks."""
    if '--host' in options and options['--host'] != node.machine:
        node = dataclasses.replace(node, machine=machine('--host', options['--host']), address='')
    try:
        address = str(ipaddress.ip_address(options['--address'])) if '--address' in options else node.address
    except ValueError:
        raise Failure(f'--address is an address like 10.1.2.4, not {options["--address"]!a}') from None
    return cluster.examine_new(dataclasses.replace(node, address=address))


def add(cluster: Cluster, arguments: list[str], options: Options) -> None:
    layout = cluster.layout
    datacenter, rack = (arguments + ['', ''])[:2]
    beside = [node for node in layout.nodes if node.datacenter == (datacenter or layout.nodes[-1].datacenter)]
    if not beside:
        raise Failure(f"'{cluster.name}' has no datacenter '{datacenter}', but {', '.join(layout.datacenters)}")
    if not rack.isprintable() or rack != rack.strip() or (':' in rack and rack not in [node.rack for node in beside]):
        raise Failure(f'{rack!a} cannot be the name of a rack')
    name = f'node{max(int(node.name.removeprefix("node")) for node in layout.nodes) + 1}'
    node = Node(name, '', beside[-1].datacenter, rack or beside[-1].rack)
    if isinstance(cluster, RemoteCluster):
        if '--host' not in options:
            usage('add needs --host for a cluster on hosts')
        for other in layout.nodes:
            if other.machine == options['--host'] and other.name not in layout.joining:
                return print(f'{other.machine} is in the cluster already, as {other.name}')
            if other.machine == options['--host']:  # a failed attempt
                node = dataclasses.replace(other, datacenter=datacenter or other.datacenter, rack=rack or other.rack)
        cluster.add(on_host(cluster, node, options))
    else:
        refuse_here(options, '--host', '--address')
        address = ipaddress.ip_address(beside[-1].address) + 1
        while str(address) in [host.address for host in layout.hosts]:
            address += 1
        local(cluster).add(dataclasses.replace(node, address=str(address)))


def remove(cluster: Cluster, names: list[str], options: Options) -> None:
    for node in cluster.nodes(names):
        cluster.remove(node, '--force' in options)
        print(f'{node.name} is gone')


def replace(cluster: Cluster, names: list[str], options: Options) -> None:
    [dead] = cluster.nodes(names)
    if isinstance(cluster, RemoteCluster):
        cluster.replace(dead, on_host(cluster, dead, options))
    else:
        refuse_here(options, '--host', '--address')
        cluster.replace(dead, dead)


def upgrade(cluster: Cluster, names: list[str], options: Options) -> None:
    nodes, pause_s = cluster.nodes(names) or cluster.layout.nodes, number(options, '--pause', 10, 0, 3600)
    if isinstance(cluster, RemoteCluster):
        cluster.use_package(package(options, (cluster.kind,)))
    else:
        refuse_here(options, '--package')
        need_programs()
    cluster.upgrade(nodes, pause_s)


def send(how: str) -> Command:
    def command(cluster: Cluster, names: list[str], options: Options) -> None:
        for node in cluster.nodes(names):
            if not local(cluster).signal(node, how):
                raise Failure(f'{node.name} does not run')
    return command


def connect(connected: bool) -> Command:
    def command(cluster: Cluster, names: list[str], options: Options) -> None:
        datacenters = cluster.layout.datacenters
        for name in names:
            port = f'wan{datacenters.index(name)}' if name in datacenters else cluster.host(name).name
            local(cluster).own_network().connect(port, connected)
    return command


def execute(cluster: Cluster, arguments: list[str], options: Options) -> None:
    inside = local(cluster).own_network().inside(cluster.host(arguments[0]).name)
    os.execvp(inside[0], [*inside, *(arguments[1:] or [os.environ.get('SHELL', 'sh')])])


def destroy(cluster: Cluster, names: list[str], options: Options) -> None:
    if cluster.layout.remote and '--yes' not in options:
        print(f"This deletes all data and snapshots of '{cluster.name}' on {', '.join(n.machine for n in cluster.layout.nodes)}.")
        print("Type the cluster's name to continue: ", end='', flush=True)
        if sys.stdin.readline().strip() != cluster.name:
            raise Failure('nothing was deleted; a script can confirm with --yes')
    cluster.destroy()
    print(f"the cluster '{cluster.name}' is gone")


# The function, the least and the most arguments after NAME, and the options.
COMMANDS: dict[str, tuple[Command | None, int, int, list[str]]] = {
    'create': (None, 0, 0, ['file=', 'nodes=', 'vnodes=', 'hosts=', 'secure', 'package=', *cluster_backup.OPTIONS]),
    'status': (status, 0, 0, []),
    'start': (start, 0, ANY, []),
    'stop': (stop, 0, ANY, []),
    'add': (add, 0, 2, ['host=', 'address=']),
    'remove': (remove, 1, ANY, ['force']),
    'replace': (replace, 1, 1, ['host=', 'address=']),
    'upgrade': (upgrade, 0, ANY, ['package=', 'pause=']),
    'destroy': (destroy, 0, 0, ['yes']),
    'kill': (send('KILL'), 1, ANY, []),
    'pause': (send('STOP'), 1, ANY, []),
    'resume': (send('CONT'), 1, ANY, []),
    'exec': (execute, 1, ANY, []),
    'cut': (connect(False), 1, ANY, []),
    'heal': (connect(True), 1, ANY, []),
}


def dispatch(words: list[str]) -> None:
    verb = words[0] if words else ''
    command, least, most, known = COMMANDS.get(verb, (None, 0, 0, []))
    own = words[:3] if verb == 'exec' else words  # the rest belongs to the program that it runs
    try:
        found, arguments = getopt.gnu_getopt(own, 'hf:' if verb == 'create' else 'h', ['help', 'version', *known])
    except getopt.GetoptError as e:
        usage(str(e))
    options = {{'-f': '--file', '-h': '--help'}.get(option, option): value for option, value in found}
    if '--help' in options or verb == 'help':
        return print(help_text())
    if '--version' in options:
        return print('ilion-cluster (Ilion)', VERSION_FILE.read_text().strip())
    arguments += words[len(own):]
    if verb not in COMMANDS or not least <= len(arguments) - 2 <= most:
        usage()
    if not re.fullmatch('[A-Za-z0-9_-]+', arguments[1]):
        raise Failure("a cluster's name has letters, digits, - and _ only")
    home = clusters_directory() / arguments[1]
    if command:
        command(open_cluster(home), arguments[2:], options)
    else:
        create(home, options)


def main() -> None:
    os.environ['PATH'] = f'{ROOT}/bin:{os.environ.get("PATH", os.defpath)}:/usr/sbin:/sbin'  # which ordinary users may lack
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        dispatch(sys.argv[1:])
    except (Failure, OSError) as e:
        print(f'{PROGRAM}: {e}', file=sys.stderr)
        sys.exit(e.status if isinstance(e, Failure) else 1)
    except subprocess.CalledProcessError as e:
        sys.exit(e.returncode)
    except KeyboardInterrupt:
        sys.exit(130)


if __name__ == '__main__':
    main()
