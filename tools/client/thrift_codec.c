#include "tools/client/thrift_codec.h"

#include <thrift/c_glib/protocol/thrift_binary_protocol.h>

#include "proto/thrift/table.h"

/* A reply may take this much memory for its structs and arrays. */
enum { BUDGET_BASE = 1 << 20, BUDGET_PER_BYTE = 16 };

/* ---- the transport ---- */

/* ThriftMemoryBuffer reads in quadratic time, and never returns from a truncated message. */
typedef struct memory_transport {
    ThriftTransport parent;
    bytes in; /* not yet read */
    buf *out;
} memory_transport;

static gboolean transport_has(ThriftTransport *transport, glong n, GError **error)
{
    (void)error;
    return (size_t)n <= ((memory_transport *)transport)->in.n;
}

static gint32 transport_read(ThriftTransport *transport, gpointer to, guint32 n, GError **error)
{
    memory_transport *t = (memory_transport *)transport;
    if (!transport_has(transport, n, error))
        return -1;
    memcpy(to, t->in.p, n);
    t->in = bytes_from(t->in, n);
    return (gint32)n;
}

static gboolean transport_write(ThriftTransport *transport, gpointer from, guint32 n,
                                GError **error)
{
    (void)error;
    buf_put(((memory_transport *)transport)->out, from, n);
    return TRUE;
}

static void transport_class_init(gpointer class, gpointer data)
{
    ThriftTransportClass *c = class;
    (void)data;
    c->checkReadBytesAvailable = transport_has;
    c->read = c->read_all = transport_read;
    c->write = transport_write;
}

/* g_object_unref() frees it with its transport. */
static ThriftProtocol *protocol_new(bytes in, buf *out)
{
    static GType class;
    if (!class)
        class = g_type_register_static_simple(THRIFT_TYPE_TRANSPORT, "IlionMemoryTransport",
                                              sizeof(ThriftTransportClass), transport_class_init,
                                              sizeof(memory_transport), NULL, 0);
    memory_transport *t = g_object_new(class, NULL);
    t->in = in;
    t->out = out;
    ThriftProtocol *p = g_object_new(THRIFT_TYPE_BINARY_PROTOCOL, "transport", t, NULL);
    g_object_unref(t);
    return p;
}

/* ---- writing ----
 * The transport cannot fail. The binary protocol has no marks for the beginning of a struct or
 * the end of a field, container or message, so those calls are omitted here and in reading. */

static void write_struct(ThriftProtocol *p, const thrift_struct *st, const char *from);
static void write_value(ThriftProtocol *p, const thrift_type *t, const void *from);

static void write_container(ThriftProtocol *p, const thrift_type *t, const thrift_any_list *list)
{
    if (t->key)
        thrift_protocol_write_map_begin(p, t->key->wire, t->elem->wire, (guint32)list->n, NULL);
    else
        thrift_protocol_write_list_begin(p, t->elem->wire, (guint32)list->n, NULL);
    for (size_t i = 0; i < list->n; i++) {
        const char *element = (const char *)list->v + i * t->stride;
        if (t->key)
            write_value(p, t->key, element);
        write_value(p, t->elem, element + t->value_at);
    }
}

static void write_value(ThriftProtocol *p, const thrift_type *t, const void *from)
{
    const bytes *string = from;
    switch (t->wire) {
    case T_BOOL:
        thrift_protocol_write_bool(p, *(const bool *)from, NULL);
        break;
    case T_I32:
        thrift_protocol_write_i32(p, *(const int32_t *)from, NULL);
        break;
    case T_I64:
        thrift_protocol_write_i64(p, *(const int64_t *)from, NULL);
        break;
    case T_DOUBLE:
        thrift_protocol_write_double(p, *(const double *)from, NULL);
        break;
    case T_STRING:
        thrift_protocol_write_binary(p, (gpointer)string->p, (guint32)string->n, NULL);
        break;
    case T_STRUCT:
        write_struct(p, t->st, from);
        break;
    default:
        write_container(p, t, from);
    }
}

