/* The types of operators: numeric promotion, and the folding of constant expressions. */
#include "cql/java/compiler/parser.h"

enum { FOLDED_MAX = 1 << 20 }; /* units; beyond that, strings are concatenated at run time */

static node *folded(body_parser *p, const node *x, value v)
{
    node *constant = body_value(p, v);
    constant->depth = x->depth;
    return constant;
}

static bool has_constant_operands(const node *x)
{
    for (unsigned i = 0; i < x->n; i++)
        if (!node_is_constant(x->items[i]))
            return false;
    return x->n > 0;
}

static const java_type *promoted(class_id a, class_id b)
{
    class_id wider = a > b ? a : b;
    return java_primitive(wider > C_INT ? wider : C_INT);
}

static node *undefined(body_parser *p, const char *sign, const node *a, const node *b)
{
    return body_fail(p, "The operator %s is undefined for the argument type(s) %s%s%s", sign,
                     java_type_name(p->arena, a->type), b ? ", " : "",
                     b ? java_type_name(p->arena, b->type) : "");
}

node *body_local(body_parser *p, const local *variable)
{
    node *x =
        variable->constant ? body_value(p, variable->constant->value) : body_node(p, N_LOCAL, 0);
    x->local = variable->constant ? NULL : variable;
    x->type = variable->type;
    return x;
}

node *body_unary(body_parser *p, char sign, node *x)
{
    class_id id = x->type->id;
    if (sign == '!'   ? id != C_BOOLEAN
        : sign == '~' ? !class_is_integral(id)
                      : !class_is_numeric(id))
        return undefined(p, (char[]){sign, 0}, x, NULL);
    if (sign != '!') /* multiplying keeps the sign of a zero, as negation must */
        return body_binary(p, sign == '~' ? O_XOR : O_MULTIPLY, "", x,
                           body_value(p, value_int(sign == '+' ? 1 : -1)));
    const java_type *t = java_primitive(C_BOOLEAN);
    x = body_operation(p, N_NOT, t, body_convert(p, x, t), NULL);
    return has_constant_operands(x) ? folded(p, x, value_bool(!x->items[0]->value.i)) : x;
}

static utf16 constant_text(body_parser *p, value v)
{
    return v.id == C_STRING
               ? *v.string
               : primitive_print(v, arena_array(p->arena, uint16_t, PRIMITIVE_TEXT_MAX));
}

static node *concatenation(body_parser *p, node *a, node *b)
{
    if (a->type->id == C_VOID || b->type->id == C_VOID)
        return undefined(p, "+", a, b);
    class_id other = a->type->id == C_STRING ? b->type->id : a->type->id;
    if (!class_is_printable(other))
        body_object(
            p, arena_printf(p->arena, "toString of %s is not supported", java_classes[other].name));
    node *x = body_operation(p, N_CONCAT, java_class(C_STRING), a, b);
    if (!has_constant_operands(x) || p->folded > FOLDED_MAX)
        return x;
    utf16 s = constant_text(p, a->value), t = constant_text(p, b->value);
    bytes joined = arena_join(p->arena, utf16_bytes(s), utf16_bytes(t));
    p->folded += s.n + t.n;
    return folded(p, x, body_intern(p, (utf16){(const uint16_t *)joined.p, s.n + t.n}));
}

static node *identity(body_parser *p, operator_id op, const char *sign, node *a, node *b)
{
    const java_type *object = java_class(C_OBJECT);
    if (a->type->id == C_VOID || b->type->id == C_VOID ||
        !java_is_castable(java_settled(p->arena, a->type), java_settled(p->arena, b->type))) {
        if (!p->stored || (a->type->id != C_NULL && b->type->id != C_NULL))
            return undefined(p, sign, a, b);
    }
    node *x = body_operation(p, N_SAME, java_primitive(C_BOOLEAN), body_convert(p, a, object),
                             body_convert(p, b, object));
    if (has_constant_operands(x))
        x = folded(p, x, value_bool(value_same(a->value, b->value)));
    return op == O_EQ ? x : body_unary(p, '!', x);
}

/* The type in which an operator works on two primitives or boxes. NULL: there is none. */
static const java_type *operand_type(operator_id op, class_id a, class_id b)
{
    bool shift = op >= O_SHL && op <= O_USHR;
    if (a == C_BOOLEAN && b == C_BOOLEAN)
        return op <= O_NE ? java_primitive(C_BOOLEAN) : NULL;
    if (shift || op <= O_AND)
        return class_is_integral(a) && class_is_integral(b) ? promoted(a, shift ? a : b) : NULL;
    return class_is_numeric(a) && class_is_numeric(b) ? promoted(a, b) : NULL;
}

