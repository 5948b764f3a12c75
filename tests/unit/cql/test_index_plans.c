/* A query with several indexed conditions costs at most twice its cheapest single condition, in any
 * order of the conditions. Stale index entries are read only once.
 *
 * The cost is what storage has examined, with a higher weight for the read of a row. Nothing is
 * timed. The values are spread, clustered or correlated, and lie in a memtable, in one SSTable, in
 * several, or with each column in its own. */
#include <inttypes.h>
#include <sys/param.h>

#include "base/must.h"
#include "coordinator/cluster/versions.h"
#include "storage/maintenance/maintenance.h"
#include "tests/unit/cql/cost_table.h"
#include "tests/unit/test_main.h"

enum {
    ROWS = 4000,
    BATCH_ROWS = 50,
    QUERIES = 10,
    READ_COST = 8,    /* in entries */
    SLACK_COST = 1500 /* for the estimates, and for opening ranges */
};

typedef enum plan_column { CUSTOMER, STATUS, LEFT, RIGHT, PRICE, COLUMNS } plan_column;
static const char *const NAMES[COLUMNS] = {"customer", "status", "l", "r", "price"};

typedef enum placement { IN_MEMTABLE, IN_ONE_FILE, BY_AGE, BY_COLUMN, PLACEMENTS } placement;

typedef struct plan_case {
    uint64_t seed;
    bool is_sai;
    placement placed;
    unsigned width; /* of a partition */
    bool by_range;  /* the open jobs of a queue are found */
    test_node *node;
    uuid id;
} plan_case;

/* from <= value < to */
typedef struct value_range {
    plan_column column;
    unsigned from, to;
} value_range;

typedef struct query_cost {
    uint64_t rows, reads, total;
} query_cost;

/* `status` is 1 in the older three quarters. `l` and `r` are each 1 in a quarter of the rows, and
 * both in ten. */
static unsigned value_of(const plan_case *c, unsigned row, plan_column column)
{
    const unsigned quarter = cost_random(c->seed, LEFT, row, 4);
    const bool is_in_both = row % (ROWS / 10) == 7;
    const unsigned all[COLUMNS] = {cost_random(c->seed, CUSTOMER, row, 200), row >= ROWS / 4,
                                   quarter == 0 || is_in_both, quarter == 1 || is_in_both,
                                   cost_random(c->seed, PRICE, row, 1000)};
    return all[column];
}

static size_t co_fn run(const plan_case *c, const char *text)
{
    arena a;
    cql_result result = {0};
    arena_init(&a, 4096);
    node_ok(c->node, &a, text, &result);
    arena_done(&a);
    return result.n_rows;
}

static size_t co_fn run_buffer(const plan_case *c, buf *text)
{
    buf_u8(text, 0);
    const size_t rows = run(c, (const char *)text->p);
    buf_done(text);
    return rows;
}

static void co_fn flush(const plan_case *c)
{
    assert_int_equal(storage_flush(c->node->storage, &c->id, &(err_info){0}), 0);
}

static void co_fn create_table(plan_case *c)
{
    run(c, "CREATE KEYSPACE ks WITH replication = "
           "{'class': 'SimpleStrategy', 'replication_factor': 1}");
    run(c, "CREATE TABLE ks.t (p int, c int, customer int, status int, l int, r int, price int, "
           "PRIMARY KEY (p, c)) WITH compaction = "
           "{'class': 'SizeTieredCompactionStrategy', 'enabled': false}");
    for (unsigned i = 0; i < COLUMNS; i++) {
        buf text = {0};
        buf_printf(&text, "CREATE INDEX ON ks.t (%s)%s", NAMES[i], c->is_sai ? " USING 'sai'" : "");
        run_buffer(c, &text);
    }
    c->id = schema_table(current_schema(c->node->c, c->node->e), "ks", "t")->id;
}

