#include "tools/nodetool/commands.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "tools/nodetool/format.h"
#include "tools/nodetool/port.h"

struct command {
    const char *name, *alias, *args, *what;
    int min_args, max_args; /* -1: any number */
    const char *method, *path;
    const char *params[3]; /* names of the arguments in the query; the last one repeats */
    void (*format)(buf *out, const json_t *answer);
    int (*run)(session *s, err_info *err); /* NULL: ask, format */
};

int session_send(session *s, const char *method, buf *query, json_t **ret, err_info *err)
{
    buf_u8(query, 0);
    int r = http_ask(&s->at, method, (const char *)query->p, ret, err);
    buf_done(query);
    if (r == 0)
        json_array_append_new(s->answers, *ret);
    return r;
}

int session_get(session *s, const char *path, json_t **ret, err_info *err)
{
    buf query = query_new(path);
    return session_send(s, "GET", &query, ret, err);
}

int session_post(session *s, buf *query, err_info *err)
{
    json_t *answer;
    return session_send(s, "POST", query, &answer, err);
}

/* ---- the plain way: ask, format ---- */

/* Sends the request of the command's row, with the arguments as its parameters. */
static int ask(session *s, json_t **ret, err_info *err)
{
    const command *c = s->command;
    const nodetool_options *o = s->options;
    buf query = query_new(c->path);
    for (int i = 0, k = 0; i < o->n_args && c->params[k]; i++) {
        query_add(&query, c->params[k], o->args[i]);
        k += k < 2 && c->params[k + 1];
    }
    return session_send(s, c->method, &query, ret, err);
}

static int run_plain(session *s, err_info *err)
{
    json_t *answer;
    int r = ask(s, &answer, err);
    if (r == 0 && s->command->format)
        s->command->format(&s->out, answer);
    return r;
}

/* ---- the others ---- */

/* The same, for answers that name nodes. */
static int run_nodes(session *s, err_info *err)
{
    json_t *answer;
    int r = ask(s, &answer, err);
    if (r == 0)
        r = session_name_nodes(s, answer, err);
    if (r == 0)
        s->command->format(&s->out, answer);
    return r;
}

static int run_describe_cluster(session *s, err_info *err)
{
    json_t *cluster, *status;
    int r = session_get(s, API "cluster", &cluster, err);
    if (r == 0)
        r = session_name_nodes(s, cluster, err);
    if (r == 0)
        r = session_get(s, API "status", &status, err);
    if (r == 0 && !s->options->print_port)
        add_storage_ports(json_object_get(cluster, "database_versions"), status);
    if (r == 0)
        format_describecluster(&s->out, cluster, status);
    return r;
}

/* -F: the answer as an object; else a text for people, with -H in larger units. */
static int run_formatted(session *s, err_info *err)
{
    const char *format = s->options->format;
    bool human = s->options->human;
    json_t *answer, *o;
    int r = ask(s, &answer, err);
    if (r < 0)
        return r;
    bool pools = strcmp(s->command->name, "tpstats") == 0;
    if (format) {
        o = pools ? tpstats_object(answer) : compactionhistory_object(answer);
        r = format_object(&s->out, o, format, err);
        json_decref(o);
    } else if (strcmp(s->command->name, "compactionstats") == 0) {
        (s->options->vtable ? format_compaction_tasks : format_compactionstats)(&s->out, answer,
                                                                                human);
    } else {
        (pools ? format_tpstats : format_compactionhistory)(&s->out, answer);
    }
    return r;
}

static int run_netstats(session *s, err_info *err)
{
    json_t *answer;
    char *peer autofree = NULL;
    int r = s->options->n_args ? session_find_node(s, s->options->args[0], &peer, err) : 0;
    if (r == 0)
        r = ask(s, &answer, err);
    if (r < 0)
        return r;
    json_t *streams = json_object_get(answer, "streams");
    for (size_t i = json_array_size(streams); peer && i-- > 0;)
        if (strcmp(field_str(json_array_get(streams, i), "peer"), peer) != 0)
            json_array_remove(streams, i);
    r = session_name_nodes(s, answer, err);
    if (r == 0)
        format_netstats(&s->out, answer, s->options->human);
    return r;
}

/* Copies a field of another request's answer into this one. */
static int borrow_field(session *s, json_t *answer, const char *path, const char *field,
                        err_info *err)
{
    json_t *other;
    int r = session_get(s, path, &other, err);
    if (r == 0)
        json_object_set(answer, field, json_object_get(other, field));
    return r;
}

