/* The body of a function as a tree: Java's grammar, as far as such bodies use it. */
#include "cql/script/parser.h"

enum { BODY_MAX = 64 << 10, LOCALS_MAX = 500 };

static const node *one_statement(body_parser *p);

static void add_item(body_parser *p, node *to, const node *item)
{
    to->items = arena_grow(p->arena, to->items, to->n, sizeof *to->items);
    to->items[to->n++] = item;
}

static unsigned declare(body_parser *p, bytes name, value_kind to)
{
    if (body_find_local(p, name) >= 0)
        body_fail(p, "Duplicate local variable", name);
    if (p->n_locals == LOCALS_MAX)
        body_fail(p, "There are too many local variables", BYTES_NULL);
    p->locals = arena_grow(p->arena, p->locals, p->n_locals, sizeof *p->locals);
    p->locals[p->n_locals] = (local){name, to};
    if (p->n_slots <= p->n_locals)
        p->n_slots = p->n_locals + 1;
    return p->n_locals++;
}

/* int a = 1, b; NULL: it is none. */
static const node *declaration(body_parser *p)
{
    body_parser before = *p;
    value_kind to;
    body_take(p, "final");
    if (!body_take_class(p, &to) || p->now.kind != T_NAME) {
        *p = before;
        return NULL;
    }
    node *all = body_node(p, N_BLOCK, 0);
    do {
        bytes name = p->now.text;
        body_next(p);
        const node *from =
            body_take(p, "=") ? body_expression(p) : body_value(p, (value){.kind = V_NULL});
        node *x = body_around(p, N_ASSIGN, from);
        x->slot = declare(p, name, to);
        x->to = to;
        add_item(p, all, x);
    } while (body_take(p, ",") && !p->failed);
    return all;
}

static const node *block(body_parser *p)
{
    unsigned outer = p->n_locals;
    node *x = body_node(p, N_BLOCK, 0);
    while (!body_is(p, "}") && p->now.kind != T_END && !p->failed)
        add_item(p, x, one_statement(p));
    p->n_locals = outer;
    return x;
}

static const node *condition(body_parser *p)
{
    body_expect(p, "(");
    const node *x = body_expression(p);
    body_expect(p, ")");
    return x;
}

static node *loop(body_parser *p, const node *while_true, const node *body, const node *then)
{
    node *x = body_node(p, N_LOOP, 3);
    x->items[0] = while_true;
    x->items[1] = body;
    x->items[2] = then;
    return x;
}

/* for (String s : list) ...; NULL: it is another for. */
static const node *each(body_parser *p)
{
    body_parser before = *p;
    value_kind to;
    body_take(p, "final");
    bool declares = body_take_class(p, &to) && p->now.kind == T_NAME;
    bytes name = p->now.text;
    if (declares)
        body_next(p);
    if (!declares || !body_take(p, ":")) {
        *p = before;
        return NULL;
    }
    node *x = body_node(p, N_EACH, 2);
    x->items[0] = body_expression(p);
    body_expect(p, ")");
    x->slot = declare(p, name, to);
    x->to = to;
    x->items[1] = one_statement(p);
    return x;
}

static const node *for_loop(body_parser *p)
{
    unsigned outer = p->n_locals;
    body_expect(p, "(");
    const node *x = each(p);
    if (!x) {
        node *both = body_node(p, N_BLOCK, 2);
        both->items[0] = body_is(p, ";") ? NULL : declaration(p);
        if (!both->items[0] && !body_is(p, ";"))
            both->items[0] = body_expression(p);
        body_expect(p, ";");
        const node *goes_on = body_is(p, ";") ? NULL : body_expression(p);
        body_expect(p, ";");
        const node *then = body_is(p, ")") ? NULL : body_expression(p);
        body_expect(p, ")");
        both->items[1] = loop(p, goes_on, one_statement(p), then);
        x = both;
    }
    p->n_locals = outer;
    return x;
}

static const node *do_loop(body_parser *p)
{
    const node *body = one_statement(p);
    body_expect(p, "while");
    node *x = loop(p, condition(p), body, NULL);
    x->after = true;
    body_expect(p, ";");
    return x;
}

static const node *if_else(body_parser *p)
{
    node *x = body_node(p, N_IF, 3);
    x->items[0] = condition(p);
    x->items[1] = one_statement(p);
    x->items[2] = body_take(p, "else") ? one_statement(p) : NULL;
    return x;
}

