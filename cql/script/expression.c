/* Expressions, and the names in them. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "cql/script/parser.h"

enum { NUMBER_MAX = 80 };

/* ---- names of classes ---- */

static const struct {
    const char *name;
    value_kind to; /* V_NULL: whatever it is */
} classes[] = {
    {"boolean", V_BOOLEAN},    {"Boolean", V_BOOLEAN}, {"byte", V_BYTE},
    {"Byte", V_BYTE},          {"short", V_SHORT},     {"Short", V_SHORT},
    {"char", V_CHAR},          {"Character", V_CHAR},  {"int", V_INT},
    {"Integer", V_INT},        {"long", V_LONG},       {"Long", V_LONG},
    {"float", V_FLOAT},        {"Float", V_FLOAT},     {"double", V_DOUBLE},
    {"Double", V_DOUBLE},      {"String", V_NULL},     {"Object", V_NULL},
    {"Number", V_NULL},        {"BigInteger", V_NULL}, {"BigDecimal", V_NULL},
    {"UUID", V_NULL},          {"Date", V_NULL},       {"List", V_NULL},
    {"ArrayList", V_NULL},     {"LinkedList", V_NULL}, {"Set", V_NULL},
    {"HashSet", V_NULL},       {"TreeSet", V_NULL},    {"LinkedHashSet", V_NULL},
    {"Map", V_NULL},           {"HashMap", V_NULL},    {"TreeMap", V_NULL},
    {"LinkedHashMap", V_NULL}, {"Collection", V_NULL}, {"Entry", V_NULL},
    {"StringBuilder", V_NULL}, {"ByteBuffer", V_NULL}, {"InetAddress", V_NULL},
    {"LocalDate", V_NULL},     {"TupleValue", V_NULL}, {"UDTValue", V_NULL},
    {"var", V_NULL},           {"Math", V_NULL},       {"Objects", V_NULL},
    {"CharSequence", V_NULL},  {"System", V_NULL},     {"SimpleDateFormat", V_NULL},
    {"Collections", V_NULL},
};

static int class_of(bytes name)
{
    for (size_t i = 0; i < ARRAY_LEN(classes); i++)
        if (bytes_eq_str(name, classes[i].name))
            return (int)i;
    return -1;
}

int body_find_local(const body_parser *p, bytes name)
{
    for (unsigned i = p->n_locals; i-- > 0;)
        if (bytes_eq(p->locals[i].name, name))
            return (int)i;
    return -1;
}

/* "java.util." before a class. */
void body_skip_package(body_parser *p)
{
    while (p->now.kind == T_NAME && class_of(p->now.text) < 0 &&
           body_find_local(p, p->now.text) < 0 && *p->at == '.' && islower(*p->now.text.p)) {
        body_next(p);
        body_next(p);
    }
}

/* A class with its arguments, if one stands here. "Map.Entry<A, B>" is Entry. */
bool body_take_class(body_parser *p, value_kind *ret)
{
    body_parser before = *p;
    if (p->now.kind == T_NAME && body_find_local(p, p->now.text) < 0)
        body_skip_package(p);
    int class =
        p->now.kind == T_NAME && body_find_local(p, p->now.text) < 0 ? class_of(p->now.text) : -1;
    if (class < 0) {
        *p = before;
        return false;
    }
    body_next(p);
    if (body_is(p, ".") && strncmp(p->at, "Entry", 5) == 0) {
        body_next(p);
        body_next(p);
    }
    unsigned open = 0;
    if (body_is(p, "<"))
        do {
            open += body_is(p, "<");
            open -= body_is(p, ">") ? 1 : body_is(p, ">>") ? 2 : body_is(p, ">>>") ? 3 : 0;
            body_next(p);
        } while (open && open < DEPTH_MAX && p->now.kind != T_END);
    *ret = classes[class].to;
    if (body_take(p, "[")) { /* an array is a list */
        body_expect(p, "]");
        *ret = V_NULL;
    }
    return true;
}

/* ---- expressions ---- */