/* Runs nodetool info, which also shows the node's mode and sums of its tables. */
static int run_info(session *s, err_info *err)
{
    json_t *answer;
    int r = ask(s, &answer, err);
    if (r == 0)
        r = borrow_field(s, answer, API "netstats", "mode", err);
    if (r == 0)
        r = borrow_field(s, answer, API "tables", "keyspaces", err);
    if (r == 0)
        format_info(&s->out, answer, s->options->tokens);
    return r;
}

/* Prints the node's pending hints, always with the ports. */
static int run_pending_hints(session *s, err_info *err)
{
    json_t *answer, *status;
    int r = ask(s, &answer, err);
    if (r == 0 && (r = session_get(s, API "status", &status, err)) == 0)
        add_storage_ports(answer, status);
    if (r == 0)
        format_pending_hints(&s->out, answer);
    return r;
}

/* statusbinary and the like: one field of info, named in `params`, which an info does not take. */
static int run_running(session *s, err_info *err)
{
    json_t *answer;
    int r = ask(s, &answer, err);
    if (r == 0)
        format_running(&s->out, answer, s->command->params[0]);
    return r;
}

static int run_version(session *s, err_info *err)
{
    json_t *answer;
    int r = ask(s, &answer, err);
    if (r < 0)
        return r;
    format_version(&s->out, answer);
    buf_str(&s->out, s->options->verbose ? "GitSHA: Unknown\n" : "");
    return 0;
}

/* The node closes its port when everything is on disk. */
static int run_stop(session *s, err_info *err)
{
    enum { TRIES = 6000 }; /* ten minutes: all memtables are flushed first */
    int r = run_plain(s, err);
    for (int i = 0; r == 0 && i < TRIES && http_reachable(&s->at); i++)
        clock_sleep_s(0.1);
    if (r == 0)
        buf_str(&s->out, "Cassandra has shutdown.\n");
    return r;
}

static int run_help(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    (void)err;
    const command *about = o->n_args ? command_find(o->args[0]) : NULL;
    const char *why = o->n_args ? command_why_missing(o->args[0]) : NULL;
    if (about)
        command_help(about, &s->out);
    else if (why)
        buf_printf(&s->out, "%s: %s\n", o->args[0], why);
    else if (o->n_args)
        buf_printf(&s->out, "Unknown command %s\n", o->args[0]);
    else
        commands_help(&s->out);
    return 0;
}

/* ---- the table ---- */

#define GET(p) .method = "GET", .path = API p
#define POST(p) .method = "POST", .path = API p
/* A command without effect only checks that the node answers. */
#define NO_EFFECT GET("version")

