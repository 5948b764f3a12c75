/* The grammar of expressions. */
#include "cql/java/compiler/parser.h"
#include "cql/java/methods.h"

static const struct binary_operator {
    const char *sign;
    unsigned level; /* higher ones bind closer */
    operator_id op;
    const char *assigning;
} operators[] = {
    {"||", 0},
    {"&&", 1},
    {"|", 2, O_OR, "|="},
    {"^", 3, O_XOR, "^="},
    {"&", 4, O_AND, "&="},
    {"==", 5, O_EQ},
    {"!=", 5, O_NE},
    {"<", 6, O_LT},
    {"<=", 6, O_LE},
    {">", 6, O_GT},
    {">=", 6, O_GE},
    {"<<", 7, O_SHL, "<<="},
    {">>", 7, O_SHR, ">>="},
    {">>>", 7, O_USHR, ">>>="},
    {"+", 8, O_ADD, "+="},
    {"-", 8, O_SUBTRACT, "-="},
    {"*", 9, O_MULTIPLY, "*="},
    {"/", 9, O_DIVIDE, "/="},
    {"%", 9, O_REMAINDER, "%="},
};

static node *unary(body_parser *p);

/* From the opening parenthesis on. */
static node *call(body_parser *p, const java_type *owner, node *object, const char *name)
{
    node *args[ARGUMENTS_MAX];
    unsigned n = 0;
    body_expect(p, "(");
    for (bool more = !body_is(p, ")"); more; more = body_take(p, ",")) {
        if (n == ARGUMENTS_MAX - 1)
            return body_fail(p, "%s takes fewer arguments", name);
        args[n++] = body_expression(p);
    }
    body_expect(p, ")");
    return body_call(p, (call_site){owner, object, name, args, n});
}

static node *creation(body_parser *p)
{
    const java_type *t = body_take_type(p);
    if (!t || t->primitive)
        return body_fail(p, "%s cannot be resolved to a type",
                         t ? class_primitive_name(t->id) : body_word(p));
    for (unsigned i = 0; i < 2; i++)
        if (t->args[i] && t->args[i]->bound != EXACT)
            return body_fail(p, "Cannot instantiate a type with a wildcard");
    return call(p, t, NULL, "new");
}

/* Integer.MAX_VALUE, Math.max(a, b), String.class */
static node *static_member(body_parser *p, class_id owner)
{
    body_expect(p, ".");
    if (body_take(p, "class")) {
        node *x = body_value(p, value_integer(C_CLASS, owner));
        x->type = java_type_new(p->arena, (java_type){C_CLASS, .args = {java_class(owner)}});
        return x;
    }
    const char *name = arena_str(p->arena, body_identifier(p));
    if (body_is(p, "("))
        return call(p, java_class(owner), NULL, name);
    node *x = body_value(p, constant_find(owner, name));
    if (owner == C_BOOLEAN)
        x->type = java_class(C_BOOLEAN);
    return x->value.id ? x
                       : body_fail(p, "%s.%s cannot be resolved", java_classes[owner].name, name);
}

static node *name(body_parser *p)
{
    static const struct {
        const char *name;
        value v;
    } words[] = {{"null"},
                 {"true", {C_BOOLEAN, .i = 1}},
                 {"false", {C_BOOLEAN}},
                 {"udfContext", {C_CONTEXT}}};
    const local *variable = body_find_local(p, p->now.text);
    if (variable) {
        body_next(p);
        return body_local(p, variable);
    }
    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        if (body_take(p, words[i].name))
            return body_value(p, words[i].v);
    if (body_take(p, "new"))
        return creation(p);
    class_id owner = body_take_class(p);
    return owner ? static_member(p, owner)
                 : body_fail(p, "%s cannot be resolved to a variable", body_word(p));
}

static node *primary(body_parser *p)
{
    if (p->now.kind == T_NAME)
        return name(p);
    if (p->now.kind == T_NUMBER || p->now.kind == T_CHAR || p->now.kind == T_STRING)
        return body_literal(p, false);
    if (!body_take(p, "("))
        return body_fail(p, "%s%sSyntax error on token", body_word(p), p->now.text.n ? " " : "");
    node *x = body_expression(p);
    body_expect(p, ")");
    x->parenthesized = true;
    return x;
}