static void write_struct(ThriftProtocol *p, const thrift_struct *st, const char *from)
{
    for (const thrift_field *f = st->fields; f < st->fields + st->n_fields; f++) {
        const void *value = thrift_field_value(f, from);
        if (!value)
            continue;
        thrift_protocol_write_field_begin(p, f->name, f->type->wire, f->id, NULL);
        write_value(p, f->type, value);
    }
    thrift_protocol_write_field_stop(p, NULL);
}

void thrift_codec_write_call(buf *out, enum thrift_method method, int32_t seqid, const void *args)
{
    ThriftProtocol *p = protocol_new(BYTES_EMPTY, out);
    thrift_protocol_write_message_begin(p, thrift_method_name(method), T_CALL, seqid, NULL);
    write_struct(p, thrift_methods[method].args, args);
    g_object_unref(p);
}

/* ---- reading: false means that the message is malformed ---- */

typedef struct reply_reader {
    ThriftProtocol *protocol;
    const bytes *unread;
    arena *arena;
    size_t budget;
} reply_reader;

/* The header of a list, a set or a map. */
typedef struct container {
    ThriftType key, element;
    guint32 n;
} container;

static bool read_value(reply_reader *r, const thrift_type *t, void *to);

static void *allocate(reply_reader *r, size_t size)
{
    if (size > r->budget)
        return NULL;
    r->budget -= size;
    return arena_alloc(r->arena, size);
}

/* The library allocates whatever length a string claims, so that is checked first. */
static bool string_fits(bytes in, size_t at)
{
    return in.n >= at + 4 && get_be32(in.p + at) <= in.n - at - 4;
}

static bool read_string(reply_reader *r, bytes *ret)
{
    g_autofree gpointer data = NULL;
    guint32 n = 0;
    if (!string_fits(*r->unread, 0) ||
        thrift_protocol_read_binary(r->protocol, &data, &n, NULL) < 0)
        return false;
    *ret = n ? arena_copy(r->arena, bytes_of(data, n)) : BYTES_EMPTY;
    return true;
}

static bool read_field_header(reply_reader *r, ThriftType *ret_type, gint16 *ret_id)
{
    return thrift_protocol_read_field_begin(r->protocol, NULL, ret_type, ret_id, NULL) >= 0;
}

static bool read_container_header(reply_reader *r, bool map, container *c)
{
    return (map ? thrift_protocol_read_map_begin(r->protocol, &c->key, &c->element, &c->n, NULL)
                : thrift_protocol_read_list_begin(r->protocol, &c->element, &c->n, NULL)) >= 0;
}

/* thrift_protocol_skip() alone limits neither lengths nor nesting. */
static bool skip(reply_reader *r, ThriftType type, unsigned depth)
{
    container c;
    gint16 id;
    bool ok = depth < THRIFT_MAX_DEPTH;
    switch (type) {
    case T_BOOL:
    case T_BYTE:
    case T_I16:
    case T_I32:
    case T_I64:
    case T_DOUBLE:
        return thrift_protocol_skip(r->protocol, type, NULL) >= 0;
    case T_STRING:
        return read_string(r, &(bytes){0});
    case T_STRUCT:
        while (ok && (ok = read_field_header(r, &type, &id)) && type != T_STOP)
            ok = skip(r, type, depth + 1);
        return ok;
    case T_MAP:
    case T_SET:
    case T_LIST:
        ok = ok && read_container_header(r, type == T_MAP, &c);
        for (guint32 i = 0; ok && i < c.n; i++)
            ok = (type != T_MAP || skip(r, c.key, depth + 1)) && skip(r, c.element, depth + 1);
        return ok;
    default:
        return false;
    }
}

static bool read_container(reply_reader *r, const thrift_type *t, thrift_any_list *to)
{
    container c;
    if (!read_container_header(r, t->key, &c))
        return false;
    if (c.n && (c.element != t->elem->wire || (t->key && c.key != t->key->wire)))
        return false;
    *to = (thrift_any_list){c.n, allocate(r, (size_t)c.n * t->stride)};
    bool ok = to->v || !c.n;
    for (size_t i = 0; ok && i < c.n; i++) {
        char *element = (char *)to->v + i * t->stride;
        ok = (!t->key || read_value(r, t->key, element)) &&
             read_value(r, t->elem, element + t->value_at);
    }
    return ok;
}

