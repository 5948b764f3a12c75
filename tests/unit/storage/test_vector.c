/* Vector search against an exact search of the same rows: recall, ranges, stale rows, and the life
 * of graph files under faults. With the argument "long", recall is measured on larger sets. */
#include <math.h>

#include "runtime/random.h"
#include "storage/compaction/control.h"
#include "storage/sstable/sstable.h"
#include "storage/vector/vector.h"
#include "tests/unit/storage/small_node.h"
#include "tests/unit/test_main.h"

#define DIRECTORY "/n/data/unnamed/table-07000000000000000000000000000000"
#define FIRST_GRAPH DIRECTORY "/1-00000005-Graph.vec"

enum { COLUMN = 5, K = 10, DIMENSION_MAX = 384, SECOND_US = 1000000 };
static const key_range EVERYTHING = {0};
static bool is_long;

typedef enum shape {
    CLUSTERS, /* well separated, of 50 vectors each */
    UNIFORM,  /* all elements positive */
    LENGTHS,  /* clusters; lengths differ by a factor of 4 */
    REPEATED, /* half of the vectors are equal, the others come in groups of five */
    NOISE,    /* no structure that a graph could follow */
    FAR_AWAY, /* tiny differences on top of a large common part */
    SHAPES_N
} shape;

/* Row i is the only row of partition i. */
typedef struct world {
    node n;
    vector_index index;
    shape shape;
    uint32_t rows;
    float *vectors;
    bool *live;
    int64_t timestamp;
    random_state random;
    /* of the current search */
    float query[DIMENSION_MAX], best[K];
    unsigned found, checks;
    const key_range *ranges;
    unsigned n_ranges;
    void (*during_search)(struct world *w);
} world;

static float uniform(random_state *r)
{
    return (float)random_below(r, 1 << 24) / (1 << 24);
}

static float bell(random_state *r)
{
    return uniform(r) + uniform(r) + uniform(r) + uniform(r) - 2;
}

static void draw(world *w, float *ret)
{
    random_state center, fixed, *noise = &w->random;
    random_seed(&center, random_below(noise, w->rows / 50 + 1));
    float length = w->shape == LENGTHS ? 0.5F + 1.5F * uniform(noise) : 1;
    random_seed(&fixed, random_below(noise, 2) * random_below(noise, w->rows / 10 + 1));
    for (uint32_t i = 0; i < w->index.dimension; i++)
        ret[i] = w->shape == UNIFORM    ? uniform(noise)
                 : w->shape == NOISE    ? bell(noise)
                 : w->shape == REPEATED ? bell(&fixed)
                                        : length * (bell(&center) + 0.2F * bell(noise));
    for (uint32_t i = 0; i < w->index.dimension && w->shape == FAR_AWAY; i++)
        ret[i] += 300;
}

static float *vector_of(const world *w, uint32_t i)
{
    return w->vectors + (size_t)i * w->index.dimension;
}

static void write_value(world *w, uint32_t i, bytes value)
{
    uint8_t key[4];
    put_be32(key, i);
    cell c = {COLUMN, .local_s = NO_DELETION_TIME, .timestamp = ++w->timestamp, .value = value};
    row x = {CLUSTERING_EMPTY, LIVENESS_NONE, DELETION_NONE, .n_cells = 1, .cells = &c};
    mutation m = {.table = TABLE, .key = bytes_of(key, 4), .deletion = DELETION_NONE};
    if (value.p) {
        m.n_rows = 1;
        m.rows = &x;
    } else {
        m.deletion = (deletion){w->timestamp, 1};
    }
    const mutation *list = &m;
    check(storage_apply(w->n.s, REQUEST(w->n.e, NULL, &w->n.err), &list, 1, WRITE_VOLATILE) == 0);
}

static void write_vector(world *w, uint32_t i)
{
    float value[DIMENSION_MAX]; /* decoding swaps the bytes, and so encodes */
    floats_decode(bytes_of(vector_of(w, i), 4 * w->index.dimension), value);
    write_value(w, i, bytes_of(value, 4 * w->index.dimension));
    w->live[i] = true;
}

