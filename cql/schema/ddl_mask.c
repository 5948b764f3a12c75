/* MASKED WITH: from the syntax of a mask to its stored form. */
#include "cql/schema/ddl_mask.h"

#include "cql/auth/auth.h"
#include "cql/terms/column_masks.h"
#include "model/type/type_match.h"

/* ---- which function is meant ---- */

/* exact: the function's argument must be frozen if and only if the column is. */
static fit co_fn function_fits(compiler *c, const ast_term *ast, const type *column_type,
                               const signature *s, bool exact)
{
    if (!bytes_eq_str(ast->function->name, s->name) || s->n_args != ast->items.n + 1 ||
        !(exact ? type_is_same_declaration : type_has_same_structure)(s->args[0], column_type))
        return FIT_NO;
    fit all = FIT_EXACT;
    for (unsigned i = 1; i < s->n_args; i++) {
        fit one = term_fits(c, ast->items.at[i - 1], s->args[i]);
        all = one < all ? one : all;
    }
    return all;
}

/* Leaves m->user NULL if no function fits. */
static int co_fn find_user_mask(compiler *c, const ast_term *ast, const type *column_type,
                                bool exact, mask *m)
{
    const keyspace *ks = schema_keyspace(c->schema, c->keyspace);
    unsigned n = 0;
    fit best = FIT_WEAK;
    for (unsigned i = 0; i < ks->n_functions; i++) {
        fit one = function_fits(c, ast, column_type, &ks->functions[i]->as, exact);
        if (one < best)
            continue;
        n = one == best ? n + 1 : 1;
        best = one;
        *m = (mask){ks->name, ks->functions[i]->as, .user = ks->functions[i]};
    }
    return n > 1 ? err_set(c->rq.err, ERR_INVALID,
                           "Ambiguous call to function %s: use type casts to disambiguate",
                           ast_term_text(ast, c->rq.arena))
                 : 0;
}

static int find_native_mask(compiler *c, const ast_term *ast, const type *column_type, mask *m)
{
    function *f = arena_new(c->rq.arena, function);
    int r = function_mask(&c->rq, ast->function->name, column_type, ast->items.n + 1, f);
    *m = (mask){"system", {f->name, f->n_args, f->types}, .native = f};
    return r;
}

static int co_fn find_mask(compiler *c, const ast_term *ast, const column_draft *col, mask *m)
{
    const bytes ks = ast->function->keyspace, name = ast->function->name;
    const char *text = ast_term_text(ast, c->rq.arena);
    const bool native = !ks.p || bytes_eq_str(ks, "system");
    function other;
    if (native && aggregate_find(name) != AGG_NONE)
        return err_set(c->rq.err, ERR_INVALID,
                       "Aggregate function %s cannot be used for masking table columns", text);
    if (native && function_is_generic(name) && name.n > 5 && !memcmp(name.p, "mask_", 5))
        return find_native_mask(c, ast, col->type, m);
    if (!native && !bytes_eq_str(ks, c->keyspace))
        return err_set(c->rq.err, ERR_INVALID,
                       "Masking function %s doesn't belong to the same keyspace as the table",
                       text);
    const bool user = !native || (!ks.p && !function_is_classic(name));
    int r = user ? find_user_mask(c, ast, col->type, true, m) : 0;
    if (r == 0 && user && !m->user)
        r = find_user_mask(c, ast, col->type, false, m);
    if (r == 0 && !m->user && native &&
        (function_is_generic(name) || term_is_special(ast) || function_named(name, 0, &other)))
        return err_set(c->rq.err, ERR_INVALID,
                       "Not-masking function %s cannot be used for masking table columns", text);
    return r < 0 || m->user ? r
                            : err_set(c->rq.err, ERR_INVALID,
                                      "Unable to find masking function for %.*s, no declared "
                                      "function matches the signature %s",
                                      (int)col->name.n, col->name.p, text);
}

/* ---- the mask ---- */

static int check_result(compiler *c, const ast_term *ast, const column_draft *col, const mask *m)
{
    arena *a = c->rq.arena;
    const type *returns = m->user ? m->user->returns : m->native->returns;
    if (type_has_same_structure(returns, col->type))
        return 0;
    return err_set(c->rq.err, ERR_INVALID,
                   "Masking function %s return type is %s. This is different to the type of the "
                   "masked column %.*s of type %s. Masking functions can only be attached to table "
                   "columns if they return the same data type as the masked column.",
                   ast_term_text(ast, a), type_cql_name(a, returns), (int)col->name.n, col->name.p,
                   type_cql_name(a, col->type));
}

