"""Clusters of ilion-cluster, on loopback or in a network of their own, and clients that watch what fails."""
import contextlib
import json
import os
import re
import shutil
import subprocess

import pytest

from conftest import ROOT, free_ports, require_program
from waiting import eventually

PATIENCE_S = 120
LOAD = ['/usr/bin/python3', ROOT / 'tests/compat/clients/loss.py']


def install_tool(prefix):
    """Returns an installed ilion-cluster, which builds nothing and runs the programs that the checkout has."""
    shutil.copytree(ROOT / 'tools/cluster', prefix / 'share/ilion/cluster')
    shutil.copy(ROOT / 'VERSION', prefix / 'share/ilion/cluster')
    (prefix / 'share/ilion/conf').symlink_to(ROOT / 'conf')
    (prefix / 'bin').symlink_to(ROOT / 'bin')
    return prefix / 'share/ilion/cluster/ilion_cluster.py'


class Tool:
    """Acts on the cluster `demo`, whose nodes use free ports."""

    def __init__(self, directory):
        require_program()
        self.directory, self.program, self.home = directory, install_tool(directory), directory / 'clusters/demo'
        self.ports = dict(zip(('storage_port', 'admin_port', 'native_transport_port', 'rpc_port'), free_ports(4)))

    def launch(self, verb, *arguments):
        return subprocess.Popen([self.program, verb, 'demo', *arguments], cwd=self.directory, text=True, stdin=subprocess.DEVNULL,
                                env=dict(os.environ, ILION_CLUSTERS=str(self.home.parent)), stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT)

    def __call__(self, *arguments, status=0):
        with self.launch(*arguments) as process:
            output = process.stdout.read()
        assert process.returncode == status and 'Traceback' not in output, output
        return output

    @contextlib.contextmanager
    def interrupted(self, text, how, *arguments):
        """The body runs once the command has printed the text. Then the command gets the signal."""
        with self.launch(*arguments) as process:
            try:
                seen = ''
                while text not in seen:
                    seen += process.stdout.readline() or pytest.fail(seen)
                yield
            finally:
                process.send_signal(how)

    def describe(self, nodes, settings=None):
        settings = self.ports | {'auth_bcrypt_cost': 4} | (settings or {})
        (self.directory / 'cassandgo.yaml').write_text(
            json.dumps({'demo': [{'region': 'eu', 'nodes': nodes}], 'cassandra.yaml': settings}))

    def cql(self, address, statements):
        login = ['--cqlshrc', self.home / 'cqlshrc'] if (self.home / 'cqlshrc').exists() else []
        return subprocess.check_output([ROOT / 'bin/cqlsh', *login, '--request-timeout', '60', address,
                                        str(self.ports['native_transport_port']), '-e', statements], text=True)

    def replication(self, address, keyspace):
        return re.search('{.*}', self.cql(address, f'DESCRIBE ONLY KEYSPACE {keyspace}'))[0]

    def files(self, name):
        return [path.read_text() for path in sorted(self.home.glob(f'node*/{name}'))]

    def starts(self):
        return [log.count('Startup complete') for log in self.files('logs/system.log')]


def check_created(status, errors):
    if 'no network namespaces' in errors:
        pytest.skip(errors)
    assert status == 0, errors


class Deployment:
    """environment: for all commands, of which `start` hands it to nodes."""

    def __init__(self, name, file, environment=None, program=ROOT / 'scripts/cluster'):
        self.program = program
        self.name, self.environment = name, dict(os.environ, **(environment or {}))
        self.run('destroy')  # of a run that was killed
        made = self.run('create', '-f', file)
        check_created(made.returncode, made.stderr)

    def run(self, command, *arguments, **options):
        return subprocess.run([self.program, command, self.name, *arguments], text=True,
                              capture_output=True, env=self.environment, **options)

    def command(self, *arguments, **options):
        done = self.run(*arguments, **options)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def exec(self, *arguments, **options):
        return self.command('exec', *arguments, **options)

    def make_keyspace(self, name, *datacenters):
        """With three copies in each, and the table that load() wants."""
        factors = ''.join(f", '{datacenter}': 3" for datacenter in datacenters)
        self.exec('client', 'cqlsh', '10.1.2.4', '-e',
                  f"CREATE KEYSPACE {name} WITH replication = {{'class': 'NetworkTopologyStrategy'{factors}}};"
                  f'CREATE TABLE {name}.t (k int PRIMARY KEY, v int)')

    def wait_down(self, seen_by, *addresses, client='client'):
        """Until those, and only those, are down for some nodes."""
        down = "$(nodetool -h $node status | awk '/^D[NLJM] / { print $2 }' | sort | xargs)"
        self.exec(client, 'sh', '-c', f'for node in {" ".join(seen_by)}; do until [ "{down}" = "$0" ]; do sleep 0.2; done; done',
                  ' '.join(sorted(addresses)), timeout=PATIENCE_S)

    def load(self, keyspace, level, *addresses, client='client'):
        return Load([self.program, 'exec', self.name, client, *LOAD, keyspace, level, *addresses], self.environment)

    def differences(self, keyspace, rows, *addresses):
        return json.loads(self.exec('client', *LOAD, 'compare', keyspace, *addresses, input=json.dumps(rows)))

    def wait_equal(self, keyspace, rows, *addresses):
        """Until each node answers for itself with what was written."""
        different = {}

        def is_equal():
            nonlocal different
            different = self.differences(keyspace, rows, *addresses)
            return not any(different.values())

        eventually(is_equal, lambda: different, PATIENCE_S)


class Load:
    """Clients that write and read back, while it is entered; then what they have seen."""

    def __init__(self, command, environment=None):
        self.process = subprocess.Popen(command, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment)
        self.seen = {}

    def __enter__(self):
        assert self.process.stdout.readline() == 'ready\n'
        return self

    def __exit__(self, *failure):
        self.seen = json.loads(self.process.communicate()[0])

    def may_fail(self, allowed):
        """At first it may."""
        self.process.stdin.write('lenient\n' if allowed else 'strict\n')
        self.process.stdin.flush()

    def check(self):
        """Returns the rows as they must be now."""
        seen = self.seen
        assert seen['done'] > 100 and not seen['lost'] and not seen['unallowed'], {**seen, 'rows': ...}
        return seen['rows']
