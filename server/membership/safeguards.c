/* The safeguards of a running node. */
#include "server/membership/safeguards.h"
#include "coordinator/holdings/holdings.h"

#include "server/core/state.h"
#include "server/membership/founding.h"
#include "server/membership/safeguards_internal.h"

/* A node that is cut off notices it after a round and two probes, and so within a write timeout. */
enum { ROUND_US = 1000000, PROBE_US = 500000, PARALLEL_REQUESTS = 32 };

/* The caller has written s->why. The background task stops the node. */
static void refuse(safeguards *s, refusal_kind kind)
{
    s->refusal = kind;
    if (kind == REFUSAL_FOUNDED)
        log_warn(s->node->home->log, "%s", s->why.text);
    else
        log_error(s->node->home->log, "%s", s->why.text);
    holdings_withhold(s->node->coordinator, WITHHOLD_REFUSED, true);
    co_signal(s->node->home, &s->wake);
}

/* ---- what gossip reveals ---- */

static bool refuses_stale_data(const safeguards *s)
{
    return s->is_member && !s->refusal && !refusal_is_overridden(s, REFUSAL_STALE);
}

/* A member whose data directory lacks that generation is an older copy. */
static void see_rival_generation(safeguards *s, int32_t generation)
{
    if (refuses_stale_data(s) && start_check_generation(s, "a peer", &s->why) < 0)
        refuse(s, REFUSAL_STALE);
    if (generation > s->rival_generation)
        s->rival_generation = generation;
    co_signal(s->node->home, &s->wake);
}

void safeguards_see_change(safeguards *s, const gossip_change *c)
{
    char id[UUID_TEXT];
    if (s->refusal)
        return;
    /* The next start of a node with a name can tell whose address it has. */
    const bool meets_ring = (c->kind == CHANGE_OTHER_RING && s->running) ||
                            (c->kind == CHANGE_ADDRESS_TAKEN && s->node->config->node_name &&
                             !gossip_has_history(gossiper_state(s->node->gossiper)));
    if (meets_ring && founding_meet(s->node, c->address, &s->why)) {
        refuse(s, REFUSAL_FOUNDED);
    } else if (c->kind == CHANGE_ADDRESS_TAKEN) {
        safeguards_refuse_address(s, &s->why);
        refuse(s, REFUSAL_ADDRESS);
    } else if (c->kind == CHANGE_SUPERSEDED) {
        refusal_set(s, REFUSAL_HOST_ID, &s->why,
                    "Host id %s is in use by the node /%s, which started later from a copy of this "
                    "node's data directory",
                    uuid_format(s->node->host_id, id), c->address);
        refuse(s, REFUSAL_HOST_ID);
    } else if (c->kind == CHANGE_OUTDATED) {
        see_rival_generation(s, c->generation);
    }
}

void safeguards_see_claim(safeguards *s, const char *peer)
{
    const gossip *g = gossiper_state(s->node->gossiper);
    if (s->refusal || !s->running || gossip_size(g) > 1 || gossip_has_history(g) ||
        refusal_is_overridden(s, REFUSAL_ADDRESS))
        return;
    refusal_set(s, REFUSAL_ADDRESS, &s->why,
                "The ring of /%s has another node at this address, and another secret. Set "
                "cluster_secret to what nodetool getclustersecret prints there",
                peer);
    refuse(s, REFUSAL_ADDRESS);
}

static bool started_later(const endpoint *a, const endpoint *b)
{
    return a->generation != b->generation ? a->generation > b->generation
                                          : strcmp(a->address, b->address) > 0;
}

