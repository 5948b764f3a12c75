/* The grammar of statements, and a function's body as a whole. */
#include "cql/java/compiler/parser.h"

enum { BODY_MAX = 64 << 10 };

static node *one_statement(body_parser *p);

static node *new_block(body_parser *p)
{
    return body_node(p, N_BLOCK, 0);
}

static void add_item(body_parser *p, node *to, node *item)
{
    to->items = arena_grow(p->arena, to->items, to->n, sizeof *to->items);
    to->items[to->n++] = item;
}

static bool at_end_of_block(const body_parser *p)
{
    return p->failed || p->now.kind == T_END || body_is(p, "}");
}

/* ---- variables ---- */

static local *declare(body_parser *p, bytes name, const java_type *t)
{
    local *variable = arena_new(p->arena, local);
    if (name.n && body_find_local(p, name))
        body_fail(p, "%s Duplicate local variable", arena_str(p->arena, name));
    if (name.n && p->n_locals == LOCALS_MAX)
        body_fail(p, "There are too many local variables");
    *variable = (local){name, t, p->n_slots++, p->n_locals};
    if (!name.n || p->failed)
        return variable;
    p->locals = arena_grow(p->arena, p->locals, p->n_locals, sizeof *p->locals);
    p->locals[p->n_locals++] = variable;
    return variable;
}

/* The start of a declaration. */
typedef struct declared {
    const java_type *type; /* NULL: var */
    bool final;
} declared;

static bool take_declared(body_parser *p, declared *ret)
{
    token start = p->now;
    ret->final = body_take(p, "final");
    bool inferred = body_take(p, "var");
    ret->type = inferred ? NULL : body_take_type(p);
    if (ret->type && ret->type->diamond)
        body_fail(p, "'<>' is allowed only after new");
    if ((inferred || ret->type) && p->now.kind == T_NAME)
        return true;
    p->now = start;
    return false;
}

static const java_type *inferred_type(body_parser *p, const node *from)
{
    if (!from || from->type->id == C_NULL || from->type->id == C_VOID)
        return body_fail(p, "Cannot infer the type of the variable")->type;
    return java_settled(p->arena, from->type);
}

static void declarator(body_parser *p, const declared *d, node *block)
{
    bytes name = body_identifier(p);
    local *variable = d->type ? declare(p, name, d->type) : NULL;
    node *from = body_take(p, "=") ? body_expression(p) : NULL, *x = body_node(p, N_DECLARE, 0);
    if (!variable)
        variable = declare(p, name, inferred_type(p, from));
    x->local = variable;
    add_item(p, block, x);
    if (!from)
        return;
    x = body_store(p, variable, from);
    add_item(p, block, x);
    variable->final = d->final;
    if (d->final && !p->failed && node_is_constant(x->items[0]) &&
        x->items[0]->type->id == variable->type->id)
        variable->constant = x->items[0];
}

/* int a = 1, b. NULL: it is no declaration. */
static node *declaration(body_parser *p)
{
    declared d;
    if (!take_declared(p, &d))
        return NULL;
    node *block = new_block(p);
    do
        declarator(p, &d, block);
    while (d.type && body_take(p, ","));
    return block;
}

/* ---- statements ---- */

static node *block_statement(body_parser *p)
{
    node *x = declaration(p);
    if (!x)
        return one_statement(p);
    body_expect(p, ";");
    return x;
}

static node *statements(body_parser *p)
{
    unsigned outer = p->n_locals;
    node *x = new_block(p);
    while (!at_end_of_block(p))
        add_item(p, x, block_statement(p));
    p->n_locals = outer;
    return x;
}

static node *braced(body_parser *p)
{
    if (!body_is(p, "{"))
        body_object(p, "Syntax error, \"{\" expected");
    return one_statement(p);
}

static node *expression_statement(body_parser *p)
{
    node *whole = body_expression(p), *x = body_erased(whole);
    if (whole->parenthesized || (x->kind != N_ASSIGN && x->kind != N_CALL))
        body_object(p, "Syntax error, the expression is not a statement");
    return x;
}

static node *expression_statements(body_parser *p, const char *end)
{
    node *x = new_block(p);
    for (bool more = !body_is(p, end); more; more = body_take(p, ","))
        add_item(p, x, expression_statement(p));
    return x;
}

