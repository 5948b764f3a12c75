#include "model/type/calendar.h"

#include <ctype.h>

#include "base/digits.h"
#include "model/type/type_internal.h"
#include "model/type/zone.h"

#define YEAR_1 (-719162)            /* its first day */
#define GREGORIAN_MARCH_0 (-719468) /* the first of March of year 0 */

static const unsigned before_month[] = {0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365};

static int64_t floor_div(int64_t a, int64_t b)
{
    return a / b - (a % b < 0);
}

static bool is_leap(int64_t y)
{
    return y % 4 == 0 && (y % 100 != 0 || y % 400 == 0);
}

/* Leap days in the years up to and including y, counted from year 0. */
static int64_t leap_days(int64_t y)
{
    return floor_div(y, 4) - floor_div(y, 100) + floor_div(y, 400);
}

static int64_t days_of_year(int64_t y)
{
    return 365 * (y - 1970) + leap_days(y - 1) - leap_days(1969);
}

int64_t days_of_date(int64_t year, unsigned month, unsigned day)
{
    bool leap = month > 2 && is_leap(year);
    return days_of_year(year) + before_month[month - 1] + leap + day - 1;
}

/* Years begin in March here: the leap day is their last. */
static void date_of_march_year(int64_t year, unsigned day, int64_t *ret_year, unsigned *ret_month,
                               unsigned *ret_day)
{
    const unsigned m = (5 * day + 2) / 153;
    *ret_year = year + (m >= 10);
    *ret_month = m < 10 ? m + 3 : m - 9;
    *ret_day = day - (153 * m + 2) / 5 + 1;
}

/* 400 years have 146097 days, and 4 years within a century 1461. */
void date_of_days(int64_t days, int64_t *ret_year, unsigned *ret_month, unsigned *ret_day)
{
    const int64_t quarters = 4 * (days - GREGORIAN_MARCH_0) + 3,
                  century = floor_div(quarters, 146097);
    const unsigned left = (unsigned)(quarters - century * 146097) | 3;
    date_of_march_year(100 * century + left / 1461, left % 1461 / 4, ret_year, ret_month, ret_day);
}

/* ---- as it was counted at the time ---- */

#define GREGORIAN_SINCE (-141427) /* 1582-10-15 */
#define JULIAN_MARCH_0 (-719470)  /* the first of March of year 0 in the Julian calendar */

int64_t days_of_historical_date(int64_t year, unsigned month, unsigned day)
{
    int64_t days = days_of_date(year, month, day);
    if (days >= GREGORIAN_SINCE)
        return days;
    int64_t y = year - (month <= 2);
    return JULIAN_MARCH_0 + 365 * y + floor_div(y, 4) + (153 * ((month + 9) % 12) + 2) / 5 + day -
           1;
}

void historical_date_of_days(int64_t days, int64_t *ret_year, unsigned *ret_month,
                             unsigned *ret_day)
{
    if (days >= GREGORIAN_SINCE) {
        date_of_days(days, ret_year, ret_month, ret_day);
        return;
    }
    int64_t since = days - JULIAN_MARCH_0, y = floor_div(4 * since + 3, 1461);
    const unsigned left = (unsigned)(since - 365 * y - floor_div(y, 4));
    date_of_march_year(y, left, ret_year, ret_month, ret_day);
}

/* A number of min..max digits. */
static bool take_number(reader *r, unsigned min, unsigned max, int64_t *ret)
{
    unsigned n = 0;
    int64_t v = 0;
    for (; n < max && r->p < r->end && isdigit(*r->p); n++)
        v = v * 10 + (*r->p++ - '0');
    *ret = v;
    return n >= min;
}

static bool take(reader *r, char c)
{
    if (r->p == r->end || *r->p != c)
        return false;
    r->p++;
    return true;
}

/* Digits after a point as billionths. */
static bool take_fraction(reader *r, int64_t *ret_ns)
{
    const uint8_t *start = r->p;
    if (!take_number(r, 1, 9, ret_ns))
        return false;
    for (long n = r->p - start; n < 9; n++)
        *ret_ns *= 10;
    return true;
}

static unsigned days_in_month(int64_t year, unsigned month)
{
    return before_month[month] - before_month[month - 1] + (month == 2 && is_leap(year));
}

/* The most digits of a field. In a timestamp it may have any leading zeros. */
static unsigned field_digits(bool timestamp)
{
    return timestamp ? 18 : 2;
}

