/* A query costs in proportion to its answer, and an index takes space in proportion to live rows.
 *
 * Each seed builds one case (cost_table.h) at two sizes, and sends the same generated queries to
 * both tables, before and after a compaction. The cost of a query is what storage has examined for
 * it. Nothing is timed. Each answer is checked against the model.
 *
 * A second test counts the SSTables that a query opens in a time series of 10 and of 100 windows.
 *
 * Environment: ILION_COST_SEEDS is the number of seeds, ILION_COST_SEED the first.
 * ILION_COST_VERBOSE=1 prints every comparison. */
#include <inttypes.h>
#include <sys/param.h>

#include "coordinator/cluster/versions.h"
#include "coordinator/derived/index/indexer.h"
#include "coordinator/holdings/holdings.h"
#include "tests/unit/cql/cost_query.h"
#include "tests/unit/test_main.h"

enum {
    SEEDS = 9,
    SMALL_ROWS = COST_ROWS_MIN,
    LARGE_ROWS = 10 * SMALL_ROWS,
    /* The cost for each row of an answer may rise by this factor, and the total by so many entries.
     * Batches double and values are random, so costs vary without growing. */
    TOLERANCE = 4,
    SLACK_ENTRIES = 300,
    /* To open a range in an index file, a read visits the single terms at both of its ends. That
     * takes up to so many entries in a file of any size, and fewer in the small table. */
    RANGE_ENTRIES = 1000,
    RANGE_READS = 3,   /* of a page with two conditions: an estimate, and batches that double */
    ENTRY_BYTES = 150, /* of a stored row without its payload, at most */
    FULL_PAGE_BYTES = 1 << 20 /* a page of this size may end before its row count */
};

/* ---- measuring ---- */

typedef struct cost {
    uint64_t rows, pages; /* that were returned */
    uint64_t entries, bytes;
    uint64_t ranges; /* how often a page may open a range in an index file */
    char text[256];
} cost;

/* A query that is being read page by page. */
typedef struct paging {
    const cost_table *table;
    query request;
    arena arena;
    bool *expected; /* by the first column: the rows that may still come */
    cost cost;
} paging;

static void check_page(paging *p, const cql_result *page)
{
    const char *of = p->table->of->text;
    size_t size = 0;
    for (size_t i = 0; i < page->n_rows; i++) {
        unsigned id = get_be32(page->values[i * page->n_columns].p);
        if (id >= p->table->n_rows || !p->expected[id])
            fail_msg("%s\n%s: row %u is wrong or repeated", of, p->cost.text, id);
        p->expected[id] = false;
        size += page->values[(i + 1) * page->n_columns - 1].n;
    }
    if (page->paging_state.p && page->n_rows < (size_t)p->request.page_size / 2 &&
        size < FULL_PAGE_BYTES)
        fail_msg("%s\n%s: a page of %d rows has only %zu", of, p->cost.text, p->request.page_size,
                 page->n_rows);
}

/* Adds the next page to the cost. Returns whether another one follows. */
static bool co_fn read_page(paging *p, unsigned page_rows)
{
    test_node *n = p->table->node;
    arena a;
    err_info err = {0};
    cql_result page;
    arena_init(&a, 4096);
    p->request.page_size = (int32_t)page_rows;
    storage_table_stats before = cost_table_stats(p->table);
    if (cql_query(n->q, REQUEST(n->e, &a, &err), &n->client, &p->request, &page) < 0)
        fail_msg("%s\n%s: %s", p->table->of->text, p->cost.text, err.text);
    storage_table_stats after = cost_table_stats(p->table);
    check_page(p, &page);
    p->cost.rows += page.n_rows;
    p->cost.pages++;
    /* The read of a single row counts only as a read. */
    p->cost.entries +=
        after.entries_examined - before.entries_examined + after.reads - before.reads;
    p->cost.bytes += after.bytes_examined - before.bytes_examined;
    p->request.paging_state =
        page.paging_state.p ? arena_copy(&p->arena, page.paging_state) : BYTES_NULL;
    arena_done(&a);
    return p->request.paging_state.p;
}

