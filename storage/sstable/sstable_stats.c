/* sstable_stats.c: see sstable_stats.h. */
#include "storage/sstable/sstable_stats.h"

#include <math.h>

#include "model/row/plain.h"
#include "model/row/spelling.h"
#include "storage/format/entry.h"

/* ---- drop times ---- */

/* Joins the two neighbours that span the least. */
static void join_two(drop_times *d)
{
    unsigned best = 1;
    int64_t least = INT64_MAX;
    for (unsigned i = 1; i < d->n; i++) {
        int64_t span = (int64_t)d->bins[i].local_s - d->bins[i - 1].first_s;
        if (span < least) {
            least = span;
            best = i;
        }
    }
    d->bins[best].first_s = d->bins[best - 1].first_s;
    d->bins[best].count += d->bins[best - 1].count;
    memmove(&d->bins[best - 1], &d->bins[best], (d->n - best) * sizeof *d->bins);
    d->n--;
}

void drop_times_add(drop_times *d, uint32_t local_s, uint64_t count)
{
    unsigned lo = 0, n = d->n; /* the first bin that is not before */
    while (n > 0) {
        unsigned half = n / 2;
        bool less = d->bins[lo + half].local_s < local_s;
        lo += less ? half + 1 : 0;
        n = less ? n - half - 1 : half;
    }
    if (lo < d->n && d->bins[lo].first_s <= local_s) {
        d->bins[lo].count += count;
        return;
    }
    memmove(&d->bins[lo + 1], &d->bins[lo], (d->n - lo) * sizeof *d->bins);
    d->bins[lo] = (struct drop_bin){local_s, local_s, count};
    if (++d->n > DROP_BINS)
        join_two(d);
}

uint64_t drop_times_before(const drop_times *d, int64_t s)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < d->n && d->bins[i].local_s < s; i++)
        sum += d->bins[i].count;
    return sum;
}

/* ---- questions ---- */

double sstable_stats_droppable(const sstable_stats *s, int64_t gc_before_s)
{
    uint64_t n = drop_times_before(&s->drops, gc_before_s);
    if (n == 0)
        return 0;
    return n < s->elements ? (double)n / (double)s->elements : 1;
}

bool sstable_stats_touch_slice(const sstable_stats *s, bytes start, bytes end)
{
    if (!s->min_clustering.p)
        return true; /* not known, or nothing that a slice would find */
    return bytes_cmp(s->min_clustering, end) < 0 && bytes_cmp(start, s->max_clustering) <= 0;
}

static bool is_settled(const sstable_stats *s, const row *known, column_id column)
{
    const cell *c = row_find(known, column);
    return c && !c->path.p && !(c->flags & CELL_COUNTER) && c->timestamp > s->max_timestamp;
}

bool sstable_stats_add_nothing(const sstable_stats *s, const row *known, deletion covered)
{
    deletion d = deletion_max(covered, known->deletion);
    if (!deletion_is_none(d) && d.timestamp > s->max_timestamp)
        return true;
    if (s->parts & (SSTABLE_HAS_ROW_DELETIONS | SSTABLE_HAS_COLLECTIONS | SSTABLE_HAS_OTHERS))
        return false;
    if (s->parts & SSTABLE_HAS_MARKERS && known->live.timestamp <= s->max_timestamp)
        return false;
    for (unsigned i = 0; i < s->n_columns; i++)
        if (!is_settled(s, known, s->columns[i]))
            return false;
    return true;
}

/* ---- gathering ---- */

void stats_builder_init(stats_builder *b, int64_t created_s)
{
    memset(b, 0, sizeof *b);
    b->stats.created_s = created_s;
    b->stats.min_timestamp = INT64_MAX;
    b->stats.max_timestamp = INT64_MIN;
    b->stats.min_local_deletion_s = NO_DELETION_TIME;
    b->stats.max_local_deletion_s = 0;
    b->stats.min_ttl_s = INT32_MAX;
    arena_init(&b->room, 4096);
}

void stats_builder_done(stats_builder *b)
{
    buf_done(&b->min_key);
    buf_done(&b->last_key);
    buf_done(&b->min_clustering);
    buf_done(&b->max_clustering);
    buf_done(&b->range_end);
    top_partitions_done(&b->top);
    arena_done(&b->room);
}

static void stats_set_part(buf *to, bytes from)
{
    to->n = 0;
    buf_bytes(to, from);
}

static void note_timestamps(sstable_stats *s, int64_t ts, unsigned elements)
{
    s->elements += elements;
    if (ts < s->min_timestamp)
        s->min_timestamp = ts;
    if (ts > s->max_timestamp)
        s->max_timestamp = ts;
}

