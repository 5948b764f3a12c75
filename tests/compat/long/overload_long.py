"""A ring under overload, with each node in a control group."""
from conftest import free_ports, require_program
from cgroups import cql_client, in_group, large_writes, memory_group, overload, run_load
from memory_load import create_schema
from rings import Ring, RingNode


def test_overload_of_a_cluster_within_256_mib_each(own_allocator):
    with memory_group() as first, memory_group() as second:
        ports = free_ports(5)
        ring = Ring(0)
        ring.nodes = [in_group(RingNode(require_program(), i + 1, (*ports[:3], ports[3 + i]), ''), group)
                      for i, group in enumerate((first, second))]
        try:
            ring.start()
            create_schema(ring.nodes[0], replicas=2)
            overload(ring.nodes)
            ring.nodes[1].kill()  # now every write leaves a hint
            run_load(ring.nodes[:1], [cql_client(large_writes, (0x1100, 0x1001))] * 48)
        finally:
            ring.remove()
