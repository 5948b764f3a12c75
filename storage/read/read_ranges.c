/* read_ranges.c: see read_ranges.h. */
#include "storage/read/read_ranges.h"

enum { FEW = 16 }; /* so many of a file are held rather than walked */

void read_ranges_done(range_walk *w)
{
    for (uint32_t i = 0; i < w->n; i++)
        sstable_iter_free(w->sources[i].it);
    buf_done(&w->position);
}

/* ---- opening ---- */

static bool backward(const range_walk *w)
{
    return w->r->command->reversed;
}

static range_source *add_source(range_walk *w)
{
    w->sources = arena_grow(w->r->arena, w->sources, w->n, sizeof *w->sources);
    w->sources[w->n] = (range_source){0};
    return &w->sources[w->n++];
}

/* A source that holds these, disjoint and in the order of reading. */
static void hold(range_walk *w, const range_list *l)
{
    if (l->n == 0)
        return;
    range_source *s = add_source(w);
    s->list = ranges_normalize(l->p, l->n, w->p->deletion, w->r->arena, &s->n);
    for (uint32_t i = 0; backward(w) && i < s->n / 2; i++) {
        range_tombstone t = s->list[i];
        s->list[i] = s->list[s->n - 1 - i];
        s->list[s->n - 1 - i] = t;
    }
}

static bool is_range_of(const range_walk *w, bytes key)
{
    return key.n > w->prefix.n && key.p[w->prefix.n] == PART_RANGE &&
           memcmp(key.p, w->prefix.p, w->prefix.n) == 0;
}

static int decode_range(const range_walk *w, bytes key, bytes value, range_tombstone *ret)
{
    bytes rest = bytes_of(key.p + w->prefix.n + 1, key.n - w->prefix.n - 1);
    if (entry_decode_range(rest, value, ret) < 0)
        return read_corrupt_entry(w->r, "range tombstone");
    return 0;
}

static int range_at(const range_walk *w, const sstable_iter *it, range_tombstone *ret)
{
    return decode_range(w, sstable_iter_key(it), sstable_iter_value(it), ret);
}

/* Takes ranges from where the iterator stands, at most max; *ret_all: that were all. */
static int ranges_collect(range_walk *w, sstable_iter *it, uint32_t max, range_list *l,
                          bool *ret_all)
{
    arena *a = w->r->arena;
    int r = 0;
    *ret_all = false;
    for (uint32_t i = 0; i < max && r == 0; i++) {
        range_tombstone t;
        if (!sstable_iter_valid(it) || !is_range_of(w, sstable_iter_key(it))) {
            *ret_all = true;
            return 0;
        }
        r = range_at(w, it, &t);
        if (r < 0)
            return r;
        t.start = arena_copy(a, t.start);
        t.end = arena_copy(a, t.end);
        l->p = arena_grow(a, l->p, l->n, sizeof t);
        l->p[l->n++] = t;
        r = sstable_iter_next(it, w->r->err);
    }
    return r;
}

static int take_head_ranges(const range_walk *w, const scan_source *x, range_list *few)
{
    int r = 0;
    for (uint32_t i = x->head_at; r == 0 && i < x->head->n; i++) {
        bytes key = head_key(x->head, i);
        if (!is_range_of(w, key))
            break;
        few->p = arena_grow(w->r->arena, few->p, few->n, sizeof *few->p);
        r = decode_range(w, key, head_value(x->head, i), &few->p[few->n++]);
    }
    return r;
}

/* Adds the partition's range tombstones in an SSTable to the walk. The file's iterator stands on
 * the first of them. */
static int co_fn ranges_open_file(void *arg, scan_source *x)
{
    range_walk *w = arg;
    bool overlap = sstable_get_stats(x->table)->parts & SSTABLE_HAS_OVERLAPS, all;
    uint32_t before = w->arrived.n;
    w->has_ranges = true;
    int r = ranges_collect(w, x->it, overlap ? UINT32_MAX : FEW, &w->arrived, &all);
    if (r == 0 && !all) {
        w->arrived.n = before;
        sstable_iter *it = sstable_iter_new_for(x->table, w->r->arena);
        sstable_iter_filter_values(it, read_value_filter(w->r));
        add_source(w)->it = it;
    }
    return r;
}

void read_ranges_init(range_walk *w, reading *r, partition *p, bytes prefix)
{
    *w = (range_walk){.r = r, .p = p, .prefix = prefix, .open = DELETION_NONE};
    r->scan.ranges = (scan_range_taker){ranges_open_file, w};
}

