/* The coordinator's life, and who answers what other nodes ask. */
#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "coordinator/hints/hints.h"
#include "coordinator/index/indexes.h"
#include "coordinator/paxos/paxos.h"
#include "coordinator/read/speculation.h"
#include "coordinator/repair/repair_internal.h"
#include "coordinator/repair/repaired.h"
#include "coordinator/replicas/key_lock.h"
#include "coordinator/replicas/latencies.h"
#include "coordinator/replicas/promises.h"
#include "coordinator/replicas/replica.h"
#include "coordinator/replicas/samples.h"
#include "coordinator/stream/stream.h"
#include "coordinator/write/batchlog.h"

/* ---- what others ask ---- */

static bool needs_rows(verb v)
{
    return v == VERB_READ || v == VERB_READ_DIGEST || v == VERB_READ_HASH || v == VERB_RANGE_READ ||
           v == VERB_COUNTER_MUTATION || v == VERB_STREAM_READ || v == VERB_STREAM_ENTRIES ||
           v == VERB_REPAIR_DIGEST || v == VERB_PAXOS_PREPARE || v == VERB_PAXOS_PROPOSE;
}

/* A coordinator that may work by an older ring (ring.h, barred) must not find enough replicas. */
static int check_coordinator(void *arg, request *rq, const message *q)
{
    const coordinator *c = arg;
    const ring *r = c->workers[rq->env->worker].ring;
    bool of_rows = (q->verb >= VERB_MUTATION && q->verb <= VERB_COUNTER_MUTATION) ||
                   q->verb == VERB_PAXOS_PREPARE || q->verb == VERB_PAXOS_PROPOSE;
    for (unsigned i = 0; of_rows && i < r->n_barred; i++)
        if (!strcmp(r->barred[i], q->peer))
            return err_set(rq->err, ERR_BOOTSTRAPPING,
                           "/%s has not heard yet who holds what in the ring", q->peer);
    return needs_rows(q->verb) && atomic_load_explicit(&c->withheld, memory_order_relaxed)
               ? err_set(rq->err, ERR_BOOTSTRAPPING, "this node has yet to get its rows again")
               : 0;
}

void coordinator_withhold(coordinator *c, bool on)
{
    atomic_store_explicit(&c->withheld, on, memory_order_relaxed);
}

void coordinator_serve(coordinator *c, messaging *m)
{
    static const struct {
        verb verb;
        message_handler fn;
    } handlers[] = {
        {VERB_MUTATION, replica_take_mutations}, {VERB_READ_REPAIR, replica_take_mutations},
        {VERB_READ, replica_take_read},          {VERB_RANGE_READ, replica_take_read},
        {VERB_READ_DIGEST, replica_take_digest}, {VERB_READ_HASH, replica_take_digest},
        {VERB_TRUNCATE, truncate_take},          {VERB_COUNTER_MUTATION, counter_take},
        {VERB_PLACE_CHECK, place_check},         {VERB_HINTS_TAKE, hints_take},
        {VERB_REPAIR_DIGEST, repair_digest},     {VERB_REPAIRED, repaired_take},
        {VERB_STREAM_READ, stream_give_rows},    {VERB_STREAM_ENTRIES, stream_give},
        {VERB_PAXOS_PREPARE, paxos_take},        {VERB_PAXOS_PROPOSE, paxos_take},
    };
    c->messaging = m;
    schema_sync_serve(c, m);
    messaging_guard(m, check_coordinator, c);
    for (unsigned i = 0; i < sizeof handlers / sizeof *handlers; i++)
        messaging_handle(m, handlers[i].verb, handlers[i].fn, c);
}

/* ---- from start to stop ---- */

void coordinator_start(coordinator *c)
{
    batchlog_start(c);
    indexes_start(c);
    if (c->hints)
        hints_start(c->hints);
    repairs_start(c);
}

static void co_fn wait_settled(void *arg)
{
    coordinator_worker *w = arg;
    while (w->gathers)
        co_wait(env_here(), &w->gathered, NO_DEADLINE);
}

