#include "storage/maintenance/excise.h"

#include "model/row/settled.h"
#include "storage/attached/attached.h"
#include "storage/compaction/compaction.h"
#include "storage/core/failure.h"
#include "storage/files/unopened.h"
#include "storage/flush/flush.h"
#include "storage/maintenance/scrub.h"
#include "storage/snapshot/snapshot.h"

/* ---- finding damaged tables ---- */

static bool has_suspect_file(const storage_table *t)
{
    for (unsigned i = 0; i < t->version->n_sstables; i++)
        if (sstable_is_suspect(t->version->sstables[i]))
            return true;
    return false;
}

unsigned storage_list_damaged(storage *s, arena *a, uuid **ret)
{
    must_be_home(s);
    unsigned n = 0;
    *ret = NULL;
    for (storage_table *t = NULL; (t = table_next(s, t));) {
        if (t->dropped || !(has_suspect_file(t) || unopened_are_corrupt(t)) ||
            file_work_runs(s, t, COMPACTION_VERIFY) || file_work_runs(s, t, COMPACTION_SCRUB))
            continue;
        *ret = arena_grow(a, *ret, n, sizeof **ret);
        (*ret)[n++] = t->id;
    }
    return n;
}

time_span storage_corrupt_times(storage *s, const uuid *table)
{
    must_be_home(s);
    const storage_table *t = table_find(s, table);
    if (!t || unopened_are_corrupt(t) || !has_suspect_file(t))
        return (time_span){INT64_MIN, INT64_MAX};
    time_span span = {INT64_MAX, INT64_MIN};
    for (unsigned i = 0; i < t->version->n_sstables; i++) {
        const sstable_stats *st = sstable_get_stats(t->version->sstables[i]);
        if (!sstable_is_suspect(t->version->sstables[i]))
            continue;
        span.first_us = st->min_timestamp < span.first_us ? st->min_timestamp : span.first_us;
        span.last_us = st->max_timestamp > span.last_us ? st->max_timestamp : span.last_us;
    }
    return span;
}

int storage_check_opened(storage *s, const uuid *table, err_info *err)
{
    storage_table *t = table_find(s, table);
    return t && !unopened_are_tolerated(s) ? unopened_check(s, t, err) : 0;
}

/* ---- scrubbing one file ---- */

typedef struct salvage {
    scrub scrub;
    const atomic_bool *stop;
} salvage;

static int co_fn salvage_step(void *arg, uint64_t budget_bytes, err_info *err)
{
    salvage *x = arg;
    return *x->stop ? err_set(err, ERR_CANCELLED, "This node is stopping")
                    : scrub_step(&x->scrub, budget_bytes, err);
}

/* A file that the scrub cannot get through has lost everything, and has no outputs. */
static int co_fn salvage_run(storage *s, storage_table *t, salvage *x, err_info *err)
{
    const sstable_stats *st = sstable_get_stats(x->scrub.file);
    file_work w = {.table = t,
                   .kind = COMPACTION_SCRUB,
                   .done_bytes = &x->scrub.done_bytes,
                   .total_bytes = st->data_bytes};
    file_work_begin(s, &w);
    int r = x->scrub.dry ? 0 : file_work_reserve(&w, sstable_size(x->scrub.file), true, err);
    if (r == 0)
        r = file_work_run(&w, salvage_step, x, err);
    file_work_end(&w);
    if (r == ERR_CORRUPT) {
        vec_push(&x->scrub.gaps, (scrub_gap){st->min_key, st->max_key});
        x->scrub.told.lost_rows = st->rows;
        x->scrub.told.lost_partitions = st->partitions;
    }
    if (x->scrub.gaps.n)
        sstable_set_suspect(x->scrub.file, true);
    return r == ERR_CORRUPT ? 0 : r;
}

