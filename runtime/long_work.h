/* long_work.h: the computations of one scheduler that have yielded, and which of them runs next.
 *
 * Each service level has a list, whose coroutines take turns. The next one comes from the level
 * that has had the least time for each of its shares. An idle level saves up nothing. A coroutine
 * belongs to the level of its request's account (work_share in base/memory_budget.h), so the tasks
 * of a request inherit it. All other work has the default level, with SHARES_MAX.
 *
 * A single scan leaves gaps while it waits for a replica or for its client. Many scans would fill
 * them, and get half of the time whatever their shares. So after a level has run, it is "awaited"
 * for twice that time, but at most 20 ms. While it is awaited, no level with fewer shares can get
 * ahead of it.
 *
 * Urgent work has its own list, with SHARES_MAX. That is the work of a request that other requests
 * may wait for, or that has been slowed for as long as its timeout allows.
 *
 * Owner:  a sched embeds it.
 * Thread: the scheduler's. Any thread may call long_work_add_times.
 */
#pragma once
#include "base/list.h"
#include "base/memory_budget.h"
#include "runtime/co.h"

enum { LONG_WORK_LISTS = 2 + SHARE_LEVELS_MAX }; /* with the default list and the urgent list */

typedef struct level_work {
    list waiting; /* of co.link */
    _Atomic uint32_t level;
    unsigned shares;
    int64_t lead_ns; /* its run time, scaled to SHARES_MAX, beyond the last chosen level's */
    int64_t used_ns; /* when it was last resumed */
    int64_t awaited_until_ns; /* valid while it has no work */
    int64_t passed_ns;        /* since when it has waited for other levels; 0: it is not waiting */
    _Atomic uint64_t ran_ns, delayed_ns;
} level_work;

typedef struct long_work {
    unsigned n_waiting;
    unsigned n_lists;
    int64_t divided_until_ns; /* until then, a service level counts as active */
    int64_t review_ns;        /* when to look for waiting work that has become urgent */
    level_work lists[LONG_WORK_LISTS];
} long_work;

/* One run of a coroutine, from long_work_take to long_work_charge. */
typedef struct long_turn {
    co *co;
    level_work *from; /* the list that pays for it */
    level_work *own;  /* the list of its level; differs from `from` for urgent work */
    bool is_request;
    int64_t began_ns;
} long_turn;

/* Initializes the run queues of coroutines that have yielded, one for each service level. Any
 * coroutines in them are forgotten. */
void long_work_init(long_work *w);
/* Queues a coroutine that is about to yield, so that it resumes in its service level's turn. `a` is
 * its request's account, or NULL. */
void long_work_push(long_work *w, co *c, const memory_account *a, int64_t now_ns);
/* Dequeues the coroutine that should run next, and describes it in *ret. Returns false if there is
 * none, or if all must wait for an awaited service level: one that has just run, and is expected to
 * have more work. */
bool long_work_take(long_work *w, int64_t now_ns, long_turn *ret);
/* Charges the time of one run of a coroutine to its service level. Call it when the coroutine has
 * suspended or ended. */
void long_work_charge(const long_work *w, const long_turn *t, int64_t now_ns);
/* Returns the earliest time at which the scheduler stops holding other service levels back for an
 * awaited one, which has just run and is expected to have more work. */
int64_t long_work_awaited_until_ns(const long_work *w, int64_t now_ns);

/* Whether a request with this account may compete with other service levels for CPU time: it has a
 * level, or a level was active recently. */
static inline bool long_work_is_divided(const long_work *w, const memory_account *a, int64_t now_ns)
{
    return a && (a->share.level || now_ns < w->divided_until_ns);
}

/* For how long the work of a level has run, and has waited for other levels. */
typedef struct long_work_times {
    uint64_t ran_ns, delayed_ns;
} long_work_times;
/* Adds to *sum how long a service level's work has run, and has waited for other levels. */
void long_work_add_times(const long_work *w, uint32_t level, long_work_times *sum);
/* Adds to *sum how long a service level's work has run on worker e, and has waited there for other
 * levels. */
void env_add_long_work_times(const struct env *e, uint32_t level, long_work_times *sum);
