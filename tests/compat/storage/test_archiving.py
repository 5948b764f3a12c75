"""Commit log segments copied away by a shell command, and a node brought back from the copies."""
import pathlib
import shutil
import time

import wire
from waiting import eventually

SMALL = """\
commitlog_segment_size: 1MiB
memtable_heap_space: 4MiB
"""


def set_archiving(node, text):
    pathlib.Path(node.dir, 'conf', 'commitlog_archiving.properties').write_text(text)
    node.restart()


def write(node, keys, timestamp=None):
    using = f' USING TIMESTAMP {timestamp}' if timestamp else ''
    with wire.Connection(node) as c:
        for k in keys:
            c.ask(f"INSERT INTO ks.t (k, v) VALUES ({k}, '{str(k) * 5000}'){using}")


def keys(node):
    """How many keys there are, after a look at every value."""
    n = 0
    with wire.Connection(node) as c:
        for k in range(400):
            n += str(k).encode() * 5000 in c.ask(f'SELECT v FROM ks.t WHERE k = {k}')
    return n


def make_table(node):
    with wire.Connection(node) as c:
        c.ask("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', "
              "'replication_factor': 1}")
        c.ask('CREATE TABLE ks.t (k int PRIMARY KEY, v text)')


def lose_disk(node):
    for name in ('data', 'commitlog', 'saved_caches'):
        shutil.rmtree(pathlib.Path(node.dir, name), ignore_errors=True)


def test_a_command_that_hangs_does_not_hold_up_the_end(make_node):
    node = make_node(config=SMALL)
    flag = pathlib.Path(node.dir, 'works')
    backup = pathlib.Path(node.dir, 'backup')
    backup.mkdir()
    script = pathlib.Path(node.dir, 'archive')
    script.write_text(f'#!/bin/sh\ntest -e {flag} || sleep 1000\ncp "$1" {backup}\n')
    script.chmod(0o755)
    set_archiving(node, f'archive_command={script} %path\n')
    make_table(node)
    write(node, range(10))
    assert node.stop() == 0
    assert 'archive_command has been running for 10 s' in node.log()
    left = [p.name for p in pathlib.Path(node.dir, 'commitlog').glob('CommitLog-*.log')]
    assert left and not any(backup.iterdir())
    flag.touch()
    node.start()
    assert node.stop() == 0
    assert set(left) <= {p.name for p in backup.iterdir()}


def test_copies_bring_a_node_back(make_node):
    node = make_node(config=SMALL)
    backup = pathlib.Path(node.dir, 'back up')  # a blank is nothing special
    backup.mkdir()
    link = pathlib.Path(node.dir, 'backup')
    link.symlink_to(backup)
    archive = f'archive_command=/bin/cp -f %path {link}/%name\n'
    restore = f'restore_command=/bin/cp -f %from %to\nrestore_directories={link}\n'
    set_archiving(node, archive)
    make_table(node)
    write(node, range(200))
    middle = time.time()
    write(node, range(200, 300), timestamp=int((middle + 100) * 1000000))
    assert node.stop() == 0
    assert not list(pathlib.Path(node.dir, 'commitlog').iterdir()), 'all archived and deleted'
    assert len(list(backup.iterdir())) >= 2

    lose_disk(node)
    set_archiving(node, archive + restore)
    assert keys(node) == 300
    assert node.stop() == 0

    lose_disk(node)
    until = time.strftime('%Y:%m:%d %H:%M:%S', time.gmtime(middle + 50))
    set_archiving(node, restore + f'restore_point_in_time={until}\n')
    assert keys(node) == 200
    assert '100 later mutations were skipped' in node.log()
    write(node, range(300, 310), timestamp=int((middle + 200) * 1000000))
    node.kill()
    node.start()  # what was written after the restore is not left out
    assert keys(node) == 210


def test_a_stop_does_not_wait_for_restore_command(make_node, tmp_path):
    node = make_node(config=SMALL)
    set_archiving(node, f'archive_command=/bin/cp -f %path {tmp_path}/%name\n')
    make_table(node)
    assert node.stop() == 0
    script = pathlib.Path(node.dir, 'restore.sh')
    script.write_text('#!/bin/sh\ntouch "$0.runs"\nwhile kill -0 $PPID; do sleep 0.1; done\n')
    script.chmod(0o755)
    pathlib.Path(node.dir, 'conf/commitlog_archiving.properties').write_text(
        f'restore_command={script} %from %to\nrestore_directories={tmp_path}\n')
    node.launch()
    eventually(script.with_suffix('.sh.runs').exists)
    node.process.terminate()
    assert node.process.wait(60) == 0


def test_a_failing_command_keeps_the_segments(make_node):
    node = make_node(config=SMALL)
    script = pathlib.Path(node.dir, 'archive.sh')
    script.write_text('#!/bin/sh\necho no medium is in the drive\nexit 7\n')
    script.chmod(0o755)
    set_archiving(node, f'archive_command={script} %path\n')
    make_table(node)
    write(node, range(200))
    assert node.stop() == 0
    kept = list(pathlib.Path(node.dir, 'commitlog').glob('CommitLog-*.log'))
    assert kept
    assert 'archive.sh ended with status 7: no medium is in the drive' in node.log()
    script.write_text(f'#!/bin/sh\ncat "$1" > {node.dir}/$(basename "$1").copy\n')
    node.start()
    assert keys(node) == 200
    assert node.stop() == 0
    assert not list(pathlib.Path(node.dir, 'commitlog').glob('CommitLog-*.log'))
    assert len(list(pathlib.Path(node.dir).glob('*.copy'))) >= len(kept)


def test_what_is_wrong_is_said(make_node):
    node = make_node()
    node.stop()
    path = pathlib.Path(node.dir, 'conf', 'commitlog_archiving.properties')
    path.write_text('# comment\nrestore_point_in_time=soon\n')
    node.launch()
    assert node.process.wait(60) == 1
    assert f'{path}:2: restore_point_in_time: soon is not a time of the form' in node.log()
    path.write_text('restore_command=cp %from %to\nrestore_directories=/no/such/directory\n')
    node.launch()
    assert node.process.wait(60) == 1
    assert '/no/such/directory' in node.log()
