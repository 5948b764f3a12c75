/* counter_merger.c: see counter_merger.h. A file is open only from its first key to its last. */
#include "storage/cassandra/counter_merger.h"

#include <stdlib.h>

#include "base/hash.h"
#include "base/vec.h"
#include "storage/cassandra/cassandra_reader.h"
#include "storage/cassandra/counters.h"
#include "storage/cassandra/cursor.h"

enum { INPUT_PIECE_BYTES = 4096 };

typedef struct input {
    const cassandra_file *file;
    cursor *cursor; /* NULL before its first key and after its last */
    bool ended;
    uint32_t checksum; /* of all of it, if another file has the same size */
    buf order;         /* the current partition's key, in the order of the files */
    arena arena;
    mutation piece;
    uint32_t taken; /* of its rows */
} input;

struct counter_merger {
    env *env;
    const table *table;
    refusal_handler refusals;
    partitioner partitioner;
    unsigned n;
    input *inputs;
    /* The current partition: */
    vec(input *) active; /* the inputs that have more of it */
    buf key;
    deletion deletion;
    arena statics_arena;
    row statics;
    /* The current call: */
    arena *arena;
    mutation *out;
    size_t size;
    err_info error;
};

static const row empty_row = {.live = {NO_TIMESTAMP, NO_TTL, NO_DELETION_TIME},
                              .deletion = {NO_TIMESTAMP, NO_DELETION_TIME}};

static void refuse_order(counter_merger *x, input *in)
{
    data_fail(&in->cursor->data, ERR_CORRUPT,
              "the keys are out of order, so the counters cannot be added up");
    cursor_result(in->cursor, &x->error);
}

static void close_input(input *in)
{
    in->cursor = cursor_close(in->cursor);
    arena_done(&in->arena);
    arena_init(&in->arena, 1024);
}

/* Reads the next piece. */
static void advance(counter_merger *x, input *in)
{
    if (!in->cursor)
        in->cursor = cursor_open(x->env, in->file, x->table, CURSOR_KEEP_CONTEXTS);
    in->cursor->piece.refusals = x->refusals;
    bool begins = !in->cursor->in_partition, first = !in->cursor->partition_at;
    arena_reset(&in->arena);
    in->taken = 0;
    if (!cursor_next(in->cursor, INPUT_PIECE_BYTES, &in->arena, &in->piece)) {
        cursor_result(in->cursor, &x->error);
        in->piece = (mutation){.deletion = DELETION_NONE};
        in->ended = true;
        close_input(in);
    } else if (begins) {
        bytes order = key_partition_prefix(x->partitioner, in->piece.key, &in->arena);
        if (!first && bytes_cmp(order, buf_view(&in->order)) <= 0)
            refuse_order(x, in);
        in->order.n = 0;
        buf_bytes(&in->order, order);
    }
}

/* ---- one row ---- */

static void gather(row *to, const row *from, arena *a)
{
    to->live = liveness_merge(to->live, from->live);
    to->deletion = deletion_max(to->deletion, from->deletion);
    for (uint32_t i = 0; i < from->n_cells; i++) {
        to->cells = arena_grow(a, to->cells, to->n_cells, sizeof *to->cells);
        to->cells[to->n_cells] = from->cells[i];
        to->cells[to->n_cells++].value = arena_copy(a, from->cells[i].value);
    }
}

/* By column, the newest first; a tombstone before what it covers. */
static int newest_first(const void *pa, const void *pb)
{
    const cell *a = pa, *b = pb;
    if (a->column != b->column)
        return a->column < b->column ? -1 : 1;
    if (a->timestamp != b->timestamp)
        return a->timestamp > b->timestamp ? -1 : 1;
    return (b->flags & CELL_TOMBSTONE) - (a->flags & CELL_TOMBSTONE);
}

