/* twins.c: both sides of a partition create one keyspace with different replication factors. One
 * definition wins, and the rows that the first side has acknowledged must follow it. */
#include "tests/sim/everything/actions/actions.h"
#include "tests/sim/everything/features/features.h"

enum { ROWS = 40 };

static bool is_in_use;

static bool co_fn create_keyspace(world *w, host *via, unsigned factor)
{
    QUERY(q, CL_ONE, via, .may_be_invalid = true);
    return query_run(w, &q,
                     "CREATE KEYSPACE twins WITH replication = {'class': 'SimpleStrategy', "
                     "'replication_factor': %u}",
                     factor);
}

/* Returns a bit for each row that was acknowledged. */
static uint64_t co_fn fill(world *w, host *via)
{
    uint64_t rows = 0;
    QUERY(q, CL_QUORUM, via, .may_be_invalid = true, .timeout_us = SECOND / 2);
    if (!query_run(w, &q, "CREATE TABLE twins.t (k int PRIMARY KEY)"))
        return 0;
    for (unsigned k = 0; k < ROWS; k++)
        rows |= (uint64_t)query_run(w, &q, "INSERT INTO twins.t (k) VALUES (%u)", k) << k;
    return rows;
}

/* Returns those of the rows that a read does not find. */
static uint64_t co_fn find_missing(world *w, uint64_t rows)
{
    QUERY(q, CL_QUORUM, .may_be_invalid = true);
    const bool is_read = query_run(w, &q, "SELECT k FROM twins.t");
    for (size_t r = 0; is_read && r < q.rows.n_rows; r++)
        rows &= ~(UINT64_C(1) << query_number(&q, r, 0));
    return rows;
}

/* The rows move when the ring is calm and their owners are up. */
static void co_fn check(world *w, uint64_t rows, int64_t begin_us)
{
    for (int64_t since_us = world_now(w);; world_sleep(w, 2 * SECOND)) {
        const uint64_t missing = find_missing(w, rows);
        const bool is_promised =
            !w->losing_data && w->lost_us < begin_us && world_count_members(w, DCS) > 1;
        if (!missing || !is_promised) {
            world_checks(w, is_promised);
            return;
        }
        if (w->faults.running || !world_ring_is_calm(w) || !world_members_are_up(w))
            since_us = world_now(w);
        if (world_now(w) > since_us + 120 * SECOND)
            world_fail(w, "lost-write", "row %d of twins.t is missing", __builtin_ctzll(missing));
    }
}

static void co_fn create_twins(step *s)
{
    world *w = s->world;
    host *first = step_pick_host(s, host_is_free_member);
    host *second = step_pick_host(s, host_is_free_member);
    const unsigned others = ~(1u << (second ? second->member->index : 0));
    const bool isolates_first = dice_one_in(&s->dice, 2), raises = !dice_one_in(&s->dice, 3);
    const int64_t begin_us = world_now(w);
    if (first == second || is_in_use || !w->moves_replicas)
        return;
    const unsigned side = isolates_first ? 1u << first->member->index : others;
    is_in_use = true;
    step_say(s, "%s and %s are cut off from each other, and both create the keyspace twins",
             first->name, second->name);
    world_note(w, "cut");
    w->faults.running++;
    faults_change_cuts(w, side, ~side, 1);
    faults_change_cuts(w, ~side, side, 1);
    world_sleep(w, 25 * SECOND); /* until the failure detectors have noticed */
    const uint64_t rows = create_keyspace(w, first, raises ? 1 : 3) ? fill(w, first) : 0;
    create_keyspace(w, second, raises ? 3 : 1);
    faults_change_cuts(w, side, ~side, -1);
    faults_change_cuts(w, ~side, side, -1);
    activity_end(w, &w->faults);
    AWAIT(w, world_schema_agrees(w));
    check(w, rows, begin_us);
    QUERY(q, CL_ONE);
    query_insist(w, &q, "DROP KEYSPACE IF EXISTS twins");
}

static const action actions[] = {{"twins", 6, create_twins}, {0}};

const feature feature_twins = {"twins", 15, .actions = actions};
