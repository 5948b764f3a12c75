/* Schema changes: serialized on worker 0; written as rows of system_schema, then the snapshot is
 * built anew from the rows, as far as they have changed, and published. */
#include <stdlib.h>

#include "base/must.h"
#include "coordinator/index/indexes.h"
#include "coordinator/schema/drops.h"

int co_fn schema_read_table(coordinator *c, request *rq, const table *t, const schema_part *part,
                            read_result **ret)
{
    read_command cmd = {
        .table = t->id,
        .partitioner = c->info->partitioner,
        .with_static = table_has_static(t),
        .limit = UINT32_MAX,
        .partition_limit = UINT32_MAX,
        .now_s = env_now_us(rq->env) / 1000000,
    };
    if (part) {
        cmd.key = bytes_str(part->in->name);
        cmd.slices = &part->rows;
        cmd.n_slices = 1;
    }
    return storage_read(c->storage, rq, &cmd, ret);
}

static void log_aside(void *arg, const char *why)
{
    log_warn(((coordinator *)arg)->home->log, "Part of the schema is set aside: %s", why);
}

/* Deletions count: what is made again must be newer. */
static void note_changes(coordinator *c, const read_result *rows)
{
    int64_t newest = read_result_newest(rows);
    if (newest > c->last_change_us)
        c->last_change_us = newest;
}

/* Of one table (part), or all of it. */
static int co_fn schema_load(coordinator *c, request *rq, const schema *from,
                             const schema_part *part, schema **ret)
{
    schema_rows rows = {.n_tables = part ? SCHEMA_TABLE_SOURCES : SCHEMA_SOURCES,
                        .aside = part ? NULL : log_aside,
                        .arg = c};
    arena a;
    request own = *rq;
    int r = 0;
    arena_init(&a, part ? 4 << 10 : 64 << 10);
    own.arena = &a;
    for (unsigned i = 0; i < rows.n_tables && r == 0; i++) {
        read_result *result = NULL;
        rows.tables[i].table = schema_table(from, "system_schema", schema_sources[i]);
        must(rows.tables[i].table);
        r = schema_read_table(c, &own, rows.tables[i].table, part, &result);
        rows.tables[i].result = result;
        if (r == 0)
            note_changes(c, result);
    }
    if (r == 0)
        r = part ? schema_build_part(from, part, &rows, ret, rq->err)
                 : schema_build(c->info->partitioner, &rows, c->virtuals, c->n_virtuals, ret,
                                rq->err);
    arena_done(&a);
    return r;
}

int co_fn coordinator_load_schema(coordinator *c, request *rq, schema **ret)
{
    schema *fixed = coordinator_schema(c, rq->env);
    int r = schema_load(c, rq, fixed, NULL, ret);
    schema_unref(fixed);
    if (r == 0)
        drops_revive(c, *ret);
    return r;
}

/* What this node does not understand (another one may be newer) is as if it had not been said. */
static storage_table_options storage_options_of(const table_options *t)
{
    storage_table_options o = storage_table_defaults();
    o.bloom_fp_chance = t->bloom_filter_fp_chance;
    o.gc_grace_s = t->gc_grace_s;
    o.flush_period_ms = t->memtable_flush_period_ms;
    compaction_params_parse(t->compaction, &o.compaction, NULL);
    compression_params_parse(t->compression, &o.compression, NULL);
    caching_params_parse(t->caching, &o.caching, NULL);
    return o;
}

/* Their tombstones tell no other node anything. Most of an entry is a token and a timestamp: only
 * long keys make it worth compressing. */
static void set_indexes(coordinator *c, const table *t)
{
    storage_table_options o = storage_table_defaults();
    o.gc_grace_s = 0;
    o.compression.min_ratio = 1.5;
    for (unsigned i = 0; i < t->n_indexes; i++)
        storage_set_table(c->storage, &t->indexes[i].id, &o);
}

void coordinator_set_tables(coordinator *c, const schema *old, const schema *new)
{
    for (unsigned i = 0; i < new->n_tables; i++) {
        const table *t = new->tables[i];
        if (t->flags & TABLE_VIRTUAL || (old && schema_table_by_id(old, &t->id) == t))
            continue;
        storage_table_options o = storage_options_of(&t->options);
        storage_set_table(c->storage, &t->id, &o);
        set_indexes(c, t);
    }
}

