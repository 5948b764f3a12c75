/* changes.c: see changes.h. A change has its pre-images first, then its deltas, then its
 * post-images. */
#include "model/cdc/changes.h"

#include "base/must.h"
#include "model/cdc/before.h"
#include "model/cdc/deltas.h"
#include "model/cdc/log_row.h"
#include "model/cdc/streams.h"
#include "model/row/raw_clustering.h"
#include "model/schema/table_entry.h"

enum { SKEW_MAX_US = 5000000 };

/* Partition and range deletions. */
typedef struct wide_deletions {
    deletion partition;
    const range_tombstone *ranges; /* normalized */
    uint32_t n_ranges;
} wide_deletions;

typedef struct logger {
    const change_source *from;
    const cdc_options *options;
    log_writer w;
    bool malformed;
    /* For images. */
    map written; /* clustering -> the row after the changes so far */
    wide_deletions stored, own;
} logger;

static bool is_too_large(const logger *x)
{
    return x->w.arena->used > x->from->max_bytes || arena_is_over_limit(x->w.arena);
}

/* ---- keys ---- */

/* r NULL, or the static row: the clustering columns are null. */
static void begin_row(logger *x, cdc_operation operation, const row *r)
{
    const table *t = x->w.base;
    bytes *values = x->w.key + t->n_partition;
    memset(values, 0, t->n_clustering * sizeof *values);
    if (r && r->clustering.p && t->n_clustering)
        x->malformed |= row_clustering(r, &t->clustering, x->w.now_s, x->w.arena, values) < 0;
    log_begin_row(&x->w, operation);
}

/* Logs one end of a range deletion. A CQL bound is a clustering prefix. A Thrift bound can also be
 * a whole clustering, followed by a zero byte if it lies after that row. */
static void log_bound(logger *x, bytes bound, bool is_start)
{
    const table *t = x->w.base;
    uint8_t last = bound.n ? bound.p[bound.n - 1] : CK_BEFORE;
    bool after = last == CK_AFTER || last == 0;
    bound.n -= last == 0;
    int n = clustering_decode(&t->clustering, bound, x->w.arena, x->w.key + t->n_partition);
    x->malformed |= n < 0;
    if (is_start)
        log_begin_row(&x->w, after && n ? CDC_START_EXCLUSIVE : CDC_START_INCLUSIVE);
    else
        log_begin_row(&x->w, after || !n ? CDC_END_INCLUSIVE : CDC_END_EXCLUSIVE);
}

/* ---- deltas ---- */

static void log_delta(logger *x, const delta *d)
{
    switch (d->kind) {
    case DELTA_PARTITION_DELETION:
        begin_row(x, CDC_PARTITION_DELETE, NULL);
        return;
    case DELTA_RANGE_DELETION:
        log_bound(x, d->range->start, true);
        log_bound(x, d->range->end, false);
        return;
    case DELTA_ROW_DELETION:
        begin_row(x, CDC_ROW_DELETE, d->of);
        return;
    default:
        begin_row(x, d->part.live.timestamp == NO_TIMESTAMP ? CDC_UPDATE : CDC_INSERT, d->of);
        if (d->ttl_s)
            log_put_ttl(&x->w, d->ttl_s);
        if (!x->options->keys_only)
            log_put_delta(&x->w, &d->part);
    }
}

/* ---- images ---- */

static wide_deletions normalize(deletion of_all, const range_tombstone *p, uint32_t n, arena *a)
{
    wide_deletions d = {of_all};
    d.ranges = ranges_normalize(p, n, of_all, a, &d.n_ranges);
    return d;
}

static deletion deletion_of_range(const wide_deletions *d, const delta *at)
{
    return at->kind == DELTA_STATIC ? DELETION_NONE
                                    : ranges_at(d->ranges, d->n_ranges, at->part.clustering);
}

static void prepare_images(logger *x)
{
    const partition *p = x->from->before;
    const mutation *all = mutation_merge(x->from->mutations, x->from->n, x->w.arena);
    x->written.arena = x->w.arena;
    x->own = normalize(all->deletion, all->ranges, all->n_ranges, x->w.arena);
    x->stored = p ? normalize(p->deletion, p->ranges, p->n_ranges, x->w.arena)
                  : (wide_deletions){DELETION_NONE};
}