static uint64_t ranges_of_page(const cost_query *q, const cost_table *t)
{
    bool has_range = false;
    for (unsigned i = 0; i < 2; i++)
        has_range |= q->conditions[i].to > q->conditions[i].from + 1;
    if (!has_range || t->of->index == COST_LEGACY)
        return 0;
    return cost_table_stats(t).sstables * (q->conditions[1].to ? RANGE_READS : 1);
}

static cost co_fn measure(const cost_query *q, const cost_table *t)
{
    paging p = {t, .cost.ranges = ranges_of_page(q, t)};
    arena_init(&p.arena, 4096);
    const char *text = cost_query_text(q, t, &p.arena);
    snprintf(p.cost.text, sizeof p.cost.text, "%s, %s of %u", text,
             q->is_late ? "a late page" : "pages", q->page_rows);
    p.request = node_query(text);
    p.expected = arena_array(&p.arena, bool, t->n_rows);
    uint64_t wanted = cost_query_mark_answer(q, t, p.expected);
    wanted = q->limit ? MIN(wanted, q->limit) : wanted;
    if (q->is_late && wanted > 2 * q->page_rows) {
        unsigned skipped = (unsigned)wanted - 2 * q->page_rows;
        while (p.cost.rows < skipped && read_page(&p, skipped - (unsigned)p.cost.rows))
            continue;
        p.cost.rows = p.cost.pages = p.cost.entries = p.cost.bytes = 0;
        wanted = q->page_rows;
        read_page(&p, q->page_rows);
    } else {
        while (read_page(&p, q->page_rows))
            continue;
    }
    if (p.cost.rows != wanted)
        fail_msg("%s\n%s: %" PRIu64 " rows instead of %" PRIu64, t->of->text, p.cost.text,
                 p.cost.rows, wanted);
    arena_done(&p.arena);
    return p.cost;
}

/* ---- comparing ---- */

typedef struct trial {
    cost_case of;
    cost_table *small, *large;
    bool is_compacted;
    unsigned n_queries, n_failures;
} trial;

static uint64_t setting(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);
    return text ? strtoull(text, NULL, 10) : otherwise;
}

static void print_cost(const cost *c)
{
    print_message("  %s: %" PRIu64 " rows for %" PRIu64 " entries and %" PRIu64 " bytes\n", c->text,
                  c->rows, c->entries, c->bytes);
}

/* The second query has the larger table or the larger answer. */
static void compare(trial *x, const cost *first, const cost *second)
{
    double growth = MAX(1, (double)(second->rows + FEW) / (double)(first->rows + FEW));
    uint64_t for_ranges = second->pages * second->ranges * RANGE_ENTRIES;
    uint64_t most_entries =
        (uint64_t)(TOLERANCE * growth * (double)first->entries) + SLACK_ENTRIES + for_ranges;
    uint64_t most_bytes = (uint64_t)(TOLERANCE * growth * (double)first->bytes) +
                          SLACK_ENTRIES * (ENTRY_BYTES + x->of.payload_bytes) +
                          for_ranges * ENTRY_BYTES;
    bool is_cliff = second->entries > most_entries || second->bytes > most_bytes;
    x->n_failures += is_cliff;
    if (!is_cliff && !setting("ILION_COST_VERBOSE", 0))
        return;
    print_message("%s, %s the last compaction: %s\n", x->of.text,
                  x->is_compacted ? "after" : "before",
                  is_cliff ? "the cost grows faster than the answer" : "passed");
    print_cost(first);
    print_cost(second);
}

static choices next_choices(trial *x)
{
    return (choices){x->of.seed, UINT32_MAX - x->n_queries++};
}

/* False if the query is invalid, or if its cost may grow with the table. */
static bool is_applicable(const trial *x, query_kind kind)
{
    if (kind.extent == DISTINCT)
        return kind.condition == NO_CONDITION && !kind.in_partition;
    /* Old values stay in the indexes of old SSTables. */
    if (kind.condition == FORMERLY_COMMON_VALUE)
        return x->is_compacted;
    return kind.condition < NARROW_RANGE || x->of.index != COST_LEGACY;
}