node *body_node(body_parser *p, node_kind kind, unsigned n)
{
    node *x = arena_new(p->arena, node);
    x->kind = kind;
    x->n = n;
    x->items = arena_array(p->arena, const node *, n + 1);
    return x;
}

/* With its parts in place. Never NULL: one that is too deep is not walked. */
static node *body_whole(body_parser *p, node *x)
{
    for (unsigned i = 0; i < x->n; i++)
        if (x->items[i] && x->items[i]->depth >= x->depth)
            x->depth = x->items[i]->depth + 1;
    if (x->depth > TREE_DEPTH_MAX)
        body_fail(p, "The expression is too long", BYTES_NULL);
    return x;
}

static const node *unary(body_parser *p);

const node *body_value(body_parser *p, value v)
{
    node *x = body_node(p, N_VALUE, 0);
    x->value = v;
    return x;
}

static bytes unescape(body_parser *p, bytes text)
{
    buf b = {0};
    static const char from[] = "ntrbf0", to[] = "\n\t\r\b\f";
    for (size_t i = 0; i < text.n; i++) {
        const char *known = text.p[i] == '\\' ? strchr(from, text.p[i + 1]) : NULL;
        if (text.p[i] == '\\')
            i++;
        buf_u8(&b, known ? (uint8_t)to[known - from] : text.p[i]);
    }
    bytes plain = b.n ? arena_copy(p->arena, buf_view(&b)) : BYTES_EMPTY;
    buf_done(&b);
    return plain;
}

static const node *number(body_parser *p)
{
    char text[NUMBER_MAX], *end;
    size_t n = 0;
    for (size_t i = 0; i < p->now.text.n && n + 1 < sizeof text; i++)
        if (p->now.text.p[i] != '_')
            text[n++] = (char)p->now.text.p[i];
    text[n] = 0;
    bool real = p->now.kind == T_REAL;
    value v = {.kind = real ? V_DOUBLE : V_INT};
    if (real)
        v.d = strtod(text, &end);
    else
        v.i = (int64_t)strtoull(text, &end, 0);
    char suffix = (char)(*end | 0x20);
    if (real && suffix == 'f')
        v = (value){.kind = V_FLOAT, .d = (float)v.d};
    else if (!real && suffix == 'l')
        v.kind = V_LONG;
    else if ((*end && !(real && suffix == 'd')) || (!real && (v.i > 0x80000000ll || v.i < 0)))
        return body_fail(p, "is no number, or out of range", p->now.text);
    body_next(p);
    return body_value(p, v);
}

static const node *character(body_parser *p)
{
    bytes text = unescape(p, p->now.text);
    if (text.n != 1)
        return body_fail(p, "Invalid character constant", BYTES_NULL);
    body_next(p);
    return body_value(p, (value){.kind = V_CHAR, .i = *text.p});
}

/* The arguments after `(`. first: the object, or NULL. */
static const node *call(body_parser *p, const char *name, const node *first)
{
    const node *given[8];
    unsigned n = 0, most = ARRAY_LEN(given);
    if (first)
        given[n++] = first;
    while (!body_is(p, ")") && !p->failed) {
        if (n == most)
            return body_fail(p, "takes fewer arguments", bytes_str(name));
        given[n++] = body_expression(p);
        if (!body_take(p, ","))
            break;
    }
    body_expect(p, ")");
    node *x = body_node(p, N_CALL, n);
    memcpy(x->items, given, n * sizeof *given);
    x->method = method_find(name, n - (first != NULL));
    return x->method || p->failed
               ? body_whole(p, x)
               : body_fail(p, "is not known, or takes other arguments", bytes_str(name));
}

static const char *name_of(body_parser *p, const char *class, bytes name)
{
    return arena_printf(p->arena, "%s%s%.*s", class, *class ? "." : "", (int)name.n, name.p);
}

/* new ArrayList<>(...) */
static const node *creation(body_parser *p)
{
    value_kind ignored;
    body_skip_package(p);
    bytes class = p->now.text;
    if (!body_take_class(p, &ignored))
        return body_fail(p, "cannot be resolved to a type", class);
    body_expect(p, "(");
    return call(p, name_of(p, "new", class), NULL);
}

