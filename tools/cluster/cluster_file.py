"""Reads a cluster file, in Ilion's format (docs/reference/ilion-cluster.md) or in that of CassAndGo."""
import dataclasses
import difflib
import importlib
import ipaddress
import itertools
import json
import os
import pathlib
import re
from typing import Any, NoReturn

from cluster_env import Failure
from cluster_layout import PORTS, Balancer, Host, Layout, Node

Address = ipaddress.IPv4Address | ipaddress.IPv6Address
UNITS_S = {'ms': 0.001, 's': 1.0, 'm': 60.0}
MOST_NODES = 99
COMMON_KEYS = ('hosts', 'secure', 'ssh_config', 'vnodes', 'cassandra.yaml')
CASSANDGO_UNUSED = {'node_type': 'this tool does not rent machines', 'opscenter': 'every node serves a dashboard'}
NO_BREAK_ADVICE = 'a no-break space; replace it with a space, or quote the value that it is part of'
Machine = tuple[str, str]  # the destination for ssh, and the node's address if the file gives it


class Mistake(Failure):
    """What is wrong in the file, and where."""


class NoSuchCluster(Mistake):
    """A CassAndGo file lacks the cluster."""


@dataclasses.dataclass
class Plan:
    """What has been read so far."""
    layout: Layout
    machines: list[Machine]  # given for the whole cluster, and without a node yet
    shared: bool  # whether such machines were given


class Entry:
    """A value that knows its line."""

    def __init__(self, node: Any, what: str):
        self.node, self.what = node, what

    def fail(self, problem: str) -> NoReturn:
        raise Mistake(f'line {self.node.start_mark.line + 1}: {self.what} {problem}')

    def text(self) -> str:
        if self.node.id != 'scalar' or not self.node.value.strip():
            self.fail('needs a value')
        text = str(self.node.value).strip()
        if not text.isprintable():
            self.fail(f'has a line break or an invisible character: {text!a}')
        if text[0] in '\u2018\u2019\u201c\u201d\u201e':
            self.fail(f'has typographic quotes in {text}; use straight ones')
        return text

    def flag(self) -> bool:
        if self.text().lower() not in ('true', 'yes', 'on', 'false', 'no', 'off'):
            self.fail(f"is true or false, not '{self.text()}'")
        return self.text().lower() in ('true', 'yes', 'on')

    def number(self, least: int, most: int) -> int:
        text = self.text()
        if not re.fullmatch('[0-9]{1,9}', text) or not least <= int(text) <= most:
            self.fail(f"is a number from {least} to {most}, not '{text}'")
        return int(text)

    def seconds(self) -> float:
        found = re.fullmatch(r'([0-9]+(?:\.[0-9]+)?) ?(ms|s|m)', self.text())
        if not found:
            self.fail(f"is a time like 70ms or 10s, not '{self.text()}'")
        return float(found[1]) * UNITS_S[found[2]]

    def address(self) -> Address:
        try:
            address = ipaddress.ip_address(self.text())
        except ValueError:
            self.fail(f"is an address like 10.1.2.4, not '{self.text()}'")
        if address.is_loopback or address.is_multicast or address.is_unspecified or address.is_link_local or '%' in str(address):
            self.fail(f'cannot be {address}: no other node could reach it')
        return address

    def items(self) -> list['Entry']:
        """A single value is a list of one."""
        if self.node.id == 'scalar' and ',' in self.node.value:
            self.fail(f'is a list, which needs brackets: [{self.text()}]')
        nodes = self.node.value if self.node.id == 'sequence' else [self.node]
        return [Entry(node, self.what) for node in nodes]

    def parts(self, known: tuple[str, ...] = ()) -> dict[str, 'Entry']:
        """Of a mapping; known: the keys that it may have, else any."""
        if self.node.id != 'mapping':
            self.fail('needs keys with values' + (f': {", ".join(known)}' if known else ''))
        parts: dict[str, Entry] = {}
        for key, value in self.node.value:
            name = Entry(key, 'the key').text()
            if known and name not in known:
                near = difflib.get_close_matches(name, known, 1)
                Entry(key, f"'{name}'").fail(
                    f'is not known here; {f"is it {near[0]}?" if near else "known are " + ", ".join(known)}')
            if name in parts:
                Entry(key, f"'{name}'").fail('stands here twice')
            parts[name] = Entry(value, name)
        return parts


