/* counters.c: each increment of a counter is another power of two, so its value shows exactly which
 * increments it has. */
#include <inttypes.h>

#include "base/vec.h"
#include "tests/sim/everything/features/features.h"

/* An increment that is counted twice carries into an unused bit. */
enum { INCREMENTS_PER_COUNTER = 20, BITS_PER_INCREMENT = 3 };

typedef struct increment {
    int64_t begin_us; /* NEVER: it was refused */
    int64_t acknowledged_us;
} increment;

static vec(increment) increments;

static void co_fn create(world *w, space *k, random_state *dice)
{
    char options[TABLE_OPTIONS_TEXT];
    QUERY(q, CL_ONE);
    query_insist(w, &q, "CREATE TABLE IF NOT EXISTS %s.counters (k int PRIMARY KEY, n counter) %s",
                 k->name, draw_table_options(dice, options, sizeof options));
}

static uint64_t amount_of(size_t n)
{
    return UINT64_C(1) << BITS_PER_INCREMENT * (n % INCREMENTS_PER_COUNTER);
}

static void co_fn check_counter(world *w, const sim_query *read, const inspection *i, size_t key)
{
    uint64_t value = 0, least = 0, most = 0;
    for (size_t r = 0; r < read->rows.n_rows; r++)
        if ((size_t)query_number(read, r, 0) == key)
            value = (uint64_t)query_number(read, r, 1);
    for (size_t n = key * INCREMENTS_PER_COUNTER;
         n < increments.n && n / INCREMENTS_PER_COUNTER == key; n++) {
        least |= increments.p[n].acknowledged_us < read->begin_us ? amount_of(n) : 0;
        most |= increments.p[n].begin_us <= read->end_us ? amount_of(n) : 0;
    }
    if (value & ~most || least & ~value)
        world_fail(w, value & ~most && !(i && i->to_us) ? "invented-value" : symptom_of_missing(i),
                   "counter %zu is %#" PRIo64 " through %s at %.3f s; %#" PRIo64
                   " was acknowledged, and %#" PRIo64 " was sent",
                   key, value, read->via->name, (double)read->end_us / SECOND, least, most);
}

static void co_fn inspect(world *w, const space *k, const inspection *i)
{
    (void)k;
    QUERY(q, i->cl, i->via);
    query_insist(w, &q, "SELECT k, n FROM %s.counters", i->keyspace);
    query_date_copy(&q, i);
    for (size_t key = 0; key * INCREMENTS_PER_COUNTER < increments.n; key++)
        check_counter(w, &q, i, key);
}

static void co_fn send_request(world *w, space *k)
{
    QUERY(q, CL_QUORUM);
    size_t n = increments.n, key = n / INCREMENTS_PER_COUNTER;
    if (world_choose(w, 4) == 0) {
        key = world_choose(w, 2) ? key : world_choose(w, (unsigned)key + 1);
        if (query_run(w, &q, "SELECT k, n FROM %s.counters WHERE k = %zu", k->name, key) &&
            world_checks(w, space_promises(k, q.begin_us)))
            check_counter(w, &q, NULL, key);
        return;
    }
    vec_push(&increments, (increment){world_now(w), NEVER});
    if (query_run(w, &q, "UPDATE %s.counters SET n = n + %" PRIu64 " WHERE k = %zu", k->name,
                  amount_of(n), key))
        increments.p[n].acknowledged_us = q.end_us;
    if (q.outcome == QUERY_NOT_APPLIED)
        increments.p[n].begin_us = NEVER;
}

const feature feature_counters = {"counters",           35,
                                  .create = create,     .request = send_request,
                                  .gap_us = SECOND / 3, .hazards = HAZARD_RENAMES,
                                  .inspect = inspect};
