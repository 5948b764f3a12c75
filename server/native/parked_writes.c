/* While storage delays many writes, a connection's further writes wait in a buffer, where they need
 * no stack. The reads behind them start at once. */
#include <ctype.h>

#include "server/native/connection.h"

enum { PARKED_MAX_BYTES = 1 << 20, INSPECTED_MAX_BYTES = 8 << 10 };

static bool begins_with_select(bytes query_body)
{
    reader r = reader_of(query_body);
    bytes text = rd_take(&r, rd_be32(&r));
    while (text.n && isspace(text.p[0]))
        text = bytes_from(text, 1);
    return text.n > strlen("select") &&
           bytes_eq_str_nocase(bytes_of(text.p, strlen("select")), "select");
}

/* A statement that the worker has not run lately is not the one that fills the memtables. */
static bool is_recent_write(const worker *w, const native_header *h, bytes body)
{
    bytes id, values;
    if (!native_peek_execute(h, body, &id, &values))
        return true;
    const statement *s = w->recent[recent_statement_slot(id)].statement;
    const statement_info *info = s ? statement_get_info(s) : NULL;
    return info && !info->is_select && bytes_eq(id, bytes_of(info->id, sizeof info->id));
}

/* A wrong guess only changes the order in which requests start. */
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

/* A body that expands beyond INSPECTED_MAX_BYTES counts as a write. */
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

static bool may_start_parked(const native_connection *c, const native_header *h)
{
    return !c->in_flight ||
           (native_has_room(c) && !native_delays_writes(c) && native_fits_in_flight(c, h->length));
}

static void co_fn start_parked(void *arg)
{
    native_connection *c = arg;
    env *e = c->worker->env;
    for (size_t at = 0; c->n_parked;) {
        native_header h;
        native_read_header(bytes_from(buf_view(&c->parked), at), &h, NULL);
        while (!may_start_parked(c, &h))
            co_wait(e, &c->settled, NO_DEADLINE);
        native_start_copy(c, &h, c->parked.p + at + NATIVE_HEADER);
        at += NATIVE_HEADER + (size_t)h.length;
        if (at > c->parked.n / 2) {
            buf_shift(&c->parked, at);
            account_release(c->base.account, at);
            at = 0;
        }
        c->n_parked--;
        co_signal(e, &c->settled);
    }
    buf_done(&c->parked);
}

bool native_can_park(const native_connection *c)
{
    return c->in_flight + c->n_parked < REQUESTS_IN_FLIGHT_MAX && c->parked.n < PARKED_MAX_BYTES &&
           account_fits(c->base.account, 0);
}

bool native_park(native_connection *c, const native_header *h, bytes in)
{
    const size_t size = NATIVE_HEADER + (size_t)h->length;
    const bytes body = bytes_of(in.p + NATIVE_HEADER, h->length);
    if (!(h->flags & NATIVE_COMPRESSED ? may_be_compressed_write(c, *h, body)
                                       : may_be_write(c->worker, h, body)))
        return false;
    buf_put(&c->parked, in.p, size);
    account_charge(c->base.account, size);
    native_consume(c, size);
    if (c->n_parked++ == 0)
        env_spawn(c->worker->env, start_parked, c);
    return true;
}
