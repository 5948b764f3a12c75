/* runbooks.c: the page of docs/runbooks that each kind of problem links to. */
#include "base/must.h"
#include "server/admin/monitor/verdict/findings.h"

enum { KINDS_MAX = 14 }; /* the most kinds that link to one page */

static const struct {
    const char *path;
    const char *kinds[KINDS_MAX];
} runbooks[] = {
    {"/runbooks/node-down.md",
     {"nodes_down", "nodes_silent", "not_serving", "data_owed", "hints_undelivered",
      "batches_unreplayed", "repair_overdue", "periodic_sync"}},
    {"/runbooks/disk-full.md", {"disk_filling", "cleanup_snapshots"}},
    {"/runbooks/corrupt-file.md", {"corrupt_sstables", "stream_blocked"}},
    {"/runbooks/node-will-not-start.md", {"other_ring"}},
    {"/runbooks/requests-fail.md",
     {"requests_failing", "no_quorum", "overloaded", "schema_disagreement", "clock_skew",
      "default_password", "restore_interrupted", "directory_failing", "token_keys_failing",
      "protection_differs", "peers_unauthenticated", "network_refused", "roles_unreplicated"}},
    {"/runbooks/slow-cluster.md",
     {"hot_partition", "huge_partition", "tombstone_reads", "lwt_contention", "compaction_behind",
      "wasteful_scan", "cpu_saturated", "disk_saturated", "slow_replica", "dominant_client",
      "uneven_ownership", "build_stalled", "requests_paused"}},
    {"/runbooks/backup-failed.md",
     {"backup_failed", "backup_missing", "backup_damaged", "backup_overdue", "backup_log_behind"}},
    {"/runbooks/ring-change-stuck.md",
     {"operation_stalled", "replication_waiting", "node_unstreamed", "replicas_lack_data",
      "rows_unshared"}},
    {"/runbooks/replace-node.md", {"rows_lost"}},
    {"/runbooks/undo-deletion.md", {"files_added"}},
    {"/runbooks/certificate-expires.md", {"certificate_expiring", "certificate_expired"}},
};

const char *runbook_of(const char *kind)
{
    for (size_t i = 0; i < ARRAY_LEN(runbooks); i++)
        for (size_t k = 0; k < KINDS_MAX && runbooks[i].kinds[k]; k++)
            if (strcmp(runbooks[i].kinds[k], kind) == 0)
                return runbooks[i].path;
    return NULL;
}
