"""Nodes with network addresses, on this machine and on the one of other_machine.py."""
import contextlib
import pathlib
import subprocess

from conftest import CONFIG, TOOLS, Node, require_program
from other_machine import HERE, THERE, other_machine

PASSWORDS = 'authenticator: PasswordAuthenticator\nauth_bcrypt_cost: 4\n'
OPEN = 'authenticator: AllowAllAuthenticator\n'


class MachineNode(Node):
    """It has the default ports. `on` is the prefix of a command that runs on its machine."""

    def __init__(self, host, on, config, path):
        super().__init__(path, properties=['-Dcassandra.ring_delay_ms=1000'])
        self.host, self.on = host, on
        self.rpc_port, self.native_port, self.storage_port, self.admin_port = 9160, 9042, 7000, 7199
        self.configure(config)

    def configure(self, config):
        text = CONFIG.format(dir=self.dir, rpc_port=self.rpc_port, native_port=self.native_port,
                             storage_port=self.storage_port, partitioner='Murmur3Partitioner')
        text = text.replace('"127.0.0.1"', HERE).replace('127.0.0.1', self.host)
        pathlib.Path(self.dir, 'conf/cassandra.yaml').write_text(text + config)

    def command(self):
        return [*self.on, *super().command()]

    def tool(self, name, *words):
        """Runs a tool on the node's machine."""
        return subprocess.run([*self.on, TOOLS / name, *words], capture_output=True, text=True, stdin=subprocess.DEVNULL)

    def nodetool(self, *words):
        return self.tool('nodetool', '-h', self.host, *words)

    def refusal(self):
        """Launches a node that must fail, and returns its output."""
        self.launch()
        assert self.process.wait(self.START_S) != 0
        return self.log()

    def whole_log(self):
        return pathlib.Path(self.output).read_text()


@contextlib.contextmanager
def machine_nodes():
    """Yields a function that makes a node at an address, without starting it. Only HERE is on this machine."""
    made = []
    with other_machine() as there:
        def make(host, config='', path=None):
            if host not in (HERE, THERE):
                subprocess.run([*there, 'ip', 'address', 'replace', host + '/24', 'dev', 'there'], check=True)
            made.append(MachineNode(host, () if host == HERE else there, config, path or require_program()))
            return made[-1]

        try:
            yield make
        finally:
            for node in made:
                node.remove()