/* The bound before or after the token of a storage key; an end of the ring if it is malformed. */
static bytes bound_of(partitioner p, bytes key, bool after, arena *a)
{
    uint8_t room[TOKEN_FIXED_MAX];
    buf out = {0};
    if (!key_partition_length(p, key))
        return after ? BYTES_NULL : BYTES_EMPTY;
    key_encode_token_bound(p, token_of(p, key_decode_partition(p, key, a), room), after, &out);
    return buf_finish(&out, a);
}

static key_range range_of(partitioner p, scrub_gap gap, arena *a)
{
    return (key_range){bound_of(p, gap.first, false, a), bound_of(p, gap.last, true, a)};
}

static bool ends_within(key_range k, key_range outer)
{
    return !outer.to.p || (k.to.p && bytes_cmp(k.to, outer.to) <= 0);
}

/* ---- finding the damage ---- */

static void add_range(table_damage *d, key_range k, arena *a)
{
    d->ranges = arena_grow(a, d->ranges, d->n_ranges, sizeof k);
    d->ranges[d->n_ranges++] = k;
}

static int by_start(const void *a, const void *b)
{
    return bytes_cmp(((const key_range *)a)->from, ((const key_range *)b)->from);
}

static void merge_ranges(table_damage *d)
{
    unsigned n = 0;
    if (d->n_ranges)
        qsort(d->ranges, d->n_ranges, sizeof *d->ranges, by_start);
    for (unsigned i = 0; i < d->n_ranges; i++) {
        key_range k = d->ranges[i], *last = n ? &d->ranges[n - 1] : NULL;
        if (!last || (last->to.p && bytes_cmp(last->to, k.from) < 0))
            d->ranges[n++] = k;
        else if (!ends_within(k, *last))
            last->to = k.to;
    }
    d->n_ranges = n;
}

/* Whether the file may have tombstones that other replicas purge before this node has fetched them.
 * The grace period of an expiring cell begins with its write. Format 1 records neither. */
static bool may_have_old_tombstones(const storage *s, const storage_table *t,
                                    const sstable_stats *st)
{
    const int64_t limit_s =
        tombstones_kept_after_s(env_now_us(s->env) / 1000000, t->options.gc_grace_s);
    const int64_t ttl_s = st->max_ttl_s == NO_TTL ? 0 : st->max_ttl_s;
    return !st->created_s || (st->min_local_deletion_s != NO_DELETION_TIME &&
                              st->min_local_deletion_s - ttl_s < limit_s);
}

static int co_fn assess_file(storage *s, request *rq, storage_table *t, sstable *file,
                             table_damage *d)
{
    const sstable_stats *st = sstable_get_stats(file);
    salvage x = {.stop = d->stop};
    scrub_init_for(&x.scrub, s, t, file);
    x.scrub.dry = true;
    int r = salvage_run(s, t, &x, rq->err);
    for (size_t i = 0; i < x.scrub.gaps.n; i++)
        add_range(d, range_of(s->o.partitioner, x.scrub.gaps.p[i], rq->arena), rq->arena);
    if (x.scrub.gaps.n && may_have_old_tombstones(s, t, st) && st->max_timestamp > d->discarded_us)
        d->discarded_us = st->max_timestamp;
    if (sstable_is_suspect(file)) {
        d->generations = arena_grow(rq->arena, d->generations, d->n_files, sizeof(uint64_t));
        d->generations[d->n_files++] = sstable_generation(file);
    }
    scrub_done(&x.scrub, false);
    return r;
}

