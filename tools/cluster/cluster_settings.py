"""The command set: changes cassandra.yaml on all nodes, and undoes that if a node does not return."""
import importlib
import json
import re
from http import HTTPStatus
from typing import Any

import cluster_config
from cluster_env import Failure, warn
from cluster_layout import Node
from cluster_process import in_parallel
from cluster_ring import Cluster
from cluster_rolling import NotBack, Restart

Settings = dict[str, Any]
CANDIDATE = 'cassandra.yaml.check'
CHECK = '''conf=$1 file=$1/$2; shift 2; trap 'rm -f "$file"' EXIT
CASSANDRA_INCLUDE= CASSANDRA_CONF=$conf cassandra --check-config "-Dcassandra.config=$file" "$@"'''
FIXED = {
    'it is part of what a node has stored': 'cluster_name partitioner num_tokens initial_token',
    'the data would stay behind': 'data_file_directories commitlog_directory hints_directory',
    'each node has its own': 'node_name listen_address listen_interface broadcast_address broadcast_rpc_address',
    'the nodes would lose each other': 'storage_port',
    'the tool would lose the nodes': 'admin_port admin_address',
}


def load_yaml(text: str) -> Any:
    """Scalars stay text, as the node reads them."""
    try:
        yaml: Any = importlib.import_module('yaml')
    except ImportError:
        raise Failure('to change a list or a setting with options, Python needs PyYAML: apt install python3-yaml') from None

    class Loader(yaml.BaseLoader):  # type: ignore[misc]
        def construct_scalar(self, node: Any) -> Any:
            return node.value if node.style else plain_value(node.value)
    try:
        return yaml.load(text, Loader)
    except (yaml.YAMLError, RecursionError) as e:
        raise Failure(f'not valid YAML: {e}') from None


def plain_value(text: str) -> Any:
    if text in ('', '~', 'null'):
        return None
    return json.loads(text) if re.fullmatch(r'true|false|0|-?[1-9][0-9]{0,18}', text) else text


def parse(assignments: list[str]) -> Settings:
    """KEY=VALUE or KEY.OPTION=VALUE. An empty value restores the default."""
    settings: Settings = {}
    for assignment in assignments:
        name, equals, text = assignment.partition('=')
        if not equals or not re.fullmatch(r'[A-Za-z_]\w*(\.\w+)*', name, re.ASCII):
            raise Failure(f'a setting is KEY=VALUE, such as read_request_timeout=10s, not {assignment!a}', 2)
        if not text.isprintable():
            raise Failure(f'the value of {name} has a line break or an invisible character')
        key, *options = name.split('.')
        for reason, keys in FIXED.items():
            if key in keys.split():
                raise Failure(f'{key} cannot be set on a running cluster: {reason}')
        value = load_yaml(text) if text.startswith(('[', '{', '"', "'")) else plain_value(text.strip())
        if name == 'authenticator' and value is None:
            raise Failure('without an authenticator, a node serves only its own machine; name PasswordAuthenticator or '
                          'AllowAllAuthenticator')
        for option in reversed(options):
            value = {option: value}
        settings = cluster_config.overlay(settings, {key: value})
    return settings


def edit(text: str, settings: Settings) -> str:
    """A setting with options keeps those that are not named."""
    with_options = [key for key, value in settings.items() if isinstance(value, dict)]
    present = load_yaml(text) if with_options else {}
    return cluster_config.set_keys(text, cluster_config.overlay({key: present.get(key) for key in with_options}, settings))


def edit_for(node: Node, text: str, settings: Settings) -> str:
    """A node of a cluster that an earlier release has created gets its name when it needs one."""
    return edit(text, settings | ({'node_name': node.name} if settings.get('auto_replace') else {}))


