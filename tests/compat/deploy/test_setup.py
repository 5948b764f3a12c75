"""scripts/setup on a system without apt."""
import shutil
import subprocess

from conftest import ROOT

SHELL = 'bash dirname readlink cat uname'.split()
BUILD = 'cc c++ meson ninja pkg-config python3 thrift lemon re2c'.split()


def run_setup(path, programs):
    for name in programs:
        (path / name).symlink_to(shutil.which(name, path='/usr/bin:/bin'))
    return subprocess.run([ROOT / 'scripts/setup', '--build'], env={'PATH': str(path)}, capture_output=True, text=True)


def test_it_names_what_is_missing_and_the_archive(tmp_path):
    done = run_setup(tmp_path, SHELL + [name for name in BUILD if name != 'lemon'])
    assert done.returncode == 1 and '\n    lemon\n' in done.stderr and '.tar.gz runs on any Linux' in done.stderr


def test_it_accepts_a_system_that_has_everything(tmp_path):
    done = run_setup(tmp_path, SHELL + BUILD)
    assert (done.returncode, done.stderr) == (0, '')
