/* file_source.c: the candidates of one SSTable. It follows the postings of the terms file, and
 * scans the rows where that file is missing or damaged, or where scanning is cheaper. */
#include <sys/param.h>

#include "storage/index/postings.h"

enum {
    FEW_BLOCKS = 8, /* scanning them costs less than uniting the lists of a range of terms */
    LARGE_ROW_BYTES = 64 << 10,
    FOUND_ROW_BYTES = 2 << 10, /* a larger row is not worth a copy for the caller */
    PAUSE_ROWS = 64,
    UNCHECKED_ROWS = 8, /* rows tested only by their block, after an overwritten row */
    BLOCKS_AHEAD = 16   /* the most blocks that are prefetched together */
};
enum { UNPACED_ENTRIES = 1024, REST_FIRST_US = 1000, REST_MAX_US = 64000 };

struct file_source {
    lookup *x;
    sstable *of;
    terms_file *file; /* NULL: all rows are scanned */
    bool awaits_file; /* it scans only until the file is built */
    postings postings;
    sstable_iter *rows;
    value_filter values; /* the filter that `rows` applies */
    buf key;             /* of a large candidate */
    bool has_begun;
    unsigned unchecked;  /* rows that may still pass a test without a lookup */
    place_range stale;   /* the next run of stale postings; zero: not yet looked up */
    uint64_t place;      /* of the candidate */
    uint64_t next, last; /* places: none before `next` is a candidate, and none after `last` */
    struct {
        bool has_waited;    /* a seek has waited for the disk; enables prefetching */
        uint32_t current;   /* the block of the last posting, plus 1 */
        uint32_t unstarted; /* the first block after the prefetched ones */
        unsigned visited,
            started; /* counts of blocks: visited so far, and prefetched but not visited */
    } blocks;
};

static bool is_at_large_row(const file_source *s)
{
    return sstable_iter_value(s->rows).n >= LARGE_ROW_BYTES;
}

/* Scans the rows from a key up to a place. Returns 1 at a candidate, or SOURCE_PAUSED at a row that
 * it has not yet tested. */
static int co_fn scan_rows(file_source *s, bytes from, uint64_t last)
{
    lookup *x = s->x;
    int r = 0;
    if (!sstable_iter_valid(s->rows) || bytes_cmp(sstable_iter_key(s->rows), from) < 0)
        r = sstable_iter_seek(s->rows, from, false, x->rq->err);
    for (size_t n = 0; r == 0 && sstable_iter_valid(s->rows); n++) {
        bytes key = sstable_iter_key(s->rows), value = sstable_iter_value(s->rows);
        if (sstable_iter_place(s->rows) > last || lookup_is_past_key(x, key))
            break;
        if (n >= PAUSE_ROWS && !is_at_large_row(s))
            return SOURCE_PAUSED;
        r = lookup_step(x, key.n + value.n);
        if (r == 0)
            r = lookup_matches(x, key, value, DELETION_NONE);
        if (r == 0)
            r = sstable_iter_next(s->rows, x->rq->err);
    }
    return r;
}

static void release_file(file_source *s)
{
    if (!s->file)
        return;
    postings_done(&s->postings);
    attached_file_unref(&s->file->base);
    s->file = NULL;
}

static void reset_rows(file_source *s)
{
    sstable_iter_free(s->rows);
    s->rows = sstable_iter_new_for(s->of, s->x->rq->arena);
    s->values.valued = s->x->q.terms.valued;
    if (s->values.valued)
        sstable_iter_filter_values(s->rows, &s->values);
    if (s->file)
        sstable_iter_keep_blocks(s->rows); /* the caller reads these rows next */
}

/* After an error of the terms file, the rows are scanned. Other errors are returned. */
static int give_up_file(file_source *s, int result)
{
    err_info *err = s->x->rq->err;
    if (result != ERR_CORRUPT && result != ERR_IO && result != ERR_NOT_FOUND)
        return result;
    attached_report_damage(s->x->storage, &s->file->base, err);
    *err = (err_info){0};
    release_file(s);
    reset_rows(s); /* a false posting may have moved them too far */
    return 0;
}

/* Whether it is the least key after the current row, whose place is known. */
static bool follows_current_row(const file_source *s, bytes from)
{
    return sstable_iter_valid(s->rows) && from.n && !from.p[from.n - 1] &&
           bytes_eq(sstable_iter_key(s->rows), bytes_of(from.p, from.n - 1));
}

