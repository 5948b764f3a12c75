/* Flow analysis: every statement is reachable, the end of the body is not, variables are assigned
 * before they are read, and checked exceptions are caught. */
#include "cql/java/compiler/parser.h"

/* What is known at a point of the body. Where a point cannot be reached, nothing is unassigned. */
typedef struct state {
    bool reachable;
    uint64_t unassigned[LOCALS_MAX / 64 + 1]; /* by the variables' positions */
} state;

/* What encloses a statement. */
typedef struct context {
    body_parser *p;
    state *at_break, *at_continue; /* NULL: not allowed */
    class_id caught;               /* the most general checked exception */
} context;

static void join(state *into, const state *other)
{
    into->reachable |= other->reachable;
    for (size_t i = 0; i < ARRAY_LEN(into->unassigned); i++)
        into->unassigned[i] |= other->unassigned[i];
}

static void set_assigned(state *s, const local *variable, bool assigned)
{
    uint64_t *word = &s->unassigned[variable->position / 64], bit = 1ull << variable->position % 64;
    *word = assigned ? *word & ~bit : *word | bit;
}

static void fail_at(const context *c, const node *x, const char *what)
{
    c->p->now.line = x->line;
    body_fail(c->p, "%s", what);
}

static bool is_constant(const node *x, bool truth)
{
    return node_is_constant(x) && x->value.id == C_BOOLEAN && x->value.i == truth;
}

/* ---- expressions ---- */

static void expression(const context *c, const node *x, state *s);

/* Leaves in s the state when x is true. */
static void condition(const context *c, const node *x, state *s, state *when_false)
{
    state other, other_false;
    if (x->kind == N_NOT) {
        *when_false = *s;
        condition(c, x->items[0], when_false, s);
    } else if (x->kind == N_AND) {
        condition(c, x->items[0], s, &other);
        condition(c, x->items[1], s, when_false);
        join(when_false, &other);
    } else if (x->kind == N_OR) {
        condition(c, x->items[0], s, &other);
        condition(c, x->items[1], &other, when_false);
        join(s, &other);
    } else if (x->kind == N_CHOOSE) {
        condition(c, x->items[0], s, &other);
        condition(c, x->items[1], s, when_false);
        condition(c, x->items[2], &other, &other_false);
        join(s, &other);
        join(when_false, &other_false);
    } else {
        expression(c, x, s);
        *when_false = *s;
        if (node_is_constant(x))
            *(is_constant(x, true) ? when_false : s) = (state){s->reachable};
    }
}

static void branching(const context *c, const node *x, state *s)
{
    state other;
    if (x->kind == N_CHOOSE) {
        condition(c, x->items[0], s, &other);
        expression(c, x->items[1], s);
        expression(c, x->items[2], &other);
    } else {
        condition(c, x, s, &other);
    }
    join(s, &other);
}

static void expression(const context *c, const node *x, state *s)
{
    if (x->kind == N_AND || x->kind == N_OR || x->kind == N_CHOOSE) {
        branching(c, x, s);
        return;
    }
    for (unsigned i = 0; i < x->n; i++)
        expression(c, x->items[i], s);
    if (x->kind == N_ASSIGN)
        set_assigned(s, x->local, true);
    if (x->kind == N_LOCAL && s->unassigned[x->local->position / 64] >> x->local->position % 64 & 1)
        fail_at(c, x,
                arena_printf(c->p->arena, "The local variable %s may not have been initialized",
                             arena_str(c->p->arena, x->local->name)));
}

/* ---- statements ---- */

static void check_statement(const context *c, const node *x, state *s);

static void if_else(const context *c, const node *x, state *s)
{
    state other;
    condition(c, x->items[0], s, &other);
    check_statement(c, x->items[1], s);
    if (x->items[2])
        check_statement(c, x->items[2], &other);
    join(s, &other);
}

