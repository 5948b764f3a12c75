"""The shell blocks of docs/operate/snapshots.md, run as they stand; and what they must refuse."""
import datetime
import os
import pathlib
import re
import shutil
import subprocess
import tarfile
import time

import pytest

import wire
from conftest import ROOT, Node, require_program
from rings import Ring
from waiting import eventually

PAGE = (ROOT / 'docs/operate/snapshots.md').read_text()
BLOCKS = {section.partition('\n')[0]: re.findall(r'(?s)```sh\n(.*?)```', section)
          for section in re.split(r'(?m)^## ', PAGE)[1:]}
KEYSPACE = "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};"
SCHEMA = KEYSPACE + """
    CREATE TABLE shop.orders (k int PRIMARY KEY, v int);
    CREATE INDEX ON shop.orders (v);
    CREATE TABLE shop.other (k int PRIMARY KEY, v int);"""
VIEW = """CREATE MATERIALIZED VIEW shop.by_v AS SELECT * FROM shop.orders
    WHERE k IS NOT NULL AND v IS NOT NULL PRIMARY KEY (v, k);"""
VALUES = range(4)
MONDAY = {k: 1 for k in range(6)}


class Site:
    """A node, and a shell with the page's variables and tools."""

    def __init__(self, backups, node=None):
        self.node = node = node or Node(require_program())
        self.data, self.backup = pathlib.Path(node.dir, 'data'), backups / 'monday'
        tools, own = node.path.parents[1] / 'tools', pathlib.Path(node.dir, 'bin')
        if not (tools / 'cqlsh').is_file():
            pytest.skip('cqlsh is not built')
        own.mkdir()
        for name, address in (('nodetool', f'-h {node.host} -p {node.admin_port}'),
                              ('cqlsh', f'{node.host} {node.native_port}')):
            (own / name).write_text(f'#!/bin/sh\nexec {tools / name} {address} "$@"\n')
            (own / name).chmod(0o755)
        self.env = dict(os.environ, PATH=f'{own}:{os.environ["PATH"]}', HOME=node.dir, DATA=str(self.data),
                        COMMITLOG=f'{node.dir}/commitlog', CONF=f'{node.dir}/conf', BACKUP=str(self.backup),
                        ARCHIVE=str(backups / 'archive'))

    def sh(self, script, text=None, ok=True):
        done = subprocess.run(['bash', '-euo', 'pipefail', '-c', script], env=self.env, cwd=self.node.dir, input=text,
                              capture_output=True, text=True, timeout=120)
        assert (done.returncode == 0) == ok, (script, done.stdout, done.stderr, self.node.log())
        return done.stdout + done.stderr

    def paste(self, script, **variables):
        """Runs a script as an interactive shell does, which goes on after an error, in the data directory."""
        return subprocess.run(['bash', '-c', script], env=self.env | variables, cwd=self.data, capture_output=True,
                              timeout=120).returncode

    def recipe(self, heading, block=0):
        return self.sh(BLOCKS[heading][block])

    def cql(self, text):
        return self.sh('cqlsh', text + '\n')

    def write(self, rows, table='orders'):
        with wire.Connection(self.node) as c:
            for k, v in rows.items():
                c.ask(f'DELETE FROM shop.{table} WHERE k = {k}' if v is None else
                      f'INSERT INTO shop.{table} (k, v) VALUES ({k}, {v})')

    def select(self, *sources):
        out = self.cql(''.join(f'SELECT k, v FROM shop.{source};' for source in sources))
        return sorted((int(k), int(v)) for k, v in re.findall(r'(?m)^ *(\d+) \| +(\d+)$', out))

    def check(self, rows, view=False):
        """The table, its index and its view have these rows and no others."""
        want = sorted(rows.items())
        assert self.select('orders') == want
        eventually(lambda: self.select(*(f'orders WHERE v = {v}' for v in VALUES)) == want)
        assert not view or self.select('by_v') == want

    def log(self):
        return pathlib.Path(self.node.output).read_text()

    def refusal(self):
        before = len(self.log())
        self.node.launch()
        assert self.node.process.wait(60) != 0
        return self.log()[before:]

    def folder(self, table):
        path, = self.data.glob(f'shop/{table}-*')
        return path


