/* relay.c: the serving node's side of a relayed request. */
#include "server/admin/request/relay.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/must.h"
#include "cql/auth/login.h"
#include "server/membership/cluster.h"

enum { PROBE_US = 1000000 };

typedef struct call {
    list link;
    admin_request *q;
    const char *peer;
    uint64_t ticket;
    bool fetched, ended;
    int result;
    co_event changed;
} call;

void relay_put_step(buf *out, relay_step step, uint64_t ticket)
{
    buf_u8(out, step);
    buf_be64(out, ticket);
}

int co_fn relay_send(request *rq, const node *n, const char *peer, bytes body, bytes *ret)
{
    return messaging_ask(n->messaging, rq, &(message){peer, VERB_MANAGEMENT, body}, ret);
}

/* ---- messages of the target ---- */

static void end_call(call *c, int result)
{
    c->ended = true;
    c->result = result;
    co_signal(c->q->admin->home, &c->changed);
}

static void put_request(const call *c, buf *out)
{
    const admin_request *q = c->q;
    const user *u = q->rq.user;
    buf_vbytes(out, bytes_str(q->endpoint->method));
    buf_vbytes(out, bytes_str(q->endpoint->path));
    buf_vbytes(out, bytes_str(q->rq.client ? q->rq.client : ""));
    buf_u8(out, q->standing == PEER_OPERATOR     ? RELAY_OPERATOR
                : q->standing == PEER_LOCAL_USER ? RELAY_LOCAL_USER
                                                 : RELAY_REMOTE);
    buf_nullable(out, u ? bytes_str(user_name(u)) : BYTES_NULL);
    buf_svint(out, u ? user_created(u) : 0);
    buf_vint(out, q->n_params);
    for (unsigned i = 0; i < q->n_params; i++) {
        buf_vbytes(out, bytes_str(q->params[i].name));
        buf_vbytes(out, bytes_str(q->params[i].value));
    }
}

/* A target asks again only if it has forgotten the ticket. */
static int handle_fetch(call *c, buf *reply, err_info *err)
{
    admin_request *q = c->q;
    if (c->fetched) {
        end_call(c, err_set(&q->err, ERR_TIMEOUT,
                            "Node %s restarted or lost its answer. Check whether the operation "
                            "has completed",
                            c->peer));
        return err_set(err, ERR_NOT_FOUND, "the request was already fetched");
    }
    c->fetched = true;
    put_request(c, reply);
    return 0;
}

static int read_answer(call *c, reader *in)
{
    admin_request *q = c->q;
    err_info theirs = {0};
    bool failed = rd_u8(in);
    unsigned status = rd_be16(in);
    bytes body = rd_take(in, rd_left(in));
    if (!in->bad && !failed) {
        buf_bytes(&q->text, body);
        q->text_type = "application/json";
        return 0;
    }
    if (in->bad || error_body_decode(body, &theirs, NULL) < 0 || theirs.code >= 0)
        return err_set(&q->err, ERR_PROTOCOL, "Node %s sent a malformed answer", c->peer);
    if (status >= HTTP_STATUS_BAD_REQUEST && status <= HTTP_STATUS_INSUFFICIENT_STORAGE)
        q->status = (int)status;
    return err_set(&q->err, theirs.code, "%s", theirs.text);
}

static call *find_call(const relay *r, const char *peer, uint64_t ticket)
{
    for (list *i = r->calls.next; i != &r->calls; i = i->next) {
        call *c = container_of(i, call, link);
        if (c->ticket == ticket && !c->ended && strcmp(c->peer, peer) == 0)
            return c;
    }
    return NULL;
}

static int handle_message(void *arg, const message *m, buf *reply, err_info *err)
{
    relay *r = arg;
    reader in = reader_of(m->body);
    unsigned step = rd_u8(&in);
    uint64_t ticket = rd_be64(&in);
    if (in.bad || step > RELAY_ANSWER)
        return err_set(err, ERR_PROTOCOL, "a malformed body: relayed request");
    if (step == RELAY_CALL)
        return r->start_job(r, m->peer, ticket, rd_left(&in) && rd_u8(&in), err);
    call *c = find_call(r, m->peer, ticket);
    if (!c || (step == RELAY_ANSWER && !c->fetched))
        return err_set(err, ERR_NOT_FOUND, "no request has this ticket");
    if (step == RELAY_FETCH)
        return handle_fetch(c, reply, err);
    end_call(c, read_answer(c, &in));
    return 0;
}

/* ---- a call ---- */

