#include "coordinator/write/batchlog.h"

#include "coordinator/replicas/batch_entry.h"
#include "coordinator/replicas/gather.h"

enum { COPIES = 2 };

/* ---- keeping ---- */

/* Live nodes of this data centre, from a random one on: first those of other racks, this one last.
 */
static unsigned list_keepers(env *e, const ring *r, uint16_t *out)
{
    const endpoint *here = &r->endpoints[r->local];
    unsigned first = (unsigned)(env_random(e) % r->n_endpoints), n = 0;
    for (int same_rack = 0; same_rack <= 1; same_rack++)
        for (unsigned i = 0; i < r->n_endpoints; i++) {
            unsigned at = (first + i) % r->n_endpoints;
            const endpoint *p = &r->endpoints[at];
            if (at != r->local && p->alive && !strcmp(p->dc, here->dc) &&
                (strcmp(p->rack, here->rack) == 0) == same_rack)
                out[n++] = (uint16_t)at;
        }
    out[n++] = (uint16_t)r->local;
    return n;
}

static void put_entry(coordinator *c, request *rq, const write_request *w, const kept_batch *b,
                      buf *out)
{
    const batch_entry e = {b->id, b->timestamp_us, w->mutations, w->n};
    mutation m =
        batch_entry_new(batch_entry_table(c->workers[rq->env->worker].schema), rq->arena, &e);
    const mutation *list = &m;
    mutations_encode(&list, 1, out);
}

static int log_timeout(request *rq, unsigned received, unsigned need)
{
    rq->err->write_type = "BATCH_LOG";
    consistency cl = need > 1 ? CL_TWO : CL_ONE;
    return coordinator_timeout(rq->err, ERR_WRITE_TIMEOUT, &(answer_count){cl, received, need, 0});
}

/* Who fails, cannot be reached, or is silent for a while is made up for by the next one. */
static int co_fn ask_keepers(gather *g, request *rq, bytes entry, kept_batch *b)
{
    unsigned n = list_keepers(rq->env, g->ring, b->who), need = n < COPIES ? n : COPIES;
    int64_t pause = (g->deadline - env_mono_us(rq->env)) / 20;
    bool silent = false;
    while (g->answered < need) {
        unsigned hopeful = g->answered + g->pending - g->lost;
        if ((hopeful < need || silent) && b->n < n) {
            gather_ask(g, b->who[b->n++], VERB_MUTATION, entry);
            silent = false;
            continue;
        }
        int64_t until = b->n < n ? env_mono_us(rq->env) + pause : g->deadline;
        int r = gather_wait(g, until < g->deadline ? until : g->deadline);
        silent = r == ERR_TIMEOUT;
        if (r == ERR_CLOSED || env_mono_us(rq->env) >= g->deadline)
            return log_timeout(rq, g->answered, need);
    }
    return 0;
}

int co_fn batchlog_keep(coordinator *c, request *rq, const write_request *w, kept_batch *ret)
{
    buf entry = {0};
    int64_t now = env_now_us(rq->env);
    *ret = (kept_batch){.id = uuid_time(now, 0, env_random(rq->env)),
                        .timestamp_us = now,
                        .ring = coordinator_ring(c, rq->env)};
    ret->who = arena_array(rq->arena, uint16_t, ret->ring->n_endpoints);
    put_entry(c, rq, w, ret, &entry);
    gather *g = gather_new(c, rq, ret->ring, coordinator_deadline(rq, c->write_timeout_us));
    g->insist = true;
    int r = ask_keepers(g, rq, gather_keep(g, &entry), ret);
    if (r < 0)
        gather_explain(g, rq->err);
    gather_leave(g);
    if (r < 0) /* the client is told that nothing was written: it is not to be written later */
        batchlog_forget(c, rq, ret, true);
    return r;
}

/* ---- forgetting ---- */

/* Nobody waits: a message that is lost costs only that the batch is written once more. */
void co_fn batchlog_forget(coordinator *c, request *rq, kept_batch *b, bool done)
{
    const table *t = batch_entry_table(c->workers[rq->env->worker].schema);
    mutation m = batch_entry_removal(t, uuid_bytes(&b->id), b->timestamp_us, env_now_us(rq->env));
    const mutation *list = &m;
    if (done) {
        buf body = {0};
        mutations_encode(&list, 1, &body);
        gather *g = gather_new(c, rq, b->ring, env_mono_us(rq->env) + c->write_timeout_us);
        bytes removal = gather_keep(g, &body);
        for (unsigned i = 0; i < b->n; i++)
            gather_ask(g, b->who[i], VERB_MUTATION, removal);
        gather_leave(g);
    }
    ring_unref(b->ring);
}
