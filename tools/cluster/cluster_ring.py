"""A cluster, wherever its nodes run: its nodes, their start and their health. Subclasses say how a node is reached."""
import abc
import collections
import contextlib
import dataclasses
import functools
import ipaddress
import os
import pathlib
import re
import time
from collections.abc import Callable
from http import HTTPStatus
from typing import Any

import cluster_backup
import cluster_config
import cluster_http
from cluster_env import PROGRAM, Failure, warn
from cluster_layout import Host, Layout, Node
from cluster_process import in_parallel, pause, retry, took
from cluster_security import SUPERUSER, Login, Security
from cluster_steps import Steps

AUTH_REPLICAS = 3
AGREEMENT_S = 5  # for the members to agree on a secret, after the last one has started with passwords
TURN_S = 1.5  # for a node to allocate its tokens; below the 5 s within which new nodes join in one change
RESERVED = """add allow alter and apply asc authorize batch begin by columnfamily create default delete desc describe drop entries
    execute from full grant if in index infinity insert into is keyspace limit materialized mbean mbeans modify nan norecursive not
    null of on or order primary rename replace revoke schema select set table to token truncate unlogged unset update use using
    view where with""".split()  # words of CQL that need quotes as names

# The first two lines of the input are the role and its password, the rest are statements.
CQLSH = r'''set -e; file=$(mktemp); trap 'rm -f "$file"' EXIT; read -r role; read -r password
printf '[plain_text_auth]\nusername = %s\npassword = %s\n' "$role" "$password" >"$file"
SSL_CERTFILE=$0 cqlsh --cqlshrc /dev/null --credentials "$file" --ssl --request-timeout 60 "$@"'''


@dataclasses.dataclass(frozen=True)
class Member:
    """A node as the ring sees it."""
    state: str  # the initials of its status and its state, such as UN for up and normal
    host_id: str
    datacenter: str


def not_normal(nodes: list[Node], members: dict[str, Member]) -> str:
    """The names of the nodes that are not up and normal."""
    return ', '.join(node.name for node in nodes if node.address not in members or members[node.address].state != 'UN')


def alter_statement(keyspace: str, factors: dict[str, int]) -> str:
    name = keyspace if re.fullmatch('[a-z][a-z0-9_]*', keyspace) and keyspace not in RESERVED else f'"{keyspace}"'
    options = ''.join(", '{}': {}".format(datacenter.replace("'", "''"), factor) for datacenter, factor in sorted(factors.items()))
    return f"ALTER KEYSPACE {name} WITH replication = {{'class': 'NetworkTopologyStrategy'{options}}};"


