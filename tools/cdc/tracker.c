/* tracker.c: see tracker.h. */
#include "tools/cdc/tracker.h"

#include "base/hash.h"
#include "base/must.h"
#include "model/cdc/log_row.h"

enum { GROUP_SLOTS = 256, SLOTS = KEY_GROUPS * GROUP_SLOTS, SWEEP_ROWS = 10000 };

static void raise_to(int64_t *n, int64_t least)
{
    *n = *n < least ? least : *n;
}

/* ---- timestamps ---- */

/* Leaves the partition's id in t->id. Checkpoints depend on the hash function. */
static unsigned slot_of(tracker *t, const page_row *r)
{
    t->id.n = 0;
    page_row_put_id(r, r->layout->n_partition, &t->id);
    return hash_crc32c(0, buf_view(&t->id)) % SLOTS;
}

/* Returns where the tracker keeps the greatest timestamp that the row's CDC stream has logged for
 * its partition. Each stream has its own slots. The streams of a window are read one after the
 * other, so with shared slots the first streams would put nearly all changes of the others in
 * doubt. */
static int64_t *logged_in(tracker *t, const page_row *r, unsigned slot)
{
    return &t->logged[stream_index(page_row_own(r, LOG_STREAM))][slot % STREAM_SLOTS];
}

/* Raises *kept, a timestamp of the partitions that hash to `slot`, to at least `timestamp`. Does
 * the same for the timestamp of the slot's group in t->ahead. */
static void raise_slot(tracker *t, unsigned slot, int64_t *kept, int64_t timestamp)
{
    raise_to(kept, timestamp);
    raise_to(&t->ahead[slot / GROUP_SLOTS], timestamp);
}

void tracker_note(tracker *t, const page_row *r, int64_t timestamp)
{
    unsigned slot = slot_of(t, r);
    raise_slot(t, slot, &t->newest[slot], timestamp);
}

static void note_change(tracker *t, const page_row *r)
{
    const unsigned slot = slot_of(t, r);
    raise_slot(t, slot, logged_in(t, r, slot), number_of(page_row_own(r, LOG_TIMESTAMP)));
}

void tracker_resume(tracker *t, const checkpoint *at)
{
    for (unsigned i = 0; i < SLOTS; i++) {
        raise_to(&t->newest[i], at->position_ms * 1000 - 1);
        raise_to(&t->newest[i], at->ahead[i / GROUP_SLOTS]);
        raise_to(&t->ahead[i / GROUP_SLOTS], at->ahead[i / GROUP_SLOTS]);
    }
}

void tracker_advance(tracker *t, checkpoint *at)
{
    t->position_us = at->position_ms * 1000;
    if (t->images_from_us == INT64_MAX) /* the first post-image was in the last window */
        t->images_from_us = t->position_us + t->span_us;
    for (unsigned i = 0; i < KEY_GROUPS; i++)
        at->ahead[i] = t->ahead[i] < t->position_us ? 0 : t->ahead[i];
}

/* ---- values ---- */

static uint64_t hash_after(uint64_t seed, bytes value)
{
    uint64_t hash[2];
    hash_murmur3(value, hash);
    return (hash[0] + 1) * (2 * seed + 1) + seed;
}

/* That of a collection is the sum for its elements, so added elements add their hash. */
uint64_t hash_column(const page_row *r, unsigned i)
{
    const layout_column *c = &r->layout->columns[i];
    const type *t = r->specs[i].type;
    uint64_t sum = 0;
    elements it;
    bytes item;
    if (!r->values[i].p || !c->has_elements || !type_has_elements(t))
        return r->values[i].p ? hash_after(0, r->values[i]) : 0;
    elements_open(t, r->values[i], &it, NULL);
    for (unsigned k = 0; elements_next(&it, &item); k++) {
        uint64_t seed = t->kind == TYPE_UDT                  ? k
                        : t->kind == TYPE_MAP && !c->is_list ? hash_after(0, item)
                                                             : 0;
        if (t->kind != TYPE_MAP || elements_next(&it, &item))
            sum += item.p ? hash_after(seed, item) : 0;
    }
    return sum;
}

