/* read_row.c: one row by its full key.
 *
 * Each source is asked for the row's key, newest first. Only sources that may have a partition
 * deletion, a range tombstone or (when wanted) a static row are asked for the partition's prelude
 * first. SSTables that, by their statistics, can add nothing to what was found are left out: the
 * answer is the same, to the last tombstone. What the row cache has stands for all SSTables, and a
 * hot row for the memtables too.
 */
#include "storage/cache/hot_rows.h"
#include "storage/read/read_internal.h"
#include "storage/read/row_cursors.h"
#include "storage/sstable/sstable_filter.h"

enum { SMALL_ROW_BYTES = 4096, KNOWN_CELLS_MAX = 4096, SMALL_MEMTABLE_BYTES = 16 << 20 };

bool read_is_single_row(const read_command *c)
{
    if (!c->key.p || c->n_slices != 1 || c->resume_key.p || c->static_only || c->limit == 0 ||
        c->partition_limit == 0)
        return false;
    bytes a = c->slices[0].start, b = c->slices[0].end;
    return b.n == a.n + 1 && b.p[a.n] == 0 && memcmp(a.p, b.p, a.n) == 0;
}

typedef struct single {
    reading *reading;
    partition p;
    bytes prefix, key; /* key: of the row */
    bytes static_value, value;
    bytes decoded; /* the value that `known` comes from */
    row known;
    /* Rarely fill the block cache, because the row goes to the hot rows, which share its memory. */
    bool spares_blocks;
    arena *large; /* for large values on their way, freed even if the read is repeated; or NULL */
    sstable_iter *holder; /* stands on the first row that was found, which needs no copy; or NULL */
} single;

static bytes single_keep(single *x, bytes value)
{
    if (__builtin_expect(value.n <= ACCOUNT_ALLOWANCE, 1))
        return arena_copy(x->reading->arena, value);
    if (!x->large)
        x->large = arena_new(x->reading->arena, arena);
    return arena_copy(x->large, value);
}

static int merge_into(single *x, uint8_t part, bytes *into, bytes value)
{
    reading *r = x->reading;
    if (!into->p) {
        *into = value;
        return 0;
    }
    buf out = {0};
    int result = read_reserve(r, into->n > value.n ? into->n : value.n);
    if (result == 0)
        result = entry_merge(part, *into, value, &(merge_room){r->arena, &out, r->err});
    if (result == 0)
        *into = single_keep(x, buf_view(&out));
    buf_done(&out);
    return result;
}

/* Keeps a range tombstone if it covers the row. */
static void single_take_range(single *x, const range_tombstone *t)
{
    reading *r = x->reading;
    partition *p = &x->p;
    bytes row = r->command->slices[0].start;
    if (bytes_cmp(t->start, row) > 0 || bytes_cmp(t->end, row) <= 0)
        return;
    p->ranges = arena_grow(r->arena, p->ranges, p->n_ranges, sizeof *t);
    p->ranges[p->n_ranges++] = (range_tombstone){arena_copy(r->arena, t->start),
                                                 arena_copy(r->arena, t->end), t->deletion};
}

static int take_static(single *x, bytes value)
{
    return merge_into(x, PART_STATIC, &x->static_value, value);
}

static uint8_t wanted_parts(const reading *r)
{
    uint8_t parts = SSTABLE_HAS_DELETIONS | SSTABLE_HAS_RANGES;
    return r->command->with_static ? parts | SSTABLE_HAS_STATICS : parts;
}

/* ---- memtables ---- */

static int ask_for_deletion(single *x, memtable *m)
{
    reading *r = x->reading;
    bytes v;
    int result = memtable_get(m, x->prefix, bytes_of(&(uint8_t){PART_DELETION}, 1),
                              &(memtable_answer){r->arena, &v}, r->err);
    return result == 0 && v.p ? read_take_deletion(r, &x->p, v) : result;
}

