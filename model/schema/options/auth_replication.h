/* auth_replication.h: tells whether an operator has set the replication of system_auth.
 *
 * Until then it follows the ring (server/membership/auth_follower.c). The timestamp of the stored
 * replication says who has written it. A statement has the time of day. The ring's own changes are
 * numbered from AUTH_FOLLOWS_FIRST_US, so they lose against every statement, also a concurrent one.
 *
 * Thread: pure functions.
 * Format: docs/internals/formats.md, "schema".
 */
#pragma once
#include "model/schema/options/replication.h"

#define AUTH_KEYSPACE "system_auth"
#define AUTH_FOLLOWS_FIRST_US INT64_C(1000000) /* above the system keyspaces' own rows */
#define AUTH_FOLLOWS_END_US INT64_C(1000000000000)

/* Whether a keyspace's replication with this timestamp is one that no statement has set. */
static inline bool auth_replication_is_automatic(const char *keyspace, int64_t timestamp_us)
{
    return timestamp_us < AUTH_FOLLOWS_END_US && strcmp(keyspace, AUTH_KEYSPACE) == 0;
}

static inline bool keyspace_follows_ring(const keyspace *ks)
{
    return auth_replication_is_automatic(ks->name, ks->wanted_us);
}

/* The options that replication_parse reads as r. They are in the arena, and borrow r's names. */
options auth_replication_options(const replication *r, arena *a);
