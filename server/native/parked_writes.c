/* While many writes are delayed, a connection's further writes wait in a backlog, and the reads
 * behind them start at once. The backlog may grow long, because the node cannot tell the age of a
 * write that it leaves in the socket (coordinator/admit/write_queue.h). An entry has a
 * native_header and the body. */
#include <ctype.h>
#include <stdlib.h>

#include "base/must.h"
#include "server/native/connection.h"

enum {
    STREAMS = 1 << 15,   /* the number of stream ids in the protocol */
    OWN_BYTES = 1 << 20, /* what a connection may park, however much the others have */
    INSPECTED_MAX_BYTES = 8 << 10,
};

static bool begins_with_select(bytes query_body)
{
    reader r = reader_of(query_body);
    bytes text = rd_take(&r, rd_be32(&r));
    while (text.n && isspace(text.p[0]))
        text = bytes_from(text, 1);
    return text.n > strlen("select") &&
           bytes_eq_str_nocase(bytes_of(text.p, strlen("select")), "select");
}

/* Whether an EXECUTE is of a write that this worker has run recently. Any other statement is not
 * what fills the memtables. */
static bool is_recent_write(const worker *w, const native_header *h, bytes body)
{
    bytes id, values;
    if (!native_peek_execute(h, body, &id, &values))
        return true;
    const statement *s = w->recent[recent_statement_slot(id)].statement;
    const statement_info *info = s ? statement_get_info(s) : NULL;
    return info && !info->is_select && bytes_eq(id, bytes_of(info->id, sizeof info->id));
}

/* Guesses whether a message is a write. A wrong guess only changes the order in which requests
 * start. */
static bool may_be_write(const worker *w, const native_header *h, bytes body)
{
    switch (h->opcode) {
    case OP_QUERY:
        return h->flags & NATIVE_PAYLOAD || !begins_with_select(body);
    case OP_EXECUTE:
        return is_recent_write(w, h, body);
    default:
        return h->opcode == OP_BATCH || h->opcode == OP_LOAD;
    }
}

/* Guesses whether a message with a compressed body is a write. A body that expands beyond
 * INSPECTED_MAX_BYTES counts as a write. */
static bool may_be_compressed_write(const native_connection *c, native_header h, bytes body)
{
    err_info err;
    arena a;
    arena_init(&a, 1024);
    h.flags &= ~NATIVE_COMPRESSED;
    const bool result =
        native_decompress(c->compression, &body, INSPECTED_MAX_BYTES, &a, &err) < 0 ||
        may_be_write(c->worker, &h, body);
    arena_done(&a);
    return result;
}

static native_header header_of(const backlog_entry *e)
{
    native_header h;
    memcpy(&h, e->frame, sizeof h);
    return h;
}

static bool can_start(const backlog *b, const backlog_entry *first)
{
    const native_connection *c = container_of(b, native_connection, parked);
    return !c->in_flight || (native_has_room(c) && !native_delays_writes(c) &&
                             native_fits_in_flight(c, header_of(first).length));
}

/* Starts the first parked request. It preserves queued_us, which the connection's reader may have
 * set for its own next request. */
static void start(backlog *b, const backlog_entry *first)
{
    native_connection *c = container_of(b, native_connection, parked);
    const native_header h = header_of(first);
    const int64_t readers_queued_us = c->queued_us;
    c->queued_us = client_clock_us(&c->base, b->env) - first->arrived_us;
    account_release(c->parked_memory, sizeof *first + first->size);
    native_start_copy(c, &h, first->frame + sizeof h);
    c->queued_us = readers_queued_us;
}

void native_parked_init(native_connection *c)
{
    c->parked = (backlog){c->worker->env, &c->settled, can_start, start};
    backlog_init(&c->parked);
    c->parked_memory = account_new(&c->worker->node->client_memory);
}

void native_parked_done(native_connection *c)
{
    c->parked_memory = account_unref(c->parked_memory);
}

static backlog_entry *entry_new(native_connection *c, const native_header *h, int64_t arrived_us)
{
    backlog_entry *e = backlog_entry_new(sizeof *h + h->length, arrived_us);
    memcpy(e->frame, h, sizeof *h);
    account_charge(c->parked_memory, sizeof *e + e->size);
    return e;
}

/* Whether the connection's backlog accepts a body of this length. One that can start its entries
 * accepts none: on a saturated worker it would never empty, and no request would be handed off.
 * Long backlogs leave three eighths of the shared memory to the running requests. A rate limit may
 * last indefinitely, so the statements that it delays get much less memory. */
bool native_can_park(const native_connection *c, size_t length)
{
    const memory_account *a = c->parked_memory;
    if (backlog_is_ready(&c->parked))
        return false;
    if (c->base.paused &&
        (a->held + length >= OWN_BYTES ||
         a->budget->shared_used + (int64_t)length >= (int64_t)a->budget->shared_max / 4))
        return false;
    return c->in_flight + c->parked.n < STREAMS &&
           ((a->held + length < OWN_BYTES && account_fits(a, length)) ||
            a->budget->shared_used + (int64_t)length < (int64_t)a->budget->shared_max / 8 * 5);
}

bool native_park(native_connection *c, const native_header *h, bytes in)
{
    const bytes body = bytes_of(in.p + NATIVE_HEADER, h->length);
    if (!(c->base.paused && native_is_statement(h->opcode)) &&
        !(h->flags & NATIVE_COMPRESSED ? may_be_compressed_write(c, *h, body)
                                       : may_be_write(c->worker, h, body)))
        return false;
    native_consume(c, NATIVE_HEADER + body.n); /* the body stays until the reader suspends */
    backlog_entry *e = entry_new(c, h, native_arrived_us(c));
    memcpy(e->frame + sizeof *h, body.p, body.n);
    backlog_push(&c->parked, e);
    return true;
}

/* Receives a large message into the connection's backlog. After an error the entry's charge is not
 * released, because the connection ends, and its account with it. */
int co_fn native_park_large(native_connection *c, const native_header *h, int64_t arrived_us)
{
    backlog_entry *e = entry_new(c, h, arrived_us);
    const int r = native_receive(c, c->parked_memory, e->frame + sizeof *h, h->length);
    if (r < 0)
        free(e);
    else
        backlog_push(&c->parked, e);
    return r;
}
