"""Copies one table from Cassandra to Ilion with Spark, keeping write times and TTLs.

The table must exist on both sides. Spark converts values to its own types, which changes some of them. So a first
pass reads the stored bytes, and the job writes nothing if it finds such a value. See docs/start/migration.md.
"""
import argparse
import datetime
import functools
import itertools
import pathlib
import re
import sys
from typing import Any, Iterator, NamedTuple, Optional

from pyspark.sql import Column, DataFrame, SparkSession, functions as F  # type: ignore[import]

FORMAT = 'org.apache.spark.sql.cassandra'
# Counters and lists would be added twice by a retried task. Spark's types cannot hold all values of the others.
REFUSED = re.compile(r'^list<|\b(counter|decimal|varint|duration)\b')
TIMED = 'ascii bigint blob boolean date double float inet int smallint text time timestamp timeuuid tinyint uuid'.split()
COLLECTIONS = 'list', 'set', 'map'
# Days since 1970. The connector passes dates through the Julian calendar, which moves some of those before 1582-10-15.
EXACT_DAYS = [range((first - datetime.date(1970, 1, 1)).days, (last - datetime.date(1970, 1, 1)).days + 1) for first, last in
              [(datetime.date.min, datetime.date(99, 12, 31)), (datetime.date(1582, 10, 15), datetime.date.max)]]


def connection(arguments: argparse.Namespace, side: str) -> dict[str, str]:
    host, _, port = getattr(arguments, side).partition(':')
    options = {'connection.host': host, 'connection.port': port or '9042',
               'input.consistency.level': 'LOCAL_QUORUM', 'output.consistency.level': 'LOCAL_QUORUM'}
    if login := getattr(arguments, f'{side}_login'):
        options['auth.username'], options['auth.password'] = pathlib.Path(login).read_text().splitlines()[:2]
    return {f'spark.cassandra.{name}': value for name, value in options.items()}


class Type(NamedTuple):
    name: str
    parts: list[Any]  # the types of its elements or fields


def type_of(java: Any) -> Type:
    """Converts a DataType of the Java driver."""
    name = java.getClass().getSimpleName().removeprefix('Default').removesuffix('Type').lower()
    parts = ([java.getElementType()] if name in ('list', 'set', 'vector') else
             [java.getKeyType(), java.getValueType()] if name == 'map' else
             java.getComponentTypes() if name == 'tuple' else
             java.getFieldTypes() if name == 'userdefined' else [])
    return Type(name if parts else java.asCql(False, True), [type_of(part) for part in parts])


def items_of(value: bytes) -> Iterator[Optional[bytes]]:
    """The elements or fields of a serialized value, each of which follows its length."""
    at = 0
    while at < len(value):
        size = int.from_bytes(value[at:at + 4], 'big', signed=True)
        yield None if size < 0 else value[at + 4:at + 4 + size]
        at += 4 + max(size, 0)


