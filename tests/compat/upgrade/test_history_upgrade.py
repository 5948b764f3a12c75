"""The dashboard's history in a ring of two releases, and across a change of release."""
from conftest import require_program
from monitor_client import get
from releases import PREVIOUS, with_release
from rings import Ring
from waiting import eventually


def recorded(asked, node, name):
    """The values of one node's series, by their times."""
    history = get(asked, f'history?seconds=1200&address={node.host}')
    return {history['start_ms'] + 1000 * history['step_s'] * i: value
            for i, value in enumerate(history['series'][name]) if value is not None}


def restart(node, path):
    node.stop()
    node.path = path
    node.start()


@with_release(PREVIOUS)
def test_either_release_reads_the_history_of_the_other(earlier):
    ring = Ring(2)
    node, old = ring.nodes
    node.path = old.path = earlier
    try:
        ring.start()
        before = eventually(lambda: recorded(node, node, 'disk_total_bytes'))
        restart(node, require_program())
        assert before.items() <= recorded(node, node, 'disk_total_bytes').items()
        eventually(lambda: max(recorded(node, node, 'resident_bytes'), default=0) > max(before))
        eventually(lambda: recorded(node, old, 'disk_total_bytes') and recorded(node, old, 'resident_bytes'))

        stored = recorded(node, node, 'disk_total_bytes')
        eventually(lambda: stored.items() <= recorded(old, node, 'disk_total_bytes').items())
        restart(node, earlier)
        assert stored.items() <= recorded(node, node, 'disk_total_bytes').items()
    finally:
        ring.remove()
