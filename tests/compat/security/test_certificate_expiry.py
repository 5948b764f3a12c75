"""The end of a node's certificates, in the metrics and in nodetool diagnose."""
import datetime
import json
import pathlib
import re
import time
import types

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from admin_client import ask, nodetool
from certificates import openssl
from conftest import ROOT, free_ports
from monitor_client import configure, get, metrics
from rings import Ring
from runbooks import compare, examples_of
from waiting import eventually

METRIC = 'ilion_certificate_expiry_time_seconds'
DAY_S = 86400
PEM = serialization.Encoding.PEM


def issue(name, days, issuer=None, serial=1):
    def moment(seconds):
        return datetime.datetime.fromtimestamp(seconds, datetime.timezone.utc)

    key, end_s = ec.generate_private_key(ec.SECP256R1()), int(time.time()) + days * DAY_S
    made = types.SimpleNamespace(key=key, end_s=end_s, subject=x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)]))
    issuer = issuer or made
    builder = x509.CertificateBuilder(issuer.subject, made.subject, key.public_key(), serial,
                                      moment(time.time() - 400 * DAY_S), moment(end_s))
    builder = builder.add_extension(x509.BasicConstraints(True, None), True)
    made.pem = builder.sign(issuer.key, hashes.SHA256()).public_bytes(PEM)
    made.store = key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()) + made.pem
    return made


def ends(node):
    """The end by use, kind and subject."""
    return {tuple(re.findall(r'="((?:[^"\\]|\\.)*)"', name)[:3]): value
            for name, value in metrics(node).items() if name.startswith(METRIC)}


def findings(node):
    return [r for r in get(node, 'overview')['verdict']['reasons'] if r['kind'].startswith('certificate_')]


def reload(node):
    assert nodetool(node, 'reloadssl').returncode == 0


def test_a_node_without_tls_has_no_certificates_and_no_library(node):
    assert not ends(node) and not findings(node)
    assert not re.search('ilion-tls|libssl', pathlib.Path(f'/proc/{node.process.pid}/maps').read_text())


def test_every_store_is_listed(make_node, tmp_path):
    root = issue('root', 900)
    middle = issue('middle', 800, root)
    client, inbound, outbound, admin = (issue(name, 100 + i, middle) for i, name in enumerate(['client', 'in', 'out', 'admin']))
    odd, bucket = issue('a "b"\né', 40000), issue('bucket', 200)
    for name, content in {'client': client.store + middle.pem + bucket.pem, 'in': inbound.store, 'out': outbound.store,
                          'root': root.pem * 2, 'odd': odd.pem, 'bucket': bucket.pem}.items():
        (tmp_path / name).write_bytes(content)
    openssl('pkcs12', '-export', '-in', tmp_path / 'client', '-out', tmp_path / 'client.p12', '-passout', 'pass:cassandra')
    (tmp_path / 'admin').write_bytes(admin.store)
    node = make_node(config=f'''
client_encryption_options: {{enabled: true, keystore: {tmp_path}/client.p12, require_client_auth: true, truststore: {tmp_path}/odd}}
admin_encryption_options: {{enabled: true, optional: true, keystore: {tmp_path}/admin}}
server_encryption_options:
  internode_encryption: all
  require_client_auth: true
  keystore: {tmp_path}/in
  outbound_keystore: {tmp_path}/out
  ssl_context_factory:
    class_name: PEMBasedSslContextFactory
    parameters: {{trusted_certificates: {json.dumps(root.pem.decode())}}}
backup_destination: s3://bucket?endpoint=https://127.0.0.1:{free_ports(1)[0]}&region=none&ca_file={tmp_path}/bucket
''', environment={'AWS_ACCESS_KEY_ID': 'id', 'AWS_SECRET_ACCESS_KEY': 'secret'})
    assert ends(node) == {key: made.end_s for key, made in {
        ('client', 'own', 'CN=client'): client, ('client', 'chain', 'CN=middle'): middle,
        ('client', 'trusted', r'CN=a \\\"b\\\"\\0A\\C3\\A9'): odd, ('management', 'own', 'CN=admin'): admin,
        ('internode', 'own', 'CN=in'): inbound, ('internode', 'own', 'CN=out'): outbound,
        ('internode', 'trusted', 'CN=root'): root, ('backup', 'trusted', 'CN=bucket'): bucket}.items()}
    assert ask(node, 'GET /metrics').text.count(METRIC + '{') == 8 and not findings(node)
    (tmp_path / 'bucket').write_bytes(issue('bucket', 20).pem)
    reload(node)
    assert f'{tmp_path}/bucket expires at' in eventually(lambda: findings(node))[0]['evidence']
    assert node.stop() == 0, node.log()