static int ask_for_static(single *x, memtable *m)
{
    reading *r = x->reading;
    bytes v;
    int result = memtable_get(m, x->prefix, bytes_of(&(uint8_t){PART_STATIC}, 1),
                              &(memtable_answer){r->arena, &v}, r->err);
    return result == 0 && v.p ? take_static(x, v) : result;
}

/* What is found lives as long as the version, or the request. */
static int ask_memtable(single *x, memtable *m)
{
    reading *r = x->reading;
    uint8_t parts;
    range_tombstone t;
    bytes v;
    int result = memtable_get(m, x->prefix, bytes_from(x->key, x->prefix.n),
                              &(memtable_answer){r->arena, &v, &parts}, r->err);
    if (result == 0 && v.p)
        result = merge_into(x, PART_ROW, &x->value, v);
    parts &= wanted_parts(r);
    if (result == 0 && parts & MEMTABLE_HAS_DELETIONS)
        result = ask_for_deletion(x, m);
    if (result == 0 && parts & MEMTABLE_HAS_RANGES &&
        memtable_ranges(m, &(ranges_from){x->prefix, r->command->slices[0].start, false}, &t, 1) ==
            1)
        single_take_range(x, &t);
    if (result == 0 && parts & MEMTABLE_HAS_STATICS)
        result = ask_for_static(x, m);
    return result;
}

/* ---- SSTables ---- */

/* The part of the entry that the iterator stands on; 0: none of the partition. */
static uint8_t part_at(const single *x, const sstable_iter *it)
{
    return sstable_iter_valid(it) ? entry_part_in(x->prefix, sstable_iter_key(it)) : 0;
}

/* Deletion and static row. */
static int single_take_prelude(single *x, sstable_iter *it, uint8_t parts)
{
    reading *r = x->reading;
    int result = sstable_iter_seek(it, x->prefix, false, r->err);
    if (result == 0 && part_at(x, it) == PART_DELETION) {
        result = read_take_deletion(r, &x->p, sstable_iter_value(it));
        if (result == 0)
            result = sstable_iter_next(it, r->err);
    }
    if (result < 0 || !(parts & SSTABLE_HAS_STATICS))
        return result;
    if (part_at(x, it) == PART_RANGE)
        result =
            sstable_iter_seek(it, read_key(r, x->prefix, PART_STATIC, BYTES_EMPTY), false, r->err);
    if (result == 0 && part_at(x, it) == PART_STATIC)
        result = take_static(x, single_keep(x, sstable_iter_value(it)));
    return result;
}

static int take_range_entry(single *x, bytes key, bytes value, bool *ret_behind)
{
    range_tombstone t;
    bytes rest = bytes_of(key.p + x->prefix.n + 1, key.n - x->prefix.n - 1);
    if (entry_decode_range(rest, value, &t) < 0)
        return read_corrupt_entry(x->reading, "range tombstone");
    *ret_behind = bytes_cmp(t.start, x->reading->command->slices[0].start) > 0;
    single_take_range(x, &t);
    return 0;
}

/* They do not overlap: the last that starts before the row is the only one that may cover it. */
static int take_covering_range(single *x, sstable_iter *it, uint8_t parts)
{
    reading *r = x->reading;
    bool all = parts & SSTABLE_HAS_OVERLAPS, behind = true;
    bytes key = all ? entry_range_key(r->arena, x->prefix, BYTES_EMPTY)
                    : entry_range_key_behind(r->arena, x->prefix, r->command->slices[0].start);
    int result = sstable_iter_seek(it, key, !all, r->err);
    while (result == 0 && (all || behind) && part_at(x, it) == PART_RANGE) {
        result = take_range_entry(x, sstable_iter_key(it), sstable_iter_value(it), &behind);
        if (result == 0)
            result = sstable_iter_next(it, r->err);
    }
    return result;
}

/* What is known of the row, as it was merged so far. A row of very many cells is not worth the
 * memory, and counts as unknown. So does a corrupt one, which fails the read later. */
