/* intersection.c: see intersection.h. */
#include "storage/index/intersection.h"

typedef struct tested_file {
    sstable *of;
    file_source *source; /* NULL until a test needs it */
} tested_file;

typedef struct tested_memtable {
    memtable_source *source;
    bytes next; /* see memtable_source_test */
} tested_memtable;

struct intersection {
    lookup x;
    buf static_key;
    /* The partition prefix of the row that is being tested. */
    bytes prefix;
    buf clustering_end; /* its clustering and a zero byte; empty for a static row */
    vec(tested_memtable) memtables;
    vec(sstable *) unreached; /* SSTables that begin after the last key; by first key, descending */
    vec(tested_file) reached; /* SSTables that may have candidates from the last key on */
};

static bytes first_key(const sstable *t)
{
    return sstable_get_stats(t)->min_key;
}

static int by_first_key_descending(const void *a, const void *b)
{
    return bytes_cmp(first_key(*(sstable *const *)b), first_key(*(sstable *const *)a));
}

intersection *intersection_new(const lookup *of, const table_version *v, const term_search *terms)
{
    intersection *x = xzalloc(sizeof *x);
    index_lookup q = of->q;
    q.terms = *terms;
    lookup_init(&x->x, of->storage, of->table, of->rq, &q);
    for (unsigned i = 0; i < v->n_memtables; i++)
        if (!memtable_is_empty(v->memtables[i]))
            vec_push(&x->memtables,
                     (tested_memtable){memtable_source_new(&x->x, v->memtables[i], i == 0),
                                       BYTES_EMPTY});
    for (unsigned i = 0; i < v->n_sstables; i++)
        vec_push(&x->unreached, v->sstables[i]);
    if (x->unreached.n)
        qsort(x->unreached.p, x->unreached.n, sizeof *x->unreached.p, by_first_key_descending);
    return x;
}

void intersection_free(intersection *filter)
{
    for (size_t i = 0; i < filter->memtables.n; i++)
        memtable_source_free(filter->memtables.p[i].source);
    for (size_t i = 0; i < filter->reached.n; i++)
        file_source_free(filter->reached.p[i].source);
    vec_done(&filter->memtables);
    vec_done(&filter->unreached);
    vec_done(&filter->reached);
    buf_done(&filter->static_key);
    buf_done(&filter->clustering_end);
    lookup_done(&filter->x);
    free(filter);
}

/* ---- one row ---- */

static void split_key(intersection *x, bytes key)
{
    bytes rest;
    x->clustering_end.n = 0;
    if (entry_part(x->x.storage->o.partitioner, key, &x->prefix, &rest) != PART_ROW)
        return;
    buf_bytes(&x->clustering_end, rest);
    buf_u8(&x->clustering_end, 0);
}

/* Whether the SSTable may have the tested row, by its clustering bounds and its filter. In a time
 * series all windows have the partition, but only one has the row. */
static bool co_fn may_have_row(const intersection *x, sstable *of)
{
    const bytes end = buf_view(&x->clustering_end);
    return (!end.n ||
            sstable_stats_touch_slice(sstable_get_stats(of), bytes_of(end.p, end.n - 1), end)) &&
           sstable_may_contain(of, x->prefix);
}

/* Tests the row against one SSTable. Returns 1, 0 or SOURCE_ENDED, like file_source_test. */
static int co_fn test_file(intersection *x, tested_file *f, bytes key, const file_source *found_by)
{
    const bool has_row = found_by && file_source_sstable(found_by) == f->of;
    if (!has_row && bytes_cmp(sstable_get_stats(f->of)->max_key, key) < 0)
        return SOURCE_ENDED;
    if (!has_row && !may_have_row(x, f->of))
        return 0;
    if (!f->source)
        f->source = file_source_new(&x->x, f->of);
    const bool may_be_overwritten = found_by && x->reached.n > 1;
    return f->source ? file_source_test(f->source, key, found_by, may_be_overwritten)
                     : SOURCE_ENDED;
}

static int co_fn test_files(intersection *x, bytes key, const file_source *found_by)
{
    split_key(x, key);
    while (x->unreached.n && bytes_cmp(first_key(x->unreached.p[x->unreached.n - 1]), key) <= 0)
        vec_push(&x->reached, (tested_file){x->unreached.p[--x->unreached.n]});
    for (size_t i = x->reached.n; i-- > 0;) {
        int r = test_file(x, &x->reached.p[i], key, found_by);
        if (r == SOURCE_ENDED) {
            file_source_free(x->reached.p[i].source);
            x->reached.p[i] = x->reached.p[--x->reached.n];
        } else if (r != 0) {
            return r;
        }
    }
    return 0;
}

static bytes static_key_of(intersection *x, bytes key)
{
    x->static_key.n = 0;
    buf_put(&x->static_key, key.p, key_partition_length(x->x.storage->o.partitioner, key));
    buf_u8(&x->static_key, PART_STATIC);
    return buf_view(&x->static_key);
}

int co_fn intersection_test(intersection *filter, bytes key, const file_source *found_by)
{
    int r = 0;
    if (filter->x.q.terms.is_static) {
        key = static_key_of(filter, key);
        found_by = NULL;
    }
    for (size_t i = 0; i < filter->memtables.n && r == 0; i++)
        r = memtable_source_test(filter->memtables.p[i].source, key, &filter->memtables.p[i].next);
    if (r == 0)
        r = test_files(filter, key, found_by);
    if (r != ERR_IO && r != ERR_CORRUPT)
        return r;
    *filter->x.rq->err = (err_info){0}; /* the read of the row reports it */
    return 1;
}

/* ---- a series of rows ---- */

/* Advances `found_by` past the candidates that cannot match the filter's search, and returns the
 * steps taken. Row positions can be compared only within one SSTable. So skipping ends where
 * another source may have a candidate of either search. */
int co_fn intersection_skip(intersection *filter, file_source *found_by, bytes until,
                            int most_steps)
{
    const tested_file *only = filter->reached.n ? filter->reached.p : NULL;
    if (filter->x.q.terms.is_static || filter->reached.n > 1 ||
        (only && only->of != file_source_sstable(found_by)))
        return 0;
    if (filter->unreached.n)
        until = least_key(until, first_key(filter->unreached.p[filter->unreached.n - 1]));
    for (size_t i = 0; i < filter->memtables.n; i++)
        until = least_key(until, filter->memtables.p[i].next);
    return file_source_skip(found_by, only ? only->source : NULL, until, most_steps);
}
