/* postings.c: see postings.h. */
#include "storage/index/postings.h"

#include <sys/param.h>

enum {
    LISTS_MAX = 4096,
    STEPS_BEFORE_SEEK = 4,
    FIRST_TURN_BLOCKS = 8,
    REJECTED_MAX = 8,     /* after this many rejections, a range's ends are read term by term */
    TERMS_PER_BLOCK = 128 /* walking them costs about as much as scanning a block of rows */
};

typedef struct posting_list {
    uint64_t at; /* the current posting; NO_POSTING: none is left */
    reader chunk;
    bytes name; /* its keys without their endings; null: this chunk is the last */
    bool is_doubtful;
} posting_list;

/* ---- segments ---- */

static bytes cut_to_bound(bytes term)
{
    return bytes_of(term.p, MIN(term.n, TERMS_BOUND_BYTES));
}

bool co_fn postings_may_exist_in(lookup *state, const terms_file *f, uint32_t segment)
{
    const term_search *s = &state->q.terms;
    const terms_segment *g = &f->segments.p[segment];
    bytes last = s->match == TERM_EQUAL ? s->from : s->to;
    if (bytes_cmp(cut_to_bound(s->from), g->greatest) > 0 ||
        (last.p && bytes_cmp(last, g->least) < 0))
        return false;
    if (s->match != TERM_EQUAL)
        return true;
    terms_key_begin(&state->probed, segment, 0, s->from);
    return sstable_may_contain(f->table, buf_view(&state->probed));
}

bool co_fn postings_may_exist(lookup *x, const terms_file *f)
{
    uint32_t i = 0;
    while (i < f->segments.n && !postings_may_exist_in(x, f, i))
        i++;
    return i < f->segments.n;
}

/* ---- one list ---- */

static int malformed(const postings *p)
{
    return err_set(p->x->rq->err, ERR_CORRUPT, "%s has a malformed list",
                   sstable_path(p->file->table));
}

/* Moves the iterator forward to the first entry that is not less than the key. */
static int co_fn advance_to_key(postings *p)
{
    bytes key = buf_view(&p->key);
    int r = 0;
    for (unsigned i = 0; r == 0 && sstable_iter_valid(p->it); i++) {
        if (bytes_cmp(sstable_iter_key(p->it), key) >= 0)
            return 0;
        if (i == STEPS_BEFORE_SEEK)
            return sstable_iter_seek(p->it, key, false, p->x->rq->err);
        r = sstable_iter_next(p->it, p->x->rq->err);
    }
    return r;
}

static void set_key(postings *p, bytes name, uint64_t posting)
{
    p->key.n = 0;
    buf_bytes(&p->key, name);
    terms_key_end(&p->key, posting);
}

static bool is_at_last_chunk(const postings *p)
{
    bool is_last = false;
    if (sstable_iter_valid(p->it))
        terms_key_list(sstable_iter_key(p->it), &is_last);
    return is_last;
}

/* Makes `l` read the chunk of postings at the iterator, which must belong to the posting list
 * `name`. The list points into the iterator's block until keep_chunk. */
static int co_fn take_chunk(postings *p, posting_list *l, bytes name)
{
    bool is_last;
    if (!sstable_iter_valid(p->it) ||
        !bytes_eq(terms_key_list(sstable_iter_key(p->it), &is_last), name))
        return malformed(p);
    bytes chunk = sstable_iter_value(p->it);
    *l = (posting_list){0, reader_of(chunk), is_last ? BYTES_NULL : name, l->is_doubtful};
    l->at = posting_decode(&l->chunk, 0);
    return l->chunk.bad ? malformed(p) : lookup_step(p->x, name.n + chunk.n);
}

static void keep_chunk(postings *p, posting_list *l)
{
    l->chunk = reader_of(arena_copy(&p->arena, rd_take(&l->chunk, rd_left(&l->chunk))));
}

static void skip_in_chunk(posting_list *l, uint64_t from)
{
    while (l->at < from && !l->chunk.bad && rd_left(&l->chunk))
        l->at = posting_decode(&l->chunk, l->at);
}

/* A chunk that a seek finds has a posting at or after the one sought, unless it is the last. */
static int settle_list(postings *p, posting_list *l, uint64_t from)
{
    skip_in_chunk(l, from);
    if (l->chunk.bad || (l->at < from && l->name.p))
        return malformed(p);
    l->at = l->at < from ? NO_POSTING : l->at;
    return 0;
}