/* In a timestamp, a 29th to 31st that the month does not have is its last day. */
static bool take_date(reader *r, bool timestamp, int64_t *ret_days)
{
    int64_t y, m, d;
    unsigned digits = field_digits(timestamp);
    bool negative = take(r, '-');
    if (!negative)
        take(r, '+');
    if (!take_number(r, timestamp ? 1 : 4, 9, &y) || !take(r, '-') ||
        !take_number(r, 1, digits, &m) || !take(r, '-') || !take_number(r, 1, digits, &d))
        return false;
    if (negative)
        y = -y;
    if (m < 1 || m > 12 || d < 1 || d > 31)
        return false;
    unsigned last = days_in_month(y, (unsigned)m);
    if (d > last && !timestamp)
        return false;
    *ret_days = days_of_date(y, (unsigned)m, d < last ? (unsigned)d : last);
    return true;
}

/* hh:mm:ss[.f]. A timestamp needs no seconds and no digit after the point, and may have 24:00. */
static bool take_time(reader *r, bool timestamp, int64_t *ret_ns)
{
    int64_t h, m, s = 0, ns = 0;
    unsigned digits = field_digits(timestamp);
    if (!take_number(r, 1, digits, &h) || !take(r, ':') || !take_number(r, 1, digits, &m))
        return false;
    bool more = take(r, ':');
    if (more ? !take_number(r, 1, digits, &s) : !timestamp)
        return false;
    if (more && take(r, '.') && !take_fraction(r, &ns) && !timestamp)
        return false;
    bool end_of_day = timestamp && h == 24 && !m && !s && !ns;
    if ((h > 23 && !end_of_day) || m > 59 || s > 59)
        return false;
    *ret_ns = ((h * 60 + m) * 60 + s) * 1000000000 + ns;
    return true;
}

/* +hh, +hhmm, +hh:mm or +hh:mm:ss, alone or after UTC, GMT or UT. */
static bool offset_parse(bytes text, int64_t *ret_s)
{
    reader r = reader_of(text);
    int64_t h, m = 0, s = 0;
    if (text.n > 3 && (!memcmp(text.p, "UTC", 3) || !memcmp(text.p, "GMT", 3)))
        r.p += 3;
    else if (text.n > 2 && !memcmp(text.p, "UT", 2))
        r.p += 2;
    bool negative = take(&r, '-');
    if ((!negative && !take(&r, '+')) || !take_number(&r, 2, 2, &h))
        return false;
    bool colon = take(&r, ':');
    if ((colon || r.p < r.end) && !take_number(&r, 2, 2, &m))
        return false;
    if (colon && take(&r, ':') && !take_number(&r, 2, 2, &s))
        return false;
    *ret_s = ((h * 60 + m) * 60 + s) * (negative ? -1 : 1);
    return h <= 18 && m <= 59 && s <= 59 && r.p == r.end;
}

/* The rest of the text, with or without a blank before it. Without a zone it is local time. */
static bool take_zone(reader *r, int64_t local_s, int64_t *ret_offset_s)
{
    if (r->p == r->end) {
        *ret_offset_s = zone_local_offset(local_s);
        return true;
    }
    take(r, ' ');
    bytes zone = rd_take(r, rd_left(r));
    return offset_parse(zone, ret_offset_s) || zone_offset(zone, local_s, ret_offset_s);
}

bool timestamp_parse(bytes text, int64_t *ret_ms)
{
    reader r = reader_of(text);
    int64_t days, ns = 0, offset_s, ms;
    if (!take_date(&r, true, &days))
        return false;
    if (rd_left(&r) == 1 && *r.p == 'z') /* as in Cassandra, only right after a date */
        r = reader_of(bytes_str("Z"));
    bool digit_follows = rd_left(&r) > 1 && isdigit(r.p[1]);
    if (r.p < r.end && (*r.p == 'T' || *r.p == ' ') && digit_follows) {
        r.p++;
        if (!take_time(&r, true, &ns))
            return false;
    }
    if (__builtin_mul_overflow(days, 86400000, &ms) ||
        __builtin_add_overflow(ms, ns / 1000000, &ms))
        return false;
    if (!take_zone(&r, floor_div(ms, 1000), &offset_s))
        return false;
    return !__builtin_sub_overflow(ms, offset_s * 1000, ret_ms);
}

bool date_parse(bytes text, int64_t *ret_days)
{
    reader r = reader_of(text);
    return take_date(&r, false, ret_days) && r.p == r.end;
}

bool time_parse(bytes text, int64_t *ret_ns)
{
    reader r = reader_of(text);
    return take_time(&r, false, ret_ns) && r.p == r.end;
}

static inline void put_field(buf *out, char before, int64_t n, unsigned width)
{
    uint8_t *p = buf_reserve(out, 1 + width);
    *p = (uint8_t)before;
    digits_write(p + 1, (uint64_t)n, width);
    out->n += 1 + width;
}

void date_print(buf *out, int64_t days)
{
    int64_t y;
    unsigned m, d;
    date_of_days(days, &y, &m, &d);
    if (y < 0 || y > 9999)
        buf_u8(out, y < 0 ? '-' : '+');
    digits_put(out, (uint64_t)(y < 0 ? -y : y), 4);
    put_field(out, '-', m, 2);
    put_field(out, '-', d, 2);
}

