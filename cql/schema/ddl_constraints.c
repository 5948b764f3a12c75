/* CHECK and NOT NULL: from their syntax to their stored form. */
#include <strings.h>

#include "cql/schema/ddl.h"
#include "model/schema/constraints.h"

enum { CONSTRAINTS_MAX = 64, OPERAND_MAX = 1024 };

#define refuse(s, ...) err_set((s)->rq->err, ERR_INVALID, __VA_ARGS__)

static const char *name_of(const ddl_step *s, const column_draft *col)
{
    return arena_str(s->rq->arena, col->name);
}

static int find_kind(ddl_step *s, const ast_constraint *ast, const column_draft *col,
                     constraint *ret)
{
    const char *name = arena_str(s->rq->arena, ast->name);
    if (ast->value && !ast->is_call)
        return bytes_eq(ast->name, col->name)
                   ? 0
                   : refuse(s,
                            "Constraint %s %s %s was not specified on a column it operates on: %s "
                            "but on: %s",
                            name, ast_operator_text(ast->op),
                            ast_term_text(ast->value, s->rq->arena), name_of(s, col), name);
    for (ret->kind = CHECK_LENGTH; ret->kind < CHECK_KINDS; ret->kind++)
        if (!strcasecmp(name, constraint_kind_name(ret->kind)) &&
            (ret->kind < CHECK_JSON) == (ast->value != NULL))
            return 0;
    return refuse(s, "Unrecognized constraint function: %s", name);
}

static bool takes_type(constraint_kind kind, type_kind t)
{
    static const type_kind ordered[] = {TYPE_TINYINT, TYPE_SMALLINT, TYPE_INT,      TYPE_BIGINT,
                                        TYPE_VARINT,  TYPE_DECIMAL,  TYPE_FLOAT,    TYPE_DOUBLE,
                                        TYPE_DATE,    TYPE_TIME,     TYPE_TIMESTAMP};
    for (size_t i = 0; kind == CHECK_VALUE && i < ARRAY_LEN(ordered); i++)
        if (t == ordered[i])
            return true;
    if (t == TYPE_BLOB && (kind == CHECK_LENGTH || kind == CHECK_OCTET_LENGTH))
        return true;
    return kind == CHECK_NOT_NULL || (kind != CHECK_VALUE && (t == TYPE_TEXT || t == TYPE_ASCII));
}

static int co_fn read_operand(ddl_step *s, const ast_constraint *ast, const column_draft *col,
                              constraint *c)
{
    static const constraint_op ops[] = {[AST_EQ] = IS_EQ, [AST_LT] = IS_LT, [AST_LE] = IS_LE,
                                        [AST_GT] = IS_GT, [AST_GE] = IS_GE, [AST_NE] = IS_NE};
    arena *a = s->rq->arena;
    bytes text = ast->value->value;
    c->op = ops[ast->op];
    if (text.n > OPERAND_MAX)
        return refuse(s, "A constraint value of column '%s' is longer than %d bytes",
                      name_of(s, col), OPERAND_MAX);
    bool fits = c->kind == CHECK_REGEXP ? ast->value->kind == AST_STRING : text.n > 0;
    if (!fits ||
        type_from_text(a, constraint_operand_type(c->kind, col->type), text, &c->operand, NULL) < 0)
        return refuse(s, "Cannot parse constraint value from %s for column '%s'",
                      ast_term_text(ast->value, a), name_of(s, col));
    if (c->kind == CHECK_REGEXP && c->op != IS_EQ && c->op != IS_NE)
        return refuse(
            s, "REGEXP constraint of relation '%s' is not supported. Only these are: [=, !=]",
            ast_operator_text(ast->op));
    if (c->kind == CHECK_REGEXP && !schema_budget_add_pattern(s->d->q->c, c->operand, &s->patterns))
        return refuse(s, "String '%s' is not a valid regular expression", arena_str(a, text));
    return 0;
}