/* Two nodes that start together do not see each other's tokens in time. The later one leaves. */
static void watch_tokens(safeguards *s, const ring *r)
{
    const endpoint *self = &r->endpoints[r->local];
    const char *token;
    char id[UUID_TEXT];
    arena a;
    arena_init(&a, 256);
    const endpoint *owner = self->placed ? token_conflict(r, &a, &token) : NULL;
    const bool replaces = s->node->cluster->replaces_by_name; /* it may have found that late */
    if (owner && s->is_new && !replaces && started_later(self, owner) &&
        !refusal_is_overridden(s, REFUSAL_TOKENS)) {
        refusal_set(s, REFUSAL_TOKENS, &s->why,
                    "Token %s also belongs to /%s. If nodetool status on that node lists this "
                    "one, run nodetool removenode %s there. Then change or remove initial_token, "
                    "move this node's data and commit log directories aside, and start it again",
                    token, owner->address, uuid_format(self->host_id, id));
        refuse(s, REFUSAL_TOKENS);
    } else if (owner && !s->warned_of_tokens) {
        log_warn(s->node->home->log,
                 "Token %s also belongs to /%s, so data is distributed incorrectly. Run nodetool "
                 "decommission on one of the two nodes, and add it again with other tokens",
                 token, owner->address);
    }
    s->warned_of_tokens = owner != NULL;
    arena_done(&a);
}

void safeguards_see_ring(safeguards *s, const ring *now, const ring *before)
{
    ring_time_see_ring(&s->time, now);
    if (s->refusal)
        return;
    if (gossip_size(gossiper_state(s->node->gossiper)) > 1)
        holdings_withhold(s->node->coordinator, WITHHOLD_NEW, false);
    if (now->placed != before->placed)
        watch_tokens(s, now);
    missed_hints_see_ring(s, now, before);
}

/* ---- the background task ---- */

/* A peer that was unreachable at the start may know that the data directory is an older copy. */
static void watch_position(safeguards *s, const peer_report *report)
{
    if (refuses_stale_data(s) && start_check_position(s, report, &s->why) < 0)
        refuse(s, REFUSAL_STALE);
}

static bool is_outdated(const safeguards *s)
{
    gossiper *g = s->node->gossiper;
    return !s->refusal && gossiper_running(g) &&
           s->rival_generation >= gossip_self(gossiper_state(g))->generation;
}

/* Peers would ignore this run, or mix its states with those of the earlier one. */
static void co_fn raise_generation(safeguards *s)
{
    node *n = s->node;
    err_info err = {0};
    int32_t next = 1 + (s->rival_generation > n->generation ? s->rival_generation : n->generation);
    log_info(n->home->log,
             "Peers know generation %d from an earlier run at this address; continuing with "
             "generation %d",
             s->rival_generation, next);
    if (state_set_generation(n, next, &err) < 0)
        log_warn(n->home->log, "Failed to store the generation: %s", err.text);
    else if (is_outdated(s) && next > gossip_self(gossiper_state(n->gossiper))->generation)
        gossiper_set_generation(n->gossiper, next);
}

typedef struct peer_poll {
    unsigned asked, answered;
} peer_poll;

static peer_poll co_fn ask_peers(safeguards *s)
{
    const endpoint *peers[PARALLEL_REQUESTS];
    ring *r = ring_ref(s->node->ring);
    unsigned n = clock_skew_choose(s, r, peers, PARALLEL_REQUESTS);
    arena a;
    arena_init(&a, 1024);
    peer_report *reports = arena_array(&a, peer_report, n + 1);
    for (unsigned i = 0; i < n; i++)
        reports[i].address = peers[i]->address;
    peer_reports_ask_within(s, reports, n, &a, PROBE_US);
    peer_poll poll = {n};
    for (unsigned i = 0; i < n; i++) {
        poll.answered += reports[i].result == 0;
        clock_skew_record(s, peers[i], &reports[i]);
        watch_position(s, &reports[i]);
    }
    arena_done(&a);
    ring_unref(r);
    return poll;
}

/* Asks one peer, and all of them if that raises a doubt. After a step of one clock, the earlier
 * measurements of the others may be outdated too. After a silence, this node may be cut off. */
