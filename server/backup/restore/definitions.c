#include "server/backup/restore/definitions.h"

/* Refuses to merge into a table that the restore of another backup has left closed to clients. The
 * table has only a part of that backup's rows, which this backup cannot complete. */
static int check_closed(const restore_plan *p, const restore_target *x, const table *t,
                        err_info *err)
{
    if (p->order.mode == RESTORE_REPLACE || table_is_restored_from(p, x, &t->id))
        return 0;
    return err_set(err, ERR_INVALID,
                   "table %s.%s is incomplete, because another restore was interrupted. Use "
                   "--replace, DROP the table, or resume that restore with: %s",
                   x->keyspace, x->name, t->restore.command);
}

/* As a schema change that changes nothing, so that all nodes first come to one schema. */
static int find_targets(void *arg, request *rq, const schema_moment *now, mutations *ret)
{
    restore_plan *p = arg;
    int r = 0;
    (void)ret;
    for (restore_target *x = p->order.targets; x < p->order.targets + p->order.n && r == 0; x++) {
        const table *existing = schema_table(now->schema, x->keyspace, x->name);
        x->id = existing ? existing->id : (uuid){{0}};
        x->is_closed = existing && existing->restore.command;
        if (existing && existing->view)
            r = err_set(rq->err, ERR_INVALID,
                        "%s.%s is a materialized view in this cluster. Drop it, or restore the "
                        "table under another name with --as",
                        x->keyspace, x->name);
        else if (x->is_closed)
            r = check_closed(p, x, existing, rq->err);
        else if (existing)
            r = cdc_refuse_log(existing, "restore into", rq->err);
    }
    return r;
}

int co_fn definitions_find(restore_plan *p)
{
    backup_task *t = &p->job->task;
    return coordinate_schema_change(t->node->coordinator, TASK_REQUEST(t),
                                    &(schema_change){find_targets, p});
}

/* The replaced tables go first: they hold names of indexes and views, and use functions. */
static int co_fn plan_schema(planner *p)
{
    const restore_order *o = &p->plan->order;
    for (unsigned i = 0; i < o->n && o->mode == RESTORE_REPLACE; i++)
        tables_plan_drop(p, &o->targets[i]);
    for (unsigned i = 0; i < p->plan->n_keyspaces && p->script->result == 0; i++)
        keyspaces_plan(p, &p->plan->keyspaces[i]);
    for (unsigned i = 0; i < o->n && p->script->result == 0; i++)
        tables_plan(p, &o->targets[i]);
    return p->script->result;
}

int co_fn definitions_plan(restore_plan *plan, restore_scripts *ret)
{
    job *j = plan->job;
    const job_order *o = &j->order;
    *ret = (restore_scripts){{j}, {j}};
    int r = script_begin_rehearsal(&ret->schema);
    schema_unref(plan->before);
    plan->before = r == 0 ? schema_ref(ret->schema.rehearsal.schema) : NULL;
    planner p = {plan, &ret->schema, &j->task.arena,
                 o->table ? schema_table(plan->source, o->keyspace, o->table) : NULL};
    if (r == 0 && (r = grants_begin(&p)) == 0)
        r = plan_schema(&p);
    plan->findings = buf_finish(&p.findings, p.arena);
    p.script = &ret->roles;
    p.after = ret->schema.rehearsal.schema;
    if (r == 0) {
        service_levels_plan(&p);
        grants_plan(&p);
    }
    script_end_rehearsal(&ret->schema);
    return r;
}

static int take_id(restore_plan *p, const schema *s, restore_target *x)
{
    const table *t = schema_table(s, x->keyspace, x->name);
    bool is_new = p->order.mode == RESTORE_REPLACE || uuid_eq(x->id, (uuid){{0}});
    if (!t || !(is_new ? table_is_restored_from(p, x, &t->id) : uuid_eq(t->id, x->id)))
        return err_set(&p->job->task.err, ERR_INVALID,
                       "%s.%s was created or dropped during the restore", x->keyspace, x->name);
    x->id = t->id;
    x->had_rows &= !is_new;
    return 0;
}

int co_fn definitions_apply(restore_plan *p, const restore_script *script)
{
    int r = script_execute(script);
    const node *n = p->job->task.node;
    schema *s = coordinator_schema(n->coordinator, n->home);
    for (unsigned i = 0; i < p->order.n && r == 0; i++)
        r = take_id(p, s, &p->order.targets[i]);
    schema_unref(s);
    return r;
}
