"""Restarts nodes one at a time, each while all others are up: the common part of restart, upgrade and set.

A node that restarts on request first checks that it would start again, and that no other operation is in the way. So the tool
stops and starts a process itself only for an upgrade, or if the node is down.

An upgrade that skips a release cannot roll, so it stops all nodes at once.
"""
import contextlib
import functools
import re
import time
from http import HTTPStatus

from cluster_env import PROGRAM, Failure
from cluster_http import Refusal
from cluster_layout import Node
from cluster_process import in_parallel, pause, retry, took
from cluster_ring import Cluster
from cluster_steps import DONE, Steps

STOPPING, STARTING = 'stopping', 'starting'
STEPS = {'restarting': STOPPING, 'failed': STOPPING, 'done': DONE}  # by a node's state in GET cluster/restart
RESTART_S = 600  # how long a node may take to restart itself
BUILD_IDLE_S = 600  # how long the build of an index may make no progress
BUILD_REPORT_S = 30


class NotBack(Failure):
    """A node did not return to the ring, or has found that it would not."""

    def __init__(self, message: str, node: Node, cause: Failure):
        super().__init__(message)
        self.node, self.cause = node, cause


def is_refusal(error: Failure, status: HTTPStatus) -> bool:
    return isinstance(error, Refusal) and error.http_status == status


def request_restart(cluster: Cluster, node: Node, request: str) -> None:
    """Waits for obstacles that may pass, such as another operation."""
    retry(lambda: cluster.ask(node, request), lambda error: is_refusal(error, HTTPStatus.CONFLICT) and cluster.may_recover(error))


def await_safe_to_stop(cluster: Cluster, node: Node) -> None:
    """Waits until the cluster can do without a node that runs. POST restart makes the same check by itself."""
    retry(lambda: cluster.runs(node) and cluster.ask(node, 'GET /safe-to-stop'), cluster.may_recover)


def await_indexes(cluster: Cluster, node: Node) -> None:
    """Waits until the node has built its indexes. Until then, coordinators need the other replicas for index queries."""
    done_bytes, progress_at, report_at = -1, time.monotonic(), 0.0
    while unbuilt := retry(lambda: cluster.ask(node, 'GET compactionstats')).get('unbuilt_index'):
        now, name = time.monotonic(), f'{unbuilt["keyspace"]}.{unbuilt["index"]}'
        if unbuilt['done_bytes'] != done_bytes:  # the count begins again when the node restarts
            done_bytes, progress_at = unbuilt['done_bytes'], now
        if now > progress_at + BUILD_IDLE_S:
            raise Failure(f'{node.name} has made no progress with index {name} for {BUILD_IDLE_S // 60} minutes. Its log has the '
                          'cause. Fix that and run the upgrade again.')
        if now >= report_at:
            print(f'{node.name} is building index {name}, and has read {done_bytes >> 20} MiB for its indexes', flush=True)
            report_at = now + BUILD_REPORT_S
        pause(0.5)


# ---- Led by the tool ----

