/* Compaction on the simulated disk: what it drops and what it must keep, that it stops, that what
 * it published stays. */
#include "runtime/sim/sim.h"
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

static const uuid TABLE = {{7}};
enum { GC_GRACE_S = 100 };

typedef struct fixture {
    sim *sim;
    env *e;
    storage_options o;
    storage_table_options t;
    storage *s;
    err_info err;
    compaction_event last; /* the event of the compaction that ended last */
    unsigned ended;
    void (*test)(struct fixture *f);
} fixture;

#define must_do(call)                                                                              \
    do {                                                                                           \
        if ((call) != 0) {                                                                         \
            fprintf(stderr, "%s:%d: %s\n", __FILE__, __LINE__, f->err.text);                       \
            abort();                                                                               \
        }                                                                                          \
    } while (0)

static void note_ended(void *arg, const compaction_event *e)
{
    fixture *f = arg;
    f->last = *e;
    f->ended++;
}

static void open_it(fixture *f)
{
    must_do(storage_open(f->e, &f->o, &f->s, &f->err));
    storage_set_table(f->s, &TABLE, &f->t);
}

static void reopen(fixture *f)
{
    f->s = storage_close(f->s);
    open_it(f);
}

static void run_fixture(void *arg)
{
    fixture *f = arg;
    open_it(f);
    f->test(f);
    f->s = storage_close(f->s);
}

static void run_one(void **state)
{
    fixture f = {.test = (void (*)(fixture *)) * state};
    f.sim = sim_new(3);
    f.e = sim_env(f.sim);
    f.o = (storage_options){.data_dir = "/n/data",
                            .commitlog_dir = "/n/log",
                            .cluster_name = "Test Cluster",
                            .sync = SYNC_PERIODIC,
                            .sync_period_ms = 100,
                            .segment_bytes = 1 << 20,
                            .commitlog_total_bytes = 8 << 20,
                            .memtable_bytes = 8 << 20,
                            .block_cache_bytes = 1 << 16,
                            .on_compaction = note_ended,
                            .compaction_arg = &f};
    f.t = storage_table_defaults();
    f.t.gc_grace_s = GC_GRACE_S;
    f.t.compaction.enabled = false;
    check(sim_run_main(f.sim, run_fixture, &f));
    sim_free(f.sim);
}

/* ---- writing and looking ---- */

static int32_t now_s(const fixture *f)
{
    return (int32_t)(env_now_us(f->e) / 1000000);
}

static void apply(fixture *f, uint8_t key, row *r, deletion partition)
{
    static const uint8_t CLUSTERING[] = {1, CK_END};
    mutation m = {.table = TABLE, .key = bytes_of(&key, 1), .deletion = partition};
    if (r) {
        r->clustering = bytes_of(CLUSTERING, 2);
        m.rows = r;
        m.n_rows = 1;
    }
    const mutation *p = &m;
    must_do(storage_apply(f->s, REQUEST(f->e, NULL, &f->err), &p, 1, WRITE_LOGGED));
}

static void put(fixture *f, uint8_t key, int64_t timestamp, int32_t ttl_s, size_t size)
{
    static uint8_t value[64 << 10];
    for (size_t i = 0; i < size; i++)
        value[i] = (uint8_t)env_random(f->e);
    cell c = {.column = 1,
              .flags = ttl_s ? CELL_EXPIRING : 0,
              .ttl_s = ttl_s,
              .local_s = ttl_s ? (uint32_t)(now_s(f) + ttl_s) : NO_DELETION_TIME,
              .timestamp = timestamp,
              .value = bytes_of(value, size)};
    row r = {.live = LIVENESS_NONE, .deletion = DELETION_NONE, .n_cells = 1, .cells = &c};
    apply(f, key, &r, DELETION_NONE);
}

static void delete_row_as_of(fixture *f, uint8_t key, int64_t timestamp, int32_t local_s)
{
    row r = {.live = LIVENESS_NONE, .deletion = {timestamp, local_s}};
    apply(f, key, &r, DELETION_NONE);
}

static void delete_row(fixture *f, uint8_t key, int64_t timestamp)
{
    delete_row_as_of(f, key, timestamp, now_s(f));
}

static void delete_partition(fixture *f, uint8_t key, int64_t timestamp)
{
    apply(f, key, NULL, (deletion){timestamp, now_s(f)});
}

static void flush(fixture *f)
{
    must_do(storage_flush(f->s, &TABLE, &f->err));
}

