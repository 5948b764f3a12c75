/* compact.c: compactions that a person asks for: of a table, of a part of the ring, of files. */
#include "storage/compaction/compaction.h"
#include "storage/compaction/overlap.h"
#include "storage/flush/flush.h"
#include "storage/maintenance/maintenance.h"

/* ---- all that a table has ---- */

static int compact_all(storage *s, storage_table *t, err_info *err)
{
    table_version *v = table_files_ref(t);
    arena a;
    arena_init(&a, 4096);
    strategy_choice *choices;
    const strategy_file *files = compactor_files(s, t, v, &a);
    unsigned n = strategy_major(&t->options.compaction, files, v->n_sstables, &a, &choices);
    int r = 0;
    for (unsigned i = 0; i < n && r == 0; i++) {
        compaction_plan p = compactor_plan(v, &choices[i], &a);
        r = compaction_run(s, t, &p, err);
    }
    arena_done(&a);
    table_version_release(s, v);
    return r;
}

int storage_compact(storage *s, const uuid *table, err_info *err)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    int r = t ? flush_table(s, t, err) : 0;
    if (!t || r < 0)
        return r;
    compactor_hold(s, t);
    r = t->dropped ? 0 : compact_all(s, t, err);
    compactor_release(s, t);
    return r;
}

/* ---- some files ---- */

typedef bool file_filter(const storage *s, const sstable *x, const void *arg);

/* Merges them whatever the strategy thinks. Level 0 takes any files; one alone keeps its place. */
static int compact_some(storage *s, storage_table *t, file_filter *wanted, const void *arg,
                        err_info *err)
{
    table_version *v = table_files_ref(t);
    const compaction_params *c = &t->options.compaction;
    sstable **inputs = xmalloc((v->n_sstables + 1) * sizeof *inputs);
    compaction_plan p = {.kind = COMPACTION_NORMAL, .inputs = inputs};
    for (unsigned i = 0; i < v->n_sstables; i++)
        if (!compaction_is_busy(s, v->sstables[i]) && wanted(s, v->sstables[i], arg))
            inputs[p.n_inputs++] = v->sstables[i];
    if (p.n_inputs == 1)
        p.level = sstable_level(inputs[0]);
    if (c->strategy == STRATEGY_LEVELED)
        p.max_output_bytes = c->sstable_bytes;
    int r = p.n_inputs ? compaction_run(s, t, &p, err) : 0;
    free(inputs);
    table_version_release(s, v);
    return r;
}

static bool touches_range(const storage *s, const sstable *x, const void *arg)
{
    const key_range *r = arg;
    partition_span p = partitions_of(s->o.partitioner, x);
    return bytes_cmp(p.last, r->from) >= 0 && (!r->to.p || bytes_cmp(p.first, r->to) < 0);
}

int storage_compact_range(storage *s, const uuid *table, const key_range *range, err_info *err)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    int r = t ? flush_table(s, t, err) : 0;
    if (!t || r < 0)
        return r;
    compactor_hold(s, t);
    r = t->dropped ? 0 : compact_some(s, t, touches_range, range, err);
    compactor_release(s, t);
    return r;
}

/* ---- files by name ---- */

typedef struct path_list {
    const char *const *paths;
    unsigned n;
} path_list;

static bool is_among_paths(const storage *s, const sstable *x, const void *arg)
{
    const path_list *l = arg;
    (void)s;
    for (unsigned i = 0; i < l->n; i++)
        if (strcmp(l->paths[i], sstable_path(x)) == 0)
            return true;
    return false;
}

static bool has_any(const storage *s, storage_table *t, const path_list *l)
{
    table_version *v = table_files_ref(t);
    bool found = false;
    for (unsigned i = 0; i < v->n_sstables && !found; i++)
        found = is_among_paths(s, v->sstables[i], l);
    table_version_unref(v);
    return found;
}

static int check_paths(storage *s, const path_list *l, err_info *err)
{
    for (unsigned i = 0; i < l->n; i++) {
        path_list one = {&l->paths[i], 1};
        storage_table *t = table_next(s, NULL);
        while (t && !has_any(s, t, &one))
            t = table_next(s, t);
        if (!t)
            return err_set(err, ERR_NOT_FOUND, "%s is not an SSTable of a table on this node",
                           l->paths[i]);
    }
    return 0;
}

int storage_compact_files(storage *s, const char *const *paths, unsigned n, err_info *err)
{
    must_be_home(s);
    path_list l = {paths, n};
    int r = check_paths(s, &l, err);
    for (storage_table *t = NULL; r == 0 && (t = table_next(s, t));) {
        if (!has_any(s, t, &l))
            continue;
        compactor_hold(s, t);
        r = t->dropped ? 0 : compact_some(s, t, is_among_paths, &l, err);
        compactor_release(s, t);
    }
    return r;
}
