/* maintenance.c: the commands that an operator may run at any time, and corrupt files. */
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "coordinator/holdings/holdings.h"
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

/* ---- corruption ---- */

typedef struct finder {
    env *env;
    const char *folder;
    vec(char *) files;
} finder;

static void find_sstables(void *arg, const char *name)
{
    finder *f = arg;
    const char *folder = f->folder;
    char *path autofree = xprintf("%s/%s", folder, name);
    if (strstr(name, "-Data.ldb")) {
        vec_push(&f->files, xstrdup(path));
    } else if (strchr(name, '-')) {
        f->folder = path;
        env_list(f->env, path, find_sstables, f, NULL);
        f->folder = folder;
    }
}

/* Returns the path of the file, which the caller frees; NULL: there is none. */
static char *flip_bit(step *s, host *h, const space *k)
{
    char *folder autofree = xprintf("/var/ilion/data/%s", k->name);
    finder found = {sim_node_env(h->member->host), folder};
    env_list(found.env, folder, find_sstables, &found, NULL);
    const char *path = found.files.n ? found.files.p[dice_below(&s->dice, found.files.n)] : NULL;
    file *f;
    uint64_t size = 0;
    if (path && env_open(found.env, path, FILE_READ, &f, NULL) == 0) {
        file_size(f, &size, NULL);
        file_close(f);
    }
    if (!size)
        return NULL;
    uint64_t offset = dice_below(&s->dice, size);
    step_say(s, "a bit flips on %s, at %u of %u bytes of %s", h->name, (unsigned)offset,
             (unsigned)size, path);
    return sim_node_corrupt(h->member->host, path, offset, offset % 8) == 0 ? xstrdup(path) : NULL;
}

/* Verifies until the node has set the file aside. False: that has not happened for minutes. */
static bool co_fn await_healing(world *w, host *h, const space *k, const char *path)
{
    env *disk = sim_node_env(h->member->host);
    for (unsigned i = 0; i < 16 && env_exists(disk, path); i++) {
        AWAIT(w, host_serves(h));
        nodetool_run(h, "verify?keyspace=%s%s", k->name, i % 2 ? "&quick=true" : "");
        world_sleep(w, 10 * SECOND);
    }
    return !env_exists(disk, path);
}

/* Other replicas answer meanwhile. The node heals by itself, unless the operator scrubs first. */
static void co_fn corrupt(step *s)
{
    world *w = s->world;
    space *k = &w->spaces[dice_one_in(&s->dice, 4)];
    host *h = step_pick_host(s, host_is_free_member);
    if (!h || !nodetool_run(h, "flush") || !host_is_free_member(h) || h->attacked ||
        !world_tolerates_loss(w))
        return;
    char *path autofree = flip_bit(s, h, k);
    if (!path)
        return;
    w->report->faults++;
    world_note(w, "corruption");
    w->losing_data = h->reserved = true;
    w->lost_us = NEVER;
    world_sleep(w, dice_duration(&s->dice, 8 * SECOND, 64 * SECOND));
    if (dice_one_in(&s->dice, 4) || !await_healing(w, h, k, path)) {
        step_say(s, "scrub of %s on %s", k->name, h->name);
        while (!host_serves(h) || !nodetool_run(h, "scrub?keyspace=%s", k->name))
            world_sleep(w, 3 * SECOND);
    }
    step_say(s, "%s repairs what it owes", h->name);
    AWAIT(w, host_serves(h) && !holdings_refuse_any(h->member->node->coordinator));
    w->lost_us = world_now(w);
    w->losing_data = h->reserved = false;
}

const action maintenance_actions[] = {
    {"compact", 4, compact_all}, {"command", 4, run_command}, {"cleanup", 2, cleanup},
    {"rebuild", 1, rebuild},     {"repair", 3, repair},       {"toggle", 2, toggle},
    {"restart", 3, restart},     {"corrupt", 2, corrupt},     {0}};
