/* Tells the record of this node's ranges (coordinator/holdings/holdings.h) which rings it may
 * follow.
 *
 * A node that was down while the ring changed may have gained ranges for which it has no rows. Its
 * peers treat it as down until it acknowledges the change (transition.h, absent). Later records no
 * longer say so, so it stores that fact before it does. */
#include "coordinator/holdings/holdings.h"
#include "runtime/rare_path.h"
#include "server/membership/membership_internal.h"

/* The last change whose ranges this node has missed, by a record; 0: none. While a change streams,
 * the mark is about an earlier one. */
static uint64_t last_missed(const membership *m, const transition *t)
{
    const transition_absent *a = transition_find_absent(t, &m->node->host_id);
    return a && a->must_stream ? t->first_epoch - (t->step == STEP_STREAMING) : 0;
}

/* MISSED_*, for a record that this node has yet to learn. */
static unsigned find_missed(const membership *m, const transition *t)
{
    const transition *known = &m->acceptor.known;
    const uint64_t missed = last_missed(m, t);
    if (t->epoch <= known->epoch || missed <= last_missed(m, known))
        return 0;
    const bool is_next =
        missed == t->first_epoch && (missed == known->first_epoch || missed == known->epoch + 1);
    if (is_next)
        return t->kind == TRANSITION_REPLICATION ? MISSED_ALTER : MISSED_REMOVAL;
    const bool only_altered = transition_find_absent(t, &m->node->host_id)->only_altered;
    return MISSED_SEVERAL | (only_altered ? MISSED_ALTER : MISSED_REMOVAL);
}

bool missed_ranges_see_ring(membership *m, ring *r)
{
    const transition *known = &m->acceptor.known;
    const bool is_learned = known->epoch == r->change.epoch && statuses_match(m, known);
    if (is_learned)
        holdings_follow(m->node->coordinator, r);
    else
        holdings_expect(m->node->coordinator, r, find_missed(m, &r->change));
    return is_learned;
}

int co_fn missed_ranges_check(membership *m, const transition *t, err_info *err)
{
    const unsigned missed = find_missed(m, t);
    if (!missed)
        return 0;
    REACHED("a node fetches the ranges that it gained while it was down");
    log_info(m->node->home->log, "Streaming the ranges that this node gained while it was down");
    return holdings_note_missed(m->node->coordinator, missed, t->epoch, err);
}
