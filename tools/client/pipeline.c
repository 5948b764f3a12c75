#include "tools/client/pipeline.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "tools/client/report.h"

enum {
    STREAMS = 1024,
    IN_FLIGHT_BYTES = 16 << 20,
    REUSED_BYTES = 16 << 10, /* larger buffers are freed with their request */
    BUCKETS = 1 << 16,
    BACKOFF_MS = 50,
    RATE_LIMITED_MAX = 200, /* rounds of BACKOFF_MS in which all requests are refused */
    TIMEOUT_S = 60
};

typedef struct slot {
    buf message, source;
    pipeline_request request;
    uint64_t number; /* in the order of queueing */
    unsigned attempts;
    unsigned blockers; /* earlier requests that conflict with it; it is sent when none is left */
    bool blocks;       /* it is a blocker of another request */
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
    uint64_t queued, completed;
    unsigned rate_limited; /* refusals since the last success */
    unsigned awaited;      /* requests that were sent on this connection and are not answered */
    err_info unprepared;   /* code 0, unless the node has forgotten a statement */
    uint16_t in_bucket[BUCKETS]; /* busy slots by partition, which spares most searches */
    bool giving_up;              /* nothing is sent while all requests are being failed */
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
    if (p->giving_up)
        return;
    p->awaited++;
    channel_put(&p->client->channel, buf_view(&s->message));
}

static bool conflict(const slot *x, const slot *y)
{
    const pipeline_order *a = &x->request.order, *b = &y->request.order;
    return a->partition == b->partition && (a->row == b->row || a->statics != b->statics);
}

/* Counts the blockers of a new request, whose slot is not busy yet. */
static void enter_order(pipeline *p, slot *s)
{
    uint64_t partition = s->request.order.partition;
    if (!p->in_bucket[partition % BUCKETS]++ || !partition)
        return;
    for (slot *earlier = p->slots; earlier < p->slots + STREAMS; earlier++)
        if (earlier->busy && conflict(earlier, s)) {
            earlier->blocks = true;
            s->blockers++;
        }
}

/* Sends the requests that waited only for this one. It had no blockers left, so all requests that
 * conflict with it are later ones. */
static void leave_order(pipeline *p, slot *s)
{
    p->in_bucket[s->request.order.partition % BUCKETS]--;
    for (slot *later = p->slots; s->blocks && later < p->slots + STREAMS; later++)
        if (later->blockers && conflict(s, later) && --later->blockers == 0)
            send_attempt(p, later);
    s->blocks = false;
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

/* Ends the message, and sends it unless it has to wait for earlier ones. */
static void end_request(pipeline *p, slot *s, const pipeline_request *request)
{
    native_end(&s->message, 0);
    p->bytes += s->message.n;
    buf_bytes(&s->source, request->source);
    s->request = *request;
    s->request.source = buf_view(&s->source);
    s->number = p->queued++;
    s->attempts = 0;
    enter_order(p, s);
    s->busy = true;
    if (!s->blockers)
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

/* Frees the slot of a request that has succeeded or failed for good. */
static void complete(pipeline *p, slot *s)
{
    s->busy = false;
    leave_order(p, s);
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

bool error_is_rate_limit(const err_info *e)
{
    return strstr(e->text, "rate limit reached") && strstr(e->text, "rejected by coordinator");
}

static void handle_error(pipeline *p, slot *s, const native_response *response)
{
    if (error_is_rate_limit(&response->error)) {
        if (p->rate_limited++ < RATE_LIMITED_MAX * (STREAMS - p->n_idle)) {
            clock_sleep_s(BACKOFF_MS / 1e3 / (STREAMS - p->n_idle));
            s->attempts--;
            send_attempt(p, s);
            return;
        }
    } else if (is_transient(response->error_code)) {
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
    p->awaited--;
    if (h.opcode != OP_ERROR) {
        p->rate_limited = 0;
        complete(p, &p->slots[h.stream]);
        return 1;
    }
    arena_reset(&p->error);
    r = native_read_response(&h, body, &p->error, &response, e);
    if (r < 0)
        return r;
    if (response.error.code == ERR_UNPREPARED)
        err_set(&p->unprepared, ERR_CLOSED, "%s", response.error.text);
    else
        handle_error(p, &p->slots[h.stream], &response);
    return 1;
}

static int compare_slots(const void *x, const void *y)
{
    const slot *a = *(slot *const *)x, *b = *(slot *const *)y;
    return (a->number > b->number) - (a->number < b->number);
}

/* Retries the requests that were sent over the lost connection, or fails them, in their order. A
 * failure sends other requests, so the lost ones are listed first. */
static void resend_lost(pipeline *p, const char *why)
{
    slot *lost[STREAMS];
    unsigned n = 0;
    for (slot *s = p->slots; s < p->slots + STREAMS; s++)
        if (s->busy && !s->blockers)
            lost[n++] = s;
    qsort(lost, n, sizeof(slot *), compare_slots);
    for (unsigned i = 0; i < n; i++)
        if (p->giving_up || !retry(p, lost[i]))
            fail(p, lost[i], why);
}

/* If there is no new connection, all requests fail, conflicting ones in their order. */
static int reconnect(pipeline *p, err_info *e)
{
    const err_info why = *e;
    client_close(p->client);
    p->awaited = 0;
    p->unprepared.code = 0;
    int r = p->options.reconnect(p->options.user, e);
    p->giving_up = r < 0;
    do
        resend_lost(p, why.text);
    while (p->giving_up && !pipeline_is_empty(p));
    p->giving_up = false;
    return r;
}

int pipeline_poll(pipeline *p, bool wait, err_info *e)
{
    int r;
    int64_t deadline = wait ? socket_deadline(TIMEOUT_S) : 0;
    while ((r = handle_response(p, deadline, e)) > 0) {
        /* The statements are prepared again on a new connection. The old one must have answered
         * everything first, or the node could apply a request after its retry. */
        if (p->unprepared.code && !p->awaited) {
            *e = p->unprepared;
            return reconnect(p, e);
        }
        deadline = p->unprepared.code ? socket_deadline(TIMEOUT_S) : 0;
    }
    return r < 0 ? reconnect(p, e) : 0;
}
