/* The reader skips and defers files, and still answers as one that opens them all (reference.h).
 *
 * Each seed writes a table of many files, most of which hold one window of the clusterings, as in a
 * time series. It then compares every page of generated reads.
 *
 * Environment: ILION_READ_SEEDS is the number of seeds, ILION_READ_SEED the first. */
#include <inttypes.h>
#include <sys/param.h>

#include "model/read/read_limits.h"
#include "runtime/random.h"
#include "runtime/sim/sim.h"
#include "storage/files/files.h"
#include "tests/sim/storage/reference.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

enum { SEEDS = 40, READS = 15, PARTITIONS = 5, NOW_S = 1000, SLICES_MAX = 5, PAGES_MAX = 2000 };

static const uuid TABLE = {{9}};

typedef enum change {
    WRITE_ROW,
    DELETE_ROW,
    DELETE_RANGE,
    DELETE_PARTITION,
    WRITE_STATIC,
    CHANGES
} change;

typedef struct world {
    uint64_t seed;
    random_state random;
    env *e;
    storage *s;
    arena a;
    unsigned windows, width; /* a window has `width` clusterings */
    unsigned window;         /* that is being written */
    unsigned weights[CHANGES];
    unsigned stray_percent; /* of the changes that lie outside their window */
    bool descends;          /* newer windows have lesser clusterings */
    int64_t clock;
} world;

static unsigned below(world *w, unsigned n)
{
    return (unsigned)random_below(&w->random, n);
}

static bool one_in(world *w, unsigned n)
{
    return below(w, n) == 0;
}

static unsigned any_position(world *w)
{
    return below(w, w->windows * w->width + 1);
}

/* A row's clustering with CK_END, or a bound next to it. */
static bytes encode_position(world *w, unsigned at, uint8_t end)
{
    const uint8_t encoded[] = {CK_COMPONENT, (uint8_t)(at >> 8), (uint8_t)at, end};
    return arena_copy(&w->a, bytes_of(encoded, sizeof encoded));
}

static bytes key_of(unsigned partition)
{
    return bytes_of(&"abcdefgh"[partition], 1);
}

/* ---- writing ---- */

static unsigned draw_position(world *w)
{
    if (below(w, 100) < w->stray_percent)
        return any_position(w);
    return (w->descends ? w->windows - 1 - w->window : w->window) * w->width + below(w, w->width);
}

/* Timestamps mostly ascend, and some are equal. */
static int64_t draw_timestamp(world *w)
{
    w->clock += below(w, 2);
    return one_in(w, 10) ? 1 + below(w, (unsigned)w->clock) : w->clock;
}

static deletion draw_deletion(world *w)
{
    return (deletion){draw_timestamp(w), NOW_S - 1 - below(w, 100)};
}

static row *draw_row(world *w, bytes clustering)
{
    static const uint8_t filler[600];
    row *r = arena_new(&w->a, row);
    int64_t timestamp = draw_timestamp(w);
    int32_t ttl_s = one_in(w, 4) ? 100 : NO_TTL;
    uint32_t expiry_s = ttl_s ? NOW_S - 50 + below(w, 100) : NO_DELETION_TIME;
    *r = (row){.clustering = clustering, .live = LIVENESS_NONE, .deletion = DELETION_NONE};
    if (clustering.p && !one_in(w, 3))
        r->live = (liveness){timestamp, ttl_s, expiry_s};
    r->cells = arena_array(&w->a, cell, 2);
    for (column_id column = 1 + one_in(w, 4); column <= 2; column++) {
        cell *c = &r->cells[r->n_cells++];
        *c = (cell){.column = column, .timestamp = timestamp, .value = BYTES_EMPTY};
        c->flags = one_in(w, 10) ? CELL_TOMBSTONE : ttl_s ? CELL_EXPIRING : 0;
        c->local_s = c->flags == CELL_TOMBSTONE ? draw_deletion(w).local_s : expiry_s;
        c->ttl_s = c->flags == CELL_EXPIRING ? ttl_s : NO_TTL;
        if (c->flags != CELL_TOMBSTONE)
            c->value = bytes_of(filler, below(w, one_in(w, 3) ? sizeof filler : 8));
    }
    return r;
}

