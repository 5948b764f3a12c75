/* maintenance.c: work on all SSTables of a table. See maintenance.h; limits and lists are in
 * compactor.c, what only looks in inspect.c. */
#include "storage/maintenance/maintenance.h"

#include "storage/attached/attached.h"
#include "storage/compaction/garbage.h"
#include "storage/core/failure.h"
#include "storage/files/files.h"
#include "storage/files/publish.h"
#include "storage/files/unopened.h"
#include "storage/maintenance/scrub.h"
#include "storage/table/purge_rule.h"

void storage_set_repaired(storage *s, const uuid *table, int64_t at_s)
{
    table_get(s, table)->repaired_s = at_s;
}

void storage_require_repairs(storage *s, const uuid *table, bool waits)
{
    table_get(s, table)->purges_unrepaired = !waits;
}

int64_t storage_repaired_s(storage *s, const uuid *table, int64_t now_s)
{
    const storage_table *t = table_find(s, table);
    return !t || t->purges_unrepaired ? INT64_MAX : purge_repaired_s(t, now_s);
}

/* A memtable does not know what it has. With a grace period, regular repairs come in time. */
bool storage_awaits_repair(storage *s, const uuid *table)
{
    storage_table *t = table_get(s, table);
    const table_version *v = t->version;
    const int64_t now_s = env_now_us(s->env) / 1000000;
    const purge_rule p = purge_rule_of(t, now_s);
    const int64_t due_s = MIN(p.aged_s, now_s - tombstone_gc_delay_s(&t->options.tombstone_gc));
    if (p.shared_s >= due_s)
        return false;
    for (unsigned i = 0; i < v->n_memtables; i++)
        if (!t->options.gc_grace_s && p.series_ttl_s == INT64_MAX &&
            !memtable_is_empty(v->memtables[i]))
            return true;
    for (unsigned i = 0; i < v->n_sstables; i++) {
        const sstable_stats *st = sstable_get_stats(v->sstables[i]);
        if (!purge_is_series(&p, st) &&
            drop_times_before(&st->drops, due_s) > drop_times_before(&st->drops, p.shared_s))
            return true;
    }
    return false;
}

int64_t storage_purgeable_before_s(storage *s, const uuid *table, int64_t grace_s)
{
    const purge_rule p = purge_rule_of(table_get(s, table), env_now_us(s->env) / 1000000);
    return MIN(grace_s, p.shared_s);
}

/* Adds to the purge holds of one table, or of all (NULL). Returns their previous number. */
static int add_purge_holds(storage *s, const uuid *table, int n)
{
    return table ? table_add_purge_holds(s, table, n) : atomic_fetch_add(&s->purge_holds, n);
}

void storage_hold_purges(storage *s, const uuid *table)
{
    add_purge_holds(s, table, 1);
}

void storage_release_purges(storage *s, const uuid *table)
{
    int before = add_purge_holds(s, table, -1);
    must(before > 0);
}

/* ---- file by file ---- */

typedef bool file_filter(const storage_table *t, const compaction_plan *p, const sstable *x);

typedef struct rewrite_choice {
    file_filter *wanted;
    int64_t created_until_s; /* 0: at any time */
} rewrite_choice;

static bool is_chosen(rewrite_choice c, const storage_table *t, const compaction_plan *p,
                      const sstable *x)
{
    return !sstable_is_suspect(x) && c.wanted(t, p, x) &&
           (!c.created_until_s || sstable_get_stats(x)->created_s <= c.created_until_s);
}

static int co_fn rewrite_one(storage *s, storage_table *t, const compaction_plan *like, sstable *x,
                             err_info *err)
{
    if (like->kind == COMPACTION_GARBAGE)
        return garbage_check_rewrite(s, x, err) < 0
                   ? ERR_NO_SPACE
                   : garbage_collect(s, t, x, like->shadow_cells, err);
    compaction_plan p = *like;
    p.inputs = &x;
    p.n_inputs = 1;
    p.level = sstable_level(x);
    return compaction_run(s, t, &p, err);
}

/* Rewrites each chosen file into one of the same level. One that does not fit is tried again after
 * the others, which may free the space. */
