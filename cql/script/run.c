/* A script's tree, walked: statements, and what a call may take. */
#include <stdio.h>

#include "cql/script/tree.h"

enum { STEPS_MAX = 3000000 * STEP /* a tenth of a second */, FIRST_MEMORY = 960 };

/* What a statement leads to. */
typedef enum flow { F_NEXT, F_BREAK, F_CONTINUE, F_RETURN } flow;

int machine_throw(machine *m, const char *what, const char *message)
{
    const function_def *f = m->script->function;
    err_info *e = m->err;
    if (e) {
        e->argument_type = "";
        snprintf(e->keyspace, sizeof e->keyspace, "%s", f->keyspace);
        snprintf(e->table, sizeof e->table, "%s", f->as.name);
    }
    return err_set(e, ERR_FUNCTION_FAILURE, "%s%s%s", what, *message ? ": " : "", message);
}

int machine_null(machine *m)
{
    return machine_throw(m, "java.lang.NullPointerException", "");
}

bool machine_spend(machine *m, size_t work)
{
    unsigned left = *m->steps < STEPS_MAX ? STEPS_MAX - *m->steps : 0;
    *m->steps += work < left ? (unsigned)work : left;
    return work < left && !m->overflows;
}

int machine_step(machine *m)
{
    if (m->overflows || m->arena->used > MEMORY_MAX)
        return machine_throw(m, "the function was ended", "it takes too much memory");
    if (!machine_spend(m, STEP))
        return machine_throw(m, "the function was ended", "it takes too many steps");
    return 0;
}

/* ---- statements ---- */

static int run(machine *m, const node *x, flow *ret);

static int run_loop(machine *m, const node *x, flow *ret)
{
    value ignored;
    bool goes_on = true;
    int r = x->items[0] && !x->after ? machine_eval_truth(m, x->items[0], &goes_on) : 0;
    while (r == 0 && goes_on && (r = machine_step(m)) == 0) {
        r = run(m, x->items[1], ret);
        if (r < 0 || *ret == F_RETURN)
            return r;
        if (*ret == F_BREAK)
            break;
        if (x->items[2])
            r = machine_eval(m, x->items[2], &ignored);
        if (r == 0 && x->items[0])
            r = machine_eval_truth(m, x->items[0], &goes_on);
    }
    *ret = F_NEXT;
    return r;
}

static int run_each(machine *m, const node *x, flow *ret)
{
    value of;
    int r = machine_eval(m, x->items[0], &of);
    if (r == 0 && of.kind == V_NULL)
        return machine_null(m);
    if (r == 0 && !value_is_collection(&of))
        return machine_throw(m, "java.lang.ClassCastException", "for needs a collection");
    for (unsigned i = 0; r == 0 && i < of.items->n && (r = machine_step(m)) == 0; i++) {
        m->locals[x->slot] = of.items->at[i];
        r = value_convert(m, x->to, &m->locals[x->slot]);
        if (r == 0)
            r = run(m, x->items[1], ret);
        if (r < 0 || *ret == F_RETURN)
            return r;
        if (*ret == F_BREAK)
            break;
    }
    *ret = F_NEXT;
    return r;
}

static int run_if(machine *m, const node *x, flow *ret)
{
    bool truth;
    int r = machine_eval_truth(m, x->items[0], &truth);
    const node *then = x->items[truth ? 1 : 2];
    return r < 0 || !then ? r : run(m, then, ret);
}

static int run_throw(machine *m, const node *x)
{
    value v = value_text(BYTES_EMPTY);
    int r = x->items[0] ? machine_eval(m, x->items[0], &v) : 0;
    const char *class = arena_str(m->arena, x->value.text);
    return r < 0 ? r
                 : machine_throw(m, arena_printf(m->arena, "java.lang.%s", class),
                                 arena_str(m->arena, value_print(m, &v)));
}

