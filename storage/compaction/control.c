/* control.c: see control.h. */
#include "storage/compaction/control.h"

#include "storage/compaction/compaction.h"
#include "storage/compaction/compactor_internal.h"

const char *compaction_kind_name(compaction_kind k)
{
    static const char *const names[] = {
#define X(kind, name, text) name,
        COMPACTION_KINDS(X)
#undef X
    };
    must(k < COMPACTION_KINDS_N);
    return names[k];
}

const char *compaction_kind_text(compaction_kind k)
{
    static const char *const texts[] = {
#define X(kind, name, text) text,
        COMPACTION_KINDS(X)
#undef X
    };
    must(k < COMPACTION_KINDS_N);
    return texts[k];
}

/* ---- limits ---- */

void storage_limit_compactions(storage *s, unsigned concurrent, uint64_t bytes_per_s)
{
    must_be_home(s);
    s->compactor->slots = concurrent ? concurrent : 1;
    s->compactor->bytes_per_s = bytes_per_s;
    s->compactor->free_us = 0;
    co_signal(s->env, &s->compactor->works_changed);
    compactor_choose(s);
}

void storage_set_compaction_limit_elastic(storage *s, bool is_elastic)
{
    must_be_home(s);
    s->compactor->is_limit_elastic = is_elastic;
}

bool storage_compaction_limit_is_elastic(const storage *s)
{
    return s->compactor->is_limit_elastic;
}

unsigned storage_concurrent_compactions(const storage *s)
{
    return s->compactor->slots;
}

uint64_t storage_compaction_throughput(const storage *s)
{
    return s->compactor->bytes_per_s;
}

void storage_enable_compaction(storage *s, const uuid *table, bool on)
{
    must_be_home(s);
    storage_table *t = table_get(s, table);
    t->compaction->by_hand = on ? 1 : -1;
    compactor_kick(s, t);
}

bool storage_compaction_enabled(storage *s, const uuid *table)
{
    const storage_table *t = table_find(s, table);
    return t && compactor_is_enabled(t);
}

bool compactor_is_enabled(const storage_table *t)
{
    int by_hand = t->compaction->by_hand;
    return by_hand ? by_hand > 0 : t->options.compaction.enabled;
}

/* What was set by hand stands in place of what the options say. */
static void apply_options(storage *s, storage_table *t, const storage_table_options *o)
{
    const struct table_compaction *c = t->compaction;
    storage_table_options x = *o;
    if (c->min_threshold) {
        x.compaction.min_threshold = c->min_threshold;
        x.compaction.max_threshold = c->max_threshold;
    }
    if (s->o.never_purge_tombstones)
        x.gc_grace_s = INT32_MAX;
    table_set_options(t, &x);
    compactor_kick(s, t);
}

void compactor_set_options(storage *s, storage_table *t, const storage_table_options *o)
{
    must_be_home(s);
    t->compaction->configured = true;
    apply_options(s, t, o);
}

void storage_set_thresholds(storage *s, const uuid *table, unsigned min, unsigned max)
{
    must_be_home(s);
    must(min <= max);
    storage_table *t = table_get(s, table);
    t->compaction->min_threshold = min;
    t->compaction->max_threshold = max;
    apply_options(s, t, &t->options);
}

void storage_get_thresholds(storage *s, const uuid *table, unsigned *ret_min, unsigned *ret_max)
{
    const compaction_params *p = &table_get(s, table)->options.compaction;
    *ret_min = p->min_threshold;
    *ret_max = p->max_threshold;
}

unsigned storage_stop_compactions(storage *s, compaction_kind kind)
{
    return file_work_stop(s, NULL, kind);
}

bool storage_stop_compaction(storage *s, const uuid *id)
{
    for (list *l = s->compactor->works.next; l != &s->compactor->works; l = l->next) {
        file_work *w = container_of(l, file_work, link);
        if (!uuid_eq(w->id, *id))
            continue;
        w->stop = true;
        co_signal(s->env, &s->compactor->works_changed);
        return true;
    }
    return false;
}

void storage_end_maintenance(storage *s)
{
    must_be_home(s);
    s->compactor->off++;
    file_work_stop(s, NULL, COMPACTION_KINDS_N);
}

unsigned storage_list_compactions(storage *s, arena *a, const compaction_status **ret)
{
    unsigned n = 0;
    compaction_status *all = NULL;
    for (list *l = s->compactor->works.next; l != &s->compactor->works; l = l->next) {
        file_work *w = container_of(l, file_work, link);
        if (w->has_parts)
            continue;
        all = arena_grow(a, all, n, sizeof *all);
        all[n++] = (compaction_status){.id = w->id,
                                       .table = w->table->id,
                                       .kind = w->kind,
                                       .done_bytes = atomic_load(w->done_bytes),
                                       .total_bytes = w->total_bytes,
                                       .sstables = w->n_inputs,
                                       .index = w->index ? arena_strdup(a, w->index) : NULL};
        for (unsigned i = 0; i < w->n_inputs; i++)
            all[n - 1].disk_bytes += sstable_size(w->inputs[i]);
    }
    *ret = all;
    return n;
}

static unsigned pending_of(storage *s, storage_table *t)
{
    arena a;
    if (!t || !t->compaction->configured)
        return 0;
    arena_init(&a, 4096);
    table_version *v = table_version_ref(t);
    const strategy_file *files = compactor_files(s, t, v, &a);
    const compaction_params params = compactor_params(s, t);
    unsigned n = strategy_pending(&params, files, v->n_sstables, env_now_us(s->env) / 1000000);
    table_version_unref(v);
    arena_done(&a);
    return n;
}

unsigned storage_pending_compactions(storage *s, const uuid *table)
{
    unsigned pending = 0;
    for (list *l = s->compactor->works.next; l != &s->compactor->works; l = l->next) {
        const file_work *w = container_of(l, file_work, link);
        pending += !table || uuid_eq(*table, w->table->id) ? w->waiting_parts : 0;
    }
    if (table)
        return pending + pending_of(s, table_find(s, table));
    for (storage_table *t = NULL; (t = table_next(s, t));)
        pending += pending_of(s, t);
    return pending;
}

void storage_compaction_totals(const storage *s, compaction_totals *ret)
{
    *ret = s->compactor->totals;
}
