"""A real Kubernetes of one machine, in namespaces of its own. It needs root and cgroup v1.

Its network has no route to the outside. It can write only to its directory, and to no kernel
setting but those of its own network.
"""
import hashlib
import io
import json
import os
import pathlib
import secrets
import shutil
import signal
import subprocess
import tarfile

from waiting import eventually

PATH = os.pathsep.join(filter(None, [os.environ.get('ILION_TEST_KUBERNETES'), os.environ['PATH']]))
PROGRAMS = ('etcd kube-apiserver kube-controller-manager kube-scheduler kube-proxy kubelet kubectl coredns helm '
            'containerd runc iptables /usr/lib/cni/bridge').split()
MACHINE, MACHINE_ADDRESS, PODS, SERVICES = 'machine', '10.244.0.1', '10.244.0.0/24', '10.245.0.0/24'
PAUSE_IMAGE = 'localhost/pause:1'
VOLUMES = 40
# The kubelet insists on these, so it reads them from files.
KERNEL_SETTINGS = {'vm/overcommit_memory': 1, 'vm/panic_on_oom': 0, 'kernel/panic': 10, 'kernel/panic_on_oops': 1,
                   'kernel/keys/root_maxkeys': 1000000, 'kernel/keys/root_maxbytes': 25000000}
JOIN_CGROUPS = 'for group in $CGROUPS; do echo $$ >"$group/cgroup.procs"; done; exec "$@"'
BOOT = f'''set -e
hostname {MACHINE}
ip link set lo up
ip link add pods address 02:00:0a:f4:00:01 type bridge
ip address add {MACHINE_ADDRESS}/24 dev pods
ip link set pods up
ip route add {SERVICES} dev pods
mount --bind "$PWD" "$PWD"
cd "$PWD"
for name in var/lib var/log etc/hosts etc/resolv.conf; do mount --bind $name /$name; done
for name in /run /dev/shm; do mount -t tmpfs none $name; done
mount --bind /dev/null /dev/kmsg
hierarchies=$(grep ' /sys/fs/cgroup/' /proc/mounts)
umount --recursive /sys
mount -t sysfs -o ro none /sys
mount -t tmpfs none /sys/fs/cgroup
echo "$hierarchies" | while read -r _ path type options _; do mount --mkdir -t $type -o $options none $path; done
for name in /proc/sys /proc/sys/net; do mount --bind $name $name; done
for name in $(find proc -type f); do mount --bind $name /$name; done
for name in /proc/sys /; do mount -o remount,bind,ro $name; done
mount --make-rshared /
touch booted
while true; do sleep 3600; done'''


def what_is_missing():
    if os.geteuid() != 0 or not os.path.exists('/sys/fs/cgroup/memory/tasks'):
        return 'root and cgroup v1'
    return ', '.join(name for name in PROGRAMS if not shutil.which(name, path=PATH))


def own_cgroups():
    mounts = [line.split()[1:4] for line in open('/proc/mounts') if ' /sys/fs/cgroup/' in line]
    for line in open('/proc/self/cgroup'):
        _, controllers, path = line.strip().split(':', 2)
        for mount, kind, options in mounts:
            if controllers.split(',')[0] in options.split(',') if controllers else kind == 'cgroup2':
                yield pathlib.Path(mount + path)


def write_pause_image(path):
    """The process that holds a pod's namespaces: this machine's `sleep` with its libraries."""
    sleep = shutil.which('sleep')
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode='w', dereference=True) as tar:
        for word in [sleep, *subprocess.check_output(['ldd', sleep], text=True).split()]:
            if word.startswith('/'):
                tar.add(word)
    config = {'os': 'linux', 'architecture': subprocess.check_output(['dpkg', '--print-architecture'], text=True).strip(),
              'config': {'Entrypoint': [sleep, 'infinity']},
              'rootfs': {'type': 'layers', 'diff_ids': ['sha256:' + hashlib.sha256(layer.getvalue()).hexdigest()]}}
    manifest = [{'Config': 'config', 'RepoTags': [PAUSE_IMAGE], 'Layers': ['layer']}]
    with tarfile.open(path, 'w') as tar:
        for name, data in ('layer', layer.getvalue()), ('config', json.dumps(config).encode()), \
                          ('manifest.json', json.dumps(manifest).encode()):
            entry = tarfile.TarInfo(name)
            entry.size = len(data)
            tar.addfile(entry, io.BytesIO(data))


