/* Nodes, and the conversions between types that Java allows in each context. */
#include "cql/java/compiler/parser.h"

node *body_node(body_parser *p, node_kind kind, unsigned n)
{
    node *x = arena_new(p->arena, node);
    x->kind = kind;
    x->line = p->now.line;
    x->n = n;
    x->items = n ? arena_array(p->arena, node *, n) : NULL;
    return x;
}

node *body_measured(body_parser *p, node *x)
{
    for (unsigned i = 0; i < x->n; i++)
        if (x->items[i]->depth >= x->depth)
            x->depth = x->items[i]->depth + 1;
    return x->depth > TREE_DEPTH_MAX ? body_fail(p, "The expression is too long") : x;
}

node *body_operation(body_parser *p, node_kind kind, const java_type *t, node *a, node *b)
{
    node *operands[] = {a, b}, *x = body_node(p, kind, b ? 2 : 1);
    memcpy(x->items, operands, x->n * sizeof *operands);
    x->type = t;
    return body_measured(p, x);
}

node *body_value(body_parser *p, value v)
{
    node *x = body_node(p, N_VALUE, 0);
    x->value = v;
    x->type = class_is_box(v.id) ? java_primitive(v.id) : java_class(v.id);
    return x;
}

bool node_is_constant(const node *x)
{
    return x->kind == N_VALUE && (x->type->primitive || x->value.id == C_STRING);
}

/* A conditional takes its type from its target, unless it is one of boxes or of a box and null. */
static bool takes_target(const node *x)
{
    return x->kind == N_CHOOSE && !class_is_box(x->type->id);
}

static node *without_box(node *x)
{
    return x->kind == N_BOX && x->implicit ? x->items[0] : x;
}

node *body_erased(node *x)
{
    return x->kind == N_CAST && x->implicit ? x->items[0] : x;
}

static bool narrows(const node *x, class_id to)
{
    return node_is_constant(x) && x->type->id >= C_BYTE && x->type->id <= C_INT && to >= C_BYTE &&
           to <= C_CHAR && value_convert(x->value, to).i == x->value.i;
}

bool body_fits(const node *x, const java_type *to, conversion by)
{
    const java_type *from = x->type;
    if (takes_target(x))
        return body_fits(without_box(x->items[1]), to, by) &&
               body_fits(without_box(x->items[2]), to, by);
    if (from->id == C_VOID || (from->primitive != to->primitive && by == BY_WIDENING))
        return false;
    if (by >= BY_ASSIGNMENT && narrows(x, to->id))
        return true;
    if (to->primitive || (by == BY_TOLERANCE && class_is_box(from->id) && class_is_box(to->id)))
        return class_widens(from->id, to->id);
    return java_is_subtype(from->primitive ? java_class(from->id) : from, to);
}

/* Conversions do not count for the depth: there are at most three around an expression. */
static node *wrap(body_parser *p, node_kind kind, const java_type *t, node *operand)
{
    node *x = body_node(p, kind, 1);
    x->items[0] = operand;
    x->type = t;
    x->depth = operand->depth;
    x->implicit = kind == N_BOX;
    return x;
}

static node *to_primitive(body_parser *p, node *x, class_id to)
{
    if (x->type->primitive && x->type->id == to)
        return x;
    if (!node_is_constant(x))
        return wrap(p, N_CONVERT, java_primitive(to), x);
    node *folded = body_value(p, value_convert(x->value, to));
    folded->depth = x->depth;
    return folded;
}

node *body_convert(body_parser *p, node *x, const java_type *to)
{
    if (p->failed)
        return x;
    if (takes_target(x) && body_fits(x, to, BY_ASSIGNMENT)) {
        for (unsigned i = 1; i <= 2; i++)
            x->items[i] = body_convert(p, without_box(x->items[i]), to);
        x->type = to;
        return x;
    }
    if (to->primitive)
        return to_primitive(p, x, to->id);
    if (class_is_box(to->id) && class_is_box(x->type->id) && to->id != x->type->id)
        x = to_primitive(p, x, to->id);
    if (x->type->primitive)
        return wrap(p, N_BOX, java_class(x->type->id), x);
    return to->id == C_OBJECT ? body_erased(x) : x;
}

node *body_coerce(body_parser *p, node *x, const java_type *to)
{
    if (body_fits(x, to, BY_ASSIGNMENT) ||
        (p->stored && !takes_target(x) && body_fits(x, to, BY_TOLERANCE)))
        return body_convert(p, x, to);
    if (p->stored && x->type->id == C_OBJECT)
        return body_cast(p, x, to);
    return body_fail(p, "Type mismatch: cannot convert from %s to %s",
                     java_type_name(p->arena, x->type), java_type_name(p->arena, to));
}

static bool may_cast(const java_type *from, const java_type *to)
{
    if (from->id == C_VOID || to->diamond)
        return false;
    if (from->primitive && to->primitive)
        return class_is_numeric(from->id) == class_is_numeric(to->id);
    if (from->primitive)
        return java_is_subtype(java_class(from->id), to);
    if (to->primitive)
        return class_widens(from->id, to->id) || class_extends(to->id, from->id);
    return java_is_castable(from, to);
}

node *body_cast(body_parser *p, node *x, const java_type *to)
{
    const java_type *from = java_settled(p->arena, x->type);
    bool numbers = class_is_numeric(from->id) && class_is_numeric(to->id);
    if (!may_cast(from, to) && !(p->stored && numbers))
        return body_fail(p, "Cannot cast from %s to %s", java_type_name(p->arena, from),
                         java_type_name(p->arena, to));
    if (node_is_constant(x) && (to->primitive || to->id == C_STRING))
        return to->primitive ? to_primitive(p, x, to->id) : x;
    if (to->primitive && !class_is_box(from->id))
        x = wrap(p, N_CAST, java_class(to->id), x);
    if (to->primitive)
        return body_operation(p, N_CONVERT, to, x, NULL);
    if (numbers && from->id != to->id)
        x = to_primitive(p, x, to->id);
    return body_operation(p, N_CAST, to, x->type->primitive ? body_convert(p, x, to) : x, NULL);
}
