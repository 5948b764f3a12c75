#include "server/listen/accept.h"

#include "proto/detect.h"
#include "server/clients/admission.h"
#include "server/clients/client_io.h"
#include "server/core/encryption.h"
#include "server/listen/listen.h"
#include "server/native/connection.h"
#include "server/thrift/connection.h"

/* A client that sends too little to tell what it speaks is waited for; one that leaves is silent.
 */
static enum wire_kind co_fn detect(connection *c)
{
    for (;;) {
        bytes in = stream_input(c->stream);
        enum wire_kind kind = wire_detect(in);
        if (kind != WIRE_KIND_MORE)
            return kind;
        if (client_wait(c, in.n + 1, false) < 0)
            return WIRE_KIND_UNKNOWN;
    }
}

/* While it has not said what it speaks, a connection is one that a stopping node must end. */
static enum wire_kind co_fn detect_registered(worker *w, stream *s)
{
    connection c = {0};
    worker_add(w, &c, s, PORT_THRIFT);
    enum wire_kind kind = detect(&c);
    worker_remove(w, &c);
    return c.closing ? WIRE_KIND_UNKNOWN : kind;
}

static void co_fn serve_any(worker *w, stream *s)
{
    switch (detect_registered(w, s)) {
    case WIRE_KIND_CQL:
        native_serve(w, s, PORT_THRIFT);
        break;
    case WIRE_KIND_THRIFT_FRAMED:
        thrift_serve(w, s, true);
        break;
    case WIRE_KIND_THRIFT_UNFRAMED:
        thrift_serve(w, s, false);
        break;
    default:
        break;
    }
}

/* Refusals are told at the 1st, 2nd, 4th, 8th, ... so that a flood does not fill the log. */
static void log_refusal(worker *w, stream *s, uint64_t refused)
{
    if ((refused & (refused - 1)) == 0)
        log_warn(w->env->log, "Too many client connections: refused %s, %llu so far",
                 stream_peer(s), (unsigned long long)refused);
}

static void co_fn serve(worker *w, stream *s, client_port port, bool requires_tls)
{
    uint64_t refused;
    if (admission_enter(w->node->admission, stream_peer_ip(s), &refused)) {
        const bool is_open = encryption_accept_client(w, s, port, requires_tls);
        if (is_open && port == PORT_NATIVE)
            native_serve(w, s, port);
        else if (is_open)
            serve_any(w, s);
        admission_leave(w->node->admission, stream_peer_ip(s));
    } else {
        log_refusal(w, s, refused);
    }
    stream_close(s);
}

void co_fn accept_native(void *arg, stream *s)
{
    serve(arg, s, PORT_NATIVE, false);
}

void co_fn accept_any(void *arg, stream *s)
{
    serve(arg, s, PORT_THRIFT, false);
}

/* ---- behind a load balancer ---- */

static bool co_fn learn_client(worker *w, stream *s, client_port port)
{
    uint64_t refused;
    if (!admission_enter_unnamed(w->node->admission, &refused)) {
        log_refusal(w, s, refused);
        return false;
    }
    const bool is_known = balancers_accept(listeners_balancers(w->node), w, s, port);
    admission_leave_unnamed(w->node->admission);
    return is_known;
}

static void co_fn serve_proxied(worker *w, stream *s, client_port port, bool requires_tls)
{
    if (learn_client(w, s, port))
        serve(w, s, port, requires_tls);
    else
        stream_abort(s);
}

void co_fn accept_proxied_native(void *arg, stream *s)
{
    serve_proxied(arg, s, PORT_NATIVE, false);
}

void co_fn accept_proxied_native_tls(void *arg, stream *s)
{
    serve_proxied(arg, s, PORT_NATIVE, true);
}

void co_fn accept_proxied_any(void *arg, stream *s)
{
    serve_proxied(arg, s, PORT_THRIFT, false);
}
