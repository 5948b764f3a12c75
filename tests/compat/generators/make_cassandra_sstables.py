#!/usr/bin/python3
"""Writes random tables to a real Cassandra, and keeps its data directory with what it answered.

By hand: Cassandra comes from its Maven artifact, which needs mvn and Java 17, and up to 4.0 a Java 8 in
JAVA8_HOME. The archive has the directory `data`, with the snapshot `moving`, and `answers.json`.
test_cassandra_sstables.py loads the archives in tests/compat/cassandra, or in CASSANDRA_ARCHIVES.
"""
import argparse
import contextlib
import io
import json
import pathlib
import random
import runpy
import subprocess
import tarfile
import tempfile
import time
import types

if __name__ == '__main__':  # conftest.py puts the helpers on the path
    runpy.run_path(pathlib.Path(__file__).resolve().parents[1] / 'conftest.py')

import cassandra
from cassandra.query import tuple_factory

import cassandra_answers
import cassandra_tables
import driver
import real_cassandra
import thrift_client
from cassandra_answers import KEYSPACE

HERE = pathlib.Path(__file__).resolve().parent
ADDRESS, JMX_PORT = '127.0.13.38', 7138
LATEST = 'storage_compatibility_mode: NONE\ndynamic_data_masking_enabled: true\n'
# Name: version, partitioner, settings.
RELEASES = {
    '2.0-jb': ('2.0.8', 'Random', ''),
    '2.1-ka': ('2.1.22', 'Murmur3', ''),
    '2.2-lb': ('2.2.19', 'ByteOrdered', ''),
    '3.0-me': ('3.0.29', 'Murmur3', ''),
    '3.11-me': ('3.11.19', 'Random', ''),
    '4.0-nb': ('4.0.17', 'ByteOrdered', ''),
    '4.1-nb': ('4.1.10', 'Murmur3', 'uuid_sstable_identifiers_enabled: true\n'),
    '5.0-oa': ('5.0.9', 'Murmur3', LATEST),
    '5.0-da': ('5.0.9', 'Murmur3', LATEST + 'sstable: {selected_format: bti}\n'),
}


def jmx_options(address):
    options = f'port={JMX_PORT}', f'host={address}', 'authenticate=false', 'ssl=false'
    return [f'-Dcom.sun.management.jmxremote.{option}' for option in options] + [f'-Djava.rmi.server.hostname={address}']


