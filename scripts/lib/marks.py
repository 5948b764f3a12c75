"""Finds and adds the mark co_fn in the files that must have it."""
import collections
import linecache
import pathlib
import re
import subprocess
from collections.abc import Collection, Iterable, Iterator
from typing import NamedTuple

from lib.llvm_ir import Function

# The commit that introduced the static checks. Its files need no marks, even after a rename.
FIRST_CHECKED = '590fcc4b'
# The macro that writes the heading, if any, the text before the function's name, and the name.
HEADING = re.compile(r'^(?!typedef\b)(?:#define (\w+)\(.*?\)[\s\\]+)?'
                     r'((?:__attribute__\(\(.*?\)\)\s+)?(?:\w+[\s*]+)+)(\w+)\((?!\*)', re.M)
MACRO = re.compile(r'(?:static )?(\w+)\(')


class Heading(NamedTuple):
    """A definition or declaration of a function."""
    file: str
    line: int
    offset: int  # of the name


def git(*arguments: str) -> list[str]:
    return subprocess.run(['git', *arguments], stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()


def new_files() -> list[str]:
    """The C files and headers that did not exist at FIRST_CHECKED, under any name."""
    old = set(git('ls-tree', '-r', '--name-only', FIRST_CHECKED))
    once_old = set(old)  # two branches may rename the same file
    changes = ['-M', '-l0', '--name-status', '--diff-filter=AR']
    for change in (git('log', '--reverse', '--topo-order', '--format=', *changes, f'{FIRST_CHECKED}..', '--', '*.[ch]') +
                   git('diff', *changes, 'HEAD', '--', '*.[ch]')):
        _, *source, target = change.split('\t')
        old.difference_update(source)
        if once_old.intersection(source):
            old.add(target)
            once_old.add(target)
        else:
            old.discard(target)
            once_old.discard(target)
    return [file for file in git('ls-files', '-co', '--exclude-standard', '*.[ch]')
            if file not in old and pathlib.Path(file).exists()]


def unmarked(functions: dict[str, Function], places: Collection[str], files: list[str]) -> Iterator[tuple[Heading, str]]:
    """The headings in `files` that lack the mark, of the functions in `places`.
    If a macro writes the heading, the mark belongs in the macro."""
    by_macro = {use[1]: place for place in places
                if (use := MACRO.match(linecache.getline(functions[place].file, functions[place].line)))}
    for file in files:
        text = pathlib.Path(file).read_text()
        for heading in HEADING.finditer(text):
            macro, before, name = heading[1], heading[2].replace('*', ' ').split(), heading[3]
            place = by_macro.get(macro, '') if macro else f'{file}:{name}' if 'static' in before else name
            if place in places and 'co_fn' not in before:
                yield Heading(file, text.count('\n', 0, heading.start(3)) + 1, heading.start(3)), place


def add(headings: Iterable[Heading]) -> None:
    """Adds the marks, and formats the files."""
    offsets = collections.defaultdict(list)
    for heading in headings:
        offsets[heading.file].append(heading.offset)
    for file in offsets:
        text = pathlib.Path(file).read_text()
        for offset in sorted(offsets[file], reverse=True):
            text = f'{text[:offset]}co_fn {text[offset:]}'
        pathlib.Path(file).write_text(text)
    if offsets:
        subprocess.run(['clang-format', '-i', *offsets], check=True)
