"""A second machine for tests that run in a network of their own (own_network.py)."""
import contextlib
import os
import subprocess

from own_network import ENVIRONMENT, require_own_network
from waiting import eventually

HERE, THERE = '10.77.0.1', '10.77.0.2'


def ip(*words, on=()):
    subprocess.run([*on, 'ip', *words], check=True, env=ENVIRONMENT)


@contextlib.contextmanager
def other_machine():
    """Gives this machine the address HERE, and yields the prefix of a command that runs on one with the address THERE."""
    require_own_network()
    holder = subprocess.Popen(['unshare', '--net', 'cat'], stdin=subprocess.PIPE, env=ENVIRONMENT)
    try:
        eventually(lambda: os.readlink(f'/proc/{holder.pid}/ns/net') != os.readlink('/proc/self/ns/net'))
        there = ('nsenter', '--target', str(holder.pid), '--net')
        ip('link', 'add', 'here', 'type', 'veth', 'peer', 'name', 'there', 'netns', str(holder.pid))
        for on, link, address in ((), 'here', HERE), (there, 'there', THERE):
            ip('address', 'add', address + '/24', 'dev', link, on=on)
            ip('link', 'set', link, 'up', on=on)
            ip('link', 'set', 'lo', 'up', on=on)
        yield there
        ip('link', 'delete', 'here')
    finally:
        holder.communicate()
