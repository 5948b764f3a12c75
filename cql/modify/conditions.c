/* IF: conditions on columns, elements and fields, analysed and judged. */
#include "cql/modify/cas.h"

/* ---- analysis ---- */

static int element_type(compiler *c, const ast_condition *ast, condition *out)
{
    const column *col = out->column;
    const type *t = col->type;
    if (!type_is_collection(t))
        return err_set(c->rq.err, ERR_INVALID,
                       "Invalid element access syntax for non-collection column %s", col->name);
    if (t->kind == TYPE_SET)
        return err_set(c->rq.err, ERR_INVALID, "Invalid element access syntax for set column %s",
                       col->name);
    bool list = t->kind == TYPE_LIST;
    out->type = t->args[list ? 0 : 1];
    return compile_term(c, ast->key, list ? type_native(TYPE_INT) : t->args[0],
                        arena_printf(c->rq.arena, list ? "idx(%s)" : "key(%s)", col->name),
                        &out->key);
}

static int field_type(compiler *c, const ast_condition *ast, condition *out)
{
    const type *t = out->column->type;
    bytes name = ast->field.name;
    if (t->kind != TYPE_UDT)
        return err_set(c->rq.err, ERR_INVALID, "Invalid field access syntax for non-UDT column %s",
                       out->column->name);
    int at = type_find_field(t, name);
    if (at < 0)
        return err_set(c->rq.err, ERR_INVALID, "Unknown field %.*s for column %s", (int)name.n,
                       name.p, out->column->name);
    out->has_field = true;
    out->field = (unsigned)at;
    out->type = t->args[at];
    return 0;
}

/* CONTAINS asks for an element, or a key. */
static int contained_type(compiler *c, const ast_condition *ast, const condition *out,
                          const type **ret)
{
    const type *t = out->type;
    bool key = ast->op == AST_CONTAINS_KEY;
    if (key && t->kind != TYPE_MAP)
        return err_set(c->rq.err, ERR_INVALID, "Cannot use CONTAINS KEY on non-map column %s",
                       out->column->name);
    if (!type_is_collection(t))
        return err_set(c->rq.err, ERR_INVALID, "Cannot use CONTAINS on non-collection column %s",
                       out->column->name);
    *ret = t->args[key ? 0 : t->n_args - 1];
    return 0;
}

static int condition_values(compiler *c, const ast_condition *ast, condition *out)
{
    const char *name = out->column->name;
    const type *type = out->type;
    if (ast->op == AST_CONTAINS || ast->op == AST_CONTAINS_KEY) {
        int r = contained_type(c, ast, out, &type);
        if (r < 0)
            return r;
        name = arena_printf(c->rq.arena, "%s(%s)", ast->op == AST_CONTAINS ? "value" : "key", name);
    }
    if (out->key)
        name = arena_printf(c->rq.arena, "value(%s)", name);
    else if (out->has_field)
        name = arena_printf(c->rq.arena, "%s.%s", name, out->column->type->fields[out->field]);
    if (ast->op == AST_IN && ast->value)
        return compile_term(c, ast->value, type_list(c->rq.arena, out->type, true),
                            arena_printf(c->rq.arena, "in(%s)", name), &out->list);
    out->n_values = ast->op == AST_IN ? ast->values.n : 1;
    const term **values = arena_array(c->rq.arena, const term *, out->n_values + 1);
    out->values = values;
    for (unsigned i = 0; i < out->n_values; i++) {
        const ast_term *t = ast->op == AST_IN ? ast->values.at[i] : ast->value;
        int r = compile_term(c, t, type, name, &values[i]);
        if (r < 0)
            return r;
    }
    return 0;
}

static int compile_condition(compiler *c, const ast_condition *ast, modify_plan *p, condition *out)
{
    int r = compile_column(c, &ast->column, &out->column);
    if (r < 0)
        return r;
    const column *col = out->column;
    if (col->kind == COLUMN_PARTITION || col->kind == COLUMN_CLUSTERING)
        return err_set(c->rq.err, ERR_INVALID, "PRIMARY KEY column '%s' cannot have IF conditions",
                       col->name);
    if (col->kind == COLUMN_STATIC)
        p->if_statics = true;
    else
        p->if_regulars = true;
    out->op = ast->op;
    out->type = col->type;
    if (ast->key)
        r = element_type(c, ast, out);
    else if (ast->field.name.p)
        r = field_type(c, ast, out);
    bool slice = ast->op >= AST_LT && ast->op <= AST_GE;
    if (r == 0 && slice && out->type->kind == TYPE_DURATION)
        r = err_set(c->rq.err, ERR_INVALID,
                    "Slice conditions ( %s ) are not supported on durations",
                    ast_operator_text(ast->op));
    else if (r == 0 && slice && unordered_type(out->type))
        r = err_set(c->rq.err, ERR_INVALID, "Slice conditions are not supported on %s",
                    unordered_type(out->type));
    return r < 0 ? r : condition_values(c, ast, out);
}

int compile_conditions(compiler *c, const ast_conditions *ast, bool exists, modify_plan *p)
{
    if (!exists && !ast->n)
        return 0;
    if (table_is_counter(c->table))
        return err_set(c->rq.err, ERR_INVALID,
                       "Conditional updates are not supported on counter tables");
    if (p->timestamp)
        return err_set(c->rq.err, ERR_INVALID,
                       "Cannot provide custom timestamp for conditional updates");
    p->condition = exists ? IF_EXISTS : IF_COLUMNS;
    condition *all = arena_array(c->rq.arena, condition, ast->n + 1);
    p->conditions = all;
    p->n_conditions = ast->n;
    for (uint32_t i = 0; i < ast->n; i++) {
        int r = compile_condition(c, &ast->at[i], p, &all[i]);
        if (r < 0)
            return r;
    }
    return 0;
}