static void compact(fixture *f)
{
    must_do(storage_compact(f->s, &TABLE, &f->err));
}

static void pass(fixture *f, int64_t s)
{
    env_sleep_us(f->e, s * 1000000);
}

typedef struct seen {
    unsigned live, tombstones;
} seen;

static seen look(fixture *f)
{
    read_command c = {
        .table = TABLE, .limit = UINT32_MAX, .partition_limit = UINT32_MAX, .now_s = now_s(f)};
    arena a;
    arena_init(&a, 4096);
    read_result *r;
    must_do(storage_read(f->s, REQUEST(f->e, &a, &f->err), &c, &r));
    seen found = {r->live_rows, r->tombstones};
    for (uint32_t i = 0; i < r->n_partitions; i++) /* which the thresholds do not count */
        found.tombstones += !deletion_is_none(r->partitions[i].deletion);
    arena_done(&a);
    return found;
}

static unsigned live(fixture *f)
{
    return look(f).live;
}

static unsigned tombstones(fixture *f)
{
    return look(f).tombstones;
}

static unsigned files(fixture *f)
{
    storage_table_stats s;
    storage_stats(f->s, &TABLE, &s);
    return (unsigned)s.sstables;
}

/* ---- what goes and what stays ---- */

static void merges_to_one(fixture *f)
{
    for (uint8_t i = 0; i < 5; i++) {
        put(f, i % 3, i, 0, 10);
        flush(f);
    }
    check(files(f) == 5);
    compact(f);
    check(files(f) == 1 && live(f) == 3 && f->ended == 1);
    check(f->last.files_in == 5 && f->last.files_out == 1 && f->last.partitions == 3);
    reopen(f);
    check(files(f) == 1 && live(f) == 3);
}

static void shadowed_data_goes_tombstone_stays(fixture *f)
{
    put(f, 1, 10, 0, 10000);
    flush(f);
    delete_row(f, 1, 20);
    flush(f);
    compact(f);
    check(files(f) == 1 && live(f) == 0 && tombstones(f) > 0);
    check(f->last.bytes_in > 10000 && f->last.bytes_out < 3000);
}

static void tombstone_goes_after_grace(fixture *f)
{
    put(f, 1, 10, 0, 10);
    delete_row(f, 1, 20);
    put(f, 2, 10, 0, 10);
    delete_partition(f, 2, 20);
    put(f, 3, 10, 0, 10);
    flush(f);
    pass(f, GC_GRACE_S - 1);
    compact(f);
    check(tombstones(f) >= 2);
    pass(f, 2);
    compact(f);
    check(tombstones(f) == 0 && live(f) == 1 && files(f) == 1);
    delete_row(f, 3, 20);
    flush(f);
    pass(f, GC_GRACE_S + 1);
    compact(f);
    check(files(f) == 0); /* nothing is left, not even a file */
    reopen(f);
    check(live(f) == 0 && files(f) == 0);
}

/* Older data in a memtable: the tombstone must stay, or it would come back. */
static void tombstone_waits_for_memtable(fixture *f)
{
    delete_row(f, 1, 20);
    delete_partition(f, 2, 20);
    flush(f);
    put(f, 2, 50, 0, 10);
    flush(f);
    pass(f, GC_GRACE_S + 1);
    compaction_totals before, after;
    storage_compaction_totals(f->s, &before);
    put(f, 1, 10, 0, 10); /* late, and covered */
    put(f, 2, 10, 0, 10);
    must_do(storage_upgrade_until(f->s, &TABLE, true, 0,
                                  &f->err)); /* rewrites files, flushes nothing */
    storage_compaction_totals(f->s, &after);
    check(after.completed == before.completed + 2);
    flush(f);
    check(live(f) == 1);
    compact(f);
    check(live(f) == 1 && tombstones(f) == 0);
}

/* Older data in an SSTable outside of the compaction: likewise. */
static void tombstone_waits_for_other_files(fixture *f)
{
    put(f, 1, 10, 0, 10);
    put(f, 9, 10, 0, 10);
    flush(f);
    delete_row(f, 1, 20);
    delete_row(f, 5, 20); /* nobody else has it, but within the other's range of keys */
    flush(f);
    pass(f, GC_GRACE_S + 1);
    must_do(storage_upgrade_until(f->s, &TABLE, true, 0, &f->err)); /* one by one */
    check(live(f) == 1 && files(f) == 2);
    check(tombstones(f) == 1); /* key 5: the bloom filter knows better */
    compact(f);
    check(live(f) == 1 && tombstones(f) == 0 && files(f) == 1);
}

