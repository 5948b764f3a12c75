"""Runs the chart's pods and jobs with real nodes, against a mock of the Kubernetes API and of its DNS.

Use it only under run_in_own_network. Each pod has a network namespace and a root directory of its own, with BusyBox's
commands as in the image. A Service's address is a further address of its pod. The API enforces the chart's Roles.
"""
import base64
import contextlib
import hashlib
import http.server
import itertools
import json
import pathlib
import shutil
import socket
import socketserver
import ssl
import struct
import subprocess
import threading
import time
import urllib.parse
import urllib.request

from certificates import openssl
from conftest import NODES_ON_MACHINE, ROOT, TOOLS, require_program
from helm_chart import CHART, annotations, environment, of_kind, pod_of, render
from own_network import ENVIRONMENT, require_own_network

MACHINE, DOMAIN = '10.244.0.1', 'default.svc.cluster.local'
VERSION = (ROOT / 'VERSION').read_text().strip()
ACCOUNT = 'var/run/secrets/kubernetes.io/serviceaccount'
ENTER = '''set -e
for name in usr etc dev proc sys; do mount --rbind /$name "$0/$name"; done
mount --bind "$0/resolv.conf" "$0/etc/resolv.conf"
mount --bind "$0/image" "$0/opt/ilion"
mount --bind "$1" "$0/var/lib/cassandra"
shift
exec /usr/sbin/chroot "$0" "$@"'''


def ip(*commands, inside=()):
    subprocess.run([*inside, 'ip', '-batch', '-'], input='\n'.join(commands), text=True, check=True, env=ENVIRONMENT)


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def revision_of(nodes):
    return hashlib.sha256(json.dumps(nodes['spec']['template']).encode()).hexdigest()


class Names(socketserver.BaseRequestHandler):
    def handle(self):
        query, server = self.request
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1:at + 1 + query[at]].decode())
            at += 1 + query[at]
        known = self.server.kube.resolve('.'.join(labels), is_job=self.client_address[0] == MACHINE)
        found = known if query[at + 1:at + 3] == b'\0\1' else []
        records = [struct.pack('>HHHIH', 0xc00c, 1, 1, 0, 4) + socket.inet_aton(address) for address in found]
        header = query[:2] + struct.pack('>5H', 0x8180 if known else 0x8183, 1, len(records), 0, 0)
        server.sendto(header + query[12:at + 5] + b''.join(records), self.client_address)