static int co_fn compile_argument(compiler *c, const ast_term *ast, const mask *m, unsigned i,
                                  const term **ret)
{
    arena *a = c->rq.arena;
    const ast_term *given = ast->items.at[i - 1];
    if (term_fits(c, given, m->as.args[i]) == FIT_NO)
        return err_set(
            c->rq.err, ERR_INVALID,
            "Type error: %s cannot be passed as argument %u of function %s.%s of type %s",
            ast_term_text(given, a), i, m->keyspace, m->as.name, type_cql_name(a, m->as.args[i]));
    int r = compile_term(c, given, m->as.args[i], m->as.name, ret);
    return r < 0 || !c->n_functions
               ? r
               : err_set(c->rq.err, ERR_INVALID,
                         "The arguments of a mask cannot call user-defined functions");
}

/* A native mask is run once, which checks its arguments. Without arguments there is nothing to
 * check, and the default value of a vector can be very large. */
static int co_fn evaluate_arguments(ddl_step *s, compiler *c, const ast_term *ast, mask *m)
{
    exec x = {.q = c->q, .rq = c->rq, .now_us = s->now->now_us, .now_s = s->now->now_s};
    bytes *args = arena_array(c->rq.arena, bytes, m->as.n_args), masked;
    int r = 0;
    for (unsigned i = 1; i < m->as.n_args && r == 0; i++) {
        const term *t;
        if ((r = compile_argument(c, ast, m, i, &t)) == 0)
            r = term_value(t, &x, &args[i]);
        if (r == 0 && args[i].p)
            r = ddl_reserve_constant(s, args[i]);
    }
    m->args = args;
    return r < 0 || m->user || m->as.n_args == 1 ? r : function_apply(m->native, &x, args, &masked);
}

int co_fn ddl_set_mask(ddl_step *s, const table_draft *t, const ast_term *ast, column_draft *col)
{
    compiler c = {.q = s->d->q, .schema = s->now->schema, .keyspace = t->keyspace, .rq = *s->rq};
    mask m = {0};
    col->mask.call = NULL;
    if (!ast)
        return 0;
    int r = ddl_check_masking(s, t);
    if (r < 0 || (r = find_mask(&c, ast, col, &m)) < 0 ||
        (r = check_result(&c, ast, col, &m)) < 0 || (r = evaluate_arguments(s, &c, ast, &m)) < 0)
        return r;
    col->mask.call = mask_encode(&m, c.rq.arena);
    return 0;
}

/* ---- checks ---- */

int ddl_check_masking(const ddl_step *s, const table_draft *t)
{
    if (!s->d->q->auth->params.masking)
        return err_set(
            s->rq->err, ERR_INVALID,
            "Cannot mask columns because dynamic data masking is not enabled. You can "
            "enable it with the dynamic_data_masking_enabled property on cassandra.yaml");
    if (t->flags & TABLE_SUPER)
        return err_set(s->rq->err, ERR_INVALID, "Cannot mask columns of a super column family");
    return 0;
}

bool ddl_mask_takes(const ddl_step *s, const table *t, const column *c, const type *to)
{
    const mask m = c->mask.call ? mask_decode(t->in, to, c->mask.call, s->rq->arena) : (mask){0};
    return !m.user || type_has_same_structure(m.as.args[0], to);
}

int ddl_check_no_masks(const ddl_step *s, const keyspace *ks, const signature *f)
{
    arena *a = s->rq->arena;
    const table_list all = keyspace_tables(s->now->schema, ks);
    const char *names = "";
    for (unsigned i = 0; i < all.n; i++)
        if (masks_use_function(all.p[i], f, a))
            names = arena_add_to_message(a, names, all.p[i]->name);
    return *names ? err_set(s->rq->err, ERR_INVALID,
                            "Function '%s.%s' is still referenced by column masks in tables %s",
                            ks->name, f->name, names)
                  : 0;
}

int ddl_check_copied_masks(const ddl_step *s, const table_draft *t)
{
    arena *a = s->rq->arena;
    const keyspace *ks = schema_keyspace(s->now->schema, t->keyspace);
    int r = 0;
    for (const column_draft *c = t->columns; c < t->columns + t->n_columns && r == 0; c++) {
        if (!c->mask.call)
            continue;
        const mask m = mask_decode(ks, c->type, c->mask.call, a);
        bool fits = m.native || (m.user && type_has_same_structure(m.user->returns, c->type));
        r = fits ? ddl_check_masking(s, t)
                 : err_set(s->rq->err, ERR_INVALID,
                           "Column %.*s is masked by function %s, which keyspace %s "
                           "does not have; create the function first",
                           (int)c->name.n, c->name.p, m.as.name, ks->name);
    }
    return r;
}
