# Three nodes on one machine; see docs/start/containers.md.
#
#     docker compose -f containers/compose.yaml up -d --build
name: ilion

x-node: &node
  image: ilion
  pull_policy: never
  command:
    - -Dcassandra.settings.nodes_on_machine=3 # they share the memory
    - -Dcassandra.settings.admin_login=never # lets the dashboard act; remove it if you turn passwords on
  environment:
    CASSANDRA_CLUSTER_NAME: Compose Cluster
    CASSANDRA_SEEDS: node1
    CASSANDRA_ENDPOINT_SNITCH: GossipingPropertyFileSnitch
    CASSANDRA_DC: dc1
    CASSANDRA_RACK: rack1
  healthcheck:
    test: [CMD-SHELL, "nodetool statusbinary | grep -qx running"]
    interval: 5s
    start_period: 10m
  restart: on-failure
  stop_grace_period: 2m

# The addresses are fixed, because containers that start together could otherwise swap them.
services:
  node1:
    <<: *node
    build: ..
    ports: ["127.0.0.1:9042:9042", "127.0.0.1:7199:7199"]
    volumes: ["node1:/var/lib/cassandra"]
    networks: {default: {ipv4_address: 172.29.42.11}}
  node2:
    <<: *node
    depends_on: {node1: {condition: service_healthy}}
    volumes: ["node2:/var/lib/cassandra"]
    networks: {default: {ipv4_address: 172.29.42.12}}
  node3:
    <<: *node
    depends_on: {node2: {condition: service_healthy}}
    volumes: ["node3:/var/lib/cassandra"]
    networks: {default: {ipv4_address: 172.29.42.13}}

networks:
  default:
    ipam:
      config: [{subnet: 172.29.42.0/24}]

volumes: {node1: {}, node2: {}, node3: {}}
