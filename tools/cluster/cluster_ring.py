"""What is done to a cluster, wherever its nodes run. Subclasses say how a single node is reached."""
import abc
import collections
import concurrent.futures
import contextlib
import dataclasses
import ipaddress
import pathlib
import re
import subprocess
import sys
import time
from collections.abc import Callable

import cluster_backup
import cluster_config
from cluster_env import PROGRAM, Failure
from cluster_layout import Host, Layout, Node
from cluster_security import SUPERUSER, Login, Security

PATIENCE_S = 120
AUTH_REPLICAS = 3

# The first two lines of the input are the role and its password, the rest are statements.
CQLSH = r'''set -e; file=$(mktemp); trap 'rm -f "$file"' EXIT; read -r role; read -r password
printf '[plain_text_auth]\nusername = %s\npassword = %s\n' "$role" "$password" >"$file"
SSL_CERTFILE=$0 cqlsh --cqlshrc /dev/null --credentials "$file" --ssl --request-timeout 60 "$@"'''


@dataclasses.dataclass(frozen=True)
class Member:
    """A line of nodetool status."""
    state: str
    host_id: str
    datacenter: str


def parse_status(text: str) -> dict[str, Member]:
    """By address."""
    members, datacenter = {}, ''
    for line in text.splitlines():
        if line.startswith('Datacenter: '):
            datacenter = line.removeprefix('Datacenter: ')
        elif found := re.match(r'([UD?][NLJM]) +(\S+) .*?([0-9a-f]{8}-[0-9a-f-]{27})', line):
            members[str(ipaddress.ip_address(found[2]))] = Member(found[1], found[3], datacenter)
    return members


def in_parallel(nodes: list[Node], step: Callable[[Node], str | None]) -> None:
    """Prints what each step returns as soon as it ends. Fails after all have ended, with every error."""
    with concurrent.futures.ThreadPoolExecutor(len(nodes) or 1) as pool:
        steps = [pool.submit(step, node) for node in nodes]
        for done in concurrent.futures.as_completed(steps):
            if not isinstance(done.exception(), Failure) and done.result():
                print(done.result(), flush=True)
    if errors := [str(done.exception()) for done in steps if done.exception()]:
        raise Failure('\n'.join(errors))


def retry(attempt: Callable[[], object]) -> None:
    end = time.monotonic() + PATIENCE_S
    while True:
        try:
            attempt()
            return
        except Failure:
            if time.monotonic() > end:
                raise
        time.sleep(0.2)


def took(started: float) -> str:
    return f'{time.monotonic() - started:.1f} s'


