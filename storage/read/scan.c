/* scan.c: see scan.h. A binary heap over the sources; those that share the least key are taken out
 * of it together, merged, and moved on only when the scan moves. */
#include "storage/read/scan.h"

#include "base/must.h"
#include "storage/format/entry.h"
#include "storage/read/scan_ahead.h"
#include "storage/sstable/sstable_filter.h"

/* For the buffers of one scan. No budget counts those of repairs and compactions, and several run
 * at once. The kernel reads further ahead, so small buffers only cost system calls. */
enum { READ_AHEAD_IN_ALL = 2 << 20 };

void scan_init(scan *s, partitioner p, arena *a)
{
    s->partitioner = p;
    s->arena = a;
    s->n = s->heap_size = s->n_current = 0;
    s->sources = NULL;
    s->heap = NULL;
    s->backward = s->valid = s->sequential = s->keeps_blocks = s->spares_caches = false;
    s->is_uncharged = s->defers_values = s->may_lack_values = false;
    s->values = NULL;
    s->weight = 1;
    s->files = 0;
    s->entries = s->bytes = 0;
    s->failed = NULL;
    s->partition = BYTES_NULL;
    s->n_waiting = s->false_positives = 0;
    s->reader.demand = NULL;
    s->end = s->rows.from = BYTES_NULL;
    s->n_sharing = 1;
    s->merged[0] = s->merged[1] = (buf){0};
    arena_init(&s->room, 1024);
}

void scan_init_background(scan *s, partitioner p, arena *a, scan_pattern pattern)
{
    scan_init(s, p, a);
    s->is_uncharged = true;
    s->sequential = pattern == SCAN_WHOLE_FILES;
    s->keeps_blocks = pattern == SCAN_SMALL_RANGES;
    s->spares_caches = !s->keeps_blocks;
    s->weight = pattern == SCAN_SAMPLES ? 0 : 1;
}

void scan_done(scan *s)
{
    for (unsigned i = 0; i < s->n; i++)
        s->sources[i].it = sstable_iter_free(s->sources[i].it);
    buf_done(&s->merged[0]);
    buf_done(&s->merged[1]);
    arena_done(&s->room);
}

static void scan_add(scan *s, scan_source x)
{
    must(!s->heap);
    s->sources = arena_grow(s->arena, s->sources, s->n, sizeof x);
    s->sources[s->n++] = x;
}

void scan_add_memtable(scan *s, memtable *m)
{
    if (memtable_is_empty(m))
        return;
    scan_add(s, (scan_source){.mem = memtable_iter_new(m, s->arena)});
}

scan_source *scan_add_sstable(scan *s, sstable *t)
{
    scan_add(s, (scan_source){.table = t});
    return &s->sources[s->n - 1];
}

void scan_add_head(scan *s, const head *h)
{
    scan_add(s, (scan_source){.head = h});
}

/* Takes the source's key after a move; false when it is at its end. */
static bool source_settle(scan_source *x)
{
    bool valid = x->mem    ? memtable_iter_valid(x->mem)
                 : x->head ? x->head_at < x->head->n
                           : sstable_iter_valid(x->it);
    if (!valid)
        return false;
    x->key = x->mem    ? memtable_iter_key(x->mem)
             : x->head ? head_key(x->head, x->head_at)
                       : sstable_iter_key(x->it);
    x->key_head = key_head(x->key, 0);
    return true;
}

/* Until the scan moves. */
static int source_value(scan *s, const scan_source *x, bytes *ret, err_info *err)
{
    int r = 0;
    if (x->mem)
        r = memtable_iter_value(x->mem, &s->room, ret, err);
    else
        *ret = x->head ? head_value(x->head, x->head_at) : sstable_iter_value(x->it);
    s->entries++;
    s->bytes += ret->n;
    return r;
}

/* Many files share what few have for themselves. */
static size_t read_ahead_of(const scan *s)
{
    size_t share = READ_AHEAD_IN_ALL / s->n;
    return share > SSTABLE_READ_AHEAD ? SSTABLE_READ_AHEAD : share < 8192 ? 8192 : share;
}

static int source_seek(const scan *s, scan_source *x, bytes key, err_info *err)
{
    if (x->table && s->reader.demand)
        scan_advise_file(s, x);
    if (x->table)
        return sstable_iter_seek(x->it, key, s->backward, err);
    if (x->head)
        return head_seek(x->head, key, s->backward, &x->head_at);
    memtable_iter_seek(x->mem, key, s->backward);
    return 0;
}

