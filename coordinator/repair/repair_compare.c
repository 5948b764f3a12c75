/* repair_compare.c: see repair_compare.h. */
#include "coordinator/repair/repair_compare.h"

#include "coordinator/cluster/features.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/holdings/holdings.h"
#include "coordinator/replicas/gather.h"
#include "runtime/rare_path.h"
#include "storage/maintenance/digest.h"
#include "storage/maintenance/maintenance.h"

enum {
    DIGEST_TIMEOUT_US = 600000000, /* a replica that dies is detected sooner */
    MARGIN_S = 60,                 /* how far ahead a compaction's clock may have been */
    LEVELS = 2,
    FEW_ENTRIES = 64, /* a leaf this small is read without subdividing it */
    PAUSE_MIN_WORK_US = 2000,
    PAUSE_STEP_US = 100000,
    PAUSE_MAX_US = 45000000, /* a stall of the process counts as work */
};

/* The tree's resolution in the first pass, and within a leaf that differs. */
static const struct {
    uint32_t leaf_entries, leaves;
} levels[LEVELS] = {{4096, 64}, {32, 512}};

typedef struct span_leaf {
    bytes from, end;
    bool differs, missing; /* missing: a replica has no entries in it */
    uint64_t max_entries;  /* on any replica */
    bool *differs_on;      /* by other replica */
} span_leaf;

/* Consecutive leaves, and how they compare across the replicas. */
typedef struct span {
    repair_context *x;
    unsigned level;
    request *rq;
    merkle_tree tree;
    span_leaf *leaves;
} span;

int repair_check_stopped(const repair_context *x, err_info *err)
{
    return *x->part->stop ? err_set(err, ERR_CANCELLED, "The repair was stopped") : 0;
}

void co_fn repair_pause(const repair_part *p, env *e, int64_t worked_us)
{
    const int64_t due_us = worked_us * p->pause_factor;
    for (int64_t us = due_us < PAUSE_MAX_US ? due_us : PAUSE_MAX_US; us > 0 && !*p->stop;
         us -= PAUSE_STEP_US)
        env_sleep_us(e, us < PAUSE_STEP_US ? us : PAUSE_STEP_US);
}

int repair_check_reply(const repair_context *x, const gather_reply *reply, err_info *err)
{
    if (reply->state == REPLY_ANSWERED)
        return 0;
    REACHED("a replica fails during a repair");
    const char *who = x->part->ring->endpoints[reply->endpoint].address;
    int code = reply->state == REPLY_FAILED ? reply->code : ERR_TIMEOUT;
    if (code == ERR_TIMEOUT || code == ERR_CLOSED || code == ERR_REFUSED)
        return err_set(err, ERR_UNAVAILABLE, "/%s does not respond", who);
    return err_set(err, code, "/%s has failed: %s", who, err_text(code));
}

const table *repair_find_table(coordinator *c, request *rq, const uuid *id)
{
    const table *t = schema_table_by_id(current_schema(c, rq->env), id);
    if (!t)
        err_set(rq->err, ERR_NOT_FOUND, "this node does not know the table");
    return t;
}

/* ---- the digests of the other replicas ---- */

static int process_response(span *s, unsigned other, const gather_reply *reply)
{
    merkle_differences found = {0};
    int r = repair_check_reply(s->x, reply, s->rq->err);
    if (r == 0)
        r = merkle_answer_decode(reply->body, &s->tree, s->rq->arena, &found, s->rq->err);
    for (uint32_t i = 0; r == 0 && i < found.n; i++) {
        const merkle_difference *d = &found.p[i];
        span_leaf *leaf = &s->leaves[d->leaf];
        leaf->differs = leaf->differs_on[other] = true;
        leaf->missing |= !d->entries;
        if (d->entries > leaf->max_entries)
            leaf->max_entries = d->entries;
    }
    return r;
}

/* The round in which a replica is asked, by the repair's parallelism. */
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
    unsigned *targets = arena_array(s->rq->arena, unsigned, p->n_others);
    gather *g = gather_new(s->x->c, s->rq, p->ring, env_mono_us(s->x->env) + DIGEST_TIMEOUT_US);
    int r = 0;
    for (unsigned i = 0; i < p->n_others; i++)
        if (round_of(p, i) == round) {
            targets[g->n] = i;
            gather_ask(g, p->others[i], VERB_REPAIR_DIGEST, question);
        }
    gather_wait_all(g);
    for (unsigned i = 0; i < g->n && r == 0; i++)
        r = process_response(s, targets[i], g->replies[i]);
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
    bytes question = buf_finish(&body, s->rq->arena);
    for (unsigned round = 0; r == 0 && round < rounds; round++)
        r = ask_round(s, round, question);
    return r;
}

/* ---- leaves that differ ---- */

static int co_fn compare_range(repair_context *x, unsigned level, bytes from, bytes to,
                               err_info *err);

/* Whether to read the leaf's rows because subdividing it would not pay off. */
static bool should_exchange(const span *s, const span_leaf *leaf)
{
    return s->level + 1 == LEVELS || leaf->missing ||
           (leaf->max_entries <= FEW_ENTRIES && !SURPRISE("a repair subdivides a small leaf"));
}

