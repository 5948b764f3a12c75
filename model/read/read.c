/* read.c: read commands and results to bytes and back.
 *
 * Formats: docs/internals/formats.md, "read command" and "read result".
 */
#include "model/read/read.h"

#include <stdlib.h>

#include "model/codec.h"

#define READ_VERSION 1
#define READ_VERSION_INDEX 2 /* of a command that uses one */

static uint32_t take_u32(reader *r)
{
    uint64_t v = rd_vint(r);
    r->bad |= v > UINT32_MAX;
    return (uint32_t)v;
}

clustering_slice slice_of_row(bytes clustering, arena *a)
{
    uint8_t *end = arena_alloc(a, clustering.n + 1);
    memcpy(end, clustering.p, clustering.n);
    end[clustering.n] = 0;
    return (clustering_slice){bytes_of(end, clustering.n), bytes_of(end, clustering.n + 1)};
}

int slice_order(const void *a, const void *b)
{
    return bytes_cmp(((const clustering_slice *)a)->start, ((const clustering_slice *)b)->start);
}

void read_command_set_slices(read_command *c, const clustering_slice *ranges, uint32_t n, arena *a)
{
    range_tombstone *alike = arena_array(a, range_tombstone, n);
    for (uint32_t i = 0; i < n; i++)
        alike[i] = (range_tombstone){ranges[i].start, ranges[i].end};
    alike = ranges_normalize(alike, n, DELETION_NONE, a, &c->n_slices);
    clustering_slice *slices = arena_array(a, clustering_slice, c->n_slices);
    for (uint32_t i = 0; i < c->n_slices; i++)
        slices[i] = (clustering_slice){alike[i].start, alike[i].end};
    c->slices = slices;
}

bool read_command_selects(const read_command *c, bytes clustering)
{
    uint32_t low = 0, high = c->n_slices;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        const clustering_slice *s = &c->slices[middle];
        if (bytes_cmp(clustering, s->start) < 0)
            high = middle;
        else if (s->end.p && bytes_cmp(clustering, s->end) >= 0)
            low = middle + 1;
        else
            return true;
    }
    return c->n_slices == 0;
}

/* ---- commands ---- */
enum {
    COMMAND_REVERSED = 1,
    COMMAND_STATIC_ONLY = 2,
    COMMAND_WITH_STATIC = 4,
    COMMAND_RANGES = 8,
    COMMAND_CLAUSES = 16,
    COMMAND_VALUED = 32,
    COMMAND_UNIONS = 64,
    COMMAND_NARROW = 128
};

static void put_clause(buf *out, const index_clause *q)
{
    buf_bytes(out, uuid_bytes(&q->id));
    buf_u8(out, (uint8_t)q->match);
    buf_vbytes(out, q->value);
    buf_nullable(out, q->to);
}

static bool has_unions(const index_clause *first)
{
    for (const index_clause *q = first; q; q = q->next)
        if (q->other)
            return true;
    return false;
}

/* Encodes a read's index clauses, each with its alternatives (OR). With unions, a byte after each
 * clause says whether an alternative follows. */
static void put_clauses(buf *out, const index_clause *first, bool with_unions)
{
    for (const index_clause *q = first; q; q = q->next) {
        for (const index_clause *one = q; one; one = one->other) {
            put_clause(out, one);
            if (with_unions)
                buf_u8(out, one->other != NULL);
        }
        if (q != first)
            buf_u8(out, q->next != NULL);
    }
}

static void put_range_set(buf *out, const range_set *only)
{
    buf_vint(out, only->n);
    for (uint32_t i = 0; i < only->n; i++) {
        buf_nullable(out, only->p[i].from);
        buf_nullable(out, only->p[i].to);
    }
}

static void put_columns(buf *out, const column_filter *f)
{
    buf_vint(out, f->n);
    for (uint32_t i = 0; i < f->n; i++)
        buf_be32(out, f->ids[i]);
}

