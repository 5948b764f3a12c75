/* Repairs what has changed in a key range since a round or a time. See repair_round.h.
 *
 * Each replica lists its changed partitions with a digest of their new data alone, which reads no
 * older file. A partition that all of them list alike is equal. Any other is compared in full, and
 * only that comparison decides what is written. */
#include <stdlib.h>

#include "coordinator/cluster/features.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/repair/repair_round.h"
#include "coordinator/repair/repaired.h"
#include "coordinator/replicas/gather.h"
#include "runtime/rare_path.h"
#include "storage/maintenance/changes.h"

enum {
    PAGE_PARTITIONS = 4096,
    LIST_TIMEOUT_US = 600000000, /* a replica that dies is detected sooner */
    /* Comparing one partition costs about as much as so many bytes of a range, or this time. */
    PARTITION_COST_BYTES = 16 << 10,
    PARTITION_COST_US = 100,
    FEW_PARTITIONS = 16,
    /* The margin for a write that reached another replica earlier, and for a clock adjustment. */
    ARRIVAL_MARGIN_S = 60,
};

typedef struct listed_partition {
    bytes prefix;
    uint64_t digest;
    bool is_own; /* this node has listed it */
} listed_partition;

/* One page of all replicas. */
typedef struct change_step {
    repair_context *x;
    request *rq;
    change_query query;     /* its `to` moves down to where the shortest page ends */
    listed_partition *seen; /* by any replica */
    uint32_t n_seen;
} change_step;

/* ---- listing ---- */

static void add_page(change_step *s, const change_page *page, bool is_own)
{
    arena *a = s->rq->arena;
    for (uint32_t i = 0; i < page->n; i++) {
        s->seen = arena_grow(a, s->seen, s->n_seen, sizeof *s->seen);
        s->seen[s->n_seen++] =
            (listed_partition){arena_copy(a, page->p[i].prefix), page->p[i].digest, is_own};
    }
    if (page->next.p && (!s->query.to.p || bytes_cmp(page->next, s->query.to) < 0))
        s->query.to = arena_copy(a, page->next);
}

static int add_reply(change_step *s, const change_query *asked, const gather_reply *reply)
{
    change_page page;
    int r = repair_check_reply(s->x, reply, s->rq->err);
    if (r == 0)
        r = change_page_decode(reply->body, asked, s->rq->arena, &page, s->rq->err);
    if (r == 0)
        add_page(s, &page, false);
    return r;
}

static int co_fn list_others(change_step *s)
{
    const repair_part *p = s->x->part;
    const change_query asked = s->query;
    buf body = {0};
    change_query_encode(&asked, &body);
    gather *g = gather_new(s->x->c, s->rq, p->ring, env_mono_us(s->x->env) + LIST_TIMEOUT_US);
    bytes question = gather_keep(g, &body);
    for (unsigned i = 0; i < p->n_others; i++)
        gather_ask(g, p->others[i], VERB_REPAIR_CHANGES, question);
    gather_wait_all(g);
    int r = 0;
    for (unsigned i = 0; i < g->n && r == 0; i++)
        r = add_reply(s, &asked, g->replies[i]);
    gather_leave(g);
    return r;
}

static int co_fn list_all(change_step *s)
{
    change_page own;
    int64_t began_us = env_mono_us(s->x->env);
    int r = storage_list_changes(s->x->c->storage, s->rq, &s->query, &own);
    if (r < 0)
        return r;
    repair_pause(s->x->part, s->x->env, env_mono_us(s->x->env) - began_us);
    s->x->sums->entries += own.n;
    add_page(s, &own, true);
    return list_others(s);
}

/* ---- comparing ---- */

static int by_prefix(const void *a, const void *b)
{
    return bytes_cmp(((const listed_partition *)a)->prefix, ((const listed_partition *)b)->prefix);
}

/* Keeps one entry for each partition whose digest differs between the replicas, or that only some
 * have listed. A pull ignores the replicas that have not listed a partition, because they have
 * nothing new to give. */
static void keep_differing(change_step *s)
{
    uint32_t kept = 0;
    if (s->n_seen)
        qsort(s->seen, s->n_seen, sizeof *s->seen, by_prefix);
    for (uint32_t i = 0; i < s->n_seen;) {
        const listed_partition first = s->seen[i];
        unsigned listed = 0, alike = 0;
        bool has_own = false;
        for (; i < s->n_seen && bytes_eq(s->seen[i].prefix, first.prefix); i++, listed++) {
            alike += s->seen[i].digest == first.digest;
            has_own |= s->seen[i].is_own;
        }
        const bool is_equal =
            s->x->part->pull ? has_own && alike == listed : alike > s->x->part->n_others;
        if (!is_equal && (!s->query.to.p || bytes_cmp(first.prefix, s->query.to) < 0))
            s->seen[kept++] = first;
    }
    s->n_seen = kept;
}

