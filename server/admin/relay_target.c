/* relay_target.c: runs the requests that other nodes relay to this one.
 *
 * The serving node vouches for the caller's role or standing. This node applies its own
 * admin_relay, its own admin_login and the role's permissions.
 */
#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "cql/auth/login.h"
#include "server/admin/monitor/monitor.h"
#include "server/admin/port.h"

enum { JOBS_MAX = 256, RETRY_US = 100000, CLIENT_MAX = 64 };
enum { ADMIN_RELAY_AUTO, ADMIN_RELAY_ALWAYS, ADMIN_RELAY_NEVER };

typedef struct job {
    list link;
    char *peer; /* not in the arena, which would be charged to the message that starts the job */
    uint64_t ticket;
    admin_request q;
    bool collects;     /* the request is one of monitor_endpoint */
    unsigned standing; /* on the serving node, such as RELAY_OPERATOR */
    bytes role;        /* null: anonymous */
    int64_t role_created;
} job;

/* ---- the request ---- */

static bool is_client_address(bytes text)
{
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] <= ' ' || text.p[i] > '~' || text.p[i] == '|')
            return false;
    return text.n > 0 && text.n <= CLIENT_MAX;
}

static int read_params(admin_request *q, reader *in)
{
    int r = 0;
    for (uint64_t n = rd_vint(in); n > 0 && r == 0 && !in->bad; n--) {
        bytes name = rd_vbytes(in), value = rd_vbytes(in);
        r = in->bad ? 0 : request_add_param(q, name, value);
    }
    return r;
}

static int malformed(job *j)
{
    return err_set(&j->q.err, ERR_PROTOCOL, "Node %s relayed a malformed request", j->peer);
}

static int decode_request(job *j, bytes body)
{
    admin_request *q = &j->q;
    reader in = reader_of(body);
    bytes method = rd_vbytes(&in), path = rd_vbytes(&in), client = rd_vbytes(&in);
    j->standing = rd_u8(&in);
    j->role = rd_nullable(&in);
    j->role_created = rd_svint(&in);
    if (in.bad)
        return malformed(j);
    const char *allow;
    q->path = arena_str(&q->arena, path);
    q->endpoint = monitor_endpoint(q->path);
    j->collects = q->endpoint != NULL;
    if (!j->collects)
        q->endpoint = endpoint_find(arena_str(&q->arena, method), q->path, &allow);
    if (!q->endpoint || !(j->collects || endpoint_is_relayed(q->endpoint)))
        return err_set(&q->err, ERR_NOT_SUPPORTED, "The release of this node has no endpoint %s",
                       q->path);
    int r = read_params(q, &in);
    /* A request without a client would pass every permission check. */
    if (in.bad || !(j->collects || is_client_address(client)) ||
        (j->role.p && !(j->role.n && request_is_text(j->role))))
        return malformed(j);
    q->rq.client = arena_str(&q->arena, client);
    return r;
}

/* ---- access ---- */

/* These reach beyond the node's data, which is all that the internode port exposes otherwise. */
static bool needs_direct_call(const admin_request *q)
{
    return request_param(q, "directory") || q->endpoint->handler == admin_enable_audit ||
           q->endpoint->handler == admin_disable_audit;
}

static int check_policy(job *j)
{
    admin_request *q = &j->q;
    const config *c = q->node->config;
    bool is_private = c->admin_address && address_is_loopback(c->admin_address);
    if (c->admin_relay == ADMIN_RELAY_NEVER || (c->admin_relay == ADMIN_RELAY_AUTO && is_private &&
                                                !env_has_address(q->node->home, j->peer)))
        return err_set(&q->err, ERR_UNAUTHORIZED,
                       "Node %s accepts no requests through other nodes. Use its own management "
                       "port, or set admin_relay: always there",
                       c->broadcast_address);
    if (needs_direct_call(q))
        return err_set(&q->err, ERR_UNAUTHORIZED,
                       "Changes to the audit log and loads from a directory cannot be relayed. Use "
                       "the management port of node %s",
                       c->broadcast_address);
    return 0;
}

/* Without passwords, one node's operator manages the ring, and so does a role whose permission
 * the serving node has checked. With passwords, a standing holds only on its own machine. */
static peer_standing standing_here(const job *j)
{
    const node *n = j->q.node;
    if (node_requires_login(n) && !env_has_address(n->home, j->peer))
        return PEER_REMOTE;
    if (j->role.p || j->standing == RELAY_OPERATOR)
        return PEER_OPERATOR;
    return j->standing == RELAY_LOCAL_USER ? PEER_LOCAL_USER : PEER_REMOTE;
}

static int identify_caller(job *j)
{
    admin_request *q = &j->q;
    const node *n = q->node;
    if (j->role.p && node_requires_login(n)) {
        q->rq.user = cql_trust_role(n->cql, n->home, j->role, j->role_created);
        return 0;
    }
    q->standing = standing_here(j);
    if (!access_has_logins(n) ||
        (n->config->admin_login == ADMIN_LOGIN_REMOTE && q->standing != PEER_REMOTE))
        return 0;
    return err_set(&q->err, ERR_BAD_CREDENTIALS, "Node %s requires a role name and a password",
                   n->config->broadcast_address);
}

