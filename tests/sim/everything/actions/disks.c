/* disks.c: one replica loses data on its disk, and the operator follows the messages. */
#include <stdlib.h>

#include "base/alloc.h"
#include "tests/sim/disk_files.h"
#include "tests/sim/everything/actions/actions.h"
#include "tests/sim/everything/nodetool.h"

#define DATA "/var/ilion/data"
#define DATA_COPY "/var/ilion/copy"

static bool may_lose_data(const host *h)
{
    return host_is_free_member(h) && !h->attacked && world_tolerates_loss(h->world);
}

static void begin_loss(host *h, const char *circumstance)
{
    world *w = h->world;
    w->report->faults++;
    world_note(w, circumstance);
    world_begin_loss(h);
    h->is_damaged = h->reserved = true;
    w->lost_us = NEVER;
}

/* A node that refuses to start is replaced, as its message says. */
static void co_fn await_recovery(step *s, host *h)
{
    world *w = s->world;
    step_say(s, "%s repairs what it owes", h->name);
    AWAIT(w, h->is_refused || (host_serves(h) && !host_owed_causes(h)));
    w->lost_us = world_now(w);
    h->is_damaged = false;
    if (h->is_refused)
        topology_replace(s, h);
    h->reserved = false;
    world_end_loss(h);
}

/* Flips a bit among the first bytes of a file. Returns its path, which the caller frees; NULL:
 * there is no such file. */
static char *flip_bit(step *s, host *h, const char *directory, const char *part, uint64_t within)
{
    sim_node *n = h->member->host;
    sim_paths files = sim_find_files(n, directory, part);
    char *path = NULL;
    for (size_t i = 0, seen = 0; i < files.n; i++)
        if (!strstr(files.p[i], "/snapshots/") && !strstr(files.p[i], "/corrupt/") &&
            sim_file_size(n, files.p[i]) && dice_one_in(&s->dice, ++seen))
            path = files.p[i];
    if (path) {
        const uint64_t size = sim_file_size(n, path);
        const uint64_t offset = dice_below(&s->dice, size < within ? size : within);
        step_say(s, "a bit flips on %s, at %u of %u bytes of %s", h->name, (unsigned)offset,
                 (unsigned)size, path);
        path = sim_node_corrupt(n, path, offset, offset % 8) == 0 ? xstrdup(path) : NULL;
    }
    sim_paths_done(&files);
    return path;
}

/* ---- SSTables ---- */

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

/* Such a replica is no sound source, so a healing may have to keep the rows that the purgeable
 * tombstones of a corrupt block have deleted. */
static bool any_replica_is_incomplete(world *w)
{
    EACH_HOST (w, h)
        for (unsigned i = 0; host_serves(h) && i < host_ring(h)->n_endpoints; i++)
            if (endpoint_may_lack_rows(&host_ring(h)->endpoints[i]))
                return true;
    return false;
}

/* Other replicas answer meanwhile. The node heals by itself, unless the operator scrubs first. */
static void co_fn corrupt_sstable(step *s)
{
    world *w = s->world;
    space *k = &w->spaces[dice_one_in(&s->dice, 4)];
    host *h = step_pick_host(s, host_is_free_member);
    if (!h || !nodetool_run(h, "flush") || !may_lose_data(h))
        return;
    char *directory autofree = xprintf(DATA "/%s", k->name);
    char *path autofree = flip_bit(s, h, directory, "-Data.ldb", UINT64_MAX);
    if (!path)
        return;
    if (any_replica_is_incomplete(w))
        w->tombstones_lost_us = world_now(w);
    begin_loss(h, "corruption");
    world_sleep(w, dice_duration(&s->dice, 8 * SECOND, 64 * SECOND));
    if (dice_one_in(&s->dice, 4) || !await_healing(w, h, k, path)) {
        step_say(s, "scrub of %s on %s", k->name, h->name);
        while (!host_serves(h) || !nodetool_run(h, "scrub?keyspace=%s", k->name))
            world_sleep(w, 3 * SECOND);
    }
    await_recovery(s, h);
}

/* ---- the commit log ---- */

/* hosts.c moves the segment away if the node asks for that. */
static void co_fn corrupt_log(step *s)
{
    host *h = step_pick_host(s, may_lose_data);
    if (!h)
        return;
    sim_member_crash(h->member, SIM_KILL);
    free(flip_bit(s, h, "/var/ilion/commitlog", "/CommitLog-", 20000));
    begin_loss(h, "damaged-log");
    s->world->tombstones_lost_us = world_now(s->world);
    await_recovery(s, h);
}

/* ---- the data directory ---- */

/* A snapshot of the data volume is put back, and the commit log stays. The node notices that
 * only if it has written a checkpoint since its first flush after the snapshot. */
static void co_fn roll_back(step *s)
{
    world *w = s->world;
    host *h = step_pick_host(s, may_lose_data);
    if (!h || w->has_small_disks)
        return;
    step_say(s, "the data directory of %s is copied", h->name);
    h->reserved = true;
    sim_copy_directory(h->member->host, DATA, DATA_COPY);
    world_sleep(w, dice_duration(&s->dice, SECOND, 32 * SECOND));
    const bool is_flushed = host_serves(h) && nodetool_run(h, "flush");
    const int64_t flushed_us = world_now(w);
    world_sleep(w, dice_duration(&s->dice, 8 * SECOND, 32 * SECOND));
    h->reserved = false;
    if (!is_flushed || !w->clients_run || activity_ran_since(&w->faults, flushed_us) ||
        !may_lose_data(h))
        return;
    step_say(s, "%s is killed, and gets the copy of its data directory", h->name);
    begin_loss(h, "rolled-back");
    sim_member_crash(h->member, SIM_KILL);
    sim_copy_directory(h->member->host, DATA_COPY, DATA);
    await_recovery(s, h);
}

/* ---- two losses ---- */

static void co_fn damage_disk(void *arg)
{
    step *s = arg;
    (dice_one_in(&s->dice, 2) ? corrupt_sstable : corrupt_log)(s);
    s->running = false;
}

static bool any_damage_is_owed(world *w)
{
    EACH_HOST (w, h)
        if (h->is_damaged && host_owed_causes(h))
            return true;
    return false;
}

static void co_fn lose_host(step *s)
{
    host *h = step_pick_host(s, may_lose_data);
    if (h && topology_may_leave(h) && dice_one_in(&s->dice, 2))
        topology_remove(s, h);
    else if (h)
        topology_replace(s, h);
}

/* A fetch takes only moments, so two independent steps would seldom meet. */
static void co_fn lose_two_replicas(step *s)
{
    world *w = s->world;
    step first = {w, s->action, .running = true};
    random_seed(&first.dice, random_next(&s->dice));
    env_spawn(w->env, damage_disk, &first);
    while (first.running && !any_damage_is_owed(w))
        world_sleep(w, SECOND / 200);
    if (first.running && w->clients_run) {
        const uint64_t kind = dice_below(&s->dice, 3);
        (kind == 0 ? corrupt_sstable : kind == 1 ? corrupt_log : lose_host)(s);
    }
    AWAIT(w, !first.running);
}

/* Of the runs with HAZARD_SECOND_LOSS. */
const action second_loss_actions[] = {{"second-loss", 16, lose_two_replicas}, {0}};

const action disk_actions[] = {{"corrupt", 2, corrupt_sstable},
                               {"corrupt-log", 1, corrupt_log},
                               {"roll-back", 2, roll_back},
                               {0}};
