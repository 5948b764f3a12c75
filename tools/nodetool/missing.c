/* missing.c: what Cassandra's nodetool does and this one does not, and why. */
#include <strings.h>

#include "tools/nodetool/commands.h"

static const char QUERY_LOG[] =
    "there is no full query log; enableauditlog logs statements without their bound values";
static const char STAGES[] =
    "requests have no stages here: worker_threads in cassandra.yaml says how "
    "many threads serve them";

static const char AUTH_CACHES[] =
    "set permissions_validity and credentials_validity in cassandra.yaml and restart the node";

static const struct {
    const char *name, *why;
} missing[] = {
    {"disablefullquerylog", QUERY_LOG},
    {"enablefullquerylog", QUERY_LOG},
    {"forcecompact", "single keys are not compacted; garbagecollect and compact take tables"},
    {"getauthcacheconfig", AUTH_CACHES},
    {"getbatchlogreplaythrottle", "batches are replayed without a limit"},
    {"getcolumnindexsize", "SSTables have no column index: every block is found by its first row"},
    {"getconcurrency", STAGES},
    {"getconcurrentviewbuilders", "materialized views are built one after the other"},
    {"getfullquerylog", QUERY_LOG},
    {"getsnapshotthrottle", "snapshots are made without a limit"},
    {"reloadseeds", "the list is read at the start, and its names are resolved periodically"},
    {"replaybatchlog",
     "batches are replayed by themselves, seconds after their coordinator failed"},
    {"resetfullquerylog", QUERY_LOG},
    {"setauthcacheconfig", AUTH_CACHES},
    {"setbatchlogreplaythrottle", "batches are replayed without a limit"},
    {"setcolumnindexsize", "SSTables have no column index: every block is found by its first row"},
    {"setconcurrency", STAGES},
    {"setconcurrentviewbuilders", "materialized views are built one after the other"},
    {"setdefaultrf", "set default_keyspace_rf in cassandra.yaml and restart the node"},
    {"setguardrailsconfig",
     "guardrails are read at the start: set them in cassandra.yaml and restart the node"},
    {"setsnapshotthrottle", "snapshots are made without a limit"},
    {"sjk",
     "it looks into a Java virtual machine, and here is none; see the management port's /metrics"},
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