int read_ranges_open(range_walk *w)
{
    scan *s = &w->r->scan;
    int r = 0;
    w->has_ranges = true;
    for (unsigned i = 0; i < s->n && r == 0; i++) {
        scan_source *x = &s->sources[i];
        if (x->mem) {
            range_source *in_memory = add_source(w);
            in_memory->m = x->mem->m;
            in_memory->list = arena_alloc(w->r->arena, MEMTABLE_BATCH * sizeof *in_memory->list);
        } else if (x->head) {
            r = take_head_ranges(w, x, &w->arrived);
        } else if (x->it && sstable_iter_valid(x->it) && is_range_of(w, x->key)) {
            r = ranges_open_file(w, x);
        }
    }
    return r;
}

/* ---- moving ---- */

static bool touches_slice(const range_walk *w, const range_tombstone *t)
{
    return bytes_cmp(t->end, w->from) > 0 && (!w->to.p || bytes_cmp(t->start, w->to) < 0);
}

/* Takes up what the iterator stands on. */
static int ranges_settle(range_walk *w, range_source *s)
{
    if (!s->it) {
        s->valid = s->at < s->n;
        if (s->valid)
            s->now = s->list[s->at];
        return 0;
    }
    s->valid = sstable_iter_valid(s->it) && is_range_of(w, sstable_iter_key(s->it));
    return s->valid ? range_at(w, s->it, &s->now) : 0;
}

static int next(range_walk *w, range_source *s)
{
    if (s->it) {
        int r = sstable_iter_next(s->it, w->r->err);
        return r < 0 ? r : ranges_settle(w, s);
    }
    bool full = s->m && s->n == MEMTABLE_BATCH;
    if (++s->at == s->n && full) {
        bytes at = backward(w) ? s->now.start : s->now.end;
        s->n = memtable_ranges(s->m, &(ranges_from){w->prefix, at, backward(w)}, s->list,
                               MEMTABLE_BATCH);
        s->at = 0;
    }
    return ranges_settle(w, s);
}

/* To the first that touches the slice or lies behind it. */
static void seek_list(const range_walk *w, range_source *s)
{
    uint32_t n = s->n;
    s->at = 0;
    while (n > 0) {
        uint32_t half = n / 2;
        const range_tombstone *t = &s->list[s->at + half];
        bool passed = backward(w) ? w->to.p && bytes_cmp(t->start, w->to) >= 0
                                  : bytes_cmp(t->end, w->from) <= 0;
        s->at += passed ? half + 1 : 0;
        n = passed ? n - half - 1 : half;
    }
}

/* The last that starts before the slice may reach into it; else the next one is the first. */
static int seek_file_forward(range_walk *w, range_source *s)
{
    bytes key = entry_range_key(w->r->arena, w->prefix, w->from);
    int r = sstable_iter_seek(s->it, key, true, w->r->err);
    if (r == 0)
        r = ranges_settle(w, s);
    if (r == 0 && s->valid && bytes_cmp(s->now.end, w->from) > 0)
        key = arena_copy(w->r->arena, sstable_iter_key(s->it));
    if (r == 0)
        r = sstable_iter_seek(s->it, key, false, w->r->err);
    return r < 0 ? r : ranges_settle(w, s);
}

/* To the last that starts before the slice ends. */
static int seek_file_backward(range_walk *w, range_source *s)
{
    bytes key = entry_range_key_behind(w->r->arena, w->prefix, w->to);
    int r = sstable_iter_seek(s->it, key, true, w->r->err);
    if (r == 0)
        r = ranges_settle(w, s);
    while (r == 0 && s->valid && w->to.p && bytes_cmp(s->now.start, w->to) >= 0)
        r = next(w, s);
    return r;
}

/* Moves the source to its first range that touches the slice or lies after it. */
static int seek_source(range_walk *w, range_source *s)
{
    s->inside = false;
    if (s->it)
        return backward(w) ? seek_file_backward(w, s) : seek_file_forward(w, s);
    s->at = 0;
    if (s->m)
        s->n = memtable_ranges(
            s->m, &(ranges_from){w->prefix, backward(w) ? w->to : w->from, backward(w)}, s->list,
            MEMTABLE_BATCH);
    else
        seek_list(w, s);
    return ranges_settle(w, s);
}

void read_ranges_slice(range_walk *w, bytes from, bytes to)
{
    w->from = from;
    w->to = to;
    w->n_placed = 0;
}