/* Writes the columns from `first` to `last` of a batch of rows. */
static void co_fn write_batch(const plan_case *c, unsigned from, plan_column first,
                              plan_column last)
{
    buf text = {0};
    buf_str(&text, "BEGIN UNLOGGED BATCH ");
    for (unsigned row = from; row < from + BATCH_ROWS; row++) {
        for (unsigned k = first; k <= last; k++)
            buf_printf(&text, "%s %s = %u", k == first ? "UPDATE ks.t SET" : ",", NAMES[k],
                       value_of(c, row, k));
        buf_printf(&text, " WHERE p = %u AND c = %u; ", row / c->width, row % c->width);
    }
    buf_str(&text, "APPLY BATCH");
    run_buffer(c, &text);
}

static void co_fn fill_table(const plan_case *c)
{
    const bool by_column = c->placed == BY_COLUMN;
    for (unsigned k = 0; k < (by_column ? COLUMNS : 1); k++)
        for (unsigned row = 0; row < ROWS; row += BATCH_ROWS) {
            write_batch(c, row, k, by_column ? k : COLUMNS - 1);
            if (c->placed != IN_MEMTABLE &&
                (row + BATCH_ROWS) % (c->placed == BY_AGE ? ROWS / 4 : ROWS) == 0)
                flush(c);
        }
    if (c->placed == IN_ONE_FILE)
        assert_int_equal(storage_compact(c->node->storage, &c->id, &(err_info){0}), 0);
}

static query_cost co_fn measure_text(const plan_case *c, buf *text)
{
    storage_table_stats before, after;
    storage_stats(c->node->storage, &c->id, &before);
    query_cost cost = {run_buffer(c, text)};
    storage_stats(c->node->storage, &c->id, &after);
    cost.reads = after.reads - before.reads;
    cost.total = after.entries_examined - before.entries_examined + READ_COST * cost.reads;
    return cost;
}

/* Checks the number of rows against the model. */
static query_cost co_fn measure(const plan_case *c, const value_range *all, unsigned n)
{
    buf text = {0};
    uint64_t expected = 0;
    for (const value_range *v = all; v < all + n; v++) {
        buf_str(&text, v == all ? "SELECT c FROM ks.t WHERE " : " AND ");
        if (v->to == v->from + 1)
            buf_printf(&text, "%s = %u", NAMES[v->column], v->from);
        else
            buf_printf(&text, "price >= %u AND price < %u", v->from, v->to);
    }
    buf_str(&text, " ALLOW FILTERING");
    for (unsigned row = 0; row < ROWS; row++) {
        bool matches = true;
        for (const value_range *v = all; v < all + n; v++)
            matches &= value_of(c, row, v->column) - v->from < v->to - v->from;
        expected += matches;
    }
    const query_cost cost = measure_text(c, &text);
    assert_int_equal(cost.rows, expected);
    return cost;
}

static value_range draw_range(const plan_case *c, unsigned query, plan_column column)
{
    const unsigned from = value_of(c, cost_random(c->seed, COLUMNS + column, query, ROWS), column);
    const unsigned values = 1 + cost_random(c->seed, 2 * COLUMNS, query, 4) * (query % 2 ? 5 : 200);
    return (value_range){column, from, from + (column == PRICE && c->is_sai ? values : 1)};
}

static void co_fn check_all_orders(const plan_case *c, unsigned query)
{
    const unsigned n = 2 + query % 3 / 2, step = 1 + cost_random(c->seed, 0, ROWS + query, 4);
    value_range all[3];
    uint64_t cheapest = UINT64_MAX, first_cost = 0;
    for (unsigned i = 0; i < n; i++) {
        all[i] = draw_range(c, query, (query + i * step) % COLUMNS);
        const uint64_t alone = measure(c, &all[i], 1).total;
        cheapest = MIN(cheapest, alone);
    }
    for (unsigned order = 0; order < (n == 2 ? 2 : 6); order++) {
        const uint64_t cost = measure(c, all, n).total;
        first_cost = order ? first_cost : cost;
        if (cost > 2 * cheapest + SLACK_COST || cost != first_cost)
            fail_msg("seed %" PRIu64 ", query %u, order %u costs %" PRIu64
                     "; the first order %" PRIu64 "; the cheapest condition %" PRIu64,
                     c->seed, query, order, cost, first_cost, cheapest);
        const unsigned at = order % (n - 1); /* alternating exchanges pass through all orders */
        const value_range moved = all[at];
        all[at] = all[at + 1];
        all[at + 1] = moved;
    }
}

