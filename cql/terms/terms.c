/* Terms: literals, markers, collections and calls, from syntax to a value of a known type. */
#include <stdlib.h>

#include "base/hex.h"
#include "cql/terms/references.h"
#include "cql/terms/term.h"
#include "cql/terms/types.h"
#include "cql/terms/user_functions.h"

term *term_new(compiler *c, term_kind kind, const type *type, const char *name)
{
    term *t = arena_new(c->rq.arena, term);
    t->kind = kind;
    t->type = type;
    t->name = name;
    return t;
}

const term **term_items(compiler *c, term *t, unsigned n)
{
    const term **items = arena_array(c->rq.arena, const term *, n + 1);
    t->items = items;
    t->n_items = n;
    return items;
}

static int term_const(compiler *c, const type *type, const char *name, bytes value,
                      const term **ret)
{
    term *t = term_new(c, TERM_CONST, type, name);
    t->value = value;
    *ret = t;
    return 0;
}

static int compile_marker(compiler *c, const ast_term *ast, const type *type, const char *name,
                          const term **ret)
{
    must(ast->marker < c->n_markers);
    column_spec *m = &c->markers[ast->marker];
    m->keyspace = c->table ? c->table->keyspace : "[batch]";
    m->table = c->table ? c->table->name : "[batch]";
    m->name = ast->value.p ? arena_str(c->rq.arena, ast->value) : name;
    m->type = type;
    term *t = term_new(c, TERM_MARKER, type, name);
    t->marker = ast->marker;
    t->sorts = type_has_order(type);
    *ret = t;
    return 0;
}

static int blob_literal(compiler *c, bytes hex, bytes *ret)
{
    if (hex.n & 1)
        return err_set(c->rq.err, ERR_INVALID, "cannot parse '%.*s' as hex bytes", (int)hex.n,
                       hex.p);
    uint8_t *p = arena_alloc(c->rq.arena, hex.n / 2 + 1);
    for (size_t i = 0; i < hex.n / 2; i++) {
        p[i] = (uint8_t)(hex_digit(hex.p[2 * i]) << 4 | hex_digit(hex.p[2 * i + 1]));
        if (i % 4096 == 0)
            pace_yield(&c->pace, 4096);
    }
    *ret = bytes_of(p, hex.n / 2);
    return 0;
}

static bytes now_value(compiler *c)
{
    return arena_be(c->rq.arena, env_now_us(c->rq.env) / 1000, 8);
}

/* Text stays in the syntax tree. */
static int literal_value(compiler *c, const ast_term *ast, const type *type, const char *name,
                         bytes *ret)
{
    if (!term_literal_fits(ast, type))
        return err_set(c->rq.err, ERR_INVALID, "Invalid %s constant (%s%.*s) for \"%s\" of type %s",
                       term_literal_name(ast), ast->kind == AST_BLOB ? "0x" : "", (int)ast->value.n,
                       ast->value.p, name, type_cql_name(c->rq.arena, type));
    int r = pace_check(&c->pace, &c->rq, ast->value.n);
    if (r < 0)
        return r;
    if (type->kind == TYPE_TIMESTAMP && bytes_eq_str_nocase(ast->value, "now"))
        *ret = now_value(c);
    else if (ast->kind == AST_BLOB)
        r = blob_literal(c, ast->value, ret);
    else if (type->kind == TYPE_TEXT || type->kind == TYPE_ASCII || type->kind == TYPE_CUSTOM)
        *ret = ast->value.n ? ast->value : BYTES_EMPTY;
    else
        r = type_from_text(c->rq.arena,
                           type->kind == TYPE_COUNTER ? type_native(TYPE_BIGINT) : type, ast->value,
                           ret, c->rq.err);
    return r < 0 ? r : type_validate(type, *ret, c->rq.err);
}

static int compile_literal(compiler *c, const ast_term *ast, const type *type, const char *name,
                           const term **ret)
{
    bytes v = BYTES_NULL;
    int r = literal_value(c, ast, type, name, &v);
    return r < 0 ? r : term_const(c, type, name, v, ret);
}

/* ---- collections ---- */

static const type *item_type(const type *type, unsigned i)
{
    return type->args[i % type->n_args];
}

/* An item is a term, or where that is NULL the constant in values. Of constants alone the whole is
 * one itself, and they need no terms. */