static int rewrite_each(storage *s, storage_table *t, const compaction_plan *like,
                        rewrite_choice choice, err_info *err)
{
    compactor_hold(s, t);
    sstable_list files = file_list_take(t);
    int r = 0;
    for (size_t before = SIZE_MAX; r == 0 && files.n && files.n < before;) {
        before = files.n;
        files.n = 0;
        for (size_t i = 0; i < before; i++) {
            sstable *x = files.p[i];
            const bool is_wanted = r == 0 && !t->dropped && is_chosen(choice, t, like, x);
            const int one = is_wanted ? rewrite_one(s, t, like, x, err) : r;
            if (one == ERR_NO_SPACE)
                files.p[files.n++] = x;
            else
                file_list_release(s, &x, 1);
            r = one == ERR_NO_SPACE ? r : one;
        }
    }
    r = r == 0 && files.n ? ERR_NO_SPACE : r;
    file_list_release(s, files.p, files.n);
    vec_done(&files);
    compactor_release(s, t);
    return r;
}

static bool has_what_goes(const storage_table *t, const compaction_plan *p, const sstable *x)
{
    (void)t;
    const sstable_stats *st = sstable_get_stats(x);
    for (unsigned i = 0; i < p->n_keep; i++)
        if (bytes_cmp(st->min_key, p->keep[i].from) >= 0 &&
            (!p->keep[i].to.p || bytes_cmp(st->max_key, p->keep[i].to) < 0))
            return false;
    return true;
}

/* Fails with ERR_CORRUPT if a corrupt SSTable may have rows that the cleanup should have removed.
 * The rewrite skips such files. */
static int check_suspects(storage *s, storage_table *t, const compaction_plan *p, err_info *err)
{
    table_version *v = table_files_ref(t);
    int r = 0;
    for (unsigned i = 0; i < v->n_sstables && r == 0; i++)
        if (sstable_is_suspect(v->sstables[i]) && has_what_goes(t, p, v->sstables[i]))
            r = err_set(err, ERR_CORRUPT,
                        "%s is corrupt, and was not cleaned up. Run nodetool scrub, and then "
                        "cleanup again",
                        sstable_path(v->sstables[i]));
    table_version_release(s, v);
    return r;
}

int storage_cleanup(storage *s, const uuid *table, const key_range *keep, unsigned n_keep,
                    err_info *err)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    TABLE_HOLD(t, s->env);
    compaction_plan p = {
        .kind = COMPACTION_CLEANUP, .keep_only = true, .keep = keep, .n_keep = n_keep};
    const int r = t ? rewrite_each(s, t, &p, (rewrite_choice){has_what_goes}, err) : 0;
    return r < 0 || !t ? r : check_suspects(s, t, &p, err);
}

/* Seeks from the end of each kept range, so it reads at most one block for each. Returns 1 if so.
 */
static int co_fn has_keys_outside(sstable *x, const cleanup_cursor *c, err_info *err)
{
    sstable_iter *it = sstable_iter_new_keys(x);
    bytes from = BYTES_EMPTY;
    int r = 0;
    for (unsigned i = 0;
         from.p && (r = sstable_iter_seek(it, from, false, err)) == 0 && sstable_iter_valid(it);) {
        bytes key = sstable_iter_key(it);
        while (i < c->n_keep && c->keep[i].to.p && bytes_cmp(key, c->keep[i].to) >= 0)
            i++;
        r = i == c->n_keep || bytes_cmp(key, c->keep[i].from) < 0;
        from = r ? BYTES_NULL : c->keep[i].to;
    }
    sstable_iter_free(it);
    return r;
}

int storage_has_keys_outside(storage *s, const uuid *table, const key_range *keep, unsigned n_keep,
                             err_info *err)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    TABLE_HOLD(t, s->env);
    if (!t)
        return 0;
    const cleanup_cursor c = {*table, keep, n_keep};
    table_version *v = table_files_ref(t);
    int r = 0;
    for (unsigned i = 0; i < v->n_sstables && r == 0; i++)
        r = has_keys_outside(v->sstables[i], &c, err);
    table_version_release(s, v);
    return r == ERR_CORRUPT ? 1 : r;
}

/* A file that cannot be read counts, so that its rewrite reports the error. */
static bool has_unwanted_keys(const storage_table *t, const compaction_plan *p, const sstable *x)
{
    return has_keys_outside((sstable *)x, &(cleanup_cursor){t->id, p->keep, p->n_keep},
                            &(err_info){0}) != 0;
}

int storage_drop_outside(storage *s, const uuid *table, const key_range *keep, unsigned n_keep,
                         err_info *err)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    TABLE_HOLD(t, s->env);
    compaction_plan p = {
        .kind = COMPACTION_CLEANUP, .keep_only = true, .keep = keep, .n_keep = n_keep};
    return t ? rewrite_each(s, t, &p, (rewrite_choice){has_unwanted_keys}, err) : 0;
}

