/* Reads over a range of the ring. It is cut into pieces where the replicas change, as far as the
 * answer needs. Neighbors are one piece as long as enough live replicas hold them all.
 *
 * The pieces that are likely to be needed are read at the same time. If they are many, those with
 * the same replicas form a group, which is one read. So the number of requests depends on the
 * number of nodes, not on their tokens.
 *
 * Both kinds of merging can leave a read without a spare replica. That is allowed only if its
 * replicas look healthy. If one of them is slow or fails nevertheless, the rest of the range is cut
 * again, so that every read keeps a spare. */
#include <sys/param.h>

#include "base/must.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/read/read.h"
#include "gossip/messaging.h"
#include "gossip/releases.h"
#include "runtime/rare_path.h"
#include "runtime/trace.h"

enum {
    GROUPED_MIN = 5,     /* fewer pieces are read one by one */
    GROUPED_GROWTH = 64, /* of the number of pieces, from one round to the next */
    GROUPS_MAX = 1024,
    GROUPS_OF_FULL_SIZE = 8, /* more share the bytes of so many */
    GROUP_BYTES_MIN = 64 << 10,
    GROUP_ROWS_MIN = 16
};

typedef struct piece {
    bytes from, to; /* storage keys; null: the ring's end */
    unsigned token; /* the index of the piece's first token */
    read_command command;
    replicated_read read;
    read_result *result;
    /* Of a group: its pieces. */
    range_set only;
    key_range *ranges;
} piece;

typedef struct range_read {
    coordinator *c;
    request *rq;
    const read_request *q;
    replica_plan common; /* the input of each piece's plan */
    ring *ring;
    unsigned next; /* the token that the next piece begins with; beyond n_tokens: none is left */
    bytes at;      /* where it begins */
    bytes resume;  /* the partition to go on with, as a storage key; null: none */
    unsigned n_pieces;
    piece *pieces;      /* that are read now */
    unsigned failed_at; /* the first of them that cannot be read; n_pieces: none */
    int failed;         /* why */
    read_result *out;
    uint32_t cap;
    size_t used_before; /* of the arena */
    unsigned read;      /* pieces so far */
    bool may_group;
    bool keeps_spares; /* a read without a spare replica has given up */
} range_read;

/* ---- where to begin ---- */

/* The storage key of the partition at which the read resumes; null on its first page. */
static bytes resume_prefix(const ring *r, const read_command *cmd, arena *a)
{
    return cmd->resume_key.p ? key_partition_prefix(r->partitioner, cmd->resume_key, a)
                             : BYTES_NULL;
}

