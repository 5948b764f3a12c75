#include "tools/loader/sender.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "proto/native/load.h"
#include "tools/client/pipeline.h"
#include "tools/loader/meter.h"

enum {
    BATCH_BYTES = 64 << 10,
    LARGE_BYTES = 384 << 10,
    IN_FLIGHT = 4, /* on one connection */
    CONNECTIONS_MAX = 16,
    ATTEMPTS = 60,
    RECONNECT_S = 30
};

typedef struct connection {
    sender *sender;
    cluster cluster;
    pipeline *pipeline;
    uint64_t sent;
} connection;

struct sender {
    const loader_options *options;
    connection connections[CONNECTIONS_MAX];
    unsigned n, next;
    buf batch, last_key;
    unsigned batched;
    double allowed_at_s;
    err_info error;
};

static void on_failure(void *user, const pipeline_request *request, unsigned attempts,
                       const char *why)
{
    sender *s = ((connection *)user)->sender;
    (void)request;
    if (s->error.code == 0)
        err_set(&s->error, attempts < ATTEMPTS ? ERR_INVALID : ERR_UNAVAILABLE, "%s", why);
}

static int reconnect(void *user, err_info *err)
{
    connection *c = user;
    double until_s = meter_now_s() + RECONNECT_S;
    int r;
    c->cluster.host++;
    while ((r = cluster_connect(&c->cluster, err)) < 0 && r != ERR_BAD_CREDENTIALS &&
           meter_now_s() < until_s)
        meter_sleep(0.5);
    if (r < 0)
        err_set(&c->sender->error, ERR_UNAVAILABLE, "%s", err->text);
    return r;
}

sender *sender_new(const loader_options *o)
{
    sender *s = xzalloc(sizeof *s);
    s->options = o;
    for (; s->n < o->hosts.n * o->connections_per_host && s->n < CONNECTIONS_MAX; s->n++) {
        connection *c = &s->connections[s->n];
        c->sender = s;
        cluster_init(&c->cluster, o, s->n + o->hosts.n - 1); /* reconnect() takes the next one */
        c->pipeline = pipeline_new(&c->cluster.client,
                                   &(pipeline_options){ATTEMPTS, reconnect, on_failure, c});
    }
    return s;
}

sender *sender_free(sender *s)
{
    if (!s)
        return NULL;
    for (connection *c = s->connections; c < s->connections + s->n; c++) {
        pipeline_free(c->pipeline);
        cluster_done(&c->cluster);
    }
    buf_done(&s->batch);
    buf_done(&s->last_key);
    free(s);
    return NULL;
}

static bool is_usable(const sender *s)
{
    return s->error.code != ERR_UNAVAILABLE;
}

static void wait_until(connection *c, uint64_t in_flight)
{
    err_info ignored; /* the callbacks keep it */
    while (is_usable(c->sender) && c->sent - pipeline_completed(c->pipeline) > in_flight)
        pipeline_poll(c->pipeline, true, &ignored);
}

static void throttle(sender *s, size_t n)
{
    double now_s = meter_now_s();
    s->allowed_at_s = (s->allowed_at_s > now_s - 0.1 ? s->allowed_at_s : now_s - 0.1) +
                      (double)n / s->options->bytes_per_s;
    meter_sleep(s->allowed_at_s - now_s);
}

static void send_batch(sender *s)
{
    connection *c = &s->connections[s->next++ % s->n];
    err_info ignored;
    if (s->options->bytes_per_s)
        throttle(s, s->batch.n);
    wait_until(c, IN_FLIGHT - 1);
    if (!s->error.code && (client_is_open(&c->cluster.client) || reconnect(c, &ignored) == 0)) {
        pipeline_send(c->pipeline, OP_LOAD, buf_view(&s->batch),
                      &(pipeline_request){.idempotent = true});
        c->sent++;
        pipeline_poll(c->pipeline, false, &ignored);
    }
    s->batch.n = s->batched = 0;
}

static int sender_result(const sender *s, err_info *err)
{
    if (s->error.code)
        *err = s->error;
    return s->error.code;
}

int sender_add(sender *s, const table *t, const mutation *m, err_info *err)
{
    bool large = mutation_size(m) > LARGE_BYTES;
    if (s->batched && (large || bytes_eq(m->key, buf_view(&s->last_key))))
        send_batch(s);
    if (!s->batched++)
        native_put_load_head(&s->batch, &(native_load){t->keyspace, t->name, s->options->cl});
    size_t at = s->batch.n;
    buf_be32(&s->batch, 0);
    mutation_encode(m, &s->batch);
    put_be32(s->batch.p + at, (uint32_t)(s->batch.n - at - 4));
    s->last_key.n = 0;
    buf_bytes(&s->last_key, m->key);
    /* A connection keeps its buffers. So large values go one by one, and all over the same. */
    if (large) {
        wait_until(&s->connections[0], 0);
        s->next = 0;
    }
    if (large || s->batch.n >= BATCH_BYTES || s->batched == LOAD_MUTATIONS_MAX)
        send_batch(s);
    return sender_result(s, err);
}

int sender_flush(sender *s, err_info *err)
{
    if (s->batched)
        send_batch(s);
    for (unsigned i = 0; i < s->n; i++)
        wait_until(&s->connections[i], 0);
    int r = sender_result(s, err);
    if (is_usable(s))
        s->error.code = 0;
    return r;
}