/* Only the first batch of candidates is read without the second index. */
static void co_fn check_disjoint_values(const plan_case *c)
{
    const query_cost cost = measure(c, (value_range[]){{LEFT, 1, 2}, {RIGHT, 1, 2}}, 2);
    assert_int_equal(cost.rows, 10);
    assert_in_range(cost.reads, 10, ROWS / 4 / 3);
    if (c->placed == IN_ONE_FILE)
        assert_in_range(cost.total - READ_COST * cost.reads, 10, ROWS / 4 / 2);
    if (c->placed == BY_AGE && c->width == ROWS) /* no other SSTable is searched for a row */
        assert_in_range(cost.total - READ_COST * cost.reads, 10, ROWS / 4 * 3 / 2);
}

static void co_fn check_case(test_node *n, void *arg)
{
    plan_case *c = arg;
    c->node = n;
    create_table(c);
    fill_table(c);
    for (unsigned i = 0; i < QUERIES; i++)
        check_all_orders(c, i);
    check_disjoint_values(c);
}

/* Each row is in four SSTables, with other values in each. */
static void co_fn check_overwritten(test_node *n, void *arg)
{
    plan_case *c = arg;
    c->node = n;
    create_table(c);
    for (unsigned version = 0; version < 4; version++) {
        c->seed++;
        for (unsigned row = 0; row < ROWS; row += BATCH_ROWS)
            write_batch(c, row, 0, COLUMNS - 1);
        flush(c);
    }
    for (unsigned i = 0; i < QUERIES; i++)
        check_all_orders(c, i);
}

static void further_conditions_cost_little_after_overwrites(void **state)
{
    (void)state;
    node_run(1, check_overwritten, &(plan_case){1, true, .width = 100});
}

static void further_conditions_cost_little(void **state)
{
    static const unsigned widths[] = {1, 40, ROWS};
    (void)state;
    for (unsigned i = 0; i < PLACEMENTS * ARRAY_LEN(widths); i++)
        node_run(i, check_case,
                 &(plan_case){i, i % 5 != 0, i % PLACEMENTS, widths[i / PLACEMENTS]});
}

/* The first candidates fail the range, which is then intersected. */
static void co_fn check_unflushed_range(test_node *n, void *arg)
{
    plan_case *c = arg;
    c->node = n;
    create_table(c);
    for (unsigned from = 0; from < 4 * ROWS; from += BATCH_ROWS) {
        buf text = {0};
        buf_str(&text, "BEGIN UNLOGGED BATCH ");
        for (unsigned row = from; row < from + BATCH_ROWS; row++)
            buf_printf(&text, "UPDATE ks.t SET customer = %u, price = %u WHERE p = %u AND c = 0; ",
                       row % 64, row % 5, row);
        buf_str(&text, "APPLY BATCH");
        run_buffer(c, &text);
    }
    buf text = {0};
    buf_str(&text, "SELECT c FROM ks.t WHERE customer = 7 AND price > 3 LIMIT 30");
    const query_cost cost = measure_text(c, &text);
    assert_int_equal(cost.rows, 30);
    assert_in_range(cost.total - READ_COST * cost.reads, 30, ROWS / 5);
}

static void an_unflushed_range_is_tested_on_the_rows_of_an_equality(void **state)
{
    (void)state;
    node_run(1, check_unflushed_range, &(plan_case){1, true});
}

/* ---- stale entries ---- */