@pytest.fixture
def make_site(tmp_path):
    made = []

    def make(node=None):
        made.append(Site(tmp_path / node.host if node else tmp_path, node))
        return made[-1]

    yield make
    for site in made:
        site.node.remove()


def with_backup(site, schema=SCHEMA, archive=False):
    if archive:
        site.recipe('Commit log archiving')
    site.node.start()
    site.cql(schema)
    site.write({9: 3})
    site.cql('TRUNCATE shop.orders;')  # no restore brings this row back
    site.write(MONDAY)
    site.recipe('Take a snapshot')
    return site


def spoil(site):
    """Later changes, in files; the read removes index entries that the backup's rows need."""
    site.write({0: None, 1: 2, 7: 2})
    site.write({1: 1}, 'other')
    site.select('orders WHERE v = 1')
    site.sh('nodetool flush; nodetool compact')
    site.write({2: 3, 8: 3})


def test_every_block_of_the_page_is_run():
    source = pathlib.Path(__file__).read_text()
    for heading, blocks in BLOCKS.items():
        for i in range(len(blocks)):
            assert f"recipe('{heading}'{f', {i}' if i else ''})" in source


# ---- into a running node ----

def test_import_refresh_and_dropped_table(make_site):
    site = with_backup(make_site())
    spoil(site)
    site.recipe('Import a snapshot')
    site.check(MONDAY)
    site.cql('TRUNCATE shop.orders;')
    site.recipe('Import a snapshot', 1)
    site.check(MONDAY)
    assert not list((site.folder('orders') / 'upload').iterdir())
    site.cql('DROP TABLE shop.orders;')
    site.recipe('Restore a dropped table')
    site.check(MONDAY)
    site.node.kill()
    site.node.start()
    site.check(MONDAY)


def test_import_into_a_cluster_and_into_a_table_that_was_created_again(make_site):
    ring = Ring(2)
    sites = [make_site(node) for node in ring.nodes]
    ring.start()
    sites[0].cql(SCHEMA)
    rows = {k: k % 4 for k in range(30)}
    sites[0].write(rows)
    for site in sites:
        site.recipe('Take a snapshot')
    sites[0].write({40: 1})
    sites[0].recipe('Import a snapshot')
    sites[1].sh(re.sub(r'.*# on the first node only', '', BLOCKS['Import a snapshot'][0]))
    assert sites[0].select('orders') == sorted(rows.items())

    sites[0].cql('DROP TABLE shop.orders; CREATE TABLE shop.orders (k int PRIMARY KEY, v int);')
    for site in sites:  # the old directory stays, with its automatic snapshot
        site.recipe('Import a snapshot', 1)
    assert sites[0].select('orders') == sorted(rows.items())


def test_cassandras_recipe_creates_a_table_copies_files_and_refreshes(make_site):
    site = with_backup(make_site())
    site.cql('DROP TABLE shop.orders; CREATE TABLE shop.orders (k int PRIMARY KEY, v int);')
    site.sh('cp "$BACKUP"/shop/orders-*/* "$(ls -dt "$DATA"/shop/orders-* | head -n 1)"; nodetool refresh shop orders')
    assert site.select('orders') == sorted(MONDAY.items())


def test_a_table_of_an_earlier_release_gets_its_directory_at_the_start(make_site):
    site = make_site()
    site.node.start()
    site.cql(SCHEMA)
    site.node.stop()
    site.folder('other').rmdir()
    site.node.start()
    assert not list(site.folder('other').iterdir())