/* Does a catch of that class take what was thrown? What ended the call is not to be caught. */
static bool catches(const machine *m, bytes class)
{
    static const char *const all[] = {"Exception", "RuntimeException", "Throwable"};
    static const char package[] = "java.lang.";
    const char *thrown = m->err->text;
    if (strncmp(thrown, package, strlen(package)) != 0)
        return false;
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        if (bytes_eq_str(class, all[i]))
            return true;
    thrown += strlen(package);
    return bytes_eq(class, bytes_of(thrown, strcspn(thrown, ":"))) ||
           (bytes_eq_str(class, "IllegalArgumentException") &&
            strncmp(thrown, "NumberFormatException", 21) == 0);
}

static int run_try(machine *m, const node *x, flow *ret)
{
    int r = run(m, x->items[0], ret);
    if (r != ERR_FUNCTION_FAILURE || !catches(m, x->value.text))
        return r;
    m->locals[x->slot] = value_text(bytes_str(arena_strdup(m->arena, m->err->text)));
    *m->err = (err_info){0};
    return run(m, x->items[1], ret);
}

/* Where the switch goes on for that value: behind a case, or at the end. */
static int find_case(machine *m, const node *cases, const value *of, unsigned *ret)
{
    value label;
    int r = 0;
    *ret = cases->n;
    for (unsigned i = 0; i < cases->n && r == 0; i++) {
        const node *c = cases->items[i];
        if (!c || c->kind != N_CASE)
            continue;
        if (!c->items[0]) {
            *ret = i;
            continue;
        }
        r = machine_eval(m, c->items[0], &label);
        if (r == 0 && value_equal(m, of, &label)) {
            *ret = i;
            return 0;
        }
    }
    return r;
}

static int run_switch(machine *m, const node *x, flow *ret)
{
    const node *cases = x->items[1];
    unsigned at = 0;
    value of;
    int r = machine_eval(m, x->items[0], &of);
    if (r == 0 && of.kind == V_NULL)
        return machine_null(m);
    if (r == 0)
        r = find_case(m, cases, &of, &at);
    for (; r == 0 && at < cases->n && *ret == F_NEXT; at++)
        r = cases->items[at] ? run(m, cases->items[at], ret) : 0;
    if (*ret == F_BREAK)
        *ret = F_NEXT;
    return r;
}

static int run(machine *m, const node *x, flow *ret)
{
    int r = 0;
    *ret = F_NEXT;
    switch (x->kind) {
    case N_BLOCK:
        for (unsigned i = 0; i < x->n && r == 0 && *ret == F_NEXT; i++)
            r = x->items[i] ? run(m, x->items[i], ret) : 0;
        return r;
    case N_IF:
        return run_if(m, x, ret);
    case N_LOOP:
        return run_loop(m, x, ret);
    case N_EACH:
        return run_each(m, x, ret);
    case N_RETURN:
        *ret = F_RETURN;
        return x->items[0] ? machine_eval(m, x->items[0], &m->result) : 0;
    case N_THROW:
        return run_throw(m, x);
    case N_TRY:
        return run_try(m, x, ret);
    case N_SWITCH:
        return run_switch(m, x, ret);
    case N_CASE:
        return 0;
    case N_BREAK:
    case N_CONTINUE:
        *ret = x->kind == N_BREAK ? F_BREAK : F_CONTINUE;
        return 0;
    default: {
        value ignored;
        return machine_eval(m, x, &ignored);
    }
    }
}

int script_run(const script *s, exec *x, const bytes *args, bytes *ret)
{
    flow end;
    arena memory;
    arena_init(&memory, FIRST_MEMORY);
    machine m = {.script = s,
                 .arena = &memory,
                 .err = x->rq.err,
                 .steps = &x->script_steps,
                 .locals = arena_array(&memory, value, s->n_locals + 1),
                 .now_us = x->now_us};
    for (unsigned i = 0; i < s->function->as.n_args; i++)
        m.locals[i] = value_of_cql(s->function->as.args[i], args[i], &memory);
    int r = run(&m, s->body, &end);
    *ret = BYTES_NULL;
    if (r == 0)
        r = value_to_cql(&m, s->function->returns, &m.result, ret);
    if (r == 0)
        r = machine_step(&m);
    *ret = r < 0 ? BYTES_NULL : arena_copy(x->rq.arena, *ret);
    arena_done(&memory);
    return r;
}
