/* zone_file.c: TZif files. A file lists transitions, and ends with a POSIX TZ rule for the time
 * after the last one. libc reads them only for the zone of the whole process. */
#include <ctype.h>

#include "model/type/calendar.h"
#include "model/type/zone.h"

enum { HOUR_S = 3600, DAY_S = 86400, TYPE_BYTES = 6 };

/* ---- the rule: "CET-1CEST,M3.5.0,M10.5.0/3" ---- */

static bool next_is(const reader *r, char c)
{
    return rd_left(r) && *r->p == c;
}

static bool skip_char(reader *r, char c)
{
    bool found = next_is(r, c);
    r->p += found;
    return found;
}

static void expect_char(reader *r, char c)
{
    r->bad |= !skip_char(r, c);
}

static int64_t rule_number(reader *r, int64_t min, int64_t max)
{
    const uint8_t *start = r->p;
    int64_t n = 0;
    while (rd_left(r) && isdigit(*r->p) && n <= max)
        n = n * 10 + (*r->p++ - '0');
    r->bad |= r->p == start || n < min || n > max;
    return r->bad ? min : n;
}

/* [+-]h[:m[:s]] */
static int64_t rule_seconds(reader *r)
{
    bool negative = !skip_char(r, '+') && skip_char(r, '-');
    int64_t s = rule_number(r, 0, 167) * HOUR_S;
    if (skip_char(r, ':'))
        s += rule_number(r, 0, 59) * 60;
    if (skip_char(r, ':'))
        s += rule_number(r, 0, 59);
    return negative ? -s : s;
}

/* "CET" or "<+03>" */
static void skip_abbreviation(reader *r)
{
    bool quoted = skip_char(r, '<');
    while (rd_left(r) && (quoted ? *r->p != '>' : isalpha(*r->p)))
        r->p++;
    if (quoted)
        expect_char(r, '>');
}

/* "Mm.w.d" is weekday d of week w (5: the last) of month m. "Jn" counts days from 1 without leap
 * days, "n" from 0 with them. */
static int64_t rule_day(reader *r, int64_t year)
{
    enum { MARCH_FIRST = 60, THURSDAY = 4 };
    if (skip_char(r, 'J')) {
        int64_t n = rule_number(r, 1, 365);
        return n < MARCH_FIRST ? days_of_date(year, 1, 1) + n - 1
                               : days_of_date(year, 3, 1) + n - MARCH_FIRST;
    }
    if (!skip_char(r, 'M'))
        return days_of_date(year, 1, 1) + rule_number(r, 0, 365);
    unsigned month = (unsigned)rule_number(r, 1, 12);
    expect_char(r, '.');
    int64_t week = rule_number(r, 1, 5);
    expect_char(r, '.');
    int64_t first = days_of_date(year, month, 1);
    int64_t day = first + ((rule_number(r, 0, 6) - THURSDAY - first) % 7 + 7) % 7 + 7 * (week - 1);
    return day < days_of_date(year + month / 12, month % 12 + 1, 1) ? day : day - 7;
}

/* ",day[/time]" as a local time. */
static int64_t rule_transition(reader *r, int64_t year)
{
    expect_char(r, ',');
    int64_t day = rule_day(r, year);
    return day * DAY_S + (skip_char(r, '/') ? rule_seconds(r) : INT64_C(2) * HOUR_S);
}

static int64_t rule_offset(reader *r, int64_t utc_s)
{
    skip_abbreviation(r);
    int64_t standard = -rule_seconds(r), year;
    if (next_is(r, '\n'))
        return standard;
    skip_abbreviation(r);
    int64_t summer = next_is(r, ',') ? standard + HOUR_S : -rule_seconds(r);
    int64_t local_s = utc_s + standard;
    unsigned month, day;
    date_of_days(local_s / DAY_S - (local_s % DAY_S < 0), &year, &month, &day);
    int64_t start = rule_transition(r, year) - standard;
    int64_t end = rule_transition(r, year) - summer;
    bool in_summer = start < end ? utc_s >= start && utc_s < end : utc_s >= start || utc_s < end;
    return in_summer ? summer : standard;
}

/* ---- the transitions ---- */

typedef struct transitions {
    bytes times;   /* ascending */
    bytes indexes; /* for each, one byte: its type */
    bytes types;   /* each begins with its offset */
} transitions;

static transitions read_transitions(reader *r, size_t time_bytes)
{
    transitions t;
    r->bad |= !bytes_eq_str(rd_take(r, 4), "TZif");
    rd_take(r, 16);
    size_t n_ut = rd_be32(r), n_standard = rd_be32(r), n_leaps = rd_be32(r);
    size_t n_times = rd_be32(r), n_types = rd_be32(r), n_chars = rd_be32(r);
    t.times = rd_take(r, n_times * time_bytes);
    t.indexes = rd_take(r, n_times);
    t.types = rd_take(r, n_types * TYPE_BYTES);
    rd_take(r, n_chars + n_leaps * (time_bytes + 4) + n_standard + n_ut);
    return t;
}

bool zone_file_offset(bytes file, int64_t utc_s, int64_t *ret_offset_s)
{
    reader r = reader_of(file);
    read_transitions(&r, 4); /* for readers of version 1 */
    transitions t = read_transitions(&r, 8);
    expect_char(&r, '\n');
    if (r.bad)
        return false;
    size_t past = 0;
    while (past < t.indexes.n && (int64_t)get_be64(t.times.p + 8 * past) <= utc_s)
        past++;
    size_t at = past ? t.indexes.p[past - 1] * (size_t)TYPE_BYTES : 0;
    if (at >= t.types.n)
        return false;
    bool by_rule = past == t.indexes.n && !next_is(&r, '\n');
    int64_t offset_s = by_rule ? rule_offset(&r, utc_s) : (int32_t)get_be32(t.types.p + at);
    if (!r.bad)
        *ret_offset_s = offset_s;
    return !r.bad;
}
