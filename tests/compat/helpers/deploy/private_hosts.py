"""A hosts file for the nodes of a test, each of which runs in its own mount namespace. No name server is asked."""
import pathlib
import subprocess

import pytest

UNSHARE = ['unshare', '--map-root-user', '--mount', '--uts']
SCRIPT = ('mount --bind "$0/hosts" /etc/hosts && mount --bind "$0/nsswitch.conf" /etc/nsswitch.conf && '
          'hostname test-host && exec "$@"')


class Hosts:
    def __init__(self, directory):
        self.directory = pathlib.Path(directory)
        self.prefix = [*UNSHARE, 'sh', '-c', SCRIPT, str(directory)]
        (self.directory / 'nsswitch.conf').write_text('hosts: files\n')
        (self.directory / 'hosts').touch()
        self.write()
        if subprocess.run([*self.prefix, 'true'], capture_output=True).returncode:
            pytest.skip('this user cannot create a mount namespace')

    def write(self, *lines):
        """In place and in one write of a constant size, so that a reader sees no half file."""
        with open(self.directory / 'hosts', 'r+') as hosts:
            hosts.write('\n'.join(['127.0.0.1 localhost', *lines, '#']).ljust(1000) + '\n')

    def attach(self, node):
        command = node.command
        node.command = lambda: self.prefix + command()
