/* readiness.h: whether enough nodes are up for a ring change. Pure functions of a ring, which the
 * leader of a change and the statement that asks for it both use.
 *
 * Errors: ERR_UNAVAILABLE, with a text that continues a sentence. `err` may be NULL.
 */
#pragma once
#include "gossip/ring.h"

/* Whether the endpoint votes on a ring change. The voters are the nodes that own tokens now, except
 * `removed`, a dead host that the change removes, which may be NULL. */
bool readiness_has_vote(const endpoint *e, const uuid *removed);
/* Returns advice for the case that most voters are permanently lost, in the arena, or "" if a
 * majority is up. */
const char *readiness_majority_advice(const ring *r, const uuid *removed, arena *a);
int readiness_check_majority(const ring *r, err_info *err);

/* Whether a keyspace can change from the replication in force to another. For each range that needs
 * streaming, the live nodes must include one of every quorum of its old replicas, and a majority of
 * its new ones. A range without old replicas needs none. `is_skipped` flags live endpoints that
 * cannot receive; it may be NULL. The error names the replicas that are lacking. */
int readiness_check_replicas(const ring *r, const keyspace *ks, const replication *to,
                             const bool *is_skipped, err_info *err);

/* Lists up to five nodes that are down, in the arena. Returns NULL if all are up. */
const char *readiness_list_down(const ring *r, arena *a);
/* Names the flagged endpoints, of which there is at least one, as replicas that a change needs:
 * "/10.0.0.3, which is down and has replicas of keyspace shop". The text is in the arena. */
const char *readiness_describe_awaited(const ring *r, const bool *is_awaited, const char *keyspaces,
                                       arena *a);
