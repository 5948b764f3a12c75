/* A script's tree, walked: statements, and what a call may take. */
#include <stdio.h>

#include "cql/script/items.h"

enum {
    FIRST_MEMORY = 960,
    NESTED_MAX = 30,
    PAGE_TIMEOUTS = 4, /* all calls for one page together get so many times the timeout of one */
    STEPS_MAX = 3000000 * STEP, /* in place of time, where the clock stands still (simulation) */
};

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

/* ---- limits ---- */

/* The error is kept apart, because a body may throw and catch others before its next step. */
static void keep_error(machine *m)
{
    err_info *kept = arena_alloc(m->arena, sizeof *kept);
    *kept = *m->err;
    m->ended = kept;
}

static void end_call(machine *m, const char *why)
{
    if (m->ended)
        return;
    machine_throw(m, "the function was ended", why);
    keep_error(m);
}

static void check_time(machine *m)
{
    const cql_limits *l = &m->x->q->limits;
    int64_t most_ms = l->function_fail_ms;
    if (l->function_warn_ms && m->used_ns > l->function_warn_ms * 1000000 && !m->x->slow_function)
        m->x->slow_function = m->script->function;
    if (most_ms && m->used_ns > most_ms * 1000000)
        end_call(m, arena_printf(m->arena,
                                 "it ran longer than %lld ms "
                                 "(user_defined_functions_fail_timeout)",
                                 (long long)most_ms));
    else if (most_ms && m->x->script_ns > PAGE_TIMEOUTS * most_ms * 1000000)
        end_call(m, arena_printf(m->arena,
                                 "the calls for one page ran longer than %lld ms "
                                 "(%d times user_defined_functions_fail_timeout)",
                                 (long long)most_ms * PAGE_TIMEOUTS, PAGE_TIMEOUTS));
}

int64_t machine_clock_ns(const machine *m)
{
    return m->x->rq.env ? env_tick_ns(m->x->rq.env) : 0;
}

static void count_time(machine *m)
{
    exec *x = m->x;
    int64_t spent_ns = machine_clock_ns(m) - m->since_ns;
    m->used_ns += spent_ns;
    x->script_ns += spent_ns;
    if (spent_ns)
        check_time(m);
    else if (m->work < STEPS_MAX - x->script_steps)
        x->script_steps += (unsigned)m->work;
    else
        end_call(m, "it takes too many steps");
}

/* Time in which others run, or in which the request waits for memory, does not count. */
static void pause_for(machine *m, size_t size)
{
    if (!m->ended)
        count_time(m);
    env_yield_if_due(m->x->rq.env);
    if (!m->ended && request_reserve(&m->x->rq, size) < 0)
        keep_error(m);
    m->work = 0;
    m->since_ns = machine_clock_ns(m);
}

bool machine_reserve(machine *m, size_t size)
{
    if (m->arena->used + size > MEMORY_MAX)
        end_call(m, "it takes too much memory");
    if (size > WORK_INTERVAL)
        pause_for(m, size);
    return machine_spend(m, size / 256);
}

void machine_check(machine *m)
{
    if (m->arena->used > MEMORY_MAX)
        end_call(m, "it takes too much memory");
    pause_for(m, 0);
}

bool machine_enter(machine *m)
{
    if (m->nested == NESTED_MAX)
        end_call(m, "it takes too much memory");
    if (!machine_spend(m, 1))
        return false;
    m->nested++;
    return true;
}

int machine_step(machine *m)
{
    if (machine_spend(m, STEP))
        return 0;
    *m->err = *m->ended;
    return m->err->code;
}

void script_warn_slow(exec *x)
{
    const function_def *f = x->slow_function;
    const char *text =
        arena_printf(x->rq.arena,
                     "User defined function %s.%s ran longer than %lldms "
                     "(user_defined_functions_warn_timeout)",
                     f->keyspace, f->as.name, (long long)x->q->limits.function_warn_ms);
    log_warn(x->rq.env->log, "%s", text);
    exec_warn(x, text);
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
    for (unsigned i = 0; r == 0 && i < items_in_order(m, &of)->n && (r = machine_step(m)) == 0;
         i++) {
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
                                 value_excerpt(m, &v));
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
    machine_spend(m, cases->n);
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
    machine_spend(m, 1);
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

static int run_call(machine *m, const bytes *args, bytes *ret)
{
    flow end;
    const function_def *f = m->script->function;
    for (unsigned i = 0; i < f->as.n_args; i++)
        m->locals[i] = value_of_cql(m, f->as.args[i], args[i]);
    int r = machine_step(m);
    if (r == 0)
        r = run(m, m->script->body, &end);
    if (r == 0 && (r = machine_step(m)) == 0)
        r = value_to_cql(m, f->returns, &m->result, ret);
    machine_check(m);
    return m->ended ? machine_step(m) : r;
}

int co_fn script_run(const script *s, exec *x, const bytes *args, bytes *ret)
{
    arena memory;
    bytes result = BYTES_NULL;
    request_arena_init(&x->rq, &memory, FIRST_MEMORY);
    machine m = {.script = s,
                 .x = x,
                 .arena = &memory,
                 .err = x->rq.err,
                 .locals = arena_array(&memory, value, s->n_locals + 1),
                 .now_us = x->now_us};
    m.since_ns = machine_clock_ns(&m);
    *ret = BYTES_NULL;
    int r = run_call(&m, args, &result);
    if (r == 0)
        r = request_copy(&x->rq, result, ret);
    arena_done(&memory);
    return r;
}
