/* reference.c: see reference.h. */
#include "tests/sim/storage/reference.h"

#include <sys/param.h>

#include "base/must.h"
#include "storage/format/entry.h"
#include "storage/table/table.h"

typedef struct stored {
    bytes key, value;
} stored;

typedef struct reference {
    const read_command *c;
    const read_result *real; /* only to end a page at the same row where the rules leave a choice */
    arena *arena;
    bytes first; /* key that is collected */
    stored *entries;
    uint32_t n_entries;
    read_result result;
} reference;

/* ---- all entries ---- */

/* Where the first partition of the page begins. */
static bytes first_key(const read_command *c, arena *a)
{
    bytes key = c->key.p ? c->key : c->resume_key;
    bytes first = key.p ? key_partition_prefix(c->partitioner, key, a) : BYTES_EMPTY;
    return c->from.p && bytes_cmp(c->from, first) > 0 ? c->from : first;
}

static bool is_asked_for(const reference *x, bytes key)
{
    if (x->c->key.p)
        return entry_part_in(x->first, key);
    return !x->c->to.p || bytes_cmp(key, x->c->to) < 0;
}

static void collect(reference *x, bytes key, bytes value)
{
    x->entries = arena_grow(x->arena, x->entries, x->n_entries, sizeof *x->entries);
    x->entries[x->n_entries++] = (stored){arena_copy(x->arena, key), arena_copy(x->arena, value)};
}

/* False: one of the partitions was written since the moments were taken. */
static bool collect_memtable(reference *x, memtable *m, const uint32_t *moments)
{
    memtable_iter *it = memtable_iter_new(m, x->arena);
    for (memtable_iter_seek(it, x->first, false);
         memtable_iter_valid(it) && is_asked_for(x, memtable_iter_key(it));
         memtable_iter_next(it)) {
        bytes key = memtable_iter_key(it), prefix, rest, value;
        must(entry_part(x->c->partitioner, key, &prefix, &rest));
        if (memtable_moved_on(m, moments, prefix))
            return false;
        must(memtable_iter_value(it, x->arena, &value, NULL) == 0);
        collect(x, key, value);
    }
    return true;
}

static int co_fn collect_file(reference *x, sstable *t, err_info *err)
{
    sstable_iter *it = sstable_iter_new(t);
    int r = sstable_iter_seek(it, x->first, false, err);
    while (r == 0 && sstable_iter_valid(it) && is_asked_for(x, sstable_iter_key(it))) {
        collect(x, sstable_iter_key(it), sstable_iter_value(it));
        r = sstable_iter_next(it, err);
    }
    sstable_iter_free(it);
    return r;
}

static int by_key(const void *a, const void *b)
{
    return bytes_cmp(((const stored *)a)->key, ((const stored *)b)->key);
}

/* Sorts the entries, and leaves one for each key. */
static void merge_entries(reference *x)
{
    uint32_t n = 0;
    buf merged = {0};
    if (x->n_entries)
        qsort(x->entries, x->n_entries, sizeof *x->entries, by_key);
    for (const stored *e = x->entries; e < x->entries + x->n_entries; e++) {
        if (n == 0 || !bytes_eq(x->entries[n - 1].key, e->key)) {
            x->entries[n++] = *e;
            continue;
        }
        bytes prefix, rest, *into = &x->entries[n - 1].value;
        uint8_t part = entry_part(x->c->partitioner, e->key, &prefix, &rest);
        must(entry_merge(part, *into, e->value, &(merge_room){x->arena, &merged}) == 0);
        *into = arena_copy(x->arena, buf_view(&merged));
    }
    x->n_entries = n;
    buf_done(&merged);
}

/* ---- whole partitions ---- */

/* The ranges are normalized. The rows ascend, and are empty where a deletion covers them. */
static partition decode_partition(reference *x, bytes prefix, const stored **at)
{
    arena *a = x->arena;
    partition p = {key_decode_partition(x->c->partitioner, prefix, a), DELETION_NONE};
    for (; *at < x->entries + x->n_entries && entry_part_in(prefix, (*at)->key); ++*at) {
        bytes key = bytes_from((*at)->key, prefix.n), value = (*at)->value;
        if (key.p[0] == PART_DELETION) {
            must(deletion_decode(value, &p.deletion) == 0);
        } else if (key.p[0] == PART_RANGE) {
            must(entry_collect_range(bytes_from(key, 1), value, a, &p.ranges, &p.n_ranges) == 0);
        } else {
            p.rows = arena_grow(a, p.rows, p.n_rows, sizeof *p.rows);
            row *r = p.rows[p.n_rows] = arena_new(a, row);
            must(entry_decode_row(key, value, a, r, NULL) == 0);
            if (key.p[0] == PART_STATIC)
                p.static_row = r;
            else
                p.n_rows++;
        }
    }
    p.ranges = ranges_normalize(p.ranges, p.n_ranges, p.deletion, a, &p.n_ranges);
    if (p.static_row && !deletion_is_none(p.deletion))
        row_apply_deletion(p.static_row, p.deletion);
    for (uint32_t i = 0; i < p.n_rows; i++) {
        deletion d =
            deletion_max(p.deletion, ranges_at(p.ranges, p.n_ranges, p.rows[i]->clustering));
        if (!deletion_is_none(d))
            row_apply_deletion(p.rows[i], d);
    }
    return p;
}

