#include "server/backup/restore/plan.h"

#include "cql/schema/ddl.h"
#include "model/cdc/log_table.h"
#include "server/backup/jobs/damage.h"
#include "server/backup/jobs/placement.h"
#include "server/backup/jobs/roles.h"

static int read_definitions(backup_task *t, void *arg)
{
    restore_plan *p = arg;
    const backup_manifest *m = &p->manifest;
    if (m->partitioner != p->job->op.ring->partitioner)
        return err_set(&t->err, ERR_INVALID, "the backup needs a cluster with the partitioner %s",
                       partitioner_class(m->partitioner));
    int r = saved_schema_read(t, &m->id, &p->saved);
    return r < 0 ? r : roles_check(t, p->saved.roles);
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
    return 0;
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

static int build_source(restore_plan *p, schema **ret)
{
    backup_task *t = &p->job->task;
    return saved_schema_build(t->node->fixed, &p->saved.rows, &t->arena, ret, &t->err);
}

int co_fn restore_plan_make(restore_plan *p)
{
    job *j = p->job;
    backup_task *t = &j->task;
    log_survey survey;
    int r = restore_choose_backup(p);
    if (r == 0 && is_object_fault(r = task_run(t, read_definitions, p)) && !j->order.is_dry_run) {
        lost_object lost = {record_object(&p->manifest.id, RECORD_SCHEMA, &t->arena), t->err.text};
        damage_remember(t, (damage_report){&p->manifest, {1, &lost}});
    }
    if (r < 0)
        return r;
    p->roles_ms = p->manifest.frozen_ms;
    p->order = (restore_order){
        p->order.id, j->order.mode, ring_version(j->op.ring), p->manifest.id, {j->order.at_ms}};
    if ((r = build_source(p, &p->at_backup)) < 0 ||
        (j->order.at_ms && (r = point_in_time_read(p, &survey)) < 0) ||
        (r = build_source(p, &p->source)) < 0 || (r = select_tables(p)) < 0)
        return r;
    return j->order.at_ms ? point_in_time_plan(p, &survey) : 0;
}
