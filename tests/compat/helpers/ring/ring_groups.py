"""Rings in which several nodes join or leave at once."""
import contextlib
import re

from ring_changes import make
from rings import SOON_SURE, Ring
from waiting import eventually


@contextlib.contextmanager
def stopped_ring(total, config=SOON_SURE):
    """The default timeouts give nodes 5 s to get into a change."""
    ring = Ring(total, config=config)
    for node in ring.nodes:
        node.properties.append('-Dcassandra.ring_delay_ms=5000')
        yaml = f'{node.dir}/conf/cassandra.yaml'
        text = re.sub(r'(?m)^num_tokens: .*$', 'num_tokens: 16', open(yaml).read())
        open(yaml, 'w').write(text)
    try:
        yield ring
    finally:
        ring.remove()


@contextlib.contextmanager
def a_ring(started, total, factor=3, config=SOON_SURE):
    """A ring of the first nodes, with data."""
    with stopped_ring(total, config) as ring:
        for node in ring.nodes[:started]:
            node.start()
        ring.wait_states({'UN': started}, ring.nodes[:started])
        with ring.cluster(ring.nodes[0]) as c:
            make(c.connect(), factor)
        yield ring


def start_together(nodes):
    for node in nodes:
        node.launch()
    for node in nodes:
        eventually(lambda: node.log_lines('Startup complete'), node.log)


def ownership(ring):
    return [float(share) for share in re.findall(r'([\d.]+)%', ring.nodetool(ring.nodes[0], 'status', 'ks'))]