/* local_s: when it was deleted or dies; NO_DELETION_TIME for what stays. */
static void note_local(sstable_stats *s, uint32_t local_s)
{
    if (local_s > s->max_local_deletion_s)
        s->max_local_deletion_s = local_s;
    if (local_s == NO_DELETION_TIME)
        return;
    if (local_s < s->min_local_deletion_s)
        s->min_local_deletion_s = local_s;
    drop_times_add(&s->drops, local_s, 1);
}

static void note_ttl(sstable_stats *s, int32_t ttl_s)
{
    if (ttl_s < s->min_ttl_s)
        s->min_ttl_s = ttl_s;
    if (ttl_s > s->max_ttl_s)
        s->max_ttl_s = ttl_s;
}

static void note_deletion(sstable_stats *s, deletion d)
{
    if (deletion_is_none(d))
        return;
    note_timestamps(s, d.timestamp, 1);
    note_local(s, d.local_s);
    s->tombstones++;
}

static void note_column(sstable_stats *s, column_id column)
{
    unsigned i = s->n_columns;
    while (i > 0 && s->columns[i - 1] > column)
        i--;
    if (i > 0 && s->columns[i - 1] == column)
        return;
    if (s->n_columns == STATS_COLUMNS) {
        s->parts |= SSTABLE_HAS_OTHERS;
        return;
    }
    memmove(&s->columns[i + 1], &s->columns[i], (s->n_columns - i) * sizeof *s->columns);
    s->columns[i] = column;
    s->n_columns++;
}

static void note_cell(sstable_stats *s, const cell *c)
{
    s->cells++;
    s->parts |= c->path.p ? SSTABLE_HAS_COLLECTIONS : 0;
    note_timestamps(s, c->timestamp, 1);
    note_local(s, c->flags & (CELL_TOMBSTONE | CELL_EXPIRING) ? c->local_s : NO_DELETION_TIME);
    if (c->flags & CELL_EXPIRING)
        note_ttl(s, c->ttl_s);
    s->tombstones += c->flags & CELL_TOMBSTONE ? 1 : 0;
}

/* What sstable_stats_add_nothing asks for. */
static void note_kinds(sstable_stats *s, const row *r)
{
    s->parts |= deletion_is_none(r->deletion) ? 0 : SSTABLE_HAS_ROW_DELETIONS;
    s->parts |= r->live.timestamp == NO_TIMESTAMP ? 0 : SSTABLE_HAS_MARKERS;
    s->parts |= r->n_column_deletions ? SSTABLE_HAS_COLLECTIONS : 0;
    for (uint32_t i = 0; i < r->n_cells; i++)
        note_column(s, r->cells[i].column);
}

/* Unlike a read, this counts the deletion that precedes each assigned collection. */
static uint64_t count_tombstones(const row *r, int64_t now_s)
{
    uint64_t n = !deletion_is_none(r->deletion) + r->n_column_deletions +
                 (r->live.timestamp != NO_TIMESTAMP && !liveness_is_live(r->live, now_s));
    for (const cell *c = r->cells; c < r->cells + r->n_cells; c++)
        n += c->flags && !cell_is_live(c, now_s) && !(c > r->cells && cell_spells(c, c - 1));
    return n;
}

static void watch_collections(const stats_builder *b, const sstable_entry *e, const row *r)
{
    const partition_watch *w = &b->watch;
    const written_partition p = {b->path, bytes_of(e->key.p, e->partition_size),
                                 .created_s = b->stats.created_s};
    for (const cell *first = r->cells, *end = first + r->n_cells, *c; first < end; first = c) {
        uint64_t size = 0;
        for (c = first; c < end && c->column == first->column; c++)
            size += c->path.n + c->value.n;
        if (first->path.p && ((uint64_t)(c - first) > w->cells || size > w->cell_bytes))
            w->collection_fn(w->arg, &p, first, (uint32_t)(c - first));
    }
}

static void note_row(stats_builder *b, const row *r)
{
    sstable_stats *s = &b->stats;
    s->rows++;
    b->cells += r->n_cells;
    note_deletion(s, r->deletion);
    if (r->live.timestamp != NO_TIMESTAMP) {
        note_timestamps(s, r->live.timestamp, 1);
        note_local(s, r->live.expiry_s);
        if (r->live.ttl_s != NO_TTL && !liveness_hides(r->live))
            note_ttl(s, r->live.ttl_s & ~TTL_RULES);
    }
    for (uint32_t i = 0; i < r->n_cells; i++)
        note_cell(s, &r->cells[i]);
    for (uint32_t i = 0; i < r->n_column_deletions; i++)
        note_deletion(s, r->column_deletions[i].deletion);
}

