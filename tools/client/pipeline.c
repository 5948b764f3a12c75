#include "tools/client/pipeline.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "tools/client/report.h"

enum {
    STREAMS = 1024,
    IN_FLIGHT_BYTES = 16 << 20,
    REUSED_BYTES = 16 << 10, /* larger buffers are freed with their request */
    BACKOFF_MS = 50,
    TIMEOUT_S = 60
};

typedef struct slot {
    buf message, source;
    pipeline_request request;
    unsigned attempts;
    bool busy;
} slot;

struct pipeline {
    client *client;
    pipeline_options options;
    arena error;
    slot slots[STREAMS]; /* by stream id */
    uint16_t idle[STREAMS];
    unsigned n_idle;
    size_t bytes; /* of the messages in flight */
    uint64_t completed;
};

pipeline *pipeline_new(client *c, const pipeline_options *o)
{
    pipeline *p = xzalloc(sizeof *p);
    p->client = c;
    p->options = *o;
    arena_init(&p->error, 4096);
    for (unsigned n = 0; n < STREAMS; n++)
        p->idle[p->n_idle++] = (uint16_t)n;
    return p;
}

pipeline *pipeline_free(pipeline *p)
{
    if (!p)
        return NULL;
    if (!pipeline_is_empty(p))
        client_close(p->client);
    for (unsigned n = 0; n < STREAMS; n++) {
        buf_done(&p->slots[n].message);
        buf_done(&p->slots[n].source);
    }
    arena_done(&p->error);
    free(p);
    return NULL;
}

bool pipeline_is_full(const pipeline *p)
{
    return p->n_idle == 0 || p->bytes > IN_FLIGHT_BYTES;
}

bool pipeline_is_empty(const pipeline *p)
{
    return p->n_idle == STREAMS;
}

uint64_t pipeline_completed(const pipeline *p)
{
    return p->completed;
}

/* ---- requests ---- */

static void send_attempt(pipeline *p, slot *s)
{
    s->attempts++;
    channel_put(&p->client->channel, buf_view(&s->message));
}

/* Takes an idle slot and begins its message. */
static slot *begin_request(pipeline *p, native_opcode opcode)
{
    uint16_t stream = p->idle[--p->n_idle];
    slot *s = &p->slots[stream];
    const native_header h = {.version = (uint8_t)p->client->channel.version,
                             .opcode = opcode,
                             .stream = (int16_t)stream};
    s->message.n = s->source.n = 0;
    native_begin(&s->message, &h);
    return s;
}

static void end_request(pipeline *p, slot *s, const pipeline_request *request)
{
    native_end(&s->message, 0);
    p->bytes += s->message.n;
    buf_bytes(&s->source, request->source);
    s->request = *request;
    s->request.source = buf_view(&s->source);
    s->attempts = 0;
    s->busy = true;
    send_attempt(p, s);
}

void pipeline_execute(pipeline *p, const native_prepared *statement, const native_params *params,
                      const pipeline_request *request)
{
    slot *s = begin_request(p, OP_EXECUTE);
    native_put_execute(&s->message, p->client->channel.version, statement->id,
                       statement->metadata_id, params);
    end_request(p, s, request);
}

void pipeline_query(pipeline *p, bytes text, const native_params *params,
                    const pipeline_request *request)
{
    slot *s = begin_request(p, OP_QUERY);
    native_put_query(&s->message, p->client->channel.version, text, params);
    end_request(p, s, request);
}

void pipeline_send(pipeline *p, native_opcode opcode, bytes body, const pipeline_request *request)
{
    slot *s = begin_request(p, opcode);
    buf_bytes(&s->message, body);
    end_request(p, s, request);
}

static bool retry(pipeline *p, slot *s)
{
    if (!s->request.idempotent || s->attempts >= p->options.attempts_max)
        return false;
    send_attempt(p, s);
    return true;
}

static void complete(pipeline *p, slot *s)
{
    s->busy = false;
    p->bytes -= s->message.n;
    if (s->message.cap > REUSED_BYTES) {
        buf_done(&s->message);
        buf_done(&s->source);
    }
    p->idle[p->n_idle++] = (uint16_t)(s - p->slots);
    p->completed++;
}

static void fail(pipeline *p, slot *s, const char *why)
{
    p->options.failed(p->options.user, &s->request, s->attempts, why);
    complete(p, s);
}

/* ---- responses ---- */

/* Unavailable, overloaded, bootstrapping, write timeout, write failure. */
static bool is_transient(uint16_t code)
{
    return code == 0x1000 || code == 0x1001 || code == 0x1002 || code == 0x1100 || code == 0x1500;
}

static void handle_error(pipeline *p, slot *s, const native_response *response)
{
    if (is_transient(response->error_code)) {
        clock_sleep_s(BACKOFF_MS / 1e3);
        if (retry(p, s))
            return;
    }
    buf why = {0};
    s->request.invalid = response->error_code == err_cql_code(ERR_INVALID);
    report_native(&why, response->error_code, &response->error);
    buf_u8(&why, 0);
    fail(p, s, (const char *)why.p);
    buf_done(&why);
}

/* Returns as channel_next(). */
static int handle_response(pipeline *p, int64_t deadline, err_info *e)
{
    native_header h;
    native_response response;
    bytes body;
    int r = channel_next(&p->client->channel, deadline, &h, &body, e);
    if (r <= 0)
        return r;
    if (h.stream < 0 || h.stream >= STREAMS || !p->slots[h.stream].busy)
        return 1; /* an event */
    if (h.opcode != OP_ERROR) {
        complete(p, &p->slots[h.stream]);
        return 1;
    }
    arena_reset(&p->error);
    r = native_read_response(&h, body, &p->error, &response, e);
    if (r < 0)
        return r;
    if (response.error.code == ERR_UNPREPARED) /* the node has restarted */
        return err_set(e, ERR_CLOSED, "%s", response.error.text);
    handle_error(p, &p->slots[h.stream], &response);
    return 1;
}

static int reconnect(pipeline *p, err_info *e)
{
    const err_info why = *e;
    client_close(p->client);
    int r = p->options.reconnect(p->options.user, e);
    for (slot *s = p->slots; s < p->slots + STREAMS; s++)
        if (s->busy && (r < 0 || !retry(p, s)))
            fail(p, s, why.text);
    return r;
}

int pipeline_poll(pipeline *p, bool wait, err_info *e)
{
    int r;
    int64_t deadline = wait ? socket_deadline(TIMEOUT_S) : 0;
    while ((r = handle_response(p, deadline, e)) > 0)
        deadline = 0;
    return r < 0 ? reconnect(p, e) : 0;
}