/* Most are short. Some delete everything before or after a position. */
static range_tombstone draw_range(world *w)
{
    static const uint8_t least = CK_BEFORE, greatest = CK_AFTER;
    unsigned from = draw_position(w), n = one_in(w, 8) ? below(w, 3 * w->width) : below(w, 2);
    range_tombstone t = {encode_position(w, from, n && one_in(w, 2) ? CK_AFTER : CK_BEFORE),
                         encode_position(w, from + n, CK_AFTER), draw_deletion(w)};
    if (below(w, 300) < w->stray_percent)
        *(w->descends ? &t.end : &t.start) = bytes_of(w->descends ? &greatest : &least, 1);
    return t;
}

static change draw_change(world *w)
{
    unsigned sum = 0, i = 0;
    for (unsigned k = 0; k < CHANGES; k++)
        sum += w->weights[k];
    for (unsigned drawn = below(w, sum); drawn >= w->weights[i]; i++)
        drawn -= w->weights[i];
    return i;
}

static void co_fn write_change(world *w, unsigned partition, change kind)
{
    mutation m = {.table = TABLE, .key = key_of(partition), .deletion = DELETION_NONE};
    bytes clustering = encode_position(w, draw_position(w), CK_END);
    row deleted = {.clustering = clustering, .live = LIVENESS_NONE, .deletion = draw_deletion(w)};
    range_tombstone range = draw_range(w);
    m.rows = kind == WRITE_ROW ? draw_row(w, clustering) : &deleted;
    m.n_rows = kind == WRITE_ROW || kind == DELETE_ROW;
    m.ranges = &range;
    m.n_ranges = kind == DELETE_RANGE;
    if (kind == DELETE_PARTITION)
        m.deletion = draw_deletion(w);
    if (kind == WRITE_STATIC)
        m.static_row = draw_row(w, BYTES_NULL);
    err_info e = {0};
    ok(storage_apply(w->s, REQUEST(w->e, NULL, &e), &(const mutation *){&m}, 1, WRITE_LOGGED));
}

/* Some partitions lack the window, and a few have more ranges than a read holds in memory. */
static void co_fn write_window(world *w)
{
    for (unsigned p = 0; p < PARTITIONS; p++) {
        for (unsigned n = one_in(w, 4) ? 0 : 1 + below(w, w->width); n > 0; n--)
            write_change(w, p, draw_change(w));
        for (unsigned n = w->weights[DELETE_RANGE] && one_in(w, 15) ? w->width : 0; n > 0; n--)
            write_change(w, p, DELETE_RANGE);
    }
}

/* ---- reading ---- */

static void draw_slices(world *w, read_command *c)
{
    clustering_slice *slices = arena_array(&w->a, clustering_slice, SLICES_MAX);
    unsigned n = one_in(w, 2) ? 1 : 1 + below(w, SLICES_MAX), at = any_position(w) / n;
    bool are_names = one_in(w, 2);
    for (unsigned i = 0; i < n; i++) {
        unsigned last = are_names ? at : at + below(w, 4 * w->width);
        slices[i] = are_names ? slice_of_row(encode_position(w, at, CK_END), &w->a)
                              : (clustering_slice){encode_position(w, at, CK_BEFORE),
                                                   encode_position(w, last, CK_AFTER)};
        at = last + 1 + below(w, one_in(w, 2) ? 2 : 3 * w->width);
    }
    c->slices = slices;
    c->n_slices = n;
}

