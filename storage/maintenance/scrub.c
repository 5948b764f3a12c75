/* scrub.c: see scrub.h. */
#include "storage/maintenance/scrub.h"

#include <stdlib.h>

#include "storage/format/entry.h"

void scrub_init(scrub *x, storage *s, sstable *file, const char *directory,
                const storage_table_options *o)
{
    must(file && directory);
    *x = (scrub){
        .storage = s, .file = file, .directory = directory, .options = *o, .told = {.files = 1}};
    x->density = density_of(file);
    arena_init(&x->room, 4096);
    arena_init(&x->late_room, 4096);
}

void scrub_init_for(scrub *ret, storage *s, const storage_table *t, sstable *file)
{
    const density_job job = {.bytes = sstable_get_stats(file)->data_bytes,
                             .level = sstable_level(file),
                             .inputs = &file,
                             .n_inputs = 1};
    scrub_init(ret, s, file, t->directory, &t->options);
    ret->density = density_choose(s, t, &job, &ret->options).density;
}

void scrub_done(scrub *x, bool taken)
{
    new_file_abandon(&x->out);
    for (size_t i = 0; i < x->outputs.n; i++) {
        if (!taken)
            sstable_mark_obsolete(x->outputs.p[i]);
        sstable_unref(x->outputs.p[i]);
    }
    vec_done(&x->outputs);
    vec_done(&x->late);
    vec_done(&x->gaps);
    buf_done(&x->filtered);
    sstable_iter_free(x->it);
    buf_done(&x->last_key);
    arena_done(&x->room);
    arena_done(&x->late_room);
}

/* ---- writing ---- */

static int scrub_finish_output(scrub *x, unsigned level, err_info *err)
{
    sstable *fresh;
    if (!x->out.writer)
        return 0;
    int r = new_file_finish(&x->out, level, &fresh, err);
    if (r < 0)
        return r;
    sstable_set_origin(fresh, sstable_get_origin(x->file));
    vec_push(&x->outputs, fresh);
    return 0;
}

const key_range *scrub_find_range(const key_range *ranges, unsigned n, bytes key)
{
    for (unsigned low = 0, high = n; low < high;) {
        const key_range *k = &ranges[(low + high) / 2];
        if (bytes_cmp(key, k->from) < 0)
            high = (low + high) / 2;
        else if (k->to.p && bytes_cmp(key, k->to) >= 0)
            low = (low + high) / 2 + 1;
        else
            return k;
    }
    return NULL;
}

/* A row without the live data that is discarded; null if nothing remains. */
static bytes filter_row(scrub *x, bytes value)
{
    row r;
    uint32_t kept = 0;
    int decoded = row_decode(value, &x->room, &r, NULL);
    must(decoded == 0); /* makes_sense has checked it */
    if (r.live.timestamp <= x->discard.until_us && !liveness_hides(r.live))
        r.live = LIVENESS_NONE;
    for (uint32_t i = 0; i < r.n_cells; i++)
        if (r.cells[i].timestamp > x->discard.until_us || (r.cells[i].flags & CELL_TOMBSTONE))
            r.cells[kept++] = r.cells[i];
    r.n_cells = kept;
    if (row_is_empty(&r))
        return BYTES_NULL;
    x->filtered.n = 0;
    row_encode(&r, &x->filtered);
    return buf_view(&x->filtered);
}

static int scrub_emit(scrub *x, bytes key, size_t partition_size, bytes value, err_info *err)
{
    uint8_t part = key.p[partition_size];
    if ((part == PART_ROW || part == PART_STATIC) &&
        scrub_find_range(x->discard.ranges, x->discard.n_ranges, key))
        value = filter_row(x, value);
    if (x->dry || !value.p)
        return 0;
    if (!x->out.writer) {
        int r = new_file_begin(&x->out, x->storage, x->directory,
                               (file_method){&x->options, x->density}, err);
        if (r < 0)
            return r;
    }
    return sstable_writer_add(x->out.writer, &(sstable_entry){key, partition_size, value}, err);
}

/* ---- reading ---- */

/* Something cannot be kept. */
static int leave_out(const scrub *x, const err_info *why, err_info *err)
{
    if (!x->strict)
        return 0;
    if (err)
        *err = *why;
    return ERR_CORRUPT;
}

static bool is_whole_partition(scrub *x, bytes prefix)
{
    partitioner p = x->storage->o.partitioner;
    bytes key = key_decode_partition(p, prefix, &x->room);
    buf again = {0};
    if (key.n)
        key_encode_partition(p, key, &again);
    bool same = key.n && bytes_eq(buf_view(&again), prefix);
    buf_done(&again);
    return same;
}

static bool makes_sense(scrub *x, uint8_t part, bytes rest, bytes value)
{
    deletion d;
    range_tombstone t;
    row r;
    switch (part) {
    case PART_DELETION:
        return deletion_decode(value, &d) == 0;
    case PART_RANGE:
        return entry_decode_range(rest, value, &t) == 0;
    default:
        return row_decode(value, &x->room, &r, NULL) == 0;
    }
}

/* A gap reaches to the end of the file, until an entry follows it. */
static void begin_gap(scrub *x)
{
    const sstable_stats *st = sstable_get_stats(x->file);
    bytes first = x->last_key.n ? arena_copy(&x->late_room, buf_view(&x->last_key)) : st->min_key;
    if (!x->in_gap)
        vec_push(&x->gaps, (scrub_gap){first, st->max_key});
    x->in_gap = true;
}

