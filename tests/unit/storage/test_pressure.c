/* Memtables within their budget, flushes by budget, by time and after failures: on the simulated
 * disk, on virtual time. */
#include "model/key.h"
#include "runtime/sim/sim.h"
#include "storage/flush/flush.h"
#include "storage/flush/pressure.h"
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

enum { KIB = 1024, MIB = 1024 * KIB, CHUNK = 256 * KIB };

static const uuid TABLE = {{7}}, OTHER = {{8}};

typedef struct node {
    sim *sim;
    env *e;
    storage_options o;
    storage *s;
    unsigned writers, each; /* each: writes */
    size_t size;            /* of a value */
    int result;
    uint64_t most; /* bytes in memtables */
} node;

static uint64_t in_memory(node *n)
{
    storage_totals t;
    storage_get_totals(n->s, &t);
    n->most = t.memtable_bytes > n->most ? t.memtable_bytes : n->most;
    return t.memtable_bytes;
}

static uint64_t flushes(node *n)
{
    storage_totals t;
    storage_get_totals(n->s, &t);
    return t.flushes;
}

static int write_key(node *n, const uuid *table, uint32_t key, size_t size)
{
    static uint8_t value[64 * KIB];
    err_info err;
    cell c = {
        .column = 1, .local_s = NO_DELETION_TIME, .timestamp = 1, .value = bytes_of(value, size)};
    row r = {.clustering = CLUSTERING_EMPTY,
             .live = LIVENESS_NONE,
             .deletion = DELETION_NONE,
             .n_cells = 1,
             .cells = &c};
    mutation m = {.table = *table,
                  .key = bytes_of(&key, 4),
                  .deletion = DELETION_NONE,
                  .n_rows = 1,
                  .rows = &r};
    const mutation *p = &m;
    int result = storage_apply(n->s, REQUEST(n->e, NULL, &err), &p, 1, WRITE_LOGGED);
    in_memory(n);
    return result;
}

static void node_open(node *n)
{
    err_info err;
    n->e = sim_env(n->sim);
    check(storage_open(n->e, &n->o, &n->s, &err) == 0);
}

static void run(void (*fn)(void *arg), unsigned flush_writers)
{
    node n = {.sim = sim_new(3)};
    n.o = (storage_options){.data_dir = "/n/data",
                            .commitlog_dir = "/n/log",
                            .cluster_name = "Test Cluster",
                            .sync_period_ms = 100,
                            .segment_bytes = MIB,
                            .commitlog_total_bytes = 64 * MIB,
                            .memtable_bytes = 4 * MIB,
                            .flush_writers = flush_writers,
                            .block_cache_bytes = MIB};
    check(sim_run_main(n.sim, fn, &n));
    sim_free(n.sim);
}

/* ---- the budget ---- */

static void flood(void *arg)
{
    node *n = arg;
    for (uint32_t i = 0; i < n->each; i++) {
        check(write_key(n, i % 3 ? &TABLE : &OTHER, n->writers * 1000 + i, n->size) == 0);
        if (i % 16 == 0)
            env_yield(n->e);
    }
    n->writers--;
}

static void many_writers(void *arg)
{
    node *n = arg;
    node_open(n);
    for (int i = 0; i < 60; i++) {
        n->writers++;
        env_spawn(n->e, flood, n);
    }
    while (n->writers)
        env_sleep_us(n->e, 1000);
    check(n->most > n->o.memtable_bytes / 3 && flushes(n) > 10);
    n->s = storage_close(n->s);
}

static void small_values(void *arg)
{
    node *n = arg;
    n->each = 400;
    n->size = 1000;
    many_writers(n);
    check(n->most <= n->o.memtable_bytes + CHUNK);
}

/* They come into memory while the log is synced, not one by one. */
static void large_synced_values(void *arg)
{
    node *n = arg;
    n->o.sync = SYNC_BATCH;
    n->each = 20;
    n->size = 60 * KIB;
    many_writers(n);
    check(n->most <= n->o.memtable_bytes + 3 * CHUNK);
}

static void budget(void **state)
{
    (void)state;
    run(small_values, 1);
    run(small_values, 3);
    run(large_synced_values, 1);
}

