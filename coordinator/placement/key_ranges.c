#include "coordinator/placement/key_ranges.h"

key_range key_range_of_partition(partitioner p, bytes key, arena *a)
{
    const bytes prefix = key_partition_prefix(p, key, a);
    return (key_range){prefix, arena_join(a, prefix, BYTES_LIT("\xff"))};
}

void key_ranges_add(key_ranges *r, key_range k, arena *a)
{
    key_range *last = r->n ? &r->p[r->n - 1] : NULL;
    if (last && last->to.p && bytes_eq(last->to, k.from)) {
        last->to = k.to;
        return;
    }
    r->p = arena_grow(a, r->p, r->n, sizeof k);
    r->p[r->n++] = k;
}

static bytes later_start(bytes a, bytes b)
{
    return bytes_cmp(a, b) > 0 ? a : b;
}

/* A null end is the end of the ring. */
static bytes earlier_end(bytes a, bytes b)
{
    return !a.p || (b.p && bytes_cmp(b, a) < 0) ? b : a;
}

static bool is_before(bytes from, bytes to)
{
    return !to.p || bytes_cmp(from, to) < 0;
}

key_ranges key_ranges_intersect(key_ranges r, key_range k, arena *a)
{
    key_ranges out = {0};
    for (unsigned i = 0; i < r.n; i++) {
        key_range x = {later_start(r.p[i].from, k.from), earlier_end(r.p[i].to, k.to)};
        if (is_before(x.from, x.to))
            key_ranges_add(&out, x, a);
    }
    return out;
}

key_ranges key_ranges_subtract(key_ranges r, key_ranges removed, arena *a)
{
    key_ranges out = {0};
    unsigned g = 0;
    for (unsigned i = 0; i < r.n; i++) {
        bytes from = r.p[i].from, to = r.p[i].to;
        while (g < removed.n && !is_before(from, removed.p[g].to))
            g++;
        for (unsigned k = g; from.p && k < removed.n && is_before(removed.p[k].from, to); k++) {
            if (bytes_cmp(from, removed.p[k].from) < 0)
                key_ranges_add(&out, (key_range){from, removed.p[k].from}, a);
            from = removed.p[k].to;
        }
        if (from.p && is_before(from, to))
            key_ranges_add(&out, (key_range){from, to}, a);
    }
    return out;
}

key_ranges key_ranges_complement(key_ranges r, arena *a)
{
    return key_ranges_subtract((key_ranges){&KEY_RANGE_ALL, 1}, r, a);
}

key_ranges key_ranges_union(key_ranges x, key_ranges y, arena *a)
{
    return key_ranges_complement(key_ranges_subtract(key_ranges_complement(x, a), y, a), a);
}

key_ranges key_ranges_common(key_ranges x, key_ranges y, arena *a)
{
    return key_ranges_subtract(x, key_ranges_complement(y, a), a);
}

key_ranges key_ranges_copy(key_ranges r, arena *a)
{
    key_ranges copy = {r.n ? arena_array(a, key_range, r.n) : NULL, r.n};
    for (unsigned i = 0; i < r.n; i++)
        copy.p[i] = (key_range){r.p[i].from.n ? arena_copy(a, r.p[i].from) : BYTES_EMPTY,
                                arena_copy(a, r.p[i].to)};
    return copy;
}

const key_range *key_ranges_find(key_ranges r, key_range k)
{
    unsigned low = 0;
    for (unsigned high = r.n;
         low < high && k.from.n;) { /* finds the first that ends after k.from */
        const unsigned middle = (low + high) / 2;
        if (is_before(k.from, r.p[middle].to))
            high = middle;
        else
            low = middle + 1;
    }
    return low < r.n && is_before(r.p[low].from, k.to) ? &r.p[low] : NULL;
}

bool key_ranges_contain(key_ranges r, key_range k)
{
    const key_range *x = key_ranges_find(r, k);
    return x && (!x->from.n || (k.from.n && bytes_cmp(x->from, k.from) <= 0)) &&
           (!x->to.p || (k.to.p && bytes_cmp(k.to, x->to) <= 0));
}

/* ---- encoding ---- */

void key_ranges_encode(key_ranges r, buf *out)
{
    buf_vint(out, r.n);
    for (unsigned i = 0; i < r.n; i++) {
        buf_vbytes(out, r.p[i].from);
        buf_nullable(out, r.p[i].to);
    }
}

key_ranges key_ranges_decode(reader *in, arena *a)
{
    key_ranges r = {0};
    bytes end = BYTES_EMPTY;
    for (uint64_t n = rd_vint(in); n && !in->bad; n--) {
        key_range k = {arena_copy(a, rd_vbytes(in))};
        k.to = arena_copy(a, rd_nullable(in));
        in->bad |= !end.p || bytes_cmp(k.from, end) < 0 || (k.to.p && bytes_cmp(k.to, k.from) <= 0);
        end = k.to;
        if (!in->bad)
            key_ranges_add(&r, k, a);
    }
    return r;
}

key_ranges key_ranges_decode_shared(reader *in, range_lists *seen, arena *a)
{
    const uint64_t number = rd_vint(in);
    in->bad |= number > seen->n;
    if (number)
        return in->bad ? (key_ranges){0} : seen->p[number - 1];
    seen->p = arena_grow(a, seen->p, seen->n, sizeof *seen->p);
    return seen->p[seen->n++] = key_ranges_decode(in, a);
}

/* ---- splitting, by the first 8 bytes of the token or key ---- */

static uint64_t range_head_end(const key_range *k)
{
    return k->to.p ? key_head(k->to, 0) : UINT64_MAX;
}

bytes key_ranges_middle(key_ranges r, arena *a)
{
    uint64_t half = 0;
    for (unsigned i = 0; i < r.n; i++)
        half += (range_head_end(&r.p[i]) - key_head(r.p[i].from, 0)) / 2;
    for (unsigned i = 0; i < r.n; i++) {
        uint64_t from = key_head(r.p[i].from, 0), size = range_head_end(&r.p[i]) - from;
        if (half >= size) {
            half -= size;
            continue;
        }
        uint8_t *at = arena_alloc(a, 8);
        put_be64(at, from + half);
        bytes middle = bytes_of(at, 8);
        bool can_split = bytes_cmp(middle, r.p[0].from) > 0 && is_before(middle, r.p[r.n - 1].to);
        return can_split ? middle : BYTES_NULL;
    }
    return BYTES_NULL;
}