static int co_fn read_constraint(ddl_step *s, const ast_constraint *ast, const column_draft *col,
                                 constraint *ret)
{
    int r = find_kind(s, ast, col, ret);
    if (r < 0)
        return r;
    if (!takes_type(ret->kind, col->type->kind))
        return refuse(s, "Constraint '%s' can not be used for column '%s' of type %s",
                      constraint_kind_name(ret->kind), name_of(s, col),
                      type_cql_name(s->rq->arena, col->type));
    if (ret->kind == CHECK_NOT_NULL && col->kind < COLUMN_STATIC)
        return refuse(s, "NOT_NULL constraint can not be specified on a %s key column '%s'",
                      col->kind == COLUMN_PARTITION ? "partition" : "clustering", name_of(s, col));
    return ast->value ? read_operand(s, ast, col, ret) : 0;
}

static const char *pair_text(ddl_step *s, const column_draft *col, const constraint *x,
                             const constraint *y)
{
    arena *a = s->rq->arena;
    const char *name = name_of(s, col);
    return arena_printf(a, "%s %s, %s %s", name, constraint_comparison_text(x, col->type, a), name,
                        constraint_comparison_text(y, col->type, a));
}

/* Of two constraints of one kind. */
static int check_pair(ddl_step *s, const column_draft *col, const constraint *x,
                      const constraint *y)
{
    const char *kind = constraint_kind_name(x->kind);
    if (x->op == y->op && (x->op != IS_NE || bytes_eq(x->operand, y->operand)))
        return refuse(s, "There are duplicate constraint definitions on column '%s': [%s]",
                      name_of(s, col), kind);
    int order = type_compare(constraint_operand_type(x->kind, col->type), y->operand, x->operand);
    bool unequal = x->op == IS_NE || y->op == IS_NE, same_side = (x->op < IS_GT) == (y->op < IS_GT);
    if (x->op == IS_EQ || y->op == IS_EQ || (same_side && !unequal))
        return refuse(s, "Constraints combination of %s is not supported: %s", kind,
                      pair_text(s, col, x, y));
    return unequal || (constraint_op_holds(x->op, order) && constraint_op_holds(y->op, -order))
               ? 0
               : refuse(s, "Constraints of %s are not satisfiable: %s", kind,
                        pair_text(s, col, x, y));
}

int co_fn ddl_set_constraints(ddl_step *s, const table_draft *t, const ast_constraints *ast,
                              column_draft *col)
{
    arena *a = s->rq->arena;
    col->checks = NULL;
    if (!ast->n)
        return 0;
    if (type_is_multicell(col->type) || col->type->kind == TYPE_COUNTER || (t->flags & TABLE_SUPER))
        return refuse(
            s,
            "Constraint cannot be defined on the column %s of type %s for the table %s.%s. "
            "Counters, types that are not frozen and super column families take none.",
            name_of(s, col), type_cql_name(a, col->type), t->keyspace, t->name);
    if (ast->n > CONSTRAINTS_MAX)
        return refuse(s, "Column '%s' has more than %d constraints", name_of(s, col),
                      CONSTRAINTS_MAX);
    constraint *all = arena_array(a, constraint, ast->n);
    int r = 0;
    size_t earlier = s->patterns.bytes; /* those of one column may replace larger ones */
    for (unsigned i = 0; i < ast->n && r == 0; i++) {
        r = schema_budget_check_patterns(
            s->d->q->c, &(pattern_total){earlier, s->patterns.compile_ns}, s->rq->err);
        if (r == 0)
            r = request_checkpoint(s->rq);
        if (r == 0)
            r = read_constraint(s, &ast->at[i], col, &all[i]);
        for (unsigned k = 0; k < i && r == 0; k++)
            r = all[k].kind == all[i].kind ? check_pair(s, col, &all[k], &all[i]) : 0;
    }
    if (r == 0)
        col->checks = constraints_encode(all, ast->n, a);
    return r;
}