/* ---- telling ---- */

static int ranges_tell(range_walk *w, range_source *s)
{
    partition *p = w->p;
    reading *r = w->r;
    range_tombstone t = s->now;
    if (!touches_slice(w, &t) || deletion_covers(p->deletion, t.deletion.timestamp))
        return 0;
    const range_tombstone *last = s->told ? &p->ranges[s->told - 1] : NULL;
    if (last && bytes_eq(last->start, t.start) && bytes_eq(last->end, t.end))
        return 0; /* by the slice before */
    if (read_reserve(r, sizeof t + t.start.n + t.end.n) < 0)
        return ERR_NEEDS_MEMORY;
    t.start = arena_copy(r->arena, t.start);
    t.end = arena_copy(r->arena, t.end);
    p->ranges = arena_grow(r->arena, p->ranges, p->n_ranges, sizeof t);
    p->ranges[p->n_ranges++] = t;
    s->told = p->n_ranges;
    r->bytes += t.start.n + t.end.n + 16;
    return 0;
}

/* ---- passing bounds ---- */

/* Compares two positions in the order of reading. */
static int cmp_positions(const range_walk *w, bytes a, bytes b)
{
    return backward(w) ? bytes_cmp(b, a) : bytes_cmp(a, b);
}

static bytes next_bound_of(const range_walk *w, const range_source *s)
{
    return s->inside != backward(w) ? s->now.end : s->now.start;
}

/* Finds the nearest bound of any source, but not before the slice begins. */
static void find_next_bound(range_walk *w)
{
    w->next = BYTES_NULL;
    for (const range_source *s = w->sources; s < w->sources + w->n; s++)
        if (s->valid && (!w->next.p || cmp_positions(w, next_bound_of(w, s), w->next) < 0))
            w->next = next_bound_of(w, s);
    bytes first = backward(w) ? w->to : w->from;
    if (w->next.p && first.p && cmp_positions(w, w->next, first) < 0)
        w->next = first;
}

/* Seeks the sources of range tombstones to the start of the slice, if they are new or the slice
 * is. */
static int place_sources(range_walk *w)
{
    if (w->arrived.n == 0 && w->n_placed == w->n)
        return 0;
    hold(w, &w->arrived);
    w->arrived = (range_list){0};
    for (; w->n_placed < w->n; w->n_placed++) {
        int r = seek_source(w, &w->sources[w->n_placed]);
        if (r < 0)
            return r;
    }
    find_next_bound(w);
    return 0;
}

/* Makes d the deletion in effect, and counts the change. */
static int change_deletion(range_walk *w, deletion d)
{
    const tombstone_rules *rules = &w->r->command->counting;
    deletion before = w->open;
    w->open = deletion_covers(w->p->deletion, d.timestamp) ? DELETION_NONE : d;
    bool counts = before.timestamp != w->open.timestamp && !w->past_limit &&
                  (tombstone_counts(rules, before) || tombstone_counts(rules, w->open));
    return counts ? read_met_tombstones(w->r, 1) : 0;
}

/* Moves every source past its bounds up to and including the next one. */
static int pass_bound(range_walk *w)
{
    deletion d = DELETION_NONE;
    w->position.n = 0;
    buf_bytes(&w->position, w->next); /* its source may move on */
    for (range_source *s = w->sources; s < w->sources + w->n; s++) {
        while (s->valid && cmp_positions(w, next_bound_of(w, s), buf_view(&w->position)) <= 0) {
            int r = s->inside ? next(w, s) : ranges_tell(w, s);
            if (r < 0)
                return r;
            s->inside = !s->inside;
        }
        if (s->inside)
            d = deletion_max(d, s->now.deletion);
    }
    find_next_bound(w);
    return change_deletion(w, d);
}

int read_ranges_row(range_walk *w, bytes clustering, deletion *d)
{
    int r = place_sources(w);
    while (r == 0 && w->next.p && (bytes_cmp(w->next, clustering) <= 0) != backward(w))
        r = pass_bound(w);
    *d = deletion_max(*d, w->open);
    return r;
}

int read_ranges_end(range_walk *w)
{
    if (!w->has_ranges)
        return 0;
    int r = place_sources(w);
    bytes last = backward(w) ? w->from : w->to;
    while (r == 0 && w->next.p && (!last.p || cmp_positions(w, w->next, last) < 0))
        r = pass_bound(w);
    return r < 0 ? r : change_deletion(w, DELETION_NONE);
}
