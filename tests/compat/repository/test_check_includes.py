"""scripts/check-includes, on a small tree of its own."""
import pathlib
import subprocess
import sys

import pytest

CHECK = pathlib.Path(__file__).resolve().parents[3] / 'scripts' / 'check-includes'
# A lower and a higher module of each folder with layers.
MODULES = [('coordinator/replicas', 'coordinator/read'), ('storage/log', 'storage/compaction'),
           ('cql/parse', 'cql/select')]
LOW, HIGH = MODULES[0]
FUNCTION = 'int co_fn\nwork(int a,\n     int b)\n{\n    return a + b;\n}\n'


def caller(body):
    return f'int caller(thing *x)\n{{\n    {body}\n}}\n'


def check(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    subprocess.run(['git', 'init', '-q'], cwd=root, check=True)
    subprocess.run(['git', 'add', '.'], cwd=root, check=True)
    done = subprocess.run([sys.executable, CHECK], cwd=root, capture_output=True, text=True)
    assert not done.stderr
    return done.returncode, done.stdout


@pytest.mark.parametrize('low, high', MODULES)
@pytest.mark.parametrize('body', ['return work(1, 2);', 'x->fn = work;'])
def test_an_upward_call_fails_although_a_low_header_declares_it(tmp_path, low, high, body):
    status, out = check(tmp_path, {f'{low}/a.h': 'int work(int a, int b);\n',
                                   f'{low}/a.c': f'#include "{low}/a.h"\n' + caller(body),
                                   f'{high}/b.c': FUNCTION})
    assert status == 1
    assert out == f'{low}/a.c may not call work: {high}/b.c is in a higher module\n'


def test_a_downward_call_passes(tmp_path):
    files = {f'{LOW}/a.c': FUNCTION, f'{HIGH}/b.c': caller('return work(1, 2);')}
    assert check(tmp_path, files)[0] == 0


@pytest.mark.parametrize('text', [caller('return x->work(1, 2); /* work() */'),
                                  caller('return puts("work()");'),
                                  'static ' + FUNCTION + caller('return work(1, 2);')])
def test_the_name_alone_is_not_a_call(tmp_path, text):
    assert check(tmp_path, {f'{LOW}/a.c': text, f'{HIGH}/b.c': FUNCTION})[0] == 0


def test_an_upward_include_fails(tmp_path):
    status, out = check(tmp_path, {f'{LOW}/a.c': f'#include "{HIGH}/b.h"\n'})
    assert status == 1 and f'may not include {HIGH}/b.h' in out


def test_a_module_without_a_layer_fails(tmp_path):
    status, out = check(tmp_path, {'coordinator/new/a.c': FUNCTION})
    assert status == 1 and 'is in no layer' in out


def test_a_cycle_between_sibling_folders_fails_although_they_are_one_module(tmp_path):
    files = {f'{HIGH}/one/a.c': FUNCTION, f'{HIGH}/two/b.c': caller('return work(1, 2);')}
    assert check(tmp_path, files)[0] == 0
    status, out = check(tmp_path, {f'{HIGH}/one/c.c': f'#include "{HIGH}/two/b.h"\n'})
    assert status == 1 and f'the folders of {HIGH} form a cycle' in out and 'one uses two' in out