class Restart:
    """Subclasses change the node while it is stopped."""

    noun, result = 'restart', 'is restarted'
    revives = False  # whether it takes on a node that it finds down
    start_timeout_s = float('inf')

    def __init__(self, cluster: Cluster):
        self.cluster = cluster

    def task(self, nodes: list[Node]) -> str:
        """Identifies the runs that continue each other."""
        return ' '.join([self.noun, *(node.name for node in nodes)])

    def reason_to_skip(self, node: Node) -> str:
        return ''

    def stop(self, node: Node) -> None:
        """Ends the node's present run. A node that restarts itself may be starting again on return."""
        cluster = self.cluster
        if not retry(lambda: cluster.runs(node)):
            return cluster.stop([node])
        generation = cluster.ask(node, 'GET info')['generation']
        request_restart(cluster, node, 'POST restart')
        with contextlib.suppress(Failure):  # a node that is stopping does not answer
            while cluster.ask(node, 'GET info')['generation'] == generation:
                pause(0.1)

    def start(self, node: Node) -> None:
        """Waits for a node that restarts itself. If its process ends instead, launch reports why it cannot start."""
        def check() -> None:
            if self.cluster.runs(node) and (mode := self.cluster.ask(node, 'GET netstats')['mode']) != 'NORMAL':
                raise Failure(f'{node.name} is in mode {mode}')
        retry(check, patience_s=RESTART_S)
        self.cluster.launch(node, self.start_timeout_s)

    def complete(self, node: Node) -> None:
        """The node is back, or was skipped."""

    def check_others(self, node: Node, interrupted: bool) -> None:
        cluster = self.cluster
        if down := [other.name for other in cluster.others(node) if not cluster.runs(other)]:
            raise Failure(f'all other nodes must run; start {", ".join(down)}')
        cluster.wait_for_health(cluster.layout.nodes if cluster.runs(node) and not interrupted else cluster.others(node))

    def run(self, nodes: list[Node], pause_s: int) -> None:
        """The node at which an earlier run ended comes first."""
        cluster, steps, next_turn = self.cluster, self.cluster.resume(self.task(nodes)), 0.0
        begun = [node for node in nodes if steps.get(node) in (STOPPING, STARTING)]
        down = [node for node in nodes if node not in begun and not cluster.runs(node)]
        if down and len(nodes) > 1 and not self.revives:
            names = ' '.join(node.name for node in down)
            raise Failure(f'all nodes must run, and these are down: {names}. Run {PROGRAM} start {cluster.name} {names}')
        for node in dict.fromkeys([*begun, *down, *nodes]):
            if node not in begun + down and (reason := self.reason_to_skip(node)):
                print(f'{node.name} {reason}', flush=True)
                self.complete(node)
                continue
            if steps.is_done(node) and node not in down:
                print(f'{node.name} was done by the earlier run', flush=True)
                continue
            pause(max(next_turn - time.monotonic(), 0))  # drivers reconnect to the previous node
            started = time.monotonic()
            try:
                if steps.get(node) != STARTING:
                    self.check_others(node, node in begun)
                    steps.record(node, STOPPING)
                    self.stop(node)
                    steps.record(node, STARTING)
                self.start(node)
                cluster.wait_for_health(cluster.layout.nodes)
            except Failure as e:
                message = f'{e}\nThe {self.noun} stopped at {node.name}. Fix the cause and run it again.'
                cannot_start = steps.get(node) == STARTING or is_refusal(e, HTTPStatus.BAD_REQUEST)
                raise NotBack(message, node, e) if cannot_start else Failure(message) from None
            self.complete(node)
            steps.record(node)
            print(f'{node.name} {self.result} and healthy ({took(started)})', flush=True)
            next_turn = time.monotonic() + pause_s
        cluster.wait_for_health(cluster.layout.nodes)
        steps.finish()


def release_of(version: str) -> tuple[int, int]:
    """The major and the minor number."""
    found = re.search(r'(\d+)\.(\d+)', version)
    return (int(found[1]), int(found[2])) if found else (0, 0)


def skips_a_release(old: str, new: str) -> bool:
    major, minor = release_of(old)
    return release_of(new) > (major, minor + 1) and release_of(new) != (major + 1, 0)


def prepare_upgrade(cluster: Cluster, node: Node) -> str:
    """Does all that can be done while the node runs. Returns the new version of Ilion."""
    version = cluster.fetch_upgrade(node)
    try:
        cluster.check_upgrade(node)
    except Failure as e:
        raise Failure(f'{e}\nIlion {version} would not work on {node.name}, so the node was not stopped. To change a setting of '
                      f'all nodes: {PROGRAM} set {cluster.name} KEY=VALUE, with an empty value to remove it') from None
    return version


class Upgrade(Restart):
    noun, result = 'upgrade', 'is upgraded'
    revives = True  # as after a failed upgrade

    def task(self, nodes: list[Node]) -> str:
        return f'{super().task(nodes)} {self.cluster.digest()}'

    def reason_to_skip(self, node: Node) -> str:
        return 'is up to date' if self.cluster.is_upgraded(node) else ''

    def stop(self, node: Node) -> None:
        self.check_peers(node, prepare_upgrade(self.cluster, node))
        await_safe_to_stop(self.cluster, node)
        self.cluster.stop([node])
        self.cluster.install_upgrade(node)

    def complete(self, node: Node) -> None:
        await_indexes(self.cluster, node)

    def check_peers(self, node: Node, version: str) -> None:
        """The upgraded node would refuse to join peers that are more than one release behind."""
        cluster = self.cluster
        for other in cluster.others(node):
            answer = retry(functools.partial(cluster.ask, other, 'GET version', (HTTPStatus.NOT_FOUND,)))
            running = str(answer.get('ilion_version', '0.2.0 or earlier'))
            if skips_a_release(running, version):
                raise Failure(f'{other.name} runs Ilion {running}, and a rolling upgrade to {version} would skip a release. '
                              f'Upgrade to each release in turn, or with downtime: {PROGRAM} upgrade {cluster.name} --stop-all')


