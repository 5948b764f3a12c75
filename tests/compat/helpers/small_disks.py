"""A node on a small file system."""
import errno
import pathlib
import shutil
import subprocess

import pytest

from conftest import Node


class CrampedNode(Node):
    """All its files, the log too, lie on a small file system of a mount namespace."""

    def mount(self, stack, mib=48, inodes=100000):
        script = f'mount -t tmpfs -o size={mib}m,nr_inodes={inodes} tmpfs "$0" && echo && read _'
        self.holder = stack.enter_context(subprocess.Popen(
            ['unshare', '-rm', 'sh', '-c', script, self.dir], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        if not self.holder.stdout.readline():
            pytest.skip('cannot mount a tmpfs in a user namespace')
        self.disk = pathlib.Path(f'/proc/{self.holder.pid}/root{self.dir}')
        shutil.copytree(pathlib.Path(self.dir, 'conf'), self.disk / 'conf')

    def command(self):
        """nsenter changes to the root directory, where the node would otherwise store its hints."""
        return ['nsenter', '-t', str(self.holder.pid), '-U', '-m', '--preserve-credentials', *super().command(),
                f'-Dcassandra.storagedir={self.dir}']

    def fill(self):
        with pytest.raises(OSError) as full, open(self.disk / 'filler', 'ab', buffering=0) as filler:
            while True:
                filler.write(bytes(1 << 20))
        assert full.value.errno == errno.ENOSPC

    def used(self):
        """The share of the disk that its files take."""
        usage = shutil.disk_usage(self.disk)
        return usage.used / usage.total
