"""The simulator's surprises and marks (runtime/rare_path.h) have unique texts, and a release daemon runs none."""
import collections
import json
import re
import subprocess

from conftest import ROOT, require_program

USE = r'\b(?:SURPRISE|SURPRISE_DELAY|REACHED)\('


def read_texts():
    texts = []
    for folder in 'storage', 'gossip', 'coordinator', 'cql', 'server':
        for path in (ROOT / folder).rglob('*.[ch]'):
            source = path.read_text()
            found = re.findall(USE + r'\s*"([^"\\]+)"\s*[,)]', source)
            assert len(found) == len(re.findall(USE, source)), f'{path}: each text must be one string literal'
            assert path.suffix == '.c' or not found, f'{path}: a header would repeat its paths'
            texts += found
    assert texts
    return texts


def test_texts_are_unique():
    assert [text for text, n in collections.Counter(read_texts()).items() if n > 1] == []


def test_link_time_optimization_removes_their_code():
    """Each reads the hook. A build without that optimization shows that the search finds such reads."""
    daemon = require_program()
    options = json.loads((daemon.parents[1] / 'meson-info/intro-buildoptions.json').read_text())
    value = {option['name']: option['value'] for option in options}
    optimized = value['buildtype'] == 'release' and value['whole_program'] and value['b_pgo'] != 'generate'
    code = subprocess.run(['objdump', '--disassemble', '--no-show-raw-insn', daemon], check=True, capture_output=True)
    assert b'<main>:' in code.stdout
    reads = code.stdout.count(b'<rare_path_hook>')
    assert reads == 0 if optimized else reads > 0