/* ---- what the command selects of one ---- */

typedef struct selection {
    reference *x;
    const partition *all;
    partition p;
    uint32_t live;        /* rows of the partition, with those of earlier pages */
    clustering_slice now; /* the slice that is being read */
    bytes *bounds;        /* of the ranges inside it, in the order of reading */
    uint32_t n_bounds, passed;
    deletion open; /* behind the last bound that was passed */
} selection;

static bool is_single_row(const read_command *c)
{
    if (!c->key.p || c->n_slices != 1 || c->resume_key.p || c->static_only)
        return false;
    bytes start = c->slices->start, end = c->slices->end;
    return end.n == start.n + 1 && !end.p[start.n] && bytes_common(start, end) == start.n;
}

static bool partition_is_full(const selection *s)
{
    const read_command *c = s->x->c;
    if (!c->static_only)
        return s->live >= c->partition_limit;
    return (s->p.n_rows && row_is_live(s->p.rows[s->p.n_rows - 1], c->now_s)) ||
           (s->p.static_row && row_is_live(s->p.static_row, c->now_s));
}

static bool is_within(clustering_slice slice, bytes clustering)
{
    return bytes_cmp(slice.start, clustering) <= 0 && bytes_cmp(clustering, slice.end) < 0;
}

/* Bounds behind the last row that the limits allow do not count, except around a single row. */
static void change_deletion(selection *s, deletion d)
{
    const read_command *c = s->x->c;
    bool is_past = s->x->result.live_rows >= c->limit || partition_is_full(s);
    bool counts = tombstone_counts(&c->counting, s->open) || tombstone_counts(&c->counting, d);
    s->x->result.tombstones +=
        counts && d.timestamp != s->open.timestamp && (!is_past || is_single_row(c));
    s->open = d;
}

/* What the ranges delete just behind a bound, in the order of reading. */
static deletion deletion_behind(const selection *s, bytes bound)
{
    for (const range_tombstone *t = s->all->ranges; t < s->all->ranges + s->all->n_ranges; t++) {
        int start = bytes_cmp(t->start, bound), end = bytes_cmp(bound, t->end);
        if (s->x->c->reversed ? start < 0 && end <= 0 : start <= 0 && end < 0)
            return t->deletion;
    }
    return DELETION_NONE;
}

/* Passes the bounds that precede a row; null: all. */
static void pass_bounds(selection *s, bytes clustering)
{
    for (; s->passed < s->n_bounds; s->passed++) {
        bytes bound = s->bounds[s->passed];
        if (clustering.p && (bytes_cmp(bound, clustering) <= 0) == s->x->c->reversed)
            return;
        change_deletion(s, deletion_behind(s, bound));
    }
}

static void list_bounds(selection *s)
{
    const partition *all = s->all;
    bool reversed = s->x->c->reversed;
    s->bounds = arena_array(s->x->arena, bytes, 2 * (size_t)all->n_ranges + 1);
    s->bounds[0] = reversed ? s->now.end : s->now.start;
    s->n_bounds = 1;
    s->passed = 0;
    for (uint32_t i = 0; i < 2 * all->n_ranges; i++) {
        uint32_t k = reversed ? 2 * all->n_ranges - 1 - i : i;
        bytes bound = k % 2 ? all->ranges[k / 2].end : all->ranges[k / 2].start;
        if (is_within(s->now, bound) && !bytes_eq(bound, s->now.start))
            s->bounds[s->n_bounds++] = bound;
    }
}

static bool ended_by_size(const reference *x)
{
    return x->c->max_bytes && x->real->more && x->real->live_rows < x->c->limit;
}

/* A page ends before a row if it is full. Whether it ends before a row that is deleted entirely
 * depends on whether the row is still stored, and its size depends on the files too. */
