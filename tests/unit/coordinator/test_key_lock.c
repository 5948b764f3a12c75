/* The key lock: on the simulated env in every order, and on real threads: whoever holds a key is
 * alone with it, across suspensions, whichever worker it runs on. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

/* After those above. */
#include <cmocka.h>

#include "coordinator/replicas/key_lock.h"
#include "runtime/sim/sim.h"
#include "tests/unit/test_main.h"

enum { KEYS = 5, RUNNERS = 8, ROUNDS = 60, WORKERS = 3 };

typedef struct key {
    int inside; /* plain: the lock must make it safe */
    int64_t sum;
} key;

typedef struct trial {
    runtime *r;
    env *home;
    key_lock *lock;
    key keys[KEYS];
    unsigned left; /* touched at home */
    co_event done;
} trial;

typedef struct runner {
    trial *t;
    env *e;
} runner;

static void ended(void *arg)
{
    trial *t = arg;
    if (--t->left == 0)
        co_signal(t->home, &t->done);
}

static void co_fn run(void *arg)
{
    runner *r = arg;
    static const uuid table = {{7}};
    for (int i = 0; i < ROUNDS; i++) {
        uint8_t name = (uint8_t)(env_random(r->e) % KEYS);
        key *k = &r->t->keys[name];
        uint64_t hash = key_lock_hash(&table, bytes_of(&name, 1));
        key_hold *s;
        assert_int_equal(key_lock_take(r->t->lock, r->e, hash, NO_DEADLINE, &s), 0);
        assert_int_equal(k->inside++, 0);
        int64_t sum = k->sum;
        if (i % 3)
            env_yield(r->e);
        k->sum = sum + 1;
        k->inside--;
        key_lock_give(r->e, s);
    }
    env_post(r->t->home, ended, r->t);
}

typedef struct rival {
    trial *t;
    env *e;
    int64_t deadline;
    int result;
} rival;

static void co_fn want(void *arg)
{
    rival *r = arg;
    key_hold *s;
    r->result = key_lock_take(r->t->lock, r->e, 7, r->deadline, &s);
    if (r->result == 0)
        key_lock_give(r->e, s);
    env_post(r->t->home, ended, r->t);
}

/* Who waits too long goes without, on any worker; who comes after gets it. */
static void co_fn impatient(trial *t, env *home)
{
    key_hold *s;
    rival r[2 * WORKERS];
    assert_int_equal(key_lock_take(t->lock, home, 7, NO_DEADLINE, &s), 0);
    unsigned n = t->left = 2 * home->workers;
    for (unsigned i = 0; i < n; i++) {
        int64_t deadline = i % 2 ? NO_DEADLINE : env_mono_us(home) + 2000;
        r[i] = (rival){t, home->peers[i / 2], deadline, 1};
        env_post(r[i].e, want, &r[i]);
    }
    while (t->left > n / 2)
        co_wait(home, &t->done, env_mono_us(home) + 1000);
    key_lock_give(home, s);
    while (t->left)
        co_wait(home, &t->done, NO_DEADLINE);
    for (unsigned i = 0; i < n; i++)
        assert_int_equal(r[i].result, i % 2 ? 0 : ERR_TIMEOUT);
}

/* Far more keys than stripes are held at once, and none has to wait. */
static void co_fn different_keys(trial *t, env *home)
{
    enum { MANY = 5000 };
    key_locks all = {MANY, 0, calloc(MANY, sizeof(uint64_t)), calloc(MANY, sizeof(key_hold *))};
    for (; all.n_held < MANY; all.n_held++)
        assert_int_equal(
            key_lock_take(t->lock, home, all.n_held, env_mono_us(home), &all.held[all.n_held]), 0);
    key_lock_give_all(home, &all);
    free(all.hashes);
    free(all.held);
}

static void co_fn run_all(trial *t, env *home)
{
    unsigned n = home->workers * RUNNERS;
    runner *runners = calloc(n, sizeof *runners);
    t->home = home;
    t->left = n;
    t->lock = key_lock_new(home);
    co_event_init(&t->done);
    for (unsigned i = 0; i < n; i++) {
        runners[i] = (runner){t, home->peers[i % home->workers]};
        env_post(runners[i].e, run, &runners[i]);
    }
    while (t->left)
        co_wait(home, &t->done, NO_DEADLINE);
    int64_t sum = 0;
    for (int i = 0; i < KEYS; i++)
        sum += t->keys[i].sum;
    assert_int_equal(sum, (int64_t)n * ROUNDS);
    impatient(t, home);
    different_keys(t, home);
    t->lock = key_lock_free(t->lock);
    free(runners);
}

static void on_threads(void *arg)
{
    trial *t = arg;
    run_all(t, runtime_env(t->r, 0));
    runtime_stop(t->r);
}

static void threads(void **state)
{
    (void)state;
    runtime_options o = {.workers = WORKERS, .io_threads = 1, .long_threads = 1};
    trial t = {.r = runtime_new_uv(&o)};
    runtime_run(t.r, on_threads, &t);
    runtime_free(t.r);
}

typedef struct simulated {
    env *e;
} simulated;

static void in_sim(void *arg)
{
    trial t = {0};
    run_all(&t, ((simulated *)arg)->e);
}

static void simulation(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        sim *s = sim_new(seed);
        simulated x = {sim_env(s)};
        assert_true(sim_run_main(s, in_sim, &x));
        sim_free(s);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(threads), cmocka_unit_test(simulation)};
    return cmocka_run_group_tests_name("key lock", tests, NULL, NULL);
}
