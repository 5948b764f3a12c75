#include "server/admin/monitor/verdict/findings.h"

#include "base/unicode.h"
#include "server/inspect/top_partitions.h"
#include "server/observe/statement_stats.h"

/* A finding while it is put into words. */
typedef struct wording {
    arena *a;
    const symptom *s;
    const char *table;     /* "keyspace.table" */
    const char *partition; /* "partition KEY", or "one partition" if the key is hidden */
    const char *nodes;     /* "node ADDRESS" or "3 nodes" */
    const char *text, *evidence, *advice;
} wording;

/* ---- figures ---- */

const char *count_text(arena *a, uint64_t n)
{
    const char *text = "";
    for (; n >= 1000; n /= 1000)
        text = arena_printf(a, ",%03u%s", (unsigned)(n % 1000), text);
    return arena_printf(a, "%u%s", (unsigned)n, text);
}

const char *size_text(arena *a, uint64_t n)
{
    return n >> 30   ? arena_printf(a, "%.1f GiB", (double)n / (1 << 30))
           : n >> 20 ? arena_printf(a, "%.1f MiB", (double)n / (1 << 20))
                     : arena_printf(a, "%.0f KiB", (double)(n && n < 1024 ? 1024 : n) / (1 << 10));
}

const char *duration_text(arena *a, uint64_t seconds)
{
    unsigned long long s = seconds;
    return s < 120    ? arena_printf(a, "%llu s", s)
           : s < 7200 ? arena_printf(a, "%llu min", s / 60)
                      : arena_printf(a, "%llu h %llu min", s / 3600, s / 60 % 60);
}

const char *nodes_text(arena *a, const json_t *addresses)
{
    size_t n = json_array_size(addresses);
    return n == 1 ? arena_printf(a, "node %s", json_string_value(json_array_get(addresses, 0)))
                  : arena_printf(a, "%zu nodes", n);
}

const char *owed_text(const node *n, const endpoint *e, arena *a)
{
    const member *m = gossip_find(gossiper_state(n->gossiper), e->address);
    bytes why = m ? member_value(m, STATE_OWED) : BYTES_NULL;
    return why.n ? unicode_valid_copy(a, bytes_of(why.p, why.n < 300 ? why.n : 300))
                 : "it has not said why";
}

static const char *time_text(arena *a, uint64_t us)
{
    return arena_printf(a, "%.*f ms", us < 10000, (double)us / 1000);
}

static uint64_t ratio(uint64_t dividend, uint64_t divisor)
{
    return divisor ? dividend / divisor : 0;
}

/* ---- one function for each kind ---- */

static void word_hot(wording *w)
{
    const symptom *s = w->s;
    w->text = arena_printf(w->a, "Table %s has a hot partition.", w->table);
    w->evidence = arena_printf(
        w->a, "On node %s, %s got %u %% of the table's %s: about %s in the last %d s.", s->node,
        w->partition, (unsigned)ratio(100 * s->hot.requests, s->hot.of_table),
        s->hot.are_writes ? "writes" : "reads", count_text(w->a, s->hot.requests), WINDOW_S);
    w->advice = s->hot.are_writes
                    ? "Spread the writes by adding a bucket to the partition key, or have the "
                      "application write less often. More nodes do not help one partition."
                    : "Cache the result in the application, or set row_cache_size and the table's "
                      "option caching. To "
                      "spread the reads, add a bucket to the partition key.";
}

static void word_huge(wording *w)
{
    w->text = arena_printf(w->a, "Table %s has a huge partition.", w->table);
    w->evidence = arena_printf(w->a, "On node %s, %s has %s. partition_size_warn_threshold is %s.",
                               w->s->node, w->partition, size_text(w->a, w->s->huge.bytes),
                               size_text(w->a, w->s->huge.threshold));
    w->advice = "Split it by adding a bucket, such as the day, to the partition key. Or delete the "
                "rows that are no longer needed, and then run nodetool flush and nodetool "
                "garbagecollect on the table, on each of these nodes.";
}

static void word_tombstones(wording *w)
{
    const symptom *s = w->s;
    w->text = arena_printf(w->a, "Reads of table %s go over many tombstones.", w->table);
    const char *where = s->key.p && !s->key.n ? "reads of several partitions" : w->partition;
    w->evidence = arena_printf(
        w->a, "On node %s, %s reads in the last %d s met %s tombstones each, most of them in %s.",
        s->node, count_text(w->a, s->tombstones.reads), WINDOW_S,
        count_text(w->a, ratio(s->tombstones.met, s->tombstones.reads)), where);
    w->advice = "Begin the read behind the deleted rows, with a restriction on the clustering "
                "column. Delete ranges instead of single rows, and write no nulls. After "
                "gc_grace_seconds, nodetool flush and nodetool compact on each of these nodes "
                "purge the tombstones.";
}