/* A row written again and again leaves its old values behind, until a flush. */
static void overwrite(void *arg)
{
    node *n = arg;
    node_open(n);
    for (int i = 0; i < 30000; i++)
        check(write_key(n, &TABLE, 1, 1000) == 0);
    check(n->most <= n->o.memtable_bytes + CHUNK && flushes(n) >= 8);
    n->s = storage_close(n->s);
}

static void overwritten_rows(void **state)
{
    (void)state;
    run(overwrite, 1);
}

/* Old segments are held by small tables; a large one must not keep them from being flushed. */
static void small_tables_hold_the_log(void *arg)
{
    node *n = arg;
    n->o.commitlog_total_bytes = 6 * MIB;
    node_open(n);
    storage_totals t;
    for (uint32_t i = 0; i < 40000; i++) {
        if (i < 4)
            check(write_key(n, &(uuid){{9, (uint8_t)i}}, 1, 10) == 0);
        check(write_key(n, &TABLE, i, 1000) == 0);
        storage_get_totals(n->s, &t);
        check(t.commitlog_bytes < 16 * MIB);
        if (i % 16 == 0)
            env_yield(n->e);
    }
    n->s = storage_close(n->s);
}

/* Each write takes a segment. So the current one at a flush ends afterwards, and no memtable needs
 * the oldest segment. */
static void flushed_segment_is_the_oldest(void *arg)
{
    node *n = arg;
    n->o.segment_bytes = 100 * KIB;
    n->o.commitlog_total_bytes = 2 * MIB;
    n->o.memtable_bytes = 64 * MIB;
    node_open(n);
    storage_totals t;
    for (uint32_t i = 0; i < 200; i++) {
        check(write_key(n, &TABLE, i, 60 * KIB) == 0);
        env_sleep_us(n->e, 200000);
        storage_get_totals(n->s, &t);
        check(t.commitlog_bytes <= n->o.commitlog_total_bytes);
    }
    n->s = storage_close(n->s);
}

static void log_budget(void **state)
{
    (void)state;
    run(small_tables_hold_the_log, 1);
    run(flushed_segment_is_the_oldest, 1);
}

/* ---- long work ---- */

/* Compactions that take long keep no memtable from being freed. */
static void write_beside_compactions(void *arg)
{
    node *n = arg;
    storage_table_options o = storage_table_defaults();
    o.compaction.min_threshold = o.compaction.max_threshold = 2;
    node_open(n);
    storage_limit_compactions(n->s, 3, 8 * KIB);
    storage_set_table(n->s, &TABLE, &o);
    for (uint32_t i = 0; i < 20000; i++)
        check(write_key(n, &TABLE, i, 1000) == 0);
    compaction_totals t;
    storage_compaction_totals(n->s, &t);
    check(t.completed == 0); /* they were not over first */
    storage_limit_compactions(n->s, 3, 0);
    n->s = storage_close(n->s);
}

static void beside_compaction(void **state)
{
    (void)state;
    run(write_beside_compactions, 1);
}

/* ---- failures ---- */

static int refused(node *n)
{
    int r = 0;
    for (uint32_t i = 0; r == 0 && i < 100000; i++)
        r = write_key(n, &TABLE, i, 1000);
    return r;
}

static void fail_and_recover(void *arg)
{
    node *n = arg;
    node_open(n);
    check(write_key(n, &OTHER, 1, 100) == 0);
    sim_fault(n->sim, SIM_ENOSPC, SIM_APPEND, "-Data.ldb", 1, -1);
    check(refused(n) == ERR_NO_SPACE && n->most <= n->o.memtable_bytes + CHUNK);
    sim_heal(n->sim);
    sim_fault(n->sim, SIM_EIO, SIM_APPEND, "-Data.ldb", 1, -1);
    env_sleep_us(n->e, 70000000);
    check(refused(n) == ERR_OVERLOADED && in_memory(n) > n->o.memtable_bytes / 2);
    sim_heal(n->sim);
    env_sleep_us(n->e, 70000000); /* with no write that could ask for it */
    check(in_memory(n) < n->o.memtable_bytes / 2 && write_key(n, &TABLE, 1, 1000) == 0);
    n->s = storage_close(n->s);
}

