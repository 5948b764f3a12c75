/* small_disks.c: data directories that stay nearly full as long as the clients run.
 *
 * Another program shares each volume, and leaves 2 to 25 % of the node's data as free space. So
 * compaction works in parts, and flushes, streams and repairs often find no space. Now and then the
 * program frees a lot, which lets a joining node, or a file without shards, make progress. The
 * commit log and the hints are on another volume. The default reserve is far larger than the data,
 * so in the runs that have it, the free space comes on top of it. */
#include "storage/files/shards.h"
#include "tests/sim/everything/nodetool.h"
#include "tests/sim/everything/world.h"

enum { LEAST_DATA_BYTES = 64 << 10, AMPLE_BYTES = 1 << 20 };
enum { DEFAULT_RESERVE_BYTES = 5 << 19 }; /* of a node with so little data */

/* On all hosts at once, because a ring change needs space on each of its receivers. */
static bool space_is_ample(const world *w)
{
    return world_now(w) / (5 * SECOND) % (w->ring_changes.running ? 2 : 6) == 0;
}

/* What the program leaves of the default reserve. Now and then it takes any part of it. */
static uint64_t draw_reserve(const world *w)
{
    if (!w->has_default_reserve)
        return 0;
    return space_is_ample(w) || world_choose(w, 8) ? DEFAULT_RESERVE_BYTES
                                                   : world_choose(w, DEFAULT_RESERVE_BYTES);
}

static void co_fn share_volume(void *arg)
{
    host *h = arg;
    world *w = h->world;
    uint64_t data_bytes = 0;
    for (; w->clients_run; world_sleep(w, SECOND + world_choose(w, 2 * SECOND))) {
        if (host_serves(h))
            data_bytes = disk_use_of(h->member->node->storage).data;
        uint64_t base_bytes = data_bytes > LEAST_DATA_BYTES ? data_bytes : LEAST_DATA_BYTES;
        uint64_t free_bytes =
            space_is_ample(w) ? AMPLE_BYTES : base_bytes * (2 + world_choose(w, 24)) / 100;
        sim_node_directory_space(h->member->host, "/var/ilion/data", free_bytes + draw_reserve(w));
    }
}

/* The clients write too little to fill a memtable. */
static void co_fn flush_often(void *arg)
{
    host *h = arg;
    for (world *w = h->world; w->clients_run; world_sleep(w, world_choose(w, 12 * SECOND)))
        if (host_serves(h))
            nodetool_run(h, "flush");
}

void small_disks_start(world *w)
{
    world_note(w, "full-disk");
    EACH_HOST (w, h) {
        env_spawn(w->env, share_volume, h);
        env_spawn(w->env, flush_often, h);
    }
}

void small_disks_end(world *w)
{
    EACH_HOST (w, h)
        sim_node_disk_space(h->member->host, UINT64_MAX);
}