static bool holds_whole_partitions(const span *s, const span_leaf *leaf)
{
    partitioner p = s->tree.partitioner;
    return !merkle_is_inside(p, leaf->from) && !merkle_is_inside(p, leaf->end);
}

/* Counts the leaves from `first` on that can be read together, and sets x->differs for them. */
static uint32_t join_leaves(span *s, uint32_t first)
{
    const repair_part *p = s->x->part;
    uint32_t n = 0;
    memset(s->x->differs, 0, p->n_others * sizeof *s->x->differs);
    for (uint32_t i = first; i < s->tree.n; i++, n++) {
        const span_leaf *leaf = &s->leaves[i];
        if (n && !(leaf->differs && should_exchange(s, leaf) && holds_whole_partitions(s, leaf) &&
                   holds_whole_partitions(s, leaf - 1)))
            break;
        for (unsigned k = 0; k < p->n_others; k++)
            s->x->differs[k] |= leaf->differs_on[k];
    }
    return n;
}

static int co_fn repair_span(span *s)
{
    int r = 0;
    for (uint32_t i = 0, n = 1; i < s->tree.n && r == 0; i += n) {
        const span_leaf *leaf = &s->leaves[i];
        n = 1;
        if (leaf->differs && !should_exchange(s, leaf)) {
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

/* ---- walking the range ---- */

/* Data that a compaction on any replica may have purged by now does not count as a difference.
 * A tombstone that waits for a repair counts at any age. Otherwise a replica with only the
 * tombstone would seem equal to an empty one, and would not be asked when a third has the deleted
 * row. */
static purge_time time_of(const repair_context *x)
{
    int32_t gc_grace_s = x->part->table->options.gc_grace_s;
    int64_t now_s = env_now_us(x->env) / 1000000;
    int64_t margin_s = gc_grace_s / 4 < MARGIN_S ? gc_grace_s / 4 : MARGIN_S;
    return (purge_time){now_s + MARGIN_S,
                        storage_purgeable_before_s(x->c->storage, &x->part->table->id,
                                                   now_s + margin_s - gc_grace_s)};
}

static void open_leaves(span *s)
{
    s->leaves = arena_array(s->rq->arena, span_leaf, s->tree.n);
    for (uint32_t i = 0; i < s->tree.n; i++) {
        const merkle_leaf *leaf = &s->tree.leaves[i];
        s->leaves[i] = (span_leaf){.from = i ? leaf[-1].end : s->tree.from,
                                   .end = leaf->end,
                                   .missing = !leaf->entries,
                                   .max_entries = leaf->entries};
        s->leaves[i].differs_on = arena_array(s->rq->arena, bool, s->x->part->n_others);
        if (s->level == 0)
            s->x->sums->entries += leaf->entries;
    }
}

/* Builds the local tree, then pauses in proportion to the time taken. The other replicas have about
 * as much data, so this paces them too. */
static int co_fn divide_span(span *s, bytes to)
{
    env *e = s->x->env;
    digest_division d = {to, levels[s->level].leaf_entries, levels[s->level].leaves};
    if (SURPRISE("a repair compares a few small leaves"))
        d = (digest_division){to, 2, 4};
    int64_t began_us = env_mono_us(e);
    int r = storage_divide(s->x->c->storage, s->rq, &d, &s->tree);
    int64_t took_us = env_mono_us(e) - began_us;
    if (took_us >= PAUSE_MIN_WORK_US)
        repair_pause(s->x->part, e, took_us);
    return r;
}

static int co_fn compare_span(span *s, bytes to)
{
    repair_context *x = s->x;
    int r = repair_check_stopped(x, s->rq->err);
    if (r == 0)
        r = holdings_check_source(x->c, s->rq, &s->tree.table, (key_range){s->tree.from, to});
    if (r == 0)
        r = divide_span(s, to);
    if (r < 0)
        return r;
    open_leaves(s);
    r = ask_others(s);
    return r < 0 ? r : repair_span(s);
}

static int co_fn compare_range(repair_context *x, unsigned level, bytes from, bytes to,
                               err_info *err)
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
    if (!ring_knows_table(p->ring, p->table))
        return 0;
    bool *flags = xzalloc((p->n_others + 1) * sizeof *flags);
    repair_context x = {.c = c, .env = c->home, .part = p, .sums = sums, .differs = flags};
    int r = compare_range(&x, 0, p->from, p->to, err);
    free(flags);
    return r;
}

/* ---- the replica's side ---- */

int co_fn repair_digest(void *arg, request *rq, const message *q, buf *reply)
{
    coordinator *c = arg;
    merkle_tree asked, own;
    int r = merkle_tree_decode(q->body, rq->arena, &asked, rq->err);
    if (r == 0 && asked.partitioner != c->info->partitioner)
        r = err_set(rq->err, ERR_PROTOCOL, "the digest request uses a different partitioner");
    if (r == 0 && !repair_find_table(c, rq, &asked.table))
        r = ERR_NOT_FOUND;
    if (r == 0 && asked.n)
        r = holdings_check_source(c, rq, &asked.table,
                                  (key_range){asked.from, asked.leaves[asked.n - 1].end});
    if (r == 0)
        r = storage_digest(c->storage, rq, &asked, &own);
    if (r == 0)
        merkle_answer_encode(&asked, &own, reply);
    return r;
}
