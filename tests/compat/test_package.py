"""The Debian package in dist/, installed on a bare Debian that boots systemd in namespaces of its own.

Needs root, and skips unless ILION_BARE_ROOT names a root with systemd, which stays unchanged:

    debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,procps bookworm /var/tmp/bare
    scripts/package
    ILION_BARE_ROOT=/var/tmp/bare /usr/bin/python3 -m pytest tests/compat/test_package.py

The tests are the steps of one machine's life, in order.
"""
import os
import pathlib
import shutil
import subprocess
import time

import pytest

from conftest import ROOT

BARE = os.environ.get('ILION_BARE_ROOT')
pytestmark = pytest.mark.skipif(not BARE, reason='ILION_BARE_ROOT names no Debian root: see test_package.py')

ENVIRONMENT = {'PATH': '/usr/sbin:/usr/bin:/sbin:/bin', 'DEBIAN_FRONTEND': 'noninteractive', 'container': 'test'}
# In a new mount namespace. The kernel's settings are read-only, and /dev has no real device.
MOUNT = '''
mount -t overlay overlay -o "lowerdir=$0,upperdir=upper,workdir=work" root
cd root
mount -t proc proc proc
mount -o bind,ro proc/sys proc/sys
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev
mkdir dev/pts
mount -t devpts -o newinstance devpts dev/pts
ln -s pts/ptmx dev/ptmx
'''
DOWNLOAD = MOUNT + '''
chroot . sh -c 'apt-get update && apt-get install -y --download-only /root/ilion.deb'
'''
BOOT = MOUNT + '''
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
pivot_root . mnt
umount -l /mnt
exec setpriv --bounding-set=-sys_module,-sys_time,-sys_rawio /lib/systemd/systemd
'''


def until(condition):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.2)


class Machine:
    def __init__(self, process):
        children = pathlib.Path(f'/proc/{process.pid}/task/{process.pid}/children')
        until(children.read_text)
        self.init = children.read_text().strip()
        until(lambda: pathlib.Path(f'/proc/{self.init}/comm').read_text() == 'systemd\n')
        until(lambda: self.attempt('systemctl is-system-running').stdout.strip() in ('running', 'degraded'))

    def attempt(self, script):
        return subprocess.run(['nsenter', '-t', self.init, '--all', 'bash', '-ec', script], env=ENVIRONMENT,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=600)

    def __call__(self, script):
        done = self.attempt(script)
        assert done.returncode == 0, (done, self.attempt('journalctl -u ilion -n 30').stdout)
        return done.stdout.strip()

    def service(self, name):
        return self(f'systemctl show ilion --value -p {name}')


@pytest.fixture(scope='module')
def cgroup():
    unified = subprocess.check_output(['findmnt', '-nft', 'cgroup2', '-o', 'TARGET'], text=True).strip()
    own = pathlib.Path('/proc/self/cgroup').read_text().partition('0::')[2].strip()
    path = pathlib.Path(unified + own, f'ilion-test-{os.getpid()}')
    path.mkdir()
    yield path
    until(lambda: 'populated 0' in (path / 'cgroup.events').read_text())
    for directory, _, _ in os.walk(path, topdown=False):
        os.rmdir(directory)


@pytest.fixture(scope='module')
def machine(tmp_path_factory, cgroup):
    home = tmp_path_factory.mktemp('machine')
    for name in 'upper/root', 'work', 'root':
        (home / name).mkdir(parents=True)
    shutil.copy(*ROOT.glob('dist/ilion_*.deb'), home / 'upper/root/ilion.deb')
    options = {'cwd': home, 'env': ENVIRONMENT, 'stdin': subprocess.DEVNULL}
    subprocess.run(['unshare', '-mpf', 'sh', '-ec', DOWNLOAD, BARE], check=True, **options)
    process = subprocess.Popen(['sh', '-ec', 'echo $$ >"$0/cgroup.procs"; exec "$@"', cgroup,
                                'unshare', '-mpnuiC', '--kill-child', 'sh', '-ec', BOOT, BARE], **options)
    try:
        yield Machine(process)
    finally:
        process.kill()
        process.wait()


def test_lintian():
    subprocess.run(['lintian', '--fail-on', 'error,warning', *ROOT.glob('dist/*.deb')], check=True)


def test_conflict_with_cassandra(machine):
    machine('''cd /root; mkdir -p other/DEBIAN
        printf 'Package: cassandra\\nVersion: 4.1\\nArchitecture: all\\nMaintainer: -\\nDescription: -\\n' \
            >other/DEBIAN/control
        dpkg-deb -b other; dpkg -i other.deb''')
    assert 'Remv cassandra' in machine('apt-get install -s /root/ilion.deb')
    machine('dpkg -P cassandra')


