/* kernel_cache.c: the page cache of a simulated node, with which tests count device reads and
 * rounds of waiting. See sim_node_evict_files. */
#include <sys/param.h>

#include "runtime/sim/disk_tree.h"

void sim_node_evict_files(sim_node *n)
{
    n->evictions++;
    n->reads = (sim_reads){0};
    n->round_ends_us = n->wave_began_us = 0;
    n->open_reads = 0;
}

sim_reads sim_node_reads(const sim_node *n)
{
    return n->reads;
}

static void count_device_read(sim_node *n)
{
    if (sim_now(n->sim) >= n->wave_began_us + SIM_DEVICE_READ_US) {
        n->wave_began_us = sim_now(n->sim);
        n->open_reads = 0;
    }
    n->reads.device_reads++;
    n->open_reads++;
    n->reads.most_open = MAX(n->reads.most_open, n->open_reads);
}

/* Starts device reads for the pages that are not cached. Returns the time at which the last of the
 * bytes arrives. */
static int64_t fetch_pages(sim_node *n, inode *f, uint64_t offset, size_t bytes)
{
    const uint64_t end = MIN(offset + bytes, f->data.n);
    int64_t last_us = 0;
    size_t adjacent = 0; /* the bytes of the device read so far */
    if (f->eviction != n->evictions)
        f->arrivals_us.n = 0;
    f->eviction = n->evictions;
    while (f->arrivals_us.n * SIM_PAGE_BYTES < end)
        vec_push(&f->arrivals_us, 0);
    for (uint64_t i = offset / SIM_PAGE_BYTES; i * SIM_PAGE_BYTES < end; i++) {
        int64_t *arrival_us = &f->arrivals_us.p[i];
        if (*arrival_us) {
            adjacent = 0;
        } else {
            if (adjacent % SIM_DEVICE_READ_BYTES == 0)
                count_device_read(n);
            adjacent += SIM_PAGE_BYTES;
            n->reads.device_bytes += SIM_PAGE_BYTES;
            *arrival_us = sim_now(n->sim) + SIM_DEVICE_READ_US;
        }
        last_us = MAX(last_us, *arrival_us);
    }
    return last_us;
}

void kernel_cache_fetch(sim_node *n, inode *f, uint64_t offset, size_t bytes)
{
    fetch_pages(n, f, offset, bytes);
}

int64_t kernel_cache_read(sim_node *n, inode *f, uint64_t offset, size_t bytes)
{
    const int64_t ends_us = fetch_pages(n, f, offset, bytes);
    n->reads.calls++;
    n->reads.call_bytes += bytes;
    if (ends_us <= sim_now(n->sim))
        return ends_us;
    n->reads.waits++;
    if (ends_us - SIM_DEVICE_READ_US >= n->round_ends_us) {
        n->reads.rounds++;
        n->round_ends_us = ends_us;
    }
    return ends_us;
}