/* ---- judgement ---- */

static int unset(exec *x)
{
    return err_set(x->rq.err, ERR_INVALID, "Invalid 'unset' value in condition");
}

static int list_index(const condition *c, exec *x, int64_t *ret)
{
    int r = term_int(c->key, x, INT64_MIN, ret);
    if (r < 0)
        return r;
    if (*ret == INT64_MIN)
        return err_set(x->rq.err, ERR_INVALID, "Invalid null value for list element access");
    if (*ret < 0)
        return err_set(x->rq.err, ERR_INVALID, "Invalid negative list index %lld", (long long)*ret);
    return 0;
}

static int present_value(const condition *c, exec *x, const row_values *v, bytes *ret)
{
    const type *t = c->column->type;
    bytes whole = row_values_value(v, c->column), key;
    int64_t index;
    *ret = whole;
    if (!c->has_field && !c->key)
        return 0;
    element_index *all = row_values_elements(v, t, whole);
    if (c->has_field) {
        *ret = element_index_at(all, c->field);
        return 0;
    }
    if (t->kind == TYPE_LIST) {
        int r = list_index(c, x, &index);
        *ret = r < 0 ? BYTES_NULL : element_index_at(all, (uint64_t)index);
        return r;
    }
    int r = term_value(c->key, x, &key);
    if (r < 0)
        return r;
    if (bytes_is_unset(key))
        return unset(x);
    if (!key.p)
        return err_set(x->rq.err, ERR_INVALID, "Invalid null value for map element access");
    *ret = element_index_get(all, key);
    return 0;
}

/* A collection of cells without elements is no different from none. */
static bool means_absent(const condition *c, bytes v)
{
    bool whole = !c->key && !c->has_field && type_is_multicell(c->type);
    return whole && type_is_collection(c->type) && v.n == 4 && get_be32(v.p) == 0;
}

static const char *absent_name(const condition *c, bytes v)
{
    static const char *const empty[] = {
        [TYPE_LIST] = "an empty list", [TYPE_MAP] = "an empty map", [TYPE_SET] = "an empty set"};
    return v.p ? empty[c->type->kind] : "null";
}

/* The value that a condition is about, and its row. */
typedef struct subject {
    const row_values *row;
    bytes value;
} subject;

/* IN: is it this one of the list? */
static int compare_condition(const condition *c, exec *x, const subject *s, bytes want, bool *ret)
{
    bytes have = s->value;
    ast_operator op = c->op == AST_IN ? AST_EQ : c->op;
    bool contains = op == AST_CONTAINS || op == AST_CONTAINS_KEY;
    int r = pace_check(&x->pace, &x->rq, want.n + (contains ? 0 : have.n));
    if (r < 0)
        return r;
    if (!want.p || (!contains && means_absent(c, want))) {
        *ret = op == AST_EQ ? !have.p : have.p != NULL;
        if (op != AST_EQ && op != AST_NE)
            return err_set(x->rq.err, ERR_INVALID, "Invalid comparison with %s for operator \"%s\"",
                           absent_name(c, want), ast_operator_text(op));
        return 0;
    }
    if (!have.p) { /* neither less nor greater than anything, an absent collection too */
        *ret = op == AST_NE;
        return 0;
    }
    if (contains) {
        *ret = element_index_contains(row_values_elements(s->row, c->type, have),
                                      op == AST_CONTAINS_KEY, want);
        return 0;
    }
    *ret = operator_holds(op, type_compare(c->type, have, want));
    return 0;
}

static int in_list(const condition *c, exec *x, const subject *s, bool *ret)
{
    bytes list, *items;
    unsigned n;
    int r = term_list(c->list, x, &list, &n, &items);
    if (r < 0)
        return r;
    if (bytes_is_unset(list))
        return unset(x);
    if (!list.p)
        return err_set(x->rq.err, ERR_INVALID, "Invalid null list in IN condition");
    *ret = false;
    for (unsigned i = 0; i < n && !*ret && r == 0; i++)
        r = compare_condition(c, x, s, items[i], ret);
    return r;
}

static int condition_holds(const condition *c, exec *x, const row_values *v, bool *ret)
{
    subject s = {.row = v};
    bytes want;
    *ret = false;
    int r = present_value(c, x, v, &s.value);
    if (r < 0 || c->list)
        return r < 0 ? r : in_list(c, x, &s, ret);
    for (unsigned i = 0; i < c->n_values && !*ret; i++) {
        if ((r = term_value(c->values[i], x, &want)) < 0)
            return r;
        if (bytes_is_unset(want) && c->op == AST_IN)
            continue;
        if (bytes_is_unset(want))
            return unset(x);
        r = compare_condition(c, x, &s, want, ret);
        if (r < 0)
            return r;
    }
    return 0;
}

int conditions_hold(const modify_plan *p, exec *x, const row_values *v, bool *ret)
{
    *ret = true;
    for (unsigned i = 0; i < p->n_conditions && *ret; i++) {
        int r = condition_holds(&p->conditions[i], x, v, ret);
        if (r < 0)
            return r;
    }
    return 0;
}