static const row *known_row(single *x)
{
    if (x->value.p == x->decoded.p)
        return &x->known;
    x->decoded = x->value;
    if ((x->value.n > KNOWN_CELLS_MAX && row_count_items(x->value) > KNOWN_CELLS_MAX) ||
        row_decode(x->value, x->reading->arena, &x->known, NULL) < 0)
        x->known = (row){.live = LIVENESS_NONE, .deletion = DELETION_NONE};
    return &x->known;
}

/* What deletes the row, as far as it is known. */
static deletion covering(const single *x)
{
    deletion d = x->p.deletion;
    for (uint32_t i = 0; i < x->p.n_ranges; i++)
        d = deletion_max(d, x->p.ranges[i].deletion);
    return d;
}

/* Whether the statistics show that the SSTable cannot change the result. `parts` are the kinds of
 * prelude entries that it may have. Only a newer partition deletion supersedes a partition deletion
 * or a static row; a newer range tombstone over the row also supersedes a range tombstone. */
static bool adds_nothing(single *x, const sstable *t, uint8_t parts)
{
    const sstable_stats *st = sstable_get_stats(t);
    if (!parts)
        return sstable_stats_add_nothing(st, known_row(x), covering(x));
    deletion d = parts == SSTABLE_HAS_RANGES ? covering(x) : x->p.deletion;
    return !deletion_is_none(d) && st->max_timestamp < d.timestamp;
}

/* The file has nothing at the row's key nor behind it in the partition: has it the partition? No
 * row has a lesser key than that of tables without clustering columns. */
static bool is_absent(const single *x, uint8_t parts)
{
    return !(parts & (SSTABLE_HAS_DELETIONS | SSTABLE_HAS_RANGES | SSTABLE_HAS_STATICS)) &&
           bytes_eq(x->reading->command->slices[0].start, CLUSTERING_EMPTY);
}

static int take_row_at(single *x, sstable_iter *it)
{
    bytes value = sstable_iter_value(it);
    if (!x->value.p && x->reading->command->cursors)
        value = single_keep(x, value);
    else if (!x->value.p)
        x->holder = it;
    return merge_into(x, PART_ROW, &x->value, value);
}

/* Merges the row from SSTable i, and the range tombstone that covers it, into the result. */
static int take_row_of_file(single *x, unsigned i, sstable_iter *it)
{
    reading *r = x->reading;
    uint8_t parts = sstable_get_stats(r->version->sstables[i])->parts;
    int result = parts & SSTABLE_HAS_RANGES ? take_covering_range(x, it, parts) : 0;
    if (result == 0)
        result = sstable_iter_seek(it, x->key, false, r->err);
    if (result < 0 || !sstable_iter_valid(it))
        return result;
    bytes key = sstable_iter_key(it);
    if (bytes_eq(key, x->key))
        return take_row_at(x, it);
    if (!read_is_inside(key, x->prefix)) {
        tally_add(&r->counters->false_positives, 1);
        if (r->places && is_absent(x, parts))
            places_rule_out(r->places, i);
    }
    return 0;
}

/* Reads the row from SSTable i, with the kinds of deletions and the static row that `parts`
 * (SSTABLE_HAS_*) names. If the row lies outside the file's clusterings, only those parts are
 * read. */
static int ask_sstable(single *x, unsigned i, uint8_t parts)
{
    reading *r = x->reading;
    sstable *t = r->version->sstables[i];
    const sstable_stats *st = sstable_get_stats(t);
    const clustering_slice *row = r->command->slices;
    row_cursors *cursors = r->command->cursors;
    sstable_iter *it =
        cursors ? row_cursors_take(cursors, t, r->arena) : sstable_iter_new_for(t, r->arena);
    sstable_iter_filter_values(it, read_value_filter(r));
    if (x->spares_blocks)
        sstable_iter_spare_cache(it);
    sstable_count_reads(t, read_weight(r));
    r->files++;
    uint8_t prelude = parts & ~SSTABLE_HAS_RANGES;
    int result = prelude ? single_take_prelude(x, it, prelude) : 0;
    if (result == 0 && (!prelude || sstable_stats_touch_slice(st, row->start, row->end)))
        result = take_row_of_file(x, i, it);
    if (cursors) /* the next read must not mistake a row with omitted values for a whole one */
        row_cursors_give_back(cursors, t, it, result == 0 && !r->values.has_omitted);
    else if (it != x->holder)
        sstable_iter_free(it);
    return result;
}

