/* Seeds that are host names, with a simulated name service that fails and changes its answers. */
#include "gossip/gossiper.h"
#include "runtime/env_ops.h"
#include "runtime/sim/sim.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

#define OWN "10.0.0.1"
enum { PORT = 7000, SECOND_US = 1000000 };

static host_addresses pool; /* of the name "pool"; no other name resolves */

static int resolve(const char *name, host_addresses *ret, err_info *err)
{
    if (strcmp(name, "pool") != 0 || !pool.n)
        return err_set(err, ERR_NOT_FOUND, "%s", name);
    *ret = pool;
    return 0;
}

typedef struct world {
    env *env;
    arena arena;
    unsigned changes, warnings;
} world;

static void count_change(void *arg)
{
    ((world *)arg)->changes++;
}

static void count_warning(void *arg, int64_t mono_us, const char *name, log_level level,
                          const char *text)
{
    (void)mono_us, (void)name, (void)text;
    ((world *)arg)->warnings += level == LOG_WARN;
}

static bool become(world *w, const seeds *s, host_addresses answer, const char *expected)
{
    pool = answer;
    env_sleep_us(w->env, 40 * SECOND_US);
    return strcmp(seeds_text(s, &w->arena), expected) == 0;
}

static void follow_changes(void *arg)
{
    world *w = arg;
    seeds *s = seeds_new(w->env, (const char *[]){"pool", "10.0.0.9"}, 2, count_change, w);
    check(!seeds_looked_up(s));
    check(become(w, s, (host_addresses){0}, "10.0.0.9"));
    check(seeds_looked_up(s) && !strcmp(seeds_unresolved(s), "pool") && w->warnings == 1);

    check(
        become(w, s, (host_addresses){2, {"10.0.0.2", "10.0.0.3"}}, "10.0.0.2,10.0.0.3,10.0.0.9"));
    seed_role pooled = seeds_role(s, "10.0.0.3"), literal = seeds_role(s, "10.0.0.9");
    check(pooled.pooled && pooled.first && !pooled.named);
    check(literal.named && !literal.first && !literal.pooled);

    /* Neither another order nor a failed lookup is a change. */
    check(
        become(w, s, (host_addresses){2, {"10.0.0.3", "10.0.0.2"}}, "10.0.0.2,10.0.0.3,10.0.0.9"));
    check(become(w, s, (host_addresses){0}, "10.0.0.2,10.0.0.3,10.0.0.9"));
    check(w->changes == 1 && w->warnings == 2 && !seeds_unresolved(s));

    check(
        become(w, s, (host_addresses){2, {"10.0.0.4", "10.0.0.2"}}, "10.0.0.4,10.0.0.2,10.0.0.9"));
    check(w->changes == 2);
    seeds_free(s);
}

static void drop_ring(void *arg, ring *r)
{
    (void)arg;
    ring_unref(r);
}

static bool shadow_fails(world *w, gossiper *g, int code, const char *text)
{
    err_info e = {0};
    return gossiper_shadow(g, env_mono_us(w->env) + 5 * SECOND_US, &e) == code &&
           strstr(e.text, text);
}

static void explain_failed_starts(void *arg)
{
    world *w = arg;
    err_info e = {0};
    gossiper *g;
    messaging *m =
        messaging_new(w->env, &(messaging_options){"test", PARTITIONER_MURMUR3, OWN, OWN, PORT, 1});
    const endpoint self = {.address = OWN, .dc = "dc1", .rack = "r1", .generation = 1};
    const gossiper_options o = {m, PARTITIONER_MURMUR3, &self, (const char *[]){"typo"},
                                1, .on_ring = drop_ring};
    ok(gossiper_new(w->env, &o, &g, &e));
    ok(messaging_start(m, &e));
    check(shadow_fails(w, g, ERR_NOT_FOUND, "the name typo does not resolve"));

    check(gossiper_replace_seeds(g, (const char *[]){"other"}, 1, &e) == ERR_INVALID);
    check(!strcmp(seeds_unresolved(gossiper_seeds(g)), "typo"));

    pool = (host_addresses){1, {"10.0.0.2"}};
    ok(gossiper_replace_seeds(g, (const char *[]){"typo", "pool"}, 2, &e));
    check(shadow_fails(w, g, ERR_NOT_FOUND, "does not resolve, and no answer from /10.0.0.2"));
    ok(gossiper_replace_seeds(g, (const char *[]){"pool"}, 1, &e));
    check(shadow_fails(w, g, ERR_TIMEOUT, "no answer from /10.0.0.2"));

    pool = (host_addresses){1, {OWN}}; /* it turns out to be the only seed */
    ok(gossiper_shadow(g, env_mono_us(w->env) + 30 * SECOND_US, &e));
    gossiper_stop(g);
    messaging_stop(m);
    gossiper_free(g);
    messaging_free(m);
}

static void run(void (*fn)(void *arg))
{
    sim *s = sim_new(1);
    world w = {.env = sim_env(s)};
    struct env_ops ops = *w.env->ops;
    ops.resolve = resolve;
    w.env->ops = &ops;
    pool = (host_addresses){0};
    sim_node_add_address(sim_home(s), OWN);
    sim_log(s, LOG_INFO, count_warning, &w);
    arena_init(&w.arena, 4096);
    check(sim_run_main(s, fn, &w));
    arena_done(&w.arena);
    sim_free(s);
}

static void names_follow_their_addresses(void **state)
{
    (void)state;
    run(follow_changes);
}

static void a_failed_start_names_the_seeds(void **state)
{
    (void)state;
    run(explain_failed_starts);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_follow_their_addresses),
        cmocka_unit_test(a_failed_start_names_the_seeds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