static void failing_flushes(void **state)
{
    (void)state;
    run(fail_and_recover, 1);
    run(fail_and_recover, 2);
}

/* One table cannot be flushed; the others go on. */
static void fail_one(void *arg)
{
    node *n = arg;
    node_open(n);
    check(write_key(n, &OTHER, 1, 100) == 0);
    sim_fault(n->sim, SIM_EIO, SIM_ANY, "table-08", 1, -1);
    err_info err;
    check(storage_flush(n->s, &OTHER, &err) == ERR_IO);
    for (uint32_t i = 0; i < 20000; i++)
        check(write_key(n, &TABLE, i, 1000) == 0);
    check(flushes(n) >= 5);
    sim_heal(n->sim);
    env_sleep_us(n->e, 70000000);
    storage_table_stats t;
    storage_stats(n->s, &OTHER, &t);
    check(t.sstables == 1 && t.memtable_bytes == 0);
    n->s = storage_close(n->s);
}

static void one_failing_table(void **state)
{
    (void)state;
    run(fail_one, 1);
}

/* One that is written a lot is refused in time, so that the others have memory left. */
static void fail_busy_one(void *arg)
{
    node *n = arg;
    uint32_t written = 0;
    int r;
    node_open(n);
    sim_fault(n->sim, SIM_EIO, SIM_WRITES, "table-08", 1, -1);
    while ((r = write_key(n, &OTHER, written, 1000)) == 0)
        check(++written < 5000);
    check(r == ERR_OVERLOADED && written > 1000);
    for (uint32_t i = 0; i < 20000; i++) {
        check(write_key(n, &TABLE, i, 1000) == 0);
        check(i % 1000 || write_key(n, &OTHER, written, 1000) == ERR_OVERLOADED);
    }
    check(n->most <= n->o.memtable_bytes + CHUNK);
    sim_heal(n->sim);
    env_sleep_us(n->e, 70000000);
    check(write_key(n, &OTHER, written, 1000) == 0);
    n->s = storage_close(n->s);
}

static void busy_failing_table(void **state)
{
    (void)state;
    run(fail_busy_one, 1);
    run(fail_busy_one, 3);
}

/* ---- by the clock ---- */

static void wait_for_period(void *arg)
{
    node *n = arg;
    node_open(n);
    check(write_key(n, &TABLE, 1, 100) == 0 && write_key(n, &OTHER, 1, 100) == 0);
    env_sleep_us(n->e, 100000000);
    check(flushes(n) == 0);
    storage_table_options o = storage_table_defaults();
    o.flush_period_ms = 5000;
    storage_set_table(n->s, &TABLE, &o);
    env_sleep_us(n->e, 100000);
    check(flushes(n) == 1); /* it was old enough */
    check(write_key(n, &TABLE, 2, 100) == 0);
    env_sleep_us(n->e, 4000000);
    check(flushes(n) == 1);
    env_sleep_us(n->e, 2000000);
    check(flushes(n) == 2);
    env_sleep_us(n->e, 20000000);
    check(flushes(n) == 2); /* nothing is in it */
    check(write_key(n, &TABLE, 3, 100) == 0);
    env_sleep_us(n->e, 6000000);
    check(flushes(n) == 3);
    storage_table_stats t;
    storage_stats(n->s, &OTHER, &t);
    check(t.sstables == 0);
    n->s = storage_close(n->s);
}

static void flush_period(void **state)
{
    (void)state;
    run(wait_for_period, 1);
}

/* ---- a request that stands ---- */

/* As when another worker makes a flush due right after the flusher has found none to begin: it goes
 * to rest, writers find that it was asked already, and nobody wakes it. */
static void due_while_it_rests(void *arg)
{
    node *n = arg;
    node_open(n);
    storage_table *t = table_get(n->s, &TABLE);
    flush_lock(n->s, t);
    for (uint32_t i = 0; in_memory(n) < 2 * MIB; i++)
        check(write_key(n, &TABLE, i, KIB) == 0);
    env_sleep_us(n->e, 1000000);
    flush_unlock(n->s, t);
    for (uint32_t i = 0; i < 8 * KIB; i++)
        check(write_key(n, &TABLE, i, KIB) == 0);
    n->s = storage_close(n->s);
}

