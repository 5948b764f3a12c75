#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/must.h"
#include "base/real.h"
#include "base/text.h"
#include "config/internal.h"

#define ROW(t, h, f, n, d, ...)                                                                    \
    {.name = n, .type = t, .how = h, .offset = f, .def = d, __VA_ARGS__},
#define AT(field) offsetof(config, field)
#define BOOL(f, n, d, how) ROW(T_BOOL, how, AT(f), n, d)
#define INT(f, n, d, l, h, how) ROW(T_INT, how, AT(f), n, d, .lo = (double)(l), .hi = (double)(h))
#define REAL(f, n, d, l, h, how) ROW(T_REAL, how, AT(f), n, d, .lo = (double)(l), .hi = (double)(h))
#define UNIT(t, f, n, d, l, h, b, how)                                                             \
    ROW(t, how, AT(f), n, d, .bare = b, .lo = (double)(l), .hi = (double)(h))
#define MS(f, n, d, l, h, b, how) UNIT(T_MS, f, n, d, l, h, b, how)
#define BYTES(f, n, d, l, h, b, how) UNIT(T_BYTES, f, n, d, l, h, b, how)
#define RATE(f, n, d, l, h, b, how) UNIT(T_RATE, f, n, d, l, h, b, how)
#define STR(f, n, d, how) ROW(T_STR, how, AT(f), n, d)
#define ENUM(f, n, d, c, how) ROW(T_ENUM, how, AT(f), n, d, .choices = c)
#define CLASS(f, n, d, c, how) ROW(T_CLASS, how, AT(f), n, d, .choices = c)
#define LIST(f, n, how) ROW(T_LIST, how, AT(f), n, NULL)
#define CSV(f, n, d, how) ROW(T_CSV, how, AT(f), n, d)
#define MAP(n, how) ROW(T_MAP, how, 0, n, NULL)
#define REFUSED(n, off, i) ROW(T_REFUSED, ACTS, 0, n, off, .instead = i)
#define IGNORED(n) ROW(T_IGNORED, ACTS, 0, n, NULL)
#define ALIAS(old, n, b) ROW(T_ALIAS, ACTS, 0, old, n, .bare = b)
#define PROPERTY(p, n) ROW(T_PROPERTY, ACTS, 0, p, n)

const config_key config_keys[] = {
#include "config/config_keys.def"
};
const size_t config_n_keys = ARRAY_LEN(config_keys);

const config_key *config_key_find(const char *name)
{
    for (size_t i = 0; i < config_n_keys; i++)
        if (strcmp(config_keys[i].name, name) == 0)
            return &config_keys[i];
    return NULL;
}

/* "authenticator.parameters.x" */
static bool is_class_parameter(const char *name)
{
    char top[128];
    size_t n = strcspn(name, ".");
    snprintf(top, sizeof top, "%.*s", (int)n, name);
    const config_key *k = config_key_find(top);
    return k && k->type == T_CLASS &&
           strncmp(name + n, ".parameters.", strlen(".parameters.")) == 0;
}

const config_key *config_key_find_nested(const char *name)
{
    static const config_key ignored = {.name = "parameters", .type = T_IGNORED};
    char any[256];
    const config_key *k = config_key_find(name);
    const char *dot = strrchr(name, '.');
    if (k || !dot)
        return k;
    snprintf(any, sizeof any, "%.*s.*", (int)(dot - name), name);
    return is_class_parameter(name) ? &ignored : config_key_find(any);
}

/* A name with dots is either below a map or the name of a property. */
bool config_key_is_yaml(const config_key *k)
{
    char top[128];
    size_t n = strcspn(k->name, ".");
    snprintf(top, sizeof top, "%.*s", (int)n, k->name);
    return k->type != T_PROPERTY && strncmp(k->name, "cassandra", 9) != 0 &&
           (!k->name[n] || config_key_find(top));
}

const config_key *config_property_key(const char *name)
{
    size_t n = strlen(CONFIG_SETTINGS_PREFIX);
    if (strncmp(name, CONFIG_SETTINGS_PREFIX, n) == 0)
        return config_key_find(name + n);
    const config_key *k = config_key_find(name);
    return k && !config_key_is_yaml(k) ? k : NULL;
}

const char *config_advice_for_deleted(const char *name)
{
#define DELETED(key, advice)                                                                       \
    if (strcmp(name, key) == 0)                                                                    \
        return advice;
#include "config/deleted_keys.def"
#undef DELETED
    return NULL;
}

const config_key *config_key_resolve(const config_key *k)
{
    while (k && (k->type == T_ALIAS || k->type == T_PROPERTY))
        k = config_key_find(k->def);
    return k;
}