/* Narrows the places to the blocks that can have the keys from `from` on. */
static int co_fn narrow_places(file_source *s, bytes from)
{
    const index_lookup *q = &s->x->q;
    const sstable_stats *st = sstable_get_stats(s->of);
    uint64_t first = 0;
    int r = 0;
    if (bytes_cmp(from, st->min_key) > 0 && !follows_current_row(s, from))
        r = sstable_iter_find_place(s->rows, from, &first, s->x->rq->err);
    s->next = MAX(s->next, first);
    if (r < 0 || s->has_begun || !q->end.p)
        return r;
    s->has_begun = true;
    r = sstable_iter_find_place(s->rows, q->end, &s->last, s->x->rq->err);
    s->postings.last = s->last |= UINT32_MAX;
    if (r == 0 && q->terms.match == TERM_RANGE && (s->last - first) >> 32 < FEW_BLOCKS)
        release_file(s);
    return r;
}

/* Finds the first posting at or after s->next, and skips the postings that are known to be
 * stale. */
static int co_fn seek_postings(file_source *s, uint64_t *ret)
{
    const index_lookup *q = &s->x->q;
    for (;;) {
        int r = postings_seek(&s->postings, s->next, ret);
        if (r < 0 || *ret == NO_POSTING || s->postings.overflows)
            return r;
        if (*ret >= s->stale.last)
            s->stale = stale_runs_find(&s->file->stale, q, *ret);
        if (*ret < s->stale.first)
            return 0;
        s->next = s->stale.last + 1;
    }
}

/* Prefetches the blocks of the next postings, from block `current` on. A query may end soon, so the
 * number of prefetched blocks grows with the number that it has visited. */
static void co_fn prefetch_next_blocks(file_source *s, uint32_t current)
{
    uint32_t numbers[BLOCKS_AHEAD];
    const unsigned wanted = MIN(s->blocks.visited, BLOCKS_AHEAD);
    if (s->blocks.unstarted <= current)
        s->blocks.started = 0;
    if (s->blocks.started < wanted) {
        const unsigned n = postings_peek_blocks(&s->postings, MAX(s->blocks.unstarted, current),
                                                (uint32_t)(s->last >> 32), numbers, wanted);
        sstable_iter_start_blocks(s->rows, numbers, n);
        s->blocks.unstarted = n ? numbers[n - 1] + 1 : s->blocks.unstarted;
        s->blocks.started += n;
    }
    s->blocks.started -= s->blocks.started > 0;
}

/* Moves the row iterator to a posting, and prefetches further blocks once a seek has waited for the
 * disk. The worker's clock advances only between loop iterations, so it shows whether a seek has
 * waited. */
static int co_fn seek_posting(file_source *s, uint64_t posting)
{
    const request *rq = s->x->rq;
    const uint32_t number = (uint32_t)(posting >> 32);
    if (s->blocks.current == number + 1)
        return sstable_iter_seek_place(s->rows, posting, rq->err);
    s->blocks.current = number + 1;
    s->blocks.visited++;
    if (s->blocks.has_waited)
        prefetch_next_blocks(s, number);
    const int64_t began_us = env_mono_us(rq->env);
    int r = sstable_iter_seek_place(s->rows, posting, rq->err);
    s->blocks.has_waited |= env_mono_us(rq->env) != began_us; /* only a wait advances the clock */
    return r;
}

/* Completes a seek of the row iterator to a posting, whose result was `r`. Returns 1 if the row's
 * key is at or after `from`. */
static int co_fn arrive_at_posting(file_source *s, int r, bytes from)
{
    if (r == ERR_NOT_FOUND)
        return give_up_file(s, r);
    if (r == 0)
        r = lookup_step(s->x, sstable_iter_key(s->rows).n);
    return r < 0 ? r : bytes_cmp(sstable_iter_key(s->rows), from) >= 0;
}

/* Returns 1 if the row at a posting is a candidate. */
static int co_fn visit_posting(file_source *s, uint64_t posting, bytes from)
{
    int r = arrive_at_posting(s, seek_posting(s, posting), from);
    if (r <= 0 || !s->postings.is_doubtful)
        return r;
    r = lookup_matches(s->x, sstable_iter_key(s->rows), sstable_iter_value(s->rows), DELETION_NONE);
    if (r == 0)
        postings_reject(&s->postings);
    return r;
}

/* Returns as scan_rows does. It returns 0 if there is no candidate, or if it has released the file.
 */
static int co_fn follow_postings(file_source *s, bytes from)
{
    int r = narrow_places(s, from);
    while (r == 0 && s->file && s->next <= s->last) {
        uint64_t posting;
        r = seek_postings(s, &posting);
        if (r < 0)
            return give_up_file(s, r);
        if (posting == NO_POSTING || (!s->postings.overflows && posting > s->last))
            return 0;
        r = s->postings.overflows ? scan_rows(s, from, posting) : visit_posting(s, posting, from);
        s->next = (r > 0 ? sstable_iter_place(s->rows) : posting) + (r != SOURCE_PAUSED);
    }
    return r;
}