/* The length and the elements of an array are methods with names that a body cannot spell. */
static node *member(body_parser *p, node *x)
{
    const char *name = arena_str(p->arena, body_identifier(p));
    if (x->type->id == C_ARRAY && strcmp(name, "length") == 0)
        return body_call(p, (call_site){x->type, x, ".length", NULL, 0});
    return call(p, x->type, x, name);
}

static node *postfix(body_parser *p)
{
    node *x = primary(p);
    for (;;) {
        if (body_take(p, ".")) {
            x = member(p, x);
        } else if (body_take(p, "[")) {
            node *index = body_expression(p);
            body_expect(p, "]");
            x = body_call(p, (call_site){x->type, x, "[]", &index, 1});
        } else if (body_take(p, "++")) {
            x = body_increment(p, x, O_ADD, true);
        } else if (body_take(p, "--")) {
            x = body_increment(p, x, O_SUBTRACT, true);
        } else {
            return x;
        }
    }
}

/* Takes "(type)". NULL: no cast stands here. */
static const java_type *take_cast(body_parser *p)
{
    token start = p->now;
    if (!body_take(p, "("))
        return NULL;
    const java_type *t = body_find_local(p, p->now.text) ? NULL : body_take_type(p);
    if (!t || !body_take(p, ")")) {
        p->now = start;
        return NULL;
    }
    if (!t->primitive && (body_is(p, "-") || body_is(p, "+")))
        body_object(p, "A signed operand of a cast to a class needs parentheses");
    return t;
}

static node *prefixed(body_parser *p)
{
    if (body_take(p, "-"))
        return body_unary(p, '-', p->now.kind == T_NUMBER ? body_literal(p, true) : unary(p));
    for (const char *sign = "+!~"; *sign; sign++)
        if (body_take(p, (char[]){*sign, 0}))
            return body_unary(p, *sign, unary(p));
    if (body_take(p, "++"))
        return body_increment(p, unary(p), O_ADD, false);
    if (body_take(p, "--"))
        return body_increment(p, unary(p), O_SUBTRACT, false);
    const java_type *t = take_cast(p);
    return t ? body_cast(p, unary(p), t) : postfix(p);
}

static node *unary(body_parser *p)
{
    node *x =
        ++p->depth > DEPTH_MAX ? body_fail(p, "The expression is nested too deep") : prefixed(p);
    p->depth--;
    return x;
}

static const struct binary_operator *take_operator(body_parser *p, unsigned least)
{
    for (size_t i = 0; i < ARRAY_LEN(operators); i++)
        if (operators[i].level >= least && body_take(p, operators[i].sign))
            return &operators[i];
    return NULL;
}

/* Operators of that level and those that bind closer. */
static node *binary(body_parser *p, unsigned least)
{
    node *x = unary(p);
    for (const struct binary_operator *o; (o = take_operator(p, least));) {
        node *right = binary(p, o->level + 1);
        x = o->level < 2 ? body_logical(p, o->level ? N_AND : N_OR, x, right)
                         : body_binary(p, o->op, o->sign, x, right);
    }
    return x;
}

/* o: NULL for a simple assignment. */
static node *assignment(body_parser *p, node *target, const struct binary_operator *o)
{
    const local *variable = body_target(p, target);
    node *x = body_expression(p);
    if (variable && o)
        x = body_cast(p, body_binary(p, o->op, o->assigning, target, x), variable->type);
    return variable ? body_store(p, variable, x) : x;
}

static node *nested(body_parser *p, node *(*rest)(body_parser *, node *))
{
    node *x = binary(p, 0);
    x = ++p->depth > DEPTH_MAX ? body_fail(p, "The expression is nested too deep") : rest(p, x);
    p->depth--;
    return x;
}

/* What may follow x: ? b : c. */
static node *with_choice(body_parser *p, node *x)
{
    if (!body_take(p, "?"))
        return x;
    node *first = body_expression(p);
    body_expect(p, ":");
    return body_conditional(p, x, first, nested(p, with_choice));
}

/* Also = b, += b. */
static node *with_rest(body_parser *p, node *x)
{
    x = with_choice(p, x);
    if (body_take(p, "="))
        return assignment(p, x, NULL);
    for (size_t i = 0; i < ARRAY_LEN(operators); i++)
        if (operators[i].assigning && body_take(p, operators[i].assigning))
            return assignment(p, x, &operators[i]);
    return x;
}

node *body_expression(body_parser *p)
{
    return nested(p, with_rest);
}
