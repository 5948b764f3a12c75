/* compactions.c: what is being compacted, and what a person asks of it. */
#include <stdlib.h>
#include <strings.h>

#include "coordinator/backlog.h"
#include "server/admin/endpoints/handlers.h"
#include "server/admin/endpoints/settings.h"
#include "server/observe/compaction_history.h"
#include "storage/maintenance/maintenance.h"

enum { COMPACTORS_MAX = 1024 };
#define MIB_PER_S_MAX (1 << 30)

/* ---- to look ---- */

static json_t *status_json(admin_request *q, const schema *s, const compaction_status *c)
{
    char id[UUID_TEXT];
    const table *t = schema_table_by_id(s, &c->table);
    return json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:I, s:I, s:i, s:I, s:o*, s:s*}", "id", uuid_format(c->id, id),
        "keyspace", t ? t->keyspace : "", "table", t ? t->name : "", "type",
        compaction_kind_name(c->kind), "text", compaction_kind_text(c->kind), "done_bytes",
        (json_int_t)c->done_bytes, "total_bytes", (json_int_t)c->total_bytes, "sstables",
        (int)c->sstables, "disk_bytes", (json_int_t)c->disk_bytes, "target_directory",
        json_string(storage_directory(q->node->storage, &c->table, &q->arena)), "index", c->index);
}

/* The build of a materialized view is listed among them. */
static void put_view_build(node *n, json_t *active)
{
    char id[UUID_TEXT];
    view_progress p;
    coordinator_get_view_progress(n->coordinator, &p);
    if (*p.keyspace)
        json_array_append_new(active,
                              json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:I, s:I}", "id",
                                        uuid_format(p.id, id), "keyspace", p.keyspace, "table",
                                        p.table, "index", p.view, "type", "VIEW_BUILD", "text",
                                        "View build", "done_bytes", (json_int_t)p.done,
                                        "total_bytes", (json_int_t)p.total));
}

/* Describes an index that this node has yet to build, or returns NULL if all are built. */
static json_t *unbuilt_index_json(admin_request *q, const schema *s)
{
    build_backlog b;
    if (!backlog_find_build(q->node->coordinator, &b) || !b.index)
        return NULL;
    const table *t = schema_table_by_id(s, &b.table);
    return json_pack("{s:s, s:s, s:I}", "keyspace", t ? t->keyspace : "", "index", b.index,
                     "done_bytes", (json_int_t)b.done_bytes);
}

/* The tables that have pending compactions. */
static json_t *pending_json(node *n, const schema *s)
{
    json_t *list = json_array();
    for (unsigned i = 0; i < s->n_tables; i++) {
        const table *t = s->tables[i];
        unsigned pending = storage_pending_compactions(n->storage, &t->id);
        if (pending)
            json_array_append_new(list, json_pack("{s:s, s:s, s:i}", "keyspace", t->keyspace,
                                                  "table", t->name, "pending", (int)pending));
    }
    return list;
}

/* Returns the compaction totals since startup. */
static json_t *totals_json(node *n)
{
    compaction_totals x;
    storage_compaction_totals(n->storage, &x);
    return json_pack("{s:I, s:I, s:I, s:I}", "completed", (json_int_t)x.completed, "failed",
                     (json_int_t)x.failed, "bytes_in", (json_int_t)x.bytes_in, "uptime_s",
                     (json_int_t)((env_now_us(n->home) - n->info.started_us) / 1000000));
}

int co_fn admin_compactionstats(admin_request *q)
{
    node *n = q->node;
    const compaction_status *running;
    unsigned count = storage_list_compactions(n->storage, &q->arena, &running);
    const schema *s = request_schema(q);
    json_t *active = json_array();
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(active, status_json(q, s, &running[i]));
    put_view_build(n, active);
    q->json = json_pack(
        "{s:i, s:o, s:i, s:I, s:o*}", "pending", (int)storage_pending_compactions(n->storage, NULL),
        "active", active, "concurrent", (int)storage_concurrent_compactions(n->storage),
        "throughput_bytes_per_s", (json_int_t)storage_compaction_throughput(n->storage),
        "unbuilt_index", unbuilt_index_json(q, s));
    json_object_set_new(q->json, "pending_tables", pending_json(n, s));
    json_object_set_new(q->json, "totals", totals_json(n));
    return 0;
}

