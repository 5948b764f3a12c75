/* replication.c: the procedures of docs/operate/data-centers.md. */
#include "tests/sim/everything/actions/actions.h"
#include "tests/sim/everything/driver.h"

static space *pick_space(step *s)
{
    return &s->world->spaces[dice_one_in(&s->dice, 6)];
}

/* It waits for the nodes that are down, as a careful operator does. */
static void co_fn alter(step *s, space *k, unsigned dc, unsigned factor)
{
    world *w = s->world;
    char text[100];
    QUERY(q, CL_ONE, .may_be_invalid = true); /* a node may not know the new data center yet */
    world_note(w, factor < k->factors[dc] ? "lowered" : "raised");
    world_note(w, w->trusts_alter ? "trusted-alter" : "excused-alter");
    k->factors[dc] = factor;
    space_begin_disturbance(w, k, !w->trusts_alter);
    step_say(s, "ALTER KEYSPACE %s WITH replication = %s", k->name,
             space_replication(k, text, sizeof text));
    while (!query_run(w, &q, "ALTER KEYSPACE %s WITH replication = %s", k->name, text)) {
        q.via = NULL;
        world_sleep(w, SECOND);
    }
    AWAIT(w, world_schema_agrees(w));
}

static void co_fn change_factor(step *s)
{
    world *w = s->world;
    space *k = pick_space(s);
    unsigned dc = k->by_dc ? (unsigned)dice_below(&s->dice, w->n_dcs) : 0;
    unsigned factor = 1 + (unsigned)dice_below(&s->dice, 3), before = k->factors[dc];
    if (k->disturbances || w->losing_data || !before || factor == before ||
        factor > world_count_members(w, k->by_dc ? dc : DCS))
        return;
    alter(s, k, dc, factor);
    if (factor > before && dice_one_in(&s->dice, 2)) { /* the operator regrets the load */
        world_await_stream(w, 40 * SECOND);
        space_end_disturbance(w, k);
        alter(s, k, dc, before);
    }
    space_end_disturbance(w, k);
    if (s->gives_up)
        return;
    if (factor < before && dice_one_in(&s->dice, 4))
        maintenance_run_everywhere(s, "cleanup");
    step_say(s, "repair of %s on all nodes", k->name);
    space_repair(w, k);
}

static bool is_spare_in_second_dc(const host *h)
{
    return host_is_spare(h) && h->dc == 1;
}

/* ilion-cluster add prints the steps without the repair. */
static void co_fn add_dc(step *s)
{
    world *w = s->world;
    space *k = pick_space(s);
    bool repairs = dice_one_in(&s->dice, 3);
    s->gives_up = false;
    for (uint64_t n = 1 + dice_below(&s->dice, 2); k->by_dc && world_count_members(w, 1) < n;) {
        host *h = step_pick_host(s, is_spare_in_second_dc);
        if (!h)
            break;
        topology_join(s, h);
    }
    unsigned nodes = world_count_members(w, 1);
    if (!k->by_dc || !nodes || k->factors[1] || k->owes_repair || w->losing_data)
        return;
    alter(s, k, 1, nodes < 3 ? nodes : 3);
    EACH_HOST (w, h)
        if (h->dc == 1 && h->role == HOST_MEMBER)
            maintenance_rebuild(s, h, "datacenter=0");
    space_end_disturbance(w, k);
    if (repairs) {
        step_say(s, "repair of %s on all nodes", k->name);
        space_repair(w, k);
    } else if (k->promised_us == NEVER && !k->disturbances) {
        step_say(s, "clients use the new data center without a repair");
        world_note(w, "rebuilt-only");
        k->promised_us = world_now(w);
    }
}

static void co_fn drop_dc(step *s)
{
    world *w = s->world;
    space *k = pick_space(s);
    if (!k->factors[0] || !k->factors[1] || k->owes_repair || w->losing_data)
        return;
    alter(s, k, 1, 0);
    space_end_disturbance(w, k);
    step_say(s, "repair of %s on all nodes", k->name);
    space_repair(w, k);
}

const action factor_actions[] = {{"change-factor", 10, change_factor}, {0}};
const action dc_actions[] = {{"add-dc", 6, add_dc}, {"drop-dc", 3, drop_dc}, {0}};
