/* compactor.c: chooses what to compact next, and keeps to the limits. See compaction.h. */
#include "storage/compaction/compaction.h"

#include <stdlib.h>
#include <sys/param.h>

#include "runtime/rare_path.h"
#include "storage/compaction/backlog.h"
#include "storage/compaction/borrowed.h"
#include "storage/compaction/compactor_internal.h"
#include "storage/compaction/garbage.h"
#include "storage/compaction/merge.h"
#include "storage/compaction/outgrown.h"
#include "storage/compaction/overlap.h"
#include "storage/compaction/overwrites.h"
#include "storage/compaction/reclaim.h"

enum { LOOK_AROUND_US = 60000000, FIT_TRIES = 16 };

struct compactor *compactor_new(const compactor_hooks *h)
{
    struct compactor *c = xzalloc(sizeof *c);
    c->magic = COMPACTOR_MAGIC;
    c->hooks = *h;
    c->slots = 1;
    list_init(&c->works);
    co_event_init(&c->works_changed);
    return c;
}

struct compactor *compactor_free(struct compactor *c)
{
    must_be(c, COMPACTOR_MAGIC);
    must(c->running == 0 && c->works.next == &c->works);
    c->magic = 0;
    free(c);
    return NULL;
}

struct table_compaction *compactor_table_new(void)
{
    struct table_compaction *c = xzalloc(sizeof *c);
    co_mutex_init(&c->lock);
    return c;
}

struct table_compaction *compactor_table_free(struct table_compaction *c)
{
    must(!c->lock.held && !c->clearing);
    free(c);
    return NULL;
}

/* ---- what there is ---- */

static int64_t now_s(const storage *s)
{
    return env_earliest_now_us(s->env) / 1000000;
}

uint64_t compactor_run_of(const sstable *x)
{
    const sstable_stats *st = sstable_get_stats(x);
    uint64_t run = sstable_get_origin(x).run;
    return run || !st->streamed ? run : UINT64_C(1) << 63 | (uint64_t)st->created_s;
}

/* Repair reads the files of its last round and later ones (maintenance/changes.h), and a merge with
 * older files would add those. So the current round has a pool, and so has the one before until it
 * is repaired. This ends before it could keep a purgeable tombstone from its rows. */
static void assign_pools(const storage *s, const storage_table *t, const table_version *v,
                         strategy_file *files)
{
    uint64_t previous = 0;
    if (!t->round || now_s(s) - (int64_t)(t->round / 1000) >= t->options.gc_grace_s)
        return;
    for (unsigned i = 0; i < v->n_sstables && t->compared_ms < t->round; i++) {
        uint64_t round = sstable_get_origin(v->sstables[i]).round;
        previous = round < t->round && round > previous ? round : previous;
    }
    for (unsigned i = 0; i < v->n_sstables; i++) {
        uint64_t round = sstable_get_origin(v->sstables[i]).round;
        files[i].pool = round >= t->round ? 2 : previous && round == previous;
    }
}

strategy_file *compactor_file_sizes(storage *s, storage_table *t, const table_version *v, arena *a)
{
    strategy_file *files = arena_array(a, strategy_file, v->n_sstables);
    for (unsigned i = 0; i < v->n_sstables; i++) {
        const sstable *x = v->sstables[i];
        files[i].generation = sstable_generation(x);
        files[i].size = sstable_size(x);
        files[i].level = sstable_level(x);
        files[i].set_aside = sstable_is_suspect(x);
        files[i].run = compactor_run_of(x);
    }
    assign_pools(s, t, v, files);
    return files;
}

strategy_file *compactor_files(storage *s, storage_table *t, const table_version *v, arena *a)
{
    strategy_file *files = compactor_file_sizes(s, t, v, a);
    const purge_rule rule = purge_rule_of(t, now_s(s));
    for (unsigned i = 0; i < v->n_sstables; i++) {
        const sstable *x = v->sstables[i];
        const sstable_stats *st = sstable_get_stats(x);
        partition_span partitions = partitions_of(s->o.partitioner, x);
        files[i].busy = compaction_is_busy(x);
        files[i].min_timestamp = st->min_timestamp;
        files[i].max_timestamp = st->max_timestamp;
        files[i].max_local_deletion_s = st->max_local_deletion_s;
        files[i].awaits_repair = !purge_frees_file(&rule, st);
        files[i].droppable = sstable_stats_droppable(
            st, purge_is_series(&rule, st) ? rule.aged_s : purge_before_s(&rule));
        files[i].created_s = st->created_s;
        files[i].reads = sstable_reads(x);
        files[i].is_divisible = st->max_partition_bytes < st->data_bytes / 2;
        files[i].first = partitions.first;
        files[i].last = partitions.last;
    }
    return files;
}

