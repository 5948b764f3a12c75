/* inspect.c: SSTables of a table looked into: checked, searched, sampled. See maintenance.h. */
#include "storage/attached/attached.h"
#include "storage/compaction/compaction.h"
#include "storage/core/failure.h"
#include "storage/files/files.h"
#include "storage/files/publish.h"
#include "storage/files/unopened.h"
#include "storage/maintenance/maintenance.h"
#include "storage/maintenance/probe.h"
#include "storage/maintenance/verify.h"
#include "storage/read/read_internal.h"

/* ---- checked ---- */

static int inspect_step(void *arg, uint64_t budget_bytes, err_info *err)
{
    return verification_step(arg, budget_bytes, err);
}

static int inspect_file(storage *s, storage_table *t, sstable *x, const entry_check *check,
                        err_info *err)
{
    verification v;
    verification_init(&v, x, s->o.partitioner, check);
    file_work w = {.table = t,
                   .kind = COMPACTION_VERIFY,
                   .done_bytes = &v.done_bytes,
                   .total_bytes = sstable_get_stats(x)->data_bytes};
    file_work_begin(s, &w);
    int r = file_work_run(&w, inspect_step, &v, err);
    file_work_end(&w);
    if (r != ERR_CANCELLED) /* what turns out to be whole is compacted again */
        sstable_set_suspect(x, r < 0 && !v.unfit);
    if (r == 0)
        sstable_set_readable(x);
    verification_done(&v);
    return r;
}

typedef struct reopening {
    const storage *storage;
    const sstable *file;
} reopening;

/* Opens the SSTable again, which reads its footer, its statistics and the top of its index from the
 * disk. Runs on a pool thread. */
static int reopen_file(void *arg, err_info *err)
{
    const reopening *x = arg;
    sstable *again;
    int r = sstable_open(x->storage->env, &(sstable_source){sstable_path(x->file)}, &again, err);
    if (r < 0)
        return r;
    r = verify_partitioner(again, x->storage->o.partitioner, err);
    sstable_unref(again);
    return r;
}

static int co_fn check_ownership(sstable *x, const verify_options *o, err_info *err)
{
    sstable_iter *it = sstable_iter_new_keys(x);
    int r = 0;
    for (const key_range *k = o->foreign; k < o->foreign + o->n_foreign && r == 0; k++) {
        r = sstable_iter_seek(it, k->from, false, err);
        if (r == 0 && sstable_iter_valid(it) &&
            (!k->to.p || bytes_cmp(sstable_iter_key(it), k->to) < 0))
            r = err_set(err, ERR_INVALID,
                        "%s has tokens that are not owned by this node; run nodetool cleanup",
                        sstable_path(x));
    }
    sstable_iter_free(it);
    return r;
}

/* Checks that the next start can open the file. Reading the rows does not prove this: it checks
 * only the blocks, and an open file can still be read after it was deleted. */
static int co_fn check_opens(storage *s, sstable *x, err_info *err)
{
    const int r = env_offload_job(s->env, POOL_IO, reopen_file, &(reopening){s, x}, err);
    if (r == ERR_CORRUPT)
        sstable_set_suspect(x, true);
    return r;
}

/* Runs the checks that the options ask for on one file, and returns the first fault. */
static int co_fn check_file(storage *s, storage_table *t, sstable *x, const verify_options *o,
                            err_info *err)
{
    int r = o->quick ? 0 : inspect_file(s, t, x, o->check, err);
    if (r == 0)
        r = check_opens(s, x, err);
    if (r < 0 && o->failure_policy && (o->quick || sstable_is_suspect(x)))
        failure_note(s, r, err);
    if (r == 0 && o->check)
        r = verify_columns(x, o->check, BYTES_NULL, err);
    if (r >= 0 && o->n_foreign)
        r = check_ownership(x, o, err);
    if (r >= 0 && o->newest_format && sstable_is_outdated(x))
        return err_set(err, ERR_INVALID,
                       "%s is not in the latest format; run nodetool upgradesstables",
                       sstable_path(x));
    return r;
}