int co_fn storage_find_damage(storage *s, request *rq, const uuid *table, bool all_files,
                              table_damage *d)
{
    must_be_home(s);
    storage_table *t = table_get(s, table);
    TABLE_HOLD(t, s->env);
    const char **faults;
    *d = (table_damage){.stop = d->stop, .discarded_us = NO_TIMESTAMP, .newest_us = NO_TIMESTAMP};
    d->n_unopened = unopened_retry(s, t, rq->arena, &faults);
    if (d->n_unopened && !all_files && !unopened_are_corrupt(t))
        return err_set(rq->err, ERR_IO, "%s", faults[0]);
    if (d->n_unopened)
        add_range(d, (key_range){BYTES_EMPTY, BYTES_NULL}, rq->arena);
    table_version *v = table_files_ref(t);
    int r = 0;
    if (v->n_sstables)
        d->newest_us = sstable_get_stats(v->sstables[0])->max_timestamp;
    for (unsigned i = 0; i < v->n_sstables && r == 0; i++)
        if (all_files || sstable_is_suspect(v->sstables[i]))
            r = assess_file(s, rq, t, v->sstables[i], d);
    table_version_release(s, v);
    merge_ranges(d);
    if (r == ERR_IO)
        failure_note(s, r, rq->err);
    return r;
}

/* ---- removing it ---- */

typedef struct excision {
    storage *storage;
    storage_table *table;
    const table_damage *damage;
    vec(salvage *) rewritten;
    bool published; /* the outputs are, or may be, part of the table */
} excision;

static bool is_listed(const table_damage *d, const sstable *file)
{
    for (unsigned i = 0; i < d->n_files; i++)
        if (d->generations[i] == sstable_generation(file))
            return true;
    return false;
}

/* Whether a sound file may have data to discard. If it cannot be read, its scrub reports that. */
static bool co_fn is_affected(const table_damage *d, sstable *file)
{
    if (d->discarded_us == NO_TIMESTAMP || sstable_get_stats(file)->min_timestamp > d->discarded_us)
        return false;
    sstable_iter *it = sstable_iter_new(file);
    bool found = false;
    for (const key_range *k = d->ranges; k < d->ranges + d->n_ranges && !found; k++)
        found =
            sstable_iter_seek(it, k->from, false, &(err_info){0}) < 0 ||
            (sstable_iter_valid(it) && (!k->to.p || bytes_cmp(sstable_iter_key(it), k->to) < 0));
    sstable_iter_free(it);
    return found;
}

/* Whether the damage covers all that a scrub has lost. */
static bool was_expected(const excision *x, const scrub *done)
{
    const table_damage *d = x->damage;
    bool expected = !done->gaps.n || is_listed(d, done->file);
    arena a;
    arena_init(&a, 1024);
    for (size_t i = 0; i < done->gaps.n && expected; i++) {
        key_range k = range_of(x->storage->o.partitioner, done->gaps.p[i], &a);
        const key_range *around = scrub_find_range(d->ranges, d->n_ranges, k.from);
        expected = around && ends_within(k, *around);
    }
    arena_done(&a);
    return expected;
}

static int co_fn rewrite_file(excision *x, sstable *file, err_info *err)
{
    const table_damage *d = x->damage;
    salvage *one = xzalloc(sizeof *one);
    one->stop = d->stop;
    scrub_init_for(&one->scrub, x->storage, x->table, file);
    one->scrub.discard = (scrub_discard){d->ranges, d->n_ranges, d->discarded_us};
    vec_push(&x->rewritten, one);
    int r = salvage_run(x->storage, x->table, one, err);
    return r == 0 && !was_expected(x, &one->scrub)
               ? err_set(err, ERR_CORRUPT, "%s has further damage", sstable_path(file))
               : r;
}

static int keep_corrupt_files(void *arg, err_info *err)
{
    const excision *x = arg;
    int r = 0;
    for (size_t i = 0; i < x->rewritten.n && r == 0; i++) {
        const sstable *file = x->rewritten.p[i]->scrub.file;
        if (is_listed(x->damage, file))
            r = unopened_keep_damaged(x->storage, sstable_path(file), err);
    }
    return r;
}

