"""The servers that are timed: one node or a ring, of Ilion or of Cassandra, behind one interface."""

import abc
import contextlib
import functools
import json
import os
import pathlib
import ssl
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Iterator, Sequence

import cassandra5
import certificates
import durability
import side
from make_cassandra_sstables import storage_service
from servers import BUILD, Ilion, Process, cpu_s, free_port

KEYSPACE = "b"
CLOCK = "ScheduledFast"  # the thread that advances Cassandra's clock
POLL_S, QUIET_POLLS, SETTLE_S = 0.01, 4, 600
PASSWORDS = {"authenticator": "PasswordAuthenticator", "authorizer": "CassandraAuthorizer"}
BOTH = {"auto_snapshot": False, "dynamic_data_masking_enabled": True, "batch_size_warn_threshold": "5000KiB",
        "batch_size_fail_threshold": "5000KiB", "unlogged_batch_across_partitions_warn_threshold": 10_000,
        "tombstone_warn_threshold": 100_000, "user_defined_functions_warn_timeout": "20s",
        "user_defined_functions_fail_timeout": "30s", "read_request_timeout": "120s", "range_request_timeout": "120s"}
ILION = {"write_request_timeout": "5s"}  # a join waits for as long
CASSANDRA = {"sstable": {"selected_format": "bti"}, "memtable": {"configurations": {"default": {"class_name": "TrieMemtable"}}},
             "memtable_allocation_type": "offheap_objects", "native_transport_timeout": "120s", "cdc_enabled": True,
             "cdc_block_writes": False, "user_defined_functions_enabled": True, "materialized_views_enabled": True,
             "request_timeout": "120s", "write_request_timeout": "120s", "counter_write_request_timeout": "120s"}


def tool(name: str) -> str:
    return os.path.join(BUILD, "tools", name)


@functools.cache
def keys() -> "tempfile.TemporaryDirectory[str]":
    """A directory with the nodes' certificate."""
    directory = tempfile.TemporaryDirectory(prefix="ilion-bench-")
    certificates.certificate(pathlib.Path(directory.name), "node")
    return directory


def client_tls() -> ssl.SSLContext:
    return ssl.create_default_context(cafile=f"{keys().name}/node.pem")


def settings(passwords: bool) -> dict[str, object]:
    tls = {"enabled": True, "optional": True, "keystore": f"{keys().name}/node.p12", "keystore_password": certificates.PASSWORD}
    return {**BOTH, "client_encryption_options": tls, **(PASSWORDS if passwords else {})}


class Cluster(abc.ABC):
    name: str
    port: int  # of CQL

    @abc.abstractmethod
    def addresses(self) -> list[str]: ...

    @abc.abstractmethod
    def processes(self) -> list[Process]: ...

    @abc.abstractmethod
    def nodetool(self, *words: str) -> str:
        """Runs it on the first node."""

    @abc.abstractmethod
    def flush(self) -> None:
        """Flushes the keyspace on each node, and waits for the work that follows."""

    @abc.abstractmethod
    def snapshot(self, tag: str) -> None: ...

    def cpu_s(self) -> float:
        return sum(map(cpu_s, self.processes()))

    def compiling_s(self) -> float:
        """For how long a JVM's compilers have run or waited for a core."""
        return 0

    def is_busy(self) -> bool:
        """Whether a thread that counts is ready to run, or waits for the disk."""
        for path in (path for p in self.processes() for path in pathlib.Path(f"/proc/{p.pid}/task").glob("*/stat")):
            with contextlib.suppress(OSError):  # the thread has ended
                name, _, rest = path.read_text().rpartition(") ")
                if rest[0] in "RD" and cassandra5.COMPILERS not in name:
                    return True
        return False

    def settle(self) -> None:
        quiet, end_s = 0, time.monotonic() + SETTLE_S
        while quiet < QUIET_POLLS:
            if time.monotonic() > end_s:
                raise TimeoutError(f"{self.name} is still busy after {SETTLE_S} s")
            time.sleep(POLL_S)
            quiet = 0 if self.is_busy() else quiet + 1


