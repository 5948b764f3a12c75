/* Tokens that are chosen for an even spread. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
/* cmocka needs the above first */
#include <cmocka.h>

#include "server/membership/allocation.h"

enum { NODES = 12, TOKENS = 16 };

static arena A;

static endpoint node_at(unsigned i, const bytes *tokens)
{
    return (endpoint){.address = arena_printf(&A, "10.0.0.%u", i),
                      .dc = "dc",
                      .rack = arena_printf(&A, "r%u", i % 3),
                      .host_id = {{(uint8_t)(i + 1)}},
                      .alive = true,
                      .n_tokens = tokens ? TOKENS : 0,
                      .tokens = tokens};
}

/* Each node that comes finds the ring as the others have left it. */
static void grow(partitioner p, endpoint *nodes, uint64_t seed)
{
    for (unsigned i = 0; i < NODES; i++) {
        nodes[i] = node_at(i, NULL);
        nodes[i].status = ENDPOINT_JOINING;
        ring *r = ring_new(p, nodes, i + 1, i, NULL);
        const bytes *tokens = allocation_choose(&(allocation){r, 3, TOKENS, seed}, &A);
        for (unsigned k = 0; k < TOKENS; k++)
            assert_true(tokens[k].n == token_prefix_size(p) &&
                        (!k || bytes_cmp(tokens[k - 1], tokens[k]) < 0));
        nodes[i] = node_at(i, tokens);
        ring_unref(r);
    }
}

static void the_spread_is_even(void **state)
{
    (void)state;
    endpoint nodes[NODES];
    const replication rep = {.strategy = STRATEGY_NETWORK_TOPOLOGY, .n_dcs = 1, .dcs = {{"dc", 3}}};
    for (partitioner p = PARTITIONER_MURMUR3; p <= PARTITIONER_RANDOM; p++) {
        grow(p, nodes, 7);
        ring *r = ring_new(p, nodes, NODES, 0, NULL);
        for (unsigned i = 0; i < NODES; i++) {
            double share = ring_ownership(r, &rep, i) * NODES / 3;
            assert_true(share > 0.75 && share < 1.25);
        }
        ring_unref(r);
    }
}

static void keys_in_their_own_order_have_no_even_spread(void **state)
{
    (void)state;
    endpoint one = node_at(0, NULL);
    ring *r = ring_new(PARTITIONER_BYTE_ORDERED, &one, 1, 0, NULL);
    assert_null(allocation_choose(&(allocation){r, 3, TOKENS, 1}, &A));
    ring_unref(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_spread_is_even),
        cmocka_unit_test(keys_in_their_own_order_have_no_even_spread),
    };
    arena_init(&A, 4096);
    int r = cmocka_run_group_tests(tests, NULL, NULL);
    arena_done(&A);
    return r;
}
