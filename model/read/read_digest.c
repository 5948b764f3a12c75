/* read_digest.c: digests of answers (read.h says what counts).
 *
 * How range tombstones are cut differs from replica to replica, with what was flushed and compacted
 * together. So what counts is what they cover of the region that was asked for and answered: of the
 * slices, behind the point where the read resumed, up to the row at which it stopped.
 */
#include "base/hash.h"
#include "model/read/read.h"
#include "model/read/read_limits.h"
#include "model/row/large_values.h"

typedef struct digester {
    const read_command *command;
    buf content;
    arena scratch;
} digester;

/* Appends a cell to the digest's input. A cell that has expired by now_s counts as a tombstone. */
static void digest_cell(buf *out, const cell *c, const read_command *command)
{
    const int64_t now_s = command->now_s;
    const uint8_t flags =
        c->flags & CELL_EXPIRING && !cell_is_live(c, now_s) ? CELL_TOMBSTONE : c->flags;
    buf_be32(out, c->column);
    buf_u8(out, flags);
    buf_be64(out, (uint64_t)c->timestamp);
    buf_nullable(out, c->path);
    if (flags & CELL_TOMBSTONE)
        return;
    const bool is_valued = !command->valued || cell_is_valued(c, command->valued);
    buf_be32(out, is_valued ? (uint32_t)c->ttl_s : 0);
    buf_be32(out, time_stored(c->local_s));
    buf_vbytes(out, is_valued ? c->value : BYTES_EMPTY);
}

static void digest_row(buf *out, const row *r, const read_command *command)
{
    buf_vbytes(out, r->clustering);
    buf_be64(out, (uint64_t)r->live.timestamp);
    buf_be32(out, (uint32_t)r->live.ttl_s);
    buf_be32(out, time_stored(r->live.expiry_s));
    buf_be64(out, (uint64_t)r->deletion.timestamp);
    buf_vint(out, r->n_column_deletions);
    for (uint32_t i = 0; i < r->n_column_deletions; i++) {
        buf_be32(out, r->column_deletions[i].column);
        buf_be64(out, (uint64_t)r->column_deletions[i].deletion.timestamp);
    }
    buf_vint(out, r->n_cells);
    for (uint32_t i = 0; i < r->n_cells; i++)
        digest_cell(out, &r->cells[i], command);
}

/* What a range covers of the positions from `from` to `to`; false: nothing. Null: no bound. */
static bool cut(range_tombstone *t, bytes from, bytes to)
{
    if ((to.p && bytes_cmp(t->start, to) >= 0) || (from.p && bytes_cmp(t->end, from) <= 0))
        return false;
    if (from.p && bytes_cmp(t->start, from) < 0)
        t->start = from;
    if (to.p && bytes_cmp(t->end, to) > 0)
        t->end = to;
    return true;
}

/* The rows of the partition that the answer is about, [*from, *to); false: none. */
static bool answered_region(const read_command *c, const partition *p, bool open, bytes *from,
                            bytes *to)
{
    bool resumed = c->resume_clustering.p && bytes_eq(c->resume_key, p->key);
    bytes first = resumed ? c->resume_clustering : BYTES_NULL, last = BYTES_NULL;
    if (open || read_stopped_in(c, p, read_rows_allowed(c, p->key))) {
        if (!p->n_rows)
            return false;
        last = p->rows[p->n_rows - 1]->clustering;
    }
    *from = c->reversed ? last : first;
    *to = c->reversed ? first : last;
    return true;
}

/* The ranges are sorted and disjoint. */
static void digest_slice(buf *out, const range_tombstone *ranges, uint32_t n, bytes from, bytes to)
{
    for (uint32_t i = 0; i < n && (!to.p || bytes_cmp(ranges[i].start, to) <= 0); i++) {
        range_tombstone t = ranges[i];
        if (!cut(&t, from, to))
            continue;
        buf_u8(out, 't');
        buf_vbytes(out, t.start);
        buf_vbytes(out, t.end);
        buf_be64(out, (uint64_t)t.deletion.timestamp);
    }
}

static void digest_ranges(buf *out, const read_command *c, const partition *p, bool open, arena *a)
{
    bytes from, to;
    if (!p->n_ranges || !answered_region(c, p, open, &from, &to))
        return;
    range_tombstone *timeless = arena_array(a, range_tombstone, p->n_ranges);
    for (uint32_t i = 0; i < p->n_ranges; i++) {
        timeless[i] = p->ranges[i];
        timeless[i].deletion.local_s = 0;
    }
    uint32_t n, kept = 0;
    range_tombstone *ranges = ranges_normalize(timeless, p->n_ranges, p->deletion, a, &n);
    for (uint32_t i = 0; i < n; i++) {
        ranges[kept] = ranges[i];
        kept += cut(&ranges[kept], from, to);
    }
    if (c->n_slices == 0)
        digest_slice(out, ranges, kept, BYTES_NULL, BYTES_NULL);
    for (uint32_t i = 0, first = 0; i < c->n_slices; i++) {
        while (first < kept && bytes_cmp(ranges[first].end, c->slices[i].start) < 0)
            first++;
        digest_slice(out, ranges + first, kept - first, c->slices[i].start, c->slices[i].end);
    }
}

/* Appends a partition to the digest's input, and returns whether it has content. `open` says that
 * the answer has stopped in the middle of the partition. */
static bool digest_partition(digester *d, const partition *p, bool open)
{
    buf *out = &d->content;
    size_t before = out->n;
    buf_u8(out, 'p');
    buf_vbytes(out, p->key);
    buf_be64(out, (uint64_t)p->deletion.timestamp);
    size_t head = out->n;
    if (p->static_row && !row_is_empty(p->static_row)) {
        buf_u8(out, 's');
        digest_row(out, p->static_row, d->command);
    }
    for (uint32_t i = 0; i < p->n_rows; i++) {
        if (row_is_empty(p->rows[i]))
            continue;
        buf_u8(out, 'r');
        digest_row(out, p->rows[i], d->command);
    }
    digest_ranges(out, d->command, p, open, &d->scratch);
    if (out->n == head && deletion_is_none(p->deletion))
        out->n = before;
    return out->n > before;
}

/* Appends the end of a page to the digest's input, unless the content implies it. Replicas with
 * equal content may have stopped at different places, as where an index page ends at a stale entry.
 * The next read must not skip what only one of them has examined. */
static void digest_end(buf *out, const read_command *c, const read_result *r, bool has_content)
{
    const partition *p = &r->partitions[r->n_partitions - 1];
    const row *last = p->n_rows && !r->partition_finished ? p->rows[p->n_rows - 1] : NULL;
    const bool ends_at_content = has_content && !(last && row_is_empty(last));
    if (r->live_rows < c->limit || !ends_at_content)
        buf_u8(out, r->partition_finished ? 'f' : 'm');
    if (ends_at_content)
        return;
    buf_vbytes(out, p->key);
    buf_nullable(out, last ? last->clustering : BYTES_NULL);
}

void read_result_digest(const read_command *c, const read_result *r, uint8_t ret[16])
{
    digester d = {c};
    arena_init(&d.scratch, 1024);
    bool has_content = false;
    for (uint32_t i = 0; i < r->n_partitions; i++)
        has_content = digest_partition(
            &d, &r->partitions[i], r->more && !r->partition_finished && i + 1 == r->n_partitions);
    if (c->max_bytes & READ_END_TOLD && r->more && r->n_partitions)
        digest_end(&d.content, c, r, has_content);
    hash_xxh128(buf_view(&d.content), ret);
    buf_done(&d.content);
    arena_done(&d.scratch);
}