static void write_rows(world *w, uint32_t from, uint32_t to)
{
    for (uint32_t i = from; i < to; i++) {
        draw(w, vector_of(w, i));
        write_vector(w, i);
    }
}

static void flush(world *w)
{
    check(storage_flush(w->n.s, NULL, &w->n.err) == 0);
}

static void start(world *w)
{
    open_main(&w->n);
    check(w->n.result == 0);
    storage_set_vector_indexes(w->n.s, &TABLE, &w->index, 1);
}

/* ---- graphs ---- */

typedef struct census {
    unsigned missing, built, segments, files;
    uint64_t vectors;
} census;

static void count_file(void *arg, const char *name)
{
    ((census *)arg)->files += strstr(name, "Graph") != NULL;
}

static census take_census(world *w)
{
    census c = {0};
    const vector_graph_info *all;
    arena a;
    arena_init(&a, 1024);
    for (unsigned n = storage_list_vector_graphs(w->n.s, &TABLE, &a, &all), i = 0; i < n; i++) {
        c.built += all[i].built;
        c.missing += !all[i].built;
        c.segments += all[i].n_segments;
        c.vectors += all[i].vectors;
    }
    arena_done(&a);
    env_list(w->n.e, DIRECTORY, count_file, &c, NULL);
    return c;
}

static census await_graphs(world *w)
{
    for (unsigned i = 0;; i++) {
        census c = take_census(w);
        if (!c.missing && c.files == c.built)
            return c;
        check(i < 1000);
        env_sleep_us(w->n.e, SECOND_US);
    }
}

static void await_build(world *w)
{
    while (!env_exists(w->n.e, FIRST_GRAPH ".tmp"))
        env_sleep_us(w->n.e, 10);
}

/* ---- searches ---- */

static float score_of(const world *w, uint32_t i)
{
    return similarity_score(w->index.similarity, w->query, vector_of(w, i), w->index.dimension);
}

static void keep_best(float *best, unsigned *n, float score)
{
    unsigned at = *n < K ? (*n)++ : K;
    for (; at && best[at - 1] < score; at--)
        if (at < K)
            best[at] = best[at - 1];
    if (at < K)
        best[at] = score;
}

static bool is_in_ranges(const world *w, bytes key)
{
    for (const key_range *r = w->ranges; r < w->ranges + w->n_ranges; r++)
        if (bytes_cmp(key, r->from) >= 0 && (!r->to.p || bytes_cmp(key, r->to) < 0))
            return true;
    return false;
}

static int check_row(void *arg, bytes key, float *ret_score)
{
    world *w = arg;
    arena a;
    arena_init(&a, 256);
    uint32_t i = get_be32(key_decode_partition(PARTITIONER_MURMUR3, key, &a).p);
    arena_done(&a);
    check(i < w->rows && is_in_ranges(w, key));
    if (w->checks++ == 0 && w->during_search)
        w->during_search(w);
    if (!w->live[i])
        return 0;
    *ret_score = score_of(w, i);
    keep_best(w->best, &w->found, *ret_score);
    return 1;
}

/* The share of the K best rows that a search for w->query finds. */
static double search(world *w)
{
    vector_query q = {TABLE, w->index, w->query, K, w->ranges, w->n_ranges, check_row, w};
    float exact[K];
    unsigned n = 0, hits = 0;
    err_info e = {0};
    arena a;
    arena_init(&a, 4096);
    w->found = w->checks = 0;
    ok(storage_find_nearest(w->n.s, REQUEST(w->n.e, &a, &e), &q));
    for (uint32_t i = 0; i < w->rows; i++) {
        uint8_t key[4];
        put_be32(key, i);
        if (w->live[i] &&
            (w->ranges == &EVERYTHING ||
             is_in_ranges(w, key_partition_prefix(PARTITIONER_MURMUR3, bytes_of(key, 4), &a))))
            keep_best(exact, &n, score_of(w, i));
    }
    arena_done(&a);
    check(w->found == n);
    for (unsigned i = 0; i < n; i++)
        hits += w->best[i] >= exact[n - 1];
    return n ? (double)hits / n : 1;
}