@pytest.mark.parametrize('compacts, copied', [(False, '*'), (True, '*'), (True, '*-Data.*')])
def test_cassandras_recipe_for_a_stopped_node_says_that_it_restored_nothing(make_site, compacts, copied):
    site = with_backup(make_site())
    site.write({0: None})
    site.sh('nodetool flush' + '; nodetool compact' * compacts)
    for suffix, files, rows in ('db', copied, sorted(MONDAY.items())[1:]), ('ldb', '*', sorted(MONDAY.items())):
        site.sh('nodetool drain')
        site.node.stop()
        site.sh(f'cd {site.folder("orders")}; rm -f "$COMMITLOG"/* *.{suffix}; cp "$BACKUP"/shop/orders-*/{files} .')
        site.node.start()
        told = site.sh('nodetool diagnose')
        assert ('NOTICE (files_added): Files were added to those of shop.orders' in told) == (suffix == 'db')
        assert site.select('orders') == rows
    assert site.log().count(f'{site.folder("orders")} is not restored') == 1


def test_pasted_blocks_delete_nothing_without_a_backup(make_site, tmp_path):
    site = with_backup(make_site())
    site.write({7: 2})
    assert site.paste(BLOCKS['Take a snapshot'][0]) != 0  # BACKUP has an earlier one
    site.write({8: 2})
    site.node.kill()
    (tmp_path / 'empty').mkdir()
    for backup in '', tmp_path / 'missing', tmp_path / 'empty':
        for block in BLOCKS['Restore table directories'][0], BLOCKS['Point-in-time restore of one table'][1]:
            assert site.paste(block, BACKUP=str(backup), POINT_IN_TIME='2200:01:01 00:00:00') != 0
    site.node.start()
    site.check({**MONDAY, 7: 2, 8: 2})


MISMATCHES = {
    'k int PRIMARY KEY, name int': 'column name is text in the file, but int',
    'k int PRIMARY KEY, name blob': 'column name is text in the file, but blob',
    'k float PRIMARY KEY, name text': 'column k is int',
    'k int, c int, name text, PRIMARY KEY (k, c)': 'the primary key has 1 partition and 0 clustering',
    'k int PRIMARY KEY, l list<float>': 'column l is list<int> in the file',
    'k int PRIMARY KEY, l frozen<list<int>>': 'column l is list<int> in the file',
    'k int PRIMARY KEY, u frozen<narrow>': 'column u is frozen<pair> in the file, but frozen<narrow> in table shop.t6; '
                                           'compare frozen<pair (..., b int)> with frozen<narrow (..., b float)>',
}


def test_import_compares_types(make_site):
    site = make_site()
    site.node.start()
    site.cql(KEYSPACE + """
        CREATE TYPE shop.pair (a int, b int); CREATE TYPE shop.narrow (a int, b float);
        CREATE TYPE shop.wide (a int, b int, c text);
        CREATE TABLE shop.orders (k int PRIMARY KEY, name text, l list<int>, u frozen<pair>);
        CREATE TABLE shop.fits (id int PRIMARY KEY, name text, u frozen<wide>, more int);
        INSERT INTO shop.orders (k, name, l, u) VALUES (1, 'NAME', [1], {a: 1, b: 2});"""
             + ''.join(f'CREATE TABLE shop.t{i} ({columns});' for i, columns in enumerate(MISMATCHES)))
    site.sh('nodetool snapshot -t s -cf orders shop; mkdir bare; cp data/shop/orders-*/snapshots/s/*.ldb bare')
    for i, message in enumerate(MISMATCHES.values()):
        assert message in site.sh(f'nodetool import {"-q" * (i % 2)} shop t{i} "$PWD/bare"', ok=False)
    site.sh('nodetool import shop fits "$PWD/bare"; nodetool verify -e shop; nodetool import --force shop t0 "$PWD/bare"')
    unfit = site.sh('nodetool verify -e shop t0', ok=False)
    assert 'column name is text in the file' in unfit and 'nodetool scrub' not in unfit
    command = re.search('overwrite or delete the rows, and run (.*)', unfit)[1]
    site.cql('UPDATE shop.t0 SET name = 4 WHERE k = 1;')
    site.sh(f'{command}; nodetool verify -e shop t0')
    site.node.stop()
    site.sh('cd data/shop; id=$(echo t0-*); cp ../../bare/* "$id/999-Data.ldb"')
    site.node.start()
    assert re.search('are not loaded: .*column name is text in the file', site.log())


