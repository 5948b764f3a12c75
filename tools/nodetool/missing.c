/* missing.c: what Cassandra's nodetool does and this one does not, and why. */
#include <string.h>
#include <strings.h>

#include "base/alloc.h"
#include "tools/nodetool/commands.h"

static const char QUERY_LOG[] =
    "there is no full query log; enableauditlog logs statements without their bound values";
static const char STAGES[] =
    "there are no request stages; worker_threads in cassandra.yaml sets the number of threads";

static const char REPAIRED_STATE[] =
    "SSTables have no repaired state; repairs are full, and are recorded by token range";
static const char NOTHING_PENDING[] =
    "there is no incremental repair by command, so no data is ever pending";

static const struct {
    const char *name, *why;
} missing[] = {
    {"disablefullquerylog", QUERY_LOG},
    {"enablefullquerylog", QUERY_LOG},
    {"getbatchlogreplaythrottle", "batch replay is not throttled"},
    {"getcolumnindexsize", "SSTables have no column index: every block is found by its first row"},
    {"getconcurrency", STAGES},
    {"getconcurrentviewbuilders", "materialized views are built one at a time"},
    {"getfullquerylog", QUERY_LOG},
    {"getsnapshotthrottle", "snapshots are not throttled"},
    {"replaybatchlog", "batches are replayed automatically, seconds after their coordinator fails"},
    {"resetfullquerylog", QUERY_LOG},
    {"setbatchlogreplaythrottle", "batch replay is not throttled"},
    {"setcolumnindexsize", "SSTables have no column index: every block is found by its first row"},
    {"setconcurrency", STAGES},
    {"setconcurrentviewbuilders", "materialized views are built one at a time"},
    {"setsnapshotthrottle", "snapshots are not throttled"},
    {"sjk", "it inspects a JVM, and Ilion has none; see /metrics on the management port"},
    {"sstablerepairedset", REPAIRED_STATE},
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

/* ---- options ---- */

static const struct {
    const char *command, *brief, *full, *why; /* no brief name: a subcommand */
} missing_options[] = {
    {"import", "l", "keep-level",
     "an SSTable's file does not record its level, so imports begin in level 0"},
    {"import", "r", "keep-repaired", REPAIRED_STATE},
    {"import", "ri", "require-index-components",
     "index files are never imported; indexes are built from the imported rows"},
    {"info", "O", "out-of-range-ops",
     "replicas do not check requests against their ranges, so there is nothing to count; verify -t "
     "finds data outside of them"},
    {"repair", "paxos-only", "paxos-only",
     "there is no Paxos repair; the next transaction or serial read of a partition completes an "
     "unfinished one"},
    {"repair_admin", NULL, "cleanup", NOTHING_PENDING},
    {"repair_admin", NULL, "summarize-pending", NOTHING_PENDING},
    {"scrub", "r", "reinsert-overflowed-ttl",
     "expiration times cannot overflow: such a write is rejected or capped"},
    {"setauthcacheconfig", "enable-active-update", "enable-active-update",
     "entries are refreshed in the background when they are used, never while they are idle"},
    {"verify", "r", "rsc", REPAIRED_STATE},
};

static bool is_name(const char *given, const char *name)
{
    return strcspn(given, "=") == strlen(name) && strncmp(given, name, strlen(name)) == 0;
}

static const char *find_missing(const char *command, const char *name, bool is_option)
{
    for (size_t i = 0; i < sizeof missing_options / sizeof *missing_options; i++) {
        const char *brief = missing_options[i].brief;
        if (command_has(missing_options[i].command, command) && is_option == (brief != NULL) &&
            (is_name(name, missing_options[i].full) || (brief && is_name(name, brief))))
            return missing_options[i].why;
    }
    return NULL;
}

const char *option_why_missing(const char *command, const char *name)
{
    return find_missing(command, name, true);
}

const char *subcommand_why_missing(const char *command, const char *name)
{
    return find_missing(command, name, false);
}

void options_missing_help(const char *command, buf *out)
{
    for (size_t i = 0; i < sizeof missing_options / sizeof *missing_options; i++) {
        const char *brief = missing_options[i].brief, *full = missing_options[i].full;
        char *head autofree = brief ? xprintf("-%s,--%s", brief, full) : xstrdup(full);
        if (command_has(missing_options[i].command, command))
            buf_printf(out, "  %-31s  not supported: %s\n", head, missing_options[i].why);
    }
}
