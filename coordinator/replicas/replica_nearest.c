#include "coordinator/replicas/replica_nearest.h"

#include "coordinator/holdings/holdings.h"
#include "coordinator/proposals/uncommitted.h"
#include "runtime/trace.h"
#include "storage/format/entry.h"
#include "storage/vector/vector.h"

typedef struct local_search {
    coordinator *c;
    request *rq;
    const nearest_command *cmd;
    nearest_visitor visitor;
    float *room;
    arena scratch; /* of one candidate */
    unsigned reads;
} local_search;

static bytes row_bound(bytes prefix, bytes clustering, arena *a)
{
    static const uint8_t part = PART_ROW;
    return arena_join(a, arena_join(a, prefix, bytes_of(&part, 1)), clustering);
}

static key_range searched_range(const nearest_command *cmd, arena *a)
{
    const read_command *c = &cmd->rows;
    if (!c->key.p)
        return (key_range){c->from, c->to};
    bytes prefix = key_partition_prefix(c->partitioner, c->key, a);
    if (cmd->is_static || !c->n_slices)
        return (key_range){prefix, arena_join(a, prefix, BYTES_LIT("\xff"))};
    return (key_range){row_bound(prefix, c->slices[0].start, a),
                       row_bound(prefix, c->slices[c->n_slices - 1].end, a)};
}

/* Returns false if the command does not select the row with this storage key. */
static bool candidate_at(const nearest_command *cmd, bytes key, arena *a, candidate *ret)
{
    bytes prefix, rest;
    if (entry_part(cmd->rows.partitioner, key, &prefix, &rest) !=
        (cmd->is_static ? PART_STATIC : PART_ROW))
        return false;
    ret->key = key_decode_partition(cmd->rows.partitioner, key, a);
    ret->clustering = cmd->is_static ? BYTES_NULL : rest;
    return cmd->is_static || read_command_selects(&cmd->rows, rest);
}

/* The index sees only one memtable or SSTable at a time, so the score comes from the merged row. */
static int co_fn check_candidate(void *arg, bytes key, float *ret_score)
{
    local_search *x = arg;
    request own = *x->rq;
    candidate found;
    read_result *now;
    own.arena = &x->scratch;
    arena_reset(own.arena);
    if (!candidate_at(x->cmd, key, own.arena, &found))
        return 0;
    read_command one = candidate_command(x->cmd, &found, own.arena);
    if (x->cmd->is_static) {
        one.static_only = true;
        one.n_slices = 0;
    }
    x->reads++;
    int r = storage_read(x->c->storage, &own, &one, &now);
    if (r < 0 || !now->n_partitions)
        return r;
    const partition *p = now->partitions;
    if (!nearest_score(x->cmd, p, p->n_rows ? p->rows[0] : NULL, x->room, &found.score))
        return 0;
    *ret_score = found.score;
    return x->visitor.visit(x->visitor.arg, &found, p);
}

int co_fn replica_find_nearest(coordinator *c, request *rq, const nearest_command *cmd,
                               consistency cl, nearest_visitor visitor)
{
    local_search x = {c, rq, cmd, visitor, arena_array(rq->arena, float, cmd->dimension)};
    key_range range = searched_range(cmd, rq->arena);
    if (range.from.p && range.to.p && bytes_cmp(range.from, range.to) >= 0)
        return 0;
    int r = uncommitted_resolve(c, rq, &cmd->rows.table, cmd->rows.key, cl);
    if (r == 0)
        r = holdings_check_read(c, rq, &cmd->rows);
    if (r < 0)
        return r;
    arena_init(&x.scratch, 16 << 10);
    r = storage_find_nearest(
        c->storage, rq,
        &(vector_query){.table = cmd->rows.table,
                        .index = {cmd->column, cmd->dimension, cmd->similarity},
                        .vector = cmd->vector,
                        .count = cmd->rows.limit,
                        .ranges = &range,
                        .n_ranges = 1,
                        .check = check_candidate,
                        .arg = &x});
    arena_done(&x.scratch);
    TRACE(rq, "Searched the vector index for %u rows and read %u", cmd->rows.limit, x.reads);
    if (r == ERR_IO || r == ERR_CORRUPT)
        log_warn(rq->env->log, "A local vector search failed: %s", rq->err->text);
    return r < 0 ? r : holdings_check_read(c, rq, &cmd->rows); /* rows may be discarded meanwhile */
}

/* ---- for a coordinator ---- */

typedef struct listing {
    arena *arena;
    candidates found;
} listing;

static int list_candidate(void *arg, const candidate *found, const partition *p)
{
    listing *l = arg;
    candidate kept = {found->score, arena_copy(l->arena, found->key),
                      arena_copy(l->arena, found->clustering)};
    (void)p;
    candidates_add(&l->found, kept, l->arena);
    return 1;
}

int co_fn replica_handle_nearest(void *arg, request *rq, const message *q, buf *reply)
{
    coordinator *c = arg;
    nearest_command cmd;
    listing l = {rq->arena};
    int r = nearest_command_decode(q->body, rq->arena, &cmd, rq->err);
    if (r == 0 && cmd.rows.partitioner != c->info->partitioner)
        r = err_set(rq->err, ERR_PROTOCOL, "the read request uses a different partitioner");
    if (r == 0)
        r = replica_find_nearest(c, rq, &cmd, q->cl, (nearest_visitor){list_candidate, &l});
    if (r < 0)
        return r;
    candidates_sort(&l.found);
    if (l.found.n > cmd.rows.limit)
        l.found.n = cmd.rows.limit;
    candidates_encode(&l.found, reply);
    return 0;
}
