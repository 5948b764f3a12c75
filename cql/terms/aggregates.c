/* count, min, max, sum and avg over rows. Sums of integers wrap, as in Cassandra; their means are
 * those of the true sums. */
#include <math.h>

#include "cql/terms/decimals.h"
#include "cql/terms/numbers.h"
#include "cql/terms/user_functions.h"
#include "model/type/bigint.h"

void aggregate_keep(aggregate_state *st, bytes v, arena *a)
{
    if (v.n > st->cap || !st->room) {
        st->cap = 2 * v.n + 16;
        st->room = arena_alloc(a, st->cap);
    }
    if (v.n)
        memcpy(st->room, v.p, v.n);
    st->best = bytes_of(st->room, v.n);
}

void aggregates_reset(aggregate_state *states, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        states[i] = (aggregate_state){.kept = states[i].kept};
}

/* Kahan's: what the sum has lost is taken off the next number. */
static void add_real(aggregate_state *st, double v)
{
    double next = v - st->compensation, rounded = st->real + next;
    st->compensation = rounded - st->real - next;
    st->real = rounded;
    st->simple += v;
    st->wide += v;
}

/* A mean of decimals moves with each of them, at the scale that this gives. */
static const char *add_big(const term *t, const aggregate_state *st, bytes v, arena *a, bytes *ret)
{
    bytes before = st->best, change = v;
    const char *why = NULL;
    if (t->type->kind == TYPE_VARINT) {
        *ret = bigint_add(a, before.p ? before : BYTES_LIT("\0"), v);
        return NULL;
    }
    if (!before.p)
        before = BYTES_LIT("\0\0\0\0\0");
    if (t->aggregate == AGG_AVG) {
        why = decimal_add(a, v, decimal_negate(a, before), &change);
        if (!why)
            change = decimal_share(a, change, st->count);
    }
    return why ? why : decimal_add(a, before, change, ret);
}

static int co_fn add_number(const term *t, exec *x, aggregate_state *st, bytes v, arena *a)
{
    type_kind k = t->type->kind;
    bytes sum;
    if (!v.n)
        return 0;
    st->count++;
    if (number_is_big(k)) {
        const char *why = add_big(t, st, v, x->rq.arena, &sum);
        if (why)
            return err_set(x->rq.err, ERR_INVALID, "%s", why);
        aggregate_keep(st, sum, a);
        return pace_check(&x->pace, &x->rq, sum.n * 16);
    }
    if (number_is_real(k))
        add_real(st, get_real(v));
    else
        st->sum += get_signed(v);
    return 0;
}

/* Also when it is null. */
static int co_fn feed_first(const term *t, exec *x, aggregate_state *st, arena *a)
{
    bytes v = BYTES_NULL;
    int r = st->count++ ? 0 : term_value(t->items[0], x, &v);
    if (r == 0 && v.p)
        aggregate_keep(st, v, a);
    return r;
}

int co_fn aggregate_add(const term *t, exec *x, aggregate_state *st, bytes v, arena *a)
{
    if (t->aggregate == AGG_SUM || t->aggregate == AGG_AVG)
        return add_number(t, x, st, v, a);
    st->count++;
    if (t->aggregate == AGG_MIN || t->aggregate == AGG_MAX) {
        int c = st->best.p ? type_compare(t->type, v, st->best) : 0;
        if (!st->best.p || (t->aggregate == AGG_MIN ? c < 0 : c > 0))
            aggregate_keep(st, v, a);
    }
    return pace_check(&x->pace, &x->rq, v.n);
}

static int co_fn feed(const term *t, exec *x, aggregate_state *st, arena *a)
{
    bytes v = BYTES_NULL;
    int r = t->n_items ? term_value(t->items[0], x, &v) : 0;
    return r < 0 || (t->n_items && !v.p) ? r : aggregate_add(t, x, st, v, a);
}

int co_fn aggregates_feed(const term *t, exec *x, aggregate_state *states, arena *a)
{
    int r = 0;
    if (t->kind == TERM_AGGREGATE && t->aggregate == AGG_FIRST)
        return feed_first(t, x, &states[t->slot], a);
    if (t->kind == TERM_AGGREGATE)
        return (t->aggregate == AGG_USER ? feed_user_aggregate : feed)(t, x, &states[t->slot], a);
    for (unsigned i = 0; i < t->n_items && t->has_aggregate && r == 0; i++)
        if (t->items[i])
            r = aggregates_feed(t->items[i], x, states, a);
    return r;
}

static bytes big_result(const term *t, const aggregate_state *st, arena *a)
{
    bytes left, count = number_of_integer(a, st->count, TYPE_VARINT);
    bool varint = t->type->kind == TYPE_VARINT;
    if (!st->best.p)
        return varint ? BYTES_LIT("\0") : BYTES_LIT("\0\0\0\0\0");
    return varint && t->aggregate == AGG_AVG ? bigint_divide(a, st->best, count, &left) : st->best;
}

static double real_result(const aggregate_state *st, bool avg)
{
    double sum = st->real + st->compensation;
    if (isnan(sum) && isinf(st->simple))
        sum = st->simple;
    if (!avg || !st->count)
        return sum;
    if (!isfinite(sum) && isfinite((double)(st->wide / (long double)st->count)))
        return (double)(st->wide / (long double)st->count);
    return sum / (double)st->count;
}

bytes aggregate_result(const term *t, const aggregate_state *st, arena *a)
{
    type_kind k = t->type->kind;
    bool avg = t->aggregate == AGG_AVG;
    switch (t->aggregate) {
    case AGG_COUNT:
    case AGG_COUNT_ROWS:
        return number_of_integer(a, st->count, TYPE_BIGINT);
    case AGG_SUM:
    case AGG_AVG:
        if (number_is_big(k))
            return big_result(t, st, a);
        if (number_is_real(k))
            return number_of_real(a, real_result(st, avg), k);
        return number_of_integer(a, (int64_t)(avg && st->count ? st->sum / st->count : st->sum), k);
    default:
        return st->best;
    }
}