static const command commands[] = {
    {"assassinate",
     NULL,
     "<address>",
     "Remove a dead node without streaming its ranges; a last resort if removenode fails",
     1,
     1,
     POST("assassinate"),
     {"address"}},
    {"autorepairstatus", NULL, "[-t type]",
     "Print the host IDs of the nodes that are running an automatic repair", 0, 0,
     .run = run_auto_repair_status},
    {"backup", NULL, "[--name name] [--take-over]",
     "Back up the whole cluster to backup_destination", 0, 1, .run = run_backup},
    {"bootstrap", NULL, "resume", "Resume the bootstrap of a joining node", 1, 1,
     .run = run_bootstrap},
    {"checktokenmetadata", NULL, "", "No effect: gossip and the ring cannot disagree", 0, 0,
     NO_EFFECT, .format = format_token_check},
    {"cidrfilteringstats", NULL, "", "Print the counts and latencies of CIDR checks", 0, 0,
     GET("cidr/stats"), .format = format_cidr_stats},
    {"cleanup", NULL, "[keyspace] [tables...]",
     "Remove the data of ranges that this node no longer owns", 0, -1, .run = run_cleanup},
    {"clearsnapshot", NULL,
     "-t tag | --all [--older-than time | --older-than-timestamp time] [keyspaces...]",
     "Remove snapshots", 0, -1, .run = run_clear_snapshot},
    {"clientstats", NULL, "[--all] [--by-protocol] [--client-options]",
     "Print the connected clients", 0, 0, .run = run_client_stats},
    {"compact", NULL,
     "[-s | -st token -et token | --partition key] [keyspace] [tables...] | --user-defined "
     "files...",
     "Run a major compaction, or compact a token range, a partition or the given SSTables", 0, -1,
     .run = run_compact},
    {"compactionhistory", NULL, "[-F json|yaml]", "Print the compaction history of the last week",
     0, 0, GET("compactionhistory"), .run = run_formatted},
    {"compactionstats", NULL, "[-H] [-V]", "Print statistics on compactions", 0, 0,
     GET("compactionstats"), .run = run_formatted},
    {"datapaths", NULL, "[-F json|yaml] [keyspace.table...]",
     "Print the data directories of tables", 0, -1, GET("datapaths"), .run = run_datapaths},
    {"decommission", NULL, "[-f]",
     "Stream this node's data to the other nodes and leave the ring; -f: even below the "
     "replication factor",
     0, 0, .run = run_decommission},
    {"deletebackup", NULL, "<name> [--now | --undo]", "Delete a backup from backup_destination", 0,
     1, .run = run_delete_backup},
    {"denylist", NULL,
     "add|remove [--hex-format] <keyspace> <table> <key> | list [keyspace [table]] | reload | "
     "enable | disable",
     "Block partitions for clients in the whole cluster; enable and disable act on this node", 1, 4,
     .run = run_denylist},
    {"describecluster", NULL, "",
     "Print the name, snitch, partitioner and schema versions of the "
     "cluster",
     0, 0, .run = run_describe_cluster},
    {"describering",
     NULL,
     "<keyspace>",
     "Print the token ranges of a keyspace",
     1,
     1,
     GET("describering"),
     {"keyspace"},
     format_describering,
     run_nodes},
    {"diagnose", NULL,
     "[--history | --at time | [--since time] [--until time] | --accept-loss keyspace]",
     "Print the problems of the cluster, such as why it is slow; exit with 3 if there are any", 0,
     0, .run = run_diagnose},
    {"disableauditlog", NULL, "", "Disable the audit log", 0, 0, POST("audit/disable")},
    {"disablebackup", NULL, "", "Stop incremental backups", 0, 0, POST("backup/disable")},
    {"disableautocompaction",
     NULL,
     "[keyspace] [tables...]",
     "Disable automatic compaction",
     0,
     -1,
     POST("compaction/disable"),
     {"keyspace", "table"}},
    {"disablebinary", NULL, "[-f]", "Stop listening for CQL clients", 0, 0,
     .run = run_disable_binary},
    {"disablegossip", NULL, "", "Disable gossip, so that the other nodes mark this one as down", 0,
     0, POST("gossip/disable")},
    {"disablehandoff", NULL, "", "Disable hinted handoff", 0, 0, POST("hints/disable")},
    {"disablehintsfordc",
     NULL,
     "<datacenter>",
     "Disable hinted handoff for a data center",
     1,
     1,
     POST("hints/disable"),
     {"datacenter"}},
    {"disableoldprotocolversions", NULL, "", "Refuse clients that use older protocol versions", 0,
     0, POST("binary/old/disable")},
    {"disablethrift", NULL, "", "Stop listening for Thrift clients", 0, 0, POST("thrift/disable")},
    {"drain", NULL, "", "Stop accepting writes and flush all tables, before a restart", 0, 0,
     POST("drain")},
    {"dropcidrgroup", NULL, "<group>", "Delete a CIDR group", 1, 1, POST("cidr/drop"),
     .params = {"group"}, .format = format_cidr_dropped},
    {"enableauditlog", NULL, "[options]", "Enable the audit log, or replace its options", 0, 0,
     .run = run_enable_audit_log},
    {"enablebackup", NULL, "",
     "Enable incremental backups: link every flushed SSTable into backups/", 0, 0,
     POST("backup/enable")},
    {"enableautocompaction",
     NULL,
     "[keyspace] [tables...]",
     "Enable automatic compaction",
     0,
     -1,
     POST("compaction/enable"),
     {"keyspace", "table"}},
    {"enablebinary", NULL, "", "Listen for CQL clients again", 0, 0, POST("binary/enable")},
    {"enablegossip", NULL, "", "Gossip again", 0, 0, POST("gossip/enable")},
    {"enablehandoff", NULL, "", "Enable hinted handoff", 0, 0, POST("hints/enable")},
    {"enablehintsfordc",
     NULL,
     "<datacenter>",
     "Enable hinted handoff for a data center",
     1,
     1,
     POST("hints/enable"),
     {"datacenter"}},
    {"enableoldprotocolversions", NULL, "", "Accept clients that use older protocol versions", 0, 0,
     POST("binary/old/enable")},
    {"enablethrift", NULL, "", "Listen for Thrift clients again", 0, 0, POST("thrift/enable")},
    {"failuredetector", NULL, "", "Print the failure detector's phi value for each node", 0, 0,
     GET("failuredetector"), .format = format_failuredetector, .run = run_nodes},
    {"flush",
     NULL,
     "[keyspace] [tables...]",
     "Write memtables to disk",
     0,
     -1,
     POST("flush"),
     {"keyspace", "table"}},
    {"forcecompact", NULL, "<keyspace> <table> <keys...>",
     "Compact partitions and purge their tombstones regardless of gc_grace_seconds; repair them "
     "first",
     3, -1, .run = run_force_compact},
    {"forgetsetting",
     NULL,
     "<name>",
     "Drop a setting that the dashboard has kept, and return to the value of cassandra.yaml",
     1,
     1,
     POST("settings/forget"),
     {"name"}},
    {"garbagecollect", NULL, "[-g ROW|CELL] [keyspace] [tables...]",
     "Rewrite SSTables without deleted and overwritten data", 0, -1, .run = run_collect_garbage},
    {"gcstats", NULL, "",
     "Print garbage collection statistics; always zero, because there is no JVM", 0, 0, GET("info"),
     .format = format_gcstats},
    {"getauditlog", NULL, "", "Print the options of the audit log", 0, 0, GET("audit"),
     .format = format_audit_log},
    {"getauthcacheconfig", NULL, "--cache-name name",
     "Print the settings of a cache of roles, permissions or credentials", 0, 0,
     .run = run_get_auth_cache_config},
    {"getautorepairconfig", NULL, "", "Print the settings of automatic repair", 0, 0,
     GET("settings"), .format = format_auto_repair_config},
    {"getcidrgroupsofip", NULL, "<address>", "Print the CIDR groups of an IP address", 1, 1,
     GET("cidr/groups"), .params = {"ip"}, .format = format_cidr_groups},
    {"getclustersecret", NULL, "", "Print the cluster_secret for a new node", 0, 0,
     GET("cluster-secret"), .format = format_cluster_secret},
    {"getcompactionthreshold",
     NULL,
     "<keyspace> <table>",
     "Print the compaction thresholds of a table",
     2,
     2,
     GET("tables"),
     {"keyspace", "table"},
     format_compaction_threshold},
    {"getcompactionthroughput", NULL, "[-d]", "Print the compaction throughput limit", 0, 0,
     .run = run_get_compaction_limit},
    {"getconcurrentcompactors", NULL, "", "Print the number of concurrent compactors", 0, 0,
     GET("compactionstats"), .format = format_concurrent_compactors},
    {"getdefaultrf", NULL, "", "Print the default replication factor of keyspaces", 0, 0,
     GET("settings"), .format = format_default_rf},
    {"getendpoints",
     NULL,
     "<keyspace> <table> <key>",
     "Print the replicas of a key",
     3,
     3,
     GET("endpoints"),
     {"keyspace", "table", "key"},
     format_endpoints,
     run_nodes},
    {"getguardrailsconfig", NULL, "[-c category] [--expand] [guardrail]", "Print the guardrails", 0,
     1, .run = run_get_guardrails},
    {"getinterdcstreamthroughput", NULL, "[-d | -m | -e]",
     "Print the throughput limit for streams to other data centers", 0, 0,
     .run = run_get_stream_limit},
    {"getlogginglevels", NULL, "", "Print the log level", 0, 0, GET("info"),
     .format = format_logging_levels},
    {"getmaxhintwindow", NULL, "", "Print the maximum hint window", 0, 0, GET("hints"),
     .format = format_hint_window},
    {"getseeds", NULL, "", "Print the configured seeds, except this node", 0, 0, GET("settings"),
     .format = format_seeds},
    {"getsstables", NULL, "[--hex-format] [-l] <keyspace> <table> <key>",
     "Print the SSTables that hold a key", 3, 3, .run = run_get_sstables},
    {"getstreamthroughput", NULL, "[-d | -m | -e]", "Print the throughput limit for streams", 0, 0,
     .run = run_get_stream_limit},
    {"gettimeout", NULL, "<type>",
     "Print a request timeout: read, range, write, counterwrite, cascontention, truncate or misc "
     "(which has no effect)",
     1, 1, .run = run_get_timeout},
    {"gettraceprobability", NULL, "", "Print the trace probability", 0, 0, GET("info"),
     .format = format_trace_probability},
    {"gossipinfo", NULL, "[-r]", "Print the gossip state of each node", 0, 0, GET("gossipinfo"),
     .format = format_gossipinfo, .run = run_nodes},
    {"help", NULL, "[command]", "Print the list of commands, or the usage of one", 0, 1,
     .run = run_help},
    {"import", NULL, "[-cd] [-e] [-q] [-f] <keyspace> <table> <directory...>",
     "Import SSTables from directories on the node into a table", 3, -1, .run = run_import},
    {"info", NULL, "[-T|--tokens]", "Print a summary of the node (load, uptime, ...)", 0, 0,
     GET("info"), .run = run_info},
    {"invalidatecidrpermissionscache", NULL, "",
     "Invalidate the cached roles, permissions and CIDR rules", 0, -1, POST("auth/forget"),
     .format = format_cidr_invalidated},
    {"invalidatecountercache", NULL, "", "No effect: there is no counter cache", 0, 0, NO_EFFECT},
    {"invalidatecredentialscache", NULL, "",
     "Invalidate the cached roles, credentials and permissions", 0, -1, POST("auth/forget")},
    {"invalidatejmxpermissionscache", NULL, "", "No effect: there is no JMX permissions cache", 0,
     -1, NO_EFFECT},
    {"invalidatekeycache", NULL, "", "Invalidate the key cache", 0, 0, POST("keycache/clear")},
    {"invalidatenetworkpermissionscache", NULL, "",
     "Invalidate the cached roles, credentials and permissions", 0, -1, POST("auth/forget")},
    {"invalidatepermissionscache", NULL, "",
     "Invalidate the cached roles, credentials and permissions", 0, -1, POST("auth/forget")},
    {"invalidaterolescache", NULL, "", "Invalidate the cached roles, credentials and permissions",
     0, -1, POST("auth/forget")},
    {"invalidaterowcache", NULL, "", "Invalidate the row cache", 0, 0, POST("rowcache/clear")},
    {"listcidrgroups", NULL, "[group]", "Print the CIDR groups, or the networks of one", 0, 1,
     GET("cidr/groups"), .params = {"group"}, .format = format_cidr_groups},
    {"listpendinghints", NULL, "", "Print the pending hints by target node", 0, 0, GET("hints"),
     .run = run_pending_hints},
    {"join", NULL, "", "Join the ring after a start with join_ring=false", 0, 0, POST("join")},
    {"listbackups", NULL, "", "Print the backups in backup_destination", 0, 0, GET("backups"),
     .format = format_backups},
    {"listsnapshots", NULL, "[-nt] [-e]", "Print all snapshots and their sizes", 0, 0,
     .run = run_list_snapshots},
    {"move", NULL, "<token>", "Move this node to a new token; it must have a single token", 1, 1,
     .run = run_move},
    {"netstats", NULL, "[-H] [host]",
     "Print the streams and messages of the node; with a host, only the streams to and from it", 0,
     1, GET("netstats"), .run = run_netstats},
    {"operations", NULL, "[cancel <id>]",
     "Print the backups, restores, restarts and ring changes of the cluster, or cancel one", 0, 2,
     .run = run_operations},
    {"pausehandoff", NULL, "", "Pause the delivery of hints", 0, 0, POST("hints/pause")},
    {"profileload", "toppartitions",
     "[-k number] [-s capacity] [-a samplers] [-i ms | -t | -l] [<keyspace> <table>] [ms]",
     "Sample the most read and written partitions (default: for 10000 ms)", 0, 3,
     .run = run_profile_load},
    {"proxyhistograms", NULL, "",
     "Print the latency histograms of the requests that this node coordinated", 0, 0,
     GET("latencies"), .format = format_proxyhistograms},
    {"rangekeysample", NULL, "", "Print the tokens of a sample of this node's keys", 0, 0,
     GET("rangekeysample"), .format = format_rangekeysample},
    {"recompress_sstables",
     NULL,
     "[keyspace] [tables...]",
     "Rewrite the SSTables whose compression differs from their table's options",
     0,
     -1,
     POST("recompress"),
     {"keyspace", "table"}},
    {"rebuild", NULL,
     "[-ks keyspace [-ts ranges]] [-s addresses] [--exclude-local-dc] [datacenter]",
     "Stream this node's ranges from other replicas", 0, 1, .run = run_rebuild},
    {"rebuild_index",
     NULL,
     "<keyspace> <table> [indexes...]",
     "Rebuild secondary indexes of a table",
     2,
     -1,
     POST("rebuild_index"),
     {"keyspace", "table", "index"}},
    {"refresh", NULL, "[-e] [-q] [-f] <keyspace> <table>",
     "Load the SSTables in a table's upload/ directory", 2, 2, .run = run_refresh},
    {"refreshsizeestimates", NULL, "", "Discard what clients wrote to the size estimates", 0, 0,
     POST("estimates/refresh")},
    {"reloadcidrgroupscache", NULL, "", "Invalidate the cached roles, permissions and CIDR rules",
     0, 0, POST("auth/forget"), .format = format_cidr_reloaded},
    {"reloadlocalschema", NULL, "", "No effect: the schema always matches the schema tables", 0, 0,
     NO_EFFECT},
    {"reloadseeds", NULL, "", "Read the seeds from cassandra.yaml again", 0, 0,
     .run = run_reload_seeds},
    {"reloadssl", NULL, "", "Reload the TLS keys and certificates for new connections", 0, 0,
     POST("ssl/reload")},
    {"reloadtriggers", NULL, "", "No effect: triggers are not supported", 0, 0, NO_EFFECT},
    {"relocatesstables", NULL, "[keyspace] [tables...]",
     "No effect: a node uses one data directory", 0, -1, GET("datapaths"),
     .params = {"keyspace", "table"}},
    {"removenode", "removetoken", "<status|force|host id>",
     "Remove a dead node and restore its replicas; show the status of a removal, or force it", 1, 1,
     .run = run_removenode},
    {"repair", NULL,
     "[-pr] [-local | -dc name | -hosts address] [-st token -et token] [-seq | -dcpar] [-j tables] "
     "[-prv] [keyspace] [tables...]",
     "Run an anti-entropy repair of this node's ranges", 0, -1, .run = run_repair},
    {"repair_admin", NULL,
     "list [-a] | cancel [-f] --session id | summarize-repaired [-v] [keyspace] [tables...]",
     "List or cancel running repairs, or print when tables were last repaired", 0, -1,
     .run = run_repair_admin},
    {"resetlocalschema", NULL, "", "No effect: nodes resolve schema disagreements automatically", 0,
     0, NO_EFFECT},
    {"restore", NULL,
     "[--keyspace ks | --table ks.table] [--as name] [--at time] [--merge | --replace] "
     "[--allow-missing] [--dry-run] [name] | --abandon",
     "Restore a backup, or a point in time, into this cluster", 0, 1, .run = run_restore},
    {"resumehandoff", NULL, "", "Resume the delivery of hints", 0, 0, POST("hints/resume")},
    {"ring",
     NULL,
     "[keyspace]",
     "Print every token and its node",
     0,
     1,
     GET("ring"),
     {"keyspace"},
     format_ring,
     run_nodes},
    {"scrub", NULL, "[-ns] [-s] [keyspace] [tables...]",
     "Rewrite SSTables, discarding corrupt data", 0, -1, .run = run_scrub},
    {"setauthcacheconfig", NULL, "--cache-name name [options]",
     "Change a cache of roles, permissions or credentials until the next start", 0, 0,
     .run = run_set_auth_cache_config},
    {"setautorepairconfig", NULL, "[-t type] <name> <value>",
     "Set enabled, min_repair_interval, repair_check_interval or core_share of automatic repair "
     "until the next start",
     2, 2, .run = run_set_auto_repair_config},
    {"setdefaultrf", NULL, "<factor>",
     "Set the default replication factor of keyspaces until the next start", 1, 1,
     .run = run_set_default_rf},
    {"setguardrailsconfig", NULL, "<guardrail> <value...>",
     "Set a guardrail until the next start; a threshold takes the failure and then the warning "
     "limit; null: none",
     2, -1, .run = run_set_guardrails},
    {"sethintedhandoffthrottlekb",
     NULL,
     "<KB/s>",
     "Set the hinted handoff throttle until the next start; 0: no limit",
     1,
     1,
     POST("hints/limit"),
     {"throttle_kib"}},
    {"setlogginglevel", NULL, "[class] [level]",
     "Set the log level of all classes: DEBUG, INFO, WARN or ERROR; without a level, restore the "
     "configured one",
     0, 2, .run = run_set_logging_level},
    {"setmaxhintwindow",
     NULL,
     "<ms>",
     "Set the maximum hint window until the next start",
     1,
     1,
     POST("hints/limit"),
     {"max_window_ms"}},
    {"snapshot", NULL, "[-t tag] [-cf table | -kt ks.table,...] [-sf] [--ttl time] [keyspaces...]",
     "Take a snapshot", 0, -1, .run = run_snapshot},
    {"setcachecapacity",
     NULL,
     "<key MB> <row MB> [counter MB]",
     "Set the cache sizes until the next start; there is no counter cache",
     2,
     3,
     POST("cache/capacity"),
     {"keys_mib", "rows_mib", "counters_mib"}},
    {"setcachekeystosave",
     NULL,
     "<key> <row> [counter]",
     "Set how many keys of each cache are saved, until the next start; 0: all",
     2,
     3,
     POST("cache/save"),
     {"keys", "rows", "counters"}},
    {"setcompactionthreshold", NULL, "<keyspace> <table> <min> <max>",
     "Set the compaction thresholds of a table until the next start", 4, 4,
     .run = run_set_compaction_threshold},
    {"setcompactionthroughput",
     NULL,
     "<MB/s>",
     "Set the compaction throughput limit until the next start; 0: no limit",
     1,
     1,
     POST("compaction/limit"),
     {"mib_per_s"}},
    {"setconcurrentcompactors",
     NULL,
     "<number>",
     "Set the number of concurrent compactors until the next start",
     1,
     1,
     POST("compaction/limit"),
     {"concurrent"}},
    {"setinterdcstreamthroughput", NULL, "<Mb/s> | -m <MiB/s>",
     "Set the throughput limit for streams to other data centers until the next start; 0: no limit",
     1, 1, .run = run_set_stream_limit},
    {"setstreamthroughput", NULL, "<Mb/s> | -m <MiB/s>",
     "Set the throughput limit for streams until the next start; 0: no limit", 1, 1,
     .run = run_set_stream_limit},
    {"settimeout", NULL, "<type> <ms>",
     "Set a request timeout (see gettimeout) until the next start", 2, 2, .run = run_set_timeout},
    {"settraceprobability",
     NULL,
     "<0..1>",
     "Set the trace probability until the next start; 0: no requests, 1: all",
     1,
     1,
     POST("tracing"),
     {"probability"}},
    {"status",
     NULL,
     "[keyspace]",
     "Print the state, load, ownership and host ID of each node",
     0,
     1,
     GET("status"),
     {"keyspace"},
     format_status,
     run_nodes},
    {"statusbackup",
     NULL,
     "",
     "Print whether incremental backups are enabled",
     0,
     0,
     GET("info"),
     {"backups_active"},
     .run = run_running},
    {"statusautocompaction", NULL, "[-a] [keyspace] [tables...]",
     "Print whether automatic compaction is enabled", 0, -1, .run = run_status_auto_compaction},
    {"statusbinary",
     NULL,
     "",
     "Print whether the node listens for CQL clients",
     0,
     0,
     GET("info"),
     {"native_active"},
     .run = run_running},
    {"statusgossip",
     NULL,
     "",
     "Print whether gossip is enabled",
     0,
     0,
     GET("info"),
     {"gossip_active"},
     .run = run_running},
    {"statushandoff", NULL, "", "Print whether hinted handoff is enabled", 0, 0, GET("hints"),
     .format = format_handoff},
    {"statusthrift",
     NULL,
     "",
     "Print whether the node listens for Thrift clients",
     0,
     0,
     GET("info"),
     {"thrift_active"},
     .run = run_running},
    {"stop", NULL, "[type] | -id id",
     "Stop the compactions of a type (COMPACTION, CLEANUP, SCRUB, ...), or one by its id from "
     "compactionstats",
     0, 1, .run = run_stop_compaction},
    {"stopdaemon", NULL, "", "Stop the node", 0, 0, POST("stop"), .run = run_stop},
    {"tablehistograms", "cfhistograms", "[<keyspace> <table> | <keyspace.table>]",
     "Print the latency and partition size histograms of a table", 0, 2, .run = run_histograms},
    {"tablestats", "cfstats",
     "[-F json|yaml] [-H] [-i] [-l] [-s key] [-t number] [keyspace[.table]...]",
     "Print statistics on tables", 0, -1, GET("tables"), .run = run_tables},
    {"tpstats", NULL, "[-F json|yaml]", "Print usage of thread pools", 0, 0, GET("tpstats"),
     .run = run_formatted},
    {"truncatehints",
     NULL,
     "[address...]",
     "Delete all hints, or those for some nodes",
     0,
     -1,
     POST("hints/truncate"),
     {"host"}},
    {"updatecidrgroup", NULL, "<group> <cidr>...", "Create a CIDR group, or replace its networks",
     2, -1, POST("cidr/update"), .params = {"group", "cidr"}},
    {"upgradesstables", NULL, "[-a] [-t ms] [keyspace] [tables...]",
     "Rewrite the SSTables of older formats", 0, -1, .run = run_upgrade},
    {"verify", NULL, "[-e | -q] [-c] [-d] [-t] [keyspace] [tables...]",
     "Verify the checksums and the structure of SSTables", 0, -1, .run = run_verify},
    {"viewbuildstatus", NULL, "<keyspace> <view> | <keyspace.view>",
     "Print whether every node has built a materialized view", 1, 2, .run = run_view_build_status},
    {"verifybackup", NULL, "[name]", "Check every object of a backup (default: the newest)", 0, 1,
     .run = run_verify_backup},
    {"version", NULL, "[-v]", "Print the version of Cassandra that the node is compatible with", 0,
     0, GET("version"), .run = run_version},
};
enum { N_COMMANDS = sizeof commands / sizeof *commands };

