/* Evaluates expressions. */
#include "cql/java/methods.h"
#include "cql/java/tree.h"

static value co_fn eval_binary(machine *m, const node *x)
{
    value a = machine_eval(m, x->items[0]), b = machine_eval(m, x->items[1]);
    if (m->stopped)
        return NIL;
    if (x->kind == N_SAME)
        return value_bool(value_same(a, b));
    value v = value_operate(x->op, a, b);
    return v.id ? v : machine_throw(m, C_ARITHMETIC, "/ by zero");
}

static utf16 co_fn eval_printed(machine *m, const node *x)
{
    value v = machine_eval(m, x);
    return m->stopped ? UTF16_EMPTY : value_print(m, v);
}

static value co_fn eval_concat(machine *m, const node *x)
{
    utf16 s = eval_printed(m, x->items[0]);
    utf16_add(m, &s, eval_printed(m, x->items[1]));
    return value_string(m, s);
}

static value co_fn eval_assignment(machine *m, const node *x)
{
    value *variable = &m->locals[x->local->slot], before = *variable;
    value v = machine_eval(m, x->items[0]);
    if (!m->stopped)
        *variable = v;
    return x->postfix ? before : v;
}

static value co_fn eval_call(machine *m, const node *x)
{
    value args[ARGUMENTS_MAX];
    unsigned flags = x->method->flags;
    for (unsigned i = 0; i < x->n; i++)
        args[i] = machine_eval(m, x->items[i]);
    for (unsigned i = 0; i < x->n; i++)
        if (!args[i].id && (!(flags & NULLS) || (!i && !(flags & STATIC))))
            return machine_null(m);
    if (m->stopped)
        return NIL;
    return x->method->run(m, &(invocation){args, x->n, x->method->variant, x->type});
}

static value co_fn eval_unary(machine *m, const node *x)
{
    value v = machine_eval(m, x->items[0]);
    if (m->stopped)
        return NIL;
    switch (x->kind) {
    case N_NOT:
        return value_bool(!v.i);
    case N_AND:
        return v.i ? machine_eval(m, x->items[1]) : v;
    case N_OR:
        return v.i ? v : machine_eval(m, x->items[1]);
    case N_CHOOSE:
        return machine_eval(m, x->items[v.i ? 1 : 2]);
    case N_CONVERT:
        return v.id ? value_convert(v, x->type->id) : machine_null(m);
    case N_BOX:
        return value_box(m, v);
    default:
        must(x->kind == N_CAST);
        return value_check(m, v, x->type->id);
    }
}

value co_fn machine_eval(machine *m, const node *x)
{
    if (!machine_spend(m, x->kind == N_CONVERT || x->implicit ? 1 : STEP))
        return NIL;
    switch (x->kind) {
    case N_VALUE:
        return x->value;
    case N_LOCAL: /* a stored body may read a primitive before it assigns it */
        return x->type->primitive && !m->locals[x->local->slot].id ? machine_null(m)
                                                                   : m->locals[x->local->slot];
    case N_BINARY:
    case N_SAME:
        return eval_binary(m, x);
    case N_CONCAT:
        return eval_concat(m, x);
    case N_ASSIGN:
        return eval_assignment(m, x);
    case N_CALL:
        return eval_call(m, x);
    default:
        return eval_unary(m, x);
    }
}