# ---- table directories ----

def drop_descriptions(site):
    """As tools do that back up nothing but SSTables."""
    for path in [*site.backup.glob('*/*/manifest.json'), *site.backup.glob('*/*/schema.cql')]:
        path.unlink()


@pytest.mark.parametrize('system', [True, False])
@pytest.mark.parametrize('descriptions', [True, False])
def test_table_directories(make_site, system, descriptions):
    site = with_backup(make_site(), SCHEMA + VIEW)
    spoil(site)
    if system:
        site.cql('DROP MATERIALIZED VIEW shop.by_v; DROP TABLE shop.orders;')
        site.node.kill()
    else:
        site.node.stop()
        site.sh('rm -r "$BACKUP"/system*')
    if descriptions:
        site.recipe('Restore table directories')
    else:
        drop_descriptions(site)
        site.sh('rm -rf "$COMMITLOG"/*; cd "$BACKUP"; for t in */*; do rm -rf "$DATA/$t"; mkdir -p "$DATA/${t%/*}";'
                'if [ "$(ls "$t")" ]; then cp -r "$t" "$DATA/$t"; fi; done')
    site.node.start()
    site.check(MONDAY, view=True)
    assert site.select('other') == []
    assert 'Restoring shop/orders-' in site.log() and 'Restoring shop/other-' in site.log()
    assert 'unknown table' not in site.log()
    site.write({3: 2})
    site.node.kill()
    site.node.start()
    site.check({**MONDAY, 3: 2}, view=True)
    assert site.log().count('Restoring shop/orders-') == 1


def test_one_table_directory_and_what_is_no_restore(make_site):
    site = with_backup(make_site(), SCHEMA + VIEW + 'CREATE TABLE shop.floats (k int PRIMARY KEY, v float);')
    spoil(site)
    site.write({1: 1}, 'floats')
    site.node.stop()
    orders, floats, away = site.folder('orders'), site.folder('floats'), site.data.parent / 'away'
    copy = site.backup / 'shop' / orders.name

    lost = sorted(orders.glob('*-Data.ldb'))[0]
    lost.rename(away)
    assert f'{lost.name} is missing' in site.refusal()
    shutil.rmtree(orders)
    assert 'is missing' in site.refusal()

    shutil.copytree(copy, orders)
    file, = orders.glob('*-Data.ldb')
    file.unlink()
    assert 'manifest.json lists it' in site.refusal()
    file.write_bytes((copy / file.name).read_bytes()[:-1])
    assert file.name in site.refusal()
    shutil.copy(copy / file.name, file)

    shutil.rmtree(floats)
    shutil.copytree(copy, floats)
    for _ in range(2):
        assert 'column v is int in the file, but float' in site.refusal()
    shutil.rmtree(floats)
    shutil.copytree(site.backup / 'shop' / floats.name, floats)

    site.node.start()
    site.check(MONDAY, view=True)
    assert site.select('other') == [(1, 1)]
    site.node.stop()
    next(orders.glob('*-Data.ldb')).unlink()  # the evidence of the restore is used up
    assert 'is missing' in site.refusal()


@pytest.mark.parametrize('fault, crash', [('rm data/MANIFEST', False), ('echo damaged >data/MANIFEST', True)])
def test_the_advice_for_a_lost_manifest(make_site, fault, crash):
    site = with_backup(make_site())
    spoil(site)
    rows, host_id = dict(site.select('orders')), site.sh('nodetool info | grep ^ID')
    (site.node.kill if crash else site.node.stop)()
    site.sh(fault)
    files = re.search(r'copy only its SSTables \((\S+)\)', site.refusal())[1]
    site.sh(f'mv data aside; mkdir data; cd aside; cp --parents {files} ../data')
    site.node.start()
    if crash:
        site.write({9: None})  # the truncated row, which may return from the commit log
    site.check(rows)
    assert site.sh('nodetool info | grep ^ID') == host_id


