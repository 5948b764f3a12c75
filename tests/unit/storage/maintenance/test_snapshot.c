/* Snapshots and backups: what is in them, what they survive, power failures at every write. */
#include "storage/snapshot/snapshot.h"

#include "storage/maintenance/maintenance.h"
#include "storage/sstable/sstable.h"
#include "storage/storage.h"
#include "tests/unit/storage/small_node.h"
#include "tests/unit/test_main.h"

static const char TABLE_DIR[] = "/n/data/ks/t-07000000000000000000000000000000";

static bool name_of(void *arg, const uuid *id, arena *a, const char **ret_ks, const char **ret_t)
{
    (void)arg, (void)a;
    *ret_ks = "ks";
    *ret_t = id->b[0] == TABLE.b[0] ? "t" : "other";
    return true;
}

static const char *schema_of(void *arg, const uuid *id, arena *a)
{
    (void)arg, (void)id;
    return arena_strdup(a, "CREATE TABLE ks.t ();\n");
}

static void init(node *n, uint64_t seed)
{
    node_init(n, seed);
    n->o.name_of = name_of;
    n->o.schema_of = schema_of;
}

/* ---- looking ---- */

typedef struct seen {
    node *n;
    const char *dir;
    unsigned files, entries, unfinished;
} seen;

static void look_at_file(void *arg, const char *name)
{
    seen *x = arg;
    err_info e = {0};
    uint64_t generation;
    sstable *t;
    x->unfinished += strstr(name, ".tmp") != NULL;
    if (!sstable_name_parse(name, &generation))
        return;
    char *path = xprintf("%s/%s", x->dir, name);
    ok(sstable_open(x->n->e, &(sstable_source){path, generation}, &t, &e));
    x->files++;
    x->entries += (unsigned)sstable_get_stats(t)->entries;
    sstable_unref(t);
    free(path);
}

/* Whole SSTables in a directory. */
static seen look(node *n, const char *dir)
{
    seen x = {.n = n, .dir = dir};
    env_list(n->e, dir, look_at_file, &x, NULL);
    return x;
}

static seen look_below(node *n, const char *name)
{
    char *dir = xprintf("%s/%s", TABLE_DIR, name);
    seen x = look(n, dir);
    free(dir);
    return x;
}

static size_t listed(node *n, arena *a, snapshot_info **ret)
{
    size_t count;
    snapshot_list(n->s, a, ret, &count);
    return count;
}

static bool is_listed(node *n, const char *tag)
{
    arena a;
    snapshot_info *all;
    bool found = false;
    arena_init(&a, 1024);
    for (size_t i = listed(n, &a, &all); i-- > 0;)
        found |= strcmp(all[i].tag, tag) == 0;
    arena_done(&a);
    return found;
}

/* ---- what there is to it ---- */

static void check_text(node *n, const char *name, const char *expected)
{
    arena a;
    bytes text;
    err_info e = {0};
    arena_init(&a, 1024);
    ok(env_read_file(n->e, arena_printf(&a, "%s/snapshots/%s", TABLE_DIR, name), 1000, &a, &text,
                     &e));
    check(text.n == strlen(expected) && memcmp(text.p, expected, text.n) == 0);
    arena_done(&a);
}

