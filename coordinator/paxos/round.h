/* round.h: one Paxos phase: a request to the replicas of the partition, until a quorum agrees.
 *
 * A phase usually asks only a quorum, so the other replicas get nothing but the commit. It asks
 * them too as soon as one of that quorum refuses or fails, or is slow (speculation.h). To the other
 * nodes this looks like a delay of the messages.
 *
 * Thread: any worker. Suspend: functions marked co_fn.
 */
#pragma once
#include "coordinator/paxos/paxos.h"
#include "proto/internode/internode.h"

/* `voters` and `answers` list the n replicas that agreed. */
typedef struct round {
    unsigned n, refused;
    bool busy; /* a replica that refused may be in another proposer's round */
    /* All replicas refused the first request. Repeated requests do not count, because a replica can
     * refuse a repeat of one that it has accepted. */
    bool none_accepted;
    uint16_t *voters;
    paxos_answer *answers;
} round;

/* The replicas that a phase asks first. */
typedef enum round_audience {
    /* The nearest quorum for a prepare, and the one that has promised for a proposal. All are asked
     * after contention, during a ring change, and if a quorum needs another data center. */
    ASK_QUORUM,
    ASK_ALL
} round_audience;

/* Plans by the current ring, which may have changed since the last phase. */
int proposer_plan(proposer *x);
/* Returns true if the ring has changed since proposer_plan. The promises may then no longer form a
 * quorum. */
bool proposer_is_outdated(const proposer *x);
/* A ballot that is newer than this node's earlier ones and than all that this proposer has seen. */
uuid proposer_new_ballot(proposer *x);
/* Returns 1 if a quorum agrees, or 0 if it cannot because replicas have promised a newer ballot. */
int co_fn proposer_ask(proposer *x, verb v, round_audience to, const paxos_body *b, round *out);
/* For a proposal that is committed at cl. Its client probably reads at that level too. If such a
 * read can miss a quorum, all replicas are asked, so that each holds it back until the commit. */
round_audience round_audience_for(const proposer *x, consistency cl);
/* Frees the mutations that came with the promises, including those of x->last. */
void proposer_forget_promises(proposer *x);
bool round_has_quorum(const proposer *x, const round *responses);
/* Records that a competitor came first, so that this node asks for turns. */
void proposer_note_contention(proposer *x);
/* After contention, waits for the partition's turn or for a random time, unless only this node's
 * clock was behind. ERR_WRITE_TIMEOUT: no time is left. */
int co_fn proposer_back_off(proposer *x, const round *responses);
int proposer_timeout(const proposer *x, unsigned received);
/* Returns whether a commit at cl is already satisfied, given that the acceptors hold back reads
 * until the commit. */
bool round_satisfies_commit(const proposer *x, const round *responses, consistency cl);
