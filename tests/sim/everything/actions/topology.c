/* topology.c: the ring changes of docs/operate/topology.md. */
#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/everything/actions/actions.h"
#include "tests/sim/everything/nodetool.h"

static void begin_change(host *h)
{
    h->reserved = true;
    h->world->ring_changes.running++;
}

void topology_end_change(host *h)
{
    h->reserved = false;
    activity_end(h->world, &h->world->ring_changes);
}

/* Whether a member has it as a normal node, as `nodetool status` shows. */
static bool is_in_ring(const host *h)
{
    EACH_HOST (h->world, other) {
        const ring *r = other != h && host_serves(other) ? host_ring(other) : NULL;
        for (unsigned i = 0; r && i < r->n_endpoints; i++)
            if (r->endpoints[i].placed && !strcmp(r->endpoints[i].address, h->member->address))
                return true;
    }
    return false;
}

/* Waits until the others have ended a change whose node was killed. False: not by then. */
static bool co_fn await_outcome(world *w, int64_t until_us)
{
    world_sleep(w, 3 * SECOND);
    AWAIT(w, (world_schema_agrees(w) && world_ring_is_calm(w)) || world_now(w) > until_us);
    return world_now(w) <= until_us;
}

/* A command that was repeated at once could keep a needed removal from ever starting. */
static void co_fn back_off(step *s)
{
    world_sleep(s->world, dice_duration(&s->dice, 2 * SECOND, 32 * SECOND));
}

/* ---- joining ---- */

/* The host keeps what it has streamed, unless it is wiped. False: it is not in the ring. */
static bool co_fn interrupt_join(step *s, host *h)
{
    step_await_moment(s);
    if (host_serves(h))
        return true;
    step_say(s, "the operator gives up the join, and kills %s", h->name);
    host_kill(h);
    /* The others may lack a majority without it. */
    h->enabled = !await_outcome(s->world, world_now(s->world) + 120 * SECOND) || is_in_ring(h);
    if (!h->enabled && dice_one_in(&s->dice, 2))
        host_wipe(h);
    else if (!h->enabled)
        world_note(s->world, "kept-failed-join");
    return h->enabled;
}

bool co_fn topology_join(step *s, host *h)
{
    step_say(s, "%s joins data center %u", h->name, h->dc);
    world_note(s->world, "join");
    begin_change(h);
    host_install(h);
    bool joins = !s->gives_up || interrupt_join(s, h);
    AWAIT(s->world, !joins || host_serves(h));
    h->role = joins ? HOST_MEMBER : HOST_SPARE;
    step_say(s, "%s has %s", h->name, joins ? "joined" : "not joined");
    topology_end_change(h);
    return joins;
}

static void co_fn join(step *s)
{
    host *h = step_pick_host(s, host_is_spare);
    if (h)
        topology_join(s, h);
}

/* Then the operator does what the log advises. */
static void co_fn join_without_streaming(step *s)
{
    world *w = s->world;
    host *h = step_pick_host(s, host_is_spare);
    if (!h || !dice_one_in(&s->dice, 4) || w->losing_data || w->inspects_copy ||
        w->ring_changes.running || w->cleanups)
        return;
    host_wipe(h);
    h->reserved = true;
    world_begin_loss(h);
    world_note(w, "unstreamed");
    EACH_SPACE (w, k)
        space_begin_disturbance(w, k, true);
    step_say(s, "%s is configured not to bootstrap", h->name);
    h->member->config->auto_bootstrap = s->gives_up = false;
    topology_join(s, h);
    h->reserved = true;
    w->lost_us = world_now(w);
    AWAIT(w, world_schema_agrees(w));
    maintenance_rebuild(s, h, "");
    maintenance_run_everywhere(s, "cleanup");
    h->reserved = false;
    EACH_SPACE (w, k)
        space_end_disturbance(w, k);
    EACH_SPACE (w, k)
        space_repair(w, k);
    world_end_loss(h);
}

/* ---- leaving ---- */

bool topology_may_leave(const host *h)
{
    world *w = h->world;
    EACH_SPACE (w, k)
        if (k->disturbances || (k->by_dc ? world_count_members(w, h->dc) <= k->factors[h->dc]
                                         : world_count_members(w, DCS) <= k->factors[0]))
            return false;
    return host_is_free_member(h) && !w->inspects_copy &&
           world_count_members(w, DCS) > w->role_replicas;
}

static bool has_left(const host *h)
{
    return h->has_left ||
           (host_is_alive(h) && node_get_state(h->member->process) == NODE_DECOMMISSIONED);
}

static void co_fn retire_host(step *s, host *h)
{
    world *w = s->world;
    step_say(s, "%s has left the ring", h->name);
    h->enabled = false;
    sim_member_stop(h->member);
    AWAIT(w, !h->attacked && !(host_is_alive(h) && h->member->stopping) && !is_in_ring(h));
    host_wipe(h);
}

typedef struct interruption {
    step *step;
    host *host;
    bool is_over;
} interruption;

static void co_fn interrupt_main(void *arg)
{
    interruption *i = arg;
    step_await_moment(i->step);
    step_say(i->step, "the operator gives up, and kills %s, which restarts", i->host->name);
    sim_member_crash(i->host->member, SIM_KILL);
    i->is_over = true;
}

/* Starts a command, kills the node while it may be running, and waits for what comes of it. */
static void co_fn run_half_way(step *s, host *h, const char *command)
{
    interruption i = {s, h};
    env_spawn(s->world->env, interrupt_main, &i);
    nodetool_run(h, "%s", command);
    AWAIT(s->world, i.is_over);
    await_outcome(s->world, NEVER);
}

