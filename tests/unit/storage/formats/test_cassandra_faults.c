/* Fails each disk operation in turn while Cassandra's files are searched and checked. An error of
 * the disk must never pass for a file that is absent. The arguments are undamaged seeds of
 * tests/fuzz/cassandra.c, which describes their format. */
#include "runtime/sim/sim.h"
#include "storage/cassandra/cassandra_reader.h"
#include "storage/cassandra/cassandra_schema.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

typedef struct world {
    sim *sim;
    env *env;
    arena arena;
    const char *name;
    cassandra_files files;
    err_info err;
} world;

static void put_file(world *w, const char *path, bytes content)
{
    err_info e = {0};
    ok(env_mkdirs(w->env, arena_str(&w->arena, bytes_of(path, (size_t)(strrchr(path, '/') - path))),
                  &e));
    ok(env_write_new(w->env, path, content, &e));
}

static void unpack(world *w, const char *path)
{
    enum { SEED_MAX = 1 << 20 };
    uint8_t *all = arena_alloc(&w->arena, SEED_MAX);
    FILE *f = fopen(path, "rb");
    check(f);
    reader in = reader_of(bytes_of(all, fread(all, 1, SEED_MAX, f)));
    fclose(f);
    for (const uint8_t *end; (end = memchr(in.p, '\n', rd_left(&in)));) {
        const char *name = arena_str(&w->arena, rd_take(&in, (size_t)(end - in.p)));
        rd_u8(&in);
        size_t n = rd_be16(&in);
        put_file(w, arena_printf(&w->arena, "/d/%s", name), rd_take(&in, n));
    }
    check(!in.bad);
}

/* ---- what is swept ---- */

static int find_files(world *w, buf *answer)
{
    cassandra_files found = {0};
    int r = cassandra_find(w->env, "/d", NULL, &w->arena, &found, &w->err);
    for (unsigned i = 0; r == 0 && i < found.n; i++)
        buf_str(answer, found.p[i].path);
    return r;
}

/* A check that could not read something has not been done. */
static int verify_files(world *w, buf *answer)
{
    uint64_t met = sim_node_faults_met(sim_home(w->sim));
    int r = 0;
    for (unsigned i = 0; r == 0 && i < w->files.n; i++)
        r = cassandra_verify(w->env, &w->files.p[i], &w->err);
    buf_u8(answer, sim_node_faults_met(sim_home(w->sim)) > met);
    return r;
}

static int read_schema(world *w, buf *answer)
{
    cassandra_schema s;
    int r = cassandra_schema_read(w->env, &w->files, &w->arena, &s, &w->err);
    for (const cassandra_definition *d = s.p; r == 0 && d < s.p + s.n; d++) {
        buf_printf(answer, "%s.%s", d->keyspace, d->name);
        for (unsigned i = 0; i < d->n_statements; i++)
            buf_str(answer, d->statements[i]);
    }
    return r;
}

static void sweep(world *w, const char *what, int (*fn)(world *w, buf *answer))
{
    buf expected = {0}, answer = {0};
    check(fn(w, &expected) == 0);
    uint64_t before = sim_disk_ops(w->sim);
    check(fn(w, &answer) == 0);
    for (uint64_t nth = sim_disk_ops(w->sim) - before; nth > 0; nth--) {
        answer.n = 0;
        w->err = (err_info){0};
        sim_fault(w->sim, SIM_EIO, SIM_ANY, NULL, nth, 0);
        int r = fn(w, &answer);
        sim_heal(w->sim);
        if (r == 0 ? bytes_eq(buf_view(&answer), buf_view(&expected))
                   : r == ERR_IO && strstr(w->err.text, "/d/"))
            continue;
        fprintf(stderr, "%s of %s, where disk operation %llu fails: %s\n", what, w->name,
                (unsigned long long)nth, r ? w->err.text : "the answer is wrong");
        abort();
    }
    buf_done(&expected);
    buf_done(&answer);
}

/* The output of a compaction that did not end, which only its transaction log gives away. */
static void add_unfinished_file(world *w)
{
    const char *folder = w->files.p[0].folder;
    put_file(w, arena_printf(&w->arena, "%s/nb-99-big-Data.db", folder), BYTES_LIT("half"));
    put_file(w, arena_printf(&w->arena, "%s/nb_txn_compaction_1.log", folder),
             BYTES_LIT("ADD:[nb-99-big-,0,8][0]\n"));
}

static void sweep_seed(const char *path)
{
    world w = {.sim = sim_new(1), .name = path};
    w.env = sim_env(w.sim);
    arena_init(&w.arena, 4096);
    unpack(&w, path);
    check(cassandra_find(w.env, "/d", NULL, &w.arena, &w.files, &w.err) == 0 && w.files.n);
    add_unfinished_file(&w);
    sweep(&w, "the search", find_files);
    sweep(&w, "the check", verify_files);
    sweep(&w, "the schema", read_schema);
    arena_done(&w.arena);
    sim_free(w.sim);
}

static void disk_errors_are_reported(void **state)
{
    for (char **path = *state; *path; path++)
        sweep_seed(*path);
}

TEST_MAIN()
{
    check(argc > 1);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate(disk_errors_are_reported, argv + 1)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