static int source_next(const scan *s, scan_source *x, err_info *err)
{
    if (x->table)
        return sstable_iter_next(x->it, err);
    if (x->head)
        return head_next(x->head, s->backward, &x->head_at);
    memtable_iter_next(x->mem);
    return 0;
}

static bool scan_before(const scan *s, const scan_source *a, const scan_source *b)
{
    if (a->key_head != b->key_head)
        return (a->key_head < b->key_head) != s->backward;
    int c = bytes_cmp(a->key, b->key);
    if (c == 0)
        return a->deferred && !b->deferred; /* it may have this key too */
    return s->backward ? c > 0 : c < 0;
}

static void scan_heap_push(scan *s, scan_source *x)
{
    unsigned i = s->heap_size++;
    while (i > 0 && scan_before(s, x, s->heap[(i - 1) / 2])) {
        s->heap[i] = s->heap[(i - 1) / 2];
        i = (i - 1) / 2;
    }
    s->heap[i] = x;
}

/* Returns the first source, and puts x into the heap instead. */
static scan_source *scan_heap_replace(scan *s, scan_source *x)
{
    scan_source *top = s->heap[0];
    unsigned i = 0;
    for (;;) {
        unsigned child = 2 * i + 1;
        if (child >= s->heap_size)
            break;
        if (child + 1 < s->heap_size && scan_before(s, s->heap[child + 1], s->heap[child]))
            child++;
        if (!scan_before(s, s->heap[child], x))
            break;
        s->heap[i] = s->heap[child];
        i = child;
    }
    s->heap[i] = x;
    return top;
}

static scan_source *scan_heap_pop(scan *s)
{
    return scan_heap_replace(s, s->heap[--s->heap_size]);
}

static int merge_values(scan *s, err_info *err)
{
    bytes partition, rest;
    uint8_t part = entry_part(s->partitioner, s->key, &partition, &rest);
    for (unsigned i = 1; i < s->n_current; i++) {
        buf *out = &s->merged[i & 1];
        bytes value;
        int r = source_value(s, s->current[i], &value, err);
        if (r == 0)
            r = entry_merge(part, s->value, value, &(merge_room){&s->room, out, err});
        if (r < 0)
            return r;
        s->value = buf_view(out);
    }
    return 0;
}

static int open_file(scan *s, scan_source *x, err_info *err)
{
    int r = 0;
    s->files++;
    if (s->sequential) {
        r = sstable_iter_new_sequential(x->table, read_ahead_of(s), &x->it, err);
    } else {
        sstable_count_reads(x->table, s->weight);
        x->it =
            s->is_uncharged ? sstable_iter_new(x->table) : sstable_iter_new_for(x->table, s->arena);
    }
    if (r == 0 && s->values)
        sstable_iter_filter_values(x->it, s->values);
    if (r == 0 && s->defers_values && sstable_format(x->table) == SSTABLE_FORMAT_4) {
        sstable_iter_defer_values(x->it);
        s->may_lack_values = true;
    }
    if (r == 0 && s->keeps_blocks)
        sstable_iter_keep_blocks(x->it);
    if (r == 0 && s->spares_caches)
        sstable_iter_mark_scan(x->it, read_ahead_of(s));
    return r;
}

/* Returns the PART_* of the file's current entry, or 0 if that is not in the partition. */
static uint8_t part_of_file(const scan *s, const scan_source *x)
{
    return sstable_iter_valid(x->it) ? entry_part_in(s->partition, sstable_iter_key(x->it)) : 0;
}

/* Opens a file that may have the partition, and seeks the key. A file that is opened after the
 * prelude first passes its range tombstones to s->ranges. None covers a row that was read. */
static int open_in_partition(scan *s, scan_source *x, bytes key, err_info *err)
{
    bool has_late_ranges =
        s->rows.from.p && sstable_get_stats(x->table)->parts & SSTABLE_HAS_RANGES;
    bool sees_all = !s->rows.from.p || (x->key.p && x->key.p == x->bounds[s->backward].p);
    int r = open_file(s, x, err);
    if (r == 0)
        r = has_late_ranges ? sstable_iter_seek(x->it, s->partition, false, err)
                            : source_seek(s, x, key, err);
    if (r < 0)
        return r;
    uint8_t part = part_of_file(s, x);
    s->false_positives += !part && (has_late_ranges || sees_all);
    if (has_late_ranges && part == PART_RANGE)
        r = s->ranges.fn(s->ranges.arg, x);
    return r == 0 && has_late_ranges ? source_seek(s, x, key, err) : r;
}

/* Seeks a memtable or an SSTable to the scan's position, and puts it into the merge heap. The bloom
 * filter is probed only now, because it may be on disk. */
