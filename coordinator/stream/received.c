/* received.c: see received.h.
 *
 * Encoded: vint n, lists: vint n, ranges: vbytes from | nullable to
 *          | vint n, parts: table id (16) | vbytes sender | vint its list | vbytes from | nullable
 * to
 */
#include "coordinator/stream/received.h"

#include <stdlib.h>

#include "base/must.h"

/* ---- lists ---- */

range_list *range_list_new(key_ranges r)
{
    range_list *l = xzalloc(sizeof *l);
    l->refs = 1;
    arena_init_shared(&l->arena, 1024);
    l->ranges = (key_ranges){arena_array(&l->arena, key_range, r.n), r.n};
    for (unsigned i = 0; i < r.n; i++)
        l->ranges.p[i] = (key_range){arena_copy(&l->arena, r.p[i].from),
                                     r.p[i].to.p ? arena_copy(&l->arena, r.p[i].to) : BYTES_NULL};
    return l;
}

range_list *range_list_ref(range_list *l)
{
    must(l->refs);
    l->refs++;
    return l;
}

range_list *range_list_unref(range_list *l)
{
    if (l && --l->refs == 0) {
        arena_done(&l->arena);
        free(l);
    }
    return NULL;
}

/* ---- parts ---- */

static bytes copy_bytes(bytes b)
{
    if (!b.p)
        return BYTES_NULL;
    uint8_t *p = xmalloc(b.n + 1);
    if (b.n)
        memcpy(p, b.p, b.n);
    return bytes_of(p, b.n);
}

void received_done(received *t)
{
    for (size_t i = 0; i < t->parts.n; i++) {
        received_part *x = &t->parts.p[i];
        free(x->sender);
        range_list_unref(x->list);
        free((void *)x->from.p);
        free((void *)x->to.p);
    }
    vec_done(&t->parts);
}

static bool is_continued_by(const received_part *x, const uuid *table, const char *sender,
                            const range_list *list, bytes from)
{
    return x->list == list && x->to.p && bytes_eq(x->to, from) && uuid_eq(x->table, *table) &&
           !strcmp(x->sender, sender);
}

void received_add(received *t, const uuid *table, const char *sender, range_list *list, key_range k)
{
    for (size_t i = t->parts.n; i-- > 0;) {
        received_part *x = &t->parts.p[i];
        if (!is_continued_by(x, table, sender, list, k.from))
            continue;
        free((void *)x->to.p);
        x->to = copy_bytes(k.to);
        return;
    }
    vec_push(&t->parts, (received_part){*table, xstrdup(sender), range_list_ref(list),
                                        copy_bytes(k.from), copy_bytes(k.to)});
}

key_ranges received_missing(const received *t, const uuid *table, const char *sender,
                            key_ranges wanted, arena *a)
{
    for (size_t i = 0; i < t->parts.n && wanted.n; i++) {
        const received_part *x = &t->parts.p[i];
        if (!uuid_eq(x->table, *table) || (*x->sender && strcmp(x->sender, sender) != 0))
            continue;
        key_ranges arrived = key_ranges_intersect(x->list->ranges, (key_range){x->from, x->to}, a);
        wanted = key_ranges_subtract(wanted, arrived, a);
    }
    return wanted;
}

/* ---- encoding ---- */

static void put_range(buf *out, key_range k)
{
    buf_vbytes(out, k.from);
    buf_nullable(out, k.to);
}

static key_range read_range(reader *r)
{
    bytes from = rd_vbytes(r);
    return (key_range){from, rd_nullable(r)};
}

typedef vec(range_list *) list_table;

static size_t find_or_add_list(list_table *lists, range_list *l)
{
    size_t i = 0;
    while (i < lists->n && lists->p[i] != l)
        i++;
    if (i == lists->n)
        vec_push(lists, l);
    return i;
}

void received_encode(const received *t, buf *out)
{
    list_table lists = {0};
    for (size_t i = 0; i < t->parts.n; i++)
        find_or_add_list(&lists, t->parts.p[i].list);
    buf_vint(out, lists.n);
    for (size_t i = 0; i < lists.n; i++) {
        key_ranges r = lists.p[i]->ranges;
        buf_vint(out, r.n);
        for (unsigned k = 0; k < r.n; k++)
            put_range(out, r.p[k]);
    }
    buf_vint(out, t->parts.n);
    for (size_t i = 0; i < t->parts.n; i++) {
        const received_part *x = &t->parts.p[i];
        buf_bytes(out, uuid_bytes(&x->table));
        buf_vbytes(out, bytes_str(x->sender));
        buf_vint(out, find_or_add_list(&lists, x->list));
        put_range(out, (key_range){x->from, x->to});
    }
    vec_done(&lists);
}

static void read_list(reader *in, list_table *lists)
{
    arena a;
    key_ranges r = {0};
    arena_init(&a, 1024);
    uint64_t n = rd_vint(in);
    for (uint64_t i = 0; i < n && !in->bad; i++)
        key_ranges_add(&r, read_range(in), &a);
    vec_push(lists, range_list_new(r));
    arena_done(&a);
}

static void read_part(reader *in, const list_table *lists, received *ret)
{
    uuid table = {0};
    bytes id = rd_take(in, sizeof table.b), sender = rd_vbytes(in);
    uint64_t list = rd_vint(in);
    key_range k = read_range(in);
    if (list >= lists->n)
        in->bad = true;
    if (in->bad)
        return;
    memcpy(table.b, id.p, id.n);
    autofree char *name = xprintf("%.*s", (int)sender.n, (const char *)sender.p);
    received_add(ret, &table, name, lists->p[list], k);
}

int received_decode(bytes bytes, received *ret, err_info *err)
{
    reader in = reader_of(bytes);
    list_table lists = {0};
    *ret = (received){0};
    for (uint64_t n = rd_vint(&in); n > 0 && !in.bad; n--)
        read_list(&in, &lists);
    for (uint64_t n = rd_vint(&in); n > 0 && !in.bad; n--)
        read_part(&in, &lists, ret);
    for (size_t i = 0; i < lists.n; i++)
        range_list_unref(lists.p[i]);
    vec_done(&lists);
    if (!in.bad)
        return 0;
    received_done(ret);
    return err_set(err, ERR_CORRUPT, "the saved streaming progress is corrupt");
}
