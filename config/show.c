/* The effective settings as text. */
#include <string.h>

#include "base/must.h"
#include "config/internal.h"

static const char *amount(arena *a, int64_t n, const char *unit)
{
    return n == CONFIG_AUTO ? NULL : arena_printf(a, "%lld%s", (long long)n, unit);
}

static const char *choice(arena *a, const char *choices, int n)
{
    for (; n > 0 && *choices; choices++)
        n -= *choices == ' ';
    return arena_printf(a, "%.*s", (int)strcspn(choices, " "), choices);
}

static const char *joined(arena *a, const config_list *l)
{
    const char *all = l->n ? l->p[0] : NULL;
    for (size_t i = 1; i < l->n; i++)
        all = arena_printf(a, "%s,%s", all, l->p[i]);
    return all;
}

const char *config_value_text(const config *c, const config_key *k, arena *a)
{
    const void *field = (const char *)c + k->offset;
    if (config_is_secret(k->name))
        return NULL;
    switch (k->type) {
    case T_BOOL:
        return *(const bool *)field ? "true" : "false";
    case T_INT:
        return amount(a, *(const int64_t *)field, "");
    case T_MS:
        return amount(a, *(const int64_t *)field, "ms");
    case T_BYTES:
        return amount(a, *(const int64_t *)field, "B");
    case T_RATE:
        return amount(a, *(const int64_t *)field, "B/s");
    case T_REAL:
        return arena_printf(a, "%g", *(const double *)field);
    case T_ENUM:
        return choice(a, k->choices, *(const int *)field);
    case T_LIST:
    case T_CSV:
        return joined(a, field);
    default:
        return *(const char *const *)field;
    }
}

bool config_next(const config *c, size_t *i, arena *a, config_setting *ret)
{
    while (*i < config_n_keys) {
        const config_key *k = &config_keys[(*i)++];
        if (k->type >= T_MAP)
            continue;
        bool hidden = config_is_secret(k->name);
        const struct config_set *how = &c->state->row[config_key_index(k)];
        *ret = (config_setting){k->name,
                                config_value_text(c, k, a),
                                hidden ? NULL : k->def,
                                hidden,
                                k->how == LATER,
                                how->set && !how->line ? how->given : NULL};
        return true;
    }
    return false;
}
