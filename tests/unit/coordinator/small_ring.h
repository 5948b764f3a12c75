/* small_ring.h: three real nodes in the simulator, for tests that arrange one exact situation.
 *
 * They have the table ks.t (k int, c int, v int, PRIMARY KEY (k, c)) with three replicas. A fourth
 * member is configured but not started.
 *
 * Suspend: functions marked co_fn, on the simulator's home.
 * Errors:  a failed check aborts.
 */
#pragma once
#include "tests/sim/client.h"
#include "tests/sim/cluster.h"
#include "tests/unit/runtime/suite.h"

typedef struct small_ring {
    sim *sim;
    sim_member *members;
    client client;
    native_response last; /* valid until the next statement */
    bool logs_in;         /* as the default superuser */
} small_ring;

/* A configuration of small_ring_run that begins with this makes its clients log in. */
#define SMALL_RING_LOGINS                                                                          \
    "authenticator: PasswordAuthenticator\nauth_bcrypt_cost: 4\n"                                  \
    "initial_superuser_password: cassandra\ncluster_secret: simulated\n"

/* Runs a test on a new ring. config: more lines of cassandra.yaml, or NULL. */
void small_ring_run(const char *config, void co_fn (*test)(small_ring *r));
/* The same with other members, of which none is started, and without ks.t. It sets the options of
 * the commit log and the memtables. */
void small_ring_run_unstarted(sim_cluster_options o, void co_fn (*test)(small_ring *r));
void small_ring_run_seeded(sim_cluster_options o, uint64_t seed, void co_fn (*test)(small_ring *r));
/* Gives the first n members, at most four, one fixed token each before they start. The first member
 * owns the default role, and the fourth takes a part of the third's range. */
void small_ring_fix_tokens(small_ring *r, unsigned n);
void co_fn small_ring_start(small_ring *r, unsigned member);
void co_fn small_ring_sleep_ms(small_ring *r, int64_t ms);

/* Opens a connection, which the caller closes. */
void co_fn small_ring_connect(small_ring *r, unsigned member, client *ret);
/* Gives the default superuser a service level with this WITH clause, through the first member. */
void co_fn small_ring_set_level(small_ring *r, const char *options);
int co_fn small_ring_query(small_ring *r, unsigned member, consistency cl, const char *text);
/* Repeats a SELECT until it succeeds, and returns its number of rows. */
size_t co_fn small_ring_select(small_ring *r, unsigned member, consistency cl, const char *text);
/* An int among the values of the last result. */
int32_t small_ring_int(const small_ring *r, size_t i);

/* Calls fn on worker 0 of a member, with that node's ks.t, and returns its result. */
typedef int co_fn member_fn(coordinator *c, request *rq, const table *t, const void *arg);
int co_fn small_ring_call(small_ring *r, unsigned member, member_fn *fn, const void *arg);
