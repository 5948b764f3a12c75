/* estimate.c: finds the lookup with the fewest candidates. See index_compare_lookups in index.h.
 *
 * The lookups are counted in turns, and the one with the lowest count goes next. So a common value
 * is counted only until it has passed the rarest one. No block of rows is read. */
#include <sys/param.h>

#include "storage/index/postings.h"

enum {
    SAMPLE_ENTRIES = 10000, /* an SSTable with this many entries may end the counted range */
    BATCH = 64,             /* the entries of a memtable that one turn counts */
    PATTERN_ONE_IN = 5,     /* testing this many terms costs about as much as reading a row */
    MEMTABLE_FACTOR = 16    /* a memtable is counted up to this multiple of the wanted rows */
};

/* The progress of one lookup through the memtables, and then through the SSTables. */
typedef struct counter {
    lookup x;
    index_estimate *estimate;
    unsigned source, stripe;
    const btree_entry *last; /* the last entry counted in this stripe, or NULL */
    uint64_t in_memtable;
} counter;

typedef struct comparison {
    const table_version *version;
    bytes horizon; /* the end of the counted range; null: each lookup's own end */
    uint64_t memtable_max, partition_rows;
} comparison;

static bytes end_of(const comparison *c, const lookup *x)
{
    return least_key(c->horizon, x->q.end);
}

/* Converts index entries to rows. A static row counts as the rows of an average partition. */
static uint64_t rows_of(const comparison *c, const lookup *x, uint64_t entries)
{
    return x->q.terms.is_static ? entries * c->partition_rows : entries;
}

/* Guesses how many of `rows` are candidates, when their matches cannot be counted. A pattern is
 * discounted, so that it wins against a range that covers most rows. */
static uint64_t guess_candidates(const lookup *x, uint64_t rows)
{
    return x->q.terms.accepts ? howmany(rows, PATTERN_ONE_IN) : rows;
}

/* ---- memtables ---- */

/* Whether the entry is past the lookup's terms or past the key `end`. Only an equality checks the
 * key, because the entries of a range of terms are not sorted by key. */
static bool is_past(const lookup *x, const btree_entry *e, bytes end)
{
    return lookup_is_past_term(x, term_of_entry(e)) ||
           (x->q.terms.match == TERM_EQUAL && end.p && bytes_cmp(key_of_entry(e), end) >= 0);
}

/* Adds the next batch of matching index entries in one stripe (a part of the memtable) to k's
 * estimate. Sets k->last to NULL at the stripe's end. Returns false if the stripe is not
 * indexed. */
static bool count_batch(const comparison *c, counter *k, memtable *m)
{
    lookup *x = &k->x;
    const term_search *s = &x->q.terms;
    const bytes end = end_of(c, x);
    btree_entry *entries[BATCH];
    term_batch b = {k->stripe, s->from, k->last != NULL, BATCH, entries};
    if (k->last)
        b.from = btree_key(k->last);
    else if (s->match == TERM_EQUAL)
        b.from = arena_join(&x->scratch, s->from, x->q.start);
    if (!memtable_list_terms(m, &s->index->base, &b))
        return false;
    size_t n = b.n && !is_past(x, entries[b.n - 1], end) ? b.n : 0;
    while (n < b.n && !is_past(x, entries[n], end))
        n++;
    k->estimate->candidates += rows_of(c, x, n);
    k->in_memtable += rows_of(c, x, n);
    k->last = n == BATCH ? entries[n - 1] : NULL;
    return true;
}

/* Counts the next batch of a memtable, and returns whether the memtable is finished. A memtable
 * that must be scanned counts with all its rows. */
static bool count_in_memtable(const comparison *c, counter *k, memtable *m)
{
    const lookup *x = &k->x;
    const bytes end = end_of(c, x);
    k->stripe = MAX(k->stripe, stripe_number(m, x->q.start));
    if (x->q.terms.match == TERM_ANY || x->q.terms.accepts || !count_batch(c, k, m)) {
        k->estimate->candidates += guess_candidates(x, memtable_count(m).rows);
        return true;
    }
    k->stripe += !k->last;
    return k->stripe > (end.p ? stripe_number(m, end) : m->n_stripes - 1) ||
           k->in_memtable >= c->memtable_max;
}

/* ---- SSTables ---- */

/* Finds the positions in the SSTable (places, see sstable_iter_place) of the lookup's start key and
 * of the key `end`. A file source narrows its places at each seek instead, but opening one would
 * cost more than an estimate may. */
static int co_fn find_places(lookup *x, sstable *of, bytes end, place_range *ret)
{
    const sstable_stats *st = sstable_get_stats(of);
    sstable_iter *it = sstable_iter_new(of);
    int r = 0;
    *ret = (place_range){0, UINT64_MAX};
    if (bytes_cmp(x->q.start, st->min_key) > 0)
        r = sstable_iter_find_place(it, x->q.start, &ret->first, x->rq->err);
    if (r == 0 && end.p && bytes_cmp(end, st->max_key) < 0)
        r = sstable_iter_find_place(it, end, &ret->last, x->rq->err);
    ret->last |= UINT32_MAX;
    sstable_iter_free(it);
    return r;
}

static bool co_fn has_keys(const lookup *x, sstable *of, bytes end)
{
    const sstable_stats *st = sstable_get_stats(of);
    return bytes_cmp(st->max_key, x->q.start) >= 0 && (!end.p || bytes_cmp(st->min_key, end) < 0) &&
           (!x->q.partition.p || sstable_may_contain(of, x->q.partition));
}

