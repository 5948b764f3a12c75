# Recording rules that derive the names of Cassandra's JMX exporter from Ilion's metrics, for existing
# dashboards and alerts. The names are those that Grafana's Apache Cassandra integration configures.
# docs/operate/monitoring.md says what differs.
#
# The rules read only Ilion's series, so the same Prometheus can scrape Cassandra too. They form one
# group, because each may use the results of those above it. Names with a colon are intermediate.
groups:
  - name: ilion-jmx-names
    rules:
      # ---- Intermediate series ----
      # Always 1. It gives each result the labels of its node. A cassandra_cluster from the scrape
      # configuration takes precedence over the cluster_name.
      - record: ilion:node
        expr: |
          max by (job, instance, cassandra_cluster, datacenter, rack) (
            ilion_node_info{cassandra_cluster!=""}
            or label_join(ilion_node_info{cassandra_cluster=""}, "cassandra_cluster", "", "cluster_name"))
      # Always 1. Cassandra's name for each operation. Transactions have none.
      - record: ilion:operation
        labels: {operation: read, clientrequest: Read}
        expr: vector(1)
      - record: ilion:operation
        labels: {operation: range, clientrequest: RangeSlice}
        expr: vector(1)
      - record: ilion:operation
        labels: {operation: write, clientrequest: Write}
        expr: vector(1)
      - record: ilion:operation
        labels: {operation: cas_write, clientrequest: CASWrite}
        expr: vector(1)
      - record: ilion:keyspace_operations:sum
        labels: {operation: read}
        expr: sum without (table) (ilion_table_reads_total)
      - record: ilion:keyspace_operations:sum
        labels: {operation: write}
        expr: sum without (table) (ilion_table_writes_total)
      # A keyspace that was never used gets an empty histogram. Its quantiles are then NaN, like those of
      # an idle one, and dashboards that count these series count all keyspaces.
      - record: ilion:latency_seconds_bucket:rate5m
        expr: |
          rate(ilion_request_latency_seconds_bucket[5m])
          or sum without (table) (rate(ilion_table_latency_seconds_bucket[5m]))
          or label_replace(0 * ilion:keyspace_operations:sum, "le", "+Inf", "", "")
      - record: ilion:latency_seconds:quantile5m
        labels: {quantile: '0.50'}
        expr: histogram_quantile(0.50, ilion:latency_seconds_bucket:rate5m)
      - record: ilion:latency_seconds:quantile5m
        labels: {quantile: '0.75'}
        expr: histogram_quantile(0.75, ilion:latency_seconds_bucket:rate5m)
      - record: ilion:latency_seconds:quantile5m
        labels: {quantile: '0.95'}
        expr: histogram_quantile(0.95, ilion:latency_seconds_bucket:rate5m)
      - record: ilion:latency_seconds:quantile5m
        labels: {quantile: '0.98'}
        expr: histogram_quantile(0.98, ilion:latency_seconds_bucket:rate5m)
      - record: ilion:latency_seconds:quantile5m
        labels: {quantile: '0.99'}
        expr: histogram_quantile(0.99, ilion:latency_seconds_bucket:rate5m)
      - record: ilion:latency_seconds:quantile5m
        labels: {quantile: '0.999'}
        expr: histogram_quantile(0.999, ilion:latency_seconds_bucket:rate5m)

      # ---- Requests that the node coordinates ----
      - record: cassandra_clientrequest_latency_seconds
        expr: |
          sum without (operation) (ilion:latency_seconds:quantile5m{keyspace=""} * on (operation) group_left (clientrequest) ilion:operation)
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_clientrequest_latency_seconds_count
        expr: |
          sum without (operation) (ilion_request_latency_seconds_count * on (operation) group_left (clientrequest) ilion:operation)
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_clientrequest_latency_seconds_sum
        expr: |
          sum without (operation) (ilion_request_latency_seconds_sum * on (operation) group_left (clientrequest) ilion:operation)
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_clientrequest_timeouts_count
        expr: |
          sum without (operation, cause) (
            ilion_request_failures_total{cause="timeout"} * on (operation) group_left (clientrequest) ilion:operation)
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_clientrequest_unavailables_count
        expr: |
          sum without (operation, cause) (
            ilion_request_failures_total{cause="unavailable"} * on (operation) group_left (clientrequest) ilion:operation)
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_clientrequest_failures_count
        expr: |
          sum without (operation, cause) (
            ilion_request_failures_total{cause="replica_failure"} * on (operation) group_left (clientrequest) ilion:operation)
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_readrepair_repairedblocking_count
        expr: ilion_read_repairs_total * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_client_authfailure_count
        expr: |
          sum without (kind) (ilion_client_errors_total{kind="authentication"})
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      # Thrift clients count too.
      - record: cassandra_client_connectednativeclients
        expr: ilion_connections * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node

      # ---- Cluster ----
      - record: cassandra_up_endpoint_count
        expr: ilion_nodes_up * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_down_endpoint_count
        expr: ilion_nodes_down * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_storage_totalhints_count
        expr: ilion_hints_kept_total * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_hintsservice_hintssucceeded_count
        expr: ilion_hints_delivered_total * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      # Cassandra has a series for each peer, and these are their sums.
      - record: cassandra_connection_timeouts_count
        expr: ilion_internode_timeouts_total * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_connection_largemessagependingtasks
        expr: |
          sum without (class) (ilion_internode_pending_messages{class="large"})
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_connection_largemessagedroppedtasks
        expr: |
          sum without (class) (ilion_internode_dropped_by_class_total{class="large"})
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_connection_smallmessagependingtasks
        expr: |
          sum without (class) (ilion_internode_pending_messages{class="small"})
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_connection_smallmessagedroppedtasks
        expr: |
          sum without (class) (ilion_internode_dropped_by_class_total{class="small"})
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_connection_gossipmessagependingtasks
        expr: |
          sum without (class) (ilion_internode_pending_messages{class="gossip"})
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_connection_gossipmessagedroppedtasks
        expr: |
          sum without (class) (ilion_internode_dropped_by_class_total{class="gossip"})
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node

      # ---- Storage ----
      - record: cassandra_storage_load_count
        expr: ilion_storage_load_bytes * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_commitlog_totalcommitlogsize
        expr: ilion_storage_commitlog_bytes * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_compaction_pendingtasks
        expr: ilion_compactions_pending * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_compaction_totalcompactionscompleted_count
        expr: ilion_compactions_total * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_compaction_bytescompacted_count
        expr: ilion_compaction_read_bytes_total * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node

      # ---- Thread pools ----
      - record: cassandra_threadpools_activetasks
        labels: {threadpools: Native-Transport-Requests, path: transport}
        expr: ilion_requests_active * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_threadpools_completedtasks
        labels: {threadpools: Native-Transport-Requests, path: transport}
        expr: |
          sum without (protocol) (ilion_requests_total{protocol="cql"})
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_threadpools_pendingtasks
        labels: {threadpools: MemtableFlushWriter, path: internal}
        expr: ilion_storage_pending_flushes * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_threadpools_activetasks
        labels: {threadpools: CompactionExecutor, path: internal}
        expr: ilion_compactions_running * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      # Compactions have no queue that could fill up, so none is ever blocked.
      - record: cassandra_threadpools_currentlyblockedtasks_count
        labels: {threadpools: CompactionExecutor, path: internal}
        expr: 0 * ilion_compactions_running * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node

      # ---- Caches ----
      - record: cassandra_cache_hitrate
        labels: {cache: KeyCache}
        expr: |
          ilion_key_cache_hits_total / ilion_key_cache_requests_total
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_cache_hits_count
        labels: {cache: KeyCache}
        expr: ilion_key_cache_hits_total * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_cache_requests_count
        labels: {cache: KeyCache}
        expr: ilion_key_cache_requests_total * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_cache_entries
        labels: {cache: KeyCache}
        expr: ilion_key_cache_entries * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_cache_size
        labels: {cache: KeyCache}
        expr: ilion_key_cache_bytes * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_cache_capacity
        labels: {cache: KeyCache}
        expr: ilion_key_cache_capacity_bytes * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_cache_hitrate
        labels: {cache: RowCache}
        expr: |
          ilion_row_cache_hits_total / ilion_row_cache_requests_total
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_cache_hits_count
        labels: {cache: RowCache}
        expr: ilion_row_cache_hits_total * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_cache_requests_count
        labels: {cache: RowCache}
        expr: ilion_row_cache_requests_total * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_cache_entries
        labels: {cache: RowCache}
        expr: ilion_row_cache_entries * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_cache_size
        labels: {cache: RowCache}
        expr: ilion_row_cache_bytes * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_cache_capacity
        labels: {cache: RowCache}
        expr: ilion_row_cache_capacity_bytes * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node

      # ---- Keyspaces. Reads include range reads. ----
      - record: cassandra_keyspace_readlatency_seconds
        expr: |
          sum without (operation) (ilion:latency_seconds:quantile5m{keyspace!="", operation="read"})
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      # An average is infinite if a restart has lowered the sum, but not the count.
      - record: cassandra_keyspace_readlatency_seconds_average
        expr: |
          sum without (table, operation) (rate(ilion_table_latency_seconds_sum{operation="read"}[5m]))
          / sum without (table, operation) (rate(ilion_table_latency_seconds_count{operation="read"}[5m]))
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
          != +Inf
      - record: cassandra_keyspace_readlatency_seconds_count
        expr: sum without (table) (ilion_table_reads_total) * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_keyspace_readlatency_seconds_sum
        expr: |
          sum without (table, operation) (ilion_table_latency_seconds_sum{operation="read"} or 0 * ilion_table_reads_total)
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_keyspace_writelatency_seconds
        expr: |
          sum without (operation) (ilion:latency_seconds:quantile5m{keyspace!="", operation="write"})
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_keyspace_writelatency_seconds_average
        expr: |
          sum without (table, operation) (rate(ilion_table_latency_seconds_sum{operation="write"}[5m]))
          / sum without (table, operation) (rate(ilion_table_latency_seconds_count{operation="write"}[5m]))
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
          != +Inf
      - record: cassandra_keyspace_writelatency_seconds_count
        expr: sum without (table) (ilion_table_writes_total) * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_keyspace_writelatency_seconds_sum
        expr: |
          sum without (table, operation) (ilion_table_latency_seconds_sum{operation="write"} or 0 * ilion_table_writes_total)
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_keyspace_livediskspaceused
        expr: sum without (table) (ilion_table_live_bytes) * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_keyspace_totaldiskspaceused
        expr: sum without (table) (ilion_table_live_bytes) * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_keyspace_pendingcompactions
        expr: |
          sum without (table) (ilion_table_compactions_pending)
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_keyspace_repairjobsstarted_count
        expr: |
          sum without (table) (ilion_table_repair_jobs_started_total)
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_keyspace_repairjobscompleted_count
        expr: |
          sum without (table) (ilion_table_repair_jobs_ended_total)
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node

      # ---- Tables. Reads include range reads. ----
      - record: cassandra_table_readlatency_seconds_count
        expr: ilion_table_reads_total * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_table_readlatency_seconds_sum
        expr: |
          sum without (operation) (ilion_table_latency_seconds_sum{operation="read"} or 0 * ilion_table_reads_total)
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_table_writelatency_seconds_count
        expr: ilion_table_writes_total * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_table_writelatency_seconds_sum
        expr: |
          sum without (operation) (ilion_table_latency_seconds_sum{operation="write"} or 0 * ilion_table_writes_total)
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_table_livediskspaceused_count
        expr: ilion_table_live_bytes * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_table_totaldiskspaceused_count
        expr: ilion_table_live_bytes * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_table_livesstablecount
        expr: ilion_table_sstables * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_table_memtablelivedatasize
        expr: ilion_table_memtable_bytes * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_table_maxpartitionsize
        expr: ilion_table_max_partition_bytes * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: cassandra_table_pendingcompactions
        expr: ilion_table_compactions_pending * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      # Partitions in memtables do not count.
      - record: cassandra_table_estimatedpartitioncount
        expr: ilion_table_partitions * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node

      # ---- The process ----
      # Its share of all the machine's CPUs, from 0 to 1.
      - record: jvm_process_cpu_load
        expr: |
          irate(process_cpu_seconds_total[5m]) / ilion_machine_cpus
          * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
      - record: jvm_physical_memory_size
        expr: ilion_machine_memory_bytes * on (job, instance) group_left (cassandra_cluster, datacenter, rack) ilion:node
