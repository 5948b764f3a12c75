#include "base/errors.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/must.h"
#include "base/unicode.h"

static const struct {
    const char *name, *text;
    uint16_t cql;
    enum thrift_exception thrift;
} table[] = {
#define X(name, value, cql, thrift, text) [-(value)] = {#name, text, cql, THRIFT_##thrift},
#include "base/errors.def"
#undef X
};

static int known(int code)
{
    return code < 0 && (size_t)-code < ARRAY_LEN(table) && table[-code].name ? -code : 1;
}

err_replica err_replica_of(const char *address, int code)
{
    err_replica r = {.reason = code == ERR_READ_FAILURE ? 1 : 0}; /* too many tombstones */
    r.address_bytes = inet_pton(AF_INET, address, r.address) == 1    ? 4
                      : inet_pton(AF_INET6, address, r.address) == 1 ? 16
                                                                     : 0;
    return r;
}

const char *err_name(int code)
{
    return table[known(code)].name;
}

const char *err_text(int code)
{
    return table[known(code)].text;
}

uint16_t err_cql_code(int code)
{
    return table[known(code)].cql;
}

enum thrift_exception err_thrift(int code)
{
    return table[known(code)].thrift;
}

/* `text` has room for a whole character beyond e->text, so no character is cut in two. */
static void set_text(err_info *e, const char *reason, const char *fmt, va_list ap)
{
    char text[sizeof e->text + 4];
    int n = vsnprintf(text, sizeof text, fmt, ap);
    if (n < 0)
        text[n = 0] = 0;
    if (reason && (size_t)n < sizeof text)
        snprintf(text + n, sizeof text - (size_t)n, ": %s", reason);
    e->text[unicode_fit(e->text, sizeof e->text - 1, bytes_str(text))] = 0;
}

int err_set(err_info *e, int code, const char *fmt, ...)
{
    if (e) {
        va_list ap;
        va_start(ap, fmt);
        set_text(e, NULL, fmt, ap);
        va_end(ap);
        e->code = code;
    }
    return code;
}

/* There may be some again in a moment, and nothing is broken. */
static bool is_shortage(int err_no)
{
    return err_no == ENOSPC || err_no == EDQUOT || err_no == EMFILE || err_no == ENFILE;
}

int err_set_errno(err_info *e, int err_no, const char *fmt, ...)
{
    int code = is_shortage(err_no) ? ERR_NO_SPACE : ERR_IO;
    if (e) {
        va_list ap;
        va_start(ap, fmt);
        set_text(e, strerror(err_no), fmt, ap);
        va_end(ap);
        e->code = code;
    }
    return code;
}
