/* Redis' protocol (RESP): SET and GET, so that the same client measures both. Answers come in the
 * order of the requests. */
#include <stdlib.h>

#include "tools/stress/stress.h"

static int co_fn setup(stress_run *run, stress_connection *c, err_info *e)
{
    (void)run, (void)c, (void)e;
    return 0;
}

static int co_fn open_connection(stress_connection *c, err_info *e)
{
    (void)c, (void)e;
    return 0;
}

static void put(stress_connection *c, bool write, uint64_t key, uint16_t tag)
{
    uint8_t text[STRESS_KEY];
    buf *out = stream_output(c->stream);
    (void)tag;
    stress_key(key, text);
    buf_str(out, write ? "*3\r\n$3\r\nSET\r\n$16\r\n" : "*2\r\n$3\r\nGET\r\n$16\r\n");
    buf_put(out, text, STRESS_KEY);
    if (write) {
        buf_printf(out, "\r\n$%zu\r\n", c->run->o->value_bytes);
        buf_bytes(out, stress_value(c));
    }
    buf_str(out, "\r\n");
}

static int take(stress_connection *c, bytes in, size_t *ret_used, uint16_t *ret_tag,
                bool *ret_failed, err_info *e)
{
    const uint8_t *end = in.n ? memchr(in.p, '\n', in.n) : NULL;
    if (!end)
        return 0;
    size_t line = (size_t)(end - in.p) + 1;
    long value = in.p[0] == '$' ? strtol((const char *)in.p + 1, NULL, 10) : -1;
    *ret_used = line + (value < 0 ? 0 : (size_t)value + 2);
    if (*ret_used > in.n)
        return 0;
    *ret_failed = in.p[0] == '-';
    if (*ret_failed)
        err_set(e, ERR_SERVER, "%.*s", (int)line - 2, in.p);
    else if (in.p[0] != '+' && in.p[0] != '$')
        return err_set(e, ERR_PROTOCOL, "this is not Redis");
    *ret_tag = stress_oldest(c);
    return 1;
}

const stress_wire stress_redis = {"redis", 6379, setup, open_connection, put, take};
