/* map_keys, map_values and collection_*. */
#include "cql/terms/term.h"

/* The keys (first = 0) or the values (first = 1) of a map. */
static int co_fn half_of_map(const function *f, exec *x, bytes map, unsigned first, bytes *ret)
{
    elements it;
    bytes pair[2];
    size_t n = 0;
    int r = elements_open(f->types[0], map, &it, x->rq.err);
    size_t room = (size_t)it.left / 2 * sizeof(bytes);
    if (r < 0 || (r = request_reserve(&x->rq, room + map.n)) < 0)
        return r;
    bytes *items = arena_alloc(x->rq.arena, room);
    while (elements_next(&it, &pair[0]) && elements_next(&it, &pair[1])) {
        items[n++] = pair[first];
        pace_yield(&x->pace, 0);
    }
    *ret = elements_build(x->rq.arena, f->returns, items, n);
    return 0;
}

int co_fn run_map_keys(const function *f, exec *x, const bytes *args, bytes *ret)
{
    return half_of_map(f, x, args[0], 0, ret);
}

int co_fn run_map_values(const function *f, exec *x, const bytes *args, bytes *ret)
{
    return half_of_map(f, x, args[0], 1, ret);
}

/* A collection begins with its count, which is an int. */
int run_collection_count(const function *f, exec *x, const bytes *args, bytes *ret)
{
    (void)f, (void)x;
    *ret = args[0].n < 4 ? BYTES_NULL : bytes_of(args[0].p, 4);
    return 0;
}

/* As the aggregate of the same name, with elements in place of rows. */
static int co_fn fold(const function *f, exec *x, aggregate_kind kind, bytes value, bytes *ret)
{
    term aggregate = {.kind = TERM_AGGREGATE, .type = f->returns, .aggregate = kind};
    aggregate_state state = {0};
    elements it;
    bytes item;
    int r = elements_open(f->types[0], value, &it, x->rq.err);
    it.nulls = true;
    while (r == 0 && elements_next(&it, &item)) {
        r = item.p ? aggregate_add(&aggregate, x, &state, item, x->rq.arena) : 0;
        pace_yield(&x->pace, 0);
    }
    *ret = aggregate_result(&aggregate, &state, x->rq.arena);
    return r;
}

int co_fn run_collection_min(const function *f, exec *x, const bytes *args, bytes *ret)
{
    return fold(f, x, AGG_MIN, args[0], ret);
}

int co_fn run_collection_max(const function *f, exec *x, const bytes *args, bytes *ret)
{
    return fold(f, x, AGG_MAX, args[0], ret);
}

int co_fn run_collection_sum(const function *f, exec *x, const bytes *args, bytes *ret)
{
    return fold(f, x, AGG_SUM, args[0], ret);
}

int co_fn run_collection_avg(const function *f, exec *x, const bytes *args, bytes *ret)
{
    return fold(f, x, AGG_AVG, args[0], ret);
}
