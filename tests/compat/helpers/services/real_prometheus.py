"""Debian's Prometheus and promtool, with the files in conf/monitoring."""
import contextlib
import json
import shutil
import subprocess
import urllib.error
import urllib.parse
import urllib.request

import clients
from conftest import ROOT, free_ports
from waiting import eventually

MONITORING = ROOT / 'conf' / 'monitoring'


def promtool(*args, **options):
    """The finished process, with its errors in stdout."""
    return subprocess.run([clients.debian_program('promtool', 'prometheus', 'promtool'), *args], text=True, timeout=120,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **options)


@contextlib.contextmanager
def scraping(nodes, directory, edit=lambda config: config):
    """Yields a function that calls the API of a Prometheus with the shipped configuration, which scrapes the nodes."""
    program, address = clients.debian_program('prometheus', 'prometheus'), f'127.0.0.1:{free_ports(1)[0]}'
    shutil.copytree(MONITORING, directory, dirs_exist_ok=True)
    config = directory / 'prometheus.yml'
    targets = [f'{node.host}:{node.admin_port}' for node in nodes]
    config.write_text(edit(config.read_text().replace('15s', '1s').replace("['localhost:7199']", str(targets))))
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def api(path, **params):
        with opener.open(f'http://{address}/api/v1/{path}?{urllib.parse.urlencode(params)}', timeout=60) as answer:
            return json.load(answer)['data']

    def ready():
        assert process.poll() is None
        try:
            return api('query', query='1')
        except (urllib.error.URLError, ConnectionError):
            return False

    process = subprocess.Popen([program, f'--config.file={config.name}', '--storage.tsdb.path=data', '--log.level=warn',
                                f'--web.listen-address={address}'], cwd=directory, stdin=subprocess.DEVNULL)
    try:
        eventually(ready)
        yield api
    finally:
        process.kill()
        process.wait()
