"""Code that several test files use lives in helpers/, the list of slow tests is current, and folders stay small."""
import collections
import re

from conftest import COSTLY, HERE, ROOT, SLOW

SOURCES = 'base bench config coordinator cql gossip model proto runtime scripts server storage tests tools web'


def test_no_file_imports_a_test_file():
    files = [path for folder in ('tests', 'bench') for path in (ROOT / folder).rglob('*.py')]
    assert len(files) > 100
    assert [str(path) for path in files if re.search(r'(?m)^ *(from|import) (test_\w+|\w+_long)\b', path.read_text())] == []


def test_the_slow_tests_exist():
    names = [name.split('::') for name in SLOW | COSTLY]
    assert names and [name for name in names if f'def {name[-1]}(' not in (HERE / name[0]).read_text()] == []


def test_no_folder_has_more_than_36_modules():
    """A module is the source files of one name, such as a header and its implementation."""
    files = [file for folder in SOURCES.split() for file in (ROOT / folder).rglob('*') if file.is_file()]
    modules = {file.with_suffix('') for file in files
               if file.suffix in ('.c', '.cc', '.h', '.def', '.js', '.py', '.sh') or file.parent.name == 'scripts'}
    sizes = collections.Counter(str(module.parent) for module in modules)
    assert len(sizes) > 100 and {folder: n for folder, n in sizes.items() if n > 36} == {}
