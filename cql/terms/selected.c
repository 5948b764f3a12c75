/* What only a SELECT clause may say: columns, parts of them, when they were written, and functions
 * over all rows; and the types that terms have by themselves. */
#include "cql/terms/cdc_columns.h"
#include "cql/terms/numbers.h"
#include "cql/terms/term.h"
#include "cql/terms/types.h"
#include "cql/terms/user_functions.h"

const term *term_of_column(compiler *c, const column *col)
{
    term *t = term_new(c, TERM_COLUMN, col->type, col->name);
    t->column = col;
    return t;
}

static bool takes_its_type(const ast_term *t)
{
    if (t->kind == AST_TUPLE && t->items.n == 1) /* mere parentheses */
        return takes_its_type(t->items.at[0]);
    return t->kind <= AST_UDT;
}

int co_fn compile_selected(compiler *c, const ast_term *t, const type *wanted, const term **ret)
{
    const type *type = term_type(c, t);
    if (!type)
        type = wanted ? wanted : term_preferred_type(c, t);
    if (!type && !takes_its_type(t))
        type = type_native(TYPE_BLOB); /* it is wrong, and says why */
    if (type)
        return compile_term(c, t, type, "[selection]", ret);
    return err_set(c->rq.err, ERR_INVALID,
                   "Cannot infer type for term %s in selection clause (try using a cast to force a "
                   "type)",
                   ast_term_text(t, c->rq.arena));
}

static bool co_fn casts_to_its_type(compiler *c, const ast_term *t)
{
    const type *to, *from = t->kind == AST_CAST ? term_type(c, t->items.at[0]) : NULL;
    return from && from->kind <= TYPE_DURATION && compile_type(c, t->type, &to) == 0 &&
           type_equal(from, to);
}

/* count_rows() is count(*) and cast_as_int(x) is CAST(x AS int), also in the name of the column. */
static const ast_term *as_syntax(compiler *c, const ast_term *t)
{
    if (t->kind != AST_FUNCTION || !term_names_native(t))
        return t;
    const type *to = t->items.n == 1 ? function_cast_target(t->function->name) : NULL;
    if (!to && (t->items.n || aggregate_find(t->function->name) != AGG_COUNT_ROWS))
        return t;
    ast_term *copy = arena_new(c->rq.arena, ast_term);
    *copy = (ast_term){.kind = to ? AST_CAST : AST_COUNT_ROWS, .raw = t->raw, .items = t->items};
    if (to) {
        ast_type *named = arena_new(c->rq.arena, ast_type);
        named->name = named->raw = bytes_str(type_cql_name(c->rq.arena, to));
        copy->type = named;
    }
    return copy;
}

const ast_term *co_fn selected_without_casts(compiler *c, const ast_term *t)
{
    const ast_term **items = arena_array(c->rq.arena, const ast_term *, t->items.n + 1);
    bool changed = false;
    pace_yield(&c->pace, 0);
    for (uint32_t i = 0; i < t->items.n; i++) {
        const ast_term *item = t->items.at[i];
        items[i] = item ? selected_without_casts(c, item) : NULL;
        changed |= items[i] != item;
    }
    if (changed) {
        ast_term *copy = arena_new(c->rq.arena, ast_term);
        *copy = *t;
        copy->items.at = items;
        t = copy;
    }
    return casts_to_its_type(c, t) ? t->items.at[0] : as_syntax(c, user_call_named(c, t));
}

/* ---- when a column was written ---- */

bool selected_is_multicell(const term *t)
{
    return t->kind == TERM_SLICE ? selected_is_multicell(t->items[0])
                                 : t->kind == TERM_COLUMN && type_is_multicell(t->type);
}

/* The column that a term is a part of; the term itself if it is no part. */
static const ast_term *whole_of(const ast_term *t)
{
    while (t->kind == AST_FIELD || t->kind == AST_ELEMENT || t->kind == AST_SLICE)
        t = t->items.at[0];
    return t;
}