static void loop(const context *outer, const node *x, state *s)
{
    state at_break = {0}, at_continue = {0}, done;
    context c = {outer->p, &at_break, &at_continue, outer->caught};
    if (x->kind == N_WHILE) {
        condition(&c, x->items[0], s, &done);
        s->reachable = !is_constant(x->items[0], false);
    } else if (x->kind == N_EACH) {
        expression(&c, x->items[0], s);
        done = *s;
        set_assigned(s, x->items[2]->local, true);
    }
    check_statement(&c, x->items[1], s);
    join(s, &at_continue);
    if (x->kind == N_DO)
        condition(&c, x->items[0], s, &done);
    else if (x->kind == N_WHILE && x->items[2])
        expression(&c, x->items[2], s);
    *s = done;
    s->reachable &= !is_constant(x->items[0], true);
    join(s, &at_break);
}

/* A jump to a later case passes these declarations. */
static void note_declarations(const node *x, state *s)
{
    for (unsigned i = 0; x->kind == N_BLOCK && i < x->n; i++)
        if (x->items[i]->kind == N_DECLARE)
            set_assigned(s, x->items[i]->local, false);
}

static void switch_cases(const context *outer, const node *x, state *s)
{
    state at_break = {0};
    context c = {outer->p, &at_break, outer->at_continue, outer->caught};
    bool has_default = false;
    expression(&c, x->items[0], s);
    state entry = *s;
    for (unsigned i = 0; i < x->items[1]->n; i++) {
        const node *item = x->items[1]->items[i];
        if (item->kind == N_CASE) {
            has_default |= !item->value.id;
            join(s, &entry);
        }
        check_statement(&c, item, s);
        note_declarations(item, &entry);
    }
    join(s, &at_break);
    if (!has_default)
        join(s, &entry);
}

static void try_catch(const context *outer, const node *x, state *s)
{
    context c = *outer;
    state handler = *s;
    class_id caught = x->local->type->id;
    if (c.caught != C_THROWABLE && class_extends(C_EXCEPTION, caught))
        c.caught = caught;
    check_statement(&c, x->items[0], s);
    set_assigned(&handler, x->local, true);
    check_statement(outer, x->items[1], &handler);
    join(s, &handler);
}

static void jump(const context *c, const node *x, state *s)
{
    state *target = x->kind == N_BREAK ? c->at_break : c->at_continue;
    if (x->n)
        expression(c, x->items[0], s);
    else if (target)
        join(target, s);
    else
        fail_at(c, x, "break and continue cannot be used outside of a loop or a switch");
    if (x->kind == N_THROW && x->items[0]->kind == N_CALL) {
        class_id thrown = x->items[0]->type->id;
        if (class_extends(C_EXCEPTION, thrown) && !class_extends(thrown, c->caught))
            fail_at(c, x,
                    arena_printf(c->p->arena, "Unhandled exception type %s",
                                 java_classes[thrown].name));
    }
    *s = (state){0};
}

static void check_statement(const context *c, const node *x, state *s)
{
    if (!s->reachable)
        fail_at(c, x, "Unreachable code");
    switch (x->kind) {
    case N_BLOCK:
        for (unsigned i = 0; i < x->n; i++)
            check_statement(c, x->items[i], s);
        return;
    case N_DECLARE:
        set_assigned(s, x->local, false);
        return;
    case N_IF:
        if_else(c, x, s);
        return;
    case N_WHILE:
    case N_DO:
    case N_EACH:
        loop(c, x, s);
        return;
    case N_SWITCH:
        switch_cases(c, x, s);
        return;
    case N_TRY:
        try_catch(c, x, s);
        return;
    case N_RETURN:
    case N_THROW:
    case N_BREAK:
    case N_CONTINUE:
        jump(c, x, s);
        return;
    default:
        expression(c, x, s);
    }
}

void body_check_flow(body_parser *p, const node *body)
{
    state s = {.reachable = true};
    check_statement(&(context){p}, body, &s);
    if (s.reachable)
        body_fail(p, "The function must return a result of type %s",
                  java_type_name(p->arena, p->returns));
}
