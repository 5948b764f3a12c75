/* request_words.c: how the history describes a request that changes a node. */
#include "base/must.h"
#include "server/admin/monitor/events.h"

/* The action of each endpoint, by its path below /api/v1/. Each completes the sentence "Node
 * ADDRESS was asked to". */
static const struct {
    const char *path, *action;
} actions[] = {
    {"join", "join the ring"},
    {"bootstrap/resume", "resume its bootstrap"},
    {"decommission", "decommission itself"},
    {"removenode", "remove a node"},
    {"removenode/force", "force the removal of a node"},
    {"assassinate", "assassinate a node"},
    {"move", "move its token"},
    {"rebuild", "rebuild its data from other nodes"},
    {"seeds/reload", "reload the seeds"},
    {"streams/limit", "change the stream throughput"},
    {"guardrails/set", "change a guardrail"},
    {"timeout/set", "change a timeout"},
    {"tracing", "change the trace probability"},
    {"logging", "change the log level"},
    {"binary/enable", "serve CQL clients"},
    {"binary/disable", "stop serving CQL clients"},
    {"binary/old/enable", "accept old protocol versions"},
    {"binary/old/disable", "refuse old protocol versions"},
    {"thrift/enable", "serve Thrift clients"},
    {"thrift/disable", "stop serving Thrift clients"},
    {"gossip/enable", "start gossip"},
    {"gossip/disable", "stop gossip"},
    {"ssl/reload", "reload its certificates"},
    {"auth/forget", "clear its caches of roles and permissions"},
    {"diagnosis/accept_loss", "accept the loss of rows"},
    {"drain", "drain"},
    {"stop", "stop"},
    {"samples/schedule", "schedule the sampling of partitions"},
    {"samples/stop", "stop the sampling of partitions"},
    {"flush", "flush"},
    {"rebuild_index", "rebuild indexes"},
    {"verify", "verify SSTables"},
    {"scrub", "scrub SSTables"},
    {"cleanup", "clean up"},
    {"recompress", "recompress SSTables"},
    {"garbagecollect", "collect garbage"},
    {"upgradesstables", "upgrade SSTables"},
    {"load", "import SSTables"},
    {"snapshot", "take a snapshot"},
    {"snapshot/clear", "clear snapshots"},
    {"backup/enable", "enable incremental backups"},
    {"backup/disable", "disable incremental backups"},
    {"compact", "compact"},
    {"compact/force", "force the compaction of partitions"},
    {"compact/files", "compact chosen SSTables"},
    {"compaction/enable", "enable automatic compaction"},
    {"compaction/disable", "disable automatic compaction"},
    {"compaction/limit", "change the limits of compaction"},
    {"compaction/threshold", "change the compaction thresholds"},
    {"compaction/stop", "stop compactions"},
    {"keycache/clear", "clear the key cache"},
    {"rowcache/clear", "clear the row cache"},
    {"cache/capacity", "change the capacity of its caches"},
    {"cache/save", "change how many cache keys it saves"},
    {"hints/enable", "store hints"},
    {"hints/disable", "stop storing hints"},
    {"hints/pause", "pause the delivery of hints"},
    {"hints/resume", "resume the delivery of hints"},
    {"hints/limit", "change the limits of hints"},
    {"hints/truncate", "delete hints"},
    {"repair", "repair"},
    {"repair/cancel", "cancel repairs"},
    {"audit/enable", "enable the audit log"},
    {"audit/disable", "disable the audit log"},
    {"backups/create", "back up the cluster"},
    {"backups/verify", "verify a backup"},
    {"backups/delete", "delete a backup"},
    {"backups/restore", "restore a backup"},
    {"cidr/update", "change a CIDR group"},
    {"cidr/drop", "drop a CIDR group"},
    {"denylist/add", "add a partition to the denylist"},
    {"denylist/remove", "remove a partition from the denylist"},
    {"denylist/reload", "let all nodes load the denylist"},
    {"settings/set", "change a setting"},
    {"settings/forget", "forget a kept setting"},
    {"restart", "restart"},
    {"cluster-secret", "show the secret of the cluster"},
    {"cluster/restart", "restart the cluster"},
    {"cluster/restart/cancel", "cancel the restart of the cluster"},
    {"operations/cancel", "cancel an operation"},
};

static const char *action_of(const admin_endpoint *e)
{
    const char *path = e->path + strlen("/api/v1/");
    for (size_t i = 0; i < ARRAY_LEN(actions); i++)
        if (strcmp(actions[i].path, path) == 0)
            return actions[i].action;
    return path;
}

/* Other parameters can hold partition keys or secrets. */
const char *events_describe_request(admin_request *q)
{
    static const char *const shown[] = {"keyspace", "table", "name", "datacenter", "tag",
                                        "as",       "at",    "mode", "dry_run",    "undo"};
    const char *params = "";
    for (size_t i = 0; i < ARRAY_LEN(shown); i++)
        if (request_param(q, shown[i]))
            params = arena_printf(&q->arena, "%s%s%s=%.64s", params, *params ? ", " : " (",
                                  shown[i], request_param(q, shown[i]));
    return arena_printf(&q->arena, "%s%s%s", action_of(q->endpoint), params, *params ? ")" : "");
}
