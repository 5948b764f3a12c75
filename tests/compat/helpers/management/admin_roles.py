"""Roles and machines for the tests of access to the management port."""
import contextlib
import shutil
import subprocess
import types

import pytest

from admin_client import ROOT_LOGIN
from driver import connected

from cassandra.auth import PlainTextAuthProvider

# The password 'a' at bcrypt's lowest cost.
HASH = '$2a$04$8hePBi4WAHRX69zZd3cXmumy0uoDQymEQeMag/3CzW6y/VBDpcSCe'


@contextlib.contextmanager
def as_superuser(node):
    with connected(node, auth_provider=PlainTextAuthProvider(*ROOT_LOGIN)) as session:
        yield session


def create_role(session, name, options=''):
    session.execute(f"CREATE ROLE {name} WITH HASHED PASSWORD = '{HASH}' AND LOGIN = true {options}")


@pytest.fixture
def machines():
    """Command prefixes for two network namespaces: `here` is 192.0.2.1 and .3, `there` is 192.0.2.2."""
    if not shutil.which('ip') or subprocess.run(['unshare', '-rn', 'true'], capture_output=True).returncode:
        pytest.skip('needs iproute2 and the right to create network namespaces')
    with contextlib.ExitStack() as stack:
        def hold(*unshare):
            holder = stack.enter_context(subprocess.Popen([*unshare, 'sh', '-c', 'echo; read _'],
                                                          stdin=subprocess.PIPE, stdout=subprocess.PIPE))
            holder.stdout.readline()
            return holder.pid, ['nsenter', '-t', str(holder.pid), '-U', '-n', '--preserve-credentials']

        _, here = hold('unshare', '-rn')
        pid, there = hold(*here, 'unshare', '-n')
        if subprocess.run([*here, *f'ip link add eth1 type veth peer name eth2 netns {pid}'.split()]).returncode:
            pytest.skip('needs veth devices')
        for side, line in ((here, 'addr add 192.0.2.1/24 dev eth1'), (here, 'addr add 192.0.2.3/24 dev eth1'),
                           (here, 'link set eth1 up'), (here, 'link set lo up'),
                           (there, 'addr add 192.0.2.2/24 dev eth2'), (there, 'link set eth2 up')):
            subprocess.run([*side, 'ip', *line.split()], check=True)
        yield types.SimpleNamespace(here=here, there=there)
