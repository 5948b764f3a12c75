#include "server/observe/compaction_history.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/must.h"
#include "storage/flush/space.h"
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"

#define HISTORY "compaction_history"

enum { KEPT_S = 7 * 24 * 3600, LISTED_MAX = 100000, MINOR_BYTES = 4 << 20 };

static void describe(const table *history, const table *t, const compaction_event *e, arena *a,
                     mutation *m)
{
    row_builder b;
    bytes id = uuid_bytes(&e->id);
    row_builder_init(&b, history, a, m, &id, e->ended_us);
    b.ttl_s = KEPT_S;
    b.now_s = (int32_t)(e->ended_us / 1000000);
    row_builder_row(&b, NULL);
    row_builder_set_text(&b, "keyspace_name", t->keyspace);
    row_builder_set_text(&b, "columnfamily_name", t->name);
    row_builder_set_int(&b, "compacted_at", e->ended_us / 1000);
    row_builder_set_int(&b, "bytes_in", (int64_t)e->bytes_in);
    row_builder_set_int(&b, "bytes_out", (int64_t)e->bytes_out);
    for (unsigned n = 1; n <= e->files_in; n++)
        if (e->merged[n])
            row_builder_add(&b, "rows_merged", arena_be(a, n, 4), arena_be(a, e->merged[n], 8));
}

void co_fn compaction_history_note(void *arg, const compaction_event *e)
{
    node *n = arg;
    err_info err = {0};
    arena a;
    mutation m;
    const mutation *list = &m;
    if (!n->coordinator) /* not started yet, or stopping */
        return;
    schema *s = coordinator_schema(n->coordinator, n->home);
    const table *t = schema_table_by_id(s, &e->table);
    const table *history = schema_table(s, "system", HISTORY);
    arena_init(&a, 4096);
    /* On a tight disk, the rows of very many small compactions would take its space. */
    const bool is_minor = e->bytes_in < MINOR_BYTES && space_slack_share(n->storage) < SPACE_TIGHT;
    if (t && t != history && !is_minor) {
        describe(history, t, e, &a, &m);
        if (storage_apply(n->storage, REQUEST(n->home, NULL, &err), &list, 1, WRITE_LOGGED) < 0 &&
            node_is_steady(n))
            log_warn(n->home->log, "system." HISTORY ": %s", err.text);
    }
    arena_done(&a);
    schema_unref(s);
}

/* ---- reading ---- */

static bytes value_of(const table *t, const row *r, const char *name)
{
    const cell *c = row_find(r, table_column(t, bytes_str(name))->id);
    return c && c->value.p ? c->value : BYTES_NULL;
}

static int64_t long_of(const table *t, const row *r, const char *name)
{
    bytes v = value_of(t, r, name);
    return v.n == 8 ? (int64_t)get_be64(v.p) : 0;
}

static const char *text_of(const table *t, const row *r, const char *name, arena *a)
{
    bytes v = value_of(t, r, name);
    return v.p ? arena_str(a, v) : "";
}

static const char *merged_of(const table *t, const row *r, arena *a)
{
    const column *c = table_column(t, BYTES_LIT("rows_merged"));
    buf out = {0};
    buf_u8(&out, '{');
    for (uint32_t i = 0; i < r->n_cells; i++) {
        const cell *x = &r->cells[i];
        if (x->column != c->id || x->value.n != 8)
            continue;
        reader path = reader_of(x->path);
        bytes n = type_key_decode(c->type->args[0], &path, false, a);
        if (!path.bad && n.n == 4)
            buf_printf(&out, "%s%u:%" PRIu64, out.n > 1 ? ", " : "", get_be32(n.p),
                       get_be64(x->value.p));
    }
    buf_u8(&out, '}');
    return buf_finish_str(&out, a);
}

static bool take_record(const table *t, const partition *p, int64_t now_s, arena *a,
                        compaction_record *ret)
{
    if (p->n_rows != 1 || p->key.n != 16 || !row_is_live(p->rows[0], now_s))
        return false;
    const row *r = p->rows[0];
    *ret = (compaction_record){.keyspace = text_of(t, r, "keyspace_name", a),
                               .table = text_of(t, r, "columnfamily_name", a),
                               .compacted_at_ms = long_of(t, r, "compacted_at"),
                               .bytes_in = long_of(t, r, "bytes_in"),
                               .bytes_out = long_of(t, r, "bytes_out"),
                               .rows_merged = merged_of(t, r, a)};
    memcpy(ret->id.b, p->key.p, 16);
    return true;
}

static int newest_first(const void *a, const void *b)
{
    const compaction_record *x = a, *y = b;
    if (x->compacted_at_ms != y->compacted_at_ms)
        return x->compacted_at_ms > y->compacted_at_ms ? -1 : 1;
    return memcmp(x->id.b, y->id.b, 16);
}

int co_fn compaction_history_read(node *n, arena *a, compaction_record **ret, unsigned *ret_n,
                                  err_info *err)
{
    schema *s = coordinator_schema(n->coordinator, n->home);
    const table *t = schema_table(s, "system", HISTORY);
    read_command c = {.table = t->id,
                      .partitioner = n->info.partitioner,
                      .limit = LISTED_MAX,
                      .partition_limit = LISTED_MAX,
                      .now_s = env_now_us(n->home) / 1000000};
    read_result *result;
    int r = storage_read(n->storage, REQUEST(n->home, a, err), &c, &result);
    if (r == 0) {
        *ret = arena_array(a, compaction_record, result->n_partitions);
        *ret_n = 0;
        for (size_t i = 0; i < result->n_partitions; i++)
            *ret_n += take_record(t, &result->partitions[i], c.now_s, a, &(*ret)[*ret_n]);
        qsort(*ret, *ret_n, sizeof **ret, newest_first);
    }
    schema_unref(s);
    return r;
}
