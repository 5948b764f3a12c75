/* cursor.c: see cursor.h. */
#include "storage/cassandra/cursor.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "model/schema/column_types.h"
#include "storage/cassandra/source_table.h"

enum { NO_PARTITION_DELETION = 0x80 };

/* Compares what only the source's schema says of a file with the table. */
static void check_source(cursor *c, const source_table *source)
{
    const table *t = c->piece.table;
    err_info why;
    int r = column_types_check(t, source->columns, MATCH_NAMES, &c->arena, &why);
    if (r == 0 && c->data.format < FORMAT_M)
        r = column_types_check(t, source->columns, MATCH_VALUES, &c->arena, &why);
    if (r < 0)
        data_refuse(&c->data, r, "%s", why.text);
}

static cursor *cursor_new(env *e, const cassandra_file *f, const table *t, unsigned flags)
{
    cursor *c = xzalloc(sizeof *c);
    arena_init(&c->arena, 4096);
    arena_init(&c->item, 1024);
    arena_init(&c->range, 256);
    data_open(&c->data, e, f);
    piece_init(&c->piece, &c->data, t);
    c->piece.lenient = flags & CURSOR_LENIENT;
    c->piece.keep_contexts = flags & CURSOR_KEEP_CONTEXTS;
    if (flags & CURSOR_PEEK)
        c->piece.refusals = refusals_ignored;
    statistics_read(&c->data, &c->arena, &c->statistics);
    if (data_ok(&c->data) && f->source)
        check_source(c, f->source);
    if (data_ok(&c->data) && c->data.format >= FORMAT_M)
        rows_open(c);
    if (data_ok(&c->data))
        piece_find_orders(&c->piece, &c->statistics, &c->arena);
    return c;
}

cursor *cursor_open(env *e, const cassandra_file *f, const table *t, unsigned flags)
{
    cursor *trial = cursor_new(e, f, t, flags);
    if (!data_ok(&trial->data) || !rows_in_doubt(trial))
        return trial;
    trial->piece.refusals = refusals_ignored;
    arena a;
    arena_init(&a, 4096);
    for (mutation m; rows_in_doubt(trial) && cursor_next(trial, 0, &a, &m);)
        arena_reset(&a);
    arena_done(&a);
    cursor *c = cursor_new(e, f, t, flags);
    if (data_ok(&c->data) && !data_ok(&trial->data) && rows_in_doubt(trial))
        rows_assume_unfrozen(c);
    cursor_close(trial);
    return c;
}

cursor *cursor_close(cursor *c)
{
    if (!c)
        return NULL;
    data_close(&c->data);
    piece_done(&c->piece);
    arena_done(&c->arena);
    arena_done(&c->item);
    arena_done(&c->range);
    buf_done(&c->key);
    buf_done(&c->path);
    free(c);
    return NULL;
}

static deletion read_partition_deletion(cursor *c)
{
    data_file *d = &c->data;
    if (d->format < FORMAT_O) {
        uint32_t local_s = (uint32_t)data_number(d, 4);
        return piece_deletion(&c->piece, (int64_t)data_number(d, 8), local_s);
    }
    uint64_t first = data_number(d, 1);
    if (first == NO_PARTITION_DELETION)
        return DELETION_NONE;
    int64_t timestamp = (int64_t)(first << 56 | data_number(d, 7));
    return piece_deletion(&c->piece, timestamp, (uint32_t)data_number(d, 4));
}

bool cursor_next(cursor *c, size_t limit, arena *a, mutation *ret)
{
    data_file *d = &c->data;
    bool begins = !c->in_partition;
    if (!data_ok(d) || (begins && data_at_end(d)))
        return false;
    if (begins) {
        c->partition_at = data_offset(d);
        c->key.n = 0;
        buf_bytes(&c->key, data_take(d, data_number(d, 2)));
    }
    piece_begin(&c->piece, buf_view(&c->key), a, ret);
    if (begins)
        piece_begin_partition(&c->piece, read_partition_deletion(c));
    c->in_partition = true;
    while (data_ok(d) && c->in_partition && c->piece.size <= limit)
        c->in_partition = c->rows ? rows_step(c) : cells_step(c);
    if (data_ok(d))
        piece_end(&c->piece);
    if (!data_ok(d))
        return false;
    if (!c->in_partition)
        c->partition_at = data_offset(d);
    return true;
}

int cursor_result(const cursor *c, err_info *err)
{
    if (err && !data_ok(&c->data))
        *err = c->data.error;
    return c->data.error.code;
}
