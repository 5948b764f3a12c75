/* memtable_source.c: the candidates of one memtable, stripe by stripe.
 *
 * The entries of one term are sorted by key, so an equality is a seek. Those of a range of terms
 * must be collected and sorted, which costs as much as the stripe has matches. Scanning the rows is
 * cheaper where matches are frequent. So both advance in turn, until the collection is complete.
 *
 * A write only adds entries. An entry whose row no longer has the term is removed here. */
#include "storage/index/lookup.h"

enum { BATCH = 64, ROWS_PER_BATCH = 8, EQUAL_BATCH = 8 };

struct memtable_source {
    lookup *x;
    memtable *m;
    bool takes_writes;
    unsigned stripe, last_stripe;
    buf sought;
    /* The scan of the rows. */
    memtable_iter *rows; /* NULL: it has not begun */
    arena arena;
    /* The collection of the current stripe. */
    enum { COLLECTING, COLLECTED, UNINDEXED } state;
    const btree_entry *last; /* that it has passed; NULL: none */
    uint64_t removals;       /* when it began */
    vec(const btree_entry *) found;
    size_t taken;
    /* The last row that did not match, and when that was seen. It may have many entries. */
    bytes stale_key;
    partition_moment stale_at;
};

/* ---- stale entries ---- */

/* The newest deletion of the partition or of a range that covers the row. */
static int find_covering(memtable_source *s, bytes prefix, bytes rest, uint8_t parts, deletion *ret)
{
    const uint8_t part = PART_DELETION;
    bytes value = BYTES_NULL, clustering = bytes_from(rest, 1);
    range_tombstone t;
    int r = 0;
    *ret = DELETION_NONE;
    if (parts & MEMTABLE_HAS_DELETIONS)
        r = memtable_get(s->m, prefix, bytes_of(&part, 1),
                         &(memtable_answer){&s->x->scratch, &value}, s->x->rq->err);
    if (r == 0 && value.p && deletion_decode(value, ret) < 0)
        *ret = DELETION_NONE;
    if (parts & MEMTABLE_HAS_RANGES && rest.p[0] == PART_ROW &&
        memtable_ranges(s->m, &(ranges_from){prefix, clustering}, &t, 1) &&
        bytes_cmp(t.start, clustering) <= 0)
        *ret = deletion_max(*ret, t.deletion);
    return r;
}

/* 1 if the entry's row still matches in this memtable, or may: a write between the lookups of the
 * row and of its deletion shows neither state. Otherwise it removes the entry. */
static int co_fn check_entry(memtable_source *s, const btree_entry *e)
{
    lookup *x = s->x;
    bytes key = key_of_entry(e), value;
    if (bytes_eq(key, s->stale_key)) {
        memtable_forget_term(s->m, &x->q.terms.index->base, e, s->stale_at);
        return lookup_step(x, key.n);
    }
    bytes prefix = bytes_of(key.p, key_partition_length(x->storage->o.partitioner, key));
    bytes rest = bytes_from(key, prefix.n);
    uint8_t parts;
    deletion covering;
    partition_moment checked = {prefix, memtable_moment(s->m, prefix)};
    int r = memtable_get(s->m, prefix, rest, &(memtable_answer){&x->scratch, &value, &parts},
                         x->rq->err);
    if (r == 0)
        r = find_covering(s, prefix, rest, parts, &covering);
    if (r == 0 && value.p)
        r = lookup_matches(x, key, value, covering);
    if (r == 0 && memtable_moment(s->m, prefix) != checked.moment)
        r = 1;
    if (r == 0) {
        memtable_forget_term(s->m, &x->q.terms.index->base, e, checked);
        s->stale_key = key;
        s->stale_at = checked;
    }
    int paced = r < 0 ? r : lookup_step(x, key.n + value.n);
    return paced < 0 ? paced : r;
}

/* ---- rows ---- */

static void seek_rows(memtable_source *s, bytes from)
{
    bool is_new = !s->rows;
    if (is_new)
        s->rows = memtable_iter_new(s->m, &s->arena);
    if (is_new || (memtable_iter_valid(s->rows) && bytes_cmp(memtable_iter_key(s->rows), from) < 0))
        memtable_iter_seek(s->rows, from, false);
}