class Cluster(abc.ABC):
    """Every method can be called again after it has failed."""

    defaults: dict[str, object] = {}  # settings of every node

    def __init__(self, home: pathlib.Path, layout: Layout):
        self.name, self.home, self.layout = home.name, home, layout
        self.file = home / 'cluster.json'
        self.security = Security(home)

    # ---- What depends on where the nodes run ----

    @abc.abstractmethod
    def run(self, node: Node, command: list[str], data: str = '') -> str:
        """The output of a command on the node's machine. Secrets go into data, which is its input."""

    @abc.abstractmethod
    def conf(self, node: Node) -> pathlib.Path:
        """The directory of cassandra.yaml on the node's machine."""

    @abc.abstractmethod
    def read_yaml(self, node: Node) -> str: ...

    @abc.abstractmethod
    def write_conf(self, node: Node, files: dict[str, str]) -> None:
        """Other users cannot read the files."""

    @abc.abstractmethod
    def prepare(self, node: Node) -> None:
        """Gives a new node its programs, its directories and the default configuration."""

    @abc.abstractmethod
    def runs(self, node: Node) -> bool: ...

    @abc.abstractmethod
    def launch(self, node: Node) -> None:
        """Returns when the node serves clients."""

    @abc.abstractmethod
    def stop(self, nodes: list[Node]) -> None: ...

    @abc.abstractmethod
    def erase(self, node: Node) -> None:
        """Stops the node and deletes its data."""

    @abc.abstractmethod
    def destroy(self) -> None: ...

    def is_upgraded(self, node: Node) -> bool:
        return False

    def upgrade_node(self, node: Node) -> None:
        self.stop([node])

    def names_of(self, node: Node) -> list[str]:
        return [node.address]

    # ---- One node ----

    def save(self) -> None:
        self.layout.store(self.file)

    def host(self, name: str) -> Host:
        for host in self.layout.hosts:
            if name in (host.name, host.name.removeprefix('node'), host.address, getattr(host, 'machine', '') or None):
                return host
        raise Failure(f"'{self.name}' has no '{name}', but {', '.join(h.name for h in self.layout.hosts)}")

    def nodes(self, names: list[str]) -> list[Node]:
        hosts = list(dict.fromkeys(map(self.host, names)))
        for host in hosts:
            if not isinstance(host, Node):
                raise Failure(f'{host.name} is no node')
        return [host for host in hosts if isinstance(host, Node)]

    def others(self, node: Node) -> list[Node]:
        return [other for other in self.layout.nodes if other.name != node.name]

    def nodetool(self, node: Node, *arguments: str, login: Login | None = None) -> str:
        command = ['nodetool', '-h', str(self.layout.settings.get('admin_address') or node.address),
                   '-p', self.layout.port('admin_port')]
        if arguments == ('status',):  # a node that hangs must not make the tool hang
            command = ['timeout', '--verbose', '60', *command]
        if not self.layout.secure:
            return self.run(node, [*command, *arguments])
        role, password = login or self.security.login(SUPERUSER)
        return self.run(node, [*command, '--ssl-ca', str(self.conf(node) / 'ca.pem'), '-u', role, *arguments], password + '\n')

    def cql(self, node: Node, login: Login, *statements: str) -> None:
        self.run(node, ['sh', '-c', CQLSH, str(self.conf(node) / 'ca.pem'), node.address,
                        self.layout.port('native_transport_port')], '\n'.join([*login, *statements, '']))

    def configure(self, node: Node, settings: dict[str, object], files: dict[str, str]) -> None:
        self.write_conf(node, files | {'cassandra.yaml': cluster_config.set_keys(self.read_yaml(node), settings)})

    def make_node(self, node: Node) -> None:
        self.prepare(node)
        settings = self.defaults | cluster_config.node_settings(self.name, self.layout, node)
        settings |= cluster_backup.file_settings(self.layout, self.conf(node))
        files = cluster_config.node_files(self.layout, node) | self.layout.backup_files
        if self.layout.secure:
            settings |= self.security.settings(self.conf(node))
            files |= self.security.node_files(self.names_of(node))
        self.configure(node, cluster_config.overlay(settings, self.layout.settings), files)

    def is_running(self, node: Node) -> bool:
        """False also for a machine that cannot be reached."""
        with contextlib.suppress(Failure):
            return self.runs(node)
        return False

    def start_node(self, node: Node) -> str:
        if self.runs(node):
            return f'{node.name} runs already'
        started = time.monotonic()
        self.launch(node)
        place = f'{node.datacenter} {node.rack}, ' if node.datacenter else ''
        return f'{node.name} runs on {node.address} ({place}{took(started)})'

    # ---- The ring ----

    def start(self, nodes: list[Node]) -> None:
        """Seeds first, which the others ask. One seed that runs is enough for them."""
        seeds, errors = [node for node in nodes if node.address in self.layout.seeds], []
        for group in seeds, [node for node in nodes if node not in seeds]:
            try:
                in_parallel(group, self.start_node)
            except Failure as e:
                errors.append(str(e))
                if not any(map(self.is_running, seeds)):
                    break
        if errors:
            raise Failure('\n'.join(errors))

    def first_running(self, nodes: list[Node]) -> Node:
        errors = [f"no node of '{self.name}' runs"]
        for node in nodes:
            try:
                if self.runs(node):
                    return node
            except Failure as e:
                errors.append(str(e))
        raise Failure('\n'.join(errors))

    def status(self, nodes: list[Node] | None = None) -> str:
        """nodetool status of the first node that runs."""
        return self.nodetool(self.first_running(nodes or self.layout.nodes), 'status')

    def check_health(self, nodes: list[Node], login: Login | None = None) -> None:
        """Each of the nodes must see all of them up and normal."""
        def check(node: Node) -> None:
            status = self.nodetool(node, 'status', login=login)
            up = [address for address, member in parse_status(status).items() if member.state == 'UN']
            if missing := [other.name for other in nodes if other.address not in up]:
                raise Failure(f'{node.name} does not see {", ".join(missing)} up and normal\n{status}')
        in_parallel(nodes, check)

    def wait_for_health(self, nodes: list[Node], login: Login | None = None) -> None:
        retry(lambda: self.check_health(nodes, login))

    def bring_up(self) -> None:
        if self.layout.secure:
            self.security.create(self.name)
        in_parallel(self.layout.nodes, self.make_node)
        self.start(self.layout.nodes)
        if self.layout.secure:
            self.create_superuser()
        self.wait_for_health(self.layout.nodes)

    # ---- Roles ----

    def create_superuser(self) -> None:
        started, node = time.monotonic(), self.layout.nodes[0]
        superuser, first = self.security.login(SUPERUSER), self.security.login('cassandra')
        try:
            self.cql(node, superuser)
        except Failure:
            self.wait_for_health(self.layout.nodes, first)
            replication = self.auth_replication(parse_status(self.nodetool(node, 'status', login=first)))
            self.cql(node, first, replication, f"CREATE ROLE IF NOT EXISTS {SUPERUSER} WITH PASSWORD = '{superuser[1]}' "
                                               'AND LOGIN = true AND SUPERUSER = true;')
        self.wait_for_health(self.layout.nodes)
        self.cql(node, superuser, 'DROP ROLE IF EXISTS cassandra;')
        self.nodetool(node, 'repair', 'system_auth')
        print(f'created the superuser {SUPERUSER} and replicated system_auth ({took(started)})', flush=True)

    @staticmethod
    def auth_replication(members: dict[str, Member]) -> str:
        counts = collections.Counter(member.datacenter.replace("'", "''") for member in members.values())
        factors = ''.join(f", '{name}': {min(count, AUTH_REPLICAS)}" for name, count in sorted(counts.items()))
        return f"ALTER KEYSPACE system_auth WITH replication = {{'class': 'NetworkTopologyStrategy'{factors}}};"

    def replicate_roles(self, changed: Node, members: dict[str, Member]) -> None:
        """Adapts system_auth to a ring of these members, if the node that came or went changes its replica count."""
        peers = [node for node in self.others(changed) if node.datacenter == changed.datacenter]
        if self.layout.secure and len(peers) < AUTH_REPLICAS:
            self.cql(self.first_running(self.others(changed)), self.security.login(SUPERUSER), self.auth_replication(members))
            if changed.address in members:
                self.nodetool(changed, 'repair', 'system_auth')

    # ---- Changes of the ring ----

    def update_peers(self, changed: Node) -> None:
        """Writes the seeds and the topology into the files of the other nodes."""
        def update(node: Node) -> None:
            try:
                self.configure(node, cluster_config.seed_settings(self.layout, node),
                               cluster_config.topology_files(self.layout))
            except (Failure, OSError) as e:
                print(f'{PROGRAM}: warning: {node.name} keeps its old list of seeds: {e}', file=sys.stderr)
        in_parallel(self.others(changed), update)

    def join(self, node: Node) -> None:
        """Starts a node that the layout has and the ring lacks."""
        self.save()
        self.make_node(node)
        print(self.start_node(node), flush=True)
        self.update_peers(node)
        if self.layout.secure:
            self.replicate_roles(node, parse_status(self.status(self.others(node))))

    def replace(self, dead: Node, node: Node) -> None:
        if dead.name not in self.layout.replacing:
            member = parse_status(self.status(self.others(dead))).get(dead.address)
            if not member or member.state[0] == 'U':
                raise Failure(f'{dead.name} is {"up" if member else "not in the ring"}; only a dead member can be replaced')
            self.layout.replacing[dead.name] = dead.address
        self.layout.seeds = [node.address if seed == dead.address else seed for seed in self.layout.seeds]
        self.layout.nodes[self.layout.nodes.index(dead)] = node
        self.join(node)
        del self.layout.replacing[node.name]
        self.configure(node, cluster_config.seed_settings(self.layout, node), {})
        self.save()

    def decommission(self, node: Node, members: dict[str, Member], force: bool) -> None:
        """system_auth gives up a replica first, or the node would refuse to leave a small data center."""
        remaining = {address: member for address, member in members.items() if address != node.address}
        if any(member.datacenter == members[node.address].datacenter for member in remaining.values()):
            self.replicate_roles(node, remaining)
        try:
            self.nodetool(node, 'decommission', *(['--force'] if force else []))
        except Failure:
            self.replicate_roles(node, members)
            raise

    def remove(self, node: Node, force: bool) -> None:
        others = self.others(node)
        if not others:
            raise Failure(f'{node.name} is the last node; use {PROGRAM} destroy {self.name}', 2)
        members = parse_status(self.status(others))
        member = members.get(node.address)
        if member and member.state[0] == 'U':
            self.decommission(node, members, force)
        elif member and force:
            self.nodetool(self.first_running(others), 'removenode', member.host_id)
        elif member:
            raise Failure(f'{node.name} is down. Start it, or if it is lost, replace it or remove it with --force')
        members.pop(node.address, None)
        self.replicate_roles(node, members)
        try:
            self.erase(node)
        except Failure as e:
            if not force:
                raise Failure(f'{e}\n{node.name} has left the ring. Try again, or use --force to leave its files in place')
            print(f'{PROGRAM}: warning: the files of {node.name} were not deleted: {e}', file=sys.stderr)
        self.forget(node)
        self.update_peers(node)

    def forget(self, node: Node) -> None:
        """Another node becomes a seed in its place, of the same data center if possible."""
        self.layout.nodes.remove(node)
        seeds = self.layout.seeds
        if node.address in seeds:
            seeds.remove(node.address)
            candidates = [other for other in self.layout.nodes if other.address not in seeds]
            seeds += [other.address for other in candidates if other.datacenter == node.datacenter or not seeds][:1]
        self.layout.replacing.pop(node.name, None)
        self.save()

    def upgrade(self, nodes: list[Node], pause_s: int) -> None:
        """One node at a time. A node that is down, as after a failed upgrade, comes first."""
        resume = 0.0
        for node in sorted(nodes, key=self.runs):
            if self.runs(node) and self.is_upgraded(node):
                print(f'{node.name} is up to date', flush=True)
                continue
            time.sleep(max(resume - time.monotonic(), 0))  # drivers reconnect to the previous node
            started = time.monotonic()
            try:
                if down := [other.name for other in self.others(node) if not self.runs(other)]:
                    raise Failure(f'all other nodes must run; start {", ".join(down)}')
                self.wait_for_health(self.layout.nodes if self.runs(node) else self.others(node))
                self.upgrade_node(node)
                self.launch(node)
                self.wait_for_health(self.layout.nodes)
            except Failure as e:
                raise Failure(f'{e}\nThe upgrade stopped at {node.name}. Fix the cause and run it again.') from None
            print(f'{node.name} is upgraded and healthy ({took(started)})', flush=True)
            resume = time.monotonic() + pause_s
        self.wait_for_health(self.layout.nodes)


def output_of(what: str, done: 'subprocess.CompletedProcess[bytes]') -> str:
    """Raises Failure with the command's exit status."""
    output = done.stdout.decode(errors='surrogateescape')
    if done.returncode:
        raise Failure(f'{what}: {(done.stderr.decode(errors="replace") + output).strip() or "a command failed"}', done.returncode)
    return output
