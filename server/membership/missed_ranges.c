/* A node that was down while the ring changed may have gained ranges for which it has no rows. Its
 * peers treat it as down until it acknowledges the change (transition.h, absent). Before it does,
 * it pulls the rows of the live replicas with a repair. */
#include "base/must.h"
#include "coordinator/repair/repair.h"
#include "coordinator/stream/stream.h"
#include "runtime/rare_path.h"
#include "server/membership/membership_internal.h"

enum { POLL_US = 500000, REPAIR_RETRY_US = 5000000 };

static int co_fn repair_keyspace(membership *m, const char *name, err_info *err)
{
    node *n = m->node;
    unsigned number;
    repair_status s = {.state = REPAIR_RUNNING};
    const repair_request q = {.keyspace = name, .pull = true, .force = true, .threads = 1};
    int r = repair_begin(n->coordinator, &q, &number, err);
    while (r == 0 && number && s.state == REPAIR_RUNNING && !membership_is_stopping(m)) {
        env_sleep_us(n->home, POLL_US);
        r = repair_find(n->coordinator, number, &s, err);
    }
    return r == 0 && s.state == REPAIR_FAILED
               ? err_set(err, ERR_UNAVAILABLE, "keyspace %s could not be repaired", name)
               : r;
}

static int co_fn repair_all(membership *m, err_info *err)
{
    const node *n = m->node;
    schema *s = coordinator_schema(n->coordinator, n->home);
    int r = 0;
    for (unsigned i = 0; i < s->n_keyspaces && r == 0 && !membership_is_stopping(m); i++)
        if (ring_replication(n->ring, s->keyspaces[i]))
            r = repair_keyspace(m, s->keyspaces[i]->name, err);
    schema_unref(s);
    return r;
}

/* The first_epoch of the last change whose ranges are read by this record's placement. */
static uint64_t last_switched(const transition *t)
{
    return t->first_epoch - (t->step == STEP_STREAMING);
}

static void co_fn catch_up(void *arg)
{
    membership *m = arg;
    const node *n = m->node;
    do /* the coordinator gets a new ring a little later than gossip */
        env_sleep_us(n->home, POLL_US);
    while (node_get_state(n) == NODE_ANNOUNCED);
    for (int r = -1; r < 0 && !membership_is_stopping(m);) {
        err_info err = {0};
        ring *now = coordinator_ring(n->coordinator, n->home); /* the one that the repair uses */
        uint64_t until = last_switched(&now->change);
        ring_unref(now);
        log_info(n->home->log, "Streaming the ranges that this node gained while it was down");
        REACHED("a node fetches the ranges that it gained while it was down");
        r = repair_all(m, &err);
        if (r == 0)
            r = stream_paxos_state(n->coordinator, &err);
        if (r == 0)
            m->caught_up = until;
        else
            log_warn(
                n->home->log,
                "Failed to stream the ranges that this node gained while it was down; retrying: %s",
                err.text);
        background_sleep_us(&m->node->cluster_tasks, r < 0 ? REPAIR_RETRY_US : 0);
    }
    must(m->catching_up);
    m->catching_up = false;
    ring *now = gossiper_ring(n->gossiper);
    membership_see_ring(m, now);
    ring_unref(now);
}

int missed_ranges_check(membership *m, const transition *t, err_info *err)
{
    const transition_absent *a = transition_find_absent(t, &m->node->host_id);
    if (!a || !a->must_stream || m->caught_up >= last_switched(t))
        return 0;
    if (!m->catching_up) {
        m->catching_up = true;
        background_spawn(&m->node->cluster_tasks, catch_up, m);
    }
    return err_set(err, ERR_BOOTSTRAPPING,
                   "this node has not yet streamed the ranges that it gained while it was down");
}