static int fold_collection(compiler *c, term *t, bytes *values, const term **ret)
{
    const term **items = (const term **)t->items;
    bool constant = true;
    for (unsigned i = 0; i < t->n_items; i++) {
        bool known = !items[i] || items[i]->kind == TERM_CONST;
        constant &= known;
        if (items[i]) {
            values[i] = items[i]->value;
            t->has_aggregate |= items[i]->has_aggregate;
        }
        if (known && !values[i].p && t->type->kind <= TYPE_SET)
            return err_set(c->rq.err, ERR_INVALID, "null is not supported inside collections");
        if (known && t->type->kind == TYPE_VECTOR && !elements_fit_vector(t->type, values[i]))
            return term_refuse_null_in_vector(c->rq.err);
    }
    if (constant)
        return term_const(c, t->type, t->name,
                          term_collection(c->rq.arena, t->type, values, t->n_items), ret);
    int r = 0;
    for (unsigned i = 0; i < t->n_items && r == 0; i++)
        if (!items[i] && (r = pace_check(&c->pace, &c->rq, 0)) == 0)
            r = term_const(c, item_type(t->type, i), t->name, values[i], &items[i]);
    *ret = t;
    return r;
}

static const char *item_name(compiler *c, const type *type, const char *name, unsigned i)
{
    if (type->kind == TYPE_MAP)
        return arena_printf(c->rq.arena, "%s(%s)", i & 1 ? "value" : "key", name);
    if (type->kind == TYPE_UDT)
        return arena_printf(c->rq.arena, "%s.%s", name, type->fields[i]);
    if (type->kind == TYPE_TUPLE)
        return type->fields ? type->fields[i] : arena_printf(c->rq.arena, "%s[%u]", name, i);
    return arena_printf(c->rq.arena, "value(%s)", name);
}

/* Of the literals with items. */
static const char *const literal_names[] = {
    [AST_LIST] = "list", [AST_SET] = "set", [AST_MAP] = "map", [AST_TUPLE] = "tuple"};

static int check_item(compiler *c, const ast_term *ast, const type *type, const char *name,
                      unsigned i)
{
    const ast_term *item = ast->items.at[i];
    const struct type *wanted = item_type(type, i);
    if (term_is_literal(item) ? term_literal_fits(item, wanted) : term_fits(c, item, wanted))
        return 0;
    return err_set(c->rq.err, ERR_INVALID, "Invalid %s literal for %s: %s%s is not of type %s",
                   type->kind == TYPE_VECTOR ? "vector" : literal_names[ast->kind], name,
                   type_has_fields(type)                ? "component "
                   : type->kind == TYPE_MAP && !(i & 1) ? "key "
                                                        : "value ",
                   type_has_fields(type) ? arena_printf(c->rq.arena, "%u", i)
                                         : ast_term_text(item, c->rq.arena),
                   type_cql_name(c->rq.arena, wanted));
}

static int compile_items(compiler *c, const ast_term *ast, const type *type, const char *name,
                         const term **ret)
{
    term *t = term_new(c, TERM_COLLECTION, type, name);
    uint32_t n = type->kind == TYPE_UDT ? type->n_args : ast->items.n; /* other fields are null */
    const term **items = term_items(c, t, n);
    bytes *values = arena_array(c->rq.arena, bytes, n);
    const char *names[2] = {0}; /* of even and odd items */
    for (uint32_t i = 0; i < ast->items.n; i++) {
        const ast_term *item = ast->items.at[i];
        if (i < 2 || type_has_fields(type))
            names[i & 1] = item_name(c, type, name, i);
        int r = check_item(c, ast, type, name, i);
        if (r == 0 && term_is_literal(item))
            r = literal_value(c, item, item_type(type, i), names[i & 1], &values[i]);
        else if (r == 0)
            r = compile_term(c, item, item_type(type, i), names[i & 1], &items[i]);
        if (r < 0)
            return r;
    }
    return fold_collection(c, t, values, ret);
}

static int wrong_literal(compiler *c, const char *what, const type *type, const char *name)
{
    return err_set(c->rq.err, ERR_INVALID, "Invalid %s literal for %s of type %s", what, name,
                   type_cql_name(c->rq.arena, type));
}

static int compile_list(compiler *c, const ast_term *ast, const type *type, const char *name,
                        const term **ret)
{
    if (type->kind != TYPE_LIST && type->kind != TYPE_VECTOR)
        return wrong_literal(c, "list", type, name);
    if (type->kind == TYPE_VECTOR && ast->items.n != type->dimension)
        return err_set(
            c->rq.err, ERR_INVALID,
            "Invalid vector literal for %s of type %s; expected %u elements, but given %u", name,
            type_cql_name(c->rq.arena, type), type->dimension, ast->items.n);
    return compile_items(c, ast, type, name, ret);
}

static int compile_tuple(compiler *c, const ast_term *ast, const type *type, const char *name,
                         const term **ret)
{
    if (term_is_parenthesized(c, ast, type))
        return compile_term(c, ast->items.at[0], type, name, ret);
    if (!type_has_fields(type))
        return wrong_literal(c, "tuple", type, name);
    if (ast->items.n > type->n_args)
        return err_set(c->rq.err, ERR_INVALID,
                       "Invalid tuple literal for %s: too many elements. Type %s expects %u but "
                       "got %u",
                       name, type_cql_name(c->rq.arena, type), type->n_args, ast->items.n);
    return compile_items(c, ast, type, name, ret);
}

