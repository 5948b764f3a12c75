"""The programs and modules of a release build are hardened. The archive, the wheel and the image copy them."""
import json
import re
import subprocess

import pytest

from conftest import ROOT, require_program

TOOLS = sorted(f'tools/{path.name}' for path in (ROOT / 'bin').iterdir() if path.resolve().name == 'tool' != path.name)
MODULES = ['runtime/tls/ilion-tls.so', 'server/backup/ilion-http.so', 'server/identity/ilion-ldap.so']


@pytest.mark.parametrize('name', ['server/iliond', *TOOLS, *MODULES])
def test_hardening(name):
    build = require_program().parents[1]
    text = subprocess.run(['readelf', '-W', '--file-header', '--segments', '--dynamic', '--dyn-syms', build / name],
                          check=True, capture_output=True, text=True).stdout
    assert re.search(r'Type: +DYN', text), 'position-independent code'
    assert 'GNU_RELRO' in text and 'BIND_NOW' in text, 'full RELRO'
    assert re.search(r'GNU_STACK .* RW  ', text), 'a stack that is not executable'
    assert not re.search(r'GLOBAL +DEFAULT +UND (ZSTD|ZDICT)_', text), 'static Zstandard, for its experimental calls'
    options = {o['name']: o['value'] for o in json.loads((build / 'meson-info/intro-buildoptions.json').read_text())}
    if options['optimization'] != '0' and options['b_sanitize'] == 'none':
        assert '__stack_chk_fail' in text, 'a stack protector'
        assert name in MODULES or re.search(r'__\w+_chk@', text), 'fortified calls'  # a module may have none to check
