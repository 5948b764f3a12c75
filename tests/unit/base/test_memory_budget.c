/* Accounts and their budget: seeded requests that grow, wait and end. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/arena.h"
#include "base/memory_budget.h"
#include "tests/unit/test_main.h"

enum { MIB = 1 << 20, SHARED = 16 * MIB, REQUEST_MAX = 12 * MIB, CONNECTIONS = 5, REQUESTS = 40 };

static size_t resident;

static size_t resident_bytes(void)
{
    return resident;
}

static void large_requests_wait_at_the_ceiling(void **state)
{
    (void)state;
    memory_budget b = {SHARED, REQUEST_MAX, 100 * MIB, resident_bytes};
    memory_account *a = account_new(&b);
    resident = 97 * MIB;
    assert_false(account_try(a, 4 * MIB));
    assert_true(account_try(a, 3 * MIB));
    account_charge(a, 3 * MIB);
    resident = 200 * MIB;
    assert_true(account_try(a, MIB));
    assert_false(account_try(a, MIB + 1));
    account_release(a, 3 * MIB);
    assert_true(account_try(a, MIB));
    assert_false(account_try(a, 3 * MIB));
    account_unref(a);
}

static void one_connection_leaves_half_to_the_others(void **state)
{
    (void)state;
    memory_budget b = {.shared_max = SHARED, .request_max = REQUEST_MAX};
    memory_account *hog = account_new(&b), *other = account_new(&b), *requests[REQUESTS];
    unsigned granted = 0;
    for (unsigned i = 0; i < REQUESTS; i++) {
        requests[i] = account_new(&b);
        requests[i]->connection = hog;
        if (account_try(requests[i], MIB)) {
            account_charge(requests[i], MIB);
            granted++;
        }
    }
    assert_int_equal(granted, SHARED / MIB / 2 + 1); /* one of them has the reserve */
    assert_true(account_try(other, 3 * MIB));
    assert_false(account_try(other, 5 * MIB));
    for (unsigned i = 0; i < REQUESTS; i++) {
        account_leave(requests[i]);
        account_unref(requests[i]);
    }
    assert_int_equal(hog->shared_all, 0);
    assert_true(account_try(other, REQUEST_MAX));
    assert_false(account_try(other, REQUEST_MAX + 1));
    account_unref(hog);
    account_unref(other);
    assert_false(b.reserve_taken);
}

static void the_reserve_is_given_back_once_the_shared_part_has_room(void **state)
{
    (void)state;
    enum { OTHER = 6 * MIB, OWN = 7 * MIB };
    memory_budget b = {.shared_max = SHARED, .request_max = REQUEST_MAX};
    memory_account *other = account_new(&b), *connection = account_new(&b), *a = account_new(&b);
    a->connection = connection;
    account_charge(other, OTHER);
    assert_true(account_try(a, OWN));
    account_charge(a, OWN);
    account_yield_reserve(a);
    assert_true(b.reserve_taken);
    assert_int_equal(b.reserve_used, OWN);
    account_unref(other);
    account_yield_reserve(a);
    assert_false(b.reserve_taken);
    assert_int_equal(connection->shared_all, OWN - ACCOUNT_ALLOWANCE);
    account_unref(a);
    account_unref(connection);
}

static void waiters_get_the_reserve_in_order(void **state)
{
    (void)state;
    enum { SIZE = 7 * MIB, EARLY = 1, LATE = 2 };
    memory_budget b = {.shared_max = MIB, .request_max = REQUEST_MAX};
    memory_account *holder = account_new(&b), *early = account_new(&b), *late = account_new(&b);
    assert_true(account_try(holder, SIZE));
    assert_false(account_try_in_turn(late, SIZE, LATE));
    assert_false(account_try_in_turn(early, SIZE, EARLY));
    account_leave(holder);
    assert_false(account_try(holder, SIZE));
    assert_false(account_try_in_turn(late, SIZE, LATE));
    assert_true(account_try_in_turn(early, SIZE, EARLY));
    account_end_turn(early, EARLY);
    account_unref(early);
    assert_true(account_try_in_turn(late, SIZE, LATE));
    account_unref(late);
    account_unref(holder);
}

