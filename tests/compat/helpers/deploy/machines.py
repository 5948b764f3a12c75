"""Bare Debian machines for tests: systemd and sshd boot on an overlay of one root, in namespaces of their own.

They reach each other and nothing else. Their package source is a directory, /srv/shared/mirror.
"""
import os
import pathlib
import shutil
import signal
import subprocess

import pytest

from conftest import ROOT
from waiting import eventually

PATIENCE_S = 300
ENVIRONMENT = {'PATH': '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', 'LANG': 'C.UTF-8', 'HOME': '/root'}
# The kernel's settings, clock and modules stay out of the machine's reach.
BOOT = '''set -e; base=$1 shared=$2 name=$3
mount -t overlay overlay -o "lowerdir=$base,upperdir=upper,workdir=work" root
cd root
mkdir -p srv/shared old
mount --bind "$shared" srv/shared
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
echo "$name" >etc/hostname
printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$name" >etc/hosts
echo 'deb [trusted=yes] file:/srv/shared/mirror ./' >etc/apt/sources.list
rm -f etc/machine-id etc/resolv.conf var/lib/apt/lists/*_*
tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
pivot_root . old
umount -l /old
exec env container=other setpriv --bounding-set -sys_time,-sys_module,-sys_rawio /lib/systemd/systemd'''


def wait_for(condition, what):
    eventually(condition, lambda: f'no {what} after {PATIENCE_S} s', PATIENCE_S)


def own_cgroup():
    """The directory of this process in the unified hierarchy; None if there is none."""
    mounts = [line.split()[1] for line in open('/proc/mounts') if line.split()[2] == 'cgroup2']
    paths = [line.strip()[4:] for line in open('/proc/self/cgroup') if line.startswith('0::/')]
    return pathlib.Path(mounts[0], paths[0]) if mounts and paths else None


def make_root(path, release='bookworm'):
    subprocess.run(['debootstrap', '--variant=minbase', '--include=systemd,systemd-sysv,dbus,openssh-server,iproute2,sudo,procps',
                    release, path], check=True, stdout=subprocess.DEVNULL)


def make_mirror(base, shared, packages):
    """Downloads what the root lacks to install the packages, which are names or files."""
    mirror = shared / 'mirror'
    (mirror / 'partial').mkdir(parents=True, exist_ok=True)
    for package in packages:
        subprocess.run(['apt-get', 'install', '-qqy', '--download-only', '--no-install-recommends', '-o', 'Debug::NoLocking=1',
                        '-o', f'Dir::State::status={base}/var/lib/dpkg/status', '-o', f'Dir::Cache::archives={mirror}',
                        '-o', 'Dir::Cache::pkgcache=', '-o', 'APT::Sandbox::User=root', package], check=True)
    for file in mirror.glob('*%3a*'):  # an epoch, which apt would decode in the index
        file.rename(file.with_name(file.name.replace('%3a', '_')))
    subprocess.run('dpkg-scanpackages . >Packages', shell=True, cwd=mirror, check=True)


class Machine:
    """switch: the machine that has the bridge; None for that machine itself."""

    def __init__(self, base, shared, name, address, switch=None):
        self.base, self.shared, self.name, self.address, self.switch = base, shared, name, address, switch
        self.home = shared.parent / name
        self.cgroup = own_cgroup() / f'ilion-test-{os.getpid()}-{name}'
        self.process = None

    def boot(self):
        for name in 'upper', 'work', 'root':
            (self.home / name).mkdir(parents=True, exist_ok=True)
        self.cgroup.mkdir()
        self.process = subprocess.Popen(
            ['sh', '-c', 'echo $$ >"$0/cgroup.procs" && exec "$@"', self.cgroup, 'setpriv', '--pdeathsig', 'KILL',
             'unshare', '--cgroup', '--ipc', '--mount', '--net', '--pid', '--uts', '--kill-child',
             'sh', '-c', BOOT, 'sh', self.base, self.shared, self.name], cwd=self.home, env=ENVIRONMENT, stdin=subprocess.DEVNULL)
        wait_for(lambda: self.init() and self.call('systemctl is-active ssh').returncode == 0, f'sshd on {self.name}')
        if self.switch:
            self.switch.call(f'ip link delete {self.name}')  # of an earlier boot
            subprocess.run(['nsenter', f'--target={self.switch.init()}', '--net', 'ip', 'link', 'add', self.name, 'up', 'master',
                            'eth0', 'type', 'veth', 'peer', 'eth0', 'address', f'02:00:00:00:00:{self.address[-2:]}',
                            'netns', str(self.init())], check=True)
        else:
            self.run('ip link add eth0 address 02:00:00:00:01:00 type bridge')
        self.run(f'ip address add {self.address}/24 dev eth0; ip link set eth0 up')
        return self

    def init(self):
        """The process id of its systemd, once that runs."""
        assert self.process.poll() is None, f'{self.name} did not boot'
        procs = self.cgroup / 'init.scope/cgroup.procs'
        for pid in procs.read_text().split() if procs.exists() else []:
            try:
                if f'\nPPid:\t{self.process.pid}\n' in pathlib.Path(f'/proc/{pid}/status').read_text():
                    return int(pid)
            except OSError:
                pass  # a child that has ended
        return None

    def call(self, script, user='root', data=''):
        return subprocess.run(['nsenter', f'--target={self.init()}', '--all', 'runuser', '--login', user, '-c',
                               f'set -e\n{script}'], env=ENVIRONMENT, input=data, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=3 * PATIENCE_S)

    def run(self, script, **options):
        done = self.call(script, **options)
        assert done.returncode == 0, f'{self.name}: {script}\n{done.stdout}'
        return done.stdout

    def power_off(self):
        """At once, and with the loss of its disk."""
        if self.process:
            self.process.send_signal(signal.SIGKILL)
            self.process.wait()
            self.process = None
            wait_for(lambda: 'populated 0' in (self.cgroup / 'cgroup.events').read_text(), f'end of {self.name}')
            for directory, _, _ in os.walk(self.cgroup, topdown=False):
                os.rmdir(directory)
            shutil.rmtree(self.home)


pytestmark = pytest.mark.skipif(os.geteuid() != 0 or not own_cgroup() or not shutil.which('debootstrap'),
                                reason='needs root, cgroup v2 and debootstrap')


def given(name, default, make):
    if name not in os.environ:
        make(default)
    return pathlib.Path(os.environ.get(name, default))


def sh(script, *arguments):
    subprocess.run(['bash', '-euc', script, 'bash', *arguments], check=True, cwd=ROOT, stdin=subprocess.DEVNULL)
