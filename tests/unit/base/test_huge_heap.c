/* Which of the heap's memory the kernel is asked to give huge pages. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* cmocka needs the above first */
#include <cmocka.h>
#include <dlfcn.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "base/cache/huge_heap.h"
#include "tests/unit/test_main.h"

enum { BLOCKS = 8000, BLOCK_BYTES = 4200 };

static bool is_advised(void *p)
{
    FILE *f = fopen("/proc/self/smaps", "r");
    char line[512], *end;
    bool inside = false, advised = false;
    assert_non_null(f);
    while (fgets(line, sizeof line, f)) {
        uintptr_t from = strtoul(line, &end, 16);
        if (*end == '-')
            inside = from <= (uintptr_t)p && (uintptr_t)p < strtoul(end + 1, NULL, 16);
        advised |= inside && strstr(line, "VmFlags:") && strstr(line, " hg");
    }
    fclose(f);
    return advised;
}

/* A kernel without huge pages refuses the advice, and an emulator drops it. */
static bool advice_works(void)
{
    void *p = mmap(NULL, BLOCK_BYTES, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    bool works = madvise(p, BLOCK_BYTES, MADV_HUGEPAGE) == 0 && is_advised(p);
    munmap(p, BLOCK_BYTES);
    return works;
}

static void only_much_is_in_huge_pages(void **state)
{
    static void *blocks[BLOCKS];
    bool possible = dlsym(RTLD_DEFAULT, "mallocx") && advice_works();
    (void)state;
    for (int i = 0; i < BLOCKS; i++)
        blocks[i] = memset(huge_heap_alloc(BLOCK_BYTES), i, BLOCK_BYTES);
    void *usual = calloc(BLOCKS, BLOCK_BYTES);
    assert_false(is_advised(usual) || is_advised(blocks[0]) || is_advised(blocks[BLOCKS / 10]));
    assert_int_equal(is_advised(blocks[BLOCKS - 1]), possible);
    for (int i = 0; i < BLOCKS; i++)
        free(blocks[i]);
    free(usual);
    free(huge_heap_alloc(0));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_much_is_in_huge_pages)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
