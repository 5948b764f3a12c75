"""OpenLDAP's server on loopback, with TLS."""
import contextlib
import os
import shutil
import signal
import socket
import subprocess

import pytest

from certificates import make_certificate
from conftest import free_ports
from external_logins import yaml_map
from waiting import eventually

BASE = 'dc=example,dc=org'
PEOPLE, MANAGER = f'ou=people,{BASE}', f'cn=manager,{BASE}'
MANAGER_PASSWORD = 'secret-of-the-manager'
# bind_anon_dn accepts an empty password, as Active Directory does.
CONFIG = '''\
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
allow bind_anon_dn
TLSCertificateFile {path}/server.pem
TLSCertificateKeyFile {path}/server.key
database mdb
dbnosync
directory {path}
suffix "{base}"
rootdn "{manager}"
rootpw {password}
'''
TOP = f'''\
dn: {BASE}
objectClass: domain

dn: {PEOPLE}
objectClass: organizationalUnit
'''


def password_of(name):
    return f'secret-of-{name}-é'


class Slapd:
    """Its certificate is valid for 127.0.0.1, but it also listens on 127.0.0.2. `more` is appended to its configuration."""

    def __init__(self, path, more=''):
        self.program = shutil.which('slapd', path=os.environ['PATH'] + ':/usr/sbin')
        if not self.program or not shutil.which('ldapwhoami'):
            pytest.skip('slapd and ldap-utils are not installed')
        self.path, self.process = path, None
        self.plain_port, self.port = free_ports(2)
        make_certificate(path, 'server')
        (path / 'slapd.conf').write_text(CONFIG.format(path=path, base=BASE, manager=MANAGER, password=MANAGER_PASSWORD) + more)

    def __enter__(self):
        self.start()
        try:
            self.change(TOP)
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, *_):
        self.stop()

    def start(self):
        urls = f'ldap://127.0.0.1:{self.plain_port} ldaps://127.0.0.1:{self.port} ldaps://127.0.0.2:{self.port}'
        with open(self.path / 'log', 'ab') as log:
            self.process = subprocess.Popen([self.program, '-f', self.path / 'slapd.conf', '-h', urls, '-d', 'stats'], stderr=log)
        eventually(lambda: self.process.poll() is not None or self.listens())
        assert self.process.poll() is None, self.log()

    def listens(self):
        with socket.socket() as s:
            return s.connect_ex(('127.0.0.2', self.port)) == 0

    def stop(self):
        self.process.kill()
        self.process.wait()

    @contextlib.contextmanager
    def stopped(self):
        self.stop()
        try:
            yield
        finally:
            self.start()

    @contextlib.contextmanager
    def frozen(self):
        """The kernel still accepts connections."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitpid(self.process.pid, os.WUNTRACED)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    def log(self):
        return (self.path / 'log').read_text(errors='replace')

    def binds(self, name):
        return self.log().count(f'BIND dn="cn={name},{PEOPLE}" method=')

    def run(self, tool, dn, password, *arguments, text=''):
        command = [tool, '-x', '-H', f'ldaps://127.0.0.1:{self.port}', '-D', dn, '-w', password, *arguments]
        return subprocess.run(command, input=text, text=True, capture_output=True,
                              env={**os.environ, 'LDAPTLS_CACERT': str(self.path / 'server.pem')})

    def change(self, ldif):
        done = self.run('ldapmodify', MANAGER, MANAGER_PASSWORD, '-a', '-M', text=ldif)
        assert done.returncode == 0, done

    def add(self, name, uid=None, kind='staff'):
        self.change(f'dn: cn={name},{PEOPLE}\nobjectClass: inetOrgPerson\nsn: {name}\nuid: {uid or name}\n'
                    f'employeeType: {kind}\nuserPassword: {password_of(name)}\n')

    def set(self, name, **attributes):
        self.change(f'dn: cn={name},{PEOPLE}\nchangetype: modify\n' + ''.join(
            f'replace: {key}\n' + ''.join(f'{key}: {line}\n' for line in str(value).splitlines()) + '-\n'
            for key, value in attributes.items()))

    def remove(self, name):
        self.change(f'dn: cn={name},{PEOPLE}\nchangetype: delete\n')

    def who_am_i(self, name, password):
        """What ldapwhoami prints, or None if the bind fails."""
        done = self.run('ldapwhoami', f'cn={name},{PEOPLE}', password)
        return done.stdout.strip() if done.returncode == 0 else None

    def options(self, **changes):
        return yaml_map('ldap_options', **{
            'server_host': '127.0.0.1', 'server_port': self.port, 'use_ssl': 'true', 'truststore_path': self.path / 'server.pem',
            'search_dn': MANAGER, 'search_password': MANAGER_PASSWORD, 'user_search_base': PEOPLE,
            'user_search_filter': '(&(uid={0})(employeeType=staff))', 'timeout': '1m', **changes})