node *body_binary(body_parser *p, operator_id op, const char *sign, node *a, node *b)
{
    const java_type *t = operand_type(op, a->type->id, b->type->id);
    if (op == O_ADD && (a->type->id == C_STRING || b->type->id == C_STRING))
        return concatenation(p, a, b);
    if ((op == O_EQ || op == O_NE) && (!t || (!a->type->primitive && !b->type->primitive)))
        return identity(p, op, sign, a, b);
    if (!t)
        return undefined(p, sign, a, b);
    node *x = body_operation(p, N_BINARY, op >= O_EQ && op <= O_GE ? java_primitive(C_BOOLEAN) : t,
                             body_convert(p, a, t), body_convert(p, b, t));
    x->op = op;
    value v =
        has_constant_operands(x) ? value_operate(op, x->items[0]->value, x->items[1]->value) : NIL;
    return v.id ? folded(p, x, v) : x;
}

node *body_logical(body_parser *p, node_kind kind, node *a, node *b)
{
    const java_type *t = java_primitive(C_BOOLEAN);
    node *x = body_operation(p, kind, t, body_coerce(p, a, t), body_coerce(p, b, t));
    return has_constant_operands(x)
               ? folded(p, x, value_operate(kind == N_AND ? O_AND : O_OR, a->value, b->value))
               : x;
}

static bool takes_constant(const node *narrow, const node *other)
{
    return narrow->type->id < C_INT && other->type->id == C_INT &&
           body_fits(other, java_primitive(narrow->type->id), BY_ASSIGNMENT);
}

static const java_type *conditional_type(body_parser *p, const node *a, const node *b)
{
    class_id x = a->type->id, y = b->type->id;
    if (x == y && class_is_box(x))
        return a->type->primitive ? a->type : b->type;
    if (!class_is_numeric(x) || !class_is_numeric(y))
        return java_common_type(p->arena,
                                class_is_box(x) ? java_class(x) : java_settled(p->arena, a->type),
                                class_is_box(y) ? java_class(y) : java_settled(p->arena, b->type));
    if (x <= C_SHORT && y <= C_SHORT)
        return java_primitive(C_SHORT);
    return takes_constant(a, b)   ? java_primitive(x)
           : takes_constant(b, a) ? java_primitive(y)
                                  : promoted(x, y);
}

node *body_conditional(body_parser *p, node *condition, node *a, node *b)
{
    if (a->type->id == C_VOID || b->type->id == C_VOID)
        return undefined(p, "?:", a, b);
    const java_type *t = conditional_type(p, a, b);
    node *x = body_node(p, N_CHOOSE, 3);
    x->items[0] = condition = body_coerce(p, condition, java_primitive(C_BOOLEAN));
    x->items[1] = a;
    x->items[2] = b;
    x->type = t;
    x = body_measured(p, x);
    for (unsigned i = 1; i < x->n; i++) {
        class_id own = x->items[i]->type->id;
        if (t->primitive || x->items[i]->type->primitive)
            x->items[i] = body_convert(p, x->items[i], t->primitive ? t : java_class(own));
    }
    if (has_constant_operands(x))
        return folded(p, x, x->items[condition->value.i ? 1 : 2]->value);
    return x;
}

node *body_store(body_parser *p, const local *variable, node *x)
{
    x = body_operation(p, N_ASSIGN, variable->type, body_coerce(p, x, variable->type), NULL);
    x->local = variable;
    return x;
}

const local *body_target(body_parser *p, const node *x)
{
    if (x->kind != N_LOCAL) {
        body_fail(p, "The left-hand side of an assignment must be a variable");
        return NULL;
    }
    if (x->local->final)
        body_object(p, "A final variable cannot be assigned");
    return x->local;
}

node *body_increment(body_parser *p, node *x, operator_id op, bool postfix)
{
    if (x->kind != N_LOCAL || !class_is_numeric(x->type->id))
        return body_fail(p, "Invalid argument to operation ++/--");
    const local *variable = body_target(p, x);
    x = body_binary(p, op, "", x, body_value(p, value_int(1)));
    x = body_store(p, variable, body_convert(p, x, java_primitive(variable->type->id)));
    x->postfix = postfix;
    return x;
}
