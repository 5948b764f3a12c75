/* prune.c: see prune.h. */
#include "coordinator/paxos/prune.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/must.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/proposals/checkpoint.h"
#include "coordinator/proposals/paxos_table.h"
#include "coordinator/replicate/replicate.h"
#include "coordinator/request/writes.h"
#include "runtime/rare_path.h"

enum {
    QUEUE_BYTES = 4 << 20,
    QUEUE_PARTS = 64,
    BATCH_MUTATIONS = 256,
    BUSY_US = 100000, /* between two looks at the queue */
    IDLE_US = 1000000,
    CHECKPOINT_US = 10000000,
    /* A horizon is this far in the past, so that ballots on their way rarely void it. */
    HORIZON_AGE_US = 5000000
};

/* Each worker appends to its own part, unless there are more workers than parts. */
typedef struct queue_part {
    pthread_mutex_t lock;
    buf prunes;
} __attribute__((aligned(64))) queue_part;

typedef struct pruner {
    queue_part queue[QUEUE_PARTS];
    uint64_t activity; /* of system.paxos, at the last checkpoint */
    bool behind;       /* that checkpoint's horizon may precede some writes */
} pruner;

pruner *pruner_new(void)
{
    pruner *p = xzalloc_apart(sizeof *p);
    for (unsigned i = 0; i < QUEUE_PARTS; i++)
        pthread_mutex_init(&p->queue[i].lock, NULL);
    return p;
}

pruner *pruner_free(pruner *p)
{
    for (unsigned i = 0; i < QUEUE_PARTS; i++) {
        buf_done(&p->queue[i].prunes);
        pthread_mutex_destroy(&p->queue[i].lock);
    }
    free(p);
    return NULL;
}

/* ---- the queue ---- */

bytes pruner_encode(const coordinator *c, arena *a, const write_request *w)
{
    buf all = {0}, one = {0};
    for (size_t i = 0; i < w->n; i++) {
        const mutation *m = w->mutations[i];
        bool is_commit = uuid_eq(m->table, *paxos_table_id(c)) && m->n_rows;
        if (!is_commit || !(m = paxos_prune_row(c, a, m->key, m->rows)))
            continue;
        one.n = 0;
        mutation_encode(m, &one);
        buf_vbytes(&all, buf_view(&one));
    }
    bytes kept = arena_copy(a, buf_view(&all));
    buf_done(&one);
    buf_done(&all);
    return kept;
}

void pruner_queue(coordinator *c, const env *e, bytes prunes)
{
    queue_part *p = &c->pruner->queue[e->worker % QUEUE_PARTS];
    pthread_mutex_lock(&p->lock);
    if (p->prunes.n < QUEUE_BYTES / MIN(e->workers, QUEUE_PARTS) &&
        !SURPRISE("a commit is left for the sweep to prune"))
        buf_bytes(&p->prunes, prunes);
    pthread_mutex_unlock(&p->lock);
}

static buf take_queue(pruner *p)
{
    buf all = {0};
    for (queue_part *part = p->queue; part < p->queue + QUEUE_PARTS; part++) {
        pthread_mutex_lock(&part->lock);
        buf_bytes(&all, buf_view(&part->prunes));
        buf_done(&part->prunes);
        pthread_mutex_unlock(&part->lock);
    }
    return all;
}

/* Each mutation goes to the replicas of the partition whose state it prunes. */
static int co_fn send_batch(coordinator *c, request *rq, reader *queue)
{
    write_request w = {.cl = CL_ONE, .kind = WRITE_SIMPLE};
    schema *s = coordinator_schema(c, rq->env);
    while (rd_left(queue) && w.n < BATCH_MUTATIONS) {
        uuid id;
        mutation *m = arena_new(rq->arena, mutation);
        must(mutation_decode(rd_vbytes(queue), rq->arena, m, NULL) == 0);
        must(paxos_table_of(c, rq->arena, m->rows, &id));
        const table *t = schema_table_by_id(s, &id);
        if (t)
            write_add(&w, rq->arena, m, t->in);
    }
    request pruning = *rq;
    pruning.may_use_reserve = true;
    int r = replicate(c, &pruning, &w, NULL);
    schema_unref(s);
    return r;
}

/* Returns whether the queue had anything. After an error the rest is left to the sweeps. */
static bool co_fn send_queue(coordinator *c, request *rq)
{
    buf all = take_queue(c->pruner);
    reader queue = reader_of(buf_view(&all));
    bool any = all.n != 0;
    while (rd_left(&queue) && !background_is_stopping(&c->tasks) &&
           send_batch(c, rq, &queue) == 0) {
        arena_reset(rq->arena);
        env_yield(rq->env);
    }
    buf_done(&all);
    return any;
}

/* ---- the loop ---- */

static void co_fn renew_checkpoint(coordinator *c, request *rq, int64_t horizon_age_us)
{
    pruner *p = c->pruner;
    uint64_t activity = paxos_activity(c);
    bool changed = activity != p->activity;
    if (!changed && !p->behind)
        return;
    p->activity = activity;
    p->behind = paxos_checkpoint_save(c, rq, env_now_us(rq->env) - horizon_age_us) < 0 || changed;
}

/* Periodically sends the queued prune requests and renews the checkpoint. Renews the checkpoint
 * once more at the stop. */
static void co_fn prune_loop(void *arg)
{
    coordinator *c = arg;
    env *e = c->home;
    arena a;
    err_info ignored = {0};
    request *rq = REQUEST(e, &a, &ignored);
    int64_t pause_us = IDLE_US, checkpoint_us = env_mono_us(e) + CHECKPOINT_US;
    arena_init(&a, 64 << 10);
    while (background_sleep(&c->tasks, env_period_end(e, pause_us))) {
        pause_us = send_queue(c, rq) ? BUSY_US : IDLE_US;
        if (env_mono_us(e) >= checkpoint_us) {
            renew_checkpoint(c, rq, HORIZON_AGE_US);
            checkpoint_us = env_mono_us(e) + CHECKPOINT_US;
        }
        arena_done(&a);
    }
    renew_checkpoint(c, rq, 0);
    arena_done(&a);
}

void pruner_start(coordinator *c)
{
    background_spawn(&c->tasks, prune_loop, c);
}
