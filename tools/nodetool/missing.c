/* missing.c: what Cassandra's nodetool does and this one does not, and why. */
#include <strings.h>

#include "tools/nodetool/commands.h"

static const char QUERY_LOG[] =
    "there is no full query log; enableauditlog logs statements without their bound values";
static const char STAGES[] =
    "there are no request stages; worker_threads in cassandra.yaml sets the number of threads";

static const char AUTH_CACHES[] =
    "set permissions_validity and credentials_validity in cassandra.yaml and restart the node";

static const struct {
    const char *name, *why;
} missing[] = {
    {"disablefullquerylog", QUERY_LOG},
    {"enablefullquerylog", QUERY_LOG},
    {"forcecompact",
     "single partitions cannot be compacted; use garbagecollect or compact on the table"},
    {"getauthcacheconfig", AUTH_CACHES},
    {"getbatchlogreplaythrottle", "batch replay is not throttled"},
    {"getcolumnindexsize", "SSTables have no column index: every block is found by its first row"},
    {"getconcurrency", STAGES},
    {"getconcurrentviewbuilders", "materialized views are built one at a time"},
    {"getfullquerylog", QUERY_LOG},
    {"getsnapshotthrottle", "snapshots are not throttled"},
    {"reloadseeds", "the list is read at the start, and its names are resolved periodically"},
    {"replaybatchlog", "batches are replayed automatically, seconds after their coordinator fails"},
    {"resetfullquerylog", QUERY_LOG},
    {"setauthcacheconfig", AUTH_CACHES},
    {"setbatchlogreplaythrottle", "batch replay is not throttled"},
    {"setcolumnindexsize", "SSTables have no column index: every block is found by its first row"},
    {"setconcurrency", STAGES},
    {"setconcurrentviewbuilders", "materialized views are built one at a time"},
    {"setdefaultrf", "set default_keyspace_rf in cassandra.yaml and restart the node"},
    {"setguardrailsconfig",
     "guardrails are read at the start: set them in cassandra.yaml and restart the node"},
    {"setsnapshotthrottle", "snapshots are not throttled"},
    {"sjk", "it inspects a JVM, and Ilion has none; see /metrics on the management port"},
    {"taketoken", "use move, or a new node"},
};

const char *command_why_missing(const char *name)
{
    for (size_t i = 0; i < sizeof missing / sizeof *missing; i++)
        if (strcasecmp(missing[i].name, name) == 0)
            return missing[i].why;
    return NULL;
}

void commands_missing_near(nearest *n)
{
    for (size_t i = 0; i < sizeof missing / sizeof *missing; i++)
        nearest_try(n, missing[i].name);
}
