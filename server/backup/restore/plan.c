#include "server/backup/restore/plan.h"

#include <limits.h>

#include "base/hash.h"
#include "cql/schema/ddl.h"
#include "model/cdc/log_table.h"
#include "server/backup/jobs/placement.h"
#include "server/backup/jobs/roles.h"

/* ---- the backup ---- */

/* This cluster's backups go first. Another cluster's are taken only if no third one has any. */
static int choose_backup(backup_task *t, restore_plan *p)
{
    const backup_manifest *own = NULL, *other = NULL;
    int64_t at_ms = p->job->order.at_ms;
    bool ambiguous = false;
    catalog c;
    int r = catalog_read(t, &c);
    for (const catalog_entry *e = c.entries; r == 0 && e < c.entries + c.n; e++) {
        if (e->unreadable || e->manifest.frozen_ms > at_ms)
            continue;
        own = backup_is_own(&e->manifest, p->job->op.ring) ? &e->manifest : own;
        ambiguous |= other && strcmp(other->cluster_name, e->manifest.cluster_name) != 0;
        other = &e->manifest;
    }
    if (r == 0 && !other)
        r = err_set(&t->err, ERR_NOT_FOUND, "the destination has no backup from before %s%s%s",
                    task_time_text(t, at_ms), c.n && c.entries->unreadable ? ". " : "",
                    c.n && c.entries->unreadable ? c.entries->unreadable : "");
    else if (r == 0 && !own && ambiguous)
        r = err_set(&t->err, ERR_INVALID,
                    "the destination has backups of several clusters. Name the one to start from");
    else if (r == 0)
        p->manifest = *(own ? own : other);
    return r;
}

static int read_backup(backup_task *t, void *arg)
{
    restore_plan *p = arg;
    const job_order *o = &p->job->order;
    const backup_manifest *m = &p->manifest;
    int r = o->name ? catalog_read_manifest(t, o->name, &p->manifest) : choose_backup(t, p);
    if (r < 0)
        return r;
    if (m->partitioner != p->job->op.ring->partitioner)
        return err_set(&t->err, ERR_INVALID, "the backup needs a cluster with the partitioner %s",
                       partitioner_class(m->partitioner));
    if (o->at_ms && o->at_ms < m->frozen_ms)
        return err_set(&t->err, ERR_INVALID,
                       "the backup has writes up to %s, which is after the point in time. Name an "
                       "earlier backup, or none",
                       task_time_text(t, m->frozen_ms));
    r = saved_schema_read(t, &m->id, &p->saved);
    return r < 0 ? r : roles_check(t, p->saved.roles);
}

/* ---- the point in time ---- */

typedef struct log_reading {
    restore_plan *plan;
    cluster_log log;
} log_reading;

static int read_logs(backup_task *t, void *arg)
{
    log_reading *x = arg;
    restore_plan *p = x->plan;
    int r = cluster_log_read(t, &p->manifest, &x->log);
    return r < 0 ? r : replay_survey(t, &p->manifest, &x->log, &p->order.replay, &p->saved.rows);
}

static int check_log_end(restore_plan *p, const cluster_log *log)
{
    backup_task *t = &p->job->task;
    unsigned tolerated = p->n_keyspaces ? UINT_MAX : 0;
    for (unsigned i = 0; i < p->n_keyspaces; i++) {
        unsigned n = replication_tolerance(p->keyspaces[i].source->placed);
        tolerated = n < tolerated ? n : tolerated;
    }
    int64_t end_ms = cluster_log_end(log, &p->manifest, tolerated);
    if (end_ms >= p->order.replay.at_ms)
        return 0;
    if (end_ms < p->manifest.frozen_ms)
        return err_set(&t->err, ERR_INVALID,
                       "no commit logs continue this backup. A point in time needs "
                       "backup_continuous on every node, without a pause since the backup began");
    return err_set(&t->err, ERR_INVALID,
                   "the commit logs in the destination reach only to %s. Choose that time or an "
                   "earlier one",
                   task_time_text(t, end_ms));
}

/* Transactions that were under way at the point in time are logged after it. */
static int add_late_segments(restore_plan *p, const cluster_log *log)
{
    for (unsigned i = 0; i < p->order.n; i++)
        if (p->order.targets[i].is_transactional)
            return replay_select_segments(&p->job->task, &p->manifest, log, &p->order.replay,
                                          p->order.replay.at_ms + TRANSACTION_LAG_MS);
    return 0;
}

