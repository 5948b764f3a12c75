/* replication.c: the procedures of docs/operate/data-centers.md. */
#include "base/alloc.h"
#include "base/must.h"
#include "tests/sim/everything/actions/actions.h"
#include "tests/sim/everything/driver.h"

static space *pick_space(step *s)
{
    return &s->world->spaces[dice_one_in(&s->dice, 6)];
}

/* Statements of two operators could arrive in either order. */
static bool may_alter(const world *w, const space *k)
{
    return !k->is_being_altered && !k->disturbances &&
           (w->moves_replicas || (!w->losing_data && !k->owes_repair));
}

/* Repeats the statement until a node takes it. That node may be cut off, so a later statement waits
 * until all nodes have this one, unless it goes through the same node. */
static host *co_fn alter(step *s, space *k, unsigned dc, unsigned factor, host *via)
{
    world *w = s->world;
    char text[100];
    QUERY(q, CL_ONE, via, .may_be_invalid = true); /* a node may not know the new data center yet */
    world_note(w, factor < k->factors[dc] ? "lowered" : "raised");
    k->is_being_altered = k->was_altered = true;
    k->was_single |= space_replicas(k) < 2;
    k->factors[dc] = factor;
    k->was_single |= space_replicas(k) < 2;
    step_say(s, "ALTER KEYSPACE %s WITH replication = %s", k->name,
             space_replication(w, k, text, sizeof text));
    while (!query_run(w, &q, "ALTER KEYSPACE %s WITH replication = %s", k->name, text)) {
        AWAIT(w, !q.via || !q.via->attacked); /* a paused node would run it after later ones */
        q.via = NULL;
        world_sleep(w, SECOND);
        AWAIT(w, !via || world_schema_agrees(w));
    }
    return q.via;
}

static void co_fn await_in_force(step *s, space *k)
{
    step_say(s, "the operator waits for the replication of %s", k->name);
    AWAIT(s->world, world_schema_agrees(s->world) && world_replication_is_in_force(s->world));
    step_say(s, "the replication of %s is in force", k->name);
    k->is_being_altered = k->was_single = false;
}

/* With auto_replication_change off, the new replicas are empty until a repair. */
static void co_fn raise_by_hand(step *s, space *k, unsigned dc, unsigned factor)
{
    world *w = s->world;
    space_begin_disturbance(w, k, true);
    const bool adds_dc = !k->factors[dc];
    alter(s, k, dc, factor, NULL);
    await_in_force(s, k);
    if (activity_ran_since(&w->ring_changes, 1))
        k->uncleaned_us = world_now(w);
    char *source autofree = xprintf("datacenter=%s", w->dc_names[0]);
    EACH_HOST (w, h)
        if (adds_dc && h->dc == dc && h->role == HOST_MEMBER)
            maintenance_rebuild(s, h, source);
    space_end_disturbance(w, k);
    if (s->gives_up)
        return;
    step_say(s, "repair of %s on all nodes", k->name);
    space_repair(w, k);
}

/* Scripts that were written for Cassandra go on with these commands at once. */
static void co_fn run_habit(step *s)
{
    static const char *const habits[] = {"cleanup", "rebuild"};
    const uint64_t choice = dice_below(&s->dice, 4 * ARRAY_LEN(habits));
    if (choice >= ARRAY_LEN(habits) || s->world->losing_data)
        return;
    s->world->rebuilds.running++;
    maintenance_run_everywhere(s, habits[choice]);
    activity_end(s->world, &s->world->rebuilds);
}

static void co_fn change_replication(step *s, space *k, unsigned dc, unsigned factor)
{
    world *w = s->world;
    const unsigned before = k->factors[dc];
    if (!w->moves_replicas) {
        if (factor > before)
            raise_by_hand(s, k, dc, factor);
        return;
    }
    host *via = alter(s, k, dc, factor, NULL);
    if (dice_one_in(&s->dice, 3)) { /* the operator regrets it */
        step_await_moment(s);
        if (before <= world_count_members(w, k->by_dc ? dc : DCS))
            alter(s, k, dc, before, via);
    }
    run_habit(s);
    await_in_force(s, k);
}

static void co_fn change_factor(step *s)
{
    world *w = s->world;
    space *k = pick_space(s);
    unsigned dc = k->by_dc ? (unsigned)dice_below(&s->dice, w->n_dcs) : 0;
    /* Only a change between 2 and 3 can end while a replica is down. */
    const bool has_outage = w->moves_replicas && dice_one_in(&s->dice, 3);
    const unsigned factor = has_outage && k->factors[dc] > 1
                                ? 5 - k->factors[dc]
                                : 1 + (unsigned)dice_below(&s->dice, 3);
    if (!may_alter(w, k) || !k->factors[dc] || factor == k->factors[dc] ||
        factor > world_count_members(w, k->by_dc ? dc : DCS))
        return;
    if (has_outage)
        faults_start_outage(s);
    change_replication(s, k, dc, factor);
}

static bool is_spare_in_second_dc(const host *h)
{
    return host_is_spare(h) && h->dc == 1;
}

static void co_fn add_dc(step *s)
{
    world *w = s->world;
    space *k = pick_space(s);
    s->gives_up = false;
    for (uint64_t n = 1 + dice_below(&s->dice, 2); k->by_dc && world_count_members(w, 1) < n;) {
        host *h = step_pick_host(s, is_spare_in_second_dc);
        if (!h)
            break;
        topology_join(s, h);
    }
    unsigned nodes = world_count_members(w, 1);
    if (k->by_dc && nodes && !k->factors[1] && may_alter(w, k))
        change_replication(s, k, 1, nodes < 3 ? nodes : 3);
}

static void co_fn drop_dc(step *s)
{
    space *k = pick_space(s);
    if (k->factors[0] && k->factors[1] && may_alter(s->world, k))
        change_replication(s, k, 1, 0);
}

const action factor_actions[] = {{"change-factor", 10, change_factor}, {0}};
const action dc_actions[] = {{"add-dc", 6, add_dc}, {"drop-dc", 3, drop_dc}, {0}};
