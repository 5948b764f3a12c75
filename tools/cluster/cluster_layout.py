"""What a cluster consists of. It is stored as cluster.json in the cluster's directory."""
import dataclasses
import json
import pathlib
from typing import Any

from cluster_env import write_private

PORTS = {'storage_port': 7000, 'admin_port': 7199, 'native_transport_port': 9042, 'rpc_port': 9160}
DEFAULT_DATACENTER, DEFAULT_RACK = 'datacenter1', 'rack1'  # as SimpleSnitch names them


@dataclasses.dataclass(frozen=True)
class Host:
    """A place with an address of its own: of a node, a load balancer or clients."""
    name: str
    address: str
    datacenter: str = ''


@dataclasses.dataclass(frozen=True)
class Node(Host):
    rack: str = ''
    machine: str = ''  # the destination for ssh; empty on this machine

    @property
    def place(self) -> tuple[str, str]:
        """The data center and the rack, also of a node that was given none."""
        return self.datacenter or DEFAULT_DATACENTER, self.rack or DEFAULT_RACK


@dataclasses.dataclass(frozen=True)
class Balancer(Host):
    port: int = 9160
    probe_ms: int = 10000


@dataclasses.dataclass
class Layout:
    datacenters: list[str] = dataclasses.field(default_factory=list)  # removed ones stay: the index names a bridge
    nodes: list[Node] = dataclasses.field(default_factory=list)
    seeds: list[str] = dataclasses.field(default_factory=list)  # addresses; machines until those are known
    balancers: list[Balancer] = dataclasses.field(default_factory=list)
    clients: list[Host] = dataclasses.field(default_factory=list)
    round_trips_s: list[tuple[str, str, float]] = dataclasses.field(default_factory=list)
    vnodes: int = 16
    settings: dict[str, Any] = dataclasses.field(default_factory=dict)
    backup_files: dict[str, str] = dataclasses.field(default_factory=dict)  # credentials and key, for every node
    secure: bool = False
    ssh_config: str = ''
    notes: list[str] = dataclasses.field(default_factory=list)  # about keys of the file that have no effect
    # What lets a command continue after a failure.
    identity: str = ''  # marks the machines that belong to the cluster
    creating: bool = False
    joining: list[str] = dataclasses.field(default_factory=list)  # names
    replacing: dict[str, str] = dataclasses.field(default_factory=dict)  # the dead node's address, by name
    upgraded: dict[str, str] = dataclasses.field(default_factory=dict)  # the digest of its package, by name
    new_datacenter: str = ''  # that of the joining nodes, until it is complete
    unrepaired: list[str] = dataclasses.field(default_factory=list)  # system keyspaces that got more replicas
    changing: dict[str, Any] = dataclasses.field(default_factory=dict)  # the settings of an unfinished set
    earlier_yaml: dict[str, str] = dataclasses.field(default_factory=dict)  # the files that it has replaced, by name
    progress: dict[str, Any] = dataclasses.field(default_factory=dict)  # see cluster_steps.py

    @property
    def hosts(self) -> list[Host]:
        return [*self.nodes, *self.balancers, *self.clients]

    @property
    def populated_datacenters(self) -> list[str]:
        return list(dict.fromkeys(node.place[0] for node in self.nodes))

    @property
    def remote(self) -> bool:
        return any(node.machine for node in self.nodes)

    @property
    def own_network(self) -> bool:
        return not self.remote and not all(node.address.startswith('127.') for node in self.nodes)

    @property
    def has_own_logins(self) -> bool:
        """Whether the user has turned logins on, with the cluster file or set."""
        return not self.secure and 'AllowAll' not in str(self.settings.get('authenticator') or 'AllowAll')

    def turn_of(self, node: Node) -> int:
        """How many nodes precede it in its rack; 0 if its data center has no other rack."""
        if all(other.place == node.place for other in self.nodes if other.place[0] == node.place[0]):
            return 0
        return [other.name for other in self.nodes if other.place == node.place].index(node.name)

    def port(self, name: str) -> str:
        return str(self.settings.get(name, PORTS[name]))

    def admin_address(self, node: Node) -> str:
        return str(self.settings.get('admin_address') or node.address)

    def one_way_s(self, a: str, b: str) -> float:
        return next((time / 2 for *ends, time in self.round_trips_s if {a, b} == set(ends)), 0)

    def store(self, path: pathlib.Path) -> None:
        write_private(path, json.dumps(dataclasses.asdict(self), indent=1, default=str))

    @staticmethod
    def load(path: pathlib.Path) -> 'Layout':
        """What store() has written."""
        stored = json.loads(path.read_text(encoding='utf-8'))
        for key, kind in {'nodes': Node, 'balancers': Balancer, 'clients': Host}.items():
            stored[key] = [kind(**host) for host in stored[key]]
        stored['round_trips_s'] = list(map(tuple, stored['round_trips_s']))
        return Layout(**stored)


def on_loopback(nodes: int) -> Layout:
    return Layout([], [Node(f'node{i}', f'127.0.0.{i}') for i in range(1, nodes + 1)], ['127.0.0.1'])
