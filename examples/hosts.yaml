# Six machines in two data centers, reached by ssh, with passwords and TLS.
#     scripts/package
#     scripts/cluster create shop -f examples/hosts.yaml
datacenters:
    WEST:
        hosts: [admin@west1.example.org, admin@west2.example.org, admin@west3.example.org]
        racks: [a, b, c]
    EAST:
        hosts:                                          # the nodes use a second network
            - {host: admin@east1.example.org, address: 10.2.0.11}
            - {host: admin@east2.example.org, address: 10.2.0.12}
            - {host: admin@east3.example.org, address: 10.2.0.13}
        racks: [a, b, c]
