/* definitions.c: the schema that a restore creates. See plan.h.
 *
 * A new table gets a new id, so hints and writes for the one that it replaces cannot reach it. It
 * keeps the numbers of its columns and the record of the dropped ones, which hides their cells.
 */
#include "cql/schema/ddl.h"
#include "model/cdc/log_table.h"
#include "model/schema/column_types.h"
#include "model/type/type_match.h"
#include "server/backup/restore/plan.h"

static const table *source_of(const restore_plan *p, const restore_target *x)
{
    return schema_table_by_id(p->source, &x->source);
}

static schema *current_schema(const restore_plan *p)
{
    const node *n = p->job->task.node;
    return coordinator_schema(n->coordinator, n->home);
}

/* ---- which types and functions ---- */

static bool has_user_mask(const table *t, arena *a)
{
    for (unsigned i = 0; i < t->in->n_functions && t->n_masked; i++) {
        bytes signature = bytes_str(signature_text(&t->in->functions[i]->as, a));
        const char *hex = type_to_text(a, type_native(TYPE_BLOB), signature, false);
        for (const column *c = t->columns; c < t->columns + t->n_columns; c++)
            if (c->mask.call && strstr(c->mask.call, hex + (strncmp(hex, "0x", 2) ? 0 : 2)))
                return true;
    }
    return false;
}

/* NULL: all types and functions of the keyspace are restored. Else the types that this uses. */
static const table *only_table(restore_plan *p)
{
    const table *t = p->job->order.table ? source_of(p, p->order.targets) : NULL;
    return t && !has_user_mask(t, &p->job->task.arena) ? t : NULL;
}

static bool is_type_wanted(const table *only, const type *udt)
{
    for (unsigned i = 0; only && i < only->n_columns; i++)
        if (type_uses(only->columns[i].type, udt->name))
            return true;
    return !only;
}

/* ---- checks ---- */

int definitions_find(restore_plan *p)
{
    schema *s = current_schema(p);
    int r = 0;
    for (restore_target *x = p->order.targets; x < p->order.targets + p->order.n && r == 0; x++) {
        const table *existing = schema_table(s, x->keyspace, x->name);
        x->id = existing ? existing->id : (uuid){{0}};
        if (existing && existing->view)
            r = err_set(&p->job->task.err, ERR_INVALID,
                        "%s.%s is a materialized view in this cluster. Drop it, or restore the "
                        "table under another name with --as",
                        x->keyspace, x->name);
        else if (existing)
            r = cdc_refuse_log(existing, "restore into", &p->job->task.err);
    }
    schema_unref(s);
    return r;
}

/* Fields may have been renamed or added since. */
static bool has_same_fields(const type *x, const type *y)
{
    for (unsigned i = 0; i < x->n_args && i < y->n_args; i++)
        if (!type_is_same_declaration(x->args[i], y->args[i]))
            return false;
    return true;
}

static int check_types(restore_plan *p, const keyspace *source, const keyspace *existing)
{
    backup_task *t = &p->job->task;
    const table *only = only_table(p);
    for (unsigned i = 0; existing && i < source->n_types; i++) {
        const type *udt = source->types[i], *here = keyspace_type(existing, udt->name);
        if (here && is_type_wanted(only, udt) && !has_same_fields(udt, here))
            return err_set(&t->err, ERR_INVALID,
                           "type %s.%s has other fields than in the backup. Drop it, or restore "
                           "into another keyspace with --as",
                           existing->name, udt->name);
    }
    return 0;
}

static int check_columns(const table *source, const table *existing, arena *a, err_info *why)
{
    bytes columns = column_types_of(source, a);
    int r = column_types_check(existing, columns, MATCH_SAME, a, why);
    if (r < 0 || (r = column_types_check(existing, columns, MATCH_NAMES, a, why)) < 0)
        return r;
    if (source->flags != existing->flags)
        return err_set(why, ERR_INVALID, "only one of them has counters or COMPACT STORAGE");
    for (const column *c = source->columns; c < source->columns + source->n_columns; c++)
        if (c->kind >= COLUMN_STATIC && !table_column_by_id(existing, c->id) &&
            !table_dropped_by_id(existing, c->id))
            return err_set(why, ERR_INVALID, "it lacks column %s", c->name);
    for (const dropped_column *d = source->dropped; d < source->dropped + source->n_dropped; d++) {
        const dropped_column *here = table_dropped_by_id(existing, d->id);
        if (table_column_by_id(existing, d->id) && (!here || here->dropped_us < d->dropped_us))
            return err_set(why, ERR_INVALID, "it would show the values of the dropped column %s",
                           d->name);
    }
    return 0;
}

