# Prometheus alert rules for Ilion. A job is one cluster. Adjust the thresholds to your workload.
# The nodes serve the runbooks. An alert of the whole cluster, or of a node that does not answer, links to any node
# that is up. If the management port uses TLS, change http:// to https://.
groups:
  - name: ilion-availability
    rules:
      - alert: IlionScrapeFailing
        expr: up{job=~"ilion.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'Prometheus cannot scrape {{ $labels.instance }}.'
          description: Check that the node runs and that its management port is reachable.
          runbook_url: >-
            {{ with printf "up{job=%q} == 1" $labels.job | query }}http://{{ . | first | label "instance" }}{{ else
            }}docs{{ end }}/runbooks/node-down.md
      - alert: IlionNodesDown
        expr: max by (job) (ilion_nodes_down) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'Nodes of {{ $labels.job }} that are down: {{ $value }}.'
          description: nodetool diagnose names them, and says what to do.
          runbook_url: >-
            {{ with printf "up{job=%q} == 1" $labels.job | query }}http://{{ . | first | label "instance" }}{{ else
            }}docs{{ end }}/runbooks/node-down.md
      - alert: IlionNotServing
        expr: ilion_serving_clients == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} runs but does not serve clients.'
          description: GET /health gives the reason. This is expected while a node bootstraps.
          runbook_url: 'http://{{ $labels.instance }}/runbooks/node-down.md'
      - alert: IlionRequestsFailing
        expr: |
          sum by (job) (rate(ilion_client_errors_total{kind=~".*_timeout|.*_failure|unavailable|overloaded|server"}[5m]))
            / sum by (job) (rate(ilion_requests_total[5m])) > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value | humanizePercentage }} of the requests to {{ $labels.job }} fail.'
          description: ilion_client_errors_total shows the kind of error and the coordinator.
          runbook_url: >-
            {{ with printf "up{job=%q} == 1" $labels.job | query }}http://{{ . | first | label "instance" }}{{ else
            }}docs{{ end }}/runbooks/requests-fail.md
      - alert: IlionHighLatency
        expr: |
          histogram_quantile(0.99, sum by (job, instance, operation, le)
            (rate(ilion_request_latency_seconds_bucket{operation=~"read|write"}[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The p99 {{ $labels.operation }} latency of {{ $labels.instance }} is {{ $value | humanizeDuration }}.'
          description: Check disk utilization, pending compactions and large partitions.
          runbook_url: 'http://{{ $labels.instance }}/runbooks/slow-cluster.md'
      - alert: IlionSlowQueries
        expr: |
          sum by (job) (rate(ilion_slow_queries_total[5m])) / sum by (job) (rate(ilion_requests_total[5m])) > 0.01
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanizePercentage }} of the requests to {{ $labels.job }} are slow queries.'
          description: ilion_table_slow_queries_total names the table, and the dashboard lists the statements.
          runbook_url: >-
            {{ with printf "up{job=%q} == 1" $labels.job | query }}http://{{ . | first | label "instance" }}{{ else
            }}docs{{ end }}/runbooks/slow-cluster.md

  - name: ilion-storage
    rules:
      - alert: IlionDiskFilling
        expr: 1 - ilion_disk_free_bytes / ilion_disk_size_bytes > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The {{ $labels.directory }} disk of {{ $labels.instance }} is {{ $value | humanizePercentage }} full.'
          description: nodetool diagnose says what takes the space, and how to free it.
          runbook_url: 'http://{{ $labels.instance }}/runbooks/disk-full.md'
      - alert: IlionRefusingWrites
        expr: ilion_storage_refusing_writes == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} refuses writes because its disk is full.'
          description: Free disk space. The node then accepts writes again.
          runbook_url: 'http://{{ $labels.instance }}/runbooks/disk-full.md'
      - alert: IlionCorruptData
        expr: ilion_storage_corrupt_blocks + ilion_storage_unreadable_sstables > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has corrupt or unreadable SSTables.'
          description: The node heals by itself if other replicas are up. If the alert stays, its log says why it cannot.
          runbook_url: 'http://{{ $labels.instance }}/runbooks/corrupt-file.md'
      - alert: IlionCompactionBacklog
        expr: (ilion_compactions_pending unless delta(ilion_compactions_pending[1h]) < 0) > 100
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has {{ $value }} pending compactions.'
          description: Raise the limit with nodetool setcompactionthroughput, or add nodes.
          runbook_url: 'http://{{ $labels.instance }}/runbooks/slow-cluster.md'
      - alert: IlionCompactionsFailing
        expr: increase(ilion_compaction_failures_total[30m]) > 0
        labels: {severity: warning}
        annotations:
          summary: 'A compaction failed on {{ $labels.instance }}.'
          description: The node's log gives the reason.
          runbook_url: 'http://{{ $labels.instance }}/runbooks/corrupt-file.md'
      - alert: IlionTombstoneReads
        expr: histogram_quantile(0.99, rate(ilion_storage_tombstones_per_read_bucket[5m])) > 1109
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Over 1% of the reads on {{ $labels.instance }} scan more than 1,000 tombstones.'
          description: ilion_table_tombstones_per_read names the table. Narrow its queries, or purge its tombstones.
          runbook_url: 'http://{{ $labels.instance }}/runbooks/slow-cluster.md'
      - alert: IlionManySSTablesPerRead
        expr: histogram_quantile(0.9, rate(ilion_storage_sstables_per_read_bucket[5m])) > 10
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'Over 10% of the reads on {{ $labels.instance }} use more than 10 SSTables.'
          description: ilion_table_sstables_per_read names the table. Let compaction catch up, or use the leveled strategy.
          runbook_url: 'http://{{ $labels.instance }}/runbooks/slow-cluster.md'
      - alert: IlionSnapshotsLarge
        expr: ilion_storage_snapshot_bytes / ignoring (directory) ilion_disk_size_bytes{directory="data"} > 0.25
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'Snapshots take {{ $value | humanizePercentage }} of the data disk of {{ $labels.instance }}.'
          description: >-
            nodetool listsnapshots lists them, and nodetool clearsnapshot -t TAG removes one.
            One that the node took by itself, such as cleanup-..., may hold the only copy of its rows.
          runbook_url: 'http://{{ $labels.instance }}/runbooks/disk-full.md'

  - name: ilion-consistency
    rules:
      - alert: IlionRepairOverdue
        expr: ilion_repair_overdue_tables > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'Tables on {{ $labels.instance }} not repaired within gc_grace_seconds: {{ $value }}.'
          description: Deleted data can reappear. Run nodetool repair on that node.
          runbook_url: 'http://{{ $labels.instance }}/runbooks/node-down.md'
      - alert: IlionHintsRefused
        expr: increase(ilion_hints_refused_total[30m]) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has no space for further hints.'
          description: A replica is missing writes. Run nodetool repair on it when it is back.
          runbook_url: 'http://{{ $labels.instance }}/runbooks/node-down.md'
      - alert: IlionSchemaDisagreement
        expr: max by (job) (ilion_schema_disagreeing_nodes) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The nodes of {{ $labels.job }} disagree on the schema.'
          description: nodetool describecluster lists the nodes by schema version.
          runbook_url: >-
            {{ with printf "up{job=%q} == 1" $labels.job | query }}http://{{ . | first | label "instance" }}{{ else
            }}docs{{ end }}/runbooks/requests-fail.md
      - alert: IlionClockSkew
        expr: max by (job) (ilion_clock_skew_seconds) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The clocks of {{ $labels.job }} differ by {{ $value | humanizeDuration }}.'
          description: A write can lose to an older one. Check NTP on every machine.
          runbook_url: >-
            {{ with printf "up{job=%q} == 1" $labels.job | query }}http://{{ . | first | label "instance" }}{{ else
            }}docs{{ end }}/runbooks/requests-fail.md

  - name: ilion-backups
    rules:
      - alert: IlionBackupFailed
        expr: max by (job) (ilion_backup_failed) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The last backup of {{ $labels.job }} failed.'
          description: The dashboard shows the reason. Fix it, and run nodetool backup.
          runbook_url: >-
            {{ with printf "up{job=%q} == 1" $labels.job | query }}http://{{ . | first | label "instance" }}{{ else
            }}docs{{ end }}/runbooks/backup-failed.md
      - alert: IlionBackupDamaged
        expr: max by (job) (ilion_backup_damaged) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A backup of {{ $labels.job }} is damaged.'
          description: The dashboard names the object. Run nodetool backup, and delete the damaged backup if the alert stays.
          runbook_url: >-
            {{ with printf "up{job=%q} == 1" $labels.job | query }}http://{{ . | first | label "instance" }}{{ else
            }}docs{{ end }}/runbooks/backup-failed.md
      - alert: IlionBackupOverdue
        expr: max by (job) (ilion_backup_overdue) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A backup of {{ $labels.job }} is overdue.'
          description: Run nodetool backup, which shows what it waits for or why it fails.
          runbook_url: >-
            {{ with printf "up{job=%q} == 1" $labels.job | query }}http://{{ . | first | label "instance" }}{{ else
            }}docs{{ end }}/runbooks/backup-failed.md
      - alert: IlionContinuousBackupBehind
        expr: ilion_backup_commitlog_behind > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} does not upload its commit log.'
          description: The commit log grows until backup_destination takes it. The node's log has the error.
          runbook_url: 'http://{{ $labels.instance }}/runbooks/backup-failed.md'
  - name: ilion-certificates
    rules:
      - alert: IlionCertificateExpiring
        expr: (min without (use) (ilion_certificate_expiry_time_seconds) - time()) / 86400 < 30 >= 7
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The certificate {{ $labels.subject }} of {{ $labels.instance }} expires in {{ printf "%.0f" $value }} days.'
          description: nodetool diagnose names its file. Replace it, and run nodetool reloadssl.
          runbook_url: 'http://{{ $labels.instance }}/runbooks/certificate-expires.md'
      - alert: IlionCertificateExpiryImminent
        expr: (min without (use) (ilion_certificate_expiry_time_seconds) - time()) / 86400 < 7
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The certificate {{ $labels.subject }} of {{ $labels.instance }} expires within a week, or has expired.'
          description: New connections fail once it has expired. Replace it, and run nodetool reloadssl.
          runbook_url: 'http://{{ $labels.instance }}/runbooks/certificate-expires.md'
  - name: ilion-logins
    rules:
      - alert: IlionIdentityServiceFailing
        expr: ilion_identity_service_failing > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} cannot use {{ $labels.name }} for logins.'
          description: New logins by the directory or by tokens may fail. nodetool diagnose has the error.
          runbook_url: 'http://{{ $labels.instance }}/runbooks/requests-fail.md'