static int compile_udt(compiler *c, const ast_term *ast, const type *type, const char *name,
                       const term **ret)
{
    if (type->kind != TYPE_UDT)
        return wrong_literal(c, "user type", type, name);
    term *t = term_new(c, TERM_COLLECTION, type, name);
    const term **items = term_items(c, t, type->n_args);
    int r = pace_check(&c->pace, &c->rq, type->n_args * sizeof(bytes));
    for (uint32_t i = 0; i < ast->items.n && r == 0; i++) {
        int f = type_find_field(type, ast->names[i].name);
        if (f < 0)
            return err_set(c->rq.err, ERR_INVALID, "Unknown field in value of user defined type %s",
                           type->name);
        r = compile_term(c, ast->items.at[i], type->args[f], item_name(c, type, name, (unsigned)f),
                         &items[f]);
    }
    return r < 0 ? r : fold_collection(c, t, arena_array(c->rq.arena, bytes, type->n_args), ret);
}

/* ---- calls ---- */

/* What a call gives must be one of what it is for. */
static int check_result(compiler *c, const ast_term *ast, const type *from, const type *to,
                        const char *name)
{
    if (c->selecting || type_is_value_compatible(from, to))
        return 0;
    const char *called = ast->kind == AST_FUNCTION
                             ? arena_printf(c->rq.arena, "function system.%.*s",
                                            (int)ast->function->name.n, ast->function->name.p)
                         : ast->op ? arena_printf(c->rq.arena, "operation %c", ast->op)
                                   : ast_term_text(ast, c->rq.arena);
    return err_set(c->rq.err, ERR_INVALID,
                   "Type error: cannot assign result of %s (type %s) to %s (type %s)", called,
                   type_cql_name(c->rq.arena, from), name, type_cql_name(c->rq.arena, to));
}

static const char *argument_name(compiler *c, const char *function, unsigned i)
{
    return c->selecting ? "[selection]"
                        : arena_printf(c->rq.arena, "arg%u(system.%s)", i, function);
}

static int compile_token_call(compiler *c, const ast_term *ast, const term **ret)
{
    const table *t = c->table;
    if (!t || ast->items.n != t->n_partition)
        return err_set(
            c->rq.err, ERR_INVALID,
            "Invalid number of arguments in call to function system.token: %u required but "
            "%u provided",
            t ? t->n_partition : 0, ast->items.n);
    term *out = term_new(c, TERM_TOKEN, token_cql_type(coordinator_info(c->q->c)->partitioner),
                         "partition key token");
    const term **items = term_items(c, out, ast->items.n);
    *ret = out;
    for (uint32_t i = 0; i < ast->items.n; i++) {
        const type *type = t->partition_columns[i].type;
        if (!term_fits(c, ast->items.at[i], type))
            return err_set(c->rq.err, ERR_INVALID,
                           "Type error: %s cannot be passed as argument %u of function "
                           "system.token of type %s",
                           ast_term_text(ast->items.at[i], c->rq.arena), i,
                           type_cql_name(c->rq.arena, type));
        int r = compile_term(c, ast->items.at[i], type, argument_name(c, "token", i), &items[i]);
        if (r < 0)
            return r;
    }
    return 0;
}

int compile_json_source(compiler *c, const ast_term *t, const term **ret)
{
    return compile_term(c, t, type_native(TYPE_TEXT), "[json]", ret);
}

const term *term_of_json(compiler *c, const term *source, const column *col, bool default_unset)
{
    term *t = term_new(c, TERM_JSON_COLUMN, col->type, col->name);
    term_items(c, t, 1)[0] = source;
    t->table = c->table;
    t->column = col;
    t->default_unset = default_unset;
    return t;
}

static int compile_from_json(compiler *c, const ast_term *ast, const type *to, const char *name,
                             const term **ret)
{
    const char *called = arena_str(c->rq.arena, ast->function->name);
    if (c->selecting)
        return err_set(c->rq.err, ERR_INVALID,
                       "%s() cannot be used in the selection clause of a SELECT statement",
                       strchr(called, '_') ? called : "fromJson");
    if (ast->items.n != 1)
        return err_set(c->rq.err, ERR_INVALID,
                       "Invalid number of arguments in call to function %s: 1 required but "
                       "%u provided",
                       called, ast->items.n);
    term *t = term_new(c, TERM_FROM_JSON, to, name);
    *ret = t;
    return compile_term(c, ast->items.at[0], type_native(TYPE_TEXT), argument_name(c, called, 0),
                        term_items(c, t, 1));
}

