#include "server/membership/ledger.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/map.h"
#include "server/core/state.h"

struct ledger_store {
    node *node;
    buf encoded;
    bool is_stored; /* the disk has `encoded` */
    co_mutex lock;  /* held while it is stored */
};

/* ---- encoding ---- */

/* Keyspaces with the same replication have the same lists, so a repeated one is only a number. */
static void encode_ranges(key_ranges r, map *seen, buf *out)
{
    buf list = {0};
    key_ranges_encode(r, &list);
    const size_t *earlier = map_get(seen, buf_view(&list));
    buf_vint(out, earlier ? *earlier : 0);
    if (!earlier) {
        size_t *number = arena_new(seen->arena, size_t);
        *number = seen->n + 1;
        buf_bytes(out, buf_view(&list));
        map_put(seen, arena_copy(seen->arena, buf_view(&list)), number);
    }
    buf_done(&list);
}

static void encode(const ledger *l, buf *out)
{
    arena a;
    arena_init_shared(&a, 4096);
    map seen = {.arena = &a};
    buf_vint(out, l->epoch);
    buf_vint(out, l->streaming);
    buf_vint(out, l->prepared);
    for (unsigned i = 0; i < l->n; i++) {
        buf_vbytes(out, bytes_str(l->entries[i].keyspace));
        buf_be64(out, l->entries[i].replication);
        buf_vint(out, l->entries[i].altered_during);
        for (range_class c = 0; c < RANGE_CLASSES; c++)
            encode_ranges(l->entries[i].ranges[c], &seen, out);
    }
    arena_done(&a);
}

typedef struct decoded_lists {
    unsigned n;
    key_ranges *p;
} decoded_lists;

static key_ranges decode_ranges(reader *in, decoded_lists *seen, arena *a)
{
    uint64_t number = rd_vint(in);
    in->bad |= number > seen->n;
    if (number)
        return in->bad ? (key_ranges){0} : seen->p[number - 1];
    seen->p = arena_grow(a, seen->p, seen->n, sizeof *seen->p);
    return seen->p[seen->n++] = key_ranges_decode(in, a);
}

static ledger_entry *add_entry(ledger *l, bytes keyspace, arena *a)
{
    l->entries = arena_grow(a, l->entries, l->n, sizeof *l->entries);
    l->entries[l->n] = (ledger_entry){arena_str(a, keyspace)};
    return &l->entries[l->n++];
}

static ledger decode(reader *in, arena *a)
{
    ledger l = {0};
    decoded_lists seen = {0};
    l.epoch = rd_vint(in);
    l.streaming = rd_vint(in);
    l.prepared = rd_vint(in);
    while (rd_left(in) && !in->bad) {
        ledger_entry *e = add_entry(&l, rd_vbytes(in), a);
        e->replication = rd_be64(in);
        e->altered_during = rd_vint(in);
        for (range_class c = 0; c < RANGE_CLASSES; c++)
            e->ranges[c] = decode_ranges(in, &seen, a);
    }
    return in->bad ? (ledger){0} : l;
}

/* ---- entries ---- */

static int by_keyspace(const void *a, const void *b)
{
    return strcmp(((const ledger_entry *)a)->keyspace, ((const ledger_entry *)b)->keyspace);
}

ledger_entry *ledger_find(const ledger *l, const char *keyspace)
{
    return l->n ? bsearch(&(ledger_entry){keyspace}, l->entries, l->n, sizeof *l->entries,
                          by_keyspace)
                : NULL;
}

void ledger_classify(ledger_entry *e, key_ranges r, range_class to, arena *a)
{
    for (range_class c = RANGES_CLEAN; c < RANGE_CLASSES && r.n; c++)
        e->ranges[c] = (c == to ? key_ranges_union : key_ranges_subtract)(e->ranges[c], r, a);
}

key_ranges ledger_copied_ranges(const ledger_store *s, const char *keyspace, arena *a)
{
    const ledger l = ledger_read(s, a);
    const ledger_entry *e = ledger_find(&l, keyspace);
    return e ? key_ranges_union(e->ranges[RANGES_CLEAN], e->ranges[RANGES_COPIED], a)
             : (key_ranges){0};
}

bool ledger_has_pending(const ledger_store *s)
{
    arena a;
    arena_init_shared(&a, 4096);
    const ledger l = ledger_read(s, &a);
    bool any = false;
    for (unsigned i = 0; i < l.n; i++)
        any |= l.entries[i].ranges[RANGES_PENDING].n > 0;
    arena_done(&a);
    return any;
}

/* ---- the store ---- */

/* A ledger that is missing or malformed is empty, so every foreign row is in doubt. */
ledger ledger_read(const ledger_store *s, arena *a)
{
    reader in = reader_of(buf_view(&s->encoded));
    return decode(&in, a);
}

static void replace(ledger_store *s, const ledger *l)
{
    buf now = {0};
    encode(l, &now);
    s->is_stored &= bytes_eq(buf_view(&now), buf_view(&s->encoded));
    buf_done(&s->encoded);
    s->encoded = now;
}

int co_fn ledger_write(ledger_store *s, const ledger *l, err_info *err)
{
    buf copy = {0};
    int r = 0;
    replace(s, l);
    co_lock(s->node->home, &s->lock);
    if (!s->is_stored && s->node->ring->n_endpoints > 1) {
        buf_bytes(&copy, buf_view(&s->encoded));
        s->is_stored = true;
        r = state_put(s->node, "ledger", buf_view(&copy), err);
        s->is_stored &= r == 0;
    }
    co_unlock(s->node->home, &s->lock);
    buf_done(&copy);
    return r;
}

/* Release 0.4.0 stored only the ranges that were due for automatic cleanup. */
static int co_fn load_cleanup_row(ledger_store *s, arena *a, err_info *err)
{
    ledger l = {0};
    bytes row;
    int r = state_get(s->node, "cleanup", a, &row, err);
    if (r < 0 || !row.n)
        return r;
    for (reader in = reader_of(row); rd_left(&in) && !in.bad;) {
        bytes name = rd_vbytes(&in);
        key_ranges lost = key_ranges_decode(&in, a);
        ledger_entry *e = ledger_find(&l, arena_str(a, name));
        if (!in.bad)
            ledger_classify(e ? e : add_entry(&l, name, a), lost, RANGES_COPIED, a);
        if (l.n)
            qsort(l.entries, l.n, sizeof *l.entries, by_keyspace);
    }
    replace(s, &l);
    return 0;
}

int co_fn ledger_load(ledger_store *s, err_info *err)
{
    arena a;
    bytes row;
    arena_init_shared(&a, 4096);
    int r = state_get(s->node, "ledger", &a, &row, err);
    s->is_stored = r == 0 && row.n;
    if (s->is_stored)
        buf_bytes(&s->encoded, row);
    else if (r == 0)
        r = load_cleanup_row(s, &a, err);
    arena_done(&a);
    return r;
}

ledger_store *ledger_store_new(node *n)
{
    ledger_store *s = xzalloc(sizeof *s);
    s->node = n;
    co_mutex_init(&s->lock);
    return s;
}

ledger_store *ledger_store_free(ledger_store *s)
{
    if (s)
        buf_done(&s->encoded);
    free(s);
    return NULL;
}