static int co_fn advance_list(postings *p, posting_list *l, uint64_t from)
{
    int r = 0;
    skip_in_chunk(l, from);
    if (l->at < from && l->name.p) {
        set_key(p, l->name, from);
        r = sstable_iter_seek(p->it, buf_view(&p->key), false, p->x->rq->err);
        if (r == 0)
            r = take_chunk(p, l, l->name);
        if (r == 0)
            keep_chunk(p, l);
    }
    return r < 0 ? r : settle_list(p, l, from);
}

/* ---- the heap of lists ---- */

static void sift_down(postings *p, size_t i)
{
    posting_list **all = p->heap.p, *moved = all[i];
    for (size_t child; (child = 2 * i + 1) < p->heap.n; i = child) {
        child += child + 1 < p->heap.n && all[child + 1]->at < all[child]->at;
        if (moved->at <= all[child]->at)
            break;
        all[i] = all[child];
    }
    all[i] = moved;
}

/* Adds the named list to the heap, positioned at the posting `from`. The iterator must stand on the
 * list's chunk that contains `from`, or on an earlier one. */
static int co_fn add_list(postings *p, bytes name, uint64_t from, bool is_doubtful)
{
    posting_list l = {.is_doubtful = is_doubtful};
    int r = 0;
    if (!is_at_last_chunk(p)) {
        set_key(p, name, from);
        r = advance_to_key(p);
    }
    if (r == 0)
        r = take_chunk(p, &l, name);
    if (r == 0)
        r = settle_list(p, &l, from);
    if (r < 0 || l.at == NO_POSTING || l.at > p->last)
        return r;
    keep_chunk(p, &l);
    l.name = arena_copy(&p->arena, l.name);
    vec_push(&p->heap, memcpy(arena_alloc(&p->arena, sizeof l), &l, sizeof l));
    p->overflows = p->heap.n > LISTS_MAX; /* the rest of the segment is scanned */
    return 0;
}

/* ---- covering a range of terms with lists ---- */

typedef struct term_span {
    unsigned level;
    bytes from, to;
    bool begins_group; /* no group of this level has terms on both sides of `from` */
    bytes around; /* at level 0: the name of a level 1 list that contains the whole span; or null */
} term_span;

typedef struct covering {
    postings *p;
    uint64_t from; /* the first posting of interest */
    vec(term_span) left;
    buf name;        /* of the list at the iterator */
    uint64_t walked; /* terms */
    bool has_group;  /* a whole group lies within the range */
} covering;

/* Moves the iterator to the first list of the span, or to the one after c->name. Returns 1 and its
 * term, or 0 at the end of the level. */
static int co_fn next_list(covering *c, const term_span *span, bytes *ret_term)
{
    postings *p = c->p;
    bool is_last;
    int r;
    if (c->name.n && is_at_last_chunk(p)) {
        r = sstable_iter_next(p->it, p->x->rq->err);
    } else if (c->name.n) {
        set_key(p, buf_view(&c->name), NO_POSTING);
        buf_u8(&p->key, 0);
        r = advance_to_key(p);
    } else {
        terms_key_begin(&p->key, p->segment, span->level, span->from);
        r = sstable_iter_seek(p->it, buf_view(&p->key), false, p->x->rq->err);
    }
    if (r < 0 || !sstable_iter_valid(p->it))
        return r;
    bytes name = terms_key_list(sstable_iter_key(p->it), &is_last);
    if (!name.p)
        return malformed(p);
    if (memcmp(name.p, p->key.p, TERMS_HEAD_BYTES) != 0)
        return 0;
    c->name.n = 0;
    buf_bytes(&c->name, name);
    *ret_term = bytes_of(c->name.p + TERMS_HEAD_BYTES, name.n - TERMS_HEAD_BYTES);
    r = lookup_step(p->x, name.n);
    return r < 0 ? r : 1;
}

/* Queues a range of terms, a part of the group of terms at the iterator. Its postings are taken
 * later from a lower level, which has the lists of smaller groups or single terms. */
static void leave_to_lower_level(covering *c, term_span part)
{
    postings *p = c->p;
    if (part.level == 0 && sstable_iter_value(p->it).n)
        part.around = arena_copy(&p->arena, buf_view(&c->name));
    vec_push(&c->left, part);
}

/* Takes the group at the iterator if it lies within the span, and leaves it to a lower level
 * otherwise. The span then begins after it. */
