/* The rows that an index names are scattered over the table, and each read may wait for the disk.
 * So once a read has waited, several are read at once, on all workers. Until then they are read one
 * after the other, which lets neighbors share their blocks. */
#include <stdatomic.h>
#include <sys/param.h>

#include "coordinator/derived/index/index_rows.h"
#include "runtime/rare_path.h"

enum {
    LANES = 16, /* concurrent reads */
    SHARE = 4,  /* rows that justify another lane */
};

typedef struct lane {
    arena arena;
    err_info err;
    int code;
} lane;

typedef struct rows_read {
    coordinator *c;
    request *rq;
    const read_command *cmd;
    index_row *rows;
    uint32_t n;
    size_t room;
    _Atomic uint32_t next; /* the next row to read */
    atomic_size_t used;
    unsigned n_lanes;
    lane *lanes;
} rows_read;

typedef struct lane_call {
    rows_read *x;
    lane *lane;
    env *env;
} lane_call;

static bool follows_in_partition(const rows_read *x, const index_row *row)
{
    return row > x->rows && bytes_eq(row[-1].at.key, row->at.key);
}

/* The static row may be large, so only the first row of a partition is read with it. */
static int co_fn read_one(const rows_read *x, request *rq, row_cursors *cursors, index_row *row)
{
    read_command own = index_base_command(x->cmd);
    own.cursors = x->cmd->reversed ? NULL : cursors;
    cursors->found = row->stored;
    own.with_static = own.with_static && !follows_in_partition(x, row);
    clustering_slice one = slice_of_row(row->at.clustering, rq->arena);
    own.key = row->at.key;
    own.slices = &one;
    own.n_slices = 1;
    own.limit = own.partition_limit = UINT32_MAX;
    own.resume_key = own.resume_clustering = BYTES_NULL;
    return storage_read(x->c->storage, rq, &own, &row->found);
}

/* Rows are taken in order, so those that were read are the first ones. */
static void co_fn lane_read(void *arg)
{
    const lane_call *call = arg;
    rows_read *x = call->x;
    lane *l = call->lane;
    request own = *x->rq;
    own.env = call->env;
    own.arena = &l->arena;
    own.err = &l->err;
    row_cursors cursors = {0};
    while (l->code == 0 && atomic_load(&x->used) < x->room) {
        uint32_t i = atomic_fetch_add(&x->next, 1);
        if (i >= x->n)
            break;
        size_t before = l->arena.used;
        l->code = read_one(x, &own, &cursors, &x->rows[i]);
        atomic_fetch_add(&x->used, l->arena.used - before);
    }
    row_cursors_done(&cursors);
}

/* The caller's worker gets its lane last, because that lane runs without yielding through all reads
 * that need no disk. */
static void co_fn lane_run(void *arg, unsigned i)
{
    rows_read *x = arg;
    env *from = x->rq->env, *to = from->peers[(from->worker + 1 + i) % from->workers];
    lane_call call = {x, &x->lanes[i], to};
    if (to == from)
        lane_read(&call);
    else if (atomic_load(&x->next) < x->n)
        env_call(from, to, lane_read, &call);
}

static int lanes_end(rows_read *x)
{
    int r = 0;
    for (unsigned i = 0; i < x->n_lanes; i++) {
        lane *l = &x->lanes[i];
        arena_adopt(x->rq->arena, &l->arena);
        if (r == 0 && l->code < 0)
            *x->rq->err = l->err;
        r = r < 0 ? r : l->code;
    }
    return r;
}

/* Gives the other rows of each partition the static row that was read with its first. */
static void share_static_rows(const rows_read *x, uint32_t n)
{
    row *shared = NULL;
    for (const index_row *at = x->rows; at < x->rows + n; at++) {
        partition *p = at->found->n_partitions ? at->found->partitions : NULL;
        if (!follows_in_partition(x, at))
            shared = p ? p->static_row : NULL;
        else if (p)
            p->static_row = shared;
    }
}

static int co_fn read_in_lanes(rows_read *x)
{
    request *rq = x->rq;
    x->n_lanes = MIN((x->n - x->next) / SHARE + 1, LANES);
    x->lanes = arena_array(rq->arena, lane, x->n_lanes);
    for (unsigned i = 0; i < x->n_lanes; i++)
        arena_init(&x->lanes[i].arena, 4 << 10);
    env_each(rq->env, x->n_lanes, x->n_lanes, lane_run, x);
    return lanes_end(x);
}

/* Reads rows one after the other until a read has waited for the disk. The worker's clock shows a
 * wait, because it advances only between loop iterations. Unlike lane_read it runs alone, so it
 * needs no atomics and keeps the reader's cursors. */
static int co_fn read_until_wait(rows_read *x, index_reader *by)
{
    request *rq = x->rq;
    const int64_t began_us = env_mono_us(rq->env);
    const size_t used_before = rq->arena->used;
    uint32_t n = 0;
    int r = 0;
    while (r == 0 && n < x->n && rq->arena->used - used_before < x->room &&
           (!by->has_waited || x->n - n < SHARE)) {
        r = read_one(x, rq, &by->cursors, &x->rows[n++]);
        by->has_waited |= env_mono_us(rq->env) != began_us;
    }
    x->next = n;
    x->used = rq->arena->used - used_before;
    return r;
}

int co_fn index_read_rows(index_reader *by, const index_query *q, index_rows *rows, size_t room)
{
    rows_read x = {q->c, q->rq, q->cmd, rows->p + rows->read, rows->n - rows->read, room};
    by->has_waited |= SURPRISE("the rows of an index are read in lanes");
    int r = read_until_wait(&x, by);
    if (r == 0 && x.next < x.n && x.used < room)
        r = read_in_lanes(&x);
    const uint32_t n = MIN(x.next, x.n);
    rows->read += n;
    if (r == 0 && q->cmd->with_static)
        share_static_rows(&x, n);
    return r;
}