static int scan_enter(scan *s, scan_source *x, err_info *err)
{
    bytes key = x->deferred && !s->backward ? x->key : s->sought;
    int r = 0;
    x->deferred = false;
    if (x->table && !x->it && s->partition.p) {
        x->left_out = x->ruled_out = !sstable_may_contain(x->table, s->partition);
        if (x->left_out)
            return 0;
        r = open_in_partition(s, x, key, err);
    } else {
        r = x->table && !x->it ? open_file(s, x, err) : 0;
        r = r < 0 ? r : source_seek(s, x, key, err);
    }
    if (r < 0)
        s->failed = x->table;
    else if (source_settle(x))
        scan_heap_push(s, x);
    return r;
}

/* Prefetches from the SSTable on top of the heap, which the merge is about to open, and from the
 * others that the merge is sure to reach. */
static void co_fn start_sure_files(scan *s)
{
    scan_forecast f = scan_forecast_begin(s, s->heap[0]);
    scan_source **sure = s->current;
    unsigned n = 0;
    while (s->heap_size > 0 && scan_forecast_reaches(&f, s, s->heap[0]))
        sure[n++] = scan_heap_pop(s);
    for (unsigned i = 0; i < n; i++)
        scan_heap_push(s, sure[i]);
    if (s->partition.p || f.n_first > s->n_sharing)
        s->n_sharing = f.n_first;
    scan_start_files(s, sure, n);
}

static int take_value(scan *s, err_info *err)
{
    int r = source_value(s, s->current[0], &s->value, err);
    return r == 0 && s->n_current > 1 ? merge_values(s, err) : r;
}

static scan_source *find_lacking_values(const scan *s)
{
    for (unsigned i = 0; i < s->n_current; i++)
        if (s->current[i]->it && sstable_iter_lacks_values(s->current[i]->it))
            return s->current[i];
    return NULL;
}

int co_fn scan_load_deferred(scan *s, err_info *err)
{
    for (scan_source *x; (x = find_lacking_values(s));) {
        int r = sstable_iter_load_values(x->it, err);
        if (r < 0) {
            s->failed = x->table;
            return r;
        }
    }
    return take_value(s, err);
}

/* Moves the scan to the key of x, which has left the heap, and pops all sources with that key. */
static int take_key_of(scan *s, scan_source *x, err_info *err)
{
    s->current[0] = x;
    s->n_current = 1;
    s->key = x->key;
    s->value = BYTES_NULL;
    while (s->heap_size > 0 && s->heap[0]->key_head == x->key_head &&
           bytes_eq(s->heap[0]->key, s->key))
        s->current[s->n_current++] = scan_heap_pop(s);
    return s->may_lack_values && find_lacking_values(s) ? 0 : take_value(s, err);
}

/* Takes all sources with the least key from the heap. */
static int take_current(scan *s, err_info *err)
{
    s->n_current = 0;
    while (s->heap_size > 0 && s->heap[0]->deferred) {
        if (s->reader.demand && !s->heap[0]->started && !s->heap[0]->it)
            start_sure_files(s);
        int r = scan_enter(s, scan_heap_pop(s), err);
        if (r < 0)
            return r;
    }
    s->valid = s->heap_size > 0;
    return s->valid ? take_key_of(s, scan_heap_pop(s), err) : 0;
}

static void begin_seek(scan *s, bytes key, bool backward)
{
    s->sought = key;
    s->backward = backward;
    s->heap_size = s->n_waiting = 0;
    if (!s->heap) {
        s->heap = arena_alloc(s->arena, 2 * s->n * sizeof *s->heap);
        s->current = s->heap + s->n;
    }
}

/* Returns the first key, in the scan's direction, that a row or range tombstone of the partition
 * can have in this file. */
static bytes bound_of(scan *s, scan_source *x)
{
    if (x->bounds[s->backward].p)
        return x->bounds[s->backward];
    const sstable_stats *st = sstable_get_stats(x->table);
    bytes clustering = s->backward ? st->max_clustering : st->min_clustering;
    size_t n = s->partition.n + 1 + clustering.n;
    uint8_t *p = arena_alloc(s->arena, n);
    *put_bytes(p, s->partition) = PART_ROW;
    put_bytes(p + s->partition.n + 1, clustering);
    return x->bounds[s->backward] = bytes_of(p, n);
}

/* Whether a forward scan of a range may open the file only for the keys that it spans. */
static bool is_lazy(const scan *s, const scan_source *x)
{
    return x->table && !s->partition.p && !s->backward;
}