static bool page_ends_before(const selection *s, const row *next)
{
    const reference *x = s->x;
    bool is_full = x->result.live_rows >= x->c->limit;
    if (!s->p.n_rows || (is_full && !row_is_empty(next)))
        return s->p.n_rows;
    if (!x->real->more || x->real->partition_finished || !(is_full || ended_by_size(x)))
        return false;
    const partition *last = &x->real->partitions[x->real->n_partitions - 1];
    return bytes_eq(last->key, s->p.key) && last->n_rows == s->p.n_rows;
}

static void take_row(selection *s, row *r)
{
    reference *x = s->x;
    bool is_live = row_is_live(r, x->c->now_s);
    s->p.rows = arena_grow(x->arena, s->p.rows, s->p.n_rows, sizeof *s->p.rows);
    s->p.rows[s->p.n_rows++] = r;
    s->live += is_live;
    x->result.live_rows += is_live;
    x->result.tombstones += tombstones_of_row(&x->c->counting, r, x->c->now_s);
}

static void select_slice(selection *s)
{
    list_bounds(s);
    for (uint32_t i = 0; i < s->all->n_rows && !partition_is_full(s); i++) {
        row *r = s->all->rows[s->x->c->reversed ? s->all->n_rows - 1 - i : i];
        if (!is_within(s->now, r->clustering))
            continue;
        if ((s->x->result.more = page_ends_before(s, r)))
            return;
        pass_bounds(s, r->clustering);
        if (!row_is_empty(r))
            take_row(s, r);
    }
    pass_bounds(s, BYTES_NULL);
    change_deletion(s, DELETION_NONE);
}

/* The i-th slice in the order of reading, without the rows of earlier pages. */
static clustering_slice slice_to_read(const reference *x, uint32_t i, bytes resume)
{
    const read_command *c = x->c;
    clustering_slice s = {BYTES_EMPTY, BYTES_LIT("\xff")};
    if (c->n_slices)
        s = c->slices[c->reversed ? c->n_slices - 1 - i : i];
    if (resume.p && c->reversed && bytes_cmp(resume, s.end) < 0)
        s.end = resume;
    if (resume.p && !c->reversed && bytes_cmp(resume, s.start) >= 0)
        s.start = slice_of_row(resume, x->arena).end;
    return s;
}

/* Appends the partition to the result, with all its ranges: a digest cuts them to the answer. */
static void select_partition(reference *x, const partition *all)
{
    const read_command *c = x->c;
    read_result *out = &x->result;
    bool resumed = c->resume_key.p && bytes_eq(c->resume_key, all->key);
    selection s = {x,
                   all,
                   {all->key, all->deletion},
                   resumed ? c->resume_partition_rows : 0,
                   .open = DELETION_NONE};
    s.p.ranges = all->ranges;
    s.p.n_ranges = all->n_ranges;
    if ((c->with_static || c->static_only) && all->static_row && !row_is_empty(all->static_row)) {
        s.p.static_row = all->static_row;
        out->tombstones += tombstones_of_row(&c->counting, all->static_row, c->now_s);
    }
    for (uint32_t i = 0; i < MAX(c->n_slices, 1) && !out->more && !partition_is_full(&s); i++) {
        s.now = slice_to_read(x, i, resumed ? c->resume_clustering : BYTES_NULL);
        if (bytes_cmp(s.now.start, s.now.end) < 0)
            select_slice(&s);
    }
    if (!s.live && !out->more && s.p.static_row && (c->static_only || !c->n_slices))
        out->live_rows += row_is_live(s.p.static_row, c->now_s);
    out->partition_finished = !out->more;
    out->partitions = arena_grow(x->arena, out->partitions, out->n_partitions, sizeof s.p);
    out->partitions[out->n_partitions++] = s.p;
}

/* ---- the whole command ---- */

static bool precedes_page(const reference *x, bytes prefix)
{
    const read_command *c = x->c;
    if (!c->resume_key.p)
        return false;
    int order = bytes_cmp(prefix, key_partition_prefix(c->partitioner, c->resume_key, x->arena));
    return order < 0 || (order == 0 && !c->resume_clustering.p);
}

static bool follows_page(const reference *x, bytes prefix)
{
    if (!ended_by_size(x))
        return x->result.live_rows >= x->c->limit;
    bytes last = x->real->partitions[x->real->n_partitions - 1].key;
    return bytes_cmp(prefix, key_partition_prefix(x->c->partitioner, last, x->arena)) > 0;
}

static bool has_selected_row(const read_command *c, const partition *p)
{
    for (uint32_t i = 0; i < p->n_rows; i++)
        if (!row_is_empty(p->rows[i]) && read_command_selects(c, p->rows[i]->clustering))
            return true;
    return false;
}

