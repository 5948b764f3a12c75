/* transition.h: a change of who holds what, which every node goes through in the same steps.
 *
 * It leads from one placement to another: `gone` has its tokens in the first only, `come` in the
 * second only; a node that moves is both. Everybody hears of a step before the next is taken, so
 * that each read meets what was acknowledged, whatever step its coordinator and the writer's knew
 * of:
 *
 *   SPREADS    reads go by the first placement, writes must be good for both, and every node takes
 *              over what it gains
 *   SETTLES    reads go by the second, writes must be good for both
 *   DONE       only the second counts
 *   CANCELLED  (after SPREADS) only the first counts
 *
 * Each step is a record with the next number (epoch), and is true once a majority of the ring's
 * nodes has accepted it: two nodes that begin a change at the same moment cannot both succeed, and
 * what a leader left behind when it died can be ended by anybody. That is Paxos, an instance for
 * each epoch; what a node remembers of it is its book. Who learns of a record tells it to all by
 * gossip; the newest that a node has heard of is true for it.
 *
 * Owner:  plain values. Thread: any. Errors: ERR_CORRUPT. Format: docs/internals/formats.md,
 * "internode".
 */
#pragma once
#include "base/errors.h"
#include "base/uuid.h"
#include "model/token.h"

typedef enum transition_step {
    STEP_CANCELLED, /* or there has never been one */
    STEP_STREAMING,
    STEP_SWITCHED,
    STEP_DONE
} transition_step;

typedef enum transition_kind {
    TRANSITION_JOIN,
    TRANSITION_LEAVE,
    TRANSITION_REMOVE, /* of a dead node, by another */
    TRANSITION_MOVE,
    TRANSITION_REPLACE /* a new node has the tokens of a dead one */
} transition_kind;

enum { TRANSITION_TOKEN_MAX = 128, TRANSITION_ABSENT_MAX = 64 };

typedef struct transition_token {
    uint8_t n, b[TRANSITION_TOKEN_MAX];
} transition_token;

typedef struct transition_absent {
    uuid host;
    bool must_stream; /* to itself: it gained ranges, and has not taken them over */
} transition_absent;

typedef struct transition {
    uint64_t epoch;       /* of this step */
    uint64_t first_epoch; /* the epoch of its first step: the same change */
    transition_step step;
    transition_kind kind;
    uuid new_host, old_host;   /* hosts; zeros: nobody */
    transition_token from, to; /* of a host that moves */
    uuid leader;
    int32_t generation; /* of the leader: the life in which it leads */
    /* Hosts that had not heard of the step before when this one was taken. The others take them for
     * down, and refuse what they ask as coordinators, until they have; those who owe something take
     * it over first. */
    unsigned n_absent;
    transition_absent absent[TRANSITION_ABSENT_MAX];
} transition;

transition_token transition_token_of(bytes token); /* of at most TRANSITION_TOKEN_MAX */
static inline bool transition_is_active(const transition *t)
{
    return t->step == STEP_STREAMING || t->step == STEP_SWITCHED;
}
/* Who goes by it is dead, and does not come back. */
static inline bool transition_removes_dead_node(const transition *t)
{
    return t->kind == TRANSITION_REMOVE || t->kind == TRANSITION_REPLACE;
}
static inline bool transition_moves(const transition *t, const uuid *host)
{
    return t->kind == TRANSITION_MOVE && uuid_eq(t->new_host, *host);
}
/* Do they lead to the same? */
bool transition_same_goal(const transition *t, const transition *what);
/* Is it the same step, by the same leader? */
bool transition_same_step(const transition *a, const transition *b);
/* NULL: it was there. */
const transition_absent *transition_find_absent(const transition *t, const uuid *host);
const char *transition_verb(const transition *t); /* "joins" */

void transition_encode(const transition *t, buf *out);
int transition_decode(bytes in, transition *ret, err_info *err);

/* ---- agreeing on the next record ---- */
typedef struct ballot {
    uint64_t round; /* 0: none */
    uuid host;      /* that began it */
} ballot;
int transition_ballot_cmp(const ballot *a, const ballot *b);

typedef struct transition_acceptor {
    transition known; /* the newest that is true; what follows is about the one after it */
    ballot promised, accepted;
    transition value; /* accepted */
} transition_acceptor;

/* First a majority promises to accept nothing of an earlier ballot, and tells what it has accepted;
 * then it accepts what had the highest ballot there, or else what the proposer wants. */
typedef struct transition_vote {
    bool accept;
    ballot ballot;
    transition known, value; /* the proposer's; value only to be accepted */
} transition_vote;

/* Of a question: the answer is the book afterwards. Did it promise, or accept? */
bool transition_acceptor_vote(transition_acceptor *b, const transition_vote *v);
/* False: it was known. */
bool transition_acceptor_learn(transition_acceptor *b, const transition *t);

void transition_acceptor_encode(const transition_acceptor *b, buf *out);
int transition_acceptor_decode(bytes in, transition_acceptor *ret, err_info *err);
void transition_vote_encode(const transition_vote *v, buf *out);
int transition_vote_decode(bytes in, transition_vote *ret, err_info *err);
