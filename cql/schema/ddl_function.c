/* CREATE and DROP FUNCTION and AGGREGATE. */
#include "cql/java/script.h"
#include "cql/schema/ddl_mask.h"
#include "cql/terms/term.h"
#include "cql/terms/user_functions.h"

static schema_edit edit_of(const ddl_step *s)
{
    return (schema_edit){s->now->schema, s->rq->arena, s->out, s->now->timestamp_us, s->now->now_s};
}

static int signature_of(ddl_step *s, const char *ks, bytes name, const ast_types *types,
                        signature *ret)
{
    const type **args = arena_array(s->rq->arena, const type *, types->n + 1);
    int r = 0;
    *ret = (signature){arena_str(s->rq->arena, name), types->n, args};
    for (uint32_t i = 0; i < types->n && r == 0; i++)
        r = ddl_type(s, ks, types->at[i], &args[i]);
    if (r == 0 && strlen(signature_text(ret, s->rq->arena)) >= SIGNATURE_MAX)
        r = err_set(s->rq->err, ERR_INVALID, "The function's name and arguments are too long");
    return r;
}

static void report(ddl_step *s, const char *change, bool aggregate, const char *ks,
                   const signature *of)
{
    ddl_report(s, change, aggregate ? "AGGREGATE" : "FUNCTION", ks,
               signature_text(of, s->rq->arena));
}

static int check_directives(ddl_step *s, bool or_replace, bool if_not_exists)
{
    return or_replace && if_not_exists
               ? err_set(s->rq->err, ERR_INVALID,
                         "Cannot use both 'OR REPLACE' and 'IF NOT EXISTS' directives")
               : 0;
}

static const signature *nth_signature(const keyspace *ks, bool aggregate, unsigned i)
{
    return aggregate ? &ks->aggregates[i]->as : &ks->functions[i]->as;
}

/* Whether one of that kind, with any signature but `except`, has this signature text. */
static bool is_taken(ddl_step *s, const keyspace *ks, bool aggregate, const char *text,
                     const signature *except)
{
    for (unsigned i = 0; i < (aggregate ? ks->n_aggregates : ks->n_functions); i++) {
        const signature *other = nth_signature(ks, aggregate, i);
        if (strncmp(text, other->name, strlen(other->name)) == 0 &&
            !(except && signature_equal(other, except)) &&
            strcmp(text, signature_text(other, s->rq->arena)) == 0)
            return true;
    }
    return false;
}

/* The signature text names the resource. If two objects shared it, the creator of the second would
 * get all permissions on the first. */
static int check_unique(ddl_step *s, const keyspace *ks, bool aggregate, const signature *as)
{
    const char *text = signature_text(as, s->rq->arena);
    const char *what = aggregate ? "Aggregate" : "Function";
    if (is_taken(s, ks, !aggregate, text, NULL))
        return err_set(s->rq->err, ERR_INVALID, "%s '%s' cannot replace %s", what, as->name,
                       aggregate ? "a function" : "an aggregate");
    return is_taken(s, ks, aggregate, text, as)
               ? err_set(s->rq->err, ERR_INVALID, "%s '%s' already exists", what, text)
               : 0;
}

/* ---- CREATE FUNCTION ---- */

static int check_function(ddl_step *s, const ast_create_function *ast)
{
    int r = check_directives(s, ast->or_replace, ast->if_not_exists);
    if (r == 0 && s->d->q->limits.functions_disabled)
        return err_set(s->rq->err, ERR_INVALID,
                       "User-defined functions are disabled in cassandra.yaml - set "
                       "user_defined_functions_enabled=true to enable them");
    if (r == 0 && !bytes_eq_str(ast->language.name, "java"))
        return err_set(s->rq->err, ERR_INVALID, "Only functions in java are supported, not '%.*s'",
                       (int)ast->language.name.n, ast->language.name.p);
    return r;
}

static int read_arguments(ddl_step *s, const ast_create_function *ast, const char *ks,
                          function_def *ret)
{
    const ast_column_defs *defs = &ast->arguments;
    const char **names = arena_array(s->rq->arena, const char *, defs->n + 1);
    ast_types types = {arena_array(s->rq->arena, const ast_type *, defs->n + 1), defs->n, defs->n};
    map seen = {.arena = s->rq->arena};
    for (uint32_t i = 0; i < defs->n; i++) {
        names[i] = arena_str(s->rq->arena, defs->at[i].name.name);
        types.at[i] = defs->at[i].type;
        if (map_put(&seen, bytes_str(names[i]), ret))
            return err_set(s->rq->err, ERR_INVALID,
                           "Duplicate argument names for given function %.*s: %s",
                           (int)ast->name.name.n, ast->name.name.p, names[i]);
    }
    ret->arg_names = names;
    return signature_of(s, ks, ast->name.name, &types, &ret->as);
}