static node *parenthesized(body_parser *p)
{
    body_expect(p, "(");
    node *x = body_expression(p);
    body_expect(p, ")");
    return x;
}

static node *condition(body_parser *p, node *x)
{
    return body_coerce(p, x, java_primitive(C_BOOLEAN));
}

/* for (String s : list), after the colon. */
static node *each(body_parser *p, const declared *d, bytes name)
{
    node *x = body_node(p, N_EACH, 3);
    x->items[0] = body_expression(p);
    body_expect(p, ")");
    const java_type *of = java_settled(p->arena, x->items[0]->type);
    if (of->id != C_ARRAY && !class_extends(of->id, C_COLLECTION))
        return body_fail(p, "Can only iterate over an array or a collection");
    const java_type *element = java_upper_bound(p->arena, of->args[0]);
    x->local = declare(p, BYTES_EMPTY, java_class(C_OBJECT));
    node *next = body_operation(p, N_CAST, element, body_local(p, x->local), NULL);
    next->implicit = true;
    local *variable = declare(p, name, d->type ? d->type : element);
    x->items[2] = body_store(p, variable, next);
    variable->final = d->final;
    x->items[1] = one_statement(p);
    return x;
}

static node *counted(body_parser *p)
{
    node *both = new_block(p), *loop = body_node(p, N_WHILE, 3), *start = declaration(p);
    add_item(p, both, start ? start : expression_statements(p, ";"));
    body_expect(p, ";");
    loop->items[0] =
        condition(p, body_is(p, ";") ? body_value(p, value_bool(true)) : body_expression(p));
    body_expect(p, ";");
    loop->items[2] = expression_statements(p, ")");
    body_expect(p, ")");
    loop->items[1] = one_statement(p);
    add_item(p, both, loop);
    return both;
}

static node *for_loop(body_parser *p)
{
    unsigned outer = p->n_locals;
    declared d;
    body_expect(p, "(");
    token start = p->now;
    bytes name = take_declared(p, &d) ? body_identifier(p) : BYTES_NULL;
    bool iterates = name.p && body_take(p, ":");
    if (!iterates)
        p->now = start;
    node *x = iterates ? each(p, &d, name) : counted(p);
    p->n_locals = outer;
    return x;
}

static node *while_loop(body_parser *p)
{
    node *x = body_node(p, N_WHILE, 3);
    x->items[0] = condition(p, parenthesized(p));
    x->items[1] = one_statement(p);
    return x;
}

static node *do_loop(body_parser *p)
{
    node *x = body_node(p, N_DO, 3);
    x->items[1] = one_statement(p);
    body_expect(p, "while");
    x->items[0] = condition(p, parenthesized(p));
    body_expect(p, ";");
    return x;
}

static node *if_else(body_parser *p)
{
    node *x = body_node(p, N_IF, 3);
    x->items[0] = condition(p, parenthesized(p));
    x->items[1] = one_statement(p);
    x->items[2] = body_take(p, "else") ? one_statement(p) : NULL;
    return x;
}

static node *try_catch(body_parser *p)
{
    unsigned outer = p->n_locals;
    node *x = body_node(p, N_TRY, 2);
    x->items[0] = braced(p);
    body_expect(p, "catch");
    body_expect(p, "(");
    body_take(p, "final");
    class_id caught = body_take_class(p);
    if (!class_extends(caught, C_THROWABLE))
        return body_fail(p, "%s cannot be resolved to an exception",
                         caught ? java_classes[caught].name : body_word(p));
    x->local = declare(p, body_identifier(p), java_class(caught));
    body_expect(p, ")");
    x->items[1] = braced(p);
    p->n_locals = outer;
    return x;
}

static node *case_label(body_parser *p, const java_type *selector, map *seen)
{
    node *x = body_node(p, N_CASE, 0);
    if (!body_take(p, "default")) {
        body_expect(p, "case");
        node *label = body_expression(p);
        if (!node_is_constant(label))
            return body_fail(p, "case expressions must be constant expressions");
        body_coerce(p, label, selector);
        x->value =
            label->type->primitive ? value_convert(label->value, selector->id) : label->value;
    }
    if (map_put(seen, x->value.id ? bytes_of(&x->value.i, sizeof x->value.i) : BYTES_EMPTY, x))
        body_object(p, "Duplicate case");
    body_expect(p, ":");
    return x;
}

