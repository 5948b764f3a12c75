"""Apache Cassandra 5.0 as a fair peer: its shipped JVM options, a heap of 4 GiB, and a warm-up until its rate is flat."""

import contextlib
import os
import pathlib
import re
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

import durability
import real_cassandra
from parts import tell
from servers import Process, cpu_s, free_port

VERSION, ADDRESS, PORT = "5.0.9", "127.0.13.1", real_cassandra.PORT
# What conf/jvm-server.options, conf/jvm17-server.options and conf/cassandra-env.sh of 5.0 set.
JVM = ("-Xms4G", "-Xmx4G", "-ea", "-da:net.openhft...", "-Xss256k", "-XX:+UseThreadPriorities", "-XX:+AlwaysPreTouch",
       "-XX:+UseTLAB", "-XX:+ResizeTLAB", "-XX:+UseNUMA", "-XX:+PerfDisableSharedMem", "-XX:+UseG1GC",
       "-XX:+ParallelRefProcEnabled", "-XX:MaxTenuringThreshold=2", "-XX:G1HeapRegionSize=16m",
       "-XX:G1RSetUpdatingPauseTimePercent=5", "-XX:MaxGCPauseMillis=300", "-XX:InitiatingHeapOccupancyPercent=70",
       "-XX:+UnlockExperimentalVMOptions", "-XX:G1NewSizePercent=50", "-Djava.net.preferIPv4Stack=true",
       "-Dio.netty.tryReflectionSetAccessible=true")
JMX = [f"--add-exports={p}=ALL-UNNAMED" for p in ("java.management.rmi/com.sun.jmx.remote.internal.rmi",
                                                  "java.rmi/sun.rmi.registry", "java.rmi/sun.rmi.server")]
COMMON = "storage_compatibility_mode: NONE\npaxos_variant: v2\npaxos_state_purging: repaired\n"
SETTINGS = {"5": COMMON, "6": COMMON + "accord: {enabled: true}\n"}  # by major version
BATCH = "commitlog_sync: batch\ncommitlog_sync_period: 0ms\n"
WINDOW, FLAT = 5, 1.02  # rounds of a warm-up; the most by which a window may beat the one before it
COMPILING = 0.02  # the share of a warm JVM's CPU time that its compilers may take
COMPILERS, COLLECTORS = "CompilerThre", "GC Thread|G1 |VM Thread"  # names of a JVM's threads
WARM_CPU_S = 600  # at least: a JVM's rate has plateaus, and one slow window on a noisy machine looks flat too


class Cassandra(NamedTuple):
    process: Process
    address: str
    home: pathlib.Path  # has data/
    jmx_port: int

    def nodetool(self, *words: object) -> str:
        command = real_cassandra.java(real_cassandra.jars(VERSION), self.home, "org.apache.cassandra.tools.NodeTool",
                                      "-p", self.jmx_port, *words)
        return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout

    def settle(self) -> None:
        """Flushes, and waits until no compaction or index build is left."""
        self.nodetool("flush")
        while "pending tasks 0" not in " ".join(self.nodetool("compactionstats").replace(":", " ").split()):
            time.sleep(5)


@contextlib.contextmanager
def serving(address: str = ADDRESS, seed: str = ADDRESS, options: Sequence[str] = (),
            version: str = VERSION, settings: str = "") -> Iterator[Cassandra]:
    tell(f"Cassandra {version} starts on {address}")
    durability.note_log("Cassandra", "batch" if BATCH in settings else "periodic")
    port = free_port()
    with real_cassandra.serving(version, address, seed, (*JVM, *JMX, f"-Dcassandra.jmx.local.port={port}", *options),
                                settings=SETTINGS.get(version[0], "") + settings) as process:
        favor_compilers(process)
        home = next(a.partition("=")[2] for a in process.args if a.startswith("-Dcassandra.storagedir="))
        yield Cassandra(process, address, pathlib.Path(home), port)


@contextlib.contextmanager
def ring(nodes: int, options: Sequence[str] = (), version: str = VERSION, settings: str = "") -> Iterator[list[Cassandra]]:
    """The ring is new, so no node streams; but to hear of the others takes a loaded machine some seconds."""
    if nodes > 1:
        options = (*options, "-Dcassandra.auto_bootstrap=false", "-Dcassandra.ring_delay_ms=10000")
    with contextlib.ExitStack() as ends:
        yield [ends.enter_context(serving(f"127.0.13.{i + 1}", ADDRESS, options, version, settings)) for i in range(nodes)]


def threads(process: Process, pattern: str) -> Iterator[tuple[int, float]]:
    """The id and the CPU time of each thread whose name matches."""
    for stat in pathlib.Path(f"/proc/{process.pid}/task").glob("*/stat"):
        with contextlib.suppress(OSError):
            name, _, fields = stat.read_text().rpartition(")")
            if re.search(pattern, name):
                yield int(stat.parent.name), sum(map(int, fields.split()[11:13])) / os.sysconf("SC_CLK_TCK")


def compilers_s(process: Process) -> float:
    return sum(seconds for _, seconds in threads(process, COMPILERS))


def collectors_s(process: Process) -> float:
    return sum(seconds for _, seconds in threads(process, COLLECTORS))


def favor_compilers(process: Process) -> None:
    """Among hundreds of busy threads on two cores, they would take hours to finish. Only root may do this."""
    for thread, _ in threads(process, COMPILERS):
        with contextlib.suppress(OSError):
            os.setpriority(os.PRIO_PROCESS, thread, -19)


def warm_up(name: str, rate: Callable[[], float], process: Process, seconds: float | None = None) -> float:
    """Repeats a load, which runs for about 10 s and returns its operations per CPU-second, until the rate is flat and
    the JVM has stopped compiling and has worked for WARM_CPU_S since its start; or for the given time. Returns the
    seconds that this took."""
    begun, before = time.monotonic(), 0.0
    if seconds is not None:
        while time.monotonic() < begun + seconds:
            rate()
        return time.monotonic() - begun
    while True:
        compiled_s, used_s = compilers_s(process), cpu_s(process)
        median = statistics.median(rate() for _ in range(WINDOW))
        compiling = (compilers_s(process) - compiled_s) / (cpu_s(process) - used_s)
        tell(f"warming {name}: {median:,.0f} per CPU-second, {100 * compiling:.1f} % of the CPU time in the compilers")
        if median <= FLAT * before and compiling <= COMPILING and cpu_s(process) >= WARM_CPU_S:
            return time.monotonic() - begun
        before = median
