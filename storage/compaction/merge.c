#include "storage/compaction/merge.h"

#include <sys/param.h>

#include "runtime/rare_path.h"
#include "storage/compaction/compactor_internal.h"
#include "storage/compaction/parts.h"

enum {
    PART_OF_DATA = 50,      /* one part should have at most 2 % of the node's data, */
    ALL_PARTS_OF_DATA = 20, /* and all parts that run together 5 % */
    MANY_PARTS = 256, /* each part makes a new version of the table, which lists all its files */
};

typedef struct merge {
    storage *storage;
    compaction_plan plan; /* what all parts have in common */
    file_work work;
    tally done_bytes; /* a file_work needs one */
    bool is_manual;
    shard_rule rule;
    part_limits limits;
    uint64_t budget_bytes; /* of the parts of all merges */
    /* Referenced and marked USE_MERGE, as are the files of parts that have not ended. */
    sstable_list inputs, outputs;
    arena arena;
    part_list parts; /* of the current phase */
    unsigned running;
    err_info why; /* the first failure */
} merge;

static void co_fn leave_files(merge *m, sstable *const *files, size_t n)
{
    for (size_t i = 0; i < n; i++)
        sstable_set_used(files[i], USE_MERGE, false);
    file_list_release(m->storage, files, n);
}

/* ---- one part ---- */

typedef struct part_job {
    merge *merge;
    const merge_part *part;
    compaction_plan plan;
    arena arena;
} part_job;

/* If one part does not fit, the others may still free space. */
static bool has_ended(const merge *m)
{
    return (m->why.code && m->why.code != ERR_NO_SPACE) || m->work.stop || m->work.is_interrupted;
}

static void co_fn find_bounds(void *arg)
{
    part_job *j = arg;
    j->plan.bounds =
        parts_find_bounds(j->part, j->merge->limits.partitioner, j->merge->rule, &j->arena);
}

/* The outputs of a part that only divides are a run of their own, and inputs of the next phase. */
static void co_fn compact_part(merge *m, const merge_part *part)
{
    storage *s = m->storage;
    part_job j = {m, part, m->plan};
    err_info why = {0};
    arena_init_shared(&j.arena, 1024);
    j.plan.inputs = part->files;
    j.plan.n_inputs = part->n;
    j.plan.bounds = part->bounds;
    j.plan.outputs = part->bounds.n ? &m->inputs : &m->outputs;
    j.plan.level = part->bounds.n ? 0 : j.plan.level;
    j.plan.is_interim = part->bounds.n;
    if (part->bounds.n)
        j.plan.origin = (sstable_origin){shards_new_run(s)};
    else
        env_offload(s->env, POOL_LONG, find_bounds, &j);
    if (!has_ended(m) && compaction_run(s, m->work.table, &j.plan, &why) < 0 && !has_ended(m))
        m->why = why;
    arena_done(&j.arena);
}

/* Other compactions get the first chance at the free compactor. */
static void co_fn run_part(void *arg)
{
    merge *m = arg;
    storage *s = m->storage;
    struct compactor *all = s->compactor;
    const merge_part *part = &m->parts.p[m->parts.n - m->work.waiting_parts--];
    m->running++;
    all->running++;
    all->parts_bytes += part->bytes;
    compact_part(m, part);
    leave_files(m, part->files, part->n);
    m->running--;
    all->running--;
    all->parts_bytes -= part->bytes;
    compactor_choose_now(s);
    co_signal(s->env, &all->works_changed);
}

/* ---- all parts ---- */

/* Like any manual compaction, the first part of one does not wait for a free compactor. */
static bool may_start(const merge *m, const merge_part *part)
{
    const struct compactor *all = m->storage->compactor;
    if (all->running >= all->slots && (m->running || !m->is_manual))
        return false;
    return !all->parts_bytes || (all->parts_bytes + part->bytes <= m->budget_bytes &&
                                 part->bytes <= file_work_room(m->storage) / 2);
}

static void co_fn run_parts(merge *m)
{
    storage *s = m->storage;
    m->work.waiting_parts = m->parts.n;
    while (m->running || m->work.waiting_parts) {
        const merge_part *next = m->parts.p + m->parts.n - m->work.waiting_parts;
        if (m->work.waiting_parts && has_ended(m)) {
            m->work.waiting_parts--;
            leave_files(m, next->files, next->n);
        } else if (m->work.waiting_parts && may_start(m, next)) {
            background_spawn(&s->tasks, run_part, m);
        } else {
            co_wait(s->env, &s->compactor->works_changed, NO_DEADLINE);
        }
    }
}

static void co_fn find_wide_files(void *arg)
{
    merge *m = arg;
    m->parts = parts_take_wide(&m->inputs, &m->limits, &m->arena);
}

/* A shard that overlaps no other input has nothing to merge with, and joins the run as it is. */
static void co_fn adopt_lone_shards(merge *m)
{
    unsigned kept = 0;
    for (const merge_part *part = m->parts.p; part < m->parts.p + m->parts.n; part++)
        if (part->n == 1 && part->bytes <= m->rule.max_bytes &&
            sstable_level(part->files[0]) == m->plan.level)
            vec_push(&m->outputs, part->files[0]);
        else
            m->parts.p[kept++] = *part;
    m->parts.n = kept;
    if (m->outputs.n && !m->why.code && !has_ended(m))
        publish_origin(m->storage, m->work.table, &m->outputs, m->plan.origin, &m->why);
}