/* The same, and note_kinds, of most rows. */
static void note_plain_row(stats_builder *b, const plain_row *r, bool is_static)
{
    sstable_stats *s = &b->stats;
    s->rows++;
    s->cells += r->n;
    b->cells += r->n;
    note_timestamps(s, r->timestamp, r->n + r->marker);
    note_local(s, NO_DELETION_TIME);
    if (is_static)
        return;
    s->parts |= r->marker ? SSTABLE_HAS_MARKERS : 0;
    for (unsigned i = 0; i < r->n; i++)
        note_column(s, r->columns[i]);
}

static void note_least_clustering(stats_builder *b, bytes from)
{
    if (!b->min_clustering.p || bytes_cmp(from, buf_view(&b->min_clustering)) < 0)
        stats_set_part(&b->min_clustering, from);
}

static void note_greatest_clustering(stats_builder *b, bytes to)
{
    if (!b->max_clustering.p || bytes_cmp(to, buf_view(&b->max_clustering)) > 0)
        stats_set_part(&b->max_clustering, to);
}

static void note_range(stats_builder *b, const range_tombstone *t)
{
    b->stats.parts |= SSTABLE_HAS_RANGES;
    if (bytes_cmp(t->start, buf_view(&b->range_end)) < 0)
        b->stats.parts |= SSTABLE_HAS_OVERLAPS;
    stats_set_part(&b->range_end, t->end);
    note_deletion(&b->stats, t->deletion);
    note_least_clustering(b, t->start);
    note_greatest_clustering(b, t->end);
}

static int note_stored_row(stats_builder *b, const sstable_entry *e, bool is_static, err_info *err)
{
    plain_row plain;
    row x;
    if (!e->decoded && plain_row_decode(e->value, &plain)) {
        note_plain_row(b, &plain, is_static);
        return 0;
    }
    arena_reset(&b->room);
    int r = e->decoded ? 0 : row_decode(e->value, &b->room, &x, err);
    if (r < 0)
        return r;
    const row *decoded = e->decoded ? e->decoded : &x;
    note_row(b, decoded);
    b->tombstones += count_tombstones(decoded, b->stats.created_s);
    if (b->watch.collection_fn)
        watch_collections(b, e, decoded);
    if (!is_static)
        note_kinds(&b->stats, decoded);
    return 0;
}

static int note_value(stats_builder *b, const sstable_entry *e, err_info *err)
{
    sstable_stats *s = &b->stats;
    uint8_t part = e->key.p[e->partition_size];
    bytes rest = bytes_of(e->key.p + e->partition_size + 1, e->key.n - e->partition_size - 1);
    range_tombstone t;
    deletion d;
    switch (part) {
    case PART_DELETION:
        s->parts |= SSTABLE_HAS_DELETIONS;
        if (deletion_decode(e->value, &d) < 0)
            return err_set(err, ERR_CORRUPT, "a partition deletion is malformed");
        note_deletion(s, d);
        b->tombstones++;
        return 0;
    case PART_RANGE:
        if (entry_decode_range(rest, e->value, &t) < 0)
            return err_set(err, ERR_CORRUPT, "a range tombstone is malformed");
        b->tombstones += bytes_eq(t.start, buf_view(&b->range_end)) ? 1 : 2; /* its bounds */
        note_range(b, &t);
        return 0;
    case PART_STATIC:
        s->parts |= SSTABLE_HAS_STATICS;
        break;
    default:
        if (!b->in_rows) /* they ascend */
            note_least_clustering(b, rest);
        b->in_rows = true;
    }
    return note_stored_row(b, e, part == PART_STATIC, err);
}

static void tell_watcher(const stats_builder *b)
{
    const partition_watch *w = &b->watch;
    if (!w->fn || (b->bytes <= w->bytes && b->tombstones <= w->tombstones))
        return;
    w->fn(w->arg, &(written_partition){b->path, bytes_of(b->last_key.p, b->partition_size),
                                       b->bytes, b->tombstones, b->stats.created_s});
}