unsigned read_first_token(const ring *r, const read_command *cmd, arena *a)
{
    bytes start = resume_prefix(r, cmd, a);
    if (!start.p || (cmd->from.p && bytes_cmp(start, cmd->from) < 0))
        start = cmd->from;
    unsigned low = 0, high = r->n_tokens;
    while (start.p && low < high) {
        unsigned middle = (low + high) / 2;
        if (bytes_cmp(ring_bound(r, middle, a), start) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void range_begin(range_read *x)
{
    const read_command *c = x->q->command;
    arena *a = x->rq->arena;
    x->resume = resume_prefix(x->ring, c, a);
    x->next = read_first_token(x->ring, c, a);
    x->at = x->next ? ring_bound(x->ring, x->next - 1, a) : BYTES_NULL;
}

/* ---- cutting ---- */

static int plan_token(range_read *x, request *rq, unsigned token, replica_plan *ret)
{
    const ring *r = x->ring;
    *ret = x->common;
    return plan_make(ret, rq, r->n_tokens ? r->tokens[token % r->n_tokens].token : BYTES_EMPTY);
}

/* Lists the replicas that a read can rely on. A replica that has yet to fetch ranges may refuse the
 * read, and is omitted. */
static unsigned list_usable(const replica_plan *p, uint16_t *out)
{
    unsigned all = plan_read_order(p, out), n = 0;
    for (unsigned i = 0; i < all; i++)
        if (!p->ring->endpoints[out[i]].is_owed)
            out[n++] = out[i];
    return n;
}

static bool are_healthy(const range_read *x, const uint16_t *replicas, unsigned n)
{
    env *e = x->rq->env;
    const proximity *p = current_proximity(x->c, e);
    for (const uint16_t *at = replicas; at < replicas + n; at++)
        if (replica_is_impaired(x->c, e, x->ring, *at) || proximity_is_silent(p, x->ring, *at) ||
            read_lacks_index(&x->ring->endpoints[*at], x->q->command) ||
            (*at != x->ring->local &&
             !messaging_is_connected(x->c->messaging, e, x->ring->endpoints[*at].address)))
            return false;
    return true;
}

/* Restricts `read` to the usable replicas that also hold the range of `with`, so that one read can
 * cover both. Returns false if they are too few, or if the read would lose a spare replica that it
 * may need. */
static bool hold_both(const range_read *x, replicated_read *read, const replicated_read *with)
{
    replica_plan *p = &read->plan;
    const replica_plan *other = &with->plan;
    uint16_t both[RING_NODES_MAX], usable[RING_NODES_MAX];
    unsigned n = 0, counted;
    for (unsigned i = 0; i < p->n; i++) {
        const endpoint *e = &p->ring->endpoints[p->replicas[i]];
        if (e->alive && !e->is_owed && replicas_contain(other->replicas, other->n, p->replicas[i]))
            both[n++] = p->replicas[i];
    }
    if (!plan_enough(p, both, n, &counted))
        return false;
    replica_plan merged = *p;
    merged.replicas = both;
    merged.n = n;
    const unsigned most = MAX(list_usable(p, usable), list_usable(other, usable));
    const unsigned kept = list_usable(&merged, usable);
    const bool loses_spares = counted == p->need && kept < most;
    if (loses_spares && (x->keeps_spares || !are_healthy(x, usable, kept)))
        return false;
    read->omits_spares |= loses_spares || with->omits_spares;
    if (n < p->n) {
        uint16_t *list = arena_array(x->rq->arena, uint16_t, n);
        memcpy(list, both, n * sizeof *list);
        p->replicas = list;
        p->n = n;
    }
    return true;
}

/* a < b where null is the end of the ring. */
static bool ends_before(bytes a, bytes b)
{
    return a.p && (!b.p || bytes_cmp(a, b) < 0);
}

/* ERR_UNAVAILABLE: too few of its replicas live. */
static int piece_next(range_read *x, piece *p)
{
    err_info ignored;
    request trial = *x->rq;
    trial.err = &ignored;
    replica_plan *plan = &p->read.plan;
    replicated_read more = {0};
    int r = plan_token(x, x->rq, x->next, plan);
    if (r < 0)
        return r;
    p->from = x->at;
    p->token = x->next;
    p->to = ring_bound(x->ring, x->next++, x->rq->arena);
    if (plan->n == x->ring->n_endpoints) { /* everybody has everything */
        x->next = x->ring->n_tokens + 1;
        p->to = BYTES_NULL;
    }
    while (x->next <= x->ring->n_tokens && ends_before(p->to, x->q->command->to) &&
           plan_token(x, &trial, x->next, &more.plan) == 0 && hold_both(x, &p->read, &more))
        p->to = ring_bound(x->ring, x->next++, x->rq->arena);
    x->at = p->to;
    return 0;
}

static bool range_is_over(const range_read *x)
{
    return x->next > x->ring->n_tokens || (x->next && !ends_before(x->at, x->q->command->to));
}

/* The command for one piece. */
static void piece_narrow(range_read *x, piece *p)
{
    const read_command *c = x->q->command;
    read_command *own = &p->command;
    *own = *c;
    if (p->from.p && (!c->from.p || bytes_cmp(p->from, c->from) > 0))
        own->from = p->from;
    if (ends_before(p->to, c->to))
        own->to = p->to;
    if (x->resume.p && p->from.p && bytes_cmp(x->resume, p->from) < 0) {
        own->resume_key = own->resume_clustering = BYTES_NULL;
        own->resume_partition_rows = 0;
    }
    if (c->max_tombstones && (x->n_pieces || x->out->range_ended))
        own->max_tombstones += c->tombstones_before; /* they were met in an earlier piece */
    if (c->limit != UINT32_MAX)
        own->limit = c->limit - x->out->live_rows;
}

/* ---- reading ---- */

/* What cannot be read matters only if the pieces before it are not enough. */
static void co_fn piece_read(void *arg, unsigned i)
{
    range_read *x = arg;
    piece *p = &x->pieces[i];
    err_info err = {0};
    request rq = *x->rq;
    rq.err = &err;
    int r = i < x->failed_at ? read_replicated(x->c, &rq, &p->read, &p->result) : 0;
    if (r < 0 && i < x->failed_at) {
        x->failed_at = i;
        x->failed = r;
        *x->rq->err = err;
    }
}

static void range_append(range_read *x, const read_result *r)
{
    read_result *out = x->out;
    if (out->n_partitions + r->n_partitions > x->cap) {
        x->cap = (out->n_partitions + r->n_partitions) * 2;
        partition *more = arena_array(x->rq->arena, partition, x->cap);
        if (out->n_partitions)
            memcpy(more, out->partitions, out->n_partitions * sizeof *more);
        out->partitions = more;
    }
    if (r->n_partitions)
        memcpy(out->partitions + out->n_partitions, r->partitions,
               r->n_partitions * sizeof *r->partitions);
    out->n_partitions += r->n_partitions;
    out->live_rows += r->live_rows;
    uint32_t before = out->range_ended ? x->q->command->tombstones_before : 0;
    if (r->tombstones >
        before + out->tombstones) /* each token range has the thresholds to itself */
        out->tombstones = r->tombstones - before;
    out->range_ended |= !r->more;
    out->differed |= r->differed;
    out->more = r->more;
    out->partition_finished = r->partition_finished;
}

static bool range_is_full(const range_read *x)
{
    return x->out->more || (x->out->n_partitions && x->out->live_rows >= x->q->command->limit);
}

/* Each piece keeps to max_bytes, and no further ones are begun once a few times that was read. */
static bool range_is_large(const range_read *x)
{
    uint64_t most = x->q->command->max_bytes;
    return most && x->out->n_partitions &&
           (x->rq->arena->used - x->used_before >= 2 * most ||
            SURPRISE("a scan returns before it has read all token ranges"));
}

/* As many as the rows found so far let expect to be needed. At first it is one, and it grows by at
 * most this factor. */
static unsigned pieces_wanted(const range_read *x, unsigned growth)
{
    uint64_t most = (uint64_t)growth * x->read + 1, rows = x->out->live_rows;
    uint64_t left = x->q->command->limit - rows;
    return (unsigned)MIN(rows ? left * x->read / rows + 1 : most, most);
}

/* The answer ends with the last row taken. There may be others behind it also where the replicas
 * that were asked for it know of none. */
static void range_end(range_read *x)
{
    x->out->partition_finished |= !x->out->more;
    x->out->more = true;
}

/* What was read beyond the limit is read again when it is asked for. */
static int co_fn piece_take(range_read *x, unsigned i)
{
    piece *p = &x->pieces[i];
    uint32_t limit = x->q->command->limit, left = limit - x->out->live_rows;
    if (i < x->failed_at && limit != UINT32_MAX && p->result->live_rows > left) {
        REACHED("a token range is read again with a lower limit");
        p->command.limit = left;
        piece_read(x, i);
    }
    if (i >= x->failed_at)
        return x->failed;
    range_append(x, p->result);
    return 0;
}

/* Those that follow the first may never be needed, so their replicas need not live yet. */
static int range_cut(range_read *x, unsigned n)
{
    int r = 0;
    for (x->n_pieces = 0; x->n_pieces < n && !range_is_over(x); x->n_pieces++) {
        piece *p = &x->pieces[x->n_pieces];
        p->read = (replicated_read){.request = x->q, .command = &p->command};
        r = piece_next(x, p);
        if (r < 0)
            break;
        piece_narrow(x, p);
    }
    x->failed_at = x->n_pieces;
    return x->n_pieces ? 0 : r;
}

/* Whether the first failed subrange of the scan was cancelled because its read had no spare replica
 * to ask. */
static bool has_given_up(const range_read *x)
{
    return x->failed_at < x->n_pieces && x->failed == ERR_CANCELLED &&
           x->pieces[x->failed_at].read.omits_spares;
}

/* Makes the scan continue at the subrange `from`, with a spare replica for every read. */
static void cut_again(range_read *x, const piece *from)
{
    REACHED("a scan is cut again to have spare replicas");
    x->keeps_spares = true;
    x->next = from->token;
    x->at = from->from;
}

static int co_fn range_read_some(range_read *x, unsigned n)
{
    int r = range_cut(x, n);
    if (r == 0)
        env_each(x->rq->env, x->n_pieces, READS_AT_ONCE, piece_read, x);
    for (unsigned i = 0; i < x->n_pieces && r == 0 && !range_is_full(x); i++)
        r = piece_take(x, i);
    x->read += x->n_pieces;
    if (r == 0 || !has_given_up(x))
        return r;
    cut_again(x, &x->pieces[x->failed_at]);
    return 0;
}

/* ---- groups ---- */

/* Adds a piece to the first group with which it shares enough replicas, or to a new one. False:
 * there are too many groups. */
static bool join_group(range_read *x, const piece *p)
{
    arena *a = x->rq->arena;
    piece *g = x->pieces;
    while (g < x->pieces + x->n_pieces && !hold_both(x, &g->read, &p->read))
        g++;
    if (g == x->pieces + x->n_pieces) {
        if (x->n_pieces == GROUPS_MAX)
            return false;
        x->pieces = arena_grow(a, x->pieces, x->n_pieces, sizeof *g);
        g = &x->pieces[x->n_pieces++];
        *g = *p;
    }
    g->ranges = arena_grow(a, g->ranges, g->only.n, sizeof *g->ranges);
    g->ranges[g->only.n++] = (key_range){p->command.from, p->command.to};
    g->command.to = p->command.to;
    return true;
}

/* Cuts up to n pieces, and returns how many. It stops before one that is unavailable. */
static unsigned co_fn cut_groups(range_read *x, unsigned n)
{
    unsigned cut = 0;
    x->pieces = NULL;
    x->n_pieces = 0;
    for (; cut < n && !range_is_over(x); cut++) {
        piece p = {.read.request = x->q};
        if (piece_next(x, &p) < 0)
            break;
        piece_narrow(x, &p);
        if (!join_group(x, &p)) {
            x->next = p.token;
            x->at = p.from;
            break;
        }
        if (cut % READS_AT_ONCE == 0)
            env_yield_if_due(x->rq->env);
    }
    return cut;
}

/* The groups' pieces alternate, so each gets twice its share of the rows. One that has more than
 * that ends the answer early, and the caller resumes. */
static void limit_group(const range_read *x, piece *g)
{
    read_command *c = &g->command;
    uint64_t share = c->max_bytes / x->n_pieces * GROUPS_OF_FULL_SIZE;
    if (c->limit != UINT32_MAX)
        c->limit = (uint32_t)MIN(c->limit, 2 * (uint64_t)c->limit / x->n_pieces + GROUP_ROWS_MIN);
    if (c->max_bytes > GROUP_BYTES_MIN && x->n_pieces > GROUPS_OF_FULL_SIZE)
        c->max_bytes = MAX(share, GROUP_BYTES_MIN);
    g->only.p = g->ranges;
    c->only = &g->only;
    g->read.command = c;
}

/* NULL: a group has failed, or has passed a tombstone threshold. That may have happened in a piece
 * that the answer does not need. */
static read_result *merge_groups(const range_read *x)
{
    const read_result **all = arena_array(x->rq->arena, const read_result *, x->n_pieces);
    read_command whole = *x->q->command;
    bool differed = false;
    if (x->n_pieces == 0 || x->failed_at < x->n_pieces)
        return NULL;
    for (unsigned i = 0; i < x->n_pieces; i++) {
        all[i] = x->pieces[i].result;
        differed |= all[i]->differed;
    }
    whole.limit -= whole.limit == UINT32_MAX ? 0 : x->out->live_rows;
    read_result *merged = read_result_merge(&whole, all, x->n_pieces, x->rq->arena);
    merged->differed = differed;
    return merged->tombstones && merged->tombstones >= x->c->tombstones_warn ? NULL : merged;
}

/* Reads up to n pieces in groups. If that fails, it leaves them to be read one by one. */
static int co_fn range_read_groups(range_read *x, unsigned n)
{
    range_read groups = *x;
    unsigned cut = cut_groups(&groups, n);
    for (unsigned i = 0; i < groups.n_pieces; i++)
        limit_group(&groups, &groups.pieces[i]);
    groups.failed_at = groups.n_pieces;
    env_each(x->rq->env, groups.n_pieces, READS_AT_ONCE, piece_read, &groups);
    if (groups.failed_at < groups.n_pieces && groups.failed == ERR_READ_TIMEOUT)
        return groups.failed;
    *x->rq->err = (err_info){0};
    if (has_given_up(&groups)) {
        cut_again(x, groups.pieces);
        return 0;
    }
    const read_result *merged = merge_groups(&groups);
    x->may_group = merged;
    if (!merged) {
        REACHED("grouped token ranges are read again one by one");
        return 0;
    }
    x->next = groups.next;
    x->at = groups.at;
    x->read += cut;
    range_append(x, merged);
    return 0;
}

/* ---- the whole range ---- */

static int co_fn range_read_all(range_read *x)
{
    int r = 0;
    range_begin(x);
    while (r == 0 && !range_is_over(x) && !range_is_full(x) && !range_is_large(x)) {
        unsigned n = pieces_wanted(x, GROUPED_GROWTH);
        r = x->may_group && n >= GROUPED_MIN
                ? range_read_groups(x, n)
                : range_read_some(x, MIN(pieces_wanted(x, 2), READS_AT_ONCE));
    }
    if (r == 0 && (range_is_full(x) || !range_is_over(x)))
        range_end(x);
    return r;
}

int co_fn read_ring_range(coordinator *c, request *rq, const read_request *q, read_result **ret)
{
    must(!q->command->key.p);
    range_read x = {
        .c = c, .rq = rq, .q = q, .ring = coordinator_ring(c, rq->env), .may_group = true};
    x.used_before = rq->arena->used;
    x.pieces = arena_array(rq->arena, piece, READS_AT_ONCE);
    x.out = *ret = arena_new(rq->arena, read_result);
    TRACE(rq, "Determining replicas to query");
    x.common = (replica_plan){.ring = x.ring, .cl = q->cl};
    int r = plan_set_keyspace(&x.common, current_keyspace(c, rq, q->keyspace), rq->err);
    if (r == 0)
        r = range_read_all(&x);
    ring_unref(x.ring);
    return r;
}