/* A file that has nothing of a partition but its deletion, another nothing but its rows. */
static void partition_tombstone_waits_for_rows(fixture *f)
{
    put(f, 1, 10, 0, 10);
    flush(f);
    delete_partition(f, 1, 20);
    flush(f);
    pass(f, GC_GRACE_S + 1);
    must_do(storage_upgrade_until(f->s, &TABLE, true, 0, &f->err)); /* one by one */
    check(live(f) == 0 && files(f) == 2);
    f->t.compaction.strategy = STRATEGY_TIME_WINDOW;
    f->t.compaction.enabled = true;
    storage_set_table(f->s, &TABLE, &f->t);
    pass(f, 70);
    check(live(f) == 0);
    compact(f);
    check(live(f) == 0 && files(f) == 0);
}

static void expired_cells_turn_and_go(fixture *f)
{
    put(f, 1, 10, 50, 1000);
    put(f, 2, 10, 0, 10);
    flush(f);
    check(live(f) == 2);
    pass(f, 51);
    check(live(f) == 1);
    compact(f);
    check(live(f) == 1 && tombstones(f) == 1 && f->last.bytes_out + 500 < f->last.bytes_in);
    pass(f, GC_GRACE_S);
    compact(f);
    check(live(f) == 1 && tombstones(f) == 0);
}

/* ---- by itself ---- */

static void wait_for_compactions(fixture *f)
{
    for (int i = 0; i < 100 && (storage_pending_compactions(f->s, &TABLE) || i < 3); i++)
        pass(f, 1);
}

static void starts_by_itself(fixture *f)
{
    f->t.compaction.enabled = true;
    storage_set_table(f->s, &TABLE, &f->t);
    for (uint8_t i = 0; i < 8; i++) {
        put(f, i, i, 0, 100);
        flush(f);
    }
    wait_for_compactions(f);
    check(files(f) < 4 && live(f) == 8);
    storage_enable_compaction(f->s, &TABLE, false);
    unsigned had = files(f);
    for (uint8_t i = 0; i < 8; i++) {
        put(f, i, i, 0, 100);
        flush(f);
    }
    wait_for_compactions(f);
    check(files(f) == had + 8);
    f->t.compaction.enabled = false; /* what is said by hand counts more */
    storage_set_table(f->s, &TABLE, &f->t);
    storage_enable_compaction(f->s, &TABLE, true);
    wait_for_compactions(f);
    check(files(f) < 4 && live(f) == 8);
    unsigned min, max;
    storage_set_thresholds(f->s, &TABLE, 9, 9);
    storage_set_table(f->s, &TABLE, &f->t);
    storage_get_thresholds(f->s, &TABLE, &min, &max);
    check(min == 9 && max == 9);
    had = files(f);
    for (uint8_t i = 0; i < 5; i++) {
        put(f, i, i, 0, 100);
        flush(f);
    }
    wait_for_compactions(f);
    check(files(f) == had + 5);
    storage_set_thresholds(f->s, &TABLE, 2, 9);
    wait_for_compactions(f);
    check(files(f) == 1 && live(f) == 8);
}

static int64_t time_of_a_write(fixture *f)
{
    int64_t start = env_mono_us(f->e);
    put(f, 1, 1000000, 0, 100);
    return env_mono_us(f->e) - start;
}

static void writes_wait_when_it_is_behind(fixture *f)
{
    f->t.compaction.enabled = true;
    storage_set_table(f->s, &TABLE, &f->t);
    storage_limit_compactions(f->s, 1, 1000); /* bytes a second: none will end */
    check(time_of_a_write(f) < 1000);
    for (uint8_t i = 0; i < 200 && files(f) < 36; i++) {
        put(f, i, i, 0, 60000);
        flush(f);
    }
    pass(f, 1);
    check(time_of_a_write(f) >= 50000);
    storage_enable_compaction(f->s, &TABLE, false); /* then there is nothing to wait for */
    pass(f, 1);
    check(time_of_a_write(f) < 1000);
    storage_enable_compaction(f->s, &TABLE, true);
    pass(f, 1);
    check(time_of_a_write(f) >= 50000);
    storage_limit_compactions(f->s, 1, 0);
    wait_for_compactions(f);
    check(time_of_a_write(f) < 1000 && files(f) < 10);
}