static void standing_request(void **state)
{
    (void)state;
    run(due_while_it_rests, 1);
}

/* ---- a large budget ---- */

static void write_until(node *n, const uuid *table, uint64_t bytes)
{
    for (uint32_t i = 0; in_memory(n) < bytes; i++)
        check(write_key(n, table, i, 8 * KIB) == 0);
}

typedef struct slow_flush {
    node *node;
    bool has_ended;
    uint32_t writes;
    int64_t longest_us;
} slow_flush;

static void write_beside_flush(void *arg)
{
    slow_flush *f = arg;
    node *n = f->node;
    while (!f->has_ended) {
        const int64_t began_us = env_mono_us(n->e);
        check(write_key(n, &TABLE, f->writes++, 4 * KIB) == 0);
        const int64_t took_us = env_mono_us(n->e) - began_us;
        f->longest_us = took_us > f->longest_us ? took_us : f->longest_us;
        env_sleep_us(n->e, 100);
    }
    n->writers--;
}

static void flush_the_table(void *arg)
{
    node *n = arg;
    check(storage_flush(n->s, &TABLE, &(err_info){0}) == 0);
    n->writers--;
}

/* A simulated flush takes no time. So the test keeps the flush waiting, and reports progress in its
 * place: six seconds of writing, and two of syncing. */
static void flush_slowly(void *arg)
{
    enum { WRITERS = 4, STEPS = 600, STEP_US = 10000, SYNC_US = 2000000 };
    node *n = arg;
    n->o.memtable_bytes = n->o.commitlog_total_bytes = 64 * MIB;
    node_open(n);
    const storage_table_options o = storage_table_defaults();
    storage_set_table(n->s, &TABLE, &o); /* or its writes count as essential, and never pause */
    storage_table *t = table_get(n->s, &TABLE);
    flush_lock(n->s, t);
    write_until(n, &TABLE, 35 * MIB);
    memtable *m = t->version->memtables[0];
    flush_switch(n->s, t);
    slow_flush f = {n};
    n->writers = WRITERS + 1;
    env_spawn(n->e, flush_the_table, n);
    for (int i = 0; i < WRITERS; i++)
        env_spawn(n->e, write_beside_flush, &f);
    for (size_t i = 1; i <= STEPS; i++) {
        memtable_set_written(m, m->bytes * i / STEPS);
        gate_open(n->s);
        env_sleep_us(n->e, STEP_US);
    }
    env_sleep_us(n->e, SYNC_US);
    flush_unlock(n->s, t);
    f.has_ended = true;
    while (n->writers)
        env_sleep_us(n->e, STEP_US);
    check(f.longest_us < 100000);
    check(n->most > n->o.memtable_bytes / 8 * 7 && n->most <= n->o.memtable_bytes);
    n->s = storage_close(n->s);
}

static void a_slow_flush_slows_writes_without_stopping_them(void **state)
{
    (void)state;
    run(flush_slowly, 1);
}

static void truncate_the_table(void *arg)
{
    node *n = arg;
    check(storage_truncate(n->s, &TABLE, &(err_info){0}) == 0);
    n->writers--;
}

static void await_flushes(void *arg)
{
    node *n = arg;
    node_open(n);
    void (*const callers[])(void *arg) = {flush_the_table, truncate_the_table};
    for (size_t i = 0; i < sizeof callers / sizeof *callers; i++) {
        check(write_key(n, &TABLE, 1, KIB) == 0);
        flush_lock(n->s, table_get(n->s, &TABLE));
        check(!pressure_flush_must_hurry(n->s));
        n->writers = 1;
        env_spawn(n->e, callers[i], n);
        env_sleep_us(n->e, 100000);
        check(pressure_flush_must_hurry(n->s));
        flush_unlock(n->s, table_get(n->s, &TABLE));
        while (n->writers)
            env_sleep_us(n->e, 1000);
    }
    check(!pressure_flush_must_hurry(n->s));
    n->s = storage_close(n->s);
}

static void a_flush_hurries_while_a_caller_waits(void **state)
{
    (void)state;
    run(await_flushes, 1);
}

