/* repair_compare.c: see repair_compare.h. */
#include "coordinator/repair/repair_compare.h"

#include "coordinator/cluster/versions.h"
#include "coordinator/replicas/gather.h"
#include "storage/maintenance/digest.h"

enum {
    DIGEST_TIMEOUT_US = 600000000, /* that somebody has died is known sooner */
    MARGIN_S = 60,                 /* so far may a compaction's clock have been ahead */
    LEVELS = 2,
    FEW_ENTRIES = 64, /* are read without looking closer */
    WORTH_A_REST_US = 2000,
};

/* How finely: first, and where there is a difference. */
static const struct {
    uint32_t leaf_entries, leaves;
} levels[LEVELS] = {{4096, 64}, {32, 512}};

typedef struct span_leaf {
    bytes from, end;
    bool differs, missing; /* missing: somebody has nothing there */
    uint64_t most;         /* entries that any has */
    bool *whose;           /* of the others: that differ */
} span_leaf;

/* Some leaves, one after the other, as this node and the others have them. */
typedef struct span {
    repairing *x;
    unsigned level;
    request *rq;
    merkle_tree tree;
    span_leaf *leaves;
} span;

int repair_check_stopped(const repairing *x, err_info *err)
{
    if (x->n_left_out == x->part->n_others) { /* there is nobody to compare with */
        *err = x->unfit;
        return err->code;
    }
    return *x->part->stop ? err_set(err, ERR_CANCELLED, "The repair was stopped") : 0;
}

int repair_replica_error(const repairing *x, uint16_t endpoint, int code, err_info *err)
{
    const char *who = x->part->ring->endpoints[endpoint].address;
    if (code == ERR_NOT_SUPPORTED)
        return err_set(err, code, "/%s runs a release that does not support repair", who);
    if (code == ERR_TIMEOUT || code == ERR_CLOSED || code == ERR_REFUSED)
        return err_set(err, ERR_UNAVAILABLE, "/%s does not respond", who);
    return err_set(err, code, "/%s has failed: %s", who, err_text(code));
}

/* ---- what the others have ---- */

static int take_answer(span *s, unsigned other, const gather_reply *reply)
{
    merkle_differences found = {0};
    if (reply->state == REPLY_FAILED && reply->code == ERR_NOT_SUPPORTED) {
        repairing *x = s->x;
        x->left_out[other] = true;
        x->n_left_out++;
        repair_replica_error(x, reply->endpoint, reply->code, &x->unfit);
        return 0;
    }
    if (reply->state != REPLY_ANSWERED)
        return repair_replica_error(s->x, reply->endpoint,
                                    reply->state == REPLY_FAILED ? reply->code : ERR_TIMEOUT,
                                    s->rq->err);
    int r = merkle_answer_decode(reply->body, &s->tree, s->rq->arena, &found, s->rq->err);
    for (uint32_t i = 0; r == 0 && i < found.n; i++) {
        const merkle_difference *d = &found.p[i];
        span_leaf *leaf = &s->leaves[d->leaf];
        leaf->differs = leaf->whose[other] = true;
        leaf->missing |= !d->entries;
        if (d->entries > leaf->most)
            leaf->most = d->entries;
    }
    return r;
}

/* In which round a replica is asked. */
static unsigned round_of(const repair_part *p, unsigned other)
{
    unsigned before = 0;
    const endpoint *all = p->ring->endpoints;
    for (unsigned i = 0; i < other; i++)
        before += p->order == REPAIR_SEQUENTIAL ||
                  (p->order == REPAIR_DC_PARALLEL &&
                   !strcmp(all[p->others[i]].dc, all[p->others[other]].dc));
    return before;
}

static int co_fn ask_round(span *s, unsigned round, bytes question)
{
    const repair_part *p = s->x->part;
    unsigned *whom = arena_array(s->rq->arena, unsigned, p->n_others);
    gather *g = gather_new(s->x->c, s->rq, p->ring, env_mono_us(s->x->env) + DIGEST_TIMEOUT_US);
    int r = 0;
    for (unsigned i = 0; i < p->n_others; i++)
        if (round_of(p, i) == round && !s->x->left_out[i]) {
            whom[g->n] = i;
            gather_ask(g, p->others[i], VERB_REPAIR_DIGEST, question);
        }
    gather_wait_all(g);
    for (unsigned i = 0; i < g->n && r == 0; i++)
        r = take_answer(s, whom[i], g->replies[i]);
    gather_leave(g);
    return r;
}

static int co_fn ask_others(span *s)
{
    buf body = {0};
    const repair_part *p = s->x->part;
    unsigned rounds = p->order == REPAIR_PARALLEL ? 1 : p->n_others;
    int r = 0;
    merkle_tree_encode(&s->tree, &body);
    bytes question = arena_copy(s->rq->arena, buf_view(&body));
    buf_done(&body);
    for (unsigned round = 0; r == 0 && round < rounds; round++)
        r = ask_round(s, round, question);
    return r;
}

/* ---- where they differ ---- */

static int co_fn compare_range(repairing *x, unsigned level, bytes from, bytes to, err_info *err);

/* A closer look would not pay. */
static bool is_few(const span *s, const span_leaf *leaf)
{
    return s->level + 1 == LEVELS || leaf->missing || leaf->most <= FEW_ENTRIES;
}

static bool holds_whole_partitions(const span *s, const span_leaf *leaf)
{
    partitioner p = s->tree.partitioner;
    return !merkle_is_inside(p, leaf->from) && !merkle_is_inside(p, leaf->end);
}

