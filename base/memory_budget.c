#include "base/memory_budget.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/must.h"

enum { CEILING_STEP = 1 << 20 };

_Thread_local memory_account *account_running;

static size_t beyond_allowance(size_t n)
{
    return n > ACCOUNT_ALLOWANCE ? n - ACCOUNT_ALLOWANCE : 0;
}

static void wake_waiters(const memory_budget *b)
{
    void (*wake)(void *arg) = b->waiting ? b->wake : NULL;
    if (wake)
        wake(b->wake_arg);
}

/* Brings the budget's counters up to date with what the account holds. */
static void settle(memory_account *a)
{
    size_t shared = a->has_reserve ? 0 : beyond_allowance(MAX(a->held, a->promised));
    if (a->has_reserve)
        atomic_store_explicit(&a->budget->reserve_used, a->held, memory_order_relaxed);
    if (shared == a->shared)
        return;
    size_t before = atomic_exchange(&a->shared, shared);
    a->budget->shared_used += (int64_t)shared - (int64_t)before;
    a->connection->shared_all += shared - before;
    if (shared < before)
        wake_waiters(a->budget);
}

/* Tries to give the account the budget's reserve, the memory that is set aside for one large
 * request. Returns whether the account has it. That fails if it is taken, or if an earlier waiter
 * has claimed it. A waiter that does not get it claims it, unless an earlier one has. */
static bool take_reserve(memory_account *a, int64_t turn)
{
    memory_budget *b = a->budget;
    if (a->has_reserve)
        return true;
    int64_t first = b->reserve_turn;
    while (turn && (!first || turn < first))
        if (atomic_compare_exchange_weak(&b->reserve_turn, &first, turn))
            first = turn;
    if (first != turn || atomic_exchange(&b->reserve_taken, true))
        return false;
    a->has_reserve = true;
    settle(a);
    return true;
}

static void return_reserve(memory_account *a)
{
    if (!a->has_reserve || !atomic_exchange(&a->has_reserve, false))
        return;
    settle(a);
    atomic_store_explicit(&a->budget->reserve_used, 0, memory_order_relaxed);
    atomic_store(&a->budget->reserve_taken, false);
    wake_waiters(a->budget);
}

memory_account *account_new(memory_budget *b)
{
    memory_account *a = xmalloc(sizeof *a);
    *a = (memory_account){.budget = b, .connection = a, .refs = 1};
    return a;
}

memory_account *account_ref(memory_account *a)
{
    if (a)
        a->refs++;
    return a;
}

memory_account *account_unref(memory_account *a)
{
    if (!a || --a->refs)
        return NULL;
    a->promised = 0;
    account_release(a, a->held);
    return_reserve(a);
    free(a);
    return NULL;
}

void account_leave(memory_account *a)
{
    account_end_promise(a);
    return_reserve(a);
    a->connection->shared_all -= a->shared;
    a->connection = a;
    a->shared_all = a->shared;
    wake_waiters(a->budget);
}

void account_charge(memory_account *a, size_t n)
{
    if (!a)
        return;
    a->held += n;
    settle(a);
}

void account_release(memory_account *a, size_t n)
{
    if (!a)
        return;
    must(n <= a->held);
    a->held -= n;
    if (a->cleared && a->held <= ACCOUNT_ALLOWANCE)
        a->cleared = 0;
    settle(a);
}

void account_resize(memory_account *a, size_t *charged, size_t n)
{
    if (n > *charged)
        account_charge(a, n - *charged);
    else
        account_release(a, *charged - n);
    *charged = n;
}

bool account_fits(const memory_account *a, size_t n)
{
    size_t shared = beyond_allowance(a->held + n);
    int64_t more = (int64_t)shared - (int64_t)a->shared;
    int64_t used = atomic_load_explicit(&a->budget->shared_used, memory_order_relaxed) + more;
    return !shared ||
           (int64_t)a->connection->shared_all + more <= (int64_t)a->budget->shared_max - used;
}

void account_count_unsent(memory_account *a, int64_t change)
{
    a->connection->unsent += (size_t)change;
    a->budget->unsent += (size_t)change;
    wake_waiters(a->budget);
}

bool account_awaits_readers(const memory_account *a)
{
    return a->budget->unsent > a->budget->shared_max / 4 ||
           a->connection->unsent > a->connection->shared_all / 2;
}

void account_yield_reserve(memory_account *a)
{
    if (a->has_reserve && account_fits(a, 0))
        return_reserve(a);
}

static bool stays_below_ceiling(memory_account *a, size_t n)
{
    const memory_budget *b = a->budget;
    if (!b->ceiling || a->held + n <= a->cleared + CEILING_STEP)
        return true;
    if (b->resident_bytes() + n > b->ceiling)
        return false;
    a->cleared = a->held + n;
    return true;
}

/* Whether the account may allocate n more bytes now. Takes the budget's reserve, the memory set
 * aside for one large request, if necessary. A waiter that could not use the reserve now gives up
 * its claim, because the other waiters may hold the memory that it lacks. */
bool account_try_in_turn(memory_account *a, size_t n, int64_t turn)
{
    const size_t cap = a->cap;
    if (a->held + n <= a->promised)
        return true;
    if ((cap && a->held + n > cap) || account_exceeds(a, n) || !stays_below_ceiling(a, n)) {
        account_end_turn(a, turn);
    } else if (account_fits(a, n)) {
        return_reserve(a);
        return true;
    } else if (take_reserve(a, turn)) {
        return true;
    }
    a->wanted = a->held + n;
    return false;
}

void account_end_turn(memory_account *a, int64_t turn)
{
    if (turn && atomic_compare_exchange_strong(&a->budget->reserve_turn, &turn, 0))
        wake_waiters(a->budget);
}

bool account_try_overdraft(memory_account *a, size_t n)
{
    if (!a || a->held + n <= ACCOUNT_ALLOWANCE)
        return true;
    const memory_budget *b = a->budget;
    const size_t unused = b->request_max - MIN(b->reserve_used, b->request_max);
    const int64_t most = (int64_t)(b->shared_max + MIN(unused, b->shared_max));
    return (!a->cap && !account_exceeds(a, n) && b->shared_used + (int64_t)n <= most &&
            stays_below_ceiling(a, n)) ||
           account_try_in_turn(a, n, 0);
}

bool account_promise(memory_account *a, size_t n)
{
    if (n && !account_try(a, n))
        return false;
    account_grant(a, n);
    return true;
}

void account_promise_overdraft(memory_account *a, size_t n)
{
    if (a->held + n <= a->budget->shared_max / 2 && account_try_overdraft(a, n))
        account_grant(a, n);
}

void account_grant(memory_account *a, size_t n)
{
    a->promised = MIN(a->held + n, a->budget->request_max);
    settle(a);
}

void account_end_promise(memory_account *a)
{
    a->promised = 0;
    settle(a);
}

void account_count_waiter(memory_account *a, int change)
{
    a->budget->waits += change > 0;
    a->budget->waiting += (unsigned)change;
    a->connection->waiting += (unsigned)change;
}

account_mark account_mark_now(const memory_account *a)
{
    return a ? (account_mark){account_own(a), a->extensions} : (account_mark){0};
}

void account_excuse_since(memory_account *a, account_mark m)
{
    if (a && a->extensions > m.extensions && account_own(a) > m.held)
        a->for_others += account_own(a) - m.held;
}

size_t account_own(const memory_account *a)
{
    size_t held = a->held;
    return held > a->for_others ? held - a->for_others : 0;
}
