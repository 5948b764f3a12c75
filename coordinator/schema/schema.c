/* Schema changes run one at a time on worker 0. Each is written as rows of system_schema; then a
 * new version is built from the rows that have changed, and published. */
#include <stdlib.h>
#include <sys/param.h>

#include "base/must.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/derived/derived.h"
#include "coordinator/derived/index/indexes.h"
#include "coordinator/hints/hints.h"
#include "coordinator/schema/budget.h"
#include "coordinator/schema/drops.h"
#include "coordinator/schema/schema_heal.h"
#include "coordinator/schema/schema_internal.h"
#include "model/schema/options/auth_replication.h"
#include "model/schema/options/repair_options.h"
#include "model/schema/schema_merge.h"
#include "storage/compaction/control.h"
#include "storage/restore/restore.h"

/* Tombstones of system_schema are all that keeps an outdated node from reviving a dropped keyspace,
 * type, function or index. They outlast the ten days for which a node may be absent by default. */
enum { SCHEMA_GRACE_S = 30 * 86400 };

read_command schema_read_command(const coordinator *c, const request *rq, const table *t)
{
    return (read_command){
        .table = t->id,
        .partitioner = c->info->partitioner,
        .with_static = table_has_static(t),
        .limit = UINT32_MAX,
        .partition_limit = UINT32_MAX,
        .now_s = env_now_us(rq->env) / 1000000,
    };
}

static void log_aside(void *arg, const char *why)
{
    log_warn(((coordinator *)arg)->home->log, "Ignoring an invalid part of the schema: %s", why);
}

/* Deletions count: what is made again must be newer. */
static void note_stored(coordinator *c, int64_t timestamp_us)
{
    c->schemas->stored_us = MAX(c->schemas->stored_us, timestamp_us);
    c->schemas->last_change_us = MAX(c->schemas->last_change_us, timestamp_us);
}

int co_fn schema_read_rows(coordinator *c, request *rq, const schema *s, const schema_part *part,
                           schema_rows *ret)
{
    int r = 0;
    ret->n_tables = part ? SCHEMA_TABLE_SOURCES : SCHEMA_SOURCES;
    for (unsigned i = 0; i < ret->n_tables && r == 0; i++) {
        read_result *result = NULL;
        ret->tables[i].table = schema_table(s, "system_schema", schema_sources[i]);
        must(ret->tables[i].table);
        read_command cmd = schema_read_command(c, rq, ret->tables[i].table);
        if (part) {
            cmd.key = bytes_str(part->in->name);
            cmd.slices = &part->rows;
            cmd.n_slices = 1;
        }
        r = storage_read(c->storage, rq, &cmd, &result);
        ret->tables[i].result = result;
        if (r == 0)
            note_stored(c, read_result_newest(result));
    }
    return r;
}

/* Builds a schema from the stored rows of one table (part), or of all. Unless the live names are
 * known, it reads all of system_schema, including the tombstones. */
static int co_fn schema_load(coordinator *c, request *rq, const schema *from,
                             const schema_part *part, schema **ret)
{
    schema_rows rows = {.aside = part ? NULL : log_aside, .arg = c};
    arena a;
    request own = *rq;
    arena_init(&a, part ? 4 << 10 : 64 << 10);
    own.arena = &a;
    int r = part || !c->schemas->names.are_known
                ? schema_read_rows(c, &own, from, part, &rows)
                : live_names_read(&c->schemas->names, c, &own, from, &rows);
    if (r == 0 && !part)
        live_names_set(&c->schemas->names, &rows);
    if (r == 0)
        r = part ? schema_build_part(from, part, &rows, ret, rq->err)
                 : schema_build(c->info->partitioner, &rows, c->schemas->virtuals,
                                c->schemas->n_virtuals, ret, rq->err);
    arena_done(&a);
    return r;
}

int co_fn schema_build_stored(coordinator *c, request *rq, schema **ret)
{
    live_names_done(&c->schemas->names);
    return schema_load(c, rq, current_schema(c, c->home), NULL, ret);
}

/* Takes a schema that was built from the stored rows for the true one. If the seal cannot be
 * written, the next start only checks less. */