/* The expiry of what a row of the log writes. */
static tracked_expiry expiry_of(const page_row *r)
{
    const int64_t expiry_s = expiry_after(page_row_own(r, LOG_TTL), page_row_time_us(r) / 1000);
    return (tracked_expiry){true, {expiry_s, expiry_s}};
}

/* The expiry of a deleted value: none. If a post-image brings the value back, the copy has it
 * without a TTL. */
#define EXPIRY_OF_DELETED ((tracked_expiry){true, {INT64_MAX, INT64_MAX}})

/* Updates a cell's expiry for a write. Call it before the cell takes the write's value. Adding
 * elements leaves the TTLs of the others unchanged. */
static void write_expiry(tracked_cell *cell, const page_row *r, bool has_value, bool replaces)
{
    const bool is_null = cell->state == CELL_KNOWN && !cell->hash;
    if (has_value && (replaces || is_null || !cell->expiry.is_set))
        cell->expiry = expiry_of(r);
    else if (has_value)
        time_span_widen(&cell->expiry.span, expiry_of(r).span);
    else if (replaces)
        cell->expiry = EXPIRY_OF_DELETED;
}

static void delete_cells(tracked_row *x, const layout *l)
{
    for (unsigned i = l->n_key; i < l->n; i++)
        x->cells[i] = (tracked_cell){CELL_KNOWN, .expiry = EXPIRY_OF_DELETED};
    x->marker = MARKER_DELETED;
}

static void write_cell(tracked_cell *cell, const page_row *r, unsigned i)
{
    const layout_column *c = &r->layout->columns[i];
    bool removes = c->has_elements && r->values[c->deleted_elements].p;
    bool replaces = r->values[c->deleted].p || !c->has_elements;
    if (!r->values[i].p && !r->values[c->deleted].p && !removes)
        return;
    write_expiry(cell, r, r->values[i].p, replaces);
    cell->timestamp = number_of(page_row_own(r, LOG_TIMESTAMP));
    cell->hash = (replaces ? 0 : cell->hash) + hash_column(r, i);
    if (replaces)
        cell->state = CELL_KNOWN;
    else if (cell->state == CELL_UNTOUCHED)
        cell->state = CELL_EDITED;
    else if (cell->state == CELL_KNOWN && removes)
        cell->state = CELL_EDITED_AGAIN;
}

/* False: it does not follow from the recent changes. */
static bool take_post_image(tracked_row *x, const page_row *r)
{
    bool follows = true;
    for (unsigned i = r->layout->n_key; i < r->layout->n; i++) {
        tracked_cell *cell = &x->cells[i];
        uint64_t hash = hash_column(r, i);
        bool is_same = cell->state == CELL_KNOWN && cell->hash == hash;
        follows &= is_same || cell->state == CELL_UNTOUCHED || cell->state == CELL_EDITED;
        *cell = (tracked_cell){CELL_KNOWN, hash, is_same ? cell->timestamp : 0, cell->expiry};
    }
    return follows;
}

/* ---- rows ---- */

static void row_free(tracked_row *x)
{
    buf *all[] = {&x->id, &x->key, &x->where, &x->deletion.bounds[0], &x->deletion.bounds[1]};
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        buf_done(all[i]);
    free(x->cells);
    free(x);
}

static bool is_in_doubt(const tracked_row *x)
{
    return x->is_doubted || x->is_listed;
}

