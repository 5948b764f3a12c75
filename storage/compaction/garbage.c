/* garbage.c: see garbage.h. */
#include "storage/compaction/garbage.h"

#include <sys/param.h>

#include "storage/snapshot/snapshot.h"

enum {
    PLACES = 48,
    PLACE_BYTES = 2048,
    EXPIRY_LEAST_S = 2, /* between two estimates of a file that expires, and */
    EXPIRY_MOST_S = 3600,
    EXPIRY_MOST_WHEN_FULL_S = 10,
    EXPIRY_OF_AGE = 10,
    LINKS_VALID_US = 10000000, /* an operator may remove links too */
};

/* ---- the plan ---- */

static bool may_shadow(partitioner p, const sstable *other, const sstable *x)
{
    partition_span a = partitions_of(p, other), b = partitions_of(p, x);
    return sstable_get_stats(other)->max_timestamp >= sstable_get_stats(x)->min_timestamp &&
           bytes_cmp(a.first, b.last) <= 0 && bytes_cmp(b.first, a.last) <= 0;
}

/* A reference to each file that may shadow rows of x, but for those that cannot be read. */
static sstable_list find_shadows(const storage *s, const storage_table *t, const sstable *x)
{
    sstable_list found = {0};
    for (unsigned i = 0; i < t->version->n_sstables; i++) {
        sstable *other = t->version->sstables[i];
        if (other != x && !sstable_is_suspect(other) && may_shadow(s->o.partitioner, other, x))
            vec_push(&found, sstable_ref(other));
    }
    return found;
}

static compaction_plan plan_of(sstable *const *x, const sstable_list *shadows, bool cells)
{
    return (compaction_plan){.kind = COMPACTION_GARBAGE,
                             .inputs = x,
                             .n_inputs = 1,
                             .level = sstable_level(*x),
                             .shadows = shadows->p,
                             .n_shadows = (unsigned)shadows->n,
                             .shadow_cells = cells};
}

int co_fn garbage_collect(storage *s, storage_table *t, sstable *x, bool cells, err_info *err)
{
    must(!file_work_runs(s, t, COMPACTION_GARBAGE));
    sstable_list shadows = find_shadows(s, t, x);
    compaction_plan plan = plan_of(&x, &shadows, cells);
    plan.dropped_share = cells ? sstable_garbage(x)->share : 0;
    int r = compaction_run(s, t, &plan, err);
    file_list_release(s, shadows.p, shadows.n);
    vec_done(&shadows);
    return r;
}

/* ---- the estimate ---- */

typedef struct sampling {
    rewrite rewrite;
    double offset; /* of the places, from 0 to 1 */
    double share, repeated_share;
} sampling;

static void add_sample(sampling *x, rewrite_sample one)
{
    if (one.kept_bytes < one.read_bytes)
        x->share += 1 - (double)one.kept_bytes / (double)one.read_bytes;
    x->repeated_share += (double)one.repeated_bytes / (double)(one.read_bytes + 1);
}

/* The places lie at equal distances in bytes, so each has the same weight. Several can
 * fall into one large row, which the rewrite can read only once. */
static int co_fn sample_places(sampling *x, sstable *file, err_info *err)
{
    sstable_iter *it = sstable_iter_new_keys(file);
    rewrite_sample one = {0};
    buf last = {0};
    unsigned n = 0;
    int r = 0;
    sstable_iter_mark_scan(it, SSTABLE_READ_AHEAD);
    for (unsigned i = 0; i < PLACES && r == 0; i++) {
        r = sstable_iter_seek_share(it, (i + x->offset) / PLACES, err);
        if (r < 0 || !sstable_iter_valid(it))
            break;
        if (!bytes_eq(buf_view(&last), sstable_iter_key(it)))
            r = rewrite_try(&x->rewrite, sstable_iter_key(it), PLACE_BYTES, &one, err);
        last.n = 0;
        buf_bytes(&last, sstable_iter_key(it));
        add_sample(x, one);
        n += one.read_bytes > 0;
    }
    x->share /= MAX(n, 1);
    x->repeated_share /= MAX(n, 1);
    buf_done(&last);
    sstable_iter_free(it);
    return r;
}

