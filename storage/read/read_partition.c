/* read_partition.c: one partition by a scan.
 *
 * A partition's entries lie together: its deletion, range tombstones, static row (the prelude),
 * then rows in clustering order. So each partition is a look at the prelude, then per slice a
 * seek and a walk, forward or backward, along which go its range tombstones (read_ranges.h).
 *
 * A limit stops before the next entry that would have been looked at, so `more` is exact: nothing
 * asked for remains when it is false.
 */
#include <sys/param.h>

#include "model/read/read_limits.h"
#include "storage/read/read_ranges.h"

enum { YIELD_EVERY = 64, SHORT_PAGE_BYTES = 16 << 10 };

/* What follows prefix and part in a key. */
static bytes behind_part(bytes key, bytes prefix)
{
    return bytes_of(key.p + prefix.n + 1, key.n - prefix.n - 1);
}

/* ---- limits ---- */

int co_fn read_checkpoint(reading *r)
{
    if (++r->steps % YIELD_EVERY)
        return 0;
    env_yield_if_due(env_here());
    return r->deadline == NO_DEADLINE || env_mono_us(env_here()) < r->deadline
               ? 0
               : err_set(r->err, ERR_TIMEOUT, "the read has passed its deadline");
}

/* Whether a read should end its page when its account has refused n bytes, instead of waiting for
 * them. A capped read never does, because its small pages would bypass the admission of large
 * reads. A read whose digest is compared waits if other requests hold the memory, because a
 * mismatch takes far more. */
static bool ends_for_memory(const reading *r, size_t n)
{
    const memory_account *a = arena_account(r->arena);
    const bool is_compared = r->command->max_bytes & READ_END_TOLD;
    return !a->cap && (!is_compared || account_exceeds(a, n) || account_fits(a, n));
}

/* Whether the result page has reached its limit of rows or of bytes. A page that may end by its
 * size can also end for lack of memory. */
bool read_page_is_full(reading *r)
{
    const read_command *c = r->command;
    if (r->result->live_rows >= c->limit || (c->max_bytes && r->bytes >= c->max_bytes))
        return true;
    return c->max_bytes && r->bytes >= SHORT_PAGE_BYTES && read_reserve(r, r->scan.value.n) < 0 &&
           ends_for_memory(r, r->scan.value.n);
}

bool read_partition_is_full(const reading *r, const partition *p)
{
    const read_command *c = r->command;
    int64_t now_s = c->now_s;
    if (c->static_only)
        return r->partition_live > 0 || (p->static_row && row_is_live(p->static_row, now_s));
    return r->resumed_rows + r->partition_live >= c->partition_limit;
}

/* Returns how many more rows a read will look at, which is one more than its limit allows. */
static uint64_t rows_left(uint32_t limit, uint32_t taken)
{
    return limit == UINT32_MAX ? UINT64_MAX : (uint64_t)(limit - MIN(limit, taken)) + 1;
}

scan_demand read_demand(const void *arg)
{
    const reading *r = arg;
    const read_command *c = r->command;
    scan_demand d = {rows_left(c->limit, r->result->live_rows),
                     c->max_bytes ? c->max_bytes - MIN(c->max_bytes, r->bytes) : UINT64_MAX};
    uint64_t of_partition =
        rows_left(c->static_only ? 1 : c->partition_limit, r->resumed_rows + r->partition_live);
    if (r->scan.partition.p)
        d.rows = MIN(d.rows, of_partition);
    else if (c->n_slices || c->reversed || of_partition != UINT64_MAX)
        d.rows = 0;
    return d;
}

/* ---- one partition by scan ---- */

static int co_fn read_scanned_static(reading *r, partition *p)
{
    if (!read_wants_static(r))
        return 0;
    int result = scan_load_value(&r->scan, r->err);
    return result < 0 ? result : read_take_static(r, p, r->scan.value);
}

static int co_fn read_prelude(range_walk *w)
{
    reading *r = w->r;
    scan *s = &r->scan;
    int result = 0;
    while (result == 0 && s->valid && read_is_inside(s->key, w->prefix)) {
        uint8_t part = s->key.p[w->prefix.n];
        if (part == PART_ROW)
            return 0;
        if (part == PART_RANGE) {
            result = read_ranges_open(w);
            if (result == 0)
                result = scan_seek(s, read_key(r, w->prefix, PART_RANGE + 1, BYTES_EMPTY), false,
                                   r->err);
            continue;
        }
        if (part == PART_DELETION)
            result = read_take_deletion(r, w->p, s->value);
        else if (part == PART_STATIC)
            result = read_scanned_static(r, w->p);
        else
            result = read_corrupt_entry(r, "key");
        if (result == 0)
            result = scan_next(s, r->err);
    }
    return result;
}

/* Moves on from a row that d has deleted. The SSTables that are older than d seek the next bound of
 * a range tombstone, or the end of the partition. */
static int co_fn pass_covered_row(range_walk *w, deletion d)
{
    scan *s = &w->r->scan;
    if (!scan_is_covered(s, d))
        return scan_next(s, w->r->err);
    const bytes bound = w->has_ranges ? w->next : BYTES_NULL;
    buf *until = &w->position;
    until->n = 0;
    buf_bytes(until, w->prefix);
    buf_u8(until, bound.p || s->backward ? PART_ROW : PART_ROW + 1);
    buf_bytes(until, bound);
    return scan_skip_covered(s, d, buf_view(until), w->r->err);
}