void co_fn coordinator_stop(coordinator *c)
{
    repairs_stop(c);
    batchlog_stop(c);
    indexes_stop(c);
    if (c->hints)
        hints_stop(c->hints);
    for (unsigned i = 0; i < c->home->workers; i++)
        env_call(c->home, c->home->peers[i], wait_settled, &c->workers[i]);
    if (c->hints)
        hints_save(c->hints);
}

/* ---- from open to close ---- */

static coordinator *coordinator_new(env *e, const coordinator_options *o)
{
    coordinator *c = xzalloc(sizeof *c);
    c->magic = COORDINATOR_MAGIC;
    c->home = e;
    c->storage = o->storage;
    c->info = o->info;
    c->virtuals = o->virtuals;
    c->n_virtuals = o->n_virtuals;
    c->read_timeout_us = o->read_timeout_us;
    c->range_timeout_us = o->range_timeout_us;
    c->write_timeout_us = o->write_timeout_us;
    c->truncate_timeout_us = o->truncate_timeout_us;
    c->counter_timeout_us = o->counter_timeout_us;
    c->cas_timeout_us = o->cas_timeout_us;
    c->tombstones_max = o->tombstones_max;
    c->mutation_max = o->mutation_max ? o->mutation_max : 16 << 20;
    c->auto_snapshot = o->auto_snapshot;
    c->auto_repair = xzalloc(sizeof *c->auto_repair);
    if (o->repair)
        *c->auto_repair = *o->repair;
    c->fail_writes_keyspace = o->fail_writes_keyspace;
    c->workers = xzalloc_apart(e->workers * sizeof *c->workers);
    c->keys = key_lock_new(e);
    c->promises = key_lock_new(e);
    c->viewed = key_lock_new(e);
    c->uncommitted = uncommitted_new();
    c->finish_proposal = paxos_finish;
    c->tell_view_status = view_status_tell;
    co_mutex_init(&c->changing);
    c->schema_sync = schema_sync_new();
    c->streams = streams_new();
    c->samples = samples_new();
    co_event_init(&c->batchlog.wake);
    co_event_init(&c->batchlog.ended);
    co_event_init(&c->indexes.wake);
    co_event_init(&c->indexes.ended);
    pthread_mutex_init(&c->lock, NULL);
    snapshots_begin(c, o);
    return c;
}

int co_fn coordinator_open(env *e, const coordinator_options *o, coordinator **ret, err_info *err)
{
    must(e->worker == 0);
    coordinator *c = coordinator_new(e, o);
    schema *loaded;
    int r = coordinator_load_schema(c, REQUEST(e, NULL, err), &loaded);
    if (r == 0) {
        indexes_expect(c, NULL, loaded);
        coordinator_publish_schema(c, e, loaded);
        coordinator_set_tables(c, NULL, loaded);
    }
    if (r == 0)
        r = paxos_recall(c, e, err);
    if (r == 0 && o->hints)
        r = hints_open(c, o->hints, &c->hints, err);
    if (r < 0) {
        coordinator_close(c);
        return r;
    }
    *ret = c;
    return 0;
}

coordinator *coordinator_close(coordinator *c)
{
    if (!c)
        return NULL;
    hints_close(c->hints);
    for (unsigned i = 0; i < c->home->workers; i++) {
        must(!c->workers[i].gathers);
        speculation_done(&c->workers[i].paces);
        latencies_done(c, &c->workers[i].latencies);
    }
    latencies_done(c, &c->latencies);
    speculation_done(&c->retries);
    repair_summaries_clear(&c->repaired);
    snapshots_end(c);
    samples_free(c->samples);
    schema_sync_free(c->schema_sync);
    streams_free(c->streams);
    free(c->auto_repair);
    pthread_mutex_destroy(&c->lock);
    key_lock_free(c->keys, c->home);
    key_lock_free(c->promises, c->home);
    key_lock_free(c->viewed, c->home);
    uncommitted_free(c->uncommitted);
    vec_done(&c->indexes.waiting);
    vec_done(&c->truncated);
    vec_done(&c->indexes.taking);
    free(c->workers);
    free(c);
    return NULL;
}
