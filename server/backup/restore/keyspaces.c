/* keyspaces.c: the statements for a keyspace, its user types and its functions.
 *
 * Other tables may use the types and functions that exist. A type can only gain fields, and a
 * function is replaced only with its whole keyspace.
 */
#include "cql/schema/schema_text.h"
#include "cql/terms/column_masks.h"
#include "model/type/type_match.h"
#include "server/backup/restore/definitions.h"

static void co_fn change(planner *p, const char *text)
{
    script_change_schema(p->script, (planned_statement){text});
}

/* ---- what one table needs ---- */

static bool wants_function(const planner *p, const function_def *f)
{
    return !p->only || masks_use_function(p->only, &f->as, p->arena);
}

static bool wants_type(const planner *p, const keyspace *source, const type *udt)
{
    bool wanted = !p->only;
    for (unsigned i = 0; !wanted && i < p->only->n_columns; i++)
        wanted = type_uses(p->only->columns[i].type, udt->name);
    for (unsigned i = 0; !wanted && i < source->n_functions; i++) {
        const function_def *f = source->functions[i];
        for (unsigned k = 0; k < f->as.n_args; k++)
            wanted |= type_uses(f->as.args[k], udt->name) && wants_function(p, f);
    }
    return wanted;
}

/* ---- comments and security labels ---- */

/* Of a user type, or with NULL of the keyspace. Empty if `ks` lacks it. */
static annotation_list annotations_in(const keyspace *ks, const type *udt, arena *a)
{
    const type *own = ks && udt ? keyspace_type(ks, udt->name) : NULL;
    return own          ? annotations_of_type(ks, own, a)
           : ks && !udt ? annotations_of_keyspace(ks, a)
                        : (annotation_list){0};
}

/* An existing object gets the backup's only with --replace of its whole keyspace, or if an
 * interrupted run may have created it. Those of a table come with its definition. */
static void co_fn plan_annotations(planner *p, const planned_keyspace *k, const type *udt)
{
    const keyspace *before = schema_keyspace(p->plan->before, k->name);
    const bool is_new = !before || (udt && !keyspace_type(before, udt->name));
    const bool replaces = p->plan->order.mode == RESTORE_REPLACE && !p->only;
    const annotation_list wanted = annotations_in(k->source, udt, p->arena);
    const annotation_list present = annotations_in(before, udt, p->arena);
    map done = {.arena = p->arena};
    if (!is_new && !replaces && !p->plan->resumes)
        return;
    for (unsigned i = 0; i < present.n; i++)
        map_put(&done, bytes_str(annotation_definition(k->name, &present.p[i], p->arena)), p);
    for (unsigned i = 0; i < wanted.n; i++) {
        const char *text = annotation_definition(k->name, &wanted.p[i], p->arena);
        if (!map_get(&done, bytes_str(text)))
            script_change_schema(p->script, (planned_statement){text, .is_part_of_table = is_new,
                                                                .is_derived = true});
    }
}

/* ---- types ---- */

/* As sstableloader matches types, but the existing one may still lack the last fields. */
static int check_type(planner *p, const type *udt, const type *here)
{
    type shared = *udt;
    shared.n_args = udt->n_args < here->n_args ? udt->n_args : here->n_args;
    if (type_holds_values(&shared, here, p->arena) && !type_moves_fields(udt, here))
        return 0;
    type_contrast both = type_contrast_of(udt, here, p->arena);
    return err_set(&p->plan->job->task.err, ERR_INVALID,
                   "type %s.%s has other fields than in the backup: %.200s here, %.200s there. "
                   "Drop it, or restore into another keyspace with --as",
                   here->keyspace, udt->name, both.to, both.from);
}

static void co_fn plan_type(planner *p, const planned_keyspace *k, const type *udt)
{
    const type *here = keyspace_type(schema_keyspace(planner_schema(p), k->name), udt->name);
    type moved = *udt;
    moved.keyspace = k->name;
    if (!here) {
        change(p, type_definition(&moved, 0, p->arena));
        return;
    }
    p->script->result = check_type(p, udt, here);
    const char *name = type_cql_name(p->arena, &(type){.kind = TYPE_UDT, .name = udt->name});
    for (unsigned i = here->n_args; i < udt->n_args; i++)
        change(p, arena_printf(p->arena, "ALTER TYPE %s.%s ADD %s %s;",
                               script_name(p->script, k->name), name,
                               script_name(p->script, udt->fields[i]),
                               type_cql_name(p->arena, udt->args[i])));
}

/* ---- functions and aggregates ---- */