def test_a_keyspace_alone_after_a_crash(make_site):
    site = make_site()
    site.node.start()
    site.cql(SCHEMA)
    site.write(MONDAY)
    site.sh(BLOCKS['Take a snapshot'][0].replace('snapshot -t monday', 'snapshot -t monday shop'))
    site.write({7: 2})
    site.node.kill()
    site.recipe('Restore table directories')
    site.node.start()
    site.check(MONDAY)


def test_table_directories_of_a_cluster(make_site):
    ring = Ring(2)
    sites = [make_site(node) for node in ring.nodes]
    ring.start()
    sites[0].cql(SCHEMA + VIEW)
    rows = {k: k % 4 for k in range(10, 40)}
    sites[0].write(rows)
    for site in sites:
        site.recipe('Take a snapshot')
    sites[0].write({k: None if k % 2 else 1 for k in range(20)})
    for site in sites:
        site.node.stop()
    for site in sites:
        site.recipe('Restore table directories')
    ring.start()
    for site in sites:
        site.check(rows, view=True)


def test_incremental_backups_on_a_new_machine(make_site):
    site = with_backup(make_site())
    site.recipe('Incremental backups')
    site.write({0: None, 7: 2})
    site.cql('CREATE TABLE shop.later (k int PRIMARY KEY, v int);')
    site.write({1: 1}, 'later')
    site.recipe('Incremental backups', 1)
    site.node.kill()
    fresh = make_site()
    fresh.recipe('Restore table directories')
    fresh.node.start()
    fresh.check({**{k: 1 for k in range(1, 6)}, 7: 2})
    assert fresh.select('later') == [(1, 1)]


# ---- point in time ----

AT_THE_POINT = {**MONDAY, 1: 2, 6: 2}


def with_archive(site, schema=SCHEMA):
    with_backup(site, schema, archive=True)
    site.write({1: 2, 6: 2})
    site.cql('CREATE TABLE shop.later (k int PRIMARY KEY, v int);')
    site.write({1: 1}, 'later')
    site.env['POINT_IN_TIME'] = datetime.datetime.now(datetime.timezone.utc).strftime('%Y:%m:%d %H:%M:%S.%f')
    spoil(site)
    return site


@pytest.mark.parametrize('machine', ['same', 'new'])
def test_point_in_time_of_a_node(make_site, machine):
    site = with_archive(make_site(), SCHEMA + VIEW)
    site.cql('DROP KEYSPACE shop;')
    site.node.stop()
    if machine == 'new':
        old, site = site, make_site()
        site.env['POINT_IN_TIME'] = old.env['POINT_IN_TIME']
    site.recipe('Point-in-time restore of a node')
    site.node.start()
    site.check(AT_THE_POINT, view=True)
    assert site.select('later') == [(1, 1)] and site.select('other') == []
    assert not re.search('unknown table|older rows', site.log())
    site.write({7: 3})
    for _ in range(2):  # with the settings, and without
        site.node.kill()
        site.node.start()
        site.check({**AT_THE_POINT, 7: 3}, view=True)
        site.recipe('Point-in-time restore of a node', 1)


def test_point_in_time_after_a_crash(make_site):
    """The last write is only in a buffer file, as if the node had been killed before it wrote the segment."""
    site, value = with_archive(make_site()), b'zzzz'
    site.write({2: int.from_bytes(value)}, 'later')
    site.node.kill()
    site.sh('cp "$COMMITLOG"/CommitLog-*.log "$COMMITLOG"/Buffer-*.map "$ARCHIVE"')
    segment, = (path for path in pathlib.Path(site.env['ARCHIVE']).glob('*.log') if value in path.read_bytes())
    os.truncate(segment, segment.read_bytes().index(value))
    site.env['POINT_IN_TIME'] = '2100:01:01 00:00:00'
    site.recipe('Point-in-time restore of a node')
    site.node.start()
    assert (2, int.from_bytes(value)) in site.select('later')


