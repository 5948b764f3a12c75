/* Methods of Date, LocalDate and SimpleDateFormat. All is in UTC. */
#include <ctype.h>
#include <time.h>

#include "cql/script/methods.h"
#include "cql/terms/numbers.h"

METHOD(run_get_time)
{
    (void)as, (void)n;
    if (SELF.type->kind != TYPE_TIMESTAMP)
        return machine_throw(m, "java.lang.ClassCastException", "only a Date has getTime");
    *ret = (value){.kind = V_LONG, .i = number_integer(SELF.text)};
    return 0;
}

METHOD(run_new_date)
{
    (void)as;
    *ret = n ? args[0] : (value){.kind = V_LONG, .i = m->now_us / 1000};
    int r = value_convert(m, V_LONG, ret);
    if (r < 0 || ret->kind == V_NULL)
        return r < 0 ? r : machine_null(m);
    *ret = (value){.kind = V_RAW,
                   .text = number_of_integer(m->arena, ret->i, TYPE_BIGINT),
                   .type = type_native(TYPE_TIMESTAMP)};
    return 0;
}

/* getYear, getMonth, getDay of a LocalDate */
METHOD(run_get_day)
{
    struct tm at;
    (void)n;
    if (SELF.type->kind != TYPE_DATE)
        return machine_throw(m, "java.lang.ClassCastException", "only a LocalDate has that");
    time_t seconds = ((int64_t)get_be32(SELF.text.p) - INT64_C(0x80000000)) * 86400;
    gmtime_r(&seconds, &at);
    *ret = value_int(as->name[3] == 'Y'   ? at.tm_year + 1900
                     : as->name[3] == 'M' ? at.tm_mon + 1
                                          : at.tm_mday);
    return 0;
}

METHOD(run_new_format)
{
    (void)as, (void)n;
    if (args[0].kind != V_TEXT)
        return machine_null(m);
    *ret = value_new(m, V_FORMAT);
    items_add(m, ret->items, args[0]);
    return 0;
}

/* So many letters in a row of a pattern. False: the letter means nothing. */
static bool put_part(buf *b, char letter, int n, const struct tm *at, int milliseconds)
{
    static const struct {
        char letter;
        const char *few, *many; /* as strftime has them; many: three, or four for the whole name */
    } names[] = {{'M', "%b", "%B"}, {'E', "%a", "%A"}, {'a', "%p", "%p"}, {'z', "UTC", "UTC"}};
    const struct {
        char letter;
        int value;
    } numbers[] = {{'y', n == 2 ? at->tm_year % 100 : at->tm_year + 1900},
                   {'M', at->tm_mon + 1},
                   {'d', at->tm_mday},
                   {'D', at->tm_yday + 1},
                   {'H', at->tm_hour},
                   {'h', (at->tm_hour + 11) % 12 + 1},
                   {'m', at->tm_min},
                   {'s', at->tm_sec},
                   {'S', milliseconds}};
    char text[32];
    for (size_t i = letter == 'M' && n < 3; i < ARRAY_LEN(names); i++)
        if (names[i].letter == letter) {
            buf_put(b, text, strftime(text, sizeof text, n < 4 ? names[i].few : names[i].many, at));
            return true;
        }
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
        if (numbers[i].letter == letter) {
            buf_printf(b, "%0*d", n, numbers[i].value);
            return true;
        }
    return false;
}

/* 'text' in a pattern is itself, '' a quote. Returns what follows. */
static const char *put_quoted(buf *b, const char *at)
{
    if (at[1] == '\'') {
        buf_str(b, "'");
        return at + 2;
    }
    size_t n = strcspn(at + 1, "'");
    buf_put(b, at + 1, n);
    return at[n + 1] ? at + n + 2 : at + n + 1;
}

static int put_date(machine *m, const char *pattern, int64_t ms, buf *b)
{
    enum { LETTERS_MAX = 20 };
    struct tm at;
    int64_t rest = (ms % 1000 + 1000) % 1000;
    time_t seconds = (ms - rest) / 1000;
    if (!gmtime_r(&seconds, &at))
        return machine_throw(m, "java.lang.IllegalArgumentException", "no such year");
    while (*pattern && machine_spend(m, STEP) && value_put(m, b, BYTES_EMPTY)) {
        int n = 1;
        while (n < LETTERS_MAX && pattern[n] == *pattern)
            n++;
        if (*pattern == '\'') {
            pattern = put_quoted(b, pattern);
        } else if (!isalpha((unsigned char)*pattern)) {
            buf_put(b, pattern++, 1);
        } else if (put_part(b, *pattern, n, &at, (int)rest)) {
            pattern += n;
        } else {
            return machine_throw(
                m, "java.lang.IllegalArgumentException",
                arena_printf(m->arena, "Illegal pattern character '%c'", *pattern));
        }
    }
    return 0;
}

METHOD(run_format)
{
    const value *date = &args[1];
    bool is_date = date->kind == V_RAW && date->type->kind == TYPE_TIMESTAMP;
    buf b = {0};
    (void)as, (void)n;
    if (!is_date && date->kind != V_LONG)
        return machine_throw(m, "java.lang.IllegalArgumentException",
                             "Cannot format given Object as a Date");
    if (!machine_reserve(m, 10 * SELF.items->at[0].text.n)) /* a letter makes up to nine */
        return machine_step(m);
    int r = put_date(m, arena_str(m->arena, SELF.items->at[0].text),
                     is_date ? number_integer(date->text) : date->i, &b);
    *ret = value_text(text_end(m, &b));
    return r;
}