/* ---- strategies, on real files ---- */

static void strategy(fixture *f, compaction_strategy s)
{
    f->t.compaction.strategy = s;
    f->t.compaction.enabled = true;
    storage_set_table(f->s, &TABLE, &f->t);
}

static const uint64_t *levels(fixture *f)
{
    static storage_table_stats s;
    storage_stats(f->s, &TABLE, &s);
    return s.level_sstables;
}

static void levels_fill(fixture *f)
{
    f->t.compaction.sstable_bytes = 20000;
    f->t.compaction.fanout = 4;
    strategy(f, STRATEGY_LEVELED);
    for (unsigned i = 0; i < 60; i++) {
        for (unsigned k = 0; k < 10; k++)
            put(f, (uint8_t)(k * 25 + i % 25), i, 0, 1000);
        flush(f);
    }
    wait_for_compactions(f);
    const uint64_t *l = levels(f);
    check(l[0] < 4 && l[1] > 1 && l[2] > 1 && live(f) == 250);
    unsigned had = files(f), second = (unsigned)l[2];
    reopen(f);
    check(files(f) == had && levels(f)[2] == second && live(f) == 250);
    compact(f); /* one run, in one level: by the inputs' size, near what level 2 takes (320 KB) */
    check(levels(f)[2] == files(f) || levels(f)[3] == files(f));
    check(files(f) > 5 && live(f) == 250);
    strategy(f, STRATEGY_SIZE_TIERED); /* from now on it is that */
    f->t.compaction.enabled = false;
    compact(f);
    check(files(f) == 1 && levels(f)[0] == 1 && live(f) == 250);
}

/* A key in each file: none overlaps another, so that none is written again to change its level. */
static void files_move_down(fixture *f)
{
    f->t.compaction.sstable_bytes = 20000;
    f->t.compaction.fanout = 2;
    f->t.compaction.move_single = true;
    strategy(f, STRATEGY_LEVELED);
    for (uint8_t i = 0; i < 10; i++) {
        put(f, i, i, 0, 30000);
        flush(f);
        wait_for_compactions(f);
    }
    check(f->ended == 10); /* out of level 0 each is written once */
    check(levels(f)[0] == 0 && levels(f)[1] <= 1 && levels(f)[2] <= 2 && levels(f)[3] >= 1);
    unsigned deep = (unsigned)levels(f)[3];
    reopen(f);
    check(levels(f)[3] == deep && live(f) == 10);
}

static void windows_expire_whole(fixture *f)
{
    f->t.compaction.window = 1000;
    strategy(f, STRATEGY_TIME_WINDOW);
    for (unsigned i = 0; i < 12; i++) { /* three windows of four files */
        put(f, (uint8_t)i, 100 + i / 4 * 1000 + i % 4, 100, 1000);
        flush(f);
    }
    wait_for_compactions(f);
    check(files(f) == 3 && live(f) == 12);
    put(f, 100, 5000, 0, 10);
    flush(f);
    pass(f, 100 + GC_GRACE_S + 70);
    check(files(f) == 1 && live(f) == 1 && tombstones(f) == 0);
    check(f->last.files_in == 3 && f->last.files_out == 0 && f->last.bytes_out == 0);
}

/* What has expired may shadow what is in a memtable. */
static void expired_files_wait_for_memtable(fixture *f)
{
    strategy(f, STRATEGY_TIME_WINDOW);
    put(f, 1, 100, 50, 1000);
    flush(f);
    put(f, 1, 50, 0, 10);
    pass(f, 50 + GC_GRACE_S + 70);
    check(files(f) == 1 && live(f) == 0);
    flush(f);
    wait_for_compactions(f);
    check(live(f) == 0);
}

static void rewritten_for_its_tombstones(fixture *f)
{
    for (uint8_t i = 0; i < 10; i++)
        put(f, i, 10, 0, 1000);
    for (uint8_t i = 0; i < 10; i++)
        delete_row(f, i, 20);
    put(f, 20, 10, 0, 10);
    flush(f);
    f->t.compaction.tombstone_interval_s = 10;
    f->t.compaction.only_repaired_tombstones = true;
    strategy(f, STRATEGY_SIZE_TIERED);
    pass(f, GC_GRACE_S + 70);
    check(f->ended == 0 && tombstones(f) == 10);
    compact(f);
    check(tombstones(f) == 10); /* none goes */
    f->t.compaction.only_repaired_tombstones = false;
    storage_set_table(f->s, &TABLE, &f->t);
    pass(f, 70);
    check(f->last.kind == COMPACTION_TOMBSTONES && tombstones(f) == 0 && live(f) == 1);
    unsigned ended = f->ended;
    pass(f, 300);
    check(f->ended == ended);
}