def is_exact(value: Optional[bytes], of: Type, in_key: bool, in_set: bool = False) -> bool:
    """Does a stored value come back from Spark unchanged? The answer is no for every case that is not known.

    in_key: it is in the primary key. in_set: it is in an element of a set or in a key of a map.
    """
    if value is None:
        return of.name not in COLLECTIONS  # these would become empty
    if of.name == 'blob':
        return True
    if of.name in ('ascii', 'text'):
        encoding = 'ascii' if of.name == 'ascii' else 'utf-8'
        return value.decode(encoding, 'replace').encode(encoding, 'replace') == value
    if not value:  # it would become null
        return False
    if of.name in ('tuple', 'userdefined'):
        items = list(items_of(value))
        if in_key and len(items) < len(of.parts):  # nulls would be appended, which changes the token
            return False
        return all(part and is_exact(item, part, in_key, in_set) for item, part in itertools.zip_longest(items, of.parts))
    if of.name in COLLECTIONS:
        is_unique = {'list': [False], 'set': [True], 'map': [True, False]}[of.name]
        return all(item is not None and is_exact(item, part, in_key, in_set or unique)
                   for item, (part, unique) in zip(items_of(value[4:]), itertools.cycle(zip(of.parts, is_unique))))
    if of.name in ('float', 'double'):  # Scala's sets and maps take -0.0 for 0.0
        return not (in_set and value.rstrip(b'\0') == b'\x80')
    if of.name == 'vector':
        return of.parts[0].name in ('float', 'double', 'int', 'bigint')
    if of.name == 'date':
        return any(int.from_bytes(value, 'big') - 2 ** 31 in days for days in EXACT_DAYS)
    if of.name == 'timestamp':
        return any(int.from_bytes(value, 'big', signed=True) // 86_400_000 in days for days in EXACT_DAYS)
    if of.name == 'inet':  # Java shortens an IPv4-mapped address
        return not value.startswith(bytes(10) + b'\xff\xff')
    if of.name == 'boolean':
        return value in (b'\0', b'\1')
    if of.name == 'varint':
        return abs(int.from_bytes(value, 'big', signed=True)) < 10 ** 38
    return of.name in ('bigint', 'int', 'smallint', 'time', 'timeuuid', 'tinyint', 'uuid')


def quoted(name: str, quote: str = '"') -> str:
    return quote + name.replace(quote, 2 * quote) + quote


def shown(value: Optional[bytes]) -> str:
    return 'null' if value is None else f"0x{value[:100].hex()}{'...' if value[100:] else ''}"


class Source:
    """Reads what the connector's DataFrames do not show: system tables, and the bytes of values."""

    def __init__(self, spark: SparkSession, options: dict[str, str], keyspace: str, table: str) -> None:
        self.spark, self.jvm, self.keyspace, self.table = spark, spark._jvm, keyspace, table
        self.package = self.jvm.com.datastax.spark.connector
        self.conf = spark._jsc.getConf()
        for name, value in options.items():
            self.conf.set(name, value)
        self.connector = self.package.cql.CassandraConnector.apply(self.conf)
        self.session = self.connector.openSession()
        self.name = f'{quoted(keyspace)}.{quoted(table)}'

    def rows(self, query: str) -> list[list[bytes]]:
        hex_of = self.jvm.com.datastax.oss.protocol.internal.util.Bytes.toHexString
        return [[bytes.fromhex((hex_of(row.getBytesUnsafe(i)) or '0x')[2:]) for i in range(row.size())]
                for row in self.session.execute(query).iterator()]

    def schema(self, selectors: str, schema_table: str) -> list[list[str]]:
        keyspace, table = quoted(self.keyspace, "'"), quoted(self.table, "'")
        query = f'SELECT {selectors} FROM system_schema.{schema_table} WHERE keyspace_name = {keyspace} AND table_name = {table}'
        return [[value.decode() for value in row] for row in self.rows(query)]

    def is_masked(self, role: Optional[str]) -> bool:
        """Would the role read masks instead of values?"""
        has_masks = self.rows("SELECT table_name FROM system_schema.tables "
                              "WHERE keyspace_name = 'system_schema' AND table_name = 'column_masks'")
        if not role or not has_masks or not self.schema('column_name', 'column_masks'):
            return False
        role = quoted(role, "'")
        if any(row[1] == b'\1' for row in self.rows(f'LIST ROLES OF {role}')):  # a superuser
            return False
        try:
            return not self.rows(f'LIST UNMASK ON TABLE {self.name} OF {role}')
        except Exception as error:
            if 'AllowAllAuthorizer' in str(error):
                return False
            raise

    def read_bytes(self, names: list[str]) -> DataFrame:
        # Every value can be passed as a blob, and every blob is a varint.
        refs = self.spark.sparkContext._gateway.new_array(self.package.ColumnRef, len(names))
        for i, name in enumerate(names):
            argument = self.jvm.scala.util.Right(f'blobAsVarint({quoted(name)})')
            refs[i] = self.package.FunctionCallRef('varintAsBlob', self.jvm.PythonUtils.toSeq([argument]),
                                                   self.jvm.scala.Option.apply(f'c{i}'))
        reader = getattr(getattr(self.jvm.org.apache.spark.sql.cassandra, 'CassandraSQLRow$CassandraSQLRowReader$'), 'MODULE$')
        rows = (self.package.japi.CassandraJavaUtil.javaFunctions(self.spark._jsc).cassandraTable(self.keyspace, self.table, reader)
                .withConnector(self.connector).withReadConf(self.package.rdd.ReadConf.fromSparkConf(self.conf)).select(refs))
        schema = self.jvm.org.apache.spark.sql.types.StructType.fromDDL(', '.join(f'c{i} binary' for i in range(len(names))))
        return DataFrame(self.spark._jsparkSession.createDataFrame(rows, schema), self.spark)

    def find_inexact(self, columns: list[list[str]]) -> list[str]:
        """A message for each column that has a value which the copy would change."""
        names = [name for name, _, _ in columns]
        select = self.session.prepare(f"SELECT {', '.join(map(quoted, names))} FROM {self.name}")
        types = [type_of(column.getType()) for column in select.getResultSetDefinitions().iterator()]

        def check(row: list[Optional[bytearray]]) -> Iterator[tuple[str, str]]:
            values = [None if value is None else bytes(value) for value in row]
            for (name, kind, cql_type), of, value in zip(columns, types, values):
                if value is None and not cql_type.startswith('frozen<'):  # there, an empty collection is null
                    continue
                if not is_exact(value, of, in_key=kind != 'regular'):
                    key = ', '.join(f'{c[0]} = {shown(part)}' for c, part in zip(columns, values) if c[1] != 'regular')
                    yield name, f'column {name}: Spark would change {shown(value)} in the row with {key}'

        return sorted(self.read_bytes(names).rdd.flatMap(check).reduceByKey(min).values().collect())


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
    spark = (SparkSession.builder.appName(f'copy {arguments.keyspace}.{arguments.table}').config('spark.executorEnv.TZ', 'UTC')
             .config('spark.sql.extensions', 'com.datastax.spark.connector.CassandraSparkExtensions').getOrCreate())
    zones = spark._jvm.java.util.TimeZone
    zones.setDefault(zones.getTimeZone('UTC'))  # other time zones skip hours and even days

    stored = Source(spark, source, **table)
    columns = stored.schema('column_name, kind, type', 'columns')
    if not columns:
        parser.error(f'the source has no table {arguments.keyspace}.{arguments.table}')
    for name, kind, cql_type in columns:
        if REFUSED.search(cql_type) or kind == 'static':
            parser.error(f'column {name} ({kind}, {cql_type}) needs ilion-migrate or sstableloader')
    key = [name for name, kind, _ in columns if kind != 'regular']
    timed = [name for name, kind, cql_type in columns if kind == 'regular' and cql_type in TIMED]
    untimed = [name for name, _, _ in columns if name not in key + timed]
    if stored.is_masked(stored.conf.get('spark.cassandra.auth.username', None)):
        parser.error('the table has masked columns; grant UNMASK on it to the role on the source')
    if inexact := stored.find_inexact(columns):
        sys.exit('\n'.join(inexact + ['Nothing was copied. Use ilion-migrate or sstableloader for this table.']))
    stored.session.close()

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
    stamp = F.coalesce(oldest, stamp_of(F.lit(1).cast('long'), F.lit(0)))
    tuples = [name for name, _, cql_type in columns if name in untimed and re.match('(frozen<)?tuple<', cql_type)]
    for name in tuples:  # the connector fails on a null tuple
        write(F.col(name).isNotNull(), [name], stamp)
    rest = [name for name in untimed if name not in tuples]
    write(functools.reduce(Column.__or__, [F.col(name).isNotNull() for name in rest], oldest.isNull()), rest, stamp)
    print(f'Copied {rows.count()} rows.')


if __name__ == '__main__':
    main()
