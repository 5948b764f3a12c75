/* What replicas give each other: two tables of which each misses some writes are read, merged, and
 * given what they lack. Then they agree, with what was written and deleted, and go on agreeing
 * while deletions outlive their gc_grace at one and not yet at the other. */
#include "coordinator/repair/repair_compare.h"
#include "tests/unit/storage/twins.h"
#include "tests/unit/test_main.h"

enum { SEEDS = 10, BATCHES = 40, BATCH = 6, REPAIR_EVERY = 3 };

/* Some get to one of them only. */
static void write_batch(twins *x)
{
    for (int i = 0; i < BATCH; i++) {
        change c;
        uint64_t lost = random_below(&x->random, 6);
        twins_draw(x, &c);
        if (lost != 0)
            twins_put(x, 0, &c);
        if (lost != 1)
            twins_put(x, 1, &c);
    }
}

static read_command command_of(twins *x, unsigned which)
{
    return (read_command){.table = twins_ids[which],
                          .with_static = true,
                          .limit = UINT32_MAX,
                          .partition_limit = UINT32_MAX,
                          .now_s = env_now_us(x->node.e) / 1000000};
}

static const partition *partition_of(const read_result *r, bytes key)
{
    for (uint32_t i = 0; i < r->n_partitions; i++)
        if (bytes_eq(r->partitions[i].key, key))
            return &r->partitions[i];
    return NULL;
}

static void give(twins *x, request *rq, unsigned which, const read_result *merged,
                 const read_result *theirs)
{
    read_command c = command_of(x, which);
    purge_time time = twins_time(x);
    err_info e = {0};
    for (uint32_t i = 0; i < merged->n_partitions; i++) {
        const partition *p = &merged->partitions[i];
        repair_pair pair = {&c, p, partition_of(theirs, p->key), BYTES_NULL, &time};
        mutation m;
        const mutation *list = &m;
        if (repair_diff(&pair, rq->arena, &m))
            ok(storage_apply(x->node.s, rq, &list, 1, WRITE_LOGGED));
    }
}

static void repair(twins *x)
{
    err_info e = {0};
    arena a;
    read_result *r[2];
    arena_init(&a, 64 << 10);
    request *rq = REQUEST(x->node.e, &a, &e);
    read_command c[2] = {command_of(x, 0), command_of(x, 1)};
    for (unsigned i = 0; i < 2; i++)
        ok(storage_read(x->node.s, rq, &c[i], &r[i]));
    const read_result *merged = read_result_merge(&c[0], (const read_result *const *)r, 2, &a);
    for (unsigned i = 0; i < 2; i++)
        give(x, rq, i, merged, r[i]);
    arena_done(&a);
}

/* The newest that the partition deletes of a row, or of the static one. */
static deletion above(const partition *p, const row *r, arena *a)
{
    uint32_t n;
    if (r == p->static_row)
        return p->deletion;
    const range_tombstone *ranges = ranges_normalize(p->ranges, p->n_ranges, p->deletion, a, &n);
    return deletion_max(p->deletion, ranges_at(ranges, n, r->clustering));
}

/* What is there is what should be; what is not may be gone. */
static void check_partition(const twins *x, unsigned k, const partition *p, const purge_time *t,
                            arena *a)
{
    bool seen[ROWS + 1] = {false};
    kept_row expected, found;
    unsigned at;
    for (uint32_t i = 0; p && i <= p->n_rows; i++) {
        const row *r = i < p->n_rows ? p->rows[i] : p->static_row;
        if (!r)
            continue;
        check(!row_seen(r, &found, &at));
        found.above = above(p, r, a);
        kept_visible(&x->kept.p[k], at, &expected);
        const char *wrong = kept_row_differs(&expected, &found, t->now_s, t->gc_before_s);
        if (wrong)
            fprintf(stderr, "row %u of partition %u: %s\n", at, k, wrong);
        check(!wrong);
        seen[at] = true;
    }
    for (unsigned i = 0; i <= ROWS; i++) {
        kept_visible(&x->kept.p[k], i, &expected);
        check(seen[i] || kept_row_may_be_gone(&expected, t->now_s, t->gc_before_s));
    }
}

static void check_rows(twins *x, unsigned which)
{
    err_info e = {0};
    arena a;
    read_result *r;
    read_command c = command_of(x, which);
    purge_time time = twins_time(x);
    arena_init(&a, 64 << 10);
    ok(storage_read(x->node.s, REQUEST(x->node.e, &a, &e), &c, &r));
    for (unsigned k = 0; k < PARTITIONS; k++)
        check_partition(x, k, partition_of(r, partition_key(k)), &time, &a);
    arena_done(&a);
}

static void heal(twins *x)
{
    unsigned leaves;
    for (int i = 0; i < BATCHES; i++) {
        write_batch(x);
        twins_age(x, 0);
        twins_age(x, 1);
        env_sleep_us(x->node.e, (int64_t)random_below(&x->random, 3000000));
        if (i % REPAIR_EVERY)
            continue;
        repair(x);
        check(twins_compare(x, &leaves) == 0);
        check_rows(x, 0);
        check_rows(x, 1);
    }
}

static void test_all_kinds(void **state)
{
    (void)state;
    twins_run(&(change_style){.jitter_us = 1000000, .expiring = true}, SEEDS, heal);
}

static void test_ranges(void **state)
{
    (void)state;
    twins_run(&(change_style){.jitter_us = 1000000, .ranges = true}, SEEDS, heal);
}

static void test_counters(void **state)
{
    (void)state;
    twins_run(&(change_style){.jitter_us = 1000000, .counters = true}, SEEDS, heal);
}

/* A tombstone that may be purged is sent only to a replica that still has a row below it. */
static void an_old_tombstone_goes_where_it_deletes_a_row(void **state)
{
    (void)state;
    const deletion old = {.timestamp = 20, .local_s = 100};
    const purge_time time = {.now_s = 1000, .gc_before_s = 500};
    row deleted = {BYTES_LIT("b"), {10, NO_TTL, NO_DELETION_TIME}, DELETION_NONE};
    range_tombstone range = {.start = BYTES_LIT("a"), .end = BYTES_LIT("c"), .deletion = old};
    const bytes key = BYTES_LIT("k");
    const partition stale = {key, DELETION_NONE, .n_rows = 1, .rows = &(row *){&deleted}};
    const partition whole = {key, old};
    const partition part = {key, DELETION_NONE, .n_ranges = 1, .ranges = &range};
    const read_command command = {0};
    mutation m;
    arena a;
    arena_init(&a, 4096);
    check(!repair_diff(&(repair_pair){&command, &whole, NULL, BYTES_NULL, &time}, &a, &m));
    check(!repair_diff(&(repair_pair){&command, &part, NULL, BYTES_NULL, &time}, &a, &m));
    check(repair_diff(&(repair_pair){&command, &whole, &stale, BYTES_NULL, &time}, &a, &m));
    check(deletion_eq(m.deletion, old));
    check(repair_diff(&(repair_pair){&command, &part, &stale, BYTES_NULL, &time}, &a, &m));
    check(m.n_ranges == 1 && deletion_eq(m.ranges[0].deletion, old));
    arena_done(&a);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_kinds),
        cmocka_unit_test(test_ranges),
        cmocka_unit_test(test_counters),
        cmocka_unit_test(an_old_tombstone_goes_where_it_deletes_a_row),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
