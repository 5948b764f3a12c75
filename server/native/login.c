/* Logins after STARTUP: AUTHENTICATE, AUTH_RESPONSE and AUTH_SUCCESS. */
#include "server/clients/logins.h"
#include "server/native/call.h"

void co_fn native_request_login(native_call *r)
{
    size_t at = native_answer(r, OP_AUTHENTICATE, 0);
    const char *name = arena_printf(r->rq->arena, "org.apache.cassandra.auth.%s",
                                    r->c->worker->node->config->authenticator);
    native_put_string(stream_output(r->c->stream), bytes_str(name));
    native_end(stream_output(r->c->stream), at);
}

/* The Python driver never reconnects to a node that has refused its login, so an application would
 * stay out after an outage, or after its role was restored. It does retry after a protocol error.
 */
static bool would_give_up(const native_connection *c)
{
    return c->base.login_may_recover &&
           memmem(c->startup.p, c->startup.n, "Python", strlen("Python"));
}

int co_fn native_handle_login(native_call *r)
{
    native_connection *c = r->c;
    bytes name = BYTES_EMPTY, password = BYTES_EMPTY;
    if (!c->greeted || c->ready)
        return err_set(r->rq->err, ERR_PROTOCOL, "Unexpected message AUTH_RESPONSE, %s",
                       c->ready ? "the connection is ready" : "expecting STARTUP or OPTIONS");
    int e = connection_needs_password(c->worker->node, &c->base, r->rq->arena)
                ? native_read_plain(r->q.token, &name, &password, r->rq->err)
                : 0;
    if (e == 0)
        e = connection_login(c->worker->node, &c->base, r->rq, name, password);
    else
        cql_log_failed_login(c->worker->node->cql, r->rq, BYTES_EMPTY);
    if (e == ERR_BAD_CREDENTIALS && would_give_up(c))
        e = r->rq->err->code = ERR_PROTOCOL;
    if (e < 0)
        return e;
    c->ready = true;
    size_t at = native_answer(r, OP_AUTH_SUCCESS, 0);
    native_put_bytes(stream_output(c->stream), BYTES_NULL);
    native_finish(c, at);
    return 0;
}