static void put_clock(buf *out, int64_t seconds)
{
    digits_put(out, (uint64_t)(seconds / 3600), 2);
    put_field(out, ':', seconds / 60 % 60, 2);
    put_field(out, ':', seconds % 60, 2);
}

/* Before the year 1: the number itself. */
static void put_moment(buf *out, int64_t ms, char gap, const char *zone)
{
    int64_t days = floor_div(ms, 86400000);
    if (days < YEAR_1) {
        buf_printf(out, "%lld", (long long)ms);
        return;
    }
    int of_day = (int)(ms - days * 86400000);
    date_print(out, days);
    buf_u8(out, (uint8_t)gap);
    put_clock(out, of_day / 1000);
    put_field(out, '.', of_day % 1000, 3);
    buf_str(out, zone);
}

void timestamp_print(buf *out, int64_t ms)
{
    if (ms >= days_of_date(10000, 1, 1) * 86400000)
        buf_printf(out, "%lld", (long long)ms);
    else
        put_moment(out, ms, ' ', "000+0000");
}

void timestamp_print_iso(buf *out, int64_t ms, char gap)
{
    put_moment(out, ms, gap, "Z");
}

void instant_print(buf *out, int64_t us)
{
    int64_t days = floor_div(us, 86400000000);
    int64_t of_day = us - days * 86400000000;
    int64_t fraction = of_day % 1000000;
    date_print(out, days);
    buf_u8(out, 'T');
    put_clock(out, of_day / 1000000);
    if (fraction % 1000)
        put_field(out, '.', fraction, 6);
    else if (fraction)
        put_field(out, '.', fraction / 1000, 3);
    buf_str(out, "Z");
}

void time_print(buf *out, int64_t ns)
{
    put_clock(out, ns / 1000000000);
    put_field(out, '.', ns % 1000000000, 9);
}

/* Units in the order in which they must stand. */
enum { FIELD_MONTHS, FIELD_DAYS, FIELD_NANOS };
static const struct {
    const char *name, *symbol, *iso; /* lower case; ISO letter: of the date, or after T */
    uint8_t field;
    int64_t factor;
} units[] = {
    {"years", "y", "Y", FIELD_MONTHS, 12},
    {"months", "mo", "M", FIELD_MONTHS, 1},
    {"weeks", "w", "W", FIELD_DAYS, 7},
    {"days", "d", "D", FIELD_DAYS, 1},
    {"hours", "h", "TH", FIELD_NANOS, 3600000000000},
    {"minutes", "m", "TM", FIELD_NANOS, 60000000000},
    {"seconds", "s", "TS", FIELD_NANOS, 1000000000},
    {"milliseconds", "ms", "", FIELD_NANOS, 1000000},
    {"microseconds", "us", "", FIELD_NANOS, 1000},
    {"nanoseconds", "ns", "", FIELD_NANOS, 1},
};
enum { N_UNITS = sizeof units / sizeof *units };

static const char no_duration[] = "Unable to convert '%.*s' to a duration";
#define TOO_MUCH "Invalid duration. The total number of "
static const char *const too_much[] = {
    [FIELD_MONTHS] = TOO_MUCH "months must be less or equal to 2147483647",
    [FIELD_DAYS] = TOO_MUCH "days must be less or equal to 2147483647",
    [FIELD_NANOS] = TOO_MUCH "nanoseconds must be less or equal to 9223372036854775807",
};

typedef struct builder {
    uint64_t sums[3];
    bool negative;
    int last; /* unit, -1: none yet */
    arena *a; /* for what is wrong */
} builder;

static const char *add_unit(builder *b, uint64_t number, int unit)
{
    uint64_t *sum = &b->sums[units[unit].field], v;
    uint64_t limit =
        (units[unit].field == FIELD_NANOS ? INT64_MAX : INT32_MAX) + (uint64_t)b->negative;
    if (unit == b->last)
        return arena_printf(b->a, "Invalid duration. The %s are specified multiple times",
                            units[unit].name);
    if (unit < b->last)
        return arena_printf(b->a, "Invalid duration. The %s should be after %s",
                            units[b->last].name, units[unit].name);
    b->last = unit;
    if (__builtin_mul_overflow(number, (uint64_t)units[unit].factor, &v) ||
        __builtin_add_overflow(*sum, v, &v) || v > limit)
        return too_much[units[unit].field];
    *sum = v;
    return NULL;
}

static bool take_u64(reader *r, uint64_t *ret)
{
    const uint8_t *start = r->p;
    *ret = 0;
    for (; r->p < r->end && isdigit(*r->p); r->p++)
        if (__builtin_mul_overflow(*ret, 10, ret) ||
            __builtin_add_overflow(*ret, (uint64_t)(*r->p - '0'), ret))
            return false;
    return r->p > start;
}