@contextlib.contextmanager
def storage_service(address, port=JMX_PORT):
    """A function that calls an operation of Cassandra's over JMX."""
    with subprocess.Popen(['java', '-XX:TieredStopAtLevel=1', HERE / 'cassandra_jmx.java', f'{address}:{port}'],
                          text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        def call(*words):
            print(*words, file=process.stdin, flush=True)
            assert process.stdout.readline(), words
        yield call


def write(session, client, call, source, arguments):
    """Three rounds with a flush after each. Returns the tables, the families and further queries."""
    tables, families = cassandra_tables.tables(source, arguments.tables), cassandra_tables.families(source)
    rounds, queries = cassandra_tables.script(source.release)
    for statement in cassandra_tables.TYPES * (source.release >= (2, 1)) + [t.create() for t in tables]:
        session.execute(statement, timeout=300)
    for family in families:
        client.system_add_column_family(family.definition)
    for statements in rounds:
        for statement in statements:
            session.execute(statement, timeout=300)
        for statement in (s for t in tables for s in t.operations(arguments.operations, statements is rounds[-1])):
            try:
                session.execute(statement)
            except cassandra.InvalidRequest as e:
                print(f'refused: {statement[:200]}: {e}')
        for family in families:
            family.write(client, arguments.operations)
        call('forceKeyspaceFlush', KEYSPACE)
        if statements is rounds[1]:
            call('forceKeyspaceCompaction', KEYSPACE, 'every_type', 'ranges', 'many_columns')
    return tables, families, queries


def exact_rows(session, query):
    while True:
        rows, _, uncertain_s = cassandra_answers.rows(session, query)
        if not uncertain_s:
            return rows


def table_rows(session, table):
    """In a row of static columns alone, Cassandra 2.x shows the times of another row."""
    rows = exact_rows(session, table.query())
    n = len(table.key | table.clustering | table.values | table.statics)
    for row in rows:
        if table.source.release < (3, 0) and table.statics and row[len(table.key)] is None:
            row[n:] = [None] * len(row[n:])
    return rows


def run(release, arguments):
    """Fills the running Cassandra, and returns its answers."""
    node = types.SimpleNamespace(host=ADDRESS, native_port=9042, rpc_port=9160)
    source = cassandra_tables.Source(release, random.Random(f'{arguments.seed} {arguments.release}'), release >= (5, 0))
    protocol = {(2, 0): 2, (2, 1): 3}.get(release, 4)
    with driver.connected(node, protocol_version=protocol, row_factory=tuple_factory, schema_metadata_enabled=False,
                          token_metadata_enabled=False) as session, storage_service(ADDRESS) as call:
        session.execute(f"CREATE KEYSPACE {KEYSPACE} WITH replication = "
                        "{'class': 'SimpleStrategy', 'replication_factor': 1}", timeout=300)
        session.set_keyspace(KEYSPACE)
        client = thrift_client.connect(node, KEYSPACE, timeout_s=300) if release < (4, 0) else None
        tables, families, queries = write(session, client, call, source, arguments)
        time.sleep(2)  # the short TTLs end
        schema = 'system_schema' if release >= (3, 0) else 'system'
        call('forceKeyspaceFlush', schema)
        call('takeSnapshot', 'moving', KEYSPACE, schema)
        return {'rows': {t.query(): table_rows(session, t) for t in tables} | {q: exact_rows(session, q) for q in queries},
                'expiring': [t.query() for t in tables if t.expiring],
                'first_expiry': int(time.time()) + source.long_ttl - 86400,
                'families': {f.name: cassandra_answers.family(client, f.name) for f in families}}


def keep(member):
    """Of the system's tables only the schema; no indexes of SSTables, which are large and never read."""
    parts = member.name.split('/')
    foreign = len(parts) > 1 and parts[1] not in (KEYSPACE, 'system_schema', 'system')
    local = len(parts) > 2 and parts[1] == 'system' and not parts[2].startswith('schema_')
    unread = member.name.endswith(('-Index.db', '-Summary.db', '-Filter.db', '-Partitions.db', '-Rows.db'))
    member.uid, member.gid, member.uname, member.gname, member.mtime = 0, 0, '', '', 0
    return None if foreign or local or unread else member


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('release', choices=RELEASES)
    parser.add_argument('--seed', default='1')
    parser.add_argument('--tables', type=int, default=2, help='random ones, besides those of fixed shapes')
    parser.add_argument('--operations', type=int, default=15, help='for each table in each of three rounds')
    parser.add_argument('--out', type=pathlib.Path, default=HERE.parent / 'cassandra', help='directory of the archive')
    arguments = parser.parse_args()
    version, partitioner, settings = RELEASES[arguments.release]
    release = real_cassandra.release(version)
    settings += f'partitioner: {partitioner}Partitioner\ncolumn_index_size_in_kb: 1\nnum_tokens: 1\n'
    if release >= (4, 0):
        settings += 'enable_materialized_views: true\nflush_compression: table\n'
    with tempfile.TemporaryDirectory(prefix='cassandra-data-') as data:
        with real_cassandra.serving(version, ADDRESS, ADDRESS, [*real_cassandra.BRIEF, *jmx_options(ADDRESS)],
                                    settings=f'{settings}data_file_directories: [{data}]\n') as process:
            answers = json.dumps(run(release, arguments)).encode()
            process.kill()
        arguments.out.mkdir(exist_ok=True)
        with tarfile.open(arguments.out / f'{arguments.release}.tar.xz', 'w:xz') as archive:
            archive.add(data, 'data', filter=keep)
            member = tarfile.TarInfo('answers.json')
            member.size = len(answers)
            archive.addfile(member, io.BytesIO(answers))


if __name__ == '__main__':
    main()