static void co_fn accept_loaded(coordinator *c, const schema *s)
{
    schema_seal *seal = &c->schemas->seal;
    const bool is_sealed = seal->is_closed && uuid_eq(seal->version, s->version);
    arena a;
    history_sync_with_schema(c, s);
    seal->version = s->version;
    seal->newest_us = c->schemas->stored_us;
    if (is_sealed || seal->is_void)
        return;
    arena_init(&a, 512);
    seal_close(c, REQUEST(c->home, &a, &(err_info){0}));
    arena_done(&a);
}

uuid schema_state_of(const coordinator *c, uuid version)
{
    uint8_t both[32];
    memcpy(both, version.b, 16);
    put_be64(both + 16, c->schemas->history.sum.a);
    put_be64(both + 24, c->schemas->history.sum.b);
    return uuid_name(bytes_of(both, sizeof both));
}

uuid schema_state(const coordinator *c)
{
    return schema_state_of(c, current_schema(c, c->home)->version);
}

/* What this node does not understand (another one may be newer) is as if it had not been said. */
static storage_table_options storage_options_of(const table_options *t)
{
    storage_table_options o = storage_table_defaults();
    o.bloom_fp_chance = t->bloom_filter_fp_chance;
    o.gc_grace_s = t->gc_grace_s;
    o.default_ttl_s = t->default_time_to_live_s;
    o.flush_period_ms = t->memtable_flush_period_ms;
    o.skip_backups = t->incremental_backups == SWITCH_OFF;
    compaction_params_parse(t->compaction, &o.compaction, NULL);
    compression_params_parse(t->compression, &o.compression, NULL);
    caching_params_parse(t->caching, &o.caching, NULL);
    return o;
}

static write_priority priority_of(const table *t)
{
    if (!keyspace_is_system(t->keyspace) || strcmp(t->keyspace, "system_traces") == 0)
        return PRIORITY_DATA;
    const bool has_clients_rows = !strcmp(t->name, "paxos") || !strcmp(t->name, "batches");
    return has_clients_rows ? PRIORITY_TRANSIENT : PRIORITY_ESSENTIAL;
}

/* A counter's cells are summed whatever their timestamps, so they stay. */
static void set_drops(coordinator *c, const table *t)
{
    const unsigned n = table_is_counter(t) ? 0 : t->n_dropped;
    autofree column_drop *drops = xmalloc((n + 1) * sizeof *drops);
    for (unsigned i = 0; i < n; i++)
        drops[i] = (column_drop){t->dropped[i].id, t->dropped[i].dropped_us};
    storage_set_drops(c->storage, &t->id, drops, n);
}

/* Gives storage the options and indexes of the tables that are new or altered. old may be NULL. */
static void co_fn set_tables(coordinator *c, const schema *old, const schema *new)
{
    for (unsigned i = 0; i < new->n_tables; i++) {
        const table *t = new->tables[i];
        const table *before = old ? schema_table_by_id(old, &t->id) : NULL;
        if (t->flags & TABLE_VIRTUAL || before == t)
            continue;
        storage_table_options o = storage_options_of(&t->options);
        o.tombstone_gc = table_tombstone_gc(t);
        o.is_view = t->view;
        o.priority = priority_of(t);
        o.is_synced = keyspace_is_always_synced(t->keyspace);
        o.is_change_log = table_is_cdc_log(t);
        if (table_holds_schema(t))
            o.gc_grace_s = SCHEMA_GRACE_S;
        storage_set_table(c->storage, &t->id, &o);
        set_drops(c, t);
        indexes_declare(c, new, t);
        if (before && c->hints && !o.is_change_log &&
            before->options.gc_grace_s < t->options.gc_grace_s)
            hints_note_grace_raised(c->hints, &t->id, before->options.gc_grace_s);
    }
}

/* ---- storing and publishing ---- */

static const char *identifier(arena *a, const char *name)
{
    return type_cql_name(a, &(type){.kind = TYPE_UDT, .name = name});
}