int definitions_check(restore_plan *p)
{
    backup_task *t = &p->job->task;
    schema *s = current_schema(p);
    err_info why = {0};
    int r = 0;
    for (unsigned i = 0; i < p->n_keyspaces && r == 0; i++)
        r = check_types(p, p->keyspaces[i].source, schema_keyspace(s, p->keyspaces[i].name));
    for (unsigned i = 0; i < p->order.n && r == 0 && p->order.mode != RESTORE_REPLACE; i++) {
        const restore_target *x = &p->order.targets[i];
        const table *existing = schema_table_by_id(s, &x->id);
        if (existing && check_columns(source_of(p, x), existing, &t->arena, &why) < 0)
            r = err_set(&t->err, ERR_INVALID,
                        "table %s.%s does not fit the backup's: %.600s. Use --replace, or another "
                        "name with --as",
                        x->keyspace, x->name, why.text);
    }
    schema_unref(s);
    return r;
}

/* ---- keyspaces ---- */

typedef struct definition {
    restore_plan *plan;
    const planned_keyspace *keyspace;
    restore_target *target;
} definition;

static void report_replication(job *j, const planned_keyspace *k)
{
    replication chosen;
    const char *factors = "";
    if (replication_parse(&k->replication, &chosen, NULL) < 0 ||
        replication_equal(&chosen, k->source->placed))
        return;
    for (unsigned i = 1; i < k->replication.n; i++)
        factors =
            arena_add_to_message(&j->task.arena, factors,
                                 arena_printf(&j->task.arena, "%s: %s", k->replication.p[i].name,
                                              k->replication.p[i].value));
    job_say(j, "Keyspace %s gets the replication {%s} to fit this cluster", k->name, factors);
}

/* Compares signatures as their rows do, by the names of the types. A user type may be in another
 * keyspace than in the backup, or have other fields. */
static bool has_signature(const keyspace *ks, const signature *s, arena *a)
{
    const char *text = signature_text(s, a);
    for (unsigned i = 0; ks && i < ks->n_functions + ks->n_aggregates; i++) {
        const signature *other =
            i < ks->n_functions ? &ks->functions[i]->as : &ks->aggregates[i - ks->n_functions]->as;
        if (strcmp(other->name, s->name) == 0 && strcmp(signature_text(other, a), text) == 0)
            return true;
    }
    return false;
}

static void put_functions(const schema_edit *e, const planned_keyspace *k, const keyspace *kept)
{
    const keyspace *source = k->source;
    for (unsigned i = 0; i < source->n_functions; i++)
        if (!has_signature(kept, &source->functions[i]->as, e->arena))
            schema_put_function(e, k->name, source->functions[i]);
    for (unsigned i = 0; i < source->n_aggregates; i++)
        if (!has_signature(kept, &source->aggregates[i]->as, e->arena))
            schema_put_aggregate(e, k->name, source->aggregates[i]);
}

static int define_keyspace(void *arg, request *rq, const schema_moment *now, mutations *ret)
{
    const definition *d = arg;
    const planned_keyspace *k = d->keyspace;
    const keyspace *existing = schema_keyspace(now->schema, k->name);
    const table *only = only_table(d->plan);
    if (!existing) {
        report_replication(d->plan->job, k);
        schema_put_keyspace(now->schema,
                            &(keyspace_draft){k->name, k->source->durable_writes, k->replication},
                            now->timestamp_us, rq->arena, ret);
    }
    for (unsigned i = 0; i < k->source->n_types; i++) {
        const type *udt = k->source->types[i];
        const type *here = existing ? keyspace_type(existing, udt->name) : NULL;
        if (is_type_wanted(only, udt) && (!here || here->n_args < udt->n_args))
            schema_put_type(now->schema, k->name, udt, now->timestamp_us, rq->arena, ret);
    }
    bool replaces = d->plan->order.mode == RESTORE_REPLACE && !d->plan->job->order.table;
    if (!only)
        put_functions(&(schema_edit){now->schema, rq->arena, ret, now->timestamp_us, now->now_s}, k,
                      replaces ? NULL : existing);
    return 0;
}

/* ---- tables ---- */

static int drop_table(void *arg, request *rq, const schema_moment *now, mutations *ret)
{
    restore_target *x = ((definition *)arg)->target;
    const table *t = schema_table_by_id(now->schema, &x->id);
    table_list views = schema_views(now->schema, &x->id);
    for (unsigned i = 0; i < views.n; i++)
        schema_drop_table(now->schema, views.p[i], now->timestamp_us, now->now_s, rq->arena, ret);
    if (t)
        cdc_drop_table(&(schema_edit){now->schema, rq->arena, ret, now->timestamp_us, now->now_s},
                       t);
    x->had_rows = false;
    return 0;
}

