/* paxos.h: what a replica remembers of the decisions about one partition, and what it may say next.
 *
 * A decision is a proposal that a majority of the replicas have accepted. Each attempt has a
 * ballot, a time UUID; the microseconds order those of one partition, and no replica agrees to two
 * that have the same. A decision's timestamp is at least its ballot's, so it overwrites earlier
 * decisions. A proposer learns of any proposal in progress in the prepare phase, and must complete
 * it before its own.
 *
 * Pure. Owner: the arena, or whoever has the bytes.
 */
#pragma once
#include "base/arena.h"
#include "base/buf.h"
#include "base/errors.h"
#include "base/uuid.h"

/* One that was decided. */
typedef struct decision {
    uuid ballot; /* zeros: there is none */
    uuid origin; /* of who proposed it; others may have finished it under ballots of their own */
} decision;

enum { DECISIONS_BEFORE = 4 };

typedef struct proposal {
    uuid ballot;                       /* zeros: there is none */
    uuid origin;                       /* as above */
    decision before[DECISIONS_BEFORE]; /* those just before it, the newest first */
    bytes mutations;                   /* encoded; see proposal_content */
} proposal;

/* A transaction over several partitions is one proposal in each (docs/internals/transactions.md).
 */
typedef enum proposal_role {
    ROLE_PLAIN, /* it concerns only its own partition */
    ROLE_LOCK,  /* it may be committed once the transaction's decision is committed or impossible */
    ROLE_DECISION /* it may be committed once the other partitions' mutations are at a quorum */
} proposal_role;

typedef struct proposal_content {
    proposal_role role;
    bytes own;    /* an encoded list of this partition's mutations */
    bytes others; /* ROLE_DECISION: the same of the other partitions */
    /* Unless ROLE_PLAIN: the partition that decides, and the only ballot under which the
     * transaction's coordinator proposes the decision. */
    uuid home_table;
    bytes home_key;
    uuid home_ballot;
} proposal_content;

/* A plain content is just its list. The others begin as an empty list does. */
bytes proposal_content_encode(const proposal_content *content, arena *a);
/* What is malformed counts as plain, and its list fails to decode. */
proposal_content proposal_content_of(const proposal *p);
/* False for an empty proposal, and for a commit that was pruned. */
static inline bool proposal_has_mutations(const proposal *p)
{
    return p->mutations.n > 1;
}

typedef struct paxos_state {
    uuid promised;      /* nothing older is agreed to */
    proposal accepted;  /* the newest */
    proposal committed; /* the newest of which this replica knows that it is decided */
} paxos_state;

static inline bool ballot_is_none(uuid b)
{
    return uuid_eq(b, (uuid){0});
}
/* A local one: only the replicas of its coordinator's data centre agree to it. Nodes of earlier
 * releases say that of none. */
static inline uuid ballot_make(int64_t us, bool local, uint64_t random)
{
    return uuid_time(us, local, random);
}
static inline bool ballot_is_local(uuid b)
{
    return uuid_eq(b, uuid_time(uuid_unix_us(b), 1, get_be64(b.b + 8)));
}
/* Newer by its time; of none: older than any. */
static inline bool ballot_after(uuid a, uuid b)
{
    return uuid_unix_us(a) > uuid_unix_us(b);
}

/* Each returns whether this replica agrees; asked twice, it says the same. */
bool paxos_promise(paxos_state *s, uuid ballot);
bool paxos_accept(paxos_state *s, const proposal *p);
/* May a majority have accepted something that this replica does not know to be decided? */
bool paxos_is_open(const paxos_state *s);

/* What follows a decision, or the first one. */
proposal proposal_after(const proposal *decided, uuid ballot, uuid origin, bytes mutations);
/* Was something with this origin, proposed under this ballot first, decided, as far as a later
 * decision tells? */
typedef enum known_fate { FATE_UNKNOWN, FATE_DECIDED, FATE_NOT_DECIDED } known_fate;
known_fate proposal_tells(const proposal *later, uuid ballot, uuid origin);

void proposal_encode(const proposal *p, buf *out);
void proposal_decode(reader *r, proposal *ret);
void paxos_state_encode(const paxos_state *s, buf *out);
void paxos_state_decode(reader *r, paxos_state *ret);
