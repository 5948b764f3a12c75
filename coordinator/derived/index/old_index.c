/* old_index.c: see old_index.h. */
#include "coordinator/derived/index/old_index.h"

#include <stdlib.h>

#include "runtime/trace.h"
#include "storage/storage.h"

enum {
    PATH_BYTES = 8,
    FIRST_BATCH = 16,
    BATCH_MAX = 1024,
    BATCH_BYTES = 256 << 10,
    RANGE_BYTES_MAX = 2 << 20 /* of entries. A range is sorted in memory, for each page */
};
#define SHORT_TERMS BYTES_LIT("\0")
#define LONG_TERMS BYTES_LIT("\1")
/* The state of a complete index whose table has a partition for long terms. */
#define BUILT_WITH_LONG_TERMS BYTES_LIT("\2\0\0")

struct old_index_cursor {
    const index_query *q;
    const index_lookup *lookup;
    const old_index *of;
    arena batch;    /* the entries that were read last */
    uint32_t limit; /* of the next batch */
    buf after;      /* the clustering after which the next batch begins */
    bool has_more;  /* there may be further batches */
    size_t read_bytes;
    arena kept; /* the keys */
    vec(bytes) keys;
    size_t next; /* the first key that was not passed */
};

static bool may_have_long_terms(const type *t)
{
    return type_is_text(t) || t->kind == TYPE_BLOB || t->kind == TYPE_VARINT ||
           t->kind == TYPE_DECIMAL || t->kind >= TYPE_LIST;
}

/* Analyzers and the order of addresses have changed since. */
bool old_index_is_usable(const index_def *ix, bytes state)
{
    if (!state.p || !ix->column || ix->analyzer || index_maps_addresses(ix))
        return false;
    const bool has_one_format =
        !ix->ordered || (ix->target != INDEX_ENTRIES && !may_have_long_terms(index_term_type(ix)));
    return bytes_eq(state, BUILT_WITH_LONG_TERMS) || (!state.n && has_one_format);
}

old_index_cursor *old_index_open(const index_query *q, index_lookup *lookup)
{
    const term_search *s = &lookup->terms;
    const old_index *of = q->c->old_indexes;
    while (of && !(of->serves && uuid_eq(of->id, q->index->id)))
        of = of->next;
    const bool is_range =
        s->match == TERM_RANGE && !s->accepts && q->index->target != INDEX_ENTRIES;
    if (!of || (s->match != TERM_EQUAL && !is_range))
        return NULL;
    old_index_cursor *x = xmalloc(sizeof *x);
    *x = (old_index_cursor){q, lookup, of, .limit = FIRST_BATCH, .has_more = true};
    arena_init(&x->batch, 4 << 10);
    arena_init(&x->kept, 1 << 10);
    lookup->scanned_generation = of->generation;
    TRACE(q->rq, "Reading the table that an earlier release built for %s.", q->index->name);
    return x;
}

void old_index_close(old_index_cursor *x)
{
    if (!x)
        return;
    arena_done(&x->batch);
    arena_done(&x->kept);
    buf_done(&x->after);
    vec_done(&x->keys);
    free(x);
}

/* ---- entries ---- */

/* Makes the next batch begin at this term and position, or shortly before. */
static void begin_at(old_index_cursor *x, bytes term, bytes position)
{
    x->after.n = 0;
    buf_bytes(&x->after, x->q->index->ordered ? term : BYTES_EMPTY);
    buf_bytes(&x->after, position);
    if (x->after.n && x->after.p[x->after.n - 1]-- == 0)
        x->after.n--;
    else if (x->after.n)
        buf_be64(&x->after, UINT64_MAX);
}

/* Returns the length of the term with which a clustering begins, or -1 if it is past the search. */
static ssize_t measure_term(old_index_cursor *x, bytes clustering)
{
    const term_search *s = &x->lookup->terms;
    if (!x->q->index->ordered)
        return 0;
    if (s->match == TERM_EQUAL)
        return clustering.n < s->from.n || memcmp(clustering.p, s->from.p, s->from.n) > 0
                   ? -1
                   : (ssize_t)s->from.n;
    reader in = reader_of(clustering);
    type_key_decode(index_term_type(x->q->index), &in, false, &x->batch);
    const bytes term = bytes_of(clustering.p, clustering.n - rd_left(&in));
    return in.bad || (s->to.p && bytes_cmp(term, s->to) >= 0) ? -1 : (ssize_t)term.n;
}

static void take_position(old_index_cursor *x, bytes position)
{
    const index_def *ix = x->q->index;
    const type *t = ix->column->type;
    const bool has_path = ix->target == INDEX_VALUES && t->kind != TYPE_SET && type_is_multicell(t);
    const bytes part = bytes_of(&(uint8_t){PART_STATIC}, ix->column->kind == COLUMN_PARTITION);
    position.n -= has_path && position.n > PATH_BYTES ? PATH_BYTES : 0;
    const bytes key = arena_join(&x->kept, position, part);
    if (!x->lookup->end.p || bytes_cmp(key, x->lookup->end) < 0)
        vec_push(&x->keys, key);
    else if (x->lookup->terms.match == TERM_EQUAL)
        x->has_more = false;
}

