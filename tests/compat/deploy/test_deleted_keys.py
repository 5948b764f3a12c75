"""A node, --check-config and the Debian package name the keys that this release has deleted, and say what to do."""
import pathlib
import re
import subprocess

import pytest

from conftest import ROOT, Node, require_program
from debian_package import preinst

TABLE = (ROOT / 'config/deleted_keys.def').read_text()
ADVICE = dict(re.findall(r'(?m)^DELETED\("(.*)", "(.*)"\)$', TABLE))


@pytest.fixture
def node():
    node = Node(require_program())
    yield node
    node.remove()


def add(node, text):
    """Returns the number of the last line."""
    path = pathlib.Path(node.dir, 'conf/cassandra.yaml')
    path.write_text(path.read_text() + text)
    return len(path.read_text().splitlines())


def test_the_package_can_read_every_row():
    assert len(ADVICE) == TABLE.count('DELETED("') > 0 and '\\' not in TABLE


@pytest.mark.parametrize('style', ['{}:\n  {}: 3\n', '{}: {{enabled: false, "{}": 3}}\n'], ids=['block', 'flow'])
@pytest.mark.parametrize('key', ADVICE)
def test_a_deleted_key_is_named(node, key, style):
    parent, _, name = key.rpartition('.')
    line = add(node, style.format(parent, name) if parent else f'{key}: 3\n')
    for options in [], ['--check-config']:
        done = subprocess.run([*node.command(), *options], capture_output=True, text=True, timeout=60)
        assert done.returncode == 1 and f"yaml:{line}: the key '{key}' no longer exists. {ADVICE[key]}" in done.stderr
    done = preinst(f'{node.dir}/conf')
    assert done.returncode == 1 and done.stderr.count(f"yaml:{line}: the key '{name}' no longer exists. {ADVICE[key]}") == 1
    assert preinst(f'{node.dir}/conf', 'abort-upgrade').returncode == 0


@pytest.mark.parametrize('key', ADVICE)
def test_a_deleted_key_is_named_as_a_property(node, key):
    done = subprocess.run([*node.command(), f'-Dcassandra.settings.{key}=true', '--check-config'], capture_output=True, text=True)
    assert done.returncode == 1 and f"the key '{key}' no longer exists. {ADVICE[key]}" in done.stderr


def test_all_are_named_at_once(node):
    add(node, 'max_sstable_format: 4\nadmin_allow_get_samples: false\n')
    checked = subprocess.run([*node.command(), '--check-config'], capture_output=True, text=True)
    assert checked.stderr.count('no longer exists') == preinst(f'{node.dir}/conf').stderr.count('no longer exists') == 2


def test_a_key_without_a_value_is_accepted(node):
    add(node, 'max_sstable_format: null\nadmin_allow_get_samples:  # none\n'
              'client_encryption_options: {"trust_key_chain": null, "enabled": false}\n')
    assert subprocess.run([*node.command(), '--check-config']).returncode == preinst(f'{node.dir}/conf').returncode == 0


def test_the_package_accepts_comments_and_other_keys(node, tmp_path):
    add(node, '# max_sstable_format: 4\nold_max_sstable_format: 4\nnum_tokens: 4  # max_sstable_format: 3\n')
    for conf in f'{node.dir}/conf', ROOT / 'conf', tmp_path:
        done = preinst(conf)
        assert (done.returncode, done.stderr) == (0, '')
