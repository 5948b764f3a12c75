"""Runs the Debian package's scripts without a package."""
import os
import subprocess

from conftest import ROOT


def preinst(conf, action='upgrade', installed='0.8.0'):
    """Runs the script as debian/rules completes it. The directory `conf` may have the service's `options`, and commands."""
    script = (ROOT / 'debian/ilion.preinst').read_text().replace('#DELETED_KEYS#', (ROOT / 'config/deleted_keys.def').read_text())
    script = script.replace('/etc/default/ilion', '$CASSANDRA_CONF/options')
    return subprocess.run(['sh', '-c', script, 'preinst', action, installed],
                          env={'CASSANDRA_CONF': conf, 'PATH': f'{conf}:{os.defpath}'}, capture_output=True, text=True)
