#include "server/backup/restore/opening.h"

#include "model/schema/restoring.h"

const char *opening_command(const job *j, arena *a)
{
    const job_order *o = &j->order;
    buf text = {0};
    buf_printf(&text, "nodetool restore %s", j->name);
    if (o->at_ms)
        buf_printf(&text, " --at %s", time_text(o->at_ms, a));
    if (o->table)
        buf_printf(&text, " --table %s.%s", o->keyspace, o->table);
    else if (o->keyspace)
        buf_printf(&text, " --keyspace %s", o->keyspace);
    if (o->as_table)
        buf_printf(&text, " --as %s.%s", o->as_keyspace, o->as_table);
    else if (o->as_keyspace)
        buf_printf(&text, " --as %s", o->as_keyspace);
    if (o->mode != RESTORE_REFUSE)
        buf_str(&text, o->mode == RESTORE_MERGE ? " --merge" : " --replace");
    if (o->allows_missing)
        buf_str(&text, " --allow-missing");
    return buf_finish_str(&text, a);
}

/* Returns the target's table if a restore keeps it closed to clients, or NULL if it is open or was
 * dropped. */
static const table *find_closed(const schema *s, const restore_target *x)
{
    const table *t = schema_table_by_id(s, &x->id);
    return t && t->restore.command ? t : NULL;
}

static int decide_opening(void *arg, request *rq, const schema_moment *now, mutations *ret)
{
    const restore_order *o = arg;
    for (const restore_target *x = o->targets; x < o->targets + o->n; x++) {
        const table *t = find_closed(now->schema, x);
        if (t)
            restoring_open(&(schema_edit){now->schema, rq->arena, ret}, t);
    }
    return 0;
}

int co_fn opening_run(backup_task *t, restore_order *o)
{
    coordinator *c = t->node->coordinator;
    schema *s = coordinator_schema(c, t->node->home);
    bool has_closed = false;
    for (unsigned i = 0; i < o->n; i++)
        has_closed |= find_closed(s, &o->targets[i]) != NULL;
    schema_unref(s);
    return has_closed
               ? coordinate_schema_change(c, TASK_REQUEST(t), &(schema_change){decide_opening, o})
               : 0;
}
