/* maintenance.c: the commands that an operator may run at any time. */
#include "base/must.h"
#include "tests/sim/everything/actions/actions.h"
#include "tests/sim/everything/nodetool.h"

void co_fn maintenance_run_everywhere(step *s, const char *command)
{
    bool is_cleanup = !strcmp(command, "cleanup");
    step_say(s, "%s on all nodes", command);
    s->world->cleanups += is_cleanup;
    EACH_HOST (s->world, h)
        if (host_has_port(h))
            nodetool_run(h, "%s", command);
    s->world->cleanups -= is_cleanup;
    if (is_cleanup && !s->world->ring_changes.running)
        world_note(s->world, "cleanup");
}

static bool co_fn try_rebuild(step *s, host *h, const char *parameters)
{
    world *w = s->world;
    step_say(s, "rebuild on %s %s", h->name, parameters);
    w->rebuilds.running++;
    bool done = nodetool_run(h, "rebuild?%s", parameters);
    activity_end(w, &w->rebuilds);
    return done;
}

void co_fn maintenance_rebuild(step *s, host *h, const char *parameters)
{
    while (h->role == HOST_MEMBER && !try_rebuild(s, h, parameters))
        world_sleep(s->world, 10 * SECOND);
}

/* ---- single commands ---- */

static void co_fn compact_all(step *s)
{
    maintenance_run_everywhere(s, "flush");
    maintenance_run_everywhere(s, "compact");
}

static void co_fn run_command(step *s)
{
    static const char *const commands[] = {"flush",
                                           "compact",
                                           "compact?split_output=true",
                                           "garbagecollect",
                                           "garbagecollect?granularity=CELL",
                                           "upgradesstables?all=true",
                                           "verify?extended=true",
                                           "snapshot?tag=by-hand&ttl=1m",
                                           "snapshot/clear?all=true",
                                           "compaction/stop",
                                           "hints/truncate",
                                           "repair/cancel",
                                           "bootstrap/resume",
                                           "rowcache/clear"};
    const char *command = commands[dice_below(&s->dice, ARRAY_LEN(commands))];
    host *h = step_pick_host(s, host_has_port);
    if (!h)
        return;
    step_say(s, "%s on %s", command, h->name);
    nodetool_run(h, "%s", command);
}

/* Beside a node that has not streamed, the manual warns against it. */
static void co_fn cleanup(step *s)
{
    if (!s->world->losing_data)
        maintenance_run_everywhere(s, "cleanup");
}

static void co_fn rebuild(step *s)
{
    host *h = step_pick_host(s, host_is_free_member);
    if (h)
        try_rebuild(s, h, "");
}

static void co_fn repair(step *s)
{
    static const char *const options[] = {"",
                                          "&primary_range=true",
                                          "&force=true",
                                          "&local=true",
                                          "&parallelism=sequential",
                                          "&threads=4",
                                          "&preview=true"};
    const char *option = options[dice_below(&s->dice, ARRAY_LEN(options))];
    const space *k = &s->world->spaces[dice_below(&s->dice, SPACES)];
    host *h = step_pick_host(s, host_has_port);
    if (!h)
        return;
    step_say(s, "repair of %s%s on %s", k->name, option, h->name);
    nodetool_repair(h, "keyspace=%s%s", k->name, option);
}

/* ---- switching things off for a while ---- */

static void co_fn toggle(step *s)
{
    static const char *const pairs[][2] = {{"gossip/disable", "gossip/enable"},
                                           {"hints/pause", "hints/resume"},
                                           {"hints/disable", "hints/enable"},
                                           {"compaction/disable", "compaction/enable"}};
    world *w = s->world;
    const char *const *pair = pairs[dice_below(&s->dice, ARRAY_LEN(pairs))];
    int64_t us = dice_duration(&s->dice, SECOND, 64 * SECOND);
    host *h = step_pick_host(s, host_is_free_member);
    if (!h)
        return;
    unsigned life = h->member->life;
    step_say(s, "%s on %s, and %s after %.1f s", pair[0], h->name, pair[1], (double)us / SECOND);
    nodetool_run(h, "%s", pair[0]);
    world_sleep(w, us);
    while (host_serves(h) && h->member->life == life && !nodetool_run(h, "%s", pair[1]))
        world_sleep(w, 3 * SECOND);
}

static void co_fn restart(step *s)
{
    bool drains = dice_one_in(&s->dice, 3);
    host *h = step_pick_host(s, host_has_port);
    if (!h)
        return;
    step_say(s, "%s is %s and restarted", h->name, drains ? "drained" : "stopped");
    if (drains)
        nodetool_run(h, "drain");
    h->down_until_us = world_now(s->world) + dice_duration(&s->dice, SECOND / 4, 32 * SECOND);
    sim_member_stop(h->member);
}

static void co_fn lapse(step *s)
{
    world *w = s->world;
    host *h = step_pick_host(s, host_is_free_member);
    if (!h)
        return;
    step_say(s, "%s is down for 6 s, and its hints are deleted", h->name);
    h->down_until_us = world_now(w) + 6 * SECOND;
    sim_member_stop(h->member);
    world_sleep(w, 5 * SECOND);
    EACH_HOST (w, other)
        if (host_serves(other))
            nodetool_run(other, "hints/truncate");
}

const action action_lapse = {"lapse", .run = lapse};

const action maintenance_actions[] = {{"compact", 4, compact_all}, {"command", 4, run_command},
                                      {"cleanup", 2, cleanup},     {"rebuild", 1, rebuild},
                                      {"repair", 3, repair},       {"toggle", 2, toggle},
                                      {"restart", 3, restart},     {0}};