static void add_fault(arena *a, storage_verified *to, const char *why)
{
    to->faults = arena_grow(a, to->faults, to->n_faults, sizeof *to->faults);
    to->faults[to->n_faults++] = arena_strdup(a, why);
}

int storage_verify_with(storage *s, request *rq, const uuid *table, const verify_options *o,
                        storage_verified *ret)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    TABLE_HOLD(t, s->env);
    *ret = (storage_verified){0};
    if (!t)
        return 0;
    ret->files = ret->n_faults = unopened_retry(s, t, rq->arena, &ret->faults);
    sstable_list files = file_list_take(t);
    int r = 0;
    size_t i = 0;
    for (; i < files.n && r != ERR_CANCELLED; i++) {
        err_info why = {0};
        r = check_file(s, t, files.p[i], o, &why);
        if (r >= 0 && !o->quick)
            r = attached_verify(s, files.p[i], &why);
        file_list_release(s, &files.p[i], 1);
        ret->files++;
        if (r == ERR_CANCELLED)
            *rq->err = why;
        else if (r < 0)
            add_fault(rq->arena, ret, why.text);
    }
    if (i < files.n)
        file_list_release(s, files.p + i, files.n - i);
    vec_done(&files);
    return r == ERR_CANCELLED ? r : 0;
}

/* Filters may err, so the key is looked for. */
static int has_partition(sstable *x, bytes prefix, bool *ret, err_info *err)
{
    *ret = false;
    if (!read_may_contain(x, prefix))
        return 0;
    sstable_iter *it = sstable_iter_new_keys(x);
    int r = sstable_iter_seek(it, prefix, false, err);
    if (r == 0 && sstable_iter_valid(it)) {
        bytes key = sstable_iter_key(it);
        *ret = key.n >= prefix.n && memcmp(key.p, prefix.p, prefix.n) == 0;
    }
    sstable_iter_free(it);
    return r;
}

int storage_find_files(storage *s, request *rq, const uuid *table, bytes partition_key,
                       storage_paths *ret)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    TABLE_HOLD(t, s->env);
    buf prefix = {0};
    int r = 0;
    *ret = (storage_paths){0};
    if (!t)
        return 0;
    key_encode_partition(s->o.partitioner, partition_key, &prefix);
    table_version *v = table_files_ref(t);
    for (unsigned i = 0; i < v->n_sstables && r == 0; i++) {
        bool found;
        r = has_partition(v->sstables[i], buf_view(&prefix), &found, rq->err);
        if (r < 0 || !found)
            continue;
        ret->paths = arena_grow(rq->arena, ret->paths, ret->n, sizeof *ret->paths);
        ret->levels = arena_grow(rq->arena, ret->levels, ret->n, sizeof *ret->levels);
        ret->levels[ret->n] = sstable_level(v->sstables[i]);
        ret->paths[ret->n++] = arena_strdup(rq->arena, sstable_path(v->sstables[i]));
    }
    if (t->options.compaction.strategy != STRATEGY_LEVELED)
        ret->levels = NULL;
    table_version_release(s, v);
    buf_done(&prefix);
    return r;
}

const char *storage_directory(storage *s, const uuid *table, arena *a)
{
    must_be_home(s);
    storage_table *t = table_get(s, table);
    publish_name_directory(s, t);
    return arena_printf(a, "%s/%s", s->o.data_dir, t->directory);
}

/* ---- samples ---- */

/* A place in the order of keys: so many n-ths of the way between two heads (key_head). */
static void inspect_put_place(uint64_t from, uint64_t to, unsigned i, unsigned n, uint8_t ret[8])
{
    put_be64(ret, from + (uint64_t)((unsigned __int128)(to - from) * i / n));
}

