/* shown_functions.c: system_schema.functions and system_schema.aggregates, as clients see them.
 *
 * The stored rows are keyed by argument types that omit frozen<> around a tuple. Cassandra shows
 * it, and drivers expect it, so clients get rows that are made from the schema.
 */
#include "cql/system/virtual.h"

/* Begins the row of a function or an aggregate. */
static void begin_row(virtual_rows *v, const keyspace *ks, const signature *s)
{
    bytes *types = arena_array(v->a, bytes, s->n_args + 1);
    for (unsigned i = 0; i < s->n_args; i++)
        types[i] = bytes_str(type_signature_name(v->a, s->args[i]));
    const type *list = type_list(v->a, type_native(TYPE_TEXT), true);
    const bytes key = arena_copy(v->a, bytes_str(ks->name));
    const bytes clustering[] = {bytes_str(s->name), elements_build(v->a, list, types, s->n_args)};
    virtual_row(v, &key, clustering);
}

static void put_function(virtual_rows *v, const keyspace *ks, const function_def *f)
{
    begin_row(v, ks, &f->as);
    virtual_list(v, "argument_names", f->arg_names, f->as.n_args);
    virtual_text(v, "body", f->body);
    virtual_flag(v, "called_on_null_input", f->called_on_null);
    virtual_text(v, "language", f->language);
    virtual_text(v, "return_type", type_signature_name(v->a, f->returns));
}

static void put_aggregate(virtual_rows *v, const keyspace *ks, const aggregate_def *g)
{
    begin_row(v, ks, &g->as);
    virtual_text(v, "final_func", g->final_function);
    virtual_text(v, "initcond", g->initial);
    virtual_text(v, "return_type", type_cql_name(v->a, g->returns));
    virtual_text(v, "state_func", g->state_function);
    virtual_text(v, "state_type", type_cql_name(v->a, g->state));
}

void virtual_shown_functions(virtual_rows *v)
{
    for (unsigned i = 0; i < v->schema->n_keyspaces; i++) {
        const keyspace *ks = v->schema->keyspaces[i];
        for (unsigned k = 0; k < ks->n_functions && virtual_wants(v, ks->name); k++)
            put_function(v, ks, ks->functions[k]);
    }
}

void virtual_shown_aggregates(virtual_rows *v)
{
    for (unsigned i = 0; i < v->schema->n_keyspaces; i++) {
        const keyspace *ks = v->schema->keyspaces[i];
        for (unsigned k = 0; k < ks->n_aggregates && virtual_wants(v, ks->name); k++)
            put_aggregate(v, ks, ks->aggregates[k]);
    }
}