/* A query has a candidate in each SSTable, so it must not hold the blocks of large ones. */
static bytes take_candidate(file_source *s)
{
    s->place = sstable_iter_place(s->rows);
    if (!is_at_large_row(s))
        return sstable_iter_key(s->rows);
    s->key.n = 0;
    buf_bytes(&s->key, sstable_iter_key(s->rows));
    reset_rows(s);
    return buf_view(&s->key);
}

/* ---- scanning an SSTable that has no index file ---- */

/* Switches the source from scanning to the index file, and takes over the caller's reference to
 * it. */
static void switch_to_index_file(file_source *s, attached_file *f)
{
    s->file = (terms_file *)f;
    s->awaits_file = false;
    s->next = s->rows && sstable_iter_valid(s->rows) ? sstable_iter_place(s->rows) : 0;
    reset_rows(s);
    postings_init(&s->postings, s->x, s->file);
}

/* Waits while scans must leave the processor to an index build, and switches to the index file once
 * it exists. A query that has scanned little so far does not wait. */
static int co_fn await_turn_or_file(file_source *s)
{
    lookup *x = s->x;
    const request *rq = x->rq;
    const int64_t deadline = request_wait_deadline(rq);
    attached_file *f;
    int r = 0;
    for (int64_t pause_us = REST_FIRST_US;
         !(f = lookup_find_file(x, s->of)) && r == 0 && x->entries >= UNPACED_ENTRIES &&
         attached_scans_must_rest(x->storage, rq->env);
         pause_us = MIN(2 * pause_us, REST_MAX_US)) {
        x->is_admitted = x->is_admitted || attached_admit_scan(x->storage);
        if (!x->is_admitted)
            return err_set(rq->err, ERR_UNAVAILABLE,
                           "The secondary index '%s' is not yet available",
                           x->q.terms.index->base.name);
        const int64_t mark_us = request_begin_wait(rq);
        env_sleep_us(rq->env, pause_us);
        request_end_wait(rq, mark_us);
        if (env_mono_us(rq->env) >= deadline)
            r = err_set(rq->err, ERR_TIMEOUT, "Operation timed out - the index is being built.");
    }
    if (f)
        switch_to_index_file(s, f);
    return r;
}

static int co_fn scan_beside_build(file_source *s, bytes from)
{
    env *e = s->x->rq->env;
    const int64_t began_ns = env_tick_ns(e);
    int r = scan_rows(s, from, UINT64_MAX);
    attached_count_scan_time(s->x->storage, e, env_tick_ns(e) - began_ns);
    return r;
}

/* ---- seeking ---- */

int co_fn file_source_seek(file_source *s, bytes from, bytes *ret_key)
{
    int r = s->awaits_file ? await_turn_or_file(s) : 0;
    if (r == 0 && s->file) {
        s->postings.allows_doubtful = true;
        r = follow_postings(s, from);
    }
    if (r == 0 && !s->file)
        r = s->awaits_file ? scan_beside_build(s, from) : scan_rows(s, from, UINT64_MAX);
    bool is_found = r > 0 && !lookup_is_past_key(s->x, sstable_iter_key(s->rows));
    *ret_key = is_found ? take_candidate(s) : BYTES_NULL;
    return r == 1 ? 0 : r;
}

found_row file_source_found(const file_source *s)
{
    const bool is_small =
        sstable_iter_valid(s->rows) && sstable_iter_value(s->rows).n <= FOUND_ROW_BYTES;
    /* The caller may cache the row, so it must be whole. */
    return is_small && !s->values.has_omitted ? (found_row){s->of, sstable_iter_value(s->rows)}
                                              : (found_row){0};
}

/* ---- intersections ---- */

const sstable *file_source_sstable(const file_source *s)
{
    return s->of;
}

/* Advances s->next to the first posting at or after it. Returns 1, or 0 if there is no index file
 * or its postings overflow, so that any row may be a candidate. */
static int co_fn advance_to_posting(file_source *s)
{
    uint64_t posting;
    if (!s->file)
        return 0;
    int r = seek_postings(s, &posting);
    if (r < 0)
        return give_up_file(s, r);
    s->next = s->postings.overflows ? s->next : posting;
    return !s->postings.overflows;
}

static int co_fn test_by_place(file_source *s, uint64_t place)
{
    s->next = MAX(s->next, place);
    int r = advance_to_posting(s);
    return r < 0 ? r : r == 0 || s->next == place;
}

