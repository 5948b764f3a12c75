#include "storage/maintenance/survey.h"

#include "base/map.h"
#include "storage/maintenance/probe.h"
#include "storage/table/table.h"

enum {
    YIELD_EVERY = 256, /* entries */
    REST_FACTOR = 20,
    BRIEF_US = 20000, /* a memtable that is read within this time is read by every survey */
};

static void co_fn read_memtable(env *e, memtable *m)
{
    int64_t began_us = env_tick_ns(e) / 1000;
    if (began_us < m->top_until_us)
        return;
    stats_builder b;
    arena walk, room;
    stats_builder_init(&b, env_now_us(e) / 1000000);
    arena_init(&walk, 4096);
    arena_init(&room, 4096);
    memtable_iter *it = memtable_iter_new(m, &walk);
    memtable_iter_seek(it, BYTES_NULL, false);
    for (unsigned n = 1; memtable_iter_valid(it); memtable_iter_next(it), n++) {
        sstable_entry entry = {memtable_iter_key(it), memtable_iter_partition_size(it)};
        bool first;
        if (memtable_iter_value(it, &room, &entry.value, NULL) < 0 ||
            stats_builder_add(&b, &entry, &first, NULL) < 0)
            break;
        arena_reset(&room);
        if (n % YIELD_EVERY == 0)
            env_yield_if_due(e);
    }
    stats_builder_end(&b);
    top_partitions_move(&m->top, &b.top);
    int64_t took_us = env_tick_ns(e) / 1000 - began_us;
    m->top_until_us = took_us < BRIEF_US ? 0 : began_us + REST_FACTOR * took_us;
    arena_done(&room);
    arena_done(&walk);
    stats_builder_done(&b);
}

static void co_fn read_file(const storage *s, env *e, sstable *x)
{
    err_info ignored;
    stats_builder b;
    sstable_iter *it = NULL;
    stats_builder_init(&b, env_now_us(e) / 1000000);
    int r = sstable_iter_new_sequential(x, SSTABLE_READ_AHEAD, &it, &ignored);
    if (r == 0)
        r = sstable_iter_seek(it, BYTES_EMPTY, false, &ignored);
    for (unsigned n = 1; r == 0 && sstable_iter_valid(it); n++) {
        bytes key = sstable_iter_key(it);
        sstable_entry entry = {key, key_partition_length(s->o.partitioner, key),
                               sstable_iter_value(it)};
        bool first;
        r = stats_builder_add(&b, &entry, &first, &ignored);
        if (r == 0)
            r = sstable_iter_next(it, &ignored);
        if (n % YIELD_EVERY == 0)
            env_yield_if_due(e);
    }
    stats_builder_end(&b);
    sstable_set_top(x, &b.top);
    sstable_iter_free(it);
    stats_builder_done(&b);
}

static void co_fn estimate_file(const storage *s, const request *rq, sstable *x)
{
    err_info ignored;
    large_partitions found = {0};
    top_partitions top = {0};
    probe_file(s, REQUEST(rq->env, rq->arena, &ignored), x, &found);
    for (unsigned i = 0; i < found.n; i++)
        top_partitions_offer(&top, TOP_BYTES,
                             key_partition_prefix(s->o.partitioner, found.p[i].key, rq->arena),
                             found.p[i].bytes);
    sstable_set_top(x, &top);
}

static void co_fn complete_lists(const storage *s, const request *rq, const table_version *v)
{
    uint64_t left = SURVEY_READ_BYTES;
    for (unsigned i = 0; i < v->n_memtables; i++)
        read_memtable(rq->env, v->memtables[i]);
    for (unsigned i = 0; i < v->n_sstables; i++) {
        sstable *x = v->sstables[i];
        uint64_t size = sstable_get_stats(x)->data_bytes;
        if (sstable_get_top(x))
            continue;
        if (size > left) {
            estimate_file(s, rq, x);
            continue;
        }
        left -= size;
        read_file(s, rq->env, x);
    }
}

static void add_list(map *sums, const top_partition *list)
{
    for (const top_partition *p = list; p < list + TOP_PARTITIONS && p->amount; p++) {
        top_partition *sum = map_get(sums, p->prefix);
        if (!sum) {
            sum = arena_new(sums->arena, top_partition);
            sum->prefix = p->prefix;
            map_put(sums, p->prefix, sum);
        }
        sum->amount += p->amount;
    }
}

static void add_up(const storage *s, const table_version *v, top_measure m, arena *a,
                   table_survey *ret)
{
    arena scratch;
    arena_init(&scratch, 4096);
    map sums = {.arena = &scratch};
    top_partitions top = {0};
    const map_slot *slot;
    for (unsigned i = 0; i < v->n_memtables; i++)
        add_list(&sums, v->memtables[i]->top.by[m]);
    for (unsigned i = 0; i < v->n_sstables; i++)
        add_list(&sums, sstable_get_top(v->sstables[i])->by[m]);
    for (size_t i = 0; (slot = map_next(&sums, &i));)
        top_partitions_offer(&top, m, slot->key, ((const top_partition *)slot->value)->amount);
    for (const top_partition *p = top.by[m]; p < top.by[m] + TOP_PARTITIONS && p->amount; p++)
        ret->by[m][ret->n[m]++] = (surveyed_partition){
            arena_copy(a, key_decode_partition(s->o.partitioner, p->prefix, &scratch)), p->amount};
    top_partitions_done(&top);
    arena_done(&scratch);
}

void co_fn storage_survey(storage *s, request *rq, const uuid *table, table_survey *ret)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    TABLE_HOLD(t, s->env);
    *ret = (table_survey){0};
    if (!t)
        return;
    while (t->surveying)
        env_await_change(s->env, NO_DEADLINE);
    t->surveying = true;
    table_version *v = table_version_ref(t);
    complete_lists(s, rq, v);
    for (top_measure m = 0; m < TOP_MEASURES; m++)
        add_up(s, v, m, rq->arena, ret);
    t->surveying = false;
    env_signal_change(s->env);
    table_version_leave(s, v);
}

uint64_t storage_partition_bound(storage *s, const uuid *table)
{
    must_be_home(s);
    const storage_table *t = table_find(s, table);
    uint64_t sum = 0;
    for (unsigned i = 0; t && i < t->version->n_memtables; i++)
        sum += t->version->memtables[i]->bytes;
    for (unsigned i = 0; t && i < t->version->n_sstables; i++)
        sum += sstable_get_stats(t->version->sstables[i])->max_partition_bytes;
    return sum;
}