/* Where only repaired ones may go. */
static void tombstones_wait_for_a_repair(fixture *f)
{
    f->t.compaction.only_repaired_tombstones = true;
    strategy(f, STRATEGY_SIZE_TIERED);
    for (uint8_t i = 0; i < 10; i++)
        delete_row(f, i, 20);
    flush(f);
    storage_set_repaired(f->s, &TABLE, env_now_us(f->e) / 1000000 - 10);
    pass(f, GC_GRACE_S + 70);
    compact(f);
    check(tombstones(f) == 10);
    storage_set_repaired(f->s, &TABLE, env_now_us(f->e) / 1000000);
    compact(f);
    check(tombstones(f) == 0);
}

/* With tombstone_gc, expired files are still dropped whole, once a repair is late enough. */
static void expired_files_wait_for_a_repair(fixture *f)
{
    f->t.tombstone_gc = (tombstone_gc){TOMBSTONE_GC_REPAIR, 500};
    strategy(f, STRATEGY_TIME_WINDOW);
    int64_t written_s = env_now_us(f->e) / 1000000;
    put(f, 1, 100, 50, 1000);
    flush(f);
    storage_set_repaired(f->s, &TABLE, written_s + 400);
    pass(f, 600 + GC_GRACE_S);
    check(files(f) == 1);
    storage_set_repaired(f->s, &TABLE, written_s + 600);
    pass(f, 70);
    check(files(f) == 0);
}

typedef struct helper {
    fixture *f;
    int result;
    bool done;
} helper;

static void compact_beside(void *arg)
{
    helper *h = arg;
    err_info err;
    h->result = storage_compact(h->f->s, &TABLE, &err);
    h->done = true;
}

static void make_large(fixture *f)
{
    for (uint8_t i = 0; i < 60; i++) {
        put(f, i, i, 0, 60000);
        if (i % 20 == 19)
            flush(f);
    }
    storage_limit_compactions(f->s, 1, 100000); /* so that it takes its time */
}

static void truncate_stops_it(fixture *f)
{
    make_large(f);
    helper h = {.f = f};
    env_spawn(f->e, compact_beside, &h);
    pass(f, 5);
    arena a;
    arena_init(&a, 1024);
    const compaction_status *running;
    check(!h.done && storage_list_compactions(f->s, &a, &running) == 1);
    check(running[0].done_bytes > 0 && running[0].done_bytes < running[0].total_bytes);
    arena_done(&a);
    must_do(storage_truncate(f->s, &TABLE, &f->err));
    check(live(f) == 0 && files(f) == 0);
    pass(f, 1);
    check(h.done && h.result == ERR_CANCELLED && files(f) == 0);
    reopen(f);
    check(live(f) == 0 && files(f) == 0);
}

static void stop_leaves_all_as_it_was(fixture *f)
{
    make_large(f);
    helper h = {.f = f};
    env_spawn(f->e, compact_beside, &h);
    pass(f, 5);
    check(storage_stop_compactions(f->s, COMPACTION_CLEANUP) == 0);
    check(storage_stop_compactions(f->s, COMPACTION_NORMAL) == 1);
    pass(f, 1);
    check(h.done && h.result == ERR_CANCELLED && files(f) == 3 && live(f) == 60);
    storage_limit_compactions(f->s, 1, 0);
    compact(f);
    check(files(f) == 1 && live(f) == 60);
}

static void writes_go_on(fixture *f)
{
    make_large(f);
    helper h = {.f = f};
    env_spawn(f->e, compact_beside, &h);
    for (uint8_t i = 0; i < 30; i++) {
        put(f, i, 1000 + i, 0, 100);
        put(f, (uint8_t)(100 + i), 1, 0, 100);
        if (i % 10 == 5)
            flush(f);
        pass(f, 1);
        check(live(f) == 61u + i);
    }
    while (!h.done)
        pass(f, 1);
    check(h.result == 0 && live(f) == 90 && files(f) == 4);
    reopen(f);
    check(live(f) == 90);
}

/* ---- cleanup, damage ---- */

