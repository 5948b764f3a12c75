/* Generated queries return the rows of a model, at every consistency level and page size.
 *
 * The queries combine indexes of every kind with slices, filters and limits for each partition. The
 * replicas are equal at first, with a few stale index entries, and then each misses some writes.
 * ILION_PAGE_SEEDS runs more seeds. */
#include <stdlib.h>

#include "runtime/rare_path.h"
#include "tests/unit/coordinator/moving_rows.h"
#include "tests/unit/test_main.h"

enum { NODES = 3, KEYS = 5, WIDTH = 12, VALUES = 2, NONE = -1, ALL_ROWS = (1 << WIDTH) - 1 };
enum { A, B, UNINDEXED, COLUMNS };
enum { QUERIES = 300, CHANGES = 16, SEEDS = 2, PAGES_MAX = 500, PATIENCE_US = 60000000 };
static const char *const COLUMN_NAMES[COLUMNS] = {"a", "b", "u"};

typedef struct model_partition {
    int shared;     /* the static value, or NONE */
    unsigned alive; /* a bit for each row */
    int values[WIDTH][COLUMNS];
} model_partition;

typedef struct world {
    small_ring *ring;
    uint64_t random;
    char table[16];
    model_partition partitions[KEYS];
} world;

/* NONE is no condition. */
typedef struct paged_query {
    int key, parity, shared, values[COLUMNS];
    unsigned rows; /* a bit for each row in the slices */
    bool has_slices;
    unsigned partition_limit;
    buf text;
} paged_query;

static bool has_small_pages;

static bool surprise(const rare_path *p)
{
    return has_small_pages && strcmp(p->text, "replicas answer a scan with a small page") == 0;
}

static int below(world *w, int n)
{
    w->random = w->random * 6364136223846793005u + 1442695040888963407u;
    return (int)((w->random >> 33) % (unsigned)n);
}

/* ---- writes ---- */

static void co_fn execute(world *w, unsigned member, consistency cl, char *text)
{
    check(small_ring_query(w->ring, member, cl, text) == 0);
    free(text);
}

static void co_fn insert_row(world *w, unsigned member, consistency cl, int k, int c)
{
    int *v = w->partitions[k].values[c];
    for (int i = 0; i < COLUMNS; i++)
        v[i] = below(w, 3) ? 0 : 1;
    w->partitions[k].alive |= 1u << c;
    execute(w, member, cl,
            xprintf("INSERT INTO %s (k, j, c, a, b, u) VALUES (%d, %d, %d, %d, %d, %d)", w->table,
                    k, k % 2, c, v[A], v[B], v[UNINDEXED]));
}

static void co_fn set_shared(world *w, unsigned member, consistency cl, int k)
{
    w->partitions[k].shared = below(w, VALUES);
    execute(w, member, cl,
            xprintf("UPDATE %s SET s = %d WHERE k = %d AND j = %d", w->table,
                    w->partitions[k].shared, k, k % 2));
}

static void co_fn delete_rows(world *w, unsigned member, consistency cl, int k, int from, int n)
{
    w->partitions[k].alive &= ~(((1u << n) - 1) << from);
    autofree char *rows =
        n == 1 ? xprintf("c = %d", from) : xprintf("c >= %d AND c < %d", from, from + n);
    execute(w, member, cl,
            xprintf("DELETE FROM %s WHERE k = %d AND j = %d AND %s", w->table, k, k % 2, rows));
}

static void co_fn change_some(world *w, unsigned member, consistency cl)
{
    for (int i = 0; i < CHANGES; i++) {
        const int kind = below(w, 24), k = below(w, KEYS), c = below(w, WIDTH);
        if (kind < 18)
            insert_row(w, member, cl, k, c);
        else if (kind < 20)
            set_shared(w, member, cl, k);
        else if (kind < 23)
            delete_rows(w, member, cl, k, c, 1 + 2 * below(w, 2));
        else
            delete_rows(w, member, cl, k, 0, WIDTH);
    }
}

static int co_fn flush_node(node *n, err_info *err)
{
    return storage_flush(n->storage, NULL, err);
}

