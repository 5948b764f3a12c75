/* The options of a service level as literals, as stored values and as numbers. */
#include "cql/auth/levels.h"
#include "model/type/calendar.h"

enum { NS_PER_MS = 1000000 };
#define TIMEOUT_MAX_MS 3600000000u

static const struct {
    const char *name;
    type_kind type;
    uint32_t max;
    const char *values; /* describes the valid values, for an error message */
} forms[LEVEL_OPTIONS] = {
    [LEVEL_WORKLOAD] = {"workload_type", TYPE_TEXT, WORKLOAD_INTERACTIVE, "'interactive', 'batch'"},
    [LEVEL_TIMEOUT] = {"timeout", TYPE_DURATION, TIMEOUT_MAX_MS,
                       "a duration from 1ms to 1000h in whole milliseconds, without days or "
                       "months,"},
    [LEVEL_SHARES] = {"shares", TYPE_INT, SHARES_MAX, "a whole number from 1 to 1000"},
    [LEVEL_RATE] = {"requests_per_second", TYPE_INT, 1000000000,
                    "a whole number from 1 to 1000000000"},
};

static const char *const workloads[] = {
    [WORKLOAD_BATCH] = "batch", [WORKLOAD_INTERACTIVE] = "interactive"};

const char *level_option_name(level_option o)
{
    return forms[o].name;
}

const type *level_option_type(level_option o)
{
    return type_native(forms[o].type);
}

/* Returns the number that the stored value of a service level's option stands for, or 0 if there is
 * none. */
static int64_t number_of(level_option o, bytes stored)
{
    enum { MONTHS, DAYS, NANOSECONDS };
    int64_t parts[3];
    if (o == LEVEL_WORKLOAD)
        return bytes_eq_str(stored, workloads[WORKLOAD_BATCH])         ? WORKLOAD_BATCH
               : bytes_eq_str(stored, workloads[WORKLOAD_INTERACTIVE]) ? WORKLOAD_INTERACTIVE
                                                                       : 0;
    if (o != LEVEL_TIMEOUT)
        return stored.n == 4 ? (int32_t)get_be32(stored.p) : 0;
    if (!duration_read(stored, parts) || parts[MONTHS] || parts[DAYS] ||
        parts[NANOSECONDS] % NS_PER_MS)
        return 0;
    return parts[NANOSECONDS] / NS_PER_MS;
}

uint32_t level_option_decode(level_option o, bytes stored)
{
    const int64_t number = stored.n ? number_of(o, stored) : 0;
    if (number > 0 && number <= forms[o].max)
        return (uint32_t)number;
    return o == LEVEL_SHARES ? SHARES_MAX : 0;
}

bytes level_option_encode(level_option o, uint32_t value, arena *a)
{
    buf out = {0};
    if (!value)
        return BYTES_NULL;
    if (o == LEVEL_WORKLOAD)
        return bytes_str(workloads[value]);
    if (o == LEVEL_TIMEOUT)
        duration_write(&out, (duration){.nanoseconds = (int64_t)value * NS_PER_MS});
    else
        buf_be32(&out, value);
    return buf_finish(&out, a);
}

const char *level_option_literal(level_option o, uint32_t value, arena *a)
{
    return value ? type_to_text(a, level_option_type(o), level_option_encode(o, value, a), true)
                 : "null";
}

/* Parses a literal as the value of a service level's option. As in ScyllaDB, any value may be in
 * quotes, also null. */
int level_option_parse(level_option o, const ast_term *literal, arena *a, uint32_t *ret,
                       err_info *err)
{
    bytes stored = BYTES_NULL;
    if (literal->kind != AST_NULL && !bytes_eq_str_nocase(literal->value, "null")) {
        const bool is_typed =
            type_from_text(a, level_option_type(o), literal->value, &stored, &(err_info){0}) == 0;
        const int64_t number = is_typed && stored.n ? number_of(o, stored) : 0;
        if (number <= 0 || number > forms[o].max || literal->kind == AST_BLOB)
            return err_set(err, ERR_INVALID, "Invalid %s of a service level: use %s or null",
                           forms[o].name, forms[o].values);
    }
    *ret = level_option_decode(o, stored);
    return 0;
}
