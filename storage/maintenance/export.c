/* export.c: see export.h. */
#include "storage/maintenance/export.h"

#include "storage/read/scan.h"

enum { GIVE_WAY_BYTES = 16 << 10 };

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

int co_fn entry_run_add(entry_run *x, scan *s, key_range k, err_info *err)
{
    s->defers_values = true;
    int r = scan_seek(s, k.from, false, err);
    while (r == 0 && s->valid && (!k.to.p || bytes_cmp(s->key, k.to) < 0)) {
        if (x->out->n >= x->max_bytes && x->last.n) {
            x->full = true;
            return 0;
        }
        r = scan_load_value(s, err);
        if (r < 0)
            return r;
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