/* Integer.MAX_VALUE, Math.max(a, b) */
static const node *static_member(body_parser *p, bytes class)
{
    value v;
    const char *of = arena_str(p->arena, class);
    body_expect(p, ".");
    const char *name = name_of(p, of, p->now.text);
    body_next(p);
    if (body_take(p, "("))
        return call(p, name, NULL);
    return constant_find(name, &v) ? body_value(p, v)
                                   : body_fail(p, "cannot be resolved", bytes_str(name));
}

static const node *name(body_parser *p)
{
    static const struct {
        const char *name;
        value v;
    } words[] = {{"null", {.kind = V_NULL}},
                 {"true", {.kind = V_BOOLEAN, .i = 1}},
                 {"false", {.kind = V_BOOLEAN}},
                 {"udfContext", {.kind = V_CONTEXT}}};
    int at = body_find_local(p, p->now.text);
    for (size_t i = 0; i < ARRAY_LEN(words) && at < 0; i++)
        if (body_take(p, words[i].name))
            return body_value(p, words[i].v);
    if (at < 0 && body_take(p, "new"))
        return creation(p);
    if (at < 0)
        body_skip_package(p);
    bytes text = p->now.text;
    body_next(p);
    if (at < 0)
        return class_of(text) >= 0 ? static_member(p, text)
                                   : body_fail(p, "cannot be resolved to a variable", text);
    node *x = body_node(p, N_LOCAL, 0);
    x->slot = (unsigned)at;
    return x;
}

static const node *primary(body_parser *p)
{
    const node *x;
    if (p->now.kind == T_NAME)
        return name(p);
    if (p->now.kind == T_INTEGER || p->now.kind == T_REAL)
        return number(p);
    if (p->now.kind == T_CHAR)
        return character(p);
    if (p->now.kind == T_STRING) {
        x = body_value(p, (value){.kind = V_TEXT, .text = unescape(p, p->now.text)});
        body_next(p);
        return x;
    }
    if (!body_take(p, "("))
        return body_fail(p, "Syntax error on token", p->now.text);
    x = body_expression(p);
    body_expect(p, ")");
    return x;
}

/* i++, and with `after` false ++i. */
static const node *step(body_parser *p, const node *of, int by, bool after)
{
    if (!of || of->kind != N_LOCAL)
        return body_fail(p, "Invalid argument to operation ++/--", BYTES_NULL);
    node *x = body_node(p, N_STEP, 0);
    x->slot = of->slot;
    x->to = p->locals[of->slot].to;
    x->value = value_int(by);
    x->after = after;
    return x;
}

/* array[i], array.length */
static const node *of_array(body_parser *p, const node *array, const node *index)
{
    node *x = body_node(p, N_CALL, index ? 2 : 1);
    x->items[0] = array;
    if (index)
        x->items[1] = index;
    x->method = index ? method_find("get", 1) : method_find("size", 0);
    return body_whole(p, x);
}

static const node *postfix(body_parser *p)
{
    const node *x = primary(p);
    while (!p->failed) {
        if (body_take(p, ".")) {
            const char *method = name_of(p, "", p->now.text);
            body_next(p);
            if (strcmp(method, "length") == 0 && !body_is(p, "(")) {
                x = of_array(p, x, NULL);
                continue;
            }
            body_expect(p, "(");
            x = call(p, method, x);
        } else if (body_take(p, "[")) {
            x = of_array(p, x, body_expression(p));
            body_expect(p, "]");
        } else if (body_is(p, "++") || body_is(p, "--")) {
            int by = body_is(p, "++") ? 1 : -1;
            body_next(p);
            x = step(p, x, by, true);
        } else {
            break;
        }
    }
    return x;
}

node *body_around(body_parser *p, node_kind kind, const node *of)
{
    node *x = body_node(p, kind, 1);
    x->items[0] = of;
    return body_whole(p, x);
}

