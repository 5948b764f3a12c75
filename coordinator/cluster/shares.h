/* shares.h: the share classes of a node. Each stands for a service level, and counts its requests.
 *
 * A request that has entered a class runs its long work with the class's shares, here and on the
 * replicas (runtime/long_work.h), and has its own flows in the queues (request/flow.h). Every other
 * request is in the default class. Requests are counted only while there is a level.
 *
 * Owner:  the coordinator.
 * Thread: any worker. Nothing suspends.
 */
#pragma once
#include "coordinator/coordinator.h"

/* Identifies a share class. The id of a dropped service level means the default class. */
typedef uint32_t share_class;
enum { SHARE_CLASS_DEFAULT = 0 };

typedef struct share_level {
    const char *name; /* not empty */
    unsigned shares;  /* 1 to SHARES_MAX; 0: SHARES_MAX */
} share_level;

/* Replaces the node's service levels, and copies their names. A level that remains keeps its class
 * and its counts. Levels beyond SHARE_LEVELS_MAX get no class. */
void shares_set_levels(coordinator *c, const share_level *levels, size_t n);
/* Returns the class of a service level. The class depends only on the name, so it may be cached,
 * and may be computed before the level is set. */
share_class share_class_of(const char *name);

/* Puts a client's request into a service level's scheduling class until it ends. Call it after
 * coordinator_limit_request, and not at all for a request that has no level or is exempt. */
void shares_enter(coordinator *c, const request *rq, share_class class);

/* Counts a request that has ended after `ns`, in the class that it has entered.
 * statement_stats_record calls it. */
void shares_count_request(coordinator *c, const request *rq, uint64_t ns);
/* Counts a pause that a rate limiter has imposed on a class. */
void shares_count_pause(coordinator *c, const env *e, share_class class, int64_t us);

/* What a class has used on this node. */
typedef struct share_usage {
    const char *name; /* empty for the default class */
    unsigned shares;
    uint64_t requests, request_ns; /* of the requests that this node has coordinated */
    uint64_t long_work_ns;         /* includes the work done as a replica */
    /* The time spent waiting in the queues and for memory (queued_ns), behind other classes
     * (slowed_ns), and for a rate limit (paused_ns). */
    uint64_t queued_ns, slowed_ns, paused_ns;
} share_usage;
/* Fills `ret` with the usage of the default class and of each service level, with names in the
 * arena. Returns the number of entries, which is 0 while there is no service level. */
unsigned shares_list_usage(coordinator *c, arena *a, share_usage ret[static 1 + SHARE_LEVELS_MAX]);

struct shares *shares_new(const env *home);
struct shares *shares_free(struct shares *s);