/* Not the first key: range tombstones are collected from all sources when a partition begins. */
static bytes first_partition(const scan *s, const sstable_stats *st)
{
    return bytes_of(st->min_key.p, key_partition_length(s->partitioner, st->min_key));
}

/* Whether an SSTable can stay out of the merge for now, because it has nothing of what is being
 * read: the partition's prelude (deletions and static row), or the current slice. */
static bool can_wait(const scan *s, const scan_source *x)
{
    if (!s->rows.from.p)
        return !x->prelude;
    const sstable_stats *st = sstable_get_stats(x->table);
    size_t n = s->partition.n;
    bytes end = s->rows.to.p[n] == PART_ROW ? bytes_from(s->rows.to, n + 1) : BYTES_LIT("\xff");
    return !sstable_stats_touch_slice(st, bytes_from(s->rows.from, n + 1), end);
}

/* Adds an SSTable to the merge now, or defers that until the merge reaches the key `bound`. In a
 * scan that prefetches (s->reader), the files that a seek must open are deferred too, so that their
 * first reads overlap. */
static int enter_at(scan *s, scan_source *x, bytes bound, err_info *err)
{
    x->key = BYTES_NULL;
    bool is_reached = !bound.p || (bytes_cmp(bound, s->sought) < 0) != s->backward;
    if (is_reached && (!bound.p || x->it || !s->reader.demand))
        return scan_enter(s, x, err);
    if (is_reached)
        bound = s->sought;
    x->deferred = true;
    x->key = bound;
    x->key_head = key_head(bound, 0);
    scan_heap_push(s, x);
    return 0;
}

/* Adds a source to the merge, or defers an SSTable until the merge reaches the first key that it
 * can have (its bound). A read of the latest rows of a time series ends before the bounds of most
 * files, and a later page begins behind those of others. A scan of a range needs few shards at a
 * time. */
static int enter_or_defer(scan *s, scan_source *x, err_info *err)
{
    x->deferred = x->waits = false;
    if (!x->table)
        return scan_enter(s, x, err);
    const sstable_stats *st = sstable_get_stats(x->table);
    if (is_lazy(s, x) && !x->it)
        return bytes_cmp(st->max_key, s->sought) < 0 ? 0
                                                     : enter_at(s, x, first_partition(s, st), err);
    if (x->left_out)
        return 0;
    if (!s->partition.p || !st->min_clustering.p)
        return scan_enter(s, x, err);
    x->waits = can_wait(s, x);
    s->n_waiting += x->waits;
    return x->waits ? 0 : enter_at(s, x, s->rows.from.p ? bound_of(s, x) : BYTES_NULL, err);
}

int scan_seek(scan *s, bytes key, bool backward, err_info *err)
{
    begin_seek(s, key, backward);
    for (unsigned i = 0; i < s->n; i++) {
        int r = enter_or_defer(s, &s->sources[i], err);
        if (r < 0)
            return r;
    }
    return take_current(s, err);
}

/* The partition's deletion, where the source stands on it. What cannot be decoded is found out when
 * it is read. */
static deletion deletion_at(scan *s, const scan_source *x, bytes prefix)
{
    deletion d = DELETION_NONE;
    bytes value;
    if (x->key.n == prefix.n + 1 && x->key.p[prefix.n] == PART_DELETION &&
        memcmp(x->key.p, prefix.p, prefix.n) == 0 && source_value(s, x, &value, NULL) == 0)
        deletion_decode(value, &d);
    return d;
}

/* Equal timestamps: another deletion of the partition may still be told by its local time. */
static bool is_covered(const scan_source *x, deletion d)
{
    return x->table && !deletion_is_none(d) &&
           sstable_get_stats(x->table)->max_timestamp < d.timestamp;
}

static bool has_unread_prelude(const scan_source *x)
{
    return x->prelude && !x->left_out && !x->started;
}

/* Prefetches the partition's prelude (deletions and static row) from the SSTable `first` and from
 * older ones. A partition deletion would make the older files needless, so it prefetches no more
 * files with deletions than the scan has opened so far. */
static void co_fn start_prelude(scan *s, scan_source *first, deletion newest)
{
    unsigned n = 0, with_deletions = 0;
    for (scan_source *x = first; x < s->sources + s->n && !is_covered(x, newest); x++) {
        if (!has_unread_prelude(x))
            continue;
        s->current[n++] = x;
        if (x->prelude & SSTABLE_HAS_DELETIONS && ++with_deletions >= s->files)
            break;
    }
    scan_start_files(s, s->current, n);
}