/* Adds the SSTable's candidates to the estimate. An SSTable that must be scanned counts with all
 * its entries. So does one with an error, which the cursor will report. */
static int co_fn count_in_file(const comparison *c, counter *k, sstable *of)
{
    lookup *x = &k->x;
    const sstable_stats *st = sstable_get_stats(of);
    if (!has_keys(x, of, end_of(c, x)))
        return 0;
    attached_file *f = lookup_find_file(x, of);
    uint64_t n = 0;
    place_range places;
    int r = f ? 0 : ERR_NOT_FOUND;
    if (f && postings_may_exist(x, (terms_file *)f)) {
        r = find_places(x, of, end_of(c, x), &places);
        r = r < 0 ? r : postings_estimate(x, (terms_file *)f, places, &n);
    }
    attached_file_unref(f);
    k->estimate->candidates += r < 0 ? guess_candidates(x, st->entries) : rows_of(c, x, n);
    if (r != ERR_NOT_FOUND && r != ERR_IO && r != ERR_CORRUPT)
        return r;
    *x->rq->err = (err_info){0};
    return 0;
}

/* ---- the turns ---- */

/* Moves the counter to the next lookup of a union. */
static void begin_next_lookup(counter *k)
{
    const lookup before = k->x;
    lookup_done(&k->x);
    lookup_init(&k->x, before.storage, before.table, before.rq, before.q.other);
    k->source = 0;
}

static int co_fn take_turn(const comparison *c, counter *k)
{
    const table_version *v = c->version;
    int r = 0;
    if (k->source >= v->n_memtables) {
        r = count_in_file(c, k, v->sstables[k->source++ - v->n_memtables]);
    } else if (count_in_memtable(c, k, v->memtables[k->source])) {
        k->source++;
        k->last = NULL;
        k->stripe = k->in_memtable = 0;
    }
    if (k->source == v->n_memtables + v->n_sstables && k->x.q.other)
        begin_next_lookup(k);
    k->estimate->is_partial = k->source < v->n_memtables + v->n_sstables;
    return r < 0 ? r : lookup_step(&k->x, 0);
}

/* Returns the key up to which the lookups are counted: the end of the first large SSTable after
 * `start`, or null. Sorted runs are divided into shards, so this range touches only one or a few
 * SSTables of each run. */
static bytes find_horizon(const table_version *v, bytes start)
{
    bytes least = BYTES_NULL;
    for (unsigned i = 0; i < v->n_sstables; i++) {
        const sstable_stats *st = sstable_get_stats(v->sstables[i]);
        if (st->entries >= SAMPLE_ENTRIES && bytes_cmp(st->max_key, start) > 0)
            least = least_key(least, st->max_key);
    }
    return least;
}

static uint64_t average_partition_rows(const table_version *v)
{
    uint64_t entries = 0, partitions = 0;
    for (unsigned i = 0; i < v->n_memtables; i++) {
        const memtable_counts n = memtable_count(v->memtables[i]);
        entries += n.rows;
        partitions += n.partitions;
    }
    for (unsigned i = 0; i < v->n_sstables; i++) {
        entries += sstable_get_stats(v->sstables[i])->entries;
        partitions += sstable_get_stats(v->sstables[i])->partitions;
    }
    return MAX(entries / MAX(partitions, 1), 1);
}

/* Returns the index of the lookup with the fewest candidates. It always continues the count that is
 * lowest so far, until that count is complete. */
static int co_fn run_turns(const comparison *c, counter *all, unsigned n)
{
    for (;;) {
        counter *least = all;
        for (counter *k = all + 1; k < all + n; k++)
            least = k->estimate->candidates < least->estimate->candidates ? k : least;
        if (!least->estimate->is_partial)
            return (int)(least - all);
        int r = take_turn(c, least);
        if (r < 0)
            return r;
    }
}

int co_fn index_compare_lookups(storage *s, const request *rq, index_estimate *all, unsigned n,
                                uint32_t wanted_rows)
{
    must_be(s, STORAGE_MAGIC);
    const index_lookup *first = all->lookup;
    storage_table *t = table_find(s, &first->table);
    if (!t)
        return 0;
    TABLE_HOLD(t, rq->env);
    table_version *whole = table_begin_read(t, rq->env->worker);
    const table_version *v =
        first->partition.p ? table_version_slice(whole, first->partition) : whole;
    comparison c = {v, find_horizon(v, first->start), (uint64_t)MEMTABLE_FACTOR * wanted_rows};
    autofree counter *counters = xzalloc(n * sizeof *counters);
    for (unsigned i = 0; i < n; i++) {
        lookup_init(&counters[i].x, s, t, rq, all[i].lookup);
        all[i] = (index_estimate){all[i].lookup, .is_partial = true};
        counters[i].estimate = &all[i];
        for (const index_lookup *q = all[i].lookup; q && !c.partition_rows; q = q->other)
            c.partition_rows = q->terms.is_static ? average_partition_rows(v) : 0;
    }
    int r = run_turns(&c, counters, n);
    for (unsigned i = 0; i < n; i++)
        lookup_done(&counters[i].x);
    table_end_read(s, t, rq->env->worker, whole);
    return r;
}