/* Several cells have a list of times. */
static const type *co_fn type_of_cell_info(compiler *c, const ast_term *t)
{
    const type *one = type_native(t->kind == AST_TTL ? TYPE_INT : TYPE_BIGINT);
    const ast_term *of = t->items.at[0];
    while (of->kind == AST_SLICE)
        of = of->items.at[0];
    const type *whole = of->kind == AST_COLUMN ? term_type(c, of) : NULL;
    bool several = whole && type_is_multicell(whole) && t->kind != AST_MAXWRITETIME;
    return several ? type_list(c->rq.arena, one, true) : one;
}

static int co_fn compile_cell_info(compiler *c, const ast_term *t, const term **ret)
{
    static const struct {
        const char *name;
        term_kind kind;
    } all[] = {
        [AST_WRITETIME] = {"writetime", TERM_WRITETIME},
        [AST_MAXWRITETIME] = {"maxwritetime", TERM_MAXWRITETIME},
        [AST_TTL] = {"ttl", TERM_TTL},
    };
    const char *name = all[t->kind].name;
    const ast_term *whole = whole_of(t->items.at[0]);
    const column *col;
    if (whole->kind != AST_COLUMN)
        return err_set(c->rq.err, ERR_INVALID,
                       "Cannot use selection function %s on %s: it takes a column, or an element, "
                       "slice or field of a column",
                       name, ast_term_text(t->items.at[0], c->rq.arena));
    int r = compile_column(c, &(ast_ident){whole->value, whole->raw}, &col);
    if (r < 0)
        return r;
    if (col->kind == COLUMN_PARTITION || col->kind == COLUMN_CLUSTERING)
        return err_set(c->rq.err, ERR_INVALID,
                       "Cannot use selection function %s on PRIMARY KEY part %s", name, col->name);
    term *out = term_new(c, all[t->kind].kind, type_of_cell_info(c, t), name);
    *ret = out;
    return compile_selected_part(c, t->items.at[0], term_items(c, out, 1));
}

/* ---- parts of values ---- */

static int compile_field(compiler *c, const ast_term *t, const term *of, term *out)
{
    int field = type_find_field(of->type, t->value);
    const char *text = ast_term_text(t->items.at[0], c->rq.arena);
    if (of->type->kind != TYPE_UDT)
        return err_set(c->rq.err, ERR_INVALID,
                       "Invalid field selection: %s of type %s is not a user type", text,
                       type_cql_name(c->rq.arena, of->type));
    if (field < 0)
        return err_set(c->rq.err, ERR_INVALID, "%s of type %s has no field %.*s", text,
                       type_cql_name(c->rq.arena, of->type), (int)t->value.n, t->value.p);
    out->field = (unsigned)field;
    out->type = of->type->args[field];
    return 0;
}

static int check_collection(compiler *c, const ast_term *t, const type *of, bool slice)
{
    if (of->kind == TYPE_MAP || of->kind == TYPE_SET)
        return 0;
    const char *text = ast_term_text(t->items.at[0], c->rq.arena);
    const char *type = type_cql_name(c->rq.arena, of);
    if (of->kind == TYPE_LIST)
        return err_set(c->rq.err, ERR_INVALID,
                       "%s selection is only allowed on sets and maps, but %s is a list",
                       slice ? "Slice" : "Element", text);
    return err_set(c->rq.err, ERR_INVALID,
                   slice ? "Invalid slice selection: %s of type %s is not a collection"
                         : "Invalid element selection: %s is of type %s is not a collection",
                   text, type);
}

/* of[key], of[from..to]. What stands in brackets is no part of the row. */
static int co_fn compile_keys(compiler *c, const ast_term *t, const type *of, const term **items)
{
    const char *name = arena_printf(c->rq.arena, "%s(%s)", of->kind == TYPE_MAP ? "key" : "value",
                                    ast_term_text(t->items.at[0], c->rq.arena));
    int r = check_collection(c, t, of, t->kind == AST_SLICE);
    c->selecting = false;
    for (uint32_t i = 1; i < t->items.n && r == 0; i++)
        if (t->items.at[i])
            r = compile_term(c, t->items.at[i], of->args[0], name, &items[i]);
    c->selecting = true;
    return r;
}

