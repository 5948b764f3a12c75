/* The binary protocol, versions 4 and 5, prepared statements. */
#include "proto/native/native.h"
#include "model/row/row.h"
#include "proto/native/checked.h"
#include "tools/stress/statements.h"

static native_params params(const stress_connection *c, bytes *values, unsigned n)
{
    return (native_params){.cl = c->run->o->cl,
                           .serial_cl = CL_SERIAL,
                           .n_values = n,
                           .values = values,
                           .page_size = -1,
                           .timestamp_us =
                               c->run->o->timestamps ? env_now_us(c->run->env) : NO_TIMESTAMP,
                           .skip_metadata = true};
}

static int version_of(const stress_connection *c)
{
    return c->run->o->wire == &stress_native5 ? 5 : 4;
}

static void finish(stress_connection *c, size_t at)
{
    buf *out = stream_output(c->stream);
    native_end(out, at);
    if (c->checked)
        checked_wrap(out, at, false, NULL);
}

/* ---- answers ---- */

typedef struct answer {
    native_header h;
    bytes body;
    size_t used; /* bytes of the stream */
} answer;

/* The first message of the input: 1, or 0 when it is not all there. */
static int whole_message(bytes in, answer *ret, err_info *e)
{
    int r = native_read_header(in, &ret->h, e);
    if (r == ERR_EOF || (r == 0 && in.n < NATIVE_HEADER + (size_t)ret->h.length))
        return 0;
    ret->body = bytes_of(in.p + NATIVE_HEADER, ret->h.length);
    return r < 0 ? r : 1;
}

/* A frame may have several messages, and a message several frames. */
static int checked_message(stress_connection *c, bytes in, answer *ret, err_info *e)
{
    buf *b = &c->unwrapped;
    buf_shift(b, c->taken);
    c->taken = ret->used = 0;
    size_t before = b->n;
    for (;;) {
        checked_frame f;
        int r = whole_message(buf_view(b), ret, e);
        if (r == 1)
            c->taken = NATIVE_HEADER + ret->body.n;
        if (r)
            return r;
        r = checked_read(bytes_of(in.p + ret->used, in.n - ret->used), false, b, &f, e);
        if (r == ERR_EOF)
            b->n = before; /* the next call begins anew */
        if (r < 0)
            return r == ERR_EOF ? 0 : r;
        ret->used += f.bytes;
    }
}

static int next_answer(stress_connection *c, bytes in, answer *ret, err_info *e)
{
    if (c->checked)
        return checked_message(c, in, ret, e);
    int r = whole_message(in, ret, e);
    ret->used = r == 1 ? NATIVE_HEADER + ret->body.n : 0;
    return r;
}

/* ---- the beginning ---- */

static int co_fn receive(stress_connection *c, native_response *ret, err_info *e)
{
    answer a;
    int r;
    while ((r = next_answer(c, stream_input(c->stream), &a, e)) == 0)
        if (stream_wait(c->stream, stream_input(c->stream).n + 1, NO_DEADLINE) < 0)
            return err_set(e, ERR_CLOSED, "the server closed the connection");
    if (r < 0)
        return r;
    r = native_read_response(&a.h, arena_copy(&c->arena, a.body), &c->arena, ret, e);
    stream_consume(c->stream, a.used);
    return r;
}

/* One request and its answer, alone on the connection. */
static int co_fn ask(stress_connection *c, native_opcode op, bytes text, native_response *ret,
                     err_info *e)
{
    int version = version_of(c);
    buf *out = stream_output(c->stream);
    size_t at =
        native_begin(out, &(native_header){.version = (uint8_t)version, .opcode = (uint8_t)op});
    native_params p = params(c, NULL, 0);
    if (op == OP_STARTUP)
        native_put_startup(out, NATIVE_PLAIN);
    else if (op == OP_PREPARE)
        native_put_prepare(out, version, text, BYTES_NULL);
    else
        native_put_query(out, version, text, &p);
    finish(c, at);
    stream_kick(c->stream);
    int r = receive(c, ret, e);
    if (r == 0 && ret->opcode == OP_ERROR) {
        *e = ret->error;
        return e->code;
    }
    if (r == 0 && op == OP_STARTUP)
        c->checked = version >= 5;
    return r;
}

static int co_fn setup(stress_run *run, stress_connection *c, err_info *e)
{
    native_response r;
    const char *ks = arena_printf(&c->arena,
                                  "CREATE KEYSPACE IF NOT EXISTS stress WITH replication = "
                                  "{'class': 'SimpleStrategy', 'replication_factor': %d}",
                                  run->o->replication_factor);
    int code = ask(c, OP_STARTUP, BYTES_NULL, &r, e);
    if (code == 0)
        code = ask(c, OP_QUERY, bytes_str(ks), &r, e);
    if (code == 0)
        code = ask(c, OP_QUERY, bytes_str(statements_of(run->o, &c->arena).table), &r, e);
    return code;
}

static int co_fn prepare(stress_connection *c, bytes text, bool write, err_info *e)
{
    native_response r;
    int code = ask(c, OP_PREPARE, text, &r, e);
    if (code < 0)
        return code;
    bytes id = r.prepared.id, columns_id = r.prepared.metadata_id;
    if (id.n != 16 || columns_id.n != (c->checked ? 16 : 0))
        return err_set(e, ERR_PROTOCOL, "ids of %zu and %zu bytes", id.n, columns_id.n);
    memcpy(write ? c->write_id : c->read_id, id.p, 16);
    if (c->checked)
        memcpy(c->columns_id[write], columns_id.p, 16);
    return 0;
}

static int co_fn open_connection(stress_connection *c, err_info *e)
{
    native_response r;
    statements both = statements_of(c->run->o, &c->arena);
    int code = ask(c, OP_STARTUP, BYTES_NULL, &r, e);
    if (code == 0)
        code = prepare(c, bytes_str(both.write), true, e);
    if (code == 0)
        code = prepare(c, bytes_str(both.read), false, e);
    return code;
}

static void put(stress_connection *c, bool write, uint64_t key, uint16_t tag)
{
    bytes *values;
    unsigned n = statements_bind(c, write, key, &values);
    int version = version_of(c);
    buf *out = stream_output(c->stream);
    native_header h = {.version = (uint8_t)version, .opcode = OP_EXECUTE, .stream = (int16_t)tag};
    size_t at = native_begin(out, &h);
    native_params p = params(c, values, n);
    native_put_execute(out, version, bytes_of(write ? c->write_id : c->read_id, 16),
                       bytes_of(c->columns_id[write], 16), &p);
    finish(c, at);
    arena_reset(&c->arena);
}

static int take(stress_connection *c, bytes in, size_t *ret_used, uint16_t *ret_tag,
                bool *ret_failed, err_info *e)
{
    answer a;
    int r = next_answer(c, in, &a, e);
    if (r <= 0)
        return r;
    *ret_used = a.used;
    *ret_tag = (uint16_t)a.h.stream;
    *ret_failed = a.h.opcode != OP_RESULT;
    if (*ret_failed) {
        native_response response;
        r = native_read_response(&a.h, a.body, &c->arena, &response, e);
        if (r < 0)
            return r;
        *e = response.error;
    }
    return 1;
}

const stress_wire stress_native = {"native", 9042, setup, open_connection, put, take};
const stress_wire stress_native5 = {"native5", 9042, setup, open_connection, put, take};
