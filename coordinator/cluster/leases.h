/* leases.h: the cluster-wide operations that this node knows of.
 *
 * Each operation has a lease here, which lapses unless its leader renews it. A lease that the node
 * has granted keeps out the operations that conflict with it (operations.def). The ring change that
 * is in progress always has a granted lease.
 *
 * Owner:  one table for each coordinator; leases are copied in and out.
 * Thread: any worker. Kinds that exclude others are granted only on worker 0, so leases_check and
 *         leases_put are atomic if the caller does not suspend between them.
 */
#pragma once
#include "coordinator/coordinator.h"
#include "proto/internode/internode.h"

typedef enum operation_kind {
#define OPERATION(kind, ...) OPERATION_##kind,
#include "coordinator/cluster/operations.def"
#undef OPERATION
    OPERATION_KINDS
} operation_kind;

typedef struct operation_rule {
    const char *name, *noun;
    unsigned waits_for, refused_during; /* bits of kinds */
    const char *after_cancel;
} operation_rule;
extern const operation_rule operation_rules[OPERATION_KINDS];

typedef struct lease {
    uint64_t id; /* the upper half identifies the operation, the lower half its attempt */
    operation_kind kind;
    bool granted;
    char leader[INTERNODE_ADDRESS_MAX + 1];
    /* The leader's generation; the lease ends with it. If 0, the lease ends only by expiring. */
    int32_t generation;
    int64_t until_us;
    /* For the operator. */
    char title[160];  /* such as "restore of backup monday" */
    char status[256]; /* what it does or waits for */
    int64_t started_ms;
    uint64_t done, total;
    /* For a pause: the affected keyspace, or else the table. If neither is set, all tables are
     * affected. */
    char keyspace[64];
    uuid table;
} lease;

static inline uint32_t lease_operation(const lease *l)
{
    return (uint32_t)(l->id >> 32);
}

/* Whether the lease belongs to a ring change that has begun. */
static inline bool lease_is_ring_change(const lease *l)
{
    return l->kind == OPERATION_RING_CHANGE || l->kind == OPERATION_REMOVAL ||
           (l->kind == OPERATION_REPLICATION && l->granted);
}

/* Returns a granted lease that begins now and has no end yet. A NULL leader means this node. */
lease lease_make(coordinator *c, env *e, operation_kind kind, uint64_t id, const char *leader);
/* OPERATION_RING_CHANGE, OPERATION_REMOVAL or OPERATION_REPLICATION. */
operation_kind lease_kind_of_change(const transition *t);
uint64_t lease_id_of_change(const transition *t);

/* Adds the lease, or replaces the one with its id. */
void leases_put(coordinator *c, env *e, const lease *l);
void leases_drop(coordinator *c, env *e, uint64_t id);
/* Finds the oldest lease that passes the test, which runs under the table's lock. ret may be NULL.
 */
typedef bool lease_test(const lease *l, void *arg);
bool leases_find(coordinator *c, env *e, lease_test *test, void *arg, lease *ret);
bool leases_get(coordinator *c, env *e, uint64_t id, lease *ret);

/* Checks whether an operation of this kind may begin; its own leases do not count. Returns
 * ERR_EXISTS if it is refused. Returns LEASE_WAITS if it has to wait, and err->text says for
 * what. */
enum { LEASE_WAITS = 1 };
int leases_check(coordinator *c, env *e, operation_kind kind, uint32_t operation, err_info *err);

struct leases *leases_new(void);
struct leases *leases_free(struct leases *all); /* returns NULL */