static int co_fn compile_part(compiler *c, const ast_term *t, const term **ret)
{
    term_kind kind = t->kind == AST_FIELD     ? TERM_FIELD
                     : t->kind == AST_ELEMENT ? TERM_ELEMENT
                                              : TERM_SLICE;
    term *out = term_new(c, kind, NULL, "[selection]");
    const term **items = term_items(c, out, t->items.n);
    int r = compile_selected(c, t->items.at[0], NULL, &items[0]);
    if (r < 0)
        return r;
    const type *of = items[0]->type;
    out->has_aggregate = items[0]->has_aggregate;
    *ret = out;
    if (kind == TERM_FIELD)
        return compile_field(c, t, items[0], out);
    out->type = kind == TERM_SLICE ? of : of->n_args ? of->args[of->n_args - 1] : of;
    return compile_keys(c, t, of, items);
}

/* ---- functions over rows ---- */

static const type *aggregate_type(aggregate_kind kind, const type *of)
{
    return kind == AGG_COUNT ? type_native(TYPE_BIGINT) : of;
}

static int co_fn compile_aggregate(compiler *c, const ast_term *t, aggregate_kind kind, term *out)
{
    bytes name = t->function->name;
    if (kind == AGG_COUNT_ROWS)
        return err_set(c->rq.err, ERR_INVALID,
                       "Invalid number of arguments in call to function system.count_rows: 0 "
                       "required but %u provided",
                       t->items.n);
    if (t->items.n != 1)
        return err_set(c->rq.err, ERR_INVALID,
                       "Invalid call to function %.*s, none of its type signatures match: it takes "
                       "one argument",
                       (int)name.n, name.p);
    int r = compile_selected(c, t->items.at[0], NULL, term_items(c, out, 1));
    if (r < 0)
        return r;
    const type *of = out->items[0]->type;
    if (out->items[0]->has_aggregate)
        return err_set(c->rq.err, ERR_INVALID,
                       "aggregate functions cannot be used as arguments of aggregate functions");
    if ((kind == AGG_SUM || kind == AGG_AVG) && !number_is(of->kind))
        return err_set(c->rq.err, ERR_INVALID,
                       "Invalid call to function %.*s, none of its type signatures match (argument "
                       "of type %s)",
                       (int)name.n, name.p, type_cql_name(c->rq.arena, of));
    out->type = aggregate_type(kind, of);
    return 0;
}

static int co_fn compile_over_rows(compiler *c, const ast_term *t, const term **ret)
{
    aggregate_kind kind =
        t->kind == AST_COUNT_ROWS ? AGG_COUNT_ROWS : aggregate_find(t->function->name);
    term *out = term_new(c, TERM_AGGREGATE, type_native(TYPE_BIGINT), "[selection]");
    *ret = out;
    int r = t->kind == AST_COUNT_ROWS ? 0 : compile_aggregate(c, t, kind, out);
    out->aggregate = kind;
    out->slot = c->n_aggregates++;
    out->has_aggregate = true;
    return r;
}

int co_fn compile_selected_part(compiler *c, const ast_term *t, const term **ret)
{
    const column *col;
    int r;
    switch (t->kind) {
    case AST_COLUMN:
        if ((*ret = cdc_selector(c, t->value)))
            return 0;
        r = compile_column(c, &(ast_ident){t->value, t->raw}, &col);
        if (r == 0)
            *ret = term_of_column(c, col);
        return r;
    case AST_WRITETIME:
    case AST_MAXWRITETIME:
    case AST_TTL:
        return compile_cell_info(c, t, ret);
    case AST_FIELD:
    case AST_ELEMENT:
    case AST_SLICE:
        return compile_part(c, t, ret);
    default:
        return compile_over_rows(c, t, ret);
    }
}

/* ---- types ---- */

static const type *co_fn type_of_first(compiler *c, const ast_terms *items)
{
    const type *type = NULL;
    for (uint32_t i = 0; i < items->n && !type; i++)
        type = term_type(c, items->at[i]);
    return type;
}