def machine_problem(text: str) -> str:
    """Empty if ssh takes the text as a destination, and as nothing else."""
    if not re.fullmatch(r'(ssh://)?(\w[\w.@-]*@)?(\w[\w.:-]*|\[[0-9a-fA-F:]+\](:[0-9]+)?)', text, re.ASCII):
        return f'has {text!a}, which is not a host like db1, admin@10.1.2.4 or ssh://admin@db1:2222'
    return f"has '{text}'; write a host with a port as ssh://{text}" if re.fullmatch('[^:]*:[0-9]+', text) else ''


def read_machine(entry: Entry) -> Machine:
    parts = entry.parts(('host', 'address')) if entry.node.id == 'mapping' else {'host': entry}
    if 'host' not in parts:
        entry.fail('has an entry without a host')
    if problem := machine_problem(parts['host'].text()):
        entry.fail(problem)
    return parts['host'].text(), str(parts['address'].address()) if 'address' in parts else ''


def read_machines(entry: Entry) -> list[Machine]:
    return [read_machine(item) for item in entry.items()] or entry.fail('is empty')


def take_machines(entry: Entry, parts: dict[str, Entry], plan: Plan) -> list[Machine]:
    """The hosts of a data center: its own, or its share of the cluster's. Empty on this machine."""
    if 'hosts' in parts:
        machines = read_machines(parts['hosts'])
        if 'nodes' in parts and parts['nodes'].number(1, MOST_NODES) != len(machines):
            parts['nodes'].fail(f'is {parts["nodes"].text()}, but hosts has {len(machines)}')
        return machines
    if not plan.shared:
        return []
    count = parts['nodes'].number(1, MOST_NODES) if 'nodes' in parts else max(len(plan.machines), 1)
    if count > len(plan.machines):
        entry.fail(f'needs {count} hosts, but {len(plan.machines)} are left for it')
    machines, plan.machines = plan.machines[:count], plan.machines[count:]
    return machines


def add_nodes(layout: Layout, datacenter: str, machines: list[Machine], racks: list[str]) -> list[Node]:
    """racks: the rack of each node."""
    nodes = [Node(f'node{len(layout.nodes) + i}', address, datacenter, rack, machine)
             for i, ((machine, address), rack) in enumerate(zip(machines, racks), 1)]
    layout.datacenters.append(datacenter)
    layout.nodes += nodes
    return nodes


def read_addresses(name: str, parts: dict[str, Entry]) -> list[Address]:
    if 'nodes' not in parts:
        raise Mistake(f'datacenter {name} has no nodes: how many, or a list of their addresses')
    nodes = parts['nodes']
    if nodes.node.id == 'sequence':
        if 'first_address' in parts:
            parts['first_address'].fail('is of no use beside a list of addresses')
        return [item.address() for item in nodes.items()] or nodes.fail('is empty')
    count = nodes.number(1, MOST_NODES)
    if 'first_address' not in parts:
        nodes.fail('needs a first_address beside it, or is a list of addresses')
    first = parts['first_address'].address()
    try:
        return [first + i for i in range(count)]
    except ipaddress.AddressValueError:
        parts['first_address'].fail(f'has no {count - 1} addresses after it')


