/* replica.h: what this node does as a replica, whoever coordinates.
 *
 * Every request that reads or writes rows here comes through these two doors; what must see all
 * writes to this node has its place in replica_apply.
 *
 * Thread: any worker. Suspend: all.
 */
#pragma once
#include "coordinator/internal.h"
#include "gossip/messaging.h"

struct replica *replica_new(const env *home, const schema *first, const char *fail_writes_keyspace);
struct replica *replica_free(struct replica *r); /* returns NULL */
/* After a schema change, on each worker. */
void replica_schema_changed(coordinator *c, const env *e);

/* All or nothing, through the commit log or, of keyspaces with durable_writes = false, past it. */
int co_fn replica_apply(coordinator *c, request *rq, const mutation *const *ms, size_t n);
/* The same past the materialized views (view/views.h), for what they write themselves. */
int co_fn replica_write(coordinator *c, request *rq, const mutation *const *ms, size_t n);
/* Until all writes are done that have begun by now: later ones know the present schema. Worker 0,
 * one at a time. */
void co_fn replica_wait_for_writes(coordinator *c);
/* What clients need not know of a failure is logged. */
int co_fn replica_read(coordinator *c, request *rq, const read_command *cmd, read_result **ret);
/* For a client who reads at this level: with every conditional write that he must see of those that
 * this node has agreed to (uncommitted.h). ERR_TIMEOUT: one of them is still open. */
int co_fn replica_read_decided(coordinator *c, request *rq, const read_command *cmd, consistency cl,
                               read_result **ret);
/* A question as it is sent to replicas: mutations, a read or a digest of it, a proposal. A read's
 * answer, also when a digest is wanted, in *ret; a proposal's is written to `reply`. */
int co_fn replica_answer(coordinator *c, request *rq, const message *q, read_result **ret,
                         buf *reply);

/* See coordinator_withhold. */
bool replica_is_withheld(const coordinator *c);
/* Runs before every handler (messaging_guard). ERR_BOOTSTRAPPING: the sender's ring is outdated, or
 * this node does not have its rows yet. */
int replica_admit(void *arg, request *rq, const message *q);
/* Handlers of verbs. */
int co_fn replica_take_mutations(void *arg, request *rq, const message *q, buf *reply);
int co_fn replica_take_read(void *arg, request *rq, const message *q, buf *reply);
static inline digest_kind replica_digest_kind(verb v)
{
    return v == VERB_READ_DIGEST ? DIGEST_MD5 : DIGEST_XXH128;
}
int co_fn replica_take_digest(void *arg, request *rq, const message *q, buf *reply);