static void co_fn compare_sizes(trial *x)
{
    for (unsigned i = 0; i < CONDITION_KINDS * EXTENTS * 2; i++) {
        query_kind kind = {i / 2 / EXTENTS, i / 2 % EXTENTS, i % 2};
        choices c = next_choices(x);
        /* A query that reads a large share of the table takes long, so only some are sent. */
        bool is_long = kind.condition < RARE_VALUE && !kind.in_partition &&
                       (kind.extent == LATE_PAGE || kind.extent == ALL_PAGES);
        if (!is_applicable(x, kind) || (is_long && choose(&c, 3)))
            continue;
        cost_query on_small = cost_query_of(kind, x->small, c),
                   on_large = cost_query_of(kind, x->large, c);
        cost small = measure(&on_small, x->small);
        cost large = measure(&on_large, x->large);
        compare(x, &small, &large);
    }
}

/* Makes the query return this many rows, if the table has them. A range may have a few more. */
static cost_query with_answer_of(cost_query q, const cost_table *t, unsigned rows)
{
    if (q.conditions[0].column != COST_NUMBER) {
        q.limit = rows;
        return q;
    }
    autofree unsigned *counts = xzalloc(t->n_rows * sizeof *counts);
    unsigned end = 0;
    for (unsigned i = 0; i < t->n_rows; i++)
        counts[t->rows[i].values[COST_NUMBER]] += t->rows[i].is_live;
    for (unsigned found = 0; found < rows && end < t->n_rows; end++)
        found += counts[end];
    q.conditions[0].to = end;
    return q;
}

static void co_fn compare_with_larger(trial *x, cost *last, cost_query q, unsigned rows)
{
    q = with_answer_of(q, x->large, rows);
    cost next = measure(&q, x->large);
    if (last->pages)
        compare(x, last, &next);
    *last = next;
}

/* Answers just below and above a page, and then ever larger ones up to the whole table. So they
 * pass the limit of every buffer that is smaller than the table, wherever that limit is. */
static void co_fn compare_answers(trial *x)
{
    choices c = next_choices(x);
    bool by_range = choose(&c, 2) && x->of.index != COST_LEGACY;
    unsigned page = 50 + choose(&c, 250);
    cost_query q = {{by_range ? (condition){COST_NUMBER} : (condition){COST_DONE, 1, 2}},
                    .page_rows = page};
    cost last = {0};
    compare_with_larger(x, &last, q, page - FEW);
    compare_with_larger(x, &last, q, page + 1);
    q.page_rows = DRIVER_PAGE_ROWS;
    /* Beyond a cliff, a larger answer could take minutes. */
    for (unsigned rows = page; rows < LARGE_ROWS && !x->n_failures; rows *= 3)
        compare_with_larger(x, &last, q, 3 * rows);
}

/* ---- the size of indexes ---- */

/* Each live row has one value for each index. */
static void check_postings(const cost_table *t)
{
    test_node *n = t->node;
    arena a;
    arena_init(&a, 1024);
    schema *s = coordinator_schema(n->c, n->e);
    const table *def = schema_table(s, "ks", t->name);
    for (const index_def *ix = def->indexes; ix < def->indexes + def->n_indexes; ix++) {
        table_indexer by = table_indexer_of(n->info.partitioner, def, ix);
        const terms_file_info *files;
        uint64_t postings = 0;
        for (unsigned i = storage_list_terms_files(n->storage, &t->id, &by.base.base, &a, &files);
             i-- > 0;)
            postings += files[i].postings;
        if (postings != cost_table_live_rows(t))
            fail_msg("%s\nAfter a compaction, %s has %" PRIu64 " postings for %u live rows",
                     t->of->text, ix->name, postings, cost_table_live_rows(t));
    }
    schema_unref(s);
    arena_done(&a);
}