/* Writes them and reads what has changed thereby. */
static int co_fn schema_renew(coordinator *c, request *rq, const mutation *const *ms, size_t n,
                              schema **ret)
{
    const schema *old = c->workers[c->home->worker].schema;
    arena a;
    schema_part part;
    arena_init(&a, 1024);
    bool one = !c->schema_behind && schema_part_of(old, ms, n, &a, &part);
    c->schema_behind = true;
    int r = storage_apply(c->storage, rq, ms, n, WRITE_URGENT);
    if (r == 0)
        r = storage_sync(c->storage, rq->err);
    if (r == 0)
        r = schema_load(c, rq, old, one ? &part : NULL, ret);
    if (r == ERR_CORRUPT && one)
        r = schema_load(c, rq, old, NULL, ret);
    c->schema_behind = r < 0;
    arena_done(&a);
    return r;
}

int co_fn coordinator_apply_schema(coordinator *c, request *rq, const mutation *const *ms, size_t n)
{
    schema *old = coordinator_schema(c, rq->env), *new;
    int r = schema_renew(c, rq, ms, n, &new);
    if (r == 0) {
        drops gone;
        err_info why;
        r = drops_begin(&gone, c, old, new, rq->err); /* the newest schema still names them */
        schema_ref(new);
        drops_revive(c, new);
        indexes_expect(c, old, new);
        coordinator_publish_schema(c, rq->env, new);
        coordinator_set_tables(c, old, new);
        indexes_follow(c, old, new);
        storage_name_tables(c->storage);
        int dropped = drops_end(&gone, r == 0 ? rq->err : &why);
        r = r == 0 ? dropped : r;
        schema_unref(new);
    }
    schema_unref(old);
    return r;
}

/* ---- on worker 0 ---- */

typedef struct change_call {
    coordinator *c;
    request rq;
    const schema_change *change;
    int result;
} change_call;

/* Behind every change that is known here, by whichever clock; two nodes that have to go beyond
 * theirs seldom take the same. */
static int64_t next_timestamp(coordinator *c, int64_t now_us)
{
    enum { APART_US = 1000 };
    if (now_us > c->last_change_us)
        return now_us;
    return c->last_change_us + 1 + (int64_t)(env_random(c->home) % APART_US);
}

static int co_fn change_locked(change_call *x, mutations *ms, const mutation *const **ret)
{
    coordinator *c = x->c;
    schema *old = coordinator_schema(c, c->home);
    int64_t now = env_now_us(c->home);
    c->last_change_us = next_timestamp(c, now);
    schema_moment m = {old, c->last_change_us, now, (int32_t)(now / 1000000)};
    int r = x->change->decide(x->change->arg, &x->rq, &m, ms);
    *ret = mutations_list(ms, x->rq.arena);
    if (r == 0 && ms->n)
        r = schema_check_change(m.schema, *ret, ms->n, x->rq.err);
    schema_unref(old);
    return r < 0 || !ms->n ? r : coordinator_apply_schema(c, &x->rq, *ret, ms->n);
}

static void co_fn change_at_home(void *arg)
{
    change_call *x = arg;
    coordinator *c = x->c;
    const mutation *const *written;
    mutations ms = {0};
    arena a;
    arena_init(&a, 16 << 10);
    x->rq.env = c->home;
    x->rq.arena = &a;
    co_lock(c->home, &c->changing);
    x->result = change_locked(x, &ms, &written);
    co_unlock(c->home, &c->changing);
    if (x->result == 0 && ms.n) /* unlocked: two nodes that change at once push to each other */
        schema_push(c, &x->rq, written, ms.n);
    arena_done(&a);
}

int co_fn coordinate_schema_change(coordinator *c, request *rq, const schema_change *ch)
{
    must_be(c, COORDINATOR_MAGIC);
    change_call x = {c, *rq, ch, 0};
    env_call(rq->env, c->home, change_at_home, &x);
    return x.result;
}