static int check_logged(restore_plan *p, const table *source)
{
    backup_task *t = &p->job->task;
    int64_t imported_us = replay_imported_us(&p->order.replay, &source->id, &p->manifest.id);
    if (!imported_us)
        return 0;
    return err_set(&t->err, ERR_INVALID,
                   "SSTables were imported or restored into %s.%s at %s, and the commit logs lack "
                   "their rows. Choose an earlier time, or a later backup",
                   source->keyspace, source->name, task_time_text(t, imported_us / 1000));
}

/* ---- replication ---- */

static option factor_option(const char *name, int factor, unsigned nodes, arena *a)
{
    return (option){name,
                    arena_printf(a, "%u", (unsigned)factor < nodes ? (unsigned)factor : nodes)};
}

/* Data centers of the same name keep their factor. If there are none, each gets the highest. No
 * factor exceeds the number of nodes. */
options restore_adapt_replication(const job *j, const keyspace *ks, arena *a)
{
    const replication *rep = ks->placed;
    const ring *r = j->op.ring;
    option *p = arena_array(a, option, r->n_dcs + 2);
    unsigned n = 1;
    int highest = 1;
    bool shares_dc = false;
    p[0] = (option){"class", replication_class(rep->strategy)};
    if (rep->strategy != STRATEGY_NETWORK_TOPOLOGY) {
        p[1] = factor_option("replication_factor", rep->factor, j->op.n, a);
        return (options){2, p};
    }
    for (unsigned i = 0; i < rep->n_dcs; i++)
        highest = rep->dcs[i].factor > highest ? rep->dcs[i].factor : highest;
    for (unsigned i = 0; i < r->n_dcs; i++)
        shares_dc |= replication_in_dc(rep, r->dcs[i].name) > 0;
    for (const ring_dc *dc = r->dcs; dc < r->dcs + r->n_dcs; dc++) {
        int factor = shares_dc ? replication_in_dc(rep, dc->name) : highest;
        if (factor)
            p[n++] = factor_option(arena_strdup(a, dc->name), factor, dc->nodes, a);
    }
    return (options){n, p};
}

static options copy_options(options o, arena *a)
{
    option *p = arena_array(a, option, o.n + 1);
    for (unsigned i = 0; i < o.n; i++)
        p[i] = (option){arena_strdup(a, o.p[i].name), arena_strdup(a, o.p[i].value)};
    return (options){o.n, p};
}

/* An existing keyspace without a replica here would take no rows. */
static int choose_replication(job *j, planned_keyspace *k)
{
    backup_task *t = &j->task;
    uint16_t replicas[RING_NODES_MAX];
    schema *s = coordinator_schema(t->node->coordinator, t->node->home);
    const keyspace *existing = schema_keyspace(s, k->name);
    bool is_placed =
        !existing || (existing->placed && ring_replicas(j->op.ring, existing->placed,
                                                        j->op.ring->tokens[0].token, replicas));
    k->replication = existing ? copy_options(existing->replication, &t->arena)
                              : restore_adapt_replication(j, k->source, &t->arena);
    schema_unref(s);
    return is_placed ? 0
                     : err_set(&t->err, ERR_INVALID,
                               "keyspace %s has no replica on any node of this cluster", k->name);
}

/* ---- keyspaces and tables ---- */

static int add_table(restore_plan *p, const planned_keyspace *k, const table *source)
{
    const job_order *o = &p->job->order;
    if (!ddl_table_name_is_valid(source->name))
        return err_set(&p->job->task.err, ERR_CORRUPT, "the backup has an invalid table name");
    p->order.targets[p->order.n++] = (restore_target){
        .source = source->id,
        .keyspace = k->name,
        .name = o->as_table ? o->as_table : source->name,
        .replication = k->replication,
        .compression = source->options.compression,
        .is_transactional = table_is_transactional(source),
    };
    return check_logged(p, source);
}