static void check_size(trial *x, const cost_table *t, uint64_t most)
{
    uint64_t size = cost_table_stats(t).attached_bytes;
    x->n_failures += size > most;
    if (size > most || setting("ILION_COST_VERBOSE", 0))
        print_message("%s: the indexes of %u live rows take %" PRIu64
                      " bytes; the limit is %" PRIu64 "\n",
                      x->of.text, cost_table_live_rows(t), size, most);
    check_postings(t);
}

/* The measure is a table that never had other values than the small one has now. A posting is an
 * offset in an SSTable, so its size varies a little with the encoding of the rows. */
static void co_fn compare_index_sizes(trial *x)
{
    cost_table *fresh = cost_table_copy(x->small, "fresh");
    cost_table_compact(fresh);
    uint64_t most = cost_table_stats(fresh).attached_bytes * 4 / 3;
    assert_true(most > 0);
    check_size(x, x->small, most);
    /* A larger index also has more levels of merged lists. */
    check_size(x, x->large,
               most * 4 / 3 * cost_table_live_rows(x->large) / cost_table_live_rows(fresh));
    cost_table_delete_all(x->small);
    cost_table_compact(x->small);
    check_size(x, x->small, 0);
    cost_table_free(fresh);
}

static void co_fn run_trial(test_node *n, void *arg)
{
    trial *x = arg;
    /* A node purges no tombstones before it knows which ranges it owns. */
    holdings_start(n->c, 0);
    holdings_follow(n->c, n->ring);
    x->small = cost_table_new(n, &x->of, "small", SMALL_ROWS);
    x->large = cost_table_new(n, &x->of, "large", LARGE_ROWS);
    compare_sizes(x);
    compare_answers(x);
    cost_table_compact(x->small);
    cost_table_compact(x->large);
    x->is_compacted = true;
    compare_sizes(x);
    compare_answers(x);
    compare_index_sizes(x);
    cost_table_free(x->small);
    cost_table_free(x->large);
}

static void costs_follow_answers(void **state)
{
    (void)state;
    uint64_t first = setting("ILION_COST_SEED", 1);
    for (uint64_t seed = first; seed < first + setting("ILION_COST_SEEDS", SEEDS); seed++) {
        trial x = {cost_case_of(seed)};
        node_run(seed, run_trial, &x);
        if (x.n_failures)
            fail_msg("%s: %u comparisons failed", x.of.text, x.n_failures);
    }
}

/* ---- the files of a time series ---- */

enum { WINDOW_ROWS = 20, FEW_WINDOWS = 10, MANY_WINDOWS = 100 };

/* What each window has besides rows. */
typedef enum series_extra { ONLY_ROWS, RANGE_DELETION, STATIC_VALUE, EXTRAS } series_extra;

/* The sensors 1 and 2 have WINDOW_ROWS rows in each window, and each window is one SSTable. The
 * latest row has the time -1. */
typedef struct series {
    const char *order; /* of the clusterings */
    series_extra extra;
    unsigned windows;
} series;

typedef struct series_query {
    const char *text;
    unsigned rows;          /* that it returns */
    unsigned page_rows;     /* 0: no paging */
    unsigned most_files;    /* that a page may open */
    unsigned opening_pages; /* that may open every file, to find the next partition */
} series_query;

static __attribute__((format(printf, 2, 3))) void co_fn execute(test_node *n, const char *fmt, ...)
{
    char text[300];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    arena a;
    arena_init(&a, 1024);
    node_ok(n, &a, text, &(cql_result){0});
    arena_done(&a);
}

