/* A node that was down while the ring changed may have gained ranges for which it has no rows. Its
 * peers treat it as down until it acknowledges the change (transition.h, absent). Before it does,
 * it durably owes all ranges (coordinator/replicas/owed.h), which it then repairs while it is up.
 */
#include "base/must.h"
#include "coordinator/stream/debts.h"
#include "runtime/rare_path.h"
#include "server/membership/ledger.h"
#include "server/membership/membership_internal.h"
#include "server/membership/old_data.h"

enum { POLL_US = 100000, FAILURE_PAUSE_US = 5000000 };

/* The first_epoch of the last change whose ranges are read by this record's placement. */
static uint64_t last_switched(const transition *t)
{
    return t->first_epoch - (t->step == STEP_STREAMING);
}

/* The last change whose ranges this node has missed, by a record; 0: none. */
static uint64_t last_missed(const membership *m, const transition *t)
{
    const transition_absent *a = transition_find_absent(t, &m->node->host_id);
    return a && a->must_stream ? last_switched(t) : 0;
}

/* Whether the record gives this node missed ranges that it has never owed. */
static bool has_new_debt(const membership *m, const transition *t)
{
    const transition *known = &m->acceptor.known;
    uint64_t missed = last_missed(m, t);
    return t->epoch > known->epoch && missed > m->caught_up && missed > last_missed(m, known);
}

/* Whether nodetool removenode force has ended a removal before this node had streamed its ranges. A
 * node that has restarted since it streamed them cannot tell. */
static bool was_cut_short(const membership *m, const transition *t)
{
    const transition *known = &m->acceptor.known;
    const bool has_streamed = m->transfer.change == t->first_epoch && m->transfer.done;
    return t->kind == TRANSITION_REMOVE && t->step >= STEP_SWITCHED &&
           known->step == STEP_STREAMING && known->first_epoch == t->first_epoch && !has_streamed &&
           m->caught_up < t->first_epoch && !last_missed(m, t) &&
           ledger_has_pending(m->node->cluster->ledger);
}

static int co_fn owe_everything(const node *n, err_info *err)
{
    int r = old_data_prepare_return(n->cluster->old_data, err);
    return r < 0 ? r : debts_owe_everything(n->coordinator, err);
}

void missed_ranges_see_ring(membership *m, const ring *r)
{
    owed_expect(m->node->coordinator, has_new_debt(m, &r->change) || was_cut_short(m, &r->change));
}

/* Runs while the peers treat this node as down, and it refuses its own clients' reads. */
static int co_fn owe_missed_ranges(membership *m, const ring *r, err_info *err)
{
    const node *n = m->node;
    REACHED("a node fetches the ranges that it gained while it was down");
    int code = owe_everything(n, err);
    if (code < 0)
        return code;
    log_info(n->home->log, "Streaming the ranges that this node gained while it was down");
    m->caught_up = last_missed(m, &r->change);
    return 0;
}

static void co_fn catch_up(void *arg)
{
    membership *m = arg;
    node *n = m->node;
    /* The coordinator gets a new ring a little later than gossip. */
    for (int64_t pause_us = POLL_US;
         pause_us && background_sleep_us(&n->cluster_tasks, pause_us);) {
        err_info err = {0};
        ring *r = coordinator_ring(n->coordinator, n->home);
        bool failed = has_new_debt(m, &r->change) && owe_missed_ranges(m, r, &err) < 0;
        ring_unref(r);
        if (failed)
            log_warn(
                n->home->log,
                "Failed to stream the ranges that this node gained while it was down; retrying: %s",
                err.text);
        pause_us = failed ? FAILURE_PAUSE_US : 0;
    }
    must(m->catching_up);
    m->catching_up = false;
    ring *now = gossiper_ring(n->gossiper);
    missed_ranges_see_ring(m, now);
    membership_see_ring(m, now);
    ring_unref(now);
}

static int co_fn owe_unfinished_ranges(membership *m, const transition *t, err_info *err)
{
    int r = owe_everything(m->node, err);
    if (r == 0)
        m->caught_up = t->first_epoch;
    missed_ranges_see_ring(m, m->node->ring);
    return r;
}

int co_fn missed_ranges_check(membership *m, const transition *t, err_info *err)
{
    if (!has_new_debt(m, t))
        return was_cut_short(m, t) ? owe_unfinished_ranges(m, t, err) : 0;
    if (!m->catching_up) {
        m->catching_up = true;
        background_spawn(&m->node->cluster_tasks, catch_up, m);
    }
    return err_set(err, ERR_BOOTSTRAPPING,
                   "this node has not yet recorded the ranges that it gained while it was down");
}