/* Views and CDC logs follow their base tables, so they need no statement of their own. */
static void warn_of_renamed_types(const coordinator *c, const table *t, arena *a)
{
    for (unsigned i = 0; i < t->n_columns && !t->view && !table_is_cdc_log(t); i++) {
        const column *col = &t->columns[i];
        const type *declared = merge_declared_type(a, col->type);
        if (declared != col->type)
            log_warn(c->home->log,
                     "A schema merge renamed the type of a column to %s. Restore it with: "
                     "ALTER TABLE %s.%s ALTER %s TYPE %s;",
                     type_cql_name(a, col->type), identifier(a, t->keyspace),
                     identifier(a, t->name), identifier(a, col->name), type_cql_name(a, declared));
    }
}

static void check_types(const coordinator *c, const schema *s)
{
    arena a;
    arena_init(&a, 4 << 10);
    for (unsigned i = 0; i < s->n_tables; i++) {
        warn_of_renamed_types(c, s->tables[i], &a);
        arena_reset(&a);
    }
    arena_done(&a);
}

/* Builds the schema at a start. Rows that are corrupt, or differ from the seal, are replaced. */
static int co_fn load_sound(coordinator *c, request *rq, schema **ret)
{
    const schema_rescue *rescue = c->schemas->rescue;
    const schema_seal *seal = &c->schemas->seal;
    schema *s = NULL;
    int r = schema_build_stored(c, rq, &s);
    const bool has_lost_rows = r == 0 && rescue && rescue->trusts_seal && seal->is_closed &&
                               !uuid_eq(seal->version, s->version);
    if (!has_lost_rows && !(r == ERR_CORRUPT && rescue && rescue->heals_corruption)) {
        *ret = s;
        return r;
    }
    if (s && storage_was_restored(c->storage)) /* the peers may have been restored too */
        history_sync_with_schema(c, s);
    schema_unref(s);
    r = rescue->run(rescue->arg, c, r == ERR_CORRUPT, rq->err);
    return r < 0 ? r : schema_build_stored(c, rq, ret);
}

int co_fn schema_manager_load(coordinator *c, err_info *err)
{
    arena a;
    schema *loaded;
    arena_init(&a, 1024);
    request *rq = REQUEST(c->home, &a, err);
    int r = history_load(c, rq);
    if (r == 0)
        r = seal_load(c, rq);
    if (r == 0)
        r = load_sound(c, rq, &loaded);
    arena_done(&a);
    if (r < 0)
        return r;
    accept_loaded(c, loaded);
    check_types(c, loaded);
    drops_revive(c, loaded);
    derived_before_publish(c, NULL, loaded);
    versions_publish_schema(c, c->home, loaded);
    set_tables(c, NULL, loaded);
    return 0;
}

static int co_fn store(coordinator *c, request *rq, mutations all, const table_record *records,
                       size_t n)
{
    all.cap = all.n; /* the caller's list stays as it is */
    for (size_t i = 0; i < n; i++)
        history_put(c, records[i], rq->arena, &all);
    int r = storage_apply(c->storage, rq, mutations_list(&all, rq->arena), all.n, WRITE_URGENT);
    for (size_t i = 0; i < n && r == 0; i++)
        table_history_add(&c->schemas->history, records[i]);
    return r;
}

/* A long history does not fit one record of the commit log. Only the drops of this node's tables
 * must be stored in one step with the rows. */
static int co_fn store_all(coordinator *c, request *rq, const mutations *rows, table_records *news)
{
    enum { AT_ONCE = 1000 };
    const schema *s = current_schema(c, c->home);
    size_t others = 0, done = 0;
    int r = 0;
    for (size_t i = 0; i < news->n; i++) {
        table_record x = news->p[i];
        if (schema_table_by_id(s, &x.id))
            continue;
        news->p[i] = news->p[others];
        news->p[others++] = x;
    }
    for (; r == 0 && others - done > AT_ONCE; done += AT_ONCE)
        r = store(c, rq, (mutations){0}, news->p + done, AT_ONCE);
    return r < 0 ? r : store(c, rq, *rows, news->n ? news->p + done : NULL, news->n - done);
}

/* Notes the names and timestamps of a change. The next rebuild does not read its tombstones, and a
 * later change must still be newer than they are. */
static void note_written(coordinator *c, const schema *s, const mutations *rows)
{
    live_names_add(&c->schemas->names, s, rows);
    for (unsigned i = 0; i < rows->n; i++)
        note_stored(c, mutation_timestamps(&rows->p[i]).max);
}

