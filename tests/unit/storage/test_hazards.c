/* What must not bring back what was deleted, and what must not keep a node busy for nothing. */
#include "model/key.h"
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"
#include "tests/unit/storage/small_node.h"
#include "tests/unit/test_main.h"

enum { SEEDS = 20, LOOK_AROUND_S = 61 };

static void pass(node *n, int64_t s)
{
    env_sleep_us(n->e, s * 1000000);
}

static void flush(node *n)
{
    check(storage_flush(n->s, &TABLE, &n->err) == 0);
}

static unsigned files(node *n)
{
    storage_table_stats t;
    storage_stats(n->s, &TABLE, &t);
    return (unsigned)t.sstables;
}

/* No grace for tombstones; compaction by itself or not. */
static void set_table(node *n, bool enabled)
{
    storage_table_options o = storage_table_defaults();
    o.gc_grace_s = 0;
    o.compaction.enabled = enabled;
    storage_set_table(n->s, &TABLE, &o);
}

/* The partition of rows i, i + 5, ... */
static void delete_partition_at(node *n, int i, int64_t timestamp)
{
    uint8_t key = (uint8_t)(i % 5);
    mutation m = {.table = TABLE,
                  .key = bytes_of(&key, 1),
                  .deletion = {timestamp, (int32_t)(env_now_us(n->e) / 1000000)}};
    const mutation *p = &m;
    check(storage_apply(n->s, REQUEST(n->e, NULL, &n->err), &p, 1, WRITE_LOGGED) == 0);
    pass(n, 2);
}

static void delete_partition(node *n, int i)
{
    delete_partition_at(n, i, 2);
}

static void run_seeds(void (*fn)(void *arg), unsigned seeds)
{
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        node n;
        node_init(&n, seed);
        check(sim_run_main(n.sim, fn, &n));
        sim_free(n.sim);
    }
}

static void begin(node *n, bool enabled)
{
    open_main(n);
    check(n->result == 0);
    set_table(n, enabled);
}

static void reopen(node *n, bool enabled)
{
    close_main(n);
    begin(n, enabled);
}

/* ---- a partition that is all there is in two files: its deletion in one, its rows in the other
 * ---- */

static void rewrite_beside_rows(void *arg)
{
    node *n = arg;
    begin(n, false);
    check(write_row(n, &TABLE, 3) == 0);
    flush(n);
    delete_partition(n, 3);
    flush(n);
    check(storage_upgrade_until(n->s, &TABLE, true, 0, &n->err) == 0); /* one by one */
    check(files(n) == 2 && count_row(n, &TABLE, 3) == 0);
    check(storage_compact(n->s, &TABLE, &n->err) == 0);
    check(files(n) == 0 && count_row(n, &TABLE, 3) == 0);
    close_main(n);
}

/* A deletion wins against a row with the same timestamp. */
static void rewrite_beside_rows_as_old(void *arg)
{
    node *n = arg;
    begin(n, false);
    check(write_row(n, &TABLE, 3) == 0);
    flush(n);
    delete_partition_at(n, 3, 1);
    flush(n);
    check(storage_upgrade_until(n->s, &TABLE, true, 0, &n->err) == 0);
    check(files(n) == 2 && count_row(n, &TABLE, 3) == 0);
    close_main(n);
}

static void expire_beside_rows(void *arg)
{
    node *n = arg;
    begin(n, false);
    check(write_row(n, &TABLE, 3) == 0);
    flush(n);
    delete_partition(n, 3);
    flush(n);
    set_table(n, true);
    pass(n, LOOK_AROUND_S);
    check(files(n) == 2 && count_row(n, &TABLE, 3) == 0);
    close_main(n);
}

static void deletions_beside_rows(void **state)
{
    (void)state;
    run_seeds(rewrite_beside_rows, 1);
    run_seeds(rewrite_beside_rows_as_old, 1);
    run_seeds(expire_beside_rows, 1);
}

/* ---- TRUNCATE and what begins while it waits ---- */

typedef struct helper {
    node *n;
    int result;
    bool done;
} helper;

static void flush_beside(void *arg)
{
    helper *h = arg;
    err_info err;
    h->result = storage_flush(h->n->s, &TABLE, &err);
    h->done = true;
}

static void truncate_beside(void *arg)
{
    helper *h = arg;
    err_info err;
    h->result = storage_truncate(h->n->s, &TABLE, &err);
    h->done = true;
}

static void upgrade_beside(void *arg)
{
    helper *h = arg;
    err_info err;
    h->result = storage_upgrade_until(h->n->s, &TABLE, true, 0, &err);
    h->done = true;
}

static void truncate_waits(void *arg)
{
    node *n = arg;
    begin(n, false);
    for (int i = 0; i < 30; i++) {
        check(write_row(n, &TABLE, i) == 0);
        if (i % 10 == 9)
            flush(n);
    }
    check(write_row(n, &TABLE, 30) == 0);
    helper flushing = {n}, truncating = {n}, upgrading = {n};
    env_spawn(n->e, flush_beside, &flushing);
    env_spawn(n->e, truncate_beside, &truncating);
    env_spawn(n->e, upgrade_beside, &upgrading);
    while (!flushing.done || !truncating.done || !upgrading.done)
        pass(n, 1);
    check(flushing.result == 0 && truncating.result == 0);
    check(upgrading.result == 0 || upgrading.result == ERR_CANCELLED);
    check(files(n) == 0 && count_all(n, &TABLE) == 0);
    reopen(n, false);
    check(files(n) == 0 && count_all(n, &TABLE) == 0);
    close_main(n);
}

