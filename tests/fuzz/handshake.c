/* A stranger's side of the handshake with a node that requires the cluster's secret: once as the
 * side that connects, and once as the side that is called. No request may pass in either direction.
 *
 * The input is a list of greetings: u8 kind | the three bytes | vbytes body. They get their
 * checksums here. The kind 0 stands for a request, and 255 for the body alone. */
#include "base/hash.h"
#include "base/must.h"
#include "gossip/messaging.h"
#include "gossip/trust.h"
#include "runtime/sim/sim.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define NODE "10.0.0.1"
#define STRANGER "10.0.0.2"
enum { PORT = 7000, PATIENCE_US = 30000000 };

static void put_greeting(buf *out, bytes head, bytes body)
{
    const size_t at = out->n;
    buf_str(out, "ILIN");
    buf_bytes(out, head);
    buf_be32(out, (uint32_t)body.n);
    buf_be32(out, hash_crc32(hash_crc32(0, bytes_of(out->p + at, out->n - at)), body));
    buf_bytes(out, body);
}

typedef struct script {
    env *env;
    bytes input;
} script;

/* Sends the input, and reads until the node closes the connection. */
static void co_fn play(void *arg, stream *s)
{
    const script *x = arg;
    const internode_frame request = {VERB_READ, .timeout_ms = UINT32_MAX};
    for (reader in = reader_of(x->input); rd_left(&in);) {
        const bytes head = rd_take(&in, 4), body = rd_vbytes(&in);
        if (in.bad)
            break;
        if (head.p[0] == 0)
            internode_put_frame(stream_output(s), &request);
        else if (head.p[0] == UINT8_MAX)
            buf_bytes(stream_output(s), body);
        else
            put_greeting(stream_output(s), head, body);
    }
    stream_kick(s);
    int r;
    while ((r = stream_wait(s, stream_input(s).n + 1, env_mono_us(x->env) + PATIENCE_US)) == 0)
        ;
    must(r != ERR_TIMEOUT);
    stream_close(s);
}

static int refuse_to_be_asked(void *arg, request *rq, const message *q, buf *reply)
{
    (void)arg, (void)rq, (void)q, (void)reply;
    must(!"a stranger was admitted");
    return 0;
}

static void co_fn run(void *arg)
{
    script *x = arg;
    const trust t = {TRUST_PROVEN, LOCAL_NONE, &ilion_key_engine, {{{1}}, {{2}}}, 2, "Advice"};
    messaging *m =
        messaging_new(x->env, &(messaging_options){"test", PARTITIONER_MURMUR3, NODE, NODE, PORT});
    err_info err = {0};
    listener *l;
    stream *s;
    bytes reply;
    arena a;
    arena_init(&a, 256);
    messaging_set_trust(m, &t);
    messaging_handle(m, VERB_READ, refuse_to_be_asked, NULL);
    must(messaging_start(m, &err) == 0);
    must(env_connect(x->env, NODE, PORT, NO_DEADLINE, &s, &err) == 0);
    play(x, s);
    must(env_listen(x->env, STRANGER, PORT, play, x, &l, &err) == 0);
    must(messaging_ask(m, REQUEST(x->env, &a, &err), &(message){STRANGER, VERB_READ, BYTES_EMPTY},
                       &reply) == ERR_REFUSED);
    env_sleep_us(x->env, 2 * PATIENCE_US);
    listener_close(l);
    messaging_stop(m);
    messaging_free(m);
    arena_done(&a);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sim *s = sim_new(1);
    sim_node_add_address(sim_home(s), NODE);
    sim_node_add_address(sim_home(s), STRANGER);
    must(sim_run_main(s, run, &(script){sim_env(s), bytes_of(data, size)}));
    sim_free(s);
    return 0;
}