/* 1: there is one already, and nothing is to be done. */
static int check_replaced(ddl_step *s, const ast_create_function *ast, const function_def *f,
                          const function_def *old)
{
    if (!old || ast->if_not_exists)
        return old != NULL;
    if (!ast->or_replace)
        return err_set(s->rq->err, ERR_INVALID, "Function '%s' already exists", f->as.name);
    if (!type_equal(old->returns, f->returns))
        return err_set(s->rq->err, ERR_INVALID,
                       "Cannot replace function '%s', the new return type %s is not compatible "
                       "with the return type %s of existing function",
                       f->as.name, type_cql_name(s->rq->arena, f->returns),
                       type_cql_name(s->rq->arena, old->returns));
    return 0;
}

int ddl_create_function(ddl_step *s)
{
    const ast_create_function *ast = s->d->ast->create_function;
    const keyspace *ks;
    function_def f = {.called_on_null = ast->called_on_null,
                      .language = "java",
                      .body = arena_str(s->rq->arena, ast->body)};
    int r = check_function(s, ast);
    if (r == 0)
        r = ddl_keyspace_of(s, &ast->name, &ks);
    if (r == 0)
        r = read_arguments(s, ast, ks->name, &f);
    if (r == 0)
        r = check_unique(s, ks, false, &f.as);
    if (r == 0)
        r = ddl_type(s, ks->name, ast->returns, &f.returns);
    if (r == 0)
        r = script_check(&f, s->rq->arena, s->rq->err);
    if (r < 0)
        return r;
    const function_def *old = keyspace_function(ks, &f.as);
    r = check_replaced(s, ast, &f, old);
    if (r != 0)
        return r < 0 ? r : 0;
    schema_edit e = edit_of(s);
    schema_put_function(&e, ks->name, &f);
    report(s, old ? "UPDATED" : "CREATED", false, ks->name, &f.as);
    return 0;
}

/* ---- CREATE AGGREGATE ---- */

/* A function of the aggregate's: it takes the state, and maybe the arguments. */
static int find_part(ddl_step *s, const keyspace *ks, const signature *as, const char *what,
                     const function_def **ret)
{
    *ret = keyspace_function(ks, as);
    return *ret ? 0
                : err_set(s->rq->err, ERR_INVALID, "%s function %s.%s doesn't exist", what,
                          ks->name, signature_text(as, s->rq->arena));
}

static int co_fn check_initial(ddl_step *s, const ast_create_aggregate *ast, aggregate_def *g,
                               const function_def *state, const char *ks)
{
    compiler c = {.q = s->d->q, .schema = s->now->schema, .keyspace = "", .rq = *s->rq};
    const term *value;
    if (ast->initial) {
        g->initial = ast_term_text(ast->initial, s->rq->arena);
        return compile_term(&c, ast->initial, g->state, "initcond", &value);
    }
    return state->called_on_null
               ? 0
               : err_set(s->rq->err, ERR_INVALID,
                         "Cannot create aggregate '%s' without INITCOND because state function "
                         "%s.%s does not accept 'null' arguments",
                         g->as.name, ks, state->as.name);
}

static int co_fn read_parts(ddl_step *s, const ast_create_aggregate *ast, const keyspace *ks,
                            aggregate_def *g)
{
    const function_def *state, *final = NULL;
    const type **args = arena_array(s->rq->arena, const type *, g->as.n_args + 1);
    args[0] = g->state;
    memcpy(args + 1, g->as.args, g->as.n_args * sizeof *args);
    g->state_function = arena_str(s->rq->arena, ast->state_function);
    int r =
        find_part(s, ks, &(signature){g->state_function, g->as.n_args + 1, args}, "State", &state);
    if (r == 0 && !type_equal(state->returns, g->state))
        r = err_set(s->rq->err, ERR_INVALID,
                    "State function %s.%s return type must be the same as the first argument type "
                    "- check STYPE, argument and return types",
                    ks->name, signature_text(&state->as, s->rq->arena));
    if (r == 0 && ast->final_function.p) {
        g->final_function = arena_str(s->rq->arena, ast->final_function);
        r = find_part(s, ks, &(signature){g->final_function, 1, args}, "Final", &final);
    }
    if (r < 0)
        return r;
    g->returns = final ? final->returns : g->state;
    return check_initial(s, ast, g, state, ks->name);
}