/* Returns 1 if the row with this key may match in this SSTable. Looks the row up only if the block
 * that would hold it has a posting. After an overwritten row, the next UNCHECKED_ROWS pass without
 * a lookup. Reading such a row costs less than a lookup in each SSTable, because the read stops at
 * the newest version. */
static int co_fn test_by_key(file_source *s, bytes key, bool may_be_overwritten)
{
    err_info *err = s->x->rq->err;
    uint64_t block;
    int r = sstable_iter_find_place(s->rows, key, &block, err);
    if (r == 0)
        r = test_by_place(s, block);
    if (r < 0 || !s->file || s->postings.overflows)
        return r;
    if (s->next >> 32 > block >> 32)
        return 0;
    if (s->unchecked) {
        s->unchecked--;
        return 1;
    }
    if ((r = sstable_iter_seek(s->rows, key, false, err)) < 0 || !sstable_iter_valid(s->rows))
        return r;
    const bool has_row = bytes_eq(take_candidate(s), key);
    s->unchecked = has_row && may_be_overwritten ? UNCHECKED_ROWS : 0;
    r = lookup_step(s->x, key.n);
    return r == 0 && has_row ? test_by_place(s, s->place) : r;
}

int co_fn file_source_test(file_source *s, bytes key, const file_source *found_by,
                           bool may_be_overwritten)
{
    int r = found_by && found_by->of == s->of ? test_by_place(s, found_by->place)
                                              : test_by_key(s, key, may_be_overwritten);
    return r == 0 && s->next == NO_POSTING ? SOURCE_ENDED : r;
}

/* Advances s past the postings that `tested` lacks, and returns the steps taken. The two sources
 * leapfrog: each seeks to the other's next posting. `tested` never advances beyond `limit`, because
 * it must still answer for the rows from there on. */
int co_fn file_source_skip(file_source *s, file_source *tested, bytes until, int most_steps)
{
    uint64_t limit = NO_POSTING;
    int steps = 0, r = 0;
    if (until.p && sstable_iter_find_place(s->rows, until, &limit, &(err_info){0}) < 0)
        return 0;
    while (steps++ < most_steps && (r = advance_to_posting(s)) > 0 && s->next < limit) {
        r = tested ? test_by_place(tested, s->next) : 0;
        if (r != 0)
            break;
        s->next = tested ? MIN(tested->next, limit) : limit;
    }
    return r < 0 ? r : steps;
}

/* ---- stale postings ---- */

/* Finds the position in the SSTable (sstable_iter_place) of the first entry at or after a key, or
 * NO_POSTING if there is none. */
static int co_fn find_exact_place(sstable_iter *rows, bytes key, uint64_t *ret)
{
    int r = sstable_iter_seek(rows, key, false, &(err_info){0});
    *ret = sstable_iter_valid(rows) ? sstable_iter_place(rows) : NO_POSTING;
    return r;
}

void co_fn file_source_mark_stale(file_source *s, bytes first, bytes last)
{
    place_range run;
    if (!s->file || find_exact_place(s->rows, first, &run.first) < 0 ||
        find_exact_place(s->rows, last, &run.last) < 0)
        return;
    const bool has_last = run.last != NO_POSTING && bytes_eq(sstable_iter_key(s->rows), last);
    if (run.first == run.last && !has_last)
        return;
    run.last -= !has_last;
    stale_runs_add(&s->file->stale, &s->x->q, run);
}

/* ---- life cycle ---- */

static bool has_expired(const sstable *of, int64_t now_s)
{
    const uint32_t until_s = sstable_get_stats(of)->max_local_deletion_s;
    return until_s != NO_DELETION_TIME && until_s < now_s;
}

file_source *co_fn file_source_new(lookup *x, sstable *of)
{
    if (has_expired(of, x->q.now_s) ||
        (x->q.partition.p && !sstable_may_contain(of, x->q.partition)))
        return NULL;
    attached_file *f = lookup_find_file(x, of);
    const bool awaits_file = !f && x->q.terms.match != TERM_ANY;
    if (awaits_file)
        attached_report_missing(x->storage, x->table);
    if (f && !postings_may_exist(x, (terms_file *)f)) {
        attached_file_unref(f);
        return NULL;
    }
    file_source *s = xmalloc(sizeof *s);
    *s = (file_source){x, of, .awaits_file = awaits_file, .last = UINT64_MAX};
    if (f)
        switch_to_index_file(s, f);
    else
        reset_rows(s);
    return s;
}

void file_source_free(file_source *s)
{
    if (!s)
        return;
    release_file(s);
    sstable_iter_free(s->rows);
    buf_done(&s->key);
    free(s);
}