/* An index's name is unique in its keyspace. */
static void name_indexes(const schema *s, table_draft *t, arena *a)
{
    const keyspace *ks = schema_keyspace(s, t->keyspace);
    table_list all = keyspace_tables(s, ks);
    map taken = {.arena = a};
    for (unsigned i = 0; i < all.n; i++)
        for (unsigned k = 0; k < all.p[i]->n_indexes; k++)
            map_put(&taken, bytes_str(all.p[i]->indexes[k].name), t);
    for (index_def *ix = t->indexes; ix < t->indexes + t->n_indexes; ix++) {
        const char *stem = index_default_name(t->name, ix->column ? ix->column->name : "", a);
        for (unsigned n = 0; map_put(&taken, bytes_str(ix->name), t); n++)
            ix->name = n ? arena_printf(a, "%s_%u", stem, n) : stem;
        ix->created_us = 0;
    }
}

static void put_views(const definition *d, const schema_moment *now, arena *a, mutations *ret)
{
    const restore_target *x = d->target;
    table_list views = schema_views(d->plan->source, &x->source);
    for (unsigned i = 0; i < views.n; i++) {
        view_def def = *views.p[i]->view;
        table_draft view;
        table_draft_of(views.p[i], a, &view);
        if (strcmp(def.base_name, x->name) != 0 ||
            schema_table(now->schema, x->keyspace, view.name) ||
            !ddl_table_name_is_valid(view.name)) {
            job_say(d->plan->job, "Materialized view %s is not created for %s.%s", view.name,
                    x->keyspace, x->name);
            continue;
        }
        def.base_id = x->id;
        view.view = &def;
        view.keyspace = x->keyspace;
        view.id = table_history_next_id(now->reach.history, now->schema, &view, a);
        schema_put_table(now->schema, &view, NULL, now->timestamp_us, now->now_s, a, ret);
    }
}

/* Otherwise a column of that name that is added later would show the backup's dropped values. */
static void adopt_drops(const table *source, const table *existing, const schema_moment *now,
                        arena *a, mutations *ret)
{
    table_draft t;
    table_draft_of(existing, a, &t);
    t.dropped = arena_array(a, dropped_column, existing->n_dropped + source->n_dropped + 1);
    for (unsigned i = 0; i < existing->n_dropped; i++)
        t.dropped[i] = existing->dropped[i];
    for (const dropped_column *d = source->dropped; d < source->dropped + source->n_dropped; d++)
        if (!table_column_by_id(existing, d->id) && !table_dropped_by_id(existing, d->id))
            t.dropped[t.n_dropped++] = *d;
    if (t.n_dropped > existing->n_dropped)
        schema_put_table(now->schema, &t, existing, now->timestamp_us, now->now_s, a, ret);
}

static int define_table(void *arg, request *rq, const schema_moment *now, mutations *ret)
{
    const definition *d = arg;
    restore_target *x = d->target;
    const table *source = source_of(d->plan, x);
    const table *existing = schema_table(now->schema, x->keyspace, x->name);
    table_draft t;
    if (!schema_keyspace(now->schema, x->keyspace) || (existing && !uuid_eq(existing->id, x->id)))
        return err_set(rq->err, ERR_INVALID, "%s.%s was created or dropped during the restore",
                       x->keyspace, x->name);
    if (existing) {
        adopt_drops(source, existing, now, rq->arena, ret);
        return 0;
    }
    table_draft_of(source, rq->arena, &t);
    t.keyspace = x->keyspace;
    t.name = x->name;
    name_indexes(now->schema, &t, rq->arena);
    t.id = table_history_next_id(now->reach.history, now->schema, &t, rq->arena);
    int r =
        cdc_put_table(&(schema_edit){now->schema, rq->arena, ret, now->timestamp_us, now->now_s},
                      &now->reach, &t, NULL, rq->err);
    if (r < 0)
        return r;
    x->id = t.id;
    put_views(d, now, rq->arena, ret);
    return 0;
}

static int co_fn change(definition d,
                        int (*decide)(void *, request *, const schema_moment *, mutations *))
{
    backup_task *t = &d.plan->job->task;
    int r = task_check_stop(t);
    return r < 0 ? r
                 : coordinate_schema_change(t->node->coordinator, TASK_REQUEST(t),
                                            &(schema_change){decide, &d});
}

int co_fn definitions_apply(restore_plan *p)
{
    int r = 0;
    for (unsigned i = 0; i < p->n_keyspaces && r == 0; i++)
        r = change((definition){p, &p->keyspaces[i]}, define_keyspace);
    for (restore_target *x = p->order.targets; x < p->order.targets + p->order.n && r == 0; x++) {
        if (p->order.mode == RESTORE_REPLACE)
            r = change((definition){p, .target = x}, drop_table);
        if (r == 0)
            r = change((definition){p, .target = x}, define_table);
    }
    return r;
}
