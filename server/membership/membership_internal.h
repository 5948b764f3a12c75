/* membership_internal.h: what the files behind membership.h share. */
#pragma once
#include "server/membership/cluster_internal.h"
#include "server/membership/membership.h"

enum {
    REQUEST_TIMEOUT_US = 2000000,
    RETRY_US = 200000,
    PARALLEL_REQUESTS = 32,
    LOG_EVERY_US = 30000000,
};

struct membership {
    node *node;
    transition_acceptor acceptor;
    co_mutex acceptor_lock; /* held while the acceptor is changed and saved */
    bool leading;
    bool forced;      /* skip nodes that are down, and do not wait for streaming */
    uuid dead_host;   /* the operator has declared it permanently dead; zeros: none */
    bool watching;    /* watch_leader is running */
    bool simplifying; /* propose_plain_record is running */
    bool learning;
    intent intent;
    int64_t companions_up_us; /* when the leader last saw all of them up */
    char progress[sizeof((err_info *)0)->text + 80];
    /* The hosts that did not acknowledge the last step. */
    unsigned n_absent;
    transition_absent absent[TRANSITION_ABSENT_MAX];
    bool catching_up;
    uint64_t caught_up; /* first_epoch of the last change whose ranges it has repaired */
    struct {
        uint64_t change; /* first_epoch of the current or last transfer */
        bool runs, done;
        err_info why; /* set if it failed */
    } transfer;
};

static inline bool membership_is_stopping(const membership *m)
{
    return !node_is_in_cluster(m->node);
}

/* Logs m->progress if *next_log_us has passed, and advances that time. */
void membership_log_progress(const membership *m, int64_t *next_log_us);

/* Whether the leader of the newest record is alive, and has not restarted since it proposed it. */
bool membership_has_live_leader(const membership *m);
/* Cancels the newest change if it is streaming, and otherwise completes it. */
int co_fn membership_end_change(membership *m, err_info *err);

/* ---- agreement.c: choosing and learning records ---- */
/* Applies a chosen record to this node, saves it and gossips it. Returns 0 if it is already
 * known. */
int co_fn agreement_learn(membership *m, const transition *t, err_info *err);
/* Proposes the next record, and fills in its epoch, leader and absent hosts. ERR_EXISTS: another
 * record was chosen, which this node now knows. ERR_NOT_SUPPORTED, ERR_UNAVAILABLE,
 * ERR_CANCELLED. */
int co_fn agreement_propose(membership *m, transition *next, err_info *err);
int co_fn agreement_handle_vote(void *arg, request *rq, const message *q, buf *reply);

/* Stores and announces that this node has left, and disconnects its clients. */
int co_fn agreement_leave_ring(node *n, err_info *err);
/* What to do if most nodes are lost for good, in the arena; "" if a majority is up. The `removed`
 * host does not vote; it may be NULL. */
const char *agreement_advice(const ring *r, const uuid *removed, arena *a);

/* ---- companions.c: nodes that join or leave together ---- */
/* Adds the nodes that are ready for the same change. Returns whether there were any. */
bool companions_add(const membership *m, transition *t);
/* Whether a node has appeared that will soon be ready to join in this change. */
bool companions_are_expected(const membership *m, const transition *t);
/* For the leader. ERR_EXISTS: the change, which has not switched yet, has lost a companion. */
int companions_check(membership *m, err_info *err);

/* ---- statuses.c: the gossiped statuses of the hosts of a change ---- */
/* Sets the status that nodetool shows for a host during streaming. */
void statuses_begin(const membership *m, transition_kind kind, const uuid *host);
/* Gossips the status that a step gives to dead hosts, which cannot announce it themselves. */
void statuses_settle(const membership *m, const transition *t);
/* Whether the statuses agree with the record. They must, before the next record replaces it. */
bool statuses_match(const membership *m, const transition *t);

/* ---- acks.c: acknowledgments of a record ---- */
/* Sets m->absent to the absent hosts of the newest record that have not learned it since. */
void acks_inherit_absent(membership *m);
/* Whether this node has accepted the next step of the change. If so, its proposer had all the
 * acknowledgments, and m->absent becomes that step's list. */
bool acks_use_accepted(membership *m);
/* Whether a host has become absent that the newest record does not list. */
bool acks_have_new_absent(const membership *m);
/* Marks a host as permanently dead, so that no step waits for it. */
void acks_mark_dead(membership *m, const uuid *host);
/* Marks a host that gains ranges but cannot stream them now. */
void acks_mark_missed_ranges(membership *m, const uuid *host);
bool acks_has_missed_ranges(membership *m, const uuid *host);
/* Sends the record of this epoch to all nodes, and returns when they use it. Waits up to ring_delay
 * for a node that is down, then marks it absent and does not wait for it again. Returns 1 if a
 * newer record has arrived. ERR_UNAVAILABLE: too many nodes are down. ERR_CANCELLED: this node is
 * stopping, or was expelled. Errors of companions_check. */
int co_fn acks_wait(membership *m, uint64_t epoch, err_info *err);
int co_fn acks_handle(void *arg, request *rq, const message *q, buf *reply);

/* ---- missed_ranges.c: ranges that this node gained while it was down ---- */
/* Returns 0 if there are none. ERR_BOOTSTRAPPING: they are being repaired in the background. */
int missed_ranges_check(membership *m, const transition *t, err_info *err);

/* ---- transfers.c: streaming the ranges that move ---- */
/* Waits until all nodes that gain ranges have streamed them. Returns 1 if a newer record has
 * arrived. */
int co_fn transfers_wait(membership *m, const transition *t, err_info *err);
int transfers_handle(void *arg, request *rq, const message *q, buf *reply);
/* Whether the change may continue without the missing endpoints. Among the old replicas of a moving
 * range, the missing ones must not form a quorum that could acknowledge writes. During streaming, a
 * majority must be available as sources. */
bool transfers_have_enough_sources(const membership *m, const ring *r, const bool *missing);
/* Whether the change cannot end without this host. A receiver also waits for the only replica in
 * its data center, which alone may have a write at LOCAL_QUORUM. */
bool transfers_depend_on(const membership *m, const ring *r, const uuid *host);
