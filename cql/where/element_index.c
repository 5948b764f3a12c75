#include "cql/where/element_index.h"

#include <stdlib.h>

enum { WALKS_MAX = 8 };

/* The elements of a list or set, or a map's keys or values. */
typedef struct part {
    element_index *of;
    const type *type;
    unsigned searches;
    const bytes **sorted; /* point into items; NULL: not sorted yet */
} part;

struct element_index {
    arena *arena;
    bytes *items; /* of a map: key, value, key, ... */
    unsigned n, width;
    part parts[2];
    pace pace;
};

element_index *co_fn element_index_new(const type *t, bytes value, arena *a)
{
    elements it;
    element_index *x = arena_new(a, element_index);
    x->arena = a;
    x->width = t->kind == TYPE_MAP ? 2 : 1;
    for (unsigned i = 0; i < x->width && i < t->n_args; i++)
        x->parts[i] = (part){.of = x, .type = t->args[i]};
    if (!value.p || elements_open(t, value, &it, NULL) < 0)
        return x;
    x->items = arena_alloc(a, ((size_t)it.left + 1) * sizeof *x->items);
    while (elements_next(&it, &x->items[x->n])) {
        x->n++;
        pace_yield(&x->pace, 0);
    }
    x->n -= x->n % x->width;
    return x;
}

bytes element_index_at(const element_index *x, uint64_t position)
{
    return position < x->n ? x->items[position] : BYTES_NULL;
}

static int co_fn compare(part *p, bytes a, bytes b)
{
    pace_yield(&p->of->pace, a.n + b.n);
    return type_compare(p->type, a, b);
}

static int co_fn by_item(const void *a, const void *b, void *p)
{
    return compare(p, **(const bytes *const *)a, **(const bytes *const *)b);
}

static const bytes *co_fn bisect(part *p, unsigned first, bytes wanted)
{
    element_index *x = p->of;
    unsigned low = 0, high = x->n / x->width;
    if (!p->sorted) {
        p->sorted = arena_array(x->arena, const bytes *, high);
        for (unsigned i = 0; i < high; i++)
            p->sorted[i] = &x->items[i * x->width + first];
        qsort_r(p->sorted, high, sizeof *p->sorted, by_item, p);
    }
    while (low < high) {
        unsigned middle = low + (high - low) / 2;
        int c = compare(p, *p->sorted[middle], wanted);
        if (c == 0)
            return p->sorted[middle];
        if (c < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

/* first: 1 for a map's values, else 0. */
static const bytes *co_fn find(element_index *x, unsigned first, bytes wanted)
{
    part *p = &x->parts[first];
    if (p->searches == WALKS_MAX)
        return bisect(p, first, wanted);
    p->searches++;
    for (unsigned i = first; i < x->n; i += x->width)
        if (compare(p, x->items[i], wanted) == 0)
            return &x->items[i];
    return NULL;
}

bytes co_fn element_index_get(element_index *x, bytes key)
{
    const bytes *found = find(x, 0, key);
    return found ? found[x->width - 1] : BYTES_NULL;
}

bool co_fn element_index_contains(element_index *x, bool key, bytes wanted)
{
    return find(x, key ? 0 : x->width - 1, wanted) != NULL;
}