def test_installing_does_not_start_the_node(machine):
    machine('apt-get install -y /root/ilion.deb')
    assert (machine.service('ActiveState'), machine.service('UnitFileState')) == ('inactive', 'disabled')
    assert machine('ls /var/lib/ilion; stat -c "%U:%G %a" /etc/ilion/cassandra.yaml') == 'root:ilion 640'
    machine('''for name in $(dpkg -L ilion | sed -n 's|^/usr/bin/||p'); do
        runuser -u nobody -- $name --version
        test -s /usr/share/man/man1/$name.1.gz
        bash -n /usr/share/bash-completion/completions/$name
    done''')


def test_unit(machine):
    assert machine('systemd-analyze verify --man=no ilion.service 2>&1') == ''
    machine('systemd-analyze security --threshold=25 ilion.service')


def test_a_refused_start_fails_and_is_not_repeated(machine):
    machine('echo "num_tokens: many" >>/etc/ilion/cassandra.yaml')
    assert machine.attempt('systemctl start ilion').returncode != 0
    assert machine.service('ActiveState') == 'failed'
    until(lambda: 'num_tokens' in machine('journalctl -u ilion'))
    machine("sed -i '$d' /etc/ilion/cassandra.yaml")


def test_start(machine):
    machine('''install -d -o ilion -g ilion /srv/commitlog /srv/archive
        sed -i "s/^cluster_name:.*/cluster_name: Shop/" /etc/ilion/cassandra.yaml
        echo "commitlog_directory: /srv/commitlog" >>/etc/ilion/cassandra.yaml
        echo "archive_command=/bin/cp %path /srv/archive/%name" >/etc/ilion/commitlog_archiving.properties
        echo 'JVM_EXTRA_OPTS="-Dcassandra.rpc_port=9161"' >>/etc/default/ilion
        systemctl enable --now ilion
        cqlsh -e "CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
                  CREATE TABLE k.t (k text PRIMARY KEY); INSERT INTO k.t (k) VALUES ('stored')"
        : </dev/tcp/127.0.0.1/9161''')
    assert machine(f'ps -o user=,comm= {machine.service("MainPID")}').split() == ['ilion', 'iliond']
    assert 'UN  127.0.0.1' in machine('runuser -u nobody -- nodetool status')


def test_reload_reopens_the_log(machine):
    machine('mv /var/log/ilion/system.log /var/log/ilion/old.log; systemctl reload ilion')
    until(lambda: 'Log reopened' in machine.attempt('cat /var/log/ilion/system.log').stdout)


def test_stop_drains(machine):
    machine('systemctl stop ilion')
    assert machine.service('Result') == 'success'
    assert 'stored' in machine('sstabledump /var/lib/ilion/data/k/t-*/*.*')
    assert machine('ls /srv/archive')


def test_root_leaves_no_files_of_its_own(machine):
    machine('sstablescrub k t; cassandra -p /var/lib/ilion/ilion.pid; nodetool stopdaemon')
    until(lambda: machine.attempt('test -e /var/lib/ilion/ilion.pid').returncode)
    assert machine('find /var/lib/ilion /var/log/ilion /srv/commitlog ! -user ilion') == ''


def test_restart_after_a_crash(machine):
    machine('systemctl start ilion; systemctl kill -s KILL ilion')
    until(lambda: (machine.service('NRestarts'), machine.service('ActiveState')) == ('1', 'active'))


def test_upgrade(machine):
    settings = 'cat /etc/ilion/* /etc/default/ilion; stat -c "%U:%G %a" /etc/ilion/cassandra.yaml'
    before, pid = machine(settings), machine.service('MainPID')
    machine('''cd /root; dpkg-deb -R ilion.deb next
        sed -i 's/^Version: .*/&+next/' next/DEBIAN/control
        echo "# another default" >>next/etc/ilion/cassandra.yaml
        dpkg-deb -Znone -b next
        apt-get install -y -o Dpkg::Options::=--force-confold ./next.deb
        rm /etc/ilion/*.dpkg-dist''')
    assert machine(settings) == before
    assert machine.service('MainPID') not in (pid, '0') and machine.service('UnitFileState') == 'enabled'
    assert 'stored' in machine('cqlsh -e "SELECT * FROM k.t"')


def test_purge_keeps_only_the_data(machine):
    machine('apt-get purge -y ilion')
    assert machine.attempt('pgrep iliond').stdout == ''
    assert machine("find /etc /usr /var -name '*ilion*' -prune") == '/var/lib/ilion'
    assert machine('ls /var/lib/ilion/data/k')