static node *switch_cases(body_parser *p)
{
    unsigned outer = p->n_locals;
    map seen = {.arena = p->arena};
    node *x = body_node(p, N_SWITCH, 2), *cases = x->items[1] = new_block(p);
    x->items[0] = parenthesized(p);
    const java_type *t = x->items[0]->type;
    if (t->id != C_STRING && !class_widens(t->id, p->stored ? C_LONG : C_INT))
        return body_fail(p, "Cannot switch on a value of type %s", java_type_name(p->arena, t));
    body_expect(p, "{");
    while (!at_end_of_block(p)) {
        bool label = !cases->n || body_is(p, "case") || body_is(p, "default");
        add_item(p, cases, label ? case_label(p, t, &seen) : block_statement(p));
    }
    body_expect(p, "}");
    p->n_locals = outer;
    return x;
}

/* The result of a stored body that has another type is checked at each call (value_to_cql). */
static node *returned(body_parser *p)
{
    node *x = body_node(p, N_RETURN, 1);
    if (body_is(p, ";"))
        body_object(p, "The function must return a result");
    node *result = body_is(p, ";") ? body_value(p, NIL) : body_expression(p);
    bool unchecked = p->stored && !body_fits(result, p->returns, BY_ASSIGNMENT);
    x->items[0] = unchecked ? result : body_coerce(p, result, p->returns);
    return x;
}

static node *simple_statement(body_parser *p)
{
    if (body_take(p, "return"))
        return returned(p);
    if (body_take(p, "break"))
        return body_node(p, N_BREAK, 0);
    if (body_take(p, "continue"))
        return body_node(p, N_CONTINUE, 0);
    if (!body_take(p, "throw"))
        return body_is(p, ";") ? new_block(p) : expression_statement(p);
    node *x = body_node(p, N_THROW, 1);
    x->items[0] = body_coerce(p, body_expression(p), java_class(C_THROWABLE));
    return x;
}

static node *block(body_parser *p)
{
    node *x = statements(p);
    body_expect(p, "}");
    return x;
}

static node *any_statement(body_parser *p)
{
    static const struct {
        const char *word;
        node *(*rest)(body_parser *p);
    } compound[] = {{"{", block},      {"if", if_else},   {"while", while_loop},
                    {"do", do_loop},   {"for", for_loop}, {"switch", switch_cases},
                    {"try", try_catch}};
    for (size_t i = 0; i < ARRAY_LEN(compound); i++)
        if (body_take(p, compound[i].word))
            return compound[i].rest(p);
    node *x = simple_statement(p);
    body_expect(p, ";");
    return x;
}

static node *one_statement(body_parser *p)
{
    node *x = ++p->depth > DEPTH_MAX ? body_fail(p, "The statement is nested too deep")
                                     : any_statement(p);
    p->depth--;
    return x;
}

/* ---- the function ---- */

/* As in Cassandra, arguments that cannot be null are primitives. The result is always a reference.
 */
static node *function_body(body_parser *p, const function_def *f)
{
    p->strings.arena = p->arena;
    p->returns = java_type_of_cql(p->arena, f->returns);
    p->now.line = 1;
    if (strlen(f->body) > BODY_MAX)
        return body_fail(p, "A function body may have at most 64 KiB");
    for (unsigned i = 0; i < f->as.n_args && !p->failed; i++) {
        const java_type *t = java_type_of_cql(p->arena, f->as.args[i]);
        declare(p, bytes_str(f->arg_names[i]),
                !f->called_on_null && class_is_box(t->id) ? java_primitive(t->id) : t);
    }
    body_open(p, f->body);
    node *x = statements(p);
    return p->now.kind == T_END ? x : body_fail(p, "%s Syntax error on token", body_word(p));
}

int script_check(const function_def *f, arena *a, err_info *err)
{
    body_parser p = {.arena = a, .err = err};
    const node *body = function_body(&p, f);
    if (!p.failed)
        body_check_flow(&p, body);
    return p.failed ? ERR_INVALID : 0;
}

int script_compile(const function_def *f, arena *a, const script **ret, err_info *err)
{
    body_parser p = {.arena = a, .err = err, .stored = true};
    script *s = arena_new(a, script);
    s->function = f;
    s->body = function_body(&p, f);
    s->n_slots = p.n_slots;
    *ret = s;
    return p.failed ? ERR_INVALID : 0;
}