class IlionCluster(Cluster):
    name = "Ilion"

    def __init__(self, nodes: Sequence[Ilion], more: dict[str, object]) -> None:
        self.nodes, self.more, self.port = list(nodes), more, nodes[0].native

    def addresses(self) -> list[str]:
        return [node.address for node in self.nodes]

    def processes(self) -> list[Process]:
        return [node.process for node in self.nodes]

    def nodetool(self, *words: str, address: str = "127.0.0.1") -> str:
        return subprocess.check_output([tool("nodetool"), "-h", address, "-p", str(self.more["admin_port"]), *words], text=True)

    def get(self, path: str, address: str = "127.0.0.1") -> bytes:
        """From the management port."""
        without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with without_proxy.open(f"http://{address}:{self.more['admin_port']}{path}") as response:
            return bytes(response.read())

    def flush(self) -> None:
        for address in self.addresses():
            self.nodetool("flush", KEYSPACE, address=address)
        self.settle()

    def snapshot(self, tag: str) -> None:
        self.nodetool("snapshot", "-t", tag, KEYSPACE)

    def has_tasks(self) -> bool:
        """A pending compaction does not count, because its table may have compaction disabled."""
        stats = (json.loads(self.get("/api/v1/compactionstats", address)) for address in self.addresses())
        return any(node["active"] or node.get("unbuilt_index") for node in stats)

    def settle(self) -> None:
        super().settle()
        while self.has_tasks():
            time.sleep(0.1)
            super().settle()

    def await_ring(self) -> None:
        end_s = time.monotonic() + SETTLE_S
        while any(self.nodetool("status", address=a).count("\nUN ") < len(self.nodes) for a in self.addresses()):
            if time.monotonic() > end_s:
                raise TimeoutError(f"not all nodes are up after {SETTLE_S} s")
            time.sleep(0.2)

    def add_node(self) -> None:
        first = self.nodes[0]
        self.nodes.append(Ilion(f"127.0.0.{len(self.nodes) + 1}", (first.native, first.thrift, first.storage), pinned=False,
                                more=self.more, command=first.command))
        self.nodes[-1].wait()
        self.await_ring()


@contextlib.contextmanager
def ilion(nodes: int, passwords: bool, daemon: str) -> Iterator[IlionCluster]:
    more: dict[str, object] = {key: json.dumps(value) for key, value in (settings(passwords) | ILION).items()}
    more.update(durability.PERIODIC, admin_port=free_port())
    with side.ilion(nodes, more, daemon) as started:
        cluster = IlionCluster(started.nodes, more)
        try:
            cluster.await_ring()
            yield cluster
        finally:
            for added in cluster.nodes[nodes:]:
                added.close()


def running_and_waiting_s(schedstat: pathlib.Path) -> list[float]:
    return [int(nanoseconds) / 1e9 for nanoseconds in schedstat.read_text().split()[:2]]


class CassandraCluster(Cluster):
    name, port = "Cassandra", cassandra5.PORT

    def __init__(self, nodes: Sequence[cassandra5.Cassandra], ends: contextlib.ExitStack) -> None:
        self.nodes = nodes
        # Each start of its nodetool would take seconds.
        self.calls = [ends.enter_context(storage_service("127.0.0.1", node.jmx_port)) for node in nodes]
        self.compilers, self.clocks = ([pathlib.Path(f"/proc/{p.pid}/task/{thread}/schedstat")
                                        for p in self.processes() for thread, _ in cassandra5.threads(p, name)]
                                       for name in (cassandra5.COMPILERS, CLOCK))

    def addresses(self) -> list[str]:
        return [node.address for node in self.nodes]

    def processes(self) -> list[Process]:
        return [node.process for node in self.nodes]

    def nodetool(self, *words: str) -> str:
        return self.nodes[0].nodetool(*words)

    def flush(self) -> None:
        for call in self.calls:
            call("forceKeyspaceFlush", KEYSPACE)
        self.settle()

    def snapshot(self, tag: str) -> None:
        self.calls[0]("takeSnapshot", tag, KEYSPACE)

    def cpu_s(self) -> float:
        return super().cpu_s() - sum(running_and_waiting_s(path)[0] for path in self.compilers + self.clocks)

    def compiling_s(self) -> float:
        return sum(sum(running_and_waiting_s(path)) for path in self.compilers) / len(self.nodes)


@contextlib.contextmanager
def cassandra(nodes: int, passwords: bool) -> Iterator[CassandraCluster]:
    yaml = "".join(f"{key}: {json.dumps(value)}\n" for key, value in (settings(passwords) | CASSANDRA).items())
    lasting_compilers = "-XX:-UseDynamicNumberOfCompilerThreads"  # the time of a thread that has ended could not be subtracted
    with cassandra5.ring(nodes, options=[lasting_compilers], settings=yaml) as running, contextlib.ExitStack() as ends:
        yield CassandraCluster(running, ends)
