/* overwrites.c: see overwrites.h. */
#include "storage/compaction/overwrites.h"

#include <math.h>
#include <sys/param.h>

#include "runtime/rare_path.h"
#include "storage/compaction/backlog.h"
#include "storage/compaction/compactor_internal.h"
#include "storage/compaction/merge.h"
#include "storage/read/read_internal.h"

#define GROWTH 2.3
#define MOST_KEPT_SHARE 0.5
#define CLEAN_SHARE 0.9      /* sampling ends early if the first samples keep more than this */
#define STRIDE 0.61803398875 /* the golden ratio spreads any number of samples evenly */
enum {
    LEAST_TABLE_BYTES = 8 << 20, /* a smaller table has too little to free */
    PARTITIONS_PER_TOMBSTONE = 8,
    LEAST_PLACES = 4,
    FIRST_PLACES = 32,
    PLACES = 256, /* for a standard error of about 3 % */
};

/* ---- the files ---- */

/* Returns a reference to each file that is in no compaction. */
static sstable_list find_idle_files(const storage_table *t)
{
    sstable_list found = {0};
    for (unsigned i = 0; i < t->version->n_sstables; i++)
        if (!compaction_is_busy(t->version->sstables[i]))
            vec_push(&found, sstable_ref(t->version->sstables[i]));
    return found;
}

typedef struct table_counts {
    uint64_t partitions, tombstones;
} table_counts;

static table_counts count_table(const table_version *v)
{
    table_counts sum = {0};
    for (unsigned i = 0; i < v->n_sstables; i++) {
        sum.partitions += sstable_get_stats(v->sstables[i])->partitions;
        sum.tombstones += sstable_get_stats(v->sstables[i])->tombstones;
    }
    return sum;
}

void overwrites_follow(storage_table *t)
{
    struct table_compaction *c = t->compaction;
    const table_counts now = count_table(t->version);
    c->live_bytes = MIN(c->live_bytes, t->version->bytes);
    c->tombstones = MIN(c->tombstones, now.tombstones);
    if (now.tombstones - c->tombstones > now.partitions / PARTITIONS_PER_TOMBSTONE) {
        c->live_bytes = 0;
        c->tombstones = now.tombstones;
    }
}

/* Whether the table has grown enough to be sampled for overwritten data, and the disk has space for
 * its merge. A merge in parts needs space for its largest file. A nearly full disk is left to
 * reclaim.h. */
bool overwrites_are_due(storage *s, storage_table *t, const compaction_params *p)
{
    const table_version *v = t->version;
    const double due_bytes = GROWTH * (double)t->compaction->live_bytes;
    if (p->strategy != STRATEGY_SIZE_TIERED || (double)v->bytes <= due_bytes ||
        space_slack_share(s) < SPACE_TIGHT)
        return false;
    if (v->bytes < LEAST_TABLE_BYTES && !SURPRISE("a small table is sampled for overwrites"))
        return false;
    const uint64_t room = file_work_room(s);
    for (unsigned i = 0; i < v->n_sstables; i++)
        if (sstable_size(v->sstables[i]) > room)
            return false;
    arena a;
    arena_init(&a, 4096);
    const uint64_t bytes = strategy_mergeable_bytes(p, compactor_files(s, t, v, &a), v->n_sstables);
    arena_done(&a);
    return (double)bytes > due_bytes;
}

bool overwrites_pile_up(const storage_table *t)
{
    const struct table_compaction *c = t->compaction;
    return c->is_overwritten && t->options.compaction.strategy == STRATEGY_SIZE_TIERED &&
           (double)t->version->bytes > GROWTH * (double)c->live_bytes;
}

/* ---- the sample ---- */

/* One sampled row, which is merged from all its versions. */
typedef struct place {
    rewrite rewrite;
    bytes key;
    rewrite_sample sample;
} place;

/* Appends the key that lies at this fraction (0 to 1) of the files' total size. */
static int co_fn find_key(const sstable_list *files, double share, buf *key, err_info *err)
{
    double offset = share * (double)sstables_size(files->p, files->n);
    size_t i = 0;
    for (; i + 1 < files->n && offset >= (double)sstable_size(files->p[i]); i++)
        offset -= (double)sstable_size(files->p[i]);
    sstable_iter *it = sstable_iter_new_keys(files->p[i]);
    sstable_iter_mark_scan(it, SSTABLE_READ_AHEAD);
    int r = sstable_iter_seek_share(it, offset / (double)sstable_size(files->p[i]), err);
    if (r == 0)
        buf_bytes(key, sstable_iter_valid(it) ? sstable_iter_key(it)
                                              : sstable_get_stats(files->p[i])->max_key);
    sstable_iter_free(it);
    return r;
}

static int co_fn try_place(void *arg, err_info *err)
{
    place *x = arg;
    const int r = rewrite_try(&x->rewrite, x->key, 1, &x->sample, err);
    rewrite_done(&x->rewrite, false);
    return r;
}

