"""meson install, the generated manual pages and completions, and what a node reports to systemd."""
import hashlib
import json
import os
import re
import signal
import socket
import subprocess

import pytest

from conftest import ROOT, Node, require_program
from debian_package import preinst

LOCAL, PUBLIC = (f'listen_address: 127.0.0.1\nrpc_address: {address}\n' for address in ('localhost', '"10.0.0.1"'))


def run(*command):
    done = subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=300)
    assert done.returncode == 0, done
    return done.stdout


@pytest.fixture(scope='module')
def prefix(tmp_path_factory):
    destination = tmp_path_factory.mktemp('with space')
    run('meson', 'install', '-C', require_program().parents[1], '--no-rebuild', '--destdir', destination)
    path = next(destination.rglob('libexec')).parent
    run(ROOT / 'debian/help-pages', path, '1.2.3')
    return path


def test_installing_again_keeps_the_configuration(tmp_path):
    build, conf, defaults = tmp_path / 'build', tmp_path / 'opt/conf', tmp_path / 'opt/share/ilion/conf'
    run('meson', 'setup', build, ROOT, '--prefix', tmp_path / 'opt')
    for file in json.loads(run('meson', 'introspect', '--installed', build)):
        if file.startswith(str(build)):  # an empty file stands in for each program
            open(file, 'a').close()
    run('meson', 'install', '-C', build, '--no-rebuild')
    missing, *edited = sorted(conf.iterdir())
    assert conf / 'cassandra.yaml' in edited
    missing.unlink()
    for file in edited:
        file.write_text('# edited\n')
    run('meson', 'install', '-C', build, '--no-rebuild')
    assert {file.read_text() for file in edited} == {'# edited\n'}
    assert missing.read_text() == (defaults / missing.name).read_text() == (ROOT / 'conf' / missing.name).read_text()


def test_purge_removes_only_the_node_log(tmp_path):
    kept = ['etc/ilion/backup.key', 'etc/ilion/tls/node.p12', 'var/lib/ilion/data/MANIFEST', 'var/log/ilion/audit/audit.log',
            'var/log/ilion/notes']
    for name in *kept, 'var/log/ilion/system.log', 'var/log/ilion/system.log.10':
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    script = re.sub(r'/(etc|var)/', rf'{tmp_path}\g<0>', (ROOT / 'debian/ilion.postrm').read_text())
    purge = 'sh', '-c', script.replace('dpkg-statoverride', 'true'), 'postrm', 'purge'
    assert run(*purge).count('Files remain') == 3
    assert sorted(str(file.relative_to(tmp_path)) for file in tmp_path.rglob('*') if file.is_file()) == kept
    (tmp_path / kept[2]).unlink()
    (tmp_path / kept[2]).parent.rmdir()
    assert run(*purge).count('Files remain') == 2 and not (tmp_path / 'var/lib/ilion').exists()


def stub(path, output):
    path.write_text(f'#!/bin/sh\necho "{output}"\n')
    path.chmod(0o755)


@pytest.mark.parametrize('text, options, is_refused', [
    (LOCAL, '', False),
    (LOCAL + '# admin_address: 10.0.0.1\nlisten_interface:\n', '#JVM_OPTS=-Dcassandra.settings.rpc_address=10.0.0.1', False),
    (PUBLIC, '', True),
    (PUBLIC + '# authenticator: AllowAllAuthenticator\ninternode_authenticator: AllowAllInternodeAuthenticator\n', '', True),
    (PUBLIC + 'authenticator:  # none\nnum_tokens: 4\n', '', True),
    (PUBLIC + 'authenticator: null\n', '', True),
    (PUBLIC + 'authenticator: "AllowAllAuthenticator"\n', '', False),
    (PUBLIC + 'authenticator:\n  # a note\n  class_name: PasswordAuthenticator\n', '', False),
    (PUBLIC + 'authenticator: {class_name: PasswordAuthenticator}\n', '', False),
    ('{"rpc_address": "0.0.0.0", "authenticator": "PasswordAuthenticator"}', '', False),
    (PUBLIC, 'JVM_EXTRA_OPTS="-Da=b -Dcassandra.settings.authenticator=PasswordAuthenticator"', False),
    (LOCAL, 'JVM_EXTRA_OPTS="-Dcassandra.settings.listen_address=10.0.0.1"', True),
    (LOCAL + 'admin_address: 0.0.0.0\n', '', True),
    ('listen_interface: eth0\nrpc_address: ::1\n', '', True),
    ('listen_interface: lo\nrpc_address: ::1\n', '', False),
    ('rpc_address: 127.0.0.1\n', '', True)])
