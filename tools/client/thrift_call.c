/* thrift_call.c: one Thrift call at a time, framed or unframed. */
#include "tools/client/client.h"
#include "tools/client/thrift_codec.h"

static int send_call(client *c, enum thrift_method method, const void *args, int64_t deadline,
                     err_info *e)
{
    bool framed = !c->options->unframed;
    c->out.n = 0;
    size_t at = framed ? thrift_frame_begin(&c->out) : 0;
    thrift_codec_write_call(&c->out, method, ++c->seqid, args);
    if (framed)
        thrift_frame_end(&c->out, at);
    return socket_send(&c->socket, buf_view(&c->out), deadline, e);
}

/* *ret is a slice of c->in. */
static int receive_message(client *c, int64_t deadline, bytes *ret, err_info *e)
{
    enum { STEP = 64 << 10 };
    thrift_transport t = {.framed = !c->options->unframed, .max_bytes = CLIENT_RESPONSE_MAX_BYTES};
    size_t used;
    int r;
    while ((r = thrift_next_message(&t, buf_view(&c->in), ret, &used, e)) == 0) {
        short wait;
        ssize_t n = socket_read(&c->socket, STEP, &c->in, &wait, e);
        r = n < 0 ? (int)n : wait ? socket_wait(&c->socket, wait, deadline, e) : 0;
        if (r < 0)
            return r;
    }
    return r < 0 ? r : 0;
}

const void *client_call(client *c, enum thrift_method method, const void *args, double timeout_s,
                        arena *a, err_info *e)
{
    int64_t deadline = socket_deadline(timeout_s);
    bytes message;
    thrift_reply reply;
    c->in.n = 0;
    if (send_call(c, method, args, deadline, e) < 0 ||
        receive_message(c, deadline, &message, e) < 0 ||
        thrift_codec_read_reply(message, method, c->seqid, a, &reply, e) < 0) {
        client_close(c);
        return NULL;
    }
    return thrift_reply_error(&reply, e) < 0 ? NULL : reply.reply;
}
