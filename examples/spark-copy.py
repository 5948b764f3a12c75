"""Copies one table from Cassandra to Ilion with Spark, keeping write times and TTLs.

The table must exist on both sides. See docs/start/migration.md.
"""
import argparse
import functools
import pathlib
import re

from pyspark.sql import Column, SparkSession, functions as F  # type: ignore[import]

FORMAT = 'org.apache.spark.sql.cassandra'
# Counters and lists would be added twice by a retried task. Spark's types cannot hold all values of the others.
REFUSED = re.compile(r'^list<|\b(counter|decimal|varint|duration)\b')
TIMED = 'ascii bigint blob boolean date double float inet int smallint text time timestamp timeuuid tinyint uuid'.split()


def connection(arguments: argparse.Namespace, side: str) -> dict[str, str]:
    host, _, port = getattr(arguments, side).partition(':')
    options = {'connection.host': host, 'connection.port': port or '9042',
               'input.consistency.level': 'LOCAL_QUORUM', 'output.consistency.level': 'LOCAL_QUORUM'}
    if login := getattr(arguments, f'{side}_login'):
        options['auth.username'], options['auth.password'] = pathlib.Path(login).read_text().splitlines()[:2]
    return {f'spark.cassandra.{name}': value for name, value in options.items()}


def read_columns(spark: SparkSession, options: dict[str, str], keyspace: str, table: str) -> list[list[str]]:
    """The name, kind and type of each. The connector has no DataFrames of system tables, so this uses its session."""
    jvm = spark._jvm
    conf = jvm.org.apache.spark.SparkConf()
    for name, value in options.items():
        conf.set(name, value)
    session = jvm.com.datastax.spark.connector.cql.CassandraConnector.apply(conf).openSession()
    keyspace, table = (name.replace("'", "''") for name in (keyspace, table))
    rows = session.execute('SELECT column_name, kind, type FROM system_schema.columns '
                           f"WHERE keyspace_name = '{keyspace}' AND table_name = '{table}'")
    text = jvm.com.datastax.oss.driver.api.core.type.codec.TypeCodecs.TEXT
    columns = [[text.decode(row.getBytesUnsafe(i), None) for i in range(3)] for row in rows.iterator()]
    session.close()
    return columns


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for side in 'source', 'target':
        parser.add_argument(f'--{side}', required=True, metavar='HOST[:PORT]')
        parser.add_argument(f'--{side}-login', metavar='FILE', help='two lines: the role and its password')
    parser.add_argument('keyspace')
    parser.add_argument('table')
    arguments = parser.parse_args()
    source, target = connection(arguments, 'source'), connection(arguments, 'target')
    table = {'keyspace': arguments.keyspace, 'table': arguments.table}
    spark = (SparkSession.builder.appName(f'copy {arguments.keyspace}.{arguments.table}')
             .config('spark.sql.extensions', 'com.datastax.spark.connector.CassandraSparkExtensions').getOrCreate())

    columns = read_columns(spark, source, **table)
    if not columns:
        parser.error(f'the source has no table {arguments.keyspace}.{arguments.table}')
    for name, kind, cql_type in columns:
        if REFUSED.search(cql_type) or kind == 'static':
            parser.error(f'column {name} ({kind}, {cql_type}) needs ilion-migrate or sstableloader')
    key = [name for name, kind, _ in columns if kind != 'regular']
    timed = [name for name, kind, cql_type in columns if kind == 'regular' and cql_type in TIMED]
    untimed = [name for name, _, _ in columns if name not in key + timed]

    times = [F.expr(f'{kind}(`{name}`)').alias(f'_{kind}_{name}') for name in timed for kind in ('writetime', 'ttl')]
    rows = spark.read.format(FORMAT).options(**table, **source).load().select('*', *times).persist()

    def write(where: Column, names: list[str], stamp: Column) -> None:
        (rows.where(where).select(*key, *names, stamp['writetime'].alias('copied_writetime'), stamp['ttl'].alias('copied_ttl'))
         .write.format(FORMAT).options(**table, **target, writetime='copied_writetime', ttl='copied_ttl')
         .option('spark.cassandra.output.ignoreNulls', 'true').mode('append').save())

    def stamp_of(writetime: Column, ttl: Column) -> Column:
        return F.struct(writetime.alias('writetime'), F.coalesce(ttl, F.lit(0)).alias('ttl'))

    # One statement has one write time, so each column is written by itself.
    stamps = {name: stamp_of(F.col(f'_writetime_{name}'), F.col(f'_ttl_{name}')) for name in timed}
    for name in timed:
        write(F.col(name).isNotNull(), [name], stamps[name])

    # Other columns, and rows with only a key, get the stamp of the row's oldest cell, or else write time 1.
    known = [F.when(F.col(name).isNotNull(), stamps[name]) for name in timed]
    oldest = functools.reduce(F.least, known) if known else F.lit(None)
    rest = functools.reduce(Column.__or__, [F.col(name).isNotNull() for name in untimed], oldest.isNull())
    write(rest, untimed, F.coalesce(oldest, stamp_of(F.lit(1).cast('long'), F.lit(0))))
    print(f'Copied {rows.count()} rows.')


if __name__ == '__main__':
    main()