class Cluster(abc.ABC):
    """Every method can be called again after it has failed."""

    defaults: dict[str, object] = {}  # settings of every node

    def __init__(self, home: pathlib.Path, layout: Layout):
        self.name, self.home, self.layout = home.name, home, layout
        self.file = home / 'cluster.json'
        self.security = Security(home)

    # ---- What depends on where the nodes run ----

    @abc.abstractmethod
    def run(self, node: Node, command: list[str], data: str = '', **how: Any) -> str:
        """The output of a command on the node's machine. Secrets go into data, which is its input. how: the arguments of call."""

    @abc.abstractmethod
    def conf(self, node: Node) -> pathlib.Path:
        """The directory of cassandra.yaml on the node's machine."""

    def directory_options(self, node: Node) -> list[str]:
        """The options of cassandra that name the node's directories, unless it uses those of its installation."""
        return []

    @abc.abstractmethod
    def read_yaml(self, node: Node) -> str: ...

    @abc.abstractmethod
    def write_conf(self, node: Node, files: dict[str, str]) -> None:
        """Other users cannot read the files."""

    @abc.abstractmethod
    def prepare(self, node: Node) -> None:
        """Gives a new node its programs, its directories and the default configuration."""

    @abc.abstractmethod
    def runs(self, node: Node) -> bool:
        """Whether the node has completed its start."""

    @abc.abstractmethod
    def has_process(self, node: Node) -> bool:
        """Also while it starts, which includes its bootstrap."""

    @abc.abstractmethod
    def launch(self, node: Node, timeout_s: float = float('inf')) -> None:
        """Starts the node unless it has a process. Returns when it serves clients."""

    @abc.abstractmethod
    def stop(self, nodes: list[Node]) -> None: ...

    @abc.abstractmethod
    def erase(self, node: Node) -> None:
        """Stops the node and deletes its data."""

    @abc.abstractmethod
    def destroy(self) -> None: ...

    def digest(self) -> str:
        """Identifies the programs that an upgrade installs."""
        return ''

    def install_certificates(self, node: Node, files: dict[str, str]) -> None:
        self.write_conf(node, files)

    def is_upgraded(self, node: Node) -> bool:
        return False

    @abc.abstractmethod
    def fetch_upgrade(self, node: Node) -> str:
        """Brings the new release to the node's machine, while the node runs. Returns its version."""

    @abc.abstractmethod
    def check_upgrade(self, node: Node) -> None:
        """Fails if what fetch_upgrade has fetched refuses the node's configuration."""

    @abc.abstractmethod
    def install_upgrade(self, node: Node) -> None:
        """Installs what fetch_upgrade has fetched. The node is stopped."""

    def names_of(self, node: Node) -> list[str]:
        return [node.address]

    # ---- One node ----

    def save(self) -> None:
        self.layout.store(self.file)

    def resume(self, task: str) -> Steps:
        """What an earlier run has done of this task."""
        return Steps(self.layout, task, self.save)

    def host(self, name: str) -> Host:
        for host in self.layout.hosts:
            if name in (host.name, host.name.removeprefix('node'), host.address, getattr(host, 'machine', '') or None):
                return host
        raise Failure(f"'{self.name}' has no '{name}', but {', '.join(h.name for h in self.layout.hosts)}")

    def nodes(self, names: list[str]) -> list[Node]:
        """The name of a data center stands for its nodes."""
        hosts: list[Host] = []
        for name in names:
            members: list[Host] = [node for node in self.layout.nodes if node.place[0] == name]
            hosts += members or [self.host(name)]
        for host in hosts:
            if not isinstance(host, Node):
                raise Failure(f'{host.name} is no node')
        return [host for host in dict.fromkeys(hosts) if isinstance(host, Node)]

    def others(self, *nodes: Node) -> list[Node]:
        return [other for other in self.layout.nodes if all(other.name != node.name for node in nodes)]

    def settled(self) -> list[Node]:
        """Without those that an unfinished command adds."""
        return [node for node in self.layout.nodes if node.name not in self.layout.joining]

    def ask(self, node: Node, request: str, tolerate: tuple[int, ...] = (), login: Login | None = None) -> cluster_http.Json:
        """The management port's answer to a request such as 'GET status'. It is empty for the tolerated HTTP statuses."""
        relay = [*cluster_http.RELAY, self.layout.admin_address(node), self.layout.port('admin_port')]
        encrypt = functools.partial(self.security.encrypt, node.address) if self.layout.secure else None
        try:
            return cluster_http.send(node.name, lambda channel: self.run(node, relay, channel=channel), request, encrypt,
                                     login or (self.security.login(SUPERUSER) if self.layout.secure else None))
        except cluster_http.Refusal as e:
            if e.http_status not in tolerate:
                raise
        return {}

    def nodetool(self, node: Node, *arguments: str, shown: bool = False) -> str:
        """For long operations, and for reports that the user reads. The tool uses only the exit status."""
        ignored = [f'--unset={name}' for name in os.environ if name.startswith('ILION_NODETOOL_')]  # they may be another cluster's
        command = ['env', *ignored, 'ILION_NODETOOL_RC=/dev/null']
        command += ['nodetool', '-h', self.layout.admin_address(node), '-p', self.layout.port('admin_port')]
        if arguments in (('status',), ('netstats',)):  # a node that hangs must not make the tool hang
            command = ['timeout', '--verbose', '60', *command]
        if not self.layout.secure:
            return self.run(node, [*command, *arguments], shown=shown)
        role, password = self.security.login(SUPERUSER)
        command += ['--ssl-ca', str(self.conf(node) / 'ca.pem'), '-u', role]
        return self.run(node, [*command, *arguments], password + '\n', shown=shown)

    def execute(self, node: Node, *statements: str, login: Login | None = None) -> None:
        """Uses cqlsh, because a node can disable CQL on its management port."""
        place = [node.address, self.layout.port('native_transport_port')]
        if self.layout.secure:
            self.run(node, ['sh', '-c', CQLSH, str(self.conf(node) / 'ca.pem'), *place],
                     '\n'.join([*(login or self.security.login(SUPERUSER)), *statements, '']))
        else:
            self.run(node, ['cqlsh', '--cqlshrc', '/dev/null', '--request-timeout', '60', *place], '\n'.join([*statements, '']))

    def configure(self, node: Node, settings: dict[str, object], files: dict[str, str]) -> None:
        self.write_conf(node, files | {'cassandra.yaml': cluster_config.set_keys(self.read_yaml(node), settings)})

    def make_node(self, node: Node) -> None:
        self.prepare(node)
        settings = self.defaults | cluster_config.node_settings(self.name, self.layout, node)
        settings |= cluster_config.identity_settings(self.layout, node)
        settings |= cluster_backup.file_settings(self.layout, self.conf(node))
        files = cluster_config.node_files(self.layout, node) | self.layout.backup_files
        if self.layout.secure:
            settings |= self.security.settings(self.conf(node))
            files |= self.security.node_files(self.names_of(node))
        else:
            settings['authenticator'] = 'AllowAllAuthenticator'
        self.configure(node, cluster_config.overlay(settings, self.layout.settings), files)

    def adopt_secret(self, nodes: list[Node]) -> None:
        """Makes the members' secret a setting, in these nodes' files and for later ones, because an empty node needs it.

        A secured cluster's nodes have certificates instead. A ring that has not agreed on a secret admits every node.
        """
        if not self.layout.has_own_logins or self.layout.settings.get('cluster_secret'):
            return
        member = self.first_running(nodes)
        try:
            answer = retry(lambda: self.ask(member, 'GET cluster-secret', (HTTPStatus.NOT_FOUND,)), patience_s=AGREEMENT_S)
        except cluster_http.Refusal:
            return

        def store(node: Node) -> None:
            try:
                self.configure(node, {'cluster_secret': answer['secret']}, {})
            except (Failure, OSError) as e:
                warn(f"{node.name} needs the cluster's secret in cassandra.yaml if it loses its data: {e}")
        if answer:
            in_parallel(nodes, store)
            self.layout.settings['cluster_secret'] = answer['secret']

    def is_running(self, node: Node) -> bool:
        """False also for a machine that cannot be reached."""
        with contextlib.suppress(Failure):
            return self.runs(node)
        return False

    def mode(self, node: Node) -> str:
        """As nodetool netstats prints it; empty if the node does not answer."""
        with contextlib.suppress(Failure):
            return str(self.ask(node, 'GET netstats')['mode'])
        return ''

    def start_node(self, node: Node) -> str:
        if self.runs(node):
            return f'{node.name} runs already'
        started = time.monotonic()
        self.launch(node)
        place = f'{node.datacenter} {node.rack}, ' if node.datacenter else ''
        return f'{node.name} runs on {node.address} ({place}{took(started)})'

    def start_together(self, nodes: list[Node], progress: Callable[[Node], str] | None = None) -> None:
        """Allocated tokens are balanced only if the racks of a data center grow in turn, so new nodes start that way."""
        turns = {node.name: self.layout.turn_of(node) for node in nodes if self.layout.creating or node.name in self.layout.joining}

        def start_in_turn(node: Node) -> str:
            if node.name in turns:
                pause(TURN_S * (turns[node.name] - min(turns.values())))
            return self.start_node(node)
        in_parallel(nodes, start_in_turn, progress)

    # ---- The ring ----

    def start(self, nodes: list[Node]) -> None:
        """Seeds first, which the others ask. A seed that replaces itself needs the others instead, so it gets a second try."""
        seeds = [node for node in nodes if node.address in self.layout.seeds]
        others = [node for node in nodes if node not in seeds]

        def try_start(group: list[Node]) -> list[str]:
            try:
                self.start_together(group)
            except Failure as e:
                return [str(e)]
            return []
        errors = try_start(seeds)
        if not errors or any(map(self.is_running, seeds)):
            errors += try_start(others)
        elif others and self.layout.settings.get('auto_replace') and not self.layout.creating:
            errors = try_start(others) + try_start(seeds)
        if errors:
            errors += filter(None, [self.advice_for_departed()])
            raise Failure('\n'.join(errors))

    def first_running(self, nodes: list[Node]) -> Node:
        """Prefers one that answers and is not decommissioned, which would report an outdated ring."""
        errors, running = [f"no node of '{self.name}' runs"], []
        for node in nodes:
            try:
                if self.runs(node):
                    if self.mode(node) not in ('', 'DECOMMISSIONED'):
                        return node
                    running.append(node)
            except Failure as e:
                errors.append(str(e))
        if running:
            return running[0]
        raise Failure('\n'.join(errors))

    def status(self) -> str:
        """nodetool status of the first node that runs."""
        return self.nodetool(self.first_running(self.layout.nodes), 'status')

    def members_seen_by(self, node: Node, login: Login | None = None) -> dict[str, Member]:
        """By address. A member that a failed replacement has displaced counts at its last one."""
        entries = sorted(self.ask(node, 'GET status', login=login)['nodes'], key=lambda entry: 'last_address' in entry)
        return {str(ipaddress.ip_address(entry.get('last_address', entry['address']))):
                Member(entry['status'][0] + entry['state'][0], entry['host_id'], entry['datacenter'])
                for entry in entries}

    def members(self, nodes: list[Node]) -> dict[str, Member]:
        """As the first of these nodes that runs sees them."""
        return self.members_seen_by(self.first_running(nodes or self.layout.nodes))

    def advice_for_departed(self) -> str:
        """What to do about nodes that have left the ring without this tool. Empty if there are none, or no member can tell."""
        with contextlib.suppress(Failure):
            nodes = [node for node in self.settled() if node.name not in self.layout.replacing]
            if self.layout.creating or self.mode(witness := self.first_running(nodes)) != 'NORMAL':
                return ''
            members = self.members_seen_by(witness)
            if names := ' '.join(node.name for node in nodes if node.address not in members):
                return (f'the ring of {witness.name} does not have {names}. To finish a decommission or removenode, and delete '
                        f'the data that was left behind, run {PROGRAM} remove {self.name} {names}')
        return ''

    def refuse_departed(self) -> None:
        if advice := self.advice_for_departed():
            raise Failure(advice)

    def may_recover(self, error: Failure) -> bool:
        """For retry: waiting is in vain once a node has left the ring."""
        self.refuse_departed()
        return True

    def await_normal(self, nodes: list[Node]) -> dict[str, Member]:
        """Returns the members, once a node that was there before sees these up and normal."""
        def check() -> dict[str, Member]:
            members = self.members(self.others(*nodes))
            if late := not_normal(nodes, members):
                raise Failure(f'the ring does not have {late} up and normal')
            return members
        return retry(check)

    def wait_for_health(self, nodes: list[Node], login: Login | None = None) -> None:
        """Until each of the nodes sees all of them up and normal."""
        def check(node: Node) -> None:
            members = self.members_seen_by(node, login)
            if missing := not_normal(nodes, members):
                raise Failure('\n'.join([f'{node.name} does not see {missing} up and normal',
                                         *(f'{member.state}  {address}' for address, member in members.items())]))
        retry(lambda: in_parallel(nodes, check), self.may_recover)

    def bring_up(self) -> None:
        if self.layout.secure:
            self.security.create(self.name)
        in_parallel(self.layout.nodes, self.make_node)
        [founder] = self.nodes(self.layout.seeds[:1])  # only the first seed founds a cluster
        self.start([founder])
        self.adopt_secret(self.layout.nodes)
        self.start(self.others(founder))
        if self.layout.secure:
            self.create_superuser()
        self.wait_for_health(self.layout.nodes)
        in_parallel(self.layout.nodes, self.forbid_founding)

    def forbid_founding(self, node: Node) -> None:
        """Once the cluster exists, a seed that has lost its disk must not found another."""
        created = dataclasses.replace(self.layout, creating=False)
        settings = cluster_config.identity_settings(created, node)
        settings |= cluster_config.seed_settings(created, node)
        self.configure(node, {key: value for key, value in settings.items() if key not in self.layout.settings}, {})

    # ---- Roles ----

    def create_superuser(self) -> None:
        started, node = time.monotonic(), self.layout.nodes[0]
        superuser, first = self.security.login(SUPERUSER), self.security.login('cassandra')
        if not retry(lambda: self.ask(node, 'GET version', tolerate=(HTTPStatus.UNAUTHORIZED,))):
            self.wait_for_health(self.layout.nodes, first)
            counts = collections.Counter(member.datacenter for member in self.members_seen_by(node, first).values())
            self.execute(node, alter_statement('system_auth', {name: min(count, AUTH_REPLICAS) for name, count in counts.items()}),
                         f"CREATE ROLE IF NOT EXISTS {SUPERUSER} WITH PASSWORD = '{superuser[1]}' "
                         'AND LOGIN = true AND SUPERUSER = true;', login=first)
        self.wait_for_health(self.layout.nodes)
        self.execute(node, 'DROP ROLE IF EXISTS cassandra;')
        self.nodetool(node, 'repair', 'system_auth')
        print(f'created the superuser {SUPERUSER} and replicated system_auth ({took(started)})', flush=True)