static int co_fn sample(void *arg, err_info *err)
{
    sampling *x = arg;
    sstable *file = x->rewrite.plan.inputs[0];
    const sstable_stats *st = sstable_get_stats(file);
    rewrite_sample all = {0};
    const bool is_small = st->data_bytes <= UINT64_C(2) * PLACES * PLACE_BYTES;
    int r = is_small ? rewrite_try(&x->rewrite, st->min_key, UINT64_MAX, &all, err)
                     : sample_places(x, file, err);
    add_sample(x, all);
    rewrite_done(&x->rewrite, false);
    return r;
}

static bool can_die(const sstable *x)
{
    return sstable_get_stats(x)->min_local_deletion_s != NO_DELETION_TIME;
}

bool garbage_is_stale(const storage *s, const storage_table *t, sstable *x)
{
    const garbage_notes *g = sstable_garbage(x);
    const int64_t age_s = env_now_us(s->env) / 1000000 - sstable_get_stats(x)->created_s;
    const int64_t most_s = space_has_given_up(s) ? EXPIRY_MOST_WHEN_FULL_S : EXPIRY_MOST_S;
    const int64_t valid_s = MIN(MAX(age_s / EXPIRY_OF_AGE, EXPIRY_LEAST_S), most_s);
    return !g->is_known || g->files != t->version->files ||
           (g->grows_with_time && env_mono_us(s->env) - g->estimated_us > valid_s * 1000000);
}

void co_fn garbage_estimate(storage *s, storage_table *t, sstable *x)
{
    garbage_notes *g = sstable_garbage(x);
    sstable_list shadows = find_shadows(s, t, x);
    sampling job = {.offset = (double)(env_random(s->env) % 1000) / 1000};
    g->files = t->version->files;
    g->estimated_us = env_mono_us(s->env);
    if ((shadows.n || can_die(x) || t->drops.n) && !sstable_is_suspect(x)) {
        compaction_plan plan = plan_of(&x, &shadows, true);
        plan.is_dry = true;
        rewrite_init(&job.rewrite, s, t, &plan, env_earliest_now_us(s->env) / 1000000);
        if (env_offload_job(s->env, POOL_LONG, sample, &job, &(err_info){0}) < 0)
            job.share = job.repeated_share = 0;
    }
    g->share = job.share;
    g->repeated_share = job.repeated_share;
    g->grows_with_time = can_die(x) || job.rewrite.has_ruled_cells;
    g->is_known = true;
    file_list_release(s, shadows.p, shadows.n);
    vec_done(&shadows);
}

uint64_t garbage_bytes(sstable *x)
{
    return (uint64_t)(sstable_garbage(x)->share * (double)sstable_disk_bytes(x));
}

bool garbage_is_pinned(const storage *s, sstable *x)
{
    garbage_notes *g = sstable_garbage(x);
    if (env_mono_us(s->env) >= g->links_valid_until_us ||
        g->snapshots != snapshot_count_changes(s)) {
        g->snapshots = snapshot_count_changes(s);
        file_id id;
        g->is_linked = env_file_id(s->env, sstable_path(x), &id, NULL) == 0 && id.links > 1;
        g->links_valid_until_us = env_mono_us(s->env) + LINKS_VALID_US;
    }
    return g->is_linked || g->holds;
}

bool garbage_must_wait(const storage *s, sstable *x)
{
    return space_slack_share(s) < SPACE_TIGHT && garbage_is_pinned(s, x);
}

int garbage_check_rewrite(const storage *s, sstable *x, err_info *err)
{
    if (!garbage_must_wait(s, x))
        return 0;
    return err_set(
        err, ERR_NO_SPACE,
        "space is tight, so SSTables that a snapshot or a backup holds are left out, such as %s. "
        "Their rewrite would free nothing; see nodetool listsnapshots",
        sstable_path(x));
}
