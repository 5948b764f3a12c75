#include "cql/terms/timeout.h"

#include "model/type/calendar.h"

int co_fn compile_timeouts(compiler *c, statement *s)
{
    const ast_terms *given = &s->ast->timeouts;
    const term **all = arena_array(c->rq.arena, const term *, given->n + 1);
    int r = 0;
    if (s->ast->kind == AST_TRUNCATE)
        c->table = s->truncate; /* a marker is described with its table */
    for (unsigned i = 0; i < given->n && r == 0; i++)
        r = compile_term(c, given->at[i], type_native(TYPE_DURATION), "[timeout]", &all[i]);
    s->n_timeouts = given->n;
    s->timeouts = all;
    return r;
}

static int co_fn read_timeout(exec *x, const term *t, int64_t *ret_us)
{
    enum { MONTHS, DAYS, NANOSECONDS };
    bytes v;
    int64_t parts[3];
    int r = term_value(t, x, &v);
    if (r < 0)
        return r;
    if (!v.p || bytes_is_unset(v) || !duration_read(v, parts))
        return err_set(x->rq.err, ERR_INVALID, "Timeout value cannot be unset/null");
    if (parts[MONTHS] || parts[DAYS])
        return err_set(x->rq.err, ERR_INVALID, "Timeout values cannot be expressed in days/months");
    if (parts[NANOSECONDS] % 1000000)
        return err_set(x->rq.err, ERR_INVALID,
                       "Timeout values cannot have granularity finer than milliseconds");
    if (parts[NANOSECONDS] < 0)
        return err_set(x->rq.err, ERR_INVALID, "Timeout values must be non-negative");
    *ret_us = parts[NANOSECONDS] / 1000;
    return 0;
}

int co_fn exec_apply_timeouts(exec *x, const statement *s)
{
    for (unsigned i = 0; i < s->n_timeouts; i++) {
        int64_t us = 0;
        int r = read_timeout(x, s->timeouts[i], &us);
        if (r < 0)
            return r;
        int64_t deadline = env_mono_us(x->rq.env) + us;
        if (request_default_timeout_ms(&x->rq)) {
            x->rq.work->limit.default_timeout_ms = 0;
            x->rq.deadline = deadline;
        } else if (deadline < x->rq.deadline) {
            x->rq.deadline = deadline;
        }
        x->rq.has_timeout = true;
    }
    return 0;
}