/* Whether the partition's last deletion may have removed the row since its last change. */
static bool may_be_deleted(const tracker *t, const tracked_row *partition, const tracked_row *x,
                           const page_row *r)
{
    unsigned i = r->layout->n_partition;
    if (!partition || partition == x || partition->deletion.change <= x->change ||
        (!x->change && partition->deletion.time_us < page_row_time_us(r) - t->span_us))
        return false;
    for (unsigned is_end = 0; is_end < 2; is_end++) {
        bytes bound = buf_view(&partition->deletion.bounds[is_end]);
        int order = bound.n ? type_compare(r->specs[i].type, r->values[i], bound) : 0;
        if (is_end != r->layout->columns[i].is_descending ? order > 0 : order < 0)
            return false;
    }
    return true;
}

/* For a row whose recent changes no longer tell what the table has. The post-images that may have
 * missed one of them can then not be checked, and are in doubt. */
static void distrust_cells(const tracker *t, tracked_row *x)
{
    x->is_uncertain |= is_in_doubt(x);
    raise_to(&x->doubt_until_us, x->time_us + t->span_us);
}

/* Prepares the tracked state of a row for a new change. It forgets cells that were tracked under
 * another schema. Unless the consumer's copy of the row may be wrong (is_in_doubt), it also forgets
 * the cells with unknown values, and all TTLs, because the copy has the table's. */
static void begin_change(const tracker *t, tracked_row *x, const layout *l)
{
    if (x->layout != l->hash) {
        distrust_cells(t, x);
        free(x->cells);
        x->cells = xzalloc(l->n * sizeof *x->cells);
    }
    if (is_in_doubt(x))
        return;
    x->marker_expiry.is_set = false;
    for (unsigned i = 0; i < l->n; i++) {
        x->cells[i].expiry.is_set = false;
        if (x->cells[i].state != CELL_KNOWN)
            x->cells[i].state = CELL_UNTOUCHED;
    }
}

/* Finds or adds the row with the first n values of r's key. t->id has that of the partition. */
static tracked_row *enter_row(tracker *t, const page_row *r, unsigned n, bool adds)
{
    size_t partition_n = t->id.n;
    if (!adds && !t->rows.n)
        return NULL;
    const tracked_row *partition = map_get(&t->rows, buf_view(&t->id));
    t->id.n = 0;
    page_row_put_id(r, n, &t->id);
    tracked_row *x = map_get(&t->rows, buf_view(&t->id));
    if (!x && adds) {
        x = xzalloc(sizeof *x);
        buf_bytes(&x->id, buf_view(&t->id));
        x->is_partition = x->id.n == partition_n && r->layout->n_key > r->layout->n_partition;
        x->stream = t->stream;
        x->timestamp = INT64_MIN;
        map_put(&t->rows, buf_view(&x->id), x);
    }
    if (!x || x->change == t->change)
        return x;
    begin_change(t, x, r->layout);
    if (may_be_deleted(t, partition, x, r)) {
        distrust_cells(t, x);
        delete_cells(x, r->layout);
    }
    x->layout = r->layout->hash;
    x->change = t->change;
    x->time_us = page_row_time_us(r);
    raise_to(&x->timestamp, number_of(page_row_own(r, LOG_TIMESTAMP)));
    return x;
}

/* The change may have been missed by the next post-images, unless only its own is in doubt. */
static void doubt(tracker *t, tracked_row *x, const page_row *r, bool affects_next)
{
    unsigned n = x->is_partition ? r->layout->n_partition : r->layout->n_key;
    x->is_only_bare = false;
    if (affects_next)
        raise_to(&x->doubt_until_us,
                 (x->time_us > t->position_us ? x->time_us : t->position_us) + t->span_us);
    if (x->is_doubted)
        return;
    arena a;
    arena_init(&a, 256);
    x->key.n = x->where.n = 0;
    print_object(&(row_printer){&x->key, &a, *r}, 0, n, PART_KEY);
    page_row_put_where(r, n, &x->where);
    arena_done(&a);
    x->is_doubted = true;
    vec_push(&t->doubted, x);
}

/* ---- changes ---- */