static void co_fn decommission_host(step *s, host *h)
{
    world *w = s->world;
    step_say(s, "decommission on %s", h->name);
    world_note(w, "decommission");
    begin_change(h);
    h->role = HOST_LEAVING;
    if (s->gives_up)
        run_half_way(s, h, "decommission?force=true");
    while (!s->gives_up && !nodetool_run(h, "decommission?force=true") && !has_left(h))
        back_off(s);
    if (s->gives_up && is_in_ring(h)) {
        step_say(s, "%s stays in the ring", h->name);
        world_note(w, "failed-decommission");
        h->role = HOST_MEMBER;
    } else {
        retire_host(s, h);
    }
    topology_end_change(h);
}

/* An operator who has given up often tries again later. */
static void co_fn decommission(step *s)
{
    host *h = step_pick_host(s, topology_may_leave);
    if (!h)
        return;
    decommission_host(s, h);
    if (h->role != HOST_MEMBER || dice_one_in(&s->dice, 3))
        return;
    s->gives_up = false;
    world_sleep(s->world, dice_duration(&s->dice, 8 * SECOND, 64 * SECOND));
    if (topology_may_leave(h))
        decommission_host(s, h);
}

static void co_fn move(step *s)
{
    world *w = s->world;
    char command[64];
    host *h = step_pick_host(s, host_is_free_member);
    if (!h || w->cluster->options.num_tokens > 1)
        return;
    world_note(w, "move");
    begin_change(h);
    for (unsigned tries = 0;; tries++, back_off(s)) {
        snprintf(command, sizeof command, "move?token=%" PRId64, (int64_t)random_next(&s->dice));
        if (!tries)
            step_say(s, "%s on %s", command, h->name);
        if (s->gives_up)
            run_half_way(s, h, command);
        if (s->gives_up || nodetool_run(h, "%s", command))
            break;
    }
    step_say(s, "the move of %s is over", h->name);
    topology_end_change(h);
}

/* ---- dead nodes ---- */

void topology_lose_host(step *s, host *h, const char *remedy)
{
    world *w = s->world;
    step_say(s, "%s dies for good, and is %s", h->name, remedy);
    world_note(w, remedy);
    begin_change(h);
    host_kill(h);
    h->role = HOST_LEAVING;
    world_begin_loss(h);
    w->lost_us = world_now(w);
}

static bool is_serving_member(const host *h)
{
    return h->role == HOST_MEMBER && host_serves(h);
}

void co_fn topology_remove(step *s, host *h)
{
    world *w = s->world;
    char id[UUID_TEXT];
    uuid_format(h->member->node->host_id, id);
    topology_lose_host(s, h, "removed");
    for (bool removed = false; !removed;) {
        world_sleep(w, 3 * SECOND);
        host *via = step_pick_host(s, is_serving_member);
        removed = via && (nodetool_run(via, "removenode?host_id=%s", id) ||
                          (world_schema_agrees(w) && world_ring_is_calm(w) && !is_in_ring(h)));
    }
    world_end_loss(h);
    retire_host(s, h);
    topology_end_change(h);
}

static void co_fn remove_dead(step *s)
{
    host *h = step_pick_host(s, topology_may_leave);
    if (h && world_tolerates_loss(s->world))
        topology_remove(s, h);
}

/* In place of a replacement, also where no other member can take the ranges over. */
static void co_fn remove_and_join(step *s)
{
    world *w = s->world;
    w->in_focus = NULL; /* a node that has just missed writes should often stay */
    host *h = step_pick_host(s, host_is_free_member);
    if (!h || !world_tolerates_loss(w) || w->n_dcs > 1 || world_count_members(w, DCS) < 3 ||
        w->ring_changes.running)
        return;
    w->lacks_nodes = true;
    s->gives_up = false;
    topology_remove(s, h);
    topology_join(s, h);
    w->lacks_nodes = false;
}

static host *find_spare_in(world *w, unsigned dc)
{
    EACH_HOST (w, h)
        if (host_is_spare(h) && h->dc == dc)
            return h;
    return NULL;
}

void co_fn topology_replace(step *s, host *dead)
{
    world *w = s->world;
    host *spare = find_spare_in(w, dead->dc), *h = spare && dice_one_in(&s->dice, 2) ? spare : dead;
    topology_lose_host(s, dead, "replaced");
    h->reserved = true;
    world_sleep(w, dice_duration(&s->dice, SECOND / 4, 32 * SECOND));
    step_say(s, "%s starts with an empty disk to replace %s", h->name, dead->name);
    host_wipe(h);
    h->member->config->replace_address_first_boot = dead->member->address;
    host_install(h);
    AWAIT(w, host_serves(h));
    step_say(s, "%s has replaced %s", h->name, dead->name);
    h->role = HOST_MEMBER;
    h->reserved = false;
    world_end_loss(dead);
    if (h != dead)
        retire_host(s, dead);
    topology_end_change(dead);
}

static void co_fn replace_dead(step *s)
{
    host *dead = step_pick_host(s, host_is_free_member);
    if (dead && !dead->attacked && world_tolerates_loss(s->world))
        topology_replace(s, dead);
}

const action topology_actions[] = {{"join", 8, join},
                                   {"unstreamed-join", 1, join_without_streaming},
                                   {"decommission", 6, decommission},
                                   {"move", 3, move},
                                   {"removenode", 5, remove_dead},
                                   {"remove-and-join", 3, remove_and_join},
                                   {"replace", 4, replace_dead},
                                   {0}};
