#include "tools/cli/value.h"

#include <sys/random.h>
#include <time.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/hex.h"
#include "base/must.h"
#include "base/uuid.h"
#include "model/type/bigint.h"
#include "tools/cli/composite.h"

static const struct {
    const char *name;
    type_kind kind;
} functions[] = {
    {"bytes", TYPE_BLOB},       {"integer", TYPE_VARINT},
    {"long", TYPE_BIGINT},      {"int", TYPE_INT},
    {"lexicaluuid", TYPE_UUID}, {"timeuuid", TYPE_TIMEUUID},
    {"utf8", TYPE_TEXT},        {"ascii", TYPE_ASCII},
    {"double", TYPE_DOUBLE},    {"float", TYPE_FLOAT},
    {"boolean", TYPE_BOOLEAN},  {"date", TYPE_TIMESTAMP},
    {"decimal", TYPE_DECIMAL},  {"uuid", TYPE_UUID},
    {"inet", TYPE_INET},        {"countercolumn", TYPE_COUNTER},
};
enum { N_FUNCTIONS = sizeof functions / sizeof *functions };

const char *value_functions(arena *a)
{
    const char *all = functions[0].name;
    for (size_t i = 1; i < N_FUNCTIONS; i++)
        all = arena_printf(a, "%s, %s", all, functions[i].name);
    return all;
}

static const type *find_function(bytes name)
{
    for (size_t i = 0; i < N_FUNCTIONS; i++)
        if (bytes_eq_str_nocase(name, functions[i].name))
            return type_native(functions[i].kind);
    return NULL;
}

int value_function(arena *a, bytes name, const type **ret, err_info *e)
{
    const type *t = find_function(name);
    if (!t)
        return err_set(e, ERR_INVALID, "Function '%s' not found. Available functions: %s.",
                       arena_str(a, name), value_functions(a));
    *ret = t;
    return 0;
}

int value_type(arena *a, bytes name, const type **ret, err_info *e)
{
    const type *t = find_function(name);
    if (!t && type_parse_class(a, name, &t, NULL, NULL) < 0)
        return err_set(e, ERR_INVALID,
                       "Type '%s' was not found. Available: %s, and the classes of "
                       "org.apache.cassandra.db.marshal.",
                       arena_str(a, name), value_functions(a));
    *ret = t;
    return 0;
}

/* Old ids that sort in other ways are ids all the same. */
static const type *meant(const type *t)
{
    const char *class = t->kind == TYPE_CUSTOM ? strrchr(t->name, '.') : NULL;
    if (class && (!strcmp(class, ".LexicalUUIDType") || !strcmp(class, ".LegacyTimeUUIDType")))
        return type_native(TYPE_UUID);
    return t;
}

int value_from_text(arena *a, const type *t, bytes text, bytes *ret, err_info *e)
{
    t = meant(t);
    if (composite_is(t))
        return composite_from_text(a, t, text, ret, e);
    return type_from_text(a, t->kind == TYPE_CUSTOM ? type_native(TYPE_BLOB) : t, text, ret, e);
}

bool value_make(arena *a, const type *t, bytes *ret)
{
    struct timespec now;
    uint64_t random[2];
    uuid id;
    if (t->kind == TYPE_BLOB) {
        *ret = BYTES_EMPTY;
        return true;
    }
    if (t->kind != TYPE_TIMEUUID && t->kind != TYPE_UUID)
        return false;
    must(getrandom(random, sizeof random, 0) == sizeof random);
    clock_gettime(CLOCK_REALTIME, &now);
    id = t->kind == TYPE_UUID ? uuid_random(random[0], random[1])
                              : uuid_time(now.tv_sec * 1000000LL + now.tv_nsec / 1000,
                                          (unsigned)(now.tv_nsec / 100 % 10), random[0]);
    *ret = arena_copy(a, uuid_bytes(&id));
    return true;
}

/* ---- to text ---- */

static bytes timestamp_to_text(arena *a, bytes v)
{
    int64_t ms = (int64_t)get_be64(v.p);
    const char *text = clock_local_text(a, "%Y-%m-%d %H:%M:%S%z", ms / 1000 - (ms % 1000 < 0));
    return bytes_str(*text ? text : arena_printf(a, "%lld", (long long)ms));
}

/* With all its digits: 1E+3 is 1000. Those of a huge scale have too many to be shown so. */
static bytes decimal_to_text(arena *a, const type *t, bytes v)
{
    enum { SCALE_MAX = 1000 };
    int32_t scale = (int32_t)get_be32(v.p);
    if (scale > SCALE_MAX || scale < -SCALE_MAX)
        return bytes_str(type_to_text(a, t, v, false));
    digits d;
    buf out = {0};
    digits_init(&d, bytes_of(v.p + 4, v.n - 4));
    buf_str(&out, d.negative ? "-" : "");
    size_t fraction = scale > 0 ? (size_t)scale : 0, whole = d.n > fraction ? d.n - fraction : 0;
    buf_put(&out, whole ? d.d : "0", whole ? whole : 1);
    for (int32_t i = scale; i < 0 && d.n; i++)
        buf_u8(&out, '0');
    buf_str(&out, fraction ? "." : "");
    for (size_t i = d.n; i < fraction; i++)
        buf_u8(&out, '0');
    buf_put(&out, d.d + whole, d.n - whole);
    digits_done(&d);
    return buf_finish(&out, a);
}

bytes value_to_text(arena *a, const type *t, bytes v)
{
    t = meant(t);
    if (composite_is(t))
        return composite_to_text(a, t, v);
    if (t->kind == TYPE_BLOB || t->kind == TYPE_CUSTOM || type_validate(t, v, NULL) < 0)
        return bytes_str(hex_text(a, "", v));
    if (t->kind == TYPE_TIMESTAMP && v.n)
        return timestamp_to_text(a, v);
    if (t->kind == TYPE_DECIMAL && v.n)
        return decimal_to_text(a, t, v);
    if (t->kind == TYPE_TEXT || t->kind == TYPE_ASCII)
        return v;
    return bytes_str(type_to_text(a, t, v, false));
}
