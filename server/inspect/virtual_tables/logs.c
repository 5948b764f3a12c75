/* system_views.system_logs: the recent warnings and errors. */
#include <stdlib.h>

#include "base/log_history.h"
#include "cql/auth/access.h"
#include "server/inspect/virtual_tables/virtual_tables.h"
#include "server/observe/storage_guards.h"

static int by_time(const void *a, const void *b)
{
    const log_entry *x = *(const log_entry *const *)a, *y = *(const log_entry *const *)b;
    return (x->at_us > y->at_us) - (x->at_us < y->at_us);
}

/* A warning can name a partition of any table. */
static bool shows_all_keys(const virtual_rows *v)
{
    for (unsigned i = 0; i < v->schema->n_tables; i++) {
        const table *t = v->schema->tables[i];
        if (!keyspace_is_system(t->keyspace) &&
            !access_shows_keys(v->x->q, &v->x->rq, v->schema, t))
            return false;
    }
    return true;
}

static void put_entry(virtual_rows *v, const log_entry *e, uint32_t order, bool with_key)
{
    bytes key = arena_be(v->a, e->at_us / 1000, 8), clustering = arena_be(v->a, order, 4);
    virtual_row(v, &key, &clustering);
    virtual_text(v, "level", e->level == LOG_WARN ? "WARN" : "ERROR");
    virtual_text(v, "logger", e->file);
    virtual_text(v, "message", with_key ? e->text : storage_guards_without_key(e, v->a));
}

void fill_system_logs(virtual_rows *v)
{
    const logger *log = v->x->rq.env->log;
    if (!log || !log->history)
        return;
    const void **all = arena_array(v->a, const void *, 2 * RECENT_MAX);
    unsigned n = recent_list(&log->history->lists[LOG_WARNINGS], v->a, all);
    n += recent_list(&log->history->lists[LOG_ERRORS], v->a, all + n);
    qsort(all, n, sizeof *all, by_time);
    const bool with_keys = !node_of(v)->config->protect_indirect_reads || shows_all_keys(v);
    int64_t last_ms = 0;
    for (unsigned i = 0, order = 0; i < n; i++) {
        const log_entry *e = all[i];
        order = e->at_us / 1000 == last_ms ? order + 1 : 0;
        last_ms = e->at_us / 1000;
        put_entry(v, e, order, with_keys);
    }
}