static void truncate_beside_maintenance(void **state)
{
    (void)state;
    run_seeds(truncate_waits, SEEDS);
}

/* ---- the node's end does not wait for long work ---- */

static void ends_long_work(void *arg)
{
    node *n = arg;
    begin(n, false);
    for (int i = 0; i < 10; i++) {
        check(write_row(n, &TABLE, i) == 0);
        if (i % 5 == 4)
            flush(n);
    }
    helper running = {n}, late = {n};
    env_spawn(n->e, upgrade_beside, &running);
    check(!running.done);
    storage_end_maintenance(n->s);
    env_spawn(n->e, upgrade_beside, &late);
    pass(n, 1);
    check(running.done && running.result == ERR_CANCELLED);
    check(late.done && late.result == ERR_CANCELLED && files(n) == 2);
    close_main(n);
}

static void end_of_maintenance(void **state)
{
    (void)state;
    run_seeds(ends_long_work, 1);
}

/* ---- failures are not tried again and again ---- */

static uint64_t failures(node *n)
{
    compaction_totals t;
    storage_compaction_totals(n->s, &t);
    return t.failed;
}

static void no_room_to_compact(void *arg)
{
    node *n = arg;
    begin(n, false);
    for (int i = 0; i < 8; i++) {
        check(write_row(n, &TABLE, i) == 0);
        flush(n);
    }
    sim_disk_space(n->sim, 100);
    set_table(n, true);
    pass(n, LOOK_AROUND_S / 2);
    check(failures(n) == 1);
    pass(n, LOOK_AROUND_S);
    check(failures(n) == 2 && files(n) == 8);
    sim_disk_space(n->sim, UINT64_MAX);
    pass(n, LOOK_AROUND_S);
    check(files(n) == 1 && count_all(n, &TABLE) == 8);
    close_main(n);
}

static void failing_compactions(void **state)
{
    (void)state;
    run_seeds(no_room_to_compact, 1);
}

/* A table rests after its flush failed; somebody else flushes or truncates it meanwhile. */
static void flushed_by_others(void *arg)
{
    node *n = arg;
    for (int with_truncate = 1; with_truncate >= 0; with_truncate--) {
        storage_table_options o = storage_table_defaults();
        o.flush_period_ms = 1000;
        open_main(n);
        check(write_row(n, &TABLE, 1) == 0);
        sim_fault(n->sim, SIM_EIO, SIM_APPEND, "-Data.ldb", 1, -1);
        storage_set_table(n->s, &TABLE, &o);
        pass(n, 20);
        check(n->failures > 0 && files(n) == 0);
        sim_heal(n->sim);
        if (with_truncate)
            check(storage_truncate(n->s, &TABLE, &n->err) == 0);
        else
            flush(n);
        uint64_t turns = sim_get_stats(n->sim).turns;
        o.flush_period_ms = 0;
        storage_set_table(n->s, &TABLE, &o);
        pass(n, 100);
        check(sim_get_stats(n->sim).turns - turns < 10000);
        close_main(n);
    }
}

static void failed_flushes(void **state)
{
    (void)state;
    run_seeds(flushed_by_others, 1);
}

/* A drain that fails leaves a node that works. */
static void no_room_to_drain(void *arg)
{
    node *n = arg;
    begin(n, false);
    check(write_row(n, &TABLE, 1) == 0);
    sim_fault(n->sim, SIM_ENOSPC, SIM_APPEND, "-Data.ldb", 1, -1);
    check(storage_drain(n->s, &n->err) == ERR_NO_SPACE);
    check(write_row(n, &TABLE, 2) == 0 && count_all(n, &TABLE) == 2);
    sim_heal(n->sim);
    check(storage_drain(n->s, &n->err) == 0);
    check(write_row(n, &TABLE, 3) == ERR_CLOSED);
    reopen(n, true);
    check(files(n) == 2 && count_all(n, &TABLE) == 2);
    close_main(n);
}

static void count_name(void *arg, const char *name)
{
    unsigned *n = arg;
    *n += strstr(name, "-Data.ldb") != NULL;
}

/* A file that was renamed, but whose name cannot be made to last, or that cannot be read. */
static void no_file_stays(void *arg)
{
    static const sim_op ops[] = {SIM_SYNC_DIR, SIM_READ};
    static const char dir[] = "/n/data/unnamed/table-07000000000000000000000000000000";
    node *n = arg;
    unsigned there = 0;
    begin(n, false);
    for (int i = 0; i < 2; i++) {
        check(write_row(n, &TABLE, i) == 0);
        sim_fault(n->sim, SIM_EIO, ops[i], "table-07", 1, -1);
        check(storage_flush(n->s, &TABLE, &n->err) == ERR_IO);
        sim_heal(n->sim);
    }
    flush(n);
    check(env_list(n->e, dir, count_name, &there, NULL) == 0 && there == files(n));
    close_main(n);
}

static void failed_drains_and_files(void **state)
{
    (void)state;
    run_seeds(no_room_to_drain, 1);
    run_seeds(no_file_stays, 1);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(deletions_beside_rows), cmocka_unit_test(truncate_beside_maintenance),
        cmocka_unit_test(failing_compactions),   cmocka_unit_test(failed_flushes),
        cmocka_unit_test(end_of_maintenance),    cmocka_unit_test(failed_drains_and_files),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
