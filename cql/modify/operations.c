/* What UPDATE sets and DELETE names, as operations on columns. */
#include "cql/modify/modify.h"
#include "cql/terms/numbers.h"

operation *modify_add_operation(modify_plan *p, op_kind kind, const column *col)
{
    operation *op = (operation *)&p->ops[p->n_ops];
    op->turn = p->n_ops++;
    op->kind = kind;
    op->column = col;
    p->reads |= kind == OP_LIST_PUT || kind == OP_LIST_DELETE || kind == OP_LIST_DISCARD;
    p->extends |= kind == OP_PLUS || kind == OP_MINUS || kind == OP_PREPEND ||
                  (kind == OP_ADD && col->type->kind == TYPE_LIST);
    if (col->kind == COLUMN_STATIC)
        p->n_static_ops++;
    else
        p->n_regular_ops++;
    return op;
}

static int no_multicell(compiler *c, const ast_assignment *as, const column *col)
{
    const char *op = as->kind == AST_SET_SUBTRACT ? "-" : "+";
    const char *value = ast_term_text(as->value, c->rq.arena);
    if (type_is_collection(col->type))
        return err_set(c->rq.err, ERR_INVALID,
                       "Invalid operation (%s = %s %s %s) for frozen collection column %s",
                       col->name, col->name, op, value, col->name);
    return err_set(c->rq.err, ERR_INVALID,
                   "Invalid operation (%s = %s %s %s) for non counter column %s", col->name,
                   col->name, op, value, col->name);
}

static int co_fn compile_count(compiler *c, const ast_assignment *as, const column *col,
                               modify_plan *p)
{
    if (as->kind == AST_SET_PREPEND)
        return err_set(c->rq.err, ERR_INVALID,
                       "Invalid operation (%s = %s + %s) for non list column %s", col->name,
                       ast_term_text(as->value, c->rq.arena), col->name, col->name);
    op_kind kind = as->kind == AST_SET_SUBTRACT ? OP_COUNT_DOWN : OP_COUNT_UP;
    return compile_term(c, as->value, col->type, col->name,
                        &modify_add_operation(p, kind, col)->value);
}

/* Of a number or a text. Only a statement with conditions, or in a transaction, knows the value
 * that it changes. */
static int co_fn compile_increment(compiler *c, const ast_assignment *as, const column *col,
                                   modify_plan *p)
{
    type_kind k = col->type->kind;
    bool is_text = k == TYPE_TEXT || k == TYPE_ASCII, adds = as->kind != AST_SET_SUBTRACT;
    if (as->kind == AST_SET_PREPEND || (!number_is(k) && !adds))
        return no_multicell(c, as, col);
    if (!number_is(k) && !is_text)
        return err_set(c->rq.err, ERR_INVALID,
                       "Invalid operation (%s = %s + %s) for non-numeric and non-text type %s",
                       col->name, col->name, ast_term_text(as->value, c->rq.arena), col->name);
    return compile_term(c, as->value, col->type, col->name,
                        &modify_add_operation(p, adds ? OP_PLUS : OP_MINUS, col)->value);
}

/* column = column + value and its relatives. */
static int co_fn compile_arithmetic(compiler *c, const ast_assignment *as, const column *col,
                                    bool conditional, modify_plan *p)
{
    const type *t = col->type;
    if (!bytes_eq(as->other.name, as->column.name))
        return err_set(c->rq.err, ERR_SYNTAX,
                       "Only expressions of the form X = X %s<value> are supported.",
                       as->kind == AST_SET_SUBTRACT ? "-" : "+");
    if (t->kind == TYPE_COUNTER)
        return compile_count(c, as, col, p);
    if (!type_is_collection(t) && conditional)
        return compile_increment(c, as, col, p);
    if (!type_is_collection(t) || !type_is_multicell(t))
        return no_multicell(c, as, col);
    if (as->kind == AST_SET_PREPEND && t->kind != TYPE_LIST)
        return no_multicell(c, as, col);
    op_kind kind = as->kind == AST_SET_PREPEND    ? OP_PREPEND
                   : as->kind == AST_SET_SUBTRACT ? OP_REMOVE
                                                  : OP_ADD;
    const type *value = t;
    if (kind == OP_REMOVE && t->kind == TYPE_LIST)
        kind = OP_LIST_DISCARD;
    if (kind == OP_REMOVE && t->kind == TYPE_MAP)
        value = type_set(c->rq.arena, t->args[0], true);
    return compile_term(c, as->value, value, col->name, &modify_add_operation(p, kind, col)->value);
}