int config_fail(err_info *e, const config_where *w, const char *fmt, ...)
{
    char text[400];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    if (w->file)
        return err_set(e, ERR_CONFIG, "%s:%d: %s: %s", w->file, w->line, w->name, text);
    return err_set(e, ERR_CONFIG, "-D%s: %s", w->name, text);
}

/* ---- numbers with units ---- */

typedef struct unit {
    enum config_type type;
    const char *name;
    double factor;
} unit;

static const unit units[] = {
    {T_MS, "ns", 1e-6},
    {T_MS, "us", 1e-3},
    {T_MS, "\xc2\xb5s", 1e-3},
    {T_MS, "ms", 1},
    {T_MS, "s", 1e3},
    {T_MS, "m", 60e3},
    {T_MS, "h", 3600e3},
    {T_MS, "d", 86400e3},
    {T_BYTES, "B", 1},
    {T_BYTES, "KiB", 1024},
    {T_BYTES, "MiB", 1024 * 1024},
    {T_BYTES, "GiB", 1024 * 1024 * 1024.0},
    {T_RATE, "B/s", 1},
    {T_RATE, "KiB/s", 1024},
    {T_RATE, "MiB/s", 1024 * 1024},
    {T_RATE, "Mbit/s", 125000},
};

/* What a value of a type looks like, for error messages. */
static const char *type_text(enum config_type t)
{
    switch (t) {
    case T_BOOL:
        return "true or false";
    case T_INT:
        return "a whole number";
    case T_REAL:
        return "a number";
    case T_MS:
        return "a duration such as 500ms, 10s, 3h";
    case T_BYTES:
        return "a size such as 64KiB, 32MiB, 1GiB";
    case T_RATE:
        return "a rate such as 24MiB/s";
    default:
        return "a list";
    }
}

static const unit *unit_find(enum config_type t, const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(units); i++)
        if (units[i].type == t && strcmp(units[i].name, name) == 0)
            return &units[i];
    return NULL;
}

/* A number as YAML 1.1 writes it (10_000, .5, 1e-3); what follows is the unit. False: no number at
 * the beginning. */
static bool split_number(const char *text, double *ret_number, const char **ret_unit)
{
    char number[48], *end;
    size_t n = 0;
    const char *p = text;
    for (; *p && strchr("+-0123456789._eE", *p) && n < sizeof number - 1; p++)
        if (*p != '_' || n == 0)
            number[n++] = *p;
    number[n] = 0;
    double value = real_scan(number, false, &end);
    if (n == 0 || *end || n > 40)
        return false;
    *ret_number = value;
    *ret_unit = p + strspn(p, " ");
    return true;
}

static int out_of_range(const config_key *k, const char *text, const config_where *w, err_info *e)
{
    if (k->hi >= (double)HIGH)
        return config_fail(e, w, "%s is below the lowest value, %.0f", text, k->lo);
    return config_fail(e, w, "%s is not between %.0f and %.0f", text, k->lo, k->hi);
}

static int set_default(config *c, const config_key *k, const config_where *w, err_info *e)
{
    *(int64_t *)((char *)c + k->offset) = CONFIG_AUTO;
    return k->def ? config_value_set(c, k, NULL, k->def, w, e) : 0;
}

static int set_quantity(config *c, const config_key *k, const char *bare, const char *text,
                        const config_where *w, err_info *e)
{
    double n;
    const char *name;
    if (!split_number(text, &n, &name))
        return config_fail(e, w, "'%s' is not %s", text, type_text(k->type));
    if (n == -1 && !*name && bare && !strcmp(bare, "B")) /* the default of such keys in 3.x, 4.0 */
        return set_default(c, k, w, e);
    if (!*name)
        name = bare ? bare : k->bare;
    const unit *u = name ? unit_find(k->type, name) : NULL;
    if (!u && !(n == 0 && !name))
        return config_fail(e, w,
                           name ? "'%s' has no known unit, it should be %s"
                                : "'%s' needs a unit, it should be %s",
                           text, type_text(k->type));
    n = ceil(u ? n * u->factor : n);
    if (n < k->lo || n > k->hi)
        return k->hi >= (double)HIGH
                   ? config_fail(e, w, "%s is too %s", text, n < k->lo ? "small" : "large")
                   : config_fail(e, w, "%s is out of range", text);
    *(int64_t *)((char *)c + k->offset) = (int64_t)n;
    return 0;
}

/* Of T_INT and T_REAL. */
static int set_number(config *c, const config_key *k, const char *text, const config_where *w,
                      err_info *e)
{
    double n;
    const char *rest;
    if (!split_number(text, &n, &rest) || *rest || (k->type == T_INT && n != floor(n)))
        return config_fail(e, w, "'%s' is not %s", text, type_text(k->type));
    if (n < k->lo || n > k->hi)
        return out_of_range(k, text, w, e);
    if (k->type == T_INT)
        *(int64_t *)((char *)c + k->offset) = (int64_t)n;
    else
        *(double *)((char *)c + k->offset) = n;
    return 0;
}

