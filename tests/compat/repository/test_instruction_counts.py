"""The instruction check of CI counts every thread of the node."""
import subprocess
import sys

from conftest import ROOT


def test_threads_with_two_digits_count():
    totals = '  Totals:        Ir\n   Th 1  1,000,000\n   Th 9        200\n   Th10     30,000\n'
    program = f'import instructions; print(instructions.sum_of_threads({totals!r}))'
    environment = {'PYTHONPATH': 'bench:bench/helpers:tests/compat/helpers'}
    assert int(subprocess.check_output([sys.executable, '-c', program], cwd=ROOT, env=environment)) == 1_030_200
