/* What a node learns from the cluster when it starts: its generation, and the kept settings. */
#include "server/operations/kept_settings.h"
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

enum { NEW = 3 };

/* ---- generations ---- */

static void isolate_first_seed(small_ring *r, bool cut)
{
    for (unsigned i = 1; i <= NEW; i++)
        sim_cut(r->members[0].host, r->members[i].host, cut);
}

/* The seed that answers the second run has not heard of the first. */
static void co_fn wipe_a_joiner(small_ring *r)
{
    sim_member *m = &r->members[NEW];
    sim_disk *empty = sim_node_copy_disk(m->host);
    isolate_first_seed(r, true);
    check(sim_member_start(m, 3000000) == ERR_TIMEOUT);
    sim_member_crash(m, SIM_KILL);
    sim_node_restore_disk(m->host, empty);
    sim_node_skew(m->host, -3600 * INT64_C(1000000));
    sim_cut(r->members[0].host, m->host, false);
    sim_cut(r->members[1].host, m->host, true);
    check(sim_member_start(m, 500000) == ERR_TIMEOUT);
    isolate_first_seed(r, false);
    sim_cut(r->members[1].host, m->host, false);
    small_ring_sleep_ms(r, 10000);
    for (unsigned i = 0; i < NEW; i++)
        check(ring_host(r->members[i].node->ring, &m->process->host_id));
    for (unsigned s = 0; !m->serving; s++) {
        check(s < 120);
        small_ring_sleep_ms(r, 1000);
    }
}

/* ---- kept settings ---- */

typedef struct setting_change {
    node *node;
    setting setting;
    const char *text; /* NULL: forget it */
} setting_change;

static int co_fn change_here(coordinator *c, request *rq, const table *t, const void *arg)
{
    const setting_change *x = arg;
    (void)c, (void)t;
    return x->text ? setting_keep(x->node, x->setting, x->text, rq->err)
                   : setting_forget(x->node, x->setting, rq->err);
}

/* members: a bit for each. */
static void co_fn change(small_ring *r, unsigned members, setting s, const char *text)
{
    for (unsigned i = 0; i <= NEW; i++)
        if (members >> i & 1)
            check(small_ring_call(r, i, change_here,
                                  &(setting_change){r->members[i].node, s, text}) == 0);
    small_ring_sleep_ms(r, 2000);
}

/* -1: it is not kept. */
static double kept(small_ring *r, unsigned member, setting s)
{
    node *n = r->members[member].node;
    double value;
    if (!setting_kept(n, s, &value))
        return -1;
    check(setting_get(n, s) == value);
    return value;
}

static void co_fn add_a_node(small_ring *r)
{
    change(r, 07, SETTING_READ_TIMEOUT, "7s");
    change(r, 07, SETTING_TRACE_PROBABILITY, "0.001");
    change(r, 07, SETTING_COMPACTION_RATE, "1536KiB/s");
    change(r, 01, SETTING_RANGE_TIMEOUT, "8s");
    small_ring_start(r, NEW);
    check(kept(r, NEW, SETTING_READ_TIMEOUT) == 7000);
    check(kept(r, NEW, SETTING_TRACE_PROBABILITY) == 0.001);
    check(kept(r, NEW, SETTING_COMPACTION_RATE) == 1536 << 10);
    check(kept(r, NEW, SETTING_RANGE_TIMEOUT) == -1);
}

static void co_fn replace_a_node(small_ring *r)
{
    sim_member_crash(&r->members[2], SIM_KILL);
    change(r, 03, SETTING_READ_TIMEOUT, "7s");
    small_ring_sleep_ms(r, 30000);
    r->members[NEW].config->replace_address_first_boot = r->members[2].address;
    small_ring_start(r, NEW);
    check(kept(r, NEW, SETTING_READ_TIMEOUT) == 7000);
}

static void co_fn miss_changes(small_ring *r)
{
    change(r, 07, SETTING_CAS_TIMEOUT, "3s");
    change(r, 03, SETTING_RANGE_TIMEOUT, "8s"); /* the operator leaves the third node out */
    sim_member_stop(&r->members[2]);
    small_ring_sleep_ms(r, 1000);
    change(r, 03, SETTING_READ_TIMEOUT, "7s");
    change(r, 03, SETTING_CAS_TIMEOUT, NULL);
    sim_member_stop(&r->members[0]); /* the times of the changes outlast a restart */
    small_ring_start(r, 0);
    small_ring_sleep_ms(r, 2000);
    small_ring_start(r, 2);
    check(kept(r, 2, SETTING_READ_TIMEOUT) == 7000);
    check(kept(r, 2, SETTING_CAS_TIMEOUT) == -1 && kept(r, 2, SETTING_RANGE_TIMEOUT) == -1);
}

#define TEST(scene)                                                                                \
    static void test_##scene(void **state)                                                         \
    {                                                                                              \
        (void)state;                                                                               \
        small_ring_run(NULL, scene);                                                               \
    }
TEST(wipe_a_joiner)
TEST(add_a_node)
TEST(replace_a_node)
TEST(miss_changes)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_wipe_a_joiner),
        cmocka_unit_test(test_add_a_node),
        cmocka_unit_test(test_replace_a_node),
        cmocka_unit_test(test_miss_changes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
