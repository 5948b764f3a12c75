"""Code that several test files use lives in helpers/, and the list of slow tests is current."""
import re

from conftest import HERE, ROOT, SLOW


def test_no_file_imports_a_test_file():
    files = [path for folder in ('tests', 'bench') for path in (ROOT / folder).rglob('*.py')]
    assert len(files) > 100
    assert [str(path) for path in files if re.search(r'(?m)^ *(from|import) (test_\w+|\w+_long)\b', path.read_text())] == []


def test_the_slow_tests_exist():
    names = [name.split('::') for name in SLOW]
    assert names and [name for name in names if f'def {name[-1]}(' not in (HERE / name[0]).read_text()] == []
