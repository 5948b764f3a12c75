/* membership_internal.h: what membership's files share. */
#pragma once
#include "server/membership/cluster_internal.h"
#include "server/membership/membership.h"

enum {
    ASK_TIMEOUT_US = 2000000,
    ASK_AGAIN_US = 200000,
    ASKED_AT_ONCE = 32,
    SAY_EVERY_US = 30000000,
};

struct membership {
    node *node;
    transition_acceptor book;
    co_mutex keeping; /* held while the book changes and is written */
    bool leading;
    bool forced;  /* without those who are down, and without waiting for who gains */
    uuid buried;  /* an operator has told that it is dead for good; zeros: nobody */
    bool minding; /* somebody watches over the change that runs */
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
    } taking;
};

static inline bool membership_stops(const membership *m)
{
    return !node_is_in_cluster(m->node);
}

/* What the leader waits for, now and then. */
void membership_say(const membership *m, int64_t *say_us);

/* ---- agreement.c: what is true ---- */
/* Remembers it, does what it means for this node, and tells the others. Known already: 0. */
int co_fn agreement_learn(membership *m, const transition *t, err_info *err);
/* Makes it the next record: epoch, leader and who is absent are filled in. ERR_EXISTS: another one
 * was there first, and is known now; ERR_NOT_SUPPORTED, ERR_UNAVAILABLE, ERR_CANCELLED. */
int co_fn agreement_propose(membership *m, transition *next, err_info *err);
int co_fn agreement_vote(void *arg, request *rq, const message *q, buf *reply);

/* ---- hearing.c: does everybody know it? ---- */
/* Of those that the newest record went without, who has not heard of it since. */
void hearing_inherit(membership *m);
/* Has this node accepted the next step of the change? Then who proposed it had heard everybody, and
 * those whom it names are the absent. */
bool hearing_take_accepted(membership *m);
/* This host is dead for good: nobody waits for it. */
void hearing_bury(membership *m, const uuid *host);
/* This host gains ranges that it cannot take over now. */
void hearing_owes(membership *m, const uuid *host);
bool hearing_is_owing(membership *m, const uuid *host);
/* Tells all of the newest record, which is this one, and returns when they go by it. Who is down is
 * waited for as long as the ring's delay; then it is absent, and not waited for again. 1: there is
 * a newer record by now; ERR_UNAVAILABLE: too many are down for that; ERR_CANCELLED: this node
 * stops.
 */
int co_fn hearing_hold(membership *m, uint64_t epoch, err_info *err);
int co_fn hearing_answer(void *arg, request *rq, const message *q, buf *reply);

/* ---- catching_up.c: what this node has missed while it was away ---- */
/* 0: nothing; ERR_BOOTSTRAPPING: it is being taken over, in the background. */
int catching_up_check(membership *m, const transition *t, err_info *err);

/* ---- takers.c: who gains what ---- */
/* Returns when all who gain by this record have taken it over. 1: there is a newer record by now.
 */
int co_fn takers_wait(membership *m, const transition *t, err_info *err);
int co_fn takers_answer(void *arg, request *rq, const message *q, buf *reply);
/* May the change go on without these endpoints? Of those who had a range that moves, they must not
 * be so many that they could acknowledge writes among themselves; and while it spreads a majority
 * must be there to give it. */
bool takers_suffice(const membership *m, const ring *r, const bool *missing);
