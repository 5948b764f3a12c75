/* Methods of Date, LocalDate and SimpleDateFormat, in UTC and in English. A Date is in the Julian
 * calendar before October 1582; a LocalDate is always Gregorian. */
#include <ctype.h>
#include <stdio.h>

#include "cql/java/methods.h"
#include "model/type/calendar.h"

enum { DAY_MS = 86400000 };

typedef struct moment {
    int64_t year;                              /* of its era */
    unsigned month, day, day_of_year, weekday; /* from 1; Monday first */
    unsigned ms;                               /* of the day */
} moment;

static moment moment_of(value date)
{
    moment t = {0};
    int64_t days = date.i;
    if (date.id == C_DATE) {
        t.ms = (unsigned)((date.i % DAY_MS + DAY_MS) % DAY_MS);
        days = date.i / DAY_MS - (date.i % DAY_MS < 0);
    }
    (date.id == C_DATE ? historical_date_of_days : date_of_days)(days, &t.year, &t.month, &t.day);
    t.day_of_year = (unsigned)(days - days_of_historical_date(t.year, 1, 1) + 1);
    t.weekday = (unsigned)((days % 7 + 10) % 7 + 1);
    t.year = t.year > 0 ? t.year : 1 - t.year;
    return t;
}

/* It stands still while a statement runs. variant: in nanoseconds */
METHOD(run_clock)
{
    int64_t us = m->x->now_us;
    return value_integer(C_LONG, c->variant ? (int64_t)((uint64_t)us * 1000) : us / 1000);
}

METHOD(run_new_date)
{
    return value_fresh(m, value_integer(C_DATE, c->n ? SELF.i : m->x->now_us / 1000));
}

METHOD(run_get_time)
{
    return value_integer(C_LONG, SELF.i);
}

/* ---- patterns ---- */

static int64_t number_for(const moment *t, int letter)
{
    static const char letters[] = "yMdDuHkKhmsS";
    unsigned hour = t->ms / 3600000;
    const int64_t numbers[] = {t->year,
                               t->month,
                               t->day,
                               t->day_of_year,
                               t->weekday,
                               hour,
                               (hour + 23) % 24 + 1,
                               hour % 12,
                               (hour + 11) % 12 + 1,
                               t->ms / 60000 % 60,
                               t->ms / 1000 % 60,
                               t->ms % 1000};
    return numbers[strchr(letters, letter) - letters];
}

METHOD(run_date_part)
{
    moment t = moment_of(SELF);
    return value_int(number_for(&t, c->variant));
}

/* For a letter that is repeated n times. NULL: it stands for a number. */
static const char *name_for(const moment *t, int letter, size_t n)
{
    static const char *const months[] = {"January",   "February", "March",    "April",
                                         "May",       "June",     "July",     "August",
                                         "September", "October",  "November", "December"};
    static const char *const days[] = {"Monday", "Tuesday",  "Wednesday", "Thursday",
                                       "Friday", "Saturday", "Sunday"};
    switch (letter) {
    case 'M':
        return n < 3 ? NULL : months[t->month - 1];
    case 'E':
        return days[t->weekday - 1];
    case 'a':
        return t->ms < DAY_MS / 2 ? "AM" : "PM";
    case 'z':
        return n < 4 ? "UTC" : "Coordinated Universal Time";
    case 'Z':
        return "+0000";
    default:
        return letter == 'X' ? "Z" : NULL;
    }
}

static void co_fn put_field(machine *m, const moment *t, int letter, size_t n, utf16 *out)
{
    char digits[24];
    const char *name = name_for(t, letter, n);
    if (name) {
        utf16_add_utf8(m, out, bytes_of(name, strnlen(name, n < 4 && letter != 'Z' ? 3 : 99)));
        return;
    }
    int64_t number = number_for(t, letter);
    size_t width = (size_t)snprintf(digits, sizeof digits, "%lld",
                                    (long long)(letter == 'y' && n == 2 ? number % 100 : number));
    while (width++ < n && !m->stopped)
        utf16_add_char(m, out, '0');
    utf16_add_ascii(m, out, digits);
}

/* A part of a pattern: a letter that is repeated n times, or with n = 0 a literal character. */
typedef struct pattern_reader {
    utf16 pattern;
    size_t at, n;
    uint16_t character;
    bool quoted;
} pattern_reader;

static bool next_part(pattern_reader *r)
{
    utf16 s = r->pattern;
    for (; r->at < s.n && s.p[r->at] == '\'' && (r->at + 1 == s.n || s.p[r->at + 1] != '\'');
         r->at++)
        r->quoted = !r->quoted;
    if (r->at == s.n)
        return false;
    r->character = s.p[r->at];
    bool letter = !r->quoted && r->character < 0x80 && isalpha(r->character);
    for (r->n = 0; letter && r->at + r->n < s.n && s.p[r->at + r->n] == r->character;)
        r->n++;
    r->at += letter ? r->n : r->character == '\'' ? 2 : 1;
    return true;
}

static void co_fn put_date(machine *m, utf16 pattern, value date, utf16 *out)
{
    moment t = moment_of(date);
    for (pattern_reader r = {pattern}; machine_spend(m, STEP) && next_part(&r);)
        if (r.n)
            put_field(m, &t, r.character, r.n, out);
        else
            utf16_add_char(m, out, r.character);
}

void co_fn date_format(machine *m, value date, utf16 *out)
{
    static const utf16 of_date = {u"EEE MMM dd HH:mm:ss z y", 23}, of_day = {u"y-MM-dd", 7};
    put_date(m, date.id == C_DATE ? of_date : of_day, date, out);
}

const char *format_unsupported(utf16 pattern)
{
    for (pattern_reader r = {pattern}; next_part(&r);)
        if (r.n && strchr("FGLWYw", r.character))
            return "the pattern letters F, G, L, W, Y and w are not supported";
    return NULL;
}

METHOD(run_new_format)
{
    pattern_reader r = {*SELF.string};
    while (machine_spend(m, 2) && next_part(&r))
        if (r.n &&
            (!strchr("yMdDuHkKhmsSEazZXFGLWYw", r.character) || (r.character == 'X' && r.n > 3)))
            return machine_throw(m, C_ARGUMENT, "Illegal pattern character '%c'", r.character);
    if (r.quoted || m->stopped)
        return machine_throw(m, C_ARGUMENT, "Unterminated quote");
    const char *why = format_unsupported(r.pattern);
    return why ? machine_give_up(m, C_UNSUPPORTED, why)
               : value_fresh(m, (value){C_FORMAT, .string = SELF.string});
}

METHOD(run_format)
{
    utf16 out = UTF16_EMPTY;
    value date = LAST;
    if (date.id != C_DATE && !class_extends(date.id, C_NUMBER))
        return machine_throw(m, C_ARGUMENT, "Cannot format given Object as a Date");
    if (date.id != C_DATE)
        date = class_is_box(date.id) ? value_convert(date, C_LONG) : big_convert(m, date, C_LONG);
    put_date(m, *SELF.string, value_integer(C_DATE, date.i), &out);
    return value_string(m, out);
}