static int co_fn take_group(covering *c, term_span *span, bytes last_term)
{
    postings *p = c->p;
    term_span part = {span->level - 1, span->from,
                      arena_join(&p->arena, last_term, BYTES_LIT("\0")), span->begins_group};
    bool has_list = sstable_iter_value(p->it).n > 0;
    span->from = part.to;
    span->begins_group = true;
    c->has_group |= has_list && part.begins_group;
    if (has_list && part.begins_group)
        return add_list(p, buf_view(&c->name), c->from, false);
    part.level = has_list ? part.level : 0;
    leave_to_lower_level(c, part);
    return 0;
}

/* Counts a term. Once the walk has had its turn, it gives the next one to the scan. */
static bool is_turn_over(covering *c)
{
    postings *p = c->p;
    if (++c->walked <= (uint64_t)p->turn_blocks * TERMS_PER_BLOCK)
        return false;
    p->overflows = true;
    p->scan_until = MIN(p->scan_until, c->from + ((uint64_t)p->turn_blocks << 32));
    p->turn_blocks *= 2;
    return true;
}

static int co_fn cover_span(covering *c, term_span span)
{
    lookup *x = c->p->x;
    bytes term = BYTES_EMPTY;
    int r = 0;
    c->name.n = 0;
    while (r == 0 && !c->p->overflows && !is_turn_over(c) && (r = next_list(c, &span, &term)) > 0) {
        r = 0;
        if (span.to.p && bytes_cmp(term, span.to) >= 0) {
            if (span.level-- > 0)
                leave_to_lower_level(c, span);
            break;
        }
        if (bytes_cmp(term, span.from) < 0) /* `from` is this term followed by further bytes */
            continue;
        if (span.level)
            r = take_group(c, &span, term);
        else if (lookup_accepts(x, term))
            r = add_list(c->p, buf_view(&c->name), c->from, false);
    }
    return r;
}

/* Adds the posting lists for a range of terms to the merge. If doubtful postings (possible false
 * positives) are allowed, adds just the one wider list that contains the range. */
static int co_fn open_span(covering *c, term_span span)
{
    postings *p = c->p;
    if (!span.around.p || !c->has_group || !p->allows_doubtful || p->rejected >= REJECTED_MAX)
        return cover_span(c, span);
    set_key(p, span.around, c->from);
    int r = sstable_iter_seek(p->it, buf_view(&p->key), false, p->x->rq->err);
    return r < 0 ? r : add_list(p, span.around, c->from, true);
}

static int co_fn open_range(postings *p, uint64_t from)
{
    const term_search *s = &p->x->q.terms;
    const terms_segment *g = &p->file->segments.p[p->segment];
    covering c = {p, from};
    int r = 0;
    vec_push(&c.left, (term_span){s->accepts ? 0 : g->levels, s->from, s->to,
                                  bytes_cmp(s->from, g->least) <= 0});
    while (r == 0 && c.left.n)
        r = open_span(&c, c.left.p[--c.left.n]);
    vec_done(&c.left);
    buf_done(&c.name);
    return r;
}

static int co_fn open_term(postings *p, uint64_t from)
{
    bool is_last;
    terms_key_begin(&p->key, p->segment, 0, p->term);
    bytes name = arena_copy(&p->arena, buf_view(&p->key));
    terms_key_end(&p->key, from);
    int r = sstable_iter_seek(p->it, buf_view(&p->key), false, p->x->rq->err);
    if (r < 0 || !sstable_iter_valid(p->it) ||
        !bytes_eq(terms_key_list(sstable_iter_key(p->it), &is_last), name))
        return r;
    return add_list(p, name, from, false);
}

static int co_fn open_segment(postings *p, uint64_t from)
{
    p->is_open = true;
    p->scan_until = p->file->segments.p[p->segment].last_posting;
    if (!postings_may_exist_in(p->x, p->file, p->segment))
        return 0;
    int r = p->x->q.terms.match == TERM_EQUAL ? open_term(p, from) : open_range(p, from);
    for (size_t i = p->heap.n / 2; i-- > 0;)
        sift_down(p, i);
    return r;
}

/* ---- the union ---- */

static void close_segment(postings *p)
{
    p->is_open = p->overflows = false;
    p->heap.n = 0;
    arena_reset(&p->arena);
}

static int co_fn seek_in_segment(postings *p, uint64_t from, uint64_t *ret)
{
    if (p->overflows && from > p->scan_until)
        close_segment(p);
    int r = p->is_open ? 0 : open_segment(p, from);
    if (r < 0 || p->overflows) {
        *ret = p->scan_until;
        return r;
    }
    while (r == 0 && p->heap.n && p->heap.p[0]->at < from) {
        r = advance_list(p, p->heap.p[0], from);
        sift_down(p, 0);
    }
    *ret = p->heap.n ? p->heap.p[0]->at : NO_POSTING;
    p->is_doubtful = p->heap.n && p->heap.p[0]->is_doubtful;
    return r;
}

