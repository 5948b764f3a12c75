#!/usr/bin/env python3
"""Compares random function bodies with JDK 17. Prints those that differ as lines for tests/unit/cql/bodies.txt."""
import argparse
import collections
import pathlib
import subprocess
import sys
import tempfile

from bodies import Generator

HERE = pathlib.Path(__file__).resolve().parent
JAVA = ['java', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Dfile.encoding=UTF-8', '-Duser.timezone=UTC',
        '-Duser.language=en', '-Duser.country=US']


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('jars', help="the folder with Cassandra 4.1's jars, whose codecs make the arguments")
    parser.add_argument('--runner', default='build/tests/unit/cql/cql_bodies_test')
    parser.add_argument('--seed', type=int, default=1)
    parser.add_argument('--count', type=int, default=2000)
    parser.add_argument('--also', type=pathlib.Path, help='a file with further bodies, in the format of bodies.txt')
    parser.add_argument('--keep', type=pathlib.Path, help="write all bodies with the JDK's results to this file")
    options = parser.parse_args()
    generator = Generator(options.seed)
    functions = ['\t'.join(generator.function()) for _ in range(options.count)]
    if options.also:
        functions += ['\t'.join(line.split('\t')[:3]) for line in options.also.read_text().split('\n')
                      if line.startswith(('boxed', 'primitive'))]
    arguments = [line for line in (HERE.parent / 'unit/cql/bodies.txt').read_text().split('\n') if line.startswith('argument')]
    with tempfile.TemporaryDirectory() as folder:
        cases, results = pathlib.Path(folder, 'cases'), pathlib.Path(folder, 'results')
        cases.write_text('\n'.join(arguments + [f'{f}\t' for f in functions]) + '\n')
        subprocess.run([*JAVA, '-cp', f'{options.jars}/*', HERE / 'Oracle.java', cases, results], check=True, cwd=folder,
                       stdout=subprocess.DEVNULL)
        expected = results.read_text().split('\n')
        if options.keep:
            options.keep.write_text('\n'.join(arguments + [f'{f}\t{e}' for f, e in zip(functions, expected)]) + '\n')
        ours = subprocess.check_output([options.runner, '--print', cases], text=True).split('\n')
    tally: collections.Counter[str] = collections.Counter()
    for function, theirs, mine in zip(functions, expected, ours):
        tally['differ' if theirs != mine else 'refused' if mine == 'refused' else 'throw' if mine[:1] == '!' else 'return'] += 1
        if theirs != mine:
            print(f'{function}\t{theirs}\n    Ilion: {mine}')
    print(dict(tally))
    return int(tally['differ'] > 0)


if __name__ == '__main__':
    sys.exit(main())