def test_the_stages_of_a_certificate(make_node, tmp_path):
    def load(keystore, truststore, expected):
        (tmp_path / 'key').write_bytes(keystore)
        (tmp_path / 'trust').write_bytes(truststore)
        reload(node)
        return eventually(lambda: words_of(expected), lambda: findings(node))

    def words_of(expected):
        found = findings(node)
        return [(r['kind'], r['level']) for r in found] == expected and json.dumps(found).replace('\\"', '"')

    root = issue('root', 900)
    good, old_issuer = issue('node', 31, root), issue('old', -1, root)
    (tmp_path / 'key').write_bytes(good.store)
    (tmp_path / 'trust').write_bytes(root.pem)
    node = make_node(config=f'client_encryption_options: {{enabled: true, keystore: {tmp_path}/key, require_client_auth: true, '
                            f'truststore: {tmp_path}/trust}}\nadmin_encryption_options: {{enabled: true, optional: true}}\n')
    assert nodetool(node, 'diagnose').returncode == 0

    assert load(issue('10.0.0.1', 29, root, 0x1f).store, root.pem, [('certificate_expiring', 'warning')]).count('serial 1F') == 1
    shown = next(iter(examples_of((ROOT / 'docs/runbooks/certificate-expires.md').read_text())))
    done = nodetool(node, 'diagnose')
    assert done.returncode == 3 and compare(shown.output, done.stdout.replace('127.0.0.1', '10.0.0.1'))[0] is None, done.stdout

    load(issue('node', 6, root).store, root.pem, [('certificate_expiring', 'critical')])
    assert '"CN=old"' in load(issue('node', 90, old_issuer).store + old_issuer.pem, root.pem, [('certificate_expired', 'critical')])
    many = b''.join(issue(f'ca{i}', 20 if i >= 40 else 500).pem for i in range(50))
    text = load(good.store, many, [('certificate_expiring', 'warning')])
    assert 'A trusted certificate' in text and len(re.findall(r'"CN=ca4\d', text)) == 3 and METRIC in text
    assert sum(use == 'client' for use, _, _ in ends(node)) == 51
    load(good.store, many + old_issuer.pem, [])  # a bundle
    assert sum(use == 'client' for use, _, _ in ends(node)) == 1

    before = ends(node)
    (tmp_path / 'key').write_text('unreadable')
    assert nodetool(node, 'reloadssl').returncode != 0 and ends(node) == before
    (tmp_path / 'key').write_bytes(issue('node', -1, root).store)
    assert 'has expired' in nodetool(node, 'reloadssl').stderr and ends(node) == before
    load(good.store, root.pem, [])
    assert node.stop() == 0, node.log()


def test_any_node_reports_the_certificates_of_all(tmp_path):
    ring, root = Ring(2), issue('root', 20)
    (tmp_path / 'root').write_bytes(root.pem)
    for n, more in zip(ring.nodes, ('', 'tls_expiry_warn_threshold: 60d\n')):
        (tmp_path / n.host).write_bytes(issue(n.host, 50, root).store)
        configure(n, f'{more}server_encryption_options: {{internode_encryption: all, keystore: {tmp_path}/{n.host}, '
                     f'truststore: {tmp_path}/root}}\n')
    try:
        ring.start()
        expected = [('A certificate expires soon on node 127.0.0.2.', ['127.0.0.2']),
                    ('A trusted certificate expires soon on 2 nodes.', ['127.0.0.1', '127.0.0.2'])]
        eventually(lambda: [(r['text'], r['nodes']) for r in findings(ring.nodes[0])] == expected, lambda: findings(ring.nodes[0]))
        assert findings(ring.nodes[0])[1]['evidence'].count('"CN=root"') == 1
    finally:
        ring.remove()