class Kubernetes:
    """Each daemon logs to NAME.log in the directory. The volume NAME is the directory volumes/NAME."""

    def __init__(self, directory):
        self.dir, self.processes, self.init = directory, [], None
        self.cgroups = [parent / f'ilion-kubernetes-{os.getpid()}' for parent in own_cgroups()]
        self.environment = {'PATH': PATH, 'HOME': str(directory), 'TMPDIR': '/run', 'KUBECONFIG': str(directory / 'kubeconfig'),
                            'CGROUPS': ' '.join(map(str, self.cgroups)), 'PYTHONDONTWRITEBYTECODE': '1'}

    def command(self, *words):
        return ['sh', '-c', JOIN_CGROUPS, 'sh', 'nsenter', f'--target={self.init}', '--net', '--mount', '--pid', '--ipc',
                '--uts', '--cgroup', f'--wdns={self.dir}', *map(str, words)]

    def attempt(self, *words, stdin=''):
        return subprocess.run(self.command(*words), env=self.environment, input=stdin, capture_output=True, text=True)

    def run(self, *words, stdin=''):
        done = self.attempt(*words, stdin=stdin)
        assert done.returncode == 0, f'{words}\n{done.stdout}\n{done.stderr}'
        return done.stdout

    def spawn(self, log, *words):
        with open(self.dir / f'{log}.log', 'ab') as output:
            self.processes.append(subprocess.Popen(self.command(*words), env=self.environment, stdin=subprocess.DEVNULL,
                                                   stdout=output, stderr=output))
        return self.processes[-1]

    def daemon(self, name, **options):
        self.spawn(name, name, *(f'--{key.replace("_", "-")}={value}' for key, value in options.items()))

    def await_success(self, *words):
        eventually(lambda: self.attempt(*words).returncode == 0, lambda: f'{words} fails; see the logs in {self.dir}', 300)

    def write(self, name, content):
        path = self.dir / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content if isinstance(content, str) else json.dumps(content))
        return path

    def create(self, *objects):
        self.run('kubectl', 'create', '-f', '-', stdin=json.dumps({'apiVersion': 'v1', 'kind': 'List', 'items': objects}))

    def load_image(self, archive):
        self.run('ctr', '--namespace=k8s.io', 'images', 'import', archive)

    def start(self):
        self.boot()
        self.start_control_plane()
        self.start_machine()
        self.add_volumes()
        self.await_success('kubectl', 'wait', '--for=condition=Ready', f'node/{MACHINE}')

    def boot(self):
        for group in self.cgroups:
            group.mkdir()
            for name in 'cpuset.cpus', 'cpuset.mems':
                if (group / name).exists():
                    (group / name).write_text((group.parent / name).read_text())
        for name in 'var/lib', 'var/log':
            (self.dir / name).mkdir(parents=True)
        for name, value in KERNEL_SETTINGS.items():
            self.write(f'proc/sys/{name}', f'{value}\n')
        self.write('etc/hosts', f'127.0.0.1 localhost {MACHINE}\n')
        self.write('etc/resolv.conf', f'nameserver {MACHINE_ADDRESS}\n')
        unshare = subprocess.Popen(['sh', '-c', JOIN_CGROUPS, 'sh', 'unshare', '--net', '--mount-proc', '--pid', '--ipc', '--uts',
                                    '--cgroup', '--kill-child', 'bash', '-c', BOOT], cwd=self.dir, env=self.environment)
        self.processes.append(unshare)
        eventually(lambda: (self.dir / 'booted').exists() or unshare.poll() is not None)
        assert unshare.poll() is None, 'cannot make the namespaces'
        self.init = int(pathlib.Path(f'/proc/{unshare.pid}/task/{unshare.pid}/children').read_text())

    def start_control_plane(self):
        token, authority = secrets.token_hex(), self.dir / 'certificates/apiserver.crt'
        self.write('kubeconfig', {
            'apiVersion': 'v1', 'kind': 'Config', 'current-context': 'test',
            'contexts': [{'name': 'test', 'context': {'cluster': 'test', 'user': 'test'}}],
            'clusters': [{'name': 'test', 'cluster': {'server': f'https://{MACHINE_ADDRESS}:6443',
                                                      'certificate-authority': str(authority)}}],
            'users': [{'name': 'test', 'user': {'token': token}}]}).chmod(0o600)
        self.run('openssl', 'genrsa', '-out', 'accounts.key')
        self.daemon('etcd', unsafe_no_fsync='true')
        self.daemon('kube-apiserver', etcd_servers='http://localhost:2379', cert_dir=authority.parent,
                    advertise_address=MACHINE_ADDRESS, service_cluster_ip_range=SERVICES, authorization_mode='RBAC',
                    token_auth_file=self.write('tokens', f'{token},test,test,system:masters\n'),
                    service_account_key_file='accounts.key', service_account_signing_key_file='accounts.key',
                    service_account_issuer='test', kubelet_preferred_address_types='Hostname')
        self.await_success('kubectl', 'get', '--raw=/readyz')
        common = {'kubeconfig': 'kubeconfig', 'leader_elect': 'false', 'secure_port': 0}
        self.daemon('kube-scheduler', **common)
        self.daemon('kube-controller-manager', **common, root_ca_file=authority, service_account_private_key_file='accounts.key',
                    flex_volume_plugin_dir='/run/plugins')
        # With the cache of a usual cluster, whose stale answers matter.
        self.write('Corefile', f'. {{\nbind {MACHINE_ADDRESS}\ncache 30\n'
                               'kubernetes cluster.local {\nkubeconfig kubeconfig\nttl 30\n}\n}\n')
        self.daemon('coredns')

    def start_machine(self):
        network = self.write('cni/pods.conflist', {'cniVersion': '0.4.0', 'name': 'pods', 'plugins': [{
            'type': 'bridge', 'bridge': 'pods', 'isDefaultGateway': True, 'hairpinMode': True,
            'ipam': {'type': 'host-local', 'subnet': PODS}}]})
        self.daemon('containerd', config=self.write('containerd.toml', f'''version = 2
            disabled_plugins = ["io.containerd.internal.v1.opt"]
            [plugins."io.containerd.grpc.v1.cri"]
            sandbox_image = "{PAUSE_IMAGE}"
            disable_apparmor = true
            restrict_oom_score_adj = true
            cni = {{bin_dir = "/usr/lib/cni", conf_dir = "{network.parent}"}}'''))
        self.await_success('ctr', 'version')
        write_pause_image(self.dir / 'pause.tar')
        self.load_image('pause.tar')
        self.daemon('kubelet', kubeconfig='kubeconfig', node_ip=MACHINE_ADDRESS, config=self.write('kubelet.json', {
            'apiVersion': 'kubelet.config.k8s.io/v1beta1', 'kind': 'KubeletConfiguration', 'address': '127.0.0.1',
            'authentication': {'anonymous': {'enabled': True}, 'webhook': {'enabled': False}},
            'authorization': {'mode': 'AlwaysAllow'}, 'clusterDNS': [MACHINE_ADDRESS], 'clusterDomain': 'cluster.local',
            'resolvConf': '', 'volumePluginDir': '/run/plugins', 'failSwapOn': False, 'failCgroupV1': False,
            # It must leave the real machine alone, and not judge its disk.
            'protectKernelDefaults': True, 'featureGates': {'KubeletInUserNamespace': True}, 'oomScoreAdj': 0,
            'maxOpenFiles': os.sysconf('SC_OPEN_MAX'), 'enforceNodeAllocatable': [], 'imageGCHighThresholdPercent': 100,
            'evictionHard': {'nodefs.available': '0%'}}))
        self.await_success('kubectl', 'get', f'node/{MACHINE}')
        self.daemon('kube-proxy', kubeconfig='kubeconfig', conntrack_max_per_core=0, oom_score_adj=0)

    def add_volumes(self):
        """A released volume is not used again, so a new claim is empty."""
        def volume(name):
            path = self.dir / 'volumes' / name
            path.mkdir(parents=True)
            here = {'key': 'kubernetes.io/hostname', 'operator': 'In', 'values': [MACHINE]}
            return {'apiVersion': 'v1', 'kind': 'PersistentVolume', 'metadata': {'name': name}, 'spec': {
                'local': {'path': str(path)}, 'storageClassName': 'local', 'accessModes': ['ReadWriteOnce'],
                'capacity': {'storage': '10Gi'},
                'nodeAffinity': {'required': {'nodeSelectorTerms': [{'matchExpressions': [here]}]}}}}

        self.create({'apiVersion': 'storage.k8s.io/v1', 'kind': 'StorageClass', 'provisioner': 'kubernetes.io/no-provisioner',
                     'metadata': {'name': 'local', 'annotations': {'storageclass.kubernetes.io/is-default-class': 'true'}},
                     'volumeBindingMode': 'WaitForFirstConsumer'}, *(volume(f'volume-{i}') for i in range(VOLUMES)))

    def stop(self):
        """The kernel ends all processes of the namespace with its first one."""
        if self.init and self.processes[0].poll() is None:
            os.kill(self.init, signal.SIGKILL)
        for process in reversed(self.processes):
            process.wait(120)
        for group in filter(pathlib.Path.exists, self.cgroups):
            eventually(lambda: subprocess.run(['find', group, '-type', 'd', '-delete'], capture_output=True).returncode == 0)