/* Functions that take or give any type. */
static int compile_special(compiler *c, const ast_term *ast, const type *to, const char *name,
                           const term **ret)
{
    bytes fn = ast->function->name;
    if (term_is_from_json(ast))
        return compile_from_json(c, ast, to, name, ret);
    if (bytes_eq_str(fn, "token")) {
        int r = compile_token_call(c, ast, ret);
        return r < 0 ? r : check_result(c, ast, (*ret)->type, to, name);
    }
    if (c->selecting)
        return compile_selected_part(c, ast, ret);
    return err_set(c->rq.err, ERR_INVALID,
                   "Aggregation function are not supported in the where clause");
}

static int compile_call(compiler *c, const ast_term *ast, const type *to, const char *name,
                        const term **ret)
{
    const function *f;
    if (term_is_user_call(c, ast))
        return compile_user_call(c, ast, to, ret);
    int r = ast->kind == AST_FUNCTION ? resolve_name(c, ast) : 0;
    if (r == 0 && term_is_special(ast))
        return compile_special(c, ast, to, name, ret);
    if (r == 0)
        r = resolve_function(c, ast, c->selecting ? NULL : to, &f);
    if (r == 0)
        r = check_result(c, ast, f->returns, to, name);
    if (r < 0)
        return r;
    term *t = term_new(c, TERM_CALL, c->selecting ? f->returns : to, name);
    const term **items = term_items(c, t, f->n_args);
    t->function = f;
    *ret = t;
    for (unsigned i = 0; i < f->n_args && r == 0; i++) {
        r = compile_term(c, ast->items.at[i], f->types[i], argument_name(c, f->name, i), &items[i]);
        if (r == 0)
            t->has_aggregate |= items[i]->has_aggregate;
    }
    return r;
}

/* (type) term. In a SELECT clause that is the type of the result, too. */
static int compile_hinted(compiler *c, const ast_term *ast, const type *to, const char *name,
                          const term **ret)
{
    const type *hint;
    const ast_term *inner = ast->items.at[0];
    int r = compile_type(c, ast->type, &hint);
    if (r < 0)
        return r;
    if (!term_fits(c, inner, hint))
        return err_set(c->rq.err, ERR_INVALID, "Cannot cast value %s to type %s",
                       ast_term_text(inner, c->rq.arena), type_cql_name(c->rq.arena, hint));
    if (!type_is_value_compatible(hint, to))
        return err_set(c->rq.err, ERR_INVALID, "Cannot assign value %s to %s of type %s",
                       ast_term_text(ast, c->rq.arena), name, type_cql_name(c->rq.arena, to));
    r = compile_term(c, inner, c->selecting ? hint : to, name, ret);
    if (r == 0 && c->selecting) {
        term *t = arena_new(c->rq.arena, term);
        *t = **ret;
        t->type = hint;
        *ret = t;
    }
    return r;
}

int compile_term(compiler *c, const ast_term *ast, const type *type, const char *name,
                 const term **ret)
{
    if (term_is_literal(ast))
        return compile_literal(c, ast, type, name, ret);
    int r = pace_check(&c->pace, &c->rq, ast->raw.n + type->n_args);
    if (r < 0)
        return r;
    switch (ast->kind) {
    case AST_NULL:
        if (type->kind == TYPE_COUNTER)
            return err_set(c->rq.err, ERR_INVALID,
                           "Invalid null value for counter increment/decrement");
        return term_const(c, type, name, BYTES_NULL, ret);
    case AST_MARKER:
        return compile_marker(c, ast, type, name, ret);
    case AST_LIST:
        return compile_list(c, ast, type, name, ret);
    case AST_SET:
        return type->kind == TYPE_SET ? compile_items(c, ast, type, name, ret)
                                      : wrong_literal(c, "set", type, name);
    case AST_MAP:
        if (type->kind == TYPE_MAP || (type->kind == TYPE_SET && ast->items.n == 0))
            return compile_items(c, ast, type, name, ret);
        return wrong_literal(c, ast->items.n ? "map" : "set", type, name);
    case AST_TUPLE:
        return compile_tuple(c, ast, type, name, ret);
    case AST_UDT:
        if (type->kind == TYPE_MAP && c->selecting)
            return compile_items(c, term_as_map(c, ast), type, name, ret);
        return compile_udt(c, ast, type, name, ret);
    case AST_FUNCTION:
    case AST_OPERATION:
    case AST_NEGATE:
    case AST_CAST:
        return compile_call(c, ast, type, name, ret);
    case AST_TYPE_HINT:
        return compile_hinted(c, ast, type, name, ret);
    default:
        return c->selecting ? compile_selected_part(c, ast, ret)
                            : compile_reference_as(c, ast, type, name, ret);
    }
}

int compile_int_term(compiler *c, const ast_term *t, type_kind kind, const char *name,
                     const term **ret)
{
    *ret = NULL;
    return t ? compile_term(c, t, type_native(kind), name, ret) : 0;
}
