"""The Python wheel: the package in tools/pytest, with the self-contained tree inside it."""
import pathlib
import platform
import shutil
import sys

from archive import COMMANDS, ROOT, VERSION
from system import output_of

TAG = f'py3-none-linux_{platform.machine()}'
FILES = {
    'METADATA': f'''Metadata-Version: 2.1
Name: ilion
Version: {VERSION}
Summary: A Cassandra-compatible database, with pytest fixtures that run it
License: Apache-2.0; ilion/home/licenses has those of the bundled libraries
Requires-Python: >=3.9
''',
    'WHEEL': f'Wheel-Version: 1.0\nGenerator: ilion\nRoot-Is-Purelib: false\nTag: {TAG}\n',
    'entry_points.txt': '[pytest11]\nilion = ilion.fixtures\n\n[console_scripts]\n' +
                        ''.join(f'{name} = ilion.programs:main\n' for name in COMMANDS),
}


def write_wheel(home: pathlib.Path, work: pathlib.Path, dist: pathlib.Path) -> pathlib.Path:
    shutil.copytree(ROOT / 'tools/pytest/ilion', work / 'ilion', ignore=shutil.ignore_patterns('__pycache__'))
    # A wheel cannot hold the links in bin/.
    shutil.copytree(home, work / 'ilion/home', ignore=shutil.ignore_patterns('bin', 'docs'))
    info = work / f'ilion-{VERSION}.dist-info'
    info.mkdir()
    for name, text in FILES.items():
        (info / name).write_text(text)
    output_of(sys.executable, '-m', 'wheel', 'pack', '--dest-dir', dist, work)
    return dist / f'ilion-{VERSION}-{TAG}.whl'