/* Leaves one cell of each column. Increments from before a deletion do not count. */
static void add_up(row *r, deletion of_partition, arena *a)
{
    deletion deleted = deletion_max(r->deletion, of_partition);
    const cell *c = r->cells, *end = c + r->n_cells;
    bytes *contexts = arena_array(a, bytes, r->n_cells);
    if (r->n_cells)
        qsort(r->cells, r->n_cells, sizeof *c, newest_first);
    for (r->n_cells = 0; c < end;) {
        cell sum = *c;
        size_t n = 0;
        for (bool counts = true; c < end && c->column == sum.column; c++) {
            counts &= (c->flags & CELL_COUNTER) && !deletion_covers(deleted, c->timestamp);
            if (counts)
                contexts[n++] = c->value;
        }
        if (n)
            sum.value = contexts_merge(contexts, n, a);
        if (!deletion_covers(deleted, sum.timestamp))
            r->cells[r->n_cells++] = sum;
    }
}

/* ---- one partition ---- */

/* Takes all of a piece but its rows. */
static void absorb(counter_merger *x, const mutation *m)
{
    mutation *out = x->out;
    out->deletion = x->deletion = deletion_max(x->deletion, m->deletion);
    if (m->static_row)
        gather(&x->statics, m->static_row, &x->statics_arena);
    for (const range_tombstone *r = m->ranges; r < m->ranges + m->n_ranges; r++) {
        out->ranges = arena_grow(x->arena, out->ranges, out->n_ranges, sizeof *r);
        out->ranges[out->n_ranges++] = (range_tombstone){arena_copy(x->arena, r->start),
                                                         arena_copy(x->arena, r->end), r->deletion};
        x->size += sizeof *r + r->start.n + r->end.n;
    }
}

/* The input's next row in this partition, or NULL. */
static const row *peek(counter_merger *x, input *in)
{
    while (in->taken == in->piece.n_rows && in->cursor && in->cursor->in_partition) {
        advance(x, in);
        absorb(x, &in->piece);
    }
    return in->taken < in->piece.n_rows ? &in->piece.rows[in->taken] : NULL;
}

static bool begin_partition(counter_merger *x)
{
    for (input *in = x->inputs; in < x->inputs + x->n; in++) {
        if (in->ended)
            continue;
        int order =
            x->active.n ? bytes_cmp(buf_view(&in->order), buf_view(&x->active.p[0]->order)) : 0;
        if (order < 0)
            x->active.n = 0;
        if (order <= 0)
            vec_push(&x->active, in);
    }
    x->deletion = DELETION_NONE;
    x->statics = empty_row;
    arena_reset(&x->statics_arena);
    for (size_t i = 0; i < x->active.n; i++) {
        input *in = x->active.p[i];
        if (!in->cursor)
            advance(x, in);
        absorb(x, &in->piece);
        x->key.n = 0;
        buf_bytes(&x->key, in->piece.key);
    }
    return x->active.n;
}

static void end_partition(counter_merger *x)
{
    row *statics = arena_new(x->arena, row);
    *statics = empty_row;
    gather(statics, &x->statics, x->arena);
    add_up(statics, x->deletion, x->arena);
    x->out->static_row = row_is_empty(statics) ? NULL : statics;
    for (; x->active.n; x->active.n--)
        if (!x->error.code)
            advance(x, x->active.p[x->active.n - 1]);
}

/* False: the partition has no more rows. */
static bool merge_row(counter_merger *x)
{
    row sum = empty_row;
    for (size_t i = 0; i < x->active.n; i++) {
        const row *r = peek(x, x->active.p[i]);
        if (r && (!sum.clustering.p || bytes_cmp(r->clustering, sum.clustering) < 0))
            sum.clustering = r->clustering;
    }
    if (!sum.clustering.p)
        return false;
    sum.clustering = arena_copy(x->arena, sum.clustering);
    for (size_t i = 0; i < x->active.n; i++) {
        input *in = x->active.p[i];
        const row *r;
        for (; (r = peek(x, in)) && bytes_eq(r->clustering, sum.clustering); in->taken++)
            gather(&sum, r, x->arena);
        if (r && r->n_cells && bytes_cmp(r->clustering, sum.clustering) < 0)
            refuse_order(x, in);
    }
    for (uint32_t i = 0; i < sum.n_cells; i++)
        x->size += sizeof *sum.cells + sum.cells[i].value.n;
    x->size += sizeof sum + sum.clustering.n;
    add_up(&sum, x->deletion, x->arena);
    if (!row_is_empty(&sum)) {
        x->out->rows = arena_grow(x->arena, x->out->rows, x->out->n_rows, sizeof sum);
        x->out->rows[x->out->n_rows++] = sum;
    }
    return true;
}

