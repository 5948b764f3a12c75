"""Every key and property acts, is named in the log, or stops the start; secrets stay out; file modes."""
import contextlib
import os
import pathlib
import re
import stat
import subprocess
import urllib.request

import pytest

from conftest import ROOT, TOOLS, Node, require_program
from driver import connected

TABLE = ''.join(f.read_text() for f in (ROOT / 'config').rglob('*.def'))
SECRET = 'hunter2'

# The part of Cassandra's cassandra-env.sh that matters here: the branch for remote JMX asks for a login.
ENV_SH = '''
if [ "x$LOCAL_JMX" = "x" ]; then
    LOCAL_JMX=yes
fi
if [ "$LOCAL_JMX" = "yes" ]; then
  JVM_OPTS="$JVM_OPTS -Dcom.sun.management.jmxremote.authenticate=false"
else
  JVM_OPTS="$JVM_OPTS -Dcom.sun.management.jmxremote.authenticate=true"
fi
#JVM_OPTS="$JVM_OPTS -Dcom.sun.management.jmxremote.ssl=true"
JVM_OPTS="$JVM_OPTS -Dcom.sun.management.jmxremote.password.file=/etc/jmxremote.password" # -Dnot.this=1
'''


def whole_log(node):
    return pathlib.Path(node.output).read_text()


def nodetool(node, *arguments):
    subprocess.run([TOOLS / 'nodetool', '-h', node.host, '-p', str(node.admin_port), *arguments], check=True,
                   capture_output=True, timeout=60)


def new_node(files=(), **options):
    node = Node(require_program(), **options)
    for name, text in dict(files).items():
        pathlib.Path(node.dir, 'conf', name).write_text(text)
    return node


def refusal(**options):
    node = new_node(**options)
    try:
        with pytest.raises(RuntimeError, match='ended at once') as refused:
            node.start()
        return str(refused.value)
    finally:
        node.remove()


def as_yaml(names, value):
    """The keys with these dotted names, as nested maps."""
    tree = {}
    for name in names:
        *maps, last = name.split('.')
        at = tree
        for key in maps:
            at = at.setdefault(key, {})
        at[last] = value
    return ''.join(f'{key}: {below}\n' for key, below in tree.items())


def test_every_key_of_cassandra_is_classified():
    names = (pathlib.Path(__file__).parent / 'cassandra_keys.txt').read_text().splitlines()[1:]
    assert [name for name in names if f'"{name}"' not in TABLE] == []


def test_every_ignored_key_is_named_without_its_value(make_node):
    names = [name.replace('*', 'other') for name in re.findall(r'(?m)^IGNORED\("(.*)"\)', TABLE)]
    names = [name for name in names if not name.startswith('seed_provider')]
    node = make_node(config=as_yaml(names, SECRET) + 'role_manager: {class_name: CassandraRoleManager, parameters: {a: b}}',
                     properties=[f'-Djavax.net.ssl.keyStorePassword={SECRET}', '-Dcassandra.no_such_property'],
                     environment={'JVM_OPTS': '-Dcassandra.settings.concurrent_writes=8 -Dcassandra.load_ring_state=true'})
    named = {word for line in re.findall(r'has no effect in Ilion: (.*)', whole_log(node)) for word in line.split(', ')}
    assert set(names) - named == set()
    assert named >= {'role_manager.parameters.a', 'javax.net.ssl.keyStorePassword', 'cassandra.no_such_property',
                     'cassandra.settings.concurrent_writes', 'cassandra.load_ring_state: true'}
    assert not named & {'cassandra.logdir', 'cassandra.jmx.local.port'}
    assert SECRET not in whole_log(node)


def test_every_missing_protection_stops_the_start():
    rows = re.findall(r'(?m)^REFUSED\("(.*?)",\s+"(.*?)"', TABLE)
    properties = dict(re.findall(r'(?m)^PROPERTY\("(.*?)",\s+"(.*?)"', TABLE))
    assert len(rows) > 20
    for name, off in rows:
        value = 'false' if off == 'true' else 'true'
        in_yaml = '.' not in name or f'MAP("{name.split(".")[0]}"' in TABLE
        if in_yaml:
            assert re.search(f'{name}: .*is not supported', refusal(config=as_yaml([name], value)))
        for spelling in [f'cassandra.settings.{name}' if in_yaml else name] + [p for p in properties if properties[p] == name]:
            option = f'-D{spelling}={value}'
            assert f'-D{spelling}: ' in refusal(properties=[option])
            assert f'jvm.options:2: -D{spelling}: ' in refusal(files={'jvm.options': f'-ea\n{option}\n'})


def test_cassandra_env():
    node = new_node(files={'cassandra-env.sh': ENV_SH})
    try:
        said = re.search(r'cassandra-env.sh: has no effect in Ilion: (.*)', whole_log(node.start())).group(1)
        assert 'jmxremote.password.file' in said and 'LOCAL_JMX' in said and 'ssl' not in said and 'not.this' not in said
    finally:
        node.remove()
    assert 'authenticate' in refusal(files={'cassandra-env.sh': ENV_SH}, environment={'LOCAL_JMX': 'no'})
    assert 'authenticate' in refusal(files={'cassandra-env.sh': 'export LOCAL_JMX="no"' + ENV_SH})
    assert 'jmxremote.ssl' in refusal(files={'cassandra-env.sh': ENV_SH.replace('#JVM', 'JVM')})
    assert 'JVM_OPTS' in refusal(files={'cassandra-env.sh': 'JVM_OPTS="-Dcassandra.never_purge_tombstones=true"'})


