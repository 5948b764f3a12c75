/* The limits on the rate of statements. While one of a connection's statements pauses, the next
 * ones are parked (parked_writes.c), and other messages pass them. */
#include "server/clients/levels.h"
#include "server/native/call.h"

/* Waits for the statement's rate limits, and applies its service level. It then signals `settled`,
 * which lets the connection's next statement start. */
static int co_fn throttle_statement(request *rq, const char **ret_warning)
{
    native_connection *c = rq->work->limit.connection;
    const native_connection *client = c->origin ? c->origin : c;
    const throttle t = {&c->base, &client->base, &c->worker->node->request_rate, "global limit",
                        client->throw_on_overload};
    int r = level_await_rate(t, rq, ret_warning);
    if (r == 0)
        r = throttle_request(&t, rq, ret_warning);
    level_apply(rq);
    co_signal(rq->env, &c->settled);
    return r;
}

void native_apply_rate_limits(native_call *r)
{
    throttle_excuse_wait(&r->c->base, &r->work.limit);
    r->work.limit.throttle = throttle_statement;
}
