#include "cql/terms/references.h"

#include "model/type/type_match.h"

static bytes column_key(unsigned let, bytes name, arena *a)
{
    return arena_join(a, bytes_of(&let, sizeof let), name);
}

/* Backward, so that the first of several columns with one name remains. */
void references_add_columns(references *all, unsigned let, arena *a)
{
    const statement_info *info = &all->lets[let].info;
    for (unsigned i = info->n_columns; i-- > 0;)
        map_put(&all->column_by_name, column_key(let, bytes_str(info->columns[i].name), a),
                (void *)&info->columns[i]);
}

int compile_let_name(compiler *c, const ast_term *ast, unsigned *ret)
{
    const statement *let = map_get(&c->references->let_by_name, ast->value);
    if (!let)
        return err_set(c->rq.err, ERR_INVALID, "Cannot resolve reference to tuple '%s'.",
                       arena_str(c->rq.arena, ast->value));
    *ret = (unsigned)(let - c->references->lets);
    return 0;
}

static int co_fn resolve_column(compiler *c, const ast_term *ast, reference *ret)
{
    int r = compile_let_name(c, ast->items.at[0], &ret->let);
    if (r < 0)
        return r;
    const column_spec *found =
        map_get(&c->references->column_by_name, column_key(ret->let, ast->value, c->rq.arena));
    if (!found)
        return err_set(c->rq.err, ERR_INVALID, "%s references a column not included in the select",
                       ast_selected_text(ast, c->rq.arena));
    ret->column = (unsigned)(found - c->references->lets[ret->let].info.columns);
    ret->spec = *found;
    return pace_check(&c->pace, &c->rq, 0);
}

static int resolve_field(compiler *c, const ast_term *ast, reference_step *step, const type **ret)
{
    int at = step->of->kind == TYPE_UDT ? type_find_field(step->of, ast->value) : -1;
    if (at < 0)
        return err_set(c->rq.err, ERR_INVALID, "Invalid reference %s: type %s has no such field",
                       ast_selected_text(ast, c->rq.arena), type_cql_name(c->rq.arena, step->of));
    step->field = (unsigned)at;
    *ret = step->of->args[at];
    return 0;
}

static int co_fn resolve_element(compiler *c, const ast_term *ast, reference_step *step,
                                 column_spec *spec)
{
    const type *t = step->of;
    if (!type_is_collection(t))
        return err_set(c->rq.err, ERR_INVALID, "Invalid reference %s: type %s is not a collection",
                       ast_selected_text(ast, c->rq.arena), type_cql_name(c->rq.arena, t));
    bool is_list = t->kind == TYPE_LIST;
    spec->type = t->args[t->n_args - 1];
    return compile_term(c, ast->items.at[1], is_list ? type_native(TYPE_INT) : t->args[0],
                        arena_printf(c->rq.arena, "%s(%s)", is_list ? "idx" : "key", spec->name),
                        &step->key);
}

static int co_fn resolve(compiler *c, const ast_term *ast, reference *ret)
{
    if (ast->kind != AST_FIELD &&
        (ast->kind != AST_ELEMENT || ast->items.at[0]->kind == AST_COLUMN))
        return err_set(c->rq.err, ERR_INVALID, "SELECT references must specify a column.");
    if (ast->items.at[0]->kind == AST_COLUMN)
        return resolve_column(c, ast, ret);
    int r = resolve(c, ast->items.at[0], ret);
    if (r < 0)
        return r;
    ret->steps = arena_grow(c->rq.arena, ret->steps, ret->n_steps, sizeof *ret->steps);
    reference_step *step = &ret->steps[ret->n_steps++];
    *step = (reference_step){ret->spec.type};
    c->table = c->references->lets[ret->let].table; /* of the key's marker */
    return ast->kind == AST_FIELD ? resolve_field(c, ast, step, &ret->spec.type)
                                  : resolve_element(c, ast, step, &ret->spec);
}

int co_fn compile_reference(compiler *c, const ast_term *ast, reference_use use, unsigned *ret)
{
    references *all = c->references;
    const table *of_statement = c->table;
    reference one = {.use = use};
    must(all); /* the grammar has references only in transactions */
    int r = resolve(c, ast, &one);
    c->table = of_statement;
    if (r < 0)
        return r;
    all->at = arena_grow(c->rq.arena, all->at, all->n, sizeof *all->at);
    all->at[all->n] = one;
    *ret = all->n++;
    return 0;
}

int co_fn compile_reference_as(compiler *c, const ast_term *ast, const type *type, const char *name,
                               const term **ret)
{
    term *t = term_new(c, TERM_REFERENCE, type, name);
    int r = compile_reference(c, ast, USE_WRITTEN, &t->marker);
    if (r < 0)
        return r;
    const struct type *given = c->references->at[t->marker].spec.type;
    if (!type_holds_values(given, type, c->rq.arena) || type_moves_fields(given, type))
        return err_set(c->rq.err, ERR_INVALID,
                       "Cannot assign %s of type %s to %s of type %s; use CAST in the LET's SELECT",
                       ast_selected_text(ast, c->rq.arena), type_cql_name(c->rq.arena, given), name,
                       type_cql_name(c->rq.arena, type));
    *ret = t;
    return 0;
}