/* Of a partition or a range. Two recent ones count as one of all rows. */
static void take_wide_deletion(const tracker *t, tracked_row *x, const page_row *r,
                               cdc_operation operation)
{
    buf *bounds = x->deletion.bounds;
    bool is_end = operation >= CDC_END_INCLUSIVE;
    if (!is_end) {
        bool is_first = !x->deletion.change || x->deletion.time_us < x->time_us - t->span_us;
        x->deletion.has_bounds = is_first && operation != CDC_PARTITION_DELETE;
        bounds[0].n = bounds[1].n = 0;
        x->deletion.change = t->change;
        raise_to(&x->deletion.time_us, x->time_us);
    }
    if (x->deletion.has_bounds)
        buf_bytes(&bounds[is_end], r->values[r->layout->n_partition]);
    if (operation == CDC_PARTITION_DELETE)
        delete_cells(x, r->layout);
}

static void write_marker(tracked_row *x, const page_row *r)
{
    x->marker = MARKER_SET;
    x->marker_expiry = expiry_of(r);
    x->marker_timestamp = number_of(page_row_own(r, LOG_TIMESTAMP));
}

static void take_delta(const tracker *t, tracked_row *x, const page_row *r, cdc_operation operation)
{
    if (operation >= CDC_PARTITION_DELETE && x->is_partition) {
        take_wide_deletion(t, x, r, operation);
    } else if (operation >= CDC_ROW_DELETE) {
        delete_cells(x, r->layout);
    } else {
        if (operation == CDC_INSERT)
            write_marker(x, r);
        for (unsigned i = r->layout->n_key; i < r->layout->n; i++)
            write_cell(&x->cells[i], r, i);
    }
}

/* A post-image whose time is far from its timestamp may have been read long before that time. */
static void check_post_image(tracker *t, tracked_row *x, const page_row *r)
{
    int64_t timestamp = number_of(page_row_own(r, LOG_TIMESTAMP));
    bool is_displaced =
        timestamp < x->time_us - CDC_LATE_US || timestamp > x->time_us + CDC_LATE_US;
    x->bare = BARE_NONE;
    if (!take_post_image(x, r))
        doubt(t, x, r, true);
    else if (is_displaced || x->time_us < x->doubt_until_us || x->time_us < t->images_from_us)
        doubt(t, x, r, false);
}

static bool is_out_of_order(tracker *t, const page_row *r)
{
    int64_t timestamp = number_of(page_row_own(r, LOG_TIMESTAMP));
    const int64_t readded_ms = r->layout->readded_ms;
    const unsigned slot = slot_of(t, r);
    return timestamp <= t->newest[slot] || timestamp <= *logged_in(t, r, slot) ||
           (readded_ms &&
            (timestamp / 1000 <= readded_ms || page_row_time_us(r) / 1000 <= readded_ms)) ||
           (t->reset_until_us &&
            (timestamp <= t->reset_until_us || page_row_time_us(r) <= t->reset_until_us));
}

static bool is_bare(const tracker *t, const page_row *r, cdc_operation operation)
{
    const layout *l = r->layout;
    bool bare = (operation == CDC_UPDATE || operation == CDC_INSERT) && l->n > l->n_key &&
                page_row_time_us(r) < t->unwatched_until_us;
    for (unsigned i = l->n_key; bare && i < l->n; i++)
        bare = !r->values[i].p && !r->values[l->columns[i].deleted].p &&
               !(l->columns[i].has_elements && r->values[l->columns[i].deleted_elements].p);
    return bare;
}

static void doubt_bare_write(tracker *t, tracked_row *x, const page_row *r, cdc_operation operation)
{
    const int64_t timestamp = number_of(page_row_own(r, LOG_TIMESTAMP));
    const bool is_only_bare = !is_in_doubt(x) || x->is_only_bare;
    doubt(t, x, r, false);
    x->is_only_bare = is_only_bare;
    if (!x->bare || timestamp < x->bare_least)
        x->bare_least = timestamp;
    if (!x->bare || timestamp > x->bare_most)
        x->bare_most = timestamp;
    if (x->bare != BARE_UPDATE)
        x->bare = operation == CDC_UPDATE ? BARE_UPDATE : BARE_INSERT;
}