@pytest.mark.parametrize('dropped', [True, False])
def test_point_in_time_of_one_table(make_site, dropped):
    site = with_archive(make_site())
    if dropped:
        site.cql('DROP TABLE shop.orders;')
        site.recipe('Point-in-time restore of one table')
    site.node.stop()
    site.recipe('Point-in-time restore of one table', 1)
    site.node.start()
    site.check(AT_THE_POINT)
    assert site.select('other') == [(1, 1)]


def restore_archive(site):
    site.node.stop()
    site.sh(BLOCKS['Point-in-time restore of a node'][0].partition('"$DATA"\n')[2])
    site.node.start()


def test_archive_after_an_import(make_site):
    """The order that Cassandra's operators know: empty the table, import, restart with the archive."""
    site = with_archive(make_site())
    site.recipe('Import a snapshot')
    restore_archive(site)
    site.check(AT_THE_POINT)


def test_a_snapshot_from_before_a_truncation_is_reported(make_site):
    site = with_backup(make_site(), archive=True)
    site.write({6: 2})
    site.cql('TRUNCATE shop.orders;')
    site.write({7: 2})
    site.env['POINT_IN_TIME'] = '2200:01:01 00:00:00'
    site.node.stop()
    site.recipe('Point-in-time restore of one table', 1)
    site.node.start()
    site.check({**MONDAY, 7: 2})
    assert re.search('shop/orders-.* was truncated or dropped before the point in time', site.log())


def test_mutations_of_an_unknown_table_are_kept(make_site):
    old = with_archive(make_site())
    old.node.stop()
    site = make_site()
    site.env['POINT_IN_TIME'] = old.env['POINT_IN_TIME']
    site.recipe('Commit log archiving')
    site.sh('mkdir elsewhere; sed -i "s|$ARCHIVE|$PWD/elsewhere|" conf/commitlog_archiving.properties')
    time.sleep(1)  # this node's segments are numbered by the second: its schema is newer than the archive's
    site.node.start()
    site.cql(KEYSPACE)
    site.cql('CREATE TABLE shop.own (k int PRIMARY KEY);')
    restore_archive(site)
    table = re.search(r'ID = (\S+)', next(site.backup.glob('shop/orders-*/schema.cql')).read_text())[1]
    assert f'Rows of unknown table {table}' in site.log()
    site.recipe('Point-in-time restore of a node', 1)
    site.node.restart()
    assert site.log().count(f'Rows of unknown table {table}') == 2
    site.recipe('Point-in-time restore of one table')
    site.check(AT_THE_POINT)


# ---- files of an earlier release ----

def test_files_that_do_not_record_their_types(make_site, tmp_path):
    with tarfile.open(ROOT / 'tests' / 'compat' / 'stored' / 'aacc05d-ring.tar.xz') as archive:
        archive.extractall(tmp_path / 'old')
    snapshot, = (tmp_path / 'old').glob('data/kept/deleted-*/snapshots/kept')
    schema = (snapshot / 'schema.cql').read_text()
    changes = {'deleted': ('', ''), 'blobs': ('v text', 'v blob'), 'reversed': ('b ASC', 'b DESC'),
               'plain': ('s int static', 's int'), 'uuids': ('v text', 'v uuid')}
    site = make_site()
    site.node.start()
    site.cql(KEYSPACE + ''.join(schema.replace('kept.deleted', f'shop.{name}').replace(*change)
                                for name, change in changes.items()))
    site.sh(f'nodetool import shop deleted {snapshot}')
    for table, message in ('blobs', 'column v is text'), ('reversed', 'DESC'), ('plain', 'column s is int static'):
        assert message in site.sh(f'nodetool import -q shop {table} {snapshot}', ok=False)
    (snapshot / 'schema.cql').unlink()
    assert 'column v: ' in site.sh(f'nodetool import -q shop uuids {snapshot}', ok=False)
    site.sh(f'nodetool import -f shop uuids {snapshot}')
    assert re.search('(?s)column v: .*do not fit', site.sh('nodetool verify -e shop uuids', ok=False))