static uint64_t sstables_of(node *n, const uuid *table)
{
    storage_table_stats t;
    storage_stats(n->s, table, &t);
    return t.sstables;
}

static void open_with_base(node *n)
{
    n->o.memtable_bytes = 64 * MIB;
    n->o.memtable_base_bytes = 4 * MIB;
    node_open(n);
}

static void wait_until_old(void *arg)
{
    node *n = arg;
    open_with_base(n);
    write_until(n, &OTHER, MIB);
    write_until(n, &TABLE, 8 * MIB);
    env_sleep_us(n->e, 590000000);
    storage_table_stats t;
    storage_stats(n->s, &TABLE, &t);
    check(flushes(n) == 0 && t.partitions_estimate == t.memtable_rows);
    check(t.mean_partition_bytes > 8 * KIB && t.mean_partition_bytes < 9 * KIB);
    env_sleep_us(n->e, 20000000);
    check(sstables_of(n, &TABLE) == 1 && in_memory(n) < 2 * MIB);
    env_sleep_us(n->e, 1200000000);
    check(sstables_of(n, &OTHER) == 0);
    n->s = storage_close(n->s);
}

static void old_memtables_return_to_the_base(void **state)
{
    (void)state;
    run(wait_until_old, 1);
}

static void fill_scanned_tables(void *arg)
{
    static const uuid BATCHES = {{9}};
    node *n = arg;
    storage_table_options o = storage_table_defaults();
    o.priority = PRIORITY_TRANSIENT;
    open_with_base(n);
    storage_set_table(n->s, &BATCHES, &o);
    table_get(n->s, &OTHER)->has_graphs = true;
    write_until(n, &TABLE, 8 * MIB);
    write_until(n, &OTHER, 11 * MIB);
    write_until(n, &BATCHES, 14 * MIB);
    env_sleep_us(n->e, 3000000);
    check(sstables_of(n, &OTHER) && sstables_of(n, &BATCHES) && !sstables_of(n, &TABLE));
    n->s = storage_close(n->s);
}

static void scanned_memtables_keep_the_base(void **state)
{
    (void)state;
    run(fill_scanned_tables, 1);
}

static void delete_key(node *n, uint32_t key)
{
    const mutation m = {.table = TABLE, .key = bytes_of(&key, 4), .deletion = {2, 1}}, *p = &m;
    check(storage_apply(n->s, REQUEST(n->e, NULL, &(err_info){0}), &p, 1, WRITE_LOGGED) == 0);
}

static void scan_table(node *n)
{
    const read_command all = {.table = TABLE, .limit = UINT32_MAX, .partition_limit = UINT32_MAX};
    read_result *result;
    arena a;
    arena_init(&a, 4096);
    check(storage_read(n->s, REQUEST(n->e, &a, &(err_info){0}), &all, &result) == 0);
    arena_done(&a);
}

static void read_dead_rows(void *arg)
{
    enum { KEYS = 4000 };
    node *n = arg;
    open_with_base(n);
    for (uint32_t key = 0; key < KEYS; key++)
        check(write_key(n, &TABLE, key, KIB) == 0);
    scan_table(n);
    for (uint32_t key = 0; key < KEYS; key++)
        delete_key(n, key);
    env_sleep_us(n->e, 3000000);
    check(!sstables_of(n, &TABLE));
    scan_table(n);
    env_sleep_us(n->e, 3000000);
    check(sstables_of(n, &TABLE) == 1 && in_memory(n) < MIB);
    n->s = storage_close(n->s);
}

static void read_a_large_collection(void *arg)
{
    enum { CELLS = 1500 };
    static uint8_t value[KIB];
    node *n = arg;
    open_with_base(n);
    for (uint32_t i = 0; i < CELLS; i++) {
        cell c = {.column = 1,
                  .path = bytes_of(&i, 4),
                  .local_s = NO_DELETION_TIME,
                  .timestamp = 1,
                  .value = bytes_of(value, KIB)};
        row r = {.clustering = CLUSTERING_EMPTY,
                 .live = LIVENESS_NONE,
                 .deletion = DELETION_NONE,
                 .n_cells = 1,
                 .cells = &c};
        const mutation m = {.table = TABLE,
                            .key = bytes_str("k"),
                            .deletion = DELETION_NONE,
                            .n_rows = 1,
                            .rows = &r},
                       *p = &m;
        check(storage_apply(n->s, REQUEST(n->e, NULL, &(err_info){0}), &p, 1, WRITE_LOGGED) == 0);
    }
    env_sleep_us(n->e, 3000000);
    check(!sstables_of(n, &TABLE));
    scan_table(n);
    env_sleep_us(n->e, 3000000);
    check(sstables_of(n, &TABLE) == 1);
    n->s = storage_close(n->s);
}

