/* transition.h: a topology change, which every node applies in the same steps.
 *
 * A transition leads from the old placement to the new one. `old_host` owns its tokens only in the
 * old placement, and `new_host` only in the new one. A node that moves is both. Further nodes, the
 * `companions`, may join together with `new_host` or leave together with `old_host`. Every node
 * learns of a step before the next one is taken. So a read sees every acknowledged write, whichever
 * steps the coordinators of the read and of the write knew.
 *
 * A change of replication moves no token. Its new placement differs in the replication of some
 * keyspaces. A record decides that only until the next one replaces it, so each node copies it to
 * its schema when it learns DONE (keyspace.placed).
 *
 *   STREAMING  Reads use the old placement. Writes must meet their consistency level in both.
 *              Every node streams the ranges that it gains. Before it does, a change with more
 *              companions may supersede this one.
 *   SWITCHED   Reads use the new placement. Writes must meet their consistency level in both.
 *   DONE       Only the new placement is used.
 *   CANCELLED  Only the old placement is used. This step can only follow STREAMING.
 *
 * Each step is a record with the next number (epoch). It is decided once a majority of the ring's
 * nodes has accepted it, by one Paxos instance for each epoch. So two nodes that begin a change at
 * the same time cannot both succeed, and any node can finish the change of a leader that died.
 * Decided records spread by gossip, and each node follows the newest one that it knows.
 *
 * Owner:  plain values. Thread: any. Errors: ERR_CORRUPT.
 * Format: docs/internals/formats.md, "internode".
 */
#pragma once
#include "base/errors.h"
#include "base/uuid.h"
#include "model/schema/options/replication.h"
#include "model/token.h"

typedef enum transition_step {
    STEP_CANCELLED, /* also the state before the first transition */
    STEP_STREAMING,
    STEP_SWITCHED,
    STEP_DONE
} transition_step;

typedef enum transition_kind {
    TRANSITION_JOIN,
    TRANSITION_LEAVE,
    TRANSITION_REMOVE, /* another node removes a dead node */
    TRANSITION_MOVE,
    TRANSITION_REPLACE,    /* a new node takes the tokens of a dead one */
    TRANSITION_REPLICATION /* after ALTER KEYSPACE; it is about no host */
} transition_kind;

enum {
    TRANSITION_TOKEN_MAX = 128,
    TRANSITION_ABSENT_MAX = 64,
    TRANSITION_COMPANIONS_MAX = 31,
    TRANSITION_ALTERED_BYTES = 2048,
};

typedef struct altered_keyspace {
    const char *name;
    int64_t wanted_us; /* the timestamp of its statement */
    replication replication;
} altered_keyspace;

typedef struct transition_token {
    uint8_t n, b[TRANSITION_TOKEN_MAX];
} transition_token;

typedef struct transition_absent {
    uuid host;
    bool must_stream;  /* it gained ranges and has not streamed them yet */
    bool has_joined;   /* it joined in a change of several nodes, and may not know that */
    bool only_altered; /* it gained none of those ranges through the removal of a node */
} transition_absent;

typedef struct transition {
    uint64_t epoch;       /* of this step */
    uint64_t first_epoch; /* identifies the change in all its steps */
    transition_step step;
    transition_kind kind;
    uuid new_host, old_host; /* host ids; all zeros: none */
    unsigned n_companions;   /* only of a join or a leave */
    uuid companions[TRANSITION_COMPANIONS_MAX];
    transition_token from, to; /* the old and the new token of a move */
    struct {
        uint16_t n;
        uint8_t b[TRANSITION_ALTERED_BYTES];
    } altered; /* the keyspaces of a change of replication, encoded */
    uuid leader;
    int32_t generation; /* of the leader; a restart ends its leadership */
    /* The hosts that had not acknowledged the previous step when this one was taken. Until they
     * have, the other nodes treat them as down and reject the requests that they coordinate. A host
     * with `must_stream` first streams the ranges that it gained. */
    unsigned n_absent;
    transition_absent absent[TRANSITION_ABSENT_MAX];
} transition;

transition_token transition_token_of(bytes token); /* at most TRANSITION_TOKEN_MAX bytes */
static inline bool transition_is_active(const transition *t)
{
    return t->step == STEP_STREAMING || t->step == STEP_SWITCHED;
}
/* Whether old_host is dead and will not return. */
static inline bool transition_removes_dead_node(const transition *t)
{
    return t->kind == TRANSITION_REMOVE || t->kind == TRANSITION_REPLACE;
}
static inline bool transition_is_removing(const transition *t)
{
    return transition_is_active(t) && transition_removes_dead_node(t);
}
static inline bool transition_moves(const transition *t, const uuid *host)
{
    return t->kind == TRANSITION_MOVE && uuid_eq(t->new_host, *host);
}
/* The hosts that the change is about, for i from 0 to n_companions. The first one requested it. */
const uuid *transition_host(const transition *t, unsigned i);
bool transition_has_companion(const transition *t, const uuid *host);
/* Whether the host is new_host, or joins with it. */
bool transition_adds(const transition *t, const uuid *host);
/* Whether transition_adds holds and the change is not cancelled. Gossip must then keep the host,
 * even if it is silent. */
bool transition_awaits(const transition *t, const uuid *host);
/* Whether the host is old_host, or leaves with it. */
bool transition_drops(const transition *t, const uuid *host);
/* Adds a keyspace to a change of replication. Returns false if it does not fit. */
bool transition_add_altered(transition *t, const altered_keyspace *k);
/* Iterates over those keyspaces; *at is 0 at first. Their strings point into *t. */
bool transition_next_altered(const transition *t, size_t *at, altered_keyspace *ret);
/* Whether both have the same kind, new_host, old_host, target token and altered keyspaces. */
bool transition_same_goal(const transition *t, const transition *other);
/* Whether both are the same step of the same change, with the same leader. */
bool transition_same_step(const transition *a, const transition *b);
/* NULL if the host was not absent. */
const transition_absent *transition_find_absent(const transition *t, const uuid *host);
const char *transition_verb(const transition *t); /* for messages, such as "joins" */

void transition_encode(const transition *t, buf *out);
int transition_decode(bytes in, transition *ret, err_info *err);

/* ---- Paxos for the next record ---- */
typedef struct ballot {
    uint64_t round; /* 0: none */
    uuid host;      /* the proposer */
} ballot;
int transition_ballot_cmp(const ballot *a, const ballot *b);

typedef struct transition_acceptor {
    transition known; /* the newest decided record; the other members concern the next epoch */
    ballot promised, accepted;
    transition value; /* the accepted proposal */
} transition_acceptor;

/* A prepare or accept request. First a majority promises to reject earlier ballots, and reports
 * what it has accepted. The proposer then asks it to accept the reported value with the highest
 * ballot, or its own value if none was reported. */
typedef struct transition_vote {
    bool accept;
    ballot ballot;
    transition known, value; /* the proposer's newest decided record, and its proposal */
} transition_vote;

/* Handles a request, and returns whether the acceptor promised or accepted. The response carries
 * the updated acceptor state. */
bool transition_acceptor_vote(transition_acceptor *b, const transition_vote *v);
/* Records a decided step. Returns false if that step or a newer one was already known. */
bool transition_acceptor_learn(transition_acceptor *b, const transition *t);

void transition_acceptor_encode(const transition_acceptor *b, buf *out);
int transition_acceptor_decode(bytes in, transition_acceptor *ret, err_info *err);
void transition_vote_encode(const transition_vote *v, buf *out);
int transition_vote_decode(bytes in, transition_vote *ret, err_info *err);
