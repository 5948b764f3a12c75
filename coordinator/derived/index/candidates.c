#include "coordinator/derived/index/candidates.h"

/* ---- the position, which only advances ---- */

static void advance_to(candidates *x, bytes key)
{
    if (bytes_cmp(key, buf_view(&x->at)) <= 0)
        return;
    x->at.n = 0;
    buf_bytes(&x->at, key);
}

enum { PART_END = 0xff }; /* follows all parts of a partition */

static void encode_key(const candidates *x, bytes partition_key, uint8_t part, bytes rest, buf *out)
{
    key_encode_partition(x->q.cmd->partitioner, partition_key, out);
    buf_u8(out, part);
    buf_bytes(out, rest);
}

/* Advances to a key in a part of a partition. */
static void advance_in(candidates *x, bytes partition_key, uint8_t part, bytes rest)
{
    buf key = {0};
    encode_key(x, partition_key, part, rest, &key);
    advance_to(x, buf_view(&key));
    buf_done(&key);
    x->jumps++;
}

void candidates_skip_through(candidates *x, index_position row)
{
    buf after = {0};
    buf_bytes(&after, row.clustering);
    buf_u8(&after, 0);
    advance_in(x, row.key, PART_ROW, buf_view(&after));
    buf_done(&after);
}

void candidates_skip_partition(candidates *x, bytes key)
{
    advance_in(x, key, PART_END, BYTES_EMPTY);
}

int co_fn candidates_pass_deleted(candidates *x, index_position end, deletion by)
{
    buf key = {0};
    encode_key(x, end.key, end.clustering.p ? PART_ROW : PART_END, end.clustering, &key);
    int r = bytes_cmp(buf_view(&x->at), buf_view(&key)) < 0
                ? index_cursor_pass_older(x->cursor, buf_view(&key), by.timestamp)
                : 0;
    buf_done(&key);
    return r;
}

void candidates_intersect(candidates *x, const candidates *other)
{
    index_cursor_intersect(x->cursor, &other->lookup.terms);
}

/* Whether every row with a term of the lookup matches. That is not so if the search has several
 * terms, or a bound that was cut. */
static bool is_lookup_exact(const candidates *x)
{
    const term_search *terms = &x->lookup.terms;
    if (x->search.n != 1 || terms->match == TERM_ANY || terms->accepts)
        return false;
    return terms->match == TERM_EQUAL ||
           (terms->from.n < INDEX_FORM_MAX && x->search.to.n < INDEX_FORM_MAX);
}

void candidates_mark_stale(candidates *x, index_position first, index_position last)
{
    buf from = {0}, to = {0};
    if (!is_lookup_exact(x))
        return;
    encode_key(x, first.key, PART_ROW, first.clustering, &from);
    encode_key(x, last.key, PART_ROW, last.clustering, &to);
    index_cursor_mark_stale(x->cursor, buf_view(&from), buf_view(&to));
    buf_done(&from);
    buf_done(&to);
}

/* A partition in which the command resumes is named again, if the index names partitions. */
static void seek_start(candidates *x)
{
    const read_command *c = x->q.cmd;
    bool names_rows = index_names_rows(x->q.index);
    if (c->key.p && names_rows && c->n_slices)
        advance_in(x, c->key, PART_ROW, c->slices[0].start);
    else if (c->key.p)
        advance_in(x, c->key, 0, BYTES_EMPTY);
    else
        advance_to(x, c->from);
    if (c->resume_key.p && !c->resume_clustering.p)
        candidates_skip_partition(x, c->resume_key);
    else if (c->resume_key.p && names_rows)
        candidates_skip_through(x, (index_position){c->resume_key, c->resume_clustering});
    else if (c->resume_key.p)
        advance_in(x, c->resume_key, 0, BYTES_EMPTY);
}

