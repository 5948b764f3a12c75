/* cassandra_reader.c: see cassandra_reader.h. A position is the offset of a partition in the
 * content of one file, or the number of merged partitions before it. */
#include "storage/cassandra/cassandra_reader.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "storage/cassandra/counter_merger.h"
#include "storage/cassandra/counters.h"
#include "storage/cassandra/cursor.h"

struct cassandra_reader {
    cursor *cursor; /* or: */
    counter_merger *merger;
    uint64_t merged, merged_rows; /* merged: partitions that have ended */
    uint64_t partitions;
    bool counted; /* the current partition is among them */
};

static bool row_has_local(const row *r)
{
    for (uint32_t i = 0; r && i < r->n_cells; i++)
        if ((r->cells[i].flags & CELL_COUNTER) && context_has_local(r->cells[i].value))
            return true;
    return false;
}

/* A damaged file of Cassandra 2.0 is taken to have some: the others alone would count wrong. */
static bool file_has_local(env *e, const cassandra_file *f, const table *t)
{
    cursor *c = cursor_open(e, f, t, CURSOR_KEEP_CONTEXTS | CURSOR_PEEK);
    arena a;
    arena_init(&a, 4096);
    bool found = c->data.format == FORMAT_J;
    for (mutation m; !found && cursor_next(c, CASSANDRA_PIECE_BYTES, &a, &m); arena_reset(&a)) {
        found = row_has_local(m.static_row);
        for (uint32_t i = 0; i < m.n_rows; i++)
            found |= row_has_local(&m.rows[i]);
    }
    arena_done(&a);
    cursor_close(c);
    return found;
}

bool cassandra_must_merge(env *e, const cassandra_file *files, unsigned n, const table *t)
{
    for (unsigned i = 0; n > 1 && table_is_counter(t) && i < n; i++)
        if (file_has_local(e, &files[i], t))
            return true;
    return false;
}

static int next_piece(cassandra_reader *r, arena *a, mutation *ret, bool *ret_last, err_info *err)
{
    if (r->merger) {
        int result = counter_merger_next(r->merger, a, ret, ret_last, err);
        r->merged += result == 0 && *ret_last;
        return result;
    }
    if (!cursor_next(r->cursor, CASSANDRA_PIECE_BYTES, a, ret))
        return data_ok(&r->cursor->data) ? ERR_EOF : cursor_result(r->cursor, err);
    *ret_last = !r->cursor->in_partition;
    return 0;
}

static int skip_merged(cassandra_reader *r, uint64_t partitions, err_info *err)
{
    arena a;
    arena_init(&a, 4096);
    int result = 0;
    bool last;
    for (mutation m; result == 0 && r->merged < partitions; arena_reset(&a))
        result = next_piece(r, &a, &m, &last, err);
    arena_done(&a);
    return result == ERR_EOF ? err_set(err, ERR_INVALID, "Cannot resume past the end") : result;
}

/* NOLINTNEXTLINE(readability-function-size): not on the path of a request */
int cassandra_open(env *e, const cassandra_file *files, unsigned n, const table *t, uint64_t resume,
                   cassandra_reader **ret, err_info *err)
{
    cassandra_reader *r = xzalloc(sizeof *r);
    int result;
    if (n == 1) {
        r->cursor = cursor_open(e, files, t, 0);
        data_seek(&r->cursor->data, resume);
        r->cursor->partition_at = resume;
        result = cursor_result(r->cursor, err);
    } else {
        r->merger = counter_merger_open(e, files, n, t);
        result = skip_merged(r, resume, err);
    }
    if (result < 0)
        cassandra_close(r);
    else
        *ret = r;
    return result;
}

cassandra_reader *cassandra_close(cassandra_reader *r)
{
    if (!r)
        return NULL;
    cursor_close(r->cursor);
    counter_merger_close(r->merger);
    free(r);
    return NULL;
}

void cassandra_on_refusal(cassandra_reader *r, refusal_handler handler)
{
    if (r->cursor)
        r->cursor->piece.refusals = handler;
    else
        counter_merger_on_refusal(r->merger, handler);
}

static bool is_empty(const mutation *m)
{
    return deletion_is_none(m->deletion) && !m->static_row && !m->n_rows && !m->n_ranges;
}

int cassandra_next(cassandra_reader *r, arena *a, mutation *ret, err_info *err)
{
    /* Any number of partitions may have only dropped columns: they must not fill the arena. */
    arena own, *into = a;
    arena_init(&own, 1024);
    int result;
    bool last = false;
    while ((result = next_piece(r, into, ret, &last, err)) == 0 && is_empty(ret)) {
        r->counted &= !last;
        arena_reset(into = &own);
    }
    if (into == &own)
        arena_adopt(a, &own);
    arena_done(&own);
    if (result < 0)
        return result;
    r->partitions += !r->counted;
    r->counted = !last;
    r->merged_rows += ret->n_rows;
    return 0;
}

cassandra_progress cassandra_progress_of(const cassandra_reader *r)
{
    const cursor *c = r->cursor;
    if (c)
        return (cassandra_progress){c->data.stored_end, c->partition_at,        r->partitions,
                                    c->piece.rows,      c->piece.dropped_cells, c->piece.key_cells};
    return (cassandra_progress){counter_merger_bytes(r->merger), r->merged, r->partitions,
                                r->merged_rows};
}

int cassandra_verify(env *e, const cassandra_file *f, err_info *err)
{
    data_file d;
    statistics unused;
    arena a;
    arena_init(&a, 4096);
    data_open(&d, e, f);
    statistics_read(&d, &a, &unused);
    data_check_all(&d);
    if (err && !data_ok(&d))
        *err = d.error;
    data_close(&d);
    arena_done(&a);
    return d.error.code;
}