static void arenas_keep_their_accounts_exact(void **state)
{
    (void)state;
    memory_budget b = {.shared_max = SHARED, .request_max = REQUEST_MAX};
    memory_account *first = account_new(&b), *second = account_new(&b);
    arena x, y;
    arena_init(&x, 4096);
    arena_init(&y, 4096);
    arena_alloc(&x, 100000);
    account_enter(first);
    arena_alloc(&x, 300000);
    account_enter(second);
    arena_alloc(&y, MIB);
    arena_alloc(&x, MIB);
    account_enter(NULL);
    assert_int_equal(first->held, x.used);
    assert_int_equal(second->held, y.used);
    arena_adopt(&x, &y);
    assert_int_equal(first->held, x.used);
    assert_int_equal(second->held, 0);
    arena_reset(&x);
    assert_int_equal(first->held, x.used);
    arena_done(&x);
    assert_int_equal(first->held, 0);
    assert_int_equal(b.shared_used, 0);
    assert_int_equal(first->refs + second->refs, 2);
    account_unref(first);
    account_unref(second);
}

static void shared_arenas_are_not_charged(void **state)
{
    (void)state;
    memory_budget b = {.shared_max = SHARED, .request_max = REQUEST_MAX};
    memory_account *account = account_new(&b);
    arena from_the_start, later;
    arena_init_shared(&from_the_start, 4096);
    arena_init(&later, 4096);
    account_enter(account);
    arena_alloc(&from_the_start, MIB);
    arena_alloc(&later, MIB);
    assert_int_equal(account->held, later.used);
    arena_share(&later);
    arena_alloc(&later, MIB);
    assert_int_equal(account->held, 0);
    account_enter(NULL);
    account_unref(account);
    arena_done(&from_the_start);
    arena_done(&later);
}

static void an_arena_that_outlives_its_request_keeps_the_account(void **state)
{
    (void)state;
    memory_budget b = {.shared_max = SHARED, .request_max = REQUEST_MAX};
    arena late;
    arena_init(&late, 4096);
    account_enter(account_new(&b));
    arena_alloc(&late, MIB);
    account_unref(account_enter(NULL));
    assert_int_equal(b.shared_used, MIB - ACCOUNT_ALLOWANCE);
    arena_done(&late);
    assert_int_equal(b.shared_used, 0);
}

typedef struct growing {
    memory_account *account; /* NULL: it has ended */
    size_t left;
} growing;

/* False: it has to wait. */
static bool take_step(growing *r, unsigned *seed)
{
    size_t step = 1 + (size_t)rand_r(seed) % r->left;
    if (!account_try(r->account, step))
        return false;
    account_charge(r->account, step);
    r->left -= step;
    if (!r->left) {
        account_leave(r->account);
        r->account = account_unref(r->account);
    }
    return true;
}

static void run_to_the_end(unsigned seed)
{
    memory_budget b = {.shared_max = SHARED, .request_max = REQUEST_MAX};
    memory_account *connections[CONNECTIONS];
    growing all[REQUESTS];
    for (unsigned i = 0; i < CONNECTIONS; i++)
        connections[i] = account_new(&b);
    for (unsigned i = 0; i < REQUESTS; i++) {
        all[i] = (growing){account_new(&b), 1 + (size_t)rand_r(&seed) % REQUEST_MAX};
        all[i].account->connection = connections[rand_r(&seed) % CONNECTIONS];
    }
    for (unsigned running = REQUESTS; running;) {
        size_t held = 0;
        bool progress = false;
        running = 0;
        for (growing *r = all; r < all + REQUESTS; r++) {
            progress |= r->account && take_step(r, &seed);
            held += r->account ? r->account->held : 0;
            running += r->account != NULL;
        }
        assert_true(progress);
        assert_in_range(held, 0, SHARED + REQUEST_MAX + REQUESTS * ACCOUNT_ALLOWANCE);
    }
    for (unsigned i = 0; i < CONNECTIONS; i++)
        account_unref(connections[i]);
    assert_int_equal(b.shared_used, 0);
    assert_false(b.reserve_taken);
}

static void every_request_ends_and_the_budget_holds(void **state)
{
    (void)state;
    for (unsigned seed = 1; seed <= 500; seed++)
        run_to_the_end(seed);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(large_requests_wait_at_the_ceiling),
        cmocka_unit_test(one_connection_leaves_half_to_the_others),
        cmocka_unit_test(the_reserve_is_given_back_once_the_shared_part_has_room),
        cmocka_unit_test(waiters_get_the_reserve_in_order),
        cmocka_unit_test(arenas_keep_their_accounts_exact),
        cmocka_unit_test(shared_arenas_are_not_charged),
        cmocka_unit_test(an_arena_that_outlives_its_request_keeps_the_account),
        cmocka_unit_test(every_request_ends_and_the_budget_holds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
