"""What another machine gets from a node. The cases run in a network of their own."""
import pytest

from conftest import HERE, require_program
from own_network import run_in_own_network
from releases import PREVIOUS, with_release


def test_defaults_and_the_secret():
    require_program()
    run_in_own_network(HERE / 'security/closed_port_cases.py')


@with_release(PREVIOUS)
@pytest.mark.usefixtures('earlier')
def test_an_upgrade():
    require_program()
    run_in_own_network(HERE / 'upgrade/secret_upgrade_cases.py')
