"""Backups race with writes, purges, compactions, schema changes and ring changes, and each restores to the model.

Environment: BACKUP_SECONDS is the length of the race (300), and BACKUP_SEED its seed.
"""
import bisect
import concurrent.futures
import datetime
import itertools
import os
import random
import shutil
import threading
import time

from admin_client import ask, nodetool
from backup_clusters import CONTINUOUS, BackupCluster, started
from rings import PATIENCE_S, quorum

from cassandra import DriverException  # noqa: E402
from cassandra.cluster import NoHostAvailable  # noqa: E402

SECONDS = int(os.environ.get('BACKUP_SECONDS', 300))
SEED = int(os.environ.get('BACKUP_SEED', random.randrange(1 << 32)))
KEYS = 200
SCHEMA = '''CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};
    CREATE TABLE ks.t (k int PRIMARY KEY, v int)'''


def now_ms():
    return time.time() * 1000


class Model:
    """Write number n sets the key n % KEYS to n, or deletes it. One is sent after the other is acknowledged."""

    def __init__(self):
        self.sent_ms, self.acknowledged_ms = [], []

    @staticmethod
    def value(n):
        return None if n < 0 or n % 7 == 0 else n

    def write(self, session):
        n = len(self.sent_ms)
        self.sent_ms.append(now_ms())
        statement = (f'INSERT INTO ks.t (k, v) VALUES ({n % KEYS}, {n}) USING TIMESTAMP {n}' if self.value(n) else
                     f'DELETE FROM ks.t USING TIMESTAMP {n} WHERE k = {n % KEYS}')
        while True:
            try:
                session.execute(quorum(statement))
                return self.acknowledged_ms.append(now_ms())
            except (DriverException, NoHostAvailable):
                time.sleep(0.05)

    def check(self, rows, from_ms, to_ms):
        """The rows have every write that was acknowledged before from_ms, and none that was sent after to_ms."""
        certain, possible = bisect.bisect(self.acknowledged_ms, from_ms), bisect.bisect(self.sent_ms, to_ms + 1)
        for k in range(KEYS):
            last = certain - 1 - (certain - 1 - k) % KEYS
            assert dict(rows).get(k) in {self.value(n) for n in range(last, max(possible, last + 1), KEYS)}, (k, last, SEED)


class Race:
    """The first two nodes stay. The third is killed and restarted, and a fourth joins and leaves."""

    def __init__(self, cluster, model):
        self.cluster, self.model = cluster, model
        self.ended, self.random = threading.Event(), random.Random(SEED)
        self.session, self.numbers = cluster.connect(), itertools.count()
        self.ring_changes = 0

    def write(self):
        self.model.write(self.session)

    def back_up(self):
        nodetool(self.random.choice(self.cluster.nodes), 'backup', '--name', f'b{next(self.numbers)}')
        time.sleep(self.random.random())

    def compact(self):
        nodetool(self.random.choice(self.cluster.nodes), self.random.choice(['flush', 'compact', 'cleanup']), 'ks')
        time.sleep(0.2)

    def change_schema(self):
        n = next(self.numbers)
        for statement in (f'CREATE TABLE ks.u{n} (k int PRIMARY KEY)', f'INSERT INTO ks.u{n} (k) VALUES (1)',
                          f'ALTER TABLE ks.t ADD c{n} int', f'TRUNCATE ks.u{n}', f'ALTER TABLE ks.t DROP c{n}',
                          f'DROP TABLE ks.u{n}'):
            try:
                self.session.execute(quorum(statement))
            except Exception:
                pass  # it needs a node that is down
            time.sleep(0.2)

    def change_ring(self):
        third, fourth = self.cluster.nodes[2:]
        fourth.start()
        self.cluster.wait_states({'UN': 4})
        time.sleep(2 * self.random.random())
        end = time.monotonic() + PATIENCE_S
        while nodetool(fourth, 'decommission').returncode:
            assert time.monotonic() < end
        fourth.stop()
        for name in 'data', 'commitlog':
            shutil.rmtree(f'{fourth.dir}/{name}')
        third.kill()
        time.sleep(2 * self.random.random())
        third.start()
        self.cluster.wait_states({'UN': 3}, self.cluster.nodes[:3])
        self.ring_changes += 1

    def repeat(self, step):
        try:
            while not self.ended.is_set():
                step()
        finally:
            self.ended.set()


def restore(target, *arguments):
    """None: the backup was purged meanwhile."""
    done = nodetool(target.nodes[0], 'restore', *arguments, '--replace')
    if done.returncode and arguments[0] not in target.backups():
        return None
    assert done.returncode == 0, (done.stderr, SEED)
    return target.execute('SELECT k, v FROM ks.t')


def check_backup(target, model, backup):
    rows = restore(target, backup['name'])
    if rows is not None:
        model.check(rows, backup['started_ms'], backup['finished_ms'])
    return rows is not None


def test_every_listed_backup_restores_to_the_model(tmp_path):
    cluster = BackupCluster(4, tmp_path.as_uri(), CONTINUOUS + 'backup_retention: 8\nbackup_schedule: 3s\n'
                            'backup_retention_includes_manual: true\nbackup_purge_grace: 2s\n')
    model, checked = Model(), {}
    try:
        for node in cluster.nodes[:3]:
            node.start()
        cluster.wait_states({'UN': 3}, cluster.nodes[:3])
        cluster.execute(SCHEMA)
        began_ms, race = now_ms(), Race(cluster, model)
        with started(2, tmp_path.as_uri(), 'auto_snapshot: false\n') as target, concurrent.futures.ThreadPoolExecutor(6) as pool:
            steps = [pool.submit(race.repeat, step) for step in (
                race.write, race.back_up, race.back_up, race.compact, race.change_schema, race.change_ring)]
            try:
                while now_ms() < began_ms + SECONDS * 1000 and not race.ended.wait(0.1):
                    for name, backup in list(target.backups().items())[-1:]:
                        if name not in checked and backup['started_ms'] > began_ms:
                            checked[name] = check_backup(target, model, backup)
            finally:
                race.ended.set()
            for step in steps:
                step.result()
            cluster.uploaded_moment(0, 1, 2)
            for node in cluster.nodes:
                assert node.process.poll() in (None, 0), node.log()
                node.stop()
            backups = list(target.backups().values())
            assert len(backups) >= 8 and race.ring_changes and sum(checked.values()) >= 3
            for backup in backups:
                assert check_backup(target, model, backup)
                assert ask(target.nodes[0], f'POST /api/v1/backups/verify?name={backup["name"]}').json['error'] is None
                at_ms = race.random.randrange(backup['finished_ms'], max(backup['finished_ms'], int(model.sent_ms[-1])) + 1)
                at = datetime.datetime.fromtimestamp(at_ms / 1000, datetime.timezone.utc).isoformat(timespec='milliseconds')
                model.check(restore(target, backup['name'], '--at', at), at_ms, at_ms)
        print(f'{len(model.sent_ms)} writes, {race.ring_changes} ring changes, {sum(checked.values())} backups checked meanwhile')
    finally:
        cluster.disconnect()
        cluster.remove()