static void co_fn probe_peers(safeguards *s)
{
    if (s->node->ring->n_endpoints == 1) {
        ring_time_follow_machine(&s->time);
        return;
    }
    const peer_poll first = ask_peers(s);
    if (first.answered == first.asked && !ring_time_is_in_doubt(&s->time))
        return;
    clock_skew_expire(s);
    const peer_poll all = ask_peers(s);
    if (2 * (all.answered + 1) < all.asked + 1)
        missed_hints_expect(s);
    if (ring_time_is_in_doubt(&s->time))
        ring_time_update(&s->time, NULL);
}

/* While the nodes' times differ, their writes are out of order. */
static void co_fn announce_step(safeguards *s)
{
    clock_skew_expire(s);
    ask_peers(s);
    s->time.is_news = false;
}

/* Runs outside the node's background work, because a stop waits for that, and then frees s. */
static void co_fn end_node(void *arg)
{
    const safeguards *s = arg;
    node *n = s->node;
    err_info why = s->why;
    if (n->cluster->refusal.fn)
        n->cluster->refusal.fn(n->cluster->refusal.arg, &why);
    else
        node_retire(n, NULL);
}

/* Stops a node that must not stay in its ring: stores the reason, waits until the node has left
 * NODE_ANNOUNCED, and then spawns end_node. */
static void co_fn act_on_refusal(safeguards *s)
{
    const node *n = s->node;
    err_info err = {0};
    if (refusal_store(s, &err) < 0)
        log_warn(n->home->log, "Failed to store the refusal: %s", err.text);
    while (node_get_state(n) == NODE_ANNOUNCED)
        env_await_change(n->home, NO_DEADLINE);
    env_spawn(n->home, end_node, s);
}

/* Runs the periodic checks and writes the checkpoints, until the node leaves the cluster or is
 * refused. */
static void co_fn watch(void *arg)
{
    safeguards *s = arg;
    node *n = s->node;
    while (!s->refusal &&
           background_wait_for(&n->cluster_tasks, &s->wake, env_period_end(n->home, ROUND_US))) {
        if (is_outdated(s))
            raise_generation(s);
        if (!s->refusal)
            missed_hints_check(s);
        if (!s->refusal)
            probe_peers(s);
        if (!s->refusal && s->time.is_news)
            announce_step(s);
        if (!s->refusal && s->visibility.is_pending && !node_is_starting(n))
            visibility_check(s);
        if (node_is_in_cluster(n))
            founding_check_history(n, &(err_info){0}); /* founding_undo checks again */
        if (node_is_in_cluster(n) && checkpoint_is_due(s))
            checkpoint_write(s, false);
    }
    if (s->refusal)
        act_on_refusal(s);
    s->running = false;
}

/* ---- life cycle ---- */

void safeguards_start(safeguards *s)
{
    node *n = s->node;
    holdings_withhold(n->coordinator, WITHHOLD_NEW,
                      s->is_new && gossip_size(gossiper_state(n->gossiper)) == 1);
    s->checkpoint.tried_us = env_mono_us(n->home);
    s->running = true;
    missed_hints_start(s);
    background_spawn(&n->cluster_tasks, watch, s);
}

void co_fn safeguards_settle_time(safeguards *s)
{
    if (!s->time.is_measured && node_is_in_cluster(s->node))
        probe_peers(s);
    s->time.is_in_use = true;
}

void co_fn safeguards_leave(safeguards *s)
{
    if (!s || !s->running)
        return;
    if (s->node->ring->n_endpoints == 1)
        last_timestamp_save(s);
    else
        checkpoint_write(s, true);
}

safeguards *safeguards_new(node *n)
{
    safeguards *s = xzalloc(sizeof *s);
    s->node = s->time.node = n;
    co_mutex_init(&s->checkpoint.lock);
    co_event_init(&s->wake);
    messaging_handle_at_home(n->messaging, VERB_PEER_REPORT, peer_report_handle, s);
    return s;
}

safeguards *safeguards_free(safeguards *s)
{
    if (!s)
        return NULL;
    vec_done(&s->absences);
    vec_done(&s->seen);
    vec_done(&s->hints.sources);
    vec_done(&s->clocks);
    ring_time_done(&s->time);
    free(s);
    return NULL;
}