/* The whole ring, or one or two ranges between partitions. */
static void draw_token_ranges(world *w, read_command *c)
{
    bytes *bounds = arena_array(&w->a, bytes, 4);
    for (unsigned i = 0; i < 4; i++)
        bounds[i] = key_partition_prefix(c->partitioner, key_of(below(w, 8)), &w->a);
    qsort(bounds, 4, sizeof *bounds, bytes_order);
    if (one_in(w, 2))
        return;
    c->from = bounds[0];
    c->to = bounds[3];
    if (one_in(w, 2))
        return;
    key_range *ranges = arena_array(&w->a, key_range, 2);
    range_set *only = arena_new(&w->a, range_set);
    ranges[0] = (key_range){bounds[0], bounds[1]};
    ranges[1] = (key_range){bounds[2], bounds[3]};
    *only = (range_set){2, ranges};
    c->only = only;
}

static read_command draw_command(world *w)
{
    read_command c = {.table = TABLE, .partitioner = PARTITIONER_MURMUR3, .now_s = NOW_S};
    if (one_in(w, 4))
        draw_token_ranges(w, &c);
    else
        c.key = key_of(below(w, PARTITIONS + 1));
    if (one_in(w, 2))
        draw_slices(w, &c);
    c.reversed = one_in(w, 2);
    c.with_static = one_in(w, 3);
    c.static_only = one_in(w, 15);
    c.limit = one_in(w, 4) ? UINT32_MAX : 1 + below(w, 3 * w->width);
    c.partition_limit = one_in(w, 6) ? 1 + below(w, 2 * w->width) : UINT32_MAX;
    c.max_bytes = one_in(w, 6) ? (500 + below(w, 8000)) | READ_END_TOLD : 0;
    c.counting.gc_before_s = one_in(w, 2) ? NOW_S - 50 : 0;
    return c;
}

static void resume_behind(read_command *c, const read_result *page)
{
    const partition *p = &page->partitions[page->n_partitions - 1];
    if (!c->resume_key.p || !bytes_eq(c->resume_key, p->key))
        c->resume_partition_rows = 0;
    for (uint32_t i = 0; i < p->n_rows; i++)
        c->resume_partition_rows += row_is_live(p->rows[i], c->now_s);
    c->resume_key = p->key;
    c->resume_clustering =
        page->partition_finished ? BYTES_NULL : p->rows[p->n_rows - 1]->clustering;
}

/* A read that needs the values of only one column. */
static void co_fn digest_valued(world *w, read_command *c, uint8_t ret[16])
{
    static const column_id ids[] = {1, 2};
    column_filter *valued = arena_new(&w->a, column_filter);
    err_info e = {0};
    read_result *page;
    *valued = (column_filter){1, ids + below(w, 2)};
    c->valued = valued;
    ok(storage_read(w->s, REQUEST(w->e, &w->a, &e), c, &page));
    read_result_digest(c, page, ret);
}

/* The read without some values comes first, because it must leave nothing in the caches. */
static void co_fn compare_pages(world *w, read_command c)
{
    for (unsigned number = 1;; number++) {
        err_info e = {0};
        read_result *page;
        const char *difference;
        read_command valued = c;
        uint8_t digests[2][16];
        digest_valued(w, &valued, digests[0]);
        ok(reference_check_read(w->s, REQUEST(w->e, &w->a, &e), &c, &page, &difference));
        read_result_digest(&valued, page, digests[1]);
        if (!difference && !c.max_bytes && memcmp(digests[0], digests[1], 16) != 0)
            difference = "the digest without some values";
        if (difference)
            fail_msg("Seed %" PRIu64 ": the readers differ in %s on page %u (%s, reversed %d, %u "
                     "slices, limits %u and %u, %" PRIu64 " bytes, static %d/%d)",
                     w->seed, difference, number, c.key.p ? "partition" : "scan", c.reversed,
                     c.n_slices, c.limit, c.partition_limit, c.max_bytes, c.with_static,
                     c.static_only);
        if (!page->more)
            return;
        check(number < PAGES_MAX);
        resume_behind(&c, page);
    }
}