static void end_gap(scrub *x, bytes key)
{
    if (x->in_gap)
        x->gaps.p[x->gaps.n - 1].last = arena_copy(&x->late_room, key);
    x->in_gap = false;
}

static int scrub_take_entry(scrub *x, bytes key, bytes value, err_info *err)
{
    bytes prefix, rest;
    err_info why;
    uint8_t part = entry_part(x->storage->o.partitioner, key, &prefix, &rest);
    if (!part || !is_whole_partition(x, prefix) || !makes_sense(x, part, rest, value)) {
        x->told.malformed++;
        begin_gap(x);
        err_set(&why, ERR_CORRUPT, "%s: an entry is malformed", sstable_path(x->file));
        return leave_out(x, &why, err);
    }
    x->told.kept++;
    if (x->last_key.n && bytes_cmp(key, buf_view(&x->last_key)) <= 0) {
        x->told.late++;
        vec_push(&x->late,
                 (late_entry){arena_copy(&x->late_room, key), arena_copy(&x->late_room, value)});
        return 0;
    }
    end_gap(x, key);
    x->last_key.n = 0;
    buf_bytes(&x->last_key, key);
    return scrub_emit(x, key, prefix.n, value, err);
}

/* Only what is damaged is passed over: a disk that fails now and then must not cost rows. */
static int scrub_pass_over(scrub *x, int failed, const err_info *why, err_info *err)
{
    if (failed != ERR_CORRUPT) {
        if (err)
            *err = *why;
        return failed;
    }
    x->told.holes++;
    begin_gap(x);
    int r = leave_out(x, why, err);
    return r < 0 ? r : sstable_iter_skip(x->it, err);
}

static int scrub_begin(scrub *x, err_info *err)
{
    err_info why;
    int r = sstable_iter_new_sequential(x->file, SSTABLE_READ_AHEAD, &x->it, err);
    if (r < 0)
        return r;
    r = sstable_iter_seek(x->it, BYTES_EMPTY, false, &why);
    return r < 0 ? scrub_pass_over(x, r, &why, err) : 0;
}

static int scrub_advance(scrub *x, err_info *err)
{
    err_info why;
    int r = sstable_iter_next(x->it, &why);
    return r < 0 ? scrub_pass_over(x, r, &why, err) : 0;
}

/* ---- the end ---- */

static int scrub_by_key(const void *p, const void *q)
{
    return bytes_cmp(((const late_entry *)p)->key, ((const late_entry *)q)->key);
}

/* The latecomers, in order, those of one key merged, as a file of their own. */
static int write_late(scrub *x, err_info *err)
{
    buf merged[2] = {{0}};
    int r = 0;
    if (x->late.n)
        qsort(x->late.p, x->late.n, sizeof *x->late.p, scrub_by_key);
    for (size_t i = 0, k; i < x->late.n && r == 0; i = k) {
        bytes key = x->late.p[i].key, value = x->late.p[i].value, prefix, rest;
        uint8_t part = entry_part(x->storage->o.partitioner, key, &prefix, &rest);
        for (k = i + 1; k < x->late.n && r == 0 && bytes_eq(x->late.p[k].key, key); k++) {
            buf *out = &merged[k & 1];
            r = entry_merge(part, value, x->late.p[k].value, &(merge_room){&x->room, out, err});
            value = buf_view(out);
        }
        if (r == 0)
            r = scrub_emit(x, key, prefix.n, value, err);
        arena_reset(&x->room);
    }
    buf_done(&merged[0]);
    buf_done(&merged[1]);
    return r < 0 ? r : scrub_finish_output(x, 0, err);
}

static uint64_t missing(uint64_t had, uint64_t have)
{
    return had > have ? had - have : 0;
}

/* What the statistics told and the outputs have not. */
static void reckon(scrub *x)
{
    const sstable_stats *st = sstable_get_stats(x->file);
    uint64_t rows = 0, partitions = 0;
    if (st->streamed && !x->told.holes && !x->told.malformed)
        return; /* its counts are estimates */
    for (size_t i = 0; i < x->outputs.n; i++) {
        rows += sstable_get_stats(x->outputs.p[i])->rows;
        partitions += sstable_get_stats(x->outputs.p[i])->partitions;
    }
    x->told.lost_rows = missing(st->rows, rows);
    x->told.lost_partitions = missing(st->partitions, partitions);
}

static int scrub_finish(scrub *x, err_info *err)
{
    int r = scrub_finish_output(x, sstable_level(x->file), err);
    if (r == 0)
        r = write_late(x, err);
    if (r == 0)
        reckon(x);
    return r;
}

int scrub_step(scrub *x, uint64_t budget_bytes, err_info *err)
{
    must(budget_bytes > 0);
    int r = x->it ? 0 : scrub_begin(x, err);
    for (uint64_t taken = 0; r == 0 && sstable_iter_valid(x->it) && taken < budget_bytes;) {
        bytes key = sstable_iter_key(x->it), value = sstable_iter_value(x->it);
        uint64_t size = key.n + value.n;
        r = scrub_take_entry(x, key, value, err);
        arena_reset(&x->room);
        taken += size;
        atomic_fetch_add_explicit(&x->done_bytes, size, memory_order_relaxed);
        if (r == 0)
            r = scrub_advance(x, err);
    }
    if (r < 0)
        return r;
    return sstable_iter_valid(x->it) ? 1 : scrub_finish(x, err);
}
