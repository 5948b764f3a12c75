"""The text of a node's configuration files."""
import json
import re
from typing import Any

from cluster_layout import Layout, Node


def yaml_value(value: Any) -> str:
    """JSON is YAML, once the characters are escaped that YAML forbids or takes for line breaks."""
    text = json.dumps(value, ensure_ascii=False)
    return re.sub('[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]', lambda found: f'\\u{ord(found[0]):04x}', text)


def set_keys(text: str, settings: dict[str, Any]) -> str:
    """cassandra.yaml with other values; its comments stay."""
    text = text.removesuffix('\n') + '\n'
    for key, value in settings.items():
        line = f'{key}: {yaml_value(value)}\n'
        text, found = re.subn(rf'(?m)^{re.escape(key)}:.*\n(?:(?:#.*\n|\n)*(?:-| +[^ #\n]).*\n)*', lambda _: line, text)
        if not found:
            text += line
    return text


def overlay(settings: dict[str, Any], over: dict[str, Any]) -> dict[str, Any]:
    """Options within a setting are merged."""
    return settings | {key: overlay(settings[key], value) if isinstance(settings.get(key), dict) and isinstance(value, dict)
                       else value for key, value in over.items()}


def seed_settings(layout: Layout, node: Node) -> dict[str, Any]:
    seeds = layout.seeds
    if node.name in layout.replacing:  # a seed cannot replace a node
        seeds = [other.address for other in layout.nodes if other != node]
    elif seeds == [node.address] and not layout.creating:  # after the loss of its disk, it needs a member to ask
        seeds = seeds + [other.address for other in layout.nodes if other != node and other.name not in layout.joining][:1]
    provider = [{'class_name': 'org.apache.cassandra.locator.SimpleSeedProvider',
                 'parameters': [{'seeds': ','.join(seeds)}]}]
    return {'seed_provider': layout.settings.get('seed_provider', provider)}


def node_settings(name: str, layout: Layout, node: Node) -> dict[str, Any]:
    settings = {'cluster_name': name, 'num_tokens': layout.vnodes, 'listen_address': node.address, 'rpc_address': node.address}
    if node.datacenter:
        settings['endpoint_snitch'] = 'GossipingPropertyFileSnitch'
    return settings | seed_settings(layout, node)


def identity_settings(layout: Layout, node: Node) -> dict[str, Any]:
    return {'node_name': node.name} | ({} if layout.creating else {'may_found_cluster': False})


def escape_property(text: str) -> str:
    return re.sub(r'[\\:=#!]', r'\\\g<0>', text)


def topology_files(layout: Layout) -> dict[str, str]:
    if str(layout.settings.get('endpoint_snitch')).rpartition('.')[2].lower() != 'propertyfilesnitch':
        return {}
    return {'cassandra-topology.properties': ''.join(
        '{}={}:{}\n'.format(*map(escape_property, (node.address, node.datacenter, node.rack))) for node in layout.nodes)}


def node_files(layout: Layout, node: Node) -> dict[str, str]:
    """The files beside cassandra.yaml."""
    files = topology_files(layout)
    if node.datacenter:
        files['cassandra-rackdc.properties'] = f'dc={escape_property(node.datacenter)}\nrack={escape_property(node.rack)}\n'
    if 'admin_port' in layout.settings:  # this file overrides the setting
        files['cassandra-env.sh'] = f'JMX_PORT="{layout.port("admin_port")}"\n'
    return files
