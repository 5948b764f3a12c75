/* compact.c: compactions that a person asks for: of a table, of a part of the ring, of files. */
#include "base/text.h"
#include "storage/compaction/merge.h"
#include "storage/compaction/overlap.h"
#include "storage/flush/flush.h"
#include "storage/maintenance/maintenance.h"
#include "storage/read/read_internal.h"

/* ---- all that a table has ---- */

/* Outputs of a half, a quarter, ... of the input fall into different size tiers. */
static void split_output(compaction_plan *p, const compaction_params *c)
{
    uint64_t size = 0, least = c->min_split_bytes ? c->min_split_bytes : 1;
    for (unsigned i = 0; i < p->n_inputs; i++)
        size += sstable_size(p->inputs[i]);
    if (c->strategy == STRATEGY_SIZE_TIERED && size / 2 >= least) {
        p->max_output_bytes = size / 2;
        p->halve_to_bytes = least;
    }
}

/* Only the plans refer to the files, so that each is removed as soon as it is merged. */
static int compact_all(storage *s, storage_table *t, bool split, err_info *err)
{
    const table_version *v = t->version;
    arena a;
    arena_init(&a, 4096);
    strategy_choice *choices;
    const strategy_file *files = compactor_files(s, t, v, &a);
    const compaction_params params = compactor_params(s, t);
    unsigned n = strategy_major(&params, files, v->n_sstables, &a, &choices);
    compaction_plan *plans = arena_array(&a, compaction_plan, n);
    for (unsigned i = 0; i < n; i++) {
        plans[i] = compactor_plan(v, &choices[i], &a);
        plans[i].is_command = true;
        if (split)
            split_output(&plans[i], &t->options.compaction);
    }
    int r = 0;
    for (unsigned i = 0; i < n; i++)
        if (r == 0)
            r = merge_run(s, t, &plans[i], err);
        else
            file_list_release(s, plans[i].inputs, plans[i].n_inputs);
    arena_done(&a);
    return r;
}

/* ---- some files ---- */

typedef struct file_choice {
    /* NULL: all files, merged as the strategy has it. */
    bool co_fn (*wanted)(const storage *s, sstable *x, const void *arg);
    const void *arg;
    compaction_plan plan; /* what the choice adds to the plan */
    bool split;           /* of all files: see split_output */
} file_choice;

/* Merges them whatever the strategy thinks. Level 0 takes any files; one alone keeps its place. */
static int compact_some(storage *s, storage_table *t, const file_choice *choice, err_info *err)
{
    table_version *v = table_files_ref(t);
    const compaction_params *c = &t->options.compaction;
    sstable **inputs = xmalloc((v->n_sstables + 1) * sizeof *inputs);
    compaction_plan p = choice->plan;
    p.kind = COMPACTION_NORMAL;
    p.is_command = true;
    p.inputs = inputs;
    for (unsigned i = 0; i < v->n_sstables; i++)
        if (choice->wanted(s, v->sstables[i], choice->arg) && !compaction_is_busy(v->sstables[i]))
            inputs[p.n_inputs++] = sstable_ref(v->sstables[i]);
    table_version_release(s, v);
    if (p.n_inputs == 1)
        p.level = sstable_level(inputs[0]);
    if (c->strategy == STRATEGY_LEVELED)
        p.max_output_bytes = c->sstable_bytes;
    int r = p.n_inputs ? merge_run(s, t, &p, err) : 0;
    free(inputs);
    return r;
}

static int compact_chosen(storage *s, storage_table *t, const file_choice *choice, err_info *err)
{
    compactor_hold(s, t);
    int r = t->dropped       ? 0
            : choice->wanted ? compact_some(s, t, choice, err)
                             : compact_all(s, t, choice->split, err);
    compactor_release(s, t);
    return r;
}

static int flush_and_compact(storage *s, const uuid *table, const file_choice *choice,
                             err_info *err)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    TABLE_HOLD(t, s->env);
    int r = t ? flush_table(s, t, err) : 0;
    if (!t || (r < 0 && r != ERR_NO_SPACE))
        return r;
    if (r < 0 && (r = compact_chosen(s, t, choice, err)) == 0) /* which may make room for it */
        r = flush_table(s, t, err);
    return r < 0 ? r : compact_chosen(s, t, choice, err);
}

int storage_compact(storage *s, const uuid *table, err_info *err)
{
    return flush_and_compact(s, table, &(file_choice){0}, err);
}

int storage_compact_split(storage *s, const uuid *table, err_info *err)
{
    return flush_and_compact(s, table, &(file_choice){.split = true}, err);
}

static bool touches_range(const storage *s, sstable *x, const void *arg)
{
    const key_range *r = arg;
    partition_span p = partitions_of(s->o.partitioner, x);
    return bytes_cmp(p.last, r->from) >= 0 && (!r->to.p || bytes_cmp(p.first, r->to) < 0);
}

int storage_compact_range(storage *s, const uuid *table, const key_range *range, err_info *err)
{
    return flush_and_compact(s, table, &(file_choice){touches_range, range}, err);
}

/* ---- the files of some partitions ---- */

static bool co_fn may_have_partition(const storage *s, sstable *x, const void *arg)
{
    const storage_keys *prefixes = arg;
    (void)s;
    for (unsigned i = 0; i < prefixes->n; i++)
        if (read_may_contain(x, prefixes->keys[i]))
            return true;
    return false;
}

int storage_compact_partitions(storage *s, request *rq, const uuid *table, storage_keys keys,
                               bool ignore_grace)
{
    storage_keys prefixes = {keys.n, arena_array(rq->arena, bytes, keys.n + 1)};
    for (unsigned i = 0; i < keys.n; i++) {
        buf prefix = {0};
        key_encode_partition(s->o.partitioner, keys.keys[i], &prefix);
        prefixes.keys[i] = buf_finish(&prefix, rq->arena);
    }
    file_choice choice = {
        may_have_partition,
        &prefixes,
        {.without_grace = prefixes.keys, .n_without_grace = ignore_grace ? keys.n : 0}};
    return flush_and_compact(s, table, &choice, rq->err);
}

/* ---- files by name ---- */

typedef struct path_list {
    const char *const *paths;
    unsigned n;
} path_list;

static bool is_among_paths(const storage *s, sstable *x, const void *arg)
{
    const path_list *l = arg;
    (void)s;
    return text_is_among(sstable_path(x), l->paths, l->n);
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
        TABLE_HOLD(t, s->env);
        if (!has_any(s, t, &l))
            continue;
        compactor_hold(s, t);
        r = t->dropped ? 0 : compact_some(s, t, &(file_choice){is_among_paths, &l}, err);
        compactor_release(s, t);
    }
    return r;
}
