"""Backups with an EC2 instance role and with EKS Pod Identity. The cases run where no real service can be reached."""
import pytest

from conftest import HERE, require_program
from own_network import run_in_own_network

pytestmark = pytest.mark.backups


def test_instance_roles_and_pod_identities():
    require_program()
    run_in_own_network(HERE / 'backup/machine_role_cases.py')
