"""Every release gate ends in ring_member_runs (docs/internals/releases.md)."""
import re

from conftest import ROOT

COMPARISON = re.compile(r'(\.|->)release *[<>]|[<>]=? *RELEASE_\d|RELEASE_\d\w* *[<>]')


def test_one_function_compares_releases():
    files = [path for folder in ('coordinator', 'cql', 'gossip', 'server') for path in (ROOT / folder).rglob('*.[ch]')]
    assert sorted(str(path.relative_to(ROOT)) for path in files for _ in COMPARISON.finditer(path.read_text())) == [
        'gossip/hello.c', 'gossip/ring.c', *['server/membership/secret/secret.c'] * 2]