static void life_main(void *arg)
{
    node *n = arg;
    err_info e = {0};
    arena a;
    snapshot_info *all;
    arena_init(&a, 1024);
    open_main(n);
    ok(snapshot_take(n->s, &TABLE, "empty", true, &e));
    check(write_row(n, &TABLE, 0) == 0);
    ok(storage_flush(n->s, NULL, &e));
    check(write_row(n, &TABLE, 1) == 0);
    ok(snapshot_take(n->s, &TABLE, "dry", false, &e));
    check(look_below(n, "snapshots/dry").entries == 1);
    ok(snapshot_take(n->s, &TABLE, "full", true, &e));
    check(look_below(n, "snapshots/full").files == 2);
    check_text(n, "empty/schema.cql", "CREATE TABLE ks.t ();\n");
    check(snapshot_take(n->s, &TABLE, "full", true, &e) == ERR_EXISTS);
    check(snapshot_exists(n->s, &TABLE, "full") && !snapshot_exists(n->s, &OTHER, "full"));
    const char *bad[] = {"", ".", "..", "a/b", "x.tmp", ".hidden"};
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        check(snapshot_take(n->s, &TABLE, bad[i], true, &e) == ERR_INVALID);
    check(listed(n, &a, &all) == 3 && strcmp(all[2].tag, "full") == 0);
    check(strcmp(all[2].keyspace, "ks") == 0 && strcmp(all[2].table, "t") == 0);
    check(all[2].bytes > 0 && all[2].true_bytes == 0);
    int64_t ago_ms = env_now_us(n->e) / 1000 - all[2].created_ms; /* in virtual time */
    check(ago_ms >= 0 && ago_ms < 10000);

    ok(storage_truncate(n->s, &TABLE, &e));
    check(count_all(n, &TABLE) == 0 && look_below(n, "snapshots/full").files == 2);
    check(listed(n, &a, &all) == 3 && all[2].true_bytes > 0 && all[1].true_bytes == 0);
    close_main(n);
    open_main(n); /* the sweep leaves it alone; names do not come again */
    check(n->result == 0 && write_row(n, &TABLE, 2) == 0);
    ok(storage_flush(n->s, NULL, &e));
    check(listed(n, &a, &all) == 3 && all[2].true_bytes > 0);
    ok(storage_drop(n->s, &TABLE, &e));
    check(look_below(n, "snapshots/full").files == 2);
    ok(snapshot_clear(n->s, NULL, "dry", &e));
    check(listed(n, &a, &all) == 2);
    ok(snapshot_clear(n->s, "none", NULL, &e));
    check(listed(n, &a, &all) == 2);
    ok(snapshot_clear(n->s, "ks", NULL, &e));
    check(listed(n, &a, &all) == 0 && !env_exists(n->e, TABLE_DIR));
    close_main(n);
    arena_done(&a);
}

static void life(void **state)
{
    (void)state;
    node n;
    init(&n, 1);
    check(sim_run_main(n.sim, life_main, &n));
    sim_free(n.sim);
}

static void before_compaction_main(void *arg)
{
    node *n = arg;
    err_info e = {0};
    arena a;
    snapshot_info *all;
    arena_init(&a, 1024);
    open_main(n);
    for (int i = 0; i < 2; i++) {
        check(write_row(n, &TABLE, i) == 0);
        ok(storage_flush(n->s, NULL, &e));
    }
    ok(storage_compact(n->s, &TABLE, &e));
    check(look(n, TABLE_DIR).files == 1);
    check(listed(n, &a, &all) == 1 && strstr(all[0].tag, "-compact-t"));
    check(look_below(n, arena_printf(&a, "snapshots/%s", all[0].tag)).files == 2);
    close_main(n);
    arena_done(&a);
}

static void before_compaction(void **state)
{
    (void)state;
    node n;
    init(&n, 4);
    n.o.snapshot_before_compaction = true;
    check(sim_run_main(n.sim, before_compaction_main, &n));
    sim_free(n.sim);
}

/* ---- failing disks ---- */

static void full_disk_main(void *arg)
{
    node *n = arg;
    err_info e = {0};
    open_main(n);
    check(write_row(n, &TABLE, 0) == 0);
    ok(storage_flush(n->s, NULL, &e));
    sim_fault(n->sim, SIM_ENOSPC, SIM_APPEND, "manifest.json", 1, -1);
    check(snapshot_take(n->s, &TABLE, "a", true, &n->err) == ERR_NO_SPACE);
    check(!is_listed(n, "a") && look_below(n, "snapshots").unfinished == 0);
    sim_heal(n->sim);
    ok(snapshot_take(n->s, &TABLE, "a", true, &e));
    check(is_listed(n, "a"));
    close_main(n);
}

static void full_disk(void **state)
{
    (void)state;
    node n;
    init(&n, 2);
    check(sim_run_main(n.sim, full_disk_main, &n));
    sim_free(n.sim);
}

/* ---- power failures ---- */