static void put_cell_filter(buf *out, const column_filter *f)
{
    put_columns(out, f);
    put_columns(out, f->dropped ? f->dropped : &(column_filter){0});
    buf_vint(out, f->n_elements);
    for (uint32_t i = 0; i < f->n_elements; i++) {
        buf_be32(out, f->elements[i].column);
        buf_vbytes(out, f->elements[i].path);
    }
}

static void put_command(buf *out, const read_command *c, const column_filter *columns)
{
    const bool with_unions = has_unions(&c->index);
    buf_u8(out, c->index.value.p ? READ_VERSION_INDEX : READ_VERSION);
    buf_bytes(out, uuid_bytes(&c->table));
    buf_u8(out, (uint8_t)c->partitioner);
    buf_u8(out, (c->reversed ? COMMAND_REVERSED : 0) | (c->static_only ? COMMAND_STATIC_ONLY : 0) |
                    (c->with_static ? COMMAND_WITH_STATIC : 0) | (c->only ? COMMAND_RANGES : 0) |
                    (c->index.next ? COMMAND_CLAUSES : 0) | (with_unions ? COMMAND_UNIONS : 0) |
                    (c->valued ? COMMAND_VALUED : 0) | (columns ? COMMAND_NARROW : 0));
    buf_nullable(out, c->key);
    buf_nullable(out, c->from);
    buf_nullable(out, c->to);
    buf_vint(out, c->n_slices);
    for (uint32_t i = 0; i < c->n_slices; i++) {
        buf_vbytes(out, c->slices[i].start);
        buf_vbytes(out, c->slices[i].end);
    }
    buf_vint(out, c->limit);
    buf_vint(out, c->partition_limit);
    buf_vint(out, c->max_bytes);
    buf_svint(out, c->now_s);
    buf_nullable(out, c->resume_key);
    buf_nullable(out, c->resume_clustering);
    buf_vint(out, c->resume_partition_rows);
    if (c->index.value.p)
        put_clauses(out, &c->index, with_unions);
    if (c->only)
        put_range_set(out, c->only);
    if (c->valued)
        put_columns(out, c->valued);
    if (columns)
        put_cell_filter(out, columns);
}

void read_command_encode(const read_command *c, buf *out)
{
    put_command(out, c, NULL);
}

void read_command_encode_narrow(const read_command *c, buf *out)
{
    put_command(out, c, c->columns);
}

static void take_clause(reader *r, index_clause *q)
{
    bytes id = rd_take(r, 16);
    if (id.p)
        memcpy(q->id.b, id.p, 16);
    q->match = (index_match)rd_u8(r);
    q->value = rd_vbytes(r);
    q->to = rd_nullable(r);
    r->bad |= (unsigned)q->match > INDEX_CONTAINS;
}

static void take_union(reader *r, arena *a, uint8_t flags, index_clause *last)
{
    take_clause(r, last);
    for (unsigned n = 1, more; flags & COMMAND_UNIONS && !r->bad && (more = rd_u8(r)); n++) {
        index_clause *q = arena_new(a, index_clause);
        take_clause(r, q);
        last->other = q;
        last = q;
        r->bad |= more > 1 || n == INDEX_UNION_MAX;
    }
}

static void take_index(reader *r, arena *a, uint8_t flags, read_command *c)
{
    index_clause *last = &c->index;
    take_union(r, a, flags, last);
    r->bad |= c->reversed && !c->key.p;
    for (unsigned n = 1, more = flags & COMMAND_CLAUSES; more && !r->bad; n++) {
        index_clause *q = arena_new(a, index_clause);
        take_union(r, a, flags, q);
        last->next = q;
        last = q;
        more = rd_u8(r);
        r->bad |= more > 1 || n == INDEX_CLAUSES_MAX;
    }
}