def test_an_upgrade_stops_before_it_closes_a_node(tmp_path, text, options, is_refused):
    (tmp_path / 'cassandra.yaml').write_text(text)
    (tmp_path / 'options').write_text(options + '\n')
    stub(tmp_path / 'uname', 'db1')
    stub(tmp_path / 'getent', '$([ $2 = db1 ] && echo 10.0.0.1 || echo 127.0.0.1) STREAM $2')
    done = preinst(tmp_path)
    assert done.returncode == is_refused == ('authenticator: AllowAllAuthenticator' in done.stderr), done.stderr
    assert preinst(tmp_path, installed='0.9.0').returncode == 0


def test_an_unchanged_file_would_lose_its_authenticator(tmp_path):
    file, text = tmp_path / 'cassandra.yaml', LOCAL + 'authenticator: AllowAllAuthenticator\n'
    file.write_text(text)
    stub(tmp_path / 'dpkg-query', f' {file} {hashlib.md5(text.encode()).hexdigest()}')
    assert preinst(tmp_path).returncode == 0
    (tmp_path / 'options').write_text('JVM_EXTRA_OPTS=-Dcassandra.settings.rpc_address=0.0.0.0\n')
    assert 'would be replaced' in preinst(tmp_path).stderr
    file.write_text(text + '# open\n')
    assert preinst(tmp_path).returncode == 0


def test_manual_pages(prefix):
    pages = prefix / 'share/man/man1'
    assert 'COMPACTION' in (pages / 'nodetool.1').read_text()
    assert '\\-\\-skip\\-flush' in (pages / 'nodetool.1').read_text()
    assert '.SH SYNOPSIS\n\\&cassandra [\\-f]' in (pages / 'cassandra.1').read_text()


@pytest.mark.parametrize('line, expected', [
    ('nodetool -h 127.0.0.1 decom', 'decommission'), ('nodetool help cfst', 'cfstats'),
    ('nodetool snapshot --skip', '--skip-flush'), ('nodetool status --skip', ''), ('nodetool status decom', ''),
    ('cqlsh --exec', '--execute'), ('ilion-stress mi', 'mixed'), ('sstabledump --c', '--commitlog')])
def test_completion(prefix, line, expected):
    script = '''source "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
                $(complete -p "$1" | grep -o '_ilion\\w*'); echo "${COMPREPLY[*]}"'''
    words = line.split()
    assert run('bash', '-c', script, prefix / 'share/bash-completion/completions' / words[0], *words) == expected + '\n'


def test_build_dependencies_agree():
    def names(file, pattern):
        return set(re.findall(r'[a-z][\w.+-]+', ' '.join(re.findall(pattern, (ROOT / file).read_text(), re.S))))
    setup = names('scripts/setup', r'\n(?:build|package)=\((.*?)\)')
    assert setup ^ names('debian/control', r'Build-Depends:(.*?)\n\n') == {
        'build-essential', 'ccache', 'debhelper', 'debhelper-compat',
        'busybox', 'ca-certificates', 'curl', 'jq', 'python3-wheel'}  # for the image and wheel


@pytest.mark.parametrize('abstract', [False, True])
def test_readiness_and_shutdown_are_reported(abstract):
    node = Node(require_program())
    path = os.path.join(node.dir, 'notify')
    node.environment['NOTIFY_SOCKET'] = '@' * abstract + path
    try:
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.bind('\0' * abstract + path)
            systemd.settimeout(120)
            node.launch()
            while b'READY=1' not in systemd.recv(999).split():
                pass
            assert all(map(node.answers, (node.native_port, node.rpc_port, node.admin_port)))
            node.process.send_signal(signal.SIGTERM)
            assert b'STOPPING=1' in systemd.recv(999).split()
        assert node.process.wait(120) == 0
    finally:
        node.remove()
