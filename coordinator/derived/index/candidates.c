#include "coordinator/derived/index/candidates.h"

enum { MARKED_MAX = 8 }; /* with more sources, marking stale rows costs more than it saves */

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

/* Skips the candidates before a storage key, and frees the key. */
static void jump_to(candidates *x, buf *key)
{
    advance_to(x, buf_view(key));
    buf_done(key);
    x->jumps++;
}

/* Skips the candidates before the storage key that consists of a partition key, a marker such as
 * PART_ROW, and `rest`. */
static void advance_in(candidates *x, bytes partition_key, uint8_t part, bytes rest)
{
    buf key = {0};
    encode_key(x, partition_key, part, rest, &key);
    jump_to(x, &key);
}

void candidates_skip_through(candidates *iter, index_position row)
{
    buf key = {0};
    encode_key(iter, row.key, PART_ROW, row.clustering, &key);
    buf_u8(&key, 0); /* the least key that is greater */
    jump_to(iter, &key);
}

void candidates_skip_partition(candidates *x, bytes key)
{
    advance_in(x, key, PART_END, BYTES_EMPTY);
}

int co_fn candidates_pass_deleted(candidates *x, index_position end, deletion by)
{
    buf key = {0};
    encode_key(x, end.key, end.clustering.p ? PART_ROW : PART_END, end.clustering, &key);
    const bool is_ahead = bytes_cmp(buf_view(&x->at), buf_view(&key)) < 0;
    int r = 0;
    for (unsigned i = 0; is_ahead && i < x->n && r == 0; i++)
        r = index_cursor_pass_older(x->sources[i].cursor, buf_view(&key), by.timestamp);
    x->has_heads &= !is_ahead;
    buf_done(&key);
    return r;
}

void candidates_intersect(candidates *iter, const term_search *terms)
{
    for (unsigned i = 0; i < iter->n; i++)
        index_cursor_intersect(iter->sources[i].cursor, terms);
    iter->is_intersected = true;
    iter->has_heads = false;
}

/* Whether a row that fails the search certainly has no term of the lookup, so that its entry is
 * stale. False if the search has several patterns, or a truncated bound. Very many words are
 * not worth remembering. */
static bool is_lookup_exact(const candidate_source *s)
{
    const term_search *terms = &s->lookup.terms;
    const index_search *search = &s->clause->search;
    if (terms->match == TERM_EQUAL)
        return terms->joined.n <= INDEX_LONG_SIZE;
    return terms->match == TERM_RANGE && search->n == 1 && !terms->accepts &&
           terms->from.n < INDEX_FORM_MAX && search->to.n < INDEX_FORM_MAX;
}

/* Reports to storage that the index entries from `first` to `last` are stale. An intersected union
 * marks nothing: its sources seek ahead, so `jumps` does not show where the intersection has
 * skipped their candidates. */
void co_fn candidates_mark_stale(candidates *iter, index_position first, index_position last)
{
    buf from = {0}, to = {0};
    if (iter->n > MARKED_MAX || (iter->n > 1 && iter->is_intersected))
        return;
    encode_key(iter, first.key, PART_ROW, first.clustering, &from);
    encode_key(iter, last.key, PART_ROW, last.clustering, &to);
    for (const candidate_source *s = iter->sources; s < iter->sources + iter->n; s++)
        if (is_lookup_exact(s))
            index_cursor_mark_stale(s->cursor, buf_view(&from), buf_view(&to));
    iter->has_heads = false;
    buf_done(&from);
    buf_done(&to);
}

/* A partition in which the command resumes is named again, if the index names partitions. */
static void seek_start(candidates *x)
{
    const read_command *c = x->q.cmd;
    x->at.n = 0;
    if (c->key.p && x->names_rows && c->n_slices)
        advance_in(x, c->key, PART_ROW, c->slices[0].start);
    else if (c->key.p)
        advance_in(x, c->key, 0, BYTES_EMPTY);
    else
        advance_to(x, c->from);
    if (c->resume_key.p && !c->resume_clustering.p)
        candidates_skip_partition(x, c->resume_key);
    else if (c->resume_key.p && x->names_rows && !c->reversed)
        candidates_skip_through(x, (index_position){c->resume_key, c->resume_clustering});
    else if (c->resume_key.p)
        advance_in(x, c->resume_key, 0, BYTES_EMPTY);
}

static bytes end_of_partition(const candidates *x, bytes prefix)
{
    const read_command *c = x->q.cmd;
    arena *a = x->q.rq->arena;
    if (!c->n_slices || !x->names_rows)
        return arena_join(a, prefix, bytes_of(&(uint8_t){PART_END}, 1));
    return arena_join(a, arena_join(a, prefix, bytes_of(&(uint8_t){PART_ROW}, 1)),
                      c->slices[c->n_slices - 1].end);
}

/* Returns the part of a lookup that all sources share: the table, the key range and the time. */
static index_lookup range_of_lookups(candidates *x)
{
    const read_command *c = x->q.cmd;
    arena *a = x->q.rq->arena;
    index_lookup q = {c->table, .end = c->to, .now_s = c->now_s};
    if (c->key.p) {
        q.partition = key_partition_prefix(c->partitioner, c->key, a);
        q.end = end_of_partition(x, q.partition);
    }
    seek_start(x);
    q.start = x->at.n ? arena_copy(a, buf_view(&x->at)) : BYTES_EMPTY;
    return q;
}