/* Of what is in no file that the strategy sees. */
static int64_t oldest_elsewhere(const storage *s, const storage_table *t)
{
    const table_version *v = t->version;
    int64_t least = overlap_is_unknown(s, t) ? INT64_MIN : INT64_MAX;
    for (unsigned i = 0; i < v->n_memtables; i++) {
        int64_t ts = memtable_min_timestamp(v->memtables[i]);
        least = ts < least ? ts : least;
    }
    return least;
}

/* ---- one that was chosen ---- */

typedef struct chosen {
    storage *storage;
    storage_table *table;
    arena arena;
    compaction_plan plan;         /* if it has no inputs, overwrites_merge runs instead */
    const table_version *version; /* only while it is chosen */
    uint64_t room, shard_bytes;
} chosen;

static chosen *chosen_free(chosen *c)
{
    arena_done(&c->arena);
    free(c);
    return NULL;
}

compaction_plan compactor_plan(const table_version *v, const strategy_choice *x, arena *a)
{
    sstable **inputs = arena_array(a, sstable *, x->n);
    for (unsigned i = 0; i < x->n; i++)
        inputs[i] = sstable_ref(v->sstables[x->files[i]]);
    return (compaction_plan){.kind = x->tombstones ? COMPACTION_TOMBSTONES : COMPACTION_NORMAL,
                             .inputs = inputs,
                             .n_inputs = x->n,
                             .level = x->level,
                             .max_output_bytes = x->max_output_bytes,
                             .expired = x->expired,
                             .move = x->move};
}

/* Adapts the table's parameters to its reads and to the disk. While reads pass many dead rows, all
 * files below Cassandra's min_sstable_size form one tier, so that rows meet their tombstones soon.
 * On a tight disk flushes are small, and such a tier would be merged again after every few. */
compaction_params compactor_params(const storage *s, const storage_table *t)
{
    compaction_params p = t->options.compaction;
    const disk_use disk = {space_get(s)->data,
                           space_get(s)->is_known ? space_get(s)->free : UINT64_MAX};
    const uint64_t shard_bytes = shards_choose_rule(s, t, (run_estimate){0, disk}).max_bytes;
    if (p.strategy == STRATEGY_LEVELED)
        p.sstable_bytes = MIN(p.sstable_bytes, shard_bytes);
    if (t->had_dead_rows)
        p.min_sstable_bytes = p.min_split_bytes;
    if (space_slack_share(s) < SPACE_TIGHT)
        p.min_sstable_bytes = MIN(p.min_sstable_bytes, space_flush_bytes(s));
    return p;
}

/* The table's parameters, with no more inputs than memory allows. */
static compaction_params params_within_memory(const chosen *c)
{
    const storage_options *o = &c->storage->o;
    compaction_params p = compactor_params(c->storage, c->table);
    uint64_t largest = 1;
    if (SURPRISE("a compaction starts with few SSTables"))
        p.min_threshold = 2;
    for (unsigned i = 0; i < c->version->n_sstables; i++) {
        uint64_t partition = sstable_get_stats(c->version->sstables[i])->max_partition_bytes;
        largest = partition > largest ? partition : largest;
    }
    if (!o->compaction_bytes)
        return p;
    uint64_t fit =
        o->compaction_bytes / (largest < o->mutation_bytes ? largest : o->mutation_bytes);
    if (fit < p.max_threshold)
        p.max_threshold = fit > p.min_threshold ? (unsigned)fit : p.min_threshold;
    return p;
}

static bool ask_strategy(chosen *c, const strategy_file *files, strategy_choice *ret)
{
    storage_table *t = c->table;
    int64_t now = now_s(c->storage);
    strategy_table of = {.files = files,
                         .n = c->version->n_sstables,
                         .now_s = now,
                         .gc_before_s = purge_rule_of(t, now).aged_s,
                         .memtable_min_timestamp = oldest_elsewhere(c->storage, t),
                         .node_bytes = c->storage->compactor->disk.data,
                         .free_bytes = c->room,
                         .shard_bytes = c->shard_bytes};
    compaction_params params = params_within_memory(c);
    return strategy_next(&params, &of, &c->arena, ret);
}

/* The free space that a choice needs, and which of its files is the largest. A merge in parts needs
 * room for one file or one shard. */
static uint64_t space_needed(const chosen *c, const strategy_choice *x, const strategy_file *files,
                             unsigned *ret_largest)
{
    uint64_t sum = 0;
    *ret_largest = x->files[0];
    for (unsigned i = 0; i < x->n; i++) {
        sum += files[x->files[i]].size;
        if (files[x->files[i]].size > files[*ret_largest].size)
            *ret_largest = x->files[i];
    }
    return MIN(sum, MAX(files[*ret_largest].size, c->shard_bytes));
}