class Api(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def serve(self):
        kind, name, part = (urllib.parse.urlsplit(self.path).path.partition('/namespaces/default/')[2].split('/') + ['', ''])[:3]
        kind += part and f'/{part}'
        verb = {'GET': 'get' if name else 'list', 'POST': 'create', 'PATCH': 'patch'}[self.command]
        body = json.loads(self.rfile.read(int(self.headers.get('Content-Length', 0))) or '{}')
        kube = self.server.kube
        with kube.lock:
            is_allowed = kube.allows(self.headers['Authorization'].removeprefix('Bearer '), verb, kind, name)
            answer = kube.answer(verb, kind, name, body) if is_allowed else None
        self.send_response(403 if not is_allowed else 404 if answer is None else 200)
        self.end_headers()
        self.wfile.write(json.dumps(answer or {}).encode())

    do_GET = do_POST = do_PATCH = serve


class Pod:
    def __init__(self, kube, name, nodes):
        self.name, self.revision, self.number = name, revision_of(nodes), next(kube.numbers)
        self.address, self.created = f'10.244.0.{self.number}', time.time()
        root = kube.make_root(name, nodes)
        write(root / 'chart/start.sh', annotations(nodes)['ilion/script'])
        write(root / 'chart/cassandra.yaml', annotations(nodes)['ilion/config'])
        write(root / 'ring/pods', kube.objects['ConfigMap', 'ilion-ring']['data']['pods'])
        self.output = root / 'output'
        variables = kube.variables(nodes) | {'POD': name, 'CASSANDRA_LISTEN_ADDRESS': self.address}
        with open(self.output, 'w') as output:  # the container starts once its network is ready and its input ends
            self.process = subprocess.Popen(
                ['unshare', '--net', '--mount', 'sh', '-c', f'echo; cat; exec >&2; {ENTER}', root, kube.volume(name),
                 *pod_of(nodes)['containers'][0]['command']],
                env=variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=output)
        self.process.stdout.readline()
        self.process.stdout.close()
        slot = kube.slot(name)
        ip(f'link add pod{self.number} type veth peer name eth0 address 02:00:00:00:00:{slot:02x} netns {self.process.pid}',
           f'link set pod{self.number} master pods up')
        ip('link set lo up', 'link set eth0 up', f'address add {self.address}/16 dev eth0',
           f'address add {kube.service_address(name)}/32 dev eth0', f'address add {kube.external_address(name)}/32 dev eth0',
           inside=['nsenter', f'--target={self.process.pid}', '--net'])
        self.process.stdin.close()

    def is_ready(self):
        with contextlib.suppress(OSError):
            urllib.request.urlopen(f'http://{self.address}:7199/health', timeout=2).close()
            return True
        return False

    def described(self):
        ready = {'type': 'Ready', 'status': str(self.is_ready()), 'lastTransitionTime': self.created}
        return {'metadata': {'name': self.name, 'uid': str(self.number), 'labels': {'controller-revision-hash': self.revision}},
                'status': {'podIP': self.address, 'conditions': [ready]}}

    def nodetool(self, *words):
        done = subprocess.run(['nsenter', f'--target={self.process.pid}', '--net', TOOLS / 'nodetool', *words],
                              capture_output=True, text=True)
        return done.stdout + done.stderr

    def stop(self):
        self.process.terminate()
        self.process.wait()
        subprocess.run(['ip', 'link', 'delete', f'pod{self.number}'], env=ENVIRONMENT, capture_output=True)


class MockKubernetes:
    """One release, `ilion`. `claims` has the annotations of each claim, `balancers` the ingress of each Service that has
    one, `hosts` further DNS names, and `secrets` the keys of each Secret that has a password or the cluster's secret."""

    def __init__(self, directory):
        self.dir, self.lock, self.numbers, self.slots = directory, threading.RLock(), itertools.count(2), {}
        self.objects, self.pods, self.claims, self.balancers, self.hosts, self.secrets = {}, {}, {}, {}, {}, {}
        self.add_image(VERSION, require_program())

    @property
    def password(self):
        return self.secrets.get('ilion', {}).get('cassandra-password')

    def add_image(self, tag, iliond):
        image = self.dir / f'ilion:{tag}'
        tls_module = require_program().parents[1] / 'runtime/tls/ilion-tls.so'  # for the cluster's secret
        for source, folder in [(iliond, 'libexec/ilion'), (tls_module, 'libexec/runtime/tls'),
                               (TOOLS / 'cqlsh', 'bin'), (ROOT / 'bin/cassandra', 'bin'),
                               (ROOT / 'bin/cassandra.in.sh', 'bin'), (ROOT / 'containers/docker-entrypoint.sh', 'bin')]:
            (image / folder).mkdir(parents=True, exist_ok=True)
            shutil.copy(source, image / folder)
        for name in set(subprocess.check_output(['busybox', '--list'], text=True).split()) - {'hostname', 'mount', 'unshare'}:
            (image / 'bin' / name).symlink_to(shutil.which('busybox'))

    def make_root(self, name, workload):
        root = self.dir / f'{name}.{next(self.numbers)}'
        for folder in 'usr etc dev proc sys tmp opt/ilion var/lib/cassandra secrets init'.split():
            (root / folder).mkdir(parents=True)
        for link in 'bin', 'lib', 'lib64':
            (root / link).symlink_to(f'usr/{link}')
        (root / 'image').symlink_to(self.dir / pod_of(workload)['containers'][0]['image'])
        write(root / 'resolv.conf', f'nameserver {MACHINE}\n')
        if self.password:
            write(root / 'secrets/password', self.password)
        if 'ilion-cluster' in self.secrets:
            write(root / 'secrets/cluster-secret', self.secrets['ilion-cluster']['cluster-secret'])
        if pod_of(workload).get('automountServiceAccountToken', True):
            write(root / ACCOUNT / 'token', pod_of(workload)['serviceAccountName'])
            shutil.copy(self.dir / 'api.crt', root / ACCOUNT / 'ca.crt')
        return root

    def variables(self, workload):
        return {name: value for name, value in environment(workload).items() if value is not None} | {
            'PATH': '/opt/ilion/bin:/usr/bin', 'CASSANDRA_LOG_DIR': '/var/log/cassandra', 'ILION_DATA_DIR': '/var/lib/cassandra',
            'KUBERNETES_SERVICE_HOST': MACHINE, 'KUBERNETES_SERVICE_PORT': '6443'}

    def volume(self, pod):
        path = self.dir / f'data-{pod}'
        path.mkdir(exist_ok=True)
        return path

    def slot(self, pod):
        return self.slots.setdefault(pod, len(self.slots) + 1)

    def service_address(self, pod):
        return f'10.244.1.{self.slot(pod)}'

    def external_address(self, pod):
        return f'192.0.2.{self.slot(pod)}'

    def resolve(self, name, is_job):
        """A job gets the pod's address for a node's Service, because the mock does not forward the management port."""
        service, pods = name.removesuffix(f'.{DOMAIN}'), list(self.pods.values())
        if ('Service', service) not in self.objects:
            return self.hosts.get(name, [])
        if service.endswith('-node'):
            owner = service.removesuffix('-node')
            return [pod.address for pod in pods if pod.name == owner] if is_job else [self.service_address(owner)]
        return [pod.address for pod in pods if service == 'ilion-headless' or pod.is_ready()]

    def allows(self, account, verb, kind, name):
        return any(verb in rule['verbs'] and kind in rule['resources'] and name in rule.get('resourceNames', [name])
                   for binding in of_kind(self.objects, 'RoleBinding').values() if binding['subjects'][0]['name'] == account
                   for rule in self.objects['Role', binding['roleRef']['name']]['rules'])

    def answer(self, verb, kind, name, body):
        if kind == 'statefulsets':
            return {'items': [{'metadata': {'generation': 1},
                               'status': {'observedGeneration': 1, 'updateRevision': revision_of(item)}}
                              for item in of_kind(self.objects, 'StatefulSet').values()]}
        if kind == 'pods':
            return {'items': [pod.described() for pod in self.pods.values()]}
        if kind == 'pods/eviction':
            self.restart(name)
            return {}
        if kind == 'services':
            return {'status': {'loadBalancer': {'ingress': [self.balancers[name]]} if name in self.balancers else {}}}
        if kind == 'secrets':
            if verb == 'patch' and self.secrets.setdefault(name, body['stringData']) != body['stringData']:
                return {'code': 409}  # another field manager has set the key
            keys = self.secrets.get(name)
            return keys and {'data': {key: base64.b64encode(text.encode()).decode() for key, text in keys.items()}}
        self.claims[name] |= body.get('metadata', {}).get('annotations', {})
        return {'metadata': {'annotations': self.claims[name]}}

    def reconcile(self):
        """Starts and stops pods as the StatefulSets' controller does."""
        wanted = {f'{name}-{i}': item for name, item in of_kind(self.objects, 'StatefulSet').items()
                  for i in range(item['spec']['replicas'])}
        for name in self.pods.keys() - wanted.keys():
            self.pods.pop(name).stop()
        for name in sorted(wanted.keys() - self.pods.keys()):
            self.claims.setdefault(f'data-{name}', {})
            self.pods[name] = Pod(self, name, wanted[name])

    def restart(self, pod, new_claim=False):
        with self.lock:
            self.pods.pop(pod).stop()
            if new_claim:
                shutil.rmtree(self.volume(pod))
                del self.claims[f'data-{pod}']
            self.reconcile()

    def run_job(self, objects, name):
        job = objects['Job', f'ilion-{name}']
        root = self.make_root(name, job)
        write(root / 'chart/apply.sh', annotations(job)['ilion/script'])
        for file, text in objects['Secret', 'ilion-init'].get('data', {}).items():
            (root / 'init' / file).write_bytes(base64.b64decode(text))
        command = ['unshare', '--mount', 'sh', '-c', ENTER, root, root / 'tmp', *pod_of(job)['containers'][0]['command']]
        process = subprocess.Popen(command, env=self.variables(job), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        log = ''
        for line in process.stdout:
            log += line
            if self.password and not (root / 'secrets/password').exists():  # as the kubelet updates a Secret's volume
                write(root / 'secrets/password', self.password)
        return process.wait(), log

    def attempt(self, chart=CHART, **values):
        """Installs or upgrades as Helm does. Returns the exit code and the logs of the jobs."""
        config = values.pop('config', {})
        if chart == CHART and 'image' not in values:  # an older release lacks the key
            config = config | {'nodes_on_machine': NODES_ON_MACHINE}
        objects = render('--api-versions=batch/v1/Job', '--namespace=default', release='ilion', chart=chart, config=config,
                         restartPauseSeconds=0, job={'patienceSeconds': 90}, **values)
        code, checked = self.run_job(objects, 'check') if self.objects else (0, '')
        if code:
            return code, checked
        with self.lock:
            self.objects = objects
            if password := values.get('dbUser', {}).get('password'):
                self.secrets['ilion'] = {'cassandra-password': password}
            self.reconcile()
        code, applied = self.run_job(objects, 'apply')
        return code, checked + applied

    def deploy(self, **values):
        code, log = self.attempt(**values)
        assert code == 0, '\n'.join([log, *(pod.output.read_text()[-2000:] for pod in self.pods.values())])
        return log


@contextlib.contextmanager
def mock_kubernetes(directory):
    require_own_network()
    kube = MockKubernetes(pathlib.Path(directory))
    openssl('req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-subj', '/CN=api',
            '-addext', f'subjectAltName=IP:{MACHINE}', '-keyout', kube.dir / 'api.key', '-out', kube.dir / 'api.crt')
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(kube.dir / 'api.crt', kube.dir / 'api.key')
    with contextlib.ExitStack() as stack:
        ip('link add pods address 02:00:00:00:01:00 type bridge')
        stack.callback(ip, 'link delete pods')
        ip(f'address add {MACHINE}/16 dev pods', 'link set pods up', 'route add 192.0.2.0/24 dev pods')
        api = stack.enter_context(http.server.ThreadingHTTPServer((MACHINE, 6443), Api))
        api.socket = tls.wrap_socket(api.socket, server_side=True)
        for server in api, stack.enter_context(socketserver.ThreadingUDPServer((MACHINE, 53), Names)):
            server.kube = kube
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
            stack.callback(server.shutdown)
        try:
            yield kube
        finally:
            for pod in kube.pods.values():
                pod.stop()
