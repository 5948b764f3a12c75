#!/usr/bin/python3 -B
"""Usage: ilion-cluster COMMAND NAME [ARGUMENT...] [OPTION...]

Creates and operates Ilion clusters, on this machine or on hosts that it reaches by ssh.

Commands:
  create NAME                     three nodes on 127.0.0.1, 127.0.0.2, ..., or what -f or --hosts describes
  status NAME                     print nodetool status
  start NAME [NODE...]            start some nodes, or all
  stop NAME [NODE...]             stop some nodes, or all
  restart NAME [NODE...]          restart one node at a time, each while all others are up
  set NAME KEY=VALUE...           check settings, and restart one node at a time with them; undone if a node does not return
  nodetool NAME COMMAND...        run nodetool on each node in turn
  add NAME [DATACENTER [RACK]]    add nodes, which stream their data from the others; with --count also a new data center
  remove NAME NODE|DATACENTER...  decommission nodes or a data center, and delete their data
  replace NAME NODE               rebuild a lost node from the other replicas
  upgrade NAME [NODE...]          upgrade and restart one node at a time; stops at the first failure
  renew NAME                      renew the certificates of a secured cluster, without a restart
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
  --vnodes N                      create: the number of tokens of each node (default: 16)
  --hosts HOST,...                create: the machines, as ssh names them
  --secure                        create: passwords, and TLS with the cluster's own certificate authority (default on hosts)
  --insecure                      create: neither, so that anyone who reaches a node can read and change all data
  --auto-replace                  create: a node that has lost its disk replaces itself when it starts
  --backup-destination URL        create: where backups go, a directory or s3://BUCKET/PATH?endpoint=URL&region=NAME
  --backup-schedule WHEN          create: hourly, daily, weekly, an interval such as 6h, or a crontab line
  --backup-retention N|AGE        create: keep so many scheduled backups, or those up to an age such as 30d (default: all)
  --backup-continuous             create: upload the commit logs too, for nodetool restore --at
  --backup-credentials FILE       create: the bucket's credentials, for all nodes (default: from the AWS_* variables)
  --backup-key FILE               create: the key that encrypts the backups, for all nodes
  --package PATH                  create, upgrade: the hosts' Debian package or archive, or its directory (default: dist)
  --pause SECONDS                 restart, set, upgrade, add: the time between two restarts (default: 10)
  --count N                       add: the number of nodes, which join together (default: 1, or one for each host)
  --racks RACK,...                add: their racks; each node goes to the one with the fewest (default: those that exist)
  --host HOST,...                 add, replace: the machines for the new nodes
  --address ADDRESS,...           add, replace: the new nodes' addresses, if they are not those that ssh connects to
  --on NODE,...                   nodetool: only these nodes; it stands before the command
  --days N                        renew: how long the certificates last (default: 3650)
  --within DAYS                   renew: only if a certificate expires within this time
  --stop-all                      upgrade: stop all nodes, upgrade them and start them; needed to skip a release
  --force                         remove: also a node that is down, or one that a keyspace needs as a replica
  --yes                           destroy: do not ask
  -h, --help                      print this help
  --version                       print the version

NODE is a node's number, name, address or host. The name of a data center stands for its nodes.
One run at a time can change a cluster. Repeat a command that failed or was interrupted, and it continues.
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
import cluster_maintenance
import cluster_placement
import cluster_report
import cluster_rolling
import cluster_settings
import cluster_topology
from cluster_env import INSTALLED, PROGRAM, ROOT, VERSION_FILE, Failure, clusters_directory, warn
from cluster_layout import Layout, Node, on_loopback
from cluster_lock import locked
from cluster_nodes import LocalCluster
from cluster_packages import KINDS, Kind, find_package
from cluster_ring import Cluster
from cluster_security import VALID_DAYS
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
        print('Building Ilion; the first time takes about two minutes on two cores.', flush=True)
    done = subprocess.run([ROOT / 'scripts/build', '--quick', '--quiet', 'programs'],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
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
    if options.keys() >= {'--secure', '--insecure'}:
        usage('--secure cannot be combined with --insecure')
    machines = [(machine('--hosts', text), '') for text in options['--hosts'].split(',')] if '--hosts' in options else []
    layout = read_file(name, options, machines) or (
        cluster_file.on_machines(machines) if machines else on_loopback(number(options, '--nodes', 3, 1, 99)))
    cluster_file.check_layout(layout)
    layout.vnodes = number(options, '--vnodes', layout.vnodes, 1, 1536)
    layout.secure = (layout.secure or '--secure' in options) and '--insecure' not in options
    if '--auto-replace' in options:
        layout.settings['auto_replace'] = True
    if 'node_name' in layout.settings:
        raise Failure('each node has a node_name of its own, which the tool sets; remove it from the file')
    cluster_backup.plan(layout, options)
    if layout.secure and (keys := layout.settings.keys() & {'authenticator', 'initial_superuser_password'}):
        raise Failure(f'a secured cluster sets {min(keys)} itself; remove it from the file, or use --insecure to set up your own')
    return layout


def create(home: pathlib.Path, options: Options) -> None:
    earlier = open_cluster(home).layout
    if earlier.nodes and not earlier.creating:
        raise Failure(f"the cluster '{home.name}' is there already ({PROGRAM} destroy {home.name})")
    if home.name.startswith('-'):
        raise Failure("a cluster's name cannot begin with -")
    layout = plan(home.name, options)
    if earlier.creating and not (earlier.remote and layout.remote) and earlier != dataclasses.replace(layout, creating=True):
        raise Failure(f'the first attempt {"was on hosts" if earlier.remote else "had other nodes or options"}; '
                      f'run {PROGRAM} destroy {home.name} first')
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
    if isinstance(cluster, LocalCluster):
        cluster_report.print_quick_build_note()


def open_cluster(home: pathlib.Path) -> Cluster:
    file = home / 'cluster.json'
    if file.exists():
        layout = Layout.load(file)
    else:  # as the first release made it
        layout = dataclasses.replace(on_loopback(len(list(home.glob('node*')))), vnodes=256)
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
    members = {}
    try:
        print(cluster.status(), end='', flush=True)
        if advice := cluster.advice_for_departed():
            warn(advice)
        if cluster.layout.secure:
            members = cluster.members(cluster.layout.nodes)
    finally:  # an expired certificate may be why it failed
        cluster_maintenance.warn_of_expiry(cluster, [node for node in cluster.layout.nodes if not node.machine or (
            node.address in members and members[node.address].state[0] == 'U')])


def on_hosts(cluster: RemoteCluster, nodes: list[Node], options: Options) -> list[Node]:
    """The nodes with their addresses, after their hosts have passed the checks."""
    if '--address' not in options:
        return cluster.examine_new(nodes)
    try:
        addresses = [str(ipaddress.ip_address(text.strip())) for text in options['--address'].split(',')]
    except ValueError:
        raise Failure(f'--address is an address like 10.1.2.4, not {options["--address"]!a}') from None
    machines = hosts(options) or [nodes[0].machine]
    if len(addresses) != len(machines):
        raise Failure('--address needs one address for each host')
    return cluster.examine_new([dataclasses.replace(node, address=addresses[machines.index(node.machine)]) for node in nodes])


def hosts(options: Options) -> list[str]:
    names = [machine('--host', text) for text in options['--host'].split(',')] if '--host' in options else []
    return list(dict.fromkeys(names))


def pause_s(options: Options) -> int:
    return number(options, '--pause', 10, 0, 3600)


def add(cluster: Cluster, arguments: list[str], options: Options) -> None:
    if arguments and arguments[0].isdigit() and arguments[0] not in cluster.layout.datacenters and '--count' not in options:
        options['--count'] = arguments.pop(0)
    datacenter, rack = (arguments + ['', ''])[:2]
    if rack and '--racks' in options:
        usage('RACK cannot be combined with --racks')
    machines = hosts(options)
    count = number(options, '--count', len(machines) or 1, 1, cluster_file.MOST_NODES)
    if not cluster.layout.remote:
        refuse_here(options, '--host', '--address')
    elif count != len(machines):
        usage('add needs --host for a cluster on hosts' + (', with one host for each node' if count > 1 or machines else ''))
    racks = [name.strip() for name in options['--racks'].split(',')] if '--racks' in options else [rack] if rack else []
    order = cluster_placement.Order(datacenter, racks, machines or [''] * count, '--count' in options or count > 1)
    if nodes := cluster_placement.plan(cluster.name, cluster.layout, order):
        cluster_topology.add(cluster, on_hosts(cluster, nodes, options) if isinstance(cluster, RemoteCluster) else nodes,
                             pause_s(options))


def remove(cluster: Cluster, names: list[str], options: Options) -> None:
    cluster_topology.remove(cluster, cluster.nodes(names), '--force' in options)


def replace(cluster: Cluster, names: list[str], options: Options) -> None:
    dead, *more = cluster.nodes(names)
    if more or len(hosts(options)) > 1:
        usage('replace takes one node and one host')
    node = dead
    if isinstance(cluster, RemoteCluster):
        if hosts(options) not in ([], [dead.machine]):
            node = dataclasses.replace(dead, machine=hosts(options)[0], address='')
        [node] = on_hosts(cluster, [node], options)
    else:
        refuse_here(options, '--host', '--address')
    cluster_topology.replace(cluster, dead, node)


def restart(cluster: Cluster, names: list[str], options: Options) -> None:
    cluster_rolling.restart(cluster, cluster.nodes(names) or cluster.layout.nodes, pause_s(options))


def upgrade(cluster: Cluster, names: list[str], options: Options) -> None:
    nodes, pause = cluster.nodes(names) or cluster.layout.nodes, pause_s(options)
    if names and '--stop-all' in options:
        usage('--stop-all upgrades all nodes, and takes no NODE')
    if isinstance(cluster, RemoteCluster):
        cluster.use_package(package(options, (cluster.kind,)))
    else:
        refuse_here(options, '--package')
        need_programs()
    cluster.refuse_departed()
    if '--stop-all' in options:
        cluster_rolling.upgrade_at_once(cluster)
    else:
        cluster_rolling.Upgrade(cluster).run(nodes, pause)
    if not names:
        cluster.adopt_secret(cluster.layout.nodes)
        cluster.save()


def set_settings(cluster: Cluster, assignments: list[str], options: Options) -> None:
    cluster_settings.change(cluster, cluster_settings.parse(assignments), pause_s(options))


def nodetool(cluster: Cluster, arguments: list[str], options: Options) -> None:
    nodes = cluster.nodes(options['--on'].split(',')) if '--on' in options else cluster.layout.nodes
    cluster_maintenance.nodetool(cluster, nodes, arguments)


def renew(cluster: Cluster, names: list[str], options: Options) -> None:
    cluster_maintenance.renew(cluster, number(options, '--days', VALID_DAYS, 1, 9999),
                              number(options, '--within', 0, 0, 9999) if '--within' in options else None)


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
    'create': (None, 0, 0, ['file=', 'nodes=', 'vnodes=', 'hosts=', 'secure', 'insecure', 'auto-replace', 'package=',
                            *cluster_backup.OPTIONS]),
    'status': (status, 0, 0, []),
    'start': (start, 0, ANY, []),
    'stop': (stop, 0, ANY, []),
    'restart': (restart, 0, ANY, ['pause=']),
    'set': (set_settings, 1, ANY, ['pause=']),
    'nodetool': (nodetool, 1, ANY, ['on=']),
    'add': (add, 0, 2, ['count=', 'nodes=', 'racks=', 'host=', 'hosts=', 'address=', 'pause=']),
    'remove': (remove, 1, ANY, ['force']),
    'replace': (replace, 1, 1, ['host=', 'address=']),
    'upgrade': (upgrade, 0, ANY, ['package=', 'pause=', 'stop-all']),
    'renew': (renew, 0, 0, ['days=', 'within=']),
    'destroy': (destroy, 0, 0, ['yes']),
    'kill': (send('KILL'), 1, ANY, []),
    'pause': (send('STOP'), 1, ANY, []),
    'resume': (send('CONT'), 1, ANY, []),
    'exec': (execute, 1, ANY, []),
    'cut': (connect(False), 1, ANY, []),
    'heal': (connect(True), 1, ANY, []),
}
# These change no node and no file, so they run beside another command.
UNLOCKED = {'status', 'kill', 'pause', 'resume', 'exec', 'cut', 'heal'}
SYNONYMS = {'add': {'--nodes': '--count', '--hosts': '--host'}}  # as create names them


def parse_words(verb: str, words: list[str], known: list[str]) -> tuple[Options, list[str]]:
    """The words after the command of exec and nodetool belong to that program."""
    short, long = 'hf:' if verb == 'create' else 'h', ['help', 'version', *known]
    try:
        if verb == 'nodetool':
            found, rest = getopt.getopt(words[1:], short, long)
            more, command = getopt.getopt(rest[1:], short, long)
            found, arguments = found + more, [verb, *rest[:1], *command]
        else:
            own = words[:3] if verb == 'exec' else words
            found, arguments = getopt.gnu_getopt(own, short, long)
            arguments += words[len(own):]
    except getopt.GetoptError as e:
        usage(str(e))
    names = {'-f': '--file', '-h': '--help'} | SYNONYMS.get(verb, {})
    options: Options = {}
    for option, value in [(names.get(option, option), value) for option, value in found]:
        options[option] = f'{options[option]},{value}' if option in options and option in ('--host', '--address', '--on') else value
    return options, arguments


def dispatch(words: list[str]) -> None:
    verb = words[0] if words else ''
    command, least, most, known = COMMANDS.get(verb, (None, 0, 0, []))
    options, arguments = parse_words(verb, words, known)
    if '--help' in options or verb == 'help':
        return print(help_text())
    if '--version' in options:
        return print('ilion-cluster (Ilion)', VERSION_FILE.read_text().strip())
    if verb not in COMMANDS or not least <= len(arguments) - 2 <= most:
        usage()
    name, arguments = arguments[1], arguments[2:]
    if not re.fullmatch('[A-Za-z0-9_-]+', name):
        raise Failure("a cluster's name has letters, digits, - and _ only")
    home = clusters_directory() / name
    if command and not home.is_dir():
        raise Failure(f"there is no cluster '{name}' ({PROGRAM} create {name})")
    if command and (verb in UNLOCKED or (verb == 'nodetool' and cluster_maintenance.is_report(arguments))):
        return command(open_cluster(home), arguments, options)
    with locked(home, verb):
        if command:
            command(open_cluster(home), arguments, options)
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
