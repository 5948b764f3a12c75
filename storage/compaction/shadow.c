/* shadow.c: see shadow.h. */
#include "storage/compaction/shadow.h"

#include "base/must.h"

enum { STEPS_MAX = 32 }; /* to a key; a seek costs about as much */

void shadow_init(shadow *h, partitioner p, scan_pattern pattern, sstable *const *others, unsigned n)
{
    must(n > 0);
    *h = (shadow){0};
    arena_init(&h->sources, 4096);
    arena_init(&h->partition_room, 4096);
    arena_init(&h->room, 4096);
    scan_init_background(&h->scan, p, &h->sources, pattern);
    for (unsigned i = 0; i < n; i++)
        scan_add_sstable(&h->scan, others[i]);
}

void shadow_done(shadow *h)
{
    scan_done(&h->scan);
    buf_done(&h->merged);
    arena_done(&h->sources);
    arena_done(&h->partition_room);
    arena_done(&h->room);
}

/* ---- partitions ---- */

static bool is_before(const shadow *h, bytes key)
{
    return h->scan.valid && bytes_cmp(h->scan.key, key) < 0;
}

static int go_to(shadow *h, bytes key, err_info *err)
{
    int r = 0;
    for (unsigned i = 0; r == 0 && i < STEPS_MAX && is_before(h, key); i++)
        r = scan_next(&h->scan, err);
    if (r < 0 || (h->started && !is_before(h, key)))
        return r;
    h->started = true;
    return scan_seek(&h->scan, key, false, err);
}

/* What cannot be understood is the fault of one of those that hold it. */
static int shadow_malformed(shadow *h, err_info *err)
{
    h->scan.failed = h->scan.current[0]->table;
    return err_set(err, ERR_CORRUPT, "%s: a stored entry is malformed",
                   sstable_path(h->scan.failed));
}

/* Deletion and range tombstones stand before the rows. */
static int shadow_take_prelude(shadow *h, bytes prefix, err_info *err)
{
    int r = 0;
    while (r == 0 && h->scan.valid && prelude_has_part(entry_part_in(prefix, h->scan.key))) {
        if (prelude_add(&h->prelude, bytes_from(h->scan.key, prefix.n), h->scan.value,
                        &h->partition_room, NULL) < 0)
            return shadow_malformed(h, err);
        r = scan_next(&h->scan, err);
    }
    return r;
}

int shadow_begin_partition(shadow *h, bytes prefix, err_info *err)
{
    arena_reset(&h->partition_room);
    h->prelude = PRELUDE_EMPTY;
    int r = go_to(h, prefix, err);
    if (r == 0)
        r = shadow_take_prelude(h, prefix, err);
    prelude_finish(&h->prelude, &h->partition_room);
    return r;
}

/* ---- rows ---- */

/* Of two row deletions with one timestamp the one made later stays: its gc_grace ends later. */
static bool shadow_apply_deletion(row *x, deletion d)
{
    uint32_t cells = x->n_cells, deletions = x->n_column_deletions;
    deletion own = x->deletion;
    bool live = x->live.timestamp != NO_TIMESTAMP, deleted = !deletion_is_none(own);
    if (deletion_is_none(d))
        return false;
    row_apply_deletion(x, d);
    if (own.timestamp == d.timestamp && own.local_s > d.local_s)
        x->deletion = own;
    return x->n_cells < cells || x->n_column_deletions < deletions ||
           live != (x->live.timestamp != NO_TIMESTAMP) || deleted != !deletion_is_none(x->deletion);
}

/* Such as a duplicate from a repair, or an earlier state of a counter. */
static bool adds_nothing(shadow *h, bytes value)
{
    h->merged.n = 0;
    return row_merge_encoded(value, h->scan.value, &h->room, &h->merged, NULL) == 0 &&
           bytes_eq(buf_view(&h->merged), h->scan.value);
}

int shadow_apply(shadow *h, sstable_entry e, row *x, bool *ret_changed, err_info *err)
{
    const bytes key = e.key;
    const deletion d = prelude_deletion_at(&h->prelude, bytes_from(key, e.partition_size));
    h->marker = LIVENESS_NONE;
    *ret_changed |= shadow_apply_deletion(x, d);
    int r = go_to(h, key, err);
    h->has_row = r == 0 && h->scan.valid && bytes_eq(h->scan.key, key);
    if (!h->has_row)
        return r;
    row other;
    arena_reset(&h->room);
    if (row_decode(h->scan.value, &h->room, &other, NULL) < 0)
        return shadow_malformed(h, err);
    h->marker = other.live;
    *ret_changed |= shadow_apply_deletion(x, other.deletion);
    if (h->cells)
        *ret_changed |= row_drop_overwritten(x, &other);
    if (h->cells && !row_is_empty(x) && adds_nothing(h, e.value)) {
        *x = (row){x->clustering, LIVENESS_NONE, DELETION_NONE};
        *ret_changed = true;
    }
    return 0;
}