/* Those that follow the first and can be read with it; returns how many in all. */
static uint32_t join_leaves(span *s, uint32_t first)
{
    const repair_part *p = s->x->part;
    uint32_t n = 0;
    memset(s->x->differs, 0, p->n_others * sizeof *s->x->differs);
    for (uint32_t i = first; i < s->tree.n; i++, n++) {
        const span_leaf *leaf = &s->leaves[i];
        if (n && !(leaf->differs && is_few(s, leaf) && holds_whole_partitions(s, leaf) &&
                   holds_whole_partitions(s, leaf - 1)))
            break;
        for (unsigned k = 0; k < p->n_others; k++)
            s->x->differs[k] |= leaf->whose[k];
    }
    return n;
}

static int co_fn make_equal(span *s)
{
    int r = 0;
    for (uint32_t i = 0, n = 1; i < s->tree.n && r == 0; i += n) {
        const span_leaf *leaf = &s->leaves[i];
        n = 1;
        if (leaf->differs && !is_few(s, leaf)) {
            r = compare_range(s->x, s->level + 1, leaf->from, leaf->end, s->rq->err);
        } else if (leaf->differs) {
            n = join_leaves(s, i);
            s->x->sums->differences += n;
            if (!s->x->part->preview)
                r = repair_exchange(s->x, leaf->from, leaf[n - 1].end, s->rq->err);
        }
    }
    return r;
}

/* ---- along the ring ---- */

/* What a compaction might have dropped at some node by now does not count. */
static purge_time time_of(const repairing *x)
{
    int32_t gc_grace_s = x->part->table->options.gc_grace_s;
    int64_t now_s = env_now_us(x->env) / 1000000;
    int64_t margin_s = gc_grace_s / 4 < MARGIN_S ? gc_grace_s / 4 : MARGIN_S;
    return (purge_time){now_s + MARGIN_S, now_s + margin_s - gc_grace_s};
}

static void open_leaves(span *s)
{
    s->leaves = arena_array(s->rq->arena, span_leaf, s->tree.n);
    for (uint32_t i = 0; i < s->tree.n; i++) {
        const merkle_leaf *leaf = &s->tree.leaves[i];
        s->leaves[i] = (span_leaf){.from = i ? leaf[-1].end : s->tree.from,
                                   .end = leaf->end,
                                   .missing = !leaf->entries,
                                   .most = leaf->entries};
        s->leaves[i].whose = arena_array(s->rq->arena, bool, s->x->part->n_others);
        if (s->level == 0)
            s->x->sums->entries += leaf->entries;
    }
}

/* Then it rests so many times as long: the others, which have about the same, may do so, too. */
static int co_fn divide_span(span *s, bytes to)
{
    env *e = s->x->env;
    digest_division d = {to, levels[s->level].leaf_entries, levels[s->level].leaves};
    int64_t began_us = env_mono_us(e);
    int r = storage_divide(s->x->c->storage, s->rq, &d, &s->tree);
    int64_t now = env_mono_us(e), took_us = now - began_us;
    if (s->x->part->pause_factor && took_us >= WORTH_A_REST_US)
        env_sleep_until(e, now + took_us * s->x->part->pause_factor);
    return r;
}

static int co_fn compare_span(span *s, bytes to)
{
    repairing *x = s->x;
    int r = repair_check_stopped(x, s->rq->err);
    if (r == 0)
        r = divide_span(s, to);
    if (r < 0)
        return r;
    open_leaves(s);
    r = ask_others(s);
    return r < 0 ? r : make_equal(s);
}

static int co_fn compare_range(repairing *x, unsigned level, bytes from, bytes to, err_info *err)
{
    arena a;
    buf at = {0};
    bool more = true;
    int r = 0;
    buf_bytes(&at, from);
    arena_init(&a, 64 << 10);
    while (r == 0 && more) {
        x->time = time_of(x);
        span s = {.x = x, .level = level, .rq = REQUEST(x->env, &a, err)};
        s.tree = (merkle_tree){.table = x->part->table->id,
                               .partitioner = x->part->ring->partitioner,
                               .time = x->time,
                               .from = arena_copy(&a, buf_view(&at))};
        r = compare_span(&s, to);
        bytes end = r == 0 ? s.tree.leaves[s.tree.n - 1].end : BYTES_NULL;
        more = end.p && !bytes_eq(end, to);
        at.n = 0;
        buf_bytes(&at, end);
        arena_reset(&a);
    }
    arena_done(&a);
    buf_done(&at);
    return r;
}

int co_fn repair_compare(coordinator *c, const repair_part *p, repair_sums *sums, err_info *err)
{
    bool *flags = xzalloc((2 * p->n_others + 1) * sizeof *flags);
    repairing x = {.c = c, .env = c->home, .part = p, .sums = sums, .differs = flags};
    x.left_out = flags + p->n_others;
    int r = compare_range(&x, 0, p->from, p->to, err);
    free(flags);
    if (r == 0 && x.n_left_out) {
        *err = x.unfit;
        r = err->code;
    }
    return r;
}

/* ---- what another node asks ---- */

int co_fn repair_digest(void *arg, request *rq, const message *q, buf *reply)
{
    coordinator *c = arg;
    merkle_tree asked, own;
    int r = merkle_tree_decode(q->body, rq->arena, &asked, rq->err);
    if (r == 0 && asked.partitioner != c->info->partitioner)
        r = err_set(rq->err, ERR_PROTOCOL, "the digest request uses a different partitioner");
    if (r == 0 && !schema_table_by_id(current_schema(c, rq->env), &asked.table))
        r = err_set(rq->err, ERR_NOT_FOUND, "this node does not know the table");
    if (r == 0)
        r = storage_digest(c->storage, rq, &asked, &own);
    if (r == 0)
        merkle_answer_encode(&asked, &own, reply);
    return r;
}