int co_fn admin_compactionhistory(admin_request *q)
{
    compaction_record *all;
    unsigned count;
    int r = compaction_history_read(q->node, &q->arena, &all, &count, &q->err);
    if (r < 0)
        return r;
    json_t *list = request_answer_list(q, "history");
    for (unsigned i = 0; i < count; i++) {
        const compaction_record *c = &all[i];
        char id[UUID_TEXT];
        json_array_append_new(
            list, json_pack("{s:s, s:s, s:s, s:I, s:I, s:I, s:s}", "id", uuid_format(c->id, id),
                            "keyspace", c->keyspace, "table", c->table, "compacted_at_ms",
                            (json_int_t)c->compacted_at_ms, "bytes_in", (json_int_t)c->bytes_in,
                            "bytes_out", (json_int_t)c->bytes_out, "rows_merged", c->rows_merged));
    }
    return 0;
}

/* ---- to act ---- */

/* A token as a bound of storage keys. Null: not given. */
static int token_bound(admin_request *q, const char *name, bool after, bytes *ret)
{
    partitioner p = q->node->info.partitioner;
    const char *text = request_param(q, name);
    bytes token;
    if (!text)
        return 0;
    int r = token_from_text(p, bytes_str(text), &q->arena, &token, &q->err);
    if (r < 0)
        return r;
    buf b = {0};
    key_encode_token_bound(p, token, after, &b);
    *ret = buf_finish(&b, &q->arena);
    return 0;
}

/* Both tokens belong to it. One that begins behind its end goes around the ring's. */
static int co_fn compact_between(admin_request *q, const uuid *table, bytes from, bytes to)
{
    node *n = q->node;
    bool around = to.p && bytes_cmp(from, to) >= 0;
    key_range first = {from, around ? BYTES_NULL : to}, rest = {BYTES_EMPTY, to};
    int r = storage_compact_range(n->storage, table, &first, &q->err);
    return r == 0 && around ? storage_compact_range(n->storage, table, &rest, &q->err) : r;
}

/* The partitions that the parameters `key` name. */
static int co_fn compact_keys(admin_request *q, const table *t, bool ignore_grace)
{
    const char *const *texts;
    unsigned n = request_values(q, "key", &texts);
    storage_keys keys = {n, arena_array(&q->arena, bytes, n)};
    int r = 0;
    for (unsigned i = 0; i < n && r == 0; i++)
        r = request_key(t, texts[i], &q->arena, &keys.keys[i], &q->err);
    return r < 0 ? r
                 : storage_compact_partitions(q->node->storage,
                                              REQUEST(q->node->home, &q->arena, &q->err), &t->id,
                                              keys, ignore_grace);
}

int co_fn admin_force_compact(admin_request *q)
{
    table_list tables;
    int r = request_tables(q, &tables);
    if (r == 0 && (tables.n != 1 || !request_param(q, "table") || !request_param(q, "key")))
        r = err_set(&q->err, ERR_INVALID, "forcecompact requires keyspace, table and keys args");
    if (r == 0)
        log_warn(q->node->home->log, "Purging tombstones of %s.%s regardless of gc_grace_seconds",
                 tables.p[0]->keyspace, tables.p[0]->name);
    return r < 0 ? r : compact_keys(q, tables.p[0], true);
}

int co_fn admin_compact(admin_request *q)
{
    table_list tables;
    bytes from = BYTES_NULL, to = BYTES_NULL;
    int r = request_tables(q, &tables);
    if (r == 0)
        r = token_bound(q, "start_token", false, &from);
    if (r == 0)
        r = token_bound(q, "end_token", true, &to);
    bool tokens = from.p || to.p, keys = request_param(q, "key"),
         split = request_flag(q, "split_output");
    if (r == 0 && tokens + keys + split > 1)
        r = err_set(&q->err, ERR_INVALID,
                    "Invalid option combination: give only one of tokens, a partition key and "
                    "split-output");
    for (unsigned i = 0; i < tables.n && r == 0; i++)
        r = tokens  ? compact_between(q, &tables.p[i]->id, from.p ? from : BYTES_EMPTY, to)
            : keys  ? compact_keys(q, tables.p[i], false)
            : split ? storage_compact_split(q->node->storage, &tables.p[i]->id, &q->err)
                    : storage_compact(q->node->storage, &tables.p[i]->id, &q->err);
    return r;
}