/* The functions of a keyspace and then its aggregates, as if the keyspace had this name. */
static routine routine_at(const keyspace *ks, unsigned i, const char *name, arena *a)
{
    if (i < ks->n_functions) {
        const function_def *f = ks->functions[i];
        return (routine){signature_text(&f->as, a), function_definition(name, f, a),
                         function_type_name(a, f->returns), &f->as};
    }
    const aggregate_def *g = ks->aggregates[i - ks->n_functions];
    return (routine){signature_text(&g->as, a), aggregate_definition(name, g, a),
                     function_type_name(a, g->returns), &g->as};
}

/* By the text of the signature, as their rows are named. A user type may be in another keyspace
 * than in the backup, or have other fields. */
routine keyspaces_find_routine(const schema *s, const resource *on, arena *a)
{
    const keyspace *ks = schema_keyspace(s, on->keyspace);
    for (unsigned i = 0; ks && i < ks->n_functions + ks->n_aggregates; i++) {
        const signature *as =
            i < ks->n_functions ? &ks->functions[i]->as : &ks->aggregates[i - ks->n_functions]->as;
        if (!strcmp(signature_text(as, a), on->name))
            return routine_at(ks, i, ks->name, a);
    }
    return (routine){0};
}

/* CREATE OR REPLACE cannot change the return type of a function. */
static void co_fn replace_routine(planner *p, const planned_keyspace *k, const routine *wanted,
                                  const routine *here)
{
    static const char function[] = "CREATE FUNCTION";
    script_add(p->script, SCRIPT_NOTE, "Function %s.%s is replaced by the backup's", k->name,
               wanted->signature);
    if (!strncmp(here->definition, function, strlen(function)) &&
        strcmp(here->returns, wanted->returns) != 0) {
        const char *name = signature_definition(k->name, here->as, p->arena);
        script_change_schema(p->script,
                             (planned_statement){arena_printf(p->arena, "DROP FUNCTION %s;", name),
                                                 {.keeps_grants = true}});
    }
    change(p, arena_printf(p->arena, "CREATE OR REPLACE%s", wanted->definition + strlen("CREATE")));
}

static void co_fn plan_routines(planner *p, const planned_keyspace *k)
{
    const keyspace *source = k->source;
    for (unsigned i = 0; i < source->n_functions + (p->only ? 0 : source->n_aggregates); i++) {
        const routine wanted = routine_at(source, i, k->name, p->arena);
        const routine here = keyspaces_find_routine(
            p->plan->before, &(resource){ON_FUNCTIONS, k->name, wanted.signature}, p->arena);
        if ((i < source->n_functions && !wants_function(p, source->functions[i])) ||
            (here.as && !strcmp(here.definition, wanted.definition)))
            continue;
        if (!here.as) {
            script_change_schema(
                p->script,
                (planned_statement){wanted.definition, .is_derived = i >= source->n_functions});
        } else if (p->plan->order.mode == RESTORE_REPLACE && !p->only) {
            replace_routine(p, k, &wanted, &here);
        } else {
            script_add(p->script, SCRIPT_NOTE,
                       "Function %s.%s differs from the backup's, and stays", k->name,
                       wanted.signature);
        }
    }
}

/* ---- the keyspace ---- */

static void note_replication(planner *p, const planned_keyspace *k)
{
    replication chosen;
    const char *factors = "";
    if (replication_parse(&k->replication, &chosen, NULL) < 0 ||
        replication_equal(&chosen, k->source->placed))
        return;
    for (const option *o = k->replication.p + 1; o < k->replication.p + k->replication.n; o++)
        factors = arena_add_to_message(p->arena, factors,
                                       arena_printf(p->arena, "%s: %s", o->name, o->value));
    script_add(p->script, SCRIPT_NOTE, "Keyspace %s gets the replication {%s} to fit this cluster",
               k->name, factors);
}

void co_fn keyspaces_plan(planner *p, const planned_keyspace *k)
{
    const type **types;
    unsigned n = types_in_order(k->source, p->arena, &types);
    if (!schema_keyspace(p->plan->before, k->name)) {
        const keyspace wanted = {k->name, k->source->durable_writes, .replication = k->replication};
        note_replication(p, k);
        change(p, keyspace_definition(&wanted, p->arena));
    }
    plan_annotations(p, k, NULL);
    for (unsigned i = 0; i < n && p->script->result == 0; i++) {
        if (!wants_type(p, k->source, types[i]))
            continue;
        plan_type(p, k, types[i]);
        plan_annotations(p, k, types[i]);
    }
    plan_routines(p, k);
}