static void co_fn run_phases(merge *m)
{
    env_offload(m->storage->env, POOL_LONG, find_wide_files, m);
    if (m->parts.n)
        REACHED("a merge first divides its wide files");
    run_parts(m);
    if (m->why.code) /* a file that was not divided overlaps the parts */
        m->plan.level = 0;
    m->parts = parts_find(&m->inputs, &m->limits, &m->arena);
    if (!m->is_manual && m->plan.n_inputs > 1)
        adopt_lone_shards(m);
    if (m->parts.n > 1)
        REACHED("a merge has several parts");
    run_parts(m);
}

/* ---- life cycle ---- */

static void co_fn choose_limits(merge *m, uint64_t bytes)
{
    storage *s = m->storage;
    uint64_t data = disk_use_of(s).data, room = file_work_room(s) / 2;
    uint64_t shard = MIN(m->rule.max_bytes, bytes / m->rule.count);
    m->limits = (part_limits){
        .partitioner = s->o.partitioner,
        .equal = parts_find_equal_bounds(&m->plan, s->o.partitioner, m->rule.count, &m->arena),
        .small_bytes = m->rule.max_bytes,
        .tiny_bytes = bytes / MANY_PARTS,
        .large_bytes = MAX(MIN(MAX(data / PART_OF_DATA, 2 * shard), room), shard),
        .room_bytes = room,
        .wide_share = m->plan.is_frequent ? 1.0 / 16 : 1.0 / 2};
    m->budget_bytes = MAX(data / ALL_PARTS_OF_DATA, m->limits.large_bytes);
}

/* A background merge gives up its compactor, because each part takes one. */
static int co_fn merge_in_parts(storage *s, storage_table *t, const compaction_plan *p,
                                shard_rule rule, err_info *err)
{
    struct compactor *all = s->compactor;
    merge m = {s, *p, .is_manual = t->compaction->lock.held, .rule = rule};
    m.plan.origin = compaction_origin(p);
    m.plan.max_output_bytes = 0;
    if (!m.plan.origin.run)
        m.plan.origin.run = shards_new_run(s);
    m.work =
        (file_work){.table = t, .kind = p->kind, .done_bytes = &m.done_bytes, .has_parts = true};
    arena_init_shared(&m.arena, 4096);
    choose_limits(&m, sstables_size(p->inputs, p->n_inputs));
    for (unsigned i = 0; i < p->n_inputs; i++) {
        sstable_set_used(p->inputs[i], USE_MERGE, true);
        vec_push(&m.inputs, p->inputs[i]);
        m.plan.merge_bytes += sstable_get_stats(p->inputs[i])->data_bytes;
    }
    file_work_begin(s, &m.work);
    all->running -= !m.is_manual;
    all->merges_in_parts++;
    t->compaction->merges_in_parts++;
    err_info why;
    if (compaction_keep_snapshot(s, t, p->kind, &why) < 0)
        m.why = why;
    run_phases(&m);
    leave_files(&m, m.outputs.p, m.outputs.n);
    all->merges_in_parts--;
    t->compaction->merges_in_parts--;
    all->running += !m.is_manual;
    file_work_end(&m.work);
    vec_done(&m.inputs);
    vec_done(&m.outputs);
    arena_done(&m.arena);
    if (!m.why.code && m.work.stop)
        err_set(&m.why, ERR_CANCELLED, "%s was stopped", compaction_kind_text(p->kind));
    if (m.why.code && err)
        *err = m.why;
    return m.why.code;
}

/* The levels of UnifiedCompactionStrategy end their files at the table's shards, too. */
static int co_fn merge_whole(storage *s, storage_table *t, const compaction_plan *p, err_info *err)
{
    compaction_plan plan = *p;
    arena a;
    arena_init_shared(&a, 256);
    if (p->level && !p->move && !p->expired) {
        unsigned count = shards_count_unified(&t->options.compaction.shards, t->version->bytes);
        plan.bounds = parts_find_equal_bounds(p, s->o.partitioner, count, &a);
    }
    int r = compaction_run(s, t, &plan, err);
    file_list_release(s, p->inputs, p->n_inputs);
    arena_done(&a);
    return r;
}

/* The merge of a level is divided only if it would take much of the free space. */
int co_fn merge_run(storage *s, storage_table *t, const compaction_plan *p, err_info *err)
{
    const uint64_t bytes = sstables_size(p->inputs, p->n_inputs);
    const bool is_leveled = t->options.compaction.strategy == STRATEGY_LEVELED;
    shard_rule rule = shards_choose_rule(s, t, (run_estimate){bytes, disk_use_of(s)});
    const bool is_fixed =
        is_leveled ? bytes <= file_work_room(s) / 4 || !p->max_output_bytes : p->max_output_bytes;
    if (is_leveled)
        rule.max_bytes = MIN(rule.max_bytes, p->max_output_bytes);
    return !p->expired && !p->move && !is_fixed && shard_rule_divides(rule, bytes)
               ? merge_in_parts(s, t, p, rule, err)
               : merge_whole(s, t, p, err);
}