/* Without the largest files, as long as there is no space for them: what is small must not wait for
 * a larger disk. To the strategy they are busy, so that it writes nothing that overlaps them. When
 * nothing fits, the first choice says so. */
static strategy_choice fit(chosen *c, strategy_file *files, strategy_choice first)
{
    unsigned largest, tries = 0;
    strategy_choice x = first;
    uint64_t room = c->room;
    while (!x.expired && !x.move && space_needed(c, &x, files, &largest) > room) {
        for (unsigned i = 0; i < c->version->n_sstables; i++)
            files[i].busy |= files[i].size > room;
        files[largest].busy = true;
        if (++tries == FIT_TRIES || !ask_strategy(c, files, &x))
            return first;
    }
    return x;
}

/* NULL: nothing to do for the table. */
static chosen *choose_of_table(storage *s, storage_table *t)
{
    const bool is_leveled = t->options.compaction.strategy == STRATEGY_LEVELED;
    overwrites_follow(t);
    outgrown_follow(s, t);
    /* Another compaction could write into the gaps between the parts of a level. */
    if (!t->version->n_sstables || (is_leveled && t->compaction->merges_in_parts))
        return NULL;
    chosen *c = xzalloc(sizeof *c);
    strategy_choice x;
    c->storage = s;
    c->table = t;
    c->version = t->version;
    c->room = file_work_room(s);
    c->shard_bytes =
        shards_choose_rule(s, t, (run_estimate){t->version->bytes, s->compactor->disk}).max_bytes;
    arena_init_shared(&c->arena, 4096);
    strategy_file *files = compactor_files(s, t, c->version, &c->arena);
    for (unsigned i = 0; i < c->version->n_sstables; i++)
        files[i].busy |= garbage_must_wait(s, c->version->sstables[i]);
    const bool has_choice = ask_strategy(c, files, &x);
    const compaction_params params = params_within_memory(c);
    if (!(has_choice && x.expired) && overwrites_are_due(s, t, &params))
        return c;
    if (!has_choice)
        return borrowed_choose(s, t, &c->arena, &c->plan) ||
                       outgrown_choose(s, t, &c->arena, &c->plan)
                   ? c
                   : chosen_free(c);
    x = fit(c, files, x);
    c->plan = compactor_plan(c->version, &x, &c->arena);
    return c;
}

bool compactor_allows(storage *s, const storage_table *t)
{
    const struct table_compaction *c = t->compaction;
    return !background_is_stopping(&s->tasks) && !s->compactor->off && c->configured &&
           !c->paused && !t->dropped && compactor_is_enabled(t);
}

static void start_some(void *arg)
{
    storage *s = arg;
    s->compactor->choosing = false;
    compactor_choose_now(s);
}

/* Once a turn, however much changed; not from here, for what fails at once would go on failing from
 * stack to stack. */
void compactor_choose(storage *s)
{
    if (!s->compactor->choosing)
        env_post(s->env, start_some, s);
    s->compactor->choosing = true;
}

/* A failure is not tried again at once; the next look around will. */
static void run_chosen(void *arg)
{
    chosen *c = arg;
    storage *s = c->storage;
    TABLE_HOLD(c->table, s->env);
    int r =
        c->plan.n_inputs ? merge_run(s, c->table, &c->plan, NULL) : overwrites_merge(s, c->table);
    s->compactor->running--;
    c->table->compaction->wanted = r == 0;
    chosen_free(c);
    co_signal(s->env, &s->compactor->works_changed); /* a merge may wait for the compactor */
    compactor_choose(s);
}

/* Tables take turns: the search begins after the one that was compacted last. */
static chosen *choose_of_any(storage *s)
{
    storage_table *last = table_find(s, &s->compactor->last);
    storage_table *first = last ? last : table_next(s, NULL), *t = first;
    while (t) {
        t = table_next(s, t);
        if (!t)
            t = table_next(s, NULL);
        chosen *c = t->compaction->wanted && compactor_allows(s, t) ? choose_of_table(s, t) : NULL;
        if (c) {
            s->compactor->last = t->id;
            return c;
        }
        t->compaction->wanted = false;
        if (t == first)
            return NULL;
    }
    return NULL;
}

typedef struct reclaiming {
    storage *storage;
    reclaim_choice choice;
} reclaiming;

static void end_reclaim(storage *s, storage_table *t)
{
    s->compactor->reclaiming--;
    s->compactor->running--;
    co_signal(s->env, &s->compactor->works_changed);
    compactor_kick(s, t);
}