static bytes row_key(const delta *d)
{
    return d->kind == DELTA_STATIC ? BYTES_EMPTY : d->part.clustering;
}

/* NULL: there is no such row. */
static const row *find_row(const logger *x, const delta *d)
{
    const partition *p = x->from->before;
    const row *r = map_get(&x->written, row_key(d));
    if (r || !p)
        return r;
    return d->kind == DELTA_STATIC ? p->static_row : partition_find_row(p, d->part.clustering);
}

/* The newest partition or range deletion that applies to the delta's row before or after its
 * change. */
static deletion covering(const logger *x, const delta *d, bool after)
{
    const deletion own[] = {x->own.partition, deletion_of_range(&x->own, d)};
    deletion newest = deletion_max(x->stored.partition, deletion_of_range(&x->stored, d));
    for (size_t i = 0; i < ARRAY_LEN(own); i++)
        if (own[i].timestamp < d->timestamp || (after && own[i].timestamp == d->timestamp))
            newest = deletion_max(newest, own[i]);
    return newest;
}

/* The delta's row before or after its change. NULL: there is no such row. It is copied only if
 * cells may have to go, because it can be far larger than the change. */
static const row *image_of(const logger *x, const delta *d, bool after)
{
    const row *found = find_row(x, d);
    deletion deleted = covering(x, d, after);
    if (!found || (deletion_is_none(deleted) && !x->w.base->n_dropped))
        return found;
    row *r = row_copy(found, x->w.arena);
    row_apply_deletion(r, deleted);
    row_forget_dropped(x->w.base, r);
    return r;
}

static void apply_delta(logger *x, const delta *d)
{
    const row *old = find_row(x, d);
    map_put(&x->written, row_key(d), old ? row_merge(old, &d->part, x->w.arena) : (void *)&d->part);
}

static bool is_of_row(const column *c, const delta *d)
{
    return c->kind == (d->kind == DELTA_STATIC ? COLUMN_STATIC : COLUMN_REGULAR) &&
           c->type->kind != TYPE_EMPTY;
}

static bool changes_column(deltas of_row, column_id id)
{
    for (const delta *d = of_row.p; d < of_row.p + of_row.n; d++) {
        if (d->kind == DELTA_ROW_DELETION || row_find(&d->part, id))
            return true;
        for (uint32_t i = 0; i < d->part.n_column_deletions; i++)
            if (d->part.column_deletions[i].column == id)
                return true;
    }
    return false;
}

/* Without the stored row, a pre-image has only the key. */
static void log_former_row(logger *x, deltas of_row, bool whole)
{
    const table *t = x->w.base;
    if (x->from->omits_images) {
        begin_row(x, CDC_PREIMAGE, of_row.p->of);
        return;
    }
    const row *r = image_of(x, of_row.p, false);
    if (!r || !row_is_live(r, x->w.now_s))
        return;
    begin_row(x, CDC_PREIMAGE, of_row.p->of);
    for (const column *c = t->columns; c < t->columns + t->n_columns; c++)
        if (is_of_row(c, of_row.p) && (whole || changes_column(of_row, c->id)) &&
            !log_put_image(&x->w, r, c))
            log_put_deleted(&x->w, c);
}

static void log_preimage(logger *x, deltas of_row)
{
    log_former_row(x, of_row, x->options->full_preimage);
}

/* Whether the change deletes the row as a whole, if only with its range or partition. */
static bool deletes_row(const logger *x, const delta *d)
{
    return d->kind == DELTA_ROW_DELETION || x->own.partition.timestamp == d->timestamp ||
           deletion_of_range(&x->own, d).timestamp == d->timestamp;
}

static void log_postimage(logger *x, deltas of_row)
{
    const table *t = x->w.base;
    if (x->from->omits_images || deletes_row(x, of_row.p))
        return;
    const row *r = image_of(x, of_row.p, true);
    begin_row(x, CDC_POSTIMAGE, of_row.p->of);
    for (const column *c = t->columns; c < t->columns + t->n_columns; c++)
        if (is_of_row(c, of_row.p))
            log_put_image(&x->w, r, c);
}