static void co_fn create_and_fill(world *w)
{
    static const char *const indexes[] = {"(a) USING 'sai'", "(b)", "(s) USING 'sai'", "(j)"};
    execute(w, 0, CL_ONE,
            xprintf("CREATE TABLE %s (k int, j int, c int, s int static, a int, b int, u int, "
                    "PRIMARY KEY ((k, j), c)) WITH read_repair = 'NONE'",
                    w->table));
    for (size_t i = 0; i < ARRAY_LEN(indexes); i++)
        execute(w, 0, CL_ONE, xprintf("CREATE INDEX ON %s %s", w->table, indexes[i]));
    small_ring_sleep_ms(w->ring, 3000);
    for (int k = 0; k < KEYS; k++) {
        w->partitions[k].shared = NONE;
        if (below(w, 4))
            set_shared(w, 0, CL_ALL, k);
        for (int c = 0; c < WIDTH; c++)
            if (below(w, 6))
                insert_row(w, 0, CL_ALL, k, c);
    }
    for (unsigned i = 0; i < NODES; i++)
        check(moving_call(w->ring, i, flush_node) == 0);
}

/* ---- queries ---- */

static int choose_condition(world *w, paged_query *q, const char *column, int one_in, int values)
{
    if (below(w, one_in))
        return NONE;
    const int value = below(w, values);
    buf_printf(&q->text, " AND %s = %d", column, value);
    return value;
}

static void choose_slices(world *w, paged_query *q)
{
    const int kind = below(w, 4), c = below(w, WIDTH);
    q->has_slices = kind > 0;
    q->rows = kind == 0 ? ALL_ROWS : kind == 1 ? ALL_ROWS << c : 1 << c;
    if (kind == 1)
        buf_printf(&q->text, " AND c >= %d", c);
    if (kind < 2)
        return;
    buf_printf(&q->text, " AND c IN (%d", c);
    for (int i = 0; i < WIDTH; i++)
        if (below(w, 2)) {
            q->rows |= 1u << i;
            buf_printf(&q->text, ", %d", i);
        }
    buf_str(&q->text, ")");
}

/* Returns false if the query has no condition. */
static bool choose_conditions(world *w, paged_query *q)
{
    q->key = choose_condition(w, q, "k", 4, KEYS);
    q->parity = q->key == NONE ? choose_condition(w, q, "j", 5, 2) : q->key % 2;
    if (q->key != NONE)
        buf_printf(&q->text, " AND j = %d", q->parity);
    q->shared = choose_condition(w, q, "s", 5, VALUES);
    for (int i = 0; i < COLUMNS; i++)
        q->values[i] = choose_condition(w, q, COLUMN_NAMES[i], 2 + i, i == A ? 1 : VALUES);
    choose_slices(w, q);
    return q->text.n > 0;
}

static char *choose_query(world *w, paged_query *q)
{
    while (!choose_conditions(w, q))
        continue;
    q->partition_limit = below(w, 4) ? WIDTH : 1 + (unsigned)below(w, 3);
    if (q->partition_limit < WIDTH)
        buf_printf(&q->text, " PER PARTITION LIMIT %u", q->partition_limit);
    const int skipped = (int)strlen(" AND ");
    return xprintf("SELECT k, c FROM %s WHERE %.*s ALLOW FILTERING", w->table,
                   (int)q->text.n - skipped, (const char *)q->text.p + skipped);
}

static bool holds(int condition, int value)
{
    return condition == NONE || condition == value;
}

/* Returns a bit for each row of the answer. Bit WIDTH is a static row on its own. */
static unsigned expect_rows(const world *w, const paged_query *q, int k)
{
    const model_partition *p = &w->partitions[k];
    unsigned rows = 0, n = 0;
    bool restricts_rows = q->has_slices;
    if (!holds(q->key, k) || !holds(q->parity, k % 2) || !holds(q->shared, p->shared))
        return 0;
    for (int c = 0; c < WIDTH && n < q->partition_limit; c++) {
        bool matches = p->alive & q->rows & 1u << c;
        for (int i = 0; i < COLUMNS; i++) {
            matches &= holds(q->values[i], p->values[c][i]);
            restricts_rows |= q->values[i] != NONE;
        }
        rows |= (unsigned)matches << c;
        n += matches;
    }
    return !p->alive && p->shared != NONE && !restricts_rows ? 1u << WIDTH : rows;
}

