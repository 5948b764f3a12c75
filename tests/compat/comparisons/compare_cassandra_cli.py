#!/usr/bin/python3
"""Has the original cassandra-cli and ours run the same statements, and shows where they say something else.

    LIB=DIRECTORY python3 tests/compat/comparisons/compare_cassandra_cli.py ADDRESS [SCRIPT]

By hand, not in scripts/test: DIRECTORY holds the jars of Cassandra 2.0 (cassandra-all and what it needs), which
wants Java. ADDRESS: a node of theirs or of ours that listens on port 9160. Without SCRIPT: cassandra_cli.txt.
Times and ids of schemas are left out. Sentences about mistakes differ; which statements are mistakes does not.
"""
import difflib
import os
import pathlib
import re
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
OURS = os.environ.get('CASSANDRA_CLI', str(HERE.parents[2] / 'bin' / 'cassandra-cli'))
MASKS = [(r'timestamp=\d+', 'timestamp=T'), (r'Elapsed time: .*', 'Elapsed time'),
         (r'[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$', 'ID'), (r'\tat .*\n', '')]


def original(home):
    return ['java', '-Xmx256M', f'-Duser.home={home}', '-Djava.security.manager=allow', '-cp',
            os.environ['LIB'] + '/*', 'org.apache.cassandra.cli.CliMain']


def transcript(command, address, text, home):
    r = subprocess.run([*command, '-h', address], input=text, stdout=subprocess.PIPE,
                       stderr=subprocess.STDOUT, text=True, env=dict(os.environ, HOME=home), check=True)
    out = r.stdout
    for pattern, mask in MASKS:
        out = re.sub(pattern, mask, out, flags=re.M)
    return out.splitlines()


def main():
    address, script = sys.argv[1], sys.argv[2] if len(sys.argv) > 2 else HERE / 'cassandra_cli.txt'
    text = pathlib.Path(script).read_text(encoding='utf-8')
    with tempfile.TemporaryDirectory() as home:
        theirs = transcript(original(home), address, text, home)
        ours = transcript([OURS], address, text, home)
    print('\n'.join(difflib.unified_diff(theirs, ours, 'original', 'ours', n=1, lineterm='')) or 'no difference')


if __name__ == '__main__':
    main()
