#include "server/observe/storage_guards.h"

#include <math.h>
#include <stdio.h>

#include "cql/statement/sizes.h"
#include "server/core/key_text.h"

typedef struct guard_range thresholds;

/* The threshold that the value exceeds; 0 if none. */
static int64_t exceeded(const thresholds *t, int64_t value, bool *ret_fails)
{
    *ret_fails = t->fail > 0 && value > t->fail;
    return *ret_fails ? t->fail : t->warn > 0 && value > t->warn ? t->warn : 0;
}

/* ---- partitions ---- */

/* ".../data/ks/table-<32 digits>/7-Data.ldb" */
static const table *table_of_file(const schema *s, const char *path)
{
    enum { DIGITS = 32 };
    const char *end = strrchr(path, '/'), *p = end - DIGITS;
    char text[UUID_TEXT];
    uuid id;
    if (!end || end - path < DIGITS)
        return NULL;
    snprintf(text, sizeof text, "%.8s-%.4s-%.4s-%.4s-%.12s", p, p + 8, p + 12, p + 16, p + 20);
    return uuid_parse(bytes_str(text), &id) == 0 ? schema_table_by_id(s, &id) : NULL;
}

/* "ks.t:key on sstable /..."; NULL for a system table. */
static const char *partition_text(node *n, const written_partition *p, arena *a)
{
    bytes key = key_decode_partition(n->info.partitioner, p->prefix, a);
    schema *s = n->coordinator ? coordinator_newest_schema(n->coordinator) : NULL;
    const table *t = s ? table_of_file(s, p->path) : NULL;
    bool is_system = t && keyspace_is_system(t->keyspace);
    const char *name = t ? key_text_logged(n->config, a, s, t, key) : NULL;
    const char *text =
        is_system ? NULL
        : t       ? arena_printf(a, "%s.%s:%s on sstable %s", t->keyspace, t->name, name, p->path)
                  : arena_printf(a, "of sstable %s", p->path);
    schema_unref(s);
    return text;
}

const char *storage_guards_without_key(const log_entry *e, arena *a)
{
    const char *name = strcmp(e->file, __FILE_NAME__) == 0 ? strstr(e->text, "artition ") : NULL;
    const char *key = name ? strchr(name, ':') : NULL, *rest = "";
    if (!key)
        return e->text;
    for (const char *at = key; (at = strstr(at, " on sstable ")); at++)
        rest = at;
    return arena_printf(a, "%.*s:?%s", (int)(key - e->text), e->text, rest);
}

static void log_large_partition(void *arg, const written_partition *p)
{
    node *n = arg;
    const guardrails *g = n->guardrails;
    bool fails;
    arena a;
    arena_init(&a, 1024);
    const char *what = partition_text(n, p, &a);
    int64_t limit = exceeded(&g->partition_bytes, (int64_t)p->bytes, &fails);
    if (what && limit)
        log_at(n->home->log, fails ? LOG_ERROR : LOG_WARN,
               "Guardrail partition_size violated: Partition %s has size %lld, this exceeds the %s "
               "threshold of %lld. Too large partitions can cause performance problems.",
               what, (long long)p->bytes, fails ? "failure" : "warning", (long long)limit);
    limit = exceeded(&g->partition_tombstones, (int64_t)p->tombstones, &fails);
    if (what && limit)
        log_at(n->home->log, fails ? LOG_ERROR : LOG_WARN,
               "Guardrail partition_tombstones violated: Partition %s has %lld tombstones, this "
               "exceeds the %s threshold of %lld. Partitions with too many tombstones can cause "
               "performance problems.",
               what, (long long)p->tombstones, fails ? "failure" : "warning", (long long)limit);
    arena_done(&a);
}

/* guardrail: its name; amount: the value in words. */
static void log_collection(node *n, const char *guardrail, const thresholds *t, int64_t value,
                           const char *amount)
{
    bool fails;
    int64_t limit = exceeded(t, value, &fails);
    if (limit)
        log_at(n->home->log, fails ? LOG_ERROR : LOG_WARN,
               "Guardrail %s violated: Detected collection %s, this exceeds the %s threshold of "
               "%lld.",
               guardrail, amount, fails ? "failure" : "warning", (long long)limit);
}

