/* membership_internal.h: what membership's files share. */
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
    co_mutex acceptor_lock; /* held while the book changes and is written */
    bool leading;
    bool forced;    /* without those who are down, and without waiting for who gains */
    uuid dead_host; /* an operator has told that it is dead for good; zeros: nobody */
    bool watching;  /* somebody watches over the change that runs */
    bool learning;
    char progress[sizeof((err_info *)0)->text + 80];
    /* Whom the last step was taken without. */
    unsigned n_absent;
    transition_absent absent[TRANSITION_ABSENT_MAX];
    bool catching_up;
    uint64_t caught_up; /* with all changes up to the one that began then */
    struct {
        uint64_t change; /* began: that was taken over last, or is now */
        bool runs, done;
        err_info why; /* it failed */
    } transfer;
};

static inline bool membership_is_stopping(const membership *m)
{
    return !node_is_in_cluster(m->node);
}

/* What the leader waits for, now and then. */
void membership_log_progress(const membership *m, int64_t *next_log_us);

/* ---- agreement.c: what is true ---- */
/* Remembers it, does what it means for this node, and tells the others. Known already: 0. */
int co_fn agreement_learn(membership *m, const transition *t, err_info *err);
/* Makes it the next record: epoch, leader and who is absent are filled in. ERR_EXISTS: another one
 * was there first, and is known now; ERR_NOT_SUPPORTED, ERR_UNAVAILABLE, ERR_CANCELLED. */
int co_fn agreement_propose(membership *m, transition *next, err_info *err);
int co_fn agreement_handle_vote(void *arg, request *rq, const message *q, buf *reply);

/* ---- hearing.c: does everybody know it? ---- */
/* Of those that the newest record went without, who has not heard of it since. */
void acks_inherit_absent(membership *m);
/* Has this node accepted the next step of the change? Then who proposed it had heard everybody, and
 * those whom it names are the absent. */
bool acks_use_accepted(membership *m);
/* This host is dead for good: nobody waits for it. */
void acks_mark_dead(membership *m, const uuid *host);
/* This host gains ranges that it cannot take over now. */
void acks_mark_missed_ranges(membership *m, const uuid *host);
bool acks_has_missed_ranges(membership *m, const uuid *host);
/* Tells all of the newest record, which is this one, and returns when they go by it. Who is down is
 * waited for as long as the ring's delay; then it is absent, and not waited for again. 1: there is
 * a newer record by now; ERR_UNAVAILABLE: too many are down for that; ERR_CANCELLED: this node
 * stops.
 */
int co_fn acks_wait(membership *m, uint64_t epoch, err_info *err);
int co_fn acks_handle(void *arg, request *rq, const message *q, buf *reply);

/* ---- catching_up.c: what this node has missed while it was away ---- */
/* 0: nothing; ERR_BOOTSTRAPPING: it is being taken over, in the background. */
int missed_ranges_check(membership *m, const transition *t, err_info *err);

/* ---- takers.c: who gains what ---- */
/* Returns when all who gain by this record have taken it over. 1: there is a newer record by now.
 */
int co_fn transfers_wait(membership *m, const transition *t, err_info *err);
int co_fn transfers_handle(void *arg, request *rq, const message *q, buf *reply);
/* May the change go on without these endpoints? Of those who had a range that moves, they must not
 * be so many that they could acknowledge writes among themselves; and while it spreads a majority
 * must be there to give it. */
bool transfers_have_enough_sources(const membership *m, const ring *r, const bool *missing);