int co_fn schema_store(coordinator *c, request *rq, const mutations *rows, const table_history *h)
{
    table_records news = {0};
    table_history_news(&c->schemas->history, h, &news);
    drops_expect_stored(c, &news);
    int r = rows->n || news.n ? store_all(c, rq, rows, &news) : 0;
    vec_done(&news);
    return r < 0 ? r : storage_sync(c->storage, rq->err);
}

static int co_fn store_unsealed(coordinator *c, request *rq, const mutations *rows,
                                table_records *news)
{
    mutations all = {0};
    seal_open(c, rq->arena, &all);
    for (unsigned i = 0; i < rows->n; i++)
        *mutations_add(&all, rq->arena) = rows->p[i];
    int r = store_all(c, rq, &all, news);
    c->schemas->seal.is_void |= r < 0 && (!rq->err || rq->err->may_be_applied);
    return r < 0 ? r : storage_sync(c->storage, rq->err);
}

/* Stores the rows and the history records of a change, and builds the schema that results. */
static int co_fn schema_renew(coordinator *c, request *rq, const mutations *rows,
                              table_records *news, schema **ret)
{
    const schema *old = current_schema(c, c->home);
    schema_part part;
    bool behind = c->schemas->behind;
    bool one =
        !behind && schema_part_of(old, mutations_list(rows, rq->arena), rows->n, rq->arena, &part);
    c->schemas->behind = true;
    if (behind)
        live_names_done(&c->schemas->names);
    note_written(c, old, rows);
    int r = store_unsealed(c, rq, rows, news);
    if (r == 0 && behind)
        r = history_load(c, rq);
    if (r == 0)
        r = schema_load(c, rq, old, one ? &part : NULL, ret);
    if (r == ERR_CORRUPT && one)
        r = schema_load(c, rq, old, NULL, ret);
    if (r == 0)
        accept_loaded(c, *ret);
    c->schemas->behind = r < 0;
    return r;
}

static int co_fn publish(coordinator *c, request *rq, const schema *old, schema *new)
{
    drops gone;
    err_info why;
    int r = drops_begin(&gone, c, old, new, rq->err); /* the newest schema still names them */
    schema_ref(new);
    drops_revive(c, new);
    derived_before_publish(c, old, new);
    versions_publish_schema(c, rq->env, new);
    set_tables(c, old, new);
    derived_after_publish(c, old, new);
    storage_name_tables(c->storage);
    int dropped = drops_end(&gone, r == 0 ? rq->err : &why);
    schema_unref(new);
    return r == 0 ? dropped : r;
}

int co_fn schema_commit(coordinator *c, request *rq, const mutations *rows, const table_history *h)
{
    if (c->schemas->is_damaged)
        return err_set(rq->err, ERR_CORRUPT,
                       "The stored schema of this node is damaged, and is not yet healed");
    schema *old = coordinator_schema(c, rq->env), *new;
    table_records news = {0};
    /* A stored change must be published, so the request's memory limit ends here. */
    memory_account *account = account_enter(NULL);
    table_history_news(&c->schemas->history, h, &news);
    int r = 0;
    if (rows->n || news.n || c->schemas->behind) {
        drops_expect(c, old, &news);
        r = schema_renew(c, rq, rows, &news, &new);
        if (r == 0)
            r = publish(c, rq, old, new);
    }
    for (size_t i = 0; i < news.n && r == 0; i++)
        if (table_record_is_dropped(table_history_get(&c->schemas->history, &news.p[i].id)) &&
            !schema_table_by_id(old, &news.p[i].id))
            drops_unknown(c, &news.p[i].id);
    vec_done(&news);
    schema_unref(old);
    account_enter(account);
    return r;
}

int co_fn schema_catch_up(coordinator *c, request *rq)
{
    return schema_commit(c, rq, &(mutations){0}, &(table_history){0});
}

/* No statement has stored a replication that follows the ring, so each node writes the same row. */
static void put_placed(const schema_edit *e, const keyspace *ks, const replication *rep)
{
    schema_put_placed(e, ks->name, rep, PLACED_BY_CHANGE);
    if (!auth_replication_is_automatic(ks->name, e->timestamp))
        return;
    const keyspace_draft d = {ks->name, true, auth_replication_options(rep, e->arena)};
    schema_put_keyspace(e->schema, &d, e->timestamp, e->arena, e->out);
}

