/* Values of map options: numbers, switches, class names. */
#include "model/schema/options/option_values.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <strings.h>

#include "base/buf.h"
#include "base/real.h"
#include "model/schema/schema_internal.h"
#include "model/type/type.h"

bool option_digits(const char *text, int64_t most, int64_t *ret)
{
    if (!*text || text[strspn(text, "0123456789")])
        return false;
    return option_whole(text, 0, most, ret);
}

bool option_whole(const char *text, int64_t least, int64_t most, int64_t *ret)
{
    const char *digits = text + (*text == '-' || *text == '+');
    if (!*digits || digits[strspn(digits, "0123456789")])
        return false;
    errno = 0;
    long long v = strtoll(text, NULL, 10);
    if (errno || v < least || v > most)
        return false;
    *ret = v;
    return true;
}

bool option_real(const char *text, double *ret)
{
    char *end;
    if (!text[strspn(text, " \t")] || strspn(text, " \t0123456789.eE+-fFdD") != strlen(text))
        return false;
    double d = real_scan(text, false, &end);
    if (end == text || isinf(d))
        return false;
    end += *end && strchr("fFdD", *end);
    if (end[strspn(end, " \t")])
        return false;
    *ret = d;
    return true;
}

const char *option_real_text(arena *a, double d)
{
    return type_to_text(a, type_native(TYPE_DOUBLE), arena_double(a, d), false);
}

bool option_is_true(const char *text)
{
    return text && strcasecmp(text, "true") == 0;
}

bool option_is_boolean(const char *text)
{
    return option_is_true(text) || strcasecmp(text, "false") == 0;
}

option_list option_list_new(arena *a, unsigned n)
{
    return (option_list){0, arena_array(a, option, n)};
}

void option_put(option_list *l, const char *name, const char *value)
{
    for (unsigned i = 0; i < l->n; i++) {
        if (strcmp(l->p[i].name, name) == 0) {
            l->p[i].value = value;
            return;
        }
    }
    l->p[l->n++] = (option){name, value};
}

const char *option_names(arena *a, options o)
{
    const char *text = "";
    for (unsigned i = 0; i < o.n; i++)
        text = arena_add_to_message(a, text, o.p[i].name);
    return arena_printf(a, "[%s]", text);
}

const char *option_class(arena *a, const char *package, const char *name)
{
    return strchr(name, '.') ? arena_strdup(a, name) : arena_printf(a, "%s%s", package, name);
}

const char *option_class_short(const char *package, const char *name)
{
    size_t n = strlen(package);
    return strncmp(name, package, n) == 0 ? name + n : name;
}

options extensions_take_map(options *extensions, const char *prefix, arena *a)
{
    size_t length = strlen(prefix);
    unsigned n = 0;
    for (unsigned i = 0; i < extensions->n; i++)
        n += strncmp(extensions->p[i].name, prefix, length) == 0;
    if (!n)
        return (options){0};
    option_list map = option_list_new(a, n), rest = option_list_new(a, extensions->n);
    for (const option *e = extensions->p; e < extensions->p + extensions->n; e++)
        if (strncmp(e->name, prefix, length) == 0)
            map.p[map.n++] = (option){e->name + length, e->value};
        else
            rest.p[rest.n++] = *e;
    *extensions = (options){rest.n, rest.p};
    return (options){map.n, map.p};
}

options extensions_put_map(options extensions, const char *prefix, options map, arena *a)
{
    extensions_take_map(&extensions, prefix, a);
    option_list l = option_list_new(a, extensions.n + map.n);
    for (unsigned i = 0; i < extensions.n; i++)
        l.p[l.n++] = extensions.p[i];
    for (unsigned i = 0; i < map.n; i++)
        l.p[l.n++] = (option){arena_printf(a, "%s%s", prefix, map.p[i].name), map.p[i].value};
    return options_sorted(a, l.p, l.n);
}

bool option_size(const char *text, double *ret_bytes)
{
    static const char prefixes[] = "KMGTPE";
    char *unit;
    double n = real_scan(text, false, &unit);
    unit += *unit == ' ';
    const char *prefix = *unit ? strchr(prefixes, *unit == 'k' ? 'K' : *unit) : NULL;
    if (prefix) {
        bool binary = unit[1] == 'i';
        n *= pow(binary ? 1024 : 1000, (double)(prefix - prefixes + 1));
        unit += 1 + binary;
    }
    *ret_bytes = n;
    return isdigit((unsigned char)*text) && !strcmp(unit, "B") && n < (double)INT64_MAX;
}
