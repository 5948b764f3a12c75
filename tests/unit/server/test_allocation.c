/* The allocation of tokens that balance ownership. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
/* cmocka needs the above first */
#include <cmocka.h>

#include "server/membership/allocation.h"
#include "tests/unit/test_main.h"

enum { NODES = 48, TOKENS = 16, FACTOR = 3 };

static arena A;

static endpoint node_at(unsigned i, unsigned racks)
{
    return (endpoint){.address = arena_printf(&A, "10.0.0.%u", i),
                      .dc = "dc",
                      .rack = arena_printf(&A, "r%u", i % racks),
                      .host_id = {{(uint8_t)(i + 1)}},
                      .alive = true};
}

/* Gives tokens to the last of n nodes. */
static void allocate(partitioner p, endpoint *nodes, unsigned n, uint64_t seed)
{
    endpoint *e = &nodes[n - 1];
    e->status = ENDPOINT_JOINING;
    ring *r = ring_new(p, nodes, n, n - 1, NULL);
    e->tokens = allocation_choose(&(allocation){r, FACTOR, TOKENS, seed}, &A);
    e->n_tokens = TOKENS;
    e->status = ENDPOINT_NORMAL;
    for (unsigned k = 0; k < TOKENS; k++)
        assert_true(e->tokens[k].n == token_prefix_size(p) &&
                    (!k || bytes_cmp(e->tokens[k - 1], e->tokens[k]) < 0));
    ring_unref(r);
}

/* With as many racks as replicas, each rack has every row, so the mean is that of the rack. */
static void check_balance(partitioner p, const endpoint *nodes, unsigned n, unsigned racks)
{
    const replication rep = {
        .strategy = STRATEGY_NETWORK_TOPOLOGY, .n_dcs = 1, .dcs = {{"dc", FACTOR}}};
    double shares[NODES];
    ring *r = ring_new(p, nodes, n, 0, NULL);
    ring_shares(r, &rep, shares);
    for (unsigned i = 0; i < n; i++) {
        unsigned in_rack = (n - i % racks + racks - 1) / racks;
        double mean = racks == FACTOR ? 1.0 / in_rack : (double)FACTOR / n;
        if (fabs(shares[i] / mean - 1) > 0.1)
            fail_msg("node %u of %u in %u racks owns %.3f of the mean", i, n, racks,
                     shares[i] / mean);
    }
    ring_unref(r);
}

/* ILION_SEEDS sets the number of rings for each number of racks. */
static void ownership_is_within_a_tenth_of_the_mean_at_every_size(void **state)
{
    (void)state;
    const char *wanted = getenv("ILION_SEEDS");
    const uint64_t seeds = wanted ? strtoull(wanted, NULL, 10) : 1;
    endpoint nodes[NODES];
    for (uint64_t seed = 0; seed < seeds * FACTOR; seed++) {
        const unsigned racks = 1 + seed % FACTOR;
        const partitioner p = seed % 2 ? PARTITIONER_RANDOM : PARTITIONER_MURMUR3;
        for (unsigned n = 1; n <= NODES; n++) {
            nodes[n - 1] = node_at(n - 1, racks);
            allocate(p, nodes, n, seed * NODES + n);
            if (n > FACTOR)
                check_balance(p, nodes, n, racks);
        }
    }
}

static void each_data_center_is_balanced_by_itself(void **state)
{
    (void)state;
    endpoint nodes[NODES];
    for (unsigned n = 1; n <= 15; n++) {
        nodes[n - 1] = node_at(n - 1, 1);
        nodes[n - 1].dc = n % 3 ? "other" : "dc";
        allocate(PARTITIONER_MURMUR3, nodes, n, n);
    }
    for (size_t i = 0; i < 5; i++)
        nodes[i] = nodes[3 * i + 2];
    check_balance(PARTITIONER_MURMUR3, nodes, 5, 1);
}

static void keys_in_their_own_order_have_no_even_spread(void **state)
{
    (void)state;
    endpoint one = node_at(0, 1);
    ring *r = ring_new(PARTITIONER_BYTE_ORDERED, &one, 1, 0, NULL);
    assert_null(allocation_choose(&(allocation){r, 3, TOKENS, 1}, &A));
    ring_unref(r);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ownership_is_within_a_tenth_of_the_mean_at_every_size),
        cmocka_unit_test(each_data_center_is_balanced_by_itself),
        cmocka_unit_test(keys_in_their_own_order_have_no_even_spread),
    };
    arena_init(&A, 4096);
    int r = cmocka_run_group_tests(tests, NULL, NULL);
    arena_done(&A);
    return r;
}
