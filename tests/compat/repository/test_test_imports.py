"""Code that several test files use lives in helpers/."""
import re

from conftest import ROOT


def test_no_file_imports_a_test_file():
    files = [path for folder in ('tests', 'bench') for path in (ROOT / folder).rglob('*.py')]
    assert len(files) > 100
    assert [str(path) for path in files if re.search(r'(?m)^ *(from|import) (test_\w+|\w+_long)\b', path.read_text())] == []