def upgrade_at_once(cluster: Cluster) -> None:
    """Stops all nodes, upgrades them and starts them. A repeated run leaves the nodes alone that have the package."""
    nodes = cluster.layout.nodes
    outdated = [node for node in nodes if not cluster.is_upgraded(node)]
    in_parallel(outdated, lambda node: f'{node.name} is ready for Ilion {prepare_upgrade(cluster, node)}')
    cluster.stop(outdated)
    for node in outdated:
        cluster.install_upgrade(node)
    cluster.start(nodes)
    cluster.wait_for_health(nodes)
    in_parallel(nodes, functools.partial(await_indexes, cluster))
    print('All nodes are upgraded and healthy', flush=True)


# ---- Led by a node ----

def can_lead(cluster: Cluster, leader: Node) -> bool:
    """Whether all nodes run, and accept the leader's relayed requests."""
    unable = HTTPStatus.NOT_FOUND, HTTPStatus.NOT_IMPLEMENTED, HTTPStatus.FORBIDDEN
    return all(map(cluster.runs, cluster.layout.nodes)) and all(
        cluster.ask(leader, f'GET cluster/restart?node={node.address}', tolerate=unable) for node in cluster.layout.nodes)


def follow(cluster: Cluster, leader: Node, steps: Steps) -> str:
    """Prints and records the progress of the leader's rolling restart. Returns why it has ended early, or nothing."""
    started = dict.fromkeys(cluster.layout.nodes, time.monotonic())
    while True:
        run = retry(lambda: cluster.ask(leader, 'GET cluster/restart'), lambda _: cluster.has_process(leader), RESTART_S)
        states = {entry['address']: entry['state'] for entry in run.get('nodes', [])}
        for node in cluster.layout.nodes:
            if not (step := STEPS.get(states.get(node.address, ''))):
                started[node] = time.monotonic()
            elif step != steps.get(node):
                steps.record(node, step)
                if step == DONE:
                    print(f'{node.name} {Restart.result} and healthy ({took(started[node])})', flush=True)
        if run['state'] != 'running':
            return '' if run['state'] == 'completed' else run.get('error') or 'The rolling restart was cancelled'
        pause(0.5)


def restart(cluster: Cluster, nodes: list[Node], pause_s: int) -> None:
    """The last node leads a restart of all nodes, if it can. The tool leads any other, and the rest of one that ended early."""
    cluster.refuse_departed()
    own, leader = Restart(cluster), cluster.layout.nodes[-1]
    steps, led = cluster.resume(own.task(nodes)), cluster.resume(f'{own.task(nodes)} led by {leader.name}')
    if nodes == cluster.layout.nodes and not (steps.has_begun() or led.has_begun()) and retry(lambda: can_lead(cluster, leader)):
        request_restart(cluster, leader, f'POST cluster/restart?pause_s={pause_s}')
        led.record(leader)
    if not (led.has_begun() and cluster.runs(leader)):
        led.finish()
        return own.run(nodes, pause_s)
    for node in filter(steps.is_done, nodes):
        print(f'{node.name} was done by the earlier run', flush=True)
    try:
        error = follow(cluster, leader, steps)
    except (KeyboardInterrupt, SystemExit):
        with contextlib.suppress(Failure):  # the next run follows a restart that could not be cancelled
            cluster.ask(leader, 'POST cluster/restart/cancel')
            led.finish()
        raise
    led.finish()
    if error:
        raise Failure(f'{error}\nThe restart stopped. Fix the cause and run it again.')
    cluster.wait_for_health(nodes)
    steps.finish()
