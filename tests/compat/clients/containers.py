"""Starts the image with Testcontainers' Cassandra module, writes a row and prints it."""
from cassandra.cluster import Cluster
from cassandra.policies import DCAwareRoundRobinPolicy
from testcontainers.cassandra import CassandraContainer

with CassandraContainer('ilion:latest') as container, Cluster(
        container.get_contact_points(),
        load_balancing_policy=DCAwareRoundRobinPolicy(container.get_local_datacenter())) as cluster:
    session = cluster.connect()
    session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 1}")
    session.execute('CREATE TABLE ks.t (k int PRIMARY KEY, name text)')
    session.execute("INSERT INTO ks.t (k, name) VALUES (1, 'Zoë')")
    print(session.execute('SELECT name FROM ks.t').one().name)
