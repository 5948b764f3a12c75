# A Prometheus configuration for one Ilion cluster. List every node under targets.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - prometheus-alerts.yml
  # For dashboards and alerts that were written for Cassandra's JMX exporter:
  # - prometheus-jmx-names.yml

scrape_configs:
  # One job for each cluster. The alert IlionScrapeFailing expects a name that starts with "ilion".
  - job_name: ilion
    static_configs:
      - targets: ['localhost:7199']