/* Calls fn with the deltas of each row. */
static void each_row(logger *x, deltas change, void (*fn)(logger *, deltas))
{
    for (uint32_t i = 0, end = 0; i < change.n && change.p[i].of && !is_too_large(x); i = end) {
        while (end < change.n && change.p[end].of == change.p[i].of)
            end++;
        fn(x, (deltas){end - i, change.p + i});
    }
}

/* In a table without clustering columns, the deletion of a partition is that of its one row. */
static void log_preimages(logger *x, deltas change)
{
    const table *t = x->w.base;
    if (change.p[change.n - 1].kind != DELTA_PARTITION_DELETION || !table_is_unclustered(t)) {
        each_row(x, change, log_preimage);
        return;
    }
    delta only = {change.p->timestamp, table_is_static_compact(t) ? DELTA_STATIC : DELTA_ROW,
                  .part.clustering = CLUSTERING_EMPTY};
    log_former_row(x, (deltas){1, &only}, true);
}

/* ---- changes ---- */

/* The cdc$time of a change. A timestamp from a skewed clock is clamped, which keeps that client's
 * writes in order. One beyond SKEW_MAX_US is replaced by now. The result is later than that of the
 * previous change, so that the changes of one write are in the order of their timestamps. */
static int64_t time_of(const logger *x, int64_t timestamp)
{
    int64_t now_us = x->from->now_us, least = now_us - CDC_CLOSE_US, most = now_us + CDC_CLOSE_US;
    bool is_of_clock = timestamp >= now_us - SKEW_MAX_US && timestamp <= now_us + SKEW_MAX_US;
    int64_t clamped = timestamp < least ? least : timestamp > most ? most : timestamp;
    int64_t time_us = is_of_clock ? clamped : now_us;
    return time_us > x->w.time_us ? time_us : x->w.time_us + 1;
}

/* is_last: no later change of the write needs the rows that this one leaves. */
static void log_change(logger *x, deltas change, bool is_last)
{
    int64_t timestamp = change.p->timestamp;
    bool needs_result = x->options->postimage || (x->options->preimage && !is_last);
    log_begin_change(&x->w, time_of(x, timestamp), x->from->random, timestamp);
    if (x->options->preimage)
        log_preimages(x, change);
    for (const delta *d = change.p; d < change.p + change.n && !is_too_large(x); d++) {
        log_delta(x, d);
        if (needs_result && d->of)
            apply_delta(x, d);
    }
    if (x->options->postimage)
        each_row(x, change, log_postimage);
    if (x->w.n_rows)
        log_end_change(&x->w);
}

static void log_mutation(logger *x, const mutation *m, bool is_last)
{
    deltas all = deltas_of(m, x->w.now_s, x->w.arena);
    for (uint32_t i = 0, end = 0; i < all.n && !is_too_large(x); i = end) {
        while (end < all.n && all.p[end].timestamp == all.p[i].timestamp)
            end++;
        log_change(x, (deltas){end - i, all.p + i}, is_last && end == all.n);
    }
}

int changes_to_log(const change_source *from, arena *a, mutation *ret, err_info *err)
{
    const table *t = from->base;
    bytes key = from->mutations[0]->key;
    bytes *values = arena_array(a, bytes, t->n_partition + t->n_clustering);
    logger x = {from, &t->options.capture, {t, a, from->now_us / 1000000, values, ret}};
    *ret = (mutation){x.options->log_id, cdc_stream_of(key), DELETION_NONE};
    values[0] = key;
    x.malformed = t->n_partition > 1 && partition_key_split(key, t->n_partition, values) < 0;
    if (cdc_has_images(x.options))
        prepare_images(&x);
    for (size_t i = 0; i < from->n && !x.malformed; i++)
        log_mutation(&x, from->mutations[i], i + 1 == from->n);
    if (x.malformed)
        return err_set(err, ERR_INVALID, "Cannot log the write to %s.%s: a key is malformed",
                       t->keyspace, t->name);
    return is_too_large(&x) ? err_set(err, ERR_TOO_LARGE,
                                      "The CDC log rows of this write to %s.%s are too large; "
                                      "write fewer rows at once",
                                      t->keyspace, t->name)
                            : 0;
}