static void co_fn compare_reads(world *w)
{
    for (unsigned i = 0; i < READS; i++) {
        compare_pages(w, draw_command(w));
        read_command one = draw_command(w);
        clustering_slice row = slice_of_row(encode_position(w, any_position(w), CK_END), &w->a);
        one = (read_command){TABLE,
                             key_of(below(w, PARTITIONS)),
                             .partitioner = one.partitioner,
                             .n_slices = 1,
                             .slices = &row,
                             .with_static = one.with_static,
                             .limit = one.limit,
                             .partition_limit = UINT32_MAX,
                             .now_s = NOW_S,
                             .counting = one.counting};
        compare_pages(w, one);
        arena_reset(&w->a);
    }
}

/* ---- a seed ---- */

static void co_fn open_world(world *w)
{
    err_info e = {0};
    storage_options o = {.data_dir = "/n/data",
                         .commitlog_dir = "/n/log",
                         .cluster_name = "Test Cluster",
                         .partitioner = PARTITIONER_MURMUR3,
                         .sync_period_ms = 100,
                         .segment_bytes = 1 << 20,
                         .commitlog_total_bytes = 1 << 24,
                         .memtable_bytes = 1 << 24,
                         .key_cache_min_files = 2};
    o.block_cache_bytes = one_in(w, 2) ? 1 << 20 : 1 << 14;
    o.large_value_bytes = one_in(w, 2) ? 1 + below(w, 500) : 0;
    o.hot_rows_bytes = one_in(w, 2) ? 1 << 20 : 0;
    o.caches[CACHE_KEYS].bytes = one_in(w, 2) ? 1 << 20 : 0;
    o.caches[CACHE_ROWS].bytes = 1 << 20;
    storage_table_options t = storage_table_defaults();
    t.compaction.enabled = false;
    t.caching.rows_per_partition = one_in(w, 6) ? 1 + below(w, 30) : 0;
    t.bloom_fp_chance = one_in(w, 4) ? 1 : 0.01;
    ok(storage_open(w->e, &o, &w->s, &e));
    storage_set_table(w->s, &TABLE, &t);
}

static void co_fn run_seed(void *arg)
{
    world *w = arg;
    err_info e = {0};
    arena_init(&w->a, 4096);
    open_world(w);
    w->windows = 2 + below(w, 14);
    w->width = one_in(w, 4) ? 60 : 2 + below(w, 10);
    w->descends = one_in(w, 2);
    w->stray_percent = one_in(w, 2) ? 0 : 1 + below(w, 10);
    w->weights[WRITE_ROW] = 30 * w->width;
    w->weights[DELETE_ROW] = below(w, 3) * w->width;
    w->weights[DELETE_RANGE] = below(w, 4) * 3 * w->width;
    w->weights[DELETE_PARTITION] = one_in(w, 3) ? 3 : 0;
    w->weights[WRITE_STATIC] = one_in(w, 2) ? 20 : 0;
    for (w->window = 0; w->window < w->windows; w->window++) {
        for (unsigned files = 1 + one_in(w, 3); files > 0; files--) {
            write_window(w);
            files_set_format(w->s,
                             one_in(w, 5) ? SSTABLE_FORMAT_2 : SSTABLE_FORMAT_3 + below(w, 2));
            ok(storage_flush(w->s, &TABLE, &e));
        }
    }
    compare_reads(w);
    w->window = below(w, w->windows);
    write_window(w);
    compare_reads(w);
    storage_close(w->s);
    arena_done(&w->a);
}

static uint64_t setting(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);
    return text ? strtoull(text, NULL, 10) : otherwise;
}

static void reads_equal_the_reference(void **state)
{
    (void)state;
    uint64_t first = setting("ILION_READ_SEED", 1);
    for (uint64_t seed = first; seed < first + setting("ILION_READ_SEEDS", SEEDS); seed++) {
        sim *s = sim_new(seed);
        world w = {.seed = seed, .e = sim_env(s), .clock = 1};
        random_seed(&w.random, seed);
        check(sim_run_main(s, run_seed, &w));
        sim_free(s);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(reads_equal_the_reference)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