static void word_contention(wording *w)
{
    w->text =
        arena_printf(w->a, "Table %s has contention among lightweight transactions.", w->table);
    w->evidence = arena_printf(
        w->a, "On node %s, transactions on %s waited for each other %s times in the last %d s.",
        w->s->node, w->partition, count_text(w->a, w->s->contention.waits), WINDOW_S);
    w->advice = "Transactions on one partition run one after another. Spread them over more "
                "partitions, back off before a retry, or write without a condition.";
}

static void word_compaction(wording *w)
{
    const symptom *s = w->s;
    uint64_t limit = s->compaction.limit_bytes_per_s;
    const char *state =
        !s->compaction.is_enabled ? " Automatic compaction is disabled."
        : limit ? arena_printf(w->a, " compaction_throughput is %s/s.", size_text(w->a, limit))
                : "";
    w->text = arena_printf(w->a, "Compaction of table %s is falling behind.", w->table);
    w->evidence = arena_printf(w->a, "On node %s, %s SSTables wait for a compaction.%s", s->node,
                               count_text(w->a, s->compaction.waiting), state);
    w->advice = !s->compaction.is_enabled
                    ? "Run nodetool enableautocompaction on the node, and check that the table's "
                      "compaction options do not say 'enabled': 'false'."
                    : "Raise the limits with nodetool setcompactionthroughput and "
                      "setconcurrentcompactors. If the backlog stays, write less or add nodes.";
}

static void word_statement(wording *w)
{
    const symptom *s = w->s;
    w->text = arena_printf(w->a, "A filter or scan of table %s reads far more than it returns.",
                           w->table);
    w->evidence = arena_printf(w->a, "In the last %d s, %s calls scanned %s rows and returned %s.",
                               WINDOW_S, count_text(w->a, s->statement.calls),
                               count_text(w->a, s->statement.rows_scanned),
                               count_text(w->a, s->statement.rows_returned));
    w->advice = "Restrict the statement by the primary key, create an index on the filtered "
                "column, or query a materialized view or a second table that has it in its key.";
}

static void word_cpu(wording *w)
{
    const symptom *s = w->s;
    w->text = arena_printf(w->a, "The CPU is saturated on %s.", w->nodes);
    w->evidence = arena_printf(
        w->a,
        "On node %s, the CPU is %u %% busy, and the p99 latency is %s. The node itself uses %u %% "
        "of the machine's CPU time.",
        s->node, (unsigned)s->saturation.busy_percent, time_text(w->a, s->saturation.p99_us),
        (unsigned)s->saturation.own_percent);
    w->advice = "If other programs use the CPU, move them away. Otherwise reduce the statements "
                "that take the most time, or add cores or nodes.";
}

static void word_disk(wording *w)
{
    const symptom *s = w->s;
    w->text = arena_printf(w->a, "The disk is saturated on %s.", w->nodes);
    w->evidence = arena_printf(
        w->a, "On node %s, the data disk is %u %% busy, and the p99 latency is %s.", s->node,
        (unsigned)s->saturation.busy_percent, time_text(w->a, s->saturation.p99_us));
    w->advice = "Throttle or postpone the background work on the Activity page, and move other "
                "programs away. Otherwise add memory, faster disks or nodes.";
}

static void word_slow_peer(wording *w)
{
    const symptom *s = w->s;
    w->text = arena_printf(w->a, "Node %s is a slow replica.", s->text);
    w->evidence =
        arena_printf(w->a, "It answers node %s in %s on average, the other replicas in %s.",
                     s->node, time_text(w->a, s->peer.mean_us), time_text(w->a, s->peer.others_us));
    w->advice =
        "Compare the node's graphs with the others', and check its machine and its network. "
        "Until it is fixed, stopping the node can be better than keeping it, but only if all "
        "others are up and every keyspace has three replicas in its data center.";
}

static void word_client(wording *w)
{
    const symptom *s = w->s;
    w->text = arena_printf(w->a, "One client, %s, sends most of the load.", s->text);
    w->evidence = arena_printf(w->a, "It sent %u %% of the requests: about %s in the last %d s.",
                               (unsigned)ratio(100 * s->client.requests, s->client.of_node),
                               count_text(w->a, s->client.requests), WINDOW_S);
    w->advice = "Find the program at that address; nodetool clientstats --all shows its driver. "
                "Throttle it, or stop it if it is caught in a loop of retries.";
}

