/* format_node.c: one node: versions, load, pools, streams. */
#include <stdio.h>

#include "base/arena.h"
#include "tools/nodetool/format.h"

void format_version(buf *out, const json_t *version)
{
    buf_printf(out, "ReleaseVersion: %s\n", field_str(version, "release_version"));
}

/* ---- info ---- */

static void put_line(buf *out, const char *name, const char *value)
{
    buf_printf(out, "%-23s: %s\n", name, value);
}

static void put_bool(buf *out, const char *name, const json_t *info, const char *field)
{
    put_line(out, name, field_bool(info, field) ? "true" : "false");
}

static void put_number(buf *out, const char *name, const json_t *info, const char *field)
{
    buf_printf(out, "%-23s: %lld\n", name, field_int(info, field));
}

static void put_tokens(buf *out, const json_t *tokens, bool all)
{
    size_t n = json_array_size(tokens);
    if (n == 0)
        put_line(out, "Token", "(node is not joined to the cluster)");
    if (n > 1 && !all) {
        buf_printf(out, "%-23s: (invoke with -T/--tokens to see all %zu tokens)\n", "Token", n);
        return;
    }
    for (size_t i = 0; i < n; i++)
        put_line(out, "Token", json_string_value(json_array_get(tokens, i)));
}

static void put_cache(buf *out, const char *name, const json_t *cache)
{
    long long hits = field_int(cache, "hits"), requests = field_int(cache, "requests");
    char size[32], capacity[32], rate[24] = "NaN";
    format_size(field_real(cache, "size_bytes"), size);
    format_size(field_real(cache, "capacity_bytes"), capacity);
    if (requests)
        snprintf(rate, sizeof rate, "%.3f", (double)hits / (double)requests);
    buf_printf(out,
               "%-23s: entries %lld, size %s, capacity %s, %lld hits, %lld requests, %s recent hit "
               "rate, %lld save period in seconds\n",
               name, field_int(cache, "entries"), size, capacity, hits, requests, rate,
               field_int(cache, "save_period_s"));
}

void format_info(buf *out, const json_t *info, bool all_tokens)
{
    static const double mb = 1024 * 1024;
    char load[32];
    put_line(out, "ID", field_str(info, "host_id"));
    put_bool(out, "Gossip active", info, "gossip_active");
    put_bool(out, "Thrift active", info, "thrift_active");
    put_bool(out, "Native Transport active", info, "native_active");
    format_size(field_real(info, "load_bytes"), load);
    put_line(out, "Load", load);
    put_number(out, "Generation No", info, "generation");
    put_number(out, "Uptime (seconds)", info, "uptime_s");
    buf_printf(out, "%-23s: %.2f / %.2f\n", "Heap Memory (MB)",
               field_real(info, "memory_bytes") / mb, field_real(info, "memory_total_bytes") / mb);
    put_line(out, "Data Center", field_str(info, "datacenter"));
    put_line(out, "Rack", field_str(info, "rack"));
    put_number(out, "Exceptions", info, "exceptions");
    put_cache(out, "Key Cache", json_object_get(info, "key_cache"));
    put_cache(out, "Row Cache", json_object_get(info, "row_cache"));
    put_tokens(out, json_object_get(info, "tokens"), all_tokens);
    const json_t *skew = json_object_get(info, "clock_skew");
    if (skew)
        buf_printf(out, "%-23s: %+.3f s at /%s\n", "Largest Clock Skew",
                   field_real(skew, "offset_s"), field_str(skew, "address"));
}

void format_running(buf *out, const json_t *info, const char *field)
{
    buf_str(out, field_bool(info, field) ? "running\n" : "not running\n");
}

void format_logging_levels(buf *out, const json_t *info)
{
    buf_printf(out, "\n%-50s%10s\n", "Logger Name", "Log Level");
    buf_printf(out, "%-50s%10s\n", "ROOT", field_str(info, "log_level"));
}

/* As Java prints it: 0.0, 0.25, 1.0. */
void format_trace_probability(buf *out, const json_t *info)
{
    char text[32];
    snprintf(text, sizeof text, "%.15g", field_real(info, "trace_probability"));
    buf_printf(out, "Current trace probability: %s%s\n", text, strpbrk(text, ".e") ? "" : ".0");
}

