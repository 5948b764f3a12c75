"""scripts/check-suspension, on a small tree of its own."""
import json
import os
import pathlib
import shutil
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[3]
pytestmark = pytest.mark.skipif(not shutil.which('clang') or not shutil.which('clang-format'),
                                reason='needs clang and clang-format: scripts/setup --dev')

OLD = {
    'co.h': '''#include <pthread.h>
#include <stdlib.h>
#define co_fn
extern pthread_mutex_t m;
#define LOCK pthread_mutex_lock(&m)
#define UNLOCK pthread_mutex_unlock(&m)
typedef struct ops { void (*slow)(void), (*fast)(void); } ops;
void co_suspend(void), nap(void), rest(void), compute(void), run(void (*fn)(void));
extern const ops *table;
''',
    'co.c': '''#include "co.h"
void co_suspend(void) {}
void nap(void) { co_suspend(); }
void compute(void) {}
''',
    'chain.c': '''#include "co.h"
void rest(void) { nap(); }
void run(void (*fn)(void)) { fn(); }
const ops *table = &(const ops){nap, compute};
''',
}
HELPERS = '''#include "co.h"
static void take(void) { LOCK; }
static void give(void) { UNLOCK; }
static void co_fn wait_unlocked(void) { UNLOCK; nap(); LOCK; }
static int co_fn order(const void *a, const void *b) { nap(); return a != b; }
'''
NAP = 'nap -> co_suspend'
# The body of a function, and the chain that it runs under a mutex.
VIOLATIONS = {
    'LOCK; co_suspend(); UNLOCK;': 'co_suspend',
    'LOCK; rest(); UNLOCK;': f'rest -> {NAP}',
    'LOCK; table->slow(); UNLOCK;': NAP,
    'LOCK; run(nap); UNLOCK;': f'run -> {NAP}',
    'void (*steps[])(void) = {compute, nap}; LOCK; steps[n](); UNLOCK;': NAP,
    'LOCK; qsort(&n, 1, 1, order); UNLOCK;': f'order -> {NAP}',
    'take(); nap(); give();': NAP,
    'LOCK; if (n) UNLOCK; nap(); if (!n) UNLOCK;': NAP,
    'while (n--) { nap(); LOCK; }': NAP,
    'switch (n) { case 1: LOCK; case 2: nap(); }': NAP,
    'if (pthread_mutex_trylock(&m) == 0) { nap(); UNLOCK; }': NAP,
    'LOCK; LOCK; wait_unlocked(); UNLOCK; UNLOCK;': f'wait_unlocked -> {NAP}',
}
CONTROLS = [
    'LOCK; compute(); UNLOCK; nap();',
    'LOCK; table->fast(); UNLOCK;',
    'take(); give(); nap();',
    'LOCK; if (n) { UNLOCK; nap(); return; } UNLOCK;',
    'LOCK; while (n--) { UNLOCK; nap(); LOCK; } UNLOCK;',
    'LOCK; wait_unlocked(); UNLOCK;',
    'LOCK;\n/* Does not suspend: a reason\n * of two lines. */\nnap();\nUNLOCK;',
]


def git(root, *arguments):
    subprocess.run(['git', '-c', 'user.name=test', '-c', 'user.email=test@example.com', *arguments], cwd=root, check=True)


def write(root, files):
    for name, text in files.items():
        (root / name).write_text(text)


@pytest.fixture
def tree(tmp_path):
    """A repository whose only commit has the name of the one that introduced the checks."""
    write(tmp_path, OLD)
    shutil.copy(ROOT / '.clang-format', tmp_path)
    git(tmp_path, 'init', '-q')
    git(tmp_path, 'add', '.')
    git(tmp_path, 'commit', '-qm', 'Old files')
    git(tmp_path, 'tag', '590fcc4b')
    (tmp_path / 'out').mkdir()
    return tmp_path


def check(root, files, *options):
    write(root, files)
    commands = [{'directory': str(root / 'out'), 'file': f'../{path.name}', 'output': f'{path.name}.o',
                 'command': f'cc -I.. -O3 -flto -c ../{path.name}'} for path in root.glob('*.c')]
    (root / 'out' / 'compile_commands.json').write_text(json.dumps(commands))
    done = subprocess.run([sys.executable, ROOT / 'scripts' / 'check-suspension', *options], cwd=root,
                          env={**os.environ, 'BUILD_DIR': 'out'}, capture_output=True, text=True)
    assert not done.stderr
    return done.returncode, done.stdout.splitlines()


def functions(bodies):
    return HELPERS + ''.join(f'void co_fn f{i}(int n) {{ {body} }}\n' for i, body in enumerate(bodies))


def test_a_suspension_under_a_mutex_fails(tree):
    first = HELPERS.count('\n') + 1
    assert check(tree, {'new.c': functions(VIOLATIONS)}) == (1, sorted(
        f'new.c:{first + i}: a thread mutex is held across f{i} -> {chain}' for i, chain in enumerate(VIOLATIONS.values())))


def test_a_suspension_outside_a_mutex_passes(tree):
    status, lines = check(tree, {'new.c': functions(CONTROLS)})
    assert status == 0, lines


def test_missing_marks_fail_until_they_are_added(tree):
    files = {'new.h': '#include "co.h"\nchar *direct(void);\nvoid idle(void);\n#define STEP(name) void name(void)\n',
             'new.c': '''#include "new.h"
char *direct(void) { co_suspend(); return 0; }
static void chained(void) { rest(); }
void pointed(void) { table->slow(); chained(); }
void idle(void) { table->fast(); }
STEP(step) { nap(); }
''',
             'other.c': 'static void chained(void) {}\nvoid other(void) { chained(); }\n'}
    assert check(tree, files) == (1, [
        'new.c:2: co_fn is missing: direct -> co_suspend',
        f'new.c:3: co_fn is missing: chained -> rest -> {NAP}',
        f'new.c:4: co_fn is missing: pointed -> {NAP}',
        'new.h:2: co_fn is missing: direct -> co_suspend',
        f'new.h:4: co_fn is missing: step -> {NAP}'])
    assert check(tree, {}, '--fix')[0] == 0
    assert 'char *co_fn direct(void)\n{\n' in (tree / 'new.c').read_text()
    assert all((tree / name).read_text() == text for name, text in {**OLD, 'other.c': files['other.c']}.items())
    assert check(tree, {})[0] == 0


def test_an_old_file_needs_no_marks_after_a_rename_but_holds_no_mutex(tree):
    git(tree, 'mv', 'chain.c', 'moved.c')
    git(tree, 'commit', '-qm', 'Move')
    git(tree, 'mv', 'moved.c', 'again.c')
    files = {'again.c': OLD['chain.c'] + 'void f(void) { LOCK; nap(); }\n',
             'chain.c': '#include "co.h"\nvoid g(void) { nap(); }\n'}
    assert check(tree, files) == (1, [
        f'again.c:5: a thread mutex is held across f -> {NAP}', f'chain.c:2: co_fn is missing: g -> {NAP}'])


def test_a_pointer_that_cannot_be_followed_fails(tree):
    text = '''#include "co.h"
void co_fn a(void) { nap(); }
void co_fn b(void) { nap(); }
void co_fn c(void) { nap(); }
void (*_Atomic shared)(void);
void f(void **cast, void (**output)(void)) { *cast = (void *)a; *output = b; shared = c; cast[1] = (void *)compute; }
'''
    assert check(tree, {'new.c': text}) == (1, [
        f'new.c:{line}: keep its address in a plain function pointer: {name} -> {NAP}' for line, name in enumerate('abc', 2)])
