"""The patches in tests/mutants still apply, and name tests that exist. scripts/test-mutants runs those tests."""
import functools
import json
import re
import subprocess

import pytest

from conftest import ROOT, require_program

PATCHES = sorted(ROOT.glob('tests/mutants/*.patch'))
each_patch = pytest.mark.parametrize('patch', PATCHES, ids=lambda patch: patch.stem)


def hunks(patch):
    """The file and the original lines of each hunk."""
    for name, changes in re.findall(r'(?m)^\+\+\+ b/(.*)\n((?:(?!--- a/).*\n)*)', patch.read_text()):
        for hunk in re.split(r'(?m)^@@.*\n', changes)[1:]:
            yield name, ''.join(re.findall(r'(?m)^[- ](.*\n)', hunk))


@functools.cache
def meson_tests():
    """Without the long ones, which scripts/test-one does not run."""
    tests = json.loads((require_program().parents[1] / 'meson-info/intro-tests.json').read_text())
    return {test['name'] for test in tests if not any(suite.endswith(':long') for suite in test['suite'])}


def is_client_test(name):
    file, _, function = name.partition('::')
    return any(not function or f'\ndef {function}(' in path.read_text() for path in ROOT.glob(f'tests/compat/*/{file}.py'))


def test_there_are_mutants():
    assert len(PATCHES) >= 25


@each_patch
def test_it_applies(patch):
    done = subprocess.run(['patch', '-p1', '--force', '--fuzz=0', '--dry-run', '-i', patch], cwd=ROOT, capture_output=True,
                          text=True)
    assert done.returncode == 0, done.stdout + done.stderr


@each_patch
def test_each_hunk_fits_in_one_place(patch):
    """Otherwise it would change the wrong lines after the code has moved."""
    places = [(ROOT / name).read_text().count('\n' + lines) for name, lines in hunks(patch)]
    assert set(places) == {1}


@each_patch
def test_it_describes_a_bug_and_names_a_test(patch):
    head = re.match(r'(?:.+\n)+?Test: (\S+)\n', patch.read_text())
    assert head
    name = head[1]
    assert is_client_test(name) if name.startswith('test_') else {name, 'sim-' + name} & meson_tests()