/* ---- pools ---- */

enum { POOL_COLUMNS = 6 };
static const struct {
    const char *title, *key, *field;
} pool_counts[POOL_COLUMNS - 1] = {
    {"Active", "ActiveTasks", "active"},
    {"Pending", "PendingTasks", "pending"},
    {"Completed", "CompletedTasks", "completed"},
    {"Blocked", "CurrentlyBlockedTasks", "blocked"},
    {"All time blocked", "TotalBlockedTasks", "all_time_blocked"},
};

static void put_pools(buf *out, const json_t *pools)
{
    const char *row[POOL_COLUMNS] = {"Pool Name"};
    text_table t;
    size_t i;
    json_t *p;
    for (size_t k = 1; k < POOL_COLUMNS; k++)
        row[k] = pool_counts[k - 1].title;
    text_table_begin(&t, row, POOL_COLUMNS);
    json_array_foreach(pools, i, p)
    {
        row[0] = field_str(p, "name");
        for (size_t k = 1; k < POOL_COLUMNS; k++)
            row[k] = arena_printf(&t.arena, "%lld", field_int(p, pool_counts[k - 1].field));
        text_table_add(&t, row);
    }
    text_table_end(&t, out);
}

/* How long what was dropped had waited nobody measures. */
static void put_dropped(buf *out, const json_t *dropped)
{
    enum { COLUMNS = 6 };
    static const char *const head[COLUMNS] = {"Message type", "Dropped    ", "50%     ",
                                              "95%     ",     "99%     ",    "Max"};
    const char *type;
    json_t *count;
    text_table t;
    text_table_begin(&t, head, COLUMNS);
    json_object_foreach((json_t *)dropped, type, count)
    {
        const char *number = arena_printf(&t.arena, "%lld", json_integer_value(count));
        text_table_add(&t, (const char *[]){type, number, "N/A", "N/A", "N/A", "N/A"});
    }
    text_table_end(&t, out);
}

void format_tpstats(buf *out, const json_t *tpstats)
{
    put_pools(out, json_object_get(tpstats, "pools"));
    buf_str(out, "\nLatencies waiting in queue (micros) per dropped message types\n");
    put_dropped(out, json_object_get(tpstats, "dropped"));
}

json_t *tpstats_object(const json_t *tpstats)
{
    json_t *pools = json_object(), *p;
    size_t i;
    json_array_foreach(json_object_get(tpstats, "pools"), i, p)
    {
        json_t *pool = json_object();
        for (size_t k = 0; k < POOL_COLUMNS - 1; k++)
            json_object_set_new(pool, pool_counts[k].key,
                                json_integer(field_int(p, pool_counts[k].field)));
        json_object_set_new(pools, field_str(p, "name"), pool);
    }
    return json_pack("{s:o, s:O, s:{}}", "ThreadPools", pools, "DroppedMessage",
                     json_object_get(tpstats, "dropped"), "WaitLatencies");
}

/* ---- streams ---- */

static void put_messages(buf *out, const char *name, const json_t *m)
{
    buf_printf(out, "%-25s%10s%10lld%15lld%10lld\n", name, "n/a", field_int(m, "pending"),
               field_int(m, "completed"), field_int(m, "dropped"));
}

typedef struct transfer {
    long long files, files_done, bytes, bytes_done;
} transfer;

/* A table counts as a file. */
static transfer sum_with(const json_t *streams, const char *peer, bool sending)
{
    transfer t = {0};
    size_t i;
    json_t *s;
    json_array_foreach(streams, i, s)
    {
        long long done = field_int(s, "bytes"), all = field_int(s, "total_bytes");
        if (strcmp(field_str(s, "peer"), peer) != 0 || field_bool(s, "sending") != sending)
            continue;
        t.files++;
        t.files_done += done == all;
        t.bytes += all;
        t.bytes_done += done;
    }
    return t;
}

static double percent(long long part, long long whole)
{
    return whole ? 100.0 * (double)part / (double)whole : 100;
}