/* Whether SSTable i must be read, by its statistics and its bloom filter. The filter costs a cache
 * miss, or a read if it is not in memory. So the statistics are checked first, unless nothing is
 * known yet or they would require decoding a large row. */
static bool passes_checks(single *x, unsigned i, uint8_t parts)
{
    const reading *r = x->reading;
    const sstable *t = r->version->sstables[i];
    bool checks_first = x->value.p ? x->value.n <= SMALL_ROW_BYTES
                                   : x->p.n_ranges || !deletion_is_none(x->p.deletion);
    if (checks_first)
        return !adds_nothing(x, t, parts) && read_file_passes_filter(r, i, x->prefix);
    return read_file_passes_filter(r, i, x->prefix) && !adds_nothing(x, t, parts);
}

/* Reads SSTable i, unless it can add nothing. Its deletions and static rows count only if they may
 * belong to this partition. */
static int consider_sstable(single *x, unsigned i)
{
    const reading *r = x->reading;
    sstable *t = r->version->sstables[i];
    if (!read_file_is_candidate(r, i, x->prefix))
        return 0;
    const sstable_stats *st = sstable_get_stats(t);
    const clustering_slice *row = r->command->slices;
    const uint8_t in_file = st->parts & wanted_parts(r);
    if (!passes_checks(x, i, in_file))
        return 0;
    const uint8_t parts = in_file ? sstable_parts_in_partition(t, x->prefix, in_file) : 0;
    const bool has_prelude = parts & ~SSTABLE_HAS_RANGES;
    if (parts != in_file && (adds_nothing(x, t, parts) ||
                             !(has_prelude || sstable_stats_touch_slice(st, row->start, row->end))))
        return 0;
    return ask_sstable(x, i, parts);
}

/* Whether the row that the caller has found (found_row) is all that the SSTable can add. */
static bool is_found_in(const single *x, const sstable *t)
{
    const row_cursors *cursors = x->reading->command->cursors;
    return cursors && cursors->found.in == t &&
           !(sstable_get_stats(t)->parts & wanted_parts(x->reading));
}

static int take_found(single *x)
{
    const found_row *found = &x->reading->command->cursors->found;
    if (x->value.p && adds_nothing(x, found->in, 0))
        return 0;
    x->reading->files++;
    return merge_into(x, PART_ROW, &x->value, found->value);
}

static int ask_sstables(single *x)
{
    reading *r = x->reading;
    const table_version *v = r->version;
    int result = 0;
    if (!x->value.p && !r->command->cursors)
        read_expect_files(r);
    if (read_places(r, x->prefix))
        read_prefetch_files(r, x->prefix);
    for (unsigned i = 0; i < v->n_sstables && result == 0; i++)
        result = is_found_in(x, v->sstables[i]) ? take_found(x) : consider_sstable(x, i);
    return result;
}

/* ---- the row cache ---- */

static int take_head_entry(single *x, bytes key, bytes value)
{
    bool behind;
    switch (key.p[x->prefix.n]) {
    case PART_DELETION:
        return read_take_deletion(x->reading, &x->p, value);
    case PART_RANGE:
        return take_range_entry(x, key, value, &behind);
    default:
        return x->reading->command->with_static ? take_static(x, value) : 0;
    }
}

/* What lies before its rows, and the row. */
static int ask_head(single *x, const head *h)
{
    int result = 0;
    for (uint32_t i = 0; result == 0 && i < h->n; i++) {
        bytes key = head_key(h, i);
        if (key.p[x->prefix.n] == PART_ROW)
            break;
        result = take_head_entry(x, key, head_value(h, i));
    }
    bytes v = head_get(h, x->key);
    return result == 0 && v.p ? merge_into(x, PART_ROW, &x->value, v) : result;
}