def check(cluster: Cluster, settings: Settings) -> None:
    """Every node's own program reads the file that the node would get."""
    warnings: dict[str, None] = {}
    errors: dict[str, str] = {}  # each once, with the first node that had it

    def check_node(node: Node) -> None:
        cluster.write_conf(node, {CANDIDATE: edit_for(node, cluster.read_yaml(node), settings)})
        try:
            output = cluster.run(node, ['sh', '-c', CHECK, 'sh', str(cluster.conf(node)), CANDIDATE,
                                        *cluster.directory_options(node)])
        except Failure as e:
            errors.setdefault(str(e).rpartition(CANDIDATE)[2], str(e).replace(CANDIDATE, 'cassandra.yaml'))
            return
        lines = [line.rpartition(CANDIDATE)[2].lstrip(':0123456789 ') for line in output.splitlines()]
        warnings.update({line.removeprefix('warning: '): None for line in lines if any(key in line for key in settings)})
    in_parallel(cluster.layout.nodes, check_node)
    if errors:
        raise Failure('\n'.join([*errors.values(), 'No node was changed.']))
    for warning in warnings:
        warn(warning)


class Change(Restart):
    noun, result = 'change', 'has the new settings, is restarted'
    start_timeout_s = 600

    def task(self, nodes: list[Node]) -> str:
        return self.noun

    def reason_to_skip(self, node: Node) -> str:
        text, layout = self.cluster.read_yaml(node), self.cluster.layout
        is_done = node.name not in layout.earlier_yaml and text == edit_for(node, text, layout.changing)
        return 'has these settings already' if is_done else ''

    def stop(self, node: Node) -> None:
        text, layout = self.cluster.read_yaml(node), self.cluster.layout
        layout.earlier_yaml.setdefault(node.name, text)
        self.cluster.save()
        self.cluster.write_conf(node, {'cassandra.yaml': edit_for(node, text, layout.changing)})
        super().stop(node)


class Undo(Restart):
    noun, result = 'undoing', 'has its old settings, is restarted'

    def task(self, nodes: list[Node]) -> str:
        return self.noun

    def complete(self, node: Node) -> None:
        del self.cluster.layout.earlier_yaml[node.name]


def undo(cluster: Cluster, pause_s: int, failed: Node | None = None) -> None:
    """All files are restored first. A node that is out of service restarts at once, and the others in turn."""
    layout = cluster.layout
    layout.changing = {}
    cluster.resume(Change.noun).finish()
    nodes = [node for node in layout.nodes if node.name in layout.earlier_yaml]
    in_parallel(nodes, lambda node: cluster.write_conf(node, {'cassandra.yaml': layout.earlier_yaml[node.name]}))
    for node in nodes:
        if node == failed or not cluster.runs(node):
            cluster.stop([node])
            cluster.launch(node)
            del layout.earlier_yaml[node.name]
            cluster.save()
            print(f'{node.name} runs with its old settings', flush=True)
    Undo(cluster).run([node for node in nodes if node.name in layout.earlier_yaml], pause_s)


def forget_kept(cluster: Cluster, node: Node, settings: Settings) -> None:
    """A value that the dashboard has kept would override the file."""
    for key in settings:
        if cluster.ask(node, f'POST settings/forget?name={key}', tolerate=(HTTPStatus.NOT_FOUND,)):
            print(f'{node.name} has forgotten its kept value of {key}\n', end='', flush=True)


def change(cluster: Cluster, settings: Settings, pause_s: int) -> None:
    """Continues an interrupted change to the same settings, and undoes one to others."""
    layout = cluster.layout
    cluster.refuse_departed()
    check(cluster, settings)
    print('all nodes accept the settings', flush=True)
    if layout.changing != settings:
        if layout.earlier_yaml:
            print('undoing an earlier change, which did not finish', flush=True)
            undo(cluster, pause_s)
        cluster.resume(Change.noun).finish()
    layout.changing = settings
    try:
        Change(cluster).run(layout.nodes, pause_s)
    except NotBack as e:
        print(f'{e.node.name} did not return; undoing the change', flush=True)
        try:
            undo(cluster, pause_s, e.node)
        except Failure as second:
            raise Failure(f'{e.cause}\nThe change could not be undone completely; the next set continues that.\n{second}') from None
        raise Failure(f'{e.cause}\n{e.node.name} did not return with the new settings, so the change was undone on all nodes.')
    layout.settings = {key: value for key, value in cluster_config.overlay(layout.settings, settings).items() if value is not None}
    layout.changing, layout.earlier_yaml = {}, {}
    cluster.save()
    in_parallel(layout.nodes, lambda node: forget_kept(cluster, node, settings))
    if 'authenticator' in settings:
        cluster.adopt_secret(layout.nodes)
        cluster.save()