const command *command_find(const char *name)
{
    for (size_t i = 0; i < N_COMMANDS; i++) {
        const command *c = &commands[i];
        if (strcasecmp(c->name, name) == 0 || (c->alias && strcasecmp(c->alias, name) == 0))
            return c;
    }
    return NULL;
}

int command_run(session *s, err_info *err)
{
    const command *c = s->command;
    int n = s->options->n_args;
    if (n < c->min_args)
        return err_set(err, ERR_INVALID, "%s needs %s", c->name, c->args);
    if (c->max_args >= 0 && n > c->max_args)
        return err_set(err, ERR_INVALID, "%s takes %s", c->name,
                       *c->args ? c->args : "no arguments");
    return (c->run ? c->run : run_plain)(s, err);
}

bool command_has(const char *names, const char *name)
{
    const command *c = command_find(name);
    const char *word = c ? c->name : name;
    size_t n = strlen(word);
    for (const char *p = names; (p = strstr(p, word)); p += n)
        if ((p == names || p[-1] == ' ') && (!p[n] || p[n] == ' '))
            return true;
    return false;
}

void commands_near(nearest *n)
{
    for (size_t i = 0; i < N_COMMANDS; i++) {
        nearest_try(n, commands[i].name);
        if (commands[i].alias)
            nearest_try(n, commands[i].alias);
    }
}

