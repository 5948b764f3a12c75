/* The schema and the ring that every worker works from, each worker with a reference of its own. */
#include "base/alloc.h"
#include "base/must.h"
#include "coordinator/internal.h"
#include "coordinator/read/speculation.h"
#include "coordinator/replicas/latencies.h"

schema *coordinator_schema(coordinator *c, env *e)
{
    return schema_ref(c->workers[e->worker].schema);
}

bool coordinator_has_schema(coordinator *c, env *e, const schema *s)
{
    return c->workers[e->worker].schema == s;
}

ring *coordinator_ring(coordinator *c, env *e)
{
    return ring_ref(c->workers[e->worker].ring);
}

schema *coordinator_newest_schema(coordinator *c)
{
    pthread_mutex_lock(&c->lock);
    schema *s = schema_ref(c->newest);
    pthread_mutex_unlock(&c->lock);
    return s;
}

const node_info *coordinator_info(coordinator *c)
{
    return c->info;
}

storage *coordinator_storage(coordinator *c)
{
    return c->storage;
}

struct hints *coordinator_hints(coordinator *c)
{
    return c->hints;
}

int coordinator_timeout(err_info *err, int code, const answer_count *n)
{
    err->consistency = n->cl;
    err->received = (int)n->received;
    err->block_for = (int)n->need;
    return err_set(err, code, "Operation timed out - received only %u responses.", n->received);
}

int coordinator_failure(err_info *err, int code, const answer_count *n)
{
    err->consistency = n->cl;
    err->received = (int)n->received;
    err->block_for = (int)n->need;
    err->failures = (int)n->failures;
    return err_set(err, code, "Operation failed - received %u responses and %u failures.",
                   n->received, n->failures);
}

int coordinator_failure_here(coordinator *c, request *rq, int code, const answer_count *n)
{
    const ring *r = c->workers[rq->env->worker].ring;
    rq->err->failed[0] = err_replica_of(r->endpoints[r->local].address, code);
    rq->err->n_failed = 1;
    return coordinator_failure(rq->err,
                               code == ERR_WRITE_FAILURE ? ERR_WRITE_FAILURE : ERR_READ_FAILURE, n);
}

/* ---- publishing: hands each worker its reference, on its own thread ---- */

typedef struct delivery {
    coordinator *c;
    env *to, *from;
    schema *schema; /* one of the two */
    ring *ring;
    struct publication *of;
} delivery;

typedef struct publication {
    unsigned left;
    co_event done;
} publication;

static void delivery_done(void *arg)
{
    delivery *d = arg;
    if (d->of && --d->of->left == 0)
        co_signal(d->from, &d->of->done);
    free(d);
}

static bool all_logged(const coordinator *c, const schema *s)
{
    bool all = !c->fail_writes_keyspace;
    for (unsigned i = 0; i < s->n_keyspaces; i++)
        all &= s->keyspaces[i]->durable_writes;
    return all;
}

static bool is_indexed(const schema *s)
{
    for (unsigned i = 0; i < s->n_tables; i++)
        if (s->tables[i]->n_indexes)
            return true;
    return false;
}

static void delivery_run(void *arg)
{
    delivery *d = arg;
    coordinator_worker *w = &d->c->workers[d->to->worker];
    if (d->schema) {
        schema_unref(w->schema);
        w->schema = d->schema;
        w->all_logged = all_logged(d->c, w->schema);
        speculation_follow(d->c, w);
        latencies_follow(d->c, w);
        w->indexed = is_indexed(w->schema);
        w->viewed = w->schema->n_views != 0;
        w->n_schemas++;
    }
    if (d->ring) {
        proximity_follow(&w->proximity, d->ring);
        ring_unref(w->ring);
        w->ring = d->ring;
        w->placed = true;
    }
    env_post(d->from, delivery_done, d);
}

static void deliver_to_all(coordinator *c, env *from, schema *s, ring *r, publication *of)
{
    for (unsigned i = 0; i < from->workers; i++) {
        delivery *d = xzalloc(sizeof *d);
        *d = (delivery){c, from->peers[i], from, s ? schema_ref(s) : NULL, r ? ring_ref(r) : NULL,
                        of};
        env_post(d->to, delivery_run, d);
    }
}

static void tell_watches(coordinator *c)
{
    pthread_mutex_lock(&c->lock);
    for (list *l = c->watches.next; l != &c->watches; l = l->next) {
        snapshot_watch *w = container_of(l, snapshot_watch, link);
        env_post(w->env, w->fn, w->arg);
    }
    pthread_mutex_unlock(&c->lock);
}

void co_fn coordinator_publish_schema(coordinator *c, env *e, schema *s)
{
    pthread_mutex_lock(&c->lock);
    schema *old = c->newest;
    c->newest = s;
    pthread_mutex_unlock(&c->lock);
    publication p = {.left = e->workers};
    co_event_init(&p.done);
    deliver_to_all(c, e, s, NULL, &p);
    while (p.left)
        co_wait(e, &p.done, NO_DEADLINE);
    schema_unref(old);
    tell_watches(c);
}

void coordinator_publish_ring(coordinator *c, ring *r)
{
    deliver_to_all(c, c->home, NULL, r, NULL);
    tell_watches(c);
}

void coordinator_watch(coordinator *c, snapshot_watch *w)
{
    pthread_mutex_lock(&c->lock);
    list_push(&c->watches, &w->link);
    pthread_mutex_unlock(&c->lock);
}

void coordinator_unwatch(coordinator *c, snapshot_watch *w)
{
    pthread_mutex_lock(&c->lock);
    list_remove(&w->link);
    pthread_mutex_unlock(&c->lock);
}

/* ---- life ---- */

void snapshots_begin(coordinator *c, const coordinator_options *o)
{
    list_init(&c->watches);
    c->newest = schema_system(c->info->partitioner);
    for (unsigned i = 0; i < c->home->workers; i++) {
        coordinator_worker *w = &c->workers[i];
        w->schema = schema_ref(c->newest);
        w->ring = ring_ref(o->ring);
        w->proximity.options = o->proximity;
        proximity_follow(&w->proximity, w->ring);
        w->all_logged = all_logged(c, w->schema);
        co_event_init(&w->gathered);
    }
}

void snapshots_end(coordinator *c)
{
    for (unsigned i = 0; i < c->home->workers; i++) {
        coordinator_worker *w = &c->workers[i];
        proximity_follow(&w->proximity, NULL);
        schema_unref(w->schema);
        ring_unref(w->ring);
    }
    schema_unref(c->newest);
}
