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
}

static bool take_reserve(memory_account *a)
{
    if (!a->has_reserve && !atomic_exchange(&a->budget->reserve_taken, true)) {
        a->has_reserve = a->connection->uses_reserve = true;
        settle(a);
    }
    return a->has_reserve;
}

static void return_reserve(memory_account *a)
{
    if (!a->has_reserve || !atomic_exchange(&a->has_reserve, false))
        return;
    settle(a);
    a->connection->uses_reserve = false;
    atomic_store_explicit(&a->budget->reserve_used, 0, memory_order_relaxed);
    atomic_store(&a->budget->reserve_taken, false);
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
    account_release(a, a->held);
    return_reserve(a);
    free(a);
    return NULL;
}

void account_leave(memory_account *a)
{
    return_reserve(a);
    a->connection->shared_all -= a->shared;
    a->connection = a;
    a->shared_all = a->shared;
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

size_t account_connection_bytes(const memory_account *connection)
{
    return connection->shared_all +
           (connection->uses_reserve ? connection->budget->reserve_used : 0);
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

bool account_try_large(memory_account *a, size_t n)
{
    const size_t cap = a->cap;
    if (a->held + n <= a->promised)
        return true;
    if ((!cap || a->held + n <= cap) && !account_exceeds(a, n) && stays_below_ceiling(a, n)) {
        if (account_fits(a, n)) {
            return_reserve(a);
            return true;
        }
        if (take_reserve(a))
            return true;
    }
    a->wanted = a->held + n;
    a->refusals++;
    return false;
}

bool account_promise(memory_account *a, size_t n)
{
    if (n && !account_try(a, n))
        return false;
    a->promised = MIN(a->held + n, a->budget->request_max);
    settle(a);
    return true;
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