static double recall(world *w, unsigned searches)
{
    double sum = 0;
    for (unsigned i = 0; i < searches; i++) {
        draw(w, w->query);
        sum += search(w);
    }
    return sum / searches;
}

static void world_init(world *w, uint64_t seed, vector_index index, uint32_t rows)
{
    *w = (world){.index = index, .rows = rows, .ranges = &EVERYTHING, .n_ranges = 1};
    node_init(&w->n, seed);
    w->n.o.memtable_bytes = 1 << 30;
    w->n.o.block_cache_bytes = seed % 2 ? 1 << 29 : 1 << 17;
    w->vectors = xzalloc(sizeof(float) * rows * index.dimension);
    w->live = xzalloc(rows);
    random_seed(&w->random, seed);
}

static void world_done(world *w)
{
    sim_free(w->n.sim);
    free(w->vectors);
    free(w->live);
}

static void run(world *w, void (*fn)(void *arg))
{
    check(sim_run_main(w->n.sim, fn, w));
    check(sim_run_main(w->n.sim, close_main, &w->n));
    world_done(w);
}

static void run_small(uint64_t seed, uint32_t rows, void (*fn)(void *arg))
{
    world w;
    world_init(&w, seed, (vector_index){COLUMN, 32, SIMILARITY_COSINE}, rows);
    run(&w, fn);
}

/* ---- recall ---- */

static void recall_main(void *arg)
{
    world *w = arg;
    enum { RANGES = 16, SEARCHES = 20 };
    uint8_t bounds[RANGES][2];
    key_range quarters[RANGES];
    for (unsigned i = 0; i < RANGES; i++) {
        bounds[i][0] = (uint8_t)(16 * i + 4);
        bounds[i][1] = (uint8_t)(16 * i + 8);
        quarters[i] = (key_range){bytes_of(&bounds[i][0], 1), bytes_of(&bounds[i][1], 1)};
    }
    start(w);
    write_rows(w, 0, w->rows);
    check(recall(w, 1) == 1);
    flush(w);
    check(await_graphs(w).vectors == w->rows);
    uint64_t reads = sim_disk_ops(w->n.sim);
    double all = recall(w, SEARCHES);
    reads = (sim_disk_ops(w->n.sim) - reads) / SEARCHES;
    check(w->checks < 200);
    w->ranges = quarters;
    w->n_ranges = RANGES;
    double quarter = recall(w, SEARCHES);
    printf(
        "similarity %d, shape %d: recall %.3f with %u disk reads, %.3f in a quarter of the ring\n",
        w->index.similarity, w->shape, all, (unsigned)reads, quarter);
    check(all >= 0.95 && quarter >= 0.95);
    check(w->shape > UNIFORM || reads < w->rows / 3); /* the graph is walked, not scanned */
    w->n_ranges = 1;
    check(recall(w, 3) == 1);
}

static void recall_of_shapes(void **state)
{
    (void)state;
    uint64_t seed = 0;
    for (similarity f = 0; f <= SIMILARITY_EUCLIDEAN; f++)
        for (shape s = 0; s < SHAPES_N; s++) {
            /* Under the other functions, floats cannot tell the scores of FAR_AWAY apart. */
            if (s == FAR_AWAY && f != SIMILARITY_EUCLIDEAN)
                continue;
            uint32_t dimension = s == UNIFORM ? 3 + 5 * f : is_long ? DIMENSION_MAX : 67;
            world w;
            world_init(&w, ++seed, (vector_index){COLUMN, dimension, f}, is_long ? 20000 : 4500);
            w.shape = s;
            run(&w, recall_main);
        }
}

/* ---- rows that change ---- */

static void stale_main(void *arg)
{
    world *w = arg;
    start(w);
    write_rows(w, 0, w->rows);
    flush(w);
    await_graphs(w);
    write_rows(w, 0, w->rows / 2);
    check(recall(w, 10) >= 0.95);
    for (uint32_t i = 0; i < w->rows; i++)
        if (i % 1000) {
            write_value(w, i, BYTES_NULL);
            w->live[i] = false;
        }
    check(recall(w, 2) == 1 && w->found == 3);
}

