/* Blocks of huge pages, by themselves and below arenas. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* cmocka needs the above first */
#include <cmocka.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "base/arena.h"
#include "base/cache/slabs.h"
#include "base/must.h"
#include "tests/unit/test_main.h"

enum { MOST = 40, STEPS = 2000 };

typedef struct taken {
    uint8_t *block;
    slab *from;
    uint8_t filled_with;
} taken;

static void fill(taken *t, uint8_t with)
{
    t->filled_with = with;
    memset(t->block, with, SLAB_BLOCK);
}

static void give(taken *t)
{
    assert_int_equal(t->block[0], t->filled_with);
    assert_memory_equal(t->block, t->block + 1, SLAB_BLOCK - 1); /* all bytes are the same */
    slab_give(t->from, t->block);
    t->block = NULL;
}

static void blocks_do_not_overlap(void **state)
{
    (void)state;
    slabs s;
    taken all[MOST] = {0};
    slabs_init(&s);
    srand(1);
    for (unsigned i = 0; i < STEPS; i++) {
        taken *t = &all[rand() % MOST];
        if (t->block) {
            give(t);
        } else {
            t->block = slabs_take(&s, &t->from);
            fill(t, (uint8_t)i);
        }
    }
    for (unsigned i = 0; i < MOST; i++)
        if (all[i].block)
            give(&all[i]);
    assert_true(list_empty(&s.open));
    taken again = {0};
    again.block = slabs_take(&s, &again.from);
    fill(&again, 1); /* what was kept can be written */
    give(&again);
    slabs_done(&s); /* which wants all of them back */
}

static void a_reclaimed_slab_is_usable(void **state)
{
    (void)state;
    slabs s;
    taken t = {0};
    slabs_init(&s);
    for (uint8_t round = 1; round <= 3; round++) {
        uint8_t *block = t.block = slabs_take(&s, &t.from);
        fill(&t, round);
        give(&t);
        assert_int_equal(madvise(block, SLAB_BYTES, MADV_DONTNEED), 0);
    }
    slabs_done(&s);
}

static void arenas_take_their_large_chunks_there(void **state)
{
    (void)state;
    slabs s;
    arena a, b;
    slabs_init(&s);
    arena_init_chunks(&a, 4096, SLAB_BLOCK);
    arena_init_chunks(&b, 4096, SLAB_BLOCK);
    a.slabs = &s;
    for (unsigned i = 0; i < 3000; i++) {
        memset(arena_alloc(&a, 1000), 1, 1000);
        memset(arena_alloc(&b, 1000), 2, 1000);
    }
    assert_false(list_empty(&s.open));
    memset(arena_alloc(&a, 2 * SLAB_BLOCK), 3, 2 * SLAB_BLOCK);
    arena_adopt(&b, &a);
    arena_done(&b);
    slabs_done(&s);
    arena_done(&a);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(blocks_do_not_overlap),
        cmocka_unit_test(a_reclaimed_slab_is_usable),
        cmocka_unit_test(arenas_take_their_large_chunks_there),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
