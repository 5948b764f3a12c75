/* runtime/sim: a node with two workers. */
#include "runtime/sim/sim.h"
#include "tests/unit/runtime/sockets.h"
#include "tests/unit/runtime/test_sim.h"

enum { PORT = 7000, POSTS = 50, CONNECTIONS = 40 };

typedef struct pair {
    sim *s;
    sim_node *n;
    env *workers[2];
    int got, alternations, served[2];
    env *last;
} pair;

static pair pair_new(uint64_t seed)
{
    pair p = {.s = sim_new(seed)};
    p.n = sim_node_add(p.s, "a", "10.0.0.1");
    sim_node_set_workers(p.n, 2);
    env *first = sim_node_env(p.n);
    check(first->workers == 2 && first->peers[0] == first && first->worker == 0);
    check(first->peers[1]->worker == 1 && first->peers[1]->peers == first->peers);
    p.workers[0] = first->peers[0];
    p.workers[1] = first->peers[1];
    return p;
}

static void wait_a_second(void *arg)
{
    env_sleep_us(sim_env(((pair *)arg)->s), 1000000);
}

/* ---- posts ---- */

typedef struct letter {
    pair *p;
    int number;
} letter;

static void take_letter(void *arg)
{
    letter *l = arg;
    check(env_here() == l->p->workers[1]);
    check(l->p->got++ == l->number);
}

static void write_letters(void *arg)
{
    static letter letters[POSTS];
    pair *p = arg;
    for (int i = 0; i < POSTS; i++) {
        letters[i] = (letter){p, i};
        env_post(p->workers[1], take_letter, &letters[i]);
        if (i % 7 == 0)
            env_yield(p->workers[0]);
    }
}

static void posts_arrive_in_order(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        pair p = pair_new(seed);
        sim_node_run(p.n, write_letters, &p);
        check(sim_run_main(p.s, wait_a_second, &p) && p.got == POSTS);
        sim_free(p.s);
    }
}

/* ---- turns ---- */

static void take_turns(void *arg)
{
    pair *p = arg;
    env *e = env_here();
    for (int i = 0; i < 100; i++) {
        p->alternations += p->last != e;
        p->last = e;
        env_yield(e);
    }
}

static int alternations(uint64_t seed)
{
    pair p = pair_new(seed);
    sim_node_set_preemption(p.n, 1); /* a turn takes a microsecond too */
    env_post(p.workers[0], take_turns, &p);
    env_post(p.workers[1], take_turns, &p);
    check(sim_run_main(p.s, wait_a_second, &p));
    sim_free(p.s);
    return p.alternations;
}

/* Neither one after the other nor by turns, and always the same for a seed. */
static void any_worker_is_next(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        int n = alternations(seed);
        check(n > 20 && n < 200 && n == alternations(seed));
    }
}

/* `got` is 1 from the first worker's coroutine until its hook. */
static void end_work(void *arg)
{
    ((pair *)arg)->got = 0;
}

static void work_in_each_turn(void *arg)
{
    pair *p = arg;
    env_hook hook = {.fn = end_work, .arg = p};
    env_hook_turn(p->workers[0], &hook);
    for (int i = 0; i < 1000; i++) {
        p->got = 1;
        env_sleep_us(p->workers[0], 100);
    }
    env_unhook(p->workers[0], &hook);
}

static void look_for_unfinished_turns(void *arg)
{
    pair *p = arg;
    for (int i = 0; i < 1000; i++) {
        p->served[p->got]++;
        env_sleep_us(p->workers[1], 100);
    }
}

static void a_worker_runs_before_the_hooks_of_another(void **state)
{
    (void)state;
    pair p = pair_new(1);
    env_post(p.workers[0], work_in_each_turn, &p);
    env_post(p.workers[1], look_for_unfinished_turns, &p);
    check(sim_run_main(p.s, wait_a_second, &p));
    check(p.served[1] > 0 && p.served[1] < p.served[0]);
    sim_free(p.s);
}

/* ---- one port for both ---- */

static void count_connection(void *arg, stream *s)
{
    pair *p = arg;
    p->served[env_here()->worker]++;
    stream_close(s);
}

static void listen_here(void *arg)
{
    listener *l;
    err_info e = {0};
    ok(env_listen(env_here(), "10.0.0.1", PORT, count_connection, arg, &l, &e));
    check(env_listen(env_here(), "10.0.0.1", PORT, count_connection, arg, &l, &e) ==
          ERR_ADDRESS_IN_USE);
}

static void connect_often(void *arg)
{
    pair *p = arg;
    env *home = sim_env(p->s);
    err_info e = {0};
    env_sleep_us(home, 1000);
    for (int i = 0; i < CONNECTIONS; i++) {
        stream *s = NULL;
        ok(env_connect(home, "10.0.0.1", PORT, NO_DEADLINE, &s, &e));
        stream_close(s);
    }
    env_sleep_us(home, 1000000);
}

static void workers_share_a_port(void **state)
{
    (void)state;
    pair p = pair_new(3);
    env_post(p.workers[0], listen_here, &p);
    env_post(p.workers[1], listen_here, &p);
    check(sim_run_main(p.s, connect_often, &p));
    check(p.served[0] + p.served[1] == CONNECTIONS && p.served[0] > 5 && p.served[1] > 5);
    sim_free(p.s);
}

/* ---- one life for both ---- */

static void count_for_ever(void *arg)
{
    for (;;) {
        ((pair *)arg)->got++;
        env_sleep_us(env_here(), 1000);
    }
}

static void kill_both(void *arg)
{
    pair *p = arg;
    env_sleep_us(sim_env(p->s), 10000);
    int before = p->got;
    check(before > 10);
    sim_node_crash(p->n, SIM_KILL);
    wait_a_second(p);
    check(p->got == before);
}

static void a_crash_ends_both(void **state)
{
    (void)state;
    pair p = pair_new(4);
    env_post(p.workers[0], count_for_ever, &p);
    env_post(p.workers[1], count_for_ever, &p);
    check(sim_run_main(p.s, kill_both, &p));
    sim_free(p.s);
}

size_t sim_workers_tests(struct CMUnitTest *t)
{
    const struct CMUnitTest own[] = {
        cmocka_unit_test(posts_arrive_in_order),
        cmocka_unit_test(any_worker_is_next),
        cmocka_unit_test(a_worker_runs_before_the_hooks_of_another),
        cmocka_unit_test(workers_share_a_port),
        cmocka_unit_test(a_crash_ends_both),
    };
    memcpy(t, own, sizeof own);
    return ARRAY_LEN(own);
}