static void co_fn set_status(const plan_case *c, const char *using, unsigned status, bool of_few)
{
    for (unsigned from = 0; from < ROWS; from += BATCH_ROWS) {
        buf text = {0};
        buf_str(&text, "BEGIN UNLOGGED BATCH ");
        for (unsigned row = from; row < from + BATCH_ROWS; row++)
            if ((row % (ROWS / 10) == 7) == of_few)
                buf_printf(&text, "UPDATE ks.t %s SET status = %u WHERE p = %u AND c = %u; ", using,
                           status, row / c->width, row % c->width);
        buf_str(&text, "APPLY BATCH");
        run_buffer(c, &text);
    }
}

static query_cost co_fn measure_statement(const plan_case *c, const char *statement)
{
    buf text = {0};
    buf_str(&text, statement);
    return measure_text(c, &text);
}

/* Returns the number of rows that it has read. */
static uint64_t co_fn find_open(const plan_case *c, unsigned expected)
{
    const query_cost cost =
        measure_statement(c, c->by_range ? "SELECT c FROM ks.t WHERE status >= 0 AND status < 1"
                                         : "SELECT c FROM ks.t WHERE status = 0");
    assert_int_equal(cost.rows, expected);
    return cost.reads;
}

/* The status has more entries than the customer, but few that are live. */
static void co_fn check_plan_of_queue(const plan_case *c)
{
    for (unsigned row = 0; row < ROWS / 4; row++) {
        buf text = {0};
        buf_printf(&text, "UPDATE ks.t SET customer = 1 WHERE p = %u AND c = %u", row / c->width,
                   row % c->width);
        run_buffer(c, &text);
    }
    flush(c);
    const query_cost cost = measure_statement(
        c, "SELECT c FROM ks.t WHERE customer = 1 AND status = 0 ALLOW FILTERING");
    assert_int_equal(cost.rows, 3);
    assert_in_range(cost.total, 1, ROWS / 10);
}

static void co_fn check_queue(test_node *n, void *arg)
{
    plan_case *c = arg;
    c->node = n;
    create_table(c);
    set_status(c, "", 0, true);
    set_status(c, "", 0, false);
    flush(c);
    set_status(c, "", 1, false);
    assert_int_equal(find_open(c, 10), ROWS);
    assert_in_range(find_open(c, 10), 10, ROWS / 50);
    flush(c);
    assert_in_range(find_open(c, 10), 10, ROWS / 50);
    check_plan_of_queue(c);
    set_status(c, "", 0, false);
    find_open(c, ROWS);
}

static void co_fn check_expiry(test_node *n, void *arg)
{
    plan_case *c = arg;
    c->node = n;
    create_table(c);
    for (unsigned is_flushed_late = 0; is_flushed_late < 2; is_flushed_late++) {
        set_status(c, "", 0, true);
        set_status(c, "USING TTL 10", 0, false);
        env_sleep_us(n->e, is_flushed_late * 20000000);
        flush(c);
        if (!is_flushed_late)
            find_open(c, ROWS);
        env_sleep_us(n->e, 20000000);
        assert_in_range(find_open(c, 10), 10, is_flushed_late ? ROWS / 50 : ROWS);
        assert_in_range(find_open(c, 10), 10, ROWS / 50);
    }
}

/* All jobs had the status 0. Most are finished, and were due. Of the open ones, a few are not. */
static void co_fn check_due_jobs(test_node *n, void *arg)
{
    plan_case *c = arg;
    c->node = n;
    create_table(c);
    for (unsigned round = 0; round < 2; round++) {
        for (unsigned row = 0; row < ROWS; row++) {
            const bool is_open = c->seed % 2 ? row < 20 : row % (ROWS / 20) == 0;
            buf text = {0};
            buf_printf(&text, "UPDATE ks.t SET status = %d, l = %d WHERE p = 0 AND c = %u",
                       round && !is_open, !is_open || !row, row);
            run_buffer(c, &text);
        }
        flush(c);
    }
    const char *due = "SELECT c FROM ks.t WHERE status = 0 AND l = 1 ALLOW FILTERING";
    for (unsigned i = 0; i < 3; i++) {
        const query_cost cost = measure_statement(c, due);
        assert_int_equal(cost.rows, 1);
        assert_in_range(cost.total, 1, i ? ROWS / 4 : 20 * ROWS);
    }
}