static const char *bytes_text(long long n, bool human, char out[32])
{
    if (human)
        format_size((double)n, out);
    else
        snprintf(out, 32, "%lld bytes", n);
    return out;
}

static void put_streams_with(buf *out, const json_t *streams, const char *peer, bool sending,
                             bool human)
{
    transfer t = sum_with(streams, peer, sending);
    size_t i;
    json_t *s;
    char all_text[32], done_text[32];
    if (!t.files)
        return;
    buf_printf(out,
               "        %s %lld files, %s total. Already %s %lld files (%.2f%%), %s total "
               "(%.2f%%)\n",
               sending ? "Sending" : "Receiving", t.files, bytes_text(t.bytes, human, all_text),
               sending ? "sent" : "received", t.files_done, percent(t.files_done, t.files),
               bytes_text(t.bytes_done, human, done_text), percent(t.bytes_done, t.bytes));
    json_array_foreach(streams, i, s)
    {
        long long done = field_int(s, "bytes"), all = field_int(s, "total_bytes");
        if (!strcmp(field_str(s, "peer"), peer) && field_bool(s, "sending") == sending)
            buf_printf(out, "            %s %lld/%lld bytes (%.0f%%) %s /%s\n",
                       field_str(s, "table"), done, all, percent(done, all),
                       sending ? "sent to" : "received from", peer);
    }
}

static bool is_first_with(const json_t *streams, size_t at)
{
    const char *peer = field_str(json_array_get(streams, at), "peer");
    for (size_t i = 0; i < at; i++)
        if (!strcmp(field_str(json_array_get(streams, i), "peer"), peer))
            return false;
    return true;
}

static void put_streams(buf *out, const json_t *streams, bool human)
{
    size_t i;
    const json_t *s;
    if (!json_array_size(streams))
        buf_printf(out, "Not sending any streams.\n");
    else
        buf_printf(out, "%s\n", field_str(json_array_get(streams, 0), "description"));
    json_array_foreach(streams, i, s)
    {
        if (!is_first_with(streams, i))
            continue;
        buf_printf(out, "    /%s\n", field_str(s, "peer"));
        put_streams_with(out, streams, field_str(s, "peer"), false, human);
        put_streams_with(out, streams, field_str(s, "peer"), true, human);
    }
}

static void put_limit(buf *out, const char *what, const json_t *netstats, const char *field)
{
    double rate = field_real(netstats, field) / 125000;
    if (rate > 0)
        buf_printf(out, "Current %s throughput: %.0f Mb/s\n", what, rate);
    else
        buf_printf(out, "Current %s throughput: unlimited\n", what);
}

void format_stream_throughput(buf *out, const json_t *netstats)
{
    put_limit(out, "stream", netstats, "stream_bytes_per_s");
}

void format_inter_dc_stream_throughput(buf *out, const json_t *netstats)
{
    put_limit(out, "inter-datacenter stream", netstats, "inter_dc_stream_bytes_per_s");
}

void format_netstats(buf *out, const json_t *netstats, bool human)
{
    const json_t *repair = json_object_get(netstats, "read_repair");
    buf_printf(out, "Mode: %s\n", field_str(netstats, "mode"));
    put_streams(out, json_object_get(netstats, "streams"), human);
    if (json_is_string(json_object_get(netstats, "owed")))
        buf_printf(out, "%s\n", field_str(netstats, "owed"));
    buf_printf(out,
               "Read Repair Statistics:\nAttempted: %lld\nMismatch (Blocking): %lld\n"
               "Mismatch (Background): %lld\n",
               field_int(repair, "attempted"), field_int(repair, "mismatch_blocking"),
               field_int(repair, "mismatch_background"));
    buf_printf(out, "%-25s%10s%10s%15s%10s\n", "Pool Name", "Active", "Pending", "Completed",
               "Dropped");
    put_messages(out, "Large messages", json_object_get(netstats, "large_messages"));
    put_messages(out, "Small messages", json_object_get(netstats, "small_messages"));
    put_messages(out, "Gossip messages", json_object_get(netstats, "gossip_messages"));
}