static void reads_of_dead_rows_return_a_table_to_the_base(void **state)
{
    (void)state;
    run(read_dead_rows, 1);
    run(read_a_large_collection, 1);
}

static void flush_unindexed(void *arg)
{
    node *n = arg;
    n->o.memtable_bytes = n->o.commitlog_total_bytes = 256 * MIB;
    node_open(n);
    write_until(n, &TABLE, 35 * MIB);
    write_until(n, &OTHER, 70 * MIB);
    table_get(n->s, &OTHER)->has_graphs = true;
    storage_flush_unindexed(n->s);
    check(sstables_of(n, &OTHER) && !sstables_of(n, &TABLE));
    n->s = storage_close(n->s);
}

static void a_start_flushes_the_large_memtables_of_indexed_tables(void **state)
{
    (void)state;
    run(flush_unindexed, 1);
}

/* ---- throttling ---- */

enum { PAUSE_US = 2000, THROTTLED_WRITES = 50 };

typedef struct delays {
    node *node;
    int64_t writes, paused, total_us, longest_us;
} delays;

static void write_throttled(void *arg)
{
    delays *d = arg;
    node *n = d->node;
    for (int i = 0; i < THROTTLED_WRITES; i++, d->writes++) {
        gate_slow_down(n->s, PAUSE_US); /* the compactor sets it too */
        const int64_t began_us = env_mono_us(n->e);
        check(write_key(n, &TABLE, 0, 1) == 0);
        const int64_t took_us = env_mono_us(n->e) - began_us;
        d->paused += took_us >= PAUSE_US;
        d->total_us += took_us;
        d->longest_us = took_us > d->longest_us ? took_us : d->longest_us;
    }
    n->writers--;
}

static delays measure_delays(node *n, unsigned writers)
{
    delays d = {.node = n};
    for (n->writers = writers; writers; writers--)
        env_spawn(n->e, write_throttled, &d);
    while (n->writers)
        env_sleep_us(n->e, PAUSE_US);
    check(llabs(d.total_us / d.writes - PAUSE_US) < PAUSE_US / 10);
    return d;
}

static void throttle_few_and_many(void *arg)
{
    node *n = arg;
    const storage_table_options o = storage_table_defaults();
    node_open(n);
    storage_set_table(n->s, &TABLE, &o);
    const delays few = measure_delays(n, 4), many = measure_delays(n, 800);
    check(few.longest_us < 2 * PAUSE_US);
    check(measure_delays(n, 128).longest_us < 6 * PAUSE_US);
    check(many.paused < many.writes / 10 && many.longest_us < 60000);
    n->s = storage_close(n->s);
}

static void many_throttled_writes_pool_their_pauses(void **state)
{
    (void)state;
    run(throttle_few_and_many, 1);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(budget),
        cmocka_unit_test(overwritten_rows),
        cmocka_unit_test(log_budget),
        cmocka_unit_test(beside_compaction),
        cmocka_unit_test(failing_flushes),
        cmocka_unit_test(one_failing_table),
        cmocka_unit_test(busy_failing_table),
        cmocka_unit_test(flush_period),
        cmocka_unit_test(standing_request),
        cmocka_unit_test(a_slow_flush_slows_writes_without_stopping_them),
        cmocka_unit_test(a_flush_hurries_while_a_caller_waits),
        cmocka_unit_test(old_memtables_return_to_the_base),
        cmocka_unit_test(scanned_memtables_keep_the_base),
        cmocka_unit_test(reads_of_dead_rows_return_a_table_to_the_base),
        cmocka_unit_test(a_start_flushes_the_large_memtables_of_indexed_tables),
        cmocka_unit_test(many_throttled_writes_pool_their_pauses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