@pytest.mark.parametrize('config, said', [
    ('server_encryption_options: {enabled: true}', 'set internode_encryption to all'),
    ('client_encryption_options: {ssl_context_factory: {class_name: com.example.Hsm}}', "'com.example.Hsm' is not one of"),
    ('authenticator: {parameters: {a: b}}', 'needs a class_name'),
    (f'client_encryption_options: {{keystore_password:{SECRET}}}', 'unknown key'),
    (f'client_encryption_options: {{enabled: true, ssl_context_factory: {{parameters: {{private_key: {SECRET}}}}}}}',
     'needs class_name: PEMBasedSslContextFactory'),
])
def test_what_stops_the_start(config, said):
    message = refusal(config=config)
    assert said in message and SECRET not in message


def test_valid_settings_start_and_secrets_are_hidden(make_node):
    node = make_node(properties=['-Dcassandra.auto_bootstrap=false'], config=f'''
dynamic_snitch_badness_threshold: 1.5
tombstone_failure_threshold: 200_000
memtable_flush_writers: 0
internode_max_message_size_in_bytes: -1
commitlog_segment_size: 300MiB
table_properties_ignored: []
cdc_enabled: no
seed_provider:
  - class_name: org.apache.cassandra.locator.SimpleSeedProvider
    parameters:
      - seeds: 127.0.0.1
      - resolve_multiple_ip_addresses_per_dns_record: "false"
crypto_provider:
  - class_name: org.apache.cassandra.security.DefaultCryptoProvider
    parameters:
      - fail_on_missing_provider: "false"
server_encryption_options:
  outbound_keystore_password: {SECRET}
  ssl_context_factory:
    class_name: PEMBasedSslContextFactory
    parameters: {{private_key: {SECRET}, outbound_private_key: {SECRET}, private_key_password: {SECRET}}}
''')
    with connected(node) as session:
        settings = dict(map(tuple, session.execute('SELECT name, value FROM system_views.settings')))
    assert (settings['auto_bootstrap'], settings['tombstone_failure_threshold']) == ('false', '200000')
    with urllib.request.urlopen(f'http://{node.host}:{node.admin_port}/api/v1/settings') as answer:
        assert SECRET not in answer.read().decode() + str(settings) + whole_log(node)
    assert re.search('TLS between nodes is off: has no effect in Ilion: .*private_key', whole_log(node))


@pytest.mark.parametrize('never', ('true', 'false'))
def test_never_purge_tombstones(make_node, never):
    node = make_node(properties=[f'-Dcassandra.never_purge_tombstones={never}'])
    with connected(node) as session:
        session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        session.execute('CREATE TABLE ks.t (k int PRIMARY KEY) WITH gc_grace_seconds = 0')
        session.execute('DELETE FROM ks.t USING TIMESTAMP 2 WHERE k = 1')
        second = session.execute('SELECT toUnixTimestamp(now()) FROM system.local').one()[0] // 1000
        while session.execute('SELECT toUnixTimestamp(now()) FROM system.local').one()[0] // 1000 == second:
            pass
        nodetool(node, 'flush')
        nodetool(node, 'compact', 'ks', 't')
        session.execute('INSERT INTO ks.t (k) VALUES (1) USING TIMESTAMP 1')
        assert len(session.execute('SELECT k FROM ks.t').all()) == (never == 'false')


def open_to_others(node):
    paths = [p for p in pathlib.Path(node.dir).rglob('*') if 'conf' not in p.parts and p.name != 'output']
    found = set()
    for path in paths:
        with contextlib.suppress(FileNotFoundError):  # a running node renames and deletes files
            if path.stat().st_mode & stat.S_IRWXO:
                found.add(str(path.relative_to(node.dir)))
    return found


def test_file_modes():
    before = os.umask(0o022)
    node, fresh = new_node(config='world_readable_files: true\n'), new_node(properties=['-p', 'pid'])
    try:
        nodetool(fresh.start(), 'snapshot')
        assert open_to_others(fresh) == {'pid'}
        assert pathlib.Path(fresh.dir, 'data', 'MANIFEST').stat().st_mode & stat.S_IRGRP
        node.start().stop()
        assert open_to_others(node) >= {'data', 'data/MANIFEST', 'commitlog', 'system.log'}
        yaml = pathlib.Path(node.dir, 'conf', 'cassandra.yaml')
        yaml.write_text(yaml.read_text().replace('world_readable_files: true', ''))
        os.chmod(pathlib.Path(node.dir, 'commitlog'), 0o1777)
        node.start()
        assert not open_to_others(node) & {'data', 'system.log'}
        assert re.search('All users of this machine have access to .*commitlog', whole_log(node))
    finally:
        os.umask(before)
        node.remove()
        fresh.remove()