/* A reference to the oldest file after this generation; NULL if there is none. */
static sstable *next_file(storage_table *t, uint64_t generation)
{
    const table_version *v = t->version;
    sstable *next = NULL;
    for (unsigned i = 0; i < v->n_sstables; i++) {
        uint64_t own = sstable_generation(v->sstables[i]);
        if (own > generation && (!next || own < sstable_generation(next)))
            next = v->sstables[i];
    }
    return next ? sstable_ref(next) : NULL;
}

static int co_fn clean_file(storage *s, storage_table *t, const cleanup_cursor *c, sstable *x,
                            err_info *err)
{
    int r = sstable_is_suspect(x) ? 0 : has_keys_outside(x, c, err);
    if (r <= 0 || (r = garbage_check_rewrite(s, x, err)) < 0)
        return r;
    sstable *current = next_file(t, c->generation);
    bool is_free = current == x && compactor_allows(s, t) && !compaction_is_busy(x);
    sstable_unref(current);
    if (!is_free)
        return err_set(err, ERR_OVERLOADED,
                       "the table is being compacted, or its compactions are disabled");
    const compaction_plan p = {.kind = COMPACTION_CLEANUP,
                               .inputs = &x,
                               .n_inputs = 1,
                               .level = sstable_level(x),
                               .keep_only = true,
                               .keep = c->keep,
                               .n_keep = c->n_keep};
    r = compaction_run(s, t, &p, err);
    compactor_kick(s, t);
    return r;
}

/* The output of a compaction is newer than its inputs, so one pass meets every unwanted key. */
int storage_cleanup_step(storage *s, cleanup_cursor *c, err_info *err)
{
    must_be_home(s);
    storage_table *t = table_find(s, &c->table);
    TABLE_HOLD(t, s->env);
    sstable *x = t && !t->dropped ? next_file(t, c->generation) : NULL;
    if (!x)
        return c->lacks_space ? ERR_NO_SPACE : 0;
    int r = clean_file(s, t, c, x, err);
    c->lacks_space |= r == ERR_NO_SPACE;
    r = r == ERR_NO_SPACE ? 0 : r;
    if (r == 0)
        c->generation = sstable_generation(x);
    file_list_release(s, &x, 1);
    return r < 0 ? r : 1;
}

static bool takes_any(const storage_table *t, const compaction_plan *p, const sstable *x)
{
    (void)t;
    (void)p;
    (void)x;
    return true;
}

static bool has_outdated_format(const storage_table *t, const compaction_plan *p, const sstable *x)
{
    (void)t;
    (void)p;
    return sstable_is_outdated(x);
}

int storage_upgrade_until(storage *s, const uuid *table, bool all, int64_t created_s, err_info *err)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    TABLE_HOLD(t, s->env);
    compaction_plan p = {.kind = COMPACTION_UPGRADE};
    const rewrite_choice choice = {all ? takes_any : has_outdated_format, created_s};
    return t ? rewrite_each(s, t, &p, choice, err) : 0;
}

static bool is_compressed_otherwise(const storage_table *t, const compaction_plan *p,
                                    const sstable *x)
{
    const compression_params *wanted = &t->options.compression;
    const sstable_encoding has = sstable_get_encoding(x);
    (void)p;
    if (sstable_get_stats(x)->compression != wanted->kind)
        return true;
    if (wanted->dictionary == DICTIONARY_ALWAYS)
        return has.compression != wanted->kind || !has.dictionary_bytes;
    return wanted->dictionary == DICTIONARY_NEVER &&
           (has.compression != wanted->kind || has.dictionary_bytes);
}

int storage_recompress(storage *s, const uuid *table, err_info *err)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    TABLE_HOLD(t, s->env);
    compaction_plan p = {.kind = COMPACTION_UPGRADE};
    return t ? rewrite_each(s, t, &p, (rewrite_choice){is_compressed_otherwise}, err) : 0;
}

/* ---- garbage ---- */

int storage_collect_garbage(storage *s, const uuid *table, bool cells, err_info *err)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    TABLE_HOLD(t, s->env);
    const compaction_plan p = {.kind = COMPACTION_GARBAGE, .shadow_cells = cells};
    return t ? rewrite_each(s, t, &p, (rewrite_choice){takes_any}, err) : 0;
}

/* ---- saving what can be read ---- */

static int step_of_scrub(void *arg, uint64_t budget_bytes, err_info *err)
{
    return scrub_step(arg, budget_bytes, err);
}

void storage_add_losses(storage_scrubbed *sum, const storage_scrubbed *one)
{
    sum->put_aside += one->put_aside;
    sum->holes += one->holes;
    sum->malformed += one->malformed;
    sum->late += one->late;
    sum->lost_rows += one->lost_rows;
    sum->lost_partitions += one->lost_partitions;
}

