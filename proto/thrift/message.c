/* message.c: calls, replies and exceptions around the structs. */
#include <stdio.h>

#include "base/must.h"
#include "base/unicode.h"
#include "proto/thrift/scan.h"
#include "proto/thrift/table.h"
#include "proto/thrift/thrift.h"

#define VERSION_1 0x80010000u

typedef struct thrift_header {
    uint8_t type;
    bytes name;
    int32_t seqid;
    bytes body;
} thrift_header;

const char *thrift_method_name(enum thrift_method m)
{
    return m > THRIFT_METHOD_UNKNOWN && m < THRIFT_METHOD_COUNT
               ? (const char *)thrift_methods[m].name.p
               : "?";
}

static int read_header(bytes message, thrift_header *ret, err_info *e)
{
    reader in = reader_of(message);
    uint32_t version = rd_be32(&in);
    if (in.bad || (version & 0xffffff00u) != VERSION_1)
        return err_set(e, ERR_PROTOCOL, "not a message of the strict binary Thrift protocol");
    uint32_t n = rd_be32(&in);
    bytes name = rd_take(&in, n);
    uint32_t seqid = rd_be32(&in);
    if (in.bad)
        return err_set(e, ERR_PROTOCOL, "Thrift message ends within its header");
    *ret = (thrift_header){(uint8_t)version, name, (int32_t)seqid, bytes_of(in.p, rd_left(&in))};
    return 0;
}

static void write_message_header(buf *out, enum thrift_message_type type, bytes name, int32_t seqid)
{
    uint8_t *p = buf_reserve(out, 12 + name.n);
    put_be32(p, VERSION_1 | type);
    put_be32(p + 4, (uint32_t)name.n);
    if (name.n)
        memcpy(p + 8, name.p, name.n);
    put_be32(p + 8 + name.n, (uint32_t)seqid);
    out->n += 12 + name.n;
}

/* The body of a method that we do not know: any one struct. */
static int check_unknown_body(bytes body, err_info *e)
{
    thrift_scan s = {0};
    int r = thrift_scan_begin(&s, WIRE_STRUCT, e);
    if (r == 0)
        r = thrift_scan_step(&s, body, body.n, e);
    if (r < 0)
        return r;
    return s.at == body.n ? 0 : err_set(e, ERR_PROTOCOL, "bytes after the end of a Thrift call");
}

static int read_call_header(bytes message, thrift_header *h, thrift_call *ret, err_info *e)
{
    *ret = (thrift_call){0};
    int r = read_header(message, h, e);
    if (r < 0)
        return r;
    ret->method = thrift_method_find(h->name);
    ret->name = ret->method ? thrift_methods[ret->method].name : h->name;
    ret->seqid = h->seqid;
    return 0;
}

int thrift_decode_head(bytes message, thrift_call *ret, err_info *e)
{
    return read_call_header(message, &(thrift_header){0}, ret, e);
}

int thrift_decode_call(bytes message, arena *a, thrift_call *ret, err_info *e)
{
    thrift_header h = {0};
    int r = read_call_header(message, &h, ret, e);
    if (r < 0)
        return r;
    if (h.type != THRIFT_CALL)
        return err_set(e, ERR_PROTOCOL, "Thrift message of type %u, not a call", h.type);
    if (!ret->method)
        return check_unknown_body(h.body, e);
    return thrift_read_struct(h.body, a, thrift_methods[ret->method].args, &ret->args, e);
}

void thrift_encode_call(buf *out, enum thrift_method method, int32_t seqid, const void *args)
{
    must(method > THRIFT_METHOD_UNKNOWN && method < THRIFT_METHOD_COUNT);
    const thrift_method_row *m = &thrift_methods[method];
    write_message_header(out, THRIFT_CALL, m->name, seqid);
    thrift_write_struct(out, m->args, args);
}

void thrift_encode_result_to(thrift_sink *to, const thrift_call *call, const void *reply)
{
    must(call->method > THRIFT_METHOD_UNKNOWN && call->method < THRIFT_METHOD_COUNT);
    const thrift_method_row *m = &thrift_methods[call->method];
    write_message_header(to->out, THRIFT_REPLY, m->name, call->seqid);
    thrift_write_struct_to(to, m->result, reply);
}

void thrift_encode_result(buf *out, const thrift_call *call, const void *reply)
{
    /* Does not suspend: the sink has no callback. */
    thrift_encode_result_to(&(thrift_sink){out, SIZE_MAX}, call, reply);
}

void thrift_encode_exception(buf *out, bytes name, int32_t seqid, enum thrift_app_error type,
                             const char *text)
{
    write_message_header(out, THRIFT_EXCEPTION, name, seqid);
    thrift_application_exception x = {.message = bytes_str(text), .type = type};
    thrift_write_struct(out, &thrift_application_exception_desc, &x);
}

void thrift_encode_unknown_method(buf *out, const thrift_call *call)
{
    char name[200], text[240];
    int n = (int)unicode_fit(name, sizeof name, call->name);
    snprintf(text, sizeof text, "Invalid method name: '%.*s'", n, name);
    thrift_encode_exception(out, call->name, call->seqid, THRIFT_APP_UNKNOWN_METHOD, text);
}

static int read_app_exception(bytes body, arena *a, thrift_reply *ret, err_info *e)
{
    void *got;
    int r = thrift_read_struct(body, a, &thrift_application_exception_desc, &got, e);
    if (r < 0)
        return r;
    const thrift_application_exception *x = got;
    ret->app_error = x->type;
    ret->app_text = x->message.p ? x->message : BYTES_EMPTY;
    return 0;
}

int thrift_decode_reply(bytes message, arena *a, thrift_reply *ret, err_info *e)
{
    *ret = (thrift_reply){.app_text = BYTES_EMPTY};
    thrift_header h = {0};
    int r = read_header(message, &h, e);
    if (r < 0)
        return r;
    ret->method = thrift_method_find(h.name);
    ret->name = ret->method ? thrift_methods[ret->method].name : h.name;
    ret->seqid = h.seqid;
    if (h.type == THRIFT_EXCEPTION)
        return read_app_exception(h.body, a, ret, e);
    if (h.type != THRIFT_REPLY || !ret->method)
        return err_set(e, ERR_PROTOCOL, "Thrift message of type %u, not a reply to a known call",
                       h.type);
    return thrift_read_struct(h.body, a, thrift_methods[ret->method].result, &ret->reply, e);
}