/* (int) x; a class in parentheses is nothing else. */
static const node *cast(body_parser *p, body_parser *before)
{
    value_kind to;
    body_next(p);
    if (!body_take_class(p, &to) || !body_take(p, ")")) {
        *p = *before;
        return postfix(p);
    }
    node *x = body_around(p, N_CAST, unary(p));
    x->to = to;
    return x;
}

static const node *unary(body_parser *p)
{
    const node *x;
    if (++p->depth > DEPTH_MAX)
        return body_fail(p, "The expression is nested too deep", BYTES_NULL);
    body_parser before = *p;
    if (body_take(p, "!"))
        x = body_around(p, N_NOT, unary(p));
    else if (body_take(p, "-"))
        x = body_around(p, N_NEGATE, unary(p));
    else if (body_take(p, "+"))
        x = unary(p);
    else if (body_is(p, "++") || body_is(p, "--")) {
        int by = body_is(p, "++") ? 1 : -1;
        body_next(p);
        x = step(p, unary(p), by, false);
    } else
        x = body_is(p, "(") ? cast(p, &before) : postfix(p);
    p->depth--;
    return x;
}

static const char *const levels[][5] = {{"||"},
                                        {"&&"},
                                        {"|"},
                                        {"^"},
                                        {"&"},
                                        {"==", "!="},
                                        {"<", "<=", ">", ">="},
                                        {"<<", ">>", ">>>"},
                                        {"+", "-"},
                                        {"*", "/", "%"}};

static const char *take_operator(body_parser *p, unsigned level)
{
    for (unsigned i = 0; i < ARRAY_LEN(levels[0]) && levels[level][i]; i++)
        if (body_take(p, levels[level][i]))
            return levels[level][i];
    return NULL;
}

static const node *node_binary(body_parser *p, const char *op, const node *left, const node *right)
{
    node *x = body_node(p, !strcmp(op, "&&") ? N_AND : !strcmp(op, "||") ? N_OR : N_BINARY, 2);
    snprintf(x->op, sizeof x->op, "%s", op);
    x->items[0] = left;
    x->items[1] = right;
    return body_whole(p, x);
}

/* Operators of that level and those that bind closer. */
static const node *binary(body_parser *p, unsigned least)
{
    const node *x = unary(p);
    unsigned level = ARRAY_LEN(levels);
    while (level-- > least && !p->failed) {
        const char *op = take_operator(p, level);
        if (!op)
            continue;
        x = node_binary(p, op, x, binary(p, level + 1));
        level = ARRAY_LEN(levels);
    }
    return x;
}

static const node *assign(body_parser *p, const node *to, const node *from)
{
    if (!to || to->kind != N_LOCAL)
        return body_fail(p, "The left-hand side of an assignment must be a variable", BYTES_NULL);
    node *x = body_around(p, N_ASSIGN, from);
    x->slot = to->slot;
    x->to = p->locals[to->slot].to;
    return x;
}

/* What may follow x: ? b : c, = b, += b. */
static const node *with_rest(body_parser *p, const node *x)
{
    static const char *const changes[] = {"+", "-", "*", "/", "%", "&", "|", "^", "<<", ">>"};
    if (body_take(p, "?")) {
        node *choice = body_node(p, N_CHOOSE, 3);
        choice->items[0] = x;
        choice->items[1] = body_expression(p);
        body_expect(p, ":");
        choice->items[2] = body_expression(p);
        return body_whole(p, choice);
    }
    if (body_take(p, "="))
        return assign(p, x, body_expression(p));
    for (size_t i = 0; i < ARRAY_LEN(changes); i++)
        if (p->now.kind == T_SIGN && p->now.text.n == strlen(changes[i]) + 1 &&
            p->now.text.p[p->now.text.n - 1] == '=' &&
            memcmp(p->now.text.p, changes[i], strlen(changes[i])) == 0) {
            body_next(p);
            return assign(p, x, node_binary(p, changes[i], x, body_expression(p)));
        }
    return x;
}

const node *body_expression(body_parser *p)
{
    const node *x = binary(p, 0);
    if (++p->depth > DEPTH_MAX)
        return body_fail(p, "The expression is nested too deep", BYTES_NULL);
    x = with_rest(p, x);
    p->depth--;
    return x;
}