static void stale_rows(void **state)
{
    (void)state;
    run_small(1, 3000, stale_main);
}

/* Rows are checked beyond the K best only where the bounds come from codes. */
static void unflushed_main(void *arg)
{
    world *w = arg;
    const key_range parts[] = {{BYTES_LIT("\x08"), BYTES_LIT("\x10")},
                               {BYTES_LIT("\x7f\xf0"), BYTES_LIT("\xc1")}};
    start(w);
    write_rows(w, 0, w->rows);
    unsigned checks = 0;
    for (unsigned i = 0; i < 5; i++, checks += w->checks)
        check(recall(w, 1) == 1);
    check(w->shape != NOISE || (checks > 5 * K && checks < 5 * 4 * K));
    w->ranges = parts;
    w->n_ranges = ARRAY_LEN(parts);
    for (unsigned i = 0; i < 3; i++) { /* until most codes are those of overwritten vectors */
        check(recall(w, 2) == 1);
        write_rows(w, 0, w->rows * 9 / 10);
    }
    w->ranges = &EVERYTHING;
    w->n_ranges = 1;
    check(recall(w, 2) == 1);
    w->index.similarity = (w->index.similarity + 1) % 3; /* this index has no codes */
    storage_set_vector_indexes(w->n.s, &TABLE, &w->index, 1);
    write_rows(w, 0, 5);
    check(recall(w, 2) == 1);
}

static void unflushed_rows_are_found_exactly(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 3 * SHAPES_N; i++) {
        world w;
        world_init(&w, i + 1, (vector_index){COLUMN, 33, i % 3}, i / 3 == NOISE ? 1500 : 300);
        w.shape = i / 3;
        run(&w, unflushed_main);
    }
}

static void odd_main(void *arg)
{
    world *w = arg;
    uint8_t zeros[4 * 32] = {0}, nan[4 * 32] = {0x7f, 0xc0};
    start(w);
    write_rows(w, 0, w->rows);
    for (uint32_t i = 0; i < 32; i++) {
        vector_of(w, 0)[i] *= 1e38F;
        vector_of(w, 1)[i] *= 1e-42F;
    }
    write_vector(w, 0);
    write_vector(w, 1);
    write_value(w, w->rows, bytes_of(nan, sizeof nan)); /* check_row refuses these rows */
    write_value(w, w->rows + 1, bytes_of(zeros, 12));
    write_value(w, w->rows + 2, BYTES_EMPTY);
    if (w->index.similarity == SIMILARITY_COSINE)
        write_value(w, w->rows + 3, bytes_of(zeros, sizeof zeros));
    for (int pass = 0; pass < 2; pass++) {
        for (uint32_t i = 0; i < 3; i++) {
            memcpy(w->query, vector_of(w, i), sizeof zeros);
            check(search(w) == 1);
        }
        flush(w);
        check(await_graphs(w).vectors == w->rows);
    }
}

static void odd_values(void **state)
{
    (void)state;
    for (similarity f = 0; f <= SIMILARITY_EUCLIDEAN; f++) {
        world w;
        world_init(&w, 1, (vector_index){COLUMN, 32, f}, 60);
        run(&w, odd_main);
    }
}

static void widest_main(void *arg)
{
    world *w = arg;
    start(w);
    write_rows(w, 0, w->rows);
    flush(w);
    for (uint32_t d = 1 << 28; d < 1U << 31; d *= 2) {
        storage_set_vector_indexes(w->n.s, &TABLE, &(vector_index){COLUMN, d - 40}, 1);
        check(await_graphs(w).vectors == 0);
    }
}

static void widest_columns(void **state)
{
    (void)state;
    run_small(1, 5, widest_main);
}

static void searched_memtable_main(void *arg)
{
    world *w = arg;
    start(w);
    write_rows(w, 0, w->rows);
    unsigned searches = 0;
    for (; !take_census(w).built; searches++) {
        check(searches < 1000 && recall(w, 1) > 0);
        env_sleep_us(w->n.e, SECOND_US);
    }
    check(searches > 100);
}

static void searched_memtable_is_flushed(void **state)
{
    (void)state;
    world w;
    world_init(&w, 1, (vector_index){COLUMN, 2, SIMILARITY_EUCLIDEAN}, 4000);
    run(&w, searched_memtable_main);
}