int counter_merger_next(counter_merger *x, arena *a, mutation *ret, bool *ret_last, err_info *err)
{
    *ret = (mutation){.table = x->table->id, .deletion = DELETION_NONE};
    x->arena = a;
    x->out = ret;
    x->size = 0;
    if (!x->error.code && !x->active.n && !begin_partition(x))
        return ERR_EOF;
    ret->key = arena_copy(a, buf_view(&x->key));
    bool more = true;
    while (more && x->size <= CASSANDRA_PIECE_BYTES && !x->error.code)
        more = merge_row(x);
    if (!more && !x->error.code)
        end_partition(x);
    *ret_last = !more;
    if (x->error.code && err)
        *err = x->error;
    return x->error.code;
}

/* ---- opening ---- */

static uint32_t checksum_of(counter_merger *x, input *in)
{
    if (in->checksum)
        return in->checksum;
    data_file d;
    data_open(&d, x->env, in->file);
    while (data_ok(&d) && !data_at_end(&d))
        in->checksum = hash_crc32(in->checksum, data_take(&d, rd_left(&d.in) ? rd_left(&d.in) : 1));
    if (!data_ok(&d))
        x->error = d.error;
    data_close(&d);
    return in->checksum;
}

static bool is_copy(counter_merger *x, input *in)
{
    for (input *other = x->inputs; other < in; other++)
        if (other->file->bytes == in->file->bytes && checksum_of(x, other) == checksum_of(x, in))
            return true;
    return false;
}

/* Notes the file's first key, and closes it until the merge gets there. */
static void prepare(counter_merger *x, input *in)
{
    cursor *c = in->cursor = cursor_open(x->env, in->file, x->table, CURSOR_KEEP_CONTEXTS);
    partitioner p = x->partitioner;
    const char *name = c->statistics.partitioner;
    if (!name || !partitioner_from_name(name, &p) || (in > x->inputs && p != x->partitioner))
        data_refuse(&c->data, ERR_NOT_SUPPORTED,
                    "counters of Cassandra 2.0 can be added up only if Statistics.db names the "
                    "same known partitioner for all files of the table");
    x->partitioner = p;
    advance(x, in);
    close_input(in);
}

counter_merger *counter_merger_open(env *e, const cassandra_file *files, unsigned n, const table *t)
{
    counter_merger *x = xzalloc(sizeof *x);
    *x = (counter_merger){
        .env = e, .table = t, .refusals = refusals_ignored, .inputs = xzalloc(n * sizeof(input))};
    arena_init(&x->statics_arena, 1024);
    while (x->n < n && !x->error.code) {
        input *in = &x->inputs[x->n];
        in->file = &files[x->n++];
        arena_init(&in->arena, 1024);
        in->ended = is_copy(x, in);
        if (!in->ended)
            prepare(x, in);
    }
    x->refusals = (refusal_handler){0}; /* the first pieces are read again */
    return x;
}

void counter_merger_on_refusal(counter_merger *x, refusal_handler handler)
{
    x->refusals = handler;
}

counter_merger *counter_merger_close(counter_merger *x)
{
    if (!x)
        return NULL;
    for (input *in = x->inputs; in < x->inputs + x->n; in++) {
        cursor_close(in->cursor);
        buf_done(&in->order);
        arena_done(&in->arena);
    }
    free(x->inputs);
    vec_done(&x->active);
    buf_done(&x->key);
    arena_done(&x->statics_arena);
    free(x);
    return NULL;
}

uint64_t counter_merger_bytes(const counter_merger *x)
{
    uint64_t sum = 0;
    for (const input *in = x->inputs; in < x->inputs + x->n; in++)
        sum += in->ended ? in->file->bytes : in->cursor ? in->cursor->data.stored_end : 0;
    return sum;
}