static const char *const tags[] = {"first", "second"};
typedef struct steps {
    node n;
    int taken[2]; /* 1 begun, 2 done */
    int cleared;  /* the first */
} steps;

static void steps_main(void *arg)
{
    steps *x = arg;
    node *n = &x->n;
    open_main(n);
    for (int i = 0; n->result == 0 && i < 2; i++) {
        n->result = write_row(n, &TABLE, i);
        n->acked = n->result == 0 ? i + 1 : n->acked;
        x->taken[i] = 1;
        if (n->result == 0)
            n->result = snapshot_take(n->s, &TABLE, tags[i], true, &n->err);
        x->taken[i] += n->result == 0;
    }
    if (n->result < 0)
        return;
    x->cleared = 1;
    n->result = snapshot_clear(n->s, NULL, tags[0], &n->err);
    x->cleared += n->result == 0;
    close_main(n);
}

static void check_steps(void *arg)
{
    steps *x = arg;
    node *n = &x->n;
    open_main(n);
    check(n->result == 0 && count_all(n, &TABLE) >= n->acked);
    for (int i = 0; i < 2; i++) {
        bool there = is_listed(n, tags[i]);
        char *dir = xprintf("%s/snapshots/%s", TABLE_DIR, tags[i]);
        seen s = look(n, dir);
        check(s.unfinished == 0 && s.entries == (there ? i + 1u : 0));
        check(!there || x->taken[i] > 0);
        check(there || x->taken[i] < 2 || (i == 0 && x->cleared > 0));
        check(!there || i > 0 || x->cleared < 2);
        free(dir);
    }
    check(look_below(n, "snapshots").unfinished == 0);
    close_main(n);
}

static void crash_everywhere(void **state)
{
    (void)state;
    unsigned crashes = 0;
    for (uint64_t at = 1;; at++) {
        steps x = {0};
        init(&x.n, at);
        sim_fault(x.n.sim, SIM_CRASH, SIM_WRITES, NULL, at, 0);
        bool through = sim_run_main(x.n.sim, steps_main, &x);
        crashes += !through;
        sim_heal(x.n.sim);
        x.n.s = NULL;
        check(sim_run_main(x.n.sim, check_steps, &x));
        sim_free(x.n.sim);
        if (through)
            break;
    }
    check(crashes > 60);
}

/* ---- backups ---- */

static void backup_main(void *arg)
{
    node *n = arg;
    open_main(n);
    for (int i = 0; n->result == 0 && i < 3; i++) {
        n->result = write_row(n, &TABLE, i);
        if (n->result == 0)
            n->result = storage_flush(n->s, &TABLE, &n->err);
    }
    if (n->result == 0)
        close_main(n);
}

/* Every file of the table has a backup, and what comes next gets a name of its own. */
static void check_backups(void *arg)
{
    node *n = arg;
    err_info e = {0};
    open_main(n);
    check(n->result == 0);
    seen own = look(n, TABLE_DIR), kept = look_below(n, "backups");
    check(kept.files >= own.files);
    check(write_row(n, &TABLE, 9) == 0);
    ok(storage_flush(n->s, NULL, &e));
    seen later = look_below(n, "backups");
    check(later.files == kept.files + 1 && look(n, TABLE_DIR).files == own.files + 1);
    storage_set_backups(n->s, false);
    check(!storage_has_backups(n->s) && write_row(n, &TABLE, 10) == 0);
    ok(storage_flush(n->s, NULL, &e));
    check(look_below(n, "backups").files == later.files);
    close_main(n);
}

static void backups(void **state)
{
    (void)state;
    for (uint64_t at = 1;; at++) {
        node n;
        init(&n, at);
        n.o.incremental_backups = true;
        sim_fault(n.sim, SIM_CRASH, SIM_WRITES, NULL, at, 0);
        bool through = sim_run_main(n.sim, backup_main, &n);
        sim_heal(n.sim);
        n.s = NULL;
        check(sim_run_main(n.sim, check_backups, &n));
        sim_free(n.sim);
        if (through)
            break;
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(life),      cmocka_unit_test(before_compaction),
        cmocka_unit_test(full_disk), cmocka_unit_test(crash_everywhere),
        cmocka_unit_test(backups),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