/* 1 if the row at the iterator matches. */
static int co_fn check_row(memtable_source *s)
{
    lookup *x = s->x;
    bytes key = memtable_iter_key(s->rows), value = BYTES_NULL;
    int r = memtable_iter_value(s->rows, &x->scratch, &value, x->rq->err);
    if (r == 0)
        r = lookup_matches(x, key, value, DELETION_NONE);
    int paced = r < 0 ? r : lookup_step(x, key.n + value.n);
    return paced < 0 ? paced : r;
}

/* ---- several terms ---- */

/* Returns `key` if its row has an entry for each of the search's terms. Otherwise returns a later
 * key before which no row has, or null if no later row of the stripe has. */
static bytes seek_other_terms(memtable_source *s, bytes key)
{
    const term_search *terms = &s->x->q.terms;
    for (uint32_t i = 0; i < terms->all.n; i++) {
        btree_entry *e;
        if (bytes_eq(terms->all.p[i], terms->from))
            continue;
        s->sought.n = 0;
        buf_bytes(&s->sought, terms->all.p[i]);
        buf_bytes(&s->sought, key);
        term_batch b = {s->stripe, buf_view(&s->sought), .wanted = 1, .entries = &e};
        if (!memtable_list_terms(s->m, &terms->index->base, &b))
            break;
        if (!b.n || !bytes_eq(term_of_entry(e), terms->all.p[i]))
            return BYTES_NULL;
        if (!bytes_eq(key_of_entry(e), key))
            return key_of_entry(e);
    }
    return key;
}

/* ---- the three ways through a stripe: each returns 1 if it has decided, or 0 ---- */

static int co_fn seek_equal(memtable_source *s, bytes from, bytes *ret_key)
{
    btree_entry *entries[EQUAL_BATCH];
    s->sought.n = 0;
    buf_bytes(&s->sought, s->x->q.terms.from);
    buf_bytes(&s->sought, from);
    term_batch b = {s->stripe, buf_view(&s->sought), .wanted = EQUAL_BATCH, .entries = entries};
    while (memtable_list_terms(s->m, &s->x->q.terms.index->base, &b)) {
        for (size_t i = 0; i < b.n; i++) {
            const bytes key = key_of_entry(entries[i]);
            if (lookup_is_past_term(s->x, term_of_entry(entries[i])) ||
                lookup_is_past_key(s->x, key))
                return 1;
            if (bytes_cmp(key, from) >= 0 && !(from = seek_other_terms(s, key)).p)
                return 1;
            int r = bytes_eq(key, from) ? check_entry(s, entries[i]) : lookup_step(s->x, key.n);
            if (r > 0)
                *ret_key = key;
            if (r != 0)
                return r;
        }
        if (b.n < b.wanted)
            return 1;
        b.from = btree_key(entries[b.n - 1]);
        b.is_after = true;
    }
    s->state = UNINDEXED;
    return 0;
}

static int co_fn seek_collected(memtable_source *s, bytes from, bytes *ret_key)
{
    for (; s->taken < s->found.n; s->taken++) {
        const btree_entry *e = s->found.p[s->taken];
        int r = bytes_cmp(key_of_entry(e), from) < 0 ? 0 : check_entry(s, e);
        if (r > 0)
            *ret_key = key_of_entry(e);
        if (r != 0)
            return r;
    }
    return 1;
}

/* Looks at a few rows. */
static int co_fn scan_rows(memtable_source *s, bytes from, bytes *ret_key)
{
    lookup *x = s->x;
    seek_rows(s, from);
    for (unsigned i = 0; i < ROWS_PER_BATCH; i++, memtable_iter_next(s->rows)) {
        if (!memtable_iter_valid(s->rows))
            return 1;
        bytes key = memtable_iter_key(s->rows);
        if (stripe_number(s->m, key) > s->stripe || lookup_is_past_key(x, key))
            return 1;
        x->memtable_entries += s->takes_writes && s->state == UNINDEXED;
        int r = check_row(s);
        if (r > 0)
            *ret_key = key;
        if (r != 0)
            return r;
    }
    return 0;
}

/* ---- collecting a range of terms ---- */

static int by_key(const void *a, const void *b)
{
    return bytes_cmp(key_of_entry(*(const btree_entry *const *)a),
                     key_of_entry(*(const btree_entry *const *)b));
}

