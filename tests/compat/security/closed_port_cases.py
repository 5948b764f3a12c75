"""The cases of test_closed_ports.py that need only this release."""
import pathlib
import stat
import subprocess
import urllib.error
import urllib.request

import pytest

import thrift_client
from machine_nodes import OPEN, PASSWORDS, machine_nodes
from other_machine import HERE, THERE
from waiting import eventually

FIRST = 'initial_superuser_password: a first secret\n'
LOGIN = '-u', 'cassandra', '-p', 'a first secret'


@pytest.fixture
def make():
    with machine_nodes() as make:
        yield make


def names_both_choices(text):
    return 'PasswordAuthenticator' in text and 'AllowAllAuthenticator' in text


def test_a_node_without_an_authenticator_serves_only_its_machine(make):
    node, here = make(THERE), make(HERE, OPEN)
    node.properties.append('-Dcassandra.settings.seed_provider.parameters.seeds=' + THERE)
    checked = subprocess.run(node.command() + ['--check-config'], capture_output=True, text=True)
    assert checked.returncode == 0 and names_both_choices(checked.stdout)
    node.start()
    assert names_both_choices(node.whole_log())
    assert 'refuses other machines' in node.nodetool('diagnose').stdout
    query = '-e', 'SELECT key FROM system.local'
    for port in '9042', '9160':
        assert node.tool('cqlsh', THERE, port, *query).returncode == 0
        assert names_both_choices(here.tool('cqlsh', THERE, port, *query).stderr)
    with thrift_client.connected(node) as client:
        for call in client.describe_keyspaces, client.describe_cluster_name:
            with pytest.raises(Exception) as refused:
                call()
            assert names_both_choices(str(refused.value))
    assert names_both_choices(here.tool('nodetool', '-h', THERE, 'status').stderr)
    for path in '/', '/metrics', '/health':
        with pytest.raises(urllib.error.HTTPError) as refused:
            urllib.request.urlopen(f'http://{THERE}:7199{path}')
        assert refused.value.code == 403 and names_both_choices(refused.value.read().decode())
    here.properties.append('-Dcassandra.settings.seed_provider.parameters.seeds=' + THERE)
    assert names_both_choices(here.refusal())


def test_it_joins_no_ring_of_another_machine_until_it_is_told_to(make):
    seed, node = make(HERE, OPEN).start(), make(THERE)
    assert names_both_choices(node.refusal().splitlines()[-1])
    node.configure(OPEN)
    node.start()
    assert seed.tool('cqlsh', THERE, '-e', 'SELECT key FROM system.local').returncode == 0
    eventually(lambda: seed.nodetool('status').stdout.count('UN ') == 2)


def test_passwords_protect_the_storage_port(make):
    seed = make(HERE, PASSWORDS + FIRST).start()
    node = make(THERE)
    for config in '', OPEN, PASSWORDS, PASSWORDS + 'initial_superuser_password: a guess\n':
        node.configure(config)
        assert 'nodetool getclustersecret' in node.refusal()
    assert THERE not in seed.nodetool('gossipinfo').stdout
    node.configure(PASSWORDS + FIRST)
    node.start()
    secret = seed.nodetool('getclustersecret').stdout.strip()
    assert len(secret) == 64 and seed.tool('nodetool', '-h', THERE, 'getclustersecret').returncode
    third = make('10.77.0.3', PASSWORDS + f'cluster_secret: {secret}\n').start()
    assert third.nodetool('getclustersecret').stdout.strip() == secret
    shown = third.tool('cqlsh', third.host, *LOGIN, '-e', 'SELECT * FROM system_views.settings; SELECT * FROM system.ilion_state')
    assert 'cluster_secret' in shown.stdout
    for text in shown.stdout, third.nodetool('gossipinfo').stdout, *(n.whole_log() for n in (seed, node, third)):
        assert secret not in text
    assert not pathlib.Path(seed.dir, 'data/cluster_secret').stat().st_mode & stat.S_IRWXO


def test_a_certificate_replaces_the_secret(make, tmp_path):
    subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes',
                    '-subj', '/CN=node',
                    '-keyout', 'key.pem', '-out', 'ca.pem'], cwd=tmp_path, check=True, capture_output=True)
    (tmp_path / 'node.pem').write_text((tmp_path / 'key.pem').read_text() + (tmp_path / 'ca.pem').read_text())
    tls = f'server_encryption_options: {{internode_encryption: all, keystore: {tmp_path}/node.pem, truststore: {tmp_path}/ca.pem, '
    seed, node = make(HERE, PASSWORDS + tls + '}\n').start(), make(THERE, PASSWORDS + tls + '}\n')
    assert 'nodetool getclustersecret' in node.refusal()
    for n in seed, node:
        n.configure(PASSWORDS + tls + 'require_client_auth: true}\n')
        n.restart()
    eventually(lambda: node.nodetool('getclustersecret').stdout == seed.nodetool('getclustersecret').stdout != '')


def test_a_seed_that_has_lost_its_disk_and_the_secret_stops(make):
    seed = make(HERE, PASSWORDS).start()
    node = make(THERE, PASSWORDS + 'cluster_secret: ' + seed.nodetool('getclustersecret').stdout).start()
    seed.remove()
    assert f'The ring of /{THERE} has another node at this address' in make(HERE, PASSWORDS).refusal()
    assert node.running