/* Of one item in parentheses it is the item's. */
static const type *co_fn type_of_tuple(compiler *c, const ast_terms *items)
{
    if (items->n > UINT16_MAX) /* no type has so many parts */
        return NULL;
    const type **types = arena_array(c->rq.arena, const type *, items->n);
    for (uint32_t i = 0; i < items->n; i++) {
        types[i] = term_type(c, items->at[i]);
        if (!types[i])
            types[i] = term_preferred_type(c, items->at[i]);
        if (!types[i])
            return NULL;
    }
    return items->n == 1 ? types[0] : type_tuple(c->rq.arena, types, items->n);
}

static const type *co_fn type_of_part(compiler *c, const ast_term *t)
{
    const type *of = term_type(c, t->items.at[0]);
    int field = of && t->kind == AST_FIELD ? type_find_field(of, t->value) : 0;
    if (!of || field < 0)
        return NULL;
    if (t->kind == AST_FIELD)
        return of->args[field];
    return t->kind == AST_SLICE || !of->n_args ? of : of->args[of->n_args - 1];
}

static const type *co_fn type_of_call(compiler *c, const ast_term *t)
{
    const function *f;
    if (term_is_user_call(c, t))
        return user_call_type(c, t);
    if (!term_is_special(t))
        return resolve_function(c, t, NULL, &f) == 0 ? f->returns : NULL;
    bytes name = t->function->name;
    if (bytes_eq_str(name, "token"))
        return token_cql_type(coordinator_info(c->q->c)->partitioner);
    if (term_is_from_json(t))
        return NULL;
    return t->items.n == 1 ? aggregate_type(aggregate_find(name), type_of_tuple(c, &t->items))
                           : NULL;
}

static const type *co_fn find_type(compiler *c, const ast_term *t)
{
    const column *col;
    const type *type;
    const term *of_cdc;
    switch (t->kind) {
    case AST_COLUMN:
        if ((of_cdc = cdc_selector(c, t->value)))
            return of_cdc->type;
        return compile_column(c, &(ast_ident){t->value, t->raw}, &col) < 0 ? NULL : col->type;
    case AST_TYPE_HINT:
    case AST_CAST:
        return compile_type(c, t->type, &type) < 0 ? NULL : type;
    case AST_COUNT_ROWS:
        return type_native(TYPE_BIGINT);
    case AST_WRITETIME:
    case AST_MAXWRITETIME:
    case AST_TTL:
        return type_of_cell_info(c, t);
    case AST_FIELD:
    case AST_ELEMENT:
    case AST_SLICE:
        return type_of_part(c, t);
    case AST_TUPLE:
        return type_of_tuple(c, &t->items);
    case AST_LIST:
    case AST_SET:
        type = type_of_first(c, &t->items);
        return !type                 ? NULL
               : t->kind == AST_LIST ? type_list(c->rq.arena, type, true)
                                     : type_set(c->rq.arena, type, true);
    default:
        return term_is_call(t) ? type_of_call(c, t) : NULL;
    }
}

/* What is wrong with the term is told when it is compiled. */
const type *co_fn term_type(compiler *c, const ast_term *t)
{
    err_info *err = c->rq.err;
    pace_yield(&c->pace, t->raw.n);
    c->rq.err = NULL;
    const type *type = find_type(c, t);
    c->rq.err = err;
    return type;
}

static bool is_of_a_row(const term *t)
{
    bool found = t->column != NULL;
    for (unsigned i = 0; i < t->n_items && !found; i++)
        found = t->items[i] && is_of_a_row(t->items[i]);
    return found;
}

static const term *first_of(compiler *c, const term *t)
{
    term *out = term_new(c, TERM_AGGREGATE, t->type, t->name);
    term_items(c, out, 1)[0] = t;
    out->aggregate = AGG_FIRST;
    out->slot = c->n_aggregates++;
    out->has_aggregate = true;
    return out;
}

const term *selected_with_firsts(compiler *c, const term *t)
{
    if (!t->has_aggregate || t->kind == TERM_AGGREGATE)
        return t;
    term *out = arena_new(c->rq.arena, term);
    *out = *t;
    const term **items = term_items(c, out, t->n_items);
    for (unsigned i = 0; i < t->n_items; i++) {
        const term *item = t->items[i];
        if (item)
            items[i] = !item->has_aggregate && is_of_a_row(item) ? first_of(c, item)
                                                                 : selected_with_firsts(c, item);
    }
    return out;
}
