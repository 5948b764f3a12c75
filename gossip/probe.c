#include "gossip/probe.h"

#include "proto/internode/internode.h"

/* Offers every protocol version, so that the answer names the node's highest. It also asks for
 * compression, which only an extended answer grants, and for a challenge, which it does not meet:
 * a node would log the refusal of a peer that cannot prove its secret. */
static void send_hello(stream *s, const probe_options *o)
{
    static const uint8_t nonce[INTERNODE_NONCE];
    const internode_hello hello = {.version_min = 1,
                                   .version_max = INTERNODE_VERSION_MAX,
                                   .partitioner = o->partitioner,
                                   .cluster_name = bytes_str(o->cluster_name),
                                   .address = bytes_str(o->broadcast_address),
                                   .workers = 1,
                                   .compression = COMPRESS_ALL_LINKS,
                                   .nonce = bytes_of(nonce, sizeof nonce)};
    internode_put_hello(stream_output(s), &hello);
    stream_kick(s);
}

static release_number co_fn read_release(stream *s, int64_t deadline)
{
    internode_answer answer;
    size_t size;
    int r;
    while ((r = internode_read_answer(stream_input(s), &answer, &size, NULL)) == ERR_EOF)
        if (stream_wait(s, size, deadline) < 0)
            return RELEASE_UNKNOWN;
    return r == 0 && (answer.verdict == VERDICT_WELCOME || answer.verdict == VERDICT_CHALLENGE)
               ? release_of_handshake(answer.version, answer.is_compressed)
               : RELEASE_UNKNOWN;
}

release_number co_fn probe_release(env *e, const probe_options *o, const char *address)
{
    const int64_t deadline = env_mono_us(e) + o->timeout_us;
    release_number found = RELEASE_UNKNOWN;
    err_info ignored = {0};
    stream *s;
    if (env_connect(e, address, o->storage_port, deadline, &s, &ignored) < 0)
        return RELEASE_UNKNOWN;
    if (!o->tls || stream_secure(s, o->tls, TLS_CONNECT, deadline, &ignored) == 0) {
        send_hello(s, o);
        found = read_release(s, deadline);
    }
    stream_close(s);
    return found;
}