/* Reads all pages. A row must not come twice. */
static void co_fn read_pages(world *w, const char *text, native_params p, unsigned found[KEYS])
{
    env *e = sim_env(w->ring->sim);
    client c = {0};
    err_info err = {0};
    buf state = {0};
    check(client_open(&c, e, w->ring->members[below(w, NODES)].address, 9042, PATIENCE_US, &err) ==
          0);
    for (int pages = 0; pages == 0 || p.paging_state.p; pages++) {
        native_response page;
        int stream;
        check(pages < PAGES_MAX && client_ask(&c, text, &p) >= 0);
        check(client_receive(&c, env_mono_us(e) + PATIENCE_US, &stream, &page, &err) == 0);
        check(page.rows.n_columns == 2 && page.rows.n_rows <= (size_t)p.page_size);
        for (const bytes *v = page.rows.values; v < page.rows.values + 2 * page.rows.n_rows;
             v += 2) {
            const unsigned k = get_be32(v[0].p), bit = 1u << (v[1].p ? get_be32(v[1].p) : WIDTH);
            check(k < KEYS && !(found[k] & bit));
            found[k] |= bit;
        }
        state.n = 0;
        buf_bytes(&state, page.rows.paging_state);
        p.paging_state = page.rows.paging_state.p ? buf_view(&state) : BYTES_NULL;
    }
    buf_done(&state);
    client_close(&c);
}

static void co_fn check_queries(world *w, bool replicas_are_equal)
{
    static const consistency levels[] = {CL_QUORUM, CL_ALL, CL_ONE};
    static const int page_sizes[] = {1, 1, 2, 3, 5, 100};
    for (int i = 0; i < QUERIES; i++) {
        paged_query q = {0};
        unsigned found[KEYS] = {0};
        autofree char *text = choose_query(w, &q);
        native_params p = client_params(levels[below(w, replicas_are_equal ? 3 : 2)]);
        p.page_size = page_sizes[below(w, ARRAY_LEN(page_sizes))];
        has_small_pages = below(w, 2);
        read_pages(w, text, p, found);
        for (int k = 0; k < KEYS; k++) {
            const unsigned expected = expect_rows(w, &q, k);
            if (found[k] != expected)
                print_error("%s\n%s replicas, %s, pages of %d%s: partition %d has %#x, not %#x\n",
                            text, replicas_are_equal ? "equal" : "diverged", consistency_name(p.cl),
                            p.page_size, has_small_pages ? " and few bytes" : "", k, found[k],
                            expected);
            check(found[k] == expected);
        }
        buf_done(&q.text);
    }
}

/* ---- the whole ---- */

static void co_fn let_each_replica_miss_writes(world *w)
{
    for (unsigned i = 0; i < NODES; i++) {
        sim_member_crash(&w->ring->members[i], SIM_KILL);
        change_some(w, (i + 1) % NODES, CL_QUORUM);
        small_ring_start(w->ring, i);
        small_ring_sleep_ms(w->ring, 10000);
    }
}

static void co_fn run_seeds(small_ring *r)
{
    const char *asked = getenv("ILION_PAGE_SEEDS");
    const unsigned long seeds = asked ? strtoul(asked, NULL, 10) : SEEDS;
    rare_path_hook = surprise;
    for (unsigned seed = 1; seed <= seeds; seed++) {
        world w = {r, seed};
        snprintf(w.table, sizeof w.table, "ks.t%u", seed);
        create_and_fill(&w);
        change_some(&w, 0, CL_ALL);
        check_queries(&w, true);
        let_each_replica_miss_writes(&w);
        check_queries(&w, false);
    }
    rare_path_hook = NULL;
}

RING_TEST(every_level_and_page_size_finds_the_same_rows, NO_HINTS, run_seeds)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_level_and_page_size_finds_the_same_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