/* ---- the life of a graph ---- */

static void fill(world *w)
{
    start(w);
    write_rows(w, 0, w->rows);
    flush(w);
}

static void segments_main(void *arg)
{
    world *w = arg;
    w->n.o.compaction_bytes = 40000;
    fill(w);
    census c = await_graphs(w);
    check(c.segments > 5 && c.vectors == w->rows && recall(w, 10) == 1);
    close_main(&w->n);
    sim_fault(w->n.sim, SIM_EIO, SIM_APPEND, "Graph", 1, -1);
    start(w);
    check(await_graphs(w).segments == c.segments); /* opened, not built again */
    sim_heal(w->n.sim);

    w->index.similarity = SIMILARITY_EUCLIDEAN;
    storage_set_vector_indexes(w->n.s, &TABLE, &w->index, 1);
    check(take_census(w).missing == 1 && recall(w, 2) == 1);
    check(await_graphs(w).built == 1 && recall(w, 2) == 1);

    close_main(&w->n); /* the index is dropped while the node is down */
    check(env_write_new(w->n.e, DIRECTORY "/9-00000005-Graph.vec", BYTES_LIT("orphan"), NULL) == 0);
    open_main(&w->n);
    check(take_census(w).files == 1);
    storage_set_vector_indexes(w->n.s, &TABLE, NULL, 0);
    check(await_graphs(w).files == 0);
}

static void segments_restart_and_drop(void **state)
{
    (void)state;
    run_small(1, 600, segments_main);
}

/* A search or a build may still use a removed SSTable. Its graph is deleted with it. */
static bool is_first_sstable_held(world *w)
{
    return env_exists(w->n.e, DIRECTORY "/1-Data.ldb" SSTABLE_UNNAMED);
}

static void compact(world *w)
{
    storage_table_options o = storage_table_defaults();
    o.compaction.min_threshold = 2;
    storage_set_table(w->n.s, &TABLE, &o);
    for (uint32_t i = 0; i < w->rows; i++)
        write_vector(w, i);
    flush(w);
    for (census c; c = take_census(w), c.built + c.missing > 1;)
        env_sleep_us(w->n.e, 10);
    check(take_census(w).built == 1); /* the output is published with its graph */
    check(!env_exists(w->n.e, FIRST_GRAPH) || is_first_sstable_held(w));
}

static void truncate_rows(world *w)
{
    check(storage_truncate(w->n.s, &TABLE, &w->n.err) == 0);
    check(take_census(w).files == 0 || is_first_sstable_held(w));
}

static void drop_table(world *w)
{
    check(storage_drop(w->n.s, &TABLE, &w->n.err) == 0);
    check(take_census(w).files == 0 || is_first_sstable_held(w));
}

static void drop_index(world *w)
{
    storage_set_vector_indexes(w->n.s, &TABLE, NULL, 0);
    check(await_graphs(w).files == 0);
}

static void stop_build(world *w)
{
    storage_stop_compactions(w->n.s, COMPACTION_INDEX_BUILD);
    check(recall(w, 1) == 1 && await_graphs(w).built == 1);
}

static void rebuild(world *w)
{
    sim_fault(w->n.sim, SIM_ENOSPC, SIM_APPEND, "Graph", 1, -1);
    check(storage_rebuild_vector_graphs(w->n.s, &TABLE, COLUMN, &w->n.err) == ERR_NO_SPACE);
    check(take_census(w).built == (w->checks > 0)); /* a graph that was there stays */
    sim_heal(w->n.sim);
    check(storage_rebuild_vector_graphs(w->n.s, &TABLE, COLUMN, &w->n.err) == 0);
    check(take_census(w).built == 1);
}

static void restart(world *w)
{
    close_main(&w->n);
    start(w);
    check(await_graphs(w).built == 1);
}

static void (*interruption)(world *w);

static void interrupted_build_main(void *arg)
{
    fill(arg);
    await_build(arg);
    interruption(arg);
    await_graphs(arg);
}