static void take_slices(reader *r, arena *a, read_command *c)
{
    uint64_t n = take_count(r, 2);
    clustering_slice *slices = arena_array(a, clustering_slice, n);
    for (uint64_t i = 0; i < n && !r->bad; i++) {
        slices[i].start = rd_vbytes(r);
        slices[i].end = rd_vbytes(r);
        /* sorted and disjoint, as storage relies on */
        r->bad |= bytes_cmp(slices[i].start, slices[i].end) > 0;
        r->bad |= i && bytes_cmp(slices[i - 1].end, slices[i].start) > 0;
    }
    c->n_slices = (uint32_t)n;
    c->slices = slices;
}

static void take_range_set(reader *r, arena *a, read_command *c)
{
    uint64_t n = take_count(r, 2);
    key_range *all = arena_array(a, key_range, n);
    for (uint64_t i = 0; i < n && !r->bad; i++) {
        all[i].from = rd_nullable(r);
        all[i].to = rd_nullable(r);
        r->bad |= all[i].to.p && bytes_cmp(all[i].from, all[i].to) > 0;
        r->bad |= i && (!all[i - 1].to.p || bytes_cmp(all[i - 1].to, all[i].from) > 0);
    }
    r->bad |= !n || c->key.p || !bytes_eq(all[n - 1].to, c->to) || !all[n - 1].to.p != !c->to.p;
    range_set *only = arena_new(a, range_set);
    *only = (range_set){(uint32_t)n, all};
    c->only = only;
}

static column_filter *take_columns(reader *r, arena *a)
{
    uint64_t n = take_count(r, 4);
    column_id *ids = arena_array(a, column_id, n);
    for (uint64_t i = 0; i < n; i++) {
        ids[i] = rd_be32(r);
        r->bad |= i && ids[i - 1] >= ids[i];
    }
    column_filter *f = arena_new(a, column_filter);
    *f = (column_filter){(uint32_t)n, ids};
    return f;
}

static const column_filter *take_cell_filter(reader *r, arena *a)
{
    column_filter *f = take_columns(r, a);
    f->dropped = take_columns(r, a);
    f->n_elements = (uint32_t)take_count(r, 5);
    cell *elements = arena_array(a, cell, f->n_elements);
    for (uint32_t i = 0; i < f->n_elements && !r->bad; i++) {
        elements[i].column = rd_be32(r);
        elements[i].path = rd_vbytes(r);
        r->bad |= i && cell_order(&elements[i - 1], &elements[i]) > 0;
    }
    f->elements = elements;
    return f;
}

int read_command_decode(bytes encoded, arena *a, read_command *ret, err_info *e)
{
    reader r = reader_of(encoded);
    read_command c = {0};
    uint8_t version = rd_u8(&r);
    r.bad = version != READ_VERSION && version != READ_VERSION_INDEX;
    bytes id = rd_take(&r, 16);
    if (id.p)
        memcpy(c.table.b, id.p, 16);
    c.partitioner = (partitioner)rd_u8(&r);
    uint8_t flags = rd_u8(&r);
    c.reversed = flags & COMMAND_REVERSED;
    c.static_only = flags & COMMAND_STATIC_ONLY;
    c.with_static = flags & COMMAND_WITH_STATIC;
    c.key = rd_nullable(&r);
    c.from = rd_nullable(&r);
    c.to = rd_nullable(&r);
    take_slices(&r, a, &c);
    c.limit = take_u32(&r);
    c.partition_limit = take_u32(&r);
    c.max_bytes = rd_vint(&r);
    c.now_s = rd_svint(&r);
    c.resume_key = rd_nullable(&r);
    c.resume_clustering = rd_nullable(&r);
    c.resume_partition_rows = take_u32(&r);
    if (version == READ_VERSION_INDEX)
        take_index(&r, a, flags, &c);
    else
        r.bad |= flags & (COMMAND_CLAUSES | COMMAND_UNIONS);
    if (flags & COMMAND_RANGES)
        take_range_set(&r, a, &c);
    if (flags & COMMAND_VALUED)
        c.valued = take_columns(&r, a);
    if (flags & COMMAND_NARROW)
        c.columns = take_cell_filter(&r, a);
    r.bad |= (unsigned)c.partitioner > PARTITIONER_BYTE_ORDERED || c.key.n > PARTITION_KEY_MAX ||
             c.resume_key.n > PARTITION_KEY_MAX;
    if (r.bad || rd_left(&r))
        return err_set(e, ERR_CORRUPT, "malformed read command of %zu bytes", encoded.n);
    *ret = c;
    return 0;
}

