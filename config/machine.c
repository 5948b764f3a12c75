/* machine.c: settings that follow from the CPUs, the memory and the disks that this process may
 * use. */
#include <sched.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/alloc.h"
#include "config/cgroup.h"
#include "config/internal.h"

enum { CORES_MAX = 256, CONNECTIONS_MAX = 30000, CONNECTION_BYTES = 64 << 10 };
enum { SMALL_NODE_WORKERS = 4, FLUSH_WRITERS_MAX = 16 };

/* The largest default sizes. One core replays this much within seconds after a kill, and flushes it
 * within seconds at a stop. */
#define MEMTABLES_MAX_BYTES (2048 * MIB)
#define COMMITLOG_MAX_BYTES (1024 * MIB)
#define SHARE_MIN_BYTES (256 * MIB)

static int64_t clamp(int64_t low, int64_t n, int64_t high)
{
    return n < low ? low : n > high ? high : n;
}

static int64_t at_most(int64_t n, int64_t limit)
{
    return limit > 0 && limit < n ? limit : n;
}

static int64_t usable_cores(void)
{
    cpu_set_t allowed;
    return sched_getaffinity(0, sizeof allowed, &allowed) == 0 ? CPU_COUNT(&allowed)
                                                               : sysconf(_SC_NPROCESSORS_ONLN);
}

/* The size of the disk on which the directory is or will be, without the blocks that the file
 * system reserves. 0: unknown. */
static int64_t disk_bytes(const config_host *h, const char *directory)
{
    if (h->disk || h->memory)
        return h->disk;
    char *path autofree = xprintf("%s%s", *directory == '/' ? "/" : "./", directory);
    struct statvfs disk;
    for (char *slash; statvfs(path, &disk) < 0; *slash = 0)
        if (!(slash = strrchr(path, '/')))
            return 0;
    return (int64_t)((disk.f_blocks - disk.f_bfree + disk.f_bavail) * disk.f_frsize);
}

static void set_if_auto(int64_t *setting, int64_t value)
{
    if (*setting == CONFIG_AUTO)
        *setting = value;
}

static void set_unless_given(config *c, int64_t *setting, int64_t value)
{
    if (!config_is_set(c, setting))
        *setting = value;
}

/* Returns the factor by which this node gets more background threads and requests than a small
 * node: one for every four workers, if it has 2 GiB of memory for each. */
static int64_t scale_of(const config *c, int64_t memory)
{
    return clamp(1, memory / (2048 * MIB), (c->worker_threads + 3) / SMALL_NODE_WORKERS);
}

static void derive_background_work(config *c, int64_t memory, int64_t scale)
{
    if (c->memtable_flush_writers == 0 || !config_is_set(c, &c->memtable_flush_writers))
        c->memtable_flush_writers = at_most(scale, FLUSH_WRITERS_MAX); /* 0 is Cassandra's auto */
    set_unless_given(c, &c->concurrent_compactors, memory < 1024 * MIB ? 1 : scale + 1);
    c->compaction_limit_is_default = !config_is_set(c, &c->compaction_throughput_bytes_per_s);
    set_unless_given(c, &c->compaction_throughput_bytes_per_s,
                     scale * c->compaction_throughput_bytes_per_s);
    set_unless_given(c, &c->concurrent_reads, clamp(c->concurrent_reads, 8 * scale, INT64_MAX));
    c->io_threads = at_most(8 * scale, c->concurrent_reads);
}

/* Sizes the memtables by the node's share of the memory, and the commit log by the memtables. The
 * log grows during a flush by as much as the memtables allow. So the log's disk, and any size that
 * the operator has given the log, also limit the memtables. */
static void derive_memtables(config *c, const config_host *h, int64_t scale)
{
    const int64_t base = clamp(4 * MIB, c->memory_bytes / 8, scale * 128 * MIB);
    const int64_t log_disk = disk_bytes(h, c->commitlog_directory);
    int64_t most = at_most(MEMTABLES_MAX_BYTES, log_disk / 16);
    most = at_most(most, c->disk_bytes / 16);
    if (config_is_set(c, &c->commitlog_total_space_bytes))
        most = at_most(most, c->commitlog_total_space_bytes / 2);
    if (c->memtable_heap_space_bytes == CONFIG_AUTO) {
        c->memtable_base_bytes = base;
        c->memtable_heap_space_bytes = MAX(at_most(c->memory_bytes / 8, most), base);
    }
    const int64_t log_most = at_most(COMMITLOG_MAX_BYTES, log_disk / 32);
    set_unless_given(c, &c->commitlog_total_space_bytes,
                     MAX(at_most(c->memtable_heap_space_bytes / 2, log_most),
                         MAX(c->commitlog_total_space_bytes, scale * 256 * MIB)));
    /* A schema change or a snapshot must not wait for the large flush of another table. */
    c->flush_threads = c->memtable_flush_writers + (c->memtable_heap_space_bytes > base);
}