/* throw new RuntimeException("why"); */
static const node *throw(body_parser * p)
{
    body_expect(p, "new");
    body_skip_package(p);
    node *x = body_node(p, N_THROW, 1);
    x->value = value_text(p->now.text);
    body_next(p);
    body_expect(p, "(");
    x->items[0] = body_is(p, ")") ? NULL : body_expression(p);
    body_expect(p, ")");
    return x;
}

/* try { ... } catch (NumberFormatException e) { ... } */
static const node *try_catch(body_parser *p)
{
    unsigned outer = p->n_locals;
    node *x = body_node(p, N_TRY, 2);
    x->items[0] = one_statement(p);
    body_expect(p, "catch");
    body_expect(p, "(");
    body_skip_package(p);
    x->value = value_text(p->now.text);
    body_next(p);
    x->slot = declare(p, p->now.text, V_NULL);
    body_next(p);
    body_expect(p, ")");
    x->items[1] = one_statement(p);
    p->n_locals = outer;
    return x;
}

static const node *one_case(body_parser *p)
{
    node *x = body_node(p, N_CASE, 1);
    if (!body_take(p, "default")) {
        body_expect(p, "case");
        x->items[0] = body_expression(p);
    }
    body_expect(p, ":");
    return x;
}

/* switch (a) { case 1: ...; break; default: ... } */
static const node *choice(body_parser *p)
{
    unsigned outer = p->n_locals;
    node *x = body_node(p, N_SWITCH, 2), *cases = body_node(p, N_BLOCK, 0);
    x->items[0] = condition(p);
    x->items[1] = cases;
    body_expect(p, "{");
    while (!body_is(p, "}") && p->now.kind != T_END && !p->failed)
        add_item(p, cases,
                 body_is(p, "case") || body_is(p, "default") ? one_case(p) : one_statement(p));
    body_expect(p, "}");
    p->n_locals = outer;
    return x;
}

static const node *simple_statement(body_parser *p)
{
    if (body_take(p, "return"))
        return body_around(p, N_RETURN, body_is(p, ";") ? NULL : body_expression(p));
    if (body_take(p, "throw"))
        return throw(p);
    if (body_take(p, "break"))
        return body_node(p, N_BREAK, 0);
    if (body_take(p, "continue"))
        return body_node(p, N_CONTINUE, 0);
    const node *x = declaration(p);
    return x ? x : body_expression(p);
}

static const node *one_statement(body_parser *p)
{
    const node *x;
    if (++p->depth > DEPTH_MAX)
        return body_fail(p, "The statement is nested too deep", BYTES_NULL);
    if (body_take(p, "{")) {
        x = block(p);
        body_expect(p, "}");
    } else if (body_take(p, ";")) {
        x = body_node(p, N_BLOCK, 0);
    } else if (body_take(p, "if")) {
        x = if_else(p);
    } else if (body_take(p, "while")) {
        const node *goes_on = condition(p);
        x = loop(p, goes_on, one_statement(p), NULL);
    } else if (body_take(p, "do")) {
        x = do_loop(p);
    } else if (body_take(p, "for")) {
        x = for_loop(p);
    } else if (body_take(p, "switch")) {
        x = choice(p);
    } else if (body_take(p, "try")) {
        x = try_catch(p);
    } else {
        x = simple_statement(p);
        body_expect(p, ";");
    }
    p->depth--;
    return x;
}

int script_compile(const function_def *f, arena *a, const script **ret, err_info *err)
{
    script *s = arena_new(a, script);
    body_parser p = {.at = arena_strdup(a, f->body), .arena = a, .err = err, .line = 1};
    for (unsigned i = 0; i < f->as.n_args && !p.failed; i++)
        declare(&p, bytes_str(f->arg_names[i]), V_NULL);
    body_next(&p);
    s->function = f;
    if (strlen(f->body) > BODY_MAX)
        body_fail(&p, "A body has at most 64 KiB", BYTES_NULL);
    s->body = block(&p);
    if (!p.failed && p.now.kind != T_END)
        body_fail(&p, "Syntax error on token", p.now.text);
    s->n_locals = p.n_slots;
    *ret = s;
    return p.failed ? ERR_INVALID : 0;
}