/* The snapshot is named after the newest sound file, so a repeated attempt adds no other. */
static int co_fn keep_sound_files(const excision *x, err_info *err)
{
    uint64_t newest = 0;
    bool any = false;
    for (size_t i = 0; i < x->rewritten.n; i++) {
        const sstable *file = x->rewritten.p[i]->scrub.file;
        if (is_listed(x->damage, file))
            continue;
        any = true;
        newest = sstable_generation(file) > newest ? sstable_generation(file) : newest;
    }
    autofree char *tag = xprintf("pre-heal-%llu", (unsigned long long)newest);
    int r = any ? snapshot_take(x->storage, &x->table->id, tag, false, err) : 0;
    return r == ERR_EXISTS ? 0 : r;
}

static int co_fn publish_outputs(excision *x, err_info *err)
{
    vec(sstable *) gone = {0};
    vec(sstable *) fresh = {0};
    for (size_t i = 0; i < x->rewritten.n; i++) {
        const scrub *done = &x->rewritten.p[i]->scrub;
        vec_push(&gone, done->file);
        for (size_t k = 0; k < done->outputs.n; k++)
            vec_push(&fresh, done->outputs.p[k]);
    }
    file_change change = {
        .gone = gone.p, .n_gone = (unsigned)gone.n, .fresh = fresh.p, .n_fresh = (unsigned)fresh.n};
    attached_prepare(x->storage, x->table, &change);
    x->published = true;
    int r = publish_files(x->storage, x->table, &change, err);
    vec_done(&gone);
    vec_done(&fresh);
    return r;
}

static void report_files(const excision *x, storage_scrubbed *sum)
{
    for (size_t i = 0; i < x->rewritten.n; i++) {
        const scrub *done = &x->rewritten.p[i]->scrub;
        if (!is_listed(x->damage, done->file))
            continue;
        storage_add_losses(sum, &done->told);
        log_warn(x->storage->env->log,
                 "The corrupt %s was moved to " UNOPENED_DIRECTORY "/, and its readable parts were "
                 "rewritten; %llu rows were left out",
                 sstable_path(done->file), (unsigned long long)done->told.lost_rows);
    }
}

/* On another thread, because removing files may take long. */
static void free_scrubs(void *arg)
{
    excision *x = arg;
    for (size_t i = 0; i < x->rewritten.n; i++) {
        scrub_done(&x->rewritten.p[i]->scrub, x->published);
        free(x->rewritten.p[i]);
    }
    vec_done(&x->rewritten);
}

static int co_fn replace_files(excision *x, storage_scrubbed *sum, err_info *err)
{
    storage *s = x->storage;
    table_version *v = table_files_ref(x->table);
    int r = 0;
    for (unsigned i = 0; i < v->n_sstables && r == 0; i++)
        if (is_listed(x->damage, v->sstables[i]) || is_affected(x->damage, v->sstables[i]))
            r = rewrite_file(x, v->sstables[i], err);
    if (r == 0)
        r = keep_sound_files(x, err);
    if (r == 0)
        r = env_offload_job(s->env, POOL_IO, keep_corrupt_files, x, err);
    if (r == 0)
        r = publish_outputs(x, err);
    if (r == 0)
        report_files(x, sum);
    env_offload(s->env, POOL_LONG, free_scrubs, x);
    table_version_release(s, v);
    return r;
}

/* Files that are not open go last. Until then they fail every read of the table. */
int co_fn storage_excise(storage *s, const uuid *table, const table_damage *d,
                         storage_scrubbed *sum, err_info *err)
{
    must_be_home(s);
    excision x = {s, table_get(s, table), d};
    TABLE_HOLD(x.table, s->env);
    int r = d->discarded_us == NO_TIMESTAMP ? 0 : flush_table(s, x.table, err);
    if (r < 0)
        return r;
    compactor_hold(s, x.table);
    r = replace_files(&x, sum, err);
    if (r == 0 && d->n_unopened)
        r = unopened_put_aside(s, x.table, &sum->put_aside, err);
    compactor_release(s, x.table);
    if (r == ERR_IO)
        failure_note(s, r, err);
    return r;
}