/* Takes the row at the scan, and moves on. */
static int co_fn read_scanned_row(range_walk *w, bytes clustering)
{
    reading *r = w->r;
    deletion d = w->p->deletion;
    int result = w->has_ranges ? read_ranges_row(w, clustering, &d) : 0;
    if (result == 0)
        result = scan_load_value(&r->scan, r->err);
    if (result == 0)
        result = read_take_row(r, w->p, clustering, r->scan.value, d);
    if (result == 0)
        result = read_checkpoint(r);
    if (result < 0)
        return result;
    return r->passing_covered ? pass_covered_row(w, d) : scan_next(&r->scan, r->err);
}

/* Walks the rows from where the scan stands to the last one inside [from, to); to null: of the
 * partition. */
static int co_fn read_scanned_rows(range_walk *w, bytes from, bytes to)
{
    reading *r = w->r;
    scan *s = &r->scan;
    while (s->valid && (s->backward ? bytes_cmp(s->key, from) >= 0
                        : to.p      ? bytes_cmp(s->key, to) < 0
                                    : read_is_inside(s->key, w->prefix))) {
        if (read_partition_is_full(r, w->p))
            return 0;
        if (w->p->n_rows && read_page_is_full(r)) { /* a page goes on behind a row it gave */
            r->result->more = true;
            return 0;
        }
        int result = read_scanned_row(w, behind_part(s->key, w->prefix));
        if (result < 0)
            return result;
    }
    w->past_limit = r->result->live_rows >= r->command->limit || read_partition_is_full(r, w->p);
    return read_ranges_end(w);
}

/* For the rows between two keys. */
static void begin_ranges(range_walk *w, bytes from, bytes to)
{
    size_t n = w->prefix.n;
    bool whole = from.n == n, open_end = !to.p || to.p[n] != PART_ROW;
    read_ranges_slice(w, whole ? BYTES_EMPTY : behind_part(from, w->prefix),
                      open_end ? BYTES_NULL : behind_part(to, w->prefix));
}

/* One slice of rows, cut at the resume position. */
static int co_fn take_slice(range_walk *w, bytes start, bytes end, bytes resume)
{
    reading *r = w->r;
    const read_command *c = r->command;
    scan *s = &r->scan;
    bytes prefix = w->prefix, from = prefix, to = BYTES_NULL;
    bool has_files = s->partition.p && (s->n_waiting || s->files); /* files need the bounds */
    bool all = !start.n && !end.p && !resume.p && !c->reversed && !s->backward && !has_files;
    if (!all) {
        from = read_key(r, prefix, PART_ROW, start);
        to = end.p ? read_key(r, prefix, PART_ROW, end)
                   : read_key(r, prefix, PART_ROW + 1, BYTES_EMPTY);
    }
    if (resume.p) {
        bytes at = read_key(r, prefix, PART_ROW, resume);
        if (c->reversed && bytes_cmp(at, to) < 0)
            to = at;
        if (!c->reversed && bytes_cmp(at, from) >= 0)
            from = read_key(r, at, 0, BYTES_EMPTY); /* the least key behind it */
    }
    if (!all && bytes_cmp(from, to) >= 0)
        return 0;
    w->past_limit = r->result->live_rows >= c->limit;
    begin_ranges(w, from, to);
    int result = all ? 0 : scan_seek_rows(s, (key_range){from, to}, c->reversed, r->err);
    return result < 0 ? result : read_scanned_rows(w, from, to);
}

static int co_fn read_slices(range_walk *w, bytes resume)
{
    reading *r = w->r;
    const read_command *c = r->command;
    if (c->n_slices == 0)
        return take_slice(w, BYTES_EMPTY, BYTES_NULL, resume);
    for (uint32_t i = 0; i < c->n_slices; i++) {
        const clustering_slice *x = &c->slices[c->reversed ? c->n_slices - 1 - i : i];
        int result = take_slice(w, x->start, x->end, resume);
        if (result < 0)
            return result;
        if (r->result->more || read_partition_is_full(r, w->p))
            return 0;
    }
    return 0;
}

static bool is_worth_telling(const partition *p)
{
    return p->n_rows || p->n_ranges || p->static_row || !deletion_is_none(p->deletion);
}

/* A partition of which only the static row lives is one row to a reader of whole partitions. */
static void count_static(reading *r, const partition *p)
{
    const read_command *c = r->command;
    if (r->partition_live || r->resumed_rows || !p->static_row || r->result->more)
        return;
    if ((c->static_only || c->n_slices == 0) && row_is_live(p->static_row, c->now_s))
        r->result->live_rows++;
}

void read_push_partition(reading *r, const partition *p)
{
    read_result *res = r->result;
    if (!is_worth_telling(p))
        return;
    res->partitions =
        arena_grow(r->arena, res->partitions, res->n_partitions, sizeof *res->partitions);
    res->partitions[res->n_partitions++] = *p;
}

int co_fn read_partition(reading *r, bytes key, bytes prefix)
{
    const read_command *c = r->command;
    partition p = {.key = key, .deletion = DELETION_NONE};
    bool resumed = c->resume_key.p && bytes_eq(c->resume_key, key);
    range_walk w;
    r->partition_live = 0;
    r->resumed_rows = resumed ? c->resume_partition_rows : 0;
    read_ranges_init(&w, r, &p, prefix);
    int result = read_prelude(&w);
    if (result == 0 && !read_partition_is_full(r, &p))
        result = read_slices(&w, resumed ? c->resume_clustering : BYTES_NULL);
    read_ranges_done(&w);
    if (result < 0)
        return result;
    count_static(r, &p);
    r->result->partition_finished = !r->result->more;
    read_push_partition(r, &p);
    return 0;
}