/* Without names: all of the table. */
int co_fn admin_rebuild_index(admin_request *q)
{
    request *rq = REQUEST(q->node->home, &q->arena, &q->err);
    const table *t;
    const char *const *names;
    unsigned n = request_values(q, "index", &names);
    int r = request_one_table(q, &t);
    for (unsigned i = 0; i < n && r == 0; i++)
        r = coordinator_rebuild_index(q->node->coordinator, rq, &t->id, names[i]);
    return r < 0 || n ? r : coordinator_rebuild_index(q->node->coordinator, rq, &t->id, NULL);
}

int co_fn admin_compact_files(admin_request *q)
{
    const char *paths[ADMIN_PARAMS_MAX];
    for (unsigned i = 0; i < q->n_params; i++)
        paths[i] = q->params[i].value;
    if (q->n_params == 0)
        return err_set(&q->err, ERR_INVALID, "no files were given");
    return storage_compact_files(q->node->storage, paths, q->n_params, &q->err);
}

static int switch_compaction(admin_request *q, bool on)
{
    table_list tables;
    int r = request_tables(q, &tables);
    for (unsigned i = 0; i < tables.n && r == 0; i++)
        storage_enable_compaction(q->node->storage, &tables.p[i]->id, on);
    return r;
}

int co_fn admin_enable_compaction(admin_request *q)
{
    return switch_compaction(q, true);
}

int co_fn admin_disable_compaction(admin_request *q)
{
    return switch_compaction(q, false);
}

int co_fn admin_limit_compactions(admin_request *q)
{
    static const setting_param params[] = {
        {"concurrent", SETTING_COMPACTORS, 1, COMPACTORS_MAX, 1},
        {"mib_per_s", SETTING_COMPACTION_RATE, 0, MIB_PER_S_MAX, 1 << 20}};
    return request_set_numbers(q, params, 2);
}

int co_fn admin_compaction_threshold(admin_request *q)
{
    table_list tables;
    unsigned min, max;
    int r = request_tables(q, &tables);
    if (r < 0)
        return r;
    if (tables.n != 1)
        return err_set(&q->err, ERR_INVALID, "thresholds can be set for only one table at a time");
    storage_get_thresholds(q->node->storage, &tables.p[0]->id, &min, &max);
    long least = min, most = max;
    r = request_number(q, "min", 2, INT32_MAX, &least);
    if (r == 0)
        r = request_number(q, "max", 2, INT32_MAX, &most);
    if (r == 0 && least > most)
        r = err_set(&q->err, ERR_INVALID, "Min threshold cannot be greater than max.");
    if (r == 0)
        storage_set_thresholds(q->node->storage, &tables.p[0]->id, (unsigned)least, (unsigned)most);
    return r;
}

/* Kinds of Cassandra that there are none of here: there is nothing to stop. */
static bool is_unknown_here(const char *type)
{
    static const char *const others[] = {"VALIDATION", "ANTICOMPACTION", "VIEW_BUILD",
                                         "INDEX_SUMMARY", "RELOCATE"};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        if (strcasecmp(type, others[i]) == 0)
            return true;
    return false;
}

static int stop_one(admin_request *q, const char *text)
{
    uuid id;
    if (uuid_parse(bytes_str(text), &id) < 0 || !storage_stop_compaction(q->node->storage, &id))
        return err_set(&q->err, ERR_NOT_FOUND, "No compaction with id %s is running", text);
    q->json = json_pack("{s:i}", "stopped", 1);
    return 0;
}

int co_fn admin_stop_compactions(admin_request *q)
{
    if (request_param(q, "id"))
        return stop_one(q, request_param(q, "id"));
    const char *type = request_param(q, "type");
    compaction_kind kind = type ? 0 : COMPACTION_KINDS_N;
    while (type && kind < COMPACTION_KINDS_N && strcasecmp(type, compaction_kind_name(kind)))
        kind++;
    unsigned stopped = 0;
    if (!type || kind < COMPACTION_KINDS_N)
        stopped = storage_stop_compactions(q->node->storage, kind);
    else if (!is_unknown_here(type))
        return err_set(&q->err, ERR_INVALID, "There is no compaction type %s", type);
    q->json = json_pack("{s:i}", "stopped", (int)stopped);
    return 0;
}
