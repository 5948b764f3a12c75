/* Staged SSTables of replicas that differ: a reduction keeps what they merge to, and no copy. */
#include "storage/maintenance/staging.h"
#include "storage/read/scan.h"
#include "tests/sim/storage/rows.h"
#include "tests/unit/storage/small_node.h"
#include "tests/unit/test_main.h"

enum { SEEDS = 30, CHANGES = 60, REPLICAS = 3, FILES = 4, ALL_FILES = REPLICAS * FILES };
static const char DIRECTORY[] = "/n/staged";
static const atomic_bool never;

typedef struct scene {
    node n;
    uint64_t seed;
    arena arena;
    staging staging;
    const mutation *changes[CHANGES];
} scene;

static const char *path_of(scene *x, unsigned number, const char *ending)
{
    return arena_printf(&x->arena, "%s/%u%s", DIRECTORY, number, ending);
}

static void draw_changes(scene *x, random_state *dice)
{
    autofree kept_table *t = xmalloc(sizeof *t);
    uint32_t next_value = 1;
    kept_table_clear(t);
    for (unsigned i = 0; i < CHANGES; i++) {
        const change_style style = {INT64_C(1700000000000000) + i, 20, x->seed % 3 == 0, true};
        change *c = arena_new(&x->arena, change);
        change_draw(dice, &style, t, &next_value, c);
        kept_apply(&t->p[c->partition], c);
        x->changes[i] = change_mutation(c, &TABLE, &x->arena);
    }
}

/* It misses one change in eight, and divides the others among its files at random. */
static void write_replica(scene *x, unsigned first_number, random_state dice)
{
    staged_rows *files[FILES];
    for (unsigned i = 0; i < FILES; i++)
        files[i] = staged_rows_new();
    for (unsigned i = 0; i < CHANGES; i++) {
        staged_rows *to = files[i < FILES ? i : random_below(&dice, FILES)];
        if (i < FILES || random_below(&dice, 8))
            check(staged_rows_add(to, &x->staging, x->changes[i], &x->n.err) == 0);
    }
    for (unsigned i = 0; i < FILES; i++) {
        const char *path = path_of(x, first_number + i, "-Data.ldb");
        check(staged_rows_write(files[i], &x->staging, path, &x->n.err) == 0);
        staged_rows_free(files[i]);
    }
}

/* All entries, as a read merges them. */
static bytes merge_all(scene *x)
{
    const file_census found = staging_count_files(x->n.e, DIRECTORY, &x->arena);
    sstable **files = arena_array(&x->arena, sstable *, found.n);
    buf out = {0};
    scan s;
    scan_init(&s, x->staging.partitioner, &x->arena);
    for (unsigned i = 0; i < found.n; i++) {
        check(sstable_open(x->n.e, &(sstable_source){found.sstables[i]}, &files[i], NULL) == 0);
        scan_add_sstable(&s, files[i]);
    }
    check(scan_seek(&s, BYTES_EMPTY, false, NULL) == 0);
    while (s.valid) {
        buf_vbytes(&out, s.key);
        buf_vbytes(&out, s.value);
        check(scan_next(&s, NULL) == 0);
    }
    scan_done(&s);
    for (unsigned i = 0; i < found.n; i++)
        sstable_unref(files[i]);
    return buf_finish(&out, &x->arena);
}

static void reduce(scene *x, unsigned first, unsigned n)
{
    uint64_t numbers[ALL_FILES];
    for (unsigned i = 0; i < n; i++)
        numbers[i] = first + i;
    check(staging_reduce(&x->staging, DIRECTORY, numbers, n, &x->n.err) == 0);
}

static void reduce_main(void *arg)
{
    scene *x = arg;
    env *e = x->n.e;
    random_state dice[REPLICAS];
    check(env_mkdirs(e, DIRECTORY, NULL) == 0);
    for (unsigned i = 0; i < REPLICAS; i++)
        random_seed(&dice[i], x->seed * REPLICAS + i);
    draw_changes(x, &dice[0]);
    for (unsigned i = 0; i < REPLICAS; i++)
        write_replica(x, i * FILES, dice[i]);
    const bytes before = merge_all(x);
    const uint64_t size = staging_count_files(e, DIRECTORY, &x->arena).bytes;
    reduce(x, 0, ALL_FILES);
    check(before.n && bytes_eq(merge_all(x), before));
    check(staging_count_files(e, DIRECTORY, &x->arena).bytes < size);

    /* A replica comes again. One of its files belongs to a table too, and one is missing. */
    write_replica(x, ALL_FILES, dice[1]);
    check(env_link(e, path_of(x, ALL_FILES, "-Data.ldb"), "/n/linked", NULL) == 0);
    reduce(x, ALL_FILES, FILES + 1);
    check(bytes_eq(merge_all(x), before));
    for (unsigned i = 0; i <= FILES; i++) {
        check(env_exists(e, path_of(x, ALL_FILES + i, "-Data.ldb")) == (i == 0));
        check(env_exists(e, path_of(x, ALL_FILES + i, ".empty")) == (i > 0 && i < FILES));
    }
    staging_remove_unshared(e, DIRECTORY);
    check(staging_count_files(e, DIRECTORY, &x->arena).n == 1);
}

static void a_reduction_keeps_the_merged_rows(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        scene x = {.seed = seed};
        node_init(&x.n, seed);
        arena_init_shared(&x.arena, 4096);
        x.staging = (staging){x.n.e, x.n.o.partitioner, {.bloom_fp_chance = 0.1}, .stop = &never};
        check(sim_run_main(x.n.sim, reduce_main, &x));
        arena_done(&x.arena);
        sim_free(x.n.sim);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_reduction_keeps_the_merged_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
