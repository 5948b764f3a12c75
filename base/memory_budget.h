/* memory_budget.h: how much memory requests may hold, each and together.
 *
 * Every request has an account, which its coroutine enters with account_enter. Every arena that
 * grows there charges its chunks to it; other buffers are charged by hand. Charging never fails:
 * code asks with account_try before it allocates an amount that input decides, and at intervals in
 * long loops (runtime/request.h has the forms that wait).
 *
 * What is still charged when a request ends is released then.
 *
 * A budget has two parts:
 *   shared   A connection may hold as much of it as stays free. One connection gets half at most,
 *            and some always remains for smaller requests.
 *   reserve  Room for one request of the largest size. It goes to a request that the shared part
 *            cannot serve, so one can always finish and requests never wait for each other in a
 *            circle. Requests that wait for it get it in order.
 * The first ACCOUNT_ALLOWANCE bytes of an account are always granted and touch no shared counter.
 *
 * Flushes, compactions and sockets hold copies of large values that no account pays for. Where
 * memory is tight, a budget therefore has a ceiling: a request grows by a further MiB only if the
 * whole process stays below it, and otherwise waits for that work to finish.
 *
 * A Paxos proposal that replicas may have accepted must be completed, by whichever request meets
 * it. So the limit of an account is extended for that work (account_extend). It still waits for the
 * reserve and the ceiling.
 *
 * The admission of reads (coordinator/read/read_queue.h) uses two more limits. An account with a
 * cap refuses to grow beyond it. Memory that was promised to an account counts as held, and is
 * granted.
 *
 * Owner:  a budget embeds and outlives its accounts; accounts are reference counted.
 * Thread: any, because parts of a request may run on several threads at once.
 */
#pragma once
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    ACCOUNT_ALLOWANCE = 32 << 10,
    ACCOUNT_SMALL_READ = 64 << 10, /* what a read may take without admission */
    ACCOUNT_EXTENSION = 4          /* times request_max */
};

typedef struct memory_budget {
    size_t shared_max, request_max; /* the reserve is request_max */
    size_t ceiling;                 /* for resident_bytes; 0: none */
    size_t (*resident_bytes)(void); /* of the process */
    _Atomic int64_t shared_used;
    _Atomic size_t reserve_used;
    atomic_bool reserve_taken;
    _Atomic unsigned waiting; /* requests that wait for memory now */
    /* The turn (account_try_in_turn) of the first waiter that needs the reserve; 0: there is
     * none. */
    _Atomic int64_t reserve_turn;
    _Atomic size_t unsent; /* the bytes that are held for answers which clients have not read */
    /* Called after a change that may matter to the waiters (runtime/memory_line.h). */
    void (*_Atomic wake)(void *arg);
    void *_Atomic wake_arg;
    /* The numbers of requests that had to wait, and of those that exceeded request_max. */
    _Atomic uint64_t waits, refused;
} memory_budget;

enum { SHARES_MAX = 1000, SHARE_LEVELS_MAX = 8 };

/* The service level of a request (runtime/long_work.h). It is a part of the account, because the
 * account follows a request into all its tasks. The other members are valid only if `level` is not
 * 0. */
typedef struct work_share {
    uint32_t level;  /* the same number on all nodes */
    unsigned shares; /* 1 to SHARES_MAX */
    unsigned slot;   /* 1 to SHARE_LEVELS_MAX on the coordinator, and 0 on a replica */
    int64_t began_us;
    _Atomic int64_t slowed_until_us;
    atomic_bool is_waited_for; /* it has asked for a lock or a turn, so others may wait for it */
} work_share;

typedef struct memory_account {
    memory_budget *budget;
    /* The account of a request's connection. An account without one points to itself. */
    struct memory_account *connection;
    _Atomic size_t held;
    _Atomic size_t shared; /* the part of `held` that the shared budget counts */
    /* For a connection: `shared`, plus that of its requests. */
    _Atomic size_t shared_all;
    _Atomic size_t unsent;           /* of a connection: its bytes held for unsent answers */
    _Atomic unsigned waiting;        /* of a connection: its requests that wait for memory */
    _Atomic unsigned waiting_writes; /* of a connection: the waiting requests that are not reads */
    _Atomic unsigned queued_writes;  /* of a connection: its writes that wait for their window */
    _Atomic int64_t excused_us; /* of a request: the waiting time that its timeouts do not count */
    /* The bytes that the account was allowed to hold when the ceiling was last checked. */
    _Atomic size_t cleared;
    /* The bytes that it would have held if the last refused account_try had succeeded. */
    _Atomic size_t wanted;
    /* The part of `held` that was spent on earlier Paxos proposals, including the request's own. */
    size_t for_others;
    _Atomic size_t cap, promised; /* the limit on `held`; what `held` may surely reach. 0: none */
    _Atomic unsigned extensions;
    _Atomic unsigned refs;
    atomic_bool has_reserve;
    work_share share;
} memory_account;

/* The account of the request that this thread runs now; NULL during the node's own work. Each
 * coroutine has its own value and begins with NULL. Work that it waits for in env_call, env_each or
 * env_offload inherits the value. */
extern _Thread_local memory_account *account_running;

