/* Functions of times: from one kind to another, plus and minus durations, rounded down. */
#include <inttypes.h>

#include "cql/terms/functions.h"
#include "model/type/calendar.h"

#define DAY_MS INT64_C(86400000)
#define DAY_NS (DAY_MS * 1000000)
#define UUID_EPOCH_MS UINT64_C(12219292800000) /* from 1582-10-15 to 1970 */
#define DATE_ZERO UINT32_C(0x80000000)         /* the date type counts days from here */

static int64_t whole_days(int64_t ms)
{
    return ms >= 0 ? ms / DAY_MS : -((DAY_MS - 1 - ms) / DAY_MS);
}

static bytes uuid_value(arena *a, uuid u)
{
    return arena_copy(a, uuid_bytes(&u));
}

/* Milliseconds since 1970 of a timeuuid, date or timestamp. */
static int64_t ms_of(type_kind kind, bytes v)
{
    uuid u;
    int64_t us;
    switch (kind) {
    case TYPE_TIMEUUID:
        memcpy(u.b, v.p, 16);
        us = uuid_unix_us(u);
        return us / 1000 - (us % 1000 < 0);
    case TYPE_DATE:
        return ((int64_t)get_be32(v.p) - (int64_t)DATE_ZERO) * DAY_MS;
    default:
        return (int64_t)get_be64(v.p);
    }
}

/* The day before 1970 is counted from its last second: as Cassandra's, it comes out as 1970. */
static bytes value_of_ms(arena *a, type_kind kind, int64_t ms)
{
    if (kind != TYPE_DATE)
        return arena_be(a, ms, 8);
    int64_t seconds = ms / 1000 - (ms % 1000 < 0);
    return arena_be(a, seconds / (DAY_MS / 1000) + (int64_t)DATE_ZERO, 4);
}

/* Of an empty value there is no time. */
static bool has_empty(const function *f, const bytes *args)
{
    bool empty = false;
    for (unsigned i = 0; i < f->n_args; i++)
        empty |= !args[i].n;
    return empty;
}

/* ---- now ---- */

int run_now(const function *f, exec *x, const bytes *args, bytes *ret)
{
    (void)f, (void)args;
    *ret = uuid_value(x->rq.arena,
                      uuid_time(cql_next_timestamp(x->q, x->rq.env, 1), 0, env_random(x->rq.env)));
    return 0;
}

int run_uuid(const function *f, exec *x, const bytes *args, bytes *ret)
{
    (void)f, (void)args;
    uint64_t second = env_random(x->rq.env);
    *ret = uuid_value(x->rq.arena, uuid_random(env_random(x->rq.env), second));
    return 0;
}

int run_current(const function *f, exec *x, const bytes *args, bytes *ret)
{
    (void)args;
    if (f->result == TYPE_TIME)
        *ret = arena_be(x->rq.arena, (x->now_us % (DAY_MS * 1000)) * 1000, 8);
    else
        *ret = value_of_ms(x->rq.arena, f->result, x->now_us / 1000);
    return 0;
}

/* ---- conversions ---- */

int run_to_ms(const function *f, exec *x, const bytes *args, bytes *ret)
{
    *ret = has_empty(f, args) ? BYTES_NULL
                              : value_of_ms(x->rq.arena, f->result, ms_of(f->args[0], args[0]));
    return 0;
}

/* The least and the greatest timeuuid of a millisecond: clock and node compare as signed bytes. */
int run_edge_uuid(const function *f, exec *x, const bytes *args, bytes *ret)
{
    *ret = BYTES_NULL;
    if (has_empty(f, args))
        return 0;
    bool max = f->name[1] == 'a';
    uint64_t since = get_be64(args[0].p) + UUID_EPOCH_MS, ticks = (since + max) * 10000 - max;
    uuid u;
    put_be32(u.b, (uint32_t)ticks);
    put_be16(u.b + 4, (uint16_t)(ticks >> 32));
    put_be16(u.b + 6, (uint16_t)(ticks >> 48 | 0x1000)); /* a time out of range runs over */
    memset(u.b + 8, max ? 0x7f : 0x80, 8);
    *ret = uuid_value(x->rq.arena, u);
    return 0;
}

/* ---- durations ---- */

static duration duration_of(bytes v)
{
    int64_t parts[3] = {0};
    duration_read(v, parts);
    return (duration){parts[0], parts[1], parts[2]};
}

static const char *duration_text(exec *x, bytes v)
{
    return type_to_text(x->rq.arena, type_native(TYPE_DURATION), v, false);
}

/* The 31st becomes the last day of a shorter month. Months are those of the calendar that was in
 * use: the Julian one until 1582. */