static int clean_in_steps(fixture *f, const key_range *keep, unsigned n)
{
    cleanup_cursor c = {TABLE, keep, n};
    int r;
    while ((r = storage_cleanup_step(f->s, &c, &f->err)) > 0)
        continue;
    return r;
}

static void cleanup_in_steps_rewrites_only_files_with_foreign_keys(fixture *f)
{
    for (uint8_t i = 0; i < 40; i++)
        put(f, i, i, 0, 10);
    flush(f);
    buf from = {0}, to = {0};
    uint8_t room[TOKEN_FIXED_MAX];
    key_encode_token_bound(PARTITIONER_MURMUR3, token_of_int(INT64_MIN / 2, room), false, &from);
    key_encode_token_bound(PARTITIONER_MURMUR3, token_of_int(INT64_MAX / 2, room), false, &to);
    const key_range ends[] = {{BYTES_EMPTY, buf_view(&from)}, {buf_view(&to), BYTES_NULL}};
    storage_enable_compaction(f->s, &TABLE, false);
    check(clean_in_steps(f, ends, 2) == ERR_OVERLOADED && live(f) == 40);
    storage_enable_compaction(f->s, &TABLE, true);
    must_do(clean_in_steps(f, ends, 2));
    unsigned left = live(f);
    check(left > 5 && left < 35 && f->ended == 1 && f->last.kind == COMPACTION_CLEANUP);
    must_do(clean_in_steps(f, ends, 2)); /* the file still spans the gap */
    check(f->ended == 1 && live(f) == left);
    must_do(clean_in_steps(f, NULL, 0));
    check(live(f) == 0 && files(f) == 0);
    buf_done(&from);
    buf_done(&to);
}

static void cleanup_keeps_what_is_ours(fixture *f)
{
    for (uint8_t i = 0; i < 40; i++)
        put(f, i, i, 0, 10);
    flush(f);
    buf bound = {0};
    uint8_t zero[TOKEN_FIXED_MAX];
    key_encode_token_bound(PARTITIONER_MURMUR3, token_of_int(0, zero), false, &bound);
    key_range upper = {buf_view(&bound), BYTES_NULL};
    must_do(storage_cleanup(f->s, &TABLE, &upper, 1, &f->err));
    unsigned left = live(f);
    check(left > 5 && left < 35 && f->ended == 1 && f->last.kind == COMPACTION_CLEANUP);
    must_do(storage_cleanup(f->s, &TABLE, &upper, 1, &f->err));
    check(f->ended == 1 && live(f) == left); /* nothing to do */
    must_do(storage_cleanup(f->s, &TABLE, NULL, 0, &f->err));
    check(live(f) == 0 && files(f) == 0);
    buf_done(&bound);
}

static uint64_t bytes_on_disk(fixture *f)
{
    storage_table_stats s;
    storage_stats(f->s, &TABLE, &s);
    return s.live_bytes;
}

/* 1: deleted as a row, 2: with its partition, 3: overwritten, 4: lives. */
static void garbage_goes_file_by_file(fixture *f)
{
    for (uint8_t key = 1; key <= 4; key++)
        put(f, key, 10, 0, 10000);
    flush(f);
    delete_row(f, 1, 20);
    delete_partition(f, 2, 20);
    put(f, 3, 20, 0, 10);
    put(f, 9, 20, 0, 10);
    flush(f);
    check(live(f) == 3 && bytes_on_disk(f) > 40000);
    must_do(storage_collect_garbage(f->s, &TABLE, false, &f->err));
    uint64_t left = bytes_on_disk(f);
    check(f->ended == 2 && f->last.kind == COMPACTION_GARBAGE);
    check(files(f) == 2 && live(f) == 3 && tombstones(f) > 0);
    check(left > 20000 && left < 25000);
    must_do(storage_collect_garbage(f->s, &TABLE, true, &f->err));
    check(files(f) == 2 && live(f) == 3 && tombstones(f) > 0);
    check(bytes_on_disk(f) > 10000 && bytes_on_disk(f) < 15000);
    reopen(f);
    check(live(f) == 3);
    delete_partition(f, 4, 30);
    flush(f);
    must_do(storage_collect_garbage(f->s, &TABLE, true, &f->err));
    check(live(f) == 2 && bytes_on_disk(f) < 5000); /* nothing was left of the first file */
    check(files(f) == 2);
}

/* Of deletions with one timestamp the later one's grace counts, whichever file is rewritten first.
 */