/* Sizes the caches so that, with the memtables, they stay within a third of the node's share of the
 * memory. The hot rows start small, and borrow from the blocks when they are full. A
 * file_cache_size that the operator has set is divided in fixed parts, and also bounds the filters
 * and index pages. */
static void derive_caches(config *c, int64_t memory, int64_t scale)
{
    const int64_t share = c->memory_bytes;
    c->hot_rows_bytes = c->file_cache_size_bytes / 4;
    if (c->file_cache_size_bytes == CONFIG_AUTO) {
        const int64_t base = clamp(at_most(32 * MIB, memory / 16), memory / 32, scale * 192 * MIB);
        c->file_cache_size_bytes =
            MAX(at_most(base, share / (share < 512 * MIB ? 16 : 7)), (share - 1024 * MIB) / 5);
        c->hot_rows_bytes = at_most(c->file_cache_size_bytes, scale * 192 * MIB) / 4;
        c->hot_rows_may_grow = c->file_cache_size_bytes > base;
        c->index_cache_bytes = share / (share < 512 * MIB ? 16 : 8);
    }
    if (share < 512 * MIB || scale > 1) /* else the node's default */
        set_if_auto(&c->key_cache_size_bytes, at_most(share / 64, scale * 8 * MIB));
    set_if_auto(&c->prepared_statements_cache_size_bytes, clamp(MIB, memory / 64, 10 * MIB));
}

static void derive_request_limits(config *c, int64_t memory, int64_t scale)
{
    int64_t budget = clamp(8 * MIB, memory / 4, clamp(2, scale, INT32_MAX) * 512 * MIB);
    if (budget < 2 * c->max_request_memory_bytes)
        budget = 2 * c->max_request_memory_bytes;
    set_if_auto(&c->request_memory_budget_bytes, budget);
    set_if_auto(&c->max_request_memory_bytes,
                at_most(c->request_memory_budget_bytes / 4 * 3, 512 * MIB));
    set_if_auto(&c->native_transport_max_concurrent_connections,
                clamp(256, memory / CONNECTION_BYTES, CONNECTIONS_MAX));
    /* A read may hold a value several times: from each SSTable and from each replica. */
    set_if_auto(&c->max_mutation_size_bytes,
                at_most(c->commitlog_segment_size_bytes / 2, c->max_request_memory_bytes / 6));
    if (c->max_request_memory_bytes > c->request_memory_budget_bytes / 4 * 3) {
        c->max_request_memory_bytes = c->request_memory_budget_bytes / 4 * 3;
        config_warn(c, "max_request_memory is lowered to 3/4 of request_memory_budget; raise that "
                       "setting to allow larger requests");
    }
    if (2 * c->max_mutation_size_bytes > c->commitlog_segment_size_bytes) {
        c->max_mutation_size_bytes = c->commitlog_segment_size_bytes / 2;
        config_warn(c, "max_mutation_size is lowered to half of commitlog_segment_size; raise that "
                       "setting to allow larger mutations");
    }
}

void config_derive_from_machine(config *c, const config_host *h)
{
    cgroup_limits group = h->cores && h->memory ? (cgroup_limits){0} : cgroup_read_limits("");
    int64_t cores = h->cores ? h->cores : at_most(usable_cores(), group.cores);
    int64_t installed = (int64_t)sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE);
    int64_t memory = h->memory ? h->memory : at_most(installed, group.memory_bytes);
    if (c->available_processors > 0)
        cores = c->available_processors;
    if (c->worker_threads < 1)
        c->worker_threads = clamp(1, cores, CORES_MAX);
    c->memory_bytes = MAX(memory / c->nodes_on_machine, at_most(memory, SHARE_MIN_BYTES));
    c->disk_bytes = disk_bytes(h, c->data_file_directories.p[0]);
    if (memory < 1024 * MIB && !h->memory)
        c->memory_ceiling_bytes = memory - at_most(memory / 4, 128 * MIB);
    derive_background_work(c, memory, scale_of(c, memory));
    derive_memtables(c, h, scale_of(c, c->memory_bytes));
    derive_caches(c, memory, scale_of(c, c->memory_bytes));
    derive_request_limits(c, memory, scale_of(c, memory));
    set_if_auto(&c->max_schema_memory_bytes, clamp(16 * MIB, memory / 16, 256 * MIB));
    c->hints_memory_bytes = clamp(16 * MIB, memory / 16, 32 * MIB);
}