/* ---- the answer ---- */

/* An older source may have told the deletion after a newer one told ranges. */
static void drop_covered_ranges(partition *p)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < p->n_ranges; i++)
        if (!deletion_covers(p->deletion, p->ranges[i].deletion.timestamp))
            p->ranges[n++] = p->ranges[i];
    p->n_ranges = n;
}

static int take_values(single *x)
{
    reading *r = x->reading;
    drop_covered_ranges(&x->p);
    bool in_range = x->p.n_ranges && tombstone_counts(&r->command->counting, covering(x));
    int result = in_range ? read_met_tombstones(r, 2) : 0; /* it begins and ends at the row */
    if (result == 0 && x->static_value.p)
        result = read_take_static(r, &x->p, x->static_value);
    if (result == 0 && x->value.p)
        result = read_take_row(r, &x->p, r->command->slices[0].start, x->value, covering(x));
    return result;
}

static int ask_sources(single *x)
{
    reading *r = x->reading;
    const table_version *v = r->version;
    int result = 0;
    for (unsigned i = 0; i < v->n_memtables && result == 0; i++)
        if (!memtable_is_empty(v->memtables[i]))
            result = ask_memtable(x, v->memtables[i]);
    const head *h = result == 0 ? read_head(r, x->prefix) : NULL;
    return result < 0 ? result : h ? ask_head(x, h) : ask_sstables(x);
}

/* Whether the table is just one memtable, so small that a search stays within the CPU's caches.
 * has_hot_rows is tested before the size, which all writers change. */
static bool is_in_small_memtable(const reading *r)
{
    return !r->version->n_sstables && !r->table->has_hot_rows &&
           r->version->memtables[0]->bytes < SMALL_MEMTABLE_BYTES;
}

/* Looks the row up in the hot rows, and else in the memtables and SSTables. Rows of a small
 * memtable, of the row cache and of Paxos bypass the hot rows, because a second copy is not
 * worthwhile. */
static int ask_hot_rows_or_sources(single *x)
{
    reading *r = x->reading;
    struct hot_rows *c = r->storage->hot_rows;
    if (!c || r->command->cursors || is_in_small_memtable(r) ||
        r->table->priority == PRIORITY_TRANSIENT || read_uses_row_cache(r))
        return ask_sources(x);
    hot_read hot = {r->table, r->version, r->command, x->key, r->arena};
    x->value = hot_rows_get(c, &hot);
    if (x->value.p)
        return 0;
    x->spares_blocks = hot_rows_have_grown(c);
    int result = ask_sources(x);
    if (result == 0 && x->value.p && deletion_is_none(x->p.deletion) && !x->p.n_ranges &&
        !x->static_value.p && !r->skips_unreadable && !r->values.has_omitted)
        hot_rows_put(c, &hot, x->value);
    return result;
}

int read_single_row(reading *r)
{
    const read_command *c = r->command;
    single x = {.reading = r,
                .p = {.key = c->key, .deletion = DELETION_NONE},
                .known = {.live = LIVENESS_NONE, .deletion = DELETION_NONE}};
    x.prefix = r->prefix;
    x.key = read_key(r, x.prefix, PART_ROW, c->slices[0].start);
    int result = ask_hot_rows_or_sources(&x);
    if (result == 0)
        result = take_values(&x);
    if (c->cursors) /* a series of reads with cursors is counted like a scan */
        counters_add_examined(r->counters, 0, x.key.n + x.value.n);
    if (x.holder)
        sstable_iter_free(x.holder);
    if (x.large)
        arena_done(x.large);
    if (result < 0)
        return result;
    partition *p = &x.p;
    if (p->n_rows || p->n_ranges || p->static_row || !deletion_is_none(p->deletion)) {
        p->key = arena_copy(r->arena, p->key);
        r->result->partitions = arena_new(r->arena, partition);
        r->result->partitions[0] = *p;
        r->result->n_partitions = 1;
    }
    r->result->partition_finished = true;
    return 0;
}