/* ---- results ---- */
enum {
    RESULT_MORE = 1,
    RESULT_FINISHED = 2,
    RESULT_COUNTED = 4,
    RESULT_LACKS_VALUES = 8,
    RESULT_FLAGS = 15
};
enum { PARTITION_DELETED = 1, PARTITION_HAS_STATIC = 2, PARTITION_FLAGS = 3 };

static void put_partition(buf *out, const partition *p)
{
    bool deleted = !deletion_is_none(p->deletion);
    buf_vbytes(out, p->key);
    buf_u8(out, (deleted ? PARTITION_DELETED : 0) | (p->static_row ? PARTITION_HAS_STATIC : 0));
    if (deleted)
        deletion_encode(p->deletion, out);
    if (p->static_row)
        put_row(out, p->static_row);
    buf_vint(out, p->n_rows);
    for (uint32_t i = 0; i < p->n_rows; i++) {
        buf_vbytes(out, p->rows[i]->clustering);
        put_row(out, p->rows[i]);
    }
    put_ranges(out, p->ranges, p->n_ranges);
}

void read_result_encode(const read_result *r, buf *out)
{
    buf_u8(out, READ_VERSION);
    buf_u8(out, (r->more ? RESULT_MORE : 0) | (r->partition_finished ? RESULT_FINISHED : 0) |
                    (r->lacks_values ? RESULT_LACKS_VALUES : 0));
    buf_vint(out, r->live_rows);
    buf_vint(out, r->tombstones);
    buf_vint(out, r->n_partitions);
    for (uint32_t i = 0; i < r->n_partitions; i++)
        put_partition(out, &r->partitions[i]);
}

void read_result_encode_counted(const read_result *r, buf *out)
{
    size_t flags_at = out->n + 1;
    read_result_encode(r, out);
    out->p[flags_at] |= RESULT_COUNTED;
    buf_vint(out, r->sstables);
}

static int take_partition(reader *r, arena *a, partition *p, err_info *e)
{
    int err = 0;
    p->key = rd_vbytes(r);
    uint8_t flags = rd_u8(r);
    p->deletion = DELETION_NONE;
    r->bad |= p->key.n > PARTITION_KEY_MAX || (flags & ~PARTITION_FLAGS);
    if (flags & PARTITION_DELETED)
        p->deletion = take_full_deletion(r);
    if (flags & PARTITION_HAS_STATIC) {
        p->static_row = arena_new(a, row);
        err = take_row(r, a, p->static_row, e);
    }
    uint64_t n = take_count(r, 6);
    p->rows = arena_array(a, row *, n);
    row *rows = arena_array(a, row, n);
    for (uint64_t i = 0; i < n && err == 0; i++) {
        bytes clustering = rd_vbytes(r);
        err = take_row(r, a, &rows[i], e);
        rows[i].clustering = clustering;
        p->rows[i] = &rows[i];
    }
    p->n_rows = (uint32_t)n;
    p->ranges = take_ranges(r, a, &p->n_ranges);
    return err;
}

