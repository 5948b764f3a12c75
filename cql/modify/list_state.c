#include "cql/modify/list_state.h"

#include "base/map.h"

/* An element that had a value when it was indexed. */
typedef struct holder {
    const cell *element;
    struct holder *next; /* of the same value */
} holder;

typedef struct change {
    unsigned at;
    cell before;
    struct change *earlier;
} change;

struct list_state {
    arena *arena;
    int64_t now_s;
    cell *cells;
    unsigned n, n_live;
    unsigned *live; /* a Fenwick tree: live[i] counts the live ones of the i & -i cells before i */
    map by_value;   /* to holders; filled by the first search by value */
    bool indexed;
    change *last;
    pace pace;
};

list_state *co_fn list_state_new(const cell *cells, unsigned n, int64_t now_s, arena *a)
{
    list_state *l = arena_new(a, list_state);
    *l = (list_state){.arena = a, .now_s = now_s, .by_value.arena = a};
    l->cells = arena_alloc(a, n * sizeof *l->cells);
    l->live = arena_alloc(a, ((size_t)n + 1) * sizeof *l->live);
    for (unsigned i = 0; i < n; i++) {
        if (!cell_is_live(&cells[i], now_s))
            continue;
        l->cells[l->n++] = cells[i];
        l->live[l->n] = l->n & -l->n;
        pace_yield(&l->pace, 0);
    }
    l->n_live = l->n;
    return l;
}

unsigned list_state_size(const list_state *l)
{
    return l->n_live;
}

const cell *list_state_at(const list_state *l, unsigned position)
{
    unsigned at = 0;
    for (unsigned step = 1u << 31; step; step /= 2) {
        if (step <= l->n - at && l->live[at + step] <= position) {
            at += step;
            position -= l->live[at];
        }
    }
    return &l->cells[at];
}

static void index_value(list_state *l, const cell *element)
{
    holder *h = arena_new(l->arena, holder);
    h->element = element;
    h->next = map_put(&l->by_value, element->value, h);
}

const cell *co_fn list_state_next_equal(list_state *l, bytes value)
{
    for (unsigned i = 0; i < l->n && !l->indexed; i++) {
        if (l->cells[i].value.p)
            index_value(l, &l->cells[i]);
        pace_yield(&l->pace, l->cells[i].value.n);
    }
    l->indexed = true;
    for (holder *h = map_del(&l->by_value, value); h; h = h->next) {
        if (!cell_is_live(h->element, l->now_s) || !bytes_eq(h->element->value, value))
            continue;
        if (h->next)
            map_put(&l->by_value, value, h->next);
        return h->element;
    }
    return NULL;
}

static void count_live(list_state *l, unsigned at, int more)
{
    l->n_live += (unsigned)more;
    for (unsigned i = at + 1; i <= l->n; i += i & -i)
        l->live[i] += (unsigned)more;
}

void list_state_write(list_state *l, const cell *element, const cell *written)
{
    change *made = arena_new(l->arena, change);
    *made = (change){(unsigned)(element - l->cells), *element, l->last};
    l->last = made;
    cell *c = &l->cells[made->at];
    *c = cell_merge(c, written, l->arena);
    if (!cell_is_live(c, l->now_s))
        count_live(l, made->at, -1);
    else if (l->indexed && c->value.p != made->before.value.p)
        index_value(l, c);
}

void list_state_undo(list_state *l)
{
    for (; l->last; l->last = l->last->earlier) {
        cell *c = &l->cells[l->last->at];
        if (!cell_is_live(c, l->now_s))
            count_live(l, l->last->at, 1);
        *c = l->last->before;
        if (l->indexed)
            index_value(l, c);
    }
}
