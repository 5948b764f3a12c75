#include "model/schema/constraints.h"

const char *constraint_kind_name(constraint_kind kind)
{
    static const char *const names[CHECK_KINDS] = {"scalar", "LENGTH", "OCTET_LENGTH",
                                                   "REGEXP", "JSON",   "NOT_NULL"};
    return names[kind];
}

const type *constraint_operand_type(constraint_kind kind, const type *of_column)
{
    return kind == CHECK_VALUE ? of_column
                               : type_native(kind == CHECK_REGEXP ? TYPE_TEXT : TYPE_INT);
}

bool constraint_op_holds(constraint_op op, int order)
{
    if (order == 0)
        return op == IS_EQ || op == IS_LE || op == IS_GE;
    return op == IS_NE || (order < 0 ? op == IS_LT || op == IS_LE : op == IS_GT || op == IS_GE);
}

const char *constraint_comparison_text(const constraint *c, const type *of_column, arena *a)
{
    static const char *const ops[CONSTRAINT_OPS] = {"=", "<", "<=", ">", ">=", "!="};
    const type *t = constraint_operand_type(c->kind, of_column);
    return arena_printf(a, "%s %s", ops[c->op], type_to_text(a, t, c->operand, true));
}

static const char *constraint_text(const constraint *c, const type *t, const char *name, arena *a)
{
    if (c->kind >= CHECK_JSON)
        return c->kind == CHECK_JSON ? "JSON" : "NOT NULL";
    if (c->kind != CHECK_VALUE)
        name = arena_printf(a, "%s()", constraint_kind_name(c->kind));
    return arena_printf(a, "%s %s", name, constraint_comparison_text(c, t, a));
}

const char *constraints_text(const column *c, const char *name, arena *a)
{
    buf b = {0};
    for (const constraint *k = c->constraints; k; k = k->next)
        buf_printf(&b, "%s%s", b.n ? " AND " : "", constraint_text(k, c->type, name, a));
    return buf_finish_str(&b, a);
}

const char *constraints_encode(const constraint *all, unsigned n, arena *a)
{
    static const char digits[] = "0123456789abcdef";
    buf b = {0};
    for (const constraint *c = all; c < all + n; c++) {
        buf_printf(&b, "%d%d", c->kind, c->op);
        for (size_t i = 0; i < c->operand.n; i++) {
            buf_u8(&b, (uint8_t)digits[c->operand.p[i] >> 4]);
            buf_u8(&b, (uint8_t)digits[c->operand.p[i] & 15]);
        }
        buf_u8(&b, ';');
    }
    return buf_finish_str(&b, a);
}

const constraint *constraints_decode(const char *stored, arena *a)
{
    const constraint *first = NULL, **link = &first;
    for (const char *end; stored && (end = strchr(stored, ';')) && end - stored >= 2;
         stored = end + 1) {
        constraint *c = arena_new(a, constraint);
        unsigned kind = (unsigned)(stored[0] - '0'), op = (unsigned)(stored[1] - '0');
        bytes hex = bytes_of(stored + 2, (size_t)(end - stored - 2));
        if (kind >= CHECK_KINDS || op >= CONSTRAINT_OPS ||
            type_from_text(a, type_native(TYPE_BLOB), hex, &c->operand, NULL) < 0)
            break;
        c->kind = (constraint_kind)kind;
        c->op = (constraint_op)op;
        *link = c;
        link = &c->next;
    }
    return first;
}