static int co_fn sample_file(const storage *s, request *rq, sstable *x, unsigned n,
                             storage_keys *ret)
{
    const sstable_stats *st = sstable_get_stats(x);
    uint64_t from = key_head(st->min_key, 0), to = key_head(st->max_key, 0xff);
    sstable_iter *it = sstable_iter_new_keys(x);
    uint8_t place[8];
    bytes last = BYTES_NULL;
    int r = 0;
    for (unsigned i = 0; i < n && r == 0; i++) {
        inspect_put_place(from, to, i, n, place);
        r = sstable_iter_seek(it, bytes_of(place, sizeof place), false, rq->err);
        if (r < 0 || !sstable_iter_valid(it))
            break;
        bytes key = key_decode_partition(s->o.partitioner, sstable_iter_key(it), rq->arena);
        if (bytes_eq(key, last))
            continue;
        last = key;
        ret->keys = arena_grow(rq->arena, ret->keys, ret->n, sizeof *ret->keys);
        ret->keys[ret->n++] = key;
    }
    sstable_iter_free(it);
    return r;
}

int storage_sample_keys(storage *s, request *rq, const uuid *table, unsigned n, storage_keys *ret)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    TABLE_HOLD(t, s->env);
    int r = 0;
    *ret = (storage_keys){0};
    if (!t)
        return 0;
    table_version *v = table_files_ref(t);
    for (unsigned i = 0; i < v->n_sstables && r == 0; i++)
        r = sample_file(s, rq, v->sstables[i], (n + v->n_sstables - 1) / v->n_sstables, ret);
    table_version_release(s, v);
    return r;
}

/* ---- large partitions ---- */

enum { PROBES_MAX = 2048, PROBES_IN_LARGEST = 16, PROBE_STEP_MIN = 64 << 10 };

static void add_large(arena *a, large_partitions *to, bytes key, uint64_t size)
{
    unsigned i = 0;
    while (i < to->n && !bytes_eq(to->p[i].key, key))
        i++;
    if (i == to->n) {
        to->p = arena_grow(a, to->p, to->n, sizeof *to->p);
        to->p[to->n++] = (large_partition){.key = arena_copy(a, key)};
    }
    to->p[i].bytes += size;
}

/* Probes the file at equal distances. A partition that is hit k > 1 times takes about k steps. */
int co_fn probe_file(const storage *s, request *rq, sstable *x, large_partitions *ret)
{
    const sstable_stats *st = sstable_get_stats(x);
    uint64_t step = st->max_partition_bytes / PROBES_IN_LARGEST;
    step = step > PROBE_STEP_MIN ? step : PROBE_STEP_MIN;
    step = step > st->data_bytes / PROBES_MAX ? step : st->data_bytes / PROBES_MAX;
    if (st->max_partition_bytes < 2 * step)
        return 0;
    sstable_iter *it = sstable_iter_new_keys(x);
    buf last = {0};
    int r = 0;
    for (uint64_t at = step / 2, hits = 0; at < st->data_bytes; at += step) {
        r = sstable_iter_seek_share(it, (double)at / (double)st->data_bytes, rq->err);
        if (r < 0 || !sstable_iter_valid(it))
            break;
        arena a;
        arena_init(&a, 256);
        bytes key = key_decode_partition(s->o.partitioner, sstable_iter_key(it), &a);
        hits = bytes_eq(key, buf_view(&last)) ? hits + 1 : 1;
        if (hits > 1)
            add_large(rq->arena, ret, key, hits == 2 ? 2 * step : step);
        last.n = 0;
        buf_bytes(&last, key);
        arena_done(&a);
        env_yield_if_due(rq->env);
    }
    buf_done(&last);
    sstable_iter_free(it);
    return r;
}

int storage_find_large_partitions(storage *s, request *rq, const uuid *table, search_check check,
                                  large_partitions *ret)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    TABLE_HOLD(t, s->env);
    int r = 0;
    *ret = (large_partitions){0};
    if (!t)
        return 0;
    table_version *v = table_files_ref(t);
    for (unsigned i = 0; i < v->n_sstables && r == 0; i++) {
        r = check.fn(check.arg);
        if (r == 0)
            r = probe_file(s, rq, v->sstables[i], ret);
    }
    table_version_release(s, v);
    return r;
}
