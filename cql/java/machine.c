/* One call of a function: its arguments and result, exceptions, and limits. */
#include <stdio.h>

#include "cql/java/tree.h"

enum {
    NESTED_MAX = 30,
    PAGE_TIMEOUTS = 4, /* all calls for one page together get so many times the timeout of one */
    STEPS_MAX = 3000000 * STEP, /* in place of time, where the clock stands still (simulation) */
};

/* ---- stopping ---- */

value machine_raise(machine *m, value exception)
{
    if (!m->stopped)
        m->thrown = exception;
    m->stopped = true;
    return NIL;
}

value co_fn machine_throw(machine *m, class_id exception, const char *format, ...)
{
    va_list ap;
    utf16 message = UTF16_EMPTY;
    va_start(ap, format);
    utf16_add_utf8(m, &message, bytes_str(arena_vprintf(m->arena, format, ap)));
    va_end(ap);
    value e = value_fresh(m, (value){exception});
    e.string = message.n ? value_string(m, message).string : NULL;
    return machine_raise(m, e);
}

value machine_null(machine *m)
{
    return machine_raise(m, value_fresh(m, (value){C_NULL_POINTER}));
}

static void fail(machine *m, const char *what, const char *message)
{
    const function_def *f = m->script->function;
    err_info *e = m->x->rq.err;
    if (m->ended)
        return;
    m->stopped = m->ended = true;
    e->argument_type = "";
    snprintf(e->keyspace, sizeof e->keyspace, "%s", f->keyspace);
    snprintf(e->table, sizeof e->table, "%s", f->as.name);
    err_set(e, ERR_FUNCTION_FAILURE, "%s%s%s", what, *message ? ": " : "", message);
}

value machine_give_up(machine *m, class_id exception, const char *why)
{
    const class_info *c = &java_classes[exception];
    if (!m->stopped)
        fail(m, arena_printf(m->arena, "%s.%s", c->package, c->name), why);
    return NIL;
}

static void end_call(machine *m, const char *why)
{
    fail(m, "the function was terminated", why);
}

/* ---- limits ---- */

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
    request_discount(&x->rq, spent_ns);
    x->script_ns += spent_ns;
    if (spent_ns)
        check_time(m);
    else if (m->work < STEPS_MAX - x->script_steps)
        x->script_steps += (unsigned)m->work;
    else
        end_call(m, "it takes too many steps");
}

/* Time in which others run, or in which the request waits for memory, does not count. */
static void co_fn pause_for(machine *m, size_t size)
{
    if (!m->ended)
        count_time(m);
    if (m->ended)
        env_yield_if_due(m->x->rq.env);
    else if (request_checkpoint(&m->x->rq) < 0 || request_reserve(&m->x->rq, size) < 0)
        m->stopped = m->ended = true;
    m->work = 0;
    m->since_ns = machine_clock_ns(m);
}

bool co_fn machine_reserve(machine *m, size_t size)
{
    if (m->arena->used + size > m->memory_max)
        end_call(m, "it takes too much memory");
    if (size > WORK_INTERVAL)
        pause_for(m, size);
    return machine_spend(m, size / 256);
}

void *co_fn machine_alloc(machine *m, size_t size)
{
    return machine_reserve(m, size) ? arena_alloc(m->arena, size + !size) : NULL;
}

void co_fn machine_check(machine *m)
{
    if (m->arena->used > m->memory_max)
        end_call(m, "it takes too much memory");
    pause_for(m, 0);
}

bool co_fn machine_enter(machine *m)
{
    if (m->nested == NESTED_MAX)
        end_call(m, "it takes too much memory");
    if (!machine_spend(m, 1))
        return false;
    m->nested++;
    return true;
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

/* ---- the call ---- */

void machine_touch(machine *m, const void *collection, touch x)
{
    watch *w = m->watch;
    if (!w || w->collection != collection || w->n > w->most)
        return;
    if (w->n && w->at[w->n - 1].entry == x.entry && w->at[w->n - 1].index == x.index)
        return;
    if (w->n++ < w->most)
        w->at[w->n - 1] = x;
}

machine machine_begin(const script *s, exec *x, arena *a)
{
    machine m = {.script = s,
                 .x = x,
                 .arena = a,
                 .memory_max = MEMORY_MAX,
                 .locals = arena_array(a, value, s->n_slots + 1)};
    m.since_ns = machine_clock_ns(&m);
    return m;
}

void co_fn machine_call(machine *m, const bytes *args, unsigned first)
{
    const function_def *f = m->script->function;
    for (unsigned i = first; i < f->as.n_args; i++)
        m->locals[i] = value_of_cql(m, f->as.args[i], args[i]);
    if (machine_spend(m, STEP + m->script->n_slots / 16))
        machine_run(m, m->script->body);
}

int co_fn machine_end(machine *m, value result, bytes *ret)
{
    *ret = BYTES_NULL;
    bytes encoded = m->stopped ? BYTES_NULL : value_to_cql(m, m->script->function->returns, result);
    machine_check(m);
    if (m->stopped && !m->ended) {
        m->stopped = false;
        machine_give_up(m, m->thrown.id,
                        m->thrown.string ? utf16_excerpt(m, *m->thrown.string) : "");
    }
    int r = m->ended ? m->x->rq.err->code : request_copy(&m->x->rq, encoded, ret);
    arena_done(m->arena);
    return r;
}

int co_fn script_run(const script *s, exec *x, const bytes *args, bytes *ret)
{
    arena memory;
    arena_init(&memory, FIRST_MEMORY);
    machine m = machine_begin(s, x, &memory);
    machine_call(&m, args, 0);
    return machine_end(&m, m.result, ret);
}