static bool read_field(reply_reader *r, const thrift_field *f, char *parent)
{
    void *to = parent + f->offset;
    if (f->presence == THRIFT_BY_FLAG)
        *(bool *)(parent + f->has_at) = true;
    if (f->presence == THRIFT_BY_POINTER) {
        void **pointer = to;
        to = *pointer = allocate(r, f->type->st->size);
    }
    return to && read_value(r, f->type, to);
}

static bool read_struct(reply_reader *r, const thrift_struct *st, void *to)
{
    uint64_t seen = 0;
    ThriftType type;
    gint16 id;
    memcpy(to, st->initial, st->size);
    while (read_field_header(r, &type, &id)) {
        if (type == T_STOP)
            return !(st->required & ~seen);
        unsigned i = 0;
        while (i < st->n_fields && st->fields[i].id != id)
            i++;
        if (i == st->n_fields) {
            if (!skip(r, type, 1))
                return false;
            continue;
        }
        const thrift_field *f = &st->fields[i];
        if (type != f->type->wire || (seen >> i & 1) || !read_field(r, f, to))
            return false;
        seen |= 1ULL << i;
    }
    return false;
}

static bool read_value(reply_reader *r, const thrift_type *t, void *to)
{
    gboolean flag;
    switch (t->wire) {
    case T_BOOL:
        if (thrift_protocol_read_bool(r->protocol, &flag, NULL) < 0)
            return false;
        *(bool *)to = flag;
        return true;
    case T_I32:
        return thrift_protocol_read_i32(r->protocol, to, NULL) >= 0;
    case T_I64:
        return thrift_protocol_read_i64(r->protocol, to, NULL) >= 0;
    case T_DOUBLE:
        return thrift_protocol_read_double(r->protocol, to, NULL) >= 0;
    case T_STRING:
        return read_string(r, to);
    case T_STRUCT:
        return read_struct(r, t->st, to);
    default:
        return read_container(r, t, to);
    }
}

static bool read_body(reply_reader *r, ThriftMessageType type, thrift_reply *ret)
{
    thrift_application_exception exception;
    if (type == T_REPLY) {
        const thrift_struct *result = thrift_methods[ret->method].result;
        ret->reply = arena_alloc(r->arena, result->size);
        return read_struct(r, result, ret->reply);
    }
    if (type != T_EXCEPTION || !read_struct(r, &thrift_application_exception_desc, &exception))
        return false;
    ret->app_error = exception.type;
    ret->app_text = exception.message.p ? exception.message : BYTES_EMPTY;
    return true;
}

static int read_message(reply_reader *r, thrift_reply *ret, err_info *e)
{
    const char *method = thrift_method_name(ret->method);
    g_autofree gchar *name = NULL;
    ThriftMessageType type;
    gint32 seqid;
    /* The library leaves the name unset after a header without a version. */
    if (!string_fits(*r->unread, 4) ||
        thrift_protocol_read_message_begin(r->protocol, &name, &type, &seqid, NULL) < 0 || !name)
        return err_set(e, ERR_PROTOCOL, "not a message of the strict binary Thrift protocol");
    if (seqid != ret->seqid || (type == T_REPLY && strcmp(name, method) != 0))
        return err_set(e, ERR_PROTOCOL, "an answer to another call");
    if (!read_body(r, type, ret) || r->unread->n)
        return err_set(e, ERR_PROTOCOL, "the server's Thrift reply to %s is truncated or malformed",
                       method);
    return 0;
}

int thrift_codec_read_reply(bytes message, enum thrift_method method, int32_t seqid, arena *a,
                            thrift_reply *ret, err_info *e)
{
    ThriftProtocol *p = protocol_new(message, NULL);
    reply_reader r = {p, &((memory_transport *)p->transport)->in, a,
                      BUDGET_BASE + message.n * BUDGET_PER_BYTE};
    *ret = (thrift_reply){.method = method, .seqid = seqid};
    int result = read_message(&r, ret, e);
    g_object_unref(p);
    return result;
}
