/* export.c: see export.h. */
#include "storage/maintenance/export.h"

#include "storage/core/failure.h"
#include "storage/files/unopened.h"
#include "storage/read/scan.h"
#include "storage/table/table.h"

enum { GIVE_WAY_BYTES = 16 << 10 };

typedef struct export_job {
    storage *storage;
    table_version *version;
    const export_order *order;
    exported *out;
    scan scan;
    entry_run run;
    int result;
    err_info err;
} export_job;

/* ---- a page ---- */

static size_t shared_bytes(bytes a, bytes b)
{
    size_t n = 0, max = a.n < b.n ? a.n : b.n;
    while (n < max && a.p[n] == b.p[n])
        n++;
    return n;
}

static void put_entry(entry_run *x, bytes key, bytes value)
{
    buf *out = x->out;
    size_t shared = shared_bytes(buf_view(&x->last), key), before = out->n;
    buf_vint(out, shared);
    buf_vbytes(out, bytes_of(key.p + shared, key.n - shared));
    buf_vbytes(out, value);
    x->last.n = shared;
    buf_put(&x->last, key.p + shared, key.n - shared);
    x->since_way += out->n - before;
    if (x->since_way >= GIVE_WAY_BYTES) {
        x->since_way = 0;
        env_give_way(x->env, true);
    }
}

int entry_run_add(entry_run *x, scan *s, key_range k, err_info *err)
{
    int r = scan_seek(s, k.from, false, err);
    while (r == 0 && s->valid && (!k.to.p || bytes_cmp(s->key, k.to) < 0)) {
        if (x->out->n >= x->max_bytes && x->last.n) {
            x->full = true;
            return 0;
        }
        put_entry(x, s->key, s->value);
        r = scan_next(s, err);
    }
    return r;
}

bool export_touches(const export_order *o, const sstable *t)
{
    const sstable_stats *st = sstable_get_stats(t);
    for (uint32_t i = 0; i < o->n_ranges; i++)
        if (bytes_cmp(st->max_key, o->ranges[i].from) >= 0 &&
            (!o->ranges[i].to.p || bytes_cmp(st->min_key, o->ranges[i].to) < 0))
            return true;
    return false;
}

/* By the index in memory: to read a page of it, a file is not opened anew. */
static void do_export(void *arg)
{
    export_job *x = arg;
    arena sources;
    arena_init(&sources, 4096);
    scan_init_background(&x->scan, x->storage->o.partitioner, &sources, SCAN_RANGES);
    for (unsigned i = 0; i < x->version->n_memtables; i++)
        scan_add_memtable(&x->scan, x->version->memtables[i]);
    for (unsigned i = 0; i < x->version->n_sstables; i++)
        if (export_touches(x->order, x->version->sstables[i]))
            scan_add_sstable(&x->scan, x->version->sstables[i]);
    for (uint32_t i = 0; i < x->order->n_ranges && x->result == 0 && !x->run.full; i++)
        x->result = entry_run_add(&x->run, &x->scan, x->order->ranges[i], &x->err);
    scan_done(&x->scan);
    arena_done(&sources);
}

/* ---- how much is left ---- */

static double share_of(uint64_t from, uint64_t to, uint64_t first, uint64_t last)
{
    uint64_t a = from > first ? from : first, b = to < last ? to : last;
    if (a > b)
        return 0;
    return last > first ? (double)(b - a) / (double)(last - first) : 1;
}

/* As if the keys of each file lay evenly between its first and its last, as tokens do. */
static double range_bytes(const table_version *v, const key_range *k, uint64_t from)
{
    uint64_t to = k->to.p ? key_head(k->to, 0) : UINT64_MAX;
    double n = 0;
    for (unsigned i = 0; i < v->n_memtables; i++)
        n += (double)v->memtables[i]->bytes * share_of(from, to, 0, UINT64_MAX);
    for (unsigned i = 0; i < v->n_sstables; i++)
        n += (double)sstable_get_stats(v->sstables[i])->data_bytes *
             share_of(from, to, v->spans[i].first, v->spans[i].last);
    return n;
}

static uint64_t left_bytes(const export_job *x)
{
    double n = 0;
    uint64_t next = key_head(x->out->next, 0);
    for (uint32_t i = 0; i < x->order->n_ranges; i++) {
        const key_range *k = &x->order->ranges[i];
        uint64_t from = key_head(k->from, 0);
        if (!k->to.p || bytes_cmp(k->to, x->out->next) > 0)
            n += range_bytes(x->version, k, from > next ? from : next);
    }
    return (uint64_t)n;
}

/* ---- the whole ---- */

/* The least key behind the last one. */
static bytes next_key(export_job *x, arena *a)
{
    buf_u8(&x->run.last, 0);
    return arena_copy(a, buf_view(&x->run.last));
}

int co_fn storage_export(storage *s, request *rq, const export_order *o, exported *ret)
{
    must_be(s, STORAGE_MAGIC);
    storage_table *t = table_find(s, &o->table);
    TABLE_HOLD(t, rq->env);
    *ret = (exported){0};
    int r = t ? unopened_check(s, t, rq->err) : 0;
    if (!t || r < 0)
        return r;
    export_job x = {.storage = s, .version = table_version_ref(t), .order = o, .out = ret};
    x.run = (entry_run){s->env, &ret->page, o->max_bytes};
    env_offload(rq->env, POOL_STREAM, do_export, &x);
    if (x.result == 0 && x.run.full) {
        ret->next = next_key(&x, rq->arena);
        ret->left_bytes = left_bytes(&x);
    }
    buf_done(&x.run.last);
    table_version_leave(s, x.version);
    return failure_report(s, x.result, &x.err, rq->err);
}