void candidates_init(candidates *iter, const index_query *q, bool names_rows)
{
    const index_matcher *m = &q->matcher;
    arena *a = q->rq->arena;
    *iter = (candidates){*q, names_rows};
    if (!(names_rows ? m->names_rows : m->names_partitions))
        return;
    const index_lookup range = range_of_lookups(iter);
    iter->sources = arena_array(a, candidate_source, m->n);
    iter->heap = arena_array(a, candidate_source *, m->n);
    for (const clause_search *c = m->all; c < m->all + m->n; c++) {
        if (index_names_rows(c->index) != names_rows)
            continue;
        candidate_source *s = iter->heap[iter->n] = &iter->sources[iter->n];
        *s =
            (candidate_source){c, table_indexer_of(q->cmd->partitioner, q->table, c->index), range};
        s->lookup.terms = table_indexer_search(&s->indexer, &c->search, a);
        s->lookup.terms.is_static = c->index->column->kind == COLUMN_STATIC;
        s->lookup.terms.valued = q->cmd->valued;
        if (iter->n++)
            s[-1].lookup.other = &s->lookup;
    }
}

static int co_fn choose_term(const index_query *q, candidate_source *s)
{
    const unsigned n = s->lookup.terms.all.n;
    index_lookup *lookups = arena_array(q->rq->arena, index_lookup, n);
    index_estimate *estimates = arena_array(q->rq->arena, index_estimate, n);
    for (unsigned i = 0; i < n; i++) {
        lookups[i] = s->lookup;
        lookups[i].terms.from = lookups[i].terms.joined = s->lookup.terms.all.p[i];
        lookups[i].other = NULL;
        estimates[i].lookup = &lookups[i];
    }
    const int r = index_compare_lookups(q->c->storage, q->rq, estimates, n, q->cmd->limit);
    if (r < 0)
        return r;
    s->lookup.terms.from = lookups[r].terms.from;
    return 0;
}

int co_fn candidates_choose_terms(candidates *iter)
{
    int r = 0;
    for (unsigned i = 0; i < iter->n && r == 0; i++)
        if (iter->sources[i].lookup.terms.all.n > 1)
            r = choose_term(&iter->q, &iter->sources[i]);
    return r;
}

int candidates_open(candidates *iter)
{
    int r = 0;
    for (candidate_source *s = iter->sources; s < iter->sources + iter->n && r == 0; s++)
        r = index_cursor_open(iter->q.c->storage, iter->q.rq, &s->lookup, &s->cursor);
    return r;
}

static void close_cursors(candidates *x)
{
    for (unsigned i = 0; i < x->n; i++) {
        index_cursor_close(x->sources[i].cursor);
        x->sources[i].cursor = NULL;
    }
    x->has_heads = false;
}

int candidates_rewind(candidates *iter)
{
    close_cursors(iter);
    seek_start(iter);
    return candidates_open(iter);
}

void candidates_done(candidates *iter)
{
    close_cursors(iter);
    buf_done(&iter->at);
}

/* ---- the next one ---- */

static bool precedes(const candidate_source *a, const candidate_source *b)
{
    return a->head.p && (!b->head.p || bytes_cmp(a->head, b->head) < 0);
}

/* Seeks the source at heap index i to the current position, and sifts it down the heap. */
static int co_fn advance_source(candidates *x, unsigned i)
{
    candidate_source *s = x->heap[i];
    const uint64_t omissions = index_cursor_omissions(s->cursor);
    const int r = index_cursor_seek(s->cursor, buf_view(&x->at), &s->head);
    if (r < 0)
        return r;
    x->jumps += index_cursor_omissions(s->cursor) != omissions;
    for (unsigned child; (child = 2 * i + 1) < x->n; i = child) {
        child += child + 1 < x->n && precedes(x->heap[child + 1], x->heap[child]);
        if (!precedes(x->heap[child], s))
            break;
        x->heap[i] = x->heap[child];
    }
    x->heap[i] = s;
    return 0;
}

/* Brings the first key at or after the position to the top of the heap. */
static int co_fn advance_sources(candidates *x)
{
    int r = 0;
    for (unsigned i = x->n; !x->has_heads && r == 0 && i-- > 0;)
        if ((r = advance_source(x, i)) == 0 && i)
            r = request_checkpoint(x->q.rq);
    x->has_heads = true;
    while (r == 0 && (*x->heap)->head.p && bytes_cmp((*x->heap)->head, buf_view(&x->at)) < 0)
        r = advance_source(x, 0);
    return r;
}

int co_fn candidates_peek(candidates *iter, bytes *ret)
{
    *ret = BYTES_NULL;
    while (iter->n) {
        const int r = advance_sources(iter);
        if (r < 0)
            return r;
        *ret = (*iter->heap)->head;
        iter->found = index_cursor_found((*iter->heap)->cursor);
        const bytes next = ret->p ? read_command_skip(iter->q.cmd, *ret, &iter->range) : BYTES_NULL;
        if (!next.p)
            break;
        iter->jumps++;
        advance_to(iter, next);
    }
    return 0;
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
    while ((r = candidates_peek(x, &key)) == 0 && key.p) {
        size_t n = key_partition_length(p, key);
        if (n == 0 || n == key.n)
            return err_set(x->q.rq->err, ERR_CORRUPT, "an entry of index %s is malformed",
                           (*x->heap)->clause->index->name);
        *ret = (index_position){key_decode_partition(p, key, a), BYTES_NULL};
        if (!x->names_rows) {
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
