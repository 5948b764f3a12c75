/* Executes statements. */
#include "cql/java/library/containers.h"
#include "cql/java/tree.h"

/* How a statement completes. F_LEAVE: by return, or because the machine has stopped. */
typedef enum flow { F_NEXT, F_BREAK, F_CONTINUE, F_LEAVE } flow;

static flow co_fn run(machine *m, const node *x);

static bool co_fn holds(machine *m, const node *condition)
{
    return machine_eval(m, condition).i && !m->stopped;
}

static flow co_fn run_from(machine *m, const node *block, unsigned at)
{
    flow f = F_NEXT;
    while (at < block->n && f == F_NEXT)
        f = run(m, block->items[at++]);
    return f;
}

static flow co_fn run_loop(machine *m, const node *x)
{
    for (bool first = x->kind == N_DO; first || holds(m, x->items[0]); first = false) {
        flow f = run(m, x->items[1]);
        if (f == F_LEAVE || f == F_BREAK)
            return f == F_BREAK ? F_NEXT : f;
        run(m, x->items[2]);
    }
    return F_NEXT;
}

static flow co_fn run_each(machine *m, const node *x)
{
    value of = machine_eval(m, x->items[0]);
    if (!of.id)
        machine_null(m);
    if (m->stopped)
        return F_LEAVE;
    for (iterator it = iterator_of(m, of); iterator_next(m, &it, &m->locals[x->local->slot]);) {
        machine_eval(m, x->items[2]);
        flow f = run(m, x->items[1]);
        if (f == F_LEAVE || f == F_BREAK)
            return f == F_BREAK ? F_NEXT : f;
    }
    return F_NEXT;
}

static flow co_fn run_try(machine *m, const node *x)
{
    flow f = run(m, x->items[0]);
    if (!m->stopped || m->ended || !class_extends(m->thrown.id, x->local->type->id))
        return f;
    m->locals[x->local->slot] = m->thrown;
    m->stopped = false;
    return run(m, x->items[1]);
}

static flow co_fn run_switch(machine *m, const node *x)
{
    const node *cases = x->items[1];
    unsigned start = cases->n;
    value selector = machine_eval(m, x->items[0]);
    if (!selector.id)
        machine_null(m);
    for (unsigned i = 0; i < cases->n && machine_spend(m, 1); i++) {
        const node *c = cases->items[i];
        if (c->kind != N_CASE || (c->value.id && !value_equal(m, selector, c->value)))
            continue;
        start = i;
        if (c->value.id)
            break;
    }
    flow f = run_from(m, cases, start);
    return f == F_BREAK ? F_NEXT : f;
}

static flow co_fn dispatch(machine *m, const node *x)
{
    value v;
    switch (x->kind) {
    case N_BLOCK:
        return run_from(m, x, 0);
    case N_DECLARE:
        m->locals[x->local->slot] = NIL;
        return F_NEXT;
    case N_IF:
        return run(m, x->items[holds(m, x->items[0]) ? 1 : 2]);
    case N_WHILE:
    case N_DO:
        return run_loop(m, x);
    case N_EACH:
        return run_each(m, x);
    case N_RETURN:
        v = machine_eval(m, x->items[0]);
        m->result = m->stopped ? NIL : v;
        return F_LEAVE;
    case N_THROW:
        v = machine_eval(m, x->items[0]);
        v.id ? machine_raise(m, v) : machine_null(m);
        return F_LEAVE;
    case N_TRY:
        return run_try(m, x);
    case N_SWITCH:
        return run_switch(m, x);
    case N_CASE:
        return F_NEXT;
    case N_BREAK:
        return F_BREAK;
    case N_CONTINUE:
        return F_CONTINUE;
    default:
        machine_eval(m, x);
        return F_NEXT;
    }
}

static flow co_fn run(machine *m, const node *x)
{
    flow f = x && machine_spend(m, 1) ? dispatch(m, x) : F_NEXT;
    return m->stopped ? F_LEAVE : f;
}

void co_fn machine_run(machine *m, const node *body)
{
    run(m, body);
}
