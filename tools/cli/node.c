#include "tools/cli/node.h"

/* A truncation waits for every node, and servers give up by themselves. */
#define CALL_S 120.0
enum { REPLY_MAX_BYTES = 512 << 20 };

void node_init(node *n, const volatile sig_atomic_t *interrupted)
{
    *n = (node){.framed = true, .socket = {.fd = -1, .interrupted = interrupted}};
}

void node_close(node *n)
{
    socket_done(&n->socket);
    buf_done(&n->in);
    buf_done(&n->out);
}

int node_open(node *n, const client_options *to, err_info *e)
{
    return socket_open(&n->socket, to, e);
}

/* The answer, a slice of n->in. */
static int receive(node *n, int64_t deadline, bytes *ret, err_info *e)
{
    enum { STEP = 64 << 10 };
    thrift_transport t = {.framed = n->framed, .max_bytes = REPLY_MAX_BYTES};
    size_t used;
    int r;
    n->in.n = 0;
    while ((r = thrift_next_message(&t, buf_view(&n->in), ret, &used, e)) == 0) {
        short wait;
        ssize_t got = socket_read(&n->socket, STEP, &n->in, &wait, e);
        r = got < 0 ? (int)got : wait ? socket_wait(&n->socket, wait, deadline, e) : 0;
        if (r < 0)
            return r;
    }
    return r < 0 ? r : 0;
}

static void write_call(node *n, enum thrift_method method, const void *args)
{
    n->out.n = 0;
    size_t at = n->framed ? thrift_frame_begin(&n->out) : 0;
    thrift_encode_call(&n->out, method, ++n->seqid, args);
    if (n->framed)
        thrift_frame_end(&n->out, at);
}

static int exchange(node *n, enum thrift_method method, const void *args, arena *a,
                    thrift_reply *ret, err_info *e)
{
    int64_t deadline = socket_deadline(CALL_S);
    bytes message;
    write_call(n, method, args);
    int r = socket_send(&n->socket, buf_view(&n->out), deadline, e);
    if (r == 0)
        r = receive(n, deadline, &message, e);
    if (r == 0)
        r = thrift_decode_reply(arena_copy(a, message), a, ret, e);
    if (r == 0 && (ret->seqid != n->seqid || (ret->reply && ret->method != method)))
        r = err_set(e, ERR_PROTOCOL, "an answer to another call");
    return r;
}

const void *node_call(node *n, enum thrift_method method, const void *args, arena *a, err_info *e)
{
    thrift_reply reply;
    if (!node_is_open(n)) {
        err_set(e, ERR_CLOSED, "Not connected to a cassandra instance.");
        return NULL;
    }
    if (exchange(n, method, args, a, &reply, e) < 0) {
        socket_done(&n->socket);
        return NULL;
    }
    return thrift_reply_error(&reply, e) < 0 ? NULL : reply.reply;
}