def read_racks(parts: dict[str, Entry], nodes: int) -> list[str]:
    """The rack of each node."""
    racks = [item.text() for item in parts['racks'].items()] if 'racks' in parts else ['rack1']
    if not 1 <= len(racks) <= nodes:
        parts['racks'].fail(f'are more than the {nodes} nodes' if racks else 'is empty')
    return [racks[i * len(racks) // nodes] for i in range(nodes)]


def read_seed(entry: Entry, nodes: list[Node]) -> Node:
    name = entry.text() if nodes[0].machine else str(entry.address())
    for node in nodes:
        if name in (node.machine, node.address):
            return node
    entry.fail(f'has {name}, which is no node of {nodes[0].datacenter}')


def refuse_on_hosts(parts: dict[str, Entry], *keys: str) -> None:
    for key in keys:
        if key in parts:
            parts[key].fail('is for a cluster on this machine, and cannot be used with hosts')


def read_balancer(datacenter: str, entry: Entry, name: str) -> Balancer:
    if entry.node.id == 'scalar':
        return Balancer(name, str(entry.address()), datacenter)
    parts = entry.parts(('address', 'port', 'probe'))
    if 'address' not in parts:
        entry.fail('has no address')
    port = parts['port'].number(1, 65535) if 'port' in parts else Balancer.port
    probe_ms = round(parts['probe'].seconds() * 1000) if 'probe' in parts else Balancer.probe_ms
    return Balancer(name, str(parts['address'].address()), datacenter, port, max(probe_ms, 1))


def numbered(name: str, others: int) -> str:
    return f'{name}{others + 1}' if others else name


def read_datacenter(name: str, entry: Entry, plan: Plan) -> None:
    layout = plan.layout
    parts = entry.parts(('nodes', 'hosts', 'first_address', 'racks', 'seeds', 'load_balancer', 'clients'))
    if 'hosts' in parts or plan.shared:
        refuse_on_hosts(parts, 'first_address', 'load_balancer', 'clients')
    machines = take_machines(entry, parts, plan) or [('', str(address)) for address in read_addresses(name, parts)]
    nodes = add_nodes(layout, name, machines, read_racks(parts, len(machines)))
    seeds = sorted(nodes, key=layout.turn_of)[:2 if layout.remote else 1]
    if 'seeds' in parts:
        seeds = [read_seed(item, nodes) for item in parts['seeds'].items()]
    layout.seeds += [node.address or node.machine for node in seeds]
    if 'load_balancer' in parts:
        layout.balancers.append(
            read_balancer(name, parts['load_balancer'], numbered('balancer', len(layout.balancers))))
    if 'clients' in parts:
        for item in parts['clients'].items():
            layout.clients.append(
                Host(numbered('client', len(layout.clients)), str(item.address()), name))


def read_round_trips(entry: Entry, names: list[str]) -> list[tuple[str, str, float]]:
    if entry.node.id == 'scalar':
        seconds = entry.seconds()
        return [(a, b, seconds) for a, b in itertools.combinations(names, 2)]
    found = []
    for a, others in entry.parts(tuple(names)).items():
        for b, time in others.parts(tuple(names)).items():
            if a == b:
                time.fail('is the same datacenter')
            found.append((a, b, time.seconds()))
    return found


def read_datacenters(root: Entry, plan: Plan) -> None:
    parts = root.parts(('datacenters', 'round_trip', *COMMON_KEYS))
    if 'datacenters' in parts:
        for name, datacenter in parts['datacenters'].parts().items():
            read_datacenter(name, datacenter, plan)
    elif plan.machines:
        plan.layout, plan.machines = on_machines(plan.machines), []
    else:
        raise Mistake('it names no datacenters')
    if plan.layout.remote:
        refuse_on_hosts(parts, 'round_trip')
    if 'round_trip' in parts:
        plan.layout.round_trips_s = read_round_trips(parts['round_trip'], plan.layout.datacenters)


def on_machines(machines: list[Machine]) -> Layout:
    """One data center with one rack."""
    layout = Layout(secure=True)
    nodes = add_nodes(layout, 'DC1', machines, ['rack1'] * len(machines))
    layout.seeds = [node.address or node.machine for node in nodes[:2]]
    return layout


def read_cassandgo_datacenter(entry: Entry, plan: Plan) -> None:
    """CassAndGo's nodes run Ec2Snitch, which names eu-west-1a eu-west and 1a, and us-west-2b us-west-2 and 2b."""
    layout = plan.layout
    parts = entry.parts(('datacenter', 'region', 'zone', 'nodes', 'nb_seeds_per_dc', 'hosts', *CASSANDGO_UNUSED))
    if 'region' not in parts or not parts.keys() & {'nodes', 'hosts'}:
        entry.fail('has a data center without ' + ('nodes' if 'region' in parts else 'a region'))
    zone = parts['zone'].number(1, 99) if 'zone' in parts else 1
    name = parts['region'].text() + (f'-{zone}' if zone > 1 else '')
    if name in layout.datacenters:
        parts['region'].fail(f'{name} has a data center already; give this one another region or zone')
    machines = take_machines(entry, parts, plan) or [
        ('', f'127.{len(layout.datacenters) + 1}.0.{i + 1}') for i in range(parts['nodes'].number(1, MOST_NODES))]
    nodes = add_nodes(layout, name, machines, [f'{zone}{"abc"[i % 3]}' for i in range(len(machines))])
    seeds = parts['nb_seeds_per_dc'].number(1, MOST_NODES) if 'nb_seeds_per_dc' in parts else 1
    layout.seeds += [node.address or node.machine for node in nodes[:seeds]]
    if 'datacenter' in parts:
        layout.notes.append(f'{parts["datacenter"].text()} is named {name}, after its region')
    layout.notes += [f'{key} has no effect: {why}' for key, why in CASSANDGO_UNUSED.items() if key in parts]


def cassandgo_clusters(root: Entry) -> list[str]:
    """The names of the lists of data centers; none in a file of Ilion's format."""
    parts = root.parts()
    return [] if 'datacenters' in parts else [
        name for name, entry in parts.items()
        if name not in COMMON_KEYS and entry.node.id == 'sequence' and all(n.id == 'mapping' for n in entry.node.value)]


def check_layout(layout: Layout) -> None:
    if not 1 <= len(layout.nodes) <= MOST_NODES:
        raise Mistake(f'the cluster has {len(layout.nodes)} nodes; 1 to {MOST_NODES} are possible')
    if layout.remote and not all(node.machine for node in layout.nodes):
        raise Mistake('some data centers have hosts and others do not; give hosts to all or to none')
    if not layout.seeds:
        raise Mistake('the cluster has no seeds')
    taken: dict[str, str] = {}
    uses = [(f'the address {host.address}', host.name) for host in layout.hosts if host.address]
    for what, name in uses + [(f'the host {node.machine}', node.name) for node in layout.nodes if node.machine]:
        if taken.setdefault(what, name) != name:
            raise Mistake(f'{taken[what]} and {name} both have {what}')


def read_settings(entry: Entry, plain: Any, layout: Layout) -> None:
    parts = entry.parts()
    for key, value in parts.items():
        if not re.fullmatch('[A-Za-z_][A-Za-z0-9_.]*', key) or key not in plain:
            value.fail('is not the name of a setting')
        if key in PORTS:
            plain[key] = value.number(1, 65535)
    try:
        settings = layout.settings = json.loads(json.dumps(plain, default=str))
    except (TypeError, ValueError) as e:
        entry.fail(f'has a value that no setting takes ({e})')
    snitch = str(settings.get('endpoint_snitch')).rpartition('.')[2]
    if snitch in ('SimpleSnitch', 'RackInferringSnitch'):
        layout.notes.append(f'{snitch} names data centers and racks itself, so the names in the file have no effect')
    if snitch == 'PropertyFileSnitch' and any(':' in node.datacenter + node.rack for node in layout.nodes):
        parts['endpoint_snitch'].fail("PropertyFileSnitch does not allow ':' in the name of a data center or rack")


def read_layout(root: Entry, plain: Any, name: str, machines: list[Machine]) -> Layout:
    parts = root.parts()
    machines = machines or (read_machines(parts['hosts']) if 'hosts' in parts else [])
    plan = Plan(Layout(), machines, bool(machines))
    if clusters := cassandgo_clusters(root):
        root.parts((*clusters, *COMMON_KEYS))
        if name not in clusters:
            raise NoSuchCluster(f"it has no cluster '{name}', only {', '.join(clusters)}")
        for entry in parts[name].items():
            read_cassandgo_datacenter(entry, plan)
    else:
        read_datacenters(root, plan)
    layout = plan.layout
    check_layout(layout)
    if plan.machines:
        layout.notes.append(f'these hosts get no node: {", ".join(machine for machine, _ in plan.machines)}')
    if 'vnodes' in parts:
        layout.vnodes = parts['vnodes'].number(1, 1536)
    layout.secure = parts['secure'].flag() if 'secure' in parts else layout.remote
    if 'ssh_config' in parts:
        layout.ssh_config = parts['ssh_config'].text() if layout.remote else parts['ssh_config'].fail('needs hosts')
    if 'cassandra.yaml' in parts:
        read_settings(parts['cassandra.yaml'], plain['cassandra.yaml'], layout)
    return layout


def decode(content: bytes) -> str:
    """Skips a byte-order mark. Raises Mistake if the file is not UTF-8 or has a NUL, as UTF-16 does."""
    text = content.decode('utf-8-sig', 'surrogateescape')
    if found := re.search('[\0\udc80-\udcff]', text):
        line = len(re.split('\r\n?|\n', text[:found.start()]))
        raise Mistake(f'line {line}: a character that is not UTF-8; save the file as UTF-8')
    return text


def parse(text: str, name: str, machines: list[Machine]) -> Layout:
    try:
        yaml: Any = importlib.import_module('yaml')
    except ImportError:
        raise Mistake('to read it Python needs PyYAML: apt install python3-yaml') from None
    # Web pages put no-break spaces into indentation and after keys, where they cannot be data.
    text = re.sub(r'(?m)^[ \xa0-]*([\w.-]+:[ \xa0]*)?', lambda found: found[0].replace('\xa0', ' '), text)
    try:
        for token in yaml.scan(text):
            if getattr(token, 'plain', False) and '\u00a0' in token.value:
                raise Mistake(f'line {token.start_mark.line + 1}: {NO_BREAK_ADVICE}')
        root = yaml.compose(text, Loader=yaml.SafeLoader)
        if root is None:
            raise Mistake('it is empty')
        return read_layout(Entry(root, 'the file'), yaml.safe_load(text), name, machines)
    except yaml.MarkedYAMLError as e:
        mark = e.problem_mark or e.context_mark
        problem = 'a tab; YAML is indented by spaces' if "'\\t'" in str(e.problem) else e.problem or e.context
        raise Mistake(f'line {mark.line + 1 if mark else 1}: {problem}') from None
    except yaml.reader.ReaderError as e:
        raise Mistake(f'line {text[:e.position].count(chr(10)) + 1}: {e.reason}') from None
    except (ValueError, RecursionError) as e:  # such as the date 2024-13-01
        raise Mistake(f'it is not valid YAML: {e}') from None


def read(path: pathlib.Path, name: str = '', machines: list[Machine] | None = None) -> Layout:
    """name chooses among the clusters of a CassAndGo file; machines replace its hosts. Raises Mistake or OSError."""
    try:
        layout = parse(decode(path.read_bytes()), name, machines or [])
    except Mistake as e:
        raise type(e)(f'{path}: {e}') from None
    if layout.ssh_config:
        layout.ssh_config = str((path.parent / os.path.expanduser(layout.ssh_config)).resolve(strict=True))
    return layout