static void interrupted_search_main(void *arg)
{
    world *w = arg;
    fill(w);
    await_graphs(w);
    w->during_search = interruption;
    check(recall(w, 1) == 1);
    await_graphs(w);
}

static void interruptions(void **state)
{
    (void)state;
    void (*const all[])(world *) = {compact, truncate_rows, drop_table, drop_index,
                                    rebuild, stop_build,    restart};
    for (unsigned i = 0; i < 7; i++)
        for (uint64_t seed = 0; seed < 2; seed++) {
            interruption = all[i];
            run_small(seed, 300, interrupted_build_main);
            if (i < 5)
                run_small(seed, 300, interrupted_search_main);
        }
}

/* ---- faults ---- */

static void fill_main(void *arg)
{
    fill(arg);
    check(recall(arg, 1) == 1);
    await_graphs(arg);
    check(recall(arg, 1) == 1);
    await_graphs(arg);
}

static void recover_main(void *arg)
{
    start(arg);
    check(recall(arg, 1) == 1);
    check(await_graphs(arg).built == 1 && recall(arg, 1) == 1);
}

static void fault_at_each_operation(void **state)
{
    (void)state;
    const sim_fault_kind kinds[] = {SIM_EIO, SIM_ENOSPC, SIM_TORN, SIM_FLIP, SIM_CRASH};
    for (unsigned k = 0; k < 5; k++)
        for (uint64_t nth = 1, met = 1; met; nth++) {
            world w;
            world_init(&w, 2 * nth + 1, (vector_index){COLUMN, 32, SIMILARITY_COSINE}, 60);
            unsigned ops = kinds[k] == SIM_TORN     ? SIM_APPEND
                           : kinds[k] == SIM_FLIP   ? SIM_READ
                           : kinds[k] == SIM_ENOSPC ? SIM_WRITES
                                                    : SIM_ANY;
            sim_fault(w.n.sim, kinds[k], ops, "Graph", nth, 0);
            bool crashed = !sim_run_main(w.n.sim, fill_main, &w);
            met = sim_node_faults_met(sim_home(w.n.sim));
            check(crashed == (met && kinds[k] == SIM_CRASH) && (met || nth > 2) && !w.n.failures);
            sim_heal(w.n.sim);
            if (!crashed)
                check(sim_run_main(w.n.sim, close_main, &w.n));
            run(&w, recover_main);
        }
}

static void damage_main(void *arg)
{
    world *w = arg;
    arena a;
    bytes whole, now;
    arena_init(&a, 4096);
    fill(w);
    await_graphs(w);
    check(env_read_file(w->n.e, FIRST_GRAPH, 1 << 20, &a, &whole, NULL) == 0);
    for (size_t at = 0; at < whole.n; at += at + 150 < whole.n ? 97 : 3) {
        close_main(&w->n);
        if (at % 5)
            check(sim_corrupt(w->n.sim, FIRST_GRAPH, at, at % 8) == 0);
        else
            check(env_write_file(w->n.e, FIRST_GRAPH, bytes_of(whole.p, at), NULL) == 0);
        recover_main(w);
        await_graphs(w);
        check(env_read_file(w->n.e, FIRST_GRAPH, 1 << 20, &a, &now, NULL) == 0);
        check(bytes_eq(now, whole));
    }
    arena_done(&a);
}

static void damaged_graph_is_rebuilt(void **state)
{
    (void)state;
    run_small(1, 20, damage_main);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(recall_of_shapes),
        cmocka_unit_test(stale_rows),
        cmocka_unit_test(unflushed_rows_are_found_exactly),
        cmocka_unit_test(odd_values),
        cmocka_unit_test(widest_columns),
        cmocka_unit_test(searched_memtable_is_flushed),
        cmocka_unit_test(segments_restart_and_drop),
        cmocka_unit_test(interruptions),
        cmocka_unit_test(fault_at_each_operation),
        cmocka_unit_test(damaged_graph_is_rebuilt),
    };
    is_long = argc > 1 && !strcmp(argv[1], "long");
    if (is_long)
        cmocka_set_test_filter("recall_of_shapes");
    return cmocka_run_group_tests(tests, NULL, NULL);
}