/* After a failure, the file waits for its next estimate, even if its table does not change. */
static void run_reclaim(void *arg)
{
    const reclaiming x = *(reclaiming *)arg; /* before it suspends */
    storage *s = x.storage;
    sstable *file = sstable_ref(x.choice.file);
    TABLE_HOLD(x.choice.table, s->env);
    REACHED("an SSTable is rewritten for its garbage");
    s->compactor->reclaiming++;
    const uint64_t reserve = space_get(s)->reserve;
    if (space_has_given_up(s) && garbage_bytes(file) > reserve / 64)
        space_try_again(s);
    garbage_collect(s, x.choice.table, file, true, NULL);
    sstable_garbage(file)->share = 0;
    sstable_garbage(file)->grows_with_time = true;
    file_list_release(s, &file, 1);
    end_reclaim(s, x.choice.table);
}

/* Merges the largest group of files that a major compaction would. */
static void run_reclaiming_merge(void *arg)
{
    const reclaiming x = *(reclaiming *)arg; /* before it suspends */
    storage *s = x.storage;
    storage_table *t = x.choice.table;
    const table_version *v = t->version;
    const compaction_params params = compactor_params(s, t);
    strategy_choice *all, best = {0};
    arena a;
    TABLE_HOLD(t, s->env);
    arena_init_shared(&a, 4096);
    for (unsigned i =
             strategy_major(&params, compactor_files(s, t, v, &a), v->n_sstables, &a, &all);
         i-- > 0;)
        best = all[i].n > best.n ? all[i] : best;
    s->compactor->reclaiming++;
    if (best.n > 1) {
        const compaction_plan plan = compactor_plan(v, &best, &a);
        merge_run(s, t, &plan, NULL);
    }
    t->compaction->merged_bytes = t->version->bytes;
    arena_done(&a);
    end_reclaim(s, t);
}

/* While writes wait for space, the strategies wait too, because a merge may free nothing. */
static bool start_one(storage *s)
{
    reclaiming x = {s, reclaim_choose(s)};
    if (!x.choice.file && !s->compactor->reclaiming)
        x.choice.table = reclaim_choose_merge(s);
    chosen *c = x.choice.table || space_is_awaited(s) ? NULL : choose_of_any(s);
    if (!x.choice.table && !c)
        return false;
    s->compactor->running++;
    background_spawn(&s->tasks,
                     c               ? run_chosen
                     : x.choice.file ? run_reclaim
                                     : run_reclaiming_merge,
                     c ? (void *)c : &x);
    return true;
}

void compactor_choose_now(storage *s)
{
    struct compactor *all = s->compactor;
    space_measure(s);
    all->disk = disk_use_of(s);
    while (!background_is_stopping(&s->tasks) && !all->off && all->running < all->slots &&
           start_one(s))
        ;
    backlog_weigh(s);
    all->hooks.changed(s);
}

void compactor_kick(storage *s, storage_table *t)
{
    must_be(s, STORAGE_MAGIC);
    if (t)
        t->compaction->wanted = true;
    for (storage_table *x = NULL; !t && (x = table_next(s, x));)
        x->compaction->wanted = true;
    compactor_choose(s);
}

/* The periodic work. Tombstones become purgeable and files expire without any write, and a dropped
 * table may have been held when it was dropped, or used afterwards. */
static void look_around(void *arg)
{
    storage *s = arg;
    tables_free_dropped(s);
    compactor_kick(s, NULL);
}

void compactor_start(storage *s)
{
    background_every(&s->tasks, LOOK_AROUND_US, look_around, s);
    reclaim_start(s);
}

/* ---- stopping ---- */

void compactor_pause(storage *s, storage_table *t)
{
    must_be_home(s);
    if (t)
        t->compaction->paused++;
    else
        s->compactor->off++;
    while (file_work_stop(s, t, COMPACTION_KINDS_N))
        co_wait(s->env, &s->compactor->works_changed, NO_DEADLINE);
}

void compactor_resume(storage *s, storage_table *t)
{
    unsigned *paused = t ? &t->compaction->paused : &s->compactor->off;
    must(*paused > 0);
    --*paused;
    compactor_kick(s, t);
}

void compactor_hold(storage *s, storage_table *t)
{
    must_be_home(s);
    co_lock(s->env, &t->compaction->lock);
    compactor_pause(s, t);
}

void compactor_release(storage *s, storage_table *t)
{
    must(t->compaction->lock.held);
    compactor_resume(s, t);
    co_unlock(s->env, &t->compaction->lock);
}

/* Whoever rewrites files of it would put them back. */
void compactor_begin_clearing(storage *s, storage_table *t)
{
    must_be_home(s);
    t->compaction->clearing++;
    compactor_pause(s, t);
    co_lock(s->env, &t->compaction->lock);
}

bool compactor_is_clearing(const storage_table *t)
{
    return t->compaction->clearing > 0;
}

void compactor_end_clearing(storage *s, storage_table *t)
{
    must(t->compaction->lock.held && t->compaction->clearing > 0);
    co_unlock(s->env, &t->compaction->lock);
    t->compaction->clearing--;
    compactor_resume(s, t);
}
