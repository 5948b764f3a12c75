# A file of CassAndGo: ten nodes in two regions, on this machine unless --hosts names ten machines.
#     scripts/cluster create MultiDC -f examples/cassandgo.yaml
MultiDC:
- {datacenter: DC1, region: eu-west, zone: 1, nodes: 5, nb_seeds_per_dc: 2, node_type: m3.large, opscenter: yes}
- {datacenter: DC2, region: us-east, zone: 1, nodes: 5, nb_seeds_per_dc: 2, node_type: m3.large, opscenter: no}