int co_fn ddl_create_aggregate(ddl_step *s)
{
    const ast_create_aggregate *ast = s->d->ast->create_aggregate;
    const keyspace *ks;
    aggregate_def g = {0};
    int r = check_directives(s, ast->or_replace, ast->if_not_exists);
    if (r == 0)
        r = ddl_keyspace_of(s, &ast->name, &ks);
    if (r == 0)
        r = signature_of(s, ks->name, ast->name.name, &ast->arguments, &g.as);
    if (r == 0)
        r = check_unique(s, ks, true, &g.as);
    if (r == 0)
        r = ddl_type(s, ks->name, ast->state_type, &g.state);
    if (r == 0)
        r = read_parts(s, ast, ks, &g);
    if (r < 0)
        return r;
    const aggregate_def *old = keyspace_aggregate(ks, &g.as);
    if (old && ast->if_not_exists)
        return 0;
    if (old && !ast->or_replace)
        return err_set(s->rq->err, ERR_INVALID, "Aggregate '%s' already exists", g.as.name);
    schema_edit e = edit_of(s);
    if (old)
        schema_drop_signature(&(schema_edit){e.schema, e.arena, e.out, e.timestamp - 1, e.now_s},
                              ks->name, &g.as, true);
    schema_put_aggregate(&e, ks->name, &g);
    report(s, old ? "UPDATED" : "CREATED", true, ks->name, &g.as);
    return 0;
}

/* ---- DROP ---- */

static int missing(ddl_step *s, const ast_drop *ast, bool aggregate, const char *ks,
                   const char *text)
{
    return ast->if_exists ? 0
                          : err_set(s->rq->err, ERR_INVALID, "%s '%s.%s' doesn't exist",
                                    aggregate ? "Aggregate" : "Function", ks, text);
}

/* *ret NULL with 0: there is none, and nobody minds. */
static int find_dropped(ddl_step *s, const keyspace *ks, bool aggregate, const signature **ret)
{
    const ast_drop *ast = s->d->ast->drop_function;
    unsigned n = aggregate ? ks->n_aggregates : ks->n_functions, found = 0;
    signature as;
    int r = signature_of(s, ks->name, ast->name.name, &ast->arguments, &as);
    *ret = NULL;
    for (unsigned i = 0; i < n && r == 0; i++) {
        const signature *one = nth_signature(ks, aggregate, i);
        if (ast->has_arguments ? !signature_equal(one, &as) : strcmp(one->name, as.name) != 0)
            continue;
        *ret = one;
        found++;
    }
    if (r == 0 && found > 1)
        return err_set(s->rq->err, ERR_INVALID,
                       "'DROP %s %s' matches multiple function definitions; specify the argument "
                       "types by issuing a statement like 'DROP %s %s (type, type, ...)'. You can "
                       "use cqlsh 'DESCRIBE %s %s' command to find all overloads",
                       aggregate ? "AGGREGATE" : "FUNCTION", as.name,
                       aggregate ? "AGGREGATE" : "FUNCTION", as.name,
                       aggregate ? "AGGREGATE" : "FUNCTION", as.name);
    if (r == 0 && !found)
        return missing(s, ast, aggregate, ks->name,
                       ast->has_arguments ? signature_text(&as, s->rq->arena) : as.name);
    return r;
}

static bool is_part_of(const signature *f, const aggregate_def *g)
{
    bool state = strcmp(f->name, g->state_function) == 0 && f->n_args == g->as.n_args + 1;
    for (unsigned i = 0; state && i < g->as.n_args; i++)
        state = type_equal(f->args[i + 1], g->as.args[i]);
    bool final = g->final_function && strcmp(f->name, g->final_function) == 0 && f->n_args == 1;
    return (state || final) && type_equal(f->args[0], g->state);
}

static int check_unused(ddl_step *s, const keyspace *ks, const signature *f)
{
    for (unsigned i = 0; i < ks->n_aggregates; i++)
        if (is_part_of(f, ks->aggregates[i]))
            return err_set(s->rq->err, ERR_INVALID,
                           "Function '%s.%s' is still referenced by aggregates %s.%s", ks->name,
                           signature_text(f, s->rq->arena), ks->name, ks->aggregates[i]->as.name);
    return ddl_check_no_masks(s, ks, f);
}

static int drop(ddl_step *s, bool aggregate)
{
    const ast_drop *ast = s->d->ast->drop_function;
    const keyspace *ks;
    const signature *as = NULL;
    int r = ddl_keyspace_if(s, &ast->name, ast->if_exists, &ks);
    if (r == 0 && ks)
        r = find_dropped(s, ks, aggregate, &as);
    if (r == 0 && as && !aggregate)
        r = check_unused(s, ks, as);
    if (r < 0 || !as)
        return r;
    schema_edit e = edit_of(s);
    schema_drop_signature(&e, ks->name, as, aggregate);
    report(s, "DROPPED", aggregate, ks->name, as);
    return 0;
}

int ddl_drop_function(ddl_step *s)
{
    return drop(s, false);
}

int ddl_drop_aggregate(ddl_step *s)
{
    return drop(s, true);
}
