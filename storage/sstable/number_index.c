/* number_index.c: see number_index.h. */
#include "storage/sstable/number_index.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/cache/huge_heap.h"
#include "base/prefetch.h"

enum { GROUP = CACHE_LINE / sizeof(uint64_t) };
enum { PREFETCH_MAX = 6 * GROUP };

static uint64_t group_of(const number_index *x, uint64_t number)
{
    return (number - x->first) >> x->shift;
}

static uint32_t count_groups(const number_index *x)
{
    return x->n ? (uint32_t)group_of(x, x->last) + 1 : 0;
}

void number_index_init(number_index *x, uint64_t *numbers, uint32_t n)
{
    *x = (number_index){.n = n, .numbers = numbers};
    if (n) {
        x->first = numbers[0];
        x->last = numbers[n - 1];
    }
    while (group_of(x, x->last) > n / GROUP + 1)
        x->shift++;
    uint32_t groups = count_groups(x), group = 0;
    x->groups = huge_heap_alloc((groups + 1) * sizeof *x->groups);
    for (uint32_t i = 0; i < n; i++)
        while (group <= group_of(x, numbers[i]))
            x->groups[group++] = i;
    x->groups[groups] = n;
}

void number_index_done(number_index *x)
{
    free(x->numbers);
    free(x->groups);
}

void number_index_prefetch(const number_index *x, uint64_t number)
{
    if (x->n && number > x->first && number <= x->last)
        __builtin_prefetch(x->groups + group_of(x, number));
}

uint32_t number_index_below(const number_index *x, uint64_t number)
{
    if (x->n == 0 || number <= x->first)
        return 0;
    if (number > x->last)
        return x->n;
    const uint32_t *group = &x->groups[group_of(x, number)];
    uint32_t lo = group[0], n = group[1] - lo;
    if (n <= PREFETCH_MAX)
        prefetch_to_read(x->numbers + lo, n * sizeof *x->numbers);
    while (n > 0) {
        uint32_t half = n / 2;
        bool below = x->numbers[lo + half] < number;
        lo += below ? half + 1 : 0;
        n = below ? n - half - 1 : half;
    }
    return lo;
}

uint32_t number_index_find(const number_index *x, uint64_t number, number_index_before fn,
                           const void *arg)
{
    uint32_t lo = number_index_below(x, number);
    if (lo == x->n || x->numbers[lo] != number)
        return lo;
    uint32_t n = (number == UINT64_MAX ? x->n : number_index_below(x, number + 1)) - lo;
    while (n > 0) {
        uint32_t half = n / 2;
        bool before = fn(arg, lo + half);
        lo += before ? half + 1 : 0;
        n = before ? n - half - 1 : half;
    }
    return lo;
}

uint64_t number_index_bytes(const number_index *x)
{
    return x->n * sizeof *x->numbers + (count_groups(x) + 1) * sizeof *x->groups;
}
