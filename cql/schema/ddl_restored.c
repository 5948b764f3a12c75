/* The tables of a restore. CQL cannot state the ids of columns, the dropped columns, or what only
 * Thrift defines, and the backup's SSTables depend on them. */
#include "cql/schema/ddl_mask.h"

/* A new id with the restore's mark. Like any other, it is the same on every node. */
static uuid marked_id(ddl_step *s, const table_draft *t)
{
    const ddl_additions *with = &s->d->additions;
    const schema *in = s->now->schema;
    for (uuid id = ddl_new_table_id(s, t);; id = uuid_name(uuid_bytes(&id))) {
        memcpy(id.b + sizeof id.b - sizeof with->id_mark, with->id_mark, sizeof with->id_mark);
        if (!table_history_get(s->now->reach.history, &id).dropped_us &&
            !schema_table_by_id(in, &id) && !schema_sets_aside(in, &id))
            return id;
    }
}

/* The statement has all options but those of Thrift. */
static int co_fn read_options(ddl_step *s, const ast_create_table *ast, table_options *o)
{
    const table_options *original = &s->d->additions.original->options;
    *o = table_options_default;
    int r = table_properties(s, &ast->properties, o, &(uuid){{0}});
    o->extensions = original->extensions;
    o->read_repair_chance = original->read_repair_chance;
    o->dclocal_read_repair_chance = original->dclocal_read_repair_chance;
    return r;
}

int co_fn ddl_draft_restored(ddl_step *s, const ast_create_table *ast, table_draft *t)
{
    const table *original = s->d->additions.original;
    table_draft_of(original, s->rq->arena, t);
    int r = read_options(s, ast, &t->options);
    if (r < 0 || (r = ddl_check_copied_masks(s, t)) < 0)
        return r;
    t->id = marked_id(s, t);
    t->restore_command = s->d->additions.restore_command;
    return table_check(s, t);
}

/* Otherwise a column of that name that is added later would show the backup's dropped values. */
void ddl_adopt_drops(ddl_step *s, const table *t, table_draft *d)
{
    const table *original = s->d->additions.original;
    d->dropped = arena_array(s->rq->arena, dropped_column, t->n_dropped + original->n_dropped + 1);
    for (unsigned i = 0; i < t->n_dropped; i++)
        d->dropped[i] = t->dropped[i];
    for (unsigned i = 0; i < original->n_dropped; i++) {
        const dropped_column *c = &original->dropped[i];
        if (!table_column_by_id(t, c->id) && !table_dropped_by_id(t, c->id))
            d->dropped[d->n_dropped++] = *c;
    }
}