static const struct {
    const char *name;
    void (*word)(wording *w);
} kinds[SYMPTOM_KINDS] = {
    [SYMPTOM_HOT] = {"hot_partition", word_hot},
    [SYMPTOM_HUGE] = {"huge_partition", word_huge},
    [SYMPTOM_TOMBSTONES] = {"tombstone_reads", word_tombstones},
    [SYMPTOM_CONTENTION] = {"lwt_contention", word_contention},
    [SYMPTOM_COMPACTION] = {"compaction_behind", word_compaction},
    [SYMPTOM_STATEMENT] = {"wasteful_scan", word_statement},
    [SYMPTOM_CPU] = {"cpu_saturated", word_cpu},
    [SYMPTOM_DISK] = {"disk_saturated", word_disk},
    [SYMPTOM_SLOW_PEER] = {"slow_replica", word_slow_peer},
    [SYMPTOM_CLIENT] = {"dominant_client", word_client},
};

/* ---- reasons ---- */

json_t *findings_put(const findings *f, const reason_words *words)
{
    static const char *const levels[] = {
        [LEVEL_WARNING] = "warning", [LEVEL_CRITICAL] = "critical", [LEVEL_NOTICE] = "notice"};
    json_t *reason =
        json_pack("{s:s, s:s, s:s, s:s*, s:s, s:s*, s:[], s:[]}", "kind", words->kind, "level",
                  levels[words->level], "text", words->text, "evidence", words->evidence, "advice",
                  words->advice, "runbook", runbook_of(words->kind), "nodes", "keyspaces");
    json_array_append_new(f->reasons[words->level], reason);
    return reason;
}

void findings_set_statement(const findings *f, json_t *reason, const symptom *s, uint64_t id)
{
    char id_text[STATEMENT_ID_TEXT];
    json_object_update_new(reason,
                           json_pack("{s:s, s:s, s:s*}", "statement", s->text, "statement_id",
                                     statement_id_text(id, id_text), "client",
                                     s->key.n ? unicode_valid_copy(&f->q->arena, s->key) : NULL));
}

/* Takes the two lists. */
static json_t *add_reason(const findings *f, const char *kind, const wording *w, json_t *nodes,
                          json_t *keyspaces)
{
    json_t *reason =
        findings_put(f, &(reason_words){kind, LEVEL_WARNING, w->text, w->evidence, w->advice});
    json_object_set_new(reason, "nodes", nodes);
    json_object_set_new(reason, "keyspaces", keyspaces);
    return reason;
}

void findings_add(const findings *f, const finding *x)
{
    const symptom *s = x->worst;
    const table *t = schema_table_by_id(f->schema, &s->table);
    bool has_key = t && !f->is_stored && !access_only_looks(f->q) &&
                   s->kind <= SYMPTOM_CONTENTION && (s->key.n || !s->key.p);
    const char *key = has_key ? shown_key_text(f->q->node, &f->q->rq, f->schema, t, s->key) : NULL;
    wording w = {&f->q->arena, s};
    w.table = t ? arena_printf(w.a, "%s.%s", t->keyspace, t->name) : "";
    w.partition = key ? arena_printf(w.a, "partition %s", key) : "one partition";
    w.nodes = nodes_text(w.a, x->nodes);
    kinds[s->kind].word(&w);
    json_t *reason = add_reason(f, kinds[s->kind].name, &w, x->nodes,
                                t ? json_pack("[s]", t->keyspace) : json_array());
    json_object_update_new(
        reason, json_pack("{s:s*, s:s*}", "table", t ? t->name : NULL, "partition", key));
    if (x->statement)
        findings_set_statement(f, reason, x->statement, x->statement->statement.id);
}

void findings_add_imbalance(const findings *f, const imbalance *x)
{
    wording w = {&f->q->arena};
    w.text = arena_printf(w.a, "Ownership is uneven in data center %s.", x->most->dc);
    w.evidence = arena_printf(
        w.a, "Node %s owns %.0f %% of keyspace %s, and node %s %.0f %%. An even share is %.0f %%.",
        x->most->address, 100 * x->most_share, json_string_value(json_array_get(x->keyspaces, 0)),
        x->least->address, 100 * x->least_share, 100 * x->mean_share);
    w.advice = "Give new nodes the same num_tokens as the others, and all racks the same number of "
               "nodes. Move a single token with nodetool move. Otherwise add nodes with token "
               "allocation. The num_tokens of an existing node cannot change.";
    add_reason(f, "uneven_ownership", &w, json_pack("[s]", x->most->address), x->keyspaces);
}
