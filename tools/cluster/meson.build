cluster_dir = get_option('datadir') / 'ilion' / 'cluster'
install_data('ilion_cluster.py', install_dir: cluster_dir, install_mode: 'rwxr-xr-x')
install_data('cluster_backup.py', 'cluster_config.py', 'cluster_env.py', 'cluster_file.py', 'cluster_http.py',
  'cluster_keyspaces.py', 'cluster_layout.py', 'cluster_links.py', 'cluster_lock.py', 'cluster_maintenance.py',
  'cluster_network.py', 'cluster_nodes.py', 'cluster_packages.py', 'cluster_placement.py', 'cluster_process.py',
  'cluster_report.py', 'cluster_ring.py', 'cluster_rolling.py', 'cluster_security.py', 'cluster_settings.py',
  'cluster_ssh.py', 'cluster_steps.py', 'cluster_topology.py', '../../VERSION', install_dir: cluster_dir)
install_symlink('ilion-cluster', pointing_to: '..' / cluster_dir / 'ilion_cluster.py',
  install_dir: get_option('bindir'))
