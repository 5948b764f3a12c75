/* connections.c: the connections of the management port.
 *
 * A new connection is always accepted. If too many are then waiting for their peers (idle, sending
 * slowly, not reading), the address that has the most loses its least recently active one. So no
 * number of such connections locks out a caller that sends its request promptly.
 */
#include <stdlib.h>

#include "base/hash.h"
#include "base/must.h"
#include "server/admin/port.h"
#include "server/core/encryption.h"

enum {
    INPUT_MAX = 4 << 10, /* read ahead of a request */
    WAITING_MAX = 128,
    PEER_TIMEOUT_US = 30000000,
    LINGER_US = 5000000, /* of stream_close */
    LINGERING_MAX = 64,
};

/* ---- the set of connections ---- */

static bool is_waiting(const admin_connection *c)
{
    return !c->busy && !c->evicted;
}

static void evict(admin_connection *c)
{
    c->evicted = true;
    stream_shut(c->stream);
}

static void evict_if_full(admin *a)
{
    unsigned by_address[UINT8_MAX + 1] = {0}, waiting = 0;
    admin_connection *victim = NULL;
    for (list *i = a->connections.next; i != &a->connections; i = i->next) {
        const admin_connection *c = container_of(i, admin_connection, link);
        by_address[c->address_hash] += is_waiting(c);
        waiting += is_waiting(c);
    }
    if (waiting <= WAITING_MAX)
        return;
    for (list *i = a->connections.next; i != &a->connections; i = i->next) {
        admin_connection *c = container_of(i, admin_connection, link);
        if (is_waiting(c) &&
            (!victim || by_address[c->address_hash] > by_address[victim->address_hash]))
            victim = c;
    }
    if (victim)
        evict(victim);
}

int64_t connection_await_peer(admin_connection *c)
{
    c->busy = false;
    list_remove(&c->link);
    list_push(&c->admin->connections, &c->link);
    evict_if_full(c->admin);
    return env_mono_us(c->admin->home) + PEER_TIMEOUT_US;
}

unsigned connections_count_requests(const admin *a, const user *u)
{
    unsigned n = 0;
    for (list *i = a->connections.next; i != &a->connections; i = i->next) {
        const admin_connection *c = container_of(i, admin_connection, link);
        n += c->request && c->request->running && c->request->rq.user == u;
    }
    return n;
}

void co_fn connections_finish_requests(admin *a)
{
    for (bool any = true; any;) {
        any = false;
        for (list *i = a->connections.next; i != &a->connections; i = i->next) {
            admin_connection *c = container_of(i, admin_connection, link);
            any |= c->request != NULL;
            if (c->request && !c->request->running)
                evict(c);
        }
        if (any)
            co_wait(a->home, &a->changed, NO_DEADLINE);
    }
}

void co_fn connections_close(admin *a)
{
    for (list *i = a->connections.next; i != &a->connections; i = i->next)
        evict(container_of(i, admin_connection, link));
    while (!list_empty(&a->connections))
        co_wait(a->home, &a->changed, NO_DEADLINE);
}

/* A graceful close holds the descriptor until the peer closes too, so their rate is limited. */
static void close_stream(admin_connection *c)
{
    admin *a = c->admin;
    int64_t now = env_mono_us(a->home);
    if (now >= a->lingering.until_us) {
        a->lingering.until_us = now + LINGER_US;
        a->lingering.n = 0;
    }
    if (c->evicted || ++a->lingering.n > LINGERING_MAX)
        stream_abort(c->stream);
    else
        stream_close(c->stream);
}

/* ---- responses ---- */

static int status_of(int code)
{
    static const struct {
        int code, status;
    } map[] = {
        {ERR_INVALID, HTTP_STATUS_BAD_REQUEST},
        {ERR_BAD_CREDENTIALS, HTTP_STATUS_UNAUTHORIZED},
        {ERR_ROLES_UNREADABLE, HTTP_STATUS_UNAUTHORIZED},
        {ERR_UNAUTHORIZED, HTTP_STATUS_FORBIDDEN},
        {ERR_NOT_FOUND, HTTP_STATUS_NOT_FOUND},
        {ERR_NOT_SUPPORTED, HTTP_STATUS_NOT_IMPLEMENTED},
        {ERR_TIMEOUT, HTTP_STATUS_GATEWAY_TIMEOUT},
        {ERR_OVERLOADED, HTTP_STATUS_SERVICE_UNAVAILABLE},
        {ERR_ADDRESS_IN_USE, HTTP_STATUS_CONFLICT},
        {ERR_EXISTS, HTTP_STATUS_CONFLICT},
        {ERR_NO_SPACE, HTTP_STATUS_INSUFFICIENT_STORAGE},
    };
    for (size_t i = 0; i < sizeof map / sizeof *map; i++)
        if (map[i].code == code)
            return map[i].status;
    return HTTP_STATUS_INTERNAL_SERVER_ERROR;
}

