/* renames.c: the operator gives a data center or a rack another name, and restarts its nodes with
 * the override that the refusal names. The applications and all other work pause meanwhile.
 * Afterwards every row must be there. */
#include "base/alloc.h"
#include "tests/sim/everything/actions/actions.h"
#include "tests/sim/everything/driver.h"

#define QUIET_US (120 * SECOND) /* the longest wait for the earlier steps */

static bool is_quiet(const step *s)
{
    world *w = s->world;
    for (const step *other = w->steps; other < s; other++)
        if (other->running)
            return false;
    EACH_SPACE (w, k)
        if (k->owes_repair)
            return false;
    return !w->faults.running && !world_owes_ranges(w) && world_members_are_up(w) &&
           world_ring_is_calm(w);
}

/* The first step of the manual's procedure. While a renamed node is no replica, the others repair
 * without it and purge their tombstones. So it must have every deletion before. */
static void co_fn prepare_replicas(step *s)
{
    EACH_SPACE (s->world, k)
        space_repair(s->world, k);
    maintenance_run_everywhere(s, "cleanup");
}

/* Returns a member, or NULL if the cluster has not become quiet. */
static host *co_fn begin_rename(step *s)
{
    world *w = s->world;
    const int64_t until_us = world_now(w) + QUIET_US;
    AWAIT(w, is_quiet(s) || world_now(w) > until_us);
    if (!is_quiet(s))
        return NULL;
    w->clients_pause = true;
    for (const used_feature *u = w->features; u < w->features + w->n_features; u++)
        AWAIT(w, !u->requests);
    prepare_replicas(s);
    w->ring_changes.running++;
    world_note(w, "renamed");
    AWAIT(w, world_members_are_up(w));
    return step_pick_host(s, host_is_free_member);
}

static void co_fn end_rename(step *s)
{
    world *w = s->world;
    activity_end(w, &w->ring_changes);
    step_say(s, "the rows are read after the rename");
    world_inspect(w, CL_QUORUM, NULL, false);
    w->clients_pause = false;
}

static const char *new_name(const char *kind)
{
    static unsigned count;
    return xprintf("%s%u", kind, ++count);
}

/* Restarts the members among these hosts, all at once or one after the other. The pause at the end
 * gives a wrong cleanup its time. */
static void co_fn restart(step *s, unsigned hosts, void (*rename)(config *c, const char *name),
                          const char *name)
{
    world *w = s->world;
    const bool rolls = dice_one_in(&s->dice, 2);
    step_say(s, "its nodes restart %s", rolls ? "one after the other" : "together");
    EACH_HOST (w, h) {
        if (!(hosts & host_bit(h)))
            continue;
        h->down_until_us = NEVER;
        sim_member_stop(h->member);
        rename(h->member->config, name);
        if (!rolls || h->role != HOST_MEMBER)
            continue;
        h->down_until_us = 0;
        AWAIT(w, world_members_are_up(w));
        world_sleep(w, dice_duration(&s->dice, SECOND, 32 * SECOND));
    }
    EACH_HOST (w, h)
        h->down_until_us = 0;
    AWAIT(w, world_members_are_up(w));
    world_sleep(w, dice_duration(&s->dice, 8 * SECOND, 64 * SECOND));
}

/* ---- a data center ---- */

static void set_dc(config *c, const char *name)
{
    c->dc = name;
    c->ignore_dc = true;
}

static void co_fn alter(step *s, space *k)
{
    world *w = s->world;
    char text[100];
    QUERY(q, CL_ONE);
    k->is_being_altered = k->was_altered = true;
    step_say(s, "ALTER KEYSPACE %s WITH replication = %s", k->name,
             space_replication(w, k, text, sizeof text));
    query_insist(w, &q, "ALTER KEYSPACE %s WITH replication = %s", k->name, text);
    AWAIT(w, world_schema_agrees(w) && world_replication_is_in_force(w));
    k->is_being_altered = false;
}

static void co_fn rename_dc(step *s)
{
    world *w = s->world;
    const host *one = w->moves_replicas ? begin_rename(s) : NULL;
    unsigned hosts = 0;
    if (!one)
        return;
    const char *name = w->dc_names[one->dc] = new_name("dc");
    step_say(s, "data center %u is renamed to %s", one->dc, name);
    EACH_HOST (w, h)
        hosts |= h->dc == one->dc ? host_bit(h) : 0;
    restart(s, hosts, set_dc, name);
    EACH_SPACE (w, k)
        if (k->by_dc && k->factors[one->dc])
            alter(s, k);
    end_rename(s);
}

/* ---- a rack ---- */

static void set_rack(config *c, const char *name)
{
    c->rack = name;
    c->ignore_rack = true;
}

static void co_fn rename_rack(step *s)
{
    world *w = s->world;
    const host *one = begin_rename(s);
    unsigned hosts = 0;
    if (!one)
        return;
    const char *name = new_name("rack");
    step_say(s, "the rack of %s is renamed to %s", one->name, name);
    EACH_HOST (w, h)
        hosts |= h->dc == one->dc && h->rack == one->rack ? host_bit(h) : 0;
    restart(s, hosts, set_rack, name);
    end_rename(s);
}

/* Of the runs with HAZARD_RENAMES. */
const action rename_actions[] = {{"rename-dc", 6, rename_dc, .runs_alone = true},
                                 {"rename-rack", 4, rename_rack, .runs_alone = true},
                                 {0}};