static bytes end_of_partition(const candidates *x, bytes prefix)
{
    const read_command *c = x->q.cmd;
    arena *a = x->q.rq->arena;
    if (!c->n_slices || !index_names_rows(x->q.index))
        return arena_join(a, prefix, bytes_of(&(uint8_t){PART_END}, 1));
    return arena_join(a, arena_join(a, prefix, bytes_of(&(uint8_t){PART_ROW}, 1)),
                      c->slices[c->n_slices - 1].end);
}

void candidates_init(candidates *x, const index_query *q)
{
    const read_command *c = q->cmd;
    arena *a = q->rq->arena;
    *x = (candidates){*q, index_search_of(q->index, q->clause, a),
                      table_indexer_of(c->partitioner, q->table, q->index)};
    x->lookup = (index_lookup){c->table, table_indexer_search(&x->indexer, &x->search, a), c->to};
    x->lookup.now_s = c->now_s;
    x->lookup.terms.is_static = q->index->column->kind == COLUMN_STATIC;
    if (c->key.p) {
        x->lookup.partition = key_partition_prefix(c->partitioner, c->key, a);
        x->lookup.end = end_of_partition(x, x->lookup.partition);
    }
    seek_start(x);
    x->lookup.start = x->at.n ? arena_copy(a, buf_view(&x->at)) : BYTES_EMPTY;
}

int candidates_open(candidates *x)
{
    return index_cursor_open(x->q.c->storage, x->q.rq, &x->lookup, &x->cursor);
}

void candidates_done(candidates *x)
{
    index_cursor_close(x->cursor);
    buf_done(&x->at);
}

/* ---- the next one ---- */

/* The first key of the index within the command's ranges; null: there is none. */
static int co_fn seek_key(candidates *x, bytes *ret)
{
    for (;;) {
        const uint64_t omissions = index_cursor_omissions(x->cursor);
        int r = index_cursor_seek(x->cursor, buf_view(&x->at), ret);
        if (r == 0)
            x->found = index_cursor_found(x->cursor);
        bytes next = r == 0 && ret->p ? read_command_skip(x->q.cmd, *ret, &x->range) : BYTES_NULL;
        x->jumps += next.p || (r == 0 && index_cursor_omissions(x->cursor) != omissions);
        if (!next.p)
            return r;
        advance_to(x, next);
    }
}

/* After a row outside the slices, the next slice begins; or the next partition. */
static void pass_row(candidates *x, index_position row, bytes key)
{
    const read_command *c = x->q.cmd;
    if (read_command_selects(c, row.clustering)) {
        advance_to(x, key);
        buf_u8(&x->at, 0);
        return;
    }
    uint32_t low = 0, high = c->n_slices;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (bytes_cmp(c->slices[middle].start, row.clustering) > 0)
            high = middle;
        else
            low = middle + 1;
    }
    if (low < c->n_slices)
        advance_in(x, row.key, PART_ROW, c->slices[low].start);
    else
        candidates_skip_partition(x, row.key);
}

int co_fn candidates_next(candidates *x, arena *a, index_position *ret)
{
    partitioner p = x->q.cmd->partitioner;
    bytes key;
    int r;
    while ((r = seek_key(x, &key)) == 0 && key.p) {
        size_t n = key_partition_length(p, key);
        if (n == 0 || n == key.n)
            return err_set(x->q.rq->err, ERR_CORRUPT, "an entry of index %s is malformed",
                           x->q.index->name);
        *ret = (index_position){key_decode_partition(p, key, a), BYTES_NULL};
        if (!index_names_rows(x->q.index)) {
            candidates_skip_partition(x, ret->key);
            return 1;
        }
        if (key.p[n] == PART_ROW) {
            ret->clustering = arena_copy(a, bytes_from(key, n + 1));
            pass_row(x, *ret, key);
            return 1;
        }
        advance_in(x, ret->key, PART_ROW, BYTES_EMPTY); /* a scan names static rows too */
    }
    return r;
}