static int64_t add_months(int64_t ms, int64_t months)
{
    static const uint8_t lengths[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    int64_t days = whole_days(ms), year;
    unsigned month, day;
    historical_date_of_days(days, &year, &month, &day);
    int64_t total = year * 12 + month - 1 + months;
    year = total >= 0 ? total / 12 : -((11 - total) / 12);
    month = (unsigned)(total - year * 12);
    bool leap = month == 1 && year % 4 == 0 && (year <= 1582 || year % 100 || year % 400 == 0);
    unsigned last = lengths[month] + leap;
    int64_t moved = days_of_historical_date(year, month + 1, day < last ? day : last) - days;
    return (int64_t)((uint64_t)ms + (uint64_t)moved * DAY_MS); /* wraps, as Java's long does */
}

static int64_t ms_in(duration d)
{
    return (int64_t)((uint64_t)d.days * DAY_MS + (uint64_t)(d.nanoseconds / 1000000));
}

int run_add_duration(const function *f, exec *x, const bytes *args, bytes *ret)
{
    *ret = BYTES_NULL;
    if (has_empty(f, args))
        return 0;
    duration d = duration_of(args[1]);
    bool date = f->result == TYPE_DATE;
    if (date ? d.nanoseconds : d.nanoseconds % 1000000)
        return function_fails(
            f, x,
            arena_printf(x->rq.arena, "The duration must have a %s precision. Was: %s",
                         date ? "day" : "millisecond", duration_text(x, args[1])));
    if (f->op == '-')
        d = (duration){-d.months, -d.days, -d.nanoseconds};
    int64_t ms = ms_of(f->args[0], args[0]);
    if (d.months)
        ms = add_months(ms, d.months);
    *ret = value_of_ms(x->rq.arena, f->result, (int64_t)((uint64_t)ms + (uint64_t)ms_in(d)));
    return 0;
}

/* ---- floor ---- */

static int check_floor(const function *f, exec *x, bytes value, duration d)
{
    if (d.months < 0 || d.days < 0 || d.nanoseconds < 0)
        return err_set(x->rq.err, ERR_INVALID,
                       "Negative durations are not supported by the floor function");
    if (f->result == TYPE_DATE && d.nanoseconds)
        return err_set(x->rq.err, ERR_INVALID,
                       "The floor on date values cannot be computed for the %s duration as "
                       "precision is below 1 day",
                       duration_text(x, value));
    if (f->result == TYPE_TIMESTAMP && d.nanoseconds % 1000000)
        return err_set(x->rq.err, ERR_INVALID,
                       "The floor cannot be computed for the %s duration as precision is below 1 "
                       "millisecond",
                       duration_text(x, value));
    if (f->result == TYPE_TIME && (d.months || d.days || d.nanoseconds > DAY_NS))
        return err_set(x->rq.err, ERR_INVALID,
                       "For time values, the floor can only be computed for durations smaller that "
                       "a day");
    return 0;
}

/* The last of the times start, start + d, start + 2d ... that is not after ms. */
static int64_t floor_ms(int64_t ms, int64_t start, duration d)
{
    const double month_ms = 30.436875 * (double)DAY_MS; /* on average */
    int64_t step = ms_in(d);
    if (!d.months)
        return step ? ms - (int64_t)(((uint64_t)ms - (uint64_t)start) % (uint64_t)step) : ms;
    double length = (double)d.months * month_ms + (double)step;
    int64_t n = (int64_t)(((double)ms - (double)start) / length) + 2, at;
    while ((at = add_months(start, n * d.months) + n * step) > ms && n > 0)
        n--;
    return at;
}

int run_floor(const function *f, exec *x, const bytes *args, bytes *ret)
{
    *ret = BYTES_NULL;
    if (has_empty(f, args))
        return 0;
    duration d = duration_of(args[1]);
    int64_t ms = ms_of(f->args[0], args[0]),
            start = f->n_args == 3 ? ms_of(f->args[2], args[2]) : 0;
    int r = check_floor(f, x, args[1], d);
    if (r == 0 && start > ms)
        r = err_set(x->rq.err, ERR_INVALID,
                    "The floor function starting time is greater than the provided time");
    if (r == 0)
        *ret = value_of_ms(x->rq.arena, f->result, floor_ms(ms, start, d));
    return r;
}

int run_floor_time(const function *f, exec *x, const bytes *args, bytes *ret)
{
    *ret = BYTES_NULL;
    if (has_empty(f, args))
        return 0;
    duration d = duration_of(args[1]);
    int r = check_floor(f, x, args[1], d);
    int64_t ns = (int64_t)get_be64(args[0].p);
    if (r == 0)
        *ret = arena_be(x->rq.arena, d.nanoseconds ? ns - ns % d.nanoseconds : ns, 8);
    return r;
}