static uuid co_fn write_series(test_node *n, const series *s)
{
    execute(n, "CREATE KEYSPACE ks WITH replication = "
               "{'class': 'SimpleStrategy', 'replication_factor': 1}");
    execute(n,
            "CREATE TABLE ks.t (p int, t int, v int, s int STATIC, PRIMARY KEY (p, t)) "
            "WITH CLUSTERING ORDER BY (t %s) "
            "AND compaction = {'class': 'TimeWindowCompactionStrategy', 'enabled': false}",
            s->order);
    schema *all = coordinator_schema(n->c, n->e);
    uuid id = schema_table(all, "ks", "t")->id;
    schema_unref(all);
    for (int first = -(int)s->windows * WINDOW_ROWS; first < 0; first += WINDOW_ROWS) {
        for (int i = 0; i < 2 * WINDOW_ROWS; i++)
            execute(n, "INSERT INTO ks.t (p, t, v) VALUES (%d, %d, 0)", 1 + i % 2, first + i / 2);
        if (s->extra == RANGE_DELETION)
            execute(n, "DELETE FROM ks.t WHERE p = 3 AND t > %d AND t < %d", first, first + 5);
        if (s->extra == STATIC_VALUE)
            execute(n, "UPDATE ks.t SET s = %d WHERE p = 1", first);
        assert_int_equal(storage_flush(n->storage, &id, &(err_info){0}), 0);
    }
    return id;
}

static uint64_t files_opened(test_node *n, const uuid *id)
{
    storage_table_stats stats;
    storage_stats(n->storage, id, &stats);
    return stats.sstables_read;
}

static void co_fn check_files(test_node *n, const uuid *id, const series *s, const series_query *q)
{
    arena a;
    arena_init(&a, 4096);
    query o = node_query(q->text);
    o.page_size = (int32_t)q->page_rows;
    unsigned rows = 0, costly_pages = 0;
    do {
        cql_result page;
        err_info err = {0};
        uint64_t before = files_opened(n, id);
        if (cql_query(n->q, REQUEST(n->e, &a, &err), &n->client, &o, &page) < 0)
            fail_msg("%s: %s", q->text, err.text);
        uint64_t files = files_opened(n, id) - before;
        assert_true(files > 0 || page.n_rows == 0);
        costly_pages += files > q->most_files;
        if (costly_pages > q->opening_pages)
            fail_msg("%s opens %" PRIu64 " of %u files after %u rows (%s, extra %d)", q->text,
                     files, s->windows, rows, s->order, s->extra);
        rows += page.n_rows;
        o.paging_state = page.paging_state;
    } while (o.paging_state.p);
    assert_int_equal(rows, q->rows);
    arena_done(&a);
}

static void co_fn check_series(test_node *n, void *arg)
{
    const series *s = arg;
    const unsigned all = s->windows * WINDOW_ROWS;
    const series_query queries[] = {
        {"SELECT v FROM ks.t WHERE p = 1 AND t < 0 ORDER BY t DESC LIMIT 10", 10, 0, 1},
        {"SELECT v FROM ks.t WHERE p = 1 AND t < 0 ORDER BY t ASC LIMIT 30", 30, 0, 2},
        {"SELECT v FROM ks.t WHERE p = 1 AND t < -50 ORDER BY t DESC LIMIT 5", 5, 0, 1},
        {"SELECT v FROM ks.t WHERE p IN (1, 2) AND t < 0 PER PARTITION LIMIT 1", 2, 0, 2},
        {"SELECT v FROM ks.t WHERE p = 1 AND t >= -70 AND t < -50", 20, 0, 2},
        {"SELECT v FROM ks.t WHERE p = 1 AND t IN (-150, -10)", 2, 0, 2},
        {"SELECT v FROM ks.t WHERE p = 1 AND t = -90", 1, 0, 1},
        {"SELECT v FROM ks.t WHERE p = 1 AND t < 0 ORDER BY t ASC", all, 15, 2},
        {"SELECT v FROM ks.t WHERE p = 1 AND t < 0 ORDER BY t DESC", all, 15, 2},
        {"SELECT v FROM ks.t WHERE t < 0 ALLOW FILTERING", 2 * all, 15, 2, 3},
    };
    uuid id = write_series(n, s);
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++)
        check_files(n, &id, s, &queries[i]);
}

static void files_follow_answers(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2 * EXTRAS; i++) {
        const char *order = i % 2 ? "DESC" : "ASC";
        node_run(i, check_series, &(series){order, i / 2, FEW_WINDOWS});
        node_run(i, check_series, &(series){order, i / 2, MANY_WINDOWS});
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(files_follow_answers),
                                       cmocka_unit_test(costs_follow_answers)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
