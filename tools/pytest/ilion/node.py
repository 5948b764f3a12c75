"""A node's address and tools, and the single temporary node."""
import json
import subprocess
from collections.abc import Mapping

from . import programs


def properties(settings: Mapping[str, object]) -> list[str]:
    """The options that set keys of cassandra.yaml."""
    return [f'-Dcassandra.settings.{key}={str(value).lower() if isinstance(value, bool) else value}'
            for key, value in settings.items()]


class Node:
    def __init__(self, host: str, cql_port: int, thrift_port: int, admin_port: int, settings: Mapping[str, object]):
        self.host, self.cql_port, self.thrift_port, self.admin_port = host, cql_port, thrift_port, admin_port
        # The role and password of cql(); by default those of a new cluster's superuser.
        self.login = ('cassandra', 'cassandra') if 'Password' in str(settings.get('authenticator')) else None

    def cql(self, statements: str) -> str:
        """Runs statements with cqlsh, and returns its output."""
        login = ('-u', self.login[0], '-p', self.login[1]) if self.login else ()
        return programs.run('cqlsh', '--cqlshrc', '/dev/null', *login, '-e', statements, self.host, self.cql_port)

    def nodetool(self, *arguments: object) -> str:
        return programs.run('nodetool', '-h', self.host, '-p', self.admin_port, *arguments)


class TemporaryNode(Node):
    """Runs `cassandra --temporary` until close() or the end of this process."""

    def __init__(self, settings: Mapping[str, object] = {}):
        self._process = programs.start('cassandra', '--temporary', *properties(settings),
                                       stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        assert self._process.stdout
        line = self._process.stdout.readline()
        if not line:
            raise programs.IlionError(f'the node did not start: {self._process.communicate()[1].strip()}')
        ready = json.loads(line)
        super().__init__(ready['host'], ready['cql_port'], ready['thrift_port'], ready['admin_port'], settings)

    def close(self) -> None:
        self._process.terminate()
        self._process.communicate()

    def __enter__(self) -> 'TemporaryNode':
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