static int assigned_field(compiler *c, const column *col, bytes field, unsigned *ret)
{
    const type *t = col->type;
    if (t->kind != TYPE_UDT || !type_is_multicell(t))
        return err_set(c->rq.err, ERR_INVALID,
                       "Invalid operation for column %s: it is not a non-frozen user type",
                       col->name);
    int at = type_find_field(t, field);
    *ret = (unsigned)at;
    if (at >= 0)
        return 0;
    return err_set(c->rq.err, ERR_INVALID, "UDT column %s does not have a field named %.*s",
                   col->name, (int)field.n, field.p);
}

static int check_assigned_element(compiler *c, const column *col, bool deleting)
{
    const type *t = col->type;
    if (!type_is_multicell(t))
        return err_set(c->rq.err, ERR_INVALID,
                       "Invalid element operation for frozen collection column %s", col->name);
    if (t->kind == TYPE_SET && !deleting)
        return err_set(c->rq.err, ERR_INVALID, "Invalid operation for set column %s", col->name);
    return 0;
}

/* What stands in brackets: an index of a list, else a key. */
static int co_fn compile_key(compiler *c, const ast_term *key, const column *col, const term **ret)
{
    type_kind kind = col->type->kind;
    const char *name = kind == TYPE_LIST ? "idx" : kind == TYPE_SET ? "value" : "key";
    return compile_term(c, key, kind == TYPE_LIST ? type_native(TYPE_INT) : col->type->args[0],
                        arena_printf(c->rq.arena, "%s(%s)", name, col->name), ret);
}

int co_fn compile_assignment(compiler *c, const ast_assignment *as, bool conditional,
                             modify_plan *p)
{
    const column *col;
    unsigned field;
    int r = compile_column(c, &as->column, &col);
    if (r < 0)
        return r;
    if (col->kind == COLUMN_PARTITION || col->kind == COLUMN_CLUSTERING)
        return err_set(c->rq.err, ERR_INVALID, "PRIMARY KEY part %s found in SET part", col->name);
    operation *op;
    switch (as->kind) {
    case AST_SET_VALUE:
        if (col->type->kind == TYPE_COUNTER)
            return err_set(c->rq.err, ERR_INVALID,
                           "Cannot set the value of counter column %s (counters can only be "
                           "incremented/decremented, not set)",
                           col->name);
        op = modify_add_operation(p, type_is_multicell(col->type) ? OP_ASSIGN : OP_SET, col);
        return compile_term(c, as->value, col->type, col->name, &op->value);
    case AST_SET_ELEMENT:
        if (!type_is_collection(col->type))
            return err_set(c->rq.err, ERR_INVALID,
                           "Invalid operation (%s[%s] = %s) for non collection column %s",
                           col->name, ast_term_text(as->key, c->rq.arena),
                           ast_term_text(as->value, c->rq.arena), col->name);
        if ((r = check_assigned_element(c, col, false)) < 0)
            return r;
        op = modify_add_operation(p, col->type->kind == TYPE_LIST ? OP_LIST_PUT : OP_PUT, col);
        r = compile_key(c, as->key, col, &op->key);
        return r < 0 ? r
                     : compile_term(c, as->value, col->type->args[col->type->n_args - 1],
                                    arena_printf(c->rq.arena, "value(%s)", col->name), &op->value);
    case AST_SET_FIELD:
        if ((r = assigned_field(c, col, as->field.name, &field)) < 0)
            return r;
        op = modify_add_operation(p, OP_SET_FIELD, col);
        op->field = field;
        return compile_term(c, as->value, col->type->args[field],
                            arena_printf(c->rq.arena, "%s.%s", col->name, col->type->fields[field]),
                            &op->value);
    default:
        return compile_arithmetic(c, as, col, conditional, p);
    }
}

int co_fn compile_deletion(compiler *c, const ast_deletion *d, modify_plan *p)
{
    const column *col;
    unsigned field;
    int r = compile_column(c, &d->column, &col);
    if (r < 0)
        return r;
    if (col->kind == COLUMN_PARTITION || col->kind == COLUMN_CLUSTERING)
        return err_set(c->rq.err, ERR_INVALID,
                       "Invalid identifier %s for deletion (should not be a PRIMARY KEY part)",
                       col->name);
    if (d->key) {
        if (!type_is_collection(col->type))
            return err_set(c->rq.err, ERR_INVALID,
                           "Invalid deletion operation for non collection column %s", col->name);
        if ((r = check_assigned_element(c, col, true)) < 0)
            return r;
        op_kind kind = col->type->kind == TYPE_LIST ? OP_LIST_DELETE : OP_DELETE_KEY;
        return compile_key(c, d->key, col, &modify_add_operation(p, kind, col)->key);
    }
    if (d->field.name.p) {
        if ((r = assigned_field(c, col, d->field.name, &field)) < 0)
            return r;
        modify_add_operation(p, OP_DELETE_FIELD, col)->field = field;
        return 0;
    }
    modify_add_operation(p, OP_DELETE, col);
    return 0;
}