/* A collection may grow past the guardrails by many small writes. */
static void check_collection(void *arg, const written_partition *p, const cell *first,
                             uint32_t n_cells)
{
    node *n = arg;
    const guardrails *g = n->guardrails;
    arena a;
    arena_init(&a, 1024);
    schema *s = n->coordinator ? coordinator_newest_schema(n->coordinator) : NULL;
    const table *t = s ? table_of_file(s, p->path) : NULL;
    const column *col = t ? table_column_by_id(t, first->column) : NULL;
    const char *where = col && type_is_collection(col->type) ? partition_text(n, p, &a) : NULL;
    if (where) {
        collection_measure m = collection_measure_of(t, first, n_cells, p->created_s, &a);
        where = arena_printf(&a, "%s in partition %s", col->name, where);
        log_collection(n, "collection_size", &g->limits[GUARD_COLLECTION_BYTES], m.size,
                       arena_printf(&a, "%s of size %lld", where, (long long)m.size));
        log_collection(n, "items_per_collection", &g->limits[GUARD_ITEMS], m.items,
                       arena_printf(&a, "%s with %lld items", where, (long long)m.items));
    }
    schema_unref(s);
    arena_done(&a);
}

static uint64_t lowest(thresholds t)
{
    int64_t a = t.warn, b = t.fail;
    return a > 0 && (b <= 0 || a < b) ? (uint64_t)a : b > 0 ? (uint64_t)b : UINT64_MAX;
}

partition_watch storage_guards_watch(void *arg)
{
    enum { CELL_BYTES_MAX = 64 }; /* that a cell counts beyond its stored path and value */
    node *n = arg;
    const guardrails *g = n->guardrails;
    uint64_t size = lowest(g->limits[GUARD_COLLECTION_BYTES]),
             items = lowest(g->limits[GUARD_ITEMS]);
    uint64_t cells = size / 2 / CELL_BYTES_MAX; /* fewer cannot make up half of that size */
    return (partition_watch){
        .cells = items < cells ? items : cells,
        .cell_bytes = size / 2,
        .collection_fn = size == UINT64_MAX && items == UINT64_MAX ? NULL : check_collection,
        .bytes = lowest(g->partition_bytes),
        .tombstones = lowest(g->partition_tombstones),
        .fn = log_large_partition,
        .arg = n};
}

/* ---- the disk ---- */

/* The used share of the space that this node may fill: its own files plus the free space. */
static int64_t used_percent(node *n)
{
    const config *c = n->config;
    uint64_t free_bytes;
    double used = (double)storage_load_bytes(n->storage);
    if (env_free_space(n->home, c->data_file_directories.p[0], &free_bytes, NULL) < 0)
        return 0;
    double all = used + (double)free_bytes, most = (double)n->guardrails->max_disk_bytes;
    return (int64_t)ceil(used * 100 / (most > 0 && most < all ? most : all));
}

disk_usage storage_guards_disk(node *n, disk_usage before)
{
    const guardrails *g = n->guardrails;
    bool fails;
    if (!g->disks)
        return DISK_SPACIOUS;
    int64_t percent = used_percent(n), limit = exceeded(&g->disk_percent, percent, &fails);
    disk_usage now = fails ? DISK_FULL : limit ? DISK_STUFFED : DISK_SPACIOUS;
    if (now != before && limit)
        log_at(n->home->log, fails ? LOG_ERROR : LOG_WARN,
               "Guardrail local_data_disk_usage violated: Local data disk usage %lld%%(%s) exceeds "
               "%s threshold of %lld%%%s",
               (long long)percent, fails ? "FULL" : "STUFFED", fails ? "failure" : "warning",
               (long long)limit, fails ? ", will stop accepting writes" : "");
    return now;
}
