"""What a host can be given: the Debian package or the self-contained archive, and the scripts that install each."""
import dataclasses
import pathlib
import platform

from cluster_env import Failure


@dataclasses.dataclass(frozen=True)
class Kind:
    name: str
    file: str  # in the cluster's directory
    pattern: str  # of the file that scripts/package writes
    magic: bytes
    check: str  # fails if the host cannot take this kind
    fetch: str  # reads the file, and does all that can fail or take long while the node still runs
    version: str  # prints the version of what was fetched
    check_config: str  # fails if what was fetched refuses the configuration
    install: str  # while the node is stopped; prints the version


SYSTEMD = '''[ -d /run/systemd/system ] || { echo 'the host needs systemd' >&2; exit 1; }
'''
APT = '''export DEBIAN_FRONTEND=noninteractive
rollback=$(! systemctl --quiet is-failed ilion || echo --allow-downgrades)
apt() { apt-get -qq -y $rollback -o DPkg::Lock::Timeout=300 -o Dpkg::Options::=--force-confold "$@" </dev/null >&2; }
'''
DEB = Kind(
    'a Debian package', 'ilion.deb', 'ilion_*.deb', b'!<arch>\ndebian-binary',
    check=SYSTEMD + '''command -v apt-get >/dev/null || {
    echo 'the host has no apt; give it the archive: --package dist/ilion-VERSION-linux-ARCHITECTURE.tar.gz' >&2; exit 1; }''',
    fetch=APT + '''mkdir -p /var/cache/ilion-cluster; cd /var/cache/ilion-cluster; cat >ilion.deb
[ "$(dpkg-deb --field ilion.deb Package)" = ilion ] || { echo 'the package must be the one named ilion' >&2; exit 1; }
[ -z "$(dpkg --audit)" ] || dpkg --force-confold --configure -a </dev/null >&2
fetch() { apt install --no-remove --no-install-recommends --reinstall --download-only ./ilion.deb; }
fetch 2>/dev/null || { apt update; fetch; }''',
    version='dpkg-deb --field /var/cache/ilion-cluster/ilion.deb Version',
    check_config='''cd /var/cache/ilion-cluster; dpkg-deb --control ilion.deb control
[ ! -e control/preinst ] || sh control/preinst upgrade "$(dpkg-query -W -f '${Version}' ilion)"''',
    install=APT + '''apt install --no-remove --no-install-recommends --reinstall /var/cache/ilion-cluster/ilion.deb
rm -r /var/cache/ilion-cluster
dpkg-query -W -f '${Version}' ilion''')

# Without its conf/, the archive's launcher uses the same directories as the Debian package.
HOME = 'home=/opt/ilion-node unit=/etc/systemd/system/ilion.service; umask 022\n'
ARCHIVE = Kind(
    'an archive', 'ilion.tar.gz', f'ilion-*-linux-{platform.machine()}.tar.gz', b'\x1f\x8b',
    check=SYSTEMD + '''for program in tar gzip useradd; do
    command -v $program >/dev/null || { echo "the host needs the program $program" >&2; exit 1; }
done''',
    fetch=HOME + '''rm -rf $home.new; mkdir -p $home.new; cd $home.new
tar -xzo --strip-components=1
[ -f share/ilion.service ] || { echo 'this is not an archive of Ilion' >&2; exit 1; }
mv conf share/conf
bin/cassandra --version >/dev/null || { echo "the archive does not run on this $(uname -m) host" >&2; exit 1; }
if [ -f $home/VERSION ] && ! systemctl --quiet is-failed ilion && ! cat $home/VERSION VERSION | sort -CV; then
    echo "refusing a downgrade from $(cat $home/VERSION) to $(cat VERSION)" >&2; exit 1
fi''',
    version=HOME + 'cat $home.new/VERSION',
    check_config=HOME + '$home.new/bin/cassandra --check-config',
    install=HOME + '''getent group ilion >/dev/null || groupadd --system ilion
getent passwd ilion >/dev/null || useradd --system --gid ilion --home-dir /var/lib/ilion --shell /usr/sbin/nologin ilion
rm -rf $home; mv $home.new $home
mkdir -p /etc/ilion /etc/default /usr/local/bin
for file in $home/share/conf/*; do [ ! -f "$file" ] || [ -e "/etc/ilion/${file##*/}" ] || cp "$file" /etc/ilion; done
chgrp ilion /etc/ilion/cassandra.yaml; chmod 640 /etc/ilion/cassandra.yaml
touch /etc/default/ilion
install -d -o ilion -g ilion -m 750 /var/log/ilion
ln -sf $home/bin/* /usr/local/bin
sed "s|/usr/bin/|$home/bin/|; s|/usr/share/doc/ilion/|$home/|" $home/share/ilion.service >$unit
systemctl daemon-reload
printf %s "$(cat $home/VERSION)"''')

KINDS = DEB, ARCHIVE
UNINSTALL = APT + HOME + '''if dpkg-query -W ilion >/dev/null 2>&1; then apt purge ilion; fi
if [ -d $home ]; then
    find /usr/local/bin -lname "$home/*" -delete
    rm -rf $unit /etc/default/ilion /var/log/ilion/system.log* $home
    rmdir /var/log/ilion 2>/dev/null || true  # audit logs stay
    systemctl daemon-reload
fi
rm -rf /etc/ilion /var/cache/ilion-cluster $home.new
'''


def kind_of(path: pathlib.Path) -> Kind:
    with open(path, 'rb') as file:
        start = file.read(32)
    for kind in KINDS:
        if start.startswith(kind.magic):
            return kind
    raise Failure(f'{path} is not a Debian package or an archive of Ilion')


def find_package(path: pathlib.Path, kinds: tuple[Kind, ...] = KINDS) -> pathlib.Path:
    """The file itself, or the newest file in a directory of the first kind that it has."""
    if path.is_dir():
        files: list[pathlib.Path] = next((found for kind in kinds if (found := list(path.glob(kind.pattern)))), [])
        path = max(files, key=lambda file: file.stat().st_mtime, default=path / kinds[0].pattern)
    if not path.is_file():
        raise Failure(f'there is no package {path}; build one with scripts/package, or name one with --package')
    if kind_of(path) not in kinds:
        raise Failure(f'{path} is {kind_of(path).name}, but the hosts were installed from {kinds[0].name}')
    return path