static int add_keyspace(restore_plan *p, const keyspace *ks)
{
    job *j = p->job;
    planned_keyspace *k = &p->keyspaces[p->n_keyspaces++];
    table_list tables = keyspace_tables(p->source, ks);
    *k = (planned_keyspace){ks, j->order.as_keyspace ? j->order.as_keyspace : ks->name};
    if (!ddl_name_is_valid(ks->name) || ddl_check_writable(ks->name, NULL) < 0 || !ks->placed ||
        ks->placed->strategy == STRATEGY_LOCAL)
        return err_set(&j->task.err, ERR_CORRUPT,
                       "keyspace %.48s has an invalid name or replication in the backup", ks->name);
    if (j->order.at_ms && !ks->durable_writes)
        job_say(j,
                "Keyspace %s has durable_writes = false, so it lacks the writes after the backup",
                ks->name);
    int r = choose_replication(j, k);
    for (unsigned i = 0; i < tables.n && r == 0; i++)
        if (!tables.p[i]->view && !table_is_cdc_log(tables.p[i]) &&
            (!j->order.table || strcmp(tables.p[i]->name, j->order.table) == 0))
            r = add_table(p, k, tables.p[i]);
    return r;
}

static int check_selection(restore_plan *p)
{
    const job_order *o = &p->job->order;
    err_info *err = &p->job->task.err;
    const char *when = o->at_ms ? " at the point in time" : "";
    const keyspace *ks = o->keyspace ? schema_keyspace(p->source, o->keyspace) : NULL;
    const table *t = ks && o->table ? schema_table(p->source, o->keyspace, o->table) : NULL;
    if (o->keyspace && !ks)
        return err_set(err, ERR_NOT_FOUND, "the backup has no keyspace %s%s", o->keyspace, when);
    if (o->table && !t)
        return err_set(err, ERR_NOT_FOUND, "the backup has no table %s.%s%s", o->keyspace, o->table,
                       when);
    if (t && t->view)
        return err_set(err, ERR_INVALID, "%s.%s is a materialized view. Restore its table, %s",
                       o->keyspace, o->table, t->view->base_name);
    return t ? cdc_refuse_log(t, "restore", err) : 0;
}

static int select_tables(restore_plan *p)
{
    const char *only = p->job->order.keyspace;
    const schema *s = p->source;
    int r = check_selection(p);
    p->keyspaces = arena_array(&p->job->task.arena, planned_keyspace, s->n_keyspaces);
    p->order.targets = arena_array(&p->job->task.arena, restore_target, s->n_tables);
    for (unsigned i = 0; i < s->n_keyspaces && r == 0; i++)
        if (keyspace_is_backed_up(s->keyspaces[i]) &&
            (!only || strcmp(s->keyspaces[i]->name, only) == 0))
            r = add_keyspace(p, s->keyspaces[i]);
    return r;
}

static uint64_t identify(const restore_plan *p)
{
    const job_order *o = &p->job->order;
    const char *names[] = {o->keyspace, o->table, o->as_keyspace, o->as_table};
    uint8_t hash[16];
    buf key = {0};
    backup_id_encode(&p->manifest.id, &key);
    buf_vint(&key, (uint64_t)o->at_ms);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        buf_nullable(&key, names[i] ? bytes_str(names[i]) : BYTES_NULL);
    hash_xxh128(buf_view(&key), hash);
    buf_done(&key);
    return get_be64(hash);
}

int co_fn restore_plan_make(restore_plan *p)
{
    job *j = p->job;
    backup_task *t = &j->task;
    log_reading logs = {p};
    int r = task_run(t, read_backup, p);
    if (r < 0)
        return r;
    job_set_name(j, p->manifest.id.name);
    p->order = (restore_order){
        identify(p), j->order.mode, ring_version(j->op.ring), p->manifest.id, {j->order.at_ms}};
    if (j->order.at_ms) {
        job_say(j, "Reading the commit logs from backup %s up to %s", j->name,
                task_time_text(t, j->order.at_ms));
        if ((r = job_run_step(j, STEP_SHIP_LOG, &(buf){0})) < 0 ||
            (r = task_run(t, read_logs, &logs)) < 0)
            return r;
    }
    r = saved_schema_build(t->node->fixed, &p->saved.rows, &t->arena, &p->source, &t->err);
    if (r == 0)
        r = select_tables(p);
    if (r < 0 || !j->order.at_ms)
        return r;
    r = check_log_end(p, &logs.log);
    return r < 0 ? r : add_late_segments(p, &logs.log);
}