/* Sets account_running and returns its former value. The caller keeps `a` alive meanwhile. */
static inline memory_account *account_enter(memory_account *a)
{
    memory_account *outer = account_running;
    account_running = a;
    return outer;
}

/* Stops the running request's service level from slowing it. Call it before the request takes
 * something that other requests may wait for. */
static inline void account_stop_slowing(void)
{
    if (account_running && account_running->share.level)
        account_running->share.is_waited_for = true;
}

/* Returns for how much longer a request may be slowed. The request must have a service level. */
static inline int64_t account_slowed_for_us(const memory_account *a, int64_t now_us)
{
    const int64_t left_us = a->share.slowed_until_us - now_us;
    return left_us < 0 || a->share.is_waited_for || a->has_reserve ? 0 : left_us;
}

memory_account *account_new(memory_budget *b);
/* NULL is fine for both. The last reference returns all that is held. unref returns NULL. */
memory_account *account_ref(memory_account *a);
memory_account *account_unref(memory_account *a);
/* Detaches a finished request's account from its connection's account. Gives back the memory that
 * was set aside for it: by account_promise, and the budget's reserve for one large request. What it
 * holds stays charged. */
void account_leave(memory_account *a);

/* NULL is fine for both. */
void account_charge(memory_account *a, size_t n);
void account_release(memory_account *a, size_t n);
/* For a buffer outside any arena: changes its charge from *charged to n. */
void account_resize(memory_account *a, size_t *charged, size_t n);

/* Adds `change` to the bytes that a's connection holds for unsent answers. */
void account_count_unsent(memory_account *a, int64_t change);
/* Returns the memory that a request keeps from other requests. That is what it holds, or, if it has
 * the budget's reserve for one large request, the size of that reserve. */
static inline size_t account_occupied(const memory_account *a)
{
    return a->has_reserve ? a->budget->request_max : a->held;
}
/* Whether much memory is held for answers that clients have not read yet: over a quarter of the
 * shared budget, or over half of what a's connection holds. */
bool account_awaits_readers(const memory_account *a);
/* Gives back the budget's reserve for one large request, if the account has it and now fits into
 * the memory that all requests share. */
void account_yield_reserve(memory_account *a);

/* Whether the shared part has room for n more bytes. Changes nothing. */
bool account_fits(const memory_account *a, size_t n);
static inline bool account_exceeds(const memory_account *a, size_t n)
{
    size_t limit = a->budget->request_max * (a->extensions ? ACCOUNT_EXTENSION : 1);
    return n > limit || a->held > limit - n;
}
static inline void account_set_cap(memory_account *a, size_t cap)
{
    atomic_store_explicit(&a->cap, cap, memory_order_relaxed);
}
/* Whether n more bytes may be allocated now, even beyond the limit of the memory that all requests
 * share. An account without a cap may exceed that limit by the unused part of the reserve for one
 * large request, but at most by the limit itself. Otherwise account_try decides. It is for a read
 * that has begun, or an answer that has arrived. */
bool account_try_overdraft(memory_account *a, size_t n);
/* Sets n more bytes aside for the account until account_end_promise. Returns false if account_try
 * refuses them. */
bool account_promise(memory_account *a, size_t n);
/* Sets n more bytes aside for the account until account_end_promise, if account_try_overdraft
 * allows them. A request that is larger than a connection's share gets nothing, because it needs
 * the budget's reserve for one large request. */
void account_promise_overdraft(memory_account *a, size_t n);
/* Sets n more bytes aside for the account until account_end_promise, without checking the budget.
 * It is for the little that a request needs to finish. */
void account_grant(memory_account *a, size_t n);
void account_end_promise(memory_account *a);
/* Adds `change` (1 or -1) to the number of requests that wait for memory, in the budget and in a's
 * connection. */
void account_count_waiter(memory_account *a, int change);
/* Extends the account's limit until account_retract, or else until the request ends. The calls
 * nest. NULL is fine for both. */
static inline void account_extend(memory_account *a)
{
    if (a)
        a->extensions++;
}
static inline void account_retract(memory_account *a)
{
    if (a)
        a->extensions--;
}
/* The state of an account before a request prepares its own proposal. */
typedef struct account_mark {
    size_t held;
    unsigned extensions;
} account_mark;
/* NULL is fine for both. If the limit was extended since the mark, the request has completed an
 * earlier proposal or made one that failed. account_excuse_since then excludes the memory charged
 * since the mark from account_own. */
account_mark account_mark_now(const memory_account *a);
void account_excuse_since(memory_account *a, account_mark m);
size_t account_own(const memory_account *a);
/* Whether a request that waits for memory may allocate n more bytes now. `turn` is its place in the
 * order of arrival: positive, and lower for earlier requests; 0 ranks last. Call account_end_turn
 * when the wait is over. */
bool account_try_in_turn(memory_account *a, size_t n, int64_t turn);
void account_end_turn(memory_account *a, int64_t turn);
/* Whether n more bytes may be allocated now. Takes the reserve if that is necessary and it is free.
 * Returns true if there is no account. */
static inline bool account_try(memory_account *a, size_t n)
{
    return !a || a->held + n <= ACCOUNT_ALLOWANCE || account_try_in_turn(a, n, 0);
}