/* ---- words ---- */

bool config_parse_bool(const char *text, bool *ret)
{
    static const char *const words[][2] = {{"false", "true"}, {"no", "yes"}, {"off", "on"}};
    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        for (int v = 0; v < 2; v++)
            if (strcasecmp(text, words[i][v]) == 0) {
                *ret = v;
                return true;
            }
    return false;
}

static int set_bool(config *c, const config_key *k, const char *text, const config_where *w,
                    err_info *e)
{
    return config_parse_bool(text, (bool *)((char *)c + k->offset))
               ? 0
               : config_fail(e, w, "'%s' is not %s", text, type_text(k->type));
}

int config_choice_of(const char *choices, const char *word, const char **ret_at)
{
    size_t n = strlen(word);
    int i = 0;
    for (const char *p = choices; *p; i++) {
        size_t len = strcspn(p, " ");
        if (len == n && n > 0 && *word != '-' && strncasecmp(p, word, n) == 0) {
            if (ret_at)
                *ret_at = p;
            return i;
        }
        p += len;
        p += *p == ' ';
    }
    return -1;
}

/* Sets a key that has a list of choices. Where true and false are choices, their other spellings
 * count too, such as yes and off. */
static int set_choice(config *c, const config_key *k, const char *text, const config_where *w,
                      err_info *e)
{
    static const char package[] = "org.apache.cassandra.";
    const char *word = text, *found = NULL;
    if (k->type == T_CLASS && strncmp(text, package, sizeof package - 1) == 0)
        word = strrchr(text, '.') + 1;
    int i = config_choice_of(k->choices, word, &found);
    bool flag;
    if (i < 0 && k->type == T_ENUM && config_parse_bool(text, &flag))
        i = config_choice_of(k->choices, flag ? "true" : "false", NULL);
    if (i < 0) {
        char list[256];
        size_t n = 0;
        for (const char *p = k->choices; *p && n < sizeof list - 3; p++)
            if (*p == ' ') {
                if (p[1] != '-')
                    list[n++] = ',', list[n++] = ' ';
            } else if (*p != '-') {
                list[n++] = *p;
            }
        list[n] = 0;
        return config_fail(e, w, "'%s' is not one of: %s", text, list);
    }
    if (k->type == T_ENUM)
        *(int *)((char *)c + k->offset) = i;
    else
        *(const char **)((char *)c + k->offset) = arena_str(&c->mem, bytes_of(found, strlen(word)));
    return 0;
}

/* ---- lists ---- */

void config_list_add(config *c, config_list *l, const char *s)
{
    l->p = arena_grow(&c->mem, l->p, l->n, sizeof *l->p);
    l->p[l->n++] = s;
}

static void set_csv(config *c, const config_key *k, const char *text)
{
    config_list *l = (config_list *)((char *)c + k->offset);
    *l = (config_list){0};
    for (const char *p = text; *p;) {
        p += strspn(p, ", \t");
        size_t n = strcspn(p, ",");
        if (n)
            config_list_add(c, l, arena_str(&c->mem, text_trim(bytes_of(p, n), " \t")));
        p += n;
    }
}

int config_value_set_list(config *c, const config_key *k, const config_list *items,
                          const config_where *w, err_info *e)
{
    if (k->type != T_LIST && k->type != T_CSV)
        return config_fail(e, w, "found a list where %s was expected",
                           k->type <= T_REAL ? type_text(k->type) : "one value");
    *(config_list *)((char *)c + k->offset) = *items;
    return 0;
}

int config_value_set(config *c, const config_key *k, const char *bare, const char *text,
                     const config_where *w, err_info *e)
{
    switch (k->type) {
    case T_BOOL:
        return set_bool(c, k, text, w, e);
    case T_INT:
    case T_REAL:
        return set_number(c, k, text, w, e);
    case T_MS:
    case T_BYTES:
    case T_RATE:
        return set_quantity(c, k, bare, text, w, e);
    case T_ENUM:
    case T_CLASS:
    case T_STR:
        if (k->choices && strcmp(k->choices, "*") != 0)
            return set_choice(c, k, text, w, e);
        *(const char **)((char *)c + k->offset) = arena_strdup(&c->mem, text);
        return 0;
    case T_CSV:
        set_csv(c, k, text);
        return 0;
    case T_LIST:
        return config_fail(e, w, "found '%s' where a list was expected", text);
    case T_MAP:
        return config_fail(e, w, "expected a map of keys");
    case T_REFUSED:
        return config_set_refused(c, k, text, w, e);
    default:
        config_note_no_effect(c, w);
        return 0;
    }
}