static void answer_command(reference *x)
{
    read_result *out = &x->result;
    uint32_t range = 0, most_tombstones = 0;
    for (const stored *at = x->entries; at < x->entries + x->n_entries && !out->more;) {
        bytes prefix = bytes_of(at->key.p, key_partition_length(x->c->partitioner, at->key));
        partition all = decode_partition(x, prefix, &at);
        uint32_t before = range;
        bool is_skipped = read_command_skip(x->c, prefix, &range).p || precedes_page(x, prefix);
        if (range != before)
            out->tombstones = 0;
        if (!is_skipped && follows_page(x, prefix))
            out->more = has_selected_row(x->c, &all);
        else if (!is_skipped)
            select_partition(x, &all);
        most_tombstones = MAX(most_tombstones, out->tombstones);
    }
    out->tombstones = most_tombstones;
    /* A scan that has a full page does not find out whether the next partition has any answer. */
    if (!x->c->key.p && x->real->more && x->real->partition_finished && !out->more)
        out->more = out->partition_finished = out->live_rows >= x->c->limit || ended_by_size(x);
}

/* ---- comparing ---- */

/* All but the ranges, with the local times that a digest leaves out. */
static bytes encode_rows(const read_result *r, arena *a)
{
    buf out = {0};
    for (const partition *p = r->partitions; p < r->partitions + r->n_partitions; p++) {
        if (!p->n_rows && !p->static_row && deletion_is_none(p->deletion))
            continue;
        buf_vbytes(&out, p->key);
        deletion_encode(p->deletion, &out);
        if (p->static_row)
            row_encode(p->static_row, &out);
        for (uint32_t i = 0; i < p->n_rows; i++) {
            buf_vbytes(&out, p->rows[i]->clustering);
            row_encode(p->rows[i], &out);
        }
    }
    bytes encoded = arena_copy(a, buf_view(&out));
    buf_done(&out);
    return encoded;
}

/* The digest of a later page begins at the row that the last page ended with. If the command names
 * that row, an answer has its range tombstone only if that also reaches a later row. */
static read_command without_resumed_name(const reference *x)
{
    read_command c = *x->c;
    clustering_slice *slices = arena_array(x->arena, clustering_slice, c.n_slices);
    for (uint32_t i = 0; i < c.n_slices; i++) {
        slices[i] = c.slices[i];
        if (c.resume_clustering.p &&
            bytes_eq(slices[i].end, slice_of_row(c.resume_clustering, x->arena).end))
            slices[i].end = c.resume_clustering;
    }
    c.slices = slices;
    return c;
}

static const char *difference(const reference *x)
{
    const read_result *real = x->real, *own = &x->result;
    uint8_t digests[2][16];
    const read_command c = without_resumed_name(x);
    read_result_digest(&c, real, digests[0]);
    read_result_digest(&c, own, digests[1]);
    if (!bytes_eq(encode_rows(real, x->arena), encode_rows(own, x->arena)))
        return "the rows";
    if (real->live_rows != own->live_rows)
        return "the number of live rows";
    if (real->more != own->more ||
        (real->more && real->partition_finished != own->partition_finished))
        return "the end of the page";
    if (memcmp(digests[0], digests[1], sizeof digests[0]) != 0)
        return "the digest";
    /* Such a page may have passed bounds and deleted rows behind its last row. */
    if (real->tombstones != own->tombstones && !ended_by_size(x))
        return "the number of tombstones";
    return NULL;
}

int reference_check_read(storage *s, request *rq, const read_command *c, read_result **ret,
                         const char **ret_difference)
{
    *ret_difference = NULL;
    storage_table *t = table_find(s, &c->table);
    if (!t)
        return storage_read(s, rq, c, ret);
    TABLE_HOLD(t, rq->env);
    arena a;
    arena_init(&a, 1 << 16);
    table_version *v = table_begin_read(t, rq->env->worker);
    const uint32_t **moments = arena_array(&a, const uint32_t *, v->n_memtables);
    for (unsigned i = 0; i < v->n_memtables; i++)
        moments[i] = memtable_moments(v->memtables[i], &a);
    int r = storage_read(s, rq, c, ret);
    bool is_comparable = r == 0 && t->version == v;
    reference x = {c, is_comparable ? *ret : NULL, &a, first_key(c, &a)};
    for (unsigned i = 0; i < v->n_memtables && is_comparable; i++)
        is_comparable = collect_memtable(&x, v->memtables[i], moments[i]);
    for (unsigned i = 0; i < v->n_sstables && is_comparable && r == 0; i++)
        r = collect_file(&x, v->sstables[i], rq->err);
    if (is_comparable && r == 0) {
        merge_entries(&x);
        answer_command(&x);
        *ret_difference = difference(&x);
    }
    table_end_read(s, t, rq->env->worker, v);
    arena_done(&a);
    return r;
}
