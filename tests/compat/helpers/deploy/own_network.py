"""Runs a file of tests in a network namespace that has no route out, and in a mount namespace."""
import json
import os
import subprocess
import sys

import pytest

UNSHARE = ['unshare', '--map-root-user', '--net', '--mount', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh']
ENVIRONMENT = os.environ | {'PATH': os.environ['PATH'] + ':/usr/sbin'}


def run_in_own_network(path):
    if subprocess.run([*UNSHARE, 'true'], env=ENVIRONMENT, capture_output=True).returncode:
        pytest.skip('this user cannot create a network namespace')
    done = subprocess.run([*UNSHARE, sys.executable, '-m', 'pytest', '-q', '-rs', '--tb=short', '-p', 'no:cacheprovider', path],
                          env=ENVIRONMENT, capture_output=True, text=True)
    assert done.returncode == 0 and 'skipped' not in done.stdout, done.stdout + done.stderr


def require_own_network():
    """Fails unless loopback is the only interface that is up."""
    links = json.loads(subprocess.check_output(['ip', '-json', 'link'], env=ENVIRONMENT))
    assert [link['ifname'] for link in links if 'UP' in link['flags']] == ['lo'], 'start this file with run_in_own_network'