/* Returns the share of the key's row that a merge of the files would keep; 1 after an error. Adds
 * the size of its versions to *read_bytes. */
static double co_fn measure_key(storage *s, storage_table *t, const sstable_list *files, bytes key,
                                uint64_t *read_bytes)
{
    const bytes prefix = bytes_of(key.p, key_partition_length(s->o.partitioner, key));
    sstable_list inputs = {0};
    place x = {.key = key};
    for (size_t i = 0; i < files->n; i++)
        if (read_in_span(files->p[i], prefix))
            vec_push(&inputs, files->p[i]);
    int r = ERR_CORRUPT;
    if (inputs.n) {
        const compaction_plan plan = {.kind = COMPACTION_NORMAL,
                                      .inputs = inputs.p,
                                      .n_inputs = (unsigned)inputs.n,
                                      .is_dry = true};
        rewrite_init(&x.rewrite, s, t, &plan, env_earliest_now_us(s->env) / 1000000);
        r = env_offload_job(s->env, POOL_LONG, try_place, &x, &(err_info){0});
    }
    vec_done(&inputs);
    *read_bytes += x.sample.read_bytes;
    return r < 0 || x.sample.kept_bytes >= x.sample.read_bytes
               ? 1
               : (double)x.sample.kept_bytes / (double)x.sample.read_bytes;
}

/* Estimates the share of the files that their merge would keep. Each byte of the files is equally
 * likely to be chosen, so the samples have equal weights. With large rows, it ends once it has read
 * as much as the merge would. */
static double co_fn estimate_kept_share(const file_work *w, const sstable_list *files)
{
    storage *s = w->storage;
    const double offset = (double)(env_random(s->env) % 1000) / 1000;
    double sum = 0;
    unsigned n = 0;
    buf key = {0};
    uint64_t read_bytes = 0, all_bytes = 0;
    for (size_t i = 0; i < files->n; i++)
        all_bytes += sstable_get_stats(files->p[i])->data_bytes;
    for (; n < PLACES && (n != FIRST_PLACES || sum <= CLEAN_SHARE * n) &&
           (n < LEAST_PLACES || read_bytes < all_bytes);
         n++) {
        key.n = 0;
        const int r = w->stop ? ERR_CANCELLED
                              : find_key(files, fmod(offset + n * STRIDE, 1), &key, &(err_info){0});
        sum += r < 0 || w->stop ? 1 : measure_key(s, w->table, files, buf_view(&key), &read_bytes);
    }
    buf_done(&key);
    return sum / n;
}

/* ---- the merge ---- */

static void mark_files(const sstable_list *files, bool is_used)
{
    for (size_t i = 0; i < files->n; i++)
        sstable_set_used(files->p[i], USE_MERGE, is_used);
}

/* Estimates the share of the files that their merge would keep. Meanwhile the merge counts as
 * pending, and no other compaction takes the files. Returns false if the sampling was stopped. */
static bool co_fn sample_files(storage *s, storage_table *t, const sstable_list *files,
                               double *ret_kept_share)
{
    tally done_bytes = 0;
    file_work work = {.table = t,
                      .kind = COMPACTION_NORMAL,
                      .done_bytes = &done_bytes,
                      .has_parts = true,
                      .waiting_parts = 1};
    file_work_begin(s, &work);
    mark_files(files, true);
    *ret_kept_share = estimate_kept_share(&work, files);
    mark_files(files, false);
    file_work_end(&work);
    return !work.stop && !work.is_interrupted && compactor_allows(s, t);
}

/* Merges all idle files of the table, if a sample shows that this would halve their size. A merge
 * that fails is tried again when the table has grown by another 15 %. */
int co_fn overwrites_merge(storage *s, storage_table *t)
{
    sstable_list files = find_idle_files(t);
    const double bytes = (double)sstables_size(files.p, files.n);
    uint64_t *live_bytes = &t->compaction->live_bytes;
    double share;
    const bool is_sampled = sample_files(s, t, &files, &share);
    int r = is_sampled ? 0 : ERR_CANCELLED;
    t->compaction->is_overwritten = is_sampled && share <= MOST_KEPT_SHARE;
    if (is_sampled)
        *live_bytes = (uint64_t)(bytes * fmax(share, MOST_KEPT_SHARE));
    if (t->compaction->is_overwritten) {
        REACHED("a table is merged for its overwritten rows");
        const compaction_plan plan = {.kind = COMPACTION_NORMAL,
                                      .inputs = files.p,
                                      .n_inputs = (unsigned)files.n,
                                      .is_frequent = true};
        *live_bytes = (uint64_t)(bytes * share);
        backlog_weigh(s);
        r = merge_run(s, t, &plan, NULL);
        if (r < 0)
            *live_bytes = (uint64_t)(bytes * MOST_KEPT_SHARE);
    } else {
        file_list_release(s, files.p, files.n);
    }
    vec_done(&files);
    return r;
}