static json_t *error_json(const admin_request *q, int code)
{
    json_t *text = json_string(q->err.text[0] ? q->err.text : err_text(code));
    return json_pack("{s:o, s:o*}", "error", text ? text : json_string(err_text(code)),
                     "roles_unreadable", code == ERR_ROLES_UNREADABLE ? json_true() : NULL);
}

/* Returns whether the connection can take another request. */
static bool respond(admin_request *q, int result)
{
    http_response response = {q->status ? q->status : HTTP_STATUS_OK, q->text_type, q->allow,
                              buf_view(&q->text)};
    char *text = NULL;
    if (result < 0) {
        response.status = q->status ? q->status : status_of(result);
        json_decref(q->json);
        q->json = error_json(q, result);
    }
    if (q->json || !q->text_type) {
        text = q->json ? json_dumps(q->json, JSON_INDENT(2) | JSON_PRESERVE_ORDER) : NULL;
        response.type = "application/json";
        response.body = arena_join(&q->arena, bytes_str(text ? text : "{}"), BYTES_LIT("\n"));
    }
    free(text);
    return http_respond(&q->http, &response, env_now_us(q->admin->home));
}

/* ---- one connection ---- */

static int co_fn dispatch(admin_connection *c, admin_request *q)
{
    c->busy = true;
    c->request = q;
    int r = admin_dispatch(q);
    c->request = NULL;
    co_signal(c->admin->home, &c->admin->changed);
    return r;
}

/* Large answers take as long as they need, provided that the peer keeps reading. */
static int co_fn send_output(admin_connection *c)
{
    int r = 0;
    while (r == 0 && stream_unsent(c->stream))
        r = stream_drain(c->stream, stream_unsent(c->stream), connection_await_peer(c));
    return r;
}

/* Returns whether the connection can take another request. */
static bool co_fn serve_request(admin_connection *c)
{
    admin *a = c->admin;
    admin_request q;
    request_init(&q, a);
    q.connection = c;
    q.rq.client = stream_peer(c->stream);
    int r = http_read_head(&q.http, c->stream, connection_await_peer(c), &q.err);
    if (r == 0 && !c->evicted) /* or its answer would be lost */
        r = dispatch(c, &q);
    else if (r == ERR_PROTOCOL)
        q.status = HTTP_STATUS_BAD_REQUEST;
    else if (r == ERR_TOO_LARGE)
        q.status = HTTP_STATUS_REQUEST_HEADER_FIELDS_TOO_LARGE;
    bool keep = !c->evicted && (q.http.method || q.status) && respond(&q, r);
    http_request_done(&q.http);
    request_done(&q);
    r = send_output(c);
    account_unref(q.rq.account); /* a handler may have charged its answer to one */
    if (q.stop_process)
        env_post(a->home, a->stop, a->stop_arg);
    return keep && r == 0;
}

/* Plain HTTP passes, so that admin_dispatch can refuse it with a message. */
static int co_fn start_tls(admin_connection *c)
{
    admin *a = c->admin;
    const char *protocol, *cipher;
    err_info why = {0};
    int64_t deadline = connection_await_peer(c);
    int r = stream_secure(c->stream, encryption_of_admin(a->node), TLS_ACCEPT_ANY, deadline, &why);
    if (r < 0)
        log_debug(a->home->log, "Management port: %s", why.text);
    c->secure = r == 0 && stream_is_secure(c->stream, &protocol, &cipher);
    return r;
}

void co_fn connection_serve(void *arg, stream *s)
{
    admin *a = arg;
    admin_connection c = {
        .admin = a, .stream = s, .address_hash = (uint8_t)hash_fast(bytes_str(stream_peer_ip(s)))};
    list_push(&a->connections, &c.link);
    stream_limit_input(s, INPUT_MAX);
    bool open = !a->node->config->admin_encryption || start_tls(&c) == 0;
    while (open && !c.evicted)
        open = serve_request(&c);
    list_remove(&c.link);
    close_stream(&c);
    co_signal(a->home, &a->changed);
}
