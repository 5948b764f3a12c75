"""The self-contained tree of programs, and its archive. tools/launcher/main.c describes the layout."""
import os
import pathlib
import shutil
import tarfile
import time

from system import Bundle, System, loader_of, output_of

ROOT = pathlib.Path(__file__).resolve().parents[1]
VERSION = (ROOT / 'VERSION').read_text().strip()
TOOLS = sorted(path.name for path in (ROOT / 'bin').iterdir() if path.is_symlink() and path.resolve().name == 'tool')
COMMANDS = ['cassandra', *TOOLS]
# What the libraries open at run time. The launcher points them here.
DATA = {'lib/gconv': '/usr/lib/{}/gconv', 'lib/ossl-modules/legacy.so': '/usr/lib/{}/ossl-modules/legacy.so',
        'lib/locale/C.utf8': '/usr/lib/locale/C.utf8', 'share/terminfo': '/lib/terminfo', 'share/zoneinfo': '/usr/share/zoneinfo'}
STATIC_PACKAGES = ['libboost-context1.74-dev', 'libstemmer-dev', 'libxxhash-dev', 'libzstd-dev']


def copy_stripped(source: pathlib.Path, target: pathlib.Path, system: System) -> None:
    """Keeps the symbols, which stack traces and profilers need."""
    target.parent.mkdir(parents=True, exist_ok=True)
    output_of(f'{system.triplet}-strip', '--strip-debug', '-o', target, source)


def add_programs(build: pathlib.Path, bundle: Bundle) -> None:
    home, system = bundle.home, bundle.system
    for program in build / 'server/iliond', *(build / 'tools' / name for name in TOOLS):
        copy_stripped(program, home / 'libexec/ilion' / program.name, system)
        bundle.add(system.path(loader_of(program)), home / 'lib/loaders' / program.name)
        bundle.add_libraries(program)
    for module in (build / 'runtime/tls/ilion-tls.so', build / 'server/backup/ilion-http.so',
                   build / 'server/identity/ilion-ldap.so', build / 'tools/launcher/libilion-names.so'):
        copy_stripped(module, home / 'lib' / module.name, system)
        bundle.add_libraries(module)
    copy_stripped(build / 'tools/launcher/launcher', home / 'libexec/ilion/launcher', system)
    (home / 'bin').mkdir()
    for name in COMMANDS:
        (home / 'bin' / name).symlink_to('../libexec/ilion/launcher')


def make_tree(build: pathlib.Path, home: pathlib.Path, system: System) -> None:
    bundle = Bundle(home, system)
    add_programs(build, bundle)
    for target, source in DATA.items():
        bundle.add(system.path(source.format(system.triplet)), home / target)
    for package in STATIC_PACKAGES:
        bundle.add_license(package)
    shutil.copytree(ROOT / 'conf', home / 'conf', ignore=shutil.ignore_patterns('meson.build'))
    shutil.copytree(ROOT / 'docs', home / 'docs')
    shutil.copy(ROOT / 'debian/ilion.service', home / 'share')
    for name in 'LICENSE', 'README.md', 'CHANGELOG.md', 'SECURITY.md', 'VERSION':
        shutil.copy(ROOT / name, home)


def neutral(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    """Removes what depends on the user who builds."""
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ''
    entry.mode = 0o755 if entry.mode & 0o100 else 0o644
    entry.mtime = int(os.environ.get('SOURCE_DATE_EPOCH', time.time()))
    return entry


def write_archive(home: pathlib.Path, dist: pathlib.Path, system: System) -> pathlib.Path:
    name = f'ilion-{VERSION}-linux-{system.machine}'
    path = dist / f'{name}.tar.gz'
    with tarfile.open(path, 'w:gz', compresslevel=6) as tar:
        tar.add(home, name, filter=neutral)
    return path
