"""Prints the report of scripts/coverage from the counts in a build directory."""
import collections
import dataclasses
import json
import os
import pathlib
import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from typing import Any

from common import argument_parser

ROOT = pathlib.Path(__file__).resolve().parents[1]
FOLDERS = ['base', 'config', 'runtime', 'model', 'storage', 'proto', 'gossip', 'coordinator', 'cql', 'server',
           'server/membership', 'tools']
GENERATOR_INPUTS = ('.y', '.re')
# Statements whose branches all belong to an assertion or to runtime/rare_path.h.
UNCOUNTED = re.compile(r'^ *(?:(?:must|must_be|REACHED)\((?:"(?:[^"\\]|\\.)*"|[^;"])*;'
                       r'|(?:} else )?if \(SURPRISE\("[^"]*"\)\))', re.MULTILINE)


@dataclasses.dataclass
class Line:
    ran: bool = False
    # By function and position: a macro can define several functions on one line.
    taken: dict[tuple[str, int], bool] = dataclasses.field(default_factory=dict)


Files = dict[str, dict[int, Line]]


def is_within(name: str, paths: list[str]) -> bool:
    return any(name == path or name.startswith(path + '/') for path in paths)


def run_gcov(build: pathlib.Path) -> Iterator[dict[str, Any]]:
    """Yields gcov's record of each source file of each object, also of objects that never ran."""
    objects = [str(notes.with_suffix('.o')) for notes in build.rglob('*.gcno') if notes.with_suffix('.o').exists()]
    if not objects:
        sys.exit(f'scripts/coverage: nothing is built in {build}; run it without --report')
    with subprocess.Popen(['gcov', '--branch-probabilities', '--json-format', '--stdout', *objects], cwd=build,
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as gcov:
        for text in gcov.stdout or ():
            yield from json.loads(text)['files']
    if gcov.returncode:
        sys.exit('scripts/coverage: gcov failed; the counts may be older than the build, so run it without --add')


def uncounted_lines(name: str) -> Iterator[int]:
    text = (ROOT / name).read_text()
    for match in UNCOUNTED.finditer(text):
        first = text.count('\n', 0, match.start()) + 1
        yield from range(first, first + match[0].count('\n') + 1)


def read_counts(build: pathlib.Path, paths: list[str]) -> Files:
    """Merges the counts of all objects: a header's functions are compiled into many."""
    files: Files = collections.defaultdict(lambda: collections.defaultdict(Line))
    for record in run_gcov(build):
        name = os.path.relpath(build / record['file'], ROOT)
        if not is_within(name, paths) or name.endswith(GENERATOR_INPUTS):
            continue
        for counts in record['lines']:
            line = files[name][counts['line_number']]
            line.ran |= counts['count'] > 0
            for position, branch in enumerate(counts['branches']):
                key = counts.get('function_name', ''), position
                line.taken[key] = line.taken.get(key, False) or branch['count'] > 0
    for name, lines in files.items():
        for number in lines.keys() & uncounted_lines(name):
            lines[number].taken.clear()
    return files


def share(reached: list[bool]) -> str:
    percent = f'{100 * sum(reached) / len(reached):.1f} %' if reached else '-'
    return f'{len(reached):9} {len(reached) - sum(reached):7} {percent:>8}'


def print_table(files: Files, row_of: Callable[[str], str]) -> None:
    rows: dict[str, list[Line]] = collections.defaultdict(list)
    for name in sorted(files):
        rows[row_of(name)] += files[name].values()
    rows['total'] = [line for lines in rows.values() for line in lines]
    width = max(map(len, rows))
    print(f'{"":{width}} {"lines":>9} {"missed":>7} {"covered":>8} {"branches":>9} {"missed":>7} {"covered":>8}')
    for row, lines in rows.items():
        branches = [taken for line in lines for taken in line.taken.values()]
        print(f'{row:{width}} {share([line.ran for line in lines])} {share(branches)}')


def print_untaken(files: Files) -> None:
    """Prints each branch of a line as + if it was taken and as - if not, in the order of the compiled code."""
    for name in sorted(files):
        source = (ROOT / name).read_text().split('\n')
        for number, line in sorted(files[name].items()):
            if not all(line.taken.values()):
                marks = ''.join('+' if taken else '-' for taken in line.taken.values())
                print(f'{name}:{number}: [{marks}] {source[number - 1].strip()}')


def folder_of(name: str) -> str:
    return max((folder for folder in FOLDERS if is_within(name, [folder])), key=len)


def main() -> None:
    parser = argument_parser(__doc__)
    parser.add_argument('build', type=pathlib.Path)
    parser.add_argument('paths', nargs='*', type=os.path.relpath)
    parser.add_argument('--untaken', action='store_true')
    options = parser.parse_intermixed_args()
    files = read_counts(options.build.resolve(), options.paths or FOLDERS)
    if options.untaken:
        print_untaken(files)
    elif options.paths:
        print_table(files, str)
    else:
        print_table(files, folder_of)


if __name__ == '__main__':
    main()