/* The unit that stands next: letters in any case; "\xc2\xb5s" is us. -1: none. */
static int take_symbol(reader *r)
{
    char s[3] = "";
    unsigned n = 0;
    if (rd_left(r) >= 2 && memcmp(r->p, "\xc2\xb5", 2) == 0) {
        s[n++] = 'u';
        r->p += 2;
    }
    for (; n < 2 && r->p < r->end && isalpha(*r->p); r->p++)
        s[n++] = (char)tolower(*r->p);
    for (int i = 0; i < N_UNITS; i++)
        if (strcmp(units[i].symbol, s) == 0)
            return i;
    return -1;
}

static const char *parse_units(reader *r, builder *b)
{
    do {
        uint64_t number;
        if (!take_u64(r, &number))
            return no_duration;
        int unit = take_symbol(r);
        const char *wrong = unit < 0 ? no_duration : add_unit(b, number, unit);
        if (wrong)
            return wrong;
    } while (r->p < r->end);
    return NULL;
}

static const char *parse_iso(reader *r, builder *b)
{
    char iso[3] = "";
    bool time = false;
    while (r->p < r->end) {
        uint64_t number;
        if (!time && take(r, 'T')) {
            time = true;
            continue;
        }
        if (!take_u64(r, &number) || r->p == r->end)
            return no_duration;
        iso[0] = time ? 'T' : (char)*r->p;
        iso[1] = time ? (char)*r->p : 0;
        r->p++;
        int unit = 0;
        while (unit < N_UNITS && (!units[unit].iso[0] || strcmp(units[unit].iso, iso) != 0))
            unit++;
        const char *wrong = unit == N_UNITS ? no_duration : add_unit(b, number, unit);
        if (wrong)
            return wrong;
    }
    return NULL;
}

/* yyyy-mm-ddThh:mm:ss */
static const char *parse_iso_alternative(reader *r, builder *b)
{
    static const struct {
        uint8_t digits, unit;
        char before;
    } parts[] = {{4, 0, 0}, {2, 1, '-'}, {2, 3, '-'}, {2, 4, 'T'}, {2, 5, ':'}, {2, 6, ':'}};
    for (unsigned i = 0; i < 6; i++) {
        int64_t number;
        if ((i && !take(r, parts[i].before)) ||
            !take_number(r, parts[i].digits, parts[i].digits, &number))
            return no_duration;
        const char *wrong = add_unit(b, (uint64_t)number, parts[i].unit);
        if (wrong)
            return wrong;
    }
    return r->p == r->end ? NULL : no_duration;
}

const char *duration_parse(bytes text, arena *a, duration *ret)
{
    reader r = reader_of(text);
    builder b = {.negative = take(&r, '-'), .last = -1, .a = a};
    const char *wrong;
    if (!take(&r, 'P'))
        wrong = parse_units(&r, &b);
    else if (rd_left(&r) && memchr(r.p, '-', rd_left(&r)))
        wrong = parse_iso_alternative(&r, &b);
    else
        wrong = parse_iso(&r, &b);
    if (wrong)
        return wrong;
    uint64_t sign = b.negative ? UINT64_MAX : 1;
    *ret = (duration){(int64_t)(sign * b.sums[0]), (int64_t)(sign * b.sums[1]),
                      (int64_t)(sign * b.sums[2])};
    return NULL;
}

void duration_print(buf *out, duration d)
{
    bool negative = d.months < 0 || d.days < 0 || d.nanoseconds < 0;
    uint64_t sign = negative ? UINT64_MAX : 1;
    uint64_t left[3] = {sign * (uint64_t)d.months, sign * (uint64_t)d.days,
                        sign * (uint64_t)d.nanoseconds};
    if (negative)
        buf_u8(out, '-');
    if (!left[0] && !left[1] && !left[2])
        buf_str(out, "0s");
    for (int i = 0; i < N_UNITS; i++) {
        uint64_t *l = &left[units[i].field], n = *l / (uint64_t)units[i].factor;
        if (n == 0 || units[i].factor == 7)
            continue; /* weeks are told in days */
        buf_printf(out, "%llu%s", (unsigned long long)n, units[i].symbol);
        *l %= (uint64_t)units[i].factor;
    }
}

void duration_write(buf *out, duration d)
{
    uint8_t wire[3 * CASSANDRA_VINT_MAX], *p = wire;
    p = put_cassandra_vint(p, zigzag(d.months));
    p = put_cassandra_vint(p, zigzag(d.days));
    p = put_cassandra_vint(p, zigzag(d.nanoseconds));
    buf_put(out, wire, (size_t)(p - wire));
}
