"""A real Apache Cassandra beside ours: from its Maven artifact, on this machine, for hunt_differences.py and for the
benchmarks."""
import contextlib
import os
import pathlib
import socket
import subprocess
import tempfile
import time

import yaml

VERSION, ADDRESS, PORT = '4.1.10', '127.0.13.1', 9042
POM = """<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>o</groupId><artifactId>o</artifactId><version>1</version><dependencies>{}</dependencies></project>"""
DEPENDENCY = """<dependency><groupId>org.apache.cassandra</groupId><artifactId>cassandra-{}</artifactId>
<version>{}</version></dependency>"""
CONFIG = """cluster_name: real
num_tokens: 16
partitioner: org.apache.cassandra.dht.Murmur3Partitioner
commitlog_sync: periodic
data_file_directories: [{dir}/data]
commitlog_directory: {dir}/commitlog
saved_caches_directory: {dir}/caches
listen_address: {address}
rpc_address: {address}
endpoint_snitch: SimpleSnitch
auto_snapshot: false
seed_provider: [{{class_name: org.apache.cassandra.locator.SimpleSeedProvider, parameters: [{{seeds: "{seed}"}}]}}]
"""
SINCE_4 = """commitlog_sync_period: 10000ms
hints_directory: {dir}/hints
cdc_raw_directory: {dir}/cdc
drop_compact_storage_enabled: true
"""
IN_4_0 = """commitlog_sync_period_in_ms: 10000
enable_drop_compact_storage: true
"""
UNTIL_3 = """commitlog_sync_period_in_ms: 10000
start_rpc: true
start_native_transport: true
"""
# Without one it logs each step of each statement.
LOGGING = """<configuration><appender name="A" class="ch.qos.logback.core.ConsoleAppender"><encoder>
<pattern>%-5level %d %msg%n%ex</pattern></encoder></appender><root level="WARN"><appender-ref ref="A"/></root></configuration>
"""
# What the JDK keeps to itself since version 9.
OPENED = ('jdk.internal.misc jdk.internal.ref jdk.internal.util jdk.internal.loader jdk.internal.reflect '
          'jdk.internal.math jdk.internal.module sun.nio.ch java.io java.nio java.net java.lang java.lang.ref '
          'java.lang.module java.lang.reflect java.math java.util java.util.concurrent '
          'java.util.concurrent.atomic').split()


# Changes of the schema need not outlive it, and it is soon as fast as it has to be.
BRIEF = ('-XX:TieredStopAtLevel=1', '-Dcassandra.unsafesystem=true', '-Dcassandra.test.flush_local_schema_changes=false')


def is_old(version):
    """One that speaks Thrift. Its agent, which only measures objects, is too old for today's JVMs."""
    return version.removeprefix('cassandra-').startswith('2.')


def release(version):
    return tuple(int(n) for n in version.removeprefix('cassandra-').partition('-')[0].split('.')[:2])


def jars(version=VERSION):
    """The artifact and what it needs, fetched once."""
    lib = pathlib.Path(tempfile.gettempdir(), f'cassandra-{version}')
    if not lib.joinpath('done').exists():
        lib.mkdir(exist_ok=True)
        parts = ['all', 'thrift'] if release(version)[0] == 3 else ['all']
        lib.joinpath('pom.xml').write_text(POM.format(''.join(DEPENDENCY.format(p, version) for p in parts)))
        subprocess.run(['mvn', '-q', 'dependency:copy-dependencies', '-DoutputDirectory=.'], cwd=lib, check=True)
        lib.joinpath('done').touch()
    return lib


def java(lib, home, *arguments):
    """The command that runs a class of it, or one's own source."""
    opened = [f'--add-{what}=java.base/{p}=ALL-UNNAMED' for p in OPENED for what in ('opens', 'exports')]
    agents = [f'-javaagent:{j}' for j in lib.glob('jamm-*.jar')]
    if 'JAVA8_HOME' in os.environ and release(lib.name) <= (4, 0):
        jvm = [f'{os.environ["JAVA8_HOME"]}/bin/java', *agents]
    else:
        jvm = ['java', *([] if is_old(lib.name) else agents), *opened, '-Djava.security.manager=allow']
    return [*jvm, '-Xms1G', '-Xmx1G', '-Djdk.attach.allowAttachSelf=true', f'-Dcassandra.storagedir={home}',
            f'-Dcassandra.config=file://{home}/cassandra.yaml', f'-Dlogback.configurationFile={home}/logback.xml',
            '-cp', f'{lib}/*', *map(str, arguments)]


def command(lib, home, options=BRIEF):
    return java(lib, home, '-Dcassandra.skip_wait_for_gossip_to_settle=0', '-Dcassandra.ring_delay_ms=1000', *options,
                'org.apache.cassandra.service.CassandraDaemon')


def configure(home, address=ADDRESS, seed=ADDRESS, version=VERSION, settings=''):
    """`settings` is YAML whose keys replace the usual ones."""
    config = CONFIG + (UNTIL_3 if release(version) < (4, 0) else IN_4_0 if release(version) == (4, 0) else SINCE_4)
    config = yaml.safe_load(config.format(dir=home, address=address, seed=seed) + settings)
    pathlib.Path(home, 'cassandra.yaml').write_text(yaml.safe_dump(config))
    pathlib.Path(home, 'logback.xml').write_text(LOGGING)


def run_source(source, *arguments, version=VERSION):
    """A Java source that uses its classes."""
    with tempfile.TemporaryDirectory(prefix='cassandra-') as home:
        configure(home, version=version)
        subprocess.run(java(jars(version), home, source, *arguments), check=True)


def listens(address=ADDRESS):
    with socket.socket() as s:
        return s.connect_ex((address, PORT)) == 0


@contextlib.contextmanager
def serving(version=VERSION, address=ADDRESS, seed=ADDRESS, options=BRIEF, data=None, settings=''):
    """The process of one that listens; it ends with the block. It takes the files in the directory `data`."""
    if listens(address):
        raise RuntimeError(f'{address}:{PORT} is in use: wait for the other comparison or benchmark to end')
    with tempfile.TemporaryDirectory(prefix='cassandra-') as home:
        configure(home, address, seed, version, settings)
        if data:
            pathlib.Path(data).rename(f'{home}/data')
        with open(f'{home}/log', 'wb') as log:
            process = subprocess.Popen(command(jars(version), home, options), stdout=log, stderr=log)
        try:
            while not listens(address):
                if process.poll() is not None:
                    raise RuntimeError(pathlib.Path(home, 'log').read_text()[-3000:])
                time.sleep(0.05)
            yield process
        finally:
            process.terminate()
            process.wait()


@contextlib.contextmanager
def running(address=None, version=VERSION, settings='', options=BRIEF):
    """(host, port) of one; without a given one it is started, and ends with the block."""
    if address:
        yield address, PORT
        return
    with serving(version, options=options, settings=settings):
        yield ADDRESS, PORT