int read_result_decode(bytes encoded, arena *a, read_result *ret, err_info *e)
{
    reader r = reader_of(encoded);
    read_result x = {0};
    r.bad = rd_u8(&r) != READ_VERSION;
    uint8_t flags = rd_u8(&r);
    x.more = flags & RESULT_MORE;
    x.partition_finished = flags & RESULT_FINISHED;
    x.lacks_values = flags & RESULT_LACKS_VALUES;
    x.live_rows = take_u32(&r);
    x.tombstones = take_u32(&r);
    r.bad |= (flags & ~RESULT_FLAGS) != 0;
    uint64_t n = take_count(&r, 4);
    x.partitions = arena_array(a, partition, n);
    int err = 0;
    for (uint64_t i = 0; i < n && err == 0 && !r.bad; i++)
        err = take_partition(&r, a, &x.partitions[i], e);
    x.n_partitions = (uint32_t)n;
    x.sstables = flags & RESULT_COUNTED ? take_u32(&r) : 0;
    if (err < 0)
        return err;
    if (r.bad || rd_left(&r))
        return err_set(e, ERR_CORRUPT, "malformed read result of %zu bytes", encoded.n);
    *ret = x;
    return 0;
}

int64_t read_result_newest(const read_result *r)
{
    timestamp_span s = {INT64_MAX, NO_TIMESTAMP};
    for (uint32_t k = 0; k < r->n_partitions; k++) {
        const partition *p = &r->partitions[k];
        timestamp_span_add(&s, p->deletion.timestamp);
        for (uint32_t i = 0; i < p->n_ranges; i++)
            timestamp_span_add(&s, p->ranges[i].deletion.timestamp);
        if (p->static_row)
            timestamp_span_add_row(&s, p->static_row);
        for (uint32_t i = 0; i < p->n_rows; i++)
            timestamp_span_add_row(&s, p->rows[i]);
    }
    return s.max;
}

static int cmp_clustering(const void *clustering, const void *r)
{
    return bytes_cmp(*(const bytes *)clustering, (*(row *const *)r)->clustering);
}

const row *partition_find_row(const partition *p, bytes clustering)
{
    row *const *found =
        p && p->n_rows ? bsearch(&clustering, p->rows, p->n_rows, sizeof(row *), cmp_clustering)
                       : NULL;
    return found ? *found : NULL;
}

deletion partition_deletion_at(const partition *p, bytes clustering)
{
    const row *r = clustering.p ? partition_find_row(p, clustering) : p->static_row;
    deletion d = deletion_max(p->deletion, r ? r->deletion : DELETION_NONE);
    for (uint32_t i = 0; clustering.p && i < p->n_ranges; i++)
        if (bytes_cmp(p->ranges[i].start, clustering) <= 0 &&
            bytes_cmp(clustering, p->ranges[i].end) < 0)
            d = deletion_max(d, p->ranges[i].deletion);
    return d;
}

/* A read that resumes inside a partition counts its static row and an open range deletion. */
static uint32_t counted_again(const read_command *c, const partition *p)
{
    uint32_t n = p->static_row ? tombstones_of_row(&c->counting, p->static_row, c->now_s) : 0;
    for (uint32_t i = 0; i < p->n_ranges && p->n_rows; i++) {
        bytes last = p->rows[p->n_rows - 1]->clustering;
        if (bytes_cmp(p->ranges[i].start, last) <= 0 && bytes_cmp(last, p->ranges[i].end) < 0)
            return n + tombstone_counts(&c->counting, p->ranges[i].deletion);
    }
    return n;
}

void read_command_carry_count(read_command *c, const read_result *r)
{
    bool inside = r->more && !r->partition_finished && r->n_partitions;
    uint32_t again = inside ? counted_again(c, &r->partitions[r->n_partitions - 1]) : 0;
    c->live_before += r->live_rows;
    c->tombstones_before += r->tombstones > again ? r->tombstones - again : 0;
    if (r->range_ended)
        c->live_before = c->tombstones_before = 0;
}

read_result partition_select(const read_command *cmd, const partition *p, arena *a)
{
    partition *part = arena_new(a, partition);
    *part = *p;
    part->static_row = cmd->with_static ? p->static_row : NULL;
    part->rows = arena_array(a, row *, p->n_rows);
    part->n_rows = 0;
    for (uint32_t i = 0; i < p->n_rows; i++)
        if (read_command_selects(cmd, p->rows[i]->clustering))
            part->rows[part->n_rows++] = p->rows[i];
    return (read_result){.n_partitions = 1, .partitions = part};
}