static void garbage_is_not_the_later_deletion(fixture *f)
{
    int32_t now = now_s(f), later = now + GC_GRACE_S / 2;
    delete_row_as_of(f, 1, 20, now);
    delete_row_as_of(f, 2, 20, later);
    flush(f);
    delete_row_as_of(f, 1, 20, later);
    delete_row_as_of(f, 2, 20, now);
    flush(f);
    must_do(storage_collect_garbage(f->s, &TABLE, false, &f->err));
    pass(f, GC_GRACE_S + 2);
    compact(f);
    check(tombstones(f) == 2);
    pass(f, GC_GRACE_S / 2);
    compact(f);
    check(tombstones(f) == 0);
}

static void read_partition(fixture *f, uint8_t key)
{
    read_command c = {.table = TABLE,
                      .key = bytes_of(&key, 1),
                      .limit = UINT32_MAX,
                      .partition_limit = UINT32_MAX,
                      .now_s = now_s(f)};
    arena a;
    arena_init(&a, 4096);
    read_result *r;
    must_do(storage_read(f->s, REQUEST(f->e, &a, &f->err), &c, &r));
    arena_done(&a);
}

/* The large ones are read most, so they would be merged first; there is no space for that. */
static void small_files_do_not_wait_for_space(fixture *f)
{
    for (uint8_t i = 0; i < 4; i++) {
        put(f, i, 1, 0, 60000);
        flush(f);
        for (int k = 0; k < 1000; k++)
            read_partition(f, i);
    }
    for (uint8_t i = 10; i < 14; i++) {
        put(f, i, 1, 0, 100);
        flush(f);
    }
    sim_disk_space(f->sim, 100000);
    f->t.compaction.enabled = true;
    f->t.compaction.min_sstable_bytes = 1;
    storage_set_table(f->s, &TABLE, &f->t);
    wait_for_compactions(f);
    check(f->ended == 1 && f->last.files_in == 4 && files(f) == 5);
    sim_disk_space(f->sim, UINT64_MAX);
    pass(f, 61); /* it looks around */
    wait_for_compactions(f);
    check(files(f) == 2 && live(f) == 8);
}

static void damage_sets_a_file_aside(fixture *f)
{
    for (uint8_t i = 0; i < 30; i++)
        put(f, i, i, 0, 1000);
    flush(f);
    put(f, 50, 1, 0, 10);
    flush(f);
    check(sim_corrupt(f->sim, "/n/data/unnamed/table-07000000000000000000000000000000/1-Data.ldb",
                      100, 3) == 0);
    check(storage_compact(f->s, &TABLE, &f->err) == ERR_CORRUPT);
    check(strstr(f->err.text, "1-Data.ldb") && files(f) == 2);
    f->t.compaction.enabled = true;
    storage_set_table(f->s, &TABLE, &f->t);
    for (uint8_t i = 0; i < 3; i++) {
        put(f, 60, i, 0, 10);
        flush(f);
    }
    wait_for_compactions(f);
    check(files(f) == 2); /* the others were merged */
}

#define TEST(fn)                                                                                   \
    {                                                                                              \
#fn, run_one, NULL, NULL, (void *)(fn)                                                     \
    }
TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(merges_to_one),
        TEST(shadowed_data_goes_tombstone_stays),
        TEST(tombstone_goes_after_grace),
        TEST(tombstone_waits_for_memtable),
        TEST(tombstone_waits_for_other_files),
        TEST(partition_tombstone_waits_for_rows),
        TEST(expired_cells_turn_and_go),
        TEST(starts_by_itself),
        TEST(writes_wait_when_it_is_behind),
        TEST(levels_fill),
        TEST(files_move_down),
        TEST(windows_expire_whole),
        TEST(expired_files_wait_for_memtable),
        TEST(rewritten_for_its_tombstones),
        TEST(tombstones_wait_for_a_repair),
        TEST(expired_files_wait_for_a_repair),
        TEST(truncate_stops_it),
        TEST(stop_leaves_all_as_it_was),
        TEST(writes_go_on),
        TEST(cleanup_keeps_what_is_ours),
        TEST(cleanup_in_steps_rewrites_only_files_with_foreign_keys),
        TEST(garbage_goes_file_by_file),
        TEST(garbage_is_not_the_later_deletion),
        TEST(small_files_do_not_wait_for_space),
        TEST(damage_sets_a_file_aside),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