static void take_entries(old_index_cursor *x, const partition *p)
{
    for (uint32_t i = 0; i < p->n_rows; i++) {
        const bytes clustering = p->rows[i]->clustering;
        const ssize_t term_bytes = measure_term(x, clustering);
        if (term_bytes < 0) {
            x->has_more = false;
            return;
        }
        const bool is_early = term_bytes && bytes_cmp(bytes_of(clustering.p, (size_t)term_bytes),
                                                      x->lookup->terms.from) < 0;
        if (!is_early && row_is_live(p->rows[i], x->lookup->now_s))
            take_position(x, bytes_from(clustering, (size_t)term_bytes));
        x->read_bytes += clustering.n;
        x->after.n = 0;
        buf_bytes(&x->after, clustering);
    }
}

/* Adds the keys of the next entries of a partition. */
static int co_fn read_batch(old_index_cursor *x, bytes partition_key)
{
    request rq = *x->q->rq;
    const read_command cmd = {.table = x->of->id,
                              .key = partition_key,
                              .partitioner = x->q->cmd->partitioner,
                              .limit = x->limit,
                              .partition_limit = UINT32_MAX,
                              .max_bytes = BATCH_BYTES,
                              .now_s = x->lookup->now_s,
                              .resume_key = x->after.n ? partition_key : BYTES_NULL,
                              .resume_clustering = x->after.n ? buf_view(&x->after) : BYTES_NULL};
    read_result *found;
    arena_reset(rq.arena = &x->batch);
    int r = storage_read(x->q->c->storage, &rq, &cmd, &found);
    if (r == ERR_IO || r == ERR_CORRUPT || !x->of->serves) {
        *rq.err = (err_info){0};
        return OLD_INDEX_GIVES_UP;
    }
    if (r < 0)
        return r;
    x->limit = x->limit < BATCH_MAX ? 4 * x->limit : BATCH_MAX;
    x->has_more = found->more && found->n_partitions && found->partitions->n_rows;
    if (found->more && !x->has_more)
        return OLD_INDEX_GIVES_UP;
    if (found->n_partitions)
        take_entries(x, found->partitions);
    return request_checkpoint(x->q->rq);
}

/* ---- searches ---- */

/* The entries of a term are sorted by key. Those of whole partitions lack the part that the key
 * `from` has at its end. */
static int co_fn list_equal(old_index_cursor *x, bytes from)
{
    const index_def *ix = x->q->index;
    const bytes term = x->lookup->terms.from;
    if (!x->after.n) {
        const size_t n = key_partition_length(x->q->cmd->partitioner, from);
        begin_at(x, term, ix->column->kind == COLUMN_PARTITION && n ? bytes_of(from.p, n) : from);
    }
    x->keys.n = x->next = 0;
    arena_reset(&x->kept);
    return read_batch(x, !ix->ordered ? term : term.n > INDEX_FORM_MAX ? LONG_TERMS : SHORT_TERMS);
}

static int by_bytes(const void *a, const void *b)
{
    return bytes_cmp(*(const bytes *)a, *(const bytes *)b);
}

/* Terms that were cut do not tell whether they lie in the range. */
static int co_fn has_long_terms(old_index_cursor *x)
{
    request rq = *x->q->rq;
    const read_command cmd = {
        x->of->id,  LONG_TERMS,           .partitioner = x->q->cmd->partitioner,
        .limit = 1, .partition_limit = 1, .now_s = x->lookup->now_s};
    read_result *found;
    rq.arena = &x->batch;
    rq.err = &(err_info){0};
    return storage_read(x->q->c->storage, &rq, &cmd, &found) < 0 || found->live_rows;
}

static int co_fn list_range(old_index_cursor *x)
{
    int r = has_long_terms(x) ? OLD_INDEX_GIVES_UP : 0;
    begin_at(x, x->lookup->terms.from, BYTES_EMPTY);
    while (r == 0 && x->has_more)
        r = x->read_bytes < RANGE_BYTES_MAX ? read_batch(x, SHORT_TERMS) : OLD_INDEX_GIVES_UP;
    if (r == 0 && x->keys.n)
        qsort(x->keys.p, x->keys.n, sizeof *x->keys.p, by_bytes);
    return r;
}

int old_index_seek(old_index_cursor *x, bytes from, bytes *ret_key)
{
    for (;;) {
        while (x->next < x->keys.n && bytes_cmp(x->keys.p[x->next], from) < 0)
            x->next++;
        *ret_key = x->next < x->keys.n ? x->keys.p[x->next] : BYTES_NULL;
        if (ret_key->p || !x->has_more)
            return 0;
        int r = x->lookup->terms.match == TERM_EQUAL ? list_equal(x, from) : list_range(x);
        if (r != 0)
            return r;
    }
}
