"""Keys, certificates and settings for TLS."""
import ssl
import subprocess

import pytest

from conftest import TOOLS

CQLSH, NODETOOL = (TOOLS / name for name in ('cqlsh', 'nodetool'))
PASSWORD = 'secret'


def openssl(*arguments):
    subprocess.run(['openssl', *map(str, arguments)], check=True, capture_output=True)


def make_certificate(path, name, address='127.0.0.1'):
    openssl('req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-days', 2, '-subj',
            f'/CN={name}', '-addext', f'subjectAltName=IP:{address}', '-keyout', path / f'{name}.key', '-out', path / f'{name}.pem')
    (path / f'{name}.store').write_text((path / f'{name}.key').read_text() + (path / f'{name}.pem').read_text())


@pytest.fixture(scope='module')
def keys(tmp_path_factory):
    """node.store, client.store, other.store: a key and its certificate as PEM; node.p12, trusted.p12 as PKCS #12."""
    path = tmp_path_factory.mktemp('keys')
    for name in 'node', 'client', 'other':
        make_certificate(path, name)
    openssl('pkcs12', '-export', '-in', path / 'node.store', '-out', path / 'node.p12', '-passout', f'pass:{PASSWORD}')
    openssl('pkcs12', '-export', '-nokeys', '-in', path / 'client.pem', '-out', path / 'trusted.p12', '-passout',
            f'pass:{PASSWORD}')
    return path


def for_clients(keys, keystore='node.p12', **more):
    options = {'enabled': 'true', 'keystore': keys / keystore, 'keystore_password': PASSWORD, **more}
    return 'client_encryption_options:\n' + ''.join(f'  {k}: {v}\n' for k, v in options.items())


def trusting(keys, server='node', client=None):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(keys / f'{server}.pem')
    if client:
        context.load_cert_chain(keys / f'{client}.pem', keys / f'{client}.key')
    return context


def certificate(directory, name):
    """Writes NAME.pem, and NAME.p12 with the password `secret`."""
    for line in (f'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN={name} '
                 f'-addext subjectAltName=IP:127.0.0.1 -keyout {name}.key -out {name}.pem',
                 f'pkcs12 -export -inkey {name}.key -in {name}.pem -out {name}.p12 -passout pass:secret'):
        subprocess.run(['openssl', *line.split()], cwd=directory, check=True, capture_output=True)
    return directory / f'{name}.pem'