static void stats_end_partition(stats_builder *b)
{
    sstable_stats *s = &b->stats;
    if (s->entries == 0)
        return;
    size_t before = b->partition_size + 1;
    if (b->in_rows)
        note_greatest_clustering(b, bytes_of(b->last_key.p + before, b->last_key.n - before));
    b->in_rows = false;
    if (s->partitions == 0 || b->bytes < s->min_partition_bytes)
        s->min_partition_bytes = b->bytes;
    if (b->bytes > s->max_partition_bytes)
        s->max_partition_bytes = b->bytes;
    estimated_histogram_add(&s->partition_bytes, b->bytes);
    estimated_histogram_add(&s->partition_cells, b->cells);
    s->partitions++;
    bytes prefix = bytes_of(b->last_key.p, b->partition_size);
    top_partitions_offer(&b->top, TOP_BYTES, prefix, b->bytes);
    top_partitions_offer(&b->top, TOP_TOMBSTONES, prefix, b->tombstones);
    tell_watcher(b);
    b->bytes = b->cells = b->tombstones = 0;
    b->range_end.n = 0;
}

int stats_builder_add(stats_builder *b, const sstable_entry *e, bool *ret_first, err_info *err)
{
    sstable_stats *s = &b->stats;
    bytes key = e->key, partition = bytes_of(key.p, e->partition_size);
    if (partition.n == 0 || partition.n >= key.n)
        return err_set(err, ERR_CORRUPT, "a key is malformed");
    *ret_first = !bytes_eq(bytes_of(b->last_key.p, b->partition_size), partition);
    if (*ret_first)
        stats_end_partition(b);
    int r = b->is_derived ? 0 : note_value(b, e, err);
    if (r < 0)
        return r;
    if (s->entries++ == 0)
        stats_set_part(&b->min_key, key);
    stats_set_part(&b->last_key, key);
    b->partition_size = partition.n;
    b->bytes += key.n + e->value.n;
    s->data_bytes += key.n + e->value.n;
    return 0;
}

void stats_builder_end(stats_builder *b)
{
    stats_end_partition(b);
}

void stats_builder_encode(stats_builder *b, buf *out)
{
    sstable_stats *s = &b->stats;
    stats_end_partition(b);
    s->min_key = buf_view(&b->min_key);
    s->max_key = buf_view(&b->last_key);
    s->min_clustering = bytes_of(b->min_clustering.p, b->min_clustering.n);
    s->max_clustering = bytes_of(b->max_clustering.p, b->max_clustering.n);
    sstable_stats_encode(s, out);
}

/* ---- copied blocks ---- */

/* Rounds up, so that nothing that the blocks may have counts as absent. */
static uint64_t scale(uint64_t count, double share)
{
    double n = ceil((double)count * share);
    return n < (double)count ? (uint64_t)n : count;
}

static void inherit_bounds(stats_builder *b, const sstable_stats *from)
{
    sstable_stats *s = &b->stats;
    note_timestamps(s, from->min_timestamp, 0);
    note_timestamps(s, from->max_timestamp, 0);
    if (from->min_local_deletion_s < s->min_local_deletion_s)
        s->min_local_deletion_s = from->min_local_deletion_s;
    if (from->max_local_deletion_s > s->max_local_deletion_s)
        s->max_local_deletion_s = from->max_local_deletion_s;
    if (from->max_ttl_s != NO_TTL) {
        note_ttl(s, from->min_ttl_s);
        note_ttl(s, from->max_ttl_s);
    }
    if (from->max_partition_bytes > s->max_partition_bytes)
        s->max_partition_bytes = from->max_partition_bytes;
    if (from->min_clustering.p) {
        note_least_clustering(b, from->min_clustering);
        note_greatest_clustering(b, from->max_clustering);
    }
    s->parts |= from->parts;
    for (unsigned i = 0; i < from->n_columns; i++)
        note_column(s, from->columns[i]);
}

static void inherit_counts(sstable_stats *s, const sstable_stats *from, double share)
{
    s->entries += scale(from->entries, share);
    s->rows += scale(from->rows, share);
    s->cells += scale(from->cells, share);
    s->tombstones += scale(from->tombstones, share);
    s->partitions += scale(from->partitions, share);
    s->elements += scale(from->elements, share);
    for (unsigned i = 0; i < from->drops.n; i++)
        drop_times_add(&s->drops, from->drops.bins[i].local_s,
                       scale(from->drops.bins[i].count, share));
    for (unsigned i = 0; i <= ESTIMATED_BUCKETS; i++) {
        s->partition_bytes.counts[i] += scale(from->partition_bytes.counts[i], share);
        s->partition_cells.counts[i] += scale(from->partition_cells.counts[i], share);
    }
}

void stats_builder_inherit(stats_builder *b, const sstable_stats *source, uint64_t data_bytes)
{
    inherit_bounds(b, source);
    inherit_counts(&b->stats, source, (double)data_bytes / ((double)source->data_bytes + 1));
    b->stats.data_bytes += data_bytes;
}