int scan_seek_partition(scan *s, bytes prefix, uint8_t parts, err_info *err)
{
    must(!s->sequential);
    deletion newest = DELETION_NONE;
    s->partition = prefix;
    s->rows.from = BYTES_NULL;
    begin_seek(s, prefix, false);
    for (scan_source *x = s->sources; x < s->sources + s->n; x++)
        x->prelude = x->table ? sstable_parts_in_partition(x->table, prefix, parts) : 0;
    for (unsigned i = 0; i < s->n; i++) {
        scan_source *x = &s->sources[i];
        unsigned entered = s->heap_size;
        x->left_out |= is_covered(x, newest);
        if (s->reader.demand && has_unread_prelude(x))
            start_prelude(s, x, newest);
        int r = enter_or_defer(s, x, err);
        if (r < 0)
            return r;
        if (s->heap_size > entered)
            newest = deletion_max(newest, deletion_at(s, x, prefix));
    }
    return take_current(s, err);
}

static bool precedes_heap(const scan *s, const scan_source *x)
{
    return s->heap_size == 0 || scan_before(s, x, s->heap[0]);
}

/* Adds to the merge those SSTables that were left out so far, and that the new slice touches. The
 * other sources are already at the slice. */
static int admit_files(scan *s, err_info *err)
{
    s->sought = s->rows.from;
    s->n_waiting = 0;
    for (unsigned i = 0; i < s->n; i++) {
        int r = s->sources[i].waits ? enter_or_defer(s, &s->sources[i], err) : 0;
        if (r < 0)
            return r;
    }
    if (s->valid && precedes_heap(s, s->current[0]))
        return 0;
    for (unsigned i = 0; i < s->n_current; i++)
        scan_heap_push(s, s->current[i]);
    return take_current(s, err);
}

static void advise_open_files(scan *s)
{
    for (unsigned i = 0; s->reader.demand && i < s->n; i++)
        if (s->sources[i].it)
            scan_advise_file(s, &s->sources[i]);
}

void scan_expect_end(scan *s, bytes end)
{
    s->end = end;
    advise_open_files(s);
}

int scan_seek_rows(scan *s, key_range rows, bool backward, err_info *err)
{
    s->rows = rows;
    if (backward || s->backward || (s->valid && bytes_cmp(s->key, rows.from) < 0))
        return scan_seek(s, backward ? rows.to : rows.from, backward, err);
    if (s->partition.p)
        advise_open_files(s);
    return s->n_waiting ? admit_files(s, err) : 0;
}

void scan_leave_partition(scan *s)
{
    s->partition = BYTES_NULL;
    for (unsigned i = 0; i < s->n; i++)
        s->sources[i].left_out = s->sources[i].started = false;
}

static int scan_advance(scan *s, scan_source *x, err_info *err)
{
    int r = source_next(s, x, err);
    if (r < 0)
        s->failed = x->table;
    return r;
}

/* Moves the scan to its next key, after x, the last source of the current key, has advanced. Most
 * of the heap are files that the merge has not reached, so a push and a pop would both pass all of
 * its levels. */
static int take_after(scan *s, scan_source *x, err_info *err)
{
    if (precedes_heap(s, x))
        return take_key_of(s, x, err);
    if (!s->heap[0]->deferred)
        return take_key_of(s, scan_heap_replace(s, x), err);
    scan_heap_push(s, x);
    return take_current(s, err);
}

int scan_next(scan *s, err_info *err)
{
    must(s->n_current > 0);
    if (s->room.used)
        arena_reset(&s->room);
    for (unsigned i = 0; i < s->n_current; i++) {
        scan_source *x = s->current[i];
        int r = scan_advance(s, x, err);
        if (r < 0)
            return r;
        if (!source_settle(x))
            x->it = is_lazy(s, x) ? sstable_iter_free(x->it) : x->it;
        else if (i + 1 == s->n_current)
            return take_after(s, x, err);
        else
            scan_heap_push(s, x);
    }
    return take_current(s, err);
}

bool scan_is_covered(const scan *s, deletion d)
{
    for (unsigned i = 0; i < s->n_current; i++)
        if (is_covered(s->current[i], d))
            return true;
    return false;
}

int co_fn scan_skip_covered(scan *s, deletion d, bytes until, err_info *err)
{
    arena_reset(&s->room);
    for (unsigned i = 0; i < s->n_current; i++) {
        scan_source *x = s->current[i];
        int r = is_covered(x, d) ? source_seek(s, x, until, err) : source_next(s, x, err);
        if (r < 0) {
            s->failed = x->table;
            return r;
        }
        if (source_settle(x))
            scan_heap_push(s, x);
    }
    return take_current(s, err);
}