/* ---- help ---- */

/* Those of one command, or of all. */
static void put_options(buf *out, const char *of)
{
#define X(field, s, l, has, commands, text)                                                        \
    if (of ? *(commands) && command_has(commands, of) : !*(commands)) {                            \
        char head[80];                                                                             \
        snprintf(head, sizeof head, "-%s,--%s%s", s, l, (has) ? " <arg>" : "");                    \
        buf_printf(out, "  %-31s  %s\n", head, text);                                              \
    }
    NODETOOL_OPTIONS(X)
#undef X
}

static void put_command(const command *c, buf *out)
{
    char *head autofree = xprintf("%s%s%s%s%s", c->name, c->alias ? "|" : "",
                                  c->alias ? c->alias : "", *c->args ? " " : "", c->args);
    buf_printf(out, "  %-31s  %s\n", head, c->what);
}

void commands_help(buf *out)
{
    buf_str(out, "usage: nodetool [options] <command> [arguments]\n\nOptions\n");
    put_options(out, NULL);
    buf_str(out, "\nAvailable commands (nodetool help <command> has their options)\n");
    for (size_t i = 0; i < N_COMMANDS; i++)
        put_command(&commands[i], out);
}

void command_help(const command *c, buf *out)
{
    put_command(c, out);
    put_options(out, c->name);
    options_missing_help(c->name, out);
}