static int co_fn seek_own(postings *p, uint64_t from, uint64_t *ret)
{
    *ret = NO_POSTING;
    for (; p->segment < p->file->segments.n; p->segment++) {
        const uint64_t end = p->file->segments.p[p->segment].last_posting;
        int r = end < from ? 0 : seek_in_segment(p, from, ret);
        if (r < 0 || *ret != NO_POSTING || end >= p->last)
            return r;
        close_segment(p);
    }
    return 0;
}

/* Finds the first posting at or after `from` in the first of the other lists that lacks `from`. */
static int co_fn seek_others(postings *p, uint64_t from, uint64_t *ret)
{
    int r = 0;
    *ret = from;
    for (size_t i = 0; i < p->others.n && r == 0 && *ret == from; i++) {
        p->others.p[i].last = p->last;
        r = seek_own(&p->others.p[i], from, ret);
    }
    return r;
}

int co_fn postings_seek(postings *p, uint64_t from, uint64_t *ret)
{
    int r = seek_own(p, from, ret);
    while (r == 0 && p->others.n && *ret != NO_POSTING && *ret <= p->last) {
        r = seek_others(p, *ret, &from);
        p->lead += from == *ret ? 1 : -1;
        if (r < 0 || from == *ret)
            break;
        *ret = NO_POSTING;
        if (from != NO_POSTING && (r = lookup_step(p->x, 0)) == 0)
            r = seek_own(p, from, ret);
    }
    return r;
}

void postings_reject(postings *p)
{
    if (++p->rejected == REJECTED_MAX)
        close_segment(p);
}

/* ---- looking ahead ---- */

typedef struct block_list {
    uint32_t from, to; /* `to` falls once the list is full */
    uint32_t *numbers;
    unsigned n, most;
} block_list;

static void insert_block(block_list *b, uint32_t number)
{
    unsigned i = b->n;
    while (i > 0 && b->numbers[i - 1] > number)
        i--;
    if (i > 0 && b->numbers[i - 1] == number)
        return;
    b->n += b->n < b->most;
    memmove(b->numbers + i + 1, b->numbers + i, (b->n - 1 - i) * sizeof *b->numbers);
    b->numbers[i] = number;
    if (b->n == b->most)
        b->to = b->numbers[b->n - 1];
}

static void peek_list(posting_list l, block_list *b)
{
    while (!l.chunk.bad && l.at >> 32 <= b->to) {
        if (l.at >> 32 >= b->from)
            insert_block(b, (uint32_t)(l.at >> 32));
        if (!rd_left(&l.chunk))
            return;
        l.at = posting_decode(&l.chunk, l.at);
    }
}

unsigned postings_peek_blocks(const postings *p, uint32_t from, uint32_t to, uint32_t *ret,
                              unsigned n)
{
    block_list b = {from, to, ret, .most = n};
    for (size_t i = 0; i < p->heap.n && n && p->lead >= 0; i++)
        if (p->heap.p[i]->at != NO_POSTING)
            peek_list(*p->heap.p[i], &b);
    return b.n;
}

/* ---- life cycle ---- */

static void init_own(postings *p, lookup *x, const terms_file *f, bytes term)
{
    *p = (postings){x, f, term, .last = NO_POSTING, .turn_blocks = FIRST_TURN_BLOCKS};
    p->it = sstable_iter_new_for(f->table, x->rq->arena);
    sstable_iter_keep_blocks(p->it);
    arena_init(&p->arena, 1024);
}

void postings_init(postings *p, lookup *x, const terms_file *f)
{
    const term_search *s = &x->q.terms;
    init_own(p, x, f, s->from);
    for (const bytes *term = s->all.p; s->all.n && term < s->all.p + s->all.n; term++) {
        if (bytes_eq(*term, s->from))
            continue;
        postings other;
        init_own(&other, x, f, *term);
        vec_push(&p->others, other);
    }
}

void postings_done(postings *p)
{
    for (size_t i = 0; i < p->others.n; i++)
        postings_done(&p->others.p[i]);
    vec_done(&p->others);
    sstable_iter_free(p->it);
    buf_done(&p->key);
    arena_done(&p->arena);
    vec_done(&p->heap);
}