static int co_fn compare_keys(const change_step *s, bytes from, bytes to)
{
    repair_part part = *s->x->part;
    part.from = from;
    part.to = to;
    return repair_compare(s->x->c, &part, s->x->sums, s->rq->err);
}

/* Each is too brief for the pause that a comparison makes by itself. */
static int co_fn compare_partitions(const change_step *s)
{
    int r = 0;
    for (uint32_t i = 0; i < s->n_seen && r == 0; i++) {
        bytes prefix = s->seen[i].prefix;
        r = compare_keys(s, prefix, arena_join(s->rq->arena, prefix, BYTES_LIT("\xff")));
        repair_pause(s->x->part, s->x->env, PARTITION_COST_US);
    }
    return r;
}

static int co_fn run_step(change_step *s)
{
    const change_query *q = &s->query;
    int r = repair_check_stopped(s->x, s->rq->err);
    if (r < 0 || (r = list_all(s)) < 0)
        return r;
    keep_differing(s);
    if (s->n_seen <= FEW_PARTITIONS ||
        s->n_seen <
            storage_range_bytes(s->x->c->storage, &q->table, q->from, q->to) / PARTITION_COST_BYTES)
        return compare_partitions(s);
    REACHED("an incremental repair compares a whole range");
    return compare_keys(s, q->from, q->to);
}

static int co_fn run_steps(coordinator *c, const repair_part *p, int64_t since_s, repair_sums *sums,
                           err_info *err)
{
    repair_context x = {.c = c, .env = c->home, .part = p, .sums = sums};
    uint32_t limit = SURPRISE("a repair lists few changes at a time") ? 2 : PAGE_PARTITIONS;
    arena a;
    buf at = {0};
    int r = 0;
    buf_bytes(&at, p->from);
    arena_init(&a, 64 << 10);
    for (bool more = true; r == 0 && more; arena_reset(&a)) {
        change_step s = {&x, REQUEST(x.env, &a, err)};
        s.query = (change_query){p->table->id, p->since, at.n ? buf_view(&at) : BYTES_EMPTY,
                                 p->to,        limit,    since_s};
        r = run_step(&s);
        more = s.query.to.p != p->to.p;
        at.n = 0;
        buf_bytes(&at, s.query.to);
    }
    arena_done(&a);
    buf_done(&at);
    return r;
}

int co_fn repair_changes(coordinator *c, const repair_part *p, repair_sums *sums, err_info *err)
{
    REACHED("a repair is incremental");
    return run_steps(c, p, 0, sums, err);
}

/* ---- since a time ---- */

/* Whether the repair may be limited to the changes after since_s. A table without durable writes
 * may have lost older writes too, and a time in the future shows that the clock was wrong. */
static bool may_rely_on_time(const coordinator *c, const repair_part *p, int64_t since_s)
{
    return since_s && since_s <= env_now_us(c->home) / 1000000 && p->table->in->durable_writes;
}

/* Returns how far the slowest clock of the other replicas is behind this node's. */
static int64_t co_fn measure_lag_s(coordinator *c, const repair_part *p)
{
    arena a;
    arena_init(&a, 4096);
    const repair_session replicas = {.others = (uint16_t *)p->others, .n_others = p->n_others};
    const int64_t earliest_us =
        repaired_read_clocks(c, REQUEST(c->home, &a, &(err_info){0}), p->ring, &replicas);
    arena_done(&a);
    return (env_now_us(c->home) - earliest_us) / 1000000;
}

int co_fn repair_recent(coordinator *c, const repair_part *p, int64_t since_s, repair_sums *sums,
                        err_info *err)
{
    if (!may_rely_on_time(c, p, since_s) || !ring_knows_table(p->ring, p->table))
        return repair_compare(c, p, sums, err);
    REACHED("a node fetches only recent writes");
    return run_steps(c, p, since_s - measure_lag_s(c, p) - ARRIVAL_MARGIN_S, sums, err);
}

/* ---- the replica's side ---- */

int co_fn repair_handle_changes(void *arg, request *rq, const message *q, buf *reply)
{
    coordinator *c = arg;
    change_query query;
    change_page page;
    int r = change_query_decode(q->body, &query, rq->err);
    if (r == 0 && !repair_find_table(c, rq, &query.table))
        r = ERR_NOT_FOUND;
    if (r == 0)
        r = storage_list_changes(c->storage, rq, &query, &page);
    if (r == 0)
        change_page_encode(&page, reply);
    return r;
}