tracked_row *tracker_add(tracker *t, const page_row *r)
{
    cdc_operation operation = page_row_own(r, LOG_OPERATION).p[0];
    bool is_wide = operation >= CDC_PARTITION_DELETE && operation != CDC_POSTIMAGE;
    if (operation == CDC_PREIMAGE)
        return NULL;
    if (operation == CDC_POSTIMAGE && !t->follows_images) {
        t->follows_images = true;
        t->images_from_us = INT64_MAX;
    }
    const bool is_doubtful = is_out_of_order(t, r), bare = is_bare(t, r, operation);
    t->stream = stream_index(page_row_own(r, LOG_STREAM));
    tracked_row *x = enter_row(t, r, is_wide ? r->layout->n_partition : r->layout->n_key,
                               is_doubtful || bare || t->follows_images);
    if (!x)
        return NULL;
    if (operation == CDC_POSTIMAGE)
        check_post_image(t, x, r);
    else
        take_delta(t, x, r, operation);
    if (bare)
        doubt_bare_write(t, x, r, operation);
    if (is_doubtful) {
        doubt(t, x, r, true);
        x->may_lack_rows |= is_wide && x->is_partition;
    }
    return x;
}

void tracker_end_change(tracker *t, const page_row *last)
{
    if (last)
        note_change(t, last);
    for (size_t i = 0; i < t->doubted.n; i++) {
        tracked_row *x = t->doubted.p[i];
        if (!x->is_listed)
            vec_push(&t->listed, x);
        x->is_listed = true;
        x->is_doubted = false;
    }
    t->doubted.n = 0;
    t->change++;
}

/* ---- forgetting ---- */

/* Until this runs, older changes are checked too, which a post-image below QUORUM can miss.
 * The streams of a window are read one after the other, so only the last one may be unfinished. */
static void sweep(tracker *t, int64_t end_us)
{
    const map_slot *s;
    for (size_t i = 0; (s = map_next(&t->rows, &i));) {
        tracked_row *x = s->value;
        bool is_finished = x->stream != t->stream && x->time_us >= t->position_us;
        int64_t next_us = is_finished ? end_us : t->position_us;
        if (x->change != t->change && x->time_us < next_us - t->span_us &&
            x->doubt_until_us < next_us)
            row_free(map_del(&t->rows, s->key));
    }
    t->sweep_at = 2 * t->rows.n + SWEEP_ROWS;
}

void tracker_clear(tracker *t, int64_t end_us)
{
    for (size_t i = 0; i < t->listed.n; i++) {
        tracked_row *x = t->listed.p[i];
        x->is_listed = false;
        if (x->is_doubted)
            continue;
        x->is_uncertain = x->may_lack_rows = false;
        x->bare = BARE_NONE;
    }
    t->listed.n = 0;
    if (t->rows.n > t->sweep_at)
        sweep(t, end_us);
}

/* ---- life cycle ---- */

void tracker_init(tracker *t)
{
    *t = (tracker){
        .newest = xmalloc(SLOTS * sizeof *t->newest), .sweep_at = SWEEP_ROWS, .change = 1};
    for (unsigned i = 0; i < SLOTS; i++)
        t->newest[i] = INT64_MIN;
    t->logged = xmalloc(CDC_STREAMS * sizeof *t->logged);
    for (unsigned i = 0; i < CDC_STREAMS * STREAM_SLOTS; i++)
        t->logged[i / STREAM_SLOTS][i % STREAM_SLOTS] = INT64_MIN;
}

void tracker_done(tracker *t)
{
    const map_slot *s;
    for (size_t i = 0; (s = map_next(&t->rows, &i));)
        row_free(s->value);
    map_done(&t->rows);
    vec_done(&t->doubted);
    vec_done(&t->listed);
    buf_done(&t->id);
    free(t->newest);
    free(t->logged);
}
