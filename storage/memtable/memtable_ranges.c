/* memtable_ranges.c: range tombstones in a memtable. See memtable.h. */
#include "base/must.h"
#include "storage/memtable/memtable.h"

typedef struct range_put {
    arena *room;
    btree_entry **gone; /* those that the new one overlaps */
    range_tombstone *fresh;
    uint32_t n_gone, n_fresh;
} range_put;

/* ---- finding ---- */

/* False: it is no range tombstone. */
static bool to_range(const btree_entry *e, range_tombstone *ret)
{
    bytes k = btree_key(e);
    return k.p[0] == PART_RANGE && entry_decode_range(bytes_from(k, 1), btree_value(e), ret) == 0;
}

/* The one before the key, and where it lies. */
static btree_entry *range_before(const btree *t, bytes key, range_tombstone *ret)
{
    btree_entry *e;
    return btree_backward(t, key, &e, 1) && to_range(e, ret) ? e : NULL;
}

static btree_entry *range_behind(const btree *t, bytes key, bool after, range_tombstone *ret)
{
    btree_entry *e;
    return btree_forward(t, key, after, &e, 1) && to_range(e, ret) ? e : NULL;
}

/* The first that ends behind the position. */
static btree_entry *first_behind(const btree *t, bytes at, arena *room, range_tombstone *ret)
{
    bytes key = entry_range_key(room, BYTES_EMPTY, at);
    btree_entry *e = range_before(t, key, ret);
    if (e && bytes_cmp(ret->end, at) > 0)
        return e;
    return range_behind(t, key, false, ret);
}

/* ---- putting ---- */

static void add_piece(range_put *x, bytes start, bytes end, deletion d)
{
    if (bytes_cmp(start, end) >= 0)
        return;
    range_tombstone *last = x->n_fresh ? &x->fresh[x->n_fresh - 1] : NULL;
    if (last && bytes_eq(last->end, start) && deletion_eq(last->deletion, d)) {
        last->end = end;
        return;
    }
    x->fresh = arena_grow(x->room, x->fresh, x->n_fresh, sizeof *x->fresh);
    x->fresh[x->n_fresh++] = (range_tombstone){start, end, d};
}

static bytes later(bytes a, bytes b)
{
    return bytes_cmp(a, b) > 0 ? a : b;
}

static bytes range_earlier(bytes a, bytes b)
{
    return bytes_cmp(a, b) < 0 ? a : b;
}

/* What becomes of t and those that it overlaps. */
static void cut_ranges(range_put *x, const btree *partition, const range_tombstone *t)
{
    range_tombstone old;
    bytes at = t->start;
    btree_entry *e = first_behind(partition, at, x->room, &old);
    while (e && bytes_cmp(old.start, t->end) < 0) {
        x->gone = arena_grow(x->room, x->gone, x->n_gone, sizeof *x->gone);
        x->gone[x->n_gone++] = e;
        add_piece(x, old.start, t->start, old.deletion);
        add_piece(x, at, old.start, t->deletion);
        add_piece(x, later(at, old.start), range_earlier(old.end, t->end),
                  deletion_max(old.deletion, t->deletion));
        add_piece(x, t->end, old.end, old.deletion);
        at = old.end;
        e = range_behind(partition, btree_key(e), true, &old);
    }
    add_piece(x, at, t->end, t->deletion);
}

static void insert(const memtable_place *to, const range_tombstone *t)
{
    buf key = {0}, value = {0};
    entry_encode_range(t, &key, &value);
    btree_entry *e = btree_insert(to->partition, to->memory, buf_view(&key));
    e->value = arena_copy(to->memory, buf_view(&value)).p;
    e->value_size = (uint32_t)value.n;
    buf_done(&key);
    buf_done(&value);
}

/* An older one inside a newer. */
static bool changes_nothing(const range_put *x)
{
    range_tombstone old;
    if (x->n_gone != 1 || x->n_fresh != 1 || !to_range(x->gone[0], &old))
        return false;
    return bytes_eq(old.start, x->fresh->start) && bytes_eq(old.end, x->fresh->end) &&
           deletion_eq(old.deletion, x->fresh->deletion);
}

static bool is_covered_row(const btree_entry *e, const range_tombstone *t, arena *room)
{
    bytes key = btree_key(e), value;
    return bytes_cmp(bytes_from(key, 1), t->end) < 0 &&
           fragments_merge(fragments_of(e), room, &value, NULL) == 0 &&
           row_is_covered(value, t->deletion);
}

void memtable_remove_covered(const memtable_place *from, const range_tombstone *t, arena *room)
{
    bytes key = arena_join(room, bytes_of(&(uint8_t){PART_ROW}, 1), t->start);
    btree_entry *e;
    while (btree_forward(from->partition, key, false, &e, 1) && is_covered_row(e, t, room)) {
        key = btree_key(e);
        btree_remove(from->partition, key);
        from->stripe->entries--;
    }
}

int memtable_put_range(const memtable_place *to, const entry *n, arena *room, err_info *err)
{
    range_tombstone t;
    range_put x = {.room = room};
    if (entry_decode_range(bytes_from(n->key, 1), n->value, &t) < 0)
        return err_set(err, ERR_CORRUPT, "a range tombstone is malformed");
    cut_ranges(&x, to->partition, &t);
    if (changes_nothing(&x))
        return 0;
    for (uint32_t i = 0; i < x.n_gone; i++)
        btree_remove(to->partition, btree_key(x.gone[i]));
    for (uint32_t i = 0; i < x.n_fresh; i++)
        insert(to, &x.fresh[i]);
    to->stripe->entries = to->stripe->entries - x.n_gone + x.n_fresh;
    memtable_remove_covered(to, &t, room);
    return 0;
}

/* ---- asking ---- */

/* The last that starts before the position (null: of all). */
static btree_entry *last_before(const btree *t, bytes at, arena *room, range_tombstone *ret)
{
    btree_entry *e = range_before(t, entry_range_key_behind(room, BYTES_EMPTY, at), ret);
    while (e && at.p && bytes_cmp(ret->start, at) >= 0)
        e = range_before(t, btree_key(e), ret);
    return e;
}

unsigned memtable_ranges(memtable *m, const ranges_from *from, range_tombstone *ret, unsigned max)
{
    bytes prefix = from->partition_prefix;
    memtable_stripe *s = memtable_stripe_of(m, prefix);
    btree_entry *found[MEMTABLE_BATCH];
    unsigned n = 0;
    size_t more = 0;
    arena room;
    arena_init(&room, 256);
    must(max > 0 && max <= MEMTABLE_BATCH);
    pthread_mutex_lock(&s->lock);
    const btree_entry *e = NULL;
    const btree_entry *partition = btree_find(&s->partitions, prefix);
    if (partition && partition->holds & MEMTABLE_HAS_RANGES)
        e = (from->backward ? last_before : first_behind)(&partition->below, from->at, &room, ret);
    if (e && max > 1 && from->backward)
        more = btree_backward(&partition->below, btree_key(e), found, max - 1);
    else if (e && max > 1)
        more = btree_forward(&partition->below, btree_key(e), true, found, max - 1);
    n = e ? 1 : 0;
    for (size_t i = 0; i < more && to_range(found[i], &ret[n]); i++)
        n++;
    pthread_mutex_unlock(&s->lock);
    arena_done(&room);
    return n;
}
