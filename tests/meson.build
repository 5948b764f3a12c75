# Whole nodes in the simulator, and a client for them.
simulated_nodes = declare_dependency(dependencies: [admin, server, native, runtime_sim],
  link_with: static_library('simulated_nodes', 'sim/client.c', 'sim/cluster.c', 'sim/disk_files.c',
    dependencies: [admin, server, native, runtime_sim]))

subdir('unit')
subdir('fuzz')
subdir('sim')
subdir('sharing')

# The deployments in examples/ lose nodes and a region.
test('deployments-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/deployments_long.py')],
  suite: 'long', timeout: 3600, is_parallel: false)
# A ring stays within its memory limits under overload.
test('overload-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/overload_long.py')],
  suite: 'long', timeout: 3600, is_parallel: false)
# 10,000 keyspaces, tables, indexes, functions and roles are created, used and dropped.
test('dropped-objects-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/dropped_objects_long.py')],
  suite: 'long', timeout: 7200, is_parallel: false)
# A node on a small file system runs at 80 % under all kinds of writes, and gets out of a full disk.
test('full-node-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/full_node_long.py')],
  suite: 'long', timeout: 3600, is_parallel: false)
# The dashboard adds and decommissions a node.
test('dashboard-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/dashboard_long.py')],
  suite: 'long', timeout: 3600, is_parallel: false)
# A ring under load grows, gains a data center, restarts and shrinks.
test('elasticity-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/elasticity_long.py')],
  suite: 'long', timeout: 3600, is_parallel: false)
# docs/start/deployment.md on bare Debian machines.
test('machines-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/machines_long.py')],
  suite: 'long', timeout: 7200, is_parallel: false)
# docs/operate/medusa.md.
test('medusa-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/medusa_long.py')],
  suite: 'long', timeout: 3600, is_parallel: false)
# Backups and restores among kills, schema changes, compactions and ring changes.
test('backup-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/backup_long.py')],
  suite: 'long', timeout: 7200, is_parallel: false)
# Logins against Samba as a domain controller, and with Vault's tokens.
test('external-logins-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/external_logins_long.py')],
  suite: 'long', timeout: 3600, is_parallel: false)
# Vectors through the Java and Python drivers, cassio and LangChain.
test('vector-clients-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/vector_clients_long.py')],
  suite: 'long', timeout: 3600, is_parallel: false)
# An application under load moves from a real Cassandra to Ilion and back.
test('cutover-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/cutover_long.py')],
  suite: 'long', timeout: 3600, is_parallel: false)
# nodetool prints what that of a real Cassandra 5.0 prints.
test('nodetool-layout-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/nodetool_layout_long.py')],
  suite: 'long', timeout: 3600, is_parallel: false)
# The Debian packages under systemd, from installation to purge.
test('package-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/package_long.py')],
  suite: 'long', timeout: 7200, is_parallel: false)
# Random tables of a real Cassandra, moved by ilion-migrate and by sstableloader.
test('migration-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/migration_long.py')],
  suite: 'long', timeout: 3600, is_parallel: false)
# The archive in empty roots, the wheel in a virtual environment, and the image under podman.
test('distribution-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/distribution_long.py')],
  suite: 'long', timeout: 7200, is_parallel: false)
# The Helm chart's scripts with real nodes and a mock of Kubernetes.
test('chart-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rs', '-p', 'no:cacheprovider', files('compat/long/chart_long.py')],
  suite: 'long', timeout: 3600, is_parallel: false)
# The Helm chart and containers/kubernetes.yaml on a real Kubernetes, under load.
test('kubernetes-long', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-rsP', '-p', 'no:cacheprovider', files('compat/long/kubernetes_long.py')],
  suite: 'long', timeout: 7200, is_parallel: false)
subdir('compat')