static void restart_collection(memtable_source *s)
{
    s->state = s->x->q.terms.match == TERM_ANY ? UNINDEXED : COLLECTING;
    s->last = NULL;
    s->found.n = s->taken = 0;
}

/* Takes one batch of entries. A row whose entry another query has removed meanwhile may have got a
 * lower term, which the walk has passed. So the collection then begins again. */
static int co_fn collect(memtable_source *s, bytes from)
{
    lookup *x = s->x;
    btree_entry *entries[BATCH];
    term_batch b = {s->stripe, s->last ? btree_key(s->last) : x->q.terms.from, s->last != NULL,
                    BATCH, entries};
    if (!memtable_list_terms(s->m, &x->q.terms.index->base, &b)) {
        s->state = UNINDEXED;
        return 0;
    }
    if (s->last && b.removals != s->removals) {
        restart_collection(s);
        return 0;
    }
    s->removals = b.removals;
    size_t i = 0;
    for (; i < b.n && !lookup_is_past_term(x, term_of_entry(entries[i])); i++) {
        bytes key = key_of_entry(s->last = entries[i]);
        if (bytes_cmp(term_of_entry(s->last), x->q.terms.from) >= 0 && bytes_cmp(key, from) >= 0 &&
            !lookup_is_past_key(x, key) && lookup_accepts(x, term_of_entry(s->last)))
            vec_push(&s->found, s->last);
        int r = lookup_step(x, s->last->key_size);
        if (r < 0)
            return r;
    }
    if (i == BATCH)
        return 0;
    if (s->found.n)
        qsort(s->found.p, s->found.n, sizeof *s->found.p, by_key);
    s->state = COLLECTED;
    return 0;
}

/* ---- the source ---- */

static int co_fn seek_in_stripe(memtable_source *s, bytes from, bytes *ret_key)
{
    int r = 0;
    if (s->x->q.terms.match == TERM_EQUAL && s->state != UNINDEXED)
        r = seek_equal(s, from, ret_key);
    while (r == 0) {
        r = s->state == COLLECTING ? collect(s, from) : 0;
        if (r == 0)
            r = s->state == COLLECTED ? seek_collected(s, from, ret_key)
                                      : scan_rows(s, from, ret_key);
    }
    return r;
}

int co_fn memtable_source_seek(memtable_source *s, bytes from, bytes *ret_key)
{
    *ret_key = BYTES_NULL;
    for (unsigned first = stripe_number(s->m, from); s->stripe <= s->last_stripe; s->stripe++) {
        uint8_t least = memtable_stripe_start(s->m, s->stripe);
        bytes start = s->stripe > first ? bytes_of(&least, 1) : from;
        int r = s->stripe < first ? 0 : seek_in_stripe(s, start, ret_key);
        if (r < 0 || ret_key->p)
            return r < 0 ? r : 0;
        restart_collection(s);
    }
    return 0;
}

/* A range is tested on the row, because collecting its entries costs as much as it has matches. */
int co_fn memtable_source_test(memtable_source *s, bytes key, bytes *next)
{
    if (s->x->q.terms.match == TERM_EQUAL) {
        const bool is_behind = next->p && bytes_cmp(*next, key) < 0;
        const int r = is_behind ? memtable_source_seek(s, key, next) : 0;
        return r < 0 ? r : bytes_eq(*next, key);
    }
    seek_rows(s, key);
    *next = memtable_iter_valid(s->rows) ? memtable_iter_key(s->rows) : BYTES_NULL;
    return bytes_eq(*next, key) ? check_row(s) : 0;
}

memtable_source *memtable_source_new(lookup *x, memtable *m, bool takes_writes)
{
    memtable_source *s = xmalloc(sizeof *s);
    *s = (memtable_source){x, m, takes_writes,
                           .last_stripe =
                               x->q.end.p ? stripe_number(m, x->q.end) : m->n_stripes - 1};
    arena_init(&s->arena, 2048);
    restart_collection(s);
    return s;
}

void memtable_source_free(memtable_source *s)
{
    if (!s)
        return;
    buf_done(&s->sought);
    vec_done(&s->found);
    arena_done(&s->arena);
    free(s);
}
