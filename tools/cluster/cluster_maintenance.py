"""Work on all nodes that needs no restart: nodetool, and the renewal of certificates."""
import datetime
import re
import sys

from cluster_env import PROGRAM, Failure, warn
from cluster_layout import Node
from cluster_process import in_parallel
from cluster_ring import Cluster
from cluster_security import VALID_DAYS, expiry

# Commands that only report. They run beside other commands, and always on every node.
REPORTS = re.compile(r'(get|list|status|describe)\w*|\w*(stats|status|info|histograms|history)|'
                     r'datapaths|diagnose|failuredetector|help|profileload|rangekeysample|ring|toppartitions|version', re.I)
FOR_ONE_NODE = {'decommission', 'removenode', 'assassinate', 'move', 'backup', 'restore'}
WARNING_DAYS = 90


def is_report(arguments: list[str]) -> bool:
    return bool(REPORTS.fullmatch(arguments[0]))


def nodetool(cluster: Cluster, nodes: list[Node], arguments: list[str]) -> None:
    """One node after the other. A failure on one does not stop the rest."""
    if arguments[0].lower() in FOR_ONE_NODE and len(nodes) > 1:
        raise Failure(f'{arguments[0]} affects the whole cluster, and cannot run on each node; name one with --on', 2)
    steps = None if is_report(arguments) else cluster.resume(repr(['nodetool', [node.name for node in nodes], arguments]))
    failures: dict[str, Failure] = {}
    for node in nodes:
        print(f'== {node.name} ({node.address}) ==', flush=True)
        if steps and steps.is_done(node):
            print('done by the interrupted run', flush=True)
            continue
        try:
            cluster.nodetool(node, *arguments, shown=True)
        except Failure as e:
            print(e, file=sys.stderr, flush=True)
            failures[node.name] = e
            continue
        if steps:
            steps.record(node)
    if steps:
        steps.finish()
    if failures:
        raise Failure(f'nodetool {arguments[0]} failed on {", ".join(failures)}', next(iter(failures.values())).status)


# ---- Certificates ----

def first_expiry(cluster: Cluster, nodes: list[Node]) -> tuple[datetime.datetime, str]:
    """When the first certificate of the CA and the nodes expires, and why any could not be read."""
    times = [expiry(cluster.security.ca.read_text())]
    errors = []

    def read(node: Node) -> None:
        try:  # the key stays on its machine
            times.append(expiry(cluster.run(node, ['sed', '-n', '/BEGIN CERT/,/END CERT/p', str(cluster.conf(node) / 'node.pem')])))
        except Failure as e:
            errors.append(str(e))
    in_parallel(nodes, read)
    return min(times), '\n'.join(errors)


def days_until(time: datetime.datetime) -> int:
    return (time - datetime.datetime.now(datetime.timezone.utc)).days


def warn_of_expiry(cluster: Cluster, nodes: list[Node]) -> None:
    if cluster.layout.secure and cluster.security.ca.exists():
        time, _ = first_expiry(cluster, nodes)
        if days_until(time) < WARNING_DAYS:
            warn(f'a certificate is valid only until {time:%Y-%m-%d}; run {PROGRAM} renew {cluster.name}')


def renew(cluster: Cluster, days: int, within_days: int | None) -> None:
    """The CA keeps its key and its name, so old and new certificates trust each other, and the order does not matter."""
    if not cluster.layout.secure:
        raise Failure(f"'{cluster.name}' is not secured, and has no certificates of this tool")
    security, nodes, steps = cluster.security, cluster.layout.nodes, cluster.resume(f'renew {days}')
    if within_days is not None and not steps.has_begun():
        time, errors = first_expiry(cluster, nodes)
        if days_until(time) >= within_days:
            if errors:
                raise Failure(f'{errors}\nNot all certificates could be read. The others are valid until {time:%Y-%m-%d}.')
            return print(f'all certificates are valid until {time:%Y-%m-%d}; none was renewed')
    if days_until(old := expiry(security.ca.read_text())) < days - 1:
        security.renew_ca(cluster.name, max(days, VALID_DAYS))
        print(f'renewed {security.ca}; clients need it before their copy expires on {old:%Y-%m-%d}', flush=True)

    def renew_node(node: Node) -> str:
        files = security.node_files(cluster.names_of(node), days)
        cluster.install_certificates(node, files)
        if cluster.runs(node):
            try:
                cluster.ask(node, 'POST ssl/reload')
            except Failure as e:
                raise Failure(f'{e}\n{node.name} has the new certificate, and loads it within tls_reload_interval or at its '
                              'next start') from None
        steps.record(node)
        return f'{node.name} has a certificate until {expiry(files["node.pem"]):%Y-%m-%d}'
    in_parallel([node for node in nodes if not steps.is_done(node)], renew_node)
    steps.finish()