static void tell_scrubbed(storage *s, const sstable *x, const storage_scrubbed *one)
{
    log_level level = one->lost_rows || one->lost_partitions ? LOG_WARN : LOG_INFO;
    log_at(s->env->log, level,
           "Scrub of %s: %llu rows and %llu partitions lost, %llu holes, %llu malformed and %llu "
           "late entries",
           sstable_path(x), (unsigned long long)one->lost_rows,
           (unsigned long long)one->lost_partitions, (unsigned long long)one->holes,
           (unsigned long long)one->malformed, (unsigned long long)one->late);
}

static int publish_scrubbed(storage *s, storage_table *t, const scrub *x, err_info *err)
{
    file_change change = {
        .gone = &x->file, .n_gone = 1, .fresh = x->outputs.p, .n_fresh = (unsigned)x->outputs.n};
    attached_prepare(s, t, &change);
    return publish_files(s, t, &change, err);
}

typedef struct scrub_ended {
    scrub *scrub;
    bool taken;
} scrub_ended;

static void do_end(void *arg)
{
    scrub_ended *x = arg;
    scrub_done(x->scrub, x->taken);
}

/* Files that are of no use are removed on another thread: it may take long. */
static void scrub_end(storage *s, scrub *x, bool taken)
{
    env_offload(s->env, POOL_LONG, do_end, &(scrub_ended){x, taken});
}

/* For a file whose index has become corrupt while it was open. */
static int keep_unreadable(void *arg, err_info *err)
{
    scrub *x = arg;
    const sstable_stats *st = sstable_get_stats(x->file);
    x->told = (storage_scrubbed){
        .put_aside = 1, .lost_rows = st->rows, .lost_partitions = st->partitions};
    return unopened_keep_damaged(x->storage, sstable_path(x->file), err);
}

/* Runs a prepared scrub, replaces its file by the outputs, and adds its counts to *sum. */
static int co_fn scrub_file(storage *s, storage_table *t, scrub *x, storage_scrubbed *sum,
                            err_info *err)
{
    file_work w = {.table = t,
                   .kind = COMPACTION_SCRUB,
                   .inputs = &x->file,
                   .n_inputs = 1,
                   .done_bytes = &x->done_bytes,
                   .total_bytes = sstable_get_stats(x->file)->data_bytes};
    file_work_begin(s, &w);
    int r = garbage_is_pinned(s, x->file) ? file_work_reserve(&w, sstable_size(x->file), false, err)
                                          : 0;
    if (r == 0)
        r = file_work_run(&w, step_of_scrub, x, err);
    if (r == ERR_CORRUPT && !x->it && !x->strict)
        r = env_offload_job(s->env, POOL_IO, keep_unreadable, x, err);
    bool tried = r == 0; /* when publishing fails the outputs may be part of the table */
    if (r == 0)
        r = publish_scrubbed(s, t, x, err);
    file_work_end(&w);
    if (r == 0) {
        tell_scrubbed(s, x->file, &x->told);
        sum->files++;
        sum->kept += x->told.kept;
        storage_add_losses(sum, &x->told);
    }
    scrub_end(s, x, tried);
    return r;
}

/* What cannot be opened, even now, goes aside. */
static int scrub_unopened(storage *s, storage_table *t, bool strict, storage_scrubbed *ret,
                          err_info *err)
{
    const char **faults;
    arena a;
    int r = 0;
    arena_init(&a, 1024);
    unsigned n = unopened_retry(s, t, &a, &faults);
    if (n && strict)
        r = err_set(err, ERR_CORRUPT, "%s", faults[0]);
    else if (n)
        r = unopened_put_aside(s, t, &ret->put_aside, err);
    arena_done(&a);
    return r;
}

int storage_scrub(storage *s, const uuid *table, bool strict, storage_scrubbed *ret, err_info *err)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    TABLE_HOLD(t, s->env);
    err_info why = {0};
    int r = 0;
    *ret = (storage_scrubbed){0};
    if (!t)
        return 0;
    compactor_hold(s, t);
    r = scrub_unopened(s, t, strict, ret, &why);
    sstable_list files = file_list_take(t);
    for (size_t i = 0; i < files.n; i++) {
        scrub x;
        if (r == 0 && !t->dropped) {
            scrub_init_for(&x, s, t, files.p[i]);
            x.strict = strict;
            r = scrub_file(s, t, &x, ret, &why);
        }
        file_list_release(s, &files.p[i], 1);
    }
    vec_done(&files);
    compactor_release(s, t);
    return failure_report(s, r, &why, err);
}