int co_fn coordinator_set_placed(coordinator *c, const altered_keyspace *list, unsigned n,
                                 err_info *err)
{
    arena a;
    mutations rows = {0};
    arena_init_shared(&a, 4096);
    co_lock(c->home, &c->schemas->changing);
    const schema *s = current_schema(c, c->home);
    for (unsigned i = 0; i < n; i++) {
        const keyspace *ks = schema_keyspace(s, list[i].name);
        if (ks && !ks->virtual_ && !keyspace_is_local(ks->name) &&
            ks->placed_us < list[i].wanted_us)
            put_placed(&(schema_edit){s, &a, &rows, list[i].wanted_us}, ks, &list[i].replication);
    }
    int r = schema_commit(c, REQUEST(c->home, &a, err), &rows, &(table_history){0});
    co_unlock(c->home, &c->schemas->changing);
    arena_done(&a);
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
 * theirs seldom take the same. The first microsecond is left to what nodes decide by themselves,
 * which a merge recognizes by it. */
static int64_t next_timestamp(coordinator *c, int64_t now_us)
{
    enum { APART_US = 1000 };
    const int64_t first_us = c->schemas->last_change_us + 2;
    return now_us >= first_us ? now_us : first_us + (int64_t)(env_random(c->home) % APART_US);
}

/* ret: the change, for the other nodes; it has no rows when there is nothing to send. */
static int co_fn change_locked(change_call *x, const schema_round *round, schema_update *ret)
{
    coordinator *c = x->c;
    arena *a = x->rq.arena;
    mutations ms = {0};
    table_history h = {0};
    buf records = {0};
    schema *old = coordinator_schema(c, c->home);
    int64_t now = env_now_us(c->home);
    if (round->newest_us > c->schemas->last_change_us)
        c->schemas->last_change_us = round->newest_us;
    c->schemas->last_change_us = next_timestamp(c, now);
    schema_moment m = {old, c->schemas->last_change_us, now, (int32_t)(now / 1000000),
                       schema_round_reach(round)};
    int r = x->change->decide(x->change->arg, &x->rq, &m, &ms);
    schema_body rows = {schema_state(c), mutations_list(&ms, a), ms.n};
    if (r == 0 && ms.n)
        r = schema_budget_check(c, &x->rq, old, &ms);
    if (r == 0 && ms.n)
        r = schema_check_change(old, rows.mutations, ms.n, x->rq.err);
    if (r == 0 && ms.n) {
        table_history_of_change(&(schema_edit){old, a, &ms, m.timestamp_us}, &h);
        table_history_encode(&h, &records);
        *ret = (schema_update){m.timestamp_us, arena_copy(a, buf_view(&records)), rows};
        r = schema_commit(c, &x->rq, &ms, &h);
    }
    buf_done(&records);
    table_history_done(&h);
    schema_unref(old);
    return r;
}

static void co_fn change_at_home(void *arg)
{
    change_call *x = arg;
    coordinator *c = x->c;
    schema_round round;
    schema_update change = {0};
    arena a;
    arena_init(&a, 16 << 10);
    x->rq.env = c->home;
    x->rq.arena = &a;
    schema_round_begin(&round, c, &x->rq);
    co_lock(c->home, &c->schemas->changing);
    x->result = schema_catch_up(c, &x->rq);
    if (x->result == 0)
        x->result = change_locked(x, &round, &change);
    co_unlock(c->home, &c->schemas->changing);
    if (x->result == 0 && change.rows.n) /* unlocked: the others may fetch this node's schema */
        schema_round_push(&round, &change);
    schema_round_end(&round);
    if (x->result == 0 && change.rows.n)
        schema_place_late_rows(c, &x->rq, change.timestamp_us);
    arena_done(&a);
}

int co_fn coordinate_schema_change(coordinator *c, request *rq, const schema_change *ch)
{
    must_be(c, COORDINATOR_MAGIC);
    change_call x = {c, *rq, ch, 0};
    env_call(rq->env, c->home, change_at_home, &x);
    return x.result;
}