static void a_second_condition_does_not_hide_stale_entries(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2; i++)
        node_run(i, check_due_jobs, &(plan_case){i, true});
}

static void co_fn check_many_queues(test_node *n, void *arg)
{
    enum { QUEUES = 40 };
    plan_case *c = arg;
    c->node = n;
    create_table(c);
    for (unsigned row = 0; row < ROWS; row++) {
        buf text = {0};
        buf_printf(&text, "UPDATE ks.t SET customer = %u WHERE p = 0 AND c = %u", row % QUEUES,
                   row);
        run_buffer(c, &text);
    }
    flush(c);
    for (unsigned row = 0; row < ROWS; row++) {
        buf text = {0};
        buf_printf(&text, "DELETE customer FROM ks.t WHERE p = 0 AND c = %u", row);
        run_buffer(c, &text);
    }
    for (unsigned i = 0; i < 2 * QUEUES; i++) {
        buf text = {0};
        buf_printf(&text, "SELECT c FROM ks.t WHERE customer = %u", i % QUEUES);
        assert_int_equal(measure_text(c, &text).reads, i < QUEUES ? ROWS / QUEUES : 0);
    }
}

static void stale_entries_are_remembered_for_many_values(void **state)
{
    (void)state;
    node_run(1, check_many_queues, &(plan_case){1, true});
}

static void stale_entries_are_read_once(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 8; i++)
        node_run(i, i % 2 ? check_queue : check_expiry,
                 &(plan_case){i, i / 2, .width = i / 2 % 2 ? 1 : ROWS, .by_range = i / 4});
}

/* The flush gives no terms to the values that seem to have expired. */
static void co_fn check_clock_ahead(test_node *n, void *arg)
{
    plan_case *c = arg;
    c->node = n;
    create_table(c);
    set_status(c, "USING TTL 1000", 0, true);
    sim_node_skew(sim_home(n->sim), 2000000000);
    flush(c);
    find_open(c, 0);
    sim_node_skew(sim_home(n->sim), 0);
    find_open(c, 10);
}

static void a_flush_with_a_fast_clock_hides_no_rows(void **state)
{
    (void)state;
    node_run(1, check_clock_ahead, &(plan_case){.width = 1});
}

/* ---- common values ---- */

/* In one partition, the rows with the status 0 come first. So that scan must end with them. */
static void co_fn check_common_values(test_node *n, void *arg)
{
    plan_case *c = arg;
    c->node = n;
    create_table(c);
    fill_table(c);
    const query_cost scan = measure_statement(c, "SELECT c FROM ks.t");
    const query_cost most = measure(c, &(value_range){STATUS, 1, 2}, 1);
    assert_in_range(most.reads, 1, ROWS / 10);
    assert_in_range(most.total - READ_COST * most.reads, 1, scan.total + ROWS / 5);
    const query_cost first = measure(c, &(value_range){STATUS, 0, 1}, 1);
    if (c->width == ROWS)
        assert_in_range(first.total - READ_COST * first.reads, 1, scan.total / 2 + ROWS / 5);
}

static void a_common_value_costs_about_a_scan(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2 * PLACEMENTS; i++)
        node_run(i, check_common_values, &(plan_case){i, i % 3, i / 2, i % 2 ? 1 : ROWS});
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(further_conditions_cost_little),
        cmocka_unit_test(an_unflushed_range_is_tested_on_the_rows_of_an_equality),
        cmocka_unit_test(further_conditions_cost_little_after_overwrites),
        cmocka_unit_test(stale_entries_are_read_once),
        cmocka_unit_test(a_second_condition_does_not_hide_stale_entries),
        cmocka_unit_test(stale_entries_are_remembered_for_many_values),
        cmocka_unit_test(a_flush_with_a_fast_clock_hides_no_rows),
        cmocka_unit_test(a_common_value_costs_about_a_scan)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
