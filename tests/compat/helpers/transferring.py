"""Transfers between accounts, whose total must stay the same."""
import contextlib
import random
import threading
import time

from waiting import eventually

from cassandra import DriverException
from cassandra.cluster import EXEC_PROFILE_DEFAULT, NoHostAvailable
from cassandra.connection import ConnectionException
from cassandra.policies import FallthroughRetryPolicy
from cassandra.protocol import ErrorMessage

KEYS, BALANCE = range(6), 100
ERRORS = DriverException, NoHostAvailable, ErrorMessage, ConnectionException


def transfer(session):
    (a, b), amount = random.sample(KEYS, 2), random.randint(1, BALANCE // 2)
    session.execute(f'BEGIN TRANSACTION LET x = (SELECT n FROM bank.accounts WHERE k = {a}); IF x.n >= {amount} THEN '
                    f'UPDATE bank.accounts SET n -= {amount} WHERE k = {a}; UPDATE bank.accounts SET n += {amount} WHERE k = {b}; '
                    'END IF COMMIT TRANSACTION')


def check_total(session, keyspace='bank'):
    balances = [n for n, in session.execute(f'SELECT n FROM {keyspace}.accounts WHERE k IN {tuple(KEYS)}')]
    assert sum(balances) == BALANCE * len(KEYS) and min(balances) >= 0, balances


@contextlib.contextmanager
def running(session, steps):
    """Repeats each step on a thread of its own. Yields a function that waits until every thread has succeeded again."""
    stop, done, failures = threading.Event(), [0] * len(steps), []

    def repeat(i):
        while not stop.is_set():
            try:
                steps[i](session)
                done[i] += 1
            except ERRORS:
                time.sleep(0.05)
            except Exception as e:  # noqa: BLE001: asserted below
                failures.append(e)
                return

    def progress():
        earlier = list(done)
        eventually(lambda: failures or all(now > then + 1 for now, then in zip(done, earlier)))
        assert not failures, failures

    threads = [threading.Thread(target=repeat, args=(i,)) for i in range(len(steps))]
    for thread in threads:
        thread.start()
    try:
        progress()
        yield progress
        progress()
    finally:
        stop.set()
        for thread in threads:
            thread.join()
    assert not failures, failures


def session_without_retries(cluster):
    profile = cluster.profile_manager.profiles[EXEC_PROFILE_DEFAULT]
    profile.retry_policy, profile.request_timeout = FallthroughRetryPolicy(), 8
    return cluster.connect()