static int co_fn run(job *j, bytes body)
{
    int r = decode_request(j, body);
    if (r < 0)
        return r;
    if (j->collects)
        return j->q.endpoint->handler(&j->q);
    r = identify_caller(j);
    if (r == 0)
        r = check_policy(j);
    return admin_dispatch_relayed(&j->q, r);
}

/* ---- a job ---- */

static int co_fn send_message(job *j, const buf *body, bytes *ret)
{
    err_info ignored = {0};
    request rq = *REQUEST(j->q.rq.env, &j->q.arena, &ignored);
    rq.deadline = env_mono_us(rq.env) + RELAY_START_US;
    return relay_send(&rq, j->q.node, j->peer, buf_view(body), ret);
}

static void put_answer(admin_request *q, int result, buf *out)
{
    buf_u8(out, result < 0);
    buf_be16(out, (uint16_t)q->status);
    if (result < 0) {
        q->err.code = result;
        error_body_encode(&q->err, out);
    } else if (q->json || !q->text_type) {
        char *text autofree = q->json ? json_dumps(q->json, JSON_INDENT(2)) : NULL;
        buf_printf(out, "%s\n", text ? text : "{}");
    } else {
        buf_bytes(out, buf_view(&q->text));
    }
}

/* A drain or a decommission breaks the connections, so the first attempt can fail. */
static void co_fn deliver(job *j, int result)
{
    admin *a = j->q.admin;
    int64_t until = env_mono_us(a->home) + (j->collects ? 0 : RELAY_CONTACT_US);
    buf body = {0};
    bytes ignored;
    relay_put_step(&body, RELAY_ANSWER, j->ticket);
    put_answer(&j->q, result, &body);
    for (int r; (r = send_message(j, &body, &ignored)) < 0 && r != ERR_NOT_FOUND && !a->stopping &&
                env_mono_us(a->home) < until;)
        env_sleep_us(a->home, RETRY_US);
    buf_done(&body);
}

static void co_fn job_main(void *arg)
{
    job *j = arg;
    admin_request *q = &j->q;
    admin *a = q->admin;
    buf fetch = {0};
    bytes body;
    relay_put_step(&fetch, RELAY_FETCH, j->ticket);
    if (send_message(j, &fetch, &body) == 0)
        deliver(j, run(j, body));
    buf_done(&fetch);
    if (q->stop_process)
        env_post(a->home, a->stop, a->stop_arg);
    request_done(q);
    list_remove(&j->link);
    free(j->peer);
    free(j);
    a->relay->n_jobs--;
    co_signal(a->home, &a->relay->job_ended);
}

static job *find_job(const relay *r, const char *peer, uint64_t ticket)
{
    for (list *i = r->jobs.next; i != &r->jobs; i = i->next) {
        job *j = container_of(i, job, link);
        if (j->ticket == ticket && strcmp(j->peer, peer) == 0)
            return j;
    }
    return NULL;
}

/* A node of the ring, or a coordinator-only node. */
static bool is_member(const node *n, const char *address)
{
    for (unsigned i = 0; i < n->ring->n_endpoints; i++)
        if (strcmp(n->ring->endpoints[i].address, address) == 0)
            return true;
    const member *m = gossip_find(gossiper_state(n->gossiper), address);
    return m && member_is(m, STATUS_COORDINATOR);
}

int relay_start_job(relay *r, const char *peer, uint64_t ticket, bool caller_left, err_info *err)
{
    admin *a = r->admin;
    int64_t awaited_until_us = env_mono_us(a->home) + (caller_left ? 0 : RELAY_CONTACT_US);
    job *j = find_job(r, peer, ticket);
    if (j) {
        j->q.awaited_until_us = awaited_until_us;
        return 0;
    }
    if (a->stopping)
        return err_set(err, ERR_OVERLOADED, "it is stopping");
    if (!is_member(a->node, peer))
        return err_set(err, ERR_UNAUTHORIZED, "it does not know %s as a member of the ring", peer);
    if (r->n_jobs == JOBS_MAX)
        return err_set(err, ERR_OVERLOADED, "it is already running %d relayed requests", JOBS_MAX);
    j = xzalloc(sizeof *j);
    request_init(&j->q, a);
    j->q.awaited_until_us = awaited_until_us;
    j->peer = xstrdup(peer);
    j->ticket = ticket;
    list_push(&r->jobs, &j->link);
    r->n_jobs++;
    env_post(a->home, job_main, j);
    return 0;
}

void co_fn relay_finish_jobs(relay *r)
{
    while (r->n_jobs)
        co_wait(r->admin->home, &r->job_ended, NO_DEADLINE);
}
