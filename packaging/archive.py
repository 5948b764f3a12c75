"""The self-contained tree of programs, and its archive. tools/launcher/main.c describes the layout."""
import os
import pathlib
import platform
import shutil
import tarfile
import time

from system import LIBRARIES, Bundle, loader_of, output_of

ROOT = pathlib.Path(__file__).resolve().parents[1]
VERSION = (ROOT / 'VERSION').read_text().strip()
NAME = f'ilion-{VERSION}-linux-{platform.machine()}'
TOOLS = sorted(path.name for path in (ROOT / 'bin').iterdir() if path.is_symlink() and path.resolve().name == 'tool')
COMMANDS = ['cassandra', *TOOLS]
# What the libraries open at run time. The launcher points them here.
DATA = {'lib/gconv': f'{LIBRARIES}/gconv', 'lib/ossl-modules/legacy.so': f'{LIBRARIES}/ossl-modules/legacy.so',
        'lib/locale/C.utf8': '/usr/lib/locale/C.utf8', 'share/terminfo': '/lib/terminfo', 'share/zoneinfo': '/usr/share/zoneinfo'}
STATIC_PACKAGES = ['libboost-context1.74-dev', 'libstemmer-dev', 'libxxhash-dev']


def copy_stripped(source: pathlib.Path, target: pathlib.Path) -> None:
    """Keeps the symbols, which stack traces and profilers need."""
    target.parent.mkdir(parents=True, exist_ok=True)
    output_of('strip', '--strip-debug', '-o', target, source)


def add_programs(build: pathlib.Path, bundle: Bundle) -> None:
    home = bundle.home
    for program in build / 'server/iliond', *(build / 'tools' / name for name in TOOLS):
        copy_stripped(program, home / 'libexec/ilion' / program.name)
        bundle.add(loader_of(program), home / 'lib/loaders' / program.name)
        bundle.add_libraries(program)
    for module in build / 'runtime/tls/ilion-tls.so', build / 'tools/launcher/libilion-names.so':
        copy_stripped(module, home / 'lib' / module.name)
        bundle.add_libraries(module)
    copy_stripped(build / 'tools/launcher/launcher', home / 'libexec/ilion/launcher')
    (home / 'bin').mkdir()
    for name in COMMANDS:
        (home / 'bin' / name).symlink_to('../libexec/ilion/launcher')


def make_tree(build: pathlib.Path, home: pathlib.Path) -> None:
    bundle = Bundle(home)
    add_programs(build, bundle)
    for target, source in DATA.items():
        bundle.add(pathlib.Path(source), home / target)
    for package in STATIC_PACKAGES:
        bundle.add_license(package)
    shutil.copytree(ROOT / 'conf', home / 'conf', ignore=shutil.ignore_patterns('meson.build'))
    shutil.copytree(ROOT / 'docs', home / 'docs')
    for name in 'LICENSE', 'README.md', 'CHANGELOG.md':
        shutil.copy(ROOT / name, home)


def neutral(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    """Removes what depends on the user who builds."""
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ''
    entry.mode = 0o755 if entry.mode & 0o100 else 0o644
    entry.mtime = int(os.environ.get('SOURCE_DATE_EPOCH', time.time()))
    return entry


def write_archive(home: pathlib.Path, dist: pathlib.Path) -> pathlib.Path:
    path = dist / f'{NAME}.tar.gz'
    with tarfile.open(path, 'w:gz', compresslevel=6) as tar:
        tar.add(home, NAME, filter=neutral)
    return path