static int co_fn probe(const call *c, int64_t deadline, err_info *err)
{
    buf body = {0};
    bytes ignored;
    request rq = *REQUEST(c->q->admin->home, &c->q->arena, err);
    rq.deadline = MIN(deadline, env_mono_us(rq.env) + RELAY_START_US);
    relay_put_step(&body, RELAY_CALL, c->ticket);
    if (c->q->connection && stream_has_ended(c->q->connection->stream))
        buf_u8(&body, true); /* the caller has left */
    int r = relay_send(&rq, c->q->node, c->peer, buf_view(&body), &ignored);
    buf_done(&body);
    return r;
}

/* result: of the last probe. */
static int give_up(const call *c, int result, const err_info *why)
{
    admin_request *q = c->q;
    if (q->admin->stopping)
        return err_set(&q->err, ERR_OVERLOADED,
                       "This node is stopping. The operation may continue on node %s", c->peer);
    if (c->fetched)
        return err_set(&q->err, ERR_TIMEOUT,
                       "Node %s stopped answering. The operation may continue there", c->peer);
    if (result == ERR_NOT_SUPPORTED)
        return err_set(&q->err, result,
                       "Node %s has admin_port: 0. It accepts no requests through other nodes",
                       c->peer);
    if (result == 0 || result == ERR_TIMEOUT)
        return err_set(&q->err, ERR_TIMEOUT, "Node %s %s. The request was not run", c->peer,
                       result ? "does not answer" : "did not connect back to this node");
    q->status = HTTP_STATUS_SERVICE_UNAVAILABLE;
    return err_set(&q->err, ERR_UNAVAILABLE, "Node %s is unavailable (%s). The request was not run",
                   c->peer, why->text);
}

static int co_fn await_answer(call *c)
{
    admin *a = c->q->admin;
    int64_t contact_us = env_mono_us(a->home), deadline = c->q->rq.deadline;
    int64_t until = MIN(deadline, contact_us + RELAY_START_US);
    for (;;) {
        err_info why = {0};
        int r = probe(c, until, &why);
        int64_t now = env_mono_us(a->home);
        contact_us = r == 0 ? now : contact_us;
        if (!c->ended && (r == 0 || c->fetched))
            co_wait(a->home, &c->changed, MIN(until, now + PROBE_US));
        if (c->ended)
            return c->result;
        if (c->fetched)
            until = MIN(deadline, contact_us + RELAY_CONTACT_US);
        if (a->stopping || (r < 0 && !c->fetched) || env_mono_us(a->home) >= until)
            return give_up(c, r, &why);
    }
}

int co_fn relay_call(admin_request *q, const char *address)
{
    call c = {.q = q, .peer = address, .ticket = env_random(q->admin->home)};
    co_event_init(&c.changed);
    list_push(&q->admin->relay->calls, &c.link);
    int r = await_answer(&c);
    list_remove(&c.link);
    return r;
}

/* ---- the parameter ---- */

static int find_target(admin_request *q, const char *name, const char **ret)
{
    char id[UUID_TEXT];
    const ring *r = q->node->ring;
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        const endpoint *e = &r->endpoints[i];
        if (strcmp(e->address, name) != 0 && strcmp(uuid_format(e->host_id, id), name) != 0)
            continue;
        *ret = i == r->local ? NULL : arena_strdup(&q->arena, e->address);
        return 0;
    }
    return err_set(&q->err, ERR_NOT_FOUND, "No node of the cluster has the address or host ID '%s'",
                   name);
}

int relay_take_target(admin_request *q, const char **ret)
{
    const char *name = request_param(q, "node");
    unsigned given = q->n_params;
    q->n_params = 0;
    for (unsigned i = 0; i < given; i++)
        if (strcmp(q->params[i].name, "node") != 0)
            q->params[q->n_params++] = q->params[i];
    if (given - q->n_params > 1)
        return err_set(&q->err, ERR_INVALID,
                       "parameter \"node\" is repeated; send one request for each node");
    *ret = NULL;
    return name ? find_target(q, name, ret) : 0;
}

/* ---- life cycle ---- */

relay *relay_new(admin *a, relay_job_fn *start_job)
{
    relay *r = xzalloc(sizeof *r);
    r->admin = a;
    r->start_job = start_job;
    list_init(&r->calls);
    list_init(&r->jobs);
    co_event_init(&r->job_ended);
    cluster_on_management(a->node, handle_message, r);
    return r;
}

relay *relay_free(relay *r)
{
    cluster_on_management(r->admin->node, NULL, NULL);
    free(r);
    return NULL;
}
